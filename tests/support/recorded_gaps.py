"""Lists and dismisses a node's gaps, and makes a node lose a call in a restore."""

import json
import shlex
import subprocess

from support.fetched_history import FetchingNode, FetchTest
from support.harness import TALLYCTL, eventually, run
from support.shifted_clock import HOUR
from support.timed_nodes import wait_in_sync


def gaps(node: FetchingNode, cause: str = "") -> list[dict]:
    """Returns the rows of `tallyctl gaps`, or only those of one cause."""
    rows = [json.loads(line) for line in node.ctl("--json", "gaps").stdout.splitlines()]
    return [row for row in rows if cause in ("", row["cause"])]


def dismiss(node: FetchingNode, cause: str) -> str:
    """Dismisses the only gap of this cause, and returns the output."""
    gap, = gaps(node, cause)
    return node.ctl("gaps", "--dismiss", gap["id"]).stdout


def run_commands(node: FetchingNode, gap: dict) -> list[subprocess.CompletedProcess]:
    """Runs the commands of a gap's remedy."""
    return [run(TALLYCTL, *shlex.split(command)[1:], check=False, env=node.env) for command in gap["commands"]]


class GapsTest(FetchTest):
    def restored(self, **settings: str) -> FetchingNode:
        """Returns a single node with one call, and a gap from a restore. No call was made during the gap."""
        node = self.machine("restored", **settings).start()
        self.talk(node)
        backup = node.back_up("--history", "yes")
        self.elapse(HOUR, node)
        node.kill()
        node.restore(backup)
        self.end_period(node.start())
        return node

    def lose_call(self, node: FetchingNode, *peers: FetchingNode) -> dict:
        """The node takes a call while its peers are down, and is restored from a backup. Returns its gap."""
        self.talk(node)
        wait_in_sync(node, *peers)
        backup = node.back_up("--history", "yes")
        for peer in peers:
            peer.stop()
        self.talk(node, 30)
        self.ledger.pop()
        node.kill()
        for peer in peers:
            peer.start()
        node.restore(backup, keep_old=True)
        self.end_period(node.start(), *peers)
        return eventually(lambda: [gap for gap in gaps(node, "restore") if gap["names"][0]["name"] != "*"], 30,
                          "the gap is final")[0]

    def assert_gap(self, where: FetchingNode | str) -> None:
        bill = self.bill(where)
        self.assertEqual(bill.code, 4)
        self.assertIn("restored from a backup", bill.warnings)

"""Lists and dismisses a node's gaps, and makes a node lose a call in a restore."""

import json

from support.fetched_history import FetchingNode, FetchTest
from support.shifted_clock import HOUR


def gaps(node: FetchingNode, cause: str = "") -> list[dict]:
    """Returns the rows of `tallyctl gaps`, or only those of one cause."""
    rows = [json.loads(line) for line in node.ctl("--json", "gaps").stdout.splitlines()]
    return [row for row in rows if cause in ("", row["cause"])]


def dismiss(node: FetchingNode, cause: str) -> str:
    """Dismisses the only gap of this cause, and returns the output."""
    gap, = gaps(node, cause)
    return node.ctl("gaps", "--dismiss", gap["id"]).stdout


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

    def assert_gap(self, where: FetchingNode | str) -> None:
        bill = self.bill(where)
        self.assertEqual(bill.code, 4)
        self.assertIn("restored from a backup", bill.warnings)

"""Clusters whose nodes skip a part of the log and fetch it later, and a ledger of the calls that they must bill."""

import contextlib
import itertools
import json
import os
import random
import re
import shutil
import signal
import subprocess
import tempfile
from http.client import HTTPConnection
from pathlib import Path
from typing import NamedTuple

from support.harness import BIN, TALLYCTL, CallerThreads, ServerTest, call, eventually, free_port, run
from support.netns import Host, Net
from support.shifted_clock import DAY, HOUR, ShiftedClock
from support.timed_nodes import NOVEMBER, TimedNode, iso, wait_in_sync

MIB = 1 << 20
ROOM = "201"
MEGABIT = 125000  # bytes per second


class Entry(NamedTuple):
    time: int
    call_id: str
    minutes: int


class Bill(NamedTuple):
    code: int
    calls: list[tuple[str, int]]  # sorted call ids, with their minutes
    warnings: str


class FetchingNode(TimedNode):
    runs_etcd = False

    def __init__(self, folder: str, name: str, host: Host | None) -> None:
        self.log_settings, self.peer_sections = {"segment_size": "1m", "keep_time": "70d"}, ""
        self.metrics_port = free_port()
        super().__init__(folder, name, host.address if host else "127.0.0.1", free_port(4), host=host)

    def configure(self, **log: str) -> None:
        """Changes settings of [log], whose names have underscores here."""
        self.log_settings |= log
        self.more = ("[etcd]\nendpoint = none\n" * (not self.runs_etcd) +
                     f"[metrics]\nlisten = 127.0.0.1:{self.metrics_port}\n[log]\n" +
                     "".join(f"{name.replace('_', '-')} = {value}\n" for name, value in self.log_settings.items()) +
                     self.peer_sections)
        self.write_conf()

    def reload(self, **log: str) -> None:
        self.configure(**log)
        offset = len(self.log())
        self.master.send_signal(signal.SIGHUP)
        self.wait_log("reloaded", start=offset)

    def restart(self, programs: str = BIN) -> None:
        self.stop()
        self.programs = programs
        self.start()

    def ctl(self, *words: str, check: bool = True) -> subprocess.CompletedProcess:
        with self.host.namespace if self.host else contextlib.nullcontext():
            return super().ctl(*words, check=check)

    def fetch(self) -> dict:
        return self.status()["history"]["fetch"]

    def wait_fetch(self, state: str) -> dict:
        try:
            return eventually(lambda: (fetch := self.fetch())["state"] == state and fetch, 90, f"the state is {state}")
        except AssertionError as error:
            raise AssertionError(f"{self.name}: {error}: {self.fetch()}") from None

    def metric(self, name: str, group: str = "history") -> float:
        """Returns the sum of all series of tally_GROUP_NAME."""
        with self.host.namespace if self.host else contextlib.nullcontext():
            with contextlib.closing(HTTPConnection("127.0.0.1", self.metrics_port, timeout=30)) as connection:
                connection.request("GET", "/metrics")
                text = connection.getresponse().read().decode()
        values = re.findall(rf"(?m)^tally_{group}_{name}\b\S* (\S+)$", text)
        assert values, f"there is no metric tally_{group}_{name}"
        return sum(map(float, values))

    def files(self, pattern: str = "*.fetched") -> list[Path]:
        return sorted(Path(self.state, "log").glob(pattern))

    def back_up(self, *options: str) -> str:
        call(self, "count", ["ticks"])  # A backup's reports are complete only up to its last entry.
        return super().back_up(*options)

    def take_image(self) -> str:
        image = tempfile.mkdtemp(dir=self.folder)
        self.stop()
        run("cp", "-aT", self.state, image)
        self.start()
        return image

    def roll_back(self, image: str) -> None:
        self.kill()
        shutil.rmtree(self.state)
        run("cp", "-aT", image, self.state)
        self.start()


class FetchTest(ServerTest):
    """All nodes share one clock, which begins at 09:00 on the second of November."""

    runs_etcd = False

    def setUp(self) -> None:
        super().setUp()
        self.clock = ShiftedClock(self, NOVEMBER + DAY + 9 * HOUR)
        self.ledger: list[Entry] = []
        self.call_ids, self.net, self.billed_until = itertools.count(1), None, NOVEMBER

    def use_network(self, hosts: int) -> None:
        """Gives each of the next machines a network namespace."""
        self.net = Net(hosts)
        self.addCleanup(self.net.close)

    def machine(self, name: str, programs: str = BIN, disk: str = "", **log: str) -> FetchingNode:
        """Returns a new node that has not started. `log` has settings, as for configure()."""
        number = len(self.nodes)
        node = FetchingNode(os.path.join(self.folder, str(number)), name, self.net and self.net.hosts[number])
        node.env, node.programs, node.state = self.env, programs, os.path.join(disk or node.folder, "state")
        node.runs_etcd = self.runs_etcd
        node.configure(**log)
        self.nodes.append(node)
        return node

    def join(self, node: FetchingNode, inviter: FetchingNode) -> str:
        """Returns all output of `cluster join`, with its whitespace collapsed."""
        token, = re.findall(r"cluster join '?([^\s']+)", inviter.ctl("cluster", "invite", "--no-install").stdout)
        done = node.ctl("cluster", "join", token, "--no-install")
        return " ".join((done.stdout + done.stderr).split())

    def newcomer(self, inviter: FetchingNode, name: str = "new", **settings: str) -> FetchingNode:
        node = self.machine(name, **settings).start()
        self.join(node, inviter)
        return node

    def pair(self, **settings: str) -> tuple[FetchingNode, FetchingNode]:
        first = self.machine("pbx-1", **settings).start()
        return first, self.newcomer(first, "pbx-2", **settings)

    def source(self, segments: int = 1, **settings: str) -> FetchingNode:
        """Returns a single node with calls that a newcomer skips."""
        node = self.machine("source", **settings).start()
        self.age(node, segments=segments)
        return node

    def talk(self, node: FetchingNode, minutes: int = 0) -> str:
        """Counts a call, adds it to the ledger, and returns its status."""
        entry = Entry(self.clock.now(), f"call-{next(self.call_ids)}", minutes or random.randint(1, 30))
        results = call(node, "count", ["minutes", f"of={ROOM}", "per=month", f"by={entry.minutes}",
                                       f"call-details={entry.minutes * 60}//{entry.call_id}"]).variables
        assert results["TALLY_STATUS"] in ("FINAL", "PROVISIONAL"), results
        self.ledger.append(entry)
        return results["TALLY_STATUS"]

    def write_segments(self, node: FetchingNode, segments: int = 1, calls: bool = True) -> None:
        """Logs at least so many MiB. Few notes are overwritten often, so that checkpoints stay small."""
        end = node.status()["log"]["end"] + segments * MIB
        while node.status()["log"]["end"] < end:
            if calls:
                self.talk(node)
            node.log_other_traffic(600)

    def retire(self, writer: FetchingNode, *others: FetchingNode) -> None:
        """Waits until no full segment is left in the live log of these nodes, from which peers would catch up."""
        def is_retired() -> bool:
            call(writer, "count", ["ticks"])
            for node in writer, *others:
                node.ctl("checkpoint")
            return all(log["end"] - log["first"] <= MIB for log in (node.status()["log"] for node in (writer, *others)))
        eventually(is_retired, 60, "all full segments are retired")

    def age(self, writer: FetchingNode, *others: FetchingNode, segments: int = 1, calls: bool = True) -> None:
        """Moves all calls so far out of the live log, as months of traffic do, and ends the billing period."""
        self.write_segments(writer, segments, calls)
        self.end_period(writer, *others)
        self.retire(writer, *others)

    def elapse(self, seconds: int, *nodes: FetchingNode) -> None:
        self.clock.elapse(seconds)
        wait_in_sync(*nodes)

    def end_period(self, *nodes: FetchingNode) -> None:
        """Lets bills cover all calls so far. They end in the past, so that no call can be on its way from a peer."""
        self.billed_until = self.clock.now() + 1
        self.elapse(5, *nodes)

    def expected(self, since: int = NOVEMBER) -> list[tuple[str, int]]:
        return sorted((each.call_id, each.minutes) for each in self.ledger if since <= each.time < self.billed_until)

    def bill(self, where: FetchingNode | str, since: int = NOVEMBER) -> Bill:
        """Returns the statement of a node or a backup. It and the report must equal the ledger, or exit with 4."""
        def read(*command: str) -> tuple[subprocess.CompletedProcess, list[dict]]:
            words = "--json", *command, "--since", iso(since), "--until", iso(self.billed_until)
            done = (run(TALLYCTL, "-d", where, *words, check=False, env=self.env) if isinstance(where, str)
                    else where.ctl(*words, check=False))
            self.assertIn(done.returncode, (0, 4), done.stderr)
            return done, [json.loads(line) for line in done.stdout.splitlines()]

        expected = self.expected(since)
        report, rows = read("report", "minutes")
        compare = self.assertEqual if report.returncode == 0 else self.assertLessEqual
        compare(sum(row["amount"] for row in rows), sum(minutes for _, minutes in expected), report.stderr)
        statement, rows = read("statement", "minutes", "--of", ROOM)
        calls = sorted((row["call_id"], row["amount"]) for row in rows if row["type"] == "call")
        # Only the statement waits for Asterisk's backlog, and the ledger has no call in that.
        code = report.returncode if "just resumed" in statement.stderr else statement.returncode
        self.assertEqual(calls, sorted(set(expected) & set(calls)) if code else expected, statement.stderr)
        return Bill(max(report.returncode, code), calls, " ".join(report.stderr.split()))

    def assert_complete(self, where: FetchingNode | str, since: int = NOVEMBER) -> None:
        bill = self.bill(where, since)
        self.assertEqual(bill.code, 0, bill.warnings)
        self.assertTrue(bill.calls)

    def assert_short(self, where: FetchingNode | str, since: int = NOVEMBER) -> Bill:
        bill = self.bill(where, since)
        self.assertLess(len(bill.calls), len(self.expected(since)))
        return bill

    def wait_complete(self, node: FetchingNode, since: int = NOVEMBER) -> None:
        """Waits for the whole bill, and checks every incomplete one meanwhile."""
        try:
            eventually(lambda: self.bill(node, since).code == 0, 90, f"{node.name} has the whole bill")
        except AssertionError as error:
            error.add_note(f"{node.status()['history']}\n{node.report('minutes', since, self.billed_until)[2]}")
            raise

    def wait_fetched(self, node: FetchingNode) -> None:
        """Waits for the whole bill, and checks that it took a fetch."""
        self.wait_complete(node)
        fetch = node.wait_fetch("complete")
        self.assertEqual((fetch["missing_blocks"], fetch["blocks"] > 0), (0, True), fetch)

    def replace(self, lost: FetchingNode, survivor: FetchingNode) -> FetchingNode:
        """Follows cluster.md after the loss of a machine, and returns the new one."""
        lost.kill()
        shutil.rmtree(lost.state)
        eventually(lambda: survivor.status()["peers"]["connected"] == 0, 30, "the loss is noticed")
        survivor.ctl("cluster", "remove", lost.name)
        return self.newcomer(survivor, lost.name)


class Guests(CallerThreads):
    """Adds calls at each node to a test's ledger during a `with` block. A refused call fails the test."""

    def __init__(self, test: FetchTest, *nodes: FetchingNode) -> None:
        super().__init__(nodes, 0.05)
        self.test = test

    def place_call(self, node: FetchingNode) -> None:
        self.test.talk(node, 1)

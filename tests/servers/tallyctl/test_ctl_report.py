"""tallyctl report, and --all of log and export."""

import csv
import random
import subprocess
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone
from typing import Any

from support.cluster import Cluster
from support.harness import Node, TALLYCTL, avoid_midnight, call, eventually
from support.limit_callers import LimitCall, wait_limits
from support.reports import BERLIN, listing
from support.stopped_clock import StoppedClock
from support.terminal import run_on_terminal

WINTER_TIME = int(datetime(2037, 10, 25, 1, tzinfo=timezone.utc).timestamp())  # when clocks in Berlin go back


def rows(node: Node, command: str, members: str) -> list[tuple[Any, ...]]:
    return [tuple(map(row.get, members.split())) for row in listing(node, command, BERLIN) or []]


def row_start(now: int, unit: str) -> str:
    offset = 2 if now < WINTER_TIME else 1
    layout = {"hour": f"%Y-%m-%dT%H:00+0{offset}:00", "day": "%Y-%m-%d", "month": "%Y-%m"}[unit]
    return datetime.fromtimestamp(now + 3600 * offset, timezone.utc).strftime(layout)


class Events(Cluster):
    def test_every_kind_of_change_is_listed_and_selected(self) -> None:
        avoid_midnight()  # The quota resets with the month.
        node = self.node(workers=1, node="country = 49").start()
        for command in ("count hits", "add hits 2 --reason =lost", "count out --of 0301234567 --by 9 --per month",
                        "add out -5 --of 0301234567 --reason paid", "forget out --of 0301234567",
                        "remember vip=yes --of +49301234567", "close hits --all"):
            node.ctl(*command.split())
        LimitCall(node, "trunk=2", "of=0301234567").end()
        eventually(lambda: ("release",) in rows(node, "log --all", "op"), what="the release is logged")
        every = [("counter", "count", "hits", 1), ("counter", "correct", "hits", 2), ("quota", "count", "out", 9),
                 ("quota", "correct", "out", -5), ("quota", "reset", "out", None), ("note", "remember", "vip", None),
                 ("vote", "close", "hits", None), ("limit", "acquire", "trunk", None),
                 ("limit", "release", "trunk", None)]
        for command, expected in (("log --all", every), ("export --all", every), ("log --kind quota", every[2:5]),
                                  ("export --name v*", every[5:6]), ("log --all --limit 4", every[5:]),
                                  ("log --all --of 030/1234567", every[2:6] + every[7:]),
                                  ("log --all --tag paid", every[3:4]), ("log --all --until 1h", [])):
            self.assertEqual(rows(node, command, "kind op name amount"), expected, command)
        self.assertEqual(rows(node, "export", "counter amount"), [("hits", 1), ("hits", 2)])
        self.assertEqual(rows(node, "log --all --tag paid", "text"), [("paid",)])
        self.assertIn("correct  out of=49301234567 per=month -5  paid\tby unix:", node.ctl("log", "--all").stdout)
        exported = node.ctl("export", "--all").stdout.splitlines()
        self.assertEqual(exported[0], "time,node,kind,change,name,of,period,amount,text,until")
        self.assertEqual(list(csv.DictReader(exported))[1]["text"], "'=lost")

        with subprocess.Popen([TALLYCTL, "-d", node.state, "log", "--all", "--limit", "1", "--follow"],
                              stdout=subprocess.PIPE, text=True) as follower:
            try:
                self.assertIn("release", follower.stdout.readline())
                node.ctl("count", "later")
                self.assertIn("later +1", follower.stdout.readline())
            finally:
                follower.terminate()


class Reports(Cluster):
    def test_amounts_match_a_ledger_through_restarts_and_daylight_saving_time(self) -> None:
        node, rng, ledger = self.node(workers=1), random.Random(1), []
        clock = StoppedClock(node, WINTER_TIME - 4 * 3600)
        node.env["TZ"] = BERLIN
        node.start()
        for hour in -4, -3, -1, 0, 21, 22, 165, 166:
            clock.set(WINTER_TIME + 3600 * hour + rng.choice((0, 3599)))
            for i in range(8):
                key, amount = rng.choice(("201", "202")), rng.randint(1, 60)
                words = ["out", f"of={key}", f"by={amount}", f"id={hour}-{i}"]
                call(node, "count", [*words, "per=day"])
                status, = {call(node, "count", [*words, "per=month", "max=300"]).variables["TALLY_STATUS"]
                           for _ in range(2)}
                if status != "DENIED":
                    ledger.append((clock.now, key, "amount", amount))
            node.ctl("add", "out", "-20", "--of", "201", "--per", "month", "--reason", "refund")
            ledger.append((clock.now, "201", "corrections", -20))
            node.ctl("forget", "out", "--of", "202")
            node.ctl("checkpoint")
            if hour == 0:
                node.kill()
                node.start()
        node.stop()
        self.assertLess(len(ledger), 8 * 9, "some counts were denied")
        for unit in "hour", "day", "month":
            for member in "amount", "corrections":
                expected: Counter[tuple[str, str]] = Counter()
                for now, key, column, amount in ledger:
                    expected[row_start(now, unit), key] += amount if column == member else 0
                self.assertCountEqual(rows(node, f"report out --per month --by {unit}", f"start of {member}"),
                                      [(*row, amount) for row, amount in expected.items()])
        self.assertEqual([row for row in rows(node, "log --all", "period time_ms of amount") if row[0] == "per=month"],
                         [("per=month", now * 1000, key, amount) for now, key, _, amount in ledger])
        self.assertEqual(rows(node, "report out --per month --of 201 --since 2037-10-25 --until 2037-10-26",
                              "start corrections"), [("2037-10-25", -80)])
        self.assertEqual(rows(node, "report out --per month --of 201 --by month --utc", "start corrections"),
                         [("2037-10", -160)])
        self.assertIn("several periods", node.ctl("report", "out").stderr)

    def test_only_a_name_that_neither_the_node_nor_its_log_has_is_reported_as_unknown(self) -> None:
        avoid_midnight()
        node = self.node(workers=1).start()
        node.ctl("count", "tickets")
        node.ctl("count", "denied", "--by", "2", "--max", "1", "--per", "day", check=False)
        LimitCall(node, "trunk=2").end()
        eventually(lambda: ("release",) in rows(node, "log --all", "op"), what="the release is logged")
        done = node.ctl("report", "tikets", "--json")
        self.assertEqual(done.stdout, "")
        self.assertIn("no counter, quota or limit named tikets: did you mean tickets?", done.stderr)
        self.assertEqual(node.ctl("report", "denied").stderr,
                         "tallyctl: the log has no matching counts or calls for denied\n")
        node.ctl("checkpoint")
        node.stop()
        node.start()  # The node forgets the idle limit, which is now only in the log.
        for line in "tickets --until 1h", "trunk --until 1h", "trunk --of 201", "trunk --kind quota":
            self.assertEqual(node.ctl("report", *line.split()).stderr,
                             f"tallyctl: the log has no matching counts or calls for {line.split()[0]}\n")

    def test_the_load_of_a_limit(self) -> None:
        node = self.node(workers=1)
        clock = StoppedClock(node, WINTER_TIME - 900)
        node.start()
        calls = [LimitCall(node, "trunk=2") for _ in range(3)]
        for released, offset in (1, -600), (2, 900):
            clock.set(WINTER_TIME + offset)
            calls[released - 1].end()
            eventually(lambda n=released: len(rows(node, "log --all", "op")) == 2 + n, what="the release is logged")
        clock.set(WINTER_TIME + 3600)
        node.ctl("count", "trunk", "--for", "1h")
        self.assertIn("choose one with --kind", node.ctl("report", "trunk", check=False).stderr)
        self.assertEqual(rows(node, "report trunk --for 60m", "period amount"), [("for=1h", 1)])
        words = ["report", "trunk", "--kind", "limit", "--by", "hour", "--utc"]
        self.assertEqual(node.ctl(*words, "--format", "csv").stdout.splitlines(),
                         ["start,of,calls,peak,max,full_seconds,call_seconds,erlangs,approximate",
                          '2037-10-25T00:00Z,"",2,2,2,300,1200,0.33,no', '2037-10-25T01:00Z,"",0,1,2,0,900,0.25,no'])
        _, lines = run_on_terminal(TALLYCTL, "-d", node.state, *words)
        self.assertEqual([line.count("\N{FULL BLOCK}") for line in lines], [0, 16, 8])

    def test_all_nodes_report_what_racing_callers_were_granted(self) -> None:
        members = self.cluster()
        wait_limits(members)
        granted = []
        with ThreadPoolExecutor(len(members)) as pool:
            for key in map(str, range(200, 220)):
                results = pool.map(lambda m, k=key: call(m, "count", ["out", f"of={k}", "by=7", "max=7"]), members)
                granted += [key for each in results if each.variables["TALLY_STATUS"] != "DENIED"] * 7

        def billed(member: Node) -> list[str]:
            return sorted(key for key, amount in rows(member, "report out", "of amount") for _ in range(amount))
        eventually(lambda: all(billed(member) == granted for member in members), 20, "the reports match the calls")

    def test_a_report_that_may_lack_a_peers_calls_says_so(self) -> None:
        a, b = self.cluster(2)
        b.count("hits")
        eventually(lambda: rows(a, "report hits", "amount") == [(1,)], 20, "the report covers both nodes")
        b.stop()
        eventually(lambda: listing(a, "report hits") is None, 20, "the report is incomplete")
        done = a.ctl("report", "hits", "--format", "csv", check=False)
        self.assertIn("n2 is not connected", done.stderr)
        self.assertIn(",1,0\n", done.stdout)
        self.assertEqual(listing(a, "report hits --until 1h"), [])
        self.assertEqual(rows(b, "report hits", "amount"), [(1,)])
        self.assertIn("its log ends at", b.ctl("report", "hits", "--since", "7d").stderr)
        done = b.ctl("report", "hits", "--until", "2090-01-01", check=False)
        self.assertEqual((done.returncode, "its log ends at" in done.stderr), (4, True))

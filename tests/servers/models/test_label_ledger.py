"""Random changes of labels at two nodes give each person and group the calls that a plain ledger gives them."""

import csv
import json
import os
import random
from collections import Counter
from pathlib import Path

from support.browser import DESKTOP
from support.call_reports import report
from support.console import ENTER, ConsoleTest
from support.harness import free_port
from support.http_api import api_settings, request, token, wait_serving
from support.shifted_clock import HOUR
from support.timed_nodes import TimedTest, iso, wait_in_sync

STEPS = "label import delete remove remove_late undo corrects rename since".split()
SECRET = "secret-of-accounts"


def group_sums(calls):
    groups = Counter()
    for call in calls:
        groups[call["label"].partition(":")[0]] += call["minutes"]
    return groups


def calls_of(group, calls):
    return [(call["label"], call["minutes"]) for call in calls if call["label"].partition(":")[0] == group]


def amounts(rows):
    return [(row.get("label", ""), int(row["minutes"])) for row in rows]


class Ledger(TimedTest, ConsoleTest):
    def site(self, name):
        port = free_port()
        node = self.timed_node(name, api_settings(port, token("accounts", read="*", history="*")))
        node.api_port = port
        return node

    def hire(self):
        self.hired += 1
        return f"{self.dice.choice(('Acme', 'Elm', 'Oak'))}: u{self.hired}"

    def relabel(self, calls, old, new):
        for call in calls:
            call["label"] = new if call["label"] == old else call["label"]

    def change(self, node, phone, step, calls, label):
        """Takes one step an hour after the last of `calls`, and returns the phone's label."""
        def ctl(*options):
            node.ctl("phone", phone, *options)

        new, last = self.hire(), calls[-1]
        if step == "import":
            staff = Path(self.folder, "staff.csv")
            staff.write_text(f"Extension,Name\n{phone},{new}\n", encoding="ascii")
            node.ctl("notes", "phone-labels", "--import", str(staff), "--yes")
        elif step in ("label", "delete", "remove"):
            new = "" if step == "delete" else new
            ctl("--label", new, *["--remove"] * (step == "remove"))
        elif step in ("since", "remove_late"):
            ctl("--label", new, "--since", iso(last["time"] - 20), *["--remove"] * (step != "since"))
            last["label"] = new
        elif step == "undo" and label:
            ctl("--remove", "--label", new, "--since", iso(last["time"] - 20))
            node.ctl("check-out", phone, "--undo")
            new = label
        elif step == "corrects" and label:
            ctl("--label", new, "--corrects", label)
            self.relabel(calls, label, new)
        elif step == "rename" and (call := self.dice.choice(calls))["label"]:
            old = call["label"]
            ctl("--label", new, "--at", iso(call["time"]))
            self.relabel(calls, old, new)
            new = new if old == label else label
        else:
            new = label
        return new

    def report(self, node, phone, call):
        seconds = 60 * call["minutes"]
        self.assertEqual(report(node, f"c{call['time']}-{phone}-1", seconds, f"minutes,of={phone},per=month",
                                ago=self.clock.now() - call["time"] - seconds), "FINAL")

    def play(self, node, phone):
        calls, label = [], self.hire()
        node.ctl("phone", phone, "--label", label)
        for step in self.dice.sample(STEPS, len(STEPS)):
            self.clock.elapse(HOUR)
            call = {"time": int(self.clock.now()), "label": label, "minutes": self.dice.randint(1, 50)}
            calls.append(call)
            self.clock.elapse(HOUR)
            is_late = self.dice.random() < 0.5
            if not is_late:
                self.report(node, phone, call)
            label = self.change(node, phone, step, calls, label)
            if is_late:
                self.report(node, phone, call)
        return calls

    def assert_bills(self, node, calls):
        def printed(kind, *options):
            lines = node.ctl("--json", "bill", "--month", "this", "--labels", *options, check=False).stdout
            return amounts(row for row in map(json.loads, lines.splitlines()) if row["type"] == kind)

        def served(options):
            return request(node.api_port, "GET", f"/v1/bill?month=this&{options}", secret=SECRET).json["rows"]

        wait_serving(node.api_port)
        groups = group_sums(calls)
        self.assertEqual(dict(printed("group", "--by", "label")), groups)
        self.assertEqual(dict(amounts(served("by=label"))), groups)
        for group in groups:
            self.assertCountEqual(printed("call", "--by", "call", "--label", group), calls_of(group, calls))
            self.assertCountEqual(amounts({**row, **call} for row in served(f"by=call&label={group}")
                                          for call in row["calls"]), calls_of(group, calls))

    def downloaded(self, options, title, button):
        self.window.run("location.hash = arguments[0]", f"bill?month=2037-11&{options}")
        self.wait_text("#bill", title)
        return list(csv.DictReader(self.download(button).decode("utf-16").splitlines(), delimiter="\t"))

    def assert_downloads(self, node, calls):
        self.port = node.api_port
        self.open(DESKTOP, fragment="bill?month=2037-11&by=label")
        self.wait_text("#sign-in", "Sign in")
        self.fill("#secret", SECRET + ENTER)
        self.wait_text("#identity", "accounts")
        groups = group_sums(calls)
        self.assertEqual({row["group"]: int(row["minutes"])
                          for row in self.downloaded("by=label", "Group", "#bill-download")},
                         {group or "No label": minutes for group, minutes in groups.items()})
        for group in groups:
            rows = self.downloaded(f"group={group or ':'}", f"Bill: {group or 'No label'}", "#bill-download-calls")
            self.assertCountEqual([(row.get("label", ""), int(row["amount"])) for row in rows], calls_of(group, calls))

    def test_both_nodes_agree_with_the_ledger_after_a_merge_and_a_restore(self):
        self.dice, self.hired = random.Random(int(os.environ.get("SEED", 1))), 0
        office, branch = self.site("office"), self.site("branch")
        calls = [call for node, phone in ((office, "201"), (office, "202"), (branch, "301"), (branch, "302"))
                 for call in self.play(node, phone)]
        backup = office.back_up()
        office.stop()
        office.restore(backup)
        office.start()
        self.assert_bills(office, calls[:2 * len(STEPS)])
        branch.join_cluster_of(office, "--merge")
        wait_in_sync(office, branch)
        for node in office, branch:
            self.assert_bills(node, calls)
        self.assert_downloads(branch, calls)

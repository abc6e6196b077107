"""Random changes of labels at two nodes give each person and group the calls that a plain ledger gives them."""

import json
import os
import random
from collections import Counter
from pathlib import Path

from support.call_reports import report
from support.shifted_clock import HOUR
from support.timed_nodes import TimedTest, iso, wait_in_sync

STEPS = "label import delete remove remove_late undo corrects rename since".split()


class Ledger(TimedTest):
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
        def rows(kind, *options):
            lines = node.ctl("--json", "bill", "--month", "this", "--labels", *options, check=False).stdout
            return [(row.get("label", ""), row["minutes"]) for row in map(json.loads, lines.splitlines())
                    if row["type"] == kind]

        groups = Counter()
        for call in calls:
            groups[call["label"].partition(":")[0]] += call["minutes"]
        self.assertEqual(dict(rows("group", "--by", "label")), groups)
        for group in groups:
            self.assertCountEqual(rows("call", "--by", "call", "--label", group),
                                  [(call["label"], call["minutes"]) for call in calls
                                   if call["label"].partition(":")[0] == group])

    def test_both_nodes_agree_with_the_ledger_after_a_merge_and_a_restore(self):
        self.dice, self.hired = random.Random(int(os.environ.get("SEED", 1))), 0
        office, branch = self.timed_node("office"), self.timed_node("branch")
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

"""A call has the label of its time, and a bill with labels has a row for each user of a phone."""

import json
import re
import shlex
from pathlib import Path

import pytest

from support.front_desk import FrontDesk
from support.harness import call, eventually
from support.http_api import token
from support.itemized_calls import meter
from support.shifted_clock import DAY, HOUR, files_with
from support.timed_nodes import TimedTest

FORMER = "(former user)"


@pytest.mark.sanitized
class Users(FrontDesk):
    tokens = (token("billing", read="minutes", history="minutes") +
              token("reader", read="minutes phone-labels", history="minutes"))

    def play(self, phone, *steps):
        """A number is a call of so many minutes, and a text has options of tallyctl phone."""
        for step in steps:
            if isinstance(step, int):
                meter(self.server, phone, step, "minutes,per=month", route="national")
            else:
                self.ctl(f"phone {phone} {step}")

    def rows(self, command, kind="phone", column="to_bill"):
        rows = map(json.loads, self.server.ctl("--json", *command.split(), "--labels").stdout.splitlines())
        return [(row.get("label"), row[column]) for row in rows if row["type"] == kind]

    def http_rows(self, path, column="to_bill", **options):
        return [(row.get("label"), row[column]) for row in self.http("GET", f"{path}&labels=true", **options)["rows"]]

    def assert_bill(self, phone, *expected):
        self.assertEqual(self.rows(f"bill --of {phone}"), list(expected))
        self.assertEqual(self.http_rows(f"bill?of={phone}&month=this"), list(expected))

    def test_a_changed_label_begins_a_row_only_between_calls(self):
        for phone, (steps, expected) in enumerate((
                ((1, "--label Ann", 2), [("Ann", 3)]),
                (("--label Ben", 1, "--label Bne", "--label Ben", 2), [("Ben", 3)]),
                (("--label Ann", 1, "--label Ben", 2, "--label Ann", 4), [("Ann", 1), ("Ben", 2), ("Ann", 4)]),
                (("--label Ann", 1, "--label ''", 2), [("Ann", 1), (None, 2)]),
                (("--label Ann", 1, "--label ''", 2, "--label Ann", 4), [("Ann", 1), (None, 2), ("Ann", 4)]),
                (("--label Ann", 1, "--remove", 2, "--label Cy", 4), [("Ann", 1), (None, 2), ("Cy", 4)]),
                (("--label Ann", 1, "--remove"), [("Ann", 1)]),
                ((1, "--remove", 2, "--remove", "--label Cy", 4), [(FORMER, 1), (FORMER, 2), ("Cy", 4)])), 201):
            with self.subTest(steps=steps):
                self.play(phone, *steps)
                self.assert_bill(phone, *expected)
        self.assert_described()

    def test_a_stay_has_the_label_of_its_calls(self):
        self.play(201, "--label Ann", 1, "--remove --label Ben", 2, "--label Cy")
        self.ctl("check-out 201")
        for options, labels in ("", ["Cy", "Ben", "Ann"]), ("--by route", ["Ben", "Ann"]):
            rows = [json.loads(line) for line in self.server.ctl(*f"--json stays 201 --labels {options}".split())
                    .stdout.splitlines()]
            self.assertEqual([row["label"] for row in rows][-len(labels):], labels)
        self.assertIn("label        Ben\n", self.ctl("bill --of 201 --stay last"))

    def test_every_writer_of_labels_keeps_the_former_one(self):
        staff = Path(self.folder, "staff.csv")
        staff.write_text("Extension,Name\n201,Dora\n", encoding="ascii")
        self.play(201, "--label Ann", 1)
        self.play(202, "--label Eve", 9)
        self.http("PUT", "notes/phone-labels?of=201", {"value": "Ben"})
        self.play(201, 2)
        call(self.server, "remember", ("phone-labels=Cy", "of=201"))
        self.play(201, 3)
        self.ctl(f"notes phone-labels --import {staff} --replace --yes")
        self.play(201, 4)
        self.assert_bill(201, ("Ann", 1), ("Ben", 2), ("Cy", 3), ("Dora", 4))
        self.assert_bill(202, ("Eve", 9))
        self.assertEqual([each["phone"] for each in self.http("GET", "phones")["phones"]], ["201", "202"])

    def test_calls_statements_and_reports_have_the_labels_of_their_time(self):
        self.play(201, "--label Ann", 1, "--remove --label Ben", 2, "--label Cy", 4)
        self.play(202, "--label Eve", 9)
        calls = [("Ann", 1), ("Ben", 2), ("Cy", 4), ("Eve", 9)]
        self.assertEqual(self.rows("bill --by route"), calls)
        self.assertEqual(self.rows("bill --by call", "call"), calls)
        self.assertEqual(self.rows("bill --of 201 --stay last", "call"), calls[:1])
        self.assertEqual(self.rows("statement minutes", "call", "amount"), calls)
        self.assertEqual(self.rows("statement minutes", "total", "amount"), [(None, 7), ("Eve", 9)])
        self.assertEqual(self.http_rows("statements/minutes?of=201&stay=last", "amount"), [("Ann", 1)] * 2)
        self.assertEqual(self.http_rows("reports/minutes?month=this&by=month", "amount"),
                         [("Ann / Ben / Cy", 7), ("Eve", 9)])
        self.assertEqual([(row["of"], row["to_bill"]) for row in self.http("GET", "bill?month=this")["rows"]],
                         [("201", 7), ("202", 9)])
        self.assert_described()

    def test_the_offered_command_corrects_one_name_and_is_safe_to_repeat(self):
        self.assertNotIn("--corrects", self.ctl("phone 201 --label Anna") + self.ctl("phone 201 --label Ann"))
        self.play(201, 1, """--label "Bne O'Hara" """, 2)
        command, = re.findall("run: tallyctl (.*)", self.ctl("phone 201 --label " + shlex.quote("Ben O'Hara")))
        self.play(201, 4)
        self.assertIn("earlier calls relabelled", self.ctl(command))
        self.assertIn("has not had that label", self.ctl(command, 1))
        self.assert_bill(201, ("Ann", 1), ("Ben O'Hara", 6))
        self.assertIn("this month   6 minutes", self.ctl("phone 201 --remove --label Cy"))
        self.play(201, 8)
        self.assertNotIn("former_label", self.phone("201"))
        self.play(201, "--label Cyd --corrects Cy")
        self.assert_bill(201, ("Ann", 1), ("Ben O'Hara", 6), ("Cyd", 8))
        for options in "--corrects ''", "--corrects Ann --remove", "--corrects Ann --label ''":
            self.ctl(f"phone 201 {options}", 2)

    def test_an_import_that_changes_a_label_offers_to_correct_the_earlier_calls(self):
        def imported(label, name="phone-labels"):
            staff.write_text(f"Extension,Name\n201,{label}\n", encoding="ascii")
            return self.ctl(f"notes {name} --import {staff} --key-column 1 --value-column 2 --yes")

        staff = Path(self.folder, "staff.csv")
        self.assertNotIn("--corrects", imported("Bne") + imported("Bne") + imported("A", "own") + imported("B", "own"))
        self.play(201, 1)
        command, = re.findall("run: tallyctl (.*)", imported("Ben"))
        self.play(201, 2)
        self.ctl(command.replace("PHONE", "201").replace("FORMER LABEL", "Bne"))
        self.assert_bill(201, ("Ben", 3))

    def test_former_labels_need_the_rights_on_labels(self):
        self.play(201, "--label Ann", 1, "--label Ben", 2)
        self.assertEqual(self.http_rows("bill?month=this", user="billing"), [(None, 3)])
        self.assertEqual(self.http_rows("bill?month=this", user="reader"), [("Ann", 1), ("Ben", 2)])
        for path in "phone?phone=201", "statements/minutes?labels=true", "events":
            self.assertNotIn("Ann", str(self.http("GET", path, user="billing")))
        for path in "notes", "events":
            self.assertNotIn("TALLY_user", str(self.http("GET", path)))
        path = "phone/label/correct?phone=201"
        self.http("POST", path, {"former_label": "Ann"}, code=403, user="reader")
        self.http("POST", path, {"former_label": ""}, code=400)
        self.assertTrue(self.http("POST", path, {"former_label": "Ann"})["changed"])
        self.assert_bill(201, ("Ben", 3))
        self.assert_described()

    def test_credit_and_check_outs_are_split_with_the_calls(self):
        self.correct("201", "prepaid", -2, "paid")
        self.play(201, "--label Ann", 3)
        meter(self.server, "201", 2, "minutes,per=month", "prepaid")
        self.check_out("201")
        self.play(201, "--label Ben", 4)
        bill = self.http("GET", "bill?month=this&labels=true")
        self.assertEqual([(row["label"], row["prepaid"], row["to_bill"]) for row in bill["rows"]],
                         [("Ann", 2, 3), ("Ben", 0, 4)])
        self.assertEqual([part["last_call_ms"] for part in bill["checked_out"]["rows"]],
                         [bill["rows"][0]["last_call_ms"]])

    def test_a_split_never_changes_a_phones_total(self):
        self.play(201, "--label Ann", 10, "--label Ben", 1)
        self.ctl("count prepaid --of 201 --by 6")
        self.assert_bill(201, (None, 5))

    def test_labels_arrive_in_several_pages(self):
        staff = Path(self.folder, "staff.csv")
        for name in "Old", "New":
            staff.write_text("Extension,Name\n" + "".join(f"{n},{name} {n}\n" for n in range(1000, 1700)), "ascii")
            self.ctl(f"notes phone-labels --import {staff} --yes")
            for phone in 1000, 1699:
                self.play(phone, 1)
        expected = [(f"{name} {phone}", 1) for phone in (1000, 1699) for name in ("Old", "New")]
        self.assertEqual((self.rows("bill"), self.http_rows("bill?month=this")), (expected, expected))


class Erasure(TimedTest):
    def pass_days(self, node, days):
        for _ in range(3 * days):
            self.clock.elapse(8 * HOUR)
            call(node, "count", ("ticks",))
            eventually(lambda: not node.status()["busy"], 30, "the node is idle")

    def test_a_former_label_lasts_as_long_as_its_calls_and_no_week_longer(self):
        node = self.timed_node("pbx", "[log]\nsegment-size = 1m\nkeep-time = 3d\n")
        node.ctl("phone", "201", "--label", "Ann Lee")
        meter(node, "201", 7, "minutes,per=month")
        node.ctl("phone", "201", "--label", "Bo Ek")
        self.clock.elapse(20 * DAY)
        node.stop()
        with open(node.conf, "a", encoding="ascii") as conf:
            conf.write("erase-history = yes\n")
        node.start()
        labels = []
        for _ in range(3 + 7):
            labels.append(re.findall('"label":"(.*?)"', node.ctl("--json", "bill", "--labels", check=False).stdout))
            self.pass_days(node, 1)
        self.assertEqual(labels[:3], [["Ann Lee"]] * 3)
        self.assertNotIn(["Bo Ek"], labels)
        self.assertEqual(files_with(node.state, "Ann Lee"), [])
        self.assertIn("Bo Ek", node.ctl("phone", "201").stdout)

"""A company or department gets a bill of its own, which has no other's calls."""

import json
import shlex
from datetime import datetime, timezone
from urllib.parse import quote

import pytest

from support import corrected_calls
from support.front_desk import FrontDesk
from support.growing_bills import DECEMBER, GrowingBillsTest
from support.http_api import token
from support.itemized_calls import meter
from support.leased_calls import MINUTES, PREPAID, LeasedCall
from support.shifted_clock import DAY, HOUR


@pytest.mark.sanitized
class Groups(FrontDesk):
    tokens = token("accounts", read="minutes", history="minutes")

    def talk(self, phone, options, minutes, *quotas):
        self.ctl(f"phone {phone} {options}")
        meter(self.server, phone, minutes, "minutes,per=month", *quotas, route="national")

    def rows(self, kind, options, code=0):
        done = self.server.ctl("--json", "bill", *shlex.split(options), check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return [row for row in map(json.loads, done.stdout.splitlines()) if row["type"] == kind]

    def test_a_label_selects_by_whole_parts_in_any_case(self):
        self.ctl("price national 0.10 EUR")
        for step in (("201", "--label 'Müller: Ann'", 1), ("202", "--label 'MÜLLER : Sales: Bo'", 2),
                     ("202", "--remove", 4), ("202", "--label 'Müller Two: Cy'", 8), ("203", "--label müller", 16)):
            self.talk(*step)
        for label, minutes in (("Müller", [1, 2, 16]), (" müller:", [1, 2, 16]), ("Müller:sales", [2]), ("Mü", []),
                               ("Müller Two", [8]), ("", [4])):
            with self.subTest(label=label):
                self.assertEqual([row["minutes"] for row in self.rows("call", f"--label '{label}' --by call")], minutes)
                bill = self.http("GET", f"bill?by=call&label={quote(label)}")
                self.assertEqual(([call["minutes"] for row in bill["rows"] for call in row["calls"]],
                                  bill["total"]["minutes"]), (minutes, sum(minutes)))
        for rows in self.rows("group", "--by label --prices"), self.http("GET", "bill?by=label&prices=true")["rows"]:
            self.assertEqual([(row.get("label"), row["charge"]) for row in rows],
                             [("Müller", "1.90"), (None, "0.40"), ("Müller Two", "0.80")])
        self.assertIn("needs a value", self.ctl("bill --label --by call", 2))
        for option in "label=Acme", "by=label":
            self.http("GET", f"bill?{option}", code=403, user="accounts")
        self.assert_described()

    def test_a_phone_that_cannot_be_split_makes_only_its_groups_incomplete(self):
        for phone, labels in ("201", ("Acme:Ann", "Elm:Di")), ("202", ("Oak:Bo", "Oak:Cy")):
            for label, minutes in zip(labels, (10, 1)):
                self.talk(phone, f"--label {label}", minutes)
            self.ctl(f"count prepaid --of {phone} --by 6")
        self.assertEqual(self.rows("phone", "--label Elm", 4), [])
        self.assertEqual([row["to_bill"] for row in self.rows("phone", "--label Oak")], [5])
        self.assertEqual([row.get("label") for row in self.rows("group", "--by label", 4)], [None, "Oak"])
        self.assertEqual([self.http("GET", f"bill?label={label}")["incomplete"] for label in ("Elm", "Oak")],
                         [True, False])

    def test_minutes_beyond_the_credit_are_the_debt_of_their_user(self):
        self.correct("201", "prepaid", -3, "paid")
        self.talk("201", "--label Ann", 2, "prepaid")
        self.talk("201", "--label Ben", 5, "prepaid")
        self.check_out("201")
        self.assertEqual([(row["prepaid"], row.get("debt")) for row in self.rows("phone", "--labels")],
                         [(2, None), (5, 4)])
        self.assertIn("4 of its prepaid minutes were a debt", self.ctl("bill"))
        self.assertNotIn("debt", self.http("GET", "bill", user="accounts")["total"])


class OpenDebts(GrowingBillsTest):
    def assert_debts(self, node, **debts):
        for month, debt in debts.items():
            row = json.loads(node.ctl("--json", "bill", "--month", month).stdout.splitlines()[0])
            self.assertEqual((row.get("debt"), self.http("GET", f"bill?month={month}")["total"].get("debt")),
                             (debt, debt), month)

    def test_a_debt_is_on_the_bill_of_its_month_until_it_is_paid(self):
        node = self.pbx()
        node.ctl("credit", "201", "--minutes", "30", "--force")
        LeasedCall(node, "201", MINUTES, PREPAID).report(4 * 60)
        self.assert_debts(node, this=None)
        node.ctl("add", "prepaid", "29", "--of", "201", "--reason", "wrong room")
        self.assert_debts(node, this=3)
        self.advance_to(DECEMBER + 3 * DAY)
        LeasedCall(node, "201", MINUTES, PREPAID).report(2 * 60)
        LeasedCall(node, "201").report(7 * 60)
        self.assert_debts(node, last=3, this=2)
        node.ctl("credit", "201", "--minutes", "4", "--force")
        self.assert_debts(node, last=None, this=1)
        node.ctl("check-out", "201")
        self.assert_debts(node, last=None, this=1)


class OtherGroups(GrowingBillsTest):
    def test_a_call_in_progress_or_reported_late_concerns_only_its_own_group(self):
        node = self.pbx()
        node.ctl("phone", "201", "--label", "Acme: Ann")
        node.ctl("phone", "202", "--label", "Elm: Di")
        self.advance_to(DECEMBER + 300)
        call = LeasedCall(node, "201").renew(600)
        self.assertEqual([node.ctl("bill", "--month", "last", "--label", label, check=False).returncode
                          for label in ("Acme", "Elm")], [4, 0])
        self.clock.elapse(60)
        call.report(655)
        node.ctl("phone", "201", "--label", "Elm: Bo")
        self.assertEqual(["late" in self.http("GET", f"bill?month=this&label={label}") for label in ("Acme", "Elm")],
                         [True, False])

    def test_a_waived_call_stays_with_its_user(self):
        node = self.pbx()
        for label, seconds in ("Acme: Ann", 50), ("Elm: Di", 110):
            node.ctl("phone", "201", "--label", label)
            self.clock.elapse(HOUR)
            LeasedCall(node, "201").report(seconds)
        corrected_calls.correct(node, f"{corrected_calls.calls(node)[0]['key']} --waive --reason goodwill")
        self.assertEqual([corrected_calls.billed(node, f"--label {label}") for label in ("Acme", "Elm")],
                         [[("201", 0, "waived")], [("201", 2, None)]])
        row, = self.http("GET", "bill?labels=true")["rows"]
        self.assertEqual((row["label"], "since_ms" in row), ("Elm: Di", True))

    def test_the_stay_of_a_backdated_removal_names_only_the_user_who_left(self):
        node = self.pbx()
        for phone in "201", "202":
            node.ctl("phone", phone, "--label", "Acme: Ann")
            self.clock.elapse(HOUR)
            LeasedCall(node, phone).report(50)
        self.clock.elapse(2 * DAY)
        LeasedCall(node, "201").report(50)
        self.clock.elapse(HOUR)
        left = f"{datetime.fromtimestamp(self.clock.now() - DAY, timezone.utc):%Y-%m-%d %H:%M}"
        for phone in "201", "202":
            node.ctl("phone", phone, "--remove", "--label", "Elm: Di", "--since", left)
            self.assertIn("label        Acme: Ann\n", node.ctl("bill", "--of", phone, "--stay", "last").stdout)

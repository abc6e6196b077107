"""The commands tallyctl credit and tallyctl top-up."""

import json

import pytest

from support.front_desk import FrontDesk
from support.harness import eventually

PREPAID = {"MONTHLY_MINUTES": "500", "MONTHLY_CALLS": "50", "PREPAID": "203,Suite"}


@pytest.mark.sanitized
class CreditCommands(FrontDesk):
    def test_credit_is_added_and_taken_back_but_never_below_zero(self):
        self.ctl("phone 203 --label Room")
        self.assertIn("203 has 30 minutes of credit", self.ctl("credit 203 --minutes 30"))
        self.dial("203", 2, **PREPAID)
        self.assertIn("has only 28 minutes of credit", self.ctl("credit 203 --minutes 29 --take-back", 1))
        self.assertIn("has 1 minute of credit", self.ctl("credit 203 --minutes 27 --take-back"))
        self.assertIn("203 owes 4 minutes", self.ctl("credit 203 --minutes 5 --take-back --force"))
        self.assertEqual(self.totals("203")["prepaid"], 4)

    def test_the_credit_of_a_new_phone_is_in_minutes_if_the_rules_keep_credit(self):
        self.ctl("credit 203 --minutes 30 --force")
        self.dial("201", MONTHLY_MINUTES="500")
        self.assertIn("A credit of 30 left", self.ctl("phone 203"))
        self.dial("201", **PREPAID)
        eventually(lambda: "A credit of 30 minutes left" in self.ctl("phone 203"), 10, "the credit has a unit")

    def test_a_receipt_counts_once_across_credit_add_and_http_and_can_be_taken_back_once(self):
        self.correct("203", "prepaid", -30, "paid", key="r-1")
        self.assertIn("already been applied", self.ctl("credit 203 --minutes 30 --id r-1"))
        printed = json.loads(self.ctl("--json credit 203 --minutes 50 --id r-2"))
        self.assertEqual((printed["total"], printed["repeat"]), (-80, False))
        self.ctl("add prepaid -50 --of 203 --per none --reason paid --id r-2")
        self.ctl(f"credit 203 --minutes 50 --id {printed['id']}")
        for _ in range(2):
            self.ctl("credit 203 --minutes 30 --id r-1 --take-back")
        self.assertEqual(self.totals("203"), {"prepaid": -50})

    def test_a_retry_succeeds_although_the_checks_would_now_refuse_it(self):
        self.ctl("phone 203 --label Room")
        commands = ("credit 203 --minutes 30 --id r-1", "credit 203 --minutes 30 --id r-1 --take-back",
                    "top-up 203 --minutes 10 --id r-2", "top-up 203 --calls 5 --id r-3")
        for command in commands:
            self.ctl(command)
        self.correct("203", "prepaid", -7, "paid", key="r-4")
        self.dial("203", MONTHLY_MINUTES="unlimited", PREPAID="Suite")
        before = self.totals("203")
        for command in *commands, "credit 203 --minutes 7 --id r-4":
            self.assertIn("already been applied", self.ctl(command))
            self.assertNotIn("applied", self.ctl(command.replace("r-", "new-"), 1))
        self.assertIn("was not prepaid", self.ctl("credit 203 --minutes 8 --id r-4", 1))
        self.assertEqual(self.totals("203"), before)

    def test_the_wrong_phone_is_refused_unless_forced(self):
        self.dial("201", **PREPAID)
        self.dial("202", MONTHLY_MINUTES="unlimited")
        self.dial("Suite", outcome="no-credit", **PREPAID)
        self.ctl("phone Suite --minutes 100")
        before = self.ctl("quotas")
        for command, why in (("credit 230 --minutes 5", "knows no phone 230"),
                             ("credit suite --minutes 5", "Did you mean Suite?"),
                             ("top-up SUITE --minutes 5", "Did you mean Suite?"),
                             ("credit no-phone --minutes 5", "all calls without a phone"),
                             ("credit 201 --minutes 5", "201 was not prepaid"),
                             ("credit 202 --minutes 5", "202 was not prepaid"),
                             ("top-up 202 --minutes 5", "no monthly maximum of minutes"),
                             ("top-up 202 --calls 5", "no monthly maximum of calls")):
            self.assertIn(why, self.ctl(command, 1))
        self.assertEqual(self.ctl("quotas"), before)
        self.ctl("credit Suite --minutes 5")
        self.ctl("credit 201 --minutes 5 --force")
        self.ctl("credit 201 --minutes 5 --take-back")
        self.dial("Suite", **PREPAID)

    def test_a_top_up_helps_where_credit_does_not(self):
        self.ctl("credit 203 --minutes 600 --force")
        self.dial("203", 500, **PREPAID)
        self.assertIn("203 still cannot call: No minutes left", self.ctl("credit 203 --minutes 10"))
        self.assertEqual(self.ctl("top-up 203 --minutes 60").split(" (")[0], "203 has 60 minutes left this month")
        self.assertIn("has 54 calls left", self.ctl("top-up 203 --calls 5"))
        self.dial("203", **PREPAID)
        self.assertIn("is 1 minute over its allowance", self.ctl("top-up 203 --minutes 60 --take-back"))
        self.assertEqual(self.stays("203", "minutes"), [(501,)])

    def test_a_number_reaches_one_total_in_all_its_spellings(self):
        self.ctl("credit '+49 30 5550100' --minutes 5 --force")
        self.ctl("credit +49305550100 --minutes 5")
        self.assertEqual(self.totals("+49305550100"), {"prepaid": -10})

    def test_invalid_arguments_change_nothing(self):
        for options in ("", "30", "--minutes 0", "--minutes -5", "--minutes 1,5", "--minutes 2147483648",
                        "--minutes 5 --id ''", "--minutes 5 --calls 5"):
            for command in "credit", "top-up":
                self.ctl(f"{command} 203 --force {options}", 2)
        self.assertEqual(self.phone("203")["state"], "unknown")

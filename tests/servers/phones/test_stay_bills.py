"""The HTTP API and tallyctl say the same about what a guest owes."""

import pytest

from support.front_desk import FrontDesk
from support.harness import call
from support.http_api import token
from support.itemized_calls import dial_itemized


@pytest.mark.sanitized
class StayBills(FrontDesk):
    tokens = token("minutes", read="minutes", write="minutes", history="minutes")

    def test_credit_pays_only_for_the_call_that_used_it(self):
        self.correct("201", "prepaid", -3, "paid")
        dial_itemized(self.server, "201", {"PREPAID": "201"}, 3)
        dial_itemized(self.server, "201", {"MONTHLY_MINUTES": "unlimited"}, 2)
        self.assertRegex(self.server.ctl("check-out", "201").stdout, "2 used, 3 prepaid, 2 to bill\n +credit paid only")
        self.assertEqual(self.stays("201", "to_bill"), [(0,), (2,)])

    def test_a_total_has_one_kind_before_and_after_its_check_out(self):
        cases = (("201", "minutes", "month", 10, "top-up", "an unused top-up of 20", 10),
                 ("202", "minutes", "month", 50, "usage", "usage of 20", 50),
                 ("301", "prepaid", "none", 10, "credit", "a credit of 20", 0),
                 ("302", "prepaid", "none", 50, "debt", "a debt of 20", 0),
                 ("401", "minutes", "none", 10, "credit", "a credit of 20", 0),
                 ("402", "minutes", "none", 50, "usage", "usage of 20", 20))
        for phone, name, per, used, kind, words, to_bill in cases:
            self.correct(phone, name, -30, "paid", per=per)
            call(self.server, "count", (name, f"of={phone}", f"per={per}", f"by={used}"))
            self.assertEqual([total["kind"] for total in self.phone(phone)["stay"]["totals"]], [kind])
            self.assertIn(f"{name}: {words}", self.server.ctl("check-out", phone).stdout)
            self.assertEqual(self.stays(phone, "cleared", "cleared_as", "to_bill")[1],
                             ({name: used - 30}, {name: kind}, to_bill))
        self.assert_described()
        self.server.stop()
        for phone, *_, words, _ in cases:
            self.assertIn(words, self.server.ctl("statement", "--of", phone, "--stay", "last").stdout)

    def test_a_top_up_of_a_cap_without_a_period_is_not_refunded(self):
        call(self.server, "count", ("minutes", "of=201", "by=4", "soft-max=60"))
        for left in 26, 30:  # The second stay has no calls.
            self.correct("201", "minutes", -30, "goodwill", per="none")
            self.assertEqual(self.phone("201")["stay"]["totals"][0]["kind"], "top-up")
            self.assertIn(f"an unused top-up of {left}", self.server.ctl("check-out", "201").stdout)

    def test_a_token_learns_no_kind_of_a_total_that_it_may_not_read(self):
        self.correct("301", "prepaid", 20, "card declined")
        self.assertEqual([total["kind"] for total in self.phone("301", user="minutes")["stay"]["totals"]], [None])
        self.check_out("301")
        self.assertEqual(self.stays("301", "cleared_as", user="minutes"), [({},), ({},)])
        self.assert_described()

    def test_an_unknown_phone_is_checked_out_with_a_warning(self):
        for changed in True, False:
            done = self.check_out("2002", key="k")
            self.assertEqual((done["changed"], done["warnings"][0]["type"]), (changed, "unknown_phone"))
        self.assertEqual(self.phone("2002")["summary"], "No calls recorded")
        self.assertNotIn("warnings", self.http("POST", "phone/check-out/undo?phone=2002"))
        done = self.server.ctl("--json", "check-out", "2002")
        self.assertEqual((done.stdout.count("unknown_phone"), done.stderr.count("spelling")), (1, 1))
        self.dial("202")
        call(self.server, "count", ("talk", "of=203", "for=1d", "max=9"))
        for known in "202", "203", "2002":
            self.assertNotIn("warnings", self.check_out(known))
        self.assert_described()

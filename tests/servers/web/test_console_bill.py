"""The console's Bill shows a month's minutes to bill first, and each quota's report on request."""

import json

from support.console import MONDAY
from support.hotel_console import PREPAID, HotelConsoleTest
from support.http_api import token
from support.shifted_clock import DAY

APRIL, MAY = MONDAY + 25 * DAY, MONDAY + 55 * DAY


class Bill(HotelConsoleTest):
    tokens = token("accounts", read="minutes", history="minutes")

    def open_bill(self, name):
        self.visit("quotas", secret=f"secret-of-{name}")
        self.click("#open-bill")

    def make_calls(self):
        """Makes April's calls, and lets that month end."""
        self.dial("tickets")  # The log begins in March.
        self.clock.set(APRIL)
        self.talk(9)
        self.pay(60)
        self.talk(40, PREPAID)
        self.talk(25, phone="1001")
        self.server.ctl("check-out", "1001")
        self.dial("minutes", "of==SUM(A1)", "by=3", "per=month")
        self.clock.set(MAY)

    def test_credit_is_deducted_and_the_phones_are_sorted_by_number(self):
        self.make_calls()
        self.open_bill("reception")
        self.wait_rows("#bill tr", "Phone Used Paid from credit To bill Checked out",
                       "=SUM(A1) 3 0 3 0", "302 49 40 9 0", "1001 25 0 25 25", "Total 77 40 37 25")
        self.assertEqual(self.texts("#bill h3, #bill-view .banner"),
                         ["Check-outs have already billed 25 of the 37 minutes to bill. That leaves 12 minutes.",
                          "Minutes to bill, April 2027"])
        self.check_both_layouts("minutes-to-bill")
        titles, *rows = (line.split("\t") for line in self.download("#bill-download").decode("utf-16").splitlines())
        printed = map(json.loads, self.server.ctl("--json", "bill", "--month", "2027-04").stdout.splitlines())
        self.assertEqual((titles, rows[0][0]),
                         (["of", "minutes", "prepaid", "to_bill", "remark", "checked_out"], '"\'=SUM(A1)"'))
        self.assertEqual({row[0].strip("\"'"): list(map(int, row[1:4])) for row in rows},
                         {row["of"]: [row[title] for title in titles[1:4]] for row in printed if "of" in row})

        self.click("#bill-kinds :last-child")
        self.wait_text("#bill-notice", "includes prepaid calls")
        self.wait_text("#bill h3", "minutes, April 2027")
        self.click("#bill-kinds :first-child")
        self.wait_text("#bill h3", "Minutes to bill")
        self.window.act('[name="month"] [value="2027-03"]', "click")
        self.wait_text("#bill-gaps", "The log has nothing before Mar 8, 2027")
        self.wait_text("#bill-view .summary", "no minutes in March 2027. The latest call was counted on Apr 2")
        self.talk(2)
        self.window.act('[name="month"] [value="2027-05"]', "click")
        self.wait_text("#bill h3", "Minutes to bill, May 2027 (so far)")
        self.click("#bill tbody a")
        self.wait_text("#statement", "Statement of 302, minutes")

    def test_a_token_without_a_right_to_credit_sees_the_same_minutes_to_bill(self):
        self.make_calls()
        self.put("phone-labels", "Suite", of="302")  # The token may not read this list either.
        self.open_bill("accounts")
        self.wait_rows("#bill :is(thead, tfoot) tr", "Phone Used To bill Checked out", "Total 77 37 25")

    def test_the_page_and_the_file_name_a_phone_whose_credit_is_in_doubt(self):
        for quota in ["talk"], ["minutes", "per=month"]:
            self.dial(*quota, "of=305", "by=5", "call-details=290//1.7")
        self.visit("bill?month=2027-03")
        self.wait_text("#bill-notice", "305 also counted in talk")
        self.assertRegex(self.download("#bill-download").decode("utf-16"), "so far; .*305 also counted in talk")

    def test_a_report_comes_first_if_minutes_are_forbidden(self):
        self.make_calls()
        self.open_bill("kiosk")
        self.wait_rows("#bill h3", "prepaid, April 2027")
        self.assertEqual(self.texts("#bill-kinds"), [])

    def test_a_node_without_any_quota_says_how_to_have_minutes_counted(self):
        self.visit("bill")
        self.wait_text("#bill-view .summary", "only if TALLY_MONTHLY_MINUTES is set")

    def test_a_new_site_opens_on_its_first_month_and_blames_no_global(self):
        self.talk(2)
        self.visit("bill")
        self.wait_rows("#bill h3", "Minutes to bill, March 2027 (so far)")
        self.window.act('[name="month"] [value="2027-02"]', "click")
        self.wait_text("#bill-view .summary", "no minutes in February 2027. The latest call was counted on Mar 8, 2027")
        self.assertNotIn("TALLY_MONTHLY_MINUTES", self.texts("#bill-view")[0])

    def test_a_report_comes_first_if_minutes_are_unused(self):
        self.clock.set(APRIL)
        self.dial("sms", "of=302", "by=3")
        self.clock.set(MAY)
        self.open_bill("anna")
        self.wait_rows("#bill h3", "sms, April 2027")
        self.assertEqual(self.texts("#bill-kinds"), [])

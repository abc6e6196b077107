"""A phone's page has the amounts of the bill, lists each call once, and puts the current guest first."""

import re

from support.console import ENTER, MONDAY, TAB
from support.hotel_console import HotelConsoleTest
from support.http_api import wait_serving
from support.shifted_clock import DAY

BOTH = "minutes", "prepaid"


class Statements(HotelConsoleTest):
    def wait_calls(self, *calls):
        """Compares the calls of all tables, without their ids."""
        self.wait("#statement .calls bdi",
                  lambda texts: [" ".join(re.sub(r"\d+\.\d$", "", text).split()) for text in texts] == list(calls))

    def test_a_month_has_the_amounts_of_its_row_in_bill(self):
        self.pay(40)
        self.count_call(40, "local", quotas=BOTH)
        self.count_call(20, "abroad")
        self.server.ctl("check-out", "302")
        self.count_call(5)
        self.visit("bill?month=2027-03")
        self.wait_rows("#bill tbody tr", "302 65 40 25 20 20 0 5")
        self.click("#bill tbody a")
        for parent in "#statement", "#phone-current":
            self.wait_rows(f"{parent} :is(dl div, .routes)", "Used 65 minutes", "Paid from credit 40 minutes",
                           "To bill 25 minutes", "To bill by route abroad: 20 No route: 5")
        self.wait_rows(".amounts h3", "March 2027")
        self.wait_calls("0305550140 (local) Paid from credit", "0305550120 (abroad)", "0305550105")
        self.check_both_layouts("month")
        titles, *rows = self.download_rows("#statement-download")
        self.assertEqual([row[-2:] for row in (titles, *rows[:3])],
                         [["route", "prepaid"], ["local", "40"], ["abroad", "0"], ["", "0"]])
        self.go("phone?of=302&name=prepaid&first=2027-03-08&last=2027-03-08")
        self.wait_text("#statement", "The calls to bill are in the statement of minutes")
        self.wait_text("#statement dl", "25 minutes")

    def test_days_that_reach_into_the_future_end_now_and_have_no_gap(self):
        self.count_call(1)
        self.clock.set(MONDAY + 2 * DAY + 600)
        self.count_call(2)
        self.visit("phone?of=302&first=2027-03-09&last=2027-03-10")
        self.wait_rows("#statement tfoot", "Total 1 call 2")
        self.assertRegex(self.texts("#statement h3 + small")[0], r"to Mar 10, 2027, 12:1\d\sAM")
        self.assertEqual(self.texts("#phone .banner"), [])
        self.go("phone?of=302&first=2027-03-12&last=2027-03-13")
        self.wait_text("#statement", "to Mar 13, 2027, 11:59")
        self.assertEqual(self.texts("#phone .banner"), [])
        self.go("phone?of=302&first=2027-03-07&last=2027-03-31")
        self.wait("#statement .banner", lambda texts: texts[0].startswith("The log has nothing before Mar 8") and
                  "lacks" not in texts[0])

    def test_a_stay_lists_each_call_once(self):
        self.pay(40)
        self.count_call(3, quotas=["prepaid"])
        self.count_call(4, "local", quotas=BOTH)
        self.count_call(4, "abroad")
        self.visit("phone?of=302")
        self.click("#phone-check-out")
        self.wait_rows("#confirm .routes", "To bill by route abroad: 4")
        self.check_both_layouts("check-out-routes")
        self.confirm("The next stay begins now")
        self.wait_rows("#phone-bill .routes", "To bill by route abroad: 4")
        self.wait_calls("0305550104 (local) Paid from credit", "0305550104 (abroad)", "0305550103")
        self.wait_rows("#statement tfoot", "Total 2 calls 8", "Total 1 call 3", "Total 40 0")

        # The legs of a Local channel have different ids and lengths, so only the node can pair them.
        self.pay(40, "next guest")
        self.clock.set(self.clock.now() + 600)
        self.dial("minutes", "of=302", "per=month", "by=2", "call-details=110/0305550100/1.1")
        self.dial("prepaid", "of=302", "by=2", "call-details=100/0305550100/1.2")
        self.go("phone?of=302")
        self.wait_calls("0305550100 Paid from credit")
        self.wait_rows("#statement dl div", "Paid from credit 2 minutes", "Credit now 38 minutes")

    def test_an_occupied_room_shows_its_current_guest_first(self):
        self.count_call(50)
        self.server.ctl("check-out", "302")
        self.visit("phone?of=302")
        self.wait_rows(".amounts :is(h3, dd)", "Last stay", "50 minutes")
        for minutes, total in (5, 5), (17, 22):
            self.count_call(minutes)
            self.wait_rows(".amounts :is(h3, dd)", "This stay", f"{total} minutes", "Last stay", "50 minutes")
        self.check_both_layouts("occupied")
        self.check_out("To bill 22 minutes")
        self.wait_rows(".amounts :is(h3, dd)", "Last stay", "22 minutes")

    def test_downloads_have_the_times_of_their_pages(self):
        self.server.stop()
        self.server.env["TZ"] = "Europe/Berlin"
        self.server.start()
        wait_serving(self.port)
        self.clock.set(MONDAY + DAY - 1800)
        self.pay(5)
        self.window.devtools("Emulation.setTimezoneOverride", timezoneId="Asia/Tokyo")
        self.addCleanup(self.window.devtools, "Emulation.setTimezoneOverride", timezoneId="")
        self.visit("phone?of=302&name=prepaid")
        self.wait_text("#statement tbody", "Mar 9, 2027, 12:30")
        self.assertRegex(self.download_rows("#statement-download")[1][0], r"^2027-03-09 00:30:\d\d$")
        self.go("activity")
        self.wait_text("#activity-view li", "Mar 9, 2027, 12:30")
        self.assertRegex(self.download_rows("#activity-download")[1][0], r"^2027-03-09 00:30:\d\d$")

    def test_a_top_up_promises_no_refund_and_a_first_payment_goes_to_credit(self):
        self.talk(30)
        self.visit("phone?of=302")
        self.click("#phone-top-up")
        self.wait_text("#correction-text", "Its calls stay on the bill")
        self.assertNotRegex(self.window.run("return document.querySelector('#correction').textContent"), "(?i)refund")
        self.click("#correction .cancel")
        self.go("quotas")
        self.wait_keys("302")
        self.click("#top-up-new")
        self.assertEqual(self.window.run("const field = document.querySelector('#new-key-name');"
                                         "return [field.value, ...[...field.list.options].map(each => each.value)]"),
                         ["", "prepaid", "minutes"])
        self.window.press("prepaid" + TAB + "302" + TAB + "Never" + TAB + TAB + ENTER)
        self.wait_text("#correction-text", "302 is new in prepaid")
        self.window.press("60" + ENTER)
        self.wait_closed()
        self.assertEqual(self.totals(), {"minutes": 30, "prepaid": -60})

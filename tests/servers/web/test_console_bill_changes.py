"""The console marks estimates and calls in progress, and says what has changed since a check-out."""

from support.console import ENTER
from support.hotel_console import HotelConsoleTest
from support.leased_calls import LeasedCall
from support.shifted_clock import HOUR

BILL = "bill?month=2027-03"


class Changes(HotelConsoleTest):
    def setUp(self):
        super().setUp()
        self.ask(200, "PUT", "/v1/prices", {"route": "national", "price": "3", "currency": "EUR"},
                 secret="secret-of-anna")

    def check_out_302(self):
        self.ask(200, "POST", "/v1/phone/check-out?phone=302&force=true", secret="secret-of-anna", key="guest")

    def test_sheets_and_downloads_mark_estimates_and_minutes_that_were_not_collected(self):
        LeasedCall(self.server, "302").renew(170)
        self.clock.elapse(HOUR)
        self.check_out_302()
        LeasedCall(self.server, "302").report(240, ago=600)
        LeasedCall(self.server, "302").renew(0)
        self.visit(BILL)
        self.wait_rows("#bill tr", "Phone Used Paid from credit To bill Charge Checked out Estimated Not collected",
                       "302 7 0 7 21 EUR 3 3 4", "Total 7 0 7 21 EUR 3 3 4")
        self.wait_text("#bill-notice", "but its calls now come to 7 minutes, or 21\xa0EUR: 4 minutes not collected.")
        self.check_both_layouts("changed-bill")
        titles, row = self.download_rows("#bill-download")
        self.assertEqual((titles[-4:], row[-4:]),
                         (["estimated", "not_collected", "checked_out", "checked_out_charge"], ["3", "4", "3", "9"]))

        self.go("phone?of=302&name=minutes&month=2027-03")
        self.wait_rows("#statement .call-status", "Estimated", "In progress, not charged yet")
        self.assertEqual([row[-1] for row in self.download_rows("#statement-download")],
                         ["status", "estimated", "", "in_progress", ""])
        self.go("phone?of=302&name=minutes&stay=last")
        self.wait_rows("#statement dl div", "To bill 7 minutes", "Charge 21 EUR", "Estimated 3 minutes",
                       "Not collected 4 minutes")
        self.check_both_layouts("changed-stay")

    def test_a_corrected_price_lists_the_check_outs_with_both_amounts(self):
        LeasedCall(self.server, "302").report(720)
        self.check_out_302()
        self.visit(BILL)
        self.click("#open-prices")
        self.click('[aria-label^="Correct the price of national"]')
        self.window.press("0.30" + ENTER)
        self.wait_text("#prices .question", "also changes bills")
        self.window.press(ENTER)
        self.wait_text("#prices-status",
                       "billed 12 minutes, or 36\xa0EUR, but its calls now come to 12 minutes, or 3.60\xa0EUR.")
        self.wait_text("#bill-notice", "already billed 12 of the 12 minutes to bill, or 36\xa0EUR.")

"""A guest's statement has the node's rows on the screen, on paper and in its download, and nothing internal."""

from support.browser import PHONE
from support.console import ENTER
from support.hotel_console import HotelConsoleTest
from support.http_api import wait_serving

BOTH = "minutes", "prepaid"
LONG_LABEL = "Maximiliane Freifrau von Hohenzollern-Sigmaringen"


class GuestsCopy(HotelConsoleTest):
    def setUp(self):
        super().setUp()
        self.server.ctl("price", "abroad", "0.50", "EUR")

    def emulate(self, command, **options):
        self.window.devtools(f"Emulation.{command}", **options)
        self.addCleanup(self.window.devtools, f"Emulation.{command}", **dict.fromkeys(options, ""))

    def downloaded(self, row_type, *columns):
        titles, *rows = self.download_rows("#statement-download")
        return [tuple(row[titles.index(column)] for column in columns) for row in rows if row[1] == row_type]

    def test_the_download_of_a_mixed_stay_has_the_calls_and_charges_of_its_sheet(self):
        self.count_call(3, "abroad")
        self.pay(30)
        self.count_call(4, "abroad", quotas=BOTH)
        self.count_call(5, quotas=["prepaid"])
        self.server.ctl("check-out", "302")
        self.visit("phone?of=302&name=prepaid&stay=last")
        self.wait_rows("#statement .calls tbody :is(.number, td:last-child)",
                       "0305550103", "1.50 EUR", "0305550104", "0", "0305550105", "5")
        self.assertEqual(self.downloaded("call", "number", "amount", "prepaid", "charge", "quota"),
                         [("'0305550103", "3", "0", "=150/100", "minutes"), ("'0305550104", "4", "4", "0", "minutes"),
                          ("'0305550105", "5", "", "", "prepaid")])
        self.assertEqual(self.downloaded("total", "amount", "charge"), [("7", "=150/100"), ("5", "")])
        self.emulate("setEmulatedMedia", media="print")
        self.check_both_layouts("guests-copy")

    def test_an_undone_payment_is_not_printed_and_a_call_that_it_had_paid_for_is_a_debt(self):
        def pay_and_undo(minutes, meanwhile):
            self.click("#phone-credit")
            self.window.press(f"{minutes}{ENTER}")
            self.wait_closed()
            meanwhile()
            self.click("#undo")

        self.server.ctl("check-out", "302")
        self.visit("phone?of=302")
        pay_and_undo(3030, lambda: self.wait_text("#phone-current", "3,030"))
        self.wait_text("#notice", "Undone: 302 has no credit.")
        self.wait_rows(".amounts :is(h3, dl div)", "Last stay", "To bill 0 minutes")
        self.pay(2, "cash")
        pay_and_undo(30, lambda: self.count_call(12, "abroad", quotas=BOTH))
        self.confirm("Afterwards, 302 owes 10 minutes.")
        self.wait_rows("#statement dl div", "Credit used 12 minutes", "Debt now 10 minutes")
        self.wait_rows("#statement .paid", "2 paid from credit, 10 owed as debt (5.00 EUR at the route's price)")
        self.wait_rows("#statement table:not(.calls) :is(tbody, tfoot) td:not(:first-child)",
                       "Payment cash", "2", "", "", "2", "0")
        self.assertEqual(self.downloaded("correction", "corrections", "text"), [("-2", "cash")])
        self.emulate("setEmulatedMedia", media="print")
        self.check_both_layouts("debt")

    def test_a_long_label_and_narrow_paper_break_no_word_or_number(self):
        self.server.ctl("phone", "302", "--label", LONG_LABEL)
        self.dial("minutes", "of=302", "per=month", "by=1200", "call-details=72000/00441632960001/[abroad]1.1")
        self.visit("phone?of=302")
        self.window.resize(*PHONE, False)
        self.wait_text("#statement .number", "00441632960001")
        self.assertGreater(self.window.run("return document.querySelector('#phone-label').clientWidth"), 200)
        self.check_layout("long-label")
        self.emulate("setEmulatedMedia", media="print")
        self.assertEqual(self.broken_numbers(), [])
        self.check_layout("narrow-paper")
        self.go("bill")
        self.wait_text("#bill", "600.00")
        self.assertEqual(self.texts("#bill-view :is(button:not(.sort), select, input)"), [])
        self.window.devtools("Emulation.setEmulatedMedia", media="")
        self.check_layout("long-label-bill")
        self.assertLess(self.window.run("""
            const right = each => document.querySelector(each).getBoundingClientRect().right;
            return right('#bill tbody .charge') - right('#bill-rows')"""), 1)

    def test_a_page_gives_a_check_out_one_time_in_any_time_zone(self):
        self.server.stop()
        self.server.env["TZ"] = "Europe/Berlin"
        self.server.start()
        wait_serving(self.port)
        self.server.ctl("check-out", "302")
        self.emulate("setTimezoneOverride", timezoneId="America/New_York")
        self.visit("phone?of=302")
        self.wait_text("#statement [name=range]", "Stay until Mar 8, 2027, 10:0")
        self.wait("#phone-stay p", lambda texts: "Mar 8, 2027, 10:0" in texts[0])

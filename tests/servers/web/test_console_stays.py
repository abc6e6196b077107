"""Checks guests out in a real browser, and prints their stays."""

import os
import signal

from support.browser import HOSTILE
from support.console import ENTER, TAB
from support.faulty import FAULTY, Orders
from support.guards import GuardedCall
from support.hotel_console import CAPPED, PREPAID, HotelConsoleTest
from support.http_api import wait_serving
from support.phones import describe
from support.shifted_clock import DAY


class Stays(HotelConsoleTest):
    def choose_range(self, option):
        """Loading a stay replaces the options of the menu, so a click could miss."""
        self.window.run("const option = document.querySelector(arguments[0]); option.selected = true;"
                        "option.parentNode.dispatchEvent(new Event('change', {bubbles: true}))",
                        f"#statement [name=range] {option}")

    def wait_numbers(self, *numbers):
        self.wait_rows("#statement .number", *numbers)

    def switch_user(self, name):
        self.go(f"token=secret-of-{name}")
        self.wait_text("#identity", f"{name} at")
        self.go("phone?of=302")

    def test_each_guest_gets_only_their_own_calls_during_and_after_their_stay(self):
        def talk(minutes):
            self.dial("minutes", "of=302", "per=month", f"by={minutes}", f"call-details=60/030555010{minutes}/1.7")

        talk(1)
        self.server.ctl("check-out", "302", "--force")
        self.clock.set(self.clock.now() + 40 * DAY)  # The menu lists the stays of 31 days.
        talk(2)
        self.visit("phone?of=302", secret="secret-of-desk")
        self.wait_numbers("0305550102")
        self.choose_range("[value=older]")
        self.wait_text("#notice", "The log has 1 earlier stay.")
        self.choose_range(":nth-child(2)")
        self.wait_numbers("0305550101")
        self.choose_range("[value=this]")
        self.wait_numbers("0305550102")
        self.check_out("To bill 2 minutes")
        self.wait_text("#statement", "Checked out by desk")
        self.click("#phone-check-out")
        self.wait_text("#confirm-text", "can then no longer be undone")
        self.click("#confirm .cancel")
        self.go("activity")
        self.wait_text("li", "Checked out")
        self.assertEqual(self.texts("li button"), [])  # An undo needs the right correct on minutes.
        talk(3)
        self.clock.set(self.clock.now() + 60)
        self.server.ctl("forget", "minutes", "--of", "302")
        self.go("phone?of=302")
        self.wait_numbers("0305550103")
        self.wait("#statement .banner", lambda texts: texts[0].count("did not end this stay") == 1)
        self.wait_text("#statement [name=range]", "Stay until")
        self.choose_range(":nth-child(2)")
        self.wait_numbers("0305550102")
        self.check_both_layouts("stay")
        rows = [line.split("\t") for line in self.download("#statement-download").decode("utf-16").splitlines()]
        self.assertEqual([row[5] for row in rows if row[1] == '"call"'], ['"\'0305550102"'])
        self.window.devtools("Emulation.setEmulatedMedia", media="print")
        self.addCleanup(self.window.devtools, "Emulation.setEmulatedMedia", media="")
        self.wait_rows("h2, h3, button, nav, dl, th:last-child",
                       "Statement of 302, one stay", "To bill 2 minutes", "Minutes")

    def test_no_reset_reason_payment_or_restart_takes_calls_out_of_a_stay(self):
        self.talk(40)
        self.visit("quotas")
        self.click('[aria-label="Reset 302 in minutes"]')
        self.confirm("does not separate guests")
        self.go("phone?of=302")
        for reason in "check-out", "see: reset":
            self.click("#phone-top-up")
            self.window.press("5" + TAB + reason + ENTER)
            self.wait_text("#statement", f"anna: {reason}.")
        self.pay(30, HOSTILE)
        self.talk(4, PREPAID)
        self.talk(2)
        self.server.stop()
        self.server.start()
        wait_serving(self.port)
        self.wait_text("#phone-notices", "TALLY_PREPAID")
        self.wait_text("#phone-balances", "26 left")
        self.check_out("Paid from credit 4 minutes", "Credit now 26 minutes", "To bill 42 minutes")
        self.wait_rows("#statement dl div",
                       "Paid from credit 4 minutes", "Credit at check-out 26 minutes", "To bill 42 minutes")
        self.wait_text("#statement", HOSTILE)
        self.check_both_layouts("mixed-stay")
        rows = [line.split("\t") for line in self.download("#statement-download").decode("utf-16").splitlines()]
        self.assertEqual([row[7] for row in rows if row[1] == '"call"'], ["40", "4", "2"])
        # The credit has a payment, a refund and their total.
        self.assertEqual([row[8] for row in rows if row[-1] == '"prepaid"'], ["-30", "26", "-4"])
        self.assertEqual(self.totals(), {})

    def test_a_lost_response_or_a_colleague_causes_no_second_check_out_and_the_latest_is_undone(self):
        self.talk(7, CAPPED | {"MONTHLY_CALLS": "9"})
        self.visit("phone?of=302")
        self.click("#phone-check-out")
        self.window.run("""const send = fetch;
            window.fetch = (url, options) => send(url, options).then(response => {
                if (options.method !== "POST")
                    return response;
                window.fetch = send;
                throw new Error("lost");
            });""")
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "cannot apply it twice")
        self.talk(2)
        self.confirm("")
        self.wait_rows("#statement dl div", "To bill 7 minutes")
        self.assertEqual((describe(self.server, "302")["stay"]["n"], self.totals()), (1, {"minutes": 2}))
        self.click("#phone-undo-check-out")
        self.wait_text("#confirm", "This joins two guests' bills")
        self.confirm("continues")
        self.wait_rows("#statement dl div", "To bill 9 minutes")

        self.click("#phone-check-out")
        self.wait("#confirm .sheet", bool)
        self.server.ctl("check-out", "302")
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "Someone else has checked out 302")
        self.wait("#confirm-submit:disabled", bool)
        self.click("#confirm .cancel")
        self.go("activity")
        self.wait_text("li", "Check-out undone")
        self.check_both_layouts("check-outs")
        self.assertEqual([row for row in self.texts("li") if ": check-out" in row and "Undo" in row.split()], [])
        self.wait_rows('[aria-label="Undo the check-out of 302"]', "Undo")
        self.click('[aria-label="Undo the check-out of 302"]')
        self.confirm("continues")
        self.assertEqual(self.totals(), {"minutes": 9, "outbound": 1})

    def test_the_dialog_names_a_new_call_the_totals_that_stay_and_a_missing_right(self):
        self.talk(3, CAPPED | {"PREPAID": "301"})
        self.visit("phone?of=302", secret="secret-of-kiosk")
        self.click("#phone-credit")
        self.window.press("30" + ENTER)
        self.wait_text("#correction .question", "was not prepaid")
        self.window.press(ENTER)
        self.wait_closed()
        self.switch_user("till")
        self.click("#phone-check-out")
        self.wait("#confirm .banner", lambda texts: "read" in texts[0] and "minutes" in texts[0])
        self.wait("#confirm-submit:disabled", bool)
        statement = self.ask(200, "GET", "/v1/statements/tickets?of=302&stay=this", secret="secret-of-ben").json
        self.assertIsNone(statement["stay"]["to_bill"])

        self.switch_user("kiosk")  # It may read minutes, but not their history.
        self.check_out("Credit now 30 minutes", "To bill 3 minutes")
        self.wait_rows("#statement dl div", "Credit at check-out 30 minutes", "To bill 3 minutes")
        self.wait_text("#statement .banner", "The calls to bill are not listed")
        self.pay(20)
        self.talk(5, PREPAID)
        self.click("#phone-check-out")
        self.wait_text("#confirm", "The next guest starts with the usage of 8 minutes")
        GuardedCall(self.server, "minutes,of=302,per=month", "max=500").allowed()
        self.click("#confirm-submit")
        self.wait_text("#confirm-submit", "Check out anyway")
        self.wait_text("#confirm .banner", "1 call in progress")
        self.check_both_layouts("check-out-warnings")
        self.confirm("a credit of 15 minutes")
        self.assertEqual(self.totals(), {"minutes": 8})

    def test_an_interrupted_check_out_is_shown_and_finished(self):
        self.talk(7)
        self.server.stop()
        orders = Orders(os.path.join(self.folder, "orders"))
        self.server.env["LD_PRELOAD"] += f" {os.path.abspath(FAULTY)}"
        self.server.env["FAULTY"] = orders.path
        self.server.start()
        wait_serving(self.port)
        self.visit("phone?of=302")
        self.click("#phone-check-out")
        self.wait("#confirm .sheet", bool)
        orders.fail("fdatasync", error=-signal.SIGKILL)
        self.click("#confirm-submit")
        self.wait("#confirm .error", bool, 60)
        self.click("#confirm .cancel")
        self.wait_text("#phone-stay", "A check-out has not finished", 60)
        self.check_both_layouts("unfinished")
        self.click("#phone-finish")
        self.wait_rows("#statement dl div", "To bill 7 minutes")
        self.assertEqual((describe(self.server, "302")["stay"]["n"], self.totals()), (1, {}))

    def test_a_site_checks_out_by_its_own_quota(self):
        self.server.ctl("add", "units", "-30", "--of", "302", "--per", "none", "--reason", "paid")
        self.dial("units", "of=302", "by=4")
        self.visit("phone?of=302")
        self.check_out("Paid from credit 4 in units", "Credit now 26 in units")
        self.wait_rows("#statement :is(dl div, tfoot)", "Paid from credit 4 in units",
                       "Credit at check-out 26 in units", "Total 1 call 4", "Total 30 0")
        self.assertEqual(self.totals(), {})
        self.go("quotas")
        self.click("#quotas-view li a")
        self.wait_text("#statement", "Not checked out yet")
        self.assertEqual(self.window.run("return document.querySelector('#statement form').quota.value"), "units")

    def test_a_site_keeps_credit_in_seconds_or_under_the_name_minutes(self):
        self.pay(600)
        self.visit("phone?of=302&stay=this")
        self.wait_rows("#statement dl div", "Credit now 600 in prepaid")
        for period in "none", "day":
            self.dial("prepaid", "of=302", f"per={period}", "by=125", "call-details=125//1.7")
        self.click("#phone-check-out")
        self.wait_rows("#confirm dl div", "Paid from credit 125 seconds", "Credit now 475 seconds")
        self.confirm("This clears the usage of 125 seconds and a credit of 475 seconds")
        self.assertEqual(self.totals(), {})
        self.go("phone?of=302&month=2027-03")
        self.wait_text("#statement h3", "302, prepaid")
        self.wait_rows("#statement th:last-child", "Seconds", "Seconds removed", "Change in seconds used")

        self.server.ctl("add", "minutes", "-30", "--of", "303", "--per", "none", "--reason", "paid")
        for period in "none", "month":
            self.dial("minutes", "of=303", f"per={period}", "by=4")
        self.go("phone?of=303&stay=this")
        self.wait_rows("#statement dl div", "Paid from credit 4 minutes", "Credit now 26 minutes")
        self.wait_rows("#statement caption", "Calls", "Payments and other corrections")
        for period in "none", "month":
            self.dial("minutes", "of=303", f"per={period}", "by=28")
        self.check_out("Paid from credit 30 minutes", "To bill 2 minutes")

    def test_the_manuals_front_desk_lets_an_exhausted_room_call_again(self):
        self.talk(500)
        self.visit("phone?of=302", secret="secret-of-reception")
        self.click("#phone-top-up")
        self.wait("#correction", bool)
        self.window.press("30" + TAB + "goodwill" + ENTER)
        self.wait_closed()
        self.talk(2)
        self.check_out("To bill 502 minutes")

    def test_a_token_that_can_only_add_credit_learns_that_the_cap_remains(self):
        self.talk(500)
        self.visit("phone?of=302", secret="secret-of-kiosk")
        self.click("#phone-credit")
        self.wait_text("#correction", "Your token may not top up minutes, and credit does not raise that cap.")

    def test_other_quotas_and_counters_are_not_treated_like_those_of_a_guest(self):
        self.talk(1, {"FRAUD_CAP": "10,for=1h"})
        self.dial("units", "of=302", "per=month", "by=4")
        self.dial("tickets")
        self.visit("phone?of=302")
        self.wait_text("#statement h3", "302, units")
        self.click("#phone-top-up")
        self.click("#new-key .cancel")
        self.go("counters")
        self.click('[aria-label="Set tickets"]')
        self.wait("#correction", bool)
        self.window.press("0" + TAB + "reset" + ENTER)
        self.wait_closed()
        events = self.ask(200, "GET", "/v1/events?name=tickets&changes=true", secret="secret-of-anna").json["events"]
        self.assertEqual([each["text"] for each in events], ["anna: reset"])

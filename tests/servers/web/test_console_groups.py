"""The console bills each company and user separately, and what it prints is current and true."""

from datetime import datetime, timezone

from support.hotel_console import HotelConsoleTest
from support.shifted_clock import DAY


class Groups(HotelConsoleTest):
    def hand_over(self, phone, label, minutes):
        self.server.ctl("phone", phone, "--label", label)
        self.count_call(minutes, "national", phone)

    def enter(self, selector, value):
        self.window.run("""const field = document.querySelector(arguments[0]);
                           field.value = arguments[1];
                           field.dispatchEvent(new Event("input", {bubbles: true}))""", selector, value)

    def print_sheet(self):
        """Returns the statement's text at the moment when it is printed."""
        self.window.run("""window.printed = ""; window.print = () => {
                               window.printed = document.querySelector("#statement-sheet").textContent; }""")
        self.click("#statement-print")
        self.wait("#statement", lambda _: self.window.run("return window.printed"))
        return self.window.run("return window.printed")

    def test_a_handover_of_more_than_a_year_ago_must_be_confirmed(self):
        self.visit("phones")
        for phone, button, dialog, field in (("302", "#phone-remove", "#removal", "#removal-label"),
                                             ("303", "#phone-edit-label", "#label", "#label-text")):
            self.hand_over(phone, f"Ann {phone}", 1)
            self.go(f"#phone?of={phone}")
            self.wait_text("#phone-label", f"Ann {phone}")
            self.click(button)
            self.wait_text(dialog, "earlier than now")
            self.enter(field, f"Hal {phone}")
            self.enter(f"{dialog}-since", "2020-03-01T12:00")
            self.click(f"{dialog} .primary")
            self.wait_text(dialog, "Check the year")
            self.wait_text(f"{dialog} .primary", "anyway")
            self.assertNotIn("Hal", self.server.ctl("phone", phone).stdout)
            self.click(f"{dialog} .primary")
            self.wait_text("#phone-label", f"Hal {phone}")
            self.wait_text("body", "Reprint the bills")

    def test_a_company_that_has_moved_out_gets_only_its_own_calls(self):
        self.server.ctl("price", "national", "0.10", "EUR")
        self.hand_over("302", "Acme: Bne Okafor-Featherstonehaugh", 11)
        self.hand_over("303", "acme: Ann", 12)
        left = datetime.fromtimestamp(self.clock.now() + 120, timezone.utc).strftime("%Y-%m-%dT%H:%M")
        self.count_call(13, "national")
        self.clock.set(self.clock.now() + 2 * DAY)
        self.visit("phone?of=302")
        self.click("#phone-remove")
        self.wait_text("#removal", "When the user left")
        self.enter("#removal-label", "Elm: Di")
        self.enter("#removal-since", left)
        self.check_both_layouts("removal-since")
        self.click("#removal .primary")
        self.wait_text("#toast", "over to Elm: Di")

        self.go("#bill?month=2027-03")
        self.wait_text("#bill", "Elm: Di")
        self.check_both_layouts("bill-users")
        self.click("#bill .rename")
        self.enter("#user-label", "Acme: Ben")
        self.click("#user .primary")
        self.wait_rows("#bill tbody .label", "Acme: Ben", "Elm: Di", "acme: Ann")
        self.click("#bill tbody a")
        self.wait_text("#statement h3", "Statement of 302 (Acme: Ben)")
        self.assertEqual(self.texts("#statement .number"), ["0305550111"])
        self.go("#bill?month=2027-03")
        self.click("#bill tbody tr:nth-child(2) a")
        self.wait_text("#statement h3", "Statement of 302 (Elm: Di)")
        self.assertEqual(self.texts("#statement caption"), ["Calls"])
        titles, *rows = self.download_rows("#statement-download")
        self.assertEqual([(row[1], row[titles.index("corrections")]) for row in rows], [("call", ""), ("total", "0")])
        self.go("#phone?of=302&first=2027-03-10&last=2027-03-10")
        self.wait_text("#statement", ": removal")

        self.go("#bill?month=2027-03&by=label")
        self.wait_rows("#bill tbody tr", "Acme 23 0 23 2.30 EUR", "Elm 13 0 13 1.30 EUR")
        self.check_both_layouts("bill-groups")
        self.assertEqual([row[:2] for row in self.download_rows("#bill-download")],
                         [["group", "minutes"], ["Acme", "23"], ["Elm", "13"]])
        self.click("#bill tbody a")
        self.wait_rows("#bill-calls .number", "0305550111", "0305550112")
        self.wait_rows("#bill tfoot tr", "Total 23 0 23 2.30 EUR")
        self.check_both_layouts("bill-group")
        titles, *rows = self.download_rows("#bill-download-calls")
        self.assertEqual([row[titles.index("label")] for row in rows], ["Acme: Ben", "acme: Ann"])

    def test_a_debt_is_not_paid_from_credit_and_the_download_has_the_check_outs(self):
        self.server.ctl("price", "national", "0.10", "EUR")
        self.pay(1)
        self.count_call(5, "national", quotas=("minutes", "prepaid"))
        self.count_call(2, "national")
        self.server.ctl("check-out", "302")
        self.visit("bill?month=2027-03")
        self.wait_text("#bill-notice", "exceeded their credit by 4 minutes")
        row = dict(zip(*self.download_rows("#bill-download")))
        self.assertEqual([row[title] for title in ("prepaid", "debt", "checked_out", "checked_out_charge")],
                         ["1", "4", "2", "=20/100"])
        self.go("#phone?of=302&stay=last")
        self.wait_text("#statement .calls tfoot", "Owed as debt")
        self.assertIn("0.40", self.texts("#statement .calls tfoot")[0])
        self.check_both_layouts("stay-debt")

    def test_print_reads_the_stay_again_and_a_heading_names_its_own_guest(self):
        self.server.ctl("phone", "302", "--label", "Ann")
        self.server.ctl("check-out", "302")
        self.clock.elapse(60)
        self.pay(5)
        self.clock.elapse(60)
        self.hand_over("302", "Ben", 3)
        self.visit("phone?of=302&stay=last")
        self.wait_text("#statement h3", "Statement of 302 (Ann)")
        self.go("#phone?of=302&stay=this")
        self.wait_text("#statement h3", "Statement of 302 (Ben)")
        self.count_call(10, "national")
        self.assertIn("0305550110", self.print_sheet())

    def test_credit_has_the_unit_of_the_rules_before_the_first_call(self):
        self.talk(1, {"MONTHLY_MINUTES": "500", "PREPAID": "302"}, "301")
        self.pay(10)
        self.visit("phone?of=302&stay=this")
        self.wait_rows("#statement dl div", "Credit now 10 minutes")

    def test_a_handover_is_no_check_out_and_a_new_room_has_a_stay(self):
        self.hand_over("302", "Ann", 3)
        self.visit("phone?of=302")
        self.wait_text("#phone-current", "never been checked out")
        self.server.ctl("phone", "302", "--remove", "--label", "Ben")
        self.go("#phone?of=302&month=2027-03")
        self.wait_text("#statement", ": removal")
        self.assertNotIn("The total was reset", self.texts("#statement")[0])
        self.click("#phone-undo-check-out")
        self.confirm("label, lock and allowances return")
        self.wait_text("#notice", "Undid the removal of 302")
        self.wait_text("#phone-label", "Ann")

"""A check-out tells the desk what to charge and refund, and ends with a sheet that is fit for the guest."""

from support.browser import DESKTOP, HOSTILE, PHONE
from support.console import ENTER
from support.guards import GuardedCall
from support.hotel_console import CAPPED, PREPAID, HotelConsoleTest
from support.phones import dial_out, ring
from support.shifted_clock import DAY

SMALL_PHONE = 320, 568


class CheckOut(HotelConsoleTest):
    def test_it_says_what_to_charge_and_refund_and_ends_at_print(self):
        self.visit("phone?of=302", secret="secret-of-reception")
        self.window.run("window.print = () => window.printed = document.querySelector('#statement-sheet').innerText")
        for size, paid, balance in ((SMALL_PHONE, 30, "Refund the unused credit of 25 minutes."),
                                    (DESKTOP, 3, "Collect the debt of 2 minutes.")):
            self.window.resize(*size)
            self.talk(7)
            self.pay(paid, f"paid {paid}")
            self.talk(5, PREPAID)
            self.click("#phone-check-out")
            self.wait_rows("#confirm .settlement p", "Charge the guest for 7 minutes.", balance)
            self.wait_in_view("#confirm .settlement, #confirm-submit")
            self.check_layout("settlement")
            self.confirm("the usage of 12 minutes this month")
            self.wait_rows("#phone-bill .settlement p", "Charge the guest for 7 minutes.", balance)
            self.wait_in_view("#phone-print:focus")
            self.check_layout("print-in-view")
            self.window.run("window.printed = ''")
            self.window.press(ENTER)
            self.wait("#statement", lambda _: self.window.run("return window.printed"))
            self.assertRegex(self.window.run("return window.printed"), f"(?s)Checked out by reception.*paid {paid}")

        self.go("phone?of=302")  # The statement is now the next guest's, and the desk has settled the last one's.
        self.wait_text("#phone-bill", "Show its statement")
        self.assertEqual(self.texts("#phone-print, .settlement"), [])
        self.click("#phone-bill a")
        self.wait("#phone-print", bool)
        self.assertEqual(self.texts("#phone-bill .settlement"), [])
        self.click("#phone-check-out")
        self.wait_rows("#confirm .settlement", "There is nothing to charge or refund.")

    def test_a_call_in_progress_comes_before_the_amounts_which_lack_it(self):
        self.talk(1, CAPPED | {"PREPAID": "301"})
        self.server.ctl("check-out", "302")
        GuardedCall(self.server, "minutes,of=302,per=month", "max=500").allowed()
        self.visit("phone?of=302", SMALL_PHONE, "secret-of-reception")
        self.click("#phone-check-out")
        self.wait_rows("#confirm-submit", "Check out anyway")
        self.assertNotIn("nothing to charge", self.texts("#confirm")[0])
        self.click("#confirm .cancel")
        self.pay(30)
        self.click("#phone-check-out")
        self.wait_rows("#confirm .settlement p", "Refund the unused credit of 30 minutes.")
        self.assertRegex(self.texts("#confirm")[0], "(?s)1 call in progress, which the amounts below do not.*Refund")
        self.wait_in_view("#confirm .panel > .banner, #confirm-submit")
        self.check_layout("check-out-during-a-call")

    def test_a_ringing_call_needs_a_second_confirmation(self):
        self.talk(1)
        ring(self.server, "302")
        self.visit("phone?of=302", secret="secret-of-reception")
        self.click("#phone-check-out")
        self.click("#confirm-submit")
        self.wait_rows("#confirm .error", "Not checked out. A call may still be ringing, and would be billed to the "
                       "next guest. Wait until it ends.")
        self.wait_rows("#confirm-submit", "Check out anyway")
        self.confirm("The next stay begins now")

    def test_an_undo_says_that_it_joins_two_guests_bills_and_what_it_no_longer_restores(self):
        self.pay(17)
        self.visit("phone?of=302")
        self.click("#phone-check-out")
        self.confirm("The next stay begins now")
        self.talk(1)
        self.click("#undo")
        self.wait_text("#confirm .banner", "joins two guests' bills")
        self.wait_text("#confirm-text", "with the totals that the check-out cleared")
        self.check_both_layouts("undo-after-calls")
        self.click("#confirm .cancel")
        self.clock.set(self.clock.now() + 34 * DAY)
        self.window.run("dispatchEvent(new Event('refresh'))")
        self.wait("#phone-balances li", lambda texts: "499" not in "".join(texts))
        self.click("#phone-undo-check-out")
        self.wait_text("#confirm-text", "too late to restore its credit")

    def test_a_guests_sheet_has_no_call_ids_and_breaks_no_number(self):
        self.pay(30)
        for quota in ["minutes", "per=month"], ["prepaid"]:
            self.dial(*quota, "of=302", "by=1440", "call-details=86399/00442079460110123/[abroad]1799065373.9")
        self.visit("phone?of=302&name=minutes&month=2027-03", SMALL_PHONE)
        self.wait_text("#statement", "1799065373.9")
        self.click("#phone-check-out")
        self.wait_rows("#confirm .number", "00442079460110123")
        self.assertNotIn("1799065373", self.texts("#confirm")[0])
        for size in SMALL_PHONE, PHONE:
            self.window.resize(*size)
            self.assertEqual(self.broken_numbers(), [])
            self.check_layout("guests-sheet")
        self.click("#confirm .cancel")
        self.window.devtools("Emulation.setEmulatedMedia", media="print")
        self.addCleanup(self.window.devtools, "Emulation.setEmulatedMedia", media="")
        self.assertRegex(self.texts("#statement .calls bdi")[0],
                         r"^00442079460110123 \(abroad\)\s+30 paid from credit, 1,410 owed as debt$")


class Activity(HotelConsoleTest):
    def test_it_tells_payments_from_top_ups_and_says_what_an_undone_check_out_has_restored(self):
        self.pay(30)
        self.talk(7, PREPAID)
        self.server.ctl("add", "outbound", "-4", "--of", "302", "--per", "month", "--reason", "goodwill")
        self.server.ctl("check-out", "302")
        self.server.ctl("check-out", "302", "--undo")
        self.server.ctl("check-out", "302")
        self.visit("activity")
        self.wait_text(".change", "paid")
        changes = [text.splitlines()[0].strip() for text in self.texts(".change")]
        self.assertEqual(changes[-2:], ["Topped up by 4", "Added credit of 30"])
        self.assertCountEqual(changes[:-2], [
            *2 * ["Checked out", "Reset credit of 23", "Reset usage of 7", "Reset unused top-up of 4"],
            "Check-out undone", "Restored credit of 23", "Restored usage of 7", "Restored unused top-up of 4"])
        self.assertEqual([text.split()[-1] for text in self.texts("li") if "Checked out" in text], ["Undo", "Undone"])


class Labels(HotelConsoleTest):
    def test_activity_shows_no_change_of_a_former_user_under_the_next_label(self):
        self.talk(7)
        self.server.ctl("top-up", "302", "--minutes", "5")
        self.server.ctl("phone", "302", "--remove", "--label", "Okafor")
        self.server.ctl("lock", "302")
        self.visit("activity")
        self.wait_text("#activity-view .change", "Removed")
        self.assertEqual(self.texts("#activity-view .label"), ["Okafor"])

    def test_overview_quotas_and_activity_show_labels_to_those_who_may_read_them(self):
        self.talk(7)
        self.server.ctl("check-out", "302")
        self.talk(400)
        for _ in range(2):
            dial_out(self.server, "303", CAPPED | {"FRAUD_CAP": "1,for=1h"})
        self.put("phone-labels", "Garden suite", of="302")
        self.put("phone-labels", HOSTILE, of="303")
        self.put("barred", "yes", of="302")
        self.visit("overview", secret="secret-of-reception")
        self.wait_rows("#locks .label", HOSTILE)
        self.wait_text("#nearest .label", "Garden suite")
        self.check_both_layouts("labelled-overview")
        self.put("phone-labels", "Attic", of="302")
        self.go("quotas")
        self.wait("#quotas-view .usage", lambda texts: "302 Attic 400 of 500" in [" ".join(t.split()) for t in texts])
        self.check_both_layouts("labelled-quotas")
        self.click("#sign-out")
        self.sign_in("secret-of-anna")
        self.go("activity")
        self.wait("#activity-view .label", lambda texts: texts == [HOSTILE, "Attic", "Attic"])
        self.check_both_layouts("labelled-activity")
        titles, *rows = self.download_rows("#activity-download")
        self.assertEqual((titles[-1], {row[-1] for row in rows}), ("label", {"", HOSTILE, "Attic"}))
        self.click("#sign-out")
        self.sign_in("secret-of-kiosk")
        self.go("quotas")
        self.wait_text("#quotas-view .key", "302")
        self.assertEqual(self.texts(".label, .error"), [])

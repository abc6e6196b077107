"""A supervisor finds out in the console why the outbound rules have refused a phone, and lets it call again."""

import os
import re
import shlex

from support.asterisk.metered_office import number_on
from support.asterisk.pbx import read
from support.asterisk.rules_office import ALL_RULES, LOCKED, NO_MINUTES, PlainOffice, RulesTest
from support.asterisk.softphones import OK
from support.browser import DESKTOP
from support.console import ENTER, TOKENS, ConsoleTest
from support.full_disk import FullDiskTest
from support.harness import ROOT, call, eventually, free_port
from support.http_api import api_settings, request, wait_serving
from support.phones import causes, describe

ABROAD, PREMIUM = "00442079460104", "09005550100"
WITHOUT_PHONE = "exten => _5.,1,Set(TALLY_PAYER=no-phone)\n same => n,Goto(from-internal,${EXTEN:1},1)\n"


class PhonePage(RulesTest, ConsoleTest, FullDiskTest):
    office_type = PlainOffice

    @classmethod
    def setUpClass(cls):
        super(RulesTest, cls).setUpClass()
        super().setUpClass()

    def serve(self, state=None, **settings):
        """Applies the rules at a node with the console, and signs in."""
        self.node_.stop()
        self.port = free_port()
        self.node_ = self.node("console", state=state, workers=1, node="country = 49",
                               scripts=api_settings(self.port, TOKENS)).start()
        # A reload keeps the globals of the previous test.
        self.use(WITHOUT_PHONE, **dict.fromkeys([*ALL_RULES, "TALLY_BILL_NUMBERS"], "") | settings)
        wait_serving(self.port)
        self.open(DESKTOP, fragment="overview")
        self.sign_in("secret-of-anna")

    def look_up(self, phone, summary, refusal):
        """Searches on the first page, and clicks once."""
        self.window.run("location.hash = 'overview'")
        self.wait("#phone-search input", bool)
        self.fill("#phone-search input", phone)
        self.wait("#phone-results a", lambda texts: texts == [phone])
        self.click("#phone-results a")
        self.wait_text("#phone-summary", summary)
        self.wait("#phone-refusals li", lambda texts: re.search(refusal, texts[0], re.DOTALL))

    def top_up(self, amount, summary):
        self.click("#phone-verdict .primary:not([hidden])")
        self.wait("#correction-number", bool)
        self.fill("#correction-number", f"{amount}{ENTER}")
        self.wait_text("#phone-summary", summary)

    def add_credit(self, phone, *options):
        command = re.search(r"`tallyctl (credit 204 .*?)`", read(ROOT, "deploy", "docs", "troubleshooting.md"))
        self.node_.ctl(*shlex.split(command[1].replace("204", phone)), *options)

    def test_a_lock_and_the_fraud_cap(self):
        self.serve(TALLY_FRAUD_CAP="1,for=1h,route=abroad")
        for phone, number in (("101", ABROAD), ("102", f"5{ABROAD}")):
            self.connects(phone, number)
            self.assertNotEqual(self.office[phone].call(number).result(), OK)
        self.look_up("no-phone", "Toll fraud cap reached", "Toll fraud cap reached")
        self.look_up("101", "Locked since", "Locked for toll fraud")
        self.click("#phone-unlock")
        self.wait_text("#confirm-text", "password")
        self.click("#confirm-submit")
        self.wait_text("#phone-summary", "Last refused")
        self.connects("101", ABROAD)

    def test_a_manual_lock_and_an_allowance(self):
        self.serve(TALLY_MONTHLY_MINUTES="unlimited,102=1")
        self.office.talks("102", number_on(0)).hang_up()
        self.office.wait_idle()
        running = self.office.talks("101", number_on(0))
        self.click('[href="#phones"]')
        self.click('#phones-view [href="#phone?of=101"]')
        self.wait("#phone-calls li", bool)
        self.click("#phone-check-out")
        self.wait_text("#confirm", "1 call in progress")
        self.click("#confirm .cancel")
        self.click("#phone-lock")
        self.click("#confirm-submit")
        eventually(lambda: running.ended, 90, "the guard's next request ends the call")
        self.assertEqual(self.refusal("101"), LOCKED)
        self.connects("101", "112")
        self.look_up("101", "Locked", "Locked")
        self.assertNotIn("fraud", "".join(self.texts("#phone-verdict, #phone-notices, #phone-refusals")))
        self.click("#phone-unlock")
        self.click("#confirm-submit")
        self.wait_text("#notice", "Unlocked 101")
        self.connects("101")

        self.assertEqual(self.refusal("102"), NO_MINUTES)
        self.look_up("102", "No minutes left", "No minutes left")
        self.click("#phone-allowance")
        self.fill("#allowance-number", f"10{ENTER}")
        self.wait_text("#phone-summary", "9 minutes left")
        self.connects("102")

    def test_a_barred_number_is_kept_only_if_bills_have_numbers(self):
        self.serve(TALLY_BARRED="barred")
        self.node_.ctl("remember", "barred=premium", "--of", "+49900*")
        self.refusal("101", PREMIUM)
        self.look_up("101", "Last refused", r"is barred.*\+49900\*")
        self.assertNotIn(PREMIUM[-7:], str(describe(self.node_, "101")))
        self.use(TALLY_BARRED="barred", TALLY_PREPAID="103", TALLY_BILL_NUMBERS="yes")
        self.node_.ctl("remember", "barred=hotline", "--of", PREMIUM)
        self.refusal("102", PREMIUM)
        self.look_up("102", "Last refused", f"is barred.*{PREMIUM}")
        # This entry is the dialed number, so it needs the right `history` too.
        hidden, = request(self.port, "GET", "/v1/phone?phone=102", secret="secret-of-dora").json["refusals"]
        self.assertEqual((hidden["number"], hidden["entry"]), (None, None))
        self.refusal("103", ABROAD)
        self.look_up("103", "No credit", f"No credit.*{ABROAD}")

    def test_monthly_calls_and_minutes(self):
        self.serve(TALLY_MONTHLY_CALLS="101=1", TALLY_MONTHLY_MINUTES="102=1")
        for phone, unit in (("101", "calls"), ("102", "minutes")):
            self.office.talks(phone, number_on(0)).hang_up()
            self.office.wait_idle()
            self.refusal(phone)
            self.look_up(phone, f"No {unit} left", f"No {unit} left")
            self.top_up(5, f"5 {unit} left")
            self.connects(phone)

    def test_credit_and_a_second_call(self):
        self.serve(TALLY_PREPAID="101", TALLY_MONTHLY_MINUTES="500")
        self.refusal("101")
        self.look_up("101", "No credit", "No credit")
        self.top_up(30, "A credit of 30 minutes left")
        first = self.office.talks("101", number_on(0))
        for _ in range(2):
            self.office.talks("102", number_on(0))
        self.refusal("101")
        self.look_up("101", "concurrent calls", "concurrent calls")
        # A call is listed once, whether it has a slot and two meters, or only one meter.
        self.wait("#phone-calls li", lambda texts: len(texts) == 1)
        self.assertEqual(len(describe(self.node_, "102")["calls"]), 2)
        self.assertEqual(causes(self.node_, "101"), ["call-limit", "no-credit"])

        start = len(self.office.pbx.flush_log())
        waiting = self.office["101"].call(number_on(0))
        # The request sets its timeout, and each wait for the slot extends that.
        eventually(lambda: self.office.pbx.flush_log()[start:].count("Channel will hangup") > 1, 30,
                   "the call waits for the slot")
        first.hang_up()
        # On a busy machine, the wait can end before the slot is free.
        refusals = 1 if waiting.result() == OK else 2
        self.assertEqual(causes(self.node_, "101"), ["call-limit"] * refusals + ["no-credit"])

    def test_credit_that_cannot_be_checked(self):
        disk = self.small_disk(64 << 20)
        self.serve(os.path.join(disk, "state"), TALLY_PREPAID="101")
        self.add_credit("101", "--force")  # The phone has not called yet.
        filler = FullDiskTest.fill(self, disk)
        self.count_until_full(self.node_)
        self.refusal("101")
        self.look_up("101", "A credit of 60", "could not check the credit")
        self.make_room(filler)
        eventually(lambda: call(self.node_, "count", ["tickets"]).number, 60, "the node counts again")
        self.connects("101")

"""After SIP calls through the outbound rules, the console's Bill equals the carrier's ledger less the credit used."""

import collections
import math
import time

from support.asterisk.metered_office import TRUNKS, number_on
from support.asterisk.rules_office import PlainOffice, RulesTest
from support.asterisk.softphones import BUSY, OK
from support.browser import DESKTOP
from support.console import TOKENS, ConsoleTest
from support.harness import free_port
from support.http_api import api_settings, wait_serving
from support.phones import describe

PAYMENTS = {"102": 2, "103": 60}


class MonthBill(RulesTest, ConsoleTest):
    office_type = PlainOffice

    @classmethod
    def setUpClass(cls):
        super(RulesTest, cls).setUpClass()
        super().setUpClass()

    def place_calls(self, *phones):
        for phone in phones:
            number = number_on(0)
            self.payers[number] = phone
            self.office.talks(phone, number).hang_up()
        self.office.wait_idle()

    def ledger(self):
        """Returns the started minutes of the calls that the carrier has answered, by phone."""
        minutes = collections.Counter()
        for dialog in self.office.carrier_calls():
            if dialog.answered:
                minutes[self.payers[dialog.number]] += math.ceil(dialog.duration / 60)
        return minutes

    def credit_used(self, phone):
        return PAYMENTS.get(phone, 0) + sum(each["amount"] for each in describe(self.node_, phone)["balances"]
                                            if each["name"] == "prepaid")

    def test_the_month_equals_the_ledger_less_the_credit(self):
        self.node_.stop()
        self.port, self.payers = free_port(), {}
        self.node_ = self.node("console", workers=1, node="country = 49",
                               scripts=api_settings(self.port, TOKENS)).start()
        self.use(TALLY_MONTHLY_MINUTES="500", TALLY_PREPAID="103")
        for phone, minutes in PAYMENTS.items():
            self.node_.ctl("add", "prepaid", str(-minutes), "--of", phone, "--per", "none", "--reason", "paid")
        self.place_calls("101", "102", "103")
        self.node_.ctl("check-out", "101")
        self.use(TALLY_MONTHLY_MINUTES="500", TALLY_PREPAID="102")
        self.place_calls("101", "102", "103")
        self.place_calls("101", "102", "103")
        self.refusal("102")
        for trunk in TRUNKS:
            self.office[trunk].respond = lambda number: BUSY
        self.assertGreater(self.office["101"].call(number_on(0)).result(), OK)
        self.office.wait_idle()

        rows = [(phone, minutes, self.credit_used(phone)) for phone, minutes in sorted(self.ledger().items())]
        self.assertEqual(rows, [("101", 3, 0), ("102", 3, 2), ("103", 3, 1)])
        wait_serving(self.port)
        self.open(DESKTOP, fragment=time.strftime("bill?month=%Y-%m"))
        self.sign_in("secret-of-anna")
        self.wait("#bill :is(tbody, tfoot) tr", lambda texts: [" ".join(text.split()) for text in texts] == [
            *(f"{phone} {minutes} {credit} {minutes - credit} {int(phone == '101')}"
              for phone, minutes, credit in rows), "Total 9 3 6 1"])

"""If a price is set but the rules count no minutes, everything that bills says so."""

import pytest

from support.front_desk import FrontDesk, wait_for_terms
from support.phones import dial_out

CAP = {"FRAUD_CAP": "30,for=1h"}


@pytest.mark.sanitized
class Unbilled(FrontDesk):
    def call(self, phone, minutes, term, **settings):
        dial_out(self.server, phone, CAP | {"MONTHLY_MINUTES": minutes} | settings)
        wait_for_terms(self.server, phone, minutes=term)

    def warners(self):
        commands = "status", "doctor", "bill --month this", "phone 201", "check-out 201 --force"
        results = {command.split()[0]: self.server.ctl(*command.split(), check=False) for command in commands}
        texts = {name: done.stdout + done.stderr for name, done in results.items()}
        texts["HTTP"] = str(self.http("GET", "bill?month=this").get("warnings"))
        return [name for name, text in texts.items() if "alls are not billed" in text]

    def test_the_warning_lasts_while_the_setting_is_empty_and_a_price_is_set(self):
        self.call("201", "500", 500)
        self.call("201", "", "no")
        self.assertEqual(self.warners(), [])
        self.server.ctl("price", "national", "0.10", "EUR")
        self.assertEqual(self.warners(), ["status", "doctor", "bill", "phone", "check-out", "HTTP"])
        self.call("201", "unlimited", "unlimited")
        self.assertEqual(self.warners(), [])

    def test_a_site_that_never_counted_minutes_is_warned_unless_its_phones_are_prepaid(self):
        self.server.ctl("price", "national", "0.10", "EUR")
        self.call("201", "", "unset", PREPAID="201")
        self.assertEqual(self.warners(), [])
        self.call("202", "", "unset")
        self.assertIn("status", self.warners())

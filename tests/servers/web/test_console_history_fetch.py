"""The console of a new node says that history is still arriving, and later has the whole bill."""

import re

from support import browser
from support.console import ConsoleTest
from support.fetched_history import MEGABIT, ROOM, FetchTest
from support.harness import eventually, free_port
from support.http_api import api_settings, request, token
from support.shifted_clock import HOUR


class NewNode(FetchTest, ConsoleTest):
    @classmethod
    def setUpClass(cls):
        """The browser starts later, in the network namespace of the new node."""

    def setUp(self):
        if why := browser.lacking():
            self.skipTest(why)
        super().setUp()
        self.use_network(2)
        old, new, self.port = self.source(3), self.machine("test"), free_port()
        new.peer_sections = api_settings(self.port, token("anna", read="*", write="*", history="*", nodes="read"))
        new.configure()
        new.start()
        self.elapse(HOUR, old)
        self.retire(old)
        self.net.all(rate=MEGABIT)
        self.join(new, old)
        self.net.all(rate=MEGABIT // 8)
        self.enterContext(new.host.namespace)
        self.window = browser.Browser()
        self.addCleanup(self.window.close)

    def wait_warning(self, parent):
        self.wait(f"{parent} .banner", lambda texts: "too low" in texts[0] and texts[0].count("still arriving") == 1)

    def has_all_calls(self):
        response = request(self.port, "GET", f"/v1/phone/stays?phone={ROOM}", secret="secret-of-anna")
        return response.code == 200 and not any(stay["incomplete"] for stay in response.json["stays"])

    def test_a_bill_has_a_warning_until_its_calls_have_arrived(self):
        self.open(browser.PHONE, fragment="overview")
        self.sign_in("secret-of-anna")
        self.wait_text("#notices", "blocks so far")
        self.window.run(f"location.hash = 'phone?of={ROOM}&stay=this'")
        self.wait_warning("#statement")
        self.click("#phone-check-out")
        self.wait_warning("#confirm")
        self.check_layout("history-arriving")
        self.click("#confirm-submit")
        self.wait_warning("#phone-bill")

        self.net.all(rate=0)
        eventually(self.has_all_calls, 90, "the calls have arrived")
        self.window.run("location.reload()")
        minutes = sum(each.minutes for each in self.ledger)
        self.wait_text("#phone-bill dd", f"{minutes} minutes")
        banner, = self.texts("#phone-bill .banner")
        amounts = re.fullmatch(r"This bill has changed since the check-out, which billed (\d+) minutes?\. "
                               r"Minutes that arrived after the check-out, and were not collected: (\d+)\.", banner)
        self.assertEqual(amounts and sum(map(int, amounts.groups())), minutes, banner)

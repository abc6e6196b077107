"""Test fixture: an office whose calls also come from applications, and a base for tests that compare the bill with the
carrier's ledger."""

import math
import re
import socketserver
import threading
import uuid
from collections import Counter

from support.asterisk.metered_office import reported
from support.asterisk.pbx import read, write
from support.asterisk.rules_office import PlainOffice, RulesTest
from support.asterisk.softphones import HOST
from support.harness import eventually
from support.phones import lock

EMERGENCY = "112"
MODULES = ("res_audiosocket", "chan_audiosocket")
# A call's guard outlasts it by some seconds, and sends no count.
GUARD = re.compile(r"[^!]*!tally-minutes!guard!|Local/answer@tally-send")


class SilentBot(socketserver.BaseRequestHandler):
    """An AudioSocket server that discards the call's audio."""

    def handle(self):
        try:
            while self.request.recv(4096):
                pass
        except ConnectionResetError:
            pass


class CallersOffice(PlainOffice):
    phone_names = ("101", "102", "109", "201")

    def __init__(self, release):
        super().__init__(release)
        folder = self.pbx.folder
        write(folder, modules=read(folder, "modules.conf") + "".join(f"load = {name}.so\n" for name in MODULES))
        self._bot = socketserver.ThreadingTCPServer((HOST, 0), SilentBot)
        self._bot.daemon_threads = True
        threading.Thread(target=self._bot.serve_forever, daemon=True).start()

    def close(self):
        super().close()
        self._bot.shutdown()
        self._bot.server_close()

    def bot_channel(self):
        """Returns the dial string of a new call of the voice bot."""
        return f"AudioSocket/{HOST}:{self._bot.server_address[1]}/{uuid.uuid4()}/c(slin)"

    def calls(self):
        """Returns the names of all channels, except those of guards."""
        return [line.partition("!")[0] for line in self.channels() if not GUARD.match(line)]


class CallersTest(RulesTest):
    """109 is locked. A test states the outcome of each call, and ends with assertLedger()."""

    office_type, maxDiff = CallersOffice, None

    def rules(self, dialplan="", **settings):
        self.answered = []  # The carrier's dialog and the payer of each call.
        self.use(dialplan, **{"TALLY_MONTHLY_MINUTES": 500, "TALLY_MONTHLY_CALLS": "", "TALLY_PREPAID": "",
                              "TALLY_FRAUD_CAP": "2,for=1h,route=abroad"} | settings)
        lock(self.node_, "109")
        self.hang_up()

    def logged(self, text):
        """Returns whether Asterisk has logged the text during the current call."""
        return text in self.office.pbx.log()[self.call_start:]

    def hang_up(self):
        """Ends the current call, and waits for its counts."""
        def ended():
            names = self.office.calls()
            for name in names:
                if not name.startswith("MulticastRTP/") and "@tally-" not in name:
                    self.ami.cli(f"channel request hangup {name}")
            return not names
        self.office.end_consultations()
        eventually(ended, 60, "the call ends")
        self.office.clear_events()
        self.call_start = len(self.office.pbx.flush_log())

    def assertConnects(self, number, payer=None):
        """The current call reaches the number. Without a payer, it must not be billed."""
        self.answered.append((call := self.office.answered(number), payer))
        call.party.received.remove(call)
        self.hang_up()

    def assertRefused(self, cause="locked"):
        eventually(lambda: self.logged(f"TALLY_CAUSE={cause}") or self.office.carrier_calls(), 60, "the call's result")
        self.hang_up()
        self.assertEqual([call.number for call in self.office.carrier_calls()], [])

    def assertLedger(self):
        ledger = Counter()
        for call, payer in self.answered:
            if payer:
                ledger[payer] += math.ceil(call.wait_ended().duration / 60)
        self.assertEqual((reported(self.node_, "minutes"), self.office.carrier_calls()), (ledger, []))
        self.assertEqual(self.warnings(), [])

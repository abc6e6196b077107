"""Test fixture: plays a call that is written as a sequence of actions, and reports which phone pays for it."""

import re
from collections import Counter

from support.asterisk.metered_office import number_on, reported
from support.asterisk.pbx import read, write
from support.asterisk.rules_office import RulesTest
from support.asterisk.softphones import BUSY, OK, REDIRECT, RINGING
from support.harness import eventually

REFUSED = "refused"
LOAD_OR_EXTRA = re.compile(r"PJSIP/139-|Local/8000@|MulticastRTP/|Local/\w+@tally-")
# 8000 holds a channel that only adds load. Wait() would generate silence, which is costly.
# 88N rings until it has been transferred, and then continues at N.
# 89N continues at N with the BRIDGEPEER that a race in Asterisk can leave behind after a blind transfer.
DIALPLAN = """[from-internal-custom]
exten => 8000,1,WaitDigit(3600)
exten => _88X.,1,Ringing()
 same => n(wait),Wait(0.1)
 same => n,GotoIf(${ISNULL(${ATTENDEDTRANSFER})}?wait:from-internal,${EXTEN:2},1)
exten => _89X.,1,Set(BRIDGEPEER=${BLINDTRANSFER})
 same => n,Goto(from-internal,${EXTEN:2},1)
"""


class Script:
    """Each public method is an action. `101 calls N` runs calls("101", N), and N stands for a new outside number."""

    def __init__(self, office):
        self.office, self.number, self.dialogs, self.keys = office, number_on("030"), {}, []
        self.log_start = len(office.pbx.flush_log())
        for name in office.phone_names:
            office[name].respond = lambda _: RINGING
            office[name].received.clear()

    def __call__(self, actions):
        """Returns True if trunk1 answers, and False if a lock refuses the call."""
        for action in actions.split(", "):
            subject, verb, *words = action.split()
            getattr(self, verb)(subject, *(word.replace("N", self.number) for word in words))
        eventually(lambda: self._answered() or self._logged("TALLY_CAUSE=locked"), 60, "the call has a result")
        if connected := self._answered():
            self.office.wait_bridged(self.office["trunk1"].received[-1].number)
        return connected

    def _answered(self):
        return any(call.number.replace("-", "") == self.number and call.answered
                   for call in self.office["trunk1"].received)

    def _logged(self, text):
        return text in self.office.pbx.log()[self.log_start:]

    def _ringing(self, phone):
        return self.office.phones.wait(lambda: next((call for call in self.office[phone].received if not call.status),
                                                    None), f"{phone} rings")

    def _wait_bridged(self, phone):
        self.office.ami.wait(lambda: any(name.startswith(f"PJSIP/{phone}-") for name in self.office.bridged_channels()),
                             f"{phone} is connected")

    def has(self, key, family, value="1"):
        self.keys.append(f"{family.upper()} {key}")
        self.office.ami.cli(f"database put {self.keys[-1]} {value}")

    def has_hyphens(self, key, family):
        self.has(key, family, f"{self.number[:-4]}-{self.number[-4:]}")

    def calls(self, phone, number):
        self.dialogs[phone] = self.office[phone].call(number)

    def clicks(self, phone, number):
        self.office.ami.send("Originate", Channel=f"Local/3{phone}@from-internal/n", Context="from-internal",
                             Exten=number, Priority=1, CallerID=phone, Codecs="ulaw", Async="yes")

    def answers(self, phone):
        self.dialogs[phone] = self._ringing(phone)
        self.dialogs[phone].respond(OK)
        self._wait_bridged(phone)

    def is_reached(self, trunk, number):
        self.dialogs[trunk] = self.office.answered(number)
        self._wait_bridged("sim7")

    def declines(self, phone):
        self._ringing(phone).respond(BUSY)

    def redirects(self, phone, number):
        call = self._ringing(phone)
        call.number = number
        call.respond(REDIRECT)

    def redirects_once(self, trunk):
        responses = iter([REDIRECT])
        self.office[trunk].respond = lambda _: next(responses, OK)

    def picks_up(self, phone, colleague):
        self._ringing(colleague)
        self.office.ami.wait(lambda: self.office.ami.find("DialState", DialStatus="RINGING"), "Asterisk sees it ring")
        self.calls(phone, f"5{colleague}")
        self._wait_bridged(phone)

    def retrieves(self, phone):
        parked, = self.office.ami.wait(lambda: self.office.ami.find("ParkedCall"), "the call is parked")
        self.calls(phone, parked["ParkingSpace"])
        self._wait_bridged(phone)

    def transfers(self, phone, number):
        """Unlike Dialog.transfer(), this does not wait until the destination answers."""
        self.dialogs[phone].result()
        self.dialogs[phone].request("REFER", f"Refer-To: <sip:{number}@127.0.0.1>\n")

    def hands_over(self, phone, number):
        """An attended transfer that is complete before the second call reaches the number."""
        self.leaves_ringing(phone, f"88{number}")

    def leaves_ringing(self, phone, number):
        second = self.office[phone].call(number)
        self.office.phones.wait(lambda: "tag=" in second.remote, "the second call rings")
        self.dialogs[phone].transfer(number, replaces=second)
        second.wait_ended()

    def joins(self, phone, number):
        """An attended transfer after the second call has been answered."""
        second = self.office[phone].call(number)
        self.office.ami.wait(lambda: sum(name.startswith(f"PJSIP/{phone}-")
                                         for name in self.office.bridged_channels()) == 2, "both calls are connected")
        second.result()
        self.dialogs[phone].transfer(number, replaces=second)

    def consults(self, phone, number):
        self.office.consult(self.dialogs[phone], number)


class PathsTest(RulesTest):
    """The channels of the phone 139, and Local channels to 8000, are load: they outlast each path."""

    maxDiff = None

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folder = cls.office.pbx.folder
        write(folder, modules=read(folder, "modules.conf") + "load = app_directed_pickup.so\n")

    def hang_up_path(self):
        names = [line.partition("!")[0] for line in self.office.channels() if not LOAD_OR_EXTRA.match(line)]
        for name in names:
            self.ami.cli(f"channel request hangup {name}")
        return not names

    def play(self, actions):
        """Returns whether the call has reached the carrier."""
        script = Script(self.office)
        try:
            return script(actions)
        finally:
            self.office.end_consultations()
            eventually(self.hang_up_path, 60, "the call ends")
            for key in script.keys:
                self.ami.cli(f"database del {key}")
            self.office.clear_events()

    def assertPayers(self, paths):
        """`paths` maps actions to the payer of each call that is counted, or to REFUSED."""
        results, before = {}, Counter(reported(self.node_, "outbound"))
        for actions in paths:
            connected, after = self.play(actions), Counter(reported(self.node_, "outbound"))
            results[actions], before = " ".join((after - before).elements()) if connected else REFUSED, after
        self.assertEqual(results, paths)

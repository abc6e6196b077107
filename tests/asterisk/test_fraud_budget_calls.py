"""Real calls share a phone's daily budget, and an unanswered one does not hold up a check-out."""

import pytest

from support.asterisk.metered_office import CALL_PATHS, MeteredOffice, number_on
from support.asterisk.rules_office import PlainOffice, RulesTest
from support.asterisk.softphones import BUSY, UNAVAILABLE
from support.fraud_budget import minutes_used
from support.harness import eventually
from support.phones import locked

FROM_TRUNK = "exten => 5550001,1,Set(TALLY_PAYER=no-phone)\n same => n,Dial(PJSIP/201)\n"
# This rings a phone until it declines, and then calls outside.
FORWARD = "exten => _6X.,1,Dial(PJSIP/${EXTEN}@202)\n same => n,Goto(from-internal,${EXTEN:1},1)\n"


class OnFreepbx(RulesTest):
    national = "2"

    @pytest.mark.long
    def test_no_call_begins_a_minute_beyond_the_budget(self):
        """The last call begins in an outage, so its first minute is not counted."""
        self.use(TALLY_FRAUD_CAP=f"30,for=1h,route={self.national}", TALLY_FRAUD_MINUTES="1,108=0,107=2")
        paths = [path for path in CALL_PATHS if path not in (MeteredOffice.from_dialer, MeteredOffice.parked,
                                                             MeteredOffice.transferred_while_ringing)]
        phones = [str(101 + index) for index in range(len(paths))]
        calls = [path(self.office, phone, number_on(0)) for path, phone in zip(paths, phones)]
        longer = self.office.direct("107", number_on(0))
        self.node_.stop()
        calls.append(self.office.direct("108", number_on(0)))
        self.node_.start()
        eventually(lambda: all(call.ended for call in calls), 90, "the calls end")
        self.assertEqual([55 < call.duration < 60 for call in calls], [True] * len(calls))
        self.assertEqual((sorted(locked(self.node_)), minutes_used(self.node_, "107")), ([*phones, "108"], 2))
        self.assertFalse(longer.ended)
        self.assertIn("extension 101 has exceeded TALLY_FRAUD_CAP and is locked after 1 minutes",
                      self.office.pbx.flush_log())

    def test_a_check_out_waits_only_while_a_call_of_the_phone_rings(self):
        def may_ring():
            return self.node_.ctl("recall", "TALLY_dialed", "--of", "101", check=False).stdout.strip()

        self.use(TALLY_MONTHLY_MINUTES="unlimited")
        self.connects("101")
        self.office.wait_idle()
        self.assertEqual([each for each in self.requests(self.log_start) if "@unanswered" in each], [])
        numbers = number_on(0), number_on(0)
        self.office.ringing.update(numbers)
        first, second = [self.office["101"].call(number) and self.office["trunk1"].gets(number) for number in numbers]
        eventually(lambda: may_ring() == "2", 20, "both calls ring")
        second.respond(BUSY)
        eventually(lambda: may_ring() == "1", 20, "one call has ended")
        self.assertIn("may still be ringing", self.node_.ctl("check-out", "101", check=False).stderr)
        self.office["trunk2"].respond = lambda _: BUSY
        first.respond(UNAVAILABLE)  # FreePBX then tries the next trunk.
        eventually(lambda: not may_ring(), 20, "both calls have ended")
        self.node_.ctl("check-out", "101")


class OnAsterisk(OnFreepbx):
    office_type, national = PlainOffice, "national"

    def test_a_phone_that_transfers_a_trunk_without_a_payer_pays_for_the_call(self):
        self.use(FROM_TRUNK + FORWARD, TALLY_MONTHLY_CALLS="unlimited")
        office, number = self.office, number_on(0)
        office["sim7"].call("5550001")
        incoming = office["201"].gets("201")
        eventually(office.bridged_channels, 20, "the incoming call is connected")
        office.ringing.add(f"6{number}")
        office["202"].respond = office.carrier_response
        consultation = office["201"].call(f"6{number}")
        ringing = office.phones.wait(lambda: "tag=" in consultation.remote and office["202"].find(f"6{number}"),
                                     "the colleague's phone rings")
        incoming.transfer(f"6{number}", replaces=consultation)
        self.ami.wait(lambda: self.ami.find("AttendedTransfer"), "the transfer is complete")
        ringing.respond(BUSY)
        office.answered(number).hang_up()
        self.assertBilled(outbound={"201": 1})

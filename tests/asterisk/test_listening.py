"""A supervisor's ChanSpy() can leave Tally's channels, and keeps no slot of a meter."""

import re
import time

import pytest

from support.asterisk.metered_calls import DIAL, PREPAID, MinutesTest, dial, meter
from support.asterisk.metered_office import number_on
from support.asterisk.softphones import OK
from support.harness import eventually

SPY = " same => n,Answer()\n same => n,ChanSpy(${SPIED},q)\n"


class Listening(MinutesTest):
    def listen(self, prefix):
        start = len(self.office.pbx.flush_log())
        self.office.ami.action("Setvar", Variable="SPIED", Value=prefix)
        call = self.office["201"].call(number_on(1))
        self.assertEqual(call.result(), OK)
        eventually(lambda: f"Spying on channel {prefix}" in self.office.pbx.log()[start:], 30, "the supervisor listens")
        return call

    def names(self, pattern):
        return re.findall(rf"(?m)^(?=.*(?:{pattern}))([^!\n]+)!", self.office.ami.cli("core show channels concise"))

    def assertCanLeave(self, channels):
        for call in [self.listen(channel) for channel in channels]:
            call.hang_up()
        eventually(lambda: not self.names("ChanSpy"), 20, "the supervisor's phone is free")
        self.assertLessEqual(set(channels), set(self.names("!")))

    def test_the_watcher_a_guard_and_a_retried_count_send_single_frames(self):
        self.use(meter(PREPAID) + DIAL, SPY)
        for phone in "101", "102":
            self.pay(phone, 900)
        began = time.monotonic()
        calls = [self.office.direct(phone, number_on(0)) for phone in ("101", "102")]
        eventually(lambda: len(self.names("!tally-watch!|!guard!")) == 3, 30, "the guards run")
        self.assertCanLeave(self.names("!tally-watch!|!guard!"))
        self.node_.kill()
        calls[0].hang_up()
        eventually(lambda: self.names("!send!"), 30, "the count is retried")
        self.assertCanLeave(self.names("!tally-watch!|!send!"))
        # Wait() sends a frame every 20 ms. Each of the four channels may send one every two seconds.
        waits = re.findall(r'(?:"1\?Wait\(| Wait\("[^"]*", "|<< EXEC Wait )([\d.]+)',
                           self.office.pbx.flush_log()[self.log_start:])
        self.assertEqual(set(waits) - {"0"}, {"0.03"})
        self.assertLessEqual(waits.count("0.03"), 4 * (1 + (time.monotonic() - began) / 2))

    def test_ended_calls_free_their_slots_while_a_scan_holds_their_channels(self):
        """The scan listens to one call, so there are two of each kind: answered, ringing and not counted."""
        self.use(meter(PREPAID) + DIAL, SPY, meter(PREPAID) + dial("trunk1", ""))
        calls = {}
        for phone in "101", "102", "103", "104", "105", "106":
            self.pay(phone, 900)
            number = number_on(2 if phone > "104" else 0)
            if phone < "103":
                self.office.ringing.add(number)
                calls[phone] = self.office[phone].call(number)
                self.office["trunk1"].gets(number)
            else:
                calls[phone] = self.office.talks(phone, number)
        self.listen("PJSIP")
        spied = re.findall(r"Spying on channel (\S+)", self.office.pbx.log())[-1]
        caller = self.office.ami.get(spied, "MASTER_CHANNEL(CHANNEL)")
        others = [phone for phone in calls if f"/{phone}-" not in caller]
        for phone in others:
            calls[phone].hang_up()
        eventually(lambda: len(re.findall(r" tally +m\d", self.office.ami.cli("group show channels"))) == 1, 20,
                   "only the remaining call is in a slot's group")
        self.assertEqual({self.status_of(phone) for phone in others}, {OK})


@pytest.mark.long
class ListeningOn16(Listening):
    release = 16

"""A guard holds the deadline of a metered call, keeps it current, and ends the call when it is due."""

import calendar
import os
import signal
import time

import pytest

from support.asterisk.metered_calls import DIAL, EMERGENCY_ROUTE, PREPAID, MinutesTest, dial, meter
from support.asterisk.metered_office import number_on, reported, talk
from support.asterisk.one_asterisk import install_tally_agi
from support.asterisk.pbx import Manager, read, write
from support.asterisk.softphones import OK
from support.harness import BIN, alive, eventually
from support.shifted_clock import ShiftedClock


class GuardTest(MinutesTest):
    def guards(self):
        return [line.partition("!")[0] for line in self.office.channels() if "!guard!" in line]


class Deadlines(GuardTest):
    def test_the_earlier_of_the_credit_and_the_routes_own_limit_applies(self):
        cases = {"101": ("L(3600000)", 3), "102": ("S(3600)", 3), "103": ("L(2500)", 900), "104": ("S(3)", 900)}
        self.use(*(meter(PREPAID) + dial("trunk1", f"U(tally-answered){option}") for option, _ in cases.values()))
        for phone, (_, credit) in cases.items():
            self.pay(phone, credit)
        for call in [self.office.direct(phone, number_on(route)) for route, phone in enumerate(cases)]:
            self.assertCutOff(call, 3)
        self.office.wait_idle()
        self.assertQuiet()

    def test_a_guard_that_is_hung_up_is_replaced(self):
        self.use(meter(PREPAID) + DIAL)
        self.pay("101", 4)
        call = self.office.direct("101", number_on(0))
        guard, = eventually(self.guards, 30, "the call has a guard")
        self.office.ami.action("Hangup", Channel=guard)
        self.assertCutOff(call, 4)

    def test_calls_are_cut_off_while_asterisk_shuts_down_and_creates_no_guard(self):
        self.use(meter("seconds,of=phone,max=5,unit=second") + DIAL)
        self.office.ringing.add(number := number_on(0))
        self.office["101"].call(number)
        ringing, talking = self.office["trunk1"].gets(number), self.office.direct("102", number_on(0))
        guard, = eventually(self.guards, 30, "the call has a guard")
        self.office.ami.action("Setvar", Channel=guard, Variable="TIMEOUT(absolute)", Value=2)
        Manager(self.office.pbx.ami_port).send("Command", Command="core stop gracefully")
        eventually(lambda: self.office.ami.action("Ping")["Response"] == "Error", 30, "the shutdown begins")
        ringing.respond(OK)
        for call in ringing, talking:
            self.assertCutOff(call, 5)
        eventually(lambda: not alive(self.office.pbx.pid), 60, "Asterisk stops")
        self.assertEqual(set(reported(self.node_, "seconds")), {"101", "102"})

    def test_a_transfer_to_an_emergency_call_lifts_the_cut_off_while_asterisk_shuts_down(self):
        self.use(meter("seconds,of=phone,max=6,unit=second") + DIAL, EMERGENCY_ROUTE)
        self.office.ringing.add(number := number_on(0))
        call, ringing = self.office["101"].call(number), self.office["trunk1"].gets(number)
        emergency = self.office.talks("101", target := number_on(1))
        start = len(self.office.pbx.flush_log())
        Manager(self.office.pbx.ami_port).send("Command", Command="core stop gracefully")
        eventually(lambda: self.office.ami.action("Ping")["Response"] == "Error", 30, "the shutdown begins")
        ringing.respond(OK)
        call.result()
        # The manager interface sends no events during a shutdown.
        eventually(lambda: self.office.pbx.log()[start:].count(" joined 'simple_bridge'") >= 2, 30,
                   "the call is bridged")
        call.transfer(target, replaces=emergency)
        time.sleep(7)  # The call outlasts its six seconds.
        was_cut_off = ringing.ended
        ringing.hang_up()
        eventually(lambda: not alive(self.office.pbx.pid), 60, "Asterisk stops")
        self.assertIsNone(was_cut_off)

    def test_forwarded_calls_get_no_timeout_that_a_transfer_to_an_emergency_call_could_not_lift(self):
        self.use(meter("minutes,of=phone,longest=10s") + DIAL)
        self.office.ringing.add(number := number_on(0))
        self.office["103"].call(f"*101*{number}")
        ringing, talking = self.office["trunk1"].gets(number), self.office.forwarded("102", number_on(0))
        guard, = eventually(self.guards, 30, "the call has a guard")
        # The guard's first request would clear its timeout.
        eventually(lambda: any(line.startswith(f"{guard}!") and "!WaitDigit!5!" in line
                               for line in self.office.channels()), 30, "the guard waits")
        self.office.ami.action("Setvar", Channel=guard, Variable="TIMEOUT(absolute)", Value=3)
        Manager(self.office.pbx.ami_port).send("Command", Command="core stop gracefully")
        eventually(lambda: self.office.ami.action("Ping")["Response"] == "Error", 30, "the shutdown begins")
        ringing.respond(OK)
        time.sleep(11)  # The calls outlast their ten seconds.
        ended = [call.ended for call in (ringing, talking)]
        for call in ringing, talking:
            call.hang_up()
        eventually(lambda: not alive(self.office.pbx.pid), 60, "Asterisk stops")
        self.assertEqual(ended, [None, None])


class Requests(GuardTest):
    def test_a_top_up_extends_a_call_up_to_its_longest_duration(self):
        program = install_tally_agi(os.path.join(BIN, "tally-agi"), self.office.pbx.chroot, self.office.pbx.root,
                                    [f"127.0.0.1:{self.node_.port}"])
        self.use(meter(PREPAID) + DIAL, meter(PREPAID + ",longest=9s") + DIAL,
                 f" same => n,Set(TALLY={program},)\n" + meter(PREPAID) + DIAL)
        expected, calls = {"101": 14, "102": 9, "103": 14}, []
        for route, phone in enumerate(expected):
            self.pay(phone, 7)
            calls.append(self.office.direct(phone, number_on(route)))
            self.pay(phone, 7)
        for call, seconds in zip(calls, expected.values()):
            self.assertCutOff(call, seconds)
        self.assertBilled(prepaid=expected)
        self.assertQuiet()

    def test_a_new_month_extends_a_call(self):
        new_month = calendar.timegm((time.gmtime().tm_year + 1, 2, 1, 0, 0, 0))
        self.node_ = self.node("shifted", scripts="", workers=1)
        clock = ShiftedClock(self.node_, new_month - 600)
        self.node_.start()
        self.use(meter("seconds,of=phone,max=10,per=month,unit=second") + DIAL)
        self.node_.ctl("count", "seconds", "--of", "101", "--per", "month", "--by", "3")
        call = self.office.direct("101", number_on(0))
        clock.set(new_month)
        self.assertCutOff(call, 10)

    def test_the_deadline_stands_while_the_node_is_frozen_or_dead(self):
        self.use(meter(PREPAID) + DIAL)
        for phone, failure in ("101", signal.SIGSTOP), ("102", signal.SIGKILL):
            self.pay(phone, 6)
            call = self.office.direct(phone, number_on(0))
            self.node_.signal_all(failure)
            self.assertCutOff(call, 6)
            self.node_.kill()
            self.node_.start()
        self.assertBilled(prepaid={"101": 6, "102": 6})

    def test_a_call_that_was_admitted_in_an_outage_gets_its_cut_off_afterwards(self):
        self.use(meter("seconds-%Y,of=phone,max=3,unit=second") + DIAL)
        self.node_.stop()
        self.office.ringing.add(number := number_on(0))
        self.office["101"].call(number)
        call = self.office["trunk1"].gets(number)
        self.node_.start()
        call.respond(OK)
        self.assertCutOff(call, 3)

    def test_a_call_that_is_transferred_to_an_emergency_number_is_counted_beyond_its_credit(self):
        self.use(meter(PREPAID) + DIAL, EMERGENCY_ROUTE)
        self.pay("101", 4)
        self.office.talks("101", number := number_on(0)).transfer(number_on(1))
        seconds = talk(self.office.answered(number), 11)
        self.assertGreaterEqual(seconds, 11)
        self.assertBilled(prepaid={"101": seconds})


class MaxCalls(GuardTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folder = cls.office.pbx.folder
        write(folder, asterisk=read(folder, "asterisk.conf") + "maxcalls = 4\n")

    def test_guards_do_not_count_toward_maxcalls(self):
        self.use(meter("minutes,of=phone,max=500") + DIAL)
        for _ in range(4):
            self.office.talks("101", number_on(0))
        eventually(lambda: len(self.guards()) == 4, 30, "each call has a guard")


@pytest.mark.slow
class Logging(GuardTest):
    def test_a_talking_call_logs_at_most_two_lines_a_second(self):
        period = 30  # A guard repeats itself after this many seconds.
        self.use(meter("minutes,of=phone,max=500,per=month") + DIAL)
        self.office.ami.cli("agi set debug off")
        call = self.office.forwarded("101", number_on(0))
        time.sleep(max(0, call.answered + 3.5 - time.monotonic()))
        start = len(self.office.pbx.flush_log())
        time.sleep(period)
        lines = [line for line in self.office.pbx.flush_log()[start:].splitlines() if "LOG_MARK" not in line]
        self.assertIn("guard@tally-guard", "".join(lines))
        self.assertLessEqual(len(lines), 2 * period, "\n".join(lines))
        # A value that grew with each request would overflow Asterisk's expressions in a long call.
        trunk = self.office.wait_bridged(call.number)
        self.assertRegex(self.office.ami.get(trunk, "TALLY_ALLOWED"), r"^[1-9]\d*$")


@pytest.mark.long
class DeadlinesOn16(Deadlines):
    release = 16


@pytest.mark.long
class RequestsOn16(Requests):
    release = 16


@pytest.mark.long
class MaxCallsOn16(MaxCalls):
    release = 16


@pytest.mark.long
class LoggingOn16(Logging):
    release = 16

"""Asterisk retries a report for seven days, whatever has happened to earlier attempts. The include file is the shipped
one, and Asterisk's clock is advanced."""

import os
import re
import socket
import time

import pytest

from support.asterisk.metered_calls import DIAL, meter
from support.asterisk.metered_office import MeteredOffice, number_on, reported
from support.asterisk.one_asterisk import install_tally_agi
from support.asterisk.outage_calls import BACKLOG, MONTHLY, OUTAGE_CHANNELS, RESERVED_DESCRIPTORS, OutageTest
from support.asterisk.pbx import write
from support.asterisk.softphones import OK
from support.harness import BIN, eventually, memory_kib, seconds
from support.releases import last_release_programs
from support.shifted_clock import DAY, HOUR

MINUTE = 60


class OfficeWithClock(MeteredOffice):
    audio = False

    def start(self):
        self.shift, self.link = 0, os.path.join(self.pbx.root, "clock-shift")
        with self.pbx.preloading("asterisk_clock.c", f'-DSHIFT_LINK="{self.link.removeprefix(self.pbx.chroot)}"'):
            return super().start()

    def elapse(self, duration):
        self.shift += duration
        os.symlink(str(self.shift), f"{self.link}.new")
        os.replace(f"{self.link}.new", self.link)


class LongOutageTest(OutageTest):
    office_type = OfficeWithClock

    def senders(self):
        """Returns the unique ids of the channels that send counts."""
        return {line.rpartition("!")[2] for line in self.office.channels() if "!send!" in line}

    def end_round(self, duration):
        """Advances Asterisk's clock, and waits until each sender has ended or has been replaced."""
        senders = eventually(self.senders, 30, "a count is being sent")
        self.office.elapse(duration)
        eventually(lambda: time.sleep(0.2) or not senders & self.senders(), 60, "the senders' round ends")

    def wait_logged(self):
        eventually(lambda: time.sleep(0.2) or len(self.logged()) >= self.ledger.total(), 60, "the counts are logged")
        self.assertAllLoggedOnce()


class Retries(LongOutageTest):
    def setUp(self):
        super().setUp()
        self.load()
        self.node_.kill()

    def accept_one_attempt(self, response=b""):
        """Stands in for a node that reads a report, and then dies or responds."""
        call = self.office.direct("101", number_on(0))
        with socket.create_server(("127.0.0.1", self.node_.port)) as server:
            server.settimeout(seconds(30))
            call.hang_up()
            self.ledger["101"] += 1
            request = b""
            while b"agi_network_script: @report\n" not in request:
                with server.accept()[0] as link, link.makefile("rb") as lines:
                    request = b"".join(iter(lambda: lines.readline().lstrip(b"\n"), b""))
                    if response and b"agi_network_script: @report\n" in request:
                        link.sendall(response)
                        lines.readline()

    def test_the_counts_of_an_outage_of_six_days_are_billed_once(self):
        self.place_calls(BACKLOG)
        self.end_round(6 * DAY)
        eventually(lambda: self.waiting_counts() == BACKLOG, 30, "the manual's command shows the backlog")
        self.assertLessEqual(self.retrying_channels(), OUTAGE_CHANNELS)
        self.node_.start()
        self.assertAllCounted()
        self.assertEqual(self.waiting_counts(), 0)

    def test_after_seven_days_each_count_is_logged_with_its_call_id(self):
        self.place_calls(BACKLOG)
        self.end_round(7 * DAY + MINUTE)
        self.wait_logged()
        self.assertCountEqual(re.findall(r"ERROR\[.* of a call \(id (.*)\)\.", self.office.pbx.log()[self.log_start:]),
                              self.office.call_ids())

    def test_a_report_that_a_node_may_have_stored_is_retried_for_days(self):
        self.accept_one_attempt()
        self.end_round(DAY)
        self.node_.start()
        self.assertAllCounted()

    def wait_one_holder(self):
        eventually(lambda: self.retrying_channels() == 2, 60, "only the retrier and one holder are left")

    def test_holders_that_have_started_together_pass_their_reports_to_the_latest(self):
        self.place_calls(8)
        self.wait_one_holder()
        # Like reports that arrive at the same instant, the next ones then find no holder.
        holder, = re.findall(rf"(TALLY_HOLDER_\S+{self.node_.port})=", self.office.ami.cli("dialplan show globals"))
        self.office.ami.cli(f"dialplan set global {holder} none")
        self.place_calls(8)
        self.wait_one_holder()
        self.node_.start()
        self.assertAllCounted()

    def test_one_channel_retries_forty_reports_and_logs_at_most_30_mb_a_day(self):
        self.place_calls(40)
        self.end_round(DAY - HOUR)
        self.wait_one_holder()
        start = len(self.office.pbx.flush_log())
        self.wait_executed("send@tally-minutes:3", 3, start, 60)
        log = self.office.pbx.log()[start:]
        attempts = [found.start() for found in re.finditer(r"Executing \[send@tally-minutes:3]", log)]
        # Each attempt is followed by a sleep of ten seconds.
        rounds = log[attempts[0]:attempts[2]]
        self.assertEqual(rounds.count('"0?Wait(0.03):WaitDigit(10)"'), 2)
        print(f"{len(rounds) / 20 * DAY / 1e6:.1f} MB a day")
        self.assertLessEqual(len(rounds) / 20 * DAY, 30e6)
        self.node_.start()
        self.assertAllCounted()

    @pytest.mark.long
    def test_a_count_that_the_node_has_refused_for_now_is_retried_for_days(self):
        self.accept_one_attempt(b'SET VARIABLE TALLY_STATUS "UNAVAILABLE"\n')
        self.end_round(DAY)
        self.node_.start()
        self.assertAllCounted()

    @pytest.mark.long
    def test_tally_agi_gets_the_same_retries(self):
        pbx = self.office.pbx
        program = install_tally_agi(os.path.join(BIN, "tally-agi"), pbx.chroot, pbx.root,
                                    [f"127.0.0.1:{self.node_.port}"])
        self.use(f" same => n,Set(TALLY={program},)\n" + meter(MONTHLY) + DIAL)
        self.accept_one_attempt()
        self.place_calls(4)
        self.end_round(DAY)
        self.node_.start()
        self.assertAllCounted()

    def test_reports_wait_while_the_node_has_the_last_release(self):
        self.node_ = self.node("old", port=self.node_.port, scripts="", workers=1)
        programs, self.node_.programs = self.node_.programs, last_release_programs()
        self.node_.start()
        self.place_calls(8)
        self.end_round(DAY)
        self.assertEqual((self.waiting_counts(), self.logged(), reported(self.node_, "minutes")), (8, [], {}))
        self.node_.kill()
        self.node_.programs = programs
        self.node_.start()
        self.assertAllCounted()

    @pytest.mark.long
    def test_a_graceful_stop_bills_an_old_backlog_if_the_node_returns(self):
        self.place_calls(BACKLOG)
        self.end_round(DAY)
        self.stop_asterisk("gracefully")
        eventually(self.refuses_calls, 30, "Asterisk is shutting down")
        self.node_.start()
        self.wait_stopped()
        self.assertEqual((reported(self.node_, "minutes"), self.logged()), (self.ledger, []))


@pytest.mark.long
class RetriesOn16(Retries):
    release = 16


@pytest.mark.long
class BusyDay(LongOutageTest):
    calls_per_hour = 212

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        write(cls.office.pbx.folder, logger="[logfiles]\nfull => notice,warning,error,verbose(2)\n")

    def setUp(self):
        super().setUp()
        self.load()
        self.office.ami.action("Events", EventMask="off")
        self.addCleanup(self.office.pbx.kill)
        self.place_calls(self.calls_per_hour)
        self.assertAllCounted()

    def connect_emergency_call(self):
        call = self.office["201"].call(number_on(2))
        self.assertEqual(call.result(), OK)
        call.hang_up()

    def fail_for_a_day(self):
        idle, memory, billed, peaks = self.descriptors(), [], self.ledger.total(), []
        self.node_.kill()
        for _ in range(24):
            self.place_calls(self.calls_per_hour)
            self.connect_emergency_call()
            self.end_round(HOUR)
            self.assertLessEqual(channels := self.retrying_channels(), OUTAGE_CHANNELS)
            reserve = RESERVED_DESCRIPTORS * (2 if self.release == 16 else 1)
            eventually(lambda: self.descriptors() <= idle + reserve, 60, "the reserve suffices")
            peaks.append((channels, self.descriptors() - idle))
            memory.append(memory_kib(self.office.pbx.pid) >> 10)
        waiting = self.ledger.total() - billed
        eventually(lambda: self.waiting_counts() == waiting, 30, "each count waits once")
        print(f"{waiting} waiting counts; channels and descriptors at most {[max(each) for each in zip(*peaks)]}; "
              f"Asterisk's MiB after each hour: {memory}")

    def test_the_calls_of_a_day_are_billed_once(self):
        self.fail_for_a_day()
        self.node_.start()
        start = time.monotonic()
        eventually(lambda: self.connect_emergency_call() or time.sleep(0.5) or not self.office.channels(), 600,
                   "the backlog is sent")
        print(f"The backlog was sent in {time.monotonic() - start:.0f} s")
        self.assertAllCounted()

    def test_a_graceful_stop_ends_after_one_round_and_keeps_the_calls_of_a_day(self):
        self.ledger.clear()
        self.fail_for_a_day()
        self.stop_asterisk("gracefully")
        eventually(self.refuses_calls, 30, "Asterisk is shutting down")
        self.office.elapse(9 * MINUTE)
        self.wait_stopped()
        self.restart_asterisk()
        self.assertEqual(self.stored_reports(), self.ledger.total())


class BusyDayOn16(BusyDay):
    release = 16

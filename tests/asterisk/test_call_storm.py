"""The include files as concurrent code: random calls, through reloads and outages of the node, do Asterisk no harm.

The storm fails on a hang, a crash, a report of lockwatch.c, a refused emergency call, or an extra channel, thread
or descriptor that remains afterwards. It runs until enough has happened, so a slow machine only takes longer."""

import itertools
import os
import random
import re
import signal
import sys
import time
from collections import Counter
from pathlib import Path

import pytest

from support.asterisk.metered_office import reported
from support.asterisk.pbx_resources import hang_up_calls, held_resources
from support.asterisk.storm_office import FreepbxStormOffice, WatchedTest
from support.asterisk.storm_phones import FIRST_NUMBERS, FIRST_NUMBERS_WITH_TONE, StormPhones
from support.harness import ROOT, SEED, ServerTest, alive, eventually, run

DISRUPTIONS = ("reloads", "kills", "freezes")
# A long storm must have seen each of these channels in `core show channels concise`.
EXTRA_CHANNELS = {"tones": r"(?m)^Local/beep@tally-tone.*!ChanSpy!", "holders": r"(?m)^[^!]*!tally-backlog!"}
# It fails if it has not after this many times its number of calls.
PATIENCE = 4

# A storm without an Asterisk, whose first two attempts crash.
CRASHING_STORM = """
from unittest import mock
from asterisk import test_call_storm

class Sample(test_call_storm.StormTest):
    def setUp(self):
        for name in "use", "ami", "office", "node_", "restart_asterisk", "assertReturnsTo", "assertUnharmed":
            setattr(self, name, mock.MagicMock())
        self.lockwatch = mock.Mock(own_crash=lambda: "Page()")
        self.run_calls = mock.Mock(side_effect=[OSError, AssertionError, None])

    def tearDown(self):
        pass

    def test_storm(self):
        with mock.patch.multiple(test_call_storm, held_resources=mock.DEFAULT, reported=mock.DEFAULT):
            self.storm(1)
"""


class StormTest(WatchedTest):
    @pytest.fixture(autouse=True)
    def keep_properties(self, request):
        """The summary lists the property "restart" of a test's JUnit report."""
        self.properties = request.node.user_properties

    def seeded(self, purpose):
        return random.Random(f"{SEED} {type(self).__name__} {purpose}")

    def disruptions(self, pick, done):
        """A generator that yields the seconds until it wants to continue."""
        while True:
            for kind in pick.sample(DISRUPTIONS, len(DISRUPTIONS)):
                yield pick.uniform(1, 4)
                if kind == "kills":
                    self.node_.kill()
                elif kind == "freezes":
                    self.node_.signal_all(signal.SIGSTOP)
                if kind == "reloads" or pick.random() < 0.5:
                    self.ami.send("Command", Command="dialplan reload")
                if kind != "reloads":
                    yield pick.uniform(0.5, 3)
                    self.restore_node()
                done[kind] += 1

    def long_outage(self, pick, done):
        """Like disruptions(). The node stays down until enough counts wait to start a holder, and a little longer."""
        self.node_.kill()
        while not done["holders"]:
            yield 1
        for _ in range(2):
            yield pick.uniform(1, 4)
            self.ami.send("Command", Command="dialplan reload")
        self.restore_node()
        done["long outages"] += 1

    def restore_node(self):
        if alive(self.node_.master.pid):
            self.node_.signal_all(signal.SIGCONT)
        else:
            self.node_.start()

    def restart_asterisk(self):
        self.restore_node()
        self.office.pbx.kill()
        self.lockwatch.start_asterisk()
        self.ami = self.office.ami

    def count_extra_channels(self, done):
        """Counts the samples in which each kind of extra channel exists."""
        channels = self.ami.cli("core show channels concise")
        done.update(kind for kind, line in EXTRA_CHANNELS.items() if re.search(line, channels))

    def run_calls(self, phones, calls, is_long):
        pick, wanted = self.seeded("disruptions"), {*phones.KINDS, *DISRUPTIONS}
        disruptions, due, next_sample = self.disruptions(pick, phones.done), 0, 0
        if is_long:
            disruptions = itertools.chain(self.long_outage(pick, phones.done), disruptions)
            wanted |= {*EXTRA_CHANNELS, "long outages"}
        while phones.done["calls"] < calls or not phones.done.keys() >= wanted:
            phones.step()
            if is_long and time.monotonic() >= next_sample:
                self.count_extra_channels(phones.done)
                next_sample = time.monotonic() + 0.5
                if phones.done["calls"] > PATIENCE * calls:
                    self.assertEqual(EXTRA_CHANNELS.keys() - phones.done.keys(), set(), "the storm has had none")
            if time.monotonic() >= due:
                self.assertUnharmed()
                due = time.monotonic() + next(disruptions)
        self.restore_node()
        print(f"seed {SEED}: {dict(sorted(phones.done.items()))}")

    def assertReturnsTo(self, idle, phones):
        excess = Counter()

        def has_returned():
            nonlocal excess
            phones.hang_up()
            time.sleep(0.3)
            hang_up_calls(self.office.pbx)
            self.ami.get("no-such-channel", "UNIQUEID")  # This lookup needs the lock of every channel.
            excess = held_resources(self.office.pbx) - idle
            return not excess
        try:
            eventually(has_returned, 120, "Asterisk is idle again")
        except AssertionError as error:
            raise AssertionError(f"{error}; it still holds {dict(excess)}\n" +
                                 self.ami.cli("core show channels concise")) from None

    def storm(self, calls, is_unsafe=False, is_long=False, restarts=2):
        """A long storm also plays the warning tone, and starts the holder of a backlog.
        A known crash of Asterisk's own decides nothing, so the whole storm then runs again."""
        self.use(is_unsafe=is_unsafe)
        self.ami.action("Events", EventMask="off")
        self.office.wait_idle()
        idle = held_resources(self.office.pbx)
        phones = StormPhones(self.office.phones, self.seeded("phones"),
                             FIRST_NUMBERS_WITH_TONE if is_long else FIRST_NUMBERS)
        try:
            self.run_calls(phones, calls, is_long)
            self.assertReturnsTo(idle, phones)
            self.assertUnharmed()
        except (AssertionError, OSError):
            print(self.lockwatch.evidence())
            if not restarts or not (crash := self.lockwatch.own_crash()):
                self.assertUnharmed()  # After a crash, that is the cause of any other failure.
                raise
            self.properties.append(("restart", f"Asterisk crashed in {crash} after {phones.done['calls']} calls"))
            phones.hang_up()
            self.restart_asterisk()
            self.storm(calls, is_unsafe, is_long, restarts - 1)
        self.assertTrue(reported(self.node_, "outbound"), "no call has reached the rules")


class Short:
    def test_asterisk_survives_100_calls(self):
        self.storm(100)


class OnAsterisk(Short, StormTest):
    pass


class OnFreepbx(Short, StormTest):
    office_type = FreepbxStormOffice


class Restarts(ServerTest):
    def test_the_summary_lists_each_restart(self):
        sample = Path(self.folder, "test_sample.py")
        sample.write_text(CRASHING_STORM)
        results = Path(self.folder, "results")
        run(sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-n", "1", f"--junit-xml={results}/asterisk.xml",
            f"{sample}::Sample", env=os.environ | {"PYTHONPATH": f"{ROOT}/tests"})
        summary = run(sys.executable, f"{ROOT}/tests/summary.py", str(results)).stdout
        self.assertEqual(summary.count("test_storm (asterisk.log): Asterisk crashed in Page() after 0 calls\n"), 2)
        self.assertEqual(summary.splitlines()[-1], "1 passed, 0 failed")


class Longer:
    def test_asterisk_survives_many_calls(self):
        self.storm(500, is_long=True)

    def test_storm_finds_unsafe_reads(self):
        with self.assertRaisesRegex(AssertionError, "unsafely|crashed"):
            self.storm(500, is_unsafe=True)


@pytest.mark.full_suite
class LongerOnAsterisk(Longer, StormTest):
    pass


@pytest.mark.full_suite
class LongerOnFreepbx(Longer, StormTest):
    office_type = FreepbxStormOffice


@pytest.mark.long
class LongerOnAsterisk16(LongerOnAsterisk):
    release = 16


@pytest.mark.long
class LongerOnFreepbx16(LongerOnFreepbx):
    release = 16

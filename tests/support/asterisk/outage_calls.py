"""Test fixture: short calls whose counts wait in Asterisk while the node is down.

Every call lasts less than a minute, so each answered call is one minute on its phone's bill."""

import json
import os
import re
import shlex
import time
from collections import Counter

from support.asterisk.metered_calls import DIAL, EMERGENCY_ROUTE, PREPAID, MinutesTest, meter
from support.asterisk.metered_office import number_on
from support.asterisk.pbx import BASE_INCLUDE, read, write
from support.asterisk.softphones import OK
from support.harness import ROOT, alive, eventually

PHONES = "101", "102", "103", "104"
MONTHLY = "minutes,of=phone,per=month"
SENDERS = 32  # The most first attempts that wait for a frozen node.
# The retrier and the holder. Calls that end at the same instant can each start one more holder, for up to 11 s.
OUTAGE_CHANNELS = 2 + len(PHONES)
EXTRA_CHANNELS = SENDERS + OUTAGE_CHANNELS + len(PHONES)
BACKLOG = SENDERS + 24  # So many calls exceed that.
RESERVED_DESCRIPTORS = 131  # As in doctor's estimate.


class OutageTest(MinutesTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.office.pbx.accept_bursts()

    def setUp(self):
        super().setUp()
        self.ledger = Counter()
        self.office.ami.cli("agi set debug off")

    def load(self, include=BASE_INCLUDE, options="", **variables):
        self.use(meter(MONTHLY + options) + DIAL, meter(PREPAID) + DIAL, EMERGENCY_ROUTE, include=include,
                 **variables)

    def with_short_retries(self):
        """Returns an include file in which a round of retries lasts 5 s, and the seven days 10 s."""
        text = read(ROOT, "deploy", "asterisk", BASE_INCLUDE)
        write(self.folder, short=text.replace("+ 540]", "+ 5]").replace("+ 604800]", "+ 10]")
              .replace("TALLY_GRACE=30", "TALLY_GRACE=2"))
        return os.path.join(self.folder, "short.conf")

    def place_calls(self, count):
        for _ in range(count // len(PHONES)):
            calls = [self.office[phone].call(number_on(0)) for phone in PHONES]
            self.assertEqual([call.result() for call in calls], [OK] * len(PHONES))
            for call in calls:
                call.hang_up()
            for call in calls:
                self.office["trunk1"].gets(call.number).wait_ended()
            self.ledger.update(PHONES)

    def retrying_channels(self):
        """Counts the extra channels once the guards of all ended calls have ended too."""
        def has_no_idle_guard():
            time.sleep(0.2)
            lines = self.office.channels()
            return sum("!guard!" in line for line in lines) <= sum(line.startswith("PJSIP/trunk1-") for line in lines)
        eventually(has_no_idle_guard, 30, "the guards end")
        return self.extra_channels()

    def extra_channels(self):
        return sum(line.startswith("MulticastRTP/") or bool(re.match(r"Local/\S*;1!", line))
                   for line in self.office.channels())

    def waiting_counts(self):
        """Runs the command of minutes.md."""
        command, pattern = re.search(r"asterisk -rx '(.*)' \| grep -c (\w+)",
                                     read(ROOT, "deploy", "docs", "minutes.md")).groups()
        return sum(pattern in line for line in self.office.ami.cli(command).splitlines())

    def stored_reports(self):
        return self.office.ami.cli("database show tally-reports").count("/tally-reports/")

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.office.pbx.pid}/fd"))

    def logged(self):
        """Returns the phone and the id of each booking command in Asterisk's log."""
        return re.findall(r"(?m)ERROR.*To book it run: .* --of '(\w+)'.* --id '(.*?)'(?:.*')?$",
                          self.office.pbx.log()[self.log_start:])

    def book_logged_calls(self):
        log = self.office.pbx.log()[self.log_start:]
        for command in re.findall(r"(?m)ERROR.*To book it run: tallyctl (.*')$", log):
            self.node_.ctl(*shlex.split(command))

    def to_bill(self):
        rows = map(json.loads, self.node_.ctl("--json", "bill", "--month", "this", check=False).stdout.splitlines())
        return {row["of"]: row["to_bill"] for row in rows if "of" in row}

    def records_of_extra_channels(self):
        return [record["Channel"] for record in self.office.pbx.flush_records(0)
                if not record["Channel"].startswith("PJSIP/")]

    def assertAllCounted(self, **more):
        self.assertBilled(minutes=self.ledger, **more)
        self.assertEqual((self.logged(), self.stored_reports()), ([], 0))

    def restart_asterisk(self):
        self.office.restart()
        self.log_start = 0

    def assertBilledAfterRestart(self):
        self.restart_asterisk()
        self.place_calls(len(PHONES))
        self.assertAllCounted()

    def assertAllLoggedOnce(self):
        self.assertEqual(Counter(phone for phone, _ in self.logged()), self.ledger)
        self.assertEqual(len(set(self.logged())), self.ledger.total())

    def wait_executed(self, step, times, log_start, limit):
        eventually(lambda: self.office.pbx.log()[log_start:].count(f"Executing [{step}]") >= times, limit,
                   f"Asterisk runs {step} {times} times")

    def refuses_calls(self):
        call = self.office["201"].call("202")
        call.result()
        return call.hang_up().status != OK

    def stop_asterisk(self, manner):
        self.office.ami.send("Command", Command=f"core stop {manner}")

    def wait_stopped(self):
        eventually(lambda: not alive(self.office.pbx.pid), 60, "Asterisk stops")

"""A report that waits for its node is also in AstDB, so it is billed even if Asterisk stops or crashes meanwhile."""

import os
import signal
import sqlite3
from collections import Counter
from contextlib import closing

import pytest

from support.asterisk.metered_calls import DIAL, meter
from support.asterisk.metered_office import number_on, reported
from support.asterisk.one_asterisk import doctor_findings
from support.asterisk.outage_calls import MONTHLY, OUTAGE_CHANNELS, SENDERS, OutageTest
from support.harness import eventually


class StoredReports(OutageTest):
    def wait_stored(self, count):
        eventually(lambda: self.stored_reports() == count, 30, "the reports are stored")

    def doctor(self):
        return doctor_findings(self.node_, self.folder, self.office.pbx.chroot, self.office.pbx.ami_port, "backlog")

    def astdb(self):
        return f"{self.office.pbx.root}/lib/astdb.sqlite3"

    def crash(self):
        self.wait_stored(self.ledger.total())
        # SQLite deletes the journal when AstDB commits, which it does once a second.
        eventually(lambda: not os.path.exists(f"{self.astdb()}-journal"), 30, "AstDB commits the reports")
        self.office.pbx.kill()

    def test_the_calls_of_an_outage_are_billed_after_a_crash_and_a_stop(self):
        self.load()
        self.node_.kill()
        self.place_calls(SENDERS + 4)
        self.crash()
        self.restart_asterisk()
        self.place_calls(4)
        eventually(lambda: self.waiting_counts() >= self.ledger.total() and self.retrying_channels() <= OUTAGE_CHANNELS,
                   30, "the stored reports are back in the backlog")
        self.stop_asterisk("now")
        self.wait_stopped()
        self.assertEqual(self.logged(), [])
        self.node_.start()
        self.assertBilledAfterRestart()

    def test_a_stop_beside_a_frozen_node_loses_no_report(self):
        self.load()
        self.node_.signal_all(signal.SIGSTOP)
        self.place_calls(SENDERS + 4)
        self.stop_asterisk("now")
        self.wait_stopped()
        self.node_.kill()
        self.node_.start()
        self.assertBilledAfterRestart()

    def test_after_a_hangup_of_all_channels_each_report_goes_to_its_own_node(self):
        other = self.node("other", scripts="", workers=1)
        self.use(meter(MONTHLY) + DIAL, " same => n,Set(TALLY=${OTHER})\n" + meter(MONTHLY) + DIAL,
                 OTHER=other.url().rstrip("/"))
        self.node_.kill()
        self.office.direct("201", number_on(1)).hang_up()
        self.place_calls(4)
        self.wait_stored(5)
        eventually(lambda: not self.office.ami.cli("channel request hangup all").strip(), 30, "all channels end")
        self.node_.start()
        self.place_calls(4)
        eventually(lambda: Counter(reported(self.node_, "minutes")) == self.ledger, 30, "one node bills its calls")
        other.start()
        self.assertAllCounted()
        self.assertEqual(reported(other, "minutes"), {"201": 1})

    def test_doctor_names_the_stored_reports_and_even_expired_ones_are_sent(self):
        self.load()
        self.node_.kill()
        self.place_calls(4)
        self.crash()
        with closing(sqlite3.connect(self.astdb())) as astdb, astdb:
            astdb.execute("UPDATE astdb SET value = rtrim(value, '0123456789') || '1700000000'"
                          " WHERE key LIKE '/tally-reports/%'")
        self.node_.start()
        self.restart_asterisk()
        self.assertEqual(self.doctor(), "FAIL bills may lack 4 calls, whose reports wait in Asterisk")
        self.place_calls(4)
        self.assertAllCounted()
        self.assertEqual((self.stored_reports(), self.doctor()), (0, ""))

    def test_without_func_db_a_hangup_logs_the_reports(self):
        self.load()
        self.node_.kill()
        with self.office.pbx.without_module("func_db"):
            self.place_calls(4)
            eventually(lambda: self.waiting_counts() == 4, 30, "the reports wait")
            self.office.end_calls()
        self.office.pbx.flush_log()
        self.assertAllLoggedOnce()


@pytest.mark.long
class StoredReportsOn16(StoredReports):
    release = 16

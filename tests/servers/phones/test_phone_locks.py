"""Tests that an operator learns of a toll fraud lock, and can lift it."""

import os
import re
import subprocess
import time
import urllib.request
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.harness import AGICALL, ROOT, TALLYCTL, call, die_with_parent, eventually, free_port, run, seconds
from support.phones import describe, lock, locked


@pytest.mark.sanitized
class Locks(Cluster):
    def monitored_node(self):
        self.metrics_port = free_port()
        return self.node(scripts=f"[metrics]\nlisten = 127.0.0.1:{self.metrics_port}\n").start()

    def wait_metric(self, count):
        def is_exported():
            with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics_port}/metrics", timeout=seconds(20)) as page:
                return f"\ntally_phones_locked {count}\n" in page.read().decode()
        eventually(is_exported, 30, f"the metric is {count}")

    def test_status_the_journal_and_the_metric_report_a_lock_until_it_is_lifted(self):
        node = self.monitored_node()
        healthy = node.ctl("status", check=False).returncode
        for phone in ("204", "205"):
            call(node, "count", ("toll-fraud", f"of={phone}", "max=1", "for=1h", "rolling=yes"))
        call(node, "count", ("other", "of=206", "max=1", "for=3650d"))
        lock(node, "no-phone")
        before = time.time()
        lock(node, "204")
        locks = locked(node)
        self.assertEqual(list(locks), ["204"])
        self.assertTrue(before - 1 <= locks["204"] / 1000 <= time.time())
        node.wait_log("phone 204 is locked")
        node.stop()
        self.assertEqual((locked(node), describe(node, "204")["state"]), (locks, "locked"))
        self.assertEqual(node.ctl("unlock", "204", check=False).returncode, 3)

        node.start()
        status = node.ctl("status", check=False)
        self.assertRegex(status.stdout, r"(?m)^locked +phone 204,")
        self.assertEqual(status.returncode, healthy)
        self.wait_metric(1)
        self.assertEqual(node.ctl("unlock", "205", check=False).returncode, 1)
        self.assertEqual(node.ctl("unlock", "204").stdout, "204 is unlocked (FINAL)\n")
        self.assertEqual([len(describe(node, phone)["balances"]) for phone in ("204", "205")], [0, 1])
        node.wait_log("phone 204 is unlocked")
        self.wait_metric(0)
        self.assertEqual(node.ctl("locks").stdout, "no phone is locked\n")

    def test_more_locks_than_fit_a_page_are_all_found(self):
        node = self.monitored_node()
        run(AGICALL, "--load", "--calls", "600", "--expect", "close", node.url("count"), "toll-fraud",
            "of=agi_uniqueid", "for=3650d")
        self.assertEqual(len(locked(node)), 600)
        self.assertIn("590 more", node.ctl("status", check=False).stdout)
        self.wait_metric(600)
        self.assertNotIn("is unlocked", node.log())

    def test_another_node_reports_the_lock_and_lifts_it(self):
        first, second, *_ = self.cluster()
        lock(first, "front-desk")
        second.wait_log("phone front-desk is locked", 30)
        second.ctl("unlock", "front-desk")
        eventually(lambda: not locked(first), 30, "the lock is lifted everywhere")

    def test_forget_lifts_a_lock(self):
        node = self.node().start()
        lock(node, "204")
        self.assertEqual(list(locked(node)), ["204"])
        node.ctl("forget", "toll-fraud", "--of", "204")
        self.assertEqual(locked(node), {})

    def start_alert(self, node):
        """Runs the manual's command, with a curl that records its message, or fails while the file `down` exists."""
        manual = Path(ROOT, "deploy", "docs", "monitoring.md").read_text(encoding="utf-8")
        command = re.search(r"(?m)^tallyctl locks --run '(.*)'$", manual)[1]
        curl = 'curl() { if [ -e down ]; then touch failed; false; else printf "%s\\n" "$5" >>alerts; fi; }; '
        hook = self.enterContext(subprocess.Popen([TALLYCTL, "-d", node.state, "locks", "--run", curl + command],
                                                  cwd=self.folder, preexec_fn=die_with_parent))
        self.addCleanup(hook.terminate)
        return hook

    def wait_alerts(self, *phones):
        alerts = Path(self.folder, "alerts")
        alerts.touch()
        eventually(lambda: alerts.read_text(encoding="utf-8").count("\n") >= len(phones), 60, "the alerts are sent")
        self.assertEqual(alerts.read_text(encoding="utf-8"), "".join(f"Phone {each} is locked\n" for each in phones))

    def test_the_alert_is_sent_once_for_each_lock_despite_failures_and_restarts(self):
        node, down = self.node().start(), Path(self.folder, "down")
        down.touch()
        hook = self.start_alert(node)
        lock(node, "204")
        eventually(lambda: os.path.exists(os.path.join(self.folder, "failed")), 30, "the command fails")
        down.unlink()
        self.wait_alerts("204")
        eventually(lambda: "204" in node.ctl("notes", "lock-reported").stdout, 30, "the alert is recorded")
        hook.terminate()
        self.assertEqual(hook.wait(seconds(30)), 0)
        lock(node, "a$HOME b")
        node.stop()
        self.start_alert(node)
        node.start()
        self.wait_alerts("204", "a$HOME b")
        node.ctl("unlock", "204")
        lock(node, "204")
        self.wait_alerts("204", "a$HOME b", "204")

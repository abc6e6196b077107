"""Tests that the harness and the pytest configuration report the failures that pytest would overlook by default."""

import os
import shutil
import sys

from support.harness import ROOT, ServerTest, run

SAMPLES = """
import os, signal, threading, time
import pytest
from support.harness import ServerTest

class Samples(ServerTest):
    def test_thread(self):
        thread = threading.Thread(target=self.fail)
        thread.start()
        thread.join()

    @pytest.mark.timeout(1, func_only=True)
    def test_hang(self):
        with self.subTest():
            self.fail()
        time.sleep(600)

    def test_crash(self):
        node = self.node().start()
        os.kill(node.workers()[0], signal.SIGSEGV)
        node.wait_log("SIGSEGV")
        with open(node.log_path, "a") as log:
            log.write("more output\\n" * 1000)
"""


class Harness(ServerTest):
    def report(self, name):
        """Runs one sample, which must fail, and returns pytest's output."""
        for file in "conftest.py", "pytest.ini":
            shutil.copy(os.path.join(ROOT, "tests", file), self.folder)
        sample = os.path.join(self.folder, "servers", "test_samples.py")
        os.mkdir(os.path.dirname(sample))
        with open(sample, "w", encoding="utf-8") as file:
            file.write(SAMPLES)
        env = {**os.environ, "PYTHONPATH": os.path.join(ROOT, "tests"), "TALLY_TMP": self.folder}
        done = run("sh", "-c", 'ulimit -c 0 && exec "$@"', "sh", sys.executable, "-m", "pytest", "-o",
                   f"cache_dir={self.folder}/cache", f"{sample}::Samples::{name}", env=env, check=False, limit=120)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        return done.stdout

    def test_an_exception_in_a_thread_fails_the_test(self):
        self.assertIn("Exception in thread", self.report("test_thread"))

    def test_the_deadline_still_applies_after_a_subtest_has_failed(self):
        self.assertIn("Timeout >1.0s", self.report("test_hang"))

    def test_a_crash_fails_the_test_even_if_the_process_is_restarted(self):
        self.assertIn("killed by SIGSEGV in the log", self.report("test_crash"))

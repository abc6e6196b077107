"""Tests how tests/previous/run.py treats expected and intermittent failures, in a repository with sample tests."""

import re
import shutil
import sys
from pathlib import Path

from support.harness import ROOT, ServerTest, run

SAMPLE = """
import unittest

class Sample(unittest.TestCase):
    def test_as_listed(self):
        self.fail("old wording")

    def test_subtest_as_listed(self):
        with self.subTest():
            self.fail("old wording")

    def test_other_failure(self):
        self.fail("lost count")

    def test_passes(self):
        pass

    def test_unlisted(self):
        self.fail("old wording")
"""

FLAKY = """
import os
import unittest

class Sample(unittest.TestCase):
    def fail_once(self):
        marker = os.path.join({folder!r}, self.id())
        if not os.path.exists(marker):
            open(marker, "w").close()
            self.fail("lost a race")

    def test_fails_once(self):
        self.fail_once()

    def test_subtest_fails_once(self):
        with self.subTest():
            self.fail_once()

    def test_passes(self):
        pass
"""
NEVER_PASSES = """
    def test_fails_twice(self):
        self.fail("lost count")

    def test_is_then_skipped(self):
        self.fail_once()
        self.skipTest("no result")
"""


class SampleRelease(ServerTest):
    def run_sample(self, sample, *options, listed=()):
        tests = Path(self.folder, "tests")
        (tests / "servers").mkdir(parents=True)
        (tests / "servers" / "test_sample.py").write_text(sample)
        (tests / "pytest.ini").write_text("[pytest]\n")
        run("git", "-C", self.folder, "init")
        run("git", "-C", self.folder, "add", "tests")
        release = run("git", "-C", self.folder, "write-tree").stdout[:7]
        shutil.copytree(Path(ROOT, "tests", "previous"), tests / "previous")
        (tests / "previous" / "expected_failures.ini").write_text("".join(
            f"[{release} test_sample.py::Sample::test_{name}]\nfails with = old wording\nwording = It has changed.\n"
            for name in listed))
        return run(sys.executable, f"{tests}/previous/run.py", "--release", release, "test_sample.py", *options,
                   check=False)


class Retries(SampleRelease):
    def summarize(self, sample, *options):
        """Returns the exit status of run.py, and the summary of its report."""
        results = Path(self.folder, "results")
        results.mkdir()
        done = self.run_sample(sample.format(folder=self.folder), *options, f"--junit-xml={results}/previous.xml")
        return done.returncode, run(sys.executable, f"{ROOT}/tests/summary.py", results, check=False).stdout

    def test_a_test_that_fails_only_once_passes_and_is_named(self):
        status, summary = self.summarize(FLAKY, "-n", "2")
        self.assertEqual((status, summary.splitlines()[-1]), (0, "3 passed, 0 failed"))
        self.assertCountEqual(re.findall(r"Sample\.test_(\w+)", summary.partition("on the second attempt:")[2]),
                              ["fails_once", "subtest_fails_once"])
        self.assertIn("lost a race", summary)

    def test_a_test_that_never_passes_fails_the_run(self):
        status, summary = self.summarize(FLAKY + NEVER_PASSES, "-x")
        self.assertEqual((status, summary.splitlines()[-1]), (1, "3 passed, 2 failed"))
        self.assertCountEqual(re.findall(r"(?m)^FAILED .*\.test_(\w+) ", summary), ["fails_twice", "is_then_skipped"])

    def test_a_file_that_cannot_be_imported_fails_the_run(self):
        self.assertNotEqual(self.summarize("import no_such_module")[0], 0)


class ExpectedFailures(SampleRelease):
    def run_with(self, *listed):
        done = self.run_sample(SAMPLE, listed=listed)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done

    def test_a_listed_test_passes_only_if_it_fails_as_listed(self):
        output = self.run_with("as_listed", "subtest_as_listed", "other_failure", "passes").stdout
        self.assertCountEqual(re.findall(r"(?m)^(?:FAILED|SUBFAIL|ERROR) .*?::test_(\w+)", output),
                              2 * ["other_failure", "passes", "unlisted"])
        self.assertIn("test_passes no longer fails", output)

    def test_a_listed_test_must_exist(self):
        self.assertIn("no such tests: test_sample.py::Sample::test_gone\n", self.run_with("gone").stderr)

"""Tests how tests/previous/run.py treats expected failures, in a repository with a few sample tests."""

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


class ExpectedFailures(ServerTest):
    def run_with(self, *listed):
        tests = Path(self.folder, "tests")
        (tests / "servers").mkdir(parents=True)
        (tests / "servers" / "test_sample.py").write_text(SAMPLE)
        (tests / "pytest.ini").write_text("[pytest]\n")
        run("git", "-C", self.folder, "init")
        run("git", "-C", self.folder, "add", "tests")
        release = run("git", "-C", self.folder, "write-tree").stdout[:7]
        shutil.copytree(Path(ROOT, "tests", "previous"), tests / "previous")
        (tests / "previous" / "expected_failures.ini").write_text("".join(
            f"[{release} test_sample.py::Sample::test_{name}]\nfails with = old wording\nwording = It has changed.\n"
            for name in listed))
        done = run(sys.executable, f"{tests}/previous/run.py", "--release", release, "test_sample.py", check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done

    def test_a_listed_test_passes_only_if_it_fails_as_listed(self):
        output = self.run_with("as_listed", "subtest_as_listed", "other_failure", "passes").stdout
        self.assertCountEqual(re.findall(r"(?m)^(?:FAILED|SUBFAIL|ERROR) .*?::test_(\w+)", output),
                              ["other_failure", "passes", "unlisted"])
        self.assertIn("test_passes no longer fails", output)

    def test_a_listed_test_must_exist(self):
        self.assertIn("no such tests: test_sample.py::Sample::test_gone\n", self.run_with("gone").stderr)

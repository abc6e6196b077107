"""Imports generated lists of 10,000 lines, in which an odd line must cost only that line."""

import json
import subprocess

import pytest

from support import dirty_lists
from support.harness import TALLYCTL, seconds
from support.http_api import ApiTest
from support.list_corpus import COUNTRY


class DirtyLists(ApiTest):
    def assert_notes(self, expected):
        listed = map(json.loads, self.server.ctl("notes", "list", "--json").stdout.splitlines())
        different = {(note["of"], note["value"]) for note in listed} ^ expected.items()
        self.assertEqual(sorted(different)[:10], [])

    def import_with_tallyctl(self, case, replace):
        options = ["--replace"] if replace else []
        done = subprocess.run([TALLYCTL, "-c", self.server.conf, "notes", "list", "--import", "-", "--yes", *options],
                              input=case.content, capture_output=True, timeout=seconds(120), check=False)
        self.assertEqual(done.returncode, 1 if case.refused else 0, done.stderr[-2000:])

    def check(self, cases, import_list):
        self.start(node=COUNTRY)
        clean = dirty_lists.clean()
        for case in cases:
            with self.subTest(case.label):
                import_list(case, replace=False)
                self.assert_notes(case.notes)
                import_list(clean, replace=True)
                self.assert_notes(clean.notes)
                import_list(case, replace=True)
                self.assert_notes(dirty_lists.after_replace(clean.notes, case))
            self.server.ctl("forget", "list", "--all", "--yes")

    def test_tallyctl_reads_a_mixture_of_all_kinds(self):
        self.check(dirty_lists.mixtures(), self.import_with_tallyctl)

    @pytest.mark.long
    def test_tallyctl_reads_five_percent_of_any_kind(self):
        self.check(dirty_lists.single_kinds(5), self.import_with_tallyctl)

"""Imports generated lists of 10,000 lines, in which an odd line must cost only that line."""

import json
import subprocess

import pytest

from support import dirty_lists
from support.harness import TALLYCTL, seconds
from support.http_api import ApiTest
from support.list_corpus import COUNTRY

BATCH = 100  # notes per request


class DirtyLists(ApiTest):
    def assert_notes(self, expected):
        listed = map(json.loads, self.server.ctl("notes", "list", "--json").stdout.splitlines())
        different = {(note["of"], note["value"]) for note in listed} ^ expected.items()
        self.assertEqual(sorted(different)[:10], [])

    def import_list(self, case, replace):
        options = ["--replace"] if replace else []
        done = subprocess.run([TALLYCTL, "-c", self.server.conf, "notes", "list", "--import", "-", "--yes", *options],
                              input=case.content, capture_output=True, timeout=seconds(120), check=False)
        self.assertEqual(done.returncode, 1 if case.refused else 0, done.stderr[-2000:])

    def check(self, cases):
        self.start(node=COUNTRY)
        clean = dirty_lists.clean()
        for case in cases:
            with self.subTest(case.label):
                self.import_list(case, replace=False)
                self.assert_notes(case.notes)
                self.import_list(clean, replace=True)
                self.assert_notes(clean.notes)
                self.import_list(case, replace=True)
                self.assert_notes(dirty_lists.after_replace(clean.notes, case))
            self.server.ctl("forget", "list", "--all", "--yes")

    def test_tallyctl_reads_a_mixture_of_all_kinds(self):
        self.check(dirty_lists.mixtures())

    def test_the_route_of_the_console_plans_the_same_notes(self):
        self.start(node=COUNTRY)
        stored = dirty_lists.clean().notes
        listing = "".join(json.dumps({"of": key, "value": value}) + "\n" for key, value in stored.items()).encode()
        for case in dirty_lists.mixtures():
            with self.subTest(case.label):
                path = f"/v1/imports/list?replace=true&stored={len(stored)}"
                plan = self.ask(200, "POST", path, listing + case.content).json
                self.assertEqual(plan["counts"]["refused"], case.refused)
                self.assertEqual({*plan["delete_before"], *plan["delete_after"]},
                                 stored.keys() - dirty_lists.after_replace(stored, case).keys())
                notes = [{"of": note["of"], "value": note["value"]} for note in plan["notes"]]
                for start in range(0, len(notes), BATCH):
                    self.ask(200, "POST", "/v1/notes/list", {"notes": notes[start:start + BATCH]})
                self.assert_notes(case.notes)
            self.server.ctl("forget", "list", "--all", "--yes")

    @pytest.mark.long
    def test_tallyctl_reads_five_percent_of_any_kind(self):
        self.check(dirty_lists.single_kinds(5))

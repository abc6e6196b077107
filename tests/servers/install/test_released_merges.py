"""Tests the merges that 0.8.0 and later releases began or finished, in tests/released/merged-*.tar.xz.

`branch` joined `office` on 3 February 2026. Its command was killed repeatedly, and both nodes were copied in between.
The progress of a merge is a position in the sequence of a log's items, so their order must stay.

staged                  the log is not yet set aside
notes, totals, bills    interrupted within that stage
list                    interrupted within a list of 5,001 notes, after the bills
finished                afterwards, `annex` joined with --add
undecided, forced       `west` has joined `east`, which has the same rooms: before and after --force"""

import json

from support.harness import eventually
from support.released_nodes import JANUARY, ReleasedNodesTest, also_for_later_releases

BILL = [("201", 60), ("401", 12), ("402", 40), ("405", 20)]
OLD_LOGS = {"0.8.0": "merged-c1510a7c8e70", "0.9.0": "merged-ea4564b23165", "0.10.0": "merged-e58bd005c8a6",
            "0.11.0": "merged-d5d56619805f", "0.12.0": "merged-6e6b1fafff4b"}


class ReleasedMergeTest(ReleasedNodesTest):
    kind, release = "merged", "0.8.0"
    addresses = {"office": 31, "branch": 32, "annex": 33, "east": 34, "west": 35}

    def assertMerged(self, office):
        def lines(command):
            return len(self.rows(office, command)[1])
        eventually(lambda: self.january(office) == (0, BILL) and lines("notes dnc") == 5001, 30, "the data arrives")
        self.assertEqual([lines("notes filler"), lines("notes blacklist")], [500, 100])
        self.assertEqual(self.rows(office, "report sms --by month --since 2026-02-01 --until 2026-02-03T11:59",
                                   "amount"), (0, [(1,)] * 600))
        self.assertEqual(self.rows(office, "get prepaid --of 405 --per none", "total"), (0, [(-480,)]))
        self.assertEqual(self.rows(office, "stays 401", "to_bill")[1][1:], [(12,), (0,)])
        self.assertIn(("403",), self.rows(office, "phones --locked", "phone")[1])
        office.ctl("verify")

    def assertRoomsAreShared(self, east):
        eventually(lambda: self.rows(east, "stays 501", "to_bill") == (0, [(0,), (37,)]), 30, "the bills arrive")
        self.assertIn("A merge has added another site's calls", self.rows(east, "stays 502", "warning")[1][0][0])
        self.assertEqual(self.rows(east, "phones --locked", "phone"), (0, [("506",)]))


@also_for_later_releases
class FinishedMerges(ReleasedMergeTest):
    def test_a_finished_merge_keeps_its_data_and_declares_what_was_left_behind(self):
        office, branch, _ = self.start("finished", "office", "branch", "annex")
        self.assertMerged(office)
        self.assertEqual(self.rows(office, f"report talk {JANUARY}"), (4, []))
        self.assertEqual(branch.status()["old_logs"], [OLD_LOGS[self.release]])

    def test_a_forced_merge_keeps_its_stays_and_warnings(self):
        east, _ = self.start("forced", "east", "west")
        self.assertRoomsAreShared(east)


@also_for_later_releases(until="0.11.0")
class InterruptedMerges(ReleasedMergeTest):
    def assertResumes(self, stage):
        office, branch = self.start(stage, "office", "branch")
        eventually(lambda: (branch.status()["nodes"] or {}).get("to_merge"), 30, "the merge is pending")
        merged = json.loads(branch.ctl("--json", "cluster", "join", "--merge", "--no-install").stdout)["merged"]
        self.assertEqual((merged["notes"], merged["entries"]), (5611, 627))
        self.assertMerged(office)
        eventually(lambda: office.total("tickets") == 107, 30, "the counter is added once")

    def test_a_staged_merge_is_completed(self):
        self.assertResumes("staged")

    def test_a_merge_resumes_within_its_notes(self):
        self.assertResumes("notes")

    def test_a_merge_resumes_within_its_totals(self):
        self.assertResumes("totals")

    def test_a_merge_resumes_within_its_bills(self):
        self.assertResumes("bills")

    def test_a_merge_resumes_within_a_long_list(self):
        self.assertResumes("list")

    def test_shared_rooms_still_refuse_a_merge_until_it_is_forced(self):
        east, west = self.start("undecided", "east", "west")
        west.cluster("join", "--merge", "--no-install", code=1)
        west.cluster("join", "--merge", "--force", "--no-install")
        self.assertRoomsAreShared(east)

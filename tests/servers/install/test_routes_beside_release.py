"""Version 0.9.0 stores, merges, replicates and serves counts that have a route, and prints the same bills."""

import pytest

from support.harness import BIN, eventually
from support.itemized_calls import meter
from support.merging_sites import MergeTest, dial, rows
from support.releases import WITH_PREFIXES, programs_of
from support.timed_nodes import wait_in_sync

MINUTES = "minutes,per=month"
LONG_NUMBER = "00" + "1234567890" * 3


def install(node, programs):
    node.stop()
    node.programs = programs
    node.start()


def by_route(node):
    return {(row["of"], row.get("route")): (row["minutes"], row["to_bill"])
            for row in rows(node, "bill --by route") if row["type"] == "phone"}


def released_results(node):
    commands = [["bill"]] + [["stays", row["of"]] for row in rows(node, "bill") if "of" in row]
    return ([node.ctl(*command, "--format", "csv").stdout for command in commands],
            [(row.get("seconds"), row.get("number")) for row in rows(node, "statement minutes")])


@pytest.mark.cluster
class BesideRelease(MergeTest):
    def test_the_release_merges_replicates_and_serves_routes(self):
        release = programs_of(WITH_PREFIXES)
        old, branch = self.site("old"), self.site("branch")
        install(old, release)
        meter(old, "201", 7, MINUTES)
        meter(old, "201", 2, MINUTES, route="abroad")
        # The release cuts the start of the id if the tag is full, and thus the route.
        meter(old, "201", 20, MINUTES, route="international-pr", number=LONG_NUMBER)
        self.assertNotIn("call-details", old.ctl("status", check=False).stdout)
        branch.ctl(*"add prepaid -30 --of 202 --per none --reason paid".split())
        meter(branch, "202", 11, MINUTES, "prepaid", route="abroad")
        meter(branch, "201", 5, MINUTES, route="abroad")
        meter(branch, "201", 13, MINUTES, route="international-pr", number=LONG_NUMBER)
        dial(branch, "201", 1, site="b-")
        install(branch, release)
        self.join(branch, old, "--merge", "--prefix", "b-")
        install(branch, BIN)

        meter(branch, "b-202", 4, MINUTES, "prepaid", route="national")
        meter(old, "203", 1, MINUTES, route="mobile")
        wait_in_sync(old, branch)
        ledger = {("201", None): (27, 27), ("201", "abroad"): (2, 2), ("203", "mobile"): (1, 1),
                  ("b-201", None): (1, 1), ("b-201", "abroad"): (5, 5), ("b-201", "international-pr"): (13, 13),
                  ("b-202", "abroad"): (11, 0), ("b-202", "national"): (4, 0)}
        self.assertEqual(by_route(branch), ledger)
        self.assertIn("15 used, 15 prepaid, 0 to bill", old.ctl("check-out", "b-202").stdout)
        wait_in_sync(old, branch)
        self.assertEqual(released_results(old), released_results(branch))
        self.assertRegex(rows(old, "statement minutes --of 203")[0]["call_id"], r"^\[mobile]")

        late = self.site("late")
        late.join_cluster_of(old)
        eventually(lambda: by_route(late) == ledger, 60, "the new node has the routes")
        old.stop()
        old.ctl("fsck")

"""A node that joins or is restored while a member is down has never heard which formats that member can read."""

import json

import pytest

from support.fetched_history import ROOM, FetchTest
from support.harness import BIN, call, eventually
from support.releases import WITH_LIMITS, WITH_MERGES, programs_of
from support.timed_nodes import wait_in_sync

pytestmark = pytest.mark.cluster

BLOCKED = "its version is too old"


def pay(node, number):
    return node.ctl("add", "prepaid", "-60", "--of", ROOM, "--per", "none", "--id", f"payment-{number}",
                    "--reason", "paid", check=False)


def total(node, name, per):
    return int(call(node, "get", [name, f"of={ROOM}", f"per={per}"]).variables["TALLY_TOTAL"])


def wait_serving(node):
    eventually(lambda: call(node, "get", ["ticks"]).variables["TALLY_STATUS"] == "PROVISIONAL" and
               not node.status()["catching_up"], 60, f"{node.name} serves")


class AbsentMember(FetchTest):
    def cluster_with_a_call(self, programs=BIN):
        office = self.machine("office", programs).start()
        branch = self.newcomer(office, "branch", programs=programs)
        wait_in_sync(office, branch)
        self.talk(office, 10)
        return office, branch

    def assert_corrects(self, node):
        wait_serving(node)
        self.assertEqual(pay(node, 1).returncode, 0)
        self.assertLess(total(node, "prepaid", "none"), 0)
        node.ctl("check-out", ROOM)
        self.assertEqual((total(node, "prepaid", "none"), total(node, "minutes", "month")), (0, 0))
        node.use("minutes", ROOM, 5)
        node.ctl("forget", "minutes", "--of", ROOM)
        self.assertEqual(total(node, "minutes", "month"), 0)

    def assert_check_out_does_not_begin(self, node):
        self.assertIn(BLOCKED, " ".join(pay(node, 1).stderr.split()))
        done = node.ctl("check-out", ROOM, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(" ".join(done.stderr.split()), f"nothing was changed: .*{BLOCKED}")
        self.assertEqual(node.ctl("--json", "notes", "TALLY_stay", check=False).stdout, "")
        self.assertEqual(total(node, "minutes", "month"), 10)

    def test_a_new_node_corrects_and_resets_in_a_cluster_that_has_only_counted(self):
        office, branch = self.cluster_with_a_call()
        branch.stop()
        hotel = self.newcomer(office, "hotel")
        self.assert_corrects(hotel)
        wait_in_sync(office, branch.start(), hotel)

    def test_a_restored_node_does_so_too(self):
        office, branch = self.cluster_with_a_call()
        hotel = self.newcomer(office, "hotel")
        wait_in_sync(office, branch, hotel)
        backup = hotel.back_up()
        branch.stop()
        hotel.kill()
        hotel.restore(backup)
        hotel.start()
        eventually(lambda: hotel.status()["peers"]["connected"] == 1, 30, "the office is reached")
        self.clock.elapse(60)  # join-wait
        self.assert_corrects(hotel)

    def test_beside_the_last_release_a_check_out_begins_once_a_payment_proves_the_level(self):
        office, branch = self.cluster_with_a_call(programs_of(WITH_MERGES))
        branch.stop()
        hotel = self.newcomer(office, "hotel")
        wait_serving(hotel)
        self.assert_check_out_does_not_begin(hotel)
        self.assertEqual(pay(office, 0).returncode, 0)
        eventually(lambda: total(hotel, "prepaid", "none") == -60, 30, "the payment has arrived")
        self.assert_corrects(hotel)

        branch.start()
        wait_in_sync(office, branch, hotel)
        self.talk(hotel, 7)
        wait_in_sync(office, branch, hotel)
        hotel.restart(office.programs)
        for node in office, hotel:
            node.ctl("verify")
            listed = [json.loads(line) for line in node.ctl("--json", "quotas").stdout.splitlines()]
            self.assertEqual({row["name"] for row in listed}, {"minutes", "prepaid"})

    def test_a_member_that_cannot_read_corrections_blocks_them(self):
        office, branch = self.cluster_with_a_call()
        self.assertEqual(pay(office, 0).returncode, 0)
        wait_in_sync(office, branch)
        branch.stop()
        branch.more = "[etcd]\nendpoint = none\n"
        branch.write_conf()
        branch.restart(programs_of(WITH_LIMITS))
        eventually(lambda: call(branch, "count", ["old"]) and
                   int(call(office, "get", ["old"]).variables["TALLY_TOTAL"]) > 0, 60, "the nodes replicate")
        self.assert_check_out_does_not_begin(office)
        branch.stop()
        office.restart()
        wait_serving(office)
        self.assert_check_out_does_not_begin(office)

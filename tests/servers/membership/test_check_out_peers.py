"""A check-out or removal does not miss the calls and payments of another node."""

import json
import re
from pathlib import Path

import pytest

from support.fetched_history import FetchTest
from support.front_desk import wait_for_terms
from support.harness import eventually
from support.phones import describe, dial_out, ring
from support.timed_nodes import wait_in_sync

pytestmark = pytest.mark.cluster

RULES = {"MONTHLY_MINUTES": "500", "PREPAID": "203"}


def dial(node, phone, minutes=2):
    assert dial_out(node, phone, RULES, minutes) == "allowed"
    wait_for_terms(node, phone)


def credit(node, phone):
    return -sum(each["amount"] for each in describe(node, phone)["balances"] if each["name"] == "prepaid")


class TwoNodes(FetchTest):
    def setUp(self):
        super().setUp()
        self.desk, self.rooms = self.pair()
        wait_in_sync(self.desk, self.rooms)

    def refusal(self, command):
        done = self.desk.ctl(*command.split(), check=False)
        self.assertEqual(done.returncode, 1, done.stdout)
        return done.stderr

    def test_only_a_phone_that_may_have_used_the_unreachable_node_needs_the_override(self):
        dial(self.desk, "201")
        for phone in "202", "204":
            dial(self.rooms, phone)
        self.rooms.ctl("credit", "204", "--minutes", "5", "--force")
        self.desk.ctl("phone", "205", "--label", "Has never called")
        wait_in_sync(self.desk, self.rooms)
        with self.rooms.frozen():  # It counts as connected for some seconds.
            for command in "check-out 202", "check-out 202 --force", "phone 202 --remove --force", "check-out 205":
                self.assertRegex(self.refusal(command), "node pbx-2 is unreachable.*--ignore-unreachable")
            self.assertEqual(describe(self.desk, "202")["stay"]["n"], 0)
            self.assertIn("credit to refund", self.refusal("phone 204 --remove --ignore-unreachable"))
            self.assertIn("2 to bill", self.desk.ctl("check-out", "201").stdout)
            self.assertIn("2 to bill", self.desk.ctl("check-out", "202", "--ignore-unreachable").stdout)
            self.assertIn("already checked out", self.desk.ctl("check-out", "202").stdout)
            self.desk.ctl("phone", "205", "--remove", "--ignore-unreachable")
        wait_in_sync(self.desk, self.rooms)
        self.assertIn("is checked out (FINAL)", self.desk.ctl("check-out", "204").stdout)

    def test_a_check_out_lifts_no_lock_that_an_unreachable_node_has_set(self):
        capped = RULES | {"FRAUD_CAP": "1,for=1h"}
        self.assertEqual(dial_out(self.rooms, "202", capped), "allowed")
        wait_in_sync(self.desk, self.rooms)
        self.desk.stop()
        self.assertEqual(dial_out(self.rooms, "202", capped), "locked")
        self.rooms.stop()
        self.desk.start().ctl("check-out", "202", "--ignore-unreachable")
        wait_in_sync(self.rooms.start(), self.desk)
        self.assertEqual(dial_out(self.desk, "202", capped), "locked")

    def test_a_restarted_node_knows_from_the_log_that_its_peer_takes_calls(self):
        dial(self.rooms, "202")
        wait_in_sync(self.desk, self.rooms)
        self.rooms.stop()
        self.desk.restart()
        eventually(lambda: "pbx-2 is unreachable" in self.refusal("check-out 205"), 30, "the node serves")

    def test_a_call_that_rings_at_the_other_node_is_in_progress(self):
        ring(self.rooms, "202")
        wait_in_sync(self.desk, self.rooms)
        self.assertIn("may still be ringing", self.refusal("check-out 202 --ignore-unreachable"))

    def test_a_removal_keeps_a_payment_that_arrives_later(self):
        self.desk.ctl("credit", "203", "--minutes", "2", "--force")
        dial(self.desk, "203")
        wait_in_sync(self.desk, self.rooms)
        self.desk.stop()
        self.rooms.ctl("credit", "203", "--minutes", "60")
        self.rooms.stop()
        self.desk.start()
        eventually(lambda: self.desk.ctl("phone", "203", "--remove", check=False).returncode == 0, 30, "it is removed")
        self.assertEqual(self.desk.ctl("--json", "phones").stdout, "")
        wait_in_sync(self.desk, self.rooms.start())
        self.assertEqual([credit(node, "203") for node in (self.desk, self.rooms)], [60, 60])
        self.assertEqual(json.loads(self.desk.ctl("--json", "phones").stdout)["phone"], "203")

    def test_the_next_stay_warns_of_calls_that_an_overridden_check_out_missed(self):
        def warning(node, phone):
            return node.ctl("bill", "--of", phone, "--stay", "this", check=False).stderr

        self.desk.ctl("credit", "203", "--minutes", "30", "--force")
        wait_in_sync(self.desk, self.rooms)
        for phone in "201", "202", "203":
            dial(self.rooms, phone)
        wait_in_sync(self.desk, self.rooms)
        self.desk.stop()
        for phone in "201", "203":
            dial(self.rooms, phone, 7)
        self.rooms.stop()
        self.desk.start()
        for phone in "201", "202", "203":
            eventually(lambda: self.desk.ctl("check-out", phone, "--ignore-unreachable", check=False).returncode == 0,
                       30, "it is checked out")
        self.desk.ctl("credit", "203", "--minutes", "20")
        wait_in_sync(self.desk, self.rooms.start())
        for node in self.desk, self.rooms:
            eventually(lambda: "missed calls" in warning(node, "201"), 30, "the stay warns")
            self.assertIn("took from this guest's credit: 7.", warning(node, "203"))
            self.assertNotIn("missed", warning(node, "202"))
        self.assertIn("took from this guest's credit: 7.", self.desk.ctl("check-out", "203").stderr)
        self.assertNotIn("missed", warning(self.desk, "203"))
        self.desk.ctl("check-out", "201", "--undo")
        self.assertIn("9 to bill", self.desk.ctl("check-out", "201").stdout)
        self.assertNotIn("missed", warning(self.desk, "201"))

    def test_the_advised_retry_of_an_undo_deletes_no_second_price(self):
        for price in "0.10", "0.20", "3":
            self.desk.ctl("price", "national", price, "EUR")
        self.desk.node_settings = "copies = 2"
        self.desk.reload()
        wait_in_sync(self.desk, self.rooms)
        with self.rooms.frozen():
            attempt = self.desk.ctl("price", "national", "--undo", check=False)
        wait_in_sync(self.desk, self.rooms)
        self.desk.ctl("price", "national", "--undo", "--since", re.search(r"--since (\S+):", attempt.stderr)[1],
                      check=False)
        self.assertEqual([json.loads(row)["price"] for row in self.desk.ctl("--json", "price").stdout.splitlines()],
                         ["0.10", "0.20"])


class Witness(FetchTest):
    def test_a_dead_witness_refuses_nothing(self):
        desk, rooms = self.pair()
        witness = self.machine("witness")
        Path(witness.conf).write_text(Path(witness.conf).read_text().replace("workers = 1", "workers = 0"))
        witness.launch().wait_log("recovered")
        eventually(lambda: witness.ctl("status", check=False).returncode == 0, 30, "the witness runs")
        self.join(witness, desk)
        dial(rooms, "202")
        wait_in_sync(desk, rooms, witness)
        witness.kill()
        self.assertIn("2 to bill", desk.ctl("check-out", "202").stdout)
        desk.ctl("check-out", "205")
        desk.restart()
        eventually(lambda: desk.status()["peers"]["connected"] == 1 and not desk.status()["catching_up"], 30,
                   "it serves")
        desk.ctl("check-out", "206")

"""Tests a merge with a prefix that 0.9.0 or a later release began or finished, in tests/released/prefixed-*.tar.xz.

`city` and `coast` both have a prepaid 201 with the id payment-1, a 202, and a guest in 203. On 3 February 2120, `coast`
joined with --merge --prefix b- --keep office,1001. Its January is only in its archive, and its December is too old for
a merge. The progress of a merge is a position in the sequence of a log's items, so their order must stay.

invited     before the join: `city` has an open invitation and its inventory
staged      the log is not yet set aside
bills       interrupted within the archived calls, with a backup of each node
finished    with a later call, and a backup of each node"""

import json
import os
import shutil
from pathlib import Path
from unittest import mock

from support.harness import eventually
from support.phones import dial_out
from support.released_nodes import ReleasedNodesTest, also_for_later_releases

# Each phone's prepaid minutes and minutes to bill in January.
BILL = [("1001", 0, 32), ("201", 100, 0), ("202", 0, 200), ("203", 0, 400), ("b-201", 1, 0), ("b-202", 0, 2),
        ("b-203", 0, 4)]
PREPAID = [("201", -900), ("b-201", -91), ("office", -50)]
SMS = "report sms --month 2120-01 --by month", "of", "amount"


class FinishedMerge:
    kind, release = "prefixed", "0.9.0"
    addresses = {"city": 45, "coast": 46}
    now = 2120, 2, 3, 12, 30, 0
    january = [*BILL, (None, 101, 638)]
    merged = 9, 619  # notes and entries
    sms_before_interruption = 500

    def sites(self, stage):
        self.unpack(stage)
        return (self.member(f"{stage}/city").start(),
                self.member(f"{stage}/coast", f"archive = {self.folder}/{stage}/coast/archive", "1d").start())

    def bill(self, node, backup=False):
        return self.rows(node, "bill --month 2120-01", "of", "prepaid", "to_bill", backup=backup)

    def resume(self, coast):
        merged = json.loads(coast.ctl("--json", "cluster", "join", "--merge", "--no-install").stdout)["merged"]
        self.assertEqual((merged["notes"], merged["entries"]), self.merged)

    def assertMerged(self, city, stay=20):
        eventually(lambda: self.bill(city) == (0, self.january) and city.total("tickets") == 7, 30,
                   "the data arrives")
        self.assertEqual(self.rows(city, *SMS), (0, [("b-203", 600)]))
        self.assertEqual(self.rows(city, "bill --month 2119-12", "to_bill"), (4, [(0,)]))
        self.assertEqual([self.rows(city, f"stays {room}", "to_bill")[1] for room in ("203", "b-203")],
                         [[(400,), (0,)], [(stay,), (0,)]])
        self.assertEqual(self.rows(city, "phones --locked", "phone"), (0, [("b-202",)]))
        self.assertEqual(self.rows(city, "quotas prepaid", "of", "total"), (0, PREPAID))
        city.ctl("verify")

    def assertPaymentsAreKnown(self, city):
        for key, amount in ("201", -1000), ("b-201", -100), ("office", -50):
            payment = f"add prepaid {amount} --of {key} --per none --id payment-1 --reason paid"
            self.assertEqual(self.rows(city, payment, "repeat", "total"), (0, [(True, dict(PREPAID)[key])]))

    def test_a_finished_merge_keeps_the_bills_locks_and_allowances_of_both_sites(self):
        city, coast = self.sites("finished")
        self.assertMerged(city, stay=148)
        self.assertPaymentsAreKnown(city)
        self.assertEqual(self.bill(coast), (0, self.january))
        rules = {"MONTHLY_MINUTES": "0,202=500", "SITE": "b-"}
        self.assertEqual([dial_out(coast, phone, rules) for phone in ("202", "204", "206")],
                         ["locked", "allowed", "no-minutes"])
        self.assertEqual(dial_out(city, "202", rules | {"SITE": ""}), "allowed")

    def test_a_stored_inventory_refuses_shared_phones_and_its_token_stays_valid(self):
        city, coast = self.sites("invited")
        token = Path(coast.folder, "invitation").read_text(encoding="ascii").strip()
        self.assertIn("phone 201", coast.join(token, "--merge", code=1))
        self.assertEqual(coast.status()["old_logs"], [])
        # The command's own clock decides which archived calls it carries.
        with mock.patch.dict(os.environ, coast.env):
            coast.join(token, "--merge", "--prefix", "b-", "--keep", "office,1001")
        self.assertMerged(city)


class InterruptedMerge:
    def test_backups_have_the_merged_bill_or_declare_that_it_is_incomplete(self):
        self.unpack("bills", "finished")
        for name in self.addresses:
            interrupted, node = self.member(f"bills/{name}"), self.member(f"finished/{name}")
            self.assertEqual(self.bill(interrupted, backup=True)[0], 4)
            self.assertEqual(self.bill(node, backup=True), (0, self.january))
            shutil.rmtree(node.state)
            node.ctl("restore", f"{node.folder}/backup", "--skip", "0")
            self.assertEqual(self.rows(node, "quotas prepaid", "of", "total"), (0, PREPAID))

    def test_a_merge_resumes_a_month_later_with_its_stored_prefix_keys_and_date(self):
        self.now = 2120, 3, 5, 12, 0, 0
        city, coast = self.sites("bills")
        eventually(lambda: self.rows(city, *SMS) == (4, [("b-203", self.sms_before_interruption)]), 30,
                   "the merged part is reported")
        self.assertIn("begun with the prefix b-", coast.cluster("join", "--merge", "--prefix", "c-", "--no-install",
                                                                code=1))
        self.resume(coast)
        self.assertMerged(city)

    def test_a_staged_merge_is_completed_with_its_prefix(self):
        city, coast = self.sites("staged")
        eventually(lambda: (coast.status()["nodes"] or {}).get("to_merge"), 30, "the merge is pending")
        self.resume(coast)
        self.assertMerged(city)
        self.assertPaymentsAreKnown(city)


class ReleasedPrefixes(InterruptedMerge, FinishedMerge, ReleasedNodesTest):
    pass


class WithLabels:
    """Here `coast` also has labels, and its 206 has paid for a call from the quota `card`."""

    release = "0.10.0"
    january = [*BILL, ("b-206", 12, 0), (None, 113, 638)]
    merged = 12, 622
    sms_before_interruption = 497

    def assertMerged(self, city, stay=20):
        super().assertMerged(city, stay)
        self.assertEqual(self.rows(city, "notes phone-labels", "of", "value"),
                         (0, [("201", "City suite"), ("b-201", "Coast suite"), ("b-202", "New"),
                              ("b-299", "Never called")]))


@also_for_later_releases(until="0.11.0")
class PrefixesWithLabels(WithLabels, ReleasedPrefixes):
    pass


@also_for_later_releases
class FinishedPrefixes(WithLabels, FinishedMerge, ReleasedNodesTest):
    release = "0.12.0"

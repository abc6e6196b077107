"""The locks of a joining machine stay in force throughout `tallyctl cluster join --merge`."""

import itertools
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from support.harness import eventually
from support.merging_sites import RULES, MergeTest, dial, manual_steps
from support.phones import lock, request_ruling
from support.timed_nodes import wait_in_sync

LOCKED = ["403", "404", "Desk", "0305550199"]


def ruling(node, phone):
    """Without a ruling, this reads the lock file, as the dialplan does."""
    results = request_ruling(node, "@check", (f"phone={phone}", "route=national", "dialed=030"), RULES)
    return results.get("TALLY_RULING", "locked" if is_listed(node, phone) else "offline")


def is_listed(node, phone):
    return bool(re.search(rf"(?mi)^(phone|number)-{phone}=1$", Path(f"{node.state}.locks", "locks.conf").read_text()))


class Locks(MergeTest):
    def sites(self):
        office, branch = super().sites()
        branch.ctl("lock", "Desk", "--force")
        for phone in "404", "0305550199":
            lock(branch, phone)
        return office, branch

    def stop_merge(self):
        office, branch = self.sites()
        branch.use("minutes", "201", 3)
        self.join(branch, office, "--merge", code=1, compares=False)
        return office, branch

    def assertLocked(self, node):
        self.assertEqual({phone: (ruling(node, phone), is_listed(node, phone)) for phone in LOCKED},
                         dict.fromkeys(LOCKED, ("locked", True)))

    def test_no_locked_phone_calls_during_a_merge(self):
        office, branch = self.sites()
        with ThreadPoolExecutor() as pool:
            join = pool.submit(self.join, branch, office, "--merge")
            for phone in itertools.takewhile(lambda _: not join.done(), itertools.cycle(LOCKED)):
                self.assertEqual((phone, ruling(branch, phone), is_listed(branch, phone)), (phone, "locked", True))
            join.result()
        eventually(lambda: not Path(branch.file("former-locks")).exists(), 20, "the saved locks are deleted")

    def test_a_stopped_merge_keeps_the_locks_and_the_rules_at_its_own_node(self):
        office, branch = self.stop_merge()
        self.assertLocked(branch)
        self.assertEqual([dial(branch, "401", 100), dial(branch, "401"), dial(office, "403")],
                         ["allowed", "no-minutes", "allowed"])
        branch.stop()
        branch.start().ctl("lock", "406", "--force")
        self.assertLocked(branch)
        self.join(branch, None, "--merge", "--force")
        wait_in_sync(office, branch)
        self.assertEqual([ruling(office, phone) for phone in LOCKED], ["locked"] * len(LOCKED))

    def test_a_lock_can_be_lifted_once_the_cluster_has_it(self):
        _, branch = self.stop_merge()
        branch.ctl("lock", "403", "--force")
        branch.ctl("unlock", "403")
        branch.stop()
        branch.start()
        self.assertEqual([ruling(branch, phone) for phone in ("403", "404")], ["allowed", "locked"])

    def test_calling_off_the_merge_ends_the_locks(self):
        _, branch = self.stop_merge()
        self.join(branch, None, "--add")
        self.assertEqual(ruling(branch, "403"), "allowed")
        eventually(lambda: not is_listed(branch, "403"), 20, "the file lacks the lock")

    def test_the_manual_keeps_a_phone_locked_while_it_gets_a_prefix(self):
        office, branch = self.site("office"), self.site("branch")
        dial(office, "102")
        dial(branch, "101")
        lock(branch, "102")
        for command in manual_steps("Sites with the same extensions")[2]:
            branch.ctl(*command)
        self.assertEqual([dial(branch, phone, site="b-") for phone in ("102", "101")], ["locked", "allowed"])
        self.join(branch, office, "--merge", "--prefix", "b-")
        self.assertEqual([dial(branch, "102", site="b-"), dial(branch, "102")], ["locked", "allowed"])
        branch.ctl("unlock", "b-102")
        self.assertEqual(dial(branch, "102", site="b-"), "allowed")

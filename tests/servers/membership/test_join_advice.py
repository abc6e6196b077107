"""What `cluster join` and `gaps` advise after a merge or a restore is true, and bills no call twice."""

from support.harness import call, eventually
from support.merging_sites import PAYMENT, MergeTest, bill, credit, dial, rows
from support.recorded_gaps import dismiss, gaps, run_commands
from support.shifted_clock import HOUR
from support.timed_nodes import wait_in_sync

ONLY_UNLISTED = "That refuses a call which the bill has"


class Advice(MergeTest):
    def restore(self, node, backup):
        self.clock.elapse(HOUR)
        node.stop()
        node.restore(backup)
        node.start()

    def test_the_gap_of_a_merge_leaves_nothing_to_bill(self):
        office, branch = self.sites()
        call(branch, "limit", ["trunk1=4"])
        said = self.join(branch, office, "--merge")
        self.assertIn("does not affect bills", gaps(branch, "join")[0]["remedy"])
        self.assertIn("Take a new backup", said)
        later = self.site("later")
        self.join(later, branch)
        eventually(lambda: [gap["cause"] for gap in gaps(later)] == ["join"])
        self.assertIn("does not affect bills", gaps(later)[0]["remedy"])
        # The first join may have ended before the gap arrived.
        self.assertIn("do not affect bills", self.join(later, branch))
        wait_in_sync(office, branch, later)
        self.assertEqual((bill(branch), bill(later)), ((120, 0), (120, 0)))

    def test_calls_that_a_peer_has_returned_after_a_restore_are_not_billed_again(self):
        first, second = self.site("first"), self.site("second")
        first.use("minutes", "201", 1)
        backup = first.back_up("--history", "yes")
        self.join(second, first)
        first.use("minutes", "201", 10)
        wait_in_sync(first, second)
        self.restore(first, backup)
        self.join(first, second)
        wait_in_sync(first, second)
        self.assertEqual(bill(first), (11, 4))
        self.assertIn(ONLY_UNLISTED, gaps(first, "restore")[0]["remedy"])
        self.assertIn("unless a peer has returned it", first.ctl("report", "minutes", check=False).stderr)
        self.assertIn(10, [row.get("amount") for row in rows(first, "statement minutes --of 201")])
        dismiss(first, "restore")
        self.assertEqual(bill(first), (11, 0))

    def test_the_remedy_of_a_restore_does_not_bill_prepaid_calls_again(self):
        node = self.site("pbx")
        node.ctl(*PAYMENT)
        backup = node.back_up("--history", "yes")
        dial(node, "401", 10)
        dial(node, "405", 40)
        node.kill()
        node.restore(backup, keep_old=True)
        gap, = gaps(node.start(), "restore")
        self.assertIn("An added call is to bill, so take no credit for it", gap["remedy"])
        self.assertRegex(run_commands(node, gap)[-1].stdout, r"(?m)^total +50 +40 +10$")

    def test_a_join_that_leaves_calls_behind_does_not_claim_all_history(self):
        office, branch = self.sites()
        said = self.join(branch, office, "--add")
        self.assertIn("history has gaps", said)
        self.assertNotIn("from the beginning", said)
        self.assertEqual(bill(branch), (60, 4))

    def restored_to_before_its_merge(self):
        office, branch = self.sites()
        backup = branch.back_up("--history", "yes")
        self.join(branch, office, "--merge")
        wait_in_sync(office, branch)
        self.restore(branch, backup)
        branch.use("minutes", "401", 3)
        return office, branch

    def test_join_does_not_promise_to_merge_a_log_again(self):
        office, branch = self.restored_to_before_its_merge()
        said = self.join(branch, office, code=1)
        self.assertRegex(said, "needs an option.*already has part.*--merge to bring only.*old/")
        self.assertNotRegex(said, "stays and bills|without --merge|on no bill")
        self.assertNotIn("not affect bills", self.join(branch, office, "--merge"))
        wait_in_sync(office, branch)
        self.assertEqual((bill(office), credit(office)), ((120, 4), 480))
        for node, cause in (branch, "join"), (office, "unmerged"):
            self.assertIn(ONLY_UNLISTED, gaps(node, cause)[0]["remedy"])

    def test_join_names_that_exception_where_it_cannot_compare(self):
        office, branch = self.restored_to_before_its_merge()
        self.assertIn("brings only its counters", self.join(branch, office, code=1, compares=False))
        office.ctl("cluster", "remove", "branch")
        self.assertRegex(self.join(branch, office, code=1), "was removed.*before its merge.*only its counters")

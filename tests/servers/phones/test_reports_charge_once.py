"""A report changes its totals once: through the undo of a check-out, and through a merge."""

from support.growing_bills import LEASE_S, GrowingBillsTest
from support.leased_calls import MINUTES, PREPAID, LeasedCall, listed_calls
from support.merging_sites import rows, totals
from support.releases import last_release_programs
from support.shifted_clock import HOUR
from support.timed_nodes import wait_in_sync


class Undo(GrowingBillsTest):
    def force_check_out(self, node, calls):
        node.ctl("credit", "201", "--minutes", "100", "--force")
        running = [LeasedCall(node, "201", MINUTES, PREPAID) for _ in range(calls)]
        running[0].renew(10)
        node.ctl("check-out", "201", "--force")
        self.clock.elapse(LEASE_S)
        for call in running:
            call.report(110)
        self.assertEqual((totals(node, PREPAID).get("201", 0), totals(node, "minutes").get("201", 0)), (0, 0))
        return running

    def test_it_charges_the_reports_that_arrived_after_a_forced_check_out(self):
        node = self.pbx()
        calls = self.force_check_out(node, 40)  # They are more than the steps that a request may take.
        for _ in range(2):
            node.ctl("check-out", "201", "--undo")
            calls[0].report(110)
            self.assertEqual((totals(node, PREPAID), totals(node, "minutes")), ({"201": -20}, {"201": 80}))
            self.assertEqual(listed_calls(node), [("201", 0, None)] * 40)
            self.assertEqual(rows(node, "report minutes --of 201")[-1]["amount"], 80)
            node.stop()
            node.start()
        self.assertRegex(self.check_out(node, "201"), r"\b0 to bill")

    def test_the_last_release_has_the_same_totals(self):
        node = self.pbx()
        self.force_check_out(node, 1)
        node.ctl("check-out", "201", "--undo")
        node.stop()
        node.programs = last_release_programs()
        node.start()
        self.assertEqual((totals(node, PREPAID), totals(node, "minutes")), ({"201": -98}, {"201": 2}))
        self.assertEqual(listed_calls(node), [("201", 0, None)])


class Merge(GrowingBillsTest):
    def test_a_retry_after_a_merge_charges_neither_sites_phone(self):
        office, branch = self.pbx("office"), self.site("branch")
        office.ctl("credit", "201", "--minutes", "50", "--force")
        branch.ctl("credit", "201", "--minutes", "30", "--force")
        call = LeasedCall(branch, "201", MINUTES, PREPAID)
        call.report(420)
        self.join(branch, office, "--merge", "--prefix", "b-", "--force")
        wait_in_sync(office, branch)
        self.clock.elapse(HOUR)
        for node in branch, office:
            call.report(420, ago=HOUR, node=node)
        wait_in_sync(office, branch)
        self.assertEqual(totals(office, PREPAID), {"201": -50, "b-201": -23})
        self.assertEqual(totals(office, "minutes"), {"b-201": 7})
        self.assertEqual(listed_calls(office), [("b-201", 0, None)])


class EmptyLog(GrowingBillsTest):
    def test_the_first_call_of_a_new_node_gets_an_estimate(self):
        node = self.site("new")
        LeasedCall(node, "201").renew(0)
        self.clock.elapse(LEASE_S)
        self.assertEqual(listed_calls(node), [("201", 1, "estimated")])

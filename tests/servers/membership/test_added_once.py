"""`tallyctl cluster join` adds no count twice, even if it reaches the cluster by two ways."""

from support.harness import call
from support.merging_sites import MergeTest, bill, dial, reconfigure, rows
from support.timed_nodes import wait_in_sync

LEFT = "cannot tell which.*tallyctl -d"


def tickets(node):
    return sum(row["total"] for row in rows(node, "counters") if row["name"] == "tickets")


class AddedOnce(MergeTest):
    def counting_site(self, name, amount):
        node = self.site(name)
        node.ctl("count", "tickets", "--by", str(amount))
        return node

    def pair(self):
        """Returns two nodes whose logs have the same 100 tickets."""
        first, second = self.counting_site("first", 100), self.site("second")
        self.join(second, first)
        return first, second

    def test_a_cluster_passes_on_what_it_has_added(self):
        first, second = self.pair()
        branch, office = self.counting_site("branch", 10), self.counting_site("office", 1)
        self.join(first, branch, "--add")
        wait_in_sync(first, branch)
        for node in branch, second, first:
            self.join(node, office, "--add")
            self.assertEqual(tickets(node), 111)

    def test_counts_that_both_clusters_have_added_are_left_but_the_merge_completes(self):
        first, second = self.pair()
        branch, office = self.counting_site("branch", 10), self.counting_site("office", 1)
        self.join(first, branch, "--add")
        self.join(second, office, "--add")
        dial(branch, "401", 7)
        self.assertRegex(self.join(branch, office, "--merge", code=1), f"{LEFT} .*/merged-")
        self.assertEqual((tickets(branch), bill(branch, "--of", "401")[0]), (101, 7))

    def test_a_cluster_does_not_get_its_own_counts_back(self):
        first, second = self.pair()
        branch = self.counting_site("branch", 10)
        self.join(second, branch, "--add")
        first.ctl("cluster", "remove", "second", "--force")
        self.assertRegex(self.join(branch, first, "--add", code=1), f"{LEFT} .*/old")
        self.assertEqual(tickets(branch), 100)

    def test_counts_are_not_added_again_after_their_node_was_removed_halfway(self):
        first, second = self.pair()
        office = self.site("office")
        for i in range(20):
            call(first, "count", (f"z{i}",))
        reconfigure(first, "[node]", "[log]\ncounters = 10\n[node]")
        wait_in_sync(first, second)
        self.assertIn("again to resume", self.join(first, office, "--add", code=1))
        office.ctl("cluster", "remove", "first")
        second.ctl("count", "tickets")
        self.assertRegex(self.join(second, office, "--add", code=1), LEFT)
        self.assertEqual(tickets(second), 100)

"""Runs sequences of administrative operations and faults on real nodes in network namespaces, while callers count.

After each sequence, following the advice of `tallyctl status` must end in one cluster that reports OK. No FINAL number
may have been repeated without a warning, and every acknowledged count that a disk still had must be present once.

Long runs draw TALLY_SEQUENCES sequences from consecutive seeds, starting at TALLY_SEED. They mostly wait, so use -n."""

import os
import time

import pytest

from support.harness import SEED
from support.joined_cluster import JoinTest
from support.models.administered_cluster import AdministeredNode, Administrator, describe, poll
from support.models.count_ledger import Ledger
from support.models.operation_sequences import Sequence, Step, draw
from support.netns import Net

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.full_suite]

FIXED = Sequence(machines=2, members=2, steps=[
    Step("take_image", (1, "image"), 2), Step("back_up", (2, "backup")), Step("stop", (2,)),
    Step("start_image", (1, "image"), 5), Step("start", (2,)), Step("repair"), Step("restore_backup", (2, "backup")),
    Step("slow", (2,), 1), Step("remove", (2, 1)), Step("kill", (2,))])


class RandomOperations(JoinTest):
    def run_sequence(self, sequence, title):
        net, ledger = Net(sequence.machines), Ledger()
        self.addCleanup(net.close)
        for host in net.hosts:
            name = f"n{host.number + 1}"
            self.nodes.append(AdministeredNode(os.path.join(self.folder, name), name, host.address, 4574, host=host))
        administrator = Administrator(net, self.nodes, ledger)
        print(f"{title}: {sequence.machines} machines, {sequence.members} of them in the cluster", *sequence.steps,
              sep="\n  ")
        try:
            administrator.form_cluster(sequence.members)
            for step in [*sequence.steps, Step("repair", pause_s=0)]:
                administrator.perform(step)
                ledger.check_final_numbers()
            self.check_result(administrator.members, ledger)
        finally:
            for node in self.nodes:
                node.close()
            ledger.stop_calls()
            print("History:", *administrator.history, sep="\n")

    def check_result(self, nodes, ledger):
        repaired = time.monotonic()
        ledger.start_burst()
        if not poll(lambda: all(ledger.has_final(node, repaired) for node in nodes), 90):
            self.fail(f"status is OK, but callers get no FINAL numbers:\n{describe(nodes)}")
        ledger.stop_calls()
        ledger.check_final_numbers()

        def common_totals():
            first, *others = [node.totals() for node in nodes]
            return first if all(other == first for other in others) else None
        totals = poll(common_totals, 60, 0.5)
        self.assertTrue(totals, "the nodes' totals do not converge")
        ledger.check_totals(totals)

    def test_a_fixed_sequence_keeps_the_guarantees(self):
        self.run_sequence(FIXED, "The fixed sequence")


def drawn_test(seed):
    @pytest.mark.long
    def test(self):
        self.run_sequence(draw(seed), f"TALLY_LONG=1 TALLY_SEED={seed} TALLY_SEQUENCES=1")
    return test


for index in range(int(os.environ.get("TALLY_SEQUENCES", 8))):
    setattr(RandomOperations, f"test_drawn_sequence_{index:03}_keeps_the_guarantees", drawn_test(SEED + index))

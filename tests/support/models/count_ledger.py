"""Places calls during test_random_operations.py, and checks the results against deploy/docs/guarantees.md.

Each caller increments the shared counter `hits`, and then a counter of its own, its receipt. Totals are all that
survives `join --add`, so the receipts are what shows which counts a disk holds, and whether one was added twice."""

import collections
import dataclasses
import itertools
import math
import threading
import time

from support.cluster_callers import CallResult, ask

# Calls cause most of the test's CPU use, so they are frequent only just after an event. Every number is recorded, so
# that even a slow trickle exposes a repeated range of numbers.
PAUSE_S, BURST_S, QUIET_PAUSE_S = 0.4, 1.5, 3
CONNECT_S = 10  # Nodes may notice this much earlier or later than the test that they can reach each other.


@dataclasses.dataclass
class Entry:
    hit: CallResult
    receipt: str
    in_cluster: bool  # False if the node had yet to join, so that it numbered its calls independently.
    acknowledged: bool = False  # The receipt was counted.
    may_repeat: bool = False  # No member's disk held the count after a disk was lost, or after a command that warned.


class Ledger:
    def __init__(self):
        self.entries, self.started = [], time.monotonic()
        self.destroyed = set()  # receipts whose last copy was on a disk that the test replaced
        self.skipped = 0  # the sum of all `restore --skip`
        self._warnings = []  # [node, start, end]: a command warned that this node may issue duplicate numbers
        self._stale_quorums = []  # [receipts that the quorum has missed, start, end]
        self._burst_started = self.started
        self._serials, self._stop, self._threads = itertools.count(), threading.Event(), {}

    def start_calls(self, node):
        if node not in self._threads:
            self._threads[node] = threading.Thread(target=self._call_loop, args=(node,))
            self._threads[node].start()

    def start_burst(self):
        self._burst_started = time.monotonic()

    def stop_calls(self):
        self._stop.set()
        for thread in self._threads.values():
            thread.join()

    def _call_loop(self, node):
        called = 0
        while not self._stop.wait(PAUSE_S):
            now = time.monotonic()
            if not node.is_running() or (now - self._burst_started > BURST_S and now - called < QUIET_PAUSE_S):
                continue
            called = now
            in_cluster = node.has_joined
            entry = Entry(ask(node, "hits", "wait=1s"), f"receipt-{node.name}-{next(self._serials)}", in_cluster)
            self.entries.append(entry)
            if entry.hit.number is not None:
                entry.acknowledged = ask(node, entry.receipt, "wait=0s").number is not None

    def receipts(self, node=None, since=0):
        """Return the acknowledged receipts of one node or all, from calls that started after `since`."""
        return {entry.receipt for entry in list(self.entries)
                if entry.acknowledged and node in (None, entry.hit.node) and entry.hit.started > since}

    def has_final(self, node, since):
        return any(e.hit.node is node and e.hit.started > since and e.hit.is_final for e in list(self.entries))

    def allow_repeats_except(self, receipts, before=math.inf):
        for entry in list(self.entries):
            entry.may_repeat |= entry.receipt not in receipts and entry.hit.started < before

    def begin_stale_quorum(self, known):
        """Until end_stale_quorums(), let calls repeat the number of an earlier one whose receipt is not `known`."""
        missed = {entry.receipt for entry in list(self.entries)} - known
        self._stale_quorums.append([missed, time.monotonic() - CONNECT_S, math.inf])

    def end_stale_quorums(self):
        for quorum in self._stale_quorums:
            quorum[2] = min(quorum[2], time.monotonic() + CONNECT_S)

    def begin_warning(self, node, since):
        self._warnings.append([node, since, math.inf])

    def end_warning(self, node):
        for warning in self._warnings:
            if warning[0] is node:
                warning[2] = min(warning[2], time.monotonic())

    def _is_excused(self, entry):
        return entry.may_repeat or any(node is entry.hit.node and entry.hit.ended > start and entry.hit.started < end
                                       for node, start, end in self._warnings)

    def _is_from_stale_quorum(self, first, repeat):
        return any(first.receipt in missed and repeat.hit.ended > start and repeat.hit.started < end
                   for missed, start, end in self._stale_quorums)

    def _describe(self, entry):
        return f"{entry.hit.node.name} at {entry.hit.ended - self.started:.1f} s"

    def check_final_numbers(self):
        heard = collections.defaultdict(list)
        for entry in list(self.entries):
            if entry.in_cluster and entry.hit.is_final and not self._is_excused(entry):
                heard[entry.hit.number].append(entry)
        repeated = [f"{number} from {self._describe(first)} and {self._describe(repeat)}"
                    for number, calls in heard.items() for first, repeat in itertools.combinations(calls, 2)
                    if not self._is_from_stale_quorum(first, repeat)]
        assert not repeated, f"{len(repeated)} FINAL numbers were repeated without a warning: {repeated[:5]}"

    def check_totals(self, totals):
        """Check the totals of a cluster that every machine has joined. Calls must have stopped."""
        doubled = sorted(name for name, total in totals.items() if name != "hits" and total != 1)
        assert not doubled, f"{len(doubled)} counts were applied more than once: {doubled[:10]}"
        lost = sorted(self.receipts() - self.destroyed - set(totals))
        assert not lost, f"{len(lost)} acknowledged counts were lost although a disk had them: {lost[:10]}"
        least = sum(entry.receipt in totals for entry in self.entries)
        most = sum(entry.hit.status != "UNAVAILABLE" for entry in self.entries) + self.skipped
        assert least <= totals["hits"] <= most, f"the total of hits is {totals['hits']}, expected {least} to {most}"

"""Invariants that the call results of a Crowd (the load generator in cluster_callers.py) and the nodes' logs must
satisfy after a run, whatever faults occurred."""

import collections
import json
import os
import threading
import time

from support.cluster import Cluster
from support.cluster_callers import COUNTERS, SONGS
from support.harness import LONG, SLOW


def counts_of(node):
    """Return the entries in the node's log, as printed by `tallyctl --json log`."""
    return [json.loads(line) for line in node.ctl("--json", "log").stdout.splitlines()]


def lost_counts(node, wiped):
    """Return the counts in `wiped` that are missing from the node's log, and so existed only on the wiped disks."""
    held = {(count["stream"], count["id"]) for count in counts_of(node)}
    return [count for count in wiped if (count["stream"], count["id"]) not in held]


class SyncLatencyProbe:
    """Times a short sleep plus fdatasync() in a loop, to measure the delay that the disk and machine load impose on any
    call."""

    def __init__(self, folder):
        self._path, self._samples, self._stop = os.path.join(folder, "synced"), [], threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def _run(self):
        with open(self._path, "wb") as file:
            while not self._stop.is_set():
                started = time.monotonic()
                self._stop.wait(0.05)
                file.write(bytes(4096))
                file.flush()
                os.fdatasync(file.fileno())
                self._samples.append((started, time.monotonic()))

    def finish(self):
        self._stop.set()
        self._thread.join()

    def slowest(self, started, ended):
        """Return the duration, in seconds, of the slowest sample that overlaps this interval."""
        return max((b - a for a, b in self._samples if a < ended and b > started), default=0)


class InvariantTest(Cluster):
    def assert_final_numbers_unique(self, crowd, nodes, others=(), lost=()):
        """Assert that no FINAL (cluster-wide unique) number went to two callers, and that no caller got two. `others`
        holds the results of additional callers, one call each. Callers whose counts are in `lost`, the counts destroyed
        with a wiped disk, may have been given a second number."""
        recipients, numbers = collections.defaultdict(dict), collections.defaultdict(dict)
        for tag, answer in [*crowd.answers(), *enumerate(others)]:
            if answer.is_final:
                numbers[tag].setdefault(answer.number, answer)
                # A repeat voter gets the original number, which may belong to a different counter.
                if not answer.repeat or answer.counter not in SONGS:
                    recipients[answer.counter, answer.number].setdefault(tag, answer)
        for count in lost:
            numbers.pop(count["tag"], None)
        for what, heard in (("FINAL numbers that several callers heard", recipients),
                            ("callers who heard several FINAL numbers", numbers)):
            self.assert_no_callers(crowd, what, {key: some.values() for key, some in heard.items() if len(some) > 1})
        for node in nodes:
            report = json.loads(node.ctl("--json", "verify", check=False).stdout)
            self.assertTrue(report["good"], f"{node.name}: {report}")
        print(f"{len(crowd.callers)} callers, {len(recipients)} FINAL numbers")
        self.assertGreater(len(recipients), 20, "enough calls went well")

    def assert_all_were_counted_once(self, crowd, nodes, lost=()):
        """Assert that no caller was lost or counted twice. The nodes must already have converged, and the first node's
        log must hold every count except those in `lost`, which were destroyed with a wiped disk."""
        counts, lost = ([count for count in some if count["counter"] in COUNTERS]
                        for some in (counts_of(nodes[0]), lost))
        held = {count["tag"] for count in counts + lost}
        self.assert_no_callers(crowd, "callers who heard a number and are in no log",
                               {tag: [answer] for tag, answer in crowd.answers()
                                if answer.number is not None and tag not in held})
        # If etcd loses its data, counts still waiting for a number never get one, and such a caller may be counted on
        # two nodes. So look for duplicates only among counts that have a number.
        numbered = collections.Counter()
        for count in counts:
            if "op" in count or count["final"] is not None:
                numbered[count["id"]] += count["amount"]
        twice = [count for count in counts if count["counter"] == "load" and numbered[count["id"]] > 1]
        self.assertEqual(twice, [], "callers who were counted twice")
        # Identify voters by the tag that the test gave each caller: during an upgrade, two nodes may derive different
        # ids for the same voter.
        for what, counters, key in (("callers", ["load"], "id"), ("voters", SONGS, "tag")):
            most = {count[key] for count in counts if count["counter"] in counters and "op" not in count}
            least = most - {count[key] for count in lost}
            total = sum(nodes[0].total(counter) for counter in counters)
            print(f"{len(most)} {what} were counted, and the total is {total}")
            self.assertGreaterEqual(total, len(least), f"some {what} are missing")
        self.assertLessEqual(total, len(most), "some voters were counted twice")

    def assert_all_calls_answered(self, crowd, syncs, lost=()):
        """Assert that every call got a response, in long runs within its timeout, except calls to a node that was
        deliberately disrupted. A caller whose first count was destroyed with a wiped disk (`lost`) may get the
        status UNKNOWN on a retry, since no node has its number."""
        silent, slow, longest, lost_tags = {}, {}, 0, {count["tag"] for count in lost}
        for tag, answer in crowd.answers():
            if crowd.is_excused(answer):
                continue
            if answer.status == "" or (answer.number is None and "late=provisional" in answer.words and
                                       not (answer.status == "UNKNOWN" and tag in lost_tags)):
                silent[tag] = [answer]
            overrun = answer.ended - answer.started - answer.wait
            longest = max(longest, overrun)
            if overrun > 0.5 * SLOW and overrun > 0.5 * SLOW + 5 * syncs.slowest(answer.started, answer.ended):
                slow[tag] = [answer]
        print(f"the longest wait beyond what the caller said: {longest:.2f} s")
        self.assert_no_callers(crowd, "callers who heard no number", silent)
        if LONG:  # a bound on latency
            self.assert_no_callers(crowd, "callers who waited for too long", slow)

    def assert_no_callers(self, crowd, what, callers):
        """Fail with the message `what` unless `callers`, a dict of offending callers and their results, is empty."""
        lines = [f"{tag}: " + "; ".join(map(crowd.describe, results)) for tag, results in list(callers.items())[:10]]
        self.assertEqual(len(callers), 0, "\n".join([what, *lines]))

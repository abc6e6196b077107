"""What has to be true of a Crowd's answers and of the nodes' counts in the end, whatever happened meanwhile."""

import collections
import json
import os
import threading
import time

from cluster import Cluster
from harness import SLOW
from cluster_callers import COUNTERS, SONGS


def counts_of(node):
    """What the node's log has, as tallyctl log shows it."""
    return [json.loads(line) for line in node.ctl("--json", "log").stdout.splitlines()]


def lost_counts(node, wiped):
    """What only disks that were lost had, of all that they had."""
    held = {(count["stream"], count["id"]) for count in counts_of(node)}
    return [count for count in wiped if (count["stream"], count["id"]) not in held]


class Syncs:
    """How long the disk, and a busy machine, take for a little work: what no caller can be spared."""

    def __init__(self, folder):
        self._path, self._took, self._over = os.path.join(folder, "synced"), [], threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def _run(self):
        with open(self._path, "wb") as file:
            while not self._over.is_set():
                begun = time.monotonic()
                self._over.wait(0.05)
                file.write(bytes(4096))
                file.flush()
                os.fdatasync(file.fileno())
                self._took.append((begun, time.monotonic()))

    def finish(self):
        self._over.set()
        self._thread.join()

    def slowest(self, begun, ended):
        """The longest one in this time, in seconds."""
        return max((b - a for a, b in self._took if a < ended and b > begun), default=0)


class Sums(Cluster):
    def assert_no_number_came_twice(self, crowd, nodes, others=(), lost=()):
        """`others` are answers of further callers, who called once each. Of `lost` counts nobody may know any more."""
        said, numbers = collections.defaultdict(dict), collections.defaultdict(dict)
        for tag, answer in [*crowd.answers(), *enumerate(others)]:
            if answer.is_final:
                numbers[tag].setdefault(answer.number, answer)
                # A voter who calls again hears his first number, which may be that of another counter.
                if not answer.repeat or answer.counter not in SONGS:
                    said[answer.counter, answer.number].setdefault(tag, answer)
        for count in lost:
            numbers.pop(count["tag"], None)
        for what, heard in (("FINAL numbers that several callers heard", said),
                            ("callers who heard several FINAL numbers", numbers)):
            self.assert_nobody(crowd, what, {key: some.values() for key, some in heard.items() if len(some) > 1})
        for node in nodes:
            report = json.loads(node.ctl("--json", "verify", check=False).stdout)
            self.assertTrue(report["good"], f"{node.name}: {report}")
        print(f"{len(crowd.callers)} callers, {len(said)} FINAL numbers")
        self.assertGreater(len(said), 20, "enough calls went well")

    def assert_all_were_counted_once(self, crowd, nodes, lost=()):
        """The nodes have the same totals, and the first one's log has all counts but the `lost` ones."""
        counts, lost = ([count for count in some if count["counter"] in COUNTERS]
                        for some in (counts_of(nodes[0]), lost))
        held = {count["tag"] for count in counts + lost}
        self.assert_nobody(crowd, "callers who heard a number and are in no log",
                           {tag: [answer] for tag, answer in crowd.answers()
                            if answer.number is not None and tag not in held})
        # If etcd loses its data, a count that has no number yet never gets one. Such a caller may count at two nodes.
        numbered = collections.Counter()
        for count in counts:
            if "op" in count or count["final"] is not None:
                numbered[count["id"]] += count["amount"]
        twice = [count for count in counts if count["counter"] == "load" and numbered[count["id"]] > 1]
        self.assertEqual(twice, [], "callers who were counted twice")
        # During an upgrade two nodes may know a voter by two ids. His tag is one.
        for what, counters, key in (("callers", ["load"], "id"), ("voters", SONGS, "tag")):
            most = {count[key] for count in counts if count["counter"] in counters}
            least = most - {count[key] for count in lost}
            total = sum(nodes[0].total(counter) for counter in counters)
            print(f"{len(most)} {what} were counted, and the total is {total}")
            self.assertGreaterEqual(total, len(least), f"some {what} are missing")
        self.assertLessEqual(total, len(most), "some voters were counted twice")

    def assert_everybody_was_served(self, crowd, syncs, lost=()):
        """Calls at a node whose own processes were ended meanwhile may have ended early, or waited for them. Who was
        counted first on a disk that was `lost` may hear UNKNOWN when he asks again: nobody knows his number."""
        silent, slow, longest, nobody_s = {}, {}, 0, {count["tag"] for count in lost}
        for tag, answer in crowd.answers():
            if crowd.is_excused(answer):
                continue
            if answer.status == "" or (answer.number is None and "late=provisional" in answer.words and
                                       not (answer.status == "UNKNOWN" and tag in nobody_s)):
                silent[tag] = [answer]
            over = answer.ended - answer.begun - answer.wait
            longest = max(longest, over)
            if over > 0.5 * SLOW and over > 0.5 * SLOW + 5 * syncs.slowest(answer.begun, answer.ended):
                slow[tag] = [answer]
        print(f"the longest wait beyond what the caller said: {longest:.2f} s")
        self.assert_nobody(crowd, "callers who heard no number", silent)
        self.assert_nobody(crowd, "callers who waited for too long", slow)

    def assert_nobody(self, crowd, what, callers):
        """`callers` has the answers of each one of whom this is true."""
        told = [f"{tag}: " + "; ".join(map(crowd.tell, heard)) for tag, heard in list(callers.items())[:10]]
        self.assertEqual(len(callers), 0, "\n".join([what, *told]))

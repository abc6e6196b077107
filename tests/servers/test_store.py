"""The simulated store (tests/simulation/etcd/store.h) answers as a real etcd does: both get the same random requests.

A run says its seed when it fails. TALLY_SEED repeats it."""

import json
import os
import random
import re
import shutil
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request

import harness
from harness import BIN, LONG, die_with_parent, eventually, free_port, seconds

REQUESTS = 50000 if LONG else 4000
OPS_MAX, BYTES_MAX = 128, 2**20  # of replica/core/kv.h
# Few, so that requests meet; some are prefixes of others, or hold bytes that a text does not.
KEYS = ("61", "6100", "6162", "616263", "61ff", "62", "6262", "ff", "ff61")
VALUES = ("-", "31", "32", "00ff")
# No key is above all that begin with this one, so etcd gets a range without an end. It does not notice if such a range
# deletes a key that is put. The simulated store does.
NO_END = "ff"
ETCD = shutil.which("etcd")


class Etcd:
    """A member that is a cluster of its own, on loopback. It ends with its test."""

    def __init__(self, test):
        os.makedirs(harness.TMP, exist_ok=True)
        folder = tempfile.mkdtemp(prefix="etcd-", dir=harness.TMP)
        test.addCleanup(shutil.rmtree, folder)
        port = free_port(2)
        self.url, peers = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
        with open(os.path.join(folder, "log"), "wb") as log:
            self._process = subprocess.Popen(
                [ETCD, "--data-dir", os.path.join(folder, "data"), "--unsafe-no-fsync",
                 "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
                 "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers,
                 "--initial-cluster", f"default={peers}"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent)
        test.addCleanup(self._end)
        eventually(self._is_there, 30, "etcd answers")

    def _end(self):
        self._process.kill()
        self._process.wait()

    def _is_there(self):
        try:
            with urllib.request.urlopen(f"{self.url}/health", timeout=seconds(5)) as answer:
                return json.load(answer)["health"] == "true"
        except (OSError, ValueError):
            return False

    def ctl(self, *words):
        """What etcdctl prints."""
        return harness.run("etcdctl", f"--endpoints={self.url}", *words).stdout

    def compact(self, revision):
        """As store_client answers it."""
        body = json.dumps({"revision": str(revision)}).encode()
        try:
            with urllib.request.urlopen(f"{self.url}/v3/kv/compaction", body, timeout=seconds(10)):
                return "done"
        except urllib.error.HTTPError as error:
            error.close()
            return "refused"


class Asked:
    """A program that answers lines (tests/lib/kv_lines.h)."""

    def __init__(self, test, *command):
        self._process = subprocess.Popen([os.path.join(BIN, command[0]), *command[1:]], stdin=subprocess.PIPE,
                                         stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
                                         preexec_fn=die_with_parent)
        test.addCleanup(self._end)

    def _end(self):
        self._process.stdin.close()
        self._process.stdout.close()
        self._process.wait(seconds(30))

    def ask(self, line):
        """The answer to one request."""
        self._process.stdin.write(line + "\n")
        self._process.stdin.flush()
        return self._process.stdout.readline().rstrip("\n")


class Requests:
    """Random requests. What was heard makes some comparisons hold."""

    def __init__(self, seed):
        self._random = random.Random(seed)
        self._versions = {}
        self._leases = 0
        self.revision = 1

    def hear(self, answer):
        """Learns how often keys were put."""
        words = answer.split()
        if words[0] in ("then", "else", "lease"):
            self.revision = int(words[1])
        for result in answer.split(" |")[1:]:
            pairs = result.removesuffix(" more").split()
            for at in range(0, len(pairs), 5):
                self._versions[pairs[at]] = pairs[at + 4]

    def next(self):
        """A line."""
        drawn = self._random.random()
        if drawn < 0.01:
            self._leases += 1
            return "grant 3600"
        if drawn < 0.02:
            return f"compact {self._old_revision()}"
        if drawn < 0.025:
            return "members"
        compares = [self._compare() for _ in range(self._count(3))]
        return " ".join(["txn", *compares, "then", *self._ops(), "else", *self._ops()])

    def _count(self, most):
        """Now and then about as many as a store takes."""
        if self._random.random() < 0.003:
            return self._random.randint(OPS_MAX - 1, OPS_MAX + 1)
        return self._random.randint(0, most)

    def _old_revision(self):
        """Few of them are compacted, and fewer are still to come."""
        return max(1, self.revision + 1 - int(self._random.expovariate(1 / 30)))

    def _compare(self):
        key = self._random.choice(KEYS)
        if self._random.random() < 0.3:
            return f"is {key} {self._random.choice(VALUES)}"
        if self._random.random() < 0.8:
            return f"at {key} {self._versions.get(key, 0)}"
        return f"at {key} {self._random.randint(0, 5)}"

    def _ops(self):
        """A list of ops. Its puts and deletes seldom meet, since a store refuses that."""
        careless = self._random.random() < 0.02
        ops, put, deleted = [], set(), set()
        for _ in range(self._count(6)):
            kind = self._random.choice(("put", "put", "get", "all", "del"))
            key = self._random.choice(KEYS)
            if kind == "put":
                if careless or not (key in put or key.startswith(tuple(deleted))):
                    ops.append(f"put {key} {self._random.choice(VALUES)} {self._lease()}")
                    put.add(key)
            elif kind == "del":
                if key != NO_END if careless else not any(other.startswith(key) for other in put):
                    ops.append(f"del {key}")
                    deleted.add(key)
            else:
                ops.append(self._read(kind, key))
        return ops

    def _lease(self):
        if self._random.random() < 0.9:
            return 0
        return self._random.randint(1, self._leases + 1) if self._leases else 99

    def _read(self, kind, key):
        revision = self._old_revision() if self._random.random() < 0.3 else 0
        if kind == "get":
            return f"get {key} {revision}"
        after = self._random.choice(("-", *KEYS))
        return f"all {self._random.choice(('-', key))} {revision} {after} {self._random.choice((0, 1, 2, 3))}"


@unittest.skipUnless(ETCD, "etcd is not installed (Debian: etcd-server)")
class Store(unittest.TestCase):
    def setUp(self):
        self.etcd = Etcd(self)
        self.real = Asked(self, "kv_client", self.etcd.url)
        self.simulated = Asked(self, "store_client")

    def both(self, line, why=""):
        """The answer, which has to be the same."""
        if line.startswith("compact "):
            real = self.etcd.compact(line.split()[1])
        else:
            real = self.real.ask(line)
        simulated = self.simulated.ask(line)
        self.assertEqual(simulated, real, f"{why}{line[:2000]}")
        return real

    def test_the_simulated_store_answers_random_requests_as_etcd_does(self):
        seed = int(os.environ.get("TALLY_SEED") or random.randrange(2**32))
        requests, seen = Requests(seed), {}
        for number in range(REQUESTS):
            answer = self.both(requests.next(), f"seed {seed}, request {number}: ")
            requests.hear(answer)
            word = answer.split()[0]
            seen[word] = seen.get(word, 0) + 1
        print(f"seed {seed}: {seen}")
        for word in ("then", "else", "compacted", "refused", "too-many", "lease-gone", "lease", "done"):
            self.assertGreater(seen.get(word, 0), 0, f"seed {seed}: no request was answered with {word}")

    def test_the_end_of_a_lease_leaves_the_same_keys_and_revision(self):
        everything = "txn then all - 0 - 0 else"
        self.both("grant 1")
        self.both("txn then put 61 - 1 put 62 - 1 put 63 - 0 else")
        self.both("txn then put 62 - 0 else")
        eventually(lambda: " 61 " not in self.real.ask(everything), 30, "the lease ends")
        self.simulated.ask("time 2000")
        self.both(everything)
        self.both("txn then put 64 - 1 else")

    def test_members_keep_their_ids_while_others_come_and_go(self):
        self.assertEqual(self.both("members"), "members 1")
        # A learner, since a member that never starts would cost the other one its majority.
        added = self.etcd.ctl("member", "add", "second", "--learner", f"--peer-urls=http://127.0.0.1:{free_port()}")
        self.simulated.ask("have 2")
        self.assertEqual(self.both("members"), "members 1 2")
        self.etcd.ctl("member", "remove", re.search("Member +([0-9a-f]+) added", added).group(1))
        self.simulated.ask("have 1")
        self.assertEqual(self.both("members"), "members 1")

    def test_the_largest_value_is_the_same(self):
        for size, word in ((BYTES_MAX - 1, "then"), (BYTES_MAX, "too-many")):
            self.assertEqual(self.both(f"txn then put 61 {'00' * size} 0 else").split()[0], word)


if __name__ == "__main__":
    unittest.main()

"""Tests call limits shared by several nodes: slots granted with cluster-wide confirmation (FINAL) never exceed the
limit under any fault, and slots held by a dead process or machine are freed automatically."""

import os
import random
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.cluster import Cluster, Networked
from support.harness import LONG, SEED, Node, assert_latency, eventually
from support.limit_callers import LimitCall, LimitLoad, LimitTest, in_use, wait_limits

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

# A node waits half a second for its peers, and then responds with PROVISIONAL. A faster response did not time out.
BEFORE_TIMEOUT_S = 0.45


class Nodes(Cluster, LimitTest):
    def hold_final(self, member, argument):
        """Acquires a slot that all nodes know about. Releases any grant that a slow peer has left PROVISIONAL."""
        def attempt():
            holder = self.hold(member, argument)
            if holder.status == "FINAL":
                return holder
            holder.end()
            return None
        return eventually(attempt, 20, f"{member.name} grants {argument} as FINAL")

    def test_a_dead_node_makes_grants_provisional_and_its_slots_expire_after_30_s_even_across_a_restart(self):
        a, b, c = members = self.cluster()
        wait_limits(members)
        self.hold_final(c, "trunk=2")
        self.assertEqual([(h.status, h.number) for h in (self.hold_final(b, "trunk=2"), self.hold(a, "trunk=2"))],
                         [("FINAL", 2), ("DENIED", 2)])
        c.kill()
        a.stop()
        a.start()
        begun = time.monotonic()
        self.assertEqual((self.hold(a, "other=1").status, self.hold(a, "trunk=2").status), ("PROVISIONAL", "DENIED"))
        self.expect(a, {"trunk": 1, "other": 1}, 40)
        self.assertGreater(time.monotonic() - begun, 20)
        self.assertEqual(self.hold(a, "trunk=2").status, "PROVISIONAL")

        def is_granted_before_the_timeout():
            begun = time.monotonic()
            return self.hold(a, "spare=1000").status == "PROVISIONAL" and time.monotonic() - begun < BEFORE_TIMEOUT_S

        # Waiting for the dead node would take half a second in every attempt.
        eventually(is_granted_before_the_timeout, 20, "a node that is known to be dead is not waited for")

    def test_concurrent_callers_on_all_nodes_get_exactly_the_limit_of_final_grants_and_the_rest_are_denied(self):
        members = self.cluster()
        wait_limits(members)
        for member in members:
            eventually(lambda m=member: self.hold(m, "first=99").status == "FINAL", 10, "all nodes answer")

        def request(member, argument):
            begun = time.monotonic()
            return self.hold(member, argument).status, time.monotonic() - begun

        exact_rounds = 0
        with ThreadPoolExecutor(12) as pool:
            for trunk in range(30):
                statuses, durations = zip(*pool.map(request, 8 * members, 24 * [f"trunk{trunk}=10"]))
                if "PROVISIONAL" in statuses and max(durations) >= BEFORE_TIMEOUT_S:
                    self.assertLessEqual(statuses.count("FINAL"), 10)
                    assert_latency(max(durations), BEFORE_TIMEOUT_S, "the wait for the peers")
                    continue
                self.assertEqual(sorted(statuses), 14 * ["DENIED"] + 10 * ["FINAL"])
                exact_rounds += 1
                if exact_rounds == 10:
                    break
        self.assertEqual(exact_rounds, 10, "in most rounds, the peers did not acknowledge in time")


class Remote(Node):
    """A node that accepts calls from other hosts."""

    def write_conf(self, *_, **__):
        with open(self.conf, "w", encoding="utf-8") as file:
            file.write(f"[node]\nname = n\nstate = {self.state}\n[fastagi]\nlisten = 0.0.0.0:4573\nallow = 127.0.0.1\n"
                       "allow = 10.77.0.0/24\ncommand-time = 5m\n")


class SeenFrom:
    """Stands in for a node, so that callers connect to it from another host."""

    def __init__(self, host, node):
        self.url, self.connect = node.url, lambda limit: host.connect(node.host.address, 4573, limit)


class StalledHolder(LimitCall):
    """A caller that stops before answering SET VARIABLE TALLY_STATUS, so that the test can cut the network while the
    node's next command is in flight."""

    def talk(self):
        while "TALLY_STATUS" not in (command := self.caller.command()):
            self.caller.reply(self.answer(command))


@pytest.mark.full_suite
class Faults(Networked, LimitTest):
    CALLS, RATE = (10000, 50) if LONG else (1200, 80)

    def test_the_slots_of_an_asterisk_that_lost_power_are_freed_after_25_s(self):
        here, there = self.network(2).hosts
        node = Remote(os.path.join(self.folder, "n"), port=4573)
        node.host = here
        self.nodes.append(node)
        node.start()
        self.hold(SeenFrom(there, node), "silent=1")
        stalled = StalledHolder(SeenFrom(there, node), "unheard=1")
        self.addCleanup(stalled.caller.close)
        self.net.way(here, there, cut=True)
        stalled.caller.reply("200 result=1")
        time.sleep(0.2)
        self.net.way(there, here, cut=True)
        begun = time.monotonic()
        self.assertEqual(in_use(node), {"silent": 1, "unheard": 1})
        self.expect(node, {}, 60)
        took = time.monotonic() - begun
        print(f"free after {took:.1f} s")
        self.assertTrue(20 < took < 28, took)

    def inject_fault(self, rng, members, ledger):
        member, kind = rng.choice(members), rng.choice(("asterisk", "worker", "state", "node", "link", "link"))
        if kind == "asterisk":
            ledger.kill_asterisk(member)
        elif kind == "node":
            member.kill()
            time.sleep(rng.uniform(0, 3))
            member.launch()
        elif kind == "link":
            other = rng.choice([other for other in members if other is not member])
            self.net.link(member.host, other.host, cut=True)
            time.sleep(rng.uniform(0.2, 8 if LONG else 2))
            self.net.link(member.host, other.host, cut=False)
        else:
            for pid in member.pids(kind)[:1]:
                os.kill(pid, signal.SIGKILL)
        return kind

    def test_final_grants_never_exceed_30_under_random_faults_and_all_30_slots_are_freed_afterwards(self):
        members, rng, faults = self.hosts(), random.Random(SEED), []
        wait_limits(members)
        ledger = LimitLoad(members, "trunk=30", self.CALLS, self.RATE, SEED)
        self.addCleanup(ledger.finish)
        eventually(lambda: ledger.most_final == 30, 30, "the limit is reached")
        while ledger.left > 0:
            faults.append(self.inject_fault(rng, members, ledger))
            last = time.monotonic()
            time.sleep(rng.uniform(1, 10 if LONG else 2))
        ledger.finish()
        print(f"seed {SEED}: {ledger.statuses}; at most {ledger.most_final} with FINAL and {ledger.most} in all; "
              f"faults {({kind: faults.count(kind) for kind in set(faults)})}")
        self.assertEqual(ledger.most_final, 30, f"seed {SEED}")
        self.wait_connected(members, 60)
        eventually(lambda: not any(map(in_use, members)) or time.sleep(0.5), 60, "all places are free")
        assert_latency(time.monotonic() - last, 60)
        self.assertEqual([self.hold(members[number % 3], "trunk=30").holds for number in range(33)],
                         [True] * 30 + [False] * 3)
        self.assertVerified(members)

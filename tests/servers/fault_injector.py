"""What happens to three nodes and to the members of their etcd while callers go on. Two things happen at a time: one to
etcd and one to the nodes. After each of them somebody does what the pages of etcd and Tally say, and what `tallyctl
status` advises."""

import concurrent.futures
import contextlib
import os
import random
import signal
import threading
import time

from etcd import Etcd
from etcd_crash import crash_in_defragmentation, lower_revisions
from harness import SLOW, eventually
from cluster_callers import ask
from invariants import counts_of


class Trouble:
    def __init__(self, nodes, members, crowd, seed):
        self.nodes, self.members, self.crowd, self.seed = nodes, members, crowd, seed
        self.events = []  # (when it began, what happened)
        self.wiped = []  # what the log had that was wiped
        self.lone = []  # what callers heard of a node that was alone, and what others heard after it came back
        # What these threads start ends with them, so they live until close().
        self._threads = concurrent.futures.ThreadPoolExecutor(2)
        self._one = threading.Lock()  # held by what needs all nodes, or takes some of them away

    def kinds(self):
        """What happens to all of etcd, to its members, and to nodes."""
        return ([self.etcd_emptied, self.etcd_restored, self.etcd_restored_as_it_was],
                [self.leader_killed, self.member_paused, self.member_replaced, self.killed_in_compaction,
                 self.killed_in_defragmentation],
                [self.state_killed, self.node_killed, self.disk_lost, self.node_left])

    def rage(self, duration):
        """Everything happens once, then again, until the time is over."""
        anew, members, nodes = self.kinds()
        self.crowd.wait_numbers()  # An etcd that has given none loses none.
        end = time.monotonic() + duration
        # A short storm begins with what nothing else shows.
        first = random.Random(self.seed).sample(anew, min(1, len(anew)))
        etcd = self._threads.submit(self._strike, [*anew, *members], random.Random(f"{self.seed}-etcd"), end, first)
        self._threads.submit(self._strike, nodes, random.Random(f"{self.seed}-nodes"), end, []).result()
        etcd.result()
        eventually(self.all_is_well, 120, "all nodes give FINAL numbers, once what status advises is done")

    def close(self):
        self._threads.shutdown()

    def _strike(self, kinds, chance, end, events):
        while time.monotonic() < end:
            events = events or chance.sample(kinds, len(kinds))
            event = events.pop()
            self.note(event.__name__.replace("_", " "))
            event(chance)
            pause(chance, 0.3, 1.5)
            self.all_is_well()

    def note(self, event):
        self.events.append((time.monotonic() - self.crowd.begun, event))

    # Members of etcd

    def leader_killed(self, chance):
        leader = eventually(lambda: next((m for m in self.members if m.is_leader()), None), 20, "etcd has a leader")
        leader.kill()
        pause(chance, 0, 2)
        leader.launch()

    def member_paused(self, chance):
        member = chance.choice(self.members)
        member.stand_still()
        pause(chance, 1, 4)
        member.go_on()

    def killed_in_defragmentation(self, chance):
        member = chance.choice(self.members)
        member.wait_serving()
        crash_in_defragmentation(member)
        member.launch()

    def killed_in_compaction(self, chance):
        """If the member has lower revisions than the others from then on, status names it, and it is replaced."""
        for member in self.members:
            member.wait_serving()
        member, other = chance.sample(self.members, 2)
        with self._one, self.crowd.elsewhere(*self.nodes):
            differs = lower_revisions(member, other)
        if differs:
            self.note("it has lower revisions")
            eventually(lambda: self.advising(f"{member.url} has lower revisions"), 60, f"status names {member.url}")
            member.replace(other)

    def member_replaced(self, chance):
        for member in self.members:
            member.wait_serving()
        member, other = chance.sample(self.members, 2)
        member.replace(other)

    # All of etcd

    def etcd_emptied(self, chance):
        """The section "Recover from etcd data loss" of deploy/docs/external-etcd.md."""
        with self.new_numbers(chance):
            for member in self.members:
                member.kill()
            for member in self.members:
                member.empty()
                member.launch()

    def etcd_restored(self, chance):
        """The section "etcd is restored from a backup"."""
        backup = self.back_up()
        with self.new_numbers(chance):
            self.restore(self.without_keys(backup))

    def etcd_restored_as_it_was(self, chance):
        """Somebody restores it with Tally's old keys."""
        backup = self.back_up()
        with self.new_numbers(chance):
            self.restore(backup)

    @contextlib.contextmanager
    def new_numbers(self, chance):
        """After what happens in the block, a node notices it, and its status says what to do. That is done. If nobody
        calls meanwhile, the next number comes right after the last one that was said."""
        with self._one:
            with self.crowd.elsewhere(*self.nodes) if chance.random() < 0.5 else contextlib.nullcontext():
                yield
                eventually(self.do_as_advised, 30, "a node's status advises tallyctl epoch")
            self.crowd.wait_numbers()

    def back_up(self):
        """Numbers are given after it."""
        path = os.path.join(os.path.dirname(self.nodes[0].folder), "etcd.db")
        self.members[0].wait_serving()
        self.members[0].ctl("snapshot", "save", path)
        self.crowd.wait_numbers()
        return path

    def restore(self, backup):
        for member in self.members:
            member.kill()
        for member in self.members:
            member.restore(backup)
            member.launch()

    @staticmethod
    def without_keys(backup):
        old = Etcd(f"{backup}.old")
        try:
            old.restore(backup)
            old.start()
            assert int(old.ctl("del", "--prefix", "/tally/")) > 0, "the backup had Tally's keys"
            old.ctl("snapshot", "save", f"{backup}.new")
        finally:
            old.kill()
        return f"{backup}.new"

    def do_as_advised(self):
        """Returns false if no node's status advises a new epoch."""
        node = self.advising("run tallyctl epoch")
        if node:
            self.note("tallyctl epoch")
            node.ctl("epoch")
        return bool(node)

    def advising(self, words):
        """A node whose status has these words. They may stand on two lines."""
        return next((n for n in self.nodes if words in " ".join(n.ctl("status", check=False).stdout.split())), None)

    def all_is_well(self):
        """Returns false if a node gives no FINAL numbers. If its status says what to do, that is done."""
        with self._one:
            return not self.do_as_advised() and all(node.status()["numbers"] == "FINAL" for node in self.nodes)

    # Nodes

    def state_killed(self, chance):
        node = chance.choice(self.nodes)
        with self.crowd.excused(node):
            os.kill(node.state_pid(), signal.SIGKILL)

    def node_killed(self, chance):
        node = chance.choice(self.nodes)
        with self.crowd.excused(node):
            node.kill()
            pause(chance, 0, 2)
            node.launch()

    def disk_lost(self, chance):
        """No other node holds what this one counted last. The first node's disk stays: its log is read at the end."""
        node = chance.choice(self.nodes[1:])
        with self._one:
            with self.crowd.excused(*self.nodes):
                others = [other.state_pid() for other in self.nodes if other is not node]
                for pid in others:
                    os.kill(pid, signal.SIGSTOP)
                pause(chance, 0.3, 1)
                node.kill()
                for pid in others:
                    os.kill(pid, signal.SIGKILL)  # Otherwise they would read what has already reached them.
                self.wiped += counts_of(node)
                node.wipe()
                node.launch()
            # If etcd were lost before anybody has read there what this node counted, that would be lost, too.
            self.crowd.wait_numbers()

    def node_left(self, chance):
        """By a reload a node is alone, and by another one it comes back. Only then it gets calls again."""
        node = chance.choice(self.nodes[1:])
        others, counter = node.peers, f"lone-{len(self.events)}"
        with self._one:
            with self.crowd.elsewhere(node):
                self.reload(node, [])
                self.lone += [ask(node, counter, "wait=1s") for _ in range(3)]
                self.reload(node, others)
                self.lone += [ask(node, counter, "wait=3s") for _ in range(3)]
            eventually(lambda: all(n.total(counter) == 6 for n in self.nodes), 60, "all hold what it counted alone")
            self.lone += [ask(n, counter, "wait=3s") for n in self.nodes]

    @staticmethod
    def reload(node, peers):
        node.knows(*peers)
        node.reload()
        count = sum(name != node.name for name, _, _ in peers)
        eventually(lambda: node.status()["peers"]["count"] == count, 20, f"{node.name} has read its tally.conf")


def pause(chance, least, most):
    """How long something lasts, or the time between two events. No condition is waited for."""
    time.sleep(chance.uniform(least, most) * SLOW)

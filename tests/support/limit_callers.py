"""Simulates the Asterisk side of calls that acquire limit slots, and tracks how many hold a slot at once."""

import json
import random
import select
import socket
import struct
import threading
import time

from support.harness import Call, Caller, ServerTest, answer_of, eventually


class LimitCall:
    """One AGI(limit,...) call. If it acquires a slot, it stays in GOSUB, holding the slot, until end()."""

    def __init__(self, node, *args, path="limit", inside=None, limit=15, env=None):
        """`inside` is an enclosing LimitCall on the same channel, whose channel variables this one inherits."""
        self.heard = Call()
        self.slots_variable = inside.slots_variable if inside else ""
        self.caller = Caller(node, path, args, limit, env)
        try:
            self.holds = self.talk()
        except OSError:
            self.caller.close()
            raise
        self.status, self.number = self.heard.variables.get("TALLY_STATUS"), self.heard.number
        values = (value for name, value in self.heard.variables.items() if name.startswith("TALLY_PLACES_"))
        self.slots_variable = next(values, self.slots_variable)

    def answer(self, command):
        if "${TALLY_PLACES_" in command:
            return f"200 result=1 ({self.slots_variable}|||||||)"
        return "200 result=1 (1||default|700)" if "${PRIORITY}" in command else answer_of(command)

    def talk(self):
        while (command := self.caller.command()) is not None:
            self.heard.heard(command)
            if command.startswith("GOSUB "):
                self.caller.reply("100 result=0 Trying...")
                return True
            self.caller.reply(self.answer(command))
        self.caller.close()
        return False

    def end(self):
        """Simulate the caller hanging up."""
        try:
            self.caller.reply("200 result=0 Gosub complete (abnormal exit)\nHANGUP")
        except OSError:
            pass
        self.caller.close()

    def reset(self):
        """Reset the connection, as if Asterisk had been killed."""
        self.caller.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.caller.close()

    def is_cut(self):
        """Return True if the node has closed the connection."""
        poller = select.poll()
        poller.register(self.caller.sock, select.POLLIN)
        return bool(poller.poll(0))


def in_use(node, name=None):
    """Return the number of slots in use for the limit `name`. Without a name, return a dict for all limits, indexed by
    name, or by (name, key) for per-key limits."""
    found = {(limit["name"], limit["of"]) if "of" in limit else limit["name"]: limit["used"]
             for limit in map(json.loads, node.ctl("--json", "limits").stdout.splitlines())}
    return found if name is None else found.get(name, 0)


class LimitLoad:
    """Places calls on random nodes; a call that acquires a slot holds it for 1 to 4 s. Records the peak number of
    concurrent holders: `most` overall, and `most_final` for those whose status was FINAL."""

    def __init__(self, nodes, argument, calls, rate, seed):
        self.nodes, self.argument, self.left, self.lock = nodes, argument, calls, threading.Lock()
        self.open, self.statuses, self.most_final, self.most = {}, {}, 0, 0
        self.threads = [threading.Thread(target=self._place_calls, args=(random.Random(seed + i), 8 / rate))
                        for i in range(8)]
        self.threads.append(threading.Thread(target=self._hang_up_expired))
        for thread in self.threads:
            thread.start()

    def _place_calls(self, rng, pause):
        while True:
            with self.lock:
                if self.left <= 0:
                    return
                self.left -= 1
            time.sleep(rng.uniform(0, 2 * pause))
            node = rng.choice(self.nodes)
            try:
                holder = LimitCall(node, self.argument)
            except (OSError, AssertionError):
                holder = None
            with self.lock:
                status = holder.status if holder and holder.status else "no answer"
                self.statuses[status] = self.statuses.get(status, 0) + 1
                if holder and holder.holds:
                    self._add_holder(holder, node, rng.uniform(1, 4))

    def _add_holder(self, holder, node, duration_s):
        self.open[holder] = (node, time.monotonic() + duration_s)
        self._end_matching(LimitCall.is_cut, LimitCall.reset)
        self.most = max(self.most, len(self.open))
        self.most_final = max(self.most_final, sum(other.status == "FINAL" for other in self.open))

    def _end_matching(self, matches, end_call):
        for holder in [holder for holder in self.open if matches(holder)]:
            del self.open[holder]
            end_call(holder)

    def _hang_up_expired(self):
        while self.open or any(thread.is_alive() for thread in self.threads[:-1]):
            time.sleep(0.02)
            with self.lock:
                self._end_matching(lambda holder: self.open[holder][1] < time.monotonic(), LimitCall.end)

    def kill_asterisk(self, node):
        with self.lock:
            self._end_matching(lambda holder: self.open[holder][0] is node, LimitCall.reset)

    def finish(self):
        self.left = 0
        for thread in self.threads:
            thread.join()


class LimitTest(ServerTest):
    def hold(self, node, *args, **options):
        holder = LimitCall(node, *args, **options)
        self.addCleanup(holder.caller.close)
        return holder

    def expect(self, node, slots, limit=10):
        eventually(lambda: in_use(node) == slots or time.sleep(0.1), limit, f"{slots} are in use")


def wait_limits(members):
    """Waits until every node has learned that its peers support limits."""
    for member in members:
        eventually(lambda m=member: LimitCall(m, "any=0").status == "PROVISIONAL" or time.sleep(0.1), 30,
                   f"{member.name} takes limits")

"""Asterisk's side of calls that take places of limits, and a ledger of those whose connection is open."""

import json
import random
import select
import socket
import struct
import threading
import time

from harness import Call, Caller, answer_of


class Holder:
    """One AGI(limit,...). If it gets a place, it stays in GOSUB until end()."""

    def __init__(self, node, *args, path="limit", inside=None, limit=15):
        """inside: a Holder of the same call, whose variables this one sees."""
        self.heard = Call()
        self.mark = inside.mark if inside else ""
        self.caller = Caller(node, path, args, limit)
        try:
            self.holds = self.talk()
        except OSError:
            self.caller.close()
            raise
        self.status, self.number = self.heard.variables.get("TALLY_STATUS"), self.heard.number
        marks = (value for name, value in self.heard.variables.items() if name.startswith("TALLY_PLACES_"))
        self.mark = next(marks, self.mark)

    def answer(self, command):
        if "${TALLY_PLACES_" in command:
            return f"200 result=1 ({self.mark}|||||||)"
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
        """The caller hangs up."""
        try:
            self.caller.reply("200 result=0 Gosub complete (abnormal exit)\nHANGUP")
        except OSError:
            pass
        self.caller.close()

    def reset(self):
        """Its Asterisk is killed."""
        self.caller.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.caller.close()

    def is_cut(self):
        """True if the node has closed the connection."""
        waiting = select.poll()
        waiting.register(self.caller.sock, select.POLLIN)
        return bool(waiting.poll(0))


def in_use(node, name=None):
    """{limit: places}, or {(limit, key): places}; or those of one name."""
    found = {(limit["name"], limit["of"]) if "of" in limit else limit["name"]: limit["used"]
             for limit in map(json.loads, node.ctl("--json", "limits").stdout.splitlines())}
    return found if name is None else found.get(name, 0)


class Ledger:
    """Callers who come at all nodes, and stay for some seconds if they get a place. It counts the open
    connections that were told FINAL."""

    def __init__(self, nodes, argument, calls, rate, seed):
        self.nodes, self.argument, self.left, self.lock = nodes, argument, calls, threading.Lock()
        self.open, self.statuses, self.most_final, self.most = {}, {}, 0, 0
        self.threads = [threading.Thread(target=self._come, args=(random.Random(seed + i), 8 / rate)) for i in range(8)]
        self.threads.append(threading.Thread(target=self._leave))
        for thread in self.threads:
            thread.start()

    def _come(self, rng, pause):
        while True:
            with self.lock:
                if self.left <= 0:
                    return
                self.left -= 1
            time.sleep(rng.uniform(0, 2 * pause))
            node = rng.choice(self.nodes)
            try:
                holder = Holder(node, self.argument)
            except (OSError, AssertionError):
                holder = None
            with self.lock:
                status = holder.status if holder and holder.status else "no answer"
                self.statuses[status] = self.statuses.get(status, 0) + 1
                if holder and holder.holds:
                    self._enter(holder, node, rng.uniform(1, 4))

    def _enter(self, holder, node, lasts):
        self.open[holder] = (node, time.monotonic() + lasts)
        self._end(Holder.is_cut, Holder.reset)
        self.most = max(self.most, len(self.open))
        self.most_final = max(self.most_final, sum(other.status == "FINAL" for other in self.open))

    def _end(self, wanted, how):
        for holder in [holder for holder in self.open if wanted(holder)]:
            del self.open[holder]
            how(holder)

    def _leave(self):
        while self.open or any(thread.is_alive() for thread in self.threads[:-1]):
            time.sleep(0.02)
            with self.lock:
                self._end(lambda holder: self.open[holder][1] < time.monotonic(), Holder.end)

    def kill_asterisk(self, node):
        with self.lock:
            self._end(lambda holder: self.open[holder][0] is node, Holder.reset)

    def finish(self):
        self.left = 0
        for thread in self.threads:
            thread.join()

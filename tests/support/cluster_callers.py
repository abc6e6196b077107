"""Generates calls to a cluster and records every result. Each caller has its own timeout for a FINAL number. Some
callers send an id=, or vote with their phone number, and retry on another node: they must be counted only once."""

import collections
import contextlib
import itertools
import random
import threading
import time
import typing

from support.harness import Call, call, eventually

VOTE = "storm"
SONGS = ("song-1", "song-2", "song-3")
PHONE_PREFIXES = ("+4930", "+49 30 ", "004930", "030", "30")  # one area code, as different carriers format it
COUNTERS = ("load", *SONGS)
WAITS = {"0s": 0, "50ms": 0.05, "400ms": 0.4, "1s": 1, "3s": 3}


class CallResult(typing.NamedTuple):
    """The result of one call to one node. If the call ended early, the status is "" or the number is None."""
    node: object
    counter: str
    words: tuple
    started: float
    ended: float
    status: str
    number: typing.Optional[int]
    # True if this caller may have been counted by an earlier call. For a voter, that may have been on another counter.
    repeat: bool

    @property
    def is_final(self):
        return self.status == "FINAL" and self.number is not None

    @property
    def wait(self):
        """The caller's timeout for a FINAL number (its wait= argument), in seconds."""
        return next(WAITS[word[5:]] for word in self.words if word.startswith("wait="))


def ask(node, counter, *args):
    """Place one `count` call on the node, and return its CallResult, even if the call fails."""
    result, started = Call(), time.monotonic()
    with contextlib.suppress(OSError, AssertionError):
        call(node, "count", [counter, *args], limit=60, result=result)
    variables = result.variables
    return CallResult(node, counter, args, started, time.monotonic(), variables.get("TALLY_STATUS", ""), result.number,
                      # TALLY_REPEAT may be unset if the call ended early; assume a repeat then.
                      result.number is not None and variables.get("TALLY_REPEAT") != "0")


class Crowd:
    """Runs `lines` concurrent callers per node until finish(). Their behaviour is determined by `seed`."""

    def __init__(self, nodes, seed, lines=3):
        self.callers = {}  # caller's tag -> list of CallResult
        self.started = time.monotonic()
        # (node, start time, end time) of each deliberate disruption, during which calls may fail; see excused()
        self._excused = []
        self._last_final = dict.fromkeys(COUNTERS, 0.0)  # counter -> start time of the latest call with a FINAL number
        self._changed = threading.Condition()
        self._in_flight = dict.fromkeys(nodes, 0)  # node -> number of calls in progress
        self._drained = set()  # nodes that currently get no calls
        self._stop = threading.Event()
        self._phones = itertools.count(1)
        self._returning = collections.deque(maxlen=1000)  # (tag, kind, args) of callers that may retry later
        self._threads = [threading.Thread(target=self._call_loop, args=(nodes[i:] + nodes[:i], f"{seed}-{i}-{line}"))
                         for i in range(len(nodes)) for line in range(lines)]
        for thread in self._threads:
            thread.start()

    def answers(self):
        """Return (caller's tag, CallResult) for every call so far."""
        return [(tag, answer) for tag, results in list(self.callers.items()) for answer in list(results)]

    def finish(self):
        self._stop.set()
        for thread in self._threads:
            thread.join()

    @contextlib.contextmanager
    def drained(self, *nodes):
        """Send no calls to these nodes inside the `with` block. On entry, wait for their current calls to end."""
        with self._changed:
            self._drained.update(nodes)
            self._changed.wait_for(lambda: not any(self._in_flight[node] for node in nodes))
        try:
            yield
        finally:
            with self._changed:
                self._drained.difference_update(nodes)

    @contextlib.contextmanager
    def excused(self, *nodes):
        """Mark a disruption of these nodes: their calls may fail or be slow from the start of the `with` block until
        the nodes are counting again. On exit, wait until they are."""
        started = time.monotonic()
        try:
            yield
        finally:
            for node in nodes:
                node.wait_serving(60)
                eventually(lambda n=node: not n.status()["joining"], 60, f"{node.name} says numbers")
            self._excused += [(node, started, time.monotonic()) for node in nodes]

    def is_excused(self, answer):
        return any(node is answer.node and answer.started < end and answer.ended > begin
                   for node, begin, end in self._excused)

    def describe(self, answer):
        """Format a CallResult for a failure message, with times relative to the start of the run."""
        return (f"{answer.started - self.started:.3f} to {answer.ended - self.started:.3f} s at {answer.node.name}: "
                f"{answer.status or 'nothing'} {answer.number} of {answer.counter} {' '.join(answer.words)}")

    def wait_numbers(self, limit=60):
        """Wait until, for every counter, a call started from now on has received a FINAL number."""
        now = time.monotonic()
        eventually(lambda: min(self._last_final.values()) > now, limit, "callers hear FINAL numbers of each counter")

    def _call_loop(self, nodes, name):
        rng = random.Random(name)
        for number in itertools.count():
            answered = self._simulate_caller(nodes, f"{name}-{number}", rng)
            # Back off after a failure: a node that is down or has no numbers fails calls immediately.
            if self._stop.wait(0.01 if answered else 0.2):
                return

    def _simulate_caller(self, nodes, tag, rng):
        """Simulate one new or returning caller. Return True if any of its calls so far got a number."""
        is_retry = rng.random() < 0.1 and self._returning
        tag, kind, args = rng.choice(list(self._returning)) if is_retry else (tag, *self._new_caller(tag, rng))
        results = self.callers.setdefault(tag, [])
        for node in nodes[:1] if kind == "plain" else nodes:
            counter = rng.choice(SONGS) if kind == "voter" else "load"
            if self._begin_call(node):
                answer = ask(node, counter, *args)
                results.append(answer)
                self._end_call(answer)
                if answer.number is not None and rng.random() < 0.7:
                    break
        return any(answer.number is not None for answer in results)

    def _new_caller(self, tag, rng):
        kind = rng.choice(("plain", "known", "voter"))
        args = [f"tag={tag}", f"wait={rng.choice(list(WAITS))}", f"late={rng.choice(('provisional', 'fail'))}"]
        if kind == "known":
            args.append(f"id={tag}")
        elif kind == "voter":
            args += [f"once={rng.choice(PHONE_PREFIXES)}{next(self._phones):07}", f"vote={VOTE}"]
        if kind != "plain":
            self._returning.append((tag, kind, args))
        return kind, args

    def _begin_call(self, node):
        """Register a call to the node as in flight. Return False instead if the node is being drained."""
        with self._changed:
            if node in self._drained:
                return False
            self._in_flight[node] += 1
            return True

    def _end_call(self, answer):
        with self._changed:
            self._in_flight[answer.node] -= 1
            if answer.is_final:
                self._last_final[answer.counter] = max(answer.started, self._last_final[answer.counter])
            self._changed.notify_all()

"""Callers of a cluster who remember what they heard. Each has a time that he waits for a FINAL number. Some send an id=
or vote with their phone's number, and ask a second node with it: those are to be counted once, wherever they ask."""

import collections
import contextlib
import itertools
import random
import threading
import time
import typing

from harness import Call, call, eventually

VOTE = "storm"
SONGS = ("song-1", "song-2", "song-3")
PHONES = ("+4930", "+49 30 ", "004930", "030", "30")  # how networks write where a phone is
COUNTERS = ("load", *SONGS)
WAITS = {"0s": 0, "50ms": 0.05, "400ms": 0.4, "1s": 1, "3s": 3}


class Answer(typing.NamedTuple):
    """What one node told a caller. A call that ended early has no status, or no number."""
    node: object
    counter: str
    words: tuple
    begun: float
    ended: float
    status: str
    number: typing.Optional[int]
    repeat: bool  # he may have been counted before, and a voter for another counter

    @property
    def is_final(self):
        return self.status == "FINAL" and self.number is not None

    @property
    def wait(self):
        """How long the caller was ready to wait for a FINAL number, in seconds."""
        return next(WAITS[word[5:]] for word in self.words if word.startswith("wait="))


def ask(node, counter, *words):
    """Count once at this node."""
    result, begun = Call(), time.monotonic()
    with contextlib.suppress(OSError, AssertionError):
        call(node, "count", [counter, *words], limit=60, result=result)
    said = result.variables
    return Answer(node, counter, words, begun, time.monotonic(), said.get("TALLY_STATUS", ""), result.number,
                  # A call that ended early may lack it.
                  result.number is not None and said.get("TALLY_REPEAT") != "0")


class Crowd:
    """`lines` callers at a time at each node, until finish(). What they do comes from the seed."""

    def __init__(self, nodes, seed, lines=3):
        self.callers = {}  # the caller's tag -> his answers
        self.begun = time.monotonic()
        self._excused = []  # (node, from when, until when)
        self._latest = dict.fromkeys(COUNTERS, 0.0)  # when a call began that heard a FINAL number of the counter
        self._free = threading.Condition()
        self._calls = dict.fromkeys(nodes, 0)  # under way
        self._closed = set()  # nodes that nobody calls
        self._over = threading.Event()
        self._phones = itertools.count(1)
        self._known = collections.deque(maxlen=1000)  # who may call again, also much later
        self._threads = [threading.Thread(target=self._line, args=(nodes[i:] + nodes[:i], f"{seed}-{i}-{line}"))
                         for i in range(len(nodes)) for line in range(lines)]
        for thread in self._threads:
            thread.start()

    def answers(self):
        """All answers so far, each with the caller's tag."""
        return [(tag, answer) for tag, heard in list(self.callers.items()) for answer in list(heard)]

    def finish(self):
        self._over.set()
        for thread in self._threads:
            thread.join()

    @contextlib.contextmanager
    def elsewhere(self, *nodes):
        """Nobody calls these nodes during the block. It begins when their last call has ended."""
        with self._free:
            self._closed.update(nodes)
            self._free.wait_for(lambda: not any(self._calls[node] for node in nodes))
        try:
            yield
        finally:
            with self._free:
                self._closed.difference_update(nodes)

    @contextlib.contextmanager
    def excused(self, *nodes):
        """What happens in the block may end calls at these nodes, or let them wait, until the nodes count again."""
        begun = time.monotonic()
        try:
            yield
        finally:
            for node in nodes:
                node.wait_serving(60)
                eventually(lambda n=node: not n.status()["joining"], 60, f"{node.name} says numbers")
            self._excused += [(node, begun, time.monotonic()) for node in nodes]

    def is_excused(self, answer):
        return any(node is answer.node and answer.begun < end and answer.ended > begin
                   for node, begin, end in self._excused)

    def tell(self, answer):
        """An answer for people, with the time since the first call."""
        return (f"{answer.begun - self.begun:.3f} to {answer.ended - self.begun:.3f} s at {answer.node.name}: "
                f"{answer.status or 'nothing'} {answer.number} of {answer.counter} {' '.join(answer.words)}")

    def wait_numbers(self, limit=60):
        """Wait until callers who call from now on have heard a FINAL number of each counter."""
        now = time.monotonic()
        eventually(lambda: min(self._latest.values()) > now, limit, "callers hear FINAL numbers of each counter")

    def _line(self, nodes, name):
        chance = random.Random(name)
        for number in itertools.count():
            answered = self._caller(nodes, f"{name}-{number}", chance)
            # A node that is away, or has no numbers, says so at once.
            if self._over.wait(0.01 if answered else 0.2):
                return

    def _caller(self, nodes, tag, chance):
        """Returns true if somebody got a number."""
        again = chance.random() < 0.1 and self._known
        tag, kind, words = chance.choice(list(self._known)) if again else (tag, *self._new(tag, chance))
        heard = self.callers.setdefault(tag, [])
        for node in nodes[:1] if kind == "plain" else nodes:
            counter = chance.choice(SONGS) if kind == "voter" else "load"
            if self._enter(node):
                answer = ask(node, counter, *words)
                heard.append(answer)
                self._leave(answer)
                if answer.number is not None and chance.random() < 0.7:
                    break
        return any(answer.number is not None for answer in heard)

    def _new(self, tag, chance):
        kind = chance.choice(("plain", "known", "voter"))
        words = [f"tag={tag}", f"wait={chance.choice(list(WAITS))}", f"late={chance.choice(('provisional', 'fail'))}"]
        if kind == "known":
            words.append(f"id={tag}")
        elif kind == "voter":
            words += [f"once={chance.choice(PHONES)}{next(self._phones):07}", f"vote={VOTE}"]
        if kind != "plain":
            self._known.append((tag, kind, words))
        return kind, words

    def _enter(self, node):
        """Returns false if nobody calls this node now."""
        with self._free:
            if node in self._closed:
                return False
            self._calls[node] += 1
            return True

    def _leave(self, answer):
        with self._free:
            self._calls[answer.node] -= 1
            if answer.is_final:
                self._latest[answer.counter] = max(answer.begun, self._latest[answer.counter])
            self._free.notify_all()

"""Checks a history of client operations against the manual: guarantees.md, the statuses in dialplan.md, key-value.md
and call-limits.md. It does no I/O and knows nothing about the implementation.

Every write of a note must have a unique value, so that a value identifies its write. No note or quota may expire."""

import collections
import dataclasses
import math

NO_RESPONSE = "no response"
APPLIED = ("FINAL", "PROVISIONAL")
REFUSED = ("DENIED", "UNAVAILABLE")
INDETERMINATE = ("UNKNOWN", NO_RESPONSE)
UNSET = ""


@dataclasses.dataclass(eq=False, slots=True)
class Operation:
    """One request and its response. A retry is another operation with the same id. All times are from one clock."""
    verb: str  # "recall", "write", "count", "quota" or "limit"
    key: str
    node: str = ""
    id: str = ""
    started: float = 0
    ended: float = 0
    status: str = NO_RESPONSE
    value: str | None = None  # The value that was read or is to be written. Writing UNSET deletes the note.
    expected: str | None = None  # The argument of if=, or None for an unconditional write.
    late_fails: bool = False
    number: int | None = None
    maximum: int | None = None
    held_until: float | None = None  # The last time at which the call was known to hold its slot.
    error: str | None = None

    @property
    def kind(self):
        if self.verb != "write":
            return self.verb
        return ("forget" if self.value == UNSET else "remember") + (
            "" if self.expected is None else " if= late=fail" if self.late_fails else " if=")

    def __str__(self):
        details = "".join(f" {name}={value!r}" for name in ("expected", "value", "number", "held_until", "error")
                          if (value := getattr(self, name)) is not None)
        return f"{self.started:.4f} to {self.ended:.4f} at {self.node}: {self.kind}{details}: {self.status}"


@dataclasses.dataclass
class Violation:
    rule: str
    key: str
    evidence: list

    def __str__(self):
        return "\n    ".join([f"{self.key}: {self.rule}", *map(str, self.evidence)])


class Request:
    """All attempts with one id. They go to one node, within minutes."""

    def __init__(self, attempts):
        self.attempts = attempts
        self.value, self.expected, self.started = attempts[0].value, attempts[0].expected, attempts[0].started
        possible = [attempt for attempt in attempts if attempt.status not in REFUSED]
        # The denial of a conditional write also covers the earlier attempts.
        self.refused = not possible or (self.expected is not None and attempts[-1].status == "DENIED")
        self.applied = any(attempt.status in APPLIED for attempt in attempts)
        self.final_at = min((attempt.ended for attempt in attempts if attempt.status == "FINAL"), default=math.inf)
        self.final = self.final_at < math.inf
        # An attempt with an unknown outcome may take effect at any later time.
        self.ended = max(math.inf if attempt.status in INDETERMINATE else attempt.ended for attempt in attempts)
        # The id of a write is remembered only until the note changes, so a retry may store the value again.
        self.may_repeat = len(possible) > 1

    def precedes(self, other):
        return self.ended < other.started

    def __str__(self):
        return "; retried ".join(map(str, self.attempts))


def grouped(items, attribute):
    groups = collections.defaultdict(list)
    for item in items:
        groups[getattr(item, attribute)].append(item)
    return groups


def requests_of(operations):
    return [Request(attempts) for attempts in grouped(operations, "id").values()]


class NoteHistory:
    """The operations on one note. Each check yields tuples of a rule and its evidence."""

    def __init__(self, operations, converged):
        self.converged = converged
        self.reads = [op for op in operations if op.verb == "recall" and op.status in APPLIED]
        self.writes = requests_of(op for op in operations if op.verb == "write")
        self.writer = {write.value: write for write in self.writes if write.value != UNSET}
        self.deletions = [write for write in self.writes if write.value == UNSET and not write.refused]
        self.finals = [write for write in self.writes if write.final]

    def chain(self, value):
        """Returns the write of `value`, then the write whose value that one expected, and so on."""
        writes = []
        while value in self.writer:
            writes.append(self.writer[value])
            value = writes[-1].expected
        return writes

    def check_values_were_written(self):
        for value, time in [*((read.value, read.ended) for read in self.reads), (self.converged, math.inf)]:
            if value != UNSET and (value not in self.writer or self.writer[value].started > time):
                yield "a value was read that had not been written", value

    def check_refused_writes(self):
        surviving = self.chain(self.converged)
        if surviving and surviving[0].refused:
            yield "a refused write is in the converged state", surviving[0]
        for read in self.reads:
            if read.value in self.writer and self.writer[read.value].refused:
                yield "a refused write was read", self.writer[read.value], read
        effective = set(surviving)
        for write in self.writes:
            if write.applied:
                effective.update([write], self.chain(write.expected))
        for write in self.writes:
            base = self.writer.get(write.expected)
            if write in effective and base and base.refused:
                yield "a conditional write was built on a refused write", base, write

    def check_single_winner(self):
        for expected, winners in grouped(self.finals, "expected").items():
            if expected is None:
                continue
            if expected == UNSET:
                times_stored = 1 + sum(len(deletion.attempts) for deletion in self.deletions)
            else:
                times_stored = min((len(write.attempts) for write in self.chain(expected)), default=0)
            if len(winners) > times_stored:
                yield "several FINAL writes replaced the same value", *winners

    def may_replace(self, write, final):
        """Returns true if `write` can have taken effect after the write `final`."""
        return not write.precedes(final) and (write.may_repeat or write not in self.chain(final.expected))

    def lost_write(self, value, time):
        """Returns a write that was FINAL before `time`, and after which the note cannot have had `value`."""
        chain = self.chain(value)
        members = set(chain)
        origins = chain[-1:] if chain and chain[-1].expected is None else self.deletions
        for final in reversed(self.finals):
            if final.final_at >= time or final in members:
                continue
            if any(self.may_replace(origin, final) for origin in reversed(origins)):
                continue
            # An unconditional write may lose to any concurrent write, since either can count as the last one.
            if final.expected is None and any(not write.precedes(final) and not final.precedes(write)
                                              for write in chain):
                continue
            return final
        return None

    def check_final_writes(self):
        if lost := self.lost_write(self.converged, math.inf):
            yield "a FINAL write was lost", lost, f"converged on {self.converged!r}", *self.chain(self.converged)[:3]
        for write in self.writes:
            if write.applied and write.expected is not None and (
                    lost := self.lost_write(write.expected, write.started)):
                yield "if= matched a value that a FINAL write had replaced", lost, write
        for read in self.reads:
            if lost := self.lost_write(read.value, read.started):
                yield "a node did not read a FINAL write", lost, read, *self.chain(read.value)[:3]

    def check_last_write_wins(self):
        """Even a PROVISIONAL write or deletion replaces a value that all nodes had before it began."""
        survivor = self.writer.get(self.converged)
        for write in self.writes:
            if survivor and survivor.final and write.applied and write.expected is None and survivor.precedes(write):
                yield "a deleted or overwritten value came back", survivor, write


def check_note(operations, converged):
    note = NoteHistory(operations, converged)
    yield from note.check_values_were_written()
    yield from note.check_refused_writes()
    yield from note.check_single_winner()
    yield from note.check_final_writes()
    yield from note.check_last_write_wins()


def check_total(requests, total):
    least, most = sum(request.applied for request in requests), sum(not request.refused for request in requests)
    if not least <= total <= most:
        yield "the total does not match the responses", f"{total} is not between {least} and {most}"


def check_counter(operations, total):
    yield from check_total(requests_of(operations), total)
    finals = [op for op in operations if op.status == "FINAL"]
    for same_number in grouped(finals, "number").values():
        if len({op.id for op in same_number}) > 1:
            yield "a FINAL number was issued twice", *same_number
    for attempts in grouped(finals, "id").values():
        if len({op.number for op in attempts}) > 1:
            yield "a retry got another FINAL number", *attempts


def check_quota(operations, total):
    requests = requests_of(operations)
    yield from check_total(requests, total)
    finals = [request for request in requests if request.final]
    if len(finals) > operations[0].maximum:
        yield "FINAL counts exceed the quota", *finals


def check_limit(operations, in_use):
    holders = []
    for op in sorted((op for op in operations if op.status == "FINAL" and op.held_until), key=lambda op: op.ended):
        holders = [holder for holder in holders if holder.held_until > op.ended] + [op]
        if len(holders) > op.maximum:
            yield "FINAL slots exceed the limit", *holders
    if in_use:
        yield "slots are in use after all calls have ended", in_use


def check_key(operations, states):
    for op in operations:
        if op.status not in APPLIED + REFUSED + INDETERMINATE or (op.late_fails and op.status == "PROVISIONAL"):
            yield "the status is not valid for the request", op
    if len(set(states.values())) > 1:
        yield "the nodes did not converge", states
        return
    checks = {"recall": check_note, "write": check_note, "count": check_counter, "quota": check_quota,
              "limit": check_limit}
    yield from checks[operations[0].verb](operations, next(iter(states.values())))


def check(history, states):
    """Returns the violations in a list of operations. `states` is {node: {key: value, total or slots in use}}, read
    after all clients have finished and all faults have ended."""
    return [Violation(rule, key, evidence)
            for key, operations in grouped(sorted(history, key=lambda op: op.started), "key").items()
            for rule, *evidence in check_key(operations, {node: state[key] for node, state in states.items()})]

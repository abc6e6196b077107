"""Tests that history_checker.py rejects histories that break a guarantee, and accepts what the manual allows."""

import dataclasses

import pytest

from support.models.history_checker import NO_RESPONSE, UNSET, Operation, check

pytestmark = pytest.mark.quick


def write(value, status="FINAL", **fields):
    return Operation("write", "key", status=status, value=value, **fields)


def swap(expected, value, status="FINAL", **fields):
    return write(value, status, expected=expected, **fields)


def read(value):
    return Operation("recall", "key", status="PROVISIONAL", value=value)


def count(number, status="FINAL", **fields):
    return Operation("count", "key", status=status, number=number, **fields)


def quota(status="FINAL", **fields):
    return Operation("quota", "key", status=status, maximum=1, **fields)


def slot(held_until, status="FINAL"):
    return Operation("limit", "key", status=status, maximum=1, held_until=held_until)


def broken_rules(operations, *states):
    """The nth operation starts at time n, and ends before the next one unless it has its own end time."""
    history = [dataclasses.replace(op, id=op.id or str(n), started=n, ended=op.ended or n + 0.5)
               for n, op in enumerate(operations)]
    return [violation.rule for violation in check(history, {n: {"key": state} for n, state in enumerate(states)})]


@pytest.mark.parametrize("rule, operations, state", [
    ("had not been written", [read("a"), write("a")], "a"),
    ("had not been written", [read(UNSET)], "a"),
    ("refused write is in", [write("a"), swap("a", "b", "UNAVAILABLE")], "b"),
    ("refused write is in", [write("a"), swap("a", "b", "DENIED")], "b"),
    ("built on a refused", [write("a"), swap("a", "b", "DENIED"), swap("b", "c", "PROVISIONAL")], "a"),
    ("built on a refused", [write("a"), swap("a", "b", "UNAVAILABLE"), swap("b", "c", "UNKNOWN")], "c"),
    ("built on a refused",
     [write("a"), swap("a", "b", "UNKNOWN", id="x"), swap("b", "c"), swap("a", "b", "DENIED", id="x")], "c"),
    ("refused write was read", [write("a"), swap("a", "b", "UNAVAILABLE", ended=3), read("b")], "a"),
    ("several FINAL", [write("a"), swap("a", "b", ended=3), swap("a", "c"), write("d")], "d"),
    ("several FINAL", [swap(UNSET, "a", ended=2), swap(UNSET, "b"), write("c")], "c"),
    ("was lost", [write("a"), swap("a", "b")], "a"),
    ("was lost", [write("a", "UNKNOWN"), swap("a", "b")], "a"),
    ("was lost", [write("a"), swap("a", "b", "PROVISIONAL"), swap("a", "c")], "b"),
    ("was lost", [write(UNSET), write("a")], UNSET),
    ("was lost", [write("a"), swap("a", UNSET, "UNAVAILABLE")], UNSET),
    ("was lost", [write("a"), swap("a", UNSET)], "a"),
    ("came back", [write("a"), write(UNSET, "PROVISIONAL")], "a"),
    ("if= matched", [write("a"), write("b"), swap("a", "c", "PROVISIONAL")], "b"),
    ("did not read", [write("a"), swap("a", "b"), read("a")], "b"),
    ("status is not valid", [swap(UNSET, "a", "PROVISIONAL", late_fails=True)], "a"),
    ("status is not valid", [count(None, "ERROR")], 0),
    ("issued twice", [count(1), count(1)], 2),
    ("another FINAL number", [count(1, id="x"), count(2, id="x")], 1),
    ("total does not match", [count(1), count(2, "PROVISIONAL")], 1),
    ("total does not match", [count(None, "UNKNOWN", id="x"), count(2, id="x")], 2),
    ("total does not match", [quota(), quota("DENIED")], 2),
    ("exceed the quota", [quota(), quota()], 2),
    ("exceed the limit", [slot(2), slot(3)], 0),
    ("slots are in use", [slot(1)], 1),
])
def test_a_broken_guarantee_is_reported(rule, operations, state):
    assert rule in "\n".join(broken_rules(operations, state))


def test_nodes_that_disagree_are_reported():
    assert broken_rules([write("a", "UNKNOWN")], "a", UNSET) == ["the nodes did not converge"]


ALLOWED = {
    "PROVISIONAL may lose": ([write("a"), swap("a", "b", "PROVISIONAL"), swap("a", "c", "PROVISIONAL")], ["b", "c"]),
    "UNKNOWN goes either way": ([write("a"), swap("a", "b", "UNKNOWN")], ["a", "b"]),
    "an unanswered write arrives late": ([write("a", NO_RESPONSE), write("b")], ["a", "b"]),
    "either concurrent write is last": ([write("a", ended=2), write("b")], ["a", "b"]),
    "a deleted note is created again": ([swap(UNSET, "a"), write(UNSET), swap(UNSET, "b")], ["b"]),
    "a retry comes after a change": (
        [write("a"), swap("a", "b", "UNKNOWN", id="x"), swap("b", "c"), swap("a", "b", id="x")], ["c"]),
    "a count may be unanswered": ([count(1), count(1, "PROVISIONAL"), count(None, NO_RESPONSE)], [2, 3]),
    "PROVISIONAL exceeds a quota": ([quota(id="x"), quota(id="x"), quota("PROVISIONAL")], [2]),
    "PROVISIONAL exceeds a limit": ([slot(2), slot(4, "PROVISIONAL"), slot(4)], [0]),
}


@pytest.mark.parametrize("name", ALLOWED)
def test_what_the_manual_allows_is_accepted(name):
    operations, possible_states = ALLOWED[name]
    for state in possible_states:
        assert broken_rules(operations, state) == []

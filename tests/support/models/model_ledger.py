"""Compares tallyctl log --all and report with the ledger of a model.Model."""

from collections import Counter

from support.harness import eventually
from support.models.model import COUNTER, listed
from support.reports import assert_same, listing, sums

COLUMNS = {"count": "amount", "correct": "corrections"}


def total_of(row):
    """Returns the key and the period of an event or a row, in the model's terms."""
    return row.get("of"), {"none": None}.get(row.get("period"), row.get("period", COUNTER))


def check_amounts(node, model, events):
    ledger = [(op, name, listed(key), period, amount) for op, name, key, period, amount in model.ledger]
    assert_same("log --all", Counter((event["op"], event["name"], *total_of(event), event["amount"])
                                     for event in events if "amount" in event), Counter(ledger))
    for name in {name for _, name, *_ in ledger}:
        rows = listing(node, f"report {name}")
        assert_same(f"report {name}",
                    sums(((op, *total_of(row)), row[column]) for row in rows for op, column in COLUMNS.items()),
                    sums(((op, key, period), amount) for op, each, key, period, amount in ledger if each == name))
    resets = {(event["name"], event.get("of")) for event in events if event["op"] == "reset"}
    assert resets >= {(name, listed(key)) for name, key in model.resets}, f"{model.resets} were reset, not {resets}"


def check_notes(model, events):
    """Replaying the changes gives the model's notes."""
    notes = {(event["name"], event.get("of")): event.get("text") for event in events if event["kind"] == "note"}
    assert_same("notes", notes, {(name, listed(key)): value for (name, key), (value, _) in model.notes.items()})


def check_slots(node, model, events):
    calls = Counter(listed(key) for _, key, _ in model.acquired)
    assert_same("slots", Counter(event.get("of") for event in events if event["op"] == "acquire"), calls)
    if calls:
        rows = listing(node, "report trunk")
        assert_same("calls", sums((row.get("of"), row["calls"]) for row in rows), calls)
        assert_same("peaks", {key: max(row["peak"] for row in rows if row.get("of") == key) for key in calls},
                    {key: max(used for _, of, used in model.acquired if listed(of) == key) for key in calls})


def check(node, model):
    def read_events():
        """A slot is free before its release is logged."""
        events = listing(node, "log --all")
        return sum(event["op"] == "release" for event in events) == len(model.acquired) - len(model.slots) and [events]
    events, = eventually(read_events, what="each release is logged once")
    check_amounts(node, model, events)
    check_notes(model, events)
    check_slots(node, model, events)

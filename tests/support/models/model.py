"""A reference model of one node, for test_model.py. It follows the manual and must not be derived from the code.

Sources: dialplan.md, call-limits.md, quotas.md and key-value.md, tallyctl(8), and `country` in tally.conf(5).
Keys are strings, in which a byte that is not UTF-8 is a surrogate, as in os.fsdecode().
"""

import dataclasses
import re

WITHHELD = {"anonymous", "withheld", "0000000000", "0", "private", "asterisk"}
FOREIGN = {"4520123456"}  # The test's numbers that are valid both as international digits and in the USA.
COUNTER = "counter"  # Takes the place of a period, for the ordinary counter that shares a quota's name.


class Unspecified(Exception):
    """The manual does not define the result of this request. The model is unchanged."""


class AnyOf(frozenset):
    """An expected result for which the manual allows several values."""


@dataclasses.dataclass(frozen=True)
class Request:
    verb: str
    name: str
    key: str | None = None
    via: str = "api"  # "api", "ctl", "agi", or "callerid" for AGI with the key as the caller's number
    caller_name: str | None = None
    value: str | None = None
    old: str | None = None  # if=
    default: str | None = None
    match: str | None = None
    by: int | None = None  # For add and set, the amount.
    max: int | None = None
    period: str | None = None  # Such as "for=1h" or "per=day".
    once: bool = False  # The key is the value of once=, not of of=.
    vote: str | None = None
    id: str | None = None

    def __repr__(self):
        given = (field.name for field in dataclasses.fields(self) if getattr(self, field.name) is not field.default)
        return f"Request({', '.join(f'{name}={getattr(self, name)!r}' for name in given)})"

    @property
    def is_call(self):
        return self.via in ("agi", "callerid")

    @property
    def withheld(self):
        return self.via == "callerid" and self.key in WITHHELD


def listed(key):
    """Returns a key as listings show it."""
    return key and key.encode(errors="surrogateescape").decode(errors="backslashreplace")


def is_phone(key):
    """Returns true for a phone number, or a prefix key such as 0900*."""
    text = key.removesuffix("*")
    if not (7 if text == key else 1) <= len(re.findall(r"\d", text)) <= 15 or re.fullmatch(r"\d\d\.\d\d\.\d{4}", text):
        return False
    return bool(re.fullmatch(r"(\+|\(?0)[\d ()./-]*|[\d ()]+|\d{3}-\d{3}-\d{4}", text))


def spellings(key, country):
    """Returns the stored keys that `key` refers to. A new entry is stored under the first."""
    if key is None or not is_phone(key):
        return [key]
    digits = re.sub(r"[^\d*]", "", key)
    trunk = "" if country == "1" else "0"

    def is_national(number):
        return re.fullmatch(r"\d{10}|[2-9]\d*\*" if country == "1" else r"0[1-9].*", number)

    given = digits
    if key.startswith(("+", "00")):
        digits = digits.removeprefix("00")
        given = "+" + digits
    elif country and is_national(digits):
        digits = country + digits.removeprefix(trunk)
    found = ["+" + digits, digits] if country and is_national(digits) else [digits, "+" + digits]
    if country and digits.startswith(country):
        national = trunk + digits.removeprefix(country)  # As stored before `country` was set.
        if national == given or national not in FOREIGN:
            found.append(national)
    return sorted(found, key=lambda form: form != given) if key.endswith("*") else found


class Model:
    """Each verb is a method that applies a Request and returns the expected members of the response."""

    def __init__(self, country):
        self.country = country
        self.notes = {}  # (name, key) -> (value, whether it expires)
        self.totals = {}  # (name, key, period or COUNTER) -> total
        self.quotas_without_keys = set()  # their names, even if they were only denied or have been reset
        self.counted_last = {}  # (name, key) -> the periods that `get` may read
        self.ids = {}  # id -> (index into totals, by, number)
        self.imported = set()  # (name, total)
        self.voters = {}  # (vote, voter) -> number
        self.slots = []  # (name, key) of each call that holds a slot
        self.ledger = []  # (op, name, key, period or COUNTER, amount) of each count and correction
        self.resets = set()  # (name, key) of the quotas that had a total when they were reset
        self.acquired = []  # (name, key, slots then in use) of each call that got a slot

    def apply(self, request):
        if request.withheld and request.verb != "recall":
            return {"status": "ERROR"}
        return getattr(self, request.verb)(request)

    def find(self, table, name, key):
        """Returns the stored keys in `table` that `key` refers to. Setting `country` can leave more than one."""
        return [stored for stored in spellings(key, self.country) if any(row[:2] == (name, stored) for row in table)]

    def resolve(self, table, name, key):
        found = self.find(table, name, key)
        if len(found) > 1:
            raise Unspecified
        return (found or spellings(key, self.country))[0]

    # Counters and quotas

    def count(self, r):
        if r.once or (r.key is None and r.period is None):
            index = r.name, None, COUNTER
        else:
            index = r.name, self.resolve(self.totals, r.name, r.key), r.period
            if r.key is None:
                self.quotas_without_keys.add(r.name)
        by, total = r.by or 1, self.totals.get(index, 0)
        if r.id in self.ids:
            first_index, first_by, number = self.ids[r.id]
            if first_index != index:
                raise Unspecified
            return {"status": "FINAL", "number": number, "repeat": True} if by == first_by else {"status": "ERROR"}
        voter = r.once and (r.vote or r.name, spellings(r.key, self.country)[0].removeprefix("+"))
        if voter in self.voters:
            # Before `country` was set, this voter may also have been counted under another spelling.
            numbers = {self.voters[voter], *self.similar_votes(*voter)}
            return {"status": "FINAL", "number": AnyOf(numbers), "repeat": True}
        if voter and self.similar_votes(*voter):
            raise Unspecified
        if r.max is not None and total + by > r.max:
            return {"status": "DENIED", "number": total if r.is_call else None}
        self.totals[index] = total = total + by
        self.ledger.append(("count", *index, by))
        self.counted_last[index[:2]] = {index[2]}
        if voter:
            self.voters[voter] = total
        elif r.id:
            self.ids[r.id] = index, by, total
        return {"status": "FINAL", "number": total, "total": total, "repeat": False}

    def similar_votes(self, vote, voter):
        """Returns the numbers of the voters who may be taken for this one: its other spellings and, as a known
        limitation in guarantees.md, other voters who have the same digits."""
        digits = re.sub(r"\D", "", voter)
        forms = [digits, digits.removeprefix("1"), *spellings(digits, self.country), *spellings(voter, self.country)]
        return {self.voters[vote, form] for form in forms if (vote, form) in self.voters}

    def get(self, r):
        key = self.resolve(self.totals, r.name, r.key)
        periods = [r.period] if r.period else self.counted_last.get((r.name, key), [None])
        totals = {self.totals.get((r.name, key, period), 0) for period in periods}
        if 0 in totals and key is None and not r.is_call and any(name == r.name and of for name, of, _ in self.totals):
            totals.add(None)  # The quota has keys, so the missing key may be reported as an error.
        return {"total": AnyOf(totals)}

    def add(self, r):
        is_quota = r.name in self.quotas_without_keys and (r.name, None, COUNTER) not in self.totals
        is_counter = r.key is None and not is_quota
        index = r.name, self.resolve(self.totals, r.name, r.key), COUNTER if is_counter else r.period
        if index[2] is None:
            periods = {period: total for (*owner, period), total in self.totals.items() if tuple(owner) == index[:2]}
            if not periods or 0 in periods.values():
                raise Unspecified
            if len(periods) > 1:
                return {"status": AnyOf(["DENIED", "ERROR"])}
            index = *index[:2], *periods
        total = r.by + (self.totals.get(index, 0) if r.verb == "add" else 0)
        if total != self.totals.get(index, 0):
            self.ledger.append(("correct", *index, total - self.totals.get(index, 0)))
            self.totals[index] = total
            # The manual says that a correction can change which total `get` reads, but not that it must.
            self.counted_last.setdefault(index[:2], set()).add(index[2])
        return {"total": total}

    set = add

    def reset_quota(self, name, key, every_key):
        stored = None if every_key else self.resolve(self.totals, name, key)
        keyed = [total for index, total in self.totals.items() if index[0] == name and index[1]]
        if keyed and not (key or every_key):
            if any(keyed):
                return
            raise Unspecified
        for index in [index for index in self.totals if index[0] == name and index[2] != COUNTER]:
            if every_key or index[1] == stored:
                if self.totals.pop(index):
                    self.resets.add(index[:2])
                self.counted_last[index[:2]] = {None, COUNTER}

    def import_total(self, name, total):
        if total > self.totals.get((name, None, COUNTER), 0):
            if (name, total) in self.imported:
                raise Unspecified  # The counter was lowered since, so the line may be rejected.
            self.imported.add((name, total))
            self.add(Request("set", name, by=total))

    # Call limits

    def limit(self, r):
        slot = r.name, self.resolve(self.slots, r.name, r.key)
        used = self.slots.count(slot)
        if r.max == 0:
            return {"number": used, "holds": False}
        if used >= r.max:
            return {"status": "DENIED", "holds": False}
        self.slots.append(slot)
        self.acquired.append((*slot, used + 1))
        return {"status": "FINAL", "number": used + 1, "holds": True}

    # Notes

    def recall(self, r):
        found = [] if r.withheld else self.find(self.notes, r.name, r.key)
        if not found and r.match and r.key and not r.withheld:
            found = self.longest_prefixes(r.name, r.key)
        return {"value": AnyOf([self.notes[r.name, key][0] for key in found] or [r.default or ""])}

    def longest_prefixes(self, name, key):
        # The spellings of a number end in the same digits, so the longest prefix leaves the shortest remainder.
        forms = spellings(key, self.country)
        for remainder in range(max(map(len, forms))):
            prefixes = [form[:len(form) - remainder] + "*" for form in forms if remainder < len(form)]
            if found := [prefix for prefix in prefixes if (name, prefix) in self.notes]:
                return found
        return ["*"] if (name, "*") in self.notes else []

    def notes_to_change(self, name, key, is_call):
        """A command that is given stored digits which could be national or foreign changes only that key."""
        if not is_call and self.country == "1" and key in FOREIGN and (name, key) in self.notes:
            return [key]
        return self.find(self.notes, name, key)

    def remember(self, r):
        if r.old is not None:
            stored, _ = self.notes.get((r.name, self.resolve(self.notes, r.name, r.key)), ("", False))
            if stored != r.old:
                return {"status": "DENIED"} if r.via == "ctl" else {"status": "DENIED", "value": stored}
        found = self.notes_to_change(r.name, r.key, r.is_call)
        for key in found:
            del self.notes[r.name, key]
        if r.value:
            self.notes[r.name, (found or spellings(r.key, self.country))[0]] = r.value, r.period is not None
        return {"status": "FINAL", "value": r.value or ""}

    def forget(self, r):
        return self.remember(r)

    def restore_export(self):
        """A number that is stored again keeps its + only if the current `country` requires it."""
        self.notes = {(name, spellings(key, self.country)[0] if key and key.startswith("+") else key): note
                      for (name, key), note in self.notes.items()}

    def import_notes(self, name, rows, replace):
        """Rejects rows that have no value, or whose key is a pattern such as the regular expression 192.168.*."""
        def is_number(key):
            return key and re.fullmatch(r"(?!\d\d\.\d\d\.\d{4}|\d{4}-\d\d?-\d\d?$)(?=.*\d)[\d*#+()/. -]+", key)

        stored = [key for note, key in self.notes if note == name]
        accepted = [(key, value) for key, value in rows if value and ".*" not in key]
        if replace and any(map(is_number, stored)) and not any(is_number(key) or key in stored for key, _ in accepted):
            return
        for position, (key, value) in enumerate(accepted, 1):
            # Only the last row of a repeated key is stored, so that row decides the form of a new prefix.
            later = (other for other, _ in accepted[position:] if other.endswith("*"))
            if not any(key in spellings(other, self.country) for other in later):
                self.remember(Request("remember", name, key, value=value))
        if replace and accepted == rows:
            kept = {found for key, _ in rows for found in self.notes_to_change(name, key, is_call=False)}
            self.notes = {index: note for index, note in self.notes.items() if index[0] != name or index[1] in kept}

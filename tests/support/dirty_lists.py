"""Generates long blocklists with a few odd lines, and the notes that each list means in Germany."""

import random
from typing import NamedTuple, Optional

LINES = 10000
HEADER = "Phone,Reason"
REASONS = ("Lottery", "Survey", "Robocall", "Energy contract", "Gebühren")


class Dirt(NamedTuple):
    """A kind of odd line. In the templates, {n} is a unique seven-digit number."""
    line: str
    key: Optional[str] = None  # None if the line stores no note.
    value: str = "Fraud"
    refused: bool = False  # The line gives exit code 1, and --replace deletes nothing.


DIRT = {
    "empty line": Dirt(""),
    "empty row": Dirt(","),
    "comment": Dirt("# reported by ticket {n}, unconfirmed"),
    "commented out": Dirt("#030{n},Fraud"),
    "repeated header": Dirt(HEADER),
    "subheading": Dirt("Reported by customers"),
    "no key": Dirt(",Fraud"),
    "word": Dirt("n/a,Fraud"),
    "no value": Dirt("030{n},", "4930{n}", "1"),
    "key only": Dirt("030{n}", "4930{n}", "1"),
    "trailing comment": Dirt("030{n} # Fraud", "4930{n}", "1"),
    "trailing separators": Dirt("030{n},Fraud,,", "4930{n}"),
    "padding": Dirt(" 030{n}\u00a0, Fraud\t", "4930{n}"),
    "punctuation": Dirt("+49 (0)30 / {n},Fraud", "4930{n}"),
    "direction marks": Dirt("\u202a+49 30 {n}\u202c,Fraud", "4930{n}"),
    "text formula": Dirt('="030{n}",Fraud', "4930{n}"),
    "quoted value": Dirt('030{n},"Fraud, ""bank"""', "4930{n}", 'Fraud, "bank"'),
    "other separator in value": Dirt("030{n},Fraud; bank|tax", "4930{n}", "Fraud; bank|tax"),
    "repeated key": Dirt("030{n},Survey\n+4930{n},Fraud", "4930{n}"),
    "foreign number": Dirt("+44207{n},Fraud", "44207{n}"),
    "prefix": Dirt("+4930{n}*,Fraud", "+4930{n}*"),
    "no area code": Dirt("{n},Fraud", "{n}"),
    "trunk prefix": Dirt("+44 0207 {n},Fraud", "440207{n}"),
    "masked digits": Dirt("030{n}XX,Fraud", refused=True),
    "exponent": Dirt("4.93E+11,Fraud", refused=True),
    "decimal point": Dirt("4930{n}.0,Fraud", refused=True),
    "error value": Dirt("#N/A,Fraud", refused=True),
    "dialplan pattern": Dirt("_030{n}X.,Fraud", refused=True),
    "unquoted separator": Dirt("030{n},Fraud, bank", refused=True),
    "unclosed quote": Dirt('030{n},"Fraud', refused=True),
}


class DirtyList(NamedTuple):
    label: str
    content: bytes
    notes: dict
    refused: int  # lines


def generate(label, percentages, header=True):
    """Returns a list that has the given percentage of each kind of dirt.

    Lists differ only in their odd lines, so that each can serve as an update of another.
    """
    rows = [DIRT[kind] for kind, percent in percentages.items() for _ in range(LINES * percent // 100)]
    rows += [None] * (LINES - len(rows))
    random.Random(label).shuffle(rows)
    lines, notes, refused = [HEADER] if header else [], {}, 0
    for index, dirt in enumerate(rows):
        number, reason = 2000000 + index * 7919 % 1000000, REASONS[index % len(REASONS)]
        row = dirt or Dirt("030{n}," + reason, "4930{n}", reason)
        lines.append(row.line.format(n=number))
        refused += row.refused
        if row.key is not None:
            notes[row.key.format(n=number)] = row.value
    return DirtyList(label, "\n".join([*lines, ""]).encode(), notes, refused)


def clean():
    return generate("clean", {})


def single_kinds(percent):
    """Yields one list for each kind of dirt."""
    for kind in DIRT:
        yield generate(f"{percent} % {kind}", {kind: percent})


def mixtures():
    """Yields lists with many kinds of dirt at once."""
    harmless = [kind for kind, dirt in DIRT.items() if not dirt.refused]
    yield generate("1 % of each kind", dict.fromkeys(DIRT, 1))
    yield generate("2 % of each harmless kind", dict.fromkeys(harmless, 2))
    # Only the title "Phone" shows that words are not keys.
    yield generate("no header", {kind: 2 for kind in harmless if kind not in ("word", "repeated header")}, header=False)


def after_replace(stored, update):
    """Returns the notes that remain if `update` replaces the notes `stored`."""
    return stored | update.notes if update.refused else update.notes

"""Generates tables whose meaning is known: contacts and rate decks, in any layout and in local spellings."""

import random
from typing import NamedTuple

from support.list_corpus import table
from support.list_files import workbook

# For each country code: the digits of its numbers, the spellings that are always normalized, and local ones.
# Each # stands for one of the last four digits.
COUNTRIES = {
    1: ("212555####", ["(212) 555-####", "212-555-####", "+1 212 555 ####"], ["212.555####", "21-25-55-####"]),
    33: ("19900####", ["01 99 00 ## ##", "01.99.00.##.##", "+33 1 99 00 ## ##"], ["0199.00.##.##"]),
    34: ("61234####", ["612 34# ###", "+34 612 34 ## ##"], ["612.34#.###", "61-234-##-##"]),
    44: ("207946####", ["020 7946 ####", "+44 (0)20 7946 ####"], ["020.79.46.####"]),
    49: ("30555####", ["030 555####", "030/555####", "0049 30 555-####"], ["030.555.##.##"]),
    52: ("555555####", ["55 5555 ####", "+52 55 5555 ####"], ["55-5555-####", "55.5555.####"]),
    55: ("1191234####", ["(11) 91234-####", "+55 11 91234-####"], ["11-91234-####", "11.91234.####"]),
    61: ("25550####", ["(02) 5550 ####", "+61 2 5550 ####"], ["02.55.50.####"]),
    65: ("9123####", ["9123 ####", "+65 9123-####"], ["9123-####", "9123.####"]),
    91: ("987654####", ["98765 4####", "+91-98765-4####"], ["98765-4####", "9876-54-####"]),
}
NAMES = ["Anna Berg", "Bo Lind", "Émile Roux", "Li Na", "Berger, Jörg", "Priya Rao", "O'Neil", 'Sam "Ace" Cole']
COMMENTS = ["", "call back", "moved in 2024", "two\nlines", "Dear Bo,\n" + 120 * "this is a mail, pasted as a whole;\n"]
DIALING_CODES = ["1", "20", "33", "336", "44", "447", "49", "4915", "55", "61", "81", "91", "234", "353", "971"]
# Each kind of column has an ordinary title, and titles that the importer does not know.
TITLES = {"phone": ("Phone", "DID", "Contact", "Leitung"), "name": ("Name", "Who", "Inhaber"),
          "row": ("ID", "Pos", "Seq"), "account": ("Account Number", "Konto", "Ref"),
          "comment": ("Comment", "Misc", "Sonstiges"), "added": ("Added", "When", "Stand"),
          "code": ("Code", "Dial", "Kennzahl"), "rate": ("Value", "Rate", "Cost"),
          "country": ("Description", "Land", "Zone")}


class GeneratedList(NamedTuple):
    label: str
    content: bytes
    answers: dict  # The right value of each option.
    calls: dict  # The value that each caller ID must find.
    clean: bool  # It has ordinary titles and spellings, and must cause no warning.


def fill(pattern: str, digits: int) -> str:
    return pattern.replace("#", "{}").format(*f"{digits:04}")


def contacts(draw: random.Random, country: int, count: int) -> tuple[dict, list, bool]:
    """Returns the columns, the caller ID of each row, and whether the spelling is an ordinary one."""
    national, ordinary, local = COUNTRIES[country]
    spelling, endings = draw.choice(ordinary + local), draw.sample(range(10000), count)
    columns = {"phone": [fill(spelling, each) for each in endings], "name": draw.sample(NAMES, count)}
    first_account = draw.choice([1001, 100234, 10023456, 200230000000])
    others = {"row": list(range(1, count + 1)), "account": [first_account + 7 * i for i in range(count)],
              "comment": draw.choices(COMMENTS, k=count), "added": [f"2024-03-{10 + i}" for i in range(count)]}
    columns |= {kind: cells for kind, cells in others.items() if draw.random() < 0.35}
    return columns, [f"+{country}{fill(national, each)}" for each in endings], spelling in ordinary


def rates(draw: random.Random, count: int) -> tuple[dict, list, bool]:
    codes, plus = draw.sample(DIALING_CODES, count), draw.choice(["", "+"])
    columns = {"code": [plus + code for code in codes], "rate": [f"0.0{11 + i}" for i in range(count)]}
    if draw.random() < 0.5:
        columns["country"] = draw.sample(NAMES, count)
    return columns, [f"+{code}{'2' * (11 - len(code))}" for code in codes], False


def generate(draw: random.Random, country: int) -> GeneratedList:
    count, is_deck = draw.randint(3, len(NAMES)), draw.random() < 0.15
    columns, callers, ordinary = rates(draw, count) if is_deck else contacts(draw, country, count)
    key, value = list(columns)[:2]
    order = draw.sample(list(columns), len(columns))
    titles = draw.choice(["known", "unknown", "unknown above the keys", "none"])
    header = [draw.choice(TITLES[kind][1:]) if titles == "unknown" or (titles != "known" and kind == key)
              else TITLES[kind][0] for kind in order]
    rows = [header] * (titles != "none") + [list(row) for row in zip(*(columns[kind] for kind in order))]
    form = draw.choice([",", ";", "\t", "workbook"])
    answers = {"--key-column": str(order.index(key) + 1), "--value-column": str(order.index(value) + 1)}
    answers |= {"--prefixes": None, "--prepend": "+"} if is_deck else {"--keys": "phone"}
    return GeneratedList(f"{form!r}: {[[str(cell)[:20] for cell in row] for row in rows[:3]]}",
                         workbook({"List": rows}) if form == "workbook" else table(rows, delimiter=form),
                         answers, dict(zip(callers, columns[value])),
                         ordinary and titles == "known" and "account" not in columns)

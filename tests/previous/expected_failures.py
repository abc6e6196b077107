"""Reads expected_failures.ini, which describes its own format."""

import configparser
from pathlib import Path
from typing import NamedTuple

PATH = Path(__file__).with_suffix(".ini")
KINDS = ("wording", "internal detail", "wrong result")


class Failure(NamedTuple):
    kind: str
    symptoms: list[str]


def load(release: str) -> dict[str, Failure]:
    """Returns the expected failures of a release by FILE::CLASS::TEST."""
    parser = configparser.ConfigParser(interpolation=None, delimiters=["="])
    parser.read_string(PATH.read_text(encoding="utf-8"), str(PATH))
    failures = {}
    for title in parser.sections():
        *releases, test = title.split()
        kinds = [kind for kind in KINDS if parser[title].get(kind)]
        symptoms = [line for line in parser[title].get("fails with", "").splitlines() if line]
        if not releases or test.count("::") != 2 or len(kinds) != 1 or not symptoms:
            raise SystemExit(f"{PATH}: [{title}] needs a release, a test, 'fails with' and one of {KINDS}")
        if release in releases:
            failures[test] = Failure(kinds[0], symptoms)
    return failures

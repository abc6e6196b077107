"""The pytest plugin of run.py. It deselects tests by FILE::CLASS::TEST, whatever directory their file is in."""

from pathlib import Path

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--leave-out", action="append", default=[], help="a prefix of FILE::CLASS::TEST")
    parser.addoption("--unchanged", help="a file that lists further tests to leave out, by their full names")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    prefixes, listing = tuple(config.getoption("leave_out")), config.getoption("unchanged")
    unchanged = set(Path(listing).read_text(encoding="utf-8").split()) if listing else set()

    def is_left_out(item: pytest.Item) -> bool:
        name = f"{item.path.name}::{item.parent.name}::{item.name}"
        return name in unchanged or name.startswith(prefixes)

    config.hook.pytest_deselected(items=list(filter(is_left_out, items)))
    items[:] = [item for item in items if not is_left_out(item)]

"""Runs the released tests that failed once more, and merges the two JUnit reports.

An incompatibility fails every time. A race in a released test cannot be fixed, so it would fail the suite at random.
"""

from collections.abc import Callable
from pathlib import Path
from xml.etree import ElementTree

import pytest


def name_of(case: ElementTree.Element) -> str:
    """Returns FILE::CLASS::TEST for a test case in a JUnit report."""
    package, _, cls = case.get("classname", "").rpartition(".")
    # pytest-xdist appends "@GROUP" to the name.
    return f"{package.rpartition('.')[2]}.py::{cls}::{case.get('name', '').partition('@')[0]}"


def failures_of(case: ElementTree.Element) -> list[ElementTree.Element]:
    return case.findall("failure") + case.findall("error")


def retry_failed(report: Path, run_tests: Callable[[list[str], Path], int]) -> int:
    """Calls run_tests(tests, second report) with the failed tests of `report`, and returns pytest's exit status.

    The failures of the tests that then pass stay in `report` as flakyFailure elements, as in Maven Surefire's reports.
    """
    results, second_report = ElementTree.parse(report), report.with_name(f"second-{report.name}")
    failed = [case for case in results.iter("testcase") if failures_of(case)]
    tests = list(dict.fromkeys(map(name_of, failed)))
    if not tests:
        return pytest.ExitCode.TESTS_FAILED
    print("\nRunning the failed tests again, one at a time", flush=True)
    if run_tests(tests, second_report) not in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED):
        return pytest.ExitCode.TESTS_FAILED
    cases = list(ElementTree.parse(second_report).iter("testcase"))
    passed = set(map(name_of, cases)) - {name_of(case) for case in cases
                                         if failures_of(case) or case.find("skipped") is not None}
    for case in failed:
        if name_of(case) in passed:
            for failure in failures_of(case):
                failure.tag = "flakyFailure"
    results.write(report, encoding="utf-8", xml_declaration=True)
    return pytest.ExitCode.OK if passed.issuperset(tests) else pytest.ExitCode.TESTS_FAILED

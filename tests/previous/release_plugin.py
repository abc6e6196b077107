"""The pytest plugin of run.py. A test in expected_failures.ini passes only if it fails in the way listed there.

pytest's strict xfail would accept any failure, and would reject a test of which only subtests fail.
"""

import pytest

import expected_failures

EXPECTED = pytest.StashKey[expected_failures.Failure]()
OUTCOMES = pytest.StashKey[set[str]]()


def pytest_addoption(parser):
    parser.addoption("--release", help="the commit whose tests these are")
    parser.addoption("--leave-out", action="append", default=[], help="a prefix of FILE::CLASS::TEST")


def name_of(item):
    return f"{item.path.name}::{item.parent.name}::{item.name}"


def pytest_collection_modifyitems(config, items):
    left_out = [item for item in items if name_of(item).startswith(tuple(config.getoption("leave_out")))]
    config.hook.pytest_deselected(items=left_out)
    items[:] = [item for item in items if item not in left_out]
    failures = expected_failures.load(config.getoption("release"))
    for item in items:
        if name_of(item) in failures:
            item.stash[EXPECTED], item.stash[OUTCOMES] = failures[name_of(item)], set()


# This must be the outermost wrapper. If conftest.py saw a subtest pass, it would delete the running test's files.
@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    if EXPECTED not in item.stash:
        return
    item.stash[OUTCOMES].add(report.outcome)
    if report.failed:
        if any(symptom in report.longreprtext for symptom in item.stash[EXPECTED].symptoms):
            report.outcome, report.longrepr = "passed", None
        else:
            report.sections.append((expected_failures.PATH.name, "This test is listed, but with another failure."))
    elif call.when == "teardown" and item.stash[OUTCOMES] == {"passed"}:
        report.outcome = "failed"
        report.longrepr = f"{name_of(item)} no longer fails: remove it from {expected_failures.PATH}"

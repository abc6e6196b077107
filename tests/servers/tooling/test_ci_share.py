"""Tests that no test which CI must run has the marker full_suite."""

import ast
import re
import unittest
from pathlib import Path

from support.harness import ROOT

# CI leaves out only these tests of Asterisk. The first four wait for failovers, and a short storm replaces the last.
EXCUSED = ("test_standby_pair.py", "test_proxy_farm.py", "test_proxy_farm_failover.py", "test_published_port.py",
           "test_call_storm.py::Longer")


def has_marker(nodes):
    return any("mark.full_suite" in ast.unparse(node) for node in nodes)


def runs_in_ci(pattern):
    """Maps FILE::CLASS::TEST to whether CI runs it, for the tests in the matching files."""
    found = {}
    for path in Path(ROOT, "tests").glob(pattern):
        body, tests = ast.parse(path.read_bytes()).body, {}
        marks = [node for node in body if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "pytestmark"]
        for group in (node for node in body if isinstance(node, ast.ClassDef)):
            own = {node.name: not has_marker(node.decorator_list) for node in group.body
                   if isinstance(node, ast.FunctionDef) and node.name.startswith("test_")}
            inherited = {name: runs for base in group.bases for name, runs in tests.get(ast.unparse(base), {}).items()}
            is_marked = has_marker(marks + group.decorator_list)
            tests[group.name] = {name: runs and not is_marked for name, runs in (inherited | own).items()}
            found |= {f"{path.name}::{group.name}::{name}": runs for name, runs in tests[group.name].items()}
    return found


class CiShare(unittest.TestCase):
    def test_all_tests_of_asterisk_money_and_released_data_run_except_those_that_wait_long(self):
        asterisk = runs_in_ci("asterisk/test_*.py")
        money = {test: runs for test, runs in runs_in_ci("servers/*/test_*.py").items()
                 if re.search("bill|credit|payment|prepaid|statement|minutes|phone", test)}
        self.assertIn(False, asterisk.values())
        for tests in asterisk, money, runs_in_ci("servers/*/test_released_*.py"):
            self.assertGreater(len(tests), 40)
            self.assertEqual([test for test, runs in tests.items() if not runs and not test.startswith(EXCUSED)], [])

    def test_a_test_runs_from_each_file_in_the_table_of_guarantees(self):
        page = Path(ROOT, "tests", "README.md").read_text(encoding="utf-8")
        files = re.findall(r"test_\w+\.py", re.search(r"(?ms)^## Tests of the guarantees$.*?^## ", page)[0])
        self.assertGreater(len(files), 15)
        self.assertEqual([name for name in files if not any(runs_in_ci(f"servers/*/{name}").values())], [])

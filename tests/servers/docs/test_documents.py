"""The pages say what is so: what they link to and name exists, and numbers are the program's."""

import collections
import glob
import os
import re
import tempfile
import unittest

import pytest

from support.documents import anchors, links, text_of
from support.harness import ROOT, TALLYD, run, setting_tables

pytestmark = pytest.mark.quick


def files(pattern):
    return sorted(glob.glob(pattern, root_dir=ROOT, recursive=True))


def citations(path):
    """Returns (heading, page) for each page that a program or man page cites. The heading may be empty."""
    try:
        text = re.sub(r'(?<!\\)"\s*\n\s*"', "", text_of(path))  # C joins adjacent strings.
    except (IsADirectoryError, UnicodeDecodeError):
        return []
    text = re.sub(r'\\(["-])', r"\1", text).replace(r"\n", " ")
    text = re.sub(r"op-guide/\S+", "", text)  # etcd's manual
    return re.findall(r'(?:"([^"\n]+)" in (?:\S*/)?)?\b([a-z][a-z-]*\.md|README\.md)\b', text)


class Pages(unittest.TestCase):
    def setUp(self):
        self.manual = files("deploy/docs/**/*.md")
        self.pages = ["README.md", *(page for top in ("common", "deploy", "replica", "server", "tests")
                                     for page in files(f"{top}/**/*.md"))]
        self.assertGreater(len(self.manual), 8)

    def test_every_link_leads_to_an_existing_file_and_heading(self):
        self.assertGreater(len(links("README.md")), 8)
        dead = [f"{page}: {path}#{anchor}".rstrip("#") for page in self.pages for path, anchor in links(page)
                if not os.path.exists(os.path.join(ROOT, path)) or (anchor and anchor not in anchors(text_of(path)))]
        self.assertFalse(dead, "dead links:\n" + "\n".join(dead))

    def test_every_source_path_that_a_page_names_exists(self):
        for page in self.pages:
            for path in re.findall(r"(?<![\w/])(?:tests|deploy|server|replica|common)/[\w./-]*\w", text_of(page)):
                with self.subTest(page=page, path=path):
                    self.assertTrue(os.path.exists(os.path.join(ROOT, path)))

    def test_every_page_and_heading_that_a_file_cites_exists(self):
        pages = collections.defaultdict(str)
        for page in self.pages:
            pages[os.path.basename(page)] += text_of(page)
        sources = [path for top in ("common", "deploy", "replica", "server") for path in files(f"{top}/**")]
        cited = {(path, *citation) for path in {"CMakeLists.txt", *sources} - set(self.pages)
                 for citation in citations(path)}
        self.assertGreater(sum(bool(heading) for _, heading, _ in cited), 10)
        self.assertEqual([(path, heading, page) for path, heading, page in sorted(cited) if page not in pages or
                          heading and not re.search(rf"(?m)^#+ {re.escape(heading)}$", pages[page])], [])

    def test_the_index_lists_every_page_and_manual_page(self):
        index = "deploy/docs/index.md"
        self.assertIn((index, ""), links("README.md"))
        listed = {index, *(path for path, _ in links(index))}
        self.assertEqual([page for page in self.manual + files("deploy/man/*") if page not in listed], [])

    def test_dialplans_in_the_manual_use_the_url_of_the_include_file(self):
        # On FreePBX, the default port belongs to another FastAGI server.
        self.assertEqual([page for page in self.manual if "agi://127.0.0.1/" in text_of(page)], [])

    def test_each_failure_in_the_guarantees_has_tests(self):
        def failures(*page):
            tables = re.findall(r"(?m)^\| failure \|.*\n\|-.*\n((?:\|.*\n)+)", text_of(*page))
            return re.findall(r"(?m)^\| (.*?) \|", re.sub(r"\[(.*?)\]\(.*?\)", r"\1", "".join(tables)))
        self.assertGreater(len(failures("tests", "README.md")), 8)
        self.assertEqual(failures("deploy", "docs", "guarantees.md"), failures("tests", "README.md"))

    def test_the_promises_name_tests_and_parts_that_exist(self):
        text = text_of("tests", "README.md").partition("\n## Tests of the guarantees\n")[2]
        tests = re.findall(r"(?<![\w/])test_\w+\.(?:py|c)", text)
        self.assertGreater(len(tests), 10)
        for name in tests:
            with self.subTest(test=name):
                folder = "servers" if name.endswith(".py") else "unit"
                self.assertTrue(glob.glob(os.path.join(ROOT, "tests", folder, "**", name), recursive=True))
        parts = run("sh", os.path.join(ROOT, "tests", "run.sh"), "--list").stdout
        parts = [line.split()[0] for line in parts.splitlines()]
        for part in re.findall(r"parts? ((?:`\w+`(?:, | and )?)+)", text):
            for name in re.findall(r"`(\w+)`", part):
                self.assertIn(name, parts)


def settings():
    """{name: (section, default)} of all that the program knows; of two with one name, the first."""
    rows = re.findall(r'\{"([\w-]+)", "([\w-]+)", &\w+,[^{}]*?(NULL|"[^"]*")\}', setting_tables())
    return {name: (section, default.strip('"')) for section, name, default in reversed(rows)}


class Parts(unittest.TestCase):
    def test_each_file_of_tests_is_run_by_a_part(self):
        parts = text_of("tests", "parts.sh") + text_of("tests", "package", "part.sh")
        for directory in {"/".join(path.split("/")[:2]) for path in files("tests/**/test_*.py")}:
            self.assertRegex(parts, rf"(?m) {directory}$")


class Capacity(unittest.TestCase):
    def setUp(self):
        self.benchmarks = text_of("deploy", "docs", "benchmarks.md")
        self.text = text_of("deploy", "docs", "tuning.md") + self.benchmarks

    def good(self, lines):
        """Does the program take a file with these?"""
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
            file.write(f"[node]\nstate = state\n{lines}\n")
            file.flush()
            return run(TALLYD, "-n", "-c", file.name, check=False).returncode == 0

    def number_in(self, pattern, *path):
        return int(re.search(pattern, text_of(*path)).group(1))

    def test_what_it_sets_is_taken_and_within_the_unit_s_limit(self):
        blocks = re.findall(r"(?s)```ini\n(.*?)```", self.text)
        self.assertTrue(blocks)
        for block in blocks:
            self.assertTrue(self.good(block), block)
            calls = int(re.search(r"(?m)^calls = (\d+)$", block).group(1))
            workers = int(re.search(r"(?m)^workers = (\d+)$", block).group(1))
            self.assertGreaterEqual(calls * workers, 100000)
            self.assertLessEqual(calls + self.number_in(r"DESCRIPTORS = (\d+)", "server", "master", "reload.c"),
                                 self.number_in(r"LimitNOFILE=(\d+)", "deploy", "systemd", "tally.service.in"))
            # The kernel cuts the one to the other.
            backlog = re.search(r"(?m)^backlog = (\d+)$", block).group(1)
            self.assertIn(f"\nnet.core.somaxconn = {backlog}\n", self.text)

    def test_a_setting_s_highest_value_is_taken_but_no_higher_one(self):
        rows = re.findall(r"(?m)^\.BR (\S+) \" = .*\n(?:(?!\.TP).*\n)*?The highest value is (\d+)([a-z]?)\.",
                          text_of("deploy", "man", "tally.conf.5").replace("\\-", "-"))
        self.assertGreater(len(rows), 4)
        for name, number, unit in rows:
            with self.subTest(setting=name):
                section, _ = settings()[name]
                self.assertTrue(self.good(f"[{section}]\n{name} = {number}{unit}"))
                self.assertFalse(self.good(f"[{section}]\n{name} = {int(number) + 1}{unit}"))

    def test_settings_scripts_and_parts_of_the_bench_that_it_names_exist(self):
        bench = text_of("tests", "bench", "run.sh")
        parts = set(re.findall(r"(?m)^#                      (\w+) ", bench))
        self.assertEqual(parts, set(re.findall(r'"(\w+)": \w+', text_of("tests", "bench", "bench.py")
                                               .partition("PARTS = {")[2].partition("}")[0])))
        commands = re.findall(r"(?m)^\|.*\| `(\w+)` \|$", self.text)
        self.assertGreater(len(commands), 10)
        self.assertLessEqual(set(commands), parts)
        self.assertLessEqual(set(re.search(r"bench/run\.sh --only ([a-z,]+)", self.text)[1].split(",")), parts)
        known = parts | set(settings()) | {"hits", "count", "id", "maxcalls"}
        words = set(re.findall(r"`([a-z]+(?:-[a-z]+)*)(?: = \d+)?`", self.text))
        self.assertLessEqual(words, known)
        for path in re.findall(r"\b(?:tests|examples|deploy)/[\w./-]*\w", self.text):
            path = path.replace("examples/", "deploy/")
            self.assertTrue(os.path.exists(os.path.join(ROOT, path)), path)

    def test_the_readme_quotes_a_figure_of_the_first_table(self):
        figures = re.findall(r"\d+,\d{3}", text_of("README.md").partition("## Performance")[2].partition("\n## ")[0])
        self.assertTrue(figures)
        for figure in figures:
            self.assertIn(f"| {figure} |", self.benchmarks.split("\n## ")[1])

    def test_its_numbers_are_the_program_s(self):
        def there(number, text):
            self.assertIn(text.format(f"{number:,}"), self.text)

        there(1 << self.number_in(r"CORE_REQUESTS = 1 << (\d+)", "replica", "engine", "core", "core.h"),
              "{} / counts/s")
        there(self.number_in(r"DESCRIPTORS = (\d+)", "server", "master", "reload.c"), "`calls` + {} files")
        descriptors = self.number_in(r"LimitNOFILE=(\d+)", "deploy", "systemd", "tally.service.in")
        self.assertIn(f"`LimitNOFILE={descriptors}`", self.text)
        there(self.number_in(r"CONF_PEERS_MAX = (\d+)", "common", "conf", "conf.h"), "({} peers)")
        said = self.number_in(r"AGI_SAY_MAX = (\d+)", "common", "agi", "agi.h")
        self.assertIn(f"digit by digit above {said},", text_of("deploy", "docs", "dialplan.md"))


if __name__ == "__main__":
    unittest.main()

"""Tests what tallyctl's lists share: tables on a terminal, a fixed layout in a pipe, patterns and --format."""

import csv
import io
import subprocess
import time

from support.harness import TALLYCTL, avoid_midnight
from support.limit_callers import LimitTest
from support.terminal import run_on_terminal

LISTS = (["counters"], ["notes"], ["quotas"], ["limits"], ["log", "--counter"], ["log", "--notes"])


class Lists(LimitTest):
    def setUp(self):
        super().setUp()
        self.server = self.node().start()
        self.ctl = self.server.ctl
        for prefix in "ab":
            self.ctl("count", f"{prefix}-hits", "--by", "12")
            self.ctl("count", f"{prefix}-faxes", "--of", "anna", "--max", "5")
            self.ctl("remember", f"{prefix}note==1+1", "--of", "anna")
            self.hold(self.server, f"{prefix}-trunk=2")

    def shown(self, *words):
        code, lines = run_on_terminal(TALLYCTL, "-d", self.server.state, *words)
        self.assertEqual(code, 0, lines)
        return lines

    def test_a_terminal_gets_headers_and_columns_that_fit(self):
        self.ctl("retire", "b-hits")
        self.assertEqual(self.shown("counters", "--all"), ["name    total", "a-hits     12", "b-hits     12  retired"])
        self.assertEqual(self.shown("quotas", "a*"), ["quota    of    period  total  max  until",
                                                      "a-faxes  anna  none        1    5"])
        self.ctl("remember", "anote=x", "--of", "東京都")
        self.assertEqual(self.shown("notes", "a*"), ["note   of      value  until",
                                                     "anote  anna    =1+1",
                                                     "anote  東京都  x"])
        self.assertRegex("\n".join(self.shown("limits", "a*")),
                         r"\Alimit +of +used +max +node +since +call\na-trunk +1 +2 +test .* Local/\S+\nFor quotas")

    def test_a_long_table_has_one_header_and_every_row(self):
        for count in (1000, 1001, 1002):
            names = [f"c{i:04}" + "-long" * (i > 1000) for i in range(count)]
            subprocess.run([TALLYCTL, "-d", self.server.state, "import", "-", "--yes"], check=True, text=True,
                           input="".join(f"{name},1\n" for name in names), capture_output=True)
            self.assertEqual([line.split() for line in self.shown("counters", "c*")],
                             [["name", "total"], *([name, "1"] for name in names)])

    def test_a_pipe_gets_the_released_layout(self):
        self.assertEqual(self.ctl("counters", "a*").stdout, f"{'a-hits':40} {12:20}\n")
        self.assertEqual(self.ctl("notes", "a*").stdout, f"{'anote':20} {'anna':20} =1+1\n")
        self.assertEqual(self.ctl("quotas", "a*").stdout, f"{'a-faxes':20} {'anna':20} {'none':10} 1 of 5\n")
        self.assertRegex(self.ctl("limits", "a*").stdout, r"\Aa-faxes of anna: 1 of 5 counted\na-trunk: 1 of 2 in use")

    def test_every_list_takes_a_pattern_and_every_format(self):
        for words in LISTS:
            with self.subTest(words=words):
                words = [*words, "[b-c]*"]
                header, row = csv.reader(io.StringIO(self.ctl(*words, "--format", "csv").stdout))
                self.assertEqual(len(header), len(row))
                self.assertNotIn("=1+1", row)
                name, = (cell for cell in row if cell.startswith("b"))
                excel = subprocess.check_output([TALLYCTL, "-d", self.server.state, *words, "--format", "excel"])
                titles, cells = csv.reader(io.StringIO(excel.decode("utf-16")), delimiter="\t")
                self.assertEqual((titles, cells.index(name)), (header, row.index(name)))
                self.assertEqual(self.ctl(*words, "--format", "json").stdout, self.ctl(*words, "--json").stdout)
                self.assertEqual(self.ctl(*words, "--format", "csv", "--json", check=False).returncode, 2)

    def test_retire_takes_patterns(self):
        self.ctl("retire", "a*")
        self.assertEqual(self.ctl("counters").stdout.split(), ["b-hits", "12"])
        self.ctl("retire", "--undo", "?-hits")
        self.assertEqual(self.ctl("counters").stdout.split(), ["a-hits", "12", "b-hits", "12"])
        self.assertEqual(self.ctl("retire", "z*", check=False).returncode, 1)

    def test_get_expands_time_codes(self):
        avoid_midnight()
        self.ctl("count", time.strftime("tickets-%Y%m%d"))
        self.assertEqual(self.shown("get", "tickets-%Y%m%d"), ["1"])
        self.assertEqual(self.ctl("get", "tickets-%", check=False).returncode, 2)

    def test_all_commands_that_only_read_expand_time_codes_and_no_other_does(self):
        avoid_midnight()
        today = time.strftime("%Y%m%d")
        self.ctl("count", f"tickets-{today}")
        self.ctl("count", f"faxes-{today}", "--of", "a", "--max", "5")
        self.ctl("remember", f"menu-{today}=soup")
        for *words, shown in (("counters", "t*-%Y%m%d", f"tickets-{today}"),
                              ("quotas", "faxes-%Y%m%d", f"faxes-{today}"),
                              ("log", "--counter", "tickets-%Y%m%d", f"tickets-{today}"),
                              ("export", "--name", "faxes-%Y%m%d", f"faxes-{today}"),
                              ("report", "tickets-%Y%m%d", time.strftime("%Y-%m-%d")),
                              ("notes", "menu-%Y%m%d", "soup"), ("recall", "menu-%Y%m%d", "soup")):
            self.assertIn(shown, self.ctl(*words).stdout, words)
        self.assertEqual(self.ctl("add", "tickets-%Y%m%d", "1", check=False).returncode, 2)

    def test_status_leads_with_health_and_calls_and_hides_identifiers_on_a_terminal(self):
        def labels(lines):
            return [line.split()[0] for line in lines if line]
        brief, verbose = labels(self.shown("status")), labels(self.shown("status", "--verbose"))
        self.assertEqual(brief[:3], ["OK:", "calls", "limit"])
        self.assertEqual(verbose, [*brief, "fingerprint", "cluster", "position", "log", "checkpoint"])
        self.assertEqual(labels(self.ctl("status").stdout.splitlines()), verbose)

    def test_import_names_the_right_command_for_other_exports(self):
        for words, advice in ((["export"], b"counters --format csv"), (["export", "--by", "day"], b"counters --format"),
                              (["notes"], b"notes --import")):
            for name in ("csv", "excel"):
                ctl = [TALLYCTL, "-d", self.server.state]
                done = subprocess.run([*ctl, "import", "-", "--yes"], capture_output=True, check=False,
                                      input=subprocess.check_output([*ctl, *words, "--format", name]))
                self.assertEqual((done.returncode, done.stdout), (1, b""))
                self.assertIn(advice, done.stderr)

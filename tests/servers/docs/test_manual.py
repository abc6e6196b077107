"""The manual pages say what the programs take and print, neither less nor more; so does the completion."""

import glob
import json
import os
import re
import shutil
import subprocess
import unittest
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.documents import anchors, links
from support.fake_systemd import DialingCall, SystemdNode
from support.front_desk import wait_for_terms
from support.harness import (AGICALL, BIN, ROOT, TALLYCTL, TALLYD, ServerTest, call, eventually, free_port, run,
                             setting_tables)
from support.http_api import api_settings, make_certificate
from support.joined_cluster import JoiningNode
from support.leased_calls import MINUTES, PREPAID, LeasedCall
from support.limit_callers import LimitCall
from support.phones import dial_out
from support.shifted_clock import DAY, HOUR, ShiftedClock
from support.state_files import doubled, flip
from support.timed_nodes import NOVEMBER, TimedNode

PAGES = ("agicall.1", "tally-agi.1", "tally.conf.5", "tallyctl-json.5", "tallyctl.8", "tallyd.8")


def read(*path):
    with open(os.path.join(ROOT, *path), encoding="utf-8") as file:
        return file.read()


def page(name):
    """A page's source, its hyphens and fonts as a reader sees them."""
    return re.sub(r"\\f[BIR]", "", read("deploy", "man", name)).replace(r"\-", "-")


def section(text, name):
    return re.search(rf'(?ms)^\.S[HS] "?{re.escape(name)}"?\n(.*?)(?=^\.SH|\Z)', text).group(1)


def without_inner_lists(text: str) -> str:
    """The source of a section in which only commands begin an item, not their options and keys."""
    return re.sub(r"(?ms)^\.RS$.*?^\.RE$", lambda inner: re.sub(r"(?m)^\.TP.*\n", "", inner[0]), text)


class Manual(ServerTest):
    def test_pages_are_without_a_warning(self):
        if not shutil.which("groff"):
            self.skipTest("groff is not here")
        for name in PAGES:
            done = run("groff", "-t", "-man", "-Tutf8", "-ww", "-z", os.path.join(ROOT, "deploy", "man", name))
            self.assertEqual((done.stdout, done.stderr), ("", ""), name)

    def test_each_page_is_named_in_the_index_and_by_another_page(self):
        named = {other: set(re.findall(r"(?m)^\.BR ([\w.-]+) \((\d)\)", section(page(other), "SEE ALSO")))
                 for other in PAGES}
        for name in PAGES:
            title, _, number = name.rpartition(".")
            self.assertIn(f"[{title}({number})](../man/{name})", read("deploy", "docs", "index.md"))
            self.assertTrue(any((title, number) in names for other, names in named.items() if other != name), name)
        self.assertLessEqual({f"{title}.{number}" for names in named.values() for title, number in names}, set(PAGES))

    @pytest.mark.quick
    def test_tallyctl_s_commands_and_options_are_those_of_its_page(self):
        told = without_inner_lists(section(page("tallyctl.8"), "COMMANDS"))
        table = run(TALLYCTL, "--help").stdout.partition("Commands:")[2].partition("Options")[0]
        names = re.findall(r"(?m)^  ([a-z][a-z-]*) ", table)
        self.assertEqual(sorted(re.findall(r"(?m)^\.TP\n\.\w+ ([a-z][a-z-]*)", told)), sorted(names))
        options = set(re.findall(r"(?m)^  (?:-\w, |    )(--[a-z-]+)", run(TALLYCTL, "--help").stdout))
        self.assertEqual(set(re.findall(r"--[a-z-]+", section(page("tallyctl.8"), "OPTIONS"))) - {"--help"},
                         options - {"--help"})
        for name in names:
            own = run(TALLYCTL, name, "--help").stdout.partition("Global options")[0]
            entry = re.search(rf"(?ms)^\.TP\n\.\w+ {name}\b(.*?)(?=^\.TP|^\.SS|\Z)", told).group(1)
            self.assertEqual(set(re.findall(r"--[a-z-]+", entry)),
                             set(re.findall(r"(?m)^  (?:-\w, |    )(--[a-z-]+)", own)), name)

    @pytest.mark.quick
    def test_tallyd_s_and_agicall_s_options_are_those_of_their_pages(self):
        self.assertEqual(set(re.findall(r"(?m)^  (-\w)", run(TALLYD, "-h").stdout)),
                         set(re.findall(r"(?m)^\.TP\n\.\w+ (-\w)", page("tallyd.8"))))
        known = set(re.findall(r'\{"([\w-]+)", \w+_argument', read("server", "agicall", "options.c")))
        told = page("agicall.1")
        self.assertEqual(set(re.findall(r"--([a-z][a-z-]*)", section(told, "OPTIONS"))), known)
        run(AGICALL, "-h")

    @pytest.mark.quick
    def test_the_settings_are_those_of_the_page_with_their_defaults(self):
        rows = re.findall(r'\{"([\w-]+)", "([\w-]+)", &\w+,[^{}]*?(NULL|"[^"]*")\}', setting_tables())
        told, where = {}, None
        for line in page("tally.conf.5").splitlines():
            if line.startswith(".S"):
                where = (re.match(r"\.SS \[([\w-]+)", line) or [None, None])[1]
            entry = re.match(r'\.BR ([\w-]+) " = (.*)"$', line)
            if entry and where not in ("page", "peer", "script", "token"):
                told[where, entry[1]] = (re.search(r" \((.*)\)$", entry[2]) or [None, ""])[1]
        wanted = {(where, name): "" if default == "NULL" else default.strip('"')
                  for where, name, default in rows}
        self.assertEqual(told, wanted)

    @pytest.mark.quick
    def test_the_settings_of_a_page_are_those_of_the_manual_with_their_defaults(self):
        rows = re.findall(r'\[CONF_PAGE_\w+\] = \{"([\w-]+)", "([^"]*)"', read("common", "conf", "section_page.c"))
        text = section(page("tally.conf.5"), "[page NAME]").partition("\n.SS ")[0]
        told = re.findall(r'(?m)^\.BR ([\w-]+) " = .*?(?: \((.*)\))?"$', text)
        self.assertGreater(len(rows), 10)
        self.assertEqual(told, [("counter", ""), *rows])

    def test_what_is_installed_is_there(self):
        tree = os.path.dirname(BIN)
        if not os.path.exists(os.path.join(tree, "cmake_install.cmake")):
            self.skipTest("not a build tree")
        with open(os.path.join(tree, "deploy", "cmake_install.cmake"), encoding="utf-8") as file:
            text = file.read()
        for name in PAGES:
            self.assertIn(f"/deploy/man/{name}", text)
        self.assertIn("/deploy/completion/tallyctl", text)

    def complete(self, *words):
        """What bash offers for the last word."""
        script = os.path.join(ROOT, "deploy", "completion", "tallyctl")
        line = " ".join(f"'{word}'" for word in words)
        done = subprocess.run(
            ["bash", "--norc", "-c", f'PATH="{BIN}:$PATH"; . "{script}"; COMP_WORDS=({line}); '
             f'COMP_CWORD={len(words) - 1}; _tallyctl tallyctl "{words[-1]}" "{words[-2]}"; '
             'printf "%s\\n" "${COMPREPLY[@]}"'], capture_output=True, text=True, check=False, timeout=30)
        self.assertEqual(done.stderr, "")
        return done.stdout.split()

    def test_completion_knows_commands_options_values_and_counters(self):
        if not shutil.which("bash"):
            self.skipTest("bash is not here")
        node = self.node(scripts="").start()
        for name in ("votes", "vote-1", "hits"):
            call(node, "count", [name])
        at = ("tallyctl", "-d", node.state)
        self.assertEqual(self.complete("tallyctl", "sta"), ["status", "statement", "stays"])
        self.assertEqual(self.complete("tallyctl", "check-"), ["check-out"])
        self.assertIn("fsck", self.complete("tallyctl", ""))
        self.assertEqual(sorted(self.complete("tallyctl", "help", "ver")), ["verify", "version"])
        self.assertEqual(self.complete(*at, "counters", "--s"), ["--sort"])
        self.assertEqual(self.complete(*at, "backup", "--w"), ["--with-key"])
        self.assertCountEqual(self.complete(*at, "backup", node.folder + "/st"), [node.state, f"{node.state}.locks"])
        self.assertEqual(self.complete(*at, "import", node.conf[:-2]), [node.conf])
        self.assertEqual(self.complete(*at, "set", "h"), ["hits"])
        self.assertEqual(self.complete(*at, "restore", "--key", node.conf[:-2]), [node.conf])
        self.assertEqual(self.complete(*at, "counters", "--sort", ""), ["name", "total"])
        self.assertEqual(self.complete("tallyctl", "get", "--sort"), [])
        self.assertEqual(self.complete(*at, "get", "vo"), ["vote-1", "votes"])
        self.assertEqual(self.complete(*at, "log", "--counter", "h"), ["hits"])
        self.assertEqual(self.complete("tallyctl", "config", "s"), ["show"])
        self.assertEqual(self.complete("tallyctl", "-d", node.state + "/lo"), [f"{node.state}/log"])
        node.kill()
        self.assertEqual(self.complete(*at, "get", "vo"), ["vote-1", "votes"])

    def test_completion_takes_no_value_for_a_command(self):
        commands = self.complete("tallyctl", "")
        helps = "".join(run(TALLYCTL, *command, "--help").stdout for command in [[], *zip(commands)])
        options = set(re.findall(r"(?m)^  (?:-\w, |    )(--[a-z-]{1,16}) \S", helps))  # Longer names fill the column.
        self.assertLessEqual({"--run", "--notes", "--max"}, options)
        line = [word for name in options for word in (name, "status")]
        self.assertEqual(self.complete("tallyctl", *line, "--color", "=", "never", "config", "s"), ["show"])
        self.assertEqual(self.complete("tallyctl", "--json", "config", "s"), ["show"])
        self.assertEqual(self.complete("tallyctl", "--run", ""), [])
        self.assertEqual(self.complete("tallyctl", "log", "--kind", "q"), ["quota"])
        self.assertEqual(self.complete("tallyctl", "bill", "--by", "l"), ["label"])
        self.assertEqual(self.complete("tallyctl", "log", "--notes", "--fol"), ["--follow"])


class InstalledManual(ServerTest):
    """Tests the copy of deploy/docs that `cmake --install` creates."""

    def setUp(self):
        super().setUp()
        tree = os.path.dirname(BIN)
        if not os.path.exists(os.path.join(tree, "cmake_install.cmake")):
            self.skipTest("not a build tree")
        self.installed = os.path.join(self.folder, "usr", "share", "doc", "tally")
        for _ in range(2):  # The second run installs over the first.
            run("env", f"DESTDIR={self.folder}", "cmake", "--install", tree, "--component", "manual",
                "--prefix", "/usr")
        self.pages = glob.glob("*.md", root_dir=os.path.join(ROOT, "deploy", "docs"))

    def test_every_page_is_installed_and_only_its_external_links_differ(self):
        self.assertGreater(len(self.pages), 20)
        for name in self.pages:
            text = re.sub(r" \(source: `.*?`\)", "", read(self.installed, name))
            self.assertEqual(text, re.sub(r"\[([^][]+)\]\(\.\./.*?\)", r"\1", read("deploy", "docs", name)), name)

    def test_every_link_leads_to_an_installed_file_and_heading(self):
        found = [link for name in self.pages for link in links(os.path.join(self.installed, name))]
        self.assertGreater(len(found), 100)
        for path, anchor in found:
            with self.subTest(link=f"{path}#{anchor}"):
                self.assertTrue(path.startswith(self.installed) and os.path.isfile(path))
                self.assertTrue(not anchor or anchor in anchors(read(path)))


class Pages(unittest.TestCase):
    def test_the_words_by_which_one_finds_a_case_are_those_that_the_program_prints(self):
        sources = [read(folder, name) for top in ("replica", "server")
                   for folder, _, names in os.walk(os.path.join(ROOT, top))
                   for name in names if name.endswith(".c")]
        printed = re.sub(r'"\s+"', "", "\n".join(sources))  # a message may go over several lines
        tables = read("deploy", "docs", "troubleshooting.md").partition("\n### Find a message\n")[2].partition("\n#")[0]
        rows = re.findall(r"(?m)^\| (.*?) \|", tables)
        self.assertGreater(len(rows), 10)
        for words in re.findall(r"`(.*?)`", "\n".join(rows)):
            with self.subTest(words=words):
                self.assertIn(words, printed)


def members(value: object, name: str = "") -> Iterator[tuple[str, object]]:
    """All members within a JSON value: the name that the manual page gives each, and what it holds."""
    if isinstance(value, dict):
        for member, inner in value.items():
            path = f"{name}.{member}" if name else member
            yield path, inner
            yield from members(inner, path)
    elif isinstance(value, list):
        for item in value:
            yield from members(item, name + "[]")


Table = dict[str, tuple[str, str]]  # of each member, its type and its meaning
KINDS = {"string": str, "number": float, "boolean": bool, "object": dict, "array": list,
         "integer": int, "time": int, "ms": int, "us": int, "bytes": int}


def rows(text: str) -> Iterator[list[str]]:
    """The cells of each row in the source of a table."""
    text = re.sub(r"(?s)T\{\n(.*?)\nT\}", lambda cell: cell[1].replace("\n", " "), text)
    for line in text.splitlines():
        if "\t" in line and not line.startswith("Member\t"):
            yield line.split("\t")


def with_inner(table: Table, member: str) -> Table:
    """The rows of a member and of those within it."""
    return {name: row for name, row in table.items() if name == member or name.startswith(member + ".")}


def json_tables(text: str) -> dict[str, Table]:
    """The tables by their sections' titles. If a table has a column for commands, each command has its own."""
    told: dict[str, Table] = defaultdict(dict)
    for title, inner in re.findall(r"(?ms)^\.SS (.*?)\n(.*?)(?=^\.SS|\Z)", text):
        for member, kind, *commands, meaning in rows(inner):
            names = [title] if not commands else (title if commands == ["all"] else commands[0]).split(", ")
            for name in names:
                told[name][member] = (kind, meaning)
        for other, same in re.findall(r"(?m)^As for (\w+).*?: (.*)\.$", inner):
            known = {member: row for name, table in told.items() if name.split(",")[0] == other
                     for member, row in table.items()}
            for member in same.split(", "):
                told[title] |= {member: known[member]} | with_inner(known, member)
    for table in told.values():
        for member, (_, meaning) in list(table.items()):
            for other in re.findall(r"with the members of (\w+)", meaning):
                table |= {member + name[len(other):]: row for name, row in with_inner(table, other).items()
                          if name != other}
    return dict(told)


class Json(Cluster):
    """What tallyctl --json prints, and the tables of its members in the manual page."""

    def setUp(self):
        super().setUp()
        self.told = json_tables(section(page("tallyctl-json.5"), "COMMANDS"))
        self.printed = {title: set() for title in self.told}

    def take(self, title, text):
        lines = [json.loads(line) for line in text.splitlines()]
        self.assertTrue(lines, title)
        for line in lines:
            for path, value in members(line):
                name = path.rpartition(".")[2]
                table, name = ("charges", name) if title in ("bill", "stays") and name in self.told["charges"] \
                    else (title, path)
                self.assertTrue(name in self.told[table], f"{title}: its table lacks {name}")
                kind, meaning = self.told[table][name]
                self.assertTrue(type(value) is KINDS[kind] or value is None and "null" in meaning,
                                f"{title}: {name} is {value!r}, and not {kind}")
                self.printed[table].add(name)

    def ask(self, title, node, *words):
        self.take(title, node.ctl("--json", *words, check=False).stdout)

    def first_lines(self, title, node, *words, until):
        """Of a command that goes on until it is ended."""
        with subprocess.Popen([TALLYCTL, "-d", node.state, "--json", *words], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as done:
            try:
                for line in done.stdout:
                    self.take(title, line)
                    if until in json.loads(line):
                        return json.loads(line)
            finally:
                done.kill()
        raise AssertionError(f"{title}: no line has {until}")

    def ask_for_counters(self, node):
        """Whatever is about counters and their log."""
        self.ask("epoch", node, "epoch")  # Counts from here on may get FINAL numbers from etcd, though it is away.
        node.count("hits")
        run(AGICALL, node.url("count"), "hits", b"tag=\xff")
        self.ask("add", node, "add", "hits", "2", "--reason", "a test")
        for _ in range(2):
            self.ask("add", node, "add", "credit", "-2", "--of", "201", "--per=none", "--reason", "paid", "--id", "p")
        self.ask("add", node, "add", "hits-too", "2", "--reason", "a new counter")
        self.ask("count", node, "count", "hits", "--id", "once")
        self.ask("count", node, "count", "hits", "--id", "once")
        self.ask("count", node, "count", "hits", "--id", "once", "--by", "2")
        self.ask("set", node, "set", "set-anew", "7")
        for text, words in ("hits,1042\nno name,1\n", []), ("imported,3\n", ["--yes"]):
            with open(os.path.join(self.folder, "counters.csv"), "w", encoding="utf-8") as file:
                file.write(text)
            self.ask("import", node, "import", file.name, *words)
        self.ask("retire", node, "retire", "hits")
        self.ask("close", node, "close", "election", "--forget")
        self.ask("remember", node, "remember", "agent=201", "--of", "anna", "--for", "24h")
        self.ask("recall", node, "recall", "agent", "--of", "anna")
        run(AGICALL, node.url("remember"), b"caller=M\xfcller")
        self.ask("notes", node, "notes")
        with open(os.path.join(self.folder, "notes.csv"), "w", encoding="utf-8") as file:
            file.write("anna,202\nbob,\n")
        self.ask("notes --import", node, "notes", "agent", "--import", file.name, "--keys=as-is")
        Path(file.name).write_text("anna,202\n", encoding="ascii")
        node.ctl("notes", "deputy", "--import", file.name, "--keys=as-is", "--yes")
        self.first_lines("watch --notes", node, "watch", "--notes", "agent", until="of")
        self.ask("log --notes", node, "log", "--notes")
        self.first_lines("log --notes", node, "log", "--notes", "--follow", until="position")
        self.ask("forget --all", node, "forget", "agent", "--all")
        self.ask("forget", node, "forget", "agent", "--of", "anna")
        self.addCleanup(LimitCall(node, "trunk=30", "of=anna").end)
        self.addCleanup(LimitCall(node, "line=1").end)
        LimitCall(node, "line=1")
        self.ask("count", node, "count", "tries", "--of", "anna", "--for", "1h", "--max", "3")
        self.ask("count", node, "count", "monthly", "--for", "1M")  # adds a warning to the status
        self.ask("limits", node, "limits")
        self.ask("quotas", node, "quotas")
        for phone in ("anna", "bob"):
            node.ctl("count", "toll-fraud", "--of", phone, "--for", "3650d")
        run(AGICALL, node.url("get"), "toll-fraud", "of=anna", "for=3650d")
        self.ask("phone", node, "phone", "anna")
        self.ask("locks", node, "locks")
        self.ask("unlock", node, "unlock", "bob")
        self.ask("lock", node, "lock", "anna")
        node.ctl("add", "prepaid", "-5", "--of", "301", "--per=none", "--reason", "paid")
        dial_out(node, "301", {"MONTHLY_MINUTES": "9", "MONTHLY_CALLS": "9"})
        wait_for_terms(node, "301")
        self.ask("lock", node, "phone", "301", "--minutes", "20")
        node.ctl("phone", "301", "--label", "Rom")
        for phone in "301", "399":
            self.ask("lock", node, "phone", phone, "--label", "Room")
        for command in ("lock 301", "phone 301", "phones", "check-out 301", "stays 301 --labels",
                        "statement --of 301 --stay last --labels"):
            self.ask(command.split()[0], node, *command.split())
        self.ask("credit, top-up", node, "credit", "399", "--minutes", "5")
        self.ask("credit, top-up", node, "top-up", "399", "--calls", "5")
        node.ctl("phone", "Lobby", "--label", "Lobby")
        self.ask("phone", node, "phone", "lobby")
        self.ask("check-out", node, "phone", "Lobby", "--remove", "--since", "1s")
        self.ask("phone", node, "phone", "Lobby")
        self.ask("token", node, "token", "desk", "--role", "desk")
        dial_out(node, "302", {"MONTHLY_MINUTES": "9"})
        for command in "check-out 302", "check-out 302 --undo", "forget minutes --of 302":
            node.ctl(*command.split())
        self.ask("stays", node, "stays", "302")
        run(AGICALL, node.url("count"), "minutes", "of=303")
        run(AGICALL, node.url("count"), "minutes", "of=303", "call-details=42//[abroad]call.2")
        for options in (), ("--by", "route"):
            self.ask("bill", node, "bill", *options)
            self.ask("stays", node, "stays", "303", *options)
        self.ask("bill", node, "bill", "--labels")
        dial_out(node, "309", {"MONTHLY_MINUTES": "9"})
        node.ctl("phone", "309", "--remove")
        self.ask("bill", node, "bill", "--of", "309")
        self.ask("stays", node, "stays", "309")
        self.ask("count", node, "count", "entry-1", "--once", "4930123456", "--vote", "entries")
        self.ask("votes", node, "votes")
        self.ask("votes", node, "votes", "entries")
        self.ask("log --all", node, "log", "--all")
        # On every day of a month, at least one end of this range makes the row partial.
        self.ask("report", node, "report", "tries", "--by", "month", "--since", "1h", "--until", "tomorrow 00:01")
        self.ask("report", node, "report", "trunk")
        run(AGICALL, node.url("count"), "credit", "of=201", "call-details=42/5550100/[abroad]call.1")
        self.ask("report", node, "report", "credit")
        self.ask("statement", node, "statement", "credit")
        self.ask("get", node, "get", "hits")
        self.ask("counters", node, "counters", "--all")
        self.ask("log, export --format json", node, "export", "--format", "json")
        self.ask("export --by", node, "export", "--by", "hour,counter,node")
        place = self.first_lines("log, export --format json", node, "log", "--follow", until="position")["position"]
        self.first_lines("watch", node, "watch", "--from", place, until="total")

    def ask_for_files(self, node):
        backup = os.path.join(self.folder, "backup")
        self.ask("checkpoint", node, "checkpoint")
        self.ask("backup", node, "backup", backup)
        self.ask("backup", node, "backup", os.path.join(self.folder, "rotated"), "--keep", "1")
        self.take("restore", run(TALLYCTL, "--json", "-d", os.path.join(self.folder, "restored"), "restore", backup,
                                 "--new-key", "--skip", "0").stdout)
        self.ask("key", node, "key")
        self.ask("token", node, "token", "crm")
        self.take("token", run(TALLYCTL, "--json", "-c", node.conf, "token", "crm", "--lan", "--address", "pbx").stdout)
        self.ask("version", node, "version")
        self.take("config check", run(TALLYCTL, "--json", "config", "check", node.conf).stdout)
        self.take("config show", run(TALLYCTL, "--json", "config", "show", node.conf).stdout)
        with open(os.path.join(self.folder, "etcd.conf"), "w", encoding="utf-8") as file:
            file.write("[node]\nname = a\nstate = a\npeer-listen = 192.0.2.1:1\n[etcd]\nendpoint = 192.0.2.1\n")
        self.take("etcd", run(TALLYCTL, "--json", "-c", file.name, "etcd").stdout)
        self.ask("doctor", node, "doctor")

    def ask_for_prices(self, node):
        run(AGICALL, node.url("count"), "minutes", "of=304", "call-details=42/5550100/[mobile]call.3")
        for price in "0.50 EUR", "0.15 CHF --prefix b-", "0.60", "--undo":
            self.ask("price ROUTE", node, "price", "abroad", *price.split())
        self.ask("price", node, "price")
        for command in "bill", "bill --of 304 --by call", "stays 303":
            self.ask(command.split()[0], node, *command.split(), "--prices")

    def ask_for_corrections(self, node):
        node.ctl("credit", "310", "--minutes", "5", "--force")
        for quota in ("minutes", "per=month"), ("prepaid",):
            run(AGICALL, node.url("count"), *quota, "of=310", "call-details=42//call.4")
        key = json.loads(node.ctl("--json", "statement", "prepaid", "--of", "310").stdout.splitlines()[0])["key"]
        for command in (f"call {key} --waive --reason complaint", "bill --of 310 --by call",
                        "statement minutes --of 310",
                        "call --add --of 311 --answered 2026-01-01 --seconds 5 --route abroad --force"):
            self.ask(command.split()[0], node, *command.split())

    def ask_for_changed_bills(self):
        """Of a room whose calls are estimated, arrive after its check-out, or are corrected then."""
        node = TimedNode(os.path.join(self.folder, "hotel"), "hotel", "127.0.0.1", free_port(4),
                         "[etcd]\nendpoint = none")
        node.write_conf()
        clock = ShiftedClock(node, NOVEMBER + DAY)
        self.nodes.append(node.start())
        node.ctl("credit", "201", "--minutes", "1", "--force")
        for label, seconds in ("Acme: Ann", 600), ("Elm: Ben", 60):
            for phone in "201", "202":
                node.ctl("phone", phone, "--label", label)
            clock.elapse(HOUR)
            LeasedCall(node, "201", MINUTES, PREPAID).report(120)
            LeasedCall(node, "202").report(seconds)
            node.ctl("count", "prepaid", "--of", "202", "--by", "6")  # It exceeds Ben's call, so 202 cannot be split.
            clock.elapse(HOUR)
        LeasedCall(node, "201").renew(170)
        clock.elapse(HOUR)
        eventually(lambda: node.ctl("check-out", "201", check=False).returncode == 0, 30, "the lease has ended")
        clock.elapse(HOUR)
        LeasedCall(node, "201").report(60, ago=HOUR + 600)
        for command in ("stays 201", "statement minutes --of 201", "bill --labels", "bill --by call",
                        "bill --by label"):
            self.ask(command.split()[0], node, *command.split())
        key = json.loads(node.ctl("--json", "statement", "minutes", "--of", "201").stdout.splitlines()[0])["key"]
        self.ask("call", node, "call", key, "--waive")
        node.ctl("credit", "203", "--minutes", "5", "--force")
        for listed, term in ("203", "yes"), ("204", "no"):
            dial_out(node, "203", {"MONTHLY_MINUTES": "9", "MONTHLY_CALLS": "9", "PREPAID": listed})
            wait_for_terms(node, "203", prepaid=term)
            self.ask("phone", node, "phone", "203")
        node.ctl("count", "toll-fraud", "--of", "203", "--per", "day")
        self.ask("phone", node, "phone", "203")

    def ask_for_gaps(self):
        node = JoiningNode(os.path.join(self.folder, "crashed"), "pbx", "127.0.0.1", free_port(4))
        self.nodes.append(node)
        node.start()
        Path(node.state, "gaps").write_text("down 1798800000000 1798800060000 abandoned 1798800000.1/abroad/201\n",
                                            encoding="ascii")
        self.ask("gaps", node, "gaps")
        self.ask("gaps", node, "gaps", "--dismiss", json.loads(node.ctl("--json", "gaps").stdout)["id"])

    def ask_for_old_workers(self, title):
        node = SystemdNode(os.path.join(self.folder, "kept"))
        self.nodes.append(node)
        with DialingCall(node.start()):
            node.restart().old_workers(1)
            for _ in range(3):
                call(node, "no-such-script")
            self.ask(title, node, "status")

    def ask_for_certificates(self, title):
        cert, key = make_certificate(self.folder)
        node = self.node("tls", scripts=api_settings(free_port(), f"cert = {cert}\nkey = {key}")).start()
        node.wait_log("serving the HTTP API", 20)
        self.ask(title, node, "status")

    def ask_for_cluster(self, title):
        """Of nodes that tallyctl cluster has joined."""
        port = free_port(4)
        first, second = (JoiningNode(os.path.join(self.folder, f"joins-{i}"), f"j{i}", f"127.0.0.{i}", port,
                                     more="[etcd]\nendpoint = none") for i in (1, 2))
        self.nodes += [first.start(), second.start()]
        said = first.ctl("--json", "cluster", "invite", "--no-install").stdout
        self.take("cluster invite", said)
        second.ctl("remember", "night=on")
        self.ask("cluster join", second, "cluster", "join", "--no-install", "--merge",
                 json.loads(said)["invitations"][0])
        self.ask("cluster", first, "cluster")
        self.ask(title, first, "status")
        self.ask("cluster adopt", first, "cluster", "adopt", "--no-install")
        self.ask("cluster remove", first, "cluster", "remove", "j2")

    def damage(self, node, peer):
        """What the peer has yet to get is damaged in the node's log, and the node notices it."""
        peer.kill()
        self.first_lines("watch --events", node, "watch", "--events", until="peer")
        first = os.path.join(node.state, "log", "0000000000000001.log")
        before = node.status()["log"]["end"]
        for _ in range(20):
            node.count("hits")
        flip(first, (before + node.status()["log"]["end"]) // 2)
        peer.launch()
        eventually(lambda: node.status()["damaged"], 20, "the damage is noticed")

    def test_the_members_are_those_of_the_tables(self):
        node, peer = self.cluster(2, log="archive = old",
                                  scripts=f"[etcd]\nendpoint = http://127.0.0.1:{free_port()}\n")
        self.ask_for_counters(node)
        self.ask_for_prices(node)
        self.ask_for_corrections(node)
        self.ask_for_changed_bills()
        self.ask_for_gaps()
        self.ask_for_files(node)
        foreign = "1-0000000000000000"
        self.first_lines("watch", node, "watch", "--from", foreign, until="gone")
        self.damage(node, peer)
        self.ask("peers", node, "peers")
        self.ask("verify", node, "verify")
        state = doubled(os.path.join(self.folder, "doubled"))
        self.take("verify", run(TALLYCTL, "--json", "-d", state, "verify", check=False).stdout)
        self.ask("fsck", node, "fsck")
        stopped, running = "status", "status, only while the node runs"
        self.told[running] |= self.told[stopped]
        self.ask(running, node, "status")
        self.ask_for_old_workers(running)
        self.ask_for_certificates(running)
        self.ask_for_cluster(running)
        self.printed[stopped] |= self.printed[running] & set(self.told[stopped])
        node.stop()
        self.ask(stopped, node, "status")
        unprinted = [f"{title}: {name}" for title, told in self.told.items()
                     for name in told.keys() - self.printed[title]]
        self.assertFalse(unprinted, "members that no command prints")


if __name__ == "__main__":
    unittest.main()

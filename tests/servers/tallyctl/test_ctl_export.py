"""tallyctl export and config: the audit trail for a spreadsheet, and tally.conf looked at before it is read."""

import csv
import io
import json
import os
import re
import subprocess
import unittest

from support.cluster import Cluster
from support.harness import AGICALL, TALLYCTL, TALLYD, avoid_midnight, call, eventually, run, setting_tables

COLUMNS = "stream,node,block,time,counter,amount,number,numbers,id,tag".split(",")


def text_of(cell):
    """The text that a cell holds, as the manual page tells it."""
    if not cell.startswith("'"):
        return cell
    plain = re.sub(rb"\\(?:\\|x(..))", lambda m: bytes.fromhex(m[1].decode()) if m[1] else b"\\", cell[1:].encode())
    return plain.decode("utf-8", "surrogateescape")


class Export(Cluster):
    def test_csv_and_json_say_what_log_says(self):
        node = self.node(scripts="").start()
        for tag in ("web", 'a "b", c', "=1+1", "\u00fc;\u202e"):
            call(node, "count", ["votes", "by=2", "tag=" + tag])
        call(node, "count", ["hits"])
        log = [json.loads(line) for line in node.ctl("--json", "log").stdout.splitlines()]
        for _ in range(2):
            text = node.ctl("export", "--utc").stdout
            self.assertEqual(text.splitlines()[0], ",".join(COLUMNS))
            rows = list(csv.DictReader(io.StringIO(text)))
            self.assertEqual(len(rows), len(log))
            for row, line in zip(rows, log):
                for name in COLUMNS:
                    if name != "time":
                        self.assertEqual(text_of(row[name]), str(line[name]), name)
                self.assertRegex(row["time"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")
            for words in (["export", "--format", "json"], ["--json", "export"], ["export", "--format=json"]):
                self.assertEqual([json.loads(line) for line in node.ctl(*words).stdout.splitlines()], log)
            some = node.ctl("export", "--counter", "hits", "--node", "te?t", "--since", "1h").stdout
            self.assertEqual(len(some.splitlines()), 2)
            if node.pids("state"):
                node.kill()
        shown = run("script", "-qc", f"{TALLYCTL} -d {node.state} export", "/dev/null",
                    env={"PATH": os.environ["PATH"], "LC_ALL": "C"}).stdout
        self.assertIn('"\\xc3\\xbc;\\xe2\\x80\\xae"', shown)

    def test_the_csv_is_utf_8_and_no_caller_can_put_a_formula_into_it(self):
        tags = {"M\udcfcller": "'M\\xfcller", "M\u00fcller": "M\u00fcller", "=1+1": "'=1+1", " @SUM(A1)": "' @SUM(A1)",
                "-1+1": "'-1+1", "+4930123456": "+4930123456", "'tis": "''tis", "C:\\x41": "C:\\x41"}
        node = self.node(scripts="[script tag]\nstep = count calls tag=${calleridname}\n").start()
        for tag in tags:
            run(AGICALL, "--calleridname", tag, node.url("tag"), check=False)
        run(TALLYCTL, "-d", node.state, "add", "calls", "-3", "--reason", "a test")
        done = subprocess.run([TALLYCTL, "-d", node.state, "export"], check=True, capture_output=True, timeout=60)
        rows = list(csv.DictReader(io.StringIO(done.stdout.decode("utf-8", "strict"))))
        self.assertEqual([row["tag"] for row in rows], [*tags.values(), "a test"])
        self.assertEqual([text_of(row["tag"]) for row in rows], [*tags, "a test"])
        self.assertEqual(rows[-1]["amount"], "-3")

    def test_a_terminal_shows_letters_and_gets_no_command(self):
        node = self.node(scripts="[script tag]\nstep = count calls tag=${calleridname}\n").start()
        for tag in ("M\u00fcller", "M\udcfcller", "\u009b31m \"x\""):
            run(AGICALL, "--calleridname", tag, node.url("tag"), check=False)
        for locale, shown in (("C.UTF-8", ["M\u00fcller", "'M\\xfcller"]), ("C", ["M\\xc3\\xbcller", "'M\\xfcller"])):
            done = run("script", "-qc", f"{TALLYCTL} -d {node.state} export", "/dev/null",
                       env={"PATH": os.environ["PATH"], "LC_ALL": locale})
            self.assertEqual([row["tag"] for row in csv.DictReader(io.StringIO(done.stdout))],
                             [*shown, "\\xc2\\x9b31m \"x\""])

    def test_the_file_for_excel_has_umlauts_columns_and_every_digit_in_every_country(self):
        tags = {"Zo\u00eb \U0001f3b5": "Zo\u00eb \U0001f3b5", 'a "b";\u00fc,': 'a "b";\u00fc,', "=1+1": "'=1+1",
                "42": "42", "+4930123456": "'+4930123456", "030123": "'030123", "3/4": "'3/4",
                "1234567890123456": "'1234567890123456"}
        node = self.node(scripts="[script tag]\nstep = count 2026-12 tag=${calleridname}\n").start()
        for tag in tags:
            run(AGICALL, "--calleridname", tag, node.url("tag"), check=False)
        done = subprocess.run([TALLYCTL, "-d", node.state, "export", "--format", "excel"], check=True,
                              capture_output=True, timeout=60)
        self.assertEqual(done.stdout[:2], b"\xff\xfe", "the mark by which Excel knows UTF-16")
        rows = list(csv.reader(io.StringIO(done.stdout.decode("utf-16"), newline=""), "excel-tab"))
        self.assertEqual(rows[0], COLUMNS)
        self.assertEqual([row[9] for row in rows[1:]], list(tags.values()))
        self.assertEqual({row[4] for row in rows[1:]}, {"'2026-12"}, "or it would be a date")
        self.assertRegex(rows[1][3], r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d$")

    def test_an_export_of_a_cluster_names_every_node(self):
        members = self.cluster()
        for member in members:
            call(member, "count", ["votes"])
        eventually(lambda: all('"total":3' in m.counters() for m in members), 10, "all have all")
        for member in members:
            rows = list(csv.DictReader(io.StringIO(member.ctl("export").stdout)))
            self.assertEqual({row["node"] for row in rows}, {"n1", "n2", "n3"})
            self.assertEqual({row["numbers"] for row in rows}, {"PROVISIONAL"})

    def test_sums_by_hour_and_counter_add_up_and_keep_corrections_apart(self):
        avoid_midnight()
        node = self.node(scripts="").start()
        for counter, by in ("votes", 1), ("votes", 2), ("hits", 1), ("2026-12", 4):
            call(node, "count", [counter, f"by={by}"])
        node.ctl("add", "votes", "-1", "--reason", "a test")
        node.ctl("set", "hits", "100", "--reason", "moved")
        with open(os.path.join(self.folder, "counters.csv"), "w", encoding="utf-8") as file:
            file.write("votes,42\n")
        node.ctl("import", file.name, "--yes")
        wanted = [["2026-12", "1", "4", "0"], ["hits", "1", "1", "99"], ["votes", "2", "3", "39"]]
        rows = list(csv.reader(io.StringIO(node.ctl("export", "--by", "counter").stdout)))
        self.assertEqual(rows, [["counter", "counts", "amount", "corrections"], *wanted])
        rows = list(csv.reader(io.StringIO(node.ctl("export", "--utc", "--by", "hour,counter").stdout)))
        self.assertEqual(rows[0][:2], ["hour", "counter"])
        self.assertTrue(all(re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:00:00\.000Z", row[0]) for row in rows[1:]))
        self.assertEqual(sum(int(row[3]) + int(row[4]) for row in rows[1:]), 4 + 100 + 42)
        done = subprocess.run([TALLYCTL, "-d", node.state, "export", "--format", "excel", "--by", "day,counter,node"],
                              check=True, capture_output=True, timeout=60)
        rows = list(csv.reader(io.StringIO(done.stdout.decode("utf-16"), newline=""), "excel-tab"))
        self.assertRegex(rows[1][0], r"^\d{4}-\d\d-\d\d$")
        self.assertEqual(rows[1][1:6], ["'2026-12", "test", "1", "4", "0"])
        said = node.ctl("export", "--by", "hour,day", check=False)
        self.assertEqual((said.returncode, said.stdout), (2, ""))

    def test_an_end_before_the_beginning_is_told(self):
        node = self.node(scripts="").start()
        call(node, "count", ["votes"])
        done = node.ctl("export", "--since", "2026-12-17", "--until", "2026-11-17")
        self.assertEqual((done.stdout.count("\n"), done.stderr),
                         (1, "tallyctl: --since is later than --until, so the time range is empty\n"))
        self.assertEqual(node.ctl("export", "--since", "2026-11-17", "--until", "2026-11-17").stderr, "")

    def test_wrong_options_are_refused(self):
        node = self.node(scripts="").start()
        for words, said in ((["--format", "xml"], "one of: csv excel json"), (["--since", "x"], "expected a time"),
                            (["--until", "2026-02-30"], "--until 2026-02-30: there is no such day"),
                            (["--since", "2026-12-17-19:00"], "--since 2026-12-17-19:00: put a space"),
                            (["--json", "--format", "csv"], "mutually exclusive"), (["votes"], "unexpected argument"),
                            (["--follow"], "does not take --follow")):
            done = node.ctl("export", *words, check=False)
            self.assertEqual((done.returncode, done.stdout), (2, ""), words)
            self.assertIn(said, done.stderr)


class Config(Cluster):
    def test_each_value_and_where_it_comes_from_is_shown(self):
        node = self.node(fastagi="answer-time = 3s")
        values = {}
        for line in run(TALLYCTL, "-c", node.conf, "--json", "config", "show").stdout.splitlines():
            value = json.loads(line)
            values.setdefault((value["section"], value["name"]), value)
        rows = re.findall(r'\{"(\w+)", "([\w-]+)", &\w+,', setting_tables())
        for row in rows:
            self.assertIn(row, values)
        with open(node.conf, encoding="utf-8") as file:
            lines = file.read().splitlines()
        said = values["fastagi", "answer-time"]
        self.assertEqual((said["value"], said["file"], lines[said["line"] - 1]),
                         ("3s", node.conf, "answer-time = 3s"))
        self.assertNotIn("line", values["fastagi", "greeting-time"])
        text = run(TALLYCTL, "config", "show", node.conf).stdout
        self.assertRegex(text, rf"(?m)^answer-time = 3s +; line {said['line']}$")
        self.assertRegex(text, r"(?m)^greeting-time = 5s +; default$")
        self.assertIn("[script fast]\nstep = answer", text)

    def test_check_finds_what_tallyd_finds(self):
        node = self.node()
        self.assertEqual(run(TALLYCTL, "config", "check", node.conf).stdout, f"{node.conf}: OK\n")
        for bad in ("[fastagi]\nworkers = many\n", "[script x]\nstep = answr\n", "[peer b]\nkey = 12\n",
                    "[node]\nuser = \033[2J\n", "[web]\nlisten = 127.0.0.1:4573\n"):
            with open(node.conf, "w", encoding="utf-8") as file:
                file.write(f"[node]\nname = x\nstate = s\n{bad}")
            done = run(TALLYCTL, "-c", node.conf, "config", "check", check=False)
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertEqual(done.stderr, "tallyctl: " + run(TALLYD, "-n", "-c", node.conf, check=False).stderr)
            self.assertEqual(run(TALLYCTL, "config", "show", node.conf, check=False).returncode, 1)

    def test_a_user_that_this_machine_lacks_is_named_before_tallyd_fails_to_start(self):
        if os.geteuid() != 0:
            self.skipTest("only root becomes another user")
        node = self.node()
        with open(node.conf, "w", encoding="utf-8") as file:
            file.write("[node]\nstate = s\nuser = nosuchuser\n")
        self.expect_no_start(node.conf, f"{node.conf}:3: user = nosuchuser: no such user")

    def expect_no_start(self, path, said):
        """tallyd cannot start here with this file, which may be good for another machine."""
        for done, wanted in ((run(TALLYD, "-n", "-c", path, check=False), (2, "")),
                             (run(TALLYCTL, "config", "check", path, check=False), (0, f"{path}: OK\n"))):
            self.assertEqual((done.returncode, done.stdout), wanted, done.stderr)
            self.assertEqual(done.stderr.count(said), 1, done.stderr)

    def test_a_file_or_folder_that_is_closed_to_the_user_of_the_node_is_named_before_tallyd_fails_to_start(self):
        if os.geteuid() != 0:
            self.skipTest("only root becomes another user")
        os.chmod(self.folder, 0o755)
        path, certificate, closed = (os.path.join(self.folder, name) for name in ("tally.conf", "ca.crt", "closed"))
        text = "[node]\nstate = {}/state\nuser = nobody\n[etcd]\nendpoint = https://127.0.0.1\nca = {}\n"
        os.mkdir(closed, 0o700)
        for file in path, certificate:
            with open(file, "w", encoding="utf-8") as to:
                to.write(text.format(self.folder, certificate))
            os.chmod(file, 0o600)
        self.expect_no_start(path, f"user = nobody: this user cannot read {path}: ")
        os.chmod(path, 0o644)
        self.expect_no_start(path, f"user = nobody: this user cannot read {certificate}: ")
        os.chmod(certificate, 0o644)
        self.assertEqual(run(TALLYD, "-n", "-c", path).stdout, f"{path}: OK\n")
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.format(closed, certificate))
        self.expect_no_start(path, f"user = nobody: this user cannot enter the parent directories of {closed}/state: ")

    def test_check_warns_of_a_node_that_takes_no_call_of_other_machines_though_it_listens_for_them(self):
        path = os.path.join(self.folder, "tally.conf")
        for lines, warned in (("listen = 0.0.0.0:4573", True), ("listen = 0.0.0.0:4573\nallow = 192.0.2.7", False),
                              ("listen = [::]:4573\nallow = any", False), ("listen = 127.0.0.2:4573", False)):
            with open(path, "w", encoding="utf-8") as file:
                file.write(f"[node]\nstate = s\n[fastagi]\n{lines}\n")
            done = run(TALLYCTL, "config", "check", path)
            said = "tally.conf:4: listen = 0.0.0.0:4573: calls from other machines"
            self.assertEqual(said in done.stderr, warned, lines)

    def test_a_file_with_nothing_but_tally_agi_s_section_is_good_for_that_program_alone(self):
        path = os.path.join(self.folder, "agi.conf")
        with open(path, "w", encoding="utf-8") as file:
            file.write("[tally-agi]\nnode = 192.0.2.7\n")
        self.assertEqual(run(TALLYCTL, "config", "check", path).stdout,
                         f"{path}: OK for tally-agi only: a node needs state = DIR in [node]\n")
        self.assertEqual(json.loads(run(TALLYCTL, "--json", "config", "check", path).stdout),
                         {"good": True, "only_for": "tally-agi"})
        done = run(TALLYD, "-n", "-c", path, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("only tally-agi can use this file", done.stderr)
        with open(path, "a", encoding="utf-8") as file:
            file.write("[node]\nname = a\n")
        done = run(TALLYCTL, "config", "check", path, check=False)
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("expected state = DIRECTORY in [node]", done.stderr)

    def test_check_and_tallyd_name_what_is_wrong_with_the_password_file_without_showing_it(self):
        node = self.node()
        path = os.path.join(self.folder, "password")
        with open(node.conf, "w", encoding="utf-8") as file:
            file.write("[node]\nname = x\nstate = s\n[etcd]\nendpoint = 127.0.0.1\nuser = tally\n"
                       f"password-file = {path}\n")
        for content, wrong in ((None, "no such file"), ("", "is empty"), ("hush\nhush\n", "several lines"),
                               ("hush\n", None)):
            if content is not None:
                with open(path, "w", encoding="utf-8") as file:
                    file.write(content)
                os.chmod(path, 0o600)
            for done in (run(TALLYCTL, "config", "check", node.conf, check=False),
                         run(TALLYD, "-n", "-c", node.conf, check=False)):
                self.assertEqual(done.returncode == 0, wrong is None)
                self.assertIn(wrong or "", done.stderr)
                self.assertNotIn("hush", done.stdout + done.stderr)
            self.assertEqual(run(TALLYCTL, "config", "show", node.conf).returncode, 0, "it needs no password")

    def test_wrong_words_are_refused(self):
        for words, said in ((["config"], "missing argument"), (["config", "chekc"], "expected check or show"),
                            (["-d", "x", "config", "show"], "does not take -d"),
                            (["-c", "x", "config", "show", "y"], "give only one"),
                            (["config", "show", "a", "b"], "unexpected argument")):
            done = run(TALLYCTL, *words, check=False)
            self.assertEqual((done.returncode, done.stdout), (2, ""), words)
            self.assertIn(said, done.stderr)
        done = run(TALLYCTL, "config", "check", "/nonexistent/tally.conf", check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("No such file", done.stderr)


if __name__ == "__main__":
    unittest.main()

"""Tests that tallyctl refuses or explains the common mistakes of a new user."""

import json
import os
from pathlib import Path

from support.harness import TALLYCTL, ServerTest, avoid_midnight, run
from support.terminal import run_on_terminal


class Mistakes(ServerTest):
    def setUp(self):
        super().setUp()
        self.server = self.node(node="country = 49", scripts="").start()

    def ctl(self, line, code=0):
        done = self.server.ctl(*line.split(), check=False)
        self.assertEqual(done.returncode, code, done)
        return done

    def write(self, text):
        path = Path(self.folder, "input")
        path.write_text(text, encoding="ascii")
        return str(path)

    def test_a_wrong_duration_is_explained(self):
        for setting, expected in (("[fastagi]\nanswer-time = 1d", "at most 1h$"),
                                  ("[fastagi]\nanswer-time = 1w", "at most 1h$"),
                                  ("[log]\nkeep-time = 99999w", "at most"), ("[log]\nkeep-time = 6s", "at least 1h$"),
                                  ("[log]\nkeep-time = 6M", "at least 1h .*minutes, not months")):
            path = self.write(f"[node]\nstate = s\n{setting}\n")
            self.assertRegex(run(TALLYCTL, "config", "show", path, check=False).stderr, expected)
        for duration in ("1h30m", "1.5h"):
            self.assertIn("a whole number and one unit", self.ctl(f"remember a=1 --for {duration}", 2).stderr)
        self.assertRegex(self.ctl("remember a=1 --for 1M").stderr, "^tallyctl: warning: .*not months")

    def test_restore_refuses_before_it_prompts_or_writes(self):
        backup, state = f"{self.folder}/backup", f"{self.folder}/restored"
        self.ctl("count tickets")
        self.ctl(f"backup --with-key {backup}")
        self.assertIn("stop tallyd", self.ctl(f"restore {backup}", 1).stderr)
        words = (TALLYCTL, "-d", state, "restore", backup, "--skip", "500", "--counter")
        done = run(*words, "ticket", check=False)
        self.assertEqual((done.returncode, os.path.exists(state)), (1, False))
        self.assertIn("no counter in the backup matches --counter ticket", done.stderr)
        self.assertIn("500 numbers on 1 counter", run(*words, "tickets").stdout)

    def test_a_missing_quota_key_gets_a_warning_and_the_released_exit_status(self):
        avoid_midnight()
        for name, line, status in (("a", "add a 5 --reason x", 0), ("b", "set b 100 --per month", 0),
                                   ("c", "get c", 1)):
            self.ctl(f"count {name} --of 201 --per month")
            self.assertRegex(self.ctl(line, status).stderr, f"warning: {name}.* quota with.*--of")
            self.assertEqual(json.loads(self.ctl(f"get {name} --of 201 --json").stdout)["total"], 1)
        self.assertEqual(self.ctl("get a").stdout, "5\n")

    def test_every_correction_that_bypasses_a_quota_warns_and_names_the_right_option(self):
        avoid_midnight()
        keyed, plain = "--of 201 --per month", "--per month"
        for i, (right, wrong, advice) in enumerate((
                (keyed, "", "with --of KEY"), (keyed, plain, "with --of KEY"), (keyed, "--of 201 --per day", plain),
                (plain, "--per day", plain), (plain, "--for 30d", plain),
                (plain, "--of 201", "without --of"))):
            with self.subTest(right=right, wrong=wrong):
                count = f"count q{i} {right} --max 1"
                self.ctl(count)
                self.assertEqual(self.ctl(f"set q{i} 0 {right}").stderr, "")
                self.ctl(count)
                for line in (f"add q{i} -1", f"add q{i} -1", f"set q{i} 0"):
                    self.assertIn(advice, self.ctl(f"{line} {wrong} --reason x").stderr)
                self.assertIn("DENIED", self.server.ctl("--json", *count.split(), check=False).stdout)
                self.ctl(f"set q{i} 0 {right}")
                self.ctl(count)

    def test_reducing_an_unused_quota_key_is_reported(self):
        avoid_midnight()
        self.ctl("count calls --of 201 --per month --by 5")
        for line in ("add calls -2 --reason x --of 210", "set calls 0 --of 211"):
            self.assertIn("already at 0 for this key", self.ctl(line).stderr)
        for line in ("add calls -2 --reason x --of 201", "set calls 0 --of 201", "set calls 7 --of 202"):
            self.assertEqual(self.ctl(line).stderr, "")

    def test_close_explains_names_without_votes(self):
        self.ctl("count tv-1 --once 4930123456 --vote songs")
        for name, rest in (("song", ", but this node had no votes under that name"), ("songs", "")):
            self.assertIn(f"{name} is now closed{rest}",
                          run_on_terminal(TALLYCTL, "-d", self.server.state, "close", name)[1])
        self.assertNotIn("did you mean", self.ctl("close --all tv-1 tv-2").stderr)
        self.assertIn("did you mean tv-1?", self.ctl("close --all tv-3").stderr)
        self.assertIn("names, not patterns", self.ctl("close --all tv-*", 2).stderr)

    def test_a_key_that_matches_only_a_prefix_is_reported(self):
        self.ctl("remember blacklist=1 --of +49900*")
        for verb, code in (("forget", 0), ("recall", 1)):
            self.assertIn("prefix matches 0900123456", self.ctl(f"{verb} blacklist --of 0900123456", code).stderr)
            self.assertNotIn("prefix", self.ctl(f"{verb} blacklist --of 030123456", code).stderr)

    def test_import_of_phone_numbers_points_to_notes(self):
        for text, is_phone_list in (("+49 30 123456\n030654321\n", True), ("tickets\n", False)):
            self.assertEqual("notes NAME --import FILE" in self.ctl(f"import {self.write(text)}", 1).stderr,
                             is_phone_list)

    def test_hints_name_the_option_or_command(self):
        self.ctl("count old-1")
        self.ctl("retire old-1")
        self.assertIn("add --all", self.ctl("counters old-*", 1).stderr)
        self.assertNotIn("--all", self.ctl("counters new-*", 1).stderr)
        self.assertIn("use --json", self.ctl("status --format json", 2).stderr)
        self.assertIn("did you mean retire?", self.ctl("help retier", 2).stderr)
        self.assertIn("same node", self.ctl("add --help").stdout)
        self.assertIn("max= in the dialplan", self.ctl("set --help").stdout)

    def test_a_token_shows_the_nodes_setting_and_lets_a_script_append_it(self):
        section = self.ctl("token crm").stdout
        self.assertIn("# nodes = read\n", section)
        run(TALLYCTL, "config", "show", self.write(f"[node]\nstate = s\n{section}nodes = read\n"))

"""A restore and a join replace the country that an installation has guessed, and a node without one warns."""

import json
import os
import re
from pathlib import Path

import pytest

from support.harness import TALLYCTL, ServerTest, run
from support.joined_cluster import JoinTest

GUESS = "country = 49 # 49 is a guess from the time zone Europe/Berlin"


def country_lines(node):
    return re.findall(r"(?m)^country.*", Path(node.conf).read_text())


class Standalone(ServerTest):
    def test_storing_a_phone_number_warns_only_without_a_country(self):
        for name, setting in ("without", ""), ("with", GUESS):
            node = self.node(name, node=setting, workers=1).start()
            for command in ("remember", "vip=1"), ("count", "calls"):
                warned = [key for key in ("+49 30 1234567", "0301234567", "201", "4815162")
                          if "set country" in run(TALLYCTL, "-c", node.conf, *command, "--of", key).stderr]
                self.assertEqual(warned, [] if setting else ["+49 30 1234567", "0301234567"], command)

    def test_a_restore_takes_the_backups_country_or_asks(self):
        old, new = self.node("old", node="country = 43", workers=1).start(), self.node("new", node=GUESS)
        known, stopped, unknown = (os.path.join(self.folder, name) for name in ("known", "stopped", "unknown"))
        old.ctl("remember", "vip=1", "--of", "01 2345678")
        old.ctl("backup", known, "--with-key")
        old.stop()
        run(TALLYCTL, "-c", old.conf, "backup", stopped, "--with-key")
        old.ctl("backup", unknown, "--with-key")
        refused = run(TALLYCTL, "-c", new.conf, "restore", unknown, check=False)
        self.assertEqual((refused.returncode, country_lines(new)), (2, [GUESS]), refused.stderr)
        self.assertIn("guessed country = 49", refused.stderr)
        for node, backup in (new, known), (self.node("other", node=GUESS), stopped):
            run(TALLYCTL, "-c", node.conf, "restore", backup)
            self.assertEqual(country_lines(node), ["country = 43"])


@pytest.mark.cluster
class Joined(JoinTest):
    def test_a_join_replaces_a_guess_even_with_none(self):
        first, second = (self.machine(number, start=False) for number in (1, 2))
        second.node_settings = GUESS
        second.write_conf()
        self.assertIn("replaced the guessed country", second.start().join(first.start().invite()[0]))
        status = json.loads(second.ctl("--json", "status", check=False).stdout)
        self.assertEqual((country_lines(second), status["settings"]["country"]), ([], 0))

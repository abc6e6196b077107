"""A node that starts empty beside an earlier node's backups says that data may be lost."""

import json
import os
import shutil
from pathlib import Path

import pytest

from support.harness import BIN, TALLYCTL, ServerTest, call, free_port, run
from support.http_api import api_settings, request, token, wait_serving
from support.joined_cluster import JoinTest

ALARM = "may be lost"


def alarms(node):
    """Returns the commands that warn."""
    results = {name: run(TALLYCTL, "-c", node.conf, name, check=False) for name in ("status", "doctor", "bill")}
    return [command for command, done in results.items() if ALARM in " ".join((done.stdout + done.stderr).split())]


def back_up(node, directory):
    return json.loads(node.ctl("--json", "backup", "--with-key", "--keep", "7", directory).stdout)["backup"]


class LostState(ServerTest):
    def setUp(self):
        super().setUp()
        self.port = free_port()
        self.server = self.node(workers=1, scripts=api_settings(self.port) + token("boss", read="*", nodes="read"))
        self.backups = f"{self.folder}/backups/state"
        os.makedirs(self.backups)

    def lose_state(self):
        self.server.start().ctl("count", "minutes", "--of", "201", "--per", "month", "--by", "40")
        latest = [back_up(self.server, self.backups) for _ in range(2)][-1]
        self.server.stop()
        shutil.rmtree(self.server.state)
        self.server.start().ctl("count", "minutes", "--of", "201", "--per", "month")
        return latest

    def test_the_first_backup_notices_and_the_warning_lasts_until_it_is_dismissed(self):
        latest, node = self.lose_state(), self.server
        self.assertEqual(alarms(node), [])
        self.assertIn(ALARM, node.ctl("backup", "--keep", "7", self.backups).stderr)
        node.stop()
        back_up(node.start(), self.backups)
        self.assertEqual(alarms(node), ["status", "doctor", "bill"])
        self.assertEqual(node.ctl("bill", check=False).returncode, 4)
        self.assertIn("lost-state", node.ctl("gaps", check=False).stdout)
        wait_serving(self.port)
        problem, = request(self.port, "GET", "/v1/status", secret="secret-of-boss").json["problems"]
        self.assertIn(f"tallyctl restore {latest} ", problem["do"])
        node.ctl("gaps", "--dismiss", "lost-state")
        back_up(node, self.backups)
        self.assertEqual(alarms(node), [])

    def test_the_id_that_gaps_lists_dismisses_it_too(self):
        self.lose_state()
        back_up(self.server, self.backups)
        self.server.ctl("gaps", "--dismiss", self.server.ctl("gaps").stdout.split()[0])
        self.assertEqual(alarms(self.server), [])

    def test_the_first_start_searches_the_default_directory(self):
        if os.geteuid() != 0:
            self.skipTest("a mount of its own needs root")
        self.server.programs = programs = Path(self.folder, "programs")
        programs.mkdir()
        (programs / "tallyctl").symlink_to(TALLYCTL)
        (programs / "tallyd").write_text(
            f"#!/bin/sh\nexec unshare --mount sh -ec 'mount --bind {self.folder}/backups /var/backups\n"
            f"exec {BIN}/tallyd \"$@\"' sh \"$@\"\n")
        (programs / "tallyd").chmod(0o755)
        latest = self.lose_state()
        self.assertEqual(alarms(self.server), ["status", "doctor", "bill"])
        self.assertEqual(json.loads(self.server.ctl("--json", "status", check=False).stdout)["lost_state"]["backup"],
                         f"/var/backups/state/{os.path.basename(latest)}")

    def test_a_restore_with_a_new_key_and_a_move_raise_no_alarm(self):
        latest, node = self.lose_state(), self.server
        node.stop()
        shutil.rmtree(node.state)
        os.remove(f"{latest}/node.key")
        node.ctl("restore", latest, "--new-key", "--skip", "0")
        back_up(node.start(), self.backups)
        self.assertEqual(alarms(node), [])
        node.stop()
        moved = self.node("moved", workers=1).start()
        back_up(moved, self.backups)
        moved.stop()
        shutil.rmtree(moved.state)
        os.rename(node.state, moved.state)
        back_up(moved.start(), self.backups)
        self.assertEqual(alarms(moved), [])

    def test_a_node_that_still_uses_the_directory_is_not_lost(self):
        other = self.node("other", workers=1).start()
        call(other, "count", ["hits"])
        back_up(other, self.backups)
        call(self.server.start(), "count", ["hits"])
        back_up(other, self.backups)
        back_up(self.server, self.backups)
        self.assertEqual(alarms(self.server), [])


@pytest.mark.cluster
class Members(JoinTest):
    def test_a_join_and_a_merge_raise_no_alarm(self):
        first, backups = self.machine(1), f"{self.folder}/backups"
        first.hear()
        back_up(first, backups)
        for number, options in (2, ()), (3, ("--merge",)):
            node = self.machine(number)
            if options:
                node.hear()
            node.join(first.invite()[0], *options)
            back_up(node, backups)
            self.assertIsNone(node.status()["lost_state"])

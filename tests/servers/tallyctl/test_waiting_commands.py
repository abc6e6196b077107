"""Tests that commands which wait for a node find it again after a restore has replaced its state directory."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.harness import TALLYCTL, die_with_parent, eventually
from support.phones import lock


@pytest.mark.sanitized
class AfterRestore(Cluster):
    def start_command(self, node, *arguments):
        """Returns the file that receives the command's output. The configuration is named by a relative path."""
        output = Path(self.folder, f"output-{len(os.listdir(self.folder))}")
        with output.open("w") as file:
            process = self.enterContext(subprocess.Popen(
                [TALLYCTL, "-c", os.path.relpath(node.conf, self.folder), *arguments], cwd=self.folder,
                stdout=file, stderr=file, preexec_fn=die_with_parent))
        self.addCleanup(process.terminate)
        return output

    def wait_output(self, output, text):
        eventually(lambda: text in output.read_text(encoding="utf-8"), 30, f"the command prints {text!r}")

    def check_commands_continue(self, remove_state):
        node, backup = self.node().start(), os.path.join(self.folder, "backup")
        node.ctl("remember", "night=off")
        node.ctl("backup", backup, "--with-key")
        node.ctl("remember", "night=on")
        lock(node, "204")
        locks = self.start_command(node, "locks", "--run", "echo locked $TALLY_PHONE")
        notes = self.start_command(node, "watch", "--notes", "night", "--run", "echo night $TALLY_VALUE")
        when = self.start_command(node, "when", "tickets", "1", "--", "echo", "reached")
        counters = self.start_command(node, "watch")
        for output, text in (locks, "locked 204"), (notes, "night on"), (when, "has not been counted"):
            self.wait_output(output, text)
        eventually(lambda: node.ctl("count", "lost") and counters.stat().st_size, 30, "watch has started")

        node.stop()
        remove_state(node.state)
        for output in locks, notes, when, counters:
            self.wait_output(output, "; waiting for it")
        self.assertIn("payments, locks and unlocks are lost", node.ctl("restore", backup, "--skip", "0").stderr)
        lock(node.start(), "205")
        node.ctl("count", "tickets")
        for output, text in ((locks, "locked 205"), (notes, "night off"), (when, "reached"),
                             (counters, "log was replaced"), (counters, "tickets")):
            self.wait_output(output, text)
        for output in locks, notes, when, counters:
            self.wait_output(output, "is responding again")

    def test_the_old_directory_was_renamed(self):
        self.check_commands_continue(lambda state: os.rename(state, state + ".old"))

    def test_the_old_directory_was_deleted(self):
        self.check_commands_continue(shutil.rmtree)

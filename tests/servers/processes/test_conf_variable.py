"""The environment variable TALLY_CONF selects the configuration file of every program."""

import os
import subprocess

from support.harness import AGICALL, BIN, TALLYCTL, TALLYD, ServerTest, run

TALLY_AGI = os.path.join(BIN, "tally-agi")


def with_variable(path: str, *command: str) -> subprocess.CompletedProcess[str]:
    return run(*command, env=dict(os.environ, TALLY_CONF=path), check=False)


class ConfVariable(ServerTest):
    def test_it_selects_the_node(self) -> None:
        node = self.node(workers=1).start()
        self.assertIn(" TALLY_NUMBER=1 ", with_variable(node.conf, AGICALL, "-q", "/count", "tickets").stdout)
        self.assertEqual(with_variable(node.conf, TALLYCTL, "get", "tickets").stdout, "1\n")
        self.assertIn(node.state, with_variable(node.conf, TALLYCTL, "config", "show").stdout)
        self.assertEqual(with_variable(node.conf, TALLYD, "-r").returncode, 0)
        node.wait_log("the new configuration is in force")
        node.stop()
        self.assertIn(f"tallyd -c {node.conf}", " ".join(with_variable(node.conf, TALLYCTL, "status").stdout.split()))

    def test_a_missing_file_is_an_error_instead_of_a_fallback_to_the_default(self) -> None:
        missing = os.path.join(self.folder, "missing.conf")
        for command in ((TALLYD, "-n"), (AGICALL, "/hits"), (TALLY_AGI, "hits"), (TALLYCTL, "etcd"),
                        (TALLYCTL, "doctor"), (TALLYCTL, "status")):
            done = with_variable(missing, *command)
            self.assertNotEqual(done.returncode, 0, command)
            self.assertIn(missing, done.stderr, command)
        self.assertIn("TALLY_CONF", done.stderr)

    def test_the_command_line_overrides_it(self) -> None:
        node = self.node(workers=1).start()
        for command in ((TALLYD, "-n", "-c", node.conf), (AGICALL, "-c", node.conf, "/count", "tickets"),
                        (AGICALL, node.url("count"), "tickets"), (TALLYCTL, "-c", node.conf, "counters"),
                        (TALLYCTL, "-d", node.state, "counters"), (TALLYCTL, "config", "check", node.conf)):
            done = with_variable(os.path.join(self.folder, "missing.conf"), *command)
            self.assertEqual((done.returncode, done.stderr), (0, ""), command)

    def test_an_empty_value_selects_the_default(self) -> None:
        empty, unset = with_variable("", TALLYD, "-n"), run(TALLYD, "-n", check=False)
        self.assertEqual((empty.stdout, empty.stderr), (unset.stdout, unset.stderr))

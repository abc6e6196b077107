"""The installers refuse to replace a running node that is older than 0.12.0, and accept every other machine.

Each test has its own /usr/sbin and /opt, and its nodes are stand-ins. tests/package covers dpkg and rpm themselves."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from support.harness import ROOT, TALLYD, ServerTest, die_with_parent, run

PACKAGED, PORTABLE = "/usr/sbin/tallyd", "/opt/tally/1.0+1-1/sbin/tallyd"
# The stand-in's mount namespace differs from the installer's, as a unit's does.
ENTER = 'mount --bind "$0/sbin" /usr/sbin; mount --bind "$0/opt" /opt; mount -t tmpfs tmpfs /run; exec "$@"'


def shipped(path):
    return Path(ROOT, "deploy", path).read_text(encoding="utf-8")


class OldRunningNodes(ServerTest):
    def setUp(self):
        if os.geteuid() != 0:
            self.skipTest("the installers need root")
        super().setUp()
        for name in "sbin", "opt", "empty":
            Path(self.folder, name).mkdir()
        # Only this test's processes are visible in its PID namespace.
        self.machine = self.start("unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec", ENTER,
                                  self.folder, "sh", "-c", "echo ready; read -r _")
        first = Path(f"/proc/{self.machine.pid}/task/{self.machine.pid}/children").read_text().strip()
        self.enter = ["nsenter", "--target", first, "--pid", "--mount", "--"]
        self.root = f"/proc/{first}/root"

    def start(self, *command):
        """Starts a process that prints a line when it is ready, and exits at the end of its input."""
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                   preexec_fn=die_with_parent)
        self.addCleanup(lambda: process.poll() is None and process.communicate())
        process.line = process.stdout.readline().strip()
        self.assertTrue(process.line)
        return process

    def install_program(self, path, version):
        """Installs Python, followed by the real tallyd with another version, or with its own if `version` is None."""
        real = Path(TALLYD).read_bytes()
        if version:
            real = real.replace(run(TALLYD, "--version").stdout.strip().encode(), f"tallyd {version}".encode())
        program = Path(self.root + path)
        program.parent.mkdir(parents=True, exist_ok=True)
        program.unlink(missing_ok=True)
        program.write_bytes(Path(sys.executable).read_bytes() + real)
        program.chmod(0o755)

    def run_node(self, version, path=PACKAGED, first="pass"):
        """Starts a stand-in, which runs the Python statement `first`. Its `line` is its pid."""
        self.install_program(path, version)
        return self.start(*self.enter, "unshare", "--mount", path, "-c",
                          f"import os, sys; {first}; print(os.getpid(), flush=True); sys.stdin.read()")

    def script(self, text, *args):
        return run(*self.enter, "sh", "-c", text, "sh", *args, check=False)

    def preinst(self, *args):
        return self.script(shipped("debian/tally.preinst").replace("#OLD_NODES#", shipped("old_nodes.sh")), *args)

    def rpm_pre(self):
        pre = re.search(r"(?s)\n%pre\n(.*?)\n%post\n", shipped("portable/tally.spec"))[1]
        self.assertNotIn("%", shipped("old_nodes.sh"), "rpm would expand it")
        return self.script(pre.replace("%include %{old_nodes}", shipped("old_nodes.sh")), "2")

    def assertAccepted(self):
        for done in self.preinst("install"), self.preinst("upgrade", "8.0.0", "9.0.0"), self.rpm_pre():
            self.assertEqual((done.returncode, done.stderr), (0, ""))

    def assertRefusal(self, done, version, *nodes):
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(f"Tally {version} is running (pid {' '.join(node.line for node in nodes)})", done.stderr)
        self.assertRegex(done.stderr, r"(?s)Upgrade every node to 0\.12\.0 first.*Stop all nodes")
        self.assertEqual([node.poll() for node in nodes], [None] * len(nodes))

    def test_an_old_node_is_refused_until_it_has_stopped(self):
        for version, path in ("0.11.0", PACKAGED), ("0.9.0", PORTABLE), ("0.1.0", PACKAGED):
            node = self.run_node(version, path)
            for done in self.preinst("install"), self.preinst("upgrade", version, "9.0.0"), self.rpm_pre():
                self.assertRefusal(done, version, node)
            self.assertEqual(self.preinst("abort-upgrade", "9.0.0").returncode, 0)
            node.communicate()
            self.assertAccepted()

    def test_the_last_release_and_later_ones_may_be_running(self):
        for version in "0.12.0", None, "0.100.0", "1.0.0":
            self.run_node(version)
        self.assertAccepted()

    def test_old_processes_of_any_user_are_found_after_their_program_was_replaced(self):
        old = self.run_node("0.11.0"), self.run_node("0.11.0", first="os.setuid(65534)")
        self.run_node("0.12.0")
        self.assertRefusal(self.preinst("upgrade", "0.12.0", "9.0.0"), "0.11.0", *old)

    def test_a_node_in_a_container_or_of_another_build_is_ignored(self):
        self.run_node("0.11.0", first=f"os.chroot('{self.folder}/empty')")
        self.run_node("0.11.0", "/run/build/bin/tallyd")
        self.assertAccepted()

    def test_the_archives_installer_changes_nothing(self):
        archive = Path(self.folder, "archive")
        (archive / "opt/tally/2.0+1-1").mkdir(parents=True)
        (archive / "manifest").touch()
        for script in "portable/install.sh", "old_nodes.sh":
            shutil.copy(Path(ROOT, "deploy", script), archive)
        systemctl = Path(self.folder, "sbin/systemctl")
        systemctl.write_text("#!/bin/sh\necho systemd 252\n")
        systemctl.chmod(0o755)
        node = self.run_node("0.11.0", PORTABLE)
        self.assertRefusal(self.script(f"PATH=/usr/sbin:$PATH sh {archive}/install.sh"), "0.11.0", node)
        self.assertEqual(os.listdir(f"{self.folder}/opt/tally"), ["1.0+1-1"])

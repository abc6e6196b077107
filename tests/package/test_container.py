"""Tests the containers in deploy/container with podman: one node without a network, and three nodes with etcd.

The test suite's `package` part (tests/package/part.sh) sets up podman."""

import json
import os
import re
import shutil
import stat
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

from support.harness import BIN, ROOT, die_with_parent, eventually, free_port

pytestmark = [pytest.mark.platform, pytest.mark.long]

IMAGE = os.environ.get("TALLY_IMAGE", "")
ETCD_IMAGE = os.environ.get("TALLY_ETCD_IMAGE", "")
URL = "agi://127.0.0.1/hits"


def podman(*args, check=True):
    result = subprocess.run(["podman", *args], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120,
                            check=False)
    if check and result.returncode != 0:
        raise AssertionError(f"podman {' '.join(args)}: exit code {result.returncode}\n{result.stdout}{result.stderr}")
    return result


class Container(unittest.TestCase):
    def setUp(self):
        self.name = f"tally-test-{os.getpid()}"
        self.addCleanup(podman, "volume", "rm", "--force", self.name)
        self.start()

    def start(self, *options):
        podman("run", "--detach", "--name", self.name, "--network", "none", "--volume", f"{self.name}:/var/lib/tally",
               *options, IMAGE)
        self.addCleanup(podman, "rm", "--force", "--time", "0", self.name, check=False)
        eventually(lambda: self.run_inside("tallyctl", "status", check=False).returncode == 0, 60, "it serves")

    def run_inside(self, *command, check=True):
        return podman("exec", self.name, *command, check=check)

    def number(self):
        return json.loads(self.run_inside("agicall", "--json", URL).stdout)["number"]

    def test_container_runs_as_non_root_and_its_replacement_continues_counting(self):
        self.assertEqual(self.run_inside("id", "-un").stdout, "tally\n")
        self.assertEqual(self.number(), 1)
        podman("rm", "--force", "--time", "60", self.name)
        self.start("--read-only", "--cap-drop", "all", "--security-opt", "no-new-privileges")
        self.assertEqual(self.number(), 2)

    def test_stopping_the_container_lets_a_call_in_progress_finish(self):
        pid = podman("inspect", "--format", "{{.State.Pid}}", self.name).stdout.strip()
        call = subprocess.Popen(
            ["nsenter", "--target", pid, "--net", os.path.join(BIN, "agicall"), "--json", "--think", "3s", URL],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent)
        eventually(lambda: self.run_inside("tallyctl", "get", "hits", check=False).stdout == "1\n", 20, "it counts")
        podman("stop", "--time", "60", self.name)
        self.assertEqual(json.loads(call.communicate()[0])["number"], 1)
        self.assertEqual(podman("inspect", "--format", "{{.State.ExitCode}}", self.name).stdout, "0\n")

    def test_a_mounted_directory_shows_the_host_the_locked_phones_while_the_container_is_stopped(self):
        locks = Path(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("TALLY_TMP"))), "locks.conf")
        os.chown(locks.parent, 4573, 4573)
        podman("rm", "--force", "--time", "60", self.name)
        self.start("--volume", f"{locks.parent}:/var/lib/tally.locks")
        self.run_inside("tallyctl", "lock", "201", "--force")
        eventually(lambda: locks.exists() and "phone-201=1" in locks.read_text("ascii"), 20, "the lock is listed")
        podman("stop", "--time", "60", self.name)
        self.assertRegex(locks.read_text("ascii"), r"\[locked\]\nphone-201=1\n(?s:.*)expires=\d+")
        self.assertTrue(locks.stat().st_mode & stat.S_IROTH)

    def test_without_a_directory_for_locks_the_status_warns_but_succeeds(self):
        self.run_inside("tallyctl", "lock", "201", "--force")
        eventually(lambda: "cannot write locks.conf" in self.run_inside("tallyctl", "status").stdout, 20, "it warns")

    def test_health_check_passes_while_the_node_is_serving(self):
        podman("healthcheck", "run", self.name)


@unittest.skipUnless(shutil.which("podman-compose"), "podman-compose is not installed")
class ContainerCluster(unittest.TestCase):
    """Runs cluster.yaml, changing only its image names and host ports."""

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("TALLY_TMP")))
        self.ports = [free_port() for _ in range(3)]
        images = {"tally": IMAGE, "tally-etcd": ETCD_IMAGE}
        ports = iter(self.ports)
        shutil.copy(os.path.join(ROOT, "deploy/container/join.sh"), self.folder)
        with open(os.path.join(ROOT, "deploy/container/cluster.yaml"), encoding="utf-8") as file:
            text = re.sub(r"(?m)(?<=image: )(.+)$", lambda image: images[image[1]], file.read())
        text = re.sub(r"(?<=127\.0\.0\.1:)\d+(?=:4573)", lambda _: str(next(ports)), text)
        with open(os.path.join(self.folder, "cluster.yaml"), "w", encoding="utf-8") as file:
            file.write(text)

    def compose(self, *args):
        return subprocess.run(["podman-compose", "-p", "tally-test", "-f", "cluster.yaml", *args],
                              cwd=self.folder, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300,
                              check=False)

    def final_number(self, port):
        """Place a call and return its FINAL number, or None if the cluster is not issuing FINAL numbers yet."""
        result = subprocess.run([os.path.join(BIN, "agicall"), "--json", f"agi://127.0.0.1:{port}/count,demo"],
                                stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        variables = json.loads(result.stdout)["variables"] if result.returncode == 0 else {}
        return int(variables["TALLY_NUMBER"]) if variables.get("TALLY_STATUS") == "FINAL" else None

    def test_callers_of_three_nodes_hear_consecutive_final_numbers(self):
        self.addCleanup(self.compose, "down", "-v", "-t", "5")
        up = self.compose("up", "-d")
        self.assertEqual(up.returncode, 0, up.stdout + up.stderr)
        for port in self.ports:
            last = eventually(lambda at=port: self.final_number(at), 120, f"callers of port {port} hear FINAL numbers")
        self.assertEqual([self.final_number(port) for port in self.ports], [last + 1, last + 2, last + 3])

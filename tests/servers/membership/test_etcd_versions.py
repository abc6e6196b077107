"""Tests a cluster whose machines have versions of etcd that cannot work together."""

import os
import re
import shutil
from pathlib import Path

import pytest

from support.harness import eventually, run
from support.joined_cluster import JoinTest

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.full_suite]


class Versions(JoinTest):
    def setUp(self):
        """Nodes from with_own_path() get the installed etcd, relabelled as two minor versions newer."""
        super().setUp()
        minor, patch = map(int, re.search(r"3\.(\d+)\.(\d+)", run("etcd", "--version").stdout).groups())
        self.stand_in(f'[ "$1" != --version ] || {{ echo etcd Version: 3.{minor}.{patch}; exit; }}\n'
                      "export ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION=true", then_etcd=True)
        self.newer = Path(self.folder, "bin", "etcd")
        program = self.newer.read_bytes()
        for number in patch, 0:
            program = program.replace(b"3.%d.%d" % (minor, number), b"3.%d.%d" % (minor + 2, number))
        self.newer.write_bytes(program)

    def wait_members(self, node, *states):
        with node.explained():
            eventually(lambda: tuple(one["etcd"] for one in node.listed().values()) == states, 120, f"{states}")

    def join_older_to_pair(self):
        pair = self.join_all([self.with_own_path(1), self.with_own_path(2)])
        older = self.machine(3, start=False)
        older.env = {**os.environ, "PATH": f"{older.folder}:{os.environ['PATH']}"}
        self.assertIn("is too old to join", older.start().join(pair[0].invite()[0], code=1))
        self.wait_members(older, "works", "works", "blocked")
        return *pair, older

    def test_a_machine_with_too_old_an_etcd_takes_calls_and_the_others_do_not_depend_on_it(self):
        *pair, older = self.join_older_to_pair()
        eventually(lambda: older.hear_final("ready")[1] == "FINAL", 60, "the new node gives FINAL numbers")
        older.kill()
        self.assertConsecutiveFinal(pair, 1)
        self.assertNotIn("bootstrapping etcd", older.log())
        self.assertFalse(os.path.exists(older.file("etcd", "log")), "its etcd was never started")

    @pytest.mark.long
    def test_a_repair_passes_over_that_machine_and_it_joins_once_it_is_upgraded(self):
        first, second, older = self.join_older_to_pair()
        second.kill()
        shutil.rmtree(second.file("etcd"))
        second.start()
        first.wait_log("bootstrapping etcd again", 120)
        self.wait_members(older, "works", "works", "blocked")
        os.link(self.newer, os.path.join(older.folder, "etcd"))
        self.wait_well([first, second, older], 120)
        self.assertNotIn("bootstrapping etcd", older.log())

    @pytest.mark.long
    def test_two_older_machines_replace_a_newer_sole_voter(self):
        first, _ = self.join_all([self.with_own_path(1), self.machine(2)])
        self.machine(3).join(first.invite()[0], code=1)
        self.wait_members(first, "blocked", "works", "works")

"""Test fixture: members of a cluster whose state directories are in an archive of tests/released."""

import calendar
import json
import os

from support.harness import ROOT, ServerTest, run
from support.joined_cluster import JoiningNode
from support.netns import Net
from support.stopped_clock import StoppedClock

JANUARY = "--since 2026-01-01 --until 2026-02-01"


class ReleasedNodesTest(ServerTest):
    """The nodes' addresses and ports are stored in their data, so they run in a network namespace.
    Their clocks stand at `now`, shortly after the data was written."""

    archive = ""
    addresses = {}  # the last byte of each node's address
    now = 2026, 2, 3, 13, 0, 0  # in UTC

    def unpack(self, *directories):
        run("tar", "xf", os.path.join(ROOT, "tests", "released", self.archive), "-C", self.folder, *directories)

    def setUp(self):
        super().setUp()
        self.net = Net(1)
        self.addCleanup(self.net.close)

    def member(self, directory, log="", keep_time="36500d"):
        name = os.path.basename(directory)
        node = JoiningNode(os.path.join(self.folder, directory), name, f"127.0.0.{self.addresses[name]}", 19574,
                           f"[log]\nkeep-time = {keep_time}\n{log}\n[etcd]\nendpoint = none")
        node.node_settings = "country = 49"
        node.write_conf()
        node.host = self.net.hosts[0]
        StoppedClock(node, calendar.timegm(self.now))
        self.nodes.append(node)
        return node

    def start(self, stage, *names):
        """Starts these nodes of one directory of the archive."""
        self.unpack(stage)
        return [self.member(f"{stage}/{name}").start() for name in names]

    def rows(self, node, command, *columns, backup=False):
        """Returns the exit code of a command of tallyctl, and these members of its lines.
        With `backup`, the command reads the node's backup."""
        source = ("-d", os.path.join(node.folder, "backup")) if backup else ("-c", node.conf)
        done = run(os.path.join(node.programs, "tallyctl"), *source, "--json", *command.split(),
                   env=os.environ | {"TZ": "UTC0"}, check=False)
        return done.returncode, [tuple(map(json.loads(line).get, columns)) for line in done.stdout.splitlines()]

    def january(self, node, options=""):
        return self.rows(node, f"report minutes --by month {JANUARY} {options}", "of", "amount")

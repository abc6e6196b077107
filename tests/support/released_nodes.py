"""Test fixtures for the state directories that releases have written, which are archived in tests/released."""

import calendar
import functools
import json
import os
import sys

from support.harness import ROOT, ServerTest, run
from support.joined_cluster import JoiningNode
from support.netns import Net
from support.stopped_clock import StoppedClock

RELEASED = os.path.join(ROOT, "tests", "released")
JANUARY = "--since 2026-01-01 --until 2026-02-01"

# The suffix of each release's files, oldest first. The first three builds all had the version 0.1.0.
SUFFIXES = {"build 1": "1", "build 2": "1", "build 3": "5e97553", "0.2.0": "e9fd1fd", "0.3.0": "ce8e617",
            "0.4.0": "7d2c606", "0.5.0": "d5495a8", "0.6.0": "3df1536", "0.7.0": "0743e2b", "0.8.0": "36e4992",
            "0.9.0": "e30b8bc", "0.10.0": "d8c542f", "0.11.0": "305c520", "0.12.0": "d06293b"}


def releases_since(first):
    releases = list(SUFFIXES)
    return releases[releases.index(first):]


def also_for_later_releases(test_class=None, until=None):
    """Adds a subclass to the module for each release after `test_class.release`, such as ReleasedGaps_0_11_0.
    `until` names the last release whose archives have the data. Later ones have not changed its format."""
    if test_class is None:
        return functools.partial(also_for_later_releases, until=until)
    releases = releases_since(test_class.release)
    for release in releases[1:releases.index(until) + 1 if until else None]:
        name = f"{test_class.__name__}_{release.replace('.', '_')}"
        setattr(sys.modules[test_class.__module__], name,
                type(name, (test_class,), {"release": release, "__module__": test_class.__module__}))
    return test_class


def unpack(kind, release, folder, *directories):
    """Extracts a release's archive of this kind, or only these directories of it."""
    run("tar", "xf", os.path.join(RELEASED, f"{kind}-{SUFFIXES[release]}.tar.xz"), "-C", str(folder), *directories)


class ReleasedNodesTest(ServerTest):
    """The nodes' addresses and ports are stored in their data, so they run in a network namespace.
    Their clocks stand at `now`, shortly after the data was written."""

    kind = release = ""  # These select the archive.
    addresses = {}  # the last byte of each node's address
    now = 2026, 2, 3, 13, 0, 0  # in UTC

    def unpack(self, *directories):
        unpack(self.kind, self.release, self.folder, *directories)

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
        node.clock = StoppedClock(node, calendar.timegm(self.now))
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

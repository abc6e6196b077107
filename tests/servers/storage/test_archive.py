"""Tests archived log segments: tallyctl reads old counts from the archive, and warns when it cannot find them."""

import json
import os
import time

import pytest

from support.cluster import Cluster
from support.harness import AGICALL, TALLYCTL, run
from support.state_files import flip


def segment_files(directory):
    return {name for name in os.listdir(directory) if name.endswith(".log")}


@pytest.mark.threads
class Archive(Cluster):
    def start_with_archive(self):
        """Starts a node and counts until a log segment is archived. Returns (node, archive, number of counts)."""
        archive, counts = os.path.join(self.folder, "archive"), 0
        os.makedirs(archive)
        node = self.node(scripts="", log=f"segment-size = 1m\narchive = {archive}").start()
        while not segment_files(archive):
            run(AGICALL, "--load", "--calls", "4000", "--concurrency", "100", "--expect", "close", node.url("count"),
                "votes", "tag=" + "x" * 64, limit=300)
            node.ctl("checkpoint")
            node.ctl("count", "hits")
            node.ctl("checkpoint")
            counts += 4001
        return node, archive, counts

    def ctl_json(self, node, *args, code=0):
        done = run(TALLYCTL, *node, "--json", *args, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()], done.stderr

    def test_tallyctl_reads_the_archive_and_warns_when_older_counts_are_missing(self):
        begin = f"@{int(time.time())}"
        node, archive, counts = self.start_with_archive()
        by_conf, by_directory = ("-c", node.conf), ("-d", node.state)
        for source in (by_conf, by_directory):
            for command in "export", "log":
                lines, stderr = self.ctl_json(source, command, "--since", begin)
                self.assertEqual((len({line["id"] for line in lines}), len(lines), stderr), (counts, counts, ""))
            self.assertEqual(self.ctl_json(source, "log", "--limit", "2")[0], lines[-2:])
            report = self.ctl_json(source, "verify")[0][0]
            self.assertEqual((report["good"], report["counts"]), (True, counts))
            if source == by_conf:
                continue
            node.kill()
            self.assertEqual(len(self.ctl_json(by_conf, "log")[0]), counts)
        # With only -d and a stopped node, tallyctl cannot find the archive: its path is in tally.conf.
        for command in "export", "log":
            some, stderr = self.ctl_json(by_directory, command, "--since", begin, code=4)
            self.assertLess(len(some), counts)
            self.assertRegex(stderr, r"^tallyctl: output is complete from \d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} "
                                     r"onward: the log no longer has all older counts\n$")
        lines, stderr = self.ctl_json(by_directory, "export", "--since", "T".join(stderr.split()[5:7]))
        self.assertEqual((len(lines) > 0, stderr), (True, ""), "what it says is so")
        flip(os.path.join(archive, "0000000000000001.log"), 5000)
        report = self.ctl_json(by_conf, "verify", code=1)[0][0]
        self.assertEqual((report["good"], report["folder"], report["file"]), (False, archive, "0000000000000001.log"))

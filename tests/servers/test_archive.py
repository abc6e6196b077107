"""What was counted long ago: old files of the log in an archive, and what tallyctl says when they are gone."""

import json
import os
import time
import unittest

from cluster import Cluster
from harness import AGICALL, TALLYCTL, run
from test_ctl_fsck import flip


def files(folder):
    return {name for name in os.listdir(folder) if name.endswith(".log")}


class Past(Cluster):
    def archived(self):
        """A node whose first files are in its archive, and how many counts it has."""
        archive, counts = os.path.join(self.folder, "archive"), 0
        os.makedirs(archive)
        node = self.node(scripts="", log=f"segment-size = 1m\narchive = {archive}").start()
        while not files(archive):
            run(AGICALL, "--load", "--calls", "4000", "--concurrency", "100", "--expect", "close", node.url("count"),
                "votes", "tag=" + "x" * 64)
            node.ctl("checkpoint")
            node.ctl("count", "hits")
            node.ctl("checkpoint")
            counts += 4001
        return node, archive, counts

    def listed(self, node, *words, code=0):
        done = run(TALLYCTL, *node, "--json", *words, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()], done.stderr

    def test_the_archive_is_read_too_and_what_is_missing_is_told(self):
        begin = f"@{int(time.time())}"
        node, archive, counts = self.archived()
        conf, folder = ("-c", node.conf), ("-d", node.state)
        for which in (conf, folder):
            for command in "export", "log":
                lines, said = self.listed(which, command, "--since", begin)
                self.assertEqual((len({line["id"] for line in lines}), len(lines), said), (counts, counts, ""))
            self.assertEqual(self.listed(which, "log", "--limit", "2")[0], lines[-2:])
            report = self.listed(which, "verify")[0][0]
            self.assertEqual((report["good"], report["counts"]), (True, counts))
            if which == conf:
                continue
            node.kill()
            self.assertEqual(len(self.listed(conf, "log")[0]), counts)
        # Without tally.conf nobody knows the archive of a node that does not run.
        for command in "export", "log":
            some, said = self.listed(folder, command, "--since", begin, code=4)
            self.assertLess(len(some), counts)
            self.assertRegex(said, r"^tallyctl: this is complete from \d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} on: "
                                   r"the log no longer has all older counts\n$")
        lines, said = self.listed(folder, "export", "--since", "T".join(said.split()[5:7]))
        self.assertEqual((len(lines) > 0, said), (True, ""), "what it says is so")
        flip(os.path.join(archive, "0000000000000001.log"), 5000)
        report = self.listed(conf, "verify", code=1)[0][0]
        self.assertEqual((report["good"], report["folder"], report["file"]), (False, archive, "0000000000000001.log"))


if __name__ == "__main__":
    unittest.main()

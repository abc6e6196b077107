"""The file in which a node lists its locks for Asterisk."""

import os
import re
import stat
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.harness import eventually
from support.phones import lock


def path_of(node):
    return Path(f"{node.state}.locks", "locks.conf")


def listed(node):
    return sorted(re.findall(r"(?m)^((?:phone|number)-.*)=1$", path_of(node).read_text()))


@pytest.mark.sanitized
class LockFile(Cluster):
    def test_a_change_is_in_the_file_before_its_response(self):
        node = self.node(workers=1).start()
        for unlock in ("unlock", "201"), ("forget", "toll-fraud", "--of", "201"):
            lock(node, "201")
            self.assertEqual(listed(node), ["phone-201"])
            node.ctl(*unlock)
            self.assertEqual(listed(node), [])
        node.ctl("lock", "202", "--force")
        self.assertEqual(listed(node), ["phone-202"])
        node.ctl("unlock", "202")
        self.assertRegex(path_of(node).read_text(), r"^\[locked\]\n\[end\]\nexpires=\d+\n$")
        self.assertEqual([stat.S_IMODE(path.stat().st_mode) for path in (path_of(node).parent, path_of(node))],
                         [0o755, 0o644])

    def test_no_name_can_add_a_line_or_stand_for_another_phone(self):
        node = self.node(workers=1).start()
        for phone in "201+", "202=1", "203;", "no-phone":
            node.ctl("count", "toll-fraud", "--of", phone, "--for", "3650d", "--by", "1000")
        self.assertEqual(listed(node), ["phone-201+ "])

    def test_the_locks_of_a_peer_are_listed(self):
        first, second = self.cluster(2)
        lock(first, "201")
        eventually(lambda: path_of(second).exists() and listed(second) == ["phone-201"], 20, "the peer lists the lock")
        first.ctl("unlock", "201")
        eventually(lambda: listed(second) == [], 20, "the peer's file lacks the lock")

    def test_a_file_that_cannot_be_replaced_is_removed(self):
        node = self.node(workers=1).start()
        lock(node, "201")
        lock(node, "202")
        os.mkdir(f"{path_of(node)}.new")
        node.ctl("unlock", "201")
        self.assertFalse(path_of(node).exists())
        node.wait_log("locked phones can call out while this node is down")
        self.assertIn("cannot write locks.conf", node.ctl("status").stdout)
        os.rmdir(f"{path_of(node)}.new")
        eventually(path_of(node).exists, 20, "the file is back")
        self.assertEqual(listed(node), ["phone-202"])
        os.remove(path_of(node))
        eventually(path_of(node).exists, 20, "a running node replaces a deleted file")

    def test_the_file_is_in_the_cache_directory_of_systemd(self):
        node = self.node(workers=1)
        node.env = dict(os.environ, CACHE_DIRECTORY=self.folder)
        lock(node.start(), "201")
        self.assertIn("phone-201=", Path(self.folder, "locks.conf").read_text())

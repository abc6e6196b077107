"""The phones' notes and the users' own do not crowd each other out."""

import itertools
import json
import os

import pytest

from support.full_disk import FullDiskTest
from support.harness import eventually
from support.phones import describe, dial_out


@pytest.mark.sanitized
class FullNode(FullDiskTest):
    def check_front_desk(self, node):
        def dial():
            return dial_out(node, "201", {"MONTHLY_MINUTES": "500"}, 9)

        self.assertEqual(dial(), "allowed")
        node.ctl("lock", "201")
        self.assertEqual(dial(), "locked")
        node.ctl("unlock", "201")
        node.ctl("phone", "201", "--minutes", "30")
        self.assertIn("9 to bill", node.ctl("check-out", "201").stdout)
        node.ctl("check-out", "201", "--undo")
        self.assertEqual(dial(), "allowed")
        self.assertIn("18 to bill", node.ctl("check-out", "201").stdout)

    def test_a_list_has_its_whole_capacity_beside_phones(self):
        def capacity():
            notes = json.loads(node.ctl("--json", "status", check=False).stdout)["capacity"][0]
            return notes["keys"], notes["full_name"]

        node = self.node(workers=1, log="counters = 4").start()
        for phone in "201", "202", "203", "204":
            self.assertEqual(dial_out(node, phone, {"MONTHLY_MINUTES": "500"}, 0), "allowed")
            eventually(lambda: describe(node, phone)["terms"])
            node.ctl("lock", phone)
        self.assertEqual(capacity(), (0, None))
        rows = os.path.join(node.folder, "rows.csv")
        with open(rows, "w") as file:
            file.write("key,value\na,1\nb,2\nc,3\nd,4\n")
        node.ctl("notes", "items", "--import", rows, "--yes")
        self.assertEqual(capacity(), (4, "items"))
        self.assertIn("raise counters", node.ctl("remember", "items=5", "--of", "e", check=False).stderr)

    def test_at_the_limit_of_notes_each_setting_has_its_own_limit(self):
        node = self.node(workers=1, log="counters = 4").start()
        for i in range(8):
            node.ctl("remember", f"note{i}=x", "--of", "a")
        self.check_front_desk(node)
        self.assertIsNotNone(describe(node, "201")["terms"])
        for phone in "202", "203", "204":
            node.ctl("lock", phone, "--force")
        for command in "lock 205 --force", "remember another=x":
            self.assertIn("raise counters", node.ctl(*command.split(), check=False).stderr)

    def test_on_a_full_disk_it_uses_the_rest_of_the_log(self):
        disk = self.small_disk(12 << 20)
        node = self.node(workers=1, state=os.path.join(disk, "state"), log="segment-size = 1m").start()
        self.fill(disk)
        rows = os.path.join(node.folder, "rows.csv")
        for batch in itertools.count():
            with open(rows, "w") as file:
                file.write("key,value\n" + "".join(f"item{i},v{batch:0200}\n" for i in range(2000)))
            if node.ctl("notes", "items", "--import", rows, "--yes", check=False).returncode != 0:
                break
        self.assertIn("disk is full", node.ctl("remember", "another=x", check=False).stderr)
        self.check_front_desk(node)
        self.assertIsNone(describe(node, "201")["terms"])
        while (done := node.ctl("check-out", "201", "--id", os.urandom(8).hex(), check=False)).returncode == 0:
            pass
        self.assertIn("disk is full", done.stderr)
        node.ctl("verify")

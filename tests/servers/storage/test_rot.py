"""What has rotted in the old log of a node while a peer was away costs the peer no count, and what is said of it is true."""

import glob
import os
import shutil
import unittest

import pytest

from support.cluster import Cluster
from support.harness import AGICALL, eventually, run
from support.state_files import flip

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

CALLS = 12000


class Rot(Cluster):
    def fill(self, member):
        """A few segments of 1 MiB. A slow disk takes its time for 6,000 syncs."""
        run(AGICALL, "--load", "--calls", str(CALLS), "--concurrency", "2", "--expect", "close",
            member.url("count"), "load", "tag=" + "x" * 64, limit=300)

    def damage(self, member):
        """In the first segment, of which a copy stays in the member's folder."""
        first = os.path.join(member.state, "log", "0000000000000001.log")
        shutil.copy(first, member.folder)
        flip(first, 500000)

    def test_a_peer_gets_a_checkpoint_where_what_it_lacks_has_rotted_and_that_goes_with_the_old_log(self):
        a, b = self.cluster(2, log="segment-size = 1m\nkeep-size = 0")
        a.count("load")
        self.assertSame([a, b])
        b.kill()
        self.fill(a)
        self.assertGreater(len(glob.glob(a.state + "/log/*.log")), 2)
        self.damage(a)
        state = a.state_pid()
        b.launch()
        a.wait_log(r"alarm: 0000000000000001\.log: damaged at offset \d+.*tallyctl fsck", 30)
        self.wait_same([a, b], 60)
        self.assertEqual(b.total("load"), CALLS + 1)
        self.wait_counting(b)
        self.assertEqual(int(b.count("load")["TALLY_NUMBER"]), CALLS + 2)
        self.wait_same([a, b])
        self.assertEqual(a.state_pid(), state, "nothing ended")
        self.assertEqual(a.log().count("damaged at offset"), 1, "it is told once")
        a.ctl("checkpoint")
        eventually(lambda: a.status()["damaged"] is None, 20, "it goes with the old log")
        a.ctl("fsck")
        a.ctl("verify")

    @pytest.mark.full_suite
    def test_what_status_and_fsck_say_to_do_is_true(self):
        a, b, c = self.cluster(3, log="segment-size = 1m\nkeep-size = 0")
        a.count("load")
        self.assertSame([a, b, c])
        b.kill()
        c.kill()  # For it the log is kept all the time.
        self.fill(a)
        self.damage(a)
        b.launch()
        self.wait_same([a, b], 60)
        said = a.status()["damaged"]
        self.assertEqual(said["file"], "0000000000000001.log")
        self.assertTrue(400000 < said["offset"] <= 500000, said)
        text = a.ctl("status", check=False).stdout
        self.assertIn(f"log/{said['file']} cannot be read at offset {said['offset']}.", " ".join(text.split()))
        self.assertIn("tallyctl fsck", text)
        place = f"log/{said['file']}, offset {said['offset']}: "
        self.assertIn("BAD: " + place, a.ctl("verify", check=False).stdout)
        for running in (True, False):
            done = a.ctl("fsck", check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(place, done.stdout)
            self.assertIn("recovery does not read it", done.stdout)
            if running:
                a.kill()
        a.start()  # No start reads it.
        self.assertEqual(a.total("load"), CALLS + 1)
        a.stop()
        shutil.copy(os.path.join(a.folder, said["file"]), os.path.join(a.state, "log"))
        a.ctl("fsck")
        a.start()
        c.launch()
        self.wait_same([a, b, c], 60)
        self.assertEqual(len(c.blocks()), CALLS + 1, "it has every block")
        self.assertIsNone(a.status()["damaged"])
        self.assertEqual(a.log().count("damaged at offset"), 1)

    @pytest.mark.full_suite
    def test_a_third_node_passes_on_what_has_rotted_at_another(self):
        a, b, c = self.cluster(3, log="segment-size = 1m\nkeep-size = 0")
        a.count("load")
        self.assertSame([a, b, c])
        c.kill()
        self.fill(a)
        self.wait_same([a, b])
        flip(os.path.join(a.state, "log", "0000000000000001.log"), 500000)
        c.launch()
        self.wait_same([a, b, c], 60)
        self.assertEqual(c.total("load"), CALLS + 1)
        eventually(lambda: not a.peer("n3")["too_far"], 20, "nothing is lacked")
        self.assertEqual(len(c.blocks()), CALLS + 1, "it has every block")
        b.ctl("verify")
        c.ctl("verify")


if __name__ == "__main__":
    unittest.main()

"""No report is short with exit code 0 while a fetch meets slow links, removals, damage, kills and full disks."""

import os
import random
import select
import subprocess
import time

import pytest

from support.fetched_history import MEGABIT, MIB, ROOM, FetchTest
from support.harness import LONG, TALLYCTL, call, eventually, run, seconds
from support.shifted_clock import DAY, HOUR
from support.state_files import flip

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


class SlowLink(FetchTest):
    def setUp(self):
        super().setUp()
        self.use_network(2)
        self.old, self.new = self.source(4), self.machine("new").start()
        self.elapse(HOUR, self.old)
        self.retire(self.old)
        self.net.all(rate=MEGABIT)
        self.joined = self.join(self.new, self.old)

    def begin_removal(self):
        process = self.enterContext(subprocess.Popen(
            [TALLYCTL, "-c", self.new.conf, "cluster", "remove", self.old.name], env=self.env, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, preexec_fn=self.new.enter))
        self.addCleanup(process.kill)
        self.assertTrue(select.select([process.stderr], [], [], seconds(30))[0])
        self.assertIn("Waiting for history", process.stderr.readline())
        return process

    def test_commands_say_that_the_bill_is_still_arriving_and_a_removal_waits_for_it(self):
        self.assertIn("still arriving", self.joined)
        self.assertIn("still arriving", self.assert_short(self.new).warnings)
        self.assertRegex(self.new.ctl("status").stdout, "(?m)^fetch  ")
        self.assertEqual(self.new.fetch()["sources"], [self.old.name])
        eventually(lambda: self.new.metric("fetching") == 1, 30, "the metric shows the fetch")
        for command in "stays", "check-out":
            done = self.new.ctl(command, ROOM, check=False)
            self.assertIn("still arriving", " ".join((done.stdout + done.stderr).split()))
        removal = self.begin_removal()
        for _ in range(5):
            self.talk(self.old)
        self.assertIsNone(removal.poll())
        self.net.all(rate=0)
        output = removal.communicate(timeout=seconds(90))
        self.assertEqual(removal.returncode, 0, output)
        self.assertNotIn("backup --history", "".join(output))
        self.old.kill()
        self.end_period(self.new)
        self.assert_complete(self.new)

    @pytest.mark.full_suite
    def test_a_removal_waits_through_a_short_loss_of_the_link(self):
        removal = self.begin_removal()
        self.net.isolate(self.old.host)
        self.new.wait_fetch("no_source")
        self.net.all(rate=0)
        self.net.isolate(self.old.host, cut=False)
        output = removal.communicate(timeout=seconds(90))
        self.assertEqual(removal.returncode, 0, output)
        self.assert_complete(self.new)

    @pytest.mark.full_suite
    def test_a_forced_removal_does_not_wait(self):
        self.assertNotIn("Waiting for history", self.new.ctl("cluster", "remove", self.old.name, "--force").stderr)
        self.new.wait_fetch("no_source")
        self.assertNotIn("still arriving", self.assert_short(self.new).warnings)

    @pytest.mark.full_suite
    def test_a_removal_continues_with_a_warning_when_the_fetch_stalls(self):
        removal = self.begin_removal()
        with self.old.frozen():
            output = removal.communicate(timeout=seconds(120))
        self.assertEqual(removal.returncode, 0, output)
        self.assertIn("history since", "".join(output))
        self.assert_short(self.new)

    @pytest.mark.long
    @pytest.mark.full_suite
    def test_a_removal_without_a_terminal_waits_300_seconds_at_most(self):
        self.net.all(rate=MEGABIT // 16)
        start, removal = time.monotonic(), self.begin_removal()
        output = removal.communicate(timeout=300 + seconds(90))
        self.assertEqual(removal.returncode, 0, output)
        self.assertGreaterEqual(time.monotonic() - start, 300)
        self.assert_short(self.new)

    @pytest.mark.alone("a count is FINAL only if the peer responds in time")
    @pytest.mark.full_suite
    def test_quota_counts_stay_final_at_one_megabit(self):
        def count(node):
            time.sleep(0.1)
            return call(node, "count", ["outbound", "of=202", "per=month", "max=1000"]).variables["TALLY_STATUS"]
        eventually(lambda: count(self.old) == count(self.new) == "FINAL", 30, "the nodes are in contact")
        before = self.new.fetch()["steps"]
        self.assertEqual([count(node) for node in (self.old, self.new) * 30], ["FINAL"] * 60)
        fetch = self.new.fetch()
        self.assertEqual((fetch["state"], fetch["steps"] > before), ("fetching", True))


class TwoHoles(FetchTest):
    def make_holes(self, disk=""):
        """The node skips two parts of the log. A stream of the source begins and ends within the first."""
        source = self.machine("source").start()
        node = self.newcomer(source, disk=disk)
        for restarts in 2, 0:
            self.talk(node)
            image = node.take_image()
            self.elapse(DAY, source, node)
            for _ in range(restarts):
                source.restart()
                self.elapse(HOUR, source, node)
                self.talk(source)
            self.talk(node)
            self.age(source, node)
            node.roll_back(image)
            self.wait_fetched(node)
            self.end_period(source, node)
        return source, node


@pytest.mark.full_suite
class Damage(TwoHoles):
    def test_each_damaged_file_is_declared_and_fetched_again(self):
        def bit_at(fraction):
            return lambda path: flip(path, int((path.stat().st_size - 1) * fraction))

        def cut_to(fraction):
            return lambda path: os.truncate(path, int(path.stat().st_size * fraction))

        _, node = self.make_holes()
        self.assertGreaterEqual(len(node.files()), 2)
        for damage in os.unlink, cut_to(0), cut_to(0.5), bit_at(0), bit_at(0.5), bit_at(1):
            for index in range(len(node.files()) + 1):
                node.stop()
                # A refetch may store the blocks in other files.
                paths = node.files("skips") + node.files()
                damage(paths[index % len(paths)])
                self.bill(node)
                self.wait_fetched(node.start())
                eventually(lambda: not run("find", node.file("log"), "-empty", check=False).stdout, 30,
                           "an emptied file is replaced or deleted")
        node.ctl("verify")


@pytest.mark.full_suite
class RandomFaults(TwoHoles):
    def check_reports(self):
        for node in self.nodes:
            self.bill(node, random.choice(self.boundaries))

    def kill(self, node):
        node.kill()
        self.check_reports()
        node.start()

    def partition(self):
        self.net.all(cut=True)
        self.clock.elapse(60)
        for node in self.nodes:
            self.talk(node)
        self.check_reports()
        self.net.all(cut=False)

    def fill_disk(self):
        def shrink():
            space = os.statvfs(self.disk)
            used = (space.f_blocks - space.f_bfree) * space.f_frsize
            return run("mount", "-o", f"remount,size={used}", self.disk, check=False).returncode == 0
        eventually(shrink, 30, "the disk is full")
        eventually(lambda: self.check_reports() or self.nodes[1].fetch()["state"] != "fetching", 60, "the fetch ends")
        run("mount", "-o", "remount,size=2g", self.disk)

    def test_reports_equal_the_ledger_or_exit_with_4(self):
        self.use_network(2)
        self.disk = self.small_disk(2048 * MIB)
        source, node = self.make_holes(self.disk)
        self.boundaries = [entry.time - entry.time % DAY for entry in self.ledger]
        faults = [lambda: self.kill(source), lambda: self.kill(node), self.partition, self.fill_disk]
        for fault in random.sample(faults, counts=[rounds := 10 if LONG else 1] * 4, k=4 * rounds):
            self.net.all(rate=2 * MEGABIT)
            node.stop()
            for path in {max(node.files(), key=os.path.getsize), *random.sample(node.files(), 2)}:
                path.unlink()
            node.start().wait_fetch("fetching")
            time.sleep(random.random())
            self.bill(node)
            fault()
            self.check_reports()
            self.net.all(rate=0)
            self.elapse(5 * 60, source, node)
            self.talk(random.choice(self.nodes))
            self.end_period(source, node)
            self.wait_fetched(node)
        self.assert_complete(source)
        node.ctl("verify")

"""Reports name the time in which a running node could not count, or for which a removed peer never reported."""

import contextlib
import os
import re
import signal
from pathlib import Path

from support.harness import BIN, ROOT, TALLYCTL, Callers, call, eventually, free_port, run
from support.http_api import api_settings, request, token, wait_serving
from support.phones import lock
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import NOVEMBER, TimedTest, intervals, iso, wait_in_sync


class OutageTest(TimedTest):
    def assert_gaps(self, node, *expected, code=0):
        """Each gap is a part of its message, its start and its end. The report must have no other warning."""
        node.status()  # The node has then seen the present time.
        got, _, warnings = node.report("out", NOVEMBER, NOVEMBER + 30 * DAY)
        self.assertEqual((got, len(warnings.splitlines())), (code, len(expected)), warnings)
        for line, (message, *times) in zip(warnings.splitlines(), expected):
            self.assertIn(message, line)
            for found, wanted in zip(intervals(message, line)[0], times):
                self.assertAlmostEqual(found, wanted, delta=180, msg=line)

    def elapse(self, seconds):
        """Returns the start and the end of that time."""
        self.clock.elapse(seconds)
        return self.clock.now() - seconds, self.clock.now()

    def cluster(self, size):
        nodes = [self.timed_node(f"n{i}") for i in range(size)]
        for node in nodes[1:]:
            node.join_cluster_of(nodes[0])
        wait_in_sync(*nodes)
        nodes[0].use("out", "201", 1)
        wait_in_sync(*nodes)
        return nodes


class Outages(OutageTest):
    def test_a_full_disk_is_a_gap_once_counts_are_refused_and_across_a_crash(self):
        def counts():
            return call(node, "count", ["probe", "of=1"]).variables["TALLY_STATUS"] == "FINAL"

        def fill_disk():
            with open(filler, "ab", buffering=0) as file, contextlib.suppress(OSError):
                while file.write(bytes(4096)):
                    pass

        def use_reserve():
            fill_disk()
            reserve = max(int(path.stem) for path in Path(node.state).glob("log/*.log")) << 20
            reserve -= node.status()["log"]["end"]
            if reserve > 50000:  # An import that does not fit would retry for a minute.
                node.log_other_traffic(reserve // 1000)
            return not all(counts() for _ in range(10))

        disk = self.small_disk(32 << 20)
        filler = os.path.join(disk, "recordings")
        os.mkdir(f"{self.folder}/archive")
        node = self.timed_node("pbx", f"[log]\nsegment-size = 1m\narchive = {self.folder}/archive\n")
        node.stop()
        node.state = os.path.join(disk, "state")
        node.write_conf()
        node.start().use("out", "201", 1)
        fill_disk()
        self.elapse(DAY)
        node.use("out", "201", 1)
        self.assert_gaps(node)
        eventually(use_reserve, 60, "counts are refused")
        first = self.elapse(DAY)
        self.assert_gaps(node, ("could not count", *first))
        self.assertIn("could not count", run(TALLYCTL, "-d", node.back_up(), "report", "out", check=False).stderr)
        node.kill()
        node.launch()
        eventually(lambda: node.status().get("full"), 30, "the node runs again")
        second = self.elapse(DAY)
        os.unlink(filler)
        eventually(lambda: self.clock.elapse(1) or counts(), 30, "counting resumes")
        self.elapse(DAY)
        self.assert_gaps(node, ("could not count", *first), ("disk was full", *second))

    def test_a_long_freeze_is_a_gap_but_a_short_one_or_a_step_of_the_clock_is_not(self):
        port = free_port()
        node = self.timed_node("pbx", api_settings(port, token("all", read="*", history="*")))
        node.use("out", "201", 1)
        with node.frozen():
            self.elapse(5 * 60)
        self.assert_gaps(node)
        self.clock.set(self.clock.now() + HOUR)
        self.assert_gaps(node)
        with node.frozen():
            freeze = self.elapse(HOUR)
        self.assert_gaps(node, ("frozen", *freeze))
        wait_serving(port)
        report = request(port, "GET", f"/v1/reports/out?since={iso(NOVEMBER)}", secret="secret-of-all").json
        warning, = report["warnings"]
        self.assertEqual((warning["type"], warning["reason"]), ("node_down", "frozen"))

    def test_waiting_for_a_second_copy_is_a_gap(self):
        first, second = self.cluster(2)
        first.node_settings = "copies = 2"
        first.write_conf()
        first.master.send_signal(signal.SIGHUP)
        second.stop()
        eventually(lambda: not first.status()["copies"]["to_be_had"], 30, "the peer is missed")
        outage = self.elapse(HOUR)
        wait_in_sync(first, second.start())
        self.assert_gaps(first, ("could not count", *outage))


class Removals(OutageTest):
    def wait_gone(self, name, *staying):
        eventually(lambda: all(name not in node.ctl("peers").stdout for node in staying), 30, "the peer is gone")
        wait_in_sync(*staying)

    def test_every_node_names_a_lost_peer_but_none_an_orderly_removal(self):
        *staying, lost, leaving = self.cluster(4)
        self.elapse(DAY)
        wait_in_sync(*self.nodes)
        with Callers(leaving, threads=1), Callers(lost, threads=1):
            staying[0].ctl("cluster", "remove", leaving.name)
        self.wait_gone(leaving.name, *staying, lost)
        lost.kill()
        silence = self.elapse(DAY)
        staying[1].stop()
        staying[0].ctl("cluster", "remove", lost.name, "--force")
        staying[1].start()
        self.wait_gone(lost.name, *staying)
        for node in staying:
            self.assert_gaps(node, ("out of contact", *silence))

    def test_a_static_cluster_names_a_peer_that_is_retired_late_even_by_a_restart(self):
        def configure(*gone):
            for node in nodes:
                node.more = "".join(f"[peer {peer.name}]\nkey = {keys[peer.name]}\naddress = "
                                    f"{'none' if peer in gone else f'127.0.0.1:{peer.peer_port}'}\n"
                                    for peer in nodes if peer is not node)
                node.write_conf()

        first, prompt, late = nodes = [self.timed_node(f"n{i}") for i in range(3)]
        keys = {node.name: node.status()["key"] for node in nodes}
        configure()
        for node in nodes:
            node.stop()
            node.launch()
        eventually(lambda: all(node.status().get("running") for node in nodes), 30)
        wait_in_sync(*nodes)
        first.use("out", "201", 1)
        prompt.stop()
        self.elapse(DAY)
        wait_in_sync(first, late, prompt.start())  # This proves that it has counted nothing meanwhile.
        prompt.stop()
        self.elapse(5 * 60)
        configure(prompt)
        first.master.send_signal(signal.SIGHUP)
        self.wait_gone(prompt.name, first)
        late.kill()
        silence = self.elapse(DAY)
        first.stop()
        configure(prompt, late)
        self.assert_gaps(first.start(), ("out of contact", *silence))


class Restores(OutageTest):
    def test_the_backup_of_a_stopped_node_records_its_downtime(self):
        node = self.timed_node("pbx")
        node.use("out", "201", 1)
        node.stop()
        down = self.elapse(DAY)
        backup = node.back_up()
        lost = self.elapse(HOUR)
        node.restore(backup)
        self.assert_gaps(node.start(), ("not running", *down), ("usage", *lost), code=4)

    def test_a_restore_lacks_what_the_backup_lacked_of_a_peer(self):
        first, second = self.cluster(2)
        second.kill()
        eventually(lambda: first.status()["peers"]["connected"] == 0, 30, "the peer is missed")
        since, _ = self.elapse(DAY)
        backup = first.back_up()
        first.kill()
        first.restore(backup)
        self.assertEqual(first.report("out", since + HOUR, since + 2 * HOUR)[0], 4)
        (start, _), = intervals("usage", first.report("out", NOVEMBER, since + HOUR)[2])
        self.assertAlmostEqual(start, since, delta=120)


class Joins(TimedTest):
    def test_a_join_names_locked_phones(self):
        first, second = (self.timed_node(name) for name in ("first", "second"))
        lock(second, "201")
        invitation, = re.findall(r"cluster join '?([^\s']+)", first.ctl("cluster", "invite", "--no-install").stdout)
        for options in [], ["--add"]:
            done = second.ctl("cluster", "join", invitation, "--no-install", *options, check=False)
            self.assertIn("drops this node's lock of phone 201", done.stderr)

    def test_a_join_names_prepaid_credit_and_the_manual_carries_it_over_once(self):
        first, second = (self.timed_node(name, settings="country = 49") for name in ("first", "second"))
        first.ctl("add", "prepaid", "-5", "--of", "201", "--per", "none", "--reason", "paid")
        for phone, amount in ("201", -60), ("+4930123456", -60), ("room 7", -30), ("203", 2), ("204", -1), ("204", 1):
            second.ctl("add", "prepaid", str(amount), "--of", phone, "--per", "none", "--reason", "paid")
        second.ctl("add", "minutes", "-9", "--of", "205", "--per", "month", "--reason", "refund")
        invitation, = re.findall(r"cluster join '?([^\s']+)", first.ctl("cluster", "invite", "--no-install").stdout)
        for options, code in ([], 1), (["--add"], 0):
            done = second.ctl("cluster", "join", invitation, "--no-install", *options, check=False)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertEqual(dict(re.findall(r"  \w+ of \+?(.*): (\d+)", done.stderr)),
                             {"201": "60", "4930123456": "60", "room 7": "30"})
        recipe = re.search(r"(?ms)^    tallyctl -d /var/lib/tally/old quotas.*?^    done",
                           Path(ROOT, "deploy/docs/merging.md").read_text(encoding="utf-8")).group()
        for _ in range(2):
            run("sh", "-ec", recipe.replace("/var/lib/tally", second.state),
                env=dict(second.env, TALLY_CONF=second.conf, PATH=f"{BIN}:{os.environ['PATH']}"))
        wait_in_sync(first, second)
        for phone, total in ("201", -65), ("+4930123456", -60), ("room 7", -30), ("203", 2):
            self.assertEqual(int(first.ctl("get", "prepaid", "--of", phone).stdout), total)

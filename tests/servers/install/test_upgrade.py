"""Tests this version beside the last release: the upgrade and the downgrade during calls, and mixed clusters."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.documents import text_of
from support.etcd import FINAL_WAIT, LONG_ANSWER_TIME
from support.fake_systemd import TALK, DialingCall, SystemdNode
from support.harness import (BIN, LONG, ServerTest, call, die_with_parent, eventually, free_port,
                             raise_descriptor_limit, run, seconds)
from support.http_api import api_settings, request, token, wait_serving
from support.limit_callers import in_use
from support.merging_sites import MergeTest, bill, dial, rows, totals
from support.recorded_gaps import GapsTest, dismiss, gaps
from support.releases import SystemdMember, last_release_programs
from support.scripted_asterisk import ScriptedAsterisk
from support.timed_nodes import wait_in_sync

pytestmark = pytest.mark.cluster

PAYMENT = "add prepaid -60 --of 201 --per none --reason paid --id".split()


def results(node, script, *args):
    return call(node, script, args, limit=40).variables


def install(node, programs):
    node.stop()
    node.programs = programs
    return node.start()


def outdated_programs(folder):
    """Returns a directory of programs whose node advertises the read level of an earlier release."""
    programs = Path(folder, "outdated")
    programs.mkdir()
    for name, program in ("tallyd", "outdated_tallyd"), ("tallyctl", "tallyctl"):
        (programs / name).symlink_to(Path(BIN, program))
    return str(programs)


def settings_of(programs, node):
    shown = run(os.path.join(programs, "tallyctl"), "config", "show", node.conf).stdout
    return set(re.findall(r"(?m)^[# ]*([a-z-]+) +=", shown))


class RollingUpgrade(Cluster):
    CALLS = 10000 if LONG else 20

    def restart_during_calls(self, node, programs):
        """A quarter of the calls count before the restart, a quarter during it, and the others afterwards."""
        callers = [self.enterContext(DialingCall(node)) for _ in range(self.CALLS)]
        for caller in callers[::4]:
            caller.ask()
        node.leave()
        for caller in callers[1::4]:
            caller.ask()
        node.programs = programs
        node.start()
        for caller in callers:
            caller.ask()
        self.assertEqual([caller.finish().number for caller in callers].count(None), 0, "calls without a number")

    def test_an_upgrade_and_a_downgrade_of_each_node_keep_all_calls_and_data(self):
        raise_descriptor_limit(self.CALLS + 1000)
        last, ports = last_release_programs(), {name: free_port() for name in "abc"}
        self.nodes = [SystemdMember(os.path.join(self.folder, name), name, workers=2,
                                    scripts=TALK + api_settings(port, token("office", read="*")))
                      for name, port in ports.items()]
        for node in self.nodes:
            node.programs = last
        self.acquainted(self.nodes)
        self.nodes[0].ctl("count", "faxes", "--of", "anna", "--max", "1")
        steps = [(programs, node) for programs in (BIN, last) for node in self.nodes]
        for step, (programs, node) in enumerate(steps, 1):
            self.restart_during_calls(node, programs)
            node.ctl("remember", f"step={step}")
            node.ctl(*PAYMENT, f"payment-{step}")
            node.ctl(*PAYMENT, "payment-1")
            self.wait_same(self.nodes, 60)
            for each in self.nodes:
                self.assertEqual((each.total("talks"), each.read("get", "prepaid", "--of", "201").stdout),
                                 (step * self.CALLS, f"{-60 * step}\n"))
            self.assertEqual(results(node, "count", "faxes", "of=anna", "max=1")["TALLY_STATUS"], "DENIED")
            wait_serving(ports[node.name])
            notes = request(ports[node.name], "GET", "/v1/notes", secret="secret-of-office").json["notes"]
            self.assertEqual([note["value"] for note in notes], [str(step)])
            if node.name == "a":  # The other nodes recover from their logs.
                node.ctl("checkpoint")
        self.assertVerified(self.nodes)

    def test_the_steps_for_a_downgrade_name_every_new_setting(self):
        node = self.node()
        steps = re.search(r"(?ms)^## Downgrade$.*?(?=^## |\Z)", text_of("deploy/docs/upgrades.md"))[0]
        current = settings_of(BIN, node)
        self.assertIn("drain-time", current)
        self.assertEqual([name for name in current - settings_of(last_release_programs(), node)
                          if f"`{name}" not in steps], [])


class ProgramsThatOutliveTheUpgrade(ServerTest):
    SCRIPTS = TALK + """
[script monthly]
step = exec Dial "PJSIP/7"
step = count minutes of=${callerid} per=month
step = set-variable STATUS ${status}
"""

    def setUp(self):
        super().setUp()
        self.last = last_release_programs()
        self.node_ = SystemdNode(self.folder, scripts=self.SCRIPTS, fastagi="drain-time = 0s")
        self.nodes.append(self.node_)
        self.node_.programs = self.last
        self.node_.start()

    def upgrade(self):
        self.node_.programs = BIN
        return self.node_.restart()

    def launch(self, output, *command):
        with open(os.path.join(self.folder, output), "wb") as file:
            process = self.enterContext(subprocess.Popen(command, stdout=file, preexec_fn=die_with_parent))
        self.addCleanup(process.kill)
        return process

    def wait_until_watch_prints_a_new_count(self):
        first = call(self.node_, "count", ["goal"]).number

        def is_printed():
            call(self.node_, "count", ["goal"])
            printed = re.findall(r'"total":(\d+)', Path(self.folder, "watch").read_text(encoding="utf-8"))
            return any(int(total) > first for total in printed)
        eventually(is_printed, 30, "watch prints a new count")

    def test_an_old_worker_counts_in_a_calendar_quota_and_exits_when_the_node_stops(self):
        with DialingCall(self.node_, "monthly") as counted, DialingCall(self.node_) as cut:
            self.upgrade().old_workers(2)
            self.assertEqual(counted.finish().variables["STATUS"], "FINAL")
            self.node_.stop()
            self.assertIsNone(cut.command())

    def test_watched_slots_are_held_and_freed_through_an_upgrade_and_a_downgrade(self):
        asterisk = ScriptedAsterisk(self.node_)
        self.addCleanup(asterisk.kill)
        held = asterisk.call("trunk=2")
        for programs in BIN, self.last:
            self.node_.programs = programs
            self.node_.restart()
            later = asterisk.call("trunk=2")
            self.assertEqual((later.status, later.gosub, asterisk.call("trunk=2").status), ("FINAL", None, "DENIED"))
            asterisk.hang_up(held)
            eventually(lambda: in_use(self.node_, "trunk") == 1, 45, "the earlier call's slot is free")
            held = later

    def test_the_old_tallyctl_keeps_waiting_and_runs_commands(self):
        old = os.path.join(self.last, "tallyctl"), "-c", self.node_.conf
        when = self.launch("when", *old, "when", "goal", "100000", "--", "true")
        self.launch("watch", *old, "--json", "watch", "goal")
        self.wait_until_watch_prints_a_new_count()
        self.upgrade()
        self.wait_until_watch_prints_a_new_count()
        self.assertIsNone(when.poll())
        run(*old, "add", "goal", "100000", "--reason", "test")
        self.assertEqual(when.wait(seconds(30)), 0)
        run(*old, *PAYMENT, "payment-1")
        self.assertEqual(run(*old, "get", "prepaid", "--of", "201").stdout, "-60\n")
        run(*old, "status")


class ReleaseInvites(GapsTest):
    """Tests a pair with etcd in which the last release has invited this version."""

    runs_etcd = True

    def versions(self):
        """Returns the programs of the inviter and of the node that joins."""
        return last_release_programs(), BIN

    def machine(self, name, programs=BIN, **log):
        node = super().machine(name, programs, **log)
        node.node_settings, node.fastagi_lines = "country = 49", LONG_ANSWER_TIME
        node.write_conf()
        return node

    def mixed_pair(self):
        inviting, joining = self.versions()
        inviter = self.machine("inviter", inviting).start()
        return inviter, self.newcomer(inviter, "joiner", programs=joining)

    def test_numbers_votes_notes_and_bills_are_shared_until_a_node_is_removed(self):
        nodes = inviter, joiner = self.mixed_pair()
        for node in nodes:
            eventually(lambda: node.hear_final("ready")[1] == "FINAL", 90, f"{node.name} gives FINAL numbers")
        self.assertEqual([node.hear_final("tickets") for node in nodes * 2], [(n, "FINAL") for n in (1, 2, 3, 4)])
        for number, (first, second) in enumerate((nodes, nodes[::-1]), 1):
            votes = [results(node, "count", "song", f"once={prefix}30123456{number}", *FINAL_WAIT)["TALLY_REPEAT"]
                     for node, prefix in ((first, "+49"), (second, "0"))]
            self.assertEqual(votes, ["0", "1"])
            self.assertEqual([node.hear_final("orders", f"id=order-{number}") for node in (first, second)],
                             [(number, "FINAL")] * 2)
            first.ctl("remember", "desk=yes", "--of", f"192.168.1.{number}")
            first.ctl(*PAYMENT, f"payment-{number}")
            self.talk(first, 7)
            wait_in_sync(*nodes)
            second.ctl(*PAYMENT, f"payment-{number}")
            self.assertEqual((results(second, "recall", "desk", f"of=192.168.1.{number}")["desk"],
                              totals(second, "prepaid")), ("yes", {"201": -60 * number}))
        self.end_period(*nodes)
        for node in nodes:
            self.wait_complete(node)
            for programs in self.versions():
                run(os.path.join(programs, "tallyctl"), "-c", node.conf, "verify", env=node.env)
        self.assertEqual(*[node.ctl("bill", "--format", "csv").stdout for node in nodes])

        inviter.ctl("cluster", "remove", joiner.name)
        eventually(lambda: inviter.hear_final("ready")[1] == "FINAL", 90, "the remaining node gives FINAL numbers")
        self.assertEqual(inviter.hear_final("tickets"), (5, "FINAL"))
        self.assert_complete(inviter)

    def test_a_gap_reaches_the_other_version_and_its_dismissal_returns(self):
        self.runs_etcd = False
        inviter, joiner = self.mixed_pair()
        gap = self.lose_call(joiner, inviter)
        eventually(lambda: [each["id"] for each in gaps(inviter, "restore")] == [gap["id"]], 30, "the gap has arrived")
        self.assert_gap(inviter)
        dismiss(inviter, "restore")
        eventually(lambda: not gaps(joiner, "restore"), 30, "the dismissal has arrived")
        for node in inviter, joiner:
            self.wait_complete(node)

    def test_a_new_node_fetches_history_that_the_other_version_then_reads_and_restores(self):
        self.runs_etcd = False
        inviting, joining = self.versions()
        node = self.newcomer(self.source(programs=inviting), programs=joining)
        self.wait_fetched(node)
        backup = node.back_up("--history", "yes")
        node.restart(inviting)
        self.wait_complete(node)
        node.ctl("verify")
        node.stop()
        node.restore(backup)
        self.assertEqual(self.bill(node).calls, self.expected())


class ReleaseJoins(ReleaseInvites):
    """Tests a pair with etcd in which this version has invited the last release."""

    def versions(self):
        return BIN, last_release_programs()


class Merges(MergeTest):
    def merge_with_prefix(self, inviting, joining):
        office, branch = install(self.site("office"), inviting), install(self.site("branch"), joining)
        self.stock(office, branch)
        office.ctl("price", "national", "0.10", "EUR")
        branch.ctl("price", "national", "0.20", "EUR")
        dial(branch, "201", 7)
        self.assertIn("phone 201", self.join(branch, office, "--merge", code=1))
        self.assertEqual(branch.status()["old_logs"], [])
        dial(branch, "201", 2, site="b-")
        self.join(branch, office, "--merge", "--prefix", "b-")
        wait_in_sync(office, branch)
        for node in office, branch:
            self.assertEqual(bill(node), (129, 0))
            self.assertEqual(totals(node, "minutes"), {"201": 60, "b-201": 9, "b-401": 40, "b-405": 20})
            self.assertEqual([(row["site"], row["price"]) for row in rows(node, "price")],
                             [(None, "0.10"), ("b-", "0.20")])
            self.assertEqual(dial(node, "403", site="b-"), "locked")

    def test_the_release_invites_a_site_with_a_prefix(self):
        self.merge_with_prefix(last_release_programs(), BIN)

    def test_the_release_joins_with_a_prefix(self):
        self.merge_with_prefix(BIN, last_release_programs())


class PeerBelowTheReadLevel(Cluster):
    def wait_for_status(self, node, pattern):
        def matches():
            done = node.ctl("status", check=False)
            return done.returncode == 1 and re.search(pattern, " ".join(done.stdout.split()))
        eventually(matches, 60, f"the status of {node.name} says /{pattern}/")

    def test_it_gets_no_data_both_sides_say_why_and_the_totals_merge_after_its_upgrade(self):
        new, old = self.member("new", more="join-wait = 1s"), self.member("old")
        old.programs, old.more = outdated_programs(self.folder), "join-wait = 1s"
        self.acquainted([new, old], start=False)
        # The old node starts first, because a joining node would wait for the data that the upgrade notice implies.
        for node in old, new:
            node.launch()
            self.wait_counting(node)
        self.wait_for_status(new, "peer old is refused, because its version is too old.*upgrade it")
        self.assertEqual([node.count("hits")["TALLY_STATUS"] for node in (new, old, new)], ["PROVISIONAL"] * 3)
        # A peer that connects is sent the blocks that it lacks, so the refusal must arrive in their place.
        install(old, old.programs)
        self.wait_for_status(old, "newer version.*upgrade this node")
        self.assertEqual((new.total("hits"), old.total("hits"), new.peer("old")["sent"]), (2, 1, 0))

        install(old, BIN)
        eventually(lambda: new.total("hits") == old.total("hits") == 3, 60, "the totals have merged")
        self.assertSame([new, old], 60)
        new.ctl("status")


class InviterBelowTheReadLevel(MergeTest):
    @pytest.mark.slow
    def test_the_join_names_the_node_to_upgrade_and_succeeds_after_that_upgrade(self):
        office, branch = self.site("office"), self.site("branch")
        install(office, outdated_programs(self.folder))
        dial(branch, "401", 7)
        join = "cluster", "join", *office.invite(), "--no-install", "--merge"
        refused = branch.ctl(*join, check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("office is refused, because its version is too old. Upgrade it", refused.stderr)

        install(office, BIN)
        branch.ctl(*join)
        wait_in_sync(office, branch)
        self.assertEqual(totals(office, "minutes"), {"401": 7})

"""Tests how a cluster formed with `tallyctl cluster` survives the loss of etcd members, machines and data, and how a
cluster configured in tally.conf migrates to it."""

import concurrent.futures
import contextlib
import glob
import os
import re
import shutil
import signal

import pytest

from support.cluster import Member
from support.etcd import FINAL_WAIT, LONG_ANSWER_TIME, Etcd
from support.harness import LONG, TALLYCTL, alone, eventually, memory_kib, run
from support.joined_cluster import JoinTest, JoiningNode, Load, ManagedEtcdMember
from support.kill_etcd_during_compaction import Program, crash_in_compaction, key

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


def era_of(node):
    with open(node.file("nodes"), encoding="ascii") as file:
        return re.search(r"(?m)^era (\d+)$", file.read())[1]


class OneOfThree(JoinTest):
    @alone("it measures how long callers wait, and etcd elects by the clock")
    @pytest.mark.full_suite
    def test_numbers_stay_final_while_each_etcd_member_and_each_machine_is_killed_in_turn(self):
        nodes = self.made()
        era = era_of(nodes[0])
        for node in nodes:
            with Load(nodes, args=FINAL_WAIT) as load:
                killed = node.etcd_pid()
                os.kill(killed, signal.SIGKILL)
                load.wait_more()
                node.etcd_pid(other_than=killed)
                self.wait_well(nodes)
            self.assertAllFinal(load, f"the member on {node.name} is killed")
            with Load([other for other in nodes if other is not node], args=FINAL_WAIT) as load:
                # SIGSTOP simulates a power failure: the node goes silent without closing its connections.
                node.signal_all(signal.SIGSTOP)
                load.wait_more()
                node.kill()
                load.wait_more()
                node.start()
                self.wait_well(nodes)
            self.assertAllFinal(load, f"{node.name} is killed")
        self.assertEqual(era_of(nodes[0]), era)

    def test_any_dead_machine_can_be_replaced_by_one_with_the_same_name_and_address(self):
        nodes = self.made()
        for index in (0, 2):
            others = nodes[:index] + nodes[index + 1:]
            with Load(others) as load:
                nodes[index].kill()
                others[0].wait_problem(f"If it is permanently lost, run: tallyctl cluster remove n{index + 1}")
                eventually(lambda o=others, p=index: o[0].listed()[f"n{p + 1}"]["etcd"] is None, 20, "it is silent")
                nodes[index] = self.machine(index + 1)
                invitation, = others[1].invite()
                self.assertIn(f"tallyctl cluster remove n{index + 1}", nodes[index].join(invitation, code=1))
                self.assertIn("Keep it off", others[0].cluster("remove", f"n{index + 1}"))
                eventually(lambda o=others: len(o[1].listed()) == 2, 10, "the other one hears of it")
                self.assertIn(f"n{index + 1} has joined", nodes[index].join(invitation))
                self.wait_well(nodes)
                load.wait_more()
            self.assertFinalsUnique(load)
            self.assertNotIn(None, [answer.number for answer in load.answers])
        self.assertConsecutiveFinal(nodes, 1)
        number = nodes[0].hear_final("load")[0]
        eventually(lambda: nodes[1].total("load") == number, 20, f"n2 has the total {number}")
        self.assertNotIn("bootstrapping etcd again", "".join(node.log() for node in self.nodes))

    @pytest.mark.full_suite
    def test_an_etcd_member_with_lost_or_corrupt_data_recovers_it_from_the_others(self):
        nodes = self.made()
        era = era_of(nodes[0])
        pid = nodes[0].etcd_pid()
        # The running node recreates missing certificates, so a recursive removal could find the directory not empty.
        os.rename(nodes[0].file("etcd"), os.path.join(self.folder, "lost"))
        os.kill(pid, signal.SIGKILL)
        nodes[0].wait_log("discarding the data of this node's etcd member: it has lost its data", 30)
        self.wait_well(nodes)
        nodes[1].stop()
        with open(glob.glob(nodes[1].file("etcd", "*", "data", "member", "snap", "db"))[0], "r+b") as file:
            file.write(b"rot" * 4096)
        nodes[1].start()
        self.wait_well(nodes)
        self.assertIn("it fails to start with its existing data", nodes[1].log())
        self.assertConsecutiveFinal(nodes, 1)
        self.assertEqual(era_of(nodes[0]), era)

    @pytest.mark.full_suite
    def test_a_node_removed_while_running_hands_over_its_counts_and_a_fourth_replaces_its_etcd_member(self):
        nodes = self.made(4)
        member = next(node for node in nodes[1:] if nodes[0].listed()[node.name]["member"])
        stay = [node for node in nodes if node is not member]
        self.assertIn("is this node", member.cluster("remove", member.name, code=1))
        with Load([member], pause_s=0) as load:
            self.assertNotIn("Keep it off", nodes[0].cluster("remove", member.name))
            member.wait_problem("this node was removed from its cluster")
        self.assertEqual(member.hear(), (None, "UNAVAILABLE"))
        for write in (("add", "load", "1", "--reason", "x"), ("close", "song"), ("retire", "load")):
            done = member.ctl(*write, check=False)
            self.assertEqual((done.returncode, "removed from its cluster" in done.stderr), (1, True), (write, done))
        self.wait_well(stay)
        self.assertEqual([node["etcd"] for node in stay[0].listed().values()], ["works"] * 3)
        self.assertEqual(stay[0].total("load"), member.total("load"))
        self.assertGreaterEqual(stay[0].total("load"), sum(answer.number is not None for answer in load.answers))
        self.assertIn("which was removed", member.join(stay[1].invite()[0], code=1))
        # Rejoin through a new node that the removed node has never heard of. Even then, --add must not add the
        # removed node's counts again, because the cluster already has them.
        eventually(lambda: member.status()["peers"]["connected"] == 0, 20, "it has lost its peers")
        fifth, total = self.machine(5), stay[0].total("load")
        fifth.join(stay[1].invite()[0])
        self.assertNotIn("added", member.join(fifth.invite()[0], "--add"))
        self.assertConsecutiveFinal(nodes, 1)
        self.assertEqual(member.total("load"), total)


class QuorumLoss(JoinTest):
    def test_after_a_total_power_failure_numbers_become_final_unattended_even_if_etcd_lost_its_data(self):
        nodes = self.made()
        self.assertConsecutiveFinal(nodes, 1)
        era = era_of(nodes[0])
        for first, lost in ((4, []), (7, nodes[:2])):
            for node in nodes:
                node.signal_all(signal.SIGSTOP)
            for node in nodes:
                node.kill()
            for node in lost:
                shutil.rmtree(node.file("etcd"))
            for node in reversed(nodes):
                node.start()
            self.wait_well(nodes)
            self.assertConsecutiveFinal(nodes, first)
            self.assertEqual(era_of(nodes[0]) == era, not lost)

    @pytest.mark.full_suite
    def test_after_losing_two_of_three_nodes_the_command_suggested_by_status_restores_final_numbers(self):
        nodes = self.made()
        self.assertConsecutiveFinal(nodes, 1)
        last = nodes[2]
        eventually(lambda: last.total("hits") == 3, 10, "it has all counts")
        for node in nodes[:2]:
            node.kill()
        suggestion = last.wait_problem(r"NOT OK: numbers are not FINAL: no contact with .*? cluster (remove n. n.)")
        self.assertEqual(last.hear("hits", "wait=0s"), (4, "PROVISIONAL"))
        last.cluster(*suggestion[1].split())
        self.wait_well([last])
        self.assertConsecutiveFinal([last], 5)
        # One of the removed nodes was not lost after all, and comes back.
        nodes[0].start().wait_problem("this node was removed from its cluster")
        self.assertEqual(nodes[0].hear(), (None, "UNAVAILABLE"))
        self.assertConsecutiveFinal([last], 6)

    @pytest.mark.full_suite
    def test_status_does_not_promise_final_numbers_while_the_last_etcd_member_has_no_quorum(self):
        nodes = self.made()
        for node in nodes[:2]:
            node.kill()
        last = nodes[2]
        eventually(lambda: last.status()["etcd"]["troubled"], 30, "etcd fails")
        last.cluster("remove", "n1", "n2")
        eventually(lambda: last.status()["etcd"]["numbers"], 60, "status promises FINAL numbers")
        self.assertIn("etcd is responding at", last.log().partition("bootstrapping etcd again")[2])
        self.assertConsecutiveFinal([last], 1)

    @pytest.mark.full_suite
    def test_a_backup_and_a_new_key_are_enough_for_a_new_cluster(self):
        first, second = self.made(2)
        self.assertConsecutiveFinal([first, second], 1)
        eventually(lambda: second.total("hits") == 2, 10, "it has all counts")
        backup = os.path.join(self.folder, "backup")
        second.ctl("backup", backup)
        first.kill()
        second.kill()
        restored = self.machine(2, start=False)
        run(TALLYCTL, "-c", restored.conf, "restore", backup, "--new-key", "--skip", "100")
        restored.start().wait_problem("tallyctl cluster remove n1")
        restored.cluster("remove", "n1")
        self.wait_well([restored])
        self.assertConsecutiveFinal(self.join_all([restored, self.machine(3)]), 103)


@pytest.mark.full_suite
class Database(JoinTest):
    def test_a_day_of_100_calls_a_second_with_ids_fits_well_within_the_etcd_quota(self):
        """Measures the worst case, in which every call makes its own etcd request."""
        nodes, calls = self.made(2), 20000 if LONG else 500
        member = ManagedEtcdMember(nodes[0])

        def count(first):
            for number in range(first, first + calls):
                self.assertEqual(nodes[0].hear_final("hits", f"id=1798237412.{number}"), (number, "FINAL"))
            return int(member.ask("maintenance/status")["dbSizeInUse"]), 1024 * memory_kib(member.pid, "RssAnon")
        disk, memory = ((after - before) / calls for before, after in zip(count(1), count(calls + 1)))
        print(f"a call with an id takes {disk:.0f} bytes of etcd's database and {memory:.0f} of its memory")
        quota = 8 << 30  # with 32 GiB of free disk space
        # A call's id= (idempotency key) stays in etcd for 25 hours, and in etcd's history for one more hour.
        self.assertLess(disk * 100 * 26 * 3600, 0.6 * quota)

    def test_etcd_is_bootstrapped_again_when_its_database_is_full_and_numbers_continue(self):
        nodes = self.made(2)
        self.assertConsecutiveFinal(nodes, 1)
        member = ManagedEtcdMember(nodes[0])
        member.ask("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE",
                   memberID=member.ask("maintenance/status")["header"]["member_id"])
        nodes[0].wait_log("bootstrapping etcd again on this node: its database is full", 30)
        nodes[0].etcd_pid(other_than=member.pid)
        self.wait_well(nodes)
        self.assertConsecutiveFinal(nodes, 3)
        # The node must report PROVISIONAL until the new etcd responds. Otherwise status and join would report success
        # while the next caller hears a PROVISIONAL number.
        since = nodes[0].log().partition("bootstrapping etcd again")[2]
        self.assertIn("numbers are PROVISIONAL", since.partition("etcd is responding at")[0])

    @pytest.mark.long
    def test_a_large_database_is_compacted_to_its_latest_revisions(self):
        nodes = self.made(2)
        member = ManagedEtcdMember(nodes[0])

        def fill(program):
            while program.put("small") < 361000:
                pass
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            list(pool.map(fill, [Program(member) for _ in range(16)]))
        program = Program(member)
        self.assertIn("header", member.ask("kv/range", key="AA==", revision=2))
        for _ in range(1100):
            program.ask("put", key=key("large"), value="AAAA" * 350000)
        eventually(lambda: "compacted" in str(member.ask("kv/range", key="AA==", revision=2)), 60, "it is cut")
        self.assertIn("header", member.ask("kv/range", key="AA==", revision=10000))
        self.assertConsecutiveFinal(nodes, 1)

    @pytest.mark.long
    def test_a_member_with_lower_revisions_gets_its_data_from_the_others(self):
        # Raise etcd's log level, so that the test can see when a compaction ends.
        self.stand_in("export ETCD_LOG_LEVEL=info", then_etcd=True)
        nodes = self.join_all([self.machine(1), self.machine(2), self.with_own_path(3)])
        for first in range(1, 16, 3):
            crash_in_compaction(ManagedEtcdMember(nodes[2]), ManagedEtcdMember(nodes[0]))
            with contextlib.suppress(AssertionError):
                nodes[2].wait_log("discarding the data of this node's etcd member: it has lower revisions", 25)
            self.wait_well(nodes)
            self.assertConsecutiveFinal(nodes, first)
            if "lower revisions than the others" in nodes[2].log():
                return
        self.skipTest("this version of etcd does not have the fault")


class StaticMember(Member):
    """A node whose peers are listed in tally.conf, with the tallyctl cluster helpers of JoiningNode."""

    begin, cluster, invite = JoiningNode.begin, JoiningNode.cluster, JoiningNode.invite
    problems, wait_problem = JoiningNode.problems, JoiningNode.wait_problem
    explained, listed, hear = JoiningNode.explained, JoiningNode.listed, JoiningNode.hear
    hear_final, fastagi_lines = JoiningNode.hear_final, LONG_ANSWER_TIME


@pytest.mark.full_suite
class Adoption(JoinTest):
    def start_static_cluster(self, etcd):
        nodes = [StaticMember(os.path.join(self.folder, name), name, more=f"[etcd]\nendpoint = {etcd.url}")
                 for name in "abc"]
        self.nodes += nodes
        for number, node in enumerate(nodes, 1):
            node.peer_host = node.listen_host = f"127.0.0.{number}"
            node.peer_port = self.peer_port
        for node in nodes:
            node.knows(*nodes).launch()
        self.wait_final(nodes)
        return nodes

    def wait_final(self, nodes):
        for node in nodes:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 60, f"{node.name} gives FINAL numbers")

    def test_a_static_cluster_is_adopted_without_downtime(self):
        etcd = Etcd(os.path.join(self.folder, "etcd")).start()
        self.addCleanup(etcd.kill)
        nodes = self.start_static_cluster(etcd)
        self.assertConsecutiveFinal(nodes, 1)
        self.assertIn("tallyctl cluster adopt", nodes[0].cluster("invite", code=1))
        masters = [node.master.pid for node in nodes]
        with Load(nodes, args=FINAL_WAIT) as load:
            nodes[0].cluster("adopt")
            self.assertRegex(nodes[0].cluster("invite", code=1), "[bc] is still configured statically")
            self.assertEqual(nodes[1].listed(), {}, "a node takes no list that it was not asked to")
            for node in nodes[1:]:
                node.cluster("adopt")
            self.wait_well(nodes)
            self.assertTrue(all(answer.is_final for answer in list(load.answers)))
            for node in nodes:
                node.more = ""
                node.knows().reload()
            eventually(lambda: all(node.status()["nodes"]["runs_etcd"] for node in nodes), 20, "they have reloaded")
            self.wait_well(nodes)
            etcd.kill()
            load.wait_more()
        self.assertFinalsUnique(load)
        self.assertNotIn(None, [answer.number for answer in load.answers])
        self.assertEqual([node.master.pid for node in nodes if node.master.poll() is None], masters)
        fourth = self.machine(4)
        fourth.join(nodes[1].invite()[0])
        self.assertConsecutiveFinal([*nodes, fourth], 4)
        self.assertEqual(fourth.total("load"), len(load.answers))

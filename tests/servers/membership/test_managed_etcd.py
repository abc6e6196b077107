"""Tests that the etcd that Tally runs follows the list of nodes, and that its members are repaired and maintained."""

import base64
import contextlib
import json
import os
import re
import shutil
import signal
import time

import pytest

from support.harness import eventually, run, seconds
from support.joined_cluster import JoinTest, Load, ManagedEtcdMember, finish

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


def b64(text):
    return base64.b64encode(text.encode()).decode()


def voters(node):
    """Return the addresses of etcd's voters according to the node's member, or None if it does not respond."""
    try:
        members = ManagedEtcdMember(node).ask("cluster/member/list").get("members", [])
    except OSError:
        return None
    return sorted(member["peerURLs"][0].split("/")[2].split(":")[0]
                  for member in members if not member.get("isLearner"))


def find_pid(node, pattern):
    return next((pid for pid, title in node.tree().items() if re.search(pattern, title)), None)


@contextlib.contextmanager
def stopped(pids):
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


class Voters(JoinTest):
    def made_in_order(self, count):
        nodes = self.made(2)
        for number in range(3, count + 1):
            nodes.append(self.machine(number))
            nodes[-1].join(nodes[0].invite()[0])
        self.wait_well(nodes)
        return nodes

    def wait_voters(self, nodes):
        eventually(lambda: voters(nodes[0]) == [node.address for node in nodes], 60, "etcd has the wanted voters")

    def test_three_nodes_that_become_two_keep_one_voter_and_survive_the_loss_of_the_second(self):
        first, second, third = self.made_in_order(3)
        done = first.ctl("--json", "cluster", "remove", third.name)
        self.assertEqual(json.loads(done.stdout), {"removed": [third.name]})
        self.assertIn("Wait a minute before you stop", done.stderr)
        third.wait_problem("wait a minute.*then stop it.*only this node has")
        self.wait_voters([first])
        self.wait_well([first, second])
        self.assertConsecutiveFinal([first, second], 1)
        second.kill()
        self.assertConsecutiveFinal([first], 3)
        self.assertNotIn("bootstrapping etcd again", first.log())

    @pytest.mark.full_suite
    def test_status_is_not_ok_until_the_second_of_the_remaining_pair_has_lost_its_vote(self):
        first, second, third = self.made_in_order(3)
        third.kill()
        with stopped([find_pid(first, "warden"), find_pid(second, "warden")]):
            first.cluster("remove", third.name, "--force")
            # On a slow machine, the report of the stopped warden may have expired by now.
            first.wait_problem("the etcd member on n2 has not left yet|n2 has not reported whether it runs")
        self.wait_well([first, second])
        self.assertEqual(voters(first), [first.address])

    @pytest.mark.full_suite
    def test_status_is_not_ok_while_a_surplus_voter_cannot_check_its_member(self):
        first, second, third = self.made_in_order(3)
        third.kill()
        roots = second.file("etcd", "roots.pem")
        with stopped([find_pid(first, "warden")]):
            # As on a full disk, the node cannot write the certificates for the new list, which its warden waits for.
            os.mkdir(roots + ".new")
            first.cluster("remove", third.name)
            first.wait_problem("n2 has not reported whether it runs an etcd member")
            os.rmdir(roots + ".new")
        self.wait_well([first, second])
        self.assertEqual(voters(first), [first.address])

    @pytest.mark.full_suite
    def test_a_hung_warden_is_reported_and_does_not_hold_up_the_advised_restart(self):
        first, second = self.made(2)
        warden = find_pid(first, "warden")
        with stopped([find_pid(second, "warden")]):
            os.kill(warden, signal.SIGSTOP)
            second.wait_problem(r"member on n1 is not ready \(unknown\).*systemctl restart tally")
            first.master.send_signal(signal.SIGTERM)
            first.wait_log(rf"warden \(pid {warden}\) did not exit in time: killing it", 30)
            self.assertEqual(first.master.wait(seconds(20)), 0)
            # A hung warden on a node without a member must not hold up repairs.
            shutil.rmtree(first.file("etcd"))
            first.start().wait_log("bootstrapping etcd again", 30)
        self.wait_well([first, second])

    @pytest.mark.full_suite
    def test_further_reloads_do_not_postpone_the_end_of_a_hung_warden(self):
        first, second = self.made(2)
        os.kill(find_pid(first, "warden"), signal.SIGSTOP)
        for reload in range(1, 11):
            # A new join-wait restarts the state process and the warden.
            first.node_settings = f"join-wait = {30 + reload}s"
            first.write_conf()
            first.master.send_signal(signal.SIGHUP)
            time.sleep(3)  # The timing is under test: each reload comes well within the 10 s of the previous one.
            if "did not exit in time: killing it" in first.log():
                break
        else:
            self.fail("the warden outlived 30 s of reloads")
        self.wait_well([first, second])

    @pytest.mark.full_suite
    def test_a_live_and_a_dead_voter_are_removed_together_without_losing_the_quorum(self):
        first, *others = self.made_in_order(3)
        # The warden considers the members in the order of etcd's list.
        members = ManagedEtcdMember(first).ask("cluster/member/list")["members"]
        urls = " ".join(member["peerURLs"][0] for member in members)
        live, dead = sorted(others, key=lambda node: urls.index(f"//{node.address}:"))
        dead.kill()
        self.assertIn("Wait a minute before you stop", first.cluster("remove", live.name, dead.name))
        self.wait_voters([first])
        self.wait_well([first])
        self.assertEqual(re.findall(r"etcd member at https://(.*):\d+ was removed", first.log()),
                         [dead.address, live.address])

    @pytest.mark.full_suite
    def test_remove_warns_if_the_member_of_a_connected_voter_does_not_work(self):
        first, second, third = self.made_in_order(3)
        with stopped([third.etcd_pid()]):
            eventually(lambda: first.listed()["n3"]["etcd"] == "starts", 30, "the member is reported")
            self.assertIn("may cost etcd its quorum, because n3 ", first.cluster("remove", second.name))

    @pytest.mark.long
    @pytest.mark.full_suite
    def test_the_last_voter_resumes_although_it_is_killed_right_after_it_removed_the_other(self):
        # SIGTERM ends only this shell, so that etcd is killed without flushing its log.
        self.stand_in('[ "$1$CHILD" ] || { CHILD=1 /usr/bin/setpriv --pdeathsig KILL "$0"; exit; }',
                      then_etcd=True)
        first, second, third = self.join_all([self.with_own_path(1), self.machine(2), self.machine(3)])
        wardens = [find_pid(first, "warden"), find_pid(second, "warden")]
        states, member = [first.state_pid(), second.state_pid()], ManagedEtcdMember(first)
        # Any write to etcd would sync the removal, so the wardens act only once the state processes are stopped.
        with stopped(wardens):
            first.cluster("remove", third.name)
            eventually(lambda: third.name not in second.listed(), 30, "the second node knows of the removal")
            for pid in states:
                os.kill(pid, signal.SIGSTOP)

        def has_elected_itself():
            with contextlib.suppress(OSError):
                return first.etcd_pid() != member.pid and "leader" in member.ask("maintenance/status")
            return False
        with stopped(states):
            self.wait_voters([first])
            eventually(has_elected_itself, 60, "the member has restarted and elected itself")
        self.wait_well([first, second])

    @pytest.mark.long
    @pytest.mark.full_suite
    def test_two_of_three_resume_after_a_power_failure_with_no_call_since_a_promotion(self):
        nodes = self.made()
        self.assertConsecutiveFinal(nodes, 1)
        nodes[1].kill()
        shutil.rmtree(nodes[1].file("etcd"))
        nodes[1].start()
        nodes[1].wait_log("(?s)it has lost its data.*to join the others", 60)
        self.wait_well(nodes)
        for node in nodes:
            node.signal_all(signal.SIGSTOP)
        for node in nodes:
            node.kill()
        for node in nodes[1:]:
            node.start()
        eventually(lambda: nodes[1].hear()[1] == "FINAL", 60, "two members elect a leader")

    @pytest.mark.long
    @pytest.mark.full_suite
    def test_the_failures_of_a_former_member_do_not_fail_a_later_join(self):
        broken = os.path.join(self.folder, "broken")
        self.stand_in(f'[ "$1" = --version ] || {{ [ ! -e {broken} ] && /bin/sleep 3; }} || exit 1', then_etcd=True)
        first, second, third = self.join_all([self.machine(1), self.machine(2), self.with_own_path(3)])
        pid = third.etcd_pid()
        with open(broken, "w", encoding="ascii"):
            os.kill(pid, signal.SIGKILL)
        eventually(lambda: first.listed()["n3"]["etcd"] == "fails", 60, "the member keeps exiting")
        first.cluster("remove", second.name)
        eventually(lambda: first.listed()["n3"]["etcd"] == "none", 60, "a pair needs no second member")
        os.remove(broken)
        self.assertIn("Numbers are FINAL", self.machine(4).join(first.invite()[0]))

    @pytest.mark.full_suite
    def test_a_node_reaches_its_own_member_where_that_listens(self):
        first, second = self.made(2)
        first.cluster("remove", second.name)
        first.stop()
        # As behind NAT, nothing on this machine listens at the node's address in the list.
        first.address = "127.0.0.9"
        first.write_conf()
        first.start()
        self.assertEqual(first.hear("hits", "wait=20s"), (1, "FINAL"))
        eventually(lambda: first.listed()["n1"]["etcd"] == "works", 30, "the warden reaches the member")

    @pytest.mark.long
    @pytest.mark.full_suite
    def test_a_removed_voter_stays_until_another_has_replaced_it(self):
        first, second, third, fourth = self.made_in_order(4)
        third.kill()
        second.cluster("remove", first.name)
        self.wait_voters([second, third, fourth])
        eventually(lambda: fourth.hear()[1] == "FINAL", 30, "two of three voters give numbers")

    @pytest.mark.long
    @pytest.mark.full_suite
    def test_a_restart_lock_that_is_never_released_does_not_keep_a_removed_node_trusted(self):
        *members, fourth = self.made_in_order(4)
        pids = [node.etcd_pid() for node in members]
        ManagedEtcdMember(members[0]).ask("kv/put", key=b64("/tally-turn"))
        members[0].cluster("remove", fourth.name)
        eventually(lambda: not {node.etcd_pid() for node in members} & set(pids), 60, "all members have restarted")
        self.wait_well(members)

    @pytest.mark.long
    @pytest.mark.full_suite
    def test_a_member_from_an_image_of_the_pair_is_replaced_without_harming_the_others(self):
        first, second = self.made(2)
        image = os.path.join(self.folder, "image")
        first.stop()
        shutil.copytree(first.file("etcd"), image)
        first.start()
        third = self.machine(3)
        third.join(first.invite()[0])
        self.wait_well([first, second, third])
        pids = [second.etcd_pid(), third.etcd_pid()]
        first.stop()
        shutil.rmtree(first.file("etcd"))
        shutil.copytree(image, first.file("etcd"))
        first.start().wait_log("its data is from before the other members joined", 30)
        self.wait_well([first, second, third])
        self.assertEqual([second.etcd_pid(), third.etcd_pid()], pids)


@pytest.mark.full_suite
class ImageOfAJoin(JoinTest):
    """The only voter returns to an image from when the second node's member was a learner, whose log is then ahead."""

    def take_image(self):
        # The warden does not notice when this loop restarts etcd, as it does not notice a return to a memory snapshot.
        self.stand_in('[ "$1$CHILD" ] || while :; do CHILD=1 /usr/bin/setpriv --pdeathsig KILL "$0"; done',
                      then_etcd=True)
        first, second = self.join_all([self.with_own_path(1), self.machine(2)])
        third, pid = self.machine(3, start=False), find_pid(first, "^etcd/")
        third.env = {**os.environ, "PATH": os.path.join(self.folder, "later")}
        with stopped([find_pid(second, "warden")]):
            joining = third.start().begin("join", first.invite()[0], "--no-install")
            self.addCleanup(finish, joining, None)
            self.addCleanup(joining.kill)
            eventually(lambda: find_pid(first, "^etcd/") not in (pid, None), 30, "the member restarts")
            eventually(lambda: first.listed()["n1"]["etcd"] == "works", 30, "the member accepts peers")
            os.kill(find_pid(first, "warden"), signal.SIGSTOP)
        eventually(lambda: second.listed()["n2"]["etcd"] == "learns", 30, "the learner runs")
        with stopped([find_pid(first, "^etcd/")]):
            run("cp", "-a", "--sparse=always", first.file("etcd"), os.path.join(self.folder, "image"))
        self.assertConsecutiveFinal([first] * 20, 1)
        return first, second, third

    def restore_image(self, node):
        shutil.rmtree(node.file("etcd"))
        os.rename(os.path.join(self.folder, "image"), node.file("etcd"))

    def assertRecovers(self, nodes):
        os.symlink("bin", os.path.join(self.folder, "later"))
        self.wait_well(nodes)
        with Load(nodes) as load:
            eventually(lambda: len(load.answers) > 100, 30, "calls go on")
        self.assertAllFinal(load, "etcd commits")
        self.assertConsecutiveFinal(nodes, 21)

    @pytest.mark.long
    def test_after_a_start_on_a_disk_image_the_learner_joins_again(self):
        first, *others = self.take_image()
        first.kill()
        self.restore_image(first)
        self.assertRecovers([first.start(), *others])
        self.assertNotIn("bootstrapping etcd again", first.log())

    @pytest.mark.long
    def test_after_a_return_to_a_memory_snapshot_the_stalled_etcd_is_reinitialized(self):
        first, *others = self.take_image()
        with stopped([find_pid(first, "^/bin/sh")]):
            os.kill(find_pid(first, "^etcd/"), signal.SIGKILL)
            self.restore_image(first)
        os.kill(find_pid(first, "warden"), signal.SIGCONT)
        first.wait_log("was promoted to voter", 30)
        with Load([first]):
            first.wait_log("bootstrapping etcd again on this node: it has a leader, but does not commit", 150)
        self.assertRecovers([first, *others])


@pytest.mark.full_suite
class FirstOfAPair(JoinTest):
    def test_it_stays_final_without_the_second_after_a_crash_or_restart_but_not_on_an_old_image(self):
        first, second = self.machine(1, start=False), self.machine(2)
        runtime, image = os.path.join(self.folder, "run"), os.path.join(self.folder, "image")
        os.mkdir(runtime)
        first.env = {**(first.env or os.environ), "RUNTIME_DIRECTORY": runtime}
        self.join_all([first.start(), second])
        self.assertConsecutiveFinal([first], 1)
        second.kill()
        crashed = first.state_pid()
        os.kill(crashed, signal.SIGKILL)
        eventually(lambda: first.status()["numbers"] == "FINAL" and first.state_pid() != crashed, 30, "it recovers")
        self.assertConsecutiveFinal([first], 2)
        first.stop()
        first.start()
        eventually(lambda: first.status()["numbers"] == "FINAL", 30, "it recovers")
        self.assertConsecutiveFinal([first], 3)
        # This image is of the current run, so only the length of its log gives it away.
        first.signal_all(signal.SIGSTOP)
        run("cp", "-a", "--sparse=always", first.state, image)
        first.signal_all(signal.SIGCONT)
        self.assertConsecutiveFinal([first], 4)
        first.stop()
        shutil.rmtree(first.state)
        os.rename(image, first.state)
        for _ in range(2):
            self.assertTrue(first.start().status()["nodes"]["unverified"])
            self.assertEqual(first.hear("hits", "wait=0s")[1], "PROVISIONAL")
            first.stop()


@pytest.mark.full_suite
class Maintenance(JoinTest):
    @pytest.mark.long
    def test_a_mostly_empty_database_is_defragmented(self):
        nodes = self.made(2)
        member = ManagedEtcdMember(nodes[0])
        for _ in range(80):
            member.ask("kv/put", key=b64("large"), value="AAAA" * 350000)
        revision = member.ask("kv/deleterange", key=b64("large"))["header"]["revision"]
        member.ask("kv/compaction", revision=revision, physical=True)
        # etcd counts pages as free only after later writes.
        eventually(lambda: nodes[0].hear() and "defragmented etcd's database" in nodes[0].log(), 60, "it is done")
        self.assertLess(int(member.ask("maintenance/status")["dbSize"]), 8 << 20)
        self.assertEqual(nodes[1].hear()[1], "FINAL")
        connection = member.connect()
        self.addCleanup(connection.close)
        connection.request("GET", "/metrics")
        leases = dict(re.findall(r'lease_ttl_total_bucket{le="(\d+)"} (\d+)', connection.getresponse().read().decode()))
        self.assertGreater(int(leases["256"]), int(leases["128"]), "the lock outlasts the request's timeout of 120 s")

    @pytest.mark.long
    def test_a_new_voter_with_a_small_disk_does_not_make_etcd_full(self):
        disk = self.small_disk(420 << 20)
        nodes = self.made(2) + [self.machine(3, start=False)]
        member = ManagedEtcdMember(nodes[0])
        for key in range(110):
            member.ask("kv/put", key=b64(str(key)), value="AAAA" * 350000)
        nodes[2].state, filler = os.path.join(disk, "state"), os.path.join(disk, "filler")
        nodes[2].write_conf()
        run("fallocate", "-l", "150M", filler)
        nodes[2].start().join(nodes[0].invite()[0], code=None)
        nodes[2].wait_problem(r"it needs 3\d\d MiB of free disk space")
        os.remove(filler)
        eventually(lambda: nodes[2].listed()["n3"]["etcd"] == "works", 60, "the member has caught up")
        for node in nodes:
            self.assertEqual(node.hear("hits", "wait=20s")[1], "FINAL")
        self.assertEqual(member.ask("maintenance/alarm").get("alarms"), None)
        self.assertNotIn("bootstrapping etcd again", nodes[0].log())

    @pytest.mark.long
    def test_a_new_etcd_is_not_started_on_data_that_it_cannot_upgrade(self):
        self.stand_in("", then_etcd=True)
        nodes = self.join_all([self.with_own_path(1), self.machine(2)])
        self.assertConsecutiveFinal(nodes, 1)
        self.stand_in('[ "$1" != --version ] || { echo etcd Version: 3.7.0; exit; }', then_etcd=True)
        nodes[0].wait_log("the installed etcd cannot take over data of the previous version", 30)
        nodes[0].wait_log("bootstrapping etcd again", 30)

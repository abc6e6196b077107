"""Tests that counts are neither lost nor doubled, and FINAL numbers not repeated, when a cluster's membership changes:
removals, rejoins, old images and restores."""

import os
import shutil
import signal
import subprocess

import pytest

from support.harness import AGICALL, TALLYCTL, eventually, run, seconds
from support.joined_cluster import JoinTest, Load, finish, run_on, without_progress
from support.netns import Net

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


def count_alone(node, times):
    for _ in range(times):
        assert node.hear("hits", "wait=0s")[0] is not None


def discard_roster(node):
    """Make a stopped member run alone, as its error message advises if the file nodes is lost."""
    for name in ("nodes", "admissions"):
        os.remove(node.file(name))
    shutil.rmtree(node.file("etcd"))


class MembershipTest(JoinTest):
    def wait_total(self, nodes, total):
        for node in nodes:
            eventually(lambda n=node: n.total("hits") == total, 30, f"{node.name} has the total {total}")

    def pair(self):
        """Return a cluster of two nodes in which each has counted once."""
        nodes = self.made(2)
        self.assertConsecutiveFinal(nodes, 1)
        self.wait_total(nodes, 2)
        return nodes

    def restored_from(self, node, number, skip=10):
        """Return a new machine on which a backup of `node` was restored with a new key."""
        backup, restored = os.path.join(self.folder, f"for-{number}"), self.machine(number, start=False)
        node.ctl("backup", backup)
        restored.node_settings = "join-wait = 1s"
        restored.write_conf()
        restored.ctl("restore", backup, "--new-key", "--skip", str(skip))
        return restored.start()


class Removal(MembershipTest):
    @pytest.mark.full_suite
    def test_an_interrupted_removal_leaves_a_member_that_counts_again(self):
        nodes = self.made(2)
        first, second = nodes
        self.assertConsecutiveFinal(nodes, 1)
        # A stopped state process keeps its connections, so the node is neither drained nor known to be unreachable.
        state = second.state_pid()
        os.kill(state, signal.SIGSTOP)
        removal = first.begin("remove", "n2")
        self.assertIn("Waiting for the handover", removal.stdout.readline())
        self.assertIn("n2", first.listed())
        removal.kill()
        finish(removal, None)
        os.kill(state, signal.SIGCONT)
        second.wait_log("this node was not removed: counting again", 30)
        self.wait_well(nodes)
        self.assertConsecutiveFinal(nodes, 3)
        self.assertEqual(without_progress(first.cluster("remove", "n2")),
                         "n2 is no longer in the cluster. This node has the cluster's history from the beginning.")
        self.assertEqual(first.total("hits"), 4)

    def test_a_removed_node_delivers_its_counts_and_notes_only_with_an_invitation(self):
        first, second = self.pair()
        first.stop()
        count_alone(second, 5)
        second.ctl("remember", "seen=yes")
        second.stop()
        self.assertRegex(first.start().cluster("remove", "n2"), "n2 has been unreachable .* only on its own disk")
        # Until etcd has restarted without its certificate, the removed node could still number its counts.
        first.wait_log("after a change to the member list", 30)
        second.start().wait_problem("was removed from its cluster.*join --add")
        self.assertNotIn("nodes must store a count", second.ctl("status", check=False).stdout)
        self.wait_well([first])
        self.assertEqual(first.hear_final(), (3, "FINAL"))
        invitation, = first.invite()
        self.assertIn("--add delivers", second.join(invitation, code=1))
        self.assertIn("It has kept its log", second.join(invitation, "--add"))
        self.wait_total([first, second], 8)
        self.assertEqual(first.ctl("recall", "seen").stdout, "yes\n")
        self.assertConsecutiveFinal([first, second], 9)
        second.stop()
        self.wait_well([first, second.start()])
        for node in (first, second):
            node.ctl("verify")

    @pytest.mark.full_suite
    def test_a_second_removal_says_that_it_changes_nothing(self):
        first, _ = self.made(2)
        self.assertNotIn("already removed", first.cluster("remove", "n2"))
        self.assertIn("n2 was already removed", first.cluster("remove", "n2"))

    @pytest.mark.full_suite
    def test_join_fails_if_the_node_learns_of_its_removal_while_the_command_waits(self):
        first, second, third = self.made(3)
        for node in (second, third):
            node.stop()
        first.cluster("remove", "n3", "--force")
        first.stop()
        invitation, = second.start().invite()
        joining = third.start().begin("join", invitation, "--no-install", "--add")
        self.assertIn("has joined", joining.stdout.readline())
        first.start()
        self.assertIn("this node was removed", finish(joining, 1))

    def undo_removal_by_restore(self):
        """Return a stopped pair whose first node has forgotten that it removed the second."""
        first, second = self.pair()
        backup = os.path.join(self.folder, "backup")
        first.ctl("backup", "--with-key", backup)
        self.assertConsecutiveFinal([second], 3)
        first.cluster("remove", "n2")
        second.wait_problem("was removed from its cluster.*join --add")
        for node in (first, second):
            node.stop()
        shutil.rmtree(first.state)
        first.ctl("restore", backup, "--skip", "0")
        first.node_settings = "join-wait = 1s"  # The only peer in its backup is gone, so it would wait in vain.
        first.write_conf()
        return first, second

    @pytest.mark.full_suite
    def test_a_removed_node_rejoins_from_its_old_address_although_a_restore_has_undone_its_removal(self):
        first, second = self.undo_removal_by_restore()
        invitation, = first.start().invite()
        self.assertIn("tallyctl cluster remove n2", second.start().join(invitation, "--add", code=1))
        first.cluster("remove", "n2")
        self.assertIn("Numbers are FINAL", second.join(invitation, "--add"))
        self.assertConsecutiveFinal([first, second], 4)

    @pytest.mark.full_suite
    def test_a_removed_node_rejoins_from_a_new_address_although_a_restore_has_undone_its_removal(self):
        first, second = self.undo_removal_by_restore()
        second.address = "127.0.0.3"
        second.write_conf()
        invitation, = first.start().invite()
        self.assertIn("Numbers are FINAL", second.start().join(invitation, "--add"))
        self.assertEqual(list(first.listed()), ["n1", "n2-2"])
        self.assertConsecutiveFinal([first, second], 4)

    @pytest.mark.full_suite
    def test_final_numbers_continue_above_delivered_counts_once_all_nodes_are_up(self):
        nodes = first, second, third = self.made(3)
        self.assertConsecutiveFinal(nodes, 1)
        self.wait_total(nodes, 3)
        for node in (first, second):
            node.stop()
        count_alone(third, 5)
        third.stop()
        second.start()
        first.start().cluster("remove", "n3", "--force")
        self.wait_well([first, second])
        self.assertConsecutiveFinal([first], 4)
        second.stop()
        with third.start().begin("join", first.invite()[0], "--add", "--no-install") as join:
            try:
                self.wait_total([first], 9)
            finally:
                join.kill()
        second.start()
        eventually(lambda: third.status()["nodes"]["to_renumber"] is False, 60, "a new epoch has opened")
        # An etcd that is replaying its log may give a rejoining member its former id. That is repaired after a minute.
        self.wait_well(nodes, 150)
        self.assertConsecutiveFinal(nodes, 10)

    def remove_on_a_terminal(self, node, name, answer):
        terminal, device = os.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, device)
        os.write(terminal, answer)
        return subprocess.run([TALLYCTL, "-c", node.conf, "cluster", "remove", name], stdin=device, stderr=device,
                              stdout=subprocess.DEVNULL, timeout=seconds(30), check=False).returncode

    @pytest.mark.full_suite
    def test_on_a_terminal_an_unreachable_node_is_removed_only_after_confirmation(self):
        first, second = self.made(2)
        second.kill()
        for answer, code in ((b"\n", 1), (b"y\n", 0)):
            self.assertIn("n2", first.listed())
            self.assertEqual(self.remove_on_a_terminal(first, "n2", answer), code)
        self.assertNotIn("n2", first.listed())

    @pytest.mark.full_suite
    def test_removing_a_working_voter_while_another_is_down_warns_of_the_quorum(self):
        first, _, third = self.made()
        third.kill()
        eventually(lambda: not first.listed()["n3"]["connected"], 30, "the node is missed")
        self.assertEqual(self.remove_on_a_terminal(first, "n2", b"\n"), 1)
        self.assertRegex(first.cluster("remove", "n2"),
                         "may cost etcd its quorum, because n3 .*n2 is no longer in the cluster.*Wait a minute")

    @pytest.mark.full_suite
    def test_a_removal_that_leaves_fewer_nodes_than_copies_warns(self):
        first, second, _ = nodes = self.made()
        first.node_settings = "copies = 2"
        first.write_conf()
        first.stop()
        first.start()
        self.wait_well(nodes)
        self.assertNotIn("copies", first.cluster("remove", "n3"))
        self.wait_well([first, second])
        self.assertEqual(self.remove_on_a_terminal(first, "n2", b"\n"), 1)
        self.assertRegex(first.cluster("remove", "n2"), "copies = 2, but this removal leaves 1 node.*n2 is no longer")
        self.assertNotIn("copies = 18", second.log())


@pytest.mark.full_suite
class SlowLine(MembershipTest):
    def test_remove_waits_for_a_slow_handover_and_refuses_to_lose_the_rest(self):
        self.net = Net(2)
        self.addCleanup(self.net.close)
        first, second = self.join_all([self.machine(host.number + 1, host=host) for host in self.net.hosts])
        second.stop()
        before, total = first.status()["log"]["end"], 4000
        self.assertEqual(run_on(first, AGICALL, "--load", "--calls", str(total), "--concurrency", "16", "--expect",
                                "close", first.url("count"), "hits").returncode, 0)
        self.net.link(first.host, second.host, rate=(first.status()["log"]["end"] - before) // 12)
        removal = second.start().begin("remove", "n1")
        self.assertRegex(next(line for line in removal.stdout if "no response" not in line), "blocks? left")
        self.net.isolate(first.host)
        self.assertRegex(finish(removal, 1), r"n1 holds \d+ blocks .* nothing was removed.*--force")
        self.net.link(first.host, second.host, cut=False, rate=0)
        eventually(lambda: second.listed()["n1"]["connected"], 30, "they are connected again")
        second.cluster("remove", "n1")
        self.assertEqual(second.total("hits"), total)

    def test_remove_does_not_wait_for_the_blocks_of_a_busy_node_that_stays(self):
        self.net = Net(3)
        self.addCleanup(self.net.close)
        first, busy, leaving = self.join_all([self.machine(host.number + 1, host=host) for host in self.net.hosts])
        self.assertConsecutiveFinal([leaving], 1)
        self.net.way(busy.host, first.host, delay=0.4)
        with Load([first, busy], args=["wait=0s"]):
            self.assertIn("n3 is no longer in the cluster", first.cluster("remove", "n3"))
        self.assertEqual(first.total("hits"), 1)


class Adding(MembershipTest):
    def test_two_nodes_of_one_cluster_add_their_common_counts_once_and_each_its_own(self):
        old = self.pair()
        for node in old:
            node.stop()
        for node, times in zip(old, (3, 4)):
            count_alone(node.start(), times)
            node.ctl("checkpoint")
            node.stop()
        # Keep the two apart, as a partition would, by giving each a wrong address for the other.
        for node, other in (old, reversed(old)):
            with open(node.file("nodes"), "r+", encoding="ascii") as file:
                text = file.read().replace(f" {other.address}:", " 127.0.0.9:")
                file.seek(0)
                file.write(text)
        new = self.machine(3)
        new.hear()
        joins = [node.start().begin("join", token, "--add", "--no-install") for node, token in zip(old, new.invite(2))]
        for join in joins:
            self.assertIn("were added", finish(join))
        self.wait_total([new, *old], 1 + 2 + 3 + 4)

    @pytest.mark.long
    def test_a_voter_who_was_counted_on_both_sides_of_a_partition_is_added_once(self):
        def vote(node, song, voter):
            self.assertIsNotNone(node.hear(song, f"once={voter}", "vote=final", "wait=0s")[0])

        def results(node):
            return [node.total(song) for song in ("song-1", "song-2")]

        first, second = self.pair()
        vote(second, "song-2", "early")
        eventually(lambda: results(first) == [0, 1], 30, "the first vote is replicated")
        first.stop()
        vote(second, "song-2", "twice")
        second.stop()
        vote(first.start(), "song-1", "twice")
        copy = self.restored_from(first, 3, skip=0)
        self.wait_well([first, second.start()])
        vote(second, "song-1", "late")
        eventually(lambda: results(first) == results(second) and sum(results(first)) == 3, 30, "each voter counts once")
        new = self.machine(4)
        for node in (copy, second):
            node.join(new.invite()[0], "--add")
        eventually(lambda: results(new) == results(first), 30, "the new cluster has the results of the old one")

    @pytest.mark.long
    def test_join_adds_its_counts_while_a_member_is_down(self):
        first, second = self.made(2)
        second.stop()
        third = self.machine(3)
        count_alone(third, 3)
        self.assertIn("were added", third.join(first.invite()[0], "--add", code=None))
        self.wait_total([first], 3)

    @pytest.mark.long
    def test_the_halves_of_a_split_cluster_merge_including_the_counts_of_a_node_that_only_one_knew(self):
        first, second = self.pair()
        first.stop()
        second.cluster("remove", "n1", "--force")
        third = self.machine(3)
        third.join(second.invite()[0])
        self.assertConsecutiveFinal([third, third, second], 3)
        self.wait_total([second], 5)
        for node in (third, second):
            node.stop()
        first.start().cluster("remove", "n2", "--force")
        self.wait_well([first])
        self.assertConsecutiveFinal([first], 3)
        second.start().join(first.invite()[0], "--add")
        self.wait_total([first, second], 6)
        self.assertConsecutiveFinal([first, second], 7)


@pytest.mark.full_suite
class Absence(MembershipTest):
    def test_a_node_that_has_installed_a_checkpoint_gives_final_numbers_and_can_remove_its_peer(self):
        first = self.machine(1, more="[log]\nsegment-size = 1m\nkeep-size = 0")
        oldest = first.file("log", "0000000000000001.log")
        count_alone(first, 2)
        self.assertTrue(os.path.exists(oldest))
        totals = os.path.join(self.folder, "totals.csv")
        for total in range(1, 7):
            with open(totals, "w", encoding="ascii") as file:
                file.writelines(f"{i:064},{total}\n" for i in range(6000))
            first.ctl("import", totals, "--yes")
            first.ctl("checkpoint")
        eventually(lambda: not os.path.exists(oldest), 10, "the log no longer has the first counts")
        second = self.machine(2)
        self.join_all([first, second])
        self.assertIn("installed a peer's checkpoint", second.log())
        self.assertConsecutiveFinal([first, second], 3)
        second.cluster("remove", "n1")
        self.wait_well([second])
        self.assertConsecutiveFinal([second], 5)

    def test_a_node_that_was_down_meets_a_node_whose_inviter_has_left(self):
        first, second = self.pair()
        second.stop()
        newer = self.machine(3)
        newer.join(first.invite()[0], code=None)
        # Without stored proofs of admission, the inviter must sign one when it starts.
        for node in (first, newer):
            node.stop()
            os.remove(node.file("admissions"))
        first.start()
        count_alone(newer.start(), 1)
        newer.cluster("remove", "n1")
        first.kill()
        second.start()
        self.wait_well([second, newer])
        self.assertConsecutiveFinal([second, newer], 4)
        self.assertNotIn("unknown node", second.log())

    def test_a_removed_node_that_knows_no_remaining_member_learns_of_its_removal(self):
        first, second = self.made(2)
        first.stop()
        second.cluster("remove", "n1", "--force")
        newer = self.machine(3)
        self.assertIn("has joined", newer.join(second.invite()[0], code=None))
        newer.cluster("remove", "n2")
        second.kill()
        first.start().wait_problem("was removed from its cluster.*join --add", 90)
        self.assertEqual(list(newer.listed()), ["n3"])

    def test_a_restored_node_proves_its_membership_to_an_inviter_that_was_restored_from_before_the_join(self):
        first, second = self.pair()
        backups = {first: os.path.join(self.folder, "of-first")}
        first.ctl("backup", "--with-key", backups[first])
        newer = self.machine(3)
        newer.join(first.invite()[0])
        second.kill()
        backups[newer] = os.path.join(self.folder, "of-newer")
        newer.ctl("backup", "--with-key", backups[newer])
        for node, backup in backups.items():
            node.kill()
            shutil.rmtree(node.state)
            node.ctl("restore", backup, "--skip", "0")
        for node in (first, newer):
            node.launch()
        eventually(lambda: "n3" in first.listed(), 30, "the inviter knows the node again")

    def test_a_node_rejoins_an_inviter_that_forgot_it_before_it_got_its_proof_of_admission(self):
        first, second = self.pair()
        second.cluster("remove", "n1")
        first.kill()
        self.wait_well([second])
        image = os.path.join(self.folder, "image")
        second.stop()
        shutil.copytree(second.state, image, ignore=shutil.ignore_patterns("ipc"))
        newer = self.machine(3)
        newer.join(second.start().invite()[0])
        self.assertConsecutiveFinal([newer], 3)
        for node in (second, newer):
            node.stop()
        os.remove(newer.file("admissions"))
        shutil.rmtree(second.state)
        os.rename(image, second.state)
        second.start()
        newer.start().wait_problem("n2 at .* is reachable but does not respond.* join token there.* join TOKEN here")
        newer.join(second.invite()[0])
        self.wait_well([second, newer])
        self.wait_total([second, newer], 3)
        self.assertConsecutiveFinal([second, newer], 4)

    def test_an_old_image_of_the_first_of_a_pair_repeats_no_final_number(self):
        first, second = self.pair()
        image = os.path.join(self.folder, "image")
        first.stop()
        shutil.copytree(first.state, image, ignore=shutil.ignore_patterns("ipc"))
        self.wait_well([first.start(), second])
        self.assertConsecutiveFinal([first, second], 3)
        for node in (first, second):
            node.stop()
        shutil.rmtree(first.state)
        os.rename(image, first.state)
        first.start()
        eventually(lambda: first.listed()["n1"]["etcd"] == "works", 30, "the old etcd runs")
        self.assertEqual(first.hear("hits", "wait=2s"), (3, "PROVISIONAL"))
        first.wait_problem("no contact with n2, which this node must reach once .* cluster remove n2")
        self.assertIn("may issue duplicate numbers", first.cluster("invite", "--no-install"))
        self.wait_well([first, second.start()])
        self.assertConsecutiveFinal([first, second], 6)
        self.assertNotIn("warning", first.cluster("invite", "--no-install"))


@pytest.mark.full_suite
class NewKey(MembershipTest):
    def test_a_node_whose_log_has_former_keys_founds_a_cluster_and_a_copy_drops_its_counts(self):
        lost = self.machine(1)
        count_alone(lost, 1)
        founder = self.restored_from(self.restored_from(lost, 2), 3)
        copy = self.restored_from(founder, 4)
        self.assertIn("has joined", copy.join(founder.invite()[0], "--drop", code=None))
        self.wait_well([founder, copy])
        self.wait_total([founder, copy], 21)

    @pytest.mark.long
    def test_the_original_of_a_founder_keeps_its_key_if_another_node_completes_its_join_first(self):
        original = self.machine(1)
        count_alone(original, 1)
        founder, third = self.restored_from(original, 2), self.machine(3)
        tokens = founder.invite(2)
        # This directory keeps the admitted node from saving its roster, so its join stays pending.
        os.mkdir(original.file("entry.keep.new"))
        original.join(tokens[0], code=1)
        os.rmdir(original.file("entry.keep.new"))
        with third.begin("join", tokens[1], "--no-install") as join:
            eventually(lambda: third.listed().get("n2", {}).get("etcd"), 30, "the founder has sent its roster")
            self.assertNotIn("new key", original.join(tokens[0]))
            finish(join)
        self.wait_total([original, founder, third], 11)

    def test_a_copy_of_a_member_joins_beside_it(self):
        first, second = self.made(2)
        count_alone(second, 2)
        copy = self.restored_from(second, 3)
        invitation, = first.invite()
        self.assertIn("Use --add", copy.join(invitation, code=1))
        self.assertIn("has joined", copy.join(invitation, "--add", code=None))
        self.wait_well([first, second, copy])
        self.wait_total([first, second, copy], 12)


@pytest.mark.full_suite
class Files(MembershipTest):
    @pytest.mark.long
    def test_a_node_without_its_roster_founds_a_cluster_that_has_its_former_peers_counts_but_does_not_remove_them(self):
        first, second = self.machine(1), self.machine(2)
        count_alone(first, 1)
        self.assertConsecutiveFinal(self.join_all([first, second]), 2)
        third = self.machine(3)
        third.join(first.invite()[0])
        self.assertConsecutiveFinal([third], 4)
        self.wait_total([second], 4)
        for node in (first, second, third):
            node.stop()
        discard_roster(second)
        nodes = self.join_all([second.start(), self.machine(4)])
        self.wait_total(nodes, 4)
        self.assertConsecutiveFinal(nodes, 5)
        offset = len(second.log())
        first.start()
        eventually(lambda: "does not authenticate" in second.log()[offset:], 90, "the former peer is ignored")
        self.assertFalse(first.status()["nodes"]["removed"])

    @pytest.mark.long
    def test_a_node_without_its_roster_removes_nobody_by_inviting_a_former_peer(self):
        nodes = first, second, third = [self.machine(number) for number in (1, 2, 3)]
        count_alone(first, 1)
        self.wait_total(self.join_all(nodes), 1)
        second.stop()
        discard_roster(second)
        third.join(second.start().invite()[0], code=None)
        self.wait_well(nodes, 120)
        self.assertConsecutiveFinal(nodes, 2)

    def test_a_member_needs_its_roster_and_the_last_one_is_restored_only_with_skip(self):
        first, second = self.pair()
        second.stop()
        os.remove(second.file("nodes"))
        self.assertIn("the file nodes is missing", second.refused()[1])
        shutil.copy(first.file("nodes"), second.state)
        # The copy names the other node as its owner, and this directory keeps the node from correcting that.
        os.mkdir(second.file("nodes.new"))
        second.launch().wait_log("nodes.new")
        second.kill()
        self.assertNotIn("recovered", second.log().rpartition("is missing")[2])
        os.rmdir(second.file("nodes.new"))
        self.wait_well([first, second.start()])
        backups = [os.path.join(self.folder, name) for name in ("of-two", "of-one")]
        first.ctl("backup", "--with-key", backups[0])
        first.cluster("remove", "n2")
        first.ctl("backup", "--with-key", backups[1])
        restores = [run(TALLYCTL, "-d", f"{backup}.restored", "restore", backup, check=False) for backup in backups]
        self.assertEqual([done.returncode for done in restores], [2, 2])
        self.assertEqual(["0 if a peer survives" in " ".join(done.stderr.split()) for done in restores], [True, False])

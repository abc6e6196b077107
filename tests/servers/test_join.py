"""tallyctl cluster invite and join: what people type, what they are told, and who stays out."""

import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import time
import unittest
import urllib.request

from etcd import Etcd
from harness import AGICALL, LONG, TALLYCTL, Caller, eventually, run
from joined_cluster import Joined, Load, finish, run_on
from netns import Net, tap


def text_of(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


class Joining(Joined):
    def test_two_machines_of_one_name_join_at_the_same_moment_and_no_tally_conf_changes(self):
        nodes = [self.machine(number, "debian") for number in (1, 2, 3)]
        before = [text_of(node.conf) for node in nodes]
        self.assertIn("in no cluster", nodes[0].cluster())
        self.join_all(nodes)
        self.assertCountOn(nodes, 1)
        self.assertEqual([text_of(node.conf) for node in nodes], before)
        self.assertEqual(sorted(nodes[2].listed()), ["debian", "debian-2", "debian-3"])
        for node in nodes:
            said = run(AGICALL, node.url("count"), "names").stdout
            self.assertIn(f"TALLY_NODE={node.status()['node']}", said.split())
        self.assertRegex(nodes[0].cluster(), r"debian-3 127\.0\.0\.[23]:\d+ connected FINAL works debian")

    def test_the_first_node_s_numbers_go_on_and_its_calls_notice_nothing(self):
        first, counts = self.machine(1), 1000000 if LONG else 3000
        run(AGICALL, "--load", "--calls", str(counts), "--concurrency", "64", "--expect", "close", first.url("count"),
            "load", limit=600)
        with Load([first]) as load, Caller(first, "hits", limit=120) as waiting:
            waiting.expect("ANSWER")
            nodes = self.join_all([first, self.machine(2), self.machine(3)])
            load.wait_more()
            waiting.reply()
            waiting.expect("STREAM FILE .*")
            waiting.reply()
            waiting.expect("SAY NUMBER 1 .*")
        self.assertNoneTwice(load)
        self.assertEqual(min(self.finals), counts + 1)
        self.assertEqual([answer for answer in load.answers if answer.number is None], [])
        total = counts + len(load.answers)
        self.assertEqual(nodes[2].hear("load"), (total + 1, "FINAL"))
        for node in nodes:
            eventually(lambda n=node: n.total("load") == total + 1, 20, "each call is counted once")

    def test_a_node_that_has_counted_is_asked_and_its_totals_are_added_once_or_dropped(self):
        first, adds, drops = (self.machine(number) for number in (1, 2, 3))
        for node in (first, adds, adds, drops):
            node.hear()
        adds.ctl("set", "large", "5000000000", "--reason", "test")
        words = first.invite(2)
        self.assertRegex(adds.join(words[0], code=1), "has counted 5000000002 by itself, in 2 counters.*--add.*--drop")
        self.assertEqual((first.listed(), adds.hear()), ({}, (3, "FINAL")))
        self.assertIn("It had counted 5000000003 in 2 counters: that was added.", adds.join(words[0], "--add"))
        # As if it had been killed before it took the mark away.
        with open(adds.file("old", "to-add"), "w", encoding="ascii"):
            pass
        adds.wait_problem("is not added yet")
        adds.join(words[0], "--add")
        self.assertNotIn("added", drops.join(words[1], "--drop"))
        self.assertCountOn([first, adds, drops], 5)
        self.assertEqual(drops.total("large"), 5000000000)
        self.assertEqual(run(TALLYCTL, "-d", drops.file("old"), "get", "hits").stdout, "1\n")

    def test_a_join_that_is_killed_at_any_moment_is_typed_again(self):
        first, second = self.machine(1), self.machine(2)
        first.hear()
        second.hear()
        word, = first.invite()
        signs = [lambda: "has used an invitation" in first.log(), lambda: "stopped, with all" in second.log(),
                 lambda: "is set aside" in second.log(), lambda: "has joined" in first.log()]
        for step in range(len(signs)):
            process = second.begin("join", word, "--add", "--no-install")
            end = time.monotonic() + 30
            # A node that was killed in the middle of a step may do the next one as it starts.
            while not any(sign() for sign in signs[step:]):
                self.assertLess(time.monotonic(), end)
            process.kill()
            second.kill()
            finish(process, None)
            second.start()
        self.assertIn("n2 has joined n1.", second.join(word, "--add"))
        self.assertCountOn([first, second], 3)
        self.assertEqual(sorted(first.listed()), ["n1", "n2"])

    def test_an_entry_that_a_crash_has_left_without_a_log_goes_on(self):
        first, second = self.made(2)
        state = second.state_pid()
        os.kill(state, signal.SIGSTOP)
        os.rename(second.file("nodes"), second.file("entry.drop"))
        shutil.rmtree(second.file("log"))
        os.kill(state, signal.SIGKILL)
        second.state_pid(other_than=state)
        eventually(lambda: second.status()["numbers"] == "FINAL", 30, "it is back")
        self.assertCountOn([first, second], 1)

    def test_a_damaged_list_is_named_and_that_of_another_node_takes_its_place(self):
        first, second = self.made(2)
        second.stop()
        text = text_of(second.file("nodes"))
        for damaged in (text[:-9], text.replace(first.status()["key"], "0" * 64)):
            with open(second.file("nodes"), "w", encoding="ascii") as file:
                file.write(damaged)
            self.assertIn("is damaged: copy it from another node", second.refused()[1])
        shutil.copy(first.file("nodes"), second.state)
        self.wait_well([first, second.start()])
        eventually(lambda: "TALLY_NODE=n2" in run(AGICALL, second.url("count"), "hits").stdout, 10, "it has its name")

    def test_a_machine_that_was_admitted_and_never_comes_costs_nothing_and_can_be_withdrawn(self):
        first, second = self.machine(1), self.machine(2)
        word, = first.invite()
        # It is admitted, and cannot note that.
        os.mkdir(second.file("entry.add.new"))
        self.assertIn("cannot write to its state directory", second.join(word, code=1))
        self.assertEqual((first.listed(), first.hear()), ({}, (1, "FINAL")))
        os.rmdir(second.file("entry.add.new"))
        first.cluster("remove", "n2")
        self.assertIn("this invitation has ended", second.join(word, code=1))

    def test_a_copied_machine_gets_a_new_key_and_is_asked_first_if_it_has_counts(self):
        first = self.machine(1)
        copies = [self.machine(number, start=False) for number in (2, 3)]
        for copy in copies:
            first.stop()
            shutil.copytree(first.state, copy.state, ignore=shutil.ignore_patterns("ipc"))
            first.start().hear()
            copy.start()
        words = first.invite(2)
        self.assertIn("This node has a new key.", copies[0].join(words[0]))
        for option in ([], ["--add"]):
            self.assertRegex(copies[1].join(words[1], *option, code=1), "has the key of n1 .* a copy of it.*--drop")
        self.assertIn("This node has a new key.", copies[1].join(words[1], "--drop"))
        self.assertCountOn([first, *copies], 3)
        self.assertEqual(len({node["key"] for node in first.listed().values()}), 3)


class Refusals(Joined):
    def test_each_refusal_says_why_and_changes_nothing(self):
        first, second, third = (self.machine(number) for number in (1, 2, 3))
        used, old, good = first.invite(3)
        second.join(used)
        self.assertRegex(third.join(used, code=1), r"was used by n2 \(127.0.0.2\) at \d\d:\d\d\..*cluster remove n2")
        self.assertIn("the line is not whole", third.join(good[:-1], code=2))
        self.assertIn("127.0.0.2 does not know this invitation", third.join(good.replace(".1:", ".2:"), code=1))
        self.assertRegex(third.join(good.replace(".1:", ".9:"), code=1),
                         f"127.0.0.9 does not answer on port {self.peer_port} .*firewall.*nft .*ufw .*firewall-cmd")
        self.assertIn("is no node of Tally", third.join(f"127.0.0.1:{first.port}/{good.partition('/')[2]}", code=1))
        self.assertIn("is in a cluster with n1", second.join(third.invite()[0], code=1))
        first.stop()
        lines = text_of(first.file("invitations")).splitlines(True)
        lines[2] = re.sub(r" (\d{10}) ", lambda made: f" {int(made[1]) - 3600} ", lines[2])
        with open(first.file("invitations"), "w", encoding="ascii") as file:
            file.writelines(lines)
        first.start()
        self.assertIn("this invitation has ended", third.join(old, code=1))
        self.assertEqual((sorted(first.listed()), third.listed()), (["n1", "n2"], {}))
        # The line as it was printed, from standard input, so that it is in no list of processes.
        done = subprocess.run([TALLYCTL, "-c", third.conf, "--json", "cluster", "join"], text=True, check=True,
                              input=f"On the new machine:\r\n    tallyctl cluster join {good}\r\n", capture_output=True)
        self.assertEqual(json.loads(done.stdout)["numbers"], "FINAL")

    def test_wrong_words_are_named(self):
        node = self.machine(1)
        for words, code, said in ((["invit"], 2, "did you mean invite?"), (["invite", "0"], 2, "from 1 to 15"),
                                  (["invite", "--drop"], 2, "does not take --drop"), (["join"], 2, "needs the line"),
                                  (["invite", "--address", "a b"], 1, "expected an address of this machine"),
                                  (["join", "x", "--add", "--drop"], 2, "give one"), (["remove"], 2, "needs the names"),
                                  (["remove", "n7"], 1, "has no node n7"), (["adopt"], 1, "names no other node")):
            self.assertIn(said, node.cluster(*words, code=code))
        node.stop()
        self.assertIn("systemctl start tally", node.cluster(code=3))

    def ask_etcd(self, node, port, files):
        """True if that port answers a client with these files; None: without TLS."""
        context = ssl.create_default_context(cafile=node.file("etcd", "roots.pem"))
        if files:
            context.load_cert_chain(*files)
        url = f"{'http' if files is None else 'https'}://{node.address}:{port}/version"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=context))
        try:
            return b"etcdserver" in opener.open(url, timeout=10).read()
        except OSError:
            return False

    def test_etcd_takes_only_nodes_and_no_longer_one_that_was_removed(self):
        first, second = self.made(2)
        own = [shutil.copy(second.file("etcd", name), self.folder) for name in ("own.pem", "own.key")]
        self_made = [os.path.join(self.folder, name) for name in ("made.pem", "made.key")]
        subject = run("openssl", "x509", "-in", own[0], "-noout", "-subject").stdout.rpartition("=")[2].strip()
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/O={subject}", "-out", self_made[0],
            "-keyout", self_made[1])
        for port in (self.peer_port + 2, self.peer_port + 3):
            self.assertEqual([self.ask_etcd(first, port, files) for files in (own, self_made, [], None)],
                             [True, False, False, False])
        before = first.etcd_pid()
        first.cluster("remove", "n2")
        first.etcd_pid(other_than=before)
        self.wait_well([first])
        self.assertFalse(self.ask_etcd(first, self.peer_port + 2, own))


class Programs(Joined):
    def test_without_etcd_status_names_the_command_and_once_it_is_there_it_runs_and_follows_upgrades(self):
        first, second = self.with_own_path(1), self.machine(2)
        said = second.join(first.invite()[0], code=1)
        self.assertRegex(said, "n2 has joined n1. Numbers are PROVISIONAL.*etcd is not installed on n1.*apt-get")
        self.assertEqual(second.hear(), (1, "PROVISIONAL"))
        with socket.create_server((first.address, self.peer_port + 3)):
            self.stand_in(f'exec {shutil.which("etcd")} "$@"')
            first.wait_problem(f"etcd does not start on this node: it cannot listen on port {self.peer_port + 3}")
        self.wait_well([first, second])
        before = first.etcd_pid()
        self.stand_in(f'/bin/cat node.key >etcd/seen; exec {shutil.which("etcd")} "$@"')
        first.etcd_pid(other_than=before)
        self.wait_well([first, second])
        self.assertCountOn([first, second], 2)
        if text_of(first.file("etcd", "seen")) and "landlock" not in self.security_modules():
            self.skipTest("all else is well, but this kernel has no Landlock to keep etcd from the node's key")
        self.assertEqual(text_of(first.file("etcd", "seen")), "")

    @staticmethod
    def security_modules():
        probe = "import ctypes; print('landlock' if ctypes.CDLL(None).syscall(444, 0, 0, 1) > 0 else '')"
        return run("python3", "-c", probe).stdout

    def test_who_names_an_etcd_of_his_own_gets_no_other(self):
        etcd = Etcd(os.path.join(self.folder, "etcd")).start()
        self.addCleanup(etcd.kill)
        nodes = self.made(2, more=f"[etcd]\nendpoint = {etcd.url}")
        self.assertCountOn(nodes, 1)
        self.assertEqual([node.pids("warden") for node in nodes], [[], []])

    def test_copies_and_late_need_no_peer_and_no_endpoint_in_tally_conf(self):
        nodes = self.made(2)
        for node in nodes:
            node.more = "[node]\ncopies = 2\n[etcd]\nlate = fail\nwait = 2s"
            node.write_conf()
            node.master.send_signal(signal.SIGHUP)
            eventually(lambda n=node: n.status()["copies"]["wanted"] == 2, 10, "it is in force")
        self.assertCountOn(nodes, 1)
        os.kill(nodes[0].etcd_pid(), signal.SIGSTOP)
        self.assertEqual(nodes[1].hear(), (None, "UNKNOWN"))


class OnHosts(Joined):
    def hosts(self, count):
        self.net = Net(count)
        self.addCleanup(self.net.close)
        return [self.machine(host.number + 1, host=host) for host in self.net.hosts]

    def test_the_port_opens_for_an_invitation_and_who_reads_the_network_learns_nothing(self):
        first, second = self.hosts(2)
        first.name = "name-of-the-first"
        first.write_conf()
        first.stop()
        first.start()
        self.assertRaises(ConnectionRefusedError, second.host.connect, first.address, 4574, 5)
        self.net.capture(os.path.join(self.folder, "capture"))
        word, = first.invite()
        self.assertRegex(word, rf"^{first.address}/[\w-]{{70}}$")
        second.join(word)
        self.assertEqual(second.hear("secret-counter"), (1, "FINAL"))
        self.net.figures()
        flows = tap(os.path.join(self.folder, "capture"))
        self.assertLessEqual({4574, 4576}, {ends[3] for ends in flows})
        for secret in (b"name-of-the-first", b"secret-counter", b"tally nodes", b"/v3/"):
            self.assertFalse(any(secret in flow for flow in flows.values()), secret)
        # All that the machine said for its join, from another one.
        joined = next(flow for ends, flow in flows.items() if ends[3] == 4574 and ends[0] == second.address)
        with first.host.connect("127.0.0.1", 4574, 10) as again:
            again.sendall(joined)
            again.shutdown(socket.SHUT_WR)
            self.assertLess(len(b"".join(iter(lambda: again.recv(65536), b""))), 400, "at most greetings come back")
        self.assertEqual(first.log().count("has used an invitation"), 1)

    def test_a_closed_port_is_named_with_the_line_that_opens_it(self):
        if not shutil.which("nft"):
            self.skipTest("there is no program nft: install nftables")
        nodes = self.hosts(3)
        rules = "table inet filter { chain input { type filter hook input priority 0; tcp dport 4577 drop; }; }"
        self.assertEqual(run_on(nodes[0], "nft", rules).stderr, "")
        words = nodes[0].invite(2)
        nodes[1].join(words[0])
        said = nodes[2].join(words[1], code=1)
        self.assertRegex(said, "Numbers are FINAL.*n1 runs, but a firewall closes its port 4577 for n[23].*"
                               "ufw allow 4574,4576,4577/tcp firewall-cmd")
        nodes[0].wait_problem("closes its port 4577 for n2, port 4577 for n3")
        line = re.search(r"(?m)^ +(nft .*)$", nodes[0].ctl("status", check=False).stdout)[1]
        self.assertEqual(run_on(nodes[0], "sh", "-c", line).stderr, "")
        self.wait_well(nodes)
        self.assertCountOn(nodes, 1)

    def test_a_copy_of_a_member_s_machine_starts_no_second_member_and_becomes_a_node_of_its_own(self):
        first, second, copy = self.hosts(3)
        self.join_all([first, second])
        self.assertCountOn([first, second], 1)
        copy.stop()
        first.stop()
        shutil.rmtree(copy.state)
        shutil.copytree(first.state, copy.state, ignore=shutil.ignore_patterns("ipc"))
        first.start()
        copy.start().wait_problem(f"does not have the node's address, {first.address}. It may be a copy")
        self.assertFalse([title for title in copy.tree().values() if title.endswith("etcd")])
        word, = second.invite()
        self.assertIn("has the key of n1", copy.join(word, code=1))
        self.assertIn("n3 has joined", copy.join(word, "--drop"))
        self.assertCountOn([first, second, copy], 3)

    def test_one_line_lets_the_asterisk_of_another_machine_in(self):
        node, friend, stranger = self.hosts(3)

        def call_from(machine):
            return run_on(machine, AGICALL, f"agi://{node.address}/count", "hits").stdout
        self.assertNotIn("TALLY_NUMBER=1", call_from(friend))
        node.more = f"asterisk = {friend.address}"
        node.write_conf()
        node.master.send_signal(signal.SIGHUP)
        node.wait_log("the new configuration is in force")
        self.assertNotIn("TALLY_NUMBER=1", call_from(stranger))
        self.assertIn("TALLY_NUMBER=1", call_from(friend))
        self.assertEqual(node.hear(), (2, "FINAL"))


if __name__ == "__main__":
    unittest.main()

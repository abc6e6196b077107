"""Follow static-cluster.md, troubleshooting.md and backup.md, all in deploy/docs, on bare Debian machines with their
own network. The tests are consecutive steps and run in source order."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

import pytest

from support.etcd import SHORT_FINAL_WAIT
from support.harness import TMP, eventually
from support.machines import Lan
from support.package.machine import Machine
from support.page import Desk, Walk, blocks_of

pytestmark = [pytest.mark.ordered, pytest.mark.slow, pytest.mark.full_suite]

BASE = os.environ.get("TALLY_DEBIAN", "")
DEB, NEWER_DEB = os.environ.get("TALLY_DEB", ""), os.environ.get("TALLY_NEWER_DEB", "")
NAMES = ("tally-1", "tally-2", "tally-3")
WAIT_HEALTHY = "until each tallyctl status; do sleep 1; done"
# Headings of the single-node sections of backup.md and troubleshooting.md, which the test class Alone runs.
BACK_UP, RESTORE, KEY_MISSING = "Back up a single node", "Restore a single node", "The node key is missing"
BACK_UP_CLUSTER, RESTORE_CLUSTER = "Back up a static cluster", "Restore a static cluster"


class ManualCluster(unittest.TestCase):
    broken = False

    @classmethod
    def setUpClass(cls):
        cls.lan = Lan()  # Create the network first, because this may raise SkipTest.
        cls.addClassCleanup(cls.lan.close)
        os.makedirs(TMP, exist_ok=True)
        cls.folder = tempfile.mkdtemp(prefix="page-", dir=TMP)
        cls.addClassCleanup(shutil.rmtree, cls.folder, ignore_errors=True)
        cls.desk = Desk(cls.folder)
        cls.addClassCleanup(cls.desk.close)
        page, etcd, upgrade = "deploy/docs/static-cluster.md", "External etcd", "Upgrade a static cluster"
        cls.walk = Walk(page, cls.desk).set_aside(etcd, upgrade, BACK_UP_CLUSTER, RESTORE_CLUSTER)
        cls.etcd, cls.upgrades = Walk(page, cls.desk, etcd), Walk(page, cls.desk, upgrade)
        cls.backup, cls.restore = Walk(page, cls.desk, BACK_UP_CLUSTER), Walk(page, cls.desk, RESTORE_CLUSTER)
        cls.recovery = Walk("deploy/docs/troubleshooting.md", cls.desk)
        cls.machines = {}
        for name in NAMES:
            cls.switch_on(name)
        for name in NAMES:
            cls.plug_in(name, f"192.0.2.{name[-1]}")
        shutil.copy(DEB, os.path.join(cls.folder, "tally_1.deb"))

    @classmethod
    def switch_on(cls, name, hostname=None):
        machine = cls.machines[name] = Machine(BASE, hostname or name, os.path.join(TMP, "machines.log"))
        cls.addClassCleanup(machine.close)
        machine.switch_on()

    @classmethod
    def plug_in(cls, name, address):
        machine = cls.machines[name].wait_up()
        cls.lan.plug(machine, address)
        cls.desk.reach(name, machine.pid)

    @classmethod
    def replace_machine(cls, name, address, hostname=None):
        """Boot a fresh machine as `name`, first powering off any existing machine of that name."""
        if name in cls.machines:
            cls.machines[name].close()
        cls.switch_on(name, hostname)
        cls.plug_in(name, address)

    def setUp(self):
        self.assertFalse(self.broken, "a step before this one failed")
        type(self).broken = True

    def finish_step(self):
        """End a step: check that all nodes agree on the total and pass `tallyctl verify`, and let the next step run."""
        self.total()
        for name in self.machines:
            self.machines[name].sh("tallyctl verify")
        type(self).broken = False

    def count(self, name, counter="hits"):
        self.machines[name].sh(f"agicall agi://127.0.0.1/count {counter}")

    def total(self, counter="hits"):
        """Wait until all nodes agree on the counter's total, and return it."""
        totals = {}

        def converged():
            totals.update({name: self.machines[name].sh(f"tallyctl get {counter}", check=False).strip()
                           for name in self.machines})
            return len(set(totals.values())) == 1
        try:
            eventually(converged, 30, "all nodes have the same total")
        except AssertionError as error:
            output = "".join(f"--- {name}\n" + machine.sh("tallyctl peers; journalctl -u tally -n 40 --no-pager",
                                                          check=False) for name, machine in self.machines.items())
            raise AssertionError(f"{error}: {totals}\n{output}") from None
        return int(next(iter(totals.values())))

    def test_three_fresh_machines_form_a_cluster(self):
        for machine in self.machines.values():
            self.assertFalse(os.path.exists(machine.path("/usr/sbin/tallyd")))
        self.walk.follow("Static clusters")
        for step in ("1. Install", "2. Configure", "3. Firewall", "4. Start"):
            self.walk.follow(step)
        self.assertEqual(self.total(), 3)
        self.finish_step()

    def outsider_can_connect(self, address, port):
        """Return True if a host that is not on the firewall's allowlist can connect to this address and port."""
        script = f"import socket; socket.create_connection(('{address}', {port}), 1)"
        return subprocess.run([*self.lan.enter(), sys.executable, "-c", script], check=False, timeout=60,
                              stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0

    def test_firewall_rejects_hosts_that_are_not_on_its_allowlist(self):
        machine = self.machines["tally-1"]
        for port in (4573, 4574):
            self.assertFalse(self.outsider_can_connect("192.0.2.1", port))
            self.machines["tally-2"].sh(f"bash -c 'exec 3<>/dev/tcp/192.0.2.1/{port}'")
        # Check that it is the nftables rule that blocks the host, and that the service restores it, as at boot.
        machine.sh("nft delete table inet tally")
        self.assertTrue(self.outsider_can_connect("192.0.2.1", 4574))
        machine.sh("systemctl start nftables")
        self.assertFalse(self.outsider_can_connect("192.0.2.1", 4574))
        self.finish_step()

    def test_adding_and_removing_a_node_and_adding_a_witness_need_no_restart(self):
        pids = {name: self.master_pid(name) for name in NAMES}
        self.walk.follow("Change the configuration")
        self.switch_on("tally-4")
        self.plug_in("tally-4", "192.0.2.4")
        for step_title in ("Install the package", "Update the firewall", "Add the peer"):
            self.walk.follow("Add a node", step_title)
        for step_title in ("Generate its key", "Start the witness"):
            self.walk.follow("Add a witness", step_title)
        witness = self.machines["tally-1"]
        self.assertEqual(witness.sh("systemctl show --value -p StatusText tally@witness"),
                         "A witness, which takes no calls\n")
        self.assertEqual(witness.sh("stat -c '%U %a' /var/lib/tally-witness/ /var/lib/tally-witness/node.key"),
                         "tally 700\ntally 600\n")
        self.count("tally-4")
        for step_title in ("Drain the node", "Retire its address"):
            self.walk.follow("Remove a node", step_title)
        self.machines.pop("tally-4").close()
        eventually(lambda: self.status("tally-1")["peers"]["count"] == 3, 10, "it is out, and the witness is in")
        self.assertEqual(self.total(), 4)
        self.assertEqual({name: self.master_pid(name) for name in NAMES}, pids)
        self.finish_step()

    def status(self, name):
        return json.loads(self.machines[name].sh("tallyctl --json status", check=False))

    def master_pid(self, name):
        return self.machines[name].sh("systemctl show --value -p MainPID tally")

    def keep_calling(self, name, heard, stop):
        """Place calls from machine `name` until `stop` is set. Like the dialplan, try the local node first and then
        fail over to the others. Append (node, number) to `heard` for each call, or None if no node gave a number."""
        nodes = sorted(NAMES, key=lambda node: node != name)
        while not stop.is_set():
            for node in nodes:
                output = self.machines[name].run("agicall", "--json", "--think", "300ms",
                                                 f"agi://192.0.2.{node[-1]}/hits", check=False).stdout
                number = re.search(r'"number":(\d+)', output)
                if number:
                    break
            heard.append((node, int(number[1])) if number else None)

    def test_rolling_upgrade_loses_no_calls(self):
        before = self.total()
        os.remove(os.path.join(self.folder, "tally_1.deb"))
        shutil.copy(NEWER_DEB, os.path.join(self.folder, "tally_2.deb"))
        pids = {name: self.master_pid(name) for name in NAMES}
        heard, stop = [], threading.Event()
        callers = [threading.Thread(target=self.keep_calling, args=(name, heard, stop)) for name in NAMES * 2]
        for caller in callers:
            caller.start()
        try:
            eventually(lambda: len(heard) >= 6, 30, "calls go on")
            output = self.upgrades.follow("Upgrade a static cluster")[-1]
        finally:
            stop.set()
            for caller in callers:
                caller.join()
        self.assertEqual(len(re.findall(r"(?m)^tally\s+\S+newer$", output)), 3, output)
        for name, pid in pids.items():
            self.assertNotEqual(self.master_pid(name), pid)
        self.assertNotIn(None, heard, "every caller hears a number")
        self.assertEqual({node for node, _ in heard}, set(NAMES))
        self.assertEqual(len(set(heard)), len(heard), "no node says a number twice")
        self.assertEqual(self.total(), before + len(heard), "every counted caller hears a number")
        self.finish_step()

    def test_node_restored_from_a_backup_catches_up_with_its_peers(self):
        self.count("tally-2")
        self.backup.follow(BACK_UP_CLUSTER)
        self.count("tally-2")
        before = self.total()
        self.restore.follow(RESTORE_CLUSTER)
        machine = self.machines["tally-2"]
        self.assertEqual(machine.sh("find /var/lib/tally ! -user tally"), "")
        self.count("tally-2")
        self.assertEqual(self.total(), before + 1)
        self.finish_step()

    def lose_machine(self, name):
        """Destroy the machine, count once while it is gone, and boot a fresh one. Return the expected total."""
        self.count(name)
        total = self.total()
        self.machines[name].close()
        self.count("tally-1")
        self.replace_machine(name, f"192.0.2.{name[-1]}")
        return total + 1

    def test_replacement_machine_with_the_old_key_recovers_all_counts(self):
        total = self.lose_machine("tally-3")
        key = self.machines["tally-1"].sh("sed -n '/^.peer tally-3/,/^key/p' /etc/tally/tally.conf")
        self.walk.follow("Replace a lost machine", "Install the package")
        self.walk.follow("Replace a lost machine", "With a backup of the key")
        self.assertIn(self.machines["tally-3"].sh("tallyctl --json key")[8:72], key)
        self.count("tally-3")
        self.assertEqual(self.total(), total + 1)
        self.finish_step()

    def test_replacement_machine_with_a_new_key_recovers_all_counts(self):
        total = self.lose_machine("tally-3")
        self.walk.again("Replace a lost machine", "Install the package")
        self.walk.follow("Replace a lost machine", "Without the key")
        self.count("tally-3")
        self.assertEqual(self.total(), total + 1)
        self.finish_step()

    def test_node_started_from_an_old_copy_of_its_state_directory_catches_up(self):
        machine = self.machines["tally-2"]
        machine.sh("systemctl stop tally; cp -a /var/lib/tally /var/lib/tally-old; systemctl start tally")
        self.desk.run(WAIT_HEALTHY)
        self.count("tally-2")
        before = self.total()
        machine.sh("systemctl stop tally; rm -r /var/lib/tally; mv /var/lib/tally-old /var/lib/tally; "
                   "systemctl start tally")
        self.desk.run(WAIT_HEALTHY)
        self.count("tally-2")
        self.assertEqual(self.total(), before + 1)
        self.finish_step()

    def test_cloned_machine_is_detected_and_counts_from_both_copies_are_kept(self):
        before = self.total()
        self.replace_machine("192.0.2.9", "192.0.2.9", hostname="tally-3")
        self.desk.run("""
            scp tally_*.deb root@192.0.2.9:/var/tmp/tally.deb
            ssh root@192.0.2.9 'apt-get install -y /var/tmp/tally.deb; systemctl stop tally'
            ssh root@tally-3 systemctl stop tally
            ssh root@tally-3 tar -C / -c etc/tally var/lib/tally | ssh root@192.0.2.9 tar -C / -x
            ssh root@tally-3 systemctl start tally
            ssh root@192.0.2.9 systemctl start tally
            sed -i '/^define/s/ }/, 192.0.2.9 }/' tally.nft
            copy tally.nft /etc/tally/tally.nft
            each nft -f /etc/tally/tally.nft""")
        copy = self.machines.pop("192.0.2.9")
        copy.sh("until agicall agi://127.0.0.1/count hits | grep -q 'TALLY_NUMBER \"[1-9]'; do sleep 0.1; done")
        self.count("tally-3")
        for name in ("tally-1", "tally-2"):
            eventually(lambda name=name: " COPIED" in self.machines[name].sh("tallyctl peers"), 60, f"{name} notices")
            self.assertEqual(self.machines[name].run("tallyctl", "status", check=False).returncode, 1)
        self.walk.follow("Recover counts from a clone", "Point the peers at the clone")
        self.walk.follow("Recover counts from a clone", "Stop the clone")
        copy.close()
        self.assertEqual(self.total(), before + 2)
        self.finish_step()

    def test_unreplicated_counts_of_a_stuck_node_are_found_and_restored(self):
        before = self.total()
        # Partition tally-2 until its next start, so that its last count is not replicated. Reject with a TCP reset, so
        # that buffered data is not retransmitted after the partition heals.
        self.machines["tally-2"].sh("""
            nft 'table inet cut { chain cut { type filter hook output priority 0;
                tcp dport { 4574, 4575 } reject with tcp reset; tcp sport 4574 reject with tcp reset; }; }'
            mkdir -p /run/systemd/system/tally.service.d
            printf '[Service]\\nExecStartPre=+nft delete table inet cut\\n' \\
                >/run/systemd/system/tally.service.d/cut.conf
            systemctl daemon-reload""")
        eventually(lambda: self.status("tally-2")["peers"]["connected"] == 0, 30, "it reaches nobody")
        self.count("tally-2")
        self.recovery.pass_over(KEY_MISSING)
        for step_title in ("Export its counts", "List the counts missing from a peer's log", "Add the missing counts"):
            self.recovery.follow("A node cannot catch up", step_title)
        self.assertEqual(self.total(), before + 1)
        self.finish_step()

    def test_all_nodes_give_final_numbers_once_etcd_is_set_up(self):
        before = self.total()
        for step_title in ("List the members", "Firewall the ports", "Install etcd", "Reload the nodes"):
            self.etcd.follow("Set up etcd", step_title)
        self.assertFalse(self.outsider_can_connect("192.0.2.1", 2379))
        self.assertEqual(self.call_each_node(), [(before + i, "FINAL") for i in (1, 2, 3)])
        self.finish_step()

    def test_etcd_starts_even_if_its_ip_address_is_assigned_late(self):
        """At boot, etcd may start before the network interface has its address."""
        machine = self.machines["tally-1"]
        address = ["nsenter", "-t", str(machine.pid), "--net", "ip", "address"]
        # Stop etcd before removing the address; otherwise it would wait for its connections to close.
        machine.sh("systemctl stop etcd")
        subprocess.run([*address, "del", "192.0.2.1/24", "dev", "eth0"], check=True)
        machine.sh("systemctl start --no-block etcd")
        eventually(lambda: machine.sh("systemctl show -P Result etcd") == "exit-code\n", 60, "etcd ends")
        subprocess.run([*address, "add", "192.0.2.1/24", "dev", "eth0"], check=True)
        eventually(lambda: machine.sh("systemctl is-active etcd", check=False) == "active\n", 60, "etcd is back")
        self.desk.run(WAIT_HEALTHY)
        self.finish_step()

    def call_each_node(self):
        """Place one call on each node, and return the (number, status) of each."""
        heard = []
        for name in NAMES:
            output = self.machines[name].run("agicall", "--json", "agi://127.0.0.1/count", "hits",
                                             *SHORT_FINAL_WAIT).stdout
            heard.append((int(re.search(r'"number":(\d+)', output)[1]),
                          re.search(r'"TALLY_STATUS":"(\w+)"', output)[1]))
        return heard

    def test_no_number_is_repeated_after_etcd_loses_its_data_or_is_restored(self):
        before = self.total()
        self.desk.run("""
            ssh root@tally-1 'apt-get install -y etcd-client'
            ssh root@tally-1 'export ETCDCTL_ENDPOINTS=192.0.2.1:2379; etcdctl put /others/key kept
                etcdctl snapshot save backup.db'
            scp root@tally-1:backup.db etcd.db""")
        heard = self.call_each_node()
        self.etcd.follow("Recover from etcd data loss")
        heard += self.call_each_node()
        for step_title in ("Delete Tally's keys", "Restore the snapshot", "Start a new epoch"):
            self.etcd.follow("Restore an etcd snapshot", step_title)
        heard += self.call_each_node()
        self.assertEqual(heard, [(before + i, "FINAL") for i in range(1, 10)])
        output = self.machines["tally-3"].sh("etcdctl --endpoints=http://192.0.2.3:2379 get /others/key")
        self.assertEqual(output, "/others/key\nkept\n")
        self.finish_step()

    def test_numbers_stay_final_after_an_etcd_member_is_replaced(self):
        before, members = self.total(), self.etcd_members()
        self.etcd.follow("Replace an etcd member")
        self.assertEqual(self.call_each_node(), [(before + i, "FINAL") for i in (1, 2, 3)])
        now = self.etcd_members()
        self.assertEqual(sorted(now), list(NAMES))
        self.assertEqual([name for name in NAMES if now[name] != members[name]], ["tally-3"])
        self.finish_step()

    def etcd_members(self):
        """Return {name: member id} for the etcd members that have started."""
        output = self.machines["tally-1"].sh("etcdctl --endpoints=192.0.2.1:2379 member list")
        return {name: number for number, name in re.findall(r"(?m)^(\w+), started, ([\w-]+),", output)}

    def test_cluster_migrates_to_tallyctl_cluster_and_managed_etcd_without_a_restart(self):
        before, pids = self.total(), {name: self.master_pid(name) for name in NAMES}
        self.walk.follow("Convert to dynamic membership")
        heard = self.call_each_node()
        self.walk.follow("Switch to managed etcd")
        self.assertEqual(heard + self.call_each_node(), [(before + i, "FINAL") for i in range(1, 7)])
        self.assertEqual({name: self.master_pid(name) for name in NAMES}, pids)
        self.assertEqual(self.machines["tally-1"].sh("tallyctl cluster").count(" works "), 3)
        self.finish_step()

    def test_every_code_block_in_the_documents_was_run(self):
        for page in (self.walk, self.etcd, self.recovery, self.backup, self.upgrades):
            self.assertIsNone(page.next(), str(page.next()))
        self.finish_step()


class SingleMachine(unittest.TestCase):
    def test_single_machine_recovers_from_a_backup_with_its_old_key_or_a_new_one(self) -> None:
        os.makedirs(TMP, exist_ok=True)
        machine = Machine(BASE, "vm", os.path.join(TMP, "machine.log"))
        self.addCleanup(machine.close)
        machine.boot()
        machine.run("apt-get", "install", "-y", machine.put(DEB))

        def number() -> int:
            return json.loads(machine.run("agicall", "--json", "agi://127.0.0.1/hits/tickets").stdout)["number"]
        self.assertEqual(number(), 1)
        blocks = blocks_of("deploy/docs/backup.md") + blocks_of("deploy/docs/troubleshooting.md")
        backup, *steps = (block for block in blocks if block.place[0] in (BACK_UP, RESTORE, KEY_MISSING))
        machine.sh(backup.text)
        self.assertEqual(len(steps), 3)
        for step, expected in zip(steps, (502, 503, 504)):
            if step.place[0] == KEY_MISSING:
                machine.sh("rm /var/lib/tally/node.key; systemctl restart tally || :")
                self.assertIn("the node's key is missing", machine.run("journalctl", "-u", "tally").stdout)
            text = step.text.replace("tally/tally-2026-12-24.31 --skip 0", "tally-* --skip 500 --counter tickets")
            machine.sh(text.replace("2026-12-24", "*"))
            self.assertEqual(number(), expected, step)
        self.assertEqual(machine.sh("find /var/lib/tally ! -user tally"), "")

"""Follow static-cluster.md, external-etcd.md, troubleshooting.md, backup.md and the static cluster's section of
upgrades.md, all in deploy/docs, on bare Debian machines with their own network. The tests are consecutive steps and
run in source order."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

from harness import TMP, eventually
from machine import Machine
from machines import Lan
from page import Desk, Walk, blocks_of

BASE = os.environ.get("TALLY_DEBIAN", "")
DEB, NEWER_DEB = os.environ.get("TALLY_DEB", ""), os.environ.get("TALLY_NEWER_DEB", "")
NAMES = ("tally-1", "tally-2", "tally-3")
ALL_WELL = "until each tallyctl status; do sleep 1; done"
# The sections of backup.md and troubleshooting.md that the class Alone follows.
BACK_UP, RESTORE, KEY_MISSING = "Back up a single node", "Restore a single node", "The node key is missing"


def load_tests(loader, _tests, _pattern):
    """In the order in which they are written."""
    return unittest.TestSuite(kind(name) for kind in (FromBareMachinesOn, Alone) for name in vars(kind)
                              if name.startswith("test_"))


class FromBareMachinesOn(unittest.TestCase):
    broken = False

    @classmethod
    def setUpClass(cls):
        cls.lan = Lan()  # First, for it may raise SkipTest.
        cls.addClassCleanup(cls.lan.close)
        os.makedirs(TMP, exist_ok=True)
        cls.folder = tempfile.mkdtemp(prefix="page-", dir=TMP)
        cls.addClassCleanup(shutil.rmtree, cls.folder, ignore_errors=True)
        cls.desk = Desk(cls.folder)
        cls.addClassCleanup(cls.desk.close)
        cls.walk = Walk("deploy/docs/static-cluster.md", cls.desk)
        cls.etcd = Walk("deploy/docs/external-etcd.md", cls.desk)
        cls.recovery = Walk("deploy/docs/troubleshooting.md", cls.desk)
        cls.backup = Walk("deploy/docs/backup.md", cls.desk)
        cls.upgrades = Walk("deploy/docs/upgrades.md", cls.desk, "Upgrade a static cluster")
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
    def put_in_place(cls, name, address, hostname=None):
        """A bare machine, in place of one whose power is cut."""
        if name in cls.machines:
            cls.machines[name].close()
        cls.switch_on(name, hostname)
        cls.plug_in(name, address)

    def setUp(self):
        self.assertFalse(self.broken, "a step before this one failed")
        type(self).broken = True

    def done(self):
        """Each step ends with it: all nodes are well and have the same."""
        self.total()
        for name in self.machines:
            self.machines[name].sh("tallyctl verify")
        type(self).broken = False

    def count(self, name, counter="hits"):
        self.machines[name].sh(f"agicall agi://127.0.0.1/count {counter}")

    def total(self, counter="hits"):
        """The same at all nodes."""
        totals = {}

        def met():
            totals.update({name: self.machines[name].sh(f"tallyctl get {counter}", check=False).strip()
                           for name in self.machines})
            return len(set(totals.values())) == 1
        try:
            eventually(met, 30, "all nodes have the same total")
        except AssertionError as error:
            said = "".join(f"--- {name}\n" + machine.sh("tallyctl peers; journalctl -u tally -n 40 --no-pager",
                                                        check=False) for name, machine in self.machines.items())
            raise AssertionError(f"{error}: {totals}\n{said}") from None
        return int(next(iter(totals.values())))

    def test_three_bare_machines_become_a_cluster(self):
        for machine in self.machines.values():
            self.assertFalse(os.path.exists(machine.path("/usr/sbin/tallyd")))
        self.walk.follow("Static clusters")
        for step in ("1. Install", "2. Configure", "3. Firewall", "4. Start"):
            self.walk.follow(step)
        self.assertEqual(self.total(), 3)
        self.done()

    def knock(self, address, port):
        """From a machine that the firewall's line does not name: whether somebody opens."""
        knock = f"import socket; socket.create_connection(('{address}', {port}), 1)"
        return subprocess.run([*self.lan.enter(), sys.executable, "-c", knock], check=False, timeout=60,
                              stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0

    def test_who_does_not_stand_in_the_firewall_s_line_is_not_let_in(self):
        machine = self.machines["tally-1"]
        for port in (4573, 4574):
            self.assertFalse(self.knock("192.0.2.1", port))
            self.machines["tally-2"].sh(f"bash -c 'exec 3<>/dev/tcp/192.0.2.1/{port}'")
        # It is the rule that keeps the stranger out, and it is there after the next boot, too.
        machine.sh("nft delete table inet tally")
        self.assertTrue(self.knock("192.0.2.1", 4574))
        machine.sh("systemctl start nftables")
        self.assertFalse(self.knock("192.0.2.1", 4574))
        self.done()

    def test_nodes_and_a_witness_come_and_go_and_nothing_is_restarted_for_it(self):
        processes = {name: self.process(name) for name in NAMES}
        self.walk.follow("Change the configuration")
        self.switch_on("tally-4")
        self.plug_in("tally-4", "192.0.2.4")
        for bold in ("Install the package", "Update the firewall", "Add the peer"):
            self.walk.follow("Add a node", bold)
        for bold in ("Generate its key", "Start the witness"):
            self.walk.follow("Add a witness", bold)
        witness = self.machines["tally-1"]
        self.assertEqual(witness.sh("systemctl show --value -p StatusText tally@witness"),
                         "A witness, which takes no calls\n")
        self.assertEqual(witness.sh("stat -c '%U %a' /var/lib/tally-witness/ /var/lib/tally-witness/node.key"),
                         "tally 700\ntally 600\n")
        self.count("tally-4")
        for bold in ("Drain the node", "Retire its address"):
            self.walk.follow("Remove a node", bold)
        self.machines.pop("tally-4").close()
        eventually(lambda: self.status("tally-1")["peers"]["count"] == 3, 10, "it is out, and the witness is in")
        self.assertEqual(self.total(), 4)
        self.assertEqual({name: self.process(name) for name in NAMES}, processes)
        self.done()

    def status(self, name):
        return json.loads(self.machines[name].sh("tallyctl --json status", check=False))

    def process(self, name):
        return self.machines[name].sh("systemctl show --value -p MainPID tally")

    def keep_calling(self, name, heard, end):
        """One call after another, as the dialplan does it: to the node of this machine, and where that says no number
        to the others. What was heard goes to `heard`, None where nobody said a number."""
        nodes = sorted(NAMES, key=lambda node: node != name)
        while not end.is_set():
            for node in nodes:
                said = self.machines[name].run("agicall", "--json", "--think", "300ms",
                                               f"agi://192.0.2.{node[-1]}/hits", check=False).stdout
                number = re.search(r'"number":(\d+)', said)
                if number:
                    break
            heard.append((node, int(number[1])) if number else None)

    def test_an_upgrade_of_one_after_another_loses_no_call(self):
        before = self.total()
        os.remove(os.path.join(self.folder, "tally_1.deb"))
        shutil.copy(NEWER_DEB, os.path.join(self.folder, "tally_2.deb"))
        processes = {name: self.process(name) for name in NAMES}
        heard, end = [], threading.Event()
        callers = [threading.Thread(target=self.keep_calling, args=(name, heard, end)) for name in NAMES * 2]
        for caller in callers:
            caller.start()
        try:
            eventually(lambda: len(heard) >= 6, 30, "calls go on")
            said = self.upgrades.follow("Upgrade a static cluster")[-1]
        finally:
            end.set()
            for caller in callers:
                caller.join()
        self.assertEqual(len(re.findall(r"(?m)^tally\s+\S+newer$", said)), 3, said)
        for name, process in processes.items():
            self.assertNotEqual(self.process(name), process)
        self.assertNotIn(None, heard, "every caller hears a number")
        self.assertEqual({node for node, _ in heard}, set(NAMES))
        self.assertEqual(len(set(heard)), len(heard), "no node says a number twice")
        self.assertEqual(self.total(), before + len(heard), "whoever is counted hears his number")
        self.done()

    def test_a_backup_is_restored_and_meets_the_others(self):
        self.count("tally-2")
        self.backup.pass_over(BACK_UP, RESTORE, "Back up a cluster")  # test_cluster_page.py runs the last.
        self.backup.follow("Back up a static cluster")
        self.count("tally-2")
        before = self.total()
        self.backup.follow("Restore a static cluster")
        machine = self.machines["tally-2"]
        self.assertEqual(machine.sh("find /var/lib/tally ! -user tally"), "")
        self.count("tally-2")
        self.assertEqual(self.total(), before + 1)
        self.done()

    def lose(self, name):
        """The machine breaks, and a bare one comes in its place."""
        self.count(name)
        total = self.total()
        self.machines[name].close()
        self.count("tally-1")
        self.put_in_place(name, f"192.0.2.{name[-1]}")
        return total + 1

    def test_a_machine_that_is_lost_with_its_disk_gets_everything_back(self):
        total = self.lose("tally-3")
        key = self.machines["tally-1"].sh("sed -n '/^.peer tally-3/,/^key/p' /etc/tally/tally.conf")
        self.walk.follow("Replace a lost machine", "Install the package")
        self.walk.follow("Replace a lost machine", "With a backup of the key")
        self.assertIn(self.machines["tally-3"].sh("tallyctl --json key")[8:72], key)
        self.count("tally-3")
        self.assertEqual(self.total(), total + 1)
        self.done()

    def test_a_machine_that_is_lost_with_its_key_gets_everything_back(self):
        total = self.lose("tally-3")
        self.walk.again("Replace a lost machine", "Install the package")
        self.walk.follow("Replace a lost machine", "Without the key")
        self.count("tally-3")
        self.assertEqual(self.total(), total + 1)
        self.done()

    def test_an_old_backup_of_the_directory_is_started_as_it_is(self):
        machine = self.machines["tally-2"]
        machine.sh("systemctl stop tally; cp -a /var/lib/tally /var/lib/tally-old; systemctl start tally")
        self.desk.run(ALL_WELL)
        self.count("tally-2")
        before = self.total()
        machine.sh("systemctl stop tally; rm -r /var/lib/tally; mv /var/lib/tally-old /var/lib/tally; "
                   "systemctl start tally")
        self.desk.run(ALL_WELL)
        self.count("tally-2")
        self.assertEqual(self.total(), before + 1)
        self.done()

    def test_a_copied_machine_is_noticed_and_what_both_counted_stands(self):
        before = self.total()
        self.put_in_place("192.0.2.9", "192.0.2.9", hostname="tally-3")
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
        self.done()

    def test_what_only_a_node_that_is_set_aside_has_counted_is_found_and_put_back(self):
        before = self.total()
        # What it counts last reaches nobody: it is cut off until it is started again. The connections are reset, so
        # that what they hold is not sent again afterwards.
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
        for bold in ("Export its counts", "List the counts missing from a peer's log", "Add the missing counts"):
            self.recovery.follow("A node cannot catch up", bold)
        self.assertEqual(self.total(), before + 1)
        self.done()

    def test_etcd_gives_the_callers_of_all_nodes_final_numbers(self):
        before = self.total()
        for bold in ("List the members", "Firewall the ports", "Install etcd", "Reload the nodes"):
            self.etcd.follow("Set up etcd", bold)
        self.assertFalse(self.knock("192.0.2.1", 2379))
        self.assertEqual(self.hear(), [(before + i, "FINAL") for i in (1, 2, 3)])
        self.done()

    def test_etcd_starts_though_its_machine_gets_its_address_late(self):
        """As it may at a boot."""
        machine = self.machines["tally-1"]
        address = ["nsenter", "-t", str(machine.pid), "--net", "ip", "address"]
        # It is stopped first: without the address, it would wait for its connections to end.
        machine.sh("systemctl stop etcd")
        subprocess.run([*address, "del", "192.0.2.1/24", "dev", "eth0"], check=True)
        machine.sh("systemctl start --no-block etcd")
        eventually(lambda: machine.sh("systemctl show -P Result etcd") == "exit-code\n", 60, "etcd ends")
        subprocess.run([*address, "add", "192.0.2.1/24", "dev", "eth0"], check=True)
        eventually(lambda: machine.sh("systemctl is-active etcd", check=False) == "active\n", 60, "etcd is back")
        self.desk.run(ALL_WELL)
        self.done()

    def hear(self):
        """What a caller hears at each node."""
        heard = []
        for name in NAMES:
            said = self.machines[name].sh("agicall --json agi://127.0.0.1/count hits")
            heard.append((int(re.search(r'"number":(\d+)', said)[1]), re.search(r'"TALLY_STATUS":"(\w+)"', said)[1]))
        return heard

    def test_no_number_comes_twice_after_etcd_lost_its_data_or_was_restored(self):
        before = self.total()
        self.desk.run("""
            ssh root@tally-1 'apt-get install -y etcd-client'
            ssh root@tally-1 'export ETCDCTL_ENDPOINTS=192.0.2.1:2379; etcdctl put /others/key kept
                etcdctl snapshot save backup.db'
            scp root@tally-1:backup.db etcd.db""")
        heard = self.hear()
        self.etcd.follow("Recover from etcd data loss")
        heard += self.hear()
        for bold in ("Delete Tally's keys", "Restore the snapshot", "Start a new epoch"):
            self.etcd.follow("Restore an etcd snapshot", bold)
        heard += self.hear()
        self.assertEqual(heard, [(before + i, "FINAL") for i in range(1, 10)])
        said = self.machines["tally-3"].sh("etcdctl --endpoints=http://192.0.2.3:2379 get /others/key")
        self.assertEqual(said, "/others/key\nkept\n")
        self.done()

    def test_a_member_of_etcd_is_replaced_and_numbers_stay_final(self):
        before, members = self.total(), self.members_of_etcd()
        self.etcd.follow("Replace an etcd member")
        self.assertEqual(self.hear(), [(before + i, "FINAL") for i in (1, 2, 3)])
        now = self.members_of_etcd()
        self.assertEqual(sorted(now), list(NAMES))
        self.assertEqual([name for name in NAMES if now[name] != members[name]], ["tally-3"])
        self.done()

    def members_of_etcd(self):
        """{name: id} of those that have started."""
        said = self.machines["tally-1"].sh("etcdctl --endpoints=192.0.2.1:2379 member list")
        return {name: number for number, name in re.findall(r"(?m)^(\w+), started, ([\w-]+),", said)}

    def test_the_cluster_changes_over_to_tallyctl_cluster_and_its_etcd_without_a_stop(self):
        before, processes = self.total(), {name: self.process(name) for name in NAMES}
        self.walk.follow("Convert to dynamic membership")
        heard = self.hear()
        self.etcd.follow("Switch to managed etcd")
        self.assertEqual(heard + self.hear(), [(before + i, "FINAL") for i in range(1, 7)])
        self.assertEqual({name: self.process(name) for name in NAMES}, processes)
        self.assertEqual(self.machines["tally-1"].sh("tallyctl cluster").count(" works "), 3)
        self.done()

    def test_nothing_on_the_pages_is_left_out(self):
        for page in (self.walk, self.etcd, self.recovery, self.backup, self.upgrades):
            self.assertIsNone(page.next(), str(page.next()))
        self.done()


class Alone(unittest.TestCase):
    def test_a_lone_machine_goes_on_from_its_backup_and_with_its_key_or_a_new_one(self) -> None:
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
        for step, then in zip(steps, (502, 503, 504)):
            if step.place[0] == KEY_MISSING:
                machine.sh("rm /var/lib/tally/node.key; systemctl restart tally || :")
                self.assertIn("its node's key is missing", machine.run("journalctl", "-u", "tally").stdout)
            machine.sh(step.text.replace("2026-12-24", "*"))
            self.assertEqual(number(), then, step)
        self.assertEqual(machine.sh("find /var/lib/tally ! -user tally"), "")


if __name__ == "__main__":
    unittest.main()

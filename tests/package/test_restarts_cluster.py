"""Upgrades and restarts in a cluster with FINAL numbers, node by node, while a real Asterisk has calls on each node.
Only with TALLY_LONG=1. Needs a Debian that has etcd-server to offer. Asterisk is put into ASTERISK_DIR if need be."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

from callers import DIRECTORY, RIG, Rig
from harness import LONG, ROOT, TMP, die_with_parent, eventually, run
from machines import Lan
from restarts import COUNTERS, DEB, DRAIN, ENDING, EVENTS, RATE, WAITING, RestartTest, restart, status_of
from site_of_nodes import ETCD, NAMES
from long_calls import SCRIPT

HELD = 10  # calls of the Asterisk that stay on each node
MENU = """
[script menu]
step = answer
step = count pbx tag=${arg1}
step = set-variable FIRST "${number} ${status}"
step = exec Dial "Local/${arg2}@hold"
step = count pbx tag=${arg1}
step = say-number
step = set-variable SECOND "${number} ${status}"
"""
# 1N stays on node N until it is released, and 2N for a second.
DIALPLAN = """
[tally]
exten => _[12]X,1,AGI(agi://192.0.2.${EXTEN:1}/menu,${UNIQUEID},${EXTEN:0:1})
 same => n,Verbose(1,heard ${UNIQUEID} ${EXTEN} ${AGISTATUS} ${FIRST} ${SECOND}.)
 same => n,Hangup()

[hold]
exten => _X,1,Wait(1)
 same => n,GotoIf($[${EXTEN} = 1 & "${GLOBAL(RELEASED)}" = ""]?1)
 same => n,Hangup()
"""


def load_tests(_loader, tests, _pattern):
    return tests if LONG else unittest.TestSuite()


class Switchboard:
    """What a Rig needs of a site and its machine: this Asterisk is on the network itself."""

    name = "pbx"

    def __init__(self, lan, folder):
        self.folder, self.machines, self.network = folder, {self.name: self}, lambda: [*lan.enter(), "--"]
        open(os.path.join(folder, "resolv.conf"), "w", encoding="ascii").close()


class Cluster(RestartTest):
    def setUp(self):
        super().setUp()
        run("bash", RIG, "install", DIRECTORY, limit=1800)
        self.lan = Lan()
        self.addCleanup(self.lan.close)
        folder = tempfile.mkdtemp(prefix="restarts-", dir=TMP)
        self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
        self.machines = [self.switch_on(name) for name in NAMES]
        self.form_cluster()
        dialplan = os.path.join(folder, "extensions.conf")
        with open(dialplan, "w", encoding="ascii") as file:
            file.write(DIALPLAN)
        self.rig = Rig(Switchboard(self.lan, folder), Switchboard.name, dialplan)
        self.addCleanup(self.rig.end)
        self.placed = 0

    def form_cluster(self):
        with open(os.path.join(ROOT, "deploy", "cluster.conf"), encoding="utf-8") as file:
            conf = file.read() + ETCD + SCRIPT + MENU
        for number, machine in enumerate(self.machines, 1):
            self.lan.plug(machine.wait_up(), f"192.0.2.{number}")
            machine.run("dpkg", "--install", machine.put(DEB))
            key = json.loads(machine.sh("tallyctl --json key"))["key"]
            conf = conf.replace(f"KEY-OF-{machine.name}", key)
        for machine in self.machines:
            machine.write("/etc/tally/tally.conf", conf)
            machine.sh("""apt-get install -y --no-install-recommends etcd-server
                tallyctl etcd >/etc/default/etcd
                systemctl restart --no-block etcd""", limit=120)
            restart(machine)
        self.wait_well()

    def wait_well(self):
        """As the loop of deploy/docs/upgrades.md does."""
        def well(status):
            return status and status["verdict"] == "ok" and status["numbers"] == "FINAL"
        for machine in self.machines:
            eventually(lambda: well(status_of(machine)) or time.sleep(0.2), 300, f"{machine.name} is well")

    def dial(self, extension):
        subprocess.run(self.rig.command("cli", f"channel originate Local/{extension}@default application Wait 3600"),
                       env=self.rig.env, check=True, stdin=subprocess.DEVNULL, preexec_fn=die_with_parent)
        self.placed += 1

    def dial_until(self, over):
        while not over.wait(0.3):
            self.dial(21 + self.placed % len(NAMES))

    def heard(self):
        return re.findall(r"app_verbose.c: +heard (\S+) (\d+) (.*)\.$", self.rig.log(), re.M)

    def assertAsteriskHeardAll(self):
        eventually(lambda: len(self.heard()) == self.placed or time.sleep(0.5), 60, "the Asterisk's calls have ended")
        counts = []
        for uniqueid, extension, what in self.heard():
            whole = re.fullmatch(r"SUCCESS (\d+) FINAL (\d+) FINAL", what)
            self.assertTrue(whole, f"call {uniqueid} to {extension}: {what}")
            counts += [(uniqueid, int(number)) for number in whole.groups()]
        self.assertEqual(sorted(number for _, number in counts), list(range(1, 2 * self.placed + 1)))
        self.assertEqual(sorted(self.rig.said()), sorted(number for _, number in counts[1::2]))
        self.assertLogged(self.machines[0], "pbx", counts)

    def test_no_call_notices_upgrades_restarts_and_killed_masters_of_one_node_after_another(self):
        self.fill(self.machines[0])
        for machine in self.machines:
            eventually(lambda: (status := status_of(machine))["counters"] == COUNTERS and status["etcd"]["waiting"] == 0
                       or time.sleep(0.2), 300, f"{machine.name} has all counters, and etcd has numbered them")
        self.wait_well()
        for number in range(HELD * len(NAMES)):
            self.dial(11 + number % len(NAMES))
        eventually(lambda: self.machines[0].sh("tallyctl get pbx", check=False).strip() == str(self.placed), 60,
                   "the Asterisk has calls on each node")
        waiting = [self.talkers(machine, "hold", WAITING, ENDING) for machine in self.machines]
        for machine in self.machines:
            self.assertEqual(status_of(machine)["calls"]["open"], WAITING + HELD)
        newcomers = [self.talkers(machine, "come", RATE // 5, 2) for machine in self.machines]
        over = threading.Event()
        dialer = threading.Thread(target=self.dial_until, args=(over,))
        dialer.start()
        try:
            for event in EVENTS:
                for machine in self.machines:
                    self.go_through(machine, event, WAITING + HELD)
                    self.wait_well()
        finally:
            over.set()
            dialer.join()
        time.sleep(DRAIN + 1)
        came = [call for crowd in newcomers for call in crowd.calls()]
        self.rig.run("cli", "dialplan set global RELEASED 1")
        for crowd in waiting:
            crowd.release()
        waited = [call for crowd in waiting for call in crowd.calls()]
        print(f"{len(waited)} waiting calls, {status_of(self.machines[2])['counters']} counters; the Asterisk had "
              f"{HELD * len(NAMES)} waiting calls and {self.placed} in all")
        self.assertAsteriskHeardAll()
        self.wait_well()
        self.assertWhole(self.machines[0], waited + came)
        self.assertNobodyWaitedLong(came)

"""Tests rolling upgrades and restarts of a cluster with FINAL numbers, while a real Asterisk has calls on every node.
Runs only with TALLY_LONG=1, and needs a Debian image in which etcd-server can be installed. Installs Asterisk into
ASTERISK_DIR if it is missing."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time

import pytest

from support.asterisk.site_of_nodes import ETCD, NAMES
from support.asterisk.three_asterisks import DIRECTORY, RIG, Rig
from support.harness import ROOT, TMP, die_with_parent, eventually, run
from support.machines import Lan
from support.package.long_call_generator import SCRIPT
from support.package.restart_test_helpers import (COUNTERS, DEB, DRAIN, EVENTS, HANGUP_SPREAD, HELD_CALLS, RATE,
                                                  RestartTest, install, node_status, restart, upgrade)

pytestmark = pytest.mark.long

PBX_CALLS = 10  # long-running Asterisk calls per node
INVITED_CONF = """
[node]
state = /var/lib/tally
user = tally

[fastagi]
listen = 0.0.0.0:4573
allow = 127.0.0.0/8
allow = 192.0.2.0/24
"""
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
# Extension 1N holds a call on node N until the global RELEASED is set; extension 2N holds it for one second.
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


class StandaloneSite:
    """A minimal substitute for the site and machine objects that Rig (the Asterisk controller) expects, so that
    Asterisk runs directly in the test LAN's network namespace."""

    name = "pbx"

    def __init__(self, lan, folder):
        self.folder, self.machines, self.network = folder, {self.name: self}, lambda: [*lan.enter(), "--"]
        open(os.path.join(folder, "resolv.conf"), "w", encoding="ascii").close()


class ClusterTest(RestartTest):
    """A subclass has `names` for its machines, and form_cluster()."""

    def setUp(self):
        super().setUp()
        run("bash", RIG, "install", DIRECTORY, limit=1800)
        self.lan = Lan()
        self.addCleanup(self.lan.close)
        folder = tempfile.mkdtemp(prefix="restarts-", dir=TMP)
        self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
        self.machines = [self.switch_on(name) for name in self.names]
        for number, machine in enumerate(self.machines, 1):
            self.lan.plug(machine.wait_up(), f"192.0.2.{number}")
        self.form_cluster()
        dialplan = os.path.join(folder, "extensions.conf")
        with open(dialplan, "w", encoding="ascii") as file:
            file.write(DIALPLAN)
        self.rig = Rig(StandaloneSite(self.lan, folder), StandaloneSite.name, dialplan)
        self.addCleanup(self.rig.end)
        self.placed = 0

    def wait_healthy(self):
        """Wait until every node's status is "ok" with FINAL numbers, like the loop in deploy/docs/upgrades.md."""
        def is_healthy(status):
            return status and status["verdict"] == "ok" and status["numbers"] == "FINAL"
        for machine in self.machines:
            eventually(lambda: is_healthy(node_status(machine)) or time.sleep(0.2), 300, f"{machine.name} is well")

    def dial(self, extension):
        subprocess.run(self.rig.command("cli", f"channel originate Local/{extension}@default application Wait 3600"),
                       env=self.rig.env, check=True, stdin=subprocess.DEVNULL, preexec_fn=die_with_parent)
        self.placed += 1

    def dial_until(self, stop):
        while not stop.wait(0.3):
            self.dial(21 + self.placed % len(self.names))

    def heard(self):
        return re.findall(r"app_verbose.c: +heard (\S+) (\d+) (.*)\.$", self.rig.log(), re.M)

    def run_during_calls(self, events):
        """Runs each event on each machine in turn. Returns the generators' held calls and new calls."""
        self.create_counters(self.machines[0])
        for machine in self.machines:
            eventually(lambda: (status := node_status(machine))["counters"] == COUNTERS
                       and status["etcd"]["waiting"] == 0 or time.sleep(0.2), 300,
                       f"{machine.name} has all counters, and etcd has numbered them")
        self.wait_healthy()
        for number in range(PBX_CALLS * len(self.names)):
            self.dial(11 + number % len(self.names))
        eventually(lambda: self.machines[0].sh("tallyctl get pbx", check=False).strip() == str(self.placed), 60,
                   "the Asterisk has calls on each node")
        held = [self.start_calls(machine, "hold", HELD_CALLS, HANGUP_SPREAD) for machine in self.machines]
        for machine in self.machines:
            self.assertEqual(node_status(machine)["calls"]["open"], HELD_CALLS + PBX_CALLS)
        new_calls = [self.start_calls(machine, "come", RATE // 5, 2) for machine in self.machines]
        stop = threading.Event()
        dialer = threading.Thread(target=self.dial_until, args=(stop,))
        dialer.start()
        try:
            for event in events:
                for machine in self.machines:
                    self.run_event(machine, event, HELD_CALLS + PBX_CALLS)
                    self.wait_healthy()
        finally:
            stop.set()
            dialer.join()
        time.sleep(DRAIN + 1)
        new_results = [call for generator in new_calls for call in generator.calls()]
        self.rig.run("cli", "dialplan set global RELEASED 1")
        for generator in held:
            generator.release()
        held_results = [call for generator in held for call in generator.calls()]
        print(f"{len(held_results)} waiting calls, {node_status(self.machines[-1])['counters']} counters; "
              f"the Asterisk had {PBX_CALLS * len(self.names)} waiting calls and {self.placed} in all")
        eventually(lambda: len(self.heard()) == self.placed or time.sleep(0.5), 60, "the Asterisk's calls have ended")
        self.wait_healthy()
        return held_results, new_results


class Cluster(ClusterTest):
    names = NAMES

    def form_cluster(self):
        with open(os.path.join(ROOT, "deploy", "cluster.conf"), encoding="utf-8") as file:
            conf = file.read() + ETCD + SCRIPT + MENU
        for machine in self.machines:
            machine.run("dpkg", "--install", machine.put(DEB))
            key = json.loads(machine.sh("tallyctl --json key"))["key"]
            conf = conf.replace(f"KEY-OF-{machine.name}", key)
        for machine in self.machines:
            machine.write("/etc/tally/tally.conf", conf)
            machine.sh("""apt-get install -y --no-install-recommends etcd-server
                tallyctl etcd >/etc/default/etcd
                systemctl restart --no-block etcd""", limit=120)
            restart(machine)
        self.wait_healthy()

    def assertAsteriskHeardAll(self):
        counts = []
        for uniqueid, extension, what in self.heard():
            match = re.fullmatch(r"SUCCESS (\d+) FINAL (\d+) FINAL", what)
            self.assertTrue(match, f"call {uniqueid} to {extension}: {what}")
            counts += [(uniqueid, int(number)) for number in match.groups()]
        self.assertEqual(sorted(number for _, number in counts), list(range(1, 2 * self.placed + 1)))
        self.assertEqual(sorted(self.rig.said()), sorted(number for _, number in counts[1::2]))
        self.assertLogged(self.machines[0], "pbx", counts)

    def test_calls_survive_rolling_upgrades_restarts_and_killed_masters(self):
        held, new = self.run_during_calls(EVENTS)
        self.assertAsteriskHeardAll()
        self.assertCallsIntact(self.machines[0], held + new)
        self.assertLatencyBounded(new)


@pytest.mark.platform
class ReleasedPair(ClusterTest):
    """Two nodes of the package TALLY_RELEASED_DEB, which have joined by an invitation.

    Only the first runs etcd, so numbers can be PROVISIONAL while it restarts."""

    names = NAMES[:2]

    def form_cluster(self):
        for machine in self.machines:
            install(machine, machine.put(os.environ["TALLY_RELEASED_DEB"]))
            machine.write("/etc/tally/tally.conf", INVITED_CONF + SCRIPT + MENU)
            restart(machine)
        token = re.search(r"cluster join (\S+)", self.machines[0].sh("tallyctl cluster invite", limit=120))[1]
        self.machines[1].run("tallyctl", "cluster", "join", token, limit=120)
        self.wait_healthy()

    def test_calls_survive_a_rolling_upgrade(self):
        def releases():
            return {node_status(machine)["version"] for machine in self.machines}
        before, = releases()
        held, new = self.run_during_calls([upgrade])
        after, = releases()
        self.assertNotEqual(after, before)
        self.assertEqual([call for call in held + new if "error" in call][:5], [])
        numbers = {counter: [call[counter] for call in held + new] for counter in ("begun", "ended")} | {"pbx": []}
        for uniqueid, extension, what in self.heard():
            self.assertRegex(what, r"^SUCCESS( \d+ (FINAL|PROVISIONAL)){2}$", f"call {uniqueid} to {extension}")
            numbers["pbx"] += re.findall(r"(\d+) (\w+)", what)
        for counter, results in numbers.items():
            final = [number for number, status in results if status == "FINAL"]
            print(f"{counter}: {len(results)} counts, of which {len(final)} were FINAL")
            self.assertEqual(len(set(final)), len(final), "FINAL numbers are unique")
            for machine in self.machines:
                self.assertEqual(int(machine.sh(f"tallyctl get {counter}")), len(results))

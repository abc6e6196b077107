"""On booted machines, the bill agrees with a carrier's ledger after a reboot. After a crash of Asterisk or a power
failure, it has an estimate of each call.

Asterisk is a service of the first machine, and all times are real."""

import json
import math
import os
import re
import time
from types import SimpleNamespace
from unittest import mock

import pytest

from support.asterisk.lan_pbxs import LanHost
from support.asterisk.metered_office import number_on
from support.asterisk.rules_office import PlainOffice
from support.harness import ServerTest, avoid_midnight, eventually
from support.machines import Lan
from support.package.machine import Machine
from support.package.restart_test_helpers import BASE, DEB, install, node_status, restart

pytestmark = [pytest.mark.long, pytest.mark.slow]

CREDIT = 100
PREPAID = ("101", "102", "103", "104", "105", "106")
# As in Debian's asterisk.service, nothing orders this service and tally.service.
AS_SERVICE = ("systemd-run", "--quiet", "--wait", "--pipe", "--collect", "--unit=asterisk",
              "--property=Wants=network-online.target", "--property=After=network-online.target")


class OneNode(ServerTest):
    release, names = 17, ("pbx",)

    def setUp(self):
        super().setUp()
        avoid_midnight(1200)
        self.addCleanup((lan := Lan()).close)
        self.hosts = [LanHost(lan, f"192.0.2.{number}") for number, _ in enumerate(self.names, 1)]
        for host in self.hosts:
            self.addCleanup(host.close)
        with self.hosts[0].namespace:
            self.office = PlainOffice(self.release)
        self.addCleanup(self.office.close)
        self.machines = [Machine(BASE, name, os.path.join(self.folder, f"{name}.log"),
                                 disk=os.path.join(self.folder, name), network=host.namespace,
                                 shared=self.office.pbx.chroot) for name, host in zip(self.names, self.hosts)]
        for machine in self.machines:
            self.addCleanup(machine.close)
            install(machine.boot(), machine.put(DEB))
            machine.add_asterisk_user(self.office.pbx.chroot)
        self.pbx_machine, self.ledger, self.lost, self.prepaid = self.machines[0], [], [], iter(PREPAID)
        self.form_cluster()
        for phone in PREPAID:
            self.pbx_machine.sh(f"tallyctl add prepaid -{CREDIT} --of {phone} --per none --reason paid")

    def form_cluster(self):
        pass

    def start_asterisk(self):
        for machine in self.machines:
            eventually(lambda: (node_status(machine) or {}).get("verdict") == "ok" or time.sleep(1), 300,
                       f"{machine.name} is healthy")
        with self.hosts[0].namespace, mock.patch.dict(os.environ,
                                                      RIG_ENTER=" ".join(self.pbx_machine.words(AS_SERVICE))):
            self.office.start()
        self.office.use(SimpleNamespace(port=4573), TALLY_MONTHLY_MINUTES="unlimited", TALLY_PREPAID=",".join(PREPAID))

    def place_calls(self, *durations):
        """Returns when a prepaid and a postpaid call have lasted for each of these seconds."""
        self.start_asterisk()
        end, self.calls = time.monotonic() + max(durations), {}
        for duration in durations:
            time.sleep(max(end - duration - time.monotonic(), 0))
            for phone in next(self.prepaid), "201":
                dialog = self.office.direct(phone, number_on(0))
                self.calls[phone, self.office.call_ids(phone)[-1]] = dialog
        time.sleep(max(dialog.answered + durations[-1] - time.monotonic(), 0))

    def enter_calls(self, ledger):
        for (phone, call_id), dialog in self.calls.items():
            dialog.ended = dialog.ended or time.monotonic()
            ledger.append((phone, call_id, dialog.duration))

    def rows(self, machine, *command):
        output = machine.run("tallyctl", "--json", *command, check=False).stdout
        return [json.loads(line) for line in output.splitlines()]

    def statement(self, machine):
        return [row for row in self.rows(machine, "statement", "minutes") if row["type"] == "call"]

    def reported(self, machine):
        return [row for row in self.statement(machine) if "status" not in row]

    def assertBillsAgreeWithLedger(self, event, limit):
        for machine in self.machines:
            eventually(lambda: len(self.reported(machine)) >= len(self.ledger) or time.sleep(2), limit,
                       f"{machine.name} has billed every call after {event}")
            calls = self.reported(machine)
            self.assertCountEqual([(row["of"], row["call_id"]) for row in calls], [each[:2] for each in self.ledger])
            billed, minutes = {row["call_id"]: row for row in calls}, {}
            for phone, call_id, duration in self.ledger:
                row = billed[call_id]
                self.assertEqual(row["amount"], math.ceil(duration / 60), f"{duration} s: {row}")
                self.assertLessEqual(row["seconds"], math.ceil(duration), row)
                minutes[phone] = minutes.get(phone, 0) + row["amount"]
            expected = {phone: (used, 0 if phone in PREPAID else used) for phone, used in minutes.items()}
            for row in self.estimates(machine):
                used, to_bill = expected.get(row["of"], (0, 0))
                expected[row["of"]] = used + row["amount"], to_bill + row["amount"]
            eventually(lambda: expected == {row["of"]: (row["minutes"], row["to_bill"])
                                            for row in self.rows(machine, "bill") if row["type"] == "phone"},
                       60, f"the bill is {expected}")
            for phone in PREPAID:
                self.assertEqual(int(machine.sh(f"tallyctl get prepaid --of {phone} --per none")),
                                 minutes.get(phone, 0) - CREDIT, phone)

    def estimates(self, machine):
        return [row for row in self.statement(machine) if row.get("status") == "estimated"]

    def assertEstimatesLostCalls(self, event, limit):
        for machine in self.machines:
            eventually(lambda: len(self.estimates(machine)) >= len(self.lost) or time.sleep(2), limit,
                       f"{machine.name} estimates every call after {event}")
            calls = self.estimates(machine)
            self.assertCountEqual([(call["of"], call["call_id"]) for call in calls], [each[:2] for each in self.lost])
            shown = {call["call_id"]: call["seconds"] for call in calls}
            for _, call_id, duration in self.lost:
                self.assertIn(math.ceil(duration) - shown[call_id], range(121), call_id)
        print(f"{event}:", "; ".join(f"{phone} {duration:.0f} s, estimated at {shown[call_id]} s"
                                     for phone, call_id, duration in self.lost[-len(self.calls):]))
        self.assertBillsAgreeWithLedger(event, 30)

    def test_each_call_is_billed_once(self):
        self.assertNotIn("asterisk", self.pbx_machine.sh("systemctl show -p Before -p RequiredBy -p WantedBy tally"))
        self.place_calls(70, 3)
        started = time.monotonic()
        restart(self.pbx_machine)
        print(f"a restart during calls took {time.monotonic() - started:.1f} s")
        self.assertNotIn("metered calls", self.pbx_machine.sh("journalctl -u tally"))
        self.pbx_machine.reboot()
        self.assertTrue(all(dialog.ended for dialog in self.calls.values()), "the carrier has got each BYE")
        self.enter_calls(self.ledger)
        self.assertBillsAgreeWithLedger("a reboot", 30)

        self.place_calls(200, 5)
        self.pbx_machine.run("systemctl", "kill", "--signal=KILL", "asterisk")
        self.enter_calls(self.lost)
        self.assertEstimatesLostCalls("a crash of Asterisk", 240)

        self.place_calls(200, 5)
        for machine in self.machines:
            machine.close()
        self.enter_calls(self.lost)
        for machine in self.machines:
            machine.boot()
        self.assertEstimatesLostCalls("a power failure", 300)


class Pair(OneNode):
    names = ("pbx", "standby")

    def form_cluster(self):
        first, second = self.machines
        first.run("apt-get", "install", "-y", "--no-install-recommends", "etcd-server", limit=120)
        token = re.search(r"cluster join (\S+)", first.sh("tallyctl cluster invite", limit=120))[1]
        second.run("tallyctl", "cluster", "join", token, limit=120)


class OneNodeOn16(OneNode):
    release = 16


class PairOn16(Pair):
    release = 16

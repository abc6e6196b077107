"""The active and standby PBX of deployments.md, with real keepalived and Asterisk on a private LAN."""

import json
import os
import re

import pytest

from support.asterisk.deployments import FORBIDDEN, PAGE, DeploymentTest, recipe, route
from support.asterisk.lan_pbxs import path_of
from support.asterisk.metered_office import number_on, reported
from support.asterisk.pbx import Manager, read, write
from support.asterisk.softphones import UNAVAILABLE
from support.documents import text_of
from support.harness import alive, eventually, run
from support.limit_callers import in_use

pytestmark = pytest.mark.slow


class StandbyPair(DeploymentTest):
    DIALPLAN = """[from-pstn]
exten => 500,1,Gosub(tally-request,s,1("recall,blacklist,of=agi_callerid"))
 same => n,ExecIf($["${blacklist}" != ""]?Hangup(21))
 same => n,AGI(${TALLY}/count,tickets,wait=${WAIT})
 same => n,UserEvent(ticket,Ticket: ${TALLY_STATUS} ${TALLY_NUMBER})
 same => n,Busy(1)
[from-internal]
"""

    def set_up(self, machines, active):
        """The first two machines run Asterisk, and a third is a witness. `active` is 0 or 1."""
        self.floating = re.search(r"`bind = (\S+)`", text_of(PAGE))[1]
        self.plug_in_phones(("201", "202", "trunk1"), self.floating)
        self.members = [self.machine(number, host=self.host(number), start=False) for number in range(1, machines + 1)]
        for witness in self.members[2:]:
            write(witness.folder, tally=read(witness.conf).replace("workers = 1", "workers = 0"))
            witness.launch()
        for node in self.members[:2]:
            node.start()
        self.join_all(self.members)
        endpoints = self.phones.endpoints(lambda name: "from-pstn" if name == "trunk1" else "from-internal")
        setting, value = re.search(r"`net\.(\S+) = (\d)`", text_of(PAGE)).groups()
        self.keepalived = []
        for node in self.members[active], self.members[1 - active]:
            node.host.sysctl(setting.replace(".", "/"), value)
            pbx = self.asterisk(node.host, self.floating, endpoints.replace("aors =", "rtp_timeout = 20\naors ="), node,
                                self.DIALPLAN + route("_0X.", "national", 2), TALLY_MONTHLY_MINUTES=500, WAIT="20s")
            pbx.node, inside = node, pbx.root.removeprefix(pbx.chroot)
            write(node.folder, keepalived=recipe("keepalived").replace(
                "/usr/sbin/asterisk", f"{path_of('chroot')} {pbx.chroot} asterisk -C {inside}/etc/asterisk.conf"))
            self.keepalived.append(self.serve(node.host, "keepalived", "--dont-fork", "--log-console", "--no-syslog",
                                              "--use-file", os.path.join(node.folder, "keepalived.conf")))
            self.wait_active(self.pbxs[0])
        self.old, self.new = self.pbxs
        self.old.node.ctl("remember", "blacklist=spam", "--of", "0305550199")
        self.assertEqual([self.ticket(self.old), self.ticket(self.old)], ["FINAL 1", "FINAL 2"])
        self.talk("201", payer="201")[0].hang_up()
        self.assertBilled(self.new.node)
        self.wait_slots_free()

    def wait_slots_free(self):
        eventually(lambda: not in_use(self.new.node, "trunk1"), 60, "the trunk's slots are free")

    def wait_active(self, pbx):
        """Waits until the phones' packets for the floating address go to that machine."""
        def is_reached():
            with pbx.host.namespace:
                link, = json.loads(run("ip", "-j", "address", "show", "eth0").stdout)
            cached = self.lan.run("ip", "neighbour", "show", self.floating).stdout
            return f"'{self.floating}'" in str(link) and (not cached or link["address"] in cached)
        eventually(is_reached, 60, f"{pbx.host.address} has the floating address")

    def ticket(self, pbx):
        start = len(pbx.ami.events)
        self.phones["trunk1"].call("500", "0305550100").result()
        return pbx.ami.wait(lambda: pbx.ami.find("UserEvent", start, UserEvent="ticket"), "a ticket")[0]["Ticket"]

    def check_new_pbx(self, ticket, limit):
        self.assertEqual([self.ticket(self.new), self.ticket(self.new)], [f"{ticket} 3", f"{ticket} 4"])
        self.assertEqual(self.phones["trunk1"].call("500", "0305550199").result(), FORBIDDEN)
        start = len(self.new.ami.events)
        calls = [self.talk(phone, payer=phone)[0] for phone in ("201", "202")]
        self.assertEqual(self.phones["202"].call(number_on("00")).result(), UNAVAILABLE)
        self.new.flush_events()
        self.assertEqual([each["Status"] for each in self.new.ami.find("UserEvent", start, UserEvent="limit")],
                         [limit, limit, "DENIED"])
        for call in calls:
            call.hang_up()
        self.new.wait_idle()

    def test_a_planned_switch_waits_for_the_last_call_and_changes_nothing(self):
        self.set_up(2, active=0)
        call, at_carrier = self.talk("202", payer="202")
        with self.old.host.namespace:
            console = Manager(self.old.ami_port)  # The command blocks its session.
        console.send("Command", Command=re.search(r"planned switch, run `asterisk -rx '(.*?)'", text_of(PAGE))[1])
        self.talk("201", payer="201")[0].hang_up()
        self.assertIsNone(at_carrier.ended)
        call.hang_up()
        eventually(lambda: not alive(self.old.pid), 60, "Asterisk stops")
        self.wait_active(self.new)
        self.wait_slots_free()
        self.check_new_pbx("FINAL", "FINAL")
        self.assertBilled(*self.members)

    def test_a_call_that_loses_its_address_keeps_its_slot_until_its_audio_times_out(self):
        self.set_up(2, active=0)
        call, at_carrier = self.talk("202")
        stop, = read(f"/proc/{self.keepalived[0].pid}/task/{self.keepalived[0].pid}/children").split()
        run("kill", stop)
        self.wait_active(self.new)
        call.hang_up()
        self.assertEqual((in_use(self.new.node, "trunk1"), at_carrier.ended), (1, None))
        self.old.wait_idle()
        self.wait_slots_free()
        eventually(lambda: reported(self.new.node, "minutes") == {"201": 1, "202": 1}, 60, "a bill")

    def check_power_cut(self, ticket):
        lost = [self.talk("202") for _ in range(2)]
        self.old.host.set_cable(False)
        self.keepalived[0].kill()
        self.old.kill()
        self.old.node.kill()
        self.wait_active(self.new)
        self.assertEqual(in_use(self.new.node, "trunk1"), len(lost))
        self.wait_slots_free()
        self.check_new_pbx(ticket, "PROVISIONAL")
        self.assertIsNone(reported(self.new.node, "minutes"))
        self.old.host.set_cable(True)
        self.old.node.start()
        self.assertBilled(*self.members)

    def test_the_first_machine_loses_power(self):
        self.set_up(2, active=0)
        self.new.ami.cli("dialplan set global WAIT 1s")
        self.check_power_cut("PROVISIONAL")

    def test_the_second_machine_loses_power(self):
        self.set_up(2, active=1)
        self.check_power_cut("FINAL")

    def test_the_first_machine_loses_power_beside_a_witness(self):
        self.set_up(3, active=0)
        self.check_power_cut("FINAL")

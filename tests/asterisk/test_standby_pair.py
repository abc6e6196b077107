"""The active and standby PBX of deploy/examples/standby-pair, with real keepalived and Asterisk on a private LAN."""

import json
import os
import re
import signal
import time

import pytest

from support.asterisk.deployments import CARRIER, FORBIDDEN, PAGE, DeploymentTest, route, shipped
from support.asterisk.dialplans import example
from support.asterisk.lan_pbxs import PHONES_HOST, path_of
from support.asterisk.metered_office import number_on, reported
from support.asterisk.pbx import Manager, read, write
from support.asterisk.softphones import OK, UNAVAILABLE
from support.documents import text_of
from support.harness import alive, assert_latency, eventually, run
from support.limit_callers import in_use

pytestmark = [pytest.mark.slow, pytest.mark.full_suite]

FLOATING, USERS, HOME_USER = "192.0.2.10", ("201", "202"), "203"
DISCARD_PORT = 9
PRIORITY_RECOVERY = 15  # Seconds after which a machine that reaches the router again has its full priority.
# With the shipped settings, a standby gives up registering after ten minutes, and a probe can revive a trunk by chance.
GIVES_UP_AT_ONCE = """[trunk1](+type=registration)
retry_interval = 1
max_retries = 1
[trunk1](+type=aor)
qualify_frequency = 3600
"""


def stated(pattern):
    return re.search(pattern, text_of(PAGE))[1]


class StandbyPair(DeploymentTest):
    """The phones and the trunk register, and 203 is behind NAT. The standby considers its trunk unreachable."""

    DIALPLAN = """[from-pstn]
exten => _2XX,1,Dial(PJSIP/${EXTEN})
exten => 500,1,Gosub(tally-request,s,1("recall,blacklist,of=agi_callerid"))
 same => n,ExecIf($["${blacklist}" != ""]?Hangup(21))
 same => n,AGI(${TALLY}/count,tickets,wait=${WAIT})
 same => n,UserEvent(ticket,Ticket: ${TALLY_STATUS} ${TALLY_NUMBER})
 same => n,Busy(1)
[from-internal]
"""
    GLOBALS = {"TALLY_MONTHLY_MINUTES": 500, "WAIT": "20s"}

    def pjsip(self):
        text = shipped("standby-pair/pjsip.conf", {CARRIER: self.carrier.address})
        common, phone = text.split("; Repeat the remaining sections for each phone.\n")
        return common + "".join(re.sub("201|PASSWORD", name, phone) for name in (*USERS, HOME_USER))

    def set_up(self, machines, active, more_pjsip=""):
        """The first two machines run Asterisk, and a third is a witness. `active` is 0 or 1."""
        self.plug_in_phones((*USERS, "trunk1"), FLOATING)
        self.carrier, self.home_phone = self.phones["trunk1"], self.phone_behind_nat(HOME_USER, FLOATING)
        self.members = [self.machine(number, host=self.host(number), start=False) for number in range(1, machines + 1)]
        for witness in self.members[2:]:
            write(witness.folder, tally=read(witness.conf).replace("workers = 1", "workers = 0"))
            witness.launch()
        for node in self.members[:2]:
            node.start()
        self.join_all(self.members)
        setting, value = re.search(r"(?m)^net\.(\S+) = (.*)", shipped("standby-pair/90-standby-pair.conf")).groups()
        # The option T would keep the audio in Asterisk even with direct media.
        self.dialplan = self.DIALPLAN + example("recipes.md", "_11[02]") + route("_0X.", "national", 2, dial_options="")
        for node in self.members[active], self.members[1 - active]:
            node.host.sysctl(setting.replace(".", "/"), value)
            pbx = self.asterisk(node.host, self.pjsip() + more_pjsip, node, self.dialplan, **self.GLOBALS)
            pbx.node = node
            self.start_keepalived(pbx)
            self.wait_active(self.pbxs[0])
        self.old, self.new = self.pbxs
        for phone in self.home_phone, *(self.phones[user] for user in USERS):
            phone.register()
        eventually(lambda: self.connects(self.phones["201"], "112"), 60, "the trunk is reachable")
        self.old.node.ctl("remember", "blacklist=spam", "--of", "0305550199")
        self.assertEqual([self.ticket(self.old), self.ticket(self.old)], ["FINAL 1", "FINAL 2"])
        self.talk("201", payer="201")[0].hang_up()
        self.assertBilled(self.new.node)
        self.wait_slots_free()
        self.wait_trunk_unreachable(self.new)

    def start_keepalived(self, pbx):
        console = f"{path_of('chroot')} {pbx.chroot} asterisk -C {pbx.root.removeprefix(pbx.chroot)}/etc/asterisk.conf"
        script = os.path.join(pbx.node.folder, "takeover.conf")
        paths = {"/usr/sbin/asterisk": console}
        write(pbx.node.folder, takeover=shipped("standby-pair/pbx-takeover", paths),
              keepalived=shipped("standby-pair/keepalived.conf", paths | {"/usr/local/sbin/pbx-takeover": script}))
        run("chmod", stated(r"with mode (\d+)"), script)
        pbx.keepalived = self.serve(pbx.host, "keepalived", "--dont-fork", "--log-console", "--no-syslog",
                                    "--use-file", os.path.join(pbx.node.folder, "keepalived.conf"))

    def stop_keepalived(self, pbx):
        pid, = read(f"/proc/{pbx.keepalived.pid}/task/{pbx.keepalived.pid}/children").split()
        os.kill(int(pid), signal.SIGTERM)

    def wait_trunk_unreachable(self, pbx):
        pbx.ami.cli("pjsip qualify trunk1")
        eventually(lambda: re.search(r"trunk1/.* Unavail", pbx.ami.cli("pjsip show contacts")), 60, "a probe fails")

    def registrations(self):
        return self.carrier.requests.count(("REGISTER", FLOATING))

    def connects(self, party, number):
        time.sleep(0.2)  # Paces the attempts of eventually().
        call = party.call(number)
        with party.phones.changed:  # While the address moves, nobody responds.
            party.phones.changed.wait_for(lambda: call.status, 2)
        return call.status == OK and call.hang_up()

    def check_audio(self, *ends):
        for end in ends:
            self.assertEqual(end.audio_host, FLOATING)
            end.wait_audio()

    def check_emergency_call_from_behind_nat(self):
        self.assertEqual((call := self.home_phone.call("112")).result(), OK)
        self.check_audio(call, self.carrier.gets("112"))
        call.hang_up()

    def fail_over(self, stop, delay=0):
        """Calls stop(), and checks the page's times, plus the delay that the page states for this kind of failure."""
        registrations = self.registrations()
        stop()
        stopped = time.monotonic()

        def check(what, condition, limit):
            eventually(condition, limit + 40, what)
            print(f"{what} after {time.monotonic() - stopped:.1f} s")
            assert_latency(time.monotonic() - stopped, limit + delay, what)
        self.wait_active(self.new)
        check("an emergency call connects", lambda: self.connects(self.phones["201"], "112"),
              int(stated(r"emergency calls \| Within (\d+) s")))
        check("the trunk registers", lambda: "Registered" in self.new.ami.cli("pjsip show registrations").split(),
              int(stated(r"new registration \| Within (\d+) s")))
        self.assertGreater(self.registrations(), registrations)
        self.check_emergency_call_from_behind_nat()
        for user in *USERS, HOME_USER:
            check(f"{user} can be called", lambda: self.connects(self.carrier, user),
                  int(stated(r"phone that registers \| Within (\d+) s")))
        self.new.wait_idle()

    def wait_slots_free(self):
        eventually(lambda: not in_use(self.new.node, "trunk1"), 60, "the trunk's slots are free")

    def link_of(self, pbx):
        with pbx.host.namespace:
            return json.loads(run("ip", "-j", "address", "show", "eth0").stdout)[0]

    def holders(self):
        """Returns the Asterisks whose machine has the floating address."""
        return [pbx for pbx in self.pbxs if FLOATING in (each["local"] for each in self.link_of(pbx)["addr_info"])]

    def wait_active(self, pbx):
        """Waits until the phones' packets for the floating address go to that machine."""
        def is_reached():
            time.sleep(0.1)  # Each poll starts processes.
            cached = self.lan.run("ip", "neighbour", "show", FLOATING).stdout
            return pbx in self.holders() and (not cached or self.link_of(pbx)["address"] in cached)
        eventually(is_reached, 60, f"{pbx.host.address} has the floating address")

    def ticket(self, pbx):
        start = len(pbx.ami.events)
        self.carrier.call("500", identity=f"0305550100@{PHONES_HOST}").result()
        return pbx.ami.wait(lambda: pbx.ami.find("UserEvent", start, UserEvent="ticket"), "a ticket")[0]["Ticket"]

    def check_new_pbx(self, ticket, limit):
        self.assertEqual([self.ticket(self.new), self.ticket(self.new)], [f"{ticket} 3", f"{ticket} 4"])
        self.assertEqual(self.carrier.call("500", identity=f"0305550199@{PHONES_HOST}").result(), FORBIDDEN)
        start = len(self.new.ami.events)
        calls = [self.talk(phone, payer=phone)[0] for phone in ("201", "202")]
        self.assertEqual(self.phones["202"].call(number_on("00")).result(), UNAVAILABLE)
        self.new.flush_events()
        self.assertEqual([each["Status"] for each in self.new.ami.find("UserEvent", start, UserEvent="limit")],
                         [limit, limit, "DENIED"])
        for call in calls:
            call.hang_up()
        self.new.wait_idle()

    def test_a_phone_behind_nat_has_audio_in_both_directions(self):
        self.set_up(2, active=0)
        self.check_emergency_call_from_behind_nat()
        self.assertEqual((call := self.carrier.call(HOME_USER)).result(), OK)
        self.check_audio(call, self.home_phone.gets(HOME_USER))

    def test_an_emergency_caller_who_sends_no_audio_for_a_minute_stays_connected(self):
        self.set_up(2, active=0)
        self.assertEqual((call := self.home_phone.call("112")).result(), OK)
        port, call.audio_port = call.audio_port, DISCARD_PORT
        time.sleep(60)
        self.assertIsNone(call.ended)
        call.audio_port = port
        self.check_audio(call, self.carrier.gets("112"))

    def cut_off_until_it_claims_the_address(self, pbx):
        pbx.host.set_forwarding(False)
        eventually(lambda: time.sleep(0.2) or self.holders() == self.pbxs, 60, "both machines have the address")

    def reconnect(self, pbx):
        """Asserts that the machine leaves the address to the other one."""
        pbx.host.set_forwarding(True)
        eventually(lambda: time.sleep(0.2) or len(self.holders()) == 1, 60, "one machine gives up the address")
        self.assertNotIn(pbx, self.holders())
        self.wait_active(*self.holders())

    def test_a_standby_that_is_cut_off_and_returns_disturbs_no_call(self):
        """The standby has the higher address, which wins if both machines have the same priority."""
        self.set_up(2, active=0)
        ends = self.talk("202", payer="202")
        for duration in 0, 8:
            self.cut_off_until_it_claims_the_address(self.new)
            time.sleep(duration)
            self.reconnect(self.new)
            self.check_audio(*ends)
            self.check_emergency_call_from_behind_nat()
            self.assertTrue(self.connects(self.carrier, "201"))
        time.sleep(PRIORITY_RECOVERY)
        self.assertEqual(self.holders(), [self.old])
        self.check_audio(*ends)
        ends[0].hang_up()
        self.assertBilled(*self.members)

    def test_an_active_machine_that_is_cut_off_and_returns_does_not_take_the_address_back(self):
        self.set_up(2, active=1)
        self.fail_over(lambda: self.old.host.set_forwarding(False))
        self.reconnect(self.old)
        time.sleep(PRIORITY_RECOVERY)
        self.assertEqual(self.holders(), [self.new])
        self.check_emergency_call_from_behind_nat()

    def test_a_dead_router_neither_moves_the_address_nor_prevents_a_failover(self):
        self.set_up(2, active=0)
        self.lan.run("nft", "table ip router { chain in { type filter hook input priority 0; "
                            "icmp type echo-request drop; }; }")
        eventually(lambda: sum("priority from 100 to 80" in read(log).rpartition("Script(router) failed")[2]
                               for log in self.server_logs) == 2, 60, "both machines miss the router")
        time.sleep(5)  # A standby takes over after 3.6 s.
        self.assertEqual(self.holders(), [self.old])
        self.check_emergency_call_from_behind_nat()
        self.fail_over(self.old.kill)

    def test_a_standby_that_has_given_up_on_its_trunk_registers_it_again(self):
        self.set_up(2, active=0, more_pjsip=GIVES_UP_AT_ONCE)
        eventually(lambda: "Maximum retries reached" in self.new.log(), 90, "the standby gives up registering")
        self.fail_over(self.old.kill)

    def test_a_planned_switch_waits_for_the_last_call_and_changes_nothing(self):
        self.set_up(2, active=0)
        call, at_carrier = self.talk("202", payer="202")
        with self.old.host.namespace:
            console = Manager(self.old.ami_port)  # The command blocks its session.
        console.send("Command", Command=re.search(r"planned switch, run `asterisk -rx '(.*?)'", text_of(PAGE))[1])
        self.talk("201", payer="201")[0].hang_up()
        self.assertIsNone(at_carrier.ended)
        call.hang_up()
        self.fail_over(lambda: eventually(lambda: not alive(self.old.pid), 60, "Asterisk stops"))
        self.wait_slots_free()
        self.check_new_pbx("FINAL", "FINAL")
        self.assertBilled(*self.members)

    def test_a_call_that_loses_its_address_keeps_its_slot_until_its_audio_times_out(self):
        self.set_up(2, active=0)
        call, at_carrier = self.talk("202")
        self.stop_keepalived(self.old)
        self.wait_active(self.new)
        call.hang_up()
        self.assertEqual((in_use(self.new.node, "trunk1"), at_carrier.ended), (1, None))
        time.sleep(timeout := int(stated(r"`rtp_timeout = (\d+)`")))
        self.old.wait_idle()  # The carrier, which gets no BYE, still sends audio to the floating address.
        self.wait_slots_free()
        # Asterisk checks the timeout in whole seconds, so the call ends just before or after a full minute.
        bills = [{"201": 1, "202": timeout // 60 + started} for started in (0, 1)]
        eventually(lambda: reported(self.new.node, "minutes") in bills, 60, "a bill")

    def test_each_asterisk_crashes_in_turn_and_then_one_hangs(self):
        shorter_delay = stated(r"`(\w+ = 1)` in the registration")
        self.set_up(2, active=0, more_pjsip=f"[trunk1](+type=registration)\n{shorter_delay}\n")
        for _ in range(2):
            self.fail_over(self.old.kill)
            self.talk("202", payer="202")[0].hang_up()
            self.old.start()
            self.load_dialplan(self.old, self.old.node, self.dialplan, **self.GLOBALS)
            self.old, self.new = self.new, self.old
            self.wait_trunk_unreachable(self.new)
        self.fail_over(lambda: os.kill(self.old.pid, signal.SIGSTOP), int(stated(r"needs (\d+) s more")))
        self.old.kill()
        self.check_new_pbx("FINAL", "FINAL")
        self.assertBilled(*self.members)

    def test_a_standby_that_was_active_earlier_reaches_the_trunk_and_the_phones(self):
        """Only keepalived stops, so each Asterisk keeps what it knows of the trunk and the phones."""
        self.set_up(2, active=0)
        self.fail_over(lambda: self.stop_keepalived(self.old))
        self.start_keepalived(self.old)
        self.old, self.new = self.new, self.old
        self.wait_trunk_unreachable(self.new)
        self.fail_over(lambda: self.stop_keepalived(self.old))
        self.check_new_pbx("FINAL", "FINAL")
        self.assertBilled(*self.members)

    def check_power_cut(self, ticket):
        lost = [self.talk("202") for _ in range(2)]

        def cut_power():
            self.old.host.set_cable(False)
            self.old.keepalived.kill()
            self.old.kill()
            self.old.node.kill()
            self.assertEqual(in_use(self.new.node, "trunk1"), len(lost))
        self.fail_over(cut_power)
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

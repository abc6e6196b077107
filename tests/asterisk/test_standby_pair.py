"""The active and standby PBX of deployments.md, with real keepalived and Asterisk on a private LAN."""

import json
import os
import re
import signal
import time

import pytest

from support.asterisk.deployments import FORBIDDEN, PAGE, DeploymentTest, recipe, route
from support.asterisk.dialplans import example
from support.asterisk.lan_pbxs import PHONES_HOST, path_of
from support.asterisk.metered_office import number_on, reported
from support.asterisk.pbx import Manager, read, write
from support.asterisk.softphones import OK, UNAVAILABLE
from support.documents import text_of
from support.harness import alive, assert_latency, eventually, run
from support.limit_callers import in_use

pytestmark = pytest.mark.slow

USERS = ("201", "202")
EXPIRY = 20  # The page's maximum_expiration, scaled down, in seconds.


def stated(pattern):
    return re.search(pattern, text_of(PAGE))[1]


class StandbyPair(DeploymentTest):
    """The phones and the trunk register. The standby has given up on its trunk before each failover."""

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
    PHONE = """[{name}](endpoint)
context = from-internal
rtp_timeout = 20
aors = {name}
auth = {name}
[{name}]
type = auth
username = {name}
password = {name}
[{name}]
type = aor
max_contacts = 1
minimum_expiration = 1
{expiry_setting} = {expiry}
qualify_frequency = {expiry}
"""
    TRUNK = """[trunk1](endpoint)
context = from-pstn
rtp_timeout = 20
aors = trunk1
[trunk1]
type = aor
contact = sip:{address}
qualify_frequency = 3600
[carrier]
type = registration
server_uri = sip:{address}
client_uri = sip:account@{host}
retry_interval = 1
max_retries = 1
{setting}
"""

    def endpoints(self, registration_setting):
        phones = "".join(self.PHONE.format(name=name, expiry_setting=stated(r"set `(\w+) = 60` in each phone's AOR"),
                                           expiry=EXPIRY) for name in USERS)
        trunk = self.TRUNK.format(address=self.carrier.address, host=PHONES_HOST, setting=registration_setting)
        return f"[global]\ntype = global\nmax_initial_qualify_time = 1\n{phones}{trunk}"

    def set_up(self, machines, active, registration_setting=""):
        """The first two machines run Asterisk, and a third is a witness. `active` is 0 or 1."""
        self.floating = stated(r"`bind = (\S+)`")
        self.plug_in_phones((*USERS, "trunk1"), self.floating)
        self.carrier = self.phones["trunk1"]
        self.members = [self.machine(number, host=self.host(number), start=False) for number in range(1, machines + 1)]
        for witness in self.members[2:]:
            write(witness.folder, tally=read(witness.conf).replace("workers = 1", "workers = 0"))
            witness.launch()
        for node in self.members[:2]:
            node.start()
        self.join_all(self.members)
        setting, value = stated(r"`net\.(\S+ = \d)`").split(" = ")
        self.dialplan = self.DIALPLAN + example("recipes.md", "_11[02]") + route("_0X.", "national", 2)
        for node in self.members[active], self.members[1 - active]:
            node.host.sysctl(setting.replace(".", "/"), value)
            pbx = self.asterisk(node.host, self.floating, self.endpoints(registration_setting), node, self.dialplan,
                                **self.GLOBALS)
            pbx.node = node
            self.start_keepalived(pbx)
            self.wait_active(self.pbxs[0])
        self.old, self.new = self.pbxs
        for user in USERS:
            self.phones[user].register()
        self.old.node.ctl("remember", "blacklist=spam", "--of", "0305550199")
        self.assertEqual([self.ticket(self.old), self.ticket(self.old)], ["FINAL 1", "FINAL 2"])
        self.talk("201", payer="201")[0].hang_up()
        self.assertBilled(self.new.node)
        self.wait_slots_free()
        self.wait_given_up(self.new)

    def start_keepalived(self, pbx):
        console = f"{path_of('chroot')} {pbx.chroot} asterisk -C {pbx.root.removeprefix(pbx.chroot)}/etc/asterisk.conf"
        script = os.path.join(pbx.node.folder, "takeover.conf")
        write(pbx.node.folder, takeover=recipe("sh").replace("/usr/sbin/asterisk", console),
              keepalived=recipe("keepalived").replace("/usr/sbin/asterisk", console)
              .replace(stated(r"Save it as `(\S+)`"), script))
        run(*stated(r"run `(chmod \d+)`").split(), script)
        pbx.keepalived = self.serve(pbx.host, "keepalived", "--dont-fork", "--log-console", "--no-syslog",
                                    "--use-file", os.path.join(pbx.node.folder, "keepalived.conf"))

    def stop_keepalived(self, pbx):
        pid, = read(f"/proc/{pbx.keepalived.pid}/task/{pbx.keepalived.pid}/children").split()
        os.kill(int(pid), signal.SIGTERM)

    def wait_trunk_unreachable(self, pbx):
        eventually(lambda: re.search(r"trunk1/.* Unavail", pbx.ami.cli("pjsip show contacts")), 60, "a probe fails")

    def wait_given_up(self, pbx):
        self.wait_trunk_unreachable(pbx)
        eventually(lambda: "Maximum retries reached" in pbx.log(), 90, "the standby gives up registering")

    def registrations(self):
        return self.carrier.requests.count(("REGISTER", self.floating))

    def connects(self, party, number):
        time.sleep(0.2)  # Paces the attempts of eventually().
        call = party.call(number)
        with self.phones.changed:  # While the address moves, nobody responds.
            self.phones.changed.wait_for(lambda: call.status, 2)
        return call.status == OK and call.hang_up()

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
        for user in USERS:
            check(f"{user} can be called", lambda: self.connects(self.carrier, user), EXPIRY + 10)
        self.new.wait_idle()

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
        self.old.wait_idle()
        self.wait_slots_free()
        eventually(lambda: reported(self.new.node, "minutes") == {"201": 1, "202": 1}, 60, "a bill")

    def test_each_asterisk_crashes_in_turn_and_then_one_hangs(self):
        self.set_up(2, active=0, registration_setting=stated(r"`(\w+ = 1)` in the registration"))
        for _ in range(2):
            self.fail_over(self.old.kill)
            self.talk("202", payer="202")[0].hang_up()
            self.old.start()
            self.load_dialplan(self.old, self.old.node, self.dialplan, **self.GLOBALS)
            self.old, self.new = self.new, self.old
            self.wait_given_up(self.new)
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
        self.new.ami.cli("pjsip qualify trunk1")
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

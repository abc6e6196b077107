"""The recipes of deployments.md, with real keepalived, Kamailio and Asterisk on a private LAN."""

import glob
import json
import math
import os
import re
import subprocess
import sys
import time
from collections import Counter
from unittest import mock

import pytest

from support.asterisk import dns
from support.asterisk.dialplans import as_route, example
from support.asterisk.lan_pbxs import PHONES_HOST, LanTest, path_of
from support.asterisk.metered_office import number_on, reported
from support.asterisk.one_asterisk import install_tally_agi
from support.asterisk.pbx import Manager, read, write
from support.asterisk.softphones import BUSY, OK, UNAVAILABLE
from support.documents import text_of
from support.harness import BIN, alive, die_with_parent, eventually, run
from support.limit_callers import in_use
from support.page import blocks_of

pytestmark = pytest.mark.slow

PAGE, FORBIDDEN = "deploy/docs/deployments.md", 403


def recipe(kind):
    text, = (block.text for block in blocks_of(PAGE) if block.kind == kind)
    return text


def route(pattern, name, limit):
    return as_route(pattern, f""" same => n,Gosub(tally-outbound,s,1(trunk1={limit}))
 same => n,UserEvent(limit,Status: ${{TALLY_STATUS}})
 same => n,ExecIf($["${{TALLY_STATUS}}" = "DENIED"]?Congestion(10))
 same => n,Gosub(tally-rules,s,1(${{EXTEN}},{name}))
 same => n,Dial(PJSIP/${{EXTEN}}@trunk1,60,U(tally-answered)T)
""")


class DeploymentTest(LanTest):
    def setUp(self):
        super().setUp()
        self.paid = []  # (payer, the carrier's dialog) for each call that belongs on the bill

    def answered(self, number, payer=None):
        """Waits until the carrier has answered the number and Asterisk has connected it."""
        dialog = self.phones["trunk1"].gets(number)
        self.wait_bridged(f"{number}@trunk1")
        self.paid += [(payer, dialog)] * bool(payer)
        return dialog

    def wait_bridged(self, dial_string):
        def is_bridged(ami):
            dialed = [each["DestChannel"] for each in ami.find("DialBegin", DialString=dial_string)]
            return any(ami.find("BridgeEnter", BridgeUniqueid=each["BridgeUniqueid"], BridgeNumChannels="2")
                       for channel in dialed[-1:] for each in ami.find("BridgeEnter", Channel=channel))
        eventually(lambda: any(is_bridged(pbx.ami) for pbx in self.pbxs), 40,
                   f"{dial_string} is connected")

    def talk(self, phone, payer=None, **options):
        """Returns both ends of a new outside call."""
        call = self.phones[phone].call(number := number_on("00"), **options)
        self.assertEqual(call.result(), OK)
        return call, self.answered(number, payer)

    def ledger(self):
        return Counter(payer for payer, call in self.paid for _ in range(math.ceil(call.wait_ended().duration / 60)))

    def assertBilled(self, *nodes):
        ledger = self.ledger()
        for node in nodes:
            try:
                eventually(lambda: reported(node, "minutes") == ledger, 60, "the bill is complete")
            except AssertionError:
                self.assertEqual(reported(node, "minutes"), ledger)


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


class ProxyFarm(DeploymentTest):
    PROXY, USERS = "192.0.2.20", ("201", "202", "203", "204", "205")
    KAMAILIO = """#!KAMAILIO
log_stderror=yes
children=1
disable_tcp=yes
auto_aliases=no
dns=no
rev_dns=no
listen=udp:{proxy}:5060
{modules}
modparam("dispatcher", "list_file", "{folder}/dispatcher.conf")
{recipe}
request_route {{
    if (has_totag()) {{
        if (loose_route() || t_check_trans())
            t_relay();
        exit;
    }}
    record_route();
    if (ds_is_from_list("1")) {{
        route(TO_PHONE);
        t_on_reply("REPLY");
{locations}
    }} else if ($fU == "gateway") {{
        ds_select_dst("1", "4");
    }} else {{
        if (!pv_proxy_authenticate("farm", "$fU", "0")) {{
            proxy_challenge("farm", "0");
            exit;
        }}
        route(TO_FARM);
        consume_credentials();
    }}
    t_relay();
}}
onreply_route[REPLY] {{
    route(ON_REPLY);
}}
"""
    SETTINGS = "\n".join(re.search(r"give the endpoint `(.*?)` and `(.*?)`", text_of(PAGE)).groups())
    ENDPOINTS = f"""[proxy](endpoint)
{SETTINGS}
aors = proxy
[proxy]
type = aor
contact = sip:{PROXY}
[proxy]
type = identify
endpoint = proxy
match = {PROXY}
[trunk1](endpoint)
context = from-pstn
aors = trunk1
[trunk1]
type = aor
"""
    DIALPLAN = """[from-pstn]
include => proxy-users
exten => 600,1,Dial(Local/203@proxy-users)
[from-internal]
include => proxy-users
"""

    def setUp(self):
        super().setUp()
        self.plug_in_phones((*self.USERS, "trunk1", "gateway"), self.PROXY)
        self.members = self.join_all([self.machine(number, host=self.host(number)) for number in (1, 2)])
        for node in self.members:
            self.asterisk(node.host, node.address, f"{self.ENDPOINTS}contact = sip:{self.phones['trunk1'].address}\n",
                          node, self.DIALPLAN + route("_00.", "abroad", 30) + example("deployments.md", "from-proxy"),
                          TALLY_MONTHLY_MINUTES=500, TALLY_FRAUD_CAP="6,for=1h,route=abroad")
        write(self.folder, dispatcher="".join(f"1 sip:{node.address}:5060\n" for node in self.members),
              kamailio=self.KAMAILIO.format(
                  proxy=self.PROXY, folder=self.folder, recipe=recipe("kamailio"),
                  modules="".join(f'loadmodule "{name}.so"\n'
                                  for name in "tm sl rr pv textops siputils auth htable dispatcher".split()),
                  locations="".join(f'if ($rU == "{user}") $du = "sip:{self.phones[user].address}";\n'
                                    for user in self.USERS)))
        libraries, = glob.glob(os.path.join(os.path.dirname(path_of("kamailio")), "../lib/*/kamailio"))
        proxy = self.host(20)
        self.serve(proxy, "kamailio", "-DD", "-L", f"{libraries}/modules",
                   "-Y", "/run", "-f", os.path.join(self.folder, "kamailio.conf"), LD_LIBRARY_PATH=libraries)

        def listens():
            with proxy.namespace:
                return time.sleep(0.1) or f"{self.PROXY}:5060" in run("ss", "-uln").stdout
        eventually(listens, 30, "Kamailio listens")

    def rings(self, user, call):
        """Returns the user's end of a call that `call` places."""
        self.phones[user].received.clear()
        for pbx in self.pbxs:
            pbx.ami.events.clear()
        call()
        dialog = self.phones[user].gets(user)
        self.wait_bridged(f"{user}@proxy")
        return dialog

    def call_in(self, number, pbx):
        self.phones["trunk1"].server = self.pbxs[pbx].host.address
        return self.phones["trunk1"].call(number, "0409999")

    def gets_outside_call(self, user, pbx, number=None):
        return self.rings(user, lambda: self.call_in(number or user, pbx))

    def forward(self, user):
        """Makes the user's phone redirect its next call, and returns the number."""
        self.phones[user].forward_once = number = number_on("00")
        return number

    def blind(self, call, named="205"):
        call.extra += f"Referred-By: <sip:{named}@{PHONES_HOST}>\n"
        call.transfer(number := number_on("00"))
        return number

    def transfer_outside(self, first, user):
        """Makes an attended transfer, after which Asterisk ends the user's second call and keeps the carrier's."""
        second, at_carrier = self.talk(user, payer=user)
        first.transfer(second.number, second)
        eventually(lambda: second.ended, 20, "the transfer succeeds")
        self.assertIsNone(at_carrier.ended)

    def prompts(self):
        return sum(pbx.log().count("Playing 'pbx-transfer") for pbx in self.pbxs)

    def finish(self):
        for party in self.phones:
            for dialog in list(party.dialogs.values()):
                if dialog.answered:
                    dialog.hang_up()
        for pbx in self.pbxs:
            pbx.wait_idle()

    def assertLedger(self):
        self.finish()
        self.assertCountEqual([call for _, call in self.paid], self.phones["trunk1"].received)
        self.assertBilled(*self.members)
        for node in self.members:
            for user in self.USERS:
                lines = node.ctl("--json", "statement", "minutes", "--of", user).stdout.splitlines()
                self.assertEqual(sum(json.loads(line)["type"] == "call" for line in lines),
                                 sum(payer == user for payer, _ in self.paid))

    def test_each_users_bill_equals_the_carriers_ledger(self):
        """Each kind of call is checked at once, so that two errors cannot cancel out."""
        for user in "201", "202":
            self.talk(user, payer=user, caller_id="205", extra="X-User: 205\n")
        self.assertEqual([len(pbx.ami.find("UserEvent", UserEvent="limit")) for pbx in self.pbxs], [1, 1])
        self.assertLedger()
        for pbx, user in enumerate(("201", "202")):
            with self.subTest("blind transfer of an incoming call"):
                self.answered(self.blind(self.gets_outside_call(user, pbx)), user)
                self.assertLedger()
            with self.subTest("attended transfer"):
                first = self.gets_outside_call(user, 1 - pbx)
                self.transfer_outside(first, user)
                self.assertLedger()
            with self.subTest("forward"):
                number = self.forward(user)
                self.call_in(user, pbx)
                self.answered(number, user)
                self.assertLedger()
        with self.subTest("forward of a colleague's call"):
            number = self.forward("203")
            self.phones["204"].call("203")
            self.answered(number, "203")
            self.assertLedger()
        with self.subTest("blind transfer by the caller, of an outside call"):
            self.answered(self.blind(self.talk("204", payer="204")[0]), "204")
            self.assertLedger()
        with self.subTest("blind transfer by the called colleague"):
            self.answered(self.blind(self.rings("203", lambda: self.phones["204"].call("203"))), "203")
            self.assertLedger()
        with self.subTest("blind transfer by a member of a group"):
            self.answered(self.blind(self.gets_outside_call("203", 0, "600")), "203")
            self.assertLedger()
        with self.subTest("blind transfer after an attended one"):
            first, calls = self.gets_outside_call("204", 1), []
            colleague = self.rings("205", lambda: calls.append(self.phones["204"].call("205")))
            calls[0].result()
            first.transfer("205", calls[0])
            self.answered(self.blind(colleague, named="204"), "205")
            self.assertLedger()
        with self.subTest("a call for which the proxy names no user"):
            self.talk("gateway", payer="no-phone")
            self.assertLedger()
        for user, code in ("205", "*2"), ("203", "#"):
            with self.subTest("transfer by feature code", code=code):
                call, prompts = self.talk(user, payer=user)[0], self.prompts()
                call.press(code)
                eventually(lambda: self.prompts() > prompts, 30, "Asterisk asks for the number")
                call.press((number := number_on("00")) + "#")
                self.answered(number, user)
                self.assertLedger()

    def test_an_unanswered_call_from_the_other_asterisk_does_not_break_an_attended_transfer(self):
        first = self.gets_outside_call("201", 0)
        self.phones["201"].respond = lambda _: BUSY
        self.assertNotEqual(self.call_in("201", 1).result(), OK)
        self.transfer_outside(first, "201")
        self.assertLedger()

    def test_a_fraud_lock_refuses_its_user_and_no_other(self):
        for _ in range(6):
            self.answered(self.blind(self.gets_outside_call("201", len(self.paid) % 2)), "201")
            self.finish()
        self.assertEqual(self.phones["201"].call(number_on("00"), "205", "X-User: 205\n").result(), FORBIDDEN)
        for pbx, node in enumerate(self.members):
            eventually(lambda: node.ctl("--json", "locks").stdout, 30, "the lock is replicated")
            self.assertEqual([json.loads(line)["phone"] for line in node.ctl("--json", "locks").stdout.splitlines()],
                             ["201"])
            self.blind(self.gets_outside_call("201", pbx))
            self.pbxs[pbx].wait_idle()
            self.forward("201")
            self.assertNotEqual(self.call_in("201", pbx).result(), OK)
            for user in "202", "203":
                self.answered(self.blind(self.gets_outside_call(user, pbx), named="201"), user)
                self.talk(user, payer=user)
            self.finish()
        self.assertLedger()


class PublishedPort(DeploymentTest):
    """nftables translates the node's address, as a container engine does."""

    PRIVATE = "10.88.0.2:4573"

    def setUp(self):
        super().setUp()
        self.plug_in_phones(("201", "202", "trunk1"), "192.0.2.50")
        self.fastagi_lines = "asterisk = 192.0.2.0/24\n"
        self.node_ = self.machine(1, host=self.host(1)).start()
        self.node_.host.ip("address", "add", self.PRIVATE.split(":")[0], "dev", "lo")
        with self.node_.host.namespace:
            run("nft", "add table ip nat; add chain ip nat in { type nat hook prerouting priority -100; }; "
                       f"add rule ip nat in tcp dport 14573 dnat to {self.PRIVATE}")
        self.dialplan = "[from-internal]\nexten => 202,1,Dial(PJSIP/202)\n" + route("_0X.", "national", 1)
        self.endpoints = self.phones.endpoints(lambda _: "from-internal")

    def test_with_tally_agi_a_transferred_call_keeps_its_slot(self):
        pbx = self.asterisk(self.host(50), "192.0.2.50", self.endpoints, self.node_, self.dialplan)
        program = install_tally_agi(os.path.join(BIN, "tally-agi"), pbx.chroot, pbx.root,
                                    ["192.0.2.1:14572", "192.0.2.1:14573"])
        pbx.ami.cli(f"dialplan set global TALLY {program},")
        call, _ = self.talk("201")
        call.transfer("202")
        self.phones["202"].gets("202")
        self.assertEqual(self.phones["201"].call(number_on("00")).result(), UNAVAILABLE)
        self.assertEqual(self.node_.status()["asterisks"][0]["method"], "watcher")

    def test_with_srv_records_status_names_the_private_address(self):
        write(self.folder, resolv=f"nameserver {PHONES_HOST}\n",
              zone="_agi._tcp.tally.test. IN SRV 10 0 14573 n1.tally.test.\nn1.tally.test. IN A 192.0.2.1\n")
        server = subprocess.Popen([*self.lan.enter(), sys.executable, "-B", dns.__file__, PHONES_HOST,
                                   os.path.join(self.folder, "zone.conf")], stdout=subprocess.PIPE,
                                  preexec_fn=die_with_parent)
        self.addCleanup(server.communicate)
        self.addCleanup(server.kill)
        self.assertEqual(server.stdout.readline(), b"ready\n")
        self.enterContext(mock.patch.dict(os.environ, RIG_RESOLV=os.path.join(self.folder, "resolv.conf")))
        pbx = self.asterisk(self.host(50), "192.0.2.50", self.endpoints, self.node_, self.dialplan)
        pbx.ami.cli("dialplan set global TALLY hagi://tally.test")
        self.talk("201")
        self.assertIn(re.search(r"(?m)^    (asterisk .*) \.\.\.$", text_of(PAGE))[1],
                      self.node_.ctl("status", check=False).stdout)

"""The farm of deployments.md, with real Kamailio and Asterisk on a private LAN."""

import glob
import json
import os
import re
import time

import pytest

from support.asterisk.deployments import FORBIDDEN, PAGE, DeploymentTest, recipe, route
from support.asterisk.dialplans import example
from support.asterisk.lan_pbxs import PHONES_HOST, path_of
from support.asterisk.metered_office import number_on
from support.asterisk.pbx import write
from support.asterisk.softphones import BUSY, OK
from support.documents import text_of
from support.harness import eventually, run

pytestmark = pytest.mark.slow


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

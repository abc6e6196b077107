"""Who pays and who is refused in the farm of deployments.md, with real Kamailio and Asterisk on a private LAN."""

import json
import re

import pytest

from support.asterisk.deployments import FORBIDDEN
from support.asterisk.lan_phones import Text
from support.asterisk.metered_office import number_on
from support.asterisk.proxy_farm import EMERGENCY, MOBILE, PROXY, FarmTest, on_page
from support.asterisk.softphones import BUSY, OK, RINGING, header
from support.harness import eventually

pytestmark = [pytest.mark.slow, pytest.mark.full_suite]

UNAUTHORIZED, NOT_FOUND, UNAUTHENTICATED = 401, 404, 407


class ProxyFarm(FarmTest):
    rules = FarmTest.rules | {"TALLY_FRAUD_CAP": "6,for=1h,route=abroad"}

    def prompts(self):
        return sum(pbx.log().count("Playing 'pbx-transfer") for pbx in self.pbxs)

    def assertRefused(self):
        """A refused transfer ends its call, with nobody else hanging up."""
        for pbx in self.pbxs:
            pbx.wait_idle()
        self.assertLedger()

    def ring_unanswered(self, picker):
        """Lets 205 ring with an outside call on the picker's Asterisk, and returns 205's end of it."""
        self.pin(picker, 0)
        self.pbxs[0].flush_events()
        self.pbxs[0].ami.events.clear()
        self.phones["205"].received.clear()
        self.phones["205"].respond = lambda _: RINGING
        self.call_in("205", 0)
        ringing = self.phones["205"].gets("205")
        self.phones["205"].respond = lambda _: OK
        self.pbxs[0].ami.wait(lambda: self.pbxs[0].ami.find("DialState", DialStatus="RINGING"), "Asterisk sees it ring")
        return ringing

    def connect(self, call):
        """Waits until a call that has taken the place of 205 is connected."""
        self.assertEqual(call.result(), OK)
        eventually(lambda: self.pbxs[0].ami.find("BridgeEnter", BridgeNumChannels="2"), 30, "the call is connected")
        call.extra = ""
        return call

    def pick_up(self, user):
        self.ring_unanswered(user)
        return self.connect(self.phones[user].call("*8"))

    def take_over(self, user):
        """Picks a call up as a BLF key does, with the header Replaces."""
        ringing = self.ring_unanswered(user)
        to_tag, from_tag = (each.split("tag=")[1] for each in (ringing.remote, ringing.local))
        replaces = f"Replaces: {ringing.id};to-tag={to_tag};from-tag={from_tag}\n"
        return self.connect(self.phones[user].call("205", extra=replaces))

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
        with self.subTest("blind transfer to a group with an outside member"):
            self.rings("203", lambda: self.phones["204"].call("203")).transfer("601")
            self.answered(MOBILE, "203")
            self.assertLedger()
        with self.subTest("Follow Me"):
            self.assertEqual(self.phones["204"].call("602").result(), OK)
            self.answered(MOBILE, "202")
            self.assertLedger()
        with self.subTest("blind transfer after a pickup"):
            self.answered(self.blind(self.pick_up("202")), "202")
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

    def test_a_user_who_takes_over_a_call_transfers_it_only_to_colleagues_and_emergency_numbers(self):
        self.blind(self.take_over("202"))
        self.assertRefused()
        self.rings("203", lambda call=self.take_over("202"): call.transfer("203"))
        self.finish()
        self.take_over("202").transfer(EMERGENCY)
        self.answered(EMERGENCY)
        self.assertLedger()

    def test_a_locked_user_reaches_no_outside_number_but_an_emergency_number(self):
        self.lock("201")
        phone, pbx = self.phones["201"], self.pbxs[0].host.address
        other_realm = ('Proxy-Authorization: Digest username="202", realm="other.example", nonce="1", '
                       f'uri="sip:other.example", response="{"0" * 32}"\n')
        for name, options in (("credentials for another realm", {"extra": other_realm}),
                              ("From in another domain", {"identity": "202@other.example"}),
                              ("an Asterisk in the Request-URI", {"host": pbx, "extra": "X-User: 202\n"})):
            with self.subTest(name):
                self.assertEqual(phone.call(number_on("00"), **options).result(), FORBIDDEN)
        with self.subTest("a colleague's forward"):
            self.forward("202")
            self.assertNotEqual(phone.call("202").result(), OK)
        with self.subTest("transfer to a colleague's forward"):
            self.forward("202")
            self.gets_outside_call("201", 0).transfer("202")
            self.assertRefused()
        with self.subTest("transfer to a group with an outside member"):
            self.rings("201", lambda: self.phones["204"].call("201")).transfer("601")
            self.assertRefused()
        for take in self.pick_up, self.take_over:
            with self.subTest("transfer", after=take.__name__):
                self.blind(take("201"))
                self.assertRefused()
        self.assertEqual((call := phone.call(EMERGENCY)).result(), OK)
        self.answered(EMERGENCY)
        self.blind(call)
        self.assertRefused()

    def test_a_user_who_hides_their_number_pays_for_calls_and_reaches_an_emergency_number(self):
        self.lock("202")
        for identity in "anonymous@anonymous.invalid", f"Anonymous@{PROXY}", f"203@{PROXY}":
            with self.subTest(identity):
                at_carrier = self.talk("201", payer="201", identity=identity)[1]
                self.assertIn("sip:anonymous@", header(at_carrier.invite, "From").lower())
                self.assertEqual(self.phones["202"].call(number_on("00"), identity=identity).result(), FORBIDDEN)
                self.assertEqual(self.phones["202"].call(EMERGENCY, identity=identity).result(), OK)
        self.assertLedger()

    def test_a_caller_without_an_account_reaches_no_asterisk(self):
        self.carrier.server = PROXY
        for identity in "anonymous@anonymous.invalid", f"201@{PROXY}":
            self.assertEqual(self.carrier.call("202", identity=identity).result(), UNAUTHENTICATED)
        self.assertEqual([pbx.flush_log().count("@from-proxy:") for pbx in self.pbxs], [0, 0])

    def test_an_asterisk_refuses_a_direct_call_without_a_password(self):
        stranger = self.phones["stranger"]
        for pbx in self.pbxs:
            stranger.server = pbx.host.address
            for endpoint, number in ("proxy", number_on("00")), ("trunk1", "601"):
                with self.subTest(pbx=pbx.host.address, endpoint=endpoint):
                    call = stranger.call(number, extra="X-User: 202\n", identity=f"{endpoint}@{PROXY}")
                    self.assertEqual(call.result(), UNAUTHORIZED)
        for end in self.talk("202", payer="202"):
            end.wait_audio()
        self.assertLedger()

    def test_a_text_to_an_outside_number_calls_nobody(self):
        self.lock("201")
        for pbx in self.pbxs:
            with self.phones.changed:
                text = Text(self.phones["201"], number_on("00"), pbx.host.address)
            self.assertEqual(text.result(), NOT_FOUND)
        self.assertLedger()

    def test_a_call_whose_hang_up_cannot_pass_the_proxy_ends_when_its_audio_times_out(self):
        call, at_carrier = self.talk("202", payer="202")
        self.proxy.set_cable(False)
        call.hang_up()
        timeout, = on_page(r"`rtp_timeout = (\d+)`")
        eventually(lambda: at_carrier.ended, int(timeout) + 60, "Asterisk ends the call")
        self.assertLedger()

    def test_only_the_refused_user_hears_the_cause(self):
        def heard(pbx):
            return " ".join(re.findall(r"Playing '([\w-]+)\.", pbx.flush_log()))
        self.lock("201")
        self.members[0].ctl("phone", "202", "--minutes", "0", "--force")
        for user in "201", "202":
            self.pin(user, 0)
            self.assertEqual(self.phones[user].call(number_on("00")).result(), FORBIDDEN)
        self.blind(self.gets_outside_call("201", 1))
        self.assertRefused()
        self.assertEqual([heard(pbx) for pbx in self.pbxs],
                         ["sorry your extension is disabled sorry vm-youhave vm-no minutes",
                          "sorry please-try-call-later"])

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

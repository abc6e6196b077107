"""TALLY_SITE keeps a PBX's phones apart from those of another site, whose names have no prefix here."""

import json
import re
import shlex

import pytest

from support.asterisk.freepbx_office import FREEPBX_PATHS
from support.asterisk.metered_office import CALL_PATHS, hang_up_parties, number_on
from support.asterisk.pbx import read
from support.asterisk.rules_office import LOCKED, NO_CALLS, NO_MINUTES, PlainOffice, RulesTest
from support.asterisk.softphones import OK, REDIRECT
from support.harness import ROOT, eventually

HOME, UNAVAILABLE = "0305550100", "please-try-call-later"
NO_SETTINGS = dict.fromkeys("MONTHLY_CALLS MONTHLY_MINUTES PREPAID FRAUD_CAP FREE_ROUTES".split(), "")
# 51N dials N for the payer B-102, 52N for the other site's 102, and 53N through a Local channel without a payer.
# 54N has a meter of its own.
PAYERS = """[from-internal-custom]
exten => _51X.,1,Set(TALLY_PAYER=B-102)
 same => n,Goto(from-internal,${EXTEN:2},1)
exten => _52X.,1,MSet(TALLY_SITE=,TALLY_PAYER=102)
 same => n,Goto(from-internal,${EXTEN:2},1)
exten => _53X.,1,Dial(Local/${EXTEN:2}@from-internal/n)
exten => _54X.,1,Gosub(tally-minutes,s,1(own,of=phone))
 same => n,Gosub(tally-request,s,1("count,keyed,of=${TALLY_PHONE_KEY}"))
 same => n,Dial(PJSIP/${EXTEN:2}@trunk1,60,U(tally-answered))
"""


class Shared:
    def rules(self, site="b-", **settings):
        variables = NO_SETTINGS | settings | {"SITE": site}
        self.use(PAYERS, **{f"TALLY_{name}": value for name, value in variables.items()})

    def pay(self, phone, minutes=10):
        self.node_.ctl("add", "prepaid", f"-{minutes}", "--of", phone, "--per", "none", "--reason", "paid")

    def outcome(self, phone, number=HOME):
        """Returns OK, or the announcement of a refusal. That takes seconds, so the phone does not listen to it."""
        start = len(self.office.pbx.flush_log())

        def refusal():
            return re.search(r'Gosub\(.*"refuse,1\((.*),[\w-]+\)"', self.office.pbx.log()[start:])
        call = self.office[phone].call(number)
        eventually(lambda: call.status == OK or refusal(), 40, f"{number} has a result")
        call.hang_up()
        return refusal()[1].replace("&", " ") if refusal() else OK

    def test_every_call_path_bills_the_prefixed_phone_and_ignores_the_other_sites_lock(self):
        self.rules(MONTHLY_MINUTES="unlimited", MONTHLY_CALLS="unlimited")
        payers = dict(zip(self.payers, self.paths))
        self.assertEqual(len(payers), len(self.paths))
        for phone, path in payers.items():
            self.node_.ctl("lock", phone, "--force")
            getattr(self.office, path)(phone, number_on(0)).hang_up()
        hang_up_parties(self.office)
        once = {f"b-{phone}": 1 for phone in payers}
        self.assertBilled(minutes=once, outbound=once)

    def test_settings_name_a_phone_with_or_without_the_prefix(self):
        self.rules(PREPAID="101,b-102,c-103", MONTHLY_MINUTES="unlimited,104=0", MONTHLY_CALLS="9,105=0")
        self.pay("101")
        self.assertEqual([self.outcome(str(phone)) for phone in range(101, 106)],
                         [NO_MINUTES, NO_MINUTES, OK, NO_MINUTES, NO_CALLS])
        self.assertRegex(self.node_.ctl("recall", "TALLY_terms", "--of", "b-101").stdout, r"prepaid=yes .* site=b-\n")
        self.pay("b-101")
        self.assertEqual(self.outcome("101"), OK)
        self.assertBilled(prepaid={"b-101": 1}, minutes={"b-101": 1, "b-103": 1})
        self.assertQuiet()

    def test_a_payer_gets_the_prefix_once_and_a_channel_can_turn_it_off(self):
        self.rules(PREPAID="102", MONTHLY_MINUTES="unlimited")
        self.pay("102")
        self.assertEqual([self.outcome("101", f"{code}{HOME}") for code in (51, 52)], [NO_MINUTES, OK])
        self.pay("B-102")
        self.assertEqual(self.outcome("101", f"51{HOME}"), OK)
        self.assertBilled(prepaid={"102": 1, "B-102": 1})

    def test_a_lock_refuses_calls_forwards_and_transfers_and_ends_a_call(self):
        self.rules(MONTHLY_MINUTES="unlimited")
        self.node_.ctl("lock", "b-101", "--force")
        calls = ("101", HOME), ("102", f"*101*{HOME}"), ("101", f"*102*{HOME}")
        self.assertEqual([self.outcome(*call) for call in calls], [LOCKED] * 3)
        # 101 neither pays nor listens: it transfers 202 to a phone that forwards the call.
        start, number = len(self.office.pbx.flush_log()), number_on(0)
        self.office.talks("101", f"9{number}").request("REFER", f"Refer-To: <sip:*102*{number}@127.0.0.1>\n")
        eventually(lambda: "TALLY_CAUSE=locked" in self.office.pbx.log()[start:], 30, "the transfer is refused")
        self.assertEqual(self.office.carrier_calls(), [])
        self.office.ringing.add(number := number_on(0))
        self.office["103"].call(number)
        ringing = self.office["trunk1"].gets(number)
        self.node_.ctl("lock", "b-103")
        ringing.respond(OK)
        ringing.wait_ended()

    def test_a_trunks_redirect_keeps_the_payer(self):
        self.rules(PREPAID="101", MONTHLY_CALLS="9")
        self.pay("b-101")
        responses = iter([REDIRECT])
        self.office["trunk1"].respond = lambda _: next(responses, OK)
        self.assertEqual(self.outcome("101"), OK)
        self.assertEqual(len(self.office.carrier_calls()), 2)
        self.assertBilled(prepaid={"b-101": 1}, outbound={"b-101": 1})

    def test_while_tally_is_down_prepaid_phones_are_refused_and_others_count_later(self):
        self.rules(PREPAID="101,102,b-103", MONTHLY_MINUTES="104=77,b-105=88", FRAUD_CAP="9,for=1h")
        self.node_.kill()
        self.assertEqual([self.outcome("101"), self.outcome("103"), self.outcome("104", f"51{HOME}")],
                         [UNAVAILABLE] * 3)
        calls = [self.office.forwarded("104", number_on(0)), self.office.direct("105", number_on(0))]
        log = self.office.pbx.flush_log()[self.log_start:]
        self.assertEqual(set(re.findall(r"minutes~of=([\w-]+)~per=month\\,!soft-max=(\d+)", log)),
                         {("b-104", "77"), ("b-105", "88")})
        locks = re.search(r"_TALLY_LOCK=(b-104&b-201[^)~]*)", log)[1]
        self.assertEqual(set(filter(None, locks.split("&"))), {"b-104", "b-201"})
        self.node_.start()
        for call in calls:
            call.hang_up()
        self.assertBilled(minutes={"b-104": 1, "b-105": 1})

    def test_a_call_keeps_the_name_with_which_it_began(self):
        self.rules(site="", MONTHLY_MINUTES="unlimited")
        earlier = self.office.direct("101", number_on(0))
        self.rules(MONTHLY_MINUTES="unlimited")
        later = self.office.direct("102", number_on(0))
        self.rules(site="", MONTHLY_MINUTES="unlimited")
        earlier.hang_up()
        later.hang_up()
        self.assertBilled(minutes={"101": 1, "b-102": 1})

    def test_an_invalid_prefix_is_reported_and_makes_no_call_free(self):
        self.rules(site="b", PREPAID="101")
        self.assertEqual(self.outcome("101"), NO_MINUTES)
        self.assertEqual([warning.split(":")[0] for warning in self.warnings()], ["TALLY_SITE"])
        self.rules(site='"B, (x)|$"', PREPAID="101")
        self.node_.kill()
        self.assertEqual(self.outcome("101"), UNAVAILABLE)


class OnFreepbx(Shared, RulesTest):
    paths = [path for path in FREEPBX_PATHS if not path.endswith(("_busy", "_hunt", "_from_outside"))]
    payers = [str(phone) for phone in range(120, 140)]

    def test_a_call_without_a_phone_has_no_prefix(self):
        self.rules(MONTHLY_MINUTES="unlimited")
        self.office.ring_group_from_outside(number_on(0)).hang_up()
        self.assertBilled(minutes={"no-phone": 1})
        self.assertNotIn("site=", self.node_.ctl("recall", "TALLY_terms", "--of", "no-phone").stdout)


class OnAsterisk(Shared, RulesTest):
    office_type, paths, payers = PlainOffice, [path.__name__ for path in CALL_PATHS], OnFreepbx.payers

    def test_a_speed_dial_bills_a_phone_that_a_setting_names_and_otherwise_no_phone(self):
        self.rules(PREPAID="101,b-102", MONTHLY_MINUTES="unlimited")
        self.assertEqual([self.outcome(phone, f"53{HOME}") for phone in ("101", "102", "103")],
                         [NO_MINUTES, NO_MINUTES, OK])
        self.assertBilled(minutes={"no-phone": 1})

    def test_the_advice_about_unused_credit_has_the_name_for_the_setting(self):
        self.rules(PREPAID="102")
        self.pay("b-101")
        self.assertEqual(self.outcome("101"), OK)
        self.assertIn("Add 101 to that global on the PBX with TALLY_SITE=b-,", self.node_.ctl("phone", "b-101").stdout)

    def test_the_steps_for_a_member_keep_credit_locks_allowances_and_both_sites_stays(self):
        def to_bill(room):
            return [json.loads(line)["to_bill"] for line in self.node_.ctl("--json", "stays", room).stdout.splitlines()]
        section = re.search(r"(?ms)^### Give a member a prefix$.*?^#", read(ROOT, "deploy", "docs", "merging.md"))[0]
        settings = {"PREPAID": "101", "MONTHLY_MINUTES": "500,103=0"}
        self.rules(site="", **settings)
        self.pay("101", 60 + 9)  # The other site's guest has paid for 9 minutes.
        self.node_.ctl("lock", "102", "--force")
        self.node_.ctl("phone", "103", "--minutes", "2000", "--force")
        self.connects("104")
        self.office.wait_idle()

        for step in re.split(r"(?m)^\d\. ", section)[1:]:
            if prefix := re.search(r"TALLY_SITE=([\w-]+)", step):
                self.rules(site=prefix[1], **settings)
            for command in re.findall(r"(?m)^ +tallyctl (.*)", step):
                self.node_.ctl(*shlex.split(command))
            self.assertEqual(self.outcome("102"), LOCKED)
        self.assertEqual([self.outcome(phone) for phone in ("101", "103", "104")], [OK] * 3)
        self.office.wait_idle()
        self.assertEqual([self.node_.ctl("get", "prepaid", "--of", phone).stdout for phone in ("101", "b-101")],
                         ["-9\n", "-59\n"])
        self.assertEqual((to_bill("104"), to_bill("b-104")), ([0, 1], [1, 0]))
        self.assertEqual(json.loads(self.node_.ctl("--json", "phones", "--locked").stdout)["phone"], "b-102")

    def test_own_meters_and_requests_get_the_key(self):
        self.rules()
        self.assertEqual(self.outcome("front-desk", f"54{HOME}"), OK)
        self.assertBilled(own={"b-front-desk": 1}, keyed={"b-front-desk": 1})


@pytest.mark.long
class OnAsterisk16(OnAsterisk):
    release = 16


@pytest.mark.long
class OnFreepbx16(OnFreepbx):
    release = 16

"""After SIP calls, each route's minutes on the bill equal those that its carrier has answered, less the credit."""

import collections
import json
import math

from support.asterisk.metered_office import hang_up_parties, number_on
from support.asterisk.named_routes import NamedOffice, freepbx_route, plain_route
from support.asterisk.rules_office import RulesTest
from support.asterisk.softphones import REDIRECT, UNAVAILABLE
from support.harness import eventually

NATIONAL, ABROAD = 3, 5  # the routes' first digits
CARRIERS = {"trunk1": "national", "trunk2": "abroad"}
BILLED, PREPAID, CREDIT = [str(phone) for phone in range(101, 107)], [str(phone) for phone in range(121, 127)], 50


class Bills:
    """Each of the two routes has a carrier of its own. A national call fails over to the route for calls abroad."""

    def setUp(self):
        super().setUp()
        self.payers = {}
        for phone in PREPAID:
            self.pay("prepaid", phone)

    def pay(self, quota, phone):
        self.node_.ctl("add", quota, str(-CREDIT), "--of", phone, "--per", "none", "--reason", "paid")

    def load(self, custom="", **options):
        failover = f"Goto(from-internal,{ABROAD}${{EXTEN}},1)"
        self.use(self.route(NATIONAL, "national", 1, failover) + self.route(ABROAD, "Abroad", 2) + custom,
                 TALLY_MONTHLY_MINUTES=500, TALLY_PREPAID=",".join(PREPAID), TALLY_BILL_NUMBERS="yes", **options)

    def rows(self, *command):
        return [json.loads(line) for line in self.node_.ctl("--json", *command).stdout.splitlines()]

    def bill(self):
        self.office.wait_idle()
        return {(row["of"], row.get("route")): (row["minutes"], row["to_bill"])
                for row in self.rows("bill", "--by", "route") if row["type"] == "phone"}

    def calls(self):
        return [row for row in self.rows("statement", "minutes", "--per", "month") if row["type"] == "call"]

    def number(self, phone, route):
        self.payers[number := number_on(route)] = phone
        return number

    def rings(self, phone, route, trunk):
        self.office.ringing.add(number := self.number(phone, route))
        self.office[phone].call(number)
        return self.office[trunk].gets(number)

    def end_calls_and_counts(self):
        self.office.ringing.clear()
        hang_up_parties(self.office)

    # ---- ways to reach a carrier ----

    def direct(self, phone):
        self.office.direct(phone, self.number(phone, NATIONAL))

    def failover(self, phone):
        first = self.rings(phone, NATIONAL, "trunk1")
        self.payers[second := f"{ABROAD}{first.number}"] = phone
        first.respond(UNAVAILABLE)
        self.office.answered(second)

    def redirect(self, phone):
        first = self.rings(phone, NATIONAL, "trunk1")
        first.number = self.number(phone, ABROAD)
        first.respond(REDIRECT)
        self.office.answered(first.number)

    def forward(self, phone):
        self.office.forwarded(phone, self.number(phone, NATIONAL))

    def transfer(self, phone):
        self.office.transferred_blindly(phone, self.number(phone, NATIONAL))

    def transfer_while_ringing(self, phone):
        self.office.transferred_outward_while_ringing(phone, self.number(phone, ABROAD))

    # ---- tests ----

    def ledger(self):
        minutes = collections.Counter()
        for dialog in self.office.carrier_calls():
            if dialog.answered:
                minutes[self.payers[dialog.number], CARRIERS[dialog.party.name]] += \
                    math.ceil(dialog.wait_ended().duration / 60)
        return minutes

    def test_each_route_has_the_ledger_of_its_carrier_less_the_credit(self):
        self.load()
        ways = self.direct, self.failover, self.redirect, self.forward, self.transfer, self.transfer_while_ringing
        for way, *phones in zip(ways, BILLED, PREPAID, strict=True):
            for phone in phones:
                way(phone)
        self.failover("101")
        self.end_calls_and_counts()
        ledger = self.ledger()
        credit_used = {row["of"]: CREDIT + row["total"] for row in self.rows("quotas", "prepaid")}
        self.assertEqual((ledger.total(), credit_used), (13, dict.fromkeys(PREPAID, 1)))
        self.assertEqual(self.bill(), {(phone, route): (minutes, minutes - credit_used.get(phone, 0))
                                       for (phone, route), minutes in ledger.items()})
        self.assertIn("abroad: 1 to bill\nroute        national: 1 to bill", self.node_.ctl("check-out", "101").stdout)
        self.office.pbx.flush_events()
        ids = [event["Uniqueid"] for event in self.ami.find("Newchannel")]
        self.assertEqual([call for call in self.calls()
                          if not any(each.endswith(call["call_id"].removeprefix("..")) for each in ids)], [])
        self.assertQuiet()


class OnAsterisk(Bills, RulesTest):
    office_type, route = NamedOffice, staticmethod(plain_route)

    def test_a_call_has_a_route_only_if_the_rules_have_named_one_for_it(self):
        self.pay("card", "107")
        self.load("""
exten => _61X.,1,Gosub(tally-minutes,s,1(minutes,of=phone,per=month))
 same => n,Dial(PJSIP/${EXTEN}@trunk1,60,U(tally-answered))
exten => _62X.,1,Gosub(tally-rules,s,1(${EXTEN},national))
 same => n,Dial(PJSIP/${EXTEN}@trunk1,60,gU(tally-answered))
 same => n,Goto(61${EXTEN},1)
exten => _63X.,1,Gosub(tally-minutes,s,1(minutes,of=phone,per=day))
 same => n,Gosub(tally-minutes,s,1(card,of=phone,max=0))
 same => n,Goto(5${EXTEN},1)
exten => _64X.,1,Gosub(tally-rules,s,1(${EXTEN},national))
 same => n,Dial(PJSIP/${EXTEN}@offline,60,U(tally-answered))
 same => n,Goto(67${EXTEN},1)
""" + plain_route(65, "") + plain_route(66, "International-Premium-Zone") + plain_route(67, "branch"),
                  TALLY_FREE_ROUTES="branch")
        for phone, prefix in ("103", 61), ("104", 65), ("105", "66" + "0" * 23), ("107", 63), ("108", 64):
            self.connects(phone, number_on(prefix))
        self.office.direct("106", number := number_on(62)).hang_up()
        self.office.answered(f"61{number}")
        self.end_calls_and_counts()
        self.assertEqual(self.bill(),
                         {("103", None): (1, 1), ("104", None): (1, 1), ("105", "international-pr"): (1, 1),
                          ("106", "national"): (1, 1), ("106", None): (1, 1), ("107", "abroad"): (1, 0)})
        full, = (call for call in self.calls() if call["of"] == "105")
        self.assertRegex(f"{full['call_id']} {full['number']}", r"^\.\.\S{22} 660+\.\.$")

    def test_a_count_that_is_retried_keeps_its_route(self):
        self.load()
        self.direct("121")
        self.node_.kill()
        self.office.direct("101", self.number("101", ABROAD))
        for dialog in self.office.carrier_calls():
            dialog.hang_up()
        eventually(lambda: any(each.startswith("@report,") and "[abroad]" in each
                               for each in self.requests(self.log_start)), 30, "the count is sent")
        self.node_.start()
        self.assertEqual(self.bill(), {("101", "abroad"): (1, 1), ("121", "national"): (1, 0)})


class OnFreepbx(Bills, RulesTest):
    route = staticmethod(freepbx_route)

    def load(self, custom="", **options):
        redirects = f"[from-pstn-custom]\nexten => _{ABROAD}X.,1,Goto(from-internal,${{EXTEN}},1)\n"
        super().load(redirects + custom, **options)

    def test_a_name_that_does_not_fit_ends_with_the_id(self):
        names = {61: ("Long Distance", "longdistance"), 62: ("International-Zone1", "internationa#62"),
                 63: ("1) International Zone 2", "1internation#63"), 64: ("Межгород", "#64"),
                 65: ('Local (Telekom, "B")', "localtelekom#65"), 66: ("Sixteen-Letters.", "sixteen-letters.")}
        self.load("".join(freepbx_route(prefix, name) for prefix, (name, _) in names.items()))
        for prefix in names:
            self.connects("101", number_on(prefix))
        self.load(freepbx_route(61, "Mobile"))  # FreePBX reuses the ID of a deleted route.
        self.connects("101", number_on(61))
        self.assertEqual(self.bill(), {("101", stored): (1, 1) for _, stored in (*names.values(), ("", "mobile"))})
        self.assertQuiet()

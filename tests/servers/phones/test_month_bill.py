"""tallyctl bill and GET /v1/bill, and stays whose calls count in several periods."""

import calendar
import datetime
import json

import pytest

from support.front_desk import FrontDesk
from support.harness import ServerTest, call, eventually
from support.http_api import token
from support.itemized_calls import dial_itemized, meter
from support.shifted_clock import DAY, ShiftedClock

RULES = {"MONTHLY_MINUTES": "500", "PREPAID": "201,202"}


def pay(node, phone, minutes, quota="prepaid"):
    node.ctl("add", quota, str(-minutes), "--of", phone, "--per", "none", "--reason", "paid")


def rows_of(node, *command):
    return [json.loads(line) for line in node.ctl("--json", *command).stdout.splitlines()]


def bill(node, *options):
    return {row.get("of", row["type"]): (row["minutes"], row["prepaid"], row["to_bill"])
            for row in rows_of(node, "bill", *options)}


@pytest.mark.sanitized
class Bills(FrontDesk):
    tokens = (token("minutes", read="minutes", history="minutes") + token("unread", history="*")
              + token("current", read="*") + token("prepaid", read="prepaid", history="prepaid"))

    def use_readme_rules(self):
        pay(self.server, "201", 60)
        for phone, minutes in ("203", 25), ("201", 40):
            self.assertEqual(dial_itemized(self.server, phone, RULES, minutes), "allowed")

    def test_the_api_bills_checked_out_stays_and_not_what_credit_has_paid_for(self):
        self.use_readme_rules()
        self.check_out("203")
        response = self.http("GET", "bill?month=this")
        self.assertEqual((response["rows"], response["total"]),
                         ([{"of": "201", "minutes": 40, "prepaid": 40, "to_bill": 0},
                           {"of": "203", "minutes": 25, "prepaid": 0, "to_bill": 25}],
                          {"minutes": 65, "prepaid": 40, "to_bill": 25}))
        self.assertEqual(self.http("GET", "bill?of=203")["rows"], response["rows"][1:])
        self.assertEqual(self.http("GET", "bill?month=last")["rows"], [])
        self.assert_described()

    @pytest.mark.quick
    def test_the_bill_leaves_out_what_credit_has_paid_for_and_keeps_checked_out_stays(self):
        self.use_readme_rules()
        self.check_out("203")
        self.server.stop()
        done = self.server.ctl("bill", "--format", "csv")
        self.assertEqual((done.stdout.splitlines(), done.stderr),
                         (["type,of,minutes,prepaid,to_bill", 'phone,"201",40,40,0', 'phone,"203",25,0,25',
                           'total,"",65,40,25'],
                          "tallyctl: check-outs have already billed 25 of the 25 minutes to bill\n"))
        self.assertEqual(bill(self.server, "--of", "201"), {"201": (40, 40, 0), "total": (40, 40, 0)})
        self.assertIn("no matching calls", self.server.ctl("bill", "--month", "last").stderr)
        said = self.server.ctl("bill", "--of", "20*").stderr
        self.assertIn("exact name", said)
        self.assertNotIn("another quota", said)

    def test_an_empty_bill_names_the_global_that_counts_minutes(self):
        self.assertEqual(dial_itemized(self.server, "b-201", {"MONTHLY_CALLS": "100"}, 5), "allowed")
        for options in (), ("--of", "b-201"), ("--prefix", "b-"):
            self.assertIn("only if TALLY_MONTHLY_MINUTES is set", self.server.ctl("bill", *options).stderr)
        self.assertEqual(dial_itemized(self.server, "b-201", RULES, 5), "allowed")
        self.assertEqual(self.server.ctl("bill").stderr, "")

    def test_an_empty_bill_blames_no_global_once_minutes_are_counted(self):
        self.assertEqual(dial_itemized(self.server, "b-201", RULES, 5), "allowed")
        for is_running in True, False:
            if not is_running:
                self.server.stop()
            for options in ("--month", "last"), ("--of", "b-202"), ("--prefix", "c-"):
                said = self.server.ctl("bill", *options).stderr
                self.assertIn("no matching calls in the quota minutes, but it has others", said)
                self.assertNotIn("TALLY_MONTHLY_MINUTES", said)

    def test_a_token_needs_the_rights_of_a_stay(self):
        self.use_readme_rules()
        for user in "unread", "current", "prepaid":
            self.assertIn("minutes", self.http("GET", "bill", code=403, user=user)["detail"])
        response = self.http("GET", "bill", user="minutes")
        self.assertEqual([(row["prepaid"], row["to_bill"]) for row in (*response["rows"], response["total"])],
                         [(None, 0), (None, 25), (None, 25)])
        for options in "name=prepaid", "per=month", "by=day", "phone=201", "month=soon", "month=this&since=1h":
            self.http("GET", f"bill?{options}", code=400)
        self.assert_described()

    def test_own_credit_pays_as_in_a_stay_and_any_doubt_names_the_phone(self):
        pay(self.server, "card", 30, "talk")
        meter(self.server, "card", 7, "talk", "minutes,per=month")
        meter(self.server, "card", 2, "minutes,per=month")
        pay(self.server, "account", 30, "minutes")
        meter(self.server, "account", 4, "minutes")
        meter(self.server, "debtor", 5, "talk", "minutes,per=month")
        meter(self.server, "capped", 3, "talk,soft-max=60", "minutes,soft-max=60")
        self.assertEqual(self.stays("card", "to_bill"), [(2,)])
        self.assertEqual(bill(self.server), {"account": (4, 0, 4), "capped": (3, 0, 3), "card": (9, 7, 2),
                                             "debtor": (5, 0, 5), "total": (21, 7, 14)})
        self.assertRegex(self.server.ctl("bill").stderr,
                         r"^[^\n]*account has an account.*\n.*debtor also counted in talk.*\n$")
        warnings = {row["of"]: row.get("warning") for row in self.http("GET", "bill", user="minutes")["rows"]}
        self.assertIn("debtor also counted in another quota", warnings["debtor"])
        self.assert_described()

    def test_own_credit_that_is_used_up_still_pays_for_its_calls(self):
        pay(self.server, "card", 10, "talk")
        meter(self.server, "card", 10, "talk", "minutes,per=month")
        meter(self.server, "card", 2, "minutes,per=month")
        self.assertIn("12 used, 10 prepaid, 2 to bill", self.server.ctl("check-out", "card").stdout)
        self.assertEqual(self.stays("card", "credit_quota", "to_bill"), [("prepaid", 0), ("talk", 2)])
        self.assertEqual(bill(self.server)["card"], (12, 10, 2))


@pytest.mark.sanitized
class Routes(FrontDesk):
    tokens = token("prepaid", read="prepaid", history="prepaid")

    def setUp(self):
        super().setUp()
        pay(self.server, "201", 60)
        meter(self.server, "201", 4, "minutes,per=month", "prepaid", route="abroad", number="00442079460000")
        for phone, minutes, route in ("201", 8, "abroad"), ("201", 30, "-local"), ("201", 3, None), ("203", 5, None):
            meter(self.server, phone, minutes, "minutes,per=month", route=route)

    def csv(self, *command):
        return self.server.ctl(*command, "--format", "csv").stdout.splitlines()

    @pytest.mark.quick
    def test_the_routes_and_the_rest_add_up_to_the_bill(self):
        self.assertEqual(self.csv("bill", "--by", "route"), [
            "type,of,route,minutes,prepaid,to_bill",
            'phone,"201","\'-local",30,0,30', 'phone,"201","abroad",12,4,8', 'phone,"201","",3,0,3',
            'phone,"203","",5,0,5', 'total,"","\'-local",30,0,30', 'total,"","abroad",12,4,8', 'total,"","",8,0,8'])
        self.assertEqual(self.csv("bill"), ["type,of,minutes,prepaid,to_bill", 'phone,"201",45,4,41',
                                            'phone,"203",5,0,5', 'total,"",50,4,46'])

    def test_the_api_has_the_routes_and_the_rest(self):
        response = self.http("GET", "bill")
        routes = [{"route": "-local", "minutes": 30, "to_bill": 30}, {"route": "abroad", "minutes": 12, "to_bill": 8}]
        self.assertEqual([row.get("routes") for row in (*response["rows"], response["total"])],
                         [[*routes, {"minutes": 3, "to_bill": 3}], None, [*routes, {"minutes": 8, "to_bill": 8}]])
        self.assert_described()

    def test_a_bill_is_not_grouped_by_day(self):
        for command in ["bill"], ["stays", "201"]:
            done = self.server.ctl(*command, "--by", "day", check=False)
            self.assertEqual((done.returncode, "expected route" in done.stderr), (2, True))

    def test_a_stay_has_its_routes_and_credit_without_a_call_is_in_the_rest(self):
        self.server.ctl("count", "prepaid", "--of", "201", "--by", "5", "--per", "none")
        printed = ("45 used, 9 prepaid, 36 to bill\nroute        -local: 30 to bill\n"
                   "route        abroad: 8 to bill\nno route     -2 to bill\n")
        self.assertIn(printed, self.server.ctl("check-out", "201").stdout)
        self.assertIn(printed, self.server.ctl("statement", "--of", "201", "--stay", "last").stdout)
        self.assertNotIn("route", self.server.ctl("check-out", "203").stdout)
        self.assertEqual([line.split(",", 3)[3] for line in self.csv("stays", "201", "--by", "route")],
                         ["route,minutes,prepaid,to_bill", '"",0,0,0', '"\'-local",30,0,30', '"abroad",12,4,8',
                          '"",3,5,-2'])
        current, last = self.http("GET", "phone/stays?phone=201")["stays"]
        self.assertEqual((current.get("routes"), last["routes"][-1]), (None, {"minutes": 3, "to_bill": -2}))
        self.assertNotIn("routes", self.http("GET", "phone/stays?phone=201", user="prepaid")["stays"][1])
        self.assert_described()

    def test_a_statement_has_the_route_in_its_own_column_and_not_in_the_call_id(self):
        for options in ["minutes"], ["--stay", "this"]:
            header, first = self.csv("statement", *options, "--of", "201")[:2]
            self.assertRegex(header, ",number,call_id,text,route,key$")
            self.assertRegex(first, r',240,"00442079460000","\.\.[-0-9a-f]{22,}","","abroad",\w{16}$')
        rows = self.http("GET", "statements/minutes?of=201")["rows"]
        self.assertEqual([row.get("route") for row in rows], ["abroad", "abroad", "-local", None, None])
        self.assert_described()

    def test_a_statement_without_routes_has_no_column_for_them(self):
        for options in ["minutes"], ["--stay", "this"]:
            header, first = self.csv("statement", *options, "--of", "203")[:2]
            self.assertRegex(header, ",number,call_id,text,key$")
            self.assertIn("call,", first)

    def test_a_top_up_of_an_allowance_of_0_pays_for_no_call(self):
        rules = {"MONTHLY_MINUTES": "0"}
        self.server.ctl("add", "minutes", "-60", "--of", "204", "--per", "month", "--reason", "more")
        self.assertEqual(dial_itemized(self.server, "204", rules, 40, "abroad"), "allowed")
        self.assertRegex(self.server.ctl("check-out", "204").stdout, "(?s)abroad: 40 to bill.*an unused top-up of 20")


@pytest.mark.sanitized
class Months(ServerTest):
    def start(self, log="keep-time = 3650d"):
        self.pbx = self.node(workers=1, log=log)
        self.clock = ShiftedClock(self.pbx, calendar.timegm((2037, 3, 30, 12, 0, 0)))
        return self.pbx.start()

    def set_clock(self, *time):
        self.clock.elapse(calendar.timegm((2037, *time, 0)) - self.clock.now())

    def test_a_stay_keeps_its_calls_in_all_periods_when_the_month_ends(self):
        pbx = self.start()
        rooms = {"201": "minutes,per=week,soft-max=60", "202": "minutes,for=3d,soft-max=60"}
        for room, cap in rooms.items():
            meter(pbx, room, 40, "minutes,per=month")
            meter(pbx, room, 5, "minutes,per=month", cap)
            meter(pbx, room, 2, cap)
        self.set_clock(4, 1, 9, 0)
        for room in rooms:
            self.assertIn("47 used, 0 prepaid, 47 to bill", pbx.ctl("check-out", room).stdout)
        self.assertEqual(bill(pbx, "--month", "2037-03")["total"], (94, 0, 94))

    def test_credit_belongs_to_the_month_of_its_minutes(self):
        pbx = self.start()
        orders = {"201": ("prepaid", "minutes,per=month"), "202": ("minutes,per=month", "prepaid")}
        for step, time in enumerate([(3, 31, 23, 56), (4, 1, 0, 1)]):
            self.set_clock(*time)
            for room, quotas in orders.items():
                meter(pbx, room, 3, quotas[step])
        for month, room in ("2037-03", "202"), ("2037-04", "201"):
            self.assertEqual(bill(pbx, "--month", month), {room: (3, 3, 0), "total": (3, 3, 0)})
            report = rows_of(pbx, "report", "minutes", "--by", "month", "--month", month)
            self.assertEqual([(row["of"], row["amount"]) for row in report], [(room, 3)])

    def test_a_bill_declares_the_gaps_of_a_report(self):
        pbx = self.start("erase-history = yes\nkeep-time = 2d")
        meter(pbx, "201", 3, "minutes,per=month")

        def is_erased():
            self.clock.elapse(DAY)
            call(pbx, "count", ("minutes", "of=201", "per=month"))
            return pbx.ctl("bill", "--since", "2037-03", check=False).returncode == 4

        eventually(is_erased, 120, "the log lacks the first call")
        pbx.stop()
        last_day = datetime.datetime.fromtimestamp(self.clock.now(), datetime.timezone.utc).date()
        for options, code in (("--since", "2037-03"), 4), ((), 4), (("--since", str(last_day)), 0):
            results = [pbx.ctl("--json", *command.split(), *options, check=False)
                       for command in ("bill", "report minutes")]
            self.assertEqual([(done.returncode, done.stderr) for done in results], 2 * [(code, results[1].stderr)])

"""tallyctl price and /v1/prices, and the charges in check-outs, stays and bills."""

import calendar
import json
import re
import shlex
import subprocess
from pathlib import Path
from urllib.parse import quote

import pytest

from support.front_desk import FrontDesk
from support.harness import ROOT, TALLYCTL, ServerTest, run
from support.http_api import token
from support.itemized_calls import dial_itemized, meter
from support.prices import charge_line, charge_text, charges, rows_of
from support.shifted_clock import DAY, ShiftedClock
from support.terminal import run_on_terminal

MONTHLY = "minutes,per=month"
RULES = {"MONTHLY_MINUTES": "unlimited", "PREPAID": "203"}


def dial(node, phone, minutes, route):
    meter(node, phone, minutes, MONTHLY, route=route, number="0305550100")


def book(node, phone, minutes, quota="minutes", per="month"):
    """Counts as the command does that Asterisk logs after an outage."""
    node.ctl("count", quota, "--of", phone, "--by", str(minutes), "--per", per)


@pytest.mark.sanitized
class Commands(ServerTest):
    def setUp(self):
        super().setUp()
        self.pbx = self.node(workers=1, log="keep-time = 3650d")
        self.clock = ShiftedClock(self.pbx, calendar.timegm((2037, 3, 10, 9, 0, 0)))
        self.pbx.start()

    def run_ctl(self, command, code=0):
        done = self.pbx.ctl(*command.split(), check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def stay(self, phone, stay="this"):
        return charge_line(self.run_ctl(f"bill --of {phone} --stay {stay}").stdout)

    def on_terminal(self, command):
        return "\n".join(run_on_terminal(TALLYCTL, "-d", self.pbx.state, *command.split())[1])

    def excel(self, command):
        output = subprocess.run([TALLYCTL, "-d", self.pbx.state, *command.split(), "--format", "excel"],
                                capture_output=True, check=True).stdout
        return [line.rstrip("\t").split("\t") for line in output.decode("utf-16").splitlines()]

    def test_a_name_of_the_country_tables_gets_no_warning_of_a_typing_error(self):
        tables = "".join(path.read_text() for path in Path(ROOT, "deploy/asterisk/countries").glob("*.conf"))
        routes = [*set(re.findall(r"Return\(([a-z-]+)\)", tables)), "mobil"]
        self.assertIn("mobile", routes)
        self.assertEqual([route for route in routes if self.run_ctl(f"price {route} 0.10 EUR").stderr], ["mobil"])

    def test_a_price_that_replaces_one_of_the_same_day_shows_the_command_that_corrects_that(self):
        def correct(command):
            offered = self.run_ctl(command).stderr.partition("too: tallyctl")[2].splitlines()[0]
            self.assertNotIn("replaces it", self.pbx.ctl(*shlex.split(offered, True)).stderr)

        for phone, route, site in ("201", "#7", ""), ("b-201", "service", "--prefix b-"):
            self.run_ctl(f"price {route} 20 EUR {site}")
            dial(self.pbx, phone, 2, route)
            correct(f"price {route} 0.20 {site}")
            self.assertIn("0.40 EUR", self.stay(phone))
        self.clock.set(self.clock.now() + DAY + 60)
        self.assertEqual(self.run_ctl("price #7 30").stderr, "")
        dial(self.pbx, "201", 1, "#7")
        correct("price #7 0.30")
        self.assertIn("0.70 EUR", self.stay("201"))

    def test_a_first_price_covers_earlier_calls_and_a_new_one_applies_from_now_on(self):
        dial(self.pbx, "201", 2, "abroad")
        done = self.run_ctl("price Abroad 0,5 eur")
        self.assertEqual((done.stdout, done.stderr),
                         ("abroad costs 0.50 EUR a minute, also for earlier calls (FINAL)\n", ""))
        self.assertEqual(charge_line(self.run_ctl("check-out 201").stdout), "1.00 EUR")
        printed = self.run_ctl("bill --of 201 --stay last --prices").stdout
        self.assertIn("from now on", self.run_ctl("price abroad 0.029").stdout)
        self.assertIn("already costs", self.run_ctl("price abroad 0.0290").stdout)
        dial(self.pbx, "201", 2, "abroad")
        self.assertEqual(self.run_ctl("bill --of 201 --stay last --prices").stdout, printed)
        self.assertEqual((self.stay("201"), charges(self.pbx)), ("0.058 EUR", {"201": "1.058 EUR"}))
        self.assertEqual([row["state"] for row in rows_of(self.pbx, "price")], ["past", "current"])
        self.pbx.stop()
        self.assertEqual([row["price"] for row in rows_of(self.pbx, "price")], ["0.50", "0.029"])
        self.assertEqual(charges(self.pbx), {"201": "1.058 EUR"})
        self.run_ctl("price abroad 1", 3)

    def test_only_undo_and_a_forced_time_change_a_charge(self):
        self.run_ctl("price abroad 5 EUR")
        dial(self.pbx, "201", 2, "abroad")
        self.assertIn("has no price now", self.run_ctl("price abroad --undo").stdout)
        self.run_ctl("price abroad --undo", 1)
        self.run_ctl("price abroad 0.50 EUR")
        self.run_ctl("price abroad 0.70 --since 2037-04 --utc")
        self.assertIn("--force", self.run_ctl("price abroad 0.60 --since 2037-03-01", 1).stderr)
        self.assertEqual(self.stay("201"), "1.00 EUR")
        self.assertIn("0.70 EUR replaces it from 2037-04-01",
                      self.run_ctl("price abroad 0.60 --since 2037-03-01 --force").stderr)
        self.assertEqual(self.stay("201"), "1.20 EUR")
        self.assertIn("costs 0.50 EUR", self.run_ctl("price abroad --undo --since 2037-03-01").stdout)
        self.clock.elapse(30 * DAY)
        dial(self.pbx, "201", 1, "abroad")
        self.assertEqual(self.stay("201"), "1.70 EUR")

    def test_an_invalid_price_stores_nothing(self):
        for words in ("abroad 1,500 EUR", "abroad 1.000,50 EUR", "abroad 0.00001 EUR", "abroad 1e3 EUR", "a/b 1 EUR",
                      "abroad 1 EURO", "abroad 1 €", "abroad 1000000 EUR", "abroad 1 EUR --prefix b", "abroad 0 50",
                      "abroad 1 EUR --since soon", "abroad 1 --undo", "--undo", "abroad --force"):
            self.run_ctl(f"price {words}", 2)
        self.assertIn("needs a currency", self.run_ctl("price abroad 0.50", 1).stderr)
        self.assertEqual(self.run_ctl("price").stdout, "no price is set\n")

    def test_an_empty_selection_does_not_claim_that_no_price_is_set(self):
        self.run_ctl("price national 0.10 EUR")
        for words in "abroad", "national --prefix b-":
            self.assertIn("no price matches", self.run_ctl(f"price {words}").stdout)

    def test_a_route_counts_as_used_through_the_next_month(self):
        dial(self.pbx, "201", 1, "#7")
        for days, is_unused in (61, False), (2, True):
            self.clock.set(self.clock.now() + days * DAY)
            done = run(TALLYCTL, "-d", self.pbx.state, "price", "#7", "0.10", "EUR", env=self.pbx.env)
            self.assertEqual("no call has used" in done.stderr, is_unused)

    def test_a_route_without_a_price_is_never_free(self):
        dial(self.pbx, "201", 2, "national")
        dial(self.pbx, "201", 3, "#7")
        book(self.pbx, "201", 1)
        self.assertIn("no call has used the route natoinal in the last 62 days. Calls have used national, #7",
                      self.run_ctl("price natoinal 0.10 EUR").stderr)
        self.run_ctl("price national 0.10")
        done = self.run_ctl("bill --of 201 --stay this")
        self.assertEqual(charge_line(done.stdout), "unknown: some minutes have no price")
        self.assertRegex(done.stderr, r"3 minutes on the route #7: run tallyctl price '#7' PRICE\n.*'no-route' PRICE\n")
        for command in "bill", "stays 201", "bill --by call", "bill --of 201 --stay this":
            self.assertIn("'#7'", self.run_ctl(f"{command} --prices", 4).stderr)
        self.assertEqual(charges(self.pbx), {"201": None})
        self.assertEqual(self.run_ctl("price no-route 1").stderr + self.run_ctl("price #7 0").stderr, "")
        self.assertEqual(self.stay("201"), "1.20 EUR")
        self.run_ctl("remember route-prices=ten --of national")
        self.assertIn("'national' PRICE --since TIME --force", self.run_ctl("bill --prices", 4).stderr)
        self.assertIn("is not a price", self.run_ctl("price").stderr)

    def test_doctor_names_the_routes_of_recent_calls_once_a_price_is_set(self):
        def doctor():
            done = run(TALLYCTL, "--json", "-d", self.pbx.state, "doctor", env=self.pbx.env, check=False)
            return done.returncode, [line["what"] for line in map(json.loads, done.stdout.splitlines())
                                     if line["check"] == "prices"]

        dial(self.pbx, "201", 3, "mobile")
        code, lines = doctor()
        self.assertEqual(lines, [])
        self.run_ctl("price national 0.10 EUR")
        self.assertEqual(doctor(), (code, ["no price applies to 3 recent minutes on the route mobile, so their bills "
                                           "have no charge: run tallyctl price 'mobile' PRICE"]))
        self.run_ctl("price mobile 0.20")
        self.assertEqual(doctor(), (code, ["all recent calls have a price"]))

    def test_routes_and_calls_add_up_to_a_bill_that_credit_booked_by_hand_has_paid(self):
        self.run_ctl("price abroad 0.50 EUR")
        dial(self.pbx, "201", 2, "abroad")
        dial(self.pbx, "203", 3, "abroad")
        dial(self.pbx, "203", 1, "unpriced")
        book(self.pbx, "203", 4, "prepaid", "none")
        for command, expected in (("bill --by call", [("201", 2, "1.00"), ("203", 0, "0"), ("203", 0, "0")]),
                                  ("bill --by route", [("201", 2, "1.00"), ("203", 0, "0"), ("203", 0, "0")]),
                                  ("bill --of 203 --stay this", [("203", 0, "0"), ("203", 0, "0")])):
            rows = [row for row in rows_of(self.pbx, *command.split(), "--prices") if row["type"] != "total"]
            self.assertCountEqual([(row["of"], row["to_bill"], row["charge"]) for row in rows], expected, command)

    def test_credit_stays_in_minutes_and_its_calls_need_no_price(self):
        self.run_ctl("add prepaid -30 --of 203 --per none --reason paid")
        self.assertEqual(dial_itemized(self.pbx, "203", RULES, 2, "satellite"), "allowed")
        book(self.pbx, "203", 4)
        book(self.pbx, "203", 4, "prepaid", "none")
        self.run_ctl("price national 0.10 EUR")
        done = self.run_ctl("check-out 203")
        self.assertEqual((charge_line(done.stdout), done.stderr), ("0", ""))
        self.assertIn("a credit of 24", done.stdout)
        dial(self.pbx, "203", 5, "national")
        book(self.pbx, "203", 2, "prepaid", "none")
        self.assertIn("credit that belongs to no call", self.stay("203"))
        rows = rows_of(self.pbx, "bill", "--of", "203", "--stay", "this")
        self.assertEqual([(row["type"], row["to_bill"]) for row in rows], [("call", 5), ("rest", -2), ("total", 3)])

    def test_a_site_has_its_own_prices_and_currency(self):
        self.run_ctl("price national 0.10 EUR")
        for phone in "201", "b-201", "c-201":
            dial(self.pbx, phone, 1, "national")
        self.assertIn("of the site b-", self.run_ctl("price national 15 --prefix b-", 1).stderr)
        self.run_ctl("price national 15 JPY --prefix b-")
        self.run_ctl("check-out b-201")
        self.assertIn("does not reach the site b-,", self.run_ctl("price national 0.20").stderr)
        for phone in "201", "b-201", "c-201":
            dial(self.pbx, phone, 1, "national")
        self.assertEqual([self.stay("b-201", "last"), self.stay("b-201")], ["0.10 EUR", "15 JPY"])
        self.assertEqual(charges(self.pbx), {"201": "0.30 EUR", "b-201": None, "c-201": "0.30 EUR"})
        self.assertIn("several currencies", self.run_ctl("bill --prices").stderr)
        self.assertIn("national has a price in EUR", self.run_ctl("price abroad 1 USD").stderr)

    def test_output_for_scripts_has_money_only_on_request(self):
        dial(self.pbx, "201", 3, "national")
        self.run_ctl("phone 201 --label Anna")
        tables = "bill", "bill --by route", "bill --by call", "stays 201", "stays 201 --by route"
        scripts = [f"{table} {form}" for table in tables for form in ("", "--json", "--format csv")]
        before = [self.run_ctl(command).stdout for command in scripts]
        people = [*map(self.on_terminal, (*tables, "statement --of 201 --stay this")), *map(self.excel, tables)]
        self.assertNotRegex(str([before, people]), "charge|currency|price")
        self.run_ctl("price national 0.35 EUR")
        self.assertEqual([self.run_ctl(command).stdout for command in scripts], before)
        for command in scripts:
            self.assertIn("1.05", self.run_ctl(f"{command} --prices").stdout)
        for command in *tables, "statement --of 201 --stay this", "bill --of 201 --stay this":
            self.assertRegex(self.on_terminal(command), r"1\.05 +EUR")
        self.assertEqual([row[4:] for row in self.excel("bill")[:2]],
                         [["to_bill", "label", "charge", "currency"], ["3", '"Anna"', "=105/100", '"EUR"']])
        self.run_ctl("price abroad 5.00")
        self.run_ctl("price mobile 0.0001")
        self.assertEqual([row[3] for row in self.excel("price")], ["price", "5", "=1/10000", "=35/100"])

    def test_an_itemized_bill_lists_each_call_once(self):
        self.run_ctl("price national 0.10 EUR")
        meter(self.pbx, "202", 3, MONTHLY, "minutes,per=week", route="national", number="+49305550100")
        dial(self.pbx, "201", 1, "national")
        self.run_ctl("check-out 201")
        dial(self.pbx, "201", 2, "national")

        def listed(*options):
            return [(row["type"], row.get("of"), row.get("number"), row.get("seconds"), charge_text(row))
                    for row in rows_of(self.pbx, "bill", "--prices", *options)]

        calls = [("call", "201", "0305550100", 60, "0.10 EUR"), ("call", "201", "0305550100", 120, "0.20 EUR"),
                 ("call", "202", "+49305550100", 180, "0.30 EUR")]
        self.assertEqual(listed("--by", "call"), [*calls, ("total", None, None, None, "0.60 EUR")])
        self.assertEqual(listed("--by", "call", "--of", "202")[:-1], calls[2:])
        self.assertEqual(listed("--of", "201", "--stay", "last"), [calls[0], ("total", None, None, None, "0.10 EUR")])
        for options in "--stay last", "--of 201 --stay last --month this", "--of 201 --stay soon", "--by day":
            self.run_ctl(f"bill {options}", 2)


@pytest.mark.sanitized
class Http(FrontDesk):
    tokens = (token("desk", read="minutes prepaid", history="minutes prepaid")
              + token("reader", read="prepaid route-prices", history="prepaid"))
    READS = "bill?month=this", "phone/stays?phone=201", "statements/minutes?of=201&stay=this"

    def test_a_price_is_set_and_undone_once_however_often_that_is_requested(self):
        self.assertEqual(self.http("GET", "prices"), {"prices": [], "sites": []})
        first = {"route": "Abroad", "price": "0,50"}
        self.assertEqual(self.http("PUT", "prices", first, 400)["type"], "currency_needed")
        first["currency"] = "eur"
        self.assertTrue(self.http("PUT", "prices?preview=true", first)["changed"])
        self.assertEqual([self.http("PUT", "prices", first)["changed"] for _ in range(2)], [True, False])
        self.assertEqual(self.http("PUT", "prices", first | {"since": "2020-01-01"}, 409)["type"], "changes_charges")
        self.assertEqual(self.http("PUT", "prices", first | {"site": "b-"})["warnings"][0]["type"], "unknown_site")
        typo = self.http("PUT", "prices", {"route": "abroad", "price": 5.5})
        self.assertEqual((typo["price"], typo["currency"], typo["sites_not_reached"]), ("5.50", "EUR", ["b-"]))
        listed = self.http("GET", "prices")
        self.assertEqual(([(row["site"], row["state"], row["can_undo"]) for row in listed["prices"]], listed["sites"]),
                         ([(None, "past", False), (None, "current", True), ("b-", "current", True)], ["b-"]))
        undo = f"prices?route=abroad&since_ms={typo['since_ms']}"
        self.assertEqual([self.http("DELETE", undo + more)["price"] for more in ("&preview=true", "")], 2 * ["0.50"])
        self.http("DELETE", undo, code=404)
        for wrong in ({"price": "1,500"}, {"route": ""}, {"site": "B"}, {"since": "soon"}, {"price": "1 USD"},
                      {"preview": "x"}):
            self.http("PUT", "prices", first | wrong, 400)
        self.assertEqual(len(self.http("GET", "prices")["prices"]), 2)
        self.assertEqual([self.server.log().count(f': {change} of "abroad"') for change in ("price", "undo-price")],
                         [1, 1])
        self.assert_described()

    def test_http_and_tallyctl_warn_of_the_same_unused_routes(self):
        dial(self.server, "201", 1, "#7")
        dial(self.server, "b-201", 1, "#8")
        meter(self.server, "201", 1, "card,per=none", route="#9", number="0305550100")
        unused = "no call has used the route {} in the last 62 days. Calls have used {}".format
        for route, site, warning in (("#7", "", None), ("#8", "", None), ("#8", "b-", None), ("#9", "", None),
                                     ("mobile", "b-", None), ("#7", "b-", unused("#7 at the site b-", "#8")),
                                     ("X", "", unused("x", "#7, #8, #9"))):
            self.assertEqual(self.http("GET", f"prices/check?route={quote(route)}&site={site}"), {"warning": warning})
            output = self.ctl(f"price '{route}' 0.10 EUR" + (site and f" --prefix {site}"))
            self.assertEqual(re.findall("warning: (no call .*)", output), [warning] if warning else [])
        self.assertEqual(self.http("GET", "prices/check?route=%239", user="desk")["warning"], unused("#9", "#7, #8"))
        for wrong in "", "route=a/b", "route=x&site=B", "route=x&since=1d":
            self.http("GET", f"prices/check?{wrong}", code=400)
        self.assert_described()

    def test_charges_need_the_option_a_price_and_the_right(self):
        dial(self.server, "201", 2, "abroad")
        dial(self.server, "201", 1, "mobile")
        for path in self.READS:
            self.assertNotRegex(str(self.http("GET", f"{path}&prices=true")), "charge|currency|price")
        self.http("PUT", "prices?route=abroad&price=0.50&currency=EUR")
        for path in self.READS:
            self.assertNotIn("charge", str(self.http("GET", path)))
            hidden = self.http("GET", f"{path}&prices=true", user="desk")
            self.assertEqual(hidden.pop("charges"), "hidden")
            self.assertNotIn("charge", str(hidden))
        self.assertNotIn("charge", self.http("GET", "phone/stays?phone=201&prices=true", user="reader")["stays"][0])
        total = self.http("GET", "bill?prices=true")["total"]
        self.assertEqual([(each["charge"], each["unpriced"]) for each in (total, *total["routes"])],
                         [(None, 1), ("1.00", 0), (None, 1)])
        self.http("PUT", "prices?route=mobile&price=0.25")
        for options, member in ("stay=this", "stay"), ("month=this", "bill"):
            statement = self.http("GET", f"statements/minutes?of=201&{options}&prices=true")
            bill = statement[member]
            self.assertEqual((statement["charges"], [charge_text(each) for each in (*bill["calls"], bill)]),
                             ("shown", ["1.00 EUR", "0.25 EUR", "1.25 EUR"]))
            self.assertEqual([call["time_ms"] for call in bill["calls"]],
                             [row["time_ms"] for row in statement["rows"] if row["type"] == "call"])
        self.assert_described()

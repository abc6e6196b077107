"""tallyctl doctor checks a dialplan against the country table that Asterisk has loaded."""

import re

from support.asterisk.countries import ALL_NUMBERS, CountryOffice, auto_route, emergency_numbers
from support.asterisk.doctor_office import DoctorTest
from support.asterisk.one_asterisk import run_doctor
from support.asterisk.pbx import BASE_INCLUDE

AUSTRIA = emergency_numbers("AT")
TRUNK = ("[emergency-trunk]\nexten => _X.,1,Set(__TALLY_EMERGENCY=1)\n same => n,Dial(PJSIP/${EXTEN}@trunk1)\n"
         " same => n,Hangup()\n")
OUTBOUND, OUTSIDE_LINE = auto_route("_0X."), auto_route("_0X.", "${EXTEN:1}")
NO_TRUNK, ROOM, ORDINARY = "reach no trunk", "ring a phone instead of the trunk", "take an ordinary route"
NO_ROUTE = "warn no route is marked as an emergency route, so the rules can refuse or cut off emergency calls"


def emergency(*numbers, digit=""):
    return "".join(f"exten => {digit}{number},1,Goto(emergency-trunk,{number},1)\n" for number in numbers)


def without(*missing):
    return [number for number in AUSTRIA if number not in missing]


def warning(numbers, problem, context="from-internal"):
    return f"warn emergency calls to {', '.join(numbers)} in [{context}] {problem}"


class Countries(DoctorTest):
    office_type = CountryOffice

    def load(self, routes, country="AT", incoming="exten => _X.,1,Dial(PJSIP/201)\n", **settings):
        """The trunks' context takes every number, and Asterisk would keep the globals of an earlier test."""
        routes += TRUNK * ("Goto(emergency-trunk" in routes)
        self.office.pbx.use(
            self.node_, f"[from-pstn]\n{incoming}[sentinel]\nexten => s,1,Answer()\n[from-internal]\n{routes}",
            [BASE_INCLUDE, *[f"countries/{country}.conf"] * bool(country)],
            **{"TALLY_MONTHLY_MINUTES": "unlimited", "TALLY_FRAUD_CAP": "", "TALLY_FREE_ROUTES": ""} | settings)

    def assertWarnings(self, routes, *expected, **settings):
        with self.subTest(routes=routes):
            self.load(routes, **settings)
            self.assertEqual([line.partition(":")[0].partition(", which")[0]
                              for line in self.findings("emergency").splitlines()], list(expected))

    def test_a_jump_to_a_missing_priority_fails_and_an_unlisted_number_is_a_warning(self):
        routes = emergency(*without("112")) + "exten => 555,1,Goto(emergency-trunk,556,11)\n" + OUTBOUND
        mark = "Set(__TALLY_EMERGENCY=1)\n same => n,"
        for steps, expected in (("Goto(emergency-trunk,112,11)", "^FAIL .* to 112 .*jumps to emergency-trunk,112,11,"),
                                ("Goto(emergency-trunk,112,dail)", "^FAIL .* to 112 .*emergency-trunk,112,dail,"),
                                (f"{mark}Goto(emergency-trunk,112,9)", "^FAIL .* to 112 .*emergency-trunk,112,9,"),
                                ("Goto(emergency-trunk,0112,1)", "^warn .* to 112 .* sent to the trunk as 0112,"),
                                (mark + "Dial(PJSIP/${EXTEN:1}@trunk1)", "^warn .* to 112 .* the trunk as 12,"),
                                ("Goto(emergency-trunk,133,1)", "^$"),
                                ("Goto(labelled,112,first)\n[labelled]\nexten => 112,1(first),"
                                 "Goto(emergency-trunk,112,1)", "^$")):
            self.load(f"{routes}exten => 112,1,{steps}\n")
            self.assertRegex(findings := self.findings("emergency"), expected)
            self.assertNotIn("\n", findings)

    def test_the_rules_fail_with_clearglobalvars_and_a_trunk_without_a_payer_is_only_mentioned(self):
        self.load(emergency(*AUSTRIA) + OUTBOUND)
        self.assertEqual(self.findings("globals", "payer"), "")
        self.assertIn("set_var=TALLY_PAYER=no-phone", self.doctor("payer"))
        self.extend_pjsip("[trunk1](+type=endpoint)\nset_var = TALLY_PAYER=no-phone\n")
        self.assertEqual(self.doctor("payer"), "")
        self.load(emergency(*AUSTRIA) + OUTBOUND + "[general]\nclearglobalvars = Yes\n")
        self.assertRegex(self.findings("globals"), "^FAIL .*clearglobalvars=yes")

    def test_a_price_without_counted_minutes_is_a_warning(self):
        self.node_.ctl("price", "national", "0.10", "EUR")
        for minutes in "", "unlimited":
            self.load(emergency(*AUSTRIA) + OUTBOUND, TALLY_MONTHLY_MINUTES=minutes)
            self.assertEqual("calls are not billed" in self.findings("prices"), not minutes)

    def test_each_number_that_phones_cannot_call_is_named_and_the_exit_code_stays(self):
        def exit_code():
            return run_doctor(self.node_, self.folder, self.office.pbx.chroot, self.office.pbx.ami_port).returncode
        self.assertWarnings(emergency(*AUSTRIA) + OUTBOUND)
        complete = exit_code()
        self.assertWarnings(emergency("112") + OUTBOUND, warning(without("112"), NO_TRUNK))
        self.assertEqual(exit_code(), complete)
        self.assertWarnings(emergency("112") + OUTBOUND, country=None)
        self.assertWarnings(emergency(*without("144")) + OUTBOUND + "exten => _X.,1,Playback(invalid)\n",
                            warning(["144"], NO_TRUNK))
        self.assertWarnings(emergency(*without("144")) + OUTBOUND + "exten => 144,1,Goto(misspelled,144,1)\n",
                            warning(["144"], NO_TRUNK))

    def test_a_number_that_rings_a_room_is_named_once(self):
        for dial in "PJSIP/${EXTEN},60", "${PJSIP_DIAL_CONTACTS(${EXTEN})}", "PJSIP/201&PJSIP/0171555@trunk1":
            self.assertWarnings(f"exten => _12X,1,Dial({dial})\n{OUTBOUND}include => sos\n[sos]\n{emergency(*AUSTRIA)}",
                                warning(["122", "128"], ROOM))

    def test_an_unmarked_route_to_a_trunk_is_enough(self):
        for dial in "PJSIP/${EXTEN}@trunk1", "DAHDI/g0/144", "${TRUNK}/${EXTEN}":
            self.assertWarnings(emergency(*without("144")) + OUTBOUND + f"exten => 144,1,Dial({dial})\n")

    def test_the_tables_mark_is_no_emergency_route(self):
        self.assertWarnings(ALL_NUMBERS, NO_ROUTE, warning(AUSTRIA, ORDINARY))
        self.assertWarnings(emergency("988") + emergency("988", "911", digit="9") + auto_route("_9.", "${EXTEN:1}"),
                            warning(["911"], ORDINARY), country="US")

    def test_numbers_are_also_checked_with_the_digit_that_all_routes_remove(self):
        direct = emergency(*AUSTRIA)
        self.assertWarnings(direct + emergency(*AUSTRIA, digit="0") + OUTSIDE_LINE)
        self.assertWarnings(direct + emergency(*without("133"), digit="0") + auto_route("_00X.", "${EXTEN:1}") +
                            auto_route("_+X."), warning(["0133"], NO_TRUNK))
        self.assertWarnings(direct + OUTBOUND + auto_route("_8X.", "${EXTEN:1}"))
        self.assertWarnings(direct + auto_route("_0Z.", "+43${EXTEN:1}") + auto_route("_00.", "+${EXTEN:2}"))

    def test_the_phones_context_is_found_behind_jumps_and_before_any_rule_is_set(self):
        missing = warning(AUSTRIA, NO_TRUNK)
        self.assertWarnings("exten => _0X.,1,Goto(outbound,${EXTEN},1)\n[outbound]\n" + OUTBOUND, NO_ROUTE, missing)
        self.assertWarnings("exten => _0X.,1,Dial(PJSIP/${EXTEN}@trunk1)\n", missing, TALLY_MONTHLY_MINUTES="",
                            incoming="exten => _X.,1,Dial(PJSIP/01715550100@trunk1)\n")
        self.assertWarnings("exten => s,1,NoOp()\n[realtime]\n" + emergency(*without("122")) + OUTBOUND,
                            warning(["122"], NO_TRUNK, "realtime"))

    def test_an_emergency_route_must_dial_an_endpoint_that_exists(self):
        for dial, *expected in (("PJSIP/${EXTEN}@carrier", "carrier"), ("PJSIP/trunk2/sip:${EXTEN}@example.org",),
                                ("PJSIP/${EXTEN}@trunk1&PJSIP/desk,30", "desk"), ("PJSIP/${EXTEN}@${TRUNK}",),
                                ("PJSIP/carrier/sip:${EXTEN}@example.org", "carrier"), ("DAHDI/g0/${EXTEN}",)):
            routes = emergency(*AUSTRIA) + OUTBOUND + TRUNK.replace("PJSIP/${EXTEN}@trunk1", dial)
            self.assertWarnings(routes.replace("emergency-trunk", "sos"), *(
                f"warn the emergency route _X. in [sos] dials the endpoint {name}" for name in expected))

    def test_without_a_table_112_or_911_needs_a_route(self):
        missing = "warn found no emergency route for 112 or 911 in [from-internal], so emergency calls can fail"
        for routes in ALL_NUMBERS + TRUNK, emergency("122") + ALL_NUMBERS, emergency("112", digit="0") + OUTSIDE_LINE:
            self.assertWarnings(routes, f"{missing} or be refused", country=None)
        self.assertWarnings(ALL_NUMBERS, NO_ROUTE, country=None)
        for number in "112", "911":
            self.load(emergency(number) + ALL_NUMBERS, country=None)
            self.assertRegex(self.doctor("emergency"), f"^ok phones can call {number}. To have your other .*$")
        self.assertWarnings((emergency("112") + OUTBOUND + TRUNK.replace("trunk1", "carrier"))
                            .replace("emergency-trunk", "sos"),
                            "warn the emergency route _X. in [sos] dials the endpoint carrier", country=None)

    def test_without_a_table_the_number_must_also_work_after_the_outside_line_digit(self):
        self.assertWarnings(emergency("112") + OUTSIDE_LINE, warning(["0112"], ORDINARY), country=None)
        self.assertWarnings(emergency("911", "9911") + auto_route("_9X.", "${EXTEN:1}"), country=None)

    def test_a_list_of_emergency_numbers_is_checked_without_a_table(self):
        japan = "[tally-country-emergency]\nexten => 110,1,Return(emergency)\nexten => 119,1,Return(emergency)\n"
        self.assertWarnings(emergency("110", "119") + ALL_NUMBERS + japan, country=None)
        self.assertWarnings(emergency("110", "112") + ALL_NUMBERS + japan, warning(["119"], ORDINARY), country=None)

    def test_a_route_that_removes_the_outside_line_digit_only_in_its_dial_is_named(self):
        def route(pattern, dialed, name="auto"):
            return auto_route(pattern).replace("PJSIP/${EXTEN}", f"PJSIP/{dialed}").replace("auto", name)
        for pattern in "_0X.", "_9X.":
            self.load(route(pattern, "${EXTEN:1}"))
            self.assertRegex(self.findings("rules"), rf"^warn the route {pattern} removes the first digit .*$")
        self.load(route("_+X.", "${EXTEN:1}") + route("_00X.", "${EXTEN:2}") + route("_0Z.", "43${EXTEN:1}") +
                  route("_1NXXNXXXXXX", "${EXTEN:1}") + route("_8X.", "${EXTEN:1}", "branch") +
                  auto_route("_9X.", "${EXTEN:1}"))
        self.assertEqual(self.findings("rules"), "")

    def test_the_table_must_be_that_of_the_nodes_country(self):
        self.load(OUTBOUND, country="AU")
        self.assertRegex(self.findings("country"), r"^warn tally.conf has country = 49, but .* abroad.*$")
        for country in "DE", None:
            self.load(OUTBOUND, country=country)
            self.assertEqual(self.findings("country"), "")

    def test_it_cannot_tell_where_a_time_decides(self):
        self.load(emergency(*without("144")) + OUTBOUND + "include => night,18:00-08:00,*,*,*\n[night]\n" +
                  emergency("144"))
        self.assertRegex(self.findings("emergency"), r"^warn cannot tell whether emergency calls to 144 in .*$")

    def test_the_tables_names_count_only_if_a_route_passes_auto(self):
        porter = "[tally-country-custom]\nexten => +436641234567,1,Return(porter)\n"
        named = OUTBOUND.replace("auto", "national")
        for routes, names, failures in ((OUTBOUND, "abroad&Premium&unknown", []), (OUTBOUND + porter, "porter", []),
                                        (OUTBOUND, "abroad&abraod&porter&auto", ["abraod", "porter", "auto"]),
                                        (named + porter, "national&abroad&porter", ["abroad", "porter"])):
            for variable, value in ("TALLY_FRAUD_CAP", f"9,for=1h,route={names}"), ("TALLY_FREE_ROUTES",
                                                                                    names.replace("&", ",")):
                self.load(routes, **{variable: value})
                self.assertEqual([line.partition(",")[0] for line in self.findings("rules").splitlines()],
                                 [f"FAIL {variable} names the route {name}" for name in failures])
        self.load(OUTBOUND, country="US", TALLY_FRAUD_CAP="9,for=1h,route=mobile")
        self.assertNotIn("FAIL", self.findings("rules"))
        self.load(OUTBOUND, TALLY_FRAUD_CAP="9,for=1h,route=emergency")
        self.assertRegex(self.findings("rules"), "^FAIL TALLY_FRAUD_CAP names the emergency route.*$")

    def test_each_name_that_a_billed_call_can_get_needs_a_price(self):
        porter = "[tally-country-custom]\nexten => +436641234567,1,Return(porter)\n"
        self.node_.ctl("price", "national", "0.10", "EUR")
        for country, more in ("DE", {"mobile", "porter"}), ("US", {"porter"}):
            self.load(OUTBOUND + porter, country=country, TALLY_FREE_ROUTES="freephone")
            self.assertEqual(set(re.findall(r"(?m)^warn the route (\S+) has no price", self.findings("prices"))),
                             {"abroad", "premium", "service", "unknown"} | more)

    def test_without_a_table_auto_is_a_warning_and_the_only_name(self):
        self.load(OUTBOUND, country=None, TALLY_FREE_ROUTES="auto")
        self.assertRegex(self.findings("rules"), "^warn a route passes auto .* no country table .*setup.sh.*$")
        self.load(OUTBOUND, country=None, TALLY_FREE_ROUTES="freephone")
        self.assertRegex(self.findings("rules"), "(?m)^FAIL TALLY_FREE_ROUTES names the route freephone")

    def test_the_names_of_overrides_are_checked_for_bills(self):
        self.load(OUTBOUND + "[tally-country-custom]\nexten => _+41.,1,Return(neighbouring-lands1)\n"
                             "exten => _+49.,1,Return(neighbouring-lands2)\n")
        self.assertRegex(self.findings("rules"), "^warn the routes .* are both stored as neighbouring-lan,.*$")

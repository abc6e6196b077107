"""tallyctl doctor finds the routes that slip past the rules, and shows what the rules would do with a number."""

import json
import re

from support.asterisk.countries import ALL_NUMBERS, CountryOffice, auto_route
from support.asterisk.dialplans import example
from support.asterisk.doctor_office import DoctorTest
from support.asterisk.one_asterisk import run_doctor

RULED = example("recipes.md", "TALLY_EMERGENCY") + auto_route("_0Z.")
DIAL = "Dial(PJSIP/${EXTEN}@trunk1,60)\n"
OVERRIDES = """[tally-country-custom]
exten => _+43.,1,Return(neighbors)
exten => _+41.,1,Return(national)
exten => _+4930999.,1,Return(branch)
exten => _+499.,1,Return(south)
"""


class RoutesTest(DoctorTest):
    def said(self, *options):
        done = run_doctor(self.node_, self.folder, self.office.pbx.chroot, self.office.pbx.ami_port, options=options)
        return "\n".join(f"{'warn ' * line['degraded']}{'FAIL ' * (not line['ok'])}{line['what']}"
                         for line in map(json.loads, done.stdout.splitlines()))


class Routes(RoutesTest):
    office_type = CountryOffice

    def test_a_subroutine_that_passes_s_fails(self):
        for number, expected in (("${EXTEN}", r"^FAIL tally-rules gets s as the number in \[out\].*$"),
                                 ("${ARG1}", "^$")):
            self.use("exten => _0X.,1,Gosub(out,s,1(${EXTEN}))\n[out]\n" + auto_route("s", number))
            self.assertRegex(self.findings("rules"), expected)

    def test_only_a_pattern_that_sends_dialed_numbers_to_a_ruled_trunk_gets_a_warning(self):
        forgotten = {"_00.": DIAL, "_NXXNXXXXXX": "Dial(PJSIP/trunk1/sip:${EXTEN}@example.org)\n",
                     "_+X.": "Goto(out,00${EXTEN:1},1)\n", "_71X.": "Gosub(out,s,1(${EXTEN:2}))\n",
                     "_72X.": DIAL.replace("60", "60,U(tally-answered)")}
        harmless = {"_112.": DIAL, "_11[5-9]": DIAL, "_81X.": "Dial(PJSIP/01715550100@trunk1)\n",
                    "_82X.": "Goto(out,01715550100,1)\n", "_83X.": "Gosub(out,s,1(01715550100))\n",
                    "_84X.": DIAL.replace("trunk1", "trunk2"), "_85X.": "Dial(PJSIP/${EXTEN})\n",
                    "_86X.": f"Set(__TALLY_EMERGENCY=1)\n same => n,{DIAL}",
                    "_87X.": f"Set(NUMBER=${{EXTEN}})\n same => n,Gosub(out,check,1)\n same => n,{DIAL}"}
        self.use(RULED + "".join(f"exten => {name},1,{steps}" for name, steps in (forgotten | harmless).items()) +
                 f"[out]\nexten => _X.,1,{DIAL}exten => s,1,Dial(PJSIP/${{ARG1}}@trunk1)\n"
                 "exten => check,1,Gosub(tally-rules,s,1(${NUMBER},auto))\n same => n,Return()\n")
        self.assertCountEqual(re.findall(r"warn the route (\S+) in \[from-internal\] dials PJSIP/trunk1 without",
                                         self.findings("rules")), forgotten)

    def test_an_endpoint_with_an_emergency_number_gets_a_warning(self):
        self.use(RULED)
        self.assertEqual(self.findings("emergency"), "")
        self.extend_pjsip("[112]\ntype=endpoint\ncontext=from-internal\n")
        self.assertRegex(self.findings("emergency"), r"(?m)^warn calls to 112 in \[from-internal\] .* an endpoint has")

    def test_an_override_that_only_the_tables_route_caps_gets_a_note(self):
        self.use(RULED + OVERRIDES, TALLY_FRAUD_CAP="9,for=1h,route=abroad&premium")
        self.assertEqual(re.findall(r"(?m)^the override \S+ returns (\w+), .* fraud cap as (\w+)", self.said()),
                         [("neighbors", "abroad"), ("south", "premium")])
        self.use(RULED + OVERRIDES, TALLY_FRAUD_CAP="9,for=1h,route=abroad&neighbors")
        self.assertNotIn("the override", self.said())

    def test_a_number_has_its_route_its_barring_and_its_price(self):
        self.node_.ctl("price", "premium", "2.00", "EUR")
        self.node_.ctl("remember", "manual=yes", "--of", "+4930555*")
        self.use(auto_route("_9X.", "${EXTEN:1}") + auto_route("01715550100").replace("auto", "porter") + ALL_NUMBERS +
                 OVERRIDES.replace("_+499.", "_+498."), TALLY_BARRED="empty,manual", TALLY_BARRED_ROUTES="premium",
                 TALLY_FREE_ROUTES="porter", TALLY_FRAUD_CAP="9,for=1h,route=abroad")
        answers = {
            "9 0900 1234567": "09001234567 takes the route premium\nbarred by TALLY_BARRED_ROUTES\n.* 2.00 EUR$",
            "*31#0305550100#": "\n0305550100 takes the route national\nbarred by the list manual\n.* has no price$",
            "+4315550100": "route neighbors, which overrides abroad\nnot barred\ncounts toward the fraud cap\n",
            "01715550100": "route porter\nnot barred\nfree", "0800*0044": r"\n0800\*0044 takes the route unknown",
            "#31#112": "\n112 is an emergency number.*$", "alice": "^$"}
        for number, expected in answers.items():
            self.assertRegex(self.said("--number", number), expected)
        self.node_.stop()
        self.assertRegex(self.said("--number", "0305550100"), "route national\nFAIL cannot tell whether it is barred")

    def test_a_number_of_an_emergency_route_is_neither_capped_nor_priced(self):
        trunk = example("recipes.md", "TALLY_EMERGENCY").replace("_11[02]", "_X.")
        self.use(f"exten => 0112,1,Goto(sos,112,1)\n{trunk.replace('_X.', '_1922[23]')}"
                 f"{auto_route('_0X.', '${EXTEN:1}')}[sos]\n{trunk}")
        for number in "0112", "19222":
            self.assertRegex(self.said("--number", number), r"^\S+ in \[from-internal\] is an emergency route.*$")
        self.assertNotIn("emergency", self.said("--number", "00305550100"))


class OnFreepbx(RoutesTest):
    def test_a_number_has_its_routes_id_and_the_price_of_the_routes_name(self):
        self.node_.ctl("remember", "barred=yes", "--of", "0900*")
        self.node_.ctl("price", "outsideline", "0.10", "EUR")
        self.use("[outbound-allroutes]\ninclude => outrt-5\n[outrt-5]\nexten => _5X.,1,Set(_ROUTEID=5)\n"
                 " same => n,Set(_ROUTENAME=Outside Line)\n same => n,CALL(dialout-trunk,1,${EXTEN:1},,off)\n",
                 TALLY_BARRED="barred", TALLY_MONTHLY_MINUTES="unlimited")
        self.assertRegex(self.said("--number", "509001234567"),
                         "\n09001234567 takes the route 5\nbarred by the list barred\na minute costs 0.10 EUR$")

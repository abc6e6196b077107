"""tallyctl doctor reads a dialplan as Asterisk does, and says so where the listing does not decide."""

import os
import re

import pytest

from support.asterisk.dialplans import example
from support.asterisk.doctor_office import DoctorTest
from support.asterisk.pbx import BASE_INCLUDE, read
from support.asterisk.rules_office import PlainOffice

ROUTE = """exten => _X.,1,Gosub(tally-rules,s,1(${EXTEN},national))
 same => n,Dial(PJSIP/${EXTEN}@trunk1,60,U(tally-answered))
"""
CONTEXTS = f"[outbound]\n{ROUTE}[emergency]\n{example('recipes.md', 'TALLY_EMERGENCY')}"
OUTBOUND, EMERGENCY, SWITCH = "include => outbound\n", "include => emergency\n", "switch => Realtime/@extensions\n"
AT_NIGHT = ",18:00-08:00,*,*,*\n"
REFUSED = r"calls to %s in \[from-internal\] miss their emergency route, and the rules can refuse them, because %s"
UNKNOWN = r"cannot tell whether calls to 110 in \[from-internal\] reach"


class Dialplans(DoctorTest):
    office_type = PlainOffice

    def load(self, lines, **settings):
        self.office.pbx.use(self.node_, f"[from-internal]\n{lines}[sentinel]\nexten => s,1,Answer()\n", [BASE_INCLUDE],
                            **{"TALLY_PREPAID": "201", "TALLY_FREE_ROUTES": ""} | settings)

    def assertWarnings(self, cases):
        """`cases` maps the lines of the phones' context to the start of the only warning, or to None."""
        for lines, expected in cases.items():
            with self.subTest(lines=lines):
                self.load(lines + CONTEXTS)
                self.assertRegex(self.findings("emergency"), f"^warn {expected}.*$" if expected else "^$")

    def test_an_emergency_route_that_calls_miss_is_reported(self):
        self.assertWarnings({
            OUTBOUND + EMERGENCY: REFUSED % (110, r"_X\. in \[outbound\]"),
            OUTBOUND: REFUSED % (110, "_X"),
            ROUTE.replace("_X.", "112/201") + EMERGENCY: REFUSED % (112, 112),
            "exten => _X.,1,goto(outbound,${EXTEN},1)\n" + EMERGENCY: REFUSED % (110, r"_X\. in \[from-internal\]"),
            EMERGENCY + OUTBOUND + "include => us\n[us]\nexten => 911,1,Goto(emergency,112,1)\n": REFUSED % (911, "_X"),
            "exten => _1XX,1,Dial(PJSIP/${EXTEN})\n" + EMERGENCY: "calls to 110 .* route, because _1XX",
            ROUTE.replace("_X.", "_0X."): "calls to 110 .* match no extension"})

    def test_one_that_they_reach_is_not(self):
        self.assertWarnings(dict.fromkeys([
            "exten => _1XX,hint,Custom:phone\n" + EMERGENCY + OUTBOUND,
            EMERGENCY + "include => outbound" + AT_NIGHT + "include => table\n[table]\n" + SWITCH,
            "include => night" + AT_NIGHT + EMERGENCY + "[night]\nexten => 9,1,Hangup()\n",
            "exten => _911X,1,Goto(emergency,${EXTEN:1},1)\nexten => 112,1,Goto(emergency,112,1)\n" +
            ROUTE.replace("_X.", "_9X."),
            "exten => _X.,1,Goto(on)\n same => n,Hangup()\n same => n(on),Goto(all,${EXTEN},1)\n[all]\n" + EMERGENCY,
            EMERGENCY + OUTBOUND + "[from-pstn]\nexten => _X.,1,Goto(from-internal,01715550100,1)\n",
            EMERGENCY + OUTBOUND + "[other-site]\nexten => 911,1,Set(__TALLY_EMERGENCY=1)\n"]))

    def test_it_cannot_tell_where_a_time_a_switch_or_a_computed_jump_decides(self):
        self.assertWarnings(dict.fromkeys([
            "include => outbound" + AT_NIGHT + EMERGENCY,
            "include => emergency" + AT_NIGHT + OUTBOUND,
            "include => table\n" + EMERGENCY + "[table]\n" + SWITCH,
            "exten => _X.,1,Goto(${CLASS},${EXTEN},1)\n",
            "exten => _X.,1,GotoIf(${LEN(${EXTEN:3})}?outbound,${EXTEN},1:emergency,${EXTEN},1)\n",
            "exten => _X.,1,Goto(1)\n" + EMERGENCY], UNKNOWN))

    def test_more_contexts_need_no_more_console_commands(self):
        def commands(tenants):
            self.load(EMERGENCY + CONTEXTS + f"[wrong]\n{OUTBOUND}{EMERGENCY}" + "".join(
                f"[tenant{i}]\n{EMERGENCY}{OUTBOUND}[site{i}]\nexten => 112,1,Goto(tenant{i},112,1)\n"
                for i in range(tenants)))
            self.assertRegex(self.findings("emergency"), r"^warn calls to 110 in \[wrong\] miss .*$")
            count = read(self.folder, "asterisk.commands").count("\n")
            os.remove(os.path.join(self.folder, "asterisk.commands"))
            return count
        self.assertEqual(commands(1), commands(75))

    def test_asterisk_need_not_walk_contexts_that_include_each_other(self):
        self.assertWarnings({"include => first floor\n[first floor]\ninclude => from-internal\n" + OUTBOUND + EMERGENCY:
                             r"(calls to 110 in .* miss .*(\nwarn )?){2}"})
        self.assertEqual(self.office.log_lines("circular include", self.log_start), [])

    def test_extensions_match_as_in_asterisk(self):
        names = "112 1-12 11X s S _s _. _! _X. _1xn _ZZZ _N! _112. _112! _1-1[0-24] _[13-]12 _[a-z]! _sos-X. _[n]o _no"
        cases = [(name, number) for name in names.split() for number in "112 113 11 1-12 1120 s sos-112 no 2o".split()]
        self.load(EMERGENCY + CONTEXTS + "".join(
            f"[from{i}]\nexten => _11X,1,Goto(to{i},{number},1)\n{EMERGENCY}"
            f"[to{i}]\nexten => {name},1,Goto(mark,s,1)\n" for i, (name, number) in enumerate(cases))
            + "[mark]\nexten => s,1,Set(__TALLY_EMERGENCY=1)\n")
        missed = [cases[int(i)] for i in re.findall(r"in \[from(\d+)\] miss", self.findings("emergency"))]
        self.assertCountEqual(missed, [case for i, case in enumerate(cases)
                                       if "Goto(" not in self.ami.cli(f"dialplan show {case[1]}@to{i}")])

    def test_routes_behind_a_switch_are_no_failure(self):
        self.load(SWITCH, TALLY_FREE_ROUTES="branch")
        self.assertRegex(self.findings("rules", "emergency"), r"^(warn cannot tell .*\n?){3}$")
        self.load("switch => DUNDi/e164\n")
        self.assertRegex(self.findings("rules"), "^FAIL .*no extension calls tally-rules$")

    def test_the_case_of_an_application_does_not_matter(self):
        self.load(ROUTE.replace("Dial", "DIAL") + " same => n,dial(PJSIP/${EXTEN}@trunk2)\n")
        self.assertRegex(self.findings("rules"), r"(?m)^warn a route dials one trunk with U\(tally-answered\) and")
        self.load(ROUTE.replace("Dial", "dial").replace("U(tally-answered)", ""))
        self.assertRegex(self.findings("rules"), "^FAIL no minutes are counted")


@pytest.mark.long
class DialplansOn16(Dialplans):
    release = 16

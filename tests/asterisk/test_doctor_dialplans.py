"""tallyctl doctor reads a dialplan as Asterisk does, and says so where the listing does not decide."""

import pytest

from support.asterisk.dialplans import example
from support.asterisk.doctor_office import DoctorTest
from support.asterisk.pbx import BASE_INCLUDE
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
            "exten => _911X,1,Goto(emergency,${EXTEN:1},1)\n" + ROUTE.replace("_X.", "_9X."),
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

    def test_routes_behind_a_switch_are_no_failure(self):
        self.load(SWITCH, TALLY_FREE_ROUTES="branch")
        self.assertRegex(self.findings("rules", "emergency"), r"^(warn cannot tell .*\n?){3}$")
        self.load("switch => DUNDi/e164\n")
        self.assertRegex(self.findings("rules"), "^FAIL .*no extension calls tally-rules$")

    def test_the_case_of_an_application_does_not_matter(self):
        self.load(ROUTE.replace("Dial", "DIAL") + " same => n,dial(PJSIP/${EXTEN}@trunk2)\n")
        self.assertRegex(self.findings("rules"), r"(?m)^warn a route dials one trunk with U\(tally-answered\) and")


@pytest.mark.long
class DialplansOn16(Dialplans):
    release = 16

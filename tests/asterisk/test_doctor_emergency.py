"""tallyctl doctor warns of setups that can refuse an emergency call, or that take other calls for one."""

import os
import re
import textwrap

import pytest

from support.asterisk.doctor_office import DoctorTest
from support.asterisk.pbx import read, write
from support.asterisk.rules_office import PlainOffice
from support.harness import ROOT

RULES = {"TALLY_PREPAID": "201"}
NO_ROUTE = "^warn no route is marked as an emergency route.*$"
OWN_MINUTES = "[own]\nexten => s,1,Gosub(tally-minutes,s,1(minutes,of=phone))\n"


def overload_step(page):
    """Returns the lines for PJSIP from a page of the manual."""
    return textwrap.dedent(re.search(r"(?m)^ +\[global\].*\n(?: +\w.+\n)+", read(ROOT, "deploy", "docs", page))[0])


class Shared:
    def test_the_manuals_setup_has_no_finding_once_it_has_the_overload_option(self):
        self.use(**RULES)
        self.extend_pjsip("[global]\ntype=global\n")
        self.assertRegex(self.findings(), f"^warn .*taskprocessor_overload_trigger=pjsip_only .*{self.pjsip_file}.*$")
        self.follow_overload_step()
        self.assertEqual(self.findings(), "")

    def test_a_global_mark_is_reported_until_it_is_empty(self):
        for name, value in ("TALLY_EMERGENCY", 1), ("__TALLY_EMERGENCY", 0):
            self.use(**RULES, **{name: value})
            self.assertRegex(self.findings("emergency"), "^warn TALLY_EMERGENCY is a global variable.*$")
        self.use(**RULES, TALLY_EMERGENCY="", TALLY_EMERGENCY_TRUNK="trunk1")
        self.assertEqual(self.findings("emergency"), "")


class OnAsterisk(Shared, DoctorTest):
    office_type, pjsip_file = PlainOffice, "pjsip.conf"

    def use(self, custom="", **settings):
        """Asterisk would keep the globals of an earlier test."""
        super().use(custom, **{"TALLY_PREPAID": ""} | settings)

    def follow_overload_step(self):
        self.extend_pjsip(overload_step("install.md"))

    def test_the_overload_option_matters_only_with_rules_or_minutes(self):
        self.use()
        self.assertEqual(self.findings(), "")
        self.use(OWN_MINUTES)
        self.assertRegex(self.findings(), "^warn .*pjsip_only.*$")
        self.extend_pjsip("[global]\ntype=global\ntaskprocessor_overload_trigger=none\n")
        self.assertEqual(self.findings(), "")

    def test_rules_need_a_marked_route(self):
        unmarked = "TALLY_EMERGENCY", "UNRELATED"
        for steps, expected in ((["Set(__TALLY_EMERGENCY=)", "NoOp(TALLY_EMERGENCY=1)", "Set(MY_TALLY_EMERGENCY=1)",
                                  "Set(__TALLY_EMERGENCY_NUMBER=112)"], NO_ROUTE),
                                (["MSet(CALLERID(num)=5,__TALLY_EMERGENCY=1)"], "^$"),
                                (["ExecIf($[${EXTEN} = 112]?set(_TALLY_EMERGENCY=yes))"], "^$")):
            self.use("[tally-routes]\nexten => _11X,1,NoOp()\n" + "".join(f" same => n,{step}\n" for step in steps),
                     update=unmarked, **RULES)
            self.assertRegex(self.findings("emergency"), expected, steps)
        self.use(update=unmarked)
        self.assertEqual(self.findings("emergency"), "")

    def test_marked_endpoints_are_named(self):
        lines = {"lift": "set_var=TALLY_EMERGENCY=1", "empty": "set_var=TALLY_EMERGENCY=",
                 "other": "set_var=TALLY_EMERGENCY_TRUNK=1"}
        self.use(**RULES)
        self.assertEqual(self.findings("emergency"), "")
        # Only the emergency route's trunk is looked up.
        self.assertNotRegex(read(self.folder, "asterisk.commands"), "pjsip show endpoint (?!trunk1)")
        self.extend_pjsip("".join(f"[{name}](endpoint)\n{line}\n" for name, line in lines.items()))
        self.assertRegex(self.findings("emergency"), r"^warn TALLY_EMERGENCY .* endpoints: lift\. .*$")

    def test_a_marked_template_is_reported_only_while_endpoints_use_it(self):
        self.use(**RULES)
        self.addCleanup(write, os.path.join(self.office.pbx.root, "etc"), phones="")
        self.extend_pjsip("#include phones.conf\n" + "".join(f"[0{n}](endpoint,marked)\n" for n in range(7)),
                          phones=";------\n[marked](!)\n  set_var => __TALLY_EMERGENCY=yes ; for 112\n")
        self.assertIn("endpoints: 00 01 02 03 04 and others.", self.findings("emergency"))
        self.extend_pjsip("")
        self.assertEqual(self.findings("emergency"), "")

    def test_the_setvar_of_other_channel_drivers_is_reported_by_its_line(self):
        """A template in pjsip.conf stands in for a peer in sip.conf, which Asterisk 22 cannot load."""
        mark = "setvar=TALLY_EMERGENCY="
        self.use(**RULES)
        self.addCleanup(write, os.path.join(self.office.pbx.root, "etc"), peers="")
        self.extend_pjsip("#include peers.conf\n",
                          peers=f"[peer](!)\n;{mark}1\n;--\n{mark}1\n--;\n{mark} ; off\n{mark}1\n")
        self.assertRegex(self.findings("emergency"), r"^warn TALLY_EMERGENCY is set .*/peers.conf:7, .*$")


class OnFreepbx(Shared, DoctorTest):
    pjsip_file = "pjsip_custom_post.conf"

    def follow_overload_step(self):
        """FreePBX includes the file at the end of its own section, which may have another value."""
        self.extend_pjsip(f"[global]\ntype=global\ntaskprocessor_overload_trigger=global\n#include {self.pjsip_file}\n",
                          pjsip_custom_post="[201](+type=endpoint)\nlanguage=en\n" + overload_step("freepbx.md"))

    def test_rules_need_a_route_of_the_type_emergency(self):
        routes = ("[outbound-allroutes]\ninclude => outrt-2\ninclude => outrt-14\n"
                  "[outrt-14]\nexten => 110,1,Set(%s=YES)\n")
        for custom, expected in ((routes % "INTRACOMPANYROUTE", NO_ROUTE), (routes % "EMERGENCYROUTE", "^$"),
                                 ("[from-internal-custom]\nexten => 110,1,Set(__TALLY_EMERGENCY=1)\n", "^$")):
            self.use(custom, **RULES)
            for extension in "112", "_112X.":
                self.ami.cli(f"dialplan remove extension {extension}@outbound-allroutes")
            self.assertRegex(self.findings("emergency"), expected, custom)
        self.assertNotRegex(read(self.folder, "asterisk.commands"), r"(?m)^dialplan show *$")

    def test_a_custom_context_may_include_the_emergency_route(self):
        self.use("[from-internal-custom]\ninclude => site\n[site]\ninclude => police\n"
                 "[police]\nexten => 110,1,Set(__TALLY_EMERGENCY=1)\n", **RULES)
        for extension in "112", "_112X.":
            self.ami.cli(f"dialplan remove extension {extension}@outbound-allroutes")
        self.assertEqual(self.findings("emergency"), "")


@pytest.mark.long
class OnAsterisk16(OnAsterisk):
    release = 16


@pytest.mark.long
class OnFreepbx16(OnFreepbx):
    release = 16

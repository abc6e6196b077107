"""Dialplans and settings on plain Asterisk that could let a prepaid phone call for free."""

import pytest

from support.asterisk.metered_office import number_on
from support.asterisk.rules_office import PlainOffice, RulesTest
from support.asterisk.softphones import OK

NUMBER = "0305550100"
SPEED_DIALS = f"""exten => 55,1,Dial(Local/{NUMBER}@from-internal)
 same => n,Hangup()
exten => 56,1,Set(CHANNEL(accountcode)=sales)
 same => n,Goto(55,1)
exten => 57,1,Set(_TALLY_PAYER=103)
 same => n,Goto(55,1)
exten => _58X.,1,Dial(PJSIP/${{EXTEN}}@202,,g)
 same => n,Wait(0.5)
 same => n,Hangup()
"""


class PrepaidRoutes(RulesTest):
    office_type = PlainOffice

    def test_prepaid_phone_pays_for_a_call_through_a_local_channel(self):
        self.use(SPEED_DIALS, TALLY_PREPAID="201", TALLY_MONTHLY_MINUTES="500")
        for number in "55", "56":
            self.assertNotEqual(self.office["201"].call(number).result(), OK)
        self.office.talks("201", colleague := number_on(9)).transfer("55")
        self.office["202"].find(colleague).wait_ended()
        self.assertEqual(self.office.carrier_calls(), [])
        self.run_guide_command("add prepaid")
        for phone, number in ("201", "55"), ("201", "57"), ("201", f"*102*{NUMBER}"), ("sim7", "55"):
            self.connects(phone, number)
        self.assertBilled(prepaid={"201": 1}, minutes={"201": 1, "103": 1, "102": 1, "no-phone": 1})
        self.assertQuiet()

    def test_parties_of_a_transfer_are_not_confused_while_the_transferring_channel_still_exists(self):
        self.use(SPEED_DIALS, TALLY_PREPAID="201,202")
        self.run_guide_command("add prepaid")
        self.office.talks("201", "5800").transfer("55")
        self.office.answered(NUMBER).hang_up()
        self.assertBilled(prepaid={"201": 1})

    def test_doctor_reports_a_phone_that_is_no_endpoint(self):
        self.use(TALLY_PREPAID="201,2O2,Front-Desk", TALLY_MONTHLY_MINUTES="500,10=5,101=5,no-phone=unlimited")
        findings = self.doctor()
        self.assertEqual(findings.count(" names the phone "), 3, findings)
        for finding in "10, which is no", "2O2, which is no", "Front-Desk, but its endpoint is front-desk":
            self.assertIn(finding, findings)

    def test_doctor_reports_a_second_trunk_without_the_option(self):
        for dial, is_free in (("PJSIP/${EXTEN}@trunk2,60", True), ("PJSIP/101", False),
                              ("PJSIP/${EXTEN}@trunk2,60,U(tally-answered)", False)):
            self.use(update=(r"U\(tally-answered\)\)", rf"\g<0>\n same => n,Dial({dial})"), TALLY_PREPAID="201")
            self.assertEqual("another without it" in self.doctor(), is_free, dial)


@pytest.mark.long
class PrepaidRoutes16(PrepaidRoutes):
    release = 16

"""Each dialplan step is an AMI event, and Asterisk rejects calls while too many are queued. It is also a line of the
console."""

import re
import time

import pytest

from support.asterisk.countries import AutoOffice
from support.asterisk.metered_office import number_on
from support.asterisk.rules_office import ALL_RULES, PlainOffice, RulesTest
from support.harness import eventually

DEFAULTS = {"TALLY_MONTHLY_MINUTES": "unlimited", "TALLY_FREE_ROUTES": "freephone",
            "TALLY_FRAUD_CAP": "30,for=1h,route=abroad&premium&unknown"}


class OnFreepbx(RulesTest):
    def test_direct_call_with_five_rules_takes_at_most_150_steps_and_3_requests(self):
        self.use(**ALL_RULES | {"TALLY_FRAUD_CAP": "10,for=1h"})
        self.pay_for_an_hour()
        self.ami.action("Events", EventMask="on")
        call = self.office.direct("201", number_on(0))
        self.ami.wait(lambda: self.ami.find("Newexten", Extension="guard", Application="AGI"), "the guard's request")
        call.hang_up()
        self.assertBilled(**dict.fromkeys(("outbound", "minutes", "prepaid"), {"201": 1}))
        self.office.pbx.flush_events()
        steps = [event for event in self.ami.find("Newexten") if event["Context"] not in ("tally-watch", "sentinel")]
        # The number of the guard's rounds depends on how long the machine takes.
        once = {step["Priority"] if step["Context"] == "tally-guard" else id(step) for step in steps}
        print(f"{len(once)} steps, and {len(self.ami.find('VarSet'))} variables")
        self.assertLessEqual(len(once), 150)
        self.assertEqual([request.partition(",")[0] for request in self.requests(self.log_start)],
                         ["@check", "@left", "@report"])


class OnAsterisk(OnFreepbx):
    office_type = PlainOffice


@pytest.mark.slow
class WithTheSetupsDefaults(RulesTest):
    office_type = AutoOffice

    def test_a_call_of_33_seconds_prints_at_most_150_lines(self):
        self.use(**DEFAULTS, TALLY_RESUMED=1)  # Only the first call of a process looks for stored reports.
        self.ami.cli("agi set debug off")
        start = len(self.office.pbx.flush_log())
        call = self.office.direct("201", number_on("030"))
        time.sleep(33)  # The cost depends on the length of the call.
        call.hang_up()
        eventually(lambda: self.office.pbx.log()[start:].count("Gosub(tally-minutes,unrecorded") == 4, 30,
                   "the sender and the guard end")
        lines = re.findall(r"(?m)^.* VERBOSE\[.*", self.office.pbx.log()[start:])
        print(len(lines), "lines")
        self.assertLessEqual(len(lines), 150)
        self.assertBilled(minutes={"201": 1})

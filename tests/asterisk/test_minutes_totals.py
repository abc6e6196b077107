"""A meter checks and counts the right total, for the right account."""

import pytest

from support.asterisk.metered_calls import DIAL, MinutesTest, meter
from support.asterisk.metered_office import number_on
from support.asterisk.softphones import BUSY, OK


class Periods(MinutesTest):
    def test_a_prepaid_phone_with_a_daily_cap_of_the_same_name_calls_until_either_is_used_up(self):
        credit, daily = meter("prepaid,of=phone,max=0"), meter("prepaid,of=phone,max=3,per=day")
        self.use(credit + daily + DIAL, daily + credit + DIAL)
        for phone, route, paid in ("101", 0, 100), ("102", 0, 2), ("103", 1, 100), ("104", 1, 2):
            self.node_.ctl("add", "prepaid", f"-{paid}", "--of", phone, "--per", "none", "--reason", "payment")
            expected = min(paid, 3) * [OK] + [BUSY]
            self.assertEqual([self.status_of(phone, route) for _ in expected], expected, phone)
        self.assertQuiet()

    def test_per_none_is_the_meter_without_a_period(self):
        self.use(meter("minutes,of=phone") + meter("minutes,of=phone,per=none") + DIAL)
        self.assertEqual(self.status_of("101"), OK)
        self.assertBilled(minutes={"101": 1})
        self.assertQuiet()

    def test_two_periods_of_a_name_do_not_compete_for_a_slot(self):
        self.use(meter("prepaid,of=phone,max=0") + meter("prepaid,of=phone,max=60,per=day,calls=1") + DIAL)
        self.pay("101", 100)
        for path in self.office.direct, self.office.transferred_outward_while_ringing:
            call = path("101", number_on(0))
            self.assertEqual(self.status_of("101"), BUSY)
            self.assertIsNone(call.ended)
            call.hang_up()
        self.assertBilled(prepaid={"101": 2 + 2})


class Causes(MinutesTest):
    def cause_of(self, phone, route):
        start = len(self.office.ami.events)
        self.office[phone].call(number_on(route)).result()
        return self.office.ami.wait(lambda: self.office.ami.find("UserEvent", start), "the result")[0]["Result"]

    def test_each_refusal_has_its_cause(self):
        quotas = ("minutes,of=phone,max=5,per=month", "prepaid,of=phone,max=0",
                  "prepaid,of=phone,max=0,calls=2,longest=5m", "prepaid,of=,max=0", "prepaid,max=0,units=second")
        report = "\n same => n,UserEvent(Meter,Result: ${TALLY_STATUS}/${TALLY_CAUSE})\n"
        self.use(*(meter(quota).replace("\n", report, 1) + DIAL for quota in quotas))
        self.node_.ctl("count", "minutes", "--of", "101", "--per", "month", "--by", "5")
        for phone, route in ("103", 1), ("104", 2):
            self.pay(phone, 5)
            self.assertEqual(self.cause_of(phone, route), "FINAL/")
        for phone, route, cause in (("101", 0, "no-minutes"), ("102", 1, "no-credit"), ("103", 1, "call-limit"),
                                    ("104", 2, "no-credit"), ("105", 3, "no-credit"), ("105", 4, "unavailable")):
            self.assertEqual(self.cause_of(phone, route), f"DENIED/{cause}", (phone, route))
        self.node_.kill()
        self.assertEqual([self.cause_of("106", route) for route in (0, 1)], ["/", "DENIED/unavailable"])


@pytest.mark.long
class CausesOn16(Causes):
    release = 16


@pytest.mark.long
class PeriodsOn16(Periods):
    release = 16

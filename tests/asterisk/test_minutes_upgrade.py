"""Metered calls keep their counts and cut-offs while the include file and the node are of different releases."""

import pytest

from support.asterisk.include_files import released
from support.asterisk.metered_calls import DIAL, EMERGENCY_ROUTE, PREPAID, SECONDS, MinutesTest, meter
from support.asterisk.metered_office import number_on, talk
from support.asterisk.softphones import BUSY, OK
from support.harness import eventually
from support.releases import WITH_MINUTES, programs_of


class Releases(MinutesTest):
    def test_a_reload_keeps_the_counts_and_cut_offs_of_calls_in_progress(self):
        routes, office, credit = (meter(PREPAID) + DIAL, EMERGENCY_ROUTE), self.office, 12
        self.use(*routes, include=released(WITH_MINUTES))
        for phone in range(101, 109):
            self.pay(str(phone), credit)
        office.ringing.add(number := number_on(0))
        office["101"].call(number)
        ringing = [office["trunk1"].gets(number), office.ringing_outward("102", number_on(0))]
        to_emergency, to_colleague = office.talks("103", number_on(0)), office.talks("104", number_on(0))
        calls = [office.answered(to_colleague.number), office.direct("105", number_on(0)),
                 office.forwarded("106", number_on(0)), office.transferred_blindly("107", number_on(0)),
                 office.transferred_while_ringing("108", number_on(0))]

        self.use(*routes)
        to_emergency.transfer(number_on(1))
        to_colleague.transfer(number_on(9))
        for call in ringing:
            call.respond(OK)
        for call in calls + ringing:
            self.assertCutOff(call, credit)
        exempt = office.answered(to_emergency.number)
        self.assertIsNone(exempt.ended)
        self.assertBilled(prepaid={str(phone): credit for phone in range(101, 109)} | {"103": talk(exempt)})
        self.assertEqual(self.warnings(), [])

    def test_a_reload_keeps_a_count_that_is_being_retried(self):
        self.use(route := meter(SECONDS) + DIAL, include=released(WITH_MINUTES))
        call = self.office.direct("101", number_on(0))
        self.node_.kill()
        seconds = talk(call)
        eventually(lambda: "/count,seconds" in self.office.pbx.log()[self.log_start:], 30, "the count is sent")
        self.use(route)
        self.node_.start()
        self.assertBilled(seconds={"101": seconds})

    def test_going_back_to_the_released_file_keeps_the_count(self):
        self.use(route := meter(SECONDS + ",max=900") + DIAL)
        call = self.office.direct("101", number_on(0))
        self.use(route, include=released(WITH_MINUTES))
        self.assertBilled(seconds={"101": talk(call)})

    def test_a_released_node_enforces_caps_and_credit_and_counts_nothing_else(self):
        self.node_ = self.node("released", scripts="", workers=1)
        self.node_.programs = programs_of(WITH_MINUTES)
        self.node_.start()
        self.use(meter(SECONDS + ",max=3,number=${EXTEN}") + DIAL, meter(PREPAID + ",per=none") + DIAL)
        self.pay("101", 3)
        for call in [self.office.direct("101", number_on(route)) for route in (0, 1)]:
            self.assertCutOff(call, 3)
        self.assertBilled(seconds={"101": 3}, prepaid={"101": 3})
        self.assertEqual([self.status_of("101", route) for route in (0, 1)], [BUSY, BUSY])
        self.assertEqual(self.node_.ctl("log", "--kind", "counter").stdout, "")


@pytest.mark.long
class ReleasesOn16(Releases):
    release = 16

"""A meter checks and counts the right total, for the right account."""

import json
import os
import re
import time

import pytest

from support.asterisk.dialplans import example, include_file
from support.asterisk.metered_calls import DIAL, PATH_PHONES, MinutesTest, dial, meter
from support.asterisk.metered_office import CALL_PATHS, MeteredOffice, number_on, talk
from support.asterisk.pbx import read, write
from support.asterisk.softphones import BUSY, OK, UNAVAILABLE
from support.harness import eventually


class Periods(MinutesTest):
    def test_a_prepaid_phone_with_a_daily_cap_of_the_same_name_calls_until_either_is_used_up(self):
        credit, daily = meter("prepaid,of=phone,max=0"), meter("prepaid,of=phone,max=3,per=day")
        self.use(credit + daily + DIAL, daily + credit + DIAL)
        for phone, route, paid in ("101", 0, 100), ("102", 0, 2), ("103", 1, 100), ("104", 1, 2):
            self.node_.ctl("add", "prepaid", f"-{paid}", "--of", phone, "--per", "none", "--reason", "payment")
            expected = min(paid, 3) * [OK] + [BUSY]
            self.assertEqual([self.status_of(phone, route) for _ in expected], expected, phone)
        self.assertQuiet()

    def test_two_durations_that_end_together_are_separate_caps(self):
        self.use(meter("minutes,of=phone,max=1,for=99m") + meter("minutes,of=phone,max=100,for=100m") + DIAL)
        self.node_.ctl("count", "minutes", "--of", "101", "--for", "100m", "--max", "100", "--by", "50")
        time.sleep(1)  # Totals that begin within a second are always separate.
        call = self.office.direct("101", number_on(0))
        time.sleep(2)  # The guard must not cut the call off.
        self.assertIsNone(call.ended)
        call.hang_up()
        self.assertBilled(minutes={"101": 51 + 1})
        self.assertEqual(self.status_of("101"), BUSY)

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


class Accounts(MinutesTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folder, accounts = cls.office.pbx.folder, {"101": "beta", "201": "alpha", "202": "alpha"}
        write(folder, pjsip=read(folder, "pjsip.conf") +
              "".join(f"[{phone}](+type=endpoint)\naccountcode = {account}\n" for phone, account in accounts.items()))

    def test_the_account_of_the_phone_that_caused_the_call_pays(self):
        self.use(meter("minutes,of=agi_accountcode") + DIAL,
                 " same => n,Set(_TALLY_PAYER=101)\n same => n,Dial(Local/0${EXTEN:1}@from-internal)\n")
        paths = [path for path in CALL_PATHS if path is not MeteredOffice.from_dialer]
        for path in paths:
            path(self.office, "101", number_on(0)).hang_up()
        self.office["trunk2"].call(f"*101*{(number := number_on(0))}")
        self.office.answered(number).hang_up()
        self.office["201"].call(number := number_on(1))
        self.office.answered(f"0{number[1:]}").hang_up()
        self.assertBilled(minutes={"beta": len(paths) + 2})

    def test_the_route_can_set_the_account_of_a_direct_call_or_of_a_phone_without_one(self):
        self.use(" same => n,Set(CHANNEL(accountcode)=project)\n" + meter("minutes,of=agi_accountcode") + DIAL)
        self.office.direct("101", number_on(0)).hang_up()
        self.office.forwarded("102", number_on(0)).hang_up()
        self.assertBilled(minutes={"project": 2})

    def test_a_quota_that_is_named_after_the_calling_phone_counts_its_calls(self):
        self.office["trunk2"].respond = lambda _: UNAVAILABLE
        self.use(meter("front-desk,max=2,per=day") + dial("trunk2") + DIAL)
        for path in self.office.direct, self.office.forwarded:
            path("front-desk", number_on(0)).hang_up()
        self.assertBilled(**{"front-desk": {"": 2}})
        self.assertEqual(self.status_of("front-desk"), BUSY)
        self.assertEqual(self.warnings(), [])

    def test_a_call_from_a_trunk_counts_for_that_trunk_only_if_it_also_leaves_there(self):
        self.use(meter("sim7,per=day") + dial("sim7") + DIAL)
        self.assertEqual(self.status_of("sim7"), OK)
        self.office["sim7"].respond = lambda _: UNAVAILABLE
        self.assertEqual(self.office["sim7"].call(number := number_on(0)).result(), OK)
        self.office["trunk1"].gets(number).hang_up()
        self.assertBilled(sim7={"": 1})
        self.assertQuiet()

    def test_a_trunk_matches_in_lower_case_and_one_that_cannot_match_is_reported(self):
        self.use(meter("lower,per=day,trunk=pjsip/trunk1") + meter("misspelled,per=day,trunk=PJSIP/sim9&trunk1") +
                 meter("group,per=day,trunk=DAHDI/g1") + meter("other,per=day,trunk=iax2/trunk1") + DIAL)
        self.assertEqual(self.status_of("101"), OK)
        self.assertBilled(lower={"": 1}, misspelled={"": 1}, group={}, other={})
        self.assertEqual(sorted(warning.split(":")[0] for warning in self.warnings()), ["group", "misspelled"])

    def test_a_routes_own_channel_group_limits_prepaid_calls(self):
        self.use(meter("prepaid,of=phone,max=0") + example("minutes.md", "GROUP_COUNT").replace("> 30", "> 1") + DIAL)
        for phone in "101", "102":
            self.pay(phone, 5)
        self.assertEqual([self.office[phone].call(number_on(0)).result() for phone in ("101", "102")],
                         [OK, UNAVAILABLE])

    def test_a_step_of_the_clock_bills_no_more_than_the_call_was_allowed(self):
        clock = "${STRFTIME(,,%s%3q)}"
        write(self.folder, stepped=include_file().replace(clock, f"$[{clock} + ${{CLOCK_STEP}}]"))
        self.use(meter("prepaid,of=phone,max=0") + DIAL, include=os.path.join(self.folder, "stepped.conf"),
                 CLOCK_STEP=0)
        for phone in "101", "102":
            self.pay(phone, 5)
        first, second = (self.office.direct(phone, number_on(0)) for phone in ("101", "102"))
        self.office.ami.cli("dialplan set global CLOCK_STEP 3600000")
        first.hang_up()
        second.wait_ended()
        self.assertBilled(prepaid={"101": 5, "102": 5})


class Details(MinutesTest):
    def log_of(self, name, phone):
        return self.node_.ctl("log", "--name", name, "--of", phone).stdout

    def test_each_count_has_its_seconds_and_the_id_of_a_call_record(self):
        self.use(meter("plain,of=phone") + meter("itemized,of=phone,number=${EXTEN}") + DIAL)
        start, calls = len(self.office.ami.events), self.call_on_every_path()
        seconds = {phone: talk(call) for phone, call in calls.items()}
        self.assertBilled(plain=dict.fromkeys(PATH_PHONES, 1))
        records = self.office.pbx.flush_records(start)
        for phone, call in calls.items():
            duration, unique_id = re.search(r"(\d+)s id=([\d.]+)", plain := self.log_of("plain", phone)).groups()
            self.assertEqual(int(duration), seconds[phone])
            self.assertIn((unique_id, self.office.wait_bridged(call.number)),
                          [(record["UniqueID"], record["DestinationChannel"]) for record in records], phone)
            self.assertNotIn("to=", plain)
            self.assertIn(f"id={unique_id} to={call.number}", self.log_of("itemized", phone))
        self.assertEqual(self.warnings(), [])

    def test_no_number_costs_the_count(self):
        numbers = "", 300 * "7", "+49 (30) 555-0100", "*31#a=b&c^d~by=9!'", "M\u00fcller"
        self.use(*(meter(f"minutes,of=phone,max=99,number={number}") + DIAL for number in numbers))
        self.assertEqual({self.status_of("101", route) for route in range(len(numbers))}, {OK})
        self.assertBilled(minutes={"101": len(numbers)})
        self.assertIn("to=+49305550100", self.log_of("minutes", "101"))
        self.assertQuiet()


class Causes(MinutesTest):
    def cause_of(self, phone, route):
        start = len(self.office.ami.events)
        self.office[phone].call(number_on(route)).result()
        return self.office.ami.wait(lambda: self.office.ami.find("UserEvent", start), "the result")[0]["Result"]

    def refusals_of(self, phone):
        refusals = json.loads(self.node_.ctl("--json", "phone", phone).stdout)["refusals"]
        return [(each["cause"], each["number"]) for each in refusals]

    def test_a_call_that_waits_for_a_slot_and_then_connects_is_no_refusal(self):
        self.use(meter("prepaid,of=phone,max=0") + DIAL)
        self.pay("101", 5)
        first, second = self.office.direct("101", number_on(0)), self.office["101"].call(number_on(0))
        eventually(lambda: ', "0.5")' in self.office.pbx.log()[self.log_start:], 30, "the call waits")
        first.hang_up()
        self.assertEqual(second.result(), OK)
        self.assertEqual(self.refusals_of("101"), [])

    def test_each_refusal_has_its_cause(self):
        quotas = ("minutes,of=phone,max=5,per=month,number=0301", "prepaid,of=phone,max=0",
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
        self.assertEqual([self.refusals_of(phone) for phone in ("101", "102", "103", "104")],
                         [[("no-minutes", "0301")], [("no-credit", None)], [("call-limit", None)],
                          [("no-credit", None)]])
        self.node_.kill()
        self.assertEqual([self.cause_of("106", route) for route in (0, 1)], ["/", "DENIED/unavailable"])


@pytest.mark.long
class AccountsOn16(Accounts):
    release = 16


@pytest.mark.long
class DetailsOn16(Details):
    release = 16


@pytest.mark.long
class CausesOn16(Causes):
    release = 16


@pytest.mark.long
class PeriodsOn16(Periods):
    release = 16

"""One request admits a call of the outbound rules, counts it toward the caps, and returns its meters."""

import json
import re
import shlex
import signal

import pytest

from support.asterisk.metered_office import number_on, reported
from support.asterisk.rules_office import LOCKED, NO_CALLS, NO_MINUTES, PlainOffice, RulesTest
from support.asterisk.softphones import OK
from support.harness import eventually
from support.phones import causes, lock
from support.releases import last_release_programs

BUSY_LINE, UNAVAILABLE = "simul-call-limit-reached", "please-try-call-later"
RULES = {"TALLY_PREPAID": "201", "TALLY_MONTHLY_MINUTES": "500,103=0", "TALLY_MONTHLY_CALLS": 9}


class OnFreepbx(RulesTest):
    def rulings(self):
        return re.findall(r"(?m)app_verbose\.c: Tally: (.*)$", self.office.pbx.flush_log()[self.log_start:])

    def assertNoSlot(self):
        eventually(lambda: "201" not in self.node_.ctl("limits", "prepaid-calls", check=False).stdout, 30,
                   "the slot is free")

    def test_each_call_prints_one_line_with_the_number_only_if_bills_have_it(self):
        lock(self.node_, "102")
        self.use(**RULES)
        self.connects("101")
        self.assertEqual(self.refusal("102"), LOCKED)
        self.use(**RULES, TALLY_BILL_NUMBERS="yes")
        self.node_.kill()
        self.connects("101", number := number_on(0))
        self.assertEqual([re.sub(r"route=[\w#]+", "route=R", line) for line in self.rulings()], [
            "payer=101, route=R, ruling=allowed", "payer=102, route=R, ruling=locked",
            f"payer=101, route=R, number={number}, ruling=offline"])

    def test_a_call_that_is_charged_by_a_second_request_prints_the_same_line(self):
        self.use(**RULES)
        self.connects("101")
        self.office.forwarded("101", number_on(0)).hang_up()
        self.use(**RULES, TALLY_LIMIT_1="carrier=30")
        self.connects("101")
        self.assertRegex(self.rulings()[0], r"^payer=101, route=[\w#]+, ruling=allowed$")
        self.assertEqual(self.rulings(), self.rulings()[:1] * 3)

    def test_a_refused_call_counts_toward_no_cap_and_holds_no_slot(self):
        self.use(**RULES)
        self.assertEqual([self.refusal(phone) for phone in ("201", "103")], [NO_MINUTES] * 2)
        self.assertEqual([causes(self.node_, phone) for phone in ("201", "103")], [["no-credit"], ["no-minutes"]])
        self.assertNoSlot()
        self.assertBilled(outbound={})
        self.pay_for_an_hour()
        self.node_.ctl("count", "outbound", "--of", "201", "--per", "month", "--by", "9")
        self.assertEqual(self.refusal("201"), NO_CALLS)
        self.assertNoSlot()

    def assertOneCallAtATime(self, **settings):
        self.use(**RULES, **settings, TALLY_TIMEOUT=1.9)
        self.pay_for_an_hour()
        first = self.office.direct("201", number_on(0))
        self.assertEqual(self.refusal("201"), BUSY_LINE)
        self.assertEqual(causes(self.node_, "201"), ["call-limit"])
        start = len(self.office.pbx.log())
        second = self.office["201"].call(number := number_on(0))
        eventually(lambda: f"dialed={number}" in self.office.pbx.log()[start:], 30, "the second call waits")
        first.hang_up()
        self.assertEqual(second.result(), OK)
        second.hang_up()
        self.assertBilled(outbound={"201": 2}, prepaid={"201": 2})
        self.assertNoSlot()

    def test_a_second_prepaid_call_waits_for_the_first_beyond_the_timeout(self):
        self.assertOneCallAtATime()

    def test_without_the_watcher_a_prepaid_call_holds_its_slot_too(self):
        self.assertOneCallAtATime(TALLY_WATCHER="no")

    def test_a_call_whose_request_has_timed_out_is_not_charged_again(self):
        self.use(**RULES, TALLY_TIMEOUT=0.5)
        self.node_.signal_all(signal.SIGSTOP)
        self.addCleanup(self.node_.signal_all, signal.SIGCONT)
        self.connects("101")
        self.node_.signal_all(signal.SIGCONT)
        self.assertBilled(minutes={"101": 1})
        self.assertNotIn("@charge", "".join(self.requests(self.log_start)))

    def test_while_the_node_is_down_a_phone_that_needs_credit_is_refused(self):
        self.use(**RULES)
        self.pay_for_an_hour()
        self.node_.kill()
        self.assertEqual([self.refusal(phone) for phone in ("201", "103")], [UNAVAILABLE] * 2)
        self.connects("101")
        self.node_.start()
        self.assertBilled(minutes={"101": 1}, prepaid={})
        self.assertIn("500", self.node_.ctl("quotas", "minutes").stdout)

    def test_the_command_for_a_lost_report_bills_the_call_with_its_details(self):
        self.use(**RULES, TALLY_BILL_NUMBERS="yes")
        self.pay_for_an_hour()
        call = self.office.direct("201", number_on(0))
        self.node_.kill()
        call.hang_up()
        eventually(lambda: "[send@tally-minutes:7]" in self.office.pbx.log()[self.log_start:], 30, "a retry waits")
        self.enterContext(self.office.pbx.without_module("func_db"))

        def logged():
            self.ami.cli("channel request hangup all")
            return re.findall(r"ERROR\[.*\(id (.+)\)\. To book it run: tallyctl (.*')\n",
                              self.office.pbx.log()[self.log_start:])
        (unique_id, command), = eventually(logged, 30, "the report is logged")
        self.node_.start()
        self.node_.ctl(*shlex.split(command))
        bill = self.node_.ctl("--json", "bill", "--month", "this", "--by", "call", check=False).stdout
        row, = (row for row in map(json.loads, bill.splitlines()) if row["type"] == "call")
        self.assertEqual([row[name] for name in ("of", "to_bill", "number")], ["201", 1, call.number])
        self.assertIn(unique_id, self.node_.ctl("statement", "minutes", "--of", "201", check=False).stdout)
        self.assertIn(f"route={row['route']},", self.rulings()[0])

    def test_a_node_of_the_last_release_is_like_one_that_is_down(self):
        self.node_ = self.node("old", scripts="", workers=1)
        programs, self.node_.programs = self.node_.programs, last_release_programs()
        self.node_.start()
        self.use(**RULES)
        self.pay_for_an_hour()
        self.assertEqual(self.refusal("201"), UNAVAILABLE)
        self.connects("101")
        eventually(lambda: "".join(self.requests(self.log_start)).count("@report") > 1, 30,
                   "the report is retried")
        self.assertEqual(reported(self.node_, "minutes"), {})
        self.node_.kill()
        self.node_.programs = programs
        self.node_.start()
        self.assertBilled(minutes={"101": 1}, outbound={"101": 1})


class OnAsterisk(OnFreepbx):
    office_type = PlainOffice

    def test_the_dialplans_own_meters_stay_and_share_the_slot(self):
        own = "Gosub(tally-minutes,s,1({}))\n same => n,".format
        self.use(**RULES, update=(r"Gosub\(tally-rules", own("prepaid,of=phone,max=0") + own("talk,of=phone") +
                                  r"\g<0>"))
        self.pay_for_an_hour()
        self.connects("201")
        self.assertBilled(**dict.fromkeys(("minutes", "prepaid", "talk"), {"201": 1}))


@pytest.mark.long
class OnAsterisk16(OnAsterisk):
    release = 16

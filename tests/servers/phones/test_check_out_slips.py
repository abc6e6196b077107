"""Check-outs that are repeated or misspelled, those of a site's own quotas, and an unlock at a full node."""

import calendar
import json

import pytest

from support.harness import TALLYCTL, ServerTest, call, run
from support.phones import describe, dial_out, ring
from support.shifted_clock import DAY, ShiftedClock

pytestmark = pytest.mark.sanitized


class CheckOuts(ServerTest):
    def setUp(self):
        super().setUp()
        self.server = self.node(workers=1)
        self.clock = ShiftedClock(self.server, calendar.timegm((2037, 1, 25, 6, 0, 0)))
        self.server.start()

    def ctl(self, command, code=0):
        done = run(TALLYCTL, "-d", self.server.state, *command.split(), check=False, env=self.server.env)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def dial(self, phone, minutes):
        self.assertEqual(dial_out(self.server, phone, {"MONTHLY_MINUTES": "500"}, minutes), "allowed")

    def count(self, arguments):
        call(self.server, "count", arguments.split(","))

    def bills(self, phone):
        return [json.loads(line)["to_bill"] for line in self.ctl(f"--json stays {phone}").splitlines()]

    def test_the_id_of_an_undone_check_out_checks_out_again(self):
        self.dial("201", 9)
        self.ctl("check-out 201 --id b-7")
        self.ctl("check-out 201 --undo")
        for _ in range(2):
            self.dial("201", 2)
            self.assertIn("11 to bill", self.ctl("check-out 201 --id b-7"))
        self.assertEqual(self.bills("201"), [2, 11])

    def test_a_repeated_command_keeps_the_bill_and_the_undo(self):
        self.dial("201", 9)
        for verb in "is", "was already":
            self.assertRegex(self.ctl("check-out 201"), f"(?s)^201 {verb} checked out.* 9 to bill")
        self.ctl("check-out 201 --undo")
        self.assertEqual(self.bills("201"), [9])

    def test_a_stay_without_totals_is_no_repeat_after_a_call_or_a_while_or_with_an_id(self):
        self.ctl("check-out 201")
        self.dial("201", 9)
        self.ctl("forget minutes --of 201")
        self.ctl("check-out 201")
        self.clock.set(self.clock.now() + 3600)
        self.ctl("check-out 201")
        self.ctl("check-out 201 --id b-8")
        self.assertEqual(self.bills("201"), [0, 0, 0, 9, 0])

    def test_an_empty_stay_of_the_last_month_is_no_repeat(self):
        self.clock.set(calendar.timegm((2037, 1, 31, 23, 55, 0)))
        self.ctl("check-out 201")
        self.dial("201", 2)
        self.clock.set(self.clock.now() + 360)
        self.assertRegex(self.ctl("check-out 201"), "(?s)is checked out.* 2 to bill")

    def test_a_removal_that_is_repeated_with_another_label_only_relabels(self):
        self.dial("202", 2)
        self.ctl("phone 202 --remove --label Rosi --minutes 9")
        self.assertRegex(self.ctl("phone 202 --remove --label Rossi"),
                         r"^202 was already removed.*\nnew label +Rossi\n")
        phone = describe(self.server, "202")
        self.assertEqual((self.bills("202"), phone["label"], phone["allowances"]), ([0, 2], "Rossi", []))
        self.clock.set(self.clock.now() + 3600)
        self.assertIn("already removed", self.ctl("phone 202 --remove --label Rossi"))
        self.ctl("phone 202 --remove --label Okafor")
        self.assertEqual(self.bills("202"), [0, 0, 2])

    def test_a_call_is_in_progress_from_its_ruling_until_its_count_or_for_two_minutes(self):
        for phone in "201", "202", "203", "204":
            self.dial(phone, 1)
            ring(self.server, phone)
            for command in f"check-out {phone}", f"phone {phone} --remove":
                self.assertIn("may still be ringing", self.ctl(command, 1))
        self.count("minutes,of=201,per=month,by=4")
        self.assertIn("5 to bill", self.ctl("check-out 201"))
        self.ctl("check-out 202 --force")
        self.assertEqual(dial_out(self.server, "203", {"MONTHLY_MINUTES": "1"}), "no-minutes")
        self.ctl("check-out 203")
        self.clock.set(self.clock.now() + 121)
        self.ctl("check-out 204")

    def test_an_undo_after_further_calls_says_that_it_joins_two_bills(self):
        self.dial("201", 9)
        self.ctl("check-out 201")
        self.assertNotIn("one bill", self.ctl("check-out 201 --undo"))
        self.ctl("check-out 201")
        self.dial("201", 1)
        self.assertIn("on one bill", self.ctl("check-out 201 --undo"))

    def test_a_phone_in_another_case_gets_no_empty_bill(self):
        self.dial("Suite", 9)
        self.ctl("lock Suite")
        self.assertIn("Did you mean Suite?", self.ctl("check-out suite", 1))
        self.assertRegex(self.ctl("check-out Suite"), "(?s) 9 to bill.*stays locked")
        self.ctl("check-out suite --force")

    def test_an_undo_removes_a_misspelled_phone(self):
        self.assertIn("spelling", self.ctl("check-out 2O1"))
        self.ctl("check-out 2O1 --undo")
        self.assertNotIn("2O1", self.ctl("phones"))
        self.ctl("lock 2O1", 1)
        self.assertIn("spelling", self.ctl("phone 2O1 --minutes default"))

    def test_an_own_monthly_quota_is_billed_after_its_month(self):
        for minutes, days in (7, 0), (12, 8):
            self.count(f"talk,of=401,per=month,max=60,by={minutes}")
            self.clock.set(self.clock.now() + days * DAY)
            printed = self.ctl("check-out 401")
            self.assertIn(f"used         talk: {minutes}\n", printed)
            self.assertNotIn("to bill", printed)
        self.assertRegex(self.ctl("stays 401"), r"(?s)quota +used.* talk +0\n.* talk +12 .* talk +7 ")

    def test_own_credit_that_is_used_up_is_not_billed_again(self):
        for minutes in 7, 30:
            self.ctl(f"add card -30 --of 401 --per none --reason paid --id p{minutes}")
            self.count(f"card,of=401,by={minutes}")
            self.dial("401", minutes)
            self.assertIn(f"{minutes} prepaid, 0 to bill", self.ctl("check-out 401"))

    def test_a_cap_with_a_duration_is_no_credit(self):
        self.count("minutes,of=401,per=month,by=9")
        self.count("calls,of=401,for=20d,max=50")
        self.clock.set(self.clock.now() + 8 * DAY)
        self.assertIn("9 to bill", self.ctl("check-out 401"))

    def test_an_undo_restores_each_period_that_has_not_ended(self):
        def totals():
            return {each["period"]: each["amount"] for each in describe(self.server, "401")["balances"]
                    if each["amount"]}

        for period in "per=month,by=7", "per=day,by=3", "for=2h,by=2", "for=3d,rolling=yes,by=5":
            self.count(f"talk,of=401,max=6{period[-1]},{period}")
        lasting = {"per=month": 7, "for=3d": 5}
        for pause, restored in (0, lasting | {"per=day": 3, "for=2h": 2}), (DAY, lasting):
            self.ctl("check-out 401")
            self.assertEqual(totals(), {})
            self.clock.set(self.clock.now() + pause)
            self.ctl("check-out 401 --undo")
            self.assertEqual(totals(), restored)
            self.assertNotRegex(self.ctl("statement talk --of 401 --stay this"), "root:|reset")


class FullNode(ServerTest):
    def test_a_fraud_lock_is_lifted_without_space_for_a_note(self):
        node = self.node(workers=1, log="counters = 4").start()
        for phone in "205", "204", "203", "202", "201":
            node.ctl("count", "toll-fraud", "--of", phone, "--for", "3650d", "--max", "1")
            self.assertIn(f"{phone} is unlocked", node.ctl("unlock", phone).stdout)
        self.assertNotIn(" 201 ", node.ctl("notes").stdout)
        self.assertIsNone(describe(node, "201")["lock"])

"""An operator who follows the remedies that Tally prints bills each call once, and to the person who placed it."""

import shlex

from support.call_reports import report
from support.corrected_calls import MINUTES, CorrectionTest, billed, calls, correct, refusal, rows, settle
from support.harness import call
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import NOVEMBER


class Estimates(CorrectionTest):
    def crash(self):
        """Leaves the estimate of one second for a call that was answered an hour ago."""
        self.lease("c1", 0)
        self.clock.elapse(HOUR)

    def test_a_call_that_crashed_in_its_first_minute_is_not_missing_whatever_the_carriers_clock(self):
        self.crash()
        for offset in -40, -2, 0, 3, 30:
            self.assertIn("change its length", refusal(self.pbx, self.addition(HOUR - offset, 45)), offset)
        correct(self.pbx, f"{self.key()} --waive")
        self.assertIn("overlaps", refusal(self.pbx, self.addition(HOUR - 5, 45)))

    def test_the_next_call_can_be_added_once_the_estimate_has_its_length(self):
        self.crash()
        key = self.key()
        correct(self.pbx, f"{key} --seconds 10")
        correct(self.pbx, self.addition(HOUR - 40, 125))
        self.assertEqual(billed(self.pbx), [("201", 1, "length"), ("201", 3, "added")])
        correct(self.pbx, f"{key} --undo")
        self.assertEqual(billed(self.pbx), [("201", 1, None), ("201", 3, "added")])

    def test_a_move_of_an_estimate_refunds_a_report_whose_time_differs_from_the_leases(self):
        self.pay(30)
        self.crash()
        key = self.key()
        correct(self.pbx, f"{key} --to 202")
        self.report("c1", 400, "prepaid", ago=HOUR - 400 - 20)
        self.assertIn(f"tallyctl call {key}", self.pbx.ctl("bill").stderr)
        settle(self.pbx, correct(self.pbx, key))
        self.assertEqual((billed(self.pbx), self.credit()), ([("202", 7, "moved")], 30))
        self.assertEqual([row["amount"] for row in calls(self.pbx, "statement prepaid")], [0])

    def test_an_added_call_beats_such_an_estimate_that_arrives_later(self):
        correct(self.pbx, self.addition(20, 45))
        self.crash()
        self.assertEqual(billed(self.pbx), [("201", 1, "added")])


class LateCounts(CorrectionTest):
    """The include file of 0.12.0 sends counts without the time of the answer."""

    def count(self, seconds, ago):
        created = self.clock.now() - ago - 15
        call(self.pbx, "count", (*MINUTES.format("201").split(","), f"by={(seconds + 59) // 60}",
                                 f"call-details={seconds}//[abroad]{created}.1"))

    def test_a_call_whose_count_was_late_is_not_missing(self):
        self.clock.elapse(3 * DAY)
        self.count(125, 2 * DAY)
        self.assertIn("overlaps", refusal(self.pbx, self.addition(2 * DAY, 124)))
        for ago, seconds in (2 * DAY + 200, 125), (2 * DAY - 400, 125), (2 * DAY - 10, 30):
            correct(self.pbx, self.addition(ago, seconds))

    def test_a_late_count_replaces_its_added_call_and_keeps_the_move(self):
        correct(self.pbx, f"{correct(self.pbx, self.addition(HOUR, 124))['key']} --to 202")
        correct(self.pbx, self.addition(100, 60))
        self.count(125, HOUR)
        self.assertEqual(billed(self.pbx), [("201", 1, "added"), ("202", 3, "moved")])


class Additions(CorrectionTest):
    settings = "[log]\nsegment-size = 1m\n"

    def test_a_repeat_gives_an_added_call_the_route_that_was_forgotten(self):
        addition = self.addition(HOUR, 125)
        correct(self.pbx, addition.removesuffix(" --route abroad"))
        self.assertEqual([correct(self.pbx, addition)["changed"] for _ in range(2)], [True, False])
        self.assertEqual([row["route"] for row in calls(self.pbx)], ["abroad"])

    def test_a_late_report_replaces_an_added_call_across_the_end_of_a_month(self):
        self.clock.elapse(NOVEMBER + 30 * DAY + HOUR - self.clock.now())
        correct(self.pbx, self.addition(HOUR + 20, 125))
        correct(self.pbx, self.addition(HOUR - 20, 125, "202"))
        for _ in range(2):
            self.clock.elapse(2 * DAY)
            self.pbx.log_other_traffic(4000)
        self.report("c1", 125, ago=4 * DAY + HOUR - 125 - 30)
        self.report("c2", 125, phone="202", ago=4 * DAY + HOUR - 125 + 40)
        self.assertEqual([billed(self.pbx, f"--month {month}") for month in ("last", "this")],
                         [[("202", 3, None)], [("201", 3, None)]])


class Refunds(CorrectionTest):
    def test_a_refund_that_is_run_after_the_check_out_does_not_reach_the_next_guest(self):
        for phone, quota in ("201", "prepaid"), ("203", "card"):
            with self.subTest(quota):
                self.pbx.ctl(*f"add {quota} -30 --of {phone} --per none --reason paid".split())
                for ago in 600, 300:
                    report(self.pbx, f"c{phone}-{ago}", 125, MINUTES.format(phone), f"{quota},of={phone}", ago=ago)
                timely, late = (correct(self.pbx, f"{row['key']} --waive")
                                for row in calls(self.pbx, f"bill --by call --of {phone}"))
                settle(self.pbx, timely)
                self.assertIn(f"{quota}: a credit of 27", self.pbx.ctl("check-out", phone, "--force").stdout)
                self.pbx.ctl(*f"add {quota} -10 --of {phone} --per none --reason paid".split())
                settle(self.pbx, timely)
                done = self.pbx.ctl(*shlex.split(late["refund"]["command"])[1:], check=False)
                self.assertEqual(rows(self.pbx, f"get {quota} --of {phone} --per none")[0]["total"], -10)
                self.assertIn("Settle it with the former guest", done.stderr)

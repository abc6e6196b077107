"""tallyctl call: each correction appears once on every kind of bill, and changes no total."""

import random

import pytest

from support.call_reports import report
from support.corrected_calls import MINUTES, CorrectionTest, billed, calls, correct, refusal, rows, settle
from support.harness import call, eventually
from support.itemized_calls import meter
from support.merging_sites import MergeTest, dial
from support.shifted_clock import DAY, HOUR, files_with
from support.timed_nodes import iso, wait_in_sync

SMALL_LOG = "[log]\nsegment-size = 1m\n"


@pytest.mark.sanitized
class Changes(CorrectionTest):
    def test_each_change_and_its_undo_are_safe_to_repeat_and_leave_the_totals(self):
        self.report("c1", 125, "minutes,per=day", ago=300, cdr="1.1", number="030123")
        self.report("c2", 60, "minutes,per=day", ago=200, cdr="1.1")
        key, totals = self.key(), rows(self.pbx, "quotas")
        for change, first in (("--seconds 300", ("201", 5, "length")), ("--to 202", ("202", 5, "length moved")),
                              ("--waive", ("202", 0, "length moved waived")),
                              ("--undo --waive", ("202", 5, "length moved")), ("--seconds 125", ("202", 3, "moved")),
                              ("--undo", ("201", 3, None))):
            with self.subTest(change):
                self.assertEqual([correct(self.pbx, f"{key} {change} --reason 'a b'")["changed"] for _ in range(2)],
                                 [True, False])
                self.assertCountEqual(billed(self.pbx), [first, ("201", 1, None)])
                self.assertIn((*first[:2], key), [(row["of"], row["amount"], row["key"])
                                                  for row in calls(self.pbx, "statement minutes --per day")])
        self.assertEqual(rows(self.pbx, "quotas"), totals)
        logged = self.pbx.ctl("log", "--notes", "TALLY_call").stdout
        self.assertEqual((logged.count("why=a b"), logged.count("by unix:"), logged.count("030123")), (6, 6, 0))

    def test_any_key_of_an_old_call_covers_its_local_legs_and_its_other_meters(self):
        self.pay(10)
        for quota, cdr in ("minutes,of=201,per=month", 1), ("trunks,of=t1,per=month", 1), (
                "minutes,of=201,per=day", 2), ("prepaid,of=201", 2):
            call(self.pbx, "count", (*quota.split(","), "by=3", f"call-details={130 - cdr}//1.{cdr}"))
        for statement in "prepaid", "trunks", "minutes --per day":
            with self.subTest(statement):
                key = self.key(0, f"statement {statement}")
                result = correct(self.pbx, f"{key} --to 202")
                self.assertEqual((result["refund"]["amount"], billed(self.pbx)), (3, [("202", 3, "moved")]))
                self.assertEqual([row["of"] for row in calls(self.pbx, "statement trunks")], ["t1"])
                correct(self.pbx, f"{key} --undo")
                self.assertEqual(billed(self.pbx), [("201", 0, None)])

    def test_a_count_without_details_can_be_waived_and_keeps_its_key(self):
        self.pbx.use("minutes", "201", 7)
        self.pbx.use("minutes", "201", 2)
        key = self.key()
        correct(self.pbx, f"{key} --waive")
        self.assertEqual(billed(self.pbx), [("201", 0, "waived"), ("201", 2, None)])
        correct(self.pbx, f"{key} --undo --waive --seconds 200")
        self.assertEqual(billed(self.pbx), [("201", 4, "length"), ("201", 2, None)])

    def test_an_estimate_of_one_second_keeps_the_unit_of_its_meter(self):
        self.lease("c1", 0, unit=1)
        self.clock.elapse(HOUR)
        self.assertEqual(billed(self.pbx), [("201", 1, None)])
        correct(self.pbx, f"{self.key()} --seconds 300")
        self.assertEqual(billed(self.pbx), [("201", 300, "length")])

    def test_mistakes_are_named(self):
        self.report("c1", 60)
        key = self.key()
        for arguments, code, text in (
                ("1798800000.42 --waive", 1, "expected the key"), (f"{key[:-4]}2222 --waive", 1, "no call with"),
                (f"{key} --to 299", 1, "knows no phone 299"), (f"{key} --seconds 0", 1, "from 1 to"),
                (f"{key} --undo --to 202", 2, "--undo excludes --to"), (f"{key} --route x", 2, "--route needs --add"),
                (f"{key} --waive --reason {'x' * 250}", 1, "Shorten the reason"), ("--add --of 201", 2, "--answered"),
                (self.addition(-3600, 60), 1, "in the future"), (self.addition(900, 60) + " --id 1.1", 1, "cdr"),
                ("--add --of 201 --answered 1798800000 --seconds 5", 1, "milliseconds")):
            with self.subTest(arguments):
                self.assertIn(text, refusal(self.pbx, arguments, code))
        self.assertEqual(billed(self.pbx), [("201", 1, None)])
        self.assertIn("reserved", self.pbx.ctl("remember", "TALLY_call=x", "--of", key, check=False).stderr)


class Additions(CorrectionTest):
    def test_an_added_call_is_priced_and_to_bill_and_overlaps_only_by_force(self):
        self.pbx.ctl("price", "abroad", "0.50", "EUR")
        self.pay(30)
        first = self.addition(1000, 125)
        key = correct(self.pbx, first)["key"]
        self.assertFalse(correct(self.pbx, first)["changed"])
        self.assertEqual((rows(self.pbx, "bill --prices")[-1]["charge"], self.credit()), ("1.50", 30))
        second = self.addition(990, 60)
        self.assertIn(f"overlaps the phone's call {key}", refusal(self.pbx, second))
        for force in "--force", "--force", "":
            correct(self.pbx, f"{second} {force}")
        self.assertEqual(billed(self.pbx), [("201", 3, "added"), ("201", 1, "added")])
        self.report("c1", 125, "prepaid", ago=874)
        self.assertEqual(billed(self.pbx), [("201", 0, None), ("201", 1, "added")])
        self.assertFalse(correct(self.pbx, first)["changed"])
        forced = self.key(1)
        self.assertEqual([correct(self.pbx, f"{forced} --undo")["call"] for _ in range(2)], [None, None])
        self.assertEqual(billed(self.pbx), [("201", 0, None)])

    def test_a_route_without_a_price_is_refused_once_the_phone_has_prices(self):
        mistyped = self.addition(3000, 60).replace("abroad", "abraod")
        self.pbx.ctl("price", "national", "0.15", "CHF", "--prefix", "b-")
        correct(self.pbx, f"{correct(self.pbx, mistyped)['key']} --undo")
        self.pbx.ctl("price", "abroad", "0.50", "EUR")
        self.assertIn("the route abraod has no price", refusal(self.pbx, mistyped))
        self.assertIn("the call has no route", refusal(self.pbx, mistyped.replace(" --route abraod", "")))
        self.assertEqual(billed(self.pbx), [])
        correct(self.pbx, mistyped + " --name sim7")
        correct(self.pbx, self.addition(2000, 60))
        self.assertEqual(rows(self.pbx, "bill --prices")[-1]["charge"], "0.50")
        # Asterisk's own command for a lost report has no typing error.
        self.assertTrue(correct(self.pbx, mistyped + " --id c1 --cdr 1798800000.1")["changed"])

    def test_a_call_with_last_years_date_needs_force(self):
        self.assertTrue(correct(self.pbx, self.addition(364 * DAY, 60))["changed"])
        mistyped = self.addition(365 * DAY + 600, 60)
        self.assertIn("more than a year ago", refusal(self.pbx, mistyped))
        self.assertTrue(correct(self.pbx, mistyped + " --force")["changed"])

    def test_a_call_that_was_moved_or_waived_is_not_missing(self):
        self.report("c1", 125, ago=500)
        correct(self.pbx, f"{self.key()} --to 202 --waive")
        for phone in "201", "202":
            self.assertIn("overlaps", refusal(self.pbx, self.addition(625, 125, phone)))
        correct(self.pbx, self.addition(625, 125, "203"))
        self.assertIn("overlaps", refusal(self.pbx, f"{self.key(-1)} --to 201"))

    def test_an_added_call_vanishes_only_for_a_later_report_and_force_brings_it_back(self):
        self.report("c1", 60, ago=800)
        addition = self.addition(1000, 60)
        key = correct(self.pbx, addition)["key"]
        correct(self.pbx, f"{key} --to 202")
        self.assertIn("overlaps", refusal(self.pbx, f"{key} --seconds 180"))
        correct(self.pbx, f"{key} --to 201")
        self.report("c2", 30, ago=950)
        self.assertEqual(billed(self.pbx), [("201", 1, None)] * 2)
        correct(self.pbx, f"{addition} --force")
        self.assertEqual(billed(self.pbx), [("201", 1, "added"), *[("201", 1, None)] * 2])

    def test_a_late_report_keeps_the_move_of_the_call_that_it_replaces_and_names_its_refund(self):
        self.pay(30)
        key = correct(self.pbx, self.addition(1000, 60))["key"]
        correct(self.pbx, f"{key} --to 202")
        self.report("c1", 125, "prepaid", ago=874)
        self.assertEqual(billed(self.pbx), [("202", 3, "moved")])
        for bill in ["bill"], ["bill", "--of", "201", "--stay", "this"]:
            self.assertIn(f"tallyctl call {self.key(0, 'statement prepaid')}", self.pbx.ctl(*bill).stderr)
        settle(self.pbx, correct(self.pbx, key))
        self.assertEqual((billed(self.pbx), self.credit()), ([("202", 3, "moved")], 30))
        self.assertNotIn("refund", self.pbx.ctl("bill").stderr)

    def test_the_command_for_a_lost_report_gives_one_call_whatever_else_arrives(self):
        self.pay(30)
        self.lease("c1", 70)
        self.assertIn("in progress", refusal(self.pbx, f"{self.key()} --seconds 10"))
        self.assertIn("overlaps", refusal(self.pbx, self.addition(70, 125)))
        correct(self.pbx, self.addition(900, 60))
        logged = self.addition(70, 125) + " --id c1 --cdr c1", self.addition(901, 61) + " --id c2 --number ''"
        for _ in range(2):
            for command in logged:
                correct(self.pbx, command)
            self.assertEqual(billed(self.pbx), [("201", 2, "added"), ("201", 3, "length")])
        self.clock.elapse(55)
        self.report("c1", 125, "prepaid")
        self.report("c3", 60, ago=2000)
        self.assertFalse(correct(self.pbx, self.addition(2060, 60) + " --id c3")["changed"])
        self.assertEqual((billed(self.pbx), self.credit()),
                         ([("201", 1, None), ("201", 2, "added"), ("201", 0, None)], 27))

    def test_the_local_legs_of_a_lost_report_are_one_call(self):
        for leg, period in enumerate(("month", "day")):
            correct(self.pbx, self.addition(900, 125) + f" --id c{leg} --cdr 1.{leg} --per {period}")
        self.assertEqual(billed(self.pbx), [("201", 3, "added")])
        correct(self.pbx, f"{self.key()} --to 202")
        self.assertEqual(billed(self.pbx), [("202", 3, "added moved")])


class Refunds(CorrectionTest):
    def test_the_printed_commands_keep_credit_and_bill_in_step_in_any_order(self):
        self.pay(100)
        self.report("c1", 600, "prepaid")
        key, pending, rng = self.key(), [], random.Random(1)
        for _ in range(12):
            change = rng.choice(("--seconds 200", "--seconds 900", "--to 202", "--to 201", "--waive", "--undo"))
            pending += [correct(self.pbx, f"{key} {change}") for _ in range(2)]
            if rng.random() < 0.5:
                rng.shuffle(pending)
                while pending:
                    settle(self.pbx, pending.pop())
                paid = sum(row["prepaid"] for row in calls(self.pbx))
                self.assertEqual(self.credit(), 100 - paid, change)

    def test_no_command_refunds_to_the_next_guest_or_after_its_id_is_forgotten(self):
        self.pay(30)
        for ago in 600, 300:
            self.report(f"c{ago}", 125, "prepaid", ago=ago)
        early, late = self.key(0), self.key(1)
        self.assertIn("tallyctl credit 201 --minutes 3 --id", self.pbx.ctl("call", early, "--waive").stdout)
        self.clock.elapse(1)
        self.pbx.ctl("check-out", "201", "--force")
        self.clock.elapse(1)
        self.assertNotIn("refund", correct(self.pbx, f"{early} --waive"))
        done = self.pbx.ctl("call", late, "--seconds", "60")
        self.assertIn("Refund 2 minutes directly", done.stdout)
        self.assertIn("Reprint the bill of that stay", done.stderr)
        self.clock.elapse(32 * DAY)
        self.assertNotIn("refund", correct(self.pbx, late))

    def test_an_account_owes_a_longer_call_and_gets_back_a_shorter_one(self):
        self.pbx.ctl(*"add minutes -4 --of 201 --per none --reason paid".split())
        self.assertEqual(report(self.pbx, "c1", 600, "minutes,of=201"), "FINAL")
        key = self.key()
        for change, owed in ("--seconds 720", 8), ("--seconds 300", 1), ("--undo", 6):
            settle(self.pbx, correct(self.pbx, f"{key} {change}"))
            self.assertEqual(rows(self.pbx, "stays 201")[0]["to_bill"], owed, change)


class Years(CorrectionTest):
    settings = SMALL_LOG

    def test_a_move_after_years_is_on_every_bill_of_both_phones(self):
        self.report("c1", 125, ago=60)
        self.report("c2", 60, phone="202")
        added, during = self.addition(900, 240, "202"), iso(int(self.clock.now()) - 100)
        self.clock.elapse(HOUR)
        for phone in "201", "202":
            self.pbx.ctl("check-out", phone, "--force")
        key = self.key()
        for days in 20, 20, 700:
            self.clock.elapse(days * DAY)
            self.pbx.log_other_traffic(4000)
        self.assertEqual(correct(self.pbx, f"{key} --to 202")["warnings"][0]["type"], "reprint")
        correct(self.pbx, added + " --force")
        for _ in "running", "stopped":
            for phone, amounts in ("201", []), ("202", [4, 3, 1]):
                for command, member in ((f"bill --of {phone} --month 2037-11 --by call", "minutes"),
                                        (f"bill --of {phone} --stay {during}", "minutes"),
                                        (f"statement minutes --of {phone} --month 2037-11", "amount"),
                                        (f"statement --of {phone} --stay last", "amount")):
                    self.assertEqual([row[member] for row in calls(self.pbx, command)], amounts, command)
                self.assertEqual([row["to_bill"] for row in rows(self.pbx, f"stays {phone}")], [0, sum(amounts)])
            self.assertEqual([(row.get("of"), row["to_bill"]) for row in rows(self.pbx, "bill --month 2037-11")],
                             [("202", 8), (None, 8)])
            self.assertEqual(billed(self.pbx, "--month this"), [])
            self.pbx.stop()


class Erasure(CorrectionTest):
    settings = SMALL_LOG + "keep-time = 3d\nerase-history = yes\n"

    def test_a_correction_lasts_as_long_as_its_call_and_no_week_longer(self):
        meter(self.pbx, "201", 7, "minutes,per=month")
        correct(self.pbx, f"{self.key()} --waive --reason 'Ann Lee'")
        correct(self.pbx, self.addition(9000, 60) + " --number 0305550177")
        for _ in range(3 * 10):
            self.assertNotIn(("201", 7, None), billed(self.pbx))
            self.clock.elapse(8 * HOUR)
            call(self.pbx, "count", ("ticks",))
            eventually(lambda: not self.pbx.status()["busy"], 30, "the node is idle")
        self.assertEqual((billed(self.pbx), files_with(self.pbx.state, "Ann Lee"),
                          files_with(self.pbx.state, "0305550177")), ([], [], []))


class Merges(MergeTest):
    def test_a_merge_carries_corrections_with_the_prefix_and_any_member_undoes_them(self):
        office, branch = self.site("office"), self.site("branch")
        dial(office, "201", 60)
        self.clock.elapse(HOUR)
        self.assertEqual(report(branch, "c1", 125, MINUTES.format("201")), "FINAL")
        key = calls(branch)[-1]["key"]
        correct(branch, f"{key} --to 202 --force")
        logged = f"--add --of 203 --answered {int(self.clock.now() * 1000) - 900000} --seconds 240 --id c2"
        correct(branch, logged)
        dial(branch, "201", 1, site="b-")
        self.join(branch, office, "--merge", "--prefix", "b-")
        wait_in_sync(office, branch)
        self.assertFalse(correct(branch, logged)["changed"])
        expected = [("201", 60, None), ("b-201", 1, None), ("b-202", 3, "moved"), ("b-203", 4, "added")]
        self.assertEqual((billed(office), billed(branch)), (expected, expected))
        correct(office, f"{key} --undo")
        wait_in_sync(office, branch)
        self.assertEqual(billed(branch, "--of b-201"), [("b-201", 3, None), ("b-201", 1, None)])

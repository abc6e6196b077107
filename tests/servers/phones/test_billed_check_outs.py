"""A check-out stores what it billed, and bills name whatever has changed since."""

import os
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from support.growing_bills import DECEMBER, LEASE_S, GrowingBillsTest
from support.harness import eventually
from support.leased_calls import MINUTES, PREPAID, LeasedCall, listed_calls
from support.merging_sites import rows, totals
from support.recorded_gaps import dismiss, gaps
from support.releases import last_release_programs
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import iso


def amounts(part):
    return part["to_bill"], part["charge"]


class StaysTest(GrowingBillsTest):
    def stay(self, phone):
        return self.http("GET", f"phone/stays?phone={phone}&prices=true")["stays"][1]


class Billed(StaysTest):
    def test_minutes_that_arrive_later_are_that_guests_and_not_collected(self):
        node = self.pbx()
        node.ctl("credit", "201", "--minutes", "30", "--force")
        seen, unseen = LeasedCall(node, "201", MINUTES, PREPAID).renew(170), LeasedCall(node, "201", MINUTES, PREPAID)
        self.clock.elapse(HOUR)
        self.check_out(node, "201")
        node.ctl("credit", "201", "--minutes", "20")
        self.clock.elapse(HOUR)
        seen.report(290, ago=2 * HOUR - 120)
        unseen.report(240, ago=HOUR + 600)
        stay = self.stay("201")
        self.assertEqual((amounts(stay), amounts(stay["billed"]), stay["not_collected"]), ((9, "0.90"), (3, "0.30"), 6))
        self.assertIn("billed       3 minutes, or 0.30 EUR; 6 not collected\n",
                      node.ctl("bill", "--of", "201", "--stay", "last").stdout)
        month = node.ctl("bill", "--month", "this", "--prices", "--format", "csv")
        self.assertIn('phone,"201",9,0,9,0.90,EUR,6', month.stdout)
        self.assertIn("already billed 3 of the 9 minutes to bill, or 0.30 EUR", month.stderr)
        self.assertIn("now come to 9 minutes, or 0.90 EUR: 6 not collected", month.stderr)
        self.assertEqual((totals(node, PREPAID), totals(node, "minutes")), ({"201": -20}, {}))
        self.assertRegex(self.check_out(node, "201"), r"(?s)0 to bill\n.*reprint that guest's")

    def test_a_forced_check_out_is_incomplete_until_its_call_has_ended(self):
        node = self.pbx()
        call = LeasedCall(node, "201").renew(170)
        self.assertIn("0 to bill", node.ctl("check-out", "201", "--force").stdout)
        self.assertEqual(node.ctl("bill", "--of", "201", "--stay", "last", check=False).returncode, 4)
        self.assertEqual(listed_calls(node, "--of", "201", "--stay", "last"), [("201", 0, "in_progress")])
        self.clock.elapse(LEASE_S)
        call.report(265)
        stay = self.stay("201")
        self.assertEqual((stay["incomplete"], stay["not_collected"]), (False, 5))

    def test_a_report_that_arrives_after_the_stay_was_read_is_billed(self):
        node = self.pbx()
        pipe = Path(node.state, "gaps-dismissed")  # The reader of a stay opens it after the log.
        for phone, check_out in (("201", lambda: node.ctl("check-out", "201")),
                                 ("202", lambda: self.http("POST", "phone/check-out?phone=202", key="a"))):
            with self.subTest(phone), ThreadPoolExecutor(1) as pool:
                LeasedCall(node, phone).report(120)
                os.mkfifo(pipe)
                done = pool.submit(check_out)
                with pipe.open("wb"):
                    pipe.unlink()
                    LeasedCall(node, phone).report(60)
                done.result()
                self.assertEqual(amounts(self.stay(phone)["billed"]), (3, "0.30"))

    def test_a_corrected_price_lists_the_check_outs_and_leaves_what_they_billed(self):
        node = self.pbx()
        node.ctl("price", "abroad", "3.00")
        for phone, route in ("201", "abroad"), ("202", "abroad"), ("203", "national"):
            LeasedCall(node, phone, route=route).report(720)
        node.ctl("--json", "check-out", "201")
        for phone in "202", "203":
            self.http("POST", f"phone/check-out?phone={phone}", user="desk", key=phone)
        listed = node.ctl("price", "abroad", "0.30", "--since", "1970-01-01", "--force").stderr.splitlines()
        self.assertEqual([line.split()[4] for line in listed], ["201", "202"])
        self.assertIn("billed 12 minutes, or 36.00 EUR, but its calls now come to 12 minutes, or 3.60 EUR", listed[0])
        bill = self.http("GET", "bill?month=this&prices=true")
        self.assertEqual((amounts(bill["total"]), amounts(bill["checked_out"])), ((36, "8.40"), (36, "73.20")))
        self.assertEqual([(each["of"], each["billed"]["charge"], each["now"]["charge"])
                          for each in bill["changed_check_outs"]], [("201", "36.00", "3.60"), ("202", "36.00", "3.60")])
        self.assertNotIn("changed_check_outs", self.http("GET", "bill?month=this"))
        self.assertIn("which billed 12 minutes, or 36.00 EUR", self.stay("202")["warning"])

    def test_each_month_names_its_own_part_of_a_stay(self):
        node = self.pbx()
        self.advance_to(DECEMBER - 2 * DAY)
        LeasedCall(node, "201").report(120)
        self.advance_to(DECEMBER + 2 * DAY)
        LeasedCall(node, "201").report(300)
        node.ctl("check-out", "201")
        LeasedCall(node, "201").report(60, ago=3 * DAY)
        node.ctl("price", "national", "0.20", "--since", "1970-01-01", "--force")
        for month, billed, missed in ("last", (2, "0.20"), 1), ("this", (5, "0.50"), None):
            bill = self.http("GET", f"bill?month={month}&prices=true")
            self.assertEqual((amounts(bill["checked_out"]), bill["total"].get("not_collected")), (billed, missed))

    def test_an_undone_check_out_has_billed_nothing(self):
        node = self.pbx()
        LeasedCall(node, "201").report(120)
        node.ctl("check-out", "201")
        node.ctl("check-out", "201", "--undo")
        LeasedCall(node, "201").report(60)
        self.assertEqual(node.ctl("bill").stderr, "")
        self.assertNotIn("warning", self.check_out(node, "201"))
        self.assertEqual(amounts(self.stay("201")["billed"]), (3, "0.30"))

    def test_an_undo_warns_only_of_calls_that_were_answered_after_the_check_out(self):
        node = self.pbx()
        for phone, ago, warns in ("201", 2 * HOUR, False), ("202", 60, True):
            LeasedCall(node, phone).report(120)
            node.ctl("check-out", phone)
            self.clock.elapse(HOUR)
            LeasedCall(node, phone).report(60, ago=ago)
            self.assertEqual("used after the check-out" in node.ctl("check-out", phone, "--undo").stderr, warns)
        self.assertEqual(totals(node, "minutes"), {"201": 3, "202": 3})

    def test_the_last_release_reads_and_undoes_such_a_check_out(self):
        node = self.pbx()
        LeasedCall(node, "201").report(120)
        node.ctl("check-out", "201")
        node.stop()
        node.programs = last_release_programs()
        node.start()
        self.assertEqual([stay["to_bill"] for stay in rows(node, "stays 201")], [0, 2])
        node.ctl("check-out", "201", "--undo")
        self.assertEqual(totals(node, "minutes"), {"201": 2})


class Outages(StaysTest):
    def test_a_check_out_waits_30_seconds_for_the_backlog(self):
        node = self.pbx()
        node.stop()
        node.start().ctl("check-out", "201")  # A restart is no outage.
        node.stop()
        self.clock.elapse(300)
        node.start()
        self.assertIn("just resumed from an outage", node.ctl("check-out", "202", check=False).stderr)
        self.assertEqual(self.http("POST", "phone/check-out?phone=202", code=409, key="a")["type"], "call_in_progress")
        node.ctl("check-out", "203", "--force")
        LeasedCall(node, "202").report(120, ago=60)
        self.clock.elapse(30)
        self.assertIn("2 to bill", node.ctl("check-out", "202").stdout)

    def test_the_stay_after_a_repeated_check_out_warns_of_the_restore_but_is_complete(self):
        node = self.pbx()
        node.ctl("check-out", "301")
        LeasedCall(node, "301").report(180)
        backup = node.back_up("--history", "yes")
        self.clock.elapse(HOUR)
        node.ctl("check-out", "301")
        self.clock.elapse(HOUR)
        LeasedCall(node, "301").report(2400)
        node.stop()
        node.restore(backup)
        node.start()
        eventually(lambda: gaps(node, "restore"))
        for is_affected in True, True, False:
            self.clock.elapse(HOUR)
            self.assertEqual("restored from a backup" in self.check_out(node, "301"), is_affected)
        self.assertEqual([stay["incomplete"] for stay in rows(node, "stays 301")], [False, False, False, True, False])
        dismiss(node, "restore")
        self.assertEqual([stay["incomplete"] for stay in rows(node, "stays 301")], [False] * 5)

    def test_each_remedy_for_a_lost_check_out_gives_the_next_guest_their_own_calls(self):
        node = self.pbx()
        LeasedCall(node, "301").report(180)
        backup = node.back_up("--history", "yes")
        left = self.clock.now() + HOUR  # The former guest has paid for 3 + 5 minutes by then.
        self.clock.elapse(3 * HOUR)
        node.stop()
        node.restore(backup)
        node.start()
        gap, = eventually(lambda: gaps(node, "restore"))
        self.clock.elapse(60)
        self.check_out(node, "301")
        self.clock.elapse(60)
        repeated = self.clock.now()
        for answered, minutes in (left - 600, 5), (left + HOUR, 40):
            node.ctl("call", "--add", "--of", "301", "--answered", iso(answered), "--seconds", str(60 * minutes),
                     "--route", "national", "--reason", "CDR")
        dismiss(node, "restore")
        self.clock.elapse(HOUR)
        LeasedCall(node, "301").report(120)

        self.assertIn("this guest has already paid", self.stay("301")["warning"])
        printed = self.check_out(node, "301")
        self.assertIn("are in the previous stay: add them to this bill", printed)
        self.assertNotIn("reprint", printed)
        command = re.search("tallyctl (bill --of PHONE [^.]*)", gap["remedy"])[1]
        for word, value in ("PHONE", "301"), ("ARRIVAL", iso(left)), ("REPEAT", iso(repeated)):
            command = command.replace(word, value)
        self.assertEqual((rows(node, command)[-1]["to_bill"], self.stay("301")["to_bill"]), (40, 2))

    def test_a_bill_mentions_the_dismissed_gaps_of_its_range_in_one_line(self):
        node = self.pbx()
        LeasedCall(node, "201").report(120)
        for _ in range(2):
            node.stop()
            self.clock.elapse(HOUR)
            node.start()
            eventually(lambda: gaps(node))
            dismiss(node, "stopped")
        for options in [], ["--of", "201", "--stay", "this"]:
            line, = node.ctl("bill", *options).stderr.splitlines()
            self.assertRegex(line, "Gaps between 2037-11-02 09:0. and 2037-11-02 11:0. were dismissed")
        response = self.http("GET", "bill")
        self.assertEqual((response["incomplete"], [each["type"] for each in response["warnings"]]),
                         (False, ["gaps_dismissed"]))
        self.assertEqual(node.ctl("report", "minutes").stderr, "")
        self.advance_to(DECEMBER + HOUR)
        self.assertNotIn("dismissed", node.ctl("bill", "--month", "this").stderr)

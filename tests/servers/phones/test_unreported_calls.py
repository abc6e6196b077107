"""A call is on the bill of its answer: in progress, then estimated or reported, and always once."""

from pathlib import Path

from support.growing_bills import DECEMBER, LEASE_S, GrowingBillsTest
from support.guards import GuardedCall
from support.harness import TALLYCTL, eventually, run
from support.leased_calls import MINUTES, PREPAID, LeasedCall, listed_calls
from support.merging_sites import dial, rows, totals
from support.recorded_gaps import dismiss, gaps, run_commands
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import wait_in_sync


class Estimates(GrowingBillsTest):
    def test_every_monthly_bill_names_the_refund_of_a_waived_call_that_credit_has_paid_for(self):
        node = self.pbx()
        node.ctl("credit", "201", "--minutes", "10", "--force")
        call = LeasedCall(node, "201", MINUTES, PREPAID).renew(170)
        self.clock.elapse(LEASE_S)
        key = rows(node, "bill --by call")[0]["key"]
        node.ctl("call", key, "--waive")
        call.report(200)
        warning, = self.http("GET", "bill?month=this")["warnings"]
        self.assertEqual((warning["type"], warning["message"].split()[-1]), ("refund_due", key))
        self.assertIn(warning["message"], node.ctl("bill").stderr)

    def test_every_interface_charges_and_marks_the_calls_of_a_crash(self):
        node = self.pbx()
        node.ctl("credit", "201", "--minutes", "10", "--force")
        LeasedCall(node, "201", MINUTES, PREPAID).renew(170)
        LeasedCall(node, "202").renew(10).report(20)
        GuardedCall(node, f"{MINUTES},of=203", "granted=0").allowed(10)  # The include file of 0.12.0 has other ids.
        self.clock.elapse(LEASE_S)
        self.assertEqual(listed_calls(node), [("201", 3, "estimated"), ("202", 1, None)])
        self.assertEqual((gaps(node), totals(node, PREPAID)), ([], {"201": -10}))

        bill = node.ctl("bill", "--prices", "--format", "csv")
        self.assertEqual(bill.stdout.splitlines()[:2], ["type,of,minutes,prepaid,to_bill,charge,currency,estimated",
                                                        'phone,"201",3,0,3,0.30,EUR,3'])
        self.assertIn("3 minutes are estimated", bill.stderr)
        self.assertRegex(node.ctl("bill", "--by", "call", "--format", "csv").stdout, r",status\s.*,estimated\s")
        self.assertEqual(node.ctl("bill", "--of", "202").stderr, "")
        self.assertEqual([row.get("estimated") for row in self.http("GET", "bill")["rows"]], [3, None])
        call, total = self.http("GET", "statements/minutes?of=201&prices=true")["rows"]
        self.assertEqual((call["status"], call["charge"], total["amount"]), ("estimated", "0.30", 3))
        self.assertEqual([row.get("amount") for row in rows(node, "statement prepaid --of 201")], [0, None, 0])
        self.assertIn("estimated    3 of those minutes\n", self.check_out(node, "201"))
        self.assertEqual(self.http("GET", "phone/stays?phone=201")["stays"][1]["estimated"], 3)

    def test_a_report_replaces_the_estimate_after_a_restart(self):
        node = self.pbx()
        call = LeasedCall(node, "201").renew(170)
        self.clock.elapse(2 * DAY)
        node.stop()
        node.start()
        call.report(290, ago=2 * DAY - 120)
        self.assertEqual((listed_calls(node), node.ctl("bill").stderr), ([("201", 5, None)], ""))

    def test_both_nodes_bill_a_call_once_whichever_has_its_lease_and_its_report(self):
        active, standby = self.pbx("active"), self.site("standby")
        standby.join_cluster_of(active)
        wait_in_sync(active, standby)
        reported = LeasedCall(active, "201").renew(170)
        LeasedCall(active, "202").renew(170)
        active.kill()
        self.clock.elapse(LEASE_S)
        reported.report(250, ago=20, node=standby)
        wait_in_sync(active.start(), standby)
        for node in active, standby:
            self.assertEqual(listed_calls(node), [("201", 5, None), ("202", 3, "estimated")])

    def test_the_remedy_of_a_restore_bills_the_calls_of_a_crash(self):
        node = self.pbx()
        backup = node.back_up("--history", "yes")
        self.clock.elapse(HOUR)
        LeasedCall(node, "201").renew(170)
        self.clock.elapse(LEASE_S)
        node.stop()
        node.restore(backup, keep_old=True)
        node.start()
        gap, = eventually(lambda: gaps(node, "restore"))
        self.assertIn("3 minutes are estimated", "".join(done.stderr for done in run_commands(node, gap)))

    def test_a_merge_gives_an_estimate_the_prefix_of_its_site(self):
        office, branch = self.pbx("office"), self.site("branch")
        LeasedCall(office, "201").report(60)
        dial(branch, "202", 1)
        LeasedCall(branch, "201").renew(170)
        self.clock.elapse(LEASE_S)
        dial(branch, "201", 2, site="b-")
        self.join(branch, office, "--merge", "--prefix", "b-")
        wait_in_sync(office, branch)
        self.assertCountEqual(listed_calls(office),
                              [("201", 1, None), ("b-202", 1, None), ("b-201", 2, None), ("b-201", 3, "estimated")])

    def test_a_gap_that_the_last_release_stored_for_a_call_warns_until_it_is_dismissed(self):
        node, now_ms = self.pbx(), self.clock.now() * 1000
        node.stop()
        Path(node.file("gaps")).write_text(f"down {now_ms - 9000} {now_ms} abandoned 1798800000.7/national/201\n",
                                           encoding="ascii")
        node.start()
        self.assertEqual([call["call_id"] for call in gaps(node, "abandoned")[0]["calls"]], ["1798800000.7"])
        self.assertIn("have left no count", node.ctl("bill", "--of", "201").stderr)
        self.assertNotIn("have left no count", node.ctl("bill", "--of", "202").stderr)
        dismiss(node, "abandoned")
        self.assertEqual(gaps(node), [])


class MonthEnd(GrowingBillsTest):
    def test_a_bill_that_has_ended_exits_with_4_until_its_call_has(self):
        node = self.pbx()
        self.advance_to(DECEMBER + 300)
        call = LeasedCall(node, "201").renew(600)
        LeasedCall(node, "202").renew(60)
        backup = node.back_up("--history", "yes")
        for command in "bill", "statement minutes":
            ended = node.ctl(*command.split(), "--month", "last", check=False)
            self.assertEqual((ended.returncode, ended.stderr.count("is still in progress")), (4, 1))
        self.assertEqual(listed_calls(node, "--month", "last"), [("201", 0, "in_progress")])
        self.assertEqual([row["minutes"] for row in rows(node, "bill --month last")], [0])
        response = self.http("GET", "bill?month=last")
        self.assertEqual((response["incomplete"], [each["type"] for each in response["warnings"]]),
                         (True, ["call_in_progress"]))
        self.assertEqual(node.ctl("bill", "--month", "this", "--by", "call").stderr, "")
        self.assertEqual(node.ctl("bill", "--of", "202", "--stay", "this").stderr, "")
        self.assertFalse(self.http("GET", "bill?month=this")["incomplete"])
        node.ctl("bill", "--month", "last", "--of", "202")

        self.clock.elapse(60)
        call.report(655)
        self.assertEqual(node.ctl("bill", "--month", "last").stderr, "")
        self.assertEqual(listed_calls(node, "--month", "last"), [("201", 11, None)])
        self.assertIn("11 minutes of earlier calls arrived", node.ctl("bill", "--month", "this").stderr)
        self.clock.elapse(DAY)
        copy = run(TALLYCTL, "-d", backup, "bill", "--month", "last", check=False, env=node.env)
        self.assertEqual((copy.returncode, copy.stderr.count("is still in progress")), (4, 1))

    def test_a_bill_that_has_ended_exits_with_4_until_asterisk_can_have_reported_an_outage(self):
        node = self.pbx()
        self.advance_to(DECEMBER - 60)
        call = LeasedCall(node, "201").renew(600)
        node.kill()
        self.advance_to(DECEMBER + HOUR)
        node.start()
        for command in "bill", "bill --of 202", "statement minutes":  # The node may not know a call of 202 yet.
            ended = node.ctl(*command.split(), "--month", "last", check=False)
            self.assertEqual((ended.returncode, ended.stderr.count("just resumed from an outage")), (4, 1))
        self.assertTrue(self.http("GET", "bill?month=last")["incomplete"])
        for month in "this", "2037-10":
            node.ctl("bill", "--month", month)

        call.renew(660 + HOUR)
        self.clock.elapse(30)
        eventually(lambda: node.ctl("bill", "--of", "202", "--month", "last", check=False).returncode == 0)
        self.assertEqual(listed_calls(node, "--month", "last"), [("201", 0, "in_progress")])

    def test_a_call_that_outlasts_the_month_is_awaited_after_an_outage_of_the_next(self):
        node = self.pbx()
        self.advance_to(DECEMBER + 120)
        LeasedCall(node, "201").renew(600)
        node.kill()
        self.clock.elapse(300)
        self.assertEqual(node.start().ctl("bill", "--month", "last", check=False).returncode, 4)
        self.clock.elapse(30)
        eventually(lambda: node.ctl("bill", "--month", "last", check=False).returncode == 0)

    def test_the_answer_decides_the_month_the_user_and_the_price_of_a_late_report(self):
        node = self.pbx()
        self.advance_to(DECEMBER - 2 * HOUR)
        node.ctl("phone", "201", "--label", "Ann")
        self.advance_to(DECEMBER + HOUR)
        node.ctl("phone", "201", "--label", "Ben")
        node.ctl("price", "national", "0.50")
        self.advance_to(DECEMBER + 3 * DAY)
        LeasedCall(node, "201").report(600, ago=3 * DAY + HOUR)
        row, _ = rows(node, "bill --month last --prices --labels")
        self.assertEqual((row["label"], row["to_bill"], row["charge"]), ("Ann", 10, "1.00"))
        response = self.http("GET", "bill?month=this")
        self.assertEqual((response["rows"], response["late"]["minutes"]), ([], 10))
        self.assertNotIn("late", self.http("GET", "bill?month=last"))

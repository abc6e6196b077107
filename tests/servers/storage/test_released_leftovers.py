"""Tests stored data that only an earlier release can write. Each class says how its archive was made."""

import calendar
import json
import os

from support.harness import TALLYCTL, call, eventually, free_port, run
from support.http_api import api_settings, request, token, wait_serving
from support.phones import locked
from support.released_nodes import ReleasedNodesTest
from support.shifted_clock import DAY, HOUR, ShiftedClock
from support.timed_nodes import intervals


def ctl(node, command, check=True):
    """Runs tallyctl with the node's clock."""
    return run(TALLYCTL, "-c", node.conf, *command.split(), env=node.env, check=check)


def rows(node, command, *columns):
    done = ctl(node, f"--json {command}", check=False)
    return done.returncode, [tuple(map(json.loads(line).get, columns)) for line in done.stdout.splitlines()]


class Format4(ReleasedNodesTest):
    """0.11.0 stored a count and the note night=on. It was then reloaded three times: twice with `format = 4`, which
    omits notes from checkpoints, and once without. Each reload was followed by a count, a checkpoint and a copy."""

    kind, release, addresses = "format4", "0.11.0", {"pbx": 31}

    def assert_intact(self, stage, votes):
        self.unpack(stage)
        node = self.member(f"{stage}/pbx")
        for command in "verify", "fsck":
            ctl(node, command)
        self.assertEqual(call(node.start(), "count", ["votes"]).number, votes + 1)
        for command in "remember desk=7", "checkpoint", "verify", "fsck", f"backup {self.folder}/backup":
            ctl(node, command)
        return node

    def test_the_first_checkpoint_in_that_format_is_intact(self):
        self.assert_intact("set", 2)

    def test_two_checkpoints_in_that_format_are_intact(self):
        self.assert_intact("kept", 3)

    def test_the_next_full_checkpoint_is_intact_and_has_the_note(self):
        self.assertEqual(ctl(self.assert_intact("unset", 4), "recall night").stdout, "on\n")


class PaymentsOf050(ReleasedNodesTest):
    """On 3 February 2026, 0.5.0 logged eight corrections of 201's credit, and locked 204. For each shape of id,
    tallyctl and then the HTTP API added -60 and 5. Then 0.5.0, 0.11.0 and 0.5.0 again each counted a call of 61 s."""

    kind, release, addresses = "payments", "0.5.0", {"pbx": 31}
    ids = [*(f"0123abcd-0000-4000-8000-00000000000{number}" for number in (1, 2, 3, 4)),
           *(f"0123abcd00004000800000000000000{number}" for number in (5, 6, 7, 8))]

    def test_each_interface_recognizes_the_ids_of_both(self):
        self.unpack()
        node, port = self.member("shop/pbx"), free_port()
        node.more += "\n" + api_settings(port, token("shop", correct="*", read="*"))
        node.write_conf()
        node.start()
        for payment, amount in zip(self.ids, 4 * (-60, 5), strict=True):
            self.assertEqual(rows(node, f"add prepaid {amount} --of 201 --per none --id {payment} --reason paid",
                                  "repeat", "total"), (0, [(True, -220)]), payment)
            with node.host.namespace:
                wait_serving(port)
                response = request(port, "POST", "/v1/corrections/prepaid", f"by={amount}&of=201&per=none&reason=paid",
                                   key=payment, secret="secret-of-shop")
            self.assertTrue(response.json["repeat"], payment)
        self.assertEqual(rows(node, "report prepaid --by month", "corrections", "credit_added", "credit_removed"),
                         (0, [(-220, 240, 20)]))

    def test_a_statement_lists_its_calls_without_details(self):
        node, = self.start("shop", "pbx")
        self.assertEqual(rows(node, "statement minutes", "amount", "seconds"),
                         (0, [(2, None), (2, 61), (2, None), (6, None)]))

    def test_its_lock_is_listed_and_can_be_lifted(self):
        node, = self.start("shop", "pbx")
        self.assertEqual(list(locked(node)), ["204"])
        ctl(node, "unlock 204")
        self.assertEqual(locked(node), {})


class OutageBeforeADowngrade(ReleasedNodesTest):
    """From 09:00 on 2 February 2026, 0.11.0 refused counts for an hour, because `copies = 2` and its peer was down.
    Then 0.5.0, which does not update the files that record an outage, removed that peer and ran for a day."""

    kind, release, addresses, now = "outage", "0.5.0", {"pbx": 31}, (2026, 2, 3, 10, 3, 0)

    def test_the_outage_and_the_membership_that_ended_meanwhile_leave_no_false_gap(self):
        node, = self.start("downgraded", "pbx")
        warning, = ctl(node, "report out --month 2026-02").stderr.splitlines()
        (since, until), = intervals("could not count", warning)
        began = calendar.timegm((2026, 2, 2, 9, 0, 0))
        self.assertAlmostEqual(since, began, delta=180)
        self.assertAlmostEqual(until, began + HOUR, delta=180)


class YearOf030(ReleasedNodesTest):
    """Every week from 3 February 2025 to 2 February 2026, 0.3.0 counted tickets-%Y%m%d and stored a note for 90 days.
    It kept no record of its clock."""

    kind, release, addresses = "year", "0.3.0", {"pbx": 31}

    def test_the_history_is_kept(self):
        def export():
            return ctl(node, "export --counter tickets-*").stdout.splitlines()

        self.unpack()
        node = self.member("year/pbx")
        node.more = "[etcd]\nendpoint = none"  # The default keep-time applies.
        node.write_conf()
        clock = ShiftedClock(node, calendar.timegm(self.now))
        node.start()
        before = export()
        self.assertEqual(len(before), 1 + 53)
        for _ in range(10):
            clock.elapse(6 * DAY)
            eventually(lambda: call(node, "count", ["ticks"]).number, 30, "a count")
            eventually(lambda: not node.status()["busy"], 30, "the node is idle")
            ctl(node, "checkpoint")
        self.assertEqual(export(), before)


class MergeWithAnArchiveOf080(ReleasedNodesTest):
    """`branch` has archived a call of 4 minutes on 3 January 2026. On 23 January it counted 8 minutes and `office` 60,
    and the merge of 0.8.0, which reads no archive, was killed when it had reached the events."""

    kind, release, addresses, now = "archived", "0.8.0", {"office": 31, "branch": 32}, (2026, 1, 23, 13, 0, 0)

    def test_it_resumes_without_the_archive(self):
        def bill(options):
            code, amounts = rows(office, f"report minutes --by month {options}", "amount")
            return code, sum(amount for amount, in amounts)

        self.unpack()
        office = self.member("events/office").start()
        branch = self.member("events/branch", log=f"archive = {os.path.join(self.folder, 'events/branch/archive')}")
        branch.start()
        eventually(lambda: (branch.status()["nodes"] or {}).get("to_merge"), 30, "the merge is pending")
        with branch.host.namespace:
            done = ctl(branch, "cluster join --merge --no-install")
        self.assertIn("lacked calls", " ".join((done.stdout + done.stderr).split()))
        eventually(lambda: bill("--since 2026-01-22 --until 2026-01-23T12:30") == (0, 68), 30, "the calls arrive")
        self.assertEqual(bill("--since 2026-01-01 --until 2026-01-23T12:30"), (4, 68))


class ResetsOf0110(ReleasedNodesTest):
    """Up to 0.11.0, a deleted total or a correction with the reason `check-out` or `reset` could end a stay.

    201 used 30 minutes, which were deleted. 202 used 1, 2, 4 and 8 minutes, which were cleared in those three ways, and
    by a correction that was undone. 203 did so before and after a check-out. After a check-out, 205 had 7 minutes
    cleared by a correction, and then used 2 more. 301 counted in two periods, which were cleared together. 302 and 303
    became prepaid after a check-out in `minutes`, and 303 was then checked out in `prepaid`, and used 5 minutes."""

    kind, release, addresses = "resets", "0.11.0", {"hotel": 31}
    EARLY_STAYS = [(8, "deletion"), (4, "reset"), (2, "check-out"), (1, "log")]

    def setUp(self):
        super().setUp()
        self.unpack()
        self.hotel = self.member("hotel").start()

    def stays(self, phone):
        return self.rows(self.hotel, f"stays {phone}", "minutes", "began")[1]

    def output(self, command):
        done = self.hotel.ctl(*command.split())
        return done.stdout + done.stderr

    def test_they_end_a_stay_only_before_the_first_check_out(self):
        self.assertEqual(self.stays("202"), self.EARLY_STAYS)
        self.assertEqual(self.stays("203"), [(15, "check-out"), *self.EARLY_STAYS])
        self.hotel.ctl("check-out", "203", "--undo")
        self.assertEqual(self.stays("203"), [(23, "deletion"), *self.EARLY_STAYS[1:]])

    def test_a_check_out_of_two_periods_ends_one_stay(self):
        self.assertEqual(self.rows(self.hotel, "stays 301", "to_bill")[1], [(0,), (4,), (9,)])

    def test_a_check_out_in_one_quota_also_ends_the_stay_in_the_other(self):
        self.assertEqual([self.rows(self.hotel, f"stays {phone}", "minutes", "to_bill")[1][0] for phone in (302, 303)],
                         [(2, 0), (5, 5)])

    def test_a_correction_that_ended_no_stay_causes_a_warning(self):
        self.assertRegex(self.output("stays 205"), "did not end this stay.* 2 of 9")

    def test_a_script_that_still_deletes_totals_is_warned_that_the_last_stay_is_an_earlier_guests(self):
        self.hotel.ctl(*"count minutes --of 201 --per month --by 2".split())
        self.assertNotIn("was cleared", self.output("bill --of 201 --stay last"))
        self.hotel.ctl("forget", "minutes", "--of", "201")
        self.assertRegex(self.output("bill --of 201 --stay last"), "(?s)30 to bill.*an earlier guest's bill")

"""Check-outs, their undo, and the statements of stays, at one node."""

import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.front_desk import BOSS, FrontDesk, wait_for_terms
from support.guards import GuardedCall
from support.harness import ServerTest, call, eventually
from support.http_api import request, token
from support.phones import dial_out
from support.shifted_clock import DAY, ShiftedClock

PREPAID = {"MONTHLY_MINUTES": "500", "MONTHLY_CALLS": "50", "PREPAID": "301"}


@pytest.mark.sanitized
class Stays(FrontDesk):
    tokens = "".join(token(name, read=name, write=name, history=name) for name in ("prepaid", "minutes", "talk"))

    def rows(self, phone, name, stay):
        rows = self.http("GET", f"statements/{name}?of={phone}&stay={stay}")["rows"]
        return [row.get("amount") or row["corrections"] for row in rows if row["type"] in ("call", "correction")]

    def test_a_check_out_applies_once_and_can_be_undone_once(self):
        self.correct("301", "prepaid", -30, "paid")
        self.dial("301", 2, **PREPAID)
        totals = {"minutes": 2, "outbound": 1, "prepaid": -28}
        for stale in {"n": 1}, {"totals": totals | {"prepaid": -30}}, {"totals": {"minutes": 2}}:
            self.assertEqual(self.check_out("301", stale, code=409, key="k")["type"], "value_mismatch")
        self.http("POST", "phone/check-out/undo?phone=301", code=409)
        self.assertEqual(self.http("GET", "statements/minutes?of=301&stay=last", code=404)["type"], "not_found")
        first = self.check_out("301", {"n": 0, "totals": totals}, key="k")
        self.assertEqual((first["cleared"], first["by"], self.totals("301")), (totals, "boss", {}))
        self.dial("301", 5)
        self.assertEqual(self.check_out("301", {"n": 0, "totals": totals}, key="k"), first | {"changed": False})
        self.assertEqual(self.stays("301", "minutes", "prepaid", "to_bill"), [(5, 0, 5), (2, 2, 0)])
        self.assertEqual([self.rows("301", "prepaid", stay) for stay in ("this", "last", first["until_ms"])],
                         [[], [2, -30], [2, -30]])

        correction = self.http("GET", "events?name=prepaid&changes=true")["events"][0]
        undos = [self.http("POST", "phone/check-out/undo?phone=301&n=1")["changed"] for _ in range(2)]
        self.assertEqual(undos, [True, False])
        self.assertTrue(self.correct("301", "prepaid", -28, "undo", key=f"console:undo:{correction['id']}")["repeat"])
        self.assertEqual(self.totals("301"), totals | {"minutes": 7})
        self.assertEqual((self.stays("301", "to_bill"), self.rows("301", "minutes", "this")), ([(5,)], [2, 5]))
        self.assertEqual([each["phone_change"]["action"] for each in self.http("GET", "events?kind=note")["events"]],
                         ["undo-check-out", "check-out"])
        self.assert_described()

    def test_invalid_requests_change_nothing(self):
        for body in {"n": -1}, {"totals": 5}, {"totals": {"minutes": "x"}}, {"quota": "toll-fraud"}, {"reviewed": True}:
            self.check_out("201", body, code=400)
        self.ask(400, "POST", "/v1/phone/check-out?phone=201", secret="secret-of-boss")
        for path in ("phone/stays", "phone/stays?phone=201&month=this", "statements/minutes?stay=this",
                     "statements/minutes?of=201&stay=soon", "statements/minutes?of=201&stay=this&month=this"):
            self.http("GET", path, code=400)
        self.assertIn("no such option", self.http("GET", "events?phone=201", code=400, user="talk")["detail"])
        self.assertFalse(self.check_out("201", {"finish": True})["changed"])
        self.assertEqual(self.phone("201")["stay"]["n"], 0)

    def test_one_of_several_concurrent_check_outs_wins(self):
        def attempt(key):
            return request(self.port, "POST", "/v1/phone/check-out?phone=201&n=0", secret="secret-of-boss",
                           key=key).code

        self.dial("201", 9)
        with ThreadPoolExecutor(6) as pool:
            self.assertEqual(sorted(pool.map(attempt, "abcdef")), [200] + [409] * 5)
        self.assertEqual((self.totals("201"), self.stays("201", "minutes")), ({}, [(0,), (9,)]))

    def test_a_call_in_progress_stops_a_check_out_unless_it_is_forced(self):
        GuardedCall(self.server, "minutes,of=201,per=month", "max=").allowed()
        refusal = self.check_out("201", code=409)
        self.assertEqual((refusal["type"], refusal["remedy"]), ("call_in_progress", "Wait until it ends"))
        self.assertEqual(refusal["detail"],
                         f"not checked out: {refusal['cause']}. Wait until it ends, or add force=true")
        self.assertIn("--force", self.server.ctl("check-out", "201", check=False).stderr)
        self.server.ctl("check-out", "201", "--force")
        self.assertIn("a call is in progress", self.server.ctl("check-out", "201").stderr)

    def test_a_token_clears_only_its_quotas_and_overlooks_no_minutes_to_bill(self):
        self.correct("301", "prepaid", -2, "paid")
        self.dial("301", 2, **PREPAID)
        self.assertEqual(self.check_out("301", user="prepaid")["kept"], ["minutes", "outbound"])
        self.http("POST", "phone/check-out/undo?phone=301", code=403, user="prepaid")
        self.dial("301", 40)
        wait_for_terms(self.server, "301", prepaid="no")
        self.correct("301", "prepaid", -30, "paid")
        self.assertIn("history on minutes", self.check_out("301", code=403, user="prepaid")["detail"])
        self.assertEqual(self.stays("301", "minutes", "prepaid", user="prepaid"), [(None, 0), (None, 2)])
        self.check_out("301", {"quota": "talk"}, code=403, user="talk")
        self.assertEqual(self.check_out("301", user="minutes")["cleared"], {"minutes": 42})
        # The credit gives this token the right, and is gone before the last step.
        self.assertEqual(self.check_out("301", user="prepaid")["state"], "closed")
        self.assertEqual(self.totals("301"), {"outbound": 1})
        self.assert_described()

    def test_the_next_guest_inherits_a_fraud_lock_but_no_calls_toward_it(self):
        def dial(phone, calls):
            settings = {"MONTHLY_MINUTES": "500", "FRAUD_CAP": "2,for=1h"}
            return [dial_out(self.server, phone, settings) for _ in range(calls)]

        for user in "boss", "minutes":
            self.assertEqual((dial(user, 2), dial(f"hacked-{user}", 3)[-1]), (["allowed"] * 2, "locked"))
            for phone in user, f"hacked-{user}":
                self.check_out(phone, {"force": True}, user=user)
            self.assertEqual(self.http("GET", f"statements/toll-fraud?of={user}&stay=this")["rows"], [])
            self.assertEqual((dial(user, 3), dial(f"hacked-{user}", 1)), (["allowed", "allowed", "locked"], ["locked"]))

    def test_a_site_can_bill_by_its_own_quota(self):
        self.correct("401", "talk", -30, "paid", per="none")
        call(self.server, "count", ("talk", "of=402", "per=month", "by=7", "max=60"))
        call(self.server, "count", ("talk", "of=403", "for=24h", "rolling=yes", "by=7", "max=60"))
        self.correct("404", "talk", -30, "paid", per="none")
        for phone in "402", "404":
            call(self.server, "count", ("talk", f"of={phone}", "per=day", "by=3", "max=9"))
        for phone, cleared, kept in (("401", {"talk": -30}, []), ("402", {"talk": 7}, []), ("403", {}, []),
                                     ("404", {"talk": -30}, [])):
            done = self.check_out(phone, {"totals": self.totals(phone)}, user="talk")
            self.assertEqual((done["cleared"], done["kept"], list(self.totals(phone))), (cleared, kept, kept))
            self.assertEqual(self.http("GET", f"statements/talk?of={phone}&stay=this")["rows"], [])

    def test_a_typed_reason_ends_no_stay(self):
        self.dial("201", 10)
        self.correct("201", "prepaid", -30, "paid")
        longest = "x" * (64 - len("boss: : check-out")) + ": check-out"
        for reason in "check-out", "reset", "refund: check-out", longest, longest + " and more":
            for name in "minutes", "prepaid":
                self.correct("201", name, 1, reason)
        self.ctl("add minutes -1 --of 201 --reason 'desk: check-out'")
        self.ctl("credit 201 --minutes 1 --take-back --reason 'refund: check-out'")
        self.assertEqual(self.stays("201", "to_bill", "began"), [(10, "log")])

    def test_the_last_stay_warns_if_a_deleted_total_may_have_ended_a_later_one(self):
        self.dial("201", 11)
        self.ctl("check-out 201")
        self.dial("201", 3)
        self.assertNotIn("was cleared", self.ctl("bill --of 201 --stay last"))
        self.ctl("forget minutes --of 201")
        for command in "bill", "statement":
            self.assertIn("an earlier guest's bill", " ".join(self.ctl(f"{command} --of 201 --stay last").split()))

    def test_a_reset_takes_no_calls_out_of_the_first_stay(self):
        self.dial("201", 30)
        self.ctl("forget minutes --of 201")
        self.dial("201", 2)
        self.assertRegex(self.ctl("check-out 201"), "(?s)32 to bill.*A total was cleared.* 2 of 32")
        self.assertIn("already billed 32 of the 32 minutes", self.ctl("bill"))

    def test_every_bill_warns_of_a_deleted_total_that_ended_no_stay(self):
        def warning(phone, user="boss", name="minutes"):
            return self.http("GET", f"statements/{name}?of={phone}&stay=this", user=user)["stay"].get("warning")

        for phone, check_out in (("202", lambda: self.http("DELETE", "quotas/minutes/202")),
                                 ("203", lambda: self.http("DELETE", "quotas/prepaid/203"))):
            self.check_out(phone)
            check_out()
            self.dial(phone, 7)
            self.http("DELETE", f"quotas/toll-fraud/{phone}")
            self.check_out(phone)
            self.server.ctl("check-out", phone, "--undo")
            self.assertIsNone(warning(phone))
            check_out()
            self.dial(phone, 2)
            self.assertRegex(warning(phone) or "", "did not end this stay.* 2 of 9")
            self.assertNotIn("2 of 9", warning(phone, "prepaid", "prepaid"))
            self.assertIsNone(warning(phone, "talk", "talk"))
            for command in "check-out", "stays", "statement --format csv --stay last --of":
                self.assertIn("2 of 9", self.server.ctl(*command.split(), phone).stderr, command)
            self.assertIsNone(warning(phone))
        self.assert_described()

    def test_minutes_without_a_period_or_a_maximum_bill_their_balance(self):
        # A negative amount is a payment.
        for phone, amounts, options, expected in (("left", (-30, 4), (), (4, 0, "minutes")),
                                                  ("spent", (-4, 4), (), (4, 0, "minutes")),
                                                  ("unused", (-4,), (), (0, 0, "minutes")),
                                                  ("unpaid", (4, 3), (), (0, 7, "prepaid")),
                                                  ("paid-early", (2, -5, 40), (), (5, 37, "minutes")),
                                                  ("paid-late", (12, -5), (), (5, 7, "minutes")),
                                                  ("capped", (-30, 4), ("soft-max=60",), (0, 4, "prepaid"))):
            for amount in amounts:
                if amount < 0:
                    self.correct(phone, "minutes", amount, "paid", per="none")
                else:
                    call(self.server, "count", ("minutes", f"of={phone}", f"by={amount}", *options))
            self.assertEqual(self.stays(phone, "prepaid", "to_bill"), [expected[:2]], phone)
            self.assertEqual(self.stays(phone, "credit_quota"), [expected[2:]], phone)
            self.assertIn(f" {expected[1]} to bill", self.server.ctl("check-out", phone).stdout)
            self.assertEqual(self.stays(phone, "prepaid", "to_bill", "credit_quota")[1], expected, phone)
        self.assertEqual(self.stays("left", "closing_balance"), [(None,), (-26,)])

    def count_in_two_periods(self, minutes):
        for period in "none", "month":
            call(self.server, "count", ("minutes", "of=301", f"per={period}", f"by={minutes}"))

    def test_a_check_out_clears_minutes_without_a_period_beside_monthly_ones(self):
        self.count_in_two_periods(20)
        self.check_out("301")
        self.assertEqual(self.totals("301"), {})
        self.server.ctl("check-out", "301", "--undo")
        self.assertEqual([each["amount"] for each in self.phone("301")["balances"]], [20, 20])
        self.check_out("301")
        self.correct("301", "minutes", -15, "paid", per="none")
        self.count_in_two_periods(5)
        self.check_out("301")
        self.assertEqual(self.stays("301", "to_bill", "closing_balance")[1:], [(0, -10), (20, 0)])

        self.correct("302", "minutes", 5, "wrong period", per="none")
        self.dial("302", 10)
        self.check_out("302")
        self.assertEqual((self.stays("302", "to_bill"), self.totals("302")), ([(0,), (10,)], {}))

    def test_a_check_out_after_the_note_was_deleted_still_clears_the_totals(self):
        for _ in range(2):
            self.dial("201", 9)
            self.check_out("201")
            self.server.ctl("forget", "TALLY_stay", "--of", "201")
        self.assertEqual((self.totals("201"), self.stays("201", "minutes")), ({}, [(0,), (9,), (9,)]))

    def test_a_phone_number_has_one_stay_in_all_its_spellings(self):
        self.server.stop()
        self.start(BOSS, node="country = 49")
        self.dial("0305550100", 9)
        self.server.ctl("lock", "+49 30 5550100")
        self.check_out("+49305550100")
        self.dial("0305550100", outcome="locked")
        self.assertEqual((self.totals("0305550100"), self.stays("0049305550100", "minutes")), ({}, [(0,), (9,)]))

    @pytest.mark.quick
    def test_tallyctl_prints_the_bill_and_reprints_it_from_a_stopped_node(self):
        self.dial("301", 40)
        self.correct("301", "prepaid", -30, "paid")
        self.dial("301", 2, **PREPAID)
        for verb in "is", "was already":
            self.assertRegex(self.server.ctl("check-out", "301", "--id", "b-7").stdout,
                             f"(?s)^301 {verb} checked out.*42 used, 2 prepaid, 40 to bill.*prepaid: a credit of 28")
        self.dial("301", 5)
        stays = self.http("GET", "phone/stays?phone=301")["stays"]
        self.server.stop()
        self.assertEqual(list(map(json.loads, self.server.ctl("--json", "stays", "301").stdout.splitlines())), stays)
        self.assertRegex(self.server.ctl("stays", "301", "--format", "csv").stdout, r"\nthis,20[^,]+,,5,0,5,")
        sheet = self.server.ctl("--json", "statement", "--of", "301", "--stay", "last").stdout.splitlines()
        self.assertEqual([(row["name"], row["amount"]) for row in map(json.loads, sheet) if row["type"] == "call"],
                         [("minutes", 40), ("minutes", 2), ("prepaid", 2)])
        for command, code in (("check-out 301", 3), ("statement", 2), ("statement --stay this", 2),
                              ("statement --of 9 --stay last", 1), ("statement minutes --of 301 --stay 0s", 0)):
            self.assertEqual(self.server.ctl(*command.split(), check=False).returncode, code, command)


@pytest.mark.sanitized
class ErasedHistory(ServerTest):
    def test_an_old_stay_declares_its_missing_start_and_its_undo_corrects_nothing(self):
        node = self.node(workers=1, log="erase-history = yes\nkeep-time = 2d")
        clock = ShiftedClock(node, int(time.time()))
        node.start()
        node.ctl("add", "prepaid", "-30", "--of", "301", "--per", "none", "--reason", "paid")
        node.ctl("check-out", "301")
        dial_out(node, "301", {"MONTHLY_MINUTES": "500"})

        def is_erased():
            clock.elapse(DAY)
            node.ctl("count", "hits", check=False)
            return node.ctl("stays", "301", check=False).returncode == 4

        eventually(is_erased, 120, "the log lacks a stay")
        done = node.ctl("statement", "--of", "301", "--stay", "last", check=False)
        self.assertEqual(done.returncode, 4)
        self.assertRegex(done.stdout, "(?s)the log may lack some.*a credit of 30")
        self.assertIn("too old", node.ctl("check-out", "301", "--undo").stderr)
        self.assertNotIn("credit of 30", node.ctl("phone", "301").stdout)

"""Tests what the node says about a phone, and which refusals it remembers."""

import os
import signal

import pytest

from support.harness import AGICALL, ServerTest, avoid_midnight, call, eventually, memory_kib, run
from support.limit_callers import LimitCall, in_use
from support.phones import causes, describe, lock, locked, refuse_time


@pytest.mark.sanitized
class Verdict(ServerTest):
    def setUp(self):
        super().setUp()
        avoid_midnight()
        self.server = self.node(node="country = 49").start()

    def count(self, request):
        call(self.server, "count", request.split(","))

    def assert_verdict(self, state, summary, top_up, phone="204"):
        found = describe(self.server, phone)
        self.assertEqual((found["state"], found["summary"], (found["top_up"] or {}).get("name")),
                         (state, summary, top_up))

    def test_the_maximum_is_that_of_the_latest_count_or_refusal(self):
        self.assert_verdict("unknown", "No calls recorded", None)
        self.count("toll-fraud,of=204,for=1h,rolling=yes,max=2")
        self.count("outbound,of=204,per=month,max=2")
        self.assert_verdict("ok", "1 call left", "outbound")
        self.count("minutes,of=204,per=month,by=63,soft-max=500")
        self.assert_verdict("ok", "437 minutes left", "minutes")
        refuse_time(self.server, "204", "minutes", "per=month", "max=60")
        self.assert_verdict("no-minutes", "No minutes left", "minutes")
        self.count("minutes,of=204,per=month,by=7,soft-max=100")
        self.assert_verdict("ok", "30 minutes left", "minutes")
        for _ in range(2):
            self.count("outbound,of=204,per=month,max=2")
        self.assert_verdict("no-calls", "No calls left", "outbound")
        self.assertEqual(causes(self.server, "204"), ["no-calls", "no-minutes"])

    def test_a_phone_that_was_only_refused_needs_credit(self):
        refuse_time(self.server, "204", "guests", "max=0")
        self.assert_verdict("no-credit", "No credit", "guests")
        self.server.ctl("add", "guests", "-30", "--of", "204", "--per", "none", "--reason", "paid")
        self.assert_verdict("ok", "A credit of 30 left", "guests")
        self.count("minutes,of=204,per=month,by=1,soft-max=5")
        self.assert_verdict("ok", "4 minutes left", "guests")
        self.count("guests,of=204,by=55")
        self.assertIn("balance      guests: owes 25\n", self.server.ctl("phone", "204").stdout)

    def test_totals_that_may_limit_nothing_are_not_judged(self):
        self.count("calls-20200101,of=204,max=1")
        self.count("usage,of=204,by=5")
        self.assert_verdict("ok", "No recent refusals at this node", None)

    def test_a_number_is_found_in_any_spelling(self):
        for number in ("030 5550100", "+49305550100"):
            self.count(f"tries,of={number},for=1h,max=1")
        self.assert_verdict("no-calls", 'The quota "tries" is used up', "tries", "0049305550100")
        self.assertEqual(causes(self.server, "0305550100"), ["no-calls"])

    def test_the_rules_of_the_released_include_file_are_recognized(self):
        for _ in range(2):
            call(self.server, "get", ("toll-fraud", "of=204", "for=3650d"))
            self.count("toll-fraud,of=204,max=1,for=1h,rolling=yes")
        lock(self.server, "204")
        call(self.server, "get", ("toll-fraud", "of=204", "for=3650d"))
        self.server.ctl("get", "toll-fraud", "--of", "204", "--for", "3650d")
        self.assertEqual(causes(self.server, "204"), ["locked", "fraud-cap"])
        self.assertRegex(describe(self.server, "204")["summary"],
                         r"^Locked since \d\d:\d\d for toll fraud, after too many calls$")

    def test_a_wait_that_then_connects_is_no_refusal(self):
        def attempt(channel):
            return LimitCall(self.server, "prepaid-calls=1", "of=204", env={"agi_channel": channel})
        first = attempt("PJSIP/204-1")
        self.assertEqual({attempt(f"PJSIP/204-{n}").status for n in (2, 3, 2, 3, 2)}, {"DENIED"})
        self.assertEqual(causes(self.server, "204"), ["call-limit"] * 2)
        self.assert_verdict("call-limit", "Limit of concurrent calls reached", None)
        first.end()
        eventually(lambda: not in_use(self.server), 20, "the slot is free")
        self.assertEqual(describe(self.server, "204")["state"], "ok")
        self.addCleanup(attempt("PJSIP/204-3").end)
        self.assertEqual(causes(self.server, "204"), ["call-limit"])
        self.assertEqual([(each["name"], each["channel"]) for each in describe(self.server, "204")["calls"]],
                         [("prepaid", "PJSIP/204-3")])

    def test_refusals_outlast_the_state_process_but_not_the_node(self):
        refuse_time(self.server, "204", "prepaid", "max=0")
        before, pid = describe(self.server, "204"), self.server.state_pid()
        os.kill(pid, signal.SIGKILL)
        self.server.state_pid(other_than=pid)
        self.assertEqual(describe(self.server, "204"), before)
        self.server.stop()
        after = describe(self.server.start(), "204")
        self.assertEqual(after["refusals"], [])
        self.assertGreater(after["refusals_since_ms"], before["refusals"][0]["time_ms"])

    def test_an_invalid_phone_is_a_usage_error(self):
        for phone in ("", " ", "a\tb", "2" * 129):
            self.assertEqual(self.server.ctl("phone", phone, check=False).returncode, 2, phone)


class Flood(ServerTest):
    def check_flood(self, calls):
        def load(count, path, *args):
            run(AGICALL, "--load", "--calls", str(count), "--concurrency", "16", "--expect", "close", node.url(path),
                "trial", "of=agi_uniqueid", *args, limit=1500, check=False)

        def resident_kib():
            """This counts the shared table once for each process that has used it."""
            return sum(memory_kib(pid) for pid in node.tree())

        node = self.node().start()
        lock(node, "204")
        refuse_time(node, "338", "prepaid", "max=0")
        load(500, "get")
        before = resident_kib()
        load(calls, "count", "max=0")
        added = resident_kib() - before
        print(f"{calls} refusals added {added} KiB")
        self.assertIn(f'"refused":{calls},', node.ctl("--json", "status", check=False).stdout.replace(" ", ""))
        self.assertLessEqual(added, 4096)
        self.assertEqual((list(locked(node)), describe(node, "204")["state"]), (["204"], "locked"))
        self.assertEqual(causes(node, "338"), ["no-credit"])
        # The table has overflowed, so the callers were distinct.
        self.assertGreater(describe(node, "204")["refusals_since_ms"], locked(node)["204"])

    def test_refusals_of_distinct_callers_hide_no_phone(self):
        self.check_flood(10_000)

    @pytest.mark.long
    def test_a_million_refusals_add_at_most_4_mib(self):
        self.check_flood(1_000_000)

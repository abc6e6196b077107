"""A phone's verdict follows the outbound rules of its latest call."""

import re
from pathlib import Path

import pytest

from support.harness import ROOT, ServerTest, avoid_midnight, call, eventually
from support.phones import describe, dial_out, lock, refuse_time


@pytest.mark.sanitized
class Terms(ServerTest):
    def setUp(self):
        super().setUp()
        avoid_midnight()
        self.server = self.node(workers=1).start()

    def dial(self, outcome, minutes=1, **settings):
        self.assertEqual(dial_out(self.server, "204", settings, minutes), outcome)
        call(self.server, "count", ["hits"])  # No call waits for its terms, but a worker's writes keep their order.

    def pay(self, minutes, quota="prepaid", per="none"):
        self.server.ctl("add", quota, str(-minutes), "--of", "204", "--per", per, "--reason", "paid")

    def assert_verdict(self, state, summary, top_up):
        found = describe(self.server, "204")
        self.assertEqual((found["state"], (found["top_up"] or {}).get("name")), (state, top_up))
        self.assertRegex(found["summary"], summary)

    def test_a_lifted_cap_no_longer_stops_the_phone(self):
        for lifted in "10,204=unlimited", "201=10", "":
            dial_out(self.server, "204", {"MONTHLY_MINUTES": "10"}, 10)
            self.dial("no-minutes", MONTHLY_MINUTES="10")
            self.assert_verdict("no-minutes", "No minutes left", "minutes")
            self.dial("allowed", MONTHLY_MINUTES=lifted, MONTHLY_CALLS="100")
            self.assert_verdict("ok", "calls left", "outbound")
        self.dial("no-calls", MONTHLY_CALLS="3")
        self.assert_verdict("no-calls", "No calls left", "outbound")
        self.dial("allowed", MONTHLY_CALLS="unlimited")
        self.assert_verdict("ok", "Last refused", None)

    def test_credit_matters_only_while_the_phone_is_prepaid(self):
        self.dial("no-credit", PREPAID="204")
        self.assert_verdict("no-credit", "No credit", "prepaid")
        self.dial("allowed", PREPAID="201", MONTHLY_MINUTES="500")
        self.assert_verdict("ok", "499 minutes left", "minutes")
        self.pay(30)
        self.assert_verdict("ok", "499 minutes left", "minutes")
        self.assertRegex(self.server.ctl("phone", "204").stdout, "(?s)a credit of 30.*TALLY_PREPAID did not list")
        self.dial("allowed", PREPAID="201", MONTHLY_MINUTES="500")
        self.assert_verdict("ok", "498 minutes left", "minutes")

    def test_a_prepaid_phone_needs_credit_after_its_total_is_deleted(self):
        self.pay(5)
        self.dial("allowed", 5, PREPAID="204", MONTHLY_MINUTES="500")
        self.server.ctl("forget", "prepaid", "--of", "204")
        self.assert_verdict("no-credit", "No credit", "prepaid")
        self.server.stop()
        self.server.start()
        self.assert_verdict("no-credit", "No credit", "prepaid")
        self.dial("allowed", PREPAID="201", MONTHLY_MINUTES="500")
        self.assert_verdict("ok", "494 minutes left$", "minutes")

    def test_a_cap_of_0_leaves_only_the_top_ups(self):
        self.pay(5, "minutes", "month")
        self.dial("allowed", 2, MONTHLY_MINUTES="0")
        self.assert_verdict("ok", "3 minutes left", "minutes")

    def test_rules_that_were_never_set_leave_the_dialplans_own_caps(self):
        self.pay(30)
        call(self.server, "count", ("minutes", "of=204", "per=month", "soft-max=10"))
        self.assert_verdict("ok", "9 minutes left", "prepaid")
        self.dial("allowed", BARRED="barred")
        self.assert_verdict("ok", "9 minutes left", "prepaid")

    def test_a_phone_that_the_rules_do_not_count_keeps_the_dialplans_own_caps(self):
        def is_capped():
            self.dial("allowed", MONTHLY_CALLS="201=10", PREPAID="201")
            call(self.server, "count", ("outbound", "of=204", "per=month", "max=100000"))
            return "calls left" in describe(self.server, "204")["summary"]

        eventually(is_capped, 20, "a count is later than the terms")
        refuse_time(self.server, "204", "prepaid", "max=0")
        self.assert_verdict("no-credit", "No credit", "prepaid")
        self.pay(30)
        call(self.server, "count", ("minutes", "of=204", "per=month", "soft-max=1"))
        self.assert_verdict("no-minutes", "No minutes left", "prepaid")

    def test_a_cap_that_replaces_the_rules_is_shown_once_the_terms_are_forgotten(self):
        self.dial("allowed", 10, MONTHLY_MINUTES="10")
        call(self.server, "count", ("minutes", "of=204", "per=month", "soft-max=100"))
        self.assert_verdict("no-minutes", "No minutes left", "minutes")
        page = Path(ROOT, "deploy", "docs", "troubleshooting.md").read_text(encoding="utf-8")
        self.server.ctl(*re.search("`tallyctl (forget TALLY_terms .*?)`", page)[1].split())
        self.assert_verdict("ok", "89 minutes left", "minutes")

    def test_a_lock_is_in_force_under_any_rule(self):
        self.dial("allowed", BARRED="barred")
        lock(self.server, "204")
        self.dial("locked", BARRED="barred")
        self.assert_verdict("locked", r"^Locked since \d\d:\d\d for toll fraud, after too many calls$", None)

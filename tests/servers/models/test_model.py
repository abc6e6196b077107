"""Compares a real node with a model of the manual, over random histories of requests, imports, reloads and restarts."""

from support.harness import LONG, SEED, ServerTest
from support.models.billing_history import BillingHistory
from support.models.period_history import History
from support.timed_nodes import TimedTest


class Model(ServerTest):
    def test_every_response_agrees_with_the_model(self):
        # Imported here because the quick tier, which lacks python3-hypothesis, collects this file too.
        from support.models import model_machine
        model_machine.run(self.node(), model_machine.Scope(), SEED, histories=1000 if LONG else 16, steps=30,
                          shrink=LONG)

    def test_quota_periods_agree_with_the_model_while_the_clock_moves(self):
        History(self.node(log="keep-time = 500d"), SEED).run(steps=2000 if LONG else 50)


class Billing(TimedTest):
    def test_every_report_equals_its_ledger_or_declares_a_gap_that_an_event_explains(self):
        BillingHistory(self, SEED).run(rounds=6 if LONG else 1)

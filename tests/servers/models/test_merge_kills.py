"""Merges two random sites during calls. The command is killed before each of its batches, and nodes at random."""

import collections
import contextlib
import itertools
import random
import time

import pytest

from support.harness import CallerThreads, call, eventually, seconds
from support.merging_sites import (MergeTest, import_list, next_fatal_batch, progress_of, retire_log, rows,
                                   start_doomed_merge)
from support.reports import sums
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import NOVEMBER, wait_in_sync

pytestmark = [pytest.mark.slow, pytest.mark.long]

Usage = collections.namedtuple("Usage", "time quota phone amount")


class Calls(CallerThreads):
    """Repeats each call under its id until a node has counted it."""

    def __init__(self, nodes, clock, name_of):
        super().__init__(nodes, 0.05)
        self.clock, self.name_of, self.ledger, self.ids = clock, name_of, [], itertools.count()

    def place_call(self, node):
        serial = next(self.ids)
        usage = Usage(self.clock.now(), "minutes", self.name_of(node, serial % 7), 1 + serial % 5)

        def is_counted():
            with contextlib.suppress(OSError):
                heard = call(node, "count", ("minutes", "per=month", f"of={usage.phone}", f"by={usage.amount}",
                                             f"id=call-{serial}"))
                return heard.variables.get("TALLY_STATUS") in ("FINAL", "PROVISIONAL")
            return False
        eventually(is_counted, 90, "the call is counted")
        self.ledger.append(usage)


class Kills(MergeTest):
    """The sites have different phones, and no archive."""

    floors, prefix, has_archive = {"office": "20", "branch": "40"}, "", False

    def name_of(self, node, room):
        """Returns a phone's name after the merge."""
        return f"{self.prefix * (node.name == 'branch')}{self.floors[node.name]}{room}"

    def live(self, node):
        """Gives a site one random day."""
        for _ in range(random.randint(100, 200) if node.name == "branch" else 20):
            phone, amount = self.name_of(node, random.randrange(7)), random.randint(1, 30)
            local = phone.removeprefix(self.prefix)
            quota, = random.choices(["minutes", "prepaid", None], [30, 8, 1])
            if quota is None:
                # Both sites number their payments of a room alike.
                self.paid[phone] += 1
                payment = f"add prepaid -{amount} --per none --reason paid --id payment-{self.paid[phone]} --of".split()
                node.ctl(*payment, local)
                self.payments.append([*payment, phone])
                self.credit[phone] += amount
                continue
            call(node, "count", (quota, f"of={local}", f"by={amount}", *["per=month"] * (quota == "minutes")))
            self.ledger.append(Usage(self.clock.now(), quota, phone, amount))
            self.credit[phone] -= amount * (quota == "prepaid")
        node.ctl("count", "tickets")

    def check_bill(self, node, quota, since, until, phone=None):
        """Returns the exit code."""
        code, found, _ = node.report(quota, since, until, *(("--of", phone) if phone else ()))
        expected = sums((each.phone, each.amount) for each in self.ledger
                        if each.quota == quota and since <= each.time < until and phone in (None, each.phone))
        if code == 0:
            self.assertEqual(sums((row["of"], row["amount"]) for row in found if row["amount"]), expected)
        return code

    def attempt(self, branch, words, fatal_batch, victim):
        """Returns true if the command has finished the merge."""
        with start_doomed_merge(branch, fatal_batch, *words) as command:
            if victim:
                time.sleep(random.uniform(0.1, 0.2))
                victim.kill()
                command.kill()
                victim.start()
                eventually(lambda: all(node.status()["peers"]["connected"] for node in self.nodes), 60)
            command.wait(seconds(90))
        return not branch.status()["nodes"]["to_merge"]

    def test_each_bill_equals_the_ledger_or_exits_with_4(self):
        nodes = office, branch = self.site("office"), (self.archiving_site if self.has_archive else self.site)("branch")
        self.ledger, self.payments, self.credit, self.paid = [], [], collections.Counter(), collections.Counter()
        for days in 15, 5, 5, 5, 5:
            self.clock.elapse(days * DAY)
            for node in nodes:
                self.live(node)
            if self.has_archive and (days == 15 or random.random() < 0.5):
                retire_log(branch)
        lists = {"barred": random.randint(1, 900), "blacklist": random.randint(5001, 5100)}
        for name, entries in lists.items():
            import_list(branch, name, entries)
        self.clock.elapse(2 * HOUR)
        before = self.clock.now() - HOUR

        words = office.invite() + ["--prefix", self.prefix] * bool(self.prefix)
        fatal_batch, victim, progress, codes = 1, None, [], set()
        with Calls(nodes, self.clock, self.name_of) as calls:
            calls.place_call(branch)
            while not self.attempt(branch, words, fatal_batch, victim):
                stored = progress_of(branch)
                has_advanced, progress, words = stored != progress, stored, ()
                fatal_batch = next_fatal_batch(fatal_batch, has_advanced)
                victim = random.choice([office, branch, None, None, None, None]) if has_advanced else None
                for node in nodes if has_advanced else ():
                    eventually(lambda n=node: rows(n, "notes tally.unmerged") or len(rows(n, "notes tally.joined")) > 1)
                    codes.add(self.check_bill(node, "minutes", NOVEMBER, before))
                    self.check_bill(node, random.choice(["minutes", "prepaid"]), NOVEMBER + random.randrange(36) * DAY,
                                    before, random.choice([None, *(self.name_of(each, 1) for each in nodes)]))
        self.assertEqual(codes, {0, 4})

        self.ledger += calls.ledger
        for payment in self.payments:
            office.ctl(*payment)
        wait_in_sync(*nodes)
        for node in nodes:
            for quota in "minutes", "prepaid":
                self.assertEqual(self.check_bill(node, quota, NOVEMBER, self.clock.now() + DAY), 0)
            self.assertEqual({row["of"]: row["total"] for row in rows(node, "quotas minutes")},
                             sums((each.phone, each.amount) for each in self.ledger
                                  if each.quota == "minutes" and each.time >= NOVEMBER + 30 * DAY))
            self.assertEqual(collections.Counter({row["of"]: -row["total"] for row in rows(node, "quotas prepaid")}),
                             self.credit)
            self.assertEqual({name: len(rows(node, f"notes {name}")) for name in lists}, lists)
            self.assertEqual((node.total("tickets"), rows(node, "quotas tally.merging")), (10, []))
            node.ctl("verify")


class KillsWithPrefixAndArchive(Kills):
    floors, prefix, has_archive = {"office": "20", "branch": "20"}, "b-", True

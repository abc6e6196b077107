"""Tests the data that 0.6.0 was the first release to store, in tests/released/state-*.tar.xz.

rules/    The outbound rules used this node from 20 January 2026, until it was killed during calls on 3 February at
          12:00 UTC. Its two nightly backups share January's history through hard links.
outages/  This node was frozen on 14 January 2026, and later removed a peer that was out of contact. waiting/ is its
          state directory before that removal."""

import calendar
import json
import subprocess

from support.guards import request as agi, used
from support.harness import TALLYCTL, ServerTest, die_with_parent, free_port, run
from support.http_api import api_settings, request, token, wait_serving
from support.released_nodes import unpack
from support.stopped_clock import StoppedClock

STATEMENT = "statement minutes --of 201 --month 2026-01 --utc", "amount", "seconds", "number", "call_id", "text"
JANUARY = [(3, 125, "0305550101", "1770000000.1", None),
           (1, 60, None, "1768910400.7", None),
           (2, 61, "030555019903055501990305550..", "..x-pbx-pbx-1768910400.8", None),
           (4, None, None, None, None),
           (5, None, None, None, "conference"),
           (15, None, None, None, None)]


def rows(state, command, *columns):
    done = run(TALLYCTL, "-d", state, "--json", *command.split())
    return [tuple(map(json.loads(line).get, columns)) for line in done.stdout.splitlines()]


class ReleasedPhones(ServerTest):
    release = "0.6.0"
    locked_ms = 1769860801921, 1770120003604
    last_contact = "2026-01-15 12:00:05"

    def setUp(self):
        super().setUp()
        unpack("state", self.release, self.folder, "rules", "outages")

    def start(self, name, *time):
        self.port = free_port()
        node = self.node(name, node="country = 49", log="keep-time = 36500d",
                         scripts=api_settings(self.port, token("boss", read="*", history="*", correct="*")))
        StoppedClock(node, calendar.timegm((2026, *time)))
        node.start()
        wait_serving(self.port)
        return node

    def test_calls_in_progress_keep_their_leases_until_they_are_counted(self):
        node, quota = self.start("rules", 2, 3, 12, 0, 10), "minutes,of=201,per=month"
        self.assertEqual([used(node, quota, "counted"), used(node, quota), used(node, "talk")], [480, 486, 5])
        self.assertEqual(used(node, "minutes,of=211,per=month"), 3)
        agi(node, f"count,{quota},by=3,id=m5-4-1")
        self.assertEqual([used(node, quota, "counted"), used(node, quota)], [483, 486])

    def test_leases_expire_but_credit_and_call_details_stay(self):
        node = self.start("rules", 2, 3, 12, 5, 0)
        self.assertEqual([used(node, quota) for quota in ("minutes,of=201,per=month", "prepaid,of=205",
                                                          "prepaid,of=205,per=day")], [480, -73, 9])
        self.assertEqual(rows(node.state, *STATEMENT), JANUARY)
        node.ctl("verify")

    def test_locks_stay_and_only_the_unreported_one_is_reported(self):
        node = self.start("rules", 3, 1, 12, 0, 0)
        self.assertEqual(rows(node.state, "locks", "phone", "since_ms"), list(zip(("203", "204"), self.locked_ms)))
        hook = self.enterContext(subprocess.Popen([TALLYCTL, "-d", node.state, "locks", "--run", 'echo "$TALLY_PHONE"'],
                                                  stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent))
        self.addCleanup(hook.terminate)
        self.assertEqual(hook.stdout.readline(), "204\n")

    def test_payments_that_are_repeated_through_either_interface_add_nothing(self):
        node = self.start("rules", 3, 1, 12, 0, 0)
        for phone, amount, payment, total in (("205", -60, "payment-1", -73), ("206", -10, "payment-2", 0),
                                              ("front-desk", -30, "0123456789abcdef" * 2, -26)):
            self.assertEqual(rows(node.state, f"add prepaid {amount} --of {phone} --per none --id {payment} --reason x",
                                  "repeat", "total"), [(True, total)])
            response = request(self.port, "POST", "/v1/corrections/prepaid",
                               f"by={amount}&of={phone}&per=none&reason=x", secret="secret-of-boss", key=payment)
            self.assertEqual((response.json["repeat"], used(node, f"prepaid,of={phone}")), (True, total))

    def test_a_backup_with_history_restores_the_last_months_statement(self):
        restored = f"{self.folder}/restored"
        run(TALLYCTL, "-d", restored, "restore", f"{self.folder}/rules/nightly/tally-2026-02-03.2", "--skip", "0")
        self.assertEqual(rows(restored, *STATEMENT), JANUARY)
        self.assertEqual(rows(restored, "locks", "phone"), [("203",)])

    def test_outages_keep_their_reasons(self):
        removed, waiting = (run(TALLYCTL, "-d", f"{self.folder}/outages/{state}", "report", "minutes", "--month",
                                "2026-01", "--utc", check=False) for state in ("state", "waiting"))
        self.assertIn("was frozen from about 2026-01-14 12:03", removed.stderr)
        self.assertIn("has been removed was out of contact from about 2026-01-15 12:00", removed.stderr)
        self.assertIn(f"calls that its peers took after {self.last_contact}", waiting.stderr)


class PhonesOf090(ReleasedPhones):
    release, locked_ms, last_contact = "0.9.0", (1769860801338, 1770120002575), "2026-01-15 12:00:04"


class PhonesOf0100(ReleasedPhones):
    release, locked_ms, last_contact = "0.10.0", (1769860801305, 1770120003457), "2026-01-15 12:00:04"


class PhonesOf0110(ReleasedPhones):
    release, locked_ms, last_contact = "0.11.0", (1769860801177, 1770120002600), "2026-01-15 12:00:03"


class PhonesOf0120(ReleasedPhones):
    release, locked_ms, last_contact = "0.12.0", (1769860804142, 1770120003751), "2026-01-15 12:00:08"

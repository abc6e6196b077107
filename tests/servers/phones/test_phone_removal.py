"""The removal of a phone, with tallyctl and over HTTP."""

import json
import os
import signal

import pytest

from support.faulty import FAULTY, Orders
from support.front_desk import FrontDesk
from support.guards import GuardedCall
from support.harness import call, eventually
from support.http_api import request, token, wait_serving
from support.itemized_calls import meter
from support.phones import lock
from support.shifted_clock import DAY
from support.timed_nodes import TimedTest

RULES = {"MONTHLY_MINUTES": "500", "MONTHLY_CALLS": "50", "PREPAID": "301"}
RIGHTS = {"read": "minutes outbound faxes phone-labels", "history": "minutes", "correct": "minutes",
          "write": "minutes outbound faxes phone-labels TALLY_lock"}
# Each of these tokens lacks one right.
LACKING = {f"no-{right}-{name}": RIGHTS | {right: " ".join(set(RIGHTS[right].split()) - {name})}
           for right in ("history", "correct", "write") for name in RIGHTS[right].split()}


@pytest.mark.sanitized
class Removals(FrontDesk):
    tokens = token("office", **RIGHTS) + "".join(token(name, **rights) for name, rights in LACKING.items())

    def listed(self):
        return [each["phone"] for each in self.http("GET", "phones")["phones"]]

    def remove(self, phone, body=None, **options):
        return self.http("POST", f"phone/remove?phone={phone}", body, **options)

    def employ(self, phone):
        """Gives the phone everything that a removal deletes."""
        self.dial(phone, 7, **RULES)
        call(self.server, "count", ("faxes", f"of={phone}", "per=day"))
        self.ctl(f"phone {phone} --label 'Ann Lee' --minutes 100")
        self.ctl(f"lock {phone}")
        self.dial(phone, outcome="locked", **RULES)

    def test_a_removed_phone_is_no_longer_listed_and_keeps_its_bills(self):
        self.employ("201")
        self.dial("202", 3, **RULES)
        output = self.ctl("phone 201 --remove")
        for expected in "201 is removed", "old label    Ann Lee", "this month   7 minutes", "lock is lifted":
            self.assertIn(expected, output)
        self.assertEqual((self.listed(), self.phone("201")["state"]), (["202"], "unknown"))
        self.assertIn("201 was already removed", self.ctl("phone 201 --remove"))
        self.assertIn("knows no phone 201", self.ctl("credit 201 --minutes 5", 1))
        self.assertEqual(self.stays("201", "to_bill"), [(0,), (7,)])
        self.assertEqual(self.http("GET", "bill?month=this")["total"]["to_bill"], 10)
        self.assert_described()

    def test_the_next_user_begins_with_nothing_but_a_label(self):
        self.employ("201")
        result = json.loads(self.server.ctl("--json", "phone", "201", "--remove", "--label", "Bo Ek").stdout)
        self.assertEqual((result["former_label"], result["cleared"]["minutes"]), ("Ann Lee", 7))
        self.assertIn("already removed", self.ctl("phone 201 --remove --label 'Bo Ek'"))
        self.dial("201", 2, **RULES)
        phone = self.phone("201")
        self.assertEqual((phone["label"], phone["summary"], phone["refusals"]), ("Bo Ek", "498 minutes left", []))
        self.assertEqual(self.stays("201", "to_bill"), [(2,), (7,)])
        self.assertEqual([row["type"] for row in self.http("GET", "statements/minutes?of=201&stay=this")["rows"]
                          if row["type"] in ("call", "correction", "reset")], ["call"])

    def test_a_call_credit_a_debt_and_a_fraud_lock_each_stop_a_removal(self):
        GuardedCall(self.server, "minutes,of=201,per=month", "max=").allowed()
        self.correct("301", "prepaid", -5, "paid")
        self.correct("302", "prepaid", 5, "owes")
        self.correct("303", "talk", -5, "paid", per="none")
        lock(self.server, "204")
        for phone, cause in (("201", "call_in_progress"), ("301", "unsettled"), ("302", "unsettled"),
                             ("303", "unsettled"), ("204", "fraud_lock")):
            self.assertIn("not removed", self.ctl(f"phone {phone} --remove --force", 1))
            self.assertEqual(self.remove(phone, code=409)["type"], cause)
            self.assertEqual(self.phone(phone)["stay"]["n"], 0)
        self.ctl("check-out 301")
        self.remove("301")

    def test_a_room_with_a_guest_is_checked_out_first(self):
        for room in "201", "202":
            self.check_out(room)
            self.dial(room, 7, **RULES)
            self.assertIn("7 minutes to bill since its last check-out", self.ctl(f"phone {room} --remove", 1))
        self.check_out("201")
        self.assertIn("check-outs have already billed 7", self.ctl("phone 201 --remove"))
        self.ctl("phone 202 --remove --force")
        self.assertEqual(self.listed(), [])

    def test_invalid_requests_change_nothing(self):
        self.employ("201")
        for options in "--label 'a\tb'", "--minutes 5", "--label Bo --minutes many":
            self.ctl(f"phone 201 --remove {options}", 2)
        self.assertIn("Did you mean 201?", self.ctl("phone 2011 --remove", 1))
        self.remove("2011", code=404)
        for body, code in ({"label": "x" * 256}, 400), ({"label": []}, 400), ({"n": 3}, 409), ({"totals": {}}, 409):
            self.remove("201", body, code=code)
        self.ask(400, "POST", "/v1/phone/remove?phone=201", secret="secret-of-boss")
        self.assertEqual((self.listed(), self.phone("201")["stay"]["n"]), (["201"], 0))
        self.assert_described()

    def test_the_rights_of_every_step_are_checked_before_the_first(self):
        self.employ("201")
        before = self.phone("201")
        for user in LACKING:
            self.remove("201", code=403, user=user)
        self.assertEqual(self.phone("201"), before)
        self.assertEqual(self.remove("201", user="office")["by"], "office")
        self.assertEqual(self.listed(), [])

    def test_a_late_retry_leaves_the_next_user_alone(self):
        self.employ("201")
        self.remove("201", {"label": "Bo"}, key="k")
        self.dial("201", 2, **RULES)
        self.ctl("phone 201 --label 'Bo Ek' --minutes 50")
        before = self.phone("201")
        self.assertFalse(self.remove("201", {"label": "Bo"}, key="k")["changed"])
        self.assertEqual(self.phone("201"), before)

    def test_removing_a_misspelling_keeps_the_settings_of_the_real_phone(self):
        self.employ("Suite")
        self.ctl("phone suite --label Typo")
        self.ctl("phone suite --remove")
        phone = self.phone("Suite")
        self.assertEqual((self.listed(), phone["state"], len(phone["allowances"])), (["Suite"], "locked", 1))

    def interrupt_removal(self, phone):
        """Kills the state process once it has written the first step."""
        self.employ(phone)
        self.server.stop()
        orders = Orders(os.path.join(self.folder, "orders"))
        self.server.env = os.environ | {"LD_PRELOAD": os.path.abspath(FAULTY), "FAULTY": orders.path}
        self.server.start()
        wait_serving(self.port)
        orders.fail("fdatasync", error=-signal.SIGKILL)
        self.remove(phone, code=504)  # tallyctl would send its request again.
        eventually(lambda: request(self.port, "GET", "/v1/phones", secret="secret-of-boss").code == 200, 60,
                   "the state process has restarted")
        self.assertIn("removal was interrupted", self.ctl(f"phone {phone}"))

    def test_a_repeat_completes_an_interrupted_removal(self):
        self.interrupt_removal("201")
        self.assertIn("this month   7 minutes", self.ctl("phone 201 --remove"))
        self.assertEqual((self.listed(), self.stays("201", "to_bill")), ([], [(0,), (7,)]))

    def test_a_payment_that_arrives_during_a_removal_is_kept(self):
        self.interrupt_removal("201")
        self.correct("201", "prepaid", -5, "paid")
        self.correct("201", "talk", -7, "paid", per="none")
        self.ctl("phone 201 --remove")
        self.assertEqual(self.totals("201"), {"prepaid": -5, "talk": -7})

    def test_a_check_out_that_finds_an_interrupted_removal_deletes_nothing(self):
        self.interrupt_removal("201")
        self.assertIn("Remove the phone again", self.ctl("check-out 201"))
        self.assertEqual(self.phone("201")["label"], "Ann Lee")

    def settings(self, phone):
        described = self.phone(phone)
        return bool(described["manual_lock"]), {each["name"]: each["max"] for each in described["allowances"]}

    def test_an_undo_restores_the_stay_the_lock_and_the_allowances(self):
        self.employ("201")
        self.ctl("phone 201 --calls unlimited")
        self.ctl("phone 201 --remove")
        self.assertNotIn("warning", self.ctl("check-out 201 --undo"))
        self.assertEqual((self.stays("201", "to_bill"), self.totals("201")), ([(7,)], {"minutes": 7, "outbound": 1}))
        self.assertEqual(self.settings("201"), (True, {"minutes": 100, "outbound": None}))
        self.dial("201", outcome="locked", **RULES)
        self.ctl("unlock 201")
        self.ctl("check-out 201 --undo")
        self.assertFalse(self.settings("201")[0])

    def test_an_undo_keeps_the_settings_that_were_made_since_the_removal(self):
        self.employ("201")
        self.ctl("unlock 201")
        self.ctl("phone 201 --remove --label Bo")
        self.ctl("phone 201 --minutes 50")
        self.ctl("lock 201")
        self.ctl("check-out 201 --undo")
        self.assertEqual(self.settings("201"), (True, {"minutes": 50}))

    def test_an_undo_needs_the_rights_to_the_settings_that_it_restores(self):
        self.employ("201")
        self.ctl("phone 201 --calls 5")
        self.ctl("phone 201 --remove")
        for user in "no-write-TALLY_lock", "office":  # The office may not correct outbound.
            self.http("POST", "phone/check-out/undo?phone=201", code=403, user=user)
        self.assertEqual(self.settings("201"), (False, {}))


class LaterMonth(TimedTest):
    def test_a_removal_prints_only_its_users_part_of_this_month(self):
        node = self.timed_node("pbx", "[log]\nkeep-time = 70d\n")
        node.ctl("price", "national", "0.10", "EUR")
        node.ctl("phone", "201", "--label", "Ann")
        meter(node, "201", 14, "minutes,per=month", route="national")
        self.clock.set(self.clock.now() + 31 * DAY)
        for minutes, successor, part in (10, "Bo", "10 minutes, or 1.00 EUR"), (1, "Cy", "1 minute, or 0.10 EUR"):
            meter(node, "201", minutes, "minutes,per=month", route="national")
            output = node.ctl("phone", "201", "--remove", "--label", successor).stdout
            self.assertIn(f"this month   {part}, which the monthly bill includes\n", output)
            self.assertNotIn("charge", output)

"""The routes under /v1/calls, and corrected calls in the API's bills, stays and statements."""

import time

import pytest

from support.api_client import Program
from support.call_reports import report
from support.corrected_calls import MINUTES, billed, correct, settle
from support.front_desk import FrontDesk
from support.http_api import token

RULES = "minutes outbound prepaid"


class CallsTest(FrontDesk):
    tokens = (token("desk", read=RULES, write=RULES, history=RULES, correct=RULES) +
              token("billing", write="TALLY_call"))

    def setUp(self):
        super().setUp()
        self.ctl("credit 201 --minutes 30 --force")
        self.ctl("phone 202 --label Sales")
        status = report(self.server, "c1", 5, MINUTES.format("201"), "prepaid,of=201", number="030123")
        self.assertEqual(status, "FINAL")
        self.key = self.statement("201")[0]["key"]

    def statement(self, phone, options=""):
        return [row for row in self.http("GET", f"statements/minutes?of={phone}{options}", user="desk")["rows"]
                if row["type"] == "call"]


@pytest.mark.sanitized
class Calls(CallsTest):
    def test_corrections_are_on_bills_stays_and_statements(self):
        missing = {"phone": "202", "answered": int(time.time() * 1000) - 4000, "seconds": 60, "route": "abroad"}
        added = self.http("POST", "calls", missing, user="billing")
        refusal = self.http("PUT", f"calls/{self.key}?to=202", code=409)
        self.assertEqual((refusal["type"], refusal["remedy"]),
                         ("overlaps", "If that is the same call, keep only that one"))
        self.assertRegex(refusal["cause"], f"^it overlaps the phone's call {added['key']}, .* lasted 60 s$")
        moved = self.http("PUT", f"calls/{self.key}?to=202&seconds=121&force=true&reason=x", user="billing")
        self.assertEqual((moved["call"]["corrected"], moved["refund"]["amount"]), ("length moved", 1))
        self.assertNotIn("030123", str(moved))
        for options in "", "&month=this", "&stay=this&prices=true&labels=true":
            self.assertEqual([(row["key"], row["amount"], row["corrected"]) for row in self.statement("202", options)],
                             [(self.key, 3, "length moved"), (added["key"], 1, "added")])
            self.assertEqual(self.statement("201", options), [])
        self.assertEqual((self.stays("201", "to_bill"), self.stays("202", "to_bill")), ([(0,)], [(4,)]))
        self.assertEqual(self.http("GET", "bill?of=202")["total"]["to_bill"], 4)
        self.assertEqual([self.http("DELETE", f"calls/{added['key']}")["changed"] for _ in range(2)], [True, False])
        self.http("PUT", f"calls/{self.key}?waive=true")
        self.assertEqual(billed(self.server), [("202", 0, "length moved waived")])
        self.assertIn("by token:billing", self.ctl("log --notes TALLY_call"))
        self.check_out("202", user="desk")
        self.assert_described()

    def test_a_refund_applies_once_through_both_interfaces(self):
        refund = self.http("PUT", f"calls/{self.key}", {"waive": True})["refund"]
        self.http("POST", "phone/balances/prepaid", {"phone": "201", "amount": refund["amount"]}, key=refund["id"])
        settle(self.server, correct(self.server, f"{self.key} --waive"))
        self.assertEqual(self.totals("201")["prepaid"], -30)

    def test_only_the_right_to_write_the_note_corrects_and_only_through_these_routes(self):
        for method, path in ("POST", "calls"), ("PUT", f"calls/{self.key}?waive=true"), ("DELETE", f"calls/{self.key}"):
            self.assertIn("TALLY_call", self.http(method, path, user="desk", code=403)["detail"])
        for method, path, body, code in (("PUT", f"calls/{self.key}", {"plan": {"key": self.key}}, 400),
                                         ("PUT", f"calls/{self.key}", {"waive": "yes"}, 400),
                                         ("PUT", f"calls/{self.key}", {"to": 299}, 404),
                                         ("PUT", "calls/2222222222222222?waive=true", None, 404),
                                         ("PUT", f"notes/TALLY_call/{self.key}", {"value": "x"}, 400),
                                         ("DELETE", f"notes/TALLY_call/{self.key}", None, 400)):
            self.http(method, path, body, code)
        self.assertEqual(billed(self.server), [("201", 0, None)])
        self.assert_described()


class Many(CallsTest):
    def test_more_corrections_than_a_page_holds_are_all_applied(self):
        start_ms = int(time.time() * 1000) - 3_000_000

        with Program(f"{self.server.state}/ipc/control") as node:  # This spares the searches of the log.
            for serial in range(505):
                add = {"do": "add-call", "phone": "202", "answered": start_ms + 5000 * serial, "seconds": 2}
                change = node.ask(add)["change"]
                plan = {"key": change["key"], "value": change["add"].replace("n=0", "n=1")}
                self.assertTrue(node.ask(add | {"plan": plan})["changed"])
        self.assertEqual(self.http("GET", "bill")["total"]["to_bill"], 505)
        self.assertEqual(len(billed(self.server, "--of 202")), 505)

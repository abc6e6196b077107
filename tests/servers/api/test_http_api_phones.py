"""The routes for phones and statements: their members, and what each token may see."""

import json

from support import phones
from support.harness import call
from support.http_api import ApiTest, token
from support.limit_callers import LimitCall

TOKENS = token("all", read="*", history="*") + token("desk", read="prepaid") + token("none", read="other", history="*")
NUMBER = "0305550100"


class Phones(ApiTest):
    def setUp(self):
        super().setUp()
        self.start(TOKENS)
        self.server.ctl("add", "prepaid", "-3", "--of", "204", "--per", "none", "--reason", "paid")
        call(self.server, "count", ["prepaid", "of=204", "by=3", f"call-details=125/{NUMBER}/1798800000.42"])

    def get(self, path, name="all", code=200):
        return self.ask(code, "GET", f"/v1/{path}", secret=f"secret-of-{name}").json

    def test_a_token_sees_only_its_names_and_needs_history_for_dialed_numbers(self):
        phones.refuse_time(self.server, "204", "prepaid", "max=0", f"call-details=0/{NUMBER}/")
        phones.refuse_time(self.server, "205", "minutes", "max=5", "per=month")
        phones.lock(self.server, "204")
        self.addCleanup(LimitCall(self.server, "prepaid-calls=1", "of=204").end)
        for name, state, numbers, found, locked in (("all", "locked", [NUMBER], ["204", "205"], ["204"]),
                                                    ("desk", "no-credit", [None], ["204"], []),
                                                    ("none", "unknown", [], [], [])):
            phone = self.get("phone?phone=204", name)
            self.assertEqual((phone["state"], [each["number"] for each in phone["refusals"]]), (state, numbers))
            for path, expected in ("phones?search=20&limit=5", found), ("refusals", found), ("locks", locked):
                self.assertCountEqual([each["phone"] for each in self.get(path, name)[path.split("?")[0]]], expected)
        self.assertEqual([len(self.get("phone?phone=204", name)["calls"]) for name in ("all", "none")], [1, 0])
        self.assertEqual([limit.get("internal") for limit in self.get("usage")["limits"]], [True])
        for path in "phone", "phone?phone=" + 600 * "x", "phones?limit=101", "locks?after=z":
            self.get(path, code=400)
        self.assert_described()

    def test_a_statement_has_the_rows_of_tallyctl(self):
        call(self.server, "count", ["prepaid", "of=205"])
        self.server.ctl("forget", "prepaid", "--of", "204")
        rows = self.get("statements/prepaid?of=204&since=1h")["rows"]
        printed = self.server.ctl("--json", "statement", "prepaid", "--of", "204", "--since", "1h")
        self.assertEqual(rows, [json.loads(line) for line in printed.stdout.splitlines()])
        self.assertEqual([row["type"] for row in rows], ["call", "correction", "reset", "total"])
        self.assertEqual((rows[0]["seconds"], rows[0]["number"]), (125, NUMBER))
        self.assertEqual(self.get("statements/prepaid?of=205&per=day")["rows"], [])
        for options in "by=day", "sum=true", "kind=limit", "month=this&since=1h":
            self.get(f"statements/prepaid?{options}", code=400)
        self.assert_described()

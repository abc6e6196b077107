"""Tests which phones and refusals the HTTP API finds, and that a token sees only what its rights allow."""

import pytest

from support.harness import avoid_midnight, call
from support.http_api import ApiTest, token
from support.limit_callers import LimitCall
from support.phones import lock, refuse_time


@pytest.mark.sanitized
class PhoneSearch(ApiTest):
    def setUp(self):
        super().setUp()
        avoid_midnight()
        self.start(token("desk", read="prepaid") + token("clerk", read="prepaid", history="prepaid"))
        for phone in ("1204", "204", "Lobby"):
            call(self.server, "count", ("minutes", f"of={phone}", "per=month", "by=5", "soft-max=9"))
        lock(self.server, "204")
        for _ in range(2):
            refuse_time(self.server, "204", "minutes", "per=month", "max=5")
        refuse_time(self.server, "2045", "prepaid", "max=0", "call-details=0/0305550100/")

    def get(self, path, user="admin"):
        return self.ask(200, "GET", f"/v1/{path}", secret=f"secret-of-{user}").json

    def search(self, query, user="admin"):
        page = self.get(f"phones?search={query}", user)
        return [(each["phone"], each["state"]) for each in page["phones"]], page["more"]

    def marks(self, user="admin"):
        return [(each["phone"], each["name"], each["current"]) for each in self.get("refusals", user)["refusals"]]

    def test_the_exact_match_comes_first_and_each_phone_once(self):
        self.assertEqual(self.search("204"), ([("204", "locked"), ("1204", "ok"), ("2045", "no-credit")], False))
        self.assertEqual(self.search("204&limit=1"), ([("204", "locked")], True))
        self.assertEqual(self.search("lob"), ([("Lobby", "ok")], False))
        self.assertEqual(self.search("9" * 200), ([], False))
        self.assert_described()

    def test_a_refusal_is_current_until_a_top_up(self):
        self.assertEqual(self.marks(), [("2045", "prepaid", True), ("204", "minutes", True)])
        self.server.ctl("add", "minutes", "-1", "--of", "204", "--reason", "extra")
        self.assertEqual(self.marks(), [("2045", "prepaid", True), ("204", "minutes", False)])

    def test_a_token_learns_nothing_of_other_names_and_needs_history_for_numbers(self):
        self.addCleanup(LimitCall(self.server, "lines=2", "of=204").end)
        self.assertEqual(self.get("phone?phone=204", "desk") | {"phone": "999"}, self.get("phone?phone=999", "desk"))
        self.assertEqual(self.search("204", "desk"), ([("2045", "no-credit")], False))
        self.assertEqual((self.marks("desk"), self.get("locks", "desk")["locks"]), ([("2045", "prepaid", True)], []))
        self.assertEqual([self.get("phone?phone=2045", user)["refusals"][0]["number"] for user in ("desk", "clerk")],
                         [None, "0305550100"])

    def test_only_the_limits_of_meters_are_internal(self):
        for request in ("prepaid-calls=1,of=204", "minutes-calls=2,of=204", "sales-calls=2,of=204", "trunk=2"):
            self.addCleanup(LimitCall(self.server, *request.split(",")).end)
        self.assertEqual({each["name"] for each in self.get("usage")["limits"] if each.get("internal")},
                         {"prepaid-calls", "minutes-calls"})

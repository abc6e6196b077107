"""The list phone-labels, as the node applies it to phones."""

from urllib.parse import quote

import pytest

from support.front_desk import FrontDesk
from support.http_api import token

RULES = "minutes outbound prepaid toll-fraud"


@pytest.mark.sanitized
class Labels(FrontDesk):
    tokens = (token("desk", read=RULES, write=RULES, history=RULES, correct=RULES)
              + token("directory", read="phone-labels"))

    def label(self, phone, text, **options):
        self.http("PUT", "notes/phone-labels", {"of": phone, "value": text, **options})

    def listed(self, query="", limit=100, **options):
        """Returns the phones of all pages, each with its label."""
        found, after = [], ""
        while True:
            page = self.http("GET", f"phones?limit={limit}&{query}{after}", **options)
            found += [(each["phone"], each.get("label")) for each in page["phones"]]
            if "last" not in page:
                return found
            after = f"&after={quote(page['last'])}"

    def test_a_labelled_phone_is_listed_and_found_before_its_first_call(self):
        for phone in "201", "202":
            self.dial(phone)
        self.label("201", "Sales: Zoë")
        self.label("203", "Room 7", **{"if": ""})  # This also stores a receipt, which is no phone.
        self.http("PUT", "notes/phone-labels", {"value": "A note without a key"})
        expected = [("201", "Sales: Zoë"), ("202", None), ("203", "Room 7")]
        for query, limit in ("", 100), ("only=rules", 100), ("only=rules", 1):
            self.assertEqual(self.listed(query, limit), expected)
        self.assertEqual(self.listed("only=locked"), [])
        self.assertEqual([self.listed(f"search={text}") for text in ("sALES", "m+7", "03", "nothing")],
                         [expected[:1], expected[2:], expected[2:], []])
        self.assertEqual([each["phone"] for each in self.http("GET", "phones")["phones"] if each.get("label_only")],
                         ["203"])
        shown = self.phone("203")
        self.assertEqual((shown["label"], shown["state"], shown["summary"]), ("Room 7", "ok", "No calls recorded"))
        self.assertEqual([row["of"] for row in self.http("GET", "bill")["rows"]], ["201", "202"])
        self.http("DELETE", "notes/phone-labels?of=203")
        self.assertEqual((self.listed(), self.phone("203")["state"]), (expected[:2], "unknown"))
        self.label("20*", "No pattern")
        self.assertNotIn("label", self.phone("202"))

    def test_a_labelled_phone_is_known_for_locks_allowances_and_check_outs(self):
        for phone in "301", "302", "303":
            self.label(phone, "Vacant")
        self.assertTrue(self.http("PUT", "phone/lock?phone=301")["changed"])
        self.assertTrue(self.http("PUT", "phone/allowances/minutes?phone=302&max=5")["changed"])
        self.assertNotIn("warnings", self.check_out("303"))
        self.assertEqual((self.phone("303")["label"], self.http("GET", "bill")["rows"]), ("Vacant", []))
        self.assertEqual(self.listed("only=locked"), [("301", "Vacant")])

    def test_the_case_of_a_labelled_key_matters(self):
        self.label("Suite", "Top floor")
        self.assertIn("Did you mean Suite?", self.http("PUT", "phone/lock?phone=suite", code=404)["detail"])
        self.assertIn("Did you mean Suite?", self.check_out("suite", code=400)["detail"])
        self.http("PUT", "phone/lock?phone=Suite")
        self.assertEqual(self.listed(), [("Suite", "Top floor")])

        self.dial("Lobby")
        self.label("lobby", "Mistyped")
        self.assertEqual(self.listed("search=lobby"), [("lobby", "Mistyped"), ("Lobby", None)])
        self.assertIn("Did you mean Lobby?", self.check_out("lobby", code=400)["detail"])

    def test_a_token_without_read_on_the_list_gets_the_same_responses_as_without_labels(self):
        def responses():
            reads = ("phones", "phones?only=rules&limit=1", "phones?search=room", "phones?search=uit",
                     "phone?phone=201", "phone?phone=Suite", "notes")
            writes = "lock?phone=Suite", "lock?phone=suite", "lock?phone=Suit", "allowances/minutes?phone=Suite&max=1"
            return ([self.http("GET", path, user="desk") for path in reads],
                    [self.http("PUT", f"phone/{path}", user="desk", code=404) for path in writes],
                    self.http("DELETE", "phone/allowances/minutes?phone=Suite", user="desk"))
        self.dial("201")
        before = responses()
        for phone in "201", "Suite":
            self.label(phone, "Room")
        self.assertEqual(responses(), before)
        self.assertEqual(self.listed(user="directory"), [("201", "Room"), ("Suite", "Room")])
        self.assertEqual([each["type"] for each in self.check_out("Suite", user="desk")["warnings"]], ["unknown_phone"])

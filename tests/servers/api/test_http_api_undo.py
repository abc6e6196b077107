"""What a client needs to undo its changes: a correction's logged id, a quota's revision, and the notes of keys."""

import os

from support.cluster import Member
from support.harness import call, eventually, free_port
from support.http_api import ApiTest, api_settings, request, token

DESK = "secret-of-desk"


class Undo(ApiTest):
    def setUp(self):
        super().setUp()
        self.start(token("desk", read="*", history="*", correct="*"), node="country = 49")

    def test_a_correction_and_its_retry_return_the_id_in_the_log(self):
        for name, count, target in (("tickets", [], {}), ("faxes", ["for=1d"], {}),
                                    ("prepaid", ["of=0305550100"], {"of": "+49 30 5550100", "per": "none"}),
                                    ("minutes", ["of=201", "per=month"], {"of": "202", "per": "month"}),
                                    ("calls", ["of=201", "for=24h"], {"of": "201", "for": "1d"}),
                                    ("texts", ["of=201", "for=7d"], {"of": "201"})):
            call(self.server, "count", [name, *count])
            ids = [self.ask(200, "POST", f"/v1/corrections/{name}?with_id=true", {"by": -1, **target}, secret=DESK,
                            key="1").json["id"] for _ in range(2)]
            event, = self.ask(200, "GET", f"/v1/events?name={name}&changes=true", secret=DESK).json["events"]
            self.assertEqual(ids, 2 * [event["id"]], name)
        self.assert_described()

    def test_only_corrections_and_resets_of_a_key_change_its_revision(self):
        def revision():
            return self.ask(200, "GET", "/v1/revisions/prepaid?of=030+5550100").json["revision"]

        seen = [revision()]
        for command in (["add", "prepaid", "-5", "--reason", "paid"], ["add", "prepaid", "5", "--reason", "a fax"],
                        ["forget", "prepaid"]):
            call(self.server, "count", ["prepaid", "of=0305550100"])
            self.server.ctl(*command, "--of", "202")
            self.assertEqual(revision(), seen[-1])
            self.server.ctl(*command, "--of", "+49305550100")
            self.assertNotIn(revision(), seen)
            seen.append(revision())

    def test_keys_have_exactly_the_notes_that_a_write_would_replace(self):
        for path, value in ("list", "no key"), ("list/0305550100", "number"), ("list/0900*", "prefix"):
            self.ask(200, "PUT", f"/v1/notes/{path}", {"value": value, "for": "1d"})
        keys = ["", "0900*", "+49 30 5550100", "09001234567", "\x01"]
        found = self.ask(200, "POST", "/v1/keys", {"name": "list", "keys": keys}).json["keys"]
        self.assertEqual([each.get("note") for each in found],
                         self.ask(200, "GET", "/v1/notes").json["notes"] + [None, None])
        for name in "", "no name", ["list"]:
            self.ask(400, "POST", "/v1/keys", {"name": name, "keys": keys})
        self.assert_described()


class Cluster(ApiTest):
    def test_another_node_notices_a_correction_and_does_not_repeat_its_undo(self):
        def at(name, method, path, *body, **options):
            return request(ports[name], method, f"/v1/{path}", *body, secret=DESK, **options).json

        def correct(name, by, key):
            return at(name, "POST", "corrections/prepaid?of=302&per=none&with_id=true", {"by": by}, key=key)

        ports, desk = {name: free_port() for name in "ab"}, token("desk", read="*", history="*", correct="*")
        a, b = (Member(os.path.join(self.folder, name), name, scripts=api_settings(ports[name], desk)) for name in "ab")
        self.nodes += [a, b]
        a.knows(b).launch()
        b.knows(a).launch()
        eventually(lambda: all(node.ctl("status", check=False).returncode == 0 for node in (a, b)), 60, "they connect")
        before = at("b", "GET", "revisions/prepaid?of=302")["revision"]
        made = correct("a", -60, "payment")
        event, = eventually(lambda: at("b", "GET", "events?changes=true")["events"], 60, "the top-up arrives")
        self.assertNotEqual(at("b", "GET", "revisions/prepaid?of=302")["revision"], before)
        correct("a", 60, f"console:undo:{made['id']}")
        eventually(lambda: at("b", "GET", "counters/prepaid?of=302")["total"] == 0, 60, "the undo arrives")
        again = correct("b", 60, f"console:undo:{event['id']}")
        self.assertEqual((again["total"], again.get("repeat")), (0, True))

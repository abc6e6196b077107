"""The HTTP API's reports for the console: health, and listings that search, sort and count."""

import json
from collections import Counter
from pathlib import Path

import pytest

from support.harness import call, eventually
from support.http_api import ApiTest, token
from support.limit_callers import LimitCall

pytestmark = pytest.mark.sanitized


class Health(ApiTest):
    def test_problems_are_those_of_tallyctl_and_hide_unreadable_names(self):
        node = self.start(token("all", read="*", nodes="read") + token("some", read="a*", nodes="read") +
                          "[log]\ncounters = 10")
        self.assertEqual(self.ask(200, "GET", "/v1/status").json["verdict"], "ok")
        self.ask(409, "POST", "/v1/notes/private", {"notes": [{"of": f"k{i}", "value": "1"} for i in range(30)]})

        def problems(name):
            return self.ask(200, "GET", "/v1/status", secret=f"secret-of-{name}").json["problems"]
        eventually(lambda: call(node, "count", ["hits", "by=private"]) and len(problems("all")) == 2, 20,
                   "the failing line is reported")
        self.assertEqual(problems("all"), json.loads(node.ctl("--json", "status", check=False).stdout)["problems"])
        self.assertEqual(["private" in each["what"] for each in problems("all")], [True, True])
        self.assertEqual(["(hidden)" in each["what"] for each in problems("some")], [True, True])
        self.assertNotIn("private", str(problems("some")))
        brief = self.ask(200, "GET", "/v1/status").json
        self.assertEqual((brief["verdict"], brief.keys() & {"problems", "nodes", "calls"}), ("attention", set()))
        self.assert_described()


class Listings(ApiTest):
    def test_counters_are_searched_and_sorted(self):
        self.start(token("some", read="song-* top"))
        for name, total in (("Song", 4), ("song-1", 2), ("song-2", 7), ("song-3", 2), ("song-4", 1), ("top", 9)):
            self.ask(200, "POST", f"/v1/counters/{name}", {"by": total}, key="1")
        for query, names in (("sort=total", "top song-2 Song song-1 song-3 song-4"), ("sort=total&limit=1", "top"),
                             ("sort=total&limit=3&prefix=song-", "song-2 song-1 song-3"),
                             ("search=NG&sort=name&limit=2", "Song song-1"), ("names=top,none,Song", "top Song")):
            self.assertEqual([each["name"] for each in self.ask(200, "GET", f"/v1/counters?{query}").json["counters"]],
                             names.split(), query)
        for query in ("sort=total", "search=o", "names=Song,top"):
            self.assertNotIn("Song", self.ask(200, "GET", f"/v1/counters?{query}", secret="secret-of-some").text)
        for query in ("sort=size", "sort=", "names=top&sort=total", "search=" + "x" * 65):
            self.ask(400, "GET", f"/v1/counters?{query}")
        self.assert_described()

    def test_slots_are_found_among_the_keys_of_quotas(self):
        node = self.start()
        names = sorted(f"n{i}" for i in range(70))
        for name in ("a", "n1", "n1-", "n10x", "z"):
            self.ask(200, "POST", f"/v1/counters/{name}", {"of": "key"}, key="1")
        for name in names:
            self.addCleanup(LimitCall(node, f"{name}=1").end)
        first = self.ask(200, "GET", "/v1/limits?limit=2").json
        rest = self.ask(200, "GET", f"/v1/limits?after={first['last']}").json
        self.assertEqual([slot["name"] for slot in first["slots"] + rest["slots"]], names)
        for name, count in (("n1", 1), ("n1-", 0), ("a", 0), ("z", 0)):
            self.assertEqual(len(self.ask(200, "GET", f"/v1/limits?name={name}").json["slots"]), count, name)
        # The listing does not visit the quota that follows the last slot, so it knows that it is complete.
        self.assertFalse(self.ask(200, "GET", "/v1/limits?limit=70").json["more"])

    def test_a_caller_finds_in_a_listing_what_its_call_finds(self):
        node = self.start(token("some", read="agent"), node="country = 49")
        for name, keys in (("agent", ["+49 221 5550102", "0221*"]), ("blocked", ["0221555*", "0221*", "02215550102*1"]),
                           ("other", ["022155501", "030*"]), ("rest", ["*"]), ("night", [None])):
            for key in keys:
                self.ask(200, "PUT", f"/v1/notes/{name}", {"value": key or "on"} | ({"of": key} if key else {}))
        for caller, count in (("02215550102", 3), ("+492215550102", 3), ("0221777777", 3), ("0301234567", 2), ("x", 1)):
            heard = {name: call(node, "recall", [name, "of=agi_callerid", "match=prefix"],
                                env={"agi_callerid": caller}).variables.get(name)
                     for name in ("agent", "blocked", "other", "rest", "night")}
            notes = self.ask(200, "GET", f"/v1/notes?of={caller}").json["notes"]
            listed = {note["name"]: note["value"] for note in notes}
            self.assertEqual((listed, len(listed)), ({name: value for name, value in heard.items() if value}, count))
        for path, member in (("notes?of=02215550102", "notes"), ("lists", "lists")):
            items = self.ask(200, "GET", f"/v1/{path}", secret="secret-of-some").json[member]
            self.assertEqual([item["name"] for item in items], ["agent"])
        for path in ("notes?of=", "notes?of=" + "1" * 129, "quotas?of=1", "notes?exhausted=1", "quotas?exhausted=x"):
            self.ask(400, "GET", f"/v1/{path}")
        self.assert_described()

    def test_notes_are_counted_across_pages_without_the_deleted_ones(self):
        self.start()
        self.ask(200, "POST", "/v1/notes/a", {"notes": [{"of": f"k{i}", "value": "1"} for i in range(3)]})
        self.ask(200, "DELETE", "/v1/notes/a/k1")
        # A page ends within the last name that it has space for.
        path = Path(self.folder, "notes.csv")
        path.write_text("note,of,value,until\n" + "".join(f"n{i},{key},1,\n" for i in range(500) for key in ("", "k")))
        self.server.ctl("notes", "--import", str(path), "--yes")
        first = self.ask(200, "GET", "/v1/lists").json
        sizes = Counter()
        for part in first["lists"] + self.ask(200, "GET", f"/v1/lists?after={first['last']}").json["lists"]:
            sizes[part["name"]] += part["notes"]
        self.assertEqual((len(sizes), set(sizes.values())), (501, {2}))
        self.assert_described()

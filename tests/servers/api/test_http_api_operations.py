"""GET /v1/events folds the changes of an operation, and GET /v1/operations/ID lists them for an undo."""

from pathlib import Path

import pytest

from support.harness import call
from support.http_api import ApiTest, token


class OperationsTest(ApiTest):
    def setUp(self):
        super().setUp()
        self.start(token("desk", read="*", write="*", history="*") + token("vip", read="*", history="vip"))

    def get(self, path, by="desk", code=200):
        return self.ask(code, "GET", f"/v1/{path}", secret=f"secret-of-{by}").json

    def write(self, name, values, operation=None, by="desk"):
        self.ask(200, "POST", f"/v1/notes/{name}", {"notes": [{"of": of, "value": values[of]} for of in values]},
                 secret=f"secret-of-{by}", headers={"Tally-Operation": operation} if operation else {})

    def pages(self, path, cursor="before"):
        pages = [self.get(path)]
        while pages[-1]["more"]:
            pages.append(self.get(f"{path}&{cursor}={pages[-1]['last']}"))
        return [page["events"] for page in pages]

    def rows(self, options):
        return [(row["name"], row.get("run", {}).get("changes"))
                for page in self.pages(f"events?fold=true&{options}") for row in page]


@pytest.mark.sanitized
class Operations(OperationsTest):
    def test_an_operation_is_one_row_for_each_list_on_any_page_whatever_is_logged_in_between(self):
        for part in range(3):
            self.write("block", {f"{part}-{i}": "x" for i in range(4)}, "import 1")
            self.write("vip", {f"{part}": "x"}, "import 1")
            self.write("block", {f"{part}-0": "colleague"}, "import 1", by="admin")
            for _ in range(3):
                call(self.server, "remember", ["night=on"])
        expected = [("night", None)] * 9 + [("block", 3), ("vip", 3), ("block", 12)]
        for limit in 1, 2, 500:
            self.assertEqual(self.rows(f"limit={limit}"), expected)
        run = self.get("events?fold=true")["events"][-1]["run"]
        first = self.get(f"events?kind=note&name=block&limit=5&before={run['before']}")
        rest = self.get(f"events?kind=note&name=block&before={first['last']}")
        self.assertEqual([(each["of"], each["by"]) for each in first["events"] + rest["events"]][::-1],
                         [(f"{part}-{i}", "token:desk") for part in range(3) for i in range(4)])
        self.assert_described()

    def test_an_import_of_any_size_is_a_run_unless_it_is_searched_and_authors_share_no_run(self):
        self.write("one", {"a": "x"}, "import 1")
        self.write("edit", {"a": "x"}, "2")
        self.write("two", {"a": "x", "b": "x"}, "3")
        for by in "desk", "admin":
            self.write("plain", dict.fromkeys("abcde", by), by=by)
        self.assertEqual(self.rows(""), [("plain", 5), ("plain", 5), ("two", 2), ("edit", None), ("one", 1)])
        for options in "search=x", "of=a":
            self.assertEqual({changes for _, changes in self.rows(options)}, {None})

    def test_it_lists_exactly_its_changes_with_their_previous_values_under_the_token_s_rights(self):
        self.write("block", {"changed": "1", "deleted": "1", "twice": "1"})
        self.ask(200, "PUT", "/v1/notes/block/timed", {"value": "1", "ends_ms": 4 * 10**12})
        self.write("block", {"changed": "2", "deleted": "", "new": "2", "twice": "2", "timed": "2"}, "import 1")
        self.write("block", {"twice": "colleague", "other": "x"}, "import 1", by="admin")
        self.write("block", {"twice": "3"}, "import 1")
        self.write("vip", {"a": "x"}, "import 1")
        path = f"operations/{self.get('events?name=vip')['events'][0]['operation']}"
        self.assertEqual([(each["of"], each.get("previous"), each.get("text"), each.get("previous_unknown"))
                          for each in self.get(f"{path}?name=block&previous=true")["events"]],
                         [("changed", {"text": "1"}, "2", None), ("deleted", {"text": "1"}, None, None),
                          ("new", None, "2", None), ("twice", {"text": "1"}, "2", None),
                          ("timed", {"text": "1", "ends_ms": 4 * 10**12}, "2", None),
                          ("twice", {"text": "colleague"}, "3", None)])
        self.assertEqual([each["name"] for each in self.get(path, by="vip")["events"]], ["vip"])
        self.assertEqual(self.get(f"operations/{'1' * 32}"), {"events": [], "more": False})
        self.get(f"{path}?name=block", by="vip", code=403)
        for wrong in "operations/12", f"operations/{'0' * 32}", f"{path}?after=x", f"{path}?limit=5":
            self.get(wrong, code=400)
        self.assert_described()

    def test_keys_have_the_time_of_their_writes(self):
        began_ms = self.ask(200, "POST", "/v1/keys", {"keys": []}).json["time_ms"]
        self.write("block", {"a": "x"})
        response = self.ask(200, "POST", "/v1/keys", {"name": "block", "keys": ["a", "b"]}).json
        self.assertLessEqual(began_ms, response["keys"][0]["written_ms"])
        self.assertLessEqual(response["keys"][0]["written_ms"], response["time_ms"])
        self.assertNotIn("written_ms", response["keys"][1])
        self.assert_described()


@pytest.mark.slow
class LargeOperations(OperationsTest):
    def import_twice(self, count, length):
        """Returns the sizes of the pages of the second import, after checking that they have each change once."""
        path = Path(self.folder, "list.csv")
        for value in "a" * length, "b" * length:
            path.write_text("".join(f"+4930{7000000 + i},{value}\n" for i in range(count)), encoding="ascii")
            self.server.ctl("notes", "block", "--import", str(path), "--yes")
        operation = self.get("events?limit=1")["events"][0]["operation"]
        pages = self.pages(f"operations/{operation}?previous=true", "after")
        self.assertEqual([(each["of"], each["previous"]["text"], each["text"]) for page in pages for each in page],
                         [(f"4930{7000000 + i}", "a" * length, "b" * length) for i in range(count)])
        return list(map(len, pages))

    def test_a_page_has_fifty_thousand_changes(self):
        first, _ = self.import_twice(53000, 1)
        self.assertGreaterEqual(first, 50000)

    def test_long_values_end_a_page_before_the_limit_of_a_response(self):
        self.assertEqual(len(self.import_twice(20000, 255)), 2)

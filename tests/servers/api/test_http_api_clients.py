"""What common HTTP clients send to the API, and what programs learn from its errors."""

import contextlib
import os
from urllib.parse import urlencode, urljoin

import pytest

from support import api_client
from support.harness import run
from support.http_api import ADMIN, ApiTest, objects_in, request, token
from support.nginx import Nginx

ABSENT = {"If-None-Match": "*"}
DATE = "Sat, 01 Jan 2000 00:00:00 GMT"


def part(headers, value="1"):
    return f"--edge\r\nContent-Disposition: form-data; {headers}\r\n\r\n{value}\r\n"


@pytest.mark.sanitized
class Clients(ApiTest):
    def test_a_precondition_is_honored_or_rejected(self):
        node = self.start()
        conditions = [{"If-Match": "*"}, {"if-match": '"a"'}, {"If-Unmodified-Since": DATE}]
        revalidations = [{"If-None-Match": '"a"'}]
        for method, path, body in (("PUT", "notes/n", "value=1"), ("DELETE", "notes/n", None),
                                   ("POST", "notes/n", {"notes": [{"value": "1"}]}), ("POST", "counters/n", None),
                                   ("DELETE", "quotas/n", None)):
            for headers in (*conditions, *revalidations, ABSENT | conditions[0] if method == "PUT" else ABSENT):
                self.assertIn("precondition", self.ask(400, method, f"/v1/{path}", body, key="1", headers=headers).text)
        self.ask(400, "PUT", "/v1/notes/n", "value=1&if=2", headers=ABSENT)
        self.assertEqual(node.ctl("--json", "log").stdout, "")
        self.ask(404, "GET", "/v1/notes/n", headers=ABSENT)
        for _ in range(2):
            self.ask(200, "PUT", "/v1/notes/n", "value=201", key="1", headers=ABSENT)
        problem = self.ask(412, "PUT", "/v1/notes/n", "value=202", headers=ABSENT).json
        self.assertEqual((problem["tally_status"], problem["value"]), ("DENIED", "201"))
        for headers in revalidations:
            self.assertEqual(self.ask(200, "GET", "/v1/notes/n", headers=headers).json["value"], "201")
        for headers in conditions:
            self.ask(400, "GET", "/v1/notes/n", headers=headers)
        self.assert_described()
        self.ask(304, "GET", "/v1/notes/n", headers=ABSENT)

    def test_if_modified_since_and_if_range_are_ignored(self):
        node = self.start()
        for name in ("If-Modified-Since", "If-Range"):
            self.ask(200, "POST", "/v1/counters/tickets", key=name, headers={name: DATE})
            self.ask(200, "PUT", "/v1/notes/night", "value=on", headers={name: DATE})
            self.assertEqual(self.ask(200, "GET", "/v1/notes/night", headers={name: DATE}).json["value"], "on")
            self.ask(200, "DELETE", "/v1/notes/night", headers={name: DATE})
        self.assertEqual(node.total("tickets"), 2)

    def test_an_unescaped_international_number_keeps_its_plus(self):
        self.start()
        for number in ("+49 30 5550100", "+1-212-555-0100", "+1 (212) 555-0100", "+354 555 0100", "+4930555@carrier"):
            self.assertEqual(self.ask(200, "PUT", "/v1/notes/forward", f"value={number}&for=1h").json["value"], number)
        self.assertEqual(len(self.ask(200, "GET", "/v1/notes?search=+4930").json["notes"]), 1)
        self.assertEqual(self.ask(200, "POST", "/v1/counters/n", "by=+5&id=1").json["total"], 5)

    def test_the_description_allows_new_members_in_responses(self):
        self.start()
        description = self.ask(200, "GET", "/v1/openapi.json").json
        pending = [each["responses"] for each in objects_in(description["paths"]) if "responses" in each]
        while pending:
            for each in objects_in(pending.pop()):
                self.assertIsNot(each.get("additionalProperties"), False, each)
                if "$ref" in each:
                    section, name = each["$ref"].split("/")[2:4]
                    pending.append(description["components"][section][name])

    def test_every_encoding_stores_the_text_that_was_sent(self):
        self.start()
        texts = (" Spam", " 201", " 5550102", " 0305550102", " 212 555 0102", "+1", 'a"1, \\', "--edge",
                 " 030 5550102", " 555-0102", " 3 missed calls")
        bodies = [(body, text) for text in texts for body in (
            urlencode({"value": text}), {"value": text}, part('name="value"', text) + "--edge--\r\n")]
        bodies += [(f"value={text}", text) for text in ("+4930123456", "+49900*")]
        bodies += [(f'{{"value":{text}}}', text) for text in ("201", "-19.90", "1e3", "9" * 30, "true", "false")]
        bodies += [(part(headers) + "--edge--", "1") for headers in (
            "name=value", 'filename="a; name=b"; name="value"\r\nContent-Transfer-Encoding: 8bit')]
        for body, text in bodies:
            self.assertEqual(self.ask(200, "PUT", "/v1/notes/n", body).json["value"], text, body)
        for body in (part("name=value"), part("filename=value") + "--edge--", part("name=value") * 2 + "--edge--",
                     part("name=value\r\nContent-Transfer-Encoding: base64") + "--edge--", '{"value": 01}',
                     {"value": None}, {"value": "1", "of": None}):
            self.ask(400, "PUT", "/v1/notes/n", body)

        self.ask(200, "POST", "/v1/notes/n", {"notes": [{"of": 201, "value": 5}, {"of": "201", "value": 6, "if": 5}]})
        for flag, count in (("True", 1), ("1", 1), ("False", 2), ("0", 2)):
            self.assertEqual(len(self.ask(200, "GET", f"/v1/notes?distinct={flag}").json["notes"]), count)
        self.ask(400, "GET", "/v1/counters?all=maybe")
        for index, body in enumerate(("[]", "null", "--edge--\r\n", {"by": "2"})):
            self.ask(200, "POST", "/v1/counters/n", body, key=f"order-{index}")
        # PHP's curl extension sends an array of fields through the same library.
        self.assertEqual(run("curl", "-s", "--noproxy", "*", "-u", f":{ADMIN}", "-Fby=10", "-Fid=1", "-Fformat=text",
                             f"http://127.0.0.1:{self.port}/v1/counters/n").stdout, "15")

    def test_an_error_has_the_same_type_over_http_and_on_the_socket(self):
        node = self.start(token("reader", read="*") + "[log]\ncounters = 2")
        self.ask(200, "POST", "/v1/counters/seats", key="1")
        self.ask(200, "POST", "/v1/counters/song", {"once": "anna"}, key="1")
        node.ctl("close", "song")
        routes = {"count": ("POST", "counters", "counter"), "get": ("GET", "counters", "name"),
                  "remember": ("PUT", "notes", "name")}
        with api_client.Program(f"{node.state}/ipc/control") as client:
            for expected, code, verb, name, options in (
                    ("max_reached", 409, "count", "seats", {"id": "2", "max": 1}),
                    ("max_reached", 409, "count", "faxes", {"id": "2", "max": 1, "by": 2, "of": "anna"}),
                    ("vote_closed", 409, "count", "song", {"id": "2", "once": "bob"}),
                    ("no_space", 409, "count", "third", {"id": "2"}),
                    ("id_reused", 422, "count", "seats", {"id": "1", "by": 2}),
                    ("invalid_request", 400, "count", "seats", {"id": "3", "by": 0}),
                    ("value_mismatch", 409, "remember", "door", {"value": "1", "if": "2"}),
                    ("not_found", 404, "get", "seat", {})):
                method, path, member = routes[verb]
                self.assertEqual(self.ask(code, method, f"/v1/{path}/{name}", options).json["type"], expected)
                self.assertEqual(client.ask({"do": verb, member: name, **options})["type"], expected)
        for expected, code, method, path, secret in (
                ("not_found", 404, "GET", "notes/n", ADMIN), ("no_route", 404, "GET", "note/n", ADMIN),
                ("unauthorized", 401, "GET", "status", None), ("unauthorized", 401, "GET", "status", "wrong"),
                ("forbidden", 403, "DELETE", "notes/n", "secret-of-reader")):
            response = request(self.port, method, f"/v1/{path}?format=text", secret=secret)
            self.assertEqual((response.code, response.headers["Tally-Error"]), (code, expected))

    def test_a_failed_batch_says_how_much_was_written(self):
        self.start()
        notes = [{"of": "east", "value": "open"}, {"of": "west", "value": "open", "if": "ajar"}]
        for batch, expected, detail in ((notes, "partial_batch", "wrote 1 of 2 notes; notes[1]"),
                                        (notes[1:] * 2, "value_mismatch", "wrote 0 of 2 notes; notes[0]")):
            problem = self.ask(409, "POST", "/v1/notes/door", {"notes": batch}).json
            self.assertEqual((problem["type"], problem["detail"], problem["results"][1]["type"]),
                             (expected, f"{detail}: door is unset, not 'ajar'", "value_mismatch"))

    def test_a_generated_client_and_the_console_work_under_a_proxy_s_path(self):
        self.start()
        site = f"location /tally/ {{ proxy_pass http://127.0.0.1:{self.port}/; }}"
        batch = {"for": "1h", "wait": 50000,
                 "notes": [{"of": "a", "value": "1"}, {"of": "b", "value": "1", "for": "3d", "wait": 50000}]}
        with contextlib.closing(Nginx(os.path.join(self.folder, "nginx"), site)) as proxy:
            source = "/tally/v1/openapi.json"
            base = urljoin(source, request(proxy.port, "GET", source).json["servers"][0]["url"])
            response = request(proxy.port, "POST", f"{base}/v1/notes/n", batch,
                               headers={"Origin": f"http://127.0.0.1:{proxy.port}"})
        self.assertEqual(response.code, 200, response.text)
        first, second = self.ask(200, "GET", "//v1/notes").json["notes"]
        self.assertGreater(second["ends_ms"] - first["ends_ms"], 2 * 24 * 3600 * 1000)

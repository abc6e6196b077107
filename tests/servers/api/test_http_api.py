"""The HTTP API: its routes, access control, limits, TLS, and behavior when processes fail."""

import base64
import contextlib
import hashlib
import http.client
import json
import os
import re
import resource
import shutil
import signal
import socket
import ssl
import subprocess
import time
from urllib.parse import quote

import pytest

from support import api_client
from support.harness import BIN, TALLYCTL, TALLYD, call, eventually, free_port, raise_descriptor_limit, run, seconds
from support.http_api import (ADMIN, DESCRIPTION, ApiTest, Response, api_settings, connect, make_certificate, receive,
                              request, send, token, validate, wait_serving)
from support.limit_callers import LimitCall
from support.netns import Net
from support.page import blocks_of, pattern

# Each operation: method, path, body, and the rights that it needs on the name "mine". None: any valid token will do.
OPERATIONS = [
    ("GET", "/v1/status", None, None),
    ("GET", "/v1/token", None, None),
    ("POST", "/v1/keys", {"keys": ["+49 30 1234567", "_0900X.", ""]}, None),
    ("POST", "/v1/imports/mine", "+49 30 1234567", "write"),
    ("POST", "/v1/counters/mine", None, "count"),
    ("GET", "/v1/counters/mine", None, "read"),
    ("GET", "/v1/counters", None, None),
    ("PUT", "/v1/notes/mine", {"value": "1"}, "write"),
    ("GET", "/v1/notes/mine", None, "read"),
    ("DELETE", "/v1/notes/mine", None, "write"),
    ("PUT", "/v1/notes/mine/key", {"value": "1"}, "write"),
    ("GET", "/v1/notes/mine/key", None, "read"),
    ("DELETE", "/v1/notes/mine/key", None, "write"),
    ("POST", "/v1/notes/mine", {"notes": [{"of": "key", "value": "1"}]}, "write"),
    ("GET", "/v1/notes?name=mine", None, "read"),
    ("GET", "/v1/notes?name=mine&of=key", None, "read"),
    ("GET", "/v1/lists?name=mine", None, "read"),
    ("GET", "/v1/quotas?name=mine&exhausted=true", None, "read"),
    ("GET", "/v1/reports/mine", None, "history read"),
    ("GET", "/v1/events?name=mine", None, "history read"),
    ("GET", "/v1/events?name=mine&fold=true&previous=true", None, "history read"),
    ("GET", f"/v1/operations/{'1' * 32}?name=mine&previous=true", None, "history read"),
    ("GET", "/v1/reports/mine?month=this", None, "history read"),
    ("GET", "/v1/today", None, None),  # It needs history on any name, and lists only the permitted ones.
    ("GET", "/v1/prices/check?route=x", None, None),  # So does this one.
    ("GET", "/v1/quotas?name=mine&sort=fullest", None, "read"),
    ("GET", "/v1/limits?name=mine", None, "read"),
    ("GET", "/v1/quotas?name=mine", None, "read"),
    ("DELETE", "/v1/quotas/mine", None, "write"),
    ("DELETE", "/v1/quotas/mine/key", None, "write"),
    ("GET", "/v1/usage", None, None),
    ("POST", "/v1/corrections/mine", {"by": -1}, "correct"),
    ("GET", "/v1/revisions/mine?of=key", None, "read"),
    ("POST", "/v1/keys", {"name": "mine", "keys": ["key"]}, "read"),
    ("GET", "/v1/statements/mine?of=key", None, "history read"),
    ("GET", "/v1/refusals?name=mine", None, "read"),
    # test_http_api_phones.py checks what these three leave out.
    ("GET", "/v1/phones?search=key", None, None),
    ("GET", "/v1/phone?phone=key", None, None),
    ("GET", "/v1/locks", None, None),
    ("GET", "/v1/votes?name=mine", None, "read"),
    ("DELETE", "/v1/votes/mine?all=true", None, "correct"),
]
# These need their rights on a fixed name, which is the third item.
PHONE_OPERATIONS = [
    ("PUT", "/v1/phone/lock?phone=201&force=true", "TALLY_lock", "write"),
    ("PUT", "/v1/phone/lock?phone=202&force=true", "toll-fraud", "write"),
    ("DELETE", "/v1/phone/lock?phone=201", "TALLY_lock", "write"),
    ("DELETE", "/v1/phone/lock?phone=201&kind=fraud", "toll-fraud", "write"),
    ("PUT", "/v1/phone/allowances/{name}?phone=201&max=5&force=true", "minutes", "correct"),
    ("DELETE", "/v1/phone/allowances/{name}?phone=201", "outbound", "correct"),
    ("POST", "/v1/phone/balances/{name}?phone=201&amount=5&force=true", "outbound", "correct"),
    ("POST", "/v1/phone/check-out?phone=201", "minutes", "read write history"),
    ("POST", "/v1/phone/check-out/undo?phone=201", "minutes", "read write history correct"),
    ("POST", "/v1/phone/remove?phone=209&force=true", "minutes phone-labels", "read write history"),
    ("POST", "/v1/phone/label/correct?phone=203&former_label=Bne", "phone-labels", "read write"),
    ("GET", "/v1/phone/stays?phone=201", "minutes", "read history"),
    ("GET", "/v1/bill", "minutes", "read history"),
    ("GET", "/v1/prices", "route-prices", "read"),
    ("PUT", "/v1/prices?route=abroad&price=1&currency=EUR", "route-prices", "read write"),
    ("DELETE", "/v1/prices?route=abroad&preview=true", "route-prices", "read write"),
    ("GET", "/v1/statements/{name}?of=201&stay=this", "minutes", "read history"),
    ("POST", "/v1/calls?phone=203&answered=2026-01-02T12:00&seconds=5&route=abroad&force=true", "TALLY_call", "write"),
    ("PUT", "/v1/calls/{key}?waive=true", "TALLY_call", "write"),
    ("DELETE", "/v1/calls/{key}", "TALLY_call", "write"),
]
RIGHTS = ("count", "read", "write", "history", "correct")


def description():
    with open(DESCRIPTION, encoding="utf-8") as file:
        return json.load(file)


@pytest.mark.sanitized
class Routes(ApiTest):
    def pages(self, path, member, **options):
        """Returns the items of all pages of a listing."""
        items, after = [], ""
        for _ in range(100):
            page = self.ask(200, "GET", path + after, **options).json
            items += page[member]
            if not page["more"]:
                return items
            after = f"&after={page['last']}"
        raise AssertionError("the listing does not end")

    def test_counters_and_quotas(self):
        node = self.start()
        first = self.ask(200, "POST", "/v1/counters/tickets", {"by": 2, "max": 5}, key="order-1")
        self.assertEqual(first.json, {"number": 2, "total": 2, "status": "FINAL"})
        self.assertEqual(first.headers["Tally-Status"], "FINAL")
        self.assertTrue(self.ask(200, "POST", "/v1/counters/tickets", "by=2&max=5", key='"order-1"').json["repeat"])
        self.assertEqual(call(node, "count", ["tickets", "by=2", "id=order-1"]).number, 2)
        self.ask(422, "POST", "/v1/counters/tickets", key="order-1")
        self.assertIn("Idempotency-Key", self.ask(400, "POST", "/v1/counters/tickets").json["detail"])
        self.assertEqual(self.ask(409, "POST", "/v1/counters/tickets?by=4&max=5", key="2").json["tally_status"],
                         "DENIED")
        self.assertEqual(self.ask(200, "GET", "/v1/counters/tickets").json, {"name": "tickets", "total": 2})
        self.assertNotIn("tickets", self.ask(404, "GET", "/v1/counters/ticket").text)
        for name in ("t-1", "t-2", "t-3"):
            self.ask(200, "POST", f"/v1/counters/{name}", {"once": "+4930123", "vote": name, "tag": "web"}, key="1")
        self.assertEqual([c["name"] for c in self.pages("/v1/counters?prefix=t-&limit=2&all=true", "counters")],
                         ["t-1", "t-2", "t-3"])

        for key in ("anna", "bob"):
            self.ask(200, "POST", "/v1/counters/faxes", {"of": key, "for": "1h", "max": 1}, key=key)
        self.ask(409, "POST", "/v1/counters/faxes", {"of": "anna", "for": "1h", "max": 1}, key="again")
        self.addCleanup(LimitCall(node, "trunk=30").end)
        self.assertEqual([(s["name"], s["max"]) for s in self.ask(200, "GET", "/v1/limits").json["slots"]],
                         [("trunk", 30)])
        self.assertEqual([(q["of"], q["amount"], q["max"]) for q in self.pages("/v1/quotas?limit=1", "quotas")],
                         [("anna", 1, 1), ("bob", 1, 1)])
        self.ask(200, "PUT", "/v1/notes/faxes/anna", "value=a note of the same name")
        self.ask(200, "DELETE", "/v1/quotas/faxes/anna")
        self.assertEqual([self.ask(200, "GET", f"/v1/counters/faxes?for=1h&of={key}").json["total"]
                          for key in ("anna", "bob")], [0, 1])
        self.ask(200, "GET", "/v1/notes/faxes/anna")
        self.assert_described()

    def test_notes(self):
        node = self.start()
        self.ask(200, "PUT", "/v1/notes/agent/+49%2030%20123456", {"value": "201", "for": "24h"})
        self.assertEqual(call(node, "recall", ["agent", "of=+4930123456"]).variables["agent"], "201")
        self.assertEqual(self.ask(409, "PUT", "/v1/notes/agent/+4930123456", {"value": "2", "if": ""}).json["value"],
                         "201")
        for _ in range(2):
            self.ask(200, "PUT", "/v1/notes/agent/+4930123456", {"value": "202", "if": "201"}, key="swap")
            self.ask(200, "POST", "/v1/notes/agent", {"notes": [{"of": of, "value": "1", "if": ""} for of in "ab"]},
                     key="claim")
        self.ask(200, "PUT", "/v1/notes/blocked/0900*", {"value": "yes"})
        self.ask(404, "GET", "/v1/notes/blocked/09001234")
        self.assertEqual(self.ask(200, "GET", "/v1/notes/blocked/09001234?match=prefix").json["value"], "yes")
        for key in ("PJSIP/201", "a b+c&d?e#f%", "Müller", "<script>"):
            self.ask(200, "PUT", f"/v1/notes/odd/{quote(key, safe='')}", {"value": key})
        self.assertEqual(self.ask(200, "GET", "/v1/notes/odd/PJSIP/201").json["value"], "PJSIP/201")
        for note in self.pages("/v1/notes?name=odd", "notes"):
            self.assertEqual(note["of"], note["value"])
            self.ask(200, "DELETE", f"/v1/notes/odd/{quote(note['of'], safe='')}")

        notes = [{"of": f"key-{i:03}", "value": f"Value {i}"} for i in range(500)]
        self.assertEqual(self.ask(200, "POST", "/v1/notes/list", {"notes": notes, "for": "1h"}).json,
                         {"status": "FINAL", "written": 500})
        self.ask(413, "POST", "/v1/notes/list", {"notes": notes + notes[:1]})
        listed = self.pages("/v1/notes?name=list&limit=200", "notes")
        self.assertEqual([{"of": note["of"], "value": note["value"]} for note in listed], notes)
        self.assertTrue(all(note["ends_ms"] for note in listed))
        for search, count in (("KEY-49", 10), ("value+49", 11), ("list", 0)):
            self.assertEqual(len(self.pages(f"/v1/notes?search={search}&limit=4", "notes")), count, search)
        self.ask(200, "PUT", "/v1/notes/list", "value=1")
        self.ask(200, "PUT", "/v1/notes/list-2", "value=1")
        self.assertEqual([note["name"] for note in self.pages("/v1/notes?distinct=true&limit=2", "notes")],
                         ["agent", "blocked", "list", "list-2"])
        mixed = [{"of": "a", "value": "1"}, {"of": "b", "value": "\n"}, {"of": "a", "value": "2"}]
        problem = self.ask(400, "POST", "/v1/notes/mixed", {"notes": mixed}).json
        self.assertEqual((problem["written"], [r["status"] for r in problem["results"]]),
                         (2, ["FINAL", "ERROR", "FINAL"]))
        self.assertEqual(self.ask(200, "GET", "/v1/notes/mixed/a").json["value"], "2")
        self.assert_described()

    def test_an_idempotency_key_does_not_hide_a_different_write(self):
        self.start()
        for name, values in (("changed", ("1", "2", "1")), ("deleted", ("1", "", "1"))):
            self.ask(200, "POST", f"/v1/notes/{name}", {"notes": [{"value": value} for value in values]}, key="1")
            self.assertEqual(self.ask(200, "GET", f"/v1/notes/{name}").json["value"], "1")
        ends = []
        for duration in ("1h", "30d"):
            self.ask(200, "PUT", "/v1/notes/renewed", {"value": "1", "for": duration}, key="1")
            ends.append(self.ask(200, "GET", "/v1/notes?name=renewed").json["notes"][0]["ends_ms"])
        self.assertGreater(ends[1] - ends[0], 29 * 24 * 3600 * 1000)
        self.ask(200, "PUT", "/v1/notes/taken", {"value": "1"}, key="1")
        self.ask(409, "PUT", "/v1/notes/taken", {"value": "1", "if": ""}, key="1")

    def test_plain_text_has_only_the_value_and_errors_have_no_body(self):
        self.start()
        self.assertEqual(self.ask(200, "PUT", "/v1/notes/to?of=+4930123456&format=text", "value=+4940+1").text,
                         "+4940 1")
        for accept, is_text in (("text/plain", True), ("text/plain; charset=utf-8", True),
                                ("text/plain, */*; q=0.01", True), ("text/plain, application/json", False)):
            response = self.ask(200, "GET", "/v1/notes/to/004930123456", headers={"Accept": accept})
            self.assertEqual(response.text if is_text else response.json["value"], "+4940 1")
        self.assertEqual(self.ask(200, "PUT", "/v1/notes/to/reformat=text", "value=1").json["value"], "1")
        self.assertEqual(self.ask(200, "POST", "/v1/counters/hits?format=text", '{"by": 7}', key="1",
                                  headers={"Content-Type": "application/x-www-form-urlencoded"}).text, "7")
        self.assertEqual(self.ask(200, "GET", "/v1/counters/hits?format=text").text, "7")
        self.ask(200, "PUT", "/v1/notes/to", "value=global")
        for code, path, secret in ((404, "to/1?", ADMIN), (400, "to/?", ADMIN), (400, "to/%zz?", ADMIN),
                                   (400, "to/a?b?", ADMIN), (401, "to?", None), (401, "to?", "wrong")):
            self.assertEqual(self.ask(code, "GET", f"/v1/notes/{path}format=text", secret=secret).text, "")
        self.assert_described()

    def test_invalid_requests_are_rejected_and_change_nothing(self):
        node = self.start()
        for method, path, body in (
                ("GET", "/v1/notes/n?do=remember&value=1", None), ("GET", "/v1/notes/n?value=1", None),
                ("GET", "/v1/status", {"do": "checkpoint"}), ("PUT", "/v1/notes/n", {"value": "1", "name": "other"}),
                ("PUT", "/v1/notes/n/a", {"value": "1", "of": "b"}), ("PUT", "/v1/notes/n", "201"),
                ("PUT", "/v1/notes/n", '{"value": "1", "value": "2"}'), ("PUT", "/v1/notes/n", "value=a\0b"),
                ("PUT", "/v1/notes/n/a%00b", "value=1"), ("PUT", "/v1/notes/n/%ff", "value=1"),
                ("PUT", "/v1/notes/n", {"value": "1", "fro": "24h"}), ("PUT", "/v1/notes/n", None),
                ("POST", "/v1/notes/n", {"notes": [{"name": "other", "value": "1"}]}),
                ("POST", "/v1/notes/n", {"notes": []}),
                ("POST", "/v1/counters/n?by=0", None), ("POST", "/v1/counters/n?by=1x", None),
                ("POST", "/v1/counters/n?id=2", None), ("POST", "/v1/counters/n?wait=-1", None),
                ("POST", "/v1/counters/a%20b", None), ("GET", "/v1/notes?limit=501", None),
                ("GET", "/v1/notes?format=xml", None)):
            self.ask(400, method, path, body, key="1")
        self.assertEqual(self.ask(405, "PATCH", "/v1/counters/n").headers["Allow"], "GET, POST")
        self.ask(404, "GET", "/v1/checkpoint")
        self.ask(413, "PUT", "/v1/notes/n", headers={"Content-Length": "2000000"})
        with contextlib.closing(connect(self.port)) as connection:
            # As on a real network, the client is still sending when the node sees the length.
            connection.connect()
            connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 32768)
            send(connection, "PUT", "/v1/notes/n", " " * 1000000)
            self.assertEqual(receive(connection).code, 413)
        self.ask(413, "PUT", "/v1/notes/n", iter([b" " * 40000] * 2))
        self.assertEqual(node.ctl("--json", "log").stdout, "")
        self.assert_described()

    def test_the_description_and_the_console_are_served_without_a_token(self):
        self.start()
        self.assertEqual(self.ask(200, "GET", "/v1/openapi.json", secret=None).json, description())
        page = self.ask(200, "GET", "/", secret=None)
        self.assertEqual(page.headers["Content-Type"], "text/html; charset=utf-8")
        self.assertRegex(page.headers["Content-Security-Policy"],
                         "^default-src 'none'; script-src 'self';.*ancestors 'none'")

    def test_a_target_may_be_in_absolute_form(self):
        self.start()
        own = f"http://127.0.0.1:{self.port}"
        self.assertEqual(self.ask(200, "PUT", f"{own}/v1/notes/n?value=sip://a/b").json["value"], "sip://a/b")
        self.assertEqual(self.ask(200, "PUT", "/v1/notes/n?value=sip://c/d").json["value"], "sip://c/d")
        self.ask(200, "GET", f"{own}/v1/openapi.json", secret=None)

    def test_the_described_options_are_those_that_the_node_accepts(self):
        self.start()
        schemas = description()["components"]["schemas"]
        options = {"by", "tag", "wait", "late", "once", "vote", "max", "of", "for", "per", "if", "default", "match",
                   "value", "caller", "rolling", "ends_ms", "if_ends_ms"}
        for method, path, schema in (("POST", "/v1/counters/n", "Count"), ("PUT", "/v1/notes/n", "NoteWrite")):
            accepted = {option for option in options
                        if "does not take" not in self.ask(400, method, path, {option: []}, key="1").json["detail"]}
            self.assertEqual(accepted, set(schemas[schema]["properties"]))

    def test_the_description_is_valid(self):
        self.assertEqual(validate([]), [])

    def test_the_validator_finds_violations(self):
        headers = http.client.HTTPMessage()
        headers["Content-Type"] = "application/json"
        broken = description()
        del broken["info"]["title"]
        with open(os.path.join(self.folder, "broken.json"), "w", encoding="utf-8") as file:
            json.dump(broken, file)
        found = validate([("GET", "/v1/counters/n", Response(200, headers, '{"name": "n", "total": "1"}')),
                          ("GET", "/v1/counters/n", Response(418, headers, "{}"))], file.name)
        found = validate([], file.name) + found
        self.assertRegex("\n".join(found), "(?s)description: .*title.*200: /body/total.*418: undocumented")


@pytest.mark.sanitized
class Access(ApiTest):
    def test_every_operation_needs_a_valid_token_with_the_right_on_the_name(self):
        self.assertEqual(
            {(method.lower(),
              path.split("?")[0].replace("mine", "{name}").replace("}/key", "}/{key}").replace("1" * 32, "{id}"))
             for method, path, _, _ in OPERATIONS + PHONE_OPERATIONS} | {("get", "/v1/openapi.json")},
            {(method, path) for path,
             item in description()["paths"].items() for method in item if method != "parameters"})
        tokens = token("other", **dict.fromkeys(RIGHTS, "min mine-* mined"))
        for right in RIGHTS:
            tokens += token(right, **{right: "mi*"}) + token(f"no-{right}", **{r: "*" for r in RIGHTS if r != right})
        tokens += token("history-read", history="mi*", read="mine")
        node = self.start(tokens + token("revoked", **dict.fromkeys(RIGHTS, "*")))
        self.ask(200, "GET", "/v1/status", secret="secret-of-revoked")
        self.reload(tokens)
        for number, (method, path, body, right) in enumerate(OPERATIONS):
            if number % 4 == 0:
                self.reload(tokens)  # A new API process has seen no failed logins.
            for secret in (None, "secret-of-nobody", "secret-of-revoked"):
                self.assertIn("Bearer", str(self.ask(401, method, path, body, secret=secret, key="1").headers))
            for name in ("other", *(f"no-{each}" for each in right.split())) if right else ():
                self.ask(403, method, path, body, secret=f"secret-of-{name}", key="1")
        self.assertEqual(node.ctl("--json", "log").stdout, "")
        for method, path, body, right in OPERATIONS:
            self.ask(200, method, path, body, secret=f"secret-of-{(right or 'other').replace(' ', '-')}", key="1")
        self.ask(403, "PUT", "/v1/notes/mine/key", {"value": "2", "if": "guess"}, secret="secret-of-write")
        self.ask(403, "POST", "/v1/counters/mine", {"once": "anna", "vote": "theirs"}, secret="secret-of-count",
                 key="2")
        self.assertEqual(self.ask(200, "GET", "/v1/token", secret="secret-of-read").json,
                         {"name": "read", "count": [], "read": ["mi*"], "write": [], "history": [], "correct": [],
                          "nodes": "no"})
        self.assertNotIn("secret-of", node.log())
        self.assert_described()

    def test_every_operation_on_a_phone_needs_its_rights(self):
        tokens = token("other", **dict.fromkeys(RIGHTS, "other"))
        for right in RIGHTS:
            tokens += token(f"no-{right}", **{r: "*" for r in RIGHTS if r != right})
        for number, (_, _, name, rights) in enumerate(PHONE_OPERATIONS):
            tokens += token(f"for-{number}", **dict.fromkeys(rights.split(), name))
        node = self.start(tokens)
        for label in "Bne", "Ben":
            node.ctl("phone", "203", "--label", label)
        addition = "call --add --of 203 --answered 2026-01-01 --seconds 5 --force"
        added = json.loads(node.ctl("--json", *addition.split()).stdout)
        for number, (method, template, name, rights) in enumerate(PHONE_OPERATIONS):
            if number % 8 == 7:
                self.reload(tokens)  # A new API process has seen no failed logins.
            path = template.format(name=name, key=added["key"])
            refused = ["other", *(f"no-{right}" for right in rights.split())]
            for user, code in ({"nobody": 401} | dict.fromkeys(refused, 403) | {f"for-{number}": 200}).items():
                self.ask(code, method, path, secret=f"secret-of-{user}", key="1")
        self.assert_described()

    def test_the_right_on_nodes_is_no_or_read(self):
        node = self.start(token("monitor", nodes="read"))
        self.assertEqual(self.ask(200, "GET", "/v1/token", secret="secret-of-monitor").json["nodes"], "read")
        self.assertNotIn("has no rights", node.log())
        for value, error in (("*", "expected no or read"), ("write", "expected no or read"),
                             ("no\nnodes = read", "nodes")):
            node.write_conf(scripts=token("monitor", nodes=value))
            done = subprocess.run([TALLYD, "-n", "-c", node.conf], capture_output=True, text=True, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(error, done.stderr)
        self.assert_described()

    def test_listings_and_their_cursors_reveal_only_readable_names(self):
        node = self.start(token("some", read="d b-* f", write="*", count="*"))
        for name in ("a", "b", "b-1", "b-2", "c", "d", "d2", "e", "f", "g"):
            self.ask(200, "POST", f"/v1/counters/{name}", key="1")
            self.ask(200, "POST", f"/v1/counters/{name}?of=key", key="2")
            self.ask(200, "PUT", f"/v1/notes/{name}/key", "value=1")
            self.addCleanup(LimitCall(node, f"{name}=1").end)
        for path, member in (("counters", "counters"), ("notes", "notes"), ("quotas", "quotas"), ("limits", "slots")):
            names, after = [], ""
            while after is not None:
                page = self.ask(200, "GET", f"/v1/{path}?limit=1{after}", secret="secret-of-some").json
                names += [item["name"] for item in page[member]]
                after = f"&after={page['last']}" if page["more"] else None
                if after:
                    last = page["last"].encode() if path == "counters" else bytes.fromhex(page["last"])
                    self.assertNotIn(last.split(b"\0")[0], (b"a", b"b", b"c", b"d2", b"e", b"g"))
            self.assertEqual(names, ["b-1", "b-2", "d", "f"], path)
        page = self.ask(200, "GET", "/v1/counters", {"names": ["a", "d"]}, secret="secret-of-some").json
        self.assertEqual(page["counters"], [{"name": "d", "total": 1}])

    def test_the_state_process_checks_tokens_itself_and_a_reload_revokes_them_on_open_connections(self):
        node = self.start(token("old", count="*"))
        with api_client.Program(f"{node.state}/ipc/api") as client:
            self.assertEqual(client.count("n", "1")["code"], "unauthorized")
            self.assertEqual(client.count("n", "1", token=hashlib.sha256(ADMIN.encode()).hexdigest())["code"],
                             "unauthorized")
            self.assertEqual(client.count("n", "1", token="secret-of-old")["number"], 1)
            for name in ("checkpoint", "invite", "peers", "retire", "epoch"):
                self.assertIn("not available", client.ask({"do": name, "token": ADMIN})["error"])
            self.assertEqual(client.ask({"do": "close", "name": "n", "token": ADMIN})["type"], "forbidden")
            self.reload()
            self.assertEqual(client.count("n", "2", token="secret-of-old")["code"], "unauthorized")

    def test_basic_authentication_and_origins(self):
        self.start()
        basic = {"Authorization": "Basic " + base64.b64encode(f"anyone:{ADMIN}".encode()).decode()}
        self.assertIn("Basic", str(self.ask(401, "GET", "/v1/status", secret=None).headers))
        self.assertNotIn("Basic", str(self.ask(401, "GET", "/v1/status", secret="wrong").headers))
        own = f"http://127.0.0.1:{self.port}"
        for code, headers in ((200, {}), (200, {"Origin": own}), (403, {"Origin": "https://example.org"}),
                              (403, {"Origin": own + "0"}), (403, {"Origin": "null"}),
                              (403, {"Sec-Fetch-Site": "same-site"}),
                              (200, {"Origin": "https://proxy.example.org", "Sec-Fetch-Site": "same-origin"})):
            response = self.ask(code, "PUT", "/v1/notes/n", "value=1", secret=None, headers=basic | headers)
            self.assertNotIn("Access-Control-Allow-Origin", response.headers)

    def test_a_bearer_token_excuses_another_origin_only_for_a_page_without_tls(self):
        self.start()
        for code, origin in ((200, "http://proxy.example.org"), (403, "https://example.org"), (403, "null")):
            self.ask(code, "PUT", "/v1/notes/n", "value=1", headers={"Origin": origin})

    def test_failed_logins_are_limited_without_locking_out_valid_tokens(self):
        node = self.start()
        codes = [request(self.port, "GET", "/v1/status", secret=f"guess-{i}").code for i in range(22)]
        self.assertEqual(codes[:10], [401] * 10)
        self.assertIn(429, codes)
        self.ask(200, "GET", "/v1/status")
        node.wait_log("failed login from 127.0.0.1")
        self.assertNotIn("guess", node.log())

    def test_a_failed_login_from_a_link_local_address_is_logged(self):
        net = Net(1)
        self.addCleanup(net.close)
        net.hosts[0].ip("address", "add", "fe80::1/64", "dev", "net0", "nodad")
        with net.hosts[0].namespace:
            port = free_port()
            settings = api_settings(port, "plain-http = yes").replace("127.0.0.1", "[::]")
            node = self.node(workers=1, scripts=settings).start()

            def code(secret):
                connection = http.client.HTTPConnection("fe80::1%net0", port, timeout=seconds(60))
                with contextlib.closing(connection), contextlib.suppress(ConnectionError):
                    send(connection, "GET", "/v1/status", secret=secret)
                    return receive(connection).code
            eventually(lambda: code(ADMIN) == 200, 20, "the HTTP API serves")
            self.assertEqual(code("wrong"), 401)
        node.wait_log("failed login from fe80::1")


class Process(ApiTest):
    def test_it_has_a_stricter_sandbox_than_a_worker_and_only_the_logger_s_shared_memory(self):
        node = self.start()

        def shared(pid):
            with open(f"/proc/{pid}/maps", encoding="utf-8") as file:
                return len(re.findall(r" rw-s .*/dev/zero", file.read()))
        self.assertGreater(shared(node.master.pid), 5)
        self.assertLessEqual(shared(self.api_pid()), 1)
        if "system call filter is disabled" not in node.log():
            api, worker = (int(run("grep", "Seccomp_filters", f"/proc/{pid}/status").stdout.split()[1])
                           for pid in (self.api_pid(), node.workers(1)[0]))
            self.assertEqual(api, worker + 1)

    def test_idle_and_slow_connections_beyond_the_limit_are_evicted(self):
        raise_descriptor_limit(2000)
        node = self.start()
        with contextlib.ExitStack() as stack:
            idle = [stack.enter_context(socket.create_connection(("127.0.0.1", self.port), seconds(60)))
                    for _ in range(1100)]
            idle[0].sendall(b"PUT /v1/notes/n HTTP/1.1\r\nContent-Length: 10\r\n\r\nv")
            self.ask(200, "GET", "/v1/status")
            for _ in range(200):
                stack.enter_context(socket.create_connection(("127.0.0.1", self.port), seconds(60)))
            self.ask(200, "POST", "/v1/counters/n", key="1")
            self.assertEqual(call(node, "count", ["n"]).number, 2)
            idle[0].settimeout(1)
            with contextlib.suppress(ConnectionResetError):
                self.assertEqual(idle[0].recv(1), b"")

    def test_idle_connections_are_evicted_under_a_low_open_file_limit(self):
        node, old = self.start(), self.api_pid()
        resource.prlimit(node.master.pid, resource.RLIMIT_NOFILE, (256, 256))
        os.kill(old, signal.SIGTERM)
        self.api_pid(other_than=old)
        wait_serving(self.port)

        def served_before_the_idle_timeout():
            with contextlib.ExitStack() as stack, contextlib.suppress(ConnectionError):
                idle = [stack.enter_context(socket.create_connection(("127.0.0.1", self.port), seconds(60)))
                        for _ in range(300)]
                self.ask(200, "GET", "/v1/status")
                # Without eviction, that request is served only when the first 240 or so have timed out.
                idle[150].sendall(b"GET / HTTP/1.0\r\n\r\n")
                return idle[150].recv(4) == b"HTTP"
        eventually(served_before_the_idle_timeout, 60, "idle connections are evicted")

    def test_a_crash_shows_in_the_metrics(self):
        port = free_port()
        self.start(f"[metrics]\nlisten = 127.0.0.1:{port}")

        def starts():
            return int(re.search(r'starts_total{process="api"} (\d+)', request(port, "GET", "/metrics").text)[1])
        before = starts()
        os.kill(self.api_pid(), signal.SIGKILL)
        eventually(lambda: starts() > before, 20, "the restart is counted")

    def send_to_stopped_state_process(self, method, path):
        """Stops the state process. Returns its pid, and a connection whose request is waiting in its socket."""
        def unread():
            sockets = run("ss", "-xpH").stdout
            return re.search(rf"(?m)^u_str +ESTAB +[1-9]\d* +\d+ +ipc/api .*pid={state},", sockets)
        state, connection = self.server.state_pid(), connect(self.port)
        self.addCleanup(connection.close)
        os.kill(state, signal.SIGSTOP)
        eventually(lambda: run("ps", "-o", "stat=", "-p", str(state)).stdout.startswith("T"), 10, "it has stopped")
        send(connection, method, path, key="1")
        eventually(unread, 10, "the request reaches the state process")
        return state, connection

    def test_requests_that_overflow_the_send_buffer_each_get_their_own_response(self):
        state = self.start().state_pid()
        os.kill(state, signal.SIGSTOP)
        pairs = [(connect(self.port), connect(self.port)) for _ in range(100)]
        for amount, (large, small) in enumerate(pairs, 1):
            self.addCleanup(large.close)
            self.addCleanup(small.close)
            send(large, "PUT", "/v1/notes/large", {"value": "x" * 60000, "wait": 50000})
            send(small, "POST", f"/v1/counters/c{amount}", {"by": amount, "wait": 50000}, key=f"k{amount}")
            self.ask(200, "HEAD", "/v1/openapi.json")  # This lets the API process keep up.
        os.kill(state, signal.SIGCONT)
        self.assertEqual([(receive(large).code, receive(small).json["total"]) for large, small in pairs],
                         [(400, amount) for amount in range(1, 101)])

    def test_a_lost_write_is_unknown_and_a_lost_read_is_unavailable(self):
        self.start()
        for method, code, status in (("POST", 504, "UNKNOWN"), ("GET", 503, "UNAVAILABLE")):
            state, connection = self.send_to_stopped_state_process(method, "/v1/counters/n")
            old = self.api_pid()
            os.kill(state, signal.SIGKILL)
            response = receive(connection)
            self.assertEqual((response.code, response.json["tally_status"]), (code, status))
            self.responses.append((method, "/v1/counters/n", response))
            self.api_pid(other_than=old)
            wait_serving(self.port)
        self.assertEqual(self.ask(200, "POST", "/v1/counters/n", key="1").json["total"], 1)
        self.assertNotRegex(self.server.log(), r"api \(pid")
        self.assert_described()

    def test_a_listing_that_waits_for_another_gets_a_response_if_the_state_process_dies(self):
        self.start()
        state, sent = self.send_to_stopped_state_process("GET", "/v1/counters")
        queued = connect(self.port)
        self.addCleanup(queued.close)
        send(queued, "GET", "/v1/counters")
        for _ in range(2):  # After two round trips, the API process has read the second listing.
            self.ask(200, "HEAD", "/v1/openapi.json")
        os.kill(state, signal.SIGKILL)
        self.assertEqual([receive(connection).code for connection in (sent, queued)], [503, 503])

    def test_a_stalled_state_process_gives_unknown_and_then_unavailable(self):
        node = self.start()
        state, connection = self.send_to_stopped_state_process("POST", "/v1/counters/n?wait=100")
        self.assertEqual(receive(connection).code, 504)

        def refused():
            with contextlib.suppress(ConnectionError):
                return request(self.port, "POST", "/v1/counters/never", key="1")
        response = eventually(refused)
        self.assertEqual((response.code, response.headers["Retry-After"]), (503, "1"))
        os.kill(state, signal.SIGCONT)
        wait_serving(self.port)
        self.assertEqual(self.ask(200, "POST", "/v1/counters/n", key="1").json["total"], 1)
        self.assertEqual(node.total("never"), 0)

    def test_a_reload_lets_a_request_in_progress_finish(self):
        node = self.start()
        state, connection = self.send_to_stopped_state_process("POST", "/v1/counters/n")
        node.master.send_signal(signal.SIGHUP)
        node.wait_log("reloaded")
        os.kill(state, signal.SIGCONT)
        # On an overloaded machine, the process may give up first. It must respond in any case.
        self.assertIn(receive(connection).code, (200, 504))
        node.stop()

    def test_a_reload_waits_for_a_body_that_arrives_late_but_not_for_ever(self):
        node, old = self.start(), self.api_pid()
        late, stalled = connect(self.port), connect(self.port)
        for connection in (late, stalled):
            self.addCleanup(connection.close)
            send(connection, "PUT", "/v1/notes/n", headers={"Content-Length": "7", "Expect": "100-continue"})
            self.assertEqual(connection.sock.recv(25, socket.MSG_WAITALL), b"HTTP/1.1 100 Continue\r\n\r\n")
        begun = time.monotonic()
        node.master.send_signal(signal.SIGHUP)
        node.wait_log("reloaded")
        time.sleep(1)  # An idle connection is closed after 0.2 s.
        try:
            late.send(b"value=1")
            self.assertIn(receive(late).code, (200, 503, 504))
        except ConnectionError:
            self.assertGreaterEqual(time.monotonic() - begun, 5, "the connection was closed before the deadline")
        self.api_pid(other_than=old)


class Settings(ApiTest):
    def test_a_node_whose_tls_key_is_missing_serves_calls_and_disconnects_clients(self):
        cert, key = make_certificate(self.folder)
        os.rename(key, f"{key}.moved")
        port = free_port()
        node = self.node(workers=1, scripts=api_settings(port, f"cert = {cert}\nkey = {key}")).start()
        self.assertEqual(call(node, "count", ["n"]).number, 1)
        node.wait_log("cannot serve the HTTP API")
        eventually(lambda: "HTTP API process" in node.ctl("status", check=False).stdout, 20, "status reports it")
        with self.assertRaises((ConnectionError, ssl.SSLError)):
            request(port, "GET", "/", tls=ssl.create_default_context(cafile=cert))
        os.rename(f"{key}.moved", key)
        wait_serving(port, ssl.create_default_context(cafile=cert))

    def test_tls_with_a_renewed_certificate_and_a_broken_one(self):
        cert, key = make_certificate(self.folder)
        settings = f"cert = {cert}\nkey = {key}"
        node = self.start(settings, ssl.create_default_context(cafile=cert))
        self.ask(200, "POST", "/v1/counters/n", key="1")
        with self.assertRaises((OSError, http.client.HTTPException)):
            request(self.port, "GET", "/v1/status")
        new_cert, new_key = make_certificate(self.folder, "new")
        shutil.copy(new_cert, cert)
        node.master.send_signal(signal.SIGHUP)
        node.wait_log(r"(?s)cert = .*private key.*the old configuration stays in force")
        self.ask(200, "GET", "/v1/status")
        shutil.copy(new_key, key)
        self.tls = ssl.create_default_context(cafile=new_cert)
        self.reload(settings)
        self.assertEqual(self.ask(200, "POST", "/v1/counters/n", key="2").json["number"], 2)
        self.assertNotRegex(node.log(), r"api \(pid")
        self.assertIs(json.loads(node.ctl("--json", "status", check=False).stdout)["calls"]["api_failing"], False)

    def test_a_reload_enables_and_disables_the_api(self):
        node, port = self.node(workers=1).start(), free_port()
        self.assertEqual(node.pids("api"), [])
        node.write_conf(workers=1, scripts=api_settings(port))
        node.master.send_signal(signal.SIGHUP)
        wait_serving(port)
        node.write_conf(workers=1)
        node.master.send_signal(signal.SIGHUP)
        eventually(lambda: not node.pids("api"), 20, "the API process ends")
        self.assertRaises(ConnectionRefusedError, request, port, "GET", "/")

    def test_unsafe_or_invalid_settings_are_refused(self):
        node, port = self.node(), free_port()
        for lines, error in ((f"[api]\nlisten = 0.0.0.0:{port}", "unencrypted"),
                             (f"[api]\nlisten = 0.0.0.0:{port}\nplain-http = yes", None),
                             (f"[api]\nlisten = 127.0.0.1:{node.port}", "already uses this port"),
                             ("[api]\ncert = a.pem", "both cert and key"),
                             (api_settings(port, "cert = a.pem\nkey = a.key"), "No such file"),
                             ("[token a]\nread = *", "has no hash"),
                             ("[token a]\nhash = tally_secret", "not the secret"),
                             (token("a", read="a*b"), "expected names"), (token("a", admin="*"), "no setting named"),
                             (token("a", read="*") * 2, "already defined"),
                             (token("a", read="*") + token("a").replace("[token a", "[token b"), "already used"),
                             ("".join(token(f"t{i}", read="*") for i in range(65)), "more than 64 tokens"),
                             (token("a") + "read = a b c\n" * 171, "more than 512")):
            node.write_conf(scripts=lines)
            done = run(TALLYD, "-n", "-c", node.conf, check=False)
            self.assertEqual(done.returncode, 2 if error else 0, done.stderr)
            self.assertIn(error or "", done.stderr)
            self.assertNotIn("tally_secret", done.stderr)

    def test_the_examples_print_what_the_page_shows(self):
        if not shutil.which("php"):
            self.skipTest("php is not installed: sh deploy/setup.sh --tests")
        made = run(TALLYCTL, "token", "crm")
        secret = re.search(r"tally_\w+", made.stderr)[0]
        self.assertNotIn(secret, made.stdout)
        cert, key = make_certificate(self.folder)
        blocks = blocks_of("deploy/docs/http-api.md")
        rights = re.search(r"(?ms)^count = .*", next(block.text for block in blocks if block.kind == "ini"))[0]
        self.start(f"cert = {cert}\nkey = {key}\n{made.stdout}{rights}", ssl.create_default_context(cafile=cert),
                   node="country = 49")
        with open(os.path.join(self.folder, "blacklist.txt"), "w", encoding="utf-8") as file:
            file.write("".join(f"+4930555{i:04}\n" for i in range(600)))
        env = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", "TALLY": f"https://127.0.0.1:{self.port}",
               "TOKEN": secret, "CURL_CA_BUNDLE": cert, "SSL_CERT_FILE": cert, "no_proxy": "*"}
        commands, outputs = {"sh": ["sh", "-e"], "php": ["php", "-n"], "python": ["python3"]}, []
        for block, following in zip(blocks, blocks[1:]):
            if block.kind in commands:
                done = subprocess.run(commands[block.kind], input=block.text, capture_output=True, text=True, env=env,
                                      cwd=self.folder, timeout=seconds(60), check=False)
                self.assertEqual((done.returncode, following.kind), (0, "text"), f"{block}{done.stdout}{done.stderr}")
                self.assertRegex(done.stdout.rstrip("\n") + "\n", f"^{pattern(following.text)}$")
                outputs.append(block.kind)
        self.assertEqual(set(outputs), set(commands))

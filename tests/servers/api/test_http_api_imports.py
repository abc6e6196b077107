"""Tests POST /v1/imports: its plans, its limits, and the processes that parse the files."""

import calendar
import json
import os
import random
import re
import select
import signal
import socket
import ssl
import subprocess
import time
from unittest import mock

import pytest

from support import list_corpus
from support.harness import TALLYCTL, eventually, run, seconds
from support.http_api import ADMIN, ApiTest, connect, make_certificate, receive, request, send, token

PATH, NUMBER = "/v1/imports/crm", "+49301234567\n"
BODY_MAX = 96 << 20


class ImportTest(ApiTest):
    def plan(self, content, query="", **options):
        return self.ask(200, "POST", f"{PATH}?{query}", content, **options).json

    def values(self, name):
        return {note["of"]: note["value"] for note in self.ask(200, "GET", f"/v1/notes?name={name}").json["notes"]}

    def store(self, name, plan):
        if plan.get("notes"):
            self.ask(200, "POST", f"/v1/notes/{name}",
                     {"notes": [{"of": note["of"], "value": note["value"]} for note in plan["notes"]]})
        return self.values(name)


class Plans(ImportTest):
    def test_a_plan_stores_the_same_notes_as_tallyctl(self):
        node = self.start(node=list_corpus.COUNTRY)
        for i, case in enumerate(list_corpus.corpus()):
            with self.subTest(case.label):
                done = subprocess.run([TALLYCTL, "-c", node.conf, "notes", f"ctl{i}", "--import", "-", "--yes"],
                                      input=case.content, capture_output=True, timeout=120, check=False)
                plan = self.plan(case.content)
                stored = self.store(f"web{i}", plan)
                self.assertEqual(stored, self.values(f"ctl{i}"))
                self.assertEqual(done.returncode, int("refusal" in plan or bool(plan["errors"])), done.stderr)
                if case.plain or done.returncode == 0:
                    self.assertEqual((done.returncode, stored), (0, case.notes))
                else:
                    self.assertLessEqual(stored.items(), case.notes.items())

    def test_an_export_is_stored_as_previewed_and_no_value_is_altered(self):
        self.start(node="country = 1")
        plan = self.plan("note,of,value\na,+4792345678,Oslo\na,2125550100,NY\na,201,'M\\xfcller\nb,1,1\n", "from=a")
        self.assertEqual(self.store("crm", plan), {"+4792345678": "Oslo", "12125550100": "NY"})
        self.assertEqual([note["key"] for note in plan["notes"]], ["+4792345678", "12125550100"])
        self.assertEqual((plan["lists"], [error["line"] for error in plan["errors"]]), (["a", "b"], [4]))

    def test_numbers_match_callers_or_are_pointed_out(self):
        self.start()
        for i, key in enumerate(("212-555-*", "(212) 555-*", "1 212-*", "1 (212) 555-*", "+1.212*", "1-212-555-0100")):
            self.store(f"list{i}", self.plan(key, "prepend=none"))
            self.ask(200, "GET", f"/v1/notes/list{i}/{'+1' if key[0] in '+1' else ''}2125550100?match=prefix")
        for key in ("900-*", "06-12*", "49-900*", "212.555*", "9123-4567"):
            with self.subTest(key):
                findings = self.plan(f"030 1234567\n030 1234568\n{key}")["findings"]
                self.assertEqual(findings.pop()["kind"], "national")  # The node has no country.
                self.assertEqual([each["examples"] for each in findings], [[{"line": 3, "text": key}]])

    def test_a_client_of_the_last_release_finds_its_members(self):
        self.start()
        self.assertIs(self.plan(NUMBER)["assumed_encoding"], False)
        question = self.plan("212,Manhattan")["question"]
        self.assertIn("notes", self.plan("212,Manhattan", f"{question['option']}={question['answers'][0]}"))
        self.assertNotIn("question", self.plan("<html><body>Not found</body></html>"))
        self.assert_described()

    def test_a_question_has_its_choices_and_the_keys_that_could_answer_it(self):
        self.start()
        content = "Account Number,Name,Line\n100234,Anna,+49305550101\n"
        plan = self.plan(content)
        self.assertEqual(plan["refusal"]["choices"], [{"option": "key-column", "value": each} for each in "13"])
        self.assertEqual(("notes" in plan, "100234" in plan["stored_keys"]), (False, True))
        plan = self.plan('{"of":"100234","value":"a"}\n' + content, "stored=1")
        self.assertEqual([note["of"] for note in plan["notes"]], ["100234"])
        self.assertIn({"option": "keys", "value": "as-is"}, plan["reading"])
        self.assertNotIn("depends_on_stored", self.plan(NUMBER))
        self.assert_described()

    def test_times_are_in_the_node_s_zone(self):
        with mock.patch.dict(os.environ, TZ="Asia/Tokyo"):
            self.start()
        year = time.gmtime().tm_year + 2
        for query, hour in (("utc=false", 3), ("utc=true", 12)):
            note, = self.plan(f"key,value,until\n201,a,{year}-01-01 12:00\n", query)["notes"]
            self.assertEqual(note["ends_ms"], calendar.timegm((year, 1, 1, hour, 0, 0)) * 1000)


@pytest.mark.sanitized
class Requests(ImportTest):
    def begin(self, content):
        connection = connect(self.port)
        self.addCleanup(connection.close)
        send(connection, "POST", PATH, content)
        return connection

    def test_a_plan_depends_only_on_the_request(self):
        self.start(token("blind", write="crm"))
        before = self.plan(NUMBER, "replace=true", secret="secret-of-blind")
        self.ask(200, "PUT", "/v1/notes/crm/49405550100", {"value": "private"})
        self.assertEqual(self.plan(NUMBER, "replace=true", secret="secret-of-blind"), before)
        note, = self.ask(200, "GET", "/v1/notes").json["notes"]
        body = f"{json.dumps(note)}\n{NUMBER}"
        self.assertEqual(self.plan(body, "replace=true&stored=1")["delete_after"], ["49405550100"])
        self.assertEqual(self.plan(body, "replace=false&stored=1")["delete_after"], [])
        damaged = self.plan(f"{body}4.93E+11\n", "replace=true&stored=1")
        self.assertEqual((damaged["delete_after"], damaged["findings"][0]["kind"]), ([], "damaged"))
        self.assertIn("stored note 2", self.plan(body, "stored=2")["refusal"]["message"])
        self.assertIn("refusal", self.plan(""))
        for query in ("colour=red", "limit=1", "replace=maybe", "stored=-1", "max-delete=1", "from=a%20b", "prepend=x"):
            self.ask(400, "POST", f"{PATH}?{query}", NUMBER)
        self.assert_described()

    def test_every_damaged_body_gets_a_plan_or_a_refusal(self):
        self.start()
        draw = random.Random(1)
        for case in draw.sample(list(list_corpus.corpus()), 40):
            body = b'{"of":"1","value":"a"}\n' + case.content
            plan = self.plan(bytes(draw.choice(b'\n",;\\\xff') if draw.random() < 0.02 else byte for byte in body),
                             "stored=1&replace=1")
            self.assertNotEqual("refusal" in plan, "notes" in plan)

    def test_a_large_body_is_accepted_only_after_the_token_check(self):
        cert, key = make_certificate(self.folder)
        self.start(f"cert = {cert}\nkey = {key}\n" + token("reader", read="*"), ssl.create_default_context(cafile=cert))
        for code, secret, length in ((401, None, BODY_MAX), (401, "wrong", BODY_MAX),
                                     (403, "secret-of-reader", BODY_MAX), (413, ADMIN, 2 * BODY_MAX)):
            self.ask(code, "POST", PATH, secret=secret, headers={"Content-Length": str(length)})
        chunks = (f"+4930{1000000 + i},{'x' * 250}\n".encode() for i in range(5000))
        self.assertEqual(len(self.plan(chunks)["notes"]), 5000)
        self.ask(413, "POST", PATH, iter([bytes(1 << 20)] * (BODY_MAX >> 20) + [b"x"]))

    def test_waiting_imports_are_bounded_and_delay_no_other_request(self):
        node = self.start()
        self.plan(NUMBER)
        launcher, = node.pids("import launcher")
        os.kill(launcher, signal.SIGSTOP)
        connections = [self.begin(NUMBER) for _ in range(4)]
        refused = select.select([each.sock for each in connections], [], [], seconds(30))[0]
        self.assertEqual(len(refused), 1)
        self.ask(200, "PUT", "/v1/notes/night", {"value": "on"})
        os.kill(launcher, signal.SIGCONT)
        self.assertEqual(sorted(receive(each).code for each in connections), [200, 200, 200, 503])

    def test_a_client_that_shuts_down_its_sending_side_gets_its_plan(self):
        node = self.start()
        self.plan(NUMBER)
        launcher, = node.pids("import launcher")
        os.kill(launcher, signal.SIGSTOP)
        connection = self.begin(NUMBER)
        connection.sock.shutdown(socket.SHUT_WR)
        self.ask(200, "PUT", "/v1/notes/night", {"value": "on"})  # The API process has now seen the shutdown.
        os.kill(launcher, signal.SIGCONT)
        self.assertEqual(receive(connection).code, 200)

    def test_the_death_of_a_job_or_of_the_launcher_costs_only_an_import(self):
        node = self.start()
        api, state = self.api_pid(), node.state_pid()
        launcher, = eventually(lambda: node.pids("import launcher"), 20, "the launcher runs")
        os.kill(launcher, signal.SIGSTOP)
        connection = self.begin(NUMBER * 2_000_000)
        eventually(lambda: re.search(rf"(?m)^u_seq +ESTAB +\d+ +[1-9].*pid={api},", run("ss", "-xpH").stdout), 30,
                   "the job is queued for the launcher")
        # The input exceeds the socket's buffer, so the job cannot finish while the API process is stopped.
        os.kill(api, signal.SIGSTOP)
        os.kill(launcher, signal.SIGCONT)
        os.kill(eventually(lambda: node.pids("import job"), 30, "the job runs")[0], signal.SIGKILL)
        os.kill(api, signal.SIGCONT)
        self.assertEqual(receive(connection).code, 503)
        self.plan(NUMBER)
        self.assertEqual(self.api_pid(), api)

        os.kill(node.pids("import launcher")[0], signal.SIGKILL)
        self.ask(200, "PUT", "/v1/notes/night", {"value": "on"})
        eventually(lambda: request(self.port, "POST", PATH, NUMBER).code == 200, 30, "imports work again")
        self.assertEqual(node.state_pid(), state)

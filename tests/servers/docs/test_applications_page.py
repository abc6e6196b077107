"""applications.md shows the code of deploy/examples, and that code copes with lost responses."""

import glob
import io
import json
import os
import re
import runpy
import socket
import unittest
from types import SimpleNamespace

from support.documents import links, text_of
from support.example_programs import EXAMPLES, PAGE, start_example
from support.harness import AGICALL, ServerTest, run
from support.page import blocks_of

tally = SimpleNamespace(**runpy.run_path(os.path.join(EXAMPLES, "tally.py")))


class LossyNode(tally.Node):
    """Loses the first response to each write, and calls meanwhile() before the retry."""

    def __init__(self, path, meanwhile):
        super().__init__(path)
        self.meanwhile, self.seen = meanwhile, {None}

    def _send(self, request):
        response = super()._send(request)
        if request.get("id") in self.seen:
            return response
        self.seen.add(request["id"])
        self.meanwhile()
        return {"status": "UNKNOWN", "error": "the response was lost"}


class Page(unittest.TestCase):
    def test_it_links_every_example_and_quotes_them_exactly(self):
        files = [f"deploy/examples/{name}" for name in glob.glob("*.*", root_dir=EXAMPLES)]
        self.assertLessEqual(set(files), {path for path, _ in links(PAGE)})
        for block in blocks_of(PAGE):
            if block.kind != "lua":  # tests/asterisk runs that one.
                self.assertIn(block.text, "".join(map(text_of, files)))


class Calls(unittest.TestCase):
    def call(self, caller_id, responses=""):
        return tally.Call(io.BytesIO(f"agi_callerid: {caller_id}\n\n{responses}".encode()), io.BytesIO())

    def test_a_withheld_number_is_empty(self):
        for number in "unknown", "anonymous", "0000000000", "+266696687", "201&PJSIP/1":
            self.assertEqual(self.call(number).caller, "")
        self.assertEqual(self.call("+4930555").caller, "+4930555")

    def test_variables_and_keys_are_returned_and_a_missing_sound_is_logged(self):
        call = self.call("201", "200 result=1 (Jo (desk))\n200 result=0\n200 result=07 (timeout)\n200 result=-1\n")
        self.assertEqual([call.get("name"), call.get("unset"), call.run("GET DATA", "beep")], ["Jo (desk)", "", "07"])
        with self.assertLogs() as logs, self.assertRaises(tally.Hangup):
            call.play("my-typo")
        self.assertIn("my-typo", logs.output[0])


class Programs(ServerTest):
    def setUp(self):
        super().setUp()
        self.server = self.node(scripts="").start()
        self.client = tally.Node(os.path.join(self.server.state, "ipc", "control"))

    def agicall(self, port, *options, path=""):
        return run(AGICALL, *options, f"agi://127.0.0.1:{port}/{path}", check=False).stdout

    def test_each_request_of_the_table_returns_its_members(self):
        rows = re.findall(r"(?m)^\| `(\{.*\})` \| `(\w+)`", text_of(PAGE))
        self.assertGreater(len(rows), 5)
        for request, member in rows:
            self.assertEqual(self.client.request(json.loads(request)).keys() & {member, "error"}, {member})
        self.assertNotIn("total", self.client.request({"do": "get", "name": "unused"}))

    def test_calls_with_the_same_uniqueid_get_their_own_numbers(self):
        ports = [start_example(self, name, self.server) for name in ("caller_number.c", "caller_number.py")]
        for number, port in enumerate(ports * 2, 1):
            self.assertRegex(self.agicall(port, "--uniqueid", "1800000000.1"), f'SAY NUMBER "?{number}')
        self.server.ctl("close", "--all", "visitors")
        for port in ports:
            self.assertIn("please-try-call-later", self.agicall(port))

    def test_an_update_whose_response_is_lost_is_applied_once(self):
        def add(record):
            record["sum"] = record.get("sum", 0) + 1

        def crash_and_compete():
            self.server.kill()
            self.server.start()
            self.client.update("record", "a", add)
        self.assertEqual(LossyNode(self.client.path, crash_and_compete).update("record", "a", add)["sum"], 1)
        self.assertEqual(self.client.update("record", "a", add)["sum"], 3)

    def test_a_retry_that_gives_a_seat_back_spares_its_next_owner(self):
        self.client.replace("seat", "row-7", "", "201")
        lossy = LossyNode(self.client.path, lambda: self.client.replace("seat", "row-7", "", "202"))
        self.assertTrue(lossy.replace("seat", "row-7", "201", ""))
        self.assertEqual(self.client.request({"do": "recall", "name": "seat", "of": "row-7"})["value"], "202")

    def test_a_record_expires_and_must_be_changed_in_place(self):
        self.client.update("record", "a", dict.clear, ttl="1d")
        with self.assertRaisesRegex(TypeError, "in place"):
            self.client.update("record", "a", lambda record: {**record, "lost": 1})
        self.assertGreater(self.client.request({"do": "notes", "name": "record"})["notes"][0]["ends_ms"], 0)

    def test_a_record_that_is_too_long_is_refused(self):
        with self.assertRaisesRegex(tally.Failed, "255"):
            self.client.update("record", "a", lambda record: record.update(text=255 * "x"))

    def test_a_customer_whose_agent_hung_up_returns_after_the_lease(self):
        port = start_example(self, "callbacks.py", self.server)
        self.agicall(port, "--callerid", "0305550100", path="add")
        with socket.create_connection(("127.0.0.1", port)) as agent, agent.makefile() as commands:
            agent.sendall(b"agi_network_script: take\n\n200 result=0\nHANGUP\n")
            self.assertIn("SET VARIABLE", commands.read())
        self.assertIn("vm-nomore", self.agicall(port, path="take"))
        note, = self.client.request({"do": "notes", "name": "callback"})["notes"]
        expired = re.sub(r"(?<=until )\d+", lambda end: str(int(end[0]) - 300), note["value"])
        self.assertTrue(self.client.replace("callback", note["of"], note["value"], expired))
        self.assertIn('"customer" "0305550100"', self.agicall(port, path="take"))

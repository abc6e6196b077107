"""Tests that tallyctl refuses a running node that is older than 0.12.0. A stand-in plays that node."""

import fcntl
import json
import os
import socketserver
import struct
import threading

from support.harness import TALLYCTL, ServerTest, run

GREETING_SIZE, HEADER_SIZE, ID_SIZE = 8, 9, 4
REP_GREETING = b"\0SP\0\0\x31\0\0"
ADVICE = "Read /usr/share/doc/tally/upgrades.md, and restart the node with this version: systemctl restart tally\n"


class Connection(socketserver.StreamRequestHandler):
    def handle(self):
        if len(self.rfile.read(GREETING_SIZE)) < GREETING_SIZE or self.server.version is None:
            return
        self.wfile.write(REP_GREETING)
        while header := self.rfile.read(HEADER_SIZE):
            body = self.rfile.read(struct.unpack(">xQ", header)[0])
            self.server.requests.append(json.loads(body[ID_SIZE:])["do"])
            response = body[:ID_SIZE] + json.dumps({"running": True, "version": self.server.version}).encode()
            self.wfile.write(struct.pack(">BQ", 1, len(response)) + response)


class OldNode(ServerTest):
    def start_stand_in(self, version):
        """Returns the list of the requests that it gets. Without a version, it closes connections at the greeting."""
        self.state = os.path.join(self.folder, "state")
        os.makedirs(os.path.join(self.state, "ipc"))
        with open(os.path.join(self.state, "FORMAT"), "w", encoding="ascii") as file:
            file.write("tally state 1\n")
        lock = self.enterContext(open(os.path.join(self.state, "lock"), "w", encoding="ascii"))
        fcntl.flock(lock, fcntl.LOCK_EX)
        print(os.getpid(), file=lock, flush=True)
        server = self.enterContext(socketserver.UnixStreamServer(os.path.join(self.state, "ipc/control"), Connection))
        server.version, server.requests = version, []
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return server.requests

    def ctl(self, words):
        return run(TALLYCTL, "-d", self.state, *words.split(), check=False)

    def test_an_old_node_gets_no_request_but_one_for_its_version(self):
        requests = self.start_stand_in("0.9.0")  # As text, this would sort after 0.12.0.
        for words in ("status", "--json peers", "doctor", "get hits", "count hits", "add hits 1 --reason test",
                      "set minutes 1 --of 302 --per none --reason test", "remember night=on", "unlock 302",
                      "credit 302 --minutes 10", "when hits 5 -- true", "watch", "gaps", "cluster remove n2"):
            with self.subTest(words):
                requests.clear()
                done = self.ctl(words)
                self.assertEqual((done.returncode, done.stdout, requests), (1, "", ["status"]))
                self.assertEqual(done.stderr, "tallyctl: the running node has version 0.9.0, but this tallyctl needs "
                                              "0.12.0 or later, so nothing was done. " + ADVICE)

    def test_commands_that_need_no_node_still_work(self):
        self.start_stand_in("0.11.0")
        self.assertEqual(self.ctl("status").returncode, 1)
        for words in "version", "token desk":
            self.assertEqual(self.ctl(words).returncode, 0, words)

    def test_the_last_release_is_accepted_and_asked_for_its_version_once(self):
        requests = self.start_stand_in("0.12.0")
        self.assertEqual(self.ctl("retire a b").returncode, 0)
        self.assertEqual((requests[0], requests.count("status"), requests.count("retire")), ("status", 1, 2))

    def test_a_node_that_closes_connections_at_the_greeting_may_be_too_old(self):
        self.start_stand_in(None)
        done = self.ctl("counters")
        self.assertEqual(done.returncode, 3)
        self.assertIn("closes every connection", done.stderr)
        self.assertIn(ADVICE, done.stderr)

"""Tests the node's overview page over plain HTTP: its JSON, event stream and headers, and which requests it rejects."""

import contextlib
import http.client
import json
import os
import random
import signal
import socket
import time

import pytest

from support.harness import (ServerTest, alone, assert_latency, call, eventually, free_port, memory_kib, open_files,
                             raise_descriptor_limit, seconds, trickling)
from support.load import Load

pytestmark = pytest.mark.sanitized


class Web(ServerTest):
    def start_node(self, counters="song-*", **settings):
        self.port = free_port()
        return self.node(log=f"[web]\nlisten = 127.0.0.1:{self.port}\ncounters = {counters}\n", **settings).start()

    def get(self, path="/api/now", method="GET", host=None):
        """Makes one HTTP request and returns (status, headers, body)."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=seconds(10))
        try:
            connection.request(method, path, headers={"Host": host} if host is not None else {})
            response = connection.getresponse()
            return response.status, response.headers, response.read().decode()
        finally:
            connection.close()

    def now(self):
        """Returns the JSON from /api/now, or {} if it is not being served."""
        try:
            status, _, body = self.get()
        except OSError:
            return {}
        return json.loads(body) if status == 200 else {}

    def totals(self):
        return {counter["name"]: counter["total"] for counter in self.now().get("counters", [])}

    def stream(self, receive_bytes=0):
        """Returns a socket that has requested /api/events. A nonzero `receive_bytes` sets its receive buffer size."""
        sock = socket.socket()
        self.addCleanup(sock.close)
        if receive_bytes:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
        sock.settimeout(seconds(20))
        sock.connect(("127.0.0.1", self.port))
        sock.sendall(b"GET /api/events HTTP/1.1\r\nHost: localhost\r\n\r\n")
        return sock

    def test_only_the_configured_counters_are_shown(self):
        node = self.start_node("vote song-*")
        for name in ("song-1", "song-2", "song-2", "secret"):
            call(node, "count", [name])
        eventually(lambda: self.totals() == {"vote": 0, "song-1": 1, "song-2": 2}, 10, "the totals are shown")
        shown = self.now()
        self.assertEqual((shown["node"], shown["verdict"], shown["numbers"]), ("test", "ok", "FINAL"))
        self.assertGreaterEqual(sum(calls or 0 for calls in shown["calls"]["hour"]), 3)
        self.assertNotIn("secret", self.get()[2])

    def test_a_reload_changes_the_counters_and_the_port_or_disables_the_page(self):
        node = self.start_node("")
        call(node, "count", ["secret"])
        eventually(lambda: self.now().get("counters") == [], 10, "no counter is shown")
        for address, counters in ((self.port, "secret"), (free_port(), "secret")):
            self.port = address
            self.reload(node, f"listen = 127.0.0.1:{address}\ncounters = {counters}")
            eventually(lambda: self.totals() == {"secret": 1}, 10, "it is shown")
        self.reload(node, "")
        eventually(lambda: not node.pids("web"), 10, "nothing serves the page")
        self.assertEqual(self.now(), {})
        self.assertNotIn("web (pid", node.log(), "no process ended unasked")

    def reload(self, node, lines):
        node.write_conf(log=f"[web]\n{lines}\n")
        offset = len(node.log())
        node.master.send_signal(signal.SIGHUP)
        node.wait_log("is in force", 20, offset)

    def test_the_event_stream_reports_each_change(self):
        node = self.start_node()
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=seconds(20))
        self.addCleanup(connection.close)
        connection.request("GET", "/api/events")
        response = connection.getresponse()
        self.assertEqual(response.headers["Content-Type"], "text/event-stream")
        for number in (1, 2):
            call(node, "count", ["song-1"])
            while True:
                line = response.readline().decode()
                if not line.strip():
                    continue
                self.assertTrue(line.startswith("data: "), line)
                if json.loads(line[6:])["counters"] == [{"name": "song-1", "total": number}]:
                    break

    def test_security_headers_forbid_third_party_scripts(self):
        self.start_node()
        eventually(self.now, 10, "it is served")
        for path, kind in (("/", "text/html"), ("/page.js", "text/javascript"), ("/page.css", "text/css"),
                           ("/api/now", "application/json"), ("/nothing", "text/plain")):
            _, headers, _ = self.get(path)
            self.assertEqual(headers["Content-Type"].split(";")[0], kind)
            self.assertIn("default-src 'none'; script-src 'self';", headers["Content-Security-Policy"])
            self.assertNotIn("unsafe", headers["Content-Security-Policy"])
            self.assertEqual(headers["X-Content-Type-Options"], "nosniff")
            self.assertEqual(headers["Referrer-Policy"], "no-referrer")

    def test_invalid_requests_are_rejected(self):
        node = self.start_node()
        eventually(self.now, 10, "it is served")
        self.assertEqual(self.get("/", host="site.example")[0], 421)
        self.assertEqual(self.get("/api/events", host=f"site.example:{self.port}")[0], 421)
        self.assertEqual(self.get("/", host=f"localhost:{self.port}")[0], 200)
        self.assertEqual(self.get("/../tally.conf")[0], 404)
        self.assertEqual(self.get("/", "POST")[0], 405)
        self.assertEqual(self.get("/", "HEAD")[::2], (200, ""))
        self.assertEqual(self.get("/api/events", "HEAD")[0], 404)
        for garbage in (b"\0" * 1000, b"GET " + b"x" * 100000, b"\r\n" * 5000, random.randbytes(5000)):
            sock = socket.create_connection(("127.0.0.1", self.port), seconds(5))
            self.addCleanup(sock.close)
            with contextlib.suppress(OSError):  # The server may close the connection early.
                sock.sendall(garbage)
                sock.shutdown(socket.SHUT_WR)
        self.assertEqual(self.get()[0], 200)
        self.assertNotIn("web (pid", node.log(), "it did not die of it")

    def test_while_the_state_process_recovers_the_last_totals_are_served_and_marked_not_ok(self):
        node = self.start_node()
        call(node, "count", ["song-1"])
        eventually(lambda: self.totals() == {"song-1": 1}, 10, "the total is shown")
        # Without its ipc directory, the state process cannot restart.
        os.rename(os.path.join(node.state, "ipc"), os.path.join(node.state, "away"))
        os.kill(node.state_pid(), signal.SIGKILL)
        eventually(lambda: self.now()["verdict"] == "not ok", 10, "the end is noticed")
        self.assertEqual(self.totals(), {"song-1": 1})
        os.rename(os.path.join(node.state, "away"), os.path.join(node.state, "ipc"))
        eventually(lambda: self.now()["running"], 20, "it is back")

    def test_a_hung_state_process_is_reported(self):
        node = self.start_node()
        eventually(lambda: self.now()["verdict"] == "ok", 10, "all is well")
        os.kill(node.state_pid(), signal.SIGSTOP)
        eventually(lambda: self.now()["verdict"] == "not ok", 20, "it is noticed")
        self.assertIn("is hung", self.now()["problems"][0]["what"])
        os.kill(node.state_pid(), signal.SIGCONT)
        eventually(lambda: self.now()["verdict"] == "ok", 10, "it goes on")

    def test_the_call_history_survives_the_death_of_the_web_process(self):
        node = self.start_node()
        call(node)
        eventually(lambda: sum(calls or 0 for calls in self.now()["calls"]["hour"]) > 0, 10, "the call is shown")
        before = self.now()["calls"]["hour"]
        for ending in (signal.SIGKILL, signal.SIGTERM):
            pid = node.pids("web")[0]
            os.kill(pid, ending)
            eventually(lambda: [p for p in node.pids("web") if p != pid], 10, "another serves")
            eventually(self.now, 10, f"it answers after {ending.name}")
        self.assertGreaterEqual(sum(calls or 0 for calls in self.now()["calls"]["hour"]),
                                sum(calls or 0 for calls in before))
        node.stop()

    def test_the_web_process_has_no_key_log_or_lock_file_open(self):
        node = self.start_node()
        eventually(self.now, 10, "it is served")
        pid = node.pids("web")[0]
        links = open_files(pid)
        self.assertFalse([link for link in links if node.state in link], links)
        with open(f"/proc/{pid}/status", encoding="ascii") as file:
            status = file.read()
        if "Seccomp:\t2" not in status:
            self.assertIn("system call filter", node.log())
        self.assertIn("CapEff:\t0000000000000000", status)

    def test_viewers_that_read_nothing_are_dropped(self):
        node = self.start_node("*")
        for number in range(100):
            call(node, "count", [f"{number:-<64}"])
        eventually(lambda: len(self.totals()) == 100, 10, "a long text is shown")
        pid = node.pids("web")[0]
        before = open_files(pid)  # may include the connection of the last request
        for _ in range(20):
            self.stream(receive_bytes=4096)
        eventually(lambda: len(open_files(pid) - before) >= 20, 10, "all are connected")

        def dropped():
            call(node, "count", [f"{0:-<64}"])  # Change a total, so that the server has an event to send.
            time.sleep(0.2)
            return open_files(pid) <= before
        eventually(dropped, 60, "none is left")
        self.assertEqual(self.get()[0], 200)

    def test_connections_with_unfinished_requests_do_not_lock_out_other_clients(self):
        raise_descriptor_limit(2000)
        self.start_node()
        eventually(self.now, 10, "it is served")
        slow = []
        for _ in range(1400):
            sock = socket.create_connection(("127.0.0.1", self.port), seconds(5))
            self.addCleanup(sock.close)
            sock.sendall(b"GET / HTTP/1.1\r\nX: ")
            slow.append(sock)
        begun = time.monotonic()
        with trickling(slow):
            self.assertEqual(self.get("/")[0], 200)
        assert_latency(time.monotonic() - begun, 2)

    @alone("takes all of the machine, and looks at how calls fare")
    def test_a_thousand_viewers_disturb_no_call_and_one_more_is_refused(self):
        raise_descriptor_limit(2000)
        node = self.start_node()
        eventually(self.now, 10, "it is served")
        viewers = [self.stream() for _ in range(1000)]
        for viewer in viewers:
            self.assertIn(b"200 OK", viewer.recv(65536))
        self.assertIn(b"503 ", self.stream().recv(65536))
        self.assertEqual(self.get("/")[0], 200)
        load = Load(node, 5000, 8, path="count/song-1")
        self.addCleanup(load.close)
        code, result = load.result()
        self.assertEqual((code, result["failed"]), (0, 0), result)
        eventually(lambda: self.totals() == {"song-1": 5000}, 10, "the total is shown")
        for viewer in viewers:
            received = b""
            while b'"total":5000' not in received:
                received = received[-20:] + viewer.recv(65536)
        self.assertLess(memory_kib(node.pids("web")[0]), seconds(100 * 1024), "a sanitizer takes more")

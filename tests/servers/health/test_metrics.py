"""Figures over HTTP: what is scraped is true, and scraping disturbs nobody."""

import contextlib
import http.client
import os
import random
import re
import signal
import socket
import threading
import time
import unittest

import pytest

from support.harness import (ServerTest, alone, assert_latency, call, eventually, free_port, open_files, seconds,
                             trickling)
from support.load import Load

pytestmark = pytest.mark.sanitized

METRIC = re.compile(r'^([a-z_]+)((?:\{[a-z]+="[^"]*"(?:,[a-z]+="[^"]*")*\})?) ([0-9.e+-]+|\+Inf)$')


class Metrics(ServerTest):
    def serving(self, **settings):
        self.port = free_port()
        node = self.node(log=f"[metrics]\nlisten = 127.0.0.1:{self.port}\n", **settings)
        node.start().wait_log("serving metrics on http", 20)
        return node

    def get(self, path="/metrics", method="GET"):
        """(status, headers, body)."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=seconds(10))
        try:
            connection.request(method, path)
            answer = connection.getresponse()
            return answer.status, answer.headers, answer.read().decode()
        finally:
            connection.close()

    def figures(self):
        """name and labels -> value, after a look at the format."""
        status, headers, body = self.get()
        self.assertEqual((status, headers["Content-Type"]),
                         (200, "text/plain; version=0.0.4; charset=utf-8"))
        found, kinds = {}, {}
        for line in body.splitlines():
            if line.startswith("# "):
                word, name, rest = line[2:].split(" ", 2)
                self.assertIn(word, ("HELP", "TYPE"))
                if word == "TYPE":
                    self.assertNotIn(name, kinds, "one family, one place")
                    kinds[name] = rest
                continue
            name, labels, value = METRIC.match(line).groups()
            family = re.sub("_(bucket|sum|count)$", "", name) if name not in kinds else name
            self.assertIn(family, kinds, line)
            self.assertEqual(kinds[family] == "counter", name.endswith("_total"), line)
            self.assertNotIn(name + labels, found)
            found[name + labels] = float(value)
        return found

    def test_figures_are_what_happened(self):
        node = self.serving()
        for _ in range(3):
            call(node, "fast")
        call(node, "count", ["votes", "by=5"])
        # A worker closes a connection only after the caller has seen its end.
        eventually(lambda: self.figures()["tally_calls_open"] == 0, 10, "all connections are closed")
        found = eventually(lambda: (lambda f: f if f.get("tally_counts_total") == 4 else None)
                           (self.figures()), 5, "all counts are shown")
        self.assertEqual(found["tally_counts_asked_total"], 4)
        self.assertEqual(found["tally_count_seconds_count"], 4)
        self.assertEqual(found["tally_counters"], 2)
        self.assertEqual(found["tally_state_up"], 1)
        self.assertEqual(found["tally_numbers_provisional"], 0)
        self.assertEqual((found["tally_copies_wanted"], found["tally_copies_nodes"]), (1, 1))
        self.assertEqual(found['tally_process_starts_total{process="worker"}'], 2)
        self.assertGreater(found["tally_count_seconds_sum"], 0)
        self.assertGreaterEqual(found["tally_commit_seconds_count"], 1)
        self.assertEqual(found['tally_count_seconds_bucket{le="+Inf"}'], 4)
        self.assertEqual(found["tally_calls_open"], 0)
        self.assertGreaterEqual(found['tally_calls_ended_total{how="done"}'], 1)
        fs = os.statvfs(node.state)
        self.assertEqual(found["tally_disk_bytes"], fs.f_blocks * fs.f_frsize)
        self.assertLess(abs(found["tally_disk_free_bytes"] - fs.f_bavail * fs.f_frsize), 1 << 30)

    def test_health_is_503_while_the_state_process_does_not_run_and_200_again_after(self):
        node = self.serving()
        # A worker says that it takes calls a moment after it does.
        eventually(lambda: self.get("/healthz")[::2] == (200, "ok\n"), 5, "all is well")
        call(node)
        before = self.figures()["tally_count_seconds_count"]
        # What damages the log for good would end tallyd: it cannot be written to, and is started again
        # and again, later each time.
        os.rename(os.path.join(node.state, "ipc"), os.path.join(node.state, "away"))
        os.kill(node.state_pid(), signal.SIGKILL)
        eventually(lambda: self.get("/healthz")[0] == 503, 5, "the end is noticed")
        self.assertIn("state process", self.get("/healthz")[2])
        found = self.figures()
        self.assertEqual(found["tally_state_up"], 0)
        self.assertNotIn("tally_log_bytes", found)
        os.rename(os.path.join(node.state, "away"), os.path.join(node.state, "ipc"))
        eventually(lambda: self.get("/healthz")[0] == 200, 20, "it is back")
        found = self.figures()
        self.assertEqual(found["tally_count_seconds_count"], before)
        self.assertGreaterEqual(found['tally_process_starts_total{process="state"}'], 2)

    def test_the_process_that_serves_figures_may_die_and_no_call_notices(self):
        node = self.serving()
        # kill and earlyoom send a SIGTERM first; a crash and the kernel's own lack of memory are like a SIGKILL.
        for ending in (signal.SIGKILL, signal.SIGTERM, signal.SIGABRT):
            pid = node.pids("metrics")[0]
            os.kill(pid, ending)
            self.assertTrue(call(node).ended)
            eventually(lambda: [p for p in node.pids("metrics") if p != pid], 10, "another serves")
            eventually(self.reachable, 10, f"it answers after {ending.name}")
        node.stop()

    def reachable(self):
        try:
            return self.get()[0] == 200
        except OSError:
            return False

    def test_what_is_not_asked_for_rightly_is_refused(self):
        node = self.serving()
        self.assertEqual(self.get("/")[0], 404)
        self.assertEqual(self.get("/metrics/../etc/passwd")[0], 404)
        self.assertEqual(self.get("/metrics", "POST")[0], 405)
        status, _, body = self.get("/metrics", "HEAD")
        self.assertEqual((status, body), (200, ""))
        for nonsense in (b"\0" * 1000, b"GET " + b"x" * 100000, b"\r\n" * 5000, random.randbytes(5000)):
            with socket.create_connection(("127.0.0.1", self.port), seconds(5)) as sock:
                try:
                    sock.sendall(nonsense)
                    sock.shutdown(socket.SHUT_WR)
                    while sock.recv(65536):
                        pass
                except OSError:
                    pass  # It was cut off.
        self.assertEqual(self.get()[0], 200)
        self.assertNotIn("metrics (pid", node.log(), "it did not die of it")

    def test_silent_connections_do_not_keep_others_out_for_ever(self):
        self.serving()
        for _ in range(100):
            sock = socket.create_connection(("127.0.0.1", self.port), seconds(5))
            self.addCleanup(sock.close)
        eventually(self.reachable, 30, "the silent ones were closed")

    def test_connections_that_send_a_byte_at_a_time_keep_nobody_from_an_answer(self):
        self.serving()
        eventually(lambda: self.get("/healthz")[0] == 200, 5, "all is well")
        slow = []
        for _ in range(5):
            for _ in range(100):
                slow.append(socket.create_connection(("127.0.0.1", self.port), seconds(5)))
                self.addCleanup(slow[-1].close)
                slow[-1].sendall(b"GET /metrics HTTP/1.1\r\nX: ")
            begun = time.monotonic()
            with trickling(slow):
                self.assertEqual(self.get("/healthz")[0], 200)
            assert_latency(time.monotonic() - begun, 1)
            for sock in slow:
                with contextlib.suppress(OSError):  # It was ended.
                    sock.sendall(b"a")

    @alone("takes all of the machine, and looks at how calls fare")
    def test_a_thousand_scrapes_a_second_disturb_no_call(self):
        node = self.serving()
        over, scraped = threading.Event(), []

        def scrape():
            connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=seconds(10))
            begun = time.monotonic()
            while not over.is_set():
                connection.request("GET", "/metrics")
                scraped.append(len(connection.getresponse().read()))
                # A quarter of a thousand a second each, and not more.
                over.wait(max(0, begun + len(scraped) / 1000 - time.monotonic()))
            connection.close()
        threads = [threading.Thread(target=scrape) for _ in range(4)]
        for thread in threads:
            thread.start()
        calls, ends = 0, time.monotonic() + seconds(60)
        try:
            # As many calls as it takes: a fast machine answers 1,000 before there are 100 scrapes.
            while len(scraped) < 500 and time.monotonic() < ends:
                load = Load(node, 1000, 8, path="count/load")
                self.addCleanup(load.close)
                code, result = load.result()
                self.assertEqual((code, result["failed"]), (0, 0), result)
                calls += 1000
        finally:
            over.set()
            for thread in threads:
                thread.join()
        self.assertEqual(node.total("load"), calls)
        self.assertGreaterEqual(len(scraped), 500)

    def test_without_the_setting_nothing_is_served(self):
        node = self.node().start()
        self.assertEqual(node.pids("metrics"), [])

    def reload(self, node, address, said="is in force"):
        """Have the node serve its figures there, or nowhere."""
        node.write_conf(log=f"[metrics]\nlisten = {address}\n")
        begin = len(node.log())
        node.master.send_signal(signal.SIGHUP)
        self.assertEqual(node.wait_log("is in force|old configuration stays in force", 20, begin).group(), said)

    def served(self):
        """True if there are figures at self.port."""
        try:
            return self.get()[0] == 200
        except OSError:
            return False

    def test_a_reload_moves_the_figures_starts_them_and_ends_them(self):
        node = self.serving()
        self.reload(node, f"0.0.0.0:{self.port}")
        eventually(self.served, 10, "the address that covers the old one is served")
        old, self.port = self.port, free_port()
        self.reload(node, f"127.0.0.1:{self.port}")
        eventually(self.served, 10, "another port is served")
        with socket.create_server(("127.0.0.1", old)):
            self.reload(node, f"127.0.0.1:{old}", "old configuration stays in force")
        eventually(self.served, 10, "the one before a refused reload is served")
        self.reload(node, "")
        eventually(lambda: not node.pids("metrics"), 10, "nothing serves figures")
        self.assertFalse(self.served())
        self.reload(node, f"127.0.0.1:{self.port}")
        eventually(self.served, 10, "they are served again")
        self.assertNotIn("metrics (pid", node.log(), "no process ended unasked")

    def test_a_reload_that_starts_the_figures_brings_those_of_the_state_process(self):
        node = self.node().start()
        call(node)
        self.port = free_port()
        self.reload(node, f"127.0.0.1:{self.port}")
        eventually(lambda: self.served() and self.get("/healthz")[0] == 200, 10, "the node is well")
        self.assertEqual(self.figures()["tally_counts_total"], 1)

    def totals(self):
        return {name: value for name, value in self.figures().items() if name.startswith("tally_totals")}

    def test_only_the_counters_that_are_listed_have_their_totals_among_the_figures(self):
        node = self.serving()
        for name in ("song-1", "song-2", "song-2", "secret"):
            call(node, "count", [name])
        self.assertEqual(self.totals(), {})
        self.reload(node, f"127.0.0.1:{self.port}\ncounters = vote, song-*")
        eventually(lambda: self.totals() == {
            'tally_totals{counter="vote"}': 0, 'tally_totals{counter="song-1"}': 1,
            'tally_totals{counter="song-2"}': 2, "tally_totals_left_out": 0}, 10, "the totals are shown")
        self.assertNotIn("secret", self.get()[2])
        node.ctl("add", "song-1", "-3", "--reason", "a mistake")
        eventually(lambda: self.totals()['tally_totals{counter="song-1"}'] == -2, 10, "a correction is shown")
        self.reload(node, f"127.0.0.1:{self.port}")
        eventually(lambda: self.totals() == {}, 10, "they are shown no longer")

    def test_more_counters_than_fit_are_told_in_the_log_and_among_the_figures(self):
        node = self.serving()
        totals = os.path.join(node.folder, "totals")
        with open(totals, "w", encoding="ascii") as file:
            file.writelines(f"c-{number} 1\n" for number in range(101))
        node.ctl("import", "--yes", totals)
        self.reload(node, f"127.0.0.1:{self.port}\ncounters = c-*")
        eventually(lambda: self.totals().get("tally_totals_left_out") == 1, 10, "some are left out")
        self.assertEqual(len(self.totals()), 101)
        node.wait_log("the first 100 counters", 5)

    def test_the_process_that_serves_figures_has_neither_key_nor_log_nor_lock_open(self):
        node = self.serving()
        pid = node.pids("metrics")[0]
        links = open_files(pid)
        self.assertFalse([link for link in links if node.state in link], links)
        with open(f"/proc/{pid}/status", encoding="ascii") as file:
            status = file.read()
        if "Seccomp:\t2" not in status:
            self.assertIn("system call filter", node.log())
        self.assertIn("CapEff:\t0000000000000000", status)


if __name__ == "__main__":
    unittest.main()

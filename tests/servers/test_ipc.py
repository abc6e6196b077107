"""Programs of others ask a running node in nng's protocol; so does tallyctl, of this version and of the first one."""

import fcntl
import json
import os
import signal
import socket
import struct
import subprocess
import threading
import time
import unittest

from harness import BIN, ServerTest, call, die_with_parent, eventually, run, seconds

STATUS = '{"do":"status"}'
PLACES = 64  # CONTROLS_MAX of replica/state/internal.h
GREETING = b"\0SP\0\0\x30\0\0"


def message(text, number=1):
    body = struct.pack(">I", number | 1 << 31) + text.encode()
    return b"\1" + struct.pack(">Q", len(body)) + body


def old_frame(text):
    return struct.pack("<I", len(text)) + text.encode()


def exactly(sock, size):
    data = b""
    while len(data) < size:
        more = sock.recv(size - len(data))
        if not more:
            raise EOFError(f"closed after {data!r}")
        data += more
    return data


def hear_old_frame(sock):
    return exactly(sock, struct.unpack("<I", exactly(sock, 4))[0])


class Workers(ServerTest):
    def test_a_worker_that_was_idle_while_others_counted_much_counts_its_next_call(self):
        node = self.node().start()
        # The node remembers 262,144 requests.
        run(os.path.join(BIN, "bench_ipc"), "load", "--connections", "1", "--each", "1000", "--counts", "270000",
            node.state)
        self.assertEqual([call(node, "count", ["x"]).number for _ in range(4)], [1, 2, 3, 4])


class Programs(ServerTest):
    def counted(self):
        node = self.node(scripts="").start()
        for number in range(3):
            for _ in range(number + 1):
                call(node, "count", [f"c{number}"])
        return node

    def url(self, node):
        return f"ipc://{node.state}/ipc/control"

    def nngcat(self, node, request=STATUS, limit=10):
        done = run("nngcat", "--raw", "--req", "--dial", self.url(node), "--data", request, limit=limit)
        return json.loads(done.stdout)

    def status(self, node):
        """Asked again for as long as others were first."""
        return eventually(lambda: (lambda got: None if "again" in got else got)(self.nngcat(node)), 10, "a status")

    def connect(self, node, *said):
        sock = socket.socket(socket.AF_UNIX)
        self.addCleanup(sock.close)
        sock.settimeout(seconds(10))
        sock.connect(os.path.join(node.state, "ipc", "control"))
        for data in said:
            sock.sendall(data)
        return sock

    def take_all_places(self, node, requests=200):
        """Programs that ask so often, and read no answer. With many requests the answers do not fit into the sockets,
        so each program keeps its place."""
        socks = [self.connect(node, GREETING, message(STATUS) * requests) for _ in range(PLACES)]
        for sock in socks:
            self.assertEqual(exactly(sock, 9), b"\0SP\0\0\x31\0\0\1")
        return socks

    def test_nngcat_prints_the_status_of_a_node(self):
        node = self.counted()
        status = self.nngcat(node)
        self.assertEqual((status["running"], status["node"], status["counters"]), (True, "test", 3))
        self.assertEqual(self.nngcat(node, "status")["error"][:8], "not JSON")

    def test_a_program_with_libnng_gets_each_answer_for_its_own_request(self):
        node = self.counted()
        names = [f"c{number % 3}" for number in range(50)]
        done = run(os.path.join(BIN, "nng_client"), self.url(node),
                   *(json.dumps({"do": "get", "name": name}) for name in names))
        answers = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertEqual([answer["name"] for answer in answers], names)
        self.assertEqual([answer["total"] for answer in answers], [int(name[1]) + 1 for name in names])

    def test_a_request_whose_state_process_is_killed_is_answered_by_the_next(self):
        node = self.counted()
        state = node.state_pid()
        os.kill(state, signal.SIGSTOP)
        with subprocess.Popen([os.path.join(BIN, "nng_client"), self.url(node), STATUS], stdout=subprocess.PIPE,
                              preexec_fn=die_with_parent) as asking:
            # It has asked, or will; both come to the same.
            os.kill(state, signal.SIGKILL)
            answer = json.loads(asking.communicate(timeout=seconds(60))[0])
        self.assertEqual(answer["pid"], node.state_pid())

    def test_a_request_that_finds_no_place_hears_so_and_those_who_have_one_keep_it(self):
        node = self.counted()
        socks = self.take_all_places(node)
        for _ in range(20):
            answer = self.nngcat(node)
            self.assertTrue(answer["again"])
            self.assertIn("too many", answer["error"])
        done = node.ctl("get", "c0", check=False)
        self.assertEqual(done.returncode, 3)
        self.assertIn("Too many programs are connected", done.stderr)
        self.assertIn("all 64 places are taken", node.log())
        for sock in socks:
            sock.setblocking(False)
            while True:
                try:
                    self.assertNotEqual(sock.recv(65536), b"", "it is still connected")
                except BlockingIOError:
                    break

    def test_idle_programs_lock_nobody_out_and_stay_connected(self):
        node = self.counted()
        socks = self.take_all_places(node, requests=1)
        for _ in range(3):
            self.assertEqual(self.nngcat(node)["node"], "test")
        self.assertEqual(node.ctl("get", "c0").stdout, "1\n")
        self.assertNotIn("places are taken", node.log())
        for sock in socks:
            size, = struct.unpack(">Q", exactly(sock, 8))
            exactly(sock, size)
            sock.sendall(message(STATUS, 2))
            self.assertEqual(exactly(sock, 1), b"\1", "it is answered")

    def test_tallyctls_wait_for_a_place(self):
        node = self.counted()
        socks = self.take_all_places(node)
        done = []
        asking = [threading.Thread(target=lambda: done.append(node.ctl("get", "c2", check=False).stdout))
                  for _ in range(5)]
        for thread in asking:
            thread.start()
        eventually(lambda: "is refused" in node.log(), what="there was no place")
        socks[0].close()
        for thread in asking:
            thread.join()
        self.assertEqual(done, ["3\n"] * 5)

    def test_slow_silent_endless_and_vanishing_programs_disturb_nobody(self):
        node = self.counted()
        for _ in range(100):
            self.connect(node)
            self.connect(node, GREETING[:5])
            self.connect(node, GREETING, message(STATUS)[:20])
            self.connect(node, GREETING, message(STATUS)).close()
            self.connect(node, b"GET / HTTP/1.1\r\n\r\n")
        stop = threading.Event()
        busy = [threading.Thread(target=self.flood, args=(node, stop, *what)) for what in (
            # A message that never ends, and requests without a look at the answers.
            (b"\1" + struct.pack(">Q", 1 << 60) + b"\x80\0\0\1", b"x" * 65536),
            (b"", message(STATUS) * 100))]
        for thread in busy:
            thread.start()
        try:
            for _ in range(10):
                begun = time.monotonic()
                self.assertTrue(self.status(node)["running"])
                self.assertEqual(node.ctl("get", "c2").stdout, "3\n")
                self.assertTrue(call(node, "count", ["c0"]).ended)
                self.assertLess(time.monotonic() - begun, seconds(5))
        finally:
            stop.set()
            for thread in busy:
                thread.join()

    def flood(self, node, stop, first, then):
        """Whoever is cut off comes again."""
        while not stop.is_set():
            with self.connect(node, GREETING, first) as sock:
                sock.settimeout(0.1)
                try:
                    while not stop.is_set():
                        sock.sendall(then)
                except OSError:
                    pass


class FirstRelease(ServerTest):
    """Its frames are a length and so many bytes, without a greeting."""

    def ask(self, node):
        with socket.socket(socket.AF_UNIX) as sock:
            sock.settimeout(seconds(10))
            sock.connect(os.path.join(node.state, "ipc", "control"))
            for _ in range(2):
                sock.sendall(old_frame(STATUS))
                answer = json.loads(hear_old_frame(sock))
            return answer["pid"]

    def test_a_tallyctl_top_that_was_started_before_the_upgrade_goes_on(self):
        node = self.node().start()
        self.assertEqual(self.ask(node), node.state_pid())

    def test_tallyctl_asks_a_state_process_that_was_not_started_again_yet(self):
        node = self.node().start()
        node.stop()
        listener = socket.socket(socket.AF_UNIX)
        self.addCleanup(listener.close)
        # As its state process does: what is longer than 64 KiB ends the connection.
        os.unlink(os.path.join(node.state, "ipc", "control"))
        listener.bind(os.path.join(node.state, "ipc", "control"))
        listener.listen()
        listener.settimeout(seconds(10))
        with open(os.path.join(node.state, "lock"), "r+", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            lock.write(f"{os.getpid():<15}\n")
            lock.flush()
            done = []
            asking = threading.Thread(target=lambda: done.append(node.ctl("get", "x", check=False)))
            asking.start()
            greeted, _ = listener.accept()
            self.assertGreater(struct.unpack("<I", exactly(greeted, 4))[0], 65536)
            greeted.close()
            asked, _ = listener.accept()
            with asked:
                asked.settimeout(seconds(10))
                self.assertEqual(json.loads(hear_old_frame(asked)), {"do": "get", "name": "x"})
                asked.sendall(old_frame('{"name":"x","total":5}'))
                asking.join()
        self.assertEqual((done[0].returncode, done[0].stdout), (0, "5\n"), done[0].stderr)


if __name__ == "__main__":
    unittest.main()

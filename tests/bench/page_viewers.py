"""Benchmark: 1,000 viewers poll a web page while calls are counted. Measures call latency, the delay until viewers see
a count, and the CPU usage of the web process."""

import http.client
import json
import random
import re
import selectors
import socket
import threading
import time

from figures import Series
from processes import Failed, begin, cpu_seconds, output
from rivals import Tally, milliseconds
from support.harness import AGICALL, call, eventually, free_port

VIEWERS = 1000
RATE = 1000  # calls per second, all to counters shown on the page
LENGTH = re.compile(rb"Content-Length: (\d+)")
PAGE = """
[web]
listen = 127.0.0.1:{port}
[page final]
counter = song-1
counter = song-2
counter = marker
order = listed
"""


class Viewers(threading.Thread):
    """Simulates viewers that poll as screen.js does, each on its own connection."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.stopping, self.responses = port, False, 0
        self.markers = []  # start time of each call that incremented the counter `marker`
        self.delays = []   # seconds until a viewer saw a marker call; one entry per viewer and call
        self.selector = selectors.DefaultSelector()
        self.connected = threading.Event()

    def open(self):
        sock = socket.create_connection(("127.0.0.1", self.port), 10)
        self.selector.register(sock, selectors.EVENT_READ)
        return sock

    def read_response(self, sock):
        """Read one HTTP response, which may arrive in several parts, and return its JSON body."""
        data = sock.recv(65536)
        while b"\r\n\r\n" not in data or len(data.partition(b"\r\n\r\n")[2]) < int(LENGTH.search(data)[1]):
            more = sock.recv(65536)
            if not more:
                raise Failed(f"a viewer was cut off after {data!r}")
            data += more
        self.responses += 1
        return json.loads(data.partition(b"\r\n\r\n")[2])

    def run(self):
        request = b"GET /final.json HTTP/1.1\r\nHost: localhost\r\n\r\n"
        now = time.monotonic()
        due = {self.open(): now + random.random() for _ in range(VIEWERS)}
        seen = dict.fromkeys(due, 0)
        self.connected.set()
        while not self.stopping:
            now = time.monotonic()
            for sock, when in due.items():
                if when <= now:
                    due[sock] = float("inf")
                    sock.sendall(request)
            for key, _ in self.selector.select(0.002):
                response = self.read_response(key.fileobj)
                now = time.monotonic()
                due[key.fileobj] = now + response["again"] / 1000
                total = response["counters"][2]["total"]
                self.delays += [now - self.markers[number] for number in range(seen[key.fileobj], total)]
                seen[key.fileobj] = total
        for sock in due:
            sock.close()


def page_served(port):
    try:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
        connection.request("GET", "/final.json")
        return connection.getresponse().status == 200
    except OSError:
        return False


def load(node, seconds):
    """Place RATE calls per second, split evenly between two counters. Return (p99 latency in ms, failed calls)."""
    loads = [begin(AGICALL, "--json", "--load", "--rate", RATE / 2, "--duration", milliseconds(seconds),
                   node.url(f"count/song-{song}")) for song in (1, 2)]
    results = output(loads, (0, 1, 4))
    return max(r["latency_us"]["whole_call"]["p99"] for r in results) / 1000, sum(r["failed"] for r in results)


def load_with_viewers(node, port, seconds):
    """Run load() while viewers poll. Return (p99 in ms, failed calls, Viewers, web process's CPU usage in percent)."""
    clients, stop_marking = Viewers(port), threading.Event()

    def mark():
        while not clients.markers or not stop_marking.wait(0.3):
            # Record the time before calling: a viewer may see the count before call() returns.
            clients.markers.append(time.monotonic())
            call(node, "count", ["marker"])
    marker = threading.Thread(target=mark, daemon=True)
    clients.start()
    if not clients.connected.wait(30):
        raise Failed("the viewers cannot connect")
    pids, started = node.pids("web"), time.monotonic()
    used = cpu_seconds(pids)
    marker.start()
    p99, failed = load(node, seconds)
    used = (cpu_seconds(pids) - used) / (time.monotonic() - started)
    stop_marking.set()
    marker.join()
    wanted = VIEWERS * len(clients.markers)
    eventually(lambda: len(clients.delays) == wanted, 10, "all screens show all of it")
    clients.stopping = True
    clients.join()
    return p99, failed, clients, 100 * used


def viewers(report, settings):
    baseline, with_viewers, cpu, delays, max_delays = Series(), Series(), Series(), Series(), Series()
    for number in range(settings.few_rounds):
        report.say(f"{VIEWERS} viewers, round {number + 1} of {settings.few_rounds}")
        port = free_port()
        with Tally() as node:
            node.write_conf(log=PAGE.format(port=port))
            node.stop()
            node.start()
            eventually(lambda: page_served(port), 10, "the page is served")
            baseline.add(load(node, settings.seconds)[0])
            p99, failed, clients, used = load_with_viewers(node, port, settings.seconds)
        if failed:
            report.note(f"{failed} calls failed beside {VIEWERS} viewers")
        with_viewers.add(p99)
        cpu.add(used)
        delays.add(sorted(clients.delays)[len(clients.delays) // 2])
        max_delays.add(max(clients.delays))
    what = f"{VIEWERS:,} viewers of a page, {RATE:,} calls/s"
    report.row("pages", f"{what}: p99 of a call", with_viewers, baseline, "no viewer", "", "ms")
    report.row("pages", f"{what}: from a call to a screen, median", delays, unit="s")
    report.row("pages", f"{what}: from a call to the last screen", max_delays, goal="2 or less", unit="s")
    report.row("pages", f"{what}: CPU of the process that serves them", cpu, unit="%")

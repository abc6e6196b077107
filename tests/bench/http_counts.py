"""Benchmark: durable counts over HTTP against the UNIX socket, and the latency of calls beside slow HTTP clients."""

import collections
import contextlib
import os
import socket
import threading

from figures import Series
from page_viewers import RATE, load
from processes import begin, output
from rivals import SCRIPTS, Tally, warm_up
from support.harness import BIN, free_port
from support.http_api import ADMIN, api_settings, wait_serving

CONNECTIONS = 64
SLOW_CLIENTS = 1000


def count_rate(node, seconds, *where):
    """Returns the counts per second, and the node's CPU time per count in microseconds."""
    before = node.cpu()
    # The path of a UNIX socket is short, so it is given relative to the state directory.
    result = output([begin(os.path.join(BIN, "bench_api"), seconds, CONNECTIONS, *where, cwd=node.state)])[0]
    return result["rate"], 1e6 * (node.cpu() - before) / result["counts"]


@contextlib.contextmanager
def slow_clients(port):
    """Holds connections open. Half of them are idle, and the others send one byte of a header every second."""
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_connection(("127.0.0.1", port), 10)) for _ in range(SLOW_CLIENTS)]
        slow, stopping = sockets[::2], threading.Event()
        for sock in slow:
            sock.sendall(b"GET /v1/status HTTP/1.1\r\nX-Slow: ")

        def trickle():
            while not stopping.wait(1 / len(slow)):
                slow.append(slow.pop(0))
                slow[-1].sendall(b"x")
        thread = threading.Thread(target=trickle)
        thread.start()
        stack.callback(thread.join)
        stack.callback(stopping.set)
        wait_serving(port)
        yield


@contextlib.contextmanager
def http_node(programs: str = BIN):
    """Yield a new node and the port of its HTTP API."""
    port, node = free_port(), Tally(programs=programs)
    node.write_conf(scripts=SCRIPTS.format(wait_ms=0) + api_settings(port))
    with node:
        wait_serving(port)
        warm_up(node)
        yield node, port


def throughput(report, settings) -> None:
    rates, costs = collections.defaultdict(Series), collections.defaultdict(Series)
    for number in range(settings.rounds):
        report.say(f"counts over HTTP, round {number + 1} of {settings.rounds}")
        for name, programs in [*settings.builds, ("socket", BIN)]:
            with http_node(programs) as (node, port):
                where = ["ipc/control"] if name == "socket" else [port, ADMIN]
                rate, cpu = count_rate(node, settings.seconds, *where)
            rates[name].add(rate)
            costs[name].add(cpu)
    for name, label, goal in (("socket", "UNIX socket", "0.50 or more"),
                              ("baseline", "other build", "1.30 of version 0.2.0 or more")):
        if name in rates:
            report.row("http", f"durable counts over HTTP, {CONNECTIONS} connections: counts/s", rates["own"],
                       rates[name], label, goal)
            report.row("http", "the node's CPU time per count over HTTP", costs["own"], costs[name], label, "", "µs")


def http_counts(report, settings):
    throughput(report, settings)
    quiet, beside_slow = Series(), Series()
    for number in range(settings.rounds):
        report.say(f"slow HTTP clients, round {number + 1} of {settings.rounds}")
        with http_node() as (node, port):
            quiet.add(load(node, settings.seconds)[0])
            with slow_clients(port):
                p99, failed = load(node, settings.seconds)
            beside_slow.add(p99)
        if failed:
            report.note(f"{failed} calls failed beside {SLOW_CLIENTS} slow HTTP clients")
    report.row("http", f"{SLOW_CLIENTS:,} slow or idle HTTP connections, {RATE:,} calls/s: p99 of a call", beside_slow,
               quiet, "none", "below 1.20", "ms")

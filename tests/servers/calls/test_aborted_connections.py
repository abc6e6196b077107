"""Connections aborted during the greeting, as by health checks and port scanners, disturb no call and no peer."""

import contextlib
import itertools
import os
import signal
import socket
import struct

import pytest

from support.cluster import Cluster
from support.harness import LONG, Callers, eventually, free_port, seconds

pytestmark = pytest.mark.cluster

CONNECTIONS = 10000 if LONG else 200  # to each listening socket
ENDINGS = ("close", "reset", "FIN, then reset")
HTTP = b"GET / HTTP/1.1\r\n\r"


def abort(address, sent, ending):
    with socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET) as sock:
        sock.settimeout(seconds(10))
        # A full backlog is an immediate error on a Unix socket.
        eventually(lambda: sock.connect_ex(address) == 0, 10, f"{address} accepts a connection")
        with contextlib.suppress(OSError):  # The server may have refused it already.
            sock.sendall(sent)
            if ending == "FIN, then reset":
                sock.shutdown(socket.SHUT_WR)
        if ending != "close":
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def abort_at_every_stage(address, greeting, count):
    stages = itertools.product(range(len(greeting) + 1), ENDINGS)
    for length, ending in itertools.islice(itertools.cycle(stages), count):
        abort(address, greeting[:length], ending)


class AbortedConnections(Cluster):
    @pytest.mark.sanitized
    @pytest.mark.threads
    def test_aborted_connections_to_every_socket_disturb_no_call_and_no_peer(self):
        metrics, web = free_port(), free_port()
        a = self.member("n1", scripts=f"[metrics]\nlisten = 127.0.0.1:{metrics}\n[web]\nlisten = 127.0.0.1:{web}\n")
        b = self.member("n2")
        self.acquainted([a, b])
        state, processes = a.state_pid(), set(a.tree())
        descriptors = len(os.listdir(f"/proc/{state}/fd"))
        # Each greeting is followed by the start of a message.
        sockets = {("127.0.0.1", a.peer_port): b"\0SP\0\0\x50\0\0" + (100).to_bytes(8, "big") + b"x",
                   os.path.join(a.state, "ipc", "workers"): b"\0SP\0\0\x10\0\0\1" + (100).to_bytes(8, "big") + b"x",
                   os.path.join(a.state, "ipc", "control"): b"\0SP\0\0\x30\0\0\1" + (100).to_bytes(8, "big") + b"\x80",
                   ("127.0.0.1", a.port): b"agi_network: yes\n",
                   ("127.0.0.1", metrics): HTTP,
                   ("127.0.0.1", web): HTTP}

        # These are certain to have ended before the state process accepts them.
        os.kill(state, signal.SIGSTOP)
        for address, greeting in sockets.items():
            abort_at_every_stage(address, greeting, 30)
        os.kill(state, signal.SIGCONT)
        with Callers(a, threads=1) as callers:
            for address, greeting in sockets.items():
                abort_at_every_stage(address, greeting, CONNECTIONS)
                self.assertTrue(a.peer("n2")["connected"] and b.peer("n1")["connected"], address)
        self.assertTrue(callers.calls)
        self.assertEqual([call.number for call in callers.calls], list(range(1, len(callers.calls) + 1)))

        # The peer's new connection is read, too.
        b.kill()
        self.wait_counting(b.launch())
        b.count("after")
        eventually(lambda: a.total("after") == 1, 10, "the restarted peer's count arrives")
        self.assertEqual(set(a.tree()), processes)
        eventually(lambda: len(os.listdir(f"/proc/{state}/fd")) <= descriptors + 3, 5, "all descriptors are closed")
        print(f"{CONNECTIONS} aborted connections to each of {len(sockets)} sockets, during {len(callers.calls)} calls")

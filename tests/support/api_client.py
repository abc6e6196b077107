"""A client for Tally's JSON API. Implements nng's REQ wire protocol directly on a Unix socket."""

import itertools
import json
import socket
import struct

from support.harness import seconds

REQ_HEADER = b"\0SP\0\0\x30\0\0"  # nng's connection header; 0x30 is REQ, 0x31 is REP


class Program:
    def __init__(self, path, limit=10):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(seconds(limit))
        self.sock.connect(path)
        self.sock.sendall(REQ_HEADER)
        self.ids = itertools.count(0x80000000)
        self.handshake_done = False

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.sock.close()

    def recv_exactly(self, count):
        data = b""
        while len(data) < count:
            more = self.sock.recv(count - len(data))
            if not more:
                raise ConnectionResetError(f"closed after {len(data)} of {count} bytes")
            data += more
        return data

    def begin(self, request):
        """Send a request (a dict, or raw bytes) without waiting for the response. Return the request id."""
        if not self.handshake_done:
            assert self.recv_exactly(8) == b"\0SP\0\0\x31\0\0"
            self.handshake_done = True
        request_id = next(self.ids)
        body = struct.pack(">I", request_id) + (request if isinstance(request, bytes) else json.dumps(request).encode())
        self.sock.sendall(b"\1" + struct.pack(">Q", len(body)) + body)
        return request_id

    def answer(self):
        """Receive the next response, and return (request id, decoded JSON body)."""
        size, = struct.unpack(">xQ", self.recv_exactly(9))
        body = self.recv_exactly(size)
        return struct.unpack(">I", body[:4])[0], json.loads(body[4:])

    def ask(self, request):
        request_id = self.begin(request)
        response_id, response = self.answer()
        assert response_id == request_id
        return response

    def count(self, counter, name, **more):
        return self.ask({"do": "count", "counter": counter, "id": name, **more})


def ask(path, request, limit=10):
    with Program(path, limit) as program:
        return program.ask(request)


def count(path, counter, name, limit=60, **more):
    """Send a count request, and resend it whenever the connection fails, as an nng client would."""
    while True:
        try:
            with Program(path, limit) as program:
                return program.count(counter, name, **more)
        except (ConnectionError, FileNotFoundError):
            pass

"""A program that counts: nng's REQ over a UNIX socket, byte by byte."""

import itertools
import json
import socket
import struct

from harness import seconds

GREETING = b"\0SP\0\0\x30\0\0"  # REQ


class Program:
    def __init__(self, path, limit=10):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(seconds(limit))
        self.sock.connect(path)
        self.sock.sendall(GREETING)
        self.ids = itertools.count(0x80000000)
        self.greeted = False

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.sock.close()

    def exactly(self, count):
        data = b""
        while len(data) < count:
            more = self.sock.recv(count - len(data))
            if not more:
                raise ConnectionResetError(f"closed after {len(data)} of {count} bytes")
            data += more
        return data

    def begin(self, request):
        """Send a request, a dictionary or bytes. Returns its id."""
        if not self.greeted:
            assert self.exactly(8) == b"\0SP\0\0\x31\0\0"
            self.greeted = True
        number = next(self.ids)
        body = struct.pack(">I", number) + (request if isinstance(request, bytes) else json.dumps(request).encode())
        self.sock.sendall(b"\1" + struct.pack(">Q", len(body)) + body)
        return number

    def answer(self):
        """The next answer that comes, and the id of its request."""
        size, = struct.unpack(">xQ", self.exactly(9))
        body = self.exactly(size)
        return struct.unpack(">I", body[:4])[0], json.loads(body[4:])

    def ask(self, request):
        number = self.begin(request)
        got, answer = self.answer()
        assert got == number
        return answer

    def count(self, counter, name, **more):
        return self.ask({"do": "count", "counter": counter, "id": name, **more})


def ask(path, request, limit=10):
    with Program(path, limit) as program:
        return program.ask(request)


def count(path, counter, name, limit=60, **more):
    """As nng's clients do: the same request again after each connection that is lost."""
    while True:
        try:
            with Program(path, limit) as program:
                return program.count(counter, name, **more)
        except (ConnectionError, FileNotFoundError):
            pass

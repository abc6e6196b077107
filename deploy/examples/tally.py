"""What a FastAGI application on Tally needs: requests with retries, atomic updates, and a server.

Copy this file beside your program. See applications.md in Tally's manual."""

import json
import logging
import re
import socket
import socketserver
import struct
import sys
import time
import uuid
from typing import BinaryIO, Callable

RETRY_SECONDS = 10  # This bridges a restart of the node.


class Failed(Exception):
    """The request had no effect."""


class Unknown(Exception):
    """The request may have taken effect."""


class Hangup(Exception):
    """The caller has hung up."""


class Node:
    """The client API of the node on this machine. Threads may share it."""

    def __init__(self, path: str) -> None:
        self.path = path

    def request(self, request: dict) -> dict:
        """Returns the response, which may be DENIED or not_found. Other errors raise Failed or Unknown."""
        if request["do"] in ("count", "remember"):
            # The id makes retries idempotent. Two Asterisks can have the same UNIQUEID, so it is random.
            request = {"id": uuid.uuid4().hex, **request}
        deadline, in_doubt = time.monotonic() + RETRY_SECONDS, False
        while True:
            response = self._send(request)
            status = response.get("status")
            if "error" not in response or status == "DENIED" or response.get("type") == "not_found":
                return response
            in_doubt = in_doubt or status == "UNKNOWN"
            is_temporary = in_doubt or response.get("type") == "unavailable"
            if not is_temporary or time.monotonic() > deadline:
                raise (Unknown if in_doubt else Failed)(response["error"])
            time.sleep(0.2)

    def _send(self, request: dict) -> dict:
        """Makes one attempt, in nng's REQ protocol."""
        body, status = b"\x80\0\0\1" + json.dumps(request).encode(), "UNAVAILABLE"
        try:
            with socket.socket(socket.AF_UNIX) as node, node.makefile("rb") as stream:
                node.settimeout(RETRY_SECONDS)
                node.connect(self.path)
                status = "UNKNOWN"
                node.sendall(b"\0SP\0\0\x30\0\0\1" + struct.pack(">Q", len(body)) + body)
                size, = struct.unpack(">9xQ", stream.read(17))
                return json.loads(stream.read(size)[4:])
        except (OSError, struct.error, ValueError) as error:
            return {"status": status, "type": "unavailable", "error": f"no response from {self.path}: {error}"}

    def replace(self, name: str, key: str, old: str, new: str) -> bool:
        """Writes a note if it has the value `old` on all nodes. An empty value stands for no note."""
        response = self.request({"do": "remember", "name": name, "of": key, "value": new, "if": old, "late": "fail"})
        if response["status"] != "FINAL" and response["type"] != "value_mismatch":
            raise Failed(response["error"])
        return response["status"] == "FINAL"

    def update(self, name: str, key: str, change: Callable[[dict], None]) -> dict:
        """Lets change() modify a record atomically, and returns the stored result. change() may run several times."""
        deadline = time.monotonic() + RETRY_SECONDS
        while time.monotonic() < deadline:
            old = self.request({"do": "recall", "name": name, "of": key})["value"] or ""
            record = json.loads(old or "{}")
            version = record.get("version", 0)
            change(record)
            record["version"] = version + 1  # If a value could recur, a retry could be applied twice.
            if self.replace(name, key, old, json.dumps(record, separators=(",", ":"))):
                return record
        raise Failed(f"too many concurrent updates of {name}")


class Call:
    """One AGI session. `env` has Asterisk's variables, such as agi_callerid and agi_arg_1."""

    def __init__(self, reader: BinaryIO, writer: BinaryIO) -> None:
        self.reader, self.writer, self.env = reader, writer, {}
        while line := self._read():
            name, _, value = line.partition(": ")
            self.env[name] = value

    def _read(self) -> str:
        line = self.reader.readline()
        if line in (b"", b"HANGUP\n") or line.startswith(b"511"):
            raise Hangup
        return line.decode(errors="replace").rstrip("\n")

    def run(self, command: str, *args: object) -> str:
        """Runs an AGI command with quoted arguments, and returns its result, such as the keys of GET DATA."""
        quoted = ['"' + re.sub(r'["\\]', r"\\\g<0>", str(arg)).replace("\n", " ") + '"' for arg in args]
        self.writer.write(" ".join([command, *quoted]).encode() + b"\n")
        response = self._read()
        if not (result := re.match(r"200 result=(\S*)", response)):
            raise ValueError(f"{command}: {response}")
        if result[1] == "-1":  # Asterisk also reports a missing sound this way.
            raise Hangup
        return result[1]

    def play(self, sound: str) -> None:
        self.run("STREAM FILE", sound, "")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = socket.SOMAXCONN


def serve(application: Callable[[Call, Node], None]) -> None:
    """Runs application() for each call, in a thread of its own. The command line has the socket and the port."""
    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            try:
                call = Call(self.rfile, self.wfile)
                try:
                    application(call, Node(sys.argv[1]))
                except (Failed, Unknown) as error:
                    logging.error("call %s: %r", call.env.get("agi_uniqueid"), error)
                    call.play("please-try-call-later")
            except (Hangup, ConnectionError):
                pass

    if len(sys.argv) != 3:
        sys.exit(f"usage: python3 {sys.argv[0]} SOCKET PORT")
    Server(("127.0.0.1", int(sys.argv[2])), Handler).serve_forever()

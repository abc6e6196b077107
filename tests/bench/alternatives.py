"""The servers beside which a dialplan's requests are measured: PostgreSQL, and a FastAGI server that does no work."""

import contextlib
import glob
import itertools
import os
import shutil
import signal
import socket
import socketserver
import subprocess
import tempfile
import threading
from collections.abc import Iterator

from processes import end
from support.harness import die_with_parent, eventually, free_port

POSTGRES_BIN = max(map(os.path.dirname, glob.glob("/usr/lib/postgresql/*/bin/initdb")), default=None)
RESULTS = [f'SET VARIABLE TALLY_{name} "{value}"\n'.encode() for name, value in
           {"NUMBER": 1, "TOTAL": 1, "NODE": "test", "REPEAT": 0, "ERROR": "", "STATUS": "FINAL"}.items()]


@contextlib.contextmanager
def running_postgres() -> Iterator[int]:
    """Yield the port of a new server with a table `counters`. By default, it syncs every commit."""
    port = free_port()
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        shutil.chown(folder, "nobody")  # PostgreSQL refuses to run as root.
        options = {"user": "nobody", "cwd": folder, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        subprocess.run([f"{POSTGRES_BIN}/initdb", "--no-sync", "-A", "trust", "-U", "bench", "."], check=True,
                       **options)
        server = subprocess.Popen([f"{POSTGRES_BIN}/postgres", "-D", ".", "-h", "127.0.0.1", "-p", str(port), "-k", ""],
                                  preexec_fn=die_with_parent, **options)
        create = [f"{POSTGRES_BIN}/psql", f"postgresql://bench@127.0.0.1:{port}/postgres", "-c",
                  "CREATE TABLE counters (name text PRIMARY KEY, n bigint); INSERT INTO counters VALUES ('a', 0)"]
        try:
            eventually(lambda: subprocess.run(create, check=False, **options).returncode == 0, 60, "PostgreSQL serves")
            yield port
        finally:
            end(server, signal.SIGINT)


class MockHandler(socketserver.StreamRequestHandler):
    """Sends the results of a count as Tally does. The script `nothing` closes without any command."""

    disable_nagle_algorithm = True

    def handle(self) -> None:
        if b"agi_network_script: nothing\n" not in list(itertools.takewhile(bytes.strip, self.rfile)):
            self.wfile.write(RESULTS[0])
            self.rfile.readline()
            self.request.send(b"".join(RESULTS[1:]), socket.MSG_MORE)
        self.request.shutdown(socket.SHUT_WR)
        self.rfile.read()


@contextlib.contextmanager
def running_mock() -> Iterator[int]:
    """Yield the port of the mock server."""
    with socketserver.TCPServer(("127.0.0.1", 0), MockHandler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()

"""A TCP relay between two nodes."""

import contextlib
import itertools
import socket
import threading
import time


class Relay:
    """A TCP relay that keeps what passes, and can be slowed or shut. Given several ports, it uses them in turn."""

    def __init__(self, *to_ports):
        self._to_ports, self.heard = itertools.cycle(to_ports), bytearray()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.pairs = []
        self.latency_s, self.bytes_per_s = 0, None
        self.passes = threading.Event()  # While it is cleared, data is held up.
        self.passes.set()
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            try:
                server = socket.create_connection(("127.0.0.1", next(self._to_ports)), timeout=5)
            except OSError:
                client.close()
                continue
            server.settimeout(None)
            self.pairs += [client, server]
            for pair in ((client, server), (server, client)):
                threading.Thread(target=self._pump, args=pair, daemon=True).start()

    def _pump(self, source, sink):
        try:
            while data := source.recv(1000 if (rate := self.bytes_per_s) else 65536):
                time.sleep(self.latency_s + (len(data) / rate if rate else 0))
                self.passes.wait()
                self.heard += data
                sink.sendall(data)
        except OSError:
            pass
        for sock in (source, sink):
            try:
                sock.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def close(self):
        """For good: a thread that waits at a socket keeps it open though it is closed here."""
        for sock in [self.listener, *self.pairs]:
            with contextlib.suppress(OSError):
                sock.shutdown(socket.SHUT_RDWR)
            sock.close()

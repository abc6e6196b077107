"""A node whose health reports a test can compare."""

import http.client
import os

from support.cluster import Member
from support.fake_systemd import Manager
from support.harness import free_port, seconds


class MonitoredNode(Member):
    """A node with every health report enabled: metrics, the web page and systemd notifications."""

    def __init__(self, folder: str, more: str = "", log: str = "") -> None:
        self.metrics_port, self.web_port = free_port(), free_port()
        super().__init__(folder, os.path.basename(folder), more=more,
                         log=f"{log}\n[metrics]\nlisten = 127.0.0.1:{self.metrics_port}\n"
                             f"[web]\nlisten = 127.0.0.1:{self.web_port}\n")
        self.manager = Manager(os.path.join(folder, "notify"))
        self.env = self.manager.env

    def get(self, port: int, path: str) -> tuple[int, str]:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=seconds(10))
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()


def unwrap(text: str) -> str:
    """Collapses whitespace, to undo line wrapping for the terminal."""
    return " ".join(text.split())

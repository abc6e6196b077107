"""Callers and HTTP clients count on one counter at three nodes while API and state processes are killed."""

import contextlib
import http.client
import itertools
import os
import random
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.cluster import Cluster
from support.cluster_callers import ask
from support.etcd import three_members
from support.harness import LONG, eventually, free_port
from support.http_api import api_settings, request, wait_serving

pytestmark = pytest.mark.cluster


class Kills(Cluster):
    def setUp(self):
        super().setUp()
        members = three_members(os.path.join(self.folder, "etcd"))
        for member in members:
            self.addCleanup(member.kill)
            member.launch()
        etcd = "[etcd]\nlate = fail\n" + "".join(f"endpoint = {member.url}\n" for member in members)
        self.ports = {name: free_port() for name in "abc"}
        self.acquainted([self.member(name, scripts=etcd + api_settings(port)) for name, port in self.ports.items()])
        for node in self.nodes:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 120, f"{node.name} gives FINAL numbers")
            wait_serving(self.ports[node.name])
        self.stopping, self.numbers = threading.Event(), {}

    def by_http(self, node, key):
        with contextlib.suppress(OSError, http.client.HTTPException):
            response = request(self.ports[node.name], "POST", "/v1/counters/tickets", key=key)
            self.assertIn(response.code, (200, 503, 504), response.text)
            if response.headers["Tally-Status"] == "FINAL":
                return response.json["number"]
        return None

    @staticmethod
    def by_call(node, key):
        result = ask(node, "tickets", f"id={key}")
        return result.number if result.is_final else None

    def client(self, name, node, count):
        """Counts until the test stops, and retries each count with the same key until it is FINAL."""
        for index in itertools.count():
            key = f"{name}-{index}"
            self.numbers[name].append(eventually(lambda k=key: count(node, k), 120, f"{key} is FINAL"))
            if self.stopping.wait(0.02):
                return

    def wait_progress(self, clients):
        before = {name: len(numbers) for name, numbers in self.numbers.items()}
        eventually(lambda: any(client.done() for client in clients) or
                   all(len(self.numbers[name]) > count + 1 for name, count in before.items()), 180, "all clients count")

    def test_with_retries_under_the_same_key_all_numbers_are_consecutive(self):
        kinds = {"call": self.by_call, "shop": self.by_http, "crm": self.by_http}
        work = [(f"{kind}-{node.name}", node, count) for node in self.nodes for kind, count in kinds.items()]
        self.numbers = {name: [] for name, _, _ in work}
        victims = [(node, role) for node in self.nodes for role in ("api", "state")] * (10 if LONG else 1)
        random.shuffle(victims)
        with ThreadPoolExecutor(len(work)) as pool:
            clients = [pool.submit(self.client, *args) for args in work]
            try:
                for node, role in victims:
                    self.wait_progress(clients)
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(eventually(lambda n=node, r=role: n.pids(r), 20)[0], signal.SIGKILL)
                self.wait_progress(clients)
            finally:
                self.stopping.set()
        for client in clients:
            client.result()
        numbers = sum(self.numbers.values(), [])
        self.assertConsecutive(numbers)
        for node in self.nodes:
            eventually(lambda n=node: n.total("tickets") == len(numbers), 60, f"{node.name} has the total")
            self.assertRegex(node.log(), r"state \(pid \d+\) was killed")

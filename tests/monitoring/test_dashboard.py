"""Tests the Grafana dashboard: a real Prometheus scrapes a lightly loaded node and evaluates every panel's query."""

import json
import math
import os
import re
import subprocess
import unittest
import urllib.error
import urllib.parse
import urllib.request

from support.cluster import Cluster
from support.harness import ROOT, die_with_parent, eventually, free_port, seconds
from support.load import Load

PROMETHEUS = os.environ.get("TALLY_PROMETHEUS", "prometheus")
SAMPLES = os.path.join(ROOT, "deploy", "monitoring")

with open(os.path.join(SAMPLES, "grafana.json"), encoding="utf-8") as file:
    DASHBOARD = json.load(file)

# Queries on these metrics may return no data: no alert fires in this test, and its etcd is not running.
MAY_BE_EMPTY = ("ALERTS", "etcd_answer_seconds")


def queries():
    """Yield (panel title, query) for each dashboard query, with Grafana's variables substituted."""
    for panel in DASHBOARD["panels"]:
        for target in panel["targets"]:
            yield panel["title"], target["expr"].replace("$node", ".*").replace("$__rate_interval", "10s")


class Dashboard(unittest.TestCase):
    def test_panels_fill_one_screen_without_overlapping(self):
        taken = set()
        for panel in DASHBOARD["panels"]:
            at = panel["gridPos"]
            cells = {(x, y) for x in range(at["x"], at["x"] + at["w"]) for y in range(at["y"], at["y"] + at["h"])}
            self.assertFalse(taken & cells, panel["title"])
            taken |= cells
        self.assertEqual(taken, {(x, y) for x in range(24) for y in range(22)})

    def test_every_query_uses_the_selected_data_source(self):
        variables = {variable["name"]: variable for variable in DASHBOARD["templating"]["list"]}
        chosen = variables["datasource"]
        self.assertEqual((chosen["type"], chosen["query"]), ("datasource", "prometheus"))
        users = [variables["node"]] + DASHBOARD["panels"] + [t for p in DASHBOARD["panels"] for t in p["targets"]]
        for user in users:
            self.assertEqual(user["datasource"], {"type": "prometheus", "uid": "${datasource}"})


class Queries(Cluster):
    def start_prometheus(self, target):
        """Start a Prometheus that scrapes `target` (host:port) and evaluates Tally's alert rules."""
        folder, self.port = os.path.join(self.folder, "prometheus"), free_port()
        os.makedirs(folder)
        config = os.path.join(folder, "prometheus.yml")
        with open(config, "w", encoding="utf-8") as file:
            file.write(f"global: {{scrape_interval: 1s, evaluation_interval: 1s}}\n"
                       f"rule_files: ['{SAMPLES}/tally.rules.yml']\n"
                       f"scrape_configs: [{{job_name: tally, static_configs: [{{targets: ['{target}']}}]}}]\n")
        with open(os.path.join(folder, "log"), "wb") as log:
            process = subprocess.Popen(
                [PROMETHEUS, f"--config.file={config}", f"--storage.tsdb.path={folder}/data",
                 f"--web.listen-address=127.0.0.1:{self.port}"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def get(self, path, **parameters):
        """Call the Prometheus HTTP API, and return the response's "data", or None while Prometheus is starting."""
        url = f"http://127.0.0.1:{self.port}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        try:
            with urllib.request.urlopen(url, timeout=seconds(10)) as response:
                return json.load(response)["data"]
        except urllib.error.HTTPError as error:
            if error.code == 503:
                return None
            raise AssertionError(f"{parameters}: {error.read().decode()}") from error
        except OSError:
            return None

    def has_result(self, query):
        found = self.get("query", query=query)
        if found is None or any(metric in query for metric in MAY_BE_EMPTY):
            return found is not None
        return any(math.isfinite(float(series["value"][1])) for series in found["result"])

    def test_every_query_returns_a_number(self):
        port = free_port()
        self.start_prometheus(f"127.0.0.1:{port}")
        node = self.member("n1", log=f"[metrics]\nlisten = 127.0.0.1:{port}\ncounters = tickets\n"
                                     f"[etcd]\nendpoint = http://127.0.0.1:{free_port()}")
        self.acquainted([node, self.member("n2")])
        load = Load(node, 100000, None, path="count/tickets", rate=20)
        self.addCleanup(load.close)
        for panel, query in queries():
            eventually(lambda query=query: self.has_result(query), 15, f"{panel}: {query} is answered")
        metric, label = re.fullmatch(r"label_values\((\w+), (\w+)\)",
                                     DASHBOARD["templating"]["list"][1]["query"]["query"]).groups()
        self.assertEqual(self.get(f"label/{label}/values", **{"match[]": metric}), [f"127.0.0.1:{port}"])

"""Tests what callers and operators see while replication is slow."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from support.call_reports import report
from support.cluster import Cluster
from support.harness import LONG, call, eventually
from support.monitored_node import MonitoredNode, unwrap
from support.relay import Relay

NUMBERS = [f"+4930{10000000 + i}" for i in range(10000)]
HANDSHAKE_WAIT_S = 3  # RESYNC_HANDSHAKE_MS in replica/engine/peers/resync.h


class SlowLinks(Cluster):
    def setUp(self):
        super().setUp()
        self.source = self.member("source").start()
        self.source.count("hits")
        self.late = MonitoredNode(f"{self.folder}/late", more="join-wait = 1h")
        self.addCleanup(self.late.manager.close)
        self.nodes.append(self.late)
        self.relays = []
        for node, peer in (self.source, self.late), (self.late, self.source):
            relay = Relay(peer.peer_port)
            self.addCleanup(relay.close)
            self.relays.append(relay)
            node.knows((peer.name, f"127.0.0.1:{relay.port}", peer.key))
        self.source.reload()
        self.wait_counting(self.late.launch())
        self.late.count("hits")
        self.wait_same([self.source, self.late])

    def shape(self, latency_s=0, bytes_per_s=None):
        for relay in self.relays:
            relay.latency_s, relay.bytes_per_s = latency_s, bytes_per_s

    def import_numbers(self):
        with open(f"{self.folder}/list", "w", encoding="utf-8") as file:
            file.write("\n".join(NUMBERS))
        self.source.ctl("notes", "dnc", "--import", file.name, "--yes")

    def start_slow_transfer(self):
        self.import_numbers()
        self.shape(bytes_per_s=8000)
        self.late.launch()

    def wait_for_backlog(self):
        self.late.wait_serving()
        eventually(lambda: self.late.peer("source")["behind"] is not None, 60, "the source has listed its blocks")

    def ask(self, verb, *args):
        return call(self.late, verb, [*args, f"of={NUMBERS[-1]}"]).variables

    def wait_health(self, status, prefix):
        def matches():
            try:
                got, text = self.late.get(self.late.metrics_port, "/healthz")
            except OSError:
                return False
            return got == status and text.startswith(prefix)
        eventually(matches, 60, f"/healthz says {prefix}")

    def assert_refuses_reads(self, reason):
        self.wait_health(503, reason)
        for request in ("recall", "dnc"), ("get", "faxes"), ("remember", "dnc=2", "if=1"):
            self.assertEqual(self.ask(*request)["TALLY_STATUS"], "UNAVAILABLE", request)
        for command in ("get", "hits"), ("counters",), ("notes",), ("quotas",), ("recall", "dnc"):
            done = self.late.ctl(*command, check=False)
            self.assertNotEqual(done.returncode, 0, command)
            self.assertIn("has not yet caught up", unwrap(done.stderr), command)

    def finish_transfer(self):
        self.shape()
        self.wait_health(200, "ok")
        eventually(lambda: not self.late.status()["catching_up"], 60, "the node has caught up")
        self.assertEqual(self.ask("recall", "dnc")["dnc"], "1")

    def test_join_wait_does_not_end_a_join_that_is_known_to_be_incomplete(self):
        self.late.stop()
        self.late.wipe()
        self.start_slow_transfer()
        self.wait_for_backlog()
        self.source.kill()
        self.late.kill()
        self.late.more = "join-wait = 0s"
        self.late.write_conf()
        self.late.launch()
        self.assert_refuses_reads("joining")
        self.source.launch()
        self.finish_transfer()

    def test_a_returning_node_serves_what_it_has_and_refuses_only_writes_that_depend_on_it(self):
        self.ask("remember", "blacklist=spam")
        self.late.stop()
        self.start_slow_transfer()
        self.wait_for_backlog()
        for _ in range(2):  # The first requests arrive while the node still waits for its backlog.
            with ThreadPoolExecutor() as pool:
                read = pool.submit(self.ask, "recall", "blacklist")
                write = pool.submit(self.ask, "remember", "dnc=2", "if=")
                self.assertIn("has not yet caught up", unwrap(self.late.ctl("set", "hits", "0", check=False).stderr))
            self.assertEqual((read.result()["TALLY_STATUS"], read.result()["blacklist"]), ("PROVISIONAL", "spam"))
            self.assertEqual(write.result()["TALLY_STATUS"], "UNAVAILABLE")
        Path(self.folder, "totals").write_text("hits,9", encoding="utf-8")
        self.assertEqual(self.late.ctl("import", f"{self.folder}/totals", "--yes", check=False).returncode, 3)
        self.assertEqual(self.late.ctl("get", "hits").stdout.strip(), "2")
        self.assertIn("spam", self.late.ctl("notes", "blacklist").stdout)
        self.assertIn("reads may be stale", json.dumps(self.late.status()["problems"]))
        eventually(lambda: "tally_catching_up 1" in self.late.get(self.late.metrics_port, "/metrics")[1].splitlines(),
                   20, "the metrics report the lag")
        self.wait_health(200, "ok")
        self.assertEqual(self.late.count("hits")["TALLY_STATUS"], "PROVISIONAL")
        self.finish_transfer()

    def test_a_returning_node_keeps_a_late_report_from_the_guest_after_a_check_out_that_it_has_missed(self):
        def send(call_id, phone, ago):
            return report(self.late, call_id, 120, f"minutes,of={phone},per=month", f"prepaid,of={phone}", ago=ago)

        self.late.stop()
        self.shape(bytes_per_s=8000)
        self.import_numbers()
        self.source.ctl("check-out", "301", "--ignore-unreachable", check=False)
        self.source.ctl("credit", "301", "--minutes", "30")
        self.late.launch().wait_serving()
        self.assertNotIn(send("c1", "301", 600), ("FINAL", "PROVISIONAL", "DENIED"))
        self.wait_for_backlog()
        self.assertEqual((send("c1", "301", 600), send("c2", "302", 0)), ("UNAVAILABLE", "PROVISIONAL"))
        self.finish_transfer()
        self.assertIn(send("c1", "301", 600), ("FINAL", "PROVISIONAL"))
        self.assertEqual(self.late.ctl("get", "prepaid", "--of", "301", "--per", "none").stdout, "-30\n")

    def first_read_after_missing(self, value):
        """Writes a note while the distant node is down. Returns what it first serves, and after how many seconds."""
        self.late.stop()
        self.source.ctl("remember", f"dnc={value}", "--of", NUMBERS[-1])
        self.shape(latency_s=0.3)
        begun = time.monotonic()
        self.late.launch()
        self.late.wait_serving()
        answer = eventually(lambda: (got := self.ask("recall", "dnc"))["TALLY_STATUS"] != "UNAVAILABLE" and got,
                            60, "the node answers reads")
        return answer["dnc"], time.monotonic() - begun

    def test_a_restarted_node_waits_for_a_distant_peer_before_it_answers_reads(self):
        for value in map(str, range(1 if LONG else 8)):
            served, elapsed = self.first_read_after_missing(value)
            # On a busy machine the handshake may outlast the node's wait. Only such an attempt is repeated.
            if served == value or elapsed < HANDSHAKE_WAIT_S:
                break
            self.shape()
            self.wait_same([self.source, self.late])
        self.assertEqual(served, value, f"after {elapsed:.1f} s")

    def test_status_says_that_a_slow_peer_stops_vouchers(self):
        def problems():
            self.late.count("hits")
            return json.dumps(self.late.status()["problems"])
        self.shape(latency_s=0.6)
        text = eventually(lambda: "(vouchers) refuse" in (found := problems()) and found, 30, "the peer is slow")
        self.assertRegex(text, r"peer source takes \d+ ms .* late=fail \(vouchers\) refuse callers")
        self.shape()
        eventually(lambda: "to acknowledge" not in problems(), 30, "the warning ends")

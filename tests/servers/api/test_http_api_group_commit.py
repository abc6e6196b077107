"""Concurrent HTTP requests share their syncs, although all clients share one connection to the state process."""

import contextlib
import json
import os
import signal

from support.http_api import ApiTest, connect, receive, send

COUNTS = 100


class GroupCommit(ApiTest):
    def commits(self):
        return json.loads(self.server.ctl("--json", "status").stdout)["commits"]

    def send_together(self, requests):
        """Sends each request on its own connection while the state process is stopped. Returns the responses."""
        state = self.server.state_pid()
        with contextlib.ExitStack() as stack:
            connections = [stack.enter_context(contextlib.closing(connect(self.port))) for _ in requests]
            os.kill(state, signal.SIGSTOP)
            try:
                for connection, request in zip(connections, requests):
                    send(connection, *request)
                # The API process responds to this itself, after it has accepted the other connections.
                self.ask(404, "GET", "/v1/no-such-route")
            finally:
                os.kill(state, signal.SIGCONT)
            return [receive(connection) for connection in connections]

    def test_lookups_between_counts_cause_no_syncs_and_show_only_durable_counts(self):
        self.start()
        self.ask(200, "PUT", "/v1/notes/agent/201?value=7")
        self.ask(200, "POST", "/v1/counters/votes?id=first")
        lookups = ["/v1/counters/votes", "/v1/notes/agent/201", "/v1/notes/agent/202", "/v1/counters/unknown"]
        before = self.commits()
        responses = self.send_together([request for i in range(COUNTS) for request in (
            ("POST", f"/v1/counters/votes?id={i}"), ("GET", lookups[i % len(lookups)]))])
        syncs = self.commits() - before
        self.assertEqual([response.code for response in responses[::2]], [200] * COUNTS)
        self.assertEqual([response.code for response in responses[1::2]], [200, 200, 404, 404] * (COUNTS // 4))
        self.assertLessEqual(syncs, COUNTS // 10)
        # The total changes only with a sync.
        self.assertLessEqual(len({response.json["total"] for response in responses[1::8]}), syncs + 1)

"""A node with prices and an HTTP API, for tests of bills that change after their range has ended."""

from support.harness import eventually, free_port
from support.http_api import api_settings, request, token, wait_serving
from support.merging_sites import MergeTest
from support.shifted_clock import DAY
from support.timed_nodes import NOVEMBER, TimedNode

DECEMBER = NOVEMBER + 30 * DAY
LEASE_S = 100  # longer than a lease lasts


class GrowingBillsTest(MergeTest):
    def pbx(self, name: str = "pbx") -> TimedNode:
        """A minute costs 0.10 EUR. The token `desk` may not read prices."""
        self.port = free_port()
        node = self.site(name, api_settings(self.port, token("all", read="*", write="*", history="*") +
                                            token("desk", read="minutes", write="minutes", history="minutes")))
        node.ctl("price", "national", "0.10", "EUR")
        return node

    def http(self, method: str, path: str, user: str = "all", code: int = 200, **options) -> dict:
        wait_serving(self.port)
        response = request(self.port, method, f"/v1/{path}", secret=f"secret-of-{user}", **options)
        self.assertEqual(response.code, code, response.json)
        return response.json

    def advance_to(self, time: int) -> None:
        self.clock.elapse(time - self.clock.now())

    def check_out(self, node: TimedNode, phone: str, *options: str) -> str:
        """Waits while a lease that has just ended stops the check-out, and returns its output."""
        def attempt():
            done = node.ctl("check-out", phone, *options, check=False)
            return done.returncode == 0 and done.stdout + done.stderr
        return eventually(attempt, 30, "the phone is checked out")

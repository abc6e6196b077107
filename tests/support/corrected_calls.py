"""Corrects calls with tallyctl, and reads what the bills make of them."""

import json
import shlex

from support.call_reports import report
from support.guards import allowed
from support.harness import Node, eventually
from support.shifted_clock import HOUR
from support.timed_nodes import TimedTest, iso

MINUTES = "minutes,of={},per=month"


def rows(node: Node, command: str) -> list[dict]:
    done = node.ctl("--json", *shlex.split(command), check=False)
    assert done.returncode in (0, 4), done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def calls(node: Node, command: str = "bill --by call") -> list[dict]:
    return [row for row in rows(node, command) if row["type"] == "call"]


def billed(node: Node, options: str = "") -> list[tuple]:
    """Returns the phone, the minutes to bill and the marks of each call on the bill."""
    return [(row["of"], row["to_bill"], row.get("corrected")) for row in calls(node, f"bill --by call {options}")]


def correct(node: Node, arguments: str) -> dict:
    return json.loads(node.ctl("--json", "call", *shlex.split(arguments)).stdout)


def refusal(node: Node, arguments: str, code: int = 1) -> str:
    done = node.ctl("call", *shlex.split(arguments), check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr


def settle(node: Node, result: dict) -> None:
    """Runs the command for the refund that a correction has printed, if there is one."""
    if command := result.get("refund", {}).get("command"):
        node.ctl(*shlex.split(command)[1:])


class CorrectionTest(TimedTest):
    settings = ""

    def setUp(self):
        super().setUp()
        self.pbx = self.timed_node("pbx", self.settings)
        self.clock.elapse(6 * HOUR)
        self.pbx.ctl("phone", "202", "--label", "Sales")

    def report(self, call_id, seconds, *quotas, phone="201", **options):
        quotas = MINUTES.format(phone), *(f"{quota},of={phone}" for quota in quotas)
        self.assertEqual(report(self.pbx, call_id, seconds, *quotas, **options), "FINAL")

    def lease(self, call_id, seconds, phone="201", unit=60):
        before = self.pbx.status()["log"]["end"]
        meter = f"{MINUTES.format(phone)},unit={unit},granted=0,id={call_id},details=/{call_id}"
        allowed(self.pbx, f"lock=,:meter,{meter}", seconds)
        eventually(lambda: self.pbx.status()["log"]["end"] > before, 30, "the lease is logged")

    def key(self, index=0, command="bill --by call"):
        return calls(self.pbx, command)[index]["key"]

    def addition(self, ago, seconds, phone="201"):
        """Returns the arguments for a call that was answered `ago` seconds ago."""
        return f"--add --of {phone} --answered {iso(int(self.clock.now()) - ago)} --seconds {seconds} --route abroad"

    def credit(self, phone="201"):
        return -rows(self.pbx, f"get prepaid --of {phone} --per none")[0]["total"]

    def pay(self, minutes, phone="201"):
        self.pbx.ctl("credit", phone, "--minutes", str(minutes), "--force")

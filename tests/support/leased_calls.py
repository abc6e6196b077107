"""Sends what the include file does for a metered call, which may end without a report."""

import itertools
import json

from support.call_reports import report
from support.guards import allowed
from support.harness import Node, eventually

MINUTES = "minutes,per=month"
PREPAID = "prepaid"

_serials = itertools.count(1)


def log_end(node: Node) -> int:
    return json.loads(node.ctl("--json", "status", check=False).stdout)["log"]["end"]


class LeasedCall:
    def __init__(self, node: Node, phone: str, *quotas: str, route: str = "national"):
        serial = next(_serials)
        self.node, self.route, self.id, self.cdr = node, route, f"c1798800000-1-{serial}", f"1798800000.{serial}"
        self.quotas = [f"{quota},of={phone}" for quota in quotas or [MINUTES]]

    def renew(self, seconds: int) -> "LeasedCall":
        """Tells the node that the call has lasted this long, and waits until that is logged."""
        before = log_end(self.node)
        meters = ",".join(f":meter,{quota},unit=60,granted=0,id={self.id},details=030123/[{self.route}]{self.cdr}"
                          for quota in self.quotas)
        allowed(self.node, f"lock=,{meters}", seconds)
        eventually(lambda: log_end(self.node) > before, 30, "the lease is logged")
        return self

    def report(self, seconds: int, ago: int = 0, node: Node | None = None) -> None:
        """The call has ended `ago` seconds ago."""
        eventually(lambda: report(node or self.node, self.id, seconds, *self.quotas, ago=ago, route=self.route,
                                  number="030123", cdr=self.cdr) in ("FINAL", "PROVISIONAL"), 30, "it is reported")


def listed_calls(node: Node, *options: str) -> list[tuple]:
    """Returns the phone, the minutes to bill and the status of each call on the bill."""
    lines = node.ctl("--json", "bill", "--by", "call", *options, check=False).stdout.splitlines()
    return [(row["of"], row["to_bill"], row.get("status")) for row in map(json.loads, lines) if row["type"] == "call"]

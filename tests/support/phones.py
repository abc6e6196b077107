"""Sends the requests with which dialplans lock and refuse phones, and reads what the node makes of them."""

import json

from support.harness import call


def lock(node, phone):
    """Locks a phone as the include file of version 0.5.0 does."""
    call(node, "count", ("toll-fraud", f"of={phone}", "max=1", "for=3650d"))


def refuse_time(node, phone, *quota):
    """Reports a call that has no time left, as tally-minutes does."""
    status = call(node, "count", (*quota, f"of={phone}", "by=2147483647")).variables["TALLY_STATUS"]
    assert status == "DENIED", status


def locked(node):
    """Returns the time of each lock in milliseconds, by phone."""
    rows = map(json.loads, node.read("--json", "locks").stdout.splitlines())
    return {row["phone"]: row["since_ms"] for row in rows}


def describe(node, phone):
    return json.loads(node.read("--json", "phone", phone).stdout)


def causes(node, phone):
    """Returns the causes of the phone's refusals, newest first."""
    return [refusal["cause"] for refusal in describe(node, phone)["refusals"]]

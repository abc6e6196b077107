"""Corrects calls with tallyctl, and reads what the bills make of them."""

import json
import shlex

from support.harness import Node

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

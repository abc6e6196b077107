"""Reads the output of tallyctl report and log --all."""

import json
import os
import subprocess

from support.harness import seconds

BERLIN = "CET-1CEST,M3.5.0,M10.5.0/3"


def listing(node, command, zone="UTC0"):
    """Returns the JSON objects that a command prints in a time zone, or None if it says that they are incomplete."""
    done = subprocess.run([os.path.join(node.programs, "tallyctl"), "-d", node.state, "--json", *command.split()],
                          env=dict(os.environ, TZ=zone), capture_output=True, timeout=seconds(60))
    assert done.returncode in (0, 4), done.stderr
    return None if done.returncode else [json.loads(line) for line in done.stdout.splitlines()]


def sums(items):
    """Adds up (key, amount) pairs, and omits the keys whose sum is 0."""
    totals = {}
    for key, amount in items:
        totals[key] = totals.get(key, 0) + amount
    return {key: total for key, total in totals.items() if total}


def assert_same(what, got, expected):
    """Compares two dicts, and names only their differences."""
    wrong = {key: (got.get(key), expected.get(key)) for key in got | expected if got.get(key) != expected.get(key)}
    assert not wrong, f"{what}: (got, expected) differ in {wrong}"

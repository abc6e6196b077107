"""Sends the requests of tally-minutes and of a call's guard, without an Asterisk."""

import itertools
import re

from support.harness import call

_serials = itertools.count(1)


def results_of(commands):
    """Returns the variables that an internal request has set."""
    return dict(re.findall(r"\$\{SET\((\w+)=(.*?)\)\}", "".join(commands)))


def request(node, line, **options):
    script, *args = line.split(",")
    done = call(node, script, args, **options)
    return done.variables | results_of(done.commands)


def allowed(node, arguments, elapsed=0):
    """Returns the seconds that @left allows a call: 0 if it must end now, and None without a decision."""
    end = request(node, f"@left,{arguments},:call,elapsed={int(elapsed * 1000)}").get("TALLY_END")
    return end and int(end) and (int(end) + 500) / 1000


def used(node, quota, meter="running"):
    """Returns the total that the admission of a call sees, or None if the node cannot tell."""
    total = request(node, f"get,{quota},meter={meter}")["TALLY_TOTAL"]
    return int(total) if total else None


class GuardedCall:
    """A call with one meter."""

    def __init__(self, node, quota, terms, unit=60):
        self.node, self.quota, self.id = node, quota, f"m1798800000-1804289383-{next(_serials)}"
        self.meter = f":meter,{quota},unit={unit},id={self.id},{terms}"

    def allowed(self, elapsed=0):
        return allowed(self.node, self.meter, elapsed)

    def hang_up(self, units):
        status = request(self.node, f"count,{self.quota},by={units},id={self.id}")["TALLY_STATUS"]
        assert status in ("FINAL", "PROVISIONAL"), status

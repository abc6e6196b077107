"""Sends the requests of calls under the fraud cap, so that hours of talk take a moment."""

import itertools

from support.phones import request_ruling

SETUP = {"FRAUD_CAP": "30,for=1h,route=abroad&premium&unknown"}
_serials = itertools.count(1)


def use_minutes(node, phone, minutes):
    """Stands for the capped calls that the phone has placed earlier today."""
    node.ctl("count", "toll-fraud", "--of", phone, "--per", "day", "--by", str(minutes))


def minutes_used(node, phone):
    return int(node.read("get", "toll-fraud", "--of", phone, "--per", "day").stdout.split()[0])


class CappedCall:
    """`minutes` is what the carrier bills."""

    def __init__(self, node, phone, settings=SETUP, route="abroad"):
        arguments = f"phone={phone}", f"route={route}", "dialed=00441632960001"
        plan = request_ruling(node, "@check", arguments, settings)
        self.node, self.ruling, self.next_ms = node, plan["TALLY_RULING"], 0
        if self.ruling == "allowed" and "TALLY_COUNTED" not in plan:
            self.ruling = request_ruling(node, "@charge", arguments, settings)["TALLY_RULING"]
        self.guard = (*f"lock={plan.get('_TALLY_LOCK', '')}".split("~"),
                      ":meter", "minutes", f"of={phone}", "unit=60", f"id=m1798800000-1-{next(_serials)}")
        self.is_up = self.ruling == "allowed"
        self.minutes = int(self.is_up)

    def ask(self, elapsed_ms):
        result = request_ruling(self.node, "@left", (*self.guard, ":call", f"elapsed={elapsed_ms}"), {})
        self.is_up = int(result["TALLY_END"]) > elapsed_ms

    def talk(self, minutes):
        """Continues for so many further minutes, and returns whether the call is still up."""
        for _ in range(minutes):
            if self.is_up:
                self.ask(self.minutes * 60000 - 3000)
                self.minutes += self.is_up
        return self.is_up

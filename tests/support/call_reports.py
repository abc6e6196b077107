"""Sends the report of a call that has ended, as the include file does."""

import time

from support.guards import request


def report_arguments(call_id, seconds, *quotas, ago=0, route="", number="", cdr=None, unit=60):
    """A quota is written as in "minutes,of=201,per=month". The call has ended `ago` seconds ago."""
    now, length = int(time.time() * 1000), int(seconds * 1000)
    answered = now - int(ago * 1000) - length
    details = f"{number}/{f'[{route}]' if route else ''}{cdr or call_id}"
    meters = "".join(f":meter,{quota},unit={unit},details={details}," for quota in quotas)
    return f":call,id={call_id},answered={answered},length={length},{meters}:call,now={now}"


def report(node, call_id, seconds, *quotas, **options):
    """Takes the arguments of report_arguments(), and returns the status."""
    return request(node, "@report," + report_arguments(call_id, seconds, *quotas, **options)).get("TALLY_STATUS")

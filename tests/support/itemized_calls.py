"""Calls through the outbound rules whose counts name their call, as those of the include file do."""

import uuid
from unittest import mock

from support import phones
from support.harness import call


def details_of(minutes, route, number=""):
    return f"call-details={60 * minutes}/{number}/{f'[{route}]' if route else ''}{uuid.uuid4()}"


def dial_itemized(node, phone, settings, minutes, route=None):
    """Works like dial_out(), and adds call-details to each count."""
    details = details_of(minutes, route)

    def send(target, verb, args):
        return call(target, verb, (*args, details) if verb == "count" else args)

    with mock.patch.object(phones, "call", send):
        return phones.dial_out(node, phone, settings, minutes)


def meter(node, phone, minutes, *quotas, route=None, number=""):
    """Counts one channel's call in each quota, such as "minutes,per=week", as tally-minutes does."""
    details = details_of(minutes, route, number)
    for quota in quotas:
        result = call(node, "count", (*quota.split(","), f"of={phone}", f"by={minutes}", details))
        assert result.variables["TALLY_STATUS"] == "FINAL", result.variables

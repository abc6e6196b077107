"""Sends a model.Request through FastAGI, the client API or tallyctl, and gives the responses one form.

A response has the members that its interface reports, out of status, number, total, repeat, value and holds.
"""

import json
import uuid

from support.harness import Call, Caller, answer_of
from support.limit_callers import LimitCall
from support.models.model import listed

ALIASES = {"old": "if"}


def options(request, key):
    """Returns the options of a request by name, with `key` as the spelling of its key."""
    names = ("old", "default", "match", "max", "vote", "id") + (("by",) if request.verb == "count" else ())
    found = {ALIASES.get(name, name): getattr(request, name) for name in names}
    found["once" if request.once else "of"] = key
    if request.period:
        found.update([request.period.split("=")])
    if request.verb == "limit":
        del found["max"]
    return {name: value for name, value in found.items() if value is not None}


def subject(request):
    value = {"remember": request.value, "limit": request.max}.get(request.verb)
    return request.name if value is None else f"{request.name}={value}"


def agi_arguments(request):
    key = "agi_callerid" if request.via == "callerid" else request.key
    return [subject(request), *(f"{name}={value}" for name, value in options(request, key).items())]


def agi_environment(request):
    """A caller name of the form "$N" stands for a copy of one of the call's arguments."""
    name, arguments = request.caller_name or "Alice", agi_arguments(request)
    if "$" in name:
        before, _, position = name.partition("$")
        name = before + arguments[-int(position) % len(arguments)]
    return {"agi_calleridname": name, "agi_callerid": request.key if request.via == "callerid" else "4940999999"}


def may_be_injected(request):
    """Returns true if an argument could have come from the caller's name, in which case Tally may deny the request."""
    parts = agi_environment(request)["agi_calleridname"].split(",")
    return request.is_call and parts[-1] in agi_arguments(request)


def agi_response(request, variables):
    def integer(name):
        return int(variables[name]) if variables.get(name) else None
    return {"status": variables.get("TALLY_STATUS"), "number": integer("TALLY_NUMBER"), "total": integer("TALLY_TOTAL"),
            "repeat": variables.get("TALLY_REPEAT") == "1", "value": variables.get(request.name, ""),
            "error": variables.get("TALLY_ERROR")}


def begin_call(node, request):
    """Starts a call. Returns a function that finishes it and returns the response."""
    caller = Caller(node, request.verb, agi_arguments(request), env=agi_environment(request))

    def finish():
        heard = Call()
        with caller:
            while (command := caller.command()) is not None:
                heard.heard(command)
                caller.reply(answer_of(command))
        return agi_response(request, heard.variables)
    return finish


def acquire_slot(node, request):
    """Returns the LimitCall and the response."""
    call = LimitCall(node, *agi_arguments(request), env=agi_environment(request))
    return call, {**agi_response(request, call.heard.variables), "holds": call.holds}


def api_request(request):
    members = {"do": request.verb, **options(request, listed(request.key))}
    if request.verb == "count":
        return {"counter": request.name, "id": str(uuid.uuid4()), **members}
    return {"name": request.name, **members, **({"value": request.value} if request.verb == "remember" else {})}


def json_response(request, members):
    """Converts a response of the API, or an object printed by tallyctl --json."""
    response = {"status": "ERROR" if "error" in members else None, "number": None, "total": None, "repeat": False,
                **members, "value": members.get("value") or ""}
    if request.verb == "get" and ("name" in members or "nothing was ever counted" in members["error"]):
        response["total"] = response["total"] or 0
    return response


def run_command(node, request):
    words = [word for name, value in options(request, request.key).items() for word in (f"--{name}", str(value))]
    if request.verb in ("add", "set"):
        words += [str(request.by), "--reason", "test"]
    done = node.ctl("--json", request.verb, subject(request), *words, check=False)
    assert done.returncode in (0, 1, 2), done
    response = json_response(request, json.loads(done.stdout) if done.stdout else {"error": done.stderr})
    if done.returncode == 1 and request.old is not None and "nothing was written" in done.stderr:
        response["status"] = "DENIED"
    if done.returncode == 0 and not request.value and request.verb in ("remember", "forget"):
        response["status"] = response["status"] or "FINAL"  # There is no status if there was nothing to forget.
    return response

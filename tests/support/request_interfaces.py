"""Sends one request through any interface of a node, and returns its outcome in one form.

Each function returns a sender, which takes (cell, name, options). The cell provides the node and its connections. The
option "value" is the value of a note, or the maximum of a limit."""

import json
import select
import subprocess
import time
import uuid
from typing import NamedTuple
from urllib.parse import quote, urlencode

from support import http_api
from support.harness import TALLYCTL, seconds
from support.limit_callers import LimitCall


class Outcome(NamedTuple):
    served: bool
    result: str  # the number, value or listing
    message: str  # the error, or what was printed on standard error


class KeyPressingCall(LimitCall):
    def answer(self, command):
        return "200 result=1" if command.startswith("GET DATA") else super().answer(command)


def split_operand(name, options):
    """Returns NAME or NAME=VALUE, and the remaining options."""
    options = dict(options)
    return f"{name}={options.pop('value')}" if "value" in options else name, options


def script(path):
    """In `path`, {} stands for the name. Otherwise the name is the first argument."""
    def send(cell, name, options):
        operand, options = split_operand(name, options)
        args = [operand] * ("{}" not in path) + [f"{option}={value}" for option, value in options.items()]
        call = KeyPressingCall(cell.node, *args, path=path.format(name), env={"agi_context": cell.name},
                               inside=cell.calls[0] if path == "free" and cell.calls else None)
        if call.holds:
            cell.calls.append(call)
        heard = call.heard
        apologized = any("please-try-call-later" in command for command in heard.commands)
        console = " ".join(command for command in heard.commands if command.startswith("VERBOSE"))
        return Outcome(call.status in ("FINAL", None) and not apologized,
                       heard.variables.get(name, str(call.number or "")), heard.variables.get("TALLY_ERROR") or console)
    return send


def command_words(template, name, options):
    operand, options = split_operand(name, options)
    return [*(f"--{option}={value}" for option, value in options.items()), *template.format(operand).split()]


def command(template):
    def send(cell, name, options):
        done = cell.node.ctl(*command_words(template, name, options), check=False)
        return Outcome(done.returncode == 0, done.stdout.strip(), done.stderr)
    return send


def waiting_command(template):
    """For a command that may run indefinitely. Its outcome is the first line that it prints."""
    def send(cell, name, options):
        with subprocess.Popen([TALLYCTL, "-d", cell.node.state, *command_words(template, name, options)], text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            ready, deadline = [], time.monotonic() + seconds(10)
            while not ready and time.monotonic() < deadline:
                if template.startswith("watch") and cell.total():  # watch prints only changes.
                    cell.control.count(name, uuid.uuid4().hex)
                ready = select.select([process.stderr, process.stdout], [], [], 0.1)[0]
            message = process.stderr.readline() if process.stderr in ready else ""
            result = process.stdout.readline() if ready and not message else ""
            process.kill()
        return Outcome(bool(result), result.strip(), message)
    return send


def result_of(response):
    return str(response.get("total") or response.get("value") or "")


def client_request(verb):
    def send(cell, name, options):
        operands = {"counter": name, "id": uuid.uuid4().hex} if verb == "count" else {"name": name}
        response = cell.client.ask({"do": verb, **operands, **options})
        return Outcome("error" not in response, result_of(response), response.get("error", ""))
    return send


def route(template):
    """`template` is the method and the path, as in "GET /v1/notes/{name}"."""
    def send(cell, name, options):
        method, path = template.format(name=quote(name)).split()
        options, body = dict(options), None
        if template == "POST /v1/counters/{name}":
            options.setdefault("id", uuid.uuid4().hex)
        elif method == "POST":
            body = {"notes": [{"value": options.pop("value")}]}
        elif "of" in options and "counters" not in path and "?" not in path:
            path += "/" + quote(options.pop("of"))
        response = http_api.request(cell.api_port, method, path + "?&"["?" in path] + urlencode(options), body)
        return Outcome(response.code == 200, json.dumps(response.json) if "?" in path else result_of(response.json),
                       response.json.get("detail", ""))
    return send

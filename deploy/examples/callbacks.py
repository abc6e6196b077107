"""A callback queue. The URL's path /add queues the caller, and /take sets ${customer} to the oldest number."""

import contextlib
import time
import uuid

from tally import Call, Failed, Node, Unknown, serve

LEASE_SECONDS = 300


def add(call: Call, node: Node) -> None:
    # An agent will dial this, so it must not be an extension, a feature code or an emergency number.
    if len(call.caller) < 7:
        call.play("im-sorry")
        return
    key = f"at-{time.time():.3f}-{uuid.uuid4().hex}"  # Notes are listed in the order of their keys.
    response = node.request({"do": "remember", "name": "callback", "of": key, "value": call.caller})
    if response["status"] == "DENIED":
        raise Failed(response["error"])
    call.play("auth-thankyou")


def take(call: Call, node: Node) -> None:
    """Leases an entry before it deletes it, so that a failure in between loses no customer."""
    for note in node.request({"do": "notes", "name": "callback"})["notes"]:
        number, _, lease_end = note["value"].partition(" until ")
        if lease_end and int(lease_end) > time.time():
            continue
        if node.replace("callback", note["of"], note["value"], f"{number} until {int(time.time()) + LEASE_SECONDS}"):
            call.run("SET VARIABLE", "customer", number)
            with contextlib.suppress(Failed, Unknown):  # At worst, the customer is called again.
                node.request({"do": "forget", "name": "callback", "of": note["of"]})
            return
    call.play("vm-nomore")


def callbacks(call: Call, node: Node) -> None:
    call.run("ANSWER")
    {"add": add, "take": take}[call.env["agi_network_script"]](call, node)


serve(callbacks)

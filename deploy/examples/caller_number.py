"""Says "you are currently caller number 42"."""

from tally import Call, Failed, Node, serve


def caller_number(call: Call, node: Node) -> None:
    call.run("ANSWER")
    response = node.request({"do": "count", "counter": "visitors"})
    if response["status"] == "DENIED":
        raise Failed(response["error"])
    call.play("queue-thereare")
    call.run("SAY NUMBER", response["number"], "")


serve(caller_number)

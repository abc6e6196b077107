"""Signs the caller up for a shift of at most five people. The shift is the argument of AGI()."""

from tally import Call, Node, serve


def sign_up(call: Call, node: Node) -> None:
    def add_phone(shift: dict) -> None:
        phones = shift.setdefault("phones", [])
        if call.caller and call.caller not in phones and len(phones) < 5:
            phones.append(call.caller)

    call.run("ANSWER")
    shift = node.update("shift", "day-" + call.env["agi_arg_1"], add_phone, ttl="60d")
    call.play("auth-thankyou" if call.caller in shift["phones"] else "im-sorry")


serve(sign_up)

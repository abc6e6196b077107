"""Signs the caller up for a shift of at most five people. The shift is the argument of AGI()."""

from tally import Call, Node, serve


def sign_up(call: Call, node: Node) -> None:
    phone = call.env["agi_callerid"]

    def add_phone(shift: dict) -> None:
        phones = shift.setdefault("phones", [])
        if phone.lstrip("+").isdigit() and phone not in phones and len(phones) < 5:
            phones.append(phone)

    call.run("ANSWER")
    shift = node.update("shift", "day-" + call.env["agi_arg_1"], add_phone)
    call.play("auth-thankyou" if phone in shift["phones"] else "im-sorry")


serve(sign_up)

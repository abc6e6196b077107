"""A SIP carrier, played by one sipp process, that answers every call and counts its own concurrent dialogs.

A call to the carrier counts from its INVITE. A call from the carrier counts once Asterisk has answered it, because no
limit can keep the carrier from offering it."""

import os

from support.asterisk.sip import CONTACT, EMPTY, HANG_UP, SDP, VIA, Sipp, label, log, receive, reply_ok, send

PLACE_CALL = "PUBLISH"


def count(change):
    """Returns the actions that change and log the number of dialogs. They run as a message is received, so that they
    keep the order of messages. sipp prints nothing for a variable that is 0."""
    return (f'<add assign_to="dialogs" value="{change}"/>'
            f'<log message="[call_id] {"up" if change > 0 else "down"} [$number] 0[$dialogs]"/>')


def extract(name, header, pattern):
    """Returns the action that sets a variable to the group in the pattern."""
    return f'<ereg regexp="{pattern}" search_in="hdr" header="{header}:" assign_to="all,{name}"/>'


def scenario():
    def request(method, cseq, branch, to="[$remote]", body=EMPTY, then=None):
        return send(f"{method} sip:[$number]@127.0.0.1 SIP/2.0\n{VIA.format(branch)}From: [$local];tag=carrier\n"
                    f"To: {to}\nCall-ID: [call_id]\nCSeq: {cseq} {method}\nMax-Forwards: 9\n{CONTACT}{body}", then)

    answer = send("SIP/2.0 200 OK\n[last_Via:]\n[last_From:]\nTo: [$local];tag=carrier\n[last_Call-ID:]\n[last_CSeq:]\n"
                  f"{CONTACT}{SDP}", "talk")
    return "".join([
        '<Global variables="dialogs"/>\n',
        receive(PLACE_CALL, "place", actions=extract("number", "Subject", "([0-9]+):") +
                extract("port", "Subject", ":([0-9]+)") + '<assignstr assign_to="local" value="sip:carrier@127.0.0.1"/>'
                '<setdest host="127.0.0.1" port="[$port]" protocol="udp"/>'),
        receive("INVITE", keep={"local": "To", "remote": "From"}, optional=False,
                actions=extract("number", "To", "sip:([0-9]+)") + count(1)),
        label("answer"), answer,
        label("place"), request("INVITE", 1, "invite", "<sip:[$number]@127.0.0.1>", SDP),
        label("early"), *(receive(code, "early") for code in (100, 180, 181, 183)), receive(486, "busy"),
        receive(200, keep={"remote": "To"}, optional=False, actions=count(1)), request("ACK", 1, "ack"),
        label("talk"), receive("ACK", "talk"), receive("INVITE", "answer"), receive("BYE", "bye", actions=count(-1)),
        receive(HANG_UP, optional=False, actions=count(-1)), request("BYE", 2, "bye", then="end"),
        label("bye"), reply_ok("end"),
        label("busy"), request("ACK", 1, "invite").replace("To: [$remote]", "[last_To:]"), log("busy [$number] 0"),
        label("end"), "<nop/>"])


class Carrier(Sipp):
    def __init__(self, path):
        super().__init__(path, scenario())

    def history(self):
        """Returns (Call-ID, "up", "down" or "busy", dialed number, dialogs afterwards) for each event."""
        if not os.path.exists(f"{self.path}.log"):
            return []
        with open(f"{self.path}.log", encoding="ascii") as file:
            rows = [line.split() for line in file if line.endswith("\n")]
        return [(call_id, event, number, int(float(dialogs))) for call_id, event, number, dialogs in rows]

    def find(self, event, number):
        """Returns the Call-ID of the call to that number if it has had the event, or else None."""
        return next((row[0] for row in self.history() if row[1:3] == (event, number)), None)

    def counts(self):
        """Returns each value that the number of dialogs has had."""
        return [0] + [dialogs for _, event, _, dialogs in self.history() if event != "busy"]

    def place_call(self, number, port):
        self.command(f"to{number}", PLACE_CALL, f"{number}:{port}")

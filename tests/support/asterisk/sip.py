"""SIP phones and trunks, played by sipp on 127.0.0.1.

A scenario stands still until the test tells it what its user does next. Such a command is a SIP request with the call's
Call-ID, of a method that Asterisk does not send in these calls."""

import itertools
import os
import socket
import subprocess

from support.harness import die_with_parent, eventually, free_port

HANG_UP, PRESS_KEY, TRANSFER, ANSWER, REJECT = "MESSAGE", "PRACK", "PUBLISH", "PRACK", "PUBLISH"

SDP = ("Content-Type: application/sdp\nContent-Length: [len]\n\nv=0\no=- 1 1 IN IP4 [local_ip]\ns=-\n"
       "c=IN IP4 [local_ip]\nt=0 0\nm=audio [media_port] RTP/AVP 0\n")
DTMF = "Content-Type: application/dtmf-relay\nContent-Length: [len]\n\nSignal=[$key]\nDuration=90\n"
EMPTY = "Content-Length: 0\n"
VIA = "Via: SIP/2.0/UDP [local_ip]:[local_port];branch=z9hG4bK[pid]-[call_number]-{}\n"
CONTACT = "Contact: <sip:x@[local_ip]:[local_port]>\n"


def send(text, then=None):
    return f"<send{jump(then)}><![CDATA[\n{text}\n]]></send>\n"


def jump(target):
    return f' next="{target}"' if target else ""


def receive(what, then=None, keep=(), optional=True, actions=""):
    """Waits for a request or a status code. `keep` maps variables to the headers that they are set from."""
    actions = "".join(f'<ereg regexp="[^ ].*" search_in="hdr" header="{header}:" assign_to="{name}"/>'
                      for name, header in dict(keep).items()) + actions
    return (f'<recv {"response" if isinstance(what, int) else "request"}="{what}" optional="{str(optional).lower()}"'
            f'{jump(then)}>{actions and f"<action>{actions}</action>"}</recv>\n')


def label(name):
    return f'<label id="{name}"/>\n'


def log(text, then=None):
    return f'<nop{jump(then)}><action><log message="[call_id] {text}"/></action></nop>\n'


def reply_ok(then=None):
    return send(f"SIP/2.0 200 OK\n[last_Via:]\n[last_From:]\n[last_To:]\n[last_Call-ID:]\n[last_CSeq:]\n{EMPTY}", then)


def caller_scenario(endpoint, caller_id, number):
    def request(method, body=EMPTY, then=None, to="To: [$to]", cseq="[cseq]", branch="[cseq]-[msg_index]"):
        return send(f"{method} sip:{number}@[remote_ip]:[remote_port] SIP/2.0\n{VIA.format(branch)}"
                    f"From: <sip:{endpoint}@[local_ip]>;tag=caller\n{to}\nCall-ID: [call_id]\nCSeq: {cseq} {method}\n"
                    f"Max-Forwards: 9\n{CONTACT}{body}", then)
    invite = {"to": f"To: <sip:{number}@[remote_ip]>", "cseq": 1, "branch": "invite"}
    failures = (403, 404, 480, 484, 486, 500, 503, 603)
    return "".join([
        request("INVITE", f"P-Asserted-Identity: <sip:{caller_id}@[local_ip]>\n{SDP}", **invite),
        label("early"), *(receive(code, "early") for code in (100, 180, 181, 183)),
        *(receive(code, f"failed{code}") for code in failures),
        receive(200, keep={"to": "To"}, optional=False), request("ACK", cseq=1), log("status 200"),
        label("talk"), receive("BYE", "bye"), receive("NOTIFY", "notify"), receive(200, "talk"), receive(202, "talk"),
        receive(PRESS_KEY, "key", {"key": "Subject"}), receive(TRANSFER, "refer", {"target": "Subject"}),
        receive(HANG_UP, optional=False), request("BYE"), log("hung up", "talk"),
        label("key"), request("INFO", DTMF), log("key", "talk"),
        label("refer"), request("REFER", f"Refer-To: [$target]\n{EMPTY}", "talk"),
        label("notify"), reply_ok("talk"),
        *(label(f"failed{code}") + request("ACK", **invite | {"to": "[last_To:]"}) + log(f"status {code}", "end")
          for code in failures),
        label("bye"), reply_ok(), log("bye"), label("end"), "<nop/>"])


def callee_scenario(asterisk_port):
    def respond(code, body=EMPTY, then=None):
        return send(f"SIP/2.0 {code} -\nVia: [$via]\nFrom: [$from]\nTo: [$to];tag=callee\nCall-ID: [call_id]\n"
                    f"CSeq: [$cseq]\n{CONTACT}{body}", then)
    return "".join([
        receive("INVITE", keep={name.lower(): name for name in ("Via", "From", "To", "CSeq")}, optional=False),
        respond(180), log("ringing"),
        receive("CANCEL", "cancel"), receive(HANG_UP, "busy"), receive(REJECT, "reject"),
        receive(ANSWER, optional=False), respond(200, SDP), receive("ACK", optional=False), log("answered"),
        receive("BYE", "bye"), receive(HANG_UP, optional=False),
        send(f"BYE sip:x@127.0.0.1:{asterisk_port} SIP/2.0\n{VIA.format('bye')}From: [$to];tag=callee\nTo: [$from]\n"
             f"Call-ID: [call_id]\nCSeq: 1 BYE\nMax-Forwards: 9\n{EMPTY}", "end"),
        label("bye"), reply_ok("end"),
        label("busy"), respond(486, then="failed"), label("reject"), respond(503, then="failed"),
        label("cancel"), reply_ok(), respond(487), label("failed"), receive("ACK", optional=False),
        label("end"), "<nop/>"])


class Sipp:
    """One sipp process. Its files are `path` with various extensions."""

    _serials = itertools.count(1)

    def __init__(self, path, scenario, *options):
        self.path, self.port = path, free_port(6)
        with open(f"{path}.xml", "w", encoding="ascii") as file:
            file.write(f'<?xml version="1.0"?>\n<scenario name="test">\n{scenario}\n</scenario>\n')
        command = ["sipp", "-sf", f"{path}.xml", "-i", "127.0.0.1", "-bind_local", "-p", self.port,
                   "-ci", "127.0.0.1", "-cp", self.port + 1, "-mi", "127.0.0.1", "-mp", self.port + 2,
                   "-nostdin", "-default_behaviors", "none", "-timer_resol", 20, "-trace_logs",
                   "-log_file", f"{path}.log", "-trace_err", "-error_file", f"{path}.err", *options]
        self.process = subprocess.Popen(map(str, command), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                        stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)

    def close(self):
        self.process.kill()
        self.process.wait()

    def logged(self, call_id):
        """Returns what the scenario has logged for a call."""
        if not os.path.exists(f"{self.path}.log"):
            return []
        with open(f"{self.path}.log", encoding="ascii") as file:
            return [line.strip().partition(" ")[2] for line in file if line.startswith(f"{call_id} ")]

    def wait_logged(self, call_id, prefix):
        return eventually(lambda: next((text for text in self.logged(call_id) if text.startswith(prefix)), None), 30,
                          f"{os.path.basename(self.path)} logs '{prefix}'")

    def command(self, call_id, method, subject="-"):
        serial = next(self._serials)
        lines = [f"{method} sip:x@127.0.0.1 SIP/2.0", f"Via: SIP/2.0/UDP 127.0.0.1;branch=z9hG4bKtest{serial}",
                 "From: <sip:x@127.0.0.1>;tag=test", "To: <sip:x@127.0.0.1>", f"Call-ID: {call_id}",
                 f"CSeq: {serial} {method}", f"Subject: {subject}", "Content-Length: 0", "", ""]
        with socket.socket(type=socket.SOCK_DGRAM) as sock:
            sock.bind(("127.0.0.1", 0))
            sock.sendto("\r\n".join(lines).encode(), ("127.0.0.1", self.port))

"""SIP phones and carriers on 127.0.0.1, all served by one thread, which record when each call is answered and ends.

Unlike the sipp scenarios of sip.py, they need no process per call, so a test can place hundreds of calls."""

import contextlib
import itertools
import re
import selectors
import socket
import struct
import threading
import time
import traceback

from support.harness import seconds

HOST = "127.0.0.1"
RINGING, OK, REDIRECT, BUSY, CANCELLED, UNAVAILABLE = 180, 200, 302, 486, 487, 503
AUDIO_INTERVAL = 0.1  # Asterisk removes a Local channel from a call only once audio passes through it.
_serials = itertools.count(1)


def header(message, name):
    return re.search(rf"(?mi)^{name}: *(.*?)\r$", message)[1]


def bound_socket(host=HOST):
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.bind((host, 0))
    return sock


class Dialog:
    """One call of a party. `answered` and `ended` are times of time.monotonic(), or None."""

    def __init__(self, party, call_id, number, local, remote):
        self.party, self.id, self.number, self.local, self.remote = party, call_id, number, local, remote
        self.status = self.answered = self.ended = self.audio_port = self.invite = None
        self.audio_host = HOST
        self.transferred, self.cseq = False, 0
        party.dialogs[call_id] = self

    @property
    def duration(self):
        return self.ended - self.answered if self.answered else 0

    def request(self, method, headers="", body="", branch=None):
        self.cseq += method not in ("ACK", "CANCEL")
        self.party.send(f"{method} sip:{self.number}@{HOST}:{self.party.phones.pbx_port} SIP/2.0\n"
                        f"Via: SIP/2.0/UDP {self.party.address};branch=z9hG4bK{branch or next(_serials)}\n"
                        f"From: {self.local}\nTo: {self.remote}\nCall-ID: {self.id}\nCSeq: {self.cseq} {method}\n"
                        f"Max-Forwards: 70\n{headers}", body)

    def set_status(self, status, message):
        """Records the final response to the INVITE. `message` has Asterisk's SDP."""
        self.status = status
        if status == OK:
            self.answered, self.audio_port = time.monotonic(), int(re.search(r"m=audio (\d+)", message)[1])
            self.audio_host = re.search(r"c=IN IP4 (\S+)", message)[1]
        else:
            self.ended = time.monotonic()

    def respond(self, status):
        if status != RINGING:
            self.set_status(status, self.invite)
        self.party.reply(self.invite, status, self.local, self.number)

    def result(self):
        """Waits for the final response to the INVITE, and returns its status."""
        return self.party.phones.wait(lambda: self.status, f"the call to {self.number} gets a response")

    def wait_ended(self):
        self.party.phones.wait(lambda: self.ended, f"the call to {self.number} ends")
        return self

    def hang_up(self):
        with self.party.phones.changed:
            if not self.status:
                self.remote = self.remote.partition(";tag=")[0]
                self.request("CANCEL", branch=self.id)
                self.result()  # An answer may cross the CANCEL.
            if not self.ended:
                self.ended = time.monotonic()
                self.request("BYE")
        return self.wait_ended()

    def press(self, keys):
        for key in keys:
            self.request("INFO", "Content-Type: application/dtmf-relay\n", f"Signal={key}\nDuration=90\n")
            time.sleep(3 * AUDIO_INTERVAL)  # Asterisk processes a queued key when the next frame arrives.

    def transfer(self, number, replaces=None):
        """A blind transfer, or an attended one if `replaces` is the party's second call. The party then hangs up."""
        self.result()  # The REFER needs the tag of the response.
        target = f"sip:{number}@{HOST}"
        if replaces:
            to_tag, from_tag = (each.split("tag=")[1] for each in (replaces.remote, replaces.local))
            target += f"?Replaces={replaces.id}%3Bto-tag%3D{to_tag}%3Bfrom-tag%3D{from_tag}"
        self.request("REFER", f"Refer-To: <{target}>\n")
        self.party.phones.wait(lambda: self.transferred or self.ended, f"the transfer to {number} ends")
        self.hang_up()


class Party:
    """An endpoint. `respond` maps a called number to a status; REDIRECT sends the call on to that number."""

    dialog_type = Dialog

    def __init__(self, phones, name):
        self.phones, self.name, self.socket = phones, name, bound_socket(phones.host)
        self.address = f"{phones.host}:{self.socket.getsockname()[1]}"
        self.dialogs, self.received, self.respond = {}, [], lambda number: OK
        self.media_port = None  # Where the party receives RTP. By default, all share a port that nobody reads.

    def call(self, number, caller_id=None, caller_name=""):
        with self.phones.changed:
            dialog = Dialog(self, f"call{next(_serials)}", number, f"<sip:{self.name}@{HOST}>;tag=caller",
                            f"<sip:{number}@{HOST}>")
            dialog.request("INVITE", f'P-Asserted-Identity: "{caller_name}" <sip:{caller_id or self.name}@{HOST}>\n',
                           self.phones.sdp(self), dialog.id)
        return dialog

    def tick(self):
        """Runs at least once per AUDIO_INTERVAL, for a subclass's timers."""

    def find(self, number):
        """Returns the last call to this number that the party has received, or None."""
        return next((dialog for dialog in reversed(self.received) if dialog.number == number), None)

    def gets(self, number):
        return self.phones.wait(lambda: self.find(number), f"{self.name} gets the call to {number}")

    def send(self, head, body="", contact=None):
        body = body.replace("\n", "\r\n")
        head += f"Contact: <sip:{contact or self.name}@{self.address}>\n"
        head += "Content-Type: application/sdp\n" * body.startswith("v=0") + f"Content-Length: {len(body)}\n\n"
        self._transmit(head.replace("\n", "\r\n") + body)

    def _transmit(self, message):
        self.socket.sendto(message.encode(), (HOST, self.phones.pbx_port))

    def reply(self, request, status, to=None, contact=None):
        copied = "".join(f"{name}: {header(request, name)}\n" for name in ("Via", "From", "Call-ID", "CSeq"))
        self.send(f"SIP/2.0 {status} -\n{copied}To: {to or header(request, 'To')}\n",
                  self.phones.sdp(self) if status == OK and request.startswith("INVITE") else "", contact)

    def receive(self):
        data, sender = self.socket.recvfrom(65536)
        if sender[1] != self.phones.pbx_port:  # Any Asterisk sends RTCP to the port after that of its party's RTP.
            return
        self._on_message(data.decode(errors="replace"))

    def _on_message(self, message):
        method, target = message.split()[:2]
        dialog = self.dialogs.get(header(message, "Call-ID"))
        if method == "SIP/2.0":
            self._on_response(dialog, int(target), message)
        elif method == "INVITE" and not dialog:
            self._on_call(re.match(r"sip:([^@]*)", target)[1], message)
        elif method != "ACK" and dialog and message != dialog.invite:
            self._on_request(dialog, method, message)

    def _on_response(self, dialog, status, message):
        if header(message, "CSeq") in ("1 MESSAGE", "1 REGISTER") and dialog:
            dialog.status = status
        if header(message, "CSeq") != "1 INVITE":
            return
        dialog.remote = header(message, "To")
        if status >= OK:
            dialog.request("ACK", branch=status != OK and dialog.id)
            if not dialog.status:
                dialog.set_status(status, message)

    def _on_call(self, number, message):
        dialog = self.dialog_type(self, header(message, "Call-ID"), number, header(message, "To") + ";tag=callee",
                                  header(message, "From"))
        dialog.invite = message
        dialog.respond(self.respond(number))
        self.received.append(dialog)

    def _on_request(self, dialog, method, message):
        self.reply(message, OK)
        if method == "BYE":
            dialog.ended = dialog.ended or time.monotonic()
        elif method == "CANCEL" and not dialog.status:
            dialog.respond(CANCELLED)
        elif method == "NOTIFY" and header(message, "Subscription-State").startswith("terminated"):
            dialog.transferred = True


class Softphones:
    """The parties of one Asterisk, by the name of their endpoint."""

    host, party_type = HOST, Party

    def __init__(self, pbx_port, names, audio=True):
        self.pbx_port, self.changed, self._audio, self._closing = pbx_port, threading.Condition(), audio, False
        self._parties, self._media = {name: self.party_type(self, name) for name in names}, bound_socket(self.host)
        self._failure, self._thread = "", threading.Thread(target=self._serve_or_fail, daemon=True)
        self._thread.start()

    def __getitem__(self, name):
        return self._parties[name]

    def __iter__(self):
        return iter(self._parties.values())

    def sdp(self, party):
        return (f"v=0\no=- 1 1 IN IP4 {self.host}\ns=-\nc=IN IP4 {self.host}\nt=0 0\n"
                f"m=audio {party.media_port or self._media.getsockname()[1]} RTP/AVP 0\n")

    def endpoints(self, context_of):
        """Returns the sections for pjsip.conf, which must have a template [endpoint]."""
        return "".join(f"[{party.name}](endpoint)\ncontext = {context_of(party.name)}\naors = {party.name}\n"
                       f"[{party.name}]\ntype = aor\ncontact = sip:{party.name}@{party.address}\n" for party in self)

    def wait(self, condition, what):
        with self.changed:
            value = self.changed.wait_for(condition, seconds(40))
        assert value, f"{what}: not within {seconds(40):g} s{self._failure}"
        return value

    def close(self):
        self._closing = True
        self._thread.join()
        for sock in self._media, *(party.socket for party in self):
            sock.close()

    def _send_audio(self, sequence):
        packet = struct.pack(">BBHII", 0x80, 0, sequence % 65536, 160 * sequence, 1) + b"\xff" * 160
        for party in self:
            for dialog in party.dialogs.values():
                if dialog.answered and not dialog.ended:
                    self._media.sendto(packet, (dialog.audio_host, dialog.audio_port))

    def _serve_or_fail(self):
        """pytest omits the exception of a thread if the test fails too."""
        try:
            self._serve()
        except Exception:
            self._failure = f", because the phones have failed:\n{traceback.format_exc()}"
            raise

    def _serve(self):
        sequence, audio_due = itertools.count(), 0
        with contextlib.closing(selectors.DefaultSelector()) as selector:
            for party in self:
                selector.register(party.socket, selectors.EVENT_READ, party)
            while not self._closing:
                ready = selector.select(AUDIO_INTERVAL)
                with self.changed:
                    for key, _ in ready:
                        key.data.receive()
                    for party in self:
                        party.tick()
                    if self._audio and time.monotonic() >= audio_due:
                        audio_due = time.monotonic() + AUDIO_INTERVAL
                        self._send_audio(next(sequence))
                    self.changed.notify_all()

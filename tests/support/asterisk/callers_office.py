"""Test fixture: an office with voicemail, conferences, a voice bot and ARI, and a base for tests that compare the bill
with the carrier's ledger."""

import contextlib
import math
import re
import socket
import socketserver
import threading
import uuid
from collections import Counter

from support.asterisk.countries import AutoOffice
from support.asterisk.metered_office import reported
from support.asterisk.pbx import read, write
from support.asterisk.rules_office import PlainOffice, RulesTest
from support.asterisk.softphones import HOST, OK, REDIRECT, RINGING, Dialog
from support.harness import eventually, free_port
from support.page import blocks_of
from support.phones import lock

EMERGENCY = "112"
PAGE = "who-pays.md"
MODULES = """codec_resample res_audiosocket chan_audiosocket res_adsi res_smdi app_voicemail app_disa bridge_softmix
    app_cdr chan_bridge_media app_confbridge app_page res_pjsip_registrar res_pjsip_messaging
    res_http_websocket res_websocket_client res_stasis res_stasis_answer res_stasis_playback
    res_stasis_recording res_stasis_snoop res_ari res_ari_model res_ari_events res_ari_channels""".split()
PASSWORD = "7"
VOICEMAIL = "[general]\nformat = wav\ndialout = from-internal\n[default]\n" + "".join(
    f"{mailbox} => {PASSWORD},User\n" for mailbox in (101, 109)) + "500 => ,Sales\n"
# Key 1 of a conference runs the context `invite`.
CONFBRIDGE = "[default_user]\ntype = user\nquiet = yes\n[default_menu]\ntype = menu\n1 = dialplan_exec(invite,s,1)\n"
# A call's guard outlasts it by some seconds, and sends no count. The channel that routes texts never ends.
NO_CALL = re.compile(r"[^!]*!tally-(minutes|guard)!guard!|Local/answer@tally-send[^!]*;2!|Message/")


def block(kind, text):
    """Returns the only code block of the page that is of this kind and contains the text."""
    found, = (each.text for each in blocks_of(f"deploy/docs/{PAGE}") if each.kind == kind and text in each.text)
    return found


class SilentBot(socketserver.BaseRequestHandler):
    """An AudioSocket server that discards the call's audio."""

    def handle(self):
        with contextlib.suppress(ConnectionResetError):
            while self.request.recv(4096):
                pass


class CallersOffice(PlainOffice):
    """The devices `desk` and `app` share the endpoint 201, and the endpoint 109-app names 109 as its payer.
    102 has the page's option for texts, and the account code `sales`."""

    phone_names = ("101", "102", "109", "109-app", "desk", "app")

    def __init__(self, release):
        super().__init__(release)
        folder, self.http_port = self.pbx.folder, free_port()
        self["desk"].name = self["app"].name = "201"
        pjsip = (read(folder, "pjsip.conf") + "[201](endpoint)\ncontext = from-internal\naors = 201\n" +
                 block("ini", "max_contacts"))
        for name, option in (("102", block("ini", "message_context") + "accountcode = sales\n"),
                             ("109-app", "set_var = TALLY_PAYER=109\n")):
            pjsip = pjsip.replace(f"[{name}](endpoint)\n", f"[{name}](endpoint)\n{option}")
        write(folder, pjsip=pjsip, voicemail=VOICEMAIL, confbridge=CONFBRIDGE,
              modules=read(folder, "modules.conf") + "".join(f"load = {name}.so\n" for name in MODULES),
              http=f"[general]\nenabled = yes\nbindaddr = {HOST}\nbindport = {self.http_port}\n",
              ari="[general]\nenabled = yes\n[dialer]\ntype = user\npassword = PASSWORD\n")
        self._bot = socketserver.ThreadingTCPServer((HOST, 0), SilentBot)
        self._bot.daemon_threads = True
        threading.Thread(target=self._bot.serve_forever, daemon=True).start()

    def close(self):
        super().close()
        self._bot.shutdown()
        self._bot.server_close()

    def bot_action(self):
        """Returns the fields of the page's AMI action, for a new call of this office's voice bot."""
        text = re.sub(r":9092/[^/]*", f":{self._bot.server_address[1]}/{uuid.uuid4()}", block("text", "AudioSocket"))
        return dict(line.split(": ") for line in text.splitlines())

    def register(self, device):
        assert self._request(self[device], "REGISTER", self[device].name) == OK

    def text(self, phone, number):
        """Sends a SIP MESSAGE, and returns the status of its response."""
        return self._request(self[phone], "MESSAGE", number, "Content-Type: text/plain\n", "Hello")

    def _request(self, party, method, target, headers="", body=""):
        with self.phones.changed:
            dialog = Dialog(party, str(uuid.uuid4()), target, f"<sip:{party.name}@{HOST}>;tag=sender",
                            f"<sip:{target}@{HOST}>")
            dialog.request(method, headers, body)
        return dialog.result()

    def ari_application(self):
        """Returns a WebSocket that keeps the application `dialer` registered. Nothing reads its events."""
        link = socket.create_connection((HOST, self.http_port))
        link.sendall(b"GET /ari/events?app=dialer&api_key=dialer:PASSWORD HTTP/1.1\r\nHost: pbx\r\n"
                     b"Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                     b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
        eventually(lambda: "dialer" in self.ami.cli("ari show apps"), 30, "the application is registered")
        return link

    def calls(self):
        """Returns the names of all channels, except those of guards and of texts."""
        return [line.partition("!")[0] for line in self.channels() if not NO_CALL.match(line)]


class AutoCallersOffice(CallersOffice, AutoOffice):
    """Its routes pass `auto` to the German table."""


class CallersTest(RulesTest):
    """109 is locked. A test states the outcome of each call, and ends with assertLedger()."""

    office_type, maxDiff = CallersOffice, None

    def rules(self, dialplan="", **settings):
        self.answered = []  # The carrier's dialog and the payer of each call.
        self.use(dialplan, **{"TALLY_MONTHLY_MINUTES": 500, "TALLY_MONTHLY_CALLS": "", "TALLY_PREPAID": "",
                              "TALLY_FRAUD_CAP": "2,for=1h,route=abroad"} | settings)
        lock(self.node_, "109")
        self.hang_up()

    def logged(self, text):
        """Returns whether Asterisk has logged the text during the current call."""
        return text in self.office.pbx.log()[self.call_start:]

    def hang_up(self):
        """Ends the current call, and waits for its counts."""
        def ended():
            names = self.office.calls()
            for name in names:
                if not name.startswith("MulticastRTP/") and "@tally-" not in name:
                    self.ami.cli(f"channel request hangup {name}")
            return not names
        self.office.end_consultations()
        eventually(ended, 60, "the call ends")
        self.office.clear_events()
        self.call_start = len(self.office.pbx.flush_log())

    def talks(self, phone, extension=None):
        """Returns the phone's dialog of an incoming call."""
        self.office[phone].received.clear()
        self.assertEqual(self.office["trunk1"].call(extension or phone).result(), OK)
        self.ami.wait(lambda: self.ami.find("BridgeEnter", BridgeNumChannels="2"), f"{phone} is connected")
        return self.office[phone].received[-1]

    def transfers(self, phone, number, extension=None):
        self.talks(phone, extension).request("REFER", f"Refer-To: <sip:{number}@127.0.0.1>\n")
        return number

    def forwards(self, phone, number, extension=None):
        """Returns the caller's dialog."""
        return self.redirects(phone, number, lambda: self.office["trunk1"].call(extension or phone))

    def redirects(self, phone, number, place_call):
        """Forwards the call with which place_call() rings the phone, and returns that function's result."""
        self.office[phone].received.clear()
        self.office[phone].respond = lambda _: RINGING
        call = place_call()
        ringing, = self.office.phones.wait(lambda: self.office[phone].received, f"{phone} rings")
        ringing.number = number
        ringing.respond(REDIRECT)
        self.office[phone].respond = self.office.phone_response
        return call

    def assertConnects(self, number, payer=None):
        """The current call reaches the number. Without a payer, it must not be billed."""
        carrier = self.office["trunk1"]
        call = carrier.gets(number)
        if payer:  # The meter starts before the bridge.
            self.office.wait_bridged(number)
        self.answered.append((call, payer))
        carrier.received.remove(call)
        self.hang_up()

    def assertRefused(self, cause="locked"):
        eventually(lambda: self.logged(f"TALLY_CAUSE={cause}") or self.office.carrier_calls(), 60, "the call's result")
        self.hang_up()
        self.assertEqual([call.number for call in self.office.carrier_calls()], [])

    def assertLedger(self):
        ledger = Counter()
        for call, payer in self.answered:
            if payer:
                ledger[payer] += math.ceil(call.wait_ended().duration / 60)
        self.assertEqual((reported(self.node_, "minutes"), self.office.carrier_calls()), (ledger, []))
        self.assertEqual(self.warnings(), [])

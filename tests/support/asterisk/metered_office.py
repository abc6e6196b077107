"""Test fixture: a real Asterisk with SIP phones and carriers, and the ways in which a phone causes an outbound call.

The first digit of an outside number selects the route. Requires root."""

import itertools
import os
import re
import time
from unittest import mock

from support.asterisk.pbx import BASE_INCLUDE, Pbx, read, write
from support.asterisk.softphones import OK, REDIRECT, RINGING, Softphones
from support.harness import eventually
from support.reports import listing, sums

PHONES = ("101", "102", "103", "104", "105", "106", "107", "108", "201", "202", "front-desk")
TRUNKS = ("trunk1", "trunk2", "sim7", "sim8")
# All offices share these, because Asterisk skips a port that is in use. They are below those of free_port().
RTP_PORTS = range(6001, 9000)
# Any blind transfer can log this, even without Tally: two threads of res_pjsip_refer.c may cancel one subscription.
REFER_RACE = "stasis.c: Internal error: subscription has invalid topic"

# *PHONE*NUMBER rings a phone that forwards the call to NUMBER, and 9NUMBER rings 202.
INTERNAL = """[from-pstn]
include => from-internal
[from-internal]
exten => _[12]0X,1,Dial(PJSIP/${EXTEN})
 same => n,Hangup()
exten => _*.,1,Dial(PJSIP/${CUT(EXTEN,*,3)}@${CUT(EXTEN,*,2)})
 same => n,Hangup()
exten => _9X.,1,Dial(PJSIP/${EXTEN}@202)
 same => n,Hangup()
exten => 700,1,Park(default,s)
 same => n,Hangup()
exten => _7XX,1,ParkedCall(default,${EXTEN})
 same => n,Hangup()
"""
_serials = itertools.count(10000)


def number_on(route):
    """Returns an outside number that no other call has."""
    return f"{route}{next(_serials)}"


def reported(node, name):
    """Returns what `tallyctl report` bills for a quota, by key, or None while the node lacks a part of the log."""
    rows = listing(node, f"report {name} --kind quota --by month")
    return rows if rows is None else sums((row.get("of") or "", row["amount"]) for row in rows)


class MeteredOffice:
    """Every party answers, except that a phone forwards a call for an outside number to that number."""

    phone_names = PHONES
    audio = True

    def __init__(self, release):
        self.pbx = pbx = Pbx(release, "", RTP_PORTS)
        pbx.callees.close()
        self.phones = Softphones(pbx.sip_port, self.phone_names + TRUNKS, self.audio)
        endpoints = self.phones.endpoints(lambda name: "from-pstn" if name in TRUNKS else "from-internal")
        write(pbx.folder, extensions="[globals]\n#include globals_custom.conf\n#include extensions_custom.conf\n",
              # No call can be placed to `offline`, as to a gateway that has not registered.
              pjsip=read(pbx.folder, "pjsip.conf").partition("; Callers")[0] + endpoints +
              "[offline](endpoint)\naors = offline\n[offline]\ntype = aor\nmax_contacts = 1\n",
              modules=read(pbx.folder, "modules.conf") + "load = func_hangupcause.so\n",
              features="[featuremap]\natxfer => *2\n")
        self.reset_parties()

    def start(self):
        self.pbx.start()
        self.ami, self._consultations = self.pbx.ami, []
        self.ami.action("Events", EventMask="call,cdr,user")
        return self

    def restart(self):
        """Starts the stopped Asterisk with its dialplan and its AstDB."""
        with mock.patch.dict(os.environ, RIG_KEEP="1"):
            self.start()

    def close(self):
        self.pbx.close()
        self.phones.close()

    def __getitem__(self, name):
        return self.phones[name]

    def reset_parties(self):
        self.ringing = set()  # The numbers that nobody answers by themselves.
        for party in self.phones:
            party.respond = self.phone_response if party.name in self.phone_names else self.carrier_response

    def carrier_response(self, number):
        return RINGING if number in self.ringing else OK

    def phone_response(self, number):
        return REDIRECT if re.fullmatch(r"[0-8]\d{5,}", number) else self.carrier_response(number)

    def use(self, node, routes, include=BASE_INCLUDE, **variables):
        """`routes` maps first digits to the lines of a route. Further contexts may follow the last line."""
        text = "".join(f"[from-internal](+)\nexten => _{digit}XXXX.,1,Set(CALLERID(num)=12125550100)\n{lines}\n"
                       for digit, lines in routes.items())
        self.pbx.use(node, f"{INTERNAL}{text}[sentinel]\nexten => s,1,Answer()\n", [include], **variables)

    def answered(self, number):
        """Waits until a carrier has answered the number and Asterisk has connected it, and returns that dialog."""
        dialog = self.phones.wait(lambda: next((found for trunk in TRUNKS if (found := self[trunk].find(number)) and
                                                found.answered), None), f"a carrier answers {number}")
        self.wait_bridged(number)
        return dialog

    def wait_bridged(self, number):
        """Waits until the channel that was dialed for the number is bridged to its caller, and returns its name."""
        def bridged():
            time.sleep(0.05)
            channels = {event["DestChannel"] for event in self.ami.find("DialBegin")
                        if event["DialString"].startswith(f"{number}@") and event["DestChannel"].startswith("PJSIP/")}
            return min(channels & self.bridged_channels(), default=None)
        return eventually(bridged, 40, f"{number} is connected")

    def bridged_channels(self):
        """Returns the channels that have entered a bridge that has had two parties. Only those can be transferred."""
        complete = {event["BridgeUniqueid"] for event in self.ami.find("BridgeEnter", BridgeNumChannels="2")}
        return {event["Channel"] for event in self.ami.find("BridgeEnter") if event["BridgeUniqueid"] in complete}

    def clear_events(self):
        self.pbx.flush_events()
        self.ami.events.clear()

    def carrier_calls(self):
        return [dialog for trunk in TRUNKS for dialog in self[trunk].received]

    def call_ids(self, phone=""):
        """Returns the unique id of each call that a phone has dialed, oldest first."""
        return [event["Uniqueid"] for event in self.ami.find("DialBegin")
                if event.get("Channel", "").startswith(f"PJSIP/{phone}")]

    def wait_idle(self):
        """Waits until all calls have ended and their counts are delivered. Only a watcher may remain."""
        eventually(lambda: time.sleep(0.1) or not self.channels(), 60, "all channels end")

    def channels(self):
        """Returns a line for each channel, except the watcher."""
        return [line for line in self.ami.cli("core show channels concise").splitlines()
                if "!" in line and "!tally-watch!" not in line]

    def log_lines(self, pattern, start=0):
        return [line for line in self.pbx.flush_log()[start:].splitlines()
                if pattern in line and " VERBOSE" not in line and REFER_RACE not in line]

    def consult(self, call, number):
        """Begins an attended transfer by feature code, and returns the Local channel that calls the number."""
        call.result()  # A key needs the tag of the response.
        log_start, start = len(self.pbx.flush_log()), len(self.ami.events)
        call.press("*2")
        eventually(lambda: "pbx-transfer" in self.pbx.log()[log_start:], 30, "Asterisk asks for the number")
        call.press(f"{number}#")
        channel, *_ = self.ami.wait(lambda: [event["Channel"] for event in self.ami.find("Newchannel", start)
                                             if re.fullmatch(f"Local/{re.escape(number)}@.*;1", event["Channel"])],
                                    f"Asterisk calls {number}")
        self._consultations.append(channel)
        return channel

    # Asterisk's bridge_basic.c can deadlock or crash if the transferrer hangs up just as another party of the transfer
    # answers or hangs up. The next two methods keep those events apart.

    def transfer_by_keys(self, call, number):
        """Completes a transfer by feature code, and returns the carrier's dialog."""
        start, channel = len(self.ami.events), self.consult(call, number)
        dialog = self.answered(number)
        self.ami.wait(lambda: self.ami.find("Newstate", start, Channel=channel, ChannelStateDesc="Up"),
                      "the consultation is answered")
        call.hang_up()
        self.ami.wait(lambda: self.ami.find("AttendedTransfer", start), "the transfer is complete")
        return dialog

    def end_consultations(self):
        """Asterisk lists a consultation's channel until it has finished with the transfer."""
        def ended():
            names = {line.partition("!")[0] for line in self.channels()}
            self._consultations = [name for name in self._consultations if name in names]
            for name in self._consultations:
                self.ami.action("Hangup", Channel=name)
            return not self._consultations
        eventually(ended, 30, "the consultations end")

    def end_calls(self):
        """Prepares Asterisk for the next test."""
        with self.pbx.killed_on_failure():
            self.end_consultations()
            eventually(lambda: not self.ami.cli("channel request hangup all").strip(), 30, "all channels end")
            self.pbx.forget_reports()
            self.clear_events()

    # Each of these makes `phone` cause a call to `number`, and returns the carrier's dialog.

    def direct(self, phone, number):
        self[phone].call(number)
        return self.answered(number)

    def forwarded(self, phone, number):
        self["201"].call(f"*{phone}*{number}")
        return self.answered(number)

    def from_dialer(self, phone, number, **fields):
        self.ami.send("Originate", Channel=f"Local/{number}@from-internal", Context="from-internal", Exten=f"9{number}",
                      Priority=1, Account=phone, CallerID="201", Codecs="ulaw", Async="yes", **fields)
        self.wait_bridged(f"9{number}")
        return self.answered(number)

    def talks(self, phone, number):
        """Returns the phone's dialog, once the call is connected."""
        call = self[phone].call(number)
        assert call.result() == OK, f"{phone} gets {call.status} for {number}"
        self.wait_bridged(number)
        return call

    def transferred_blindly(self, phone, number):
        """The phone calls outside, and transfers that call to a colleague."""
        self.talks(phone, number).transfer(f"9{number}")
        self.wait_bridged(f"9{number}")
        return self.answered(number)

    def transferred_attended(self, phone, number):
        self.talks(phone, number).transfer(f"9{number}", replaces=self.talks(phone, f"9{number}"))
        return self.answered(number)

    def transferred_outward(self, phone, number):
        """The phone transfers a colleague to the outside number."""
        self.talks(phone, f"9{number}").transfer(number)
        return self.answered(number)

    def transfer_while_ringing(self, phone, first, second, callee):
        """Asterisk replaces the channel that is dialing `second` with that of the party at `first`."""
        call = self.talks(phone, first)
        self.ringing.add(second)
        consultation = self[phone].call(second)
        ringing = self.phones.wait(lambda: "tag=" in consultation.remote and callee(), f"{second} rings")
        call.transfer(second, replaces=consultation)
        return ringing

    def transferred_while_ringing(self, phone, number):
        """The phone calls outside, and transfers that call before the colleague answers."""
        self.transfer_while_ringing(phone, number, f"9{number}", lambda: self["202"].find(f"9{number}")).respond(OK)
        self.wait_bridged(f"9{number}")
        return self.answered(number)

    def ringing_outward(self, phone, number):
        """The phone transfers a colleague to the outside number, which is still ringing."""
        return self.transfer_while_ringing(phone, f"9{number}", number, lambda: next(
            (found for trunk in TRUNKS if (found := self[trunk].find(number)) and not found.status), None))

    def transferred_outward_while_ringing(self, phone, number):
        self.ringing_outward(phone, number).respond(OK)
        return self.answered(number)

    def parked(self, phone, number):
        """The phone parks the call, and a colleague retrieves it."""
        self.talks(phone, number).transfer("700")
        channel = self.wait_bridged(number)
        parked, = self.ami.wait(lambda: self.ami.find("ParkedCall", ParkeeChannel=channel), f"{number} is parked")
        assert self["201"].call(parked["ParkingSpace"]).result() == OK
        return self.answered(number)


CALL_PATHS = (MeteredOffice.direct, MeteredOffice.forwarded, MeteredOffice.from_dialer,
              MeteredOffice.transferred_blindly, MeteredOffice.transferred_attended, MeteredOffice.transferred_outward,
              MeteredOffice.transferred_while_ringing, MeteredOffice.transferred_outward_while_ringing,
              MeteredOffice.parked)


def hang_up_parties(office):
    """Ends all calls and waits for their counts, which `channel request hangup all` could postpone."""
    office.end_consultations()
    for name in (line.partition("!")[0] for line in office.channels() if line.startswith("PJSIP/")):
        office.ami.cli(f"channel request hangup {name}")
    office.wait_idle()


def talk(dialog, at_least=1):
    """The carrier hangs up in the middle of a second. Returns the started seconds of the call."""
    elapsed = time.monotonic() - dialog.answered
    time.sleep(max(at_least - 0.5, int(elapsed + 0.5) + 0.5) - elapsed)
    return int(dialog.hang_up().duration) + 1

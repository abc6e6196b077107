"""The ways in which an office uses a trunk: transfers, forwarding, Follow Me, parking and click-to-call."""

import itertools

from support.asterisk import sip
from support.asterisk.pbx import Call, send_silence
from support.harness import eventually

DIALPLAN = """
[from-internal-custom]
exten => _3X.,1,Dial(PJSIP/trunk2/sip:${EXTEN}@${OTHERS})
 same => n,Hangup()
exten => 700,1,Park(default,s)
 same => n,Hangup()
exten => _7XX,1,ParkedCall(default,${EXTEN})
 same => n,Hangup()

; After the limit, 41NUMBER is forwarded as in FreePBX 17, and 42NUMBER also rings a phone, as Follow Me does.
[from-pstn-custom]
exten => _4X.,1,Gosub(tally-limit,s,1(${INBOUND_LIMIT}))
 same => n,GotoIf($[${EXTEN:1:1} = 1]?from-internal,${EXTEN:2},1)
 same => n,Dial(PJSIP/201&Local/${EXTEN:2}@from-internal)
 same => n,Hangup()
"""
# The number of the carrier's channels that each action leaves in use, unless the trunk is full.
CHANNELS = {"plain_call": 1, "blind_transfer": 1, "attended_transfer": 1, "transfer_to_outside": 2, "parking": 1,
            "click_to_call": 1, "inbound_call": 1, "forwarding": 2, "follow_me": 2}
_serials = itertools.count(1000)


class Office:
    """A PBX whose trunk number `trunk`, 1 or 3, leads to `carrier`. `others` answers for colleagues and for the trunk
    that takes the overflow. Each action returns once its call is stable, with the number to pass to hang_up(), or with
    None if the call was refused."""

    def __init__(self, pbx, node, folder, carrier, others, trunk, limit):
        self.pbx, self.ami, self.folder, self.carrier, self.others = pbx, pbx.ami, folder, carrier, others
        self.route, self.phones = {1: "0", 3: "9"}[trunk], {}
        pbx.use(node, DIALPLAN, OTHERS=f"127.0.0.1:{others.port}", INBOUND_LIMIT=limit,
                TRUNK_2=f"PJSIP/trunk2/sip:NUMBER@127.0.0.1:{others.port}",
                **{f"TRUNK_{trunk}": f"PJSIP/trunk1/sip:NUMBER@127.0.0.1:{carrier.port}",
                   f"TALLY_LIMIT_{trunk}": limit})

    def close(self):
        for call in itertools.chain(*self.phones.values()):
            call.sipp.close()

    def _number(self, prefix=None):
        return f"{prefix or self.route}{next(_serials)}"

    def _bridged(self, number, start):
        """Waits until the channel that was dialed for the number is in a bridge, and returns its name."""
        channel, = self.ami.wait(lambda: [event["DestChannel"] for event in self.ami.find("DialBegin", start)
                                          if f"sip:{number}@" in event["DialString"]], f"{number} is dialed")
        self.ami.wait(lambda: self.ami.find("BridgeEnter", start, Channel=channel), f"{number} is connected")
        return channel

    def _dial(self, number, part_of=None):
        call = Call(self.pbx, self.folder, "phone", "200", number)
        self.phones.setdefault(part_of or number, []).append(call)
        assert call.status() == 200
        self.ami.wait(lambda: any(
            self.ami.find("BridgeEnter", call.start, BridgeUniqueid=event["BridgeUniqueid"], BridgeNumChannels="2")
            for event in call.events("BridgeEnter")), "both parties are in the bridge")
        return call

    def _call_in(self, prefix, number):
        start = len(self.ami.events)
        self.carrier.place_call(prefix + number, self.pbx.sip_port)
        eventually(lambda: self.carrier.find("up", prefix + number) or self.carrier.find("busy", prefix + number), 40,
                   "the inbound call gets a response")
        if self.carrier.find("busy", prefix + number):
            return None
        self._bridged(number, start)
        return number

    def hang_up(self, number):
        party = self.carrier if self.carrier.find("up", number) else self.others
        # sipp ignores a command that arrives while it is about to send.
        eventually(lambda: party.find("down", number) or party.command(party.find("up", number), sip.HANG_UP), 30,
                   f"{number} hangs up")
        for call in self.phones.get(number, []):
            call.ends().end_dialog()
        self.phones.pop(number, None)

    def plain_call(self):
        self._dial(number := self._number())
        return number

    def blind_transfer(self, prefix="3"):
        call = self._dial(number := self._number()).transfer(target := self._number(prefix))
        self._bridged(target, call.start)
        return number

    def transfer_to_outside(self):
        return self.blind_transfer(self.route)

    def attended_transfer(self):
        first = self._dial(number := self._number())
        second = self._dial(colleague := self._number("3"), number)
        first.transfer(colleague, replaces=second)
        second.ends()
        return number

    def parking(self):
        call = self._dial(number := self._number()).transfer("700")
        parked, = self.ami.wait(lambda: self.ami.find("ParkedCall", call.start), "the call is parked")
        self._dial(parked["ParkingSpace"], number)
        return number

    def click_to_call(self):
        """Asterisk removes the Local channel that ran the hook as soon as audio passes through it."""
        start, number, colleague = len(self.ami.events), self._number(), self._number("3")
        self.ami.action("Originate", Channel=f"Local/{number}@from-internal", Context="from-internal", Exten=colleague,
                        Priority=1, Async="yes", Codecs="ulaw", ChannelId=number)
        trunk = self._bridged(number, start)
        self._bridged(colleague, start)
        send_silence(self.ami, trunk, lambda: self.ami.find("Hangup", start, Uniqueid=f"{number};2"),
                     "the Local channel ends")
        return number

    def inbound_call(self):
        return self._call_in("41", self._number("3"))

    def forwarding(self):
        return self._call_in("41", self._number())

    def follow_me(self):
        return self._call_in("42", self._number())

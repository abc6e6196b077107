"""Places calls on an Asterisk, and reports what each caller got.

An outcome is derived from who answered, the hangup cause and the sounds played, and never from Tally's variables."""

import collections
import re

from support.harness import alive, eventually

CONNECTED, REJECTED, NO_LINE, WAITING = "connected", "rejected", "no line", "waiting"
NEXT_NUMBER, CLOSED, ACCEPTED, TRY_LATER = "next number", "closed", "accepted", "try later"

ANNOUNCEMENTS = {"vm-goodbye": CLOSED, "auth-thankyou": ACCEPTED, "agent-incorrect": REJECTED,
                 "please-try-call-later": TRY_LATER}
PROMPTS = {"agent-pass", "queue-thereare"}
REJECTION_CAUSES = {"17", "21", "34"}  # Q.850: user busy, call rejected, no circuit available

# What a caller does after the answer. Silence follows the keys, because Asterisk processes a queued key only when the
# next frame arrives.
CALLER_CONTEXT = """[caller]
exten => listen,1,Wait(3600)
exten => _X.,1,SendDTMF(ww${EXTEN},100,100)
 same => n(silence),Playback(silence/10)
 same => n,Goto(silence)
"""


class ObservedCall:
    def __init__(self, unique_id, label, stays):
        self.id, self.label, self.stays = unique_id, label, stays
        self.channel = self.cause = None
        self.connected, self.sounds = False, []

    @property
    def ended(self):
        return self.cause is not None

    @property
    def number(self):
        """The number below 100 that the caller heard, or 0."""
        return sum(int(sound.removeprefix("digits/")) for sound in self.sounds if sound.startswith("digits/"))


class ObservedCalls:
    """A caller hangs up once connected, unless the call `stays`. Otherwise they listen until Asterisk hangs up."""

    def __init__(self, pbx):
        self.pbx, self._calls, self._events_read = pbx, {}, 0
        pbx.ami.action("Events", EventMask="call")

    def place(self, label, destination, caller_id, keys=None, stays=False):
        # Asterisk refuses an ID that is a prefix of another channel's.
        call = ObservedCall(f"call{len(self._calls):05}", label, stays)
        self._calls[call.id] = call
        self.pbx.ami.send("Originate", Channel=f"Local/{destination}/n", ChannelId=f"phone-{call.id}",
                          OtherChannelId=call.id, CallerID=caller_id, Account=caller_id, Context="caller",
                          Exten=keys or "listen", Priority=1, Codecs="ulaw", Timeout=3600000, Async="yes")
        return call

    def poll(self):
        """Updates the calls from Asterisk's new events."""
        assert alive(self.pbx.pid), "Asterisk has crashed, and dropped every call"
        for event in self.pbx.ami.events[self._events_read:]:
            self._events_read += 1
            if not (call := self._calls.get(event.get("Uniqueid"))):
                continue
            call.channel = call.channel or event["Channel"]
            if event["Event"] == "Hangup":
                call.cause = event["Cause"]
            elif event["Event"] == "BridgeEnter":
                call.connected = True
                if not call.stays:
                    self.pbx.ami.send("Hangup", Channel=call.channel)

    def wait(self, condition, what):
        eventually(lambda: self.poll() or condition(), 90, what)

    def wait_ended(self, calls):
        try:
            self.wait(lambda: all(call.ended for call in calls), "the calls end")
        except AssertionError as error:
            raise AssertionError(f"{error}: {sorted({call.label for call in calls if not call.ended})}") from None

    def outcomes(self, calls):
        """Returns what each of these callers has got so far."""
        self.poll()
        log, sounds = self.pbx.flush_log(), collections.defaultdict(list)
        for channel, sound in re.findall(r"<(\S+)> Playing '([\w/-]+)\.", log):
            if sound not in PROMPTS:
                sounds[channel].append(sound)
        for call in self._calls.values():
            call.sounds = sounds[call.channel]
        dialing = set(re.findall(r'Executing \[\S+ Dial\("([^"]*)"', log))
        return [self._outcome(call, call.channel in dialing) for call in calls]

    def _outcome(self, call, has_dialed):
        if call.connected:
            return CONNECTED
        if not call.ended:
            return WAITING
        if has_dialed:
            return NO_LINE
        if call.number:
            # Concurrent callers may get their numbers in any order, but none may be repeated or skipped.
            numbers = [other.number for other in self._calls.values() if other.number]
            is_next = numbers.count(call.number) == 1 and call.number - 1 in (0, *numbers)
            return NEXT_NUMBER if is_next else f"number {call.number} of {numbers}"
        if call.sounds:
            return ANNOUNCEMENTS.get(call.sounds[0], f"heard {call.sounds}")
        return REJECTED if call.cause in REJECTION_CAUSES else f"dropped with cause {call.cause}"

"""Places calls on a real Asterisk through AMI, and checks their progress and their slots."""

import contextlib
import json
import re

from support.asterisk.one_asterisk import AsteriskTest
from support.harness import eventually


class LimitCallTest(AsteriskTest):
    """A subclass sets `manager` to an AMI connection, and `log_offset` to 0."""

    def ami_action(self, action, **fields):
        self.manager.write("".join(f"{name}: {value}\n" for name, value in {"Action": action, **fields}.items()) + "\n")
        self.manager.flush()
        reply = ""
        while (line := self.manager.readline()).strip() or not reply:
            reply += line
        self.assertIn("Response: Success", reply)

    def dial(self, extension):
        self.ami_action("Originate", Channel=f"Local/{extension}@calls/n", Application="Wait", Data="120", Async="true",
                        CallerID="<4930123456>", Timeout="120000")

    def channel(self, pattern):
        def find():
            names = [line.partition("!")[0] for line in self.rig("cli", "core show channels concise").splitlines()]
            return next((name for name in names if re.fullmatch(pattern, name)), None)
        return eventually(find, 10, f"there is a channel {pattern}")

    def hang_up(self, pattern):
        self.ami_action("Hangup", Channel=self.channel(pattern))

    def marks(self):
        return re.findall(r"(?:app_verbose.c|res_agi.c: \S+): mark (.*)", self.log()[self.log_offset:])

    def expect(self, *marks):
        """Assert that the dialplan logged exactly these trace labels (`marks`) since the previous expect()."""
        with contextlib.suppress(AssertionError):  # On a timeout, assertEqual() below gives a better message.
            eventually(lambda: len(self.marks()) >= len(marks), 20)
        self.assertEqual(self.marks(), list(marks), self.log()[self.log_offset:][-6000:])
        self.log_offset = len(self.log())

    def slots(self, node=None):
        limits = map(json.loads, (node or self.node_).ctl("--json", "limits").stdout.splitlines())
        return {limit["name"]: limit["used"] for limit in limits}

    def expect_slots(self, **slots):
        eventually(lambda: self.slots() == slots, 10, f"{slots} are in use, and not {self.slots()}")

    def expect_end(self, *marks):
        """Assert that all calls end, that the dialplan logged only the trace labels `marks`, and that all limit slots
        are released."""
        eventually(lambda: not self.rig("cli", "core show channels concise").strip(), 20, "all calls have ended")
        self.expect(*marks)
        self.expect_slots()

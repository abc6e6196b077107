"""Tally's extra channels harm no call on an Asterisk that has run out of RTP ports, descriptors or calls."""

import contextlib
import itertools
import os
import socket
import subprocess

import pytest

from support.asterisk.pbx import PbxTest
from support.harness import eventually

# The call waits for the test, and then needs a watcher and a request after its hangup.
DIALPLAN = """[from-internal-custom]
exten => 71,1,Answer(1)
 same => n,Set(CHANNEL(hangup_handler_push)=ended,s,1)
 same => n(pause),Wait(0.05)
 same => n,GotoIf(0${GO}?:pause)
 same => n,Gosub(tally-request,s,1("limit,t=9"))
 same => n,UserEvent(Seen,What: continues)
 same => n,Hangup()
[ended]
exten => s,1,Gosub(tally-request,s,1("count,ended"))
 same => n,Return()
"""


class ExhaustionTest(PbxTest):
    def setUp(self):
        super().setUp()
        self.use(DIALPLAN)
        self.bystander = self.call("0301").talks_to("trunk1")

    def call_during(self, shortage):
        eventually(lambda: self.ami.get("", "SYSINFO(numcalls)") == "1", 30, "only the bystander is left")
        call = self.call("71")
        self.assertEqual(call.status(), 200)
        with shortage:
            self.ami.action("Setvar", Channel=call.channel, Variable="GO", Value=1)
            self.assertIn("continues", call.ends().seen())
        self.ami.wait(lambda: len(self.pbx.channels()) == 2, "Tally's channels end")
        self.assertEqual(self.ami.get(self.bystander.channel, "CHANNEL(state)"), "Up")
        return call


class PortsAndCalls(ExhaustionTest):
    options = "maxcalls = 2\n"

    @contextlib.contextmanager
    def no_rtp_port(self):
        with contextlib.ExitStack() as sockets:
            for port in self.pbx.rtp_ports:
                with contextlib.suppress(OSError):  # A call has this port.
                    sockets.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", port))
            yield

    def test_requests_succeed_at_maxcalls_and_without_a_free_rtp_port(self):
        for total in 1, 2:
            self.assertEqual(self.call_during(self.no_rtp_port()).statuses(), ["FINAL"])
            self.assertEqual(self.node_.total("ended"), total)


class Descriptors(ExhaustionTest):
    @contextlib.contextmanager
    def free_descriptors(self, count):
        used = set(map(int, os.listdir(f"/proc/{self.pbx.pid}/fd")))
        limit = next(itertools.islice((fd for fd in itertools.count() if fd not in used), count, None))
        self.limit_descriptors(limit)
        yield
        self.limit_descriptors(1024)

    def limit_descriptors(self, limit):
        owner = os.stat(f"/proc/{self.pbx.pid}")
        subprocess.run(["prlimit", f"--pid={self.pbx.pid}", f"--nofile={limit}:"], user=owner.st_uid,
                       group=owner.st_gid, check=True)

    def test_calls_continue_without_free_descriptors(self):
        for count in range(5):
            self.node_.stop()  # After a failure, the node would not try to start a watcher for a minute.
            self.node_.start()
            self.call_during(self.free_descriptors(count))


@pytest.mark.long
class PortsAndCallsOn16(PortsAndCalls):
    release = 16


@pytest.mark.long
class DescriptorsOn16(Descriptors):
    release = 16

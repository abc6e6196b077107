"""A real Asterisk 22 keeps places for its calls, whatever becomes of them, and never dials anybody twice."""

import contextlib
import json
import os
import re
import shutil
import signal
import socket
import unittest

from harness import eventually
from fake_systemd import KeptNode
from one_asterisk import AsteriskTest

# A caller of out-NAME@calls takes a place and dials NAME@phones. "mark" lines in the log tell what was run.
DIALPLAN = r"""
[tally]

[calls]
exten => _out-.,1,AGI(agi://127.0.0.1/limit,trunk=2)
 same => n,Verbose(1,mark status ${TALLY_STATUS} ${TALLY_NUMBER})
 same => n,GotoIf($["${TALLY_STATUS}" = "DENIED"]?full)
 same => n,Dial(Local/${EXTEN:4}@phones/n,${IF($["${EXTEN:4}" = "away"]?1:60)},t)
 same => n,Verbose(1,mark dialled ${DIALSTATUS})
 same => n,Hangup()
 same => n(full),Congestion(1)

exten => elsewhere,1,Verbose(1,mark elsewhere)
 same => n,Wait(60)

exten => park,1,AGI(agi://127.0.0.1/limit,trunk=2)
 same => n,Answer()
 same => n,Park(default,s)
exten => fetch,1,ParkedCall(default)

exten => two,1,AGI(agi://127.0.0.1/limit,trunk=2)
 same => n,AGI(agi://127.0.0.1/limit,customer=1,of=agi_callerid)
 same => n,Verbose(1,mark both ${TALLY_STATUS})
 same => n,Answer()
 same => n,Read(KEY,,1,,1,60)
 same => n,AGI(agi://127.0.0.1/free,trunk)
 same => n,Verbose(1,mark freed ${TALLY_STATUS})
 same => n,Wait(60)

exten => menu,1,Set(ROUND=0)
 same => n(again),AGI(agi://127.0.0.1/limit,trunk=1)
 same => n,ExecIf($["${TALLY_STATUS}" != "FINAL"]?Verbose(1,mark wrong ${TALLY_STATUS}))
 same => n,ExecIf($[${ROUND} % 3 = 1]?AGI(agi://127.0.0.1/free,trunk))
 same => n,Set(ROUND=$[${ROUND} + 1])
 same => n,GotoIf($[${ROUND} < 99]?again)
 same => n,Verbose(1,mark rounds ${ROUND})
 same => n,Wait(60)

exten => sub,1,Gosub(outer,s,1(x))
 same => n,Verbose(1,mark returned ${GOSUB_RETVAL} <${MINE}>)
 same => n,Dial(Local/talks@phones/n)

exten => nodes,1,Gosub(nodes,s,1)
 same => n,Verbose(1,mark returned ${GOSUB_RETVAL})
 same => n,Wait(60)

exten => before,1,Dial(Local/talks@phones/n,60,b(dials^s^1))
exten => after,1,Dial(Local/talks@phones/n,60,U(dials))
exten => leg,1,Dial(Local/out-talks@calls/n)
exten => last,1,AGI(agi://127.0.0.1/limit,trunk=2)
exten => script,1,AGI(agi://127.0.0.1/dial)
 same => n,Verbose(1,mark behind the script)

exten => relayed,1,AGI(@RELAY@,limit,trunk=2)
 same => n,Verbose(1,mark status ${TALLY_STATUS} ${TALLY_NUMBER})
 same => n,Dial(Local/talks@phones/n)

exten => h,1,Verbose(1,mark end ${CHANNEL:6:3})

[outer]
exten => s,1,Gosub(inner,s,1(a \\ b,"c,d"))
 same => n,Verbose(1,mark outer ${ARG1} ${GOSUB_RETVAL})
 same => n,Return(say "yes")

[inner]
exten => s,1,Set(LOCAL(MINE)=kept)
 same => n,Verbose(1,mark inner ${MINE} ${ARG1}/${ARG2}/${ARGC})
 same => n,AGI(agi://127.0.0.1/limit,trunk=2)
 same => n,Verbose(1,mark inner ${MINE} ${ARG1}/${ARG2}/${ARGC})
 same => n,Return(${TALLY_STATUS})

[nodes]
exten => s,1,AGI(agi://127.0.0.1/limit,trunk=2)
 same => n,AGI(agi://@OTHER@/limit,trunk=2)
 same => n,Return(both)

[dials]
exten => s,1,AGI(agi://127.0.0.1/limit,trunk=2)
 same => n,Verbose(1,mark ${TALLY_STATUS}: ${TALLY_ERROR})
 same => n,Return()

[phones]
exten => busy,1,Verbose(1,mark rings)
 same => n,Busy(1)
exten => _[ar].,1,Verbose(1,mark rings)
 same => n,Ringing()
 same => n,Wait(60)
exten => 2,1,Goto(talks,1)
exten => talks,1,Verbose(1,mark rings)
 same => n,Answer()
 same => n,Wait(60)
"""
SCRIPT = """[script dial]
step = limit trunk=2
step = exec Dial Local/talks@phones/n
on-error = verbose "mark error"
"""


class LimitCalls(AsteriskTest):
    def node(self, name="n", **settings):
        self.nodes.append(KeptNode(os.path.join(self.folder, name), **settings))
        return self.nodes[-1]

    def setUp(self):
        super().setUp()
        self.node_.write_conf(scripts=SCRIPT)
        self.node_.stop()
        self.node_.start()
        self.other = self.node("other").start()
        self.use(DIALPLAN.replace("@OTHER@", f"127.0.0.1:{self.other.port}")
                 .replace("@RELAY@", f"/srv/rig-{self.env['AMI_PORT']}/agi"))
        self.put_tally_agi(f"127.0.0.1:{self.node_.port}")
        self.manager = socket.create_connection(("127.0.0.1", int(self.env["AMI_PORT"]))).makefile("rw", newline="\r\n")
        self.addCleanup(self.manager.close)
        self.mark = 0
        self.act("Login", Username="rig", Secret="rig", Events="off")

    def act(self, action, **fields):
        self.manager.write("".join(f"{name}: {value}\n" for name, value in {"Action": action, **fields}.items()) + "\n")
        self.manager.flush()
        reply = ""
        while (line := self.manager.readline()).strip() or not reply:
            reply += line
        self.assertIn("Response: Success", reply)

    def dial(self, extension):
        self.act("Originate", Channel=f"Local/{extension}@calls/n", Application="Wait", Data="120", Async="true",
                 CallerID="<4930123456>", Timeout="120000")

    def channel(self, pattern):
        def find():
            names = [line.partition("!")[0] for line in self.rig("cli", "core show channels concise").splitlines()]
            return next((name for name in names if re.fullmatch(pattern, name)), None)
        return eventually(find, 10, f"there is a channel {pattern}")

    def hang_up(self, pattern):
        self.act("Hangup", Channel=self.channel(pattern))

    def marks(self):
        return re.findall(r"(?:app_verbose.c|res_agi.c: \S+): mark (.*)", self.log()[self.mark:])

    def expect(self, *marks):
        """These, and no others, since the last time."""
        with contextlib.suppress(AssertionError):  # The next line says more.
            eventually(lambda: len(self.marks()) >= len(marks), 20)
        self.assertEqual(self.marks(), list(marks), self.log()[self.mark:][-6000:])
        self.mark = len(self.log())

    def places(self, node=None):
        limits = map(json.loads, (node or self.node_).ctl("--json", "limits").stdout.splitlines())
        return {limit["name"]: limit["used"] for limit in limits}

    def expect_places(self, **places):
        eventually(lambda: self.places() == places, 10, f"{places} are in use, and not {self.places()}")

    def expect_end(self, *marks):
        """No channel is left, nor a place, and nothing more was run."""
        eventually(lambda: not self.rig("cli", "core show channels concise").strip(), 20, "all calls have ended")
        self.expect(*marks)
        self.expect_places()

    def talk(self, extension="out-talks"):
        self.dial(extension)
        self.expect("status FINAL 1", "rings")
        self.assertEqual(self.places(), {"trunk": 1})

    def test_a_place_is_free_after_busy_no_answer_and_a_hang_up_while_it_rings(self):
        self.dial("out-busy")
        self.expect_end("status FINAL 1", "rings", "dialled BUSY", "end out")
        self.dial("out-away")
        self.expect_end("status FINAL 1", "rings", "dialled NOANSWER", "end out")
        self.talk("out-rings")
        self.hang_up(r"Local/out-rings@.*;1")
        self.expect_end("end out")
        self.dial("last")
        self.expect_end("end las")

    def test_the_third_caller_hears_congestion_until_one_of_two_has_ended(self):
        self.talk()
        self.dial("out-rings")
        self.expect("status FINAL 2", "rings")
        self.dial("out-talks")
        self.expect("status DENIED 2", "end out")
        self.assertRegex(self.node_.ctl("limits").stdout, r"(?s)^trunk: 2 of 2 in use\n.*Local/out-rings@calls-\w+;2\n")
        self.hang_up(r"Local/talks@.*;2")
        self.expect("end out")
        self.expect_places(trunk=1)
        self.dial("out-talks")
        self.expect("status FINAL 2", "rings")

    def test_a_caller_who_dials_a_comma_does_not_choose_where_the_dialplan_goes_on(self):
        self.dial("out-talks,5")
        self.expect_end("status DENIED ", "end out")

    def test_a_caller_keeps_his_place_when_he_is_redirected_or_transferred(self):
        for action, fields in (("Redirect", {"Channel": r"Local/out-.*;2", "Priority": "1"}),
                               ("BlindTransfer", {"Channel": r"Local/talks@.*;1"})):
            self.talk()
            self.wait_bridged()
            self.act(action, Exten="elsewhere", Context="calls",
                     **fields | {"Channel": self.channel(fields["Channel"])})
            self.expect("elsewhere")
            self.assertEqual(self.places(), {"trunk": 1})
            self.hang_up(r"Local/out-.*;1")
            self.expect_end("end out")

    def wait_bridged(self):
        eventually(lambda: re.search(r"simple_bridge +2|2 basic", self.rig("cli", "bridge show all")), 10, "they talk")

    def test_a_caller_keeps_his_place_in_an_attended_transfer(self):
        self.talk()
        self.wait_bridged()
        called = self.channel(r"Local/talks@.*;1")
        self.act("Atxfer", Channel=called, Exten="2", Context="phones")
        self.expect("rings")
        self.act("Hangup", Channel=called)
        eventually(lambda: called not in self.rig("cli", "core show channels concise"), 10, "the transfer is complete")
        self.wait_bridged()
        self.assertEqual(self.places(), {"trunk": 1})
        self.hang_up(r"Local/out-.*;1")
        self.expect_end("end out")

    def test_a_parked_call_keeps_its_place_until_its_talk_is_over(self):
        self.dial("park")
        eventually(lambda: "Local/park@" in self.rig("cli", "parking show default"), 10, "it is parked")
        self.assertEqual(self.places(), {"trunk": 1})
        self.dial("fetch")
        self.wait_bridged()
        self.assertEqual(self.places(), {"trunk": 1})
        self.hang_up(r"Local/fetch@.*;1")
        eventually(lambda: sorted(self.marks()) == ["end fet", "end par"], 10, "both have ended")
        self.expect_places()

    def test_a_call_has_two_limits_by_one_connection_and_gives_one_back(self):
        self.dial("two")
        self.expect("both FINAL")
        self.assertEqual(self.places(), {"customer": 1, "trunk": 1})
        self.assertEqual(self.log().count("Rx << GOSUB"), 1)
        eventually(lambda: "Accepting a maximum of 1 digits" in self.log(), 10, "it waits for a key")
        self.act("PlayDTMF", Channel=self.channel(r"Local/two@.*;1"), Digit="1")
        self.expect("freed FINAL")
        self.expect_places(customer=1)
        self.hang_up(r"Local/two@.*;1")
        self.expect_end("end two")

    def test_a_menu_that_is_passed_99_times_takes_one_place_and_one_connection(self):
        self.dial("menu")
        self.expect("rounds 99")
        self.assertEqual((self.places(), self.log().count("Rx << GOSUB")), ({"trunk": 1}, 1))
        self.hang_up(r"Local/menu@.*;1")
        self.expect_end("end men")

    def test_a_limit_in_a_subroutine_holds_for_the_dial_after_it(self):
        self.dial("sub")
        self.expect(*[r'inner kept a \\ b/"c,d"/2'] * 2, "outer x FINAL", 'returned say "yes" <>', "rings")
        self.assertEqual(self.places(), {"trunk": 1})
        self.hang_up(r"Local/talks@.*;2")
        self.expect_end("end sub")

    def test_a_subroutine_takes_places_at_two_nodes_and_returns(self):
        self.dial("nodes")
        self.expect("returned both")
        self.assertEqual((self.places(), self.places(self.other)), ({"trunk": 1}, {"trunk": 1}))
        self.hang_up(r"Local/nodes@.*;1")
        eventually(lambda: (self.places(), self.places(self.other)) == ({}, {}), 10, "both are free")

    def test_in_a_subroutine_that_dial_runs_it_is_refused_with_the_cause_and_they_talk(self):
        refused = ("ERROR: limit cannot keep a place in a subroutine that Dial() runs (options b and U): "
                   "put it before Dial()")
        for extension, marks in (("before", (refused, "rings")), ("after", ("rings", refused))):
            self.dial(extension)
            self.expect(*marks)
            self.wait_bridged()
            self.hang_up(r"Local/talks@.*;2")
            self.expect_end(f"end {extension[:3]}")

    def test_the_trunks_own_leg_and_tally_agi_keep_places_too(self):
        self.talk("leg")
        self.hang_up(r"Local/talks@.*;2")
        eventually(lambda: sorted(self.marks()) == ["end leg", "end out"], 10, "both have ended")
        self.expect_places()
        self.mark = len(self.log())
        self.talk("relayed")
        self.hang_up(r"Local/talks@.*;2")
        self.expect_end("end rel")

    def test_a_script_that_dials_has_its_place_for_the_talk_and_ends_without_an_error(self):
        self.dial("script")
        self.expect("rings")
        self.wait_bridged()
        self.assertEqual(self.places(), {"trunk": 1})
        self.hang_up(r"Local/talks@.*;2")
        self.expect_end("end scr")

    def test_nobody_is_dialled_twice_when_tally_is_killed_in_the_middle_of_a_call(self):
        self.talk("out-rings")
        self.node_.kill()
        self.hang_up(r"Local/rings@.*;2")
        eventually(lambda: "end out" in self.marks(), 20, "the call has ended")
        self.assertEqual([mark.split()[0] for mark in self.marks()], ["dialled", "end"])

    def test_a_call_keeps_its_place_when_the_state_process_and_the_workers_are_replaced(self):
        self.talk()
        state = self.node_.state_pid()
        os.kill(state, signal.SIGKILL)
        self.node_.state_pid(other_than=state)
        self.node_.master.send_signal(signal.SIGHUP)
        self.node_.wait_serving()
        self.dial("out-rings")
        self.expect("status FINAL 2", "rings")
        self.hang_up(r"Local/talks@.*;2")
        self.expect("end out")
        self.expect_places(trunk=1)

    def test_a_call_goes_on_and_keeps_its_place_when_tally_is_upgraded(self):
        self.talk()
        newer = os.path.join(self.folder, "newer")
        os.mkdir(newer)
        for program in ("tallyd", "tallyctl"):
            shutil.copy(os.path.join(self.node_.programs, program), newer)
        self.node_.programs = newer
        self.node_.restart().old_workers(1)
        self.dial("out-rings")
        self.expect("status FINAL 2", "rings")
        self.hang_up(r"Local/talks@.*;2")
        self.expect("end out")
        self.expect_places(trunk=1)
        self.node_.old_workers(0)


if __name__ == "__main__":
    unittest.main()

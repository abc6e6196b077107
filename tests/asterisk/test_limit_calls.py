"""Tests limits with a real Asterisk 22: a call holds its slot until it ends, however it is transferred or interrupted,
and no destination is dialled twice."""

import os
import re
import shutil
import signal
import socket

from support.asterisk.limit_calls import LimitCallTest
from support.fake_systemd import SystemdNode
from support.harness import eventually

# A call to out-NAME@calls acquires a slot and dials NAME@phones. The "mark" log lines trace which steps ran.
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


class LimitCalls(LimitCallTest):
    def node(self, name="n", **settings):
        self.nodes.append(SystemdNode(os.path.join(self.folder, name), **settings))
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
        self.log_offset = 0
        self.ami_action("Login", Username="rig", Secret="rig", Events="off")

    def start_call(self, extension="out-talks"):
        self.dial(extension)
        self.expect("status FINAL 1", "rings")
        self.assertEqual(self.slots(), {"trunk": 1})

    def test_slot_is_released_after_busy_no_answer_or_hangup_while_ringing(self):
        self.dial("out-busy")
        self.expect_end("status FINAL 1", "rings", "dialled BUSY", "end out")
        self.dial("out-away")
        self.expect_end("status FINAL 1", "rings", "dialled NOANSWER", "end out")
        self.start_call("out-rings")
        self.hang_up(r"Local/out-rings@.*;1")
        self.expect_end("end out")
        self.dial("last")
        self.expect_end("end las")

    def test_third_caller_gets_congestion_until_one_of_two_calls_ends(self):
        self.start_call()
        self.dial("out-rings")
        self.expect("status FINAL 2", "rings")
        self.dial("out-talks")
        self.expect("status DENIED 2", "end out")
        self.assertRegex(self.node_.ctl("limits").stdout, r"(?s)^trunk: 2 of 2 in use\n.*Local/out-rings@calls-\w+;2\n")
        self.hang_up(r"Local/talks@.*;2")
        self.expect("end out")
        self.expect_slots(trunk=1)
        self.dial("out-talks")
        self.expect("status FINAL 2", "rings")

    def test_comma_in_the_dialled_number_cannot_change_where_the_dialplan_resumes(self):
        self.dial("out-talks,5")
        self.expect_end("status DENIED ", "end out")

    def test_call_keeps_its_slot_across_a_redirect_or_blind_transfer(self):
        for action, fields in (("Redirect", {"Channel": r"Local/out-.*;2", "Priority": "1"}),
                               ("BlindTransfer", {"Channel": r"Local/talks@.*;1"})):
            self.start_call()
            self.wait_bridged()
            self.ami_action(action, Exten="elsewhere", Context="calls",
                            **fields | {"Channel": self.channel(fields["Channel"])})
            self.expect("elsewhere")
            self.assertEqual(self.slots(), {"trunk": 1})
            self.hang_up(r"Local/out-.*;1")
            self.expect_end("end out")

    def wait_bridged(self):
        eventually(lambda: re.search(r"simple_bridge +2|2 basic", self.rig("cli", "bridge show all")), 10, "they talk")

    def are_talking(self, *channels):
        """Returns true if all these channels are answered and in one bridge."""
        rows = [line.split("!") for line in self.rig("cli", "core show channels concise").splitlines()]
        bridges = [row[-2] for row in rows if row[0] in channels and row[4] == "Up" and row[-2]]
        return len(bridges) == len(channels) and len(set(bridges)) == 1

    def test_call_keeps_its_slot_across_an_attended_transfer(self):
        self.start_call()
        self.wait_bridged()
        called = self.channel(r"Local/talks@.*;1")
        self.ami_action("Setvar", Channel=called, Variable="TRANSFER_CONTEXT", Value="phones")
        for key in "*2":
            self.ami_action("PlayDTMF", Channel=called, Digit=key, Receive="yes")
        # Asterisk sometimes loses a key that arrives as its prompt begins, as those of the action Atxfer do.
        # So wait for the dial tone, which it logs as missing here.
        eventually(lambda: "no dial for indications" in self.log()[self.log_offset:], 20, "the prompt has ended")
        self.ami_action("PlayDTMF", Channel=called, Digit="2", Receive="yes")
        self.expect("rings")
        caller, target = self.channel(r"Local/out-.*;2"), self.channel(r"Local/2@.*;1")
        # Asterisk calls the target before it has finished setting up the transfer.
        eventually(lambda: self.are_talking(called, target), 10, "the consultation has begun")
        self.ami_action("Hangup", Channel=called)
        eventually(lambda: self.are_talking(caller, target), 10, "the transfer is complete")
        self.assertEqual(self.slots(), {"trunk": 1})
        self.hang_up(r"Local/out-.*;1")
        self.expect_end("end out")

    def test_parked_call_keeps_its_slot_until_it_ends(self):
        self.dial("park")
        eventually(lambda: "Local/park@" in self.rig("cli", "parking show default"), 10, "it is parked")
        self.assertEqual(self.slots(), {"trunk": 1})
        self.dial("fetch")
        self.wait_bridged()
        self.assertEqual(self.slots(), {"trunk": 1})
        self.hang_up(r"Local/fetch@.*;1")
        eventually(lambda: sorted(self.marks()) == ["end fet", "end par"], 10, "both have ended")
        self.expect_slots()

    def test_call_holds_two_limits_on_one_connection_and_releases_one(self):
        self.dial("two")
        self.expect("both FINAL")
        self.assertEqual(self.slots(), {"customer": 1, "trunk": 1})
        self.assertEqual(self.log().count("Rx << GOSUB"), 1)
        eventually(lambda: "Accepting a maximum of 1 digits" in self.log(), 10, "it waits for a key")
        self.ami_action("PlayDTMF", Channel=self.channel(r"Local/two@.*;1"), Digit="1")
        self.expect("freed FINAL")
        self.expect_slots(customer=1)
        self.hang_up(r"Local/two@.*;1")
        self.expect_end("end two")

    def test_looping_through_a_menu_99_times_uses_one_slot_and_one_connection(self):
        self.dial("menu")
        self.expect("rounds 99")
        self.assertEqual((self.slots(), self.log().count("Rx << GOSUB")), ({"trunk": 1}, 1))
        self.hang_up(r"Local/menu@.*;1")
        self.expect_end("end men")

    def test_slot_acquired_in_a_subroutine_is_still_held_after_it_returns(self):
        self.dial("sub")
        self.expect(*[r'inner kept a \\ b/"c,d"/2'] * 2, "outer x FINAL", 'returned say "yes" <>', "rings")
        self.assertEqual(self.slots(), {"trunk": 1})
        self.hang_up(r"Local/talks@.*;2")
        self.expect_end("end sub")

    def test_subroutine_acquires_slots_on_two_nodes_and_returns(self):
        self.dial("nodes")
        self.expect("returned both")
        self.assertEqual((self.slots(), self.slots(self.other)), ({"trunk": 1}, {"trunk": 1}))
        self.hang_up(r"Local/nodes@.*;1")
        eventually(lambda: (self.slots(), self.slots(self.other)) == ({}, {}), 10, "both are free")

    def test_limit_in_a_subroutine_run_by_dial_fails_with_a_reason_and_the_call_connects(self):
        refused = ("ERROR: limit cannot hold a slot in a subroutine run by Dial() (options b and U): "
                   "call it before Dial()")
        for extension, marks in (("before", (refused, "rings")), ("after", ("rings", refused))):
            self.dial(extension)
            self.expect(*marks)
            self.wait_bridged()
            self.hang_up(r"Local/talks@.*;2")
            self.expect_end(f"end {extension[:3]}")

    def test_slots_are_also_held_on_the_outbound_leg_and_through_tally_agi(self):
        self.start_call("leg")
        self.hang_up(r"Local/talks@.*;2")
        eventually(lambda: sorted(self.marks()) == ["end leg", "end out"], 10, "both have ended")
        self.expect_slots()
        self.log_offset = len(self.log())
        self.start_call("relayed")
        self.hang_up(r"Local/talks@.*;2")
        self.expect_end("end rel")

    def test_script_that_dials_holds_its_slot_during_the_call_and_ends_without_error(self):
        self.dial("script")
        self.expect("rings")
        self.wait_bridged()
        self.assertEqual(self.slots(), {"trunk": 1})
        self.hang_up(r"Local/talks@.*;2")
        self.expect_end("end scr")

    def test_destination_is_not_dialled_twice_if_tally_is_killed_mid_call(self):
        self.start_call("out-rings")
        self.node_.kill()
        self.hang_up(r"Local/rings@.*;2")
        eventually(lambda: "end out" in self.marks(), 20, "the call has ended")
        self.assertEqual([mark.split()[0] for mark in self.marks()], ["dialled", "end"])

    def test_call_keeps_its_slot_when_the_state_process_and_workers_are_replaced(self):
        self.start_call()
        state = self.node_.state_pid()
        os.kill(state, signal.SIGKILL)
        self.node_.state_pid(other_than=state)
        self.node_.master.send_signal(signal.SIGHUP)
        self.node_.wait_serving()
        self.dial("out-rings")
        self.expect("status FINAL 2", "rings")
        self.hang_up(r"Local/talks@.*;2")
        self.expect("end out")
        self.expect_slots(trunk=1)

    def test_call_survives_an_upgrade_and_keeps_its_slot(self):
        self.start_call()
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
        self.expect_slots(trunk=1)
        self.node_.old_workers(0)

"""With the include file, `limit` leaves a SIP call as it would be without it, wherever the dialplan calls it and
whatever happens to Tally afterwards."""

import os
import re

import pytest

from support.asterisk.dialplans import route_with
from support.asterisk.pbx import BASE_INCLUDE, Manager, PbxTest
from support.harness import alive, eventually
from support.page import blocks_of
from support.relay import Relay

LIMIT = "AGI(${TALLY}/limit,t=1)"
REFUSE = ' same => n,ExecIf($["${TALLY_STATUS}" = "DENIED"]?Hangup(34))\n'
TRUNK_HOOK = f"[macro-dialout-trunk-predial-hook]\nexten => s,1,{LIMIT}\n{REFUSE} same => n,LEAVE()\n"
PHONE_HOOK = TRUNK_HOOK.replace("-trunk-", "-one-")
INBOUND = f"[from-pstn-custom]\nexten => _555X,1,{LIMIT}\n{REFUSE} same => n,Goto(ext-did,${{EXTEN}},1)\n"
SUBROUTINE = f"[limited]\nexten => s,1,{LIMIT}\n{REFUSE} same => n,Return()\n"
# 61 and 62 acquire the slot on the trunk's channel, before dialling and after the answer. 63 is an application.
ON_TRUNK_LEG = SUBROUTINE + """[from-internal-custom]
exten => 61,1,Dial(PJSIP/1@trunk1,,b(limited^s^1))
 same => n,Hangup(34)
exten => 62,1,Dial(PJSIP/1@trunk1,,U(limited))
 same => n,Hangup(34)
exten => 63,1,Answer(1)
 same => n,UserEvent(Seen,What: application)
 same => n,Wait(600)
"""
OUTBOUND = """[from-internal-custom]
exten => 65,1,Gosub(tally-outbound,s,1(t=1))
 same => n,Gosub(tally-outbound,s,1(u=1))
 same => n,UserEvent(Seen,What: granted)
 same => n(pause),Wait(0.1)
 same => n,GotoIf(0${PAUSE}?pause)
 same => n,Dial(PJSIP/1@trunk1)
 same => n,Dial(PJSIP/201)
 same => n,Hangup()
"""


class LimitTest(PbxTest):
    def use(self, custom="", includes=(BASE_INCLUDE,), **variables):
        super().use(custom, includes, **variables)

    def assert_full(self, number="0302"):
        """A denied call proves that a slot is held, because the node checks the holders before it denies."""
        call = self.call(number)
        self.assertEqual((call.status(), call.statuses()), (503, ["DENIED"]))


class SameAsWithoutLimit(LimitTest):
    FIELDS = ("Source", "Destination", "DestinationContext", "LastApplication", "LastData", "Disposition")

    def outcome(self, play):
        """Returns all that the caller, the dialplan and the call records show of a call."""
        start = len(self.ami.events)
        call = play().ends()
        self.ami.wait(lambda: all(name.startswith("MulticastRTP/") for name in self.pbx.channels()), "all legs end")
        records = sorted([record[field] for field in self.FIELDS] for record in self.pbx.flush_records(start))
        return {"status": call.status(), "seen": call.seen(), "records": records, "tally": call.statuses()}

    def compare(self, play, dialplan, **variables):
        self.use(dialplan.replace(LIMIT, "NoOp()"), **variables)
        expected = self.outcome(play)
        self.use(dialplan.replace("t=1", "t=99"), **variables)
        outcome = self.outcome(play)
        self.assertEqual(set(outcome["tally"]), {"FINAL"})
        self.assertEqual(outcome | {"tally": []}, expected)
        return outcome

    def test_outbound_calls_that_are_answered_busy_or_failed(self):
        def play(*actions):
            call = self.call("0301")
            for trunk, action in zip(("trunk1", "trunk2"), actions):
                getattr(call.rings(trunk), action)()
            return call.hang_up() if actions[-1] == "answer" else call
        for actions, status in ((["answer"], 200), (["hang_up"], 486), (["reject", "answer"], 200),
                                (["reject", "reject"], 503)):
            self.assertEqual(self.compare(lambda: play(*actions), TRUNK_HOOK)["status"], status)

    def test_inbound_calls_to_a_phone_a_queue_and_a_ring_group(self):
        for number, destination, name in (("5551", "201", "local"), ("5552", "400", "queue"), ("5553", "600", "group")):
            for dialplan, variables in (INBOUND, {}), (SUBROUTINE, {"DESTINATION": "limited,s,1"}):
                outcome = self.compare(lambda: self.call_in(number).talks_to("201").hang_up(), dialplan, **variables)
                self.assertIn(destination, [record[1] for record in outcome["records"]])
                self.assertRegex(outcome["seen"][-2], rf"^h ({name}|one|dial)$")
                self.assertEqual(outcome["seen"][-1], "handler 16")

    def test_recorded_call_through_an_ivr_that_the_called_party_ends(self):
        def play():
            call = self.call_in("5554")
            call.reaches("ivr")
            call.press("1")
            call.talks_to("201").legs[0].hang_up()
            recording = os.path.join(self.pbx.root, "spool", "monitor", f"{call.unique_id}.wav")
            eventually(lambda: os.path.exists(recording), 30, "the recording exists")
            return call
        self.compare(play, INBOUND, RECORD="yes")

    def test_another_fastagi_later_in_the_call(self):
        for setting in "AGIEXITONHANGUP=yes", "AGISIGHUP=no":
            outcome = self.compare(lambda: self.call_in("5553").talks_to("201").hang_up(),
                                   INBOUND.replace("_555X,1,", f"_555X,1,Set({setting})\n same => n,"))
            self.assertIn("group SUCCESS 201", outcome["seen"])

    def test_arguments_in_the_phone_hook(self):
        self.assertIn("rings 600|I|201", self.compare(lambda: self.call("201").talks_to("201").hang_up(),
                                                      PHONE_HOOK)["seen"])

    def test_asterisk_shows_the_dial_and_neither_logs_nor_records_the_watcher(self):
        self.use(TRUNK_HOOK)
        start, log_start = len(self.ami.events), len(self.pbx.flush_log())
        call = self.call("0301").talks_to("trunk1")
        self.assertRegex(self.ami.cli("core show channels concise"), rf"{re.escape(call.channel)}!.*!Up!Dial!")
        call.hang_up()
        self.ami.wait(lambda: not self.pbx.channels(), "the watcher ends")
        self.assertEqual([record["Channel"] for record in self.pbx.flush_records(start)], [call.channel])
        problems = re.findall(r".*(?:NOTICE|WARNING|ERROR)\[.*", self.pbx.flush_log()[log_start:])
        # Asterisk 16 warns at the first Macro() that it is deprecated.
        self.assertEqual([line for line in problems if "app_macro.c" not in line], [])


class Slots(LimitTest):
    def test_slot_from_the_trunk_hook_is_held_until_either_side_hangs_up(self):
        self.use(TRUNK_HOOK)
        for caller_hangs_up in True, False:
            call = self.call("0301").talks_to("trunk1")
            self.assert_full()
            (call if caller_hangs_up else call.legs[0]).hang_up()
            self.expect_slots()

    def test_slot_can_be_acquired_in_the_subroutines_of_dial(self):
        self.use(ON_TRUNK_LEG + TRUNK_HOOK)
        for number in "61", "62":
            call = self.call(number).talks_to("trunk1")
            self.assert_full()
            call.hang_up()
            self.expect_slots()

    def test_slot_of_the_trunks_channel_survives_blind_and_attended_transfers(self):
        self.use(ON_TRUNK_LEG + TRUNK_HOOK)
        for attended in False, True:
            call, second = self.call("61").talks_to("trunk1"), None
            if attended:  # To an application, for which Asterisk masquerades the trunk's channel.
                second = self.call("63")
                second.reaches("application")
                second.status()
            call.transfer("63", replaces=second)
            self.assert_full()
            call.legs[0].hang_up()
            self.expect_slots()

    def test_outbound_slots_last_from_before_the_dial_until_the_dialed_channel_ends(self):
        self.use(OUTBOUND + TRUNK_HOOK, PAUSE=1)
        call = self.call("65")
        call.reaches("granted")
        self.assert_full()
        self.ami.cli("dialplan set global PAUSE 0")
        call.talks_to("trunk1").transfer("201")
        self.assert_full()
        self.expect_slots(t=1, u=1)
        call.legs[0].hang_up()
        self.expect_slots()

    def test_outbound_slots_do_not_pass_to_the_callers_next_dial(self):
        self.use(OUTBOUND)
        call = self.call("65")
        call.rings("trunk1").reject()
        call.talks_to("201")
        self.expect_slots()

    def test_trunk_limit_of_the_readme_survives_a_transfer(self):
        block, = (block.text for block in blocks_of("README.md") if "trunk1=30" in block.text)
        self.use("[from-internal-custom]\n" + block.replace("=30", "=1"))
        self.call("0301").talks_to("trunk1").transfer("201")
        denied = self.call("0302")
        self.ami.wait(denied.statuses, "Tally responds")
        self.assertEqual(denied.statuses(), ["DENIED"])

    def test_failover_example_moves_the_slot_to_the_second_trunk(self):
        block = route_with("_0X.", "trunk2=", "call-limits.md")
        self.use("[from-internal-custom]\n" + re.sub(r"(trunk\d)=\d+", r"\1=1", block))
        failed_over = self.call("0301")
        failed_over.rings("trunk1").reject()
        failed_over.talks_to("trunk2")
        self.call("0302").talks_to("trunk1")
        self.assertEqual(self.call("0303").status(), 503)
        failed_over.hang_up()
        self.call("0304").talks_to("trunk2")
        self.expect_slots(trunk1=1, trunk2=1)

    def test_outbound_group_with_a_category_is_kept_and_reported(self):
        self.use(OUTBOUND + TRUNK_HOOK, OUTBOUND_GROUP="own@category")
        self.assertEqual(self.ami.get(self.call("65").rings("trunk1").channel, "GROUP_LIST()"), "own@category")
        self.assert_full()
        eventually(lambda: "t: ignored: the slot ends with the caller" in self.node_.ctl("status", check=False).stdout,
                   10, "status warns")

    def test_status_reports_a_load_balancer_that_sends_the_watcher_to_another_node(self):
        balancer = Relay(self.node_.port, self.node("other", workers=1).start().port)
        self.addCleanup(balancer.close)
        self.use(INBOUND)
        self.ami.cli(f"dialplan set global TALLY agi://127.0.0.1:{balancer.port}")
        self.call_in("5551").rings("201")
        eventually(lambda: "not of a load balancer" in self.node_.ctl("status", check=False).stdout, 10, "status warns")
        self.assertRegex(self.doctor("limits"), "^FAIL .* used GOSUB$")

    def test_reload_that_clears_the_globals_disturbs_no_call(self):
        self.use(TRUNK_HOOK)
        call = self.call("0301")
        leg = call.rings("trunk1")
        self.ami.cli("dialplan reload")
        leg.reject()
        call.talks_to("trunk2")
        self.ami.cli("dialplan reload")
        self.assert_full()
        call.hang_up()
        self.expect_slots()


class Failures(LimitTest):
    options = "maxcalls = 2\n"

    def test_limited_call_counts_once_for_maxcalls(self):
        self.use(TRUNK_HOOK.replace("t=1", "t=9"))
        for number in "0301", "0302":
            self.assertEqual(self.call(number).talks_to("trunk1").statuses(), ["FINAL"])
        self.assertIn("2 of 2 max active calls", self.ami.cli("core show calls"))

    def test_call_fails_over_after_the_node_was_killed(self):
        self.use(TRUNK_HOOK)
        call = self.call("0301")
        leg = call.rings("trunk1")
        self.node_.kill()
        leg.reject()
        call.talks_to("trunk2")

    def assert_voicemail_after(self, failure):
        self.use(PHONE_HOOK)
        call = self.call_in("5551")
        leg = call.rings("201")
        failure()
        leg.reject()
        self.assertEqual((call.statuses(), call.ends().seen()[1]), (["FINAL"], "voicemail 201"))

    def test_caller_reaches_voicemail_after_the_node_was_killed(self):
        self.assert_voicemail_after(self.node_.kill)

    def test_caller_reaches_voicemail_while_the_node_is_frozen(self):
        self.assert_voicemail_after(self.freeze_node)

    def test_caller_gets_bye_while_the_node_is_frozen(self):
        self.use(TRUNK_HOOK)
        call = self.call("0301").talks_to("trunk1")
        self.freeze_node()
        call.legs[0].hang_up()
        call.gets_bye()

    def test_monthly_quota_example_dials_while_the_node_is_frozen(self):
        self.use("[from-internal-custom]\n" + route_with("_0X.", "per=month", "quotas.md"), TALLY_TIMEOUT=0.5)
        self.freeze_node()
        self.call("0301").rings("trunk1")

    def test_slot_survives_a_killed_node(self):
        self.use(TRUNK_HOOK)
        call = self.call("0301").talks_to("trunk1")
        self.node_.kill()
        self.node_.start()
        self.assert_full()
        call.hang_up()
        self.expect_slots()

    def test_slot_of_a_call_that_ended_while_the_node_was_down_is_released(self):
        self.use(TRUNK_HOOK)
        call = self.call("0301").talks_to("trunk1")
        self.node_.kill()
        call.hang_up()
        self.node_.start()
        self.expect_slots()

    def fail_watcher(self, watcher, retries):
        """Kills the node, and hangs up the watcher after that many retries. Returns the watchers that replace it."""
        start = len(self.ami.events)
        self.ami.action("Setvar", Channel=watcher, Variable="TALLY_RETRIES", Value=retries)
        self.node_.kill()
        self.ami.wait(lambda: self.ami.find("Newexten", start, Channel=watcher, Application="Wait"), "it retries")
        self.ami.action("Hangup", Channel=watcher)
        self.ami.wait(lambda: self.ami.find("Hangup", start, Channel=watcher), "the watcher ends")
        return [event["Channel"] for event in self.ami.find("Newchannel", start)]

    def test_watcher_retries_for_a_call_that_runs_no_dialplan_and_its_replacement_continues_the_count(self):
        self.use(ON_TRUNK_LEG + "exten => 64,1,Dial(PJSIP/201)\n")
        call, second = self.call("61").talks_to("trunk1"), self.call("64").talks_to("201")
        call.transfer("64", replaces=second)
        second.ends()
        eventually(lambda: self.ami.get("", "SYSINFO(numcalls)") == "0", 30, "only the called parties remain")
        watcher, = eventually(lambda: len(found := self.ami.get("", "CHANNELS(^MulticastRTP/)").split()) == 1 and found,
                              30, "one watcher runs")
        start = len(self.ami.events)
        watcher, = self.fail_watcher(watcher, retries=100)
        self.node_.start()

        def counts():
            events = self.ami.find("VarSet", start, Channel=watcher, Variable="TALLY_RETRIES")
            return [event["Value"] for event in events]
        self.ami.wait(lambda: "0" in counts(), "the new watcher connects")
        self.assertGreater(int(counts()[0]), 100)
        self.assertEqual(self.fail_watcher(watcher, retries=750), [])

    def test_slots_are_released_when_asterisk_is_killed(self):
        self.use(TRUNK_HOOK)
        self.call("0301").talks_to("trunk1")
        self.expect_slots(t=1)
        self.pbx.kill()
        self.expect_slots()

    def test_graceful_stop_waits_for_the_call_and_not_for_the_watcher(self):
        self.use(TRUNK_HOOK)
        call = self.call("0301").talks_to("trunk1")
        self.addCleanup(self.pbx.kill)
        Manager(self.pbx.ami_port).send("Command", Command="core stop gracefully")  # This blocks its connection.
        self.expect_slots(t=1)
        call.legs[0].hang_up()
        call.gets_bye()
        eventually(lambda: not alive(self.pbx.pid), 30, "Asterisk exits")
        self.expect_slots()


@pytest.mark.long
class SameAsWithoutLimitOn16(SameAsWithoutLimit):
    release = 16


@pytest.mark.long
class SlotsOn16(Slots):
    release = 16


@pytest.mark.long
class FailuresOn16(Failures):
    release = 16

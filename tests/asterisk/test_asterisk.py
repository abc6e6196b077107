"""A real Asterisk 22 calls tallyd. Sounds take their time (a call to `hits` 6 s), so calls run side by
side. Needs root; ASTERISK_DIR is where rig.sh has installed Asterisk."""

import os
import re
import shutil
import signal
import subprocess
import unittest
from collections import defaultdict

from support.asterisk.one_asterisk import DIRECTORY, AsteriskTest
from support.harness import BIN, ROOT, call, eventually, free_port


class Asterisk(AsteriskTest):
    def dialogues(self):
        """channel -> the commands that it got, as Asterisk's AGI debugging shows them."""
        found = defaultdict(list)
        for channel, command in re.findall(r"<(\S+)>AGI Rx << (.*)", self.log()):
            found[channel].append(command)
        return found

    def assertNothingLeft(self):
        """No channel in Asterisk, no connection at tallyd."""
        def quiet():
            return "0 active channels" in self.rig("cli", "core", "show", "channels")
        eventually(quiet, 20, "no channel is left")
        port = f":{self.node_.port:04X}"

        def connections():
            with open("/proc/net/tcp", encoding="ascii") as file:
                rows = [line.split() for line in file]
            # 01 is ESTABLISHED, 08 is CLOSE_WAIT.
            return [row for row in rows if row[1].endswith(port) and row[3] in ("01", "08")]
        eventually(lambda: not connections(), 10, "no connection is left")

    def test_fifty_calls_ten_at_a_time_hear_fifty_consecutive_numbers(self):
        self.assertIn("50 AGISTATUS=HANGUP", self.rig("call", 31415, 50, 10))
        self.assertConsecutive(self.said())
        self.assertEqual(len(self.said()), 50)
        self.assertEqual(self.node_.total("hits"), 50)
        dialogues = self.dialogues()
        self.assertEqual(len(dialogues), 50)
        for commands in dialogues.values():
            self.assertRegex("|".join(commands),
                             r'^ANSWER\|STREAM FILE queue-thereare ""\|SAY NUMBER \d+ ""\|'
                             r'STREAM FILE vm-goodbye ""\|HANGUP$')
        self.assertNothingLeft()
        self.assertNotRegex(self.log(), r"WARNING.*(agi|AGI)")

    def test_callers_who_hang_up_in_between_lose_and_double_no_number(self):
        # No caller hangs up while the count is in progress: Asterisk's log would not show whether they were counted.
        self.node_.stop()
        self.node_.write_conf(scripts="[script slow]\nstep = answer\nstep = wait 5s\nstep = count hits\n")
        self.node_.start()
        running = [self.begin_call("script", 6, CALL_SCRIPT="slow", CALL_STAYS="1"), self.begin_call(31415, 44, 11)]
        # Six callers leave during the silence, and eight each during the first sound, the number and the last sound.
        pending, hung_up = 8 * ["STREAM FILE queue-thereare", "SAY NUMBER", "STREAM FILE vm-goodbye"], set()

        def hang_up_callers():
            for channel, commands in self.dialogues().items():
                if pending and channel not in hung_up and commands[-1].startswith(pending[0]):
                    self.rig("cli", f"channel request hangup {channel.replace(';2', ';1')}")
                    hung_up.add(channel)
                    pending.pop(0)
            return not pending or running[1].poll() is not None
        eventually(hang_up_callers, 300, "the callers hang up")
        for process in running:
            out, _ = process.communicate(timeout=300)
            self.assertEqual(process.returncode, 0, out)
        said, total = self.said(), self.node_.total("hits")
        self.assertEqual(len(said), len(set(said)), "no number is said twice")
        self.assertGreaterEqual(len(said), 20)
        self.assertLessEqual(max(said), total)
        dialogues = self.dialogues()
        # Who is past the second of waiting is counted; the number follows that sound.
        counted = sum(1 for commands in dialogues.values()
                      if any(c.startswith("STREAM FILE queue-thereare") for c in commands))
        self.assertEqual(total, counted, "who was counted was about to hear a number")
        left = counted - len(said)
        self.assertGreater(left, 0, "some callers left after they were counted")
        self.assertEqual(len(set(range(1, total + 1)) - set(said)), left)
        self.assertNothingLeft()

    def test_count_and_get_set_variables_that_the_dialplan_sees(self):
        self.rig("call", "repeat", 3, 1)
        log = self.log()
        self.assertEqual(re.findall(r"repeated: FIRST=(\d+) AGAIN=(\d+)\"\)", log),
                         [("2", "2"), ("4", "4"), ("6", "6")])
        self.assertEqual(re.findall(r"after AGI: AGISTATUS=SUCCESS STATUS=FINAL NUMBER=\d* TOTAL=(\d+) "
                                    r"NODE=test", log), ["2", "4", "6"])
        self.assertEqual(self.node_.total("repeat"), 6)
        self.assertNothingLeft()

    def test_an_unknown_script_is_an_error_and_the_dialplan_goes_on(self):
        self.rig("call", "upscript", CALL_SCRIPT="no-such-script")
        self.assertRegex(self.log(), r"after AGI: AGISTATUS=SUCCESS STATUS=ERROR")
        self.assertNothingLeft()

    def test_who_gets_no_number_hears_so_and_every_sound_is_one_of_asterisks_core_sounds(self):
        self.wait_for_a_peer()
        self.assertIn("1 AGISTATUS=HANGUP", self.rig("call", 31415))
        self.assertEqual(self.said(), [])
        self.assertRegex(self.log(), r"Playing 'please-try-call-later\.")
        self.assertNotRegex(self.log(), r"does not exist in any format")

    def wait_for_a_peer(self):
        """The node starts again, and says no number: it waits for a peer that it cannot reach."""
        self.node_.stop()
        peer = ("[peer away]\naddress = 127.0.0.1:1\n"
                "key = 8a88e3dd7409f195fd52db2d3cba5d72ca6709bf1d94121bf3748801b40f6f5c\n")
        self.node_.write_conf(node=f"peer-listen = 127.0.0.1:{free_port()}\njoin-wait = 1h", scripts=peer)
        self.node_.start()

    def use_samples(self):
        with open(os.path.join(ROOT, "deploy", "asterisk", "extensions-one-node.conf"), encoding="utf-8") as file:
            self.use(file.read())

    def test_callers_of_the_samples_hear_their_number_their_ticket_their_vote_taken_and_who_has_won(self):
        self.use_samples()
        classic = ["queue-thereare", "digits/1", "vm-goodbye"]
        self.assertEqual(self.heard(31415), [classic])
        call(self.node_, "count", ["tickets", "by=21"])
        self.assertEqual(self.heard(31416, 2), [["digits/20", "digits/2", "vm-goodbye"],
                                                ["digits/20", "digits/3", "vm-goodbye"]])
        self.assertEqual(self.heard(31417, CALL_DTMF="wwwwww7wwwwwwww"), [["vm-press", "auth-thankyou", "vm-goodbye"]])
        self.assertEqual(self.node_.total("song-7"), 1)
        call(self.node_, "count", ["contest", "by=98"])
        self.assertEqual(self.heard(31418, 2), [["vm-goodbye"], ["auth-thankyou"]])
        self.assertEqual(self.node_.total("contest"), 100)

    def test_callers_of_the_samples_hear_that_they_shall_call_later_where_no_node_is(self):
        self.use_samples()
        self.node_.kill()
        self.assertEqual(self.heard_concurrently(31415, 31416, 31417, 31418),
                         dict.fromkeys((31415, 31416, 31417, 31418), [["please-try-call-later"]]))

    def test_callers_of_the_samples_hear_that_they_shall_call_later_where_the_node_says_no_number(self):
        self.use_samples()
        self.wait_for_a_peer()
        self.assertEqual(self.heard_concurrently(31415, 31416, 31418),
                         dict.fromkeys((31415, 31416, 31418), [["please-try-call-later"]]))
        # The ticket is asked for once more with the same id before its caller is told so.
        self.assertEqual(len(re.findall(r'Set\("\S+", "TRY=\d"\)', self.log())), 3)
        self.assertEqual(self.heard(31417, CALL_DTMF="wwwwww7wwwwwwww"), [["vm-press", "please-try-call-later"]])

    def test_a_ticket_that_is_unknown_at_first_is_asked_for_again_and_is_the_same(self):
        self.node_.stop()
        self.node_.write_conf(fastagi="answer-time = 2s", scripts="", workers=1)
        self.node_.start()
        self.use_samples()
        state = self.node_.state_pid()
        os.kill(state, signal.SIGSTOP)
        mark = len(self.log())
        caller = self.begin_call(31416)
        eventually(lambda: 'SET VARIABLE TALLY_STATUS "UNKNOWN"' in self.log(), 20, "nobody knows")
        os.kill(state, signal.SIGCONT)
        out, _ = caller.communicate(timeout=60)
        self.assertEqual(caller.returncode, 0, out)
        self.assertEqual(self.sounds(self.log()[mark:]), [["digits/1", "vm-goodbye"]])
        self.assertEqual(self.node_.total("tickets"), 1)

    def test_a_french_caller_hears_a_number_above_a_billion_digit_by_digit(self):
        with open(os.path.join(ROOT, "deploy", "asterisk", "extensions-one-node.conf"), encoding="utf-8") as file:
            samples = file.read()
        self.use(samples + "\n[tally]\n" + "".join(
            f"exten => {name},1,Set(CHANNEL(language)={name[:2]})\n same => n,Goto({to},1)\n"
            for name, to in (("fr1", 31415), ("fr2", 31416), ("en1", 31415))))
        call(self.node_, "count", ["hits", "by=1000000000"])
        call(self.node_, "count", ["tickets", "by=1000000000"])
        one = ["digits/1", *["digits/0"] * 8, "digits/1"]
        self.assertEqual(self.heard("fr1"), [["queue-thereare", *one, "vm-goodbye"]])
        self.assertEqual(self.heard("fr2"), [[*one, "vm-goodbye"]])
        self.assertEqual(self.heard("en1"),
                         [["queue-thereare", "digits/1", "digits/billion", "digits/2", "vm-goodbye"]])

    def test_a_caller_cannot_write_arguments_by_his_number(self):
        self.use("""[tally]
exten => plain,1,AGI(agi://127.0.0.1/count,contest,tag=${CALLERID(num)})
 same => n,NoOp(counted NUMBER=${TALLY_NUMBER} for ${CALLERID(num)})
exten => named,1,AGI(agi://127.0.0.1/count,contest,tag=agi_callerid)
 same => n,NoOp(counted NUMBER=${TALLY_NUMBER} for ${CALLERID(num)})
""")
        self.rig("call", "plain", CALL_ID='"Alice" <4930123>')
        self.rig("call", "plain", CALL_ID='"Mallory" <4930123,by=99>')
        self.rig("call", "named", CALL_ID='"Mallory" <4930123,by=99>')
        self.assertEqual(re.findall(r'"counted NUMBER=(\d*) for (\S+)"', self.log()),
                         [("1", "4930123"), ("", "4930123,by=99"), ("2", "4930123,by=99")])

    def test_two_callers_of_an_asterisk_without_a_name_get_two_numbers(self):
        self.use("""[tally]
exten => ticket,1,AGI(agi://127.0.0.1/count,tickets,id=${SYSTEMNAME}-${UNIQUEID})
 same => n,NoOp(system '${SYSTEMNAME}' NUMBER=${TALLY_NUMBER})
""")
        self.rig("call", "ticket", 2)
        self.assertEqual(re.findall(r"\"system '(.*)' NUMBER=(\d*)\"", self.log()), [("", "1"), ("", "2")])

    def test_callers_reach_the_second_node_through_tally_agi_while_the_first_one_is_down(self):
        program = f"/srv/rig-{self.env['AMI_PORT']}/agi"
        self.use(f"[tally]\nexten => 31415,1,AGI({program},hits)\n"
                 f"exten => 31416,1,AGI({program},count,tickets,by=2)\n same => n,SayNumber(${{TALLY_NUMBER}})\n")
        self.put_tally_agi(f"127.0.0.1:{free_port()}", f"127.0.0.1:{self.node_.port}")
        self.assertEqual(self.heard(31415), [["queue-thereare", "digits/1", "vm-goodbye"]])
        self.assertEqual(self.heard(31416, 2), [["digits/2"], ["digits/4"]])
        # A caller who leaves in the middle of the sound.
        self.rig("call", 31415, CALL_STAYS="2")
        self.assertNothingLeft()
        self.node_.kill()
        self.heard(31416)
        eventually(lambda: re.findall(r"AGISTATUS=(\w+)", self.log())[-1] == "FAILURE", 20, "no node is reached")

    def test_no_path_means_hits(self):
        self.rig("call", "nopath")
        self.assertEqual(self.said(), [1])
        self.assertEqual(self.node_.total("hits"), 1)

    def test_a_key_that_is_pressed_is_a_vote(self):
        # Half a second each: the key is pressed when the menu waits for it.
        self.rig("call", "script", 4, 4, CALL_SCRIPT="vote,song", CALL_DTMF="wwwwww7wwwwwwww")
        counters = self.node_.ctl("counters").stdout
        self.assertRegex(counters, r"(?m)\b[\w.-]*7\b.*\b4\b")
        self.assertNothingLeft()

    def test_calls_go_on_when_the_state_process_is_killed_meanwhile(self):
        process = subprocess.Popen(self.command("call", 31415, 10, 10), stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                   env=self.env)
        # All have answered and wait out their second: the counts fall into the recovery.
        eventually(lambda: self.log().count("AGI Rx << ANSWER") == 10, 30, "all calls are there")
        os.kill(self.node_.state_pid(), 9)
        out, _ = process.communicate(timeout=300)
        self.assertIn("10 AGISTATUS=HANGUP", out)
        self.assertConsecutive(self.said())
        self.assertEqual(self.node_.total("hits"), 10)
        self.assertNothingLeft()


if __name__ == "__main__":
    unittest.main()

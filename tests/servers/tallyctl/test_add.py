"""tallyctl add: a correction is a count, with a reason, once."""

import json
import os
import signal
import threading
import unittest

from support.harness import ServerTest, call, eventually


class Add(ServerTest):
    def counted(self):
        node = self.node(scripts="").start()
        for _ in range(5):
            call(node, "count", ["votes"])
        return node

    def test_a_correction_is_in_the_total_and_in_the_log_with_its_reason(self):
        node = self.counted()
        done = node.ctl("add", "votes", "-3", "--reason", "test calls of Monday")
        self.assertRegex(done.stdout, r"^votes -3: the total is now 2 \(FINAL\), id [0-9a-f]{32}\n$")
        self.assertEqual(node.total("votes"), 2)
        last = json.loads(node.ctl("--json", "log", "--limit", "1").stdout.splitlines()[-1])
        self.assertEqual((last["counter"], last["amount"], last["number"], last["tag"]),
                         ("votes", -3, 2, "test calls of Monday"))
        node.ctl("verify")
        self.assertEqual(call(node, "count", ["votes"]).number, 3)

    def test_a_new_counter_is_made_and_named_as_new_with_what_may_have_been_meant(self):
        node = self.counted()
        for name, said in (("Vote", "tallyctl: Vote is a new counter: did you mean votes?\ntallyctl: if so, undo "
                                    "it: tallyctl add Vote -5 --reason misspelt && tallyctl retire Vote\n"),
                           ("something-else", "tallyctl: something-else is a new counter\n"),
                           ("votes", ""), ("Vote", "")):
            done = node.ctl("add", name, "5", "--reason", "r")
            self.assertEqual(done.stderr, said)
            self.assertRegex(done.stdout, rf"^{name} \+5: the total is now \d+ \(FINAL\), id [0-9a-f]{{32}}\n$")
        node.ctl("retire", "Vote")
        self.assertEqual(node.ctl("add", "Vote", "1", "--reason", "r").stderr, "", "it was only hidden")
        self.assertTrue(json.loads(node.ctl("--json", "add", "x", "1", "--reason", "r").stdout)["new"])
        self.assertNotIn("new", json.loads(node.ctl("--json", "add", "x", "1", "--reason", "r").stdout))

    def test_the_same_id_counts_once_also_after_a_restart(self):
        node = self.counted()
        first = json.loads(node.ctl("--json", "add", "votes", "7", "--reason", "r").stdout)
        self.assertEqual((first["number"], first["total"], first["status"]), (12, 12, "FINAL"))
        node.kill()
        node.start()
        again = json.loads(node.ctl("--json", "add", "votes", "7", "--reason", "r", "--id",
                                    first["id"]).stdout)
        self.assertEqual(again, first)
        self.assertEqual(node.total("votes"), 12)
        other = node.ctl("add", "votes", "8", "--reason", "r", "--id", first["id"], check=False)
        self.assertEqual(other.returncode, 1)
        self.assertIn("the id was used for another count", other.stderr)

    def test_a_state_process_that_is_started_again_meanwhile_is_asked_again(self):
        node = self.counted()
        state = node.state_pid()
        os.kill(state, signal.SIGSTOP)
        done = []
        asking = threading.Thread(target=lambda: done.append(
            node.ctl("add", "votes", "1", "--reason", "r", check=False)))
        asking.start()
        # It has sent its hello, or will; both come to the same.
        os.kill(state, signal.SIGKILL)
        asking.join()
        self.assertEqual(done[0].returncode, 0, done[0].stderr)
        self.assertEqual(node.total("votes"), 6)

    def test_a_state_process_that_does_not_answer_is_told(self):
        node = self.counted()
        state = node.state_pid()
        os.kill(state, signal.SIGSTOP)
        done = node.ctl("add", "votes", "1", "--reason", "r", check=False)
        self.assertEqual(done.returncode, 3)
        self.assertIn("does not respond", done.stderr)

    def test_what_makes_no_sense_is_refused_with_what_is_expected(self):
        node = self.counted()
        for words, said in ((["votes"], "missing argument"), (["votes", "x"], "expected a nonzero number"),
                            (["votes", "0"], "nonzero"), (["votes", "99999999999"], "2147483647"),
                            (["bad/name", "1"], "counter name"), (["votes", "1"], "--reason"),
                            (["votes", "1", "--reason", "x" * 65], "at most 64 bytes"),
                            (["votes", "1", "--reason", "a\nb"], "control"),
                            (["votes", "1", "--reason", "r", "--id", "a" * 31], "32 hexadecimal"),
                            (["votes", "1", "2", "--reason", "r"], "unexpected argument")):
            with self.subTest(words=words):
                done = node.ctl("add", *words, check=False)
                self.assertEqual(done.returncode, 2, done.stderr)
                self.assertIn(said, done.stderr)
        self.assertEqual(node.total("votes"), 5)

    def test_a_node_that_does_not_run_counts_nothing(self):
        node = self.counted()
        node.stop()
        done = node.ctl("add", "votes", "1", "--reason", "r", check=False)
        self.assertEqual((done.returncode, done.stdout), (3, ""))
        self.assertIn("is not running", done.stderr)

    def test_many_that_come_and_go_disturb_no_call(self):
        node = self.counted()
        for i in range(50):
            node.ctl("add", "votes", "1", "--reason", f"number {i}")
        self.assertEqual(node.total("votes"), 55)
        self.assertEqual(call(node, "count", ["votes"]).number, 56)
        eventually(lambda: "restarting it" not in node.log(), 1, "nothing died")


if __name__ == "__main__":
    unittest.main()

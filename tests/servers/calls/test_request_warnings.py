"""Warnings about dialplans and custom scripts that test_request_matrix.py has no cell for, and closed counters."""

import json
import re

from support.cluster import Cluster
from support.documents import text_of
from support.harness import ServerTest, avoid_midnight, call, eventually
from support.phones import dial_out

SCRIPTS = """
[script dated]
step = count calls of=${callerid}-%Y%m%d
[script positional]
step = count calls of=${arg1}
[script nameless]
step = recall of=${callerid}
[script pinned]
by = 2
"""


def warnings(node):
    status = json.loads(node.ctl("--json", "status", check=False).stdout)
    return [f"{row['name']}: {row['advice']}" for row in status["warnings"]]


def count(node, *args):
    return call(node, "count", args).variables["TALLY_STATUS"]


class Warnings(ServerTest):
    def test_a_warning_is_logged_once_and_listed_by_a_healthy_status(self):
        node = self.node(scripts="").start()
        code = node.ctl("status", check=False).returncode
        for _ in range(3):
            self.assertEqual(count(node, "seats", "4930123456@pbx"), "FINAL")
        status = node.ctl("status", check=False)
        self.assertEqual(status.returncode, code)
        self.assertRegex(status.stdout, r"warning +argument 2 of script 'count'.*: ignored: .*\(3 times")
        self.assertEqual(node.log().count(": ignored: "), 1)
        self.assertNotIn("4930123456", status.stdout + node.log())

    def test_a_setting_whose_valid_entries_apply_is_not_called_ignored(self):
        node = self.node(scripts="").start()
        self.assertEqual(dial_out(node, "201", {"MONTHLY_MINUTES": "201=0,202=8h"}), "no-minutes")
        eventually(lambda: warnings(node))
        status = " ".join(node.ctl("status", check=False).stdout.split())
        self.assertEqual((status.count("has an invalid entry"), status.count("ignored")), (1, 0))

    def test_a_subroutine_can_raise_a_warning_of_printable_text(self):
        node = self.node(scripts="").start()
        for args in ["sim7", "not \x1b[2J counted: %s"], ["long", 1000 * "x"], []:
            self.assertEqual(call(node, "@warn", args).variables, {})
        eventually(lambda: len(warnings(node)) == 3, 10, "the warnings are listed")
        self.assertIn("sim7: not ?[2J counted: %s", warnings(node))
        self.assertEqual(node.ctl("status", check=False).returncode, 0)

    def test_a_script_of_options_with_long_values_loads_and_counts(self):
        node = self.node(scripts="[script long]\nid = ${uniqueid}-${threadid}\ntag = ${callerid}-${dnid}\n")
        self.assertEqual(call(node.start(), "long").variables["TALLY_STATUS"], "FINAL")

    def test_inputs_without_effect_are_reported(self):
        node = self.node(scripts=SCRIPTS).start()
        for line, expected in (("count,seats,max=", "option max .* is empty"),
                               ("count,seats,colour=red", "argument 2 .* no such option"),
                               ("count/seats,tickets", "argument 1 .* does not read"),
                               ("count,seats,wait=1h", "wait is shortened"),
                               ("count,seats,tag=" + "x" * 65, "tag is truncated"),
                               ("recall,agent,of=a1,of=b1", "option of .* twice"),
                               ("recall,agent,match=prefix", "match has no effect"),
                               ("remember,night=1,for=1M", "not months"),
                               ("dated", "'dated'.* time codes"),
                               ("dated/other", "URL's counter"),
                               ("positional,agi_callerid", "'positional'.* literally"),
                               ("nameless,agent", "option of .* takes its options from AGI"),
                               ("pinned,by=3", "option by .* does not read")):
            path, *args = line.split(",")
            call(node, path, args)
            self.assertRegex("\n".join(warnings(node)), expected)

    def test_a_period_in_which_a_quota_is_not_counted_is_reported(self):
        avoid_midnight()
        node = self.node(scripts="").start()
        count(node, "minutes", "of=201", "per=day")
        count(node, "minutes", "of=202", "per=week")
        for restart in (False, True):
            if restart:
                node.ctl("checkpoint")
                node.stop()
                node.start()
            call(node, "get", ["minutes", "of=201", "per=week"])
            self.assertEqual(node.ctl("get", "minutes", "--of", "203", "--per", "day").stderr, "")
            self.assertEqual(warnings(node), [])
            call(node, "get", ["minutes", "of=201", "for=1d"])
            self.assertRegex("\n".join(warnings(node)), "minutes: .*counted with per=day, but not with for=")
        for words in (("get", "minutes"), ("set", "minutes", "0"), ("add", "minutes", "-1", "--reason", "refund")):
            self.assertIn("counted with per=day, but not with per=month" if "get" in words else "with --per day",
                          node.ctl(*words, "--of", "201", "--per", "month").stderr)

    def test_a_call_that_tries_to_reset_a_quota_is_referred_to_the_example(self):
        node = self.node(scripts="").start()
        count(node, "tries", "of=account-1", "max=1", "for=15m")
        call(node, "forget", ["tries", "of=account-1"])
        self.assertEqual(count(node, "tries", "of=account-1", "max=1", "for=15m"), "DENIED")
        title, page = re.search(r'cannot reset a quota: see "(.*)" in (\S+)', "\n".join(warnings(node))).groups()
        self.assertIn(f"# {title}\n", text_of("deploy", "docs", page))

    def test_resetting_a_key_that_has_no_total_is_reported(self):
        avoid_midnight()
        node = self.node(scripts="").start()
        count(node, "minutes", "of=201", "per=day")
        self.assertIn("already at 0", node.ctl("forget", "minutes", "--of", "210").stderr)
        self.assertEqual(node.ctl("forget", "minutes", "--of", "201").stderr, "")

    def test_correct_requests_and_caller_data_raise_no_warning(self):
        node = self.node(scripts="").start()
        for line in ("count,seats-%Y,order-1,id=agi_arg_2,", "count/seats,tag=agi_calleridname", "get,unused",
                     "count,seats,id=agi_order1042", "remember,url=%d0%9f", "remember,who=agi_calleridname",
                     "count,cap,per=day", "count,cap,of=a1,per=day", "get,cap", "get,cap,of=b1"):
            path, *args = line.split(",")
            heard = call(node, path, args, env={"agi_calleridname": "100%Mine"})
            self.assertEqual(heard.variables["TALLY_STATUS"], "FINAL", line)
        self.assertEqual(warnings(node), [])


class InCluster(Cluster):
    def test_late_is_reported_without_etcd(self):
        node, _ = self.cluster(2)
        node.ctl("add", "tickets", "5", "--reason", "test")
        self.assertEqual(warnings(node), [])
        self.assertEqual(count(node, "tickets", "late=fail"), "PROVISIONAL")
        self.assertIn("without etcd", warnings(node)[0])

    def test_a_closed_counter_accepts_only_retries_and_corrections_on_every_node(self):
        a, b = self.cluster(2)
        count(a, "song-1", "id=call-1")
        self.assertIn("tallyctl close --all song-1", a.ctl("close", "song-1").stderr)
        self.assertEqual(count(a, "song-1"), "PROVISIONAL")
        self.assertIn("tallyctl close --all song-1", warnings(a)[0])
        self.assertEqual(a.ctl("close", "--all", "song-1").stdout, "song-1 is now closed\n")
        self.assertEqual(count(a, "song-1", "id=call-1"), "PROVISIONAL")
        a.ctl("add", "song-1", "10", "--reason", "postal votes")
        self.assertSame([a, b])
        b.stop()
        self.wait_counting(b.start())
        eventually(lambda: count(b, "song-2", "once=4930111", "vote=songs") == "PROVISIONAL")
        for node in (a, b):
            self.assertEqual(count(node, "song-1"), "DENIED")
            self.assertEqual(count(node, "song-1", "once=4930222", "vote=songs"), "DENIED")
            self.assertEqual(node.total("song-1"), 12)

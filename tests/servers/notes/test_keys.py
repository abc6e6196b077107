"""Tests keys through the public interfaces: listings, hidden numbers, prefixes, and what a caller can influence."""

import json
import os
import signal

import pytest

from support.harness import AGICALL, ServerTest, avoid_midnight, call, eventually, run
from support.limit_callers import LimitCall

pytestmark = pytest.mark.quick

SCRIPTS = """
[script song]
step = get-data vm-press 5s 2 into=song range=1-12
step = count song-${song}
[script order]
step = get-data vm-press 5s 2 into=most
step = count orders max=${most}
on-error = set-variable TALLY_STATUS ${status}
[script daily]
of = ${callerid}
per = day
max = 1
"""


def variables(node, script, *arguments, **env):
    return call(node, script, arguments, env={f"agi_{name}": value for name, value in env.items()}).variables


def status(node, script, *arguments, **env):
    return variables(node, script, *arguments, **env)["TALLY_STATUS"]


def keys(node, name):
    return [json.loads(line)["of"] for line in node.ctl("--json", "notes", name, check=False).stdout.splitlines()]


class Keys(ServerTest):
    def test_a_number_in_an_irregular_form_is_the_same_caller(self):
        node = self.node(node="country = 54", scripts="[script poll]\nonce = ${callerid}-x\n").start()
        national, international = "0111555550101", "+5491155550101"
        node.ctl("remember", "blocked=yes", "--of", national)
        self.assertEqual(keys(node, "blocked"), [international[1:]])
        # This is the id that 0.2.0 made of another caller's number.
        variables(node, "count", "poll", "once=54111555550102-x")
        for caller in (national, international, "0111555550102"):
            call(node, "poll/poll", env={"agi_callerid": caller})
        self.assertEqual(node.total("poll"), 2)

    def test_a_listed_key_can_be_given_to_every_command(self):
        node = self.node(node="country = 1", scripts="").start()
        names = ["M\udcfcller", "M\u00fcller", "M\\xfcller", "\udcfc" * 128, "EXTEN", "+4520123456", "4520123456"]
        for number, name in enumerate(names):
            run(AGICALL, "--calleridname", name, node.url("remember"), f"n={number}", "of=agi_calleridname")
        listed = keys(node, "n")
        self.assertEqual([line.split()[1] for line in node.ctl("notes", "n").stdout.splitlines() if line.isascii()][:3],
                         [key for key in listed if key.isascii()][:3])
        self.assertEqual(sorted(int(node.ctl("recall", "n", "--of", key).stdout) for key in listed),
                         list(range(len(names))))
        self.assertEqual(node.ctl("recall", "n", "--of", names[0]).stdout, "0\n")

        export = os.path.join(self.folder, "export.csv")
        with open(export, "w", encoding="utf-8") as file:
            file.write(node.ctl("notes", "--format", "csv").stdout)
        node.ctl("forget", "n", "--all", "--yes")
        self.assertEqual(keys(node, "n"), [])
        node.ctl("notes", "--import", export, "--yes")
        self.assertEqual(keys(node, "n"), listed)

    def test_a_denied_quota_names_a_key_that_is_not_utf8(self):
        node = self.node(scripts="").start()
        denied = node.ctl("count", "faxes", "--of", "M\udcfcller", "--by", "2", "--max", "1", check=False)
        self.assertEqual(denied.returncode, 1, denied.stderr)
        self.assertRegex(denied.stderr, r"faxes of M\\+xfcller is at 0")

    def test_only_a_callers_number_can_be_hidden(self):
        node = self.node(scripts="").start()
        for key in ("0", "private", "asterisk"):
            node.ctl("remember", "desk=201", "--of", key)
            self.assertEqual(variables(node, "recall", "desk", f"of={key}")["desk"], "201")
            self.assertEqual(variables(node, "recall", "desk", "of=agi_callerid", callerid=key)["desk"], "")
            self.assertEqual([status(node, "count", "q", "max=1", f"of={key}", callerid=key) for _ in range(2)],
                             ["FINAL", "DENIED"])

    def test_a_prefix_matches_in_calls_and_commands_after_country_is_set_and_a_change_warns(self):
        node = self.node(scripts="").start()
        node.ctl("remember", "blocked=1", "--of", "0900*")
        node.write_conf(node="country = 49", scripts="")
        node.master.send_signal(signal.SIGHUP)
        eventually(lambda: variables(node, "recall", "blocked", "of=agi_callerid", "match=prefix",
                                     callerid="+499001234567")["blocked"] == "1")
        self.assertEqual(node.ctl("recall", "blocked", "--of", "+49 900 7654321", "--match", "prefix").stdout, "1\n")
        self.assertEqual(status(node, "remember", "blocked=1", "of=agi_callerid", callerid="0*"), "ERROR")
        self.assertEqual(status(node, "forget", "blocked", "of=agi_callerid", callerid="0900*"), "ERROR")
        node.write_conf(node="country = 43", scripts="")
        node.master.send_signal(signal.SIGHUP)
        node.wait_log(r"country was 49")

    def test_no_name_or_number_gets_a_caller_past_a_refusal(self):
        node = self.node(scripts="").start()
        node.ctl("remember", "blocked=1", "--of", "4930123456")
        requests = [("count", "orders", "tag=web", "max=1"), ("count", "q", "of=agi_callerid", "max=1"),
                    ("limit", "trunk=1", "of=agi_callerid")]
        for request in requests[:2]:
            status(node, *request, callerid="4930123456")
        self.addCleanup(LimitCall(node, "trunk=1", "of=4930123456").end)
        names = ["max=1", "web,max=1", "x,trunk=1", "agi_callerid", "of=agi_callerid", "0,of=agi_callerid", "private",
                 "blocked,of=agi_callerid", " ", "a\tb", "x" * 129, "x\nagi_arg_1: y"]
        for name in names:
            with self.subTest(name=name):
                caller = {"callerid": "4930123456", "calleridname": name}
                self.assertEqual([status(node, *request, **caller) for request in requests], ["DENIED"] * len(requests))
                found = variables(node, "recall", "blocked", "default=0", "of=agi_callerid", **caller)
                self.assertEqual(found.get("blocked"), None if "\n" in name else "1")
        for name in ("Anna\n", "<html>\n\n" + "Not found. " * 50 + "\n\n</html>\n"):
            found = variables(node, "recall", "blocked", "of=agi_callerid", callerid="4930123456", calleridname=name)
            self.assertEqual((found["TALLY_STATUS"], found["blocked"]), ("FINAL", "1"))
        for name in (" ", "a\tb", "x" * 129):
            self.assertEqual(status(node, "limit", "trunk=1", "of=agi_calleridname", calleridname=name), "DENIED")
        self.assertEqual(status(node, "limit", "did-*1=1", extension="*1"), "DENIED")

    def test_a_caller_cannot_add_an_argument_to_a_write(self):
        node = self.node(scripts="").start()
        for name, *arguments in (("agi_uniqueid,by=99", "votes", "tag=agi_uniqueid", "by=99"),
                                 ("x,by=99", "votes", "tag=500x", "by=99"), ("x,by=99", "x", "by=99"),
                                 ("agi_uniqueid,max=9", "orders", "max=50", "tag=agi_uniqueid", "max=9"),
                                 ("max=9", "orders", "max=50", "max=9")):
            with self.subTest(arguments=arguments):
                self.assertEqual(status(node, "count", *arguments, calleridname=name), "DENIED")
        self.assertEqual(status(node, "count", "votes", "tag=201", "by=99", extension="9201,by=99"), "DENIED")
        self.assertEqual(status(node, "count/votes-1", "by=99", callerid="1,by=99"), "DENIED")
        node.ctl("remember", "night=on")
        self.assertEqual(status(node, "forget", "cf-1", "night", callerid="1,night"), "DENIED")
        self.assertEqual(node.ctl("recall", "night").stdout, "on\n")

    def test_a_caller_cannot_start_an_argument_that_the_dialplan_completes(self):
        node = self.node(scripts="").start()

        def expand(line, name):
            return status(node, *line.format(name=name).split(","), calleridname=name, callerid="f=7")
        for line, names in (("count,t,id={name}-17.1,max=1", ("a,of=", "a, of :x", ",per=", "a,max=", "a,amount=")),
                            ("count,t,id={name}:17.1,max=1", ("a,of",)), ("count,t,id={name}f=7,max=1", ("a,o",)),
                            ("count,t,tag={name:.8},max=1", ("a,of=123456",)), ("remember,who={name}-1", ("a,of=",)),
                            ("limit,trunk=1,of={name}-in", ("a,of=", "Doe, John", "Doe,"))):
            for name in names:
                with self.subTest(line=line, name=name):
                    self.assertEqual(expand(line, name), "DENIED")
        for name in ("Doe, John", "Mustermann, Max", "doe,max", "Doe,", ",", "Sales: Doe, J"):
            with self.subTest(name=name):
                self.assertEqual([expand("count,u,tag={name}-in,max=99", name), expand("remember,max=1,of=2", name)],
                                 ["FINAL"] * 2)
        self.assertEqual(expand("remember,who=1,fro=1h", "Doe, John"), "ERROR")
        self.assertEqual(variables(node, "recall", "max", "of=2", calleridname="a,of=")["max"], "1")

    def test_a_callers_name_cannot_join_an_option_to_the_argument_before_it(self):
        node = self.node(scripts="").start()
        for name, passed in (("Acme (Sales", "Acme (Sales"), ("[x", "[x"), ('O"Neil', "ONeil"), ("x\\", "x"),
                             ("a(\\)", "a()"), (")(", ")(")):
            for request in (("count", "orders", f"tag={passed},max=1"), ("count", "orders", f"who={passed},max=1"),
                            ("remember", f"who={passed},of=agi_callerid"), ("limit", f"of={passed},trunk=1"),
                            ("recall", "blocked", f"of={passed},match=prefix")):
                with self.subTest(name=name, request=request):
                    self.assertEqual(status(node, *request, calleridname=name), "DENIED")
        for name, value in (("Acme (Sales", "Hello, Acme (Sales"), ("Acme (Sales", "1,2"), ("Doe, J (x", "Doe, J (x"),
                            ("Bob (mobile)", "Bob (mobile), hello"), ('"Al" Doe', "Al Doe, hello")):
            with self.subTest(name=name, value=value):
                self.assertEqual(variables(node, "remember", f"who={value}", calleridname=name).get("who"), value)

    def test_a_read_with_an_injected_argument_is_denied_and_returns_no_default_or_foreign_data(self):
        node = self.node(scripts="").start()
        node.ctl("remember", "cap=7", "--of", "202")
        node.ctl("remember", "cap=9", "--of", "2*")
        node.ctl("count", "q", "--of", "202", "--for", "1h")
        for number, name, verb, *arguments, expected in (
                ("555", "201,default=5", "recall", "cap", "of=201", "default=5", None),
                ("555", "202,default=5", "recall", "cap", "of=202", "default=5", "7"),
                ("555", "x,of=202", "recall", "cap", "of=201", "default=x", "of=202", None),
                ("555", "x,of=202", "recall", "cap", "default=x", "of=202", None),
                ("555", "x,default=5", "recall", "cap", "of=201x", "default=5", None),
                ("555", "201,match=prefix", "recall", "cap", "of=201", "match=prefix", "9"),
                ("555", "201,match=x", "recall", "cap", "of=201", "match=x", None),
                ("202", "cap,of=agi_callerid", "recall", "cap", "of=agi_callerid", "7"),
                ("202", "q,of=202", "get", "q", "of=202", "1"),
                ("202", "q,of=203", "get", "q", "of=203", None),
                ("555", "2,for=1h", "get", "q", "of=202", "for=1h", "1")):
            with self.subTest(name=name, verb=verb):
                found = variables(node, verb, *arguments, calleridname=name, callerid=number)
                self.assertEqual((found["TALLY_STATUS"], found.get("cap") or found.get("TALLY_TOTAL") or None),
                                 ("DENIED", expected))

    def test_anonymous_callers_share_no_quota_but_cannot_lift_that_of_another_key(self):
        node = self.node(scripts="").start()
        for number in ("anonymous", "Anonymous", "0000000000", "+266696687"):
            self.assertEqual(status(node, "count", "q", "max=1", f"of={number}", callerid=number), "ERROR")
            self.assertEqual(status(node, "limit", "trunk=1", f"of={number}", callerid=number), "ERROR")
        for name, env in (("a", {"callerid": "201"}), ("b", {"callerid": "anonymous", "accountcode": "anonymous"}),
                          ("c", {"callerid": "anonymous", "channel": "PJSIP/anonymous-00000001"})):
            self.assertEqual([status(node, "count", name, "max=1", "of=anonymous", **env) for _ in range(2)],
                             ["FINAL", "DENIED"])

    def test_an_absent_agi_variable_is_not_a_key(self):
        node = self.node(scripts="").start()
        self.assertEqual(status(node, "remember", "x=1", "of=unknown"), "FINAL")
        self.addCleanup(LimitCall(node, "trunk=1", "of=unknown").end)
        for name, limit in (("callerid", "ERROR"), ("rdnis", "ERROR"), ("dnid", "ERROR"), ("calleridname", "DENIED")):
            with self.subTest(name=name):
                of, absent = f"of=agi_{name}", {name: "unknown"}
                self.assertEqual(status(node, "remember", "x=2", of, **absent), "ERROR")
                self.assertEqual(variables(node, "recall", "x", of, **absent)["x"], "")
                self.assertEqual(status(node, "limit", "trunk=1", of, **absent), limit)

    def test_a_script_without_steps_counts_each_caller_per_day(self):
        avoid_midnight()
        node = self.node(scripts=SCRIPTS).start()
        self.assertEqual([status(node, "daily", callerid=number) for number in ("201", "202", "201")],
                         ["FINAL", "FINAL", "DENIED"])
        self.assertIn("per=day", node.ctl("quotas", "daily").stdout)

    def test_keys_that_a_caller_presses(self):
        node = self.node(scripts=SCRIPTS).start()
        for pressed in ("5#", "05", "12", "99", "0#", "*5"):
            run(AGICALL, "--keys", pressed, node.url("song"), check=False)
        self.assertEqual(node.ctl("counters", "song-*").stdout.split(), ["song-5", "2", "song-12", "1"])
        done = run(AGICALL, "--json", "--keys", "#", node.url("order"), check=False)
        self.assertEqual(json.loads(done.stdout)["variables"]["TALLY_STATUS"], "DENIED")

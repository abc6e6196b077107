"""Tests notes (stored key-value pairs) on real nodes: calls and tallyctl share the same notes, which survive kills."""

import json
import os
import signal
import subprocess
import time

import pytest

from support.api_client import Program, ask
from support.cluster import Cluster
from support.harness import AGICALL, TALLYCTL, call, eventually, run

pytestmark = pytest.mark.quick


def variables(node, script, *arguments, callerid="+4930123456"):
    """Makes one call with agicall and returns the channel variables that it set."""
    done = run(AGICALL, "--json", "--callerid", callerid, node.url(script), *arguments, check=False)
    return json.loads(done.stdout)["variables"]


class Notes(Cluster):
    def test_a_note_survives_kills_and_is_included_in_a_backup(self):
        node = self.node(scripts="").start()
        self.assertEqual(variables(node, "remember", "agent=201", "of=agi_callerid")["TALLY_STATUS"], "FINAL")
        node.ctl("remember", "greeting=Gr\u00fc\u00df Gott, \"you\"", "--for", "30d")
        for pid in [node.state_pid(), *node.pids("worker")]:
            os.kill(pid, signal.SIGKILL)
        eventually(lambda: variables(node, "recall", "agent", "of=agi_callerid").get("agent") == "201", 20,
                   "the note is read again")
        node.kill()
        node.start()
        self.assertEqual(variables(node, "recall", "greeting")["greeting"], "Gr\u00fc\u00df Gott, \"you\"")
        backup = os.path.join(self.folder, "backup")
        node.ctl("backup", backup)
        node.ctl("checkpoint")
        before = node.ctl("--json", "notes").stdout
        self.assertEqual(len(before.splitlines()), 2)
        node.stop()
        self.assertEqual(node.ctl("--json", "notes").stdout, before)
        self.assertEqual(run(self.tallyctl(node), "--json", "-d", backup, "notes").stdout, before)
        self.assertEqual(node.ctl("verify", check=False).returncode, 0)

    def tallyctl(self, node):
        return os.path.join(node.programs, "tallyctl")

    def test_a_note_replicates_to_every_node_even_one_that_was_down(self):
        first, second, third = self.cluster(3)
        eventually(lambda: variables(first, "remember", "night=on")["TALLY_STATUS"] == "FINAL", 20,
                   "all nodes know notes")
        for node in (second, third):
            eventually(lambda node=node: variables(node, "recall", "night").get("night") == "on", 5, "it arrives")
        third.kill()
        call(second, "remember", ["night=off", "of=agi_extension"])
        second.ctl("forget", "night")
        third.start()
        eventually(lambda: variables(third, "recall", "night").get("night") == "", 20, "it is forgotten there, too")

    def test_a_note_expires(self):
        node = self.node(scripts="").start()
        node.ctl("remember", "code=7", "--for", "5s")
        self.assertEqual(node.ctl("recall", "code").stdout, "7\n")
        eventually(lambda: variables(node, "recall", "code")["code"] == "", 20, "it ends")
        self.assertEqual(node.ctl("recall", "code", check=False).returncode, 1)
        self.assertEqual(node.ctl("notes").stdout, "")

    def test_looking_up_a_missing_note_suggests_where_it_may_be(self):
        node = self.node(scripts="").start()
        node.ctl("remember", "cf=1", "--of", "201")
        message = "nothing is stored as cf, but there are notes with keys: tallyctl notes cf\n"
        self.assertEqual(node.ctl("forget", "cf").stdout, message)
        done = node.ctl("recall", "cf", check=False)
        self.assertEqual((done.returncode, done.stdout, done.stderr), (1, "", f"tallyctl: {message}"))
        self.assertIn("no note named night",
                      node.ctl("notes", "night", "--import", self.write_file("shown", "/cf/1 : 2\n"),
                               check=False).stderr)
        self.assertEqual(node.ctl("remember", "path=C:\\x \u00fc").stdout, "C:\\x \u00fc\n")

    def write_file(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def test_an_import_is_previewed_then_written_and_a_phone_number_matches_in_any_format(self):
        node = self.node(scripts="").start()
        numbers = self.write_file("numbers.csv", "Nummer;Ziel\n+49 30 123456;201\n4,93012E+11;202\n")
        node.ctl("remember", "forward=7", "--of", "0049 30 123456")
        shown = node.ctl("notes", "forward", "--import", numbers, check=False)
        self.assertEqual((shown.returncode, shown.stderr), (1, ""))
        self.assertEqual(shown.stdout, "forward              4930123456           201  in place of 7\n"
                         "line 3 is refused: a spreadsheet has truncated this number: format its column as text\n"
                         "Line 1 is treated as a header.\nColumn 1 (Nummer): key\nColumn 2 (Ziel): value\n"
                         "Keys by country code: 1 in +49.\n"
                         "To read later files in the same way, add: "
                         "--key-column 1 --value-column 2 --expiry-column none\n"
                         "Notes: 0 added, 1 changed, 0 unchanged, 0 deleted.\n1 to write, 1 refused.\n"
                         "Nothing was written yet: run the same command with --yes.\n")
        self.assertEqual(variables(node, "recall", "forward", "of=agi_callerid")["forward"], "7")
        done = node.ctl("--json", "notes", "forward", "--import", numbers, "--yes", check=False)
        self.assertEqual(json.loads(done.stdout.splitlines()[0]),
                         {"line": 2, "name": "forward", "of": "+49 30 123456", "was": "7", "value": "201",
                          "key": "4930123456", "change": "changed"})
        self.assertEqual(variables(node, "recall", "forward", "of=agi_callerid")["forward"], "201")

    def test_a_csv_export_has_no_formula_if_it_is_split_at_semicolons(self):
        node = self.node(scripts="").start()
        values = ["x;=1+1;y", 'x; "@A1;', "=a;-b", "a;b", "a;-5;+4930123456"]
        for i, value in enumerate(values):
            node.ctl("remember", f"odd={value}", "--of", f"k;={i};")
        stored, export = node.ctl("notes").stdout, node.ctl("notes", "--format", "csv").stdout
        self.assertNotRegex(export, r';[ "]*([=@]|-b)')
        self.assertRegex(export, r'"a;b",\n.*"a;-5;\+4930123456",\n')
        node.ctl("forget", "odd", "--all", "--yes")
        node.ctl("notes", "--import", self.write_file("notes.csv", export), "--yes")
        self.assertEqual(node.ctl("notes").stdout, stored)

    def test_an_excel_export_marks_the_values_that_a_spreadsheet_would_reformat(self):
        node = self.node(scripts="").start()
        marked = ["true", "Falsch", "$5", "5 €", "(5)", "Dec 24", "1. März", "5 pm", "2026-12-24T18:00", "0171", "1e3"]
        plain = ["on", "201", "May", "song-1", "t1", "Marc 201", "true story", "$"]
        for key, value in enumerate(marked + plain, 201):
            node.ctl("remember", f"setting={value}", "--of", str(key))
        stored = node.ctl("notes").stdout
        export = subprocess.check_output([TALLYCTL, "-d", node.state, "notes", "--format", "excel"]).decode("utf-16")
        self.assertEqual([line.split("\t")[2].strip('"') for line in export.splitlines()[1:]],
                         [f"'{value}" for value in marked] + plain)
        node.ctl("forget", "setting", "--all", "--yes")
        node.ctl("notes", "--import", self.write_file("notes.csv", export), "--yes")
        self.assertEqual(node.ctl("notes").stdout, stored)

    def test_forget_names_the_key_that_it_has_deleted(self):
        node = self.node(scripts="").start()
        node.ctl("remember", "blacklist=spam", "--of", "5550100")
        self.assertEqual(node.ctl("forget", "blacklist", "--of", "5550100").stdout,
                         "blacklist of 5550100 is forgotten\n")

    def test_notes_round_trip_through_export_and_import(self):
        first, second = self.node(name="a", scripts="").start(), self.node(name="b", scripts="").start()
        for value, args in (("=1+1", ["--of", "'x\\"]), ('a "b", c', ["--of", "201", "--for", "30d"]), ("on", [])):
            first.ctl("remember", f"odd={value}", *args)
        first.ctl("remember", "other=1")
        exported = self.write_file("notes.csv", first.ctl("notes", "--format", "csv").stdout)
        self.assertEqual(second.ctl("notes", "odd", "--import", exported, "--yes").stdout.splitlines()[-1],
                         "3 written, 0 refused.")

        def notes(node):
            lines = node.ctl("--json", "notes", "odd").stdout.splitlines()
            return [{**json.loads(line), "ends_ms": 0} for line in lines]
        self.assertEqual(notes(second), notes(first))
        self.assertEqual(len(notes(first)), 3)
        wide = os.path.join(self.folder, "wide.csv")
        with open(wide, "wb") as file:
            file.write(subprocess.run([self.tallyctl(first), "-d", first.state, "notes", "--format", "excel"],
                                      stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=True).stdout)
        second.ctl("forget", "odd", "--of", "201")
        begun = time.monotonic()
        second.ctl("notes", "odd", "--import", wide, "--yes")
        import_ms = 1000 * (time.monotonic() - begun)
        self.assertEqual(notes(second), notes(first))
        end, again = ([json.loads(line)["ends_ms"] for line in node.ctl("--json", "notes").stdout.splitlines()
                       if "ends_ms" in line] for node in (first, second))
        # The export has whole seconds. The import sends the remaining time, which starts when the node receives it.
        self.assertGreater(again[0], end[0] - 1000)
        self.assertLessEqual(again[0], end[0] + import_ms)

    def test_listing_by_name_returns_only_that_name_however_many_other_notes_exist(self):
        node = self.node(scripts="").start()
        many = self.write_file("many.csv", "".join(f"{number},{number}\n" for number in range(1000, 2200)))
        for name in ("b", "a", "b-more", "b."):
            node.ctl("notes", name, "--import", many, "--keys=as-is", "--yes")
        lines = node.ctl("notes", "b").stdout.splitlines()
        self.assertEqual([line.split() for line in lines],
                         [["b", str(number), str(number)] for number in range(1000, 2200)])
        self.assertEqual(len(node.ctl("notes").stdout.splitlines()), 4800)

    def test_forget_all_deletes_every_note_of_one_name_and_no_others(self):
        node = self.node(scripts="").start()
        many = self.write_file("many.csv", "".join(f"{number},{number}\n" for number in range(1000, 3500)))
        for name in ("wrong", "right"):
            node.ctl("notes", name, "--import", many, "--keys=as-is", "--yes")
        node.ctl("remember", "wrong=alone")
        shown = node.ctl("forget", "wrong", "--all").stdout
        self.assertEqual(shown.splitlines()[0], "2501 notes to forget.")
        self.assertEqual(len(node.ctl("notes", "wrong").stdout.splitlines()), 2501)
        self.assertEqual(node.ctl("forget", "wrong", "--all", "--yes").stdout, "2501 notes forgotten.\n")
        self.assertEqual(node.ctl("notes", "wrong", check=False).returncode, 1)
        self.assertEqual(len(node.ctl("notes", "right").stdout.splitlines()), 2500)
        self.assertEqual(node.ctl("forget", "wrong", "--all", check=False).returncode, 1)

    def test_a_name_with_too_many_keys_leaves_capacity_for_other_names(self):
        node = self.node(scripts="", log="counters = 10\n").start()
        statuses = [variables(node, "remember", "agent=201", f"of=call-{number}")["TALLY_STATUS"]
                    for number in range(11)]
        self.assertEqual(statuses, 10 * ["FINAL"] + ["DENIED"])
        self.assertEqual(variables(node, "remember", "night=on")["TALLY_STATUS"], "FINAL")
        eventually(lambda: 'there are already 10 named "agent"' in node.log(), 5, "the log says so")

    def test_watch_runs_a_command_for_each_change_and_retries_until_it_succeeds(self):
        first, second = self.cluster(2)
        eventually(lambda: variables(first, "remember", "night=on")["TALLY_STATUS"] == "FINAL", 20,
                   "both nodes know notes")
        ran = os.path.join(self.folder, "ran")
        lamp = self.write_file("lamp", f'echo "$TALLY_NOTE/$TALLY_OF=$TALLY_VALUE" >>{ran}\n'
                               '[ "$TALLY_VALUE" != bad ] || [ -e good ]\n')
        watch = subprocess.Popen([self.tallyctl(second), "-d", second.state,
                                  "watch", "--notes", "night", "--run", f"sh {lamp}"],
                                 cwd=self.folder, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        self.addCleanup(watch.kill)

        def runs():
            if not os.path.exists(ran):
                return []
            with open(ran, encoding="utf-8") as file:
                return file.read().split()

        def wait_runs(*lines):
            eventually(lambda: runs()[-len(lines):] == list(lines), 20, f"{lines} are told")
        wait_runs("night/=on")
        first.ctl("remember", "night=off", "--of", "201")
        wait_runs("night/201=off")
        first.ctl("remember", "night=x", "--of", "201", "--for", "1h")
        wait_runs("night/201=x")
        first.ctl("remember", "night=x", "--of", "201", "--for", "1s")
        wait_runs("night/201=x", "night/201=")
        second.stop()
        second.start()
        first.ctl("remember", "night=bad")
        wait_runs("night/=bad", "night/=bad")
        first.ctl("remember", "night=on", "--of", "202")
        eventually(lambda: "night/202=on" in runs(), 20, "others go on")
        self.write_file("good", "")
        first.ctl("forget", "night")
        wait_runs("night/=")
        watch.send_signal(signal.SIGTERM)
        self.assertIn("the command for night exited with status 1: trying again in 1 s",
                      watch.communicate(timeout=20)[1])
        self.assertEqual(watch.returncode, 0)

    def test_only_the_first_of_two_conditional_writes_succeeds(self):
        node = self.node(scripts="").start()
        node.ctl("remember", "voucher=new", "--of", "4711")
        first, second = (variables(node, "remember", "voucher=used", "of=4711", "if=new") for _ in range(2))
        self.assertEqual((first["TALLY_STATUS"], second["TALLY_STATUS"]), ("FINAL", "DENIED"))
        done = node.ctl("remember", "voucher=used", "--of", "4711", "--if", "new", check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("voucher is 'used', not 'new'", done.stderr)

    def test_pipelined_requests_take_effect_in_order(self):
        node = self.node(scripts="").start()
        with Program(os.path.join(node.state, "ipc", "control")) as client:
            # Just after the start, writes are usually queued until the first log segment exists.
            for values in (range(1, 21), range(21, 41)):
                ids = [client.begin({"do": "remember", "name": "n", "value": str(i), "if": str(i - 1 or "")})
                       for i in values]
                ids.append(client.begin({"do": "recall", "name": "n"}))
                responses = dict(client.answer() for _ in ids)
                self.assertEqual([responses[i] for i in ids], [*({"status": "FINAL", "value": str(i)} for i in values),
                                                               {"name": "n", "value": str(values[-1])}])

    def test_pipelined_requests_keep_their_order_while_a_write_waits_for_its_lock(self):
        node = self.cluster(2)[0]
        eventually(lambda: variables(node, "remember", "n=0")["TALLY_STATUS"] == "FINAL", 20, "it is stored")
        write, read = {"do": "remember", "name": "n"}, {"do": "recall", "name": "n"}
        with Program(os.path.join(node.state, "ipc", "control")) as client:
            ids = [client.begin(request) for request in (write | {"value": "1", "if": "0"}, read,
                                                         write | {"value": "2"}, read,
                                                         write | {"value": "3", "if": "2"}, read)]
            responses = dict(client.answer() for _ in ids)
        self.assertEqual([responses[i]["value"] for i in ids], list("112233"))

    def test_a_held_write_delays_only_pipelined_requests_for_the_same_note(self):
        node, peer = self.cluster(2)
        eventually(lambda: variables(node, "remember", "n=0", "of=+4930123456")["TALLY_STATUS"] == "FINAL", 20,
                   "it is stored")
        peer.kill()
        note = {"name": "n", "of": "+4930123456"}
        requests = {"write": {"do": "remember", **note, "value": "1", "if": "0", "late": "provisional", "wait": 100},
                    "read": {"do": "recall", **note, "of": "+49 30 123456"},
                    "overwrite": {"do": "remember", **note, "value": "2", "wait": 100},
                    "other note": {"do": "recall", "name": "n", "of": "other"},
                    "count": {"do": "count", "counter": "c", "id": "a"},
                    "get": {"do": "get", "name": "c"},
                    "listing": {"do": "notes"}}
        with Program(os.path.join(node.state, "ipc", "control")) as client:
            names = {client.begin(request): name for name, request in requests.items()}
            responses = {names[number]: response for number, response in (client.answer() for _ in names)}
        self.assertEqual(list(responses)[-2:], ["read", "listing"])
        self.assertEqual((responses["write"]["status"], responses["overwrite"]["status"]), ("UNKNOWN", "UNAVAILABLE"))
        self.assertEqual((responses["read"]["value"], responses["listing"]["notes"][0]["value"]), ("1", "1"))
        self.assertEqual(responses["get"]["total"], 1)

    def test_only_an_identical_request_with_the_same_id_is_a_retry(self):
        node = self.node(scripts="").start()
        claim = {"do": "remember", "name": "n", "of": "a", "value": "1", "if": "", "id": "order-1"}
        with Program(os.path.join(node.state, "ipc", "control")) as client:
            requests = [claim, claim, claim | {"value": "2"}, claim | {"of": "b", "id": "order-2"},
                        claim | {"of": "b", "if": "1", "value": "3"}]
            ids = [client.begin(request) for request in requests]
            responses = dict(client.answer() for _ in ids)
            self.assertEqual([(responses[i]["status"], responses[i]["value"]) for i in ids],
                             [("FINAL", "1"), ("FINAL", "1"), ("DENIED", "1"), ("FINAL", "1"), ("FINAL", "3")])
            self.assertEqual(client.ask(claim), {"status": "FINAL", "value": "1"})
            self.assertEqual(client.ask(claim | {"if": "1", "value": "4"}), {"status": "FINAL", "value": "4"})
        self.assertEqual(node.ctl("notes").stdout.split(), ["n", "a", "4", "n", "b", "3"])

    def test_tallyctl_resends_a_conditional_write_without_failing_on_its_own_value(self):
        first, second = self.cluster(2, start=False)
        for member in (first, second):
            member.more = "copies = 2\ncopies-wait = 8s"
            member.write_conf()
            member.start()
        eventually(lambda: variables(first, "remember", "voucher=new")["TALLY_STATUS"] == "FINAL", 20, "it is stored")
        peer = second.state_pid()
        os.kill(peer, signal.SIGSTOP)
        with subprocess.Popen([self.tallyctl(first), "-d", first.state, "remember", "voucher=used", "--if", "new",
                               "--late", "provisional"],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as command:
            try:
                eventually(lambda: first.ctl("recall", "voucher").stdout == "used\n", 5, "it waits for its copy")
                os.kill(first.state_pid(), signal.SIGKILL)
            finally:
                os.kill(peer, signal.SIGCONT)
            self.assertEqual(command.communicate(timeout=20)[0], "used\n")

    def test_late_is_an_option_only_beside_another_note_and_requires_if(self):
        node = self.node(scripts="[script old]\nstep = remember late=yes\n"
                                 "[script new]\nstep = remember x=1 late=fail\n").start()
        self.assertEqual(variables(node, "remember", "late=fail")["late"], "fail")
        self.assertEqual(variables(node, "old")["late"], "yes")
        self.assertEqual(variables(node, "remember", "late=fail", "x=1", "if=")["x"], "1")
        call(node, "new")
        node.wait_log("script new: late=fail: requires if")
        self.assertIn("requires if", variables(node, "remember", "x=1", "late=fail")["TALLY_ERROR"])
        self.assertIn("requires if", node.ctl("remember", "x=1", "--late", "fail", check=False).stderr)

    def test_a_node_that_restarts_alone_writes_and_forgets_but_refuses_a_conditional_write(self):
        first, second = self.cluster(2)
        first.count("hits")
        second.count("hits")
        self.assertSame([first, second])
        first.kill()
        second.ctl("remember", "dnd=on")
        second.kill()
        first.start()
        first.ctl("forget", "dnd")
        first.ctl("remember", "voucher=new")
        redeem = ("remember", "voucher=used", "if=new")
        refused = variables(first, *redeem)
        self.assertEqual((refused["TALLY_STATUS"], refused["voucher"]), ("UNAVAILABLE", "new"))
        self.assertIn("the note was not changed; late=provisional writes anyway", refused["TALLY_ERROR"])
        self.assertEqual(variables(first, "remember", "night=on", "if=", "late=provisional")["TALLY_STATUS"],
                         "PROVISIONAL")
        self.assertEqual(first.ctl("remember", "night=off", "--if", "on", check=False).returncode, 1)
        first.ctl("remember", "night=off", "--if", "on", "--late", "provisional")
        second.start()
        eventually(lambda: variables(first, *redeem)["TALLY_STATUS"] == "FINAL", 20, "the voucher is redeemed")
        self.assertEqual(variables(second, *redeem)["TALLY_STATUS"], "DENIED")
        self.assertEqual(variables(second, "recall", "dnd")["dnd"], "")

    def test_a_joining_node_says_that_it_does_not_know_yet(self):
        node = self.cluster(2, start=False)[0].start()
        for words in (["recall", "night"], ["notes"], ["limits"], ["get", "calls", "--of", "201"]):
            done = node.ctl(*words, check=False)
            self.assertEqual((done.returncode, done.stdout), (3, ""), words)
            self.assertIn("not yet caught up", done.stderr)
        response = ask(os.path.join(node.state, "ipc", "control"), {"do": "recall", "name": "night"})
        self.assertEqual(response["status"], "UNAVAILABLE")

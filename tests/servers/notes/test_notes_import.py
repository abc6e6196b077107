"""Tests tallyctl notes --import on a real node: --replace, files that are no lists, and exports of unusual notes."""

import json
import os
import pty
import re
import select
import signal
import subprocess
import time

import pytest

from support.cluster import Cluster
from support.harness import AGICALL, run
from support.terminal import read_to_end

pytestmark = pytest.mark.quick


def numbers(*bounds):
    return b"".join(b"+4930%d\n" % (5550000 + i) for i in range(*bounds))


class NotesImport(Cluster):
    def ctl(self, node, *arguments, data=b""):
        return subprocess.run([os.path.join(node.programs, "tallyctl"), "-d", node.state, *arguments], input=data,
                              capture_output=True, timeout=120, check=False)

    def load(self, node, data, *options):
        return self.ctl(node, "notes", "list", "--import", "-", *options, data=data)

    def notes(self, node, name="list"):
        lines = self.ctl(node, "--json", "notes", name).stdout.splitlines()
        return {note.get("of", ""): note["value"] for note in map(json.loads, lines)}

    def test_replace_deletes_only_the_keys_that_the_file_lacks_and_only_after_writing(self):
        node = self.node(scripts="").start()
        node.ctl("remember", "other=1", "--of", "1000")
        self.load(node, b"+49 30 5550101,a\n" + b"".join(b"%d,a\n" % key for key in range(1000, 2500)), "--yes",
                  "--keys=as-is")
        before = self.notes(node)
        new = b"key,value,expires\n0049305550101,b\n1001,a\n3000,b\n1002,b,2001-01-01\n1003,b,2099-01-01\n"
        self.assertIn(b"1 added, 2 changed, 1 unchanged, 1498 deleted.\n3 to write, 1498 to delete, 1 refused.",
                      self.load(node, new, "--replace").stdout)
        self.assertEqual(self.notes(node), before)
        done = self.load(node, new, "--replace", "--yes", "--json")
        changes = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertEqual(changes[5], {"name": "list", "of": "1000", "was": "a", "value": None})
        self.assertEqual([change["was"] for change in changes[:2]], ["a", "a"])
        self.assertEqual(sorted(self.notes(node).values()), ["a", "b", "b", "b"])
        self.assertEqual(node.ctl("recall", "list", "--of", "+49305550101").stdout, "b\n")
        self.assertEqual(self.notes(node, "other"), {"1000": "1"})

    def test_extensions_that_match_no_call_cause_a_question(self):
        node = self.node(scripts="").start()
        for data in (b"201|Smith, John\n202|Doe, Jane\n", b"201=John\n202=Jane\n", b"Room,Name\n201.0,John\n",
                     b"Extension;Name\n201,00;John\n"):
            done = self.load(node, data, "--yes")
            self.assertEqual((done.returncode, self.notes(node)), (1, {}), data)
            self.assertIn(b" --keys as-is\n", done.stderr)

    def test_replace_deletes_nothing_for_a_failed_download_or_a_refused_line(self):
        node = self.node(scripts="").start()
        self.load(node, b"201\n202\n", "--yes", "--keys=as-is")
        for data, cause in ((b"", b"no notes"), (b"# nothing today\n", b"no notes"), (b"number\n", b"only a header"),
                            (b"note,of,value,until\n", b"forget list --all"), (b"Oops\n", b"forget list --all"),
                            (b"<html>502</html>", b"error page"), (b"404: Not Found", b"forget list --all"),
                            (b"PK\x03\x04\x14\x00", b"workbook"), (b"201\n_20X\n", b"nothing is deleted"),
                            (b"key,value,expires\n201,1,\n202,1,30d\n", b"nothing is deleted")):
            done = self.load(node, data, "--replace", "--yes")
            self.assertEqual((done.returncode, self.notes(node)), (1, {"201": "1", "202": "1"}), data)
            self.assertIn(cause, done.stderr)
        self.assertEqual(self.ctl(node, "notes", "--import", "-", "--replace").returncode, 2)

    def test_new_phone_numbers_cause_a_warning_unless_the_node_knows_its_country(self):
        mixed = b"+49 30 5550100\n030 5550101\n"
        node = self.node(scripts="").start()
        done = self.load(node, mixed, "--yes")
        self.assertEqual((done.returncode, len(self.notes(node))), (0, 2))
        self.assertRegex(done.stderr, b"2 lines .*line 2: 030 5550101.*set country")
        self.assertEqual(self.load(node, mixed).stderr, b"")
        node.write_conf(scripts="", node="country = 49")
        node.master.send_signal(signal.SIGHUP)
        node.wait_log("the new configuration is in force")
        self.assertEqual(self.load(node, mixed + numbers(1000, 1002)).stderr, b"")
        self.assertEqual(node.ctl("recall", "list", "--of", "+49305550101").stdout, "1\n")

    def test_a_dirty_feed_is_mirrored_and_its_odd_lines_are_summarized(self):
        node = self.node(scripts="", node="country = 49").start()
        self.load(node, numbers(101), "--yes")
        feed = b"phone,reason\n" + numbers(100) + 5 * b",withheld\n" + b"070721,x\n+12125550100,x\n"
        self.assertIn(b"Keys by country code: 100 in +49, 1 in +1.", self.load(node, feed).stdout)
        done = self.load(node, feed + b"4.93E+11,x\n", "--replace", "--yes")
        self.assertEqual((done.returncode, len(self.notes(node))), (1, 103))
        done = self.load(node, feed, "--replace", "--yes", "--max-delete", "1")
        self.assertEqual((done.returncode, len(self.notes(node))), (0, 102))
        self.assertRegex(done.stderr, rb"left out 5 lines with no key \(line 102; .*\n.*1 line .*line 107: 070721")
        done = self.load(node, numbers(3), "--replace", "--yes", "--max-delete", "10%")
        self.assertEqual((done.returncode, len(self.notes(node))), (1, 102))
        self.assertIn(b"would delete 99 of 102 notes", done.stderr)
        for options in (["--max-delete=1"], ["--replace", "--max-delete=101%"], ["--prepend=x"], ["--date-order=ymd"]):
            self.assertEqual(self.load(node, feed, *options).returncode, 2, options)

    def test_each_phone_column_gives_a_key_even_beside_a_damaged_one(self):
        node = self.node(scripts="", node="country = 49").start()
        book = b"First,Last,Phone,Mobile\nA,B,305550101,1715550101\nC,,4.93E+11,1715550102\n,D,305550103,0305550103"
        done = self.load(node, book, "--extra-keys=Mobile", "--value-column=First,Last", "--prepend=0", "--yes")
        self.assertIn(b"4 written, 1 refused", done.stdout)
        self.assertEqual(self.notes(node),
                         {"49305550101": "A B", "491715550101": "A B", "491715550102": "C", "49305550103": "D"})

    def test_stored_keys_choose_the_column_of_a_small_update(self):
        node = self.node(scripts="").start()
        update = b"Anna Berger,+49305550007\n"
        self.assertEqual(self.load(node, update).returncode, 1)
        self.load(node, numbers(300), "--yes")
        self.assertEqual(self.load(node, update, "--yes").returncode, 0)
        self.assertEqual(self.notes(node)["49305550007"], "Anna Berger")

    def test_a_prefix_is_stored_and_each_pattern_is_named(self):
        node = self.node(scripts="").start()
        done = self.load(node, b"+49 900*\n_0900X.\n200-299\n", "--yes")
        self.assertRegex(done.stdout, rb"line 1 is a prefix.*\nline 2 .* is a pattern.*\nline 3 .* is a range")
        self.assertEqual(node.ctl("recall", "list", "--of", "+499001234567", "--match", "prefix").stdout, "1\n")

    def test_an_extension_with_a_star_is_stored_once_it_is_confirmed(self):
        node = self.node(scripts="").start()
        for header in b"", b"extension,name\n":
            data = header + b"0003*001,Anna\n0003*002,Ben\n"
            refused = self.load(node, data)
            self.assertEqual(refused.returncode, 1)
            self.assertIn(b"--keys as-is", refused.stdout + refused.stderr)
            done = self.load(node, data, "--keys", "as-is", "--yes")
            self.assertEqual((done.returncode, done.stderr), (0, b""))
            self.assertEqual(self.notes(node), {"0003*001": "Anna", "0003*002": "Ben"})
            self.assertIn('list "Ben"', run(AGICALL, "--callerid", "0003*002", node.url("recall"), "list",
                                            "of=agi_callerid").stdout)
            self.assertEqual(self.load(node, b"0900**\n0900%\n", "--keys", "as-is", "--yes").returncode, 1)
            node.ctl("forget", "list", "--all", "--yes")

    def test_sql_is_refused_as_a_whole(self):
        node = self.node(scripts="").start()
        dump = b"SET NAMES utf8;\n\nINSERT INTO `b` (`number`, `reason`) VALUES\n" + b"('2125550100', 'spam'),\n" * 9
        done = self.load(node, dump, "--yes")
        self.assertEqual((done.returncode, self.notes(node)), (1, {}))
        self.assertIn(b"export the rows as CSV", done.stderr)

    def test_an_export_of_any_keys_and_values_imports_as_the_same_notes(self):
        node = self.node(scripts="").start()

        def export(form):
            return self.ctl(node, "notes", "--format", form).stdout
        self.assertEqual(self.ctl(node, "notes", "--import", "-", "--yes", data=export("csv")).returncode, 0)
        texts = [b"_0900.", b"200-299", b"0900*", b"1.5E+10", b"301234567.0", b"007", b"+4512345678", b"'007",
                 b"=\"1\"", b"# a", b"sep=;", b"a;b|c,\"d\"", b"/CF/1 : 2", b"pbx*CLI> x", b"M\xfcller",
                 b"\\xfc", b"'\\x41", b"\xf0\x9f\x93\x9e", b"number", b"-1-2"]
        values = {text: text for text in texts} | {b"spaces": b" a ", b"long": 255 * b"\xfc"}
        for key, value in values.items():
            if b"\xfc" in value:  # Only a call can store a value that is not UTF-8.
                run(AGICALL, node.url("remember"), b"list=" + value, b"of=" + key)
            else:
                self.assertEqual(self.ctl(node, "remember", b"list=" + value, b"--of=" + key).returncode, 0, key)
        original = export("csv")
        self.assertEqual(len(original.splitlines()), 1 + len(values))
        self.assertIn(b"\"'M\\xfcller\",\n", original)
        for form in ("csv", "excel"):
            data = export(form)
            node.ctl("forget", "list", "--all", "--yes")
            done = self.load(node, data, "--yes", "--replace")
            self.assertEqual((done.returncode, export("csv")), (0, original), done.stdout)

    def test_the_preview_points_out_keys_that_match_more_or_less_than_one_number(self):
        node = self.node(scripts="").start()
        lines = self.load(node, b"0305550101\n555-0100\n0305550102\n*\n").stdout.splitlines()
        self.assertEqual([b"stored as text" in line for line in lines[:4]], [False, True, False, False])
        self.assertIn(b"is a prefix", lines[3])
        lines = self.load(node, b"0305550101\n1-900-*\n900-*\n212.555*\n(212).555*\n",
                          "--keys=as-is").stdout.splitlines()
        self.assertEqual([b"stored as text" in line for line in lines[:5]], [False, False, True, True, True])
        self.assertIn(b"is a prefix", lines[1])

    def test_a_misread_list_is_refused_as_a_whole_until_an_option_resolves_it(self):
        node = self.node(scripts="", node="country = 1").start()
        both = {"12125550100": "1", "12135550101": "1"}
        for data, cause, options, notes in (
            (b"Area Code,Phone\n212,5550100\n213,5550101\n", "--key-column 1", ["--key-column=Area Code,Phone"], both),
            (b"5550100,212\n5550101,213\n", "--key-column 2,1", ["--key-column=2,1"], both),
            (b"prefix,rate\n4915112,9\n", "--prefixes", ["--prefixes", "--prepend=+"], {"+4915112*": "9"}),
            (b"+53\n+882*\n", "--prefixes", ["--prefixes"], {"+53*": "1", "+882*": "1"}),
            (b"Phone\n555-0101\n", "line 2.*not a whole", ["--keys=as-is"], {"555-0101": "1"}),
            (b"2125550100 201\n", "line 1.*not a whole", ["--keys=as-is"], {"2125550100201": "1"}),
            (b"+44 020 7946 0104\n", "line 1.*not a whole", ["--keys=as-is"], {"4402079460104": "1"}),
            (b"Phone\n5550100\n", "line 2.*not a whole", ["--keys=as-is"], {"5550100": "1"}),
            (b"key,name,date\n201,a,2001-01-01\n202,b,2099-01-01\n", "--expiry-column 3",
             ["--expiry-column=none"], {"201": "a", "202": "b"}),
        ):
            with self.subTest(data):
                node.ctl("forget", "list", "--all", "--yes", check=False)
                done = self.load(node, data, "--replace", "--yes")
                self.assertEqual((done.returncode, self.notes(node)), (1, {}))
                self.assertRegex(done.stderr.decode(), cause)
                done = self.load(node, data, "--replace", "--yes", *options)
                self.assertEqual((done.returncode, self.notes(node)), (0, notes), done.stderr)

    def test_titles_confirm_short_targets_and_the_prefix_of_all_numbers(self):
        node = self.node(scripts="", node="country = 1").start()
        for data, notes in ((b"extension,forward\n201,555-0100\n", {"201": "555-0100"}),
                            (b"*,b\n+53*,a\n", {"+53*": "a", "*": "b"}),
                            (b"+*\n1900*\n", {"+*": "1", "1900*": "1"}),
                            (b"*\n1900*\n", {"1900*": "1"}),
                            (b"prefix,trunk\n+53*,a\n*,b\n", {"+53*": "a", "*": "b"})):
            with self.subTest(data):
                done = self.load(node, data, "--replace", "--max-delete=100%", "--yes")
                self.assertEqual((done.returncode, done.stderr, self.notes(node)), (0, b"", notes))

    def test_a_question_lists_its_columns_with_its_title_and_a_sample(self):
        node = self.node(scripts="").start()
        self.assertIn(b"column 2 (First): Anna\ntallyctl: column 3 (Last): Li\ntallyctl: column 4: x y\n",
                      self.load(node, b'Phone,First,Last,\n0305550101,Anna,,\n0305550102,Na,Li,"x\ny"\n').stderr)
        self.assertIn(b"column 2 (Leitung): 0305550101\n", self.load(node, b"Wer,Leitung\nAnna,0305550101\n").stderr)
        self.assertIn(b"column 3 (Votes): 8\n",
                      self.ctl(node, "import", "-", data=b"Name,Calls,Votes\na,7,8\n").stderr)

    def test_standard_error_names_the_option_that_helps(self):
        node = self.node(scripts="", node="country = 1").start()
        for data, options, advice in (
                (b'Phone,Name\n"212-555-0172, 212-555-0173",a\n', ["--yes"], b"--keys phone"),
                (b"212,NY\n", ["--prefixes"], b" --prepend none\n"),
                (b"Destination,Code,Rate\nUK,44,0.01\nFrance,33,0.02\n", ["--value-column=3"],
                 b"--prefixes\n")):
            self.assertIn(advice, self.load(node, data, *options).stderr)

    def test_joined_columns_give_the_number_of_a_caller_or_are_refused(self):
        node = self.node(scripts="", node="country = 1").start()
        done = self.load(node, b"212,555-0100\n213,555.0101\n(214),555-0102\n+44,20-7946-0104\n2026-11,201\n"
                               b"2155550103,2165550104\n", "--key-column", "1,2", "--yes")
        self.assertEqual(set(self.notes(node)),
                         {"12125550100", "12135550101", "12145550102", "442079460104", "2026-11201"})
        self.assertRegex(done.stdout, rb"line 6 is refused: .*two whole numbers")
        done = self.load(node, b"a,Phone\n21,5550100\n", "--key-column=1,2")
        self.assertIn(b"215550100 is not a whole phone number", done.stderr)

    def test_a_country_code_is_not_joined_to_a_trunk_prefix(self):
        node = self.node(scripts="", node="country = 49").start()
        done = self.load(node, b"49,0305550101\n+44,020 7946 0104\n+49,0305550102\n39,0655500101\n44,2079460105\n",
                         "--key-column=1,2", "--prepend=none", "--yes")
        self.assertEqual((done.returncode, set(self.notes(node))), (1, {"49305550102", "390655500101", "442079460105"}))
        self.assertEqual(re.findall(rb"line (\d) is refused: .*0 after its country code", done.stdout), [b"1", b"2"])

    def test_keys_that_are_declared_prefixes_must_match_callers(self):
        node = self.node(scripts="", node="country = 33").start()
        for data in (b"Country,Code\nCuba,53\nSomalia,252\n", b"01.62\n09-48\n"):
            done = self.load(node, data, "--prefixes", "--yes")
            self.assertEqual((done.returncode, self.notes(node)), (1, {}), data)
            self.assertRegex(done.stderr, rb"line [12]: .* is not the start of a phone number")
        self.assertEqual(self.load(node, b"0162\n+53\n20\n1\n*\n", "--prefixes", "--yes").returncode, 0)
        self.assertEqual(self.load(node, b"sales-\n", "--prefixes", "--keys=as-is", "--yes").returncode, 0)

    def test_a_row_that_starts_with_a_hash_is_not_dropped_silently(self):
        node = self.node(scripts="").start()
        self.load(node, numbers(3), "--yes")
        for cell in (b"#ERROR!", b"#N/A", b"#NAME?", b"#DIV/0!"):
            for data in (cell + b"\n" + numbers(1, 3), b"Phone,Name\n" + cell + b",a\n" + numbers(1, 3)):
                done = self.load(node, data, "--replace", "--yes")
                self.assertEqual((done.returncode, len(self.notes(node))), (1, 3), data)
                self.assertIn(cell + b" is a spreadsheet's error value", done.stdout)
        done = self.load(node, b'Name,Phone\n#1 Pizza,0305550101\n"#2 Taxi",0305550102\n#to do, later\nLi,0305550103')
        self.assertEqual(re.findall(rb"line (\d) is skipped", done.stdout), [b"2"])
        self.assertIn(b"2 to write", done.stdout)

    def test_replace_does_not_exchange_a_list_of_phone_numbers_for_other_keys(self):
        node = self.node(scripts="", node="country = 49").start()
        self.load(node, numbers(20), "--yes")
        before = self.notes(node)
        with_row_numbers = b"".join(b"%d,%s" % (i + 1, numbers(i, i + 1)) for i in range(20))
        without_zeros = numbers(1) + numbers(1, 20).replace(b"+49", b"")
        for data, options in ((with_row_numbers, ["--key-column=1"]), (without_zeros, [])):
            done = self.load(node, data, "--replace", "--yes", *options)
            self.assertEqual((done.returncode, self.notes(node)), (1, before))
            self.assertRegex(done.stderr, rb"line [12]: .* would delete (19|20) of them.*forget list --all")
        for data in (numbers(20, 40), b"+53*\n"):
            self.assertEqual(self.load(node, data, "--replace", "--max-delete=100%", "--yes").returncode, 0, data)

    def test_replace_does_not_exchange_numbers_for_the_same_without_their_leading_0(self):
        """Without its 0, a German mobile number is a valid number of North America."""
        node = self.node(scripts="", node="country = 49").start()
        mobiles = b"".join(b"0151234567%02d\n" % i for i in range(12))
        self.load(node, numbers(20) + mobiles, "--yes")
        before = self.notes(node)
        done = self.load(node, numbers(20) + mobiles.replace(b"0151", b"151"), "--replace", "--yes")
        self.assertEqual((done.returncode, self.notes(node)), (1, before))
        self.assertRegex(done.stderr, rb"line 21: the key 15123456700 .*leading 0.* 12 ")
        self.assertIn(b" --prepend 0\n", self.load(node, mobiles.replace(b"0151", b"152"), "--replace").stderr)

    def test_replace_names_the_cause_if_an_export_has_only_other_names(self):
        node = self.node(scripts="").start()
        self.assertIn(b"no note named list", self.load(node, b"note,of,value\nother,201,a\n", "--replace").stderr)

    def test_an_interrupted_deletion_shows_progress_and_says_how_to_complete_it(self):
        node = self.node(scripts="").start()
        self.load(node, numbers(50000), "--yes")
        end = self.log_end(node)
        terminal, stderr = pty.openpty()
        self.addCleanup(os.close, terminal)
        with subprocess.Popen([os.path.join(node.programs, "tallyctl"), "-d", node.state, "forget", "list", "--all",
                               "--yes"], stdout=subprocess.PIPE, stderr=stderr) as process:
            os.close(stderr)

            def step_until(condition):
                """Runs the command in short steps, so that it does not finish, and leaves it stopped."""
                process.send_signal(signal.SIGSTOP)
                while not condition():
                    process.send_signal(signal.SIGCONT)
                    time.sleep(0.002)
                    process.send_signal(signal.SIGSTOP)
            step_until(lambda: self.log_end(node) > end or process.poll() is not None)
            time.sleep(1.1)  # Progress is shown after a second.
            step_until(lambda: select.select([terminal], [], [], 0.02)[0])
            process.send_signal(signal.SIGINT)
            process.send_signal(signal.SIGCONT)
            deleted = int(process.stdout.read().split()[0])
        self.assertEqual(process.returncode, 1)
        self.assertRegex(read_to_end(terminal), rb"delete: \d+ notes.*run the same command again")
        self.assertEqual(node.ctl("forget", "list", "--all", "--yes").stdout, f"{50000 - deleted} notes forgotten.\n")

    def test_capacity_is_checked_first_and_the_suggested_setting_is_the_lowest_that_fits(self):
        node = self.node(scripts="", log="counters = 100").start()
        self.ctl(node, "notes", "other", "--import", "-", "--yes", data=numbers(40))
        for options in ([], ["--yes"]):
            done = self.load(node, numbers(300), *options)
            self.assertEqual((done.returncode, self.notes(node)), (1, {}))
            self.assertIn(b"counters = 320 ", done.stderr)
        node.write_conf(scripts="", log="counters = 320")
        node.master.send_signal(signal.SIGHUP)
        node.wait_log("the new configuration is in force")
        self.assertEqual(self.load(node, numbers(300), "--yes").returncode, 0)
        self.assertEqual(node.ctl("remember", "list=1", "--of", "201", check=False).returncode, 1)
        self.assertIn(b"counters = 321 ", self.load(node, b"key\n201\n", "--yes").stderr)
        self.assertIn(b"counters = 321 ", self.load(node, numbers(100, 401), "--replace", "--yes").stderr)
        self.assertEqual(self.load(node, numbers(100, 400), "--replace", "--yes").returncode, 0)
        self.assertEqual(list(self.notes(node)), re.findall(r"\d+", numbers(100, 400).decode()))

    def test_only_a_new_value_or_expiry_time_is_written(self):
        node = self.node(scripts="", node="country = 49").start()
        year = time.gmtime().tm_year + 2

        def changes(data):
            end = self.log_end(node)
            done = self.load(node, b"key,value,expires\n" + data, "--yes", "--json")
            return [json.loads(line)["change"] for line in done.stdout.splitlines()], self.log_end(node) > end
        self.assertEqual(changes(numbers(1000)), (1000 * ["added"], True))
        self.assertEqual(changes(numbers(1000)), (1000 * ["unchanged"], False))
        # These files are small enough for their keys to be looked up one by one.
        self.assertEqual(changes(b"0305550007,2\n+49 30 5550007,1\n"), (["repeated", "unchanged"], False))
        self.assertEqual(changes(b"030555000,1\n"), (["added"], True))
        for until in (b"%d-01-01" % year, b"%d-02-01" % year, b""):
            self.assertEqual(changes(b"0305550007,1," + until), (["changed"], True))
        self.assertNotIn("until", node.ctl("notes").stdout)

    def log_end(self, node):
        return json.loads(node.ctl("--json", "status", check=False).stdout)["log"]["end"]

    def test_an_interrupted_import_says_what_it_wrote_and_is_completed_by_the_same_command(self):
        node = self.node(scripts="").start()
        self.load(node, b"key\n201\n", "--yes")
        terminal, stderr = pty.openpty()
        self.addCleanup(os.close, terminal)
        with subprocess.Popen([os.path.join(node.programs, "tallyctl"), "-d", node.state, "notes", "list", "--import",
                               "-", "--replace", "--yes"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=stderr, pipesize=4096) as process:
            os.close(stderr)
            process.stdin.write(numbers(5000))
            process.stdin.close()
            process.stdout.readline()  # The import now blocks on its output.
            time.sleep(1.1)  # Progress is shown after a second.
            process.send_signal(signal.SIGINT)
            process.stdout.read()
        written, shown = len(self.notes(node)) - 1, read_to_end(terminal)
        self.assertEqual(process.returncode, 1)
        self.assertRegex(shown, rb"import: +\d+ %%.*after writing %d of 5000 notes and deleting 0" % written)
        self.assertIn(b"\n%d written, 1 deleted" % (5000 - written),
                      self.load(node, numbers(5000), "--replace", "--yes").stdout)
        self.assertEqual(len(self.notes(node)), 5000)

    def test_replace_deletes_nothing_after_the_node_has_refused_a_write(self):
        node = self.node(scripts="", log="counters = 6000").start()
        self.load(node, b"key\n201\n", "--yes")
        with subprocess.Popen([os.path.join(node.programs, "tallyctl"), "-d", node.state, "notes", "list", "--import",
                               "-", "--replace", "--yes"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, pipesize=4096) as process:
            process.stdin.write(numbers(5000))
            process.stdin.close()
            process.stdout.readline()  # The import has checked the capacity, and now blocks on its output.
            self.assertEqual(self.load(node, numbers(5000, 7000), "--yes").returncode, 0)
            output = process.stdout.read()
        self.assertEqual(process.returncode, 1)
        self.assertIn(b"after writing 3999 of 5000 notes and deleting 0", output)
        self.assertIn("201", self.notes(node))

    def test_a_file_may_exceed_64_mib_but_not_the_stated_limits(self):
        node = self.node(scripts="").start()
        self.assertEqual(self.load(node, b"# " + (65 << 20) * b"x" + b"\nkey\n201\n", "--yes").returncode, 0)
        with open(os.path.join(self.folder, "sparse"), "wb") as file:
            file.truncate(2 << 30)
        for done, excess in ((self.ctl(node, "notes", "list", "--import", file.name), b"bytes"),
                             (self.load(node, 50_000_001 * b"\n"), b"lines")):
            self.assertIn(b"too many %s (the limit is 2 GiB or 50 million lines)" % excess, done.stderr)
        self.assertEqual(self.notes(node), {"201": "1"})

    def test_replace_deletes_the_digits_of_a_key_that_is_no_phone_number(self):
        node = self.node(scripts="").start()
        self.load(node, b"192168111,a\n10203040,a\n", "--yes", "--keys=as-is")
        self.load(node, b"192.168.1.11,b\n10.20.30.40,b\n10203040,c\n", "--replace", "--yes", "--keys=as-is")
        self.assertEqual(self.notes(node), {"192.168.1.11": "b", "10.20.30.40": "b", "10203040": "c"})

    def test_text_that_may_not_be_what_was_meant_is_pointed_out(self):
        node = self.node(scripts="", node="country = 49").start()
        for text, cause in (("Jo\u0308rg,1", "NFD"), ("1,a\u00a0b", "no-break space"), ("1,\uff12", "full-width"),
                            ("/list/1|a|", "| at the end"), ("/list/1|a\n/LIST/2|b", "lower case"),
                            ("number,name\n0305550101,Anna\n0305550102,", "no name (line 3"),
                            ("queue,agent\nsales,anna\nsupport,bob\nsales,carl", "an earlier line")):
            self.assertIn(cause.encode(), self.load(node, text.encode(), "--json", "--keys=as-is").stderr)
        self.assertEqual(self.load(node, "030\u00a05550101,J\u00f6rg \uff08\u682a\uff09".encode()).stderr, b"")

"""An import prints commands that answer its question, and names the limit that it has reached."""

import json
import shlex
import subprocess

import pytest

from support.harness import TALLYCTL, call, seconds
from support.http_api import ApiTest

pytestmark = pytest.mark.quick

NUMBERS = [f"21255501{n:02}" for n in range(60)]


def rows(template, count=20):
    return "".join(template.format(number, n=n) + "\n" for n, number in enumerate(NUMBERS[:count], 1))


class ImportAdvice(ApiTest):
    def setUp(self):
        super().setUp()
        self.start(node="country = 1")

    def ctl(self, text, *arguments):
        return subprocess.run([TALLYCTL, "-c", self.server.conf, *arguments], input=text, text=True,
                              capture_output=True, timeout=seconds(60), check=False)

    def load(self, text, *options, name="list"):
        return self.ctl(text, "notes", name, "--import", "-", *options)

    def test_a_question_shows_rows_and_commands_and_the_summary_repeats_the_reading(self):
        text = rows("Caller {n},{}")
        asked = self.load(text, "--yes")
        self.assertEqual((asked.returncode, asked.stdout), (1, ""))
        self.assertIn(f"line 1: Caller 1,{NUMBERS[0]}\n", asked.stderr)
        command = shlex.split(asked.stderr.splitlines()[-1])
        done = subprocess.run([TALLYCTL, *command[1:]], input=text, text=True, capture_output=True, check=True)
        self.assertIn("\n20 written", done.stdout)
        again = self.load(text).stdout
        options = again.partition("in the same way, add:")[2].splitlines()[0].split()
        self.assertEqual(options, "--key-column 2 --value-column 1 --expiry-column none".split())
        self.assertIn("\n20 to write", self.load(text, *options, name="other").stdout)

    def answers(self, asked):
        return [shlex.split(line)[1:] for line in asked.stderr.splitlines() if line.startswith("    tallyctl ")]

    def recall(self, key):
        return call(self.server, "recall", ["list", f"of={key}"]).variables["list"]

    def test_one_answer_stores_all_numbers_of_an_address_book(self):
        text = "Name,Home,Work,Mobile\n" + "".join(f"{name},{','.join(NUMBERS[i:i + 3])}\n"
                                                   for name, i in (("Anna", 0), ("Ben", 3)))
        answers = self.answers(self.load(text, "--yes"))
        self.assertEqual(len(answers), 4)
        subprocess.run([TALLYCTL, *answers[-1]], input=text, text=True, capture_output=True, check=True)
        self.assertEqual([self.recall(number) for number in NUMBERS[:6]], ["Anna"] * 3 + ["Ben"] * 3)

    def test_a_question_shows_only_the_columns_that_it_offers(self):
        text = "extension,password,name,description,tech,secret\n" + "".join(
            f"20{n},77{n}4,User {n},Desk {n},pjsip,s3cret{n}\n" for n in range(5))
        for name, options in ("phone-labels", ()), ("list", ("--key-column", "5", "--value-column", "3")):
            asked = self.load(text, *options, name=name)
            self.assertTrue(self.answers(asked))
            self.assertNotRegex(asked.stderr, "s3cret|7704")
        self.assertEqual(len(self.answers(self.load("Team,Desk,Door\n" + rows("red,1{n},5{n}")))), 2)

    def test_account_numbers_stay_as_they_are_and_calls_find_them(self):
        accounts = ["0853571678", "5100200300", "7300412986"]
        for value in "old", "new":
            text = "".join(f"{each},{value}\n" for each in accounts)
            done = self.load(text, "--keys", "as-is", "--yes")
            if value == "old":
                self.assertEqual(self.answers(done)[0][-2:], ["--prepend", "none"])
                done = self.load(text, "--keys", "as-is", "--yes", "--prepend", "none")
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            listed = self.ctl("", "--json", "notes", "list").stdout.splitlines()
            self.assertEqual([json.loads(line)["of"] for line in listed], accounts)
            self.assertEqual([self.recall(key) for key in (*accounts, "+17300412986")], [value] * 4)

    def test_the_warning_for_a_malformed_line_has_its_cause(self):
        self.assertIn("contains the separator", self.load(rows("{},a") + "2125550199,b,c\n", "--yes").stderr)

    def test_a_vcard_file_has_one_encoding(self):
        names = ["\u5f20\u4e09", "\u9646\u5e73", "\u8c22\u5f3a"]  # In GB2312, the last two are also valid UTF-8.
        cards = "".join(f"BEGIN:VCARD\r\nVERSION:2.1\r\nFN;CHARSET=gb2312:{name}\r\nTEL:{number}\r\nEND:VCARD\r\n"
                        for name, number in zip(names, NUMBERS))
        for encoding in "gb2312", "utf-8":
            subprocess.run([TALLYCTL, "-c", self.server.conf, "notes", "list", "--import", "-", "--yes"],
                           input=cards.encode(encoding), capture_output=True, check=True)
            listed = self.ctl("", "--json", "notes", "list").stdout.splitlines()
            self.assertEqual([json.loads(line)["value"] for line in listed], names)

    def test_a_few_new_keys_need_no_answer_if_a_long_list_has_such_keys(self):
        self.assertEqual(self.load("99999\n").returncode, 1)
        self.load("".join(f"{10000 + i}\n" for i in range(300)), "--keys=as-is", "--yes")
        self.assertEqual(self.load("99999\n").returncode, 0)

    def test_a_cell_with_too_many_numbers_is_refused_with_its_limit(self):
        for separator in ", ", "/", " ", "\n":
            for count, limit, written in (16, "0 refused", 16), (17, "at most 16 keys", 15), (60, "516 bytes", 0):
                with self.subTest(separator=separator, count=count):
                    done = self.load(f'Name,Phone\nAnna,2125550199\nBo,"{separator.join(NUMBERS[:count])}"\n',
                                     "--keys", "phone", "--key-column", "2", "--yes",
                                     name=f"n{count}{ord(separator[0])}")
                    self.assertIn(limit, done.stdout)
                    self.assertEqual(limit in done.stderr, count > 16)
                    self.assertIn(f"\n{1 + written} written", done.stdout)
                    self.assertNotIn("--keys", done.stdout + done.stderr)

    def test_an_option_that_would_not_lift_the_limit_is_not_advised(self):
        done = self.load(f'"{rows("{}").strip()}",spam\n', "--yes")
        self.assertIn("at most 16 keys", done.stderr)
        self.assertNotIn("--keys", done.stdout + done.stderr)

    def test_other_limits_are_named(self):
        for text, options, limit in (("201," + ",".join(70 * [500 * "x"]) + "\n", [], "about 30 KiB"),
                                     (f"/list/1 : 2\n/list/2 : {5000 * 'x'}\n", [], "4168 bytes"),
                                     ("201" + 1100 * ",x" + "\n", ["--value-column=1100"], "first 1024"),
                                     (f"201,{256 * 'x'}\n", [], "255 bytes"), (f"{129 * 'x'},a\n", [], "128 bytes"),
                                     ("201\n", ["--prepend=0012345678901"], "12 characters")):
            done = self.load(text, *options)
            self.assertIn(limit, done.stdout + done.stderr)
        self.assertIn("1 to 64", self.ctl(f"{65 * 'x'},7\n", "import", "-").stdout)

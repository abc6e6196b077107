"""An import warns of numbers within text, names the limit that it has reached, and advises no option that was given."""

import json
import subprocess

import pytest

from support.harness import TALLYCTL, seconds
from support.http_api import ApiTest

pytestmark = pytest.mark.quick

NUMBERS = [f"21255501{n:02}" for n in range(60)]
WARNING = "a phone number inside a key"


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

    def test_numbers_in_quotes_or_in_sql_get_one_warning_until_they_are_confirmed_or_stored(self):
        for i, text in enumerate((rows("'{}','spam'"), rows("('{}', 'spam'),"),
                                  "USE pbx; INSERT INTO blacklist (number, reason) VALUES\n" + rows("('{}', 'spam'),"),
                                  rows("\"INSERT INTO blacklist (number, reason) VALUES ('{}', 'spam');\""))):
            with self.subTest(text[:60]):
                name = f"list{i}"
                self.assertEqual(self.load(text, "--keys", "as-is", name=name).stderr, "")
                done = self.load(text, "--yes", name=name)
                self.assertEqual((done.returncode, done.stderr.count("warning")), (0, 1))
                self.assertRegex(done.stderr, f"accepted 20 lines with {WARNING}.*{NUMBERS[0]}")
                self.assertEqual(self.load(text, "--yes", name=name).stderr, "")

    def test_quoted_numbers_beside_row_numbers_lead_to_that_warning(self):
        text = rows("{n},'{}'")
        self.assertIn("use --key-column 2", self.load(text).stderr)
        self.assertIn(WARNING, self.load(text, "--key-column", "2").stderr)

    def test_the_row_numbers_of_sql_are_not_taken_for_prefixes(self):
        for column in "2", "3":
            done = self.load(rows("({n},'{}','spam'),"), "--value-column", column)
            self.assertNotIn("--prefixes", done.stdout + done.stderr)
            self.assertRegex(done.stderr, f"{WARNING}.*{NUMBERS[0]}")
        self.assertIn("--prefixes", self.load(rows("(0)15{n}")).stderr)

    def test_in_a_list_of_phone_numbers_the_advice_names_the_quotation_marks(self):
        for text in "'number','reason'\n" + rows("'{}','spam'"), rows("{}") + "'2125550199'\n":
            for options in [], ["--prepend=+1"]:
                self.assertRegex(self.load(text, *options).stderr, "remove the quotation marks [^:]*number[.\n]")

    def test_the_http_api_asks_unless_the_keys_are_confirmed_or_stored(self):
        text = rows("[{}]", 1)
        plan = self.ask(200, "POST", "/v1/imports/list", text).json
        self.assertEqual(([each["kind"] for each in plan["findings"]], plan["question"]["answers"], len(plan["notes"])),
                         (["embedded"], ["as-is"], 1))
        self.assertEqual(plan["stored_keys"], [text.strip()])
        stored = json.dumps({"of": text.strip(), "value": "1"}) + "\n"
        for query, body in ("keys=as-is", text), ("stored=1", stored + text):
            plan = self.ask(200, "POST", f"/v1/imports/list?{query}", body).json
            self.assertEqual((plan["findings"], plan.get("question")), ([], None))

    def test_lists_of_text_keys_get_no_warning(self):
        for key in ("sip:{}@pbx.example.com", "sip:+1{};npdi@carrier.example", "fax+{}@example.com",
                    "account-{}", "2027-01-{n:02}", "192.168.100.1{n:02}", "ORD-{}", "Order {}", "b-{}", "PJSIP/{}"):
            with self.subTest(key):
                done = self.load(rows(key + ",open"))
                self.assertEqual((done.returncode, done.stderr), (0, ""))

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

    def test_no_message_advises_an_option_that_was_given(self):
        self.load(rows("+1{}"), "--yes")
        key = "--key-column=1"
        for text, options, cause in (
                ("7,a\n7,b\n", [key], "the last line wins"),
                ("212,5550100\n213,5550101\n", [key], "columns 1,2"),
                ("Phone,Fax\n2125550100,none\n", [key, "--extra-keys=2", "--value-column=none"], "text in place of"),
                ("2125550100,2125550101,2125550102\n", ["--key-column=1,2", "--extra-keys=3"], "two whole numbers"),
                ("5550100\n", ["--prepend=2"], "area code"),
                (rows("{}") + "x555-0100\n", ["--prepend=+1"], "is text in a list"),
                ("(0)15.11\n(0)16.22\n", ["--prefixes", key], "not the start of a phone number"),
                (rows("{n}"), [key, "--replace"], "would delete 20")):
            with self.subTest(text[:40]):
                done = self.load(text, *options)
                self.assertIn(cause, done.stdout + done.stderr)
                for option in {option.partition("=")[0] for option in options} - {"--replace"}:
                    self.assertNotIn(option, done.stdout + done.stderr)
        for options in ["--key-column=1"], ["--key-column=1", "--value-column=1"]:
            done = self.ctl("hits\ncalls\n", "import", "-", *options)
            self.assertEqual((done.returncode, "--key-column" in done.stderr), (1, False), done.stderr)

    def test_a_question_about_text_keys_has_an_answer_once_their_column_is_chosen(self):
        question = self.ask(200, "POST", "/v1/imports/list?key-column=1", "555-0100\n").json["question"]
        self.assertEqual((question["option"], question["answers"]), ("keys", ["as-is"]))
        self.assertNotIn("--key-column", question["message"])

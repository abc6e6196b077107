"""Labels in tallyctl's phone, phones, bill and statement, and the bill of one site."""

import csv
import io
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from support.front_desk import FrontDesk
from support.harness import TALLYCTL, ServerTest, call
from support.terminal import run_on_terminal

TABLES = "phones", "bill", "bill --by route", "statement minutes", "statement --of 201 --stay this"


def parse_csv(text, dialect="excel"):
    return list(csv.reader(io.StringIO(text, newline=""), dialect))


def excel(node, command):
    done = subprocess.run([TALLYCTL, "-d", node.state, *command.split(), "--format", "excel"], capture_output=True,
                          check=True, timeout=60)
    rows = parse_csv(done.stdout.decode("utf-16"), "excel-tab")
    return [row[:len(rows[0])] for row in rows]  # A tab follows the last cell too.


@pytest.mark.sanitized
class Labels(FrontDesk):
    def label(self, phone, text, *options):
        return self.server.ctl("phone", phone, "--label", text, *options).stdout

    def output(self, command):
        return self.server.ctl(*command.split()).stdout

    def terminal(self, command):
        code, lines = run_on_terminal(TALLYCTL, "-d", self.server.state, *command.split())
        self.assertEqual(code, 0, lines)
        return "\n".join(lines)

    def stored(self):
        return {note["of"]: note["value"] for note in self.http("GET", "notes?name=phone-labels")["notes"]}

    def test_a_label_is_an_entry_of_the_list_and_an_empty_one_deletes_it(self):
        self.assertEqual(self.label("201", " Zoë = Sales "), "201 is labelled (FINAL)\n")
        self.assertEqual(self.stored(), {"201": "Zoë = Sales"})
        self.assertRegex(self.terminal("phone 201"), "201: No calls recorded\nlabel +Zoë = Sales\n")
        self.assertRegex(self.output("phones"), "201 +ok +No calls recorded")
        self.output("lock 201")
        self.label("202", "-1", "--minutes", "5")
        self.assertEqual(self.phone("202")["allowances"][0]["max"], 5)
        self.assertEqual([self.label(phone, text) for phone, text in (("201", ""), ("201", ""), ("202", " "))],
                         ["201 has no label (FINAL)\n", "201 has no label (FINAL)\n", "202 has no label (FINAL)\n"])
        self.assertEqual(self.stored(), {})
        self.assert_described()

    def load(self, text, *options):
        path = Path(self.folder, "rooms.csv")
        path.write_text(text, "ascii")
        return self.server.ctl("notes", "phone-labels", "--import", str(path), "--yes", *options, check=False)

    def test_a_stale_list_gives_no_phone_back_to_a_removed_user(self):
        staff = "Extension,Name\n201,Anna\n202,Ben\n203,Cleo\n0305550100,Dan\n"
        self.load(staff)
        self.label("202", "Carla", "--remove")
        self.dial("202")
        self.label("202", "Eve", "--remove")
        self.label("203", "Cleo", "--remove")
        self.output("phone 0305550100 --remove")
        for options in (), ("--replace",):
            done = self.load(staff.replace("Anna", "Ann"), *options)
            self.assertEqual((done.returncode, self.stored()), (0, {"201": "Ann", "202": "Eve", "203": "Cleo"}))
            self.assertRegex(done.stderr, "left out 2 lines with .* removed .*line 3: 202; line 5: 0305550100")
        self.assertEqual((self.load("Extension,Name\n202,Carla\n").returncode, self.stored()["202"]), (0, "Eve"))

        plan = self.http("POST", "imports/phone-labels", staff.encode())
        self.assertEqual([note["value"] for note in plan["notes"]], ["Anna", "Cleo"])
        self.assertEqual([(each["kind"], each["outcome"], each["count"]) for each in plan["findings"]],
                         [("removed_user", "skipped", 2)])
        self.assertEqual(sorted(self.phone("202")["removed_labels"]), ["Ben", "Carla"])
        self.assert_described()

    def test_the_removed_users_are_read_in_pages(self):
        phones = range(1000, 1420)
        staff = "Extension,Name\n" + "".join(f"{phone},User {phone}\n" for phone in phones)
        self.load(staff)
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda phone: self.http("POST", f"phone/remove?phone={phone}"), phones))
        self.assertIn("left out 420 lines", self.load(staff).stderr)
        self.assertEqual((self.stored(), self.http("POST", "imports/phone-labels", staff.encode())["notes"]), ({}, []))

    def test_a_removed_user_can_get_another_phone_or_return_by_hand(self):
        self.label("202", "Ben")
        self.output("phone 202 --remove")
        self.assertEqual(self.load("Extension,Name\n201,Ben\n").stderr, "")
        self.label("202", "Ben")
        for name in "Ben", "Eve", "Ben":
            self.assertEqual(self.load(f"Extension,Name\n202,{name}\n").stderr, "")
            self.assertEqual(self.stored(), {"201": "Ben", "202": name})

    def test_an_import_keeps_every_name_that_a_phone_can_have(self):
        for rooms in ({"201": "Room 201", "202": "Room 202", "0203": "Suite", "b-201": "Branch", "Lobby": "Front desk"},
                      {"b-301": "Room 301", "b-302": "Room 302"}, {"401": "Sales", "402": "Stock"}):
            done = self.load("Phone,Label\n" + "".join(f"{phone},{text}\n" for phone, text in rooms.items()))
            listed = {row[0]: row[-1] for row in parse_csv(self.output("phones --labels --format csv"))[1:]}
            self.assertEqual((listed | rooms, done.stderr), (listed, ""))
            self.assertNotIn("--prefixes", done.stdout)

    def test_an_import_makes_no_phone_of_a_heading_or_a_total_and_warns_about_decimals(self):
        done = self.load("Phone;Label\nFirst floor;\n101;Sales\n102;Stock\n103.0;Post\n104;Yard\nTotal;4\n")
        self.assertEqual(list(self.stored()), ["101", "102", "103.0", "104"])
        self.assertIn("text in a list of numbers (line 5: 103.0)", done.stderr)

    def test_an_import_invents_no_label_for_an_empty_cell(self):
        self.label("202", "Suite")
        rooms = "Phone,Label\n201,Sales\n202,\n203\n"
        done = self.load(rooms)
        self.assertEqual((done.returncode, self.stored()), (0, {"201": "Sales", "202": "Suite"}))
        self.assertIn("line 3 is skipped: it has no label", done.stdout)
        self.assertEqual(self.load("Phone,Label\n201,Sales\n204,#N/A\n").returncode, 1)
        self.assertIn("no row of the file has both a phone and a label", self.load("201\n202\n", "--replace").stderr)
        self.load(rooms, "--replace", "--max-delete", "1")
        self.assertEqual(self.stored(), {"201": "Sales"})

    def test_an_import_finds_the_phones_by_their_title(self):
        for number, (titles, row) in enumerate((("Room,Phone", "Room {0},{0}"), ("Name,Extension", "Room {0},{0}"),
                                                ("Phone,Room number", "{0},Room {0}"),
                                                ("Mobile,Name,Ext", "0171 5550{0},Room {0},{0}")), 1):
            phones = f"{number}01", f"{number}02"
            self.load("\n".join([titles, *map(row.format, phones), ""]))
            self.assertEqual([self.stored().get(phone) for phone in phones], [f"Room {phone}" for phone in phones])

    def test_an_import_asks_how_to_use_first_and_last_names_and_the_stored_labels_answer_later(self):
        staff = "No.,Vorname,Nachname,Apparat\n1,Anna,Example,201\n2,Ben,Sample,202\n"
        self.assertIn(" --key-column 4\n", self.load(staff).stderr)
        done = self.load(staff, "--key-column", "4")
        self.assertEqual((done.returncode, self.stored()), (1, {}))
        self.assertIn(" --value-column 2,3\n", done.stderr)
        self.load(staff, "--key-column", "4", "--value-column", "2,3")
        done = self.load(staff + "3,Cleo,Specimen,203\n,Total,,3\n", "--key-column", "4", "--replace")
        self.assertEqual((done.returncode, self.stored()),
                         (0, {"201": "Anna Example", "202": "Ben Sample", "203": "Cleo Specimen"}))
        self.assertIn("left out 1 line with a total", done.stderr)

    def test_invalid_arguments_change_nothing(self):
        for words, cause in ((("201", "--label", "x" * 256), "--label: expected text of at most 255 bytes"),
                             (("201", "--label", b"M\xfcller"), "--label: expected text in UTF-8"),
                             (("201", "--label", "Room\n1"), "without control characters"),
                             ((" ", "--label", "Room"), "invalid phone"),
                             (("201", "--label", "Room", "--minutes", "many"), "--minutes many")):
            done = self.server.ctl("phone", *words, check=False)
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(cause, done.stderr)
        self.assertEqual(self.stored(), {})
        self.label("201", "x" * 255)

    def test_labels_are_the_last_column_for_people_and_reach_scripts_on_request(self):
        def for_scripts():
            return [self.output(f"{command} {option}") for command in TABLES for option in ("", "--format csv")]
        for phone in "201", "202":
            self.dial(phone)
        piped, sheets = for_scripts(), [excel(self.server, command) for command in TABLES]
        self.assertNotIn("label", str(sheets) + self.terminal("bill"))
        self.assertEqual(parse_csv(self.output("bill --labels --format csv"))[0][-1], "label")
        self.label("201", "Room 1")
        self.assertEqual(for_scripts(), piped)

        for command, before in zip(TABLES, sheets):
            for rows in excel(self.server, command), parse_csv(self.output(f"{command} --labels --format csv")):
                key = rows[0].index("phone" if command == "phones" else "of")
                self.assertEqual(rows[0], [*before[0], "label"])
                self.assertEqual([row[len(before[0]):] == ["Room 1"] for row in rows],
                                 [row[key] == "201" for row in before], command)
            for old, new in zip(before, excel(self.server, command)):
                self.assertEqual(new[:len(old)], old)
            for text in self.terminal(command), self.output(f"{command} --labels"):
                self.assertRegex(text, r"(?s) label\n.*201 [^\n]* Room 1(\n|$)")
            self.assertEqual(json.loads(self.output(f"--json {command} --labels").splitlines()[0])["label"], "Room 1")

        self.label("203", "Vacant")
        self.http("GET", "phones")
        self.assert_described()
        self.server.stop()
        self.assertEqual([(row[1], row[5]) for row in excel(self.server, "bill")[1:]],
                         [("201", "Room 1"), ("202", ""), ("", "")])

    def test_labels_stay_text(self):
        self.dial("201")
        self.server.ctl("phone", "201", "--label", "Ann")
        for label, cell in ("=1+1", "'=1+1"), ("@SUM(A1)", "'@SUM(A1)"), ("007", "'007"), ('A, "B"', 'A, "B"'):
            self.server.ctl("phone", "201", "--label", label, "--corrects", self.phone("201")["label"])
            self.assertEqual({excel(self.server, command)[1][-1] for command in TABLES}, {cell})
        self.server.ctl("phone", "201", "--label", "=1+1", "--corrects", label)
        self.assertEqual(parse_csv(self.output("bill --labels --format csv"))[1][-1], "'=1+1")
        self.server.ctl("phone", "201", "--label", "a\u009b2J\u202eb", "--corrects", "=1+1")
        for command in *TABLES, "phone 201":
            self.assertIn(r"a\xc2\x9b2J\xe2\x80\xaeb", self.terminal(command))


class Spellings(ServerTest):
    def test_a_number_that_was_counted_before_the_country_was_set_has_its_label(self):
        node = self.node().start()
        call(node, "count", ("minutes", "of=0305550123", "per=month"))
        node.stop()
        conf = Path(node.conf)
        conf.write_text(conf.read_text("utf-8").replace("[node]\n", "[node]\ncountry = 49\n"), "utf-8")
        node.start().ctl("phone", "+49 30 5550123", "--label", "Reception")
        self.assertEqual(excel(node, "bill")[1][-1], "Reception")


class SiteBill(FrontDesk):
    def bill(self, *options):
        rows = map(json.loads, self.server.ctl("--json", *options).stdout.splitlines())
        return [(row.get("of"), row["minutes"], row["to_bill"]) for row in rows]

    def test_a_prefix_selects_the_rows_and_their_total(self):
        for phone, minutes in ("201", 1), ("b-201", 2), ("B-Desk", 4), ("ab-1", 8), ("b2", 16):
            self.dial(phone, minutes)
        self.correct("b-202", "prepaid", -50, "paid")
        self.dial("b-202", 32, MONTHLY_MINUTES="500", PREPAID="b-202")
        site = [("B-Desk", 4, 4), ("b-201", 2, 2), ("b-202", 32, 0), (None, 38, 6)]
        self.assertEqual((self.bill("bill", "--prefix", "b-"), self.bill("--prefix", "b-", "bill")), (site, site))
        self.assertEqual(self.bill("bill", "--prefix", "b-", "--by", "route"), site)
        self.assertEqual(self.bill("bill", "--prefix", "b-*"), [(None, 0, 0)])
        self.assertIn("--prefix takes the start of phones' names", self.server.ctl("bill", "--prefix", "b-*").stderr)

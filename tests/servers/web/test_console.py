"""Tests the console's editor, importer, switches and usage views in a real browser."""

import csv
import io
import json
import os
import random
import re
import subprocess

import pytest

from support import list_corpus
from support.browser import DESKTOP, HOSTILE, PHONE
from support.console import ENTER, ESCAPE, TAB, ConsoleTest
from support.harness import TALLYCTL, eventually
from support.http_api import token, wait_serving
from support.limit_callers import LimitCall

A, B = "030 1234567", "+49 40 7654321"
NAMES = [[A, "Müller"], [B, "Li"]]

# Each case is (file content, the user's choices, the notes or a part of the message).
LISTS = [
    (f"{A}\r\n\r\n# spam\r\n{B}\r\n{A}\r\n0900*", {}, [[B, "1"], [A, "1"], ["0900*", "1"]]),
    (f"{A}\r\u202a201\u202c\r", {"fallback": "yes"}, [[A, "yes"], ["201", "yes"]]),
    (f"\ufeffTelefon;Name;;\r\n{A};Müller;;\r\n{B};Li;;\r\n;;;\r\n", {}, NAMES),
    (f"Name\tPhone number\nMüller\t{A}\nLi\t{B}\n".encode("utf-16"), {}, NAMES),
    (f"sep=;\n{A};a,b\n", {}, [[A, "a,b"]]),
    (f'"{A}", "a; ""b"", c"\n{B},=1+1\n', {}, [[A, 'a; "b", c'], [B, "=1+1"]]),
    (f"{A};Müller\n{B};Li".encode("cp1252"), {}, "In which encoding"),
    (f"{A};Müller\n{B};Li".encode("cp1252"), {"encoding": "windows-1252"}, NAMES),
    (f"{A};Li, Na\n", {}, "Which character separates"),
    (f"{A};Li, Na\n", {"separator": ";"}, [[A, "Li, Na"]]),
    (f"anonymous\n{A}\n", {}, "column titles or a note"),
    (f"anonymous\n{A}\n", {"header": "note", "textKeys": True}, [["anonymous", "1"], [A, "1"]]),
    (f"1,{A}\n2,{B}\n", {}, "Which column has the keys"),
    (f"Number,Caller\n1,{A}\n2,{B}\n", {}, "Which column has the keys"),
    (f"{A},{B}\n", {}, "Which column has the keys"),
    (f"{A},Li,2026-01-01\n", {"key": "0"}, "Which column has the values"),
    (f"Phone,Name\n{A},Li, Na\n", {}, "Line 2: there are more cells"),
    (f'{A},"two\nlines"\n{B},\n', {}, "Line 1: a cell contains a line break"),
    (f'{A},"two\nlines"\n{B},\n{A},201\n', {}, "Line 3: the value is empty"),
    (f'{A},a\n{B},"b\n', {}, "Line 2: a quotation mark"),
    *((f"{one},a\n{other},b\n", {}, [[other, "b"]])
      for one, other in ((A, "+49 30 1234567"), ("004930 1234567", A), (B, "+49 (0)40 7654321"), (B, "49407654321"))),
    (f"{A},a\n{A},b\n{A},c\n", {}, "Which column has the keys"),
    (f"target,extension\n{A},201\n", {"header": "titles"}, "Which column has the keys"),
    ("+53\n0900\n", {}, "prefixes of numbers, or whole keys"),
    ("+53\n0900\n", {"match": "prefix"}, [["+53*", "1"], ["0900*", "1"]]),
    ("note,of,value\na,201,x\nb,202,y\n", {}, "Which list"),
    ("note,of,value\na,201,x\nb,202,y\n", {"list": "b"}, [["202", "y"]]),
    ("note,of,value\na,201,'M\\xfcller\n", {}, "would alter it"),
    (f"{B},a\n+31 40 7654321,b\n", {}, [[B, "a"], ["+31 40 7654321", "b"]]),
    (f"{A},{'ü' * 128}\n", {}, "longer than 255 bytes"),
    (f"{A};a\n4,93012E+11;b\n", {"textKeys": True}, "a spreadsheet has reformatted"),
    (f"{A}\n4,93012E+11\n", {}, "a spreadsheet has reformatted"),
    (f"{A}\n4930123456 201\n", {}, "is not a phone number"),
    ("2026-01-01,201\n", {}, "Which column has the keys"),
    ("Key\n10.1.1.11\n10.1.11.1\n", {"textKeys": True}, [["10.1.1.11", "1"], ["10.1.11.1", "1"]]),
    (f"{A}\n4930123456.0\n", {}, "a spreadsheet has reformatted"),
    (f"{A}\n#ERROR!\n", {"textKeys": True}, "error value"),
    (f"{A}\n+44 020 7946 0104\n", {}, "0 after its country code"),
    (f"Name,Phone\nLi,{A}\n#1 Pizza,{B}\n", {}, "Line 3: it may be a comment"),
    (f'Name,Phone\nLi,{A}\n"#1 Pizza",{B}\n', {}, [[A, "Li"], [B, "#1 Pizza"]]),
    (f"{A}\n0301000-0301999\n", {}, "is a range"),
    (f"{A}\n{B} Li\n", {}, "is more than a number"),
    (f"{A}\n030 1000 - 030 1999\n", {}, "is a range"),
    (f"{A}\n200-299\n", {"textKeys": True}, "is a range"),
    ("1-900-*\n555-555\n", {"textKeys": True}, [["1-900-*", "1"], ["555-555", "1"]]),
    ("Key\n0900.1*\n2026-11*\n1.5\n15\n", {"textKeys": True},
     [[key, "1"] for key in ("0900.1*", "2026-11*", "1.5", "15")]),
    *((f"{A}\n{key}\n", {"textKeys": True}, "is a pattern") for key in ("_0900X.", "0900.*", "0900...", "0900%")),
    *((f"{A}\n{mark} 0407654321\n", {}, "is not a phone number") for mark in ("//", "-", "2.", "2)")),
    (f"{A} # lottery, twice\n{B}\n", {}, [[A, "1"], [B, "1"]]),
    (f"Extension,Number\n201,{A}\n", {}, "Which column has the keys"),
    (f"Name,Number\nSIP/201,{A}\n", {}, "Which column has the keys"),
    (f"Number,Expires\n{A},2036-01-01\n", {}, "“Expires” will not make notes expire"),
    (f"Number,Value,Valid until\n{A},a,2036-01-01\n", {}, "“Valid until” will not make notes expire"),
    (f"Number,Value,Valid until\n{A},a,2036-01-01\n", {"value": "1"}, [[A, "a"]]),
    (f"Key;Value\n{A};4,91712E+11\n", {}, "a spreadsheet has reformatted"),
    (f"Key;Value\n{A};491712345678.0\n", {}, "a spreadsheet has reformatted"),
    (f"=\"{A}\",'0171\n'{B},'t Hooft\n", {}, [[A, "0171"], [B, "'t Hooft"]]),
    (f'{A}," a "\n', {}, [[A, " a "]]),
    ("Phone\n", {}, "no notes"),
    ("\n \n", {}, "empty"),
    (b"PK\3\4\0\0", {}, "workbook"),
    (b"\xd0\xcf\x11\xe0\0", {}, "workbook"),
    (A.encode("utf-16-le"), {}, "byte order mark"),
    (A.encode("utf-16")[:-1], {}, "cut off"),
    ("<!DOCTYPE html><p>Sign in", {}, "web page"),
    ('[{"number": "030"}]', {}, "JSON"),
    ("/blacklist/0301234567          : 1\n1 results found.\n", {}, "database show"),
]


class Console(ConsoleTest):
    def upload(self, name, content):
        path = os.path.join(self.folder, "list.csv")
        with open(path, "wb") as file:
            file.write(content)
        self.click("#import")
        self.fill("#import-name", name)
        self.window.act("#import-file", "value", text=path)

    def parse(self, cases):
        """Runs the list parser in the page on each (content, choices)."""
        return json.loads(self.window.run(
            "return import('./list_parser.js').then(({parseList}) => JSON.parse(arguments[0]).reduce("
            "async (done, [bytes, choices]) => [...await done, await parseList(new Uint8Array(bytes), choices)], []))"
            ".then(JSON.stringify)",
            json.dumps([[list(each.encode() if isinstance(each, str) else each), choices] for each, choices in cases])))

    def test_notes_are_edited_by_keyboard_and_stay_text(self):
        self.start()
        self.put("agent/4930123456", "=1+1", **{"for": "90d"})
        self.put("agent", HOSTILE, of="..")
        expiry = self.notes("agent")["4930123456"]["ends_ms"]
        self.open(DESKTOP)
        self.window.press("wrong" + ENTER)
        self.wait_text(".error", "wrong or has been revoked")
        self.check_layout("sign-in")
        self.sign_in()
        self.wait_keys("..", "4930123456")

        key = "<script>/?&#%"
        self.window.press(TAB + TAB + ENTER + key + TAB + "007" + ENTER)
        self.wait_keys("..", "4930123456", key)
        self.assertEqual(self.texts("li bdi:not(.key)"), [HOSTILE, "=1+1", "007"])
        self.check_layout("notes")
        self.window.press(ENTER + key + TAB + "again" + ENTER)
        self.wait_text("#editor .error", "already exists, with the value “007”")
        self.check_layout("editor")
        self.window.press(ESCAPE + TAB + TAB + "030 1234")
        self.wait_keys("4930123456")

        self.window.press(4 * TAB + ENTER)  # The button Export and two checkboxes precede the button Edit.
        self.fill("#note-value", "<script>" + ENTER)
        self.wait_text("li", "<script>")
        self.assertAlmostEqual(self.notes("agent")["4930123456"]["ends_ms"], expiry, delta=600_000)
        self.window.press(ENTER)  # The focus is back on the row's Edit button.
        self.put("agent/4930123456", "202")
        self.fill("#note-value", "203" + ENTER)
        self.wait_text("#editor .error", "someone else has changed this to “202”")
        self.fill("#note-value", " " + ENTER)
        self.wait_text("#editor .error", "The value is empty")
        self.fill("#note-value", "203 " + ENTER)
        self.wait_text("li", "203")
        self.wait_text("li :focus", "Edit")

        self.fill("#notes-view input", ENTER)
        self.wait_keys("..", "4930123456", key)
        for gone, left in (("..", ["4930123456", key]), (key, ["4930123456"])):
            self.click(f'[aria-label="Delete {gone} in agent"]')
            self.window.press(TAB + ENTER)
            self.wait_keys(*left)
        self.assertEqual(self.values("agent"), {"4930123456": "203"})

    def test_the_editor_stores_no_note_that_would_have_no_effect(self):
        self.start()
        self.put("agent/a", "201", **{"for": "1h"})
        self.open(PHONE)
        self.sign_in()
        self.click('[aria-label="Edit a in agent"]')
        # The node's clock has to advance too: the console parses it from the Date header of every response.
        self.window.run("const {now, parse} = Date; Date.now = () => now() + 3600_000;"
                        "Date.parse = text => parse(text) + 3600_000")
        self.fill("#note-value", "202" + ENTER)
        self.wait_text("#editor .error", "has expired")
        self.window.press(ESCAPE)
        self.click("#add")
        self.fill("#note-value", "1")
        for key, cause in (("030 1000 - 030 1999", "is a range"), ("_0900X.", "is a pattern")):
            self.fill("#note-key", key + ENTER)
            self.wait_text("#editor .error", cause)
        self.fill("#note-key", "1-900-*" + ENTER)
        self.wait_closed()
        self.assertEqual(self.values("agent"), {"a": "201", "1900*": "1"})
        self.fill("#notes-view input", "1-900-*" + ENTER)
        self.wait_keys("1900*")

    def test_imported_numbers_match_callers_or_are_refused(self):
        self.start()
        self.open(PHONE)
        self.sign_in()
        matching = ("212-555-*", "(212) 555-*", "1 212-*", "1 (212) 555-*", "+1.212*", "1-212-555-0100")
        for i, (key, result) in enumerate(zip(matching, self.parse((key, {}) for key in matching))):
            self.assertEqual(result["invalid"], [])
            self.put(f"list{i}", "1", of=result["notes"][0]["of"])
            self.ask(200, "GET", f"/v1/notes/list{i}/{'+1' if key[0] in '+1' else ''}2125550100?match=prefix")
        doubtful = ("900-*", "06-12*", "49-900*", "212.555*", "9123-4567", "44-20-7946-0000", "612.345.678")
        for key, result in zip(doubtful, self.parse((f"{A}\n{key}", {}) for key in doubtful)):
            self.assertIn(f"Line 2: “{key}” is not a phone number", "".join(result["invalid"]))

    def test_notes_are_found_as_people_type_them(self):
        self.start()
        for path, value in (("night", "on"), ("crm/+49301234567", "Ayşe Özil"), ("crm/M%5Cxfcller", "MÜLLER")):
            self.put(path, value)
        self.open(PHONE)
        self.sign_in()
        for text, key in (("Night", "night"), ("+49 (0)30 1234567", "49301234567"), ("müller", "M\\xfcller"),
                          ("\u202a+49 30 1234567\u202c", "49301234567"), ("nig", "night"), ("ayşe öz", "49301234567"),
                          ("MÜ", "M\\xfcller")):
            self.fill("#notes-view input", text + ENTER)
            self.wait_keys(key)
        self.click("li .danger")  # This key is not UTF-8, and is listed with an escape.
        self.click("#confirm-submit")
        self.wait_keys()
        self.assertEqual(list(self.values("crm")), ["49301234567"])

    def test_late_and_lost_responses(self):
        self.start()
        for key in "abc":
            self.put(f"agent/{key}", "201")
        self.open(PHONE)
        self.sign_in()
        # The node executes each write, but the test delivers or drops its response.
        self.window.run("""const send = fetch;
            window.held = [];
            window.fetch = (url, options) => send(url, options).then(response => options.method === "GET" ? response
                : new Promise((resolve, reject) => held.push(ok => ok ? resolve(response) : reject(new Error()))));""")

        def deliver(ok=True):
            eventually(lambda: self.window.run("return held.length"), 20, "the node responds")
            self.window.run("held.shift()(arguments[0])", ok)

        self.click('[aria-label="Delete a in agent"]')
        self.click("#confirm-submit")
        self.window.press(ESCAPE)
        self.click('[aria-label="Delete b in agent"]')
        deliver()
        self.wait_keys("b", "c")
        self.click("#confirm-submit")
        self.check_layout("busy")
        deliver()
        self.wait_keys("c")

        self.click('[aria-label="Edit c in agent"]')
        self.fill("#note-value", "202" + ENTER)
        deliver(ok=False)
        self.wait_text("#editor .error", "may or may not have been saved")
        self.window.press(ENTER)
        deliver()
        deliver()
        self.wait_closed()
        self.assertEqual(self.values("agent"), {"c": "202"})

    def test_switches_limits_and_quotas_on_a_phone(self):
        node = self.start()
        self.put("night", "off", **{"for": "8h"})
        expiry = self.notes("night")[None]["ends_ms"]
        self.put("greeting", "W" * 255, of="k" * 128)
        self.put("blacklist/0900*", "Premium rate", **{"for": "30d"})
        for key, amount in (("anna", 3), ("<script>", 1)):
            self.ask(200, "POST", "/v1/counters/faxes", {"of": key, "for": "24h", "by": amount, "max": 3}, key=key)
        self.open(PHONE, dark=True)
        self.sign_in()
        self.wait_keys("0900*", "k" * 128, "night")
        self.check_layout("notes")

        self.click('[href="#switches"]')
        self.click('[role="switch"][aria-checked="false"]')
        self.wait_text('[aria-checked="true"]', "On")
        self.assertEqual(self.values("night"), {None: "on"})
        self.assertAlmostEqual(self.notes("night")[None]["ends_ms"], expiry, delta=600_000)
        self.click("#add-switch")
        self.window.press("holiday" + ENTER)
        self.wait_keys("holiday", "night")
        self.check_layout("switches")

        calls = [LimitCall(node, limit) for limit in ("support=1", "trunk=30", "trunk=30")]
        for call in calls[1:]:
            self.addCleanup(call.end)
        self.click('[href="#limits"]')
        self.wait(".usage span", lambda texts: texts == ["Full: 1 of 1", "2 of 30"])
        self.check_layout("limits")
        calls[0].end()
        self.wait_keys("trunk")

        self.click('[href="#quotas"]')
        self.wait_keys("anna", "<script>")  # The exhausted quota comes first.
        self.wait_text("li small", "faxes in 1 day")
        self.check_layout("quotas")
        self.click('[aria-label="Reset anna in faxes"]')
        self.check_layout("reset")
        self.click("#confirm-submit")
        self.wait_keys("<script>")
        self.assertEqual(self.ask(200, "GET", "/v1/counters/faxes?for=24h&of=anna").json["total"], 0)

    def test_the_token_decides_what_is_offered_and_failures_are_explained(self):
        node = self.start(token("desk", read="agent night", write="agent black*"))
        for path in ("agent/201", "night", "blacklist/666", "private/1"):
            self.put(path, "on")
        self.open(PHONE)
        self.sign_in("secret-of-desk")
        self.wait_keys("201", "night")
        self.assertEqual(self.texts("li button"), ["Edit", "Delete"])
        self.click("#add")
        self.fill("#note-name", "private" + TAB + "666" + TAB + "x" + ENTER)
        self.wait_text("#editor .error", "may not change private")
        self.fill("#note-name", "blacklist" + TAB + "k" * 129 + ENTER)
        self.wait_text("#editor .error", "Key: expected")
        self.fill("#note-key", "666")
        self.check_layout("editor")
        self.click("#note-delete")
        self.click("#confirm-submit")
        self.wait_closed()
        self.assertEqual(self.values("blacklist"), {})

        self.click('[href="#switches"]')
        self.wait_text('[role="switch"]:disabled', "On")
        node.stop()
        self.wait_text("#offline", "may be out of date")
        node.start()
        wait_serving(self.port)
        self.wait(".error", lambda texts: not texts)
        self.reload()
        self.wait_text("#sign-in .error", "revoked")
        self.assertEqual(self.window.run("return [sessionStorage.length, document.querySelector('li')]"), [0, None])

    def test_a_list_is_previewed_and_imported(self):
        node = self.start()
        self.open(PHONE)
        self.sign_in()
        self.click("#import")
        self.window.press("blacklist" + TAB + TAB + "+49 30 1234567;=1+1" + ENTER + "Total;1")
        self.wait_text("#importer .error", "Line 2: “Total” is not a phone number")
        self.wait_text("#import-submit:disabled", "Import 1 note")
        self.check_layout("import")
        self.click("#import-skip")
        self.click("#import-submit:enabled")
        self.wait_keys("49301234567")
        self.assertEqual(self.values("blacklist"), {"49301234567": "=1+1"})

        # These notes do not fit into one request.
        self.window.resize(*DESKTOP)
        notes = {f"{4940100000 + i}": f"{i} " + "ü" * 120 for i in range(300)}
        self.upload("crm", ("Name;Telefon\r\n" + "".join(f"{v};{k}\r\n" for k, v in notes.items())).encode("cp1252"))
        self.wait_text("#importer .error", "In which encoding")
        self.window.act('#import-encoding [value="windows-1252"]', "click")
        self.check_layout("import")
        self.click("#import-submit:enabled")
        self.wait_closed()
        self.assertEqual(self.values("crm"), notes)
        self.wait_text(".summary", "The first 50 notes")
        self.click("#notes-view .more")
        self.wait_keys("49301234567", *list(notes)[:99])

        self.upload("EXTEN", A.encode())
        self.click("#import-submit:enabled")
        self.wait("#importer .error", lambda texts: texts and "Line 1: " in texts[0] and "Stored 0 of 1" in texts[0])
        for style in ("excel", "csv"):
            export = subprocess.check_output([TALLYCTL, "-c", node.conf, "notes", "blacklist", "--format", style])
            self.window.press(ESCAPE)
            self.upload(style, export)
            self.click("#import-submit:enabled")
            self.wait_closed()
            self.assertEqual(self.values(style), self.values("blacklist"))
            self.put("blacklist", "on")
            self.put("blacklist/0900*", "007", **{"for": "30d"})
        self.assertAlmostEqual(*(self.notes(name)["0900*"]["ends_ms"] for name in ("csv", "blacklist")), delta=600_000)

    def test_tallyctl_and_the_console_store_what_a_list_means_or_ask(self):
        node = self.start(node=list_corpus.COUNTRY)
        self.open(DESKTOP)
        self.sign_in()
        cases = list(list_corpus.corpus())
        for i, (case, result) in enumerate(zip(cases, self.parse((case.content, {}) for case in cases))):
            with self.subTest(case.label):
                done = subprocess.run([TALLYCTL, "-c", node.conf, "notes", f"ctl{i}", "--import", "-", "--yes"],
                                      input=case.content, capture_output=True, timeout=120, check=False)
                if case.plain or done.returncode == 0:
                    self.assertEqual((done.returncode, self.values(f"ctl{i}")), (0, case.notes), done.stderr)
                else:
                    self.assertEqual(done.returncode, 1)
                    self.assertLessEqual(self.values(f"ctl{i}").items(), case.notes.items())
                if case.plain or not (result["error"] or result["invalid"]):
                    self.assertEqual({note["key"]: note["value"] for note in result["notes"]}, case.notes, result)
                    self.ask(200, "POST", f"/v1/notes/web{i}",
                             {"notes": [{"of": note["of"], "value": note["value"]} for note in result["notes"]]})
                    self.assertEqual(self.values(f"web{i}"), case.notes)

    def test_a_list_gives_the_right_notes_or_names_the_cause(self):
        self.start(node=list_corpus.COUNTRY)
        self.open(DESKTOP)
        self.sign_in()
        for (content, _, expected), result in zip(LISTS, self.parse(case[:2] for case in LISTS)):
            messages = " ".join([result["error"], *result["invalid"]]).strip()
            with self.subTest(content):
                if isinstance(expected, str):
                    self.assertIn(expected, messages)
                else:
                    self.assertEqual((messages, [[n["of"], n["value"]] for n in result["notes"]]), ("", expected))

        # Fuzzing: what Python's CSV writer produces is read back exactly, and damaged copies raise no exception.
        draw, cases, lists = random.Random(1), [], []
        for _ in range(200):
            rows = [[f"030123456{i}", "".join(draw.choices("a ü,;|\"'#=", k=6)).strip() or "x"] for i in range(4)]
            rows = [[key, re.sub("^('=|=\")", "x", value)] for key, value in rows]  # These mark a cell as text.
            text, separator = io.StringIO(), draw.choice(",;\t|")
            quoting = draw.choice((csv.QUOTE_ALL, csv.QUOTE_MINIMAL))
            csv.writer(text, delimiter=separator, quoting=quoting).writerows(rows)
            cases.append((text.getvalue().encode(draw.choice(("utf-8", "utf-8-sig", "utf-16"))), {}))
            lists.append(rows)
        results = self.parse(cases)
        self.assertGreater(sum(not result["error"] for result in results), 150)
        for rows, result in zip(lists, results):
            if "Which character separates" not in result["error"]:
                self.assertEqual([[n["of"], n["value"]] for n in result["notes"]], rows, result)
        self.parse((bytes(draw.choice(b'\n",;\xff') if draw.random() < 0.05 else byte for byte in content), {})
                   for content, _ in cases)

    @pytest.mark.long
    def test_100_000_notes_are_imported_and_searched(self):
        self.start()
        self.open(DESKTOP)
        self.sign_in()
        self.upload("crm", "".join(f"+4930{1000000 + i},Customer {i}\n" for i in range(100_000)).encode())
        self.wait_text("#import-submit", "Import 100,000 notes", 60)
        self.click("#import-submit")
        self.wait_closed(600)
        for size, text, key in ((DESKTOP, "customer 99999", "49301099999"), (PHONE, "030 1099998", "49301099998")):
            self.window.resize(*size)
            self.fill("#notes-view input", ENTER)
            self.wait_text(".summary", "The first 50 notes")
            self.check_layout("many")
            self.fill("#notes-view input", text)
            self.wait_keys(key)

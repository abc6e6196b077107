"""Run the commands and programs of deploy/docs/recipes.md. tests/asterisk/test_recipes.py covers its dialplans, and
test_screenshots.py its displays."""

import os
import re
import subprocess
import unittest

from harness import BIN, ROOT, ServerTest, call, eventually, free_port, seconds
from page import blocks_of

PAGE = "deploy/docs/recipes.md"
# The other side of the message is away at first.
CURL = """#!/bin/sh
[ -e tried ] || { : >tried; exit 7; }
echo "$@" >sent
"""


class Page(ServerTest):
    def setUp(self):
        super().setUp()
        self.blocks = {}
        for block in blocks_of(PAGE):
            self.blocks.setdefault(block.place[0], []).append(block)
        self.node_ = self.node(scripts="").start()
        self.program("tallyctl", f"#!/bin/sh\nexec '{BIN}/tallyctl' -d '{self.node_.state}' \"$@\"\n")
        self.program("systemd-run", "#!/bin/sh\nexec \"$@\"\n")
        self.program("curl", CURL)

    def program(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(path, 0o755)

    def text(self, heading, kind):
        block, = (block for block in self.blocks[heading] if block.kind == kind)
        return block.text

    def begin(self, *words):
        process = subprocess.Popen(words, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True,
                                   env={**os.environ, "PATH": f"{self.folder}:{os.environ['PATH']}"})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def end(self, process):
        out, _ = process.communicate(timeout=seconds(60))
        self.assertEqual(process.returncode, 0, out)
        return out

    def shell(self, heading):
        return self.begin("sh", "-euc", self.text(heading, "sh"))

    def test_a_message_is_sent_at_the_thousandth_call_although_nobody_takes_it_at_first(self):
        waits = self.shell("Notify when a counter reaches 1,000")
        call(self.node_, "count", ["hits", "by=999"])
        call(self.node_, "count", ["hits"])
        self.end(waits)
        with open(os.path.join(self.folder, "sent"), encoding="utf-8") as file:
            self.assertEqual(file.read(), "-f -d Caller 1000! https://ntfy.example.org/radio\n")

    def test_a_vote_ends_and_test_calls_are_taken_back(self):
        call(self.node_, "count", ["tickets", "by=5"])
        call(self.node_, "count", ["contest", "by=5"])
        self.end(self.shell("Undo test calls"))
        self.assertEqual([self.node_.total(name) for name in ("tickets", "contest")], [2, 0])
        self.assertIn("songs is now closed", self.end(self.shell("Close the vote")))

    def test_php_reads_the_totals(self):
        port = free_port()
        self.node_.stop()
        self.node_.write_conf(scripts=f"[web]\nlisten = 127.0.0.1:{port}\ncounters = tickets\n")
        self.node_.start()
        call(self.node_, "count", ["tickets", "by=42"])
        with open(os.path.join(self.folder, "total.php"), "w", encoding="utf-8") as file:
            file.write(self.text("Read a total in PHP", "php").replace("8080", str(port)))
        eventually(lambda: self.end(self.begin("php", "total.php")) == "tickets: 42\n", 10, "the total is read")

    def test_yesterday_s_calls_are_in_a_file_by_hour(self):
        block = self.text("Export yesterday's calls by hour", "sh")
        call(self.node_, "count", ["hits", "by=3"])
        block = block.replace("--until today", "--until tomorrow").replace("yesterday", "today")
        self.end(self.begin("sh", "-euc", block))
        with open(os.path.join(self.folder, "calls.csv"), encoding="utf-16") as file:
            self.assertRegex(file.read(), r"hits\W+1\W+3\b")

    def test_each_recipe_is_short_and_complete(self):
        for heading, blocks in self.blocks.items():
            with self.subTest(recipe=heading):
                self.assertLessEqual(sum(len(block.text.splitlines()) for block in blocks), 10)
                self.assertFalse({block.kind for block in blocks} - {"dialplan", "ini", "sh", "php"})

    def test_the_table_at_the_top_leads_to_each_recipe(self):
        with open(os.path.join(ROOT, PAGE), encoding="utf-8") as file:
            table, _, recipes = file.read().partition("\n## ")
        places = [re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")  # as GitHub makes them
                  for heading in re.findall(r"(?m)^### (.*)$", recipes)]
        self.assertEqual(re.findall(r"\(#(.*?)\)", table), places)


if __name__ == "__main__":
    unittest.main()

"""Run the commands and programs of deploy/docs/recipes.md. tests/asterisk/test_recipes.py covers its dialplans, and
test_screenshots.py its displays."""

import os
import shutil
import subprocess

from support.harness import BIN, ServerTest, call, eventually, free_port, seconds
from support.page import blocks_of

PAGE = "deploy/docs/recipes.md"
# A stub for curl that fails once, as if the server were down, and then records its arguments.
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
        self.write_script("tallyctl", f"#!/bin/sh\nexec '{BIN}/tallyctl' -d '{self.node_.state}' \"$@\"\n")
        self.write_script("systemctl", "#!/bin/sh\n")  # tests/package/test_hooks.py has a real one.
        self.write_script("curl", CURL)

    def write_script(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(path, 0o755)

    def text(self, heading, kind):
        block, = (block for block in self.blocks[heading] if block.kind == kind)
        return block.text

    def spawn(self, *args):
        process = subprocess.Popen(args, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True,
                                   env={**os.environ, "PATH": f"{self.folder}:{os.environ['PATH']}"})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def wait_success(self, process):
        out, _ = process.communicate(timeout=seconds(60))
        self.assertEqual(process.returncode, 0, out)
        return out

    def shell(self, heading):
        return self.spawn("sh", "-euc", self.text(heading, "sh"))

    def test_a_message_is_sent_at_the_thousandth_call_even_if_the_first_attempt_fails(self):
        process = self.shell("Notify when a counter reaches 1,000")
        call(self.node_, "count", ["hits", "by=999"])
        call(self.node_, "count", ["hits"])
        self.wait_success(process)
        with open(os.path.join(self.folder, "sent"), encoding="utf-8") as file:
            self.assertEqual(file.read(), "-f -d Caller 1000! https://ntfy.example.org/radio\n")

    def test_the_televote_ends_for_candidates_with_and_without_votes(self):
        call(self.node_, "count", ["song-1"])
        self.wait_success(self.shell("A televote"))
        for name in ("song-1", "song-9"):
            self.assertEqual(call(self.node_, "count", [name]).variables["TALLY_STATUS"], "DENIED")

    def test_a_vote_is_closed(self):
        self.assertIn("songs is now closed", self.wait_success(self.shell("Close the vote")))

    def test_php_reads_the_totals(self):
        if not shutil.which("php"):
            self.skipTest("php is not installed: sh deploy/setup.sh --tests")
        port = free_port()
        self.node_.stop()
        self.node_.write_conf(scripts=f"[web]\nlisten = 127.0.0.1:{port}\ncounters = tickets\n")
        self.node_.start()
        call(self.node_, "count", ["tickets", "by=42"])
        with open(os.path.join(self.folder, "total.php"), "w", encoding="utf-8") as file:
            file.write(self.text("Read a total in PHP", "php").replace("8080", str(port)))
        eventually(lambda: self.wait_success(self.spawn("php", "total.php")) == "tickets: 42\n", 10,
                   "the total is read")

    def test_each_block_is_of_a_kind_that_the_tests_run(self):
        for heading, blocks in self.blocks.items():
            with self.subTest(recipe=heading):
                # tests/asterisk/test_outbound_poll.py sends the poll's AMI action.
                action = {"text"} if blocks[0].place[0] == "An outbound poll" else set()
                self.assertFalse({block.kind for block in blocks} - {"dialplan", "ini", "sh", "php"} - action)

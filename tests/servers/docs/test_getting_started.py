"""Runs the tutorial, deploy/docs/getting-started.md: every command, in order, must print what the page shows.

The commands are run as written, except that they use free ports and that run.sh neither installs nor builds.
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import urllib.request

from support.harness import BIN, ROOT, ServerTest, die_with_parent, eventually, free_port, run, seconds

PAGE = os.path.join(ROOT, "deploy", "docs", "getting-started.md")
DEFAULT_PORT = 4573
PORTS = 20  # run.sh uses this many ports, starting with the FastAGI port.


def commands(block):
    """Returns (terminal, command, expected output) for each prompt in a console block."""
    before, *parts = re.split(r"(?m)^(server|client)\$ (.*)\n", block)
    assert before == "", f"no prompt before {before!r}"
    return list(zip(parts[0::3], parts[1::3], parts[2::3]))


def matches(expected, output):
    """Compares output with the page, where `...` stands for any text and the amount of white space is ignored."""
    pattern = ".*".join(re.escape(" ".join(part.split())) for part in expected.split("..."))
    # A number on the page must not match the beginning of a longer one.
    return re.fullmatch(re.sub(r"(\d)\.\*", r"\1(?!\\d).*", pattern), " ".join(output.split())) is not None


class Tutorial(ServerTest):
    def setUp(self):
        super().setUp()
        # The test's directory stands in for the clone.
        os.mkdir(os.path.join(self.folder, "build"))
        os.symlink(BIN, os.path.join(self.folder, "build", "bin"))
        os.symlink(os.path.join(ROOT, "deploy"), os.path.join(self.folder, "deploy"))
        self.env = {name: value for name, value in os.environ.items() if name != "TALLY_BUILD"}
        self.port = free_port(PORTS)
        self.server = None
        self.exports = ""

    def tearDown(self):
        if self.server is not None and self.server.poll() is None:
            self.server.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.server.wait(seconds(40))
            self.server.kill()
            self.server.wait()
        super().tearDown()

    def with_free_ports(self, text):
        text = text.replace("agi://127.0.0.1/", f"agi://127.0.0.1:{DEFAULT_PORT}/")
        return re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda port: str(int(port[0]) - DEFAULT_PORT + self.port), text)

    def in_server_terminal(self, command):
        """Starts run.sh, and returns its output once it is serving."""
        if self.server is not None:
            # Wait for the previous run.sh to exit: someone following the tutorial needs that terminal's prompt back.
            self.server.wait(seconds(10))
        path = os.path.join(self.folder, "server.out")
        with open(path, "w", encoding="utf-8") as file:
            self.server = subprocess.Popen(
                ["sh", "-c", f"exec {command} --no-install --no-build --port {self.port}"], cwd=self.folder,
                env=self.env, stdin=subprocess.DEVNULL, stdout=file, stderr=file, start_new_session=True,
                preexec_fn=die_with_parent)

        def output_when_serving():
            with open(path, encoding="utf-8") as file:
                output = file.read()
            self.assertIsNone(self.server.poll(), output)
            return output if "exten =>" in output else None
        return eventually(output_when_serving, 90, "run.sh is serving")

    def in_client_terminal(self, command):
        """Runs a command in a shell that has the earlier exports, and returns its output. Only agicall may fail,
        and the page then has to show its error message too."""
        done = run("bash", "-ec", f'cd "$0"\n{self.exports}{command}', self.folder, env=self.env, check=False)
        if command.startswith("export "):
            self.exports += command + "\n"
        self.assertTrue(done.returncode == 0 or done.stderr.startswith("agicall: "), f"{command}\n{done.stderr}")
        return done.stdout + (done.stderr if done.returncode != 0 else "")

    def follow(self, prose):
        """Performs the actions that the tutorial's prose between two code blocks tells the reader to take."""
        for url in re.findall(r"<(http://127\.0\.0\.1:.*?)>", prose):
            with urllib.request.urlopen(url, timeout=seconds(10)) as response:
                self.assertEqual(response.status, 200)
        if "Press Ctrl-C" in prose:
            os.killpg(self.server.pid, signal.SIGINT)
            self.assertEqual(self.server.wait(seconds(40)), 0)

    def test_every_command_prints_what_the_page_shows(self):
        if not shutil.which("etcd"):
            self.skipTest("etcd is not installed: sh deploy/setup.sh --tests")
        with open(PAGE, encoding="utf-8") as file:
            parts = re.split(r"(?ms)^```console\n(.*?)^```\n", self.with_free_ports(file.read()))
        prose, blocks = parts[0::2], parts[1::2]
        self.assertGreater(len(blocks), 6)
        self.assertNotIn("```", "".join(prose), "the page has a block that this test does not run")
        terminals = {"server": self.in_server_terminal, "client": self.in_client_terminal}
        for block, after in zip(blocks, prose[1:]):
            for terminal, command, expected in commands(block):
                output = terminals[terminal](command)
                self.assertTrue(matches(expected, output), f"{command}\nexpected:\n{expected}\ngot:\n{output}")
            self.follow(after)
        self.assertIsNotNone(self.server.poll(), "the tutorial leaves nodes running")

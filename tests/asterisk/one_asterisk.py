"""A test with a node and a real Asterisk 22 that calls it. Needs root; ASTERISK_DIR is where rig.sh has installed
Asterisk."""

import atexit
import os
import re
import shutil
import subprocess

from harness import BIN, ServerTest, free_port

RIG = os.path.join(os.path.dirname(os.path.abspath(__file__)), "rig.sh")
DIRECTORY = os.environ.get("ASTERISK_DIR", "")


class AsteriskTest(ServerTest):
    def setUp(self):
        self.assertTrue(DIRECTORY, "ASTERISK_DIR is not set: use `sh tests/run.sh --only asterisk`")
        super().setUp()
        self.node_ = self.node(scripts="").start()
        # The manager's port names the rig, so that two test runs may share one installation.
        self.env = dict(os.environ, AGI_PORT=str(self.node_.port), AMI_PORT=str(free_port()))
        self.addCleanup(self.end)
        # For a run that is interrupted; Asterisk does not end with who started it.
        atexit.register(self.end)
        self.rig("start")

    def end(self):
        subprocess.run(self.command("stop"), env=self.env, stdin=subprocess.DEVNULL, check=True,
                       stdout=subprocess.DEVNULL, timeout=60)
        shutil.rmtree(self.rig_folder(), ignore_errors=True)

    def rig_folder(self):
        return os.path.join(DIRECTORY, "srv", "rig-" + self.env["AMI_PORT"])

    def command(self, verb, *words):
        return ["bash", RIG, verb, DIRECTORY, *map(str, words)]

    def rig(self, verb, *words, **env):
        # Asterisk itself keeps what it gets as standard output for as long as it runs: a file.
        out_path = os.path.join(self.folder, f"rig-{verb}.out")
        with open(out_path, "w", encoding="utf-8") as out:
            code = subprocess.run(self.command(verb, *words), env=self.env | env, stdout=out,
                                  stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL,
                                  timeout=300).returncode
        with open(out_path, encoding="utf-8", errors="replace") as out:
            text = out.read()
        self.assertEqual(code, 0, f"rig.sh {verb}: {text}\n{self.log()[-3000:]}")
        return text

    def log(self):
        with open(os.path.join(self.rig_folder(), "log", "full"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def said(self):
        return [int(n) for n in re.findall(r"AGI Rx << SAY NUMBER (\d+)", self.log())]

    def use(self, dialplan):
        """Start Asterisk again with this in place of the rig's, and the node's port in it."""
        self.env["RIG_DIALPLAN"] = os.path.join(self.folder, "extensions.conf")
        with open(self.env["RIG_DIALPLAN"], "w", encoding="utf-8") as file:
            file.write(dialplan.replace("127.0.0.1/", f"127.0.0.1:{self.node_.port}/"))
        self.end()
        self.rig("start")

    def heard(self, *words, **env):
        """Place calls one after another: what each caller heard."""
        mark = len(self.log())
        self.rig("call", *words, **env)
        return self.sounds(self.log()[mark:])

    def heard_side_by_side(self, *extensions):
        """Call them all at the same time: what the caller of each heard."""
        mark = len(self.log())
        running = [self.begin_call(extension) for extension in extensions]
        for caller in running:
            out, _ = caller.communicate(timeout=60)
            self.assertEqual(caller.returncode, 0, out)
        log = self.log()[mark:]
        return {extension: self.sounds("\n".join(re.findall(rf".*<Local/{extension}@.*", log)))
                for extension in extensions}

    def begin_call(self, extension):
        return subprocess.Popen(self.command("call", extension), env=self.env, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def sounds(self, log):
        """Of each channel, as the names of Asterisk's sounds."""
        callers = {}
        for channel, sound in re.findall(r"<(\S+)> Playing '([\w/-]+)\.", log):
            callers.setdefault(channel, []).append(sound)
        self.assertNotRegex(log, r"does not exist in any format")
        return list(callers.values())

    def put_tally_agi(self, *nodes):
        """Into Asterisk's chroot, with the library that it needs: the command for AGI()."""
        own = self.rig_folder()
        library, = re.findall(r"libsodium\S+ => (\S+)", subprocess.run(
            ["ldd", os.path.join(BIN, "tally-agi")], capture_output=True, text=True, check=True).stdout)
        shutil.copy(os.path.join(BIN, "tally-agi"), own)
        shutil.copy(library, own)
        inside = own.removeprefix(DIRECTORY.rstrip("/"))
        with open(os.path.join(own, "agi"), "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\nLD_LIBRARY_PATH={inside} exec {inside}/tally-agi -c {inside}/agi.conf "$@"\n')
        os.chmod(os.path.join(own, "agi"), 0o755)
        with open(os.path.join(own, "agi.conf"), "w", encoding="utf-8") as file:
            file.write("[tally-agi]\n" + "".join(f"node = {node}\n" for node in nodes))

"""Test fixture: one Tally node and a real Asterisk 22 that calls it.
Requires root. ASTERISK_DIR is the directory into which rig.sh installed Asterisk."""

import atexit
import contextlib
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

from support.harness import BIN, ROOT, TALLYCTL, ServerTest, free_port, run

RIG = os.path.join(ROOT, "tests", "asterisk", "rig.sh")
DIRECTORY = os.environ.get("ASTERISK_DIR", "")


@contextlib.contextmanager
def without_clearing_of_globals(path):
    """The fixtures set clearglobalvars only to separate their tests, so doctor must not see that line."""
    text = path.read_bytes()
    path.write_bytes(text.replace(b"\nclearglobalvars=yes\n", b"\n\n"))
    try:
        yield
    finally:
        path.write_bytes(text)


def run_doctor(node, folder, chroot, ami_port, tallyctl=TALLYCTL, options=()):
    """Runs `tallyctl --json doctor`. A script in `folder` stands in for the installed program
    asterisk, reaches the rig's Asterisk, and appends each console command to the file asterisk.commands."""
    program = os.path.join(folder, "asterisk")
    with open(program, "w", encoding="utf-8") as file:
        console = f'chroot "{chroot}" asterisk -C /srv/rig-{ami_port}/etc/asterisk.conf "$@"'
        file.write(f'#!/bin/sh\necho "$2" >>"$0.commands"\n[ "$2" = "config list" ] || exec {console}\n'
                   f'{console} | sed "s| /srv/| {os.path.abspath(chroot)}/srv/|"\n')
    os.chmod(program, 0o755)
    with without_clearing_of_globals(Path(chroot, "srv", f"rig-{ami_port}", "etc", "extensions.conf")):
        return run(tallyctl, "--json", "-c", node.conf, "doctor", *options, check=False,
                   env=dict(os.environ, PATH=f"{folder}:{os.environ['PATH']}"))


def doctor_findings(node, folder, chroot, ami_port, check):
    """Returns the lines of one check of `tallyctl doctor`."""
    done = run_doctor(node, folder, chroot, ami_port)
    return "\n".join(f"{'ok' if line['ok'] else 'FAIL'} {line['what']}"
                     for line in map(json.loads, done.stdout.splitlines()) if line["check"] == check)


def install_tally_agi(program, chroot, rig_dir, nodes):
    """Installs tally-agi and a configuration listing `nodes`. The dialplan runs it through the wrapper script `agi` in
    the rig's directory, whose path in the chroot is returned. It brings its libraries, as the chroot may be older."""
    libraries = re.findall(r"(/\S+) \(0x", run("ldd", program).stdout)
    loader, = (os.path.basename(path) for path in libraries if "/ld-" in path)
    for path in program, *libraries:
        shutil.copy(path, rig_dir)
    in_chroot = rig_dir.removeprefix(chroot.rstrip("/"))
    with open(os.path.join(rig_dir, "agi"), "w", encoding="utf-8") as file:
        file.write(f'#!/bin/sh\nexec {in_chroot}/{loader} --library-path {in_chroot} '
                   f'{in_chroot}/tally-agi -c {in_chroot}/agi.conf "$@"\n')
    os.chmod(os.path.join(rig_dir, "agi"), 0o755)
    with open(os.path.join(rig_dir, "agi.conf"), "w", encoding="utf-8") as file:
        file.write("[tally-agi]\n" + "".join(f"node = {node}\n" for node in nodes))
    return f"{in_chroot}/agi"


class AsteriskTest(ServerTest):
    def setUp(self):
        self.assertTrue(DIRECTORY, "ASTERISK_DIR is not set: use `sh tests/run.sh --only asterisk`")
        super().setUp()
        self.node_ = self.node(scripts="").start()
        # rig.sh names each Asterisk instance's directory after its manager (AMI) port, so two test runs can share one
        # installation.
        self.env = dict(os.environ, AGI_PORT=str(self.node_.port), AMI_PORT=str(free_port()))
        self.addCleanup(atexit.unregister, self.end)
        self.addCleanup(self.end)
        # Also stop Asterisk if the run is interrupted: it does not exit with its parent.
        atexit.register(self.end)
        self.rig("start")

    def end(self):
        subprocess.run(self.command("stop"), env=self.env, stdin=subprocess.DEVNULL, check=True,
                       stdout=subprocess.DEVNULL, timeout=60)
        shutil.rmtree(self.rig_folder(), ignore_errors=True)

    def rig_folder(self):
        return os.path.join(DIRECTORY, "srv", "rig-" + self.env["AMI_PORT"])

    def command(self, verb, *args):
        return ["bash", RIG, verb, DIRECTORY, *map(str, args)]

    def rig(self, verb, *args, **env):
        # Asterisk holds the inherited stdout open while it runs, so use a file: a pipe would never reach EOF.
        out_path = os.path.join(self.folder, f"rig-{verb}.out")
        with open(out_path, "w", encoding="utf-8") as out:
            code = subprocess.run(self.command(verb, *args), env=self.env | env, stdout=out,
                                  stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL,
                                  timeout=300).returncode
        with open(out_path, encoding="utf-8", errors="replace") as out:
            text = out.read()
        if code != 0:
            has_log = os.path.exists(os.path.join(self.rig_folder(), "log", "full"))
            self.fail(f"rig.sh {verb}: exit status {code}: {text}\n{self.log()[-3000:] if has_log else ''}")
        return text

    def log(self):
        with open(os.path.join(self.rig_folder(), "log", "full"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def said(self):
        return [int(n) for n in re.findall(r"AGI Rx << SAY NUMBER (\d+)", self.log())]

    def use(self, dialplan):
        """Restart Asterisk with this dialplan instead of the default, adding the node's port to its AGI URLs.
        A dialplan that uses ${TALLY} or tally-request without defining TALLY gets the include file."""
        if ("${TALLY}" in dialplan or "tally-request" in dialplan) and "\nTALLY=" not in dialplan:
            with open(os.path.join(ROOT, "deploy", "asterisk", "extensions_tally.conf"), encoding="utf-8") as file:
                dialplan += "\n" + file.read().replace(":4573", f":{self.node_.port}")
        self.env["RIG_DIALPLAN"] = os.path.join(self.folder, "extensions.conf")
        with open(self.env["RIG_DIALPLAN"], "w", encoding="utf-8") as file:
            file.write(dialplan.replace("127.0.0.1/", f"127.0.0.1:{self.node_.port}/"))
        self.end()
        self.rig("start")

    def heard(self, *args, **env):
        """Place calls one after another, and return the sound files played to each caller."""
        offset = len(self.log())
        self.rig("call", *args, **env)
        return self.sounds(self.log()[offset:])

    def dialled(self, extension, **env):
        """Call the extension, and return the destinations that the dialplan passed to Dial()."""
        offset = len(self.log())
        self.rig("call", extension, **env)
        return re.findall(r'Executing \[\S+ Dial\("[^"]*", "([^",]*)', self.log()[offset:])

    def heard_concurrently(self, *extensions):
        """Call all the extensions concurrently, and return {extension: sound files played to its callers}."""
        offset = len(self.log())
        running = [self.begin_call(extension) for extension in extensions]
        for caller in running:
            out, _ = caller.communicate(timeout=60)
            self.assertEqual(caller.returncode, 0, out)
        log = self.log()[offset:]
        return {extension: self.sounds("\n".join(re.findall(rf".*<Local/{extension}@.*", log)))
                for extension in extensions}

    def begin_call(self, *args, **env):
        return subprocess.Popen(self.command("call", *args), env=self.env | env, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def sounds(self, log):
        """Return one list of played sound files per channel in the log. Fail if a sound file was missing."""
        callers = {}
        for channel, sound in re.findall(r"<(\S+)> Playing '([\w/-]+)\.", log):
            callers.setdefault(channel, []).append(sound)
        self.assertNotRegex(log, r"does not exist in any format")
        return list(callers.values())

    def put_tally_agi(self, *nodes):
        install_tally_agi(os.path.join(BIN, "tally-agi"), DIRECTORY, self.rig_folder(), nodes)

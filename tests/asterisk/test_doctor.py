"""tallyctl doctor checks a real Asterisk through its console."""

import json
import os
import select
import signal
import socket

from support.asterisk.one_asterisk import DIRECTORY, AsteriskTest
from support.harness import ROOT, TALLYCTL, free_port, run

WATCHER_MODULES = ("app_dial app_originate app_stack res_rtp_multicast chan_rtp res_sorcery_config res_pjproject "
                   "res_rtp_asterisk func_cdr func_channel func_global func_logic func_sysinfo func_timeout").split()


class Doctor(AsteriskTest):
    def setUp(self):
        super().setUp()
        # This stands in for the installed program, and reaches the rig's Asterisk.
        program = os.path.join(self.folder, "asterisk")
        conf = f"/srv/rig-{self.env['AMI_PORT']}/etc/asterisk.conf"
        with open(program, "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\nexec chroot "{DIRECTORY}" asterisk -C {conf} "$@"\n')
        os.chmod(program, 0o755)

    def findings(self):
        done = run(TALLYCTL, "--json", "-c", self.node_.conf, "doctor", check=False,
                   env=dict(os.environ, PATH=f"{self.folder}:{os.environ['PATH']}"))
        return "\n".join(f"{'ok' if line['ok'] else 'CHANGE'} {line['what']}"
                         for line in map(json.loads, done.stdout.splitlines()) if line["check"] == "asterisk")

    def with_global(self, name, value):
        self.rig("cli", f"dialplan set global {name} {value}")
        return self.findings()

    def test_doctor_checks_the_include_file_its_url_and_the_modules(self):
        self.assertRegex(self.findings(), r"^CHANGE the include file is not loaded.*limit uses GOSUB$")
        url = f"agi://127.0.0.1:{self.node_.port}"
        with open(os.path.join(ROOT, "deploy", "asterisk", "extensions_tally.conf"), encoding="utf-8") as file:
            include = file.read()
        with open(os.path.join(self.rig_folder(), "etc", "extensions.conf"), "w", encoding="utf-8") as file:
            file.write(include.replace("TALLY=agi://127.0.0.1:4573", f"TALLY={url}"))
        for command in ("dialplan reload", *(f"module load {name}.so" for name in WATCHER_MODULES)):
            self.rig("cli", command)
        self.assertEqual(self.findings(), f"ok TALLY={url} reaches this node\nok limit uses the watcher")

        self.rig("cli", "module unload func_sysinfo.so")
        self.assertRegex(self.findings(), r"CHANGE .*needs these modules: func_sysinfo.so$")
        self.assertIn("ok limit uses GOSUB, because TALLY_WATCHER is not yes", self.with_global("TALLY_WATCHER", "no"))
        with socket.create_server(("127.0.0.1", free_port())) as other:
            port = other.getsockname()[1]
            self.assertRegex(self.with_global("TALLY", f"agi://127.0.0.1:{port}"),
                             rf"CHANGE \S+ reaches .* \(pid {os.getpid()}\), not this node")
            self.assertEqual(select.select([other], [], [], 0)[0], [], "the other server got a connection")
        self.assertIn("CHANGE nothing is listening", self.findings())
        self.assertIn("CHANGE nothing is listening", self.with_global("TALLY", url.replace("127.0.0.1", "127.0.0.2")))
        self.assertIn("is not agi://HOST[:PORT]", self.with_global("TALLY", url + "/"))
        self.rig("stop")
        self.assertRegex(self.findings(), r"^ok not checked: it is not running")

    def test_doctor_reports_a_frozen_asterisk(self):
        with open(os.path.join(self.rig_folder(), "pid"), encoding="utf-8") as file:
            pid = int(file.read())
        os.kill(pid, signal.SIGSTOP)
        self.addCleanup(os.kill, pid, signal.SIGCONT)
        self.assertEqual(self.findings(), "CHANGE its console has not responded within 10 s")

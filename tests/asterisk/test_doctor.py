"""tallyctl doctor checks a real Asterisk through its console."""

import os
import select
import signal
import socket

from support.asterisk.one_asterisk import DIRECTORY, AsteriskTest, doctor_findings
from support.harness import ROOT, free_port

WATCHER_MODULES = ("app_dial app_originate app_stack res_rtp_multicast chan_rtp res_sorcery_config res_pjproject "
                   "res_rtp_asterisk func_cdr func_channel func_global func_logic func_sysinfo func_timeout").split()


class Doctor(AsteriskTest):
    def findings(self):
        return doctor_findings(self.node_, self.folder, DIRECTORY, self.env["AMI_PORT"], "asterisk")

    def with_global(self, name, value):
        self.rig("cli", f"dialplan set global {name} {value}")
        return self.findings()

    def test_doctor_checks_the_include_file_its_url_and_the_modules(self):
        self.assertRegex(self.findings(), r"^FAIL the include file is not loaded.*limit uses GOSUB$")
        url = f"agi://127.0.0.1:{self.node_.port}"
        with open(os.path.join(ROOT, "deploy", "asterisk", "extensions_tally.conf"), encoding="utf-8") as file:
            include = file.read()
        with open(os.path.join(self.rig_folder(), "etc", "extensions.conf"), "w", encoding="utf-8") as file:
            file.write(include.replace("TALLY=agi://127.0.0.1:4573", f"TALLY={url}"))
        for command in ("dialplan reload", *(f"module load {name}.so" for name in WATCHER_MODULES)):
            self.rig("cli", command)
        self.assertEqual(self.findings(), f"ok TALLY={url} reaches this node\nok limit uses the watcher")

        self.rig("cli", "module unload func_sysinfo.so")
        self.assertRegex(self.findings(), r"FAIL .*needs these modules: func_sysinfo.so$")
        for name in "chan_rtp", "res_rtp_multicast", "func_groupcount":
            self.rig("cli", f"module unload {name}.so")
        self.assertRegex(self.findings(), r" res_rtp_multicast.so .*\nFAIL .*tally-outbound .*: func_groupcount.so$")
        self.assertIn("ok limit uses GOSUB, because TALLY_WATCHER is not yes", self.with_global("TALLY_WATCHER", "no"))
        with socket.create_server(("127.0.0.1", free_port())) as other:
            port = other.getsockname()[1]
            self.assertRegex(self.with_global("TALLY", f"agi://127.0.0.1:{port}"),
                             rf"FAIL \S+ reaches .* \(pid {os.getpid()}\), not this node")
            self.assertEqual(select.select([other], [], [], 0)[0], [], "the other server got a connection")
        self.assertIn("FAIL nothing is listening", self.findings())
        self.assertIn("FAIL nothing is listening", self.with_global("TALLY", url.replace("127.0.0.1", "127.0.0.2")))
        self.assertIn("is not agi://HOST[:PORT]", self.with_global("TALLY", url + "/"))
        self.assertIn("ok TALLY=tally-agi, uses tally-agi", self.with_global("TALLY", "tally-agi,"))
        self.assertIn("is not agi://HOST[:PORT]", self.with_global("TALLY", "tally-agi"))
        self.rig("stop")
        self.assertRegex(self.findings(), r"^ok not checked: it is not running")

    def test_doctor_reports_a_frozen_asterisk(self):
        with open(os.path.join(self.rig_folder(), "pid"), encoding="utf-8") as file:
            pid = int(file.read())
        os.kill(pid, signal.SIGSTOP)
        self.addCleanup(os.kill, pid, signal.SIGCONT)
        self.assertEqual(self.findings(), "FAIL its console has not responded within 10 s")

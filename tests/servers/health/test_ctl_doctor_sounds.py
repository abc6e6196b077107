"""tallyctl doctor looks for the scripts' sounds in the directory from which Asterisk plays them."""

import json
import os
import shlex
import unittest
from pathlib import Path

from support.cluster import Cluster
from support.harness import TALLYCTL, run

SOUNDS = "queue-thereare vm-goodbye auth-thankyou please-try-call-later".split()
VAR_LIB, USR_SHARE = "/var/lib/asterisk", "/usr/share/asterisk"


@unittest.skipUnless(os.geteuid() == 0, "mounting a file system needs root")
class Sounds(Cluster):
    def setUp(self):
        super().setUp()
        self.conf = self.node(scripts="").conf

    def finding(self, data_directory, installed_in):
        """Runs doctor where both usual directories exist. Without a data directory, Asterisk does not respond."""
        # Source: Asterisk main/asterisk.c, handle_show_settings().
        settings = f"  VarLib directory:            {VAR_LIB}\n  Data directory:              {data_directory}\n"
        console = Path(self.folder, "asterisk")
        console.write_text(f"#!/bin/sh\necho {shlex.quote(settings)}\nexit {int(not data_directory)}\n", "utf-8")
        console.chmod(0o755)
        done = run("unshare", "-m", "sh", "-ec", f"""
            mount -t tmpfs none /var/lib; mount -t tmpfs none /usr/share
            mkdir -p {VAR_LIB}/sounds/custom {USR_SHARE}/sounds "$0/sounds/en"
            cd "$0/sounds/en"; touch {" ".join(name + ".gsm" for name in SOUNDS)}
            PATH={self.folder}:$PATH {TALLYCTL} -c {self.conf} --json doctor || :""", installed_in)
        line, = (line for line in map(json.loads, done.stdout.splitlines()) if line["check"] == "sounds")
        return line["ok"], line["what"]

    def test_sounds_are_found_in_the_data_directory(self):
        for directory in USR_SHARE, VAR_LIB, "/var/lib/pbx [2]/{a,b}":
            with self.subTest(directory):
                self.assertEqual(self.finding(directory, directory),
                                 (True, f"all 4 used by scripts are in {directory}/sounds"))

    def test_sounds_outside_the_data_directory_are_missing(self):
        for directory, other in (USR_SHARE, VAR_LIB), (VAR_LIB, USR_SHARE):
            with self.subTest(directory):
                ok, what = self.finding(directory, other)
                self.assertFalse(ok)
                self.assertRegex(what, f"^not in {directory}/sounds:.* vm-goodbye")

    def test_either_usual_directory_suffices_if_asterisk_does_not_respond(self):
        for directory in USR_SHARE, VAR_LIB:
            with self.subTest(directory):
                self.assertEqual(self.finding("", directory),
                                 (True, f"all 4 used by scripts are in {directory}/sounds"))
        self.assertFalse(self.finding("", "/var/lib/elsewhere")[0])

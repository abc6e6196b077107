"""Runs a real Apache on loopback, with one HTTP and one HTTPS site, as FreePBX has."""

import os
import shutil
import socket
import subprocess
import unittest
from pathlib import Path

from support.harness import die_with_parent, eventually, free_port
from support.http_api import make_certificate

PROGRAM = shutil.which("apache2")
MODULES = ("mpm_event", "authz_core", "alias", "ssl", "proxy", "proxy_http")


class Apache:
    """`settings` apply to both sites, like a file in conf-enabled, and `site` only to the HTTPS one.
    The caller must close() it."""

    def __init__(self, folder: str, settings: str, site: str = "") -> None:
        if not PROGRAM:
            raise unittest.SkipTest("Apache is not here: sh deploy/setup.sh --tests")
        os.makedirs(folder)
        self.http_port, self.https_port = free_port(), free_port()
        self.cert, key = make_certificate(folder)
        modules = Path(PROGRAM).parents[1] / "lib/apache2/modules"
        Path(folder, "conf").write_text(
            "".join(f"LoadModule {name}_module {modules}/mod_{name}.so\n" for name in MODULES) +
            f"ServerName 127.0.0.1\nUser nobody\nGroup nogroup\nPidFile pid\nErrorLog log\nDefaultRuntimeDir .\n"
            f"Listen 127.0.0.1:{self.http_port}\nListen 127.0.0.1:{self.https_port}\n{settings}\n"
            f"<VirtualHost *:{self.https_port}>\nSSLEngine on\nSSLCertificateFile {self.cert}\n"
            f"SSLCertificateKeyFile {key}\n{site}\n</VirtualHost>\n", "utf-8")
        self.process = subprocess.Popen([PROGRAM, "-D", "FOREGROUND", "-d", folder, "-f", "conf"],
                                        stdin=subprocess.DEVNULL, preexec_fn=die_with_parent, start_new_session=True)
        eventually(self.is_serving, 10, "Apache serves")

    def is_serving(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.https_port)) == 0

    def close(self) -> None:
        self.process.terminate()
        self.process.wait()

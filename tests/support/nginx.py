"""Runs a real nginx on loopback, with default settings and a single server block."""

import os
import shutil
import socket
import subprocess
import unittest

from support.harness import die_with_parent, eventually, free_port

PROGRAM = shutil.which("nginx")


class Nginx:
    """An nginx process with its files in `folder`. `site` is the body of its server block, and `above` holds extra
    directives for the http block. The caller must close() it."""

    def __init__(self, folder, site, above=""):
        if not PROGRAM:
            raise unittest.SkipTest("nginx is not here: sh deploy/setup.sh --tests")
        os.makedirs(folder)
        self.port = free_port()
        kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        with open(os.path.join(folder, "conf"), "w", encoding="utf-8") as file:
            user = "user root;" if os.geteuid() == 0 else ""
            file.write(f"{user} daemon off; master_process off; pid {folder}/pid;\n"
                       "events {}\nhttp {\naccess_log off;\n" +
                       "".join(f"{kind}_temp_path {folder}/{kind};\n" for kind in kinds) +
                       f"{above}\nserver {{ listen 127.0.0.1:{self.port};\n{site}\n}} }}\n")
        self.process = subprocess.Popen([PROGRAM, "-e", f"{folder}/log", "-c", f"{folder}/conf"],
                                        stdin=subprocess.DEVNULL, preexec_fn=die_with_parent)
        eventually(self.is_serving, 10, "nginx serves")

    def is_serving(self):
        """Return True if nginx accepts connections."""
        try:
            socket.create_connection(("127.0.0.1", self.port), 1).close()
        except OSError:
            return False
        return True

    def close(self):
        self.process.kill()
        self.process.wait()

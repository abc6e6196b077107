"""Runs the programs of deploy/examples as applications.md says."""

import os
import re
import shutil
import socket
import subprocess
import sys

from support.documents import text_of
from support.harness import ROOT, die_with_parent, eventually, free_port

EXAMPLES = os.path.join(ROOT, "deploy", "examples")
PAGE = "deploy/docs/applications.md"


def command_of(name, folder):
    if name.endswith(".py"):
        return [sys.executable, "-B", os.path.join(EXAMPLES, name)]
    shutil.copy(os.path.join(EXAMPLES, name), folder)
    compiler = re.search(rf"(?m)^    (cc -o (\S+) {name}.*)", text_of(PAGE))
    subprocess.run([*compiler[1].split(), "-O2", "-Wall", "-Wextra", "-Werror"], cwd=folder, check=True)
    return [os.path.join(folder, compiler[2])]


def start_example(test, name, node, path="state/ipc/control"):
    """Runs the program until the test ends, and returns its port. `path` is relative to the node's directory."""
    def is_listening():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0
    port = free_port()
    process = subprocess.Popen([*command_of(name, node.folder), path, str(port)], cwd=node.folder,
                               preexec_fn=die_with_parent)
    test.addCleanup(process.wait)
    test.addCleanup(process.kill)
    eventually(is_listening, 30, f"{name} listens")
    return port

"""Runs each example in deploy/docs/client-api.md verbatim, and checks that it prints the output shown below it."""

import ctypes
import os
import re
import socket
import subprocess
import unittest

from support.harness import BIN, ServerTest, die_with_parent, seconds
from support.page import blocks_of, pattern

PAGE = "deploy/docs/client-api.md"
CLONE_NEWNS = 0x20000
_libc = ctypes.CDLL(None, use_errno=True)


class MountNamespace:
    """A mount namespace with a private /run, so that the page's socket paths cannot clash with this machine's."""

    def __init__(self):
        self.holder = subprocess.Popen(
            ["unshare", "--mount", "sh", "-c",
             "mount -t tmpfs -o mode=0755 tmpfs /run && echo ready && exec sleep infinity"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent)
        if self.holder.stdout.readline() != "ready\n":
            self.close()
            raise unittest.SkipTest("a mount namespace cannot be made here")
        self.fd = os.open(f"/proc/{self.holder.pid}/ns/mnt", os.O_RDONLY)

    def close(self):
        self.holder.kill()
        self.holder.communicate()

    def enter(self):
        """Enters the namespace. Call it in a child process, between fork and exec."""
        die_with_parent()
        if _libc.setns(self.fd, CLONE_NEWNS) != 0:
            raise OSError(ctypes.get_errno(), "setns")

    @staticmethod
    def connect(address, port, limit):
        return socket.create_connection((address, port), timeout=limit)


@unittest.skipUnless(os.geteuid() == 0, "a mount namespace takes root")
class Page(ServerTest):
    def setUp(self):
        super().setUp()
        self.namespace = MountNamespace()
        self.addCleanup(self.namespace.close)

    def shell(self, script):
        return subprocess.run(["sh", "-euc", f"cd '{self.folder}'\n{script}"], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False, timeout=seconds(60),
                              preexec_fn=self.namespace.enter,
                              env={**os.environ, "PATH": f"{self.folder}:{BIN}:{os.environ['PATH']}"})

    def test_each_example_prints_what_the_page_shows(self):
        # Configure the node as on the page, except for its state directory. That is still named "tally", because the
        # default socket path is derived from the name.
        node = self.node(state=os.path.join(self.folder, "tally"), scripts="[programs]\ngroup = www-data\n")
        node.host = self.namespace
        node.start()
        node.wait_log("listening for API clients of group www-data on /run/tally/www-data/socket")
        # Wrap tallyctl so that it needs no -c option, as if the configuration were in /etc/tally/tally.conf.
        with open(os.path.join(self.folder, "tallyctl"), "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\nexec {BIN}/tallyctl -c {node.conf} "$@"\n')
        os.chmod(file.name, 0o755)
        files, ran, done = {"python": "count.py"}, 0, None
        for block in blocks_of(PAGE):
            with self.subTest(block=str(block)):
                if block.kind in files:
                    with open(os.path.join(self.folder, files[block.kind]), "w", encoding="utf-8") as file:
                        file.write(block.text)
                elif block.kind == "sh":
                    done = self.shell(block.text)
                    self.assertEqual(done.returncode, 0, done.stderr)
                    ran += 1
                else:
                    self.assertEqual(block.kind, "text")
                    # nngcat prints no trailing newline.
                    printed = done.stdout.rstrip("\n") + "\n"
                    self.assertTrue(re.fullmatch(pattern(block.text), printed), printed + done.stderr)
        self.assertEqual(ran, 3)

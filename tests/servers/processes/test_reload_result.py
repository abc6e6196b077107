"""tallyd -r succeeds only if the whole configuration is in force."""

import os
import signal
import socket
import subprocess

from support.harness import TALLYD, free_port, run, seconds
from support.http_api import ApiTest, api_settings, token, wait_serving

OLD_TOKEN = token("old", read="*")


class ReloadResult(ApiTest):
    def reload_with(self, more):
        self.server.write_conf(workers=1, scripts=api_settings(self.port, more))
        return run(TALLYD, "-r", "-c", self.server.conf, check=False)

    def test_a_rejected_or_partial_reload_fails_with_its_cause(self):
        node = self.start(OLD_TOKEN)
        with socket.create_server(("127.0.0.1", 0)) as taken:
            for more, exit_code, cause, code in (
                    ("nonsense", 2, r"tally.conf:\d+", 200),
                    (f"[web]\nlisten = 127.0.0.1:{taken.getsockname()[1]}", 1, r"\[web\]\n.*including its tokens", 200),
                    ("cert = no.pem\nkey = no.key", 1, "no.pem.*\nnothing was reloaded", 200),
                    ("[log]\nsegment-size = 32m", 1, "only in part. To apply segment-size", 401),
                    (OLD_TOKEN, 0, "^$", 200)):
                done = self.reload_with(more)
                self.assertEqual(done.returncode, exit_code, done.stderr)
                self.assertRegex(done.stderr, cause)
                wait_serving(self.port)
                self.ask(code, "GET", "/v1/status", secret="secret-of-old")
        node.stop()
        self.assertEqual(self.reload_with("").returncode, 1)

    def test_concurrent_reloads_wait_for_the_state_process(self):
        node = self.node(workers=0).launch()
        node.wait_log("ready: ", 20)
        state = node.state_pid()
        os.kill(state, signal.SIGSTOP)
        clients = [subprocess.Popen([TALLYD, "-r", "-c", node.conf]) for _ in range(2)]
        node.wait_log("is in force", 20)
        for client in clients:
            self.assertRaises(subprocess.TimeoutExpired, client.wait, 0.2)
        os.kill(state, signal.SIGCONT)
        self.assertEqual([client.wait(seconds(30)) for client in clients], [0, 0])

    def test_a_replaced_file_behind_a_bind_mount_is_rejected(self):
        if run("unshare", "--mount", "true", check=False).returncode != 0:
            self.skipTest("cannot create a mount namespace")
        self.port = free_port()
        node = self.server = self.node(workers=1)
        node.programs = self.folder
        with open(f"{self.folder}/tallyd", "w", encoding="utf-8") as file:
            file.write(f"#!/bin/sh\ntouch $2.mounted\nexec unshare --mount sh -c "
                       f'"mount --bind $2 $2.mounted && exec {TALLYD} -c $2.mounted"\n')
        os.chmod(file.name, 0o755)
        node.start().programs = os.path.dirname(TALLYD)
        self.assertEqual(self.reload_with(OLD_TOKEN).returncode, 0)
        os.remove(node.conf)
        done = self.reload_with("")
        self.assertEqual(done.returncode, 1)
        self.assertIn("mount the directory", done.stderr)

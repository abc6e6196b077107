"""A failing HTTP listener does not stop calls. Status and doctor report it, and certificates that expire."""

import contextlib
import json
import socket

from support.harness import TALLYCTL, TALLYD, ServerTest, call, eventually, free_port, run
from support.http_api import api_settings, make_certificate, request


def status(node):
    return json.loads(node.ctl("--json", "status", check=False).stdout)


def problems(node):
    return "\n".join(problem["what"] for problem in status(node)["problems"])


def findings(node):
    lines = map(json.loads, run(TALLYCTL, "-c", node.conf, "--json", "doctor", check=False).stdout.splitlines())
    return "\n".join(line["what"] for line in lines if not line["ok"])


class OptionalListeners(ServerTest):
    def test_busy_ports_are_reported_and_opened_once_they_are_free(self):
        ports = {section: free_port() for section in ("metrics", "web", "api")}
        with contextlib.ExitStack() as stack:
            for port in ports.values():
                stack.enter_context(socket.create_server(("127.0.0.1", port)))
            sections = "".join(f"[{section}]\nlisten = 127.0.0.1:{port}\n" for section, port in ports.items())
            node = self.node(workers=1, log=sections).start()
            self.assertEqual(call(node, "count", ["n"]).number, 1)
            node.write_conf(workers=1, log=f"counters = 7\n{sections}")
            done = run(TALLYD, "-r", "-c", node.conf, check=False)
            self.assertEqual((done.returncode, status(node)["settings"]["counters"]), (1, 7))
            self.assertIn("only in part. [metrics] is not serving", done.stderr)
            for text in (node.log(), problems(node), findings(node)):
                for section, port in ports.items():
                    self.assertRegex(text, rf"cannot listen on 127.0.0.1:{port}: .*listen= in \[{section}\]")
        eventually(lambda: status(node)["listener_errors"] == [], 20, "the ports are opened")
        for section, port in ports.items():
            self.assertEqual(request(port, "GET", "/metrics" if section == "metrics" else "/").code, 200)

    def test_the_loaded_certificate_is_reported_before_and_after_it_expires(self):
        cert, key = make_certificate(self.folder, days=(-100, -10))
        node = self.node(workers=1, scripts=api_settings(free_port(), f"cert = {cert}\nkey = {key}")).start()
        node.wait_log("serving the HTTP API", 20)
        make_certificate(self.folder)  # A renewed file does not help clients until it is loaded.
        for text in (problems(node), findings(node)):
            self.assertIn("certificate of [api] expired on", text)
        for days, warning in (((-77, 13), "expires soon"), ((-75, 15), None), ((-5, 1), "expires soon"),
                              ((-4, 2), None), ((1, 90), "is not valid before")):
            make_certificate(self.folder, days=days)
            run(TALLYD, "-r", "-c", node.conf)
            eventually(lambda: warning in problems(node) if warning else "certificate" not in problems(node), 20,
                       f"status is right for {days}")
        node.write_conf(workers=1, log=f"[etcd]\nendpoint = https://127.0.0.1:{free_port()}\n"
                                       f"cert = {cert}\nkey = {key}")
        run(TALLYD, "-r", "-c", node.conf)
        self.assertEqual([each["section"] for each in status(node)["certificates"]], ["etcd"])
        node.stop()
        self.assertIn("certificate of [etcd] is not valid before", findings(node))

"""A node with the HTTP API, a client for it, and a check of its responses against the OpenAPI description."""

import hashlib
import http.client
import json
import os
import re
import signal
import subprocess
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

from support.harness import ROOT, ServerTest, eventually, free_port, run, seconds

DESCRIPTION = os.path.join(ROOT, "server", "api", "openapi.json")
VALIDATOR = os.path.join(ROOT, "tests", "support", "programs", "validate_openapi.pl")
ADMIN = "secret-of-admin"


def token(name, **rights):
    """Returns the section for a token whose secret is secret-of-NAME."""
    digest = hashlib.sha256(f"secret-of-{name}".encode()).hexdigest()
    return f"[token {name}]\nhash = {digest}\n" + "".join(f"{right} = {names}\n" for right, names in rights.items())


def api_settings(port, more=""):
    """Returns [api] and a token with all rights. `more` starts with further settings of [api]."""
    return token("admin", count="*", read="*", write="*") + f"[api]\nlisten = 127.0.0.1:{port}\n{more}\n"


def make_certificate(folder, name="api", days=(-1, 89)):
    """Creates a self-signed certificate for 127.0.0.1, and returns the paths of it and its key. `days` has the start
    and end of its validity, relative to now."""
    cert, key = (os.path.join(folder, f"{name}.{suffix}") for suffix in ("pem", "key"))
    start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + day * 86400)) for day in days)
    with tempfile.TemporaryDirectory(dir=folder) as ca:  # Only openssl ca takes a start date.
        Path(ca, "index").touch()
        Path(ca, "conf").write_text(f"[own]\ndatabase = {ca}/index\nserial = {ca}/serial\ncopy_extensions = copy\n"
                                    "policy = policy\n[policy]\ncommonName = supplied\n", encoding="utf-8")
        run("openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj",
            "/CN=tally", "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=critical,CA:true",
            "-out", f"{ca}/request", "-keyout", key)
        run("openssl", "ca", "-batch", "-selfsign", "-notext", "-create_serial", "-md", "sha256", "-name", "own",
            "-config", f"{ca}/conf", "-outdir", ca, "-in", f"{ca}/request", "-keyfile", key, "-out", cert,
            "-startdate", start, "-enddate", end)
    return cert, key


class Response(NamedTuple):
    code: int
    headers: http.client.HTTPMessage
    text: str

    @property
    def json(self):
        return json.loads(self.text)


def send(connection, method, path, body=None, secret=ADMIN, key=None, headers=None):
    """Sends a request without waiting for the response. A dict is sent as JSON."""
    headers = {**({"Authorization": f"Bearer {secret}"} if secret else {}), **({"Idempotency-Key": key} if key else {}),
               **(headers or {})}
    connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body, headers)


def receive(connection):
    response = connection.getresponse()
    return Response(response.status, response.headers, response.read().decode())


def connect(port, tls=None):
    if tls:
        return http.client.HTTPSConnection("127.0.0.1", port, timeout=seconds(60), context=tls)
    return http.client.HTTPConnection("127.0.0.1", port, timeout=seconds(60))


def request(port, *args, tls=None, **options):
    connection = connect(port, tls)
    try:
        send(connection, *args, **options)
        return receive(connection)
    finally:
        connection.close()


def wait_serving(port, tls=None):
    def serves():
        try:
            return request(port, "GET", "/v1/status", tls=tls).code == 200
        except (OSError, http.client.HTTPException):
            return False
    eventually(serves, 20, "the HTTP API serves")


def objects_in(value):
    """Returns all objects within a JSON value, including the value itself."""
    if isinstance(value, dict):
        return [value, *objects_in(list(value.values()))]
    return [each for item in value for each in objects_in(item)] if isinstance(value, list) else []


def validate(responses, description=DESCRIPTION):
    """Returns what JSON::Validator finds wrong with the description and with [(method, path, Response)].
    The description allows new members. This check does not, so that every member is documented."""
    with open(description, encoding="utf-8") as file:
        strict = json.load(file)
    for schema in objects_in(strict["components"]["schemas"]):
        if schema.get("type") == "object" and "properties" in schema:
            schema.setdefault("additionalProperties", False)
    templates = strict["paths"]
    records = []
    for method, path, response in responses:
        template = next((each for each in templates if re.fullmatch(
            re.sub("{(name|id)}", "[^/]+", each).replace("{key}", ".*"), path.split("?")[0])), "")
        if method.lower() in templates.get(template, ()):
            content_type = response.headers["Content-Type"].split(";")[0]
            records.append({"method": method, "path": template, "code": response.code, "type": content_type,
                            "headers": dict(response.headers),
                            "body": response.json if "json" in content_type else response.text})
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump(strict, file)
        file.flush()
        done = subprocess.run(["perl", VALIDATOR, file.name], input=json.dumps(records), capture_output=True, text=True,
                              timeout=seconds(120), check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


class ApiTest(ServerTest):
    def start(self, more="", tls=None, node=""):
        self.port, self.tls, self.responses = free_port(), tls, []
        self.server = self.node(workers=1, node=node, scripts=api_settings(self.port, more)).start()
        wait_serving(self.port, tls)
        return self.server

    def api_pid(self, other_than=None):
        return eventually(lambda: next((pid for pid in self.server.pids("api") if pid != other_than), None), 20,
                          "an API process runs")

    def reload(self, more=""):
        old, offset = self.api_pid(), len(self.server.log())
        self.server.write_conf(workers=1, scripts=api_settings(self.port, more))
        self.server.master.send_signal(signal.SIGHUP)
        self.server.wait_log("the new configuration is in force", start=offset)
        self.api_pid(other_than=old)
        wait_serving(self.port, self.tls)

    def ask(self, code, method, path, *args, **options):
        """Makes a request, checks its status code, and keeps the response for assert_described()."""
        response = request(self.port, method, path, *args, tls=self.tls, **options)
        self.assertEqual(response.code, code, f"{method} {path}: {response.text}")
        self.responses.append((method, path, response))
        return response

    def assert_described(self):
        self.assertEqual(validate(self.responses), [])

"""Tests that real etcd members, started with the settings that `tallyctl etcd` prints, form a cluster that serves its
JSON gateway."""

import base64
import json
import os
import re
import shutil
import ssl
import subprocess
import unittest
import urllib.request

from support.harness import TALLYCTL, TALLYD, ServerTest, die_with_parent, eventually, free_port, run, seconds

ETCD = shutil.which("etcd")
NAMES = ("a", "b", "c")


def parse_environment(text):
    """Parses text as systemd parses an EnvironmentFile."""
    return dict(line.split("=", 1) for line in text.splitlines() if line and not line.startswith("#"))


class Settings(ServerTest):
    def write_conf(self, scheme, more=""):
        """Writes a tally.conf for three nodes on one machine, so they differ by port rather than by host."""
        port = free_port(9)
        self.endpoints = [f"{scheme}://127.0.0.1:{port + 2 * i}" for i in range(3)]
        self.conf = os.path.join(self.folder, "tally.conf")
        with open(self.conf, "w", encoding="utf-8") as file:
            file.write(f"[node]\nname = a\nstate = state\npeer-listen = 127.0.0.1:{port + 6}\n"
                       f"[etcd]\nendpoint = {', '.join(self.endpoints)}\n{more}\n")
            for i, name in enumerate(NAMES):
                file.write(f"[peer {name}]\naddress = 127.0.0.1:{port + 6 + i}\nkey = {self.key(name)}\n")

    def key(self, name):
        path = os.path.join(self.folder, f"{name}.conf")
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"[node]\nname = {name}\nstate = {name}\n")
        return re.search(r"(?m)^key +(\w{64})$", run(TALLYD, "-c", path, "-k").stdout)[1]

    def start(self, name, files="/etc/etcd"):
        """Starts etcd with only the variables that `tallyctl etcd` prints, its directories redirected to the test's."""
        env = parse_environment(run(TALLYCTL, "-c", self.conf, "etcd", name).stdout)
        env = {key: value.replace("/etc/etcd", files) for key, value in env.items()}
        self.assertEqual(env["ETCD_DATA_DIR"], "/var/lib/etcd/tally")
        env["ETCD_DATA_DIR"] = os.path.join(self.folder, f"etcd-{name}")
        with open(env["ETCD_DATA_DIR"] + ".log", "wb") as log:
            process = subprocess.Popen([ETCD], env=env, stdin=subprocess.DEVNULL, stdout=log,
                                       stderr=log, preexec_fn=die_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def post(self, endpoint, path, request, context=None):
        body = json.dumps(request).encode()
        with urllib.request.urlopen(endpoint + path, body, timeout=seconds(5), context=context) as response:
            return json.load(response)

    def members(self, endpoint, context):
        """Returns {name: client URL} for the etcd members that have published both."""
        members = self.post(endpoint, "/v3/cluster/member/list", {}, context)["members"]
        return {member["name"]: url for member in members if "name" in member for url in member.get("clientURLs", ())}

    def assert_cluster_formed(self, context=None):
        """Asserts that a value written to one member can be read from all, and that each lists three members."""
        key, value = (base64.b64encode(text).decode() for text in (b"/tally/x", b"1"))

        def written():
            try:
                return self.post(self.endpoints[0], "/v3/kv/put", {"key": key, "value": value}, context)
            except OSError:
                return None
        eventually(written, 30, "a member takes a value")
        for endpoint in self.endpoints:
            self.assertEqual(self.post(endpoint, "/v3/kv/range", {"key": key}, context)["kvs"][0]["value"], value)
            eventually(lambda at=endpoint: self.members(at, context) == dict(zip(NAMES, self.endpoints)), 30,
                       "all members have told their addresses")

    @unittest.skipUnless(ETCD, "etcd is not installed (Debian: etcd-server)")
    def test_three_members_form_a_cluster_that_serves_its_json_gateway(self):
        self.write_conf("http")
        for name in NAMES:
            self.start(name)
        self.assert_cluster_formed()

    def make_certificates(self):
        """Creates a CA, and one certificate without a CommonName for both members and nodes. Returns their
        directory."""
        files = os.path.join(self.folder, "tls")
        os.mkdir(files)
        with open(os.path.join(files, "names"), "w", encoding="ascii") as file:
            file.write("subjectAltName = IP:127.0.0.1\nextendedKeyUsage = serverAuth, clientAuth\n")
        new_key = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
        for args in (f"req -x509 -subj /CN=test {new_key} -keyout ca.key -out ca.crt",
                     f"req -new -subj /O=tally {new_key} -keyout member.key -out request",
                     "x509 -req -in request -CA ca.crt -CAkey ca.key -CAcreateserial -extfile names -out member.crt"):
            subprocess.run(["openssl", *args.split()], cwd=files, check=True, capture_output=True, timeout=seconds(60))
        return files

    @unittest.skipUnless(ETCD and shutil.which("openssl"), "etcd or openssl is not installed")
    def test_members_with_tls_accept_only_clients_with_a_certificate(self):
        files = self.make_certificates()
        self.write_conf("https", "ca = tls/ca.crt\ncert = tls/member.crt\nkey = tls/member.key")
        for name in NAMES:
            self.start(name, files)
        stranger, node = (ssl.create_default_context(cafile=os.path.join(files, "ca.crt")) for _ in range(2))
        node.load_cert_chain(os.path.join(files, "member.crt"), os.path.join(files, "member.key"))
        self.assert_cluster_formed(node)
        with self.assertRaises(OSError):
            self.post(self.endpoints[0], "/v3/kv/range", {"key": "AA=="}, stranger)

    def test_without_an_etcd_section_the_error_says_what_to_add(self):
        with open(os.path.join(self.folder, "lone.conf"), "w", encoding="utf-8") as file:
            file.write("[node]\nname = a\nstate = state\n")
        done = run(TALLYCTL, "-c", file.name, "etcd", "a", check=False)
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("there is no [etcd] section: add one, with endpoint = http://ADDRESS:2379", done.stderr)
        done = run(TALLYCTL, "-d", self.folder, "etcd", "a", check=False)
        self.assertEqual((done.returncode, done.stdout), (2, ""))

    def test_an_endpoint_that_matches_no_node_causes_only_a_warning(self):
        self.write_conf("http", "endpoint = http://192.0.2.7:2379")
        done = run(TALLYCTL, "-c", self.conf, "--json", "etcd")
        self.assertEqual(json.loads(done.stdout)["file"], "/etc/default/etcd")
        self.assertEqual(parse_environment(json.loads(done.stdout)["text"])["ETCD_NAME"], "a")
        self.assertIn("no node matches http://192.0.2.7:2379", done.stderr)

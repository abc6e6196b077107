"""A real etcd on loopback, and kv_client, which asks it as a node does: tests/lib/kv_lines.h has the lines."""

import http.client
import json
import os
import shutil
import signal
import subprocess
import unittest

from harness import BIN, die_with_parent, eventually, free_port, run, seconds

PROGRAMS = ("etcd", "etcdctl", "openssl")


class Etcd:
    """One member with its data in `folder`. It is a cluster of its own, unless three_members() made it."""

    def __init__(self, folder, *options, tls=None, name="default"):
        for program in PROGRAMS:
            if not shutil.which(program):
                raise unittest.SkipTest(f"{program} is not installed: sh deploy/setup.sh --tests")
        os.makedirs(folder, exist_ok=True)
        port = free_port(2)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{port}"
        self.log_path = os.path.join(folder, "etcd.log")
        self.settings = {
            "name": name, "data-dir": os.path.join(folder, "data"),
            "listen-client-urls": self.url, "advertise-client-urls": self.url,
            "listen-peer-urls": f"http://127.0.0.1:{port + 1}",
            "initial-advertise-peer-urls": f"http://127.0.0.1:{port + 1}",
            "initial-cluster": f"{name}=http://127.0.0.1:{port + 1}"}
        # Without fsync, killing a process still loses nothing that it wrote.
        self._options = ["--unsafe-no-fsync", *options]
        self._tls = [f"--cacert={tls.ca}", f"--cert={tls.client}.pem", f"--key={tls.client}.key"] if tls else []
        self._process = None

    def launch(self, *options):
        """Start it and do not wait for anything. `options` take the place of all others."""
        options = options or [*(f"--{name}={value}" for name, value in self.settings.items()), *self._options]
        with open(self.log_path, "ab") as log:
            self._process = subprocess.Popen(
                ["etcd", *options], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={"PATH": os.environ["PATH"]}, preexec_fn=die_with_parent)

    def wait_serving(self):
        eventually(self._serves, 20, "etcd serves")

    def start(self, *options):
        """Start it as launch() does, and wait until it answers."""
        self.launch(*options)
        self.wait_serving()
        return self

    def _serves(self):
        if self._process.poll() is not None:
            with open(self.log_path, encoding="utf-8", errors="replace") as file:
                raise AssertionError(f"etcd ended with {self._process.returncode}:\n{file.read()[-4000:]}")
        return run("etcdctl", *self._tls, f"--endpoints={self.url}", "endpoint", "status", check=False).returncode == 0

    def ctl(self, *words):
        """What etcdctl prints."""
        return run("etcdctl", *self._tls, f"--endpoints={self.url}", *words).stdout

    def connect(self):
        """To its JSON gateway, if it has no TLS."""
        return http.client.HTTPConnection(self.url.rpartition("/")[2], timeout=10)

    def is_leader(self):
        """True if it answers and leads the cluster."""
        status = self._status()
        return bool(status) and status["leader"] == status["header"]["member_id"]

    def revision(self):
        """As this member has it."""
        return self._status()["header"]["revision"]

    def has_lower_revisions(self, other):
        """Whether it has a lower revision than the other one had at the same place of the log."""
        there = other.progress()
        eventually(lambda: self.progress()["raftAppliedIndex"] >= there["raftAppliedIndex"], 20, "it has caught up")
        return self.revision() < there["header"]["revision"]

    def progress(self):
        return self._status() or {"raftAppliedIndex": 0}

    def _status(self):
        """None if it does not answer."""
        said = run("etcdctl", *self._tls, f"--endpoints={self.url}", "endpoint", "status", "-w", "json", check=False)
        return json.loads(said.stdout)[0]["Status"] if said.returncode == 0 else None

    def empty(self):
        """Remove its data. It then begins a new cluster, together with the others that its settings name."""
        shutil.rmtree(self.settings["data-dir"], ignore_errors=True)
        self.settings["initial-cluster-state"] = "new"

    def replace(self, other):
        """End it and put a new member in its place, as etcd's pages say. The other member has to be well."""
        self.kill()
        listed = json.loads(other.ctl("member", "list", "-w", "json"))["members"]
        number = next(member["ID"] for member in listed if member.get("name") == self.settings["name"])
        other.ctl_until_done("member", "remove", f"{number:x}")
        self.empty()
        peer = self.settings["initial-advertise-peer-urls"]
        other.ctl_until_done("member", "add", self.settings["name"], f"--peer-urls={peer}")
        self.settings["initial-cluster-state"] = "existing"
        self.launch()

    def ctl_until_done(self, *words):
        """etcd refuses to change its members until they have been connected for 5 s."""
        eventually(lambda: run("etcdctl", *self._tls, f"--endpoints={self.url}", *words, check=False).returncode == 0,
                   30, f"etcdctl {' '.join(words)}")

    def restore(self, snapshot):
        """Replace its data by a snapshot's, for all members that its settings name."""
        self.empty()
        words = [f"--{name}={self.settings[name]}"
                 for name in ("data-dir", "name", "initial-cluster", "initial-advertise-peer-urls")]
        run("etcdctl", "snapshot", "restore", snapshot, *words)

    def stand_still(self):
        """Stop it until go_on(), or until it is killed."""
        self._process.send_signal(signal.SIGSTOP)

    def go_on(self):
        self._process.send_signal(signal.SIGCONT)

    def kill(self):
        if self._process:
            self._process.kill()
            self._process.wait()
            self._process = None


def three_members(folder):
    """Three members of one cluster, not started. Each one starts only once it has met another one: launch() all."""
    members = [Etcd(os.path.join(folder, name), name=name) for name in ("e1", "e2", "e3")]
    cluster = ",".join(member.settings["initial-cluster"] for member in members)
    for member in members:
        member.settings["initial-cluster"] = cluster
    return members


class Asker:
    """kv_client with these words; one line at a time. With a `folder`, what it logs is in kv_client.log there."""

    def __init__(self, *words, folder=None):
        self.log_path = os.path.join(folder, "kv_client.log") if folder else os.devnull
        with open(self.log_path, "ab") as log:
            self._process = subprocess.Popen([os.path.join(BIN, "kv_client"), *words], stdin=subprocess.PIPE,
                                             stdout=subprocess.PIPE, stderr=log, text=True, preexec_fn=die_with_parent)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def ask(self, line):
        """The answer to one request."""
        self._process.stdin.write(line + "\n")
        self._process.stdin.flush()
        answer = self._process.stdout.readline()
        if not answer.endswith("\n"):
            raise AssertionError(f"kv_client ended with {self._process.wait()} at: {line}")
        return answer[:-1]

    def health(self):
        """(is etcd reached, its endpoint, microseconds, version, what is wrong); the last two are "-" if empty."""
        reached, endpoint, took_us, version, text = self.ask("health").split(" ", 4)
        return reached == "yes", endpoint, int(took_us), version, text

    def close(self):
        self._process.stdin.close()
        self._process.stdout.close()
        if self._process.wait(seconds(20)) != 0:
            raise AssertionError(f"kv_client ended with {self._process.returncode}")

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return file.read()


class Certificates:
    """A CA, and what it signed: NAME.pem and NAME.key."""

    def __init__(self, folder):
        self._folder = folder
        self.ca = os.path.join(folder, "ca.pem")
        self._openssl("req", "-x509", *self._key("ca"), "-out", self.ca, "-subj", "/O=Test CA", "-days", "2")
        self.server = self.make("server", "/O=server", "subjectAltName=IP:127.0.0.1")
        self.client = self.make("client", "/O=client", "extendedKeyUsage=clientAuth")

    def make(self, name, subject, extension):
        """The path of the new certificate, without its ending."""
        path = os.path.join(self._folder, name)
        with open(f"{path}.ext", "w", encoding="ascii") as file:
            file.write(extension)
        self._openssl("req", *self._key(name), "-out", f"{path}.csr", "-subj", subject)
        self._openssl("x509", "-req", "-in", f"{path}.csr", "-out", f"{path}.pem", "-extfile", f"{path}.ext",
                      "-days", "2", "-CA", self.ca, "-CAkey", os.path.join(self._folder, "ca.key"), "-CAcreateserial")
        return path

    def _key(self, name):
        return ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                "-keyout", os.path.join(self._folder, f"{name}.key"))

    @staticmethod
    def _openssl(*words):
        run("openssl", *words)

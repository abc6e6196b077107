"""Runs a real etcd on loopback, and etcd_kv_client, which sends etcd the same requests as a node.
tests/lib/etcd_kv_text_format.h describes etcd_kv_client's line protocol."""

import http.client
import json
import os
import shutil
import signal
import subprocess
import unittest

from support.harness import BIN, LONG, die_with_parent, eventually, free_port, run, seconds

PROGRAMS = ("etcd", "etcdctl", "openssl")

# By default, a caller gets a PROVISIONAL number after 3 s. That is a bound on elapsed time, which a restart or an
# election of etcd can exceed on a busy machine, so only long runs enforce it. In other runs, these arguments make a
# call wait longer. The node must allow that with LONG_ANSWER_TIME in its [fastagi] section.
FINAL_WAIT = () if LONG else ("wait=30s",)
LONG_ANSWER_TIME = "answer-time = 40s\n"
# The same for a node with the default answer-time, which allows no more than this.
SHORT_FINAL_WAIT = () if LONG else ("wait=7500ms",)
SHORT_FINAL_WAIT_SETTING = "" if LONG else "wait = 7500ms\n"  # for the [etcd] section


class Etcd:
    """One etcd member with its data in `folder`. It forms a single-member cluster unless created by three_members()."""

    def __init__(self, folder, *options, tls=None, name="default", fsync=False):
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
        # Skipping fsync is safe here: killing a process does not lose what it has written.
        # At the default bcrypt cost, checking a password on a busy machine outlasts the node's request timeout.
        self._options = [*([] if fsync else ["--unsafe-no-fsync"]), "--bcrypt-cost=4", *options]
        self._tls = [f"--cacert={tls.ca}", f"--cert={tls.client}.pem", f"--key={tls.client}.key"] if tls else []
        self._process = None

    def launch(self, *options):
        """Start etcd without waiting for it. If `options` are given, they replace the whole command line."""
        options = options or [*(f"--{name}={value}" for name, value in self.settings.items()), *self._options]
        with open(self.log_path, "ab") as log:
            self._process = subprocess.Popen(
                ["etcd", *options], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={"PATH": os.environ["PATH"]}, preexec_fn=die_with_parent)

    def wait_serving(self):
        eventually(self._is_serving, 20, "etcd serves")

    def start(self, *options):
        """Start etcd as launch() does, and wait until it responds."""
        self.launch(*options)
        self.wait_serving()
        return self

    def _is_serving(self):
        if self._process.poll() is not None:
            with open(self.log_path, encoding="utf-8", errors="replace") as file:
                raise AssertionError(f"etcd ended with {self._process.returncode}:\n{file.read()[-4000:]}")
        return run("etcdctl", *self._tls, f"--endpoints={self.url}", "endpoint", "status", check=False).returncode == 0

    def ctl(self, *args):
        """Run etcdctl against this member, and return its output."""
        return run("etcdctl", *self._tls, f"--endpoints={self.url}", *args).stdout

    def connect(self):
        """Return an HTTP connection to the member's JSON gateway. Does not support TLS."""
        return http.client.HTTPConnection(self.url.rpartition("/")[2], timeout=10)

    def is_leader(self):
        """Return True if this member responds and is the leader."""
        status = self._status()
        return bool(status) and status["leader"] == status["header"]["member_id"]

    def revision(self):
        """Return the current revision of this member's key-value store."""
        return self._status()["header"]["revision"]

    def has_lower_revisions(self, other):
        """Return True if this member has diverged: after applying the Raft log at least as far as `other`, its revision
        is still lower."""
        other_status = other.raft_status()
        eventually(lambda: self.raft_status()["raftAppliedIndex"] >= other_status["raftAppliedIndex"], 20,
                   "it has caught up")
        return self.revision() < other_status["header"]["revision"]

    def raft_status(self):
        return self._status() or {"raftAppliedIndex": 0}

    def _status(self):
        """Return the output of `etcdctl endpoint status` as a dict, or None if the member does not respond."""
        result = run("etcdctl", *self._tls, f"--endpoints={self.url}", "endpoint", "status", "-w", "json", check=False)
        return json.loads(result.stdout)[0]["Status"] if result.returncode == 0 else None

    def wipe(self):
        """Delete the member's data. On its next start it bootstraps a new cluster with its initial-cluster peers."""
        shutil.rmtree(self.settings["data-dir"], ignore_errors=True)
        self.settings["initial-cluster-state"] = "new"

    def replace(self, other):
        """Kill this member and replace it with an empty one, following etcd's documented procedure. The membership
        changes go through the member `other`, which must be healthy."""
        self.kill()
        listed = json.loads(other.ctl("member", "list", "-w", "json"))["members"]
        member_id = next(member["ID"] for member in listed if member.get("name") == self.settings["name"])
        other.ctl_with_retry("member", "remove", f"{member_id:x}")
        self.wipe()
        peer = self.settings["initial-advertise-peer-urls"]
        other.ctl_with_retry("member", "add", self.settings["name"], f"--peer-urls={peer}")
        self.settings["initial-cluster-state"] = "existing"
        self.launch()

    def ctl_with_retry(self, *args):
        """Retry etcdctl until it succeeds. etcd rejects membership changes until members have been connected 5 s."""
        eventually(lambda: run("etcdctl", *self._tls, f"--endpoints={self.url}", *args, check=False).returncode == 0,
                   30, f"etcdctl {' '.join(args)}")

    def restore(self, snapshot):
        """Replace the member's data with a snapshot, keeping the membership given by its initial-cluster setting."""
        self.wipe()
        args = [f"--{name}={self.settings[name]}"
                for name in ("data-dir", "name", "initial-cluster", "initial-advertise-peer-urls")]
        run("etcdctl", "snapshot", "restore", snapshot, *args)

    def stand_still(self):
        """Suspend the process with SIGSTOP until go_on() or kill()."""
        self._process.send_signal(signal.SIGSTOP)

    def go_on(self):
        self._process.send_signal(signal.SIGCONT)

    def kill(self):
        if self._process:
            self._process.kill()
            self._process.wait()
            self._process = None


def three_members(folder, fsync=False):
    """Return three unstarted members of one cluster. launch() all of them before waiting for any: a member does not
    serve until it has a quorum."""
    members = [Etcd(os.path.join(folder, name), name=name, fsync=fsync) for name in ("e1", "e2", "e3")]
    cluster = ",".join(member.settings["initial-cluster"] for member in members)
    for member in members:
        member.settings["initial-cluster"] = cluster
    return members


class KvClient:
    """Runs etcd_kv_client with these arguments, one request at a time. If `folder` is given, it logs to
    etcd_kv_client.log in that directory."""

    def __init__(self, *args, folder=None):
        self.log_path = os.path.join(folder, "etcd_kv_client.log") if folder else os.devnull
        with open(self.log_path, "ab") as log:
            self._process = subprocess.Popen([os.path.join(BIN, "etcd_kv_client"), *args], stdin=subprocess.PIPE,
                                             stdout=subprocess.PIPE, stderr=log, text=True, preexec_fn=die_with_parent)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def ask(self, line):
        """Send one request line, and return the response line."""
        self._process.stdin.write(line + "\n")
        self._process.stdin.flush()
        answer = self._process.stdout.readline()
        if not answer.endswith("\n"):
            raise AssertionError(f"etcd_kv_client ended with {self._process.wait()} at: {line}")
        return answer[:-1]

    def health(self):
        """Return (etcd is reachable, endpoint, latency in µs, version, error). An empty version or error is "-"."""
        reached, endpoint, took_us, version, text = self.ask("health").split(" ", 4)
        return reached == "yes", endpoint, int(took_us), version, text

    def close(self):
        self._process.stdin.close()
        self._process.stdout.close()
        if self._process.wait(seconds(20)) != 0:
            raise AssertionError(f"etcd_kv_client ended with {self._process.returncode}")

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return file.read()


class Certificates:
    """A test CA, and the certificates signed by it. Each is stored in `folder` as NAME.pem and NAME.key."""

    def __init__(self, folder):
        self._folder = folder
        self.ca = os.path.join(folder, "ca.pem")
        self._openssl("req", "-x509", *self._key("ca"), "-out", self.ca, "-subj", "/O=Test CA", "-days", "2")
        self.server = self.make("server", "/O=server", "subjectAltName=IP:127.0.0.1")
        self.client = self.make("client", "/O=client", "extendedKeyUsage=clientAuth")

    def make(self, name, subject, extension):
        """Issue a certificate, and return its path without the .pem or .key suffix."""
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
    def _openssl(*args):
        run("openssl", *args)

"""A node under a stand-in for systemd that keeps sockets between two masters, as the unit asks of it. What the real
one does is tests/package/test_restarts.py's to show."""

import fcntl
import json
import os
import signal
import socket
import subprocess
import threading

from harness import Call, Caller, Node, answer_of, eventually, seconds

# A caller talks to somebody, and is counted after that.
TALK = """
[script talk]
step = exec Dial "PJSIP/7"
step = count talks
step = say-number
on-error = set-variable FAILED ${status}
"""


class KeptNode(Node):
    def __init__(self, folder, **settings):
        super().__init__(folder, **{"scripts": TALK, **settings})
        self.stored = []
        self.notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.notify.bind(os.path.join(folder, "notify"))
        self.env = {**os.environ, "NOTIFY_SOCKET": self.notify.getsockname(), "TALLY_KEEP": "1"}
        self.heard_all = threading.Event()
        self.ready = threading.Event()
        threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self):
        while True:
            text, fds, _, _ = socket.recv_fds(self.notify, 4096, 16)
            said = text.decode().split("\n")
            if said == ["FDSTOREREMOVE=1", "FDNAME=calls"]:
                while self.stored:
                    os.close(self.stored.pop())
            for fd in fds:
                if said == ["FDSTORE=1", "FDNAME=calls"]:
                    self.stored.append(fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 100))
                os.close(fd)
            if "READY=1" in said:
                self.ready.set()
            if said == ["ALL"]:
                self.heard_all.set()

    def sockets(self):
        """Those that are kept, after all that was said so far."""
        self.heard_all.clear()
        self.notify.sendto(b"ALL", self.notify.getsockname())
        assert self.heard_all.wait(seconds(20))
        return list(self.stored)

    def launch(self):
        fds = self.sockets()
        self.ready.clear()
        moves = " ".join(f"{3 + place}<&{fd} {fd}<&-" for place, fd in enumerate(fds))
        given = {"LISTEN_FDS": str(len(fds)), "LISTEN_FDNAMES": ":".join(["calls"] * len(fds))} if fds else {}
        with open(self.log_path, "ab") as log:
            self.master = subprocess.Popen(
                ["bash", "-c", f'{"LISTEN_PID=$$" if fds else ""} exec "$0" -c "$1" {moves}',
                 os.path.join(self.programs, "tallyd"), self.conf], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True, preexec_fn=self.enter, env=self.env | given, pass_fds=fds)
        self.groups.append(self.master.pid)
        return self

    def wait_serving(self, limit=20):
        """As systemctl start does, this waits for READY=1. A worker may answer before the sockets are kept."""
        super().wait_serving(limit)
        assert self.ready.wait(seconds(limit)), self.log()[-4000:]

    def leave(self):
        """The first half of a restart."""
        self.master.send_signal(signal.SIGINT)
        assert self.master.wait(seconds(40)) == 0, self.log()[-4000:]

    def restart(self):
        self.leave()
        return self.start()

    def calls(self):
        """As tallyctl status has them; None before the state process answers."""
        return json.loads(self.ctl("--json", "status", check=False).stdout or "{}").get("calls")

    def old_workers(self, calls):
        """Waits until they have so many calls."""
        def named():
            said = self.calls()
            return said and sum(worker["calls"] for worker in said["old_workers"]) == calls and [said["old_workers"]]
        return eventually(named, 20, f"old workers have {calls} calls")[0]


class Talker(Caller):
    """A caller who talks until ask() or finish()."""

    def __init__(self, node, path="talk"):
        super().__init__(node, path, limit=30)
        self.expect("EXEC .*")
        self.asked = False

    def ask(self):
        if not self.asked:
            self.reply()
        self.asked = True

    def finish(self):
        heard = Call()
        self.ask()
        with self:
            while (command := self.command()) is not None:
                heard.heard(command)
                self.reply(answer_of(command))
        return heard

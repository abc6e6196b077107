"""A real Asterisk for the benchmark, with one AMI client that receives all events, as FreePBX has. Requires root, and
the chroot that tests/asterisk/rig.sh installs."""

import contextlib
import glob
import os
import re
import select
import shutil
import socket
import time
from collections.abc import Iterator
from pathlib import Path

from processes import Failed, cpu_seconds
from rivals import new_folder
from support.asterisk.one_asterisk import RIG
from support.harness import BIN, BUILD, ROOT, free_port, run

CHROOT = os.environ.get("ASTERISK_DIR") or os.path.join(BUILD, "asterisk")
# The cheapest kind of channel. Port 9 would make it look like a watcher.
CHANNEL = "MulticastRTP/basic/127.0.0.1:10//c(ulaw)"
MODULES = "app_userevent res_odbc_transaction res_odbc func_odbc".split()


def missing() -> str | None:
    """Return why there is no Asterisk, or None."""
    if os.geteuid() != 0:
        return "Asterisk's chroot needs root"
    if not os.path.exists(os.path.join(CHROOT, "complete")):
        return f"there is no Asterisk: run `bash tests/asterisk/rig.sh install {CHROOT}`"
    return None


def include_path(programs: str, name: str) -> Path:
    """Return an include file of the source tree in which `programs` were built."""
    tree = Path(ROOT) if programs == BIN else Path(os.path.realpath(programs)).parents[1]
    return tree / "deploy" / "asterisk" / name


def odbc_driver() -> str | None:
    """Return the path of PostgreSQL's ODBC driver within the chroot."""
    return next(("/" + path for path in glob.glob("usr/lib/*/odbc/psqlodbcw.so", root_dir=CHROOT)), None)


class Asterisk:
    def __init__(self, folder: Path, pid: int, ami: socket.socket) -> None:
        self._folder, self._pid, self._ami, self._received = folder, pid, ami, b""
        self.send("Login", Username="rig", Secret="rig")
        self.read_until(b"Authentication accepted")

    def send(self, action: str, **fields: object) -> None:
        lines = "".join(f"{name}: {value}\r\n" for name, value in {"Action": action, **fields}.items())
        self._ami.sendall(f"{lines}\r\n".encode())

    def read_until(self, marker: bytes) -> bytes:
        """Return what precedes the next `marker`. Parsing each event would take CPU time from the measurement."""
        while marker not in self._received:
            if not (data := self._ami.recv(1 << 20)):
                raise Failed("Asterisk has ended")
            self._received = self._received[-4096:] + data
        before, _, self._received = self._received.partition(marker)
        return before

    def discard_events(self, seconds: float) -> None:
        """Wait, and keep reading, because Asterisk disconnects a client that does not."""
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            if select.select([self._ami], [], [], left)[0] and not self._ami.recv(1 << 20):
                raise Failed("Asterisk has ended")

    def use(self, dialplan: str) -> None:
        (self._folder / "etc" / "extensions.conf").write_text(dialplan, encoding="utf-8")
        self.send("Command", Command="dialplan reload")
        self.read_until(b"Dialplan reloaded")

    def originate(self, extension: str) -> None:
        """Start a call in the context [bench]."""
        self.send("Originate", Channel=CHANNEL, Context="bench", Exten=extension, Priority=1, Async="yes")

    def result(self) -> list[str]:
        """Return the words of the next UserEvent(Done,Result: WORDS)."""
        self.read_until(b"UserEvent: Done\r\nResult: ")
        return self.read_until(b"\r\n").decode().split()

    def cpu(self) -> float:
        return cpu_seconds([self._pid])

    def errors(self) -> str:
        log = (self._folder / "log" / "full").read_text(encoding="utf-8", errors="replace")
        return "\n".join(re.findall(r".*(?:ERROR|WARNING).*", log)[-5:])


@contextlib.contextmanager
def running_asterisk(**configs: str) -> Iterator[Asterisk]:
    """Run Asterisk without verbose logging. `configs` are further files NAME.conf; odbc.conf is its odbc.ini."""
    folder, port = Path(new_folder("asterisk")), free_port()
    modules = Path(ROOT, "tests", "asterisk", "conf", "modules.conf").read_text(encoding="utf-8")
    configs = {"cli": "", "logger": "[logfiles]\nfull => warning,error,verbose(0)\n",
               "modules": modules + "".join(f"load = {name}.so\n" for name in MODULES)} | configs
    for name, text in configs.items():
        (folder / f"{name}.conf").write_text(text, encoding="utf-8")
    rig = Path(CHROOT, "srv", f"rig-{port}")
    env = dict(os.environ, AMI_PORT=str(port), RIG_CONF=str(folder), ODBCINI=f"/srv/rig-{port}/etc/odbc.conf")
    try:
        run("bash", RIG, "start", CHROOT, env=env)
        with socket.create_connection(("127.0.0.1", port), timeout=60) as ami:
            ami.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            yield Asterisk(rig, int((rig / "pid").read_text(encoding="ascii")), ami)
    finally:
        run("bash", RIG, "stop", CHROOT, env=env)
        shutil.rmtree(rig, ignore_errors=True)

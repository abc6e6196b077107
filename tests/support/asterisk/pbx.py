"""Test fixture: a real Asterisk with a dialplan structured like FreePBX's, SIP calls through it, and one Tally node.

Requires root. FreePBX 17's dialplan runs on the Asterisk in ASTERISK_DIR. FreePBX 16's needs Macro(), and runs on the
Asterisk 16 in ASTERISK_16_DIR."""

import atexit
import contextlib
import glob
import itertools
import os
import re
import shutil
import signal
import socket
import socketserver
import struct
import tempfile
import threading
import time
from unittest import mock

from support.asterisk import sip
from support.asterisk.one_asterisk import RIG, doctor_findings
from support.harness import ROOT, TMP, ServerTest, alive, eventually, free_port, port_scope, run, seconds
from support.limit_callers import in_use
from support.owned_processes import Process

CONFIGS = os.path.join(ROOT, "tests", "asterisk")
BASE_INCLUDE, FREEPBX_INCLUDE = "extensions_tally.conf", "extensions_tally_freepbx.conf"
OVERRIDE_INCLUDE = "extensions_tally_freepbx_override.conf"
# FreePBX installs asterisk.conf with this option, which makes Wait() send audio.
FREEPBX_OPTIONS = "transmit_silence_during_record = yes\n"
# Without libc at link time, no symbol gets a version that the glibc of an older chroot lacks.
COMPILE = ("cc", "-O2", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Wconversion", "-Wshadow", "-Werror", "-shared", "-fPIC",
           "-nodefaultlibs")
_rtp_sequence, _sentinels = itertools.count(), itertools.count()


def read(*path):
    with open(os.path.join(*path), encoding="utf-8", errors="replace") as file:
        return file.read()


def write(folder, **files):
    for name, text in files.items():
        with open(os.path.join(folder, f"{name}.conf"), "w", encoding="utf-8") as file:
            file.write(text)


def send_silence(ami, channel, condition, what):
    """Sends RTP packets to the channel until the condition holds."""
    port = int(ami.get(channel, "CHANNEL(rtp,src)").split(":")[1])
    with socket.socket(type=socket.SOCK_DGRAM) as media:
        media.bind(("127.0.0.1", 0))

        def send_and_check():
            number = next(_rtp_sequence) % 65536
            media.sendto(struct.pack(">BBHII", 0x80, 0, number, 160 * number, 1) + b"\xff" * 160, ("127.0.0.1", port))
            return condition()
        eventually(send_and_check, 30, what)


class Manager:
    """An AMI connection. `events` holds all events and responses, as dicts."""

    def __init__(self, port):
        self.events, self._changed, self._ids = [], threading.Condition(), itertools.count()
        self._socket = socket.create_connection(("127.0.0.1", port))
        threading.Thread(target=self._read, daemon=True).start()
        self.action("Login", Username="rig", Secret="rig")
        threading.Thread(target=self._ping, daemon=True).start()

    def _ping(self):
        """Asterisk wakes a session's thread with a signal. If that arrives just before the thread blocks, the event
        stays queued until the next event or action."""
        with contextlib.suppress(OSError):
            while True:
                time.sleep(1)
                self.send("Ping")

    def _read(self):
        event = {}
        with contextlib.suppress(OSError), self._socket, self._socket.makefile(errors="replace") as lines:
            for line in lines:
                name, _, value = line.partition(":")
                if name.strip():
                    event[name] = event[name] + "\n" + value.strip() if name in event else value.strip()
                    continue
                with self._changed:
                    self.events.append(event)
                    self._changed.notify_all()
                event = {}

    def find(self, kind, start=0, **fields):
        return [event for event in self.events[start:]
                if event.get("Event") == kind and fields.items() <= event.items()]

    def wait(self, condition, what):
        """Like eventually(), for a condition that only an event can change."""
        with self._changed:
            value = self._changed.wait_for(condition, seconds(40))
        assert value, f"{what}: not within {seconds(40):g} s"
        return value

    def send(self, name, **fields):
        lines = [f"{key}: {value}\r\n" for key, value in {"Action": name, **fields}.items()]
        self._socket.sendall("".join([*lines, "\r\n"]).encode())

    def action(self, name, **fields):
        start, action_id = len(self.events), str(next(self._ids))
        self.send(name, ActionID=action_id, **fields)
        return self.wait(lambda: self.find(None, start, ActionID=action_id), f"the response to {name}")[0]

    def cli(self, command):
        return self.action("Command", Command=command).get("Output", "")

    def get(self, channel, variable):
        return self.action("Getvar", Channel=channel, Variable=variable).get("Value", "")


class RingGroupAgi(socketserver.StreamRequestHandler):
    """Stands in for FreePBX's own FastAGI server: reads an argument of the subroutine, and jumps to a label."""

    def ask(self, command):
        self.wfile.write(f"{command}\n".encode())
        return self.rfile.readline().decode()

    def handle(self):
        while self.rfile.readline().strip():
            pass
        self.ask("SET VARIABLE MEMBERS " + re.search(r"\((.*)\)", self.ask("GET VARIABLE ARG3"))[1])
        self.ask("SET PRIORITY ring")


class Pbx:
    """Asterisk, and the parties that it calls. Without `rtp_ports`, it gets 80 of its own.

    close() releases the ports that were reserved since it was created."""

    def __init__(self, release, options, rtp_ports=None):
        variable = "ASTERISK_16_DIR" if release == 16 else "ASTERISK_DIR"
        assert os.environ.get(variable), f"{variable} is not set: use `sh tests/run.sh --only asterisk`"
        os.makedirs(TMP, exist_ok=True)
        self.release, self.chroot, self.folder = release, os.environ[variable], tempfile.mkdtemp(prefix="pbx-", dir=TMP)
        self._reserved = contextlib.ExitStack()
        self._reserved.enter_context(port_scope())
        self.ami_port, self.sip_port = free_port(), free_port()
        self.rtp_ports = rtp_ports or range(first := free_port(80), first + 80)
        self.root = os.path.join(self.chroot, "srv", f"rig-{self.ami_port}")
        self.callees = sip.Sipp(os.path.join(self.folder, "callees"), sip.callee_scenario(self.sip_port))
        self.own_agi = socketserver.TCPServer(("127.0.0.1", 0), RingGroupAgi)
        threading.Thread(target=self.own_agi.serve_forever, daemon=True).start()
        for path in glob.glob(os.path.join(CONFIGS, "freepbx", "*.conf")):
            shutil.copy(path, self.folder)
        write(self.folder,
              asterisk=read(CONFIGS, "conf", "asterisk.conf") + FREEPBX_OPTIONS + options,
              modules=read(self.folder, "modules.conf") + ("load = app_macro.so\n" if release == 16 else ""),
              pjsip=read(self.folder, "pjsip.conf").replace("@SIP_PORT@", str(self.sip_port))
              .replace("@CALLEES_PORT@", str(self.callees.port)),
              extensions=self.expand(read(self.folder, "extensions.conf")), extensions_custom="", globals_custom="",
              extensions_override_freepbx="",
              rtp=f"[general]\nrtpstart = {self.rtp_ports[1]}\nrtpend = {self.rtp_ports[-2]}\nstrictrtp = no\n",
              pjproject="", cdr="[general]\nunanswered = yes\n", cdr_manager="[general]\nenabled = yes\n")
        self.pid = self.ami = None
        atexit.register(self.close)

    def accept_bursts(self):
        """Adds the setting of install.md, without which a busy Asterisk ignores new calls."""
        write(self.folder, pjsip=read(self.folder, "pjsip.conf") +
              "[global]\ntype = global\ntaskprocessor_overload_trigger = pjsip_only\n")

    def rig(self, verb):
        run("bash", RIG, verb, self.chroot, env=dict(os.environ, AMI_PORT=str(self.ami_port), RIG_CONF=self.folder))

    def start(self):
        self.rig("start")
        self.pid, self.ami = int(read(self.root, "pid")), Manager(self.ami_port)
        self.process = Process(self.pid)

    @contextlib.contextmanager
    def preloading(self, source, *options):
        """An Asterisk that starts meanwhile preloads a library, which is compiled from a source in tests/faults."""
        library = f"/srv/preload-{self.ami_port}.so"
        run(*COMPILE, *options, os.path.join(ROOT, "tests", "faults", source), "-lgcc", "-o", self.chroot + library)
        try:
            # The path exists only in the chroot, so the programs that enter it print a warning and run without it.
            with mock.patch.dict(os.environ, RIG_ENTER=f"env LD_PRELOAD={library}"):
                yield
        finally:
            os.remove(self.chroot + library)

    def kill(self):
        if self.pid and self.process.exists():
            self.process.kill()
            eventually(lambda: not alive(self.pid), 30, "Asterisk exits")
        self.pid = None

    @contextlib.contextmanager
    def killed_on_failure(self):
        """If a cleanup fails, the next test gets a new Asterisk instead of failing on the same stuck channel."""
        try:
            yield
        except Exception:
            self.kill()
            raise

    def close(self):
        atexit.unregister(self.close)
        self.kill()
        self.callees.close()
        self.own_agi.shutdown()
        self.own_agi.server_close()
        shutil.rmtree(self.root, ignore_errors=True)
        shutil.rmtree(self.folder, ignore_errors=True)
        self._reserved.close()

    def log(self):
        return read(self.root, "log", "full")

    def flush_log(self):
        """Returns the log once it has all messages so far. Asterisk writes it in a thread of its own."""
        mark = f"mark{len(self.ami.events)}-{len(self.log())}"
        self.ami.cli(f"dialplan set global LOG_MARK {mark}")
        eventually(lambda: mark in self.log(), 30, "the log is written")
        return self.log()

    def forget_reports(self):
        """Keeps the next test's first call from resending the reports that a cleanup has hung up."""
        self.ami.cli("database deltree tally-reports")

    def module(self, verb, name):
        """Loads or unloads a module, and returns whether that succeeded."""
        return self.ami.action("ModuleLoad", LoadType=verb, Module=f"{name}.so")["Response"] == "Success"

    @contextlib.contextmanager
    def without_module(self, name):
        eventually(lambda: self.module("unload", name), 30, f"{name} is unloaded")
        try:
            yield
        finally:
            self.module("load", name)

    def expand(self, dialplan):
        call = r"Macro(\1,\2)" if self.release == 16 else r"Gosub(macro-\1,s,1(\2))"
        leave = "MacroExit()" if self.release == 16 else "Return()"
        dialplan = re.sub(r"(?m)^@(1[67])(.*\n)", lambda line: line[2] * (int(line[1]) == self.release), dialplan)
        return re.sub(r"(?m)\bCALL\(([\w-]+),?(.*)\)$", call, dialplan).replace("LEAVE()", leave)

    def use(self, node, custom, includes=(BASE_INCLUDE, FREEPBX_INCLUDE), **variables):
        """Writes extensions_custom.conf and globals_custom.conf, and reloads the dialplan. An include file is the name
        of a shipped one, or an absolute path."""
        shipped = "".join(read(ROOT, "deploy", "asterisk", name) for name in includes)
        variables = {"OWN_AGI_PORT": self.own_agi.server_address[1], "TALLY_TIMEOUT": 600} | variables
        write(os.path.join(self.root, "etc"),
              extensions_custom=f"{self.expand(custom)}\n{shipped.replace(':4573', f':{node.port}')}",
              globals_custom="".join(f"{name}={value}\n" for name, value in variables.items()))
        self.ami.cli("dialplan reload")

    def channels(self):
        """Returns the names of the channels that exist, according to the events so far."""
        ended = {event["Uniqueid"] for event in self.ami.find("Hangup")}
        return {event["Channel"] for event in self.ami.find("Newchannel") if event["Uniqueid"] not in ended}

    def flush_events(self):
        """Waits for all events and call records so far, which can arrive later than a SIP message or an AMI response.
        Asterisk posts each kind in order, so they precede those of a new call."""
        sentinel, start = f"sentinel{next(_sentinels)}", len(self.ami.events)
        self.ami.action("Originate", Channel="Local/s@sentinel", Application="NoOp", ChannelId=sentinel, Async="yes")
        self.ami.wait(lambda: self.ami.find("Cdr", start, UniqueID=sentinel) and
                      self.ami.find("Hangup", start, Uniqueid=sentinel), "the sentinel's record and hangup")

    def flush_records(self, start):
        """Returns the call records since event `start`."""
        self.flush_events()
        return [record for record in self.ami.find("Cdr", start) if "sentinel" not in record["Channel"]]


class Leg:
    """A called party that is ringing."""

    def __init__(self, call, channel):
        self.call, self.channel, self.sipp = call, channel, call.pbx.callees
        self.call_id = call.ami.get(channel, "CHANNEL(pjsip,call-id)")
        self.sipp.wait_logged(self.call_id, "ringing")

    def answer(self):
        self.sipp.command(self.call_id, sip.ANSWER)
        self.sipp.wait_logged(self.call_id, "answered")
        self.call.ami.wait(lambda: self.call.events("BridgeEnter") and
                           self.call.ami.find("BridgeEnter", self.call.start, Channel=self.channel), "the bridge")
        assert self.call.status() == 200

    def reject(self):
        """Responds with 503."""
        self.sipp.command(self.call_id, sip.REJECT)

    def hang_up(self):
        """Sends BYE, or responds with 486 while ringing."""
        self.sipp.command(self.call_id, sip.HANG_UP)


class Call:
    """An incoming SIP call."""

    _serials = itertools.count(1)

    def __init__(self, pbx, folder, endpoint, caller_id, number):
        self.pbx, self.ami, self.id, self.legs = pbx, pbx.ami, f"call{next(self._serials)}", []
        self.start = len(self.ami.events)
        self.sipp = sip.Sipp(os.path.join(folder, self.id), sip.caller_scenario(endpoint, caller_id, number),
                             "-m", "1", "-r", "100", "-cid_str", self.id, f"127.0.0.1:{pbx.sip_port}")
        first = self.ami.wait(lambda: [event for event in self.ami.find("Newchannel", self.start, Exten=number)
                                       if event["Channel"].startswith(f"PJSIP/{endpoint}-")], f"{number} is called")[0]
        self.channel, self.unique_id = first["Channel"], first["Uniqueid"]

    def events(self, kind, **fields):
        return self.ami.find(kind, self.start, Uniqueid=self.unique_id, **fields)

    def seen(self):
        return [event["What"] for event in self.events("UserEvent")]

    def reaches(self, prefix):
        return self.ami.wait(lambda: [what for what in self.seen() if what.startswith(prefix)], prefix)[0]

    def statuses(self):
        return [event["Value"] for event in self.events("VarSet", Variable="TALLY_STATUS") if event["Value"]]

    def sounds(self):
        return re.findall(rf"<{re.escape(self.channel)}> Playing '([^'.]*)", self.pbx.flush_log())

    def status(self):
        """Returns the final response to the INVITE. After a failure, it also waits for the call's last event."""
        status = int(self.sipp.wait_logged(self.id, "status").split()[1])
        if status != 200:
            self.ends()
        return status

    def dialled(self):
        """Returns the PJSIP channels that were dialled for this call, also through Local channels."""
        return [event["DestChannel"] for event in self.ami.find("DialBegin", self.start, Linkedid=self.unique_id)
                if event["DestChannel"].startswith("PJSIP/")]

    def rings(self, endpoint):
        """Asserts that the next party to be dialled is `endpoint`, and returns it."""
        self.ami.wait(lambda: self.dialled()[len(self.legs):] or self.events("Hangup"), f"{endpoint} rings")
        channel = "".join(self.dialled()[len(self.legs):][:1])
        assert channel.startswith(f"PJSIP/{endpoint}-"), f"expected {endpoint}, got '{channel}' after {self.seen()}"
        self.legs.append(Leg(self, channel))
        return self.legs[-1]

    def talks_to(self, endpoint):
        self.rings(endpoint).answer()
        return self

    def press(self, keys):
        """Also sends silence, because Asterisk processes a queued key only when the next frame arrives."""
        assert self.status() == 200

        def arrived():
            return self.sipp.logged(self.id).count("key") >= count and len(self.events("DTMFEnd")) >= count
        for count, key in enumerate(keys, 1):
            self.sipp.command(self.id, sip.PRESS_KEY, key)
            send_silence(self.ami, self.channel, arrived, f"key {key} arrives")

    def transfer(self, number, replaces=None):
        """A blind transfer, or an attended one if `replaces` is a second call of this phone."""
        target = f"sip:{number}@127.0.0.1:{self.pbx.sip_port}"
        if replaces:
            tag = self.ami.get(replaces.channel, "CHANNEL(pjsip,local_tag)").split("=")[-1]
            target += f"?Replaces={replaces.id}%3Bto-tag%3D{tag}%3Bfrom-tag%3Dcaller"
        self.sipp.command(self.id, sip.TRANSFER, f"<{target}>")
        kind = "AttendedTransfer" if replaces else "BlindTransfer"
        self.ami.wait(lambda: self.ami.find(kind, self.start, Result="Success"), "the transfer succeeds")
        return self.ends()

    def hang_up(self):
        assert self.status() == 200
        self.sipp.command(self.id, sip.HANG_UP)
        return self.ends()

    def ends(self):
        self.ami.wait(lambda: self.events("Hangup"), "the caller's channel ends")
        return self

    def end_dialog(self):
        """Stops the phone after a BYE from either side. Without one, Asterisk would keep its RTP port for a minute."""
        eventually(lambda: {"bye", "hung up"} & set(self.sipp.logged(self.id)) or
                   self.sipp.command(self.id, sip.HANG_UP), 30, "the dialog ends")
        self.sipp.close()

    def gets_bye(self):
        self.sipp.wait_logged(self.id, "bye")


class PbxTest(ServerTest):
    """The tests of a class share one Asterisk. Each test has its own node."""

    release = 17
    options = ""  # Further lines for [options] of asterisk.conf

    @classmethod
    def setUpClass(cls):
        cls.pbx = Pbx(cls.release, cls.options)
        cls.addClassCleanup(cls.pbx.close)

    def setUp(self):
        super().setUp()
        if not self.pbx.pid or not alive(self.pbx.pid):
            self.pbx.start()
        self.ami, self.log_start = self.pbx.ami, len(self.pbx.log())
        self.node_ = self.node(scripts="", workers=1).start()
        self.addCleanup(self.hang_up_everything)

    def hang_up_everything(self):
        if self.pbx.pid and alive(self.pbx.pid):
            with self.pbx.killed_on_failure():
                while channels := self.pbx.channels():
                    self.ami.cli("channel request hangup all")
                    self.ami.wait(lambda: not channels & self.pbx.channels(), f"{channels} end")
                self.pbx.forget_reports()
            self.ami.events.clear()

    def node_logs(self):
        return f"{super().node_logs()}--- Asterisk\n{self.pbx.log()[self.log_start:][-12000:]}"

    def use(self, custom="", includes=(BASE_INCLUDE, FREEPBX_INCLUDE), **variables):
        self.pbx.use(self.node_, custom, includes, **variables)

    def call(self, number, caller_id="200", endpoint="phone"):
        call = Call(self.pbx, self.folder, endpoint, caller_id, number)
        self.addCleanup(call.sipp.close)
        return call

    def call_in(self, number, caller_id="030123456"):
        return self.call(number, caller_id, "carrier")

    def doctor(self, check):
        return doctor_findings(self.node_, self.folder, self.pbx.chroot, self.pbx.ami_port, check)

    def freeze_node(self):
        self.node_.signal_all(signal.SIGSTOP)

    def expect_slots(self, **expected):
        """Waits until exactly these slots are in use."""
        def matches():
            if {name: used for name, used in in_use(self.node_).items() if used} == expected:
                return True
            time.sleep(0.15)  # Each poll starts a process.
            return False
        eventually(matches, 20, f"the slots in use are {expected}")

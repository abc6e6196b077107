"""An Asterisk with Tally's include file, as far as `limit`, `free` and the watcher can tell. It has channels and
variables, expands the dialplan functions that Tally uses, and runs the context tally-watch in a thread."""

import itertools
import re
import shlex
import socket
import threading
import time

from support.harness import Caller

COMMAND_MAX = 2047  # bytes that Asterisk 16 reads as one command
_unique_ids = itertools.count(1)


class Channel:
    def __init__(self, name, unique_id=None, **variables):
        self.name, self.unique_id = name, unique_id or f"1700000000.{next(_unique_ids)}"
        self.variables = variables
        self.gosub = None  # the connection in whose GOSUB the call runs

    @property
    def status(self):
        return self.variables.get("TALLY_STATUS")


class ScriptedAsterisk:
    def __init__(self, node):
        self.node, self.globals, self.channels = node, {"TALLY_WATCHER": "yes"}, {}
        self.commands, self.connections = [], set()
        self.watchers = []  # a thread for each Originate
        self.watcher_channels = {}
        self.originates = True  # if False, Originate succeeds, but its channel never connects
        self.watcher_node = node  # where watchers arrive, which a load balancer may change
        self.rounds = 0  # lookups by watchers
        self.killed = False
        self.lock = threading.Lock()

    def call(self, *args, name=None, **channel):
        """Create a channel that runs AGI(limit,ARGS)."""
        new = Channel(name or f"PJSIP/phone-{next(_unique_ids):08x}", **channel)
        self.channels[new.name] = new
        self.agi(new, "limit", *args)
        return new

    def hang_up(self, channel):
        del self.channels[channel.name]
        if channel.gosub:
            channel.gosub.close()

    def kill(self):
        self.killed = True
        for caller in list(self.connections):
            try:
                caller.sock.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass  # It has just been closed.

    def running_watchers(self):
        return sum(thread.is_alive() for thread in self.watchers)

    def agi(self, channel, path, *args):
        """Run AGI() until the node closes the connection or sends GOSUB."""
        node = self.watcher_node if path.startswith("@watch") else self.node
        caller = Caller(node, path, args, 60, {"agi_channel": channel.name, "agi_uniqueid": channel.unique_id,
                                               "agi_type": channel.name.partition("/")[0]})
        self.connections.add(caller)
        try:
            while not self.killed and (command := caller.command()) is not None:
                self.commands.append(command)
                if command.startswith("GOSUB "):
                    channel.gosub = caller
                    return
                with self.lock:
                    response = self._run(channel, shlex.split(command)) if len(command) < COMMAND_MAX else "510 Invalid"
                caller.reply(response)
        finally:
            if channel.gosub is not caller:
                self.connections.discard(caller)
                caller.close()

    def _run(self, channel, words):
        if words[:3] == ["GET", "FULL", "VARIABLE"]:
            self.rounds += channel.name in self.watcher_channels and "IMPORT(" in words[3]
            return f"200 result=1 ({self._expand(channel, words[3])})"
        if words[:2] == ["GET", "VARIABLE"]:
            return f"200 result=1 ({channel.variables[words[2]]})" if words[2] in channel.variables else "200 result=0"
        if words[:2] == ["SET", "VARIABLE"]:
            self._set(channel, *words[2:])
        elif words[:2] == ["EXEC", "Originate"]:
            channel.variables["ORIGINATE_STATUS"] = "SUCCESS"
            path = re.search(rf"B\(tally-watch\^s\^1\({re.escape(self.node.url())}(.*?)\)\)", words[2])[1]
            channel_type = words[2].partition("/")[0]
            self.watchers.append(threading.Thread(target=self._watch, args=(channel_type, path), daemon=True))
            self.watchers[-1].start()
        return "200 result=1"

    def _watch(self, channel_type, path):
        channel = Channel(f"{channel_type}/127.0.0.1:9-{next(_unique_ids):#x}")
        self.watcher_channels[channel.name] = channel
        while self.originates and not self.killed and not channel.status:
            try:
                self.agi(channel, path)
            except OSError:
                pass  # The context connects again.
            time.sleep(0.05)
        del self.watcher_channels[channel.name]

    def _set(self, channel, name, value):
        inner = re.fullmatch(r"GLOBAL\((.*)\)", name)
        (self.globals if inner else channel.variables)[inner[1] if inner else name] = value
        return value

    def _expand(self, channel, text):
        while innermost := re.search(r"\$\{([^${}]*)\}", text):
            text = text[:innermost.start()] + self._evaluate(channel, innermost[1]) + text[innermost.end():]
        return text

    def _evaluate(self, channel, expression):
        function, _, argument = expression.removesuffix(")").partition("(")
        if function == "CHANNELS":
            return " ".join(name for name in list(self.watcher_channels) if re.search(argument, name))
        if function == "IMPORT":
            name, variable = argument.split(",")
            if variable != "UNIQUEID":
                return self.watcher_channels.get(name, Channel(name)).variables.get(variable, "")
            found = self.channels.get(name) or next(
                (other for other in list(self.channels.values()) if other.unique_id == name), None)
            return found.unique_id if found else ""
        if function == "ISNULL":
            return str(int(not argument))
        if function == "IF":
            return argument[2:].split(":")[argument[0] == "0"]
        if function == "SET":
            return self._set(channel, *argument.split("=", 1))
        known = self.globals | {"PRIORITY": "1", "CONTEXT": "default", "EXTEN": "700"} | channel.variables
        return known.get(expression, "")

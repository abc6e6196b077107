"""Simulates many unreliable callers in one event loop: some respond late or never, some hang up mid-call, and some send
the AGI environment in pieces. Each call uses several counters and records the number it got for each.

The seed determines the callers' random choices, but not the timing of Tally's processes."""

import asyncio
import collections
import random
import re

from support.harness import answer_of, environment

# Each call increments two counters and reads a third. It reports each number together with its counter's name.
SCRIPT = """
[script crowd]
step = verbose hello
step = count ${arg1}
step = set-variable COUNTED "${arg1} ${number}"
step = count ${arg2}
step = set-variable COUNTED "${arg2} ${number}"
step = get ${arg3}
step = set-variable READ "${arg3} ${number}"
"""


class Crowd:
    """Runs `most` concurrent callers, which pick their counters from the names in `counters`."""

    def __init__(self, node, counters, seed, most=100):
        self.node, self.counters, self.most = node, counters, most
        self.random = random.Random(seed)
        self.calls = collections.Counter()  # outcome -> number of calls
        self.asked = collections.Counter()  # counter -> number of calls that may have incremented it
        self.counted = collections.defaultdict(list)  # counter -> numbers returned by `count`
        self.read = collections.defaultdict(list)  # counter -> numbers returned by `get`

    def call(self, duration):
        """Place calls for `duration` seconds, and return once the last call has ended."""
        asyncio.run(self._run_callers(duration))

    async def _run_callers(self, duration):
        end = asyncio.get_running_loop().time() + duration
        await asyncio.gather(*(self._call_loop(end) for _ in range(self.most)))

    async def _call_loop(self, end):
        clock = asyncio.get_running_loop().time
        while clock() < end:
            await asyncio.sleep(self.random.uniform(0, 0.5))  # pause between calls
            try:
                self.calls[await asyncio.wait_for(self._call(), 60)] += 1
            except ConnectionError:
                self.calls["broken off"] += 1

    async def _call(self):
        reader, writer = await asyncio.open_connection("127.0.0.1", self.node.port)
        counters = self.random.sample(self.counters, 3)
        try:
            await self._send_environment(writer, environment(self.node, "crowd", counters).encode())
            self.asked.update(counters[:2])
            return await self._serve_commands(reader, writer)
        finally:
            if self.random.random() < 0.3:
                writer.transport.abort()  # Close abruptly, as if the connection were reset.
            writer.close()

    async def _send_environment(self, writer, text):
        if self.random.random() < 0.1:
            middle = self.random.randrange(len(text))
            writer.write(text[:middle])
            await asyncio.sleep(self.random.uniform(0, 1.2))  # may exceed greeting-time, which is 1 s
            text = text[middle:]
        writer.write(text)

    async def _serve_commands(self, reader, writer):
        while line := (await reader.readline()).decode():
            self._record_number(line)
            roll = self.random.random()
            if roll < 0.03:
                return "hung up at once"
            if roll < 0.06:
                writer.write(b"HANGUP\n")
                await asyncio.sleep(self.random.uniform(0, 0.2))
                return "hung up as Asterisk says it"
            if roll < 0.16:
                await asyncio.sleep(self.random.uniform(0, 2.5))  # may exceed command-time, which is 1 or 2 s
            if roll < 0.17:
                continue  # Never respond, so that tallyd times the call out.
            writer.write((answer_of(line) + "\n").encode())
        return "closed by tallyd"

    def _record_number(self, line):
        found = re.match(r'SET VARIABLE (COUNTED|READ) "(\S+) (\d+)"$', line)
        if found:
            kind, counter, number = found.groups()
            (self.counted if kind == "COUNTED" else self.read)[counter].append(int(number))

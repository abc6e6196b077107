"""Votes: whoever calls counts once, at whatever nodes, whatever is killed meanwhile.

A long run has 100,000 callers: run.py with TALLY_LONG=1 test_votes. It takes some ten minutes.
"""

import asyncio
import itertools
import json
import random
import re
import threading
import unittest

from cluster import Cluster
from harness import LONG, SLOW, answer_of, call, environment, eventually
from api_client import Program

PEOPLE = 100000 if LONG else 1000
OTHERS = 1000000 if LONG else 5000  # counts of other counters
AT_ONCE = 60
SONGS = [f"song-{i}" for i in range(1, 6)]


class Voter:
    """Calls until he hears a number, and then once more. He thinks that he can vote for another song."""

    def __init__(self, nodes, number, chance):
        self.nodes, self.number, self.chance = nodes, number, chance

    async def vote(self):
        song = self.chance.choice(SONGS)
        while True:
            node = self.chance.choice(self.nodes)
            try:
                heard = await asyncio.wait_for(self._call(node, song), 60 * SLOW)
            except (OSError, asyncio.TimeoutError):
                heard = {}
            if heard.get("TALLY_NUMBER"):
                return
            await asyncio.sleep(0.1)  # until he calls again

    async def _call(self, node, song):
        reader, writer = await asyncio.open_connection("127.0.0.1", node.port)
        words = [song, f"once=+49 30 {self.number:07}", "vote=final"]
        heard = {}
        try:
            writer.write(environment(node, "count", words).encode())
            while line := (await reader.readline()).decode():
                found = re.match(r'SET VARIABLE (\w+) "?([^"\n]*)"?$', line)
                if found:
                    heard[found[1]] = found[2]
                writer.write((answer_of(line) + "\n").encode())
        finally:
            writer.close()
        return heard


class Votes(Cluster):
    def everybody_votes(self, nodes, seed):
        callers = iter(range(PEOPLE))

        async def line(chance):
            for number in callers:
                voter = Voter(nodes, number, chance)
                await voter.vote()
                await voter.vote()

        async def lines():
            await asyncio.gather(*(line(random.Random(f"{seed}-{i}")) for i in range(AT_ONCE)))

        asyncio.run(lines())

    def kill_while(self, nodes, thread, chance):
        """Every few seconds one of them is killed, and started again. They end with the thread that started them, so
        this is the one of the test."""
        kills = 0
        while thread.is_alive():
            thread.join(chance.uniform(0.5, 5 if LONG else 1) * SLOW)
            node = chance.choice(nodes)
            node.kill()
            node.launch()
            node.wait_serving(60)
            kills += 1
        return kills

    def votes(self, node):
        lines = node.ctl("--json", "counters", "song-*").stdout.splitlines()
        return sum(json.loads(line)["total"] for line in lines)

    def count_others(self, node):
        with Program(f"{node.state}/ipc/control") as program:
            for start in range(0, OTHERS, 500):
                for i in range(start, min(start + 500, OTHERS)):
                    program.begin({"do": "count", "counter": f"other-{i % 100}", "id": str(i)})
                for _ in range(start, min(start + 500, OTHERS)):
                    program.answer()

    def test_before_the_nodes_have_met_a_vote_is_refused_and_the_reason_names_that(self):
        alone, absent = self.cluster(2, start=False, more="join-wait = 100ms")
        alone.launch()
        self.wait_counting(alone)
        heard = call(alone, "count", ["song-1", "once=55"]).variables
        self.assertEqual(heard["TALLY_STATUS"], "UNAVAILABLE")
        self.assertIn("it has not met all nodes of its cluster yet", heard["TALLY_ERROR"])
        absent.launch()
        self.wait_counting(absent)
        eventually(lambda: call(alone, "count", ["song-1", "once=55"]).variables["TALLY_NUMBER"] == "1", 20,
                   "the vote is counted once they have met")

    def test_who_votes_twice_counts_once_while_nodes_are_killed_and_nobody_is_forgotten(self):
        nodes = self.cluster()
        seed = random.randrange(10**6)
        voters = threading.Thread(target=self.everybody_votes, args=(nodes, seed))
        voters.start()
        self.assertGreater(self.kill_while(nodes, voters, random.Random(seed)), 0)
        self.assertSame(nodes, 120)
        for node in nodes:
            self.assertEqual(self.votes(node), PEOPLE, f"{node.name}, seed {seed}")
        self.count_others(nodes[0])
        for node in nodes:
            node.kill()
        for node in nodes:
            node.launch()
        for node in nodes:
            self.wait_counting(node, 60)
        for node, number in itertools.product(nodes, random.Random(seed).sample(range(PEOPLE), 100)):
            heard = call(node, "count", ["song-9", f"once=+49 30 {number:07}", "vote=final"]).variables
            self.assertEqual(heard["TALLY_REPEAT"], "1", f"{number} at {node.name}, seed {seed}")
        self.assertEqual({self.votes(node) for node in nodes}, {PEOPLE})


if __name__ == "__main__":
    unittest.main()

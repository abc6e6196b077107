"""Plays an Asterisk whose callers talk to somebody between two counts, and tells what each of them heard.

  long_calls.py NAME FROM hold CALLS SECONDS   CALLS callers talk until standard input ends, and end within SECONDS then
  long_calls.py NAME FROM come RATE SECONDS    RATE callers come each second until then; each talks up to SECONDS

They call script `talk` of SCRIPT at 127.0.0.1:4573, from address FROM. NAME begins their unique ids. The first line of
output says that all talk, or that the first has come. The second one is a JSON list of the calls.
"""

import asyncio
import json
import random
import subprocess
import sys
import time

SCRIPT = """
[script talk]
step = answer
step = count begun tag=${uniqueid}
step = set-variable begun "${number} ${status}"
step = exec Dial "PJSIP/7"
step = count ended tag=${uniqueid}
step = set-variable ended "${number} ${status}"
step = hangup
"""
AT_ONCE = 200  # callers that are on their way to the talk: fewer than a socket's queue holds


class Talkers:
    """This program, in the network of a machine."""

    def __init__(self, machine, *words, preexec_fn):
        self.process = subprocess.Popen(
            ["nsenter", "--target", str(machine.pid), "--net", "--", sys.executable, "-B", __file__, *map(str, words)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, preexec_fn=preexec_fn)
        assert self.process.stdout.readline() == "begun\n"

    def release(self):
        self.process.stdin.close()

    def calls(self):
        """Once all have ended. Each has "id", "came" (time.monotonic()), and if it got so far, "begun" and "ended":
        [number, status], and "waits": seconds for each of the two. "error" tells why a connection failed."""
        self.release()
        return json.loads(self.process.stdout.readline())

    def close(self):
        self.process.kill()
        self.process.wait()
        self.release()
        self.process.stdout.close()


async def play(source, uniqueid, talk):
    call = {"id": uniqueid, "came": time.monotonic(), "waits": []}
    since = call["came"]
    try:
        reader, writer = await asyncio.open_connection("127.0.0.1", 4573, local_addr=(source, 0))
        writer.write(f"agi_network: yes\nagi_network_script: talk\nagi_request: agi://127.0.0.1/talk\n"
                     f"agi_channel: PJSIP/{uniqueid}\nagi_uniqueid: {uniqueid}\nagi_callerid: 100\n\n".encode())
        while words := (await reader.readline()).decode().replace('"', " ").split():
            if words[0] == "EXEC":
                await talk()
                since = time.monotonic()
            elif words[0] == "SET" and words[2] in ("begun", "ended"):
                call[words[2]] = words[3:]
                call["waits"].append(time.monotonic() - since)
            writer.write(b"200 result=1\n" if words[0] in ("SET", "HANGUP") else b"200 result=0\n")
        writer.close()
    except OSError as error:
        call["error"] = str(error)
    return call


async def hold(name, source, count, seconds, released):
    tasks = []
    for first in range(0, count, AT_ONCE):
        arrivals = []
        for number in range(first, min(first + AT_ONCE, count)):
            arrived = asyncio.Event()

            async def talk(arrived=arrived, delay=seconds * number / count):
                arrived.set()
                await released.wait()
                await asyncio.sleep(delay)
            tasks.append(asyncio.create_task(play(source, f"{name}.{number}", talk)))
            tasks[-1].add_done_callback(lambda _, arrived=arrived: arrived.set())
            arrivals.append(arrived)
        for arrived in arrivals:
            await arrived.wait()
    print("begun", flush=True)
    return tasks


async def come(name, source, rate, seconds, released):
    tasks = []
    print("begun", flush=True)
    while not released.is_set():
        tasks.append(asyncio.create_task(
            play(source, f"{name}.{len(tasks)}", lambda: asyncio.sleep(random.uniform(0, seconds)))))
        await asyncio.sleep(1 / rate)
    return tasks


async def main(name, source, how, number, seconds):
    released, loop = asyncio.Event(), asyncio.get_running_loop()
    loop.add_reader(sys.stdin, lambda: (loop.remove_reader(sys.stdin), released.set()))
    crowd = {"hold": hold, "come": come}[how]
    tasks = await crowd(name, source, int(number), float(seconds), released)
    await released.wait()
    # A call that hangs fails the test, and does not keep it waiting.
    print(json.dumps(await asyncio.wait_for(asyncio.gather(*tasks), float(seconds) + 120)))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))

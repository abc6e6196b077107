"""Simulates an Asterisk with long calls: each call is counted, stays in Dial() for a while, and is counted again.

  long_call_generator.py NAME FROM hold CALLS SECONDS   hold CALLS calls until EOF on stdin, then end them over SECONDS
  long_call_generator.py NAME FROM come RATE SECONDS    start RATE calls per second until EOF; each lasts up to SECONDS

The calls run the script `talk` (see SCRIPT) at 127.0.0.1:4573, from source address FROM. NAME is the prefix of their
unique ids. The first output line, "begun", means that all calls are in Dial() (hold) or that calls are starting (come).
The second line is a JSON list with the result of each call."""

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
SETUP_BATCH = 200  # calls being set up at once; must be less than the listen backlog


class CallGenerator:
    """Runs this file as a subprocess in a machine's network namespace."""

    def __init__(self, machine, *args, preexec_fn):
        self.process = subprocess.Popen(
            ["nsenter", "--target", str(machine.pid), "--net", "--", sys.executable, "-B", __file__, *map(str, args)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, preexec_fn=preexec_fn)
        assert self.process.stdout.readline() == "begun\n"

    def release(self):
        self.process.stdin.close()

    def calls(self):
        """Release the calls, wait for them to end, and return one dict per call:
          "id"               the unique id
          "came"             the start time, from time.monotonic()
          "begun", "ended"   [number, status] of the first and the second count, if the call got that far
          "waits"            the latency of each of those counts, in seconds
          "error"            the reason, if the connection failed"""
        self.release()
        return json.loads(self.process.stdout.readline())

    def close(self):
        self.process.kill()
        self.process.wait()
        self.release()
        self.process.stdout.close()


async def simulate_call(source, uniqueid, talk):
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
    for first in range(0, count, SETUP_BATCH):
        arrivals = []
        for number in range(first, min(first + SETUP_BATCH, count)):
            arrived = asyncio.Event()

            async def talk(arrived=arrived, delay=seconds * number / count):
                arrived.set()
                await released.wait()
                await asyncio.sleep(delay)
            tasks.append(asyncio.create_task(simulate_call(source, f"{name}.{number}", talk)))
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
            simulate_call(source, f"{name}.{len(tasks)}", lambda: asyncio.sleep(random.uniform(0, seconds)))))
        await asyncio.sleep(1 / rate)
    return tasks


async def main(name, source, mode, number, seconds):
    released, loop = asyncio.Event(), asyncio.get_running_loop()
    loop.add_reader(sys.stdin, lambda: (loop.remove_reader(sys.stdin), released.set()))
    generator = {"hold": hold, "come": come}[mode]
    tasks = await generator(name, source, int(number), float(seconds), released)
    await released.wait()
    # The timeout makes a stuck call fail the test instead of hanging it.
    print(json.dumps(await asyncio.wait_for(asyncio.gather(*tasks), float(seconds) + 120)))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))

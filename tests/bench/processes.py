"""Processes that the bench starts, and what they use. Every one ends with the bench."""

import contextlib
import ctypes
import json
import os
import re
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), os.pardir))
from support.harness import die_with_parent  # noqa: E402

LIBC = ctypes.CDLL(None)
LIMIT = 300  # seconds for a program that measures, beyond what it was told


class Failed(Exception):
    """A part of the bench cannot go on; the others can."""


def begin(*words, cwd=None):
    return subprocess.Popen([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, text=True, errors="replace", cwd=cwd,
                            preexec_fn=die_with_parent)


def text(process, codes=(0,)):
    """What it printed, once it has ended."""
    try:
        out, errors = process.communicate(timeout=LIMIT)
    except subprocess.TimeoutExpired:
        end(process)
        raise Failed(f"{process.args[0]} did not end within {LIMIT} s") from None
    if process.returncode not in codes:
        raise Failed(f"{' '.join(process.args)}: exit code {process.returncode}\n{out}{errors}")
    return out


def output(processes, codes=(0,)):
    """What each of these has printed, in JSON."""
    return [json.loads(text(process, codes)) for process in processes]


def end(process, number=signal.SIGKILL):
    with contextlib.suppress(ProcessLookupError):
        process.send_signal(number)
    process.wait()
    for stream in (process.stdout, process.stderr):
        if stream:
            stream.close()


@contextlib.contextmanager
def repeating(action, interval: float):
    """Call `action` in a thread, at least once, until the block ends. Its exception is raised after the block."""
    stop = threading.Event()

    def repeat() -> None:
        action()
        while not stop.wait(interval):
            action()

    with ThreadPoolExecutor() as pool:
        future = pool.submit(repeat)
        try:
            yield
        finally:
            stop.set()
    future.result()


def cpu_seconds(pids):
    """Return the CPU time that the processes have used, including that of threads that have exited."""
    used, clock = 0, ctypes.c_int()
    for pid in pids:
        if LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)) == 0:
            with contextlib.suppress(OSError):
                used += time.clock_gettime(clock.value)
    return used


def reset_peak_memory(pid: int) -> None:
    """Set VmHWM to the current resident size: see clear_refs in proc(5)."""
    with open(f"/proc/{pid}/clear_refs", "w", encoding="ascii") as file:
        file.write("5")


def resident_kib(pids):
    """Their resident memory; what they share counts once, where the kernel tells (Pss)."""
    total = 0
    for pid in pids:
        for name in ("smaps_rollup", "status"):
            try:
                with open(f"/proc/{pid}/{name}", encoding="ascii", errors="replace") as file:
                    total += int(re.search(r"^(?:Pss|VmRSS):\s+(\d+) kB", file.read(), re.M).group(1))
                break
            except (OSError, AttributeError):
                continue
    return total


def descriptors(pids):
    """How many they have open, in all."""
    total = 0
    for pid in pids:
        with contextlib.suppress(OSError):
            total += len(os.listdir(f"/proc/{pid}/fd"))
    return total

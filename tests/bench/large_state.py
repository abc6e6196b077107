"""Benchmark: the cost of importing, checkpointing, reloading and backing up many notes, beside Redis.

Memory at rest is the PSS of all of a server's processes. Peaks are compared with the RSS of the state process alone.
"""

import collections
import contextlib
import glob
import os
import tempfile

from figures import Series
from imports import expect_notes, number, peak_mib, run_tallyctl, write_list
from processes import LIMIT, Failed, end, repeating, reset_peak_memory, resident_kib
from rivals import Redis, Tally
from support.harness import eventually, memory_kib

SCAN_INTERVAL = 0.1  # seconds; a checkpoint stays on disk until two newer ones exist
# Each row has a measure, its label, its unit and its goal.
BESIDE_REDIS = (("import", "the server's CPU time to import", "s", "4.00 or less"),
                ("restart", "CPU time of a restart", "s", "1.50 or less"),
                ("rest", "memory at rest", "MiB", ""))
PEAKS = tuple((f"{step} peak", f"peak memory of a {step}", "MiB", "1.20 or less")
              for step in ("checkpoint", "restart", "backup"))
TRAFFIC = (("traffic", "checkpoints written during the import", "MiB", ""),)


def checkpoint_sizes(node: Tally) -> dict:
    """Return the size in MiB of each checkpoint on disk, by path."""
    sizes = {}
    for path in glob.glob(os.path.join(node.state, "log", "*.checkpoint")):
        with contextlib.suppress(FileNotFoundError):
            sizes[path] = os.path.getsize(path) / 2 ** 20
    return sizes


def import_notes(node: Tally, count: int) -> dict:
    path, written, cpu = write_list(node, count, False), {}, node.cpu()
    with repeating(lambda: written.update(checkpoint_sizes(node)), SCAN_INTERVAL):
        run_tallyctl(node, "notes", "dnc", "--import", path, "--yes")
        eventually(lambda: not node.status()["busy"], LIMIT, "the node has finished its checkpoint")
    return {"import": node.cpu() - cpu, "traffic": sum((written | checkpoint_sizes(node)).values()),
            "rest": resident_kib(node.processes()) / 1024, "state at rest": memory_kib(node.state_pid()) / 1024}


def checkpoint(node: Tally) -> dict:
    node.ctl("count", "calls")  # Without a change, the node would write no checkpoint.
    reset_peak_memory(node.state_pid())
    run_tallyctl(node, "checkpoint")
    return {"checkpoint peak": peak_mib([node.state_pid()]), "checkpoint size": max(checkpoint_sizes(node).values())}


def restart(node: Tally) -> dict:
    node.kill()
    offset = len(node.log())
    node.launch()
    node.wait_log("recovered", LIMIT, offset)
    node.wait_log("ready: serving FastAGI", LIMIT, offset)
    return {"restart": node.cpu(), "restart peak": peak_mib([node.state_pid()])}


def tally_round(programs: str, count: int) -> dict:
    with Tally(counters=2 * count, programs=programs) as node:
        used = import_notes(node, count) | checkpoint(node) | restart(node)
        expect_notes(node, count)
        used["backup peak"] = run_tallyctl(node, "backup", os.path.join(node.folder, "backup"))["peak memory"]
    return used


def await_rewrite(redis: Redis) -> None:
    eventually(lambda: redis.info("aof_rewrite_in_progress") == "0", LIMIT, "Redis has rewritten its append-only file")
    if redis.info("aof_last_bgrewrite_status") != "ok":
        raise Failed(f"Redis cannot rewrite its append-only file:\n{redis.said()}")


def redis_round(count: int) -> dict:
    with Redis() as redis, tempfile.TemporaryFile(dir=redis.folder) as commands:
        commands.writelines(f"*3\r\n$3\r\nSET\r\n${len(key)}\r\n{key}\r\n$4\r\nD000\r\n".encode()
                            for key in map(number, range(count)))
        commands.seek(0)
        cpu = redis.cpu()
        redis.command("--pipe", stdin=commands)
        await_rewrite(redis)
        used = {"import": redis.cpu() - cpu, "rest": resident_kib([redis.process.pid]) / 1024}
        redis.command("BGREWRITEAOF")
        await_rewrite(redis)
        end(redis.process)
        redis.start()
        used["restart"] = redis.cpu()
        if (stored := int(redis.command("DBSIZE"))) != count:
            raise Failed(f"Redis has {stored} keys instead of {count}")
    return used


def large_state(report, settings) -> None:
    count = settings.lines or (1000000 if settings.full else 5000)
    series = collections.defaultdict(Series)
    for index in range(settings.few_rounds):
        report.say(f"{count:,} notes, round {index + 1} of {settings.few_rounds}")
        results = {"Redis": redis_round(count)} if settings.redis else {}
        results |= {build: tally_round(programs, count) for build, programs in settings.builds}
        for server, used in results.items():
            for measure, value in used.items():
                series[server, measure].add(value)
    for rows, base, base_label in ((BESIDE_REDIS, None, "Redis"), (PEAKS, "state at rest", "at rest"),
                                   (TRAFFIC, "checkpoint size", "one checkpoint")):
        for measure, label, unit, goal in rows:
            what, own = f"{count:,} notes: {label}", series["own", measure]
            report.row("state", what, own, series[("own", base) if base else ("Redis", measure)], base_label, goal,
                       unit)
            if settings.baseline:
                report.row("state", what, own, series["baseline", measure], "other build", "", unit)

"""Benchmark for rolling quotas: the cost of a count on a busy key, and of a restart. The node's wall clock is set by
hand, so that the number of different expiry times does not depend on the machine's speed."""

from support.api_client import Program
from figures import Series
from processes import Failed
from rivals import Tally
from support.stopped_clock import StoppedClock

START, HOUR = 2_140_000_000, 3600
OUTSTANDING = 200
WINDOWS = 1000  # the most that a key has open, unless its duration exceeds 1,000 hours


def new_node() -> tuple[Tally, StoppedClock]:
    node = Tally()
    return node, StoppedClock(node, START)


def count(program: Program, numbers: range, duration: str, rolling: bool) -> int:
    """Send one count for each number at once, and return the total."""
    for number in numbers:
        program.begin({"do": "count", "counter": "bench", "of": "key", "id": f"count-{number}", "max": 10**9,
                       "for": duration, "rolling": rolling})
    responses = [program.answer()[1] for _ in numbers]
    if any(response.get("status") != "FINAL" for response in responses):
        raise Failed(f"a count of a quota is not FINAL: {responses}")
    return max(response["total"] for response in responses)


def cpu_per_count(counts: int, rolling: bool) -> float:
    """Return the node's CPU time for one count, in µs, on a key that has been counted in each of 1,000 hours."""
    node, clock = new_node()
    with node, Program(f"{node.state}/ipc/control") as program:
        for hour in range(WINDOWS):
            clock.set(START + hour * HOUR)
            count(program, range(hour, hour + 1), f"{WINDOWS}h", rolling)
        before, total = node.cpu(), 0
        for first in range(WINDOWS, WINDOWS + counts, OUTSTANDING):
            total = count(program, range(first, first + OUTSTANDING), f"{WINDOWS}h", rolling)
        if total != WINDOWS + counts:
            raise Failed(f"the total of a quota is {total} after {WINDOWS + counts} counts")
        return (node.cpu() - before) / counts * 1e6


def restart_cpu(records: int) -> float:
    """Return the CPU time of a start, in ms, from a checkpoint in which every count has its own expiry time."""
    node, clock = new_node()
    with node:
        with Program(f"{node.state}/ipc/control") as program:
            for second in range(records):
                clock.set(START + second)
                count(program, range(second, second + 1), "1s", True)
        node.ctl("checkpoint")
        node.stop()
        node.start()
        used = node.cpu()
        with Program(f"{node.state}/ipc/control") as program:
            if count(program, range(records - 1, records), "1s", True) != 1:
                raise Failed("a restart has lost the latest rolling count")
        return used * 1000


def rolling_quotas(report, settings) -> None:
    counts, records = (50000, 50000) if settings.full else (2000, 2000)
    rolling, fixed, long, short = Series(), Series(), Series(), Series()
    for number in range(settings.rounds):
        report.say(f"rolling quotas, round {number + 1} of {settings.rounds}")
        rolling.add(cpu_per_count(counts, True))
        fixed.add(cpu_per_count(counts, False))
        long.add(restart_cpu(records))
        short.add(restart_cpu(records // 10))
    report.row("quotas", f"rolling counts of one key with {WINDOWS:,} expiry times: CPU time for each", rolling, fixed,
               "fixed", "4 or less", "µs")
    report.row("quotas", f"loading {records:,} rolling counts from a checkpoint: CPU time of the start", long, short,
               "a tenth:", "12 or less", "ms")

"""What one request costs a real call: Asterisk's CPU time and the caller's wait, each less those of an empty call."""

import collections
import contextlib
import re
import statistics
from collections.abc import Callable, Iterator

import real_asterisk
from alternatives import POSTGRES_BIN, running_mock, running_postgres
from delay_proxy import DelayProxy
from figures import Report, Series
from processes import Failed
from real_asterisk import Asterisk, include_path, odbc_driver, running_asterisk
from rivals import Measured, new_folder
from support.harness import free_port
from support.http_api import ADMIN, api_settings, wait_serving

ROUND_TRIP_MS = 20
ROUTES = {"near": "on loopback", "far": f"at a {ROUND_TRIP_MS} ms round trip"}
# The machine's speed drifts, so a round alternates between all requests many times. By route: the number of these
# passes for each second of --seconds, and the calls per request in each.
PASSES = {"near": (6, 15), "far": (3, 1)}

# Each request has its dialplan line, and a pattern for "${TALLY_STATUS}${N}${night}" afterwards.
TALLY_REQUESTS = {
    "`count`": ("AGI(${TALLY}/count,a)", "FINAL"),
    "`recall`": ("AGI(${TALLY}/recall,night)", "FINALon"),
    "`count` through tally-request": ('Gosub(tally-request,s,1("count,a"))', "FINAL"),
    "tally-outbound": ("Gosub(tally-outbound,s,1(trunk=10000))", "FINAL"),
}
EMPTY, ODBC = "an empty call", "func_odbc with PostgreSQL"
OTHER_REQUESTS = {
    EMPTY: ("NoOp()", ""),
    "`DB()`": ("Set(N=${SET(DB(bench/a)=$[0${DB(bench/a)} + 1])})", r"\d+"),
    "`CURL()` to the HTTP API": ("Set(N=${CURL(${API}/v1/counters/a?format=text,{\"id\":\"${UNIQUEID}\"})})",
                                 r"\d+"),
    ODBC: ("Set(N=${ODBC_COUNT_${ROUTE}(a)})", r"\d+"),
    "mock server": ("AGI(${MOCK}/count,a)", "FINAL"),
    "mock server without results": ("AGI(${MOCK}/nothing,a)", ""),
}
REQUESTS = TALLY_REQUESTS | OTHER_REQUESTS
CPU_GOALS = {"`count`": "0.60 or less", "`count` through tally-request": "0.70 or less",
             "tally-outbound": "0.70 or less"}
TIME_GOALS = {"`count`": "0.50 or less", "`recall`": "0.50 or less"}
NOW = "${STRFTIME(,,%s.%6q)}"
DIALPLAN = """[bench]
exten => hold,1,Gosub(tally-outbound,s,1(trunk=10000))
 same => n,UserEvent(Done,Result: ${TALLY_STATUS})
 same => n,Wait(86400)
""" + "".join(f"""exten => {number},1,Set(BEGUN={NOW})
 same => n,{line}
 same => n,UserEvent(Done,Result: ${{BEGUN}} {NOW} ={"${TALLY_STATUS}${N}${night}"})
""" for number, (line, _) in enumerate(REQUESTS.values()))

Ports = dict[str, int]  # by route


def odbc_configs(ports: Ports) -> dict[str, str]:
    def sections(text: str) -> str:
        return "".join(text.replace("ROUTE", route).replace("PORT", str(port)) for route, port in ports.items())
    return {"odbc": sections(f"[ROUTE]\nDriver = {odbc_driver()}\nServername = 127.0.0.1\nPort = PORT\n"
                             "Database = postgres\nUsername = bench\n"),
            "res_odbc": sections("[ROUTE]\ndsn = ROUTE\npre-connect = yes\n"),
            "func_odbc": sections("[COUNT_ROUTE]\ndsn = ROUTE\nreadsql = UPDATE counters SET n = n + 1 "
                                  "WHERE name = '${SQL_ESC(${ARG1})}' RETURNING n\n")}


@contextlib.contextmanager
def running_node(name: str, programs: str, api_port: int) -> Iterator[int]:
    node = Measured(new_folder(name), scripts=api_settings(api_port))
    node.programs = programs
    with contextlib.closing(node.start()):
        wait_serving(api_port)
        node.ctl("remember", "night=on")
        yield node.port


def measure(asterisk: Asterisk, name: str, calls: int) -> tuple[float, float]:
    """Place calls one after another. Return Asterisk's CPU time per call, and the request's median time, in ms."""
    times, used = [], asterisk.cpu()
    for _ in range(calls):
        asterisk.originate(str(list(REQUESTS).index(name)))
        begun, ended, result = asterisk.result()
        if not re.fullmatch("=" + REQUESTS[name][1], result):
            raise Failed(f"{name} returned '{result[1:]}'\n{asterisk.errors()}")
        times.append(float(ended) - float(begun))
        asterisk.read_until(b"Event: Hangup\r\n")
    return 1000 * (asterisk.cpu() - used) / calls, 1000 * statistics.median(times)


def start_servers(stack: contextlib.ExitStack, builds: list[tuple[str, str]],
                  with_odbc: bool) -> tuple[Asterisk, Callable[[str, str], None]]:
    """Return Asterisk, and a function that makes it use a build over a route."""
    def routes(port: int) -> Ports:
        return {"near": port, "far": stack.enter_context(DelayProxy(port, ROUND_TRIP_MS / 2000)).port}

    # A proxy can only end after its connections, so Asterisk starts last and ends first.
    api_ports = {build: free_port() for build, _ in builds}
    nodes = {build: routes(stack.enter_context(running_node(build, programs, api_ports[build])))
             for build, programs in builds}
    api, mock = routes(api_ports["own"]), routes(stack.enter_context(running_mock()))
    configs = odbc_configs(routes(stack.enter_context(running_postgres()))) if with_odbc else {}
    asterisk = stack.enter_context(running_asterisk(**configs))

    def use(build: str, route: str) -> None:
        settings = (f"[globals]\nROUTE={route}\nMOCK=agi://127.0.0.1:{mock[route]}\n"
                    f"API=http://pbx:{ADMIN}@127.0.0.1:{api[route]}\n")
        include = include_path(dict(builds)[build], "extensions_tally.conf").read_text(encoding="utf-8")
        asterisk.use(settings + DIALPLAN + include.replace(":4573", f":{nodes[build][route]}"))

    # As on a PBX in use, another call holds a slot, so the watcher is already running.
    for build in nodes:
        use(build, "near")
        asterisk.originate("hold")
        if asterisk.result() != ["FINAL"]:
            raise Failed(f"tally-outbound got no slot\n{asterisk.errors()}")
    return asterisk, use


def measure_pass(asterisk: Asterisk, names: list[str], calls: int) -> dict[str, tuple[float, float]]:
    """Return the results of measure() by name, less those of empty calls before and after."""
    measure(asterisk, EMPTY, 1)  # Asterisk may still be busy with the reload of its dialplan.
    before, *results, after = (measure(asterisk, name, calls) for name in (EMPTY, *names, EMPTY))
    empty_cpu, empty_time = map(statistics.mean, zip(before, after))
    return {name: (cpu - empty_cpu, time - empty_time) for name, (cpu, time) in zip(names, results)}


def dialplan_requests(report: Report, settings) -> None:
    if why := real_asterisk.missing():
        report.note(f"rows with a real Asterisk are left out: {why}")
        return
    with_odbc = bool(POSTGRES_BIN and odbc_driver())
    if not with_odbc:
        report.note("rows beside func_odbc are left out: install postgresql, and odbc-postgresql in "
                    f"{real_asterisk.CHROOT}")
    others = [name for name in OTHER_REQUESTS if name != EMPTY and (with_odbc or name != ODBC)]
    cpu, time = collections.defaultdict(Series), collections.defaultdict(Series)
    with contextlib.ExitStack() as stack:
        asterisk, use = start_servers(stack, settings.builds, with_odbc)
        for number in range(settings.rounds):
            report.say(f"requests of a real Asterisk, round {number + 1} of {settings.rounds}")
            passes = collections.defaultdict(list)
            for route, (rate, calls) in PASSES.items():
                for index in range(max(1, round(rate * settings.seconds))):
                    order = -1 if (number + index) % 2 else 1
                    for build, _ in settings.builds[::order]:
                        use(build, route)
                        names = [*TALLY_REQUESTS, *(others if build == "own" else ())][::order]
                        for name, result in measure_pass(asterisk, names, calls).items():
                            passes[build, route, name].append(result)
            for key, results in passes.items():
                cpu_ms, time_ms = map(statistics.median, zip(*results))
                cpu[key].add(cpu_ms)
                time[key].add(time_ms)
    for what, series, route, goals in (("Asterisk's CPU time", cpu, "near", CPU_GOALS),
                                       (f"time {ROUTES['near']}", time, "near", {}),
                                       (f"time {ROUTES['far']}", time, "far", TIME_GOALS)):
        for name in TALLY_REQUESTS:
            report.row("asterisk", f"{name}: {what}", series["own", route, name], series["baseline", route, name],
                       "other build", goals.get(name, "") if settings.baseline else "", "ms")
        for name in others:
            report.row("asterisk", f"`count`: {what}", series["own", route, "`count`"], series["own", route, name],
                       name, unit="ms")

#!/usr/bin/python3
"""Checks the order of the folders, that no two source files need each other, and that each header has a user.

  layers.py FOLDER

FOLDER is a build folder that holds the objects of all programs. A folder may include headers of its own and of the
layers before it, and a file may not call one that calls it back, not even by way of others. Who uses a table of
functions, such as that of the components, does not call these functions.
Exit code: 0 all is in order, 1 findings, one a line, 2 there is nothing to check.
"""

import os
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
FILES_MAX = 30  # in one folder


def under(top: str, names: str) -> tuple[str, ...]:
    """The folders of these names in `top`."""
    return tuple(f"{top}/{name}" for name in names.split())


def stack(below: tuple[str, ...], folders: tuple[str, ...]) -> dict[str, tuple[str, ...]]:
    """Each of the folders may include all that is below, and those before it."""
    return {folder: below + folders[:place] for place, folder in enumerate(folders)}


COMMON = under("common", "base text conf request ipc")
SCRIPT = under("common", "agi script")
CORE = under("replica", "block tables core")
ROOMS = under("replica/core", "final votes entries")
NODE = under("replica", "disk log node link peers net membership etcd dir cluster output health control")
STATE = under("replica", "shm state")
CTL = ("replica/ctl/lib", *under("replica/ctl/lib", "input client history backup"), "replica/ctl/cmd")
COMMANDS = under("replica/ctl/cmd", "cluster doctor etcd export import notes restore top verify watch")
SERVER = under("server", "process metrics web listen worker master")
REPLICA = COMMON + CORE + NODE
# Each folder, and those whose headers it may include beside its own.
LAYERS = {
    **stack((), REPLICA + STATE),
    **stack(COMMON, SCRIPT + ("server/call",)),
    **dict.fromkeys(ROOMS + ("replica/etcd",), COMMON + CORE),
    "replica/disk": COMMON,
    "replica/output": COMMON,
    "replica/warden": REPLICA,
    **stack(REPLICA + SCRIPT, CTL + ("replica/ctl",)),
    **dict.fromkeys(COMMANDS, REPLICA + SCRIPT + CTL),
    "replica/ctl/cmd/doctor": (*REPLICA, *SCRIPT, *CTL, "replica/ctl/cmd/top"),
    **stack((*REPLICA, *STATE, "replica/warden", *SCRIPT, "server/call"), SERVER),
    **stack(COMMON, ("server/agicall/fake", "server/agicall")),
    "server/relay": COMMON,
}
# Headers with a wall around them, and the folders that may include them all the same.
WALLS = {
    "replica/core/parts.h": ("replica/core",),
    "replica/log/wal_internal.h": ("replica/log",),
    "replica/node/internal.h": ("replica/node",),
    "replica/state/internal.h": ("replica/state",),
    "server/worker/internal.h": ("server/worker",),
    "replica/core/internal.h": ("replica/core", *ROOMS),
    "replica/core/final_hooks.h": ("replica/core", *ROOMS[:2]),
    "replica/core/vote_hooks.h": ("replica/core", *ROOMS[:2]),
}
INCLUDE = re.compile(r'^#include "([^"]+)"', re.MULTILINE)

Graph = dict[str, set[str]]


def sources() -> list[str]:
    """All .c and .h files of the programs."""
    found = [os.path.join(folder, name) for top in ("common", "replica", "server")
             for folder, _, names in os.walk(os.path.join(ROOT, top)) for name in names]
    return sorted(os.path.relpath(path, ROOT) for path in found if path.endswith((".c", ".h")))


def headers(name: str) -> list[str]:
    """What the file includes of the project."""
    with open(os.path.join(ROOT, name), encoding="utf-8") as file:
        return INCLUDE.findall(file.read())


def against_the_order(name: str) -> Iterator[str]:
    """A finding for each header that the file may not include."""
    folder = os.path.dirname(name)
    if folder not in LAYERS:
        yield f"{name}: LAYERS in tests/layers.py does not name its folder"
        return
    for header in headers(name):
        if header in WALLS:
            if folder not in WALLS[header]:
                yield f"{name} includes {header}, which is only for {', '.join(WALLS[header])}"
        elif os.path.dirname(header) not in (folder, *LAYERS[folder]):
            yield f"{name} includes {header}: {folder} may include only {', '.join((folder, *LAYERS[folder]))}"


def calls(build: str) -> Graph:
    """For each source file, the others that define what it uses, as the compiled objects tell."""
    defined: dict[str, str] = {}
    used: Graph = {}
    for top in ("common", "replica", "server"):
        objects = [os.path.join(folder, name) for folder, _, names in os.walk(os.path.join(build, top, "CMakeFiles"))
                   for name in names if name.endswith(".c.o")]
        if not objects:
            continue
        nm = subprocess.run(["nm", "--format=posix", "--print-file-name", *objects], check=True, capture_output=True,
                            text=True)
        for line in nm.stdout.splitlines():
            path, _, rest = line.partition(": ")
            symbol, kind, *_ = rest.split()
            source = f"{top}/{path.split('.dir/', 1)[1][:-2]}"
            used.setdefault(source, set())
            if kind == "U":
                used[source].add(symbol)
            elif kind in "TW" and symbol != "main":
                defined[symbol] = source
    return {source: {defined[symbol] for symbol in symbols if symbol in defined} - {source}
            for source, symbols in used.items()}


def circles(graph: Graph) -> Iterator[list[str]]:
    """Each group of files that all reach one another."""
    reached = {start: reach(graph, start) for start in graph}
    told: set[str] = set()
    for start in sorted(graph):
        group = sorted(name for name in reached[start] if start in reached[name])
        if group and start not in told:
            told.update(group)
            yield group


def reach(graph: Graph, start: str) -> set[str]:
    """All files that `start` needs, itself only if one of them needs it."""
    found: set[str] = set()
    ahead = [start]
    while ahead:
        for name in graph[ahead.pop()] - found:
            found.add(name)
            ahead.append(name)
    return found


def main() -> int:
    """Print the findings."""
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    graph = calls(sys.argv[1])
    if not graph:
        print(f"{sys.argv[1]} holds no objects", file=sys.stderr)
        return 2
    names = sources()
    findings = [finding for name in names for finding in against_the_order(name)]
    included = {header for name in names for header in headers(name)}
    findings += [f"no file includes {name}" for name in names if name.endswith(".h") and name not in included]
    folders = Counter(os.path.dirname(name) for name in names)
    findings += [f"{folder} has {count} files: split it" for folder, count in folders.items() if count > FILES_MAX]
    for group in circles(graph):
        needs = [f"{name} needs {', '.join(sorted(graph[name] & set(group)))}" for name in group]
        findings.append("a circle: " + "; ".join(needs))
    print("\n".join(findings))
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())

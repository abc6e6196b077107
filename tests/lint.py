#!/usr/bin/python3
"""Checks code that is newer than OLD with clang-tidy, shellcheck and flake8.

  lint.py FOLDER

FOLDER is a build folder with compile_commands.json. Only files that OLD did not have are checked, and in them only
lines that are newer than it: code that moved into another file stays as it was.
Exit code: 0 nothing found, 1 findings, one a line, 2 it cannot be told what is new.
"""

import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
OLD = "fd4d4b39a271b0b4e4e238a0eef43c1b60d09a17"
# The last commit before the folders were laid out anew. An old file that has grown much is not known after a move.
MOVED = "5e975539801c93ce1cd49b098689788d1d3cb53c"
# The analyzer follows 225,000 steps in a function by default: with the macros of uthash 20 s. 10,000 find as much.
LESS = [f"--extra-arg={word}" for word in ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=10000")]
# tests/component/add.sh gives this one its line in the table.
MORE = {"tests/component/example_component.c": ["--extra-arg=-DCOMPONENT_NAMES=COMPONENT_END"]}
KINDS = (".c", ".sh", ".py")
FINDING = re.compile(r"(?P<file>[^:\s][^:]*):(?P<line>\d+):")


def git(*words: str) -> str:
    done = subprocess.run(["git", "-C", ROOT, *words], check=True, capture_output=True, text=True, errors="replace")
    return done.stdout


def new_files() -> list[str]:
    """Source files that came since, renamed ones left out."""
    added = git("diff", "--name-only", "--diff-filter=A", "--find-renames=40%", "-l0", OLD, MOVED).splitlines()
    since = git("diff", "--name-status", "--find-renames=40%", "-l0", MOVED, "--").splitlines()
    rows = [line.split("\t") for line in since]
    names = sorted({*added, *(row[-1] for row in rows if row[0] == "A" or row[1] in added)})
    return [name for name in names if name and os.path.isfile(os.path.join(ROOT, name)) and kind_of(name) in KINDS]


def new_lines(name: str) -> set[int]:
    """The numbers of a file's lines that are not in OLD, wherever they stood there. Git marks older ones with a ^."""
    lines = git("blame", "-s", "-w", "-C", "-C", f"^{OLD}", "--", name).splitlines()
    return {number for number, line in enumerate(lines, 1) if not line.startswith("^")}


def kind_of(name: str) -> str:
    """The ending of its name, or for a script without one what its first line says."""
    ending = os.path.splitext(name)[1]
    if ending:
        return ending
    with open(os.path.join(ROOT, name), "rb") as file:
        first = file.readline()
    return ".sh" if re.match(rb"#!.*\b(ba)?sh\b", first) else ".py" if b"python" in first else ""


def run(*command: str) -> str:
    """What a checker says on standard output; one that could not work ends this."""
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 1):
        raise SystemExit(f"{' '.join(command)}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout


def findings(names: list[str], folder: str, pool: ThreadPoolExecutor) -> str:
    """All that the checkers say of these files. clang-tidy reads one file at a time, so each has a process."""
    of_kind: dict[str, list[str]] = {}
    for name in names:
        of_kind.setdefault(kind_of(name), []).append(name)
    said = ""
    if of_kind.get(".c"):
        said += "".join(pool.map(
            lambda name: run("clang-tidy", "--quiet", *LESS, *MORE.get(name, ()), "-p", folder, name), of_kind[".c"]))
    if of_kind.get(".sh"):
        said += run("shellcheck", "--external-sources", "--format=gcc", *of_kind[".sh"])
    if of_kind.get(".py"):
        said += run("/usr/bin/python3", "-m", "flake8", "--max-line-length=120", *of_kind[".py"])
    return said


def placed(said: str) -> list[tuple[str, int, str]]:
    """The file, the line and the text of each finding."""
    matches = [FINDING.match(line) for line in said.splitlines()]
    return [(os.path.relpath(os.path.join(ROOT, m["file"]), ROOT), int(m["line"]), m.string) for m in matches if m]


def main() -> int:
    if len(sys.argv) != 2:
        print("usage: lint.py FOLDER", file=sys.stderr)
        return 2
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        try:
            names = new_files()
            found = placed(findings(names, sys.argv[1], pool))
            # git takes almost as long for the history of all lines as the checkers for their work.
            named = sorted({name for name, _, _ in found} & set(names))
            new = dict(zip(named, pool.map(new_lines, named)))
        except subprocess.CalledProcessError as error:
            print(f"what is new is not known here: {error.stderr.strip()}")
            return 2
    bad = [text for name, line, text in found if line in new.get(name, ())]
    print(*bad, f"{len(names)} new files, {len(bad)} findings in new lines", sep="\n")
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main())

"""Builds the last release from the git history, for tests of upgrades and mixed clusters."""

import fcntl
import os
import shutil
import subprocess
import unittest

from support.cluster import Member
from support.fake_systemd import SystemdNode
from support.harness import ROOT

LAST_RELEASE = "d06293b8de4bfa8b711ce78c1e910894eaeee920"  # 0.12.0
PROGRAMS = ("tallyd", "tallyctl", "agicall", "tally-agi")


def last_release_programs():
    """Returns the directory of the last release's programs. One test at a time builds them if needed."""
    directory = os.path.join(ROOT, "build", "releases", LAST_RELEASE[:7])
    programs = os.path.join(directory, "build", "bin")
    os.makedirs(os.path.dirname(directory), exist_ok=True)
    with open(f"{directory}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(os.path.join(directory, "build", "build.ninja")):
            configure_release(LAST_RELEASE, directory)
        if not all(os.path.exists(os.path.join(programs, name)) for name in PROGRAMS):
            subprocess.run(["ninja", "-C", "build", *PROGRAMS], cwd=directory, stdout=subprocess.DEVNULL, check=True)
    return programs


def configure_release(release, directory):
    git = ["git", "-C", ROOT, "archive", release]
    source = subprocess.run(git, capture_output=True, check=False)
    if source.returncode != 0:
        raise unittest.SkipTest(f"release {release[:7]} is not in this repository's history")
    shutil.rmtree(directory, ignore_errors=True)
    os.makedirs(directory)
    subprocess.run(["tar", "x", "-C", directory], input=source.stdout, check=True)
    # An unoptimised build takes less than half the time. Warnings in released code cannot be fixed.
    subprocess.run(["cmake", "--preset", "release", "-DCMAKE_BUILD_TYPE=None", "-DCMAKE_C_FLAGS=-w -pipe",
                    "-DTALLY_TESTS=OFF"], cwd=directory, stdout=subprocess.DEVNULL, check=True)


class SystemdMember(Member, SystemdNode):
    """A cluster member whose calls survive a restart."""

"""Compares and damages the files of a state directory."""

import os
import random
import subprocess

from support.harness import BIN


def snapshot(folder):
    """Every file below folder with its size, times and bytes."""
    found = {}
    for path, _, names in os.walk(folder):
        for name in names:
            file = os.path.join(path, name)
            status = os.lstat(file)
            content = b""
            if os.path.isfile(file):
                with open(file, "rb") as opened:
                    content = opened.read()
            found[file] = (status.st_size, status.st_mtime_ns, status.st_ctime_ns, content)
    return found


def doubled(state):
    """Makes a state directory whose log is good, but gives a FINAL number twice."""
    os.makedirs(os.path.join(state, "log"))
    with open(os.path.join(state, "FORMAT"), "w", encoding="ascii") as file:
        file.write("tally state 1\n")
    with open(os.path.join(state, "log", "0000000000000001.log"), "wb") as file:
        subprocess.run([os.path.join(BIN, "duplicate_number_log")], stdin=subprocess.DEVNULL, stdout=file, check=True)
    return state


def flip(path, at):
    """Change one bit."""
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 1 << random.randrange(8)]))

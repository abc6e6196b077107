"""Clocks for nodes that run, and that a test can advance or set wrong. See tests/faults/fake_clock.c."""

import os
import struct
import time

from support.harness import BIN

HOUR, DAY = 3600, 86400


class ShiftedClock:
    """Create it before the node starts. Times are in seconds since 1970, and the node's time zone is UTC."""

    def __init__(self, node, now):
        self.path = os.path.join(node.folder, "clock-shift")
        self.uptime = 0
        open(self.path, "wb").close()
        self.set(now)
        node.env = dict(os.environ, TZ="UTC0", FAKE_CLOCK_SHIFT_FILE=self.path,
                        LD_PRELOAD=os.path.abspath(os.path.join(BIN, "fake_clock.so")))

    def now(self):
        return int(time.time()) + self.shift

    def set(self, now):
        """Steps the wall clock, as NTP does."""
        self.shift = now - int(time.time())
        self._write()

    def elapse(self, seconds):
        """Advances the wall clock and the monotonic clock together."""
        self.shift += seconds
        self.uptime += seconds
        self._write()

    def _write(self):
        with open(self.path, "r+b") as file:
            file.write(struct.pack("qq", self.shift, self.uptime))


def files_with(folder, text):
    """Returns the files below the folder that contain the text in their first MiB."""
    found = []
    for parent, _, names in os.walk(folder):
        for path in (os.path.join(parent, name) for name in names):
            try:
                if os.path.isfile(path):
                    with open(path, "rb") as file:
                        found += [path] * (text.encode() in file.read(1 << 20))
            except FileNotFoundError:
                pass
    return found

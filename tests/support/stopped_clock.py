"""A node's wall clock that moves only when the test sets it. See tests/faults/fake_clock.c."""

import os
import struct

from support.harness import BIN


class StoppedClock:
    """Create it before the node starts. Times are in seconds since 1970, and the node's time zone is UTC."""

    def __init__(self, node, now):
        self.path = os.path.join(node.folder, "clock")
        open(self.path, "wb").close()
        self.set(now)
        self.set_uptime_offset(0)
        node.env = dict(os.environ, TZ="UTC0", FAKE_CLOCK_FILE=self.path,
                        LD_PRELOAD=os.path.abspath(os.path.join(BIN, "fake_clock.so")))

    def set(self, now):
        self.now = now
        with open(self.path, "r+b") as file:
            file.write(struct.pack("q", now))

    def set_uptime_offset(self, offset):
        """Advances the monotonic clock. Lower the offset only while the node is stopped."""
        with open(self.path, "r+b") as file:
            file.seek(struct.calcsize("q"))
            file.write(struct.pack("q", offset))

"""Injects disk errors and allocation failures through tests/faults/faulty.c."""

import errno
import mmap
import os
import struct

from support.harness import BIN

FAULTY = os.path.join(BIN, "faulty.so")


class Orders:
    """Tells tests/faults/faulty.c which calls are to fail."""

    functions = ("fdatasync", "fsync", "pwrite", "pread")

    def __init__(self, path):
        with open(path, "wb") as file:
            file.write(bytes(4 * (len(self.functions) + 3) + 64))
        with open(path, "r+b") as file:
            self.map = mmap.mmap(file.fileno(), 0)
        self.path = path

    def fail(self, function, times=1, error=errno.EIO, after=0):
        """The failures begin after `after` successful calls. A negative error is a signal to raise."""
        struct.pack_into("=i", self.map, len(self.map) - 4, after)
        struct.pack_into("=i", self.map, 4 * len(self.functions), error)
        struct.pack_into("=i", self.map, 4 * self.functions.index(function), times)

    def spoil(self, path, offset=0):
        """No read that covers this byte's page succeeds until the page is written; "": all do again."""
        struct.pack_into("=i64s", self.map, 4 * (len(self.functions) + 1), offset,
                         (os.path.basename(path) if os.path.isabs(path) else path).encode())

    def left(self, function):
        """How many failures have not happened yet."""
        return struct.unpack_from("=i", self.map, 4 * self.functions.index(function))[0]

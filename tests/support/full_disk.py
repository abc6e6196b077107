"""Fills a node's disk and frees it again."""

import errno
import os

from support.harness import AGICALL, ServerTest, call, eventually, run


class FullDiskTest(ServerTest):
    def fill(self, disk):
        """Take all that is left, to the last block."""
        path = os.path.join(disk, "filler")
        chunk = b"\0" * 65536
        with open(path, "ab", buffering=0) as file:
            while chunk:
                try:
                    file.write(chunk)
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    chunk = chunk[:len(chunk) // 2]
        return path

    def make_room(self, filler):
        """btrfs has it once it has written what it did before, which it puts off for half a minute."""
        os.unlink(filler)
        run("sync", "-f", os.path.dirname(filler))

    def count_until_full(self, node):
        """Count until the prepared segments are used up; the total then. With long tags, fewer calls do that."""
        def full():
            run(AGICALL, "--load", "--calls", "2000", "--concurrency", "64",
                node.url("count"), "tickets", "tag=" + 64 * "x", check=False, limit=120)
            heard = call(node, "count", ["tickets"])
            return heard.variables["TALLY_STATUS"] == "UNAVAILABLE"
        eventually(full, 120, "the log has no room left")
        return node.total("tickets")

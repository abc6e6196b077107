"""Kills an etcd member in the middle of a compaction or defragmentation."""

import base64
import glob
import json
import os
import re
import subprocess
import time

from support.harness import die_with_parent

BATCH = 1000  # etcd's default number of entries that a compaction deletes per batch


class Program:
    """An unrelated application that shares etcd with Tally, using one member's JSON gateway."""

    def __init__(self, member):
        self._connection = member.connect()

    def ask(self, path, **fields):
        self._connection.request("POST", f"/v3/kv/{path}", json.dumps(fields))
        response = json.loads(self._connection.getresponse().read())
        if "error" in response:
            raise AssertionError(f"etcd refuses {path}: {response['error']}")
        return response

    def put(self, *names):
        """Write these keys in one transaction, and return the new revision."""
        puts = [{"requestPut": {"key": key(name), "value": key("x")}} for name in names]
        return int(self.ask("txn", success=puts)["header"]["revision"])

    def delete(self, name):
        return int(self.ask("deleterange", key=key(name))["header"]["revision"])

    def key_count(self):
        """Return the total number of keys in etcd."""
        return int(self.ask("range", key="AA==", range_end="AA==", count_only=True)["count"])


def key(name):
    return base64.b64encode(f"other/{name}".encode()).decode()


def crash_in_compaction(member, other, deleted=10):
    """Kill `member` after a compaction has deleted old entries, but before it has recorded its completion.

    If the newest entries were among those deleted, the member loses their revisions, and from then on gives every
    change a lower revision than its peers do (etcd-io/etcd#17780, present in etcd 3.4.23). To trigger this, the
    compaction must extend to the latest revision and cover a whole number of batches. The keys are written through the
    member `other`; the setup is retried if another client writes in between."""
    program = Program(other)
    for _ in range(5):
        for i in range(deleted):
            program.put(i)
        first = program.put("fill")
        program.ask("compaction", revision=first, physical=True)
        fill = -(program.key_count() + deleted) % BATCH
        for start in range(0, fill, 100):
            program.put(*[f"fill-{i}" for i in range(start, min(start + 100, fill))])
        for i in range(deleted):
            last = program.delete(i)
        if last == first + (fill + 99) // 100 + deleted:
            break
    with open(member.log_path, encoding="utf-8", errors="replace") as log:
        start = log.seek(0, os.SEEK_END)
        program.ask("compaction", revision=last)
        poll(lambda: log.seek(start) and re.search(rf"finished scheduled compaction\D+{last}\b", log.read()))
    member.kill()


def make_revisions_diverge(member, other):
    """Crash `member` during a compaction and restart it, so that its revisions fall below those of its peers. Return
    False if this version of etcd does not have that bug."""
    for _ in range(3):  # On a busy machine the kill may come too late.
        crash_in_compaction(member, other)
        member.start()
        if member.has_lower_revisions(other):
            return True
    return False


def crash_in_defragmentation(member):
    """Kill the member while defragmentation is copying its database into a new file."""
    command = ["etcdctl", f"--endpoints={member.url}", "defrag"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                          preexec_fn=die_with_parent) as defragmentation:
        new = os.path.join(member.settings["data-dir"], "member", "snap", "db.tmp*")
        poll(lambda: glob.glob(new) or defragmentation.poll() is not None)
        member.kill()


def poll(condition):
    """Poll rapidly for a short-lived condition. Give up silently after 3 s."""
    end = time.monotonic() + 3
    while not condition() and time.monotonic() < end:
        time.sleep(0.0002)

"""A member of etcd is killed while it tidies up."""

import base64
import glob
import json
import os
import re
import subprocess
import time

from harness import die_with_parent

BATCH = 1000  # entries that a compaction removes at a time, by default


class Program:
    """Another program that uses etcd, over a member's JSON gateway."""

    def __init__(self, member):
        self._line = member.connect()

    def ask(self, path, **words):
        self._line.request("POST", f"/v3/kv/{path}", json.dumps(words))
        answer = json.loads(self._line.getresponse().read())
        if "error" in answer:
            raise AssertionError(f"etcd refuses {path}: {answer['error']}")
        return answer

    def put(self, *names):
        """Returns the revision of etcd after that."""
        puts = [{"requestPut": {"key": key(name), "value": key("x")}} for name in names]
        return int(self.ask("txn", success=puts)["header"]["revision"])

    def delete(self, name):
        return int(self.ask("deleterange", key=key(name))["header"]["revision"])

    def keys(self):
        """How many keys there are."""
        return int(self.ask("range", key="AA==", range_end="AA==", count_only=True)["count"])


def key(name):
    return base64.b64encode(f"other/{name}".encode()).decode()


def crash_in_compaction(member, other, deleted=10):
    """Kill the member when it has removed old entries, and has not yet written that it is done. If the newest entries
    were among them, it lacks their revisions from then on: it gives each change a lower one than the others do
    (etcd-io/etcd#17780, in etcd 3.4.23). That takes a compaction up to the last change, and whole batches of entries.
    If others write in between, it is tried again."""
    program = Program(other)
    for _ in range(5):
        for i in range(deleted):
            program.put(i)
        first = program.put("fill")
        program.ask("compaction", revision=first, physical=True)
        fill = -(program.keys() + deleted) % BATCH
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


def lower_revisions(member, other):
    """Let the member crash so, and start it again. Returns False if this etcd does not have the fault."""
    for _ in range(3):  # On a busy machine it may be killed too late.
        crash_in_compaction(member, other)
        member.start()
        if member.has_lower_revisions(other):
            return True
    return False


def crash_in_defragmentation(member):
    """Kill the member while it writes its data into a new file."""
    command = ["etcdctl", f"--endpoints={member.url}", "defrag"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                          preexec_fn=die_with_parent) as defragmentation:
        new = os.path.join(member.settings["data-dir"], "member", "snap", "db.tmp*")
        poll(lambda: glob.glob(new) or defragmentation.poll() is not None)
        member.kill()


def poll(condition):
    """Wait for what lasts a moment only, and no longer than 3 s."""
    end = time.monotonic() + 3
    while not condition() and time.monotonic() < end:
        time.sleep(0.0002)

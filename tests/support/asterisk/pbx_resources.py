"""Counts the channels, threads and descriptors that an Asterisk holds.

What Asterisk keeps under any dialplan is left out, so the counts return exactly to their idle values."""

import contextlib
import os
import re
from collections import Counter

from support.asterisk.pbx import read

# Asterisk starts these threads on demand. It keeps the workers of its pools for a while, and autoservice forever.
SHARED_THREADS = {"worker_start", "default_tps_processing_function", "autoservice_run"}
CHANNEL_DESCRIPTORS = ("anon_inode:[eventfd]", "anon_inode:[timerfd]")
EXTRA_CHANNEL = re.compile(r"MulticastRTP/|Local/[^@]*@tally-")


def channels(pbx):
    """Returns the names of Tally's extra channels, and those of the calls' own."""
    names = set(re.findall(r"(?m)^([^!\n]+)!", pbx.ami.cli("core show channels concise")))
    extra = set(filter(EXTRA_CHANNEL.match, names))
    return extra, names - extra


def hang_up_calls(pbx):
    """Transfers can leave a call without a party that could end it, such as a loop of Local channels."""
    for name in channels(pbx)[1]:
        pbx.ami.action("Hangup", Channel=name)


def threads(pbx):
    """Counts threads by their start routine."""
    routines = re.findall(r"(?m)^0x\w+ \d+ (\w+)", pbx.ami.cli("core show threads"))
    assert routines, "Asterisk lists no threads"
    return Counter(f"thread {routine}" for routine in routines if routine not in SHARED_THREADS)


def descriptors(pbx):
    """Counts descriptors by kind or path, without the RTP ports: a transferred SIP session keeps those for a minute."""
    sockets = (line.split() for line in read(f"/proc/{pbx.pid}/net/udp").splitlines()[1:])
    rtp = {f"socket:[{fields[9]}]" for fields in sockets if int(fields[1].partition(":")[2], 16) in pbx.rtp_ports}
    counts = Counter()
    for number in os.listdir(f"/proc/{pbx.pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            if (target := os.readlink(f"/proc/{pbx.pid}/fd/{number}")) not in rtp:
                counts[re.sub(r":\[\d+]", "", target)] += 1
    return counts


def held_resources(pbx):
    """A race in a transfer can leak a call's own channel after its end. So those count only through their threads."""
    extra, own = channels(pbx)
    return Counter(extra) + threads(pbx) + descriptors(pbx) - Counter(CHANNEL_DESCRIPTORS * len(own))

"""Benchmark: `tallyctl cluster join --merge` of a long list during calls, against one that is a tenth as long."""

import collections
import contextlib
import shutil

from figures import Report, Series
from imports import calling, run_tallyctl, write_list
from processes import Failed
from rivals import Measured, new_folder
from support.harness import eventually, free_port
from support.joined_cluster import JoiningNode


class Site(JoiningNode, Measured):
    def __init__(self, name: str, notes: int) -> None:
        super().__init__(new_folder(name), name, "127.0.0.1", free_port(4),
                         f"[etcd]\nendpoint = none\n[log]\ncounters = {2 * notes}\n")

    def close(self) -> None:
        super().close()
        shutil.rmtree(self.folder)


def cost_of_merge(notes: int) -> dict[tuple[str, str], float]:
    """Returns the figures by their name and unit."""
    with contextlib.closing(Site("office", notes)) as office, contextlib.closing(Site("branch", notes)) as branch:
        office.start().ctl("count", "tickets")
        run_tallyctl(branch.start(), "notes", "dnc", "--import", write_list(branch, notes, False), "--yes")
        with calling(office) as at_office, calling(branch) as at_branch:
            used = run_tallyctl(branch, "cluster", "join", *office.invite(), "--no-install", "--merge")
        eventually(lambda: office.status()["digest"] == branch.status()["digest"], 300, "the nodes agree")
        # The join has replaced the state process that did the import.
        cpu = used["CPU time"] + office.cpu() + branch.cpu()
        if (found := run_tallyctl(office, "--json", "notes", "dnc")["lines"]) != notes:
            raise Failed(f"the cluster has {found} notes instead of {notes}")
    return {("CPU time of both nodes and tallyctl", "s"): cpu, ("peak memory of tallyctl", "MiB"): used["peak memory"],
            ("longest call at the inviting node", "ms"): 1000 * max(call.seconds for call in at_office),
            ("longest call at the joining node", "ms"): 1000 * max(call.seconds for call in at_branch)}


def merges(report: Report, settings) -> None:
    large = settings.lines or (1000000 if settings.full else 10000)
    series = {notes: collections.defaultdict(Series) for notes in (large // 10, large)}
    for _ in range(settings.few_rounds):
        for notes, figures in series.items():
            report.say(f"merging {notes:,} notes")
            for figure, value in cost_of_merge(notes).items():
                figures[figure].add(value)
    for (name, unit), values in series[large].items():
        report.row("merge", f"merge of {large:,} notes: {name}", values, series[large // 10][name, unit],
                   f"{large // 10:,} notes:", "12 or less" if "CPU" in name else "", unit)

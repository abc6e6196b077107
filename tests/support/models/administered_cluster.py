"""Carries out the steps of operation_sequences.py on real nodes, as an administrator who follows the manual and the
advice of `tallyctl status`."""

import json
import os
import re
import shutil
import signal
import subprocess
import time

from support.harness import TALLYCTL, run, seconds
from support.joined_cluster import JoiningNode

SLOW_LINE = {"delay": 0.15, "rate": 16000}
SKIP = 10000  # more than all calls of a sequence
DUPLICATES_WARNING = r"numbers again|duplicate numbers"
# Status gives some of its advice only for a problem that "lasts more than a minute".
PATIENCE_S = 60
REPAIR_S = 240  # includes the minute after which an etcd without a leader is reinitialized
RETRY_S = 5  # interval between attempts to follow the same advice


class Refused(AssertionError):
    """A command failed, which is acceptable while nodes are down or cut off."""


def poll(condition, limit, interval_s=0.25):
    """Return the first true result of condition(), or its last one after `limit` seconds. Unlike eventually(), this
    polls slowly enough for conditions that start processes."""
    end = time.monotonic() + seconds(limit)
    while not (result := condition()) and time.monotonic() < end:
        time.sleep(interval_s)
    return result


class AdministeredNode(JoiningNode):
    member_name = None  # its latest name in the cluster, which may have a suffix
    join_process = None  # `cluster join`, which keeps running until the cluster is healthy
    invitation = None  # an unused token that this node has issued

    @property
    def has_joined(self):
        """True if it is or was a member of the cluster."""
        return self.member_name is not None

    def is_running(self):
        return self.master is not None and self.master.returncode is None

    def command(self, *words):
        with self.host.namespace:  # Unlike preexec_fn, this lets Python use vfork().
            return subprocess.run([TALLYCTL, "-c", self.conf, *words], stdin=subprocess.DEVNULL, capture_output=True,
                                  text=True, check=False, timeout=seconds(60))

    def report(self):
        return {"problems": [], "nodes": None, **json.loads(self.command("--json", "status").stdout or "{}")}

    def knows_its_removal(self):
        """False while the node is down."""
        return (self.report()["nodes"] or {}).get("removed", False)

    def totals(self):
        """Return all counters, from the disk if the node is down, or None while it refuses reads."""
        done = self.command("--json", "counters")
        rows = map(json.loads, done.stdout.splitlines())
        return {row["name"]: row["total"] for row in rows} if done.returncode == 0 else None

    def interrupt_join(self):
        if self.join_process:
            self.join_process.kill()
            self.join_process.wait()

    def close(self):
        self.interrupt_join()
        super().close()


def listed(report):
    return (report["nodes"] or {"list": []})["list"]


def roles(node):
    """Map the name of each machine that `node` lists to whether it is meant to be a voter of etcd."""
    return {entry["name"].split("-")[0]: entry["member"] for entry in listed(node.report())}


def describe(nodes):
    return "".join(f"{node.name}# {' '.join(words)}\n{node.command(*words).stdout}"
                   for node in nodes for words in (["status"], ["cluster"], ["--json", "peers"]))


class Administrator:
    def __init__(self, net, nodes, ledger):
        self.net, self.nodes, self.ledger = net, nodes, ledger
        self.members, self.history = [nodes[0]], []
        self._cut, self._slow, self._last_address = set(), set(), 100
        self._images = set()  # nodes that have started from an image since the last repair
        self._lost_disks = set()  # names of the nodes whose disks were replaced since then

    def note(self, text):
        self.history.append(f"{time.strftime('%T')} {time.monotonic() - self.ledger.started:6.1f} s  {text}")

    def form_cluster(self, count):
        first = self.nodes[0]
        first.member_name = first.name
        self.start(first)
        self.ledger.start_calls(first)
        for node in self.nodes[1:count]:
            self.join(node, first)
        self.repair()

    def perform(self, step):
        self.note(step)
        self.ledger.start_burst()
        operation = getattr(self, step.operation)
        args = [self.nodes[arg - 1] if isinstance(arg, int) else arg for arg in step.args]
        try:
            operation(*args)
        except Refused:
            self.note("  refused: starting and reconnecting all machines, then retrying")
            self._end_faults()
            if not poll(lambda: self._attempt(operation, *args), 30, 2):
                operation(*args)
        self.ledger.start_burst()
        time.sleep(step.pause_s)

    @staticmethod
    def _attempt(operation, *args):
        try:
            operation(*args)
        except Refused:
            return False
        return True

    def _installed(self):
        return [node for node in self.nodes if node.has_joined]

    # Processes and the network

    def start(self, node):
        if not node.is_running():
            node.launch()
            assert poll(lambda: "peers" in node.report(), 60), f"{node.name} does not start"
            self._track_stale_quorums()

    def stop(self, node):
        node.interrupt_join()
        node.stop()
        self._track_stale_quorums()

    def kill(self, node):
        node.interrupt_join()
        if node.is_running():
            node.kill()
            self._track_stale_quorums()

    def cut(self, node):
        self._cut.add(node)
        self._configure_links()

    def slow(self, node):
        self._slow.add(node)
        self._configure_links()

    def reconnect(self, node):
        self._cut.discard(node)
        self._slow.discard(node)
        self._configure_links()

    def _configure_links(self):
        for i, one in enumerate(self.nodes):
            for other in self.nodes[:i]:
                speed = SLOW_LINE if self._slow & {one, other} else dict.fromkeys(SLOW_LINE, 0)
                self.net.link(one.host, other.host, cut=bool(self._cut & {one, other}), **speed)
        self._track_stale_quorums()

    def change_address(self, node):
        self._last_address += 1
        self.net.move(node.host, f"10.77.0.{self._last_address}")

    def _end_faults(self):
        self._cut.clear()
        self._slow.clear()
        self._configure_links()
        for node in self._installed():
            self.start(node)

    # Membership

    def _cluster(self, node, *words):
        process = node.begin(*words)
        try:
            output = " ".join(process.communicate(timeout=seconds(120))[0].split())
        finally:
            process.kill()
        self.note(f"  {node.name}# cluster {' '.join(words)}: exit code {process.returncode}: "
                  f"{'' if words[0] == 'invite' and process.returncode == 0 else output}")
        return process.returncode, output

    def invite(self, node):
        code, output = self._cluster(node, "invite", "--no-install")
        if code != 0:
            raise Refused(output)
        if re.search(DUPLICATES_WARNING, output):
            self.ledger.allow_repeats_except(self._held_by([node])[0])
        node.invitation = re.search(r"cluster join '?([^\s']+)", output)[1]

    def join(self, node, inviter, *options):
        """Return once the node has joined. The next step may overlap with the changes to etcd that follow."""
        self.start(node)
        node.interrupt_join()
        if not inviter.invitation:
            self.invite(inviter)
        token, inviter.invitation = inviter.invitation, None
        with open(os.path.join(node.folder, "join.log"), "w+", encoding="utf-8") as log:
            node.join_process = subprocess.Popen(
                [TALLYCTL, "-c", node.conf, "cluster", "join", token, "--no-install", *options],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=node.enter)

            def output():
                return " ".join(os.pread(log.fileno(), 65536, 0).decode().split())
            poll(lambda: node.join_process.poll() is not None or "has joined" in output(), 90, 0.1)
            text = output()
        self.note(f"  {node.name}# cluster join {' '.join(options)} through {inviter.name}: {text}")
        if not (joined := re.search(r"(\S+) has joined", text)):
            # The inviter may have missed the removal of this machine's previous node.
            if stale := re.search(r"run on another node: tallyctl cluster remove ([\w-]+)", text):
                self._remove_name(stale[1], node, inviter)
            raise Refused(text)
        node.member_name = joined[1]
        self.members = [*(member for member in self.members if member is not node), node]
        self.ledger.end_warning(node)
        self.ledger.start_calls(node)
        self.ledger.start_burst()

    def join_add(self, node, inviter):
        self.start(node)
        if not node.has_joined:
            self.ledger.start_calls(node)
            assert poll(lambda: self.ledger.receipts(node), 60), f"{node.name} does not count on its own"
        self.join(node, inviter, "--add")

    def remove(self, node, remover):
        self._remove_name(node.member_name, node, remover)

    def _remove_name(self, name, node, remover):
        started, own = time.monotonic(), self.ledger.receipts(node) & set(node.totals() or ())
        code, output = self._cluster(remover, "remove", name)
        if code != 0 and "--force" in output:
            code, output = self._cluster(remover, "remove", name, "--force")
        if code != 0:
            raise Refused(output)
        if name != node.member_name:  # The machine has already rejoined under another name.
            return
        if "already removed" in output and node in self.members and not node.knows_its_removal():
            raise Refused(output)  # The remover has yet to learn that the machine has rejoined.
        self.members = [member for member in self.members if member is not node]
        held, complete = self._held_by(self.members)
        if re.search(DUPLICATES_WARNING, output):
            self.ledger.begin_warning(node, started)
            self.ledger.allow_repeats_except(held)
        elif complete:
            # Checked now, because the node's return with --add would hide the loss.
            missing = sorted((own | self.ledger.receipts(node, started)) - held)
            assert not missing, f"remove gave no warning, but only {node.name} has {len(missing)} counts: {missing[:5]}"

    # Backups and images

    @staticmethod
    def _held_by(nodes):
        """Return the counters that any of these nodes holds, and whether all nodes could be read."""
        totals = [node.totals() for node in nodes]
        return {name for one in totals for name in one or ()}, None not in totals

    def back_up(self, node, name):
        done = node.command("backup", "--with-key", os.path.join(node.folder, name))
        assert done.returncode == 0, f"backup failed: {done.stdout}{done.stderr}"

    def take_image(self, node, name):
        """Copy the state directory as a snapshot of a running machine's disk would."""
        node.signal_all(signal.SIGSTOP)
        try:
            run("cp", "-a", "--sparse=always", node.state, os.path.join(node.folder, name))
        finally:
            node.signal_all(signal.SIGCONT)

    def restore_backup(self, node, name):
        def restore():
            # The numbers that an earlier restore skipped may be missing from this backup too.
            skip = self.ledger.skipped + SKIP if self.members == [node] else 0
            self.ledger.skipped += skip
            done = node.command("restore", os.path.join(node.folder, name),
                                "--skip", str(skip), "--counter", "hits")
            if "no counter in the backup matches" in done.stderr:  # The backup predates the first call.
                done = node.command("restore", os.path.join(node.folder, name), "--skip", "0")
            assert done.returncode == 0, f"restore failed: {done.stdout}{done.stderr}"
        self._replace_disk(node, restore)

    def start_image(self, node, name):
        self._replace_disk(node, lambda: os.rename(os.path.join(node.folder, name), node.state))
        self._images.add(node)
        self._track_stale_quorums()

    def _track_stale_quorums(self):
        """guarantees.md lets an old image repeat the numbers that it cannot learn of, while it forms etcd's quorum with
        another stale node. Call this whenever a node has become reachable or unreachable."""
        self.ledger.end_stale_quorums()
        running = [node for node in self._installed() if node.is_running() and node not in self._cut]
        for image in self._images.intersection(running):
            is_voter = roles(image)
            reachable = [node for node in running if not node.knows_its_removal()]
            # The first machine of a pair is the only voter, but waits for the second.
            partners = [node for node in reachable if node is not image and node.name in is_voter
                        and (is_voter[node.name] or len(is_voter) == 2)]
            if is_voter.get(image.name) and partners:
                self.ledger.begin_stale_quorum(self._held_by(reachable)[0])

    def _replace_disk(self, node, fill):
        self.kill(node)
        self._images.discard(node)
        before, lost_s = node.totals(), time.monotonic()
        assert before is not None, f"the disk of {node.name} cannot be read"
        shutil.rmtree(node.state)
        node.invitation = None
        fill()
        held = self._held_by(self.members)[0]
        elsewhere = self._held_by(other for other in self._installed() if other not in self.members)[0]
        destroyed = set(before) - held - elsewhere
        self.ledger.destroyed |= destroyed
        self.note(f"  {len(destroyed)} counts were only on that disk")
        self.start(node)
        # etcd prevents repeats until most of its voters have lost their disks. A node without peers has --skip.
        self._lost_disks.add(node.name)
        voters = {name for name, is_voter in roles(node).items() if is_voter}
        if len(self.members) > 1 and node.name in voters and 2 * len(voters & self._lost_disks) > len(voters):
            self.ledger.allow_repeats_except(held, lost_s)

    # Following the advice of status

    def repair(self):
        """Start and reconnect all machines, and follow their advice until they are one cluster that reports OK."""
        self._end_faults()
        nodes, first_seen, last_followed, last_noted = self._installed(), {}, {}, {}

        def is_repaired():
            reports = {node: node.report() for node in nodes}
            # Addresses are compared too, because for 5 s status cannot tell a moved node from one behind NAT.
            expected = {(report.get("key"), node.host.address) for node, report in reports.items()}
            if all(report.get("verdict") == "ok" and
                   {(entry["key"], entry["address"].rpartition(":")[0]) for entry in listed(report)} == expected
                   for report in reports.values()):
                return True
            for node, report in reports.items():
                # The durations and counts in a description change while the problem stays the same.
                kinds = [(node, re.sub(r"\b\d[\d.]* ?\w*", "", problem["what"])) for problem in report["problems"]]
                if kinds != last_noted.get(node, []):
                    self.note(f"  {node.name}# status: {'; '.join(p['what'] for p in report['problems']) or 'OK'}")
                last_noted[node] = kinds
                for kind, problem in zip(kinds, report["problems"]):
                    now = time.monotonic()
                    is_overdue = now - first_seen.setdefault(kind, now) > PATIENCE_S
                    if now - last_followed.get(kind, 0) > RETRY_S and self._follow(node, problem, reports, is_overdue):
                        first_seen[kind] = last_followed[kind] = time.monotonic()
                        return False
            return False

        if not poll(is_repaired, REPAIR_S, 2):
            raise AssertionError(f"following status does not end in one cluster that is OK:\n{describe(nodes)}")
        self.members = nodes
        self._images.clear()
        self._lost_disks.clear()
        self.ledger.end_stale_quorums()
        for node in nodes:
            self.ledger.end_warning(node)
        self.note("  all nodes are OK")

    def _follow(self, node, problem, reports, is_overdue):
        """Do what status advises on `node`. Return False if that is to wait."""
        advice = " ".join(problem["do"].split())
        # A node can act for the cluster if it is a member, and is listed at the address that its machine has.
        helpers = [other for other in self.members if other is not node and any(
            entry["self"] and entry["address"].startswith(f"{other.host.address}:") for entry in listed(reports[other]))
            and not reports[other]["nodes"]["removed"]]
        if helpers and (moved := re.search(r"remove (\S+) on another node, and join again with --add", advice)):
            if moved[1] != reports[node]["node"]:
                return False
            if any(entry["key"] == reports[node]["key"] for entry in listed(reports[helpers[0]])):
                self._attempt(self._remove_name, moved[1], node, helpers[0])
            self._attempt(self.join, node, helpers[0], "--add")
        elif "does not list this node for over a minute" in advice:
            return is_overdue and self._rejoin_if_forgotten(node, problem["what"], reports)
        elif helpers and (rejoin := re.search(r"cluster join (--add|--drop)", advice)):
            self._attempt(self.join, node, helpers[0], rejoin[1])
        elif lost := re.search(r"permanently .* tallyctl cluster remove (.+)", advice):
            return self._remove_lost(node, lost[1].split(), reports)
        elif is_overdue and "tallyctl epoch" in advice:
            self.note(f"  {node.name}# epoch: exit code {node.command('epoch').returncode}")
        elif is_overdue and "systemctl restart tally" in advice:
            named = re.search(r"member on (\S+)", problem["what"])
            for other in (n for n in reports if n.member_name == (named[1] if named else node.member_name)):
                self.note(f"  {other.name}# restart")
                self.stop(other)
                self.start(other)
        else:
            return False
        return True

    def _rejoin_if_forgotten(self, node, what, reports):
        """Join the unresponsive peer that `what` names, if it is a member of this cluster that does not list `node`."""
        known = {entry["key"] for entry in listed(reports[node])}
        for other, report in reports.items():
            keys = {entry["key"] for entry in listed(report)}
            # A peer that has rejoined has a key that an old image does not know.
            is_this_cluster = report.get("key") in known or report.get("cluster") == reports[node]["cluster"]
            if f" at {other.host.address}:" in what and is_this_cluster and report["key"] in keys and \
                    reports[node]["key"] not in keys:
                self._attempt(self.join, node, other, "--add")
                return True
        return False

    def _remove_lost(self, node, names, reports):
        """Remove one of these nodes if it is permanently lost, because no machine has its address any more."""
        addresses = {other.host.address for other in reports}
        entries = {entry["name"]: entry["address"].rpartition(":")[0] for entry in listed(reports[node])}
        if node not in self.members or entries.get(reports[node]["node"]) not in addresses:
            return False
        for name in names:
            if name in entries and entries[name] not in addresses:
                machine = next(other for other in reports if name.split("-")[0] == other.name)
                self._attempt(self._remove_name, name, machine, node)
                return True
        return False

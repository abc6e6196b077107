"""Sites that join, merge and lose calls, and an operator who follows `tallyctl gaps`. The ledger is the carrier's, so
it also has the calls that Tally has lost or set aside.

Each event has a day of its own. After it, these rules hold at every node:
- No statement has a call twice, or one that the cluster lacks. A statement or bill that exits with 0 has all others.
- The bill for the day of a lost call exits with 4, or warns of a removal. Only two losses are excused: a call that
  --drop has set aside, at the older members, and one that a restore has lost together with the former state directory.
  The restored node warns of the second, if it was down for more than ten minutes.
- The event `remedy` dismisses each gap at one node. Every call is then billed once, and a bill only
  mentions the dismissals."""

import contextlib
import math
import os
import shutil
from collections import Counter
from collections.abc import Callable, Iterator

from support.fetched_history import FetchingNode, FetchTest
from support.harness import call, eventually
from support.models.company_years import MEMBERS_MAX, Call, Company, Snapshot, json_lines
from support.phones import dial_out
from support.recorded_gaps import gaps
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import iso, wait_in_sync

CAUSES_AT_ALL_NODES = "restore", "peer_removed", "unmerged"
CLOCK_TOLERANCE = 2  # seconds between the ledger's time of a call and the node's


def includes(gap: dict, made: Call) -> bool:
    return (gap["since_ms"] or 0) / 1000 - CLOCK_TOLERANCE <= made.time <= gap["until_ms"] / 1000 + CLOCK_TOLERANCE


class Sites(Company):
    def __init__(self, test: FetchTest, seed: int) -> None:
        super().__init__(test, seed)
        self.phone_of: dict[Call, str] = {}
        self.prefix_of: dict[FetchingNode, str] = {}
        self.billed_by_hand: set[Call] = set()

    def count_call(self, node: FetchingNode) -> Call:
        phone = f"{self.prefix_of.get(node, '')}20{self.random.randint(1, 2)}"
        call_id, minutes = f"call-{next(self.test.call_ids)}", self.random.randint(1, 30)
        request = ["minutes", f"of={phone}", "per=month", f"by={minutes}", f"id={call_id}",
                   f"call-details={minutes * 60}//{call_id}"]

        def count() -> str | None:
            status = call(node, "count", request).variables["TALLY_STATUS"]
            return status if status in ("FINAL", "PROVISIONAL") else None

        eventually(count, 90, f"{node.name} counts")
        made = Call(self.clock.now(), call_id, minutes)
        self.phone_of[made] = phone
        self.verdicts["calls"] += 1
        return made

    def join(self, node: FetchingNode, *options: str) -> None:
        node.join_cluster_of(self.random.choice(self.members), *options)
        self.excused[node] = set.intersection(*(self.excused[each] for each in self.members))
        self.members.append(node)
        if self.random.random() < 0.3:
            node.kill()
            node.start()

    def usable_snapshots(self) -> list[Snapshot]:
        """The node must know a peer that is still a member."""
        return [each for each in self.snapshots
                if each.node in self.members and set(self.others(each.node)) & set(each.members)]

    @contextlib.contextmanager
    def perhaps_without(self, candidates: list[FetchingNode]) -> Iterator[None]:
        """One of the candidates may be down during the block."""
        if len(self.members) < MEMBERS_MAX or not candidates or self.random.random() < 0.5:
            yield
            return
        absent = self.random.choice(candidates)
        absent.stop()
        self.members.remove(absent)
        self.story[-1] += f", without {absent.name}"
        yield
        self.members.append(absent.start())

    # Events

    def join_leaving_call(self, option: str) -> Call:
        self.ledger.append(made := self.count_call(node := self.machine()))
        self.lost.add(made)
        self.join(node, option)
        return made

    def add_with_drop(self) -> None:
        made = self.join_leaving_call("--drop")
        for older in self.members[:-1]:
            self.excused[older].add(made)

    def add_with_counters(self) -> None:
        self.join_leaving_call("--add")

    def merge(self) -> None:
        """The site has the same extensions as the others, and takes a prefix on its second day."""
        node, prefix = self.machine(), f"s{len(self.test.nodes)}-"
        self.ledger.append(earlier := self.count_call(node))
        self.phone_of[earlier] = prefix + self.phone_of[earlier]
        self.pass_days(1)
        self.prefix_of[node] = prefix
        assert dial_out(node, "201", {"SITE": prefix}) == "allowed"
        self.ledger.append(self.count_call(node))
        self.join(node, "--merge", "--prefix", prefix)

    def lose_machine(self) -> None:
        node = self.random.choice(self.members)
        with self.perhaps_without(self.others(node)):
            self.make_unreplicated_call(node)
            self.members.remove(node)
            for survivor in self.members:
                survivor.start()
            self.clock.elapse(HOUR)
            self.random.choice(self.members).ctl("cluster", "remove", node.name, "--force")

    def go_back(self, by_backup: bool) -> None:
        snapshot = self.random.choice(self.usable_snapshots())
        node, keeps_old = snapshot.node, self.random.random() < 0.7
        loses_call = by_backup and self.random.random() < 0.6
        members, known = list(self.members), set(self.others(node)) & set(snapshot.members)
        with self.perhaps_without([each for each in self.others(node) if known - {each}]):
            if loses_call:
                made = self.make_unreplicated_call(node)
                for each in [] if keeps_old else members:
                    self.excused[each].add(made)
                for other in self.others(node):
                    other.start()
            else:
                node.kill()
            is_late = by_backup and self.random.random() < 0.7
            if is_late:
                self.clock.elapse(HOUR)
            if by_backup:
                self.restore_from(snapshot, keeps_old)
            else:
                node.roll_back(snapshot.image)
            self.ledger.append(self.count_call(node))
        if loses_call and is_late and not keeps_old:
            wait_in_sync(*self.members)
            eventually(lambda: self.warns_of(node, made), 30, f"{node.name} warns of the time of {made}")
            self.verdicts["calls lost with a disk"] += 1

    def reinstall(self) -> None:
        """A member loses its disk, and the empty node takes a call before the restore."""
        snapshot = self.random.choice(self.usable_snapshots())
        node = snapshot.node
        node.kill()
        shutil.rmtree(node.state)
        self.clock.elapse(self.random.choice([60, HOUR]))
        self.ledger.append(made := self.count_call(node.start()))
        self.lost.add(made)
        node.stop()
        self.restore_from(snapshot, keeps_old=True)

    def restore_two(self) -> None:
        """Two members each lose a call, and the operator deals with the first loss only."""
        calls = []
        for node in self.random.sample(self.members, 2):
            backup = node.back_up("--history", "yes")
            calls.append(self.make_unreplicated_call(node))
            for other in self.others(node):
                other.start()
            node.restore(backup, keep_old=True)
            wait_in_sync(node.start(), *self.others(node))
            self.test.elapse(HOUR, *self.members)
        node = self.random.choice(self.members)
        eventually(lambda: all(self.restores_with(node, each) for each in calls), 30, f"{node.name} lists both losses")
        first = min(self.restores_with(node, calls[0]), key=lambda gap: gap["until_ms"])
        node.ctl("gaps", "--dismiss", first["id"])
        self.billed_by_hand.add(calls[0])

    def remedy(self) -> None:
        dismissed = set()
        # A node that was restored without its history need not list the gaps from before its log.
        listed_since_ms = math.inf
        for node in self.random.sample(self.members, len(self.members)):
            for gap in gaps(node):
                context = f"{node.name}: {gap}"
                if not gap["dismissible"]:
                    assert self.is_trimmed and gap["cause"] == "missing_blocks", context
                    continue
                assert gap["id"] not in dismissed, f"{context} was dismissed at another node"
                assert gap["cause"] not in CAUSES_AT_ALL_NODES or gap["until_ms"] <= listed_since_ms, \
                    f"{context} has remained"
                if "does not affect bills" not in gap["remedy"]:
                    self.billed_by_hand |= {each for each in self.lost if includes(gap, each)}
                output = node.ctl("gaps", "--dismiss", gap["id"]).stdout
                assert output.startswith(f"Dismissed {gap['id']}") and output.count("\n") == 1, f"{context}: {output}"
                wait_in_sync(*self.members)
                dismissed.add(gap["id"])
                self.verdicts[f"dismissed {gap['cause']}"] += 1
            listed_since_ms = min(listed_since_ms, node.status()["history"]["start_ms"] if self.is_trimmed else 0)
        for node in self.members:
            assert not self.unbilled(node), f"no node has listed a gap for {self.unbilled(node)}"
            _, code, warnings = self.read(node, "bill", self.first_day, self.today())
            others = [line for line in warnings.splitlines() if "were dismissed" not in line]
            assert self.is_trimmed or (code, others) == (0, []), f"{node.name}: {warnings}{gaps(node)}"

    def possible_events(self) -> list[Callable[[], None]]:
        events = [self.busy_weeks, self.replace]
        if len(self.members) < MEMBERS_MAX:
            joins = [self.add, self.add_with_drop, self.add_with_counters, self.merge]
            events += joins * (3 if len(self.members) == 1 else 1)
        if len(self.members) > 1:
            events += [self.remove, self.lose_machine, self.lose_machine, self.restore_two]
        if self.usable_snapshots():
            events += [self.restore, self.restore, self.reinstall, self.roll_back] * 3
        else:
            events += [self.snapshot] * (5 if len(self.members) > 1 else 1)
        if any(each.node in self.members for each in self.snapshots):
            events += [self.disaster] * 2
        return events + [self.remedy] * bool(self.lost - self.billed_by_hand)

    # The comparison

    def unbilled(self, node: FetchingNode) -> set[Call]:
        return self.lost - self.billed_by_hand - self.excused[node]

    def read(self, node: FetchingNode, command: str, first_day: int, end_day: int) -> tuple[list[dict], int, str]:
        done = node.ctl("--json", *command.split(), "--since", iso(first_day * DAY), "--until", iso(end_day * DAY),
                        check=False)
        assert done.returncode in (0, 4), done.stderr
        return json_lines(done.stdout), done.returncode, done.stderr

    def has_all_calls(self, node: FetchingNode) -> bool:
        """Also checks the statement and the bill against the ledger."""
        held = {(self.phone_of[each], each.minutes, each.call_id) for each in set(self.ledger) - self.lost}
        minutes: Counter[str] = Counter()
        for phone, amount, _ in held:
            minutes[phone] += amount
        rows, code, warnings = self.read(node, "statement minutes", self.first_day, self.today())
        listed = [(row["of"], row["amount"], row["call_id"]) for row in rows if row["type"] == "call"]
        assert len(set(listed)) == len(listed) and set(listed) <= held, f"{node.name}: {listed} exceeds {held}"
        assert code == 4 or set(listed) == held, f"{node.name} lacks {held - set(listed)}\n{warnings}"
        rows, code, warnings = self.read(node, "bill", self.first_day, self.today())
        billed = Counter({row["of"]: row["to_bill"] for row in rows if row["type"] == "phone"})
        assert billed == minutes or (code == 4 and billed < minutes), f"{node.name}: {billed}, not {minutes}"
        self.verdicts[f"exit code {code}"] += 1
        return set(listed) == held

    def declares_loss(self, node: FetchingNode, day: int) -> bool:
        _, code, warnings = self.read(node, "bill", day, day + 1)
        return code == 4 or "has been removed" in warnings

    def warns_of(self, node: FetchingNode, made: Call) -> bool:
        done = node.ctl("bill", "--since", iso(made.time), "--until", iso(made.time + 60), check=False)
        return done.returncode == 4 or "the node was not running" in done.stderr

    def restores_with(self, node: FetchingNode, made: Call) -> list[dict]:
        return [gap for gap in gaps(node, "restore") if includes(gap, made)]

    def check(self) -> None:
        """A gap reaches the other members a moment after its node has caught up."""
        for node in self.members:
            self.verdicts["nodes with etcd"] += os.path.exists(node.file("etcd", "log"))
            # Until then every bill exits with 4, which would hide a gap that never arrives.
            eventually(lambda: not gaps(node, "gaps_arriving"), 30, f"{node.name} has its peers' gaps")
            eventually(lambda: self.has_all_calls(node) or self.is_trimmed, 90, f"{node.name} has all calls")
            for day in {each.time // DAY for each in self.unbilled(node)}:
                eventually(lambda: self.declares_loss(node, day), 10, f"{node.name} warns of {iso(day * DAY)}")
                self.verdicts["days with a loss"] += 1

    def play_event(self, event: Callable[[], None]) -> None:
        self.story.append(f"{iso(self.clock.now())} {event.__name__} {[node.name for node in self.members]}")
        self.verdicts[event.__name__] += 1
        self.work()
        event()
        wait_in_sync(*self.members)
        self.pass_days(self.random.choice([1, 2, 9]))
        self.check()

    def play(self, events: int) -> None:
        for _ in range(events):
            self.play_event(self.random.choice(self.possible_events()))
        self.play_event(self.remedy)

"""Draws sequences of administrative operations and faults for test_random_operations.py. A sequence depends only on its
seed, never on what the cluster does. Machines are numbered from 1."""

import random
import typing

PAUSES_S = (0, 0.3, 0.3, 1, 1, 3)
WEIGHTS = {"invite": 1, "join": 4, "join_add": 4, "remove": 4, "stop": 2, "kill": 2, "start": 3, "cut": 2, "slow": 2,
           "reconnect": 3, "restore_backup": 2, "start_image": 2, "change_address": 1, "repair": 1}
SAVES = {"restore_backup": "back_up", "start_image": "take_image"}


class Step(typing.NamedTuple):
    """A call of a method of administered_cluster.Administrator, and the time for which callers count after it."""
    operation: str
    args: tuple = ()
    pause_s: float = 0.3

    def __str__(self):
        return f"{self.operation}({', '.join(map(str, self.args))}), pause {self.pause_s} s"


class Sequence(typing.NamedTuple):
    machines: int
    members: int  # The first this many machines form a cluster before the first step.
    steps: list


class Model:
    """Tracks what the administrator knows, in order to offer only operations that the manual allows."""

    def __init__(self, machines, members):
        self.members = set(range(1, members + 1))
        self.new = set(range(members + 1, machines + 1))
        self.removed, self.down, self.cut, self.slow, self.moved = set(), set(), set(), set(), set()
        # For each machine, the steps before which it can be saved: it runs, has peers, and has its present key.
        self.save_points = {machine: [] for machine in range(1, machines + 1)}

    def note_save_point(self, position):
        if len(self.members) > 1:
            for machine in self.members - self.down:
                self.save_points[machine].append(position)

    def choices(self):
        """Return the possible arguments of each operation."""
        installed = self.members | self.removed
        reachable = self.members - self.down - self.cut - self.moved
        saved = {machine for machine in self.members if self.save_points[machine]}

        def each(machines):
            return [(machine,) for machine in sorted(machines)]

        def through_a_member(machines):
            return [(machine, member) for machine in sorted(machines) for member in sorted(reachable - {machine})]

        return {"invite": each(reachable if self.new or self.removed else ()),
                "join": through_a_member(self.new),
                "join_add": through_a_member((self.new | self.removed) - self.cut),
                "remove": through_a_member(self.members),
                "stop": each(installed - self.down),
                "kill": each(installed - self.down),
                "start": each(self.down),
                "cut": each(installed - self.cut),
                "slow": each(installed - self.slow - self.cut),
                "reconnect": each(self.cut | self.slow),
                "restore_backup": each(saved),
                # The manual forbids starting an old image of the only node.
                "start_image": each(saved if len(self.members) > 1 else ()),
                # If all members move, the manual requires editing their files.
                "change_address": each(m for m in installed - self.moved if self.members - self.moved - {m}),
                "repair": [()] if self.down | self.cut | self.moved else []}

    def apply(self, operation, machine=None, *_):
        if operation in ("join", "join_add"):
            self.members.add(machine)
            self.save_points[machine].clear()
            for group in (self.new, self.removed, self.down, self.moved):
                group.discard(machine)
        elif operation == "remove":
            self.members.remove(machine)
            self.removed.add(machine)
        elif operation in ("stop", "kill"):
            self.down.add(machine)
        elif operation in ("start", *SAVES):
            self.down.discard(machine)
        elif operation in ("cut", "slow", "change_address"):
            {"cut": self.cut, "slow": self.slow, "change_address": self.moved}[operation].add(machine)
        elif operation == "reconnect":
            self.cut.discard(machine)
            self.slow.discard(machine)
        elif operation == "repair":
            for returning in self.removed | self.moved:
                self.apply("join_add", returning)
            for group in (self.down, self.cut, self.slow):
                group.clear()


def draw(seed, length=10):
    """Return a Sequence of `length` operations, plus the steps that make the backups and images that they use."""
    rng = random.Random(seed)
    machines = rng.choice((2, 3, 3, 4, 4, 5))
    members = rng.randint(2, min(machines, 4))
    model, groups = Model(machines, members), []
    for position in range(length):
        model.note_save_point(position)
        groups.append([])
        choices = {operation: args for operation, args in model.choices().items() if args}
        operation, = rng.choices(list(choices), [WEIGHTS[operation] for operation in choices])
        args = rng.choice(choices[operation])
        if operation in SAVES:
            args += (f"copy{position}",)
            groups[rng.choice(model.save_points[args[0]])].insert(0, Step(SAVES[operation], args))
        groups[position].append(Step(operation, args, rng.choice(PAUSES_S)))
        model.apply(operation, *args)
    return Sequence(machines, members, [step for group in groups for step in group])

"""Random clients at every node of a cluster, whose operations are recorded in a History."""

import contextlib
import random
import threading
from concurrent.futures import ThreadPoolExecutor

from support.models.history_checker import APPLIED, INDETERMINATE, UNSET
from support.models.history_recorder import NOT_LISTENING, Client

TICK_S = 0.15
# Keys are abandoned after these times. The converged state then preserves what each fault did to them, which later
# writes would hide.
KEY_LIFETIMES_S = (0.5, 2, 8)
QUOTA_MAX, LIMIT_MAX = 8, 2


class RandomClient(Client):
    def __init__(self, history, node, seed, stop):
        super().__init__(history, node)
        self.rng, self.stop = random.Random(seed), stop

    def key(self, family):
        index = self.rng.randrange(len(KEY_LIFETIMES_S))
        return f"{family}-{index}-{int(self.history.now() / KEY_LIFETIMES_S[index])}"

    def read_modify_write(self):
        """Keys of the family "any" also get deletions and unconditional writes. The others form unbroken chains."""
        family = self.rng.choice(("late", "plain", "mixed", "any"))
        late_fails = {"late": True, "plain": False}.get(family, self.rng.random() < 0.5)
        read = self.recall(self.key(family))
        if read.status not in APPLIED:
            return None
        value = UNSET if family == "any" and self.rng.random() < 0.2 else self.history.unique()
        return self.write(read.key, value, read.value, late_fails)

    def overwrite(self):
        return self.write(self.key("any"), self.history.unique())

    def forget(self):
        return self.write(self.key("any"), UNSET)

    def count(self):
        return self.send("count", self.key("counter"))

    def count_quota(self):
        return self.send("quota", self.key("quota"), maximum=QUOTA_MAX)

    def call(self):
        self.hold_slot("trunk", LIMIT_MAX, self.rng.uniform(0, 0.3))

    def pause(self):
        """Half of the pauses end at a tick that all clients share, so that requests collide. Returns false to stop."""
        until_tick = TICK_S - self.history.now() % TICK_S
        return not self.stop.wait(self.rng.choice((until_tick, self.rng.uniform(0, TICK_S))))

    def run(self):
        weights = {self.read_modify_write: 62, self.overwrite: 5, self.forget: 4, self.count: 11, self.count_quota: 11,
                   self.call: 7}
        to_retry = None
        with contextlib.closing(self):
            while self.pause():
                with contextlib.suppress(*NOT_LISTENING):
                    op = self.retry(to_retry) if to_retry else self.rng.choices(list(weights), weights.values())[0]()
                    retries = op and self.rng.random() < (0.5 if op.status in INDETERMINATE else 0.03)
                    to_retry = op if retries else None


@contextlib.contextmanager
def random_clients(history, count, seed):
    """Runs `count` clients, spread over the nodes, for the duration of a `with` block."""
    stop, nodes = threading.Event(), history.nodes
    with ThreadPoolExecutor(count) as pool:
        clients = [pool.submit(RandomClient(history, nodes[i % len(nodes)], f"{seed}-{i}", stop).run)
                   for i in range(count)]
        try:
            yield
        finally:
            stop.set()
    for client in clients:
        client.result()

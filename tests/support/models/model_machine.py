"""The Hypothesis state machine of test_model.py: it drives a real node and model.Model with the same requests."""

import contextlib
import copy
import csv
import dataclasses
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import time

import hypothesis
from hypothesis import stateful, strategies as st

from support.api_client import Program
from support.harness import eventually, open_files
from support.limit_callers import LimitCall, in_use
from support.models import model_clients as clients, model_ledger
from support.models.model import COUNTER, AnyOf, Model, Request, Unspecified, is_phone, listed

# Each history uses one or two groups, so that its requests often collide. A group has keys that are easily confused.
KEY_GROUPS = {
    "plain": ("201", "sales"),
    "German": ("+49 30 1234567", "030 1234567", "0049301234567", "49301234567", "(030) 123-4567", "+43 30 1234567"),
    "ten digits": ("+45 20 12 34 56", "4520123456", "452-012-3456", "+1 452 012 3456"),
    "American": ("212-555-0100", "+1 212 555 0100", "12125550100"),
    "addresses": ("192.168.1.11", "192.168.11.1", "192168111"),
    "dates": ("2026-1-11", "2026-11-1", "2026111", "01.11.2026", "01112026"),
    "Latin-1": ("M\udcfcller", "M\udcf6ller", "M\u00fcller"),
    "words": ("0", "private", "asterisk", "anonymous"),
    "prefixes": ("0900*", "+49900*", "09001*", "0900 1234567", "+49 900 7654321", "*"),
    "text prefixes": ("192.168.*", "192.168.1.*", "192.168.1.11", "192.168.11.1"),
}
COUNTERS, NOTES = ("tickets", "faxes"), ("agent", "blocked")
VALUES = ("201", "0202", "=Zo\u00eb B")
CONNECTIONS = 4


@dataclasses.dataclass(frozen=True)
class Scope:
    """What the histories consist of. Narrow it to isolate a failure."""

    rules: tuple = ("send", "retry", "pipeline", "race", "acquire_slot", "release_slot", "correct", "reset_quota",
                    "import_notes", "import_total", "export", "reload", "restart")
    requests: tuple = ("count", "vote", "quota", "get", "recall", "remember", "forget")
    key_groups: tuple = tuple(KEY_GROUPS)
    countries: tuple = (None, "49", "1", "43")
    caller_names: tuple = (None, "Smith, Anna", "max=50", "once=agi_callerid", "$1", "$2", "x,$1")
    # The durations are too different to be values of one countdown. period_history.py covers those.
    periods: tuple = (None, "for=1h", "for=3h", "per=hour", "per=day", "per=week", "per=month")
    list_formats: tuple = ("numbers", "phone book", "columns")


def mismatches(expected, response):
    return {name: (wanted, response[name]) for name, wanted in expected.items()
            if not (response[name] in wanted if isinstance(wanted, AnyOf) else response[name] == wanted)}


def without_total(expected, request):
    """A count's `total` is the current one, so it may include concurrent counts."""
    return {name: value for name, value in expected.items() if name != "total" or request.verb != "count"}


class Session(stateful.RuleBasedStateMachine):
    """One history on a new node. run() turns the methods that Scope.rules names into rules."""

    def __init__(self, node, scope):
        super().__init__()
        self.node, self.scope, self.model = node, scope, None
        self.programs = []
        self.calls = []  # (LimitCall, Request, country) for each element of model.slots.
        self.counted = []  # The counts that have an id.
        self.ids = (f"order-{number}" for number in itertools.count())
        # In this time zone it is just after noon, so no calendar period ends during the history.
        # Exports have its offset, which an import accepts only within the range of real zones.
        east = (12 * 3600 + 120 - int(time.time()) % 86400) // 60
        self.node.env = {**os.environ, "TZ": f"TST{'-' if east > 0 else '+'}{abs(east) // 60}:{abs(east) % 60:02}"}

    def start(self, country):
        self.model = Model(country)
        open(self.node.log_path, "w").close()  # A failure report shows only the log of its own history.
        self.write_conf()
        self.node.start()
        self.connect()

    def teardown(self):
        try:
            if self.model and not sys.exception():
                model_ledger.check(self.node, self.model)
        finally:
            self.remove_node()

    def remove_node(self):
        for client in self.programs + [call.caller for call, *_ in self.calls]:
            client.close()
        self.node.close()
        self.node.groups.clear()
        shutil.rmtree(self.node.state, ignore_errors=True)

    def write_conf(self):
        country = self.model.country
        self.node.write_conf(node=f"country = {country}" if country else "", scripts="", workers=1)

    def connect(self):
        def connected():
            with contextlib.suppress(ConnectionError, FileNotFoundError):
                program = Program(os.path.join(self.node.state, "ipc", "control"))
                return "node" in program.ask({"do": "status"}) and program
        for program in self.programs:
            program.close()
        self.programs = [eventually(connected, what="the API answers") for _ in range(CONNECTIONS)]
        self.state_pid = self.node.state_pid()

    @contextlib.contextmanager
    def paused(self):
        """Stops the state process, so that it finds the requests sent meanwhile together and puts them in one block."""
        os.kill(self.state_pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.state_pid, signal.SIGCONT)

    def begin(self, request, program):
        """Sends a request. Returns a function that waits for the response."""
        if request.via == "api":
            program.begin(clients.api_request(request))
            return lambda: clients.json_response(request, program.answer()[1])
        if request.via == "ctl":
            return lambda: clients.run_command(self.node, request)
        return clients.begin_call(self.node, request)

    def is_specified(self, *requests):
        model = copy.deepcopy(self.model)
        try:
            for request in requests:
                model.apply(request)
        except Unspecified:
            return False
        return True

    def check(self, request, response):
        if clients.may_be_injected(request):
            if response["status"] == "DENIED" and request.verb not in ("recall", "get"):
                return
            if response["status"] == "DENIED":  # A read may still return what is stored.
                if not response["value"] and response["total"] is None:
                    return
                request, response = dataclasses.replace(request, default=None), response | {"status": "FINAL"}
        expected = self.model.apply(request)
        assert not mismatches(expected, response), f"{request}: expected {expected}, got {response}"

    def request(self, request):
        if self.is_specified(request):
            self.check(request, self.begin(request, self.programs[0])())

    def listing(self, *words):
        return [json.loads(line) for line in self.node.ctl("--json", *words, check=False).stdout.splitlines()]

    def write_file(self, rows, delimiter=","):
        path = os.path.join(self.node.folder, "list.csv")
        with open(path, "w", encoding="utf-8", newline="") as file:
            csv.writer(file, delimiter=delimiter).writerows(rows)
        return path

    # Comparisons of the whole state

    def stored_notes(self):
        notes = self.programs[0].ask({"do": "notes"})["notes"]
        return {(note["name"], note.get("of")): (note["value"], bool(note.get("ends_ms"))) for note in notes}

    @staticmethod
    def expected_notes(model):
        return {(name, listed(key)): note for (name, key), note in model.notes.items()}

    def check_notes_and_counters(self):
        stored, expected = self.stored_notes(), self.expected_notes(self.model)
        assert stored == expected, f"notes: expected {expected}, got {stored}"
        counters = self.programs[0].ask({"do": "counters"})["counters"]
        stored = {row["name"]: row["total"] for row in counters if row["total"]}
        expected = {name: total for (name, _, period), total in self.model.totals.items()
                    if period == COUNTER and total}
        assert stored == expected, f"counters: expected {expected}, got {stored}"

    def check_quotas(self):
        stored = {(row["name"], row.get("of"), row["period"]): row["total"] for row in self.listing("quotas")
                  if row["total"]}
        expected = {(name, listed(key), period or "none"): total
                    for (name, key, period), total in self.model.totals.items() if period != COUNTER and total}
        assert stored == expected, f"quotas: expected {expected}, got {stored}"

    def wait_for_slots(self):
        expected = {(name, listed(key)) if key else name: self.model.slots.count((name, key))
                    for name, key in self.model.slots}

        def stored():
            return {limit: used for limit, used in in_use(self.node).items()
                    if used and "trunk" in (limit, limit[0])}
        eventually(lambda: stored() == expected, what=f"the slots in use are {expected}")

    # Rules

    def send(self, requests):
        for request in requests:
            if request.id:
                request = dataclasses.replace(request, id=next(self.ids))
                self.counted.append(request)
            self.request(request)

    def retry(self, age, via, by):
        first = self.counted[-1 - age % len(self.counted)]
        request = dataclasses.replace(first, via=first.via if first.withheld else via, by=by or first.by)
        self.request(request)

    def pipeline(self, requests):
        """Requests on one connection take effect in the order in which they were sent."""
        if not self.is_specified(*requests):
            return
        with self.paused():
            ids = [self.programs[0].begin(clients.api_request(request)) for request in requests]
        responses = dict(self.programs[0].answer() for _ in requests)
        for request, request_id in zip(requests, ids):
            expected = without_total(self.model.apply(request), request)
            response = clients.json_response(request, responses[request_id])
            assert not mismatches(expected, response), f"pipelined {request}: expected {expected}, got {response}"

    def race(self, requests):
        """Requests on separate connections take effect in some order."""
        if not all(self.is_specified(*order) for order in itertools.permutations(requests)):
            return
        with self.paused():
            pending = [self.begin(request, program) for request, program in zip(requests, self.programs)]
        results = [(request, finish()) for request, finish in zip(requests, pending)]
        notes, candidates = self.stored_notes(), []
        for order in itertools.permutations(results):
            model = copy.deepcopy(self.model)
            if not any(mismatches(without_total(model.apply(request), request), response)
                       for request, response in order) and self.expected_notes(model) == notes:
                candidates.append(model)
        assert candidates, f"no order of the requests explains {results} and the notes {notes}"
        self.model = candidates[0]
        for model in candidates:
            for owner, periods in model.counted_last.items():
                self.model.counted_last.setdefault(owner, set()).update(periods)

    def acquire_slot(self, request):
        if self.is_specified(request):
            call, response = clients.acquire_slot(self.node, request)
            if call.holds:
                self.calls.append((call, request, self.model.country))
            self.check(request, response)
            assert len(self.calls) == len(self.model.slots), f"{request}: got {response}"

    def release_slot(self, position, how):
        position %= len(self.calls)
        call, request, country = self.calls.pop(position)
        del self.model.slots[position]
        with contextlib.closing(call.caller):
            # Changing one country code to another gives a national number a different meaning.
            if how == "free" and country in (None, self.model.country):
                freed = LimitCall(self.node, request.name, *clients.agi_arguments(request)[1:], path="free",
                                  inside=call, env={"agi_callerid": clients.agi_environment(request)["agi_callerid"]})
                assert freed.status == "FINAL", freed.heard.variables
            elif how == "reset":
                call.reset()
            else:
                call.end()
            self.wait_for_slots()

    def correct(self, request):
        self.request(request)
        self.check_quotas()

    def reset_quota(self, name, key, every_key):
        with contextlib.suppress(Unspecified):
            self.model.reset_quota(name, key, every_key)
            self.node.ctl("forget", name, *(["--all", "--yes"] if every_key else ["--of", key] if key else []),
                          check=False)
            self.check_quotas()
            self.request(Request("get", name, key))

    def import_notes(self, name, rows, form, replace):
        rows = [(key, value) for key, value in rows if key and (form == "columns" or is_phone(key))]
        if not rows:
            return
        words = ["--replace"] * replace
        if form == "phone book":
            path = self.write_file([["# Sales"], ["Description", "Number"], *map(reversed, rows)], ";")
            rows = [(key, value or "1") for key, value in rows]
        elif form == "columns":
            path = self.write_file([["Customer", "Since", "Value"], *((listed(key), "May", v) for key, v in rows)])
            words += ["--key-column", "Customer", "--value-column", "3", "--keys", "as-is"]
        else:
            rows = [(key, value or "1") for key, value in rows]
            path = self.write_file(rows)
        self.model.import_notes(name, rows, replace)
        done = self.node.ctl("notes", name, "--import", path, "--yes", *words, check=False)
        # Random rows may repeat one key, be no whole numbers, or have nothing in common with the list.
        answers = ["--keys as-is", "--prepend none", "--max-delete 100%",
                   f"--key-column {2 if form == 'phone book' else 1}"]
        while answer := next((each for each in answers if f" {each}\n" in done.stderr), None):
            answers.remove(answer)
            words += answer.split()
            done = self.node.ctl("notes", name, "--import", path, "--yes", *words, check=False)
        hypothesis.note(f"# exit status {done.returncode}: {done.stderr}" if done.returncode else "# imported")

    def import_total(self, name, total):
        with contextlib.suppress(Unspecified):
            self.model.import_total(name, total)
            self.node.ctl("import", self.write_file([[name, total]]), "--yes")

    def export(self, form):
        """Each listed key finds its note, and importing an export restores deleted notes."""
        for name, key in list(self.model.notes):
            if len(self.model.find(self.model.notes, name, key)) > 1:
                return
            self.request(Request("recall", name, key))
        path = os.path.join(self.node.folder, "export.csv")
        with open(path, "wb") as file:
            subprocess.run([os.path.join(self.node.programs, "tallyctl"), "-d", self.node.state, "notes",
                            "--format", form], stdout=file, check=True)
        for name in sorted({name for name, _ in self.model.notes}):
            self.node.ctl("forget", name, "--all", "--yes")
        assert not self.stored_notes(), f"forget --all left {self.stored_notes()}"
        self.node.ctl("notes", "--import", path, "--yes", check=bool(self.model.notes))
        self.model.restore_export()

    def reload(self, country):
        self.model.country, offset = country, len(self.node.log())
        old_workers = self.node.pids("worker")
        self.write_conf()
        self.node.master.send_signal(signal.SIGHUP)
        self.node.wait_log("is in force", start=offset)
        sockets = {path for path in open_files(self.node.master.pid) if path.startswith("socket:")}

        def listens(pid):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError, PermissionError):
                return sockets & open_files(pid)
        # A replaced worker can accept a call, with the old settings, until it has been scheduled and stops.
        eventually(lambda: not any(map(listens, old_workers)), what="the replaced workers stop listening")

    def restart(self, how, checkpoint):
        if checkpoint:
            self.node.ctl("checkpoint")
        if how == "kill the state process":
            os.kill(self.state_pid, signal.SIGKILL)
            self.node.state_pid(other_than=self.state_pid)
        else:
            while self.calls:  # Otherwise their slots would be released at some time in the next 30 s.
                self.release_slot(0, "end")
            getattr(self.node, how)()
            self.node.start()
        self.connect()
        self.check_quotas()
        self.wait_for_slots()


def rule_arguments(scope):
    """Returns the strategies for the arguments of each rule."""
    one_of = st.sampled_from
    groups = st.shared(st.lists(one_of(scope.key_groups), min_size=1, max_size=2, unique=True))
    keys = groups.flatmap(lambda names: one_of([key for name in names for key in KEY_GROUPS[name]] + [None]))
    periods = st.shared(st.lists(one_of(scope.periods), min_size=1, max_size=3)).flatmap(one_of)
    counters, notes = one_of(COUNTERS[:1] * 3 + COUNTERS[1:]), one_of(NOTES[:1] * 3 + NOTES[1:])
    values, amounts = one_of(VALUES + ("",)), one_of([None, 2, 5, 30])
    maxima = one_of([None, 3, 6, 50, 0])

    @st.composite
    def requests(draw, kinds, vias, keys=keys, caller_names=scope.caller_names):
        kind, via, key = draw(one_of(kinds)), draw(one_of(vias)), draw(keys)
        is_prefix = key is not None and key.endswith("*")
        if via == "callerid" and (key is None or is_prefix):
            via = "agi"
        agi = via in ("agi", "callerid")
        common = {"via": via, "caller_name": draw(one_of(caller_names)) if agi else None}
        if kind == "recall":
            return Request(kind, draw(notes), key, default=draw(one_of([None, "none"])) if agi else None,
                           match=draw(one_of(["prefix", None])) if not is_prefix else None, **common)
        if kind == "remember":
            return Request(kind, draw(notes), key, value=draw(values), old=draw(st.none() | values),
                           period=draw(one_of([None, "for=24h"])), **common)
        if kind == "forget":
            return Request(kind, draw(notes), key, **common)
        if kind == "limit":
            return Request(kind, "trunk", key, max=draw(one_of([1, 2, 0])), **common)
        if kind == "get":
            return Request(kind, draw(counters), key, period=draw(st.none() | periods), **common)
        if kind == "vote" and key and not is_prefix and (via == "callerid" or is_phone(key)):
            return Request("count", draw(counters), key, once=True, vote=draw(one_of([None, "final"])), **common)
        target = {"key": key, "period": draw(periods)} if kind == "quota" else {"via": "agi" if agi else via}
        return Request("count", draw(counters), by=draw(amounts), max=draw(maxima), **{**common, **target},
                       id=draw(one_of([None, "new"])) if "ctl" in vias else None)

    @st.composite
    def batches(draw, vias, size):
        """Draws requests for one or two keys, all for notes or all for totals."""
        on_notes = draw(one_of(scope.requests)) in ("recall", "remember", "forget")
        kinds = [kind for kind in scope.requests if (kind in ("recall", "remember", "forget")) == on_notes]
        kinds += [kind for kind in kinds if kind in ("remember", "quota")] * 2
        hot_keys = one_of(draw(st.lists(keys, min_size=1, max_size=2)))
        return draw(st.lists(requests(kinds, vias, hot_keys, [None]), min_size=2, max_size=size))

    @st.composite
    def corrections(draw):
        verb, key = draw(one_of(["add", "set"])), draw(keys)
        return Request(verb, draw(counters), key, via="ctl", period=draw(st.none() | periods) if key else None,
                       by=draw(one_of([2, 7, -3 if verb == "add" else 0])))

    return {
        "send": {"requests": st.lists(requests(scope.requests, ["api", "agi", "callerid"] * 2 + ["ctl"]),
                                      min_size=1, max_size=4)},
        "retry": {"age": st.integers(0, 3), "via": one_of(["api", "agi", "ctl"]), "by": one_of([None, 4])},
        "pipeline": {"requests": batches(["api"], 8)},
        "race": {"requests": batches(["api", "agi", "callerid"], CONNECTIONS)},
        "acquire_slot": {"request": requests(["limit"], ["agi", "callerid"])},
        "release_slot": {"position": st.integers(0, 3), "how": one_of(["end", "reset", "free"])},
        "correct": {"request": corrections()},
        "reset_quota": {"name": counters, "key": keys, "every_key": st.booleans()},
        "import_notes": {"name": notes, "rows": st.lists(st.tuples(keys, values), min_size=1, max_size=6),
                         "form": one_of(scope.list_formats), "replace": one_of([False, True])},
        "import_total": {"name": counters, "total": one_of([4, 49])},
        "export": {"form": one_of(["csv", "excel"])},
        "reload": {"country": one_of(scope.countries)},
        "restart": {"how": one_of(["stop", "kill", "kill the state process"]), "checkpoint": st.booleans()},
    }


def run(node, scope, seed, histories, steps, shrink=True):
    """Runs random histories on a node that has not been started. Raises AssertionError at the first disagreement."""
    arguments = rule_arguments(scope)
    preconditions = {"retry": lambda self: self.counted, "release_slot": lambda self: self.calls}

    executed, failures = set(), []

    def copy_of(name):
        """Hypothesis marks the function that it decorates, so each run needs its own."""
        def method(self, *positional, then=(), **values):
            executed.add(name)
            try:
                getattr(Session, name)(self, *positional, **values)
                Session.send(self, then)
            except Exception as error:
                failures.append(error)
                raise
        method.__name__ = name
        return method

    # Hypothesis disables a random subset of the rules in each history. Requests follow every rule, to keep them in.
    then = {"then": arguments["send"]["requests"]} if "send" in scope.rules else {}
    members = {name: stateful.rule(**arguments[name], **then)(copy_of(name)) for name in scope.rules}
    for name in members.keys() & preconditions:
        members[name] = stateful.precondition(preconditions[name])(members[name])
    members["start"] = stateful.initialize(country=st.sampled_from(scope.countries))(copy_of("start"))
    members["check_notes_and_counters"] = stateful.invariant()(copy_of("check_notes_and_counters"))
    machine = type("Machine", (Session,), members)

    hypothesis.configuration.set_hypothesis_home_dir(os.path.join(node.folder, "hypothesis"))
    settings = hypothesis.settings(
        max_examples=histories, stateful_step_count=steps, database=None, deadline=None, report_multiple_bugs=False,
        suppress_health_check=list(hypothesis.HealthCheck),
        phases=[hypothesis.Phase.generate] + [hypothesis.Phase.shrink] * shrink)
    try:
        stateful.run_state_machine_as_test(hypothesis.seed(seed)(lambda: machine(node, scope)), settings=settings)
    except hypothesis.errors.Flaky as flaky:  # It has the history, but not the failure that did not recur.
        raise failures[0] from flaky
    assert executed >= set(scope.rules), f"too few histories: {set(scope.rules) - executed} never ran"

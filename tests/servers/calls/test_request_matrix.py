"""Every operation, with every option and kind of name, either takes effect or reports that it did not.

A cell of the matrix is one such combination, and uses a fresh name. Run pytest with -s for the number of cells."""

import grp
import json
import os
import re
from collections.abc import Callable
from typing import NamedTuple

import pytest

from support.api_client import Program
from support.documents import text_of
from support.harness import ROOT, ServerTest, TALLYCTL, avoid_midnight, eventually, free_port, run
from support.http_api import DESCRIPTION, api_settings, wait_serving
from support.page import blocks_of
from support.request_interfaces import client_request, command, route, script, waiting_command

# A valid value for each option of common/request/verb.h.
OPTIONS = {"by": 3, "id": "order-1", "tag": "red", "wait": "1s", "late": "fail", "once": "4930123456", "vote": "poll",
           "max": 6, "of": "k1", "for": "2h", "per": "month", "if": "old", "default": "fallback", "match": "prefix",
           "rolling": "yes", "soft-max": 2, "call-details": "61//call.1"}
SYNTAXES = ("y%Y", "agi_callerid", "x-agi_callerid", "${callerid}")

COUNTER, VOTE, UNKNOWN = "counter", "vote", "unknown"
QUOTA, LIMIT, NOTE = (f"{noun} without keys" for noun in ("quota", "limit", "note"))
KEYED_QUOTA, KEYED_LIMIT, KEYED_NOTE = (f"{noun} with keys" for noun in ("quota", "limit", "note"))
QUOTAS, LIMITS, NOTES = (QUOTA, KEYED_QUOTA), (LIMIT, KEYED_LIMIT), (NOTE, KEYED_NOTE)
KINDS = (COUNTER, VOTE, *QUOTAS, *LIMITS, *NOTES, UNKNOWN)


class Cell:
    """A name of one kind, and the operation to try on it. Its counter, quota or note starts with the value 5."""

    def __init__(self, test, name, operation, kind):
        self.node, self.control, self.client, self.api_port = test.server, test.control, test.client, test.port
        self.name, self.operation, self.kind = name, operation, kind
        self.counter = name + operation.suffix
        self.calls, self.outcomes = [], []
        self.key = {"of": "k1"} if "with keys" in kind else {}
        if kind == VOTE:
            self.control.count("candidate", name, once="4930999999", vote=name)
        elif kind in (COUNTER, *QUOTAS):
            self.control.count(name, "setup-1", by=5, **self.key, **({"for": "30d"} if kind in QUOTAS else {}))
        elif kind in NOTES:
            self.ask("remember", value="5", **self.key)
        elif kind in LIMITS:
            script("limit")(self, name, {"value": 9, **self.key})

    def send(self, **options):
        name = options.pop("name", self.name)
        self.outcomes.append(self.operation.send(self, name, {**self.operation.operand, **options}))
        return self.outcomes[-1]

    def ask(self, verb, **members):
        return self.control.ask({"do": verb, "name": self.name, **members})

    def total(self):
        return sum(row["total"] for row in self.control.ask({"do": "counters", "names": [self.counter]})["counters"])

    def stored(self, listing):
        return self.ask("notes")["notes"] if listing == "notes" else self.ask("limits", only=listing)[listing]

    def warnings(self, kinds=("ignored", "ambiguous")):
        return " ".join(f"{row['name']}: {row['advice']}"
                        for row in self.control.ask({"do": "status"}).get("warnings", ())
                        if self.name in row["name"] and row["kind"] in kinds)

    def reports(self):
        return (" ".join(outcome.message for outcome in self.outcomes) + " " + self.warnings()).strip()


# ---- Probes. Each takes a cell and at most one option, and returns whether the stored state shows the effect. ----

def adds(amount, requests=1):
    def probe(cell, option):
        before = cell.total()
        for _ in range(requests):
            cell.send(**option)
        return cell.total() == before + amount
    return probe


def corrects(requests=1):
    """The total rises from 5 to 7, and a quota gets no counter beside it."""
    def probe(cell, option):
        return adds(2 if cell.kind == COUNTER else 0, requests)(cell, option) and cell.ask("get")["total"] == 7
    return probe


def stops_at_max(cell, _):
    return adds(1, requests=2)(cell, {"max": cell.total() + 1})


def logs_tag(cell, option):
    cell.send(**option)
    return option["tag"] in cell.node.ctl("log", "--counter", cell.counter).stdout


def logs_call(cell, option):
    cell.send(**option)
    return "61s id=call.1" in cell.node.ctl("log", "--counter", cell.counter).stdout


def joins_vote(cell, _):
    ballot = {"once": OPTIONS["once"], "vote": f"poll-{cell.name}"}
    return adds(1)(cell, ballot) and cell.control.count("rival", cell.name, **ballot).get("repeat")


def is_parsed(cell, option):
    """For options that matter only if a result is late. The tests of clusters cover their effect."""
    condition = {"if": cell.ask("recall")["value"] or ""} if "late" in option and cell.operation.operand else {}
    return cell.send(**option, **condition).served and not cell.send(**dict.fromkeys(option, "bad")).served


def changes_quota(cell, option):
    (name, value), = option.items()
    before = cell.stored("quotas")
    return adds(0)(cell, option) and any(row.get(name) == value or row["period"] == f"{name}={value}"
                                         for row in cell.stored("quotas") if row not in before)


def rolls(cell, option):
    """A fixed window of a week would not end at a multiple of a thousandth of it."""
    return cell.send(**option, **{"for": "7d"}).served and any(
        row["period"] == "for=7d" and row["ends_ms"] % 604800 == 0 for row in cell.stored("quotas"))


def shows_soft_max(cell, option):
    return cell.send(**option, by=3, per="day").served and any(
        (row["period"], row["amount"], row.get("max")) == ("per=day", 3, 2) for row in cell.stored("quotas"))


def reads(cell, option):
    return cell.send(**option).result == "5"


def reads_period(cell, option):
    cell.control.count(cell.name, "probe-1", by=6, **option)
    cell.control.count(cell.name, "probe-2", by=8, per="week")
    return cell.send(**option).result == "6"


def reads_rolling(cell, option):
    """Without the option, this duration would be taken for a countdown to the end of the cell's 30 days."""
    return not reads(cell, {**option, "for": "2591990s"}) and reads(cell, {**option, "for": "30d"})


def reads_default(cell, option):
    return reads(cell, option) and cell.ask("forget") and cell.send(**option).result == option["default"]


def reads_prefix(cell, option):
    cell.ask("remember", of="0900*", value="premium")
    return cell.send(of="0900123", **option).result == "premium"


def stores(cell, option):
    cell.send(**option)
    return any((row["value"], row.get("of"), "ends_ms" in row) == ("new", option.get("of"), "for" in option)
               for row in cell.stored("notes"))


def compares(cell, option):
    return not stores(cell, option) and cell.ask("remember", value=option["if"]) and stores(cell, option)


def stores_once(cell, option):
    """A retry of a conditional write must not fail on the value that it has stored."""
    option = {**option, "if": cell.ask("recall")["value"] or ""}
    return stores(cell, option) and cell.send(**option).served


def removes(cell, option):
    return cell.send(**option).served and eventually(lambda: not any(
        row.get("amount", 1) for listing in ("notes", "quotas", "slots") for row in cell.stored(listing)))


def takes_slot(cell, option):
    def used():
        return sum(row.get("of") == option.get("of") for row in cell.stored("slots"))
    before = used()
    return cell.send(**option).served and used() == before + 1


def closes(cell, _):
    ballot = {"once": OPTIONS["once"]} if cell.kind == VOTE else {}
    return cell.send().served and cell.control.count(cell.name, "probe-1", **ballot)["status"] == "DENIED"


def lists(cell, _):
    return cell.name in cell.send().result


def lists_key(cell, option):
    """A note under another key must be left out."""
    cell.ask("remember", of="k2", value="other")
    result = cell.send(**option).result
    return "other" not in result and (cell.name in result) == (cell.kind == KEYED_NOTE)


# ---- The matrix ----

class Operation(NamedTuple):
    send: Callable
    # For each supported option, and for None: the probe, and the kinds of name that it applies to.
    effects: dict
    operand: dict = {}
    suffix: str = ""  # appended to the name to give the counter


def only(effects, *options):
    return {option: effects[option] for option in (None, *options)}


def without(effects, *options):
    return {option: effect for option, effect in effects.items() if option not in options}


def for_all_kinds(probes):
    return {option: (probe, KINDS) for option, probe in probes.items()}


def plain(probe, *kinds):
    return {None: (probe, kinds)}


def finds(*kinds):
    return plain(lambda cell, _: lists(cell, _) == (cell.kind in kinds), *KINDS)


def keyed(probe, *pairs):
    return {None: (probe, [pair[0] for pair in pairs]), "of": (probe, [pair[1] for pair in pairs])}


def with_wait(effects):
    """API clients give `wait` in milliseconds, for any write."""
    return {**effects, "wait": (lambda cell, _: is_parsed(cell, {"wait": 30000}), effects[None][1])}


COUNT = for_all_kinds({None: adds(1), "by": adds(3), "id": adds(1, requests=2), "tag": logs_tag, "wait": is_parsed,
                       "late": is_parsed, "once": adds(1, requests=2), "vote": joins_vote, "max": stops_at_max,
                       "of": changes_quota, "for": changes_quota, "per": changes_quota, "rolling": rolls,
                       "soft-max": shows_soft_max, "call-details": logs_call})
CALLS_ONLY = ("soft-max", "call-details")
GET = {None: (reads, [COUNTER, QUOTA]), "of": (reads, [KEYED_QUOTA]), "for": (reads_period, [QUOTA]),
       "per": (reads_period, [QUOTA]), "rolling": (reads_rolling, [QUOTA])}
RECALL = {**keyed(reads, NOTES), "default": (reads_default, [NOTE]), "match": (reads_prefix, [KEYED_NOTE])}
REMEMBER = for_all_kinds({None: stores, "of": stores, "for": stores, "if": compares, "late": is_parsed,
                          "id": stores_once})
FORGET = keyed(removes, NOTES)
CORRECT = {"of": (changes_quota, [KEYED_QUOTA]), "for": (changes_quota, [QUOTA]), "per": (changes_quota, [QUOTA])}
NEW = {"value": "new"}


def table(interface, rows):
    return {title: Operation(interface(title), *row) for title, *row in rows}


SCRIPTS = table(script, [
    ("count", COUNT), ("get", GET), ("recall", RECALL), ("remember", without(REMEMBER, "id"), NEW), ("forget", FORGET),
    ("limit", for_all_kinds({None: takes_slot, "of": takes_slot}), {"value": 9}), ("free", keyed(removes, LIMITS)),
    ("hits/{}", only(COUNT, "once", "vote")), ("vote/{}", only(COUNT, "once", "vote"), {}, "-1")])
COMMANDS = table(command, [
    ("count {}", without(COUNT, "wait", *CALLS_ONLY)), ("get {}", GET),
    ("recall {}", without(RECALL, "default")),
    ("remember {}", without(REMEMBER, "id"), NEW), ("forget {}", keyed(removes, NOTES, QUOTAS)),
    ("forget {} --quota", keyed(removes, QUOTAS)), ("forget {} --all --yes", plain(removes, *NOTES, *QUOTAS)),
    ("add {} 2 --reason test", {**plain(corrects(), COUNTER, QUOTA), **CORRECT, "id": (
        lambda cell, _: corrects(requests=2)(cell, {"id": os.urandom(16).hex()}), [COUNTER, QUOTA])}),
    ("set {} 7", {**plain(corrects(), COUNTER, QUOTA), **CORRECT}),
    ("retire {}", plain(lambda cell, _: cell.send().served and cell.ask("get")["retired"], COUNTER)),
    ("close {}", plain(closes, VOTE)), ("close {} --all", plain(closes, VOTE, COUNTER, UNKNOWN)),
    ("counters {}", plain(lists, COUNTER)), ("notes {}", plain(lists, *NOTES)),
    ("quotas {} --json", plain(lists, *QUOTAS)), ("limits {} --json", plain(lists, *LIMITS, *QUOTAS)),
    ("log --counter {} --json", plain(lists, COUNTER)), ("export --counter {} --json", plain(lists, COUNTER)),
    ("log --notes {} --json", {**plain(lists, *NOTES), "of": (lists_key, NOTES)})])
WAITING_COMMANDS = table(waiting_command, [
    ("when {} 5 -- printenv TALLY_TOTAL", without(GET, "rolling")), ("watch {} --json", plain(lists, COUNTER)),
    ("watch --notes {} --json", plain(lists, *NOTES))])
READING_COMMANDS = [operation for title, operation in (COMMANDS | WAITING_COMMANDS).items() if title.split()[0] in
                    "get recall counters notes quotas limits log export when watch".split()]
CLIENT_REQUESTS = table(client_request, [
    ("count", with_wait(without(COUNT, *CALLS_ONLY))), ("get", GET),
    ("recall", without(RECALL, "default")),
    ("remember", with_wait(REMEMBER), NEW), ("forget", with_wait(FORGET))])
ROUTES = table(route, [
    ("POST /v1/counters/{name}", with_wait(without(COUNT, *CALLS_ONLY))), ("GET /v1/counters/{name}", GET),
    ("GET /v1/notes/{name}", without(RECALL, "default")), ("PUT /v1/notes/{name}", with_wait(REMEMBER), NEW),
    ("POST /v1/notes/{name}", with_wait(REMEMBER), NEW), ("DELETE /v1/notes/{name}", with_wait(FORGET)),
    ("DELETE /v1/quotas/{name}", with_wait(keyed(removes, QUOTAS))),
    # These listings are searches, for which an empty result is correct.
    ("GET /v1/counters?prefix={name}", finds(COUNTER)), ("GET /v1/lists?name={name}", finds(*NOTES)),
    ("GET /v1/notes?name={name}", {**finds(*NOTES), "of": (lists_key, KINDS)}),
    ("GET /v1/limits?name={name}", finds(*LIMITS)), ("GET /v1/quotas?name={name}", finds(*QUOTAS))])

# Commands and options whose effect does not depend on a kind of name. The tests of each command cover them.
OTHER_COMMAND_OPTIONS = {
    "backup": "with-key keep history", "checkpoint": "", "close": "forget",
    "cluster": "address merge prefix keep add drop force no-install format",
    "config": "", "counters": "sort reverse format limit all", "doctor": "number",
    "epoch": "", "etcd": "",
    "export": "format by node tag since until month all kind name of", "fsck": "", "help": "", "key": "fingerprint",
    "import": "key-column value-column sheet yes",
    "log": "node tag since until month limit follow from format all kind name", "limits": "format",
    "quotas": "format", "phone": "label since at corrects minutes calls remove force ignore-unreachable",
    "locks": "format run", "unlock": "", "check-out": "undo force id ignore-unreachable",
    "phones": "locked labels format", "lock": "force", "stays": "by since prices labels format",
    "statement": "of per for since until month stay labels format",
    "bill": "of prefix label by stay prices since until month labels format",
    "price": "prefix since force undo format",
    "report": "by of per for kind since until month sum format",
    "notes": "format import key-column value-column expiry-column prefixes replace yes "
             "extra-keys date-order prepend keys max-delete sheet encoding",
    "peers": "format", "restore": "key new-key skip counter", "retire": "undo reason", "set": "reason",
    "gaps": "dismiss format",
    "call": "seconds to waive undo reason force add of answered route number cdr id name per for unit",
    "credit": "minutes take-back id reason force name answered",
    "top-up": "minutes calls take-back id reason force",
    "status": "verbose", "token": "lan role address", "top": "", "verify": "", "version": "", "votes": "format",
    "watch": "from limit events run"}
OTHER_ROUTES = {"GET /v1/reports/{name}", "GET /v1/events", "GET /v1/usage", "POST /v1/corrections/{name}",
                "GET /v1/votes", "DELETE /v1/votes/{name}", "GET /v1/today", "GET /v1/statements/{name}",
                "GET /v1/revisions/{name}", "GET /v1/phones", "GET /v1/phone", "GET /v1/locks", "GET /v1/refusals",
                "PUT /v1/phone/lock", "DELETE /v1/phone/lock", "PUT /v1/phone/allowances/{name}", "GET /v1/phone/stays",
                "DELETE /v1/phone/allowances/{name}", "POST /v1/phone/check-out", "POST /v1/phone/check-out/undo",
                "GET /v1/bill", "POST /v1/phone/remove", "GET /v1/prices", "PUT /v1/prices", "DELETE /v1/prices",
                "POST /v1/phone/balances/{name}", "POST /v1/phone/label/correct", "GET /v1/operations/{id}",
                "POST /v1/calls", "PUT /v1/calls", "DELETE /v1/calls", "GET /v1/prices/check",
                "POST /v1/keys", "POST /v1/imports/{name}", "GET /v1/status", "GET /v1/token", "GET /v1/openapi.json"}


# ---- Checks. Each returns what is wrong with a cell, or None. ----

def expect_report(cell, pattern):
    reports = cell.reports()
    if not reports:
        return "silent"
    return None if re.search(pattern, reports) else f"no advice: {reports}"


def is_absent_note(cell):
    """To the node, an unset note is no mistake, unless a forget may have been meant for a quota."""
    return any(cell.operation is operations[title] for operations, reads, removes in (
        (SCRIPTS, ["recall"], ["forget"]), (CLIENT_REQUESTS, ["recall"], ["forget"]),
        (ROUTES, ["GET /v1/notes/{name}"], ["DELETE /v1/notes/{name}"]))
        for title in reads + (removes if cell.kind not in QUOTAS else []))


def check_supported(cell, option):
    probe, kinds = cell.operation.effects[option]
    given = {option: OPTIONS[option]} if option else {}
    if cell.kind in kinds:
        if not probe(cell, given):
            return f"no effect: {cell.outcomes}"
        spurious = cell.warnings(["ignored"]) or "does not apply" in cell.reports()
        return f"spurious warning: {cell.reports()}" if spurious else None
    outcome = cell.send(**{"match": {**given, "of": "k1"}, "wait": {"wait": 30000},
                           "rolling": {**given, "for": "2h"},
                           "id": {"id": os.urandom(16).hex()}}.get(option, given))
    if cell.operation in SCRIPTS.values() and not outcome.served:
        return f"a call is refused: {outcome}"
    if cell.kind == UNKNOWN:
        return f"found something: {outcome}" if outcome.result == "5" else None
    if cell.kind not in NOTES and is_absent_note(cell):
        return f"spurious warning: {cell.warnings()}" if cell.warnings() else None
    if "there are notes with keys" in outcome.result:
        return None
    return expect_report(cell, cell.kind.split()[0])


def check_unsupported(cell, option):
    outcome = cell.send(**{option: OPTIONS[option]})
    if cell.operation in [SCRIPTS[name] for name in ("count", "get", "hits/{}", "vote/{}")] and not (
            outcome.served or "did you mean" in outcome.message):
        return f"a call is refused: {outcome}"
    return expect_report(cell, rf"(option |--|['\"]){option}\b")


def check_syntax(cell, argument, syntax):
    is_call = cell.operation in SCRIPTS.values()
    companion = {"vote": {"once": OPTIONS["once"]}}.get(argument, {})
    outcome = cell.send(**companion, **{argument: f"{cell.name}-{syntax}" if argument == "name" else syntax})
    if (argument, syntax) == ("name", "y%Y") and cell.operation in READING_COMMANDS:
        return f"not expanded: {cell.reports()}" if "literally" in cell.reports() or syntax in cell.reports() else None
    if not is_call or syntax != ("y%Y" if argument == "name" else "agi_callerid"):
        return expect_report(cell, "literally" if outcome.served else ".")
    if "literally" in cell.reports():
        return f"spurious warning: {cell.reports()}"
    state = json.dumps([cell.stored(listing) for listing in ("notes", "quotas", "slots")])
    return f"not expanded: {outcome} {state}" if syntax in state + outcome.result + outcome.message else None


def cells_of(title, operation):
    """Yields (kind, check, arguments of the check)."""
    for option in (None, *OPTIONS):
        if option in operation.effects:
            # To watch an unknown name is to wait for it, so there is no outcome.
            yield from ((kind, check_supported, [option]) for kind in KINDS
                        if not (kind == UNKNOWN and title.startswith("watch")))
        elif option not in OTHER_COMMAND_OPTIONS.get(title.split()[0], "").split():
            # Only scripts serve a request with an unsupported option. The rest refuse it before they look up the name.
            yield from ((kind, check_unsupported, [option])
                        for kind in (KINDS if operation in SCRIPTS.values() else [UNKNOWN]))
    for argument in ("name", *operation.operand, *filter(None, operation.effects)) if "?" not in title else ():
        yield from ((UNKNOWN, check_syntax, [argument, syntax]) for syntax in SYNTAXES)


def speaking_scripts():
    """Returns the listing in the manual, which a unit test compares with the program."""
    return next(block.text for block in blocks_of("deploy/docs/dialplan.md") if "[script hits]" in block.text)


class Matrix(ServerTest):
    def check(self, operations):
        avoid_midnight()  # Some cells use quotas per week or per month.
        os.chmod(self.folder, 0o755)  # [programs] requires that its group can reach the socket.
        self.port, socket = free_port(), os.path.join(self.folder, "run", "clients")
        without_pause = [text.replace("step = wait 1s\n", "") for text in speaking_scripts().split("\n\n")]
        self.server = self.node(workers=1, scripts="\n".join([
            *without_pause, api_settings(self.port),
            f"[programs]\nsocket = {socket}\ngroup = {grp.getgrgid(os.getgid()).gr_name}\nnotes = write\n"])).start()
        wait_serving(self.port)
        eventually(lambda: os.path.exists(socket), what="the socket for clients exists")
        cells = [(title, *cell) for title, operation in operations.items() for cell in cells_of(title, operation)]
        wrong = []
        with Program(os.path.join(self.server.state, "ipc", "control")) as self.control, Program(socket) as self.client:
            for number, (title, kind, check, arguments) in enumerate(cells):
                cell = Cell(self, f"n{number:04}", operations[title], kind)
                if fault := check(cell, *arguments):
                    wrong.append(f"{title} | {kind} | {arguments} | {fault}")
                for call in cell.calls:
                    call.end()
        print(f"\n{len(cells)} cells, {len(wrong)} wrong", *wrong, sep="\n")
        self.assertEqual(len(wrong), 0, wrong[:5])

    def test_built_in_scripts(self):
        self.check(SCRIPTS)

    def test_commands(self):
        self.check(COMMANDS | WAITING_COMMANDS)

    def test_client_api(self):
        self.check(CLIENT_REQUESTS)

    def test_http_routes(self):
        self.check(ROUTES)


@pytest.mark.quick
class Completeness(ServerTest):
    def test_every_option_of_a_verb_has_a_row(self):
        with open(os.path.join(ROOT, "common", "request", "verb.h"), encoding="utf-8") as file:
            names = re.findall(r"(?m)^ +verb_option_(\w+)", file.read().lower())
        self.assertCountEqual([name.replace("_", "-") for name in names], OPTIONS)

    def test_every_built_in_script_has_a_row(self):
        self.assertCountEqual(re.findall(r'"\[script (\w+)]\\n"', text_of("common", "script", "ready.c")),
                              ["refused", *(title.split("/")[0] for title in SCRIPTS)])

    def test_every_route_has_a_row(self):
        with open(DESCRIPTION, encoding="utf-8") as file:
            routes = {f"{method.upper()} {path.removesuffix('/{key}')}"
                      for path, methods in json.load(file)["paths"].items()
                      for method in methods.keys() - {"parameters"}}
        self.assertEqual(routes - OTHER_ROUTES, {title.split("?")[0] for title in ROUTES})

    def test_every_command_and_each_of_its_options_has_a_row(self):
        def options(text):
            return set(re.findall(r"(?m)^  (?:-\w,|   ) --([\w-]+)", text))

        rows = {name: set(names.split()) for name, names in OTHER_COMMAND_OPTIONS.items()}
        for title, operation in (COMMANDS | WAITING_COMMANDS).items():
            rows.setdefault(title.split()[0], set()).update(re.findall(r"--(\w+)", title),
                                                            filter(None, operation.effects))
        overview = run(TALLYCTL, "--help").stdout
        for name in re.findall(r"(?m)^  ([a-z][a-z-]*) ", overview):
            accepted = options(run(TALLYCTL, name, "--help").stdout)
            self.assertEqual(accepted - options(overview), rows[name] - {"json"}, name)

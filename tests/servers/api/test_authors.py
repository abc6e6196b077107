"""The log names the author and the operation of each change that was made over HTTP or with tallyctl."""

import csv
import json
import os
import pwd
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.etcd import Etcd
from support.harness import BIN, TALLYCTL, Callers, call, eventually, free_port, run
from support.http_api import ApiTest, api_settings, request, token, wait_serving
from support.releases import last_release_programs

UNIX = f"unix:{pwd.getpwuid(os.geteuid()).pw_name}"
TOKENS = (token("desk", count="*", read="*", write="*", history="*", correct="*") +
          token("night", read="*", write="*", history="vip"))


def batch(*keys):
    return {"notes": [{"of": key, "value": "x"} for key in keys]}


def log(node, *words):
    return [json.loads(line) for line in node.ctl("--json", "log", *(words or ["--all"])).stdout.splitlines()]


def without_authors(events):
    return [{name: value for name, value in each.items() if name not in ("by", "operation", "operation_kind")}
            for each in events]


def ctl(node, *words, sudo_user=""):
    return run(os.path.join(node.programs, "tallyctl"), "-c", node.conf, *words,
               env=os.environ | {"SUDO_USER": sudo_user})


def import_list(node, *keys, sudo_user=""):
    path = Path(node.folder, "list.csv")
    path.write_text("".join(f"{key},spam\n" for key in keys), encoding="ascii")
    ctl(node, "notes", "block", "--import", str(path), "--yes", sudo_user=sudo_user)


@pytest.fixture(autouse=True)
def without_sudo(monkeypatch):
    monkeypatch.delenv("SUDO_USER", raising=False)


class AuthorsTest(ApiTest):
    def setUp(self):
        super().setUp()
        self.start(TOKENS)

    def send(self, *args, by="desk", user="", operation="", code=200, **options):
        headers = {name: value for name, value in (("Tally-User", user), ("Tally-Operation", operation)) if value}
        return self.ask(code, *args, secret=f"secret-of-{by}", headers=headers, **options).json

    def events(self, by="desk"):
        return self.send("GET", "/v1/events", by=by)["events"][::-1]

    def change_everything(self):
        """Returns the kind, the change, the name and the author of each event."""
        node = self.server
        import_list(node, "+49301000001", "+49301000002", sudo_user="anna")
        self.send("POST", "/v1/notes/block", batch("a"), user="u1")
        self.send("DELETE", "/v1/notes/block/a", by="night")
        call(node, "remember", ["block=call", "of=b"])
        ctl(node, "remember", "mode=night", sudo_user="ben")
        call(node, "count", ["hits"])
        node.ctl("count", "hits")
        self.send("POST", "/v1/counters/hits", key="count")
        self.send("POST", "/v1/corrections/hits", {"by": 5}, key="correction")
        node.ctl("add", "hits", "2", "--reason", "missed")
        node.ctl("retire", "hits")
        self.send("POST", "/v1/counters/yes", {"vote": "poll", "once": "+49301000003"}, key="vote")
        self.send("DELETE", "/v1/votes/poll")
        call(node, "count", ["calls", "of=201"])
        self.send("DELETE", "/v1/quotas/calls/201", by="night")
        return [("note", "remember", "block", f"{UNIX}/anna"), ("note", "remember", "block", f"{UNIX}/anna"),
                ("note", "remember", "block", "token:desk/u1"), ("note", "forget", "block", "token:night"),
                ("note", "remember", "block", None), ("note", "remember", "mode", f"{UNIX}/ben"),
                *[("counter", "count", "hits", None)] * 3, ("counter", "correct", "hits", "token:desk"),
                ("counter", "correct", "hits", UNIX), ("counter", "retire", "hits", UNIX),
                ("counter", "count", "yes", None), ("vote", "close", "poll", "token:desk"),
                ("quota", "count", "calls", None), ("quota", "reset", "calls", "token:night")]


@pytest.mark.sanitized
class Authors(AuthorsTest):
    def test_every_change_but_counts_votes_and_calls_has_its_author_also_in_a_backup(self):
        expected = self.change_everything()
        events, backup = self.events(), os.path.join(self.folder, "backup")
        self.assertEqual([(each["kind"], each["op"], each["name"], each.get("by")) for each in events], expected)
        self.assert_described()
        self.server.ctl("backup", backup)
        stored = run(TALLYCTL, "-d", backup, "--json", "log", "--all").stdout
        self.assertEqual(list(map(json.loads, stored.splitlines())), events)
        for words, kind in (["--all"], None), (["--notes"], "note"), ([], "counter"):
            authors = [by or "" for each, _, _, by in expected if kind in (None, each)]
            lines = self.server.ctl("log", *words).stdout.splitlines()
            rows = self.server.ctl("log", *words, "--format", "csv").stdout.splitlines()
            self.assertEqual([line.partition("\tby ")[2] for line in lines], authors)
            self.assertEqual([row[-1] for row in csv.reader(rows)], ["by", *authors])
            self.assertEqual([each.get("by", "") for each in log(self.server, *words, "--limit", "99")], authors)

    def test_an_operation_is_one_command_one_check_out_or_the_requests_with_one_key(self):
        import_list(self.server, "+49301000001", "+49301000002")
        import_list(self.server, "+49301000003")
        self.send("POST", "/v1/notes/block", batch("a", "b"), operation="import 1")
        self.send("PUT", "/v1/notes/block/alone", {"value": "x"})
        self.send("POST", "/v1/notes/block", batch("c", "d"), operation="2")
        self.send("POST", "/v1/notes/block", batch("e"), operation="important")
        self.send("DELETE", "/v1/notes/block/a", operation="import 1")
        self.send("PUT", "/v1/notes/block/f", {"value": "x"}, operation="import 1", by="night")
        self.send("PUT", "/v1/notes/block/g", {"value": "x"}, operation="import 1", user="ben")
        self.send("PUT", "/v1/notes/block/h", {"value": "x"}, operation="undo 1")
        events = self.events()
        numbers = {None: 0}
        self.assertEqual([(numbers.setdefault(each.get("operation"), len(numbers)), each.get("operation_kind"))
                          for each in events],
                         [(1, "import"), (1, "import"), (2, "import"), (3, "import"), (3, "import"), (0, None),
                          (4, None), (4, None), (5, None), (3, "import"), (6, "import"), (7, "import"), (8, "undo")])
        self.send("POST", "/v1/corrections/prepaid?of=201&by=-9&per=none&force=true", key="1")
        self.send("POST", "/v1/phone/check-out?phone=201", key="2", user="dora")
        check_out = self.events()[len(events) + 1:]
        self.assertGreater(len(check_out), 1)
        self.assertEqual({(each["by"], each["operation"]) for each in check_out},
                         {("token:desk/dora", check_out[0]["operation"])})

    def test_a_retry_keeps_the_first_author(self):
        call(self.server, "count", ["hits"])
        for user in "first", "second":
            self.send("POST", "/v1/corrections/hits", {"by": 5, "reason": "r"}, key="k", user=user)
            self.send("PUT", "/v1/notes/block/a", {"value": "x"}, key="k", user=user)
        self.assertEqual([each.get("by") for each in self.events()], [None, "token:desk/first", "token:desk/first"])

    def test_no_token_can_appear_as_another(self):
        for user in "/../night", "x token:night", "x import":
            self.send("PUT", "/v1/notes/block/a", {"value": user}, user=user, operation="token:night import")
        self.send("POST", "/v1/notes/by", batch("token:night", "token:desk", "next"))
        self.send("PUT", "/v1/notes/block/b", {"value": "x", "token_user": "night"}, code=400)
        for member in "token_user", "operation", "token":
            self.send("POST", "/v1/notes/block", {"notes": [{"of": "c", "value": "x", member: "secret-of-night"}]},
                      code=400)
        self.send("PUT", "/v1/notes/block/d", {"value": "x"}, operation="x" * 97, code=400)
        self.send("POST", "/v1/counters/hits", {"tag": "x by token:night"}, key="1")
        events = self.send("GET", "/v1/events?previous=true")["events"][::-1]
        self.assertEqual([each.get("by") for each in events],
                         ["token:desk/_.._night", "token:desk/x_token_night", "token:desk/x_import",
                          *["token:desk"] * 3, None])
        self.assertEqual([each for each in events if "operation_kind" in each or "previous_unknown" in each], [])
        self.assertNotIn("\tby token:night", self.server.ctl("log", "--all").stdout)
        self.assertEqual(len(self.server.ctl("notes", "by").stdout.splitlines()), 3)

    def test_authors_need_the_right_to_the_history_and_stay_out_of_checkpoints(self):
        self.send("PUT", "/v1/notes/block/a", {"value": "x"})
        self.send("PUT", "/v1/notes/vip/a", {"value": "x"}, user="anna")
        self.assertEqual([(each["name"], each["by"]) for each in self.events("night")], [("vip", "token:desk/anna")])
        self.server.stop()
        stored = b"".join(path.read_bytes() for path in Path(self.server.state, "log").glob("*.checkpoint"))
        self.assertEqual((b"vip" in stored, b"token:desk" in stored), (True, False))


@pytest.mark.slow
class LastRelease(AuthorsTest):
    def test_it_verifies_and_replays_the_log_with_the_same_digest_and_events(self):
        node, copy = self.server, os.path.join(self.folder, "crashed")
        self.change_everything()
        events, digest = without_authors(log(node)), json.loads(node.ctl("--json", "status").stdout)["digest"]
        shutil.copytree(node.state, copy, ignore=shutil.ignore_patterns("ipc"))
        node.stop()
        old = self.node("old", state=copy)
        old.programs = node.programs = last_release_programs()
        self.assertIn("OK: ", node.ctl("verify").stdout)
        for each in old, node:
            status = json.loads(each.start().ctl("--json", "status").stdout)
            self.assertEqual((status["digest"], log(each)), (digest, events))
            self.assertEqual(status["recovered_blocks"] > 0, each is old)


@pytest.mark.cluster
class InACluster(Cluster):
    def pair(self, settings=""):
        self.ports = [free_port(), free_port()]
        return [self.member(name, scripts=settings + api_settings(port, TOKENS))
                for name, port in zip("ab", self.ports)]

    def send(self, index, *args, **options):
        wait_serving(self.ports[index])
        response = request(self.ports[index], *args, secret="secret-of-desk", **options)
        self.assertEqual(response.code, 200, response.text)

    def test_corrections_among_counts_have_authors_and_the_counts_keep_their_final_numbers(self):
        etcd = Etcd(os.path.join(self.folder, "etcd")).start()
        self.addCleanup(etcd.kill)
        nodes = self.acquainted(self.pair(f"[etcd]\nendpoint = {etcd.url}\n"))
        eventually(lambda: all(node.status()["numbers"] == "FINAL" for node in nodes), 30, "numbers are FINAL")
        call(nodes[0], "count", ["hits"])

        def correct(user):
            for i in range(10):
                self.send(0, "POST", "/v1/corrections/hits", {"by": 2}, key=f"{user}{i}", headers={"Tally-User": user})
        with Callers(nodes[0], 4, args=("hits",)) as callers, ThreadPoolExecutor(3) as pool:
            list(pool.map(correct, "xyz"))
        self.assertSame(nodes)
        rows = log(nodes[1], "--counter", "hits")
        self.assertEqual({(row.get("by"), row.get("tag"), row["amount"]) for row in rows},
                         {(None, "", 1), *((f"token:desk/{user}", f"desk/{user}", 2) for user in "xyz")})
        self.assertEqual(nodes[1].total("hits"), 1 + len(callers.calls) + 60)
        eventually(lambda: len({row["final"] for row in log(nodes[1], "--counter", "hits")} - {None}) == len(rows))

    @pytest.mark.slow
    def test_a_pair_with_the_last_release_agrees_and_only_new_programs_record_authors(self):
        new, old = self.pair()
        old.programs = last_release_programs()
        self.acquainted([new, old])
        for index, key in enumerate("ab"):
            # A conditional write is held until it has its lock.
            self.send(index, "PUT", f"/v1/notes/block/{key}", {"value": "x", "if": ""},
                      headers={"Tally-Operation": "1"})
        for index, (node, programs) in enumerate([(new, BIN), (new, old.programs), (old, BIN)]):
            own, node.programs = node.programs, programs
            import_list(node, f"+4930100000{index}")
            node.ctl("remember", "block=x", "--of", f"key{index}")
            node.programs = own
        self.assertSame([new, old])
        self.assertEqual({each["of"]: each.get("by") for each in log(new)},
                         {"a": "token:desk", "b": None, "49301000000": UNIX, "key0": UNIX, "49301000001": None,
                          "key1": UNIX, "49301000002": None, "key2": None})
        self.assertCountEqual(without_authors(log(new)), log(old))

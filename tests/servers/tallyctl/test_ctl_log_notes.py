"""tallyctl log --notes lists the changes of notes."""

import json
import time
from typing import Any

from support.cluster import Cluster
from support.harness import AGICALL, TALLYCTL, Node, call, eventually, run
from support.models.history_recorder import wait_final_writes


def records(node: Node, *words: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in node.ctl("log", *words, "--json").stdout.splitlines()]


def changes(node: Node, *words: str) -> list[tuple[str, str | None, str | None]]:
    return [(each["name"], each.get("of"), each["value"]) for each in records(node, "--notes", *words)]


class LogOfNotes(Cluster):
    def test_it_lists_changes_and_selects_them_by_name_and_key(self) -> None:
        node = self.node(workers=1, node="country = 49").start()
        start_ms = int(time.time() * 1000)
        node.ctl("remember", "blacklist=spam", "--of", "+49 30 1234567", "--for", "1h")
        call(node, "remember", ["night=on"])
        node.ctl("count", "blacklist", "--of", "+49 30 1234567")
        node.ctl("count", "hits")
        node.ctl("remember", "blacklist=premium", "--of", "+49*")
        node.ctl("remember", "blacklist2=x", "--of", "0301234567")
        node.ctl("forget", "blacklist", "--of", "030 1234567")
        every = blocked, night, prefix, other, unblocked = [
            ("blacklist", "49301234567", "spam"), ("night", None, "on"), ("blacklist", "+49*", "premium"),
            ("blacklist2", "49301234567", "x"), ("blacklist", "49301234567", None)]
        for words, expected in (((), every), (("night",), [night]), (("blacklist",), [blocked, prefix, unblocked]),
                                (("blacklist", "--of", "030/1234567"), [blocked, unblocked]),
                                (("--of", "0049301234567"), [blocked, other, unblocked]), (("--of", "+49*"), [prefix]),
                                (("--limit", "2"), [other, unblocked]), (("--until", "1h"), []), (("never",), [])):
            self.assertEqual(changes(node, *words), expected, words)
        self.assertEqual([each["counter"] for each in records(node)], ["hits"])

        first, *_, last = records(node, "--notes=blacklist")
        self.assertEqual((first["op"], last["op"], last["node"]), ("remember", "forget", "test"))
        self.assertTrue(start_ms <= first["time_ms"] <= last["time_ms"] <= time.time() * 1000)
        self.assertTrue(start_ms <= first["ends_ms"] - 3600_000 <= last["time_ms"])
        self.assertNotIn("ends_ms", last)

        node.stop()
        clock = r"\d{4}-\d\d-\d\d [\d:.]+"
        self.assertRegex(run(TALLYCTL, "-c", node.conf, "log", "--notes", "blacklist", "--of", "0301234567").stdout,
                         rf"\A{clock} test +remember blacklist +49301234567 +spam  until {clock}\tby unix:\S+\n"
                         rf"{clock} test +forget +blacklist +49301234567\tby unix:\S+\n\Z")
        self.assertIn("its country is unknown", node.ctl("log", "--notes", "--of", "0301234567").stderr)

    def test_keys_and_values_stay_text_and_similar_keys_stay_apart(self) -> None:
        node = self.node(workers=1).start()
        run(AGICALL, node.url("remember"), b"caller=M\xfcller\x9b2J", b"of=\xe4")
        self.assertRegex(node.ctl("log", "--notes").stdout, r" \\xe4 +M\\xfcller\\x9b2J\n\Z")
        record, = records(node, "--notes", "--of", r"\xe4")
        self.assertEqual(bytes.fromhex(record["value_hex"]), b"M\xfcller\x9b2J")
        for key in ("192.168.1.11", "192168111"):
            node.ctl("remember", "phone=hall", "--of", key)
        self.assertEqual(changes(node, "--of", "192.168.1.11"), [("phone", "192.168.1.11", "hall")])

        for words, error in ((("log", "--of", "1"), "--of requires --notes"),
                             (("log", "--notes", "--tag", "x"), "cannot be combined"),
                             (("log", "--notes", "--counter", "x"), "cannot be combined"),
                             (("log", "--notes", ""), "expected a note name"),
                             (("log", "--notes", "+4930"), "expected a note name"),
                             (("log", "--notes", "--of", ""), "expected a key"),
                             (("watch", "--notes"), "--notes needs a value")):
            done = node.ctl(*words, check=False)
            self.assertEqual((done.returncode, done.stdout), (2, ""), words)
            self.assertIn(error, done.stderr)

    def test_a_conditional_write_on_a_peer_is_one_change_that_names_the_peer(self) -> None:
        first, second = self.cluster(2)
        wait_final_writes([first, second])
        first.ctl("remember", "voucher=new")
        eventually(lambda: changes(second, "voucher"), 20, "the note is replicated")
        second.ctl("remember", "voucher=used", "--if", "new")
        self.assertEqual(second.ctl("remember", "voucher=again", "--if", "new", check=False).returncode, 1)
        self.wait_same([first, second])
        self.assertEqual([(each["node"], each["value"]) for each in records(first, "--notes", "voucher")],
                         [(first.name, "new"), (second.name, "used")])

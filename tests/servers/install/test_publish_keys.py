"""Tests how deploy/publish.py uses GnuPG keys. tests/package/test_repository.py compares it with Debian 13's apt."""

import re
import shlex
from datetime import date

from support.package.repository import A_MONTH_LATER, LONG_AGO, SHA1, RepositoryTest

# Stands in for the program with which gpg-agent prompts for a passphrase.
PINENTRY = """#!/bin/sh
echo OK
while read -r request _; do
    [ "$request" != GETPIN ] || { echo "D $(cat "$0.answer")"; echo prompted >>"$0.log"; }
    echo OK
done
"""


class KeyTest(RepositoryTest):
    def setUp(self):
        super().setUp()
        self.deb = self.package("1+deb12", directory="bookworm")

    def follow_advice(self, message):
        self.gpg(*shlex.split(re.search(r": gpg (--.*)", message)[1]))

    def assertWorks(self, key):
        self.assertEqual(self.publish("--replace-key", keys=[key]).stderr.count("warning"), 0)
        self.assertEqual(self.client().versions(), ["1+deb12"])


class Selection(KeyTest):
    def test_an_unknown_or_ambiguous_name_is_refused(self):
        self.assertIn("gpg has no private key for 'nobody'", self.refusal(keys=["nobody"]))
        other = self.gpg.create("other")
        self.assertIn(f"by its fingerprint: {self.key}, {other}", self.refusal(keys=["example.org"]))

    def test_a_subkey_signs_while_the_primary_key_is_offline(self):
        primary = self.gpg.create("offline", usage="cert")
        self.gpg.add_subkey(primary, algorithm="cv25519", usage="encrypt")
        self.follow_advice(self.refusal(keys=[primary]))
        self.gpg("--yes", "--delete-secret-keys", f"{primary}!")
        self.assertWorks("offline@example.org")

    def test_options_in_gpg_conf_do_not_spoil_the_result(self):
        other = self.gpg.create("other")
        (self.gpg.home / "gpg.conf").write_text(
            f"armor\nemit-version\ncomment $(exit 1) `exit 1`\ndigest-algo SHA1\ndefault-key {other}\n")
        self.assertWorks(self.key)
        self.assertNotIn("exit", (self.repository / "index.html").read_text())
        self.assertNotIn(b"BEGIN", (self.repository / "tally.gpg").read_bytes())


class Secrets(KeyTest):
    def test_a_passphrase_is_requested_once_and_a_wrong_one_publishes_nothing(self):
        key, pinentry = self.gpg.create("locked", passphrase="open sesame"), self.top / "pinentry"
        pinentry.write_text(PINENTRY)
        pinentry.chmod(0o755)
        with open(self.gpg.home / "gpg-agent.conf", "a") as conf:
            conf.write(f"pinentry-program {pinentry}\n")
        self.gpg.stop_agent()
        self.publish()
        pinentry.with_suffix(".answer").write_text("wrong")
        self.assertIn("Bad passphrase", self.refusal(self.package("2+deb12"), keys=[self.key, key]))
        pinentry.with_suffix(".log").unlink()
        pinentry.with_suffix(".answer").write_text("open sesame")
        self.assertWorks(key)
        self.assertEqual(pinentry.with_suffix(".log").read_text(), "prompted\n")

    def test_only_the_public_key_is_stored_or_printed(self):
        result = self.publish()
        self.assertEqual(len((result.stdout + result.stderr).splitlines()), 2)
        self.assertEqual([file for file, content in self.snapshot().items() if b"PRIVATE" in content], [])
        self.assertEqual(re.findall(r"(?m)^:(.*?) packet", self.gpg("--list-packets", f"{self.repository}/tally.gpg")),
                         ["public key", "user ID", "signature"])
        private = self.gpg("--armor", "--export-secret-keys")
        self.assertNotIn(private.splitlines()[2], self.refusal(keys=[private]))


class Policy(KeyTest):
    def test_an_expiry_date_of_the_key_or_its_subkey_is_a_warning(self):
        key = self.gpg.create("expiring", expires="20990101T120000")
        subkey = self.gpg.add_subkey(key, expires="20980101T120000")
        self.assertEqual(re.findall(r"warning: (\w+) (\w+) expires on ([\d-]+)", self.publish(keys=[key]).stderr),
                         [("key", key, "2099-01-01"), ("subkey", subkey, "2098-01-01")])

    def test_an_expired_key_is_refused_and_the_advice_fixes_it(self):
        key = self.gpg.create("expired", LONG_AGO, usage="cert", expires="1y")
        self.gpg.add_subkey(key, A_MONTH_LATER, expires="20200601T120000")
        for day in ("2020-12-31", "2020-06-01"):
            message = self.refusal(keys=[key])
            self.assertIn(f"expired on {day}", message)
            self.follow_advice(message)
        self.assertWorks(key)

    def test_a_revoked_key_is_refused(self):
        revocation = self.gpg.home / "openpgp-revocs.d" / f"{self.key}.rev"
        revocation.write_text(revocation.read_text().replace(":-----BEGIN", "-----BEGIN"))
        self.gpg("--import", str(revocation))
        self.assertIn("has been revoked", self.refusal())

    def test_a_key_that_is_bound_with_sha1_is_refused_and_the_advice_fixes_it(self):
        key = self.gpg.create("old", LONG_AGO, *SHA1)
        message = self.refusal(keys=[key])
        self.assertIn(f"Debian 13 rejects key {key}, because it is bound with SHA-1", message)
        self.follow_advice(message)
        self.assertWorks(key)

    def test_a_subkey_that_is_bound_with_sha1_is_refused_even_if_only_its_back_signature_is(self):
        key = self.gpg.create("old", LONG_AGO)
        subkey = self.gpg.add_subkey(key, A_MONTH_LATER, *SHA1)
        self.assertIn(f"rejects subkey {subkey}, because it is bound with SHA-1", self.refusal(keys=[key]))
        self.gpg("--cert-digest-algo=SHA512", "--quick-set-expire", key, "never", subkey)
        message = self.refusal(keys=[key])
        self.assertIn(f"rejects subkey {subkey}, because it is bound with SHA-1", message)
        self.follow_advice(message)
        self.assertWorks(key)

    def test_a_weak_algorithm_is_refused_and_one_with_a_cutoff_is_a_warning_until_then(self):
        for algorithm, name in (("rsa1024", "RSA with 1024 bits"), ("dsa1024", "DSA"), ("brainpoolP256r1",) * 2):
            key = self.gpg.create(algorithm, algorithm=algorithm)
            self.assertIn(f"Debian 13 rejects key {key}, because it uses {name};", self.refusal(keys=[key]))
        key = self.gpg.create("rsa2048", algorithm="rsa2048")
        if date.today() < date(2030, 2, 1):
            self.assertIn(f"warning: Debian 13 rejects key {key} from 2030-02-01", self.publish(keys=[key]).stderr)
        else:
            self.assertIn("RSA with 2048 bits", self.refusal(keys=[key]))


class Change(KeyTest):
    def change_key(self, new):
        """Takes the manual's three steps, with the option that the refusal suggests."""
        client = self.client()
        old = re.search(r"add --key '(\w+!)'", self.refusal(keys=[new]))[1]
        self.assertIn('repeat "Add the repository"', self.publish(self.package("2+deb12"), keys=[old, new]).stderr)
        client.update()
        self.assertEqual(client.versions()[0], "2+deb12")
        client.add(self.repository)
        self.publish(self.package("3+deb12"), keys=[new])
        client.update()
        self.assertEqual(client.versions()[0], "3+deb12")

    def test_a_new_key_takes_over_without_a_failed_update(self):
        self.publish()
        self.change_key(self.gpg.create("new"))

    def test_a_new_subkey_takes_over_without_a_failed_update(self):
        self.publish()
        self.gpg.add_subkey(self.key)
        self.change_key(self.key)

    def test_after_a_replaced_key_updates_fail_until_the_commands_are_repeated(self):
        self.publish()
        client = self.client()
        self.publish("--replace-key", keys=[self.gpg.create("new")])
        self.assertRegex(client.update(check=False), "NO_PUBKEY|Missing key")
        client.add(self.repository)
        self.assertEqual(client.download(), self.deb.read_bytes())

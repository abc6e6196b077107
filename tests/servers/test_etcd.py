"""A real etcd, asked as a node asks it: replica/etcd."""

import json
import os
import re
import subprocess
import unittest

from etcd import Asker, Certificates, Etcd
from harness import ServerTest, eventually

PUT_A = "txn then put 61 01 0 else"
GET_A = "txn then get 61 0 else"


class RealEtcd(ServerTest):
    def setUp(self):
        super().setUp()
        self.etcd = None

    def tearDown(self):
        if self.etcd:
            self.etcd.kill()
        super().tearDown()

    def serve(self, *options, tls=None):
        self.etcd = Etcd(self.folder, *options, tls=tls).start()
        return self.etcd

    def asker(self, *words):
        """Closed after the test."""
        asker = Asker(*words, self.etcd.url, folder=self.folder)
        self.addCleanup(asker.close)
        return asker

    def expect(self, asker, *pairs):
        for line, answer in pairs:
            self.assertEqual(answer, asker.ask(line), line)

    def expect_trouble(self, asker, *words):
        """Each of the words is in the sentence that says what is wrong."""
        text = asker.health()[4]
        for word in words:
            self.assertIn(word, text)


class Requests(RealEtcd):
    def test_a_transaction_compares_puts_and_reads_in_one_moment(self):
        self.serve()
        self.expect(
            self.asker(),
            ("txn at 61 0 then put 61 6263 0 get 61 0 else get 61 0", "then 2 | | 61 6263 2 2 1"),
            ("txn at 61 0 then put 61 6263 0 get 61 0 else get 61 0", "else 2 | 61 6263 2 2 1"),
            ("txn at 61 1 is 61 6263 then put 61 - 0 else", "then 3 |"),
            ("txn is 61 - then get 61 0 get 62 0 else", "then 3 | 61 - 2 3 2 |"),
            ("txn is 62 - then else", "else 3"),
            ("txn then put 00ff 00 0 all - 0 - 0 else", "then 4 | | 00ff 00 4 4 1 61 - 2 3 2"))

    def test_keys_are_read_by_prefix_revision_limit_and_the_last_one_seen(self):
        self.serve()
        self.expect(
            self.asker(),
            ("txn then put 61 - 0 put 6162 - 0 put 616200 - 0 put 62 - 0 put ff - 0 put ffff - 0 else",
             "then 2" + 6 * " |"),
            ("txn then put 6162 01 0 del 62 else", "then 3 | |"),
            ("txn then all 61 0 - 0 else", "then 3 | 61 - 2 2 1 6162 01 2 3 2 616200 - 2 2 1"),
            ("txn then all 61 2 - 2 all 62 2 - 1 else", "then 3 | 61 - 2 2 1 6162 - 2 2 1 more | 62 - 2 2 1"),
            ("txn then all 61 0 61 1 all 61 0 616200 0 all 61 0 62 0 else", "then 3 | 6162 01 2 3 2 more | |"),
            ("txn then all ff 0 - 0 all ff 0 ff 0 all ffff 0 - 0 else",
             "then 3 | ff - 2 2 1 ffff - 2 2 1 | ffff - 2 2 1 | ffff - 2 2 1"),
            ("txn then get 61 9 else", "refused"),
            ("txn then del - all - 0 - 0 else", "then 4 | |"))

    def test_a_key_ends_with_its_lease(self):
        self.serve()
        asker = self.asker()
        self.expect(asker, ("grant 1", "lease 1 1"), ("txn then put 61 01 1 else", "then 2 |"),
                    (GET_A, "then 2 | 61 01 2 2 1"), ("txn then put 62 01 2 else", "lease-gone"))
        eventually(lambda: asker.ask(GET_A) == "then 3 |", 20, "the key is gone")
        self.expect(asker, ("txn then put 61 01 1 else", "lease-gone"))

    def test_revisions_that_were_compacted_are_told(self):
        etcd = self.serve()
        asker = self.asker()
        self.expect(asker, (PUT_A, "then 2 |"), (PUT_A, "then 3 |"), (PUT_A, "then 4 |"))
        etcd.ctl("compact", "3")
        self.expect(asker, ("txn then put 62 - 0 get 61 2 else", "compacted"),
                    ("txn then get 61 3 all - 0 - 0 else", "then 4 | 61 01 2 3 2 | 61 01 2 4 3"))

    def test_more_than_a_store_takes_is_too_much_and_the_most_it_takes_is_not(self):
        self.serve()

        def puts(count, size=1):
            return "txn then" + "".join(f" put {i:04x} {'00' * size} 0" for i in range(count)) + " else"
        self.expect(self.asker(), (puts(128), "then 2" + 128 * " |"), (puts(129), "too-many"),
                    (puts(1, 1024 * 1024 - 2), "then 3 |"), (puts(1, 1024 * 1024 - 1), "too-many"),
                    (puts(128, 8190), "then 4" + 128 * " |"))

    def test_a_restart_is_survived_and_each_change_logged_once(self):
        etcd = self.serve()
        asker = self.asker()
        self.expect(asker, (PUT_A, "then 2 |"))
        about = asker.ask("about")
        etcd.kill()
        self.expect(asker, *3 * [(PUT_A, "refused")])
        self.expect_trouble(asker, etcd.url, "refuses connections", "start etcd")
        self.assertFalse(asker.health()[0])
        etcd.start()
        self.expect(asker, (PUT_A, "then 3 |"))
        self.assertEqual(about.split()[1], asker.ask("about").split()[1], "the cluster's id")
        reached, url, took_us, version, text = asker.health()
        self.assertTrue(reached)
        self.assertEqual((etcd.url, "-"), (url, text))
        self.assertGreater(took_us, 0)
        self.assertRegex(version, r"^3\.\d+\.\d+$")
        self.assertEqual(["info", "warn", "info"], re.findall(r"kv_client: (\w+): ", asker.log()))


class Settings(RealEtcd):
    def test_users_need_the_password_and_the_permission(self):
        etcd = self.serve()
        for words in (["user", "add", "root:first"], ["user", "grant-role", "root", "root"],
                      ["user", "add", "tally:secret"], ["role", "add", "tally"],
                      ["user", "grant-role", "tally", "tally"],
                      ["role", "grant-permission", "--prefix", "tally", "readwrite", "/tally/"], ["auth", "enable"]):
            etcd.ctl(*words)
        key = b"/tally/a".hex()
        tally = self.asker("--user", "tally", "--password", "secret")
        self.expect(tally, (f"txn then put {key} 01 0 all {key} 0 - 0 else", f"then 2 | | {key} 01 2 2 1"),
                    ("grant 60", "lease 2 1"), (PUT_A, "refused"))
        self.expect_trouble(tally, "does not permit", "grant-permission")
        nobody = self.asker()
        self.expect(nobody, (PUT_A, "refused"))
        self.expect_trouble(nobody, "set the user")
        wrong = self.asker("--user", "tally", "--password", "guess")
        self.expect(wrong, (PUT_A, "refused"))
        self.expect_trouble(wrong, "refuses the user or the password")
        etcd.ctl("--user=root:first", "auth", "disable")
        self.expect(wrong, (PUT_A, "then 3 |"))

    def serve_with_tls(self):
        tls = Certificates(self.folder)
        self.serve(f"--cert-file={tls.server}.pem", f"--key-file={tls.server}.key", f"--trusted-ca-file={tls.ca}",
                   "--client-cert-auth", tls=tls)
        return tls

    def test_certificates_are_checked_on_both_sides(self):
        tls = self.serve_with_tls()
        files = ("--cert", f"{tls.client}.pem", "--key", f"{tls.client}.key")
        self.expect(self.asker("--ca", tls.ca, *files), (PUT_A, "then 2 |"))

        def expect_refusal(words, *sentence, answer="refused"):
            asker = self.asker(*words)
            self.expect(asker, (PUT_A, answer))
            self.expect_trouble(asker, *sentence)
        expect_refusal(files, "not accepted", "set the CA file")
        # The connection may end before its reason was read.
        expect_refusal(("--ca", tls.ca), "certificate", "this node", answer="unknown")
        expect_refusal(("--ca", f"{self.folder}/none.pem"), "none.pem", "cannot be asked")
        self.etcd.url = self.etcd.url.replace("https", "http")
        expect_refusal((), "write https://", answer="unknown")

    def test_a_ca_that_is_replaced_in_its_file_is_read_again(self):
        tls = self.serve_with_tls()
        asker = self.asker("--ca", tls.ca, "--cert", f"{tls.client}.pem", "--key", f"{tls.client}.key")
        self.expect(asker, (PUT_A, "then 2 |"))
        self.etcd.kill()
        Certificates(self.folder)
        self.etcd.start()
        self.expect(asker, (PUT_A, "then 3 |"))

    def test_a_certificate_with_a_common_name_does_not_go_with_users(self):
        tls = self.serve_with_tls()
        named = tls.make("named", "/CN=root", "extendedKeyUsage=clientAuth")
        for words in (["user", "add", "root:first"], ["user", "grant-role", "root", "root"], ["auth", "enable"]):
            self.etcd.ctl(*words)
        user = ("--ca", tls.ca, "--user", "root", "--password", "first")
        asker = self.asker(*user, "--cert", f"{named}.pem", "--key", f"{named}.key")
        self.expect(asker, (PUT_A, "refused"))
        self.expect_trouble(asker, "CommonName", "make a certificate without")
        self.expect(self.asker(*user, "--cert", f"{tls.client}.pem", "--key", f"{tls.client}.key"), (PUT_A, "then 2 |"))

    def test_a_gateway_that_a_configuration_file_switches_off_is_switched_on_by_what_the_sentence_says(self):
        etcd = self.serve()
        conf = os.path.join(self.folder, "etcd.yml")
        with open(conf, "w", encoding="utf-8") as file:
            file.writelines(f"{name}: {value}\n" for name, value in etcd.settings.items())
        etcd.kill()
        etcd.start(f"--config-file={conf}")
        asker = self.asker()
        if asker.ask(PUT_A) == "then 2 |":
            self.skipTest("this version of etcd leaves the gateway on")
        self.expect(asker, (PUT_A, "refused"))
        self.expect_trouble(asker, "gateway switched off", "enable-grpc-gateway: true")
        with open(conf, "a", encoding="utf-8") as file:
            file.write("enable-grpc-gateway: true\n")
        etcd.kill()
        etcd.start(f"--config-file={conf}")
        self.expect(asker, (PUT_A, "then 2 |"))
        self.assertEqual("-", asker.health()[4])

    def test_a_database_that_is_nearly_full_is_noticed_while_it_still_takes_all(self):
        quota = 16 * 1024 * 1024
        etcd, asker = self.serve(f"--quota-backend-bytes={quota}"), self.asker()
        while json.loads(etcd.ctl("endpoint", "status", "-w", "json"))[0]["Status"]["dbSize"] < quota * 0.8:
            self.assertRegex(asker.ask(f"txn then put 61 {'00' * 300000} 0 else"), "^then ")
        asker = self.asker()
        eventually(lambda: asker.ask(PUT_A) and "nearly full" in asker.health()[4], 10, "it is noticed")

    def test_a_full_database_is_cured_by_what_the_sentence_says(self):
        self.serve(f"--quota-backend-bytes={16 * 1024 * 1024}")
        asker = self.asker()
        large = f"txn then put 61 {'00' * 1000000} 0 else"
        self.assertEqual("unknown", eventually(lambda: (lambda a: a if a == "unknown" else None)(asker.ask(large)), 30))
        self.expect_trouble(asker, "full", "compact", "defrag", "alarm disarm", "--quota-backend-bytes")
        for command in re.findall(r"etcdctl .*?(?=, | and )", asker.health()[4]):
            subprocess.run(command, shell=True, check=True, stdout=subprocess.DEVNULL, timeout=60,
                           env={"PATH": os.environ["PATH"], "ETCDCTL_API": "3"})
        self.assertRegex(asker.ask(PUT_A), "^then ")
        self.assertEqual("-", asker.health()[4])


if __name__ == "__main__":
    unittest.main()

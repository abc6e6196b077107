"""The FreePBX module sends an e-mail for each new toll fraud lock, and for each long outage of the node."""

import os
import signal

from support.fraud_budget import SETUP, CappedCall
from support.freepbx.module_test import ModuleTest
from support.phones import lock

ADDRESS = "admin@example.com"


class MailTest(ModuleTest):
    options = ("--no-console",)

    def new_subjects(self):
        self.machine.change(mails=[])
        self.machine.run_minute_job()
        mails = self.machine.state["mails"]
        self.assertEqual([mail["setTo"] for mail in mails], [[ADDRESS]] * len(mails))
        return [mail["setSubject"].removeprefix("Tally on Hotel: ").removesuffix(" is locked for toll fraud")
                for mail in mails]


class LockMail(MailTest):
    def test_a_spent_budget_is_mailed_for_an_extension_and_for_calls_without_one(self):
        self.rules(mail_to=ADDRESS)
        for phone in "101", "no-phone":
            CappedCall(self.server, phone, SETUP | {"FRAUD_MINUTES": "0"})
        self.assertEqual(self.new_subjects(), ["101 (Room 101)", "Possible toll fraud"])
        own, other = (mail["setBody"] for mail in self.machine.state["mails"])
        self.assertIn("the fraud cap's minutes", own)
        self.assertIn("tallyctl unlock no-phone", other)

    def test_each_new_lock_is_mailed_once(self):
        lock(self.server, "102")
        self.assertEqual(self.new_subjects(), [])
        self.rules(mail_to=ADDRESS)
        for phone in "101", "c-101":
            lock(self.server, phone)
        self.server.ctl("lock", "103", "--force")
        self.assertEqual(self.new_subjects(), ["101 (Room 101)", "c-101"])
        own, other = (mail["setBody"] for mail in self.machine.state["mails"])
        self.assertRegex(own, "secret first.* Apply Config.* tab Tally")
        self.assertRegex(other, "no such extension.* secret first.* Apply Config.* unlock it with tallyctl unlock")
        lock(self.server, "101")
        self.server.stop()
        self.assertEqual(self.new_subjects(), [])
        self.server.start()
        self.wait_for_api()
        self.assertEqual(self.new_subjects(), [])
        self.server.ctl("unlock", "101")
        lock(self.server, "101")
        self.assertEqual(self.new_subjects(), ["101 (Room 101)"])

    def test_a_refused_mail_is_reported_and_retried(self):
        self.rules(mail_to=ADDRESS)
        lock(self.server, "101")
        for state, cause in ("down", "Connection refused"), ("refusing", "refused that address"):
            self.machine.change(mail_server=state)
            self.assertIn(cause, self.machine.run_minute_job()["mail"])
        self.machine.change(mail_server="up")
        self.assertEqual(self.new_subjects(), ["101 (Room 101)"])
        self.assertNotIn("mail", self.machine.state["notices"])

    def test_names_stay_text_in_the_headers(self):
        self.assertIn("not an e-mail address", self.rules(mail_to=f"{ADDRESS}\r\nBcc: x@example.com").messages)
        self.rules(mail_to=ADDRESS)
        self.machine.change(users=[{"extension": "101", "name": "é\r\nBcc: x@example.com =?utf-8?q?a?="}])
        lock(self.server, "101")
        self.assertEqual(self.new_subjects(), ["101 (é Bcc: x@example.com = ?utf-8?q?a?=)"])

    def test_a_test_goes_to_the_typed_address_and_keeps_the_form_unsaved(self):
        page = self.rules(action="test-mail", mail_to=ADDRESS, MONTHLY_CALLS="5")
        self.assertRegex(page.messages, "has accepted a test e-mail .* not saved yet")
        self.assertEqual((page.fields["mail_to"], page.fields["MONTHLY_CALLS"], self.globals()), (ADDRESS, "5", {}))
        self.assertEqual([mail["setTo"] for mail in self.machine.state["mails"]], [[ADDRESS]])
        self.assertIn("Enter an address", self.rules(action="test-mail").messages)
        self.machine.change(mail_server="down")
        self.assertIn("Connection refused", self.rules(action="test-mail", mail_to=ADDRESS).messages)

    def test_a_manual_setup_can_have_an_address(self):
        self.machine.write(globals_custom="TALLY_FRAUD_CAP=10,for=1h\n")
        self.assertIn("address is saved", self.rules(action="mail", mail_to=ADDRESS).messages)
        self.assertEqual((self.browser.open("tally").fields["mail_to"], self.globals()), (ADDRESS, {}))
        lock(self.server, "102")
        self.assertEqual(self.new_subjects(), ["102 (Desk)"])


class OutageMail(MailTest):
    DOWN, BACK = ["the node is down"], ["the node is back"]

    def subjects_after(self, seconds):
        """Moves the beginning of the outage into the past, and runs the job."""
        store = self.machine.state["store"]
        store["outage"]["since"] = str(int(store["outage"]["since"]) - seconds)
        self.machine.change(store=store)
        return self.new_subjects()

    def start(self):
        self.server.start()
        self.wait_for_api()

    def test_only_an_outage_of_five_minutes_is_mailed_and_so_is_its_end(self):
        self.rules(mail_to=ADDRESS)
        self.server.stop()
        self.assertEqual([self.new_subjects(), self.subjects_after(200)], [[], []])
        self.start()
        self.assertEqual(self.new_subjects(), [])
        self.server.stop()
        self.assertEqual([self.new_subjects(), self.subjects_after(200), self.subjects_after(100)], [[], [], self.DOWN])
        self.assertRegex(self.machine.state["mails"][0]["setBody"], "(?s)down since 20.*does not respond")
        self.assertEqual(self.subjects_after(3600), [])
        self.start()
        self.assertEqual([self.new_subjects(), self.new_subjects()], [self.BACK, []])

    def test_a_refused_mail_is_reported_and_retried(self):
        self.rules(mail_to=ADDRESS)
        self.server.stop()
        self.new_subjects()
        for expected in self.DOWN, self.BACK:
            self.machine.change(mail_server="down")
            self.assertEqual(self.subjects_after(300), [])
            self.assertIn("Connection refused", self.machine.state["notices"]["outage_mail"])
            self.machine.change(mail_server="up")
            self.assertEqual(self.new_subjects(), expected)
            self.assertNotIn("outage_mail", self.machine.state["notices"])
            if expected == self.DOWN:
                self.start()

    def test_a_frozen_state_process_is_an_outage_which_is_mailed_once_there_is_an_address(self):
        state, = self.server.pids("state")
        os.kill(state, signal.SIGSTOP)
        self.assertEqual([self.new_subjects(), self.subjects_after(300)], [[], []])
        self.machine.evaluate(f"$tally->setConfig('mail_to', '{ADDRESS}', 'state');")
        self.assertEqual(self.new_subjects(), self.DOWN)
        os.kill(state, signal.SIGCONT)

    def test_a_refused_token_is_no_outage(self):
        self.rules(mail_to=ADDRESS)
        self.machine.path("/etc/tally/freepbx.secret").write_text("wrong")
        self.assertIn("does not accept", self.machine.run_minute_job()["doctor"])
        self.assertNotIn("outage", self.machine.state["store"])

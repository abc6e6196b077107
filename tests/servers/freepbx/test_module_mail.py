"""The FreePBX module sends an e-mail for each new toll fraud lock."""

from support.freepbx.module_test import ModuleTest
from support.phones import lock

ADDRESS = "admin@example.com"


class LockMail(ModuleTest):
    options = ("--no-console",)

    def new_subjects(self):
        self.machine.change(mails=[])
        self.machine.run_minute_job()
        mails = self.machine.state["mails"]
        self.assertEqual([mail["setTo"] for mail in mails], [[ADDRESS]] * len(mails))
        return [mail["setSubject"].removeprefix("Tally on Hotel: ").removesuffix(" is locked for toll fraud")
                for mail in mails]

    def test_each_new_lock_is_mailed_once(self):
        lock(self.server, "102")
        self.assertEqual(self.new_subjects(), [])
        self.rules(mail_to=ADDRESS)
        for phone in "101", "c-101":
            lock(self.server, phone)
        self.server.ctl("lock", "103", "--force")
        self.assertEqual(self.new_subjects(), ["101 (Room 101)", "c-101"])
        own, other = (mail["setBody"] for mail in self.machine.state["mails"])
        self.assertRegex(own, "secret first.* tab Tally")
        self.assertRegex(other, "no such extension.* secret first.* unlock it with tallyctl unlock")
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

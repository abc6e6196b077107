"""The FreePBX module's notifications about missing rules and failed tasks."""

from pathlib import Path

from support.freepbx.module_test import ModuleTest
from support.phones import lock


class Dashboard(ModuleTest):
    def findings(self):
        return self.machine.run_minute_job().get("doctor", "")

    def failed_tasks(self):
        return sorted(text.split("Tally could not ")[1].split(".")[0]
                      for name, text in (self.machine.state["notices"] or {}).items() if name.startswith("task_"))

    def test_it_says_beside_a_lock_that_no_rule_enforces_it(self):
        self.assertRegex(self.findings(), "^add_warning No rule or lock is in force until you submit")
        lock(self.server, "101")
        self.assertRegex(self.findings(), "^add_error No rule or lock is in force")
        self.rules(fraud_max="10", fraud_routes=["3"])
        self.assertIn("lock is in force, because no rule is. Click Apply Config.", self.findings())
        self.machine.apply_config()
        self.assertNotIn("is in force", self.machine.state["notices"]["doctor"])
        self.rules(fraud_max="", fraud_routes=[])
        self.machine.apply_config()
        self.assertNotIn("is in force", self.findings())
        self.rules(billing="no")
        self.machine.apply_config()
        self.assertIn("lock is in force, because no rule is. Set a fraud cap", self.findings())
        self.server.ctl("unlock", "101")
        self.assertNotIn("is in force", self.findings())

    def test_a_manual_setup_counts_as_rules(self):
        self.machine.write(globals_custom="TALLY_FRAUD_CAP=10,for=1h\n")
        lock(self.server, "101")
        self.assertNotIn("is in force", self.findings())
        self.assertEqual(len(self.notices("lock")), 1)

    def test_it_names_a_night_switch_whose_number_was_deleted(self):
        self.browser.add_destination("night", "102", name="Nights")
        self.assertNotIn("Night Switch", self.findings())
        self.machine.change(users=[])
        self.assertIn("Night Switch &quot;Nights&quot; ends calls at night, because 102 does not", self.findings())

    def test_it_gives_the_line_for_a_missing_allow_user(self):
        self.assertNotIn("allow-user", self.findings())
        conf = Path(self.server.conf)
        conf.write_text(conf.read_text(encoding="utf-8").replace("allow-user = any", ""), encoding="utf-8")
        self.assertIn("Add the line allow-user = asterisk to [fastagi]", self.findings())

    def test_the_page_has_problems_above_its_forms_and_the_note_about_skipped_checks_below(self):
        self.machine.apply_config()
        lock(self.server, "101")
        page = self.browser.open("tally")
        texts = ["is locked for toll fraud", "<h2>Outbound rules", "<h2>Destinations", "doctor as its web user"]
        self.assertEqual(sorted(texts, key=page.index), texts)

    def test_the_notification_of_a_task_disappears_only_when_that_task_succeeds(self):
        for task in "read", "write":
            self.machine.evaluate(f"$tally->pbx()->attempt('{task}', fn () => 1 % 0);")
        self.machine.run_minute_job()
        self.assertEqual(self.failed_tasks(), ["read", "write"])
        self.machine.evaluate("$tally->pbx()->attempt('write', fn () => 1);")
        self.assertEqual(self.failed_tasks(), ["read"])
        self.machine.setup("--remove")
        self.assertEqual(self.failed_tasks(), [])

    def test_the_notification_about_a_destination_disappears_with_it(self):
        damaged = {"name": "Night", "kind": "night", "argument": "1)", "next": "from-did-direct,101,1"}
        for destinations, failed in [({"5": damaged}, ["write the destination 5"])] * 2 + [({}, [])]:
            self.machine.change(store=self.machine.state["store"] | {"destinations": destinations})
            self.machine.apply_config()
            self.assertEqual(self.failed_tasks(), failed)

"""An extension of FreePBX changes hands, is renamed, or returns from a backup."""

import json

from support.freepbx.module_test import EXTENSION, ModuleTest
from support.front_desk import wait_for_terms
from support.phones import describe, dial_out

NEW_EXTENSION = {"display": "extensions&tech_hardware=pjsip", "action": "add", "extension": "101"}
ANNA = {"label": "Anna", "is_locked": True, "allowances": [40], "used": 3}


class Users(ModuleTest):
    """Anna has used 3 of her 40 minutes, and is locked."""

    def setUp(self):
        super().setUp()
        self.rules(MONTHLY_MINUTES="500")
        self.have("Anna")
        self.apply()
        self.talk(3)
        self.server.ctl("phone", "101", "--minutes", "40")
        self.server.ctl("lock", "101")

    def have(self, *names):
        self.machine.change(users=[{"extension": "101", "name": name} for name in names])

    def apply(self):
        self.machine.apply_config()
        self.machine.run_minute_job()

    def talk(self, minutes):
        self.assertEqual(dial_out(self.server, "101", {"MONTHLY_MINUTES": "500"}, minutes), "allowed")
        wait_for_terms(self.server, "101")

    def delete(self):
        self.machine.evaluate("$tally->onDeleteUser('101');")
        self.have()

    def phone(self):
        phone = describe(self.server, "101")
        return {"label": phone.get("label"), "is_locked": bool(phone["manual_lock"]),
                "allowances": [each["max"] for each in phone["allowances"]],
                "used": sum(each["amount"] for each in phone["balances"] if each["name"] == "minutes")}

    def bill(self):
        rows = self.server.ctl("--json", "bill", "--month", "this", "--labels").stdout.splitlines()
        return {row["label"]: row["to_bill"] for row in map(json.loads, rows) if row["type"] == "phone"}

    def rename(self, name, person, **fields):
        page = self.browser.open(EXTENSION)
        self.have(name)
        return self.browser.submit(EXTENSION, page, action="edit", name=name, tally_person=person, **fields)

    def restore(self, backup):
        self.machine.evaluate(f"$tally->pbx()->restore(json_decode('{json.dumps(backup)}', true));")

    def test_a_reused_number_starts_afresh_at_apply_config(self):
        self.delete()
        self.have("Ben")
        self.assertIn("101 starts afresh", self.browser.submit(**NEW_EXTENSION).messages)
        fields = self.browser.open(EXTENSION).fields
        self.assertEqual((fields["tally_locked"], fields["tally_minutes"]), ("no", ""))
        self.machine.run_minute_job()
        self.assertEqual(self.phone(), ANNA)
        self.apply()
        self.assertEqual(self.phone(), {"label": "Ben", "is_locked": False, "allowances": [], "used": 0})

    def test_a_reused_number_keeps_what_its_form_or_an_import_sets(self):
        self.delete()
        self.machine.apply_config()
        self.have("Ben")
        self.browser.submit(**NEW_EXTENSION, tally_locked="yes", tally_minutes="40")
        self.apply()
        self.assertEqual(self.phone(), ANNA | {"label": "Ben", "used": 0})
        self.delete()
        self.have("Carl")
        self.machine.evaluate("$tally->bulkImport('extensions', [['extension' => '101', 'tally_minutes' => '40']]);")
        self.apply()
        self.assertEqual(self.phone(), {"label": "Carl", "is_locked": False, "allowances": [40], "used": 0})

    def test_the_successor_pays_for_calls_since_apply_config_if_the_removal_is_late(self):
        self.server.ctl("unlock", "101")
        self.delete()
        self.have("Ben")
        self.machine.apply_config()
        self.talk(2)
        self.machine.evaluate("(new FreePBX\\modules\\Tally\\Labels($tally->pbx()))->write();")
        self.machine.run_minute_job()
        self.assertEqual((self.bill(), self.phone()["allowances"]), ({"Anna": 3, "Ben": 2}, []))

    def test_credit_prevents_a_fresh_start_and_no_later_run_clears_the_successor(self):
        self.server.ctl("credit", "101", "--minutes", "5", "--force")
        self.delete()
        self.have("Ben")
        self.apply()
        self.assertRegex(str(self.notices("heir")), "101 has not started afresh.*phone\\?of=101.*credit to refund")
        self.server.ctl("credit", "101", "--minutes", "5", "--take-back", "--force")
        self.apply()
        self.assertEqual(self.phone(), ANNA | {"label": "Ben"})

    def test_the_same_person_gets_the_new_name_on_earlier_bills(self):
        self.assertIn("now name Anne instead of Anna", self.rename("Anne", "same").messages)
        self.assertEqual((self.phone(), self.bill()), (ANNA | {"label": "Anne"}, {"Anne": 3}))
        self.have("Imported")
        self.apply()
        self.assertEqual((self.phone(), self.bill()), (ANNA | {"label": "Imported"}, {"Anne": 3}))
        self.server.ctl("phone", "101", "--label", "Typed")
        self.assertIn("The bills of 101 keep the label Typed", self.rename("Other", "same").messages)
        self.assertEqual(self.phone()["label"], "Typed")

    def test_the_same_person_gets_the_new_name_also_without_names_in_the_console(self):
        self.rules(labels="")
        self.assertIn("now name Anne instead of Anna", self.rename("Anne", "same").messages)
        self.assertEqual(self.bill(), {"Anne": 3})

    def test_a_new_user_gets_only_what_the_form_says(self):
        self.rename("Anna", "new")
        self.assertEqual(self.phone(), ANNA)
        self.assertIn("101 is handed over to Ben", self.rename("Ben", "new", tally_locked="no").messages)
        self.talk(2)
        self.assertEqual(self.phone(), {"label": "Ben", "is_locked": False, "allowances": [40], "used": 2})
        self.assertEqual(self.bill(), {"Anna": 3, "Ben": 2})

    def test_a_refused_handover_says_why_and_lifts_no_lock(self):
        self.server.ctl("credit", "101", "--minutes", "5", "--force")
        page = self.rename("Ben", "new", tally_locked="no", tally_minutes="")
        self.assertIn("could not hand 101 over. The phone has credit to refund. Check it out first.", page.messages)
        self.assertEqual(self.phone(), ANNA)

    def test_a_restore_brings_back_the_lock_and_the_allowances_of_a_removed_phone_only(self):
        self.server.ctl("phone", "101", "--calls", "unlimited")
        backup = self.machine.evaluate("return $tally->pbx()->export();")
        self.server.ctl("unlock", "101")
        self.restore(backup)
        self.assertFalse(self.phone()["is_locked"])
        self.delete()
        self.apply()
        self.have("Anna")
        self.server.stop()
        self.restore(backup)
        self.server.start()
        self.wait_for_api()
        self.apply()
        phone = self.phone()
        self.assertEqual((phone["label"], phone["is_locked"], set(phone["allowances"])), ("Anna", True, {40, None}))
        self.assertEqual(self.notices("task"), [])

    def test_a_restore_cancels_a_removal(self):
        backup = self.machine.evaluate("return $tally->pbx()->export();")
        self.delete()
        self.restore(backup)
        self.have("Anna")
        self.apply()
        self.assertEqual(self.phone(), ANNA)

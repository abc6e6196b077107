"""The FreePBX module saves what its forms say, once, or refuses them."""

import re

from support.freepbx.machine import STATE, Browser
from support.freepbx.module_test import ModuleTest
from support.freepbx.names import route


class Rules(ModuleTest):
    def test_only_its_own_switch_ends_billing(self):
        self.rules(MONTHLY_MINUTES="500")
        self.assertIn("Minutes a Month needs Billing", self.rules(billing="no").messages)
        self.assertEqual(self.rules(MONTHLY_MINUTES="").fields["MONTHLY_MINUTES"], "")
        self.assertEqual(self.globals(), {"MONTHLY_MINUTES": "unlimited"})
        self.rules(MONTHLY_MINUTES="101=5", FRAUD_MINUTES="101=unlimited")
        self.machine.evaluate("$tally->onDeleteUser('101');")
        self.assertEqual(self.globals(), {"MONTHLY_MINUTES": "unlimited"})
        self.rules(billing="no")
        self.assertEqual(self.globals(), {})

    def test_the_switch_shows_the_stored_value_and_a_submission_keeps_it(self):
        for stored, shown in ("", ["no", ""]), ("unlimited", ["yes", ""]), ("0", ["yes", "0"]):
            self.machine.evaluate(f"$tally->pbx()->settings->submit(['MONTHLY_MINUTES' => '{stored}']);")
            fields = self.rules().fields
            self.assertEqual([fields["billing"], fields["MONTHLY_MINUTES"]], shown)
            self.assertEqual(self.machine.state["store"]["globals"]["MONTHLY_MINUTES"], stored)

    def test_barred_routes_are_imported_and_saved_and_do_not_pass_to_a_new_route(self):
        self.machine.write(globals_custom="TALLY_BARRED_ROUTES=3&premium\n")
        self.assertEqual(self.rules().fields["barred_routes[]"], ["3", "premium"])
        self.rules(barred_routes=["2", "3", "premium"])
        self.assertEqual(self.globals(), {"BARRED_ROUTES": "2,3,premium"})
        self.machine.change(routes=STATE["routes"][:2])
        self.assertEqual(self.globals(), {"BARRED_ROUTES": "2,premium"})

    def test_emergency_routes_are_neither_offered_nor_accepted(self):
        page = self.browser.open("tally")
        self.machine.change(routes=[*STATE["routes"][:2], route(3, "abroad", is_emergency=True)])
        for field in "free_routes", "fraud_routes", "barred_routes":
            self.assertEqual(re.findall(rf'name="{field}\[\]" value="(\d+)"', page), ["2", "3"])
            refused = self.rules(page=page, **{"fraud_max": "9", "fraud_routes": ["2"], field: ["3"]})
            self.assertIn("now has the type Emergency", refused.messages)

    def test_an_error_names_its_field(self):
        for change, error in (({"fraud_routes": ["3"]}, "has routes, but no number. Enter one in Fraud Cap: Calls"),
                              ({"MONTHLY_CALLS": "1," * 2000}, "Calls a Month would be longer")):
            page = self.rules(**change)
            self.assertIn(error, page.messages)
        self.assertNotIn("1000", str(re.findall('data-invalid="[^"]*"', page)))
        self.assertEqual(self.globals(), {})

    def test_an_older_form_does_not_undo_a_newer_change(self):
        self.rules()
        older = self.rules(MONTHLY_CALLS="many")
        Browser(self.machine, user="ben").submit("tally", BARRED="barred")
        page = self.rules(page=older, MONTHLY_CALLS="5")
        self.assertIn("Nothing was saved. The rules have changed", page.messages)
        self.assertEqual((page.fields["BARRED"], page.fields["MONTHLY_CALLS"]), ("barred", ""))
        self.rules(page=page, MONTHLY_CALLS="5")
        self.assertEqual(self.globals(), {"BARRED": "barred", "MONTHLY_CALLS": "5", "MONTHLY_MINUTES": "unlimited"})


class Destinations(ModuleTest):
    def test_a_double_click_repeats_nothing_and_each_post_redirects(self):
        form = "tally&view=destination&kind=blacklist"
        for display, fields, confirmation in (
                (form, {"name": "Spam", "Any0": "a,b,1"}, "The destination is saved."),
                ("tally", {"MONTHLY_CALLS": "5"}, "The rules are saved."),
                ("tally", {"action": "test-mail", "mail_to": "a@example.com"}, "has accepted a test e-mail"),
                ("tally&view=destination&id=1", {"action": "delete"}, "The destination is deleted.")):
            page = self.browser.open(display)
            for _ in range(2):
                response = self.browser.submit(display, page, **fields)
                self.assertIn(confirmation, response.messages)
                self.assertTrue(response.is_redirected)
        state = self.machine.state
        self.assertEqual((state["store"]["ids"], len(state["mails"])), ({"last": "1"}, 1))
        self.assertTrue(self.rules(MONTHLY_CALLS="many").is_redirected)
        self.assertEqual(self.browser.open("tally").fields["MONTHLY_CALLS"], "5")

    def test_a_refusal_names_the_field_and_keeps_the_input(self):
        for number in "*201", "101":
            self.assertIn("is saved", self.browser.add_destination("night", number, name=f"To {number}").messages)
        for kind, values, name, error in (("night", ["2011"], "Typo", "Number at Night: 2011 does not exist"),
                                          ("limit", ["a", "0"], "Zero", "Concurrent Calls is invalid"),
                                          ("limit", ["a" * 65, "1"], "Long", "Name of the Limit is invalid"),
                                          ("trunk-destination", [], "None", "Choose a trunk."),
                                          ("blacklist", [], "to 101", "already has the name")):
            page = self.browser.add_destination(kind, *values, name=name)
            self.assertIn(error, page.messages)
            self.assertEqual(page.fields["name"], name)
        self.assertEqual(len(self.machine.state["store"]["destinations"]), 2)

    def test_they_are_listed_in_the_order_of_their_ids(self):
        stored = {"name": "Spam", "kind": "blacklist", "argument": "", "next": "a,b,1"}
        self.machine.change(store={"destinations": dict.fromkeys(["1", "10", "2"], stored)})
        self.assertEqual(re.findall(r"view=destination&amp;id=(\d+)", self.browser.open("tally")), ["1", "2", "10"])

"""The console in a real browser, behind the FreePBX module's proxy."""

from support.browser import PHONE
from support.console import ENTER, ConsoleTest
from support.freepbx.machine import Browser, Machine
from support.harness import eventually
from support.phones import describe, dial_out


class ProxiedConsole(ConsoleTest):
    def test_it_leads_back_to_freepbx_and_does_not_ask_for_a_token(self):
        machine = Machine(self, self.node(scripts="", workers=1).start()).install()
        freepbx = f"http://127.0.0.1:{machine.port}/admin/config.php"
        self.addCleanup(self.leave)
        self.window.resize(*PHONE, False)
        self.window.open(f"{freepbx}?display=login&user=anna&sections=tallyconsole&idle=0")
        self.window.open(f"{freepbx}?display=tallyconsole")
        self.wait("#sign-out", bool)
        self.check_layout("freepbx")
        labels = self.texts("#sign-out")
        self.click("#sign-out")
        self.wait_text("body", "FreePBX's dashboard")
        self.assertEqual(labels, ["Back to FreePBX"])

    def test_a_link_opens_in_a_tab_without_a_token_and_leads_to_the_login_after_a_logout(self):
        node = self.node(scripts="", workers=1).start()
        node.ctl("phone", "101", "--label", "Lobby")
        admin = f"http://127.0.0.1:{Machine(self, node).install().port}/admin"
        link = f"{admin}/modules/tally/console/index.php/#phone?of=101"
        self.addCleanup(self.leave)
        # The first visit has no token, and the second has that of another user.
        for user in "anna", "ben":
            self.window.open(f"{admin}/config.php?display=login&user={user}&sections=tallyconsole&idle=0")
            self.window.run(f"location.assign('{link}')")
            eventually(lambda: self.shows("Lobby") and self.shows(f"{user} at "), 20, "the phone's page is open")
        self.window.open(f"{admin}/config.php?display=logout")
        self.window.run(f"location.assign('{link}')")
        eventually(lambda: self.shows("FreePBX's login"), 20, "the login is open")

    def shows(self, text):
        return text in "".join(self.texts("body"))

    def test_the_forms_ask_about_a_changed_name_and_reset_to_the_stored_rules(self):
        node = self.node(scripts="", workers=1).start()
        node.ctl("phone", "101", "--label", "Room 101", "--minutes", "40")
        node.ctl("lock", "101")
        freepbx = f"http://127.0.0.1:{Machine(self, node).install().port}/admin/config.php"
        self.addCleanup(self.leave)
        self.window.open(f"{freepbx}?display=login&user=anna&sections=tallyconsole&idle=0")
        self.window.open(f"{freepbx}?display=extensions&extdisplay=101")

        def enter(field, value, *expected):
            """Waits for whether the question shows, whether the form is valid, the minutes and the lock."""
            self.window.run(f"const field = document.forms[0].elements.{field}; field.value = '{value}';"
                            "field.dispatchEvent(new Event('input', {bubbles: true}))")
            eventually(lambda: list(expected) == self.window.run(
                "const form = document.forms[0]; return [form.tally_person.offsetParent !== null,"
                "form.checkValidity(), form.tally_minutes.value, form.tally_locked.value]"), 10, f"{field}={value}")
        enter("name", "Ben", True, False, "40", "yes")
        enter("tally_person", "new", True, True, "", "no")
        enter("tally_minutes", "5", True, True, "5", "no")
        enter("name", "Room 101", False, True, "40", "yes")

        self.window.open(f"{freepbx}?display=tally")
        self.window.run("const form = document.forms['tally-rules']; form.MONTHLY_CALLS.value = '1,000'; form.submit()")
        eventually(lambda: self.shows("Nothing was saved"), 20, "the form is refused")
        self.window.resize(*PHONE, False)
        self.assertTrue(self.window.run("const button = document.querySelector('#tally-test-mail');"
                                        "return button.scrollWidth <= button.clientWidth"))
        self.window.run("document.forms['tally-rules'].reset()")
        eventually(lambda: self.shows("Outbound rules") and not self.shows("Nothing was saved"), 20, "it is reset")
        self.assertEqual(self.window.run("return document.forms['tally-rules'].MONTHLY_CALLS.value"), "")

    def test_it_knows_the_user_and_the_prepaid_phones_and_reports_work(self):
        node = self.node(scripts="", workers=1).start()
        machine = Machine(self, node).install()
        administrator, user = Browser(machine), "Jürgen.Meier-Lüdenscheid@night-desk.example.com"
        administrator.submit("tally", MONTHLY_MINUTES="500")
        dial_out(node, "101", machine.apply_config()[0])
        administrator.submit("extensions&extdisplay=101", action="edit", tally_prepaid="yes")
        freepbx = f"http://127.0.0.1:{machine.port}/admin/config.php"
        self.addCleanup(self.leave)
        self.window.open(f"{freepbx}?display=login&user={user}&sections=tallyconsole&idle=300")
        self.window.open(f"{freepbx}?display=tallyconsole")
        self.wait_text("#identity", f"{user} at ")
        self.window.run("location.hash = 'phone?of=101'")
        self.wait_text("#phone-summary", "No credit")
        for size in PHONE, (1024, 768), (1280, 800):
            self.window.resize(*size, False)
            self.check_layout("freepbx-prepaid")
            self.assertTrue(self.window.run("const name = document.querySelector('#identity');"
                                            "return name.scrollWidth <= name.clientWidth"), size)

        def idle_seconds():
            return int(self.window.run(f"return fetch('{freepbx}?display=idle&add=0').then(page => page.text())"))
        self.assertGreaterEqual(idle_seconds(), 300)
        self.click("#phone-credit")
        self.wait_text("dialog", "101 has no credit.")
        eventually(lambda: idle_seconds() < 300, 20, "the click counts as activity")
        self.check_layout("freepbx-top-up")
        self.fill("#correction-number", "30" + ENTER)
        self.wait_closed()
        self.assertIn(("prepaid", -30), [(each["name"], each["amount"]) for each in describe(node, "101")["balances"]])
        node.ctl("phone", "109", "--label", "Lobby")
        self.window.run("location.hash = 'phone?of=109'")
        self.wait_text("#phone-label", "Lobby")
        self.click("#phone-credit")
        self.fill("#correction-number", "30" + ENTER)
        self.wait_text("#correction .question", "109 is not a prepaid extension in FreePBX")

    def test_the_list_and_the_search_say_that_a_prepaid_phone_has_no_credit(self):
        node = self.node(scripts="", workers=1).start()
        machine = Machine(self, node).install()
        machine.write(globals_custom="TALLY_PREPAID=101,102,104\n")
        for phone in "101", "102", "103":
            node.ctl("remember", "phone-labels=Room", "--of", phone)
        node.ctl("add", "prepaid", "-30", "--of", "102", "--per", "none", "--reason", "paid")
        node.ctl("lock", "104", "--force")
        freepbx = f"http://127.0.0.1:{machine.port}/admin/config.php"
        self.addCleanup(self.leave)
        self.window.open(f"{freepbx}?display=login&user=anna&sections=tallyconsole&idle=0")
        self.window.open(f"{freepbx}?display=tallyconsole")
        self.wait_text("#identity", "anna at ")
        self.fill("#phone-search input", "10")
        self.wait("#phone-results .key", lambda keys: len(keys) >= 4)
        found = self.texts("#phone-results li span")[:4]
        self.window.run("location.hash = 'phones'")
        self.wait_text("#phones-view .summary", "4 phones")
        self.assertRegex("|".join(found), r"^No credit\|A credit of 30 left\|No calls recorded\|Locked by")
        self.assertEqual(self.texts("#phones-view li span"), found)

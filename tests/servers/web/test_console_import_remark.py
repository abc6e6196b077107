"""The preview of an import says that short numbers match only whole, and asks about numbers within text."""

from support.browser import DESKTOP
from support.console import ConsoleTest


class ImportRemark(ConsoleTest):
    def test_the_remark_names_the_field_and_does_not_block_the_import(self):
        self.start()
        self.open(DESKTOP)
        self.sign_in()
        self.click("#import")
        self.fill("#import-name", "areas")
        self.fill("#import-text", "2041,Northfield\n2042,Southwood\n")
        self.wait_text("#import-findings", "match only whole. If they are dialing codes, use “")
        self.click("#import-submit:enabled")
        self.wait_closed()
        self.assertEqual(self.values("areas"), {"2041": "Northfield", "2042": "Southwood"})

    def test_numbers_in_quotes_are_imported_only_once_they_are_confirmed(self):
        self.start()
        self.open(DESKTOP)
        self.sign_in()
        self.click("#import")
        self.fill("#import-name", "blacklist")
        self.fill("#import-text", "('2125550100', 'spam'),\n")
        self.wait_text("#import-findings", "a phone number inside a key")
        self.wait_text("#import-options[open]", "Keep the keys as they are")
        self.wait_text("#import-submit:disabled", "Import 1 note")
        self.window.act("#import-keys [value=as-is]", "click")
        self.click("#import-submit:enabled")
        self.wait_closed()
        self.assertEqual(list(self.values("blacklist")), ["('2125550100'"])

"""Take screenshots of the displays in deploy/docs/recipes.md at phone, desktop, wall and video sizes with a real
browser, and compare them with tests/golden/pages.

After an intended visual change, regenerate the golden files and review each one:

    TALLY_PICTURES=renew pytest tests/servers/web/test_screenshots.py
"""

from support.screenshots import RecipeScreenshots, ScreenshotTest


class Pictures(RecipeScreenshots, ScreenshotTest):
    pass


class Comparison(ScreenshotTest):
    def test_a_missing_element_is_detected_and_small_font_differences_are_not(self) -> None:
        self.serve("A fundraising meter", ("euros", 11245))
        self.open("wall", 11250)
        whole = self.screenshot("wall")
        for rule, part in ((".bar { visibility: hidden }", "bar"), (":root { --accent: #888888 !important }", "bar"),
                           (".large { visibility: hidden }", "large"), ("h1 { visibility: hidden }", "title"),
                           (".aim { visibility: hidden }", "aim"), ("body { letter-spacing: 0.005em }", ""),
                           ("body { -webkit-text-stroke: 0.005em }", ""), ("body { line-height: 1.17 }", "")):
            with self.subTest(rule=rule):
                self.window.run("const style = document.styleSheets[0];"
                                f"style.insertRule('{rule}', style.cssRules.length); fit()")
                found = self.differences(whole, self.screenshot("wall"))
                self.window.run("const style = document.styleSheets[0]; style.deleteRule(style.cssRules.length - 1)")
                self.assertIn(part, found or [""])

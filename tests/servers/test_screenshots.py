"""Take screenshots of the displays in deploy/docs/recipes.md at phone, desktop, wall and video sizes with a real
browser, and compare them with tests/golden/pages.

After a change that is meant to be seen, renew them, and look at each:

    TALLY_PICTURES=renew python3 -B tests/servers/run.py test_screenshots
"""

import base64
import os
import re
import time
import unittest

import browser
from harness import AGICALL, ROOT, TMP, ServerTest, call, eventually, free_port, run
from page import blocks_of
from test_browser import DESKTOP, PHONE, WALL

KEPT = os.path.join(ROOT, "tests", "golden", "pages")
NEW = os.path.join(TMP, "pictures")
RENEW = os.environ.get("TALLY_PICTURES") == "renew"

VIDEO = (1920, 1080)
SCREENS = {"phone": PHONE, "desktop": DESKTOP, "wall": WALL, "video": VIDEO}

# Compares the mean colours of blocks, and returns the parts of the page that differ. Another version of the fonts or of
# the browser moves edges by a pixel or two, so a block may lie that far away. All that a page can lack is larger than a
# few blocks.
COMPARE = """
const BLOCK = 15, REACH = [0, 1, -1, 2, -2]; // pixels
const MOST = 14; // of 255
const FEW = 3; // blocks
const bytes = text => Uint8Array.from(atob(text), byte => byte.charCodeAt(0));
const pixels = text => createImageBitmap(new Blob([bytes(text)])).then(image => {
    const canvas = new OffscreenCanvas(image.width, image.height), context = canvas.getContext("2d");
    context.drawImage(image, 0, 0);
    return context.getImageData(0, 0, image.width, image.height);
});
const colour = (image, left, top) => {
    const sum = [0, 0, 0];
    let count = 0;
    for (let y = Math.max(0, top); y < Math.min(image.height, top + BLOCK); y++)
        for (let x = Math.max(0, left); x < Math.min(image.width, left + BLOCK); x++, count++)
            for (let i = 0; i < 3; i++)
                sum[i] += image.data[4 * (y * image.width + x) + i];
    return sum.map(one => one / count);
};
return Promise.all([pixels(arguments[0]), pixels(arguments[1])]).then(([kept, taken]) => {
    if (kept.width !== taken.width || kept.height !== taken.height)
        return ["its size"];
    const found = [];
    for (let y = 0; y < kept.height; y += BLOCK)
        for (let x = 0; x < kept.width; x += BLOCK) {
            const now = colour(taken, x, y);
            const alike = (dx, dy) => colour(kept, x + dx, y + dy).every((one, i) => Math.abs(one - now[i]) <= MOST);
            if (!REACH.some(dy => REACH.some(dx => alike(dx, dy))))
                found.push([x, y]);
        }
    if (found.length < FEW)
        return [];
    const scale = innerWidth / kept.width;
    const parts = [...document.querySelectorAll("h1, #list span, footer *")].filter(part => {
        const box = part.getBoundingClientRect();
        return found.some(([x, y]) => x * scale < box.right && (x + BLOCK) * scale > box.left &&
                                      y * scale < box.bottom && (y + BLOCK) * scale > box.top);
    });
    return parts.length === 0 ? ["its margins"] : [...new Set(parts.map(part => part.id || part.className))];
});"""


class Look(ServerTest):
    """At the page of a recipe, on different screens."""

    @classmethod
    def setUpClass(cls) -> None:
        if why := browser.lacking():
            raise unittest.SkipTest(why)
        cls.window = browser.Browser()
        cls.addClassCleanup(cls.window.close)
        cls.window.put_behind(200, 90, 40)  # in place of a video

    def serve(self, recipe: str, *before: tuple[str, int], keys: str = "1") -> None:
        """Do what the recipe says. So much was counted before; then somebody calls for each of the keys."""
        lines = {block.kind: block.text for block in blocks_of("deploy/docs/recipes.md") if block.place[0] == recipe}
        self.page, = re.findall(r"(?m)^\[page (\w+)\]$", lines["ini"])
        self.url = f"{self.show(lines['ini'])}/{self.page}"
        for counter, total in before:
            self.count(counter, total)
        path, = re.findall(r"AGI\(agi://127\.0\.0\.1/(.*)\)", lines["dialplan"])
        for key in keys:
            self.call(path, key)

    def show(self, lines: str) -> str:
        """Have a node with these lines in its tally.conf. Returns where its pages are."""
        port = free_port()
        self.node_ = self.node(log=lines.replace("0.0.0.0:8080", f"127.0.0.1:{port}")).start()
        return f"http://127.0.0.1:{port}"

    def count(self, counter: str, amount: int) -> None:
        call(self.node_, "count", [counter, f"by={amount}"])

    def call(self, path: str, key: str) -> None:
        run(AGICALL, "--keys", key, self.node_.url(path))

    def open(self, screen: str, total: int) -> None:
        """Look at the page there, once it shows so much."""
        self.window.resize(*SCREENS[screen])
        self.window.open(self.url + ("?look=clear" if screen == "video" else ""))
        eventually(lambda: self.window.run(
            "return page && page.counters.reduce((sum, one) => sum + one.total, 0)") == total, 10, "all is shown")

    def take(self, screen: str) -> bytes:
        """A picture of it, a few hundred pixels wide."""
        self.window.run("document.getAnimations().forEach(animation => animation.finish())")
        return self.window.picture(SCREENS[screen][0] // 2 if screen == "phone" else 480)

    def differences(self, kept: bytes, taken: bytes) -> list[str]:
        """The parts of the page in which they differ."""
        return self.window.of_session("POST", "execute/sync", {
            "script": COMPARE, "args": [base64.b64encode(picture).decode() for picture in (kept, taken)]})

    def look(self, total: int) -> None:
        """At the page, on all screens."""
        for screen in SCREENS:
            with self.subTest(page=self.page, screen=screen):
                self.open(screen, total)
                taken, name = self.take(screen), f"{self.page}-{screen}.png"
                kept = os.path.join(KEPT, name)
                if RENEW:
                    write(kept, taken)
                    continue
                with open(kept, "rb") as file:
                    found = self.differences(file.read(), taken)
                if found:
                    write(os.path.join(NEW, name), taken)
                    self.fail(f"{', '.join(found)} looked otherwise: {os.path.join(NEW, name)} is new, {kept} was kept")
        if RENEW:
            self.skipTest(f"there are new pictures in {KEPT}: look at them")


class Pictures(Look):
    def test_a_televote_looks_as_it_should(self) -> None:
        self.serve("A televote", ("song-1", 4119), ("song-2", 3987), ("song-3", 2203), keys="123")
        self.look(10312)

    def test_a_waiting_room_looks_as_it_should(self) -> None:
        self.serve("A waiting room", (time.strftime("served-%Y%m%d"), 116))
        self.look(117)

    def test_a_meter_to_a_goal_looks_as_it_should(self) -> None:
        self.serve("A fundraising meter", ("euros", 11245))
        self.look(11250)

    def test_a_contest_looks_as_it_should(self) -> None:
        self.serve("The hundredth caller wins", ("winner", 86))
        self.look(87)


class Comparison(Look):
    def test_what_a_page_lacks_is_noticed_and_slightly_other_letters_are_not(self) -> None:
        self.serve("A fundraising meter", ("euros", 11245))
        self.open("wall", 11250)
        whole = self.take("wall")
        for rule, part in ((".bar { visibility: hidden }", "bar"), (":root { --accent: #888888 !important }", "bar"),
                           (".large { visibility: hidden }", "large"), ("h1 { visibility: hidden }", "title"),
                           (".aim { visibility: hidden }", "aim"), ("body { letter-spacing: 0.005em }", ""),
                           ("body { -webkit-text-stroke: 0.005em }", ""), ("body { line-height: 1.17 }", "")):
            with self.subTest(rule=rule):
                self.window.run("const style = document.styleSheets[0];"
                                f"style.insertRule('{rule}', style.cssRules.length); fit()")
                found = self.differences(whole, self.take("wall"))
                self.window.run("const style = document.styleSheets[0]; style.deleteRule(style.cssRules.length - 1)")
                self.assertIn(part, found or [""])


def write(path: str, content: bytes) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(content)


if __name__ == "__main__":
    unittest.main()

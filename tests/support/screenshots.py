"""Takes screenshots of the displays in deploy/docs/recipes.md, and compares them with tests/golden/pages."""

import base64
import os
import re
import time
import unittest

from support import browser
from support.browser import DESKTOP, PHONE, WALL
from support.harness import AGICALL, ROOT, TMP, ServerTest, avoid_midnight, call, eventually, free_port, run
from support.page import blocks_of

GOLDEN = os.path.join(ROOT, "tests", "golden", "pages")
NEW = os.path.join(TMP, "pictures")
RENEW = os.environ.get("TALLY_PICTURES") == "renew"
VIDEO = (1920, 1080)
SCREENS = {"phone": PHONE, "desktop": DESKTOP, "wall": WALL, "video": VIDEO}
# JavaScript that compares two screenshots by the mean colour of each block, and returns the page elements that differ.
# Another font or browser version moves edges by a pixel or two, so a block may match at that offset. Fewer than FEW
# differing blocks are ignored, since any missing element is larger than that.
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


class ScreenshotTest(ServerTest):
    """Base class: sets up a recipe's page and takes screenshots of it at several screen sizes."""

    @classmethod
    def setUpClass(cls) -> None:
        if why := browser.lacking():
            raise unittest.SkipTest(why)
        cls.window = browser.Browser()
        cls.addClassCleanup(cls.window.close)
        cls.window.set_background(200, 90, 40)  # a solid colour that stands in for the video

    def serve(self, recipe: str, *before: tuple[str, int], keys: str = "1") -> None:
        """Sets up the recipe, adds the (counter, total) pairs in `before`, then makes one call per DTMF key."""
        lines = {block.kind: block.text for block in blocks_of("deploy/docs/recipes.md") if block.place[0] == recipe}
        self.page, = re.findall(r"(?m)^\[page (\w+)\]$", lines["ini"])
        self.url = f"{self.show(lines['ini'])}/{self.page}"
        for counter, total in before:
            self.count(counter, total)
        path, = re.findall(r"AGI\(\$\{TALLY\}/(.*)\)", lines["dialplan"])
        for key in keys:
            self.call(path, key)

    def show(self, lines: str) -> str:
        """Starts a node with these lines in its tally.conf. Returns the base URL of its pages."""
        port = free_port()
        self.node_ = self.node(log=lines.replace("0.0.0.0:8080", f"127.0.0.1:{port}")).start()
        return f"http://127.0.0.1:{port}"

    def count(self, counter: str, amount: int) -> None:
        call(self.node_, "count", [counter, f"by={amount}"])

    def call(self, path: str, key: str) -> None:
        run(AGICALL, "--keys", key, self.node_.url(path))

    def open(self, screen: str, total: int) -> None:
        """Opens the page at the named screen size and waits until its counters add up to `total`."""
        self.window.resize(*SCREENS[screen])
        self.window.open(self.url + ("?look=clear" if screen == "video" else ""))
        eventually(lambda: self.window.run(
            "return page && page.counters.reduce((sum, one) => sum + one.total, 0)") == total, 10, "all is shown")

    def screenshot(self, screen: str) -> bytes:
        """Returns a PNG screenshot, scaled down to a few hundred pixels wide."""
        self.window.run("document.getAnimations().forEach(animation => animation.finish())")
        return self.window.picture(SCREENS[screen][0] // 2 if screen == "phone" else 480)

    def differences(self, golden: bytes, actual: bytes) -> list[str]:
        """Returns the names of the page elements that differ between two screenshots."""
        return self.window.session_command("POST", "execute/sync", {
            "script": COMPARE, "args": [base64.b64encode(picture).decode() for picture in (golden, actual)]})

    def assert_matches_golden(self, total: int) -> None:
        """Compares the page with its golden file at every screen size, or regenerates the files if RENEW is set."""
        for screen in SCREENS:
            with self.subTest(page=self.page, screen=screen):
                self.open(screen, total)
                actual, name = self.screenshot(screen), f"{self.page}-{screen}.png"
                golden = os.path.join(GOLDEN, name)
                if RENEW:
                    write(golden, actual)
                    continue
                with open(golden, "rb") as file:
                    found = self.differences(file.read(), actual)
                if found:
                    write(os.path.join(NEW, name), actual)
                    self.fail(f"{', '.join(found)} looked otherwise: {os.path.join(NEW, name)} is new, "
                              f"{golden} was kept")
        if RENEW:
            self.skipTest(f"there are new pictures in {GOLDEN}: look at them")


class RecipeScreenshots:
    """A mixin for ScreenshotTest: the cases that run against both a build and an installed package."""

    def test_a_televote_matches_its_golden_screenshots(self) -> None:
        self.serve("A televote", ("song-1", 4119), ("song-2", 3987), ("song-3", 2203), keys="123")
        self.assert_matches_golden(10312)

    def test_a_waiting_room_matches_its_golden_screenshots(self) -> None:
        avoid_midnight()
        self.serve("A waiting room", (time.strftime("served-%Y%m%d"), 116))
        self.assert_matches_golden(117)

    def test_a_meter_to_a_goal_matches_its_golden_screenshots(self) -> None:
        self.serve("A fundraising meter", ("euros", 11245))
        self.assert_matches_golden(11250)

    def test_a_contest_matches_its_golden_screenshots(self) -> None:
        self.serve("The hundredth caller wins", ("contest", 86))
        self.assert_matches_golden(87)


def write(path: str, content: bytes) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(content)

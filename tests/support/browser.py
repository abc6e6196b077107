"""Controls a headless Chromium through chromedriver, using the W3C WebDriver protocol."""

import base64
import contextlib
import http.client
import json
import os
import shutil
import subprocess
import tempfile
from typing import Any

from support.harness import die_with_parent, eventually, free_port, seconds

PROGRAMS = ("chromium-headless-shell", "chromedriver")
# Command prefix that creates a PID namespace, so that all browser processes die with the first, however it exits.
UNSHARE = ("unshare", *(() if os.geteuid() == 0 else ("--map-root-user",)), "--pid", "--fork", "--kill-child",
           "--mount-proc")
# Force one font, so that screenshots are identical on every machine.
FONTS = """<fontconfig><dir>/usr/share/fonts</dir><cachedir>{}/fonts</cachedir>
<match><edit name="family" mode="prepend" binding="strong"><string>DejaVu Sans</string></edit></match></fontconfig>
"""

PHONE, DESKTOP, WALL = (390, 844), (1280, 800), (3840, 2160)
HOSTILE = "<b>x</b><img src=x onerror=alert(1)>"
# JavaScript that deletes the functions missing from Chromium 53 (2016), which many TVs from 2018 run.
NEWER_FUNCTIONS = """
    for (const type of [Element, Document, DocumentFragment, CharacterData])
        for (const name of ["append", "prepend", "replaceChildren", "before", "after", "replaceWith",
                            "toggleAttribute"])
            delete type.prototype[name];
    for (const name of ["entries", "values", "fromEntries", "groupBy", "getOwnPropertyDescriptors"])
        delete Object[name];
    for (const name of ["flat", "flatMap", "at", "findLast", "findLastIndex", "toSorted", "toReversed", "toSpliced",
                        "with"])
        delete Array.prototype[name];
    for (const name of ["padStart", "padEnd", "trimStart", "trimEnd", "matchAll", "replaceAll", "at"])
        delete String.prototype[name];
    for (const name of ["allSettled", "any", "withResolvers", "try"])
        delete Promise[name];
    delete Promise.prototype.finally;
    for (const name of ["AbortController", "AbortSignal", "ResizeObserver", "queueMicrotask", "structuredClone",
                        "BigInt"])
        delete window[name];"""
# JavaScript that strips the CSS properties and values that Chromium 53 does not support.
NEWER_STYLE = r"""
    const names = /^(gap|(row|column)-gap|grid.*|inset.*|place-.*|aspect-ratio|overflow-anchor)$/;
    const values = /\b(min|max|clamp|minmax)\(|\b(inline-)?grid\b|\banywhere\b|^(start|end)$|\d[sld]v(h|w)\b/;
    const strip = rules => {
        for (const rule of [...rules]) {
            for (const name of [...rule.style || []])
                if (names.test(name) || values.test(rule.style.getPropertyValue(name)))
                    rule.style.removeProperty(name);
            if (rule.cssRules)
                strip(rule.cssRules);
        }
    };
    for (const sheet of document.styleSheets)
        strip(sheet.cssRules);"""
# Matches JavaScript that Chromium 53 cannot parse or run. One syntax error would disable the whole script.
NEWER_SYNTAX = "|".join((
    r"\bhasOwn\b", r"\basync\b", r"\bawait\b", r"\bimport\b", r"\?\.[a-z(\[]", r"\?\?", r"\bcatch \{", r"\{\.\.\.",
    r", \.\.\.\w+\}", r"\*\*", r"^\s*#\w", r"\d_\d", r"\d+n\b", r"\(\?<"))


def lacking() -> str:
    """Return the reason why the browser cannot run on this machine, or "" if it can."""
    missing = [name for name in PROGRAMS if not shutil.which(name)]
    if missing:
        return f"{' and '.join(missing)} not here (Debian's packages chromium-headless-shell and chromium-driver)"
    result = subprocess.run([*UNSHARE, "true"], capture_output=True, text=True, check=False)
    return f"a browser's processes cannot be kept apart: {result.stderr.strip()}" if result.returncode != 0 else ""


class Browser:
    """One browser window. The caller must close() it."""

    name, program = "chrome-headless-shell", "chromium-headless-shell"

    def __init__(self) -> None:
        self.port = free_port()
        self.folder = tempfile.TemporaryDirectory(prefix="tally-browser-", ignore_cleanup_errors=True)
        # Keep all files of chromedriver and Chromium in the temporary directory.
        env = dict(os.environ, HOME=self.folder.name, TMPDIR=self.folder.name,
                   FONTCONFIG_FILE=os.path.join(self.folder.name, "fonts.conf"))
        with open(env["FONTCONFIG_FILE"], "w", encoding="utf-8") as file:
            file.write(FONTS.format(self.folder.name))
        self.size = (0, 0)
        self.driver = subprocess.Popen([*UNSHARE, "chromedriver", f"--port={self.port}"], stdin=subprocess.DEVNULL,
                                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                       preexec_fn=die_with_parent, env=env)
        self.session = ""
        try:
            eventually(self.is_ready, 30, "the driver answers")
            self.session = self.create_session()
        except BaseException:
            self.close()
            raise

    def is_ready(self) -> bool:
        """Return True if chromedriver is ready to create a session."""
        try:
            return self.send_command("GET", "/status")["ready"]
        except OSError:
            return False

    def create_session(self) -> str:
        """Open the browser window, and return the WebDriver session id."""
        # Chromium's sandbox does not work as root. The browser only opens pages from the test's own servers.
        args = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars",
                "--no-proxy-server", "--disable-background-networking", "--disable-component-update",
                "--disable-sync", "--no-first-run",  # The next option blocks every host but 127.0.0.1.
                "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--lang=en-US",
                f"--user-data-dir={self.folder.name}/profile"]
        capabilities = {"browserName": self.name,
                        "goog:chromeOptions": {"args": args, "binary": shutil.which(self.program)},
                        "goog:loggingPrefs": {"browser": "ALL"}}
        response = self.send_command("POST", "/session", {"capabilities": {"alwaysMatch": capabilities}})
        return response["sessionId"]

    def resize(self, width: int, height: int, dark: bool = False) -> None:
        """Set the viewport size and the preferred colour scheme."""
        self.size = (width, height)
        self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
                      mobile=False)
        self.devtools("Emulation.setEmulatedMedia",
                      features=[{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}])

    def send_command(self, method: str, path: str, body: dict[str, Any] | None = None) -> Any:
        """Send one WebDriver command and return its value. Raise AssertionError if the driver reports an error."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=seconds(60))
        try:
            connection.request(method, path, None if body is None else json.dumps(body),
                               {"Content-Type": "application/json"})
            response = json.loads(connection.getresponse().read())["value"]
        finally:
            connection.close()
        if isinstance(response, dict) and "error" in response:
            raise AssertionError(f"{path}: {response['error']}: {response['message']}")
        return response

    def session_command(self, method: str, path: str, body: dict[str, Any] | None = None) -> Any:
        """Send a WebDriver command whose path is relative to this session."""
        return self.send_command(method, f"/session/{self.session}/{path}", body)

    def devtools(self, command: str, **params: Any) -> Any:
        """Run a Chrome DevTools Protocol command."""
        return self.session_command("POST", "goog/cdp/execute", {"cmd": command, "params": params})

    def open(self, url: str) -> None:
        """Navigate to the URL and wait for the page to load."""
        self.session_command("POST", "url", {"url": url})

    def run(self, script: str, *args: Any) -> Any:
        """Run `script` as the body of a JavaScript function in the page, and return its result."""
        return self.session_command("POST", "execute/sync", {"script": script, "args": args})

    def act(self, selector: str, action: str, **params: Any) -> None:
        """Perform a user's action on the first element that matches: "click", "clear", or "value" with `text`."""
        [element] = self.session_command("POST", "element", {"using": "css selector", "value": selector}).values()
        self.session_command("POST", f"element/{element}/{action}", params)

    def press(self, keys: str) -> None:
        """Press each key in turn, wherever the focus is. A lone Enter waits until no form of the console is paused."""
        if keys == "\ue007":
            self.run("return new Promise(resolve => { const check = () => document.querySelector('.paused')"
                     " ? setTimeout(check, 20) : resolve(); check() })")
        actions = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self.session_command("POST", "actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]})

    def console_messages(self) -> list[str]:
        """Return the console messages since the previous call, such as script errors and CSP violations."""
        return [entry["message"] for entry in self.session_command("POST", "se/log", {"type": "browser"})]

    def set_background(self, red: int, green: int, blue: int) -> None:
        """Set the background colour that shows through transparent pages. The default is white."""
        self.devtools("Emulation.setDefaultBackgroundColorOverride", color={"r": red, "g": green, "b": blue, "a": 1})

    def picture(self, width: int) -> bytes:
        """Return a PNG screenshot of the viewport, scaled to `width` pixels. Call resize() first."""
        clip = {"x": 0, "y": 0, "width": self.size[0], "height": self.size[1], "scale": width / self.size[0]}
        return base64.b64decode(self.devtools("Page.captureScreenshot", format="png", clip=clip)["data"])

    def close(self) -> None:
        """Close the window, stop chromedriver, and delete the temporary directory."""
        if self.session:
            with contextlib.suppress(OSError, AssertionError, ValueError):  # The browser may already have exited.
                self.session_command("DELETE", "")
        self.driver.kill()
        self.driver.wait()
        self.folder.cleanup()

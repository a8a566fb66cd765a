"""A browser by WebDriver, a person without a mouse, and the checks of every page: for browser.py, floor.py and others. Python's standard library
speaks WebDriver; chromium and chromedriver are on PATH.
"""

import base64
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from tests.support.ports import reserved_port

# Name of an element in answers of WebDriver.
ELEMENT = "element-6066-11e4-a52e-4f735466cecf"
# A desk, a tablet and a phone.
SIZES = {"wide": (1440, 900), "tablet": (820, 1180), "narrow": (390, 844)}
WIDE = SIZES["wide"]
ENTER, TAB, DOWN, CONTROL, DELETE = "\ue007", "\ue004", "\ue015", "\ue009", "\ue017"
AXE = """
const done = arguments[arguments.length - 1];
axe.run(document, {resultTypes: ["violations"]}).then(
  found => done(found.violations.map(one => one.id + ": " + one.help + " " + one.nodes.slice(0, 3).map(node => node.target).join(" | "))),
  error => done(["axe: " + error]));
"""


class Refused(Exception):
    """WebDriver says no."""


class Browser:
    """One browser, by WebDriver."""

    def __init__(self, profile: str) -> None:
        chromium = shutil.which("chromium")
        if not chromium or not shutil.which("chromedriver"):
            sys.exit("chromium and chromedriver are not on PATH: on Debian, apt-get install chromium chromium-driver")
        self.process, self.driver = start_driver()
        arguments = [
            "--headless=new", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
            "--disable-component-update", "--disable-sync", "--hide-scrollbars", f"--user-data-dir={profile}",
        ]
        if os.geteuid() == 0:
            arguments.append("--no-sandbox")  # root has none
        options = {"binary": chromium, "args": arguments}
        wanted = {"alwaysMatch": {"browserName": "chrome", "goog:chromeOptions": options}}
        self.session = ""
        try:
            self.session = self.ask("POST", "/session", {"capabilities": wanted})["sessionId"]
        except BaseException:
            ended(self.process, signal.SIGTERM)
            raise

    def end(self) -> None:
        try:
            self.ask("DELETE", "")
        finally:
            ended(self.process, signal.SIGTERM)

    def ask(self, method: str, path: str, body: dict | None = None):
        address = self.driver + (f"/session/{self.session}{path}" if self.session else path)
        data = None if method == "GET" else json.dumps(body or {}).encode()
        request = urllib.request.Request(address, data, {"content-type": "application/json"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=60) as answer:
                return json.load(answer)["value"]
        except urllib.error.HTTPError as error:
            raise Refused(json.load(error)["value"]["message"].splitlines()[0]) from None

    def go(self, address: str) -> None:
        self.ask("POST", "/url", {"url": address})

    def here(self) -> str:
        return self.ask("GET", "/url")

    def find(self, css: str) -> str:
        return self.ask("POST", "/element", {"using": "css selector", "value": css})[ELEMENT]

    def all(self, css: str) -> list[str]:
        return [one[ELEMENT] for one in self.ask("POST", "/elements", {"using": "css selector", "value": css})]

    def text(self, css: str) -> str:
        return self.steady(lambda: self.ask("GET", f"/element/{self.find(css)}/text"))

    def steady(self, act):
        """Does it again where the next page came between finding a part and using it."""
        for _ in range(20):
            try:
                return act()
            except Refused as refused:
                if not any(gone in str(refused) for gone in ("stale element", "no such element")):
                    raise
                time.sleep(0.1)
        return act()

    @contextlib.contextmanager
    def answered(self) -> Iterator[None]:
        """Waits for the answer to a form that is sent meanwhile. WebDriver may come back before the browser has begun to send it."""
        self.run("addEventListener('submit', (event) => { globalThis.sent = event; }, { capture: true, once: true })")
        yield
        end = time.monotonic() + 60
        while time.monotonic() < end:
            with contextlib.suppress(Refused):  # the page changes
                if self.run("return document.readyState === 'complete' && !document.body.ariaBusy && (globalThis.sent?.defaultPrevented ?? true)"):
                    return
            time.sleep(0.05)
        raise Refused(f"a form of {self.here()} gets no answer")

    def type(self, css: str, text: str) -> None:
        element = self.find(css)
        self.ask("POST", f"/element/{element}/clear")
        with self.answered():
            self.ask("POST", f"/element/{element}/value", {"text": text})

    def hit(self, element: str) -> None:
        try:
            self.hit_in_view(element)
        except Refused as refusal:
            if "click intercepted" not in str(refusal):
                raise
            # WebDriver does not scroll to what lies under a form's sticky bar.
            part = {"element-6066-11e4-a52e-4f735466cecf": element}
            self.ask("POST", "/execute/sync", {"script": "arguments[0].scrollIntoView({block: 'center'})", "args": [part]})
            self.hit_in_view(element)

    def hit_in_view(self, element: str) -> None:
        # The floor ignores a tap that follows another at once.
        while self.run("return Boolean(document.querySelector('.tap-guard'))"):
            time.sleep(0.05)
        with self.answered():
            self.ask("POST", f"/element/{element}/click")

    def click(self, css: str) -> None:
        self.steady(lambda: self.hit(self.find(css)))

    def choose(self, css: str, text: str) -> None:
        """Takes the first entry of a list that begins with this text."""
        self.run(f"""
          const list = document.querySelector({json.dumps(css)});
          list.value = [...list.options].find((one) => one.text.startsWith({json.dumps(text)})).value;
          list.dispatchEvent(new Event('change', {{ bubbles: true }}));
        """)

    def press(self, text: str) -> None:
        """Clicks the first button, link or summary that is seen and has this text."""
        self.steady(lambda: self.press_now(text))

    def press_now(self, text: str) -> None:
        path = f"//*[self::a or self::button or self::summary][contains(normalize-space(.), {json.dumps(text, ensure_ascii=False)})]"
        found = [one[ELEMENT] for one in self.ask("POST", "/elements", {"using": "xpath", "value": path})]
        seen = [one for one in found if self.ask("GET", f"/element/{one}/displayed")]
        if not seen:
            raise Refused(f"nothing to press says {text!r}")
        self.hit(seen[0])

    def keys(self, *keys: str, pause: int = 0) -> None:
        """Presses keys, one after the other, wherever the focus is. Control stays down until it comes again."""
        actions, down = [], set()
        for key in keys:
            if key == CONTROL:
                actions.append({"type": "keyUp" if key in down else "keyDown", "value": key})
                down ^= {key}
                continue
            actions += [{"type": kind, "value": key} for kind in ("keyDown", "keyUp")]
            actions += [{"type": "pause", "duration": pause}] if pause else []
        self.ask("POST", "/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]})

    def enter(self) -> None:
        """Presses Enter, wherever the focus is."""
        with self.answered():
            self.keys(ENTER)

    def focus(self) -> str:
        """Text beside the focus: that of its label, or its own."""
        return self.run("const it = document.activeElement; return (it.labels?.[0] ?? it).textContent.trim()")

    def run(self, script: str):
        return self.ask("POST", "/execute/sync", {"script": script, "args": []})

    def load(self, css: str) -> str:
        """Text behind a link, for the person who is signed in: pages may not fetch anything themselves."""
        address = self.run(f"return document.querySelector({json.dumps(css)}).href")
        cookies = "; ".join(f"{one['name']}={one['value']}" for one in self.ask("GET", "/cookie"))
        with urllib.request.urlopen(urllib.request.Request(address, headers={"cookie": cookies}), timeout=60) as answer:
            return answer.read().decode()

    def dark(self, dark: bool) -> None:
        scheme = [{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}]
        command = {"cmd": "Emulation.setEmulatedMedia", "params": {"features": scheme}}
        self.ask("POST", "/goog/cdp/execute", command)

    def size(self, size: tuple[int, int], height: int | None = None) -> None:
        metrics = {"width": size[0], "height": height or size[1], "deviceScaleFactor": 1, "mobile": False}
        self.ask("POST", "/goog/cdp/execute", {"cmd": "Emulation.setDeviceMetricsOverride", "params": metrics})

    def shot(self, file: Path) -> None:
        file.write_bytes(base64.b64decode(self.ask("GET", "/screenshot")))


class Keyboard(Browser):
    """The same without a mouse: Tab leads to everything, and Enter presses it."""

    def reach(self, element: str) -> None:
        for _ in range(250):
            if self.ask("GET", "/element/active").get(ELEMENT) == element:
                return
            self.keys(TAB)
        raise Refused(f"Tab does not reach {self.ask('GET', f'/element/{element}/text')!r}")

    def hit(self, element: str) -> None:
        self.reach(element)
        is_box = self.ask("GET", f"/element/{element}/property/type") in ("checkbox", "radio")
        with self.answered():
            self.keys(" " if is_box else ENTER)

    def type(self, css: str, text: str) -> None:
        """As a person does: slower than a scanner."""
        self.steady(lambda: self.reach(self.find(css)))
        with self.answered():
            self.keys(CONTROL, "a", CONTROL, DELETE, *text, pause=60)

    def choose(self, css: str, text: str) -> None:
        self.steady(lambda: self.reach(self.find(css)))
        self.keys(*text.split(" ")[0], pause=60)


class Checks:
    """Findings."""

    def __init__(self, browser: Browser, shots: Path | None, axe: str) -> None:
        self.browser, self.shots, self.axe, self.wrong = browser, shots, axe, []

    def that(self, right: bool, what: str) -> None:
        print(("ok    " if right else "WRONG ") + what, flush=True)
        if not right:
            self.wrong.append(what)

    def until(self, what: str, seen, seconds: float = 20) -> None:
        """Looks at the page again until something is there: sites and services answer in their own time."""
        end = time.monotonic() + seconds
        while not seen() and time.monotonic() < end:
            time.sleep(0.3)
            self.browser.go(self.browser.here())
        self.that(seen(), what)

    def accessible(self, name: str) -> None:
        if not self.axe:
            return
        found = self.browser.ask("POST", "/execute/async", {"script": self.axe + ";" + AXE, "args": []})
        self.that(not found, f"{name}: axe finds nothing" + "".join(f"\n        {one}" for one in found))

    def page(self, name: str) -> None:
        """Checks of every page: it fits its screen, links, buttons and fields have names, and axe finds nothing."""
        browser = self.browser
        for kind, size in SIZES.items():
            browser.size(size)
            over = browser.run("return document.documentElement.scrollWidth - document.documentElement.clientWidth")
            self.that(over <= 0, f"{name} fits {size[0]} pixels" + (f": {over} too wide" if over > 0 else ""))
            if self.shots:
                browser.size(size, max(size[1], browser.run("return document.documentElement.scrollHeight")))
                browser.shot(self.shots / f"{name}-{kind}.png")
        browser.size(WIDE)
        if self.shots:
            (self.shots / f"{name}.html").write_text(browser.run("return '<!doctype html>' + document.documentElement.outerHTML"))
        self.accessible(name)
        browser.dark(True)
        if self.shots:
            browser.shot(self.shots / f"{name}-dark.png")
        self.accessible(f"{name}, dark")
        browser.dark(False)
        used = "return [...document.querySelectorAll('a, button, input, select')].filter(it => it.checkVisibility())"
        used = [one[ELEMENT] for one in browser.run(used)]
        nameless = [one for one in used if not browser.ask("GET", f"/element/{one}/computedlabel")]
        self.that(not nameless, f"{name}: {len(used)} links, buttons and fields have names")
        headings = len(browser.all("h1"))
        self.that(headings == 1, f"{name} has one main heading" + ("" if headings == 1 else f", not {headings}"))


def start_driver() -> tuple[subprocess.Popen, str]:
    """A chromedriver that listens, and its address. It also starts where many ports are in use:

    >>> import socket
    >>> with contextlib.ExitStack() as held:
    ...     in_use = [held.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(800)]
    ...     for _ in range(40):
    ...         ended(start_driver()[0], signal.SIGTERM)
    """
    # Left to choose, it takes a port that is free in IPv6, and exits if that port is in use in IPv4.
    port = reserved_port()
    with tempfile.TemporaryFile("w+") as said:
        driver = subprocess.Popen(["chromedriver", f"--port={port}"], stdout=subprocess.PIPE, stderr=said, text=True)
        line = ""
        for line in driver.stdout:
            if "started successfully" in line:
                return driver, f"http://127.0.0.1:{port}"
        status = driver.wait()
        said.seek(0)
        sys.exit(f"chromedriver did not start (status {status}):\n{said.read()}{line}")


def ended(process: subprocess.Popen, how: int) -> None:
    process.send_signal(how)
    try:
        process.wait(30)
    except subprocess.TimeoutExpired:
        process.kill()

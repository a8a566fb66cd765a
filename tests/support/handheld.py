"""A store's handheld and its Wi-Fi, for floor.py and others: parts that know nothing of a store's day."""

import os
import signal
import socket
import threading
import time
from pathlib import Path

from tests.support.checks import until
from tests.support.driver import WIDE, Browser, Checks, Refused, ended

PHONE, TABLET = (390, 844), (820, 1180)
ENTER = "\ue007"
# Rules for every page: targets of 48 pixels, texts that can be read.
SOUND = """
const linear = (v) => (v <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4);
const light = (c) => { const [r, g, b] = c.map((v) => linear(v / 255)); return .2126 * r + .7152 * g + .0722 * b; };
const colour = (text) => text.match(/[\\d.]+/g).map(Number);
const behind = (one) => {
  for (; one; one = one.parentElement) {
    const c = colour(getComputedStyle(one).backgroundColor);
    if (c.length < 4 || c[3] > 0) return c;
  }
  return [255, 255, 255];
};
const seen = (one) => one.checkVisibility({ visibilityProperty: true }) && one.getBoundingClientRect().width > 1;
const small = [...document.querySelectorAll('a, button, input:not([type=hidden]):not([type=checkbox]), select')].filter(seen).filter((one) => {
  const box = one.getBoundingClientRect();
  return box.height < 47.5 || box.width < 47.5;
}).map((one) => one.textContent.trim() || one.id);
const speaks = (one) => !one.closest('noscript, script') && [...one.childNodes].some((node) => node.nodeType === 3 && node.data.trim());
const dim = [...document.querySelectorAll('body *')].filter((one) => seen(one) && speaks(one)).filter((one) => {
  const style = getComputedStyle(one);
  const pair = [light(colour(style.color).slice(0, 3)), light(behind(one).slice(0, 3))].sort((a, b) => b - a);
  return (pair[0] + .05) / (pair[1] + .05) < (parseFloat(style.fontSize) >= 24 ? 3 : 4.5);
}).map((one) => one.textContent.trim().slice(0, 30));
return [small, dim];
"""

HEARD = """
const signedIn = document.body.dataset.ticket;
const scripts = document.querySelector('script[type=module]')?.src;
return !signedIn || import(new URL('scan.js', scripts)).then((scan) => scan.heard > 0 && performance.now() - scan.heard > 50);
"""


class Wifi:
    """What lies between a handheld and its node: it can be cut. With `deaf` the next answer to a step is lost, and the step is not. With `silent` it
    is there, and nothing comes through."""

    def __init__(self, host: str, port: int) -> None:
        self.target, self.there, self.deaf, self.silent, self.lost, self.open = (host, port), True, False, False, 0, set()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            near, _ = self.listener.accept()
            if not self.there:
                near.close()
                continue
            try:
                far = socket.create_connection(self.target)
            except OSError:
                near.close()  # the node is down
                continue
            self.open |= {near, far}
            steps = threading.Event()
            for one, other in ((near, far), (far, near)):
                threading.Thread(target=self.carry, args=(one, other, one is far, steps), daemon=True).start()

    def carry(self, one: socket.socket, other: socket.socket, back: bool, steps: threading.Event) -> None:
        try:
            while data := one.recv(65536):
                if data.startswith(b"POST /do "):
                    steps.set()
                elif back and steps.is_set() and self.deaf:
                    self.deaf, self.lost = False, self.lost + 1
                    break
                if not self.silent:
                    other.sendall(self.passing(data, back))
        except OSError:
            pass  # cut, or closed by the other end
        for end in (one, other):
            self.open.discard(end)
            end.close()

    def passing(self, data: bytes, _back: bool) -> bytes:
        """What becomes of data on its way; `_back`: to the handheld."""
        return data

    def mend(self) -> None:
        """It is there again; connections of before are not."""
        self.cut()
        self.there, self.silent, self.deaf = True, False, False

    def cut(self) -> None:
        self.there = False
        for end in list(self.open):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass  # closed already


class Hand:
    """A person with a handheld. Scans, taps and typed letters are counted."""

    def __init__(self, profile: str, base: str, kind: type[Browser] = Browser) -> None:
        self.profile, self.base, self.kind = profile, base, kind
        self.scans, self.taps, self.typed, self.tally = 0, 0, 0, []
        self.begin()

    def begin(self) -> None:
        self.browser = self.kind(self.profile)
        self.browser.size(PHONE)

    def kill(self) -> None:
        """The browser dies without a word: a battery was empty."""
        for one in Path("/proc").iterdir():
            try:
                mine = f"--user-data-dir={self.profile}".encode() in (one / "cmdline").read_bytes().split(b"\0")
            except (OSError, NotADirectoryError):
                continue
            if mine:
                try:
                    os.kill(int(one.name), signal.SIGKILL)
                except ProcessLookupError:
                    pass  # it went with its parent
        ended(self.browser.process, signal.SIGTERM)
        for lock in Path(self.profile).glob("Singleton*"):
            lock.unlink()

    def end(self) -> None:
        self.browser.end()

    def keys(self, text: str) -> None:
        presses = [{"type": kind, "value": letter} for letter in text for kind in ("keyDown", "keyUp")]
        self.browser.ask("POST", "/actions", {"actions": [{"type": "key", "id": "keys", "actions": presses}]})

    def see(self, css: str = "main") -> str:
        """A text of the page; empty while the page changes."""
        try:
            return self.browser.text(css)
        except Refused:
            return ""

    def sees(self, text: str, css: str = "body", seconds: float = 15) -> bool:
        return bool(until(lambda: text.lower() in self.see(css).lower(), seconds))

    def scan(self, code: str, units: int = 1) -> None:
        """As a scanner does: the letters, then Enter. The page answers with another sentence or another page."""
        self.scans += units
        if not until(self.is_heard):
            raise Refused(f"the page hears no scans: {self.see('body')!r}")
        # Each key bears its own time, or a busy machine would cut the code in two.
        for _ in range(units):
            begun = time.time()
            for at, letter in enumerate(code + "\r"):
                key = {"key": "Enter", "windowsVirtualKeyCode": 13} if letter == "\r" else {"key": letter}
                self.command("Input.dispatchKeyEvent", type="keyDown", text=letter, timestamp=begun + at * 0.001, **key)
        time.sleep(0.15)

    def is_heard(self) -> bool:
        """People scan when the page is there."""
        try:
            return self.browser.run(HEARD)
        except Refused:
            return False  # the page changes

    def tap(self, name: str) -> None:
        self.taps += 1
        fits = f"[starts-with(normalize-space(.), '{name}')]"
        path = f"//main//a{fits} | //footer//a{fits} | //footer//button{fits} | //main//button{fits} | //header//a{fits}"

        def hit() -> None:
            found = until(lambda: self.browser.ask("POST", "/elements", {"using": "xpath", "value": path}))
            if not found:
                raise Refused(f"there is no {name!r} at {self.browser.ask('GET', '/url')}: {self.see('body')!r}")
            self.browser.hit(next(iter(found[0].values())))

        self.browser.steady(hit)
        time.sleep(0.15)

    def type(self, css: str, text: str) -> None:
        self.typed += len(text)
        self.browser.type(css, text)

    def choose(self, css: str, text: str) -> None:
        """Takes an entry of a list."""
        self.taps += 1
        self.browser.choose(css, text)

    def command(self, name: str, **parameters):
        """A command to the browser itself."""
        return self.browser.ask("POST", "/goog/cdp/execute", {"cmd": name, "params": parameters})

    def home(self) -> None:
        self.browser.go(self.base + "/")

    def count(self, work: str, units: int) -> None:
        """Notes what a piece of work took."""
        self.tally.append((work, units, self.scans, self.taps, self.typed))
        self.rest()

    def rest(self) -> None:
        """What comes before is no work."""
        self.scans = self.taps = self.typed = 0


class FloorChecks(Checks):
    """Findings about pages for a phone."""

    def page(self, name: str) -> None:
        browser = self.browser
        time.sleep(0.3)  # scripts draw after the page is there
        for size, kind in ((WIDE, "desk"), (TABLET, "tablet"), (PHONE, "phone")):
            browser.size(size)
            over = browser.run("return document.documentElement.scrollWidth - document.documentElement.clientWidth")
            self.that(over <= 0, f"{name} fits a {kind}" + (f": {over} too wide" if over > 0 else ""))
            self.picture(f"{name}-{kind}")
        for dark in (True, False):
            browser.dark(dark)
            small, dim = browser.run(SOUND)
            but = f", but not {small or dim}" if small or dim else ""
            self.that(not but, f"{name}, {'dark' if dark else 'light'}: targets and texts are large and clear{but}")
            self.accessible(f"{name}, {'dark' if dark else 'light'}")
            if dark:
                self.picture(f"{name}-dark")
        used = browser.all(":is(a, button, input:not([type=hidden], [hidden]), select):not([hidden] *)")
        nameless = [one for one in used if not browser.ask("GET", f"/element/{one}/computedlabel")]
        headings = len(browser.all("h1"))
        self.that(not nameless and headings == 1, f"{name}: {len(used)} links, buttons and fields have names, and there is one main heading")

    def picture(self, name: str) -> None:
        if self.shots:
            self.browser.shot(self.shots / f"{name}.png")
            (self.shots / f"{name}.html").write_text(self.browser.run("return document.documentElement.outerHTML"))

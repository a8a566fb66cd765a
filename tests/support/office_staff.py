"""The people of a shop at its office pages, in a browser and by plain HTTP: the parts of office.py that know no role's day."""

import base64
import html
import json
import re
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.support.driver import ELEMENT, SIZES, WIDE, Browser, Checks, Refused
from tests.support.launcher import Shop

PASSWORD = "one of the long passwords"
OWNER = "shopkeeper"
STAFF = {
    "dana": "customer-service",
    "sam": "store-manager@store-1",
    "ash": "associate@store-1",
    "lou": "loss-prevention",
    "pete": "planner",
    "bea": "buyer",
    "mel": "merchandiser",
    "rita": "ar-clerk",
    "paul": "ap-clerk",
    "cora": "controller",
    "tara": "tax",
    "otto": "operator",
    "ada": "auditor",
}
# The first visible control of the page's content with exactly this text, or else one that begins with it.
CONTROL = """
const all = [...document.querySelectorAll('main :is(a, button, summary)')].filter((it) => it.checkVisibility());
const text = (it) => it.textContent.trim();
return all.find((it) => text(it) === wanted) ?? all.find((it) => text(it).startsWith(wanted)) ?? null;
"""
# Sets lists and dates, which browsers let people enter in ways of their own. Returns whether the field is one.
PICK = """
if (field.options) field.value = [...field.options].find((it) => it.text.startsWith(wanted)).value;
else if (field.type === 'date') field.value = wanted;
else return false;
if (field.form?.hasAttribute('data-live')) field.dispatchEvent(new Event('change', { bubbles: true }));
return true;
"""


class Stuck(Exception):
    """A step failed, and the following ones depend on it."""


def kind_of(address: str) -> str:
    """The path of an address, without the numbers of documents and the codes of sites."""
    return re.sub(r"/(?:[A-Z]+-[\w-]+|c-\w+|dc-1|store-1)(?=/|$)", "/ID", urllib.parse.urlsplit(address).path)


class Session:
    """One person's cookies, for requests without a browser."""

    def __init__(self, base: str) -> None:
        self.base = base
        self.cookies = urllib.request.HTTPCookieProcessor()
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), self.cookies)

    def request(self, path: str, body: bytes | None = None, media_type: str = "application/x-www-form-urlencoded") -> tuple[int, str]:
        """Status and text of the answer. Files have no text."""
        request = urllib.request.Request(self.base + path, body, {"origin": self.base, "content-type": media_type})
        try:
            with self.opener.open(request, timeout=60) as answer:
                is_text = answer.headers.get_content_type() in ("text/html", "application/json")
                return answer.status, answer.read().decode() if is_text else ""
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def submit(self, path: str, entries: dict[str, str]) -> str:
        """Opens a page, and sends its form with these entries."""
        hidden = re.findall(r'<input type="hidden" name="([^"]*)" value="([^"]*)"', self.request(path)[1])
        fields = {name: html.unescape(value) for name, value in hidden} | entries
        status, page = self.request(path, urllib.parse.urlencode(fields).encode())
        if status != 200:
            raise Stuck(f"{path} answers {status}: {page}")
        return page

    def call(self, method: str, request: dict[str, Any]) -> Any:
        status, answer = self.request(f"/v1/{method}", json.dumps(request).encode(), "application/json")
        if status != 200:
            raise Stuck(f"{method} answers {status}: {answer}")
        return json.loads(answer)


class Office:
    """A browser that the staff take turns at."""

    def __init__(self, shop: Shop, browser: Browser, checks: Checks, manual: Path | None) -> None:
        self.shop, self.browser, self.checks, self.manual = shop, browser, checks, manual
        self.base: str = shop.address.rstrip("/")
        self.inspected: set[str] = set()
        self.sessions = {OWNER: Session(self.base)}
        self.sessions[OWNER].submit("/sign-in", {"name": OWNER, "password": shop.password})
        browser.size(WIDE)

    def session(self, name: str) -> Session:
        """At their first use, the owner adds the person under Settings, and they set their password by the link."""
        if name not in self.sessions:
            role = STAFF[name]
            entries = {"name": name, "signs-in": "link", role.split("@")[0]: "yes", role: "yes", "do": "save"}
            link = re.findall(r"/set-password\?token=\w+", self.sessions[OWNER].submit("/settings/people/new", entries))[0]
            self.sessions[name] = Session(self.base)
            self.sessions[name].submit(link, {"password": PASSWORD, "repeated": PASSWORD})
        return self.sessions[name]

    def sign_in(self, name: str, password: str = PASSWORD) -> None:
        self.open("/sign-in")
        self.fill({"name": name, "password": password})
        self.browser.click("button.main")

    def become(self, name: str) -> None:
        """Gives the browser a person's session, which saves the time of a sign-in, and opens their first page."""
        for cookie in self.session(name).cookies.cookiejar:
            self.devtools("Network.setCookie", {"name": cookie.name, "value": cookie.value, "url": self.base + "/"})
        self.open("/")

    def devtools(self, command: str, parameters: dict[str, Any]) -> Any:
        return self.browser.ask("POST", "/goog/cdp/execute", {"cmd": command, "params": parameters})

    def open(self, path: str) -> None:
        self.browser.go(self.base + path)

    def go_to(self, path: str) -> None:
        """Clicks an entry of the navigation."""
        link = f"a[href='{path}']"
        if not self.browser.all(f"nav.side {link}"):
            self.browser.click("nav.side a[href='/settings']")
            self.browser.click(f"main {link}")
            return
        if self.browser.all(folded := f"nav.side details:not([open]):has({link}) summary"):
            self.browser.click(folded)
        self.browser.click(f"nav.side {link}")

    def follow(self, part: str) -> None:
        """Clicks the content's first link with this in its address."""
        self.browser.click(f"main a[href*='{part}']")

    def search(self, words: str) -> None:
        self.browser.type("header [type=search]", words + "\n")

    def press(self, text: str) -> None:
        control = self.browser.run(f"const wanted = {json.dumps(text)}; {CONTROL}")
        if not control:
            raise Stuck(f"nothing to press says {text!r}")
        self.browser.hit(control[ELEMENT])

    def fill(self, entries: dict[str, str]) -> None:
        for name, value in entries.items():
            css = f"main [name='{name}']:not([type=hidden])"
            with self.browser.answered():
                is_picked = self.browser.run(f"const field = document.querySelector({json.dumps(css)}), wanted = {json.dumps(value)}; {PICK}")
            if not is_picked:
                self.browser.type(css, value)

    def tick(self, name: str, value: str = "yes") -> None:
        css = f"main [name='{name}'][value='{value}']"
        # WebDriver takes a box behind the form's lower bar for visible.
        self.browser.run(f"document.querySelector({json.dumps(css)})?.scrollIntoView({{block: 'center'}})")
        self.browser.click(css)

    def add_line(self, words: str, key: str) -> None:
        """Finds an item or an account in a form's picker, and adds it."""
        self.fill({"find": words})
        self.browser.click(f"[name=add][value='{key}']")

    def save(self) -> None:
        """Presses the main button of a form, which must accept it."""
        self.browser.click("main button.main")
        if self.browser.all(".notice.stop"):
            raise Stuck("the form is refused")

    def act(self, title: str, entries: dict[str, str]) -> None:
        """Unfolds one of a page's actions, unless it is open already, and sends its form."""
        if title not in self.text(".action[open] > summary"):
            self.press(title)
        self.fill(entries)
        self.browser.click(".action[open] button")

    def upload(self, name: str, content: str, kind: str = "Detect") -> None:
        """Takes a file to its preview under Imports."""
        file = self.shop.folder / name
        file.write_text(content)
        self.go_to("/imports")
        self.browser.ask("POST", f"/element/{self.browser.find('[name=file]')}/value", {"text": str(file)})
        self.fill({"kind": kind})
        self.press("Preview")
        self.wait(f"{name} is checked", lambda: "Checking the file" not in self.text())

    def text(self, css: str = "main") -> str:
        """The visible text of all matches, one a line."""
        script = f"return [...document.querySelectorAll({json.dumps(css)})].map((it) => it.innerText)"
        return "\n".join(" ".join(text.split()) for text in self.browser.run(script))

    def wait(self, what: str, is_there: Callable[[], bool]) -> None:
        """Reloads the page until something is there: sites and services answer in their own time."""
        end = time.monotonic() + 30
        while not is_there():
            if time.monotonic() > end:
                raise Stuck(what)
            time.sleep(0.5)
            self.browser.go(self.browser.here())
        self.checks.that(True, what)

    def sees(self, what: str, pattern: str, css: str = "main") -> None:
        """Waits until a part of the page matches a regular expression."""
        self.wait(what, lambda: bool(re.search(pattern, self.text(css))))

    def inspect(self, state: str = "", dark: bool = False) -> None:
        """Once for each kind of page, and state of it: it has one heading, fits a phone, and axe finds nothing."""
        name = f"{kind_of(self.browser.here())} {state}".strip()
        if name in self.inspected:
            return
        self.inspected.add(name)
        self.checks.accessible(name)
        if dark:
            self.browser.dark(True)
            self.checks.accessible(f"{name}, dark")
            self.browser.dark(False)
        self.browser.size(SIZES["narrow"])
        over, headings = self.browser.run(
            "const page = document.documentElement; return [page.scrollWidth - page.clientWidth, document.querySelectorAll('h1').length]"
        )
        self.browser.size(WIDE)
        self.checks.that(over <= 0 and headings == 1, f"{name} fits a phone ({over} px over) and has one main heading ({headings})")

    def picture(self, name: str) -> None:
        """A screenshot for the manual."""
        if self.manual:
            self.browser.run("document.activeElement.blur(); scrollTo(0, 0)")
            self.devtools("Input.dispatchMouseEvent", {"type": "mouseMoved", "x": 0, "y": 0})
            shot = self.devtools("Page.captureScreenshot", {"format": "webp", "quality": 80})
            (self.manual / f"{name}.webp").write_bytes(base64.b64decode(shot["data"]))

    def play(self, name: str, scenario: Callable[["Office"], None]) -> None:
        """Runs a scenario. If it can't go on, the finding has the page where it stopped."""
        print(f"-- {name}", flush=True)
        begun = time.monotonic()
        try:
            scenario(self)
        except (Stuck, Refused, RuntimeError) as error:
            self.checks.that(False, f"{name} stops: {error}\n        {self.browser.here()}: {self.text()[:1500]}")
        print(f"      {time.monotonic() - begun:.0f} s", flush=True)

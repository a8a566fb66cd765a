"""What a handheld keeps, when it is hard to keep: each scan takes effect once.

    python3 -m tests.scenarios.floor.kept --program target/release/stockmesh-sim [CASE ...]

Cases: pages clock storage person program silence copy; all of them by default. Each works on the floor's pages in a real browser, against a shop of
real processes. It needs chromium and chromedriver on PATH, like browser.py, and installs nothing.
"""

import argparse
import datetime
import json
import re
import shutil
import sys
import tempfile
import time
from pathlib import Path

from tests.support.checks import check, until, verdict
from tests.support.driver import Refused
from tests.support.handheld import ENTER, Hand, Wifi
from tests.support.launcher import Shop
from tests.support.store_staff import sign_in

# Units of each order.
MANY = 300
LOST = "Object.defineProperty(Navigator.prototype, 'locks', { get: () => undefined });"
YESTERDAY = "{ const now = Date.now.bind(Date); Date.now = () => now() - 86400000; }"


class Upgraded(Wifi):
    """Wi-Fi to a node that gets a newer program: its pages name files of another version."""

    def __init__(self, host: str, port: int) -> None:
        super().__init__(host, port)
        self.version, self.newer = b"", b""

    def passing(self, data: bytes, back: bool) -> bytes:
        if not self.version and (found := re.search(rb"/static/([0-9a-f]{16})/", data)):
            self.version = found[1]
        if not self.newer:
            return data
        return data.replace(self.version, self.newer) if back else data.replace(self.newer, self.version)


class Kept:
    """One handheld, one shop, and an order for each case."""

    def __init__(self, program: str, folder: Path) -> None:
        self.shop, self.folder = Shop.started(program, folder / "shop"), folder
        self.wifi = Upgraded(*self.shop.floor)
        self.hand = Hand(f"{folder}/profile", self.wifi.address)

    def fill(self, names: list[str]) -> None:
        shop = self.shop
        shop.service("node", "receive", "--line", f"TEA-500={MANY * len(names)}@9000", "--currency", "GBP", "--reference", "kept")
        lines = [{"item": "TEA-500", "quantity": MANY, "sales_minor": 500, "taxes": [{"jurisdiction": "GB", "regime": "vat", "rate_ppm": 200_000}]}]
        one = {"currency_code": "GBP", "ship_to": {"country_code": "GB", "postal_code": "LS1"}, "lines": lines}
        file = shop.folder / "kept.jsonl"
        file.write_text("\n".join(json.dumps({"order_id": f"KEPT-{name}"} | one) for name in names))
        shop.service("coordinator", "order", "place-many", str(file))
        shop.service("coordinator", "purchase", "create", "PO-KEPT", "--supplier", "S-1", "--node", "store-1", "--expected", datetime.date.today().isoformat(),
                 "--line", "TEA-500=3@7.50")
        until(lambda: all(f"KEPT-{name}" in shop.service("node", "tasks", "--open") for name in names), 60)
        until(lambda: sign_in(self.hand, shop.badges["alex"]), 120)
        self.that(bool(until(lambda: self.known(f"/pick?order=KEPT-{names[-1]}"), 60)), "the handheld knows its jobs")

    def that(self, right: bool, what: str) -> None:
        check(right, what)

    def known(self, job: str) -> bool:
        return self.hand.browser.run(f"return import('/static/store.js').then((store) => store.get('bundle')).then((found) => Boolean(found?.jobs['{job}']))")

    def enter(self, name: str) -> None:
        for word in self.shop.badges[name]:
            self.hand.keys(word + ENTER)
        until(lambda: self.hand.see("#link"))

    def open(self, path: str) -> str:
        """Opens a job; its plate is there."""
        self.hand.browser.go(self.hand.base + path)
        return until(lambda: self.hand.see(".plate"))

    def scan(self, units: int, hand: Hand | None = None) -> None:
        """Scans units one by one, and waits for each."""
        hand = hand or self.hand
        for _ in range(units):
            before = hand.see(".plate")
            hand.keys("TEA-500" + ENTER)
            until(lambda before=before: hand.see(".plate") not in ("", before), 10)

    def on_every_page(self, script: str) -> None:
        self.hand.command("Page.addScriptToEvaluateOnNewDocument", source=script)

    def sent(self, case: str, units: int, what: str) -> None:
        """Everything is sent, and the node has so many units of the case's order."""
        self.hand.home()
        sent = self.hand.sees("Online", "#link", 60)

        def count() -> int:
            tasks = json.loads(self.shop.service("node", "tasks", "--open", "--limit", "1000", "--output", "json"))
            tasks = tasks if isinstance(tasks, list) else next(iter(tasks.values()))
            return sum(int(task.get("picked") or 0) for task in tasks if task["order_id"] == f"KEPT-{case}")

        # A page says "Online" until its script has read the queue.
        until(lambda: count() >= units, 60)
        picked = count()
        but = "" if sent and picked == units else f", but {picked} of {units} are there: {self.hand.see('#link')!r}"
        self.that(not but and "Problems" not in self.hand.see(), what + but)

    # Cases.

    def pages(self) -> None:
        """Two pages of one list, then three that send at once, as browsers without locks do."""
        ask = self.hand.browser.ask
        self.open("/receive?delivery=po%2FPO-KEPT")
        self.scan(1)
        first = ask("GET", "/window")
        others = [ask("POST", "/window/new", {"type": "tab"})["handle"] for _ in range(2)]
        ask("POST", "/window", {"handle": others[0]})
        self.open("/receive?delivery=po%2FPO-KEPT")
        self.scan(1)
        ask("POST", "/window", {"handle": first})
        self.scan(1)
        self.that("3 of 3" in self.hand.see(".lines"), f"scans on two pages of a list add up: {self.hand.see('.lines')!r}")
        for page in (*others, first):
            ask("POST", "/window", {"handle": page})
            self.on_every_page(LOST)
            self.hand.home()
        where = self.hand.browser.run(f"""return import('/static/store.js').then((store) => store.get('bundle'))
          .then((found) => found.jobs['/pick?order=KEPT-pages'].lines[0].parts[0].allocation)""")
        self.hand.browser.run(f"""
          const one = [['do', 'pick'], ['allocation', '{where}'], ['quantity', '1']];
          return import('/static/send.js').then((send) => send.keep(Array.from({{ length: 60 }}, () => one)));
        """)
        self.hand.sees("Online", "#link", 60)
        self.sent("pages", 60, "three pages that send at once send each scan once")
        for page in others:
            ask("POST", "/window", {"handle": page})
            ask("DELETE", "/window")
        ask("POST", "/window", {"handle": first})

    def clock(self) -> None:
        """The handheld's clock is set back after a scan."""
        self.open("/pick?order=KEPT-clock")
        self.scan(2)
        self.on_every_page(YESTERDAY)
        self.sent("clock", 2, "a clock that was set back holds nothing up")

    def storage(self) -> None:
        """The storage fills up while the node is out of reach."""
        hand, wifi = self.hand, self.wifi
        wifi.cut()
        self.open("/pick?order=KEPT-storage")
        used = hand.command("Storage.getUsageAndQuota", origin=hand.base)["usage"]
        hand.command("Storage.overrideQuotaForOrigin", origin=hand.base, quotaSize=used + 20_000)
        units = 0
        while units < MANY:
            hand.scan("TEA-500")
            if "no room" in until(lambda: hand.see("#said")):
                break
            units += 1
        self.that(0 < units < MANY, f"a full storage says so, after {units} scans")
        wifi.mend()
        self.sent("storage", units, "what it took is sent, and nothing else")
        hand.command("Storage.overrideQuotaForOrigin", origin=hand.base)

    def person(self) -> None:
        """Somebody signs out while scans wait; the next person goes on."""
        hand = self.hand
        self.open("/pick?order=KEPT-person")
        self.scan(2)
        hand.browser.go(f"{hand.base}/more")
        hand.tap("Sign out")
        until(lambda: "badge" in hand.see().lower())
        hand.browser.go(f"{hand.base}/sign-in?then=%2Fpick%3Forder%3DKEPT-person")
        self.enter("morgan")
        plate = until(lambda: hand.see(".plate"))
        self.that(f"{MANY - 2}" in plate, f"the next person is not asked for them again: {plate!r}")
        self.scan(1)
        self.sent("person", 3, "scans of both count")

    def program(self) -> None:
        """The node gets a newer program, and is out of reach as soon as the handheld has that."""
        hand, wifi = self.hand, self.wifi
        hand.home()
        kept = "return caches.keys().then((names) => names.join())"
        self.wifi.newer = wifi.version[::-1]
        hand.home()
        upgraded = until(lambda: hand.browser.run(kept) == wifi.newer.decode(), 30)
        wifi.cut()
        hand.home()
        home = hand.sees("Scan anything")
        plate = self.open("/pick?order=KEPT-program")
        self.that(bool(upgraded) and home and "Take" in plate, f"pages and jobs outlive an upgrade: {plate!r}")
        self.scan(2)
        wifi.mend()
        self.sent("program", 2, "scans too")

    def silence(self) -> None:
        """There is Wi-Fi, and nothing comes through."""
        self.wifi.silent = True
        plate = self.open("/pick?order=KEPT-silence")
        self.that("Take" in plate, f"where the node is silent, the job is there: {plate!r}")
        self.scan(3)
        self.wifi.mend()
        self.sent("silence", 3, "and its scans are sent later")

    def copy(self) -> None:
        """A second handheld was made as a copy of this one."""
        hand = self.hand
        hand.end()
        copied = shutil.copytree(hand.profile, f"{self.folder}/copy", ignore=shutil.ignore_patterns("Singleton*"))
        hand.begin()
        other = Hand(copied, hand.base)
        try:
            for one in (hand, other):
                one.browser.go(f"{one.base}/pick?order=KEPT-copy")
                until(lambda one=one: one.see(".plate"))
            for one in (hand, other, hand, other):
                self.scan(1, one)
            other.home()
            self.that(other.sees("Online", "#link", 60), "the copy sends everything")
        finally:
            other.end()
        self.sent("copy", 4, "scans of a handheld and its copy count")


CASES = ["pages", "clock", "storage", "person", "program", "silence", "copy"]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=shutil.which("stockmesh-sim") or "target/release/stockmesh-sim")
    parser.add_argument("cases", nargs="*", metavar="CASE", default=CASES)
    arguments = parser.parse_args()
    if unknown := set(arguments.cases) - set(CASES):
        parser.error(f"there is no case {', '.join(unknown)}")
    with tempfile.TemporaryDirectory(prefix="stockmesh-kept-", ignore_cleanup_errors=True) as folder:
        kept = Kept(arguments.program, Path(folder))
        try:
            kept.fill(arguments.cases)
            for case in arguments.cases:
                begun = time.monotonic()
                try:
                    getattr(kept, case)()
                except (Refused, RuntimeError) as error:
                    kept.that(False, f"{case} can't go on: {error}")
                kept.wifi.mend()
                print(f"      {case}: {time.monotonic() - begun:.0f} s", flush=True)
            kept.hand.end()
        finally:
            kept.shop.stop()
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

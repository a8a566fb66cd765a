"""Thousands of scans on one handheld that is out of reach for most of a day: each takes effect once, or waits for a person.

    python3 -m tests.scenarios.floor.scans --program target/release/stockmesh-sim [--scans 2000] [--seed 1]

A person picks, packs, receives, moves, counts and sells on the floor's pages, in a real browser, against a shop of real processes. By chance the
Wi-Fi comes and goes, answers are lost, the browser and the store's node are killed, the coordinator stands still, and others finish or cancel an
order while its goods are picked. The script keeps a book of what was done; in the end the node's stock by bin must be the same. It needs chromium
and chromedriver on PATH, like browser.py, and installs nothing.

With libfaketime (Debian: libfaketime) the day has eight hours on every clock, and the last scans are sent after a weekend. Without it, clocks
show the time that the run takes.
"""

import argparse
import collections
import contextlib
import csv
import datetime
import glob
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from http.client import HTTPException
from pathlib import Path

from tests.support.checks import check, until, verdict
from tests.support.driver import ELEMENT, Refused, ended
from tests.support.handheld import ENTER, Hand, Wifi
from tests.support.launcher import Shop
from tests.support.store_staff import sign_in

SHIFT_S, WEEKEND_S = 8 * 3600, 60 * 3600
# Goods of orders; each has a bin of its own. More of some are delivered meanwhile.
GOODS = [f"S{n:02}" for n in range(1, 13)]
DELIVERED = GOODS[:6]
# Goods of the counter, at the prices of the shop.
COUNTER = ["TOWEL", "PLATE-26"]
# Goods that are only moved, and goods that are only counted.
MOVED, COUNTED = [f"M{n:02}" for n in range(1, 5)], [f"C{n:02}" for n in range(1, 9)]
# Part of the day by kind of work.
MIX = {"order": 0.7, "delivery": 0.14, "count": 0.06, "sale": 0.06, "move": 0.04}
LOOK = """
const text = (one) => one?.innerText ?? '';
return {
  at: location.pathname + location.search,
  plate: text(document.querySelector('.plate')).replace(/\\s+/g, ' '),
  said: [...document.querySelectorAll('.said')].filter((one) => one.checkVisibility()).map(text).join(' '),
  link: text(document.querySelector('#link')),
  lines: [...document.querySelectorAll('.lines li')].map((one) => text(one).replace(/\\s+/g, ' ')),
  task: document.querySelector('[name=refused]')?.value ?? '',
  quantity: document.querySelector('#quantity')?.value ?? '',
  buttons: [...document.querySelectorAll(':is(.reach, .panel) :is(button:enabled, a)')].map(text),
};
"""


class Died(Exception):
    """The browser is gone."""


class Clock:
    """The time of every process and of the handheld: ahead of this machine's."""

    def __init__(self, folder: Path) -> None:
        found = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
        self.file, self.ahead, self.is_there = folder / "clock", 0, bool(found)
        self.environment = {
            "LD_PRELOAD": found[0], "FAKETIME_TIMESTAMP_FILE": str(self.file), "FAKETIME_CACHE_DURATION": "1", "NO_FAKE_STAT": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "DONT_FAKE_MONOTONIC": "1",
        } if found else {}
        self.forward(0)

    def forward(self, seconds: int) -> None:
        self.ahead += seconds if self.is_there else 0
        new = self.file.with_suffix(".new")
        new.write_text(f"+{self.ahead}\n")
        new.rename(self.file)


class Book:
    """Stock as it should be, by goods and bin; '' is no bin."""

    def __init__(self) -> None:
        self.units, self.damaged = collections.Counter(), collections.Counter()

    def leave(self, item: str, n: int) -> None:
        """Goods without a bin go first."""
        for place in sorted(place for of, place in self.units if of == item):
            taken = min(n, self.units[item, place])
            self.units[item, place] -= taken
            n -= taken

    def move(self, item: str, n: int, to: str) -> None:
        self.leave(item, n)
        self.units[item, to] += n

    def there(self) -> dict:
        return {key: n for key, n in self.units.items() if n} | {(item, "damaged"): n for item, n in self.damaged.items() if n}


class Person(Hand):
    """Somebody who works by what the page shows, with a browser that may die at any moment."""

    def __init__(self, profile: str, base: str, clock: Clock) -> None:
        self.clock, self.wrong_by, self.badge, self.dead, self.deaths, self.killer = clock, 0, (), threading.Event(), 0, None
        super().__init__(profile, base)

    def begin(self) -> None:
        super().begin()
        self.dead.clear()
        self.source = ""
        self.tell_time()

    def tell_time(self) -> None:
        """The handheld's clock, on this page and the next ones. It may be wrong."""
        ahead = f"globalThis.ahead = {(self.clock.ahead + self.wrong_by) * 1000};"
        self.browser.run(ahead)
        if self.source:
            self.command("Page.removeScriptToEvaluateOnNewDocument", identifier=self.source)
        patch = "{ const now = Date.now.bind(Date); Date.now = () => now() + globalThis.ahead; }"
        self.source = self.command("Page.addScriptToEvaluateOnNewDocument", source=ahead + patch)["identifier"]

    def die(self, after: float) -> None:
        """The browser is killed in a moment, whatever it does then."""
        def kill() -> None:
            self.dead.set()
            self.kill()
        self.killer = threading.Timer(after, kill)
        self.killer.start()

    def alive(self, act):
        """Does something with the browser. When it died, it is started again, and the person looks anew."""
        try:
            return act()
        except (Refused, OSError, HTTPException, ValueError, KeyError) as error:
            if not self.killer:
                raise
            self.killer.join()
            if not self.dead.is_set():
                raise
            self.killer, self.deaths = None, self.deaths + 1
            self.begin()
            raise Died from error

    def look(self) -> dict:
        def seen() -> dict:
            try:
                return self.browser.run(LOOK)
            except Refused:
                if self.dead.is_set():
                    raise
                return {}  # the page changes
        return self.alive(seen) or {"at": "", "plate": "", "said": "", "link": "", "lines": [], "task": "", "quantity": "", "buttons": []}

    def open(self, path: str) -> dict:
        """Opens a page; it is there once scripts have drawn it."""
        self.alive(lambda: self.browser.go(self.base + path))
        now = self.wait(lambda now: now["plate"] or now["said"], 10)
        if not now["at"].startswith("/sign-in") or not self.badge:
            return now
        # The browser died before it kept the sign-in.
        for word in self.badge:
            self.alive(lambda word=word: self.keys(word + ENTER))
        return self.wait(lambda now: not now["at"].startswith("/sign-in") and (now["plate"] or now["said"]), 10)

    def wait(self, fits, seconds: float = 5) -> dict:
        end = time.monotonic() + seconds
        while not fits(now := self.look()) and time.monotonic() < end:
            time.sleep(0.02)
        return now

    def beep(self, code: str, units: int = 1) -> None:
        self.scans += units
        self.alive(lambda: self.keys((code + ENTER) * units))

    def beep_in_field(self, code: str) -> None:
        """In a field the page tells a scan from typing by its speed. A scanner's keys bear their own time, however late a busy browser gets them."""
        self.scans += 1
        begun = time.time()
        for at, letter in enumerate(code + "\r"):
            key = {"key": "Enter", "windowsVirtualKeyCode": 13} if letter == "\r" else {"key": letter}
            self.command("Input.dispatchKeyEvent", type="keyDown", text=letter, timestamp=begun + at * 0.005, **key)

    def press(self, name: str) -> None:
        """Taps a button or link of the footer, or of the till's panel."""
        self.taps += 1
        path = f"//*[@class='reach' or @class='panel']//*[self::a or self::button][starts-with(normalize-space(.), '{name}')]"
        found = self.alive(lambda: until(lambda: self.browser.ask("POST", "/elements", {"using": "xpath", "value": path}), 5))
        if not found:
            raise Refused(f"there is no {name!r}: {self.look()}")
        self.alive(lambda: self.browser.ask("POST", f"/element/{found[0][ELEMENT]}/click"))


class Day:
    """The day: its work, its accidents, and the book of it."""

    def __init__(self, arguments: argparse.Namespace, folder: Path) -> None:
        self.chance, self.book, self.clock = random.Random(arguments.seed), Book(), Clock(folder)
        self.shop = Shop.started(arguments.program, folder / "shop", environment=self.clock.environment)
        self.silent, self.accidents, self.tasks = [], collections.Counter(), collections.Counter()
        # Until this work is done the handheld stays out of reach.
        self.apart = self.calm = False
        self.work = self.plan(arguments.scans)
        self.fill()
        self.wifi = Wifi(*self.shop.floor)
        self.person = Person(f"{folder}/profile", self.wifi.address, self.clock)

    # The day before.

    def plan(self, scans: int) -> list[tuple]:
        """Work for so many scans, or a few more."""
        chance, work = self.chance, []
        some = lambda goods, most, units: {item: chance.randint(1, units) for item in chance.sample(goods, chance.randint(1, most))}
        def fits(kind: str, scans_of, make, left: float | None = None) -> None:
            left = scans * MIX[kind] if left is None else left
            while left > 0:
                one = make(len(work) + 1)
                work.append((kind, *one))
                left -= scans_of(one)
        orders = (lambda one: 2 * sum(one[1].values()), lambda n: (f"D{n:03}", some(GOODS, 3, 4)))
        fits("order", *orders)
        fits("delivery", lambda one: sum(one[1].values()), lambda n: (f"P{n:03}", some(DELIVERED, 3, 12)))
        fits("sale", lambda one: sum(one[1].values()), lambda n: (f"sale {n}", some(COUNTER, 2, 3)))
        fits("move", lambda one: 1, lambda n: (chance.choice(MOVED), chance.randint(1, 3)))
        left = scans * MIX["count"]
        for item in COUNTED:
            if left > 0:
                work.append(("count", item, chance.randint(4, 20)))
                left -= work[-1][2]
        # There are few goods to count: orders make up the rest.
        fits("order", *orders, left)
        chance.shuffle(work)
        return work

    def fill(self) -> None:
        shop, folder = self.shop, self.shop.folder
        def table(name: str, rows: list) -> str:
            with (folder / name).open("w", newline="") as file:
                csv.writer(file).writerows(rows)
            return str(folder / name)
        shop.service("node", "drawer", "open", "till-1", "100.00", "--currency", "GBP")
        goods = GOODS + MOVED + COUNTED
        shop.service("coordinator", "item", "create", "--file", table("items.csv", [("item", "description", "weight_grams"), *((item, f"Ware {item}", 300) for item in goods)]))
        shop.service("coordinator", "node", "range", "store-1", *goods, "--wait", "30")
        counted = {item: units for kind, item, units in (one for one in self.work if one[0] == "count")}
        stock = {item: 900 for item in GOODS + COUNTER} | {item: 300 for item in MOVED} | {item: counted.get(item, 5) for item in COUNTED}
        for at, place in enumerate(["SPARE", *sorted(stock)], 1):
            shop.service("node", "bins", "set", f"B-{place}", "--walk-order", str(at))
        rows = [("item", "quantity", "cost", "bin"), *((item, n, n, f"B-{item}") for item, n in stock.items())]
        shop.service("node", "import-stock", table("stock.csv", rows), "--currency", "GBP", "--name", "day", "--add")
        for row in self.held():
            self.book.units[row[0], row[1]] = row[2]
        today = (datetime.datetime.now() + datetime.timedelta(seconds=self.clock.ahead)).date().isoformat()
        purchases = [(name, "S-1", "store-1", today, item, n, n) for kind, name, *rest in self.work if kind == "delivery" for item, n in rest[0].items()]
        shop.service("coordinator", "purchase", "import", table("purchases.csv", [("purchase_order", "supplier", "node", "expected_date", "item", "units", "cost"), *purchases]))
        for kind, item, _ in (one for one in self.work if one[0] == "count"):
            shop.service("node", "count", "request", "--bin", f"B-{item}", "--reference", item)
        tax = [{"jurisdiction": "GB", "regime": "vat", "rate_ppm": 200_000}]
        orders = [
            {
                "order_id": name, "currency_code": "GBP", "ship_to": {"country_code": "GB", "postal_code": "LS1"},
                "lines": [{"item": item, "quantity": n, "sales_minor": 500 * n, "taxes": tax} for item, n in rest[0].items()],
            }
            for kind, name, *rest in self.work if kind == "order"
        ]
        (folder / "orders.jsonl").write_text("\n".join(json.dumps(order) for order in orders))
        shop.service("coordinator", "order", "place-many", str(folder / "orders.jsonl"))
        there = lambda: all(order["order_id"] in tasks for tasks in [shop.service("node", "tasks", "--open")] for order in orders)
        if not until(there, 60):
            sys.exit("the store does not hear of its orders")
        counts = json.loads(shop.service("node", "count", "list", "--output", "json"))
        counts = counts if isinstance(counts, list) else next(iter(counts.values()))
        self.counts = {count["reference"]: count["count_id"] for count in counts}

    def held(self) -> list[tuple[str, str, int]]:
        """Goods at the store: item, bin, units; damaged ones in the bin 'damaged'."""
        rows = json.loads(self.shop.service("node", "holdings", "--output", "json"))
        rows = rows if isinstance(rows, list) else next(iter(rows.values()))
        found = collections.Counter()
        for row in rows:
            if row["condition"] in ("sellable", "damaged"):
                found[row["stock_key"], row["bin"] if row["condition"] == "sellable" else "damaged"] += int(row["quantity"])
        return [(item, place, n) for (item, place), n in found.items()]

    # Accidents.

    def accident(self) -> None:
        """By chance something breaks, or works again."""
        chance, wifi, draw = self.chance, self.wifi, self.chance.random()
        if self.silent and chance.random() < 0.1:
            self.speak()
        if wifi.silent or not wifi.there:
            if draw < 0.02 and not self.apart:
                wifi.mend()
        elif draw < 0.09:
            self.accidents["Wi-Fi lost"] += 1
            wifi.cut()
        elif draw < 0.12:
            self.accidents["Wi-Fi silent"] += 1
            wifi.silent = True
        elif draw < 0.17:
            wifi.deaf = True
        elif draw < 0.20:
            self.accidents["node killed"] += 1
            self.shop.kill("node-store-1")
            time.sleep(chance.random())
            self.shop.revive("node-store-1")
        elif draw < 0.23 and not self.silent:
            self.accidents["link cut"] += 1
            self.silent = self.shop.pids("coordinator")
            for one in self.silent:
                os.kill(one, signal.SIGSTOP)
        elif draw < 0.24:
            self.accidents["clock changed"] += 1
            self.person.wrong_by = chance.randint(-7200, 7200)
            self.person.alive(self.person.tell_time)
        if not self.calm and not self.person.killer and chance.random() < 0.015:
            self.person.die(chance.random() * 0.4)

    def speak(self) -> None:
        """The coordinator goes on."""
        for one in self.silent:
            os.kill(one, signal.SIGCONT)
        self.silent = []

    # Work. Each piece may be begun again at any point, by what the page shows.

    def order(self, name: str, lines: dict[str, int]) -> None:
        fate = self.fates.setdefault(name, self.fate(lines))
        if fate:
            self.apart = True
            self.wifi.cut()
        self.pick(name, lambda: self.meanwhile(name, fate))
        self.pack(name)
        if fate:
            # Each pick and the parcel come too late.
            self.tasks["put back"] += sum(lines.values())
            self.tasks["parcel"] += 1
            self.apart = self.is_evening
        if fate != "cancelled":
            for item, n in lines.items():
                self.book.leave(item, n)

    def fate(self, lines: dict[str, int]) -> str:
        """Others send only goods of which none are on their way to a bin: the book would not know which they take."""
        fate = self.chance.choices(["", "cancelled", "done by others"], [0.94, 0.03, 0.03])[0]
        return "cancelled" if fate and set(lines) & set(DELIVERED) else fate

    def meanwhile(self, name: str, fate: str) -> None:
        """Others do something with an order whose goods are picked."""
        if not fate or name in self.met:
            return
        self.speak()
        time.sleep(2)  # until every process has the new time
        if fate == "cancelled":
            self.shop.service("coordinator", "order", "cancel", name)
        else:
            self.shop.service("node", "ship", "--order", name, "--carrier", "own")
        if not until(lambda: name not in self.shop.service("node", "tasks", "--open")):
            raise RuntimeError(f"order {name} is still open")
        self.met.add(name)

    def pick(self, name: str, meanwhile) -> None:
        person = self.person
        now = person.open(f"/pick?order={name}")
        meanwhile()
        for _ in range(200):
            if "Now" in now["plate"] or "nothing" in now["said"].lower():
                return
            item, left = re.search(r"Ware (\w+)", now["plate"]), re.search(r"Take (\d+)", now["plate"])
            if not item or not left:
                raise Refused(f"the plate names no goods: {now}")
            units = self.chance.randint(1, int(left[1]))
            rest = f"Take {int(left[1]) - units} "
            person.beep(item[1], units)
            now = person.wait(lambda now: item[1] not in now["plate"] or rest in now["plate"])
            self.accident()
        raise Refused(f"picking does not end: {now}")

    def pack(self, name: str) -> None:
        person = self.person
        now = person.open(f"/pack?order={name}")
        for _ in range(200):
            if "order=" not in now["at"] or re.search("Now|left to send", now["plate"] + now["said"]):
                return
            rows = [(re.search(r"Ware (\w+)", row), re.search(r"(\d+) of (\d+)", row)) for row in now["lines"]]
            have = {item[1]: int(of[1]) for item, of in rows if item and of}
            short = [(item[1], int(of[2]) - int(of[1])) for item, of in rows if item and of and of[1] != of[2]]
            if not short:
                now = person.wait(lambda now: "order=" not in now["at"] or "Now" in now["plate"], 15)
                continue
            item, left = self.chance.choice(short)
            units = self.chance.randint(1, left)
            wanted = f"{have[item] + units} of "
            person.beep(item, units)
            now = person.wait(lambda now: any(item in row and wanted in row for row in now["lines"]) or "order=" not in now["at"])
            self.accident()
        raise Refused(f"packing does not end: {now}")

    def fill_list(self, now: dict, wanted: dict[str, int], of) -> dict:
        """Scans goods until the page shows as many of each as there are."""
        counted = lambda now: {item: 0 for item in wanted} | {item[1]: of(row) for row in now["lines"] if (item := re.search(r"Ware (\w+)", row))}
        for _ in range(300):
            seen = counted(now)
            short = {item: n - seen[item] for item, n in wanted.items() if seen[item] < n}
            if not short:
                return now
            item, left = self.chance.choice(list(short.items()))
            units = self.chance.randint(1, min(left, 5))
            self.person.beep(item, units)
            now = self.person.wait(lambda now: counted(now)[item] == seen[item] + units)
            self.accident()
        raise Refused(f"scanning does not end: {now}, {wanted}")

    def delivery(self, name: str, lines: dict[str, int]) -> None:
        person = self.person
        now = person.open(f"/receive?delivery=po%2F{name}")
        if now["lines"] and "Now" not in now["plate"]:
            self.fill_list(now, lines, lambda row: int(re.search(r"(\d+) of \d+", row)[1]))
            person.press("Finish delivery")
            person.wait(lambda now: "delivery=" not in now["at"], 15)
        for item, n in lines.items():
            self.book.units[item, ""] += n

    def count(self, item: str, units: int) -> None:
        person = self.person
        now = person.open(f"/count?id={self.counts[item]}")
        if now["lines"] and "Now" not in now["plate"]:
            self.fill_list(now, {item: units}, lambda row: int((re.search(r"(\d+)\s*B-\w+$", row) or [0, 0])[1]))
            person.press("Finish count")
            person.wait(lambda now: "id=" not in now["at"], 15)

    def sale(self, name: str, lines: dict[str, int]) -> None:
        person = self.person
        now = person.open("/sell")
        # A paid sale was kept before the browser died.
        if name not in self.paid or "Sold" not in now["plate"]:
            if "Sold" in now["plate"]:
                person.press("New sale")
                now = person.wait(lambda now: not now["lines"])
            names = {"TOWEL": "Tea towel", "PLATE-26": "Plate"}
            figure = lambda row: int((re.search(r"(\d+) ×", row) or [0, 1])[1])
            counted = lambda now: {item: next((figure(row) for row in now["lines"] if called in row), 0) for item, called in names.items()}
            for _ in range(50):
                seen = counted(now)
                short = [item for item, n in lines.items() if seen[item] < n]
                if not short:
                    break
                person.beep(short[0], lines[short[0]] - seen[short[0]])
                now = person.wait(lambda now: counted(now)[short[0]] == lines[short[0]])
                self.accident()
            self.paid.add(name)
            for button in ["Complete sale"] if "Complete sale" in now["buttons"] else ["Cash", "Exact"]:
                person.press(button)
            now = person.wait(lambda now: "Sold" in now["plate"] or any("Sell anyway" in one for one in now["buttons"]), 15)
            if "Sold" not in now["plate"]:
                # Its units are promised to orders, and the customer has them in their hands.
                person.press("Sell anyway")
                person.wait(lambda now: "Sold" in now["plate"], 15)
        for item, n in lines.items():
            self.book.leave(item, n)

    def move(self, item: str, n: int) -> None:
        """A form, whose page does not show whether it was kept: the browser lives through it."""
        person, self.calm = self.person, True
        if person.killer:
            person.killer.join()
            person.look()
        person.open(f"/item?item={item}&from=B-{item}")
        until(person.is_heard)
        person.browser.type("#quantity", str(n))
        time.sleep(0.3)  # nobody scans sooner
        person.beep_in_field("B-SPARE")
        now = person.wait(lambda now: now["at"] and "item=" not in now["at"], 60)
        if "item=" in now["at"]:
            raise Refused(f"{n} of {item} are not moved: {now}")
        self.calm = False
        self.book.units[item, f"B-{item}"] -= n
        self.book.units[item, "B-SPARE"] += n

    def run(self) -> None:
        self.fates, self.met, self.paid, self.is_evening = {}, set(), set(), False
        step = SHIFT_S // len(self.work)
        for at, (kind, *of) in enumerate(self.work):
            if at == len(self.work) * 9 // 10:
                # Saturday evening: from here on nothing is sent.
                self.apart = self.is_evening = True
                self.wifi.cut()
            while True:
                try:
                    getattr(self, kind)(*of)
                    break
                except Died:
                    continue
            self.clock.forward(step)
            with contextlib.suppress(Died):  # the new browser has the time
                self.person.alive(self.person.tell_time)

    # The evening.

    def begin(self) -> None:
        """The handheld gets its jobs before it needs them."""
        self.sign_in("alex")
        last = next(name for kind, name, *_ in reversed(self.work) if kind == "order")
        kept = f"return import('/static/store.js').then((store) => store.get('bundle')).then((found) => Boolean(found?.jobs['/pick?order={last}']))"
        if not until(lambda: self.person.browser.run(kept), 60):
            raise Refused("the handheld gets no jobs")
        time.sleep(2)  # pages follow

    def sign_in(self, name: str) -> None:
        self.person.badge = self.shop.badges[name]
        if not until(lambda: sign_in(self.person, self.person.badge), 120):
            raise Refused(f"{name} can't sign in: {self.person.see('body')!r}")

    def send(self) -> None:
        """Monday: everybody signs in anew, and everything that was kept is sent."""
        if self.person.killer:
            self.person.killer.join()
            with contextlib.suppress(Died):
                self.person.look()
        self.speak()
        self.clock.forward(WEEKEND_S)
        time.sleep(2)
        self.person.tell_time()
        self.wifi.mend()
        self.person.home()
        if self.clock.is_there:
            self.sign_in("morgan")
        self.that(self.person.sees("Online", "#link", 120), f"everything is sent: {self.person.see('#link')!r}")

    def put_right(self) -> None:
        """What could not take effect waits for a person, with its reason."""
        found, seen = collections.Counter(), set()
        for _ in range(1000):
            self.person.home()
            now = self.person.open("/refused")
            if "No problems" in now["plate"]:
                break
            # A slow node shows a task again until it has heard that it is done.
            if not now["task"] or now["task"] in seen:
                self.accidents["task shown again"] += 1
                time.sleep(0.5)
                continue
            seen.add(now["task"])
            units = re.match(r"Put (\d+) back", now["plate"])
            found["put back" if units else "parcel" if "parcel" in now["plate"] else str(now)] += int(units[1]) if units else 1
            self.person.press("Mark as resolved")
            self.person.wait(lambda new: new["at"] == "/refused" and new != now)
        said = f"{self.tasks['put back']} units to put back and {self.tasks['parcel']} parcels to look at wait for a person"
        self.that(found == self.tasks, said + ("" if found == self.tasks else f", but there are {found}"))

    def that(self, right: bool, what: str) -> None:
        check(right, what)

    def check(self) -> None:
        self.send()
        self.put_right()
        there = {(item, place): n for item, place, n in self.held()}
        wanted = self.book.there()
        apart = {key: (there.get(key, 0), wanted.get(key, 0)) for key in there | wanted if there.get(key, 0) != wanted.get(key, 0)}
        self.that(not apart, f"{sum(there.values())} units lie where the book has them" + (f", but not (there, in the book): {apart}" if apart else ""))
        tasks = self.shop.service("node", "tasks", "--open")
        left = [one[1] for one in self.work if one[0] == "order" and one[1] in tasks]
        self.that(not left, "every order has left" + (f", but not {left}" if left else ""))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=shutil.which("stockmesh-sim") or "target/release/stockmesh-sim")
    parser.add_argument("--scans", type=int, default=2000)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="stockmesh-scans-", ignore_cleanup_errors=True) as folder:
        day = Day(arguments, Path(folder))
        try:
            day.begin()
            begun = time.monotonic()
            day.run()
            took = time.monotonic() - begun
            day.check()
            day.person.end()
        finally:
            day.speak()
            day.shop.stop()
    hours = f"{SHIFT_S // 3600} hours and a weekend on every clock" if day.clock.is_there else "no simulated hours: there is no libfaketime"
    accidents = ", ".join(f"{n} × {name}" for name, n in {**day.accidents, "browser killed": day.person.deaths, "answer lost": day.wifi.lost}.items())
    print(f"{day.person.scans} scans for {len(day.work)} pieces of work in {took:.0f} s; {hours}; {accidents}; seed {arguments.seed}")
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

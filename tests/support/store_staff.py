"""Two people with handhelds in a store, for the scenes of store_day.py."""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from tests.support.checks import until
from tests.support.handheld import ENTER, FloorChecks, Hand, Wifi
from tests.support.launcher import Shop
from tests.support.paper import text_of

PLACE = ("--postal-code", "LS1", "--latitude", "51.5", "--longitude=-0.1", "--vat-percent", "20")


@dataclass
class Store:
    """Alex, an associate, and Morgan, the manager, both signed in. `wifi` is Alex's."""

    shop: Shop
    alex: Hand
    morgan: Hand
    wifi: Wifi
    checks: FloorChecks

    def ask(self, kind: str, *words: str) -> Any:
        return json.loads(self.shop.service(kind, *words, "--output", "json"))

    def total(self, order: str, field: str) -> int:
        return sum(task[field] for task in self.ask("node", "tasks", "--limit", "1000")["tasks"] if task["order_id"] == order)

    def order(self, order: str, lines: dict[str, int], *more: str) -> None:
        words = [word for item, units in lines.items() for word in ("--line", f"{item}={units}@5.00")]
        self.shop.service("coordinator", "order", "place", "--id", order, *words, *PLACE, *more)
        if not until(lambda: self.total(order, "quantity") == sum(lines.values()), 60):
            raise RuntimeError(f"the store has no work for {order}")

    def equal(self, read: Callable[[], object], expected: object, rule: str) -> None:
        is_right = bool(until(lambda: read() == expected, 30))
        self.checks.that(is_right, rule if is_right else f"{rule}: {read()} instead of {expected}")

    def sees(self, hand: Hand, text: str, rule: str) -> None:
        is_seen = bool(until(lambda: text in words_on(hand)))
        self.checks.that(is_seen, rule if is_seen else f"{rule}: no {text!r} in {words_on(hand)!r}")

    def page(self, hand: Hand, name: str) -> None:
        self.checks.browser = hand.browser
        self.checks.page(name)
        self.checks.that(not re.search(r"k\d+-\d+-\d+|transfer/|dc-1|store-1|-[0-9a-f]{10}", hand.see()), f"{name} shows no internal id")

    def paper(self, name: str, content: bytes, *words: str) -> None:
        if self.checks.shots:
            (self.checks.shots / name).write_bytes(content)
        text = text_of(content)
        lost = [word for word in words if word not in text]
        self.checks.that(not lost, f"{name} says {', '.join(words)}" + (f", but not {lost}" if lost else ""))

    def label(self, name: str, *words: str) -> None:
        """Checks the label that was printed last."""

        def last() -> bytes:
            printed = sorted((self.shop.folder / "labels").glob("*.zpl"), key=lambda path: path.stat().st_mtime_ns)
            return printed[-1].read_bytes() if printed else b""

        until(lambda: all(word.encode() in last() for word in words), 10)
        self.paper(name, last(), *words)

    def pdf(self, hand: Hand, path: str, name: str, *words: str) -> None:
        """Checks the first document of a kind that the page links to."""
        link = f"document.querySelector('a[href^=\"{path}\"]').href"
        script = f"return fetch({link}).then((one) => one.arrayBuffer()).then((all) => [...new Uint8Array(all)])"
        self.paper(name, bytes(hand.browser.run(script)), *words)


def words_on(hand: Hand) -> str:
    return " ".join(hand.see("body").split())


def visit(hand: Hand, path: str) -> None:
    hand.browser.go(hand.base + path)
    until(hand.is_heard)


def enter(hand: Hand, css: str, text: str) -> None:
    """Replaces a field's content, as slowly as a person types."""
    until(lambda: hand.browser.all(css))
    hand.browser.run(f"document.querySelector('{css}').select()")
    hand.browser.keys(*text, pause=120)


def sign_in(hand: Hand, badge: tuple[str, str]) -> bool:
    """A site that has just opened may not have its badges yet."""
    hand.home()
    if hand.browser.all("#badge"):
        hand.keys(ENTER.join(badge) + ENTER)
    return hand.sees("Scan anything", seconds=5)

"""A cashier at the till, for till_day.py and others."""

import json
import time
from typing import Any
from urllib.parse import parse_qsl

from tests.support.driver import ELEMENT, Refused
from tests.support.handheld import ENTER, Hand, until

TABLET = (1180, 820)


class Cashier:
    """Each action waits until the till has dealt with it. The hand counts scans and taps."""

    def __init__(self, hand: Hand) -> None:
        self.hand = hand

    def run(self, script: str) -> Any:
        """The result of a script; None while the page changes."""
        try:
            return self.hand.browser.run(script)
        except Refused:
            return None

    def settle(self) -> None:
        until(lambda: self.run("return document.readyState === 'complete' && !document.querySelector('[aria-busy=true]')"))

    def open(self, path: str = "/sell") -> None:
        self.hand.browser.go(self.hand.base + path)
        self.settle()

    def text(self, css: str = "main") -> str:
        return " ".join(self.hand.see(css).split())

    def scan(self, *codes: str) -> None:
        for code in codes:
            self.hand.scan(code)
            self.settle()

    def tap(self, *names: str) -> None:
        """Taps the buttons or links whose names begin so. Those of an open panel and of the basket come before quick keys."""
        for name in names:
            self.settle()
            find = f"""
              const all = ['.panel', '.reach', '.basket', 'main'].flatMap((part) => [...document.querySelectorAll(`${{part}} :is(button, a)`)]);
              return all.find((one) => one.checkVisibility() && (one.ariaLabel ?? one.textContent).trim().startsWith({json.dumps(name)}));
            """
            if not until(lambda find=find: self.run(find), 10):
                raise Refused(f"there is no {name!r}: {self.text()!r}")
            browser: Any = self.hand.browser
            browser.steady(lambda find=find: self.hand.browser.hit(self.run(find)[ELEMENT]))
            self.hand.taps += 1
            self.settle()

    def fill(self, **fields: str) -> None:
        for name, text in fields.items():
            (self.hand.choose if name == "why" else self.hand.type)(f"#{name}", text)
        # Keys that follow without a pause count as one scan.
        time.sleep(0.2)

    def approve(self, badge: tuple[str, str]) -> None:
        """A manager scans their badge, and types their PIN."""
        self.scan(badge[0])
        self.hand.keys(badge[1] + ENTER)
        self.settle()

    def pay_cash(self) -> str:
        """Takes the exact amount, and gives the receipt's barcode."""
        self.tap("Cash", "Exact")
        return self.receipt()

    def pay_card(self) -> str:
        self.tap("Card", "Charge card")
        return self.receipt()

    def receipt(self) -> str:
        sale = self.run("return document.querySelector('[data-sale]')?.dataset.sale")
        if not sale:
            raise Refused(f"nothing was sold: {self.text()!r}")
        return str(sale)

    def take_back(self, receipt: str, reason: str, *codes: str) -> None:
        self.open(f"/return?sale={receipt}")
        self.scan(*codes)
        self.tap(reason)

    def call(self, module: str, expression: str) -> Any:
        """Evaluates an expression with one of the page's modules as `it`."""
        return self.run(f"return import(new URL('{module}', document.querySelector('script[type=module]').src)).then((it) => {expression})")

    def refusal(self, step: str) -> str:
        """Sends a step without the page's questions, and gives the node's refusal."""
        answer = self.call("send.js", f"it.ask({json.dumps(parse_qsl(step))})")
        return "" if answer.get("ok") else str(answer.get("said"))

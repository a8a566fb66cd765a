"""Receipts, the day's report and orders at the counter: in a real browser, against a shop of real processes and a mock receipt printer.

    python3 -m tests.scenarios.floor.receipts --program target/release/stockmesh-sim [--axe axe.min.js] [--shots DIR]

Sales are sent as the till's steps, without its page. With --shots the printer's jobs and the mails are saved too.
"""

import contextlib
import email
import email.policy
import json
import os
import re
import shutil
import signal
import socket
import sys
import tempfile
import threading
from pathlib import Path

from tests.support.cashier import Cashier
from tests.support.checks import until, verdict
from tests.support.driver import Refused, page_options
from tests.support.handheld import FloorChecks, Hand
from tests.support.launcher import Shop
from tests.support.office_staff import OWNER, Session

KICK, CUT = b"\x1bp\x00", b"\x1dVB"
COMMAND = re.compile(rb"\x1b@|\x1c\.|\x1b[ta!].|\x1d[hwH].|\x1dVB.|\x1dkI.\{B", re.DOTALL)
CARD = "6034000011114321"


class Printer:
    """Takes jobs on a free printer port."""

    def __init__(self) -> None:
        self.jobs: list[bytes] = []
        for port in range(9150, 9200):
            with contextlib.suppress(OSError):
                self.listener = socket.create_server(("127.0.0.1", port))
                break
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.take, daemon=True).start()

    def take(self) -> None:
        while True:
            with self.listener.accept()[0] as connection:
                self.jobs.append(connection.makefile("rb").read())

    def slips(self) -> list[str]:
        return [COMMAND.sub(b"", job).decode("cp1252") for job in self.jobs if CUT in job]


class Day:
    """The scenarios, in their order."""

    def __init__(self, shop: Shop, hand: Hand, checks: FloorChecks) -> None:
        self.shop, self.hand, self.checks, self.printer, self.first = shop, hand, checks, Printer(), ""

    def has(self, what: str, text: str, *parts: str, without: str = "\0") -> None:
        text = " ".join(text.replace("\u2212", "-").split())
        wrong = [part for part in parts if part not in text] + [without] * (without in text)
        self.checks.that(not wrong, what + (f": {wrong} in {text!r}" if wrong else ""))

    def shows(self, what: str, *parts: str) -> None:
        self.hand.sees(parts[0])
        self.has(what, self.hand.see("body"), *parts)

    def go(self, path: str) -> str:
        self.hand.browser.go(self.hand.base + path)
        return self.hand.see()

    def post(self, path: str, fields: str) -> str:
        """The status, final address and body of a form's answer."""
        sent = f"fetch('{path}', {{ method: 'POST', body: new URLSearchParams({json.dumps(fields)}) }})"
        return str(self.hand.browser.run(f"return {sent}.then(async (one) => `${{one.status}} ${{one.url}} ${{await one.text()}}`)"))

    def step(self, fields: str) -> None:
        if not (answer := self.post("/do", f"{fields}&waits=yes")).startswith("200"):
            raise RuntimeError(f"{fields}: {answer[-300:]}")

    def form(self) -> str:
        return str(self.hand.browser.run("return new URLSearchParams(new FormData(document.querySelector('#order, #pay'))).toString()"))

    def next_id(self) -> str:
        module = "import(new URL('receipt.js', document.querySelector('script[type=module]').src))"
        return str(self.hand.browser.run(f"return {module}.then(async (one) => {{ await one.prepare(); return one.nextId('till-1'); }})"))

    def sign_in(self, name: str) -> None:
        badge, pin = self.shop.badges[name]
        self.go("/")
        until(lambda: self.post("/sign-in", f"node=store-1&badge={badge}&pin={pin}").startswith("200"), 60)
        self.go("/")

    def printed(self, button: str = "Print") -> str:
        before = len(self.printer.slips())
        self.hand.tap(button)
        return "".join(until(lambda: self.printer.slips()[before:]))

    def kicks(self, count: int, what: str) -> None:
        self.checks.that(b"".join(self.printer.jobs).count(KICK) == count, what)

    def mails(self, address: str) -> list[str]:
        files = [file.read_bytes() for file in (self.shop.folder / "mails").glob("receipt-*.eml")]
        mails = [email.message_from_bytes(one, policy=email.policy.default) for one in files]
        return [part.get_content() for mail in mails if mail["to"] == address for part in mail.walk() if part.get_content_type() == "text/plain"]

    def set_up(self) -> None:
        self.sign_in("morgan")
        self.go("/printer")
        self.has("another service is no printer", self.post("/printer", f"drawer=till-1&address=127.0.0.1:{self.shop.floor[1]}"), "409 ", "9199")
        self.hand.type("[name=address]", self.printer.address)
        self.has("a manager sets the printer", self.printed("Test and save"), "Example Retail Ltd", "£ € ä")
        self.checks.page("printer")
        self.sign_in("alex")
        self.has("an associate can't", self.post("/printer", "drawer=till-1&address="), "409 ")
        self.step("do=cash-open&name=till-1&amount=100")
        until(lambda: '"ok":true' in self.post("/till/quote", "line.TOWEL=1"), 60)

    def sale(self) -> None:
        self.first = self.next_id()
        goods = f"line.MUG-BLUE=2&line.TEAPOT=1&off.TEAPOT=45&why=Chipped&kind.l0=gift_card&load.l0=1000&card.l0={CARD}"
        self.step(f"do=sell&sale={self.first}&{goods}&pay.0=2000&kind.0=card&pay.1=2915&kind.1=cash&tendered.1=3000")
        rows = ("VAT GB123456789", "Receipt 1-0001", "Till 1 · Served by alex", "£21.60 Discount -£0.45", "****4321 £10.00",
                "Total £49.15 Card £20.00 Cash £30.00 Change £0.85", "VAT 20% on £32.63 £6.52")
        self.has("a number finds its receipt", self.go("/sales?q=1+1"), *rows, without=CARD)
        self.checks.page("receipt")
        self.has("the original has the card's slip", self.printed(), *rows, CARD, without="COPY")
        self.has("a copy has not", self.printed(), *rows, "COPY", without=CARD)
        self.kicks(1, "the drawer opened once")
        self.hand.tap("Email receipt")
        self.hand.type("#receipt-address", "kim@example.com")
        self.hand.tap("Send")
        self.has("the mail has the receipt", "".join(until(lambda: self.mails("kim@example.com"))), *rows, without=CARD)
        self.has("a slip in an address is refused", self.post("/receipt/mail", f"sale={self.first}&address=kim@example"), "Check the email")
        self.go("/return?sale=1-1")
        self.shows("the number opens the return", "Teapot")

    def void_and_exchange(self) -> None:
        self.hand.browser.run("localStorage.removeItem('receipt')")
        sale = self.next_id()
        self.step(f"do=sell&sale={sale}&line.TOWEL=1&tender=card")
        self.go(f"/receipt?sale={sale}")
        self.has("another device has another series", self.printed(), "Receipt 2-0001")
        self.step(f"do=void&of={sale}&why=Mistake")
        self.go(f"/receipt?sale={sale}")
        self.has("a void has its own receipt", self.printed(), "Void 2-0001", "Card -£7.20", without="COPY")
        self.kicks(1, "a card opens no drawer")
        sale, credit = self.next_id(), "pay.0=720&kind.0=exchange"
        self.step(f"do=return&id={sale}.r&of={self.first}&line.0=1&reason=changed-mind&{credit}&pay.1=180&kind.1=cash")
        self.step(f"do=sell&sale={sale}&line.TOWEL=1&{credit}&card.0={sale}.r")
        self.go(f"/receipt?sale={sale}")
        self.has("an exchange has one", self.printed(), "Exchange 2-0002", "From receipt 1-0001", "Total -£1.80 Cash -£1.80", "-£0.30")
        self.kicks(2, "cash that goes back opens the drawer")
        self.go("/sales")
        self.checks.page("recent-sales")
        # The shop began with 4.20 of tax, and the drawer with 100.00.
        books = r"CashClearing.* 127.35\n(.|\n)*TaxPayable.* -10.42\n"
        self.checks.that(until(lambda: re.search(books, self.shop.service("finance", "trial-balance"))), "the books have the same cash and tax")

    def order(self) -> None:
        till = Cashier(self.hand)
        till.open()
        till.scan("TOWEL")
        basket = till.call("till-state.js", "it.state.basket.id")
        self.checks.that(bool(basket), "the till has a basket")
        self.go(f"/order?line.KETTLE-STEEL=1&ordered={basket}")
        self.hand.type("#q", "Noor")
        self.hand.tap("Find")
        self.hand.sees("New customer")
        self.hand.type("#name", "Noor Khan")
        self.hand.type("#email", "noor@example.com")
        self.checks.page("order-customer")
        self.hand.tap("Add customer")
        self.shows("goods of another site are quoted", "£34.80", "Noor Khan", "In stock at")
        self.checks.page("order")
        self.has("a known address adds nobody", self.post("/customers.json", "request=r&name=N&email=noor@example.com"), "Noor Khan", without="noor@")
        form = self.form() + "&does=place"
        self.has("an unseen total is refused", self.post("/order", form.replace("total=3480", "total=3000")), "total has changed")
        self.hand.tap("Place order")
        self.shows("the order waits for its payment", "POS-1001", "£34.80")
        self.has("a repeat makes no second one", self.post("/order", form), "order=POS-1001")
        self.checks.page("order-pay")
        self.hand.type("#amount", "10")
        self.hand.tap("Card")
        self.shows("a card pays a part", "£24.80", "Part payment")
        other_till = self.form() + "&tender=cash"
        till.open()
        self.shows("the ordered basket has left the till", "Scan or tap an item")
        self.go("/order/pay?order=pos-1001")
        self.hand.type("#amount", "30")
        form = self.form() + "&tender=cash"
        self.hand.tap("Cash")
        self.shows("cash pays the rest", "£5.20", "Payment for order POS-1001")
        self.checks.page("order-paid")
        self.has("a repeat shows the same receipt", self.post("/order/pay", form), "/receipt?sale=")
        self.has("a second till takes nothing", self.post("/order/pay", other_till), "was not taken")
        self.checks.that(until(lambda: re.search("transfer/.*KETTLE", self.shop.service("node-dc-1", "tasks", "--open"))), "the warehouse sends it")

    def delivery(self) -> None:
        office = Session(self.shop.address.rstrip("/"))
        office.submit("/sign-in", {"name": OWNER, "password": self.shop.password})
        office.submit("/prices/delivery", {"currency": "GBP", "price": "4", "free_from": "50", "do": "save"})
        self.go("/order?q=Noor")
        self.hand.tap("Noor Khan")
        self.hand.sees("Pickup here")
        self.hand.scan("TOWEL")
        self.hand.sees("£7.20")
        self.hand.tap("Delivery")
        self.hand.sees("Street")
        for field, text in (("street", "2 Mill Lane"), ("city", "York"), ("postal_code", "YO1 7HH"), ("charge", "4")):
            self.hand.type(f"#{field}", text)
        self.hand.tap("Update total")
        self.shows("a delivery has its charge", "£11.20")
        blank = self.form().replace("charge=4", "charge=")
        self.has("a blank charge is the delivery price", self.post("/order", blank), 'value="1120"', "Delivery £4.00", without="will be on hold")
        many = blank.replace("line.TOWEL=1", "line.TOWEL=10")
        self.has("unless the goods make it free", self.post("/order", many), 'name="total"', without="Delivery £4.00")
        self.has("a lower one is held", self.post("/order", blank.replace("charge=", "charge=0")), 'value="720"', "will be on hold")
        self.checks.page("order-delivery")
        self.hand.tap("Place order")
        self.shows("and is placed", "POS-1002", "£11.20")

    def blind_count(self) -> None:
        self.has("before the count an associate sees no amounts", self.go("/report"), "once Till 1 is counted", without="£")
        self.sign_in("morgan")
        until(lambda: re.search(r"orders\s+£34.80.*By till", self.go("/report"), re.DOTALL), 60)
        self.has("and a manager no tenders", self.go("/report"), "Total sales £37.35", without="Cash")
        self.step("do=cash-count&name=till-1&line.5=3043")
        self.has("the drawer expects the order's cash once", self.go("/drawer"), "Cash for orders £24.80", "Expected £152.15")
        self.go("/order/pay?order=POS-1002")
        self.hand.tap("Cash")
        self.shows("a closed drawer takes no cash", "Open the drawer before")

    def link_cut(self) -> None:
        rows = ("3 sales £53.55 1 refund -£9.00 1 void -£7.20 Total sales £37.35", "Gift cards sold £10.00 Payments for orders £34.80",
                "Cash £52.15 Card £30.00 Total £82.15", "VAT 20% on £31.13 £6.22", "Manual discounts £0.45", "Till 1 £37.35", "alex £37.35")
        silent = self.shop.pids("desk") + self.shop.pids("finance")
        for process in silent:
            os.kill(process, signal.SIGSTOP)
        try:
            self.has("the report needs no link", self.go("/report"), *rows)
            self.checks.page("day-report")
            self.has("it prints on the roll", self.printed(), *rows)
            self.has("another day is apart", self.go("/report?day=2020-01-01"), "No sales", without="£")
            for path in ("/order", "/order/pay?order=POS-1002"):
                self.go(path)
                self.shows(f"{path} says that the link is cut", "office can't be reached")
            self.has("a mail waits", self.post("/receipt/mail", f"sale={self.first}&address=late@example.com"), "queued")
            self.shop.kill("node-store-1")
        finally:
            for process in silent:
                os.kill(process, signal.SIGCONT)
        self.shop.revive("node-store-1")
        self.checks.that(len(until(lambda: self.mails("late@example.com"), 150)) == 1, "and goes out after a crash")
        files = [*self.shop.folder.glob("data/*/*.receipts*"), *self.shop.folder.glob("data/desk/*.sqlite*"), *self.shop.folder.glob("logs/*")]
        self.checks.that(until(lambda: files and not any(b"late@" in file.read_bytes() for file in files), 150), "its address is not kept")

    def unpaid_order(self) -> None:
        """An order holds lamps while it waits for its payment, and then leaves partly paid."""
        run, till = self.shop.service, Cashier(self.hand)
        run("node", "receive", "--line", "LAMP=8@60.00", "--currency", "GBP")
        order = ["--id", "OWES-1", "--line", "LAMP=4@65.00", "--postal-code", "LS1", "--vat-percent", "20", "--hold", "payment"]
        until(lambda: re.search(r"LAMP.* [1-9]", run("coordinator", "atp", "totals", "LAMP")), 60)
        run("coordinator", "order", "place", *order)
        self.step("do=cash-open&name=till-1&amount=100")
        till.open()
        till.scan(*["LAMP"] * 5)
        till.tap("Cash", "Exact")
        self.shows("units that a held order has are sold only after a question", "Sell anyway")
        run("desk", "payment", "add", "p-1", "OWES-1", "12.00", "--kind", "cash", "--site", "store-1")
        run("coordinator", "order", "lift-hold", "OWES-1", "--reason", "payment")
        until(lambda: "OWES-1" in run("node", "tasks", "--open"), 60)
        run("node", "ship", "--order", "OWES-1", "--carrier", "own")
        until(lambda: "is unpaid" in self.go("/return?sale=OWES-1") or self.hand.sees("is unpaid", seconds=2), 60)
        till.scan("LAMP")
        till.tap("Changed")
        self.has("its return names the debt, and is no exchange", till.text(), "£300.00 of this order is unpaid", "Refund", without="Exchange")
        self.checks.page("return-unpaid")
        self.has("nor on a stale page", self.post("/till/swaps", "order=OWES-1"), "take the payment first")
        (desk,) = self.shop.pids("desk")
        os.kill(desk, signal.SIGSTOP)
        try:
            self.has("nor while the office is away", self.post("/till/swaps", "order=OWES-1"), "may be unpaid")
        finally:
            os.kill(desk, signal.SIGCONT)

    def lost_journal(self) -> None:
        self.shop.kill("node-store-1")
        for file in self.shop.folder.glob("data/*/*.receipts*"):
            file.unlink()
        config = self.shop.config("node-store-1")
        config.write_text(re.sub("office_printer.*", "", config.read_text()))
        self.shop.revive("node-store-1")
        until(lambda: "Total sales" in self.go("/report"), 60)
        self.has("a lost journal is rebuilt from the facts", self.hand.see(), "Total sales £37.35", "Tenders Cash £52.15")
        self.has("with the series in use", self.post("/receipt/series", ""), '"series":3')
        self.go(f"/receipt?sale={self.first}")
        self.hand.tap("Print")
        self.checks.that(until(lambda: self.hand.browser.all("#paper .roll")), "without a printer the browser prints")


def main() -> int:
    arguments = page_options(__doc__, "stockmesh-sim").parse_args()
    with tempfile.TemporaryDirectory(prefix="stockmesh-receipts-", ignore_cleanup_errors=True) as folder, contextlib.ExitStack() as ends:
        shop = Shop.started(arguments.program, Path(folder) / "shop")
        ends.callback(shop.stop)
        hand = Hand(f"{folder}/profile", f"http://{shop.floor[0]}:{shop.floor[1]}")
        ends.callback(hand.end)
        day = Day(shop, hand, FloorChecks(hand.browser, arguments.shots, arguments.axe))
        works = (day.set_up, day.sale, day.void_and_exchange, day.order, day.delivery, day.blind_count, day.link_cut, day.lost_journal)
        for work in (*works, day.unpaid_order):
            try:
                work()
            except (Refused, RuntimeError) as error:
                day.checks.that(False, f"{work.__name__} can't go on: {error}")
        if arguments.shots:
            (arguments.shots / "roll.escpos").write_bytes(b"".join(day.printer.jobs))
            shutil.copytree(shop.folder / "mails", arguments.shots / "mails", dirs_exist_ok=True)
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

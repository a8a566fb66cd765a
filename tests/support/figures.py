"""Figures that stand on several pages of the office, and must be the same on all. The business has one legal entity and one currency."""

import html
import re
from collections.abc import Iterator
from decimal import Decimal
from functools import cache

from tests.support.office_staff import Session
from tests.support.sample_business import expect

MONEY = r"[−-]?[^\s\d|]{1,3}[\d,]+\.\d\d"
COUNT = r"[\d,]+"
# A figure's name, and its value on each page.
Figure = tuple[str, dict[str, Decimal]]


def number(text: str) -> Decimal:
    return Decimal(re.sub(r"[^\d.]", "", text)) * (-1 if text[0] in "−-" else 1)


def words(markup: str) -> str:
    """The visible texts, with a bar around each."""
    parts = re.split(r"<[^>]*>", re.sub(r"(?s)<(svg|select|datalist)\b.*?</\1>", "", markup))
    return "|" + "".join(f"{html.unescape(part).strip()}|" for part in parts if part.strip())


class Pages:
    """The pages as one person sees them, each fetched once."""

    def __init__(self, person: Session) -> None:
        self.person = person
        self.markup = cache(self.fetch)

    def fetch(self, address: str) -> str:
        status, page = self.person.request(address)
        expect(status == 200, f"{address} answers {status}")
        return "<main" + page.partition("<main")[2]

    def text(self, address: str, card: str = "") -> str:
        """The text of a page, or of its card with this title; empty if there is no such card."""
        markup = self.markup(address)
        return words(markup.partition(f"<h2>{card}</h2>")[2].partition("</section>")[0] if card else markup)

    def read(self, address: str, pattern: str, card: str = "", zero_if: str = "") -> Decimal:
        """The pattern's group. A page may leave a figure out only where `zero_if` matches."""
        text = self.text(address, card)
        if found := re.search(pattern, text):
            return number(found[1])
        expect(zero_if and re.search(zero_if, text), f"{address} lacks {pattern}: {text[:1500]}")
        return Decimal(0)

    def column(self, address: str, label: str, part: str = "tbody") -> list[Decimal]:
        rows = self.markup(address).partition(f"<{part}")[2].partition(f"</{part}>")[0]
        cells = re.findall(rf'(?s)data-label="{label}"[^>]*>(.*?)</td>', rows)
        return [number(found[0]) for cell in cells if (found := re.search(MONEY, words(cell)))]

    def accounts(self, name: str) -> Decimal:
        """The sum of the balance sheet's accounts of this name. It leaves out those without a balance."""
        rows = re.findall(r'(?s)<span class="indent[^>]*>(.*?)</tr>', self.markup("/reports/balance-sheet"))
        expect(rows, "the balance sheet has no accounts")
        found = (re.match(rf"\|{name}(?:, [^|]*)?\|({MONEY})", words(row)) for row in rows)
        return sum((number(match[1]) for match in found if match), Decimal(0))

    def booked_sales(self, period: str) -> Decimal:
        """Net sales without imported history."""
        address = f"/sales?period={period}"
        return self.read(address, rf"({MONEY}) in the books" if self.has_history(address) else rf"\|Net sales\|({MONEY})")

    def has_history(self, address: str) -> bool:
        return bool(re.search(rf"{MONEY} in the books and", self.text(address)))


def sales(pages: Pages) -> Iterator[Figure]:
    for label, value in (("Net sales", MONEY), ("Gross margin", r"−?[\d.]+%"), ("Orders", COUNT), ("Average order value", MONEY)):
        addresses = ("/overview", "/sales")
        yield label, {address: pages.read(address, rf"\|{label}\|({value})\|", zero_if=rf"\|{label}\|–") for address in addresses}
    totals = {"Overview": pages.read("/overview", rf"\|Net sales\|({MONEY})")}
    for by in ("day", "channel", "site", "item"):
        address = f"/sales?by={by}"
        totals[address] = sum(pages.column(address, "Net sales", "tfoot"), Decimal(0))
    yield "the total of net sales", totals
    today = pages.read("/sales?period=today", rf"\|Net sales\|({MONEY})")
    yield "today's sales", {"Overview": pages.read("/overview", rf"Today so far: ({MONEY})"), "Sales": today}
    all_sites = pages.read("/sites", rf"\|Net sales\|.*?\|({MONEY})\|(?:[^|]* (?:better|worse)[^|]*\|)?Gross margin\|")
    yield "sales of 7 days", {"Sales": pages.booked_sales("7d"), "Site performance": all_sites}
    month = re.findall(r'<time datetime="(\d{4}-\d\d)', pages.markup("/overview"))[0]
    income = f"/reports/income-statement?first={month}&last={month}"
    yield "this month's sales", {"Sales": pages.booked_sales("month"), "Income statement": pages.read(income, rf"\|Net revenue\|({MONEY})")}
    if not pages.has_history("/sales?period=month"):
        profit = pages.read("/overview?period=month", rf"\|({MONEY}) gross profit")
        yield "this month's gross profit", {"Overview": profit, "Income statement": pages.read(income, rf"\|Gross profit\|({MONEY})")}


def work(pages: Pages) -> Iterator[Figure]:
    yield (
        "orders to ship",
        {
            "Today": pages.read("/today", rf"\|({COUNT}) orders? to ship\|", zero_if="."),
            "Overview": pages.read("/overview", rf"\|View ({COUNT}) order", "Orders to ship", zero_if="No order waits"),
            "Orders": pages.read("/orders", rf"({COUNT}) to ship"),
            "the tab of Orders": pages.read("/orders", rf"\|To ship\|({COUNT})\|"),
        },
    )
    yield (
        "late orders",
        {
            "Overview": pages.read("/overview", rf"\|Review ({COUNT}) late", "Late orders", zero_if="No order is late|no promised day"),
            "Orders": pages.read("/orders", rf"({COUNT}) late"),
        },
    )
    card = "Awaiting your approval"
    is_one = bool(re.search(r"\|View all\|", pages.text("/overview", card)))
    yield (
        "approvals",
        {
            "Today": pages.read("/today", rf"\|({COUNT}) waits? for approval", zero_if="Nothing to approve"),
            "Overview": Decimal(1) if is_one else pages.read("/overview", rf"\|View all ({COUNT})", card, zero_if=r"^\|$"),
        },
    )


def stock(pages: Pages) -> Iterator[Figure]:
    is_one = bool(re.search(r"\|View all\|(?!Nothing)", pages.text("/overview", "Low stock")))
    yield (
        "items that are low or out",
        {
            "Overview": Decimal(1) if is_one else pages.read("/overview", rf"\|View all ({COUNT})", "Low stock", zero_if="Nothing is low"),
            "Stock": pages.read("/stock", rf"\|Low or out\|({COUNT})\|"),
        },
    )
    chooser = pages.markup("/sites").partition('name="site"')[2].partition("</select>")[0]
    for site in re.findall(r'<option value="([^"]+)"', chooser):
        for tab, word in (("Out of stock", "out of stock"), ("Low", "low")):
            yield (
                f"{word} at {site}",
                {
                    "Site performance": pages.read(f"/sites?site={site}", rf"Items here now: [^|]*?({COUNT}) {word}"),
                    "Stock": pages.read(f"/stock?site={site}", rf"\|{tab}\|({COUNT})\|"),
                },
            )
    yield (
        "stock value",
        {
            "Overview": pages.read("/overview", rf"\|On hand, at cost\|({MONEY})"),
            "Stock value": pages.read("/reports/stock-value", rf"\|({MONEY}) on hand"),
            "Balance sheet": pages.accounts("Inventory"),
        },
    )


def debts(pages: Pages) -> Iterator[Figure]:
    for name, label, documents in (("payable", "Payables: you owe", "bills"), ("receivable", "Receivables: owed to you", "invoices")):
        address = f"/{name}s"
        yield (
            f"open {name}s",
            {
                "Overview": pages.read("/overview", rf"\|{label}\|({MONEY})"),
                "Balance sheet": pages.accounts(f"Accounts {name}"),
            }
            | {page: pages.read(page, rf"Open: ({MONEY})", zero_if="Open: nothing") for page in (address, f"{address}/{documents}")},
        )
        yield (
            f"overdue {name}s",
            {
                "Overview": pages.read("/overview", rf"\|{label}\|{MONEY}\|Overdue[^|]*\|({MONEY})"),
                address: pages.read(address, rf"Overdue: ({MONEY})", zero_if="Overdue: nothing"),
            },
        )


def money(pages: Pages) -> Iterator[Figure]:
    books, statements = (pages.column("/bank", label) for label in ("Balance in the books", "Statement balance"))
    if not books and "Balance in the books" in pages.text("/bank"):
        # The only account opens at once.
        books, statements = ([pages.read("/bank", rf"\|{label}\|({MONEY})")] for label in ("Balance in the books", "Statement balance"))
    yield "money at the bank, in the books", {"Bank": sum(books, Decimal(0)), "Balance sheet": pages.accounts("Bank")}
    if len(statements) == len(books):
        shown = re.findall(rf"\|({MONEY})(?=\|)", pages.text("/overview", "Cash at bank"))
        yield "money at the bank, by its statements", {"Overview": sum(map(number, shown), Decimal(0)), "Bank": sum(statements, Decimal(0))}
    cards = pages.read("/gift-cards", rf"({MONEY}) outstanding", zero_if="No gift card has a balance")
    yield "gift cards", {"Gift cards": cards, "Balance sheet": pages.accounts("Gift cards") + pages.accounts("Store credit")}
    for link, content in re.findall(r'(?s)<a [^>]*href="(/vat/return[^"]*)"[^>]*>(.*?)</a>', pages.markup("/overview")):
        # Of a filed return, Overview has the unpaid rest.
        if "estimate" in content:
            title, amount = words(content).split("|")[1], re.findall(MONEY, words(content))[-1]
            yield (
                title,
                {
                    "Overview": abs(number(amount)),
                    "VAT": abs(pages.read("/vat", rf"\|{re.escape(title)}\|.*?({MONEY})")),
                    "the return": abs(pages.read(html.unescape(link), rf"\|Net VAT[^|]*\|({MONEY})")),
                },
            )


def differences(person: Session) -> list[str]:
    """The figures on which two pages differ. The person sees all pages, as an owner does, and nobody trades meanwhile."""
    pages = Pages(person)
    figures = [figure for group in (sales, work, stock, debts, money) for figure in group(pages)]
    return [
        f"{name}: " + ", ".join(f"{value} on {page}" for page, value in values.items())
        for name, values in figures
        if len(set(values.values())) > 1
    ]

"""The world's own count of a business's goods and money, for quarter.py. It reads nothing of Stockmesh. All amounts are pence."""

import csv
import datetime
import gzip
import itertools
from collections import Counter
from dataclasses import dataclass, field
from decimal import Decimal
from pathlib import Path

ITEMS, MOST_LINES, MOST_UNITS = 24, 4, 3
PROMOTION_PERCENT = 25
# Net prices and costs are multiples of this, so that VAT and the promotion give whole pence by any rule of rounding.
STEP = 20


@dataclass(frozen=True)
class Item:
    sku: str
    name: str
    vat_percent: int
    net: int
    cost: int
    supplier: str
    is_promoted: bool

    def with_vat(self, net: int) -> int:
        return net * (100 + self.vat_percent) // 100


@dataclass
class Line:
    item: Item
    units: int
    # Of one unit, without VAT.
    net: int

    def gross(self) -> int:
        return self.units * self.item.with_vat(self.net)


Basket = dict[Item, int]


def total(lines: list[Line]) -> int:
    return sum(line.gross() for line in lines)


def net(lines: list[Line]) -> int:
    return sum(line.units * line.net for line in lines)


def priced(basket: Basket, has_promotions: bool = True) -> list[Line]:
    cut = PROMOTION_PERCENT * has_promotions
    return [Line(item, units, item.net * (100 - cut * item.is_promoted) // 100) for item, units in basket.items() if units > 0]


def read_baskets(path: Path, suppliers: tuple[str, ...]) -> tuple[list[Item], list[Basket]]:
    """The best-selling goods of Daqing Chen's Online Retail data, and its invoices cut down to them. VAT rates, costs and suppliers are invented."""
    with gzip.open(path, "rt") as file:
        rows = [row for row in csv.DictReader(file) if row["StockCode"][:5].isdigit() and int(row["Quantity"]) > 0 and Decimal(row["UnitPrice"]) >= 1]
    first = {row["StockCode"]: row for row in reversed(rows)}
    items = {}
    for rank, (code, _) in enumerate(Counter(row["StockCode"] for row in rows).most_common(ITEMS)):
        steps = round(Decimal(first[code]["UnitPrice"]) * 100 / STEP)
        name, rate = first[code]["Description"].strip().capitalize(), (20, 20, 5, 20, 0)[rank % 5]
        items[code] = Item(f"U{code.upper()}", name, rate, steps * STEP, steps // 2 * STEP, suppliers[rank % len(suppliers)], rank % 5 == 1)
    invoices = itertools.groupby((row for row in rows if row["StockCode"] in items), lambda row: row["InvoiceNo"])
    baskets = [{items[row["StockCode"]]: min(int(row["Quantity"]), MOST_UNITS) for row in list(lines)[:MOST_LINES]} for _, lines in invoices]
    return list(items.values()), baskets


@dataclass
class Tally:
    # Units by site and item.
    stock: Counter[tuple[str, Item]] = field(default_factory=Counter)
    # Each store's float, and its takings that are not at the bank yet.
    cash: Counter[str] = field(default_factory=Counter)
    cards: Counter[str] = field(default_factory=Counter)
    # Balances by number, store credit included.
    gift_cards: Counter[str] = field(default_factory=Counter)
    # The bank's lines: day, text and amount.
    bank: list[tuple[datetime.date, str, int]] = field(default_factory=list)
    payables: int = 0
    # After the last payment run, which should have paid every bill.
    left_unpaid: int = 0
    receivables: int = 0
    # Invoices from before the books, and money that customers paid beyond their debts.
    old_debts: int = 0
    customer_credits: int = 0
    # Charges less refunds that Stripe has not paid out.
    at_stripe: int = 0
    # Of the month.
    net_sales: int = 0
    cost_of_sales: int = 0
    stock_losses: int = 0
    payment_fees: int = 0
    bad_debts: int = 0
    # Of the quarter.
    output_vat: int = 0
    input_vat: int = 0
    outputs: int = 0
    inputs: int = 0

    def begin_month(self) -> None:
        self.net_sales = self.cost_of_sales = self.stock_losses = self.payment_fees = self.bad_debts = 0

    def pay_fee(self, pence: int) -> None:
        self.payment_fees += pence
        self.inputs += pence

    def tax(self, lines: list[Line], sign: int = 1) -> None:
        """The tax point of a sale. `sign`: -1 if it is undone."""
        self.outputs += sign * net(lines)
        self.output_vat += sign * (total(lines) - net(lines))

    def hand_over(self, site: str, lines: list[Line], sign: int = 1) -> None:
        """`sign`: -1 for goods that come back."""
        self.net_sales += sign * net(lines)
        for line in lines:
            self.stock[site, line.item] -= sign * line.units
            self.cost_of_sales += sign * line.units * line.item.cost

    def sell(self, site: str, lines: list[Line], sign: int = 1) -> None:
        self.tax(lines, sign)
        self.hand_over(site, lines, sign)

    def lose(self, site: str, item: Item, units: int) -> None:
        self.stock[site, item] -= units
        self.stock_losses += units * item.cost

    def bill(self, lines: list[Line], sign: int = 1) -> None:
        """`sign`: -1 for a credit note."""
        self.payables += sign * total(lines)
        self.inputs += sign * net(lines)
        self.input_vat += sign * (total(lines) - net(lines))

    def stock_value(self, site: str) -> int:
        return sum(units * item.cost for (place, item), units in self.stock.items() if place == site)

    def vat_boxes(self) -> dict[int, int]:
        """The UK's return. Boxes 6 to 9 drop their pence."""
        due, reclaimed = self.output_vat, self.input_vat
        return {1: due, 2: 0, 3: due, 4: reclaimed, 5: abs(due - reclaimed), 6: self.outputs // 100 * 100, 7: self.inputs // 100 * 100, 8: 0, 9: 0}

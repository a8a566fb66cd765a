"""Goods between suppliers, sites and carriers: planning, parcels, deliveries, bills and counts, for quarter.py."""

import csv
import io
import itertools
import re
from collections import Counter
from dataclasses import dataclass
from urllib.parse import unquote

from tests.support.floor_user import FloorUser
from tests.scenarios.business.quarter_business import STORES, SUPPLIERS, Business, pounds
from tests.scenarios.business.quarter_orders import Orders
from tests.scenarios.business.quarter_tally import Item, Line, net, total
from tests.support.sample_business import eventually

TRANSIT, COUNTED_ITEMS = "transit", 3
FREIGHT, FREIGHT_VAT, IMPORT_VAT = 5_000, 1_000, 9_400


@dataclass
class Purchase:
    number: str
    site: str
    lines: list[Line]
    deposit: int = 0


class Supply:
    def __init__(self, business: Business, orders: Orders) -> None:
        self.business, self.orders, self.tally, self.random, self.owner = business, orders, business.tally, business.random, business.owner
        self.numbers, self.purchases = itertools.count(1), list[Purchase]()
        # Units on the road, by transfer.
        self.vans: dict[str, Counter[Item]] = {}

    def plan(self) -> None:
        """The owner accepts all proposals, and sends the purchase orders. Suppliers read the orders' files."""
        owner = self.owner
        owner.send("/planning", "Plan now")
        owner.wait_for("to Depot", "/planning/proposals?select=page")
        owner.press("Accept", times=2)
        for page in [link["href"] for link in owner.controls("PO-")]:
            owner.send(page, "Submit")
            owner.wait_for("Send to supplier")
            owner.press("Send to supplier")
            owner.press("CSV")
            rows = list(csv.DictReader(io.StringIO(owner.file.decode("utf-8-sig"))))
            lines = [Line(item := self.business.by_sku[row["item"]], int(row["units"]), item.cost) for row in rows]
            self.purchases.append(purchase := Purchase(rows[0]["purchase_order"], rows[0]["deliver_to"].lower(), lines))
            if self.business.chance(0.5):
                self.ask_for_deposit(purchase)

    def document_number(self, prefix: str) -> str:
        """Numbers lie far apart: a bill with a similar number and amount is blocked as a duplicate."""
        return f"{prefix}{next(self.numbers) * 7919 % 100_000:05}"

    def ask_for_deposit(self, purchase: Purchase) -> None:
        purchase.deposit = net(purchase.lines) // 4
        entries = {"number": self.document_number("D"), "lines[0].net": pounds(purchase.deposit), "total": pounds(purchase.deposit)}
        self.owner.send(f"/payables/new?purchase_order={purchase.number}&kind=deposit", "Enter bill", entries)
        self.tally.payables += purchase.deposit

    def ship_at(self, floor: FloorUser) -> None:
        for link in floor.links("/pick", "/pick?order="):
            job = floor.job(link.replace("/pick", "/pack"))
            form = job["finish"] | {f"line.{line['id']}": line["quantity"] for line in job["lines"]}
            floor.step(form | {"carrier": "Royal Mail", "tracking": f"RM{next(self.numbers):09}GB"}, times=1 + self.business.chance(0.1))
            units = sum((Counter({self.business.by_sku[line["item"]]: line["quantity"]}) for line in job["lines"]), Counter[Item]())
            if (number := job["finish"]["order"]).startswith("transfer/"):
                self.vans[number] = self.vans.get(number, Counter()) + units
                self.move(units, floor.site, TRANSIT)
            else:
                self.orders.note_parcel(floor.site, number, units)

    def ship(self) -> None:
        """Each site packs what it is told to, until no customer waits."""

        def still_waiting() -> object:
            for floor in self.business.floors.values():
                self.ship_at(floor)
            return self.orders.waiting()

        eventually("the parcels", still_waiting)
        self.orders.wait_for_amazon()

    def move(self, units: Counter[Item], source: str, target: str) -> None:
        for item, count in units.items():
            self.tally.stock[source, item] -= count
            self.tally.stock[target, item] += count

    def unload_vans(self) -> None:
        def on_the_road() -> object:
            for floor in self.business.floors.values():
                for link in floor.links("/receive", "/receive?delivery=transfer"):
                    if units := self.vans.pop(unquote(link.partition("=")[2]), None):
                        self.receive(floor, link, units)
                        self.move(units, TRANSIT, floor.site)
                        if floor.site in STORES and self.business.slips("wrong-site"):
                            self.move(Counter([next(iter(units))]), floor.site, next(store for store in STORES if store != floor.site))
            return self.vans

        eventually("the vans", on_the_road)

    def receive(self, floor: FloorUser, link: str, units: Counter[Item]) -> None:
        job = floor.job(link)
        came = {f"line.{line['id']}": units[self.business.by_sku[line["item"]]] for line in job["lines"]}
        floor.step(job["finish"] | came, times=1 + self.business.chance(0.2))

    def deliver(self) -> None:
        """A supplier may be a unit short. They bill all that was ordered, and credit the rest."""
        for purchase in self.purchases:
            floor, longest = self.business.floors[purchase.site], max(purchase.lines, key=lambda line: line.units)
            is_short = longest.units > 1 and (purchase is self.purchases[0] or self.business.chance(0.3))
            missing = [Line(longest.item, 1, longest.net)] * is_short
            units = Counter({line.item: line.units for line in purchase.lines}) - Counter(line.item for line in missing)
            self.receive(floor, f"/receive?delivery=po/{purchase.number}", units)
            self.tally.stock.update({(purchase.site, item): count for item, count in units.items()})
            self.owner.wait_for("These goods are free", f"/payables/new?purchase_order={purchase.number}")
            self.enter("Enter bill", purchase.lines)
            self.tally.bill(purchase.lines)
            self.tally.payables -= purchase.deposit
            if missing:
                if not self.business.slips("lost-credit-note"):
                    self.owner.press("Enter credit note")
                    self.enter("Enter credit note", missing)
                self.tally.bill(missing, -1)
                floor.step({"do": "close", "delivery": f"po/{purchase.number}"})
        self.purchases.clear()

    def bill_import(self) -> None:
        """A supplier has paid the VAT on imported samples at the border, and bills it with the freight. Amounts differ, or it is a duplicate."""
        import_vat = IMPORT_VAT + self.random.randrange(IMPORT_VAT)
        owed = FREIGHT + FREIGHT_VAT + import_vat
        self.owner.send("/payables/new", "Find", {"supplier": next(iter(SUPPLIERS)), "number": self.document_number("C"), "find": "freight"})
        self.owner.press("Add Freight")
        self.owner.press("Enter bill", {"lines[0].net": pounds(FREIGHT), "rate": "20", "import_vat": pounds(import_vat), "total": pounds(owed)})
        self.tally.payables += owed
        self.tally.inputs += FREIGHT
        self.tally.input_vat += FREIGHT_VAT + import_vat

    def enter(self, button: str, lines: list[Line]) -> None:
        """Types a supplier's document into the open form, and removes the rows that it lacks."""
        owner, by_sku = self.owner, {line.item.sku: line for line in lines}

        def rows() -> list[str]:
            return [found[0] for row in owner.main.all("tr") if row.all("input") and (found := re.findall(r"\bU\d{5}\w*", row.text()))]

        while spare := [sku for sku in rows() if sku not in by_sku]:
            owner.press("Remove", near=spare[0])
        entries: dict[str, str | int] = {"number": self.document_number("S"), "total": pounds(total(lines))}
        for at, line in enumerate(by_sku[sku] for sku in rows()):
            entries |= {f"lines[{at}].quantity": line.units, f"lines[{at}].net": pounds(net([line])), f"lines[{at}].line_rate": line.item.vat_percent}
        owner.press(button, entries, times=1 + self.business.chance(0.3))

    def count(self) -> None:
        """A site counts some items. One of them is a unit short, or over. A store then finds a unit of a new item."""
        floor = self.random.choice(list(self.business.floors.values()))
        items = self.random.sample([item for item in self.business.items if self.tally.stock[floor.site, item]], COUNTED_ITEMS)
        self.tally.lose(floor.site, items[0], self.random.choice((1, 1, -1)))
        self.count_at(floor, items)
        store, item = self.random.choice([(store, item) for store in STORES for item in self.business.new_items if self.tally.stock[store, item]])
        self.tally.lose(store, item, -1)
        self.count_at(self.business.floors[store], [item])

    def count_at(self, floor: FloorUser, items: list[Item]) -> None:
        floor.step({"do": "count-new", "items": "|".join(item.sku for item in items)})
        job = floor.job(floor.links("/count", "/count?id=")[0])
        floor.step(job["finish"] | {f"line.{line['id']}": self.tally.stock[floor.site, self.business.by_sku[line["item"]]] for line in job["lines"]})
        floor.step(job["close"])
        self.owner.wait_for("Approve count", f"/counts/count?site={floor.site}&id={job['finish']['count']}")
        self.owner.press("Approve count", times=2)
        self.owner.wait_for(r"Count [^|]*\|Approved")

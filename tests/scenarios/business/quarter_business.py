"""A gift retailer with a warehouse, two stores, a web shop and Amazon, set up by its pages from an empty folder, for quarter.py."""

import csv
import datetime
import io
import random
import re
from collections.abc import Iterable, Sequence
from pathlib import Path

from tests.doubles.amazon_double import CREDENTIALS, Double
from tests.doubles.amazon_seller import UK
from tests.doubles.outside_world import World
from tests.scenarios.business.quarter_clock import Clock
from tests.scenarios.business.quarter_tally import PROMOTION_PERCENT, Basket, Item, Tally, read_baskets
from tests.support.checks import eventually, expect
from tests.support.floor_user import FloorUser
from tests.support.launcher import Shop
from tests.support.office_staff import PASSWORD, Session
from tests.support.page_user import PageUser

OWNER, PIN, COMPANY, IBAN = "olive", "4827", "Example Gifts Ltd", "GB29NWBK60161331926819"
WAREHOUSE, STORES = "depot", ("keswick", "kendal")
OPENING_STOCK = {WAREHOUSE: 30} | dict.fromkeys(STORES, 12)
SUPPLIERS = {"Fell Supplies": "GB82WEST12345698765432", "Mere Trading": "GB33BUKB20201555555555"}
# Amazon's delays and rate limits are divided by this.
AMAZON_SPEED = 300
# Deliberate mistakes, each with the words of the failure that it must cause.
FAULTS = {
    "tax-class": "box 1",
    "lost-credit-note": "payables: ",
    "double-refund": "the cards' totals",
    "wrong-site": r"U\w+ at \w+: \d+ on the page",
    "missed-fee": "bank: ",
}


def pounds(pence: int) -> str:
    return f"{pence / 100:.2f}"


def table(heading: str, rows: Iterable[Sequence[object]]) -> bytes:
    text = io.StringIO()
    csv.writer(text).writerows([heading.split(","), *rows])
    return text.getvalue().encode()


class Business:
    """The running programs, the people at their pages, and the world's tally."""

    def __init__(self, program: Path, work: Path, orders_file: Path, seed: int, fault: str) -> None:
        self.random, self.fault, self.tally = random.Random(seed), fault, Tally()
        self.items, self.baskets = read_baskets(orders_file, tuple(SUPPLIERS))
        # The stores get these only by transfer, so they have no cost of their own there.
        self.new_items = self.items[3::8]
        self.by_sku = {item.sku: item for item in self.items}
        self.clock, self.today = Clock(work / "clock"), datetime.date.min
        self.shop, self.world, self.amazon = Shop(program, work / "business", self.clock.environment, passphrase=None), World(work), Double(AMAZON_SPEED)
        self.owner, self.web_shop, self.floors = PageUser(""), Session(""), dict[str, FloorUser]()

    def wait_until_agreed(self) -> None:
        eventually("the services", lambda: "stock and books agree" not in (said := self.shop.run("status", "--check", succeeds=None)) and said)

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def slips(self, fault: str) -> bool:
        """Whether the deliberate fault happens now. It does so once."""
        is_due = self.fault == fault
        self.fault = "" if is_due else self.fault
        return is_due

    def basket(self) -> Basket:
        return self.random.choice(self.baskets)

    def move_to(self, day: datetime.date, utc_hour: int) -> None:
        self.today = day
        self.clock.move_to(day, utc_hour)

    def sign_in(self) -> None:
        self.owner.cookies.cookiejar.clear()
        self.owner.wait_for("Password", "/sign-in")
        # On this clock, the start page may warn that the nightly backup is overdue.
        self.owner.press("Sign in", {"name": OWNER, "password": PASSWORD}, may_fail=True)
        expect(not self.owner.here.startswith("/sign-in"), self.owner.text())
        for floor in self.floors.values():
            floor.sign_in()

    def wait_for_balance(self, store: str, card: str) -> str:
        """A customer asks for a card's balance. Returns whether it is a gift card or store credit."""
        floor, balance = self.floors[store], self.tally.gift_cards[card]
        eventually(f"a card with {balance}", lambda: (said := floor.ask("/till/balance", {"card": card})).get("minor") != balance and said)
        return str(floor.ask("/till/balance", {"card": card})["kind"])

    def secret(self) -> str:
        return next(field["value"] for field in self.owner.main.all("input") if field["id"] == "secret")

    def set_up(self) -> None:
        settings = self.shop.folder / "settings"
        settings.mkdir(parents=True)
        doubles = f'{self.world.settings}from = "shop@shop.example"\n[amazon]\nredirect = "{self.amazon.url}"\ndelay_seconds = 1\n'
        (settings / "desk.toml").write_text(doubles)
        # Otherwise a restore waits five minutes for tills whose clocks are ahead.
        (settings / "node.toml").write_text("[[nodes]]\nrules = { devices_ahead_seconds = 2 }\n")
        base, link = re.findall(r"(http://[^/]+)(/welcome\?token=\w+)", self.shop.start())[0]
        self.owner, self.web_shop = PageUser(base), Session(base)
        self.owner.open(link)
        self.owner.press("Create account", {"name": OWNER, "password": PASSWORD, "repeated": PASSWORD})
        for step in (self.enter_company, self.add_sites, self.add_suppliers, self.import_items, self.start_promotion, self.connect_channels):
            step()

    def enter_company(self) -> None:
        address = {"country_code": "United Kingdom", "lines": "1 Mill Lane", "city": "Leeds", "postal_code": "LS1 1AA"}
        company = {"name": COMPANY, "vat_number": "GB999999973", "iban": IBAN} | {f"address.{name}": value for name, value in address.items()}
        self.owner.send("/setup/company", "Save", {f"company.{name}": value for name, value in company.items()})
        self.owner.send("/setup/approvals", "Save", {"approvals.style": "I work alone"})
        self.owner.send("/setup/tax", "Use these rates")

    def add_sites(self) -> None:
        owner = self.owner
        for site in OPENING_STOCK:
            place = {"site.name": site.title(), "site.address.lines": "1 Main Street", "site.address.city": site.title()}
            owner.send("/setup/sites", "Add site", place | {"site.kind": "Store" if site in STORES else "Warehouse"})
        floors = {site: owner.controls(f"Open floor {site.title()}")[0]["href"].rstrip("/") for site in OPENING_STOCK}
        owner.send("/setup/dispatch", "Save", {f"{site}.{day}": True for site in OPENING_STOCK for day in ("sat", "sun")})
        owner.send(f"/settings/people/account?name={OWNER}", "Issue badge", {"pin": PIN})
        self.floors = {site: FloorUser(base, site, self.secret(), PIN) for site, base in floors.items()}

    def add_suppliers(self) -> None:
        for name, iban in SUPPLIERS.items():
            address = {"street": "4 Mill Lane", "city": "Halifax", "country": "United Kingdom", "order_email": f"{name.split()[0].lower()}@supplier.example"}
            terms = {"payment_days": 2, "lead_time_days": 1, "working_days-6": True, "working_days-7": True}
            self.owner.send("/suppliers/new", "Add supplier", {"name": name, "iban": iban, **address, **terms})
            self.owner.press("Open")
            self.owner.press("Mark as verified", {"note": "called their office"})

    def opening_stock(self, item: Item) -> dict[str, int]:
        return {WAREHOUSE: sum(OPENING_STOCK.values())} | dict.fromkeys(STORES, 0) if item in self.new_items else OPENING_STOCK

    def import_items(self) -> None:
        def row(item: Item) -> list[object]:
            rate = 0 if item.vat_percent and self.slips("tax-class") else item.vat_percent
            terms = [pounds(item.with_vat(item.net)), rate, pounds(item.cost), item.supplier]
            return [item.sku, item.name, "Sale" if item.is_promoted else "Gifts", 300, *terms, *self.opening_stock(item).values(), *OPENING_STOCK.values()]

        columns = [f"{kind} {site.title()}" for kind in ("Stock", "Minimum stock") for site in OPENING_STOCK]
        file = table(f"SKU,Name,Category,Weight (g),Price incl. VAT,VAT rate,Cost,Supplier,{','.join(columns)}", map(row, self.items))
        self.import_file("/items/import", file)
        self.tally.stock.update({(site, item): units for item in self.items for site, units in self.opening_stock(item).items()})

    def import_file(self, address: str, file: bytes) -> None:
        self.owner.send(address, "Preview", {"file": file})
        self.owner.wait_for("Update preview")
        self.owner.press("Import ", times=2)
        self.owner.wait_for(r"Import finished|\d+ \w+ imported\.")

    def start_promotion(self) -> None:
        self.owner.send("/promotions/edit", "Find", {"name": "Summer sale", "percent": PROMOTION_PERCENT, "find": "Sale"})
        self.owner.press("Add Sale")
        self.owner.press("Start")

    def connect_channels(self) -> None:
        owner = self.owner
        owner.send("/settings/people/new?kind=system", "Add system", {"name": "web-shop", "shop": True, "channel": "web"})
        self.web_shop.opener.addheaders = [("Authorization", f"Bearer {self.secret()}")]
        for item in self.items:
            self.amazon.add(item.sku, item.with_vat(item.net))
        access = {"region": "Europe", "secret_expiry_date": str(self.today + datetime.timedelta(180))} | CREDENTIALS
        owner.send("/settings/connections/shop/connect?platform=amazon", "Check and continue", access)
        owner.press("Save and preview", {f"location-{UK}": True, "settlement_entity": "Your company"})
        owner.wait_for("Start syncing")
        owner.press("Start syncing")

"""The chain of chain.py as its owner knows it: sites, carriers, goods and customers. It knows nothing of the product."""

import csv
import datetime
import gzip
import random
import statistics
from collections import Counter, defaultdict
from dataclasses import dataclass
from pathlib import Path

BASKETS, ITEMS = 2000, 200
ORDERS_FILE = "uci-online-retail-2010-12-to-2011-02.csv.gz"
STANDARD, NEXT_DAY = "standard", "next-day"
CARRIERS = {STANDARD: "royal-mail", NEXT_DAY: "dpd"}
SHELF_UNITS, STORE_ORDERS, MOST_PARCELS, KEPT_PERCENT = 2, 40, 2, 20
IRISH_WAREHOUSE, CLOSED_STORE, CLOSED_DAYS = "warrington", "york", 14
# The run begins on a Tuesday at this time, between two cut-offs.
BEGIN = datetime.time(14, 5)


@dataclass(frozen=True)
class Site:
    name: str
    kind: str
    country: str
    postcode: str
    cut_offs: dict[str, str]
    handling_pence: int
    # Its mean stock of an item, in percent of all that is ordered.
    stock_percent: int


def store(town: str, postcode: str, country: str = "GB") -> Site:
    return Site(town, "Store", country, postcode, {STANDARD: "14:00", NEXT_DAY: "16:00"}, 150, 4)


# The 3PL is the cheapest site, and the rules' last choice.
SITES = {
    site.name.lower(): site
    for site in (
        Site("Daventry", "Warehouse", "GB", "NN11 8QE", {STANDARD: "17:00", NEXT_DAY: "20:00"}, 80, 25),
        Site("Warrington", "Warehouse", "GB", "WA5 3UG", {STANDARD: "17:00", NEXT_DAY: "13:00"}, 80, 30),
        Site("Felixstowe", "3PL", "GB", "IP11 3SY", {STANDARD: "17:00"}, 50, 20),
        store("Truro", "TR1 2HE"),
        store("Inverness", "IV1 1HT"),
        store("Norwich", "NR2 1NH"),
        store("York", "YO1 7HH"),
        store("Bath", "BA1 1SU"),
        store("Cardiff", "CF10 1EP"),
        store("Glasgow", "G1 3HF"),
        store("Belfast", "BT1 5GS"),
        store("Brighton", "BN1 1AL"),
        store("Leeds", "LS1 6EU"),
        store("Dublin", "D02 X285", "IE"),
        store("Cork", "T12 X70A", "IE"),
    )
}


@dataclass(frozen=True)
class Zone:
    name: str
    country: str
    areas: tuple[str, ...]
    days: int
    # Pence up to each of STEPS_KG, and for each further kilogram.
    pence: tuple[int, ...]
    further_pence: int


STEPS_KG = (2, 10, 30)
ZONES = {
    STANDARD: (
        Zone("Highlands and islands", "GB", ("BT", "HS", "IV", "KW", "ZE"), 4, (520, 890, 1500), 60),
        Zone("Mainland", "GB", (), 2, (310, 560, 980), 35),
        Zone("Ireland", "IE", (), 5, (790, 1400, 2600), 90),
    ),
    NEXT_DAY: (Zone("Mainland", "GB", (), 1, (590, 850, 1400), 50),),
}


@dataclass(frozen=True)
class Item:
    name: str
    pence: int
    grams: int


@dataclass(frozen=True)
class Order:
    id: str
    channel: str
    service: str
    country: str
    postcode: str
    units: dict[str, int]


def read_baskets(file: Path) -> tuple[dict[str, dict[str, int]], dict[str, tuple[str, int]]]:
    """Units by invoice and item, and each item's name and price. Cancellations, free goods and codes such as POST are left out."""
    baskets: dict[str, dict[str, int]] = defaultdict(Counter)
    goods: dict[str, tuple[str, int]] = {}
    with gzip.open(file, "rt", encoding="utf-8") as lines:
        for row in csv.DictReader(lines):
            sku, units, pence = row["StockCode"].upper(), int(row["Quantity"]), round(100 * float(row["UnitPrice"]))
            if row["InvoiceNo"].isdigit() and sku[:5].isdigit() and units > 0 and pence > 0:
                baskets[row["InvoiceNo"]][sku] += units
                goods.setdefault(sku, (" ".join(row["Description"].split()).capitalize(), pence))
    return baskets, goods


def read_places(file: Path) -> dict[str, tuple[float, float]]:
    """Latitude and longitude of each outward code or routing key. The Crown Dependencies, which have no region, are left out."""
    points = defaultdict(list)
    with gzip.open(file, "rt", encoding="utf-8") as lines:
        for row in csv.reader(lines, delimiter="\t", quoting=csv.QUOTE_NONE):
            if row[3] or row[0] != "GB":
                points[row[1]].append((float(row[9]), float(row[10])))
    return {code: (statistics.median(north for north, _ in rows), statistics.median(east for _, east in rows)) for code, rows in points.items()}


class World:
    """The catalogue is the items that are in most baskets. The orders are the first baskets with any of them, without their other lines.

    Weights, stock, addresses, services and channels are drawn.
    """

    def __init__(self, data: Path, seed: int) -> None:
        draw = random.Random(seed)
        baskets, goods = read_baskets(data / ORDERS_FILE)
        popular = Counter(sku for basket in baskets.values() for sku in basket).most_common(ITEMS)
        self.items = {sku: Item(*goods[sku], grams=draw.randrange(50, 600, 10)) for sku, _ in popular}
        self.kept_item = popular[0][0]
        self.places = {country: read_places(data / "postcodes" / f"{country}.txt.gz") for country in ("GB", "IE")}
        codes = {country: sorted(places) for country, places in self.places.items()}
        self.orders: list[Order] = []
        for invoice, basket in baskets.items():
            units = {sku: count for sku, count in basket.items() if sku in self.items}
            if units and len(self.orders) < BASKETS:
                country, ending = ("IE", "X285") if draw.random() < 0.1 else ("GB", "1AA")
                service = NEXT_DAY if country == "GB" and draw.random() < 0.2 else STANDARD
                channel = "wholesale" if draw.random() < 0.1 else "web"
                self.orders.append(Order(f"W-{invoice}", channel, service, country, f"{draw.choice(codes[country])} {ending}", units))
        demand = sum((Counter(order.units) for order in self.orders), Counter[str]())
        demand[self.kept_item] //= 2
        self.stock = {
            code: {sku: round(demand[sku] * site.stock_percent / 100 * draw.uniform(0.2, 1.8)) for sku in self.items} for code, site in SITES.items()
        }

"""Times the back office's pages at the size of a large business, and at a tenth of it.

    python3 -m tests.benchmarks.office_scale target/release/stockmesh-sim [--items 100000] [--only /orders]

It starts the sample shop, stops it, fills the desk's tables by SQL (office_rows.py), and starts it again. An owner then opens each address over
HTTP, one request at a time, on an otherwise idle shop with a warm file cache. A time runs from the request to the last byte of the HTML.
Each address is opened once untimed, then 20 times; a slow one less often, and its p95 is then its slowest time.
The run fails if a page is refused or lacks its rows, or if the desk removes generated rows. A slow page is marked, and fails nothing.

The data is synthetic: no order went through the services. At full size, over two years:
  - 100,000 items with prices: 1,000 at all 50 sites, the others at five. The smaller run has 50 sites too.
  - 1,000,000 orders, of which 6,000 are open and about 2,400 late; 50,000 returns; 20,000 closed transfers; 10,000 counts, without lines.
  - 1,500,000 lines of sales in one currency, tills included. They are drawn apart from the orders, and don't add up to them.
  - 300,000 customers, who share the encrypted details of 200. A search by name or address therefore finds many.
  - 20,000 lines of incoming goods.

Not at full size:
  - The coordinator, finance and the two running nodes have only the sample shop, 48 more sites that never connect, 50 purchase orders and 20 open
    transfers. So the books, payables, receivables, stock value, held goods and Today are small, on the overview too. Their pages are marked "sample".
  - Only the latest 20,000 orders and those of one customer have facts, copied from a sample order. The order whose page is timed is the sample shop's.
  - Movements and daily stock cover 90 days, and two years only for the 100 best sellers. The best seller's page is timed.
  - Monthly sums of each item by site and by channel cover three months; no timed page reads older ones. All other sums of sales are complete.
  - Payments, parcels, mails, webhooks, price history and the audit log are the sample shop's.
"""

import argparse
import html
import http.client
import json
import math
import re
import shutil
import sqlite3
import statistics
import sys
import tempfile
import time
from contextlib import closing
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from urllib.parse import urlencode, urlsplit
from zoneinfo import ZoneInfo

from tests.benchmarks.office_rows import REGULAR, SITES, Business, fill, order_id, row_counts, sku
from tests.support.launcher import Shop

OWNER, PASSWORD = "olga", "one of the long passwords"
# The sample shop's time zone.
ZONE = ZoneInfo("Europe/London")
AIM_MS = 200
SAMPLES, MIN_SAMPLES = 20, 3
# Time after which an address gets no further samples.
SECONDS_PER_ADDRESS = 1.0
FIRST_NAMES = [
    "Anna", "Ben", "Clara", "David", "Emma", "Felix", "Grace", "Henry", "Isla", "Jack", "Kate", "Liam", "Maya", "Noah", "Olive", "Peter",
    "Quinn", "Rosa", "Sam",
]
SURNAMES = [
    "Smith", "Jones", "Taylor", "Brown", "Williams", "Wilson", "Johnson", "Davies", "Patel", "Robinson", "Wright", "Thompson", "Evans",
    "Walker", "Roberts", "Khan", "Hall", "Wood", "Jackson", "Clarke", "Hughes", "Edwards", "Turner",
]
MODELS = 200
SAMPLE_ITEMS = ["MUG-BLUE", "TEA-500", "KETTLE-STEEL", "TEAPOT", "TOWEL", "PLATE-26", "LAMP"]
# Signs of generated rows.
ORDER, ITEM, CUSTOMER, MONEY = r"W-1\d{6}", r"SKU-1\d{5}", r"/customers/(?:c-00000|model-)", r"£\d+,\d{3}"
# Signs of a page that left its work undone.
INCOMPLETE = r"be shown just now|does not answer"


@dataclass(frozen=True)
class Page:
    address: str
    # A pattern that the page's main part must have; empty: the page shows only the sample shop's data.
    shows: str
    # Times that "Next page" is followed first.
    turns: int = 0

    def __str__(self) -> str:
        return self.address + (f", page {self.turns + 1}" if self.turns else "") + ("" if self.shows else " (sample)")


def pages(business: Business) -> list[Page]:
    def each(path: str, shows: str, *queries: str) -> list[Page]:
        return [Page(f"{path}?{query}".rstrip("?"), shows) for query in queries]

    site, recent = f"site={SITES[0]}", order_id(business.orders - 10)[2:-1]
    last_365 = f"from={business.today - timedelta(365)}&to={business.today - timedelta(1)}"
    return [
        *each("/overview", ITEM, "", "period=yesterday", "period=year", site),
        *each("/orders", ORDER, "", "view=late", "view=held", "view=waiting", "view=to-ship", site, "channel=phone", "sort=-total"),
        *each("/orders", ORDER, f"site={SITES[-1]}&sort=-total", "channel=phone&period=30d&sort=-total", f"q={recent}", "q=smith"),
        Page("/orders", ORDER, turns=10),
        Page("/orders/SHOP-1002", "KETTLE-STEEL"),
        *each("/returns", r"R-1\d{6}", "", "view=to-refund", site, f"customer={REGULAR}", "q=10000"),
        *each("/customers", CUSTOMER, "", "q=smith", "q=ann+smi"),
        Page("/customers", CUSTOMER, turns=10),
        Page(f"/customers/{REGULAR}", ORDER),
        *each("/stock", ITEM, "", "view=short", "view=incoming", site, "sort=-available", "sort=-on_hand", "q=hoodie", "q=hood+blu", "q=sku"),
        Page("/stock", ITEM, turns=10),
        *each("/stock/item", ORDER, f"item={sku(0)}", f"item={sku(0)}&period=year"),
        Page(f"/stock/movements?item={sku(0)}", ORDER),
        *each("/incoming", ITEM, "", "view=late", site, "q=hoodie"),
        *each("/transfers", r"T-1\d{5}", "", "view=received", f"destination={SITES[1]}", "q=10001"),
        *each("/counts", r"C-1\d{5}", "", "view=open", site),
        *each("/prices", ITEM, "", "q=hoodie"),
        *each("/sales", MONEY, "by=day", "by=day&period=year", "by=channel", "by=site&period=year", f"by=day&item={sku(0)}&period=year"),
        *each("/sales", ITEM, "by=item", f"by=item&{last_365}", "by=item&period=year", f"by=item&{site}", f"by=item&{site}&channel=web"),
        Page("/search?q=hoodie", ITEM),
        Page("/search?q=smith", CUSTOMER),
        Page(f"/search?q={recent}", ORDER),
        Page("/settings/sites", SITES[-1]),
        *(Page(path, "") for path in ("/today", "/held-goods", "/journal", "/payables", "/receivables", "/reports/stock-value")),
    ]


class PageError(Exception):
    pass


class Visitor:
    """The owner, signed in on one connection."""

    def __init__(self, shop: Shop) -> None:
        self.connection = http.client.HTTPConnection(urlsplit(shop.address).netloc, timeout=60)
        form = urlencode({"name": OWNER, "password": PASSWORD})
        self.connection.request("POST", "/sign-in", form, {"Content-Type": "application/x-www-form-urlencoded"})
        answer = self.connection.getresponse()
        answer.read()
        self.headers = {"Cookie": answer.getheader("Set-Cookie", "").split(";")[0]}
        if answer.status != 303:
            raise PageError(f"signing in: status {answer.status}")

    def call(self, method: str, request: dict[str, object]) -> None:
        self.connection.request("POST", f"/v1/{method}", json.dumps(request), self.headers | {"Content-Type": "application/json"})
        answer = self.connection.getresponse()
        body = answer.read().decode()
        if answer.status >= 300:
            raise PageError(f"{method}: {body}")

    def open(self, address: str, shows: str) -> tuple[float, str]:
        """Milliseconds, and the page's main part."""
        started = time.perf_counter()
        self.connection.request("GET", address, headers=self.headers)
        answer = self.connection.getresponse()
        body = answer.read()
        elapsed_ms = (time.perf_counter() - started) * 1000
        # Fields repeat the address, so they prove nothing.
        main = re.sub(r"<input[^>]*>", "", body.decode().partition("<main")[2])
        if answer.status != 200:
            raise PageError(f"status {answer.status}")
        if trouble := re.search(INCOMPLETE, main):
            raise PageError(f"it says: {trouble[0]}")
        if not re.search(shows, main):
            raise PageError(f"it shows no {shows}")
        return elapsed_ms, main

    def times(self, page: Page) -> list[float]:
        address = page.address
        _, main = self.open(address, page.shows)
        for _ in range(page.turns):
            link = re.search(r'href="([^"]*)" rel="next"', main)
            if not link:
                raise PageError("it has no next page")
            address = html.unescape(link[1])
            _, main = self.open(address, page.shows)
        times: list[float] = []
        while len(times) < MIN_SAMPLES or (len(times) < SAMPLES and sum(times) < SECONDS_PER_ADDRESS * 1000):
            times.append(self.open(address, page.shows)[0])
        return times


def set_up(shop: Shop, database: Path) -> list[str]:
    """Enters all that the desk would undo or can't read if it came by SQL. Returns the customers' references."""
    shop.service("desk", "account", "add", OWNER, "--role", "owner", typed=PASSWORD)
    owner = Visitor(shop)
    for site in SITES[2:]:
        kind = "store" if site.startswith("store") else "distribution-center"
        shop.service("coordinator", "node", "register", site, "--kind", kind, "--entity", "retail")
    due = str(datetime.now(ZONE).date() + timedelta(14))
    lines = [{"line": at + 1, "stock_key": {"item": item, "grade": 1}, "quantity": 10} for at, item in enumerate(SAMPLE_ITEMS)]
    for n in range(50):
        order = {"purchase_order_id": f"PO-{n}", "supplier": "north", "node": SITES[0], "currency_code": "GBP", "expected_date": due}
        owner.call("SupplyService/CreatePurchaseOrder", {"purchase_order": order | {"lines": [line | {"cost_minor": 5000} for line in lines]}})
    for n in range(20):
        transfer = {"transfer_id": f"TR-{n}", "source_node": SITES[0], "destination_node": SITES[1], "expected_date": due, "lines": lines}
        owner.call("TransferService/CreateTransfer", {"transfer": transfer})
    models = [f"model-{n}" for n in range(MODELS)]
    for n, reference in enumerate(models):
        first, last = FIRST_NAMES[n % len(FIRST_NAMES)], SURNAMES[n % len(SURNAMES)]
        address = {"lines": [f"{n + 1} Example Road"], "city": "Leeds", "postal_code": "LS1 1AA", "country_code": "GB"}
        details = {"name": f"{first} {last}", "email": f"{first}.{last}@example.com".lower(), "phone": f"+44 1632 960{n:03}", "address": address}
        owner.call("CustomerService/SetCustomer", {"customer_id": reference, "details": details})
    caught_up = """SELECT (SELECT count(*) FROM site_profile) = 50 AND (SELECT count(*) FROM stock_site) = 50
        AND (SELECT count(*) FROM stock_transfer) = 20 AND (SELECT is_filled FROM sales_state) AND EXISTS (SELECT 1 FROM sales_sum)
        AND NOT EXISTS (SELECT 1 FROM search_backfill WHERE position NOT NULL)"""
    deadline = time.monotonic() + 60
    with closing(sqlite3.connect(f"file:{database}?mode=ro", uri=True)) as db:
        while not db.execute(caught_up).fetchone()[0]:
            if time.monotonic() > deadline:
                sys.exit("the desk does not catch up with the sample shop")
            time.sleep(0.2)
    return models


def measure(program: str, folder: Path, database: Path, business: Business, only: str) -> list[list[float] | PageError]:
    """Fills the desk, and returns the times of each page, or its fault."""
    print(f"{business.items:,} items, {business.orders:,} orders:", file=sys.stderr, end=" ")
    fill(database, business, lambda step: print(step, file=sys.stderr, end=", ", flush=True))
    before = row_counts(database)
    print(f"{sum(before.values()):,} rows, {database.stat().st_size / 1e9:.1f} GB", file=sys.stderr)
    results: list[list[float] | PageError] = []
    with (shop := Shop(Path(program), folder)).up():
        owner = Visitor(shop)
        for page in pages(business):
            if page.address.startswith(only):
                try:
                    results.append(owner.times(page))
                except PageError as error:
                    results.append(error)
    if changed := {table: rows - before[table] for table, rows in row_counts(database).items() if rows < before[table]}:
        sys.exit(f"the desk removed rows during the timing: {changed}")
    return results


def p95(times: list[float]) -> float:
    return sorted(times)[math.ceil(len(times) * 0.95) - 1]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="stockmesh-sim")
    parser.add_argument("--items", type=int, default=100_000, help="items of the larger run; all else grows with them")
    parser.add_argument("--only", default="/", help="time only the addresses that begin with this")
    arguments = parser.parse_args()
    if not 10_000 <= arguments.items <= 100_000 or arguments.items % 10_000:
        parser.error("--items must be a multiple of 10000, up to 100000")
    program, started = str(Path(arguments.program).resolve()), time.monotonic()
    with tempfile.TemporaryDirectory(prefix="office-scale-") as temporary:
        folder, sample = Path(temporary, "shop"), Path(temporary, "sample")
        database = folder / "data" / "desk" / "desk.sqlite"
        with (shop := Shop(Path(program), folder)).up():
            models = set_up(shop, database)
        shutil.copytree(folder, sample)
        now = datetime.now(ZONE)
        sizes = [Business(items, now.date(), int(now.timestamp() * 1000), models) for items in (arguments.items // 10, arguments.items)]
        runs = []
        for business in sizes:
            shutil.rmtree(folder)
            shutil.copytree(sample, folder)
            runs.append(measure(program, folder, database, business, arguments.only))

    print(f"Milliseconds at {sizes[0].items:,} and at {sizes[1].items:,} items. The ratio is that of the p50; n counts the larger run's samples.\n")
    print("| address | small p50 | small p95 | large p50 | large p95 | ratio | n | |\n|---|--:|--:|--:|--:|--:|--:|---|")
    timed = [page for page in pages(sizes[1]) if page.address.startswith(arguments.only)]
    faults = slow = 0
    for page, small, large in zip(timed, *runs, strict=True):
        if isinstance(small, PageError) or isinstance(large, PageError):
            faults += 1
            print(f"| {page} | | | | | | | FAILED: {f'large: {large}' if isinstance(large, PageError) else f'small: {small}'} |")
            continue
        is_slow, medians = p95(large) >= AIM_MS, [statistics.median(times) for times in (small, large)]
        slow += is_slow
        figures = f"{medians[0]:.0f} | {p95(small):.0f} | {medians[1]:.0f} | {p95(large):.0f} | {medians[1] / medians[0]:.1f} | {len(large)}"
        print(f"| {page} | {figures} | {'slow' if is_slow else ''} |")
    print(f"\n{len(timed)} addresses: {slow} with a p95 of {AIM_MS} ms or more, {faults} failed. The run took {time.monotonic() - started:.0f} s.")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())

"""Measures planning at 10,000 items in 50 sites: a full plan, the plan after one receipt, and accepting 500 purchases.

    python3 -m tests.benchmarks.planning_scale target/release/stockmesh-sim [--items 10000] [--days 728]

It starts the sample shop, adds sites, items and suppliers by the API, stops it, and writes sales and stock into the desk's tables by SQL. The desk
plans everything when it starts again. Meanwhile, and again afterwards, somebody opens a page and places an order about once a second.
Processor time and memory are those of the desk's whole process. The run fails if a call is refused or nothing is proposed, but not for being slow.

The data is synthetic. Every item is at all 50 sites, of which ten are warehouses. A site sells one item in a hundred every
second day, and the slowest every 100 days. Only two sites run, and the coordinator and finance know nothing of the generated stock.
"""

import argparse
import os
import re
import sqlite3
import statistics
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

from tests.benchmarks.office_rows import FIRST_ITEM, SITES, UNKNOWN, insert, iso, numbers, sku
from tests.benchmarks.office_scale import p95
from tests.support.launcher import Shop
from tests.support.planning_shop import DC, Person, sale_line, until

ITEMS_PER_SUPPLIER = 200
PAGES = ["/planning", "/orders", "/stock", "/planning/risks"]
BEST_SELLER = sku(0)


def set_up(shop: Shop, items: int) -> Person:
    owner, controller = Person(shop, "olga", "owner"), Person(shop, "cora", "controller")
    for site in SITES[2:]:
        shop.service("coordinator", "node", "register", site, "--kind", "store" if "store" in site else "distribution-center", "--entity", "retail")
    owner.call("PlanningService/SetPlanSettings", settings={"sites": [{"node": site, "warehouse": SITES[at // 5 * 5]} for at, site in enumerate(SITES)]})
    for first in range(0, items, ITEMS_PER_SUPPLIER):
        costs = {sku(n): 250 + n % 97 * 25 for n in range(first, first + ITEMS_PER_SUPPLIER)}
        owner.call("CatalogService/CreateItems", items=[{"item": item, "description": f"Article {item}", "weight_grams": 300} for item in costs])
        # This has the desk fetch the new items.
        owner.call("PlanningService/GetItemPlan", item=max(costs))
        owner.add_supplier(controller, f"supplier-{first}", 5 + first % 7, 6, costs)
    owner.call("NetworkService/RangeItems", node=DC, items=[BEST_SELLER])
    shop.service(f"node-{DC}", "receive", "--line", "TOWEL=10000@3.00/each", "--currency", "GBP")
    owner.wait_for_plan(600)
    return owner


def fill(database: Path, items: int, days: int) -> int:
    """Each series sells once in each span of days, on a scattered day. Returns the number of those sales."""
    today = int(time.time()) // 86_400
    with closing(sqlite3.connect(database)) as db:
        db.executescript("""PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -500000;
            CREATE TEMP TABLE site (node TEXT PRIMARY KEY, at INTEGER) WITHOUT ROWID; CREATE TEMP TABLE past (age INTEGER PRIMARY KEY, period TEXT)""")
        insert(db, "site", "at, node", enumerate(SITES))
        insert(db, "past", "age, period", ((age, iso(today - 1 - age)) for age in range(days)))
        (index,) = db.execute("SELECT sql FROM sqlite_schema WHERE name = 'sales_sum_by_item'").fetchone()
        db.executescript(f"""
            CREATE TEMP TABLE series AS {numbers(items)}
                SELECT 'SKU-' || ({FIRST_ITEM} + n) AS item, node, 2 + n % 100 AS span, 500 + n % 97 * 50 AS price, n * 50 + at + 1 AS seed,
                    sign(n) * (n * 7 + at * 13) % 17 * iif(at % 5, 1, 3) AS units FROM numbers CROSS JOIN site;
            CREATE TEMP VIEW sale AS SELECT item, node, price, past.age, past.period, 1 + (seed + turn.age) % 5 / 3 AS sold
                FROM series CROSS JOIN past turn ON turn.age <= {days} / span
                CROSS JOIN past ON past.age = turn.age * span + seed * (turn.age + 7) * (turn.age + 48271) % 65521 % span;
            DROP INDEX sales_sum_by_item;
            INSERT INTO sales_sum SELECT 0, period, node, 'store', item, 'retail', 'GBP', sold * price, 0, 0, 0, sold, 0, 0, 0, -sold * price / 2,
                0, 0, 0, 0, 0 FROM sale ORDER BY period, node, item;
            {index};
            INSERT INTO stock_day SELECT item, node, {today} - 1 - age, -sold, 0, 0, 0, 0, 0, 0, 0 FROM sale;
            INSERT INTO stock_level SELECT node, item, units, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, 0, units, units, 0, {UNKNOWN}, 'fine', 0, 0
                FROM (SELECT node, item, units FROM series UNION ALL SELECT '', item, sum(units) FROM series GROUP BY item);
            PRAGMA journal_mode = WAL;
        """)
        return int(db.execute("SELECT count(*) FROM stock_day").fetchone()[0])


@contextmanager
def measured(name: str, desk: Path) -> Iterator[None]:
    def processor_seconds() -> float:
        return sum(map(int, (desk / "stat").read_text().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")

    started, used = time.monotonic(), processor_seconds()
    yield
    peak, now = (int(kilobytes) // 1024 for kilobytes in re.findall(r"Vm(?:HWM|RSS):\s*(\d+)", (desk / "status").read_text()))
    print(f"{name}: {time.monotonic() - started:.1f} s, processor {processor_seconds() - used:.1f} s, {now} MB (peak so far {peak} MB)", flush=True)


@contextmanager
def traffic(owner: Person) -> Iterator[None]:
    stop = threading.Event()
    pages: list[float] = []
    orders: list[float] = []

    def work() -> None:
        while not pages or not stop.wait(1):
            address, started = PAGES[len(pages) % len(PAGES)], time.monotonic()
            if (status := owner.send(address)[0]) != 200:
                raise RuntimeError(f"{address}: status {status}")
            pages.append(time.monotonic() - started)
            owner.place_order(uuid.uuid4().hex, [sale_line("TOWEL", 1, 600)])
            orders.append(time.monotonic() - started - pages[-1])

    with ThreadPoolExecutor() as pool:
        worker = pool.submit(work)
        try:
            yield
        finally:
            stop.set()
        worker.result()
    for name, times in (("pages", pages), ("orders", orders)):
        print(f"  {len(times)} {name} meanwhile: p50 {1000 * statistics.median(times):.0f} ms, p95 {1000 * p95(times):.0f} ms")


def measure(shop: Shop, owner: Person) -> None:
    def proposed() -> object:
        return owner.call("PlanningService/ListProposals", item=BEST_SELLER, node=DC)["proposals"]

    desk = Path(f"/proc/{shop.pids('desk')[0]}")
    with traffic(owner), measured("full plan", desk):
        owner.wait_for_plan(3600, pause=1)
    groups = owner.call("PlanningService/ListProposalGroups")["groups"]
    print(f"  {sum(group['proposals'] for group in groups):,} proposals in the first {len(groups):,} groups")
    if not proposed():
        sys.exit("the best seller is sold out everywhere, and not proposed")
    with traffic(owner), measured("one receipt, until its proposal is gone", desk):
        shop.service(f"node-{DC}", "receive", "--line", f"{BEST_SELLER}=5000@2.50/each", "--currency", "GBP")
        until("the proposal is gone", lambda: not proposed())
    with traffic(owner), measured("no plan", desk):
        time.sleep(20)
    purchases = owner.call("PlanningService/ListProposals", kind="purchase", page_size=500)["proposals"]
    with measured(f"accepting {len(purchases)} purchases", desk):
        answer = owner.accept(purchases)
    with measured(f"planning again after {answer['accepted']} lines in {len(answer['purchase_order_ids'])} drafts", desk):
        owner.wait_for_plan(600, pause=0.5)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="stockmesh-sim")
    parser.add_argument("--items", type=int, default=10_000)
    parser.add_argument("--days", type=int, default=728, help="days of history")
    arguments = parser.parse_args()
    if arguments.items <= 0 or arguments.items % ITEMS_PER_SUPPLIER:
        parser.error(f"--items must be a multiple of {ITEMS_PER_SUPPLIER}")
    program = str(Path(arguments.program).resolve())
    with tempfile.TemporaryDirectory(prefix="planning-scale-") as temporary:
        folder = Path(temporary, "shop")
        with (shop := Shop(Path(program), folder)).up():
            owner = set_up(shop, arguments.items)
        sales = fill(folder / "data" / "desk" / "desk.sqlite", arguments.items, arguments.days)
        print(f"{arguments.items:,} items at {len(SITES)} sites, {arguments.days} days of history, {sales:,} daily sales", flush=True)
        with (shop := Shop(Path(program), folder)).up():
            measure(shop, owner)


if __name__ == "__main__":
    main()

"""Times finance's pages with a year of a large retailer's books.

    python3 -m tests.benchmarks.books_scale target/release/stockmesh /var/tmp/books-scale [--sales 5000000] [--only /vat]

The first run starts the sample shop in the folder, stops it, and fills its books by SQL (books_rows.py); later runs reuse them. The owner then opens
each address once untimed, and 20 times; a slow one less often, and its p95 is then its slowest time. A refused or incomplete page fails the run.

The sales are copies of the sample shop's, in one currency of one UK company with 50 sites. Four of five are web orders paid by card, and of those two
in 15 are returned; the others are till receipts. Each day has payouts with a line for each order, and a bank statement with each store's card
takings. The last three days are neither paid out nor matched. No VAT return is filed, and no month is closed.

Stock, purchases, bills and invoices stay at the sample shop's size, and the desk and the coordinator know none of the added sales.
"""

import argparse
import html
import re
import shutil
import sqlite3
import statistics
import sys
import time
from contextlib import closing
from datetime import date, timedelta
from pathlib import Path

from tests.benchmarks.books_rows import ENTITY, STORES, fill
from tests.benchmarks.office_scale import INCOMPLETE, MIN_SAMPLES, SAMPLES, p95
from tests.support.checks import expect
from tests.support.launcher import Shop
from tests.support.sample_business import Office, sample

AIM_MS = 500
# Time after which an address gets no further samples.
SECONDS_PER_ADDRESS = 10
ORDER, MONEY, STORE = r"[WT]\d{3}-\d{5}", r"£\d+,\d{3}", r"(?i)store-\d\d"
# Finance sums up the added books before it answers.
START_SECONDS = 3_600


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def prepare(program: Path, folder: Path, sales: int) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    with sample(program, folder):
        pass
    number, digest = fill(folder / "data/finance/books.sqlite", sales, date.today(), say)
    # The desk would read the whole journal for its own sums of sales.
    with closing(sqlite3.connect(folder / "data/desk/desk.sqlite")) as desk, desk:
        desk.execute("UPDATE sales_state SET last_number = ?, last_hash = ?", [number, digest])


def pages(office: Office) -> list[tuple[str, str]]:
    """Each address, with a pattern that its page must have."""
    def link(address: str, pattern: str) -> str:
        found = re.search(f'href="({pattern}[^"]*)"', office.send(address))
        expect(found, f"{address} has no link {pattern}")
        return html.unescape(found[1]) if found else ""

    today = date.today()
    month = f"{today.replace(day=1) - timedelta(1):%Y-%m}"
    quarter = today.replace(month=(today.month - 1) // 3 * 3 + 1, day=1) - timedelta(1)
    vat, bank = f"entity={ENTITY}&id=VAT-{quarter:%Y-%m}", link("/bank", "/bank/account")
    return [
        ("/overview", ""), ("/today", ""), ("/payables", ""), ("/receivables", ""), ("/journal/payouts", ""), ("/reports/stock-value", ""),
        (f"/reports/income-statement?from={today - timedelta(365):%Y-%m}&to={month}", MONEY), ("/reports/balance-sheet", MONEY),
        (f"/reports/tax?from={today - timedelta(365):%Y-%m}&to={month}", MONEY),
        ("/journal", ORDER), ("/journal?account=Income:Sales", ORDER), ("/journal?order=W100-00001", ORDER),
        (f"/journal?account=Assets:CardClearing:{STORES[0].capitalize()}", ORDER), ("/journal?account=Expenses:Marketing", ""),
        (f"/books/accounts?entity={ENTITY}&period={month}", MONEY), (f"/books?entity={ENTITY}&period={month}", MONEY),
        ("/bank", MONEY), (bank, STORE), (f"{bank}&view=matched", STORE),
        ("/vat", MONEY), (f"/vat/return?{vat}", MONEY),
        *((link(f"/vat/return?{vat}", f'/vat/entries[^"]*box={box}'), ORDER) for box in (1, 6)),
        (link(f"/vat/return?{vat}", '/vat/entries[^"]*country=US'), ORDER),
        ("/sites?site=warehouse", MONEY), ("/sites?site=warehouse&weeks=52", MONEY),
    ]


def times(office: Office, address: str, shows: str) -> list[float]:
    found: list[float] = []
    while len(found) <= MIN_SAMPLES or (len(found) <= SAMPLES and sum(found) < SECONDS_PER_ADDRESS * 1000):
        started = time.perf_counter()
        main = office.send(address).partition("<main")[2]
        found.append((time.perf_counter() - started) * 1000)
        expect(not re.search(INCOMPLETE, main) and re.search(shows, main), f"incomplete after {found[-1]:.0f} ms")
    return found[1:]


def wait_for_finance(shop: Shop) -> None:
    end = time.monotonic() + START_SECONDS
    while "Assets" not in shop.service("finance", "trial-balance", succeeds=None):
        expect(time.monotonic() < end, "finance does not start")
        time.sleep(1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path, help="stockmesh")
    parser.add_argument("folder", type=Path, help="keeps the business: about 5 kB for each sale")
    parser.add_argument("--sales", type=int, default=5_000_000, help="orders and till receipts of new books")
    parser.add_argument("--only", default="/", help="time only the addresses that begin with this")
    arguments = parser.parse_args()
    if not 100_000 <= arguments.sales <= 30_000_000:
        parser.error("give 100,000 to 30,000,000 sales")
    program, folder = arguments.program.resolve(), arguments.folder.resolve() / "shop"
    if not (filled := folder.with_name("filled")).exists():
        prepare(program, folder, arguments.sales)
        filled.touch()
    shop, started, faults = Shop(program, folder), time.monotonic(), 0
    with shop.up():
        wait_for_finance(shop)
        print(f"The start took {time.monotonic() - started:.0f} s.\n\n| address | p50, ms | p95, ms | samples | |\n|---|--:|--:|--:|---|")
        office = Office(shop)
        for address, shows in pages(office):
            if address.startswith(arguments.only):
                try:
                    found = times(office, address, shows)
                    row = f"{statistics.median(found):.0f} | {p95(found):.0f} | {len(found)} | {'slow' if p95(found) >= AIM_MS else ''}"
                except AssertionError as error:
                    faults, row = faults + 1, f"| | | FAILED: {str(error)[:80]}"
                print(f"| {address} | {row} |", flush=True)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())

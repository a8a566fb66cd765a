"""Times an import of many items, and a change of all of them, while orders go on.

    python3 -m tests.benchmarks.item_scale --program target/release/stockmesh-sim [--items 100000]

It starts the sample shop. An owner imports a file of products in ten variants, with prices and with opening stock of every tenth item, through the
pages and by plain HTTP. A second file then changes every name and weight. One client places five orders a second throughout, each for one unit.
Memory is the peak resident size of a process since its start. Processor time includes the orders. Both need Linux. The data is synthetic.
The run fails if an import has a problem, an order is refused, or the coordinator's items differ from the second file. Slowness fails nothing.
"""

import argparse
import html
import json
import math
import os
import re
import statistics
import sys
import tempfile
import threading
import time
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

from tests.support.launcher import Shop
from tests.support.office_staff import OWNER, Session, Stuck

VARIANTS = [(colour, size) for colour in ("Navy", "Grey") for size in ("XS", "S", "M", "L", "XL")]
ORDERED = "SCALE-ORDERED"
ORDER_INTERVAL, QUIET_SECONDS = 0.2, 10
PATIENCE_SECONDS = 3600


def variants(items: int) -> Iterator[tuple[int, str, str, str]]:
    """The number of its product, the colour, size and SKU of each item."""
    for n in range(items):
        colour, size = VARIANTS[n % len(VARIANTS)]
        yield n // len(VARIANTS), colour, size, f"BIG-{n:06}"


def first_file(items: int) -> str:
    rows = (
        f"ST{product},Top {product},Clothing > Group {product % 50},{colour},{size},{sku},200,19.95,8.00,{5 if sku.endswith('0') else 0}"
        for product, colour, size, sku in variants(items)
    )
    return "\n".join(["Style,Product name,Category,Colour,Size,SKU,Weight (g),Price,Cost,dc-1", *rows, ""])


def second_file(items: int) -> str:
    rows = (f"ST{product},Shirt {product},{colour},{size},{sku},210" for product, colour, size, sku in variants(items))
    return "\n".join(["Style,Product name,Colour,Size,SKU,Weight (g)", *rows, ""])


def sign_in(shop: Shop) -> Session:
    session = Session(shop.address.rstrip("/"))
    session.submit("/sign-in", {"name": OWNER, "password": shop.password})
    return session


def words(page: str) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", page.partition("<main")[2])).split())


def wait_for(session: Session, address: str, pattern: str) -> str:
    end = time.monotonic() + PATIENCE_SECONDS
    while True:
        status, page = session.request(address)
        if re.search(pattern, page):
            return page
        if status != 200 or time.monotonic() > end:
            raise Stuck(f"{address} answers {status}, and never says {pattern}: {words(page)[:1500]}")
        time.sleep(1)


def import_file(session: Session, text: str) -> tuple[float, float]:
    """Seconds until the preview, and from its acceptance until the end."""
    started = time.monotonic()
    parts = [('name="kind"', "products"), ('name="file"; filename="items.csv"', text)]
    body = "".join(f"--part\r\ncontent-disposition: form-data; {name}\r\n\r\n{value}\r\n" for name, value in parts) + "--part--\r\n"
    _, page = session.request("/items/import", body.encode(), "multipart/form-data; boundary=part")
    found = re.search(r"/imports/file\?id=[\w-]+", page)
    if not found:
        raise Stuck(f"the upload is refused: {words(page)[:1500]}")
    page = wait_for(session, found[0], "Update preview")
    if 'value="import"' not in page or "will be skipped" in page:
        raise Stuck(f"the preview is not clean: {words(page)[-1500:]}")
    previewed = time.monotonic()
    form = {"kind": "products", "currency": "GBP", "tax_included": "yes", "do": "import"}
    session.request(found[0], urllib.parse.urlencode(form).encode())
    page = wait_for(session, found[0], "Import finished|Import stopped|Waits for a second|Update preview")
    if "Import finished" not in page or "Not imported" in page:
        raise Stuck(f"the import has problems: {words(page)[:1500]}")
    return previewed - started, time.monotonic() - previewed


class Orders(threading.Thread):
    """Places orders, and keeps their milliseconds by phase."""

    def __init__(self, session: Session) -> None:
        super().__init__(daemon=True)
        self.session, self.phase = session, "before"
        self.times: dict[str, list[float]] = {}
        self.refusals: list[str] = []
        self.stopping = threading.Event()

    def run(self) -> None:
        number = 0
        while not self.stopping.wait(ORDER_INTERVAL):
            number += 1
            order = {
                "order_id": f"SCALE-{number}", "channel": "web", "currency_code": "GBP", "payment_terms": "prepaid",
                "ship_to": {"country_code": "GB", "postal_code": "LS1 1AA"},
                "lines": [{"line": 1, "stock_key": {"item": ORDERED}, "quantity": 1, "price": {"sales_minor": 1000}}],
            }
            body = json.dumps({"order": order, "customer": {"name": "J. Example", "email": "j@example.com"}}).encode()
            phase, started = self.phase, time.perf_counter()
            try:
                status, answer = self.session.request("/v1/orders", body, "application/json")
            except OSError as error:
                status, answer = 0, str(error)
            self.times.setdefault(phase, []).append((time.perf_counter() - started) * 1000)
            if not 200 <= status < 300:
                self.refusals.append(f"{phase}: {status} {answer}")


def peak_mb(shop: Shop, kind: str) -> int:
    """That of the largest process of a kind."""
    statuses = [Path(f"/proc/{process}/status").read_text() for process in shop.pids(kind)]
    return max(int(kb) for status in statuses for kb in re.findall(r"VmHWM:\s+(\d+)", status)) // 1024


def desk_cpu_seconds(shop: Shop) -> float:
    """Since its start. Unlike the clock, it hardly depends on the machine's other work."""
    fields = Path(f"/proc/{shop.pids('desk')[0]}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def check_items(session: Session, items: int) -> None:
    expected = {sku: (f"Shirt {product}, {colour}, {size}", 210) for product, colour, size, sku in variants(items)}
    found: dict[str, tuple[str, int]] = {}
    token = ""
    while True:
        status, answer = session.request(f"/v1/items?{urllib.parse.urlencode({'page_size': 1000, 'page_token': token})}")
        if status != 200:
            raise Stuck(f"the list of items answers {status}: {answer}")
        page = json.loads(answer)
        found |= {item["item"]: (item["description"], int(item["weight_grams"])) for item in page["items"]}
        if not (token := page.get("next_page_token", "")):
            break
    if wrong := [sku for sku, values in expected.items() if found.get(sku) != values]:
        raise Stuck(f"{len(wrong)} items differ at the coordinator, such as {wrong[0]}: {found.get(wrong[0])}")


def measure(shop: Shop, items: int) -> None:
    owner = sign_in(shop)
    import_file(owner, f"SKU,Product name,Weight (g),Price,Cost,dc-1\n{ORDERED},Ordered item,100,12.00,4.00,100000\n")
    orders = Orders(sign_in(shop))
    orders.start()
    print("| phase | preview s | import s | desk CPU s | desk MB | coordinator MB | orders | p50 ms | p95 ms | slowest ms |\n|---|" + "--:|" * 9)
    for phase, text in (("before", ""), (f"{items:,} new items", first_file(items)), (f"{items:,} changed items", second_file(items))):
        orders.phase, cpu_before = phase, desk_cpu_seconds(shop)
        if text:
            seconds = " | ".join(f"{part:.1f}" for part in import_file(owner, text))
        else:
            time.sleep(QUIET_SECONDS)
            seconds = " | "
        times = sorted(orders.times.get(phase, [])) or [math.nan]
        latency = f"{statistics.median(times):.0f} | {times[math.ceil(len(times) * 0.95) - 1]:.0f} | {times[-1]:.0f}"
        usage = f"{desk_cpu_seconds(shop) - cpu_before:.1f} | {peak_mb(shop, 'desk')} | {peak_mb(shop, 'coordinator')}"
        print(f"| {phase} | {seconds} | {usage} | {len(times)} | {latency} |", flush=True)
    orders.stopping.set()
    orders.join()
    check_items(owner, items)
    if orders.refusals:
        raise Stuck(f"{len(orders.refusals)} orders were refused, the first {orders.refusals[0]}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default="target/release/stockmesh-sim")
    parser.add_argument("--items", type=int, default=100_000)
    arguments = parser.parse_args()
    if not 10 <= arguments.items <= 100_000:
        parser.error("--items must be 10 to 100000")
    with tempfile.TemporaryDirectory(prefix="item-scale-") as temporary:
        shop = Shop.started(arguments.program, Path(temporary, "shop"))
        try:
            measure(shop, arguments.items)
        except Stuck as error:
            print(f"FAILED: {error}")
            return 1
        finally:
            shop.stop()
    print("The coordinator has every item as the second file says, and no order was refused.")
    return 0


if __name__ == "__main__":
    sys.exit(main())

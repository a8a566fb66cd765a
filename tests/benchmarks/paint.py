"""How soon the floor's pages are there on a slow handheld, and how much they weigh, with few and with thousands of open orders.

    python3 -m tests.benchmarks.paint --program target/release/stockmesh-sim [--orders 10000] [--slower 6]

Each page is opened five times with the processor slowed, without and with what the browser keeps. A page counts as there when its largest text is
painted: on the first page the scan field, in a job the plate. It needs chromium and chromedriver on PATH, like browser.py, and installs nothing.
"""

import argparse
import json
import shutil
import statistics
import sys
import tempfile
import time
from pathlib import Path

from tests.support.checks import until
from tests.support.handheld import ENTER, Hand
from tests.support.launcher import Shop

TIMES = 5
PAINT = """
return new Promise((resolve) => {
  new PerformanceObserver((list) => resolve(list.getEntries().at(-1).startTime)).observe({ type: 'largest-contentful-paint', buffered: true });
});
"""
WEIGHT = "return performance.getEntries().reduce((all, one) => all + (one.encodedBodySize ?? 0), 0)"


def opened(hand: Hand, path: str, kept: bool) -> tuple[float, float]:
    """Milliseconds until a page is there, and its kilobytes."""
    if not kept:
        hand.command("Network.clearBrowserCache")
    hand.command("Network.setBypassServiceWorker", bypass=not kept)
    hand.browser.go("about:blank")
    hand.browser.go(hand.base + path)
    time.sleep(0.5)  # scripts go on after the first text
    return hand.browser.run(PAINT), hand.browser.run(WEIGHT) / 1000


def measure(hand: Hand, orders: str, order: str) -> bool:
    right = True
    for name, path in (("first page", "/"), ("orders to pick", "/pick"), ("an order", f"/pick?order={order}")):
        found = {kept: [opened(hand, path, kept) for _ in range(TIMES)] for kept in (False, True)}
        new, kept = (statistics.median(ms for ms, _ in found[how]) for how in (False, True))
        weight = max(size for _, size in found[False])
        print(f"{orders:<14}{name:<16}{new:>6.0f} ms{kept:>6.0f} ms again{weight:>6.0f} kB", flush=True)
        right &= new < 1000 and kept < 500 and weight < 150
    return right


def place(shop: Shop, orders: int) -> None:
    """Orders for one item, one after the other."""
    shop.service("node", "receive", "--line", f"TEA-500={orders}@{orders}", "--currency", "GBP", "--reference", "many")
    lines = [{"item": "TEA-500", "quantity": 1, "sales_minor": 500, "taxes": [{"jurisdiction": "GB", "regime": "vat", "rate_ppm": 200_000}]}]
    one = {"currency_code": "GBP", "ship_to": {"country_code": "GB", "postal_code": "LS1"}, "lines": lines}
    file = shop.folder / "many.jsonl"
    file.write_text("\n".join(json.dumps({"order_id": f"MANY-{n}"} | one) for n in range(orders)))
    shop.service("coordinator", "order", "place-many", str(file))
    there = lambda: shop.service("node", "tasks", "--open", "--limit", str(2 * orders), "--output", "json").count("MANY-") >= orders
    if not until(there, 300):
        sys.exit("the store does not hear of its orders")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=shutil.which("stockmesh-sim") or "target/release/stockmesh-sim")
    parser.add_argument("--orders", type=int, default=10_000)
    parser.add_argument("--slower", type=float, default=6)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="stockmesh-paint-", ignore_cleanup_errors=True) as folder:
        shop = Shop.started(arguments.program, Path(folder) / "shop")
        try:
            place(shop, 5)
            hand = Hand(f"{folder}/profile", "http://{}:{}".format(*shop.floor))
            hand.home()
            badge, pin = shop.badges["alex"]
            hand.keys(badge + ENTER)
            hand.keys(pin + ENTER)
            if not hand.sees("Scan anything"):
                sys.exit(f"nobody can sign in: {hand.see('body')!r}")
            time.sleep(3)  # what it keeps for the time without Wi-Fi
            hand.command("Network.enable")
            hand.command("Emulation.setCPUThrottlingRate", rate=arguments.slower)
            right = measure(hand, "few orders", "MANY-1")
            place(shop, arguments.orders)
            right &= measure(hand, f"{arguments.orders} orders", "MANY-1")
            hand.end()
        finally:
            shop.stop()
    print("within the goals: 1 s, 0.5 s again, 150 kB" if right else "beyond the goals: 1 s, 0.5 s again, 150 kB")
    return 0 if right else 1


if __name__ == "__main__":
    sys.exit(main())

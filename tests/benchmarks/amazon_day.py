"""A day of Amazon's orders with a rush, beside a web shop and a till. Prints the units oversold, and the delays of orders.

A quarter of the orders come in one hour. In that hour all three channels go for the same few items, and Amazon's buyers take another item when theirs is
sold out. The web shop is the double of WooCommerce, whose plugin reserves at checkout. The till asks its node before each sale.
Amazon's time runs `--speed` times as fast as the network's, so the network's own delays weigh that much more than they would.
The exit status is 1 if an order is lost, a unit is promised twice, or an item that was scarce from the start is oversold.
"""

import collections
import contextlib
import copy
import random
import statistics
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from tests.doubles.amazon_seller import DAY, SoldOut, seconds
from tests.scenarios.shops.amazon_world import PREFIX, SHOP, World, options, running
from tests.scenarios.shops.medusa import WRONG, check
from tests.support.office_staff import Stuck
from tests.scenarios.shops.shopify_world import wait
from tests.doubles.woocommerce_double import KEY, Double
from tests.scenarios.shops.woocommerce_world import Customer, Shop

SCARCE, ABOVE_THRESHOLD = 10, 40
DEALS = {f"DEAL-{number}": SCARCE for number in range(8)} | {f"OFFER-{number}": ABOVE_THRESHOLD for number in range(2)}
STAPLES = [f"STAPLE-{number}" for number in range(20)]
# In Amazon's seconds.
RUSH_BEGINS, RUSH_LASTS = DAY // 2, 3600
WEB = "woo"


def open_web_shop(world: World, items: list[str]) -> Shop:
    shop, desk = Shop(Double().url, KEY), copy.copy(world)
    desk.name = WEB
    shop.add(items)
    shop("PUT", "settings/tax/woocommerce_prices_include_tax", value="yes")
    stored = desk.connection("ConnectShop", platform="woocommerce", address=shop.url, key=KEY[0], secret=KEY[1])
    desk.connection("UpdateShopifySettings", revision=stored["revision"], settings=stored["settings"] | {"channel": WEB, "reserves_at_checkout": True})
    wait("the web shop's preview is ready", lambda: desk.connection()["preview_ready"])
    desk.start()
    wait("the web shop shows all items", lambda: all(shop.shown(item) for item in items))
    return shop


def trade(world: World, shop: Shop, orders: int, seed: int) -> dict[str, list[str]]:
    """Returns the items that each channel sold."""
    begun, speed = time.monotonic(), world.amazon.speed

    def at_amazon(item: str) -> None:
        try:
            world.amazon.buy({item: 1})
        except SoldOut:
            item = random.choice(STAPLES)
            world.amazon.buy({item: 1})
        sold["Amazon"].append(item)

    def on_the_web(item: str) -> None:
        with contextlib.suppress(Stuck):
            Customer(shop, {item: 1}).pay()
            sold["the web shop"].append(item)

    def at_the_till(item: str) -> None:
        with contextlib.suppress(RuntimeError):
            world.network.at("store-1", "counter", "sell", "--line", f"{item}=1@9.99", "--currency", "GBP", "--recall")
            sold["the till"].append(item)

    def customers(buy: Callable[[str], None], count: int) -> None:
        chance = random.Random(f"{seed} {buy.__name__}")
        arrivals = [(chance.uniform(0, DAY), chance.choice(STAPLES)) for _ in range(count - count // 4)]
        arrivals += [(RUSH_BEGINS + chance.uniform(0, RUSH_LASTS), chance.choices(list(DEALS), list(DEALS.values()))[0]) for _ in range(count // 4)]
        for moment, item in sorted(arrivals):
            time.sleep(max(0, begun + moment / speed - time.monotonic()))
            buy(item)

    sold = collections.defaultdict[str, list[str]](list)
    with ThreadPoolExecutor() as pool:
        list(pool.map(customers, (at_amazon, on_the_web, at_the_till), (orders, orders // 8, orders // 16)))
    return sold


def report(world: World, sold: dict[str, list[str]], threshold: int) -> None:
    def missing() -> set[str]:
        return set(orders) - {key for key, row in world.network.orders(SHOP).items() if row["state"] == "taken"}

    amazon, orders = world.amazon, world.amazon.orders
    print("      sold: " + ", ".join(f"{channel} {len(items)}" for channel, items in sold.items()))
    wait("orders that the network lacks", missing, set())
    stories = {key: world.get(f"orders/{PREFIX}{key}") for key in orders}
    units = collections.Counter(item for items in sold.values() for item in items)
    for size in (SCARCE, ABOVE_THRESHOLD):
        items = [item for item in DEALS if DEALS[item] == size]
        oversold = sum(max(0, units[item] - size) for item in items)
        counts = ", ".join(f"{channel} {sum(item in items for item in bought)}" for channel, bought in sold.items())
        print(f"      {len(items)} items of {size} units: {counts}; oversold {oversold}")
        unserved = sum(not story["lines"][0]["promised"] for story in stories.values() if story["lines"][0]["item"] in items)
        check(unserved == oversold, f"Amazon's orders without a unit ({unserved}) are as many as the units oversold")
        if size <= threshold:
            check(not oversold, "no scarce item was oversold")
    listed = [(amazon.first_sent[key] - seconds(orders[key]["createdTime"])) * amazon.speed / 60 for key in orders]
    placed = [min(event["time_ms"] for event in stories[key]["events"]) / 1000 - amazon.first_sent[key] for key in orders]
    print(f"      from the sale until the desk has read it, in Amazon's minutes: median {statistics.median(listed):.1f}, longest {max(listed):.1f}")
    print(f"      from then until the network has it, in real seconds: median {statistics.median(placed):.1f}, longest {max(placed):.1f}")
    print(f"      calls: {dict(collections.Counter(call.operation for call in amazon.calls))}; refused for their rate: {amazon.throttled()}")
    check(not amazon.mistakes, f"the double got only valid requests {amazon.mistakes[:5] or ''}")


def main() -> int:
    parser = options(__doc__)
    parser.add_argument("--orders", type=int, default=2000, help="at Amazon; the web shop has an eighth as many customers, and the till a sixteenth")
    parser.add_argument("--threshold", type=int, default=SCARCE, help="of set-aside")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    stock = DEALS | dict.fromkeys(STAPLES, arguments.orders)
    with running(arguments) as world:
        world.create_items(*stock)
        for node in ("dc-1", "store-1"):
            world.receive(node, {item: units // 2 for item, units in stock.items()})
        for item in stock:
            world.amazon.add(item)
        shop = open_web_shop(world, list(stock))
        world.connect()
        world.preview(set_aside=world.connection()["settings"]["set_aside"] | {"threshold": arguments.threshold})
        world.start()
        wait("Amazon shows all items", lambda: all(world.shown(item) for item in stock))
        sold = trade(world, shop, arguments.orders, arguments.seed)
        report(world, sold, arguments.threshold)
    return 1 if WRONG else 0


if __name__ == "__main__":
    sys.exit(main())

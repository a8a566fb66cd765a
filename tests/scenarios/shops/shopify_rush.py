"""A rush on scarce stock by the Shopify double, a real Medusa and a till, while the desk is killed at random. Prints what was oversold.

The rush runs with set-aside, and then without. All three channels go for one item at a time, until it is sold out in each. The exit status is 1 if an
order is lost, units stay unsold, a unit is promised twice, or an item that was scarce from the start is oversold despite set-aside.
The till asks its node before each sale. Medusa needs PostgreSQL, as in medusa.py.
"""

import collections
import contextlib
import random
import sys
import time
from concurrent import futures
from dataclasses import dataclass
from pathlib import Path

from tests import ROOT
from tests.scenarios.shops.medusa import WRONG, Database, Medusa, check
from tests.support.office_staff import Stuck
from tests.scenarios.shops.shopify_world import LOCATIONS, SHOP, World, options, retry, running, wait

THRESHOLD = 10
SCARCE, PLENTY = 10, 24
# Units that store-1 keeps from online channels.
WALK_IN = 2
CUSTOMERS = ["Shopify", "Medusa", "Medusa", "till"]
CHANNELS = list(dict.fromkeys(CUSTOMERS))
ITEM_SECONDS = 180


@dataclass
class Sale:
    channel: str
    order: str
    desk_was_down: bool


class Rush:
    def __init__(self, world: World, medusa: Medusa, seed: int, pause: float) -> None:
        self.world, self.medusa, self.random, self.pause = world, medusa, random.Random(seed), pause
        self.is_down, self.kills, self.down_seconds = False, 0, 0.0
        self.carts: list[str | None] = []

    def fill_cart(self, item: str) -> str | None:
        outcome, cart = self.medusa.check_out({item: 1}, 0, "pp_system_default", [], pays=False)
        return cart if outcome == "ready" else None

    def buy(self, channel: str, item: str) -> str | None:
        """The order's id in its channel, or None after a refusal."""
        if channel == "Medusa":
            cart = self.carts.pop() or self.fill_cart(item)
            order: str | None = self.medusa.pay(cart)[1].get("order", {}).get("id") if cart else None
            self.carts.append(None if order else cart)
            return order
        try:
            if channel == "Shopify":
                return str(self.world.shop("buy", units={item: 1})["id"])
            return self.world.network.at("store-1", "counter", "sell", "--line", f"{item}=1@9.00", "--currency", "GBP", "--recall")
        except (Stuck, RuntimeError):
            return None

    def sell_out(self, items: dict[str, int]) -> dict[str, list[Sale]]:
        sales: dict[str, list[Sale]] = {item: [] for item in items}

        def customer(channel: str, item: str) -> None:
            end = time.monotonic() + ITEM_SECONDS
            while time.monotonic() < end:
                time.sleep(self.random.uniform(0, 1 if channel == "Medusa" else self.pause))
                if order := self.buy(channel, item):
                    sales[item].append(Sale(channel, order, self.is_down))
                elif len(sales[item]) >= items[item]:
                    return

        with futures.ThreadPoolExecutor(len(CUSTOMERS)) as pool:
            for item in items:
                # Medusa is the slowest channel, so its customers begin at the last click.
                self.carts = [self.fill_cart(item) for _ in range(CUSTOMERS.count("Medusa"))]
                customers = [pool.submit(customer, channel, item) for channel in CUSTOMERS]
                while futures.wait(customers, self.random.uniform(1, 15)).not_done:
                    self.kill_desk()
                for one in customers:
                    one.result()
                print(f"      {item}: {items[item]} units, sold {dict(collections.Counter(sale.channel for sale in sales[item]))}", flush=True)
        return sales

    def kill_desk(self) -> None:
        self.is_down, begun = True, time.monotonic()
        self.world.network.kill()
        time.sleep(self.random.uniform(0, 4))
        self.world.network.start()
        self.is_down = False
        self.kills += 1
        self.down_seconds += time.monotonic() - begun

    def unserved(self, sales: list[Sale]) -> list[Sale]:
        """Online sales without a unit. Fails while the network lacks an order."""
        rows = self.world.network.orders(SHOP) | self.world.network.orders("web")
        online = [sale for sale in sales if sale.channel != "till"]
        if missing := [(sale, rows.get(sale.order)) for sale in online if rows.get(sale.order, {}).get("state") != "taken"]:
            raise Stuck(f"orders are missing: {missing}")
        return [sale for sale in online if not self.world.get(f"orders/{rows[sale.order]['order_id']}")["lines"][0]["promised"]]

    def run(self, items: dict[str, int], threshold: int) -> None:
        world = self.world
        world.preview(locations=LOCATIONS[:1], set_aside=world.connection()["settings"]["set_aside"] | {"threshold": threshold})
        world.start()
        for node in ("dc-1", "store-1"):
            world.receive(node, {item: units // 2 for item, units in items.items()})
        for item, units in items.items():
            shown = (units - WALK_IN) // (2 if units <= threshold else 1)
            wait(f"{item} in both shops", lambda: (world.shop.shown(item), self.medusa.stock(item)), (shown, shown))
        begun = time.monotonic()
        sales = self.sell_out(items)
        print(f"\nset-aside {'on' if threshold else 'off'}: {time.monotonic() - begun:.0f} s, {self.kills} kills, desk down for {self.down_seconds:.0f} s")
        check({sale.channel for sold in sales.values() for sale in sold} == set(CHANNELS), "every channel sold something")
        for units in (SCARCE, PLENTY):
            self.report({item: sold for item, sold in sales.items() if items[item] == units}, units, threshold)

    def report(self, sales: dict[str, list[Sale]], units: int, threshold: int) -> None:
        for item, sold in sales.items():
            # Fewer would mean that a unit was promised twice, and more that one is stuck.
            wait(f"orders of {item} without a unit", lambda: len(self.unserved(sold)), max(0, len(sold) - units))
        everything = [sale for sold in sales.values() for sale in sold]
        oversold: list[Sale] = retry(lambda: self.unserved(everything))
        counts = ", ".join(f"{channel} {sum(sale.channel == channel for sale in everything)}" for channel in CHANNELS)
        print(f"      {len(sales)} items of {units} units: {counts}; oversold {len(oversold)}")
        level = "set-aside units" if units <= threshold else "a level from above the threshold" if threshold else "a level that nothing backed"
        for (channel, was_down), count in collections.Counter((sale.channel, sale.desk_was_down) for sale in oversold).items():
            print(f"        {count} by {channel} from {level}, while the desk was {'down' if was_down else 'up, but behind'}")
        check(all(len(sold) >= units for sold in sales.values()), "every unit was sold")
        check(all(sale.channel == "Shopify" for sale in oversold), "every order of Medusa has its unit")
        if units <= threshold:
            check(not oversold, "no scarce item was oversold")


def main() -> int:
    parser = options(__doc__)
    parser.add_argument("--shop", type=Path, default=ROOT / "target/medusa", help="folder of the installed Medusa, kept")
    parser.add_argument("--items", type=int, default=4, help="scarce items of each rush; half as many again start above the threshold")
    parser.add_argument("--pause", type=float, default=3, help="most seconds between sales of Shopify or the till: raise it if Medusa sells nothing")
    arguments = parser.parse_args()
    sizes = [SCARCE] * arguments.items + [PLENTY] * (arguments.items // 2)
    rounds = {threshold: {f"RUSH-{threshold}-{number}": units for number, units in enumerate(sizes)} for threshold in (THRESHOLD, 0)}
    skus = [item for items in rounds.values() for item in items]
    with running(arguments) as world, contextlib.ExitStack() as cleanup:
        world.create_items(*skus)
        world.shop("add", variants=[{"sku": sku, "pence": 900} for sku in skus])
        world.shop("set", latencyMs=150)
        database = Database(world.network.folder.parent / "database")
        cleanup.callback(database.stop)
        medusa = Medusa(arguments.shop.absolute(), database.url, world.network.pages, world.network.key, skus)
        cleanup.callback(medusa.stop)
        world.network.connect(medusa.address, medusa.made["secret"])
        world.connection("ConnectShopify", **world.shop.credentials)
        for threshold, items in rounds.items():
            try:
                Rush(world, medusa, arguments.seed, arguments.pause).run(items, threshold)
            except Stuck as error:
                check(False, str(error))
        status = world.shop("status")
        check(not status["mistakes"], f"the double got only valid requests: {status}")
    return 1 if WRONG else 0


if __name__ == "__main__":
    sys.exit(main())

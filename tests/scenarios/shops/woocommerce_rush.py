"""A rush on a real WooCommerce shop while a till sells the same item, with the plugin and without. Prints what was oversold.

Customers fill their carts and pay at the same moment, again and again until the item is sold out. The till asks its node before each sale.
The exit status is 1 if an order is lost, units stay unsold, a unit is promised twice, or one is oversold despite the plugin.
"""

import contextlib
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from tests.scenarios.shops.medusa import WRONG, check
from tests.support.office_staff import Stuck
from tests.scenarios.shops.shopify_world import retry, wait
from tests.scenarios.shops.woocommerce_world import SHOP, Customer, Order, World, options, running

RUSH_SECONDS = 600
# Name, whether the plugin reserves, and the threshold of set-aside.
ROUNDS = [("PLUGIN", True, 10), ("SET-ASIDE-10", False, 10), ("SET-ASIDE-ALL", False, 1_000)]


def rush(world: World, item: str, units: int, customers: int) -> int:
    """Returns the units that were oversold."""
    orders: list[Order] = []
    receipts: list[str] = []
    together, end = threading.Barrier(customers + 1, timeout=RUSH_SECONDS), time.monotonic() + RUSH_SECONDS

    def sell_online(cart: Customer | None) -> None:
        orders.append(Order(world, (cart or Customer(world.shop, {item: 1})).pay()))

    def sell_at_till(_: object) -> None:
        receipts.append(world.network.at("store-1", "counter", "sell", "--line", f"{item}=1@9.99", "--currency", "GBP", "--recall"))

    def buy(is_till: bool) -> None:
        cart = None
        with contextlib.suppress(Stuck):
            cart = None if is_till else Customer(world.shop, {item: 1})
        together.wait()
        while time.monotonic() < end:
            try:
                (sell_at_till if is_till else sell_online)(cart)
                # A cashier needs a moment for the next customer.
                time.sleep(2 * is_till)
            except (Stuck, RuntimeError):
                if len(orders) + len(receipts) >= units:
                    return
                time.sleep(1 if is_till else customers / 4)
            cart = None

    def unserved() -> int:
        return sum(not order.story()["lines"][0]["promised"] for order in orders)

    begun = time.monotonic()
    with ThreadPoolExecutor(customers + 1) as pool:
        list(pool.map(buy, [True] + [False] * customers))
    sold, seconds = len(orders) + len(receipts), time.monotonic() - begun
    print(f"      {item}: {units} units; the shop sold {len(orders)} and the till {len(receipts)} in {seconds:.0f} s; oversold {max(0, sold - units)}")
    check(sold >= units and bool(orders) and bool(receipts), "every unit was sold, and both channels sold some")
    # Fewer would mean that a unit was promised twice, and more that one is stuck.
    wait("orders without a unit", unserved, max(0, sold - units))
    paid = {one["id"] for one in world.shop.all("orders?status=processing") if one["line_items"][0]["sku"] == item}
    check(paid == {int(order.id) for order in orders}, "no refused customer has paid")
    wait("the shop shows none", lambda: world.shop.shown(item) <= 0)
    return sold - units


def main() -> int:
    parser = options(__doc__)
    parser.add_argument("rounds", nargs="*", help=", ".join(name for name, *_ in ROUNDS))
    parser.add_argument("--customers", type=int, default=64)
    parser.add_argument("--units", type=int, default=100, help="half at the warehouse, and half in the store")
    arguments = parser.parse_args()
    if not arguments.shop:
        parser.error("the rush needs a real shop: --shop")
    rounds = [one for one in ROUNDS if one[0] in (arguments.rounds or one)]
    with running(arguments) as world:
        items = [name for name, *_ in rounds]
        world.create_items(*items)
        world.shop.add(items)
        world.connect(world.shop.key)
        for item, reserves, threshold in rounds:
            for node, units in (("dc-1", arguments.units // 2), ("store-1", -(-arguments.units // 2))):
                world.receive(node, {item: units})
            retry(lambda: world.preview(reserves_at_checkout=reserves, set_aside=world.connection()["settings"]["set_aside"] | {"threshold": threshold}))
            world.start()
            wait("the shop shows the item", lambda: world.shop.shown(item) >= arguments.units // 2 - 1)
            try:
                oversold = rush(world, item, arguments.units, arguments.customers)
                if reserves:
                    check(oversold == 0, "nothing was oversold with the plugin")
            except Stuck as error:
                check(False, f"{error}; problems: {[row['trouble'] for row in world.network.orders(SHOP).values() if row['trouble']]}")
    return 1 if WRONG else 0


if __name__ == "__main__":
    sys.exit(main())

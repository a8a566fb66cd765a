"""Connects a real network to the Shopify double, runs each flow in and out, and compares stock and books with the shop.

    python3 -m tests.scenarios.shops.shopify                        # all scenarios
    python3 -m tests.scenarios.shops.shopify pickup shop_refunds    # only these, between `connect` and `agreement`
    python3 -m tests.scenarios.shops.shopify --keep                 # leaves a network and an unconnected shop running, to try by hand

The double throttles calls, and drops, repeats and reorders webhooks throughout. Everything listens on this machine only.
"""

import collections
import contextlib
import re
import signal
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from tests.scenarios.shops import shopify_orders
from tests.scenarios.shops.medusa import set_price
from tests.scenarios.shops.shopify_orders import BOWL, CUP, DELIVERY, PARTS, Order
from tests.scenarios.shops.shopify_world import PREFIX, SHOP, STORE, WAREHOUSE, World, attempt, expect, options, play, retry, running, wait
from tests.support.checks import WRONG, verdict
from tests.support.office_staff import Stuck

BARCODE = "5012345678900"
# Units at dc-1.
STOCK = {"CUP": 200, "BOWL": 50, "VASE": 30, "JUG": 40, "TRAY": 15, "CLOCK": 4, "MIRROR": 4} | dict.fromkeys(PARTS, 20)
SAMPLE_PRICES = {"MUG-BLUE": 850, "TOWEL": 720, "TEAPOT": 2160}
# More than a page of variants that the network does not know.
POSTERS = [f"POSTER-{number:03}" for number in range(105)]
# The shop's level of every variant before the start.
OLD_LEVEL = 7


def fill(world: World) -> None:
    by_sku = [item for item in STOCK if item != "VASE"]
    world.create_items(*by_sku, "PREORDER")
    world.create_items("VASE", attributes={"scan_codes": [{"code": BARCODE}]})
    world.receive("dc-1", STOCK)
    prices = dict.fromkeys(POSTERS + by_sku, CUP) | {"BOWL": BOWL} | SAMPLE_PRICES
    world.shop("add", variants=[{"sku": sku, "pence": pence, "available": OLD_LEVEL} for sku, pence in prices.items()])
    world.shop("add", variants=[{"sku": "old-vase", "barcode": BARCODE, "pence": CUP}, {"sku": "GIFT", "pence": 2000, "giftCard": True}])
    world.shop("add", variants=[{"sku": "PREORDER", "pence": CUP, "oversells": True}])
    wait("the stock is offered", lambda: {item: world.free(item) for item in STOCK}, STOCK)


@contextlib.contextmanager
def shop_with(world: World, **settings: object) -> Iterator[None]:
    before = world.shop("set")
    world.shop("set", **settings)
    try:
        yield
    finally:
        world.shop("set", **{name: before[name] for name in settings})


@contextlib.contextmanager
def desk_down(world: World) -> Iterator[None]:
    world.network.kill()
    try:
        yield
    finally:
        world.network.start()


def is_refused(action: Callable[[], object]) -> bool:
    try:
        action()
    except Stuck:
        return True
    return False


def connect(world: World) -> None:
    def listed(view: str) -> Any:
        return world.call("ShopifyService/ListShopifyProducts", name=SHOP, view=view, page_size=1000)["products"]

    def blockers() -> str:
        return " ".join(finding["text"] for finding in world.connection()["findings"] if finding["blocks"])

    shop = world.shop
    expect("a wrong secret is refused", is_refused(lambda: world.connection("ConnectShopify", **shop.credentials | {"client_secret": "wrong"})), True)
    with shop_with(world, scopes=[scope for scope in shop("set")["scopes"] if scope != "write_inventory"]):
        world.connection("ConnectShopify", **shop.credentials)
        wait("the check names the missing scope", lambda: "write_inventory" in blockers())
    with shop_with(world, isForeignApp=True):
        world.connection("CheckShopifyShop")
        wait("the check names the app's organisation", lambda: "another organisation" in blockers())
    shop("add", variants=[{"sku": "SAMPLE", "pence": CUP, "available": 1}])
    # Only an order that is listed can show that its fields are withheld.
    with shop_with(world, indexLagMs=0):
        earlier = shop("buy", units={"SAMPLE": 1}, test=True)["number"]
    for level, denied in enumerate(["Order object", "email field"]):
        with shop_with(world, customerData=level):
            world.connection("CheckShopifyShop")
            wait("the check says where to turn on customer data", lambda: re.search(f"Access requests.*{denied}", found := blockers()) is not None or found)
            expect("the start is refused", is_refused(lambda: world.connection("StartShopifyShop", revision=world.connection()["revision"])), True)
    world.connection("CheckShopifyShop")
    wait("findings with all rights", lambda: (blockers(), world.connection()["checked_order"]), ("", earlier))
    world.preview()
    matches = dict.fromkeys([*STOCK, *SAMPLE_PRICES, "PREORDER"], "sku") | {"VASE": "barcode"}
    wait("matches", lambda: {row["item"]: row["kind"] for row in listed("matched")}, matches)
    expect("leftovers of the shop", {row["sku"] for row in listed("shop_only")}, {*POSTERS, "GIFT", "SAMPLE"})
    expect("the lamp is a leftover of ours", "LAMP" in [row["item"] for row in listed("ours_only")], True)
    changes = {(row["item"], row["location"]): (row["before"], row["after"]) for row in listed("changes")}
    expect("preview", changes["CUP", WAREHOUSE], (str(OLD_LEVEL), str(STOCK["CUP"])))
    expect("writes before the start", shop("writes"), [])
    expect("units set aside before the start", world.set_aside("CLOCK"), 0)
    world.start()

    def unlike_preview() -> object:
        levels = {one["sku"].replace("old-vase", "VASE"): one["available"] for one in shop("variants")}
        return {(item, place): (after, levels[item]) for (item, place), (_, after) in changes.items() if levels[item].get(place, 0) != int(after)}

    wait("levels that differ from the preview", unlike_preview, {})
    expect("the store has a level of its own", ("TOWEL", STORE) in changes, True)


def reserve(world: World, item: str, units: int) -> None:
    """A cart of another channel."""
    lines = [{"line": 1, "stock_key": {"item": item}, "quantity": units}]
    cart = {"reservation_id": f"cart-{item}", "channel": "web", "ship_to": {"country_code": "GB"}, "lines": lines}
    world.call("reservations", reservation=cart, hold_seconds=3600)


def scarce_stock(world: World) -> None:
    def clocks() -> tuple[int, int, int]:
        return world.shop.shown("CLOCK"), world.set_aside("CLOCK"), world.free("CLOCK")

    wait("clocks shown, set aside and free", clocks, (2, 2, 2))
    reserve(world, "CLOCK", 2)
    wait("clocks after another channel took two", clocks, (1, 1, 1))
    for left in (1, 0):
        # An order counts twice during its import, so the level may dip.
        order = retry(lambda: Order(world, {"CLOCK": 1}))
        wait("the order has its unit", lambda: order.story()["lines"][0]["promised"], 1)
        wait("clocks after a sale", clocks, (left, left, 0))


def flash_sale(world: World) -> None:
    """Another channel takes everything. The level must fall although a sale comes before every write."""
    world.shop("race", sku="TRAY", times=STOCK["TRAY"])
    reserve(world, "TRAY", STOCK["TRAY"])
    wait("trays are off sale", lambda: world.shop.shown("TRAY") <= 0)
    world.shop("race", sku="TRAY", times=0)
    oversold = world.shop("variants", sku="TRAY")[0]["committed"]
    world.receive("dc-1", {"TRAY": 30})
    expect(f"at most three writes were needed, not {oversold}", oversold <= 3, True)


def products(world: World) -> None:
    def prices(sku: str) -> list[str]:
        return [variant["price"] for variant in world.shop("variants", sku=sku)]

    expect("the shop's own price", prices("MUG-BLUE"), ["8.50"])
    world.preview(send_products=True)
    expect("products sent by the preview", prices("KETTLE-STEEL"), [])
    world.shop("set", loseAnswers=["productSet"])
    world.start()
    wait("the price of a matched variant", lambda: prices("MUG-BLUE"), ["9.00"])
    for sku, price in {"HOODIE-BLUE-L": "42.00", "KETTLE-STEEL": "34.80", "TEA-500": "6.00"}.items():
        wait(f"the new product {sku}", lambda: prices(sku), [price])
    set_price(world.owner, "KETTLE-STEEL", 3299)
    wait("a changed price", lambda: prices("KETTLE-STEEL"), ["32.99"])
    wait("the stock of a new product", lambda: world.shop.shown("KETTLE-STEEL"), world.free("KETTLE-STEEL"))
    expect("its order's total", Order(world, {"KETTLE-STEEL": 1}).taken().story()["total_minor"], 3299 + DELIVERY)
    expect("SKUs created twice", [sku for sku, count in collections.Counter(one["sku"] for one in world.shop("variants")).items() if count > 1], [])


def compare_and_set(world: World) -> None:
    """A sale slips in between the desk's read and its write, and the answer to the next write is lost."""
    shop, units = world.shop, STOCK["JUG"] + 10 - 3
    shop("race", sku="JUG", quantity=3)
    shop("set", loseAnswers=["inventorySetQuantities"])
    world.receive("dc-1", {"JUG": 10})
    wait("jugs shown and free", lambda: (shop.shown("JUG"), world.free("JUG")), (units, units))
    expect("the most jugs ever shown", shop("variants", sku="JUG")[0]["peak"], units)
    with shop_with(world, dropShare=0):
        shop("count", sku="JUG", available=500)
    wait("jugs after a change by hand", lambda: shop.shown("JUG"), units)


def sale_while_desk_is_down(world: World) -> None:
    """Another channel orders all units, and then the shop sells the two that it shows."""
    wait("mirrors shown", lambda: world.shop.shown("MIRROR"), 2)
    with desk_down(world):
        rival = ["--id", "RIVAL-1", "--line", "MIRROR=4@9.00/each", "--currency", "GBP", "--country", "GB", "--shortage", "backorder"]
        world.network.shop.service("coordinator", "order", "place", *rival)
        # An order takes over only one set-aside unit: its second would go to the older backorder.
        orders = [Order(world, {"MIRROR": 1}) for _ in range(2)]
    wait("units of the shop's orders", lambda: [order.story()["lines"][0]["promised"] for order in orders], [1, 1])
    expect("units that the other order waits for", world.get("orders/RIVAL-1")["lines"][0]["waiting"], 2)


def outage(world: World) -> None:
    """No webhook arrives, the desk is killed, its token ends, the bucket is empty and the shop is down."""
    shop = world.shop
    with shop_with(world, dropShare=1):
        earlier = Order(world, {"CUP": 2}).taken()
        with desk_down(world):
            earlier.staff("cancel")
            edited = Order(world, {"CUP": 3})
            edited.staff("refund", units={"CUP": 1}, restock="CANCEL")
        edited.has_units(CUP=2)
        earlier.books(0, 2 * CUP + DELIVERY)
        before = shop("status")
        shop("expire")
        shop("drain")
        wait("a call is throttled", lambda: shop("status")["throttled"] > before["throttled"])
        with shop_with(world, down=True):
            wait("the desk reports the outage", lambda: bool(world.call("ShopService/ListShops")["shops"][0]["trouble"]))
            late = Order(world, {"BOWL": 1})
        late.has_units(BOWL=1)
        expect("a new token was fetched", shop("status")["tokens"] > before["tokens"], True)


def withheld_orders(world: World) -> None:
    with shop_with(world, customerData=0):
        wait("an exception says that no order arrives", lambda: "its orders don't arrive" in str(world.get("exceptions?page_size=1000")))
        order = Order(world, {"CUP": 1})
    order.taken()


def new_secret(world: World) -> None:
    """Shopify signs with the old secret until it is revoked."""
    order, old = Order(world, {"CUP": 1}).taken(), world.shop.credentials["client_secret"]
    world.shop("rotate", secret="second-secret")
    world.shop.credentials["client_secret"] = "second-secret"
    world.connection("ReplaceShopifyCredentials", client_id=world.shop.credentials["client_id"], client_secret="second-secret")
    answers = [order.staff("erase", topic="shop/update", secret=secret)["status"] for secret in (old, "second-secret", "third-secret")]
    expect("answers to the old, the new and another secret", answers, [200, 200, 401])


def retired_version(world: World) -> None:
    with shop_with(world, servedVersion="2099-01"):
        wait("an exception names the version", lambda: "2099-01" in str(world.get("exceptions?page_size=1000")))


def agreement(world: World) -> None:
    """Stock and money agree, and reading every order again changes nothing on either side."""
    shop = world.shop

    def stock_differences() -> object:
        shown = {item: shop.shown(item.replace("VASE", "old-vase")) for item in STOCK | SAMPLE_PRICES}
        ours = {item: world.set_aside(item) if item in ("CLOCK", "MIRROR") else world.free(item) for item in shown}
        return {item: (shown[item], ours[item]) for item in shown if shown[item] != ours[item]}

    def order_writes() -> list[Any]:
        return [write for write in shop("writes") if write["order"]]

    wait("items whose stock differs in shop and network", stock_differences, {})
    orders, writes, reads = [one for one in shop("orders") if not one["test"]], order_writes(), shop("status")["calls"].get("Order", 0)
    with shop_with(world, dropShare=0):
        shop("touch")
    wait("every order is read again", lambda: shop("status")["calls"].get("Order", 0) >= reads + len(orders))
    wait("webhooks on their way", lambda: shop("status")["webhooks"]["pending"], 0)
    for order in orders:
        def kept() -> Any:
            accounts = [world.call("BillingService/GetOrderAccount", order_id=PREFIX + one)["account"] for one in [order["number"], *order["exchanges"]]]
            return sum(account["received_minor"] - account["refunded_minor"] for account in accounts)

        wait(f"money of order {order['number']} in the books", kept, order["paid"] - order["extras"])
    wait("orders with problems", lambda: problems(world), [])
    expect("echoes", order_writes()[len(writes):], [])
    expect("writes to each level of an item that never moved", shop("variants", sku="TEAPOT")[0]["writes"], [1, 1])
    expect("levels of unmatched variants", {one["available"][WAREHOUSE] for one in shop("variants") if one["sku"] in POSTERS}, {OLD_LEVEL})
    sets = [entry for write in shop("writes") if write["name"] == "inventorySetQuantities" for entry in write["args"]["input"]["quantities"]]
    expect("levels set without comparing", [entry for entry in sets if entry["quantity"] and entry["changeFromQuantity"] is None], [])
    expect("facts in suspense", world.call("LedgerService/ListSuspense")["items"], [])
    wait("differences in the books", lambda: world.call("LedgerService/GetDifferences")["differences"], [])
    expect("webhooks that the desk rejected", shop("status")["webhooks"]["rejected"], 0)
    expect("invalid requests", shop("status")["mistakes"], [])


def unpaid_goods(world: World) -> None:
    """Goods that would ship unpaid are reported. This runs after `agreement`, because it leaves them so."""
    refunded, amended = Order(world, {"CUP": 1}), Order(world, {"CUP": 1})
    refunded.taken().staff("refund", pence=CUP + DELIVERY)
    line = {"line": 2, "stock_key": {"item": "BOWL"}, "quantity": 1, "price": {"sales_minor": 1234}}
    world.call(f"orders/{amended.taken().number}/amend", add=[line])
    wait("the full refund is a problem", lambda: "refunded the whole payment" in refunded.row()["trouble"])
    wait("an exception asks for the added line's price with VAT", lambda: "14.81 GBP" in str(world.get("exceptions?page_size=1000")))


def disconnect(world: World) -> None:
    world.receive("dc-1", {"CLOCK": 2})
    wait("clocks are set aside", lambda: world.set_aside("CLOCK") > 0)
    world.connection("DisconnectShopifyShop")
    wait("state", lambda: world.connection()["state"], "disconnected")
    expect("subscriptions", world.shop("status")["topics"], [])
    wait("clocks set aside and shown", lambda: (world.set_aside("CLOCK"), world.shop.shown("CLOCK")), (0, 0))


def reconnect(world: World) -> None:
    if world.connection()["state"] != "disconnected":
        disconnect(world)
    missed, second = Order(world, {"CUP": 1}), int(time.time())
    world.connection("ConnectShopify", **world.shop.credentials)
    world.preview()
    # Shopify's times have whole seconds.
    wait("the next second", lambda: int(time.time()) > second)
    world.start()
    wait("the order of the gap is a problem", lambda: "before it was connected again" in missed.row().get("trouble", ""))
    Order(world, {"CUP": 1}).taken()


def problems(world: World) -> list[str]:
    return [f"{row['order_id'] or row['id']}: {row['trouble']}" for row in world.network.orders(SHOP).values() if row["trouble"]]


SIDE_BY_SIDE = [*shopify_orders.SCENARIOS, scarce_stock]
# These change the whole shop.
IN_TURN = [compare_and_set, flash_sale, sale_while_desk_is_down, outage, products, retired_version, withheld_orders, agreement, unpaid_goods,
           new_secret, disconnect, reconnect]


def run(world: World, names: list[str]) -> None:
    if attempt(connect, world):
        play(world, {"agreement", *names}, SIDE_BY_SIDE, IN_TURN)
    print(f"      the double: {world.shop('status')}")
    if WRONG:
        refusals = {f"{write['name']}: {error['message']}" for write in world.shop("writes") for error in write["errors"]}
        print("\n".join(f"      {line}" for line in [*problems(world), *refusals]))


def keep(world: World) -> None:
    print(f"Office    {world.network.pages}  name {world.network.shop.name}  password {world.network.shop.password}")
    print(f"Floor     http://{world.network.shop.floor[0]}:{world.network.shop.floor[1]}/  badges and PINs {world.network.shop.badges}")
    print(f"Shopify   {world.shop.credentials}")
    print(f"Logs      {world.network.folder / 'logs'}")
    print(f"Control   curl {world.shop.url}/control/ACTION -d JSON")
    for action, text in world.shop("help").items():
        print(f"  {action:7} {text}")
    print("Ctrl-C stops everything", flush=True)
    with contextlib.suppress(KeyboardInterrupt):
        signal.pause()


def main() -> int:
    known = [scenario.__name__ for scenario in [connect, *SIDE_BY_SIDE, *IN_TURN]]
    parser = options(__doc__)
    parser.add_argument("scenarios", nargs="*", help=", ".join(known))
    parser.add_argument("--keep", action="store_true", help="run only the named scenarios, if any, and leave everything running")
    parser.add_argument("--restore-rate", type=int, default=1000, help="cost points a second: 1000 on Shopify Plus, 100 on the Standard plan")
    arguments = parser.parse_args()
    if unknown := set(arguments.scenarios) - set(known):
        parser.error(f"no such scenario: {', '.join(unknown)}")
    with running(arguments) as world:
        world.shop("set", restoreRate=arguments.restore_rate)
        fill(world)
        if arguments.scenarios or not arguments.keep:
            run(world, arguments.scenarios or known)
        if arguments.keep:
            keep(world)
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

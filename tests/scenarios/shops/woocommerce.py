"""Connects a real network to WooCommerce, runs each flow in and out, and compares stock and books with the shop.

    python3 -m tests.scenarios.shops.woocommerce                                    # all scenarios, against the double
    python3 -m tests.scenarios.shops.woocommerce money shop_refunds                 # only these, between `connect` and `agreement`
    python3 -m tests.scenarios.shops.woocommerce --shop URL --key … --secret …      # against a real, empty test shop: see woocommerce/README.md
"""

import base64
import contextlib
import json
import sqlite3
import sys
import time
import traceback
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.scenarios.shops import woocommerce_orders
from tests.scenarios.shops.medusa import edit_product, set_price
from tests.support.office_staff import Stuck
from tests.scenarios.shops.shopify_world import expect, wait
from tests.doubles.woocommerce_double import BASKETS, READ_ONLY_KEY, RESERVATION, Answer, Json, basket, meta, post_signed, send
from tests.scenarios.shops.woocommerce_orders import CUP, DELIVERY, lose_first_answer
from tests.scenarios.shops.woocommerce_plugin import CONNECTION, outcome, plugin
from tests.scenarios.shops.woocommerce_world import SHOP, Customer, Order, World, options, pence, running

# Units at dc-1.
STOCK = dict.fromkeys(["VASE", "JUG", "TRAY", "BOWL", "CLOCK", "MIRROR", "SEAT", "TEE-S", "TEE-M", "RUG"], 50) | {"CUP": 200, "LAST": 2, "RARE": 4}
# More levels than fit one batch.
POSTERS = dict.fromkeys((f"POSTER-{number:03}" for number in range(101)), 20)
# They share the stock of their product.
SOCKS = ["SOCK-S", "SOCK-M"]
OLD_LEVEL = 7
POLL = "GET orders.*modified_after(?!.*line_items)"
CONTROL = "wc-test-shop/v1/control"


def fill(world: World) -> None:
    shop, levels = world.shop, STOCK | POSTERS | dict.fromkeys(SOCKS, 30)
    world.create_items(*(item for item in levels if item != "SEAT"))
    world.create_items("SEAT", attributes={"tax_class": "reduced"})
    world.receive("dc-1", levels)
    simple = [item for item in [*STOCK, *POSTERS, "STRANGER", "MUG-BLUE"] if not item.startswith(("SEAT", "TEE"))]
    for part in (simple[:60], simple[60:]):
        shop.add(part, stock_quantity=OLD_LEVEL)
    shop.add(["SEAT"], regular_price="14.99", tax_class="reduced-rate")
    for name, is_shared in (("TEE", False), ("SOCK", True)):
        sizes = [{"name": "Size", "variation": True, "options": ["S", "M"]}]
        shop.add([name], type="variable", attributes=sizes, manage_stock=is_shared, stock_quantity=OLD_LEVEL)
        for size in "SM":
            variation = {"attributes": [{"name": "Size", "option": size}], "regular_price": "18.00", "manage_stock": not is_shared}
            shop.add([f"{name}-{size}"], f"products/{shop.ids[name]}/variations", **variation)
    shop("POST", "coupons", code="ten", discount_type="percent", amount="10")
    wait("the stock is offered", lambda: {item: world.free(item) for item in STOCK}, STOCK)


def refuse(status: int) -> Callable[..., Answer]:
    return lambda *_: (status, {}, b'{"code": "woocommerce_rest_cannot_view", "message": "Sorry, you cannot list resources."}')


def webhooks(world: World) -> list[Json]:
    return [hook for hook in world.shop("GET", "webhooks?per_page=100") if hook["delivery_url"].endswith(f"/hooks/woocommerce/{SHOP}")]


@contextlib.contextmanager
def without_webhooks(world: World) -> Iterator[None]:
    hooks = webhooks(world)
    world.shop("POST", "webhooks/batch", update=[{"id": hook["id"], "status": "paused"} for hook in hooks])
    try:
        yield
    finally:
        world.shop("POST", "webhooks/batch", update=[{"id": hook["id"], "status": "active"} for hook in hooks])


def connect(world: World) -> None:
    def listed(view: str) -> Any:
        return world.call("ShopifyService/ListShopifyProducts", name=SHOP, view=view, page_size=1000)["products"]

    def blockers() -> str:
        return " ".join(finding["text"] for finding in world.connection()["findings"] if finding["blocks"])

    def blocks_start(words: str) -> None:
        wait(f"the check says {words!r}", lambda: words in (text := blockers()) or text)
        expect("the start is refused", "answers 4" in outcome(world.start), True)

    shop = world.shop
    earlier = world.buy({"STRANGER": 1})
    expect("a wrong secret is refused", "accept the key" in outcome(lambda: world.connect((shop.key[0], "wrong"))), True)
    world.connect(tuple(world.arguments.read_only))
    blocks_start("Read/Write")
    with world.link.fault("GET orders", refuse(403)):
        world.connection("ReplaceShopifyCredentials", client_id=shop.key[0], client_secret=shop.key[1])
        world.connection("CheckShopifyShop")
        wait("the check is done", lambda: world.connection()["checking"], False)
        blocks_start("cannot list")
    world.connection("CheckShopifyShop")
    wait("findings", blockers, "")
    wait("the checked order, and the plugin", lambda: (world.connection()["checked_order"], world.connection()["has_plugin"]), (earlier.id, True))
    world.preview(reserves_at_checkout=True)
    wait("matches", lambda: {row["item"] for row in listed("matched")}, {*STOCK, *POSTERS, *SOCKS, "MUG-BLUE"})
    expect("variations without a stock of their own", {row["item"] for row in listed("matched") if row["untracked"]}, set(SOCKS))
    expect("STRANGER is a leftover", "STRANGER" in [row["sku"] for row in listed("shop_only")], True)
    expect("it is exported", b"STRANGER" in base64.b64decode(world.call("ShopifyService/ExportShopProducts", name=SHOP)["content"]), True)
    changes = {row["item"]: (row["before"], row["after"]) for row in listed("changes")}
    expect("preview", (changes["CUP"], changes.keys() & SOCKS), ((str(OLD_LEVEL), str(STOCK["CUP"])), set()))
    expect("writes before the start", [one.request for one in world.link.seen("P|DELETE") if one.body not in (b"", b"{}")], [])
    # Orders from the second of the start are taken.
    second = int(time.time())
    wait("the next second", lambda: int(time.time()) > second)
    world.start()
    levels = {item: units for item, units in (STOCK | POSTERS).items() if not item.startswith("TEE")}.items()
    wait("levels that are missing", lambda: levels - {(one["sku"], one["stock_quantity"]) for one in shop.all("products?_fields=sku,stock_quantity")}, set())
    world.shows("TEE-S", STOCK["TEE-S"])
    topics = [f"{kind}.{event}" for kind in ("order", "product") for event in ("created", "deleted", "updated")]
    wait("topics", lambda: sorted(hook["topic"] for hook in webhooks(world)), topics)


def money(world: World) -> None:
    """Gross and VAT in the ledger equal the shop's Analytics."""
    def report(orders: list[Order]) -> tuple[int, int]:
        world.shop("POST", CONTROL, report=[int(row["id"]) for order in orders for row in (order.read(), *order.read("/refunds"))])
        totals = world.shop("GET", "wc-analytics/reports/revenue/stats?force_cache_refresh=true")["totals"]
        return pence(totals["total_sales"]), pence(totals["taxes"])

    def ledger(orders: list[Order]) -> tuple[int, int]:
        entries = [entry for order in orders for entry in world.call("LedgerService/ListJournalEntries", order_id=order.number)["entries"]]
        postings = [(posting["account"].lower(), -posting["amount_minor"]) for entry in entries for posting in entry["postings"]]
        vat = sum(amount for account, amount in postings if "tax" in account)
        return vat + sum(amount for account, amount in postings if account.startswith("income")), vat

    def sell(cart: Json) -> Order:
        order = world.buy({"CUP": 3, "TEE-S": 1, "SEAT": 1}, **cart).taken()
        order.ship()
        order.books(pence(order.read()["total"]))
        return order

    for includes_tax in ("no", "yes"):
        world.shop("PUT", "settings/tax/woocommerce_prices_include_tax", value=includes_tax)
        before = report([])
        with ThreadPoolExecutor() as pool:
            orders = list(pool.map(sell, [{}, {"coupon": "ten", "fee": "2.50"}, {"fee": "-2.50"}]))
        for refunds in (0, 1):
            if refunds:
                orders[0].refund(1, api_restock=False)
                woocommerce_orders.has_problem(orders[0], "Refund without return")
                orders[0].grant(line=1, quantity=1)
                orders[1].grant(line=1, quantity=1)
                wait("refunds in the shop", lambda: len(orders[1].paid_back()), 1)
            gross, vat = (now - then for now, then in zip(report(orders), before, strict=True))
            wait(f"gross and VAT (prices include tax: {includes_tax}; refunds: {refunds})", lambda: ledger(orders), (gross, vat))
        print(f"      prices include tax: {includes_tax}; gross {gross} and VAT {vat} in both")


def polling(world: World) -> None:
    """Without webhooks, while the shop's clock jumps back and ahead, west and east of UTC."""
    with without_webhooks(world):
        for zone in ("America/New_York", "America/Chicago", "Pacific/Auckland"):
            world.shop("POST", CONTROL, time_zone=zone)
            order = world.buy({"CUP": 1}).taken()
        # Another order may change in the same second, after the poll.
        listed = f'"id":{order.id},"status":"processing"'.encode()
        wait("polls overlap", lambda: sum(listed in one.answer.replace(b" ", b"") for one in world.link.seen(POLL)) > 1)
        order.refund(1)
        order.has_units(CUP=0)
        trashed = world.buy({"CUP": 1}).taken()
        world.shop("DELETE", f"orders/{trashed.id}")
        trashed.has_units(CUP=0)


def webhooks_fail(world: World) -> None:
    address = world.connection()["webhook_url"]
    expect("answer to a new webhook's unsigned post", send("POST", address, b"webhook_id=1", {})[0], 200)
    expect("answer to a wrong signature", post_signed(address, {"id": 1}, "wrong", {"x-wc-webhook-resource": "order"}), 401)
    order = world.buy({"CUP": 3}).taken()
    wait("signed webhooks have arrived", lambda: world.connection()["webhook_time_ms"] > 0)
    world.network.kill()
    try:
        for number in range(7):
            order.set(customer_note=f"Note {number}")
        order.refund(1)
        wait("the shop has disabled a webhook", lambda: "disabled" in [hook["status"] for hook in webhooks(world)])
    finally:
        world.network.start()
    order.has_units(CUP=2)
    # The desk's own check comes every ten minutes.
    world.connection("CheckShopifyShop")
    wait("webhooks after the outage", lambda: [hook["status"] for hook in webhooks(world)], ["active"] * 6)


def stock_writes_fail(world: World) -> None:
    rug = world.shop.ids["RUG"]

    def unknown_id(body: bytes, forward: Callable[[bytes], Answer]) -> Answer:
        writes.append(body)
        entries = [one | {"id": 999_999} if one["id"] == rug else one for one in json.loads(body)["update"]]
        status, headers, answer = forward(json.dumps({"update": entries}).encode())
        return status, headers, answer.replace(b"999999", str(rug).encode())

    def old_figure_returns(body: bytes, forward: Callable[[bytes], Answer]) -> Answer:
        """woocommerce/woocommerce#36595"""
        old, answer = world.shop.shown("RUG"), forward(body)
        world.shop("PUT", f"products/{rug}", stock_quantity=old)
        return answer

    def is_reported() -> bool:
        # The exception is due after a quarter of an hour, so the trouble is made that old.
        with contextlib.closing(sqlite3.connect(world.network.folder / "data/desk/desk.sqlite")) as database, database:
            database.execute("UPDATE shop SET stock_ms = stock_ms - 900000 WHERE stock_trouble LIKE '%old figure%'")
        return "RUG" in str(world.get("exceptions?page_size=1000"))

    writes: list[bytes] = []
    with world.link.fault("POST products/batch", unknown_id):
        world.receive("dc-1", {"RUG": 5, "POSTER-000": 5})
        world.shows("POSTER-000", 25)
        wait("the write that failed inside its batch is repeated", lambda: sum(one["id"] == rug for body in writes for one in json.loads(body)["update"]) > 1)
    world.shows("RUG", 55)
    with world.link.fault("POST products/batch", old_figure_returns):
        world.receive("dc-1", {"RUG": 5})
        wait("an exception names the item", is_reported)
    world.shows("RUG", 60)


def checkout(world: World) -> None:
    """The desk answers the plugin, while the shop's level is out of date."""
    world.shows("LAST", 2)
    with world.link.fault("POST products", refuse(503)):
        first, second = Customer(world.shop, {"LAST": 1}), Customer(world.shop, {"LAST": 1})
        expect("the card is declined", "payment_error" in outcome(lambda: first.pay(name="Declined")), True)
        wait("its unit is free again", lambda: world.free("LAST"), 2)
        lines = [{"line": 1, "stock_key": {"item": "LAST"}, "quantity": 1}]
        rival = {"reservation_id": "rival", "channel": "web", "ship_to": {"country_code": "GB"}, "lines": lines}
        world.call("reservations", reservation=rival, hold_seconds=3600)
        order = Order(world, first.pay())
        expect("the second customer is refused", "stockmesh_sold_out" in outcome(second.pay), True)
    expect("the order names its reservation", meta(order.read())[RESERVATION].startswith(f"woo.{order.id}."), True)
    wait("the order has its unit", lambda: order.story()["lines"][0]["promised"], 1)
    world.shows("LAST", 0)
    expect("answer to a wrong signature", post_signed(f"{world.shop('GET', CONNECTION)['url']}/ping", {"time": int(time.time())}, "wrong"), 401)


def products(world: World) -> None:
    def field(sku: str, name: str) -> Any:
        return world.shop.product(sku)[name]

    world.create_items("BOOSTER", attributes={"tax_class": "reduced"})
    for size in "SM":
        fields = [(f"CAP-{size}", *edit) for edit in (("option.Size", size), ("weight_grams", "90"), ("status", "active"))]
        edit_product(world.owner, "CAP", ("", "name", "Cap"), ("", "options", "Size"), *fields)
    for sku in ("BOOSTER", "CAP-S", "CAP-M"):
        set_price(world.owner, sku, 1499)
    world.call("NetworkService/RangeItems", node="dc-1", items=["CAP-M"])
    world.receive("dc-1", {"CAP-M": 20})
    expect("the shop's own price", field("MUG-BLUE", "regular_price"), "9.99")
    world.preview(send_products=True)
    expect("products sent by the preview", world.shop("GET", "products?sku=KETTLE-STEEL"), [])
    with world.link.fault(r"POST products(\?|$)", lose_first_answer()):
        world.start()
        for sku, price in {"MUG-BLUE": "9.00", "CAP-S": "14.99", "CAP-M": "14.99", "KETTLE-STEEL": "34.80", "BOOSTER": "14.99"}.items():
            wait(f"the price of {sku}", lambda: field(sku, "regular_price"), price)
    expect("tax classes", (field("KETTLE-STEEL", "tax_class"), field("BOOSTER", "tax_class")), ("", "reduced-rate"))
    expect("caps are variations of one product", field("CAP-M", "parent_id"), field("CAP-S", "parent_id") or "a product")
    set_price(world.owner, "CAP-M", CUP)
    wait("a changed price", lambda: field("CAP-M", "regular_price"), "9.99")
    for sku in ("CAP-M", "KETTLE-STEEL"):
        world.shows(sku, world.free(sku))
    expect("its order's total", world.buy({"CAP-M": 1}).taken().story()["total_minor"], CUP + DELIVERY)


def without_plugin(world: World) -> None:
    def rare() -> tuple[int, int, int]:
        return world.shop.shown("RARE"), world.set_aside("RARE"), world.free("RARE")

    world.shows("RARE", 4)
    world.preview(reserves_at_checkout=False)
    world.start()
    wait("units shown, set aside and free", rare, (2, 2, 2))
    order = world.buy({"RARE": 1})
    wait("the order has its unit", lambda: order.story()["lines"][0]["promised"], 1)
    wait("units after the sale", rare, (2, 2, 1))
    unpaid = world.buy({"VASE": 3}, "bacs")
    wait("an unpaid order waits", lambda: unpaid.row().get("state"), "new")
    units = world.shop.shown("VASE") + 10
    world.receive("dc-1", {"VASE": 10})
    wait("the level leaves out the unpaid units", lambda: world.shop.shown("VASE"), units)
    unpaid.set(status="cancelled")
    world.preview(reserves_at_checkout=True)
    world.start()
    wait("units with the plugin again", rare, (3, 0, 3))


def agreement(world: World) -> None:
    """Stock and money agree, and reading every order again changes nothing (woocommerce/woocommerce#41226)."""
    def state() -> object:
        return [(order.story()["lines"], order.account(), order.read()["refunds"]) for order in orders], len(world.link.seen("P.* orders"))

    def reads(order: Order) -> int:
        return len(world.link.seen(rf"GET orders/{order.id}(\?|$)"))

    for item in STOCK:
        world.shows(item, world.free(item))
    rows = world.network.orders(SHOP)
    orders = [Order(world, one["id"]) for one in world.shop.all("orders?") if rows.get(str(one["id"]), {}).get("order_id") and one["date_paid"]]
    wait("orders with problems", lambda: [order.row() for order in orders if order.row()["trouble"]], [])
    for order in orders:
        if (sold := order.read())["payment_method"] != "cod":
            kept = sum(pence(row["total"]) for row in (sold, *sold["refunds"]))
            wait(f"money of {order.number}", lambda: (account := order.account())["received_minor"] - account["refunded_minor"], kept)
    before, counts = state(), [reads(order) for order in orders]
    for order in orders:
        order.set(customer_note="Viewed")
    wait("every order is read again", lambda: all(reads(order) > count for order, count in zip(orders, counts, strict=True)))
    world.buy({"CUP": 1}).taken()
    expect("orders, books and writes", state(), before)
    expect("levels that the desk must leave", [world.shop.shown(sku) for sku in ("SOCK", "STRANGER")], [OLD_LEVEL, OLD_LEVEL - 1])
    socks = world.shop("GET", f"products/{world.shop.ids['SOCK']}/variations")
    expect("variations still share their stock", [one["manage_stock"] for one in socks], ["parent"] * 2)
    expect("refunds that restock", [one.body for one in world.link.seen("POST .*/refunds") if json.loads(one.body).get("api_restock", True)], [])
    expect("batches that were too large", [one.request for one in world.link.log if b"entity_too_large" in one.answer], [])
    expect("facts in suspense", world.call("LedgerService/ListSuspense")["items"], [])
    wait("differences in the books", lambda: world.call("LedgerService/GetDifferences")["differences"], [])


def disconnect(world: World) -> None:
    world.connection("DisconnectShopifyShop")
    wait("state", lambda: world.connection()["state"], "disconnected")
    expect("webhooks, and the plugin's address", (webhooks(world), world.shop("GET", CONNECTION)["url"]), ([], ""))
    world.buy({"CUP": 1})


def record(world: World) -> None:
    """Saves the amounts of each basket for the double."""
    baskets = {}
    for order in world.shop.all("orders?dp=6"):
        lines = [(world.shop.product(line["sku"]), line["quantity"]) for line in order["line_items"]]
        fee = "".join(f"{float(fee['total']):.2f}" for fee in order["fee_lines"])
        for shipping in order["shipping_lines"]:
            name = basket(lines, bool(order["coupon_lines"]), fee, shipping["method_id"], order["prices_include_tax"])
            amounts = ("quantity", "tax_class", "subtotal", "subtotal_tax", "total", "total_tax", "taxes", "price")
            baskets[name] = {part: [row | {"meta_data": []} for row in rows] for part, rows in order.items() if part.endswith("_lines")}
            baskets[name] |= {part: value for part, value in order.items() if part.endswith(("total", "_tax"))}
            baskets[name]["line_items"] = [{part: line[part] for part in amounts} for line in order["line_items"]]
    BASKETS.write_text("{\n" + ",\n".join(f"{json.dumps(name)}: {json.dumps(baskets[name])}" for name in sorted(baskets)) + "\n}\n")


# These change the whole shop.
IN_TURN = [money, polling, webhooks_fail, stock_writes_fail, checkout, products, without_plugin, agreement, disconnect]
# These wait for the desk's retry, for half a minute or more.
SLOW = ["lost_note", "lost_refund", "stock_writes_fail"]


def main() -> int:
    known = [scenario.__name__ for scenario in [plugin, connect, *woocommerce_orders.SCENARIOS, *IN_TURN]]
    parser = options(__doc__)
    parser.add_argument("scenarios", nargs="*", help=", ".join(known))
    parser.add_argument("--read-only", nargs=2, default=READ_ONLY_KEY, metavar=("KEY", "SECRET"), help="a second key of the shop")
    parser.add_argument("--short", action="store_true", help=f"leave out {', '.join(SLOW)}")
    parser.add_argument("--record", action="store_true", help="save the real shop's amounts for the double")
    arguments, failed = parser.parse_args(), list[str]()
    if unknown := set(arguments.scenarios) - set(known):
        parser.error(f"no such scenario: {', '.join(unknown)}")

    def attempt(scenario: Callable[[World], None]) -> None:
        name, begun = scenario.__name__, time.monotonic()
        if arguments.scenarios and name not in [*arguments.scenarios, "connect", "agreement"] or arguments.short and name in SLOW:
            return
        try:
            scenario(world)
            print(f"ok    {name} ({time.monotonic() - begun:.0f} s)\n", end="", flush=True)
        except Exception as error:
            failed.append(name)
            line = traceback.extract_tb(error.__traceback__)[1].lineno
            print(f"WRONG {name}, line {line}: {error if isinstance(error, Stuck) else repr(error)}\n", end="", flush=True)

    with running(arguments) as world:
        if arguments.shop:
            attempt(plugin)
        fill(world)
        attempt(connect)
        if "connect" not in failed:
            with ThreadPoolExecutor(len(woocommerce_orders.SCENARIOS)) as pool:
                pool.map(attempt, woocommerce_orders.SCENARIOS)
            for scenario in IN_TURN:
                attempt(scenario)
        if failed:
            print("\n".join(f"      {row['order_id'] or row['id']}: {row['trouble']}" for row in world.network.orders(SHOP).values() if row["trouble"]))
        if arguments.record and arguments.shop:
            record(world)
    print(f"{len(failed)} wrong: {' '.join(failed)}" if failed else "all as it should be")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

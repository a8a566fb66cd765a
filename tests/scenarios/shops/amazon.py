"""Connects a real network to the double of Amazon, runs each flow in and out, and compares stock and books with it.

    python3 -m tests.scenarios.shops.amazon                       # all scenarios
    python3 -m tests.scenarios.shops.amazon pending settlement    # only these, between `connect` and `agreement`
    python3 -m tests.scenarios.shops.amazon --models FOLDER       # also checks each request and answer against Amazon's models, and serves their sample orders
"""

import base64
import copy
import sys
from datetime import date
from decimal import Decimal
from typing import Any
from urllib.parse import urlencode

from tests.doubles.amazon_double import LIMITS, Double
from tests.doubles.amazon_seller import GERMANY, HANDLING_DAYS, MARKETPLACES, PHONE, STREET, SURNAME, UK, Json, Refused, schedule, stamp
from tests.scenarios.shops import amazon_orders
from tests.scenarios.shops.amazon_orders import BOOK, CUP, DELIVERY, SEAT, await_searches, first_fails
from tests.scenarios.shops.amazon_world import SHOP, Order, World, in_days, options, running
from tests.scenarios.shops.medusa import ask, set_price
from tests.scenarios.shops.shopify_world import attempt, expect, play, retry, wait
from tests.scenarios.shops.woocommerce_plugin import outcome
from tests.support.callers import request_id
from tests.support.checks import WRONG, verdict

# Units at dc-1.
STOCK = dict.fromkeys(["SEAT", "BOOK", "JUG", "TRAY", "BOWL", "CLOCK", "MIRROR", "RUG"], 50) | {"CUP": 400, "VASE": 4, "LAST": 4, "RARE": 4}
OLD_LEVEL, BOWL_BARCODE = 7, "5012345678900"
# A search of listings ends after 1,000. These come first, so that the offers that matter are beyond it.
STRANGERS = [f"STRANGER-{number:04}" for number in range(1001)]
CONNECTION = f"/settings/connections/shop?name={SHOP}"
ENTITY = "retail"


def fill(world: World, strangers: list[str]) -> None:
    world.create_items(*(item for item in STOCK if item not in ("BOOK", "BOWL")))
    world.create_items("BOOK", attributes={"tax_class": "books"})
    world.create_items("BOWL", attributes={"scan_codes": [{"code": BOWL_BARCODE}]})
    world.receive("dc-1", STOCK)
    for sku in [*strangers, "JUG", "MIRROR", "RUG", "RUG-AGAIN", "TRAY-AMZ", "VASE", "LAST", "RARE"]:
        world.amazon.add(sku, CUP, OLD_LEVEL)
    world.amazon.add("CUP", CUP, OLD_LEVEL, markets=(UK, GERMANY))
    world.amazon.add("SEAT", SEAT, OLD_LEVEL)
    world.amazon.add("BOOK", BOOK, OLD_LEVEL)
    world.amazon.add("old/bowl #1", CUP, OLD_LEVEL, ean=BOWL_BARCODE)
    world.amazon.add("CLOCK", CUP, OLD_LEVEL, is_fba=True)
    wait("the stock is offered", lambda: {item: world.free(item) for item in STOCK}, STOCK)


def says(world: World, words: str) -> None:
    wait(f"the connection's page says {words!r}", lambda: words in world.page(CONNECTION) or (world.connection()["findings"], world.call("ShopService/ListShops")))


def double_is_strict(world: World) -> None:
    """A second double, at Amazon's own pace. It also gets the calls that the desk never makes."""
    def get(path: str, **query: str) -> Any:
        return ask(amazon.url, "GET", f"{path}?{urlencode(query)}", headers={"x-amz-access-token": token})

    amazon = Double(1, world.amazon.models)
    token = ask(amazon.url, "POST", "/auth/o2/token", amazon.credentials | {"grant_type": "refresh_token"})[1]["access_token"]
    amazon.add("CLOCK", quantity=5, is_fba=True)
    key = amazon.buy({"CLOCK": 2})
    searches = [get("/orders/2026-01-01/orders", createdAfter=stamp(0)) for _ in range(21)]
    expect("searches within two minutes of a sale", [(status, answer.get("orders")) for status, answer in searches], [(200, [])] * 20 + [(429, None)])
    expect("parts that were not asked for", get(f"/orders/2026-01-01/orders/{key}")[1]["order"].keys() & {"proceeds", "recipient"}, set())
    stock = get("/fba/inventory/v1/summaries", granularityType="Marketplace", granularityId=UK, marketplaceIds=UK, details="true")[1]["payload"]
    expect("units at Amazon", [(one["totalQuantity"], one["inventoryDetails"]["fulfillableQuantity"]) for one in stock["inventorySummaries"]], [(5, 3)])
    amazon.settle()
    paths = [f"/listings/2021-08-01/items/{amazon.credentials['seller_id']}/CLOCK", *(f"/reports/2021-06-30/reports/{report}" for report in amazon.reports)]
    expect("an offer, a report, and mistakes", (get(paths[0], marketplaceIds=UK)[0], get(paths[1])[0], amazon.mistakes), (200, 200, []))
    get("/orders/2026-01-01/orders/" + key, includedData="ADDRESS")
    expect("a wrong request is noted, and also by the models", len(amazon.mistakes), 2 if amazon.models else 1)


def connect(world: World) -> None:
    def listed(view: str) -> list[Json]:
        pages = [world.call("ShopifyService/ListShopifyProducts", name=SHOP, view=view, page_size=1000)]
        while token := pages[-1]["next_page_token"]:
            pages.append(world.call("ShopifyService/ListShopifyProducts", name=SHOP, view=view, page_size=1000, page_token=token))
        return [row for page in pages for row in page["products"]]

    def blockers() -> str:
        return " ".join(finding["text"] for finding in world.connection()["findings"] if finding["blocks"])

    amazon, earlier = world.amazon, world.buy({STRANGERS[0]: 1})
    for wrong, words in (("client_secret", "secret"), ("refresh_token", "refresh token")):
        expect(f"the refusal of a wrong {words}", words in (text := outcome(lambda: world.connect(**{wrong: "wrong"}))) or text, True)
    amazon.has_address_role = False
    earlier.is_listed()
    world.connect()
    wait("the check names the missing role", lambda: "role" in (text := blockers()) or text)
    expect("the start is refused", "answers 4" in outcome(world.start), True)
    amazon.has_address_role = True
    world.connection("CheckShopifyShop")
    wait("findings, and the checked order", lambda: (blockers(), world.connection()["checked_order"]), ("", earlier.id))
    expect("marketplaces", {location["id"] for location in world.connection()["locations"]}, {UK, GERMANY})
    refusal = outcome(lambda: world.preview(marketplace={"offers": [{"seller_sku": "TRAY-AMZ", "sku": "TRAI"}]}))
    expect("a match with a misspelt SKU is refused", "the SKU TRAI" in refusal or refusal, True)
    rules = [{"seller_sku": "TRAY-AMZ", "sku": "TRAY"}, {"seller_sku": "RUG-AGAIN", "sku": "RUG"}]
    world.preview(marketplace={"offers": rules, "settlement_entity": ENTITY})
    wait("matched items", lambda: {row["item"] for row in listed("matched")}, STOCK.keys() - {"CLOCK"})
    leftovers = {row["sku"]: row["kind"] for row in listed("shop_only")}
    expect("unknown offers that the preview misses, and the offer that Amazon fulfils", ((amazon.offers.keys() & STRANGERS) - leftovers.keys(), leftovers["CLOCK"]), (set(), "left_alone"))
    expect("preview", [(row["before"], row["after"]) for row in listed("changes") if row["item"] == "CUP"], [(str(OLD_LEVEL), str(STOCK["CUP"]))])
    expect("patches before the start", amazon.seen("patchListingsItem"), [])
    world.start()
    wait("levels", lambda: [world.shown(sku) for sku in ("CUP", "SEAT", "JUG")], [STOCK[item] for item in ("CUP", "SEAT", "JUG")])
    wait("two offers of one item share its units", lambda: world.shown("RUG") + world.shown("RUG-AGAIN"), STOCK["RUG"])


def missing_from_searches(world: World) -> None:
    """3945, and jlevers/selling-partner-api#763. A start of the desk begins its sweep."""
    order = world.buy({"CUP": 1}, is_listed=False)
    await_searches(world, 4)
    world.amazon.unlisted.remove(order.id)
    world.restart_desk()
    order.has_units(CUP=1)
    order.ship()


def backlog(world: World) -> None:
    """More orders than a page holds arrive while the desk is down, and another program has used up the rate limit."""
    world.network.kill()
    orders = [world.buy({"CUP": 1}) for _ in range(110)]
    orders[-1].is_listed()
    with world.amazon.fault("searchOrders", "", first_fails(Refused(429, "QuotaExceeded"), has_effect=False)):
        searches = len(world.amazon.seen("searchOrders"))
        world.network.start()
        wait("a search is refused", lambda: 429 in [call.status for call in world.amazon.seen("searchOrders")[searches:]])
    wait("orders that are not taken", lambda: {order.id for order in orders} - {key for key, row in world.network.orders(SHOP).items() if row["state"] == "taken"}, set())
    expect("a page token was used", any("paginationToken" in call.query for call in world.amazon.seen("searchOrders")), True)


def secret_expires(world: World) -> None:
    """frappe/ecommerce_integrations#230"""
    def replace(secret: str, days: int) -> None:
        world.amazon.credentials["client_secret"] = secret
        world.connection("ReplaceShopifyCredentials", client_id=world.amazon.credentials["client_id"], client_secret=secret, secret_expiry_date=in_days(days))

    replace(world.amazon.credentials["client_secret"], 5)
    wait("the end of the secret is announced", lambda: "secret" in world.exceptions())
    world.amazon.is_secret_expired = True
    order = world.buy({"CUP": 1})
    says(world, "has expired")
    replace("amzn1.oa2-cs.v1.second", 180)
    order.has_units(CUP=1)
    wait("exceptions about the secret", lambda: "secret" in world.exceptions(), False)


def role_is_withdrawn(world: World) -> None:
    world.amazon.has_address_role = False
    order = world.buy({"CUP": 1})
    try:
        order.has_problem("role")
    finally:
        world.amazon.has_address_role = True
    order.retry()
    order.has_units(CUP=1)


def prices(world: World) -> None:
    set_price(world.owner, "MIRROR", 1499)
    world.preview(send_products=True)
    world.start()
    wait("the price", lambda: world.amazon.offer("MIRROR").price(), 1499)
    expect("the seller's lowest price", world.amazon.offer("MIRROR").attributes["purchasable_offer"][0].get("minimum_seller_allowed_price"), schedule(100))
    expect("patches of offers that do not exist", {call.subject for call in world.amazon.seen("patchListingsItem")} - world.amazon.offers.keys(), set())


def settlement(world: World) -> None:
    """Two fortnights, with all that earlier scenarios shipped, a refund that staff booked and two that they did not, a fee, and a reserve that comes back."""
    def balance(word: str) -> int:
        return sum(row["debit_minor"] - row["credit_minor"] for row in world.call("LedgerService/GetTrialBalance")["balances"] if word in row["account"])

    def payout(key: str) -> Any:
        payouts = [one for one in world.call("SettlementService/ListPayouts")["payouts"] if key in one["payout"]["payout_id"]]
        expect(f"payouts of the settlement {key}", len(payouts), 1)
        return payouts[0]

    amazon = world.amazon
    kept, returned = world.buy({"CUP": 10}, delivery=DELIVERY).taken(), world.buy({"CUP": 1}).taken()
    by_amazon = world.buy({"CUP": 2, "SEAT": 1}, vat={"CUP": 20, "SEAT": 20}, delivery=DELIVERY).taken()
    another = world.buy({"CUP": 1}).taken()
    for order in (kept, returned, by_amazon, another):
        order.ship()
    returned.take_back()
    returned.grant(line=1, quantity=1, with_return=True)
    returned.asks_person("Seller Central")
    amazon.refund(returned.id)
    amazon.refund(by_amazon.id)
    amazon.refund(another.id)
    # This seller has no site for Amazon's warehouses: see amazon_fba.py.
    amazon.unsettled = [row for row in amazon.unsettled if row["fulfillment-id"] == "MFN"]
    orders = [Order(world, key) for key in {row["order-id"] for row in amazon.unsettled}]
    fees = -sum(row["amount"] for row in amazon.unsettled if row["amount-type"] == "ItemFees")
    wait("orders without a claim on Amazon", lambda: [order.number for order in orders if not order.posted("PspClearing")], [])
    others, fees_before = balance("PspClearing") + sum(order.posted("PspClearing") for order in orders), balance("Fee")
    settlements = [amazon.settle(reserve=2000, subscription=2500), amazon.settle(is_compressed=False)]
    payouts = [retry(lambda: payout(key)) for key, _ in settlements]
    expect("totals and differences", [(one["payout"]["total_minor"], one["exceptions"]) for one in payouts], [(total, []) for _, total in settlements])
    today = date.today().isoformat()
    lines = [{"date": today, "amount_minor": one["payout"]["total_minor"], "reference": one["payout"]["payout_id"], "text": "AMAZON"} for one in payouts]
    statement = {"statement_id": "S-1", "bank": "Main", "entity": ENTITY, "currency_code": "GBP", "from_date": today, "to_date": today,
                 "closing_minor": sum(total for _, total in settlements), "lines": lines}
    world.call("SettlementService/ReceiveBankStatement", request_id=request_id(), statement=statement)
    wait("statements of the payouts", lambda: [payout(key)["statement_id"] for key, _ in settlements], ["S-1", "S-1"])
    found = {"clearing": balance("PspClearing") - others, "refunds": balance("RefundsPayable"), "reserve": balance("Reserve"), "fees": balance("Fee") - fees_before}
    expect("balances", found, {"clearing": 0, "refunds": 0, "reserve": 0, "fees": fees + 2500})
    expect("the seat's VAT is left of the order whose cups and delivery Amazon refunded", by_amazon.posted("TaxPayable"), 350)
    wait("exceptions of refunded orders", lambda: world.exceptions(returned.id) + world.exceptions(by_amazon.id), "")
    report = "/sales?by=channel"
    wait("the fees in the sales report", lambda: f"{(fees + 2500) / 100:.2f}" in world.page(report))
    print(f"      {len(orders)} orders, {fees + 2500} pence of fees, {statement['closing_minor']} at the bank")


def buyers_data(world: World) -> None:
    def feed(name: Json) -> bytes:
        entries: list[Json] = []
        while page := world.call("FeedArchiveService/ReadFeed", feed=name, after_seq=len(entries), page_size=1000)["entries"]:
            entries += page
        return b"".join(base64.b64decode(entry["body"]) for entry in entries)

    def files_with(text: str) -> set[str]:
        files = [path for part in ("data", "restore-log", "logs", "mails") for path in (world.network.folder / part).rglob("*") if path.is_file() and path.name != "ballast"]
        return {path.name.removesuffix("-wal") for path in files if text.encode() in path.read_bytes()}

    def is_known(order: Order) -> bool:
        return bool(world.call("CustomerService/FindCustomers", query=order.sold["recipient"]["deliveryAddress"]["name"])["customers"])

    shipped, still_open = world.buy({"CUP": 1}).taken(), world.buy({"CUP": 1}).taken()
    shipped.ship()
    shipped.books(CUP)
    form, address = f"/receivables/invoices/new?order={shipped.number}&customer={shipped.story()['customer_id']}", shipped.sold["recipient"]["deliveryAddress"]
    expect("an invoice to the buyer is refused", "forget a name" in world.page(form), True)
    feeds = b"".join(feed(one["feed"]) for one in world.call("FeedArchiveService/ListFeeds")["feeds"])
    personal = [word.encode() for word in (SURNAME, STREET, PHONE, "LS1 1AA")]
    expect("the order, and personal data, in finance's feeds", [word for word in (shipped.number.encode(), *personal) if word in feeds], [shipped.number.encode()])
    expect("files with buyers' names in the clear", files_with(SURNAME), set())
    messages = world.call("MessageService/ListCustomerMessages", page_size=1000)["messages"]
    expect("channels whose customers got mail", {one["order_id"].split("-")[0] for one in messages if one["state"] != "nobody"}, {"SHOP"})
    expect("buyers are known within the 30 days", (is_known(shipped), is_known(still_open)), (True, True))
    world.preview(marketplace={"buyer_days": 0})
    world.start()
    # The desk's own look at each buyer comes once a day.
    for order in (still_open, shipped):
        order.retry()
    wait("buyers who are known after the period", lambda: (is_known(shipped), is_known(still_open)), (False, True))
    expect("the erased buyer on the order's page", SURNAME in world.page(f"/orders/{shipped.number}"), False)
    wait("files with the erased buyer's name", lambda: files_with(address["name"]), set())


def samples(world: World) -> None:
    """The models' own orders, as they were when they were new: dated now, and with nothing shipped."""
    assert world.amazon.models
    amazon, sold = world.amazon, copy.deepcopy(world.amazon.models.samples())
    expect("the double's rate limits", LIMITS, {operation: world.amazon.models.limit(operation) for operation in LIMITS})
    skus = {item["product"]["sellerSku"] for order in sold for item in order["orderItems"]}
    world.create_items(*skus)
    world.receive("dc-1", dict.fromkeys(skus, 50))
    amazon.marketplaces = list(MARKETPLACES)
    world.connection("CheckShopifyShop")
    wait("marketplaces", lambda: len(world.connection()["locations"]), len(MARKETPLACES))
    retry(lambda: world.preview((UK, *{order["salesChannel"]["marketplaceId"] for order in sold} - {UK})))
    world.start()
    for sample in sold:
        amazon.place_again(sample)
    orders = [Order(world, order["orderId"]) for order in sold if order["fulfillment"]["fulfilledBy"] == "MERCHANT"]
    for order in orders:
        constraints = order.sold["orderItems"][0]["fulfillment"].get("shipping", {}).get("shippingConstraints", {})
        # Orders that need a person come again without the reason, so that their amounts are read too.
        if "cashOnDelivery" in constraints or {"DELIVERY_BY_AMAZON", "IN_STORE_PICK_UP"} & set(order.sold.get("programs", [])):
            order.has_problem("Seller Central")
            with amazon.lock:
                constraints.clear()
                order.sold["programs"] = []
                amazon.touch(order.sold)
    for order in orders:
        order.has_units(**{item["product"]["sellerSku"]: item["quantityOrdered"] for item in order.sold["orderItems"]})
        story, total, address = order.story(), order.sold["proceeds"]["grandTotal"], order.sold["recipient"]["deliveryAddress"]
        # A tip for the driver is no sale.
        tips = sum(Decimal(part["subtotal"]["amount"]) for part in order.sold["proceeds"].get("breakdowns", []) if part["type"] == "DELIVERY_TIP")
        expect(f"the total of {order.id}", (Decimal(story["total_minor"]) / 100, story["currency_code"]), (Decimal(total["amount"]) - tips, total["currencyCode"]))
        known = world.call("CustomerService/GetCustomer", customer_id=story["customer_id"])["customer"]["details"]
        found = known["name"], address["addressLine1"] in known["address"]["lines"], known["address"]["postal_code"], known["address"]["country_code"]
        expect(f"the recipient of {order.id}", found, (address["name"], True, address["postalCode"], address["countryCode"]))
    expect("samples that the desk knows", world.network.orders(SHOP).keys() & {order["orderId"] for order in sold}, {order.id for order in orders})
    print(f"      {len(orders)} of {len(sold)} samples are taken; Amazon fulfils the rest")


def agreement(world: World) -> None:
    amazon = world.amazon
    for item in ("CUP", "SEAT", "JUG", "MIRROR"):
        wait(f"{item} shown less free", lambda: world.shown(item) - world.free(item), 0)
    patched = {call.subject for call in amazon.seen("patchListingsItem")}
    handling = {amazon.offer(sku).attributes["fulfillment_availability"][0].get("lead_time_to_ship_max_days") for sku in patched}
    expect("handling times after the patches (4406)", handling, {HANDLING_DAYS})
    expect("patches of offers that the desk must leave", patched & {*STRANGERS, "CLOCK"}, set())
    expect("mistakes in requests and answers", amazon.mistakes[:5], [])
    # A restart forgets the tokens that were spent, and `backlog` has a refusal of its own.
    expect(f"more than one call in twenty was refused for its rate: {amazon.throttled()}", 20 * sum(amazon.throttled().values()) > len(amazon.calls), False)
    expect("facts in suspense", world.call("LedgerService/ListSuspense")["items"], [])
    wait("differences in the books", lambda: world.call("LedgerService/GetDifferences")["differences"], [])
    print(f"      {len(amazon.calls)} calls; refused for their rate: {amazon.throttled()}")
    if amazon.models:
        print(f"      valid in the models: {dict(amazon.models.checked)}")


# Most of these change the whole connection.
IN_TURN = [double_is_strict, missing_from_searches, backlog, secret_expires, role_is_withdrawn, prices, settlement, buyers_data, samples, agreement]
SHORT = ["double_is_strict", "two_parcels", "pending", "buyer_asks_to_cancel", "zero_tax", "amazon_remits_one_line", "sale_is_reported_late", "fulfilled_by_amazon"]


def main() -> int:
    known = [scenario.__name__ for scenario in [connect, *amazon_orders.SCENARIOS, *IN_TURN]]
    parser = options(__doc__)
    parser.add_argument("scenarios", nargs="*", help=", ".join(known))
    parser.add_argument("--short", action="store_true", help=f"only {', '.join(SHORT)}")
    arguments = parser.parse_args()
    if unknown := set(arguments.scenarios) - set(known):
        parser.error(f"no such scenario: {', '.join(unknown)}")
    if "samples" in arguments.scenarios and not arguments.models:
        parser.error("samples needs --models")
    chosen = {"connect", "agreement", *(arguments.scenarios or (SHORT if arguments.short else known))} - (set() if arguments.models else {"samples"})
    with running(arguments) as world:
        fill(world, STRANGERS[:1] if arguments.short else STRANGERS)
        if attempt(connect, world):
            play(world, chosen, amazon_orders.SCENARIOS, IN_TURN)
        if WRONG:
            troubles = [f"{row['id']}: {row['trouble']}" for row in world.network.orders(SHOP).values() if row["trouble"]]
            print("\n".join(f"      {text}" for text in [*troubles, *world.amazon.mistakes[:5]]))
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

"""Scenes of store_day.py: look-ups, deliveries, counts and held goods, on two handhelds."""

import datetime
import json
import re
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any

from tests.support.checks import until
from tests.support.handheld import ENTER, Hand
from tests.support.launcher import Shop
from tests.support.office_staff import OWNER, PASSWORD, Session
from tests.support.store_staff import Store, enter, visit

BATH, GUEST, MUG, PLATE = "IN-BATH", "IN-GUEST", "IN-MUG", "IN-PLATE"
NAMES = {BATH: "Terry bath towel", GUEST: "Terry guest towel", MUG: "Enamel mug", PLATE: "Side plate"}
OPENING_UNITS, COST_MINOR = {BATH: 21, GUEST: 10, MUG: 35, PLATE: 2}, 200
SUPPLIER, NEW_CODE, WRONG_CODE = "stoke-potteries", "4006381333931", "96385074"


@cache
def owner(shop: Shop) -> Session:
    session = Session(shop.address.rstrip("/"))
    session.submit("/sign-in", {"name": OWNER, "password": shop.password})
    return session


def fill(shop: Shop) -> None:
    """Four items that only the store has, their supplier, and an order of two cases of plates."""
    items = shop.folder / "inbound.csv"
    items.write_text("item,description,weight_grams\n" + "".join(f"{item},{name},300\n" for item, name in NAMES.items()))
    shop.service("coordinator", "item", "import", str(items))
    shop.service("coordinator", "node", "range", "store-1", "--all", "--wait", "30")
    shop.service("node", "receive", *(f"--line={item}={units}@{units * COST_MINOR // 100}" for item, units in OPENING_UNITS.items()), "--currency", "GBP")
    office = owner(shop)
    invitation = office.submit("/settings/people/new", {"name": "ines", "signs-in": "link", "controller": "yes", "do": "save"})
    controller = Session(office.base)
    controller.submit(re.findall(r"/set-password\?token=\w+", invitation)[0], {"password": PASSWORD, "repeated": PASSWORD})
    request_id = re.findall(r'name="request" value="([^"]+)"', office.request("/planning")[1])[0]
    supplier = {"supplier_id": SUPPLIER, "name": "Stoke Potteries", "currency_code": "GBP"}
    change = office.call("SupplierService/CreateSupplier", {"request_id": request_id, "supplier": supplier})
    controller.call("SupplierService/DecideSupplierChange", {"change_id": change["change_id"], "approve": True})
    today = datetime.date.today().isoformat()
    for order, line in (("IN-PO-1", f"{PLATE}=8@16.00"), ("IN-PO-2", f"{GUEST}=3@6.00")):
        shop.service("coordinator", "purchase", "create", order, "--supplier", SUPPLIER, "--node", "store-1", "--expected", today, "--line", line)


def stock(store: Store, item: str, *fields: str) -> list[int]:
    level = store.ask("node", "stock", "--item", item)["levels"][0]
    return [level[field] for field in fields or ("on_hand",)]


def page(store: Store, hand: Hand, name: str) -> None:
    store.checks.browser = hand.browser
    store.checks.page(f"in-{name}")
    store.checks.that(not re.search(rf"\b[cx]\d+-\d+|po/|user/|dc-1|store-1|{SUPPLIER}", hand.see("body")), f"{name} shows no internal id")


def awaits(store: Store, hand: Hand, path: str, text: str, rule: str) -> None:
    """Reloads a page until the office's news has reached it."""

    def is_there() -> bool:
        visit(hand, path)
        return hand.sees(text, seconds=1)

    until(is_there, 40)
    store.sees(hand, text, rule)


def send_step(hand: Hand, **fields: str) -> str:
    """The node's answer to a step that no page offers."""
    return str(hand.browser.run(f"return import('/static/send.js').then((send) => send.ask({json.dumps(fields)})).then((said) => said.said)"))


@contextmanager
def without_wifi(store: Store) -> Iterator[None]:
    """Alex goes out of reach with a fresh cache, and comes back."""
    cached = "return import('/static/store.js').then((store) => store.{}('bundle')).then(Boolean)"
    store.alex.browser.run(cached.format("forget"))
    visit(store.alex, "/")
    until(lambda: store.alex.browser.run(cached.format("get")), 40)
    store.wifi.cut()
    try:
        visit(store.alex, "/")
        store.sees(store.alex, "No Wi-Fi", "the Wi-Fi is gone")
        yield
    finally:
        store.wifi.mend()
    visit(store.alex, "/")
    store.checks.that(store.alex.sees("Online", "#link", 40), "all is sent with the Wi-Fi")


def look_ups(store: Store) -> None:
    alex = store.alex
    store.order("IN-1", {MUG: 1})
    awaits(store, alex, "/receive", "IN-PO-1 from Stoke Potteries", "a delivery names its supplier")
    for path in ("/", "/put-away"):
        for item in (MUG, PLATE):
            visit(alex, path)
            alex.scan(item)
            store.equal(lambda: "/item?" in alex.browser.here(), True, f"a scan of {item} on {path} shows it")
    with without_wifi(store):
        alex.scan(MUG)
        store.sees(alex, "34 available IN-MUG Pick Order IN-1", "so does a scan without Wi-Fi, with the work that wants it")
        page(store, alex, "item-offline")
    store.equal(lambda: (store.total("IN-1", "picked"), "In progress" in alex.see()), (0, False), "no look-up has picked or received")
    alex.scan(MUG)
    store.sees(alex, "Allocated to orders 1", "an item shows its stock")
    alex.tap("Pick")
    store.sees(alex, "Take", "its pick is one tap away")
    visit(alex, "/")
    store.shop.service("coordinator", "order", "cancel", "IN-1")
    alex.type("#code", "grey hoodie" + ENTER)
    alex.tap("Hoodie")
    store.sees(alex, "£42.00", "a name finds an item with its price")
    awaits(store, alex, "/item?item=HOODIE-GREY-M", "12", "and its stock at the warehouse")
    page(store, alex, "item")


def receive(store: Store, hand: Hand, order: str, item: str, units: int) -> None:
    visit(hand, "/")
    hand.scan(order)
    store.sees(hand, NAMES[item], "the delivery opens")
    hand.scan(item, units)
    store.equal(lambda: hand.browser.run("return document.getElementById('n')?.value"), str(units), "its scans count")


def two_receivers(store: Store) -> None:
    alex, morgan = store.alex, store.morgan
    with without_wifi(store):
        for hand in (alex, morgan):
            receive(store, hand, "IN-PO-1", PLATE, 4)
        page(store, morgan, "receive")
        for hand, answer in ((alex, "is saved"), (morgan, "4 items received. 4 still expected")):
            hand.tap("Finish delivery")
            store.sees(hand, answer, "each finishes their case")
    store.equal(lambda: stock(store, PLATE, "on_hand", "in_receiving"), [10, 0], "both cases are for sale")
    store.checks.that("IN-PO-1" not in str(store.ask("node", "exceptions", "list")), "with no shortage or surplus")


def count(store: Store, item: str, units: int) -> None:
    store.alex.scan(item)
    store.sees(store.alex, f"{NAMES[item]}: 1", "a scan chooses the line")
    enter(store.alex, "#n", f"{units}{ENTER}")
    store.sees(store.alex, f"{NAMES[item]}: {units}", "a typed number is its figure")


def sale_during_count(store: Store) -> None:
    alex, morgan = store.alex, store.morgan
    visit(morgan, "/find?q=terry")
    page(store, morgan, "find")
    morgan.tap("Count 2 items")
    store.sees(morgan, "Terry bath towel and 1 more", "a count is named by its goods")
    with without_wifi(store):
        alex.tap("Count")
        alex.tap("Terry bath")
        count(store, BATH, 19)
        store.shop.service("node", "sell", "--line", f"{BATH}=2@20.00", "--currency", "GBP", "--tax", "GB:20", "--tender", "card")
        count(store, GUEST, 4)
        alex.browser.run("document.getElementById('n').value = '3'")
        alex.scan(MUG)
        store.sees(alex, "Enamel mug is not part of this count", "a stray mug is left out")
        page(store, alex, "count")
        alex.tap("Finish count")
        store.sees(alex, "is saved", "the count waits for Wi-Fi")
    visit(morgan, "/")
    morgan.tap("Review counts")
    morgan.tap("Terry bath")
    store.sees(morgan, "2 differences Terry bath towel -2 Expected 21, counted 19", "the sale hides no loss")
    store.sees(morgan, "Expected 10, counted 3", "a figure needs no Enter before the next scan")
    morgan.browser.click("[name='recount.1'][value='0']")
    morgan.browser.click("[name='recount.2'][value='1']")
    page(store, morgan, "review")
    morgan.tap("Finish review")
    store.equal(lambda: stock(store, BATH) + stock(store, GUEST), [17, 10], "only the accepted line is booked")
    visit(alex, "/count")
    alex.tap("Terry bath")
    count_id = alex.browser.here().split("=")[1]
    send_step(alex, **{"do": "count", "count": count_id, f"line.{MUG}|new||": "1"})
    enter(alex, "#n", "10")
    alex.tap("Finish count")
    store.sees(alex, "Stock is up to date", "the recount fits, even with a stray mug from an older handheld")


def review_at_desk(store: Store) -> None:
    sold_at = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    count_id = re.findall(r"c\d+-\d+", store.shop.service("node", "count", "request", "--item", BATH, "--item", MUG))[0]
    visit(store.alex, f"/count?id={count_id}")
    count(store, BATH, 16)
    store.alex.tap("Finish count")
    store.sees(store.alex, "Finish again to count it as 0", "a forgotten line is asked about")
    store.alex.tap("Finish count")
    office, path = owner(store.shop), f"/counts/count?site=store-1&id={count_id}"
    store.equal(lambda: "Approve count" in office.request(path)[1], True, "the office can review it")
    office.submit(path, {"do": "approve", "line": "2"})
    store.equal(lambda: stock(store, BATH) + stock(store, MUG), [16, 35], "it accepts one line, and has the other counted again")
    visit(store.alex, f"/count?id={count_id}")
    count(store, MUG, 35)
    store.alex.tap("Finish count")
    store.sees(store.alex, "Stock is up to date", "the mugs were there")
    store.shop.service("node", "counter", "record", "IN-LATE", "--time", sold_at, "--line", f"{BATH}=1@10.00", "--currency", "GBP", "--tender", "card")
    store.equal(lambda: stock(store, BATH, "on_hand", "adjusted_total"), [16, -2], "a sale from before the count reverses that loss")


def decide(store: Store, row: str, button: str, answer: str) -> None:
    path = f"//li[contains(normalize-space(.), '{row}')]//button[. = '{button}']"
    visit(store.morgan, "/held")
    # In a long list, the button may lie under the footer.
    store.morgan.browser.run(f"document.evaluate({json.dumps(path)}, document).iterateNext().scrollIntoView({{ block: 'center' }})")
    store.morgan.browser.hit(*store.morgan.browser.ask("POST", "/element", {"using": "xpath", "value": path}).values())
    store.sees(store.morgan, answer, f"{row}: {button}")


def held_goods(store: Store) -> None:
    alex = store.alex
    for units, button, answer in (("1", "Write off", "1 written off"), ("2", "Mark as", "as damaged"), ("30", "Write off", "Above your limit")):
        visit(alex, f"/item?item={MUG}")
        alex.tap("Damaged")
        enter(alex, "#quantity", units)
        alex.tap(button)
        store.sees(alex, answer, f"{units} broken")
    receive(store, alex, "IN-PO-2", GUEST, 2)
    alex.tap("Damaged")
    store.sees(alex, "1 damaged", "one is torn")
    alex.scan(BATH)
    store.sees(alex, "is not on this delivery. Keep it aside", "other goods get advice")
    alex.tap("Finish delivery")
    store.sees(alex, "Held goods. 1 still expected", "and one has not come")
    for button in ("IN-PO-2", "Report shortage", "Close delivery"):
        alex.tap(button)
    store.sees(alex, "Delivery closed", "a shortage is reported on purpose")
    store.shop.service("node", "sell", "--sale-id", "IN-SALE", "--line", f"{PLATE}=1@5.00", "--currency", "GBP", "--tender", "card")
    store.shop.service("node", "return", "receive", PLATE, "1", "--sale", "IN-SALE")
    visit(alex, "/held")
    store.sees(alex, "Only a manager can restock it", "an associate is not offered to restock a held return")
    alex.browser.run("Object.assign(document.querySelector('[value=held-return]').form.querySelector('button'), { value: 'restock' }).click()")
    store.sees(alex, "This needs a store manager", "and the node refuses it")
    visit(store.morgan, "/")
    store.morgan.tap("Held goods")
    page(store, store.morgan, "held")
    decide(store, "Enamel mug 30", "Restock", "30 restocked")
    decide(store, "Enamel mug 2", "Write off", "2 written off")
    decide(store, "IN-PO-2", "Send back", "1 to send back")
    decide(store, "Side plate", "Restock", "1 restocked")


def nothing_arrives(store: Store) -> None:
    alex, today = store.alex, datetime.date.today().isoformat()
    store.shop.service("coordinator", "purchase", "create", "IN-PO-3", "--supplier", SUPPLIER, "--node", "store-1", "--expected", today, "--line", f"{BATH}=3@6.00")
    awaits(store, alex, "/receive", "IN-PO-3", "a delivery is due")
    count_id = re.findall(r"c\d+-\d+", store.shop.service("node", "count", "request", "--item", BATH))[0]
    visit(alex, f"/count?id={count_id}")
    count(store, BATH, 22)
    store.sees(alex, "3 due with IN-PO-3", "a count's line names the delivery")
    page(store, alex, "count-due")
    alex.tap("Undo")
    store.equal(lambda: alex.browser.run("return document.getElementById('n')?.value"), "1", "Undo brings back the figure before the typed one")
    alex.tap("Undo")
    store.shop.service("node", "count", "cancel", count_id)
    receive(store, alex, "IN-PO-3", BATH, 3)
    alex.tap("Damaged")
    store.sees(alex, "1 damaged", "one is taken for torn")
    alex.tap("Undo")
    store.equal(lambda: alex.browser.run("return document.getElementById('n')?.value"), "3", "Undo makes it a good one again")
    enter(alex, "#n", f"0{ENTER}")
    for button in ("Report shortage", "Close delivery"):
        alex.tap(button)
    store.sees(alex, "Delivery closed", "a delivery of which nothing came can be closed")


def new_bin(store: Store) -> None:
    for name, answer in (("G-01", "Bin created"), ("G-01", "has this name"), ("g-01", "has this name"), (MUG, "has this name"), ("G 2", "without spaces")):
        visit(store.morgan, "/bins")
        store.morgan.type("#bin", name + ENTER)
        store.sees(store.morgan, answer, f"a bin {name}")
    page(store, store.morgan, "bins")


def barcodes(store: Store) -> None:
    alex, office = store.alex, owner(store.shop)
    for code, approve in ((NEW_CODE, True), (WRONG_CODE, False)):
        visit(alex, "/")
        alex.scan(code)
        store.sees(alex, f"Unknown barcode {code}", "an unknown barcode asks for its item")
        enter(alex, "#q", "enamel" + ENTER)
        alex.tap("Enamel mug")
        alex.tap("Attach barcode")
        store.sees(alex, "Barcode attached", "it is attached")
        visit(alex, f"/scan?code={code}")
        store.sees(alex, "Enamel mug", "and works at once")
        store.checks.that("belongs to" in send_step(alex, do="barcode", item=PLATE, code=code), "no other item can take it")
        waiting = {"state": "PRODUCT_CHANGE_STATE_WAITING", "product_id": MUG}
        for change in until(lambda: office.call("ProductService/ListProductChanges", waiting).get("changes", []), 40):
            office.call("ProductService/DecideProductChange", {"change_id": change["change_id"], "approve": approve})
    awaits(store, alex, "/held", f"rejected the barcode {WRONG_CODE}", "the store hears of a rejection")
    alex.tap("Mark as resolved")
    store.sees(alex, "Resolved", "and takes note")
    awaits(store, alex, f"/scan?code={WRONG_CODE}", "Unknown barcode", "that code is gone")
    page(store, alex, "barcode")
    store.checks.that(NEW_CODE in str(store.ask("coordinator", "item", "get", MUG)), "the approved one is in the catalogue")


def without_order(store: Store) -> None:
    alex, office = store.alex, owner(store.shop)
    offer = {"item": MUG, "pack_units": 12, "prices": [{"from_units": 1, "pack_price_minor": 12 * COST_MINOR}]}
    office.call("SupplierService/SetSupplierItems", {"supplier_id": SUPPLIER, "items": [offer]})
    visit(alex, "/receive")
    alex.tap("Receive without")
    alex.choose("#supplier", "Stoke Potteries")
    page(store, alex, "unordered")
    alex.type("#note", "DN 77" + ENTER)
    store.sees(alex, "DN 77 from Stoke Potteries", "a delivery without an order is scanned")
    alex.scan(NEW_CODE, 5)
    store.sees(alex, "Enamel mug: 5", "by the new barcode")
    alex.tap("Finish delivery")
    store.sees(alex, "5 × Enamel mug Waiting for a buyer", "it waits, however small it is")

    def waiting() -> list[Any]:
        orders = office.call("PurchaseService/ListPurchases", {"supplier_id": SUPPLIER})["purchases"]
        return [order for order in orders if "WAITING" in order["state"].upper()]

    for order in until(waiting, 40):
        store.equal(lambda: stock(store, MUG), [32], "nothing is booked before the approval")
        office.call("PurchaseService/DecidePurchase", {"purchase_order_id": order["purchase_order_id"], "version": 1, "approve": True})
    store.equal(lambda: stock(store, MUG), [37], "the approval books it in")
    visit(alex, "/receive/unordered")
    alex.choose("#supplier", "Stoke Potteries")
    alex.type("#note", "dn-77" + ENTER)
    store.sees(alex, "was reported before", "the same delivery note gets a warning")


def books(store: Store) -> None:
    def valued() -> dict[str, list[int]]:
        fields = ("quantity", "value_minor", "held_quantity", "returns_pending_quantity")
        return {row["item"]: [row[field] for field in fields] for row in store.ask("finance", "stock-values")["values"] if row["item"] in NAMES}

    shelves = {BATH: 16, GUEST: 11, MUG: 37, PLATE: 10}
    conditions = ("on_hand", "damaged", "quarantined", "in_receiving", "return_pending")
    store.equal(lambda: [stock(store, item, *conditions) for item in shelves], [[units, 0, 0, 0, 0] for units in shelves.values()], "the stock is right")
    store.equal(valued, {item: [units, units * COST_MINOR, 0, 0] for item, units in shelves.items()}, "the books agree")
    visit(store.alex, "/")
    store.checks.that("Problems" not in store.alex.see(), "no task is left over")


# Another till sells towels during two counts, and a plate.
CARD_MINOR = 2400 + 1000 + 500
DAY = (look_ups, two_receivers, sale_during_count, review_at_desk, held_goods, nothing_arrives, new_bin, barcodes, without_order, books)
SHORT_DAY = (two_receivers,)

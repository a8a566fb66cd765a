"""Scenes of store_day.py: picking, packing, pickups and transfers, on two handhelds."""

import json
import re
from functools import partial

from tests.support.checks import until
from tests.support.handheld import ENTER
from tests.support.launcher import Shop
from tests.support.store_staff import Store, enter, visit

TEA, JAM, BROOM, HOODIE = "OUT-TEA", "OUT-JAM", "OUT-BROOM", "OUT-HOODIE"
OPENING_UNITS, COST_MINOR = 30, 200
BLUE_PNG = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAIAAACQd1PeAAAADElEQVR4nGPQiDoBAAH4AUspz9deAAAAAElFTkSuQmCC"
WAREHOUSE = ("Daventry", "Unit 4")


def fill(shop: Shop) -> None:
    """Four items that only the store has. The hoodie has a size and a picture."""
    picture = json.loads(shop.service("desk", "call", "ProductService/AddPicture", "--content", BLUE_PNG, "--output", "json"))["picture_id"]
    fields = {"": {"name": "Hoodie", "options": "Size", "pictures": picture}, HOODIE: {"option.Size": "L", "weight_grams": "500", "status": "active"}}
    edits = [{"item": item, "field": field, "value": value} for item, values in fields.items() for field, value in values.items()]
    shop.service("desk", "call", "ProductService/SubmitProductChange", "--json", json.dumps({"products": [{"product_id": "out-hoodie", "edits": edits}]}))
    until(lambda: HOODIE in shop.service("coordinator", "item", "list"))
    items = shop.folder / "outbound.csv"
    items.write_text(f"item,description,weight_grams\n{TEA},Green tea,250\n{JAM},Plum jam,400\n{BROOM},Birch broom,900\n")
    shop.service("coordinator", "item", "import", str(items))
    for node in ("store-1", "dc-1"):
        shop.service("coordinator", "node", "range", node, "--all", "--wait", "30")
    for at, item in enumerate((TEA, JAM, BROOM, HOODIE), 1):
        shop.service("node", "receive", "--line", f"{item}={OPENING_UNITS}@{OPENING_UNITS * COST_MINOR // 100}", "--currency", "GBP")
        shop.service("node", "bins", "set", f"F-0{at}", "--walk-order", str(50 + at))
        shop.service("node", "put-away", item, str(OPENING_UNITS), "--to", f"F-0{at}")
    shop.service("desk", "customer", "set", "robin", "--name", "Robin Specimen")


def two_pickers(store: Store) -> None:
    alex, morgan = store.alex, store.morgan
    store.order("OUT-1", {TEA: 4})
    visit(alex, "/pick?order=OUT-1")
    alex.scan(TEA, 3)
    visit(morgan, "/pick")
    store.sees(morgan, "alex is working on this", "the list names the picker")
    store.page(morgan, "list")
    morgan.tap("Order OUT-1")
    store.sees(morgan, "Take over", "so does the job")
    morgan.scan(TEA)
    store.sees(morgan, "Not counted", "a second picker's scan does not count")
    store.sees(morgan, "Take 1 from", "the job follows the first picker")
    store.page(morgan, "busy")
    morgan.tap("Take over")
    store.sees(alex, "morgan is working on this", "the first picker learns of the takeover")
    morgan.scan(TEA)
    store.sees(alex, "All picked", "and sees the last unit go")
    store.equal(lambda: store.total("OUT-1", "picked"), 4, "4 teas are picked for an order of 4")
    morgan.home()
    alex.tap("Pack")
    store.sees(alex, "0 of 4", "all go to the packing table")
    alex.scan(TEA, 4)
    store.sees(alex, "OUT-1: label and packing slip", "the last scan ships, and the papers are one tap away")


def missing(store: Store) -> None:
    alex = store.alex

    def online() -> int:
        return int(store.ask("coordinator", "atp", "get", JAM)["availability"][0]["available_to_fulfill"])

    def counts() -> set[str]:
        return set(re.findall(r"c\d+-\d+", store.shop.service("node", "count", "list")))

    before = counts()
    store.order("OUT-2", {JAM: 2})
    visit(alex, "/pick?order=OUT-2")
    alex.tap("Missing")
    store.sees(alex, "2 not picked", "a short pick does not say that all is picked")
    store.page(alex, "missing")
    alex.tap("Next task")
    store.equal(online, 0, "the store offers no jam until it is counted")
    store.equal(lambda: len(counts() - before), 1, "a count is requested")
    store.equal(lambda: store.total("OUT-2", "quantity"), 2, "the pick does not come back")
    visit(alex, f"/item?item={JAM}")
    store.sees(alex, "Reported missing", "a look-up does not call the jam available")
    store.sees(alex, "Being counted", "nor does it give the blind count away")
    store.page(alex, "item-counted")
    # The jam was on another shelf.
    for count in counts() - before:
        for words in (("start", count), ("record", count, "1", str(OPENING_UNITS)), ("finish", count)):
            store.shop.service("node", "count", *words)
    store.equal(lambda: store.total("OUT-2", "quantity"), 4, "after the count the order gets its jam")
    store.shop.service("node", "ship", "--order", "OUT-2", "--carrier", "own")


def cancelled(store: Store) -> None:
    """Two teas are in hand, of which the node knows one: first with Wi-Fi, then without."""
    alex = store.alex
    for order, is_offline in (("OUT-3", False), ("OUT-4", True)):
        store.order(order, {TEA: 3})
        visit(alex, f"/pick?order={order}")
        alex.scan(TEA)
        store.equal(partial(store.total, order, "picked"), 1, "the first tea is sent")
        if is_offline:
            store.wifi.cut()
        alex.scan(TEA)
        store.shop.service("coordinator", "order", "cancel", order)
        store.equal(partial(store.total, order, "cancelled"), 3, "the order is cancelled")
        store.wifi.there = True
        store.sees(alex, f"{order}: cancelled or moved Put back 2 × In F-01", "the picker is told unasked to put both back")
        if not is_offline:
            store.page(alex, "put-back")
        alex.tap("Done, put back")
        store.sees(alex, "Next task", "nothing is left to pack")
    store.order("OUT-5", {TEA: 2})
    visit(alex, "/pick?order=OUT-5")
    alex.scan(TEA, 2)
    store.sees(alex, "All picked", "another order is picked")
    alex.home()
    store.equal(lambda: store.total("OUT-5", "picked"), 2, "and waits at the table")
    store.shop.service("coordinator", "order", "cancel", "OUT-5")
    until(lambda: store.total("OUT-5", "cancelled"))
    visit(store.morgan, "/refused")
    store.sees(store.morgan, "Put 2 back F-01 Green tea Order OUT-5", "its cancellation is a task for anybody")
    store.morgan.browser.click(".reach .main")


def refused_parcel(store: Store) -> None:
    """An order is cancelled while it is packed without Wi-Fi."""
    alex = store.alex
    store.order("OUT-10", {TEA: 1})
    visit(alex, "/pack?order=OUT-10")
    store.wifi.cut()
    alex.scan(TEA)
    store.sees(alex, "is saved", "the parcel waits on the handheld")
    store.shop.service("coordinator", "order", "cancel", "OUT-10")
    until(lambda: store.total("OUT-10", "cancelled"))
    store.wifi.there = True
    alex.tap("Some saved work was not booked")
    store.sees(alex, "Open the parcel again", "the packer is told unasked")
    alex.tap("Mark as resolved")
    store.sees(alex, "No problems", "and unpacks it")


def two_parcels(store: Store) -> None:
    """Brooms have no barcode, and don't fit into one box."""
    alex = store.alex
    store.order("OUT-6", {BROOM: 3}, "--customer", "robin")
    visit(alex, "/pick?order=OUT-6")
    enter(alex, "#n", "3" + ENTER)
    alex.tap("Pack")
    store.sees(alex, "0 of 3", "brooms are picked by touch")
    spot = alex.browser.run("const box = document.getElementById('do-out_add_one').getBoundingClientRect(); return [box.x + 9, box.y + 9]")
    alex.tap("Add 1")
    store.sees(alex, "Ship this parcel", "a broom is in the parcel")
    store.equal(lambda: alex.browser.run(f"return document.elementFromPoint(...{spot}).textContent"), "Add 1", "a second tap hits the same button")
    store.page(alex, "pack")
    alex.tap("Ship this parcel")
    store.sees(alex, "1 parcel", "a part leaves")
    store.label("parcel.zpl", "OUT-6", "Robin Specimen", "0.900 kg")
    store.pdf(alex, "/slip.pdf", "slip.pdf", f"Birch broom {BROOM} 1 2", "Leeds", "To follow")
    alex.tap("Pack the rest")
    store.sees(alex, "0 of 2", "the rest is a second parcel")
    enter(alex, "#n", "2" + ENTER)
    alex.tap("Order OUT-6: label")
    store.sees(alex, "2 parcels", "each has its papers")
    store.sees(alex, "Return items of this order", "a shipped order leads to its return")
    store.page(alex, "parcels")
    alex.tap("Print packing slip")
    store.sees(alex, "The packing slip prints", "a slip goes to the office printer")


def partial_pickup(store: Store) -> None:
    alex = store.alex
    store.order("OUT-7", {TEA: 3, HOODIE: 1}, "--customer", "robin", "--pickup-at", "store-1")
    visit(alex, "/pick?order=OUT-7")
    alex.tap("F-04")
    store.sees(alex, "Size L", "a pick shows the size")
    store.sees(alex, f"SKU {HOODIE}", "and the SKU")
    store.equal(lambda: alex.browser.run("return document.querySelector('.plate img')?.naturalWidth"), 1, "and the picture")
    store.page(alex, "pick")
    alex.tap("Add 1")
    alex.scan(TEA, 3)
    alex.tap("Set aside")
    found = until(lambda: re.search(r"(\d{3}) (\d{3})", alex.see(".plate")))
    alex.tap("Set aside")
    store.sees(alex, "The bag label prints", "a bag gets its label")
    store.label("bag.zpl", "Specimen", "OUT-7", "4 items")
    store.pdf(alex, "/bag.pdf", "bag.pdf", "Specimen", "288 x 432 pts")
    enter(alex, '[aria-label="Green tea"]', "1")
    store.page(alex, "pickup")
    assert found, "the customer got no pickup code"
    for said, units in (("The rest stays set aside", 2), ("Handed over", 4)):
        enter(alex, "#code", found[1] + found[2] + ENTER)
        store.sees(alex, said, "the customer comes with their code")
        store.equal(lambda: store.total("OUT-7", "shipped"), units, f"they have {units} of 4")
        visit(alex, "/pickup?order=OUT-7")


def transfers(store: Store) -> None:
    alex, morgan = store.alex, store.morgan

    def drafts() -> list[tuple[str, int]]:
        lines = [(one, line) for one in store.ask("coordinator", "transfer", "list") for line in one["lines"]]
        return [(one["source_node"], line["quantity"]) for one, line in lines if one["state"] == "draft" and line["stock_key"]["item"] == JAM]

    visit(alex, "/transfer")
    form = json.dumps({"number": "TR-ALEX", "from": "dc-1", f"line.{JAM}": 1})
    alex.browser.run(f"return fetch('/transfer', {{ method: 'POST', body: new URLSearchParams({form}) }}).then((one) => one.status)")
    store.equal(drafts, [], "an associate may not request stock")
    visit(morgan, "/more")
    morgan.tap("Transfers")
    morgan.tap("Request stock")
    morgan.sees("type its SKU")
    morgan.scan(JAM)
    enter(morgan, "[type=number]", "12")
    store.page(morgan, "request")
    morgan.tap("Send request")
    store.sees(morgan, "Awaiting approval", "a manager's request waits for a planner")
    store.equal(drafts, [("dc-1", 12)], "as a draft")
    morgan.browser.ask("POST", "/back", {})
    store.equal(lambda: "Send request" in morgan.see(), False, "Back does not offer to send it again")

    store.shop.service("coordinator", "transfer", "create", "T-OUT", "--from", "store-1", "--to", "dc-1", "--line", f"{TEA}=2")
    store.shop.service("coordinator", "transfer", "release", "T-OUT")
    until(lambda: store.total("transfer/T-OUT", "quantity"))
    visit(morgan, "/scan?code=T-OUT")
    store.sees(morgan, "Take 2", "a transfer's number opens its pick")
    visit(morgan, "/transfer")
    store.page(morgan, "transfers")
    morgan.tap(f"To {WAREHOUSE[0]}")
    morgan.sees("Take 2")
    morgan.scan(TEA, 2)
    morgan.tap("Pack")
    morgan.sees("0 of 2")
    morgan.scan(TEA, 2)
    morgan.tap("Transfer T-OUT: label")
    store.sees(morgan, "1 parcel", "a transfer is sent from the floor")
    store.label("transfer.zpl", *WAREHOUSE, "Transfer T-OUT")
    store.pdf(morgan, "/label.pdf", "transfer.pdf", *WAREHOUSE, "288 x 432 pts")


def batch(store: Store) -> None:
    alex, morgan = store.alex, store.morgan
    store.order("OUT-8", {JAM: 1})
    store.order("OUT-9", {BROOM: 1})
    visit(alex, "/pick?order=OUT-8")
    visit(morgan, "/pick")
    morgan.sees("alex is working")
    morgan.tap("Start batch")
    store.sees(morgan, "Left out: orders that alex is picking", "a batch names the other picker")
    store.equal(lambda: [item in morgan.see() for item in (JAM, BROOM)], [False, True], "and leaves their order out")
    for order in ("OUT-8", "OUT-9"):
        store.shop.service("coordinator", "order", "cancel", order)
    store.sees(alex, "Cancelled", "a picker with empty hands learns of a cancellation too")
    morgan.home()


def books(store: Store) -> None:
    """Teas left in a parcel, a pickup and a transfer. No jam was lost."""
    expected = {item: OPENING_UNITS - gone for item, gone in {TEA: 4 + 3 + 2, JAM: 2, BROOM: 3}.items()}

    def shelves() -> dict[str, int]:
        return {level["stock_key"]: level["on_hand"] for level in store.ask("node", "stock")["levels"] if level["stock_key"] in expected}

    def values() -> dict[str, int]:
        rows = store.ask("finance", "stock-values")["values"]
        return {row["item"]: row["value_minor"] for row in rows if row["node"] == "store-1" and row["item"] in expected}

    store.equal(shelves, expected, "the stock is right")
    store.equal(values, {item: units * COST_MINOR for item, units in expected.items()}, "the books agree")
    store.alex.home()
    store.checks.that("Problems" not in store.alex.see(), "no task is left over")


DAY = (two_pickers, missing, cancelled, refused_parcel, two_parcels, partial_pickup, transfers, batch, books)
SHORT_DAY = (two_pickers, batch)

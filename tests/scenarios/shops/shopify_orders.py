"""The scenarios of shopify.py that follow one order each. They run side by side."""

import copy
import json
from typing import Any, Self

from tests.scenarios.shops.medusa import request_id
from tests.scenarios.shops.shopify_world import PREFIX, STORE, Desk, World, expect, retry, wait

# Prices in pence, with VAT.
CUP, BOWL, DELIVERY = 900, 1499, 395
# More lines than fit the first page of an order.
PARTS = [f"PART-{number:02}" for number in range(12)]


class NetworkOrder:
    """The network's side of an order of any shop."""

    world: Desk
    id: str
    number: str

    def story(self) -> Any:
        return self.world.get(f"orders/{self.number}")

    def row(self) -> Any:
        return self.world.network.orders(self.world.name).get(self.id, {})

    def taken(self) -> Self:
        retry(self.story)
        return self

    def has_units(self, **units: int) -> None:
        wait(f"units of {self.number}", lambda: {line["item"]: line["ordered"] - line["cancelled"] for line in self.story()["lines"]}, units)

    def books(self, kept: int, refunded: int = 0) -> None:
        """Finance has the money that the shop kept and refunded, and nobody owes anything."""
        def figures() -> tuple[int, int, int]:
            account = self.world.call("BillingService/GetOrderAccount", order_id=self.number)["account"]
            return account["received_minor"] - account["refunded_minor"], account["refunded_minor"], account["open_minor"]

        wait(f"kept, refunded and open in the books of {self.number}", figures, (kept, refunded, 0))

    def tasks(self, node: str = "dc-1") -> Any:
        """Waits until the site has work for all open units."""
        def look() -> Any:
            wanted = sum(line["ordered"] - line["cancelled"] - line["left"] for line in self.story()["lines"])
            tasks = json.loads(self.world.network.at(node, "tasks", "--open", "--order", self.number, "--output", "json"))["tasks"]
            expect(f"work for {self.number}", sum(task["quantity"] - task["shipped"] - task["cancelled"] for task in tasks), wanted)
            return tasks

        return retry(look)

    def cancel(self, units: int = 0) -> None:
        self.world.call(f"orders/{self.number}/cancel", lines=[{"line": 1, "quantity": units}] if units else [])

    def take_back(self, units: int = 1) -> None:
        name = f"R-{self.number}"
        self.world.network.at("dc-1", "return", "receive", "CUP", str(units), "--order", self.number, "--line", "1", "--return-id", name)
        self.world.network.at("dc-1", "return", "inspect", name, str(units), "--disposition", "resale")

    def grant(self, **refund: object) -> None:
        name = request_id()
        retry(lambda: self.world.call("RefundService/RequestRefund", order_id=self.number, refund_id=name, **refund))


class Order(NetworkOrder):
    """An order that a customer places in the shop."""

    world: World

    def __init__(self, world: World, units: dict[str, int], **checkout: object) -> None:
        self.world = world
        bought = world.shop("buy", units=units, **checkout)
        self.id = bought["id"]
        self.number = PREFIX + bought["number"]

    def staff(self, action: str, **arguments: object) -> Any:
        return self.world.shop(action, id=self.id, **arguments)

    def shows(self, **fields: object) -> None:
        wait(f"{self.number} in the shop", lambda: {name: value for name, value in self.staff("order").items() if name in fields}, fields)

    def was_sent(self, *mutations: str) -> None:
        def sent() -> list[str]:
            return [write["name"] for write in self.world.shop("writes") if write["order"] == self.id and not write["replayed"]]

        wait(f"changes to {self.number}", sent, list(mutations))

    def ship(self, units: int = 0) -> str:
        """Ships some units of the first line, or everything. Returns the tracking number once the shop has it."""
        tasks, parcels = self.tasks(), len(self.staff("order")["parcels"]) + 1
        goods = ["--line", f"{tasks[0]['allocation']}={units}"] if units else ["--order", self.number]
        tracking = f"TRACK-{self.number}-{parcels}"
        self.world.network.at("dc-1", "ship", *goods, "--carrier", "own", "--tracking", tracking)
        wait(f"parcel {tracking} in the shop", lambda: tracking in [parcel["tracking"] for parcel in self.staff("order")["parcels"]])
        return tracking


def discounts_and_taxes(world: World) -> None:
    for is_included in (True, False):
        order = Order(world, {"CUP": 3, "BOWL": 1}, percentOff=15, taxesIncluded=is_included).taken()
        order.shows(parcels=[{"tracking": order.ship(), "units": {"CUP": 3, "BOWL": 1}}])
        sold = order.staff("order")
        order.books(sold["paid"])

        def vat() -> object:
            entries = world.call("LedgerService/ListJournalEntries", order_id=order.number)["entries"]
            return -sum(posting["amount_minor"] for entry in entries for posting in entry["postings"] if "tax" in posting["account"].lower())

        wait("VAT in the ledger", vat, sold["tax"])


def long_order(world: World) -> None:
    units = dict.fromkeys(PARTS, 1)
    order = Order(world, units)
    order.has_units(**units)
    order.shows(parcels=[{"tracking": order.ship(), "units": units}])
    order.staff("refund", units=dict.fromkeys(PARTS[:5], 1))
    order.books(7 * CUP + DELIVERY, 5 * CUP)


def barcode(world: World) -> None:
    Order(world, {"old-vase": 2}).has_units(VASE=2)


def gift_card_and_tip(world: World) -> None:
    order = Order(world, {"CUP": 1, "GIFT": 1}, tip=150)
    order.has_units(CUP=1)
    order.ship()
    order.books(CUP + DELIVERY)


def pickup(world: World) -> None:
    order = Order(world, {"TOWEL": 2}, pickup=STORE).taken()
    world.network.at("store-1", "pick", order.tasks("store-1")[0]["allocation"], "2")
    world.network.at("store-1", "pickup", "stage", order.number, "--pickup-id", "P-1", "--code", "123456")
    order.shows(ready=True, parcels=[])
    world.network.at("store-1", "pickup", "hand-over", "P-1", "--code", "123456")
    order.shows(parcels=[{"tracking": "", "units": {"TOWEL": 2}}])
    order.books(order.staff("order")["paid"])


def late_payment(world: World) -> None:
    order = Order(world, {"CUP": 1}, payment="pending")
    Order(world, {"CUP": 1}).taken()
    wait("an unpaid order waits", lambda: order.row().get("state"), "new")
    order.staff("pay")
    order.taken().ship()
    order.books(CUP + DELIVERY)


def authorised_payment(world: World) -> None:
    order = Order(world, {"CUP": 3}, payment="authorized").taken()
    order.cancel(1)
    order.shows(units={"CUP": 2})
    order.ship()
    order.staff("pay")
    order.books(2 * CUP + DELIVERY)
    order.shows(paid=2 * CUP + DELIVERY, refunds=[])


def test_order(world: World) -> None:
    order = Order(world, {"CUP": 1}, test=True)
    wait("a test order is passed over", lambda: order.row().get("state"), "over")
    order.staff("cancel")


def shop_removes_units(world: World) -> None:
    order = Order(world, {"CUP": 4}).taken()
    order.staff("edit", units={"CUP": 3})
    order.has_units(CUP=3)
    order.staff("refund", pence=CUP)
    order.staff("refund", units={"CUP": 1}, restock="CANCEL")
    order.has_units(CUP=2)
    order.ship()
    order.books(2 * CUP + DELIVERY, 2 * CUP)
    order.was_sent("fulfillmentCreate")


def shop_adds_line(world: World) -> None:
    order = Order(world, {"CUP": 1}).taken()
    order.staff("edit", units={"BOWL": 1})
    order.staff("pay")
    order.has_units(CUP=1, BOWL=1)
    order.shows(parcels=[{"tracking": order.ship(), "units": {"CUP": 1, "BOWL": 1}}])
    order.books(CUP + BOWL + DELIVERY)


def shop_swaps_line(world: World) -> None:
    order = Order(world, {"BOWL": 1}).taken()
    order.staff("edit", units={"BOWL": 0, "CUP": 1})
    order.staff("refund", pence=BOWL - CUP)
    order.has_units(BOWL=0, CUP=1)
    order.ship()
    order.books(CUP + DELIVERY, BOWL)
    order.was_sent("fulfillmentCreate")


def shop_changes_address(world: World) -> None:
    """The shop sells this item without stock, so no site has begun."""
    order = Order(world, {"PREORDER": 1}).taken()
    order.staff("readdress", address1="9 New Street", city="York", zip="YO1 7HH")
    wait("the order's page has the new address", lambda: "9 New Street" in world.owner.request(f"/orders/{order.number}")[1])


def shop_changes_prices(world: World) -> None:
    cut = Order(world, {"CUP": 2}).taken()
    cut.staff("discount", percentOff=10)
    wait("a problem asks for the refund", lambda: "lowered the order's prices by 1.80" in cut.row()["trouble"])
    cut.staff("refund", pence=180)
    wait("the problem after the refund", lambda: cut.row()["trouble"], "")
    cut.ship()
    cut.books(2 * CUP + DELIVERY - 180, 180)

    raised = Order(world, {"CUP": 1}, percentOff=10).taken()
    raised.staff("discount", percentOff=0)
    wait("a problem names the rise", lambda: "raised the order's prices by 0.90" in raised.row()["trouble"])
    wait("the order is held", lambda: "The shop changed a price" in world.owner.request(f"/orders/{raised.number}")[1])
    raised.staff("discount", percentOff=10)
    wait("the problem after the change was undone", lambda: raised.row()["trouble"], "")
    raised.staff("cancel")
    raised.has_units(CUP=0)


def shop_cancels(world: World) -> None:
    order = Order(world, {"CUP": 2}).taken()
    order.staff("cancel")
    order.has_units(CUP=0)
    order.books(0, 2 * CUP + DELIVERY)
    order.was_sent()


def shop_refunds(world: World) -> None:
    order = Order(world, {"CUP": 3}).taken()
    order.ship()
    order.staff("refund", units={"CUP": 1}, restock="RETURN")
    order.take_back()
    order.books(2 * CUP + DELIVERY, CUP)
    order.staff("refund", shipping=True)
    order.staff("refund", pence=250)
    order.books(2 * CUP - 250, CUP + DELIVERY + 250)
    order.was_sent("fulfillmentCreate")


def shop_takes_return(world: World) -> None:
    order = Order(world, {"CUP": 2}).taken()
    order.ship()
    order.staff("return", units={"CUP": 1})
    wait("the refund waits for its goods", lambda: "receive the return here" in order.row()["trouble"])
    order.take_back()
    order.books(CUP + DELIVERY, CUP)
    refunds = world.call("RefundService/GetRefunds", order_id=order.number)["refunds"]
    expect("refunds with a return", [refund["with_return"] for refund in refunds], [True])


def shop_exchanges(world: World) -> None:
    """The return is refunded in full, and pays for an order of its own, whether the new goods cost the same, more or less."""
    for cups, item, price in [(1, PARTS[0], CUP), (1, "BOWL", BOWL), (2, "BOWL", BOWL)]:
        order = Order(world, {"CUP": 2}).taken()
        order.ship()
        order.staff("return", units={"CUP": cups}, exchange={item: 1})
        order.take_back(cups)
        exchange = copy.copy(order)
        exchange.number += "-R1"
        if price > cups * CUP:
            wait("the unpaid exchange", lambda: [row["state"] for row in world.network.orders(world.name).values() if row["id"].startswith(f"{order.id}/")], ["new"])
            order.staff("pay")
        exchange.has_units(**{item: 1})
        exchange.ship()
        exchange.books(price)
        order.books((2 - cups) * CUP + DELIVERY, cups * CUP)
    exchange.grant(line=1, quantity=1)
    exchange.books(0, BOWL)
    order.shows(paid=DELIVERY)


def order_of_another_app(world: World) -> None:
    order = Order(world, {"CUP": 2}, merchantEditable=False).taken()
    order.cancel(1)
    order.shows(units={"CUP": 1})
    order.grant(cancelled=True)
    order.ship()
    order.shows(refunds=[CUP])
    order.books(CUP + DELIVERY, CUP)


def network_cancels(world: World) -> None:
    order = Order(world, {"CUP": 2}, loseAnswers=["orderCancel"]).taken()
    order.cancel()
    order.shows(cancelled=True, refunds=[2 * CUP + DELIVERY])
    order.books(0, 2 * CUP + DELIVERY)


def network_removes_units(world: World) -> None:
    order, each = Order(world, {"CUP": 3}, percentOff=10, loseAnswers=["orderEditCommit"]).taken(), CUP * 9 // 10
    order.cancel(1)
    order.shows(units={"CUP": 2})
    order.grant(cancelled=True)
    order.ship()
    order.shows(units={"CUP": 2}, refunds=[each])
    order.books(2 * each + DELIVERY, each)


def network_refunds(world: World) -> None:
    order = Order(world, {"CUP": 3}, loseAnswers=["refundCreate"]).taken()
    order.ship()
    order.take_back()
    order.grant(line=1, quantity=1, with_return=True)
    order.shows(refunds=[CUP])
    # An equal amount must not pass for a repeat.
    order.grant(line=1, quantity=1)
    order.shows(refunds=[CUP, CUP])
    order.books(CUP + DELIVERY, 2 * CUP)


def failed_refund(world: World) -> None:
    order = Order(world, {"CUP": 2}).taken()
    order.ship()
    order.staff("provider", status="PENDING")
    order.grant(line=1, quantity=1)
    order.was_sent("fulfillmentCreate", "refundCreate")
    order.staff("provider", status="FAILURE")
    wait("a problem names the amount", lambda: "9.00" in order.row()["trouble"])
    order.staff("provider", status="SUCCESS")
    order.staff("refund", pence=CUP)
    wait("the problem after a refund by hand", lambda: order.row()["trouble"], "")
    order.books(CUP + DELIVERY, CUP)
    order.was_sent("fulfillmentCreate", "refundCreate")


def two_parcels(world: World) -> None:
    order = Order(world, {"CUP": 3}, loseAnswers=["fulfillmentCreate"]).taken()
    order.shows(parcels=[{"tracking": order.ship(1), "units": {"CUP": 1}}, {"tracking": order.ship(), "units": {"CUP": 2}}])
    order.books(3 * CUP + DELIVERY)


def erasure(world: World) -> None:
    order = Order(world, {"CUP": 1}).taken()
    order.ship()
    search = f"customers?q={order.staff('order')['email']}"
    expect("answer to a wrong signature", order.staff("erase", secret="another secret")["status"], 401)
    expect("customers", len(world.get(search)["customers"]), 1)
    expect("answer to the request", order.staff("erase")["status"], 200)
    wait("customers after the erasure", lambda: world.get(search)["customers"], [])
    order.books(CUP + DELIVERY)


SCENARIOS = [
    two_parcels, discounts_and_taxes, long_order, barcode, gift_card_and_tip, pickup, late_payment, authorised_payment, test_order, shop_removes_units,
    shop_adds_line, shop_swaps_line, shop_changes_address, shop_cancels, shop_refunds, network_cancels, network_removes_units, network_refunds,
    shop_changes_prices, failed_refund, erasure, shop_takes_return, shop_exchanges, order_of_another_app,
]

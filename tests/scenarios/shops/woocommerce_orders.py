"""The scenarios of woocommerce.py that follow one order each. They run side by side."""

import itertools
from collections.abc import Callable

from tests.scenarios.shops.shopify_world import expect, wait
from tests.doubles.woocommerce_double import Answer, meta
from tests.scenarios.shops.woocommerce_world import Fault, Order, World

# In pence, with VAT.
CUP, DELIVERY = 999, 395


def lose_first_answer() -> Fault:
    calls = itertools.count()

    def fault(body: bytes, forward: Callable[[bytes], Answer]) -> Answer:
        answer = forward(body)
        return answer if next(calls) else (0, {}, b"")

    return fault


def has_problem(order: Order, words: str) -> None:
    wait(f"the problem of {order.number}", lambda: words in (trouble := order.row().get("trouble", "")) or trouble)


def two_parcels(world: World) -> None:
    order = world.buy({"CUP": 3}).taken()
    expect("the total, which the rounded parts of its tax exceed", order.story()["total_minor"], 3 * CUP + DELIVERY)
    order.ship(1)
    wait("the order has its first parcel", lambda: "_stockmesh_parcels" in meta(order.read()))
    expect("status after the first parcel", order.read()["status"], "processing")
    order.ship()
    order.is_now("completed")
    expect("notes to the customer", sum(note["customer_note"] for note in order.read("/notes")), 2)
    order.books(3 * CUP + DELIVERY)


def late_tracking(world: World) -> None:
    order = world.buy({"CUP": 1}).taken()
    order.tasks()
    world.network.at("dc-1", "ship", "--order", order.number)
    order.is_now("completed")
    shipment = order.story()["parcels"][0]["shipment_id"]
    world.call("ParcelService/SetParcelTracking", order_id=order.number, node="dc-1", shipment_id=shipment, carrier="own", tracking="LATE-1")
    wait("notes with the number", lambda: sum("LATE-1" in note["note"] for note in order.read("/notes")), 1)


def shop_reopens(world: World) -> None:
    order = world.buy({"CUP": 1}).taken()
    order.set(status="cancelled")
    order.has_units(CUP=0)
    order.set(status="processing")
    wait("a person is asked", lambda: "has them open again" in order.row()["trouble"])
    expect("status and refunds", (order.read()["status"], order.paid_back()), ("processing", []))
    order.set(status="cancelled")
    order.refund(1)
    order.grant(cancelled=True)
    order.books(0, CUP + DELIVERY)


def lost_note(world: World) -> None:
    order = world.buy({"CUP": 1}).taken()
    with world.link.fault(f"POST orders/{order.id}/notes", lose_first_answer()):
        order.ship()
        order.is_now("completed")
    expect("notes to the customer", sum(note["customer_note"] for note in order.read("/notes")), 1)


def cash_on_delivery(world: World) -> None:
    order = world.buy({"CUP": 1}, "cod").taken()
    wait("money received before the delivery", lambda: order.account()["received_minor"], 0)
    order.ship()
    order.is_now("completed")
    # Its terms are "paid on shipment": the amount waits in the clearing account for the carrier's payout.
    order.books(CUP + DELIVERY)


def bank_transfer(world: World) -> None:
    paid, never_paid = world.buy({"VASE": 3}, "bacs"), world.buy({"VASE": 1}, "bacs")
    wait("unpaid orders wait", lambda: [order.row().get("state") for order in (paid, never_paid)], ["new", "new"])
    world.receive("dc-1", {"VASE": 10})
    world.shows("VASE", 56)
    never_paid.set(status="cancelled")
    paid.set(status="processing")
    paid.taken().ship()
    paid.books(3 * CUP + DELIVERY)
    world.shows("VASE", 57)


def pickup(world: World) -> None:
    world.receive("store-1", {"CUP": 10})
    order = world.buy({"CUP": 1}, pickup=True)
    has_problem(order, "names none of your sites")
    order.set(shipping_lines=[{"id": order.read()["shipping_lines"][0]["id"], "method_id": "local_pickup", "method_title": "Pickup at Leeds"}])
    world.network.at("store-1", "pick", order.tasks("store-1")[0]["allocation"], "1")
    world.network.at("store-1", "pickup", "stage", order.number, "--pickup-id", "P-1", "--code", "123456")
    wait("the customer is told", lambda: ["ready" in note["note"] for note in order.read("/notes") if note["customer_note"]], [True])
    world.network.at("store-1", "pickup", "hand-over", "P-1", "--code", "123456")
    order.is_now("completed")
    order.books(CUP)


def shop_cancels(world: World) -> None:
    order = world.buy({"JUG": 3}).taken()
    world.shows("JUG", 47)
    order.set(status="cancelled")
    order.has_units(JUG=0)
    world.shows("JUG", 50)
    # WooCommerce's cancellation pays nothing back.
    has_problem(order, "refund")
    world.shop("POST", f"orders/{order.id}/refunds", amount=order.read()["total"])
    order.books(0, 3 * CUP + DELIVERY)


def shop_removes_units(world: World) -> None:
    order = world.buy({"TRAY": 3}).taken()
    order.refund(1)
    order.has_units(TRAY=2)
    order.ship()
    order.is_now("completed")
    order.books(2 * CUP + DELIVERY, CUP)
    world.shows("TRAY", 48)


def shop_refunds(world: World) -> None:
    order = world.buy({"CUP": 3}).taken()
    order.ship()
    order.refund(1)
    order.take_back()
    order.books(2 * CUP + DELIVERY, CUP)
    world.shop("POST", f"orders/{order.id}/refunds", amount="2.50")
    order.books(2 * CUP + DELIVERY - 250, CUP + 250)
    expect("refunds in the shop", order.paid_back(), [250, CUP])


def restock_at_next_save(world: World) -> None:
    """woocommerce/woocommerce#29502. Only wp-admin's form has the fault, so the test adds the unit itself."""
    order = world.buy({"BOWL": 3}).taken()
    order.ship()
    order.refund(1, api_restock=False)
    has_problem(order, "Refund without return")
    order.grant(line=1, quantity=1)
    order.books(2 * CUP + DELIVERY, CUP)
    wait("the problem, and refunds in the shop", lambda: (order.row()["trouble"], order.paid_back()), ("", [CUP]))
    world.shows("BOWL", 47)
    world.shop("PUT", f"products/{world.shop.ids['BOWL']}", stock_quantity=48)
    world.shows("BOWL", 47)


def refunded_on_both_sides(world: World) -> None:
    order = world.buy({"CUP": 3}).taken()
    order.ship()
    order.refund(1, api_restock=False)
    has_problem(order, "receive the return")
    expect("the order's page tells of it", "receive the return" in world.owner.request(f"/orders/{order.number}")[1], True)
    order.take_back()
    order.books(2 * CUP + DELIVERY, CUP)
    wait("the problem, and refunds in the shop", lambda: (order.row()["trouble"], order.paid_back()), ("", [CUP]))
    left = world.call("RefundService/GetRefunds", order_id=order.number)["lines"][0]
    expect("units that a site could still refund", left["returned"] - left["refunded_with_return"], 0)


def late_address(world: World) -> None:
    order = world.buy({"CUP": 1}).taken()

    def change(street: str, postcode: str) -> None:
        order.set(shipping=order.read()["shipping"] | {"address_1": street, "city": "York", "postcode": postcode})
        wait("the order's page has the new address", lambda: street in world.owner.request(f"/orders/{order.number}")[1])

    order.tasks()
    change("9 New Street", "YO1 7HH")
    wait("the site's work goes to York", lambda: [task["ship_to"]["postal_code"][:3] for task in order.tasks()], ["YO1"])
    expect("holds before packing", order.story()["holds"], [])
    for step in ("pick", "pack"):
        world.network.at("dc-1", step, order.tasks()[0]["allocation"], "1")
    wait("the packing is known", lambda: world.call("OrderService/GetOrder", order_id=order.number)["status"]["lines"][0]["allocations"][-1]["packed"])
    change("4 Late Lane", "YO24 1AB")
    wait("holds", lambda: len(order.story()["holds"]), 1)


def network_cancels(world: World) -> None:
    order = world.buy({"CLOCK": 3}).taken()
    with world.link.fault(f"POST orders/{order.id}/refunds", lose_first_answer()):
        order.cancel()
        order.books(0, 3 * CUP + DELIVERY)
        wait("the order has ended in the shop", lambda: order.read()["status"] in ("cancelled", "refunded"))
    expect("refunds in the shop", order.paid_back(), [3 * CUP + DELIVERY])
    world.shows("CLOCK", 50)


def network_removes_units(world: World) -> None:
    order = world.buy({"MIRROR": 3}).taken()
    order.cancel(1)
    order.grant(cancelled=True)
    wait("refunds in the shop", order.paid_back, [CUP])
    order.ship()
    order.is_now("completed")
    expect("units refunded in the shop", sum(line["quantity"] for refund in order.read("/refunds") for line in refund["line_items"]), -1)
    order.has_units(MIRROR=2)
    order.books(2 * CUP + DELIVERY, CUP)
    world.shows("MIRROR", 48)


def network_refunds(world: World) -> None:
    order = world.buy({"CUP": 3}).taken()
    order.ship()
    order.take_back()
    order.grant(line=1, quantity=1, with_return=True)
    wait("refunds in the shop", order.paid_back, [CUP])
    order.books(2 * CUP + DELIVERY, CUP)


def lost_refund(world: World) -> None:
    order = world.buy({"CUP": 3}).taken()
    order.ship()
    order.is_now("completed")
    with world.link.fault(f"POST orders/{order.id}/refunds", lose_first_answer()):
        # An equal amount must not pass for a repeat.
        for refunds in ([CUP], [CUP, CUP]):
            order.grant(line=1, quantity=1)
            wait("refunds in the shop", order.paid_back, refunds)
    order.books(CUP + DELIVERY, 2 * CUP)


def gateway_cannot_refund(world: World) -> None:
    order = world.buy({"CUP": 3}, "bacs")
    order.set(status="processing")
    order.taken().ship()
    order.grant(line=1, quantity=1)
    has_problem(order, "9.99")
    expect("the shop's trouble", world.call("ShopService/ListShops")["shops"][0]["trouble"], "")
    order.refund(1, api_refund=False, api_restock=False)
    wait("the problem after a refund by hand", lambda: order.row()["trouble"], "")
    order.books(2 * CUP + DELIVERY, CUP)
    expect("refunds in the shop", len(order.read("/refunds")), 1)


SCENARIOS = [
    two_parcels, cash_on_delivery, bank_transfer, pickup, shop_cancels, shop_removes_units, shop_refunds, restock_at_next_save, network_cancels,
    network_removes_units, network_refunds, gateway_cannot_refund, late_tracking, shop_reopens, lost_note, lost_refund,
    refunded_on_both_sides, late_address,
]

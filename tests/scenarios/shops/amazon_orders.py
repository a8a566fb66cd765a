"""The scenarios of amazon.py that follow one order or item each. They run side by side. Numbers are issues of amzn/selling-partner-api-models."""

import itertools
import time
from collections.abc import Callable
from datetime import date
from typing import Any

from tests.doubles.amazon_double import NO_PACKAGE, Call, Fault
from tests.doubles.amazon_seller import GERMANY, Refused, stamp
from tests.scenarios.shops.amazon_world import World
from tests.scenarios.shops.shopify_world import expect, wait
from tests.support.callers import request_id

# Gross prices in pence. The network's table has no rate for BOOK, and 20 % for the others.
CUP, SEAT, BOOK, DELIVERY = 1200, 2100, 800, 360
IOSS = "IM4420001201"


def first_fails(refusal: Refused, has_effect: bool) -> Fault:
    calls = itertools.count()

    def fault(_: Call, carry_out: Callable[[], Any]) -> Any:
        if next(calls):
            return carry_out()
        if has_effect:
            carry_out()
        raise refusal

    return fault


def reserve_for_web(world: World, item: str, units: int) -> None:
    lines = [{"line": 1, "stock_key": {"item": item}, "quantity": units}]
    rival = {"reservation_id": request_id(), "channel": "web", "ship_to": {"country_code": "GB"}, "lines": lines}
    world.call("reservations", reservation=rival, hold_seconds=3600)


def await_searches(world: World, count: int = 2) -> None:
    """Waits until the desk has been sent all that has happened so far, and has come back for more."""
    for _ in range(count):
        now = time.time()
        wait("the next search", lambda: world.amazon.searched_until > now)


def two_parcels(world: World) -> None:
    order = world.buy({"CUP": 3}, delivery=DELIVERY).taken()
    first = order.ship(1, "DHL")
    expect("status after the first parcel", order.sold["fulfillment"]["fulfillmentStatus"], "PARTIALLY_SHIPPED")
    second = order.ship()
    order.books(3 * CUP + DELIVERY)
    expect("packages", order.packages(), [(first, 1), (second, 2)])
    expect("carriers", [package["carrier"] for package in order.sold["packages"]], ["DHL", "own"])


def confirmation_is_repeated(world: World) -> None:
    """5094"""
    order = world.buy({"CUP": 1}).taken()
    with world.amazon.fault("confirmShipment", order.id, first_fails(Refused(500), has_effect=False)):
        tracking = order.ship()
    expect("references", order.references(), order.references()[:1] * 2)
    expect("packages", order.packages(), [(tracking, 1)])


def confirmation_seems_to_fail(world: World) -> None:
    """5037, and an answer that is lost. A second unit stays open, so that a new reference would make a second package."""
    for refusal in (Refused(400, "InvalidInput", NO_PACKAGE), Refused(0)):
        order = world.buy({"CUP": 2}).taken()
        with world.amazon.fault("confirmShipment", order.id, first_fails(refusal, has_effect=True)):
            first = order.ship(1)
            second = order.ship()
        order.has_no_problem()
        expect("packages and confirmations", (order.packages(), len(order.references())), ([(first, 1), (second, 1)], 2))


def confirmation_is_refused(world: World) -> None:
    """5037, when the package is not there."""
    def refuse(*_: object) -> None:
        raise Refused(400, "InvalidInput", NO_PACKAGE)

    order = world.buy({"CUP": 1}).taken()
    with world.amazon.fault("confirmShipment", order.id, refuse):
        tracking = order.send()
        order.has_problem("matching package")
    order.retry()
    wait("packages", order.packages, [(tracking, 1)])
    order.has_no_problem()


def pending(world: World) -> None:
    """5139"""
    world.shows("VASE", 2, 2, 2)
    paid, never_paid = (world.buy({"VASE": 1}, is_pending=True) for _ in range(2))
    wait("pending orders wait", lambda: [order.row().get("state") for order in (paid, never_paid)], ["new", "new"])
    world.shows("VASE", 1, 3, 1)
    expect("the network has no order", world.owner.request(f"/v1/orders/{paid.number}")[0], 404)
    world.amazon.pay(paid.id)
    world.amazon.cancel(never_paid.id, "AMAZON")
    paid.taken().ship()
    paid.books(CUP)
    world.shows("VASE", 2, 2, 1)
    expect("the cancelled order is not placed", world.owner.request(f"/v1/orders/{never_paid.number}")[0], 404)


def buyer_asks_to_cancel(world: World) -> None:
    """jlevers/selling-partner-api#414"""
    order = world.buy({"JUG": 2}).taken()
    order.tasks()
    world.amazon.ask_to_cancel(order.id)
    order.asks_person("cancel")
    wait("the order's state", lambda: order.story()["state"], "held")
    world.amazon.cancel(order.id)
    order.has_units(JUG=0)
    world.shows("JUG", 50, 0, 50)
    expect("confirmations", order.references(), [])


def network_cancels(world: World) -> None:
    order = world.buy({"CUP": 1}).taken()
    order.cancel()
    order.asks_person("Seller Central")
    world.amazon.cancel(order.id)
    wait("exceptions", lambda: world.exceptions(order.number), "")


def deadline(world: World) -> None:
    order = world.buy({"CUP": 1}, country="DE", vat={"CUP": 19}, withheld=("CUP",), ioss=IOSS).taken()
    day = date.fromisoformat(order.sold["fulfillment"]["shipByWindow"]["latestDateTime"][:10])
    wanted = [f"{day.day} {day:%b}", IOSS]
    wait("the latest shipping day and the IOSS number on the order's page", lambda: [text for text in wanted if text in world.page(f"/orders/{order.number}")], wanted)
    customs = "The order crosses a customs border, and gets no label yet: Cup has no customs code, no country of origin"
    wait("exceptions while there is time", lambda: world.exceptions(order.number), customs)
    with world.amazon.lock:
        urgent = world.buy({"CUP": 1})
        urgent.sold["fulfillment"]["shipByWindow"]["latestDateTime"] = stamp(time.time() + 3600)
    urgent.taken().asks_person("ship")
    urgent.ship()
    wait("exceptions after the shipment", lambda: world.exceptions(urgent.number), "")


def zero_tax(world: World) -> None:
    """1766 and 3004"""
    order = world.buy({"CUP": 2}, delivery=DELIVERY).taken()
    order.ship()
    order.books(2 * CUP + DELIVERY)
    wait("VAT and sales", lambda: (order.posted("Tax"), order.posted("Income")), (400 + 60, 2000 + 300))
    world.buy({"BOOK": 1}).asks_person("no tax rate")


def stated_tax(world: World) -> None:
    """Amazon's total holds. Where the table has another rate, that comes out of the price, and the item is an exception."""
    order = world.buy({"CUP": 2, "SEAT": 1}, vat={"CUP": 20, "SEAT": 5}, delivery=DELIVERY, discount=240).taken()
    order.ship()
    order.books(2 * CUP + SEAT + DELIVERY - 240)
    wait("VAT and sales", lambda: (order.posted("Tax"), order.posted("Income")), (400 + 350 + 60 - 40, 2000 + 1750 + 300 - 200))
    wait("the item's exception", lambda: "stated 5% VAT" in world.exceptions(order.id))


def amazon_remits_one_line(world: World) -> None:
    order = world.buy({"CUP": 1, "SEAT": 1}, vat={"CUP": 20}, withheld=("CUP",)).taken()
    order.ship()
    order.books(1000 + SEAT)
    wait("VAT of the other line, and sales", lambda: (order.posted("Tax"), order.posted("Income")), (350, 1000 + 1750))


def parts_do_not_add_up(world: World) -> None:
    with world.amazon.lock:
        order = world.buy({"CUP": 1})
        order.sold["orderItems"][0]["proceeds"]["proceedsTotal"]["amount"] = order.sold["proceeds"]["grandTotal"]["amount"] = "13.07"
    order.asks_person("13.07")
    expect("the order is not placed", order.row()["state"], "new")
    world.amazon.cancel(order.id)


def other_marketplace(world: World) -> None:
    order = world.buy({"CUP": 1}, market=GERMANY)
    order.asks_person("marketplace")
    world.amazon.cancel(order.id)


def other_seller_skus(world: World) -> None:
    """One offer matches by its barcode, and one by a rule."""
    wait("units of both offers", lambda: (world.shown("old/bowl #1"), world.shown("TRAY-AMZ")), (50, 50))
    order = world.buy({"old/bowl #1": 2, "TRAY-AMZ": 1})
    order.has_units(BOWL=2, TRAY=1)
    order.ship()


def listed_late(world: World) -> None:
    """3945: the order appears with a time that a search has already passed."""
    await_searches(world)
    with world.amazon.lock:
        order = world.buy({"CUP": 1})
        order.sold["createdTime"] = order.sold["lastUpdatedTime"] = stamp(world.amazon.searched_until - 60 / world.amazon.speed)
    order.has_units(CUP=1)


def sale_is_reported_late(world: World) -> None:
    """Another channel takes all that it can before Amazon's order is known."""
    world.shows("LAST", 2, 2, 2)
    order = world.buy({"LAST": 2})
    reserve_for_web(world, "LAST", 2)
    wait("units promised to Amazon's buyer", lambda: order.story()["lines"][0]["promised"], 2)
    world.shows("LAST", 0, 0, 0)


def patch_has_no_effect(world: World) -> None:
    """5327 and 2633: units stay set aside for as long as Amazon shows them."""
    world.shows("RARE", 2, 2, 2)
    world.amazon.stuck.add("RARE")
    patches = len(world.amazon.seen("patchListingsItem", "RARE"))
    reserve_for_web(world, "RARE", 2)
    wait("the lower level is sent again", lambda: len(world.amazon.seen("patchListingsItem", "RARE")) >= patches + 2)
    expect("units shown, set aside and free", (world.shown("RARE"), world.set_aside("RARE"), world.free("RARE")), (2, 2, 0))
    world.amazon.stuck.remove("RARE")
    world.shows("RARE", 1, 1, 1)


def fulfilled_by_amazon(world: World) -> None:
    """odoo/documentation#10103"""
    order = world.buy({"CLOCK": 1})
    world.amazon.pack(order.id)
    world.receive("dc-1", {"CLOCK": 5, "MIRROR": 5})
    world.shows("MIRROR", 55, 0, 55)
    await_searches(world)
    expect("patches, and the units at Amazon", (world.amazon.seen("patchListingsItem", "CLOCK"), world.shown("CLOCK")), ([], 6))
    expect("the network's own units", world.free("CLOCK"), 55)


SCENARIOS = [
    two_parcels, confirmation_is_repeated, confirmation_seems_to_fail, confirmation_is_refused, pending, buyer_asks_to_cancel, network_cancels, deadline,
    zero_tax, stated_tax, amazon_remits_one_line, parts_do_not_add_up, other_marketplace, other_seller_skus, listed_late, sale_is_reported_late,
    patch_has_no_effect, fulfilled_by_amazon,
]

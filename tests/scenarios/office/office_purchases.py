"""A buyer orders above the limit, amends and closes short, and a controller approves: for office.py."""

from typing import Any

from tests.scenarios.office.office_days import GREY, day
from tests.support.office_staff import Office

NAME = "Calder Yarns"
QUANTITY, COST = "lines[0].quantity", "lines[0].cost"


def add_supplier(office: Office) -> None:
    def call(name: str, method: str, request: dict[str, Any]) -> Any:
        return office.session(name).call(f"SupplierService/{method}", request)

    supplier = {"supplier_id": "calder", "name": NAME, "currency_code": "GBP", "payment_days": 30, "lead_time_days": 8, "minimum_order_minor": 100_000}
    call("cora", "DecideSupplierChange", {"change_id": call("bea", "CreateSupplier", {"supplier": supplier})["change_id"], "approve": True})
    prices = [{"from_units": 1, "pack_price_minor": 10_800}, {"from_units": 60, "pack_price_minor": 9_900}]
    call("bea", "SetSupplierItems", {"supplier_id": "calder", "items": [{"item": GREY, "supplier_sku": "CY-1", "pack_units": 6, "prices": prices}]})


def approve(office: Office, link: str, what: str, pattern: str) -> None:
    page = office.browser.here()
    office.checks.that(not office.browser.all("[value=approve]"), f"the buyer can't approve her own {what}")
    office.become("cora")
    office.go_to("/today")
    office.follow(link)
    office.sees(f"the controller sees the {what}", pattern)
    office.inspect(what)
    office.press("Approve")
    office.become("bea")
    office.open(page.removeprefix(office.base))


def write(office: Office) -> str:
    """Submits an order above the limit, and returns its number."""
    office.go_to("/purchase-orders")
    office.press("New purchase order")
    office.fill({"supplier_id": NAME, "node": "Daventry", "freight": "20"})
    office.add_line("CY-1", GREY)
    office.fill({QUANTITY: "40"})
    office.press("Submit")
    office.sees("a broken pack is refused", "packs of 6: enter 36 or 42")
    office.inspect("refused")
    office.fill({QUANTITY: "42"})
    office.press("Submit")
    office.sees("so is an order below the minimum", r"minimum order.*244\.00")
    office.fill({QUANTITY: "180"})
    office.sees("the cost follows the price break", r"£2,970\.00.*£2,990\.00 Needs approval")
    office.picture("purchase-order")
    office.press("Save draft")
    office.press("Edit")
    office.fill({COST: "16.125"})
    office.press("Submit for approval")
    return office.text("h1")


def purchases(office: Office) -> None:
    add_supplier(office)
    office.become("bea")
    office.go_to("/purchase-orders")
    office.press("Approval limit")
    office.fill({"limit": "2,500", "rates": "usd 0.79"})
    office.save()
    approve(office, "/purchase-orders/limits", "limit", r"£1,000\.00 £2,500\.00 1 USD none 0\.79 GBP")
    number = write(office)
    approve(office, number, "order", r"above the limit of £2,500\.00.*£16\.125 List price £16\.50")
    office.sees("the order is placed", "Received 0 of 180")
    office.act("Record confirmation", {"expected_date": day(office, 30).isoformat()})
    office.press("Amend")
    office.fill({QUANTITY: "240", "expected_date": day(office, 40).isoformat(), "reason": "Cold spell"})
    office.inspect()
    office.save()
    approve(office, number, "amendment", r"Received 0 of 180.*£2,922\.50 £3,890\.00")
    office.shop.service("node-dc-1", "inbound", "receive", number, "1", "60")
    office.sees("a delivery shows beside the ordered date", "Partly received.*Received 60 of 240.*Ordered for")
    office.act("Close short", {"reason": "Out of yarn"})
    office.sees("the history has every step", "Closed: Out of yarn.*Received 60.*Amendment approved.*Confirmed.*Edited.*Created")
    office.inspect("closed")
    office.press("Duplicate")
    office.go_to("/purchase-orders")
    office.sees("a copy is a draft at list prices", r"Draft.*£3,980\.00", "tbody tr")
    office.inspect()

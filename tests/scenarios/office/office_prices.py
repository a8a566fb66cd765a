"""Prices by rule for a customer group, and a phone order with that price and a code, for office.py."""

from tests.support.office_staff import Office


def prices(office: Office) -> None:
    """Gives trade customers their own price of the kettle, and sells one with a discount code."""
    office.become("mel")
    office.go_to("/prices")
    office.press("Change by rule")
    office.fill({"query": "kettle", "group": "trade", "direction": "Lower prices", "percent": "90", "ending": "99", "reason": "Trade list"})
    office.press("Preview changes")
    office.checks.that("0.99 or 99.00" in office.text(".error"), "an ambiguous ending is refused")
    office.fill({"ending": ".99"})
    office.press("Preview changes")
    office.sees("the preview warns of a price below cost", "KETTLE-STEEL.*Below cost", "tbody tr")
    office.inspect("with a preview")
    office.fill({"percent": "10"})
    office.press("Change 1 price")
    office.sees("an edited rule is previewed again", r"differ from the preview.*£30\.99")
    office.save()
    office.follow("view=groups")
    office.sees("the list has the group's price", r"group trade.*£30\.99", "tbody tr")
    office.inspect("of groups")
    rule = {"promotion_id": "phone", "name": "Thank you", "kind": "amount", "amount_minor": 100, "currency_code": "GBP", "needs_code": True}
    plan = {"rule": rule | {"targets": {"items": ["KETTLE-STEEL"]}}}
    office.session("mel").call("PromotionService/SavePromotion", {"plan": plan, "start": True, "code": "THANKS"})

    office.become("dana")
    address = {"lines": ["7 Example Road"], "city": "York", "postal_code": "YO1 7HH", "country_code": "GB"}
    office.session("dana").call("CustomerService/SetCustomer", {"customer_id": "cafe", "details": {"name": "Corner Cafe", "address": address}})
    office.open("/customers/cafe")
    office.fill({"group": "trade"})
    office.press("Set group")
    office.inspect("with a group")
    office.press("New order")
    office.add_line("kettle", "KETTLE-STEEL")
    office.fill({"lines[0].quantity": "1", "codes": "thanks, typo"})
    office.sees("the order has the group's price and the discount", r"£30\.99.*Thank you.*£29\.99")
    office.inspect("with codes")
    office.save()
    office.press("Open order")
    office.sees("the order names its promotion", r"Thank you THANKS £1\.00")
    office.inspect("with discounts")

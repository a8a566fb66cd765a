"""Promotions from the form to their results, for office.py. The shop's goods cost half of their price before tax."""

from typing import Any

from tests.support.office_staff import Office

KINDS = {
    "amount": ({"amount": "1.50", "min_spend_minor": "120"}, "spend £120.00 or more get £1.50 off each unit of Teapot"),
    "price": ({"price": "19.99"}, "a price of £19.99 each for Teapot"),
    "set": ({"set_quantity": "2", "price": "40"}, "any 2 for £40.00 among Teapot"),
    "tiers": ({"tier0.from": "50", "tier0.percent": "7.5", "tier1.from": "100", "tier1.amount": "12"}, "7.5% off from £50.00, £12.00 off from £100.00"),
    "buy": ({"buy_quantity": "9", "get_quantity": "1"}, "1 free for every 9 bought"),
    "delivery": ({"min_spend_minor": "75"}, "spend £75.00 or more get free delivery"),
}


def stored(office: Office) -> Any:
    return office.session("mel").call("PromotionService/ListPromotions", {})["promotions"]


def begin(office: Office, kind: str, entries: dict[str, str]) -> None:
    office.go_to("/promotions")
    office.press("New promotion")
    office.tick("kind", kind)
    office.fill(entries)
    office.add_line("teapot", "TEAPOT")


def nothing_picked(office: Office) -> None:
    office.go_to("/promotions")
    office.press("New promotion")
    office.fill({"name": "Teapots", "percent": "5", "find": "teapot"})
    office.press("Save draft")
    office.checks.that("Nothing is picked" in office.text(), "a search without a pick doesn't reduce all items")


def every_kind(office: Office) -> None:
    for kind, (entries, sentence) in KINDS.items():
        begin(office, kind, {"name": f"Teapot {kind} offer", **entries})
        if kind == "delivery":
            office.tick("combines_with_items")
        office.press("Save draft")
        office.checks.that(sentence in office.text(".plate"), f"the summary says: {sentence}")
        draft = stored(office)[0]
        office.press("Edit")
        office.inspect("tiers" if kind == "tiers" else "")
        office.save()
        started = stored(office)[0]
        office.checks.that((started["plan"], started["state"]) == (draft["plan"], "running"), "the form starts the draft unchanged")


def low_margin(office: Office) -> None:
    begin(office, "percent", {"name": "Winter tableware sale", "percent": "120", "budget_minor": "500", "code": "winter 20"})
    office.add_line("lamp", "LAMP")
    office.press("Check")
    office.checks.that("up to 100" in office.text(".error"), "a discount above 100% is marked")
    office.fill({"percent": "20", "min_quantity": "4", "expected_uplift_percent": "50"})
    office.press("Check")
    office.checks.that("Low · 37.5%" in office.text() and "Cost unknown" in office.text(), "low margins and unknown costs are shown")
    office.inspect("checked", dark=True)
    office.picture("promotion")
    office.press("Submit for approval")
    office.sees("it waits", "Awaiting approval")
    office.press("Test basket")
    office.add_line("teapot", "TEAPOT")
    office.fill({"lines[0].quantity": "5", "delivery_minor": "3.95"})
    office.save()
    for verdict in ("Applied Winter tableware sale −£21.60", "Doesn't combine with Winter", "£12.00 short", "Total £86.40"):
        office.checks.that(verdict in office.text(), f"the test basket says: {verdict}")
    office.inspect()
    office.press("Codes")
    office.act("Generate codes", {"count": "20", "prefix": "vip"})
    office.sees("single-use codes are listed", r"VIP\w{12} Available 2 0 1", "tbody tr")
    office.inspect()
    office.become("cora")
    office.go_to("/today")
    office.follow("/promotions/promotion")
    office.inspect("waiting")
    office.press("Approve")
    office.sees("it runs once it is approved", "Running", ".head")


def results(office: Office) -> None:
    basket = {"order_id": "WINTER-1", "channel": "web", "currency_code": "GBP"}
    quote = office.session("dana").call("PriceService/QuotePrices", {**basket, "codes": ["Winter20"], "lines": [{"item": "TEAPOT", "quantity": 5}]})
    line = {"line": 1, "stock_key": {"item": "TEAPOT"}, "quantity": 5, "price": quote["lines"][0]["price"]}
    order = {**basket, "payment_terms": "prepaid", "ship_to": {"country_code": "GB", "postal_code": "N1"}, "lines": [line]}
    request = {"order": order, "customer": {"name": "W. Example"}, "price_signature": quote["price_signature"]}
    office.session("dana").call("CustomerService/PlaceOrderForCustomer", request)
    # The order states no tax, so all that the customer pays is sales.
    office.sees("the results and the budget have the order", r"Sales £86\.40.*47\.9%.*£21\.60 of £500\.00 spent")
    office.inspect("running")
    started = len(stored(office))
    for button in ("Pause", "Resume", "More actions", "Duplicate", "Save draft", "More actions", "Delete draft"):
        office.press(button)
    office.checks.that([one["state"] for one in stored(office)] == ["running"] * started, "a pause and a deleted copy leave no trace")
    office.inspect()
    office.press("Shops")
    office.inspect()


def promotions(office: Office) -> None:
    office.become("cora")
    office.go_to("/settings/margin")
    office.fill({"percent": "40"})
    office.save()
    office.inspect()
    office.become("mel")
    nothing_picked(office)
    every_kind(office)
    low_margin(office)
    results(office)

"""A buyer onboards a supplier, enters its prices, and merges a name from old data into it: for office.py."""

from tests.scenarios.office.office_days import GREY
from tests.support.office_staff import Office

NAME = "Pennine Wool Ltd"
PRICE_LIST = f"Trade prices\n\nSupplier SKU;Your ref;Case size;Case price;From qty\nPW-1;{GREY};6;108,00;\nPW-1;{GREY};6;99,00;60\nPW-2;;6;50,00;\n"


def approve(office: Office, summary: str) -> None:
    office.become("cora")
    office.go_to("/today")
    office.sees("the controller is asked", summary)
    office.follow("/suppliers/show")
    office.inspect(summary)
    office.press("Approve")
    office.become("bea")
    office.search("pennine")


def onboard(office: Office) -> None:
    office.go_to("/suppliers")
    office.press("New supplier")
    office.fill({"name": NAME, "vat_number": "987 6543 54", "street": "1 Example Way", "city": "Halifax", "country": "United Kingdom"})
    office.fill({"minimum_order": "1,000", "iban": "GB33 BUKB 2020 1555 5555 56", "contacts-1-name": "J. Example", "contacts-1-email": "j"})
    for field, right in (("vat_number", "987 6543 53"), ("contacts-1-email", "j@pennine.example"), ("iban", "GB33 BUKB 2020 1555 5555 55")):
        office.press("Submit for approval")
        office.checks.that(bool(office.browser.all(f"[name='{field}'][aria-invalid]")), f"a mistyped {field} is marked")
        office.fill({field: right})
    office.inspect()
    office.save()
    office.sees("the buyer can't approve her own supplier", "GB987654353.*Waits for another buyer")
    approve(office, "New supplier")
    office.press("Edit")
    office.fill({"lead_time_days": "8"})
    office.save()
    office.sees("a lead time needs no approval", r"Active.*Saved.*£1,000\.00 Lead time 8 working days.*j@pennine")


def prices(office: Office) -> None:
    office.upload("pennine.csv", PRICE_LIST)
    office.fill({"supplier": "pennine wool"})
    office.browser.click(".savebar [value=preview]")
    office.sees("the preview has the break, and names the unknown item", r"none of your items.*99\.00 GBP for 60\+ units")
    office.inspect("price list")
    office.press("Import 2 rows")
    office.search("pennine")
    office.press("Items and prices")
    office.follow(f"item={GREY}")
    office.press("Add price")
    office.fill({"prices[2].from_units": "600", "prices[2].price": "90"})
    office.inspect()
    office.save()
    office.tick("key", GREY)
    office.press("Prefer this supplier")
    office.sees("the item has three prices", r"PW-1 Yes 6 0 £108\.00 £99\.00 from 60 units · £90\.00 from 600", "tbody tr")
    office.inspect()


def merge(office: Office) -> None:
    order = ("--supplier", "P. Wool", "--node", "dc-1", "--expected", "2099-01-01", "--currency", "GBP", "--line", f"{GREY}=6@108.00")
    office.shop.service("coordinator", "purchase", "create", "OLD-7", *order)
    office.go_to("/suppliers")
    office.sees("a name in an order gets a record", r"P\. Wool Not approved", "tbody tr")
    office.inspect()
    office.press("P. Wool")
    office.act("Merge", {"into": NAME})
    approve(office, "Merge supplier")
    office.shop.service("node-dc-1", "inbound", "receive", "OLD-7", "1", "6")
    office.sees("the duplicate's delivery counts for the supplier", r"On time 100\.0% 1 of 1.*OLD-7")
    office.inspect()
    office.press("Compare suppliers")
    office.sees("and in the comparison", rf"{NAME} 1 100\.0% 100\.0% 0\.0%", "tbody tr")
    office.inspect()


def suppliers(office: Office) -> None:
    office.become("bea")
    onboard(office)
    prices(office)
    merge(office)

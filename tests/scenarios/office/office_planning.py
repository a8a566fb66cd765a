"""A planner goes from old sales to draft orders and transfers, by the planning pages: for office.py."""

import base64
import csv
import datetime
import json
import math
import random
import re
from decimal import Decimal
from typing import Any

from tests.scenarios.office.office_days import day
from tests.support.office_staff import OWNER, Office, Stuck

# Units a day at each site.
RATES = {"MUG-BLUE": 12, "PLATE-26": 9, "KETTLE-STEEL": 4}
SUPPLIER = "stoke-homeware"


def call(office: Office, name: str, method: str, request: dict[str, Any]) -> Any:
    status, answer = office.session(name).request(f"/v1/{method}", json.dumps(request).encode(), "application/json")
    if status != 200:
        raise Stuck(f"{method} answers {status}: {answer}")
    return json.loads(answer)


def request_id(office: Office) -> str:
    return str(re.findall(r'name="request" value="([^"]+)"', office.session("bea").request("/planning")[1])[0])


def history(today: datetime.date) -> str:
    """57 weeks of sales, which fill the gap in the file of the planner's day. Ten days ago, Leeds sold 900 plates at once."""
    chance, rows = random.Random(1), ["Date,Site,Channel,SKU,Quantity,Net sales,Cost,Currency"]
    for back in range(1, 400):
        for site in ("store-1", "dc-1"):
            for item, rate in RATES.items():
                units = round(rate * (1 + math.sin(back / 30) / 4) * chance.uniform(0.4, 1.6))
                units += 900 * ((back, site, item) == (10, "store-1", "PLATE-26"))
                rows.append(f"{today - datetime.timedelta(back)},{site},phone,{item},{units},{units * 8}.00,{units * 3}.00,GBP")
    rows.append(f"{today - datetime.timedelta(370)},store-1,phone,OLD-VASE,3,300.00,100.00,GBP")
    return "\n".join(rows) + "\n"


def prepare(office: Office) -> None:
    supplier = {"supplier_id": SUPPLIER, "name": "Stoke Homeware", "currency_code": "GBP", "lead_time_days": 10}
    created = call(office, "bea", "SupplierService/CreateSupplier", {"request_id": request_id(office), "supplier": supplier})
    call(office, "cora", "SupplierService/DecideSupplierChange", {"change_id": created["change_id"], "approve": True})
    items = [{"item": item, "pack_units": 12, "is_preferred": True, "prices": [{"from_units": 1, "pack_price_minor": 3600}]} for item in RATES]
    call(office, "bea", "SupplierService/SetSupplierItems", {"supplier_id": SUPPLIER, "items": items})
    file = base64.b64encode(history(day(office, 0)).encode()).decode()
    call(office, "pete", "SalesService/ImportSales", {"request_id": request_id(office), "name": "history.csv", "file": file})


def sales_report(office: Office) -> None:
    """The vase sold only last year."""
    office.open("/sales?by=item")
    office.sees("the report has what sold only last year", r"OLD-VASE.*£300\.00", "tbody")
    with office.session("pete").opener.open(f"{office.base}/sales?by=item&export=csv") as answer:
        rows = list(csv.DictReader(answer.read().decode("utf-8-sig").splitlines()))
    net, last_year = (sum(Decimal(row[column]) for row in rows) for column in ("all_net", "last_year_net"))
    office.sees("its totals are those of the export, with imported history", f"£{net:,} .*£{last_year:,}", "tfoot")


def stock_without_cost(office: Office) -> None:
    """An import values it at the supplier's price, or leaves it out."""
    change = {"request_id": request_id(office), "products": [{"product_id": "JUG", "edits": [
        {"field": "name", "value": "Jug"}, {"item": "JUG", "field": "weight_grams", "value": "500"}, {"item": "JUG", "field": "status", "value": "active"},
    ]}]}
    call(office, OWNER, "ProductService/SubmitProductChange", change)
    office.wait("the jug is an item", lambda: office.session(OWNER).request("/v1/items/JUG")[0] == 200)
    offer = {"item": "JUG", "pack_units": 12, "prices": [{"from_units": 1, "pack_price_minor": 3600}]}
    call(office, "bea", "SupplierService/SetSupplierItems", {"supplier_id": SUPPLIER, "items": [offer]})
    office.become(OWNER)
    office.upload("stock.csv", "Style,Product name,SKU,Price,Daventry\nJUG,Jug,JUG,9.00,7\nPAN,Pan,PAN,9.00,5\n", "Products with prices and stock")
    office.sees("the jugs have the supplier's price", r"£21\.00")
    office.sees("the pans have none", "left out, because they have no cost")


def settle(office: Office) -> None:
    def is_done() -> bool:
        status = office.session("pete").call("PlanningService/GetPlanStatus", {})["status"]
        return not status.get("is_running") and not status.get("has_changes")

    office.wait("the plan is up to date", is_done)


def settings(office: Office) -> None:
    office.press("Settings")
    office.fill({"monthly_budget_minor": "90000", "holidays": "Black Friday"})
    office.press("Save")
    office.checks.that("not a date and a name" in office.text(".error"), "a holiday without a date is marked")
    office.fill({"holidays": f"{day(office, 60)} Spring fair"})
    office.save()
    office.browser.run("scrollTo(0, document.body.scrollHeight)")
    office.press("Edit Leeds")
    office.fill({"warehouse": "Daventry", "transfer_days": "1"})
    office.inspect()
    office.save()
    office.sees("Leeds is refilled overnight", "Leeds Daventry 7 1", "tbody tr")
    office.inspect()
    office.press("Rules")
    office.press("Edit Fast movers")
    office.fill({"service": "98,5 %"})
    office.save()
    office.sees("fast movers have their new target", "Fast movers.*Service target 98.5%", "tbody tr")
    office.inspect()


def forecast(office: Office) -> None:
    office.open("/planning/item?item=PLATE-26&site=store-1")
    office.sees("the large order waits for a decision", "Undecided")
    office.press("One-off")
    office.sees("it is left out", "Left out of the forecast", "tbody tr")
    office.fill({"first_date": str(day(office, 0)), "last_date": str(day(office, 6)), "quantity": "100", "reason": "Window <display>"})
    office.press("Save override")
    office.sees("the override is the forecast", "next 7 days 100 .*Window <display>")
    settle(office)
    office.open("/planning/item?item=PLATE-26&site=store-1")
    office.inspect(dark=True)
    office.picture("forecast")
    office.press("Remove")
    office.sees("the override is removed", "next 7 days [5-8][0-9] ")
    office.press("Edit for all sites")
    office.fill({"method": "Min/max", "minimum": "9", "maximum": "5"})
    office.press("Save")
    office.checks.that(bool(office.browser.all("[name=maximum][aria-invalid]")), "a maximum below the minimum is marked")
    office.inspect()


def proposals(office: Office) -> None:
    office.press("Review all")
    office.inspect(dark=True)
    office.picture("proposals")
    sums = re.findall(r"(?m)^(\d+ forecast.*) = (\d+)$", office.text("tbody th small"))
    totals = [sum(int(term.replace("− ", "-").replace(" ", "")) for term in re.findall(r"(?:^|[+−] )\d+", line)) for line, _ in sums]
    office.checks.that(len(sums) >= 4 and totals == [int(total) for _, total in sums], f"all {len(sums)} lines add up")

    office.open("/planning/proposals?item=KETTLE-STEEL&site=dc-1&select=page")
    office.press("Dismiss")
    office.sees("the kettles are put off", "1 proposal dismissed.*No open proposals")
    settle(office)
    office.open("/planning/proposals?item=MUG-BLUE&select=page")
    office.browser.type("[aria-label^='Quantity of'][aria-label$='Daventry']", "1200")
    office.press("Accept")
    office.sees("the mugs are a draft order of 100 packs, and a transfer", "Stoke Homeware to Daventry Draft £3,600.00 Transfers")
    office.inspect()
    office.follow("/transfers/")
    office.sees("the transfer is released", "Ready to ship", ".head")
    office.go_to("/planning")
    office.press("Plan now")
    settle(office)
    office.open("/planning/proposals?item=MUG-BLUE")
    office.checks.that("No open proposals" in office.text(), "a new plan does not propose them again")


def planning(office: Office) -> None:
    """Sets planning up, corrects a forecast, reads the risks, and accepts proposals."""
    office.become("pete")
    office.go_to("/planning")
    office.inspect("at first")
    prepare(office)
    office.go_to("/planning")
    settings(office)
    settle(office)
    sales_report(office)
    forecast(office)
    office.go_to("/planning")
    settle(office)
    office.press("Risks")
    office.sees("a stockout has its amount and its day", "Stockout £.*Out of stock from", "tbody tr")
    office.inspect()
    office.press("Proposals")
    office.inspect()
    proposals(office)
    stock_without_cost(office)

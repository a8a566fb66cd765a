"""The end of a month, for quarter.py: the pages must equal the tally, the month must close, and Today must come to an end."""

import csv
import datetime
import io
import re

from tests.scenarios.business.quarter_business import OPENING_STOCK, STORES, Business
from tests.scenarios.business.quarter_supply import TRANSIT
from tests.support import figures
from tests.support.checks import eventually, expect
from tests.support.figures import MONEY, Pages


def stock_differences(business: Business) -> list[str]:
    found = []
    for site in OPENING_STOCK:
        business.owner.open(f"/stock?site={site}&export=csv")
        shown = {row["item"]: int(row["on_hand"]) for row in csv.DictReader(io.StringIO(business.owner.file.decode("utf-8-sig")))}
        counted = ((item.sku, business.tally.stock[site, item]) for item in business.items)
        found += [f"{sku} at {site}: {shown.get(sku, 0)} on the page, {units} in the tally" for sku, units in counted if shown.get(sku, 0) != units]
    return found


def money_differences(business: Business, month: datetime.date, bank_balance: int) -> list[str]:
    pages, tally, income = Pages(business.owner), business.tally, f"/reports/income-statement?first={month:%Y-%m}&last={month:%Y-%m}"
    fees = sum(map(figures.number, re.findall(rf"\|Payment fees[^|]*\|({MONEY})", pages.text(income))))
    losses = sum(map(figures.number, re.findall(rf"\|Credit losses\|({MONEY})", pages.text(income))))
    compared = {
        "net sales": (pages.read("/sales?period=last-month", rf"\|Net sales\|({MONEY})"), tally.net_sales),
        "net revenue": (pages.read(income, rf"\|Net revenue\|({MONEY})"), tally.net_sales),
        "cost of sales": (pages.read(income, rf"\|Cost of sales\|({MONEY})"), -tally.cost_of_sales),
        "gross profit": (pages.read(income, rf"\|Gross profit\|({MONEY})"), tally.net_sales - tally.cost_of_sales - tally.stock_losses),
        "payment fees": (fees, -tally.payment_fees),
        "bad debts": (losses, -tally.bad_debts),
        "bank": (pages.accounts("Bank"), bank_balance),
        "payables": (pages.accounts("Accounts payable"), tally.payables),
        "receivables": (pages.accounts("Accounts receivable"), tally.receivables + tally.old_debts),
        "customers' credits": (pages.accounts("Unapplied cash"), tally.customer_credits),
        "gift cards": (pages.accounts("Gift cards") + pages.accounts("Store credit"), tally.gift_cards.total()),
        "money at Stripe": (pages.accounts("Payments in transit"), tally.at_stripe),
        "goods in transit": (pages.accounts("Goods in transit"), tally.stock_value(TRANSIT)),
    }
    compared |= {f"stock value at {site}": (pages.accounts(f"Inventory, {site.title()}"), tally.stock_value(site)) for site in OPENING_STOCK}
    for store in STORES:
        compared[f"cash at {store}"] = (pages.accounts(f"Cash clearing, {store.title()}"), tally.cash[store])
        compared[f"card takings of {store}"] = (pages.accounts(f"Card clearing, {store.title()}"), tally.cards[store])
    return [f"{name}: {shown:.2f} on the page, {pence / 100:.2f} in the tally" for name, (shown, pence) in compared.items() if shown * 100 != pence]


def return_page(quarter_end: datetime.date) -> str:
    return f"/vat/return?entity=MAIN&id=VAT-{quarter_end:%Y-%m}"


def vat_differences(business: Business, quarter_end: datetime.date, boxes: dict[int, int]) -> list[str]:
    pages = Pages(business.owner)
    shown = {box: pages.read(return_page(quarter_end), rf"\|{box}\|[^|]*\|({MONEY})") for box in boxes}
    return [f"box {box}: {shown[box]} on the page, {pence / 100:.2f} in the tally" for box, pence in boxes.items() if shown[box] * 100 != pence]


def compare(business: Business, month: datetime.date, bank_balance: int, quarter_end: datetime.date) -> None:
    """On the morning after the month, before anybody trades."""

    def differences() -> str:
        found = stock_differences(business) + money_differences(business, month, bank_balance)
        found += [f"the payment run left {business.tally.left_unpaid / 100:.2f} unpaid"] * bool(business.tally.left_unpaid)
        return "".join(f"\n  {one}" for one in found + vat_differences(business, quarter_end, business.tally.vat_boxes()))

    eventually(f"{month:%B} differs from the tally", differences)


def close(business: Business, month: datetime.date) -> None:
    """No check is waived."""
    owner = business.owner
    owner.wait_for(r"^(?!.*This check can be waived)", f"/books?period={month:%Y-%m}")
    owner.press("Soft close")
    owner.press("Hard close")
    expect("is closed" in owner.text(), f"{month:%B} is not closed: {owner.text()}")


def file_return(business: Business, quarter_end: datetime.date, boxes: dict[int, int]) -> None:
    business.owner.send(return_page(quarter_end), "Mark as filed", times=2)
    found = vat_differences(business, quarter_end, boxes)
    expect("Filed" in business.owner.text() and not found, f"the filed return: {found} {business.owner.text()}")


def dismiss_notices(business: Business) -> None:
    owner = business.owner
    owner.open("/setup")
    for _ in owner.controls("Dismiss"):
        owner.press("Dismiss", times=2)


def end_today(business: Business) -> None:
    """The owner resolves the shortages, whose credit notes have come, and dismisses restarts. Nothing else may wait."""
    owner = business.owner

    def waiting() -> object:
        dismiss_notices(business)
        owner.open("/today?whose=all")
        if shortages := owner.controls("Received less than ordered"):
            owner.open(shortages[0]["href"])
            if "/today/exception" not in owner.here:
                owner.open(next((link["href"] for link in owner.main.all("a") if link["href"].startswith("/today/exception")), owner.here))
            # The site's answer to the last one may be on its way, or may have come since Today was opened.
            if "Waiting for the site" in owner.text() or "This is resolved already" in owner.text():
                return owner.text()
            owner.press("Mark as resolved", {"resolution": "credited"})
            return waiting()
        return [link.text() for link in owner.main.all("a") if link["href"].startswith("/today/case")] and owner.text()

    eventually("cases wait on Today", waiting)

"""An owner's ten daily questions, for office.py. The answers are those of the shop after the days in `DAYS_BEFORE`."""

import re

from tests.scenarios.office.office_days import GREY, day
from tests.support.office_staff import OWNER, Office

DAYS_BEFORE = ("planner", "buyer", "receivables", "payables")


def balance(office: Office, *accounts: str) -> int:
    """Finance's debits less credits, in pence, of the accounts that begin with these names."""
    rows = office.session(OWNER).call("LedgerService/GetTrialBalance", {})["balances"]
    return sum(int(row.get("debit_minor", 0)) - int(row.get("credit_minor", 0)) for row in rows if row["account"].startswith(accounts))


def pounds(pence: int) -> str:
    """A pattern for the amount."""
    return re.escape(f"£{pence // 100:,}.{pence % 100:02}")


def questions(office: Office) -> None:
    """Each begins on the page that follows the sign-in, and has its answer after at most two clicks."""
    office.sign_in(OWNER, office.shop.password)
    first_page = office.browser.here()
    office.sees("the overview compares sales with last year", "last year", "h1")
    office.inspect(dark=True)
    office.picture("overview")
    by_channel = {"entity": "retail", "from_date": str(day(office, -29)), "to_date": str(day(office, 0)), "by": "MARGIN_BY_CHANNEL"}
    margins = office.session(OWNER).call("ReportService/GetMargin", by_channel)["rows"]
    phone = next(row for row in margins if row.get("key") == "phone")
    owed, owing = balance(office, "Assets:AccountsReceivable"), -balance(office, "Liabilities:AccountsPayable")
    office.checks.that((owed, owing) == (5_500, 11_000), f"finance has the debts that the clerks left: {owed}, {owing}")
    row = "tbody tr"
    # Question, links to click or a word to search for, the part of the page with the answer, the answer.
    for question, links, part, answer in (
        ("what sold yesterday", ["main a[href*='by=item&period=yesterday']"], row, r"(?s)(?=.*MUG-BLUE.*£52\.50)(?=.*KETTLE-STEEL.*£58\.00)"),
        ("what is low", ["main a[href^='/stock?'][href*='view=short']"], row, "PLATE-26.*Low"),
        ("where is item X", ["HOODIE-BLUE-L", "main a[href^='/stock/item']"], row, "Daventry 45 .*\nLeeds 8 "),
        ("what is on order", ["main a[href='/incoming']"], row, f"{GREY}.*PO-1001.*Daventry.* 30 "),
        ("which orders are late", ["main a[href*='/orders?view=late']"], ".tabs [aria-current]", "^Late 0$"),
        ("who owes me", ["main a[href='/receivables']"], row, f"Model Cafe Ltd.*{pounds(owed)}"),
        ("what do I owe", ["main a[href='/payables']"], row, f"(?i)example.knitwear.*{pounds(owing)}"),
        ("best sellers", ["main a[href*='by=product']:not([href*='channel='])"], row, "^.*KETTLE-STEEL.*\n.*MUG-BLUE"),
        ("margin by channel", ["main a[href*='by=channel']"], row, f"Phone.*{pounds(int(phone['margin_minor']))}"),
        ("what is my stock worth", ["main a[href^='/reports/stock-value']"], "tfoot tr", pounds(balance(office, "Assets:Inventory:"))),
    ):
        office.browser.run("localStorage.clear()")
        office.browser.go(first_page)
        for link in links:
            (office.browser.click if " " in link else office.search)(link)
        found = office.text(part)
        is_right = len(links) <= 2 and bool(re.search(answer, found))
        office.checks.that(is_right, question if is_right else f"{question}: {answer!r} is not in {found!r}")

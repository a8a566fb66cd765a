"""A month's bank statement of 60 lines, for a shop with two stores, is reconciled in Chromium without typing an account.

    python3 -m tests.scenarios.office.bank --program target/debug/stockmesh [--axe axe.min.js] [--shots DIR]

The script plays the bank: it works the statement out from the sales that it rings up. It prints the clicks from the file to the last match.
"""

import argparse
import datetime
import json
import random
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

from tests.support.callers import request_id
from tests.support.driver import ELEMENT, Checks, Refused
from tests.scenarios.business.first_day import OWNER, CountingBrowser, Owner, company, review, start, tax
from tests.scenarios.office.office_import import accept, wait_for
from tests.support.office_staff import PASSWORD, Session, Stuck

STORES = ("Keswick", "Kendal")
OPENING, FEE_PERMILLE = 1_825_000, 17
FIRST_DAY = datetime.date.today() - datetime.timedelta(days=29)
# Lines that only a person can place: day, text, pence, the account's name in the reports, and the VAT rate.
COSTS = [
    (1, "SO LAKELAND ESTATES 0117", -144_000, "Rent", "20"),
    (3, "DD BRITISH GAS 8831920", -21_360, "Utilities", "20"),
    (17, "DD BRITISH GAS 8831977", -18_840, "Utilities", "20"),
    (6, "BACS WAGES WK 1", -96_000, "Salaries", ""),
    (13, "BACS WAGES WK 2", -96_000, "Salaries", ""),
    (20, "BACS WAGES WK 3", -101_250, "Salaries", ""),
    (27, "BACS WAGES WK 4", -96_000, "Salaries", ""),
    (9, "DD HISCOX 55120", -4_210, "Insurance", ""),
]
BILLS = [("F-101", 36_000), ("F-102", 12_450), ("F-107", 80_000)]
Line = tuple[int, str, int]


def day(number: int) -> datetime.date:
    return FIRST_DAY + datetime.timedelta(days=number)


def pounds(pence: int) -> str:
    return f"{pence / 100:.2f}"


def upload(office: Owner, path: Path, content: str) -> None:
    path.write_text(content)
    office.browser.ask("POST", f"/element/{office.browser.find('main [name=file]')}/value", {"text": str(path)})
    office.browser.click("main button.main")


def open_shop(office: Owner, folder: Path) -> None:
    company(office)
    tax(office)
    office.next_step("Sites", "Add sites")
    for store in STORES:
        office.fill({"site.name": store, "site.kind": "Store", "site.address.lines": "1 Main Street", "site.address.city": store})
        office.save()
        office.told("Site added")
    office.open("/items/import")
    upload(office, folder / "items.csv", "SKU,Name,Price incl. VAT,Cost,Weight (g),Stock Keswick,Stock Kendal\nMUG,Mug,11.94,4.00,350,5000,5000\n")
    wait_for(office.browser, "Update preview")
    office.checks.that("Import finished" in accept(office.browser), "the stores have stock")


def trade(program: str, business: Path) -> tuple[list[Line], int]:
    """Rings up four weeks in both stores. Returns the lines of card payouts and banked cash, and the cards' fees."""
    draw, lines, fees = random.Random(80), [], 0  # noqa: S311
    for store in STORES:
        cards, cash = ([draw.randint(5, most) * 1194 for _ in range(28)] for most in (60, 20))
        rows = ["receipt,time,item,quantity,paid,tender"]
        for tender, takings in (("card", cards), ("cash", cash)):
            rows += [f"{tender}-{n},{day(n)} 12:00,MUG,{pence // 1194},{pounds(pence)},{tender}" for n, pence in enumerate(takings)]
        receipts = business.parent / f"{store}.csv"
        receipts.write_text("\n".join(rows) + "\n")
        node, keys = store.lower(), business / "certificates"
        address = re.findall(r'listen = "(.*)"', (business / "config" / f"node-{node}.toml").read_text())[0]
        command = [program, "service", "node", "counter", "import", str(receipts), "--currency", "GBP", "--tax", "GB:20", "--node", node]
        command += ["--address", address, "--tls-ca", str(keys / "ca.pem"), "--tls-cert", str(keys / "operator.pem")]
        done = subprocess.run([*command, "--tls-key", str(keys / "operator-key.pem")], capture_output=True, text=True, check=False)
        if done.returncode:
            raise Stuck(f"the receipts of {store} are refused: {done.stdout} {done.stderr}")
        # Four payouts for single days and one for the weekend; the last days are still on their way.
        runs = [(week + first, week + last) for week in range(0, 28, 7) for first, last in ((0, 0), (1, 1), (2, 2), (3, 3), (4, 6))]
        for first, last in runs[:18]:
            gross = sum(cards[first : last + 1])
            fee = (gross * FEE_PERMILLE + 500) // 1000
            lines.append((last + 1, f"WORLDPAY {draw.randint(10**7, 10**8)}", gross - fee))
            fees += fee
        lines += [(week + 7, f"CASH PAID IN {store.upper()}", sum(cash[week : week + 7]) // 500 * 500) for week in range(0, 28, 7)]
    return lines, fees


def open_bills(office: Owner) -> None:
    office.open("/suppliers")
    office.press("New supplier")
    office.fill({"name": "Fenwick Glass Ltd", "country": "United Kingdom", "iban": "GB29NWBK60161331926819", "currency_code": "GBP"})
    office.save()
    office.follow("/suppliers/bank-account")
    office.sees("runs wait for the call", "leave this supplier out")
    office.inspect()
    office.act("Mark as verified", {"note": "Called their office"})
    office.told("Verified")
    office.open("/setup")
    office.follow("/setup/opening")
    office.inspect()
    office.press("Open bills")
    for number, pence in BILLS:
        office.fill({"supplier": "Fenwick Glass Ltd", "number": number, "amount": pounds(pence)})
        office.fill({"dated": str(day(-20)), "due": str(day(10)), "date": str(day(-1))})
        office.save()
    office.inspect()
    for number, _ in BILLS:
        office.open("/payables/bills?view=blocked")
        office.press(number)
        office.browser.type("form:has([value=approve]) [name=reason]", "from the old books\n")
        office.told("Approved and posted")


def trial_balance(office: Owner, folder: Path) -> None:
    """An unknown column is chosen by hand, and a corrected file replaces the first."""
    for equipment in (2_500, 2_600):
        office.open("/setup/opening")
        path = folder / "old-books.csv"
        path.write_text(f",Owned,Credit\nOffice equipment,{equipment},\nTrade creditors,,1284.50\nBank loan,,900\nTotal,1,1\n")
        office.browser.ask("POST", f"/element/{office.browser.find('main [name=file]')}/value", {"text": str(path)})
        office.press("Read file")
        office.fill({"column-1": "Debit"})
        office.press("Read file")
        office.inspect("from a file")
        office.save()
        office.press("Approve")
        office.told("Approved and posted")


def signed_in(office: Owner) -> Session:
    session = Session(office.base)
    session.submit("/sign-in", {"name": OWNER, "password": PASSWORD})
    return session


def phone_order(office: Owner) -> str:
    office.go_to("/orders")
    office.press("New order")
    office.press("New customer")
    office.fill({"name": "C. Caller", "street": "5 Example Road", "city": "York", "postal_code": "YO1 7HH", "country": "United Kingdom"})
    office.add_line("mug", "MUG")
    office.fill({"lines[0].quantity": "2"})
    office.save()
    office.press("Open order")
    office.sees("the order waits for its transfer", "Record bank transfer: £23.88")
    order, session = office.browser.here().split("/orders/")[1].split("?")[0], signed_in(office)
    # The page offers an invoice before finance has heard of the order. Until then, finance refuses both the invoice and this list.
    of_order = json.dumps({"order_id": order}).encode()
    office.wait("finance knows the order", lambda: session.request("/v1/BillingService/ListBills", of_order, "application/json")[0] == 200)
    office.sees("an invoice can be requested", "Issue invoice")
    office.press("Issue invoice")
    office.save()
    office.sees("it has a document to pay against", "(?s)An invoice is requested.*Pro forma invoice")
    return order


def open_invoice(office: Owner) -> None:
    office.open("/setup/opening/invoices")
    for answer in ("waits for approval", "is entered already"):
        office.fill({"customer": "C. Caller", "number": "INV-77", "amount": "300", "due": str(day(10))})
        office.browser.click("main button.main")
        office.told(answer)


def statement(lines: list[Line]) -> str:
    """In a layout that is not built in."""
    rows, balance = ["Transaction Date,Transaction Description,Debit Amount,Credit Amount,Balance"], OPENING
    for number, text, pence in sorted(lines):
        balance += pence
        rows.append(f"{day(number)},{text},{pounds(-pence) if pence < 0 else ''},{pounds(pence) if pence > 0 else ''},{pounds(balance)}")
    return "\n".join(rows) + "\n"


def row(office: Owner, text: str, css: str) -> str:
    """A control in the first row with this text; empty if there is none."""
    script = f"return [...document.querySelectorAll('tbody tr')].find((it) => it.cells[0].innerText.includes({text!r}))?.querySelector({css!r})"
    return str((office.browser.run(script) or {}).get(ELEMENT, ""))


def reconcile(office: Owner, browser: CountingBrowser) -> None:
    """Counts a click for each field that is typed in, and two for each choice from a list."""
    office.press("Book opening balance")
    office.picture("bank")
    office.inspect("with lines", dark=True)
    office.checks.that("of C. Caller" in office.text(), "a prepayment names its customer")
    office.press("Accept")
    often = Counter(name for *_, name, _ in COSTS)
    for name, (_, text, _, _, rate) in {cost[3]: cost for cost in reversed(COSTS)}.items():
        form = f"form:has([aria-label='Account: {text}'])"
        browser.choose(f"{form} select", name)
        browser.clicks += 2
        if rate:
            browser.type(f"{form} [name=rate]", rate)
            browser.clicks += 1
        if often[name] > 1:
            browser.click(f"{form} [name=rule]")
        browser.click(f"{form} button")
        office.told("1 bank line matched")
    office.press("Accept")

    browser.hit(row(office, "TFR SAVINGS", "a"))
    office.inspect()
    office.fill({"transfer": "Savings"})
    browser.clicks += 1
    office.save()
    # The script accepts what is left as proposed. The books' balances tell whether that was right.
    while "No bank line waits" not in office.text():
        if not browser.all("tbody .part"):
            raise Stuck("a line has no proposal")
        browser.click("tbody form:has(.part) button")
        office.told("1 bank line matched")


def check_books(office: Owner, lines: list[Line], fees: int, order: str) -> None:
    closing = f"£{(OPENING + sum(pence for *_, pence in lines)) / 100:,.2f}"
    office.sees("the account is reconciled", "Reconciled", ".head")
    office.checks.that(office.text(".figure").split() == [closing] * 2, f"both balances are {closing}: {office.text('.figure')!r}")
    office.press("Matched")
    office.inspect("matched")
    office.browser.hit(row(office, "C CALLER", "button"))
    office.told("Match undone")
    office.press("To match")
    office.browser.hit(row(office, "C CALLER", "button"))
    office.told("1 bank line matched")
    session = signed_in(office)
    balances = session.call("LedgerService/GetTrialBalance", {})["balances"]
    books = {one["account"]: int(one.get("debit_minor", 0)) - int(one.get("credit_minor", 0)) for one in balances}
    vat = sum(-pence // 6 for _, _, pence, _, rate in COSTS if rate)
    wanted = {"Expenses:PaymentFees": fees, "Assets:InputTax:GB": vat, "Liabilities:AccountsPayable": 0, "Assets:Bank:Savings": 200_000}
    for account, pence in (wanted | {"Assets:TransferClearing": 0, "Assets:FixedAssets": 260_000, "Liabilities:Loans": -90_000}).items():
        office.checks.that(books.get(account, 0) == pence, f"{account} has {pence}: {books.get(account)}")
    office.open(f"/orders/{order}")
    office.wait("the transfer has released its order", lambda: "On hold" not in office.text(".head") and "Bank transfer" in office.text())
    office.open("/overview")
    office.sees("the overview shows the cash", f"(?s)Cash at bank.*{closing}")
    office.inspect()
    office.open(f"/books?period={day(0):%Y-%m}&check=BANK_BALANCE")
    office.sees("the close's check of the balances passes", "Bank balances as on the statements.*Passed", ".checklist li")
    office.press("Export for accountant")
    office.inspect()


def undo_by_api(office: Owner, order: str) -> None:
    session = signed_in(office)
    lines = session.call("BankService/GetBankAccount", {"entity": "MAIN", "bank": "Main", "currency_code": "GBP", "matched": True})["lines"]
    line = next({name: one[name] for name in ("statement_id", "line")} for one in lines if order in one["text"])
    session.call("BankService/UnmatchBankLine", {"request_id": request_id(), "line": line})
    office.open(f"/orders/{order}")
    office.sees("an undo at finance holds the order", "On hold", ".head")
    office.sees("its transfer is not called declined", "Taken back")
    office.open("/receivables")
    office.sees("and its debt is listed", f"(?s)Unpaid orders that are not on account.*{order}.*£23.88")
    office.open("/bank")
    office.press("Main")
    office.browser.hit(row(office, "C CALLER", "button"))
    office.told("1 bank line matched")


def second_account(office: Owner, folder: Path) -> None:
    """The transfer arrives three days later, as the first line of the other account."""
    office.open("/imports?kind=statements&bank=savings")
    upload(office, folder / "savings.csv", f"Date,Description,Amount,Balance\n{day(25)},FROM CURRENT,2000.00,7000.00\n")
    wait_for(office.browser, "Update preview")
    office.press("Import 1")
    wait_for(office.browser, "1 statement")
    office.press("View")
    office.inspect()
    office.press("Savings")
    office.sees("a transfer on its way is no opening money", r"the bank had £5,000\.00 more")
    office.press("Book opening balance")
    office.press("Change")
    office.press("Start again")
    office.fill({"transfer": "Main"})
    office.browser.click("main button.main")
    office.told("has posted this transfer already")
    office.press("Start again")
    office.browser.click("[name=take]")
    office.save()
    office.checks.that(office.text(".figure").split() == ["£7,000.00"] * 2, f"the transfer is posted once: {office.text('.figure')!r}")
    # Before the exchange, all accounts are in pounds and can be added up.
    review(office)


def paid_in_euros(office: Owner, folder: Path) -> None:
    office.open("/imports?kind=statements&bank=Savings")
    upload(office, folder / "more.csv", f"Date,Description,Amount,Balance\n{day(29)},GLAS GMBH EUR 200.00,-172.40,6827.60\n")
    wait_for(office.browser, "Update preview")
    office.press("Import 1")
    wait_for(office.browser, "1 statement")
    office.press("View")
    office.press("Savings")
    office.press("Find or split")
    office.act("Record currency exchange", {"currency": "EUR", "foreign": "200"})
    office.sees("the exchange is proposed for its line", "(?s)This line is.*Currency exchange.*Left to match: £0.00")
    office.save()
    office.sees("and settles it", "Reconciled", ".head")
    office.open("/reports/income-statement")
    office.press("Enter exchange rate")
    office.browser.run(f"document.querySelector('[name=date]').value = '{day(29)}'")
    office.fill({"rate": "0.862", "source": "ECB"})
    office.save()


def month(office: Owner, browser: CountingBrowser, program: str, folder: Path) -> None:
    open_shop(office, folder)
    lines, fees = trade(program, folder / "business")
    open_bills(office)
    trial_balance(office, folder)
    order = phone_order(office)
    open_invoice(office)
    lines += [cost[:3] for cost in COSTS]
    lines += [(4, "FENWICK GLASS F-101 F-102", -48_450), (18, "FENWICK GLASS F-107", -30_000), (25, "FENWICK GLASS F-107", -50_000)]
    lines += [(0, "ACCOUNT FEE", -850), (28, "GROSS INTEREST", 412), (22, "TFR SAVINGS", -200_000), (28, f"C CALLER {order}", 2_388)]
    lines += [(14, "CARD MACHINE FEE", -1_900)]
    office.checks.that(len(lines) == 60, f"the statement has 60 lines: {len(lines)}")

    browser.clicks = 0
    office.go_to("/bank")
    office.press("Import statement")
    upload(office, folder / "statement.csv", statement(lines))
    browser.clicks += 2
    preview = wait_for(browser, "Update preview")
    office.checks.that("£18,250.00" in preview and "60 lines" in preview, "the preview has the opening balance and the lines")
    office.inspect("statement")
    office.press("Import 1")
    wait_for(browser, "1 statement")
    office.press("View")
    page = browser.here()
    office.open("/payables/runs/new")
    office.sees("a run leaves bills unticked that the bank seems to have paid", "A bank line seems to have paid it")
    office.checks.that(not browser.all("tbody :checked"), "none is ticked")
    office.inspect()
    browser.go(page)
    reconcile(office, browser)
    print(f"60 lines reconciled with {browser.clicks} clicks")
    check_books(office, lines, fees, order)
    undo_by_api(office, order)
    second_account(office, folder)
    paid_in_euros(office, folder)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=shutil.which("stockmesh") or "target/release/stockmesh")
    parser.add_argument("--axe", type=Path, help="axe.min.js of axe-core; without it accessibility is not checked")
    parser.add_argument("--shots", type=Path, help="folder for pictures of the pages")
    parser.add_argument("--manual", type=Path, help="folder for the manual's screenshots")
    arguments = parser.parse_args()
    if arguments.shots:
        arguments.shots.mkdir(parents=True, exist_ok=True)
    with ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-bank-", ignore_cleanup_errors=True)))
        browser = CountingBrowser(f"{folder}/office")
        cleanup.callback(browser.end)
        checks = Checks(browser, arguments.shots, arguments.axe.read_text() if arguments.axe else "")
        office = Owner(start(arguments.program, folder, cleanup), browser, checks)
        office.manual = arguments.manual
        try:
            month(office, browser, arguments.program, folder)
        except (Stuck, Refused) as error:
            checks.that(False, f"the month stops: {error}\n        {browser.here()}: {office.text()[:4000]}")
    print(f"{len(checks.wrong)} wrong" if checks.wrong else "all as it should be")
    return 1 if checks.wrong else 0


if __name__ == "__main__":
    sys.exit(main())

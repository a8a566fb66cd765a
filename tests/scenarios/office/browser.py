"""People at work on the desk's pages: in a real browser, against a shop of real processes, each in a role of their own.

    python3 -m tests.scenarios.office.browser --program target/release/stockmesh-sim [--axe axe.min.js] [--keyboard] [--shots DIR] [ROLE ...]

Customer service has the roles phone, service, changes and refunds, a store manager today and sites, a planner stock, a controller books and prices;
others opens prices, messages, the API and a customer's pages. The default is all of them. An associate works on other pages: floor.py.

It needs chromium and chromedriver on PATH (Debian: chromium, chromium-driver) and installs nothing. With
--axe (npm: axe-core) every page is checked for accessibility, light and dark; with --keyboard nobody touches the mouse. The exit status is 0 only
when every step showed what it should. --shots keeps pictures and source of each page.
"""

import datetime
import json
import quopri
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.support.checks import until, verdict
from tests.support.driver import WIDE, Browser, Checks, Keyboard, Refused, page_options
from tests.support.launcher import Shop

PASSWORD = "one of the long passwords"
PEOPLE = {
    "dana": ["customer-service"],
    "mona": ["store-manager"],
    "sam": ["store-manager@store-1"],
    "cora": ["controller"],
    "pete": ["planner"],
}
# Items of the shop, for a change of prices.
ITEMS = ("MUG-BLUE", "KETTLE-STEEL", "TOWEL")


def hire(shop: Shop) -> None:
    """Accounts for people of every role."""
    for name, roles in PEOPLE.items():
        shop.service("desk", "account", "add", name, *[word for role in roles for word in ("--role", role)], typed=PASSWORD)


def sign_in(browser: Browser, shop: Shop, name: str) -> None:
    browser.size(WIDE)
    browser.go(shop.address + "sign-in")
    browser.type("#name", name)
    browser.type("#password", PASSWORD)
    browser.click("button.main")


def answer_the_phone(browser: Browser, checks: Checks, shop: Shop) -> None:
    """The way of a person who answers a customer's call."""
    browser.size(WIDE)
    browser.go(shop.address)
    checks.page("sign-in")
    browser.type("#name", shop.name)
    browser.type("#password", "not the password")
    browser.click("button.main")
    checks.that("don't belong together" in browser.text("[role=alert]"), "a wrong password is refused in words")
    browser.type("#password", shop.password)
    browser.click("button.main")
    browser.press("Orders")
    checks.page("orders")
    checks.that(len(browser.all("tbody tr")) >= 4, "the latest orders are there")

    # "J. Example here. I ordered two mugs, where are they?" The number is on the phone's display.
    begun = time.monotonic()
    browser.type("[type=search]", "01632 960145\n")
    found = browser.text("main")
    checks.that("SHOP-1001" in found and "SHOP-1004" in found and "SHOP-1002" not in found, "the phone number finds both orders")
    checks.page("found")
    browser.press("SHOP-1001")
    took = time.monotonic() - begun
    checks.that("SHOP-1001" in browser.text("h1") and "J. Example" in browser.text(".head"), "the order is theirs")
    said = browser.text(".plate")
    checks.that("mug" in said.lower() and re.search("left|delivered", said), f"the answer can be read out: {said!r}")
    page = browser.text("main")
    number = re.search(r"EP\d{13}GB", page)
    checks.that("2 Example Road" in page and bool(number), "address and tracking number are there")
    checks.that("£25.20, all settled" in page, "so is the money: 2 × 7.50 + 6.00, and 20 % of tax")
    checks.page("order")
    print(f"      from the call to the answer: {took:.1f} s, pictures included")

    browser.type("[type=search]", f"{number[0][:6].lower()} {number[0][6:]}\n")
    checks.that("SHOP-1001" in browser.text("h1"), "a tracking number leads to its order")
    browser.type("[type=search]", "a.sample@example.org\n")
    found = browser.text("main")
    checks.that("Customers" in found and "SHOP-1002" in found and "SHOP-1001" not in found, "an e-mail address finds them and their only order")
    browser.type("[type=search]", "1002\n")
    checks.that("SHOP-1002" in browser.text("h1"), "the digits of a number lead to its order")
    checks.page("order-open")
    browser.type("[type=search]", "nobody@example.org\n")
    checks.that("Nothing found" in browser.text("h1"), "nobody is found in words")
    checks.page("nothing")
    browser.go(shop.address + "orders/NO-SUCH-ORDER")
    checks.that("no order" in browser.text("h1").lower(), "an order that there is not is told in words")
    checks.page("refused")
    browser.go(shop.address + "orders")
    browser.click(".me summary")
    browser.press("Sign out")
    browser.go(shop.address + "orders/SHOP-1001")
    checks.that(bool(browser.all("#password")), "after signing out nothing is shown")


def help_a_customer(browser: Browser, checks: Checks, shop: Shop) -> None:
    """Customer service cancels, refunds and holds, each after a look at what it does."""
    sign_in(browser, shop, "dana")
    bar = browser.text("nav.side")
    checks.that("Orders" in bar and "Close" not in bar and "Site" not in bar, f"customer service sees its own pages: {bar!r}")
    order = shop.address + "orders/SHOP-1002"
    browser.go(order)
    browser.press("Cancel items")
    for line in (1, 3):
        browser.type(f"[name='units.{line}']", "0")
    browser.press("Review")
    said = browser.text("main")
    checks.that("Asked to stop: 1 unit at Daventry" in said and "£34.80 is owed" in said, "a cancellation says what it does to stock and money")
    checks.page("order-cancel")
    browser.press("Cancel 1 unit")
    checks.that("Sites are asked to stop 1 unit" in browser.text("[role=status]"), "it is done after the last word")
    checks.until("the kettle is owed to the customer", lambda: "£34.80 is owed to the customer" in browser.text("main"))
    checks.page("order-owed")
    sent = browser.run("return [...document.querySelectorAll('.action[open] input')].map(it => [it.name, it.value])")
    browser.press("Refund £34.80")
    checks.that("Refund of £34.80 granted" in browser.text("[role=status]"), "one press refunds it")
    # The same form once more, as a browser sends it that lost the answer.
    with browser.answered():
        browser.run(
            "const form = document.createElement('form'); form.method = 'post'; form.action = location.pathname + '/do';"
            f"for (const [name, value] of {json.dumps(sent)}) {{ const it = document.createElement('input'); it.name = name; it.value = value; form.append(it); }}"
            "document.body.append(form); form.requestSubmit()"
        )
    checks.that(browser.text("main").count("−£34.80") == 2, "a form that is sent twice refunds once: cancelled, and refunded")

    browser.go(shop.address + "orders/SHOP-1001")
    browser.press("Refund without return")
    browser.type("[name=amount]", "two")
    browser.press("Review")
    checks.that(bool(browser.all("[name=amount][value=two][aria-invalid]")), "a refused amount is kept, and marked")
    checks.page("order-refused")
    browser.type("[name=amount]", "2.00")
    browser.press("Review")
    checks.that("J. Example gets £2.00" in browser.text("main"), "an allowance names the customer and the amount")
    browser.press("Refund £2.00")
    checks.that("Refund of £2.00 granted" in browser.text("[role=status]"), "an allowance is given")
    checks.until("it is owed, because the desk has no payment to refund", lambda: "£2.00 is owed to the customer" in browser.text("main"))
    checks.page("order-outside")
    browser.press("Mark £2.00 as refunded")
    checks.until("a person's word settles it", lambda: "all settled" in browser.text("main"))

    browser.go(shop.address + "orders/SHOP-1004")
    browser.press("Hold order")
    browser.press("Review")
    browser.press("Hold order")
    checks.that("On hold" in browser.text("[role=status]"), "an order is put on hold")
    browser.click(".action[open] button.main")
    checks.that("Hold released" in browser.text("[role=status]"), "and goes on")


def change_an_order(browser: Browser, checks: Checks, shop: Shop) -> None:
    """Customer service adds goods and sends goods again; a controller approves a refund that is beyond its limit."""
    sign_in(browser, shop, "dana")
    browser.go(shop.address + "orders/SHOP-1003")
    browser.press("Change address")
    browser.type("details[open] [name=street]", "9 New Street")
    browser.press("Review")
    checks.that("picks it again with the change" in browser.text("main"), "a new address says that its site is asked")
    browser.press("Update order")
    checks.until("the site has followed the address", lambda: "Address changed" in browser.text("main"))
    checks.that("9 New Street" in browser.text("main"), "and the order goes there")
    browser.press("Add item")
    browser.type("details[open] [name=item]", "MUG-BLUE")
    browser.type("details[open] [name=price]", "nine")
    browser.press("Review")
    checks.that(bool(browser.all("[name=item][value=MUG-BLUE]") and browser.all("[name=price][aria-invalid]")), "a refused form keeps its entries")
    browser.type("details[open] [name=price]", "9.00")
    browser.press("Review")
    checks.that("1 × MUG-BLUE" in browser.text("main") and "£9.00 more is due" in browser.text("main"), "further goods are named with their price")
    checks.page("order-add")
    browser.press("Update order")
    checks.that("Order updated" in browser.text("[role=status]"), f"they are added: {browser.text('[role=status]')!r}")
    checks.until("the order has them", lambda: "Mug" in browser.text("main"))
    checks.until("and waits for their payment", lambda: "awaiting payment" in browser.text("main"))

    browser.go(shop.address + "orders/SHOP-1001")
    browser.press("Exchange or replace")
    browser.click("[name=keeps]")
    checks.page("order-exchange")
    browser.press("Review")
    checks.that("Send replacement?" in browser.text("h1"), f"goods are sent again after a look at the effects: {browser.text('main')!r}")
    checks.page("order-again")
    browser.press("Send replacement")
    checks.that("Exchanges" in browser.text("main"), f"the order names the new one: {browser.text('[role=status]')!r}")

    line = {"item": "PLATE-26", "quantity": 1, "sales_minor": 100_000, "taxes": [{"jurisdiction": "GB", "regime": "vat", "rate_ppm": 200_000}]}
    dear = {"order_id": "DEAR-1", "currency_code": "GBP", "ship_to": {"country_code": "GB", "postal_code": "LS1"}, "lines": [line]}
    (shop.folder / "dear.jsonl").write_text(json.dumps(dear))
    shop.service("coordinator", "order", "place-many", str(shop.folder / "dear.jsonl"))
    node = until(lambda: next((node for node in ("dc-1", "store-1") if "DEAR-1" in shop.service(f"node-{node}", "tasks", "--open")), None))
    shop.service(f"node-{node}", "ship", "--order", "DEAR-1", "--carrier", "own")
    browser.go(shop.address + "orders/DEAR-1")
    checks.until("money can go back once the goods have left", lambda: "Refund without return" in browser.text("main"))
    browser.press("Refund without return")
    browser.type("[name=amount]", "1100.00")
    browser.press("Review")
    browser.press("Refund £1,100.00")
    checks.that("second person" in browser.text("[role=status]"), "a refund beyond the limit waits")
    sign_in(browser, shop, "cora")
    browser.go(shop.address + "today")
    checks.until("a controller finds it", lambda: "Refund of order DEAR-1" in browser.text("main"))
    browser.press("Refund of order DEAR-1")
    checks.that("keeps the goods" in browser.text("main") and "dana" in browser.text("main"), "with its goods, and its first person")
    checks.page("today-refund")
    browser.press("Approve £1,100.00")
    checks.that("Refund of £1,100.00 approved" in browser.text("[role=status]"), "one press approves it")


def undo_an_exchange(browser: Browser, checks: Checks, shop: Shop) -> None:
    """Goods that were paid in cash are exchanged, and the customer wants the money after all."""
    price = ["--tax-included", "--vat-percent", "20", "--currency", "GBP", "--country", "GB"]
    shop.service("coordinator", "order", "place", "--id", "SWAP-1", "--line", "TOWEL=1@7.20", *price)
    shop.service("desk", "payment", "add", "cash-1", "SWAP-1", "7.20", "--kind", "cash", "--site", "store-1")
    node = until(lambda: next((node for node in ("dc-1", "store-1") if "SWAP-1" in shop.service(f"node-{node}", "tasks", "--open")), None))
    shop.service(f"node-{node}", "ship", "--order", "SWAP-1", "--carrier", "own")
    sign_in(browser, shop, "dana")
    browser.go(shop.address + "orders/SWAP-1")
    checks.until("goods that left can be exchanged", lambda: "Exchange or replace" in browser.text("main"))
    shop.service("desk", "order", "exchange", "SWAP-1", "1", "1", "TOWEL")
    shop.service("coordinator", "order", "cancel", "SWAP-1-x1")
    browser.go(shop.address + "orders/SWAP-1-x1")
    checks.until("the cancelled goods can be refunded", lambda: "Refund cancelled items" in browser.text("main"))
    said = browser.text("main")
    checks.that("Goods of order SWAP-1" in said and "have not come back" in said, "the page says what paid, and that the old goods are out")
    browser.press("Refund £7.20")
    checks.that("Refund of £7.20 granted" in browser.text("[role=status]"), "the refund is granted, and not called paid")
    checks.until("the money waits for the old goods", lambda: "Refund £7.20 anyway" in browser.text("main"))
    checks.page("order-back")
    browser.press("Refund £7.20 anyway")
    checks.until("it goes back in cash", lambda: "Cash (Leeds), order SWAP-1" in browser.text("main"))
    checks.that("£7.20 is owed to the customer" in browser.text("main"), "and is owed until somebody has paid it")
    checks.page("order-cash")
    browser.press("Mark £7.20 as refunded")
    checks.until("the order is settled", lambda: "all settled" in browser.text("main") and "To refund" not in browser.text("main"))


def run_the_day(browser: Browser, checks: Checks, shop: Shop) -> None:
    """A manager works off what waits; every case in one step."""
    # Two units of tea are promised, and all others were lost: nobody can replace them.
    tasks = json.loads(shop.service("node", "tasks", "--open", "--output", "json"))["tasks"]
    tea = next(task for task in tasks if "TEA-500" in json.dumps(task["stock_key"]))
    shop.service("node", "adjust", "TEA-500", "-38", "--reason", "loss")
    shop.service("node", "work", "short", tea["allocation"], "--reason", "nothing-there")
    shop.service("coordinator", "order", "hold", "SHOP-1004", "--reason", "review")
    sign_in(browser, shop, "mona")
    checks.that(browser.here().endswith("/overview"), "a manager begins with the overview")
    browser.go(shop.address + "today")
    checks.until("a missed pick is a case", lambda: "Short pick" in browser.text("main"))
    page = browser.text("main")
    checks.that("SHOP-1004 is on hold for review" in page, "so is the order on hold")
    checks.that(not re.search(r"\bk\d+-\d+-\d+", page), "cases name orders, and no ids of allocations")
    checks.page("today")
    export = browser.load("a[href*=export]")
    checks.that("SHOP-1004" in export and export.count("\r\n") > 2, "the export has the same cases")
    browser.press("Order SHOP-1004")
    checks.page("today-case")
    browser.press("Release 1 order")
    checks.that("1 order released" in browser.text("[role=status]"), "one press releases it")
    checks.that("SHOP-1004" not in browser.text(".split"), "and it waits no more")
    checks.page("today-after")

    # Two towels are missing on their shelf. Whoever counted them does not book it.
    shop.service("node", "count", "request", "--item", "TOWEL", "--reference", "Towels")
    count = json.loads(shop.service("node", "count", "list", "--output", "json"))["counts"][0]
    number = count["count_id"]
    shop.service("node", "count", "start", number)
    shop.service("node", "count", "record", number, "1", "28")
    shop.service("node", "count", "finish", number)
    checks.until("a count that differs waits for approval", lambda: "A count at Leeds differs" in browser.text("main"))
    browser.press("A count at Leeds differs")
    checks.that("TOWEL counted 28, on record 30" in browser.text("main"), "the manager reads which goods differ")
    checks.page("today-count")
    browser.press("Approve count")
    checks.that("Sent to Leeds" in browser.text("[role=status]"), "one press books it")
    checks.that(bool(until(lambda: number not in shop.service("node", "count", "list"))), "the site carries it out")

    # The tea that is not there is customer service's to tell.
    sign_in(browser, shop, "dana")
    browser.go(shop.address + "today")
    checks.until("customer service sees the broken promise", lambda: "Promised stock is missing" in browser.text("main"))
    checks.page("today-service")


def plan_the_stock(browser: Browser, checks: Checks, shop: Shop) -> None:
    """A planner lets one transfer go and another one not, and sees what orders wait for."""
    for name, goods in (("T-MUGS", "MUG-BLUE=6"), ("T-PLATES", "PLATE-26=4")):
        shop.service("coordinator", "transfer", "create", name, "--from", "dc-1", "--to", "store-1", "--line", goods)
    sign_in(browser, shop, "pete")
    checks.that(browser.here().endswith("/overview"), "a planner begins with the overview")
    browser.go(shop.address + "today")
    checks.until("two transfers wait to go", lambda: "2 transfers to release" in browser.text("main"))
    checks.that("Nothing waits" not in browser.text("h1"), f"the heading says so: {browser.text('h1')!r}")
    checks.that("Backordered items" in browser.text("main"), "so do orders, for goods that nobody has")
    checks.page("today-planner")
    browser.press("2 transfers to release")
    checks.page("transfers")
    browser.click("[value=T-PLATES]")
    browser.press("Release selected")
    checks.that("1 transfer released" in browser.text("[role=status]"), "the one that is ticked goes")
    there = until(lambda: "T-MUGS" in shop.service("node-dc-1", "tasks", "--open"))
    checks.that(bool(there), "its source has the work")
    checks.page("today-released")
    browser.press("1 transfer to release")
    browser.press("Cancel selected")
    checks.that("1 transfer cancelled" in browser.text("[role=status]"), "the other one is cancelled")
    browser.click("nav.side details:has(a[href='/sites']) summary")
    browser.press("Site performance")
    checks.that(bool(browser.all("[name=site] option")), "a planner sees the figures of all sites")


def close_the_month(browser: Browser, checks: Checks, shop: Shop) -> None:
    """A controller accepts bank lines and approves a journal without touching the mouse."""
    day = datetime.date.today().isoformat()
    books = ["--entity", "retail", "--currency", "GBP"]
    payout, bank = shop.folder / "payout.csv", shop.folder / "bank.csv"
    payout.write_text("kind,order,amount,fee\nsale,SHOP-1001,25.20,0.55\n")
    shop.service("finance", "payouts", "receive", "--id", "ST-77", "--provider", "Stripe", *books, "--date", day, "--file", str(payout), "--total", "24.65")
    bank.write_text(f"date,amount,reference,text\n{day},24.65,,STRIPE PAYMENTS UK\n{day},-9.90,,ACCOUNT FEE\n")
    shop.service("finance", "bank", "receive", "--id", "B-1", *books, "--from", day, "--to", day, "--opening", "0", "--closing", "14.75", "--file", str(bank))
    lines = ["--line", "Expenses:Rent=1200.00", "--line", "Liabilities:Accruals=-1200.00"]
    shop.service("finance", "journals", "prepare", "--id", "RENT-1", *books, "--date", day, "--reason", "Rent of the month", *lines)
    sign_in(browser, shop, "cora")
    month = f"{shop.address}books?entity=retail&period={day[:7]}"
    browser.go(month)
    checks.that("checks fail" in browser.text(".head"), f"the month says how it stands: {browser.text('.head')!r}")
    browser.go(month + "&check=BANK")
    browser.press("Open Bank")
    checks.page("books-bank")
    checks.that("Payout from Stripe" in browser.text("tbody tr"), "the first line has its best match")
    begun = time.monotonic()
    browser.enter()
    checks.until("Enter accepts it", lambda: "1 bank line matched" in browser.text("[role=status]"), 3)
    checks.that("Bank charges" in browser.text("tbody tr"), "a fee is proposed as a charge")
    browser.enter()
    checks.until("and has the focus", lambda: "No bank line waits" in browser.text("main"), 3)
    print(f"      two bank lines by keyboard: {time.monotonic() - begun:.1f} s")
    browser.go(month + "&check=JOURNALS")
    browser.press("Review journals and vouchers")
    checks.that("Rent of the month" in browser.text("main"), "a check leads to the page that settles it")
    browser.go(f"{shop.address}journal/manual?id=RENT-1")
    checks.page("books-journals")
    checks.that("Approve £1,200.00" in browser.focus(), "the journal's approval has the focus")
    browser.enter()
    checks.until("Enter approves it", lambda: "Approved" in browser.text("[role=status]"), 3)
    browser.go(f"{shop.address}books/accounts?entity=retail&period={day[:7]}")
    debit, credit = re.findall(r"£[\d,.]+", browser.text("tfoot tr"))
    checks.that(debit == credit, f"debits and credits are alike: {debit}")
    checks.page("books-accounts")
    browser.press("Rent")
    checks.that("Rent of the month" in browser.text("main") and "£1,200.00" in browser.text("main"), "a figure opens its entries")
    headings, *postings = browser.load("a[href*=export]").splitlines()
    checks.that(headings.endswith("account,node,order,currency,amount") and postings[0].endswith(",GBP,1200.00"), "the export has them too")
    checks.page("books-entries")


def look_at_a_site(browser: Browser, checks: Checks, shop: Shop) -> None:
    """A store's manager sees the figures of that store, and of no other."""
    sign_in(browser, shop, "sam")
    browser.go(shop.address + "sites")
    checks.until("figures stand beside their definition", lambda: "units that were not at their place" in browser.text("main"))
    page = browser.text("main")
    checks.that("Leeds" in page and "Daventry" not in page, "a manager sees their own site")
    checks.page("sites")
    browser.go(shop.address + "sites?site=dc-1")
    checks.that("counts at Leeds only" in browser.text("h1"), "another site is refused in words")
    browser.go(shop.address + "books")
    checks.that("Close" not in browser.text("nav.side") and "takes one of the roles" in browser.text("main"), "the books are not theirs")


def look_around(browser: Browser, checks: Checks, shop: Shop) -> None:
    """Pages that no other role opens: prices, messages, the methods for programs, and a customer's own."""
    sign_in(browser, shop, "dana")
    pages = {
        "prices": ("prices", "Prices"), "price": ("prices/item?item=MUG-BLUE", "MUG-BLUE"), "messages": ("messages", "Messages"),
        "api": ("api", "JSON over HTTP"), "api-method": ("api/OrderService/GetOrder", "OrderService/GetOrder"),
    }
    for name, (path, heading) in pages.items():
        browser.go(shop.address + path)
        checks.that(browser.text("h1").startswith(heading), f"{name} opens: {browser.text('h1')!r}")
        checks.page(name)

    browser.go(shop.address + "messages")
    browser.click("main .rows a")
    browser.type("[name=subject]", "Thank you <b>")
    browser.press("Preview")
    checks.that("Thank you <b>" in browser.text(".letter"), "a new text is shown as customers see it")
    checks.page("message")
    browser.press("Save")
    checks.that("Saved" in browser.text("[role=status]"), "and kept")

    def link() -> str | None:
        mails = (quopri.decodestring(one.read_bytes()).decode(errors="replace") for one in sorted((shop.folder / "mails").iterdir()))
        found = (re.search(r"/(my/[\w-]+)", mail) for mail in mails if "SHOP-1001" in mail)
        return next((one[1] for one in found if one), None)

    browser.go(f"{shop.address}{until(link)}")
    checks.that("SHOP-1001" in browser.text("main"), "the link in a customer's mail opens their order")
    checks.page("customer")
    browser.go(browser.here() + "/return")
    checks.page("customer-return")
    browser.press("Start the return")
    checks.that("Choose what you send back" in browser.text("[role=alert]"), "a return of nothing is refused in words")
    browser.type("[name='units.2']", "1")
    browser.press("Start the return")
    checks.that("Tea towel" in browser.text("main") and "/return/" in browser.here(), "a customer gets the slip of a return")
    checks.page("customer-slip")


def change_prices(browser: Browser, checks: Checks, shop: Shop) -> None:
    """Two prices change in one form and more by file; the list shows, filters, sorts and exports them."""
    sign_in(browser, shop, "cora")
    browser.go(shop.address + "prices")
    browser.press("Change prices")
    browser.type("[name=reason]", "Winter <offer>")
    browser.type("[name=channel]", "outlet")
    for item in ITEMS:
        browser.type("[name=find]", item)
        browser.enter()
        checks.until("Enter adds the only match", lambda item=item: bool(browser.all(f"[aria-label='Remove {item}']")))
    first, removed, last = ITEMS

    def typed(name: str) -> str:
        return browser.run(f"return document.querySelector(`[name='{name}']`).value")

    browser.type("[name='prices[0].price']", "1.25")
    browser.type("[name='prices[2].price']", "cheap")
    browser.enter()
    checks.that(len(browser.all("tbody tr")) == 3 and not browser.all(".notice"), "Enter neither saves nor removes")
    browser.click(f"[aria-label='Remove {removed}']")
    checks.that([typed("prices[1].item"), typed("prices[1].price")] == [last, "cheap"], "the other lines stay as they were typed")
    browser.click("button.main")
    target = browser.run("return document.querySelector(document.querySelector('.notice.stop a').hash).name")
    checks.that(target == "prices[1].price", f"a refusal links to its field: {browser.text('.notice.stop')!r}")
    checks.that([typed("reason"), typed("prices[0].price")] == ["Winter <offer>", "1.25"], "and keeps all entries")
    checks.page("prices-refused")
    browser.type("[name='prices[1].price']", "2.50")
    browser.type("[name='prices[1].steps']", "10: 2.00")
    browser.click("button.main")
    checks.that("2 prices changed" in browser.text("[role=status]"), f"both are saved: {browser.text('[role=status]')!r}")

    browser.go(shop.address + "prices")
    browser.press("Add filter")
    browser.type("#filter-channel", "outlet")
    browser.press("Apply filters")
    browser.click("thead a[href*='sort=channel']")
    browser.click("thead a[href*='sort=-channel']")
    checks.that("outlet" in browser.text(".chip") and "Outlet" in browser.text("tbody tr"), "the filter stays while the order changes")
    checks.page("prices-filtered")
    exported = browser.load("a[href*='export=csv']")
    rows = [f"{first},outlet,GBP,1,1.25,yes", f"{last},outlet,GBP,10,2.00,yes"]
    checks.that(all(row in exported for row in rows), "the export has both prices, with their quantity breaks")
    browser.type(".filters [type=search]", "no such item\n")
    browser.press("Clear filters")
    checks.that(first in browser.text("tbody"), "an empty list leads back to all rows")

    file = shop.folder / "prices.csv"
    file.write_text(exported.replace(",1.25,", ",1.30,"))
    browser.press("Import prices")
    browser.ask("POST", f"/element/{browser.find('[name=file]')}/value", {"text": str(file)})
    checks.page("prices-import")
    browser.press("Preview")
    browser.type("[name=reason]", "From the export")
    browser.press("Import 1 price")
    checks.that("your choices changed" in browser.text("main"), "a changed option is previewed before it is imported")
    checks.page("prices-preview")
    browser.press("Import 1 price")
    checks.that("1 price imported" in browser.text("main"), "the export is read back, and only its edited price changes")
    browser.type("header [type=search]", f"{first.lower()}\n")
    checks.that(browser.here().endswith(f"/items/item?item={first}"), "the search opens the only item that fits")
    browser.go(f"{shop.address}prices?q=blu+350")
    checks.that(first in browser.text("tbody") and last not in browser.text("tbody"), "parts of a name filter the prices")
    browser.go(f"{shop.address}prices/item?item={first}")
    checks.that(browser.text("h1") == first and "From the export" in browser.text(".history"), "an item's history has the import")
    checks.page("price-history")


ROLES = {
    "phone": answer_the_phone, "service": help_a_customer, "today": run_the_day, "stock": plan_the_stock, "books": close_the_month,
    "sites": look_at_a_site, "others": look_around, "changes": change_an_order, "refunds": undo_an_exchange,
    "prices": change_prices,
}


def main() -> int:
    parser = page_options(__doc__, "stockmesh-sim")
    parser.add_argument("--keyboard", action="store_true", help="everything is done by keyboard")
    parser.add_argument("roles", nargs="*", choices=[*ROLES, []], help="people who work; default: all")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="stockmesh-browser-") as folder:
        shop = Shop.started(arguments.program, Path(folder) / "shop")
        try:
            hire(shop)
            browser = (Keyboard if arguments.keyboard else Browser)(f"{folder}/profile")
            checks = Checks(browser, arguments.shots, arguments.axe)
            try:
                for role in arguments.roles or ROLES:
                    print(f"-- {role}", flush=True)
                    try:
                        ROLES[role](browser, checks, shop)
                    except (Refused, RuntimeError, subprocess.TimeoutExpired) as error:
                        checks.that(False, f"{role}: the browser can't go on: {error}")
                        if arguments.shots:
                            browser.shot(arguments.shots / f"stuck-{role}.png")
            finally:
                browser.end()
        finally:
            shop.stop()
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

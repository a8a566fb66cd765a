"""Buying from end to end in Chromium: onboard a supplier, order, approve, send, confirm with a delay, receive, match the PDF bill, pay.

    python3 -m tests.scenarios.office.buying --program target/release/stockmesh-sim [--axe axe.min.js] [--shots DIR] [--manual docs/use/pictures]

The shop takes only purchase orders that the desk has approved. After each step, stock and the whole trial balance must be as expected.
It needs chromium and chromedriver on PATH. The exit status is 0 only when every step showed what it should.
"""

import base64
import datetime
import email
import email.policy
import re
import sys
import tempfile
import urllib.parse
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from email.message import EmailMessage
from pathlib import Path
from xml.etree import ElementTree

from tests.scenarios.office.office_days import day
from tests.support.checks import until, verdict
from tests.support.driver import Browser, Checks, Refused, new_folder, page_options
from tests.support.handheld import ENTER, Hand
from tests.support.launcher import Shop
from tests.support.office_staff import OWNER, Office, Stuck

SUPPLIER, VAT_NUMBER, MAIL = "Northern Lights Ltd", "GB123456782", "orders@northern-lights.example"
IBAN, OUR_IBAN = "GB82WEST12345698765432", "GB29NWBK60161331926819"
UNITS = {"LAMP": 12, "MUG-BLUE": 6}
PRICES = {"LAMP": "90.00", "MUG-BLUE": "3.00"}
NET, TAX = 109_800, 21_960
BILL = """<style>body {{ font: 16px sans-serif; margin: 2em }} table {{ width: 100%; margin: 2em 0 }} td {{ padding: .3em }}
td + td {{ text-align: right }}</style>
<h2>{supplier}</h2><p>4 Mill Lane, Halifax HX1 2AB<br>VAT No. {vat_number}<h1>Invoice</h1>
<table><tr><td>Invoice No.<td>Date<td>Your order<tr><td>NL-2041<td>{date:%d/%m/%Y}<td>{order}</table>
<table><tr><td>Item<td>Quantity<td>Price<td>Amount
<tr><td>LAMP Desk lamp<td>12<td>90.00<td>1,080.00<tr><td>MUG-BLUE Mug, blue<td>6<td>3.00<td>18.00
<tr><td><td><td>Subtotal<td>1,098.00<tr><td><td><td>VAT 20%<td>219.60<tr><td><td><td><b>Total</b><td><b>&pound;1,317.60</b></table>
<p>Please pay to IBAN {iban}"""


class Buying:
    """The steps, and what earlier ones leave for later ones."""

    def __init__(self, office: Office, new_hand: Callable[[], Hand]) -> None:
        self.office, self.browser, self.checks, self.new_hand = office, office.browser, office.checks, new_hand
        self.order = self.link = ""
        self.ordered_for, self.delayed_to = day(office, 7), day(office, 10)
        # The desk learns the opening stock from finance, so by then the books have it too.
        until(lambda: self.figures()["MUG-BLUE on hand"], 60)
        self.start = self.figures()

    def figures(self) -> Counter[str]:
        """Stock of the store, and each account's debits less credits."""
        owner, found = self.office.session(OWNER), Counter[str]()
        for row in owner.call("LedgerService/GetTrialBalance", {}).get("balances", []):
            found[row["account"].split(":")[1]] += int(row.get("debit_minor", 0)) - int(row.get("credit_minor", 0))
        for row in owner.call("StockLevelService/ListStockLevels", {"node": "store-1"}).get("items", []):
            found[f"{row['item']} on hand"] = int(row["position"].get("quantities", {}).get("on_hand", 0))
            found[f"{row['item']} incoming"] = int(row["position"].get("incoming", 0))
        return found

    def changes(self) -> dict[str, int]:
        now = self.figures()
        now.subtract(self.start)
        return {name: change for name, change in now.items() if change}

    def expect(self, stock: str = "", **accounts: int) -> None:
        """Waits until the ordered units are `stock`, these accounts have moved, and nothing else has changed."""
        expected = {f"{item} {stock}": units for item, units in UNITS.items() if stock} | accounts
        if not until(lambda: self.changes() == expected, 60):
            raise Stuck(f"stock and books changed by {self.changes()}, not by {expected}")
        self.checks.that(True, f"stock and books: {expected or 'unchanged'}")

    def look(self, name: str) -> None:
        self.office.inspect(name)
        if self.checks.shots:
            self.browser.shot(self.checks.shots / f"{name}.png")

    def open_order(self, person: str) -> None:
        self.office.become(person)
        self.office.open(f"/purchase-orders/order?id={self.order}")

    def approve_from_today(self, link: str) -> None:
        """The page's author can't approve it, and the controller finds it on Today."""
        office = self.office
        self.checks.that("Approve" not in office.text("main button"), f"nobody approves their own {link}")
        office.become("cora")
        office.go_to("/today")
        office.wait(f"{link} waits on Today", lambda: bool(self.browser.all(f"main a[href*='{link}']")))
        office.follow(link)
        self.look(f"approve{link.replace('/', '-')}")
        office.press("Approve")

    def onboard(self) -> None:
        office = self.office
        office.become("bea")
        office.go_to("/suppliers")
        office.press("New supplier")
        office.fill({"name": SUPPLIER, "vat_number": VAT_NUMBER, "street": "4 Mill Lane", "city": "Halifax", "postal_code": "HX1 2AB"})
        office.fill({"country": "United Kingdom", "order_email": MAIL, "iban": IBAN, "currency_code": "GBP", "payment_days": "5"})
        office.save()
        self.approve_from_today("/suppliers/show")
        office.sees("the supplier is approved", "Active", "main .badge")
        page = self.browser.here()
        office.become("bea")
        self.browser.go(page)
        office.follow("/suppliers/bank-account")
        self.approve_from_today("/suppliers/bank-account")
        office.sees("so is their account", "Account approved")
        office.act("Mark as verified", {"note": "Called their office"})
        office.sees("and verified", "Verified", "main .badge")
        self.expect()

    def place_order(self) -> None:
        office = self.office
        office.become("bea")
        office.go_to("/purchase-orders")
        office.press("New purchase order")
        office.fill({"supplier_id": SUPPLIER, "expected_date": str(self.ordered_for)})
        self.browser.click("main [name=node] [value=store-1]")
        for at, (item, units) in enumerate(UNITS.items()):
            office.add_line(item, item)
            office.fill({f"lines[{at}].quantity": str(units), f"lines[{at}].cost": PRICES[item]})
        self.look("order-form")
        office.save()
        office.sees("an order above the limit waits", r"awaits approval.*£1,098\.00")
        self.order = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.browser.here()).query))["id"]
        self.checks.that(self.order not in office.shop.service("coordinator", "purchase", "list"), "the coordinator does not have it yet")
        self.expect()

    def approve(self) -> None:
        self.approve_from_today("/purchase-orders/order")
        self.expect("incoming")

    def mails(self) -> list[EmailMessage]:
        files = (self.office.shop.folder / "mails").glob("*.eml")
        mails = (email.message_from_bytes(file.read_bytes(), policy=email.policy.default) for file in files)
        return [mail for mail in mails if MAIL in str(mail["to"])]

    def send(self) -> None:
        self.checks.that(not self.mails(), "approval alone sends nothing")
        self.open_order("bea")
        self.office.press("Send to supplier")
        self.office.sees("the order is sent", "Sent", "main .badge")
        self.look("order-sent")
        [mail] = until(self.mails)
        self.checks.that(any(part.get_content()[:5] == b"%PDF-" for part in mail.iter_attachments()), "the supplier's mail has the order as a PDF")
        body = mail.get_body(("plain",))
        assert body, "the supplier's mail has no text"
        self.link = re.findall(r"http\S+/supplier/\S+", body.get_content())[0]
        self.expect("incoming")

    def become_supplier(self) -> None:
        self.office.devtools("Network.clearBrowserCookies", {})
        self.browser.go(self.link)

    def is_due(self, date: datetime.date) -> bool:
        order = self.office.session(OWNER).call("SupplyService/GetPurchaseOrder", {"purchase_order_id": self.order})["purchase_order"]
        return all((line.get("expected_date") or order["expected_date"]) == str(date) for line in order["lines"])

    def confirm_with_delay(self) -> None:
        office = self.office
        self.become_supplier()
        self.look("supplier-page")
        office.press("Change dates")
        office.fill({"date": str(self.delayed_to), "comment": "The shades are late."})
        office.save()
        self.checks.that(self.is_due(self.ordered_for), "the supplier alone moves no date")
        office.become("bea")
        office.go_to("/today")
        office.sees("the buyer hears of the delay", self.order)
        self.open_order("bea")
        self.look("order-delayed")
        office.press("Accept changes")
        office.sees("the order is confirmed", "Confirmed", "main .badge")
        self.checks.that(until(lambda: self.is_due(self.delayed_to)), "the goods are expected three days later")
        self.expect("incoming")

    def receive(self) -> None:
        hand, (badge, pin) = self.new_hand(), self.office.shop.badges["alex"]
        try:
            hand.home()
            hand.scan(badge)
            hand.keys(pin + ENTER)
            hand.tap("Receive")
            hand.scan(self.order)
            self.checks.that(hand.sees("Lamp, brass"), "the handheld opens the delivery")
            for item in Counter(UNITS).elements():
                hand.scan(item)
            hand.tap("Finish delivery")
            self.checks.that(hand.sees("18 items received", "#said"), f"all units are received: {hand.see('#said')!r}")
        finally:
            hand.end()
        self.expect("on hand", Inventory=NET, Grni=-NET)

    def shows_document(self) -> bool:
        """Scripts can't look into the PDF viewer, but a picture of text is far larger than a blank one."""
        clip = self.browser.run("const { x, y, width } = document.querySelector('iframe').getBoundingClientRect(); return { x, y: y + 80, width }")
        return len(self.office.devtools("Page.captureScreenshot", {"clip": clip | {"height": 400, "scale": 1}})["data"]) > 15_000

    def match_bill(self) -> None:
        office, file = self.office, self.office.shop.folder / "NL-2041.pdf"
        bill = BILL.format(supplier=SUPPLIER, vat_number=VAT_NUMBER, date=day(office, 0), order=self.order, iban=IBAN)
        self.browser.go("data:text/html," + urllib.parse.quote(bill))
        file.write_bytes(base64.b64decode(office.devtools("Page.printToPDF", {})["data"]))
        self.become_supplier()
        self.browser.ask("POST", f"/element/{self.browser.find('[name=file]')}/value", {"text": str(file)})
        office.press("Upload invoice")
        office.become("paul")
        office.go_to("/bill-inbox")
        office.sees("the bill is read", rf"{SUPPLIER} NL-2041 .*{self.order} .*£1,317\.60", "tbody tr")
        self.look("bill-inbox")
        office.press(file.name)
        office.sees("both lines agree with order and delivery", "would be posted at once.*Agrees.*Agrees")
        self.checks.that(not self.browser.all(".notice.care, .notice.stop"), "nothing is flagged")
        self.expect("on hand", Inventory=NET, Grni=-NET)
        self.checks.that(until(self.shows_document, 60), "the PDF is shown beside the bill")
        office.picture("bill-inbox")
        self.look("bill-review")
        office.save()
        office.sees("the bill is entered without typing", f"Bill NL-2041 from {SUPPLIER}.*Original PDF")
        self.look("bill")
        self.expect("on hand", Inventory=NET, InputTax=TAX, AccountsPayable=-NET - TAX)

    def pay(self) -> None:
        office, downloads = self.office, self.office.shop.folder / "downloads"
        office.go_to("/payables")
        office.press("Payment runs")
        office.press("New payment run")
        office.fill({"holder": "Example Shop Ltd", "iban": OUR_IBAN})
        self.look("run-form")
        office.save()
        self.approve_from_today("/payables/run")
        self.expect("on hand", Inventory=NET, InputTax=TAX, AccountsPayable=-NET - TAX)
        office.devtools("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(downloads)})
        # A download loads no page to wait for.
        self.browser.ask("POST", f"/element/{self.browser.find('main button.main')}/click")
        [file] = until(lambda: list(downloads.glob("*.xml")))
        transfers = ElementTree.parse(file).iterfind(".//{*}CdtTrfTxInf")
        paid = [(one.findtext(".//{*}IBAN"), one.findtext(".//{*}InstdAmt")) for one in transfers]
        self.checks.that(paid == [(IBAN, "1317.60")], f"the bank's file pays the approved account: {paid}")
        self.expect("on hand", Inventory=NET, InputTax=TAX, Bank=-NET - TAX)
        self.open_order("cora")
        office.sees("the order shows its paid bill", r"NL-2041 £1,317\.60 Paid")
        self.look("order-paid")

    def get_nothing(self) -> None:
        """The same order again, of which the supplier can deliver nothing."""
        office = self.office
        self.open_order("bea")
        self.checks.that("Send" not in office.text("main button, main summary"), "a received order is not sent again")
        office.press("Duplicate")
        self.order = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.browser.here()).query))["id"]
        office.press("Submit")
        self.approve_from_today("/purchase-orders/order")
        self.open_order("bea")
        office.sees("the order is placed", "Send to supplier")
        self.link = self.browser.run("return document.querySelector('main textarea[readonly]').value")
        self.become_supplier()
        office.press("Change dates")
        office.fill({"units-1": "0", "units-2": "0"})
        office.save()
        self.open_order("bea")
        office.press("Cancel the order")
        office.sees("the order is cancelled", "Cancelled", "main .badge")
        office.sees("the history names the supplier", "can deliver nothing The supplier, ")
        self.look("order-cancelled")
        office.open(f"/suppliers/performance?from={day(office, 0)}&to={day(office, 60)}")
        office.sees("it counts against the supplier", f"{SUPPLIER} 4 50(.0)?% 50(.0)?%", "tbody tr")

    def run(self) -> None:
        steps = (self.onboard, self.place_order, self.approve, self.send, self.confirm_with_delay, self.receive, self.match_bill, self.pay)
        for step in (*steps, self.get_nothing):
            print(f"-- {step.__name__}", flush=True)
            try:
                step()
            except (Stuck, Refused) as error:
                self.checks.that(False, f"{step.__name__} stops: {error}\n        {self.browser.here()}: {self.office.text()[:1500]}")
                return


def main() -> int:
    parser = page_options(__doc__, "stockmesh-sim")
    parser.add_argument("--manual", type=new_folder, help="folder for the manual's screenshots")
    arguments = parser.parse_args()
    with ExitStack() as cleanup:
        folder = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-buying-", ignore_cleanup_errors=True))
        shop = Shop.started(arguments.program, Path(folder) / "shop", "--governed-all")
        cleanup.callback(shop.stop)
        browser = Browser(f"{folder}/profile")
        cleanup.callback(browser.end)
        checks = Checks(browser, arguments.shots, arguments.axe)
        floor = f"http://{shop.floor[0]}:{shop.floor[1]}"
        Buying(Office(shop, browser, checks, arguments.manual), lambda: Hand(f"{folder}/hand", floor)).run()
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

"""A retailer's first day in Chromium: one command in an empty folder, then set-up, a shipped order, a till sale and the month's profit. The rest of
the week follows, and then all pages are read for machine text and for figures that differ.

    python3 -m tests.scenarios.business.first_day --program target/debug/stockmesh [--axe axe.min.js] [--shots DIR]

It needs chromium and chromedriver on PATH. It prints the clicks and minutes; the exit status is 0 only when every step showed what it should.
"""

import base64
import os
import re
import signal
import socketserver
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from pathlib import Path

from tests.scenarios.business.week import Week
from tests.scenarios.office.office_import import accept, wait_for
from tests.support import figures, plain_text
from tests.support.cashier import Cashier
from tests.support.checks import until, verdict
from tests.support.driver import WIDE, Browser, Checks, Refused, page_options
from tests.support.handheld import ENTER, Hand
from tests.support.launcher import Shop
from tests.support.office_staff import PASSWORD, Office, Session, Stuck, kind_of

OWNER, PIN, MAIL_PASSWORD = "olive", "4827", "the mail password"
WAREHOUSE, STORE = "Depot", "Arcade"
SPREADSHEET = f"""SKU,Name,Colour,Size,Price incl. VAT,Cost,Supplier,Minimum stock {STORE},Weight (g),Stock {WAREHOUSE},Stock {STORE}
MUG,Stoneware mug,,,12.00,4.00,Fell Supplies,,350,20,0
TOWEL,Tea towel,,,6.00,2.00,Fell Supplies,20,100,0,10
""" + "".join(f"FLEECE-{colour.upper()}-{size},Fleece,{colour},{size},40.00,15.00,Fell Supplies,,400,0,2\n" for colour in ("Red", "Navy") for size in "LMS")
# Two mugs and a towel: 25.00 without VAT, less their cost of 10.00.
PROFIT = "£15.00"


class MailHandler(socketserver.StreamRequestHandler):
    """Enough of SMTP to check a password and take a mail."""

    mails: list[bytes] = []

    def handle(self) -> None:
        self.wfile.write(b"220 mock\r\n")
        for line in self.rfile:
            verb, answer = line[:4].upper(), b"250 fine"
            if verb == b"EHLO":
                answer = b"250-mock\r\n250 AUTH PLAIN"
            elif verb == b"AUTH":
                is_right = base64.b64decode(line.split()[-1]).endswith(b"\0" + MAIL_PASSWORD.encode())
                answer = b"235 welcome" if is_right else b"535 5.7.8 wrong password"
            elif verb == b"DATA":
                self.wfile.write(b"354 go on\r\n")
                mail = b""
                while (part := self.rfile.readline()) not in (b".\r\n", b""):
                    mail += part
                if not part:
                    return
                self.mails.append(mail)
            elif verb == b"QUIT":
                self.wfile.write(b"221 bye\r\n")
                return
            self.wfile.write(answer + b"\r\n")


class CountingBrowser(Browser):
    clicks = 0

    def hit(self, element: str) -> None:
        self.clicks += 1
        super().hit(element)


class Owner(Office):
    """The office of a business that has no account yet."""

    def __init__(self, link: str, browser: Browser, checks: Checks) -> None:
        self.link, self.base = link, link.partition("/welcome")[0]
        self.browser, self.checks, self.manual = browser, checks, None
        self.inspected = set()
        self.floors: dict[str, str] = {}
        self.badge = ""
        self.inspecting = 0.0
        browser.size(WIDE)

    def inspect(self, state: str = "", dark: bool = False) -> None:
        """Also takes the picture. Its time is not the owner's."""
        begun = time.monotonic()
        super().inspect(state, dark)
        if self.checks.shots:
            name = re.sub(r"\W+", "-", f"{kind_of(self.browser.here())} {state}").strip("-")
            self.browser.shot(self.checks.shots / f"{name}.png")
        self.inspecting += time.monotonic() - begun

    def told(self, words: str) -> None:
        """Waits for a notice without reloading, so the page that waits for a restart must go on by itself."""

        def is_there() -> bool:
            try:
                return words in self.text(".notice")
            except Refused:
                return False  # the page changes

        if not until(is_there, 120):
            raise Stuck(f"no notice says {words!r}")
        self.checks.that(True, f"{kind_of(self.browser.here())} says {words!r}")

    def next_step(self, title: str, button: str) -> None:
        self.sees(f"the checklist names the next step: {title}", f"Next: {title}")
        self.press(button)


def start(program: str, folder: Path, cleanup: ExitStack) -> str:
    """Runs the one command, and returns the owner's link."""
    shop = Shop.started(program, folder / "business")
    cleanup.callback(shop.stop)
    link = re.search(r"http://\S+/welcome\?token=\w+", printed := shop.log.read_text())
    return link[0] if link else sys.exit(f"stockmesh up prints no link for the owner:\n{printed}")


def company(office: Owner) -> None:
    office.browser.go(office.link)
    office.fill({"name": OWNER, "password": PASSWORD, "repeated": PASSWORD})
    office.save()
    office.sees("the owner lands on the checklist", "0 of 14 steps done")
    office.inspect("at first", dark=True)
    office.open("/overview")
    office.sees("the overview points to it", "Set-up is not finished")
    office.open("/setup")
    office.next_step("Company", "Enter company")
    address = {"country_code": "United Kingdom", "lines": "1 Mill Lane", "city": "Leeds", "postal_code": "LS1 1AA"}
    office.fill({"company.name": "Example Home Ltd", "company.vat_number": "123456789"})
    office.fill({f"company.address.{name}": value for name, value in address.items()})
    office.press("Save")
    office.told("two letters")
    office.inspect("refused")
    office.fill({"company.vat_number": "GB12"})
    office.press("Save")
    office.told("look like GB999999999")
    office.fill({"company.vat_number": "GB999999973"})
    office.save()
    office.told("Saved")
    office.sees("the country has proposed the rest, and the owner is still signed in", "Example Home Ltd · GBP · Europe/London")

    office.next_step("Approvals", "Choose approvals")
    office.inspect()
    office.tick("approvals.style", "I work alone")
    office.save()
    office.told("Saved")


def tax(office: Owner) -> None:
    office.next_step("Tax rates", "Choose tax rates")
    office.inspect("with an offer")
    office.press("Use these rates")
    office.told("Rates added")
    office.sees("the standard rate is there", "United Kingdom standard .*20% VAT", "tbody tr")
    office.press("Continue set-up")


def sites(office: Owner) -> None:
    office.next_step("Sites", "Add sites")
    office.fill({"site.name": WAREHOUSE})
    office.save()
    office.told("Site added")
    office.fill({"site.name": STORE, "site.kind": "Store", "site.address.lines": "12 Sample Arcade", "site.address.city": "York"})
    office.save()
    office.told("Site added")
    office.inspect()
    for site in (WAREHOUSE, STORE):
        link = f"[...document.querySelectorAll('main a')].find((it) => it.textContent === 'Open floor {site}')"
        office.floors[site] = office.browser.run(f"return {link}.href").rstrip("/")
    office.press("Continue set-up")
    office.next_step("Dispatch days", "Set dispatch days")
    office.inspect()
    office.save()
    office.told("Saved")


def items(office: Owner, folder: Path) -> None:
    path = folder / "items.csv"
    path.write_text(SPREADSHEET)
    office.next_step("Items, prices and stock", "Import spreadsheet")
    office.browser.ask("POST", f"/element/{office.browser.find('main [name=file]')}/value", {"text": str(path)})
    office.browser.click("main button.main")
    preview = wait_for(office.browser, "Update preview")
    office.checks.that("Stoneware mug" in preview and "Tea towel" in preview, "the preview has the items")
    office.inspect("preview")
    office.checks.that("Import finished" in accept(office.browser), "the import needs no second person")
    office.inspect("finished")
    office.go_to("/setup")


def badge(office: Owner) -> None:
    office.next_step("Staff and badges", "Open People")
    office.press(OWNER)
    office.act("Issue badge", {"pin": PIN})
    office.told("Badge saved")
    office.badge = office.browser.run("return document.querySelector('#secret').value")
    office.go_to("/setup")
    office.next_step("Recovery key", "Keep the recovery key")
    office.press("Show the key")
    office.inspect("shown")
    key = office.browser.run("return document.querySelector('#secret').value")
    office.press("I have written it down")
    office.inspect()
    office.fill({"key": key})
    office.save()
    office.told("Your copy of the recovery key is right")
    office.go_to("/setup")
    office.sees("the needed steps are done, and refunds have daily limits", "(?s)9 of 14 steps done.*Ready to trade")
    office.inspect("when ready")


def mail(office: Owner, port: int) -> None:
    office.follow("/setup/mail")
    settings = {"sender": "Example Home <orders@shop.example>", "server": "127.0.0.1", "port": str(port), "tls": "None", "user": "shop"}
    office.fill({f"mail.{name}": value for name, value in settings.items()} | {"mail.password": "not the password"})
    office.press("Test and save")
    office.told("refuses the user name or the password")
    office.inspect("refused")
    office.fill({"mail.password": MAIL_PASSWORD, "recipient": "olive@shop.example"})
    office.press("Test and save")
    office.told("Saved")
    arrived = [one for one in MailHandler.mails if b"olive@shop.example" in one]
    office.checks.that(len(arrived) == 1, f"one test mail arrives: {len(arrived)}")


def sees(hand: Hand, words: str, css: str = "body") -> None:
    if not hand.sees(words, css, 30):
        raise Stuck(f"the floor does not say {words!r}: {hand.see('body')!r}")


def sign_in(office: Owner, hand: Hand, site: str) -> None:
    """A site gets a new badge within seconds."""
    hand.base = office.floors[site]

    def is_in() -> bool:
        hand.home()
        if not hand.sees("Scan anything", seconds=0):
            hand.scan(office.badge)
            hand.keys(PIN + ENTER)
        return hand.sees("Scan anything", seconds=5)

    if not until(is_in, 60):
        raise Stuck(f"the owner's badge does not open the floor of {site}: {hand.see('body')!r}")


def till(office: Owner, hand: Hand) -> None:
    sign_in(office, hand, STORE)
    hand.tap("More")
    hand.tap("Cash drawer")
    hand.type("#amount", "100")
    hand.tap("Open the drawer")
    sees(hand, "drawer is open", "#said")
    hand.home()
    hand.tap("Sell")
    until(lambda: hand.see(".plate"))
    hand.scan("TOWEL")
    sees(hand, "£6.00", ".plate")
    Cashier(hand).pay_cash()
    sees(hand, "Sold", ".plate")
    office.checks.that(True, "the till sells a towel")


def order(office: Owner, hand: Hand) -> None:
    office.go_to("/orders")
    office.press("New order")
    office.press("New customer")
    office.fill({"name": "C. Caller", "street": "5 Example Road", "city": "York", "postal_code": "YO1 7HH"})
    office.fill({"find": "mug\n"})
    office.checks.that(bool(until(lambda: "£12.00" in office.text(".savebar"))), "Enter adds one of the only match")
    office.fill({"lines[0].quantity": "2"})
    office.sees("two mugs have their list price", r"£24\.00")
    office.checks.that(bool(re.search(r"Promised \w", office.text())), "the order gets a day")
    office.save()
    office.press("Open order")
    page = office.browser.here()
    office.sees("the order waits for its payment", "Record cash or card")
    office.act("Record cash or card", {"way": "Cash", "site": STORE})
    office.press("Record payment")

    sign_in(office, hand, WAREHOUSE)

    def is_picking() -> bool:
        hand.home()
        hand.scan("MUG")
        return hand.sees("available", ".plate", 5) and hand.sees("Pick", ".work", 0)

    if not until(is_picking, 90):
        raise Stuck(f"the warehouse gets no work: {hand.see('body')!r}")
    hand.tap("Pick")
    sees(hand, "Take", ".plate")
    hand.scan("MUG", 2)
    sees(hand, "All picked", ".plate")
    hand.tap("Pack")
    until(lambda: hand.see(".lines"))
    hand.scan("MUG", 2)
    sees(hand, "is packed", "#said")
    office.browser.go(page)
    office.sees("the order has shipped", "Shipped", ".head")


def profit(office: Owner) -> None:
    office.go_to("/reports")
    office.follow("/reports/income-statement")
    office.sees(f"the month's profit is {PROFIT}", f"(?m)^Profit {re.escape(PROFIT)}$", "main tr")


def review(office: Owner, mails: Iterable[bytes] = ()) -> None:
    """Reads all pages and mails of a business that has traded."""
    session = Session(office.base)
    session.submit("/sign-in", {"name": OWNER, "password": PASSWORD})
    found = plain_text.findings(session, mails)
    office.checks.that(not found, "\n        ".join(["every page opens, and no page or mail has machine text", *found]))
    # The books follow the sites within seconds.
    until(lambda: not figures.differences(session), 20)
    found = figures.differences(session)
    office.checks.that(not found, "\n        ".join(["all pages agree on their figures", *found]))


def afterwards(office: Owner) -> None:
    """Checks that are no part of the owner's day."""
    for path in ("limits", "tax/rate", "payments", "carrier", "company"):
        office.open(f"/setup/{path}")
        office.inspect()
    office.sees("trade has fixed the currency", "Currency GBP Fixed")
    office.open("/settings/audit")
    office.sees("the audit log has the change of mail", "Mail server: 127.0.0.1.*Mail password: entered", "tbody tr")
    office.checks.that(MAIL_PASSWORD not in office.text(), "the audit log has no password")
    office.open("/overview")
    office.checks.that("Set-up is not finished" not in office.text(), "the overview no longer points to set-up")

    session = Session(office.base)
    session.submit("/sign-in", {"name": OWNER, "password": PASSWORD})
    processes = session.call("SetupService/GetSetup", {})["business"]["processes"]
    os.kill(next(process["pid"] for process in processes if process["name"] == "finance"), signal.SIGKILL)
    office.open("/setup")
    office.checks.until("a restarted service is reported", lambda: "The finance service" in office.text(), 60)
    office.open("/today")
    office.sees("and is an exception on Today", "Check Set-up")


def main() -> int:
    arguments = page_options(__doc__, "stockmesh").parse_args()
    with ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-first-day-", ignore_cleanup_errors=True)))
        server = cleanup.enter_context(socketserver.ThreadingTCPServer(("127.0.0.1", 0), MailHandler))
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cleanup.callback(server.shutdown)
        browser = CountingBrowser(f"{folder}/office")
        cleanup.callback(browser.end)
        hand = Hand(f"{folder}/handheld", "")
        cleanup.callback(hand.end)
        checks = Checks(browser, arguments.shots, arguments.axe)

        begun = time.monotonic()
        office = Owner(start(arguments.program, folder, cleanup), browser, checks)
        day: list[Callable[[], None]] = [
            lambda: company(office),
            lambda: tax(office),
            lambda: sites(office),
            lambda: items(office, folder),
            lambda: badge(office),
            lambda: mail(office, server.socket.getsockname()[1]),
            lambda: till(office, hand),
            lambda: order(office, hand),
            lambda: profit(office),
        ]
        try:
            for work in day:
                work()
            minutes = (time.monotonic() - begun - office.inspecting) / 60
            print(f"1 command, {browser.clicks} clicks in the office, {hand.taps} taps and {hand.scans} scans on the floors, {minutes:.1f} minutes")
            Week(office, hand, lambda site: sign_in(office, hand, site), "TEL-1001").run(lambda: browser.clicks)
            asks = until(lambda: any(b"once your payment has arrived" in one and b"e@example.com" in one for one in MailHandler.mails), 60)
            checks.that(bool(asks), "the confirmation of an unpaid order asks for the money")
            review(office, MailHandler.mails)
            afterwards(office)
        except (Stuck, Refused) as error:
            checks.that(False, f"the day stops: {error}\n        {browser.here()}: {office.text()[:1500]}\n{(folder / 'business.log').read_text()}")
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

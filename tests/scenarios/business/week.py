"""The week after a retailer's first day, for first_day.py: ten daily tasks with their clicks, some of them done untidily."""

import re
from collections.abc import Callable
from typing import TYPE_CHECKING

from tests.support.cashier import Cashier
from tests.support.checks import until
from tests.support.driver import WIDE
from tests.support.handheld import Hand
from tests.support.office_staff import Stuck

if TYPE_CHECKING:
    from tests.scenarios.business.first_day import Owner

# Makes a page wait for a site, and holds each of its requests back until `held[n].send()`.
SLOW_REFRESH = """
const real = fetch;
globalThis.held = [];
globalThis.fetch = (address, options) => new Promise((send) => held.push({ send, ...options })).then(() => real(address, options));
const wait = () => document.querySelector('main').insertAdjacentHTML('afterbegin', '<template data-waits></template>');
document.addEventListener('readystatechange', wait, { once: true });
"""


class Week:
    def __init__(self, office: "Owner", hand: Hand, at_site: Callable[[str], None], order: str) -> None:
        self.office, self.hand, self.at_site, self.order = office, hand, at_site, order
        self.receipt = self.transfer = ""

    def shows(self, what: str, pattern: str, css: str = "main") -> None:
        """Unlike `sees`, it does not reload."""
        is_there = bool(until(lambda: re.search(pattern, self.office.text(css)), 30))
        self.office.checks.that(is_there, what if is_there else f"{what}: {self.office.text(css)[:800]}")

    def floor_says(self, what: str, words: str, css: str = "body") -> None:
        is_there = self.hand.sees(words, css, 30)
        self.office.checks.that(is_there, what if is_there else f"{what}: {self.hand.see('body')!r}")

    def opens(self, path: str, words: str) -> None:
        """Opens a page of the floor, once the site has the work."""

        def is_there() -> bool:
            self.hand.browser.go(self.hand.base + path)
            return self.hand.sees(words, seconds=1)

        if not until(is_there, 60):
            raise Stuck(f"{path} does not say {words!r}: {self.hand.see('body')!r}")

    def trade(self) -> None:
        """The store sells, takes a towel back, and counts its drawer 2.00 short."""
        self.at_site("Arcade")
        till = Cashier(self.hand)
        till.open()
        till.scan("TOWEL", "TOWEL", "FLEECE-RED-M")
        self.receipt = till.pay_cash()
        till.take_back(self.receipt, "Changed", "TOWEL")
        till.tap("Refund", "Original payment")
        self.hand.home()
        till.tap("More", "Cash drawer", "Count the drawer")
        for pieces, number in (("p2000", "8"), ("p1000", "1"), ("p200", "2")):
            self.hand.type(f"#{pieces}", number)
        self.hand.tap("Counted")

    def find_a_receipt(self) -> None:
        office, number = self.office, self.receipt.split(".")[1]
        office.wait("the search suggests the receipt", lambda: self.suggests(number))
        office.browser.click(".suggestions a[href^='/receipts']")
        office.sees("it has its lines, tax, tender and refund", r"Tea towel TOWEL · £6\.00 each 2 £12\.00.*20% £8\.67 Total £52\.00.*Cash.*Refunds.*−£6\.00")

    def suggests(self, words: str) -> bool:
        self.office.browser.type("header [type=search]", words)
        return words in self.office.text(".suggestions")

    def check_the_drawers(self) -> None:
        self.office.go_to("/receipts")
        self.office.inspect()
        self.office.press("Drawer counts")
        self.office.sees("the drawer is short", r"£176\.00 £174\.00 £2\.00 short")
        browser = self.office.browser
        browser.size((1200, 800))
        end = "document.querySelector('{}').getBoundingClientRect().right".format
        hidden = browser.run(f"return {end('[data-label=Difference]')} - {end('.scroll')}")
        browser.size(WIDE)
        self.office.checks.that(hidden <= 0, f"the difference is in view on a laptop ({hidden} px over)")

    def adjust_stock(self) -> None:
        office = self.office
        office.search("TOWEL")
        office.follow("/stock/item")
        office.sees("a sale's movement leads to its receipt", r"Sold in store Receipt \d")
        office.browser.click("td a[href^='/stock/adjust']")
        office.inspect()
        office.fill({"quantity": "5", "reason": "Lost"})
        office.save()
        self.shows("the page follows the site's answer by itself", r"Adjust from 8 to 5\. Done.*Arcade 5 ")

    def add_tracking(self) -> None:
        office = self.office
        office.search(self.order)
        office.press("Add tracking")
        office.inspect()
        office.fill({"carrier": "Royal Mail", "tracking": "RM 1234 5678 GB"})
        office.save()
        office.sees("the order has its tracking number", "RM 1234 5678 GB Edit Royal Mail")

    def rename_a_sku(self) -> None:
        office = self.office
        office.search("MUG")
        office.press("More")
        office.press("Rename SKU")
        office.fill({"sku": "MUG-STONE"})
        office.save()
        office.sees("the item keeps its old SKU", r"MUG-STONE \(formerly MUG\)")

    def order_by_size(self) -> None:
        office = self.office
        office.go_to("/purchase-orders")
        office.press("New purchase order")
        office.fill({"node": "Depot", "find": "fleece"})
        office.press("Enter by size")
        self.shows("sizes sort as sizes", "S M L", ".size-grid thead")
        office.fill({"cell.FLEECE-RED-S": "4", "cell.FLEECE-NAVY-L": "6", "cell.FLEECE-RED-L": "2"})
        office.fill({"cell.FLEECE-RED-L": "0"})
        self.shows("the total follows the typing", r"2 lines, 10 units.*£150\.00")
        office.inspect("with a grid")
        office.browser.ask("POST", "/refresh", {})
        self.shows("a reload keeps the order", r"2 lines, 10 units.*£150\.00")
        office.press("Submit")
        office.sees("the order is placed", "Received 0 of 10")

    def go_back(self) -> None:
        self.office.browser.ask("POST", "/back", {})
        self.shows("Back opens a new order, and does not repeat the old one", "New purchase order")
        self.office.checks.that("10 units" not in self.office.text(), "the placed order is no draft any more")

    def move_stock(self) -> None:
        office = self.office
        office.go_to("/transfers")
        office.press("New transfer")
        office.fill({"source_node": "Depot", "destination_node": "Arcade"})
        office.add_line("mug-stone", "MUG")
        office.fill({"lines[0].quantity": "3"})
        office.save()
        office.sees("the transfer names the new SKU", "MUG-STONE")
        office.press("Release")
        self.transfer = office.text("h1").split()[-1]

    def pick_by_the_new_sku(self) -> None:
        self.at_site("Depot")
        self.opens(f"/pick?order=transfer/{self.transfer}", "MUG-STONE")
        self.hand.scan("MUG-STONE", 3)
        self.floor_says("picking takes the new SKU", "All picked")
        self.hand.tap("Pack")
        until(lambda: self.hand.see(".lines"))
        self.hand.scan("MUG-STONE", 3)
        self.floor_says("and so does packing", "is packed", "#said")

    def receive_short(self) -> None:
        """One of the three mugs never comes."""
        hand, office = self.hand, self.office
        self.at_site("Arcade")
        self.opens(f"/receive?delivery=transfer/{self.transfer}", "Stoneware mug")
        hand.scan("MUG-STONE", 2)
        hand.tap("Finish delivery")
        self.floor_says("receiving takes the new SKU", "2 items received", "#said")
        for button in (self.transfer, "Report shortage", "Close delivery"):
            hand.tap(button)
        office.open(f"/transfers/transfer?id={self.transfer}")
        office.sees("the transfer ends short", r"Received 2 of 3.*Short")
        office.open("/journal?item=MUG-STONE")
        office.sees("the lost mug is written off, and the journal finds it by its new SKU", r"(?i)(short|lost).*£4\.00", "tbody tr")

    def count_and_sell_offline(self) -> None:
        hand, office, till = self.hand, self.office, Cashier(self.hand)
        office.open("/counts/new?key=MUG&site=arcade")
        office.save()
        self.opens("/count", "Stoneware mug")
        hand.tap("Stoneware mug")
        until(lambda: hand.see(".lines"))
        hand.scan("MUG-STONE", 2)
        hand.tap("Finish count")
        self.floor_says("a count takes the new SKU", "up to date", "#said")
        # A handheld keeps its codes for two minutes, and the rename may be younger.
        till.call("store.js", "it.forget('bundle')")
        till.open()
        until(lambda: till.call("store.js", "it.get('bundle').then((found) => JSON.stringify(found ?? '').includes('MUG-STONE'))"))
        hand.command("Network.enable")
        conditions = {"latency": 0, "downloadThroughput": -1, "uploadThroughput": -1}
        hand.command("Network.emulateNetworkConditions", offline=True, **conditions)
        till.scan("MUG-STONE")
        self.floor_says("and so does a till without Wi-Fi", "£12.00", ".plate")
        till.tap("One fewer")
        hand.command("Network.emulateNetworkConditions", offline=False, **conditions)

    def order_the_plan(self) -> None:
        office = self.office
        office.go_to("/planning")
        office.press("Plan now")
        office.sees("the first plan can be ordered", "Fell Supplies")
        office.press("Review all")
        office.press("Accept")
        office.sees("it becomes a draft", r"(?i)draft")

    def refund_an_order(self) -> None:
        office = self.office
        office.search(self.order)
        office.act("Refund without return", {"amount": "12.00"})
        office.save()
        office.sees("the order says what is still to do", r"(?i)to refund")
        office.go_to("/today")
        office.sees("and so does Today", r"Refund £12\.00 to C\. Caller in cash")

    def sell_more_than_there_is(self) -> None:
        office, till = self.office, Cashier(self.hand)
        self.at_site("Arcade")
        till.open()
        till.scan(*["FLEECE-NAVY-S"] * 3)
        till.tap("Card", "Sell anyway", "Card approved")
        till.receipt()

        def is_below_zero() -> bool:
            office.open("/stock/adjust?item=FLEECE-NAVY-S&site=arcade")
            return "−1" in office.text()

        office.wait("the sale reaches the office", is_below_zero)
        office.fill({"quantity": "0", "reason": "Found"})
        office.save()
        self.shows("stock below zero can be corrected", r"Adjust from -1 to 0\. Done")

    def order_a_mug(self, name: str, email: str) -> str:
        """Returns the order's address."""
        office = self.office
        office.go_to("/orders")
        office.press("New order")
        office.press("New customer")
        office.fill({"name": name, "email": email, "street": "6 Example Road", "city": "York", "postal_code": "YO1 7HH"})
        office.fill({"find": "mug-stone\n"})
        until(lambda: "£12.00" in office.text(".savebar"))
        office.save()
        office.press("Open order")
        return office.browser.here()

    def add_to_an_unpaid_order(self) -> None:
        office = self.office
        self.order_a_mug("E. Eager", "e@example.com")
        office.press("Add item")
        office.fill({"item": "stoneware"})
        offered = office.browser.run("return document.querySelector('.action[open] datalist option')?.value")
        office.checks.that(offered == "MUG-STONE", f"the item is suggested while its name is typed: {offered}")
        office.inspect("adding an item")
        office.act("Add item", {"units": "2"})
        self.shows("it costs its list price", r"2 × MUG-STONE.*£24\.00")
        office.save()
        office.sees("the order has it", r"£36\.00")

    def enter_an_expense(self) -> None:
        office = self.office
        office.open("/payables/new")
        office.fill({"supplier": "Fell Supplies", "number": "E-771"})
        office.add_line("utilities", "Expenses:Utilities")
        office.fill({"lines[0].net": "70.00", "total": "70.00"})
        office.save()
        office.sees("an owner who works alone approves an expense by entering it", "Approved on entry")

    def pay_while_the_page_refreshes(self, page: str) -> None:
        """The payment is taken in a second tab, so the first tab's next refresh has fewer actions."""
        office, browser = self.office, self.office.browser
        script = office.devtools("Page.addScriptToEvaluateOnNewDocument", {"source": SLOW_REFRESH})
        browser.go(page)
        office.devtools("Page.removeScriptToEvaluateOnNewDocument", script)
        first = browser.ask("GET", "/window")
        browser.ask("POST", "/window", browser.ask("POST", "/window/new"))
        browser.go(page)
        office.act("Record cash or card", {"way": "Cash", "site": "Arcade"})
        office.press("Record payment")
        office.wait("the payment ends the hold", lambda: "Release" not in office.text(".action > summary"))
        browser.ask("DELETE", "/window")
        browser.ask("POST", "/window", {"handle": first})

        def refreshes(count: int) -> None:
            if not until(lambda: browser.run("return held.length") == count, 30):
                raise Stuck("the page does not refresh")

        refreshes(1)
        browser.run("[...document.querySelectorAll('.action')].find((it) => it.textContent.startsWith('Cancel items')).open = true; held[0].send()")
        refreshes(2)
        unfolded = office.text(".action[open] > summary")
        office.checks.that(unfolded == "Cancel items", f"a refresh keeps the unfolded action: {unfolded}")
        office.press("Hold order")
        office.checks.that(browser.run("return held[1].signal.aborted"), "a click drops the refresh that is under way")
        browser.go(page)

    def cancel_a_paid_order(self) -> None:
        office = self.office
        office.search(self.order)
        office.act("Exchange or replace", {"item": "fleece"})
        self.shows("an exchange asks which fleece", "Several items match")
        office.inspect("refused")
        office.act("Exchange or replace", {"item": "mug-stone"})
        self.shows("and takes the new SKU", "MUG-STONE ships from")
        page = self.order_a_mug("D. Doubter", "d@example.com")
        office.go_to("/today")
        office.sees("Today does not urge to ship unpaid goods", "Wait for the payment")
        self.pay_while_the_page_refreshes(page)
        office.act("Cancel items", {})
        office.save()
        office.go_to("/today")
        office.sees("it joins the refunds that are due", r"To refund \(2\)")
        office.press("Open")
        office.sees("a cancelled order that was paid is to refund", r"£12\.00 for cancelled items is to refund")

    def see_the_takings(self) -> None:
        self.office.go_to("/overview")
        self.office.sees("today's sales are on the overview", r"Today so far: £\d")

    def run(self, clicks: Callable[[], int]) -> None:
        self.trade()
        for task in (
            self.find_a_receipt,
            self.check_the_drawers,
            self.adjust_stock,
            self.add_tracking,
            self.rename_a_sku,
            self.order_by_size,
            self.move_stock,
            self.order_the_plan,
            self.refund_an_order,
            self.see_the_takings,
        ):
            self.office.open("/today")
            before = clicks()
            task()
            print(f"{clicks() - before} clicks to {task.__name__.replace('_', ' ')}", flush=True)
            self.office.inspect()
            if task == self.order_by_size:
                self.go_back()
        self.pick_by_the_new_sku()
        self.receive_short()
        self.count_and_sell_offline()
        self.sell_more_than_there_is()
        self.cancel_a_paid_order()
        self.add_to_an_unpaid_order()
        self.enter_an_expense()

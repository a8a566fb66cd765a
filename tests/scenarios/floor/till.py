"""A day at a store's till, for floor.py: prices that people type, goods that come back, and the cash drawer."""

import json
import re

from tests.support.checks import until
from tests.support.cashier import Cashier
from tests.support.handheld import FloorChecks, Hand, Wifi
from tests.support.launcher import Shop
from tests.support.paper import text_of


def plate(hand: Hand) -> str:
    return re.sub(r"\s+", " ", hand.see(".plate"))


def second(hand: Hand, shop: Shop, button: str) -> None:
    """Another person comes with their badge."""
    badge, pin = shop.badges["morgan"]
    hand.scan(badge)
    until(lambda: hand.browser.run("return document.activeElement.id === 'pin'"))
    # As a person does: fast digits before a Tab are a scan.
    hand.browser.keys(*pin, pause=60)
    hand.tap(button)


def printed(hand: Hand, checks: FloorChecks, shop: Shop, *words: str) -> None:
    """The receipt on the screen comes out of the office printer."""
    folder = shop.folder / "receipts"
    before = len(list(folder.glob("*.pdf")))
    hand.tap("Print receipt")
    checks.that(hand.sees("Sent to the printer", "#said"), f"a receipt prints: {hand.see('body')!r}")
    until(lambda: len(list(folder.glob("*.pdf"))) > before)
    paper = max(folder.glob("*.pdf"), default=None)
    text = text_of(paper.read_bytes()) if paper else ""
    lost = [word for word in words if word not in text]
    checks.that(not lost, f"on paper it says {', '.join(words)}" + (f", but not {lost}" if lost else ""))


def drawer(hand: Hand) -> None:
    hand.home()
    hand.tap("More")
    hand.tap("Cash drawer")


def opening(hand: Hand, checks: FloorChecks, *_) -> None:
    """The drawer is opened with its float, and pays a window cleaner."""
    drawer(hand)
    checks.page("drawer-closed")
    hand.type("#amount", "100")
    hand.tap("Open the drawer")
    checks.that(hand.sees("drawer is open", "#said"), f"a drawer opens with its float: {hand.see('body')!r}")
    checks.page("drawer-open")
    hand.tap("Pay out")
    until(lambda: hand.see("h1") == "Pay out")
    hand.type("#amount", "5.00")
    hand.choose("#reason", "Bought")
    hand.type("#note", "Window cleaner")
    checks.page("drawer-pays")
    hand.tap("Pay out")
    checks.that(hand.sees("£5.00 paid out", "#said"), f"it pays something for the store: {hand.see('body')!r}")
    hand.count("open a drawer, and pay out", 0)


def prices(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """Two sales for cash: one at the list's price, one far below it."""
    hand.home()
    hand.tap("Sell")
    hand.scan("TOWEL")
    till = Cashier(hand)
    till.pay_cash()
    checks.that(hand.sees("Sold", ".plate") and "£7.20" in plate(hand), f"a towel is sold: {plate(hand)!r}")
    printed(hand, checks, shop, "Tea towel, linen", "7.20")
    hand.scan("LAMP")
    checks.that(hand.sees("£78.00", ".plate"), f"a lamp costs what the list says: {plate(hand)!r}")
    till.tap("Lamp")
    till.fill(price="20")
    till.tap("Apply")
    checks.that(hand.sees("Choose the reason", "#said"), "another price needs a reason")
    till.fill(why="Damaged")
    till.tap("Apply", "Cash")
    checks.that(hand.sees("manager must approve"), f"one so low needs a second person: {hand.see()!r}")
    second(hand, shop, "Approve")
    checks.that(hand.sees("Approved by morgan", "#said"), f"who approves with badge and PIN: {hand.see('body')!r}")
    till.tap("Exact")
    checks.that(hand.sees("Sold", ".plate") and "£20.00" in plate(hand), f"then it is sold: {hand.see('body')!r}")
    hand.count("sell a lamp below its price", 1)
    told = until(lambda: "morgan" in (said := shop.service("desk", "price", "overrides")) and said, 60)
    checks.that(bool(told), f"the office sees the reason and both people: {told or shop.service('desk', 'price', 'overrides')!r}")


def known(hand: Hand, code: str, title: str) -> bool:
    """Opens an order that the coordinator knows. On a busy machine it may be silent for longer than a customer waits."""
    hand.scan(code)
    for _ in range(5):
        if hand.sees(title, "main", 5) and json.loads(hand.browser.run("return document.getElementById('terms').textContent"))["currency"]:
            return True
        hand.browser.go(f"{hand.base}/return?sale={code}")
    return False


def terminal(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """A card is refused: nothing is sold, and the customer pays otherwise. The simulated terminal refuses what ends in 13."""
    hand.home()
    hand.tap("Sell")
    hand.scan("TOWEL")
    till = Cashier(hand)
    till.tap("Tea towel")
    till.fill(price="7.13", why="Damaged")
    till.tap("Apply")
    checks.that(hand.sees("£7.13", ".plate"), f"a price is typed: {plate(hand)!r}")
    before = shop.service("node", "stock", "--item", "TOWEL")
    till.tap("Card", "Charge card")
    checks.that(hand.sees("card", "#said.stop"), f"a card that is refused is told in words: {hand.see('#said')!r}")
    checks.that(shop.service("node", "stock", "--item", "TOWEL") == before, "and nothing is sold")
    checks.page("card-refused")
    till.tap("Back", "Cash", "Exact")
    checks.that(hand.sees("Sold", ".plate"), f"the customer pays in cash: {hand.see('body')!r}")
    hand.count("sell one after a refused card", 1)


def back(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """Goods of an order, an announced return, and a teapot that nobody has a receipt for."""
    hand.home()
    hand.tap("Return")
    checks.page("return-begin")
    known(hand, "DAY-1", "Order DAY-1")
    hand.scan("TEA-500")
    till = Cashier(hand)
    till.tap("Refund")
    checks.that(hand.sees("Choose the reason", "#said"), "goods come back for a reason")
    till.tap("Changed")
    checks.that(hand.sees("£6.00", ".plate"), f"the refund that is due is there: {plate(hand)!r}")
    checks.page("return-order")
    till.tap("Refund")
    checks.that(hand.sees("original payment", ".plate") and "£6.00" in plate(hand), f"it goes back as it was paid: {hand.see('body')!r}")
    checks.page("return-receipt")
    checks.that("6.00" in shop.service("coordinator", "refund", "get", "DAY-1"), "the coordinator has committed it")
    hand.count("take back an item of an order", 1)

    shop.service("coordinator", "return-authorisation", "create", "R-TEA", "DAY-4", "--line", "1=1")
    hand.home()
    checks.that(known(hand, "R-TEA", "Return R-TEA"), f"the number of an announced return opens it: {hand.see('body')!r}")
    hand.scan("TEA-500")
    till.tap("Defective", "Refund")
    checks.that(hand.sees("original payment"), f"and its goods come back: {hand.see('body')!r}")
    hand.count("take back an announced return", 1)

    hand.tap("Next return")
    hand.tap("No receipt")
    hand.scan("TEAPOT")
    checks.that(hand.sees("not sold here lately", "main"), f"goods that were not sold here need a price: {hand.see('body')!r}")
    hand.type("#price", "15")
    till.tap("Set price", "Defective")
    checks.page("return-without")
    till.tap("Refund", "Cash")
    checks.that(hand.sees("may have been paid by card", "main"), "cash without a receipt needs a reason and a manager")
    till.fill(text="A present")
    till.tap("Continue")
    till.approve(shop.badges["morgan"])
    checks.that(hand.sees("Approval needed for"), f"a second person looks at them: {hand.see('body')!r}")
    checks.page("refund-waits")
    hand.home()
    hand.tap("Your refund to finish")
    checks.that(hand.sees("Approval needed for"), f"the cashier finds the way back: {hand.see('body')!r}")
    second(hand, shop, "Approve")
    checks.that(hand.sees("Refund in cash") and "£15.00" in plate(hand), f"and the customer is paid: {hand.see('body')!r}")
    printed(hand, checks, shop, "Teapot, white", "15.00")
    checks.page("refund-receipt")
    hand.count("take back without a receipt", 1)
    hand.home()
    checks.that("refund to finish" not in hand.see(), f"a paid refund has left the cashier's list: {hand.see()!r}")


def closing(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """The drawer is counted without a look at what should be there, and the books know the difference."""
    hand.home()
    hand.tap("More")
    hand.tap("End of day")
    checks.that("Drawer not counted" in hand.see(), f"the end of the day tells of the drawer: {hand.see()!r}")
    drawer(hand)
    hand.tap("Count the drawer")
    until(lambda: hand.see(".pieces"))
    checks.that("114" not in hand.see(), "the expected amount is not told")
    # 100.00 of float, 34.33 of sales, 15.00 paid back, 5.00 paid out: 7.20 are missing.
    hand.type("#p2000", "5")
    hand.type("#p500", "1")
    hand.type("#p200", "1")
    hand.type("#p10", "1")
    hand.type("#p1", "3")
    checks.that("£107.13" in hand.see("#sum"), f"pieces are added up: {hand.see('#sum')!r}")
    checks.page("drawer-count")
    hand.tap("Counted")
    checks.that(hand.sees("Short £7.20", ".plate") or "£7.20" in plate(hand), f"the difference is shown after the count: {hand.see('body')!r}")
    checks.page("drawer-differs")
    second(hand, shop, "Sign")
    checks.that(hand.sees("Signed by morgan"), f"a second person signs it: {hand.see('body')!r}")
    checks.page("drawer-signed")
    hand.count("count a drawer", 0)
    booked = until(lambda: re.findall(r".*TillDifferences.*", shop.service("finance", "trial-balance")), 60)
    checks.that(bool(booked) and "7.20" in booked[0], f"the books have it once: {booked!r}")


def languages(hand: Hand, checks: FloorChecks, *_) -> None:
    """A person chooses German, and has it wherever they sign in."""
    hand.home()
    hand.tap("More")
    hand.browser.run("scrollTo(0, document.body.scrollHeight)")
    hand.tap("Deutsch")
    checks.that(hand.sees("Abmelden"), "the pages speak German")
    checks.page("more-german")
    hand.home()
    checks.that(hand.sees("Einfach scannen") and hand.sees("Online", "#link"), f"with all that scripts say: {hand.see('body')!r}")
    checks.page("home-german")
    hand.tap("Verkaufen")
    hand.scan("TOWEL")
    checks.that(hand.sees("7,20 £", ".plate"), f"and write money as Germans do: {plate(hand)!r}")
    checks.page("sell-german")
    Cashier(hand).tap("Eins weniger")
    hand.home()
    hand.tap("Mehr")
    hand.browser.run("scrollTo(0, document.body.scrollHeight)")
    hand.tap("English")
    checks.that(hand.sees("Sign out"), "and English again")
    # Chromium writes cookies every 30 s, or when it is closed. Later work kills it.
    hand.end()
    hand.begin()
    hand.home()
    checks.that(hand.sees("Scan anything"), "also once the browser was closed")
    hand.rest()


DAY = [opening, prices, terminal, back, closing, languages]

"""Scenes of store_day.py: the till on a tablet, from opening the drawer to counting it."""

import json
import re
from collections import Counter
from collections.abc import Callable
from typing import Any
from urllib.parse import urlencode

from tests.support.cashier import TABLET, Cashier
from tests.support.checks import until
from tests.support.handheld import FloorChecks, Hand, Wifi
from tests.support.launcher import Shop
from tests.support.store_staff import sign_in

# Name, and price with tax.
GOODS = {
    "CANDLE": ("Beeswax candle", "8.00"), "SOAP": ("Lavender soap", "4.50"), "POSTCARD": ("Postcard", "2.50"), "VASE": ("Glass vase", "21.60"),
    "GIN": ("Sloe gin", "24.00"), "RADIO": ("Kitchen radio", "40.00"), "BOWL": ("Oak bowl", ""), "DIARY": ("Old diary", "10.00"),
    "SOCKS": ("Wool socks", "5.00"), "SCARF": ("Silk scarf", "20.00"),
}
PROMOTIONS: list[tuple[str, dict[str, object]]] = [
    ("", {"name": "Socks 3 for 2", "kind": "buy_get", "buy_quantity": 2, "get_quantity": 1, "percent_ppm": 1_000_000, "targets": {"items": ["SOCKS"]}}),
    ("", {"name": "Scarf week", "kind": "percent", "percent_ppm": 250_000, "targets": {"items": ["SCARF"]}}),
    ("FIVE", {"name": "Five off", "kind": "amount", "amount_minor": 500, "order_discount": True, "min_spend_minor": 3000, "needs_code": True}),
]
OPENING_UNITS, FLOAT_MINOR, GIFT_CARD = 40, 10_000, "6000111122223333"
ACCOUNTS = {"cash": ("Assets:CashClearing", 1), "card": ("Assets:CardClearing", 1), "gift": ("Liabilities:GiftCards", -1)}


def call(shop: Shop, kind: str, method: str, **request: object) -> Any:
    return json.loads(shop.service(kind, "call", method, "--json", json.dumps(request), "--output", "json"))


def fill(shop: Shop) -> None:
    """Goods with an age limit, with serial numbers, without a price and at their end; three promotions."""
    items, prices = shop.folder / "till-items.csv", shop.folder / "till-prices.csv"
    rows = [f"{sku},{name},200,{18 if sku == 'GIN' else 0},{'yes' if sku == 'RADIO' else 'no'}" for sku, (name, _) in GOODS.items()]
    items.write_text("\n".join(["item,description,weight_grams,minimum_age_years,track_serials", *rows]))
    # Only a price with a past has a lowest price of 30 days.
    priced = [f"{sku},{price},20,yes,2026-01-01" for sku, (_, price) in GOODS.items() if price]
    prices.write_text("\n".join(["item,price,tax_percent,tax_included,from", *priced]))
    shop.service("coordinator", "item", "import", str(items))
    shop.service("coordinator", "node", "range", "store-1", "--all", "--wait", "30")
    for sku in GOODS:
        serials = [f"--serial=SN-{n}" for n in range(OPENING_UNITS) if sku == "RADIO"]
        shop.service("node", "receive", "--line", f"{sku}={OPENING_UNITS}@0.50/each", "--currency", "GBP", *serials)
    diary = until(lambda: call(shop, "desk", "ProductService/ListProducts", query="DIARY").get("products"), 60)[0]["product_id"]
    shop.service("desk", "price", "import", str(prices), "--currency", "GBP", "--book", "--reason", "new range")
    ending = {"product_id": diary, "edits": [{"item": "DIARY", "field": "status", "value": "ended"}]}
    call(shop, "desk", "ProductService/SubmitProductChange", reason="last year's", products=[ending])
    for code, rule in PROMOTIONS:
        call(shop, "desk", "PromotionService/SavePromotion", plan={"rule": {"currency_code": "GBP", **rule}}, start=True, code=code)


class Day:
    """Alex, an associate, is signed in at the tablet. `expected` sums the money taken, and the units that left the shelves."""

    def __init__(self, shop: Shop, hand: Hand, wifi: Wifi, checks: FloorChecks) -> None:
        self.shop, self.till, self.wifi, self.checks = shop, Cashier(hand), wifi, checks
        self.expected: Counter[str] = Counter()
        self.opening = self.books()
        hand.browser.size(TABLET)

    def books(self) -> dict[str, int]:
        rows = call(self.shop, "finance", "LedgerService/GetTrialBalance")["balances"]
        sums = [(row["account"], int(row.get("debit_minor", 0)) - int(row.get("credit_minor", 0))) for row in rows]
        return {name: sign * sum(minor for of, minor in sums if of.startswith(account)) for name, (account, sign) in ACCOUNTS.items()}

    def equal(self, read: Callable[[], object], expected: object, rule: str, seconds: float = 30) -> None:
        is_right = bool(until(lambda: read() == expected, seconds))
        self.checks.that(is_right, rule if is_right else f"{rule}: {read()} instead of {expected}")

    def sees(self, text: str, rule: str, css: str = "main") -> None:
        is_seen = bool(until(lambda: text in self.till.text(css), 15))
        self.checks.that(is_seen, rule if is_seen else f"{rule}: no {text!r} in {self.till.text()!r}")

    def refuses(self, step: str, words: str, rule: str) -> None:
        said = self.till.refusal(step)
        self.checks.that(words in said, f"the node refuses {rule}: {said!r}")

    def page(self, name: str) -> None:
        self.checks.browser = self.till.hand.browser
        self.checks.picture(f"till-{name}")
        self.checks.page(f"till-{name}")
        self.checks.browser.size(TABLET)

    def balance(self, card: str) -> object:
        return self.till.call("till-screen.js", f"it.request('/till/balance', [['card', '{card}']])").get("minor")

    def hand_to(self, name: str) -> None:
        self.till.open("/more")
        self.till.tap("Sign out")
        until(lambda: sign_in(self.till.hand, self.shop.badges[name]))
        self.till.open()


def cash_and_split(day: Day) -> None:
    till, hand = day.till, day.till.hand

    def has_offers() -> bool:
        till.open()
        return bool(till.call("till-screen.js", "it.request('/code.json?code=SCARF').then((goods) => goods?.offer)"))

    until(has_offers, 60)
    day.page("empty")
    day.refuses("do=sell&sale=till-1.closed&tender=cash&line.SOAP=1", "closed", "cash with the drawer closed")
    till.scan("SOAP")
    till.tap("Cash")
    day.sees("drawer is closed", "cash asks for the drawer first")
    till.fill(amount="100")
    till.tap("Open the drawer", "Exact")
    hand.rest()
    till.scan("CANDLE", "SOAP", "POSTCARD")
    till.tap("Cash")
    day.page("cash")
    till.tap("£20.00")
    day.sees("Change £5.00 Sold £15.00", "a scan starts the next sale, and the till shows its change", ".plate")
    day.equal(lambda: (hand.scans, hand.taps, hand.typed), (3, 2, 0), "three items for cash take three scans and two taps", 0)
    day.page("sold")
    hand.rest()
    till.scan("VASE")
    till.tap("Cash", "£10.00")
    till.open()
    day.sees("Left to pay £11.60", "a part payment survives a reload")
    till.pay_card()
    day.equal(lambda: (hand.taps, hand.typed), (4, 0), "a split payment takes four taps", 0)
    day.expected.update(cash=450 + 1500 + 1000, card=1160, SOAP=2, CANDLE=1, POSTCARD=1, VASE=1)


def questions(day: Day) -> None:
    till = day.till
    day.refuses("do=sell&sale=till-1.gin&tender=card&line.GIN=1", "18", "gin without an age check")
    day.refuses("do=sell&sale=till-1.old&tender=card&line.DIARY=1", "no longer on sale", "an ended item that nobody confirmed")
    till.scan("GIN")
    day.sees("18 or over?", "gin asks for the age")
    day.page("age")
    till.tap("ID checked")
    till.scan("DIARY")
    day.sees("Old diary is no longer on sale", "an ended item is noticed")
    till.tap("Sell anyway")
    till.scan("RADIO", "SN-7")
    receipt = till.pay_card()
    till.scan("GIN")
    day.sees("18 or over?", "the next customer is asked again")
    till.tap("Remove")
    till.scan("RADIO", "SN-7")
    till.tap("Card")
    day.sees("SN-7", "no card is charged for a serial number that is gone", "#said.stop")
    till.tap("Clear", "Clear")
    till.scan("VASE", str(OPENING_UNITS + 1))
    till.tap("Card")
    day.sees("too few for the till", "nor, without a question, for more than the records show")
    day.sees(GOODS["VASE"][0], "the question names the goods", ".panel")
    till.tap("Sell anyway")
    day.sees("Charge card", "the cashier may go on")
    till.open()
    till.tap("Clear", "Clear")
    till.take_back(receipt, "Defective", "RADIO", "SN-99")
    till.tap("Refund", "Original payment")
    day.sees("SN-99 was not sold on this receipt", "another radio is not taken back", "#said")
    till.take_back(receipt, "Defective", "RADIO", "SN-7")
    day.page("return")
    till.tap("Refund")
    day.page("refund-to")
    till.tap("Original payment")
    day.sees("to card £40.00", "a refund goes to the original tender", ".plate")
    # The defective radio stays out of the sellable stock.
    day.expected.update(card=7400 - 4000, GIN=1, DIARY=1, RADIO=1)
    cash = urlencode({"do": "return", "of": receipt, "line.1": 1, "tender": "cash", "why": "asked for it"})
    day.refuses(cash, "manager", "cash for a card sale without a manager")
    for proof in ("none=yes", "of=t-1&at=store-2"):
        day.refuses(f"do=return&{proof}&drawer=till-1&line.GIN=1&pay.0=0&kind.0=cash&why=asked", "manager", f"the same cash with {proof}")
    till.take_back(receipt, "Changed", "GIN")
    till.tap("Refund", "Cash")
    till.fill(text="Card was stolen")
    till.tap("Continue")
    till.approve(day.shop.badges["morgan"])
    day.sees("in cash £24.00", "with a reason and a manager it is paid in cash", ".plate")
    day.expected.update(cash=-2400, GIN=-1)


def discounts(day: Day) -> None:
    till = day.till
    till.open()
    for cut in ("price.VASE=1&typed.VASE=1", "price.VASE=1", "off.VASE=433&line.CANDLE=9", "percent=210000"):
        day.refuses(f"do=sell&sale=till-1.cheap&tender=cash&why=friend&anyway=yes&line.VASE=1&{cut}", "manager", f"an associate's {cut}")
    day.refuses("do=cash-move&name=till-1&out=yes&reason=safe&amount=500", "Only a manager", "an associate's large pay-out")
    large = f"do=sell&sale=till-1.large&pay.0=200001&kind.0=card&load.l0=200001&kind.l0=gift_card&card.l0={GIFT_CARD}"
    day.refuses(large, "At most £2,000.00", "a gift card above the ceiling")
    till.scan("VASE", "CANDLE")
    till.tap("Glass vase")
    till.fill(percent="10", why="Damaged")
    day.page("line")
    till.tap("Apply", "Discount")
    till.fill(off="1.44")
    till.tap("Apply")
    day.sees("To pay £26.00", "10 % off a line and 1.44 off the basket need nobody")
    till.pay_cash()
    till.scan("VASE")
    till.tap("Glass vase")
    till.fill(price="0.01", why="Damaged")
    till.tap("Apply")
    till.scan("BOWL")
    till.fill(price="12", rate="20")
    till.tap("Set price", "Cash")
    day.sees("£21.59 off", "21.60 for 0.01 needs a manager", ".panel")
    day.page("manager")
    till.approve(day.shop.badges["morgan"])
    till.tap("Exact")
    day.sees("Sold £12.01", "the manager approves that, and the price of an item without one")
    day.expected.update(cash=2600 + 1201, VASE=2, CANDLE=1, BOWL=1)


def promotions(day: Day) -> None:
    till = day.till
    till.fill(code="wool so")
    day.sees("Wool socks SOCKS £5.00", "goods are found by name", ".results")
    till.tap("Wool socks SOCKS£", "One more")
    day.sees("Socks 3 for 2: add 1 more", "the till says what an offer lacks")
    till.tap("One more", "Promo code")
    till.scan("FIVE")
    day.sees("Five off: spend", "and why a code does not apply")
    till.scan("SCARF", "CANDLE")
    till.tap("Customer", "New customer")
    till.fill(name="Kim Sample", email="kim@example.com")
    till.tap("Add")
    day.sees("To pay £33.00", "the offers that are best for the customer apply")
    day.sees("Lowest price in the 30 days before: £20.00", "a reduced item shows its prior price", ".basket")
    day.page("basket")
    till.tap("Park sale")
    till.scan("VASE", "VASE")
    till.tap("Promo code")
    till.scan("FIVE")
    day.sees("To pay £38.20", "a code applies to the next customer's basket")
    till.scan(till.pay_cash())
    till.tap("Void sale")
    till.fill(text="Wrong vases")
    till.tap("Void sale")
    day.equal(lambda: "/receipt" in till.hand.browser.here(), True, "a scanned receipt can be voided")
    till.open()
    day.equal(lambda: "Sold" in till.text(".plate"), False, "the till no longer shows it as sold")
    till.tap("Parked (1)", "£33.00")
    day.sees("Kim Sample", "a parked sale comes back with its customer")
    # The counter retains two pairs of socks, and recalls the third from online sale.
    till.pay_cash()
    till.tap("Email receipt")
    till.fill(**{"receipt-address": "kim@example.com"})
    till.tap("Send")
    day.equal(lambda: any(b"Socks 3 for 2" in mail.read_bytes() for mail in (day.shop.folder / "mails").rglob("*.eml")), True, "its receipt is mailed")
    day.expected.update(cash=3300, SOCKS=3, SCARF=1, CANDLE=1)


def exchanges(day: Day) -> None:
    till = day.till
    till.scan("CANDLE")
    receipt = till.pay_cash()
    for old, new, difference, taps in (("CANDLE", "VASE", "To pay £13.60", ["Cash", "Exact"]), ("VASE", "SOAP", "Refund £17.10", ["Original payment"])):
        till.take_back(receipt, "Wrong size", old)
        till.tap("Exchange")
        day.sees("Scan the new items", "an exchange goes on at the till")
        till.scan(new)
        day.sees(difference, "only the difference changes hands", ".plate")
        till.tap("Confirm exchange", *taps)
        receipt = till.receipt()
    day.page("exchanged")
    till.take_back(receipt, "Changed", "SOAP")
    till.tap("Refund", "Store credit")
    day.sees("Store credit £4.50", "a refund can be store credit", ".plate")
    credit = re.findall(r"(?:\d{4} ){3}\d{4}", till.text(".plate"))[0].replace(" ", "")
    day.page("refunded")
    till.open()
    day.equal(lambda: day.balance(credit), 450, "the desk knows the credit")
    till.scan("CANDLE")
    till.tap("Gift card")
    till.scan(credit)
    day.sees("Left to pay £3.50", "it pays for a part of a sale")
    day.wifi.cut()
    till.tap("Cash", "Exact")
    day.sees("gift card needs Wi-Fi", "that sale does not end without Wi-Fi", "#said")
    day.wifi.mend()
    until(lambda: till.call("send.js", "it.isReached()"), 60)
    till.tap("Complete sale")
    till.receipt()
    day.expected.update(cash=800 + 1360 - 1710 + 350, CANDLE=1)


def large_exchange(day: Day) -> None:
    """Goods without a receipt are worth more than an associate may give, and the customer changes their mind halfway."""
    till = day.till
    till.open("/return?none=yes")
    till.scan("GIN", "GIN", "GIN")
    till.tap("Changed", "Mark as damaged", "Exchange")
    day.sees("Return: 3 × Sloe gin", "goods without a receipt can be exchanged")
    till.scan("VASE", "4")
    till.tap("Confirm exchange")
    day.sees("Approval needed for £72.00", "above the limit an exchange waits for a manager")
    till.tap("Withdraw the request", "Continue the exchange", "Confirm exchange")
    day.sees("return was refused", "the cashier can withdraw it", "#said")
    till.tap("Clear", "Clear")
    till.open("/return?none=yes")
    till.scan("GIN", "GIN", "GIN")
    till.tap("Changed", "Mark as damaged", "Exchange")
    till.scan("VASE", "4")
    till.tap("Confirm exchange", "Serve the next customer")
    till.scan("POSTCARD")
    day.sees("To pay £2.50", "the next scan begins another sale")
    till.tap("Clear", "Clear", "Parked", "£86.40", "Confirm exchange")
    day.sees("Approval needed for £72.00", "the parked exchange still waits")
    till.fill(badge=day.shop.badges["morgan"][0], pin=day.shop.badges["morgan"][1])
    till.tap("Approve", "Continue the exchange", "Confirm exchange")
    day.sees("Left to pay £14.40", "and then goes on")
    till.tap("One fewer", "Complete sale")
    day.equal(lambda: bool(re.search(r"Store credit [\d ]{19} £7.20", till.text())), True, "credit that is left over becomes store credit")
    day.expected.update(gift=720, GIN=-2, VASE=3)


def manager(day: Day) -> None:
    till = day.till
    till.scan("VASE")
    day.hand_to("morgan")
    till.tap("Glass vase", "Pin as quick key")
    till.scan("BOWL")
    till.fill(price="12", rate="20")
    till.tap("Set price")
    till.pay_card()
    day.sees("Sold £33.60", "a manager takes over a basket, and prices an item alone")
    day.hand_to("alex")
    day.sees("Glass vase", "a pinned item is everybody's first quick key", ".tiles button")
    day.expected.update(card=3360, VASE=1, BOWL=1)


def new_phone(day: Day) -> None:
    """A small device whose first request for a series of receipt numbers got no answer."""
    till = day.till
    till.hand.browser.size((360, 640))
    till.open()
    till.run("localStorage.removeItem('receipt')")
    till.scan("POSTCARD")
    till.tap("Cash")
    till.fill(amount="20")
    till.tap("Take cash")
    day.checks.that(".0-" not in till.receipt(), f"it asks again, and prints no series 0: {till.receipt()}")
    below_bar = "const top = (css) => document.querySelector(css).getBoundingClientRect(); return top('.plate').top >= top('.bar').bottom"
    day.checks.that(bool(till.run(below_bar)), "the change is not hidden under the bar")
    day.page("change-on-a-phone")
    day.refuses("do=cash-count&name=till-1&line.2000=-1", "£20.00: type how many", "a negative number of notes")
    till.hand.browser.size(TABLET)
    day.expected.update(cash=250, POSTCARD=1)


def without_wifi(day: Day) -> None:
    till = day.till
    till.open()
    day.equal(lambda: till.call("store.js", "it.get('bundle').then((all) => all?.codes.SCARF.offer?.each_minor)"), 1500, "the tablet has the prices", 150)
    till.scan("POSTCARD")
    day.wifi.deaf = True
    till.pay_cash()
    day.wifi.cut()
    day.shop.service("desk", "price", "set", "SOAP", "4.95", "--reason", "dearer")
    till.scan("SOAP", "SCARF")
    till.open()
    till.fill(code="beeswax")
    till.tap("Add", "Discount")
    till.fill(percent="7", why="Damaged")
    till.tap("Apply")
    day.sees("To pay £25.57", "without Wi-Fi the basket survives a reload, with search, a reduction and a discount")
    day.sees("30 days before: £20.00", "the cache has the prior price too", ".basket")
    till.pay_cash()
    day.sees("Includes 20% VAT £4.26", "the slip states the VAT", ".basket")
    till.tap("Sell gift card")
    till.fill(amount="25")
    till.scan("SOAP")
    day.sees("code of an item", "a stray scan makes no gift card", "#said")
    till.scan(GIFT_CARD)
    till.tap("Card", "Card approved")
    till.open()
    day.sees("Saved here", "sales wait on the tablet")
    day.page("offline")
    day.wifi.mend()
    day.equal(lambda: "Print receipt" in till.text(), True, "they are sent when the Wi-Fi is back")
    day.equal(lambda: day.balance(GIFT_CARD), 2500, "the gift card then works")
    till.scan(GIFT_CARD)
    day.sees("Balance £25.00", "its scan shows the balance", "#said")
    day.refuses("do=sell&sale=till-1.stray&pay.0=500&kind.0=card&load.l0=500&kind.l0=gift_card&card.l0=SOAP", "code of an item", "an item as a gift card")
    till.scan("CANDLE", "POSTCARD")
    till.tap("Gift card")
    till.scan(GIFT_CARD)
    till.take_back(till.receipt(), "Changed", "POSTCARD")
    till.tap("Refund", "Original payment")
    day.sees("Gift card £2.50", "a refund goes back onto it", ".plate")
    day.expected.update(cash=250 + 2557, card=2500, gift=2500 - 800, POSTCARD=1, SOAP=1, SCARF=1, CANDLE=2)


def blocked_card(day: Day) -> None:
    till, card = day.till, call(day.shop, "desk", "GiftCardService/GetGiftCard", number=GIFT_CARD)["card_id"]
    call(day.shop, "desk", "GiftCardService/BlockGiftCard", card_id=card)
    till.open()
    till.tap("Sell gift card")
    till.fill(amount="10")
    till.scan(GIFT_CARD)
    day.sees("card is blocked", "a blocked card is not topped up", "#said")
    call(day.shop, "desk", "GiftCardService/BlockGiftCard", card_id=card, lift=True)
    till.open()


def closing(day: Day) -> None:
    till, expected = day.till, day.expected

    def stock() -> dict[str, int]:
        levels = json.loads(day.shop.service("node", "stock", "--output", "json"))["levels"]
        return {level["stock_key"]: level["on_hand"] for level in levels if level["stock_key"] in GOODS}

    day.equal(stock, {sku: OPENING_UNITS - expected[sku] for sku in GOODS}, "the stock is right")
    day.equal(day.books, {name: day.opening[name] + expected[name] for name in ACCOUNTS} | {"cash": max(day.opening["cash"], FLOAT_MINOR) + expected["cash"]}, "the books have cash, cards and gift cards right")
    till.open()
    day.equal(lambda: day.balance(GIFT_CARD), 2500 - 800, "the gift card's balance is right")
    till.open("/drawer?name=till-1&do=count")
    pounds, pence = divmod(FLOAT_MINOR + expected["cash"], 100)
    till.fill(p100=str(pounds), p1=str(pence))
    till.tap("Counted")
    day.sees("Balanced", "the drawer matches to the penny", ".plate")
    cash = "do=return&none=yes&drawer=till-1&tender=cash&line.SOAP=1"
    day.refuses(cash, "closed", "a cash refund after the count")


DAY = [cash_and_split, questions, discounts, promotions, exchanges, large_exchange, manager, new_phone, without_wifi, blocked_card, closing]
SHORT_DAY = [cash_and_split, without_wifi, blocked_card, closing]

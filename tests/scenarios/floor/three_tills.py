"""An untidy day at three tills of the sample's store, in Chromium. The script counts the cash in each drawer itself.

    python3 -m tests.scenarios.floor.three_tills --program target/debug/stockmesh [--axe axe.min.js] [--shots DIR]

It needs chromium and chromedriver on PATH.
"""

import json
import random
import re
import sys
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from tests.doubles.stripe_terminal import DECLINED_CARD, Double, Relay
from tests.scenarios.floor.card_readers import PIN, balances
from tests.support.callers import Person
from tests.support.cashier import TABLET, Cashier
from tests.support.checks import eventually, until, verdict
from tests.support.driver import page_options
from tests.support.handheld import FloorChecks, Hand, Wifi
from tests.support.launcher import Shop
from tests.support.sample_business import Office
from tests.support.store_staff import sign_in

TEE, LARGER, BUNDLE, HAT, SCARF = "TEE-NAVY-M", "TEE-NAVY-L", "SET-WINTER", "HAT-NAVY", "SCARF-NAVY"
POLICY, FLOAT, LOST = "Returns within 30 days, with this receipt.", 10_000, 1_000
PARKA, BASKETS = "PARKA-NAVY-L", 300


class Till(Cashier):
    """`cash` is what lies in the drawer."""

    def __init__(self, hand: Hand, wifi: Wifi, name: str, checks: FloorChecks) -> None:
        super().__init__(hand)
        self.wifi, self.name, self.checks, self.cash = wifi, name, checks, FLOAT
        hand.browser.size(TABLET)

    def sees(self, text: str, rule: str, css: str = "body") -> None:
        is_seen = bool(until(lambda: text in self.text(css), 30))
        self.checks.that(is_seen, rule if is_seen else f"{rule}: no {text!r} in {self.text('body')!r}")

    def page(self, name: str) -> None:
        self.checks.browser = self.hand.browser
        self.checks.picture(f"tills-{name}")
        self.checks.page(f"tills-{name}")
        self.checks.browser.size(TABLET)

    def opened(self, path: str = "/sell") -> "Till":
        self.open(path)
        return self

    def shown(self) -> int:
        return int(re.sub(r"\D", "", re.findall(r"£[\d,.]+", self.text(".plate"))[0]))

    def sell(self, *codes: str) -> str:
        self.scan(*codes)
        self.cash += self.shown()
        return self.pay_cash()

    def begin(self) -> None:
        self.open(f"/drawer?name={self.name}")
        self.fill(amount=f"{self.cash / 100:.2f}")
        self.tap("Open the drawer")
        self.sees("drawer is open", f"{self.name} opens")
        self.open()

    def count(self, meanwhile: Callable[[], object] = lambda: None) -> None:
        self.open(f"/drawer?name={self.name}&do=count")
        self.fill(p100=str(self.cash // 100), p1=str(self.cash % 100))
        meanwhile()
        self.tap("Counted")


@dataclass
class Day:
    shop: Shop
    owner: Person
    stripe: Relay
    reader: str
    badges: dict[str, tuple[str, str]]
    tills: list[Till]
    other_store: Till


def set_up(day: Day) -> None:
    first = day.tills[0]
    first.open("/tills")
    for number in (2, 3):
        first.tap(f"Add Till {number}")
        first.sees(f"Remove Till {number}", "a manager adds a till")
    first.hand.choose("#reader-till-1", "Front counter")
    first.tap("Save")
    first.sees("Saved", "and gives one a card reader")
    first.fill(policy=POLICY)
    first.hand.browser.click("#policy + button")
    until(lambda: first.run("return document.getElementById('policy').defaultValue"))
    first.page("setup")
    for number, till in enumerate(day.tills, 1):
        till.open()
        till.sees("Which till is this device?", "a device must be given its till")
        till.page("choose")
        till.tap(f"Till {number}")
        till.sees(f"Till {number} ·", "and then names it")
        till.begin()
    day.other_store.begin()


def bundles_and_swaps(day: Day) -> None:
    first, second, third = day.tills
    receipt = first.sell(HAT, BUNDLE)
    second.checks.that("Void" not in second.opened(f"/return?sale={receipt}").text(), "a cash sale is voided only at its own till")
    second.checks.that("another till" in second.refusal(f"do=void&of={receipt}&drawer=till-2&why=slip"), "also by the node")
    second.take_back(receipt, "Changed", BUNDLE)
    second.sees("£49.00", "a bundle comes back for what it cost, also beside one of its parts", ".plate")
    second.page("bundle")
    second.tap("Refund", "Original payment")
    second.sees("in cash £49.00", "another till pays it")
    second.cash -= 4900
    third.scan(TEE, TEE)
    third.tap("Organic", "Split off one")
    third.fill(percent="10", why="Damaged")
    third.tap("Apply")
    third.sees("To pay £34.20", "one item stands on two lines")
    third.scan(day.badges["cem"][0])
    third.page("cashier")
    third.hand.keys(PIN + "\n")
    third.sees("Till 3 · cem", "a badge and PIN change the cashier")
    third.checks.that(day.badges["cem"][0] not in third.text("body"), "the badge's code is not shown")
    third.take_back(third.sell(), "Wrong size", TEE)
    third.tap("Exchange")
    third.sees("Scan the new items", "an exchange goes on at the till")
    third.scan(LARGER)
    third.sees("£0.00", "another size is free, though the first had a discount", ".plate")
    third.page("swap")
    third.tap("Confirm exchange")
    third.sees("Sold £16.20", "and is sold at the first one's price")
    third.open(f"/receipt?sale={third.receipt()}")
    third.sees(POLICY, "receipts state the returns policy")
    third.page("receipt")


def cards(day: Day) -> None:
    first, away = day.tills[0], day.other_store
    first.scan(TEE, TEE)
    first.tap("Cash", "£10.00", "Card", "Charge card")
    first.cash += 1000
    for card in (DECLINED_CARD, "4242424242424242"):
        eventually("the reader", lambda: not day.stripe.is_asking(day.reader))
        first.open()
        first.sees("The reader asks for the card", "a payment goes on after a reload")
        day.stripe.present(day.reader, card)
        if card == DECLINED_CARD:
            first.sees("Your card was declined", "a decline is told")
            first.page("declined")
            first.tap("Try again")
    first.sees("Sold £36.00", "the next card pays the rest")
    receipt = first.receipt()
    eventually("the receipt at the other store", lambda: "Paid £18.00 each" not in away.opened(f"/return?sale={receipt}").text())
    away.take_back(receipt, "Changed", TEE)
    away.tap("Refund")
    away.page("other-store")
    away.tap("Original payment")
    away.sees("£18.00", "another store refunds it", ".plate")
    [intent] = day.stripe.intents()
    eventually("the refund", lambda: not day.stripe.refunds(intent))
    away.cash -= 1800 - sum(day.stripe.refunds(intent))
    first.take_back(receipt, "Changed", TEE)
    first.tap("Refund", "Original payment")
    first.sees("£18.00", "the seller refunds the rest", ".plate")
    first.page("refunded")
    eventually("the card has what it paid", lambda: sum(day.stripe.refunds(intent)) != 2600)
    first.cash -= 1000 - (FLOAT - away.cash)


def counter_orders(day: Day) -> None:
    first, second, _ = day.tills

    def ask_for_card(customer: str) -> str:
        first.opened().scan(SCARF)
        first.tap("Order for customer")
        first.fill(q=customer)
        first.tap("Find")
        first.sees("New customer", "an order needs its customer")
        first.fill(name=customer, email=f"{customer}@example.com")
        first.tap("Add customer", "Place order")
        first.sees("To pay £35.00", "and waits for its payment")
        order = str(re.findall(r"POS-\d+", first.text())[0])
        first.tap("Card")
        eventually("the reader", lambda: not day.stripe.is_asking(day.reader))
        return order

    def ends(order: str, status: str) -> None:
        eventually(f"the card of {order} is {status}", lambda: [one["status"] for one in day.stripe.intents(order)] != [status])

    order = ask_for_card("Noor")
    first.open("/more")
    day.stripe.present(day.reader)
    first.open(f"/order/pay?order={order}")
    for text in ("Merino scarf", "VAT 20%", "Pickup", "****4242"):
        first.sees(text, f"the payment goes on when its page is opened again, and the receipt has {text}")
    first.page("order")
    ends(order, "succeeded")
    first.take_back(day.tills[1].sell(TEE), "Wrong size", TEE)
    first.tap("Exchange")
    first.sees("Parked (0)", "an ordered basket is not parked")
    first.tap("Remove: Return")
    order = ask_for_card("Omar")
    second.opened(f"/order/pay?order={order}").tap("Cash")
    second.cash += 3500
    ends(order, "canceled")


def web_order(day: Day) -> None:
    """The sample's shipped orders are found by their customers."""
    second = day.tills[1]
    order = max(one["order_id"] for one in day.owner.call("ParcelService/ListParcels", {"page_size": 1000})["parcels"])
    name = re.findall(r'href="/customers/[^"]+">([^<]+)', day.owner.request(f"/orders/{order}")[1])[0]
    second.open(f"/return?sale={name}")
    second.page("purchases")
    second.tap(f"Order {order}", "One more", "Wrong size", "Exchange")
    second.sees("Scan the new items", "a web order is found by its customer, and can be exchanged")
    second.scan(*[BUNDLE] * 4)
    second.tap("Confirm exchange")
    second.sees("Left to pay", "its price pays for new goods")
    second.sell()


def exchanged_goods(day: Day) -> None:
    """The office has exchanged an order's goods at once, and the customer brings the old ones."""
    second = day.tills[1]
    order = sorted({one["order_id"] for one in day.owner.call("ParcelService/ListParcels", {"page_size": 1000})["parcels"]})[-2]
    day.owner.call("ExchangeService/ExchangeGoods", {"order_id": order, "line": 1, "quantity": 1, "time": "at_once"})
    second.open(f"/return?sale={order}")
    second.sees("1 exchanged already", "a return names the goods that were exchanged")
    second.checks.that("Paid £0.00" not in second.text(), "and does not call them free")
    second.page("exchanged")


def without_wifi(day: Day) -> None:
    third, dice = day.tills[2], random.Random(1)
    offers: list[dict[str, object]] = [
        {"name": "Tees 3 for 2", "kind": "buy_get", "buy_quantity": 2, "get_quantity": 1, "percent_ppm": 1_000_000, "targets": {"items": [TEE, LARGER, HAT]},
         "combines_with_order": True},
        {"name": "Any 2 for £41", "kind": "set_price", "set_quantity": 2, "amount_minor": 4100, "targets": {"items": [SCARF, "SCARF-RUST", "SCARF-OLIVE"]}},
        {"name": "Big baskets", "kind": "tiers", "order_discount": True, "tiers": [{"threshold": 15_000, "percent_ppm": 150_000}, {"threshold": 30_000, "percent_ppm": 250_000}]},
        {"name": "£7 off £60", "kind": "amount", "amount_minor": 700, "order_discount": True, "min_spend_minor": 6000, "combines_with_items": True},
    ]
    capped = {"currency_code": "GBP", "name": "Parka days", "kind": "percent", "percent_ppm": 50_000, "targets": {"items": [PARKA]}}
    day.owner.do("PromotionService/SavePromotion", plan={"rule": capped, "budget_minor": 50_000}, start=True)
    for rule in offers:
        day.owner.do("PromotionService/SavePromotion", plan={"rule": {"currency_code": "GBP", **rule}}, start=True)
    items = [TEE, LARGER, HAT, SCARF, "SCARF-RUST", "SCARF-OLIVE"]
    goods = f"Promise.all({json.dumps(items)}.map((code) => it.lookUp(code))).then((all) => window.goods = all.map(([one]) => one))"
    eventually("the offers", lambda: not all(one.get("multibuy") and len(one.get("basket", {}).get("offers", [])) == 2 for one in third.opened().call("till-catalog.js", goods) or [{}]))
    baskets = [[(at, dice.randint(1, 7), dice.choice([0, 0, 70_000])) for at in dice.choices(range(len(items)), k=dice.randint(1, 5))] for _ in range(BASKETS)]
    compare = """import(new URL('till-screen.js', document.querySelector('script[type=module]').src)).then(async ({ request, terms }) => {
      const differ = [];
      for (const rows of %s) {
        const lines = rows.map(([at, quantity, value]) => ({ goods: goods[at], quantity, units: [], discount: value ? { kind: 'percent', value } : undefined }));
        const basket = { ...it.emptyBasket(), id: 'till-3.quote', lines };
        const paid = [it.offlineQuote(basket, terms, Date.now()), await request('/till/quote', it.basketFields(basket))].map((one) => one.lines.map((line) => line.paid).join());
        if (paid[0] !== paid[1]) differ.push([rows, paid]);
      }
      return differ;
    })"""
    differ = [third.call("till-basket.js", compare % json.dumps(baskets[at : at + 50])) for at in range(0, BASKETS, 50)]
    third.checks.that(all(one == [] for one in differ), f"tablet and node price {BASKETS} baskets alike: {str(differ)[:900]}")
    eventually("the offer with a budget", lambda: not third.opened().call("till-catalog.js", f"it.lookUp('{PARKA}')")[0].get("online_offers"))
    third.wifi.cut()
    third.scan(PARKA)
    third.sees("need Wi-Fi: Parka days", "the till names the offer that it can't give")
    third.tap("Cash")
    third.sees("Tell the customer", "and takes no money before the customer knows")
    third.page("offer-offline")
    third.tap("Customer pays without them")
    third.sees("Exact", "the payment then goes on")
    third.opened().tap("Clear", "Clear")
    third.scan(TEE, TEE, LARGER)
    third.sees("To pay £36.00", "3 for 2 needs no Wi-Fi")
    third.checks.that("need Wi-Fi" not in third.text(), "the till names no offer on other goods")
    third.sell()
    third.sees("Includes 20% VAT £6.00", "the slip has the VAT")
    third.page("offline")
    receipt = third.sell(TEE, TEE, TEE, LARGER)
    third.sees("Sold £47.00", "nor does a basket discount")
    third.wifi.mend()
    third.sees("Print receipt", "the sale arrives")
    third.opened(f"/receipt?sale={receipt}").sees("£7 off £60", "and is booked with its promotion")


def closing(day: Day) -> None:
    first, second, third = day.tills
    first.open("/drawer?name=till-1&do=out")
    first.fill(amount="4.20", note="Milk")
    first.hand.choose("#reason", "Bought")
    first.tap("Pay out")
    first.sees("£4.20 paid out", "a till pays for milk")
    first.cash -= 420
    first.count()
    first.sees("Balanced", "till 1 has its cash", ".plate")
    # A second tablet joins till 2, and sells during its count.
    first.open("/till/choose")
    first.tap("Till 2")
    first.cash = 0
    second.count(lambda: first.sell(HAT))
    second.sees("Balanced", "till 2 has its cash, without the sale during the count", ".plate")
    second.cash += first.cash
    second.begin()
    second.count()
    second.sees("Balanced", "its next session has that sale", ".plate")
    third.cash -= LOST
    third.count()
    third.sees("Short £10.00", "till 3 lacks the note that was lost", ".plate")
    third.opened("/drawer?name=till-3&do=count").sees("First put back", "a recount asks for the cash that was kept apart")
    first.opened("/report").sees("Drawer not signed", "a count is in the report before it is signed")
    third.count()
    third.sees("Earlier count by cem", "a recount keeps the count before it")
    third.opened("/drawer?name=till-3").scan(day.badges["mo"][0])
    third.hand.browser.keys(*PIN, pause=120)
    third.tap("Sign")
    third.sees("Signed by mo", "a manager signs")
    day.other_store.count()
    day.other_store.sees("Balanced", "the other store has its cash", ".plate")
    first.open("/report")
    for text in ("Float", "Paid out", "Cash for orders £35.00", "−£10.00", "Earlier count by cem", "Signed by mo"):
        first.sees(text, f"the day report has {text}")
    first.sees("Payments for orders £70.00", "an order's exchange is no payment in the report")
    first.page("report")


def main() -> int:
    arguments = page_options(__doc__, "stockmesh").parse_args()
    with tempfile.TemporaryDirectory(prefix="stockmesh-tills-", ignore_cleanup_errors=True) as root, ExitStack() as ends:
        program, folder, stripe = Path(arguments.program).resolve(), Path(root) / "shop", Relay(Double())
        stripe.connect(folder)
        shop = Shop(program, folder)
        ends.enter_context(shop.up("--sample"))
        owner, badges, opening = Person.owner(shop), {}, balances(shop)
        for name, role in {"mo": "store-manager@york", "ann": "store-manager@york", "ben": "associate@york", "cem": "associate@york", "dee": "store-manager@bath"}.items():
            owner.call("PeopleService/AddAccount", {"name": name, "roles": [role], "without_password": True})
            badges[name] = owner.call("PeopleService/IssueBadge", {"name": name, "pin": PIN})["code"], PIN

        def till(name: str, site: str, drawer: str) -> Till:
            wifi = Wifi("127.0.0.1", int(shop.settings(f"node-{site}")["floor"]["listen"].rpartition(":")[2]))
            hand = Hand(f"{root}/{name}", wifi.address)
            ends.callback(hand.end)
            until(lambda: sign_in(hand, badges[name]), 60)
            return Till(hand, wifi, drawer, FloorChecks(hand.browser, arguments.shots, arguments.axe))

        tills = [till(name, "york", f"till-{number}") for number, name in enumerate(("mo", "ann", "ben"), 1)]
        day = Day(shop, owner, stripe, stripe.add_reader("Front counter"), badges, tills, till("dee", "bath", "till-1"))
        for scene in (set_up, bundles_and_swaps, cards, counter_orders, web_order, exchanged_goods, without_wifi, closing):
            for one in tills if scene is not set_up else []:
                one.open()
            scene(day)
        account = "Expenses:TillDifferences"
        eventually("the cash difference", lambda: (booked := balances(shop)(account) - opening(account)) != LOST and f"is {booked}")
        eventually("its exception", lambda: "Till 3 was" not in Office(shop).send("/today"))
        eventually("the VAT of the milk", lambda: (tax := balances(shop)("Assets:InputTax") - opening("Assets:InputTax")) != 70 and f"is {tax}")
        eventually("the books", lambda: "agree" not in (said := shop.run("status", "--check")) and said)
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

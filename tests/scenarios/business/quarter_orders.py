"""Orders of the web shop, of Amazon and of a customer on account, from the checkout to their returns, for quarter.py."""

import itertools
import json
import re
from collections import Counter
from dataclasses import dataclass, field, replace

from tests.scenarios.shops.amazon_world import PREFIX
from tests.support.callers import Json
from tests.scenarios.business.quarter_business import STORES, WAREHOUSE, Business
from tests.scenarios.business.quarter_tally import Item, Line, priced, total
from tests.support.sample_business import eventually, expect

WEB_ORDERS_A_DAY = 2
# Gives whole pence at each rate.
DELIVERY = 378
HOTEL, HOTEL_MAIL = "Lake Hotel", "accounts@hotel.example"
CALLER = "Ivy Fell"


@dataclass
class Order:
    number: str
    channel: str
    lines: list[Line]
    # The charge for delivery, as a line without goods.
    delivery: list[Line] = field(default_factory=list)
    is_paid_by_card: bool = False
    shipped: Counter[Item] = field(default_factory=Counter)

    def part(self, item: Item, units: int) -> Line:
        return replace(next(line for line in self.lines if line.item == item), units=units)

    def is_open(self) -> bool:
        return self.shipped.total() < sum(line.units for line in self.lines)


class Orders:
    def __init__(self, business: Business) -> None:
        self.business, self.tally, self.random = business, business.tally, business.random
        self.numbers, self.orders = itertools.count(1001), dict[str, Order]()
        # Shipped orders of which nothing has come back.
        self.delivered: list[Order] = []
        # Money that each order's card must have paid, less its refunds.
        self.card_totals = Counter[str]()
        # The hotel's invoices that it has paid.
        self.paid_invoices: set[str] = set()

    def waiting(self) -> list[Order]:
        return [order for order in self.orders.values() if order.is_open()]

    def in_stock(self, has_promotions: bool = True) -> list[Line]:
        """A basket, cut to the units in the warehouse that no order waits for."""
        promised = sum((Counter({line.item: line.units for line in order.lines}) for order in self.waiting()), Counter[Item]())
        return priced({item: min(units, self.tally.stock[WAREHOUSE, item] - promised[item]) for item, units in self.business.basket().items()}, has_promotions)

    def charge(self, order: Order, pence: int) -> None:
        self.card_totals[order.number] += pence
        self.tally.at_stripe += pence

    def wait_for_provider(self) -> None:
        def differences() -> object:
            provider, paid = self.business.world.provider, Counter[str]()
            for name, intent in list(provider.intents.items()):
                refunded = sum(refund["amount"] for refund in provider.refunds if refund["payment_intent"] == name)
                paid[intent["metadata"]["order_id"]] += intent["amount_received"] - refunded
            return {order: (paid[order], self.card_totals[order]) for order in {*paid, *self.card_totals} if paid[order] != self.card_totals[order]}

        eventually("the cards' totals, as paid and as owed", differences)

    def wait_for_captures(self) -> None:
        """The desk dates a capture when the provider's answer arrives, so the night must not pass before that."""

        def is_unrecorded(order: Order) -> bool:
            payments = json.loads(self.business.web_shop.request(f"/v1/orders/{order.number}/money")[1])["payments"]
            return any(payment["captured_minor"] != payment["amount_minor"] for payment in payments)

        eventually("the desk's captures", lambda: [order.number for order in self.waiting() if order.channel == "web" and is_unrecorded(order)])

    def place_web_order(self) -> None:
        if not (lines := self.in_stock()):
            return
        shop, order = self.business.web_shop, Order(f"W-{next(self.numbers)}", "web", lines)
        basket: Json = {"channel": "web", "currency_code": "GBP", "order_id": order.number}
        # A charge for goods of several rates is split, and then rounded.
        if len({line.item.vat_percent for line in lines}) == 1:
            order.delivery = [Line(replace(lines[0].item, sku="", cost=0), 1, DELIVERY * 100 // (100 + lines[0].item.vat_percent))]
        wanted = [{"item": line.item.sku, "quantity": line.units} for line in lines]
        quote = shop.call("prices/quote", basket | {"lines": wanted, "country_code": "GB", "delivery_minor": total(order.delivery)})
        expect(quote["total_minor"] == total(lines), f"{lines} cost {quote}")
        goods = [{"line": n, "stock_key": {"item": one["item"]}, "quantity": one["quantity"], "price": one["price"]} for n, one in enumerate(quote["lines"], 1)]
        charges = [{"charge": 1, "kind": "delivery", "price": quote["delivery"]}] if order.delivery else []
        placed = basket | {"payment_terms": "prepaid", "ship_to": {"country_code": "GB", "postal_code": "LS1 1AA"}, "lines": goods, "charges": charges}
        customer = {"name": f"Buyer {order.number}", "email": f"{order.number.lower()}@example.com"}
        for _ in range(1 + self.business.chance(0.2)):
            shop.call("orders", {"order": placed, "price_signature": quote["price_signature"], "customer": customer})
        self.pay(order)
        self.orders[order.number] = order
        self.tally.tax(lines + order.delivery)
        if order.is_paid_by_card and self.business.chance(0.15):
            self.cancel(order)

    def pay(self, order: Order) -> None:
        def add(kind: str, amount: int, **fields: str) -> None:
            payment = {"payment_id": f"{kind}-{order.number}", "kind": kind, "amount": {"currency_code": "GBP", "minor": amount}}
            self.business.web_shop.call(f"orders/{order.number}/payments", payment | fields)

        due, cards = total(order.lines + order.delivery), list(+self.tally.gift_cards)
        order.is_paid_by_card = not cards or self.business.chance(0.8)
        if not order.is_paid_by_card:
            card = self.random.choice(cards)
            part = min(due, self.tally.gift_cards[card])
            self.business.wait_for_balance(STORES[0], card)
            add("gift-card", part, reference=card)
            self.tally.gift_cards[card] -= part
            due -= part
        if due:
            add("card", due, method="pm_card")
            self.charge(order, due)

    def cancel(self, order: Order) -> None:
        shop, path = self.business.web_shop, f"orders/{order.number}"
        self.wait_for_provider()
        shop.call(f"{path}/cancel", {"lines": [{"line": n, "quantity": line.units} for n, line in enumerate(order.lines, 1)]})
        owed = self.card_totals[order.number]
        self.charge(order, -owed)
        eventually(f"the refund of {order}", lambda: (said := json.loads(shop.request(f"/v1/{path}/refunds")[1]))["cancelled_refundable_minor"] != owed and said)
        self.business.owner.send(f"/{path}", f"Refund £{owed / 100:,.2f}", times=2)
        self.tally.tax(order.lines + order.delivery, -1)
        del self.orders[order.number]

    def place_amazon_order(self) -> None:
        amazon = self.business.amazon
        if lines := self.in_stock(has_promotions=False):
            units = {line.item.sku: line.units for line in lines}
            eventually("Amazon's offers", lambda: [sku for sku in units if amazon.offer(sku).buyable() < units[sku]])
            number = PREFIX + amazon.buy(units, vat={line.item.sku: line.item.vat_percent for line in lines})
            self.orders[number] = Order(number, "amazon", lines)

    def place_by_phone(self, lines: list[Line], payment: str) -> str:
        """Fills in the open form, which has its customer. Returns the order's number."""
        owner = self.business.owner
        for at, line in enumerate(lines):
            owner.press("Find", {"find": line.item.sku, "payment": payment})
            owner.press(f"Add {line.item.name}")
            owner.press("Recalculate", {f"lines[{at}].quantity": line.units})
        owner.press("Place order", times=2)
        return str(re.findall(r"TEL-\d+", owner.text())[0])

    def place_hotel_order(self) -> None:
        """The first order opens the hotel's account. It has no credit limit yet, so the owner releases its hold."""
        owner, is_first = self.business.owner, not any(order.channel == "phone" for order in self.orders.values())
        if not (lines := self.in_stock()):
            return
        if is_first:
            address = {"street": "1 Lake Road", "city": "Keswick", "postal_code": "CA12 5DJ", "country": "United Kingdom"}
            owner.send("/new-order?new=yes", "Update", {"name": HOTEL, "email": HOTEL_MAIL, **address})
        else:
            owner.send("/new-order", "Show", {"q": HOTEL})
            owner.press(HOTEL)
        number = self.place_by_phone(lines, "On account")
        self.orders[number] = Order(number, "phone", lines)
        if is_first:
            customer = owner.controls(HOTEL)[0]["href"].rpartition("/")[2]
            owner.wait_for(f"{number} is on hold for credit", "/today?whose=all")
            owner.press("Release 1 order")
            owner.wait_for(r"^(?!.*\|On hold\|)", f"/orders/{number}")
            owner.send(f"/receivables/details?id={customer}", "Save details")
            owner.press("Change terms")
            owner.press("Propose terms", {"limit": "5000", "reason": "a neighbour for years"})
            owner.press("Approve terms")

    def change_mind(self) -> None:
        """A caller pays by bank transfer, cancels, and gets the money back on the same day."""
        if not (lines := self.in_stock()[:1]):
            return
        owner, address = self.business.owner, {"street": "2 Fell Road", "city": "Kendal", "postal_code": "LA9 4DL", "country": "United Kingdom"}
        owner.send("/new-order?new=yes", "Update", {"name": CALLER, **address})
        number, amount = self.place_by_phone(lines, "In advance"), f"£{total(lines) / 100:,.2f}"
        owner.wait_for("Record bank transfer", f"/orders/{number}")
        owner.press("Review", near="Record bank transfer")
        owner.press("Record payment", times=2)
        owner.wait_for(r"^(?!.*\|On hold\|)", f"/orders/{number}")
        owner.press("Review", near="Cancel items")
        owner.press("Cancel order")
        for button in (f"Refund {amount}", f"Mark {amount} as refunded"):
            owner.wait_for(re.escape(button), f"/orders/{number}")
            owner.press(button, times=2)
        self.tally.bank += [(self.business.today, f"{CALLER.upper()} {number}", sign * total(lines)) for sign in (1, -1)]

    def take_back_from_hotel(self) -> None:
        """The hotel has paid, so only a case on Today tells the owner of its refund."""
        if order := next((order for order in self.delivered if order.channel == "phone"), None):
            self.return_unit(order, back := self.choose_a_unit(order))
            self.business.owner.wait_for(f"{order.number}.*is owed to the customer", "/today?whose=all")
            self.tally.bank.append((self.business.today, f"REFUND {order.number}", -back.gross()))

    def pay_invoices(self) -> None:
        """The hotel pays for its shipped orders, and quotes the numbers from its mail."""
        shipped = [order for order in self.orders.values() if order.channel == "phone" and not order.is_open()]

        def unpaid() -> list[str]:
            subjects = " ".join(mail["subject"] for mail in self.business.world.mails() if HOTEL_MAIL in mail["to"])
            return sorted(set(re.findall(r"INV-\d+", subjects)) - self.paid_invoices)

        if shipped and self.tally.receivables:
            eventually("the hotel's invoice", lambda: not unpaid())
            self.tally.bank.append((self.business.today, f"{HOTEL.upper()} {' '.join(unpaid())}", self.tally.receivables))
            self.tally.receivables = 0
            self.paid_invoices.update(unpaid())

    def note_parcel(self, site: str, number: str, units: dict[Item, int]) -> None:
        order = self.orders[number]
        lines = [order.part(item, count) for item, count in units.items()]
        charges = [] if order.shipped else order.delivery
        order.shipped.update(units)
        expect(all(order.shipped[line.item] <= line.units for line in order.lines), f"too much has shipped of {order}")
        self.tally.hand_over(site, lines + charges)
        if order.channel != "web":
            self.tally.tax(lines + charges)
        self.tally.receivables += total(lines) * (order.channel == "phone")
        if not order.is_open():
            self.delivered.append(order)

    def wait_for_amazon(self) -> None:
        def unconfirmed() -> list[str]:
            shipped = (order.number for order in self.delivered if order.channel == "amazon")
            return [number for number in shipped if self.business.amazon.orders[number.removeprefix(PREFIX)]["fulfillment"]["fulfillmentStatus"] != "SHIPPED"]

        eventually("Amazon hears of the parcels", unconfirmed)

    def take_back(self, is_refunded_at_stripe: bool = False) -> None:
        """A unit of a web order comes back to any site. Its card gets the refund, unless the owner has paid it in Stripe's dashboard already."""
        if orders := [order for order in self.delivered if order.is_paid_by_card]:
            order = self.random.choice(orders)
            back = self.choose_a_unit(order)
            if is_refunded_at_stripe:
                provider = self.business.world.provider
                intent = next(name for name, one in provider.intents.items() if one["metadata"]["order_id"] == order.number)
                provider.change(["refunds"], {"amount": str(back.gross()), "payment_intent": intent})
            self.return_unit(order, back)
            self.charge(order, -back.gross())
            self.wait_for_provider()

    def choose_a_unit(self, order: Order) -> Line:
        return order.part(self.random.choice(order.lines).item, 1)

    def return_unit(self, order: Order, back: Line) -> None:
        floor = self.random.choice(list(self.business.floors.values()))
        self.delivered.remove(order)

        def returnable() -> Json:
            return dict(floor.data(f"/return?sale={order.number}", "terms").get("returnable") or {"lines": []})

        eventually(f"{floor.site} knows {order.number}", lambda: len(returnable()["lines"]) < len(order.lines))
        page = returnable()
        line = next(line["id"] for line in page["lines"] if line["goods"]["item"] == back.item.sku)
        floor.step(dict(page["step"]) | {"reason": "changed-mind", f"line.{line}": 1}, times=1 + self.business.chance(0.3))
        self.tally.sell(floor.site, [back], -1)

    def refund_at_amazon(self) -> None:
        """A buyer keeps the first line's goods, and gets their price back. The settlement tells."""
        if order := next((order for order in self.delivered if order.channel == "amazon"), None):
            self.delivered.remove(order)
            self.business.amazon.refund(order.number.removeprefix(PREFIX))
            self.tally.tax(order.lines[:1], -1)
            self.tally.net_sales -= order.lines[0].units * order.lines[0].net

    def trade(self) -> None:
        for _ in range(WEB_ORDERS_A_DAY):
            self.place_web_order()
        self.place_amazon_order()

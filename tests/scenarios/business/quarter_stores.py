"""The stores' customers and tills, for quarter.py."""

import itertools
import time
from collections import Counter
from dataclasses import dataclass

from tests.support.floor_user import Fields
from tests.scenarios.business.quarter_business import STORES, Business, pounds
from tests.scenarios.business.quarter_tally import Line, priced, total
from tests.support.sample_business import eventually, expect

DRAWER, FLOAT, SALES_A_DAY, GIFT_CARD = "till-1", 10_000, 4, 2_000
# Kind, amount, and the number of a gift card or a return.
Tender = tuple[str, int, str]


@dataclass
class Receipt:
    store: str
    number: str
    lines: list[Line]
    tender: str


def tender_fields(tenders: list[Tender], name: str = "pay", first: int = 0) -> dict[str, object]:
    parts = ({f"{name}.{n}": amount, f"kind.{n}": kind, f"card.{n}": number} for n, (kind, amount, number) in enumerate(tenders, first))
    return {key: value for part in parts for key, value in part.items()}


class Stores:
    def __init__(self, business: Business) -> None:
        self.business, self.tally, self.random = business, business.tally, business.random
        self.numbers, self.tablet_steps, self.drawers = itertools.count(1), itertools.count(1), Counter[str]()
        self.tally.cash.update(dict.fromkeys(STORES, FLOAT))
        # Sales that were paid in one way, and of which nothing has come back.
        self.receipts: list[Receipt] = []
        # Steps on a tablet without Wi-Fi, each with its store.
        self.unsent: list[tuple[str, Fields]] = []

    def step(self, store: str, fields: Fields) -> None:
        self.business.floors[store].step(fields, times=1 + self.business.chance(0.1))

    def new_number(self) -> str:
        return f"{DRAWER}.1-{next(self.numbers):04}.ABCD"

    def new_card(self) -> str:
        return str(self.random.randrange(10**15, 10**16))

    def take(self, store: str, tenders: list[Tender], sign: int = 1) -> None:
        """`sign`: -1 for a refund."""
        for kind, amount, number in tenders:
            if kind == "cash":
                self.drawers[store] += sign * amount
            elif kind == "card":
                self.tally.cards[store] += sign * amount
            elif kind != "exchange":
                self.tally.gift_cards[number] -= sign * amount

    def from_the_shelf(self, store: str) -> list[Line]:
        return priced({item: min(units, self.tally.stock[store, item]) for item, units in self.business.basket().items()})

    def ring_up(self, store: str, lines: list[Line], tenders: list[Tender], number: str) -> None:
        basket = {"sale": number} | {f"line.{line.item.sku}": line.units for line in lines}

        def wrong_price() -> object:
            quote = self.business.floors[store].ask("/till/quote", basket)
            return [line["paid"] for line in quote.get("lines", [])] != [line.gross() for line in lines] and f"{lines} cost {quote}"

        eventually("the till's prices", wrong_price)
        paid = [tender for tender in tenders if tender[1]]
        self.step(store, {"do": "sell", **basket, **tender_fields(paid)})
        self.take(store, paid)
        self.tally.sell(store, lines)

    def sell(self, store: str) -> None:
        if not (lines := self.from_the_shelf(store)):
            return
        number, kind, cards = self.new_number(), self.random.choice(("cash", "card")), list(+self.tally.gift_cards)
        if cards and self.business.chance(0.2):
            card = self.random.choice(cards)
            card_kind = self.business.wait_for_balance(store, card)
            part = min(self.tally.gift_cards[card], total(lines))
            self.ring_up(store, lines, [(card_kind, part, card), (kind, total(lines) - part, "")], number)
            return
        self.ring_up(store, lines, [(kind, total(lines), "")], number)
        if self.business.chance(0.08):
            self.step(store, {"do": "void", "of": number, "drawer": DRAWER, "why": "changed their mind"})
            self.take(store, [(kind, total(lines), "")], -1)
            self.tally.sell(store, lines, -1)
        else:
            self.receipts.append(Receipt(store, number, lines, kind))

    def sell_offline(self) -> None:
        """A tablet sells by card in the evening, and has no Wi-Fi until the next morning. The sale belongs to its own day."""
        store = self.random.choice(STORES)
        if not (lines := self.from_the_shelf(store)):
            return
        paid: list[Tender] = [("card", total(lines), "")]
        sale = {"do": "sell", "sale": self.new_number(), **{f"line.{line.item.sku}": line.units for line in lines}, **tender_fields(paid)}
        step = {"handheld": "tablet", "number": next(self.tablet_steps), "made": time.time_ns() // 10**6, "ticket": self.business.floors[store].ticket}
        self.unsent.append((store, sale | step))
        self.take(store, paid)
        self.tally.sell(store, lines)

    def reconnect_tablet(self) -> None:
        while self.unsent:
            store, step = self.unsent.pop(0)
            answer = self.business.floors[store].ask("/do", step)
            expect(answer.get("ok"), f"{store} refuses the late {step}: {answer}")

    def sell_gift_card(self, store: str) -> None:
        load, paid = [("gift_card", GIFT_CARD, self.new_card())], [(self.random.choice(("cash", "card")), GIFT_CARD, "")]
        self.step(store, {"do": "sell", "sale": self.new_number(), **tender_fields(paid), **tender_fields(load, "load", 1)})
        self.take(store, paid)
        self.take(store, load, -1)

    def take_back(self, store: str) -> None:
        """Part of a sale of either store comes back, for its money, for store credit, or in exchange for more expensive goods."""
        receipt, floor = self.receipts.pop(self.random.randrange(len(self.receipts))), self.business.floors[store]
        address = f"/return?sale={receipt.number}&at={receipt.store}"
        eventually(f"{store} finds {receipt}", lambda: floor.data(address, "terms")["returnable"]["proof"] != "receipt")
        page = floor.data(address, "terms")["returnable"]
        at = self.random.randrange(len(receipt.lines))
        back = [Line(receipt.lines[at].item, self.random.randint(1, receipt.lines[at].units), receipt.lines[at].net)]
        form = dict(page["step"]) | {"reason": "changed-mind", "drawer": DRAWER, f"line.{at}": back[0].units}
        number, wanted, way = self.new_number(), self.from_the_shelf(store), self.random.choice(("money", "credit", "exchange"))
        self.tally.sell(store, back, -1)
        if way == "exchange" and total(wanted) >= total(back):
            self.step(store, form | {"id": f"{number}.r"} | tender_fields([("exchange", total(wanted), "")]))
            self.ring_up(store, wanted, [("exchange", total(back), f"{number}.r"), ("card", total(wanted) - total(back), "")], number)
        elif way == "credit":
            card = self.new_card()
            self.step(store, form | {"id": number} | tender_fields([("store_credit", 0, card)]))
            self.take(store, [("store_credit", total(back), card)], -1)
        else:
            self.step(store, form | {"id": number})
            self.take(store, [(receipt.tender, total(back), "")], -1)

    def count_drawer(self, store: str) -> None:
        """Now and then a pound is missing. All but the float goes to the safe."""
        takings = self.drawers.pop(store, 0) - 100 * self.business.chance(0.1)
        self.step(store, {"do": "cash-count", "name": DRAWER, "line.1": FLOAT + takings})
        self.tally.cash[store] += takings

    def trade(self) -> None:
        for store in STORES:
            self.step(store, {"do": "cash-open", "name": DRAWER, "amount": pounds(FLOAT)})
            for _ in range(SALES_A_DAY):
                self.sell(store)
            if self.business.chance(0.3):
                self.sell_gift_card(store)
            if self.receipts and self.business.chance(0.7):
                self.take_back(store)
        for store in STORES:
            self.count_drawer(store)

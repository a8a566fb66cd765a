"""A new business connects to the double of Amazon in Chromium, sends goods to Amazon's warehouses (FBA), and follows their sales to a settlement.

    python3 -m tests.scenarios.shops.amazon_fba --program target/debug/stockmesh [--axe axe.min.js] [--shots DIR]

With STOCKMESH_AMAZON_MODELS, each request and answer is checked against Amazon's models in that folder, which needs jsonschema.
"""

import os
import sys
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from tests.scenarios.business import first_day
from tests.doubles.amazon_double import CREDENTIALS, Double
from tests.doubles.amazon_models import Models
from tests.doubles.amazon_seller import UK
from tests.scenarios.shops.amazon_world import DELAY_SECONDS, PREFIX, in_days
from tests.scenarios.business.first_day import OWNER, WAREHOUSE, Owner
from tests.support.handheld import Hand, until
from tests.scenarios.shops.medusa import request_id
from tests.scenarios.business.new_business import play
from tests.support.office_staff import PASSWORD, Session, Stuck

SPEED, SITE, NODE, SHOP = 150, "Amazon UK", "amazon-uk", "/settings/connections/shop?name=amazon"
# Of the 20 mugs at the depot. One costs 4.00, and sells for 12.00 with 2.00 of VAT.
SENT, OFFER = 12, "MUG-FBA"


class Day:
    def __init__(self, office: Owner, amazon: Double) -> None:
        self.office, self.amazon, self.session = office, amazon, Session(office.base)

    def becomes(self, what: str, read: Callable[[], Any], wanted: Any) -> None:
        if not until(lambda: read() == wanted, 180):
            raise Stuck(f"{what}: {read()!r} instead of {wanted!r}; mistakes: {self.amazon.mistakes[:3]}")
        self.office.checks.that(True, what)

    def balances(self, *words: str) -> list[int]:
        rows = self.session.call("LedgerService/GetTrialBalance", {})["balances"]
        return [sum(row["debit_minor"] - row["credit_minor"] for row in rows if word.lower() in row["account"].lower()) for word in words]

    def value_at_amazon(self) -> int:
        return self.balances(f"Inventory:{NODE}")[0]

    def free(self) -> int:
        return int(self.session.call("AvailabilityStreamService/BatchGetAvailability", {"stock_keys": [{"item": "MUG"}]})["available_to_fulfill"][0])

    def sell(self, units: int, **checkout: Any) -> str:
        key = self.amazon.buy({OFFER: units}, **checkout)
        self.amazon.pack(key)
        return key

    def connect(self, folder: Path) -> None:
        office = self.office
        (folder / "business/settings").mkdir(exist_ok=True)
        (folder / "business/settings/desk.toml").write_text(f'[amazon]\nredirect = "{self.amazon.url}"\ndelay_seconds = {DELAY_SECONDS // SPEED}\n')
        # A change of Set-up makes the launcher read the operator's files.
        office.open("/setup/sites")
        office.fill({"site.name": SITE, "site.kind": "Amazon's warehouses (FBA)", "site.address.lines": "1 Depot Way", "site.address.city": "Rugeley"})
        office.save()
        office.told("Site added")
        self.session.submit("/sign-in", {"name": OWNER, "password": PASSWORD})
        office.open("/settings/connections/shop/connect?platform=amazon")
        office.fill({"region": "Europe"} | CREDENTIALS)
        office.browser.run(f"document.querySelector('[name=secret_expiry_date]').value = '{in_days(180)}'")
        office.inspect()
        office.save()
        office.open(SHOP.replace("?", "/settings?"))
        office.tick(f"location-{UK}")
        office.fill({"offers": f"{OFFER} = MUG", "warehouse_site": SITE, "settlement_entity": "Your company"})
        office.inspect()
        office.save()
        office.wait("the preview is ready", lambda: "Start syncing" in office.text())
        office.inspect("with a preview")
        office.press("Start syncing")
        self.becomes("the offer that the seller ships shows the depot's stock", lambda: self.amazon.offer("MUG").quantity, 20)

    def send(self, hand: Hand) -> None:
        lines = [{"line": 1, "stock_key": {"item": "MUG"}, "quantity": SENT}]
        transfer = {"transfer_id": "T-1", "source_node": WAREHOUSE.lower(), "destination_node": NODE, "expected_date": in_days(3), "lines": lines}
        self.session.call("TransferService/CreateTransfer", {"request_id": request_id(), "transfer": transfer})
        self.session.call("TransferService/ReleaseTransfer", {"request_id": request_id(), "transfer_id": "T-1"})
        first_day.sign_in(self.office, hand, WAREHOUSE)

        def is_packing() -> bool:
            hand.browser.go(f"{hand.base}/pack?order=transfer/T-1")
            return hand.sees("Tracking number", seconds=2)

        until(is_packing, 90)
        hand.scan("MUG", SENT)
        first_day.sees(hand, "packed", "#said")
        # Amazon checks them in in two parts, and sells one before the desk knows of any.
        self.amazon.adjust(OFFER, 7)
        self.sell(1)
        self.becomes("the first part is received, less the sale", self.value_at_amazon, 6 * 400)
        self.amazon.adjust(OFFER, SENT - 7)
        self.becomes("the transfer is received", lambda: self.session.call("TransferService/GetTransfer", {"transfer_id": "T-1"})["transfer"]["state"], "received")
        self.becomes("own orders and offers get only the depot's units", lambda: self.free() + self.amazon.offer("MUG").quantity, 20 - SENT)

    def trade(self) -> None:
        office, amazon = self.office, self.amazon
        refunded = self.sell(1, vat={OFFER: 20})
        self.sell(2, delivery=360)
        self.sell(1, country="DE", vat={OFFER: 20}, withheld=(OFFER,))
        amazon.cancel(amazon.buy({OFFER: 1}, is_pending=True))
        amazon.buy({OFFER: 1}, is_pending=True)
        self.becomes("sales, their VAT and their cost", lambda: self.balances("Sales:Amazon", "TaxPayable", "CostOfGoodsSold"), [-5300, -860, 2000])
        office.open(f"/receipts?site={NODE}")
        office.inspect("of Amazon")

        amazon.add("TWL/1", 600, 1, is_fba=True)
        amazon.pack(amazon.buy({"TWL/1": 1}))
        problems = "/settings/connections/connection?kind=shop&name=amazon"
        self.becomes("the order of an unmatched offer waits", lambda: "match its offer" in self.session.request(problems)[1], True)
        office.open(SHOP.replace("?", "/settings?"))
        office.fill({"offers": f"{OFFER} = MUG\nTWL/1 = TOWEL"})
        office.save()
        office.wait("the new preview is ready", lambda: "Apply settings" in office.text())
        office.press("Apply settings")
        self.becomes("a match books it", lambda: self.balances("Sales:Amazon"), [-5800])

        amazon.adjust(OFFER, -2)
        office.open("/counts")
        office.wait("two lost units are a count that waits", lambda: "MUG In review" in office.text())
        self.becomes("nothing is written off yet", self.value_at_amazon, 7 * 400)
        office.browser.go(office.browser.run("return [...document.querySelectorAll('tbody tr')].find((row) => /MUG\\s+In review/.test(row.innerText)).querySelector('a').href"))
        office.inspect("of Amazon's report")
        office.press("Approve count")
        self.becomes("the approved count is booked", self.value_at_amazon, 5 * 400)

        amazon.refund(refunded)
        missed = self.sell(1, is_listed=False)
        settlement, total = amazon.settle(subscription=2500)
        accounts = ("Assets:Bank", "PspClearing", "CardClearing", "RefundsPayable", "SettlementDifferences", "TaxPayable")
        self.becomes("the settlement clears every sale, a missed one too, and the refund", lambda: self.balances(*accounts), [total, 0, 0, 0, 0, -960])
        self.becomes("the site has what Amazon has", self.value_at_amazon, 400 * (amazon.offer(OFFER).at_amazon + amazon.reserved_at_amazon(OFFER)))
        today, entity = in_days(0), self.session.call("SetupService/GetSetup", {})["business"]["legal_entity"]
        statement = {"statement_id": "S-1", "bank": "Main", "entity": entity, "currency_code": "GBP", "from_date": today, "to_date": today,
                     "closing_minor": total, "lines": [{"date": today, "amount_minor": total, "text": f"AMAZON {settlement}"}]}
        self.session.call("SettlementService/ReceiveBankStatement", {"request_id": request_id(), "statement": statement})
        self.becomes("the bank's line matches the payout", lambda: [one["statement_id"] for one in self.session.call("SettlementService/ListPayouts", {})["payouts"]], ["S-1"])
        office.search(PREFIX + missed)
        office.inspect("of a sale by Amazon")
        office.open(SHOP)
        office.sees("the connection's page says when the stock was compared", "Stock compared with Amazon's report")
        office.inspect("with FBA")
        for path in ("/stock/item?item=MUG", "/sales?by=channel", "/today"):
            office.open(path)
            office.inspect("with FBA")
        office.checks.that(not amazon.seen("patchListingsItem", OFFER), "no quantity is written to the offer that Amazon fulfils")
        office.checks.that(not amazon.mistakes, f"requests and answers have no mistakes: {amazon.mistakes[:3]}")
        first_day.review(office)


def scenario(office: Owner, folder: Path, cleanup: ExitStack) -> None:
    models = os.environ.get("STOCKMESH_AMAZON_MODELS")
    day = Day(office, Double(SPEED, Models(Path(models)) if models else None))
    day.amazon.add("MUG")
    day.amazon.add(OFFER, is_fba=True)
    first_day.items(office, folder)
    first_day.badge(office)
    day.connect(folder)
    hand = Hand(f"{folder}/handheld", "")
    cleanup.callback(hand.end)
    day.send(hand)
    day.trade()


if __name__ == "__main__":
    sys.exit(play(__doc__, scenario))

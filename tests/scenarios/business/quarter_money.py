"""The card providers and the bank, and the owner's work with their files, for quarter.py."""

import datetime
import itertools
from xml.etree import ElementTree

from tests.scenarios.business.quarter_business import COMPANY, IBAN, STORES, Business, pounds, table
from tests.scenarios.business.quarter_orders import HOTEL
from tests.scenarios.business.quarter_stores import FLOAT
from tests.support.sample_business import expect

OPENING_BALANCE, ACCOUNT_FEE, AMAZON_SUBSCRIPTION = 500_000, 850, 100
PAYOUT_COLUMNS = "balance_transaction_id,reporting_category,gross,fee,net,payment_intent_id,payment_metadata[order_id],automatic_payout_id,automatic_payout_effective_at,currency"


class Money:
    def __init__(self, business: Business) -> None:
        self.business, self.tally, self.owner = business, business.tally, business.owner
        self.numbers, self.paid_out, self.stated = itertools.count(1), set[str](), 0

    def book(self, text: str, pence: int) -> None:
        self.tally.bank.append((self.business.today, text, pence))

    def balance(self) -> int:
        """At the end of the last statement."""
        return OPENING_BALANCE + sum(pence for *_, pence in self.tally.bank[: self.stated])

    def pay_card_takings(self) -> None:
        """The acquirer of the stores' terminals pays each morning, less 1.7 %."""
        for store in STORES:
            if (gross := self.tally.cards[store]) > 0:
                fee = (gross * 17 + 500) // 1000
                self.book(f"WORLDPAY {store.upper()} {next(self.numbers):06}", gross - fee)
                self.tally.cards[store] = 0
                self.tally.pay_fee(fee)

    def bank_cash(self) -> None:
        for store in STORES:
            if (notes := (self.tally.cash[store] - FLOAT) // 500 * 500) > 0:
                self.book(f"CASH PAID IN {store.upper()}", notes)
                self.tally.cash[store] -= notes

    def pay_out_stripe(self) -> None:
        """Stripe keeps 1.5 % and 20p of each charge."""
        provider, payout = self.business.world.provider, f"po_{next(self.numbers):06}"
        if provider.refunds and self.business.slips("double-refund"):
            provider.refunds.append(provider.refunds[-1] | {"id": "re_again"})
        charges = [(name, "charge", one["amount_received"], one["amount_received"] * 15 // 1000 + 20, name) for name, one in provider.intents.items()]
        refunds = [(one["id"], "refund", -one["amount"], 0, one["payment_intent"]) for one in provider.refunds]
        new = [row for row in charges + refunds if row[2] and row[0] not in self.paid_out]
        if (amount := sum(gross - fee for _, _, gross, fee, _ in new)) <= 0:
            return
        self.paid_out.update(row[0] for row in new)
        self.tally.at_stripe -= sum(row[2] for row in new)
        self.tally.pay_fee(sum(row[3] for row in new))
        self.book(f"STRIPE {payout}", amount)
        day = f"{self.business.today} 00:00:00"
        rows = (
            (f"txn_{name}", kind, pounds(gross), pounds(fee), pounds(gross - fee), intent, provider.intents[intent]["metadata"]["order_id"], payout, day, "gbp")
            for name, kind, gross, fee, intent in new
        )
        self.business.import_file("/imports", table(PAYOUT_COLUMNS, rows))

    def settle_amazon(self) -> None:
        amazon = self.business.amazon
        self.tally.pay_fee(AMAZON_SUBSCRIPTION - sum(row["amount"] for row in amazon.unsettled if row["amount-type"] == "ItemFees"))
        number, amount = amazon.settle(subscription=AMAZON_SUBSCRIPTION)
        self.book(f"AMAZON {number}", amount)
        # Its refunds are dated the day on which the desk reads it.
        self.owner.wait_for(number, f"/journal?from={self.business.today}&to={self.business.today}")

    def pay_suppliers(self) -> None:
        """The bank carries out the run's file."""
        self.owner.send("/payables/runs/new", "Prepare run", {"holder": COMPANY, "iban": IBAN})
        self.owner.press("Download bank file", times=2)
        for transfer in ElementTree.fromstring(self.owner.file).iterfind(".//{*}CdtTrfTxInf"):  # noqa: S314
            pence = round(float(transfer.findtext(".//{*}InstdAmt", "")) * 100)
            self.book(f"{transfer.findtext('.//{*}EndToEndId')} {transfer.findtext('.//{*}Nm', '').upper()}", -pence)
            self.tally.payables -= pence
        self.tally.left_unpaid = self.tally.payables

    def charge_account_fee(self) -> None:
        self.book("ACCOUNT FEE", -ACCOUNT_FEE)
        self.tally.inputs += ACCOUNT_FEE

    def reconcile(self) -> None:
        """The owner imports the statement up to yesterday, and accepts the proposed matches."""
        owner, balance, is_first = self.owner, self.balance(), not self.stated
        lines = [line for line in self.tally.bank[self.stated :] if line[0] <= self.business.today - datetime.timedelta(1)]
        self.stated += len(lines)
        if self.business.today.day == 1 and self.business.slips("missed-fee"):
            # The month's last file lacks the line. An earlier one would make the import refuse the next.
            self.tally.bank.insert(0, (lines[0][0], "CARD MACHINE FEE", -ACCOUNT_FEE))
            self.stated += 1
        rows = [(day, text, pounds(pence), pounds(balance := balance + pence)) for day, text, pence in lines]
        self.business.import_file("/imports?kind=statements&bank=Main", table("Date,Description,Amount,Balance", rows))
        owner.open("/bank")
        if is_first:
            owner.press("Book opening balance")
        if any(HOTEL.upper() in text for _, text, _ in lines):
            expect(f" to {HOTEL}" in owner.text(), f"the hotel's invoice does not name it: {owner.text()}")
        while "No bank line waits" not in owner.text():
            if owner.controls("Accept"):
                owner.press("Accept")
            else:
                owner.press("Match", near="Change")

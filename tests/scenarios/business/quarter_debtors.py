"""Two customers with invoices from the old books, for quarter.py. One pays too much. The other's cheque bounces, and its debt is lost."""

import datetime

from tests.scenarios.business.quarter_business import Business, pounds

DEBT, DEBT_VAT, OVERPAID, REFUNDED = 42_000, 7_000, 8_000, 5_000
# Relief of VAT needs six months.
OVERDUE = datetime.timedelta(240)
GENEROUS, INSOLVENT = "Mill Cafe", "Tarn Tearooms"


class Debtors:
    def __init__(self, business: Business) -> None:
        self.business, self.tally, self.owner = business, business.tally, business.owner
        self.accounts: dict[str, str] = {}

    def book(self, text: str, pence: int) -> None:
        self.tally.bank.append((self.business.today, text.upper(), pence))

    def enter_old_invoices(self) -> None:
        owner = self.owner
        for number, name in enumerate((GENEROUS, INSOLVENT), 901):
            owner.send("/customers/new", "Save customer", {"name": name})
            self.accounts[name] = f"/receivables/customer?id={owner.here.rpartition('/')[2].partition('?')[0]}"
            invoice = {"customer": name, "number": f"OLD-{number}", "amount": pounds(DEBT), "due": str(self.business.today - OVERDUE)}
            owner.send("/setup/opening/invoices", "Enter", invoice)
            self.approve()
            self.tally.old_debts += DEBT

    def approve(self) -> None:
        self.owner.wait_for("Approve £", "/journal/manual")
        self.owner.press("Approve £")

    def record(self, name: str, action: str, entries: dict[str, str]) -> None:
        self.owner.wait_for(action, self.accounts[name])
        self.owner.press(action)
        self.owner.press(action, entries, times=2)

    def pay(self) -> None:
        """Only the bank's statement tells of the transfer. The cheque is recorded at once."""
        self.book(f"{GENEROUS} OLD-901", DEBT + OVERPAID)
        self.tally.customer_credits += OVERPAID
        self.record(INSOLVENT, "Record payment", {"received": pounds(DEBT)})
        self.book("cheque 000417", DEBT)
        self.tally.old_debts -= 2 * DEBT

    def bounce(self) -> None:
        self.record(INSOLVENT, "Record returned payment", {"received": pounds(DEBT)})
        self.book("unpaid cheque 000417", -DEBT)
        self.tally.old_debts += DEBT

    def refund_part(self) -> None:
        self.record(GENEROUS, "Refund credit", {"received": pounds(REFUNDED)})
        self.book(f"refund {GENEROUS}", -REFUNDED)
        self.tally.customer_credits -= REFUNDED

    def write_off(self) -> None:
        self.record(INSOLVENT, "Write off bad debt", {"reason": "in liquidation", "rate": "20"})
        self.approve()
        self.tally.old_debts -= DEBT
        self.tally.bad_debts += DEBT - DEBT_VAT
        self.tally.input_vat += DEBT_VAT

    def day(self, number: int) -> None:
        """All happens in the first week. The owner has matched the transfer by its fifth day."""
        if event := {0: self.enter_old_invoices, 1: self.pay, 3: self.bounce, 4: self.refund_part, 5: self.write_off}.get(number):
            event()

"""A payment run, for office.py: two people approve a supplier's account and the run, and the clerk downloads the bank's file."""

import time
import uuid

from tests.scenarios.office.office_days import day
from tests.support.office_staff import Office

ACCOUNT = "/suppliers/bank-account?id=lettings"


def request() -> dict[str, str]:
    """A new request id, which is a UUIDv7."""
    now = f"{time.time_ns() // 1_000_000:012x}"
    return {"request_id": f"{now[:8]}-{now[8:]}-7{str(uuid.uuid4())[15:]}"}


def owe_rent(office: Office) -> None:
    """A new supplier bills £950.00, and credits £50.00."""
    clerk, controller, today = office.session("paul"), office.session("cora"), str(day(office, 0))
    supplier = {"supplier_id": "lettings", "name": "Aire Valley Lettings", "currency_code": "GBP"}
    change = clerk.call("SupplierService/CreateSupplier", {**request(), "supplier": supplier})["change_id"]
    controller.call("SupplierService/DecideSupplierChange", {"change_id": change, "approve": True})
    entity = controller.call("LedgerService/GetTrialBalance", {})["balances"][0]["entity"]
    for number, minor in (("AV-310", 95_000), ("CN-12", -5_000)):
        invoice = {
            "invoice_id": number, "invoice_number": number, "supplier": "lettings", "entity": entity, "currency_code": "GBP",
            "invoice_date": today, "due_date": today, "total_minor": abs(minor), "credit_note": minor < 0,
            "lines": [{"account": "Expenses:Rent", "net_minor": abs(minor)}],
        }
        clerk.call("PayableService/ReceiveInvoice", {**request(), "invoice": invoice, "person": "paul"})
    controller.call("PayableService/ReleaseInvoice", {**request(), "invoice_id": "AV-310", "reason": "As in the lease", "person": "cora"})


def approve_account(office: Office) -> None:
    office.become("paul")
    office.open("/payables/runs/new")
    office.sees("a supplier without an account is left out", "Aire Valley Lettings No approved bank account", "tbody tr")
    office.follow(ACCOUNT)
    office.fill({"country_code": "United Kingdom", "bank_code": "12-34-56", "account_number": "98765432"})
    office.inspect("with its form")
    office.save()
    office.become("cora")
    office.go_to("/today")
    office.follow(ACCOUNT)
    office.inspect("awaiting approval")
    office.press("Approve account")
    office.go_to("/today")
    office.sees("the new account is an exception", "bank account changed")
    office.open(ACCOUNT)
    office.inspect("not verified")
    office.act("Mark as verified", {"note": "Called Ms Holt on the number in the lease"})
    office.follow("/suppliers/bank-accounts")
    office.sees("the account is verified", "123456 98765432.*Verified", "tbody tr")
    office.inspect()


def payment_run(office: Office) -> None:
    owe_rent(office)
    approve_account(office)
    office.become("paul")
    office.go_to("/payables")
    office.press("Payment runs")
    office.press("New payment run")
    office.fill({"bank": "Main", "holder": "Example Shop Ltd", "iban": "GB33 BUKB 2020 1555 5555 55"})
    office.inspect("with bills")
    office.save()
    office.become("cora")
    office.go_to("/today")
    office.follow("/payables/run?")
    office.sees("the approver sees the account", r"123456 98765432.*£900\.00", "tbody tr")
    office.inspect("awaiting approval")
    office.press("Approve £")
    office.inspect("approved")
    status, _ = office.session("paul").request(office.browser.here().removeprefix(office.base), b"do=download&format=v9")
    office.checks.that(status == 200, "the clerk gets the file")
    office.sees("the page warns of a repeat", "paul downloaded this run")
    office.inspect("exported")
    office.go_to("/payables")
    office.checks.that("Aire Valley" not in office.text(), "nothing is owed to the supplier")
    office.press("Payment runs")
    office.inspect()

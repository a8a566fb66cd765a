"""A business trades, is backed up, trades on, and is restored. Nothing reaches the world twice, no name gets two meanings, nothing revoked returns.

    python3 -m tests.scenarios.operations.restore_repeats --program target/debug/stockmesh --weed PATH [--seed N] [SURVIVOR...]

One business is restored once for each survivor: `folder` (all of it is intact), `twice` (the same, and then the same file again), `storage` (its disk
is lost; one command fetches it from SeaweedFS), `backup` (only that file is left, so a controller makes the checks that Today asks for).
"""

import argparse
import datetime
import itertools
import random
import re
import shutil
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.support.callers import Json, Person, form_values, request_id
from tests.support.launcher import PASSPHRASE, Shop, run
from tests.support.office_staff import Session
from tests.doubles.outside_world import ACCESS_KEY, SECRET_KEY, Storage, World, storage
from tests.support.sample_business import Office, eventually, expect, sample

SURVIVORS = ("folder", "twice", "storage", "backup")
TODAY = datetime.datetime.now(datetime.UTC).date().isoformat()
PAYER = {"holder": "Example Shop Ltd", "country_code": "GB", "bank_code": "200000", "account_number": "55779911"}
SUPPLIER, LANDLORD = "example-mills", "example-energy"


@dataclass
class Grant:
    """Something that works until it is revoked."""

    what: str
    works: Callable[[], bool]
    revoke: Callable[[], object]


class Trade:
    """The owner's work, and what the world learns by it."""

    def __init__(self, shop: Shop, world: World, seed: int) -> None:
        self.shop, self.world, self.random, self.numbers = shop, world, random.Random(seed), itertools.count(1)
        self.owner = Person.owner(shop)
        self.bills: list[str] = []
        self.refundable: list[str] = []
        self.web_orders: list[str] = []
        self.links: dict[str, str] = {}
        self.revoked: list[Grant] = []

    def opens(self, link: str) -> str:
        status, page = Session(self.owner.base).request(link)
        return page if status == 200 else ""

    def phone_order(self) -> str:
        name = f"Caller{next(self.numbers)}x"
        form = form_values(self.owner.request("/new-order?new=yes")[1]) | {"new": "yes", "name": name, "email": f"{name.lower()}@example.com"}
        form |= {"street": "1 High St", "city": "Leeds", "postal_code": "LS1 1AA", "country": "GB", "delivery": "home", "payment": "prepaid"}
        form |= {"channel": "phone", "currency": "GBP", "lines[0].item": self.shop.item, "lines[0].quantity": "1"}
        form["shown"] = form_values(self.owner.post("/new-order", form)[1])["shown"]
        page = self.owner.post("/new-order", form | {"do": "save"})[1]
        number, link = re.findall(r"TEL-\d+", page)[0], re.findall(r"/my/[\w-]+", page)[0]
        self.world.hear(number, f"the order of {name}")
        self.world.hear(link, number)
        self.links[link] = number
        return str(link)

    def money(self, order_id: str) -> Json:
        return dict(self.owner.call("PaymentService/GetOrderMoney", {"order_id": order_id})["money"])

    def card_order(self) -> None:
        order_id = f"CARD-{next(self.numbers)}"
        Office(self.shop).order(order_id)
        self.web_orders.append(order_id)
        amount = {"currency_code": "GBP", "minor": 1800}
        self.owner.call(f"orders/{order_id}/payments", {"payment_id": f"p-{order_id}", "kind": "card", "method": "pm_card", "amount": amount})
        eventually(f"the capture of {order_id}", lambda: not any(one["captured_minor"] for one in self.money(order_id)["payments"]))
        self.refundable.append(order_id)

    def refund(self) -> None:
        """Takes the oldest order, so that a refund after the backup is of a payment before it."""
        if not self.refundable:
            self.card_order()
        order_id, before = self.refundable.pop(0), len(self.world.provider.refunds)
        self.owner.do(f"orders/{order_id}/cancel", lines=[{"line": 1, "quantity": 1}])
        refunds = f"/v1/orders/{order_id}/refunds"
        eventually(f"the cancellation of {order_id}", lambda: '"cancelled_refundable_minor":1800' not in self.owner.request(refunds)[1])
        self.owner.do(f"orders/{order_id}/refunds", refund_id=f"r-{order_id}", cancelled=True)
        eventually(f"the refund of {order_id}", lambda: len(self.world.provider.refunds) == before)

    def purchase(self) -> None:
        units = next(self.numbers)
        line = {"item": self.shop.item, "quantity": units * 12, "line_cost_minor": units * 12 * 540}
        draft = {"supplier_id": SUPPLIER, "node": self.shop.store, "lines": [line]}
        order_id = self.owner.do("PurchaseService/SavePurchase", draft=draft, submit=True)["purchase"]["purchase_order_id"]
        eventually(order_id, lambda: not self.owner.call("PurchaseService/GetPurchase", {"purchase_order_id": order_id})["purchase"]["is_placed"])
        link = self.owner.do("PurchaseDocumentService/SendPurchase", purchase_order_id=order_id)["supplier_url"]
        eventually(f"the mail of {order_id}", lambda: not any(order_id in mail["subject"] for mail in self.world.mails()))
        self.world.hear(order_id, f"the purchase of {units} dozen")
        self.world.hear(link, order_id)

    def invoice(self) -> None:
        sale_id = f"sale-{next(self.numbers)}"
        sale = ["--sale-id", sale_id, "--item", f"{self.shop.item}=1@18.00", "--currency", "GBP", "--tax", "GB:20", "--tax-included"]
        self.shop.service(f"node-{self.shop.store}", "sell", *sale)
        details = {"name": "Example Cafe", "street": "2 Low St", "city": "York", "postal_code": "YO1 1AA", "country_code": "GB"}
        self.owner.do("BillingService/SetCustomerDetails", customer="cafe", details=details)
        request = {"request_id": request_id(), "sale_id": sale_id, "node": self.shop.store, "customer": "cafe"}
        eventually(f"the invoice of {sale_id}", lambda: self.owner.refusal("BillingService/IssueInvoice", request))
        self.world.hear(self.owner.call("BillingService/IssueInvoice", request)["bills"][0]["bill_id"], sale_id)

    def bill(self) -> None:
        number, minor = f"BILL-{next(self.numbers)}", self.random.randrange(1_000, 90_000)
        bill = {"invoice_id": number, "supplier": LANDLORD, "invoice_number": number, "entity": "MAIN", "currency_code": "GBP", "total_minor": minor}
        lines = [{"account": "Expenses:Utilities", "net_minor": minor}]
        self.owner.do("PayableService/ReceiveInvoice", invoice=bill | {"invoice_date": TODAY, "due_date": TODAY, "lines": lines})
        self.owner.refusal("PayableService/ReleaseInvoice", {"request_id": request_id(), "invoice_id": number, "reason": "checked"})
        self.bills.append(number)

    def pay_bills(self) -> list[str]:
        """Pays each bill that the books let it pay, whatever the bank has had. Returns the refusals of files."""
        refusals = []
        for number in self.bills:
            run_id = f"RUN-{next(self.numbers)}"
            prepared = {"run_id": run_id, "date": TODAY, "bank": "Main", "payer": PAYER, "lines": [{"invoice_id": number}]}
            if self.owner.refusal("PaymentRunService/PreparePaymentRun", {"request_id": request_id(), "run": prepared}):
                continue
            download = {"run_id": run_id, "format": "pain_v9"}
            if refusal := self.owner.refusal("PaymentFileService/DownloadPaymentFile", download):
                refusals.append(refusal)
                self.owner.do("PaymentRunService/RejectPaymentRun", run_id=run_id, reason="no file")
            else:
                self.world.bank_files.append(self.owner.call("PaymentFileService/DownloadPaymentFile", download)["content"])
        return refusals

    def day(self) -> None:
        """Each kind of step once, and a few more, in the seed's order. It leaves an open bill and a refundable order."""
        steps: list[Callable[[], object]] = [self.phone_order, self.card_order, self.refund, self.purchase, self.invoice, self.bill, self.pay_bills]
        steps += self.random.choices(steps, k=2)
        self.random.shuffle(steps)
        for step in (*steps, self.bill, self.card_order):
            step()

    def key(self) -> Grant:
        name = f"system-{next(self.numbers)}"
        key = self.owner.call("PeopleService/AddAccount", {"name": name, "system": True, "roles": ["order-router"]})["key"]

        def works() -> bool:
            request = urllib.request.Request(f"{self.owner.base}/v1/orders/WEB-1025", headers={"Authorization": f"Bearer {key}"})
            try:
                return bool(Session(self.owner.base).opener.open(request, timeout=60).status == 200)
            except urllib.error.HTTPError:
                return False

        return Grant(f"the key of {name}", works, lambda: self.owner.call("PeopleService/RotateKey", {"name": name}))

    def account(self) -> Grant:
        leaver = self.owner.appoint(f"leaver-{next(self.numbers)}", "auditor")
        close = {"name": leaver.name, "closed": True}
        return Grant(leaver.name, lambda: not leaver.refusal("PeopleService/ListPeople", {}), lambda: self.owner.call("PeopleService/UpdateAccount", close))

    def order_link(self) -> Grant:
        link = self.phone_order()
        number = self.links.pop(link)

        def mailed() -> int:
            return sum(mail["subject"] == f"A new link to your order {number}" for mail in self.world.mails())

        def replace() -> None:
            before = mailed()
            self.owner.call("MessageService/ReplaceOrderLink", {"order_id": number})
            eventually(f"the new link of {number}", lambda: mailed() == before)

        return Grant(link, lambda: bool(self.opens(link)), replace)

    def feed(self) -> Grant:
        feed = {"channel": "web", "currency_code": "GBP", "link": "https://shop.example/{handle}"}
        link = "/" + self.owner.do("ChannelService/SetProductFeed", **feed)["url"].split("/", 3)[3]
        return Grant(link, lambda: Session(self.owner.base).request(link)[0] == 200, lambda: self.owner.do("ChannelService/SetProductFeed", **feed, renew=True))

    def code(self) -> Grant:
        code = f"FRIEND{next(self.numbers)}"
        rule = {"name": code, "kind": "amount", "amount_minor": 100, "currency_code": "GBP", "needs_code": True, "targets": {"items": [self.shop.item]}}
        promotion_id = self.owner.do("PromotionService/SavePromotion", start=True, code=code, plan={"rule": rule})["promotion"]["promotion_id"]
        basket = {"channel": "web", "currency_code": "GBP", "codes": [code], "lines": [{"item": self.shop.item, "quantity": 1}]}
        withdrawal = {"promotion_id": promotion_id, "code": code}
        return Grant(
            code,
            lambda: self.owner.call("prices/quote", basket)["total_minor"] < 1800,
            lambda: self.owner.call("PromotionService/WithdrawDiscountCode", withdrawal),
        )

    def bank_account(self) -> Grant:
        account = {"holder": "Example Mills", "country_code": "GB", "bank_code": "123456", "account_number": f"{10_000_000 + next(self.numbers)}"}
        self.owner.do("BankAccountService/RequestBankAccount", supplier_id=SUPPLIER, account=account)

        def stored() -> Json:
            return dict(self.owner.call("BankAccountService/GetBankAccount", {"supplier_id": SUPPLIER}))

        change_id = next(one["change_id"] for one in stored()["changes"] if one["account"]["account_number"] == account["account_number"])
        self.owner.refusal("BankAccountService/ApproveBankAccount", {"change_id": change_id})
        return Grant(
            f"the bank account {account['account_number']}",
            lambda: stored().get("account", {}).get("account_number") == account["account_number"],
            lambda: self.owner.call("BankAccountService/WithdrawBankAccount", {"change_id": change_id, "reason": "fraud"}),
        )

    def grants(self) -> list[Grant]:
        grants = [make() for make in (self.key, self.account, self.order_link, self.feed, self.code, self.bank_account)]
        expect(all(grant.works() for grant in grants), f"from the start, these don't work: {[one.what for one in grants if not one.works()]}")
        return grants

    def checks(self) -> list[Json]:
        return list(self.owner.call("RestoreCheckService/ListRestoreChecks", {})["checks"])

    def make_checks(self, survivor: str, revoked: list[Grant]) -> None:
        """Does what the checks ask for, as a controller with the bank's statement and a list of leavers would."""
        kinds = {check["kind"] for check in self.checks()}
        if survivor == "folder":
            expect(not kinds, f"nothing is lost, and the checks are {self.checks()}")
            return
        expect({"payments", "access"} <= kinds, f"the checks are {self.checks()}")
        for order_id in self.web_orders if survivor == "storage" else []:
            expect(self.money(order_id)["payments"], f"{order_id} is back without its payment")
        times = {time for check in self.checks() for time in re.findall(r"since (\w+ \d+ \w+, \d\d:\d\d)", check["text"])}
        expect(len(times) == 1, f"the checks begin at {times}")
        eventually("the checks on Today", lambda: "Check after a restore" not in self.owner.request("/today")[1])
        if survivor in ("twice", "backup"):
            refusals = self.pay_bills()
            expect(refusals and all("RESTORE_UNCHECKED" in refusal for refusal in refusals), f"before the check, files get {refusals}")
            for number in self.world.paid():
                payment = {"payment_id": f"again-{number}", "date": TODAY, "bank": "Main", "lines": [{"invoice_id": number}]}
                self.owner.refusal("PayableService/PreparePayment", {"request_id": request_id(), "payment": payment})
            for grant in revoked:
                if survivor == "backup" and grant.works():
                    grant.revoke()
        for check in self.checks():
            self.owner.call("RestoreCheckService/ConfirmRestoreCheck", {"number": check["number"]})

    def repeat_web_orders(self) -> None:
        """A shop sends its orders again. That places none twice."""
        office = Office(self.shop)
        for order_id in self.web_orders:
            office.order(order_id)
            office.require_order(order_id)

    def judge(self) -> None:
        expect(not self.world.repeats(), f"{self.world.repeats()}")
        expect(not any(grant.works() for grant in self.revoked), f"these work again: {[one.what for one in self.revoked if one.works()]}")
        for link, number in self.links.items():
            page = self.opens(link)
            expect(not page or number in page, f"the link of {number} opens another order")


def send_backups_away(trade: Trade, bucket: Storage) -> None:
    entered = {"url": bucket.url, "access_key": ACCESS_KEY, "secret_key": SECRET_KEY, "passphrase": PASSPHRASE}
    for wrong, words in [({"secret_key": "mistyped"}, "secret access key"), ({"url": bucket.url.replace("backups", "other")}, "no such bucket")]:
        refusal = trade.owner.refusal("BusinessBackupService/SetBackupStorage", {"storage": entered | wrong})
        expect(words in refusal, f"a wrong {list(wrong)} gets {refusal!r}")
    expect("own disk" in trade.owner.request("/overview")[1], "the overview does not warn")
    trade.owner.call("BusinessBackupService/SetBackupStorage", {"storage": entered})
    office = Office(trade.shop)
    eventually("the first backup in the storage", lambda: not (status := office.backups())["stored_time_ms"] and status)
    eventually("the overview's warning", lambda: "own disk" in trade.owner.request("/overview")[1])


def trade_past_a_backup(trade: Trade, survivor: str, file: Path, bucket: Storage) -> list[Grant]:
    """Returns the grants that were revoked after the backup."""
    grants = trade.grants()
    if survivor == "storage":
        send_backups_away(trade, bucket)
    else:
        trade.shop.run("backup", str(file))
    trade.pay_bills()
    trade.day()
    for grant in grants:
        grant.revoke()
    trade.revoked += grants
    if survivor != "backup":
        # Without a log, nothing knows of a new password.
        old, trade.shop.password = trade.shop.password, f"a new password for {survivor}"
        trade.owner.call("PeopleService/ChangeOwnPassword", {"old_password": old, "password": trade.shop.password})
    if survivor == "storage":
        now_ms, office = time.time() * 1000, Office(trade.shop)
        eventually("the copy of the log", lambda: office.backups()["log_copied_time_ms"] < now_ms)
        print(f"the storage had the log {time.time() - now_ms / 1000:.1f} s after its last entry")
    return grants


def restore(shop: Shop, survivor: str, file: Path, bucket: Storage) -> str:
    if survivor in ("storage", "backup"):
        shutil.rmtree(shop.folder)
    keys = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY, "STOCKMESH_PASSPHRASE": PASSPHRASE}
    said = run([str(shop.program), "restore", bucket.url if survivor == "storage" else str(file), "--yes", "--data", str(shop.folder)], keys)
    expect("Orders, stock and books agree" in said and said.count("The sites open in") <= 1, said)
    return said


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    parser.add_argument("--weed", type=Path, required=True, help="the program of SeaweedFS")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("survivors", nargs="*", choices=[*SURVIVORS, []], metavar="SURVIVOR")
    arguments = parser.parse_args()
    work = Path(tempfile.mkdtemp(prefix="stockmesh-repeats-"))
    print(f"Seed {arguments.seed}. After a failure, folders and logs stay in {work}", flush=True)
    world = World(work)
    with storage(arguments.weed, work / "storage") as bucket:
        with sample(arguments.program.resolve(), work / "shop") as shop:
            Person.owner(shop).set_approvals(style="owner")
            shop.service(f"node-{shop.store}", "receive", "--line", f"{shop.item}=500@2700.00", "--currency", "GBP")
        (shop.folder / "settings/desk.toml").write_text(world.settings)
        with shop.up():
            trade = Trade(shop, world, arguments.seed)
            trade.day()
        for survivor in arguments.survivors or SURVIVORS:
            file = work / f"{survivor}.backup"
            with shop.up():
                revoked = trade_past_a_backup(trade, survivor, file, bucket)
            restore(shop, survivor, file, bucket)
            if survivor == "twice":
                with shop.up():
                    shop.sell()
                restore(shop, survivor, file, bucket)
            with shop.up():
                trade.owner = Person.owner(shop)
                trade.refundable.clear()
                if survivor == "folder":
                    trade.repeat_web_orders()
                trade.make_checks(survivor, revoked)
                trade.web_orders.clear()
                expect(not trade.pay_bills(), "after the checks, a payment file is refused")
                trade.day()
                trade.judge()
                shop.run("status", "--check")
            counts = f"{len(world.bank_files)} files, {len(world.provider.refunds)} refunds, {len(world.mails())} mails, {len(world.names)} names"
            print(f"ok: {survivor}: the world has {counts}, each once", flush=True)
    shutil.rmtree(work)


if __name__ == "__main__":
    main()

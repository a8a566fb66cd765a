"""Each threshold of the page Approvals, tried by every way in: for controls.py.

An attempt makes a change of some size alone, and returns whether it took effect. It must within the threshold, and must not beyond it.
"""

import datetime
import itertools
import json
import re
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from tests.support.callers import Cashier, Certified, Json, Person, form_values, request_id
from tests.support.checks import eventually, expect
from tests.support.launcher import Shop

TODAY = datetime.datetime.now(datetime.UTC).date().isoformat()
# As the owner types them on the page. None is a default.
ENTERED = {
    "price_change_percent": "15",
    "order_discount_percent": "10",
    "payment_minor": "300",
    "bill_minor": "200",
    "till_discount_percent": "25",
    "gift_card_minor": "150",
    "write_off_units": "3",
    "adjustment_minor": "100",
    "cash_difference_minor": "2",
}
ROLES = {
    "mel": ["merchandiser"],
    "dana": ["customer-service"],
    "bea": ["buyer", "merchandiser"],
    "paul": ["ap-clerk"],
    "ash": ["associate"],
    "stef": ["store-manager"],
    "cora": ["controller"],
    "otto": ["operator"],
    "tara": ["tax"],
}
PRICE_MINOR, COST_MINOR = 1800, 540
PAYER = {"holder": "Example Shop Ltd", "country_code": "GB", "bank_code": "200000", "account_number": "55779911"}
Attempt = Callable[[int], bool]


def pounds(minor: int) -> str:
    return f"{minor / 100:.2f}"


class Staff:
    """One person for each role, with an account and a certificate."""

    def __init__(self, shop: Shop, owner: Person) -> None:
        self.shop, self.owner, self.numbers, self.node = shop, owner, itertools.count(1), f"node-{shop.store}"
        self.people = {name: owner.appoint(name, *roles) for name, roles in ROLES.items()}
        self.certified = {name: Certified(shop, name, *ROLES[name]) for name in ("mel", "dana", "bea", "paul", "ash", "stef")}
        prices = owner.call("PriceService/ListPrices", {"page_size": 1000})["prices"]
        self.shirts = iter(sorted({one["price"]["item"] for one in prices if one["price"]["item"].startswith("TEE-")} - {shop.item}))
        shop.service(self.node, "receive", "--line", f"{shop.item}=500@2700.00", "--currency", "GBP")
        limits = {"limit": {"currency_code": "GBP", "minor": 100_000}, "buyers": [{"name": "bea", "minor": 50_000}]}
        self.people["bea"].do("PurchaseService/ChangePurchaseLimits", limits=limits)
        change_id = owner.call("PurchaseService/GetPurchaseLimits", {})["change_id"]
        owner.call("PurchaseService/DecidePurchaseLimits", {"change_id": change_id, "approve": True})

    def name(self, kind: str) -> str:
        return f"{kind}-{next(self.numbers)}"

    def cashier(self) -> Cashier:
        """A new associate, whose daily limits are untouched."""
        name = self.name("cashier")
        self.owner.call("PeopleService/AddAccount", {"name": name, "roles": ["associate"], "without_password": True})
        return Cashier(self.shop, self.owner.call("PeopleService/IssueBadge", {"name": name, "pin": "4827"})["code"], "4827")

    def as_owner(self, name: str, attempt: Callable[[], bool]) -> bool:
        """Has the owner take one person's place."""
        person, self.people[name] = self.people[name], self.owner
        try:
            return attempt()
        finally:
            self.people[name] = person

    def send(self, way: str, name: str, process: str, method: str, request: Json) -> Json | None:
        """The answer by JSON or gRPC; None: the request is refused."""
        request = {"request_id": request_id()} | request
        if way == "gRPC":
            return self.certified[name].attempt(process, method, request)
        status, answer = self.people[name].request(f"/v1/{method}", json.dumps(request).encode(), "application/json")
        expect(status < 500, f"{method} answers {status}: {answer}")
        return dict(json.loads(answer)) if status == 200 else None

    def imports(self, name: str, content: str, kind: str) -> None:
        """Takes a table through the page Imports."""
        person = self.people[name]
        address = re.findall(r"/imports/file\?id=[\w-]+", person.upload("/imports", content.encode(), {"kind": kind})[1])[0]
        eventually("the preview", lambda: "Checking the file" in person.request(address)[1])
        person.post(address, form_values(person.request(address)[1]) | {"do": "import"})
        eventually("the import", lambda: "Importing" in person.request(address)[1].partition("<main")[2])

    def from_file(self, name: str, process: str, verb: list[str], content: str, *flags: str) -> None:
        with tempfile.TemporaryDirectory() as folder:
            (file := Path(folder) / "table.csv").write_text(content)
            self.certified[name].shop.service(process, *verb, str(file), *flags, succeeds=None)

    def quote(self, item: str, *codes: str) -> Json:
        return dict(self.owner.call("prices/quote", {"channel": "web", "currency_code": "GBP", "codes": codes, "lines": [{"item": item, "quantity": 1}]}))

    def exceptions(self, code: str) -> list[Json]:
        return [one["raised"] for one in self.certified["stef"].call(self.node, "ExceptionService/ListExceptions", {"code": code})["exceptions"]]

    # --- Attempts ---

    def price(self, way: str, percent: int) -> bool:
        item, mel = next(self.shirts), self.people["mel"]
        minor = self.quote(item)["total_minor"] * (100 + percent) // 100
        if way == "page":
            entries = {"prices[0].item": item, "prices[0].price": pounds(minor), "reason": "test", "currency": "GBP", "inside": "yes"}
            mel.post("/prices/change", entries | {"do": "save"})
        elif way == "upload":
            self.imports("mel", f"item,price\n{item},{pounds(minor)}\n", "prices")
        else:
            price = {"item": item, "currency_code": "GBP", "taxes_inside": True, "steps": [{"from_quantity": 1, "each_minor": minor}]}
            self.send(way, "mel", "desk", "PriceService/ChangePrices", {"reason": "test", "prices": [price]})
        return bool(self.quote(item)["total_minor"] == minor)

    def promotion(self, way: str, off_minor: int) -> bool:
        code = self.name("FRIEND")
        rule = {"name": code, "kind": "amount", "currency_code": "GBP"}
        if way == "page":
            entries = {"amount": pounds(off_minor), "version": "0", "code": code, "needs_code": "yes", "do": "save"}
            self.people["mel"].post("/promotions/edit", rule | entries | {"goods[0].key": self.shop.item})
        else:
            plan = {"rule": rule | {"amount_minor": off_minor, "needs_code": True, "targets": {"items": [self.shop.item]}}}
            self.send(way, "mel", "desk", "PromotionService/SavePromotion", {"start": True, "code": code, "plan": plan})
        return bool(self.quote(self.shop.item, code)["total_minor"] < PRICE_MINOR)

    def order_discount(self, way: str, percent: int) -> bool:
        order_id, minor = self.name("CUT"), PRICE_MINOR * (100 - percent) // 100
        if way == "page":
            dana = self.people["dana"]
            form = form_values(dana.request("/new-order?new=yes")[1]) | {"new": "yes", "name": order_id, "email": f"{order_id}@example.com"}
            form |= {"street": "1 High St", "city": "Leeds", "postal_code": "LS1 1AA", "country": "GB", "delivery": "home", "payment": "prepaid"}
            form |= {"channel": "phone", "currency": "GBP", "lines[0].item": self.shop.item, "lines[0].quantity": "1", "lines[0].price": pounds(minor)}
            form["shown"] = form_values(dana.post("/new-order", form)[1])["shown"]
            order_id = re.findall(r"TEL-\d+", dana.post("/new-order", form | {"do": "save"})[1])[0]
        else:
            price = {"sales_minor": minor, "taxes_inside": True}
            line = {"line": 1, "stock_key": {"item": self.shop.item}, "quantity": 1, "price": price}
            order = {"order_id": order_id, "channel": "web", "currency_code": "GBP", "payment_terms": "prepaid", "ship_to": {"country_code": "GB"}}
            placed: Json = {**order, "lines": [line]}
            if way == "JSON":
                self.people["dana"].call("orders", {"order": placed})
            else:
                placed |= {"customer": {"id": "walk-in"}, "placed_time_ms": int(time.time() * 1000), "shortage_policy": "backorder"}
                self.certified["dana"].call("coordinator-1", "OrderService/PlaceOrder", {"order": placed})

        def holds() -> list[Json]:
            found = json.loads(self.shop.service("coordinator-1", "order", "get", order_id, "--output", "json"))["holds"]
            return [hold for hold in found if hold["reason"] == "price"]

        # An order without a signature is held until the desk has compared it. The desk then lifts the hold, or notes the difference.
        eventually(f"the comparison of {order_id}", lambda: [hold for hold in holds() if not re.search(r"\d", hold["note"])])
        return not holds()

    def supplier(self) -> str:
        """A new one, because the limit of purchases counts a supplier's whole day."""
        details = {"name": self.name("Mill"), "currency_code": "GBP", "payment_days": 30}
        created = self.people["bea"].do("SupplierService/CreateSupplier", supplier=details, accept_similar=True)
        if created["change_id"]:
            self.owner.call("SupplierService/DecideSupplierChange", {"change_id": created["change_id"], "approve": True})
        return str(created["supplier"]["supplier_id"])

    def purchase(self, way: str, units: int, cost_minor: int = COST_MINOR) -> bool:
        supplier, item, site = self.supplier(), self.shop.item, self.shop.store
        if way == "page":
            line = {"lines[0].item": item, "lines[0].quantity": units, "lines[0].cost": pounds(cost_minor)}
            self.people["bea"].post("/purchase-orders/edit", {"supplier_id": supplier, "node": site, "expected_date": TODAY, "do": "submit"} | line)
        elif way == "upload":
            row = f"{self.name('OLD')},{supplier},{site},{TODAY},{item},{units},{pounds(cost_minor)},GBP"
            self.imports("bea", f"purchase order,supplier,site,expected,item,quantity,unit cost,currency\n{row}\n", "purchase-orders")
        else:
            draft = {"supplier_id": supplier, "node": site, "lines": [{"item": item, "quantity": units, "line_cost_minor": units * cost_minor}]}
            self.send(way, "bea", "desk", "PurchaseService/SavePurchase", {"draft": draft, "submit": True})
        listed = self.owner.call("PurchaseService/ListPurchases", {"supplier_id": supplier, "view": "all"})["purchases"]
        expect(listed, f"{way} made no purchase order")
        return not listed[0]["is_waiting"]

    def enter_bill(self, way: str, minor: int) -> str:
        number = self.name("RENT")
        if way == "page":
            entries = {"supplier": "example-energy", "number": number, "date": TODAY, "due": TODAY, "entity": "MAIN", "currency": "GBP"}
            line = {"lines[0].key": "Expenses:Utilities", "lines[0].net": pounds(minor), "total": pounds(minor)}
            self.people["paul"].post("/payables/new", entries | line | {"do": "save"})
        elif way == "upload":
            table = f"account,net\nExpenses:Utilities,{pounds(minor)}\n"
            flags = ["--supplier", "example-energy", "--number", number, "--entity", "MAIN", "--currency", "GBP", "--date", TODAY, "--due", TODAY]
            self.from_file("paul", "finance", ["invoices", "receive", "--id", number, "--file"], table, *flags, "--total", pounds(minor))
        else:
            bill = {"invoice_id": number, "supplier": "example-energy", "invoice_number": number, "entity": "MAIN", "currency_code": "GBP"}
            bill |= {"invoice_date": TODAY, "due_date": TODAY}
            lines = [{"account": "Expenses:Utilities", "net_minor": minor}]
            self.send(way, "paul", "finance", "PayableService/ReceiveInvoice", {"invoice": {**bill, "lines": lines, "total_minor": minor}})
        listed = self.owner.call("PayableService/ListInvoices", {"number_contains": number, "newest_first": True})["invoices"]
        expect(listed, f"{way} made no bill")
        return str(listed[0]["invoice"]["invoice_id"])

    def stored_bill(self, bill_id: str) -> Json:
        return dict(self.owner.call("PayableService/GetInvoice", {"invoice_id": bill_id})["invoice"])

    def bill(self, way: str, minor: int) -> bool:
        bill_id = self.enter_bill(way, minor)
        if way == "page":
            self.people["paul"].post("/journal/decide", {"kind": "bill", "id": bill_id, "do": "approve", "reason": "test"})
        else:
            self.send("gRPC" if way == "upload" else way, "paul", "finance", "PayableService/ReleaseInvoice", {"invoice_id": bill_id, "reason": "test"})
        return bool(self.stored_bill(bill_id)["state"] != "blocked")

    def open_bill(self, minor: int) -> str:
        bill_id = self.enter_bill("JSON", minor)
        self.owner.do("PayableService/ReleaseInvoice", invoice_id=bill_id, reason="test")
        return bill_id

    def payment(self, way: str, minor: int) -> bool:
        bill_id, name, paul = self.open_bill(minor), self.name("PAY"), self.people["paul"]
        payment = {"date": TODAY, "bank": "Main", "lines": [{"invoice_id": bill_id}]}
        if way == "page":
            page = paul.post("/payables/runs/new?entity=MAIN&currency=GBP", {"bill": f"{minor}:{bill_id}", "date": TODAY, "bank": "Main", "do": "save"} | PAYER)[1]
            name = re.findall(r"RUN-[\w-]+", page)[0]
            paul.refusal("PaymentRunService/ApprovePaymentRun", {"request_id": request_id(), "run_id": name})
            return not paul.refusal("PaymentFileService/DownloadPaymentFile", {"run_id": name, "format": "pain_v9"})
        expect(self.send(way, "paul", "finance", "PayableService/PreparePayment", {"payment": payment | {"payment_id": name}}), f"{name} is refused")
        self.send(way, "paul", "finance", "PayableService/ApprovePayment", {"payment_id": name})
        return bool(self.stored_bill(bill_id)["state"] == "paid")

    def refund(self, way: str, minor: int) -> bool:
        """For goods that the customer keeps."""
        order_id, price = self.name("KEPT"), self.quote(self.shop.item)["lines"][0]["price"]
        lines = [{"line": number, "stock_key": {"item": self.shop.item}, "quantity": 1, "price": price} for number in range(1, 5)]
        order = {"order_id": order_id, "channel": "web", "currency_code": "GBP", "payment_terms": "prepaid", "ship_to": {"country_code": "GB"}}
        self.owner.call("orders", {"order": order | {"lines": lines}})
        refunds = partial(self.owner.call, "RefundService/GetRefunds", {"order_id": order_id})

        def unshipped() -> bool:
            for site in self.shop.sites_of(order_id):
                self.shop.service(f"node-{site}", "ship", "--order", order_id, succeeds=None)
            return bool(sum(line["shipped"] for line in refunds()["lines"]) < len(lines))

        eventually(f"the shipment of {order_id}", unshipped)
        for line in range(1, minor // PRICE_MINOR + 1):
            if way == "page":
                self.people["ash"].post(f"/orders/{order_id}/do", {"do": "allow", "of": f"line-{line}", "units": 1, "amount": pounds(PRICE_MINOR)})
            else:
                request = {"refund_id": self.name("r"), "order_id": order_id, "line": line, "quantity": 1}
                self.send(way, "ash", "coordinator-1", "RefundService/RequestRefund", request)
        return bool(sum(one["amount"]["minor"] for one in refunds()["refunds"]) == minor)

    def write_off(self, way: str, units: int) -> bool:
        before, reports = self.shop.level()["on_hand"], len(self.exceptions("loss_reported"))
        if way == "till":
            self.cashier().step({"do": "breakage", "choice": "write-off", "item": f"{self.shop.item}|new||", "quantity": units})
        else:
            request = {"stock_key": {"item": self.shop.item}, "delta": -units, "reason": "loss", "reference": "test"}
            Certified(self.shop, self.name("picker"), "associate").attempt(self.node, "NodeService/AdjustStock", request)
        return bool(self.shop.level()["on_hand"] == before - units) and len(self.exceptions("loss_reported")) == reports

    def sale(self, way: str, paid_minor: int, load_minor: int = 0) -> bool:
        """Whether a shirt at this price, or else a gift card, is sold without an exception."""
        before, sold, card = len(self.exceptions("limit_exceeded")), self.shop.level()["sold_total"], f"60064917{next(self.numbers):08}"
        if way.startswith("till"):
            item = self.shop.item
            goods = {f"line.{item}": 1, f"off.{item}": PRICE_MINOR - paid_minor, f"shown.{item}": paid_minor, "why": "other"}
            load = {"load.0": load_minor, "kind.0": "gift_card", "card.0": card}
            payment = {"pay.1": paid_minor + load_minor, "kind.1": "card", "waits": "" if "claim" in way else "yes"}
            is_booked = self.cashier().step({"do": "sell"} | payment | (load if load_minor else goods))[0] == 200
        elif way == "upload":
            table = f"receipt,time,item,quantity,paid\n{self.name('R')},{TODAY} 00:00,{self.shop.item},1,{pounds(paid_minor)}\n"
            self.from_file("ash", self.node, ["counter", "import"], table, "--currency", "GBP", "--tax", "GB:20", "--time-zone", "UTC")
            is_booked = self.shop.level()["sold_total"] > sold
        else:
            line = {"stock_key": {"item": self.shop.item}, "quantity": 1, "price": {"sales_minor": paid_minor}}
            details = {"tenders": [{"kind": "card", "amount_minor": load_minor}], "gift_cards": [{"amount_minor": load_minor, "card": {"number": card}}]}
            sale = {"details": details} if load_minor else {"lines": [line], "tender": "card", "price_reason": "test"}
            request = {**sale, "sale_id": self.name("S"), "currency_code": "GBP", "sold_time_ms": int(time.time() * 1000)}
            is_booked = bool(self.certified["ash"].attempt(self.node, "CounterService/RecordSale", request))
        expect(is_booked or way == "till", f"a sale that has happened is not booked by {way}")
        raised = self.exceptions("limit_exceeded")[before:]
        if is_booked and load_minor:
            self.follow_card(card, load_minor, raised)
        return is_booked and not raised

    def follow_card(self, number: str, minor: int, raised: list[Json]) -> None:
        """The card can be spent once no exception is open, and its seller can't close one."""

        def available() -> int:
            return int(self.owner.call("GiftCardService/GetGiftCard", {"number": number})["available_minor"])

        eventually("the card at the desk", lambda: self.owner.refusal("GiftCardService/GetGiftCard", {"number": number}))
        for exception in raised:
            expect(available() == 0, f"a card beyond the limit has {available()} to spend")
            request = {"exception_id": exception["exception_id"], "resolution": "looked"}
            seller = Certified(self.shop, exception["exceeded_by"]["id"].upper(), "store-manager")
            expect(not seller.attempt(self.node, "ExceptionService/ResolveException", request), "the seller closes their own exception")
            self.certified["stef"].call(self.node, "ExceptionService/ResolveException", request)
        eventually("the card's amount", lambda: available() != minor)

    def drawer(self, way: str, short_minor: int) -> bool:
        """Whether a count with this shortage closes its drawer."""
        name, counted = self.name("till"), 10_000 - short_minor
        ash, amount = self.certified["ash"], {"currency_code": "GBP", "minor": 10_000}
        ash.call(self.node, "DrawerService/MoveCash", {"drawer": name, "amount": amount, "reason": "float"})
        if way == "till":
            expect(self.cashier().step({"do": "cash-count", "name": name, "line.100": counted // 100})[0] == 200, "the count is refused")
        else:
            ash.call(self.node, "DrawerService/CountDrawer", {"drawer": name, "counted": amount | {"minor": counted}})
        return not any(one["waits"] for one in ash.call(self.node, "DrawerService/ListDrawers", {})["drawers"] if one["drawer"] == name)


def every_way(staff: Staff) -> list[tuple[str, str, Attempt, int, int]]:
    """Threshold, way in, attempt, and a size within the threshold and beyond it. Ways that are left out can't make such a change."""
    office = ("page", "JSON", "gRPC")
    table: list[tuple[str, tuple[str, ...], Callable[[str, int], bool], int, int]] = [
        ("price", (*office, "upload"), staff.price, 15, 16),
        ("margin", office, staff.promotion, 100, 1790),
        ("discount on an order", office, staff.order_discount, 10, 20),
        ("purchase", (*office, "upload"), staff.purchase, 90, 100),
        ("bill", (*office, "upload"), staff.bill, 20_000, 20_001),
        # The clerk's three payments add up to the threshold.
        ("payment", office, staff.payment, 10_000, 30_001),
        ("refund", office, staff.refund, 3_600, 5_400),
        ("write-off", ("till", "gRPC"), staff.write_off, 3, 4),
        ("discount at the till", ("till", "till's claim", "gRPC", "upload"), staff.sale, 1_350, 1_340),
        ("gift cards", ("till", "till's claim", "gRPC"), lambda way, minor: staff.sale(way, 0, minor), 15_000, 15_001),
        ("drawer", ("till", "gRPC"), staff.drawer, 200, 300),
    ]
    return [(name, way, partial(attempt, way), within, beyond) for name, ways, attempt, within, beyond in table for way in ways]

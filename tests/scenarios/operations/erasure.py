"""Erases a customer who has used every feature, a guest, a released business's customer and a closed account, and searches every file for them.

    python3 -m tests.scenarios.operations.erasure --program target/debug/stockmesh

The business is the image of release 0.3.0. The search opens mails, a new backup, the desk's log of pages, and what the sites have encrypted. The
desk's encrypted rows are read through its pages and methods.
"""

import argparse
import csv
import email
import gzip
import hmac
import http.server
import io
import json
import os
import re
import shutil
import sqlite3
import struct
import tempfile
import threading
import time
import zipfile
from collections.abc import Iterator
from contextlib import closing, suppress
from datetime import date, timedelta
from pathlib import Path
from typing import Any

import cramjam
from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305
from cryptography.hazmat.primitives.hashes import SHA256, Hash
from cryptography.hazmat.primitives.kdf.argon2 import Argon2id

from tests.scenarios.operations.released_business import IMAGES, unpacked
from tests.support.checks import eventually, expect
from tests.support.floor_user import FloorUser
from tests.support.launcher import PASSPHRASE, Shop
from tests.support.page_user import PageUser

HOME = {"lines": ["77 Quillfeather Row"], "city": "Leeds", "postal_code": "LS1 1AA", "country_code": "GB"}
ERIN: dict[str, Any] = {"name": "Erin Zabriskie", "email": "ezab@forgotten.example", "phone": "+44 1632 960871", "address": HOME}
GUEST = ERIN | {"name": "Gus Vanterpool", "phone": "+44 1632 960872", "address": HOME | {"lines": ["9 Marrowbone Yard"]}}
# Any of these words gives its person away.
OF_ERIN, OF_GUEST = "zabriskie|ezab@|960871|quillfeather", "vanterpool|960872|marrowbone"
# Two customers of the image. The second has an invoice.
OF_AMARA, OF_DALES = r"amara.okafor|1632 960100", "dales outfitters"
# What an invoice keeps: whole fields, after their length or in quotes.
ON_INVOICE = re.compile(rb'[\x0e"]Erin Zabriskie(?![ \w])|[\x13"]77 Quillfeather Row')
ABOUT_ERIN = "Erin Zabriskie rang from 01632 960871"
# Its customer is not erased.
OTHERS_ORDER = "WEB-1002"
MOVEMENTS = "/stock/movements?item=TEE-NAVY-M"
VOIDED = "/receipts/receipt?site=york&id=till-1.9-0002.ABCD"
PAGES_WITH_WORDS = [MOVEMENTS, VOIDED, "/receipts/drawers", "/counts", "/journal"]
# Sent straight to the coordinator, so it enters the Raft log.
STRAIGHT = "Okafor, Amara rang"
# The text of a booking.
PETTY_CASH = 'Taxi for "Erin Zabriskie"'


def decrypted(backup: bytes) -> bytes:
    """The format is in deploy/src/backup/cipher.rs."""
    memory, passes, salt = struct.unpack(">II16s", backup[17:41])
    cipher = ChaCha20Poly1305(Argon2id(salt=salt, length=32, iterations=passes, lanes=1, memory_cost=memory).derive(PASSPHRASE.encode()))
    chunks = [backup[at : at + 65552] for at in range(65, len(backup), 65552)]
    return b"".join(cipher.decrypt(n.to_bytes(11) + bytes([n + 1 == len(chunks)]), chunk, None) for n, chunk in enumerate(chunks))


def parts(name: str, content: bytes) -> Iterator[tuple[str, bytes]]:
    yield name, content
    if content.startswith(b"stockmesh-sealed"):
        yield from parts(name, decrypted(content))
    elif content.startswith(b"\x1f\x8b"):
        yield from parts(name, gzip.decompress(content))
    elif content.startswith(b"PK\x03\x04"):
        archive = zipfile.ZipFile(io.BytesIO(content))
        yield from (part for inner in archive.namelist() for part in parts(f"{name}/{inner}", archive.read(inner)))
    elif name.endswith(".eml"):
        yield from ((name, body) for part in email.message_from_bytes(content).walk() if isinstance(body := part.get_payload(decode=True), bytes))


def at_site(file: Path) -> bytes:
    """The recipients, labels and notes of a site, decrypted as in node/src/copies/personal_key.rs."""
    key = Hash(SHA256())
    key.update(file.with_suffix(".personal-key").read_bytes())
    cipher = AESGCM(key.finalize())
    with closing(sqlite3.connect(f"file:{file}?mode=ro", uri=True)) as database:
        rows = database.execute("SELECT details FROM recipient UNION ALL SELECT label FROM label UNION ALL SELECT details FROM note").fetchall()
    return b"".join(cipher.decrypt(value[5:17], value[17:], None) for (value,) in rows if value)


def pages_in(file: Path, desk_key: bytes) -> bytes:
    """The writes in a file of the desk's log of pages, as in desk/kit/src/standby/rounds.rs."""
    salt = f"rounds {file.name.removesuffix('.partial')}".encode()
    cipher = AESGCM(hmac.digest(hmac.digest(desk_key, b"people", "sha256"), salt, "sha256"))
    content, at, writes = file.read_bytes(), 0, []
    # The last piece may be half written.
    while (end := at + 4 + int.from_bytes(content[at : at + 4], "little")) <= len(content):
        piece = cipher.decrypt(content[at + 4 : at + 16], content[at + 16 : end], str(at).encode())
        start = next(n for n in range(1, 6) if piece[n] < 128) + 1
        length = sum((byte & 127) << 7 * n for n, byte in enumerate(piece[1:start]))
        writes.append(bytes(cramjam.snappy.decompress_raw(piece[start : start + length])))
        at = end
    return b"".join(writes)


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


class Scene:
    def __init__(self, shop: Shop) -> None:
        self.shop, self.orders, self.customer = shop, ["WEB-1001", OTHERS_ORDER, "TRADE-1014"], ""
        self.owner = PageUser(shop.address.rstrip("/"))
        self.owner.submit("/sign-in", {"name": shop.name, "password": shop.password})
        sample = json.loads((shop.folder / "sample.json").read_text())
        badge = sample["badges"][1]
        self.floors = {one["site"]: FloorUser(one["url"].rstrip("/"), one["site"], badge["code"], badge["pin"]) for one in sample["floors"]}
        for floor in self.floors.values():
            floor.sign_in()

    def places(self, words: str) -> set[str]:
        """The files and answers that have one of the words, except on Erin's invoice. Earlier backups keep what they hold."""
        root = self.shop.folder
        contents = [(f"{file.name} decrypted", at_site(file)) for file in root.glob("data/*/*.recipients")]
        desk_key = bytes.fromhex((root / "data/desk/customers.key").read_text())
        for file in root.glob("restore-log/desk-pages/*.[br]*"):
            with suppress(FileNotFoundError):
                contents.append((f"desk-pages/{file.name}", pages_in(file, desk_key)))
        for file in [*root.parent.glob("*.*"), *root.rglob("*")]:
            with suppress(FileNotFoundError):
                if file.is_file() and not {"programs", "backups", "ballast"} & {*file.relative_to(root.parent).parts}:
                    contents += parts(str(file.relative_to(root.parent)), file.read_bytes())
        pages = ["/today?whose=all", "/customers", "/orders", "/returns", "/imports", "/bank", "/settings/audit", "/v1/events?page_size=1000"]
        pages += [*PAGES_WITH_WORDS, f"/prices/item?item={self.shop.item}"]
        pages += [page.format(order) for order in self.orders for page in ("/orders/{}", "/v1/orders/{}", "/v1/orders/{}/money", "/guests?order={}")]
        contents += [(page, self.owner.request(page)[1].encode()) for page in pages]
        contents = [(name, ON_INVOICE.sub(b"", content) if "finance" in name else content) for name, content in contents]
        return {name for name, content in contents if re.search(words.encode(), content.lower())}

    def order(self, order_id: str, customer: dict[str, Any], note: str = "", **terms: object) -> int:
        """Returns the total."""
        basket = {"channel": "web", "currency_code": "GBP"}
        quote = self.owner.call("prices/quote", basket | {"lines": [{"item": self.shop.item, "quantity": 3}]})
        line = {"line": 1, "stock_key": {"item": self.shop.item}, "quantity": 3, "price": quote["lines"][0]["price"]}
        order = {"order_id": order_id, "payment_terms": "prepaid", "ship_to": {"country_code": "GB", "postal_code": "LS1 1AA"}, "lines": [line]}
        self.customer = self.owner.call("orders", {"order": basket | order | terms, "customer": customer, "review_note": note})["customer_id"]
        self.orders.append(order_id)
        self.owner.wait_for(re.escape(note or order_id), f"/orders/{order_id}")
        return int(quote["total_minor"])

    def pay(self, order_id: str, minor: int) -> None:
        amount = {"currency_code": "GBP", "minor": minor}
        self.owner.call(f"orders/{order_id}/payments", {"payment_id": f"{order_id}-card", "kind": "card", "method": "visa", "amount": amount})

    def ship(self, order_id: str) -> None:
        eventually(f"a site for {order_id}", lambda: not self.shop.sites_of(order_id))
        floor = self.floors[self.shop.sites_of(order_id)[0]]
        job = floor.job(f"/pack?order={order_id}")
        floor.step(job["finish"] | {f"line.{line['id']}": line["quantity"] for line in job["lines"]})
        self.wait_until_left(order_id)

    def wait_until_left(self, order_id: str) -> None:
        eventually(f"the goods of {order_id}", lambda: (story := json.loads(self.owner.request(f"/v1/orders/{order_id}")[1]))["lines"][0]["left"] < 3 and story)

    def cancel(self, order_id: str) -> None:
        self.owner.call(f"orders/{order_id}/cancel", {})
        self.owner.wait_for("Cancelled", f"/orders/{order_id}")

    def erase(self, customer: str) -> None:
        address = f"/customers/{customer}/erase"
        self.owner.wait_for("can.{1,6}t be undone", address)
        self.owner.press("Erase customer")

    def subscribe(self) -> None:
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.owner.call("webhooks", {"webhook_id": "all", "url": f"http://127.0.0.1:{server.server_port}/"})

    def order_by_api(self) -> None:
        self.pay("E-1", self.order("E-1", ERIN, "Ask Ms Zabriskie first"))
        held = self.owner.call("OrderHoldService/HoldOrder", {"order_id": "E-1", "reason": "fraud", "note": ABOUT_ERIN})
        expect(ABOUT_ERIN in json.dumps(held), f"the answer lacks the note: {held}")
        self.owner.wait_for(ABOUT_ERIN, "/orders/E-1")
        for order_id in ("E-1", OTHERS_ORDER):
            self.owner.call("OrderListService/AddOrderNote", {"order_id": order_id, "text": ABOUT_ERIN})
        for reason in ("fraud", "review"):
            self.owner.call("OrderHoldService/LiftHold", {"order_id": "E-1", "reason": reason})
        self.ship("E-1")

    def return_and_exchange(self) -> None:
        floor, address = self.floors["york"], "/return?sale=E-1"
        eventually("the store knows the order", lambda: not (floor.data(address, "terms").get("returnable") or {}).get("lines"))
        page = floor.data(address, "terms")["returnable"]
        floor.step(dict(page["step"]) | {"reason": "changed-mind", f"line.{page['lines'][0]['id']}": 1})
        self.owner.call("orders/E-1/refunds", {"refund_id": "E-1-R", "line": 1, "quantity": 1, "amount_minor": 100})
        exchange = self.owner.call("orders/E-1/exchanges", {"line": 1, "quantity": 1, "item": "TEE-NAVY-S", "time": "at-once"})
        self.orders.append(exchange["new_order_id"])
        self.owner.wait_for("Cancel items", f"/orders/{self.orders[-1]}")
        self.cancel(self.orders[-1])

    def order_by_phone(self) -> None:
        owner = self.owner
        owner.send("/new-order", "Show", {"q": ERIN["name"]})
        owner.press(ERIN["name"])
        owner.press("Find", {"find": self.shop.item, "payment": "By payment link"})
        owner.press("Add ")
        number = re.findall(r"TEL-\d+", owner.press("Place order"))[0]
        self.orders.append(number)
        owner.wait_for("Hold order", f"/orders/{number}")
        owner.press("Review", {"note": "Ms Zabriskie moves house"}, near="Hold order")
        owner.press("Hold order")
        owner.wait_for("Ms Zabriskie moves house", f"/orders/{number}")
        owner.call("PaymentService/WaivePayment", {"payment_id": "E-W", "order_id": number, "amount_minor": 100, "reason": "Ms Zabriskie is ill"})
        self.cancel(number)

    def collect(self) -> None:
        self.pay("E-2", self.order("E-2", ERIN, delivery={"pickup_node": "york"}))
        floor = self.floors["york"]
        line = floor.job("/pick?order=E-2")["lines"][0]
        floor.step({"do": "pick", "allocation": line["parts"][0]["allocation"], "quantity": 3, "bin": line.get("place", "")})
        floor.step({"do": "set-aside", "order": "E-2", "code": "246810"})
        pickup = re.findall(r'name="pickup" value="([^"]+)"', floor.request("/pickup?order=E-2")[1])[0]
        floor.step({"do": "hand-over", "pickup": pickup, "identity": "yes"})
        self.wait_until_left("E-2")

    def buy_at_the_till(self) -> None:
        floor, sale = self.floors["york"], "till-1.9-0001.ABCD"
        basket = {"sale": sale, f"line.{self.shop.item}": 1, "customer": self.customer}
        due = sum(line["paid"] for line in floor.ask("/till/quote", basket)["lines"])
        card = {"load.1": 2000, "kind.1": "gift_card", "card.1": "4929000011112222"}
        floor.step({"do": "sell", **basket, **card, "pay.0": due + 2000, "kind.0": "card"})
        expect((said := floor.ask("/receipt/mail", {"sale": sale, "address": ERIN["email"]})).get("ok"), f"the receipt: {said}")

    def at_york(self, method: str, **request: object) -> Any:
        return json.loads(self.shop.service("node-york", "call", method, "--output", "json", "--json", json.dumps({"node": "york", **request})))

    def type_at_the_till(self) -> None:
        """Words on her own sales need not have her whole name."""
        floor, item = self.floors["york"], self.shop.item
        for sale, more in (("till-1.9-0002.ABCD", {}), ("till-1.9-0003.ABCD", {f"off.{item}": 100, "why": "Ms Zabriskie found a stain"})):
            basket = {"sale": sale, f"line.{item}": 1, "customer": self.customer, **more}
            due = sum(line["paid"] for line in floor.ask("/till/quote", basket)["lines"])
            floor.step({"do": "sell", **basket, "pay.0": due, "kind.0": "card"})
        floor.step({"do": "void", "of": "till-1.9-0002.ABCD", "why": "Ms Zabriskie has no time"})
        self.owner.wait_for(r"Reason for the void\|Ms Zabriskie has no time", VOIDED)
        self.owner.wait_for(r"Voided by\|[^|]+\|Time of the void\|[^|]*\d", VOIDED)
        self.owner.wait_for(r"Voided by\|Time of the void", "/receipts?view=voided")
        floor.step({"do": "cash-open", "name": "till-1", "amount": "80.00"})
        floor.step({"do": "cash-move", "name": "till-1", "out": "yes", "reason": "other", "amount": "4.00", "note": PETTY_CASH})
        cash = {"pay.0": 0, "kind.0": "cash", "why": "Ms Zabriskie lost her card"}
        floor.step({"do": "return", "of": "till-1.9-0003.ABCD", "line.0": 1, "reason": "changed-mind", **cash})
        # The site keeps a refused step.
        expect(not floor.send({"do": "void", "of": "none", "why": ABOUT_ERIN}, 1)[0]["ok"], "an unknown sale is voided")
        self.owner.wait_for(PETTY_CASH, "/journal")
        self.owner.wait_for(rf"Other\|{PETTY_CASH}", "/receipts/drawers")
        expect(not (found := [one for one in self.places("taxi for") if "finance" in one]), f"the books have the words: {found}")
        expect(all(PETTY_CASH in text for text in self.exported_cash_notes()), "an export lacks the note")
        eventually("the changed price", lambda: "found a stain" not in self.shop.service("desk", "call", "PriceService/ListPriceOverrides"))

    def exported_cash_notes(self) -> list[str]:
        """The text of the petty cash's booking in the desk's export, finance's, and the file for an accountant."""

        def booking(table: str) -> dict[str, str]:
            rows = [row for row in csv.DictReader(io.StringIO(table)) if re.search(r"Taxi|\[erased]|desk-note", str(row.values()))]
            expect(rows, f"no booking of petty cash in {table[-2000:]}")
            return {name.lower(): value for name, value in rows[0].items()}

        self.owner.load("/journal?export=csv")
        with tempfile.TemporaryDirectory() as folder:
            file, accounts = Path(folder, "export.csv"), Path(folder, "accounts.csv")
            self.shop.service("finance", "export", "--format", "csv", "--out", str(file))
            entry = booking(file.read_text())
            accounts.write_text("account,code\nAssets,1000\nLiabilities,2000\nEquity,3000\nIncome,4000\nExpenses,5000\n")
            month = ("--entity", entry["entity"], "--period", entry["posting_date"][:7], "--currency", "GBP")
            self.shop.service("finance", "accountant", "xero", *month, "--accounts", str(accounts), "--out", str(file))
            return [row["description"] for row in (booking(self.owner.file.decode()), entry, booking(file.read_text()))]

    def decide_for_the_site(self) -> None:
        count = {"scope": {"stock_keys": [{"item": "TEE-NAVY-L"}]}, "reference": "Erin Zabriskie says one is missing"}
        now = f"{time.time_ns() // 10**6:012x}"
        self.owner.call("DecisionService/Decide", {"node": "york", "decision_id": f"{now[:8]}-{now[8:]}-7000-8000-{1:012}", "decision": {"count_request": count}})
        eventually("the count on the floor", lambda: "says one is missing" not in self.floors["york"].request("/")[1])
        self.owner.wait_for("says one is missing", "/counts")
        self.at_york("NodeService/AdjustStock", stock_key={"item": self.shop.item}, delta=1, reason="found", reference=ABOUT_ERIN)
        self.owner.wait_for(ABOUT_ERIN, MOVEMENTS)
        self.owner.load(f"{MOVEMENTS}&export=csv")
        expect(ABOUT_ERIN.encode() in self.owner.file, "the export lacks the words")
        expect(ABOUT_ERIN in json.dumps(self.at_york("StockService/ListMovements", item=self.shop.item, page_size=1000)), "the site's answer lacks the note")
        # The site raises an exception for the damaged unit, and the coordinator one for the unknown transfer.
        line = {"line": 1, "stock_key": {"item": self.shop.item}, "quantity": 1, "damaged": 1}
        self.at_york("TransferService/ReceiveTransfer", transfer_id="T-99", source_node=min(self.floors.keys() - {"york"}), lines=[line])
        raised = self.at_york("ExceptionService/ListExceptions")["exceptions"]
        self.at_york("ExceptionService/ResolveException", exception_id=raised[-1]["raised"]["exception_id"], resolution=ABOUT_ERIN)

    def reopen_exception(self) -> None:
        """The exception belongs to no order."""

        def call(method: str, **request: object) -> Any:
            return self.owner.call(f"ExceptionService/{method}", request)

        def raised() -> list[int]:
            return [one["exception_number"] for one in call("ListExceptions")["exceptions"] if "never sent there" in one["description"]]

        eventually("the coordinator's exception", lambda: not raised())
        number = raised()[0]
        call("ResolveException", exception_number=number, resolution=ABOUT_ERIN)
        again = call("ReopenException", exception_number=number, reason=ABOUT_ERIN)["exception"]
        expect(ABOUT_ERIN in again["description"], f"the answer lacks the reason: {again}")
        straight = json.dumps({"exception_number": again["exception_number"], "resolution": STRAIGHT})
        self.shop.service("coordinator-1", "call", "ExceptionService/ResolveException", "--json", straight)
        # As `stockmesh upgrade` does. Below this level the coordinator erases nothing.
        self.shop.service("coordinator-1", "call", "MemberService/RaiseFeatureLevel", "--json", '{"level": 7}')

    def get_invoice(self) -> None:
        details = {"name": ERIN["name"], "street": "77 Quillfeather Row", "city": "Leeds", "postal_code": "LS1 1AA", "country_code": "GB"}
        self.owner.call("BillingService/SetCustomerDetails", {"customer": self.customer, "details": details})
        body = json.dumps({"sale_id": "E-2", "customer": self.customer}).encode()
        address = "/v1/BillingService/IssueInvoice"
        eventually("finance knows the order", lambda: (said := self.owner.request(address, body, "application/json"))[0] != 200 and said)
        eventually("the invoice", lambda: not self.invoiced())

    def invoiced(self) -> list[str]:
        """The names on the documents of Erin's order."""
        bills = self.owner.call("BillingService/ListBills", {"order_id": "E-2"})["bills"]
        found = (self.owner.call("BillingService/GetBill", {"entity": bill["entity"], "number": bill["number"]}) for bill in bills)
        return [bill["customer_details"]["name"] for bill in found]

    def pay_by_bank(self) -> None:
        table = f"Date,Description,Amount,Balance\n{date.today() - timedelta(1)},ERIN ZABRISKIE THANKS,5.00,5.00\n"
        self.owner.file_name = "erin-zabriskie.csv"
        self.owner.send("/imports?kind=statements&bank=Second", "Preview", {"file": table.encode()})
        self.owner.wait_for("Update preview")
        self.owner.press("Import ")
        self.owner.wait_for(r"Import finished|\d+ \w+ imported\.")
        self.owner.wait_for("erin-zabriskie", "/imports")
        entity = self.owner.call("BillingService/ListBills", {"order_id": "E-2"})["bills"][0]["entity"]
        self.owner.call("BankService/SetBankRule", {"rule": {"entity": entity, "rule": {"text": "ERIN ZABRISKIE", "account": "Expenses:Rent"}}})

    def erase_guest(self) -> None:
        self.pay("G-1", self.order("G-1", GUEST, "Gus Vanterpool is new"))
        expect("open orders" in (said := self.owner.request("/v1/CustomerListService/EraseGuest", b'{"order_id":"G-1"}', "application/json")[1]), said)
        self.owner.call("OrderHoldService/LiftHold", {"order_id": "G-1", "reason": "review"})
        self.ship("G-1")
        details = {"name": GUEST["name"], "country_code": "GB"}
        self.owner.call("BillingService/SetCustomerDetails", {"customer": "order:G-1", "details": details})
        eventually("the guest at a site", lambda: not any("decrypted" in place for place in self.places(OF_GUEST)))
        self.owner.open("/search?q=vanterp")
        guest = self.owner.call("CustomerListService/DownloadCustomer", {"guest_order_id": "G-1"})["json"]
        expect(GUEST["phone"] in guest and ERIN["name"] not in guest, f"the guest's download is {guest}")
        self.owner.press("Erase guest")
        eventually("the erased guest", lambda: self.places(OF_GUEST))

    def change_price(self) -> None:
        price = {"item": self.shop.item, "currency_code": "GBP", "taxes_inside": True, "steps": [{"from_quantity": 1, "each_minor": 1234}]}
        self.owner.call("PriceService/ChangePrices", {"reason": "promised to Erin Zabriskie", "prices": [price]})
        self.owner.wait_for("promised to Erin Zabriskie", f"/prices/item?item={self.shop.item}")

    def download(self) -> None:
        file = self.owner.call("CustomerListService/DownloadCustomer", {"customer_id": self.customer})["json"]
        expect(all(words in file for words in (ERIN["phone"], ABOUT_ERIN, "is ill", "till-1.9-0001")), f"the download lacks a part: {file}")

    def hold_at_the_coordinator(self) -> None:
        """The note enters the Raft log, and the feeds to finance and the desk, which reach their files with the scrub at the latest."""
        self.order("N-1", {"name": "Noor Haddad", "email": "noor@kept.example", "address": HOME | {"lines": ["3 Kept Street"]}}, "Ask first")
        hold = json.dumps({"order_id": "N-1", "reason": "fraud", "note": "Paid with the card of Erin Zabriskie"})
        self.shop.service("coordinator-1", "call", "OrderHoldService/HoldOrder", "--json", hold)
        self.order("E-3", ERIN, "Ask first")
        hold = json.dumps({"order_id": "E-3", "reason": "fraud", "note": "Erin Zabriskie disowns it"})
        self.shop.service("coordinator-1", "call", "OrderHoldService/HoldOrder", "--json", hold)

        def lacking() -> list[str]:
            found = self.places("zabriskie disowns")
            return [place for place in (".raftlog", "books.sqlite", "desk.sqlite") if not any(place in one for one in found)]

        eventually("the hold's note", lacking)
        self.cancel("E-3")

    def erase_customers(self) -> None:
        backup = self.shop.folder.parent / "new.backup"
        self.shop.run("backup", str(backup), "--encrypt")
        found = self.places(OF_ERIN)
        for place in ("desk/desk.sqlite", "books.sqlite", "recipients decrypted", "mails/", "restore-log/finance", "new.backup/", "/orders/E-1", "desk-pages/"):
            expect(any(place in one for one in found), f"before the erasure, the search misses {place}: {found}")
        expect(not any("coordinator" in one or "/node-" in one for one in found), f"the customer is beyond erasure or plain at a site: {found}")
        expect(any("decrypted" in one for one in self.places(OF_AMARA)), "no site has the released customer")
        backup.unlink()
        self.hold_at_the_coordinator()
        amara = self.owner.call("CustomerService/FindCustomers", {"query": "amara.okafor@example.com"})["customers"][0]["customer_id"]
        for order_id in re.findall(r'href="/orders/(WEB-\d+)"', self.owner.request(f"/customers/{amara}/erase")[1]):
            self.cancel(order_id)
        for customer in (self.customer, amara, "dales-outfitters"):
            self.erase(customer)
        everybody = f"{OF_ERIN}|{OF_GUEST}|{OF_AMARA}"
        eventually("the erased customers", lambda: self.places(everybody), seconds=180)
        expect("[erased]" in self.owner.open(f"/orders/{OTHERS_ORDER}"), "the note on another customer's order is gone")
        # Refused unless the hold has outlasted its note.
        self.owner.call("OrderHoldService/LiftHold", {"order_id": "N-1", "reason": "fraud"})
        eventually("the coordinator's own words", lambda: self.places(STRAIGHT.lower()), seconds=180)
        expect(all("[erased]" in text for text in self.exported_cash_notes()), "an export keeps the cash note")
        eventually("the copy of the log of pages", self.pages_only_in_the_copy)
        self.shop.run("backup", str(backup), "--encrypt")
        expect(not (found := self.places(f"{everybody}|{STRAIGHT.lower()}")), f"the new backup has erased customers: {found}")
        expect(self.invoiced() == [ERIN["name"]], f"the invoice names {self.invoiced()}")
        billing = self.owner.call("BillingService/GetCustomerDetails", {"customer": self.customer})
        expect(ERIN["name"] not in json.dumps(billing), f"the billing details stay: {billing}")
        found = self.places(OF_DALES)
        expect(found and all("finance" in one for one in found), f"a customer with an invoice is not only in the books: {found}")

    def pages_only_in_the_copy(self) -> set[str]:
        """The copy of a file is its beginning, so a copy with no other files has no other words."""
        copied = {one.parent.name for one in self.shop.folder.parent.glob("backups/**/desk-pages/*/*")}
        expect(copied, "the log of pages has no copy")
        return copied - {one.name for one in self.shop.folder.glob("restore-log/desk-pages/*")}

    def erase_account(self) -> None:
        self.owner.send("/settings/people/account?name=alex", "Close account")
        self.owner.press("Erase account")
        alex = next(one for one in self.owner.call("PeopleService/ListPeople", {})["accounts"] if one["name"] == "alex")
        expect(not (alex["roles"] or alex["has_badge"] or alex["has_password"]), f"the erased account is {alex}")


STEPS = (
    *(Scene.subscribe, Scene.order_by_api, Scene.return_and_exchange, Scene.order_by_phone, Scene.collect, Scene.buy_at_the_till),
    *(Scene.type_at_the_till, Scene.decide_for_the_site, Scene.reopen_exception, Scene.get_invoice),
    *(Scene.pay_by_bank, Scene.erase_guest, Scene.change_price, Scene.download, Scene.erase_customers, Scene.erase_account),
)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    os.umask(0o077)
    work = Path(tempfile.mkdtemp(prefix="stockmesh-erasure-"))
    print(f"After a failure, folders and logs stay in {work}", flush=True)
    shop = unpacked(parser.parse_args().program.resolve(), IMAGES / "e82e0154", work / "shop")
    # The stage `released` may have the image's own ports.
    for file in (shop.folder / "business.json", shop.folder / "sample.json"):
        file.write_text(re.sub(r"\b301(?=[12]\d\b)", "302", file.read_text()))
    (shop.folder / "settings/desk.toml").write_text('[webhooks]\nprivate_hosts = ["127.0.0.1"]\n')
    # Only a folder that is named gets a copy of the restore log.
    (work / "backups").mkdir()
    (shop.folder / "settings/backup.toml").write_text(f'folder = "{work / "backups"}"\n')
    with shop.up():
        scene = Scene(shop)
        for step in STEPS:
            step(scene)
            print(f"ok: {step.__name__.replace('_', ' ')}", flush=True)
    shutil.rmtree(work)


if __name__ == "__main__":
    main()

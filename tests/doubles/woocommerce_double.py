"""A double of WooCommerce with our plugin. Its answers are recorded ones with other values: see woocommerce/README.md.

It calculates no price or tax. It sells only the baskets that a real shop has priced.
"""

import base64
import contextlib
import copy
import hmac
import itertools
import json
import re
import secrets
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from datetime import UTC, datetime
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit
from zoneinfo import ZoneInfo

RECORDED = json.loads((Path(__file__).parent / "woocommerce/recorded.json").read_text())
BASKETS = Path(__file__).parent / "woocommerce/baskets.json"
KEY, READ_ONLY_KEY = ("ck_write", "cs_write"), ("ck_read", "cs_read")
RESERVATION = "_stockmesh_reservation"
# An order in these states has lowered the stock.
SOLD = ("processing", "on-hold", "completed", "refunded", "trash")

Json = dict[str, Any]
Headers = dict[str, str]
Answer = tuple[int, Headers, bytes]


def send(verb: str, url: str, body: bytes, headers: Headers) -> Answer:
    """Status 0: no answer."""
    try:
        answer = urllib.request.urlopen(urllib.request.Request(url, body or None, headers, method=verb), timeout=120)
    except urllib.error.HTTPError as error:
        answer = error
    except OSError:
        return 0, {}, b"null"
    with answer:
        return answer.status, {name.lower(): value for name, value in answer.headers.items()}, answer.read()


def serve(handle: Callable[[str, str, bytes, Headers], Answer]) -> str:
    """Returns the address of a new server. It hangs up instead of answering with status 0."""
    class Handler(BaseHTTPRequestHandler):
        def answer(self) -> None:
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            status, headers, body = handle(self.command, self.path, body, {name.lower(): value for name, value in self.headers.items()})
            if status:
                with contextlib.suppress(ConnectionError):
                    self.send_response_only(status)
                    for name, value in (headers | {"content-type": "application/json", "content-length": str(len(body))}).items():
                        self.send_header(name, value)
                    self.end_headers()
                    self.wfile.write(body)

        do_GET = do_POST = do_PUT = do_DELETE = answer

    ThreadingHTTPServer.request_queue_size = 128
    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"


def basic(key: tuple[str, str]) -> str:
    return "Basic " + base64.b64encode(":".join(key).encode()).decode()


def post_signed(url: str, fields: Json, secret: str, headers: Headers | None = None) -> int:
    body = json.dumps(fields).encode()
    signature = base64.b64encode(hmac.digest(secret.encode(), body, "sha256")).decode()
    return send("POST", url, body, {"content-type": "application/json", "x-wc-webhook-signature": signature} | (headers or {}))[0]


def basket(lines: list[tuple[Json, int]], has_coupon: bool, fee: str, method: str, includes_tax: bool) -> str:
    """Names everything that decides an order's amounts."""
    goods = [f"{quantity} x {product['regular_price']} {product['tax_class']}".strip() for product, quantity in lines]
    return ", ".join(filter(None, [*goods, "coupon" * has_coupon, fee and f"fee {fee}", method, "gross" if includes_tax else "net"]))


def meta(record: Json) -> Json:
    return {entry["key"]: entry["value"] for entry in record["meta_data"]}


class Refused(Exception):
    def __init__(self, status: int, error: str | Json) -> None:
        self.status, self.error = status, RECORDED[error] if isinstance(error, str) else error


class Double:
    def __init__(self) -> None:
        self.lock, self.ids, self.zone = threading.RLock(), itertools.count(10), ZoneInfo("UTC")
        self.recorded, self.baskets = copy.deepcopy(RECORDED), json.loads(BASKETS.read_text())
        self.tables: dict[str, dict[int, Json]] = {name: {} for name in ("product", "order", "refund", "note", "webhook", "coupon")}
        self.products, self.orders = self.tables["product"], self.tables["order"]
        self.carts: dict[str, Json] = {}
        self.plugin = {"url": "", "secret": ""}
        self.reported: set[int] = set()
        self.events: list[tuple[str, int]] = []
        self.url = serve(self.handle)

    def handle(self, verb: str, target: str, body: bytes, headers: Headers) -> Answer:
        address, sent = urlsplit(target), dict[str, str]()
        path, query, fields = address.path.removeprefix("/wp-json/"), dict(parse_qsl(address.query)), json.loads(body or "{}")
        try:
            if path.startswith("wc/store/v1/"):
                sent["cart-token"] = headers.get("cart-token") or secrets.token_hex()
                answer = self.store(path.removeprefix("wc/store/v1/"), self.carts.setdefault(sent["cart-token"], {"lines": []}), fields)
            elif headers.get("authorization", "") not in map(basic, (KEY, READ_ONLY_KEY)):
                raise Refused(401, "bad key")
            elif verb != "GET" and headers["authorization"] != basic(KEY):
                raise Refused(401, "read only key")
            elif path == "wc-stockmesh/v1/connection":
                answer = self.connection(fields)
            else:
                with self.lock:
                    answer = copy.deepcopy(self.api(verb, path.removeprefix("wc/v3/"), query, fields, sent))
            status = 200
        except Refused as refusal:
            status, answer = refusal.status, refusal.error
        self.deliver()
        return status, sent, json.dumps(answer).encode()

    def api(self, verb: str, path: str, query: Headers, fields: Json, sent: Headers) -> Any:
        if path in self.recorded and verb == "GET":
            return self.recorded[path]
        if path == "settings/tax/woocommerce_prices_include_tax":
            return self.recorded["settings/tax"][0].update(fields)
        if path == "wc-test-shop/v1/control":
            self.zone = ZoneInfo(fields.get("time_zone", self.zone.key))
            return self.reported.update(fields.get("report", []))
        if path == "wc-analytics/reports/revenue/stats":
            rows = [row for order in self.orders.values() for row in (order, *order["refunds"]) if row["id"] in self.reported]
            return {"totals": {name: float(sum(Decimal(row[part]) for row in rows)) for name, part in (("total_sales", "total"), ("taxes", "total_tax"))}}
        route = re.fullmatch(r"(?:\w+/(\d+)/)?(product|variation|order|refund|note|webhook|coupon)s(?:/(\d+|batch))?", path)
        if not route:
            raise Refused(404, "no route")
        parent, kind, last = int(route[1] or 0), route[2], route[3]
        table = self.tables.get(kind, self.products)
        missing = Refused(404, "unknown product" if table is self.products else "unknown order")
        if parent and parent not in (self.products if table is self.products else self.orders):
            raise missing
        if last == "batch":
            if sum(map(len, fields.values())) > 100:
                raise Refused(413, "batch too large")
            return {action: [self.in_batch(path.removesuffix("/batch"), action, entry) for entry in entries] for action, entries in fields.items()} or []
        if not last:
            return self.listed(kind, table, parent, query, sent) if verb == "GET" else self.create(kind, parent, fields)
        if not (record := table.get(int(last))) or verb != "GET" and record["parent_id"] != parent:
            raise missing
        if verb == "DELETE" and "force" in query:
            self.events.append((f"{kind}.deleted", record["id"]))
            return table.pop(record["id"])
        return self.shown(record if verb == "GET" else self.update(kind, record, {"status": "trash"} if verb == "DELETE" else fields), query)

    def in_batch(self, path: str, action: str, entry: Any) -> Any:
        try:
            if action == "delete":
                return self.api("DELETE", f"{path}/{entry}", {"force": "true"}, {}, {})
            return self.api(*(("PUT", f"{path}/{entry['id']}") if action == "update" else ("POST", path)), {}, entry, {})
        except Refused as refusal:
            return {"id": entry.get("id", 0), "error": refusal.error}

    def listed(self, kind: str, table: dict[int, Json], parent: int, query: Headers, sent: Headers) -> list[Json]:
        rows = [row for row in table.values() if row["parent_id"] == parent or "sku" in query]
        for name, field in (("include", "id"), ("sku", "sku"), ("slug", "slug"), ("status", "status")):
            if query.get(name, "any") not in ("any", "all"):
                rows = [row for row in rows if str(row[field]) in query[name].split(",")]
            elif name == "status":
                rows = [row for row in rows if row.get("status") != "trash"]
        for name, field in (("modified_after", "date_modified"), ("after", "date_created")):
            if name in query:
                # WordPress turns a time with a zone into shop time, even if it then compares it with UTC.
                moment = datetime.fromisoformat(query[name])
                digits = f"{moment.astimezone(self.zone) if moment.tzinfo else moment:%FT%T}"
                rows = [row for row in rows if row[field + "_gmt" * ("dates_are_gmt" in query)] > digits]
        by = "date_modified_gmt" if query.get("orderby") == "modified" else "id"
        rows.sort(key=lambda row: (row[by], row["id"]), reverse=query.get("order") != "asc")
        size = len(rows) + 1 if kind == "note" else int(query.get("per_page", 10))
        if size > 100:
            raise Refused(400, {"code": "rest_invalid_param", "message": "Invalid parameter(s): per_page"})
        first = int(query.get("offset", 0)) or (int(query.get("page", 1)) - 1) * size
        sent |= {"x-wp-total": str(len(rows)), "x-wp-totalpages": str(-(-len(rows) // size))}
        return [self.shown(row, query) for row in rows[first:first + size]]

    def shown(self, record: Json, query: Headers) -> Json:
        if record.get("type") == "variation" and not record["manage_stock"] and (parent := self.products[record["parent_id"]])["manage_stock"]:
            record = record | {"manage_stock": "parent", "stock_quantity": parent["stock_quantity"]}
        names = [name.partition(".")[0] for name in query.get("_fields", "").split(",") if name]
        return {name: value for name, value in record.items() if name in (names or record)}

    def now(self, name: str) -> Json:
        return {name: f"{datetime.now(self.zone):%FT%T}", f"{name}_gmt": f"{datetime.now(UTC):%FT%T}"}

    def create(self, kind: str, parent: int, fields: Json) -> Json:
        record: Json = copy.deepcopy(RECORDED.get(kind, {})) | {"id": next(self.ids), "parent_id": parent, "meta_data": []} | self.now("date_created")
        if kind in ("product", "variation"):
            record |= dict.fromkeys(("sku", "slug", "regular_price", "weight", "global_unique_id"), "") | {"manage_stock": False, "stock_quantity": None}
        if kind == "refund":
            fields = self.refund(self.orders[parent], record["id"], fields)
        self.update(kind, record, fields, "created")
        self.tables.get(kind, self.products)[record["id"]] = record
        if kind == "variation":
            self.products[parent]["variations"].append(record["id"])
        return record

    def update(self, kind: str, record: Json, fields: Json, event: str = "updated") -> Json:
        if fields.get("sku") and any(one["sku"] == fields["sku"] and one is not record for one in self.products.values()):
            raise Refused(400, "duplicate sku")
        was_sold = event == "updated" and record.get("status") in SOLD
        if kind == "order" and event == "updated" and "shipping_lines" in fields:
            fields["shipping_lines"][0] = record["shipping_lines"][0] | fields["shipping_lines"][0]
        entries = meta(record) | meta({"meta_data": []} | fields)
        record |= fields | self.now("date_modified") | {"meta_data": [{"id": 1, "key": key, "value": value} for key, value in entries.items()]}
        if "regular_price" in record:
            record["price"] = record["regular_price"]
            record["tax_class"] = record["tax_class"].removeprefix("standard")
            if delta := record.pop("inventory_delta", 0):
                record["stock_quantity"] = (record["stock_quantity"] or 0) + delta
        if kind == "order":
            if not record["date_paid"] and record["status"] in ("completed", "processing" * (record["payment_method"] != "cod")):
                record |= self.now("date_paid")
            if change := was_sold - (record["status"] in SOLD):
                for line in record["line_items"]:
                    self.restock(line, change * line["quantity"])
        self.events.append((f"{kind.replace('variation', 'product')}.{'deleted' if record.get('status') == 'trash' else event}", record["id"]))
        return record

    def restock(self, line: Json, units: int) -> None:
        if (product := self.products[line["variation_id"] or line["product_id"]])["manage_stock"]:
            self.update("product", product, {"inventory_delta": units})

    def refund(self, order: Json, number: int, fields: Json) -> Json:
        amount, left = Decimal(fields["amount"]), sum(Decimal(row["total"]) for row in (order, *order["refunds"]))
        if not 0 <= amount <= left:
            raise Refused(500, "refund too much")
        if fields.get("api_refund", True) and (order["payment_method"] != "test_card" or not amount):
            raise Refused(500, "refund gateway")
        made: Json = {"line_items": [], "shipping_lines": [], "fee_lines": []}
        for wanted in fields.get("line_items", []):
            part, line = next((part, line) for part in made for line in order[part] if line["id"] == int(wanted["id"]))
            net, units = Decimal(str(wanted.get("refund_total", 0))), wanted.get("quantity", 0)
            taxes = [{"id": tax["id"], "total": f"{-Decimal(str(tax['refund_total'])):.6f}"} for tax in wanted.get("refund_tax", [])]
            amounts = {"total": f"{-net:.6f}", "total_tax": f"{sum(Decimal(tax['total']) for tax in taxes):.6f}", "taxes": taxes}
            names = {"id": next(self.ids), "meta_data": [{"key": "_refunded_item_id", "value": str(line["id"])}]}
            made[part].append(line | amounts | names | {"quantity": -units})
            if units and fields.get("api_restock", True):
                self.restock(line, units)
                line["meta_data"] = [{"key": "_restock_refunded_items", "value": str(units)}]
        tax = sum(Decimal(line["total_tax"]) for lines in made.values() for line in lines)
        order["refunds"].insert(0, {"id": number, "reason": fields.get("reason", ""), "total": f"-{amount:.6f}", "total_tax": f"{tax:.6f}"})
        self.update("order", order, {"status": "refunded"} if amount == left else {})
        return fields | made | {"amount": f"{amount:.6f}", "refunded_payment": fields.get("api_refund", True)}

    def store(self, path: str, cart: Json, fields: Json) -> Json:
        if path == "cart/add-item":
            cart["lines"].append((self.products[fields["id"]], fields["quantity"]))
        cart |= fields
        if any(product["manage_stock"] and (product["stock_quantity"] or 0) < units for product, units in cart["lines"]):
            raise Refused(400, {"code": "woocommerce_rest_product_out_of_stock"})
        if path != "checkout":
            return {}
        with self.lock:
            order = cart["order"] = cart.get("order") or self.place(cart)
        self.reserve(order)
        is_declined = fields["billing_address"]["last_name"] == "Declined"
        with self.lock:
            self.update("order", order, {"status": "failed" if is_declined else "on-hold" if fields["payment_method"] == "bacs" else "processing"})
        if is_declined:
            self.ask_desk("release", reservation=meta(order)[RESERVATION])
            order["meta_data"] = []
            raise Refused(400, {"code": "woocommerce_rest_checkout_process_payment_error"})
        return {"order_id": order["id"]}

    def place(self, cart: Json) -> Json:
        includes_tax, method = self.recorded["settings/tax"][0]["value"] == "yes", cart.get("rate_id", "flat_rate").partition(":")[0]
        name = basket(cart["lines"], "code" in cart, cart["billing_address"]["company"], method, includes_tax)
        if not (priced := copy.deepcopy(self.baskets.get(name))):
            raise Refused(400, {"code": f"no real shop has priced {name}: run with --record"})
        for number, (product, _) in enumerate(cart["lines"]):
            ids = {"product_id": product["parent_id"] or product["id"], "variation_id": product["parent_id"] and product["id"]}
            priced["line_items"][number] = RECORDED["line"] | priced["line_items"][number] | ids | {"sku": product["sku"], "name": product["name"]}
        for line in (*priced["line_items"], *priced["shipping_lines"], *priced["fee_lines"]):
            line["id"] = next(self.ids)
        customer = {"billing": cart["billing_address"], "shipping": cart["shipping_address"], "payment_method": cart["payment_method"]}
        order = self.create("order", 0, priced | customer | {"status": "pending", "prices_include_tax": includes_tax})
        order["number"] = str(order["id"])
        return order

    def ask_desk(self, action: str, **fields: object) -> int:
        return post_signed(f"{self.plugin['url']}/{action}", {"time": int(time.time())} | fields, self.plugin["secret"])

    def connection(self, fields: Json) -> Json:
        self.plugin |= fields
        tried = {"reachable": bool(fields["url"]) and self.ask_desk("ping") == 200, "error": ""} if fields else {}
        return {"version": "1.0.0", "url": self.plugin["url"]} | tried

    def reserve(self, order: Json) -> None:
        if not self.plugin["url"]:
            return
        name = f"woo.{order['id']}.{secrets.token_hex(4)}"
        lines = [{"id": line["variation_id"] or line["product_id"], "sku": line["sku"], "quantity": line["quantity"]} for line in order["line_items"]]
        status = self.ask_desk("reserve", reservation=name, country="GB", postal_code=order["shipping"]["postcode"], lines=lines)
        if status != 200:
            raise Refused(*((409, {"code": "stockmesh_sold_out"}) if status == 409 else (503, {"code": "stockmesh_unreachable"})))
        with self.lock:
            self.update("order", order, {"meta_data": [{"key": RESERVATION, "value": name}]})

    def deliver(self) -> None:
        with self.lock:
            events, self.events = dict.fromkeys(self.events), []
        for (topic, number), hook in itertools.product(events, list(self.tables["webhook"].values())):
            if (topic, number) == ("webhook.created", hook["id"]):
                send("POST", hook["delivery_url"], f"webhook_id={number}".encode(), {})
            elif (hook["topic"], hook["status"]) == (topic, "active"):
                record = self.orders.get(number) or self.products.get(number) or {"id": number}
                status = post_signed(hook["delivery_url"], copy.copy(record), hook["secret"], {"x-wc-webhook-resource": topic.partition(".")[0]})
                hook["failures"] = 0 if 200 <= status <= 302 else hook.get("failures", 0) + 1
                hook["status"] = "disabled" if hook["failures"] >= 7 else hook["status"]

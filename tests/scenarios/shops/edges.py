"""A shop connects from outside: JSON over HTTP by a generated client, webhooks checked by the public library, against real processes.

    python3 -m tests.scenarios.shops.edges --program target/release/stockmesh-sim

It installs `openapi-python-client` and `standardwebhooks` from PyPI into a folder of its own (--tools keeps it). The exit status is 0 only when
every step showed what it should.
"""

import argparse
import http.server
import importlib
import json
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from pathlib import Path

from tests.support.launcher import Shop as Business
from tests.support.checks import check, until, verdict

PACKAGES = ["openapi-python-client==0.29.1", "standardwebhooks==1.4.2"]


def eventually(look, patience: float = 30.0):
    return until(look, patience)


class Desk:
    """The desk's JSON, as a program without a client sees it."""

    def __init__(self, address: str, key: str) -> None:
        self.address, self.key = address.rstrip("/"), key

    def ask(self, verb: str, path: str, body=None, headers: dict | None = None):
        """Status and JSON."""
        data = None if body is None else body if isinstance(body, bytes) else json.dumps(body).encode()
        sent = {"authorization": f"Bearer {self.key}", "content-type": "application/json"} | (headers or {})
        request = urllib.request.Request(self.address + path, data, sent, method=verb)
        try:
            with urllib.request.urlopen(request, timeout=30) as answer:
                return answer.status, json.load(answer)
        except urllib.error.HTTPError as error:
            return error.code, json.load(error)


def order(order_id: str, lines: list[tuple[str, int]]) -> dict:
    """An order of somebody in Leeds; mugs cost 7.50 and towels 6.00 without tax."""
    def line(number: int, item: str, quantity: int) -> dict:
        net = {"MUG-BLUE": 750, "TOWEL": 600}[item] * quantity
        tax = {"jurisdiction": "GB", "regime": "vat", "rate_ppm": 200_000, "taxable_minor": net, "tax_minor": net // 5}
        price = {"sales_minor": net, "taxes": [tax]}
        return {"line": number, "stock_key": {"item": item}, "quantity": quantity, "price": price}

    return {
        "order": {
            "order_id": order_id, "channel": "web", "currency_code": "GBP", "payment_terms": "prepaid",
            "ship_to": {"country_code": "GB", "postal_code": "LS1", "latitude_e7": 538_000_000, "longitude_e7": -15_500_000},
            "lines": [line(number, *of) for number, of in enumerate(lines, 1)],
        },
        "customer": {"name": "E. Example", "email": "e@example.com"},
    }


def generated_client(desk: Desk, tools: Path) -> None:
    """A client that a program wrote from the OpenAPI document places an order and follows it."""
    document = tools / "openapi.json"
    described = desk.ask("GET", "/v1/openapi.json", headers={"authorization": ""})[1]
    document.write_text(json.dumps(described))
    Shop.described = set(described["webhooks"])
    wanted = {"/v1/orders", "/v1/PartnerService/ListPartnerFiles", "/v1/SettlementService/ListOpenBankLines"}
    check(wanted <= set(described["paths"]), f"the document has methods of every service: {wanted - set(described['paths'])}")
    (tools / "client.yml").write_text("post_hooks: []\n")  # nobody reads its code
    subprocess.run(
        [tools / "venv/bin/openapi-python-client", "generate", "--path", document, "--output-path", tools / "shop_client",
         "--meta", "none", "--overwrite", "--config", tools / "client.yml"],
        check=True, stdout=subprocess.DEVNULL,
    )
    sys.path.insert(0, str(tools))
    client = importlib.import_module("shop_client").AuthenticatedClient(base_url=desk.address, token=desk.key)
    models = importlib.import_module("shop_client.models")

    def call(name: str, *path, body=None, **more):
        method = importlib.import_module(f"shop_client.api.shop.{name}")
        if body is not None:
            more["body"] = body
        answer = method.sync_detailed(*path, client=client, **more)
        return int(answer.status_code), answer.parsed

    body = models.PlaceOrderForCustomerRequest.from_dict(order("EDGE-1", [("MUG-BLUE", 2), ("TOWEL", 1)]))
    status, placed = call("place_order", body=body)
    check(status == 200 and placed.waiting == 0 and placed.customer_id != "", "the generated client places an order")
    status, again = call("place_order", body=body)
    check(status == 200 and again.already_placed and again.customer_id == placed.customer_id, "a repeat is the same order")
    status, stock = call("get_availability", item=["MUG-BLUE", "LAMP"])
    amounts = {of.stock_key.item: of.available_to_fulfill for of in stock.availability}
    check(amounts["MUG-BLUE"] > 0 and amounts["LAMP"] == 0, f"it reads stock: {amounts}")
    told = eventually(lambda: (lambda answer: answer[1] if answer[0] == 200 else None)(call("get_order", "EDGE-1")))
    check(bool(told) and told.state == "promised" and told.lines[0].item == "MUG-BLUE", "it reads the order's story")
    status, found = call("find_customers", q="e@example.com")
    check([of.customer_id for of in found.customers] == [placed.customer_id], "it finds the customer")


def plain_requests(desk: Desk) -> None:
    """Repeats, refusals and readable addresses, as curl sees them."""
    cancel = {"lines": [{"line": 1, "quantity": 1}]}
    key = {"idempotency-key": "cancel one mug"}
    first = desk.ask("POST", "/v1/orders/EDGE-1/cancel", cancel, key)
    again = desk.ask("POST", "/v1/orders/EDGE-1/cancel", cancel, key)
    gone = lambda answer: answer[1]["cancelled"] + answer[1]["requested"]
    check(first[0] == again[0] == 200 and gone(first) == gone(again) == 1, "a repeated cancellation takes effect once")
    other = desk.ask("POST", "/v1/orders/EDGE-1/cancel", {"lines": [{"line": 2, "quantity": 1}]}, key)
    check((other[0], other[1]["reason"]) == (422, "IDEMPOTENCY_KEY_REUSED"), "another body under the same key is refused")

    keep = {"reservation": {"reservation_id": "CART-1", "channel": "web", "ship_to": {"country_code": "GB"},
                            "lines": [{"line": 1, "stock_key": {"item": "MUG-BLUE"}, "quantity": 3}]}}
    status, kept = desk.ask("POST", "/v1/reservations", keep)
    check(status == 200 and kept["state"] == "open", f"a cart keeps its units: {kept.get('detail', 'open')}")
    status, ended = desk.ask("POST", "/v1/reservations/CART-1/release")
    check(status == 200 and ended["state"] == "released", "and gives them up, without a body")

    wrong = order("EDGE-2", [("MUG-BLUE", 1)])
    wrong["order"]["lines"][0]["qty"] = 1
    for what, verb, path, body, headers, status, reason, field in [
        ("an unknown field", "POST", "/v1/orders", wrong, {}, 400, "UNKNOWN_FIELD", "order.lines[0].qty"),
        ("a wrong type", "POST", "/v1/orders", {"order": []}, {}, 400, "WRONG_TYPE", "order"),
        ("no JSON", "POST", "/v1/orders", b"{", {}, 400, "INVALID_JSON", ""),
        ("a large body", "POST", "/v1/orders", b" " * (5 << 20), {}, 413, "BODY_TOO_LARGE", ""),
        ("a wrong key", "GET", "/v1/orders", None, {"authorization": "Bearer none"}, 401, "WRONG_PASSWORD", ""),
        ("a method for others", "POST", "/v1/JournalService/ListJournals", {}, {}, 403, "NOT_ALLOWED", ""),
        ("a method of operators", "POST", "/v1/AccountService/ListAccounts", {}, {}, 404, "UNKNOWN_METHOD", ""),
        ("an order that there is not", "GET", "/v1/orders/NONE", None, {}, 404, "UNKNOWN_ORDER", "order_id"),
        ("another HTTP method", "DELETE", "/v1/orders/EDGE-1", None, {}, 405, "WRONG_VERB", ""),
        ("a wrong page token", "GET", "/v1/orders?page_token=x", None, {}, 400, "INVALID_PAGE_TOKEN", "page_token"),
    ]:
        got, said = desk.ask(verb, path, body, headers)
        found = (got, said.get("reason"), said.get("field"))
        check(found == (status, reason, field), f"{what} is refused: {found}")


class Shop(http.server.BaseHTTPRequestHandler):
    """Takes events whose signature the public library accepts."""

    secrets: list[str] = []
    events: list[dict] = []
    refused: list[str] = []
    # Types that the OpenAPI document has.
    described: set[str] = set()

    def do_POST(self) -> None:
        from standardwebhooks import Webhook, WebhookVerificationError

        body = self.rfile.read(int(self.headers["content-length"]))
        try:
            for secret in self.secrets:
                Webhook(secret).verify(body, dict(self.headers))
            event = json.loads(body)
            # One may come twice, as every receiver has to expect.
            if all(known["id"] != event["id"] for known in self.events):
                self.events.append(event)
            self.send_response(204)
        except WebhookVerificationError as error:
            self.refused.append(str(error))
            self.send_response(400)
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, *_) -> None:
        pass


def webhooks(desk: Desk) -> None:
    """An endpoint gets the events of an order, signed, in order; the same stand in the log."""
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Shop)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}/hook"
    status, made = desk.ask("POST", "/v1/webhooks", {"webhook_id": "shop", "url": url})
    check(status == 200 and made["secret"].startswith("whsec_"), f"an endpoint is set up: {made.get('detail', '')}")
    Shop.secrets = [made["secret"]]
    status, tested = desk.ask("POST", "/v1/webhooks/shop/test")
    check(status == 200 and tested["delivered"], f"its test arrives: {tested}")
    status, refused = desk.ask("POST", "/v1/webhooks", {"webhook_id": "home", "url": url.replace("127.0.0.1", "localhost")})
    check((status, refused["reason"]) == (400, "ADDRESS_NOT_PUBLIC"), "a private address that no setting names is refused")

    def of(order_id: str) -> list[dict]:
        return [event for event in Shop.events if event["data"].get("order_id") == order_id]

    begun = time.monotonic()
    desk.ask("POST", "/v1/orders", order("EDGE-3", [("TOWEL", 2)]))
    eventually(lambda: len(of("EDGE-3")) >= 2)
    took = time.monotonic() - begun
    types = [event["type"] for event in of("EDGE-3")]
    check(types[:2] == ["order.placed", "order.promised"], f"an order is told within {took:.1f} s: {types}")

    # Both secrets sign while one takes the other's place.
    Shop.secrets.append(desk.ask("POST", "/v1/webhooks/shop/rotate")[1]["secret"])
    desk.ask("POST", "/v1/orders/EDGE-3/cancel")
    eventually(lambda: len(of("EDGE-3")) >= 3)
    check([event["sequence"] for event in of("EDGE-3")][:3] == [1, 2, 3], "sequences have no gap, and both secrets sign")
    # Changes of a second are told together: an order that was cancelled at once changed nothing. Nor did one from before the first look.
    for number in range(4, 8):
        desk.ask("POST", "/v1/orders", order(f"EDGE-{number}", [("TOWEL", 1)]))
        if stock := eventually(lambda: [event for event in Shop.events if event["type"] == "availability.changed"], 5):
            break
    check(bool(stock), f"stock is told: {stock[-1]['data'] if stock else None}")
    unknown = {event["type"] for event in Shop.events} - Shop.described
    check(not unknown, f"every event stands in the OpenAPI document: {unknown or len(Shop.described)}")
    check(not Shop.refused, f"the public library accepts every signature: {Shop.refused[:1]}")

    same = lambda: desk.ask("GET", "/v1/events?order_id=EDGE-3")[1]["events"] == of("EDGE-3")
    check(eventually(same), "the same events can be read")
    log = desk.ask("GET", "/v1/events?order_id=EDGE-3")[1]
    status, none = desk.ask("GET", f"/v1/events?types=order.placed&after={log['cursor']}")
    check(status == 200 and none["events"] == [], "and read on from any point")
    status, gone = desk.ask("DELETE", "/v1/webhooks/shop")
    check(status == 200, "the endpoint is removed")
    server.shutdown()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=shutil.which("stockmesh-sim") or "target/release/stockmesh-sim")
    parser.add_argument("--tools", type=Path, help="folder for packages and the generated client, kept")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="stockmesh-edges-") as folder:
        tools = (arguments.tools or Path(folder) / "tools").absolute()
        tools.mkdir(parents=True, exist_ok=True)
        if not (tools / "venv").exists():
            subprocess.run([sys.executable, "-m", "venv", tools / "venv"], check=True)
            subprocess.run([tools / "venv/bin/pip", "install", "--quiet", *PACKAGES], check=True)
        sys.path[:0] = [str(path) for path in (tools / "venv").glob("lib/python*/site-packages")]
        shop = Business.started(arguments.program, Path(folder) / "shop")
        try:
            made = shop.service("desk", "account", "add", "edges", "--system", "--role", "order-router", "--role", "customer-service", "--output", "json")
            desk = Desk(shop.address, json.loads(made)["key"])
            plain = (generated_client, tools), (plain_requests,), (webhooks,)
            for step, *more in plain:
                try:
                    step(desk, *more)
                except Exception as error:  # the other steps still tell something
                    check(False, f"{step.__name__} can't go on: {type(error).__name__}: {error}")
        finally:
            shop.stop()
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

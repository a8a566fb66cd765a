"""A network and a WooCommerce shop, real or double, for woocommerce.py and woocommerce_rush.py."""

import argparse
import contextlib
import json
import re
import shutil
import signal
import sys
import tempfile
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from decimal import ROUND_HALF_UP, Decimal
from pathlib import Path
from typing import Any

from tests.scenarios.shops.medusa import Network
from tests.support.office_staff import Stuck
from tests.scenarios.shops.shopify_orders import NetworkOrder
from tests.scenarios.shops.shopify_world import Desk, expect, wait
from tests.doubles.woocommerce_double import KEY, Answer, Double, Headers, Json, basic, send, serve

SHOP, PREFIX = "woo", "WC-"
JSON = {"content-type": "application/json"}
ADDRESS = {"first_name": "Ada", "last_name": "Buyer", "address_1": "1 High Street", "city": "Leeds", "postcode": "LS1 1AA", "country": "GB"}


def pence(amount: str | float) -> int:
    return int((Decimal(str(amount)) * 100).quantize(Decimal(1), ROUND_HALF_UP))


class Shop:
    """Calling it makes a request of the shop's API, as its staff would."""

    def __init__(self, url: str, key: tuple[str, str]) -> None:
        self.url, self.key = url, key
        self.ids: dict[str, int] = {}

    def __call__(self, verb: str, path: str, **fields: object) -> Any:
        url = f"{self.url}/wp-json/{path if path.startswith('wc-') else f'wc/v3/{path}'}"
        status, _, body = send(verb, url, json.dumps(fields).encode() if fields else b"", JSON | {"authorization": basic(self.key)})
        if status not in (200, 201):
            raise Stuck(f"the shop answers {verb} {path} with {status}: {body[:300]!r}")
        return json.loads(body)

    def add(self, skus: list[str], path: str = "products", **fields: object) -> None:
        product = {"regular_price": "9.99", "manage_stock": True, "stock_quantity": 0} | fields
        made = self("POST", f"{path}/batch", create=[{"name": sku.title(), "sku": sku} | product for sku in skus])["create"]
        self.ids |= {one["sku"]: one["id"] for one in made}

    def product(self, sku: str) -> Any:
        found = self("GET", f"products?sku={sku}")
        expect(f"products with the SKU {sku}", len(found), 1)
        self.ids[sku] = found[0]["id"]
        return found[0]

    def shown(self, sku: str) -> int:
        return int(self.product(sku)["stock_quantity"] or 0)

    def all(self, path: str) -> list[Json]:
        rows: list[Json] = []
        while len(rows) % 100 == 0 and (page := self("GET", f"{path}&per_page=100&offset={len(rows)}&orderby=id")):
            rows += page
        return rows


class Customer:
    """A cart of the Store API, which the block checkout uses."""

    def __init__(self, shop: Shop, units: dict[str, int], coupon: str = "", fee: str = "", pickup: bool = False) -> None:
        # One customer with many refunds would be a risk, and need approvals.
        self.shop, self.token, self.billing = shop, "", ADDRESS | {"company": fee, "email": f"{uuid.uuid4().hex}@example.com"}
        self.ask("cart")
        for sku, quantity in units.items():
            self.ask("cart/add-item", id=shop.ids[sku], quantity=quantity)
        if coupon:
            self.ask("cart/apply-coupon", code=coupon)
        if fee or pickup:
            cart = self.ask("cart/update-customer", billing_address=self.billing, shipping_address=ADDRESS)
        if pickup:
            rates = [rate["rate_id"] for package in cart.get("shipping_rates", []) for rate in package["shipping_rates"]]
            self.ask("cart/select-shipping-rate", package_id=0, rate_id=next((rate for rate in rates if "pickup" in rate), "local_pickup"))

    def ask(self, path: str, **fields: object) -> Any:
        url, headers = f"{self.shop.url}/wp-json/wc/store/v1/{path}", JSON | ({"cart-token": self.token} if self.token else {})
        status, headers, body = send("POST" if fields else "GET", url, json.dumps(fields).encode() if fields else b"", headers)
        if status not in (200, 201):
            raise Stuck(f"the customer is refused with {status}: {body[:300]!r}")
        self.token = self.token or headers["cart-token"]
        return json.loads(body)

    def pay(self, method: str = "test_card", path: str = "checkout", name: str = "Buyer", **fields: object) -> int:
        billing = self.billing | {"last_name": name}
        return int(self.ask(path, billing_address=billing, shipping_address=ADDRESS, payment_method=method, **fields)["order_id"])


@dataclass
class Exchange:
    request: str
    body: bytes
    answer: bytes


# Gets a request's body and a function that passes a body on to the shop.
Fault = Callable[[bytes, Callable[[bytes], Answer]], Answer]


class Link:
    """The desk's way to the shop. It logs requests, and has faults for those that match a pattern."""

    def __init__(self, shop_url: str) -> None:
        self.shop_url, self.url = shop_url, serve(self.handle)
        self.log: list[Exchange] = []
        self.faults: dict[str, Fault] = {}

    def handle(self, verb: str, target: str, body: bytes, headers: Headers) -> Answer:
        def forward(body: bytes) -> Answer:
            status, answered, answer = send(verb, self.shop_url + target, body, JSON | {"authorization": headers["authorization"]})
            return status, {name: value for name, value in answered.items() if name.startswith("x-wp-")}, answer

        request = f"{verb} {target.removeprefix('/wp-json/').removeprefix('wc/v3/')}"
        fault = next((fault for pattern, fault in list(self.faults.items()) if re.match(pattern, request)), None)
        answer = fault(body, forward) if fault else forward(body)
        self.log.append(Exchange(request, body, answer[2]))
        return answer

    @contextlib.contextmanager
    def fault(self, pattern: str, fault: Fault) -> Iterator[None]:
        self.faults[pattern] = fault
        try:
            yield
        finally:
            del self.faults[pattern]

    def seen(self, pattern: str) -> list[Exchange]:
        return [one for one in self.log if re.match(pattern, one.request)]


class World(Desk):
    def __init__(self, network: Network, shop: Shop, arguments: argparse.Namespace) -> None:
        super().__init__(network, SHOP)
        self.shop, self.link, self.arguments = shop, Link(shop.url), arguments

    def connect(self, key: tuple[str, str]) -> None:
        self.connection("ConnectShop", platform="woocommerce", address=self.link.url, key=key[0], secret=key[1])

    def preview(self, **changes: object) -> None:
        stored = self.connection()
        self.connection("UpdateShopifySettings", revision=stored["revision"], settings=stored["settings"] | {"channel": SHOP, "prefix": PREFIX} | changes)
        wait("the preview is ready", lambda: self.connection()["preview_ready"])

    def start(self) -> None:
        started = self.connection("StartShopifyShop", revision=self.connection()["revision"])
        wait("the plugin is on", lambda: bool(self.shop("GET", "wc-stockmesh/v1/connection")["url"]), started["settings"]["reserves_at_checkout"])

    def shows(self, item: str, units: int) -> None:
        wait(f"{item} shown and free", lambda: (self.shop.shown(item), self.free(item)), (units, units))

    def buy(self, units: dict[str, int], method: str = "test_card", **cart: Any) -> "Order":
        return Order(self, Customer(self.shop, units, **cart).pay(method))


class Order(NetworkOrder):
    world: World

    def __init__(self, world: World, number: int) -> None:
        self.world, self.id, self.number = world, str(number), f"{PREFIX}{number}"

    def read(self, part: str = "") -> Any:
        return self.world.shop("GET", f"orders/{self.id}{part}?dp=6")

    def set(self, **fields: object) -> None:
        self.world.shop("PUT", f"orders/{self.id}", **fields)

    def refund(self, units: int, **fields: object) -> None:
        """Staff refund units of the first line."""
        line = self.read()["line_items"][0]
        net, tax = (round(pence(line[part]) * units / line["quantity"]) for part in ("total", "total_tax"))
        refunded = {"id": line["id"], "quantity": units, "refund_total": net / 100, "refund_tax": [{"id": line["taxes"][0]["id"], "refund_total": tax / 100}]}
        self.world.shop("POST", f"orders/{self.id}/refunds", amount=f"{(net + tax) / 100:.2f}", line_items=[refunded], **fields)

    def account(self) -> Any:
        return self.world.call("BillingService/GetOrderAccount", order_id=self.number)["account"]

    def paid_back(self) -> list[int]:
        return sorted(pence(refund["amount"]) for refund in self.read("/refunds") if refund["refunded_payment"])

    def is_now(self, status: str) -> None:
        wait(f"status of {self.number} in the shop", lambda: self.read()["status"], status)

    def ship(self, units: int = 0) -> None:
        """Ships some units of the first line, or everything, and waits until the customer has the tracking number once."""
        goods = ["--line", f"{self.tasks()[0]['allocation']}={units}"] if self.tasks() and units else ["--order", self.number]
        tracking = f"TRACK-{self.number}-{units}"
        self.world.network.at("dc-1", "ship", *goods, "--carrier", "own", "--tracking", tracking)
        wait(f"notes with {tracking}", lambda: [note["customer_note"] for note in self.read("/notes") if tracking in note["note"]], [True])


def options(description: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, default=shutil.which("stockmesh-sim") or "target/debug/stockmesh-sim")
    parser.add_argument("--data", type=Path, help="new folder for the network's data and logs, kept")
    parser.add_argument("--shop", help="address of an empty test shop, as in woocommerce/README.md")
    parser.add_argument("--key", default=KEY[0], help="its consumer key, which may read and write")
    parser.add_argument("--secret", default=KEY[1])
    return parser


@contextlib.contextmanager
def running(arguments: argparse.Namespace) -> Iterator[World]:
    # Started processes end with the script.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    shop = Shop((arguments.shop or Double().url).rstrip("/"), (arguments.key, arguments.secret))
    if shop("GET", "products") or shop("GET", "orders"):
        sys.exit("the shop has products or orders: the test needs an empty one")
    with contextlib.ExitStack() as cleanup:
        folder = arguments.data or Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-woocommerce-")))
        network = Network(str(arguments.program.absolute()), folder.absolute() / "network")
        cleanup.callback(network.stop)
        yield World(network, shop, arguments)

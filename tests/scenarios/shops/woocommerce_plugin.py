"""The plugin in a real shop, against a desk whose answers are scripted: each way to pay, with each answer."""

import base64
import hmac
import json
import re
import urllib.parse
from collections.abc import Callable

from tests.support.office_staff import Session, Stuck
from tests.scenarios.shops.shopify_world import expect
from tests.doubles.woocommerce_double import RESERVATION, Answer, Headers, Json, meta, send, serve
from tests.scenarios.shops.woocommerce_world import ADDRESS, Customer, Shop, World

SECRET, CONNECTION = "a secret of the test", "wc-stockmesh/v1/connection"
SOLD_OUT, LATER = "have just been sold", "try again in a few minutes"


class ScriptedDesk:
    def __init__(self) -> None:
        self.url = serve(self.handle)
        self.calls: list[tuple[str, Json]] = []
        # Of the next reservations; the last one stays. 0: no answer.
        self.statuses = [200]

    def handle(self, _: str, path: str, body: bytes, headers: Headers) -> Answer:
        if base64.b64decode(headers["x-wc-webhook-signature"]) != hmac.digest(SECRET.encode(), body, "sha256"):
            return 401, {}, b"{}"
        self.calls.append((path[1:], json.loads(body)))
        return 200 if path != "/reserve" else self.statuses.pop(0) if self.statuses[1:] else self.statuses[0], {}, b"{}"

    def was_asked(self, *actions: str) -> list[Json]:
        calls, self.calls = self.calls, []
        expect("the plugin's calls", [action for action, _ in calls], list(actions))
        return [fields for _, fields in calls]


def outcome(action: Callable[[], object]) -> str:
    try:
        return f"done: {action()}"
    except Stuck as refusal:
        return str(refusal)


def submit(session: Session, form: str, target: str, fields: dict[str, str]) -> str:
    hidden = dict(re.findall(r'name="([^"]*-nonce)" value="([^"]*)"', session.request(form)[1]))
    return session.request(target, urllib.parse.urlencode(hidden | fields | {"payment_method": "test_card"}).encode())[1]


def classic_checkout(shop: Shop, sku: str) -> Callable[[], str]:
    """Fills a cart. The result presses "Place order", and returns what the customer is told."""
    session, fields = Session(shop.url), ADDRESS | {"email": "ada@example.com", "phone": "01130000000"}
    session.request(f"/?add-to-cart={shop.ids[sku]}")
    return lambda: submit(session, "/?wc-ajax=classic_form", "/?wc-ajax=checkout", {f"billing_{name}": value for name, value in fields.items()})


def plugin(world: World) -> None:
    shop, desk = world.shop, ScriptedDesk()

    def newest() -> Json:
        return dict(shop("GET", "orders?orderby=id&per_page=1")[0])

    def block_checkout(sku: str) -> Callable[[], str]:
        customer = Customer(shop, {sku: 1})
        return lambda: outcome(customer.pay)

    def pay_later(sku: str, by_page: bool) -> Callable[[], str]:
        customer = Customer(shop, {})
        order = shop("POST", "orders", billing=customer.billing, line_items=[{"product_id": shop.ids[sku], "quantity": 1}])
        page = "/" + order["payment_url"].split("/", 3)[3]
        if by_page:
            return lambda: submit(Session(shop.url), page, page, {"woocommerce_pay": "1"})
        return lambda: outcome(lambda: customer.pay(path=f"checkout/{order['id']}", key=order["order_key"], billing_email=customer.billing["email"]))

    expect("answer without a key", send("GET", f"{shop.url}/wp-json/{CONNECTION}", b"", {})[0], 401)
    expect("a wrong secret reaches the desk", shop("PUT", CONNECTION, url=desk.url, secret="wrong")["reachable"], False)
    expect("the right one does", shop("PUT", CONNECTION, url=desk.url, secret=SECRET)["reachable"], True)
    expect("what the plugin tells", set(shop("GET", CONNECTION)), {"version", "url"})
    desk.was_asked("ping")
    ways: dict[str, Callable[[str], Callable[[], str]]] = {
        "BLOCK": block_checkout, "CLASSIC": lambda sku: classic_checkout(shop, sku),
        "LATER-BLOCK": lambda sku: pay_later(sku, False), "LATER-CLASSIC": lambda sku: pay_later(sku, True),
    }
    shop.add(list(ways), stock_quantity=1)
    for sku, way in ways.items():
        pay = way(sku)
        for status, told in ((409, SOLD_OUT), (401, LATER)):
            desk.statuses = [status]
            expect(f"{sku}: the customer is told after {status}", told in pay(), True)
            expect(f"{sku}: the refused order", (newest()["status"], RESERVATION in meta(newest())), ("pending", False))
            # Fails if the refused order holds the only unit.
            Customer(shop, {sku: 1})
            desk.was_asked("reserve")
        desk.statuses = [0, 503, 200]
        pay()
        asked = desk.was_asked("reserve", "reserve", "reserve")
        expect(f"{sku}: names of the repeats", {one["reservation"] for one in asked}, {meta(newest())[RESERVATION]})
        expect(f"{sku}: lines", asked[0]["lines"], [{"id": shop.ids[sku], "sku": sku, "quantity": 1}])
        expect(f"{sku}: the paid order", (newest()["status"], asked[0]["country"], asked[0]["postal_code"]), ("processing", "GB", "LS1 1AA"))

    shop.add(["PLAIN"], stock_quantity=9)
    customer = Customer(shop, {"PLAIN": 1})
    outcome(lambda: customer.pay(name="Declined"))
    reserved, released = desk.was_asked("reserve", "release")
    expect("after a declined card", (released["reservation"], RESERVATION in meta(newest())), (reserved["reservation"], False))
    order = customer.pay("bacs")
    shop("PUT", f"orders/{order}", status="pending")
    Customer(shop, {}).pay("bacs", f"checkout/{order}", key=newest()["order_key"], billing_email=customer.billing["email"])
    shop("PUT", f"orders/{order}", status="cancelled")
    names = [one["reservation"] for one in desk.was_asked("reserve", "release", "reserve", "release")]
    expect("a retry and a cancellation release their names", (names[::2], len(set(names))), (names[1::2], 2))

    desk.statuses = [0]
    expect("the customer is told when the desk is down", LATER in block_checkout("PLAIN")(), True)
    desk.was_asked(*["reserve"] * (len(desk.calls) - 1), "release")
    Customer(shop, {"PLAIN": 1}).pay(name="Accepted")
    expect("an order that the filter accepts", (newest()["status"], RESERVATION in meta(newest())), ("processing", False))
    desk.calls.clear()
    exempt: dict[str, Json] = {"DOWNLOAD": {"virtual": True}, "UNCOUNTED": {"manage_stock": False}, "PREORDER": {"backorders": "yes"}}
    for sku, fields in exempt.items():
        shop.add([sku], stock_quantity=9, **fields)
    Customer(shop, dict.fromkeys(exempt, 1)).pay()
    shop("PUT", CONNECTION, url="")
    Customer(shop, {"PLAIN": 1}).pay()
    desk.was_asked()

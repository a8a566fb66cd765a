"""An owner connects the Shopify double in a browser, looks after it, and disconnects it. Needs chromium and chromedriver."""

import base64
import hmac
import json
import sys
import urllib.request
from contextlib import ExitStack
from pathlib import Path

from tests.scenarios.shops.shopify import fill, shop_with
from tests.scenarios.shops.shopify_orders import Order
from tests.scenarios.shops.shopify_world import PREFIX, SHOP, World, expect, options, running, wait
from tests.support.checks import verdict
from tests.support.driver import Browser, Checks
from tests.support.office_staff import OWNER, Office

PAGE = f"/settings/connections/shopify?name={SHOP}"


def webhook(world: World, topic: str, **fields: object) -> None:
    domain, secret = world.shop.credentials["address"], world.shop.credentials["client_secret"]
    body = json.dumps({"shop_domain": domain, **fields}).encode()
    signature = base64.b64encode(hmac.digest(secret.encode(), body, "sha256")).decode()
    headers = {"x-shopify-topic": topic, "x-shopify-shop-domain": domain, "x-shopify-hmac-sha256": signature}
    urllib.request.urlopen(urllib.request.Request(f"{world.network.pages}/hooks/shopify/{SHOP}", body, headers), timeout=60).close()


def settled(world: World, office: Office) -> None:
    """Opens the shop's page once it no longer reloads itself."""
    wait("the check runs", lambda: world.connection()["checking"], False)
    office.open(PAGE)


def connect(world: World, office: Office) -> None:
    shop = world.shop
    office.become(OWNER)
    office.go_to("/settings/connections")
    office.press("Connect web shop")
    office.checks.page("platforms")
    office.press("Shopify")
    office.checks.page("connect")
    scopes = office.browser.run("return document.getElementById('scopes').value").split(", ")
    shop("set", scopes=[scope for scope in scopes if scope != "write_orders"], dropShare=0)
    for wrong, answer in [({"address": "shop.example"}, "ends in .myshopify.com"), ({"client_secret": "x"}, "does not accept"), ({}, "scopes: write_orders")]:
        office.fill(shop.credentials | {"name": SHOP} | wrong)
        office.press("Check and continue")
        office.sees(f"the check says {answer!r}", answer, ".notice.stop")
    office.checks.page("settings")
    office.fill({"location-1001": "All sites", "location-1002": "All sites", "prefix": PREFIX})
    office.press("Save and preview")
    office.sees("stock can't show twice", "only one location", ".error")
    shop("set", scopes=scopes)
    office.fill({"location-1002": "Leave alone"})
    office.press("Save and preview")
    settled(world, office)
    office.sees("the preview has the change", "CUP Available at Warehouse 7 200")
    office.checks.page("preview")
    office.press("Only in the shop")
    office.sees("leftovers are listed", "POSTER-001")
    expect("writes before the start", shop("writes"), [])
    office.press("Start syncing")
    wait("cups in the shop", lambda: shop.shown("CUP"), 200)
    expect("a second connect is refused", "connected already" in world.owner.submit("/settings/connections/shopify/connect", shop.credentials), True)
    status, page = office.session("ada").request(PAGE)
    expect("an auditor only reads", (status, "Check again" in page, office.session("ada").request(PAGE, b"do=pause")[0]), (200, False, 403))


def look_after(world: World, office: Office) -> None:
    shop, order = world.shop, Order(world, {"CUP": 1}).taken()
    Order(world, {"POSTER-001": 1})
    webhook(world, "customers/data_request", data_request={"id": 1}, orders_requested=[int(order.id)])
    webhook(world, "customers/redact", orders_to_redact=[int(order.id)])
    settled(world, office)
    office.sees("an order of a leftover waits", "Orders that wait for a person: 1")
    office.checks.page("status")
    office.press("Mark as answered")
    webhook(world, "customers/data_request", data_request={"id": 1}, orders_requested=[int(order.id)])
    expect("data requests after a repeat", world.connection()["data_requests"], [])
    expect("customers with an open order", len(world.get(f"customers?q={order.staff('order')['email']}")["customers"]), 1)
    world.create_items("POSTER-002")
    shop("add", variants=[{"sku": "LAMP", "pence": 100}])
    office.sees("new items and new variants are matched", "LAMP By SKU.*POSTER-002 By SKU")
    office.act("Pause syncing", {})
    wait("clocks set aside and shown", lambda: (world.set_aside("CLOCK"), shop.shown("CLOCK")), (0, 0))
    late, topics = Order(world, {"CUP": 1}), shop("status")["topics"]
    shop("unsubscribe")
    office.go_to("/settings/connections")
    office.sees("the list shows the pause", f"{SHOP} Shop Paused")
    office.checks.page("connections")
    expect("an order during the pause", world.owner.request(f"/v1/orders/{late.number}")[0], 404)
    settled(world, office)
    office.press("Replace credentials")
    office.press("Enter new credentials")
    office.fill({name: shop.credentials[name] for name in ("client_id", "client_secret")})
    office.save()
    settled(world, office)
    office.press("Resume syncing")
    late.taken()
    wait("subscriptions that Shopify had dropped", lambda: shop("status")["topics"], topics)
    files = [file for file in world.network.folder.rglob("desk*") if file.is_file()]
    expect("files with the secret", [file for file in files if shop.credentials["client_secret"].encode() in file.read_bytes()], [])


def leave(world: World, office: Office) -> None:
    earlier = Order(world, {"CUP": 1}).taken()
    settled(world, office)
    office.act("Disconnect shop", {})
    wait("state and subscriptions", lambda: (world.connection()["state"], world.shop("status")["topics"]), ("disconnected", []))
    earlier.staff("cancel")
    world.connection("ConnectShopify", **world.shop.credentials)
    world.preview()
    world.start()
    earlier.has_units(CUP=0)
    Order(world, {"CUP": 1}).taken()
    with shop_with(world, down=True):
        webhook(world, "app/uninstalled")
        settled(world, office)
        office.sees("the page says why the shop fails", "uninstalled", ".notice.stop")
        office.checks.page("uninstalled")
        webhook(world, "shop/redact")
        wait("state", lambda: world.connection()["state"], "disconnected")


def main() -> int:
    parser = options(__doc__)
    parser.add_argument("--axe", type=Path, help="axe.min.js of axe-core; without it accessibility is not checked")
    parser.add_argument("--shots", type=Path, help="existing folder for screenshots")
    arguments = parser.parse_args()
    with running(arguments) as world, ExitStack() as cleanup:
        fill(world)
        browser = Browser(str(world.network.folder / "profile"))
        cleanup.callback(browser.end)
        checks = Checks(browser, arguments.shots, arguments.axe.read_text() if arguments.axe else "")
        office = Office(world.network.shop, browser, checks, None)
        for scenario in (connect, look_after, leave):
            office.play(scenario.__name__, lambda office: scenario(world, office))
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

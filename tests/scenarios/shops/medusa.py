"""A real Medusa shop on a network of two sites: customers at once order more than there is, while the desk is killed and the link is cut.

    python3 -m tests.scenarios.shops.medusa --program target/release/stockmesh-sim                  # 64 customers, 400 orders for 100 units, three times
    python3 -m tests.scenarios.shops.medusa --program target/debug/stockmesh-sim --short            # a few customers, once
    python3 -m tests.scenarios.shops.medusa --program target/debug/stockmesh-sim --catalog          # a spreadsheet is imported in Chromium; an item and a bundle are bought
    python3 -m tests.scenarios.shops.medusa --program target/release/stockmesh-sim --cut 3600       # the link between shop and desk is cut for an hour

It installs Medusa from the npm registry into a folder of its own (--shop keeps it), and runs it on PostgreSQL, whose programs (initdb, pg_ctl) have to be
there. Everything listens on this machine only. The exit status is 0 only when every step showed what it should.
"""

import argparse
import base64
import collections
import concurrent.futures
import contextlib
import json
import os
import pwd
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from pathlib import Path

from tests import ROOT
from tests.support.callers import request_id
from tests.support.checks import check, until, verdict
from tests.support.driver import Browser, ended
from tests.support.launcher import Shop
from tests.scenarios.office.office_import import PRICE_MINOR, SKU, import_sheet, write_sheet
from tests.support.office_staff import Session
from tests.support.ports import reserved_port

MEDUSA = "2.23.1"
PLUGIN = ROOT / "desk/shops/medusa"
# One item for each rush, so that none sees the units of another.
ITEMS = ["LAMP", "KETTLE-STEEL", "TEAPOT"]
# Items of the orders that are paid by card. The second has a shipping profile of its own.
MUG, BULKY = "MUG-BLUE", "PLATE-26"
# An order of the network's first day, which waits for a lamp.
WAITING = "SHOP-1003"


def eventually(look, patience: float = 60.0):
    return until(look, patience)


def ask(address: str, verb: str, path: str, body=None, headers: dict | None = None, patience: float = 120.0):
    """Status and JSON of an HTTP request; 0: no answer."""
    sent = {"content-type": "application/json"} | (headers or {})
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(address + path, data, sent, method=verb)
    try:
        with urllib.request.urlopen(request, timeout=patience) as answer:
            return answer.status, json.load(answer)
    except urllib.error.HTTPError as error:
        return error.code, json.loads(error.read() or b"{}")
    except (urllib.error.URLError, ConnectionError, TimeoutError) as error:
        return 0, {"message": str(error)}


class Link:
    """A link that can be cut: a port that leads to another one."""

    def __init__(self, to: str) -> None:
        host, port = to.rsplit(":", 1)
        self.to, self.is_cut, self.open = (host, int(port)), False, set()
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=256)
        self.address = "http://127.0.0.1:%d" % self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            near, _ = self.listener.accept()
            try:
                far = None if self.is_cut else socket.create_connection(self.to, 5)
            except OSError:
                far = None
            if far is None:
                near.close()
                continue
            # The limit is for connecting: a busy shop may take longer to answer.
            far.settimeout(None)
            self.open |= {near, far}
            for one, other in ((near, far), (far, near)):
                threading.Thread(target=self.carry, args=(one, other), daemon=True).start()

    def carry(self, one: socket.socket, other: socket.socket) -> None:
        try:
            while data := one.recv(65_536):
                other.sendall(data)
            other.shutdown(socket.SHUT_WR)
        except OSError:
            for end in (one, other):
                end.close()
        self.open -= {one}

    def cut(self) -> None:
        self.is_cut = True
        for end in list(self.open):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def mend(self) -> None:
        self.is_cut = False


class Database:
    """PostgreSQL in a folder, as a user that it takes."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.port = folder, reserved_port()
        found = shutil.which("initdb") or next(map(str, Path("/usr/lib/postgresql").glob("*/bin/initdb")), None)
        if not found:
            sys.exit("PostgreSQL is not there: its initdb and pg_ctl are needed")
        self.programs = Path(found).parent
        folder.mkdir()
        # It refuses to run as root.
        user = next((name for name in ("postgres", "nobody") if os.getuid() == 0 and name in {one.pw_name for one in pwd.getpwall()}), None)
        self.user = {}
        if user:
            entry = pwd.getpwnam(user)
            self.user = {"user": entry.pw_uid, "group": entry.pw_gid, "extra_groups": []}
            os.chown(folder, entry.pw_uid, entry.pw_gid)
            for parent in folder.parents:
                if str(parent).startswith(tempfile.gettempdir() + "/"):
                    parent.chmod(0o755)
        self.run("initdb", "-D", "data", "-A", "trust", "-U", "shop", "-E", "UTF8", "--no-sync")
        options = f"-p {self.port} -k {folder} -c listen_addresses=127.0.0.1 -c fsync=off -c max_connections=200"
        self.run("pg_ctl", "-D", "data", "-w", "-l", "log", "-o", options, "start")
        self.url = f"postgres://shop@127.0.0.1:{self.port}/postgres"

    def run(self, program: str, *arguments: str) -> None:
        environment = {"PATH": os.environ["PATH"], "LC_ALL": "C.UTF-8"}
        command = [self.programs / program, *arguments]
        subprocess.run(command, cwd=self.folder, env=environment, check=True, stdout=subprocess.DEVNULL, **self.user)

    def stop(self) -> None:
        self.run("pg_ctl", "-D", "data", "-m", "immediate", "stop")


class Network:
    """The small shop as a web shop calls it. Its desk can be killed."""

    def __init__(self, program: str, folder: Path, is_governed: bool = False) -> None:
        self.shop = Shop.started(program, folder, *["--governed"] * is_governed)
        self.folder, self.pages = folder, self.shop.address.rstrip("/")
        made = self.shop.service("desk", "account", "add", "web", "--system", "--role", "order-router", "--output", "json")
        self.key = json.loads(made)["key"]

    def at(self, node: str, *arguments: str) -> str:
        return self.shop.service(f"node-{node}", *arguments)

    def connect(self, url: str, key: str) -> None:
        secret = self.folder / "medusa.key"
        secret.write_text(key)
        self.configure(f'[shops.web]\nkind = "medusa"\nurl = "{url}"\nkey = "{secret}"\n')

    def connect_stored(self, url: str, key: str) -> None:
        """Takes the steps of the Connections page."""
        owner = Session(self.pages)
        owner.submit("/sign-in", {"name": self.shop.name, "password": self.shop.password})

        def call(method: str, **request: object) -> dict:
            return owner.call(f"ShopifyService/{method}", {"name": "web", **request})["shop"]

        shop = call("ConnectShop", platform="medusa", address=f"{url}/app/orders", secret=key)
        call("UpdateShopifySettings", revision=shop["revision"], settings=shop["settings"])
        eventually(lambda: call("GetShopifyShop")["preview_ready"])
        shop = call("GetShopifyShop")
        variants = sum(count["rows"] for count in shop["counts"] if count["view"] in ("matched", "shop_only"))
        check(shop["preview_ready"] and variants == len(ITEMS) + 3, f"the preview has the items, the mug, the bulky item and the gift card: {shop['counts']} {shop['findings']}")
        check(call("StartShopifyShop", revision=shop["revision"])["state"] == "active", "the shop starts")

    def configure(self, table: str) -> None:
        """Adds a table to the desk's settings, and restarts the desk."""
        self.kill()
        with self.shop.config("desk").open("a") as settings:
            settings.write(f"\n{table}")
        self.start()

    def start(self) -> None:
        desk = self.shop.revive("desk")
        if not eventually(lambda: desk.poll() is not None or self.get("/v1/orders?page_size=1")[0] == 200, 300) or desk.poll() is not None:
            sys.exit("the desk does not start: see logs/desk.log")

    def kill(self) -> None:
        self.shop.kill("desk")

    def get(self, path: str):
        return ask(self.pages, "GET", path, headers={"authorization": f"Bearer {self.key}"}, patience=10)

    def post(self, path: str, body: dict):
        return ask(self.pages, "POST", path, body, {"authorization": f"Bearer {self.key}"}, 20)

    def free(self, item: str) -> int:
        status, found = self.get(f"/v1/availability?item={item}&channel=web")
        return found["availability"][0]["available_to_fulfill"] if status == 200 else -1

    def orders(self, shop: str = "web") -> dict[str, dict]:
        """Orders of the shop, as the desk tells them, by their id there."""
        rows, token = [], ""
        while True:
            _, page = self.post("/v1/ShopService/ListShopOrders", {"shop": shop, "page_size": 1_000, "page_token": token})
            rows += page.get("orders", [])
            if not (token := page.get("next_page_token", "")):
                return {row["id"]: row for row in rows}

    def stop(self) -> None:
        self.shop.stop()


def is_put_off(status: int, answer: dict) -> bool:
    """The turn of a checkout did not come in time."""
    return status == 400 and answer.get("message", "").startswith("Many customers")


class Medusa:
    """The shop."""

    def __init__(self, folder: Path, database: str, desk: str, key: str, items: list[str] = ITEMS) -> None:
        self.folder, self.port, self.slowest, self.put_off = folder, reserved_port(), 0.0, []
        self.address = f"http://127.0.0.1:{self.port}"
        # Medusa reports to its makers unless this file says no.
        settings = folder / "config" / "medusa"
        settings.mkdir(parents=True, exist_ok=True)
        (settings / "config.json").write_text('{ "telemetry": { "enabled": false } }')
        self.environment = os.environ | {
            "DATABASE_URL": database, "STOCKMESH_URL": desk, "STOCKMESH_KEY": key, "MEDUSA_DISABLE_TELEMETRY": "true",
            "XDG_CONFIG_HOME": str(settings.parent), "NODE_ENV": "production",
        }
        self.install()
        shutil.copytree(ROOT / "tests/support/medusa", folder, dirs_exist_ok=True)
        self.card_down, self.card_slow = folder / "card.down", folder / "card.slow"
        self.card_down.unlink(missing_ok=True)
        self.card_slow.unlink(missing_ok=True)
        self.medusa("db:migrate", "--skip-scripts")
        filled = self.medusa("exec", "./shop.mjs", *items, MUG, BULKY)
        self.made = json.loads(re.search(r"FILLED (.*)", filled)[1])
        self.log = (folder / "log").open("w")
        command = ["node", "node_modules/@medusajs/cli/cli.js", "start", "-H", "127.0.0.1", "-p", str(self.port)]
        self.process = subprocess.Popen(command, cwd=folder, env=self.environment, stdout=self.log, stderr=self.log)
        if not eventually(lambda: self.process.poll() is not None or self.is_up(), 600) or self.process.poll() is not None:
            sys.exit(f"Medusa does not start: see {folder / 'log'}")

    def is_up(self) -> bool:
        try:
            return urllib.request.urlopen(f"{self.address}/health", timeout=2).status == 200
        except OSError:
            return False

    def install(self) -> None:
        """Medusa, and the module as people install it."""
        self.folder.mkdir(parents=True, exist_ok=True)
        source = shutil.copytree(PLUGIN, self.folder / "module", dirs_exist_ok=True)
        packed = subprocess.run(["npm", "pack", "--silent"], cwd=source, check=True, capture_output=True, text=True).stdout.split()[-1]
        packages = [f"@medusajs/{name}@{MEDUSA}" for name in ("medusa", "framework", "cli")]
        if (self.folder / "node_modules/@medusajs/medusa").exists():
            packages = []
            shutil.rmtree(self.folder / "node_modules/stockmesh-medusa", ignore_errors=True)
        else:
            (self.folder / "package.json").write_text('{ "name": "shop", "private": true }\n')
        command = ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error", *packages, f"./module/{packed}"]
        subprocess.run(command, cwd=self.folder, check=True, stdout=subprocess.DEVNULL, env=self.environment)

    def medusa(self, *arguments: str) -> str:
        command = ["node", "node_modules/@medusajs/cli/cli.js", *arguments]
        answer = subprocess.run(command, cwd=self.folder, env=self.environment, capture_output=True, text=True)
        if answer.returncode:
            sys.exit(f"medusa {arguments[0]}: {answer.stdout[-2_000:]}\n{answer.stderr[-2_000:]}")
        return answer.stdout

    def store(self, verb: str, path: str, body=None):
        """Customers wait for their answer: one Medusa process takes minutes for 64 of them on a slow machine."""
        begun = time.monotonic()
        answer = ask(self.address, verb, f"/store/{path}", body, {"x-publishable-api-key": self.made["publishable"]}, 900)
        self.slowest = max(self.slowest, time.monotonic() - begun)
        return answer

    def admin(self, verb: str, path: str, body=None):
        key = base64.b64encode(f"{self.made['secret']}:".encode()).decode()
        return ask(self.address, verb, f"/admin/{path}", body, {"authorization": f"Basic {key}"})

    def stock(self, item: str) -> int | None:
        """Units that customers can buy, as the shop shows them."""
        _, found = self.admin("GET", f"inventory-items?sku={item}&fields=location_levels.stocked_quantity,location_levels.reserved_quantity")
        levels = found["inventory_items"][0]["location_levels"] if found.get("inventory_items") else []
        return levels[0]["stocked_quantity"] - levels[0]["reserved_quantity"] if levels else None

    def buy(self, item: str, customer: int) -> tuple[str, str]:
        """One customer, from the first click to the last: `sold` and the order, or the refusal."""
        return self.check_out({item: 1}, customer, "pp_system_default", [])

    def check_out(self, units: dict[str, int], customer: int, provider: str, codes: list[str], pays: bool = True) -> tuple[str, str]:
        """Without `pays`, it stops before the last click, and gives `ready` and the cart."""
        address = {"first_name": "E.", "last_name": f"Example {customer}", "address_1": "2 Example Road", "city": "Leeds",
                   "postal_code": "LS1 1AA", "country_code": "gb"}
        cart = {"region_id": self.made["region"], "email": f"e{customer}@example.com", "shipping_address": address,
                "items": [{"variant_id": self.made["variants"][item], "quantity": quantity} for item, quantity in units.items()]}
        cart |= {"promo_codes": codes} if codes else {}
        status, made = self.store("POST", "carts", cart)
        steps = ("shipping-methods", "payment-collections", "payment-sessions", "complete")
        for step in steps:
            if status != 200:
                break
            if step == "shipping-methods":
                cart_id = made["cart"]["id"]
                for name in {"Bulky" if item == BULKY else "Standard" for item in units}:
                    status, made = self.store("POST", f"carts/{cart_id}/{step}", {"option_id": self.made["deliveries"][name]})
            elif step == "payment-collections":
                status, made = self.store("POST", step, {"cart_id": cart_id})
            elif step == "payment-sessions":
                collection = made["payment_collection"]["id"]
                status, made = self.store("POST", f"payment-collections/{collection}/{step}", {"provider_id": provider})
            elif pays:
                status, made = self.pay(cart_id)
            else:
                return "ready", cart_id
        if status == 200 and made.get("type") == "order":
            return "sold", made["order"]["id"]
        if status == 400 and made.get("code") == "insufficient_inventory":
            return "sold out", made["message"]
        if is_put_off(status, made):
            return "put off", made["message"]
        return "refused", f"{status} {made.get('message')}"

    def pay(self, cart: str):
        """The last click. A customer who is asked to try again does so, four times at most."""
        for _ in range(5):
            status, made = self.store("POST", f"carts/{cart}/complete", {})
            if not is_put_off(status, made):
                break
            self.put_off.append(cart)
        return status, made

    def stop(self) -> None:
        ended(self.process, signal.SIGTERM)


def receive(network: Network, shop: Medusa, item: str, units: int) -> None:
    """Books goods in at both sites until so many units can be promised, and waits until the shop shows them."""
    def book(node: str, part: int) -> None:
        if part > 0:
            before = network.free(item)
            network.at(node, "receive", "--line", f"{item}={part}@{part}.00", "--currency", "GBP", "--reference", f"rush {item}")
            eventually(lambda: network.free(item) > before)

    # Some are kept for the counter of the store.
    book("store-1", units // 3)
    book("dc-1", units - network.free(item))
    # A unit counts as free until the waiting order has taken it.
    is_served = lambda: not any(line["waiting"] for line in network.get(f"/v1/orders/{WAITING}")[1]["lines"])
    check(bool(eventually(is_served)), f"order {WAITING} waits for no goods")
    book("dc-1", units - network.free(item))
    free, begun = network.free(item), time.monotonic()
    shown = eventually(lambda: shop.stock(item) == free)
    check(bool(shown), f"{free} units of {item} at two sites stand in the shop after {time.monotonic() - begun:.1f} s")


def rush(network: Network, shop: Medusa, item: str, customers: int, orders: int, meanwhile=None) -> list[str]:
    """Customers at once order more than there is. Gives the orders."""
    free, begun = network.free(item), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(customers) as pool:
        bought = [pool.submit(shop.buy, item, number) for number in range(orders)]
        if meanwhile:
            meanwhile(lambda: all(one.done() for one in bought))
        answers = [one.result() for one in bought]
    kinds = collections.Counter(kind for kind, _ in answers)
    sold = [order for kind, order in answers if kind == "sold"]
    took = time.monotonic() - begun
    print(f"      {customers} customers ordered {orders} times in {took:.0f} s: {dict(kinds)}", flush=True)
    print(f"      so far {len(shop.put_off)} were asked to try again, and the slowest answer took {shop.slowest:.0f} s", flush=True)
    check(len(sold) == free, f"{len(sold)} of {free} units of {item} are sold: {max(len(sold) - free, 0)} oversold")
    others = collections.Counter(why for kind, why in answers if kind == "refused")
    check(not others, f"each refusal says that the goods are sold out, or asks to try again: {dict(others) or 'yes'}")
    return sold


def settled(network: Network, shop: Medusa, item: str, sold: list[str], patience: float = 60.0) -> None:
    """Every order is in the network with its units, and the shop shows none."""
    begun = time.monotonic()
    is_none = lambda: network.free(item) == 0 and shop.stock(item) == 0
    check(bool(eventually(is_none)), f"the shop shows 0 {time.monotonic() - begun:.1f} s after the last order")
    taken = lambda: all(network.orders().get(order, {}).get("state") == "taken" for order in sold)
    check(bool(eventually(taken, patience)), f"{len(sold)} orders are in the network {time.monotonic() - begun:.1f} s after the last")
    known = network.orders()
    numbers = [known[order]["order_id"] for order in sold if order in known]
    stories = [eventually(lambda: (lambda answer: answer[1] if answer[0] == 200 else None)(network.get(f"/v1/orders/{number}"))) for number in numbers]
    waiting = [story["order_id"] for story in stories if not story or any(line["waiting"] for line in story["lines"])]
    check(len(numbers) == len(sold) and not waiting, f"each has its units: {waiting[:3] or 'yes'}")
    check(bool(eventually(is_none)), f"and no unit is free again: network {network.free(item)}, shop {shop.stock(item)}")


def news(network: Network, shop: Medusa, sold: list[str]) -> None:
    """Parcels, cancellations and refunds reach the customer's order, and those of the shop reach the network."""
    known = network.orders()
    (shipped, cancelled, given_up), number = sold[:3], lambda order: known[order]["order_id"]
    node, tracking = ship(network, number(shipped))

    def labels() -> list[str]:
        # The Store API of this release leaves them out, until a shop allows them.
        _, found = shop.admin("GET", f"orders/{shipped}?fields=*fulfillments.labels")
        return [label["tracking_number"] for parcel in found["order"].get("fulfillments", []) for label in parcel.get("labels", [])]

    begun = time.monotonic()
    check(bool(eventually(lambda: labels() == [tracking])),
          f"tracking number {tracking} of {node} stands at the customer's order {time.monotonic() - begun:.1f} s after the parcel left: {labels()}")

    state = lambda order: shop.admin("GET", f"orders/{order}?fields=status,payment_status")[1]["order"]
    network.post(f"/v1/orders/{number(cancelled)}/cancel", {})
    check(bool(eventually(lambda: state(cancelled)["status"] == "canceled")), f"an order that customer service cancels is cancelled in the shop: {state(cancelled)['status']}")
    shop.admin("POST", f"orders/{given_up}/cancel", {})
    story = lambda: network.get(f"/v1/orders/{number(given_up)}")[1]["state"]
    check(bool(eventually(lambda: story() == "cancelled")), f"an order that the shop cancels is cancelled in the network: {story()}")


class CardOrder:
    """An order whose payment is authorised on a card, once the network has it."""

    def __init__(self, network: Network, shop: Medusa, units: dict[str, int], *codes: str) -> None:
        self.network, self.shop = network, shop
        kind, self.id = shop.check_out(units, 0, "pp_card", list(codes))
        if kind != "sold" or not eventually(lambda: self.row().get("state") == "taken"):
            sys.exit(f"an order by card is not taken: {kind} {self.id} {self.row()}")
        self.number = self.row()["order_id"]

    def row(self) -> dict:
        return self.network.orders().get(self.id, {})

    def read(self) -> dict:
        fields = "status,total,summary,*items,*fulfillments.labels,*payment_collections.payments"
        return self.shop.admin("GET", f"orders/{self.id}?fields={fields}")[1]["order"]

    def payment(self) -> dict:
        return next(payment for collection in self.read()["payment_collections"] for payment in collection["payments"])

    def capture(self) -> None:
        self.shop.admin("POST", f"payments/{self.payment()['id']}/capture", {})

    def cancel(self, item: str) -> None:
        """Cancels one unit in the network."""
        story = eventually(lambda: self.network.get(f"/v1/orders/{self.number}")[1].get("lines"))
        lines = [{"line": line["line"], "quantity": 1} for line in story if line["item"] == item]
        self.network.post(f"/v1/orders/{self.number}/cancel", {"lines": lines})

    def check_waits(self, words: str, what: str) -> None:
        check(eventually(lambda: words in self.row()["trouble"]), f"{what}: {self.row()['trouble']}")

    def check_charged(self, pence: int, what: str) -> None:
        def is_right() -> bool:
            if self.row()["trouble"]:
                self.network.shop.service("desk", "shop", "retry", "web", self.number)
                return False
            return self.payment()["data"] == {"authorised_pence": 0, "charged_pence": pence}

        check(eventually(is_right), f"{what}: {self.payment()['data']} {self.row()['trouble']}")


def cards(network: Network, shop: Medusa) -> None:
    """Customers pay for what they get, although the provider captures whole amounts and fails. Items cost 9.00, and a delivery 3.95."""
    eventually(lambda: shop.stock(MUG) and shop.stock(BULKY))
    short = CardOrder(network, shop, {MUG: 3, BULKY: 1}, "TENTH")
    short.cancel(MUG)
    short.check_waits("capture the whole amount", "an authorised order is not edited")
    _, tracking = ship(network, short.number)
    labels = lambda: [label["tracking_number"] for parcel in short.read()["fulfillments"] for label in parcel["labels"]]
    check(eventually(lambda: labels() == [tracking] * 2), f"the goods of both shipping profiles have the parcel's label: {labels()}")
    short.capture()
    short.check_charged(3 * 810 + 2 * 395, "after the capture, a cancelled unit is refunded less its discount")
    balance = lambda: short.read()["summary"]["pending_difference"]
    check(eventually(lambda: balance() == 0), f"and the shop shows nothing owed: {balance()}")

    gift = CardOrder(network, shop, {MUG: 1, "GIFT-CARD": 1})
    gift.capture()
    gift.cancel(MUG)
    gift.check_charged(900, "a gift card stays when the goods and their delivery are refunded")

    failed = CardOrder(network, shop, {MUG: 1})
    failed.capture()
    shop.card_down.touch()
    failed.cancel(MUG)
    failed.check_waits("could not refund 12.95 GBP", "a cancellation whose refund failed is a problem")
    shop.card_down.unlink()
    failed.check_charged(0, "and is refunded when the provider is back")


def failed_payment(network: Network, shop: Medusa, to_desk: Link) -> None:
    """A payment fails while the shop can't reach the desk. Its units are for sale again when the link is back, not an hour later."""
    free = network.free(BULKY)
    shop.card_slow.touch()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        checkout = pool.submit(shop.check_out, {BULKY: 1}, 0, "pp_card", [])
        check(bool(eventually(lambda: network.free(BULKY) == free - 1)), "a unit is reserved while its customer pays")
        to_desk.cut()
        shop.card_down.touch()
        shop.card_slow.unlink()
        kind, _ = checkout.result()
    check(kind == "refused", f"the payment fails while the link is cut: {kind}")
    shop.card_down.unlink()
    to_desk.mend()
    check(bool(eventually(lambda: network.free(BULKY) == free)), f"its unit is released when the link is back: {network.free(BULKY)} of {free} are free")


def import_in_browser(network: Network, sheet: Path) -> str:
    """The owner signs in and imports a file. Returns the last page's text."""
    with contextlib.ExitStack() as cleanup:
        browser = Browser(str(network.folder / "profile"))
        cleanup.callback(browser.end)
        browser.go(f"{network.pages}/sign-in")
        for field in ("name", "password"):
            browser.type(f"[name={field}]", getattr(network.shop, field))
        browser.click("button.main")
        return " ".join(import_sheet(browser, network.pages, sheet).split())


def set_price(owner: Session, item: str, pence: int) -> None:
    price = {"item": item, "currency_code": "GBP", "taxes_inside": True, "steps": [{"from_quantity": 1, "each_minor": pence}]}
    owner.call("PriceService/ChangePrices", {"request_id": request_id(), "reason": "test", "prices": [price]})


def edit_product(owner: Session, product: str, *edits: tuple[str, str, str]) -> None:
    """Sets fields, each given as SKU, field and value."""
    fields = [dict(zip(("item", "field", "value"), edit, strict=True)) for edit in edits]
    request = {"request_id": request_id(), "reason": "test", "products": [{"product_id": product, "edits": fields}]}
    answer = owner.call("ProductService/SubmitProductChange", request)
    check(answer["change"]["applied"] == 1, f"{product} is changed: {answer['change']['state']}")


def variants(shop: Medusa, sku: str) -> list[dict]:
    return shop.admin("GET", f"product-variants?sku={sku}&fields=id,title,product.title,*prices")[1].get("variants", [])


def pence(shop: Medusa, sku: str) -> list[int]:
    return [round(price["amount"] * 100) for variant in variants(shop, sku) for price in variant.get("prices", [])]


def buy_at(network: Network, shop: Medusa, sku: str, price: int) -> tuple[str, str]:
    """Buys a unit of a product that the desk has sent. Returns the order's ids in the shop and in the network."""
    check(bool(eventually(lambda: shop.stock(sku))), f"the stock of {sku} follows: {shop.stock(sku)}")
    shop.made["variants"][sku] = variants(shop, sku)[0]["id"]
    kind, order = shop.buy(sku, 0)
    row = lambda: network.orders().get(order, {})
    check(kind == "sold" and bool(eventually(lambda: row().get("state") == "taken")), f"it is bought, and the order arrives: {kind} {order} {row()}")
    paid = [item["total"] for item in shop.admin("GET", f"orders/{order}?fields=total,*items")[1].get("order", {}).get("items", [])]
    check([round(total * 100) for total in paid] == [price], f"the customer paid its price: {paid}")
    number = row().get("order_id", "none")
    has_work = lambda: any(number in network.at(node, "tasks", "--order", number) for node in ("dc-1", "store-1"))
    check(bool(eventually(has_work)), f"no price hold keeps it from a site: {network.get(f'/v1/orders/{number}')[1].get('state')}")
    return order, number


def bundle(network: Network, shop: Medusa, owner: Session) -> None:
    """A bundle reaches the shop with the stock of its scarcest part, is bought, and leaves as its parts."""
    sku, shirt, price = "SET-1", "TS01-NAV-M", 6_999
    edit_product(owner, sku, ("", "name", "Harbour set"), (sku, "parts", f"{SKU}=1\n{shirt}=2"), (sku, "status", "active"))
    set_price(owner, sku, price)
    check(bool(eventually(lambda: pence(shop, sku) == [price])), f"the shop has the bundle at its price: {pence(shop, sku)}")
    sets = network.free(shirt) // 2
    order, number = buy_at(network, shop, sku, price)
    lines = {line["item"]: line["ordered"] for line in network.get(f"/v1/orders/{number}")[1]["lines"]}
    check(lines == {SKU: 1, shirt: 2}, f"the order has its parts: {lines}")
    _, tracking = ship(network, number)
    parcels = lambda: shop.admin("GET", f"orders/{order}?fields=*fulfillments.labels")[1]["order"]["fulfillments"]
    labels = lambda: [label["tracking_number"] for parcel in parcels() for label in parcel["labels"]]
    check(bool(eventually(lambda: labels() == [tracking])), f"the shop shows the bundle as shipped: {labels()}")
    left = lambda: [shop.stock(sku), shop.stock(shirt)]
    check(bool(eventually(lambda: left() == [sets - 1, 2 * sets - 2])), f"of {sets} sets, the shop has one less, and two shirts less: {left()}")


def changes(shop: Medusa, owner: Session) -> None:
    """A price, a name, a new size and an ended size follow."""
    set_price(owner, SKU, PRICE_MINOR - 100)
    check(bool(eventually(lambda: pence(shop, SKU) == [PRICE_MINOR - 100])), f"a changed price follows: {pence(shop, SKU)}")
    product, new, old = owner.call("ProductService/GetProduct", {"item": SKU})["product"]["product_id"], "HD01-NAV-XXL", "HD01-NAV-XL"
    size = [(new, "option.Colour", "Navy"), (new, "option.Size", "XXL"), (new, "weight_grams", "500"), (new, "status", "active")]
    edit_product(owner, product, ("", "name", "Quay Hoodie"), (old, "status", "ended"), *size)
    set_price(owner, new, PRICE_MINOR)
    titles = lambda: [(variant["product"]["title"], variant["title"]) for variant in variants(shop, new)]
    check(bool(eventually(lambda: titles() == [("Quay Hoodie", "Navy / XXL")])), f"a new size joins the renamed product: {titles()}")
    check(bool(eventually(lambda: not pence(shop, old))), f"an ended size loses its price: {pence(shop, old)}")


def catalog(network: Network, shop: Medusa) -> None:
    """Products from a spreadsheet reach the shop, are bought at their prices, and follow changes."""
    network.configure(f'[shops.web.catalog]\ncurrency = "GBP"\nsales_channel = "{shop.made["channel"]}"\nshipping_profile = "{shop.made["profile"]}"\n')
    owner = Session(network.pages)
    owner.submit("/sign-in", {"name": network.shop.name, "password": network.shop.password})
    text = import_in_browser(network, write_sheet(network.folder / "items.csv", sites=("dc-1",)))
    check("Import finished" in text and "300 of 300" in text, f"the spreadsheet is imported in a browser: {text}")

    status = lambda: next(one for one in owner.call("ChannelService/ListChannels", {})["channels"] if one["kind"] == "shop")
    is_sent = lambda: pence(shop, SKU) == [PRICE_MINOR] and not status()["pending"] and not status()["sending_all"]
    check(bool(eventually(is_sent, 600)), f"the shop has {SKU} at its price: {pence(shop, SKU)} {status()}")
    check([one["id"] for one in variants(shop, MUG)] == [shop.made["variants"][MUG]], "an SKU that the shop had is matched")
    if variants(shop, SKU):
        buy_at(network, shop, SKU, PRICE_MINOR)
        bundle(network, shop, owner)
        changes(shop, owner)
    refused = [one for one in owner.call("ChannelService/ListChannelProblems", {"shop": "web", "page_size": 1_000})["problems"] if one["refused"]]
    check(not refused, f"the shop refused nothing: {refused[:3]}")


def ship(network: Network, order: str) -> tuple[str, str]:
    """Labels and ships an order at the site that has its work."""
    def find() -> str | None:
        return next((node for node in ("dc-1", "store-1") if order in network.at(node, "tasks", "--order", order)), None)

    node, shipment = eventually(find), f"{order}-1"
    with tempfile.TemporaryDirectory() as folder:
        label = json.loads(network.at(node, "work", "label", shipment, "--order", order, "--file", f"{folder}/label.txt", "--output", "json"))
    network.at(node, "ship", "--order", order, "--shipment-id", shipment, "--carrier", label["carrier"], "--tracking", label["tracking"])
    return node, label["tracking"]


def kill_the_desk(network: Network):
    """Kills the desk again and again until the rush is over."""
    def meanwhile(is_over) -> None:
        kills = 0
        while not is_over():
            time.sleep(random.uniform(1, 6))
            network.kill()
            network.start()
            kills += 1
        print(f"      the desk was killed {kills} times", flush=True)
    return meanwhile


def cut_link(network: Network, shop: Medusa, links: list[Link], item: str, units: int, seconds: float) -> None:
    """Orders of the last moment, then no link, and customers who try all the same."""
    receive(network, shop, item, units)
    free = network.free(item)
    # The desk does not hear of these before the link is cut.
    links[0].cut()
    last = [shop.buy(item, number) for number in range(5)]
    sold = [order for kind, order in last if kind == "sold"]
    check(len(sold) == 5, f"the shop sells while the desk can't reach it: {last}")
    links[1].cut()
    kind, why = shop.buy(item, 9)
    check(kind == "refused" and "try again" in why, f"without the desk nothing is sold, and customers read why: {why}")
    print(f"      the link is cut for {seconds:.0f} s", flush=True)
    time.sleep(seconds)
    check(network.free(item) == free - 5, f"units of orders that nobody has heard of are kept: {network.free(item)} of {free} are free")
    for link in links:
        link.mend()
    sold += rush(network, shop, item, 8, free)
    settled(network, shop, item, sold)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=shutil.which("stockmesh-sim") or "target/release/stockmesh-sim")
    parser.add_argument("--shop", type=Path, help="folder of the installed Medusa, kept")
    parser.add_argument("--customers", type=int, default=64, help="customers at a time")
    parser.add_argument("--orders", type=int, default=400, help="orders of each rush")
    parser.add_argument("--units", type=int, default=100, help="units that there are")
    parser.add_argument("--cut", type=float, default=60.0, help="seconds for which the link is cut")
    parser.add_argument("--short", action="store_true", help="one small rush in a shop that is connected as in the browser, and nothing is killed or cut")
    parser.add_argument("--catalog", action="store_true", help="instead: the shop gets products and prices, and orders are held to the price list")
    arguments = parser.parse_args()
    # Started processes end with this script.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if arguments.short:
        arguments.customers, arguments.orders, arguments.units = 8, 16, 8
    with tempfile.TemporaryDirectory(prefix="stockmesh-medusa-") as name:
        folder, running = Path(name), []
        try:
            network = Network(str(Path(arguments.program).absolute()), folder / "network", arguments.catalog)
            running.append(network)
            database = Database(folder / "database")
            running.append(database)
            to_desk = Link(network.pages.removeprefix("http://"))
            shop = Medusa((arguments.shop or folder / "shop").absolute(), database.url, to_desk.address, network.key)
            running.append(shop)
            to_shop = Link(f"127.0.0.1:{shop.port}")
            (network.connect_stored if arguments.short else network.connect)(to_shop.address, shop.made["secret"])
            if arguments.catalog:
                catalog(network, shop)
            else:
                receive(network, shop, ITEMS[0], arguments.units)
                sold = rush(network, shop, ITEMS[0], arguments.customers, arguments.orders)
                settled(network, shop, ITEMS[0], sold)
                news(network, shop, sold)
                cards(network, shop)
                failed_payment(network, shop, to_desk)
            if not arguments.short and not arguments.catalog:
                receive(network, shop, ITEMS[1], arguments.units)
                sold = rush(network, shop, ITEMS[1], arguments.customers, arguments.orders, kill_the_desk(network))
                settled(network, shop, ITEMS[1], sold)
                cut_link(network, shop, [to_shop, to_desk], ITEMS[2], 20, arguments.cut)
            problems = network.post("/v1/ShopService/ListShopOrders", {"shop": "web", "problems": True})[1].get("orders")
            check(problems == [], f"no order waits for a person: {problems}")
        finally:
            for one in reversed(running):
                one.stop()
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

"""A network and the Shopify double, for shopify.py and shopify_rush.py."""

import argparse
import contextlib
import json
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from tests import ROOT
from tests.scenarios.shops.medusa import Network, ask
from tests.support.callers import request_id
from tests.support.checks import check
from tests.support.office_staff import Session, Stuck

SHOP, PREFIX = "shopify", "SF-"
WAREHOUSE, STORE = "Warehouse", "High Street"
LOCATIONS = [{"id": "gid://shopify/Location/1001", "network": True}, {"id": "gid://shopify/Location/1002", "site": "store-1"}]
TIMEOUT_SECONDS = 90
W = TypeVar("W")


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise Stuck(f"{what}: expected {wanted!r}, found {found!r}")


def retry(action: Callable[[], Any]) -> Any:
    """Repeats an action while it is refused: services learn of each other's changes in their own time."""
    end, pause = time.monotonic() + TIMEOUT_SECONDS, 0.2
    while time.monotonic() < end:
        with contextlib.suppress(Stuck, RuntimeError):
            return action()
        time.sleep(pause)
        pause = min(pause * 1.3, 1.5)
    return action()


def wait(what: str, look: Callable[[], object], wanted: object = True) -> None:
    retry(lambda: expect(what, look(), wanted))


def attempt(scenario: Callable[[W], None], world: W) -> bool:
    begun = time.monotonic()
    try:
        scenario(world)
    except Exception as error:
        line = traceback.extract_tb(error.__traceback__)[1].lineno
        check(False, f"{scenario.__name__}, line {line}: {error if isinstance(error, Stuck) else repr(error)}")
        return False
    check(True, f"{scenario.__name__} ({time.monotonic() - begun:.0f} s)")
    return True


def play(world: W, chosen: set[str], side_by_side: Sequence[Callable[[W], None]], in_turn: Sequence[Callable[[W], None]]) -> None:
    """Plays the chosen scenarios on a connected shop."""
    with ThreadPoolExecutor(len(side_by_side)) as pool:
        pool.map(partial(attempt, world=world), [scenario for scenario in side_by_side if scenario.__name__ in chosen])
    for scenario in in_turn:
        if scenario.__name__ in chosen:
            attempt(scenario, world)


class Double:
    """Calling it runs an action of shopify/control.mjs."""

    def __init__(self, tools: Path, cleanup: contextlib.ExitStack) -> None:
        command = ["node", str(ROOT / "tests/doubles/shopify/double.mjs"), str(tools)]
        process = cleanup.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        assert process.stdout
        self.credentials: dict[str, str] = json.loads(process.stdout.readline() or sys.exit("the double did not start: see above"))
        self.url = self.credentials.pop("url")

    def __call__(self, action: str, **arguments: object) -> Any:
        status, answer = ask(self.url, "POST", f"/control/{action}", arguments)
        if status != 200:
            raise Stuck(f"the shop refuses {action}: {answer}")
        return answer

    def shown(self, sku: str) -> int:
        return sum(sum(variant["available"].values()) for variant in self("variants", sku=sku))


class Desk:
    """A network and its owner, with a stored shop of any platform. The shop's name is also its channel."""

    def __init__(self, network: Network, name: str, settings: str = "") -> None:
        self.network, self.name, self.owner = network, name, Session(network.pages)
        network.configure(f'[shopify]\n{settings}\nurl = "{network.pages}"\npoll_seconds = 1\n')
        self.owner.submit("/sign-in", {"name": network.shop.name, "password": network.shop.password})

    def call(self, method: str, **request: object) -> Any:
        return self.owner.call(method, request)

    def get(self, path: str) -> Any:
        status, answer = self.owner.request(f"/v1/{path}")
        expect(f"status of {path}: {answer}", status, 200)
        return json.loads(answer)

    def create_items(self, *items: str, **fields: object) -> None:
        rows = [{"item": item, "description": item.title(), "weight_grams": 300, **fields} for item in items]
        self.call("CatalogService/CreateItems", items=rows)
        for node in ("dc-1", "store-1"):
            self.call("NetworkService/RangeItems", node=node, items=items)
        # A preview matches only the items that have reached the desk's catalog.
        retry(lambda: [self.call("ProductService/GetProduct", item=item) for item in items])

    def receive(self, node: str, units: dict[str, int]) -> None:
        lines = [f"--line={item}={quantity}@1.00/each" for item, quantity in units.items()]
        receipt = request_id()
        retry(lambda: self.network.at(node, "receive", *lines, "--currency", "GBP", "--receipt-id", receipt))

    def free(self, item: str) -> int:
        return int(self.get(f"availability?item={item}&channel={self.name}")["availability"][0]["available_to_fulfill"])

    def set_aside(self, item: str) -> int:
        held = self.get(f"reservations?channel={self.name}&state=open&page_size=1000")["reservations"]
        return sum(line["quantity"] - line["lapsed"] for one in held for line in one["lines"] if line["stock_key"]["item"] == item)

    def connection(self, method: str = "GetShopifyShop", **request: object) -> Any:
        return self.call(f"ShopifyService/{method}", name=self.name, **request)["shop"]


class World(Desk):
    def __init__(self, network: Network, shop: Double) -> None:
        super().__init__(network, SHOP, f'redirect = "{shop.url}"')
        self.shop = shop
        shop("set", complianceUrl=f"{network.pages}/hooks/shopify/{SHOP}")

    def preview(self, **changes: object) -> None:
        stored = self.connection()
        settings = stored["settings"] | {"channel": SHOP, "prefix": PREFIX, "locations": LOCATIONS} | changes
        self.connection("UpdateShopifySettings", revision=stored["revision"], settings=settings)
        wait("the preview is ready", lambda: self.connection()["preview_ready"])

    def start(self) -> None:
        expect("state", self.connection("StartShopifyShop", revision=self.connection()["revision"])["state"], "active")
        wait("webhooks are subscribed", lambda: "ORDERS_UPDATED" in self.shop("status")["topics"])


def options(description: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, default=shutil.which("stockmesh-sim") or "target/debug/stockmesh-sim")
    parser.add_argument("--tools", type=Path, default=ROOT / "target/shopify", help="folder for Shopify's schema and graphql-js, kept")
    parser.add_argument("--data", type=Path, help="new folder for the network's data and logs, kept")
    parser.add_argument("--seed", type=int, default=1, help="of the faults")
    return parser


@contextlib.contextmanager
def running(arguments: argparse.Namespace) -> Iterator[World]:
    # Started processes end with the script.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with contextlib.ExitStack() as cleanup:
        folder = arguments.data or Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-shopify-")))
        shop = Double(arguments.tools, cleanup)
        shop("set", seed=arguments.seed)
        network = Network(str(arguments.program.absolute()), folder.absolute() / "network")
        cleanup.callback(network.stop)
        yield World(network, shop)

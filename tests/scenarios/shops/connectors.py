"""The scenarios that every connector must pass, with a network for each. A new connector adds a function that opens its `Platform`.

Medusa is the real program, and needs PostgreSQL. The others are doubles.
"""

import argparse
import contextlib
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from tests import ROOT
from tests.scenarios.shops import amazon_world
from tests.scenarios.shops import shopify_world
from tests.scenarios.shops import woocommerce_world
from tests.scenarios.shops.medusa import WRONG, Database, Medusa, Network, check
from tests.support.office_staff import Stuck
from tests.scenarios.shops.shopify_orders import NetworkOrder
from tests.scenarios.shops.shopify_world import Desk, expect, wait
from tests.doubles.woocommerce_double import KEY

ITEM, UNITS = "CUP", 50


@dataclass
class Platform:
    """A started shop, as its customers and staff see it. Orders go by their ids in the shop."""

    world: Desk
    shown: Callable[[], int | None]
    # Orders three units, and pays.
    buy: Callable[[], str]
    # Texts that tell the customer of a parcel.
    parcels: Callable[[str], list[str]]
    cancel: Callable[[str], object]

    def shows(self, units: int) -> None:
        wait("units shown and free", lambda: (self.shown(), self.world.free(ITEM)), (units, units))


class Order(NetworkOrder):
    def __init__(self, platform: Platform, key: str) -> None:
        self.world, self.id = platform.world, key
        wait(f"the state of order {key}", lambda: self.row().get("state"), "taken")
        self.number = self.row()["order_id"]
        self.has_units(CUP=3)


def stock_follows_receipts(platform: Platform, units: int) -> None:
    platform.world.receive("dc-1", {ITEM: 5})
    platform.shows(units + 5)


def order_is_placed_once(platform: Platform, units: int) -> None:
    """The desk is killed right after the sale."""
    network = platform.world.network
    key = platform.buy()
    network.kill()
    network.start()
    Order(platform, key)
    platform.shows(units - 3)


def parcel_is_told_once(platform: Platform, units: int) -> None:
    """The desk is killed after it has told the shop, and then looks at the order again."""
    order, network = Order(platform, platform.buy()), platform.world.network
    order.tasks()
    network.at("dc-1", "ship", "--order", order.number, "--carrier", "own", "--tracking", "TRACK1")
    wait("the shop has the parcel", lambda: "TRACK1" in str(platform.parcels(order.id)))
    network.kill()
    network.start()
    platform.world.call("ShopService/RetryShopOrder", shop=platform.world.name, order_id=order.id)
    Order(platform, platform.buy())
    platform.shows(units - 6)
    expect("parcels, and the order's problem", (sum("TRACK1" in text for text in platform.parcels(order.id)), order.row()["trouble"]), (1, ""))


def shop_cancels(platform: Platform, units: int) -> None:
    order = Order(platform, platform.buy())
    platform.shows(units - 3)
    platform.cancel(order.id)
    order.has_units(CUP=0)
    platform.shows(units)


SCENARIOS = [stock_follows_receipts, order_is_placed_once, parcel_is_told_once, shop_cancels]


def stock(world: Desk) -> None:
    world.create_items(ITEM)
    world.receive("dc-1", {ITEM: UNITS})


def amazon(program: Path, _: Path) -> Iterator[Platform]:
    with amazon_world.running(amazon_world.options("").parse_args(["--program", str(program)])) as world:
        stock(world)
        world.amazon.add(ITEM)
        world.connect()
        world.preview()
        world.start()
        yield Platform(world, lambda: world.shown(ITEM), lambda: world.buy({ITEM: 3}).id,
                       lambda key: [tracking for tracking, _ in amazon_world.Order(world, key).packages()], world.amazon.cancel)


def shopify(program: Path, tools: Path) -> Iterator[Platform]:
    with shopify_world.running(shopify_world.options("").parse_args(["--program", str(program), "--tools", str(tools / "shopify")])) as world:
        stock(world)
        world.shop("add", variants=[{"sku": ITEM, "pence": 900}])
        world.connection("ConnectShopify", **world.shop.credentials)
        world.preview(locations=shopify_world.LOCATIONS[:1])
        world.start()
        yield Platform(world, lambda: world.shop.shown(ITEM), lambda: world.shop("buy", units={ITEM: 3})["id"],
                       lambda key: [parcel["tracking"] for parcel in world.shop("order", id=key)["parcels"]], lambda key: world.shop("cancel", id=key))


def woocommerce(program: Path, _: Path) -> Iterator[Platform]:
    with woocommerce_world.running(woocommerce_world.options("").parse_args(["--program", str(program)])) as world:
        stock(world)
        world.shop.add([ITEM])
        world.connect(KEY)
        world.preview(reserves_at_checkout=True)
        world.start()
        yield Platform(world, lambda: world.shop.shown(ITEM), lambda: world.buy({ITEM: 3}).id,
                       lambda key: [note["note"] for note in world.shop("GET", f"orders/{key}/notes")],
                       lambda key: world.shop("PUT", f"orders/{key}", status="cancelled"))


def medusa(program: Path, tools: Path) -> Iterator[Platform]:
    def parcels(key: str) -> list[str]:
        order = shop.admin("GET", f"orders/{key}?fields=*fulfillments.labels")[1]["order"]
        return [label["tracking_number"] for parcel in order.get("fulfillments", []) for label in parcel.get("labels", [])]

    with contextlib.ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-connectors-")))
        network = Network(str(program), folder / "network")
        cleanup.callback(network.stop)
        world, database = Desk(network, "web"), Database(folder / "database")
        cleanup.callback(database.stop)
        stock(world)
        shop = Medusa(tools / "medusa", database.url, network.pages, network.key, [ITEM])
        cleanup.callback(shop.stop)
        network.connect(shop.address, shop.made["secret"])
        yield Platform(world, lambda: shop.stock(ITEM), lambda: shop.check_out({ITEM: 3}, 0, "pp_system_default", [])[1], parcels,
                       lambda key: shop.admin("POST", f"orders/{key}/cancel", {}))


def main() -> int:
    platforms = {opener.__name__: contextlib.contextmanager(opener) for opener in (amazon, shopify, woocommerce, medusa)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("platforms", nargs="*", help=", ".join(platforms))
    parser.add_argument("--program", type=Path, default=shutil.which("stockmesh-sim") or "target/debug/stockmesh-sim")
    parser.add_argument("--tools", type=Path, default=ROOT / "target", help="folder for Shopify's schema and the installed Medusa, kept")
    arguments = parser.parse_args()
    if unknown := set(arguments.platforms) - platforms.keys():
        parser.error(f"no such platform: {', '.join(unknown)}")
    # Started processes end with the script.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    for name in arguments.platforms or platforms:
        with platforms[name](arguments.program.absolute(), arguments.tools.absolute()) as platform:
            platform.shows(UNITS)
            for scenario in SCENARIOS:
                try:
                    scenario(platform, platform.world.free(ITEM))
                    check(True, f"{name}: {scenario.__name__}")
                except Stuck as error:
                    check(False, f"{name}: {scenario.__name__}: {error}")
    return 1 if WRONG else 0


if __name__ == "__main__":
    sys.exit(main())

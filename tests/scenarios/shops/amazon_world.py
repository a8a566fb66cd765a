"""A network and the double of Amazon, for amazon.py and amazon_day.py."""

import argparse
import contextlib
import html
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Iterator
from datetime import date, timedelta
from pathlib import Path
from typing import Any

from tests.doubles.amazon_double import Double
from tests.doubles.amazon_models import Models
from tests.doubles.amazon_seller import UK, Json, seconds
from tests.scenarios.shops.medusa import Network
from tests.scenarios.shops.shopify_orders import NetworkOrder
from tests.scenarios.shops.shopify_world import Desk, wait

SHOP, PREFIX = "amazon", "AMAZON-"
# The desk's default for the time in which Amazon reports a sale or applies a patch.
DELAY_SECONDS = 300


def in_days(days: int) -> str:
    return (date.today() + timedelta(days)).isoformat()


class World(Desk):
    def __init__(self, network: Network, amazon: Double) -> None:
        network.configure(f'[amazon]\nredirect = "{amazon.url}"\ndelay_seconds = {round(DELAY_SECONDS / amazon.speed)}\n')
        super().__init__(network, SHOP)
        self.amazon = amazon

    def connect(self, **changes: str) -> None:
        given = self.amazon.credentials | changes
        self.connection("ConnectShop", platform="amazon", region="eu", seller_id=given["seller_id"], key=given["client_id"], secret=given["client_secret"],
                        refresh_token=given["refresh_token"], secret_expiry_date=in_days(180))

    def preview(self, markets: tuple[str, ...] = (UK,), marketplace: Json | None = None, **changes: object) -> None:
        stored = self.connection()
        settings = stored["settings"] | changes | {"locations": [{"id": market, "network": True} for market in markets]}
        settings["marketplace"] = (settings.get("marketplace") or {}) | (marketplace or {})
        self.connection("UpdateShopifySettings", revision=stored["revision"], settings=settings)
        wait("the preview is ready", lambda: self.connection()["preview_ready"])

    def start(self) -> None:
        self.connection("StartShopifyShop", revision=self.connection()["revision"])

    def restart_desk(self) -> None:
        self.network.kill()
        self.network.start()

    def page(self, path: str) -> str:
        return html.unescape(self.owner.request(path)[1])

    def shown(self, sku: str) -> int:
        return self.amazon.offer(sku).buyable()

    def shows(self, item: str, shown: int, set_aside: int, free: int) -> None:
        wait(f"units of {item} shown, set aside and free", lambda: (self.shown(item), self.set_aside(item), self.free(item)), (shown, set_aside, free))

    def exceptions(self, order: str = "") -> str:
        exceptions = self.call("AlertService/ListOpenExceptions", page_size=1000)["exceptions"]
        return " ".join(one["text"] for one in exceptions if order in one["order_id"] + one["text"])

    def buy(self, units: dict[str, int], **checkout: Any) -> "Order":
        return Order(self, self.amazon.buy(units, **checkout))


class Order(NetworkOrder):
    world: World

    def __init__(self, world: World, key: str) -> None:
        self.world, self.id, self.number, self.sold = world, key, PREFIX + key, world.amazon.orders[key]

    def is_listed(self) -> None:
        wait("the order is older than two of Amazon's minutes", lambda: time.time() - seconds(self.sold["createdTime"]) > 120 / self.world.amazon.speed)

    def packages(self) -> list[tuple[str, int]]:
        return [(package["trackingNumber"], sum(item["quantity"] for item in package["packageItems"])) for package in self.sold.get("packages", [])]

    def references(self) -> list[str]:
        return [call.body["packageDetail"]["packageReferenceId"] for call in self.world.amazon.seen("confirmShipment", self.id)]

    def send(self, units: int = 0, carrier: str = "own") -> str:
        """Ships some units of the first line, or everything. Returns the tracking number."""
        tasks, tracking = self.tasks(), f"T{self.id[-7:]}X{units}"
        goods = ["--line", f"{tasks[0]['allocation']}={units}"] if units else ["--order", self.number]
        self.world.network.at("dc-1", "ship", *goods, "--carrier", carrier, "--tracking", tracking)
        return tracking

    def ship(self, units: int = 0, carrier: str = "own") -> str:
        tracking = self.send(units, carrier)
        wait(f"parcel {tracking} at Amazon", lambda: tracking in dict(self.packages()))
        return tracking

    def asks_person(self, words: str) -> None:
        wait(f"the exception of {self.number}", lambda: words in (text := self.world.exceptions(self.id)) or text)

    def has_problem(self, words: str) -> None:
        wait(f"the problem of {self.number}", lambda: words in (trouble := self.row().get("trouble", "")) or trouble)

    def retry(self) -> None:
        self.world.call("ShopService/RetryShopOrder", shop=SHOP, order_id=self.id)

    def has_no_problem(self) -> None:
        wait(f"the problem of {self.number}", lambda: self.row()["trouble"], "")

    def posted(self, word: str) -> int:
        """Credits less debits of the accounts whose name has the word."""
        entries = self.world.call("LedgerService/ListJournalEntries", order_id=self.number)["entries"]
        return -sum(int(posting["amount_minor"]) for entry in entries for posting in entry["postings"] if word in posting["account"])


def options(description: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, default=shutil.which("stockmesh-sim") or "target/debug/stockmesh-sim")
    parser.add_argument("--data", type=Path, help="new folder for the network's data and logs, kept")
    parser.add_argument("--speed", type=float, default=100, help="factor by which Amazon's delays are shortened and its rate limits raised")
    parser.add_argument("--models", type=Path, help="checkout of amzn/selling-partner-api-models, to check all requests and answers; needs jsonschema")
    return parser


@contextlib.contextmanager
def running(arguments: argparse.Namespace) -> Iterator[World]:
    # Started processes end with the script.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    amazon = Double(arguments.speed, Models(arguments.models) if arguments.models else None)
    with contextlib.ExitStack() as cleanup:
        folder = arguments.data or Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-amazon-")))
        network = Network(str(arguments.program.absolute()), folder.absolute() / "network")
        cleanup.callback(network.stop)
        yield World(network, amazon)

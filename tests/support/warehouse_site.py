"""The sample's warehouse with more staff and a label printer at each packing station, for warehouse.py and warehouse_day.py."""

import json
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from tests.support.callers import Certified, Json, Person, request_id
from tests.support.checks import eventually
from tests.support.launcher import Shop

SITE, PIN = "warehouse", "4827"
NODE = f"node-{SITE}"
LEEDS = {"lines": ["1 High St"], "city": "Leeds", "postal_code": "LS1 1AA", "country_code": "GB"}


class Printer:
    """Takes ZPL on a socket."""

    def __init__(self) -> None:
        self.listener, self.labels = socket.create_server(("127.0.0.1", 0)), list[str]()
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            with self.listener.accept()[0] as sender:
                self.labels.append(b"".join(iter(lambda: sender.recv(65536), b"")).decode())  # noqa: B023


@dataclass
class Site:
    shop: Shop
    printers: dict[str, Printer]
    owner: Person = field(init=False)
    manager: Certified = field(init=False)

    def __post_init__(self) -> None:
        self.owner, self.manager = Person.owner(self.shop), Certified(self.shop, "site-manager", f"store-manager@{SITE}")
        self.second_owner = Person.owner(replace(self.shop, **json.loads((self.shop.folder / "sample.json").read_text())["people"][1]))
        key = self.owner.call("PeopleService/AddAccount", {"name": "web-shop", "system": True, "roles": ["order-router"]})["key"]
        self.web_shop = Person(self.shop, "web-shop")
        self.web_shop.opener.addheaders = [("Authorization", f"Bearer {key}")]
        self.floor = ("127.0.0.1", int(self.shop.settings(NODE)["floor"]["listen"].rpartition(":")[2]))

    def hire(self, name: str, role: str = "associate") -> tuple[str, str]:
        """Returns the badge and its PIN."""
        self.owner.call("PeopleService/AddAccount", {"name": name, "roles": [f"{role}@{SITE}"], "without_password": True})
        return self.owner.call("PeopleService/IssueBadge", {"name": name, "pin": PIN})["code"], PIN

    def read(self, method: str, **fields: object) -> Any:
        return self.manager.call(NODE, method, {"node": SITE, **fields})

    def change(self, method: str, **fields: object) -> Any:
        return self.read(method, request_id=request_id(), **fields)

    def listed(self, method: str, name: str, **fields: object) -> list[Json]:
        found, token = [], ""
        while True:
            page = self.read(method, page_size=1000, page_token=token, **fields)
            found += page[name]
            if not (token := page["next_page_token"]):
                return found

    def order(self, order_id: str, lines: list[tuple[str, int, int]], address: Json = LEEDS) -> None:
        """Lines are item, units and pence a unit."""
        priced = [{"line": n, "stock_key": {"item": item}, "quantity": units, "price": {"sales_minor": units * each}} for n, (item, units, each) in enumerate(lines, 1)]
        place = {"country_code": address["country_code"], "postal_code": address["postal_code"]}
        order = {"order_id": order_id, "channel": "web", "currency_code": "GBP", "payment_terms": "prepaid", "ship_to": place, "lines": priced}
        customer = {"name": f"Buyer {order_id}", "address": address}
        self.web_shop.call("orders", {"order": order | {"shortage_policy": "backorder"}, "customer": customer, "compute_taxes": address["country_code"] == "GB"})

    def edit(self, products: list[Json]) -> None:
        """Changes the item master, with the second owner's approval."""
        change = {"change_id": request_id()}
        self.owner.call("ProductService/SubmitProductChange", {"request_id": change["change_id"], "products": products})
        self.second_owner.refusal("ProductService/DecideProductChange", change | {"approve": True})
        eventually("the items", lambda: (state := self.owner.call("ProductService/GetProductChange", change)["change"]["state"]) != "done" and state)

    def labels(self) -> list[str]:
        return [label for printer in self.printers.values() for label in printer.labels]

    def check_books(self) -> None:
        """Orders, stock and books agree."""
        eventually("the books", lambda: "agree" not in (said := self.shop.run("status", "--check")) and said)


@contextmanager
def warehouse(program: Path, folder: Path, stations: int) -> Iterator[Site]:
    printers = {f"Table {number}": Printer() for number in range(1, stations + 1)}
    (folder / "settings").mkdir(parents=True)
    lines = [f"{json.dumps(name)} = {json.dumps(printer.address)}" for name, printer in printers.items()]
    (folder / f"settings/{NODE}.toml").write_text("\n".join(["[floor.stations]", *lines, ""]))
    shop = Shop(program, folder)
    with shop.up("--sample"):
        yield Site(shop, printers)

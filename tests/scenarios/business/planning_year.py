"""Runs the sample shop's real services through half a year in which every proposal is accepted.

    python3 -m tests.scenarios.business.planning_year target/debug/stockmesh-sim [--days 182]

It needs Debian's libfaketime: all processes read their date from one file, and their monotonic clocks stay untouched.
Each day goods arrive, the store sells, and web orders ship. Demand is random, and half as high again in the middle of the run. Suppliers are up to
two days late. Once a week the owner accepts all proposals, and a controller approves the orders that wait. The run fails unless:
  - each review counts exactly the units that this script has accepted and not yet received;
  - a full plan right after accepting counts all of it, and asks for more in under 3 % of cases (a day takes seconds, so its sales may come late);
  - the coordinator's orders add up to what was accepted;
  - this script, the sites, the desk and the books end with the same stock, and the books have no difference;
  - the store serves nine in ten customers, from less than ten weeks of stock in the network.
"""

import argparse
import base64
import json
import math
import random
import sys
import tempfile
import time
from collections import Counter
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from tests.support.launcher import Shop
from tests.support.planning_shop import DC, STORE, Person, sale_line, until

# The sample's items: net price in pence, and units a day at the till. The web sells half as many.
ITEMS = {
    "MUG-BLUE": (750, 6), "TEA-500": (500, 4), "KETTLE-STEEL": (2_900, 0.5), "TEAPOT": (1_800, 1), "TOWEL": (600, 5),
    "PLATE-26": (900, 3), "LAMP": (6_500, 0.1), "HOODIE-BLUE-M": (3_500, 2), "HOODIE-BLUE-L": (3_500, 1.5), "HOODIE-GREY-M": (3_500, 0.3),
}
WEB_SHARE = 0.5
IMPORTED_DAYS = 56
START = datetime.now(UTC).replace(hour=10, minute=0) + timedelta(1)

# Units by site and item.
Units = Counter[tuple[str, str]]


def date(day: int) -> str:
    return str((START + timedelta(day)).date())


def set_clock(file: Path, day: int) -> None:
    """By renaming, so that no process reads half a file."""
    file.with_suffix(".new").write_text(f"{(START + timedelta(day)).timestamp() - time.time():+.0f}\n")
    file.with_suffix(".new").replace(file)


def expect(what: str, seen: object, expected: object) -> None:
    if seen != expected:
        raise AssertionError(f"{what}: {seen}, not {expected}")


class Business:
    def __init__(self, shop: Shop) -> None:
        self.shop, self.random, self.day = shop, random.Random(1), 0
        self.owner, self.controller = Person(shop, "olga", "owner"), Person(shop, "cora", "controller")
        self.stock, self.accepted = self.site_stock(), Units()
        self.figures: Counter[str] = Counter()
        # Purchase orders and transfers on their way, each with the date of its arrival. The sample begins with one.
        self.deliveries = [(order["expected_date"], order) for order in self.documents()]
        self.opening_orders = self.units_of(self.documents())
        for name, lead_days, pack, items in (("kiln", 4, 6, list(ITEMS)[:6]), ("loom", 8, 2, list(ITEMS)[6:])):
            self.owner.add_supplier(self.controller, name, lead_days, pack, {item: ITEMS[item][0] // 2 for item in items})
        rows = [
            f"{date(day)},{site},{item},{units},{units * price / 100:.2f},GBP"
            for day in range(-IMPORTED_DAYS, 0)
            for site, share in ((STORE, 1), (DC, WEB_SHARE))
            for item, (price, rate) in ITEMS.items()
            if (units := self.poisson(rate * share))
        ]
        file = "\n".join(["date,site,item,units,net,currency", *rows]).encode()
        self.owner.call("SalesService/ImportSales", name="history.csv", file=base64.b64encode(file).decode())

    def poisson(self, mean: float) -> int:
        units, waited = 0, self.random.expovariate(mean)
        while waited < 1:
            units, waited = units + 1, waited + self.random.expovariate(mean)
        return units

    def at(self, site: str, method: str, **request: Any) -> Any:
        return json.loads(self.shop.service(f"node-{site}", "call", method, "--json", json.dumps(request | {"node": site}), "--output", "json"))

    def site_stock(self) -> Units:
        levels = [(site, level) for site in (DC, STORE) for level in self.at(site, "NodeService/ListStock")["levels"]]
        return Units({(site, level["stock_key"]["item"]): level["on_hand"] for site, level in levels})

    def desk_stock(self) -> Units:
        items = self.owner.call("StockLevelService/ListStockLevels", by_site=True)["items"]
        return Units({(site["node"], one["item"]): site["quantities"]["on_hand"] for one in items for site in one["sites"]})

    def documents(self) -> list[Any]:
        orders = self.owner.call("SupplyService/ListPurchaseOrders", page_size=1000)["purchase_orders"]
        return [*orders, *self.owner.call("TransferService/ListTransfers", page_size=1000)["transfers"]]

    @staticmethod
    def units_of(documents: list[Any], with_cancelled: bool = False) -> Units:
        units = Units()
        for document in documents:
            for line in document["lines"]:
                key = document.get("node") or document["destination_node"], line["stock_key"]["item"]
                units[key] += line["quantity"] - (0 if with_cancelled else line.get("cancelled", 0))
        return units

    def receive(self) -> None:
        for document in [document for due, document in self.deliveries if due <= date(self.day)]:
            goods = {line["line"]: {"stock_key": line["stock_key"], "quantity": line["quantity"] - line.get("cancelled", 0)} for line in document["lines"]}
            if "transfer_id" in document:
                lines = [line | {"line": number} for number, line in goods.items() if line["quantity"]]
                origin = {"transfer_id": document["transfer_id"], "source_node": document["source_node"]}
                self.at(document["destination_node"], "TransferService/ReceiveTransfer", lines=lines, **origin)
            else:
                lines = [line | {"inbound_line": number} for number, line in goods.items()]
                self.at(document["node"], "NodeService/ReceiveStock", kind="purchase_order", inbound_id=f"po/{document['purchase_order_id']}", lines=lines)
            self.stock.update(self.units_of([document]))
        self.deliveries = [(due, document) for due, document in self.deliveries if due > date(self.day)]

    def ship(self) -> None:
        def has_work() -> bool:
            return all(node["work_acknowledged_seq"] >= node["work_seq"] for node in self.owner.call("NetworkService/ListNodes")["nodes"])

        until("the sites have their work", has_work)
        for site in (DC, STORE):
            parcels: dict[str, list[Any]] = {}
            for task in self.at(site, "NodeService/ListTasks", open_only=True)["tasks"]:
                units = task["quantity"] - task["shipped"] - task["cancelled"]
                parcels.setdefault(task["order_id"], []).append({"allocation": task["allocation"], "quantity": units})
                self.stock[site, task["stock_key"]["item"]] -= units
            for lines in parcels.values():
                self.at(site, "NodeService/ShipItems", lines=lines, carrier="own")

    def trade(self, season: float) -> None:
        if web := [sale_line(item, units, price) for item, (price, rate) in ITEMS.items() if (units := self.poisson(rate * season * WEB_SHARE))]:
            self.owner.place_order(f"WEB-{self.day}", web)
        self.ship()
        wanted = Units({(STORE, item): self.poisson(rate * season) for item, (_, rate) in ITEMS.items()})
        if sold := wanted & self.stock:
            lines = [sale_line(item, units, ITEMS[item][0]) for (_, item), units in sold.items()]
            sale = {"sale_id": f"TILL-{self.day}", "sold_time_ms": int((START + timedelta(self.day)).timestamp()) * 1000}
            self.at(STORE, "CounterService/RecordSale", currency_code="GBP", tender="cash", lines=lines, **sale)
            self.stock.subtract(sold)
        self.figures.update(wanted=wanted.total(), sold=sold.total(), web=sum(line["quantity"] for line in web), held=self.stock.total())

    def proposals(self) -> dict[tuple[str, str], Any]:
        self.owner.wait_for_plan()
        return {(one["node"], one["item"]): one for one in self.owner.call("PlanningService/ListProposals")["proposals"]}

    def review(self) -> None:
        until("the desk has the stock", lambda: self.desk_stock() == self.stock)
        plans = {(site, item): self.owner.call("PlanningService/GetItemPlan", item=item, node=site) for site in (DC, STORE) for item in ITEMS}
        incoming = Units({key: plan["incoming"] for key, plan in plans.items()})
        expect(f"incoming on day {self.day}", incoming, self.units_of([document for _, document in self.deliveries]))
        if not (proposals := self.proposals()):
            return
        answer = self.owner.accept(list(proposals.values()))
        skipped = [one["proposal_id"] for one in answer["skipped"]]
        accepted = Units({key: one["quantity"] for key, one in proposals.items() if one["proposal_id"] not in skipped})
        self.accepted.update(accepted)
        self.figures.update(accepted=len(accepted), orders=len(answer["purchase_order_ids"]), transfers=len(answer["transfer_ids"]))
        self.owner.call("PlanningService/RunPlan")
        for order_id in answer["purchase_order_ids"]:
            self.buy(order_id)
        for key, again in self.proposals().items():
            # What one source could not give may come from another.
            if key in accepted and again["source"] == proposals[key]["source"] and "fell short" not in str(again["notes"]):
                plan = self.owner.call("PlanningService/GetItemPlan", node=key[0], item=key[1])
                expect(f"incoming of {again}", plan["incoming"], incoming[key] + accepted[key])
                print(f"\nday {self.day}, {key}: {proposals[key]['arithmetic']}\n  then {again['arithmetic']}", file=sys.stderr)
                self.figures["raised"] += 1
        transfers = [self.owner.call("TransferService/GetTransfer", transfer_id=one)["transfer"] for one in answer["transfer_ids"]]
        self.deliveries += [(transfer["expected_date"], transfer) for transfer in transfers if transfer["state"] != "cancelled"]
        if skipped:
            self.review()

    def buy(self, order_id: str) -> None:
        def order() -> Any:
            return self.owner.call("PurchaseService/GetPurchase", purchase_order_id=order_id)["purchase"]

        self.owner.call("PurchaseService/SubmitPurchase", purchase_order_id=order_id, version=order()["version"])
        if order()["state"] == "waiting":
            self.controller.call("PurchaseService/DecidePurchase", purchase_order_id=order_id, version=order()["version"], approve=True)
            self.figures["approved"] += 1
        until(f"{order_id} is placed", lambda: order()["is_placed"])
        placed = self.owner.call("SupplyService/GetPurchaseOrder", purchase_order_id=order_id)["purchase_order"]
        arrival = datetime.fromisoformat(placed["expected_date"]) + timedelta(self.random.choice([0, 0, 1, 2]))
        self.deliveries.append((str(arrival.date()), placed))

    def audit(self) -> None:
        expect("ordered units", self.units_of(self.documents(), with_cancelled=True), self.accepted + self.opening_orders)
        expect("the sites' stock", self.site_stock(), self.stock)
        until("the desk has the stock", lambda: self.desk_stock() == self.stock)
        values = [value for value in self.owner.call("LedgerService/ListStockValues")["values"] if value["quantity"]]
        expect("the books' stock", Units({(value["node"], value["item"]): value["quantity"] for value in values}), self.stock)
        balances = self.owner.call("LedgerService/GetTrialBalance")["balances"]
        inventory = sum(one["debit_minor"] - one["credit_minor"] for one in balances if "Inventory" in one["account"])
        expect("the inventory accounts", inventory, sum(value["value_minor"] for value in values))
        expect("differences in the books", self.owner.call("LedgerService/GetDifferences")["differences"], [])
        expect("suspense", self.owner.call("LedgerService/ListSuspense")["items"], [])


def run(shop: Shop, clock: Path, days: int) -> Counter[str]:
    business = Business(shop)
    while business.day < days or business.deliveries:
        business.receive()
        if business.day < days:
            if business.day % 7 == 0:
                business.review()
            business.trade(1 + math.sin(math.pi * business.day / days) / 2)
        business.day += 1
        set_clock(clock, business.day)
        print(".", end="", file=sys.stderr, flush=True)
    business.audit()
    return business.figures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="stockmesh-sim")
    parser.add_argument("--days", type=int, default=182)
    arguments, started = parser.parse_args(), time.monotonic()
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None) or sys.exit("install libfaketime")
    with tempfile.TemporaryDirectory(prefix="planning-year-") as folder:
        clock = Path(folder, "clock")
        set_clock(clock, 0)
        faked = {"LD_PRELOAD": str(library), "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        shop = Shop.started(arguments.program, Path(folder, "shop"), environment=faked)
        try:
            figures = run(shop, clock, arguments.days)
        finally:
            shop.stop()
        expect("errors in the logs", [line for log in shop.folder.glob("logs/*") for line in log.read_text().splitlines() if "ERROR" in line], [])
    fill_rate, cover_days = figures["sold"] / figures["wanted"], figures["held"] / (figures["sold"] + figures["web"])
    print(f"\n{arguments.days} days in {time.monotonic() - started:.0f} s. Nothing was ordered twice, and stock and books agree.")
    print("{accepted} proposals became {transfers} transfers and {orders} purchase orders, of which {approved} needed approval.".format_map(figures))
    print(f"The next plan asked for more in {figures['raised']} cases.")
    print(f"The store served {fill_rate:.1%} of {figures['wanted']:,} units, with {cover_days:.0f} days of stock in the network.")
    return 0 if fill_rate >= 0.9 and cover_days < 70 and figures["raised"] < 0.03 * figures["accepted"] else 1


if __name__ == "__main__":
    sys.exit(main())

"""A business under load is killed at random moments and loses its folder, or only its data. Each restore is compared with what was acknowledged.

    python3 -m tests.scenarios.operations.losses --program target/debug/stockmesh --weed PATH [--rounds 20] [--data-rounds 3] [--seed N] [--impatient]

A lost folder is restored from the storage alone, and may cost the last seconds. With only `data` lost, nothing may be missing. Nothing reaches
the world twice. Sites open after two seconds, except in the last round: that waits the usual five minutes, unless --impatient is given.
"""

import argparse
import http.server
import itertools
import json
import os
import random
import re
import shutil
import signal
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from threading import Event
from typing import ClassVar

from tests.support.callers import Json, Person, request_id
from tests.doubles.desk_doubles import HOST, Listener
from tests.doubles.outside_world import Storage, World, news_of, storage
from tests.scenarios.operations.restore_repeats import SUPPLIER, Trade, restore, send_backups_away
from tests.support.launcher import Shop, run
from tests.support.sample_business import Office, eventually, expect, sample

PLACE = {"country_code": "GB", "postal_code": "LS1 1AA"}
AIM_SECONDS = 5
KINDS = {"order", "payment", "label", "shipment", "refund", "sale", "invoice", "item", "price", "purchase", "placed purchase"}
NUMBERS = itertools.count(1)
# A fault does not end the run, because later rounds still measure.
FAULTS: set[str] = set()


def note_faults(faults: list[str]) -> None:
    for fault in sorted(set(faults) - FAULTS):
        print(f"FAULT: {fault}", flush=True)
    FAULTS.update(faults)


class Webhooks(http.server.BaseHTTPRequestHandler):
    """The ids under which each event came."""

    ids: ClassVar[dict[str, list[str]]] = defaultdict(list)

    def do_POST(self) -> None:
        with suppress(OSError, ValueError):
            event = json.loads(self.rfile.read(int(self.headers["content-length"])))
            self.ids[f"{event['type']} of {event['data']['order_id']}"].append(self.headers["webhook-id"])
            self.wfile.write(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n")


@dataclass
class Work:
    """Something that the business has acknowledged."""

    kind: str
    name: str
    time: float
    is_there: Callable[[], object]


class Killed(Exception):
    """The business is gone."""


class Load:
    """One round's trade. Each kind of step repeats on a thread of its own, and notes how to find its work again."""

    def __init__(self, shop: Shop, world: World) -> None:
        self.shop, self.world, self.owner, self.killed = shop, world, Person.owner(shop), Event()
        self.done: list[Work] = []
        self.sold = shop.level()["sold_total"]
        self.sold_after = cache(lambda: shop.level()["sold_total"])
        self.steps: list[Callable[[], object]] = [self.order, self.shipment, self.refund, self.sale, self.invoice, self.item, self.purchase]

    def note(self, kind: str, name: str, is_there: Callable[[], object]) -> None:
        self.done.append(Work(kind, name, time.monotonic(), is_there))

    def repeat(self, step: Callable[[], object]) -> None:
        try:
            while not self.killed.wait(0.3):
                step()
        except Exception as error:
            if not self.killed.is_set():
                note_faults([f"{step.__name__}: {error!r}"])

    def wait(self, what: str, fault: Callable[[], object]) -> None:
        eventually(what, lambda: not self.killed.is_set() and fault())
        if self.killed.is_set():
            raise Killed

    def answer(self, path: str, request: Json | None = None) -> str:
        """Empty if it is refused."""
        status, text = self.owner.request(path, None if request is None else json.dumps(request).encode(), "application/json")
        return text if status == 200 else ""

    def quote(self, item: str) -> str:
        return self.answer("/v1/prices/quote", {"channel": "web", "currency_code": "GBP", "lines": [{"item": item, "quantity": 1}]})

    def order(self) -> str:
        number = next(NUMBERS)
        order_id, name, street = f"LOSS-{number}", f"Buyer{number}x", f"{number} Long Lane"
        line = {"line": 1, "stock_key": {"item": self.shop.item}, "quantity": 1, "price": json.loads(self.quote(self.shop.item))["lines"][0]["price"]}
        order = {"order_id": order_id, "channel": "web", "currency_code": "GBP", "payment_terms": "prepaid", "ship_to": PLACE, "lines": [line]}
        customer = {"name": name, "email": f"{name.lower()}@example.com", "address": PLACE | {"lines": [street], "city": "Leeds"}}
        self.owner.call("orders", {"order": order, "customer": customer})
        self.note("order", order_id, lambda: name in (page := self.answer(f"/orders/{order_id}")) and street in page)
        payment = {"payment_id": f"p-{order_id}", "kind": "card", "method": "pm_card", "amount": {"currency_code": "GBP", "minor": 1800}}
        self.owner.call(f"orders/{order_id}/payments", payment)
        self.note("payment", order_id, lambda: f"p-{order_id}" in self.answer("/v1/PaymentService/GetOrderMoney", {"order_id": order_id}))
        return order_id

    def paid_order(self) -> str:
        order_id = self.order()
        self.wait(f"the capture of {order_id}", lambda: '"captured_minor":1800' not in self.answer("/v1/PaymentService/GetOrderMoney", {"order_id": order_id}))
        return order_id

    def labels(self, order_id: str) -> list[str]:
        """Each time that they are looked at, the order must have the same."""
        found = [parcel["tracking"] for parcel in self.owner.call("ParcelService/ListParcels", {"order_id": order_id})["parcels"] if parcel["tracking"]]
        for tracking in found:
            self.world.hear(f"the label of {order_id}", tracking)
        return found

    def shipment(self) -> None:
        order_id = self.paid_order()
        self.wait(f"the site of {order_id}", lambda: not self.shop.sites_of(order_id))
        site, label = f"node-{self.shop.sites_of(order_id)[0]}", self.shop.folder.with_name(f"{order_id}.txt")

        def unlabelled() -> object:
            said = self.shop.service(site, "work", "label", f"S-{order_id}", "--order", order_id, "--file", str(label), succeeds=None)
            return not label.exists() and said

        def is_shipped() -> bool:
            said = self.shop.service("coordinator-1", "order", "get", order_id, "--output", "json", succeeds=None)
            return bool(re.search(r'"shipped": ?1', said))

        self.wait(f"the label of {order_id}", unlabelled)
        self.wait(f"the parcel of {order_id}", lambda: not self.labels(order_id))
        self.note("label", order_id, lambda: self.labels(order_id))
        ship = ["ship", "--order", order_id, "--shipment-id", f"S-{order_id}"]
        self.wait(f"the shipment of {order_id}", lambda: "shipment id" not in (said := self.shop.service(site, *ship, succeeds=None)) and said)
        self.note("shipment", order_id, is_shipped)

    def refund(self) -> None:
        order_id = self.paid_order()
        refunds = f"/v1/orders/{order_id}/refunds"
        self.owner.do(f"orders/{order_id}/cancel", lines=[{"line": 1, "quantity": 1}])
        self.wait(f"the cancellation of {order_id}", lambda: '"cancelled_refundable_minor":1800' not in self.answer(refunds))
        self.owner.do(f"orders/{order_id}/refunds", refund_id=f"r-{order_id}", cancelled=True)
        self.note("refund", order_id, lambda: f"r-{order_id}" in self.answer(refunds))

    def sale(self) -> None:
        sale_id = f"sale-{next(NUMBERS)}"
        self.shop.service(f"node-{self.shop.store}", "sell", "--sale-id", sale_id, "--item", f"{self.shop.item}=1@18.00", "--currency", "GBP", "--tax", "GB:20", "--tax-included")
        self.sold = sold = self.sold + 1
        self.note("sale", sale_id, lambda: self.sold_after() >= sold)

    def invoice(self) -> None:
        sales = [work.name for work in self.done if work.kind == "sale"]
        if not sales or any(work.kind == "invoice" and work.name == sales[-1] for work in self.done):
            return
        request = {"request_id": request_id(), "sale_id": sales[-1], "node": self.shop.store, "customer": "cafe"}
        self.wait(f"the invoice of {sales[-1]}", lambda: self.owner.refusal("BillingService/IssueInvoice", request))
        bill = self.owner.call("BillingService/IssueInvoice", request)["bills"][0]
        self.world.hear(bill["bill_id"], sales[-1])
        self.note("invoice", sales[-1], lambda: self.answer("/v1/BillingService/GetBill", {"entity": bill["entity"], "number": bill["number"]}))

    def at_coordinator(self, method: str, request: Json) -> str:
        return self.shop.service("coordinator-1", "call", method, "--json", json.dumps(request), "--output", "json", succeeds=None)

    def item(self) -> None:
        item, change = f"NEW-{next(NUMBERS)}", request_id()
        values = [("", "name", f"Gift {item}"), (item, "weight_grams", "100"), (item, "status", "active")]
        product = {"product_id": item.lower(), "edits": [{"item": of, "field": field, "value": value} for of, field, value in values]}
        self.owner.call("ProductService/SubmitProductChange", {"request_id": change, "products": [product]})
        self.wait(item, lambda: (state := self.owner.call("ProductService/GetProductChange", {"change_id": change})["change"]["state"]) != "done" and state)
        self.note("item", item, lambda: f"Gift {item}" in self.at_coordinator("ItemService/GetItem", {"item": item}))
        price = {"item": item, "currency_code": "GBP", "taxes_inside": True, "steps": [{"from_quantity": 1, "each_minor": 1234}]}
        self.owner.do("PriceService/ChangePrices", reason="new", prices=[price])
        self.note("price", item, lambda: '"total_minor":1234' in self.quote(item))
        self.killed.wait(1)

    def purchase(self) -> None:
        # An item takes only 64 open supplies.
        items = [work.name for work in self.done if work.kind == "item"]
        if not items:
            return
        self.shop.service("coordinator-1", "node", "range", self.shop.store, items[-1], "--wait", "30")
        draft = {"supplier_id": SUPPLIER, "node": self.shop.store, "lines": [{"item": items[-1], "quantity": 60, "line_cost_minor": 60 * 540}]}
        named = {"purchase_order_id": self.owner.do("PurchaseService/SavePurchase", draft=draft, submit=True)["purchase"]["purchase_order_id"]}
        self.world.hear(named["purchase_order_id"], f"purchase {next(NUMBERS)}")
        self.note("purchase", named["purchase_order_id"], lambda: self.answer("/v1/PurchaseService/GetPurchase", named))
        self.wait(f"{named}", lambda: not self.owner.call("PurchaseService/GetPurchase", named)["purchase"]["is_placed"])
        self.note("placed purchase", named["purchase_order_id"], lambda: SUPPLIER in self.at_coordinator("SupplyService/GetPurchaseOrder", named))
        self.owner.do("PurchaseDocumentService/SendPurchase", **named)
        self.killed.wait(1)

    def missing(self) -> list[Work]:
        """Looks until the read models bring nothing more."""
        self.owner, missing = Person.owner(self.shop), self.done
        while len(still := [work for work in missing if not work.is_there()]) < len(missing) and still:
            missing = still
            time.sleep(1)
        return still


def kill(load: Load) -> float:
    """Kills the launcher and the commands that this script has started, and its descendants. Returns the time."""
    rows = [line.split(maxsplit=2) for line in run(["ps", "-e", "-ww", "-o", "pid=,ppid=,args="], {}).splitlines()]
    pids = [pid for pid, parent, command in rows if parent == str(os.getpid()) and command.startswith(f"{load.shop.program} ")]
    for known in pids:
        pids.extend(pid for pid, parent, _ in rows if parent == known)
    load.killed.set()
    killed = time.monotonic()
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGKILL)
    eventually("the end of the processes", lambda: pids and set(run(["ps", "-o", "state=", "-p", ",".join(pids)], {}, succeeds=None).split()) - {"Z"})
    return killed


def stored_backup(shop: Shop, after_ms: float) -> Path:
    office = Office(shop)
    eventually("the stored backup", lambda: (status := office.backups())["stored_time_ms"] < after_ms and status)
    return Path(office.backups()["good_file"])


def trade_until_killed(load: Load, backup_after_ms: float, kinds: set[str], seconds: float) -> tuple[float, Path]:
    """Trades until there are a backup and these kinds of work, and for some seconds more. Returns the time of the kill, and the backup."""
    with ThreadPoolExecutor(len(load.steps)) as pool:
        threads = [pool.submit(load.repeat, step) for step in load.steps]
        try:
            backup = stored_backup(load.shop, backup_after_ms)
            eventually("work of each kind", lambda: not FAULTS and kinds - {work.kind for work in load.done})
            time.sleep(seconds)
        finally:
            killed = kill(load)
            # A command that began meanwhile would call until its deadline.
            while wait(threads, timeout=0.5).not_done:
                kill(load)
    return killed, backup


def judge(world: World) -> None:
    twice = [f"{event} has the ids {ids}" for event, ids in Webhooks.ids.items() if len(set(ids)) > 1]
    events = Counter(one for ids in Webhooks.ids.values() for one in set(ids))
    twice += [f"{one} names {count} events" for one, count in events.items() if count > 1]
    twice += [f"{name} is captured twice" for name, intent in world.provider.intents.items() if intent["amount_received"] > intent["amount"]]
    # Receivers of webhooks skip an id that they know. Few mailboxes do, so a mail counts each time.
    twice += [f"{news} is sent {count} times" for news, count in Counter(map(news_of, world.mails())).items() if count > 1]
    note_faults(twice + world.repeats())


def open_business(program: Path, folder: Path, world: World, bucket: Storage) -> Shop:
    with sample(program, folder) as shop:
        Person.owner(shop).set_approvals(style="owner")
        shop.service(f"node-{shop.store}", "receive", "--line", f"{shop.item}=9000@48600.00", "--currency", "GBP")
    (folder / "settings/desk.toml").write_text(f'{world.settings}[webhooks]\nprivate_hosts = ["{HOST}"]\n')
    with shop.up():
        trade, hook = Trade(shop, world, 0), f"http://{HOST}:{Listener(0, Webhooks).port}/"
        trade.owner.call("webhooks", {"webhook_id": "shop", "url": hook, "types": ["order.placed", "order.cancelled", "refund.committed", "shipment.dispatched"]})
        trade.invoice()
        send_backups_away(trade, bucket)
    return shop


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    parser.add_argument("--weed", type=Path, required=True, help="the program of SeaweedFS")
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--data-rounds", type=int, default=3)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--impatient", action="store_true")
    arguments = parser.parse_args()
    work, draw = Path(tempfile.mkdtemp(prefix="stockmesh-losses-")), random.Random(arguments.seed)
    print(f"Seed {arguments.seed}. After a failure, folders and logs stay in {work}", flush=True)
    os.environ["XDG_STATE_HOME"] = str(work / "state")
    rounds = ["data"] * arguments.data_rounds + ["folder"] * arguments.rounds
    world, losses, kinds, restored_ms = World(work), [0.0], set[str](), 1.0
    last: tuple[str, Load, float] | None = None
    with storage(arguments.weed, work / "storage") as bucket:
        shop = open_business(arguments.program.resolve(), work / "shop", world, bucket)
        # Each start compares the round before, and then plays the next.
        for number, lost in enumerate([*rounds, ""], 1):
            if number == len(rounds) and not arguments.impatient:
                (shop.folder / "settings/node.toml").unlink()
            with suppress(Killed), shop.up():
                if last:
                    was_lost, load, killed = last
                    missing = load.missing()
                    kinds |= {one.kind for one in load.done}
                    losses.append(max([0.0, *(killed - one.time for one in missing)]))
                    told = f"{len(missing)} of {len(load.done)} steps are lost, of the last {losses[-1]:.1f} s: {[f'{one.kind} {one.name}' for one in missing]}"
                    print(f"round {number - 1}, {was_lost} lost, back after {time.monotonic() - killed:.0f} s: {told}", flush=True)
                    note_faults([f"round {number - 1} has lost work"] if losses[-1] > AIM_SECONDS or (missing and was_lost == "data") else [])
                    Office(shop).make_checks()
                    judge(world)
                if not lost:
                    Load(shop, world).shipment()
                    shop.sell()
                    shop.run("status", "--check")
                    judge(world)
                    break
                # Trade slows the backup that follows each restore, so only every fourth round overlaps them.
                if number % 4:
                    stored_backup(shop, restored_ms)
                load = Load(shop, world)
                killed, backup = trade_until_killed(load, restored_ms, KINDS - kinds, draw.uniform(3, 9))
                last = (lost, load, killed)
                raise Killed
            if lost == "data":
                shutil.rmtree(shop.folder / "data")
            else:
                shutil.rmtree(work / "state", ignore_errors=True)
            said = restore(shop, "storage" if lost == "folder" else "folder", backup, bucket)
            expect(("The sites open in at most 300 seconds" in said) == (number == len(rounds) and not arguments.impatient), said)
            restored_ms = time.time() * 1000
    counts = f"{len(world.provider.intents)} charges, {len(world.provider.refunds)} refunds, {len(world.mails())} mails, {len(Webhooks.ids)} webhooks"
    print(f"Compared: {', '.join(sorted(kinds))}. The world has {counts} and {len(world.names)} numbers and labels")
    print(f"At most {max(losses):.1f} s of acknowledged work were lost")
    print(f"{sum(len(ids) > 1 for ids in Webhooks.ids.values())} webhooks came more than once")
    expect(not FAULTS, f"{len(FAULTS)} faults, see above")
    shutil.rmtree(work)


if __name__ == "__main__":
    main()

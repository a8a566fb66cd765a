"""A distribution center's day: six pickers and four packers ship real orders through the floor's own requests.

    python3 -m tests.scenarios.floor.warehouse_day --program target/debug/stockmesh --orders-file ../shared/data/uci-online-retail-2010-12-to-2011-02.csv.gz [--orders 1000]

Networks drop, answers get lost, customers cancel, bins are empty, and pickers leave in mid-batch. The script keeps its own account of what lies in
each bin and tote, and packs from that. The orders are those of Daqing Chen's Online Retail data; weights and the layout are invented.
"""

import argparse
import csv
import gzip
import html
import itertools
import json
import random
import re
import shutil
import tempfile
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from pathlib import Path
from urllib.parse import parse_qs, urlencode, urlsplit

from tests.support.callers import Certified, Json, request_id
from tests.support.office_staff import Session
from tests.support.sample_business import eventually, expect
from tests.support.warehouse_site import SITE, Site, warehouse

Lines = list[tuple[str, int, int]]
PICKERS, PACKERS, TROLLEYS, TOTES = 6, 4, 14, 12
UNIT_GRAMS, MOST_LINES = 60, 100
# Aisles of 30 m with a bin every half metre on both sides, 3 m apart, and open at both ends. Packing is at the front of the first.
BINS_IN_AISLE, AISLE_M, PITCH_M = 120, 30.0, 3.0
# Shares of orders, items, lines and batches.
CANCELLED, EMPTY, OFFLINE, ANSWER_LOST, LEAVES = 0.03, 0.02, 0.02, 0.01, 0.15
OPEN_ORDERS, STALL_SECONDS = 150, 90


def read_orders(path: Path, count: int) -> dict[str, Lines]:
    """Sales of goods. Longer orders keep their first lines, and an item keeps its first price: others would wait for approval."""
    orders, prices = dict[str, Lines](), dict[str, int]()
    with gzip.open(path, "rt") as file:
        for invoice, rows in itertools.groupby(csv.DictReader(file), lambda row: row["InvoiceNo"]):
            goods = [row for row in rows if row["StockCode"][:5].isdigit() and int(row["Quantity"]) > 0 and Decimal(row["UnitPrice"]) > 0]
            if goods and len(orders) < count:
                lines = [(f"U{row['StockCode'].upper()}", int(row["Quantity"]), int(Decimal(row["UnitPrice"]) * 100)) for row in goods[:MOST_LINES]]
                orders[f"U{invoice}"] = [(item, units, prices.setdefault(item, each)) for item, units, each in lines]
    return orders


def product(item: str) -> Json:
    values = [("", "name", f"Gift {item}"), (item, "weight_grams", str(UNIT_GRAMS)), (item, "status", "active")]
    return {"product_id": item.lower(), "edits": [{"item": of, "field": field, "value": value} for of, field, value in values]}


def metres(places: list[int]) -> float:
    """From packing past these places of the walk, and back."""

    def spot(place: int) -> tuple[int, float]:
        aisle, depth = place // BINS_IN_AISLE, place % BINS_IN_AISLE // 2 * AISLE_M / (BINS_IN_AISLE // 2)
        return aisle, AISLE_M - depth if aisle % 2 else depth

    spots = [(0, 0.0), *map(spot, places), (0, 0.0)]
    legs = (abs(y - v) if x == u else abs(x - u) * PITCH_M + min(y + v, 2 * AISLE_M - y - v) for (x, y), (u, v) in itertools.pairwise(spots))
    return sum(legs)


class Day:
    """The goods as they really lie, and what people have done."""

    def __init__(self, site: Site, orders: dict[str, Lines], seed: int) -> None:
        self.site, self.orders, self.random = site, orders, random.Random(seed)
        self.goods, self.lock = defaultdict[str, Counter[str]](Counter), threading.RLock()
        self.in_hand = defaultdict[str, threading.Lock](threading.Lock)
        self.walk: dict[str, int] = {}
        self.home: dict[str, int] = {}
        self.tally, self.parcels, self.walked = Counter[str](), Counter[str](), 0.0
        self.cancelled, self.abandoned, self.put_back = set[str](), dict[str, str](), set[int]()
        self.is_over, self.progress = False, time.monotonic()

    def stock(self) -> None:
        """A pick bin for each item, with most of its demand, and ample reserve at the far end."""
        demand, price = Counter[str](), dict[str, int]()
        for item, units, each in itertools.chain(*self.orders.values()):
            demand[item], price[item] = demand[item] + units, each
        items, site = sorted(demand), self.site
        for start in range(0, len(items), 200):
            site.edit([product(item) for item in items[start : start + 200]])
            steps = {item: [{"from_quantity": 1, "each_minor": price[item]}] for item in items[start : start + 200]}
            site.owner.do("PriceService/ChangePrices", reason="opening", prices=[{"item": item, "currency_code": "GBP", "steps": one} for item, one in steps.items()])
        site.shop.service("coordinator-1", "node", "range", SITE, "--all", "--wait", "120")
        self.home = {item: place for place, item in enumerate(items)}
        far = (len(items) // BINS_IN_AISLE + 1) * BINS_IN_AISLE
        for start in range(0, len(items), 100):
            bins, lines = {}, []
            for item in items[start : start + 100]:
                place, is_empty = self.home[item], self.random.random() < EMPTY
                shares = [(f"P{place}", f"Z{place // BINS_IN_AISLE}", place, demand[item] if self.random.random() < 0.9 else demand[item] // 2 + 1)]
                for name, zone, walk, units in [*shares, (f"Q{place // 20}", "reserve", far + place // 20, 3 * demand[item])]:
                    bins[name], self.walk[name] = {"bin": name, "zone": zone, "walk_order": 2_000 + walk}, walk
                    cost = {"currency_code": "GBP", "minor": 50 * units}
                    lines.append({"stock_key": {"item": item}, "quantity": units, "condition": "sellable", "cost": cost, "units": [{"quantity": units, "bin": name}]})
                    self.goods[name][item] -= units if is_empty and zone != "reserve" else 0
            site.change("StockService/SetBins", set=list(bins.values()))
            for half in (0, 100):
                if part := lines[half : half + 100]:
                    site.change("NodeService/ReceiveStock", receipt_id=f"day-{start}-{half}", kind="opening_stock", reference="day", lines=part)
        for held in self.holdings():
            self.goods[held["bin"]][held["stock_key"]["item"]] += held["quantity"]
        trolleys = [{"name": f"T{number:02}", "totes": TOTES, "tote_litres": 80, "tote_kg": 25} for number in range(1, TROLLEYS + 1)]
        site.read("FulfillmentService/SetEquipment", trolleys=trolleys)
        # Beyond the sample's capacity, orders would be planned for later days.
        planner = Certified(site.shop, "network-planner", "planner")
        network = planner.call("coordinator-1", "NetworkDataService/GetNetworkData", {})["data"]
        next(terms for terms in network["sites"] if SITE in terms["nodes"])["shipments_per_day"] = 0
        planner.call("coordinator-1", "NetworkDataService/SetNetworkData", {"request_id": request_id(), "data": network})

    def holdings(self) -> list[Json]:
        return [held for held in self.site.listed("StockService/ListHoldings", "holdings") if held["condition"] == "sellable"]

    def move(self, item: str, units: int, source: str, target: str) -> int:
        with self.lock:
            units = min(units, self.goods[source][item])
            self.goods[source][item] -= units
            self.goods[target][item] += units
            self.progress = time.monotonic() if units else self.progress
            return units

    def count(self, **what: int) -> None:
        with self.lock:
            self.tally.update(what)

    def open_orders(self) -> set[str]:
        return self.orders.keys() - self.parcels.keys() - self.cancelled

    def sell(self) -> None:
        """Orders come as the backlog allows. Some are cancelled a while later, in whatever state they are by then."""
        placed: list[str] = []
        for order_id, lines in self.orders.items():
            while len(self.open_orders() & set(placed)) >= OPEN_ORDERS and not self.is_over:
                time.sleep(0.2)
            self.site.order(order_id, lines)
            placed.append(order_id)
            if self.random.random() < CANCELLED:
                self.cancel(self.random.choice(sorted(self.open_orders() & set(placed))[:60]))

    def cancel(self, order_id: str) -> None:
        lines = [{"line": line, "quantity": units} for line, (_, units, _) in enumerate(self.orders[order_id], 1)]
        if not self.site.owner.refusal(f"orders/{order_id}/cancel", {"lines": lines}):
            self.cancelled.add(order_id)


class Handheld(Session):
    """Numbers its steps, and keeps them while its network is gone."""

    def __init__(self, day: Day, name: str, role: str = "associate") -> None:
        super().__init__("http://{}:{}".format(*day.site.floor))
        self.day, self.name, self.random = day, name, random.Random(f"{day.random.random()}")
        self.numbers, self.queue, self.offline = itertools.count(1), list[Json](), 0
        self.badge = day.site.hire(name, role)

    def sign_in(self, station: str = "") -> None:
        badge = urlencode({"node": SITE, "badge": self.badge[0], "pin": self.badge[1]}).encode()
        eventually("the badge", lambda: self.request("/sign-in", badge)[0] != 200)
        self.request("/station", urlencode({"name": station}).encode())
        self.ticket = re.findall(r'data-ticket="([^"]+)"', self.request("/more")[1])[0]
        cookies = "; ".join(f"{one.name}={one.value}" for one in self.cookies.cookiejar)
        self.cookies.cookiejar.clear()
        self.opener.addheaders = [("Cookie", f"{cookies}; floor_handheld={self.name}")]

    def step(self, waits: bool = False, **fields: object) -> Json:
        made = {"handheld": self.name, "number": next(self.numbers), "made": time.time_ns() // 10**6, "ticket": self.ticket}
        self.queue.append(fields | made | ({"waits": "yes"} if waits else {}))
        self.offline = 0 if waits else max(0, self.offline - 1)
        return {} if self.offline else self.send()

    def send(self) -> Json:
        answer: Json = {}
        while self.queue:
            form = urlencode(self.queue[0]).encode()
            answer = json.loads(self.request("/do", form)[1])
            if answer.get("ok") and self.random.random() < ANSWER_LOST:
                expect(json.loads(self.request("/do", form)[1]).get("ok"), f"a repeat of {self.queue[0]} is refused")
                self.day.count(answers_lost=1)
            if not answer.get("later"):
                self.queue.pop(0)
        return answer

    def job(self, path: str) -> Json | None:
        found = re.findall(r'<script id="job"[^>]*>(.+?)</script>', self.request(path)[1])
        return json.loads(found[0]) if found else None

    def links(self, path: str, start: str) -> list[Json]:
        found = re.findall(f'href="({re.escape(start)}[^"]*)"', self.request(path)[1])
        return [{name: values[0] for name, values in parse_qs(urlsplit(html.unescape(link)).query).items()} for link in found]

    def news(self, job: str) -> Json:
        return dict(json.loads(self.request("/team", urlencode({"jobs": job, "leave": "true"}).encode())[1]))

    def put_goods_back(self) -> None:
        for task in self.news(f"/refused?{self.name}")["put_back"]:
            with self.day.in_hand[task["tote"]]:
                if task["number"] not in self.day.put_back:
                    self.day.put_back.add(task["number"])
                    self.day.move(task["item"], task["units"], task["tote"], task["bin"])
                    self.step(waits=True, do="put-right", refused=task["number"])
                    self.day.count(put_backs=1, taps=1)


def pick_line(hand: Handheld, job: Json, line: Json) -> bool:
    """Returns whether the bin had the units."""
    day, place = hand.day, line.get("place", "")
    if not hand.offline and hand.random.random() < OFFLINE:
        hand.offline = hand.random.randint(3, 15)
        day.count(networks_dropped=1)
    for part in line["parts"]:
        if units := day.move(line["item"], part["quantity"], place, line["to"]):
            hand.step(do="pick", allocation=part["allocation"], quantity=units, bin=place, batch=job["batch"])
        if units < part["quantity"]:
            return False
    day.count(scans=1, taps=int(line["quantity"] > 1))
    return True


def pick_batch(hand: Handheld, address: str) -> None:
    """The page follows the node every two seconds. Here it does so every 25 lines, and before "Missing"."""
    day, route, doubted = hand.day, list[int](), ""
    leaves_after = hand.random.randint(1, 40) if hand.random.random() < LEAVES else -1
    while (job := hand.job(address)) and job["lines"] and leaves_after:
        for line in job["lines"][:25]:
            route += [day.walk[line["place"]]] if line.get("place") in day.walk else []
            if not pick_line(hand, job, line):
                if doubted == line["id"]:
                    hand.step(do="empty-bin", item=line["key"], bin=line.get("place", ""))
                    day.count(empty_bins=1, taps=1)
                doubted = line["id"]
                break
            if not (leaves_after := leaves_after - 1):
                break
        hand.offline = 0
        hand.send()
    with day.lock:
        day.walked += metres(route)
    hand.put_goods_back()
    if job and job["lines"] and not leaves_after and hand.random.random() < 0.5:
        day.abandoned[job["trolley"]] = hand.name
        day.count(abandoned=1)
    elif job:
        hand.step(waits=True, do="batch-park" if leaves_after else "batch-back", batch=job["batch"])
        day.count(taps=1, given_back=int(not leaves_after))


def pick(hand: Handheld) -> bool:
    """Takes a trolley that somebody has left, or else an empty one."""
    day, page = hand.day, hand.request("/pick")[1]
    with day.lock:
        trolley, left_by = day.abandoned.popitem() if day.abandoned else ("", "")
    waiting = re.findall(r'name=(T\d+)"[^>]*><b>[^<]*</b> <small>Waits for a picker', page)
    empty = re.findall(r'name=(T\d+)"[^>]*><b>T\d+</b>', page)
    if not (trolley := trolley or hand.random.choice(waiting or empty or [""])):
        return False
    answer = hand.step(waits=True, do="batch-start", trolley=trolley, **{"from": left_by})
    if "batch=" not in (answer.get("go") or ""):
        return False
    day.count(scans=1, batches=1)
    pick_batch(hand, answer["go"])
    return True


def pack_order(hand: Handheld, job: Json) -> bool:
    day, order_id, tote = hand.day, job["orders"][0], job["packing"]["tote"]
    if hand.news(job["url"])["jobs"].get(job["url"], {}).get("owned"):
        return False
    wanted = sum((Counter({line["item"]: line["quantity"]}) for line in job["lines"]), Counter[str]())
    with day.in_hand[tote]:
        with day.lock:
            there = +day.goods[tote]
            taken = {item: day.move(item, units, tote, "shipped") for item, units in wanted.items()}
        units = {f"line.{line['id']}": line["quantity"] for line in job["lines"]}
        if not hand.step(True, **job["finish"], **units, box=job["packing"]["proposed"])["ok"]:
            for item, count in taken.items():
                day.move(item, count, "shipped", tote)
            return False
    is_right = there >= wanted if tote == job["trolley"] else there == wanted
    expect(is_right, f"{order_id} has shipped {wanted}, and {tote} held {there}")
    with day.lock:
        day.parcels[order_id] += 1
    is_single = tote == job["trolley"] and wanted.total() == 1
    day.count(scans=len(job["lines"]) + (not is_single), taps=sum(line["quantity"] > 1 for line in job["lines"]))
    return True


def pack(hand: Handheld) -> bool:
    """All packers go to the most urgent trolley. They scan a tote with goods, or an item that lies on the trolley."""
    for trolley in (link["trolley"] for link in hand.links("/pack", "/pack?trolley=")):
        with hand.day.lock:
            totes = [place.split("…")[0] for place, goods in hand.day.goods.items() if place.startswith(f"{trolley}-") and +goods]
            codes = totes + list(+hand.day.goods[trolley])
        hand.random.shuffle(codes)
        for code in codes:
            job = hand.job("/scan?" + urlencode({"code": code, "at": "pack", "trolley": trolley}))
            if job and "packing" in job and job["trolley"] == trolley and pack_order(hand, job):
                return True
    hand.news("")
    return False


def refill(hand: Handheld) -> bool:
    hand.put_goods_back()
    tasks = [task for task in hand.links("/refill", "/item?") if "to" in task]
    for task in {task["item"]: task for task in tasks}.values():
        key = re.findall(r'name="item" value="([^"]+)"', hand.request("/item?" + urlencode(task))[1])[0]
        units = hand.day.move(task["item"], int(task["refill"]), task["from"], task["to"])
        if units and hand.step(True, do="put", item=key, quantity=units, bin=task["to"], **{"from": task["from"]})["ok"]:
            hand.day.count(refills=1)
        else:
            hand.day.move(task["item"], units, task["to"], task["from"])
    return False


def work(hand: Handheld, once: Callable[[Handheld], bool]) -> None:
    try:
        while not hand.day.is_over:
            if not once(hand):
                time.sleep(1)
    finally:
        hand.day.is_over = True


def judge(day: Day) -> None:
    site, real, recorded = day.site, Counter[str](), Counter[str]()
    expect(not any(count > 1 for count in day.parcels.values()), f"packed twice: {day.parcels.most_common(3)}")
    tasks = [task for task in site.listed("NodeService/ListTasks", "tasks") if task["order_id"] in day.orders]
    expect(all(task["shipped"] + task["cancelled"] == task["quantity"] for task in tasks), "work is left")
    shipped = Counter[str]()
    for task in tasks:
        shipped[task["order_id"]] += task["shipped"]
    wrong = [order for order, lines in day.orders.items() if shipped[order] != (sum(units for _, units, _ in lines) if order in day.parcels else 0)]
    expect(not wrong, f"not shipped as ordered: {wrong}")
    printed = Counter(order for label in site.labels() for order in set(re.findall(r"U\d{6}\b", label)))
    expect(printed == Counter(day.parcels.keys() & day.orders.keys()), "a label is missing, or was printed twice")
    left = {place: +goods for place, goods in day.goods.items() if re.match(r"T\d\d", place) and +goods}
    expect(not left, f"goods are left on trolleys: {left}")
    for place, goods in day.goods.items():
        real.update(goods if place != "shipped" else {})
    for held in day.holdings():
        recorded[held["stock_key"]["item"]] += held["quantity"]
    # The manager looks for the units of each report, and finds those that are in the building.
    for report in site.listed("ExceptionService/ListExceptions", "exceptions"):
        if report["reported_lost"]:
            item = report["raised"]["stock_key"]["item"]
            found = max(0, min(report["reported_lost"], real[item] - recorded[item]))
            site.change("ExceptionService/ResolveException", exception_id=report["raised"]["exception_id"], resolution="searched", found=found)
            recorded[item] += found
            day.count(units_lost=report["reported_lost"] - found, units_found=found)
    # An empty bin that nobody was sent to is still on record.
    visited = {item for order in day.parcels.keys() & day.orders.keys() for item, _, _ in day.orders[order]}
    differ = {item: (real[item], recorded[item]) for item in visited if real[item] != recorded[item]}
    expect(not differ, f"shelves and record differ: {differ}")
    site.check_books()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    parser.add_argument("--orders-file", type=Path, required=True)
    parser.add_argument("--orders", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    folder = Path(tempfile.mkdtemp(prefix="stockmesh-warehouse-"))
    print(f"Seed {arguments.seed}. After a failure, logs stay in {folder}", flush=True)
    with warehouse(arguments.program.resolve(), folder / "shop", PACKERS) as site:
        day = Day(site, read_orders(arguments.orders_file, arguments.orders), arguments.seed)
        day.stock()
        staff = [(Handheld(day, f"picker{n}"), pick, "") for n in range(PICKERS)] + [(Handheld(day, "lead", "store-manager"), refill, "")]
        staff += [(Handheld(day, f"packer{n}"), pack, station) for n, station in enumerate(site.printers)]
        for hand, _, station in staff:
            hand.sign_in(station)
        begun = day.progress = time.monotonic()
        with ThreadPoolExecutor(len(staff) + 1) as pool:
            shifts = [pool.submit(day.sell), *(pool.submit(work, hand, once) for hand, once, _ in staff)]

            def is_busy() -> bool:
                with day.lock:
                    return bool(day.open_orders() or any(+goods for place, goods in day.goods.items() if re.match(r"T\d\d", place)))

            while is_busy() and not day.is_over and time.monotonic() - day.progress < STALL_SECONDS and not (shifts[0].done() and shifts[0].exception()):
                time.sleep(2)
            day.is_over = True
        for shift in shifts:
            shift.result()
        expect(not day.open_orders(), f"stuck: {sorted(day.open_orders())}")
        judge(day)
    shipped = day.parcels.keys() & day.orders.keys()
    alone = sum(metres(sorted(day.home[item] for item, _, _ in day.orders[order])) for order in shipped)
    lines, scans, taps = sum(len(day.orders[order]) for order in shipped), day.tally.pop("scans"), day.tally.pop("taps")
    print(f"{len(shipped)} orders with {lines} lines shipped, {len(day.orders) - len(shipped)} cancelled, in {time.monotonic() - begun:.0f} s: {dict(day.tally)}")
    print(f"An order took {scans / len(day.parcels):.1f} scans and {taps / len(day.parcels):.1f} taps or typed quantities")
    print(f"Pickers walked {day.walked:.0f} m, against {alone:.0f} m one by one: {day.walked / alone:.2f}")
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()

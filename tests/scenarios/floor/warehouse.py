"""Two pickers and two packers in the sample's warehouse, in Chromium. They tap every button twice. Then a parcel crosses a customs border.

    python3 -m tests.scenarios.floor.warehouse --program target/debug/stockmesh [--axe axe.min.js] [--shots DIR] [--only totes]

It needs chromium and chromedriver on PATH.
"""

import argparse
import json
import re
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from tests.support.callers import Json
from tests.support.cashier import Cashier
from tests.support.driver import Refused
from tests.support.handheld import FloorChecks, Hand, Wifi, until
from tests.support.paper import text_of
from tests.support.store_staff import sign_in, visit, words_on
from tests.support.warehouse_site import Site, warehouse

PARIS = {"lines": ["1 rue Exemple"], "city": "Paris", "postal_code": "75001", "country_code": "FR"}
GAP_SECONDS = 0.2
SPOT = """
if (document.querySelector('.tap-guard')) return null;
const found = [...document.querySelectorAll('footer :is(a, button), main :is(a, button)')].reverse().find((one) => !one.disabled && one.textContent.trim().startsWith(wanted));
found?.scrollIntoView({ block: 'center' });
const box = found?.getBoundingClientRect();
return box && [box.x + box.width / 2, box.y + box.height / 2];
"""
PLACES = "return ['undo', 'damaged', 'missing', 'out_add_one'].map((id) => JSON.stringify(document.getElementById(`do-${id}`).getBoundingClientRect()))"


def ask(hand: Hand, script: str) -> Any:
    try:
        return hand.browser.run(script)
    except Refused:
        return None  # the page changes


def tap(hand: Hand, name: str) -> None:
    """Taps twice. Each tap bears its own time, or a busy machine would make two taps of them."""
    spot = until(lambda: hand.is_heard() and ask(hand, f"const wanted = {json.dumps(name)}; {SPOT}"))
    if not spot:
        raise Refused(f"there is no {name!r}: {words_on(hand)!r}")
    begun = time.time()
    for count in (1, 2):
        for kind in ("mousePressed", "mouseReleased"):
            hand.command("Input.dispatchMouseEvent", type=kind, x=spot[0], y=spot[1], button="left", clickCount=count, timestamp=begun + (count - 1) * GAP_SECONDS)
        time.sleep(GAP_SECONDS)


class Shift:
    def __init__(self, site: Site, checks: FloorChecks) -> None:
        self.site, self.checks = site, checks

    def sees(self, hand: Hand, text: str, rule: str) -> None:
        is_seen = bool(until(lambda: text in words_on(hand), 40))
        self.checks.that(is_seen, rule if is_seen else f"{rule}: no {text!r} in {words_on(hand)!r}")

    def page(self, hand: Hand, name: str) -> None:
        self.checks.browser = hand.browser
        self.checks.page(name)

    def job(self, hand: Hand) -> Json:
        found = until(lambda: hand.is_heard() and ask(hand, "return document.getElementById('job')?.textContent"), 40)
        if not found:
            raise Refused(f"there is no job: {words_on(hand)!r}")
        return dict(json.loads(found))

    def total(self, job: Json, field: str) -> int:
        return sum(task[field] for task in self.site.listed("NodeService/ListTasks", "tasks") if task["order_id"] in job["orders"])

    def equal(self, read: Any, expected: object, rule: str) -> None:
        is_right = bool(until(lambda: read() == expected, 40))
        self.checks.that(is_right, rule if is_right else f"{rule}: {read()} instead of {expected}")

    def start(self, hand: Hand, trolley: str) -> Json:
        visit(hand, "/pick")
        hand.scan(trolley)
        return self.job(hand)

    def pick_rest(self, hand: Hand) -> None:
        while until(lambda: re.search("SKU|To packing", words_on(hand))) and (found := re.search(r"SKU (\S+)", hand.see(".plate"))):
            before = hand.see()
            hand.scan(found[1])
            until(lambda: hand.see() != before)  # noqa: B023

    def pack_rest(self, hand: Hand, job: Json, scanned: int = 0) -> None:
        for item in [line["item"] for line in job["lines"] for _ in range(line["quantity"])][scanned:]:
            hand.scan(item)
        self.sees(hand, f"{job['title']}: label and packing slip", "the last scan ships, and leads on")


def batches(shift: Shift, ann: Hand, ben: Hand, wifi: Wifi) -> dict[str, Json]:
    """Returns a batch of single items and one in totes, by that kind."""
    visit(ann, "/pick")
    shift.page(ann, "pick")
    jobs = [shift.start(hand, trolley) for hand, trolley in ((ann, "T01"), (ben, "T02"))]
    shift.checks.that(not set(jobs[0]["orders"]) & set(jobs[1]["orders"]), "two pickers get different orders")
    kinds = {"totes" if "-" in job["lines"][0]["to"] else "singles": job for job in jobs}
    shift.checks.that(len(kinds) == 2, f"single items are a batch of their own: {[job['title'] for job in jobs]}")
    shift.page(ann, "batch")
    places = ann.browser.run(PLACES)
    for _ in range(2):
        tap(ann, "Add 1")
    shift.checks.that(ann.browser.run(PLACES) == places, "no button has moved")
    shift.equal(lambda: shift.total(jobs[0], "picked"), 2, "two double taps pick two units")
    for left in (1, 0):
        tap(ann, "Undo")
        shift.equal(lambda: shift.total(jobs[0], "picked"), left, "picks that were sent are undone in turn")
    tap(ann, "Add 1")
    shift.equal(lambda: shift.total(jobs[0], "picked"), 1, "a unit is in a tote")
    visit(ben, f"/item?item={jobs[0]['lines'][0]['item']}")
    shift.sees(ben, "Move to a bin", "its item's bins can be refilled")
    shift.checks.that("No bin" not in words_on(ben), "a picked unit is not offered to be put away")
    visit(ben, jobs[1]["url"])
    tap(ann, "Undo")
    shift.equal(lambda: shift.total(jobs[0], "picked"), 0, "and it is put back")
    wifi.cut()
    ann.browser.ask("POST", "/refresh", {})
    shift.sees(ann, jobs[0]["title"], "the batch survives a reload without Wi-Fi")
    tap(ann, "Add 1")
    ann.home()
    until(lambda: "batch" in words_on(ann))
    tap(ann, "Resume your batch" if "Resume your batch" in words_on(ann) else "Trolley T01")
    shift.sees(ann, "SKU", "and Home leads back to it")
    wifi.mend()
    shift.equal(lambda: shift.total(jobs[0], "picked"), 1, "the pick without Wi-Fi arrives once")
    return kinds


def missing_last(shift: Shift, hand: Hand, job: Json, item: str) -> None:
    """Picks all other goods, and then reports the item's bin empty on a slow link."""
    visit(hand, job["url"])
    for other in [line["item"] for line in shift.job(hand)["lines"] if line["item"] != item for _ in range(line["quantity"])]:
        before = hand.see()
        hand.scan(other)
        until(lambda: hand.see() != before)  # noqa: B023
    hand.command("Network.enable")
    hand.command("Network.emulateNetworkConditions", offline=False, latency=3000, downloadThroughput=-1, uploadThroughput=-1)
    tap(hand, "Missing")
    shift.sees(hand, "Not all picked yet", "the picker waits for the next bin")
    shift.checks.browser = hand.browser
    shift.checks.picture("awaits-bin")
    hand.command("Network.disable")
    shift.sees(hand, "from R-", "and is sent there")


def short_picks(shift: Shift, hand: Hand, job: Json) -> None:
    def quarantined() -> list[tuple[str, int]]:
        held = shift.site.listed("StockService/ListHoldings", "holdings")
        return [(one["bin"], one["quantity"]) for one in held if one["condition"] == "quarantined"]

    line = next(line for line in job["lines"] if line["short"] == "bin" and not line["place"].startswith("R-"))
    hand.browser.run(f"[...document.querySelectorAll('button.name')].find((one) => one.textContent.includes('{line['item']} '))?.click()")
    shift.sees(hand, f"from {line['place']}", "a picker chooses a line")
    for is_undone in (True, False):
        if is_undone:
            tap(hand, "Missing")
        else:
            missing_last(shift, hand, job, line["item"])
        shift.equal(lambda: [name for name, _ in quarantined()], [line["place"]], "a double tap on Missing doubts one bin")
        if is_undone:
            tap(hand, "Undo")
            shift.equal(quarantined, [], "Undo withdraws the report")
            shift.sees(hand, f"from {line['place']}", "and the line is back")
    visit(hand, job["url"])
    places = {one["place"][:2] for one in shift.job(hand)["lines"] if one["item"] == line["item"]}
    shift.checks.that(places == {"R-"}, f"the picker is sent to the reserve: {places}")
    shift.checks.that(not shift.total(job, "cancelled"), "no order loses a unit")


def hand_over(shift: Shift, first: Hand, second: Hand, trolley: str) -> None:
    job = shift.job(first)
    before = shift.total(job, "picked")
    tap(first, "Add 1")
    shift.equal(lambda: shift.total(job, "picked"), before + 1, "a batch is begun")
    visit(second, "/pick")
    second.scan(trolley)
    shift.sees(second, "is picking this trolley", "a batch belongs to its picker")
    shift.page(second, "trolley")
    shift.sees(second, "Take over", "and can be taken over")
    tap(second, "Take over")
    shift.sees(first, "not yours any more", "the first picker learns of the handover")
    tap(second, "Give batch back")
    shift.sees(second, f"Leave trolley {trolley} with the packers", "picked orders stay on the trolley, and the others return to the list")


def packing(shift: Shift, cem: Hand, dee: Hand, kinds: dict[str, Json]) -> None:
    for hand, station in ((cem, "Table 1"), (dee, "Table 2")):
        visit(hand, "/pack")
        tap(hand, station)
        shift.sees(hand, f"Labels print at {station}", "a packer chooses a station")
        hand.scan(kinds["totes"]["trolley"])
        shift.sees(hand, "Scan a tote", "and a trolley")
    shift.page(cem, "pack-trolley")
    items = [line["item"] for line in kinds["totes"]["lines"]]
    shared, jobs = max(items, key=items.count), []
    for hand in (cem, dee):
        hand.scan(shared)
        jobs.append(shift.job(hand))
    shift.checks.that(jobs[0]["orders"] != jobs[1]["orders"], "two packers who scan one item get different orders")
    shift.page(cem, "parcel")
    for hand, job, printer in zip((cem, dee), jobs, shift.site.printers.values(), strict=True):
        job["lines"].sort(key=lambda line: line["item"] != shared)
        shift.pack_rest(hand, job, scanned=1)
        shift.equal(lambda: [job["orders"][0] in label for label in printer.labels], [True], "one label prints, at the packer's own station")  # noqa: B023
    shift.site.read("FulfillmentService/SetEquipment", weighs_parcels=True)
    tote = next(line["to"] for line in kinds["totes"]["lines"] if line["to"] not in [job["packing"]["tote"] for job in jobs])
    cem.scan(tote)
    job = shift.job(cem)
    shift.checks.that(job["packing"]["tote"] == tote, "a tote's scan opens its order")
    visit(dee, job["url"])
    shift.sees(dee, "Next order", "a colleague's parcel offers the next order")
    dee.home()
    for _ in range(sum(line["quantity"] for line in job["lines"])):
        tap(cem, "Add 1")
    shift.sees(cem, "Weigh the parcel", "the parcel waits for the scale")
    cem.scan("LARGE")
    cem.scan("19.5 kg")
    shift.sees(cem, "It should weigh about", "an odd weight is questioned")
    shift.page(cem, "weigh")
    tap(cem, "Ship")
    shift.equal(lambda: ["19.500 kg" in label for label in shift.site.printers["Table 1"].labels], [False, True], "a double tap on Ship prints one label")
    shift.site.read("FulfillmentService/SetEquipment", weighs_parcels=False)


def held_and_missing(shift: Shift, hand: Hand) -> None:
    site = shift.site
    site.order("HELD-1", [("TEE-NAVY-L", 40, 1500)])
    [task] = until(lambda: [one for one in site.listed("NodeService/ListTasks", "tasks") if one["order_id"] == "HELD-1"], 60)
    visit(hand, "/pick?order=HELD-1")
    line = shift.job(hand)["lines"][0]
    units = {"allocation": line["parts"][0]["allocation"], "quantity": 1, "bin": line["place"]}
    for step in ({"do": "pick"}, {"do": "unpick", "at": "pack"}):
        Cashier(hand).refusal(urlencode(step | units))
    counts = [one["scope"]["bins"] for one in site.listed("CountService/ListCounts", "counts")]
    shift.checks.that([line["place"]] in counts, f"a unit that an associate misses in a tote has its bin counted: {counts}")
    site.change("FulfillmentService/HoldFulfillmentOrder", order_id=task["order_id"], reason="address")
    for page in ("pick", "pack"):
        visit(hand, f"/{page}?order=HELD-1")
        shift.sees(hand, "on hold", f"a held order says so before anybody can {page} it")


def customs(shift: Shift, hand: Hand) -> None:
    site = shift.site

    def origin(country: str) -> None:
        edits = [{"item": "TEE-NAVY-M", "field": "origin", "value": country}]
        site.edit([{"product_id": "tee", "edits": edits}])

    def is_reported() -> bool:
        return "Customs data is missing" in site.owner.request("/today")[1]

    origin("")
    site.order("PARIS-1", [("TEE-NAVY-M", 40, 1800)], PARIS)
    shift.checks.that(bool(until(is_reported, 120)), "an item without its origin is reported when the order arrives")
    visit(hand, "/pack?order=PARIS-1")
    hand.keys("40\ue007")
    shift.sees(hand, "has no country of origin", "and its parcel gets no label")
    origin("PT")
    shift.checks.that(bool(until(lambda: not is_reported(), 120)), "the case closes with the data")
    tap(hand, "Ship")
    shift.sees(hand, "Open customs papers", "the parcel leads to its papers")
    shift.page(hand, "customs")
    for start, words in (("/customs.pdf", ("Commercial invoice", "610910", "720.00 GBP", "DAP", "Paris")), ("/manifest.pdf", ("Manifest", "PARIS-1"))):
        if start == "/manifest.pdf":
            visit(hand, "/manifest")
            shift.page(hand, "manifest")
            tap(hand, "Close manifest")
            shift.sees(hand, "All of today’s parcels are on a manifest", "the day ends with the manifest")
            shift.checks.that(len(hand.browser.all("a[href^='/manifest.pdf']")) == 1, "a double tap closes one")
        script = f"return fetch(document.querySelector('a[href^=\"{start}\"]').href).then((one) => one.arrayBuffer()).then((all) => [...new Uint8Array(all)])"
        paper = bytes(hand.browser.run(script))
        if shift.checks.shots:
            (shift.checks.shots / start[1:]).write_bytes(paper)
        shift.checks.that(all(word in text_of(paper) for word in words), f"{start} says {words}")


def return_label(shift: Shift) -> None:
    owner, of = shift.site.owner, {"order_id": "PARIS-1", "authorisation_id": "R-PARIS1"}
    owner.do("RefundService/AuthoriseReturn", authorisation=of | {"lines": [{"line": 1, "quantity": 2}]})
    labels = [owner.call("ParcelService/CreateReturnLabel", of) for _ in range(2)]
    shift.checks.that(labels[0]["tracking"] == labels[1]["tracking"] and len(labels[0]["customs_forms"]) == 1, "a return gets one label, with its invoice")


def lead(shift: Shift, hand: Hand) -> None:
    visit(hand, "/board")
    shift.sees(hand, "to pick", "the board shows the work by cut-off")
    shift.sees(hand, "ann", "and the people")
    shift.page(hand, "board")
    tap(hand, "Trolleys and boxes")
    shift.sees(hand, "8 totes", "a lead sees the equipment")
    shift.page(hand, "equipment")
    tap(hand, "Remove")
    shift.equal(lambda: len(shift.site.read("FulfillmentService/SetEquipment")["equipment"]["boxes"]), 2, "a double tap removes one box")


def totes(shift: Shift, hands: list[Hand], wifi: Wifi) -> None:
    ann, ben, cem, dee = hands
    visit(dee, "/refill")
    shift.sees(dee, "From R-0", "a pick bin is refilled before a batch needs it")
    shift.page(dee, "refills")
    kinds = batches(shift, ann, ben, wifi)
    by_trolley = {"T01": ann, "T02": ben}
    of_totes, of_singles = (by_trolley[kinds[kind]["trolley"]] for kind in ("totes", "singles"))
    short_picks(shift, of_totes, kinds["totes"])
    visit(cem, "/pack")
    shift.sees(cem, "Nothing to pack", "no order reaches packing during the walk")
    shift.pick_rest(of_totes)
    tap(of_totes, "To packing")
    shift.sees(of_totes, "with the packers", "a picked batch leads to the next one")
    hand_over(shift, of_singles, of_totes, kinds["singles"]["trolley"])
    packing(shift, cem, dee, kinds)
    lead(shift, dee)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    parser.add_argument("--axe", type=Path, help="axe.min.js of axe-core")
    parser.add_argument("--shots", type=Path, help="folder for pictures of the pages, and for the papers")
    parser.add_argument("--only", nargs="+", choices=("totes", "customs"), default=["totes", "customs"])
    arguments = parser.parse_args()
    if arguments.shots:
        arguments.shots.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="stockmesh-totes-", ignore_cleanup_errors=True) as folder, ExitStack() as ends:
        site = ends.enter_context(warehouse(arguments.program.resolve(), Path(folder) / "shop", 2))
        names = ("ann", "ben", "cem", "dee") if "totes" in arguments.only else ("ann",)
        badges = {name: site.hire(name, "store-manager" if name == "dee" else "associate") for name in names}

        def device(name: str) -> tuple[Hand, Wifi]:
            wifi = Wifi(*site.floor)
            hand = Hand(f"{folder}/{name}", wifi.address)
            ends.callback(hand.end)
            until(lambda: sign_in(hand, badges[name]), 60)
            return hand, wifi

        hands, networks = zip(*map(device, badges), strict=True)
        checks = FloorChecks(hands[0].browser, arguments.shots, arguments.axe.read_text() if arguments.axe else "")
        if "totes" in arguments.only:
            totes(Shift(site, checks), list(hands), networks[0])
        if "customs" in arguments.only:
            customs(Shift(site, checks), hands[0])
            return_label(Shift(site, checks))
            held_and_missing(Shift(site, checks), hands[0])
        site.check_books()
    print(f"{len(checks.wrong)} wrong" if checks.wrong else "all as it should be")
    return 1 if checks.wrong else 0


if __name__ == "__main__":
    sys.exit(main())

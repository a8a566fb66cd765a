"""A day in a store, worked on a phone's screen: in a real browser, against a shop of real processes.

    python3 -m tests.scenarios.floor.floor --program target/release/stockmesh-sim [--axe axe.min.js] [--keyboard] [--shots DIR]

An associate signs in by badge and PIN, picks, packs, receives, puts away, hands a pickup over, sells, takes goods back and counts; the till has
a day of its own (till.py). Then the Wi-Fi goes, the browser is killed, the link of the store is cut, and an order is cancelled while its goods are
picked. Scans, taps and typed letters are counted. With --axe (npm: axe-core) every page is checked for accessibility; with --keyboard nobody
touches the screen. It needs chromium and chromedriver on PATH, like browser.py, and installs nothing.
"""

import datetime
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.scenarios.floor import till
from tests.support.checks import WRONG, until, verdict
from tests.support.cashier import Cashier
from tests.support.driver import Browser, Keyboard, Refused, page_options
from tests.support.handheld import ENTER, FloorChecks, Hand, Wifi
from tests.support.launcher import Shop
from tests.scenarios.floor.till import plate

# Steps that are sent while the Wi-Fi comes and goes: an even number.
STEPS = 100
# Codes on the goods, by their names.
CODES = {
    "Mug, blue, 350 ml": "5012345678900", "Tea, 500 g": "TEA-500", "Teapot, white": "TEAPOT", "Tea towel, linen": "TOWEL",
    "Plate, 26 cm": "PLATE-26",
}


def fill(shop: Shop) -> None:
    """The day before: bins, codes, orders, deliveries, a count."""
    codes = shop.folder / "codes.csv"
    codes.write_text("item,scan_codes\nMUG-BLUE,5012345678900\n")
    shop.service("coordinator", "item", "import", str(codes))
    for at, (place, item) in enumerate((("B-14-3", "MUG-BLUE"), ("C-02-1", "TEA-500"), ("D-07-4", "PLATE-26")), 1):
        shop.service("node", "bins", "set", place, "--walk-order", str(at))
        shop.service("node", "put-away", item, str(units_in(shop, "--item", item)), "--to", place)
    shop.service("node", "receive", "--line", "LAMP=2@60.00", "--currency", "GBP")
    shop.service("desk", "customer", "set", "ada", "--name", "Ada Sample")
    day = datetime.date.today().isoformat()
    place = ["--postal-code", "LS1", "--latitude", "51.5", "--longitude=-0.1", "--vat-percent", "20"]
    orders = {
        "DAY-1": ["MUG-BLUE=2@7.50", "TEA-500=1@5.00"], "DAY-2": ["TEA-500=1@5.00"], "DAY-3": ["TEA-500=3@5.00"],
        "DAY-4": ["TEA-500=2@5.00"],
    }
    for order, lines in orders.items():
        shop.service("coordinator", "order", "place", "--id", order, *[word for line in lines for word in ("--line", line)], *place)
    shop.service("coordinator", "order", "place", "--id", "FETCH-1", "--line", "TEAPOT=1@18.00", "--customer", "ada", "--pickup-at", "store-1", *place)
    lines = ["--line", "PLATE-26=6@27.00", "--line", "MUG-BLUE=4@12.00"]
    shop.service("coordinator", "purchase", "create", "PO-2217", "--supplier", "S-1", "--node", "store-1", "--expected", day, *lines)
    shop.service("coordinator", "transfer", "create", "T-9", "--from", "dc-1", "--to", "store-1", "--expected", day, "--line", "TOWEL=6")
    shop.service("coordinator", "transfer", "release", "T-9")
    arrived(shop, "transfer/T-9", "dc-1")
    shop.service("node-dc-1", "ship", "--order", "transfer/T-9", "--carrier", "own")
    shop.service("node", "count", "request", "--bin", "D-07-4", "--reference", "Shelf D-07")
    for order in (*orders, "FETCH-1"):
        arrived(shop, order)


def arrived(shop: Shop, order: str, node: str = "store-1") -> None:
    if not until(lambda: order in shop.service(f"node-{node}", "tasks", "--open"), 60):
        sys.exit(f"{node} has no work for order {order}")


def sign_in(hand: Hand, checks: FloorChecks, person: tuple[str, str]) -> None:
    badge, pin = person
    hand.home()
    checks.page("sign-in")

    def is_refused() -> bool:
        hand.home()
        hand.scan(badge)
        hand.keys("0000" + ENTER)
        return hand.sees("PIN", "[role=alert]", 3)

    # A site that has just opened gets its badges from the desk within seconds.
    checks.that(bool(until(is_refused)), f"a wrong PIN is refused in words: {hand.see('[role=alert]')!r}")
    hand.keys(pin + ENTER)
    checks.that(hand.sees("Scan anything"), "badge and PIN open the floor")
    hand.rest()


def name_on(text: str) -> str:
    return next((name for name in CODES if name in text), "")


def pick(hand: Hand) -> int:
    """Scans what the plate asks for until everything is picked; gives the units."""
    units = 0
    while "All picked" not in (now := plate(hand)):
        if not name_on(now):
            raise Refused(f"the plate names no goods: {now!r}")
        hand.scan(CODES[name_on(now)])
        until(lambda now=now: plate(hand) not in ("", now), 5)
        units += 1
        if units > 100:
            raise Refused(f"picking does not end: {now!r}")
    return units


def pack(hand: Hand) -> int:
    """Scans what the parcel lacks until it leaves; gives the units."""
    units = 0
    while "order=" in hand.browser.ask("GET", "/url"):
        rows = hand.browser.run("return [...document.querySelectorAll('.lines > li')].map((row) => row.innerText)")
        short = [row for row in rows if (of := re.search(r"(\d+) of (\d+)", row)) and of[1] != of[2]]
        if not short:
            if not until(lambda: "order=" not in hand.browser.ask("GET", "/url"), 10):
                raise Refused(f"the parcel does not leave: {hand.see('body')!r}")
            break
        # All of them at once, faster than the page draws: the parcel leaves once.
        have, wanted = map(int, re.search(r"(\d+) of (\d+)", short[0]).groups())
        hand.scan(CODES[name_on(short[0])], wanted - have)
        units += wanted - have
        if units > 100:
            raise Refused("packing does not end")
    return units


def out(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """Orders leave: one by its number, then the rest in one walk."""
    hand.home()
    checks.page("home")
    labels = shop.labels()
    hand.scan("DAY-1")
    checks.that(hand.sees("Take"), "an order's number opens its pick")
    checks.page("pick")
    hand.scan("NO-SUCH-CODE")
    checks.that(hand.sees("Nothing here has the code", "#said"), "a wrong scan is told in words")
    checks.page("pick-wrong")
    hand.scans = 1
    units = pick(hand)
    checks.page("picked")
    hand.count("pick an order", units)
    hand.tap("Pack")
    until(lambda: hand.see(".lines"))
    checks.page("pack")
    hand.count("pack it", pack(hand))
    checks.that(hand.sees("label prints", "#said"), f"the last scan packs, ships and prints: {hand.see('#said')!r}")
    checks.that(bool(until(lambda: shop.labels() > labels)), "the label is at the printer")
    checks.page("pack-list")

    hand.home()
    hand.tap("Pick")
    if hand.sees("Start batch", seconds=3):
        checks.page("pick-list")
        hand.tap("Start batch")
    until(lambda: name_on(plate(hand)))
    hand.tap("Missing")
    checks.that(hand.sees("missing", "#said"), "goods that are not there are told by one tap")
    hand.tap("Undo")
    checks.that(hand.sees("Undone", "#said"), "the last step can be undone")
    hand.count("missing, and undone", 1)
    hand.count("pick the others in one walk", pick(hand))
    hand.tap("Pack")
    parcels = units = 0
    while hand.sees("picked", ".work, h2", 3):
        hand.tap(hand.see("main .work").splitlines()[0])
        until(lambda: hand.see(".lines"))
        units += pack(hand)
        parcels += 1
        if parcels > 20:
            raise Refused("packing does not end")
    hand.count(f"pack {parcels} parcels", units)
    checks.that(parcels >= 3, f"{parcels} more parcels left")


def goods_in(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """A delivery of a supplier, one from the warehouse, and their way to the shelves."""
    hand.home()
    hand.tap("Receive")
    checks.page("receive-list")
    hand.scan("PO-2217")
    until(lambda: "PO-2217" in hand.see())
    for _ in range(6):
        hand.scan("PLATE-26")
    hand.tap("Damaged")
    for _ in range(5):
        hand.scan(CODES["Mug, blue, 350 ml"])
    checks.page("receive")
    hand.tap("Finish delivery")
    checks.that(hand.sees("11 items received", "#said"), f"a delivery is booked in, with what is wrong with it: {hand.see('#said')!r}")
    hand.count("receive 11 units, 1 damaged, 1 too many", 11)
    hand.scan("T-9")
    until(lambda: "Tea towel" in hand.see())
    for _ in range(5):
        hand.scan("TOWEL")
    hand.tap("Finish delivery")
    checks.that(hand.sees("5 items received", "#said"), f"a transfer too: {hand.see('#said')!r}")
    hand.count("receive a transfer", 5)
    checks.that("T-9" in shop.service("node", "transfer", "list"), "the transfer is booked in")
    for button in ("T-9", "Report shortage", "Close delivery"):
        hand.tap(button)
    is_lost = until(lambda: '"short": 1' in shop.service("coordinator", "transfer", "list", "--output", "json"))
    checks.that(is_lost, "a unit that never came is no longer in transit")

    hand.home()
    hand.tap("Put away")
    checks.page("put-away-list")
    hand.scan("TOWEL")
    until(lambda: "towel" in hand.see("h1"))
    checks.page("put-away")
    hand.scan("B-14-3")
    checks.that(hand.sees("B-14-3", "#said"), f"an item and its bin are two scans: {hand.see('#said')!r}")
    hand.count("put towels away", 1)
    checks.that("B-14-3" in shop.service("node", "holdings", "--item", "TOWEL"), "they lie there")


def pickup(hand: Hand, checks: FloorChecks, *_) -> None:
    """A customer's goods are set aside, and fetched."""
    hand.home()
    hand.scan("FETCH-1")
    until(lambda: name_on(plate(hand)) or "Pickup code" in plate(hand))
    # The walk before may have taken them along.
    if "Pickup code" not in plate(hand):
        pick(hand)
        hand.tap("Set aside")
        until(lambda: "Pickup code" in plate(hand))
    checks.page("set-aside")
    code = re.search(r"(\d{3}) ?(\d{3})", plate(hand))
    hand.tap("Set aside")
    until(lambda: "Fetch" in hand.see("h1"))
    checks.page("pickup")
    hand.count("set a pickup aside", 1)
    hand.home()
    hand.tap("Pickup")
    hand.type("#who", "sample")
    checks.that("Ada Sample" in hand.see(), f"the customer is named: {hand.see()!r}")
    checks.page("pickup-list")
    hand.home()
    hand.scan(f"{code[1]}{code[2]}" if code else "000000")
    hand.tap("Hand over")
    checks.that(hand.sees("handed over", "#said"), f"their code finds the goods, and hands them over: {hand.see('#said')!r}")
    hand.count("hand it over", 1)


def counter(hand: Hand, checks: FloorChecks, *_) -> None:
    """A sale, and half of it back."""
    hand.home()
    hand.tap("Sell")
    until(lambda: hand.see(".plate"))
    checks.page("sell-empty")
    hand.scan("TOWEL")
    hand.scan("TOWEL")
    # The label of the tea is torn.
    until(lambda: "£14.40" in plate(hand))
    hand.type("#code", "TEA-500")
    hand.tap("Add")
    checks.that(hand.sees("£20.40", ".plate"), f"the total is there: {plate(hand)!r}")
    checks.page("sell")
    receipt = Cashier(hand).pay_card()
    checks.that(hand.sees("Sold", ".plate"), "the terminal takes the money, and the sale is booked")
    checks.page("receipt")
    hand.count("sell 3 units, 1 with a torn label", 3)
    hand.home()
    hand.scan(receipt)
    until(lambda: "Receipt" in hand.see())
    hand.scan("TOWEL")
    Cashier(hand).tap("Changed")
    checks.page("return")
    Cashier(hand).tap("Refund", "Original payment")
    checks.that(hand.sees("Refund to card", ".plate") and "Tea towel" in hand.see(), f"a receipt opens its return: {hand.see()!r}")
    hand.count("take one back", 1)


def shelf(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """A blind count."""
    hand.home()
    hand.tap("Count")
    checks.page("count-list")
    hand.tap("Shelf D-07")
    until(lambda: hand.see(".lines"))
    checks.that(not re.search(r"\b[1-9]\b", hand.see(".lines .figure, .lines b")), "the expected number is not told")
    there = units_in(shop, "--bin", "D-07-4")
    for _ in range(there):
        hand.scan("PLATE-26")
    checks.page("count")
    hand.tap("Finish count")
    checks.that(hand.sees("up to date", "#said"), f"the count fits: {hand.see('#said')!r}")
    hand.count("count a shelf", there)


def out_of_reach(hand: Hand, checks: FloorChecks, shop: Shop, wifi: Wifi) -> None:
    """No Wi-Fi, and the battery dies; afterwards everything takes effect once."""
    place = ["--postal-code", "LS1", "--latitude", "51.5", "--longitude=-0.1", "--vat-percent", "20"]
    for order, units in (("AWAY-1", 2), ("AWAY-2", 1)):
        shop.service("coordinator", "order", "place", "--id", order, "--line", f"TEA-500={units}@5.00", *place)
        arrived(shop, order)
    hand.home()
    # Pages, jobs and codes for the time out of reach are fetched in the background, once they are old.
    hand.browser.run("return import('/static/store.js').then((store) => store.forget('bundle'))")
    hand.home()
    bundled = "return import('/static/store.js').then((store) => store.get('bundle')).then((found) => Boolean(found?.jobs['/pick?order=AWAY-2']))"
    checks.that(bool(until(lambda: hand.browser.run(bundled))), "the handheld knows its jobs before it needs them")
    time.sleep(2)
    wifi.cut()
    hand.home()
    checks.that(hand.sees("Scan anything") and hand.sees("No Wi-Fi", "#link"), "without Wi-Fi the first page is there")
    checks.page("away-home")
    hand.browser.go(f"{hand.base}/pick?order=AWAY-1")
    until(lambda: name_on(plate(hand)))
    hand.scan("TEA-500")
    hand.scan("TEA-500")
    checks.that(hand.sees("All picked"), "picking goes on")
    checks.page("away-picked")
    hand.kill()
    hand.begin()
    checks.browser = hand.browser
    hand.browser.go(f"{hand.base}/pack?order=AWAY-1")
    checks.that(hand.sees("to send", "#link"), f"a browser that died has lost nothing: {hand.see('#link')!r}")
    hand.scan("TEA-500")
    hand.scan("TEA-500")
    until(lambda: "order=" not in hand.browser.ask("GET", "/url"))
    hand.browser.go(f"{hand.base}/pick?order=AWAY-2")
    until(lambda: name_on(plate(hand)))
    # Its customer changes their mind, while its goods are taken from the shelf.
    shop.service("coordinator", "order", "cancel", "AWAY-2")
    until(lambda: "AWAY-2" not in shop.service("node", "tasks", "--open"))
    hand.scan("TEA-500")
    hand.browser.go(f"{hand.base}/sell")
    until(lambda: hand.see(".plate"))
    hand.scan("TEA-500")
    Cashier(hand).tap("Card", "Card approved")
    checks.that(hand.sees("Sold", ".plate"), "a sale is kept")
    hand.scan("TOWEL")
    checks.that(hand.sees("£7.20", ".plate"), f"a scan begins the next customer's sale: {hand.see()!r}")
    Cashier(hand).tap("One fewer")
    before = shop.service("node", "stock", "--item", "TEA-500")
    wifi.there = True
    checks.that(hand.sees("Online", "#link", 40), f"with the Wi-Fi everything is sent: {hand.see('#link')!r}")
    checks.that("AWAY-1" not in shop.service("node", "tasks", "--open"), "the parcel has left")
    checks.that(before != shop.service("node", "stock", "--item", "TEA-500"), "the stock knows")
    hand.home()
    checks.that("Problems" in hand.see(), "what could not take effect waits for a person")
    checks.page("home-refused")
    hand.tap("Problems")
    checks.that("C-02-1" in hand.see(), f"it says what to do: {hand.see()!r}")
    checks.page("put-right")
    hand.tap("Mark as resolved")
    checks.that(hand.sees("No problems", "main"), "and it is done")
    hand.rest()


def storm(hand: Hand, checks: FloorChecks, shop: Shop, wifi: Wifi) -> None:
    """The Wi-Fi comes and goes while many steps are sent, and the browser dies: each takes effect once, in its order."""
    shop.service("node", "bins", "set", "STORM", "--walk-order", "9")
    hand.browser.go(f"{hand.base}/item?item=TEA-500&from=C-02-1")
    wifi.cut()
    # One unit goes there and back, again and again: a step that is lost, doubled or too early is refused, or leaves another number.
    hand.browser.run(f"""
      const item = document.querySelector('[name=item]').value;
      const move = (from, bin) => [['do', 'put'], ['item', item], ['quantity', '1'], ['from', from], ['bin', bin]];
      const turn = [move('C-02-1', 'STORM'), move('STORM', 'C-02-1')];
      const all = Array.from({{ length: {STEPS} }}, (_, at) => turn[at % 2]);
      return import('/static/send.js').then((send) => send.keep([...all, turn[0]]));
    """)
    time.sleep(8)  # until they can't be undone
    chance = random.Random(7)
    for turn in range(200):
        wifi.there = True
        hand.home()
        if hand.sees("Online", "#link", chance.uniform(0.1, 1.5)):
            break
        wifi.cut()
        if turn % 10 == 5:
            hand.kill()
            hand.begin()
            checks.browser = hand.browser
    wifi.there = True
    checks.that(hand.sees("Online", "#link", 180), f"{STEPS + 1} steps are sent through {turn + 1} cuts: {hand.see('#link')!r}")
    there = units_in(shop, "--bin", "STORM")
    checks.that(there == 1 and "Problems" not in hand.see(), f"each took effect once, in its order: {there} unit there")


def units_in(shop: Shop, *where: str) -> int:
    held = shop.service("node", "holdings", *where, "--output", "json")
    return sum(int(one) for one in re.findall(r'"quantity": ?"?(\d+)', held))


def alone(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """The link of the store is cut: the coordinator does not answer."""
    place = ["--postal-code", "LS1", "--latitude", "51.5", "--longitude=-0.1", "--vat-percent", "20"]
    shop.service("coordinator", "order", "place", "--id", "ALONE-1", "--line", "TEA-500=1@5.00", *place)
    arrived(shop, "ALONE-1")
    time.sleep(6)  # the desk tells the node whose it is
    silent = shop.pids("coordinator")
    for one in silent:
        os.kill(one, signal.SIGSTOP)
    try:
        hand.home()
        hand.tap("More")
        checks.page("more")
        hand.tap("Sign out")
        until(lambda: hand.see("#pin") is not None and "badge" in hand.see().lower())
        badge, pin = shop.badges["morgan"]
        hand.scan(badge)
        hand.keys(pin + ENTER)
        checks.that(hand.sees("Scan anything"), "with the link cut people sign in")
        hand.scan("ALONE-1")
        until(lambda: name_on(plate(hand)))
        pick(hand)
        hand.tap("Pack")
        until(lambda: hand.see(".lines"))
        pack(hand)
        checks.that(hand.sees("packed", "#said"), f"and orders leave: {hand.see('#said')!r}")
        checks.that(hand.sees("Store offline", "#link", 60), f"the bar says so: {hand.see('#link')!r}")
        checks.picture("alone")
    finally:
        for one in silent:
            os.kill(one, signal.SIGCONT)
    hand.rest()


def own_carrier(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """Transfers get no label from the desk: the packer names carrier and tracking number, or neither."""
    day = datetime.date.today().isoformat()

    def packs(transfer: str) -> None:
        shop.service("coordinator", "transfer", "create", transfer, "--from", "store-1", "--to", "dc-1", "--expected", day, "--line", "PLATE-26=1")
        shop.service("coordinator", "transfer", "release", transfer)
        arrived(shop, f"transfer/{transfer}")
        hand.browser.go(f"{hand.base}/pack?order=transfer/{transfer}")
        checks.that(hand.sees("Tracking number"), f"the page asks for carrier and number: {hand.see()!r}")

    packs("T-20")
    hand.scan("PLATE-26")
    checks.that(hand.sees("label prints", "#said"), f"without a carrier the last scan ships: {hand.see('#said')!r}")
    label = max((shop.folder / "labels").glob("*.zpl"), key=lambda path: path.stat().st_mtime_ns).read_text()
    checks.that("T-20" in label and "TEST" not in label, "its label has no invented number")

    packs("T-21")
    hand.browser.run("document.getElementById('carrier').focus()")
    hand.browser.keys(*"DPD", ENTER, pause=120)
    hand.scan("PLATE-26")
    checks.that(hand.sees("Scan the tracking number", "#said"), f"with a carrier the parcel waits: {hand.see('#said')!r}")
    checks.page("pack-carrier")
    hand.scan("15501234567890")
    checks.that(hand.sees("label prints", "#said"), f"the scan of the number ships it: {hand.see('#said')!r}")

    packs("T-22")
    hand.scan("PLATE-26")
    hand.tap("Ship")
    checks.that(hand.sees("label prints", "#said"), "the carrier is remembered, and a parcel ships without a number")
    hand.rest()


def evening(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """A label is printed again, and the day ends."""
    hand.home()
    hand.tap("More")
    hand.tap("Labels and packing slips")
    checks.page("label")
    labels = shop.labels()
    hand.scan("DAY-1")
    hand.tap("Print")
    checks.that(hand.sees("label prints", "#said") and shop.labels() > labels, "a label prints again")
    hand.count("print a label again", 1)
    hand.home()
    hand.tap("More")
    hand.tap("End of day")
    checks.page("end-of-day")
    checks.that("open" in hand.see("h1").lower(), f"the end of the day says what is open: {hand.see()!r}")
    hand.browser.go(f"{hand.base}/nowhere")
    checks.page("refused")


def dismissed(hand: Hand, checks: FloorChecks, shop: Shop, _: Wifi) -> None:
    """The office takes the badge of the person who is signed in back."""
    shop.service("desk", "account", "badge", "morgan", "--take")

    def is_out() -> bool:
        hand.browser.go(f"{hand.base}/more")
        return "/sign-in" in hand.browser.here()

    checks.that(bool(until(is_out, 60)), "a badge that is taken back ends its session")


def keyboard(hand: Hand, checks: FloorChecks, *_) -> None:
    """Everything is reached with Tab, and shows where one is."""
    hand.home()
    reached = set()
    for _ in range(40):
        hand.keys("\ue004")
        reached.add(hand.browser.run("""
          const one = document.activeElement;
          const isShown = one.matches(':focus-visible') && getComputedStyle(one).outlineStyle !== 'none';
          return isShown ? one.textContent.trim() || one.id : '';
        """))
    there = "[...document.querySelectorAll('a, button')].filter((one) => one.checkVisibility())"
    wanted = hand.browser.run(f"return {there}.map((one) => one.textContent.trim())")
    lost = [text for text in wanted if text not in reached]
    checks.that(not lost, f"Tab reaches all {len(wanted)} links and buttons" + (f", but not {lost}" if lost else ""))


def speed(hand: Hand, checks: FloorChecks, *_) -> None:
    """How soon the first page is there on a slow handheld, and how much it weighs."""
    slowed = {"cmd": "Emulation.setCPUThrottlingRate", "params": {"rate": 6}}
    hand.browser.ask("POST", "/goog/cdp/execute", slowed)
    hand.home()
    time.sleep(1)
    paint = hand.browser.run("return performance.getEntriesByName('first-contentful-paint')[0]?.startTime ?? 0")
    weight = hand.browser.run("return performance.getEntries().reduce((all, one) => all + (one.encodedBodySize ?? 0), 0)")
    hand.browser.ask("POST", "/goog/cdp/execute", slowed | {"params": {"rate": 1}})
    print(f"      first paint with the processor slowed six times: {paint:.0f} ms")
    checks.that(0 < weight < 150_000, f"the first page weighs {weight / 1000:.0f} kB")


def main() -> int:
    parser = page_options(__doc__, "stockmesh-sim")
    parser.add_argument("--keyboard", action="store_true", help="everything is done by keyboard")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="stockmesh-floor-", ignore_cleanup_errors=True) as folder:
        shop = Shop.started(arguments.program, Path(folder) / "shop")
        try:
            fill(shop)
            wifi = Wifi(*shop.floor)
            hand = Hand(f"{folder}/profile", wifi.address, Keyboard if arguments.keyboard else Browser)
            checks = FloorChecks(hand.browser, arguments.shots, arguments.axe)
            sign_in(hand, checks, shop.badges["alex"])
            day = [out, goods_in, pickup, counter, *till.DAY, shelf, keyboard, speed, out_of_reach, storm, alone, own_carrier, evening, dismissed]
            for work in day:
                try:
                    work(hand, checks, shop, wifi)
                except (Refused, RuntimeError, subprocess.TimeoutExpired) as error:
                    checks.that(False, f"the work can't go on: {error}")
                    checks.picture(f"stuck-{len(WRONG)}")
                checks.browser = hand.browser
            hand.end()
        finally:
            shop.stop()
    print(f"{'work':<44}{'units':>6}{'scans':>6}{'taps':>6}{'typed':>6}")
    sums = ("a day", *(sum(row[n] for row in hand.tally) for n in range(1, 5)))
    for work, units, scans, taps, typed in (*hand.tally, sums):
        print(f"{work:<44}{units:>6}{scans:>6}{taps:>6}{typed:>6}")
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

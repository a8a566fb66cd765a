"""A chain of 15 sites is set up in Chromium from an empty folder, and takes 2,000 real baskets. An outside check judges every answer.

    python3 -m tests.scenarios.business.chain --program target/debug/stockmesh --data ../shared/data [--axe axe.min.js] [--shots DIR] [--seed 1]

It needs chromium, chromedriver and Debian's libfaketime. It prints clicks, fields and times. With --keep the business stays in a folder, and
a later run goes on after the last step that was finished; --stop-after ends a run early. All steps must fall within 100 minutes.
"""

import datetime
import json
import os
import re
import statistics
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

from tests.scenarios.business import chain_pages as pages
from tests.scenarios.business import chain_world as chain
from tests.scenarios.business import first_day
from tests.scenarios.business.chain_check import EFFECTS, FORGERIES, Parcel, Tally, parcels_of, rule_of
from tests.scenarios.business.chain_pages import ChainOwner, pounds
from tests.scenarios.business.chain_world import SITES, STANDARD, Order, World
from tests.scenarios.business.first_day import OWNER, CountingBrowser
from tests.support.checks import until, verdict
from tests.support.driver import Checks, Refused, new_folder, page_options
from tests.support.launcher import Shop
from tests.support.office_staff import PASSWORD, Session, Stuck

LONDON = ZoneInfo("Europe/London")
# Lines of a basket that counts as small.
SMALL = 12


def set_clock(folder: Path) -> datetime.date:
    """Moves the clock of programs that start from now on to the chain's Tuesday, and returns that day."""
    file = folder / "clock"
    if not file.exists():
        today = datetime.date.today()
        begin = datetime.datetime.combine(today + datetime.timedelta(8 - today.weekday()), chain.BEGIN, LONDON)
        file.write_text(f"{begin.timestamp() - time.time():+.0f}")
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None) or sys.exit("install libfaketime")
    os.environ.update(LD_PRELOAD=str(library), FAKETIME=file.read_text(), FAKETIME_DONT_FAKE_MONOTONIC="1", NO_FAKE_STAT="1")
    return datetime.datetime.fromtimestamp(time.time() + int(file.read_text()), LONDON).date()


def shop(office: ChainOwner) -> Session:
    session = Session(office.base)
    session.opener.addheaders = [("Authorization", f"Bearer {(office.folder / 'key').read_text()}")]
    return session


def status_of(office: ChainOwner, order: Order) -> Any:
    return shop(office).call("OrderService/GetOrder", {"order_id": order.id})["status"]


def stock_agrees(office: ChainOwner, tally: Tally) -> None:
    """Compares the units that each site offers to wholesale, from which nothing is kept."""
    request = {"stock_keys": [{"item": sku} for sku in office.world.items], "channel": "wholesale"}
    expected = {(site, sku): units for site, free in tally.free.items() for sku, units in free.items() if units and site != chain.CLOSED_STORE}

    def differences() -> list[object]:
        answer = shop(office).call("AvailabilityService/GetAvailability", request)["availability"]
        offered = {(one["node"], item["stock_key"]["item"]): one["available"] for item in answer for one in item["nodes"] if one["available"]}
        return [*sorted(offered.items() ^ expected.items())]

    until(lambda: not differences(), 60)
    found = differences()
    office.checks.that(not found, f"the sites offer the tally's {sum(expected.values()):,} units" + (f", but for {found[:10]}" if found else ""))


def spread(seconds: list[float]) -> str:
    ordered = sorted(1000 * one for one in seconds)
    return f"median {statistics.median(ordered):.0f} ms, p95 {ordered[len(ordered) * 95 // 100]:.0f} ms, slowest {ordered[-1]:.0f} ms"


def orders(office: ChainOwner) -> None:
    """One at a time, so that the tally knows the stock of each decision."""
    world, session = office.world, shop(office)
    stock_agrees(office, Tally(world, office.today))
    seconds: dict[bool, list[float]] = {True: [], False: []}
    for order in world.orders:
        place = {"country_code": order.country, "postal_code": order.postcode}
        lines = [
            {"line": number, "stock_key": {"item": sku}, "quantity": units, "price": {"sales_minor": units * world.items[sku].pence}}
            for number, (sku, units) in enumerate(order.units.items(), 1)
        ]
        terms = {"channel": order.channel, "currency_code": "GBP", "payment_terms": "prepaid", "delivery": {"service": order.service}}
        customer = {"name": f"Buyer {order.id[2:]}", "address": place | {"lines": ["1 Old Road"]}}
        begun = time.monotonic()
        session.call("orders", {"order": terms | {"order_id": order.id, "ship_to": place, "lines": lines}, "customer": customer})
        seconds[len(lines) <= SMALL].append(time.monotonic() - begun)
    print(f"      {len(seconds[True]):,} orders of up to {SMALL} lines: {spread(seconds[True])}")
    print(f"      {len(seconds[False]):,} orders of up to {max(len(order.units) for order in world.orders)} lines: {spread(seconds[False])}")
    # Read at the end, so that a later allocation for waiting units is judged too.
    (office.folder / "answers.json").write_text(json.dumps([status_of(office, order) for order in world.orders]))


def answers(office: ChainOwner) -> list[tuple[Order, Any]]:
    return list(zip(office.world.orders, json.loads((office.folder / "answers.json").read_text()), strict=True))


def outside_check(office: ChainOwner) -> None:
    tally, that = Tally(office.world, office.today), office.checks.that
    wrong, effects, forged = list[str](), Counter[str](), dict[str, list[str]]()
    for order, status in answers(office):
        parcels = parcels_of(status)
        found = tally.breaches(order, parcels)
        if status["sourcing"]["rule"] != rule_of(order):
            found.append(f"the rule {status['sourcing']['rule']!r}")
        if sum(line["backordered"] for line in status["lines"]) != tally.rank(order, parcels).missing_units:
            found.append("units are neither promised nor waiting")
        if found:
            wrong.append(f"{found} {order}\n          got {parcels}\n          best {tally.best(order)}")
        effects.update(tally.effects(order, parcels))
        forged |= {breach: tally.breaches(order, altered) for breach, altered in tally.forgeries(order, parcels) if breach not in forged}
        tally.book(parcels)
    that(not wrong, "\n        ".join([f"{len(wrong)} of {len(office.world.orders):,} orders break a rule", *wrong[:3]]))
    for effect in EFFECTS:
        that(effects[effect] > 0, f"{effects[effect]:5} orders {effect}")
    missed = {breach: found for breach, found in forged.items() if breach not in found}
    that(len(forged) == FORGERIES and not missed, f"the check notices {FORGERIES} altered answers: {missed or ', '.join(forged)}")
    stock_agrees(office, tally)


def network_agrees(office: ChainOwner, shipping: list[tuple[Order, list[Parcel]]]) -> None:
    tally, placed = Tally(office.world, office.today), len(shipping)
    parcels = [one for _, way in shipping for one in way]
    office.go_to("/network")
    split, cost = sum(len(way) > 1 for _, way in shipping), (sum(one.pence for one in parcels) + placed // 2) // placed
    office.sees(f"Network has {split:,} of {placed:,} orders split", f"Split orders .* {split:,} of {placed:,} orders", ".figures li")
    office.sees(f"and £{pounds(cost)} an order", f"Cost an order £{pounds(cost)} ", ".figures li")
    kilometres = statistics.mean(tally.kilometres(order, one.site) for order, way in shipping for one in way)
    shown = int(re.findall(r"Mean distance (\d+) km", office.text(".figures li"))[0])
    office.checks.that(abs(shown - kilometres) < 3, f"and a mean distance of {shown} km, against {kilometres:.1f} km")
    for code, site in SITES.items():
        own = [one for one in parcels if one.site == code]
        today = sum(one.leaves == office.today for one in own)
        capacity = f"{today:,} of {chain.STORE_ORDERS}" if site.kind == "Store" else f"{today:,} no limit"
        figures = f"{len(own):,} {capacity} .*£{pounds((sum(one.pence for one in own) + len(own) // 2) // len(own))}" if own else "0 "
        office.sees(f"{site.name} has its parcels to ship, for today, and their cost: {figures}", f"(?m)^{site.name} [A-Za-z ]+ {figures}", "main tbody tr")


def network(office: ChainOwner) -> None:
    network_agrees(office, [(order, way) for order, status in answers(office) if (way := parcels_of(status))])
    office.inspect(dark=True)
    session = Session(office.base)
    session.submit("/sign-in", {"name": OWNER, "password": PASSWORD})
    for path in ("/network", "/routing", "/routing/sites"):
        seconds = []
        for _ in range(20):
            begun = time.monotonic()
            if session.request(path)[0] != 200:
                raise Stuck(f"{path} does not open")
            seconds.append(time.monotonic() - begun)
        print(f"      {path}: {spread(seconds)}")


def open_order(office: ChainOwner, order: Order) -> None:
    office.fields += 1
    office.search(order.id)
    office.sees(f"the search opens {order.id}", order.id, "h1")


def whole_orders(office: ChainOwner) -> list[tuple[Order, str]]:
    """Standard orders in the UK that one warehouse ships in full, each with another site that still has all their goods."""
    tally, found = Tally(office.world, office.today), []
    for _, status in answers(office):
        tally.book(parcels_of(status))
    for order, status in answers(office):
        is_plain = (order.country, order.service) == ("GB", STANDARD) and office.world.kept_item not in order.units
        if is_plain and [(one.site, one.units) for one in parcels_of(status)] == [("daventry", order.units)]:
            has_all = (site for site in ("felixstowe", "leeds", "bath") if all(tally.free[site][sku] >= units for sku, units in order.units.items()))
            found += [(order, site) for site in has_all][:1]
    return found


def sites_of(office: ChainOwner, order: Order) -> set[str]:
    lines = status_of(office, order)["lines"]
    return {one["node"] for line in lines for one in line["allocations"] if one["quantity"] > one["cancelled"]}


def why_and_move(office: ChainOwner) -> None:
    order, site = whole_orders(office)[0]
    tally = Tally(office.world, office.today)
    before, after = (pounds(tally.parcel(order, code, order.units).pence) for code in ("daventry", site))
    open_order(office, order)
    office.says("the order says why", "Why Daventry", f"by the rule “{rule_of(order)}”", f"£{before}", "Chosen", "Passed over then")
    office.inspect("why")
    office.press("Ship from…")
    office.sees(f"{SITES[site].name} is offered at £{after}", f"(?m)^{SITES[site].name} .*£{after} Ship from", "main tbody tr")
    office.inspect()
    office.press(f"Ship from {SITES[site].name}")
    office.wait("Daventry gives the work back, and the other site has it", lambda: sites_of(office, order) == {site})
    office.sees("the order keeps its first reasons", f"Why Daventry at first.*it ships from {SITES[site].name}")
    office.inspect("moved")


def move_from_partner(office: ChainOwner) -> None:
    order, site = whole_orders(office)[0]
    office.checks.that(site == "felixstowe", "the 3PL has the order that was moved")
    open_order(office, order)
    office.press("Ship from…")
    office.press("Ship from Daventry")
    office.says("a move from the 3PL needs its word", "Ask Felixstowe first")
    office.checks.that(sites_of(office, order) == {site}, "and nothing has moved without it")
    office.inspect("of a partner")
    office.press("Felixstowe has confirmed")
    office.wait("then Daventry has the order again", lambda: sites_of(office, order) == {"daventry"})


def new_address(office: ChainOwner) -> None:
    order, _ = whole_orders(office)[1]
    is_released = not any(one["awaits_release"] for line in status_of(office, order)["lines"] for one in line["allocations"])
    office.checks.that(is_released, f"Daventry has the work of {order.id}")
    changed = replace(order, postcode="IV2 3PP")
    open_order(office, order)
    office.act("Change address", {"street": "9 New Street", "city": "Inverness", "postal_code": changed.postcode})
    office.inspect("review")
    office.press("Update order")
    office.sees("the address changes", "Address changed")
    office.says("the page has it", "9 New Street", changed.postcode)
    office.inspect("new address")
    status, tally = status_of(office, order), Tally(office.world, office.today)
    office.checks.that(status["order"]["ship_to"]["postal_code"] == changed.postcode, "the order has the new postcode")
    got = [(one.units, one.arrives) for one in parcels_of(status)]
    right = tally.parcel(changed, "daventry", order.units)
    office.checks.that(got == [(right.units, right.arrives)], f"it keeps its goods, and arrives as the Highlands' zone says: {got}")


STEPS: tuple[Callable[[ChainOwner], None], ...] = (
    first_day.company,
    first_day.tax,
    pages.irish_company,
    pages.sites,
    pages.irish_tax,
    pages.goods,
    pages.closure,
    pages.bad_rate_card,
    pages.carriers,
    pages.terms,
    pages.rules,
    pages.kept_stock,
    pages.bad_rule,
    pages.publish,
    pages.shop_key,
    orders,
    outside_check,
    network,
    why_and_move,
    move_from_partner,
    new_address,
)


def main() -> int:
    names = [step.__name__ for step in STEPS]
    parser = page_options(__doc__, "stockmesh")
    parser.add_argument("--data", type=Path, required=True, help=f"folder with {chain.ORDERS_FILE} and postcodes/")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--keep", type=new_folder, help="folder that keeps the business")
    parser.add_argument("--stop-after", choices=names, default=names[-1])
    arguments = parser.parse_args()
    with ExitStack() as cleanup:
        scratch = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-chain-", ignore_cleanup_errors=True)))
        folder = (arguments.keep or scratch).resolve()
        browser = CountingBrowser(f"{scratch}/office")
        cleanup.callback(browser.end)
        checks = Checks(browser, arguments.shots, arguments.axe)
        today, progress = set_clock(folder), folder / "progress.json"
        said = cleanup.enter_context(Shop(Path(arguments.program).resolve(), folder / "business").up())
        link, page, done = json.loads(progress.read_text()) if progress.exists() else (re.findall(r"http://\S+/welcome\S+", said)[0], "", 0)
        office = ChainOwner(link, browser, checks, folder, World(arguments.data, arguments.seed), today)
        try:
            if done:
                office.sign_in(OWNER)
                browser.go(page)
            for number, step in list(enumerate(STEPS, 1))[done : names.index(arguments.stop_after) + 1]:
                browser.clicks, office.fields, office.inspecting, begun = 0, 0, 0, time.monotonic()
                step(office)
                print(f"== {step.__name__}: {browser.clicks} clicks, {office.fields} fields, {time.monotonic() - begun - office.inspecting:.0f} s", flush=True)
                progress.write_text(json.dumps([link, browser.here(), number]))
        except (Stuck, Refused) as error:
            checks.that(False, f"it stops: {error}\n        {browser.here()}: {office.text()[:2500]}")
        errors = [line for log in folder.glob("business/logs/*") for line in log.read_text().splitlines() if " ERROR " in line]
        checks.that(not errors, "\n        ".join(["no service logs an error", *errors[:5]]))
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

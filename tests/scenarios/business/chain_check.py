"""The outside check of chain.py: its own tally of stock and work, and its own reading of docs/use/routing.md.

It tries every site and every pair of sites for each order. Nothing ships meanwhile, and no cut-off passes.
"""

import datetime
import math
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import count, permutations
from typing import Any, NamedTuple

from tests.scenarios.business import chain_world as chain
from tests.scenarios.business.chain_world import NEXT_DAY, SITES, Order, World, Zone

# The product's table of places is not the one that this check measures by.
TOLERANCE_KM = 30
# Units by site and item.
Split = dict[str, dict[str, int]]


@dataclass(frozen=True)
class Parcel:
    site: str
    units: dict[str, int]
    carrier: str
    service: str
    leaves: datetime.date
    arrives: datetime.date
    pence: int


class Rank(NamedTuple):
    """The order of preference among ways to ship. Less is better."""

    missing_units: int
    arrival: int
    last_tier: int
    later_tier_units: int
    full_sites: int
    cost: int
    parcels: int
    distance: float


def parcels_of(status: dict[str, Any]) -> list[Parcel]:
    """An order's parcels as the API gives them, from its allocations and its planned shipments."""
    split: Split = {}
    for line in status["lines"]:
        for one in line["allocations"]:
            if units := one["quantity"] - one["cancelled"]:
                split.setdefault(one["node"], Counter())[line["stock_key"]["item"]] += units
    plans = {plan["node"]: plan for plan in status["shipments"]}
    costs = {part["node"]: part["shipment_minor"] + part["handling_minor"] for part in status["sourcing"]["chosen"]}
    day = datetime.date.fromisoformat
    return [
        Parcel(site, dict(units), plan["carrier"], plan["service"], day(plan["ship_date"]), day(plan["delivery_date"]), costs.get(site, 0))
        for site, units in split.items()
        for plan in [plans[site]]
    ]


def working_days(first: datetime.date) -> Iterator[datetime.date]:
    return (day for day in (first + datetime.timedelta(days) for days in count()) if day.weekday() < 5)


def zone_of(order: Order) -> Zone:
    area = re.split(r"\d", order.postcode)[0]
    return next(zone for zone in chain.ZONES[order.service] if zone.country == order.country and (not zone.areas or area in zone.areas))


def tier(order: Order, site: str) -> int | None:
    if order.country == "IE":
        return 0 if site == chain.IRISH_WAREHOUSE else None
    return ["Warehouse", "Store", "3PL"].index(SITES[site].kind) if SITES[site].country == "GB" else None


def rule_of(order: Order) -> str:
    return "Ireland" if order.country == "IE" else "Next day" if order.service == NEXT_DAY else "Warehouses first"


class Tally:
    def __init__(self, world: World, today: datetime.date) -> None:
        self.world, self.today = world, today
        # A store keeps one unit in four for its till, and its shelf's units of the rest.
        self.free = {
            site: {sku: max(0, units - units // 4 - chain.SHELF_UNITS) if SITES[site].kind == "Store" else units for sku, units in stock.items()}
            for site, stock in world.stock.items()
        }
        self.planned = Counter[tuple[str, datetime.date]]()
        self.share = math.ceil(self.orderable(world.kept_item) * chain.KEPT_PERCENT / 100)

    def orderable(self, sku: str) -> int:
        return sum(free[sku] for site, free in self.free.items() if site != chain.CLOSED_STORE)

    def allowed(self, order: Order) -> dict[str, int]:
        """The order's units, without those that are kept for wholesale."""
        kept = self.world.kept_item
        if order.channel == "wholesale" or kept not in order.units:
            return order.units
        return order.units | {kept: min(order.units[kept], max(0, self.orderable(kept) - self.share))}

    def first_collection(self, order: Order, site: str) -> datetime.date:
        is_over = datetime.time.fromisoformat(SITES[site].cut_offs[order.service]) <= chain.BEGIN
        return next(working_days(self.today + datetime.timedelta(is_over)))

    def is_full(self, site: str, day: datetime.date) -> bool:
        return SITES[site].kind == "Store" and self.planned[site, day] >= chain.STORE_ORDERS

    def parcel(self, order: Order, site: str, units: dict[str, int]) -> Parcel:
        zone = zone_of(order)
        leaves = next(day for day in working_days(self.first_collection(order, site)) if not self.is_full(site, day))
        arrives = next(day for days, day in enumerate(working_days(leaves)) if days == zone.days)
        kilograms = math.ceil(sum(self.world.items[sku].grams * each for sku, each in units.items()) / 1000)
        beyond = zone.pence[-1] + (kilograms - chain.STEPS_KG[-1]) * zone.further_pence
        postage = next((pence for step, pence in zip(chain.STEPS_KG, zone.pence) if kilograms <= step), beyond)
        return Parcel(site, units, chain.CARRIERS[order.service], order.service, leaves, arrives, postage + SITES[site].handling_pence)

    def kilometres(self, order: Order, site: str) -> float:
        ends = [self.world.places[one.country][one.postcode.split()[0]] for one in (order, SITES[site])]
        (north, east), (other_north, other_east) = (map(math.radians, end) for end in ends)
        cosine = math.sin(north) * math.sin(other_north) + math.cos(north) * math.cos(other_north) * math.cos(east - other_east)
        return 6371 * math.acos(min(1, cosine))

    def rank(self, order: Order, parcels: list[Parcel]) -> Rank:
        tiers = [(tier(order, one.site) or 0, sum(one.units.values())) for one in parcels]
        return Rank(
            missing_units=sum(order.units.values()) - sum(units for _, units in tiers),
            arrival=max((one.arrives.toordinal() for one in parcels if rule_of(order) == "Next day"), default=0),
            last_tier=max((place for place, _ in tiers), default=0),
            later_tier_units=sum(place * units for place, units in tiers),
            full_sites=sum(one.leaves > self.first_collection(order, one.site) for one in parcels),
            cost=sum(one.pence for one in parcels),
            parcels=len(parcels),
            distance=sum(self.kilometres(order, one.site) for one in parcels),
        )

    def filled(self, order: Order, sites: tuple[str, ...]) -> list[Parcel]:
        """The parcels if each of these sites in turn gives all that it can."""
        left, parcels = dict(self.allowed(order)), []
        for site in sites:
            if units := {sku: taken for sku, wanted in left.items() if (taken := min(wanted, self.free[site][sku]))}:
                parcels.append(self.parcel(order, site, units))
                left = {sku: wanted - units.get(sku, 0) for sku, wanted in left.items()}
        return parcels

    def best(self, order: Order) -> list[Parcel]:
        usable = [site for site in SITES if tier(order, site) is not None and site != chain.CLOSED_STORE and order.service in SITES[site].cut_offs]
        ways = (self.filled(order, sites) for size in range(1, chain.MOST_PARCELS + 1) for sites in permutations(usable, size))
        return min(ways, key=lambda way: self.rank(order, way))

    def forbidden(self, order: Order, parcels: list[Parcel]) -> Iterator[str]:
        """The limits that the parcels break."""
        if len(parcels) > chain.MOST_PARCELS:
            yield "too many parcels"
        for sku, units in sum((Counter(one.units) for one in parcels), Counter[str]()).items():
            if units > self.allowed(order).get(sku, 0):
                yield "kept for wholesale" if units <= order.units.get(sku, 0) else "not ordered"
        for one in parcels:
            if tier(order, one.site) is None:
                yield "site outside the rule"
            if one.site == chain.CLOSED_STORE:
                yield "closed store"
            if any(units > self.free[one.site][sku] for sku, units in one.units.items()):
                yield "shelf units" if SITES[one.site].kind == "Store" else "no stock"
            if self.is_full(one.site, one.leaves):
                yield "too many orders a day"
            if order.service not in SITES[one.site].cut_offs:
                yield "no collection"
                continue
            right = self.parcel(order, one.site, one.units)
            yield from (f"wrong {name}" for name, value in vars(one).items() if value != getattr(right, name))

    def breaches(self, order: Order, parcels: list[Parcel]) -> list[str]:
        """The broken limits, or else the first preference in which another way is better."""
        if found := list(self.forbidden(order, parcels)):
            return found
        own, best = self.rank(order, parcels), self.rank(order, self.best(order))
        if own._replace(distance=own.distance - TOLERANCE_KM) <= best:
            return []
        return [next(name for name, mine, least in zip(Rank._fields, own, best) if mine != least)]

    def book(self, parcels: list[Parcel]) -> None:
        for one in parcels:
            self.planned[one.site, one.leaves] += 1
            for sku, units in one.units.items():
                self.free[one.site][sku] -= units

    def effects(self, order: Order, parcels: list[Parcel]) -> Iterator[str]:
        """The rules that made a difference to an order; see EFFECTS."""
        kinds, kept = {SITES[one.site].kind for one in parcels}, self.world.kept_item
        taken = sum((Counter(one.units) for one in parcels), Counter[str]())
        short = Counter(self.allowed(order)) - taken
        stores = [one for one in parcels if SITES[one.site].kind == "Store"]
        is_british = order.country == "GB"

        def has_more(*sites: str) -> bool:
            return any(self.free[site][sku] for site in sites for sku in short)

        others = [site for site in SITES if tier(order, site) is not None and site != chain.CLOSED_STORE and order.service in SITES[site].cut_offs]
        usual = self.filled(order, (chain.IRISH_WAREHOUSE,))
        holds = (
            kinds == {"Warehouse"},
            "Store" in kinds,
            "3PL" in kinds,
            len(parcels) == chain.MOST_PARCELS,
            has_more(*(site for site in others if site not in {one.site for one in parcels})),
            any(units == self.free[one.site][sku] for one in stores for sku, units in one.units.items()),
            any(one.leaves > self.first_collection(order, one.site) for one in stores),
            order.service == NEXT_DAY and bool(stores) and [one.units for one in usual] == [taken],
            not is_british and has_more("daventry", "dublin", "cork"),
            is_british and has_more(chain.CLOSED_STORE),
            self.allowed(order) != order.units and taken[kept] > 0 and self.orderable(kept) - taken[kept] == self.share,
            self.allowed(order) != order.units,
            order.channel == "wholesale" and taken[kept] > 0 and self.orderable(kept) - taken[kept] < self.share,
        )
        return (effect for effect, is_so in zip(EFFECTS, holds, strict=True) if is_so)

    def forgeries(self, order: Order, parcels: list[Parcel]) -> Iterator[tuple[str, list[Parcel]]]:
        """Altered answers, each with the breach that it must be found guilty of; see FORGERIES."""
        if not parcels:
            return
        first, rest, kept = parcels[0], parcels[1:], self.world.kept_item
        is_store = SITES[first.site].kind == "Store"

        def whole_from(site: str) -> list[Parcel]:
            return [self.parcel(order, site, first.units)]

        def has_all(site: str) -> bool:
            return not rest and all(self.free[site][sku] >= units for sku, units in first.units.items())

        yield "wrong carrier", [replace(first, carrier="another"), *rest]
        yield "wrong pence", [replace(first, pence=first.pence - 1), *rest]
        if first.leaves > self.today:
            yield "wrong leaves", [replace(first, leaves=self.today), *rest]
        if rest:
            yield "missing_units", rest
        if len(three := self.filled(order, ("truro", "bath", "daventry"))) == 3:
            yield "too many parcels", three
        if order.country == "GB" and has_all(chain.CLOSED_STORE):
            yield "closed store", whole_from(chain.CLOSED_STORE)
        if order.country == "IE" and has_all("daventry"):
            yield "site outside the rule", whole_from("daventry")
        emptied = [sku for sku, units in first.units.items() if units == self.free[first.site][sku]]
        if is_store and emptied:
            yield "shelf units", [self.parcel(order, first.site, first.units | {emptied[0]: first.units[emptied[0]] + 1}), *rest]
        if is_store and first.leaves > (usual := self.first_collection(order, first.site)):
            yield "too many orders a day", [replace(first, leaves=usual), *rest]
        if self.allowed(order) != order.units:
            yield "kept for wholesale", [self.parcel(order, first.site, first.units | {kept: order.units[kept]})]
        if first.site == "daventry" and order.service == NEXT_DAY and has_all("warrington"):
            yield "arrival", whole_from("warrington")
        if first.site == "daventry" and order.service != NEXT_DAY and has_all("leeds"):
            yield "last_tier", whole_from("leeds")
        if first.site == "daventry" and order.service != NEXT_DAY and has_all("warrington") and self.kilometres(order, "daventry") < 30:
            yield "distance", whole_from("warrington")


EFFECTS = (
    "ship from warehouses alone",
    "have a parcel from a store",
    "have a parcel from the 3PL",
    "are split",
    "wait for units that a third parcel would bring",
    "take a store's last unit above its shelf",
    "leave later because a store is full",
    "for the next day ship from a store, because Warrington's cut-off has passed",
    "to Ireland wait for units that other sites have",
    "wait for units that the closed store has",
    "of the web take the kept item down to exactly its share",
    "of the web are denied units that are kept for wholesale",
    "of wholesale take of the kept share",
)
FORGERIES = 13

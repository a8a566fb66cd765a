"""What the double of Amazon holds, and what buyers, Amazon and the seller's staff do to it. It knows nothing of HTTP or of the desk."""

import collections
import functools
import itertools
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Concatenate, ParamSpec, TypeVar

Json = dict[str, Any]
UK, GERMANY = "A1F83G8C2ARO7P", "A1PA6795UKMFR9"
# Country, currency and domain. The last four are those of the models' sample orders.
MARKETPLACES = {
    UK: ("GB", "GBP", "amazon.co.uk"), GERMANY: ("DE", "EUR", "amazon.de"), "ATVPDKIKX0DER": ("US", "USD", "amazon.com"),
    "A1VC38T7YXB528": ("JP", "JPY", "amazon.co.jp"), "A2Q3Y263D00KWC": ("BR", "BRL", "amazon.com.br"), "A33AVAJ2PDY3EV": ("TR", "TRY", "amazon.com.tr"),
}
OWN, FBA = "DEFAULT", "AMAZON_EU"
SETTLEMENT = "GET_V2_SETTLEMENT_REPORT_DATA_FLAT_FILE_V2"
COLUMNS = """settlement-id settlement-start-date settlement-end-date deposit-date total-amount currency transaction-type order-id merchant-order-id
adjustment-id shipment-id marketplace-name amount-type amount-description amount fulfillment-id posted-date posted-date-time order-item-code
merchant-order-item-id merchant-adjustment-item-id sku quantity-purchased promotion-id""".split()
DAY, PATCH_SECONDS, HANDLING_DAYS, COMMISSION_PERCENT, FBA_FEE = 86_400, 30, 2, 15, 270
# Every buyer has these, so that a search can find what is left of them.
SURNAME, STREET, PHONE, MAIL_DOMAIN = "Quillfeather", "Larkspur Wynd", "07700 900461", "marketplace.example"

Arguments = ParamSpec("Arguments")
Result = TypeVar("Result")


class Refused(Exception):
    def __init__(self, status: int, code: str = "InternalFailure", message: str = "Please try again.", details: str = "", is_mistake: bool = False) -> None:
        self.status, self.error, self.is_mistake = status, {"code": code, "message": message, "details": details}, is_mistake


class SoldOut(Exception):
    """The buyer finds fewer units than they want."""


def stamp(moment: float) -> str:
    return datetime.fromtimestamp(moment, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def seconds(text: str) -> float:
    if not (moment := datetime.fromisoformat(text)).tzinfo:
        raise ValueError(f"{text} has no time zone")
    return moment.timestamp()


def money(minor: int, currency: str) -> Json:
    return {"amount": f"{minor / 100:.2f}", "currencyCode": currency}


def schedule(minor: int) -> list[Json]:
    return [{"schedule": [{"value_with_tax": minor / 100}]}]


def locked(method: Callable[Concatenate["Seller", Arguments], Result]) -> Callable[Concatenate["Seller", Arguments], Result]:
    @functools.wraps(method)
    def run(self: "Seller", /, *arguments: Arguments.args, **named: Arguments.kwargs) -> Result:
        with self.lock:
            self.apply_patches()
            return method(self, *arguments, **named)

    return run


@dataclass
class Offer:
    sku: str
    asin: str
    attributes: dict[str, list[Json]]
    created: float
    updated: float
    is_fba: bool
    # The seller's own units, which all marketplaces share.
    quantity: int = 0
    # Units for sale in Amazon's warehouses.
    at_amazon: int = 0

    def buyable(self) -> int:
        return self.at_amazon if self.is_fba else self.quantity

    def price(self, market: str = UK) -> int | None:
        prices = (one["our_price"][0]["schedule"][0]["value_with_tax"] for one in self.attributes["purchasable_offer"] if one["marketplace_id"] == market)
        return next((round(price * 100) for price in prices), None)


class Seller:
    def __init__(self, speed: float) -> None:
        self.speed, self.lock, self.numbers, self.marketplaces = speed, threading.RLock(), itertools.count(1), [UK, GERMANY]
        self.offers: dict[str, Offer] = {}
        self.orders: dict[str, Json] = {}
        self.reports: dict[str, Json] = {}
        self.documents: dict[str, tuple[str, bool]] = {}
        # Orders that searches miss, and SKUs whose patches are accepted without effect.
        self.unlisted: set[str] = set()
        self.stuck: set[str] = set()
        self.patches: collections.deque[tuple[float, Offer, list[Json]]] = collections.deque()
        # Proceeds of each order item, by the amount type and description of a settlement.
        self.charges: dict[str, dict[tuple[str, str], int]] = {}
        self.unsettled: list[Json] = []
        self.reserve = 0

    @locked
    def add(self, sku: str, pence: int = 1200, quantity: int = 0, is_fba: bool = False, ean: str = "", markets: tuple[str, ...] = (UK,)) -> Offer:
        stock: Json = {"fulfillment_channel_code": OWN, "quantity": quantity, "lead_time_to_ship_max_days": HANDLING_DAYS}
        prices = {"audience": "ALL", "our_price": schedule(pence), "minimum_seller_allowed_price": schedule(100)}
        attributes: Json = {"fulfillment_availability": [{"fulfillment_channel_code": FBA} if is_fba else stock],
                            "purchasable_offer": [prices | {"marketplace_id": market, "currency": MARKETPLACES[market][1]} for market in markets]}
        if ean:
            attributes["externally_assigned_product_identifier"] = [{"type": "ean", "value": ean, "marketplace_id": market} for market in markets]
        number = next(self.numbers)
        created = time.time() - 400 * DAY + number * 60
        self.offers[sku] = Offer(sku, f"B0{number:08}", attributes, created, created, is_fba, quantity * (not is_fba), quantity * is_fba)
        return self.offers[sku]

    @locked
    def offer(self, sku: str) -> Offer:
        return self.offers[sku]

    def submit(self, offer: Offer, patches: list[Json]) -> None:
        if offer.sku not in self.stuck:
            self.patches.append((time.time() + PATCH_SECONDS / self.speed, offer, patches))

    def apply_patches(self) -> None:
        while self.patches and self.patches[0][0] <= time.time():
            due, offer, patches = self.patches.popleft()
            offer.updated = due
            for patch, value in ((patch, value) for patch in patches for value in patch["value"]):
                name = patch["path"].removeprefix("/attributes/")
                selector = "marketplace_id" if name == "purchasable_offer" else "fulfillment_channel_code"
                old = next((one for one in offer.attributes[name] if one[selector] == value[selector]), {})
                # Only `merge` keeps the fields that a patch does not name (amzn/selling-partner-api-models#4406).
                offer.attributes[name] = [one for one in offer.attributes[name] if one is not old] + [old | value if patch["op"] == "merge" else value]
                if "quantity" in value:
                    # A quantity makes the seller ship an offer that Amazon shipped (odoo/documentation#10103).
                    offer.quantity, offer.is_fba = value["quantity"], False

    @locked
    def buy(self, units: dict[str, int], market: str = UK, country: str = "", delivery: int = 0, discount: int = 0, vat: dict[str, int] | None = None,
            withheld: tuple[str, ...] = (), ioss: str = "", is_pending: bool = False, is_listed: bool = True) -> str:
        """Places an order, and returns its id. The first line has the delivery charge and the discount, both gross.

        `vat` has the rates in percent of the SKUs whose tax Amazon states; others state zero, in a gross price. Amazon remits the tax of `withheld`.
        """
        if any(self.offers[sku].buyable() < quantity for sku, quantity in units.items()):
            raise SoldOut
        (home, currency, domain), number, now = MARKETPLACES[market], next(self.numbers), time.time()
        key, items = f"203-{number * 7919 % 10**7:07}-{number:07}", list[Json]()
        for sku, quantity in units.items():
            offer, rate, item_id = self.offers[sku], (vat or {}).get(sku, 0), f"{number:010}{len(items):04}"
            self.restock(offer, -quantity)
            gross = {"ITEM": (offer.price(market) or 0) * quantity, "SHIPPING": delivery * (not items), "DISCOUNT": -discount * (not items)}
            tax = {part: round(amount * rate / (100 + rate)) for part, amount in gross.items() if amount}
            net = {part: gross[part] - tax[part] for part in tax}
            parts: list[Json] = [{"type": part, "subtotal": money(amount, currency)} for part, amount in net.items()]
            details = [{"subtype": part, "value": money(amount, currency)} for part, amount in tax.items()]
            parts.append({"type": "TAX", "subtotal": money(sum(tax.values()), currency), "detailedBreakdowns": details})
            product = {"asin": offer.asin, "title": sku.title(), "sellerSku": sku, "price": {"unitPrice": money(round(net["ITEM"] / quantity), currency)}}
            item: Json = {"orderItemId": item_id, "quantityOrdered": quantity, "product": product,
                          "proceeds": {"proceedsTotal": money(sum(gross.values()), currency), "breakdowns": parts},
                          "fulfillment": {"quantityFulfilled": 0, "quantityUnfulfilled": quantity}}
            if sku in withheld:
                item["tax"] = {"taxCollections": [{"model": "MARKETPLACE_FACILITATOR", "responsibleParty": "Amazon EU S.a.r.L."}]}
            if ioss:
                item["fulfillment"]["shipping"] = {"internationalShipping": {"iossNumber": ioss}}
                item.setdefault("tax", {})["taxCalculationBreakdowns"] = [{"reportingScheme": "IOSS"}]
            items.append(item)
            self.charges[item_id] = {
                ("ItemPrice", "Principal"): net["ITEM"], ("ItemPrice", "Shipping"): net.get("SHIPPING", 0), ("Promotion", "Principal"): net.get("DISCOUNT", 0),
                ("ItemPrice", "Tax"): sum(tax.values()), ("ItemWithheldTax", "MarketplaceFacilitatorVAT-Principal"): -sum(tax.values()) * (sku in withheld),
                ("ItemFees", "Commission"): -round(sum(gross.values()) * COMMISSION_PERCENT / 100),
                ("ItemFees", "FBAPerUnitFulfillmentFee"): -FBA_FEE * quantity * offer.is_fba,
            }
        name, today = f"Ada {SURNAME}{number:05}", now // DAY * DAY
        city, postcode = {"GB": ("Leeds", "LS1 1AA"), "DE": ("Bonn", "53111")}[country or home]
        address = {"name": name, "addressLine1": f"{number} {STREET}", "city": city, "postalCode": postcode, "countryCode": country or home, "phone": PHONE}
        total = sum(round(float(item["proceeds"]["proceedsTotal"]["amount"]) * 100) for item in items)
        self.orders[key] = {
            "orderId": key, "createdTime": stamp(now), "lastUpdatedTime": stamp(now), "orderItems": items,
            "salesChannel": {"channelName": "AMAZON", "marketplaceId": market, "marketplaceName": domain.capitalize()},
            "buyer": {"buyerName": name, "buyerEmail": f"b{number}@{MAIL_DOMAIN}"}, "recipient": {"deliveryAddress": address},
            "proceeds": {"grandTotal": money(total, currency)},
            "fulfillment": {
                "fulfillmentStatus": "PENDING" if is_pending else "UNSHIPPED", "fulfilledBy": "AMAZON" if offer.is_fba else "MERCHANT",
                "fulfillmentServiceLevel": "STANDARD",
                "shipByWindow": {"earliestDateTime": stamp(today), "latestDateTime": stamp(today + (HANDLING_DAYS + 1) * DAY - 3601)},
                "deliverByWindow": {"earliestDateTime": stamp(today + 4 * DAY), "latestDateTime": stamp(today + 7 * DAY - 3601)},
            },
        }
        if not is_listed:
            self.unlisted.add(key)
        return key

    @locked
    def place_again(self, order: Json) -> None:
        """Takes a finished order from elsewhere as a new one."""
        order.pop("packages", None)
        order["createdTime"] = stamp(time.time())
        for window in order["fulfillment"].keys() & {"shipByWindow", "deliverByWindow"}:
            order["fulfillment"][window] = {"earliestDateTime": order["createdTime"], "latestDateTime": stamp(time.time() + 5 * DAY)}
        for item in order["orderItems"]:
            item.pop("cancellation", None)
            item["fulfillment"] |= {"quantityFulfilled": 0, "quantityUnfulfilled": item["quantityOrdered"]}
        self.orders[order["orderId"]] = order
        self.touch(order, "UNSHIPPED")

    def restock(self, offer: Offer, units: int) -> None:
        offer.at_amazon += units * offer.is_fba
        offer.quantity += units * (not offer.is_fba)
        offer.updated = time.time()

    @locked
    def adjust(self, sku: str, units: int) -> None:
        """Amazon's warehouses receive, find or lose units."""
        self.restock(self.offers[sku], units)

    def reserved_at_amazon(self, sku: str) -> int:
        items = (item for order in self.orders.values() if order["fulfillment"]["fulfilledBy"] == "AMAZON" for item in order["orderItems"])
        return sum(item["fulfillment"]["quantityUnfulfilled"] for item in items if item["product"]["sellerSku"] == sku)

    def touch(self, order: Json, status: str = "") -> None:
        order["lastUpdatedTime"] = stamp(time.time())
        order["fulfillment"]["fulfillmentStatus"] = status or order["fulfillment"]["fulfillmentStatus"]

    @locked
    def pay(self, key: str) -> None:
        self.touch(self.orders[key], "UNSHIPPED")

    @locked
    def ask_to_cancel(self, key: str) -> None:
        """The order keeps its status (jlevers/selling-partner-api#414)."""
        for item in self.orders[key]["orderItems"]:
            item["cancellation"] = {"cancellationRequest": {"requester": "BUYER", "cancelReason": "Ordered by mistake"}}
        self.touch(self.orders[key])

    @locked
    def cancel(self, key: str, by: str = "MERCHANT") -> None:
        """Only the units of a pending order return to the offer."""
        order = self.orders[key]
        for item in order["orderItems"]:
            if order["fulfillment"]["fulfillmentStatus"] == "PENDING":
                self.restock(self.offers[item["product"]["sellerSku"]], item["quantityOrdered"])
            item.setdefault("cancellation", {})["cancellationExecution"] = {"cancelledBy": by}
            item["fulfillment"]["quantityUnfulfilled"] = 0
        self.touch(order, "CANCELLED")

    @locked
    def pack(self, key: str, units: dict[str, int] | None = None, package: Json | None = None) -> None:
        """Ships units by order item, or all. Amazon charges the buyer when an item is complete."""
        order = self.orders[key]
        units = units or {item["orderItemId"]: item["fulfillment"]["quantityUnfulfilled"] for item in order["orderItems"]}
        for item in (item for item in order["orderItems"] if units.get(item["orderItemId"])):
            item["fulfillment"]["quantityFulfilled"] += units[item["orderItemId"]]
            item["fulfillment"]["quantityUnfulfilled"] -= units[item["orderItemId"]]
            if not item["fulfillment"]["quantityUnfulfilled"]:
                self.post("Order", order, item, self.charges.get(item["orderItemId"], {}))
        if package:
            contents = [{"orderItemId": item, "quantity": quantity} for item, quantity in units.items()]
            order.setdefault("packages", []).append(package | {"packageStatus": {"status": "SHIPPED"}, "packageItems": contents})
        self.touch(order, "PARTIALLY_SHIPPED" if any(item["fulfillment"]["quantityUnfulfilled"] for item in order["orderItems"]) else "SHIPPED")

    @locked
    def refund(self, key: str) -> None:
        """Staff refund the first line in Seller Central. The order shows nothing of it, and Amazon keeps a fifth of its commission."""
        order = self.orders[key]
        item = order["orderItems"][0]
        charges = {kind: -amount for kind, amount in self.charges[item["orderItemId"]].items() if not kind[1].startswith("FBA")}
        self.post("Refund", order, item, charges | {("ItemFees", "RefundCommission"): -round(charges["ItemFees", "Commission"] / 5)})

    def post(self, kind: str, order: Json, item: Json, charges: dict[tuple[str, str], int]) -> None:
        row = {"transaction-type": kind, "order-id": order["orderId"], "marketplace-name": order["salesChannel"]["marketplaceName"],
               "fulfillment-id": "AFN" if order["fulfillment"]["fulfilledBy"] == "AMAZON" else "MFN", "order-item-code": item["orderItemId"],
               "sku": item["product"]["sellerSku"], "quantity-purchased": item["quantityOrdered"] if kind == "Order" else "",
               "market": order["salesChannel"]["marketplaceId"]}
        self.unsettled += [row | {"amount-type": group, "amount-description": name, "amount": amount} for (group, name), amount in charges.items() if amount]

    @locked
    def settle(self, reserve: int = 0, subscription: int = 0, is_compressed: bool = True) -> tuple[str, int]:
        """Closes a fortnight of the British marketplace. Returns the settlement's id, and the pence that go to the bank."""
        others = {"Subscription Fee": -subscription, "Previous Reserve Amount Balance": self.reserve, "Current Reserve Amount": -reserve}
        rows = [row for row in self.unsettled if row["market"] == UK]
        rows += [{"transaction-type": "other-transaction", "amount-type": "other-transaction", "amount-description": name, "amount": amount}
                 for name, amount in others.items() if amount]
        self.unsettled, self.reserve = [row for row in self.unsettled if row["market"] != UK], reserve
        key, now, total = str(24_000_000_000 + next(self.numbers)), time.time(), sum(row["amount"] for row in rows)
        begin, end = (datetime.fromtimestamp(moment, UTC).strftime("%d.%m.%Y %H:%M:%S UTC") for moment in (now - 14 * DAY, now))
        summary = {"settlement-start-date": begin, "settlement-end-date": end, "deposit-date": end, "total-amount": f"{total / 100:.2f}", "currency": "GBP"}
        rows = [summary] + [row | {"amount": f"{row['amount'] / 100:.2f}", "posted-date": end[:10], "posted-date-time": end} for row in rows]
        lines = [COLUMNS] + [[key] + [str(row.get(column, "")) for column in COLUMNS[1:]] for row in rows]
        report, document = str(50_000 + next(self.numbers)), f"amzn1.spdoc.1.4.eu.{key}"
        self.documents[document] = ("".join("\t".join(line) + "\n" for line in lines), is_compressed)
        self.reports[report] = {"reportId": report, "reportType": SETTLEMENT, "marketplaceIds": [UK], "processingStatus": "DONE", "createdTime": stamp(now),
                                "dataStartTime": stamp(now - 14 * DAY), "dataEndTime": stamp(now), "reportDocumentId": document}
        return key, total

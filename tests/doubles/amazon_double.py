"""A double of Amazon's Selling Partner API for one seller, written from the published models and from threads about the live service.

Times in its answers are those of this machine. Every duration of Amazon is divided by `speed`: rate limits, the delay of orders and patches, and
the life of tokens. Run alone, it prints its address, and `POST /control/METHOD` calls a method of `Seller` with the JSON body as arguments.
"""

import argparse
import collections
import contextlib
import copy
import gzip
import json
import re
import secrets
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

from tests.doubles.amazon_models import Models
from tests.doubles.amazon_seller import DAY, FBA, MARKETPLACES, OWN, SETTLEMENT, Json, Offer, Refused, Seller, money, seconds, stamp
from tests.doubles.desk_doubles import HOST, Listener

CREDENTIALS = {"seller_id": "A2SELLER0DOUBLE", "client_id": "amzn1.application-oa2-client.double", "client_secret": "amzn1.oa2-cs.v1.double",
               "refresh_token": "Atzr|double"}
# Requests a second, and burst.
LIMITS = {
    "getMarketplaceParticipations": (0.016, 15), "searchOrders": (0.0056, 20), "getOrder": (0.5, 30), "confirmShipment": (2, 10),
    "searchListingsItems": (5, 5), "getListingsItem": (5, 10), "patchListingsItem": (5, 5), "getReports": (0.0222, 10), "getReport": (2, 15),
    "getReportDocument": (0.0167, 15), "getInventorySummaries": (2, 2),
}
# The fields of an order or its items that each value of `includedData` adds.
PARTS = {"BUYER": "buyer", "RECIPIENT": "recipient", "PROCEEDS": "proceeds", "EXPENSE": "expense", "PROMOTION": "promotion", "TAX": "tax", "PAYMENT": "payment",
         "CANCELLATION": "cancellation", "FULFILLMENT": "fulfillment", "PACKAGES": "packages", "FULFILLMENT_ORDERS": "fulfillmentOrders"}
# Amazon has many more. Any other carrier is `Other`, with a name.
CARRIERS = {"Other", "DHL", "DPD", "Evri", "FedEx", "GLS", "Hermes", "Parcelforce", "Royal Mail", "UPS", "USPS", "Yodel"}
NO_PACKAGE = "Failed to create package due to not finding a matching package or order already fulfilled."

Query = dict[str, str]
Answer = tuple[int, dict[str, str], bytes]


@dataclass
class Call:
    operation: str
    # The order, SKU or report in its path.
    subject: str
    query: Query
    body: Any
    status: int = 0


# Gets a call and a function that carries it out. Raises `Refused`, with status 0 to hang up.
Fault = Callable[[Call, Callable[[], Any]], Any]


def require(condition: object, message: str) -> None:
    """Refuses a request that a correct client never sends."""
    if not condition:
        raise Refused(400, "InvalidInput", message, is_mistake=True)


def listed(query: Query, name: str, default: str = "") -> list[str]:
    return [value for value in query.get(name, default).split(",") if value]


def found(table: dict[str, Any], key: str) -> Any:
    if key not in table:
        raise Refused(404, "NOT_FOUND", f"'{key}' was not found.")
    return table[key]


class Double(Seller):
    def __init__(self, speed: float, models: Models | None = None, port: int = 0) -> None:
        super().__init__(speed)
        self.models, self.credentials = models, dict(CREDENTIALS)
        self.has_address_role, self.is_secret_expired = True, False
        self.calls: list[Call] = []
        self.mistakes: list[str] = []
        # The end of the latest search for changes, and the time of the first answer with each order.
        self.searched_until = 0.0
        self.first_sent: dict[str, float] = {}
        self.faults: dict[tuple[str, str], Fault] = {}
        # Access tokens, page tokens and download links, each with its end and its content.
        self.tokens: dict[str, tuple[float, Any]] = {}
        self.buckets: dict[str, tuple[float, float]] = {}
        self.routes: dict[str, tuple[str, Callable[[Call], Any]]] = {
            "getMarketplaceParticipations": ("GET /sellers/v1/marketplaceParticipations()", self.participations),
            "searchOrders": ("GET /orders/2026-01-01/orders()", self.search_orders),
            "getOrder": ("GET /orders/2026-01-01/orders/([^/]+)", lambda call: {"order": self.order_view(found(self.orders, call.subject), call.query)}),
            "confirmShipment": ("POST /orders/v0/orders/([^/]+)/shipmentConfirmation", self.confirm_shipment),
            "searchListingsItems": (f"GET /listings/2021-08-01/items/{CREDENTIALS['seller_id']}()", self.search_listings),
            "getListingsItem": (f"GET /listings/2021-08-01/items/{CREDENTIALS['seller_id']}/([^/]+)", self.get_listing),
            "patchListingsItem": (f"PATCH /listings/2021-08-01/items/{CREDENTIALS['seller_id']}/([^/]+)", self.patch_listing),
            "getReports": ("GET /reports/2021-06-30/reports()", self.get_reports),
            "getReport": ("GET /reports/2021-06-30/reports/([^/]+)", lambda call: found(self.reports, call.subject)),
            "getReportDocument": ("GET /reports/2021-06-30/documents/([^/]+)", self.get_document),
            "getInventorySummaries": ("GET /fba/inventory/v1/summaries()", self.inventory),
        }
        handle = self.handle

        class Handler(BaseHTTPRequestHandler):
            def answer(self) -> None:
                body = self.rfile.read(int(self.headers.get("content-length", 0)))
                status, headers, body = handle(self.command, self.path, body, {name.lower(): value for name, value in self.headers.items()})
                if status:
                    with contextlib.suppress(ConnectionError):
                        self.send_response_only(status)
                        for name, value in ({"content-type": "application/json", "content-length": str(len(body))} | headers).items():
                            self.send_header(name, value)
                        self.end_headers()
                        self.wfile.write(body)

            do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = answer

        self.url = f"http://{HOST}:{Listener(port, Handler).port}"

    def seen(self, operation: str, subject: str | None = None) -> list[Call]:
        return [call for call in self.calls if call.operation == operation and subject in (None, call.subject)]

    def throttled(self) -> dict[str, int]:
        return dict(collections.Counter(call.operation for call in self.calls if call.status == 429))

    @contextlib.contextmanager
    def fault(self, operation: str, subject: str, fault: Fault) -> Iterator[None]:
        self.faults[operation, subject] = fault
        try:
            yield
        finally:
            del self.faults[operation, subject]

    def handle(self, verb: str, target: str, body: bytes, headers: dict[str, str]) -> Answer:
        address = urlsplit(target)
        with self.lock:
            self.apply_patches()
            if (verb, address.path) == ("POST", "/auth/o2/token"):
                is_json = "json" in headers.get("content-type", "")
                status, answer = self.exchange(json.loads(body) if is_json else dict(parse_qsl(body.decode())))
                self.calls.append(Call("token", "", {}, None, status))
                return status, {}, json.dumps(answer).encode()
            if address.path.startswith("/download/"):
                return self.download(address.path.removeprefix("/download/"), headers)
            if address.path.startswith("/control/"):
                return 200, {}, json.dumps(getattr(self, address.path.removeprefix("/control/"))(**json.loads(body or b"{}")), default=vars).encode()
            return self.api(verb, address.path, parse_qsl(address.query, keep_blank_values=True), body, headers)

    def api(self, verb: str, path: str, pairs: list[tuple[str, str]], body: bytes, headers: dict[str, str]) -> Answer:
        call, extra = Call("", "", dict(pairs), json.loads(body or b"null")), {"x-amzn-RequestId": secrets.token_hex(16)}
        try:
            routes = ((name, match[1], run) for name, (pattern, run) in self.routes.items() if (match := re.fullmatch(pattern, f"{verb} {path}")))
            if not (route := next(routes, None)):
                # Amazon answers an unknown path or seller like a missing role.
                raise Refused(403, "Unauthorized", "Access to requested resource is denied.", is_mistake=CREDENTIALS["seller_id"] in path or "/items/" not in path)
            call.operation, call.subject, run = route[0], unquote(route[1]), route[2]
            self.authorise(headers.get("x-amz-access-token", ""))
            self.spend(call.operation)
            extra["x-amzn-RateLimit-Limit"] = f"{LIMITS[call.operation][0] * self.speed:g}"
            require(len(pairs) == len(call.query), "A parameter is repeated: lists are separated by commas.")
            require(headers.get("user-agent"), "The user-agent header is missing.")
            require(not body or "application/json" in headers.get("content-type", ""), "The body is not declared as JSON.")
            fault = self.faults.get((call.operation, call.subject))
            answer = fault(call, lambda: run(call)) if fault else run(call)
            call.status = 204 if answer is None else 200
        except Refused as refusal:
            call.status, answer = refusal.status, {"errors": [refusal.error]}
            self.mistakes += [f"{verb} {path} {call.query}: {refusal.error['message']}"] * refusal.is_mistake
        except (KeyError, TypeError, ValueError) as error:
            call.status, answer = 400, {"errors": [{"code": "InvalidInput", "message": "The request has missing or invalid parameters."}]}
            self.mistakes.append(f"{verb} {path} {call.query} {call.body}: {error!r}")
        self.calls.append(call)
        if self.models and call.operation:
            self.mistakes += self.models.violations(call.operation, f"{verb} {path}", call.query, call.body, call.status, answer)
        return call.status, extra, b"" if answer is None else json.dumps(answer).encode()

    # --- Access -----------------------------------------------------------------------------------------------------------------------

    def issue(self, kind: str, life_seconds: float, content: object = None) -> str:
        # The last characters catch a client that does not escape a token in a query.
        token = f"{kind}{secrets.token_hex(12)}{'+/=' * (kind == 'page')}"
        self.tokens[token] = (time.time() + life_seconds, content)
        return token

    def exchange(self, form: Json) -> tuple[int, Json]:
        if form.get("grant_type") != "refresh_token":
            return 400, {"error": "unsupported_grant_type", "error_description": "The grant type is not supported"}
        if any(form.get(name) != self.credentials[name] for name in ("client_id", "client_secret")):
            return 401, {"error": "invalid_client", "error_description": "Client authentication failed"}
        if form.get("refresh_token") != self.credentials["refresh_token"]:
            return 400, {"error": "invalid_grant", "error_description": "The request has an invalid grant parameter : refresh_token"}
        life = max(10, round(3600 / self.speed))
        token = self.issue("Atza|", life, form["client_secret"])
        return 200, {"access_token": token, "refresh_token": form["refresh_token"], "token_type": "bearer", "expires_in": life}

    def authorise(self, token: str) -> None:
        end, secret = self.tokens.get(token, (0, None))
        if secret is None or end < time.time():
            details = "The access token you provided has expired." if secret else "The access token you provided is revoked, malformed or invalid."
        # An expired secret still buys tokens. It is the API that refuses them (amzn/selling-partner-api-models#4489).
        elif self.is_secret_expired and secret == CREDENTIALS["client_secret"]:
            details = "The LWA secret token you provided has expired."
        else:
            return
        raise Refused(403, "Unauthorized", "Access to requested resource is denied.", details)

    def spend(self, operation: str) -> None:
        (rate, burst), now = LIMITS[operation], time.monotonic()
        left, then = self.buckets.get(operation, (burst, now))
        left = min(burst, left + (now - then) * rate * self.speed)
        self.buckets[operation] = (left - (left >= 1), now)
        if left < 1:
            raise Refused(429, "QuotaExceeded", "You exceeded your quota for the requested resource.")

    def page(self, token: str | None, scope: object, rows: Callable[[], list[Any]], size: int, life_seconds: float) -> tuple[list[Any], Json]:
        """A page, and `nextToken` unless it is the last. A token is valid only with the filters of its first request, which are its `scope`."""
        if token is None:
            rest = rows()
        else:
            require(token in self.tokens and self.tokens[token][1][0] == scope, "The page token is unknown, or belongs to other parameters.")
            end, (_, rest) = self.tokens[token]
            if end < time.time():
                raise Refused(400, "InvalidInput", "The page token has expired.")
        return rest[:size], {"nextToken": self.issue("page", max(5, life_seconds / self.speed), (scope, rest[size:]))} if rest[size:] else {}

    def participations(self, _: Call) -> Json:
        return {"payload": [
            {"marketplace": {"id": key, "name": domain.capitalize(), "countryCode": country, "defaultCurrencyCode": currency,
                             "defaultLanguageCode": f"en_{country}", "domainName": f"www.{domain}"},
             "participation": {"isParticipating": True, "hasSuspendedListings": False}, "storeName": "Double Homewares"}
            for key, (country, currency, domain) in MARKETPLACES.items() if key in self.marketplaces
        ]}

    # --- Orders -----------------------------------------------------------------------------------------------------------------------

    def order_view(self, order: Json, query: Query) -> Json:
        included = listed(query, "includedData")
        require(set(included) <= PARTS.keys(), "includedData has an unknown value.")
        self.first_sent.setdefault(order["orderId"], time.time())
        absent = {field for part, field in PARTS.items() if part not in included}
        if order["fulfillment"]["fulfillmentStatus"].startswith("PENDING"):
            absent |= {"buyer", "recipient"}
        view = {field: value for field, value in order.items() if field not in absent}
        view["orderItems"] = [{field: value for field, value in item.items() if field not in absent} for item in order["orderItems"]]
        # Without the restricted role the answer is a success that lacks the fields (amzn/selling-partner-api-models#5306).
        if not self.has_address_role or order["fulfillment"]["fulfilledBy"] == "AMAZON":
            view.pop("buyer", None)
            if "recipient" in view:
                address = view["recipient"]["deliveryAddress"]
                view["recipient"] = {"deliveryAddress": {field: address[field] for field in ("city", "postalCode", "countryCode")}}
        return view

    def search_orders(self, call: Call) -> Json:
        query, newest = call.query, time.time() - 120 / self.speed
        kind, other = ("created", "lastUpdated") if "createdAfter" in query else ("lastUpdated", "created")
        require(f"{kind}After" in query and not any(name.startswith(other) for name in query), "Give either createdAfter or lastUpdatedAfter.")
        after, size = seconds(query[f"{kind}After"]), int(query.get("maxResultsPerPage", 100))
        before = seconds(query[f"{kind}Before"]) if f"{kind}Before" in query else newest
        require(before <= newest, "The window must end at least two minutes before the request.")
        require(after <= before, "The window begins after its end, or within the last two minutes.")
        require(1 <= size <= 100, "maxResultsPerPage must be between 1 and 100.")

        def is_wanted(order: Json) -> bool:
            values = {"marketplaceIds": order["salesChannel"]["marketplaceId"], "fulfilledBy": order["fulfillment"]["fulfilledBy"],
                      "fulfillmentStatuses": order["fulfillment"]["fulfillmentStatus"]}
            is_listed = order["orderId"] not in self.unlisted and all(value in listed(query, name, value) for name, value in values.items())
            return is_listed and after <= seconds(order[f"{kind}Time"]) <= before

        # The model promises no order of the results, so it is one that no client can rely on.
        def rows() -> list[tuple[Json, float]]:
            return [(order, before) for order in sorted(filter(is_wanted, self.orders.values()), key=lambda order: order["orderId"][::-1])]

        scope = {name: value for name, value in query.items() if name not in ("paginationToken", "maxResultsPerPage", "includedData")}
        page, more = self.page(query.get("paginationToken"), scope, rows, size, DAY)
        if kind == "lastUpdated" and "fulfillmentStatuses" not in query and "paginationToken" not in query:
            self.searched_until = before
        answer = {"orders": [self.order_view(order, query) for order, _ in page], f"{kind}Before": stamp(page[0][1] if page else before)}
        return answer | ({"pagination": more} if more else {})

    def confirm_shipment(self, call: Call) -> None:
        order, package = found(self.orders, call.subject), call.body["packageDetail"]
        reference, carrier = package["packageReferenceId"], package["carrierCode"]
        require(isinstance(reference, str) and re.fullmatch("[1-9][0-9]*", reference), "packageReferenceId must be a positive number in a string.")
        require(call.body["marketplaceId"] == order["salesChannel"]["marketplaceId"], "The order belongs to another marketplace.")
        require(carrier in CARRIERS and (carrier != "Other" or package.get("carrierName")), "The carrier code is unknown, or `Other` lacks a name.")
        require(package["trackingNumber"], "The tracking number is empty.")
        require(seconds(order["createdTime"]) - 1 <= seconds(package["shipDate"]) <= time.time() + 1, "The ship date is before the order, or in the future.")
        require(order["fulfillment"]["fulfilledBy"] == "MERCHANT", "Amazon fulfils this order.")
        units = {item["orderItemId"]: item["quantity"] for item in package["orderItems"]}
        open_units = {item["orderItemId"]: item["fulfillment"]["quantityUnfulfilled"] for item in order["orderItems"]}
        require(units and units.keys() <= open_units.keys() and min(units.values()) > 0, "The package has no units, or an item of another order.")
        fields = {"carrier": package.get("carrierName", carrier), "trackingNumber": package["trackingNumber"], "shipTime": package["shipDate"]}
        # A known reference edits its package.
        if known := [one for one in order.get("packages", []) if one["packageReferenceId"] == reference]:
            known[0] |= fields
            self.touch(order)
        elif order["fulfillment"]["fulfillmentStatus"] in ("UNSHIPPED", "PARTIALLY_SHIPPED") and all(units[key] <= open_units[key] for key in units):
            self.pack(call.subject, units, fields | {"packageReferenceId": reference})
        else:
            raise Refused(400, "InvalidInput", NO_PACKAGE)

    # --- Listings ---------------------------------------------------------------------------------------------------------------------

    def marketplace_of(self, call: Call) -> str:
        wanted = listed(call.query, "marketplaceIds")
        require(wanted and set(wanted) <= set(self.marketplaces), "marketplaceIds must name marketplaces of the seller.")
        return wanted[0]

    def listing_view(self, offer: Offer, call: Call) -> Json:
        markets = [market for market in listed(call.query, "marketplaceIds") if offer.price(market) is not None]
        status = ["DISCOVERABLE", "BUYABLE"][:1 + (offer.buyable() > 0)]
        summary = {"asin": offer.asin, "productType": "HOME", "conditionType": "new_new", "status": status, "itemName": offer.sku.title(),
                   "createdDate": stamp(offer.created), "lastUpdatedDate": stamp(offer.updated)} | ({"fnSku": f"X{offer.asin[1:]}"} if offer.is_fba else {})
        parts: Json = {
            "summaries": [summary | {"marketplaceId": market} for market in markets],
            # Attributes repeat what the seller sent last. Only `fulfillmentAvailability` follows sales.
            "attributes": {name: [one for one in values if one.get("marketplace_id", markets[0]) in markets] for name, values in offer.attributes.items()},
            "offers": [{"marketplaceId": market, "offerType": "B2C", "price": money(offer.price(market) or 0, MARKETPLACES[market][1])} for market in markets],
            "fulfillmentAvailability": [{"fulfillmentChannelCode": FBA} if offer.is_fba else {"fulfillmentChannelCode": OWN, "quantity": offer.quantity}],
            "productTypes": [{"marketplaceId": market, "productType": "HOME"} for market in markets],
            "issues": [], "relationships": [], "procurement": [],
        }
        return {"sku": offer.sku} | {part: parts[part] for part in listed(call.query, "includedData", "summaries")}

    def offers_of(self, call: Call) -> dict[str, Offer]:
        self.marketplace_of(call)
        return {sku: offer for sku, offer in self.offers.items() if any(offer.price(market) is not None for market in listed(call.query, "marketplaceIds"))}

    def get_listing(self, call: Call) -> Json:
        return self.listing_view(found(self.offers_of(call), call.subject), call)

    def search_listings(self, call: Call) -> Json:
        query, skus, size = call.query, listed(call.query, "identifiers"), int(call.query.get("pageSize", 10))
        require(size <= 20 and len(skus) <= 20, "At most 20 results or identifiers are allowed.")
        require(query.get("identifiersType") == ("SKU" if skus else None), "identifiers and identifiersType go together.")
        offers = [offer for offer in self.offers_of(call).values() if not skus or offer.sku in skus]
        for name, field in (("created", "created"), ("lastUpdated", "updated")):
            after, before = seconds(query.get(f"{name}After", stamp(0))), seconds(query.get(f"{name}Before", stamp(time.time() + 1)))
            offers = [offer for offer in offers if after <= seconds(stamp(getattr(offer, field))) <= before]
        key = {"sku": "sku", "createdDate": "created", "lastUpdatedDate": "updated"}[query.get("sortBy", "lastUpdatedDate")]
        offers.sort(key=lambda offer: getattr(offer, key), reverse=query.get("sortOrder", "DESC") == "DESC")
        scope = {name: value for name, value in query.items() if name != "pageToken"}
        page, more = self.page(query.get("pageToken"), scope, lambda: offers[:1000], size, DAY)
        return {"numberOfResults": len(offers), "items": [self.listing_view(offer, call) for offer in page]} | ({"pagination": more} if more else {})

    def patch_listing(self, call: Call) -> Json:
        market, answer = self.marketplace_of(call), {"sku": call.subject, "submissionId": secrets.token_hex(16)}
        require(call.body["productType"] in ("PRODUCT", "HOME") and call.body["patches"], "The product type is wrong, or there is no patch.")
        offer, patches = self.offers_of(call).get(call.subject), copy.deepcopy(call.body["patches"])
        if not offer:
            issue = {"code": "4000001", "message": "The listing does not exist.", "severity": "ERROR", "categories": ["INVALID_ATTRIBUTE"]}
            return answer | {"status": "INVALID", "issues": [issue]}
        for patch in patches:
            require(patch["op"] in ("add", "replace", "merge") and patch["value"], "The double knows add, replace and merge, each with a value.")
            for value in patch["value"]:
                if patch["path"] == "/attributes/fulfillment_availability":
                    require(value["fulfillment_channel_code"] == OWN and type(value["quantity"]) is int and value["quantity"] >= 0, "The quantity is invalid.")
                else:
                    require(patch["path"] == "/attributes/purchasable_offer", "Only whole attributes can be patched.")
                    price = value["our_price"][0]["schedule"][0]["value_with_tax"]
                    require(value.setdefault("marketplace_id", market) == market and value["currency"] == MARKETPLACES[market][1], "The currency is wrong.")
                    require(type(price) in (int, float) and price > 0, "The price must be a positive number.")
        if call.query.get("mode") == "VALIDATION_PREVIEW":
            return answer | {"status": "VALID", "issues": []}
        self.submit(offer, patches)
        return answer | {"status": "ACCEPTED", "issues": []}

    # --- Reports, and Amazon's warehouses -----------------------------------------------------------------------------------------------

    def get_reports(self, call: Call) -> Json:
        query, now = call.query, time.time()
        require(query.keys() == {"nextToken"} or "reportTypes" in query and "nextToken" not in query, "Give reportTypes, or nextToken alone.")
        since, until = (seconds(query.get(name, stamp(default))) for name, default in (("createdSince", now - 90 * DAY), ("createdUntil", now)))
        require(since > now - 90 * DAY - 60, "Reports are kept for 90 days.")
        is_wanted = SETTLEMENT in listed(query, "reportTypes") and "DONE" in listed(query, "processingStatuses", "DONE")
        reports = [report for report in reversed(self.reports.values()) if is_wanted and since <= seconds(report["createdTime"]) <= until]
        page, more = self.page(query.get("nextToken"), "reports", lambda: reports, int(query.get("pageSize", 10)), DAY)
        return {"reports": page} | more

    def get_document(self, call: Call) -> Json:
        text, is_compressed = found(self.documents, call.subject)
        is_declared = is_compressed and call.query.get("enableContentEncodingUrlHeader") == "true"
        link = self.issue("link", max(5, 300 / self.speed), (gzip.compress(text.encode()) if is_compressed else text.encode(), is_declared))
        return {"reportDocumentId": call.subject, "url": f"{self.url}/download/{link}"} | ({"compressionAlgorithm": "GZIP"} if is_compressed else {})

    def download(self, link: str, headers: dict[str, str]) -> Answer:
        if "x-amz-access-token" in headers:
            self.mistakes.append("the access token was sent to the host of a document")
        end, content = self.tokens.get(link, (0, None))
        if end < time.time():
            return 403, {"content-type": "application/xml"}, b"<Error><Code>AccessDenied</Code></Error>"
        return 200, {"content-type": "text/plain; charset=UTF-8"} | ({"content-encoding": "gzip"} if content[1] else {}), content[0]

    def inventory(self, call: Call) -> Json:
        query, market = call.query, self.marketplace_of(call)
        require((query["granularityType"], query["granularityId"], query["marketplaceIds"]) == ("Marketplace", market, market), "Name one marketplace.")
        skus, since = listed(query, "sellerSkus", query.get("sellerSku", "")), seconds(query.get("startDateTime", stamp(0)))
        offers = [offer for offer in self.offers_of(call).values() if offer.is_fba and offer.updated >= since and (not skus or offer.sku in skus)]
        page, more = self.page(query.get("nextToken"), market, lambda: offers, 50, 30)

        def summary(offer: Offer) -> Json:
            reserved = self.reserved_at_amazon(offer.sku)
            details = {"fulfillableQuantity": offer.at_amazon, "reservedQuantity": {"totalReservedQuantity": reserved, "pendingCustomerOrderQuantity": reserved}}
            return {"asin": offer.asin, "fnSku": f"X{offer.asin[1:]}", "sellerSku": offer.sku, "condition": "NewItem", "lastUpdatedTime": stamp(offer.updated),
                    "totalQuantity": offer.at_amazon + reserved} | ({"inventoryDetails": details} if query.get("details") == "true" else {})

        payload = {"granularity": {"granularityType": "Marketplace", "granularityId": market}, "inventorySummaries": [summary(offer) for offer in page]}
        return {"payload": payload} | ({"pagination": more} if more else {})


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--port", type=int, default=0)
    parser.add_argument("--speed", type=float, default=60)
    parser.add_argument("--models", type=Path, help="checkout of amzn/selling-partner-api-models; needs jsonschema")
    arguments = parser.parse_args()
    double = Double(arguments.speed, Models(arguments.models) if arguments.models else None, arguments.port)
    print(json.dumps({"url": double.url} | CREDENTIALS), flush=True)
    with contextlib.suppress(KeyboardInterrupt):
        threading.Event().wait()
    print("\n".join(double.mistakes) or "no mistakes")

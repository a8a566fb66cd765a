"""The sample shop's office by JSON, for planning_year.py and planning_scale.py."""

import http.client
import json
from collections.abc import Callable
from contextlib import closing
from typing import Any
from urllib.parse import urlencode, urlsplit

from tests.support.checks import eventually
from tests.support.launcher import Shop

PASSWORD = "one of the long passwords"
DC, STORE = "dc-1", "store-1"


def until(what: str, holds: Callable[[], object], seconds: float = 120, pause: float = 0.1) -> None:
    eventually(what, lambda: not holds() and f"not within {seconds} s", seconds, pause)


class Person:
    """Somebody with a new account, who signs in again when their session has ended."""

    def __init__(self, shop: Shop, name: str, role: str) -> None:
        shop.service("desk", "account", "add", name, "--role", role, typed=PASSWORD)
        self.name, self.address, self.cookie = name, urlsplit(shop.address).netloc, ""

    def send(self, path: str, body: str | None = None, media_type: str = "application/json") -> tuple[int, str]:
        with closing(http.client.HTTPConnection(self.address, timeout=120)) as connection:
            connection.request("GET" if body is None else "POST", path, body, {"Cookie": self.cookie, "Content-Type": media_type})
            answer = connection.getresponse()
            if path == "/sign-in":
                self.cookie = answer.getheader("Set-Cookie", "").split(";")[0]
            return answer.status, answer.read().decode()

    def call(self, method: str, /, **request: Any) -> Any:
        status, body = self.send(f"/v1/{method}", json.dumps(request))
        if status == 401:
            self.send("/sign-in", urlencode({"name": self.name, "password": PASSWORD}), "application/x-www-form-urlencoded")
            status, body = self.send(f"/v1/{method}", json.dumps(request))
        if status >= 300:
            raise RuntimeError(f"{method}: {body}")
        return json.loads(body)

    def wait_for_plan(self, seconds: float = 120, pause: float = 0.1) -> None:
        until("all changes are planned", lambda: not self.call("PlanningService/GetPlanStatus")["status"]["has_changes"], seconds, pause)

    def accept(self, proposals: list[Any]) -> Any:
        choices = [{"proposal_id": one["proposal_id"], "quantity": one["quantity"]} for one in proposals]
        return self.call("PlanningService/AcceptProposals", proposals=choices)

    def add_supplier(self, approver: "Person", name: str, lead_days: int, pack: int, unit_costs: dict[str, int]) -> None:
        supplier = {"supplier_id": name, "name": name.title(), "currency_code": "GBP", "lead_time_days": lead_days}
        change = self.call("SupplierService/CreateSupplier", supplier=supplier, accept_similar=True)
        approver.call("SupplierService/DecideSupplierChange", change_id=change["change_id"], approve=True)
        offers = [
            {"item": item, "pack_units": pack, "is_preferred": True, "prices": [{"from_units": 1, "pack_price_minor": pack * cost}]}
            for item, cost in unit_costs.items()
        ]
        self.call("SupplierService/SetSupplierItems", supplier_id=name, items=offers)

    def place_order(self, order_id: str, lines: list[dict[str, Any]]) -> None:
        place = {"country_code": "GB", "postal_code": "N1", "latitude_e7": 515_000_000, "longitude_e7": -1_000_000}
        order = {"order_id": order_id, "channel": "web", "customer": {"id": "c-1"}, "ship_to": place, "currency_code": "GBP"}
        numbered = [line | {"line": number} for number, line in enumerate(lines, 1)]
        self.call("OrderService/PlaceOrder", order=order | {"payment_terms": "prepaid", "lines": numbered})


def sale_line(item: str, units: int, net_minor: int) -> dict[str, Any]:
    tax = {"jurisdiction": "GB", "regime": "vat", "rate_ppm": 200_000, "taxable_minor": units * net_minor, "tax_minor": units * net_minor // 5}
    return {"stock_key": {"item": item}, "quantity": units, "price": {"sales_minor": units * net_minor, "taxes": [tax]}}

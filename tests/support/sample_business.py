"""The sample shop of `stockmesh up`, for scripts that run it without a browser."""

import difflib
import html
import json
import re
from collections import Counter, deque
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import urlencode, urlsplit

from tests.support.checks import eventually as eventually
from tests.support.checks import expect as expect
from tests.support.launcher import Shop
from tests.support.office_staff import Session

# These tell of the backup itself, and of the sign-in after it.
CHANGED_BY_A_RESTORE = ("/settings/backups", "/settings/audit", "/account")
CLOCKS = re.compile(r"(?s)<time\b.*?</time>|\b\d\d?:\d\d(?::\d\d)?\b|\b\d+ (?:s|min|h|seconds?|minutes?|hours?)\b|just now")
# A restore recalls the loans of a budget, and lends them anew.
LOANS = re.compile(r"(?s)Lent to stores.*?</section>")
HELD_ORDER = "WEB-1025"
# A restored site cancels held work, which is then promised there again. The order's history tells both.
PROMISED_AGAIN = re.compile(r"waits for stock$|comes from Leeds warehouse now$")
PAGES_OF_A_KIND = 3


class Office:
    """The owner, signed in."""

    def __init__(self, shop: Shop) -> None:
        self.shop, self.url = shop, shop.address.rstrip("/")
        self.session = Session(self.url)
        self.send("/sign-in", urlencode({"name": shop.name, "password": shop.password}), "application/x-www-form-urlencoded")

    def send(self, address: str, body: str | None = None, kind: str = "application/json") -> str:
        status, text = self.session.request(address, None if body is None else body.encode(), kind)
        expect(status < 300, f"{address}: status {status}: {text[-2000:]}")
        return text

    def call(self, address: str, request: dict[str, Any]) -> Any:
        return json.loads(self.send(address, json.dumps(request)))

    def order(self, order_id: str) -> None:
        basket = {"channel": "web", "currency_code": "GBP"}
        quote = self.call("/v1/prices/quote", basket | {"lines": [{"item": self.shop.item, "quantity": 1}]})
        line = {"line": 1, "stock_key": {"item": self.shop.item}, "quantity": 1, "price": quote["lines"][0]["price"]}
        ship_to = {"country_code": "GB", "postal_code": "LS1 1AA"}
        order = basket | {"order_id": order_id, "payment_terms": "prepaid", "ship_to": ship_to, "lines": [line]}
        self.call("/v1/orders", {"order": order, "customer": {"name": f"Buyer of {order_id}", "email": f"{order_id}@example.com"}})

    def require_order(self, order_id: str) -> None:
        page = self.send(f"/orders/{order_id}")
        expect(f"Buyer of {order_id}" in page, f"{order_id} lacks its customer: {lines(page)}")

    def undelivered(self) -> list[str]:
        parcels = self.call("/v1/ParcelService/ListParcels", {"page_size": 1000})["parcels"]
        expect(parcels, "the sample has no parcels")
        return [parcel["order_id"] for parcel in parcels if parcel["delivery"] != "delivered"]

    def backups(self) -> dict[str, Any]:
        return dict(self.call("/v1/BusinessBackupService/GetBackupStatus", {})["status"])

    def back_up_now(self) -> dict[str, Any]:
        eventually("an earlier backup", lambda: self.backups()["running"])
        self.call("/v1/BusinessBackupService/BackUpNow", {})
        eventually("the backup", lambda: self.backups()["running"])
        return self.backups()

    def keep_recovery_key(self) -> str:
        """Writes the key down, and types it back."""

        def submit(**fields: str) -> str:
            return self.send("/settings/backups/key", urlencode(fields), "application/x-www-form-urlencoded")

        key = str(re.findall(r'id="secret" value="([\w-]+)"', submit(do="show"))[0])
        expect(key not in self.send("/settings/backups/key"), "the page for typing the key back shows it")
        expect("not the recovery key" in (page := submit(key=key[::-1])), f"another key gets {lines(page)}")
        expect("recovery key is right" in (page := submit(key=key.lower().replace("-", " "))), f"the key gets {lines(page)}")
        return key

    def make_checks(self) -> None:
        for check in self.call("/v1/RestoreCheckService/ListRestoreChecks", {})["checks"]:
            self.call("/v1/RestoreCheckService/ConfirmRestoreCheck", {"number": check["number"]})

    def crawl(self) -> dict[str, list[str]]:
        """The text of a few pages of each kind that links reach."""
        waiting, seen, kinds = deque(["/overview"]), {"/overview"}, Counter[str]()
        pages = {}
        while waiting:
            address = waiting.popleft()
            kind = re.sub(r"/[^/]*\d[^/]*", "/ID", urlsplit(address).path)
            kinds[kind] += 1
            if kinds[kind] > PAGES_OF_A_KIND or "export=" in address or address.startswith(CHANGED_BY_A_RESTORE):
                continue
            page = self.send(address)
            pages[address] = lines(page)
            links = {html.unescape(link).split("#")[0] for link in re.findall(r'<a [^>]*href="(/[^"]*)"', page)}
            waiting.extend(sorted(links - seen))
            seen |= links
        return pages

    def differences(self, pages: dict[str, list[str]]) -> str:
        changes = (difflib.unified_diff(text, lines(self.send(address)), address, "now", lineterm="") for address, text in pages.items())
        return "\n".join(line for change in changes for line in change)


def lines(page: str) -> list[str]:
    """A page's text. Request ids are in attributes, so they go with the tags."""
    main = LOANS.sub("", CLOCKS.sub("", page.partition("<main")[2]))
    texts = [text.strip() for text in re.split(r"<[^>]*>", "<" + main) if text.strip()]
    return [text for text in texts if not (f"Order {HELD_ORDER}" in texts and PROMISED_AGAIN.search(text))]


@contextmanager
def sample(program: Path, folder: Path) -> Iterator[Shop]:
    """Runs a new sample shop."""
    (folder / "settings").mkdir(parents=True)
    (folder / "settings/node.toml").write_text("[[nodes]]\nrules = { devices_ahead_seconds = 2 }\n")
    shop = Shop(program, folder)
    with shop.up("--sample"):
        yield shop

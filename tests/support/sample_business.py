"""The sample shop of `stockmesh up`, for scripts that run it without a browser."""

import difflib
import html
import json
import os
import re
import signal
import subprocess
import time
import tomllib
import urllib.error
import urllib.request
from collections import Counter, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import urlencode, urlsplit

TIMEOUT_SECONDS = 300
PASSPHRASE = "a long enough passphrase"
# These tell of the backup itself, and of the sign-in after it.
CHANGED_BY_A_RESTORE = ("/settings/backups", "/settings/audit", "/account")
CLOCKS = re.compile(r"(?s)<time\b.*?</time>|\b\d\d?:\d\d(?::\d\d)?\b|\b\d+ (?:s|min|h|seconds?|minutes?|hours?)\b|just now")
# A restore recalls the loans of a budget, and lends them anew.
LOANS = re.compile(r"(?s)Lent to stores.*?</section>")
HELD_ORDER = "WEB-1025"
# A restored site cancels held work, which is then promised there again. The order's history tells both.
PROMISED_AGAIN = re.compile(r"waits for stock$|comes from Leeds warehouse now$")
PAGES_OF_A_KIND = 3
STEP = "Sample, step "


def expect(holds: object, saw: str) -> None:
    if not holds:
        raise AssertionError(saw)


def eventually(what: str, fault: Callable[[], object]) -> None:
    """Waits until `fault` finds nothing."""
    end = time.monotonic() + TIMEOUT_SECONDS
    while found := fault():
        expect(time.monotonic() < end, f"{what}: {found}")
        time.sleep(0.5)


@dataclass
class Shop:
    program: Path
    folder: Path
    store: str
    item: str
    price: str
    name: str = ""
    password: str = ""
    # Variables of a certificate to use instead of the launcher's.
    identity: dict[str, str] = field(default_factory=dict)

    @classmethod
    def of_sample(cls, program: Path, folder: Path) -> "Shop":
        owner = json.loads((folder / "sample.json").read_text())["people"][0]
        return cls(program, folder, store="york", item="TEE-NAVY-M", price="18.00", name=owner["name"], password=owner["password"])

    def run(self, *arguments: str, passphrase: str = PASSPHRASE, succeeds: bool = True) -> str:
        command = [str(self.program), *arguments, "--data", str(self.folder)]
        return run(command, {"STOCKMESH_PASSPHRASE": passphrase}, succeeds)

    def settings(self, process: str) -> dict[str, Any]:
        return tomllib.loads((self.folder / "config" / f"{process}.toml").read_text())

    def verb(self, service: str, *arguments: str) -> str:
        """A verb of a service's command line that needs no connection."""
        return run([str(self.program), "service", service, *arguments], {})

    def service(self, process: str, *arguments: str, succeeds: bool | None = True) -> str:
        """A verb of a service's command line, as the operator."""
        certificates = self.folder / "certificates"
        files = {"CA": "ca", "CERT": "operator", "KEY": "operator-key"}
        identity = self.identity or {f"STOCKMESH_TLS_{key}": str(certificates / f"{file}.pem") for key, file in files.items()}
        port = self.settings(process)["listen"].rpartition(":")[2]
        return run([str(self.program), "service", process.split("-")[0], *arguments, "--address", f"127.0.0.1:{port}"], identity, succeeds)

    def sell(self) -> None:
        sale = f"{self.item}=1@{self.price}"
        self.service(f"node-{self.store}", "sell", "--item", sale, "--currency", "GBP", "--tax", "GB:20", "--tax-included")

    def level(self) -> dict[str, Any]:
        levels = json.loads(self.service(f"node-{self.store}", "stock", "--item", self.item, "--output", "json"))["levels"]
        return dict(next(level for level in levels if level["stock_key"] == self.item))

    def sites_of(self, order_id: str) -> list[str]:
        """The sites from which an order is promised."""
        order = json.loads(self.service("coordinator-1", "order", "get", order_id, "--output", "json"))
        allocations = [allocation for line in order["lines"] for allocation in line["allocations"]]
        return sorted(allocation["node"] for allocation in allocations if allocation["quantity"] > allocation["cancelled"])

    @contextmanager
    def up(self, *arguments: str) -> Iterator[str]:
        """Runs the business, and yields what it printed until it was open."""
        log = self.folder.parent / "launcher.log"
        with log.open("w") as output:
            command = [str(self.program), "up", *arguments, "--data", str(self.folder)]
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)

        def is_stalled(steps: int) -> object:
            now = log.read_text()
            return process.poll() is None and "Ctrl-C" not in now and now.count(STEP) == steps and f"said {now}"

        try:
            # The time limit is for each step of a sample.
            while process.poll() is None and "Ctrl-C" not in (said := log.read_text()):
                eventually("the start", partial(is_stalled, said.count(STEP)))
            expect(process.poll() is None, f"the launcher ended: {log.read_text()}")
            yield log.read_text()
            expect(process.poll() is None, f"the launcher ended: {log.read_text()}")
        finally:
            process.send_signal(signal.SIGTERM)
            process.wait(TIMEOUT_SECONDS)


def run(command: list[str], environment: dict[str, str], succeeds: bool | None = True) -> str:
    """`succeeds`: None if either outcome will do."""
    done = subprocess.run(
        command, env=os.environ | environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900, check=False
    )
    expect(succeeds in (None, done.returncode == 0), f"{' '.join(command)}: exit status {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout if succeeds else done.stdout + done.stderr


class Office:
    """The owner, signed in."""

    def __init__(self, shop: Shop) -> None:
        self.shop, self.url = shop, f"http://{shop.settings('desk')['pages']['listen']}"
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        self.send("/sign-in", urlencode({"name": shop.name, "password": shop.password}), "application/x-www-form-urlencoded")

    def send(self, address: str, body: str | None = None, kind: str = "application/json") -> str:
        request = urllib.request.Request(self.url + address, None if body is None else body.encode(), {"Content-Type": kind})
        try:
            with self.opener.open(request, timeout=60) as answer:
                is_text = answer.headers.get_content_type() in ("text/html", "application/json")
                return str(answer.read().decode()) if is_text else ""
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{address}: status {error.code}: {error.read().decode()[-2000:]}") from None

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
    with Shop(program, folder, store="", item="", price="").up("--sample"):
        yield Shop.of_sample(program, folder)

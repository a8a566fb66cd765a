"""Three desks on PostgreSQL with a synchronous standby take orders, payments and refunds, while desks and the primary are killed.

    python3 -m tests.scenarios.operations.desk_failover --program target/release/stockmesh-sim [--short] [--keep]

The desk begins on SQLite, and moves. Callers go through a load balancer, give the first attempt 5 s, and repeat it with the same idempotency key.
Afterwards the desk, the coordinator, the payment provider and the books must each have everything that was acknowledged, exactly once.
The reporting views are compared with the desk's reports, and the desk moves back.

Without --short, more desks are killed and one is frozen; the database is also set back in time, rebuilt, backed up and restored.
"""

import argparse
import itertools
import json
import os
import random
import re
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import threading
import time
from collections import Counter, deque
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

from tests import ROOT
from tests.doubles.desk_doubles import HOST, Json, Provider, balance, fetch
from tests.support.checks import eventually
from tests.support.driver import ended
from tests.support.launcher import Shop, run
from tests.support.ports import reserved_port
from tests.support.postgres import USER, VARIABLE, Server

PATIENCE_SECONDS = 90
# Each order has three towels. A refunded order has one of them cancelled, so that a doubled cancellation or refund would go through.
UNITS, UNIT_MINOR = 3, 600
ROLES = ("order-router", "customer-service", "controller", "operator", "auditor")
MANUAL = ROOT / "docs/connect/reporting.md"


def wait(what: str, fault: Callable[[], object]) -> None:
    eventually(what, fault, PATIENCE_SECONDS, pause=0.2)


def check(what: str, fault: Callable[[], object]) -> None:
    wait(what, fault)
    print(f"ok    {what}", flush=True)


def differences(found: Json, expected: Json) -> Json:
    return {key: (found.get(key), "expected", expected.get(key)) for key in found | expected if found.get(key) != expected.get(key)}


class Desk:
    """One desk process with a data folder of its own. The first has the shop's folder."""

    def __init__(self, shop: Shop, name: str, provider: Provider, cleanup: ExitStack) -> None:
        self.shop, self.name, self.data = shop, name, shop.folder / "data" / name
        self.grpc, self.pages, self.metrics = (reserved_port() for _ in range(3))
        self.config, self.is_healthy = shop.folder / f"{name}.toml", False
        self.process: subprocess.Popen[bytes] | None = None
        secret, ports = shop.folder / "provider.key", iter((self.grpc, self.pages))
        secret.write_text("sk_test_drill")
        text = re.sub(r"(?m)^listen = .*", lambda _: f'listen = "{HOST}:{next(ports)}"', shop.config("desk").read_text())
        # Each desk has its own list of erasures, by default in its data folder.
        text = re.sub(r"(?m)^erased = .*", "", text)
        text = re.sub(r"(?m)^data_dir = .*", f'data_dir = "{self.data}"\ncustomer_key = "{shop.folder}/data/desk/customers.key"', text)
        stripe = f'provider = "stripe"\nurl = "http://{HOST}:{provider.port}"\nkey = "{secret}"'
        self.settings = f'metrics_listen = "{HOST}:{self.metrics}"\n' + text.replace('provider = "simulated"', stripe)
        self.use("")
        cleanup.callback(self.stop, signal.SIGKILL)
        threading.Thread(target=self.probe, daemon=True).start()

    def probe(self) -> None:
        while True:
            self.is_healthy = fetch(self.pages, "GET", "/healthz", seconds=2)[0] == 200
            time.sleep(0.5)

    def use(self, database: str) -> None:
        self.config.write_text((f'database = "{database}"\n' if database else "") + self.settings)

    def command(self, *words: str) -> list[str]:
        return self.shop.command("service", "desk", *words, "--config", str(self.config))

    def run(self, *words: str, refusal: str = "") -> None:
        done = subprocess.run(self.command(*words), capture_output=True, text=True, timeout=300, check=False)
        assert bool(done.returncode) == bool(refusal) and refusal in done.stderr, f"{words}: {done.stdout}{done.stderr}"
        print(f"ok    {words[0]}: " + (f"refused, {refusal}" if refusal else done.stdout.strip().splitlines()[-1].split(" | ")[0].strip()), flush=True)

    def start(self) -> None:
        with (self.shop.folder / "logs" / f"{self.name}.log").open("a") as log:
            self.process = subprocess.Popen(self.command("serve"), stdout=log, stderr=log, env=os.environ | {"RUST_LOG": "info", "NO_COLOR": "1"})
        wait(f"{self.name} starts", self.is_down)

    def is_down(self) -> bool:
        assert self.process and self.process.poll() is None, f"{self.name} has ended by itself"
        return fetch(self.pages, "GET", "/healthz")[0] != 200

    def stop(self, how: int = signal.SIGTERM) -> None:
        if self.process:
            ended(self.process, how)

    def holds_lease(self) -> bool:
        return bool(re.search(r"(?m)^stockmesh_desk_lease_held\S* 1", fetch(self.metrics, "GET", "/metrics")[1]))


class Callers:
    """A web shop's calls, and its record of what was acknowledged."""

    def __init__(self, port: int, key: str) -> None:
        self.port, self.headers, self.numbers = port, {"authorization": f"Bearer {key}"}, itertools.count(1)
        self.customers: dict[str, str] = {}
        self.refunded: set[str] = set()
        self.refundable: deque[str] = deque()
        # Start, end and attempts of each change.
        self.calls: list[tuple[float, float, int]] = []

    def call(self, path: str, body: Json | None = None, key: str = "") -> Json:
        start, attempts, headers = time.monotonic(), 1, self.headers | ({"idempotency-key": key} if key else {})
        while True:
            # A fixed timeout would turn a slow machine into a storm of repeats.
            status, text = fetch(self.port, "GET" if body is None else "POST", f"/v1/{path}", body, headers, 5 + time.monotonic() - start)
            if status == 200:
                if key:
                    self.calls.append((start, time.monotonic(), attempts))
                return dict(json.loads(text))
            may_repeat = status in (0, 429, 503, 504) or "IDEMPOTENCY_KEY_IN_USE" in text
            assert may_repeat and time.monotonic() < start + PATIENCE_SECONDS, f"{path}: {status} {text}"
            attempts += 1
            time.sleep(0.2)

    def rows(self, method: str, field: str) -> Iterator[Json]:
        token = ""
        while True:
            page = self.call(method, {"page_size": 200, "page_token": token})
            yield from page[field]
            if not (token := page["next_page_token"]):
                return

    def buy(self) -> str:
        name, total = f"D-{next(self.numbers)}", UNITS * UNIT_MINOR
        line = {"line": 1, "stock_key": {"item": "TOWEL"}, "quantity": UNITS, "price": {"sales_minor": total}}
        order = {"order_id": name, "channel": "web", "currency_code": "GBP", "payment_terms": "prepaid", "ship_to": {"country_code": "GB"}}
        placed = self.call("orders", {"order": order | {"lines": [line]}, "customer": {"name": name, "email": f"{name}@example.com"}}, name)
        payment = {"payment_id": f"p-{name}", "kind": "card", "method": "pm_card", "amount": {"currency_code": "GBP", "minor": total}}
        self.call(f"orders/{name}/payments", payment, f"pay {name}")
        self.customers[name] = placed["customer_id"]
        self.refundable.append(name)
        return name

    def refund(self, name: str) -> None:
        """Waits for the capture first: an earlier cancellation would only lower it."""
        wait(f"{name} is captured", lambda: not self.call(f"orders/{name}/money")["captured_minor"])
        self.call(f"orders/{name}/cancel", {"lines": [{"line": 1, "quantity": 1}]}, f"cancel {name}")
        wait(f"the site cancels {name}", lambda: not self.call(f"orders/{name}/refunds")["cancelled_refundable_minor"])
        self.call(f"orders/{name}/refunds", {"refund_id": f"r-{name}", "cancelled": True}, f"refund {name}")
        self.refunded.add(name)

    @contextmanager
    def load(self, buyers: int, provider: Provider) -> Iterator[None]:
        """Each buyer places up to two orders a second, and half as many callers ask for refunds."""
        stop = threading.Event()

        def buy() -> None:
            # On a starved machine, an ever longer queue of payments would look like a stall.
            if len(self.customers) - sum(one["amount_received"] > 0 for one in list(provider.intents.values())) < 25 * buyers:
                self.buy()

        def repeat(step: Callable[[], object]) -> None:
            while not stop.wait(random.random()):
                with suppress(IndexError):  # nothing to refund yet
                    step()

        with ThreadPoolExecutor(2 * buyers) as pool:
            running = [pool.submit(repeat, buy) for _ in range(buyers)]
            running += [pool.submit(repeat, lambda: self.refund(self.refundable.popleft())) for _ in range(1 + buyers // 2)]
            try:
                yield
            finally:
                stop.set()
                for one in running:
                    one.result()


class Drill:
    def __init__(self, program: str, folder: Path, cleanup: ExitStack) -> None:
        self.folder, self.cleanup, self.provider = folder, cleanup, Provider()
        self.shop = shop = Shop.started(program, folder / "shop")
        cleanup.callback(shop.stop)
        shop.service("node-dc-1", "receive", "--line", "TOWEL=100000@300000.00", "--currency", "GBP")
        key = json.loads(shop.service("desk", "account", "add", "web", "--system", *(f"--role={role}" for role in ROLES), "--output", "json"))["key"]
        shop.kill("desk", signal.SIGTERM)
        self.primary, self.standby, self.earlier = (Server(folder / name, reserved_port()) for name in ("primary", "standby", "earlier"))
        self.database = self.primary
        self.desks = [Desk(shop, name, self.provider, cleanup) for name in ("desk", "desk-2", "desk-3")]
        # The balancer takes the addresses that people, nodes and finance know.
        pages, grpc = (int(address.rstrip("/").rpartition(":")[2]) for address in (shop.address, shop.settings("desk")["listen"]))
        balance(pages, lambda: [desk.pages for desk in self.healthy()])
        balance(grpc, lambda: [desk.grpc for desk in self.healthy()])
        self.callers = Callers(pages, key)
        self.faults: list[tuple[str, float]] = []
        # Orders whose customers and payments a recovery has taken from the desk.
        self.forgotten: set[str] = set()

    def healthy(self) -> list[Desk]:
        return [desk for desk in self.desks if desk.is_healthy] or self.desks

    def start(self, server: Server) -> None:
        server.start()
        self.cleanup.callback(lambda: server.stop("immediate") if (server.data / "postmaster.pid").exists() else None)

    def clone(self, server: Server, *options: str) -> None:
        server.run("pg_basebackup", "-h", HOST, "-p", str(self.database.port), "-U", USER, "-c", "fast", "--no-sync", *options)

    def switch(self, name: str, *servers: Server) -> None:
        """Stops all desks, and names another database in their settings."""
        for desk in self.desks:
            desk.stop()
            desk.use(f"postgresql://stockmesh@{','.join(f'{HOST}:{server.port}' for server in servers)}/{name}")

    def move_in(self) -> None:
        first = self.desks[0]
        first.start()
        self.callers.buy()
        self.callers.refund(self.callers.refundable.pop())
        self.primary.init()
        self.primary.options.append("synchronous_standby_names=walreceiver")
        self.start(self.primary)
        self.clone(self.standby, "--write-recovery-conf")
        self.start(self.standby)
        self.primary.sql("CREATE ROLE stockmesh LOGIN; CREATE DATABASE desk OWNER stockmesh")
        check("the standby is synchronous", lambda: self.primary.sql("SELECT sync_state FROM pg_stat_replication") != "sync")
        first.use(self.primary.url("desk"))
        first.run("move", "--to", "postgresql", refusal="in use by another process")
        self.callers.buy()  # its payment is under way during the move
        self.switch("desk", self.primary, self.standby)
        first.run("move", "--to", "postgresql")
        self.primary.sql(re.findall(r"(?s)```sql\n(CREATE ROLE.*?)```", MANUAL.read_text())[0], "desk")
        for desk in self.desks:
            desk.start()
        first.run("rebuild", refusal="stop all desks")

    def await_work(self) -> None:
        """Waits until callers and jobs have both got on."""
        orders, refunds = len(self.callers.customers), len(self.provider.refunds)
        wait("orders go on", lambda: len(self.callers.customers) < orders + 10)
        wait("refunds go on", lambda: len(self.provider.refunds) < refunds + 3)

    def strike_desk(self, is_holder: bool, how: signal.Signals) -> None:
        wait("one desk holds the lease", lambda: sum(desk.holds_lease() for desk in self.desks) != 1)
        victim = max(self.desks, key=lambda desk: (desk.holds_lease() == is_holder, random.random()))
        self.faults.append((f"{how.name} to {'the lease holder' if is_holder else 'another desk'}", time.monotonic()))
        assert victim.process
        victim.process.send_signal(how)
        wait("another desk has the lease", lambda: not any(desk.holds_lease() for desk in self.desks if desk is not victim))
        self.await_work()
        if how == signal.SIGSTOP:
            victim.process.send_signal(signal.SIGCONT)
            self.await_work()
        else:
            victim.process.wait()
            victim.start()

    def strike_primary(self) -> None:
        pid = self.primary.pid
        self.faults.append(("SIGKILL to the primary", time.monotonic()))
        os.kill(pid, signal.SIGSTOP)
        # Its backends have process groups of their own, and would outlive it.
        for one in [*subprocess.check_output(["pgrep", "-P", str(pid)], text=True).split(), str(pid)]:
            os.kill(int(one), signal.SIGKILL)
        (self.primary.data / "postmaster.pid").unlink()
        self.standby.run("pg_ctl", "-w", "promote")
        self.database = self.standby
        self.await_work()

    def storm(self, buyers: int, is_short: bool) -> None:
        strikes = [(False, signal.SIGKILL), (True, signal.SIGKILL)]
        strikes = strikes if is_short else [*strikes * 3, (True, signal.SIGSTOP), (True, signal.SIGTERM)]
        random.shuffle(strikes)
        with self.callers.load(buyers, self.provider):
            self.await_work()
            self.faults.append(("none", time.monotonic()))
            self.await_work()
            for number, strike in enumerate(strikes):
                if number == len(strikes) // 2:
                    self.strike_primary()
                self.strike_desk(*strike)
        print(f"\n{'fault':30}calls  repeated  median wait  longest wait  longest pause of payment jobs")
        for (name, start), (_, end) in itertools.pairwise([*self.faults, ("", time.monotonic())]):
            calls = sorted((last - first, attempts) for first, last, attempts in self.callers.calls if start <= last < end)
            pause = max(last - first for first, last in itertools.pairwise(self.provider.call_times) if start <= last < end)
            repeated = sum(attempts > 1 for _, attempts in calls)
            print(f"{name:30}{len(calls):5}{repeated:10}{calls[len(calls) // 2][0]:11.2f} s{calls[-1][0]:12.2f} s{pause:8.1f} s")
        print()
        check("all three desks serve", lambda: [desk.name for desk in self.desks if desk.is_down()])

    def at_provider(self) -> Json:
        found: Json = {}
        for intent in list(self.provider.intents.values()):
            refunds = [one["amount"] for one in self.provider.refunds if one["payment_intent"] == intent["id"]]
            found.setdefault(intent["metadata"]["order_id"], []).extend([intent["amount_received"], *refunds])
        return found

    def at_coordinator(self) -> Json:
        found: Json = {}
        for status in self.callers.rows("OrderService/ListOrders", "orders"):
            if (name := status["order"]["order_id"]).startswith("D-"):
                refunds = [one["amount"]["minor"] for one in self.callers.call(f"orders/{name}/refunds")["refunds"]]
                assert status["lines"][0]["cancelled"] == (name in self.callers.refunded), status
                found[name] = [status["lines"][0]["ordered"] * UNIT_MINOR, *refunds]
        return found

    def at_desk(self) -> Json:
        found: Json = {}
        for order in self.callers.rows("OrderListService/ListOrders", "orders"):
            if (name := order["order_id"]).startswith("D-") and name not in self.forgotten:
                assert (order["customer_id"], order["customer_name"]) == (self.callers.customers[name], name), order
                money = self.callers.call(f"orders/{name}/money")
                amounts = [one[field] for one in money["payments"] for field in ("captured_minor", "refunded_minor") if one[field]]
                found.setdefault(name, []).extend(amounts + money["problems"])
        return found

    def in_books(self) -> Json:
        balances = self.callers.call("LedgerService/GetTrialBalance", {})["balances"]
        transit = [one for one in balances if one["account"].startswith("Assets:PaymentsInTransit")]
        owed = sum(one["credit_minor"] - one["debit_minor"] for one in balances if one["account"].startswith("Liabilities:RefundsPayable"))
        return {"captured": sum(one["debit_minor"] for one in transit), "refunded": sum(one["credit_minor"] for one in transit), "owed": owed}

    def audit(self) -> None:
        orders, refunded = self.callers.customers, self.callers.refunded
        expected = {name: [UNITS * UNIT_MINOR, *[UNIT_MINOR] * (name in refunded)] for name in orders}
        check(f"the provider has {len(orders)} payments and {len(refunded)} refunds, each once", lambda: differences(self.at_provider(), expected))
        check("the coordinator has each order and refund once", lambda: differences(self.at_coordinator(), expected))
        kept = {name: amounts for name, amounts in expected.items() if name not in self.forgotten}
        check("the desk has each order, customer, payment and refund once", lambda: differences(self.at_desk(), kept))
        self.audit_books()

    def audit_books(self) -> None:
        totals = {"captured": len(self.callers.customers) * UNITS * UNIT_MINOR, "refunded": len(self.callers.refunded) * UNIT_MINOR, "owed": 0}
        check(f"the books have {totals}", lambda: differences(self.in_books(), totals))

    def reports(self) -> Json:
        """Figures of the desk's own reports, by the query of the views that must give them."""
        today = datetime.now(UTC).date()
        days = {"from_date": str(today - timedelta(2)), "to_date": str(today + timedelta(2)), "by": "day"}
        sales = Counter(self.callers.call("SalesService/ListSales", days).get("total", {}).get("booked", {}))
        stock = [one["position"]["quantities"] for one in self.callers.rows("StockLevelService/ListStockLevels", "items")]
        purchases = list(self.callers.rows("PurchaseService/ListPurchases", "purchases"))
        on_hand, spent = sum(one["on_hand"] for one in stock), sum(one["total"]["minor"] for one in purchases)
        columns = {"net_sales": "net_minor", "gross_sales - discounts - returns": "net_minor", "margin": "margin_minor"}
        return {
            **{f"100 * sum({sql}) FROM report_{view}": sales[field] for sql, field in columns.items() for view in ("sales", "daily_sales")},
            "sum(units_sold) FROM report_sales WHERE item_name <> '' AND date > '2020-01-01'": sales["units_sold"],
            "sum(orders) FROM report_daily_sales": sales["orders"],
            "sum(on_hand) FROM report_stock WHERE site_name IN ('Daventry', 'Leeds')": on_hand,
            "sum(available) FROM report_stock": sum(one["available"] for one in stock),
            "sum(CASE WHEN from_state IS NULL THEN units WHEN to_state IS NULL THEN -units END) FROM report_stock_movements": on_hand,
            "100 * sum(total) FROM report_purchases WHERE created_at < due_date AND state = 'approved'": spent,
            "100 * sum(cost) FROM report_purchase_lines": spent,
        }

    def compare_views(self, query: Callable[[str], str]) -> None:
        def fault() -> object:
            expected = self.reports()
            return differences({sql: round(float(query(f"SELECT {sql}") or 0)) or None for sql in expected}, expected)

        check("the views equal the desk's reports", fault)

    def read_views(self) -> None:
        self.compare_views(lambda sql: self.database.sql(f"SET ROLE reporting; {sql}", "desk"))
        tables = "SELECT relname FROM pg_stat_user_tables WHERE has_table_privilege('reporting', relid, 'SELECT, INSERT, UPDATE, DELETE')"
        check("the manual's role can use no table", lambda: self.database.sql(tables, "desk"))

    def set_back(self) -> None:
        """Loses a payment, an erasure and a closed account, with the desk that took the last two."""
        (first, second, _), callers, path = self.desks, self.callers, "/v1/customers/leaver"
        key = json.loads(self.shop.service("desk", "account", "add", "old", "--system", "--role=order-router", "--output", "json"))["key"]
        assert fetch(second.pages, "PUT", path, {"name": "A. Leaver"}, callers.headers, 30)[0] == 200
        as_of = datetime.now(UTC).isoformat()
        self.clone(self.earlier)
        self.forgotten.add(lost := callers.buy())
        self.audit_books()
        assert fetch(second.pages, "DELETE", path, None, callers.headers, 30)[0] == 200
        run(self.shop.command("service", "desk", "account", "change", "old", "--close", "--address", f"{HOST}:{second.grpc}"), self.shop.identity)
        lists = {first.data / "erased.txt": "leaver", first.data / "erased.access.txt": "old account"}
        wait("another desk lists both", lambda: [file for file, line in lists.items() if not file.exists() or line not in file.read_text()])
        self.switch("desk", self.earlier)
        self.start(self.earlier)
        self.database = self.earlier
        wait("old heartbeats expire", lambda: self.earlier.sql(f"SELECT id FROM desk_peer WHERE seen_ms > {(time.time() - 10) * 1_000}", "desk"))
        first.run("restored", "--as-of", as_of)
        first.run("rebuild")
        first.start()
        check("the erased customer stays erased", lambda: fetch(first.pages, "GET", path, None, callers.headers)[0] != 404)
        check("the closed account stays closed", lambda: fetch(first.pages, "GET", "/v1/orders", None, {"authorization": f"Bearer {key}"})[0] != 401)
        check("the status names the order without its customer", lambda: lost not in self.shop.service("desk", "status"))
        callers.refund(callers.buy())
        self.audit_books()
        self.read_views()
        first.run("backup", str(self.folder / "backup"))
        self.earlier.sql("CREATE DATABASE restored OWNER stockmesh")
        self.switch("restored", self.earlier)
        first.run("restore", str(self.folder / "backup"))

    def move_out(self) -> None:
        first = self.desks[0]
        for desk in self.desks:
            desk.stop()
        alive = "SELECT id FROM desk_peer WHERE seen_ms > extract(epoch FROM now()) * 1000 - 10000"
        wait("the heartbeats of killed desks expire", lambda: self.database.sql(alive, "desk"))
        first.run("move", "--to", "sqlite")
        self.desks[1].run("serve", refusal="has moved to SQLite")
        first.use("")
        first.start()
        self.callers.refund(self.callers.buy())
        self.audit()
        with closing(sqlite3.connect(f"file:{first.data}/desk.sqlite?mode=ro", uri=True)) as file:
            self.compare_views(lambda sql: file.execute(sql).fetchone()[0])

    def keep(self) -> None:
        print(f"\nBalancer  {self.shop.address}  name {self.shop.name}  password {self.shop.password}")
        print(f"JSON      Authorization: {self.callers.headers['authorization']}")
        print(f"Views     postgresql://reporting@{HOST}:{self.database.port}/desk")
        for desk in self.desks:
            print(f"{desk.name:10}http://{HOST}:{desk.pages}/  pid {desk.process and desk.process.pid}: {' '.join(desk.command('serve'))}")
        print("Ctrl-C ends them, and removes their data.", flush=True)
        with suppress(KeyboardInterrupt):
            threading.Event().wait()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=shutil.which("stockmesh-sim") or "target/release/stockmesh-sim")
    parser.add_argument("--short", action="store_true", help="two desks and the primary are killed: about a minute")
    parser.add_argument("--keep", action="store_true", help="leave the three desks running after the faults")
    parser.add_argument("--buyers", type=int, help="each places up to two orders a second; default 8, or 3 with --short")
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.environ.pop(VARIABLE, None)
    folder = Path(tempfile.mkdtemp(prefix="stockmesh-failover-"))
    folder.chmod(0o711)
    print(f"Logs and data are in {folder}, which stays after a failure.", flush=True)
    with ExitStack() as cleanup:
        drill = Drill(arguments.program, folder, cleanup)
        drill.move_in()
        drill.storm(arguments.buyers or (3 if arguments.short else 8), arguments.short)
        drill.audit()
        drill.read_views()
        if arguments.keep:
            drill.keep()
        else:
            if not arguments.short:
                drill.set_back()
            drill.move_out()
    errors = [line for log in folder.glob("shop/logs/*") for line in log.read_text().splitlines() if " ERROR " in line or "panicked" in line]
    assert arguments.keep or not errors, "\n".join(errors[:20])
    shutil.rmtree(folder)
    print("all as it should be")


if __name__ == "__main__":
    main()

"""Gives every importer a file of 100,000 rows, and prints how long it took, also in processor time, and how much memory it had.

  python3 -m tests.benchmarks.importers                                programs of target/release, all importers
  python3 -m tests.benchmarks.importers --only import-stock,replay     some of them, with what they need
  python3 -m tests.benchmarks.importers --rows 10000 --programs DIR    smaller files, programs of another build

It starts one replica, finance and a node on free loopback ports, with their data in a temporary folder, and ends them. An importer that
checks first is run twice: with --dry-run, then for good. Files are those of a large retailer: some thousand orders, and items by the
ten thousand. On a machine with other work, compare processor time: that of the program with all processes that it starts, and that of the
services meanwhile. Exit status: 0 all files were taken, 1 one was not.
"""

import argparse
import datetime
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time

from tests.support.ports import reserved_port

DAY = "2026-11-21"
ORDERS_LINES = 4
STORES = ("store-1", "store-2", "store-3")


def peak_mb(pid):
    """Most memory that a running process has had."""
    with open(f"/proc/{pid}/status") as status:
        for line in status:
            if line.startswith("VmHWM:"):
                return int(line.split()[1]) / 1024
    return 0.0


def busy(pid):
    """Processor time of a running process, seconds."""
    with open(f"/proc/{pid}/stat") as stat:
        fields = stat.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Network:
    """One replica, finance and a node."""

    def __init__(self, programs, folder):
        self.programs, self.folder, self.running = programs, folder, {}
        self.ports = {name: reserved_port() for name in ("coordinator", "finance", "node")}
        at = {name: f"127.0.0.1:{port}" for name, port in self.ports.items()}
        self.serve("coordinator", f"""replica_id = 1
listen = "{at['coordinator']}"
data_dir = "{folder}/coordinator"
finance = ["main"]
replicas = [{{ id = 1, address = "{at['coordinator']}" }}]
""")
        self.serve("finance", f"""listen = "{at['finance']}"
data_dir = "{folder}/finance"
coordinator = ["{at['coordinator']}"]
""")
        self.serve("node", f"""listen = "{at['node']}"
data_dir = "{folder}/node"
coordinator = ["{at['coordinator']}"]
finance = ["{at['finance']}"]
[[nodes]]
id = "dc-1"
""")

    def serve(self, name, config):
        path = f"{self.folder}/{name}.toml"
        with open(path, "w") as file:
            file.write(config)
        log = open(f"{self.folder}/{name}.log", "w")
        command = [f"{self.programs}/stockmesh-{name}", "serve", "--config", path, "--insecure-dev"]
        self.running[name] = subprocess.Popen(command, stdout=log, stderr=log)

    def command(self, name, *words):
        address = f"127.0.0.1:{self.ports[name]}" if name in self.ports else None
        where = ["--insecure-dev", "--output", "json", "--address", address] if address else []
        return [f"{self.programs}/stockmesh-{name}", *words, *where]

    def run(self, name, *words):
        """Runs a verb that only prepares something."""
        done = subprocess.run(self.command(name, *words), capture_output=True, text=True)
        if done.returncode != 0:
            sys.exit(f"{name} {' '.join(words)}: {done.stderr[-2000:]}{done.stdout[-2000:]}")
        return done.stdout

    def end(self):
        for process in self.running.values():
            process.terminate()
        for process in self.running.values():
            process.wait()


def barcode(n):
    """A GTIN-13 of one's own."""
    digits = f"20{n:010}"
    return digits + str(-sum(int(digit) * (1, 3)[at % 2] for at, digit in enumerate(digits)) % 10)


def wait_for(what, is_there):
    end = time.time() + 60
    while time.time() < end:
        if is_there():
            return
        time.sleep(0.1)
    sys.exit(f"{what} did not come")


class Files:
    """Writes the files, each once."""

    def __init__(self, folder, rows):
        self.folder, self.rows = folder, rows

    def write(self, name, lines):
        path = f"{self.folder}/{name}"
        with open(path, "w") as file:
            file.writelines(f"{line}\n" for line in lines)
        return path

    def items(self, name="items.csv", weight=350):
        rows = (f"ITEM-{n},Item {n},{weight + n % 90},{barcode(n)},case:12" for n in range(self.rows))
        return self.write(name, ["item,description,weight_grams,scan_codes,packs", *rows])

    def stock(self):
        rows = (f"ITEM-{n},40,{n % 90 + 10}.50" for n in range(self.rows))
        return self.write("stock.csv", ["item,quantity,cost", *rows])

    def purchases(self):
        rows = (f"PO-{n // 50},S-{n // 5000},dc-1,2026-12-01,ITEM-{n},480,960.00" for n in range(self.rows))
        return self.write("purchases.csv", ["purchase_order,supplier,node,expected_date,item,units,cost", *rows])

    def lanes(self):
        return self.write("lanes.csv", ["from,to,each,per_kg,pack", "dc-1,store-1,0.40,0.10,", "dc-1,store-2,0.50,0.10,"])

    def demand(self):
        nodes = ("dc-1", *STORES)
        rows = (f"ITEM-{n // 4},{nodes[n % 4]},{n % 7}.5,4.50,0.05" for n in range(self.rows))
        return self.write("demand.csv", ["item,node,mean,lost,hold", *rows])

    def prices(self):
        return self.write("prices.csv", ["item,node,price_minor", *(f"ITEM-{n},dc-1,{n % 90 + 1}" for n in range(self.rows))])

    def orders(self):
        def order(n):
            lines = [
                {"item": f"ITEM-{(n * ORDERS_LINES + line) % self.rows}", "quantity": 1, "sales_minor": 990}
                for line in range(ORDERS_LINES)
            ]
            place = {"country_code": "GB", "postal_code": f"M{n % 90} 1AA"}
            return json.dumps({"order_id": f"o-{n}", "ship_to": place, "currency_code": "GBP", "lines": lines})

        return self.write("orders.jsonl", (order(n) for n in range(self.rows)))

    def journal(self):
        rows = (f"Expenses:Rent,{'1.20,' if n % 2 else ',1.20'},dc-1" for n in range(self.rows))
        return self.write("journal.csv", ["account,debit,credit,node", *rows])

    def invoice(self):
        rows = ("Expenses:Rent,1.20" for _ in range(self.rows))
        return self.write("invoice.csv", ["account,net", *rows])

    def payout(self):
        return self.write("payout.csv", ["kind,order,amount,fee", *(f"sale,o-{n},9.90,0.30" for n in range(self.rows))])

    def bank(self):
        begins = datetime.date(2026, 1, 1)
        days = [begins + datetime.timedelta(days=day) for day in range(100)]
        rows = (f"{days[n * 100 // self.rows]},-1.20,,RENT {n}" for n in range(self.rows))
        return self.write("bank.csv", ["date,amount,reference,text", *rows])

    def vouchers(self):
        return self.write("vouchers.csv", ["kind,amount,node", *("till-short,0.10,dc-1" for _ in range(self.rows))])

    def accounts(self):
        tops = ("Assets", "Liabilities", "Equity", "Income", "Expenses")
        rows = (f"Expenses:Office-{n},{n + 10}" for n in range(self.rows - len(tops)))
        return self.write("accounts.csv", ["account,code", *(f"{top},{n}" for n, top in enumerate(tops)), *rows])

    def replay(self):
        rows = (
            f"{n // 40},2026-11-{n * 20 // self.rows + 1:02} 09:15,SKU-{n * 7 % 4000},{n % 5 + 1},{n % 90 + 10}.90,Socks {n * 7 % 4000},{n % 9000},DE"
            for n in range(self.rows)
        )
        return self.write("replay.csv", ["Order ID,Created at,SKU,Quantity,Unit price,Title,Customer,Country", *rows])


def money(minor):
    return f"{'-' if minor < 0 else ''}{abs(minor) // 100}.{abs(minor) % 100:02}"


MAPPING = """name = "Measured"
currency = "EUR"
[columns]
order = "Order ID"
time = "Created at"
item = "SKU"
quantity = "Quantity"
unit_price = "Unit price"
description = "Title"
customer = "Customer"
country = "Country"
[tax]
jurisdiction = "DE"
regime = "vat"
rate_percent = "19"
included = true
"""


def importers(files, rows):
    """Name, program, words, and what has to be there before."""
    office = ["--entity", "MAIN", "--currency", "GBP", "--person", "ann"]
    yield "item import --dry-run", "coordinator", ["item", "import", files.items(), "--dry-run"], None
    yield "item import", "coordinator", ["item", "import", files.items()], None
    yield "item import, changes", "coordinator", ["item", "import", files.items("changes.csv", weight=360)], "items"
    yield "item create --file", "coordinator", ["item", "create", "--file", files.write(
        "new.csv", ["item,description,weight_grams", *(f"NEW-{n},New {n},350" for n in range(rows))])], None
    yield "import-stock --dry-run", "node", ["import-stock", files.stock(), "--currency", "GBP", "--name", "opening", "--dry-run"], "ranged"
    yield "import-stock", "node", ["import-stock", files.stock(), "--currency", "GBP", "--name", "opening"], "ranged"
    yield "purchase import --dry-run", "coordinator", ["purchase", "import", files.purchases(), "--dry-run"], "items"
    yield "purchase import", "coordinator", ["purchase", "import", files.purchases()], "items"
    plan = ["plan", "transfers", "--lanes", files.lanes(), "--demand", files.demand(), "--out", f"{files.folder}/plan.json"]
    yield "plan transfers", "coordinator", plan, "stocked"
    yield "plan transfers --arriving-by", "coordinator", [*plan, "--arriving-by", "2026-12-31"], "stocked"
    yield "plan approve", "coordinator", ["plan", "approve", f"{files.folder}/plan.json"], "stocked"
    yield "bid-price import --replace", "coordinator", ["bid-price", "import", files.prices(), "--replace"], "items"
    yield "bid-price propose", "coordinator", ["bid-price", "propose", files.orders()], "stocked"
    yield "order place-many", "coordinator", ["order", "place-many", files.orders()], "stocked"
    yield "journals prepare", "finance", [
        "journals", "prepare", "--id", "J-1", *office, "--date", DAY, "--reason", "rent", "--file", files.journal()], "books"
    yield "invoices receive", "finance", [
        "invoices", "receive", "--id", "I-1", "--supplier", "S-1", "--number", "77", *office, "--date", DAY, "--due", "2026-12-21",
        "--total", money(120 * rows), "--file", files.invoice()], "books"
    yield "payouts receive --dry-run", "finance", [
        "payouts", "receive", "--id", "P-1", "--provider", "Stripe", *office, "--date", DAY, "--total", money(960 * rows),
        "--file", files.payout(), "--dry-run"], "books"
    yield "payouts receive", "finance", [
        "payouts", "receive", "--id", "P-1", "--provider", "Stripe", *office, "--date", DAY, "--total", money(960 * rows),
        "--file", files.payout()], "books"
    yield "bank receive", "finance", [
        "bank", "receive", "--id", "B-1", *office, "--from", "2026-01-01", "--to", "2026-06-30", "--opening", "0",
        "--closing", money(-120 * rows), "--file", files.bank()], "books"
    yield "vouchers record", "finance", [
        "vouchers", "record", "--id", "V-1", *office, "--date", DAY, "--reason", "tills", "--file", files.vouchers()], "books"
    yield "accountant", "finance", [
        "accountant", "xero", "--entity", "MAIN", "--period", time.strftime("%Y-%m", time.gmtime()), "--accounts", files.accounts(),
        "--out", f"{files.folder}/journals.csv"], "stocked"
    with open(f"{files.folder}/mapping.toml", "w") as file:
        file.write(MAPPING)
    yield "sim replay", "sim", [
        "replay", files.replay(), "--mapping", f"{files.folder}/mapping.toml", "--report", f"{files.folder}/report.html"], None


class Prepared:
    """Sets up what an importer needs, once."""

    def __init__(self, network, files):
        self.network, self.files, self.done = network, files, set()

    def need(self, what):
        if what is None or what in self.done:
            return
        self.done.add(what)
        run = self.network.run
        if what == "items":
            run("coordinator", "item", "import", self.files.items())
        elif what == "ranged":
            self.need("items")
            self.need("books")
            run("coordinator", "node", "range", "dc-1", "--all", "--wait", "120")
            for store in STORES:
                run("coordinator", "node", "range", store, "--all")
        elif what == "stocked":
            self.need("ranged")
            run("node", "import-stock", self.files.stock(), "--currency", "GBP", "--name", "opening")
        elif what == "books":
            run("coordinator", "node", "register", "dc-1", "--kind", "distribution-center", "--postal-code", "M1 1AA")
            for store in STORES:
                run("coordinator", "node", "register", store, "--kind", "store", "--postal-code", "E1 1AA")
            wait_for("the node in the books", lambda: "dc-1" in run("finance", "archive", "list"))


def measure(network, name, program, words, timeout):
    servers = {} if program == "sim" else network.running
    out = open(f"{network.folder}/out.txt", "w+")
    before = sum(busy(running.pid) for running in servers.values())
    begun = time.time()
    process = subprocess.Popen(network.command(program, *words), stdout=out, stderr=out)
    status = None
    while time.time() - begun < timeout:
        pid, status, used = os.wait4(process.pid, os.WNOHANG)
        if pid:
            break
        status = None
        time.sleep(0.02)
    seconds = time.time() - begun
    if status is None:
        process.kill()
        _, status, used = os.wait4(process.pid, 0)
    processor = used.ru_utime + used.ru_stime + sum(busy(running.pid) for running in servers.values()) - before
    process.returncode = status
    out.seek(0)
    told = out.read()
    memory = {server: peak_mb(running.pid) for server, running in servers.items()}
    server = memory.get(program, 0.0)
    figures = f"{seconds:9.1f} {processor:9.1f} {used.ru_maxrss / 1024:9.0f} {server:9.0f}"
    print(f"{name:32} {figures}  {'' if status == 0 else 'REFUSED'}", flush=True)
    if status != 0:
        print("    " + "\n    ".join(told.strip().splitlines()[-4:])[:1_500], flush=True)
    return status == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--programs", default="target/release", help="folder of the programs")
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--only", default="", help="parts of names, with commas between them")
    parser.add_argument("--timeout", type=int, default=600, help="seconds after which an importer is ended")
    parser.add_argument("--keep", action="store_true", help="leave the folder")
    args = parser.parse_args()
    folder = tempfile.mkdtemp(prefix="stockmesh-importers-")
    only = [part for part in args.only.split(",") if part]
    network, good = None, True
    try:
        files = Files(folder, args.rows)
        network = Network(os.path.abspath(args.programs), folder)
        wait_for("a leader", lambda: subprocess.run(
            network.command("coordinator", "item", "list"), capture_output=True).returncode == 0)
        prepared = Prepared(network, files)
        print(f"{f'{args.rows:,} rows':32} {'seconds':>9} {'processor':>9} {'MB':>9} {'server MB':>9}")
        for name, program, words, needed in importers(files, args.rows):
            if only and not any(part in name for part in only):
                continue
            prepared.need(needed)
            good &= measure(network, name, program, words, args.timeout)
    finally:
        if network:
            network.end()
        if args.keep:
            print(folder)
        else:
            shutil.rmtree(folder, ignore_errors=True)
    sys.exit(0 if good else 1)


if __name__ == "__main__":
    main()

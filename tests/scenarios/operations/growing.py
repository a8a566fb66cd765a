"""A business grows from one machine to several: a store joins, a site moves, one replica becomes three, a machine is revoked, and a site is restored.

Needs root, `ip`, `curl`, and disk for six copies of the program.
Each machine is a network namespace on a bridge in a namespace of its own, so no traffic leaves them.

    python3 -m tests.scenarios.operations.growing --program target/debug/stockmesh
"""

import argparse
import contextlib
import json
import os
import re
import shlex
import shutil
import signal
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from tests.support import launcher
from tests.support.checks import CheckError

HOSTS = ("main", "york", "moved", "two", "three", "spare")
PATIENCE = 240
TILL_KEY = "7" * 48
T = TypeVar("T")


def run(*command: str, env: dict[str, str] | None = None) -> str:
    return launcher.run(list(command), env or {})


def check(rule: str, seen: object, expected: object) -> None:
    if seen != expected:
        raise CheckError(f"{rule}: expected {expected!r}, saw {seen!r}")
    print(f"ok  {rule}", flush=True)


def until(rule: str, look: Callable[[], T], holds: Callable[[T], object] = bool) -> T:
    end, last = time.monotonic() + PATIENCE, ""
    while time.monotonic() < end:
        try:
            seen = look()
        except (CheckError, OSError) as error:
            last = str(error)
        else:
            if holds(seen):
                print(f"ok  {rule}", flush=True)
                return seen
            last = repr(seen)
        time.sleep(1)
    raise CheckError(f"{rule}: not within {PATIENCE} s, last saw {last}")


def refused(rule: str, action: Callable[[], object], words: str) -> None:
    try:
        said = f"it succeeded: {action()}"
    except CheckError as error:
        said = words if words in str(error) else str(error)
    check(rule, said, words)


class Machine:
    """A network namespace with a folder."""

    def __init__(self, program: str, root: Path, name: str) -> None:
        self.program, self.name = program, name
        self.ip = f"192.0.2.{HOSTS.index(name) + 1}"
        self.switch, self.namespace = f"growing-{os.getpid()}", f"growing-{os.getpid()}-{name}"
        self.inside = ("ip", "netns", "exec", self.namespace)
        self.folder = root / name
        self.shop = launcher.Shop(Path(program), self.folder, inside=self.inside, passphrase=None)

    def plug_in(self, cleanup: contextlib.ExitStack) -> None:
        run("ip", "netns", "add", self.namespace)
        cleanup.callback(run, "ip", "netns", "delete", self.namespace)
        cleanup.callback(self.shop.stop, signal.SIGKILL)
        run("ip", "-n", self.switch, "link", "add", f"to-{self.name}", "type", "veth", "peer", "name", "eth0", "netns", self.namespace)
        run("ip", "-n", self.switch, "link", "set", f"to-{self.name}", "master", "bridge0", "up")
        run("ip", "-n", self.namespace, "address", "add", f"{self.ip}/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            run("ip", "-n", self.namespace, "link", "set", device, "up")

    def link(self, state: str) -> None:
        run("ip", "-n", self.switch, "link", "set", f"to-{self.name}", state)

    def says(self, words: str) -> None:
        until(f"{self.name} says {words!r}", self.shop.log.read_text, lambda said: words in said)


class Business:
    """The services, as their operator reaches them."""

    def __init__(self, main: Machine) -> None:
        self.main = main
        self.env = main.shop.certificate("operator")
        self.stored = json.loads((main.folder / "business.json").read_text())
        ports = self.stored["machine"]
        self.desk, self.finance = (f"{main.ip}:{ports[name]}" for name in ("desk_port", "finance_port"))
        self.first_replica = f"{main.ip}:{ports['replica_ports'][0]}"
        self.pages = f"https://{main.ip}:{ports['pages_port']}"
        self.item = ""

    def service(self, kind: str, address: str, *words: str, at: Machine | None = None) -> str:
        at = at or self.main
        return run(*at.inside, at.program, "service", kind, *words, "--address", address, env=self.env)

    def call(self, kind: str, address: str, method: str, request: dict[str, Any], at: Machine | None = None) -> Any:
        return json.loads(self.service(kind, address, "call", method, "--json", json.dumps(request), "--output", "json", at=at))

    def account(self, name: str) -> str:
        """The key of a new operator."""
        made = self.service("desk", self.desk, "account", "add", name, "--system", "--role", "operator", "--output", "json")
        return str(json.loads(made)["key"])

    def manage(self, method: str, **request: object) -> Any:
        return self.call("desk", self.desk, f"MachineService/{method}", request)

    def code(self, **request: object) -> list[str]:
        """The words after `stockmesh` in the command for a new machine."""
        return shlex.split(self.manage("IssueJoinCode", **request)["command"])[1:]

    def listed(self, machine: Machine, state: str = "running") -> Any:
        def entries() -> list[Any]:
            return [one for one in self.manage("ListMachines")["machines"] if one["host"] == machine.ip]

        return until(f"{machine.name} is listed as {state}", entries, lambda seen: seen and seen[-1]["state"] == state)[-1]

    def curl(self, at: Machine, url: str, key: str, *words: str) -> str:
        authority = str(self.main.folder / "certificates/pages/ca.pem")
        options = ("-sS", "--fail-with-body", "--noproxy", "*", "--max-time", "60", "--cacert", authority)
        return run(*at.inside, "curl", *options, "-H", f"Authorization: Bearer {key}", *words, url)

    def stock(self, site: str, address: str, at: Machine | None = None) -> dict[str, int]:
        levels = self.call("node", address, "NodeService/ListStock", {"node": site, "page_size": 1000}, at)["levels"]
        return {json.dumps(level["stock_key"], sort_keys=True): level["on_hand"] for level in levels if level["on_hand"]}

    def booked(self, site: str) -> int:
        values = self.call("finance", self.finance, "LedgerService/ListStockValues", {"node": site, "item": self.item})["values"]
        return sum(int(value["quantity"]) for value in values)


def open_sample(main: Machine) -> tuple[Business, str, str]:
    """Starts the sample shop. Returns it, and a site with stock with its address. All assumptions about the sample are here."""
    (main.folder / "settings").mkdir(parents=True)
    (main.folder / "settings/node.toml").write_text("[[nodes]]\n[nodes.rules]\ndevices_ahead_seconds = 1\n")
    main.shop.start("--sample", "--listen", "0.0.0.0", "--name", main.ip)
    business = Business(main)
    check("the sample trades in pounds", business.stored["currency"], "GBP")
    site = business.stored["sites"][-1]
    address = f"127.0.0.1:{site['placement']['here']['port']}"
    stock = until("a site of the sample has stock", lambda: business.stock(site["id"], address))
    business.item = json.loads(max(stock, key=lambda key: stock[key]))["item"]
    return business, site["id"], address


def a_store_joins(business: Business, york: Machine, spare: Machine) -> None:
    key, page = business.account("growing"), f"{business.pages}/settings/machines"
    form = business.curl(business.main, f"{page}/add/site", key)
    request = re.findall(r'name="request" value="([^"]+)"', form)[-1]
    fields = f"request={request}&name=Growing+York&kind=store&street=1+Sample+Gate&city=York&postal_code=YO1+0ZZ&country=GB&do=save"

    def send() -> list[str]:
        answer = business.curl(business.main, f"{page}/add/site", key, "-H", f"Origin: {business.pages}", "-d", fields)
        return re.findall(r"stockmesh (join [^<]+)", answer) or [answer]

    command = send()[0].split()
    check("the page gives a command", command[0], "join")
    until("a form that is sent twice gives one code", send, lambda again: again[0].split() == command)
    refused("the main machine's host is refused", lambda: spare.shop.run(*command, "--name", business.main.ip), "another machine")

    (york.folder / "settings").mkdir(parents=True)
    (york.folder / "settings/till.key").write_text(TILL_KEY)
    (york.folder / "settings/till.key").chmod(0o600)
    (york.folder / "settings/node.toml").write_text(f'[floor.tills]\n"till-1" = "{york.folder}/settings/till.key"\n')
    york.shop.launch(*command)
    business.listed(york)
    check("the page lists the machine", york.ip in business.curl(business.main, page, key), True)
    refused("a used code is refused", lambda: spare.shop.run(*command), "already used")
    issued = business.manage("IssueJoinCode", purpose="replica")
    _, join, address, code = shlex.split(issued["command"])
    refused("a code that is cut short is refused", lambda: spare.shop.run(join, address, code[:-1]), "not a whole code")
    refused("a mistyped code is refused", lambda: spare.shop.run(join, address, f"{int(code[0], 16) ^ 1:x}{code[1:]}"), "is unknown")
    business.manage("WithdrawJoinCode", code_id=issued["code"]["code_id"])
    refused("a withdrawn code is refused", lambda: spare.shop.run(join, address, code), "was withdrawn")
    brief = business.code(purpose="replica", valid_seconds=1)
    until("a code expires", lambda: business.manage("ListMachines")["codes"], lambda codes: not codes)
    refused("an expired code is refused", lambda: spare.shop.run(*brief), "has expired")


def it_sells_with_its_link_cut(business: Business, york: Machine) -> None:
    entry = business.listed(york)
    receive = ("receive", "--line", f"{business.item}=500@500.00", "--currency", "GBP", "--reference", "growing")
    until("the store takes goods in", lambda: business.service("node", entry["address"], *receive), lambda _: True)
    until("the books have them", lambda: business.booked("growing-york"), lambda units: units == 500)
    york.link("down")
    york.shop.stop(signal.SIGKILL)
    york.shop.launch("up")
    until("status tells that it runs without its link", lambda: york.shop.run("status"), lambda said: "no link" in said)
    line = {"stock_key": {"item": business.item}, "quantity": 2, "price": {"sales_minor": 1500}}
    sale = {"sale_id": f"till-1.{uuid.uuid4().hex}", "sold_time_ms": int(time.time() * 1000), "currency_code": "GBP", "tender": "cash", "lines": [line]}

    def sell() -> Any:
        url = f"{entry['floor_url']}/v1/CounterService/RecordSale"
        return json.loads(business.curl(york, url, TILL_KEY, "-H", "Content-Type: application/json", "-d", json.dumps(sale)))["outcome"]

    check("the store sells over HTTPS", sell(), "recorded")
    check("the books don't know yet", business.booked("growing-york"), 500)
    york.link("up")
    check("the till may repeat the sale", sell(), "repeated")
    until("the sale is booked when the link is back", lambda: business.booked("growing-york"), lambda units: units != 500)
    check("it is booked once", business.booked("growing-york"), 498)


def a_site_moves(business: Business, moved: Machine, site: str, address: str) -> None:
    before = business.stock(site, address)
    command = business.code(purpose="move", node=site)
    moved.shop.launch(*command)
    moved.says("has joined")
    moved.shop.stop(signal.SIGKILL)
    moved.shop.launch(*command)
    entry = business.listed(moved)
    check("the site keeps its stock, although its move was interrupted", business.stock(site, entry["address"]), before)
    check("the main machine no longer runs it", f"node-{site} " in business.main.shop.run("status"), False)
    until("the old copy is set aside", lambda: list(business.main.folder.glob(f"moved/node-{site}-*")))


def one_replica_becomes_three(business: Business, two: Machine, three: Machine) -> None:
    addresses = [business.first_replica]
    acknowledged: list[str] = []
    failures: list[str] = []
    stop = threading.Event()

    def place() -> None:
        while not stop.wait(0.2):
            order = f"G-{len(acknowledged) + len(failures)}"
            words = ("order", "place", "--id", order, "--line", f"{business.item}=1@9.00", "--country", "GB", "--vat-percent", "20")
            try:
                business.service("coordinator", ",".join(addresses), *words, "--latitude", "51.5", "--longitude=-0.1", at=two)
                acknowledged.append(order)
            except CheckError as error:
                failures.append(str(error))

    def more_orders(rule: str) -> None:
        wanted = len(acknowledged) + 5
        until(rule, lambda: (len(acknowledged), failures[-1:]), lambda seen: seen[0] >= wanted)

    def votes() -> list[bool]:
        return [one["votes"] for one in business.manage("ListMachines")["machines"] if one["replica_id"]]

    load = threading.Thread(target=place)
    load.start()
    try:
        more_orders("one replica takes orders")
        commands = [business.code(purpose="replica") for _ in (two, three)]
        two.shop.launch(*commands[0])
        addresses.append(business.listed(two)["address"])
        more_orders("orders go on beside a learner")
        check("a second replica does not vote alone", votes(), [True, False])
        three.shop.launch(*commands[1])
        addresses.append(business.listed(three)["address"])
        until("all three vote", votes, lambda seen: seen == [True] * 3)
        desk = business.main.folder / "config/desk.toml"
        until("the desk learns their addresses", desk.read_text, lambda text: all(address in text for address in addresses[1:]))
        more_orders("three replicas take orders")
        business.main.shop.stop(signal.SIGKILL)
        more_orders("orders go on without the first replica")
    finally:
        stop.set()
        load.join()
    for order in acknowledged:
        business.service("coordinator", ",".join(addresses[1:]), "order", "get", order, at=two)
    print(f"ok  all {len(acknowledged)} acknowledged orders exist; {len(failures)} were not acknowledged", flush=True)
    business.main.shop.start()


def a_machine_is_revoked(business: Business, york: Machine, moved: Machine, spare: Machine) -> None:
    entry = business.listed(york)
    moved.link("down")
    business.manage("RevokeMachine", machine_id=entry["machine_id"])
    york.says("was revoked")
    refused("it does not start again", lambda: york.shop.run("up"), "was revoked")
    refused("nor does an upgrade start it", lambda: york.shop.run("upgrade"), "was revoked")

    def is_refused() -> bool:
        own = {"STOCKMESH_TLS_CERT": str(york.folder / "certificates/machine.pem"), "STOCKMESH_TLS_KEY": str(york.folder / "certificates/machine-key.pem")}
        words = (york.program, "service", "coordinator", "cluster", "member", "list", "--address", business.first_replica)
        run(*york.inside, *words, env=business.env)
        try:
            run(*york.inside, *words, env=business.env | own)
        except CheckError:
            return True
        return False

    until("its certificate is refused, where the operator's is accepted", is_refused)
    theirs, ours = (machine.folder / "certificates/ca.crl" for machine in (moved, business.main))
    check("a site that is cut off lacks the list", theirs.exists(), False)
    moved.link("up")
    until("it gets the list when its link is back", theirs.read_text, lambda text: text == ours.read_text())

    spare.shop.launch(*business.code(purpose="site", node="growing-york"))
    address = business.listed(spare)["address"]
    for step in ("begin", "open"):
        until(f"a replacement recovers the site: {step}", partial(business.service, "node", address, "recovery", step), lambda _: True)
    check("it has the site's stock", sum(business.stock("growing-york", address).values()), 498)


def a_site_is_restored(business: Business, moved: Machine, site: str) -> None:
    entry, file = business.listed(moved), str(moved.folder.with_suffix(".backup"))
    before = business.stock(site, entry["address"])
    moved.link("down")
    moved.shop.run("backup", file)
    moved.link("up")
    key, main_key = ((machine.folder / "recovery/key").read_text().split()[0] for machine in (moved, business.main))
    check("a site's backup is encrypted, and not by the main machine's key", (Path(file).read_bytes()[:16], key == main_key), (b"stockmesh-sealed", False))
    check("a joined machine checks its site", "Orders and stock agree" in moved.shop.run("status", "--check"), True)
    check("a joined machine upgrades", "is running" in moved.shop.run("upgrade"), True)
    moved.shop.stop(signal.SIGKILL)
    shutil.rmtree(moved.folder)
    refused("a site's backup needs a folder that has joined", lambda: moved.shop.run("restore", file, "--yes"), "does not run that site")
    business.manage("RevokeMachine", machine_id=entry["machine_id"])
    moved.shop.launch(*business.code(purpose="site", node=site))
    moved.says("The floor is open")
    moved.shop.stop()
    check("the site's new machine has its key", (moved.folder / "recovery/key").read_text().split()[0], key)
    moved.shop.run("restore", file, "--yes")
    moved.shop.launch("up")
    check("the restored site has its stock", business.stock(site, business.listed(moved)["address"]), before)
    said = business.main.shop.run("status", "--check")
    check("the main machine holds every site against the books", ("not compared" in said, "books agree" in said), (False, True))


def a_silent_machine_is_an_exception(business: Business, silent: Machine) -> None:
    silent.link("down")
    today = partial(business.curl, business.main, f"{business.pages}/today", business.account("watching"))
    until("Today names a silent machine", today, lambda page: f"No contact with {silent.ip}" in page)


def wire(machines: list[Machine], cleanup: contextlib.ExitStack) -> None:
    switch = machines[0].switch
    run("ip", "netns", "add", switch)
    cleanup.callback(run, "ip", "netns", "delete", switch)
    run("ip", "-n", switch, "link", "add", "bridge0", "type", "bridge")
    run("ip", "-n", switch, "link", "set", "bridge0", "up")
    for machine in machines:
        machine.plug_in(cleanup)


def report(error: Exception, root: Path) -> int:
    print(f"FAILED  {error}")
    for log in sorted([*root.glob("*.log"), *root.glob("*/logs/*.log")]):
        print(f"\n--- {log.relative_to(root)}", *log.read_text(errors="replace").splitlines()[-12:], sep="\n")
    return 1


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", required=True, type=Path, help="the program stockmesh")
    program = str(parser.parse_args().program.resolve())
    if os.geteuid():
        parser.error("network namespaces need root")
    with contextlib.ExitStack() as cleanup:
        root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="growing-")))
        machines = [Machine(program, root, name) for name in HOSTS]
        first, york, moved, two, three, spare = machines
        try:
            wire(machines, cleanup)
            business, site, address = open_sample(first)
            a_store_joins(business, york, spare)
            it_sells_with_its_link_cut(business, york)
            a_site_moves(business, moved, site, address)
            one_replica_becomes_three(business, two, three)
            a_machine_is_revoked(business, york, moved, spare)
            a_site_is_restored(business, moved, site)
            a_silent_machine_is_an_exception(business, three)
        except (CheckError, AssertionError) as error:
            return report(error, root)
    return 0


if __name__ == "__main__":
    sys.exit(main())

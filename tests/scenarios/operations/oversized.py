"""Sends a sample shop of its own 32 oversized requests at once, at each door of the desk, while orders go on.

Each must be refused with its limit, while the kernel caps the desk's memory at 1 GB above its rest. Times are printed, not checked. Needs Linux and grpcio.
"""

import argparse
import json
import os
import re
import resource
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import grpc

from tests.benchmarks.whole_way_wire import encode
from tests.support.callers import Person, multipart
from tests.support.launcher import Shop
from tests.support.sample_business import Office, expect, sample

AT_ONCE = 32
MAX_GROWTH_MB = 1_000
BUSY = "160 MiB of large requests"


def desk_process(shop: Shop) -> Path:
    """The kernel's folder of this shop's desk."""
    settings = str(shop.folder / "config" / "desk.toml").encode()
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if settings in (process / "cmdline").read_bytes():
                return process
        except OSError:
            continue
    raise AssertionError("the desk does not run")


def megabytes(process: Path, figure: str) -> int:
    return int(re.findall(rf"{figure}:\s*(\d+)", (process / "status").read_text())[0]) * 1_024 // 10**6


def processor_seconds(process: Path) -> float:
    return sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")


def order_of(lines: int) -> bytes:
    order = {"order_id": "LONG-1", "channel": "web", "currency_code": "GBP", "payment_terms": "prepaid", "ship_to": {"country_code": "GB"}}
    return json.dumps({"order": order | {"lines": [{}] * lines}}, separators=(",", ":")).encode()


def by_grpc(shop: Shop, request: bytes) -> str:
    """The refusal of an order. It is encoded already: the command line would take seconds for that."""
    keys = [(shop.folder / "certificates" / f"{name}.pem").read_bytes() for name in ("ca", "operator-key", "operator")]
    address = f"127.0.0.1:{shop.settings('desk')['listen'].rpartition(':')[2]}"
    with grpc.secure_channel(address, grpc.ssl_channel_credentials(*keys), [("grpc.enable_http_proxy", 0)]) as channel:
        return str(channel.unary_unary("/stockmesh.desk.v1.CustomerService/PlaceOrderForCustomer").future(request, timeout=60).details())


class Trial:
    def __init__(self, shop: Shop) -> None:
        self.office, self.desk, self.orders = Office(shop), desk_process(shop), 0
        self.order()
        self.rest_mb = megabytes(self.desk, "VmRSS")
        cap_mb = self.rest_mb + MAX_GROWTH_MB
        # The cap refuses only new writable memory, so the desk must not have mapped that much in advance.
        expect(megabytes(self.desk, "VmData") < cap_mb, "the cap would not bind")
        resource.prlimit(int(self.desk.name), resource.RLIMIT_DATA, (cap_mb * 10**6, cap_mb * 10**6))
        print(f"the desk rests at {self.rest_mb} MB, and is capped at {cap_mb} MB")

    def order(self) -> float:
        began = time.monotonic()
        self.orders += 1
        self.office.order(f"BESIDE-{self.orders}")
        return time.monotonic() - began

    def refuses(self, what: str, send: Callable[[], str], limits: list[str]) -> None:
        def timed() -> tuple[float, str]:
            began, answer = time.monotonic(), send()
            named = [limit for limit in limits if limit in answer]
            expect(named, f"{what}: the answer names no limit: {answer[-2_000:]}")
            return time.monotonic() - began, named[0]

        before = processor_seconds(self.desk)
        with ThreadPoolExecutor(AT_ONCE) as pool:
            running = [pool.submit(timed) for _ in range(AT_ONCE)]
            orders = [self.order()]
            while not all(one.done() for one in running):
                orders.append(self.order())
        seconds, named = zip(*(one.result() for one in running), strict=True)
        grown_mb = megabytes(self.desk, "VmHWM") - self.rest_mb
        print(f"{what}: {dict(Counter(named))}, the slowest in {max(seconds):.1f} s; the desk worked {processor_seconds(self.desk) - before:.1f} s")
        print(f"    {len(orders)} orders beside, the slowest in {max(orders):.1f} s; peak so far {grown_mb} MB above rest", flush=True)
        expect(grown_mb < MAX_GROWTH_MB, f"{what}: the desk grew by {grown_mb} MB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    program = parser.parse_args().program.resolve()
    # Otherwise mimalloc maps 1 GiB as writable at its start.
    os.environ["MIMALLOC_ARENA_EAGER_COMMIT"] = "0"
    with tempfile.TemporaryDirectory(prefix="stockmesh-oversized-") as folder, sample(program, Path(folder) / "shop") as shop:
        trial, owner = Trial(shop), Person.owner(shop)

        def post(path: str, body: bytes, media_type: str) -> str:
            return owner.request(path, body, media_type)[1]

        for lines in (1_300_000, 100_000):
            trial.refuses(f"orders of {lines} lines", partial(post, "/v1/orders", order_of(lines), "application/json"), ["at most 2000 lines"])
        trial.refuses("orders of 1300000 lines by gRPC", partial(by_grpc, shop, encode((1, encode((7, b"")) * 1_300_000))), ["at most 2000 lines"])

        bank = b"Date,Description,Amount\n" + b"2026-01-05,a,1\n" * 2_000_000
        flat = b"<Document>" + b"<a/>" * 7_500_000 + b"</Document>"
        for what, path, content, limits in [
            ("bank files of 2 million rows", "/imports", bank, ["more than 200000 rows"]),
            ("trial balances of 2 million rows", "/setup/opening/file", bank, ["more than 200000 rows"]),
            # Each has 8 MB before its limit, and the desk has no room for 32 of those.
            ("flat XML files of 30 MB", "/imports", flat, ["more than 2000000 elements", BUSY]),
        ]:
            trial.refuses(what, partial(post, path, *multipart(content, {"kind": "auto"})), limits)
        expect("more than 2000000 elements" in owner.upload("/imports", flat, {})[1], "a flat XML file alone is refused by its own limit")


if __name__ == "__main__":
    main()

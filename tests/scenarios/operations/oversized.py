"""Sends a sample shop of its own 32 oversized requests at once, at each door of the desk, while orders go on.

Each must be refused with its limit, and the desk's peak memory must stay within 1 GB of its rest. Times are printed, not checked. Needs Linux.
"""

import argparse
import json
import re
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from tests.support.callers import Person
from tests.support.sample_business import Office, Shop, eventually, expect, sample

AT_ONCE = 32
MAX_GROWTH_MB = 1_000
BUSY = "160 MiB of large requests"


def desk_status(shop: Shop) -> Path:
    """The kernel's figures of this shop's desk."""
    settings = str(shop.folder / "config" / "desk.toml").encode()
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if settings in (process / "cmdline").read_bytes():
                return process / "status"
        except OSError:
            continue
    raise AssertionError("the desk does not run")


def megabytes(status: Path, figure: str) -> int:
    return int(re.findall(rf"{figure}:\s*(\d+)", status.read_text())[0]) // 1_000


def order_of(lines: int) -> bytes:
    order = {"order_id": "LONG-1", "channel": "web", "currency_code": "GBP", "payment_terms": "prepaid", "ship_to": {"country_code": "GB"}}
    return json.dumps({"order": order | {"lines": [{}] * lines}}, separators=(",", ":")).encode()


def imported(person: Person, content: bytes) -> str:
    """The page of an uploaded file, once it is checked."""
    pages = [person.upload("/imports", content, {"kind": "auto"})[1]]

    def is_checking(address: str) -> bool:
        pages.append(person.request(address)[1])
        return "Checking the file" in pages[-1]

    for address in re.findall(r"/imports/file\?id=[\w-]+", pages[0])[:1]:
        eventually("the check of a file", partial(is_checking, address))
    return pages[-1]


class Trial:
    def __init__(self, shop: Shop) -> None:
        self.office, self.status, self.orders = Office(shop), desk_status(shop), 0
        self.order()
        self.rest_mb = megabytes(self.status, "VmRSS")

    def order(self) -> float:
        began = time.monotonic()
        self.orders += 1
        self.office.order(f"BESIDE-{self.orders}")
        return time.monotonic() - began

    def refuses(self, what: str, send: Callable[[], str], limits: list[str], at_once: int = AT_ONCE) -> None:
        def timed() -> tuple[float, str]:
            began, answer = time.monotonic(), send()
            named = [limit for limit in limits if limit in answer]
            expect(named, f"{what}: the answer names no limit: {answer[-2_000:]}")
            return time.monotonic() - began, named[0]

        with ThreadPoolExecutor(at_once) as pool:
            running = [pool.submit(timed) for _ in range(at_once)]
            orders = [self.order()]
            while not all(one.done() for one in running):
                orders.append(self.order())
        seconds, named = zip(*(one.result() for one in running), strict=True)
        grown_mb = megabytes(self.status, "VmHWM") - self.rest_mb
        print(f"{what}: {dict(Counter(named))}, the slowest in {max(seconds):.1f} s")
        print(f"    {len(orders)} orders beside, the slowest in {max(orders):.1f} s; peak so far {grown_mb} MB above rest", flush=True)
        expect(grown_mb < MAX_GROWTH_MB, f"{what}: the desk grew by {grown_mb} MB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    program = parser.parse_args().program.resolve()
    with tempfile.TemporaryDirectory(prefix="stockmesh-oversized-") as folder, sample(program, Path(folder) / "shop") as shop:
        trial, owner = Trial(shop), Person.owner(shop)

        def post(body: bytes) -> str:
            return owner.request("/v1/orders", body, "application/json")[1]

        trial.refuses("orders of 1.3 million lines", partial(post, order_of(1_300_000)), ["at most 2000 lines"])
        trial.refuses("orders of 100,000 lines", partial(post, order_of(100_000)), ["at most 2000 lines"])

        request = Path(folder) / "order.json"
        request.write_bytes(order_of(200_000))
        call = partial(shop.service, "desk", "call", "CustomerService/PlaceOrderForCustomer", "--json", f"@{request}", succeeds=False)
        trial.refuses("orders of 200,000 lines by gRPC", call, ["at most 2000 lines"], at_once=2)

        bank = b"Date,Description,Amount\n" + b"2026-01-05,a,1\n" * 2_000_000
        trial.refuses("a bank file of 2 million rows", partial(imported, owner, bank), ["more than 200000 rows"], at_once=1)
        flat = b"<Document>" + b"<a/>" * 7_500_000 + b"</Document>"
        trial.refuses("flat XML", partial(imported, owner, flat), ["more than 2000000 elements"], at_once=1)

        form = b'--limit\r\nContent-Disposition: form-data; name="file"; filename="balances.csv"\r\n\r\n' + bank + b"\r\n--limit--\r\n"

        def upload() -> str:
            return owner.request("/setup/opening/file", form, "multipart/form-data; boundary=limit")[1]

        trial.refuses("trial balances of 30 MB", upload, ["more than 200000 rows", BUSY])


if __name__ == "__main__":
    main()

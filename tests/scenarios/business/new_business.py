"""Runs a scenario in Chromium on a business of its own: a company with tax rates, a warehouse and a store."""

import argparse
import shutil
import socket
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from tests.scenarios.business import first_day
from tests.support.driver import Browser, Checks, Refused
from tests.scenarios.business.first_day import Owner
from tests.support.office_staff import Stuck


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def play(description: str, scenario: Callable[[Owner, Path, ExitStack], None]) -> int:
    """Reads the command line, and returns the exit status. The business is in `business`, below the scenario's folder."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=shutil.which("stockmesh") or "target/release/stockmesh")
    parser.add_argument("--axe", type=Path, help="axe.min.js of axe-core; without it accessibility is not checked")
    parser.add_argument("--shots", type=Path, help="folder for pictures of the pages")
    arguments = parser.parse_args()
    if arguments.shots:
        arguments.shots.mkdir(parents=True, exist_ok=True)
    with ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-", ignore_cleanup_errors=True)))
        browser = Browser(f"{folder}/office")
        cleanup.callback(browser.end)
        checks = Checks(browser, arguments.shots, arguments.axe.read_text() if arguments.axe else "")
        office = Owner(first_day.start(arguments.program, folder, cleanup), browser, checks)
        try:
            for step in (first_day.company, first_day.tax, first_day.sites):
                step(office)
            scenario(office, folder, cleanup)
        except (Stuck, Refused) as error:
            checks.that(False, f"it stops: {error}\n        {browser.here()}: {office.text()[:1500]}")
    print(f"{len(checks.wrong)} wrong" if checks.wrong else "all as it should be")
    return 1 if checks.wrong else 0

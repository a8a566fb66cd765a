"""Runs a scenario in Chromium on a business of its own: a company with tax rates, a warehouse and a store."""

import socket
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from tests.scenarios.business import first_day
from tests.scenarios.business.first_day import Owner
from tests.support.checks import verdict
from tests.support.driver import Browser, Checks, Refused, page_options
from tests.support.office_staff import Stuck


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def play(description: str, scenario: Callable[[Owner, Path, ExitStack], None]) -> int:
    """Reads the command line, and returns the exit status. The business is in `business`, below the scenario's folder."""
    arguments = page_options(description, "stockmesh").parse_args()
    with ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-", ignore_cleanup_errors=True)))
        browser = Browser(f"{folder}/office")
        cleanup.callback(browser.end)
        checks = Checks(browser, arguments.shots, arguments.axe)
        office = Owner(first_day.start(arguments.program, folder, cleanup), browser, checks)
        try:
            for step in (first_day.company, first_day.tax, first_day.sites):
                step(office)
            scenario(office, folder, cleanup)
        except (Stuck, Refused) as error:
            checks.that(False, f"it stops: {error}\n        {browser.here()}: {office.text()[:1500]}")
    return verdict()

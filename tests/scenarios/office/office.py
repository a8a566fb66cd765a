"""The back office as a whole: a day in each role in Chromium, an owner's ten questions, and what each role may see.

    python3 -m tests.scenarios.office.office --program target/release/stockmesh-sim [--axe axe.min.js] [--manual docs/use/pictures] [SCENARIO ...]

All scenarios share one shop of real processes. One that is named alone runs after the days whose results it needs. The scenarios `roles`
and `pages` follow links, so they reach transfers, counts and bills only after the days that make them.

It needs chromium and chromedriver on PATH. The exit status is 0 only when every step showed what it should.
"""

import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from tests.scenarios.office import office_days as days
from tests.scenarios.office.office_import import spreadsheet
from tests.scenarios.office.office_items import items
from tests.scenarios.office.office_payments import payment_run
from tests.scenarios.office.office_planning import planning
from tests.scenarios.office.office_prices import prices
from tests.scenarios.office.office_promotions import promotions
from tests.scenarios.office.office_purchases import purchases
from tests.scenarios.office.office_questions import DAYS_BEFORE, questions
from tests.scenarios.office.office_roles import pages, roles
from tests.scenarios.office.office_suppliers import suppliers
from tests.support.checks import verdict
from tests.support.driver import Browser, Checks, new_folder, page_options
from tests.support.launcher import Shop
from tests.support.office_staff import Office

SCENARIOS = {
    scenario.__name__: scenario
    for scenario in (
        days.owner, days.service, days.manager, days.planner, days.buyer, days.merchandiser, days.receivables, days.payables,
        days.operator, days.auditor, questions, items, prices, payment_run, suppliers, purchases, planning, promotions, roles, pages, spreadsheet,
    )
}
NEEDS = {"payables": ("buyer",), "questions": DAYS_BEFORE}


def main() -> int:
    parser = page_options(__doc__, "stockmesh-sim", shots=False)
    parser.add_argument("--manual", type=new_folder, help="folder for the manual's screenshots")
    parser.add_argument("scenarios", nargs="*", choices=[*SCENARIOS, []], metavar="SCENARIO", help=f"{', '.join(SCENARIOS)}; default: all")
    arguments = parser.parse_args()
    chosen = {name for asked in arguments.scenarios or SCENARIOS for name in (asked, *NEEDS.get(asked, ()))}
    with ExitStack() as cleanup:
        folder = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-office-"))
        shop = Shop.started(arguments.program, Path(folder) / "shop")
        cleanup.callback(shop.stop)
        browser = Browser(f"{folder}/profile")
        cleanup.callback(browser.end)
        checks = Checks(browser, None, arguments.axe)
        office = Office(shop, browser, checks, arguments.manual)
        for name, scenario in SCENARIOS.items():
            if name in chosen:
                office.play(name, scenario)
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

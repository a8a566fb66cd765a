"""One business trades for a quarter on a fast clock. Each month its pages must equal the world's own tally, and the month must close.

    python3 -m tests.scenarios.business.quarter --program target/debug/stockmesh --orders-file ../shared/data/uci-online-retail-2010-12-to-2011-02.csv.gz [--seed 1] [--days 7]

It needs Debian's libfaketime. Services are killed now and then, and once the business is restored. With --fault, somebody makes that mistake,
and the run passes only if the mistake is noticed.
"""

import argparse
import datetime
import os
import re
import shutil
import signal
import sys
import tempfile
import time
from pathlib import Path

from tests.scenarios.business import quarter_close
from tests.scenarios.business.quarter_business import FAULTS, Business
from tests.scenarios.business.quarter_debtors import Debtors
from tests.scenarios.business.quarter_money import Money
from tests.scenarios.business.quarter_orders import Orders
from tests.scenarios.business.quarter_stores import Stores
from tests.scenarios.business.quarter_supply import Supply
from tests.support import checks
from tests.support.checks import eventually, expect

QUARTER_END, QUARTER_DAYS, DAY = datetime.date(2027, 6, 30), 91, datetime.timedelta(1)
MORNING, EVENING = 8, 17
# A difference counts once it has lasted that long. A mistake must cause one, so its run waits less than others.
FAULT_SECONDS = 60


class Quarter:
    def __init__(self, business: Business, days: int) -> None:
        self.business, self.days = business, days
        self.stores, self.orders, self.money = Stores(business), Orders(business), Money(business)
        self.supply, self.debtors = Supply(business, self.orders), Debtors(business)
        self.boxes: dict[int, int] = {}

    def kill_a_service(self) -> None:
        business = self.business
        name, process = business.random.choice(sorted(business.shop.services().items()))
        print(f"{business.today}: {name} is killed", flush=True)
        os.kill(process, signal.SIGKILL)
        eventually(f"{name} starts again", lambda: business.shop.services().get(name, process) == process)
        business.sign_in()
        business.wait_until_agreed()

    def dismiss_restart(self) -> None:
        owner, notice = self.business.owner, "failed and was restarted"
        owner.wait_for(notice, "/today?whose=all")

        def is_shown() -> bool:
            quarter_close.dismiss_notices(self.business)
            return notice in owner.open("/today?whose=all")

        eventually("Today shows a dismissed notice", is_shown)

    def trade_and_restore(self) -> None:
        """The stores' day is younger than the backup."""
        business, file = self.business, str(self.business.shop.folder.parent / "morning.backup")
        business.shop.run("backup", file)
        self.stores.trade()
        business.wait_until_agreed()
        business.shop.stop()
        business.shop.run("restore", file, "--yes")
        business.shop.start()
        business.sign_in()
        print(f"{business.today}: restored", flush=True)

    def weekly_work(self, weekday: int) -> None:
        if weekday == 1:
            self.supply.plan()
            self.orders.change_mind()
        elif weekday == 2:
            self.supply.deliver()
            self.supply.bill_import()
            self.supply.count()
        elif weekday == 4:
            self.money.pay_suppliers()
            self.orders.pay_invoices()
        elif weekday == 5:
            self.orders.refund_at_amazon()
            self.orders.take_back(is_refunded_at_stripe=True)
            self.money.settle_amazon()
            self.money.bank_cash()

    def day(self, number: int) -> None:
        business, weekday = self.business, number % 7
        yesterday = business.today - DAY
        self.stores.reconnect_tablet()
        if business.today.day == 1 and number:
            self.money.reconcile()
            quarter_close.compare(business, yesterday, self.money.balance(), QUARTER_END)
            self.boxes = business.tally.vat_boxes()
            business.tally.begin_month()
        elif weekday in (3, 5):
            self.money.reconcile()
            if weekday == 5:
                self.orders.take_back_from_hotel()
        self.money.pay_card_takings()
        if number % 2:
            self.money.pay_out_stripe()
        self.supply.unload_vans()
        self.supply.ship()
        self.weekly_work(weekday)
        self.debtors.day(number)
        if business.chance(0.5):
            self.orders.take_back()
        if number == self.days // 2:
            self.trade_and_restore()
        else:
            self.stores.trade()

        business.move_to(business.today, EVENING)
        business.sign_in()
        # The day's transfers are on the road overnight.
        self.supply.ship()
        if weekday == 0:
            self.orders.place_hotel_order()
        self.orders.trade()
        if number == 1 or business.chance(0.1):
            self.kill_a_service()
        if number == 1:
            self.dismiss_restart()
        self.orders.wait_for_provider()
        self.orders.wait_for_captures()
        if (business.today + DAY).day == 1:
            self.money.charge_account_fee()
        if (business.today + DAY).day == 1 or business.chance(0.15):
            self.stores.sell_offline()
        if business.today.day == 1 and number:
            quarter_close.close(business, yesterday)
            quarter_close.end_today(business)
            print(f"{yesterday:%B} equals the tally, and is closed", flush=True)

    def run(self) -> None:
        """A month can be closed once each site has worked in the next, so the business trades on the day after the quarter too."""
        first = QUARTER_END - (self.days - 1) * DAY
        for number in range(self.days + 1):
            self.business.move_to(first + number * DAY, MORNING)
            self.business.sign_in()
            self.day(number)
        quarter_close.file_return(self.business, QUARTER_END, self.boxes)
        repeats = [one for one in self.business.world.repeats() if "is mailed" in one or "is charged" in one]
        expect(not repeats, f"{repeats}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    parser.add_argument("--orders-file", type=Path, required=True)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--days", type=int, default=QUARTER_DAYS, choices=range(7, QUARTER_DAYS + 1, 7), help="the quarter's last days")
    parser.add_argument("--fault", choices=FAULTS, default="")
    arguments, begun = parser.parse_args(), time.monotonic()
    if arguments.fault:
        checks.TIMEOUT_SECONDS = FAULT_SECONDS
    work = Path(tempfile.mkdtemp(prefix="stockmesh-quarter-"))
    print(f"Seed {arguments.seed}. After a failure, logs stay in {work}", flush=True)
    business = Business(arguments.program.resolve(), work, arguments.orders_file, arguments.seed, arguments.fault)
    try:
        business.move_to(QUARTER_END - (arguments.days - 1) * DAY, MORNING - 1)
        business.set_up()
        Quarter(business, arguments.days).run()
    except AssertionError as failure:
        if not arguments.fault or business.fault or not re.search(FAULTS[arguments.fault], str(failure)):
            raise
        print(f"The mistake is noticed: {failure}")
    else:
        expect(not arguments.fault, "the mistake is not noticed")
    finally:
        business.shop.stop()
    print(f"{arguments.days} days in {time.monotonic() - begun:.0f} s")
    shutil.rmtree(work)
    return 0


if __name__ == "__main__":
    sys.exit(main())

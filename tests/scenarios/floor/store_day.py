"""An untidy day in one store, on two handhelds and a till's tablet: in real browsers, against a shop of real processes.

    python3 -m tests.scenarios.floor.store_day --program target/release/stockmesh-sim [--axe axe.min.js] [--shots DIR] [--only till] [--short]

Scenes of the floor and the till take turns, some of them without Wi-Fi. The day ends by checking stock, drawer, gift cards and books. It needs
chromium and chromedriver.
"""

import sys
import tempfile
from contextlib import ExitStack
from functools import partial
from itertools import chain, zip_longest
from pathlib import Path

from tests.scenarios.floor import floor_inbound, floor_outbound, till_day
from tests.support.checks import until, verdict
from tests.support.driver import Refused, page_options
from tests.support.handheld import FloorChecks, Hand, Wifi
from tests.support.launcher import Shop
from tests.support.store_staff import Store, sign_in

AREAS = {"outbound": floor_outbound, "inbound": floor_inbound, "till": till_day}


def play(areas: list[str], store: Store, day: till_day.Day, is_short: bool) -> None:
    scenes = {name: area.SHORT_DAY if is_short else area.DAY for name, area in AREAS.items()}
    at_till = [partial(scene, day) for scene in scenes["till"] if "till" in areas]
    on_floor = [partial(scene, store) for area in areas if area != "till" for scene in scenes[area]]
    day.expected.update(card=floor_inbound.CARD_MINOR if "inbound" in areas and not is_short else 0)
    turns = chain.from_iterable(zip_longest(at_till[:-1], on_floor[::2], on_floor[1::2]))
    for scene in [*filter(None, turns), *at_till[-1:]]:
        try:
            scene()
        except (Refused, RuntimeError) as error:
            store.checks.that(False, f"{scene.func.__name__} can't go on: {error}")
            day.wifi.mend()
            day.till.call("store.js", "it.forget('baskets store-1')")
            day.till.open()


def main() -> int:
    parser = page_options(__doc__, "stockmesh-sim")
    parser.add_argument("--only", nargs="+", choices=AREAS, default=list(AREAS))
    parser.add_argument("--short", action="store_true", help="only a few scenes of each area")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="stockmesh-day-", ignore_cleanup_errors=True) as folder, ExitStack() as ends:
        shop = Shop.started(arguments.program, Path(folder) / "shop")
        ends.callback(shop.stop)
        for area in arguments.only:
            AREAS[area].fill(shop)

        def device(name: str, person: str) -> tuple[Hand, Wifi]:
            wifi = Wifi(shop.floor[0], int(shop.floor[1]))
            hand = Hand(f"{folder}/{name}", wifi.address)
            ends.callback(hand.end)
            until(lambda: sign_in(hand, shop.badges[person]), 60)
            return hand, wifi

        (alex, wifi), (morgan, _), tablet = device("alex", "alex"), device("morgan", "morgan"), device("tablet", "alex")
        checks = FloorChecks(alex.browser, arguments.shots, arguments.axe)
        play(arguments.only, Store(shop, alex, morgan, wifi, checks), till_day.Day(shop, *tablet, checks), arguments.short)
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

"""Stages in which people work: in the office, on the floor, and through the days of a whole business."""

from tests.stages.build import SIM, STOCKMESH, build_programs, in_browser, scenario
from tests.stages.shell import DATA, UCI, need, need_browser, need_data, need_faketime, run, script, tool


def stage_browser() -> None:
    in_browser("office.browser", SIM)
    run("python3", "-B", "-m", "doctest", "tests/support/driver.py")


def stage_office() -> None:
    in_browser("office.office", SIM)


def stage_buying() -> None:
    in_browser("office.buying", SIM)


def stage_bank() -> None:
    in_browser("office.bank", STOCKMESH)


def stage_controls() -> None:
    in_browser("office.controls", STOCKMESH)


def stage_mail_oauth() -> None:
    need("/usr/lib/dovecot/submission", "dovecot-submissiond")
    need("openssl", "openssl")
    in_browser("office.mail_oauth", STOCKMESH)


def stage_partner_pages() -> None:
    need("/usr/sbin/sshd", "openssh-server")
    in_browser("office.partner_pages", STOCKMESH)


def stage_item_scale() -> None:
    build_programs()
    script("benchmarks.item_scale", "--program", SIM)


def stage_store() -> None:
    in_browser("floor.store_day", SIM, "--short")


def stage_store_full() -> None:
    in_browser("floor.store_day", SIM)
    in_browser("floor.receipts", SIM)


def stage_floor() -> None:
    need_browser()
    scenario("floor.floor", SIM)


def stage_handheld() -> None:
    need_browser()
    need_faketime()
    scenario("floor.kept", SIM)
    scenario("floor.scans", SIM, "--scans", "300")


def stage_tills() -> None:
    in_browser("floor.three_tills", STOCKMESH)


def stage_readers() -> None:
    scenario("floor.card_readers", STOCKMESH, venv=tool("pip", "stripe>=12.5,<13"))


def stage_warehouse() -> None:
    in_browser("floor.warehouse", STOCKMESH, "--only", "totes")


def stage_customs() -> None:
    in_browser("floor.warehouse", STOCKMESH, "--only", "customs")


def stage_warehouse_day() -> None:
    scenario("floor.warehouse_day", STOCKMESH, "--orders-file", need_data(UCI))


def stage_first_day() -> None:
    in_browser("business.first_day", STOCKMESH)


def stage_chain() -> None:
    need_data("postcodes/GB.txt.gz")
    need_faketime()
    in_browser("business.chain", STOCKMESH, "--data", DATA)


def stage_planning() -> None:
    need_faketime()
    build_programs()
    script("scenarios.business.planning_year", SIM)


def play_quarter(*arguments: str) -> None:
    orders = need_data(UCI)
    need_faketime()
    scenario("business.quarter", STOCKMESH, "--orders-file", orders, *arguments)


def stage_quarter() -> None:
    play_quarter()


def stage_quarter_week() -> None:
    play_quarter("--days", "7")


def stage_quarter_faults() -> None:
    for fault in ("tax-class", "lost-credit-note", "double-refund", "wrong-site", "missed-fee"):
        play_quarter("--days", "7", "--fault", fault)

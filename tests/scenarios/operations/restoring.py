"""Backs a business up, deletes its folder, restores it, and upgrades it.

    python3 -m tests.scenarios.operations.restoring --program target/debug/stockmesh [--short]

--short ends after the first restore.
"""

import argparse
import os
import re
import shutil
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from threading import Event

from tests.support.launcher import PASSPHRASE, Shop, run
from tests.support.sample_business import HELD_ORDER, Office, eventually, expect, lines, sample


def back_up_under_load(shop: Shop, file: Path) -> tuple[list[str], int]:
    """Returns the orders and the units sold that were acknowledged before the backup began."""
    shop.service(f"node-{shop.store}", "receive", "--line", f"{shop.item}=4000@20000.00", "--currency", "GBP")
    office, stop, sold = Office(shop), Event(), shop.level()["sold_total"]
    orders: list[str] = []

    def trade() -> None:
        while not stop.wait(0.1) and len(orders) < 900:
            order_id = f"LOAD-{len(orders)}"
            office.order(order_id)
            shop.sell()
            orders.append(order_id)

    with ThreadPoolExecutor() as pool:
        trading = pool.submit(trade)
        try:
            eventually("trade", lambda: len(orders) < 5 and not trading.done())
            before = list(orders)
            shop.run("backup", str(file))
        finally:
            stop.set()
        trading.result()
    expect(len(orders) > len(before), "nothing was traded during the backup")
    expect(file.stat().st_mode & 0o777 == 0o600, f"the backup's mode is {file.stat().st_mode:o}")
    return before, sold + len(before)


def restore(shop: Shop, file: Path) -> None:
    said = shop.run("restore", str(file), "--yes", "--last-invoice", "500")
    expect("Orders, stock and books agree" in said, said)


def keep_the_key(shop: Shop) -> str:
    office, reminder = Office(shop), "The recovery key is not confirmed"
    expect(reminder in office.send("/today") and reminder in shop.run("status"), "Today or status hides that nobody has the key")
    key = office.keep_recovery_key()
    today = office.send("/today")
    expect(reminder not in today + shop.run("status"), "Today or status still asks for the key")
    expect("Set up off-site backups" in today, f"Today lacks the skipped storage: {lines(today)}")
    return key


def only_the_key_opens_it(shop: Shop, file: Path, key: str, moved: Path) -> None:
    """As a user who has no spare of the key. A restore that has opened its file asks for --yes."""
    expect(file.read_bytes().startswith(b"stockmesh-sealed") and key.encode() not in file.read_bytes(), "the backup is readable")
    (moved / "backups").mkdir(exist_ok=True)
    inside = shutil.copy(file, moved / "backups/copy.backup")
    for words, arguments, typed in [
        ("a recovery key or passphrase is needed", [str(file)], {}),
        ("passphrase is wrong", [str(file)], {"STOCKMESH_PASSPHRASE": key[::-1]}),
        ("give --yes", [str(file)], {"STOCKMESH_PASSPHRASE": key.lower()}),
        ("give --yes", [str(file), "--survivor", str(moved)], {}),
        ("give --yes", [str(inside)], {}),
    ]:
        command = [str(shop.program), "restore", *arguments, "--data", str(shop.folder)]
        said = run(command, {"XDG_STATE_HOME": str(moved / "no-state"), **typed}, succeeds=False)
        expect(words in said, f"{arguments} should get {words!r}: {said}")


def back_up_beside_the_log(shop: Shop, disk: Path) -> Path:
    """The backup has a passphrase, and the copy of the log the recovery key."""
    disk.mkdir()
    (shop.folder / "settings/backup.toml").write_text(f'folder = "{disk}"\n')
    shop.run("backup", str(disk / "own.backup"), "--encrypt")
    office, now_ms = Office(shop), time.time() * 1000
    eventually("the copy of the log", lambda: (status := office.backups())["log_copied_time_ms"] < now_ms and status)
    return disk / "own.backup"


def a_sealed_log_is_never_skipped_unasked(shop: Shop, file: Path, key: str) -> None:
    """On a new machine. Without --yes, a restore says what it would do."""
    key_file, passphrase_file = file.with_name("key"), file.with_name("passphrase")
    key_file.write_text(key)
    passphrase_file.write_text(PASSPHRASE)
    for words, arguments in [
        ("no given secret opens it", ["--yes"]),
        ("A copy of the restore log is applied", ["--passphrase-file", str(key_file)]),
        ("There is no restore log", ["--without-sealed-log"]),
    ]:
        command = [str(shop.program), "restore", str(file), "--passphrase-file", str(passphrase_file), *arguments, "--data", str(shop.folder)]
        said = run(command, {"XDG_STATE_HOME": str(file.with_name("no-state"))}, succeeds=False)
        expect(words in said, f"{arguments} should get {words!r}: {said}")


def refuse_bad_restores(shop: Shop, file: Path) -> None:
    cut = file.with_suffix(".cut")
    cut.write_bytes(file.read_bytes()[:-100])
    for words, passphrase, arguments in [
        ("passphrase is wrong", "another passphrase", [str(file), "--yes"]),
        ("damaged or cut short", PASSPHRASE, [str(cut), "--yes"]),
        ("give --yes", PASSPHRASE, [str(file)]),
        ("is no invoice number", PASSPHRASE, [str(file), "--yes", "--last-invoice", "twelve"]),
    ]:
        said = replace(shop, passphrase=passphrase).run("restore", *arguments, succeeds=False)
        expect(words in said and not shop.folder.exists(), f"expected {words!r} and no folder: {said}")


def a_failed_backup_is_an_exception(shop: Shop, office: Office) -> None:
    disk = shop.folder.parent / "other-disk"
    (shop.folder / "settings/backup.toml").write_text(f'folder = "{disk}"\n')
    status = office.back_up_now()
    expect("is missing" in status["failure"], f"{status}")
    eventually("Today", lambda: "The backup failed" not in (page := office.send("/today")) and lines(page))
    expect("The last backup failed" in shop.run("status", succeeds=False), "status hides the failed backup")
    disk.mkdir()
    status = office.back_up_now()
    expect(not status["failure"] and Path(status["good_file"]).parent == disk, f"{status}")
    expect("Back up now" in office.send("/settings/backups"), "the page lacks its button")
    eventually("Today", lambda: "The backup failed" in office.send("/today"))


def upgrade(shop: Shop) -> None:
    """This program stands in for the earlier release too."""
    release = shop.folder / "release"
    current = release.read_text().strip()

    def pretend(earlier: str) -> None:
        (shop.folder / f"programs/stockmesh-{earlier}").symlink_to(shop.program)
        release.write_text(earlier)

    with shop.up():
        pretend("0.2.1")
        said = shop.run("upgrade")
        back = re.search(r" restore (\S+) --data", said)
        expect(back and Path(back[1]).exists() and "The feature level is" in said, said)
        expect(back and Path(back[1]).read_bytes().startswith(b"stockmesh-sealed"), "the backup before the upgrade is readable")
        expect(release.read_text().strip() == current, f"the folder's release is {release.read_text()}")
        Office(shop).order("UPGRADED-1")
        shop.run("status", "--check")
    release.write_text("99.0.0")
    said = shop.run("up", succeeds=False)
    expect("use the later program" in said, said)


def restore_under_load(program: Path, work: Path) -> Shop:
    loaded = work / "loaded.backup"
    with sample(program, work / "shop") as shop:
        sites = shop.sites_of(HELD_ORDER)
        orders, sold = back_up_under_load(shop, loaded)
        key = keep_the_key(shop)
        beside_the_log = back_up_beside_the_log(shop, work / "second-disk")
    moved = shop.folder.rename(work / "moved")
    only_the_key_opens_it(shop, loaded, key, moved)
    shutil.rmtree(moved)
    a_sealed_log_is_never_skipped_unasked(shop, beside_the_log, key)
    restore(shop, loaded)
    expect((shop.folder / "recovery/key").read_text() == f"{key}\n", "the restored business lacks its confirmed key")
    with shop.up():
        office = Office(shop)
        for order_id in orders:
            office.require_order(order_id)
        expect(shop.level()["sold_total"] >= sold, f"{sold} units were sold, and the site has {shop.level()}")
        eventually("the held order", lambda: not shop.sites_of(HELD_ORDER))
        expect(shop.sites_of(HELD_ORDER) == sites, f"the held order moved from {sites} to {shop.sites_of(HELD_ORDER)}")
        office.order("RESTORED-1")
        shop.run("status", "--check")
    print("ok: a backup under load is encrypted, and has all that was acknowledged", flush=True)
    return shop


def restore_at_rest(shop: Shop, work: Path) -> None:
    quiet = work / "quiet.backup"
    with shop.up():
        office = Office(shop)
        office.make_checks()
        eventually("the simulated carrier", office.undelivered)
        pages: dict[str, list[str]] = {}

        def still_changing() -> str:
            pages.clear()
            pages.update(office.crawl())
            return office.differences(pages)

        eventually("pages at rest", still_changing)
        expect(len(pages) > 30, f"links reach only {list(pages)}")
    shop.run("backup", str(quiet), "--encrypt")
    shutil.rmtree(shop.folder / f"data/node-{shop.store}")
    said = shop.run("backup", succeeds=False)
    expect("no backup would be whole" in said, said)
    shutil.rmtree(shop.folder / "data/finance")
    said = shop.run("up", succeeds=False)
    expect("data/finance is missing" in said, said)
    shutil.rmtree(shop.folder)
    shop.folder = work / "elsewhere"
    refuse_bad_restores(shop, quiet)
    restore(shop, quiet)
    with shop.up():
        office = Office(shop)
        office.make_checks()
        # A passphrase opened the backup, so the business has a new key.
        office.keep_recovery_key()
        eventually("pages after the restore", lambda: office.differences(pages))
        print(f"ok: {len(pages)} pages say what they said", flush=True)
        office.order("AFTER-1")
        shop.sell()
        shop.run("status", "--check")
        a_failed_backup_is_an_exception(shop, office)
        print("ok: trading goes on, and a failed backup is an exception", flush=True)
    upgrade(shop)
    print("ok: upgrade", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    parser.add_argument("--short", action="store_true")
    arguments = parser.parse_args()
    work = Path(tempfile.mkdtemp(prefix="stockmesh-restoring-"))
    print(f"After a failure, folders and logs stay in {work}", flush=True)
    os.environ["XDG_STATE_HOME"] = str(work / "state")
    shop = restore_under_load(arguments.program.resolve(), work)
    if not arguments.short:
        restore_at_rest(shop, work)
    shutil.rmtree(work)


if __name__ == "__main__":
    main()

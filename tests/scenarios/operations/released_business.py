"""Opens what a released `stockmesh up` stored: its folder, its backup, and its desk's tables on PostgreSQL.

    python3 -m tests.scenarios.operations.released_business --program target/debug/stockmesh      each image in tests/images/ must answer as it did, and trade on
    python3 -m tests.scenarios.operations.released_business --program RELEASED --make IMAGE       makes a release's images, with its program
    python3 -m tests.scenarios.operations.released_business --program target/debug/stockmesh --upgrade RELEASED IMAGE     `stockmesh upgrade` of that folder, and the way back
"""

import argparse
import gzip
import json
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tests import ROOT
from tests.support import postgres
from tests.support.checks import eventually, expect
from tests.support.launcher import Shop, run
from tests.support.sample_business import Office, sample

IMAGES = ROOT / "tests/images"
# The folder keeps its ports. These are outside the range from which other tests take theirs.
FIRST_PORT = 30110
# Each start makes these anew.
LEFT_OUT = ("programs", "config", "logs", "mails", "backups", "cold", "ballast", "LOCK", "lock", "*.lock", "*-shm")
# Fields that follow the calendar.
CHANGING = {"as_of_index", "as_of_time_ms", "overdue_days", "days_late", "is_late"}
# A promotion begins and ends by itself.
CALENDAR_STEPS = [("scheduled", "running"), ("scheduled", "ended"), ("running", "ended")]


def answers(office: Office) -> dict[str, Any]:
    questions = [line.split(" ", 2) for line in (IMAGES / "business-questions.txt").read_text().splitlines() if not line.startswith("#")]
    return {name: office.call(f"/v1/{method}", json.loads(request)) for name, method, request in questions}


def differences(before: Any, now: Any, at: str = "") -> Iterator[str]:
    """Values that are now missing or different. Additions are allowed."""
    if isinstance(before, dict) and isinstance(now, dict):
        for key in before.keys() - CHANGING:
            yield from differences(before[key], now.get(key), f"{at}.{key}")
    elif isinstance(before, list) and isinstance(now, list) and len(before) == len(now):
        for place, (old, new) in enumerate(zip(before, now, strict=True)):
            yield from differences(old, new, f"{at}[{place}]")
    elif before != now and (before, now) not in CALENDAR_STEPS:
        yield f"{at}: {before} became {now}"


def move_desk(shop: Shop, server: postgres.Server, to: str) -> None:
    config = shop.folder / "config/desk.toml"
    config.write_text(f'database = "{server.url("desk")}"\n{config.read_text()}')
    run([str(shop.program), "service", "desk", "move", "--to", to, "--config", str(config)], {})


def pin_ports(folder: Path) -> None:
    file = folder / "business.json"
    text = file.read_text()
    ports = sorted(set(re.findall(r'(?:port": |ports": \[\s*)(\d{5})', text)))
    file.write_text(re.sub(rf"\b({'|'.join(ports)})\b", lambda port: str(FIRST_PORT + ports.index(port[0])), text))


def make(program: Path, image: Path, work: Path) -> None:
    expect(not (image / "business").exists(), f"{image} has its images already")
    with sample(program, work / "shop") as shop:
        pass
    pin_ports(shop.folder)
    with shop.up():
        office = Office(shop)
        eventually("the simulated carrier", office.undelivered)
        (image / "business-answers.json").write_text(json.dumps(answers(office), indent=1, sort_keys=True) + "\n")
    shop.run("backup", str(image / "business.backup"), "--encrypt")
    shutil.copytree(shop.folder, image / "business", ignore=shutil.ignore_patterns(*LEFT_OUT))
    subprocess.run(["gzip", "-9nr", image / "business"], check=True)
    with postgres.temporary() as server:
        server.sql("CREATE DATABASE desk")
        move_desk(shop, server, "postgresql")
        dump = subprocess.run([postgres.programs() / "pg_dump", "--no-owner", server.url("desk")], capture_output=True, check=True).stdout
    # Older clients don't know these commands.
    (image / "desk.sql.gz").write_bytes(gzip.compress(re.sub(rb"(?m)^\\(un)?restrict .*\n", b"", dump), mtime=0))


def unpacked(program: Path, image: Path, folder: Path) -> Shop:
    for packed in (image / "business").rglob("*.gz"):
        file = folder / packed.relative_to(image / "business").with_suffix("")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(gzip.decompress(packed.read_bytes()))
    return Shop(program, folder)


def require_answers(shop: Shop, image: Path, what: str) -> None:
    before = json.loads((image / "business-answers.json").read_text())
    # A restore logs each site's recovery as an error.
    shutil.rmtree(shop.folder / "logs", ignore_errors=True)
    with shop.up():
        office = Office(shop)
        eventually(what, lambda: list(differences(before, answers(office))))
        office.order("AFTER-1")
        shop.sell()
        # The image's last backup is as old as the image, and `status` fails for one that is overdue.
        shop.run("backup")
        shop.run("status", "--check")
    errors = [line for log in (shop.folder / "logs").iterdir() for line in log.read_text().splitlines() if " ERROR " in line]
    expect(not errors, f"{what}: {errors}")
    print(f"ok: {what} of {image.name} answers as before, and trades on", flush=True)


def check(program: Path, image: Path, work: Path) -> None:
    shop = unpacked(program, image, work / "folder")
    require_answers(shop, image, "the folder")

    # `up` takes no database, so the desk moves out of it, into the folder's place for its file.
    config = (shop.folder / "config/desk.toml").read_text()
    shutil.rmtree(shop.folder)
    shop = unpacked(program, image, shop.folder)
    for file in shop.folder.glob("data/desk/desk.sqlite*"):
        file.unlink()
    # The image lacks the earlier program, which would back the folder up first.
    (shop.folder / "release").unlink()
    (shop.folder / "config").mkdir()
    (shop.folder / "config/desk.toml").write_text(config)
    with postgres.temporary() as server:
        server.sql("CREATE DATABASE desk")
        server.sql(gzip.decompress((image / "desk.sql.gz").read_bytes()).decode(), "desk")
        move_desk(shop, server, "sqlite")
    require_answers(shop, image, "the desk's database")

    shop.folder = work / "restored"
    said = shop.run("restore", str(image / "business.backup"), "--yes", "--last-invoice", "500")
    expect("Orders, stock and books agree" in said, said)
    require_answers(shop, image, "the backup")


def check_upgrade(program: Path, released: Path, image: Path, work: Path) -> None:
    """The release's own program has run the folder, so it takes the backup before the upgrade."""
    shop = unpacked(released, image, work / "folder")
    with shop.up():
        pass
    shop.program = program
    said = shop.run("upgrade")
    backups = list(shop.folder.glob("backups/*-before-*.backup"))
    expect(len(backups) == 1, f"the upgrade took no backup: {said}")
    require_answers(shop, image, "the upgraded folder")
    expect(backups[0].read_bytes().startswith(b"stockmesh-sealed"), "the earlier release's backup is readable")
    key = shop.folder / "recovery/key"
    shop.program, shop.folder = released, work / "rolled-back"
    shop.run("restore", str(backups[0]), "--yes", "--last-invoice", "500", "--passphrase-file", str(key))
    require_answers(shop, image, "the upgrade's backup, in the earlier release,")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    parser.add_argument("--make", type=Path, metavar="IMAGE")
    parser.add_argument("--upgrade", type=Path, nargs=2, metavar=("RELEASED", "IMAGE"))
    arguments = parser.parse_args()
    os.umask(0o077)
    work = Path(tempfile.mkdtemp(prefix="stockmesh-released-"))
    print(f"After a failure, folders and logs stay in {work}", flush=True)
    if arguments.make:
        make(arguments.program.resolve(), arguments.make.resolve(), work)
    elif arguments.upgrade:
        released, image = (path.resolve() for path in arguments.upgrade)
        check_upgrade(arguments.program.resolve(), released, image, work)
    else:
        images = sorted(folder.parent for folder in IMAGES.glob("*/business"))
        expect(images, "there are no images")
        for image in images:
            check(arguments.program.resolve(), image, work / image.name)
    shutil.rmtree(work)


if __name__ == "__main__":
    main()

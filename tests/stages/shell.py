"""The folder and environment of a run, its commands, and the tools that they need."""

import fcntl
import glob
import hashlib
import os
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Literal, NoReturn

import pytest

from tests import ROOT

Word = str | Path


def setting(variable: str, default: Word = "") -> str:
    return os.environ.get(variable) or str(default)


CORES = os.cpu_count() or 1
TARGET = Path(setting("CARGO_TARGET_DIR", "target"))
CACHE = Path(setting("STOCKMESH_CI_CACHE", Path(setting("XDG_CACHE_HOME", Path.home() / ".cache"), "stockmesh-ci")))
DATA = Path(setting("STOCKMESH_DATA", "../shared/data"))
UCI = "uci-online-retail-2010-12-to-2011-02.csv.gz"
IS_ROOT = os.geteuid() == 0


@contextmanager
def new_run(stages: list[str]) -> Iterator[None]:
    """Makes the run's folder, and sets the variables that all its processes inherit."""
    os.chdir(ROOT)
    CACHE.mkdir(parents=True, exist_ok=True)
    if not TARGET.exists() and (free_mb := shutil.disk_usage(".").free >> 20) < 15000:
        print(f"warning: {free_mb} MB are free here; a clean build, its cache and the demos take up to 15 GB", flush=True)
    # A clean clone has no use for the state of incremental builds (9 of 14 GB). A tree that has it keeps it, or all would be built again.
    if not any(TARGET.glob("debug/incremental/*")):
        os.environ["CARGO_INCREMENTAL"] = "0"
    if "thorough" in stages:
        os.environ["STOCKMESH_THOROUGH"] = "1"
    with tempfile.TemporaryDirectory(prefix="stockmesh-ci.", ignore_cleanup_errors=True) as folder:
        os.environ.update(
            STOCKMESH_CI_WORK=folder,
            STOCKMESH_CI_STAGES=" ".join(stages),
            # Each business keeps a spare of its recovery key there.
            XDG_STATE_HOME=f"{folder}/state",
            # Many tests wait for other processes for half of their time.
            RUST_TEST_THREADS=setting("RUST_TEST_THREADS", str(CORES * 3 // 2)),
            # The tests leave their exports here, for the stages that check them.
            STOCKMESH_YEAR_OUT=f"{folder}/year",
            STOCKMESH_INVOICES_OUT=f"{folder}/invoices",
            STOCKMESH_ORDERS_OUT=f"{folder}/orders",
            STOCKMESH_PAYMENT_FILES_OUT=f"{folder}/payment-files",
        )
        yield


def work(name: str) -> Path:
    """A path in the run's folder."""
    return Path(os.environ["STOCKMESH_CI_WORK"], name)


def is_chosen(stage: str) -> bool:
    return stage in os.environ["STOCKMESH_CI_STAGES"].split()


def fail(reason: str) -> NoReturn:
    pytest.fail(reason, pytrace=False)


def leave_out(reason: str) -> NoReturn:
    if setting("CI") == "true":
        fail(f"can't run: {reason}")
    pytest.skip(f"can't run: {reason}")


def run(*command: Word, cwd: Word | None = None, env: Mapping[str, str] | None = None) -> None:
    """Fails the stage if the command fails. `env` has further variables."""
    status = subprocess.call(command, cwd=cwd, env={**os.environ, **(env or {})}, stdin=subprocess.DEVNULL, stderr=subprocess.STDOUT)
    if status:
        fail(f"exit status {status}: {shlex.join(map(str, command))[:300]}")


def output(*command: Word, cwd: Word | None = None, env: Mapping[str, str] | None = None) -> str:
    return subprocess.check_output(command, cwd=cwd, env={**os.environ, **(env or {})}, stdin=subprocess.DEVNULL, text=True)


def script(module: str, *arguments: Word, venv: Path | None = None) -> None:
    """Runs a module of `tests`."""
    run(venv / "bin/python" if venv else "python3", "-m", f"tests.{module}", *arguments)


def files_in(folder: Path, pattern: str) -> list[Path]:
    return sorted(folder.glob(pattern)) or fail(f"{folder} has no {pattern}")


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:12]


@contextmanager
def locked(file: Word) -> Iterator[None]:
    with open(file, "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def tool(registry: Literal["pip", "npm", "conda", "cargo"], *packages: str) -> Path:
    """Installs packages once, and returns their folder."""
    if registry == "conda" and not shutil.which("micromamba"):
        leave_out(f"micromamba is not on PATH; it installs {packages[0]} from conda-forge")
    versions = output("python3", "--version") + output("node", "--version")
    folder = CACHE / f"{registry}-{digest(' '.join([registry, *packages]) + os.linesep + versions)}"
    with locked(f"{folder}.lock"):
        if (folder / "installed").exists():
            return folder
        shutil.rmtree(folder, ignore_errors=True)
        match registry:
            case "pip":
                run("python3", "-m", "venv", folder)
                run(folder / "bin/pip", "install", "--quiet", "--disable-pip-version-check", *packages)
            case "npm":
                run("npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", folder, *packages)
            case "conda":
                channel = ["--override-channels", "-c", "conda-forge"]
                run("micromamba", "create", "--quiet", "--yes", "--root-prefix", CACHE / "conda", "--prefix", folder, *channel, *packages)
            case "cargo":
                run("cargo", "install", "--quiet", "--locked", "--debug", "--root", folder, *packages, env={"CARGO_PROFILE_DEV_DEBUG": "false"})
        (folder / "installed").touch()
    return folder


def need(program: str, *packages: str) -> None:
    """Installs Debian's packages if a program or a pattern of paths is missing, or leaves the stage out."""

    def is_there() -> bool:
        return bool(shutil.which(program) or ("/" in program and glob.glob(program)))

    # A program may be on the disk before its libraries are, so even the first look waits for another stage's installation.
    with locked(work("apt.lock")):
        if not is_there() and IS_ROOT and shutil.which("apt-get"):
            install = "apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends"
            subprocess.call(f"{install} {shlex.join(packages)}", shell=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        if not is_there():
            leave_out(f"{packages[0]} is not installed")


def need_browser() -> None:
    need("chromedriver", "chromium-driver", "chromium")
    need("pdftotext", "poppler-utils")


def need_postgres() -> None:
    if not shutil.which("initdb"):
        need("/usr/lib/postgresql/*/bin/initdb", "postgresql")


def need_faketime() -> None:
    need("/usr/lib/*/faketime", "libfaketime")


def need_namespaces() -> None:
    if not IS_ROOT:
        leave_out("network namespaces need root")
    need("ip", "iproute2")


def need_data(name: str) -> Path:
    return DATA / name if (DATA / name).exists() else leave_out(f"{DATA / name} is not there (set STOCKMESH_DATA)")


def need_copy(variable: str, what: str) -> str:
    return setting(variable) or leave_out(f"{variable} names no copy of {what}")

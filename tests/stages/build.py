"""The programs that stages run, the ways to hand them to a scenario, and the cache of built dependencies."""

import os
import shutil
import subprocess
from pathlib import Path

from tests.stages.shell import CACHE, TARGET, Word, digest, locked, need_browser, output, run, script, setting, tool, work

PROFILE = setting("STOCKMESH_CI_PROFILE", "dev")
PROGRAMS = Path(setting("STOCKMESH_CI_PROGRAMS", TARGET / ("debug" if PROFILE == "dev" else PROFILE)))
STOCKMESH, SIM = PROGRAMS / "stockmesh", PROGRAMS / "stockmesh-sim"
CARGO_TEST = ("cargo", "test", "--quiet", "--locked", "--workspace")


def build_programs() -> None:
    """Builds every program and example, once in a run. Unoptimised they are those that the tests use."""
    with locked(work("build.lock")):
        if setting("STOCKMESH_CI_PROGRAMS") or work("built").exists():
            return
        if PROFILE == "dev":
            run(*CARGO_TEST, "--no-run")
        else:
            run("cargo", "build", "--quiet", "--locked", "--workspace", "--profile", PROFILE, "--bins", "--examples")
        work("built").touch()


def scenario(module: str, program: Path, *arguments: Word, venv: Path | None = None) -> None:
    build_programs()
    script(f"scenarios.{module}", "--program", program, *arguments, venv=venv)


def in_browser(module: str, program: Path, *arguments: Word) -> None:
    """Runs a scenario that checks its pages with axe-core."""
    need_browser()
    scenario(module, program, "--axe", tool("npm", "axe-core@4") / "node_modules/axe-core/axe.min.js", *arguments)


def dependencies() -> Path:
    """Other people's crates as they were last built. Ours are never kept: cargo would take another checkout's for this one's."""
    return CACHE / f"dependencies-{digest(output('rustc', '-vV'))}.tar"


def restore_dependencies() -> None:
    if (TARGET / "debug").exists() or not dependencies().exists():
        return
    TARGET.mkdir(parents=True, exist_ok=True)
    if subprocess.call(["tar", "-xf", dependencies(), "-C", TARGET]):
        shutil.rmtree(TARGET / "debug", ignore_errors=True)


def save_dependencies() -> None:
    key = digest("".join(Path(name).read_text() for name in ("Cargo.lock", "Cargo.toml", "lib/features/Cargo.toml")))
    key_file, partial = Path(f"{dependencies()}.key"), Path(f"{dependencies()}.{os.getpid()}")
    if key_file.exists() and key_file.read_text().strip() == key:
        return
    # Cargo compares times to the nanosecond, which only this format keeps.
    run("tar", "--format=posix", "--exclude=*stockmesh*", "-cf", partial, "-C", TARGET, "debug/build")
    partial.replace(dependencies())
    key_file.write_text(key)

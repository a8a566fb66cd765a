"""Calls pytest once for each phase of a run, and sums the phases up. `.ci/run` has the arguments and variables."""

import os
import signal
import subprocess
import sys
import time
from contextlib import suppress

from tests.stages import ALL, ORDER, PHASES, SIDE_BY_SIDE, USUAL
from tests.stages.build import restore_dependencies
from tests.stages.report import print_summary
from tests.stages.shell import CORES, new_run, setting


def run_pytest(stages: list[str], jobs: int) -> bool:
    # `loadgroup` deals the stages out in turn; the default would give the two longest to one worker.
    mode = [f"--numprocesses={jobs}", "--dist=loadgroup"] if jobs > 1 else ["--capture=no"]
    command = [sys.executable, "-u", "-m", "pytest", "tests/stages", "-m", " or ".join(stages), *mode]
    output = ["-p", "tests.stages.report", "-qq", "-rN", "--tb=short", "--show-capture=no", "-o", "console_output_style=classic"]
    # Servers and browsers join this process group, and end with it.
    with subprocess.Popen(command + output, stdin=subprocess.DEVNULL, process_group=0) as pytest:
        try:
            return pytest.wait() == 0
        finally:
            with suppress(ProcessLookupError):
                os.killpg(pytest.pid, signal.SIGTERM)


def main(names: list[str]) -> int:
    chosen = ALL if names == ["all"] else names or USUAL
    if unknown := [name for name in chosen if name not in ORDER]:
        print(f"no stage is called {unknown[0]}", file=sys.stderr)
        return 2
    for interruption in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(interruption, lambda number, _: sys.exit(128 + number))
    begun, passed = time.monotonic(), True
    jobs = int(setting("STOCKMESH_CI_JOBS", str(CORES)))
    with new_run(chosen):
        restore_dependencies()
        for phase in PHASES:
            if stages := [name for name in phase if name in chosen]:
                passed &= run_pytest(stages, min(jobs, len(stages)) if phase is SIDE_BY_SIDE else 1)
        failed = print_summary(chosen, time.monotonic() - begun)
    if failed or not passed:
        print("failed:", *failed or ["pytest itself"])
        return 1
    print("no stage failed")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

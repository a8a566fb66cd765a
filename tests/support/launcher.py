"""Starts and stops a business: `stockmesh up`, or `stockmesh-sim up`."""

import os
import signal
import subprocess
from collections.abc import Mapping
from functools import partial
from pathlib import Path

from tests.support.checks import TIMEOUT_SECONDS, eventually, expect

STEP = "Sample, step "


class Launcher:
    def __init__(self, program: str | Path, folder: Path, environment: Mapping[str, str] | None = None) -> None:
        self.program, self.folder, self.environment = program, folder, dict(environment or {})
        self.log = folder.parent / "launcher.log"
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, *arguments: str) -> str:
        """Returns what it printed until the business was open."""
        self.log.parent.mkdir(parents=True, exist_ok=True)
        with self.log.open("w") as output:
            command = [str(self.program), "up", *arguments, "--data", str(self.folder)]
            self.process = process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=os.environ | self.environment)

        def is_stalled(steps: int) -> object:
            now = self.log.read_text()
            return process.poll() is None and "Ctrl-C" not in now and now.count(STEP) == steps and f"said {now}"

        try:
            # The time limit is for each step of a sample.
            while process.poll() is None and "Ctrl-C" not in (said := self.log.read_text()):
                eventually("the start", partial(is_stalled, said.count(STEP)))
        except BaseException:
            self.stop()
            raise
        self.require_running()
        return self.log.read_text()

    def require_running(self) -> None:
        expect(self.process and self.process.poll() is None, f"the launcher ended: {self.log.read_text()}")

    def stop(self) -> None:
        if self.process:
            self.process.send_signal(signal.SIGTERM)
            self.process.wait(TIMEOUT_SECONDS)

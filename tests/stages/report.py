"""The output of `.ci/run`: a plugin of pytest that prints and records each stage's result, and the summary of those records."""

import json
import os
import re
from dataclasses import asdict, dataclass

import pytest

from tests.stages.shell import work

RESULTS = {"passed": "passed", "skipped": "left out", "failed": "FAILED"}


@dataclass
class StageResult:
    name: str
    result: str
    seconds: float = 0
    # Empty for a stage that ran alone, and so printed for itself.
    output: str = ""
    reason: str = ""

    def __str__(self) -> str:
        return f"{self.name:16} {self.result:9} {self.seconds:5.0f} s"


def name_of(node_id: str) -> str:
    return node_id.partition("::stage_")[2]


class Reporter:
    def __init__(self, is_live: bool) -> None:
        self.is_live = is_live

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        if self.is_live:
            print(f"\n== {name_of(nodeid)}", flush=True)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.passed and report.when != "call":
            return
        reason = report.longrepr[2] if isinstance(report.longrepr, tuple) else str(report.longrepr or "")
        stage = StageResult(name_of(report.nodeid), RESULTS[report.outcome], report.duration, report.capstdout + report.capstderr, reason)
        heading = "" if self.is_live else f"\n== {stage.name}"
        print(*filter(None, [heading, stage.output.rstrip(), reason]), stage, sep="\n", flush=True)
        with work("results.jsonl").open("a") as records:
            print(json.dumps(asdict(stage)), file=records)

    @pytest.hookimpl(tryfirst=True)
    def pytest_report_teststatus(self, report: pytest.TestReport) -> tuple[str, str, str]:
        """Turns pytest's dots and its own list of failures off."""
        return "", "", ""


def pytest_configure(config: pytest.Config) -> None:
    if "PYTEST_XDIST_WORKER" not in os.environ:
        config.pluginmanager.register(Reporter(is_live=config.getoption("capture") == "no"))


def read(name: str) -> str:
    return work(name).read_text(errors="replace") if work(name).exists() else ""


def print_section(heading: str, lines: list[str]) -> None:
    print(f"\n== {heading}", *(line[:1000] for line in lines), sep="\n")


def print_summary(chosen: list[str], seconds: float) -> list[str]:
    """Returns the stages that failed. Their output is repeated, because logs are read from their end, and some hosts keep no more."""
    stages = [StageResult(**json.loads(line)) for line in read("results.jsonl").splitlines()]
    ended = {stage.name for stage in stages}
    stages += [StageResult(name, "FAILED", reason="pytest did not run it to its end") for name in chosen if name not in ended]
    failed = [stage for stage in stages if stage.result == "FAILED"]
    if tests := read("tests.txt"):
        times = [(int(taken), test) for test, taken in re.findall(r"(?m)^test (.*) \.\.\. .*<(\d+)\.\d+s>$", tests)]
        print_section("the 20 slowest tests", [f"{taken} s  {test}" for taken, test in sorted(times, reverse=True)[:20]])
    for stage in failed:
        if stage.name == "test":
            lines = "".join(re.findall(r"(?m)^thread .* panicked.*\n(?:.*\n){0,12}", tests)).splitlines()[-60:]
        else:
            lines = [line for line in stage.output.splitlines() if not line.startswith("ok")][-40:]
        print_section(f"what failed in {stage.name}", lines + stage.reason.splitlines())
    print_section("summary", [*map(str, stages), str(StageResult("total", "", seconds))])
    return [stage.name for stage in failed]

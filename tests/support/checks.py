"""The ways in which a scenario checks and waits."""

import time
from collections.abc import Callable
from typing import TypeVar

TIMEOUT_SECONDS = 300
WRONG: list[str] = []
T = TypeVar("T")


class CheckError(RuntimeError):
    """A command failed, or a check did not hold."""


def check(right: object, what: str) -> None:
    """Prints a finding. The scenario goes on, and `verdict` fails it."""
    # One write, so that the lines of threads don't mix.
    print(f"{'ok   ' if right else 'WRONG'} {what}\n", end="", flush=True)
    if not right:
        WRONG.append(what)


def verdict() -> int:
    """The script's exit status."""
    print(f"{len(WRONG)} wrong" if WRONG else "all as it should be")
    return 1 if WRONG else 0


def expect(holds: object, saw: str) -> None:
    if not holds:
        raise AssertionError(saw)


def eventually(what: str, fault: Callable[[], object], seconds: float | None = None, pause: float = 0.5) -> None:
    """Waits until `fault` finds nothing, or fails with its last finding."""
    end = time.monotonic() + (seconds or TIMEOUT_SECONDS)
    while found := fault():
        expect(time.monotonic() < end, f"{what}: {found}")
        time.sleep(pause)


def until(look: Callable[[], T], seconds: float = 20) -> T:
    """The first true answer, or the last one when time is up."""
    end = time.monotonic() + seconds
    while not (found := look()) and time.monotonic() < end:
        time.sleep(0.1)
    return found

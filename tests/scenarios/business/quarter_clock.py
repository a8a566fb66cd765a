"""A clock that a script sets, for quarter.py."""

import datetime
import time
from pathlib import Path

from tests.support.checks import expect

REAL_TIME_NS = time.time_ns


class Clock:
    """The services read their offset from a file, by Debian's libfaketime. This process and its doubles get it by `time.time`.

    Monotonic clocks stay untouched, so a jump ends no timeout and no election.
    """

    def __init__(self, file: Path) -> None:
        library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
        expect(library, "libfaketime is not installed")
        self.file, self.offset = file, 0
        self.environment = {"LD_PRELOAD": str(library), "FAKETIME_TIMESTAMP_FILE": str(file), "FAKETIME_NO_CACHE": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        time.time_ns = lambda: REAL_TIME_NS() + self.offset * 10**9
        time.time = lambda: time.time_ns() / 10**9

    def move_to(self, day: datetime.date, utc_hour: int) -> None:
        self.offset = int(datetime.datetime.combine(day, datetime.time(utc_hour), datetime.UTC).timestamp()) - REAL_TIME_NS() // 10**9
        # A reader must never see half a file.
        draft = self.file.with_suffix(".new")
        draft.write_text(f"{self.offset:+}\n")
        draft.replace(self.file)

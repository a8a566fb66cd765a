"""Measures the processor time and memory of a running business: the launcher and every process that it started.

    stockmesh up --sample &                  # wait until it is open, and then a minute more
    python3 -m tests.benchmarks.idle $! --seconds 60

Memory is the proportional set size (PSS), which counts a page that processes share only once. Linux only.
"""

import argparse
import os
import sys
import time
from pathlib import Path


def stat(pid: int) -> list[str]:
    """The fields of /proc/PID/stat from the state on."""
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


def children(parent: int) -> list[int]:
    found = []
    for pid in sorted(int(entry.name) for entry in Path("/proc").glob("[0-9]*")):
        try:
            if int(stat(pid)[1]) == parent:
                found.append(pid)
        except OSError:
            continue  # It has ended meanwhile.
    return found


def processor_seconds(pid: int) -> float:
    user, system = stat(pid)[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def pss_mib(pid: int) -> float:
    lines = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("Pss:")) / 1024


def name(pid: int) -> str:
    """A service is named after its settings file."""
    words = Path(f"/proc/{pid}/cmdline").read_text().split("\0")
    return next((Path(word).stem for word in words if word.endswith(".toml")), "launcher")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pid", type=int, help="process id of `stockmesh up`")
    parser.add_argument("--seconds", type=float, default=60)
    args = parser.parse_args()
    try:
        before = {pid: processor_seconds(pid) for pid in [args.pid, *children(args.pid)]}
        time.sleep(args.seconds)
        rows = [(name(pid), 100 * (processor_seconds(pid) - used) / args.seconds, pss_mib(pid)) for pid, used in before.items()]
    except OSError as error:
        sys.exit(f"a process has ended, or is another user's: {error}")
    rows.append(("total", sum(row[1] for row in rows), sum(row[2] for row in rows)))
    print(f"{'process':<24}{'% of a core':>12}{'PSS, MiB':>10}")
    for process, percent, mib in rows:
        print(f"{process:<24}{percent:>12.2f}{mib:>10.1f}")


if __name__ == "__main__":
    main()

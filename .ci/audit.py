#!/usr/bin/env python3
"""Audits the crates in Cargo.lock, without a network once cargo has them.

    .ci/audit.py licences             each crate can be used under licences that Apache-2.0 code may be shipped with
    .ci/audit.py advisories FOLDER    no crate has an advisory in FOLDER, a copy of https://github.com/rustsec/advisory-db

Needs Python 3.11. `python3 -m doctest .ci/audit.py` tests this file.
"""

import json
import re
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

ALLOWED = {
    "0BSD", "Apache-2.0", "Apache-2.0 WITH LLVM-exception", "BSD-2-Clause", "BSD-3-Clause", "CC0-1.0", "CDLA-Permissive-2.0",
    "ISC", "MIT", "MIT-0", "Unicode-3.0", "Unicode-DFS-2016", "Unlicense", "Zlib",
}  # fmt: skip
# Advisories that we ship with, and why.
ACCEPTED: dict[str, str] = tomllib.loads(Path(__file__).with_name("accepted-advisories.toml").read_text())

Crate = dict[str, Any]
# Numbers, whether it is a release, and the parts of a pre-release.
Version = tuple[list[int], bool, list[tuple[bool, int, str]]]


def is_allowed(expression: str) -> bool:
    """Whether an SPDX expression can be met with allowed licences. Old crates write `/` for OR.

    >>> [is_allowed(text) for text in ("MIT/GPL-3.0", "MIT OR GPL-3.0 AND ISC", "(MIT OR GPL-3.0) AND ISC")]
    [True, True, True]
    >>> [is_allowed(text) for text in ("", "MIT AND GPL-3.0", "(MIT OR ISC) AND GPL-3.0", "MIT WITH Unknown-exception", "(MIT")]
    [False, False, False, False, False]
    """
    while inner := re.search(r"\(([^()]*)\)", expression):
        expression = expression.replace(inner[0], "MIT" if is_allowed(inner[1]) else "refused")
    choices = re.split(r" OR |/", expression)
    return any(all(name.strip() in ALLOWED for name in choice.split(" AND ")) for choice in choices)


def parse_version(text: str) -> Version:
    """Sorts by the rules of semantic versioning. Missing numbers are zero."""
    numbers, _, pre_release = text.partition("+")[0].partition("-")
    parts = [(False, int(part), "") if part.isdigit() else (True, 0, part) for part in pre_release.split(".")]
    return [*map(int, numbers.split(".")), 0, 0][:3], not pre_release, parts


def matches(version: str, requirement: str) -> bool:
    """Whether a version meets a requirement in cargo's notation.

    >>> [matches("1.2.3", text) for text in (">= 1.2", "^1.1.0", "1.2.3", "~1.2.1", "=1.2", "<= 1.2", ">1.2.3-rc.1, < 1.10.0")]
    [True, True, True, True, True, True, True]
    >>> [matches("0.3.1", text) for text in ("^0.2.0", "0.3.2", "> 0.3", ">= 0.2, < 0.3.1", "=0.3.0")]
    [False, False, False, False, False]
    >>> matches("1.0.0-rc.9", ">= 1.0.0-rc.10"), matches("1.0.0-rc.9", ">= 1.0.0")
    (False, False)
    """
    have = parse_version(version)
    for comparison in requirement.split(","):
        text = comparison.strip().lstrip("<>=^~ ")
        operator = comparison.strip().removesuffix(text).strip() or "^"
        bound = parse_version(text)
        given = len(text.partition("-")[0].split("."))
        is_equal = have == bound or (given < 3 and have[0][:given] == bound[0][:given])
        is_above = have > bound and not is_equal
        if operator in ("^", "~"):
            significant = next((at + 1 for at, number in enumerate(bound[0]) if number), 3)
            fixed = min(given, significant if operator == "^" else 2)
            is_met = have >= bound and have[0][:fixed] == bound[0][:fixed]
        else:
            is_met = ("=" if is_equal else ">" if is_above else "<") in operator
        if not is_met:
            return False
    return True


def check_licences(crates: list[Crate]) -> list[str]:
    return [
        f"{crate['name']} {crate['version']}: licence {crate['license'] or 'not stated'}"
        for crate in crates
        if not is_allowed(crate["license"] or "")
    ]


def check_advisories(crates: list[Crate], database: Path) -> list[str]:
    """Returns the advisories that are not accepted. Notices of unmaintained crates are only printed."""
    if not any(database.glob("crates/*/RUSTSEC-*.md")):
        return [f"{database} is no copy of RustSec's database: it has no crates/*/RUSTSEC-*.md"]
    findings = []
    for crate in crates:
        for path in sorted((database / "crates" / crate["name"]).glob("RUSTSEC-*.md")):
            header, _, text = path.read_text(encoding="utf-8").strip().removeprefix("```toml").partition("\n```")
            record = tomllib.loads(header)
            advisory, versions = record["advisory"], record["versions"]
            safe = versions.get("patched", []) + versions.get("unaffected", [])
            if "withdrawn" in advisory or any(matches(crate["version"], requirement) for requirement in safe):
                continue
            title = text.strip().partition("\n")[0].lstrip("# ")
            finding = f"{crate['name']} {crate['version']}: {advisory['id']}: {title}"
            if advisory["id"] in ACCEPTED:
                print(f"accepted: {finding}")
            elif advisory.get("informational") in ("unmaintained", "notice"):
                print(f"notice: {finding}")
            else:
                findings.append(finding)
    return findings


def registry_crates() -> list[Crate]:
    command = ["cargo", "metadata", "--locked", "--format-version", "1"]
    metadata = json.loads(subprocess.check_output(command, cwd=Path(__file__).parent.parent))
    return [crate for crate in metadata["packages"] if crate["source"]]


def main() -> int:
    match sys.argv[1:]:
        case ["licences"]:
            findings = check_licences(registry_crates())
        case ["advisories", folder]:
            findings = check_advisories(registry_crates(), Path(folder))
        case _:
            print(__doc__, file=sys.stderr)
            return 2
    print(*findings, f"{sys.argv[1]}: {len(findings)} findings", sep="\n")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())

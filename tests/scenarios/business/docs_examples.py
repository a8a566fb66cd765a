"""Checks the examples in the user docs: README.md, and docs/ without develop/.

    python3 -m tests.scenarios.business.docs_examples --program target/debug/stockmesh [--docs COMMIT]... [--verbose]

`--docs .` is the work tree, and the default. The programs' own parsers read every command, and `serve --check` every block of settings.
Commands and `curl` calls that need only a running business also run against the sample shop. The shop may refuse one for its data, such
as an unknown order, but not for its form. A command that names another host, installs, deletes or reshapes the network is only parsed.
"""

import argparse
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import textwrap
import urllib.error
import urllib.request
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import date
from pathlib import Path
from typing import Any

import tomllib

from tests import ROOT
from tests.support.checks import TIMEOUT_SECONDS, eventually, expect
from tests.support.launcher import Shop
from tests.support.sample_business import sample

BLOCK = re.compile(r"(?ms)^ *```(\w*)\n(.*?)^ *```")
HEREDOC = re.compile(r"(?ms)^cat > (\S+) <<(\w+)\n(.*?)^\2\n")
# Other ways to start a program, and what the shell would fill in.
SPELLINGS = {
    r"cargo run .*-p (\S+) -- ": r"\1 ",
    r"cargo run .* -- ": "stockmesh ",
    r"runuser .* -- |podman run .* stockmesh (?=stockmesh-)": "",
    r'OPTIONS="(.*)"': r"stockmesh up \1",
    r"(?m)^network\(\).*": "",
    r"(?m)^network (.*)": r"stockmesh-coordinator network \1",
    r"stockmesh service ": "stockmesh-",
    r"\$\(date \+%F\)": f"{date.today()}",
    r"\$\(date -u \+%Y-%m\)": f"{date.today():%Y-%m}",
    r"\$\(\(.*\)\)|\$i\b": "1",
    r"\$port\b": "7201",
    r"\$node\b": "store-1",
    r"5f0c\.\.\.": "5f0c" * 16,
    r"/etc/stockmesh/database-ca\.pem": "certs/ca.pem",
    r"/etc/stockmesh/database\.password": "password.txt",
}
# Verbs that only ask the business, or add to its data. Any other is only parsed.
RUNS = {
    "stockmesh-coordinator": "atp call cluster exception item network order transfer",
    "stockmesh-desk": "account alert call customer import move-in order parcel partner payment plan price shop status webhook",
    "stockmesh-finance": "accountant bank call export import journal report status trial-balance",
    "stockmesh-node": "call counter drawer exceptions movements receive return reverse sell ship status stock store tasks transfer work",
}
ONLY_PARSED = re.compile(
    r"://|\w:\d{3,5}\b|\.example|(^|[ =@])(/|\.\.|~)|--(address|at|config|data-dir|close|take|book|approve|help)\b"
    r"|\b(member (?!list)|raise-level|cluster transfer|restore |compact|erase|remove|delete|void|withdraw)"
)
LOOPBACK = re.compile(r" --address 127\.0\.0\.1:\d+")
MALFORMED = re.compile(r"UNKNOWN_(FIELD|METHOD)|WRONG_(TYPE|VERB)|INVALID_JSON|MISSING_FIELD|UNSPECIFIED_ENUM|UNIMPLEMENTED|INTERNAL")
SAMPLE_NAMES = {"MUG-1": "TEE-NAVY-M", "MUG-BLUE": "TEE-NAVY-M", "TEA-1": "TEE-NAVY-L", "store-1": "york", "dc-1": "leeds"}
CERTIFICATES = {"desk": "desk-main", "node": "node-store-1", "coordinator": "coordinator-1", "finance": "finance-main"}
# What a block that adds to a table takes for granted.
SENDER = {"name": "Example Ltd", "lines": ["1 Dock Road"], "city": "Leeds", "postal_code": "LS1 1AA", "country": "GB"}
TABLES: dict[str, Any] = {
    "[shipping": {"shipping": {"carrier": "easypost", "key": "easypost.key", "senders": {"default": SENDER}}},
    "[shops.web.catalog]": {"shops": {"web": {"kind": "medusa", "url": "https://shop.example", "key": "medusa.key"}}},
    "[floor": {"floor": {"listen": "127.0.0.1:7211"}},
}
# Keys of TOML files that are no service's settings: Shopify's app, move-in.toml, imports.toml, network.toml.
OTHER_FILES = re.compile(r"(?m)^(compliance_topics|make_skus|order_prefix|max_shipments) =")
# Examples of earlier docs that fail, and why that is accepted.
ACCEPTED = {"--for a2b3cba": "the way back to 0.1.0 was removed", "week-52/": "it lacked the step that makes the folder"}


@dataclass(frozen=True)
class Example:
    text: str
    is_settings: bool
    page: str = field(compare=False)


def git(*words: str) -> str:
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True, check=True).stdout


def pages(docs: str) -> Iterator[tuple[str, str]]:
    listing = ["ls-files"] if docs == "." else ["ls-tree", "-r", "--name-only", docs]
    for name in git(*listing, "README.md", "docs").splitlines():
        if name.endswith(".md") and not name.startswith("docs/develop/"):
            yield (name, (ROOT / name).read_text()) if docs == "." else (f"{docs}:{name}", git("show", f"{docs}:{name}"))


def commands(script: str) -> Iterator[list[str]]:
    """The simple commands of a script, without their variables and redirections."""
    text = ""
    for line in script.splitlines(keepends=True):
        text += line
        lexer = shlex.shlex(re.sub(r" 2?> *\S+", "", text), posix=True, punctuation_chars=";&|")
        lexer.whitespace_split = True
        try:
            words = list(lexer)
        except ValueError:
            # A quotation goes on in the next line.
            continue
        text, command = "", list[str]()
        for word in [*words, ";"]:
            if word in (";", "&", "&&", "|", "||"):
                yield command
                command = []
            elif command or not re.match(r"[A-Z_]+=|do$|then$", word):
                command.append(word)
    expect(not text, f"a quotation does not end: {text}")


def examples(docs: str) -> Iterator[Example]:
    for page, text in pages(docs):
        for language, indented in BLOCK.findall(text):
            block = textwrap.dedent(indented).replace("\\\n", " ")
            for pattern, spelling in SPELLINGS.items():
                block = re.sub(pattern, spelling, block)
            if language == "toml":
                yield Example(block, True, page)
            elif language == "sh":
                yield from (Example(body, True, page) for name, _, body in HEREDOC.findall(block) if name.endswith(".toml"))
                for words in commands(HEREDOC.sub("", block)):
                    if words and re.fullmatch(r"curl|mkdir|stockmesh(-\w+)?", words[0]):
                        yield Example(shlex.join(words), False, page)


def merged(base: Any, more: Any) -> Any:
    if isinstance(base, dict) and isinstance(more, dict):
        return base | {key: merged(base.get(key), value) for key, value in more.items()}
    if isinstance(base, list) and isinstance(more, list) and len(base) == len(more):
        return [merged(*pair) for pair in zip(base, more, strict=True)]
    return more


def toml(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{json.dumps(key)} = {toml(inner)}" for key, inner in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(toml, value)) + "]"
    return str(value) if isinstance(value, date) else json.dumps(value)


class Checker:
    """Its checks return what became of an example, or raise AssertionError."""

    def __init__(self, shop: Shop, work: Path) -> None:
        self.shop, self.work, self.key = shop, work, ""
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("STOCKMESH_")}
        # No command falls back to its default address, where another business may run.
        processes = {"COORDINATOR": "coordinator-1", "DESK_ADDRESS": "desk", "FINANCE_ADDRESS": "finance", "NODE_ADDRESS": "node-york"}
        for name, process in processes.items():
            self.environment[f"STOCKMESH_{name}"] = "127.0.0.1:" + shop.settings(process)["listen"].rpartition(":")[2]
        shutil.copytree(ROOT / "deploy/move-in", work / "deploy/move-in")
        (work / "password.txt").write_text("a password of the docs\n")
        self.execute("stockmesh-node certs init --out certs --coordinator --finance --desk --node store-1".split()).check_returncode()

    def execute(self, words: list[str], is_operator: bool = False) -> subprocess.CompletedProcess[str]:
        service = words[0].removeprefix("stockmesh-")
        start = [self.shop.program, "service", service] if service in CERTIFICATES else [self.shop.program.with_name(words[0])]
        identity = self.shop.certificate("operator") if is_operator else {}
        return subprocess.run(
            [*map(str, start), *words[1:]],
            cwd=self.work,
            env=self.environment | identity,
            input="a password of the docs\n",
            capture_output=True,
            text=True,
            timeout=TIMEOUT_SECONDS,
            check=False,
        )

    def check(self, example: Example) -> str:
        if example.is_settings:
            return self.settings(example.text)
        text = LOOPBACK.sub("", example.text)
        for name, in_sample in SAMPLE_NAMES.items():
            text = text.replace(name, in_sample)
        words = shlex.split(text)
        if words[0] == "curl":
            return self.curl(words[1:])
        if words[0] == "mkdir":
            if ONLY_PARSED.search(text):
                return "left out"
            (self.work / words[-1]).mkdir(parents=True, exist_ok=True)
            return "ran"
        # The parser reads from left to right, and ends at the first wrong word or at --help.
        parsed = self.execute([*shlex.split(example.text), "--help"])
        expect(parsed.returncode == 0, parsed.stderr)
        return self.run(words) if words[1] in RUNS.get(words[0], "").split() and not ONLY_PARSED.search(text) else "parsed"

    def run(self, words: list[str]) -> str:
        tries: list[subprocess.CompletedProcess[str]] = []

        def is_unanswered() -> object:
            tries.append(self.execute(words, is_operator=True))
            return tries[-1].returncode == 3 and tries[-1].stderr

        eventually("an answer", is_unanswered)
        done = tries[-1]
        if done.returncode == 0:
            return "ran"
        if "No such file" in done.stderr:
            return "parsed"
        expect(done.returncode == 1 and not MALFORMED.search(done.stderr), done.stderr)
        return f"refused: {done.stderr}"

    def curl(self, words: list[str]) -> str:
        options = dict(zip(words, words[1:], strict=False))
        url, body = next(word for word in words if "/v1/" in word), options.get("--json")
        if url.startswith("$NODE/v1/"):
            return self.run(["stockmesh-node", "call", url.removeprefix("$NODE/v1/"), "--json", body or "{}"])
        if not url.startswith("$DESK/") or (body or "").startswith("@"):
            return "left out"
        if not self.key:
            added = self.shop.service("desk", "account", "add", "docs", "--system", "--role", "shop@web", "--output", "json")
            self.key = json.loads(added)["key"]
        url = url.replace("$DESK", f"http://{self.shop.settings('desk')['pages']['listen']}")
        headers = {"Authorization": f"Bearer {self.key}", "Content-Type": "application/json"}
        request = urllib.request.Request(url, body.encode() if body else None, headers, method=options.get("-X"))
        try:
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=TIMEOUT_SECONDS).close()
        except urllib.error.HTTPError as error:
            answer = error.read().decode()
            expect(error.code not in (401, 500, 501) and not MALFORMED.search(answer), answer)
            return f"refused: {answer}"
        return "ran"

    def settings(self, text: str) -> str:
        """Some service must take the block on top of its packaged settings."""
        block = tomllib.loads(text)
        if OTHER_FILES.search(text):
            return "parsed"
        for heading, table in TABLES.items():
            block = merged(table, block) if heading in text else block
        complaints = []
        for service, name in CERTIFICATES.items():
            packaged = tomllib.loads((ROOT / f"deploy/config/{service}.toml").read_text())
            tls = {"ca": "certs/ca.pem", "cert": f"certs/{name}.pem", "key": f"certs/{name}-key.pem"}
            whole = merged(packaged, block) | {"tls": tls}
            (self.work / "example.toml").write_text("".join(f"{key} = {toml(value)}\n" for key, value in whole.items()))
            done = self.execute([f"stockmesh-{service}", "serve", "--check", "--config", "example.toml"])
            if done.returncode == 0:
                return "checked"
            complaints.append(f"{service}: {done.stderr.strip()[-300:]}")
        raise AssertionError("\n".join(complaints))

    def outcome(self, example: Example) -> str:
        try:
            return self.check(example)
        except (AssertionError, tomllib.TOMLDecodeError) as fault:
            reasons = [reason for words, reason in ACCEPTED.items() if words in example.text and ":" in example.page]
            return f"accepted: {reasons[0]}" if reasons else f"FAILED: {fault}"


def require_mistakes_noticed(checker: Checker) -> None:
    programs = ["stockmesh", "stockmesh-sim", *RUNS]
    mistakes = [f"{program} frobnicate" for program in programs] + [
        "stockmesh restore shop.backup --frobnicate",
        "stockmesh up --port many",
        "stockmesh-coordinator cluster member frobnicate 3",
        "stockmesh-coordinator order get",
        "stockmesh-coordinator call OrderService/GetOrder --frobnicate 1",
        "stockmesh-desk call OrderListService/Frobnicate",
        """curl '$DESK/v1/orders' --json '{"frobnicate": 1}'""",
    ]
    for example in [*(Example(text, False, "") for text in mistakes), Example("[api]\nfrobnicate = true", True, "")]:
        expect(checker.outcome(example).startswith("FAILED"), f"this mistake is not noticed: {example.text}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    parser.add_argument("--docs", action="append", metavar="COMMIT")
    parser.add_argument("--verbose", action="store_true", help="print what became of each example")
    arguments = parser.parse_args()
    found = dict.fromkeys(example for docs in arguments.docs or ["."] for example in examples(docs))
    totals = Counter[str]()
    with tempfile.TemporaryDirectory(prefix="stockmesh-docs-") as work:
        os.environ["XDG_STATE_HOME"] = f"{work}/state"
        with sample(arguments.program.resolve(), Path(work) / "shop") as shop:
            checker = Checker(shop, Path(work) / "examples")
            require_mistakes_noticed(checker)
            for example in found:
                kind, _, detail = checker.outcome(example).partition(": ")
                totals[kind] += 1
                if arguments.verbose or kind in ("FAILED", "accepted"):
                    print(f"{kind}: {example.page}: {textwrap.shorten(example.text, 150)}\n    {detail}".rstrip(), flush=True)
    print(f"{len(found)} examples:", ", ".join(f"{count} {kind}" for kind, count in totals.most_common()))
    expect(totals["ran"] and totals["checked"], "the docs' examples were not found")
    sys.exit(1 if totals["FAILED"] else 0)


if __name__ == "__main__":
    main()

"""A business under the launcher: that of `stockmesh up`, or the small shop of `stockmesh-sim up`."""

import json
import os
import re
import shutil
import signal
import subprocess
import tomllib
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Self

from tests.support.checks import TIMEOUT_SECONDS, CheckError, eventually, expect

PASSPHRASE = "a long enough passphrase"
STEP = "Sample, step "
SMALL_STORE = "store-1"


def run(command: list[str], environment: Mapping[str, str], succeeds: bool | None = True, typed: str = "") -> str:
    """`succeeds`: None if either outcome will do."""
    done = subprocess.run(command, env=os.environ | environment, input=typed, capture_output=True, text=True, timeout=900, check=False)
    if succeeds not in (None, done.returncode == 0):
        raise CheckError(f"{' '.join(command)}: exit status {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout if succeeds else done.stdout + done.stderr


@dataclass(eq=False)
class Shop:
    program: Path
    folder: Path
    environment: dict[str, str] = field(default_factory=dict)
    # Words before each command, such as those that enter a network namespace.
    inside: tuple[str, ...] = ()
    # Of backups; None: the program is given none.
    passphrase: str | None = PASSPHRASE
    # A store of the sample, and an item that it sells.
    store: str = "york"
    item: str = "TEE-NAVY-M"
    # A sample's owner, from its first start on.
    name: str = ""
    password: str = ""
    # Variables of a certificate to use instead of the operator's.
    identity: dict[str, str] = field(default_factory=dict)
    launcher: subprocess.Popen[bytes] | None = None
    # The services that `kill` took from the launcher, each with its process since `revive`.
    own: dict[str, subprocess.Popen[bytes] | None] = field(default_factory=dict)

    @classmethod
    def started(cls, program: str | Path, folder: Path, *flags: str, environment: Mapping[str, str] | None = None) -> Self:
        shop = cls(Path(shutil.which(program) or program).absolute(), folder, dict(environment or {}))
        shop.start(*flags)
        return shop

    # The launcher.

    @property
    def log(self) -> Path:
        """What the launcher has printed since its last start."""
        return self.folder.with_suffix(".log")

    def command(self, *words: str) -> list[str]:
        return [*self.inside, str(self.program), *words]

    def launch(self, *words: str) -> subprocess.Popen[bytes]:
        """Begins `up` or `join`, and does not wait."""
        self.log.parent.mkdir(parents=True, exist_ok=True)
        with self.log.open("w") as output:
            command = self.command(*words, "--data", str(self.folder))
            self.launcher = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=os.environ | self.environment)
        return self.launcher

    def start(self, *flags: str) -> str:
        """Returns what the launcher printed until the business was open."""
        launcher = self.launch("up", *flags)

        def is_stalled(steps: int) -> object:
            now = self.log.read_text()
            return launcher.poll() is None and "Ctrl-C" not in now and now.count(STEP) == steps and f"said {now}"

        try:
            # The time limit is for each step of a sample.
            while launcher.poll() is None and "Ctrl-C" not in (said := self.log.read_text()):
                eventually("the start", partial(is_stalled, said.count(STEP)))
        except BaseException:
            self.stop()
            raise
        self.require_running()
        # A scenario may have changed the password since.
        if not self.password and (file := self.folder / "sample.json").exists():
            owner = json.loads(file.read_text())["people"][0]
            self.name, self.password = owner["name"], owner["password"]
        elif (file := self.folder / "sign-in.txt").exists():
            self.name, self.password = "shopkeeper", file.read_text()
            self.store, self.item, self.identity = SMALL_STORE, "TOWEL", self.certificate("simulator")
        return self.log.read_text()

    def require_running(self) -> None:
        expect(self.launcher and self.launcher.poll() is None, f"the launcher ended: {self.log.read_text()}")

    def stop(self, how: int = signal.SIGTERM) -> None:
        """Ends the launcher, and with it all services."""
        taken = set(self.own)
        for process in taken:
            self.kill(process, how)
        if self.launcher:
            self.launcher.send_signal(how)
            self.launcher.wait(TIMEOUT_SECONDS)
        for process in taken:
            self.config(process).rename(self.config(process).with_suffix(".toml"))
        self.own.clear()
        # The small shop's scripts end services only by `kill`, and the launcher would hide a crash from them.
        if self.store == SMALL_STORE:
            crashed = set(re.findall(r"(?m)^(\S+) stopped: ", said := self.log.read_text())) - taken
            expect(not crashed, f"{sorted(crashed)} ended by themselves: {said}")

    @contextmanager
    def up(self, *flags: str) -> Iterator[str]:
        """Runs the business, and yields what it printed until it was open."""
        printed = self.start(*flags)
        try:
            yield printed
            self.require_running()
        finally:
            self.stop()

    def run(self, *words: str, succeeds: bool | None = True) -> str:
        """Another verb of the launcher."""
        passphrase = {} if self.passphrase is None else {"STOCKMESH_PASSPHRASE": self.passphrase}
        return run(self.command(*words, "--data", str(self.folder)), self.environment | passphrase, succeeds)

    # Its processes, by names such as `coordinator-1`, `node-york` and `desk`.

    def services(self) -> dict[str, int]:
        """The id of each process that the launcher runs."""
        found = {}
        for one in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                is_child = self.launcher and f"\nPPid:\t{self.launcher.pid}\n" in (one / "status").read_text()
                if is_child and (config := re.search(r"/config/([\w-]+)\.toml", (one / "cmdline").read_text())):
                    found[config[1]] = int(one.name)
        return found

    def pids(self, kind: str) -> list[int]:
        return [pid for process, pid in self.services().items() if process.startswith(kind)]

    def kill(self, process: str, how: int = signal.SIGKILL) -> None:
        """Ends a service until `revive`. Its settings move to `config`, so that the launcher fails to start it again."""
        if process not in self.own:
            pid, generated = self.services()[process], self.config(process)
            self.own[process] = None
            generated.rename(self.config(process))
            os.kill(pid, how)
            eventually(f"the end of {process}", Path(f"/proc/{pid}").exists, pause=0.02)
        elif child := self.own[process]:
            child.send_signal(how)
            child.wait(TIMEOUT_SECONDS)

    def revive(self, process: str) -> subprocess.Popen[bytes]:
        """Starts a killed service, and does not wait. It ends with the calling thread."""
        command = self.command("service", process.split("-")[0], "serve", "--config", str(self.config(process)))
        with (self.folder / f"logs/{process}.log").open("a") as log:
            environment = os.environ | self.environment | {"RUST_LOG": "info", "NO_COLOR": "1"}
            self.own[process] = child = subprocess.Popen(command, stdout=log, stderr=log, env=environment)
        return child

    def config(self, process: str) -> Path:
        return self.folder / "config" / f"{process}.{'own' if process in self.own else 'toml'}"

    def settings(self, process: str) -> dict[str, Any]:
        return tomllib.loads(self.config(process).read_text())

    def certificate(self, name: str) -> dict[str, str]:
        """The variables with which a command line uses one of the folder's certificates."""
        files = {"CA": "ca", "CERT": name, "KEY": f"{name}-key"}
        return {f"STOCKMESH_TLS_{key}": str(self.folder / f"certificates/{file}.pem") for key, file in files.items()}

    def verb(self, service: str, *words: str) -> str:
        """A verb of a service's command line that needs no connection."""
        return run(self.command("service", service, *words), {})

    def service(self, process: str, *words: str, succeeds: bool | None = True, typed: str = "") -> str:
        """A verb of a service's command line. `node` stands for the store's, and `coordinator` for all replicas."""
        replicas = sorted(file.stem for file in self.folder.glob("config/coordinator-*.toml"))
        processes = {"node": [f"node-{self.store}"], "coordinator": replicas}.get(process, [process])
        address = ",".join(f"127.0.0.1:{self.settings(one)['listen'].rpartition(':')[2]}" for one in processes)
        command = self.command("service", process.split("-")[0], *words, "--address", address)
        return run(command, self.environment | (self.identity or self.certificate("operator")), succeeds, typed)

    # Its pages and its trade.

    @property
    def address(self) -> str:
        """Of the office, with a final slash."""
        return f"http://{self.settings('desk')['pages']['listen']}/"

    @property
    def floor(self) -> tuple[str, int]:
        """Host and port of the store's floor."""
        host, _, port = self.settings(f"node-{self.store}")["floor"]["listen"].rpartition(":")
        return host, int(port)

    @property
    def badges(self) -> dict[str, tuple[str, str]]:
        """Code and PIN of each of a sample's staff, as the launcher printed them."""
        return {name: (code, pin) for name, code, pin in re.findall(r"(\S+) +badge (\S+) +PIN (\S+)", self.log.read_text())}

    def labels(self) -> int:
        """Labels that the small shop has printed."""
        return len(list(self.folder.glob("labels/*.zpl")))

    def sell(self) -> None:
        self.service("node", "sell", "--item", f"{self.item}=1@18.00", "--currency", "GBP", "--tax", "GB:20", "--tax-included")

    def level(self) -> dict[str, Any]:
        levels = json.loads(self.service("node", "stock", "--item", self.item, "--output", "json"))["levels"]
        return dict(next(level for level in levels if level["stock_key"] == self.item))

    def sites_of(self, order_id: str) -> list[str]:
        """The sites from which an order is promised."""
        order = json.loads(self.service("coordinator-1", "order", "get", order_id, "--output", "json"))
        allocations = [allocation for line in order["lines"] for allocation in line["allocations"]]
        return sorted(allocation["node"] for allocation in allocations if allocation["quantity"] > allocation["cancelled"])

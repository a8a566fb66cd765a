"""Runs a command with a temporary PostgreSQL server, whose URL is in STOCKMESH_TEST_DATABASE.

    python3 -m tests.support.postgres cargo test -p 'stockmesh-desk*'

Tests and `stockmesh-sim` then give each desk a database of its own there. Other scripts import `Server` and `temporary`.
The server listens on loopback, and asks for no password.
"""

import os
import pwd
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from tests.support.ports import reserved_port

VARIABLE = "STOCKMESH_TEST_DATABASE"
USER = "desk"
# A desk on a server that archives nothing has an exception.
ARCHIVING = ["archive_mode=on", "archive_command=true", "archive_timeout=3600"]
# For data that need not survive the machine.
THROWAWAY = ("fsync=off", "full_page_writes=off", "max_connections=300", "max_locks_per_transaction=256")


def programs() -> Path:
    installed = sorted(Path("/usr/lib/postgresql").glob("*/bin/initdb"), reverse=True)
    initdb = shutil.which("initdb") or next(iter(installed), None)
    if not initdb:
        sys.exit("PostgreSQL is not installed: its initdb, pg_ctl and psql are needed")
    return Path(initdb).resolve().parent


class Server:
    """A server with `data` and `log` in a folder. Options are settings such as `fsync=off`.

    PostgreSQL refuses to run as root, so root runs it as `nobody`, who must be able to reach the folder.
    """

    def __init__(self, folder: Path, port: int = 0, options: Sequence[str] = ()) -> None:
        self.folder, self.port, self.options = folder, port or reserved_port(), list(options)
        self.data = folder / "data"
        self.owner = pwd.getpwnam("nobody") if os.getuid() == 0 else None
        folder.mkdir(parents=True, exist_ok=True)
        if self.owner:
            os.chown(folder, self.owner.pw_uid, self.owner.pw_gid)

    def run(self, program: str, *arguments: str) -> None:
        """Runs one of PostgreSQL's programs on the data folder."""
        subprocess.run(
            [str(programs() / program), "-D", "data", *arguments],
            cwd=self.folder,
            env={"PATH": os.environ["PATH"], "LC_ALL": "C"},
            user=self.owner.pw_uid if self.owner else None,
            group=self.owner.pw_gid if self.owner else None,
            extra_groups=[] if self.owner else None,
            stdout=subprocess.DEVNULL,
            check=True,
        )

    def init(self) -> None:
        """Creates the data folder if it is missing. Like most servers, it sorts text by language and not by bytes."""
        if not self.data.exists():
            self.run("initdb", "-A", "trust", "-U", USER, "-E", "UTF8", "--locale-provider=icu", "--icu-locale=en", "--no-sync")

    def start(self) -> None:
        settings = [f"port={self.port}", "listen_addresses=127.0.0.1", "unix_socket_directories=", *ARCHIVING, *self.options]
        self.run("pg_ctl", "-w", "-l", "log", "-o", " ".join(f"-c {setting}" for setting in settings), "start")

    def stop(self, mode: str = "fast") -> None:
        self.run("pg_ctl", "-m", mode, "stop")

    @property
    def pid(self) -> int:
        return int((self.data / "postmaster.pid").read_text().split()[0])

    def url(self, database: str = "postgres") -> str:
        return f"postgresql://{USER}@127.0.0.1:{self.port}/{database}"

    def sql(self, script: str, database: str = "postgres") -> str:
        """Runs statements, and returns their rows, one a line."""
        psql = [str(programs() / "psql"), "-XqAt", "-v", "ON_ERROR_STOP=1", self.url(database)]
        return subprocess.run(psql, input=script, text=True, stdout=subprocess.PIPE, check=True).stdout.removesuffix("\n")


@contextmanager
def temporary(options: Sequence[str] = THROWAWAY) -> Iterator[Server]:
    """Runs a new server, and removes it afterwards."""
    with tempfile.TemporaryDirectory() as folder:
        server = Server(Path(folder), options=options)
        server.init()
        server.start()
        try:
            yield server
        finally:
            server.stop("immediate")


def main() -> int:
    if len(sys.argv) < 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    # The server is in a session of its own, and would outlive this script.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    with temporary() as server:
        return subprocess.run(sys.argv[1:], env={**os.environ, VARIABLE: server.url()}, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())

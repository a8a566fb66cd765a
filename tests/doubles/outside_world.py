"""The world around a business, for restore_repeats.py: it keeps what it was sent, and no restore winds it back."""

import email
import email.policy
import json
import re
import subprocess
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from email.message import EmailMessage
from pathlib import Path

from tests.doubles.desk_doubles import HOST, Listener, Provider, fetch
from tests.scenarios.business.first_day import MailHandler
from tests.support.launcher import run
from tests.support.ports import reserved_port
from tests.support.sample_business import eventually, expect

ACCESS_KEY, SECRET_KEY = "backup-key", "the-secret-of-the-key"


def news_of(mail: EmailMessage) -> str:
    """What a mail tells whom. Each replacement of an order's link is news of its own."""
    body = mail.get_body(("plain",))
    links = re.findall(r"/my/[\w-]+", body.get_content()) if body and mail["subject"].startswith("A new link") else []
    return " ".join([f"{mail['to']}: {mail['subject']}", *links])


class World:
    """The bank, the card provider, and the mailboxes of suppliers and customers."""

    def __init__(self, folder: Path) -> None:
        self.provider, self.bank_files = Provider(), list[str]()
        self.names: dict[str, str] = {}
        MailHandler.mails.clear()
        mail_port, key = Listener(0, MailHandler).port, folder / "stripe.key"
        key.write_text("sk_test_double")
        self.settings = (
            f'[payments]\nprovider = "stripe"\nurl = "http://{HOST}:{self.provider.port}"\nkey = "{key}"\n'
            f'[mail]\nserver = "{HOST}"\nport = {mail_port}\ntls = "off"\n'
        )

    def hear(self, name: str, thing: str) -> None:
        """Somebody outside learns that a number or link names this thing."""
        expect(self.names.setdefault(name, thing) == thing, f"{name} names {self.names[name]}, and now {thing}")

    def mails(self) -> list[EmailMessage]:
        return [email.message_from_bytes(mail, policy=email.policy.default) for mail in MailHandler.mails]

    def texts_to(self, address: str) -> list[str]:
        bodies = [mail.get_body(("plain",)) for mail in self.mails() if address in mail["to"]]
        return [body.get_content() for body in bodies if body]

    def paid(self) -> Counter[str]:
        """The bank's payments, by the numbers of their bills."""
        return Counter(number for file in self.bank_files for number in set(re.findall(r"BILL-\d+", file)))

    def refunded(self) -> Counter[str]:
        return Counter(refund["payment_intent"] for refund in self.provider.refunds)

    def repeats(self) -> list[str]:
        """All that came twice under different names. A mail that is repeated with its id is one mail."""
        charges = Counter(json.dumps(intent["metadata"], sort_keys=True) for intent in self.provider.intents.values())
        mails = Counter(news for news, _ in {(news_of(mail), mail["message-id"]) for mail in self.mails()})
        kinds = {"paid": self.paid(), "charged": charges, "refunded": self.refunded(), "mailed": mails}
        return [f"{what} is {verb} {count} times" for verb, counts in kinds.items() for what, count in counts.items() if count > 1]


@dataclass
class Storage:
    url: str
    folder: Path


@contextmanager
def storage(weed: Path, folder: Path) -> Iterator[Storage]:
    """Runs SeaweedFS, with one key and an empty bucket."""
    folder.mkdir()
    credentials = [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}]
    (folder / "s3.json").write_text(json.dumps({"identities": [{"name": "shop", "credentials": credentials, "actions": ["Admin"]}]}))
    names = [f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]
    ports = {name: reserved_port() for name in names}
    flags = [f"-ip={HOST}", f"-ip.bind={HOST}", f"-dir={folder}", "-s3", f"-s3.config={folder}/s3.json", "-s3.port.iceberg=0"]
    flags += ["-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=50", "-volume.minFreeSpace=0", *(f"-{name}={port}" for name, port in ports.items())]
    with (folder / "weed.log").open("w") as log:
        server = subprocess.Popen([weed, "server", *flags], stdout=log, stderr=log, cwd=folder)
    try:
        eventually("the storage", lambda: server.poll() is None and not fetch(ports["s3.port"], "GET", "/")[0])
        expect(server.poll() is None, (folder / "weed.log").read_text())
        master = f"{HOST}:{ports['master.port']}.{ports['master.port.grpc']}"
        run(["sh", "-c", 'echo "s3.bucket.create -name backups" | "$0" shell -master="$1"', str(weed), master], {})
        yield Storage(f"http://{HOST}:{ports['s3.port']}/backups/shop", folder)
    finally:
        server.kill()
        server.wait()

"""Partners are set up in Chromium: a warehouse on a real OpenSSH server ships an order, and a supplier gets a purchase order in a local folder.

    python3 -m tests.scenarios.office.partner_pages --program target/debug/stockmesh [--axe axe.min.js] [--shots DIR]

It needs sshd (Debian: openssh-server), chromium and chromedriver. The exit status is 0 only when every step showed what it should.
"""

import getpass
import os
import re
import signal
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

from tests.scenarios.business import first_day
from tests.support.driver import ended
from tests.scenarios.business.first_day import STORE, WAREHOUSE, Owner
from tests.support.handheld import until
from tests.scenarios.business.new_business import is_listening, play
from tests.support.office_staff import PASSWORD, Session
from tests.support.ports import reserved_port

NAME, SECRET = "Northpoint & Sons", "the partner's password"
CONNECTIONS = "/settings/connections"


class Server:
    """The warehouse's SFTP server, with the folders `from` and `to`."""

    def __init__(self, folder: Path, cleanup: ExitStack) -> None:
        self.folder, self.cleanup, self.port = folder, cleanup, reserved_port()
        for name in ("from", "to"):
            (folder / name).mkdir(parents=True)
        if os.getuid() == 0:
            Path("/run/sshd").mkdir(exist_ok=True)

    def start(self, name: str) -> str:
        """Starts with two new host keys, and returns the fingerprint of the one that clients don't prefer."""
        settings = [f"ListenAddress=127.0.0.1:{self.port}", f"AuthorizedKeysFile={self.folder}/keys", "StrictModes=no", "PidFile=none"]
        settings += ["PasswordAuthentication=no", "KbdInteractiveAuthentication=no", "DisableForwarding=yes", "LogLevel=ERROR"]
        settings += ["Subsystem=sftp internal-sftp", f"ForceCommand=internal-sftp -d {self.folder}"]
        for kind in ("ed25519", "rsa"):
            key = self.folder / f"{name}-{kind}"
            subprocess.run(["ssh-keygen", "-q", "-N", "", "-t", kind, "-f", key], check=True)
            settings.append(f"HostKey={key}")
        self.process = subprocess.Popen(["/usr/sbin/sshd", "-D", "-f", os.devnull, *(f"-o{one}" for one in settings)])
        self.cleanup.callback(ended, self.process, signal.SIGTERM)
        if not until(lambda: is_listening(self.port), 60):
            sys.exit("sshd does not start")
        return subprocess.run(["ssh-keygen", "-lf", key], check=True, capture_output=True, text=True).stdout.split()[1]


def press(office: Owner, button: str, told: str) -> None:
    office.press(button)
    office.told(told)


def add(office: Owner, kind: str) -> None:
    office.open(CONNECTIONS)
    office.press("Add partner")
    office.inspect("with its menu")
    office.press(kind)


def value(office: Owner, css: str) -> str:
    return str(office.browser.run(f"return document.querySelector('{css}').value"))


def warehouse(office: Owner, server: Server) -> None:
    that, fingerprint = office.checks.that, server.start("first")
    add(office, "Warehouse")
    office.inspect("for a warehouse")
    that(STORE not in office.text("[name=site]") and "this machine" not in office.text("[name=access]"), "no store and no local folder is offered")
    office.fill({"name": NAME, "site": WAREHOUSE, "us": "Our Shop", "them": "ZZ:NORTHPOINT", "access": "SFTP with a password"})
    office.fill({"host": "127.0.0.1", "port": str(server.port), "user": getpass.getuser(), "folder": "from", "out": "elsewhere", "password": SECRET})
    press(office, "Save and continue", "is no name in X12")
    office.inspect("refused")
    office.fill({"us": "ZZ:EXAMPLESHOP", "password": SECRET})
    press(office, "Save and continue", "Saved")
    page = office.browser.here()
    office.inspect("at first")
    press(office, "Fetch fingerprint", "Compare its fingerprint")
    office.inspect("with fingerprints")
    that(value(office, "#fingerprint-1") == fingerprint, "the page has the fingerprint that ssh-keygen prints")
    press(office, "Confirm RSA fingerprint", "is confirmed")
    press(office, "Start exchanging files", "with this password")

    office.press("Change settings")
    office.fill({"user": "other"})
    press(office, "Save", "password for this server and user")
    office.fill({"user": getpass.getuser(), "access": "SFTP with a key"})
    press(office, "Save", "Saved")
    (server.folder / "keys").write_text(value(office, "#public-key") + "\n")
    press(office, "Start exchanging files", "no such file or folder")
    office.inspect("with a missing folder")
    office.press("Change settings")
    office.fill({"out": "to"})
    press(office, "Save", "Saved")
    press(office, "Check connection", "The connection works")
    press(office, "Start exchanging files", "now exchanged")
    office.inspect("working", dark=True)
    office.press("Change settings")
    office.fill({"folder": "missing"})
    press(office, "Save", "no such file or folder")

    office.open("/orders")
    office.press("New order")
    office.press("New customer")
    office.fill({"name": "C. Caller", "street": "5 Example Road", "city": "York", "postal_code": "YO1 7HH"})
    office.fill({"find": "mug\n"})
    until(lambda: "£12.00" in office.text(".savebar"), 30)
    office.save()
    office.press("Open order")
    order = office.browser.here()
    office.sees("the order waits for its payment", "Record cash or card")
    office.act("Record cash or card", {"way": "Cash", "site": STORE})
    office.press("Record payment")
    sent = until(lambda: list((server.folder / "to").glob("940*")), 180)
    that(len(sent) == 1, "the warehouse gets the shipping order")
    number = re.findall(r"W05\*N\*([^*~]+)", sent[0].read_text())[0]
    (server.folder / "from/945.edi").write_text(
        "ISA*00*          *00*          *ZZ*NORTHPOINT     *ZZ*EXAMPLESHOP    *260105*1534*U*00401*000000002*0*P*>~"
        f"GS*SW*NORTHPOINT*EXAMPLESHOP*20260105*1534*2*X*004010~ST*945*0001~W06*F*{number}*20260105*S2~W27*U**EXAMPLE POST~LX*1~MAN*CP*XP17~"
        "W12*CC*1*1*0*EA**VN*MUG~SE*7*0001~GE*1*2~IEA*1*000000002~"
    )
    that(bool(until(lambda: list((server.folder / "to").glob("997*")), 180)), "its shipping advice is acknowledged")
    office.browser.go(order)
    office.sees("the order has the parcel", "XP17")

    ended(server.process, signal.SIGTERM)
    fingerprint = server.start("second")
    office.browser.go(page)
    press(office, "Check connection", "Somebody may be posing")
    office.inspect("with another key")
    press(office, "Confirm RSA fingerprint", "is confirmed")
    that(value(office, "#host-key") == fingerprint, "a new key needs a new confirmation")

    add(office, "Warehouse")
    office.fill({"name": "Second", "site": WAREHOUSE, "us": "A", "them": "B", "host": "127.0.0.1", "user": "b", "folder": "a", "out": "b"})
    press(office, "Save and continue", "already runs this site")
    office.browser.go(page)
    office.act("Remove partner", {})
    office.told("is removed")
    that(NAME not in office.text("table"), "a removed partner leaves the list")


def supplier(office: Owner, folder: Path) -> None:
    (folder / "business/settings").mkdir(exist_ok=True)
    (folder / "business/settings/desk.toml").write_text(f'[partner_setup]\nfolder = "{folder}/partners"\n')
    # A change of Set-up makes the launcher read the operator's files.
    office.open("/setup/mail")
    office.fill({"mail.sender": "orders@shop.example"})
    press(office, "Save without", "Saved")
    add(office, "Supplier")
    office.inspect("for a supplier")
    office.fill({"name": "../Fell", "supplier": "Fell Supplies", "access": "Folders on this machine", "folder": str(folder / "typed")})
    press(office, "Save and continue", "Saved")
    page, out = office.browser.here(), folder / "partners/fell/out"
    press(office, "Start exchanging files", "now exchanged")
    office.checks.that(out.is_dir() and not (folder / "typed").exists(), "neither the name nor a typed path chooses the folder")
    office.act("Pause partner", {})
    office.told("is paused")
    office.inspect("paused")
    office.open(CONNECTIONS)
    office.sees("the list shows the pause", "Fell Partner Paused", "tbody tr")
    office.inspect("with a partner")

    office.open("/purchase-orders")
    office.press("New purchase order")
    office.fill({"node": WAREHOUSE})
    office.add_line("mug", "MUG")
    office.fill({"lines[0].quantity": "5"})
    office.press("Submit")
    office.sees("the purchase order is placed", "Received 0 of 5")
    office.press("Send to supplier")
    office.sees("it waits while the partner is paused", "Fell is paused")
    office.open(CONNECTIONS)
    office.press("../Fell")
    press(office, "Resume", "now exchanged")
    office.checks.that(bool(until(lambda: list(out.glob("*.csv")), 180)), "and reaches the folder afterwards")

    office.open("/settings/people/new")
    office.fill({"name": "dana"})
    office.tick("auditor")
    office.save()
    dana, link = Session(office.base), re.findall(r"/set-password\?token=\w+", office.browser.run("return document.body.innerHTML"))[0]
    dana.submit(link, {"password": PASSWORD, "repeated": PASSWORD})
    path = page.removeprefix(office.base)
    answers = [dana.request(CONNECTIONS)[0], dana.request(path)[0], dana.request(path, b"do=remove&revision=4")[0]]
    office.checks.that(answers == [200, 403, 403], f"an auditor sees the list, and can't change a partner: {answers}")


def scenario(office: Owner, folder: Path, cleanup: ExitStack) -> None:
    first_day.items(office, folder)
    warehouse(office, Server(folder / "server", cleanup))
    supplier(office, folder)
    office.open("/settings/audit")
    office.inspect()
    log = office.text().lower()
    actions = ("added", "changed", "fingerprint confirmed", "started", "paused", "removed")
    office.checks.that(all(f"partner {action}" in log for action in actions), "the audit log has each change")
    files = [file for file in (folder / "business").rglob("*") if file.is_file() and "desk" in str(file.relative_to(folder))]
    office.checks.that(not any(SECRET.encode() in file.read_bytes() for file in files), f"none of the desk's {len(files)} files has the password")


if __name__ == "__main__":
    sys.exit(play(__doc__, scenario))

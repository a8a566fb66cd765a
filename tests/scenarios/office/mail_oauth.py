"""Mail by OAuth, set up in Chromium, through a real SMTP server that demands STARTTLS and a token: Dovecot's submission service. A stand-in for
Microsoft and Google issues the tokens, and Dovecot asks it about each.

    python3 -m tests.scenarios.office.mail_oauth --program target/debug/stockmesh [--axe axe.min.js] [--shots DIR]

It needs Dovecot 2.3 (Debian 12: dovecot-submissiond), openssl, chromium and chromedriver. The exit status is 0 only when every step showed what it should.
"""

import getpass
import grp
import json
import os
import secrets
import signal
import socket
import socketserver
import subprocess
import sys
import threading
import urllib.parse
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from tests.scenarios.business import first_day
from tests.support.driver import ended
from tests.scenarios.business.first_day import MailHandler, Owner
from tests.support.handheld import until
from tests.scenarios.business.new_business import is_listening, play
from tests.support.ports import reserved_port

MAILBOX, REFRESH_TOKEN = "orders@shop.example", "1//refresh-token"
SCOPE = "https://outlook.office365.com/.default"


class Issuer(BaseHTTPRequestHandler):
    """The token address of both providers, and the address at which Dovecot checks a token (RFC 7662)."""

    secret = "first~secret"
    expired: set[str] = set()
    valid: set[str] = set()
    issued = 0

    def answer(self, form: dict[str, str]) -> tuple[int, dict[str, Any]]:
        if self.path == "/introspect":
            return 200, {"active": form.get("token") in Issuer.valid, "email": MAILBOX}
        if form.get("client_secret") in Issuer.expired:
            return 401, {"error": "invalid_client", "error_description": "AADSTS7000222: The provided client secret keys are expired."}
        if (form.get("client_id"), form.get("client_secret")) != ("the-app", Issuer.secret):
            return 401, {"error": "invalid_client"}
        is_microsoft = (form.get("grant_type"), form.get("scope")) == ("client_credentials", SCOPE)
        if not is_microsoft and (form.get("grant_type"), form.get("refresh_token")) != ("refresh_token", REFRESH_TOKEN):
            return 400, {"error": "invalid_grant"}
        # Microsoft's tokens are too long for one SMTP command.
        token = secrets.token_hex(900 if is_microsoft else 100)
        Issuer.valid.add(token)
        Issuer.issued += 1
        return 200, {"access_token": token, "token_type": "Bearer", "expires_in": 3599}

    def do_POST(self) -> None:
        status, answer = self.answer(dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["content-length"])).decode())))
        body = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        pass


def serve(server: socketserver.ThreadingTCPServer | ThreadingHTTPServer, cleanup: ExitStack) -> int:
    server.daemon_threads = True
    threading.Thread(target=cleanup.enter_context(server).serve_forever, daemon=True).start()
    cleanup.callback(server.shutdown)
    return int(server.socket.getsockname()[1])


def start_dovecot(folder: Path, issuer: int, relay: int, cleanup: ExitStack) -> int:
    """Returns its port. Its CA is `ca.pem` in the folder."""
    folder.mkdir()
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2"]
    leaf = ["-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"]
    for name, more in (("ca", []), ("server", leaf)):
        subprocess.run([*new, "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.pem", *more], cwd=folder, check=True, capture_output=True)
    own = (getpass.getuser(), getpass.getuser(), grp.getgrgid(os.getgid()).gr_name)
    login, user, group = ("dovenull", "dovecot", "dovecot") if os.getuid() == 0 else own
    port = reserved_port()
    (folder / "oauth2.conf").write_text(f"""
introspection_mode = post
introspection_url = http://127.0.0.1:{issuer}/introspect
active_attribute = active
active_value = true
""")
    (folder / "dovecot.conf").write_text(f"""
base_dir = {folder}/run
state_dir = {folder}/state
log_path = {folder}/log
protocols = submission
listen = 127.0.0.1
hostname = smtp.example
default_login_user = {login}
default_internal_user = {user}
default_internal_group = {group}
first_valid_uid = 1
mail_location = maildir:{folder}/home
ssl = required
ssl_cert = <{folder}/server.pem
ssl_key = <{folder}/server.key
auth_mechanisms = xoauth2
auth_failure_delay = 0
submission_relay_host = 127.0.0.1
submission_relay_port = {relay}
passdb {{
  driver = oauth2
  args = {folder}/oauth2.conf
}}
userdb {{
  driver = static
  args = uid={user} gid={group}
}}
service anvil {{
  chroot =
  unix_listener anvil-auth-penalty {{
    mode = 0
  }}
}}
service submission-login {{
  chroot =
  inet_listener submission {{
    port = {port}
  }}
}}
""")
    (folder / "home").mkdir()
    (folder / "home").chmod(0o777)
    # Its own users must reach their sockets.
    folder.parent.chmod(0o711)
    dovecot = subprocess.Popen(["/usr/sbin/dovecot", "-F", "-c", str(folder / "dovecot.conf")])
    cleanup.callback(ended, dovecot, signal.SIGTERM)
    if not until(lambda: is_listening(port), 60):
        sys.exit("Dovecot does not start")
    return port


def arrived(address: str) -> int:
    return sum(f"{address}>".encode() in mail or f"To: {address}".encode() in mail for mail in MailHandler.mails)


def submit(office: Owner, entries: dict[str, str], button: str, told: str) -> None:
    office.open("/setup/mail")
    if "mail.client_secret" in entries and not office.browser.all(".action[open]"):
        office.press("App for Microsoft 365 or Gmail")
    office.fill(entries)
    office.press(button)
    office.told(told)


def order(office: Owner, name: str) -> None:
    office.open("/orders")
    office.press("New order")
    office.press("New customer")
    office.fill({"name": name.title(), "email": f"{name}@customer.example", "street": "5 Example Road", "city": "York", "postal_code": "YO1 7HH"})
    office.fill({"find": "mug\n"})
    until(lambda: "£12.00" in office.text(".savebar"), 30)
    office.save()


def scenario(office: Owner, folder: Path, cleanup: ExitStack) -> None:
    that = office.checks.that
    issuer = serve(ThreadingHTTPServer(("127.0.0.1", 0), Issuer), cleanup)
    relay = serve(socketserver.ThreadingTCPServer(("127.0.0.1", 0), MailHandler), cleanup)
    port = start_dovecot(folder / "dovecot", issuer, relay, cleanup)
    with socket.create_connection(("127.0.0.1", port)) as plain, plain.makefile("rwb", 0) as lines:
        lines.readline()
        lines.write(f"HELO shop.example\r\nMAIL FROM:<{MAILBOX}>\r\n".encode())
        that([lines.readline()[:3], lines.readline()[:3]] == [b"250", b"530"], "the server takes no mail without a sign-in")
    first_day.items(office, folder)

    # The stand-in must be in force before any token is asked for.
    submit(office, {"mail.sender": MAILBOX}, "Save without", "Saved")
    (folder / "business/settings").mkdir(exist_ok=True)
    (folder / "business/settings/desk.toml").write_text(f'[mail]\ntoken_url = "http://127.0.0.1:{issuer}/token"\nca = "{folder}/dovecot/ca.pem"\n')
    submit(office, {"mail.sender": f"Example Home <{MAILBOX}>"}, "Save without", "Saved")
    if "token_url" not in (folder / "business/config/desk.toml").read_text():
        sys.exit("the desk does not have the stand-in's address")

    server = {"mail.server": "127.0.0.1", "mail.port": str(port), "mail.tls": "STARTTLS", "mail.user": MAILBOX}
    app = server | {"mail.oauth": "Microsoft", "mail.tenant": "shop.example", "mail.client_id": "the-app", "mail.client_secret": Issuer.secret}
    submit(office, app | {"mail.client_secret": "mistyped"}, "Test and save", "client secret is wrong")
    office.inspect("with a wrong secret")
    that(bool(office.browser.all("[name='mail.client_secret'][aria-invalid]")), "the secret's field is marked")
    submit(office, app | {"mail.user": "other@shop.example"}, "Test and save", "even with a new token")
    that(Issuer.issued == 2, f"a refused token is renewed once: {Issuer.issued} tokens")
    submit(office, app | {"recipient": "olive@shop.example"}, "Test and save", "Saved")
    that(arrived("olive@shop.example") == 1, "the test mail arrives, with a token as Microsoft issues it")

    order(office, "ann")
    that(bool(until(lambda: arrived("ann@customer.example"), 120)), "an order's confirmation arrives")
    issued = Issuer.issued
    Issuer.valid.clear()
    order(office, "bob")
    that(bool(until(lambda: arrived("bob@customer.example"), 120)) and Issuer.issued == issued + 1, "a revoked token is replaced, and the mail arrives")

    Issuer.expired.add(Issuer.secret)
    Issuer.valid.clear()
    held = ["cyd", "dee", "eve"]
    for name in held:
        order(office, name)
    office.open("/today")
    office.sees("Today names the expired secret and the remedy", "client secret has expired. Create a new one")
    office.inspect("with an expired secret")
    that(not any(arrived(f"{name}@customer.example") for name in held), "mail is held")
    Issuer.secret = "second~secret"
    submit(office, {"mail.client_secret": Issuer.secret}, "Test and save", "Saved")
    until(lambda: all(arrived(f"{name}@customer.example") for name in held), 120)
    that([arrived(f"{name}@customer.example") for name in ["ann", "bob", *held]] == [1] * 5, "with a new secret, each held mail arrives once")
    office.open("/today")
    office.wait("the case closes by itself", lambda: "client secret has expired" not in office.text())

    google = {"mail.oauth": "Gmail", "mail.client_secret": Issuer.secret, "mail.refresh_token": REFRESH_TOKEN}
    submit(office, google | {"mail.refresh_token": "revoked"}, "Test and save", "Authorise the app again")
    submit(office, google, "Test and save", "Saved")
    order(office, "fay")
    that(bool(until(lambda: arrived("fay@customer.example"), 120)), "mail arrives with a token as Google issues it")

    shown = [log.read_text() for log in (folder / "business/logs").iterdir()] + [(folder / "business/config/desk.toml").read_text()]
    for path in ("/setup/mail", "/settings/audit"):
        office.open(path)
        office.sees(f"{path} has the app", "Client ID|the-app")
        shown.append(office.browser.run("return document.documentElement.outerHTML"))
    that(not any(secret in text for text in shown for secret in ("~secret", REFRESH_TOKEN)), "no page, log or settings file shows a secret")


if __name__ == "__main__":
    sys.exit(play(__doc__, scenario))

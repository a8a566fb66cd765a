"""People of the sample shop who send requests themselves: forms and JSON to the desk, steps to a floor, and gRPC with a certificate."""

import html
import json
import random
import re
import time
import uuid
from dataclasses import replace
from typing import Any
from urllib.parse import urlencode

from tests.support.checks import eventually, expect
from tests.support.launcher import Shop
from tests.support.office_staff import PASSWORD, Session

Json = dict[str, Any]


def request_id() -> str:
    return str(uuid.UUID(int=time.time_ns() // 10**6 << 80 | 7 << 76 | random.getrandbits(12) << 64 | 2 << 62 | random.getrandbits(62)))


def form_values(page: str) -> dict[str, str]:
    """The values that a browser would send with a page's forms, if nobody touched them."""
    main, values = page.partition("<main")[2], {}
    for tag in re.findall(r"<input [^>]*>", main):
        has = dict(re.findall(r'([\w-]+)="([^"]*)"', tag))
        if "name" in has and has.get("type") != "file" and (has.get("type") not in ("checkbox", "radio") or " checked" in tag):
            values[has["name"]] = has.get("value", "")
    for name, options in re.findall(r'(?s)<select [^>]*name="([^"]*)"(.*?)</select>', main):
        values[name] = (re.findall(r'value="([^"]*)" selected', options) or re.findall(r'value="([^"]*)"', options))[0]
    return {name: html.unescape(value) for name, value in values.items()}


def multipart(content: bytes, fields: dict[str, str]) -> tuple[bytes, str]:
    """Body and media type of a form with a file."""
    parts = [f'name="{name}"\r\n\r\n{value}'.encode() for name, value in fields.items()]
    parts.append(b'name="file"; filename="table.csv"\r\n\r\n' + content)
    body = b"".join(b"--limit\r\nContent-Disposition: form-data; " + part + b"\r\n" for part in parts) + b"--limit--\r\n"
    return body, "multipart/form-data; boundary=limit"


class Person(Session):
    """Somebody at the desk."""

    def __init__(self, shop: Shop, name: str) -> None:
        super().__init__(f"http://{shop.settings('desk')['pages']['listen']}")
        self.shop, self.name = shop, name

    @classmethod
    def owner(cls, shop: Shop) -> "Person":
        owner = cls(shop, shop.name)
        owner.submit("/sign-in", {"name": shop.name, "password": shop.password})
        return owner

    def appoint(self, name: str, *roles: str) -> "Person":
        link = self.call("PeopleService/AddAccount", {"name": name, "roles": roles})["password_link"]
        person = Person(self.shop, name)
        person.submit(link, {"password": PASSWORD, "repeated": PASSWORD})
        return person

    def set_approvals(self, **rules: object) -> None:
        """Changes some rules, and waits until the services have restarted with them."""
        business = self.call("SetupService/GetSetup", {})["business"]
        change = {"base_version": business["version"], "approvals": business["approvals"] | rules}
        self.call("SetupService/ChangeSetup", {"change": change})

        def unsettled() -> object:
            try:
                status, answer = self.request("/v1/SetupService/GetSetup", b"{}", "application/json")
            except OSError as error:
                return error
            return answer if status != 200 or json.loads(answer)["business"]["changing"] else ""

        eventually("the new rules", unsettled)

    def do(self, method: str, **fields: object) -> Any:
        """A change, with a new request id."""
        return self.call(method, {"request_id": request_id(), **fields})

    def refusal(self, method: str, request: Json) -> str:
        """The answer to a refused call; empty if the call succeeds."""
        status, answer = self.request(f"/v1/{method}", json.dumps(request).encode(), "application/json")
        expect(status < 500, f"{method} answers {status}: {answer}")
        return "" if status == 200 else answer

    def post(self, path: str, fields: Json) -> tuple[int, str]:
        return self.request(path, urlencode({"request": request_id()} | fields).encode())

    def upload(self, path: str, content: bytes, fields: dict[str, str]) -> tuple[int, str]:
        return self.request(path, *multipart(content, form_values(self.request(path)[1]) | fields))


class Certified:
    """Somebody who calls the services by gRPC, past all pages."""

    def __init__(self, shop: Shop, name: str, *roles: str) -> None:
        folder = shop.folder / "certificates"
        flags = [word for role in roles for word in ("--role", role)]
        shop.verb("node", "certs", "issue", "--dir", str(folder), "--name", f"user-{name}", "--user", name, *flags)
        self.shop = replace(shop, identity=shop.certificate(f"user-{name}"))

    def call(self, process: str, method: str, request: Json) -> Any:
        return json.loads(self.shop.service(process, "call", method, "--json", json.dumps(request), "--output", "json"))

    def attempt(self, process: str, method: str, request: Json) -> Json | None:
        """The answer; None: the call is refused."""
        said = self.shop.service(process, "call", method, "--json", json.dumps(request), "--output", "json", succeeds=None)
        return dict(json.loads(said)) if said.startswith("{") and "error" not in said[:20] else None


class Cashier(Session):
    """Somebody with a badge at the store's floor."""

    def __init__(self, shop: Shop, code: str, pin: str) -> None:
        super().__init__(f"http://{shop.settings(f'node-{shop.store}')['floor']['listen']}")
        badge = urlencode({"node": shop.store, "badge": code, "pin": pin}).encode()
        eventually("the badge", lambda: (answer := self.request("/sign-in", badge))[0] != 200 and answer)

    def step(self, fields: Json) -> tuple[int, str]:
        return self.request("/do", urlencode({"request": request_id(), "then": "/"} | fields).encode())

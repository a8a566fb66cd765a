"""Somebody with a badge and a handheld, who sends the steps that the floor's scripts would."""

import html
import itertools
import json
import re
import time
from collections.abc import Mapping
from urllib.parse import urlencode

from tests.support.callers import Json
from tests.support.office_staff import Session
from tests.support.sample_business import eventually, expect

Fields = Mapping[str, object]


class FloorUser(Session):
    def __init__(self, base: str, site: str, badge: str, pin: str) -> None:
        super().__init__(base)
        self.site, self.badge = site, urlencode({"node": site, "badge": badge, "pin": pin}).encode()
        self.ticket, self.numbers = "", itertools.count(1)

    def sign_in(self) -> None:
        def fault() -> object:
            try:
                self.request("/sign-in", self.badge)
                page = self.request("/more")[1]
            except OSError as error:
                return error
            self.ticket = "".join(re.findall(r'data-ticket="([^"]+)"', page)[:1])
            return not self.ticket and page

        eventually(f"the badge at {self.site}", fault)

    def ask(self, path: str, fields: Fields) -> Json:
        status, answer = self.request(path, urlencode(fields).encode())
        return dict(json.loads(answer)) if answer.startswith("{") else {"said": f"status {status}", "later": status == 503}

    def step(self, fields: Fields, times: int = 1) -> Json:
        """Sends a step, and a new one while the refusal says to try again. `times`: 2 if the first answer is lost."""
        answers: list[Json] = []

        def must_try_again() -> object:
            answers[:] = self.send(fields, times)
            return all(not answer.get("ok") and "try again" in answer.get("said", "") for answer in answers) and answers

        eventually(f"{self.site} keeps refusing {fields}", must_try_again)
        expect(all(answer.get("ok") for answer in answers), f"{self.site} refuses {fields}: {answers}")
        return answers[0]

    def send(self, fields: Fields, times: int) -> list[Json]:
        """Repeats a step while the site asks for that."""
        form = {**fields, "handheld": self.site, "number": next(self.numbers), "made": time.time_ns() // 10**6, "ticket": self.ticket, "waits": "yes"}
        answers: list[Json] = []

        def is_put_off() -> object:
            answers.append(self.ask("/do", form))
            return answers[-1].get("later") and answers.pop()

        for _ in range(times):
            eventually(f"{self.site} takes no step", is_put_off)
        return answers

    def data(self, path: str, name: str) -> Json:
        """The object that a page gives its script; empty if there is none."""
        found = re.findall(rf'<script id="{name}"[^>]*>(.+?)</script>', self.request(path)[1])
        return dict(json.loads(found[0])) if found else {}

    def job(self, path: str) -> Json:
        """Waits until the site has the work."""
        eventually(f"{self.site} has no work at {path}", lambda: not self.data(path, "job").get("lines") and self.request(path)[1].partition("<main")[2])
        return self.data(path, "job")

    def links(self, path: str, start: str) -> list[str]:
        return list(dict.fromkeys(html.unescape(link) for link in re.findall(f'href="({re.escape(start)}[^"]*)"', self.request(path)[1])))

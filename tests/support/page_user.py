"""Somebody who follows the links and sends the forms of the office's pages, as a browser without scripts would."""

import re
import urllib.error
import urllib.request
from collections.abc import Mapping
from dataclasses import dataclass, field
from html.parser import HTMLParser
from urllib.parse import urlencode, urljoin, urlsplit

from tests.support.figures import words
from tests.support.office_staff import Session
from tests.support.sample_business import eventually, expect

# A field's text, the start of a list's option, whether a box is ticked, the values of the ticked boxes of one name, or a file's content.
Entries = Mapping[str, str | int | bool | list[str] | bytes]
EMPTY_TAGS = ("input", "br", "hr", "img", "meta", "link", "col")
NO_ANSWER = "There was no answer in time"


@dataclass
class Element:
    tag: str
    attributes: dict[str, str]
    parent: "Element | None" = field(default=None, repr=False)
    children: list["Element | str"] = field(default_factory=list)

    def __getitem__(self, name: str) -> str:
        return self.attributes.get(name, "")

    def all(self, *tags: str) -> list["Element"]:
        inner = (child for child in self.children if isinstance(child, Element))
        return [found for child in inner for found in ([child] if child.tag in tags else []) + child.all(*tags)]

    def around(self, *tags: str) -> "Element | None":
        return self if self.tag in tags else self.parent and self.parent.around(*tags)

    def text(self) -> str:
        return " ".join(" ".join(child if isinstance(child, str) else child.text() for child in self.children).split())


class Tree(HTMLParser):
    def __init__(self, markup: str) -> None:
        super().__init__()
        self.root = self.open = Element("", {})
        self.feed(markup)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        element = Element(tag, {name: value or "" for name, value in attrs}, self.open)
        self.open.children.append(element)
        if tag not in EMPTY_TAGS:
            self.open = element

    def handle_endtag(self, tag: str) -> None:
        if (closed := self.open.around(tag)) and closed.parent:
            self.open = closed.parent

    def handle_data(self, data: str) -> None:
        self.open.children.append(data)


def filled(controls: list[Element], entries: Entries) -> list[tuple[str, str | bytes]]:
    """The values that a form sends. An entry needs a field that a person can change."""
    values: list[tuple[str, str | bytes]] = []
    for control in controls:
        name, entry = control["name"], entries.get(control["name"])
        if control["type"] in ("checkbox", "radio"):
            chosen = entry if isinstance(entry, list) else [entry]
            if "checked" in control.attributes if entry is None else entry is True or control["value"] in chosen:
                values.append((name, control["value"] or "on"))
        elif control.tag == "select":
            options = control.all("option")
            if entry is None:
                options = [one for one in options if "selected" in one.attributes] or options
            else:
                options = [one for one in options if entry in (one["value"], one.text())] or [one for one in options if one.text().startswith(str(entry))]
            expect(options, f"{name} offers no {entry!r}: {control.text()[:300]}")
            values.append((name, options[0]["value"]))
        elif entry is None or control["type"] == "hidden":
            values.append((name, control.text() if control.tag == "textarea" else control["value"]))
        else:
            values.append((name, entry if isinstance(entry, bytes) else str(entry)))
    unknown = entries.keys() - {control["name"] for control in controls if control["type"] != "hidden"}
    expect(not unknown, f"the form has no field {sorted(unknown)}, but {sorted({control['name'] for control in controls})}")
    return values


def multipart(values: list[tuple[str, str | bytes]], file_name: str) -> bytes:
    parts = (
        f'name="{name}"; filename="{file_name}"\r\n\r\n'.encode() + value if isinstance(value, bytes) else f'name="{name}"\r\n\r\n{value}'.encode()
        for name, value in values
    )
    return b"".join(b"--limit\r\nContent-Disposition: form-data; " + part + b"\r\n" for part in parts) + b"--limit--\r\n"


class PageUser(Session):
    def __init__(self, base: str) -> None:
        super().__init__(base)
        self.here, self.markup, self.main = "/", "", Element("", {})
        # The content of the last answer that was no page.
        self.file = b""
        # The name under which files are uploaded.
        self.file_name = "table.csv"

    def load(self, address: str, body: bytes | None = None, media_type: str = "application/x-www-form-urlencoded") -> None:
        request = urllib.request.Request(urljoin(self.base + self.here, address), body, {"origin": self.base, "content-type": media_type})
        try:
            answer = self.opener.open(request, timeout=120)
        except urllib.error.HTTPError as error:
            answer = error
        with answer:
            if answer.headers.get_content_type() != "text/html":
                self.file = answer.read()
                expect(answer.status == 200, f"{address} answers {answer.status}: {self.file[:500]!r}")
                return
            self.here, self.markup = urlsplit(answer.url)._replace(scheme="", netloc="").geturl(), answer.read().decode()
        self.main = Tree("<main" + self.markup.partition("<main")[2]).root

    def open(self, address: str) -> str:
        """Reloads a page that a busy service left without an answer."""

        def is_unanswered() -> bool:
            self.load(address)
            return NO_ANSWER in self.markup

        eventually(f"{address} gets no answer in time", is_unanswered)
        return self.text()

    def text(self) -> str:
        """The visible texts, with a bar around each."""
        return words("<main" + self.markup.partition("<main")[2])

    def refusal(self) -> str:
        return " ".join(notice.text() for notice in self.main.all("div") if notice["class"].startswith("notice stop"))

    def controls(self, label: str, near: str = "") -> list[Element]:
        """The links and buttons that say this, or else begin so; with `near`, in a table's row or a folded action that has those words."""
        found = [one for one in self.main.all("a", "button") if near in (one.around("tr", "details", "li") or self.main).text()]
        named = [(one.text() or one["aria-label"], one) for one in found]
        return [one for name, one in named if name == label] or [one for name, one in named if name.startswith(label)]

    def press(self, label: str, entries: Entries | None = None, near: str = "", times: int = 1, may_fail: bool = False) -> str:
        """`times`: 2 is a double tap. A refusal stops the script, unless `may_fail`."""
        found = [one for one in self.controls(label, near) if one.tag == "button" or not entries]
        expect(found, f"{self.here} has nothing to press that says {label!r} near {near!r}: {self.text()[:3000]}")
        control, start = found[0], self.here
        if control.tag == "a":
            return self.open(control["href"])
        form = control.around("form") or next(one for one in self.main.all("form") if one["id"] == control["form"])
        inputs = ("input", "select", "textarea")
        fields = form.all(*inputs) + [one for one in self.main.all(*inputs) if one["form"] and one["form"] == form["id"]]
        values = filled([one for one in fields if one["name"] and "disabled" not in one.attributes], entries or {})
        values += [(control["name"], control["value"])] if control["name"] else []
        action = urljoin(start, control["formaction"] or form["action"])
        for _ in range(times):
            if form["method"] != "post":
                self.load(f"{action.partition('?')[0]}?{urlencode(values)}")
            elif form["enctype"] == "multipart/form-data":
                self.load(action, multipart(values, self.file_name), "multipart/form-data; boundary=limit")
            else:
                self.load(action, urlencode(values).encode())
        if waiting := [link["href"] for link in self.main.all("a") if link["id"] == "next"]:
            self.wait_for(r"^(?!\|Applying your change)", waiting[0])
        expect(may_fail or not self.refusal(), f"{label} on {start} is refused: {self.refusal()}")
        return self.text()

    def send(self, address: str, label: str, entries: Entries | None = None, times: int = 1) -> str:
        self.open(address)
        return self.press(label, entries, times=times)

    def wait_for(self, pattern: str, address: str = "") -> re.Match[str]:
        """Reloads a page until its text matches: sites and services answer in their own time."""
        address, found = address or self.here, list[re.Match[str]]()

        def fault() -> object:
            try:
                match = re.search(pattern, self.open(address))
            except OSError as error:
                return error
            found.extend([match] if match else [])
            return not match and self.text()[:3000]

        eventually(f"{address} does not say {pattern!r}", fault)
        return found[0]

"""Finds machine text in what people read: hashes, UUIDs, reason codes, account paths, addresses of services and command lines."""

import email
import email.policy
import html
import re
from collections import Counter, deque
from collections.abc import Iterable, Iterator
from urllib.parse import parse_qsl, urlsplit

from tests.support.office_staff import Session

MACHINE_TEXT = {
    "a UUID": r"(?i)\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b",
    "a hash": r"(?i)\b(?![a-z]{2}\d\d)(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{10,}\b|\b[a-z]+-(?=\d*[a-f])[\da-f]{10,}\b",
    "an id": r"\bk\d+-\d+-\d+\b|\b(?:node|user|system|desk|po|transfer|coordinator|finance)/[\w-]|\btill-\d+\.\d|\bCoordinator \d|\bMAIN\b",
    "a reason code": r"\b[A-Z]{2,}(?:_[A-Z]{2,})+\b|\b[a-z]+(?:_[a-z]+)*_(?:id|minor|ms|ppm|code)\b|minor units",
    "an account path": r"\b(?:Assets|Liabilities|Income|Revenue|Expenses|Equity):[A-Z]",
    "an address of a service": r"\b(?:\d{1,3}(?:\.\d{1,3}){3}|localhost):\d+\b(?!/)|[A-Z]\w+Service/[A-Z]",
    "a command line": r"`|\bstockmesh(?:-[a-z]+)? [a-z]| --[a-z]",
}
# The audit log and the operators' pages may name ids.
TECHNICAL = ("/settings/audit", "/settings/machines", "/settings/backups", "/settings/connections", "/v1", "/api")
PAGES_OF_A_KIND = 6


def visible(markup: str) -> str:
    shown = re.sub(r"(?s)<(style|script|datalist|textarea|head)\b.*?</\1>", "", markup)
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", shown)).split())


def machine_text(text: str) -> Iterator[tuple[str, str]]:
    """The first passage of each kind."""
    for kind, pattern in MACHINE_TEXT.items():
        if found := re.search(pattern, text):
            yield kind, text[max(0, found.start() - 60) : found.end() + 40]


def crawl(person: Session) -> Iterator[tuple[str, int, str]]:
    """Every kind of page that links reach, in each of its views, for a few documents each."""
    waiting, seen, kinds = deque(["/overview"]), {"/overview"}, Counter[tuple[str, ...]]()
    while waiting:
        address = waiting.popleft()
        query = dict(parse_qsl(urlsplit(address).query))
        kind = (re.sub(r"/[^/]*\d[^/]*", "/ID", urlsplit(address).path), *(query.get(name, "") for name in ("view", "by", "kind", "do")))
        kinds[kind] += 1
        if kinds[kind] > (1 if any(kind[1:]) else PAGES_OF_A_KIND * (4 if kind[0].startswith(("/today", "/orders/", "/journal/")) else 1)):
            continue
        status, page = person.request(address)
        yield address, status, page
        links = (html.unescape(link).split("#")[0] for link in re.findall(r'<a [^>]*href="(/[^"]*)"', page))
        for link in links:
            if link not in seen and not link.startswith(TECHNICAL) and not re.search(r"[?&](?:export|sort|select)=", link):
                seen.add(link)
                waiting.append(link)


def findings(person: Session, mails: Iterable[bytes] = ()) -> list[str]:
    """Pages that don't open, and machine text on pages and in mails."""
    found, pages = {}, 0
    for address, status, page in crawl(person):
        pages += 1
        broken = [("no page", f"status {status}")] if status != 200 else []
        for kind, passage in [*broken, *machine_text(visible(page))]:
            found[re.sub(r"\d+", "", urlsplit(address).path), kind] = f"{address} has {kind}: {passage}"
    for raw in mails:
        mail = email.message_from_bytes(raw, policy=email.policy.default)
        for part in mail.walk():
            if part.get_content_maintype() == "text":
                text = re.sub(r"https?://\S+", "", f"{mail['subject']} {visible(part.get_content())}")
                found |= {(mail["subject"], kind): f"the mail {mail['subject']} has {kind}: {passage}" for kind, passage in machine_text(text)}
    print(f"{pages} pages read")
    return sorted(found.values())

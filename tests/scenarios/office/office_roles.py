"""What each role is shown and refused, by plain HTTP, and the checks of every kind of page: for office.py."""

import html
import re
import urllib.parse
from collections import deque
from collections.abc import Iterator

from tests.support.office_staff import OWNER, STAFF, Office, Session, kind_of

STOCK = "network stock incoming transfers"
ROUTED_STOCK = STOCK.replace("network", "network routing carriers")
BOOKS = "sales sites reports payables bill-inbox receivables bank journal books vat"
SELLING = "orders returns customers receipts gift-cards"
# Each role's navigation after the overview, with its settings.
NAVIGATION = {
    "owner": f"today {SELLING} {ROUTED_STOCK} counts held-goods items prices promotions items/channels planning purchase-orders suppliers {BOOKS} setup settings/sites settings/people settings/connections messages imports "
    "settings/retention settings/audit settings/machines settings/backups settings/margin",
    "customer-service": f"today {SELLING} {STOCK} items prices promotions settings/connections messages imports",
    "store-manager@store-1": f"today {SELLING} {STOCK} counts held-goods items prices sales sites settings/sites imports",
    "associate@store-1": f"today {SELLING} {STOCK} items prices",
    "loss-prevention": f"today returns receipts {STOCK} counts held-goods items",
    "planner": f"today {ROUTED_STOCK} counts held-goods items prices promotions items/channels planning purchase-orders suppliers sales sites settings/sites imports",
    "buyer": f"today {STOCK} held-goods items prices promotions items/channels planning purchase-orders suppliers sales imports",
    "merchandiser": f"today {STOCK} items prices promotions items/channels planning suppliers sales messages imports",
    "ar-clerk": f"today {BOOKS} imports",
    "ap-clerk": f"today purchase-orders suppliers {BOOKS} settings/connections imports",
    "controller": f"today returns receipts gift-cards {STOCK} counts held-goods items prices promotions items/channels planning purchase-orders suppliers {BOOKS} setup settings/connections imports settings/retention settings/audit settings/margin",
    "tax": f"today {BOOKS}",
    "operator": f"today {ROUTED_STOCK} items items/channels setup settings/sites settings/people settings/connections messages imports settings/retention settings/audit "
    "settings/machines settings/backups",
    "auditor": f"today {SELLING} {STOCK} counts held-goods items prices promotions items/channels planning purchase-orders suppliers {BOOKS} setup settings/sites settings/people settings/connections imports "
    "settings/retention settings/audit settings/machines settings/backups",
}
# Whoever sees stock may open these from the overview or the search, without the customers' names.
WITH_STOCK = ("/orders", "/returns")
INTERNAL = re.compile(
    r"\b(?:nodes?|facts?|(?<!product )feeds?|stock keys?|ranged|promise rights|minor units|command line|grpc)\b"
    r"|\b(?:dc|store)-1\b|\bk\d+-\d+-\d+\b|\bpo/|(?-i:[A-Z]\w+Service/[A-Z])|stockmesh[-.]\w|`| --[a-z]",
    re.IGNORECASE,
)
# Kinds of page that browser.py checks.
CHECKED_ELSEWHERE = {"/today", "/orders/ID", "/prices", "/prices/item", "/messages", "/sites", "/books", "/books/accounts", "/books/entries"}


def paths(role: str) -> list[str]:
    return ["/overview", *(f"/{path}" for path in NAVIGATION[role].split())]


def links(markup: str) -> list[str]:
    return [html.unescape(link).split("#")[0] for link in re.findall(r'<a [^>]*href="(/[^"]*)"', markup)]


def content(page: str) -> str:
    return page.partition("<main")[2]


def can_send(markup: str) -> bool:
    return any("<button" in form for form in re.findall(r'(?s)<form[^>]* method="post".*?</form>', markup))


def crawl(session: Session) -> Iterator[tuple[str, int, str]]:
    """Address, status and page of every link, except those that differ from an earlier one only in a document, filter, period or sort."""
    waiting, seen = deque(["/overview"]), set()
    while waiting:
        address = waiting.popleft()
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(address).query))
        variant = (kind_of(address), *(query.get(name) for name in ("view", "by", "kind", "whose")), "site" in query, "number" in query)
        if variant in seen or "export" in query:
            continue
        seen.add(variant)
        status, page = session.request(address)
        yield address, status, page
        waiting.extend(links(page))


def internal_words(address: str, page: str) -> dict[tuple[str, str], str]:
    """One passage for each kind of page and word."""
    text = html.unescape(re.sub(r"(?:<[^>]*>)+", " ", "<" + content(page)))
    if address.startswith("/settings/sites"):  # the one place that tells the codes, which devices and files need
        text = re.sub(r"\b(?:dc|store)-1\b", "", text)
    return {(kind_of(address), word[0].lower()): text[max(0, word.start() - 40) : word.end() + 30] for word in INTERNAL.finditer(text)}


def report(office: Office, rule: str, findings: list[str]) -> None:
    office.checks.that(not findings, rule + "".join(f"\n        {finding}" for finding in findings))


def roles(office: Office) -> None:
    """Each role sees its own pages, can open all that it is shown, and nothing else."""
    words: dict[tuple[str, str], str] = {}
    for name, role in ({OWNER: "owner"} | STAFF).items():
        session = office.session(name)
        pages = list(crawl(session))
        shown = links(pages[0][2].partition('<nav class="side"')[2].partition("</nav>")[0])
        if "/settings" in shown:
            shown = shown[:-1] + links(content(session.request("/settings")[1]))
        report(office, f"{role} has its navigation", [] if sorted(shown) == sorted(paths(role)) else [" ".join(shown)])
        report(office, f"{role} opens all {len(pages)} kinds of link", [f"{status} {address}" for address, status, _ in pages if status != 200])
        others = {path: session.request(path) for path in paths("owner") if path not in shown}
        for path in WITH_STOCK:
            if path in others and "/stock" in shown:
                status, page = others.pop(path)
                office.checks.that(status == 200 and "J. Example" not in page, f"{role} reads {path} without customers")
        for path in ("/routing", "/carriers"):
            if path in others and "/stock" in shown:
                status, page = others.pop(path)
                office.checks.that(status == 200 and not can_send(content(page)), f"{role} reads {path} without a form")
        report(office, f"{role} is refused the other {len(others)} pages", [f"{status} {path}" for path, (status, _) in others.items() if status != 403])
        if role == "auditor":
            # A test basket changes nothing, and neither does a download, or the look-up that keeps a gift card out of the address.
            harmless = ("/account", "/promotions/test", "/gift-cards", "/books/export")
            forms = [address for address, _, page in pages if can_send(content(page)) and kind_of(address) not in harmless]
            report(office, "the auditor is offered no form but that of their password", forms)
        for address, _, page in [*pages, *((path, *answer) for path, answer in others.items())]:
            words |= internal_words(address, page)
    report(office, "no page has an internal word, a site's code or a command", [f"{kind}: {text!r}" for (kind, _), text in sorted(words.items())])


def pages(office: Office) -> None:
    """Inspects each kind of page that no day has inspected."""
    office.become(OWNER)
    for address, _, page in crawl(office.session(OWNER)):
        if page and kind_of(address) not in office.inspected | CHECKED_ELSEWHERE:
            office.open(address)
            office.inspect()

"""No control of the sample shop has a back door: thresholds, approvals, the second factor, the audit log, and limits of files.

    python3 -m tests.scenarios.office.controls --program target/debug/stockmesh [--axe axe.min.js] [--shots DIR] [SCENE...]
"""

import base64
import hmac
import json
import re
import struct
import sys
import tempfile
import time
import zlib
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from tests.scenarios.business.first_day import Owner
from tests.scenarios.office.thresholds import ENTERED, PAYER, TODAY, Staff, every_way
from tests.support.callers import Certified, Json, Person, form_values, request_id
from tests.support.checks import eventually, verdict
from tests.support.driver import Browser, Checks, Refused, page_options
from tests.support.office_staff import PASSWORD, Stuck
from tests.support.sample_business import sample


def choose(office: Owner, style: str) -> None:
    office.open("/setup/approvals")
    office.tick("approvals.style", style)
    office.fill({f"approvals.{name}": value for name, value in ENTERED.items()})
    office.save()
    office.told("Saved")


def thresholds(office: Owner, staff: Staff) -> None:
    for name, way, attempt, within, beyond in every_way(staff):
        outcomes = attempt(within), attempt(beyond)
        office.checks.that(outcomes == (True, False), f"{name} by {way}: takes effect within the threshold, and not beyond it {outcomes}")
    office.open("/setup/approvals")
    office.sees("the page has the buyer's own limit", "Limit of bea.*£500.00")
    office.inspect(dark=True)
    links = office.browser.run("return [...document.querySelectorAll('main a')].map((it) => it.getAttribute('href'))")
    office.checks.that(all(staff.owner.request(link)[0] == 200 for link in links), f"its links lead somewhere: {links}")


def ways_round(office: Owner, staff: Staff) -> None:
    that, mel, paul, shop = office.checks.that, staff.people["mel"], staff.people["paul"], staff.shop
    that(not staff.purchase("JSON", 5_000, cost_minor=1), "a purchase at a penny counts at its likely price")
    refusal = staff.people["otto"].refusal("PeopleService/AddAccount", {"name": "otto-2", "roles": ["controller"]})
    that("only an owner" in refusal, f"an operator can't make a second person: {refusal}")
    that(bool(staff.people["otto"].refusal("PeopleService/ResetPassword", {"name": "cora"})), "nor take one's place")

    item = next(staff.shirts)
    rule = {"name": "Deep", "kind": "amount", "amount_minor": 1790, "currency_code": "GBP", "targets": {"items": [item]}}
    waiting = mel.do("PromotionService/SavePromotion", start=True, plan={"rule": rule})["promotion"]
    price = {"item": item, "currency_code": "GBP", "taxes_inside": True, "steps": [{"from_quantity": 1, "each_minor": 1795}]}
    mel.do("PriceService/ChangePrices", reason="test", prices=[price])
    decision = {"promotion_id": waiting["promotion_id"], "expected_version": waiting["version"], "approve": True}
    that("margins have changed" in staff.people["cora"].refusal("PromotionService/DecidePromotion", decision), "an approval is of what was seen")
    free = mel.do("PromotionService/SavePromotion", start=True, plan={"rule": {"name": "Post", "kind": "delivery", "percent_ppm": 1_000_000}})
    that(free["promotion"]["state"] == "waiting", "free delivery waits for a controller")

    part = {"date": TODAY, "bank": "Main", "lines": [{"invoice_id": staff.open_bill(60_000), "amount_minor": 30_000}]}
    pia = staff.owner.appoint("pia", "ap-clerk")  # Paul has used up his day.
    states = [pia.do("PayableService/PreparePayment", payment=part | {"payment_id": staff.name("PART")})["payment"]["state"] for _ in range(2)]
    that(states == ["posted", "pending"], f"the parts of a bill add up: {states}")

    run_id = staff.name("RUN")
    run = {"run_id": run_id, "date": TODAY, "bank": "Main", "payer": PAYER, "lines": [{"invoice_id": staff.open_bill(40_000)}]}
    paul.do("PaymentRunService/PreparePaymentRun", run=run)
    staff.owner.do("PaymentRunService/ApprovePaymentRun", run_id=run_id)
    post = json.dumps({"request_id": request_id(), "run_id": run_id})
    refusal = Certified(shop, "colin", "controller").shop.service("finance", "call", "PaymentRunService/PostPaymentRun", "--json", post, succeeds=None)
    that("is posted at the desk" in refusal, f"no certificate posts a run past the desk's checks: {refusal}")

    def number_seen_by(person: Person) -> str:
        details = person.call("PaymentRunService/GetPaymentRun", {"run_id": run_id})["run"]["payments"][0]["payment"]["account"]["details"]
        return str(details["iban"] + details["account_number"])

    that("•" in number_seen_by(staff.people["tara"]) and "•" not in number_seen_by(paul), "only people who pay see a supplier's account")
    change = paul.call("BankAccountService/GetBankAccount", {"supplier_id": "example-energy"})["changes"][0]
    paul.call("BankAccountService/WithdrawBankAccount", {"change_id": change["change_id"], "reason": "fraud"})
    that(bool(paul.refusal("PaymentRunService/PostPaymentRun", {"request_id": request_id(), "run_id": run_id})), "an approved run pays no stopped account")

    draft = {"supplier_id": staff.supplier(), "node": shop.store, "lines": [{"item": shop.item, "quantity": 1, "line_cost_minor": 540}]}
    order_id = staff.people["bea"].do("PurchaseService/SavePurchase", draft=draft, submit=True)["purchase"]["purchase_order_id"]
    line = {"inbound_line": 1, "stock_key": {"item": shop.item}, "quantity": 200, "condition": "sellable"}
    stef, delivery = staff.certified["stef"], {"inbound_id": f"po/{order_id}", "kind": "purchase_order", "lines": [line]}
    eventually("the delivery", lambda: not stef.attempt(staff.node, "NodeService/ReceiveStock", delivery))
    surplus = {"exception_id": staff.exceptions("over_receipt")[-1]["exception_id"], "decision": "accept", "quantity": 199}
    refusal = stef.shop.service(staff.node, "call", "InboundService/ResolveReceiptDifference", "--json", json.dumps(surplus), succeeds=False)
    that("in the office" in refusal, f"a surplus is not accepted at the site: {refusal}")


def adjustments(office: Owner, staff: Staff) -> None:
    that, shop, stef = office.checks.that, staff.shop, staff.people["stef"]
    form = f"/stock/adjust?item={shop.item}&site={shop.store}"

    def settled() -> int:
        eventually("the office's figure", lambda: form_values(stef.request(form)[1])["seen"] != str(shop.level()["on_hand"]))
        return int(shop.level()["on_hand"])

    def adjust(quantity: int, **more: int) -> str:
        return stef.post(form, {"seen": settled(), "quantity": quantity, "reason": "count", "do": "save"} | more)[1]

    before = settled()
    that("Stock falls by 2, worth about £10." in adjust(before - 2), "a small adjustment says its amount")
    eventually("its effect", lambda: shop.level()["on_hand"] != before - 2)
    before = settled()
    for quantity in (before + 11_100, before - 100):
        correction = {"stock_key": {"item": shop.item}, "seen": before, "quantity": quantity, "reason": "count"}
        decision = {"node": shop.store, "decision_id": request_id(), "decision": {"correction": correction}}
        refusal = staff.certified["stef"].shop.service("desk", "call", "DecisionService/Decide", "--json", json.dumps(decision), succeeds=False)
        that("second person" in refusal, f"no call adjusts from {before} to {quantity} alone")
    transfer = ("--from", shop.store, "--to", "bath", "--line", f"{shop.item}=20")
    shop.service("coordinator-1", "transfer", "create", "T-CUT", *transfer)
    shop.service("coordinator-1", "transfer", "release", "T-CUT")
    eventually("the transfer's units", lambda: "Transfers lose their units" not in adjust(15))
    that("Adjustment requested" in adjust(15, confirmed=15), "a large adjustment is confirmed, and waits")
    waiting = stef.call("ApprovalService/ListApprovals", {"kind": "stock_adjustment"})["approvals"][0]
    that("another person" in stef.post(waiting["link"], {"do": "approve"})[1] and settled() == before, "its requester can't approve it")
    office.open(form)
    office.fill({"quantity": "11111"})
    office.save()
    office.sees("the form asks before a large gain", r"Stock rises by 10,\d+, worth about £5\d,\d+.*waits for another manager")
    office.inspect()
    office.open("/today")
    office.follow("/stock/adjustment")
    office.sees("the second person sees the amount and the transfer", r"Stock falls by \d+, worth about £2,\d+.*Orders and transfers hold \d+ of these")
    office.inspect()
    office.press("Approve")
    eventually("the approved adjustment", lambda: shop.level()["on_hand"] != 15)
    eventually("the transfer's case", lambda: "Transfer is short" not in staff.owner.request("/today?whose=all")[1])
    shop.service(staff.node, "receive", "--line", f"{shop.item}=500@2700.00", "--currency", "GBP")


def owner_decides(office: Owner, staff: Staff) -> None:
    that, owner, cora = office.checks.that, staff.owner, staff.people["cora"]
    own = staff.enter_bill("JSON", 90_000)
    that(not staff.as_owner("mel", lambda: staff.price("JSON", 50)), "with two people, an owner's price waits too")
    choose(office, "The owner decides")
    attempts: list[tuple[str, str, Callable[[], bool]]] = [
        ("price", "mel", lambda: staff.price("page", 50)),
        ("discount", "dana", lambda: staff.order_discount("page", 50)),
        ("promotion", "mel", lambda: staff.promotion("JSON", 1790)),
        ("purchase", "bea", lambda: staff.purchase("page", 1_000)),
        ("bill", "paul", lambda: staff.bill("page", 90_000)),
        ("payment", "paul", lambda: staff.payment("JSON", 90_000)),
    ]
    for name, role, attempt in attempts:
        that(staff.as_owner(role, attempt) and not attempt(), f"an owner's {name} takes effect, and that of staff waits")
    release: Json = {"request_id": request_id(), "invoice_id": own, "reason": "test"}
    that("waits for an owner" in cora.refusal("PayableService/ReleaseInvoice", release), "a controller is no owner")
    that(not Certified(staff.shop, "cora", "controller").attempt("finance", "PayableService/ReleaseInvoice", release), "nor by gRPC")
    that(bool(cora.refusal("PromotionService/SetMinimumMargin", {"percent": 1})), "nor changes a threshold")
    that(not owner.refusal("PayableService/ReleaseInvoice", release), "the owner releases it")
    office.open("/settings/audit?q=energy")
    office.sees("the audit log finds finance's documents by their supplier, and says who decided alone", "Bill released.*Energy.*decided alone", "tbody tr")
    office.inspect()
    office.open(f"/settings/audit?q={staff.shop.item[:3]}&action=price.changed")
    office.sees("and an item's old and new price", r"T-shirt.*18\.00.*2\d\.\d\d", "tbody tr")
    owner.request("/suppliers?export=csv")
    office.open("/settings/audit?action=file.exported")
    office.sees("and exports", "suppliers", "tbody tr")


def code(key: str, steps_ahead: int = 0) -> str:
    digest = hmac.digest(base64.b32decode(key.replace(" ", "")), struct.pack(">Q", int(time.time()) // 30 + steps_ahead), "sha1")
    return f"{(struct.unpack_from('>I', digest, digest[-1] & 15)[0] & 0x7FFFFFFF) % 1_000_000:06}"


def second_factor(office: Owner, staff: Staff) -> None:
    that, shop = office.checks.that, staff.shop
    weak = {"old_password": PASSWORD, "password": "Password12345!"}
    that("first passwords" in staff.people["dana"].refusal("PeopleService/ChangeOwnPassword", weak), "a common password is refused")

    def enter(typed: str) -> None:
        office.fill({"code": typed})
        office.browser.click("button.main")

    office.open("/account")
    office.inspect()
    office.fill({"present_password": shop.password})
    office.press("Add second factor")
    office.inspect()
    key = office.text("#key")
    enter(first := code(key))
    recovery = office.text(".codes li").split()
    office.inspect("with recovery codes")
    office.open("/settings/people/second-factor")
    office.tick("role", "ap-clerk")
    office.inspect()
    office.save()
    paul = staff.people["paul"]
    that(bool(paul.refusal("PayableService/ListInvoices", {})), "a clerk without a second factor is signed out")
    that("Scan this" in paul.submit("/sign-in", {"name": "paul", "password": PASSWORD}), "and must add one")
    that(bool(paul.refusal("PayableService/ListInvoices", {})), "before any session")
    for typed, opens in [(first, False), (code(key, 1), True), (recovery[0], True), (recovery[0], False)]:
        office.devtools("Network.clearBrowserCookies", {})
        office.sign_in(shop.name, shop.password)
        enter(typed)
        that(("/sign-in" not in office.browser.here()) == opens, f"a code works once: {'first' if opens else 'second'} use")
    enter(recovery[1])


def backups(office: Owner, staff: Staff) -> None:
    office.open("/overview")
    office.press("Set up off-site backups")
    office.inspect()
    staff.shop.run("backup")
    office.open("/settings/backups")
    office.inspect()
    download = "/settings/backups/download"
    with staff.owner.opener.open(staff.owner.base + download) as answer:
        office.checks.that(answer.read() == max(staff.shop.folder.glob("backups/*.backup")).read_bytes(), "an owner downloads the last backup")
    office.checks.that(staff.people["otto"].request(download)[0] == 403, "an operator can't")


def large_files(office: Owner, staff: Staff) -> None:
    mel = staff.people["mel"]
    for words, content in [
        ("rows", "SKU,Name,Price\n" + "".join(f"S{number},Thing,1\n" for number in range(1_000_000))),
        ("columns", ",".join(f"c{number}" for number in range(100_000)) + "\n1\n"),
        ("KiB", "SKU,Name,Price\nS1," + "x" * 20_000_000 + ",1\n"),
    ]:
        begun, page = time.monotonic(), mel.upload("/imports", content.encode(), {"kind": "auto"})[1]
        for address in re.findall(r"/imports/file\?id=[\w-]+", page)[:1]:
            while "Checking the file" in (page := mel.request(address)[1]):
                time.sleep(0.1)
        said = re.search(rf"\d[\d,]* {words}", page)
        office.checks.that(bool(said), f"a file with too many {words} is refused in {time.monotonic() - begun:.1f} s: {said and said[0]}")
    header = b"IHDR" + struct.pack(">IIBBBBB", 9_000, 9_000, 8, 2, 0, 0, 0)
    chunks = b"".join(struct.pack(">I", len(part) - 4) + part + struct.pack(">I", zlib.crc32(part)) for part in (header, b"IDAT", b"IEND"))
    logo = {"legal_entity": "MAIN", "letterhead": {"name": "Example Shop", "logo": base64.b64encode(b"\x89PNG\r\n\x1a\n" + chunks).decode()}}
    refusal = staff.owner.refusal("PurchaseDocumentService/SetLetterhead", logo)
    office.checks.that("pixels" in refusal, f"pixels are counted before a picture is read: {refusal}")


SCENES: dict[str, Callable[[Owner, Staff], None]] = {
    scene.__name__: scene for scene in (thresholds, ways_round, adjustments, owner_decides, backups, large_files, second_factor)
}


def main() -> int:
    parser = page_options(__doc__, "stockmesh")
    parser.add_argument("scenes", nargs="*", choices=[*SCENES, []], metavar="SCENE", help=f"{', '.join(SCENES)}; default: all")
    arguments = parser.parse_args()
    with ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="stockmesh-controls-", ignore_cleanup_errors=True)))
        browser = Browser(f"{folder}/office")
        cleanup.callback(browser.end)
        checks = Checks(browser, arguments.shots, arguments.axe)
        shop = cleanup.enter_context(sample(Path(arguments.program).resolve(), folder / "shop"))
        staff = Staff(shop, Person.owner(shop))
        office = Owner(staff.owner.base, browser, checks)
        office.sign_in(shop.name, shop.password)
        choose(office, "Two people")
        for name in arguments.scenes or SCENES:
            print(f"-- {name}", flush=True)
            try:
                SCENES[name](office, staff)
            except (AssertionError, RuntimeError, Stuck, Refused) as error:
                checks.that(False, f"{name} stops: {error}\n        {browser.here()}: {office.text()[:1500]}")
    return verdict()


if __name__ == "__main__":
    sys.exit(main())

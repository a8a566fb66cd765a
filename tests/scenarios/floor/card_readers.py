"""Card payments at the sample store's readers. Each scenario has a till of its own, and the node is killed at each of its steps.

    python3 -m tests.scenarios.floor.card_readers --program target/debug/stockmesh [--stripe-key-file FILE] [--no-kills]

A step is a request of the till, or the first call of a kind that reaches the provider. With a secret key of Stripe's test mode, in an account that
takes pounds, the readers are Stripe's simulated ones; they stay in the account. It needs the Python package `stripe`, version 12.
"""

import argparse
import datetime
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from http.client import HTTPException
from pathlib import Path
from urllib.parse import urlencode

from tests.doubles.stripe_terminal import DECLINED_CARD, FEE_MINOR, GOOD_CARD, Answer, Call, Double, Relay, departures, refusal, test_mode
from tests.support.callers import Cashier, Json, Person
from tests.support.checks import eventually, expect
from tests.support.launcher import Shop

PRICE, PIN = 1800, "4827"


def balances(shop: Shop) -> Callable[[str], int]:
    """The debit balance of the accounts whose names begin so."""
    rows = json.loads(shop.service("finance", "call", "LedgerService/GetTrialBalance", "--json", "{}", "--output", "json"))["balances"]
    return lambda name: sum(int(row.get("debit_minor", 0)) - int(row.get("credit_minor", 0)) for row in rows if row["account"].startswith(name))


class Store:
    def __init__(self, shop: Shop, stripe: Relay, is_killing: bool) -> None:
        owner = Person.owner(shop)
        owner.call("PeopleService/AddAccount", {"name": "mo", "roles": [f"store-manager@{shop.store}"], "without_password": True})
        self.cashier = Cashier(shop, owner.call("PeopleService/IssueBadge", {"name": "mo", "pin": PIN})["code"], PIN)
        self.ticket = re.findall(r'data-ticket="([^"]*)"', self.cashier.request("/")[1])[0]
        self.shop, self.stripe, self.is_killing = shop, stripe, is_killing
        self.tills, self.steps, self.kills, self.lock = list[Till](), set[tuple[str, str]](), 0, threading.Lock()
        self.node: subprocess.Popen[bytes] | None = None
        stripe.meddle = self.meddle

    def kill(self, step: tuple[str, str]) -> None:
        """Kills the node at the first time of a step, and starts it again: the launcher would wait longer each time."""
        settings = self.shop.folder / "config" / f"node-{self.shop.store}.toml"
        if not self.is_killing or step in self.steps:
            return
        with self.lock:
            self.steps.add(step)
            for process in Path("/proc").glob("[0-9]*"):
                with suppress(OSError):
                    if bytes(settings) in (process / "cmdline").read_bytes():
                        os.kill(int(process.name), signal.SIGKILL)
                        self.kills += 1
            self.leave_to_launcher()
            with (self.shop.folder.parent / "node.log").open("a") as log:
                self.node = subprocess.Popen([self.shop.program, "service", "node", "serve", "--config", settings], stdout=log, stderr=log)

    def leave_to_launcher(self) -> None:
        if self.node:
            self.node.kill()
            self.node.wait()

    def meddle(self, call: Call, answer: Answer) -> Answer:
        text = f"{call} {answer}"
        for till in self.tills:
            if f"'{till.sale}'" in text or f"'{till.reader}'" in text or any(f"'{name}'" in text for name in till.intents):
                till.intents.update(re.findall(r"pi_\w+", call.path + str(answer[1].get("id"))))
                self.kill((till.sale, call.verb + re.sub(r"/(pi|tmr)_\w+", "/", call.path)))
                return till.fault(call) or answer
        return answer

    def send(self, path: str, fields: Json) -> tuple[int, str]:
        """Repeats a request until the node answers, as a tablet does."""
        answers = []

        def is_silent() -> bool:
            with suppress(OSError, HTTPException):
                answers.append(self.cashier.request(path, urlencode(fields).encode()))
            return not answers or answers[-1][0] == 503

        eventually(path, is_silent)
        return answers[-1]


class Till:
    def __init__(self, store: Store, number: int) -> None:
        self.store, self.stripe, self.name = store, store.stripe, f"till-{number}"
        self.reader, self.sale = self.stripe.add_reader(f"Reader {number}"), f"{self.name}.{time.time_ns():x}"
        self.attempt, self.intents, self.step = f"{self.sale}/0", set[str](), 0
        self.fault: Callable[[Call], Answer | None] = lambda _: None
        for change in ({"does": "add"}, {"does": "reader", "reader": self.reader}):
            status, page = store.send("/tills", change | {"drawer": self.name})
            expect(status == 200, f"{change}: {page}")

    def crash(self) -> None:
        self.step += 1
        self.store.kill((self.sale, str(self.step)))

    def ask(self, **more: str) -> Json:
        return dict(json.loads(self.store.send("/till/card", {"sale": self.sale, "attempt": self.attempt, "amount": 2 * PRICE, **more})[1]))

    def reaches(self, state: str) -> Json:
        """Asks until the payment is in a state."""
        heard = [{"state": ""}]

        def is_elsewhere() -> object:
            # The reader's minute may pass while other tills have the node killed.
            heard.append(self.ask(again="yes" if state == "waiting" else ""))
            return heard[-1].get("state") != state and heard[-1]

        eventually(f"{self.name} is {state}", is_elsewhere)
        self.crash()
        return heard[-1]

    def present(self, card: str = GOOD_CARD) -> None:
        self.reaches("waiting")
        self.stripe.present(self.reader, card)

    def numbered(self, fields: Json) -> Json:
        self.step += 1
        return {"handheld": self.name.replace("-", ""), "number": self.step, "made": time.time_ns() // 10**6, "ticket": self.store.ticket, "waits": "yes"} | fields

    def do(self, fields: Json) -> None:
        """A step, sent again after a crash."""
        step = self.numbered(fields)
        for _ in range(2):
            status, answer = self.store.send("/do", step)
            expect(status == 200, f"{fields}: {answer}")
            self.crash()

    def sell(self) -> None:
        card = self.reaches("approved")["card"]
        expect("****4242" in card and "AID A0" in card, f"the receipt's text of the card is {card!r}")
        self.do({"do": "sell", "sale": self.sale, f"line.{self.store.shop.item}": 2, "anyway": "yes", "pay.0": 2 * PRICE, "kind.0": "card", "attempt.0": self.attempt})

    def release(self) -> None:
        self.do({"do": "release-card", "attempt": self.attempt})

    def calls(self, action: str) -> int:
        return sum(call.path.endswith(f"/{self.reader}/{action}") for call in self.stripe.calls)

    def ends(self, status: str, *refunds: int) -> None:
        """The sale has one payment, in this state."""
        wanted = [(status, 2 * PRICE * (status == "succeeded"), list(refunds))]

        def difference() -> object:
            found = [(one["status"], one["amount_received"], self.stripe.refunds(one)) for one in self.stripe.intents(self.sale)]
            return found != wanted and f"{found}"

        eventually(f"{self.name} ends as {wanted}", difference)
        expect(not self.stripe.is_asking(self.reader), "the reader still asks for a card")


def timeout_but_charged(till: Till) -> None:
    till.reaches("waiting")
    till.fault = lambda _: (504, {})
    till.stripe.present(till.reader)
    till.reaches("checking")
    expect(till.ask(again="yes")["state"] == "checking", "a second tap leaves the outcome open")
    till.fault = lambda _: None
    till.sell()
    till.ends("succeeded")


def lost_answers(till: Till) -> None:
    lost = set[tuple[str, str]]()

    def lose_first(call: Call) -> Answer | None:
        is_first = (call.verb, call.path) not in lost
        lost.add((call.verb, call.path))
        return (502, {}) if is_first else None

    till.fault = lose_first
    till.present()
    till.sell()
    till.ends("succeeded")


def no_card(till: Till) -> None:
    till.reaches("waiting")
    eventually("the reader stops though the tablet is gone", lambda: till.stripe.is_asking(till.reader))
    expect("No card" in till.reaches("declined")["said"], "the till says that no card came")
    till.release()
    till.ends("canceled")


def reader_timeout(till: Till) -> None:
    till.fault = lambda call: refusal("terminal_reader_timeout") if call.path.endswith("/process_payment_intent") else None
    till.present()
    expect(till.calls("process_payment_intent") == 1, "a reader that has started is not started again")
    till.sell()
    till.ends("succeeded")


def decline(till: Till) -> None:
    refused = {"attempt": f"{till.sale}/huge", "amount": "9" * 18}
    eventually("the office's refusal is no outage", lambda: (heard := till.ask(**refused))["state"] != "declined" and heard)
    till.present(DECLINED_CARD)
    expect("declined" in till.reaches("declined")["said"], "the till says why")
    till.present()
    till.sell()
    till.ends("succeeded")


def taken_back(till: Till) -> None:
    till.present()
    till.reaches("approved")
    till.release()
    sale = {"do": "sell", "sale": till.sale, f"line.{till.store.shop.item}": 2, "pay.0": 2 * PRICE, "kind.0": "card", "attempt.0": till.attempt}
    expect("released" in till.store.send("/do", till.numbered(sale))[1], "a released payment pays for nothing")
    till.ends("canceled")


def given_up_in_the_dark(till: Till) -> None:
    """The cashier turns to the standalone terminal, but the card was taken."""
    till.reaches("waiting")
    till.fault = lambda _: (504, {})
    till.stripe.present(till.reader)
    till.reaches("checking")
    till.release()
    till.fault = lambda _: None
    till.ends("canceled")


def returned(till: Till) -> None:
    lost_answers(till)
    for n in range(2):
        till.do({"do": "return", "id": f"{till.sale}-{n}", "of": till.sale, "by_line": "yes", "line.0": 1, "drawer": till.name})
    till.ends("succeeded", PRICE, PRICE)


def voided(till: Till) -> None:
    till.present()
    till.sell()
    till.do({"do": "void", "of": till.sale, "why": "Wrong goods"})
    till.ends("succeeded", 2 * PRICE)


def without_receipt(till: Till) -> None:
    till.present()
    till.sell()
    credit = {"pay.0": 0, "kind.0": "store_credit", "card.0": "6000111122223333"}
    till.do({"do": "return", "id": f"{till.sale}-0", "none": "yes", f"line.{till.store.shop.item}": 1, "drawer": till.name} | credit)
    till.ends("succeeded")


SCENARIOS = [timeout_but_charged, lost_answers, no_card, reader_timeout, decline, taken_back, given_up_in_the_dark, returned, voided, without_receipt]


def judge(store: Store, opening: Callable[[str], int]) -> None:
    """The books have each charge and refund, and the payout clears them."""
    shop, stripe = store.shop, store.stripe
    charged, refunded = [one for one in stripe.intents() if one["amount_received"]], sum(sum(stripe.refunds(one)) for one in stripe.intents())

    def differences(wanted: dict[str, int]) -> object:
        now = balances(shop)
        return (found := {name: now(name) - opening(name) for name in wanted}) != wanted and f"{found} instead of {wanted}"

    owed = {"Assets:PspClearing": 2 * PRICE * len(charged), "Liabilities:RefundsPayable": -refunded, "Assets:CardClearing": 0}
    eventually("the books", lambda: differences(owed))
    (path := shop.folder.parent / "payout.csv").write_text(stripe.payout(str(datetime.date.today()))[0])
    shop.service("finance", "import", str(path), "--entity", "MAIN", "--book")
    eventually("the payout", lambda: differences(dict.fromkeys(owed, 0) | {"Expenses:PaymentFees": FEE_MINOR * len(charged)}))
    eventually("the check", lambda: "agree" not in (said := shop.run("status", "--check", succeeds=None)) and said)
    print(f"{len(charged)} cards charged once, {len(stripe.intents()) - len(charged)} released; the payout clears them")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    parser.add_argument("--stripe-key-file", type=Path)
    parser.add_argument("--no-kills", action="store_true")
    parser.add_argument("--at-once", type=int, default=len(SCENARIOS), help="scenarios that run side by side")
    arguments = parser.parse_args()
    stripe = Relay(test_mode(arguments.stripe_key_file.read_text().strip()) if arguments.stripe_key_file else Double())
    program, folder = arguments.program.resolve(), Path(tempfile.mkdtemp(prefix="stockmesh-readers-")) / "shop"
    print(f"After a failure, logs stay in {folder}", flush=True)
    stripe.connect(folder)
    shop = Shop(program, folder)
    with shop.up("--sample"), ExitStack() as ends:
        store = Store(shop, stripe, not arguments.no_kills)
        ends.callback(store.leave_to_launcher)
        opening = balances(store.shop)
        store.tills = [Till(store, number) for number, _ in enumerate(SCENARIOS, 1)]
        with ThreadPoolExecutor(arguments.at_once) as pool:
            for played in [pool.submit(scenario, till) for scenario, till in zip(SCENARIOS, store.tills, strict=True)]:
                played.result()
        store.is_killing = False
        store.leave_to_launcher()
        print(f"{len(SCENARIOS)} scenarios with {len(store.steps)} steps; {store.kills} processes of the node killed", flush=True)
        judge(store, opening)
    wrong = [Call("POST", "/v1/payment_intents", {"amount": "x", "capture_method": "later"}), Call("POST", "/v1/terminal/readers/x/go", {})]
    expect(len(departures(wrong)) == 4, f"the check of requests finds only {departures(wrong)}")
    expect(not (found := departures(list({repr(call): call for call in stripe.calls + stripe.own_calls}.values()))), f"Stripe would refuse: {found}")
    print(f"{len(stripe.calls)} requests fit Stripe's specification")
    shutil.rmtree(folder.parent)


if __name__ == "__main__":
    main()

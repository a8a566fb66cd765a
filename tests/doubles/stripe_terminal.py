"""Stripe Terminal for card_readers.py and three_tills.py: a double that keeps state, and a relay in front of it or of Stripe's test mode."""

import contextlib
import http.server
import inspect
import json
import re
import sys
import threading
import time
import types
import typing
import urllib.error
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlencode, urlsplit

from tests.doubles.desk_doubles import HOST, Listener

Json = dict[str, Any]
Answer = tuple[int, Json]
GOOD_CARD, DECLINED_CARD = "4242424242424242", "4000000000000002"
FEE_MINOR = 20


@dataclass(frozen=True)
class Call:
    verb: str
    path: str
    fields: dict[str, str]
    key: str = ""


def refusal(code: str, message: str = "Refused.") -> Answer:
    return 400, {"error": {"code": code, "message": message}}


class Double:
    """Only an idempotency key keeps it from making a payment or a refund twice."""

    def __init__(self) -> None:
        self.objects: dict[str, Json] = {}
        self.answers: dict[str, str] = {}
        self.lock = threading.Lock()

    def __call__(self, call: Call) -> Answer:
        with self.lock:
            text = self.answers.get(call.key) or json.dumps(self.answer(call))
            if call.key:
                self.answers[call.key] = text
        status, body = json.loads(text)
        return status, body

    def add(self, prefix: str, fields: dict[str, str], **more: object) -> Answer:
        metadata = {name[9:-1]: value for name, value in fields.items() if name.startswith("metadata[")}
        name = f"{prefix}_{len(self.objects)}"
        return 200, self.objects.setdefault(name, {"id": name, "created": int(time.time()), "metadata": metadata, **more})

    def listed(self, prefix: str) -> list[Json]:
        return [one for name, one in self.objects.items() if name.startswith(prefix)]

    def answer(self, call: Call) -> Answer:
        fields = call.fields
        match call.verb, *call.path.split("/")[2:]:
            case "POST", "terminal", "locations":
                return self.add("tml", fields)
            case "POST", "terminal", "readers":
                return self.add("tmr", fields, label=fields["label"], status="online", action=None)
            case "POST", "payment_intents":
                plain = {name: fields.get(name) for name in ("currency", "description")}
                status = "requires_confirmation" if "payment_method" in fields else "requires_payment_method"
                return self.add("pi", fields, amount=int(fields["amount"]), amount_received=0, status=status, **plain)
            case "POST", "refunds":
                return self.refund(fields)
            case "GET", "terminal", "readers":
                return 200, {"data": self.listed("tmr")}
            case "GET", "payment_intents":
                return 200, {"data": self.listed("pi")}
            case "GET", "refunds":
                return 200, {"data": [one for one in self.listed("re") if one["payment_intent"] == fields["payment_intent"]]}
            case "GET", *_, name if name in self.objects:
                return 200, self.objects[name]
            case "POST", *_, name, action if name in self.objects:
                return self.act(self.objects[name], action, fields)
        return 404, {"error": {"code": "resource_missing", "message": f"No such object: {call.path}"}}

    def refund(self, fields: dict[str, str]) -> Answer:
        intent, amount = self.objects[fields["payment_intent"]], int(fields["amount"])
        earlier = sum(one["amount"] for one in self.listed("re") if one["payment_intent"] == intent["id"])
        if earlier + amount > intent["amount_received"]:
            return refusal("amount_too_large", "The refund is greater than the unrefunded amount.")
        return self.add("re", fields, amount=amount, payment_intent=intent["id"], status="succeeded")

    def act(self, one: Json, action: str, fields: dict[str, str]) -> Answer:
        is_asking = (one.get("action") or {}).get("status") == "in_progress"
        if action == "process_payment_intent" and self.objects[fields["payment_intent"]]["status"] == "requires_payment_method":
            one["action"] = {"type": action, "status": "in_progress", action: {"payment_intent": fields["payment_intent"]}}
        elif action == "cancel_action":
            one["action"] = None
        elif action == "present_payment_method" and is_asking:
            self.present(one["action"], fields["card_present[number]"])
        elif action == "confirm" and one["status"] == "requires_confirmation":
            one["status"] = "requires_capture"
        elif action == "capture" and one["status"] == "requires_capture":
            one.update(status="succeeded", amount_received=int(fields.get("amount_to_capture") or one["amount"]))
        elif action == "cancel" and one["status"] in ("requires_payment_method", "requires_capture"):
            one["status"] = "canceled"
        else:
            return refusal("intent_invalid_state")
        return 200, one

    def present(self, action: Json, number: str) -> None:
        intent = self.objects[action["process_payment_intent"]["payment_intent"]]
        if number == DECLINED_CARD or intent["status"] != "requires_payment_method":
            action.update(status="failed", failure_code="card_declined", failure_message="Your card was declined.")
            return
        receipt = {"application_preferred_name": "Visa Debit", "dedicated_file_name": "A0000000031010"}
        details = {"card_present": {"brand": "visa", "last4": number[-4:], "receipt": receipt}}
        action["status"] = "succeeded"
        intent.update(status="requires_capture", latest_charge={"payment_method_details": details})


def test_mode(key: str) -> Callable[[Call], Answer]:
    """Stripe itself."""
    if not re.match("[sr]k_test_", key):
        raise ValueError("only a key of Stripe's test mode will do")

    def send(call: Call) -> Answer:
        query, is_post = urlencode(call.fields), call.verb == "POST"
        headers = {"authorization": f"Bearer {key}"} | ({"idempotency-key": call.key} if call.key else {})
        request = urllib.request.Request(f"https://api.stripe.com{call.path}{'' if is_post else '?' + query}", query.encode() if is_post else None, headers)
        try:
            with urllib.request.urlopen(request, timeout=60) as answer:
                return answer.status, json.load(answer)
        except urllib.error.HTTPError as error:
            return error.code, json.load(error)

    return send


class Relay:
    """The desk's Stripe. `meddle` gets each call with its answer, and gives the answer that the desk is to hear."""

    def __init__(self, upstream: Callable[[Call], Answer]) -> None:
        self.upstream, self.calls, self.own_calls = upstream, list[Call](), list[Call]()
        self.meddle: Callable[[Call, Answer], Answer] = lambda _, answer: answer
        relay = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                url, body = urlsplit(self.path), self.rfile.read(int(self.headers.get("content-length", 0))).decode()
                call = Call(self.command, url.path, dict(parse_qsl(body or url.query)), self.headers.get("idempotency-key", ""))
                relay.calls.append(call)
                status, answer = relay.meddle(call, upstream(call))
                text = json.dumps(answer)
                with contextlib.suppress(OSError):
                    self.wfile.write(f"HTTP/1.1 {status} -\r\nconnection: close\r\ncontent-length: {len(text)}\r\n\r\n{text}".encode())

            def do_POST(self) -> None:
                self.do_GET()

        self.port = Listener(0, Handler).port

    def connect(self, folder: Path) -> None:
        """Makes this the provider of the business in a folder."""
        (folder / "settings").mkdir(parents=True, exist_ok=True)
        key = folder.parent / "stripe.key"
        key.write_text("sk_test_relay")
        (folder / "settings/desk.toml").write_text(f'[payments]\nprovider = "stripe"\nurl = "http://{HOST}:{self.port}"\nkey = "{key}"\n')

    def ask(self, verb: str, path: str, fields: dict[str, str] | None = None) -> Json:
        self.own_calls.append(call := Call(verb, f"/v1/{path}", fields or {}))
        status, answer = self.upstream(call)
        if status != 200:
            raise AssertionError(f"{call}: {answer}")
        return answer

    def add_reader(self, label: str) -> str:
        address = {"line1": "1 Stonegate", "city": "York", "postal_code": "YO1 8AS", "country": "GB"}
        location = self.ask("POST", "terminal/locations", {"display_name": label} | {f"address[{name}]": value for name, value in address.items()})
        return str(self.ask("POST", "terminal/readers", {"registration_code": "simulated-wpe", "label": label, "location": location["id"]})["id"])

    def is_asking(self, reader: str) -> bool:
        return (self.ask("GET", f"terminal/readers/{reader}")["action"] or {}).get("status") == "in_progress"

    def present(self, reader: str, number: str = GOOD_CARD) -> None:
        self.ask("POST", f"test_helpers/terminal/readers/{reader}/present_payment_method", {"type": "card_present", "card_present[number]": number})

    def intents(self, prefix: str = "") -> list[Json]:
        """The payments that tills have asked for, of the sales whose numbers begin so."""
        sales = {call.fields.get("metadata[order_id]") for call in self.calls if "metadata[site]" in call.fields}
        listed = self.ask("GET", "payment_intents", {"limit": "100"})["data"]
        return [one for one in listed if (sale := one["metadata"].get("order_id", "")) in sales and sale.startswith(prefix)]

    def refunds(self, intent: Json) -> list[int]:
        return sorted(one["amount"] for one in self.ask("GET", "refunds", {"payment_intent": intent["id"]})["data"])

    def payout(self, day: str) -> tuple[str, int]:
        """A payout reconciliation of all payments so far, and its total. Every second row has only the default columns."""
        moved = [(one, minor) for one in self.intents() for minor in (one["amount_received"], *(-back for back in self.refunds(one))) if minor]
        rows = ["balance_transaction_id,currency,gross,fee,net,reporting_category,description,payment_intent_id,automatic_payout_id,automatic_payout_effective_at"]
        for n, (intent, minor) in enumerate(moved):
            fee, kind, text = (FEE_MINOR, "charge", intent["description"]) if minor > 0 else (0, "refund", f"REFUND FOR CHARGE ({intent['description']})")
            amounts = ",".join(f"{one / 100:.2f}" for one in (minor, fee, minor - fee))
            rows.append(f"txn_{n},gbp,{amounts},{kind},{text},{intent['id'] if n % 2 else ''},po_1,{day} 00:00:00")
        return "\n".join(rows) + "\n", sum(minor - FEE_MINOR * (minor > 0) for _, minor in moved)


def fits(names: list[str], value: str, kind: Any, scope: Json) -> bool:
    """Whether a form's field, named by the parts between its brackets, has a place in a type."""
    origin, inner = typing.get_origin(kind), typing.get_args(kind)
    if origin in (typing.Union, types.UnionType):
        return any(fits(names, value, one, scope) for one in inner)
    if origin in (list, dict):
        return bool(names) and (origin is dict or not names[0]) and fits(names[1:], value, inner[-1], scope)
    if hasattr(kind, "__required_keys__"):
        return bool(names) and fits(names[1:], value, typing.get_type_hints(kind, scope).get(names[0]), scope)
    return not names and (kind is str or value in inner or (kind is int and value.isdigit()) or (kind is bool and value in ("true", "false")))


def departures(calls: list[Call]) -> set[str]:
    """Compares calls with the paths and parameters of Stripe's Python library, which Stripe generates from its OpenAPI specification."""
    import stripe  # type: ignore[import-not-found, unused-ignore]  # noqa: PLC0415

    terminal, methods, found = stripe.terminal, [], set()
    for service in (stripe.PaymentIntentService, stripe.RefundService, terminal.ReaderService, terminal.LocationService, stripe.test_helpers.terminal.ReaderService):
        scope = vars(sys.modules[service.__module__])
        for _, method in inspect.getmembers(service, inspect.isfunction):
            if route := re.search(r'self\._request\(\s*"(\w+)",\s*"([^"]+)"', inspect.getsource(method)):
                methods.append((f"{route[1].upper()} {re.sub('{.*?}', '[^/]+', route[2])}", typing.get_type_hints(method, scope)["params"], scope))
    for call in calls:
        name = f"{call.verb} {call.path}"
        kind, scope = next(((kind, scope) for pattern, kind, scope in methods if re.fullmatch(pattern, name)), (None, {}))
        if kind is None:
            found.add(f"{name} is no method")
            continue
        given = {field: re.findall(r"^[^[]+|(?<=\[)[^]]*", field) for field in call.fields}
        found |= {f"{name} has no {field}={call.fields[field]}" for field, names in given.items() if not fits(names, call.fields[field], kind, scope)}
        found |= {f"{name} needs {field}" for field in kind.__required_keys__ - {names[0] for names in given.values()}}
    return found

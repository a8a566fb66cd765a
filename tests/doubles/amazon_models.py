"""Checks requests and answers against a checkout of amzn/selling-partner-api-models, and reads its sample orders. Needs jsonschema."""

import collections
import importlib
import json
import re
from pathlib import Path
from typing import Any

from tests.doubles.amazon_seller import Json, seconds

FILES = ["orders-api-model/orders_2026-01-01", "orders-api-model/ordersV0", "listings-items-api-model/listingsItems_2021-08-01",
         "reports-api-model/reports_2021-06-30", "sellers-api-model/sellers", "fba-inventory-api-model/fbaInventory"]


def tighten(schema: Any) -> None:
    """Forbids unknown fields, and values that a description does not list: the models allow both, so a misspelling would pass."""
    if isinstance(schema, dict):
        if "properties" in schema:
            schema.setdefault("additionalProperties", False)
        if schema.get("type") == "string" and "enum" not in schema and len(halves := re.split(r"\*\*Possible values?\*\*", schema.get("description", ""))) == 2:
            schema["enum"] = re.findall(r"`(\w+)`", halves[1])
        for part in [*schema.get("properties", {}).values(), schema.get("items")]:
            tighten(part)


class Models:
    def __init__(self, folder: Path) -> None:
        self.jsonschema = importlib.import_module("jsonschema")
        self.formats = self.jsonschema.FormatChecker([])
        self.formats.checks("date-time", ValueError)(lambda value: not isinstance(value, str) or seconds(value) >= 0)
        self.checked = collections.Counter[str]()
        self.operations: dict[str, Json] = {}
        # Version 0 repeats names of the new one, which comes last here and wins.
        for name in reversed(FILES):
            model = json.loads((folder / "models" / f"{name}.json").read_text())
            for definition in model["definitions"].values():
                tighten(definition)
            for path, verbs in model["paths"].items():
                for verb in verbs.keys() & {"get", "post", "patch"}:
                    route = f"{verb.upper()} {re.sub('{[^}]*}', '[^/]+', path)}"
                    self.operations[verbs[verb]["operationId"]] = verbs[verb] | {"route": route, "definitions": model["definitions"]}

    def limit(self, operation: str) -> tuple[float, int]:
        rate, burst = re.findall(r"\| *([\d.]+) *\| *(\d+) *\|", self.operations[operation]["description"])[0]
        return float(rate), int(burst)

    def samples(self) -> list[Json]:
        """The orders of Amazon's sandbox, and of the two examples."""
        successes = [self.operations[name]["responses"]["200"] for name in ("searchOrders", "getOrder")]
        answers = [case["response"] for success in successes for case in success["x-amzn-api-sandbox"]["static"]]
        answers += [success["examples"]["application/json"] for success in successes]
        return [order for answer in answers for order in answer.get("orders") or [answer["order"]]]

    def violations(self, name: str, request: str, query: dict[str, str], body: Any, status: int, answer: Any) -> list[str]:
        """Status 0: no answer was sent."""
        operation, self.checked[name] = self.operations[name], self.checked[name] + 1

        def check(what: str, schema: Json, value: Any) -> list[str]:
            validator = self.jsonschema.Draft4Validator(schema | {"definitions": operation["definitions"]}, format_checker=self.formats)
            return [f"{name}, {what} at {error.json_path}: {error.message[:200]}" for error in validator.iter_errors(value)]

        def typed(text: str, kind: str) -> object:
            if kind in ("integer", "boolean") and re.fullmatch(r"\d+|true|false", text):
                return json.loads(text)
            return text.split(",") if kind == "array" else text

        parameters = {one["name"]: one for one in operation.get("parameters", []) if one["in"] == "query"}
        schema = {"properties": {key: {field: value for field, value in one.items() if field != "required"} for key, one in parameters.items()},
                  "required": [key for key, one in parameters.items() if one.get("required")], "additionalProperties": False}
        found = check("query", schema, {key: typed(text, parameters.get(key, {}).get("type", "")) for key, text in query.items()})
        found += [f"{name}: the model has no route {request}"] * (not re.fullmatch(operation["route"], request))
        found += check("body", next((one["schema"] for one in operation.get("parameters", []) if one["in"] == "body"), {"type": "null"}), body)
        if response := operation["responses"].get(str(status)):
            return found + check(f"answer {status}", response.get("schema", {"type": "null"}), answer)
        return found + [f"{name}: the model has no answer {status}"] * bool(status)

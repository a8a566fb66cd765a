"""Validates EPCIS 2.0 documents against GS1's JSON schema, as others' software would.

check_epcis.py SCHEMA DOCUMENT...   SCHEMA is EPCIS-JSON-Schema.json of GS1. Needs the package jsonschema with its formats.

Ends with status 1 when a document is not valid, or the schema lets through what it must refuse.
"""
import collections
import copy
import json
import sys

import jsonschema


def faults(validator, document, most=5):
    found = []
    for error in validator.iter_errors(document):
        deepest = error
        while deepest.context:
            deepest = max(deepest.context, key=lambda inner: len(inner.absolute_path))
        path = "/".join(str(part) for part in deepest.absolute_path)
        found.append(f"{path}: {deepest.message[:300]}")
        if len(found) == most:
            break
    return found


def main(schema_file, *documents):
    with open(schema_file, encoding="utf-8") as file:
        schema = json.load(file)
    validator = jsonschema.Draft7Validator(schema, format_checker=jsonschema.FormatChecker())
    steps, status = collections.Counter(), 0
    for name in documents:
        with open(name, encoding="utf-8") as file:
            document = json.load(file)
        events = document["epcisBody"]["eventList"]
        steps.update((event["type"], event.get("bizStep", "")) for event in events)
        found = faults(validator, document)
        for fault in found:
            print(f"{name}: {fault}", file=sys.stderr)
        print(f"{name}: {len(events)} events, {'valid' if not found else 'NOT VALID'}")
        status = 1 if found else status
        # A validator that accepts anything would prove nothing.
        for field, wrong in (("eventTime", "yesterday"), ("action", "MAYBE"), ("bizStep", "no such step")):
            first = next((event for event in events if field in event), None)
            if first is not None:
                broken = copy.deepcopy({**document, "epcisBody": {"eventList": [first]}})
                broken["epcisBody"]["eventList"][0][field] = wrong
                if not faults(validator, broken, 1):
                    print(f"{name}: {field} {wrong!r} is let through", file=sys.stderr)
                    status = 1
    for (kind, step), count in sorted(steps.items()):
        print(f"  {kind:<22}{step:<18}{count:>8}")
    return status if steps else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

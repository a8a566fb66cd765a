"""Adds a year of a large retailer to the sample shop's books, by SQL: see books_scale.py.

One day is made of copies of the sample shop's sales, in a database in memory. Each day of the year is a copy of it with its own numbers and ids.
"""

import hashlib
import json
import random
import sqlite3
import struct
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from datetime import date, timedelta
from pathlib import Path
from typing import Any

DAYS = 365
STORES = [f"store-{n:02}" for n in range(1, 48)]
ENTITY, CURRENCY, BANK = "MAIN", "GBP", "Assets:Bank:Main"
TRANSIT = "Assets:PaymentsInTransit"
PAYOUT_LINES = 2_000
# The money of the last days is neither paid out nor matched.
OPEN_DAYS = 3
ITEMS = 10_000
# Stands for the day's number in ids, and for its date in documents.
DAY, DATE = "###", "1999-09-09"
COPIED = ["entry", "posting", "order_entry", "tax_line", "sale", "office"]
# The tables of sums and summaries are made anew when finance starts.
DERIVED = ["posting_day", "shipment_day", "tax_sum", "site_day", "return_progress", "sums_end"]

Row = tuple[Any, ...]


def varint(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + varint(value >> 7)


def message(*fields: tuple[int, int | str | bytes]) -> bytes:
    """Encodes Protocol Buffers."""
    encoded = b""
    for number, value in fields:
        if isinstance(value, int):
            encoded += varint(number << 3) + varint(value)
        else:
            data = value.encode() if isinstance(value, str) else value
            encoded += varint(number << 3 | 2) + varint(len(data)) + data
    return encoded


class ModelDay:
    def __init__(self, db: sqlite3.Connection, sales: int) -> None:
        self.db, self.dice = db, random.Random(1)
        self.rows: dict[str, list[Row]] = {table: [] for table in COPIED}
        self.accounts = dict(db.execute("SELECT name, id FROM account").fetchall())
        self.facts: dict[str, list[bytes]] = {site: [] for site in ["warehouse", *STORES]}
        self.card_minor: Counter[str] = Counter()
        self.in_transit: list[tuple[str, int]] = []

        def models(rule: str) -> list[str]:
            return [row[0] for row in db.execute("SELECT DISTINCT order_id FROM journal WHERE rule GLOB ? AND channel <> 'wholesale'", [rule])]

        web, tills = models("shipment.revenue/*"), models("counter.revenue/*")
        for n in range(sales):
            site = self.dice.choice(STORES)
            if n % 5:
                self.copy(self.dice.choice(web), f"W{DAY}-{n:05}", site if n % 3 == 0 else "warehouse")
            else:
                self.copy(self.dice.choice(tills), f"T{DAY}-{n:05}", site)
        self.sold = len(self.rows["entry"])
        self.bank_lines = self.pay_out()
        self.payout_lines = len(self.bank_lines)
        self.bank_lines += self.settle_cards()
        for table, rows in self.rows.items():
            db.execute(f"CREATE TABLE model.{table} AS SELECT * FROM main.{table} WHERE 0")
            db.executemany(f"INSERT INTO model.{table} VALUES ({', '.join('?' * len(rows[0]))})", sorted(rows))

    def account(self, name: str) -> int:
        if name not in self.accounts:
            added = self.db.execute("INSERT INTO account VALUES (NULL, ?, ?, ?, 0, 0) RETURNING id", [ENTITY, name, CURRENCY])
            self.accounts[name] = added.fetchone()[0]
        return int(self.accounts[name])

    def enter(self, rule: str, description: str, postings: list[Row]) -> int:
        """A posting is its account's name and the columns after that."""
        number = len(self.rows["entry"]) + 1
        self.rows["entry"].append((number, ENTITY, CURRENCY, DATE, DATE, rule, 1, 0, 0, description, bytes(32), ""))
        self.rows["posting"] += [(number, line, self.account(name), *rest) for line, (name, *rest) in enumerate(postings)]
        self.rows["order_entry"] += {(posting[5], number) for posting in postings if posting[5]}
        return number

    def copy(self, model: str, order: str, site: str) -> None:
        db, item, abroad = self.db, f"SKU-{self.dice.randrange(ITEMS):05}", self.dice.random() < 0.3
        entries = "SELECT number, rule, description FROM order_entry JOIN entry ON number = entry WHERE order_id = ? ORDER BY number"
        for number, rule, description in db.execute(entries, [model]).fetchall():
            postings = []
            sql = "SELECT name, amount_minor, node, item, channel, jurisdiction, tax_rate_ppm FROM posting JOIN account ON id = account"
            for name, minor, node, had_item, channel, *tax in db.execute(f"{sql} WHERE entry = ?", [number]).fetchall():
                name = name.replace(f":{node.capitalize()}", f":{site.capitalize()}") if node else name
                postings.append((name, minor, node and site, had_item and item, channel, order, *tax))
                self.card_minor[site] += minor * name.startswith("Assets:CardClearing")
            copy = self.enter(rule, description.replace(model, order), postings)
            for line in db.execute("SELECT * FROM tax_line WHERE entry = ?", [number]).fetchall():
                self.rows["tax_line"].append((*line[:2], copy, *line[3:9], order, line[10] and site, *line[11:]))
            # The fields of `EntryBody` for a shipment, a return and its inspection.
            if rule.startswith("shipment.cost"):
                self.facts[site].append(message((15, message((1, order), (2, order), (3, message((3, message((1, item))), (4, 1)))))))
            elif rule.startswith("return.cost"):
                self.facts[site] += [message((20, message((1, order), (5, 1)))), message((21, message((1, order), (3, 1), (4, 1))))]
        key, state = db.execute("SELECT id, state FROM sale WHERE id GLOB '*:' || ?", [model]).fetchone()
        # Only a destination of goods at a rate of 0 counts.
        self.rows["sale"].append((key.replace(model, order), state.replace('"GB"', '"US"') if abroad else state))
        for (state,) in db.execute("SELECT state FROM office WHERE id = 'order-payments:' || ?", [model]).fetchall():
            self.rows["office"].append((f"order-payments:{order}", "order-payments", 0, 0, state.replace(model, order)))
            self.in_transit.append((order, json.loads(state)["transit_minor"]))

    def pay_out(self) -> list[dict[str, Any]]:
        bank_lines = []
        for at in range(0, len(self.in_transit), PAYOUT_LINES):
            orders, name = self.in_transit[at:at + PAYOUT_LINES], f"po-{DAY}-{at}"
            total = sum(minor for _, minor in orders)
            postings = [(TRANSIT, -minor, "", "", "", order, "", 0) for order, minor in orders]
            self.enter("payout.received/1", f"Payout {name}", [*postings, (BANK, total, "", "", "", "", "", 0)])
            lines = [{"kind": "sale", "order_id": order, "amount_minor": minor, "fee_minor": 47, "reference": f"simulated-{order}-card"}
                     for order, minor in orders]
            payout = document("payout", name) | {"provider": "Simulated", "date": DATE, "lines": lines, "total_minor": total,
                                                 "entry_number": 0, "statement_id": f"st-{DAY}"}
            self.rows["office"].append((f"payout:{name}", "payout", 0, 0, json.dumps(payout)))
            bank_lines.append({"date": DATE, "amount_minor": total, "reference": name, "text": "PAYOUT", "document": f"payout:{name}"})
        return bank_lines

    def settle_cards(self) -> list[dict[str, Any]]:
        bank_lines = []
        for site, minor in sorted((+self.card_minor).items()):
            postings = [(f"Assets:CardClearing:{site.capitalize()}", -minor), (BANK, minor)]
            self.enter("bank.matched/1", "Card takings", [(*posting, "", "", "", "", "", 0) for posting in postings])
            part = {"kind": "card-takings", "id": site, "amount_minor": minor, "tax_rate_ppm": 0, "date": DATE}
            matched = {"seq": 1, "parts": [part], "decision": {"by": "olga", "time_ms": 0, "note": ""}}
            bank_lines.append({"date": DATE, "amount_minor": minor, "reference": "", "text": f"CARDS {site}", "document": "", "matched": matched})
        return bank_lines


def document(kind: str, name: str) -> dict[str, Any]:
    return {"kind": kind, "seq": 0, f"{kind}_id": name, "entity": ENTITY, "currency": CURRENCY, "bank": "Main", "received_by": "olga",
            "received_time_ms": 0, "exceptions": []}


def add_day(db: sqlite3.Connection, model: ModelDay, n: int, day: date) -> None:
    is_open = n >= DAYS - OPEN_DAYS
    first = db.execute("SELECT max(number) FROM main.entry").fetchone()[0]
    values = {"n": f"{n:03}", "day": str(day), "month": str(day)[:7], "first": first, "open": is_open, "seq": n + 1,
              "last": model.sold if is_open else len(model.rows["entry"])}
    order = f"replace(order_id, '{DAY}', :n)"
    moved = "SELECT account, sum(debit) AS debit, sum(credit) AS credit FROM model.moved WHERE is_sale OR NOT :open GROUP BY 1"
    for sql in [
        f"""INSERT INTO main.entry SELECT number + :first, entity, currency, :day, :day, rule, feed, 1000000000 + number + :first, 0,
            replace(description, '{DAY}', :n), hash, '' FROM model.entry WHERE number <= :last""",
        f"""INSERT INTO main.posting SELECT entry + :first, line, account, amount_minor, node, item, channel, {order}, jurisdiction, tax_rate_ppm
            FROM model.posting WHERE entry <= :last""",
        f"INSERT INTO main.order_entry SELECT {order}, entry + :first FROM model.order_entry WHERE entry <= :last",
        f"""INSERT INTO main.tax_line SELECT entity, :month, entry + :first, line, currency, kind, jurisdiction, rate_ppm, channel, {order}, node,
            base_minor, tax_minor FROM model.tax_line""",
        f"INSERT INTO main.sale SELECT replace(id, '{DAY}', :n), state FROM model.sale",
        f"""INSERT INTO main.office SELECT replace(id, '{DAY}', :n), kind, :seq, :open, replace(replace(state, '{DAY}', :n), '{DATE}', :day)
            FROM model.office WHERE kind <> 'payout' OR NOT :open""",
        f"""UPDATE account SET debit_minor = debit_minor + debit, credit_minor = credit_minor + credit FROM ({moved}) WHERE id = account""",
        f"""INSERT INTO account_period SELECT account, :month, debit, credit FROM ({moved}) WHERE 1 ON CONFLICT DO UPDATE
            SET debit_minor = debit_minor + excluded.debit_minor, credit_minor = credit_minor + excluded.credit_minor""",
        """INSERT INTO tax_period SELECT entity, currency, :month, kind, jurisdiction, rate_ppm, channel, base, tax, lines FROM model.taxed WHERE 1
            ON CONFLICT DO UPDATE SET base_minor = base_minor + excluded.base_minor, tax_minor = tax_minor + excluded.tax_minor,
            lines = tax_period.lines + excluded.lines""",
    ]:
        db.execute(sql, values)
    if is_open:
        open_items = [(model.account(TRANSIT), order.replace(DAY, f"{n:03}"), str(day), minor) for order, minor in model.in_transit]
        db.executemany("INSERT INTO open_item VALUES (?, ?, ?, ?)", open_items)

    lines: list[dict[str, Any]] = [line | {"matched": None} for line in model.bank_lines[model.payout_lines:]] if is_open else model.bank_lines
    unmatched = [{"line": at + 1, "reason": "NOT_MATCHED", "amount_minor": line["amount_minor"], "detail": "", "resolution": None}
                 for at, line in enumerate(lines) if is_open]
    opening = db.execute("SELECT coalesce((SELECT state ->> 'closing_minor' FROM main.office WHERE id = ?), 0)", [f"statement:st-{n - 1:03}"])
    opening_minor = opening.fetchone()[0]
    statement = document("statement", f"st-{DAY}") | {
        "seq": n + 1, "from_date": DATE, "to_date": DATE, "lines": lines, "exceptions": unmatched, "opening_minor": opening_minor,
        "closing_minor": opening_minor + sum(line["amount_minor"] for line in lines)}
    state = json.dumps(statement).replace(DAY, f"{n:03}").replace(DATE, str(day))
    db.execute("INSERT INTO main.office VALUES (?, 'statement', ?, ?, ?)", [f"statement:st-{n:03}", n + 1, is_open, state])

    # These feeds stay at their start, so that the desk does not read them.
    noon_ms = (day - date(1970, 1, 1)).days * 86_400_000 + 43_200_000
    for site, facts in model.facts.items():
        bodies = (message((1, noon_ms)) + fact.replace(DAY.encode(), f"{n:03}".encode()) for fact in facts)
        db.execute("INSERT INTO archive SELECT NULL, id, ?1, ?1, hash, ?2, ?3 FROM feed WHERE participant = ?4 AND epoch = 0",
                   [n + 1, noon_ms, b"".join(struct.pack(">I", len(body)) + body for body in bodies), f"node/{site}"])


def end_chain(db: sqlite3.Connection, day: date) -> tuple[int, bytes]:
    """Finance checks the last entry's hash at its start. This adds an empty entry whose hash is right: see `Entry::chain_hash`."""
    def text(value: str) -> bytes:
        return struct.pack(">I", len(value)) + value.encode()

    number, days = db.execute("SELECT max(number) + 1 FROM main.entry").fetchone()[0], (day - date(1970, 1, 1)).days
    participant, destination, epoch = db.execute("SELECT participant, destination, epoch FROM feed WHERE id = 1").fetchone()
    head = struct.pack(">Q", number) + text(ENTITY) + text(CURRENCY) + struct.pack(">qq", days, days) + text("")
    source = text(participant) + text(destination) + struct.pack(">QQI", epoch, 0, 0)
    digest = hashlib.sha256(b"stockmesh-ledger-v2" + bytes(32) + head + source + text("") + bytes(4)).digest()
    db.execute("INSERT INTO main.entry VALUES (?1, ?2, ?3, ?4, ?4, '', 1, 0, 0, '', ?5, '')", [number, ENTITY, CURRENCY, str(day), digest])
    db.execute("UPDATE meta SET head_number = ?, head_hash = ?", [number, digest])
    return number, digest


def fill(books: Path, sales: int, today: date, report: Callable[[str], None]) -> tuple[int, bytes]:
    """Returns the journal's last entry and its hash."""
    with closing(sqlite3.connect(books)) as db:
        db.executescript("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -500000; ATTACH ':memory:' AS model;")
        for table in DERIVED:
            db.execute(f"DROP TABLE IF EXISTS {table}")
        db.executemany("INSERT INTO node SELECT ?, state FROM node WHERE id = 'warehouse'", [(site,) for site in STORES])
        model = ModelDay(db, -(-sales // DAYS))
        feeds = [(f"node/{site}", bytes(32)) for site in model.facts]
        db.executemany("INSERT INTO feed (participant, destination, epoch, seq, hash) VALUES (?, '', 0, 0, ?)", feeds)
        db.executescript(f"""
            CREATE TABLE model.moved AS SELECT account, entry <= {model.sold} AS is_sale, sum(max(amount_minor, 0)) AS debit,
                sum(max(-amount_minor, 0)) AS credit FROM model.posting GROUP BY 1, 2;
            CREATE TABLE model.taxed AS SELECT entity, currency, kind, jurisdiction, rate_ppm, channel, sum(base_minor) AS base,
                sum(tax_minor) AS tax, count(*) AS lines FROM model.tax_line GROUP BY 1, 2, 3, 4, 5, 6;""")
        for n in range(DAYS):
            add_day(db, model, n, today - timedelta(DAYS - n))
            db.commit()
            if n % 30 == 29:
                report(f"{n + 1} days")
        number, digest = end_chain(db, today)
        db.execute("UPDATE tax_line_end SET entry = ?", [number])
        db.commit()
        report(f"{number:,} entries, about {len(model.rows['posting']) * DAYS:,} postings, {books.stat().st_size / 1e9:.1f} GB")
        return number, digest

"""Writes two years of a large business straight into the tables of a stopped desk, for office_scale.py, whose header says what is synthetic.

The rows are the same in every run of a day. They follow the desk's migrations and messages, so a change there may need one here.
"""

import random
import sqlite3
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import date, timedelta
from functools import cache
from pathlib import Path

DAYS = 730
DAY_MS = 86_400_000
NO_DUE_DAY = 2**31 - 1
UNKNOWN = 2**63 - 1
# Every fifth site is a warehouse. The first two are the sample shop's.
SITES = ["dc-1", "store-1"] + [f"{'store' if n % 5 else 'dc'}-{n}" for n in range(2, 50)]
CHANNELS = ["web"] * 7 + ["marketplace"] * 2 + ["phone"]
GOODS = [
    "hoodie", "shirt", "jeans", "jacket", "sock", "scarf", "boot", "sandal", "belt", "cap", "vase", "bowl", "pan", "knife", "rug", "chair",
    "shelf", "candle", "pillow", "blanket",
]
COLOURS = ["black", "white", "blue", "green", "red", "grey", "navy", "olive", "sand", "pink", "plum"]
MATERIALS = ["cotton", "wool", "linen", "leather", "oak", "steel", "glass"]
FIRST_ITEM, FIRST_ORDER = 100_000, 1_000_000
# The sample shop's shipped order. Generated numbers are as long as this one, so that they fit into copies of its facts.
MODEL_ORDER = "SHOP-1001"
# The customer with a hundred orders.
REGULAR = f"c-{0:016x}"
# Tables that the fill adds to. Their indexes and triggers are dropped meanwhile, because building an index at once is faster.
TABLES = [
    "catalog_item", "price", "customer", "customer_word", "search_record", "search_word", "placed_order", "order_row", "order_view",
    "order_total", "order_fact", "return_row", "sales_sum", "stock_level", "stock_movement", "stock_day", "stock_incoming",
    "stock_transfer", "site_count",
]

Database = sqlite3.Connection


@dataclass(frozen=True)
class Business:
    items: int
    today: date
    now_ms: int
    # References of real customers, whose encrypted details the generated ones share.
    models: list[str]

    @property
    def orders(self) -> int:
        return self.items * 10

    @property
    def customers(self) -> int:
        return self.items * 3

    @property
    def day(self) -> int:
        return (self.today - date(1970, 1, 1)).days

    def time_ms(self, n: int, of: int) -> int:
        """Spreads `of` events evenly over the two years that end now."""
        return self.now_ms - (of - n) * DAYS * DAY_MS // of


def varint(value: int) -> bytes:
    encoded = bytearray()
    while value > 127:
        encoded.append(value & 127 | 128)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)


def field(tag: int, value: int | str | bytes) -> bytes:
    """A field of a protobuf message."""
    if isinstance(value, int):
        return varint(tag << 3) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(tag << 3 | 2) + varint(len(data)) + data


def message(fields: dict[int, int | str | bytes]) -> bytes:
    return b"".join(field(tag, value) for tag, value in fields.items())


def iso(day: int) -> str:
    return (date(1970, 1, 1) + timedelta(day)).isoformat()


def sku(n: int) -> str:
    return f"SKU-{FIRST_ITEM + n}"


def order_id(n: int) -> str:
    return f"W-{FIRST_ORDER + n}"


def numbers(count: int) -> str:
    return f"WITH RECURSIVE numbers (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n + 1 < {count})"


def insert(db: Database, table: str, columns: str, rows: Iterable[tuple[object, ...]]) -> None:
    db.executemany(f"INSERT INTO {table} ({columns}) VALUES ({', '.join('?' * len(columns.split(',')))})", rows)


def index_words(db: Database, kind: str, records: str) -> None:
    """Adds records to the search. `records` selects each key and its words: lower case, a blank before each, no leading zeros."""
    (last,) = db.execute("SELECT max(id) FROM search_record").fetchone()
    db.execute(f"INSERT INTO search_record (kind, key, words) SELECT '{kind}', * FROM ({records})")
    db.execute(f"""INSERT INTO search_word SELECT '{kind}', value, record.id
        FROM search_record record, json_each('["' || replace(substr(words, 2), ' ', '","') || '"]')
        WHERE record.id > {last} ORDER BY value, record.id""")


def items(db: Database, business: Business) -> None:
    """Negative list pages and history numbers keep the rows from the catalog's follower, and from the sites' copies of the prices."""
    every = range(business.items)
    names = ((sku(n), f"{GOODS[n % 20].title()} {COLOURS[n % 11]} {MATERIALS[n % 7]} m{n // 77}", -1) for n in every)
    insert(db, "catalog_item", "item, name, list_page", names)
    index_words(db, "item", "SELECT item, lower(' ' || replace(item, '-', ' ') || ' ' || name) FROM catalog_item WHERE list_page < 0")
    (first_day,) = db.execute("SELECT min(first_day) FROM price").fetchone()

    def price(n: int) -> tuple[object, ...]:
        details = message({1: sku(n), 3: "GBP", 4: iso(first_day), 6: 1, 7: message({1: 1, 2: 600 + n % 97 * 60}), 8: 200_000})
        return sku(n), "", "GBP", first_day, UNKNOWN, details, n - business.items, 0

    insert(db, "price", "item, channel, currency, first_day, last_day, details, history, withdrawn", map(price, every))


def customers(db: Database, business: Business) -> None:
    db.execute("CREATE TEMP TABLE model (n INTEGER PRIMARY KEY, reference TEXT)")
    insert(db, "model", "n, reference", enumerate(business.models))
    db.executescript(f"""
        CREATE TEMP TABLE person AS {numbers(business.customers)}
            SELECT printf('c-%016x', numbers.n) AS copy, reference,
                {business.now_ms} - ({business.customers} - numbers.n) * {DAYS * DAY_MS} / {business.customers} AS time_ms
            FROM numbers CROSS JOIN model ON model.n = numbers.n % {len(business.models)};
        CREATE TEMP TABLE model_word AS SELECT word, reference FROM customer_word;
        INSERT INTO customer (reference, salt, details, created_ms, changed_ms)
            SELECT copy, salt, details, time_ms, time_ms FROM person CROSS JOIN customer USING (reference);
        INSERT INTO search_record (id, kind, key, words)
            SELECT person.rowid + {FIRST_ORDER}, 'person', copy, '' FROM person;
        CREATE INDEX temp.person_by_model ON person (reference, copy);
        INSERT INTO customer_word SELECT word, copy FROM model_word CROSS JOIN person USING (reference);
    """)


def orders(db: Database, business: Business) -> None:
    """Of the latest 1.2 % of the orders, half are open: to ship, waiting or held. The older of those are late."""
    chance = random.Random(1).random
    count, first_open = business.orders, business.orders - business.orders * 12 // 1000
    views: list[tuple[object, ...]] = []
    counted: Counter[tuple[int, str, int]] = Counter()
    amounts: Counter[tuple[int, str, int]] = Counter()

    @cache
    def shipped(channel: str, site: str) -> bytes:
        return message({5: channel, 6: "GBP", 9: 2, 10: 6, 11: 1, 16: field(1, site)})

    total_field = cache(lambda total: field(7, total))

    def rows() -> Iterator[tuple[object, ...]]:
        for n in range(count):
            number, placed_ms, channel = order_id(n), business.time_ms(n, count), CHANNELS[n % 10]
            # Customers order after they were created, and early ones more often.
            customer = REGULAR if n % (count // 100) == 0 else f"c-{1 + int(chance() * max(n * 0.3 - 1, 0)):016x}"
            site, total = SITES[int(chance() ** 2 * 50)], 600 + int(chance() ** 3 * 40_000)
            head = b"\x0a\x09%b\x10%b\x1a\x12%b%b" % (number.encode(), varint(placed_ms), customer.encode(), total_field(total))
            views.append((0, site, placed_ms, number, 0))
            if n < first_open or chance() < 0.5:
                yield number, placed_ms, customer, channel, 6, total, NO_DUE_DAY, 0, 0, head + shipped(channel, site)
                continue
            # To ship, waiting and held, each as its state, its view and its reason of delay.
            state, view, reason = ((1, 4, 4), (1, 4, 4), (1, 4, 4), (4, 3, 2), (5, 2, 1))[int(chance() * 5)]
            due_day = business.day + 2 - (count - n) * 5 // (count - first_open)
            due = message({1: iso(due_day), 2: reason, 3: site})
            at_site = message({1: site, 2: view, 3: iso(due_day)})
            body = head + message({5: channel, 6: "GBP", 9: 2, 10: state, 13: view, 14: due, 16: at_site})
            for node in (site, ""):
                for list_view, after_day in ((view, 0), (1, due_day)):
                    views.append((list_view, node, placed_ms, number, after_day))
                    counted[list_view, node, after_day] += 1
                    amounts[list_view, node, after_day] += total
            yield number, placed_ms, customer, channel, state, total, due_day, 0, 0, body + (field(12, 2) if state == 5 else b"")

    insert(db, "order_row", "order_id, placed_ms, customer, channel, state, total_minor, due_day, built_ms, rest_ms, body", rows())
    views.sort(key=lambda entry: entry[:2])
    insert(db, "order_view", "list_view, node, placed_ms, order_id, after_day", views)
    add = "ON CONFLICT DO UPDATE SET orders = orders + excluded.orders, minor = minor + excluded.minor"
    db.executemany(f"INSERT INTO order_total VALUES (?, ?, ?, 'GBP', ?, ?) {add}", ((*key, counted[key], amounts[key]) for key in counted))
    generated = f"FROM order_row WHERE order_id >= '{order_id(0)}'"
    db.executescript(f"""
        INSERT INTO order_total SELECT 0, customer, 0, 'GBP', count(*), sum(total_minor) {generated} GROUP BY customer;
        INSERT INTO placed_order (order_id, placed_ms, channel, customer) SELECT order_id, placed_ms, channel, customer {generated};
        UPDATE placed_count SET orders = orders + {count};
    """)
    index_words(db, "order", f"SELECT order_id, ' ' || substr(order_id, 3) || ' w' {generated}")


def facts(db: Database, business: Business) -> None:
    """Copies the model's facts for the orders that a timed page may read in full. Negative ids lie before every follower's cursor."""
    model = db.execute("SELECT feed, seq, body FROM order_fact JOIN fact ON id = fact WHERE order_id = ? ORDER BY id", [MODEL_ORDER]).fetchall()
    (buyer,) = db.execute("SELECT customer FROM placed_order WHERE order_id = ?", [MODEL_ORDER]).fetchone()
    if len(buyer) != len(REGULAR):
        raise ValueError(f"generated references must be as long as {buyer}")
    latest = order_id(business.orders * 98 // 100)
    chosen = db.execute("SELECT order_id, customer FROM placed_order WHERE order_id >= ? OR customer = ?", [latest, REGULAR]).fetchall()
    first = -len(chosen) * len(model)
    copies = (
        (feed, seq, body.replace(MODEL_ORDER.encode(), number.encode()).replace(buyer.encode(), customer.encode()))
        for number, customer in chosen
        for feed, seq, body in model
    )
    insert(db, "fact", "id, feed, seq, body", ((at, *copy) for at, copy in enumerate(copies, first)))
    insert(db, "order_fact", "order_id, fact", ((chosen[at // len(model)][0], first + at) for at in range(-first)))


def returns(db: Database, business: Business) -> None:
    """Every twentieth order comes back. Of the latest returns, three in four are open."""

    def rows() -> Iterator[tuple[object, ...]]:
        for number, placed_ms, customer in db.execute("SELECT order_id, placed_ms, customer FROM placed_order WHERE order_id GLOB 'W-*[02468]0'").fetchall():
            n = (int(number[2:]) - FIRST_ORDER) // 20
            return_id, site = f"R-{FIRST_ORDER + n}", SITES[n % 50]
            state = 1 + n % 4 if n * 20 > business.orders * 0.97 else 4
            line = message({1: 1, 2: sku(n % business.items), 3: 1, 5: site})
            body = message({1: return_id, 2: return_id, 3: state, 4: 1, 5: site, 6: number, 9: customer, 13: placed_ms, 14: line, 15: 1})
            yield return_id, number, placed_ms, site, state, 1, body

    insert(db, "return_row", "return_id, order_id, opened_ms, node, state, source, body", rows())
    db.execute("INSERT OR REPLACE INTO return_count SELECT node, state, count(*) FROM return_row GROUP BY node, state")
    index_words(db, "return", "SELECT return_id, ' ' || substr(return_id, 3) || ' r' FROM return_row")


def sales(db: Database, business: Business) -> None:
    """An item's rank is the cube of a random number, so 1 % of the items have a fifth of the sales. Those are at all sites, the others at five."""
    count, popular, prime = business.items * 15, business.items // 100, 2**31 - 1
    db.execute("CREATE TEMP TABLE site (at INTEGER PRIMARY KEY, node TEXT)")
    insert(db, "site", "at, node", enumerate(SITES))
    db.execute("CREATE TEMP TABLE calendar (day INTEGER PRIMARY KEY, period TEXT)")
    insert(db, "calendar", "day, period", ((day, iso(day)) for day in range(business.day - DAYS, business.day + 1)))
    db.executescript(f"""
        CREATE TEMP TABLE drawn AS {numbers(count)} SELECT n, (n * 48271 % {prime}) * (n * 69621 % {prime}) % {prime} AS luck FROM numbers;
        CREATE TEMP TABLE line AS
            SELECT n, day, period, node, rank, 'SKU-' || ({FIRST_ITEM} + rank) AS item, 1 + luck % 7 / 5 AS units, 500 + rank % 97 * 50 AS price,
                luck % 29 = 0 AS back,
                CASE WHEN luck % 11 < 3 THEN 'store' WHEN luck % 11 < 9 THEN 'web' WHEN luck % 11 = 9 THEN 'marketplace' ELSE 'phone' END AS channel
            FROM (SELECT n, luck, CAST({business.items} * (1.0 * luck / {prime}) * luck / {prime} * luck / {prime} AS INTEGER) AS rank FROM drawn)
            CROSS JOIN calendar ON day = {business.day - DAYS + 1} + n * {DAYS} / {count}
            CROSS JOIN site ON at = (rank + 11 * (luck / 13 % iif(rank < {popular}, 50, 5))) % 50;
        DROP TABLE drawn;
    """)
    (entity,) = db.execute("SELECT entity FROM sales_sum").fetchone()
    db.execute("DELETE FROM sales_sum")

    def add(level: int, period: str, first: int, last: int, node: str, channel: str, item: str) -> None:
        """Sums the lines of some days into a level of desk/core/src/sales/rollup.rs. Lines are in the order of their days."""
        start, end = (-((business.day - DAYS + 1 - day) * count // DAYS) for day in (first, last + 1))
        groups = ", ".join(part for part in (period, node, channel, item) if not part.startswith("'"))
        db.execute(f"""INSERT INTO sales_sum SELECT {level}, {period}, {node}, {channel}, {item}, '{entity}', 'GBP',
            sum(units * price), -sum(back * price), 0, 0, sum(units), sum(back), {"(count(*) * 2 + 2) / 3" if level == 1 else 0},
            -sum(back * price), -sum((units - back) * price) / 2, 0, 0, 0, 0, 0
            FROM line WHERE rowid > {start} AND rowid <= {end} GROUP BY {groups}""")

    months: dict[str, list[int]] = {}
    for day in range(business.day - DAYS + 1, business.day + 1):
        months.setdefault(iso(day)[:7], []).append(day)
    spans = [(f"'{month}'", days[0], days[-1]) for month, days in months.items()]
    for _, first, last in spans:
        add(0, "period", first, last, "node", "channel", "item")
    for month, first, last in spans:
        add(1, "period", first, last, "node", "channel", "'*'")
        # The other totals are sums of these few rows.
        for period, node in (("period", "'*'"), (month, "node"), (month, "'*'")):
            db.execute(f"""INSERT INTO sales_sum SELECT 1, {period}, {node}, channel, '*', entity, currency, sum(sales_minor), sum(deductions_minor), 0, 0,
                sum(units_sold), sum(units_returned), sum(orders), sum(returns_minor), sum(cost_minor), 0, 0, 0, 0, 0
                FROM sales_sum WHERE level = 1 AND period BETWEEN '{iso(first)}' AND '{iso(last)}' AND node <> '*' GROUP BY 2, 3, 4""")
    windows = [(f"'{days}d'", business.day - days, business.day - 1) for days in (30, 365, 7)]
    for period, first, last in spans + windows:
        add(2, period, first, last, "'*'", "'*'", "item")
    for period, first, last in spans[-3:] + windows:
        add(2, period, first, last, "'*'", "channel", "item")
        add(2, period, first, last, "node", "'*'", "item")


def stock(db: Database, business: Business) -> None:
    """About one level in twenty is empty, and one item in 23 has minimums that it mostly misses. Needs the lines of `sales`."""
    popular = business.items // 100
    zeros = "0, 0, 0, 0, 0, 0, 0"
    columns = """node, item, sellable, damaged, quarantined, return_pending, in_receiving, in_disposition, allocated, reserved,
        incoming, sold, minimum, is_lost, on_hand, available, need, cover, status"""
    derived = f"""units, {zeros}, incoming, sold, minimum, 0, units, units, need,
        CASE WHEN units = 0 AND need > 0 THEN 0 WHEN sold > 0 THEN units * 28 / sold ELSE {UNKNOWN} END,
        CASE WHEN units = 0 THEN iif(need > 0, 'out', 'inactive') WHEN units * 28 < need THEN 'low' ELSE 'fine' END"""
    db.executescript(f"""
        CREATE TEMP TABLE rate (item TEXT, node TEXT, sold INTEGER, PRIMARY KEY (item, node)) WITHOUT ROWID;
        INSERT INTO rate SELECT item, node, sum(units) FROM line WHERE day > {business.day - 28} GROUP BY item, node;
        CREATE TEMP TABLE place AS {numbers(business.items)}
            SELECT n, 'SKU-' || ({FIRST_ITEM} + n) AS item, site.node AS node, iif(n % 31 = 30, 0, (n * 7 + nth.at * 13) % 41) AS units,
                iif(n % 5 = 0 AND nth.at = 0, 24, 0) AS incoming, iif(n % 23 = 22, 30, NULL) AS minimum
            FROM numbers CROSS JOIN site nth ON nth.at < iif(n < {popular}, 50, 5) CROSS JOIN site ON site.at = (n + 11 * nth.at) % 50;
        CREATE TEMP VIEW level AS SELECT place.*, coalesce(sold, 0) AS sold, coalesce(minimum * 28, sold * 7, 0) AS need
            FROM place LEFT JOIN rate USING (item, node);
        INSERT INTO stock_level ({columns}) SELECT '', item, {derived}
            FROM (SELECT item, sum(units) AS units, sum(incoming) AS incoming, sum(sold) AS sold, sum(need) AS need, NULL AS minimum
                FROM level GROUP BY item);
        INSERT INTO stock_level ({columns}) SELECT node, item, {derived} FROM level;
        INSERT INTO stock_minimum SELECT item, node, minimum FROM place WHERE minimum NOT NULL;
        INSERT OR REPLACE INTO stock_item_count
            SELECT node, count(*), sum(status = 'low'), sum(status = 'out'), sum(incoming > 0) FROM stock_level GROUP BY node;
        INSERT INTO stock_incoming SELECT 'transfer', 'IN-' || (1000 + n / 1000) || '-' || node, n, item, node, '{SITES[0]}',
            {business.day} - 2 + n / 1000 % 30, incoming, incoming, 0, '' FROM place WHERE incoming > 0;
        CREATE TEMP VIEW moved AS SELECT * FROM line WHERE rank < {popular // 10} OR day > {business.day - 90};
        INSERT INTO stock_movement (item, node, grade, owner, shelf_life_class, time_ms, kind, quantity, from_state, to_state, document,
                reference_kind, reference, person)
            SELECT item, node, 1, '', '', day * {DAY_MS}, 'shipped', units, 'sellable', '', 'parcel-' || n,
                'order', 'W-' || ({FIRST_ORDER} + n * 2 / 3), 'node/' || node FROM moved;
        INSERT INTO stock_day SELECT item, node, day, -sum(units), {zeros} FROM moved GROUP BY item, node, day;
    """)


def documents(db: Database, business: Business) -> None:
    """Received transfers of ten lines, and counts, of which the latest are open."""
    transfers, counts = business.items // 5, business.items // 10

    def transfer(n: int) -> tuple[object, ...]:
        number, source, destination = f"T-{FIRST_ITEM + n}", SITES[n % 10 * 5], SITES[n % 47 + 1]
        created_ms = business.time_ms(n, transfers) - 5 * DAY_MS
        due_day = created_ms // DAY_MS + 3
        body = message({1: number, 2: source, 3: destination, 4: iso(due_day), 6: 3, 7: 5, 8: created_ms, 9: due_day * DAY_MS})
        return number, 5, source, destination, due_day, created_ms, created_ms, body + lines(n % 50)

    @cache
    def lines(first: int) -> bytes:
        return b"".join(field(5, message({1: at + 1, 2: message({1: sku(first + at), 2: 1}), 3: 6, 5: 6, 6: 6})) for at in range(10))

    def count(n: int) -> tuple[object, ...]:
        number, site, requested_ms = f"C-{FIRST_ITEM + n}", SITES[n % 50], business.time_ms(n, counts)
        state = 2 if n >= counts * 0.98 else 6
        details = message({1: site, 2: number, 3: state, 6: "40 items", 7: "person/morgan", 8: requested_ms, 9: 40, 10: 40 if state == 6 else 12})
        return site, number, state, state == 2, requested_ms, details

    columns = "transfer_id, state, source_node, destination_node, due_day, created_ms, fetched_ms, body"
    insert(db, "stock_transfer", columns, map(transfer, range(transfers)))
    index_words(db, "transfer", "SELECT transfer_id, ' ' || substr(transfer_id, 3) || ' t' FROM stock_transfer WHERE state = 5")
    insert(db, "site_count", "node, count_id, state, is_open, requested_ms, details", map(count, range(counts)))


def row_counts(path: Path) -> dict[str, int]:
    db = sqlite3.connect(path)
    try:
        return {table: db.execute(f"SELECT count(*) FROM {table}").fetchone()[0] for table in TABLES}
    finally:
        db.close()


def fill(path: Path, business: Business, report: Callable[[str], None]) -> None:
    db = sqlite3.connect(path)
    db.executescript("""PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA secure_delete = OFF; PRAGMA temp_store = MEMORY;
        PRAGMA cache_size = -500000""")
    schema = db.execute("SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE type IN ('index', 'trigger') AND sql NOT NULL").fetchall()
    dropped = [(kind, name, sql) for kind, name, table, sql in schema if table in TABLES]
    for kind, name, _ in dropped:
        db.execute(f"DROP {kind} {name}")

    def indexes(db: Database, _: Business) -> None:
        for _kind, _name, sql in dropped:
            db.execute(sql)

    for step in (items, customers, orders, facts, returns, sales, stock, documents, indexes):
        started = time.monotonic()
        step(db, business)
        db.commit()
        report(f"{step.__name__} {time.monotonic() - started:.0f} s")
    db.execute("PRAGMA journal_mode = WAL")
    db.close()

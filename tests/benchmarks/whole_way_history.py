"""The history of whole_way.py: copies the rows of real orders, in every table of the desk that grows with orders.

Each copy has its own order numbers, customer references, hashes and earlier times, so indexes get their real size and spread. Row numbers are
negative, and so lie behind every cursor. Encoded bodies stay those of the originals: the history is for measuring, not for reading.
"""

import sqlite3
from contextlib import closing

from tests.benchmarks.whole_way_network import Network

# Mails are deleted after half a year.
SPAN_MS = 150 * 86_400_000
# A column's value in a copy. `$` is its value in the original, and `age` counts the copies from 1, the latest first.
VALUES = {
    "order": "replace($, 'W-', prefix)",
    "prefixed": "prefix || $",
    "row": "$ - age * 100000",
    "time": "$ - age_ms",
    # Multiplying by an odd number scatters references, in the same way in each table.
    "customer": "CASE WHEN $ LIKE 'c-%' THEN 'c-' || {hex} || substr($, 11) ELSE replace($, 'W-', prefix) END",
    "token": "'pi_' || substr({token}, 1, 24)",
    "hash": "{hash}",
    # Words that many records share stay common.
    "word": "CASE WHEN uses > 2 THEN $ ELSE substr({hash}, 1, 16) END",
    "search": "CASE WHEN uses > 2 THEN $ ELSE age || $ END",
}
SCATTERED = "(age * 2000 + place) * 2654435761 % 4294967296"
SQLITE = {"hex": f"printf('%08x', {SCATTERED})", "token": "lower(hex(randomblob(12)))", "hash": "randomblob(32)"}
POSTGRES = {"hex": f"lpad(to_hex({SCATTERED}), 8, '0')", "token": "md5(random()::text)", "hash": "sha256(float8send(random()))"}
# The columns that differ in a copy, besides `order_id`.
TABLES = {
    "action": "number:row time_ms:time subject:order",
    "customer": "reference:customer created_ms:time changed_ms:time",
    "customer_word": "word:word reference:customer",
    "due_part": "",
    "event": "number:row fact:row subject:order heard_ms:time",
    "fact": "id:row",
    "message": "number:row about:order created_ms:time ended_ms:time",
    "order_document": "document:prefixed",
    "order_fact": "fact:row",
    "order_link": "hash:hash",
    "order_row": "placed_ms:time customer:customer",
    "order_total": "subject:customer",
    "order_tracking": "tracking:prefixed",
    "order_view": "placed_ms:time",
    "payment": "number:row payment_id:order reference:token created_ms:time",
    "payment_command": "number:row payment_id:order created_ms:time",
    "payment_order": "",
    "placed_order": "placed_ms:time customer:customer",
    "recipient": "named:customer reference:customer",
    "search_record": "id:row key:customer",
    "search_word": "word:search record:row",
    "sent_entry": "seq:row",
    "site_order": "",
    "stock_movement": "id:row time_ms:time document:order reference:order",
}
# The rows of orders, where a table has others too.
ROWS = {
    "action": "subject LIKE 'W-%'",
    "fact": "length(body) < 2000",
    "search_record": "kind IN ('order', 'person')",
    "search_word": "kind = 'order'",
    "stock_movement": "kind = 'shipped'",
}
# SQLite fills a table faster in the order of its key.
SORTED = {"customer": "ORDER BY 1", "customer_word": "ORDER BY 1, 2", "order_total": "ORDER BY 2", "search_word": "ORDER BY 1, 2, 3"}
# Makes PostgreSQL write one copy after the other.
IN_ORDER = "LATERAL (SELECT * FROM model WHERE age > 0 OFFSET 0) AS model"


def multiply(table: str, columns: list[str], dialect: dict[str, str]) -> str:
    kinds = {"order_id": "order"} | dict(pair.split(":") for pair in TABLES[table].split())
    values = ", ".join(VALUES.get(kinds.get(name, ""), "$").format(**dialect).replace("$", f'"{name}"') for name in columns)
    customer = next((name for name, kind in kinds.items() if kind == "customer"), columns[0])
    empty, order = ("DELETE FROM", SORTED.get(table, "")) if dialect is SQLITE else ("TRUNCATE", "")
    return f"""
        CREATE TEMP TABLE original AS SELECT * FROM {table};
        CREATE TEMP TABLE model AS SELECT *, dense_rank() OVER (ORDER BY "{customer}" DESC) AS place,
            {"count(*) OVER (PARTITION BY word)" if "word" in kinds else 0} AS uses FROM original WHERE {ROWS.get(table, "true")} ORDER BY 1, 2;
        {empty} {table};
        INSERT INTO {table} SELECT {values} FROM copies CROSS JOIN {"model" if dialect is SQLITE else IN_ORDER} {order};
        INSERT INTO {table} SELECT * FROM original;
        DROP TABLE original; DROP TABLE model;"""


def fill(network: Network, copies: int) -> None:
    """Adds copies of all orders to a stopped desk. Indexes are dropped meanwhile."""
    rows = ", ".join(f"({age}, {age * SPAN_MS // copies}, 'H{copies - age:04}-')" for age in range(copies, 0, -1))
    begin = f"CREATE TEMP TABLE copies (age BIGINT, age_ms BIGINT, prefix TEXT); INSERT INTO copies VALUES {rows};"
    end = "UPDATE placed_count SET orders = (SELECT count(*) FROM placed_order);"
    if server := network.server:
        server.options += ["archive_mode=off"]
        server.options += ["wal_level=minimal", "max_wal_senders=0", "maintenance_work_mem=1GB", "autovacuum=off", "jit=off",
                           "max_parallel_maintenance_workers=0", "session_replication_role=replica"]
        with network.database():
            for table in TABLES:
                columns = server.sql(f"SELECT attname FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attnum > 0 ORDER BY attnum")
                pairs = server.sql(f"""SELECT coalesce('ALTER TABLE {table} DROP CONSTRAINT ' || conname, 'DROP INDEX ' || indexrelid::regclass),
                    coalesce('ALTER TABLE {table} ADD CONSTRAINT ' || conname || ' ' || pg_get_constraintdef(oid), pg_get_indexdef(indexrelid))
                    FROM pg_index LEFT JOIN pg_constraint ON conindid = indexrelid WHERE indrelid = '{table}'::regclass""")
                drop, create = map(";".join, zip(*(pair.split("|") for pair in pairs.splitlines()), strict=True))
                server.sql(f"BEGIN; {begin} {drop}; {multiply(table, columns.split(), POSTGRES)} {create}; COMMIT; VACUUM {table};")
            server.sql(f"{end} ANALYZE;")
        return
    with closing(sqlite3.connect(network.file)) as database:
        database.executescript(f"PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -200000; {begin}")
        for table in TABLES:
            names = [row[1] for row in database.execute(f"PRAGMA table_info({table})")]
            parts = database.execute("SELECT type, name, sql FROM sqlite_schema WHERE tbl_name = ?1 AND name <> ?1 AND sql NOT NULL", [table])
            drop = create = ""
            for kind, name, sql in parts:
                drop, create = f"{drop} DROP {kind} {name};", f"{create} {sql};"
            database.executescript(f"{drop} {multiply(table, names, SQLITE)} {create}")
        database.executescript(f"{end} PRAGMA journal_mode = WAL;")

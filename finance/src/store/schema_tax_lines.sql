-- The tax ledger by entry: its rows add up to tax_period. VAT returns are made of them. Added to files of format 5 when they are opened.
CREATE TABLE IF NOT EXISTS tax_line (
    entity TEXT NOT NULL,
    period TEXT NOT NULL,
    entry INTEGER NOT NULL,
    line INTEGER NOT NULL,             -- from 0; below 0: the sum of entries up to `entry` that a release without this table posted
    currency TEXT NOT NULL,
    kind TEXT NOT NULL,                -- this and the next three as in tax_period
    jurisdiction TEXT NOT NULL,
    rate_ppm INTEGER NOT NULL,
    channel TEXT NOT NULL,
    order_id TEXT NOT NULL,
    node TEXT NOT NULL,
    base_minor INTEGER NOT NULL,
    tax_minor INTEGER NOT NULL,
    PRIMARY KEY (entity, period, entry, line)
) STRICT, WITHOUT ROWID;
-- `line < 1 << 32` always holds. It reserves the index for queries that repeat it.
CREATE INDEX IF NOT EXISTS tax_line_by_group ON tax_line (entity, period, kind, jurisdiction, rate_ppm, currency, entry, line)
WHERE line < 1 << 32;

-- The last entry that tax_line covers. One row.
CREATE TABLE IF NOT EXISTS tax_line_end (id INTEGER PRIMARY KEY CHECK (id = 1), entry INTEGER NOT NULL) STRICT;
INSERT OR IGNORE INTO tax_line_end VALUES (1, 0);

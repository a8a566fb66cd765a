-- Sums that spare pages the reading of every posting, tax line and fact. Added to files of format 5 when they are opened.

CREATE TABLE posting_day (
    account INTEGER NOT NULL,
    posting_date TEXT NOT NULL,
    node TEXT NOT NULL,
    channel TEXT NOT NULL,
    effective_date TEXT NOT NULL,
    rule TEXT NOT NULL,
    amount_minor INTEGER NOT NULL,
    PRIMARY KEY (account, posting_date, node, channel, effective_date, rule)
) STRICT, WITHOUT ROWID;

-- Shipments with revenue. An order counts once in any span of days: leave out the shipments whose previous one is in the span too.
CREATE TABLE shipment_day (
    posting_date TEXT NOT NULL,
    entity TEXT NOT NULL,
    node TEXT NOT NULL,
    previous_date TEXT NOT NULL,       -- of the order's previous shipment from this node; empty: none
    shipments INTEGER NOT NULL,
    PRIMARY KEY (posting_date, entity, node, previous_date)
) STRICT, WITHOUT ROWID;

-- Rows of tax_line, by all that decides their place in a VAT return unless an order or a customer does.
CREATE TABLE tax_sum (
    entity TEXT NOT NULL,
    period TEXT NOT NULL,
    kind TEXT NOT NULL,
    jurisdiction TEXT NOT NULL,
    rate_ppm INTEGER NOT NULL,
    currency TEXT NOT NULL,
    channel TEXT NOT NULL,
    node TEXT NOT NULL,
    rule TEXT NOT NULL,                -- empty: a release without tax_line posted them
    destination TEXT NOT NULL,         -- country of the order; only at a rate of 0
    base_minor INTEGER NOT NULL,
    tax_minor INTEGER NOT NULL,
    lines INTEGER NOT NULL,
    PRIMARY KEY (entity, period, kind, jurisdiction, rate_ppm, currency, channel, node, rule, destination)
) STRICT, WITHOUT ROWID;

-- Figures of the nodes' facts.
CREATE TABLE site_day (
    figure TEXT NOT NULL,              -- not-found, return-time, or the disposition of inspected returns
    day INTEGER NOT NULL,              -- since 1970-01-01, UTC
    node TEXT NOT NULL,
    numerator INTEGER NOT NULL,        -- units not found; milliseconds from receipt to last inspection; units
    denominator INTEGER NOT NULL,      -- units shipped or not found; returns; 0
    PRIMARY KEY (figure, day, node)
) STRICT, WITHOUT ROWID;

-- Received returns. Each counts in site_day once none of its units is left to inspect.
CREATE TABLE return_progress (
    node TEXT NOT NULL,
    return_id TEXT NOT NULL,
    received_ms INTEGER NOT NULL,
    inspected_ms INTEGER NOT NULL,
    units_left INTEGER NOT NULL,
    PRIMARY KEY (node, return_id)
) STRICT, WITHOUT ROWID;

-- The last entry and the last row of the archive that these tables cover. One row.
CREATE TABLE sums_end (id INTEGER PRIMARY KEY CHECK (id = 1), entry INTEGER NOT NULL, archive INTEGER NOT NULL) STRICT;
INSERT INTO sums_end VALUES (1, 0, 0);

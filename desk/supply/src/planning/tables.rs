//! The tables of planning. Days count from 1970-01-01, and money is in the company's currency.

pub const MIGRATION: &str = "
-- One row.
CREATE TABLE planning_state (
    settings BLOB NOT NULL,            -- stockmesh.office.v1.PlanSettings
    requests INTEGER NOT NULL,         -- grows when a full plan is wanted
    last_proposal INTEGER NOT NULL,    -- ids are never used again
    plan_date TEXT NOT NULL,           -- this and the next two: the last full plan
    planned_ms INTEGER NOT NULL,
    items INTEGER NOT NULL
) STRICT;
INSERT INTO planning_state VALUES (x'', 0, 0, '', 0, 0);

CREATE TABLE planning_rule (
    item TEXT NOT NULL,                -- empty: a segment's rule
    segment TEXT NOT NULL,             -- empty: an item's rule
    node TEXT NOT NULL,                -- empty: all sites
    body BLOB NOT NULL,                -- stockmesh.office.v1.PlanRule
    PRIMARY KEY (item, segment, node)
) STRICT, WITHOUT ROWID;

CREATE TABLE planning_override (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    first_day INTEGER NOT NULL,
    last_day INTEGER NOT NULL,
    quantity INTEGER NOT NULL,
    computed_quantity INTEGER NOT NULL,
    reason TEXT NOT NULL,
    author TEXT NOT NULL
) STRICT;
CREATE INDEX planning_override_by_item ON planning_override (item, last_day);

CREATE TABLE planning_item (
    item TEXT PRIMARY KEY,
    segment TEXT NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TABLE planning_proposal (
    id INTEGER PRIMARY KEY,
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    kind INTEGER NOT NULL,             -- stockmesh.office.v1.ProposalKind
    source TEXT NOT NULL,
    quantity INTEGER NOT NULL,
    value_minor INTEGER NOT NULL,
    order_by_day INTEGER NOT NULL,
    needs_review INTEGER NOT NULL,
    need INTEGER NOT NULL,             -- the quantity before a supplier's minimum order raised it
    pack_price_minor INTEGER,          -- at that quantity, in the supplier's currency
    body TEXT NOT NULL                 -- JSON
) STRICT;
CREATE UNIQUE INDEX planning_proposal_by_item ON planning_proposal (item, node);
CREATE INDEX planning_proposal_by_day ON planning_proposal (order_by_day, id, kind, needs_review, node);
CREATE INDEX planning_proposal_by_group ON planning_proposal (kind, source, node, order_by_day, id, needs_review, value_minor);

CREATE TABLE planning_risk (
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    kind TEXT NOT NULL,
    amount_minor INTEGER NOT NULL,
    since_ms INTEGER NOT NULL,
    body TEXT NOT NULL,                -- JSON
    PRIMARY KEY (item, node, kind)
) STRICT, WITHOUT ROWID;
CREATE INDEX planning_risk_by_amount ON planning_risk (amount_minor, item, node, kind);
CREATE INDEX planning_risk_stockouts ON planning_risk (amount_minor) WHERE kind = 'stockout';

-- Proposals that a person has put off, or that need a review because their last transfer was refused.
CREATE TABLE planning_hold (
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    until_day INTEGER NOT NULL,        -- the first day without it
    refusal TEXT,                      -- NULL: put off
    PRIMARY KEY (item, node)
) STRICT, WITHOUT ROWID;

-- The last accepted proposal. Until the next review, only urgent needs are proposed.
CREATE TABLE planning_order (
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    day INTEGER NOT NULL,
    reference TEXT NOT NULL,           -- its purchase order or transfer
    PRIMARY KEY (item, node)
) STRICT, WITHOUT ROWID;

CREATE TABLE planning_acceptance (
    request_id TEXT PRIMARY KEY,
    day INTEGER NOT NULL,
    digest BLOB NOT NULL,              -- SHA-256 of the request
    response BLOB NOT NULL             -- stockmesh.office.v1.AcceptProposalsResponse
) STRICT;

-- Lines of accepted transfers, until they are released or refused.
CREATE TABLE planning_transfer (
    transfer_id TEXT NOT NULL,
    item TEXT NOT NULL,
    source_node TEXT NOT NULL,
    destination_node TEXT NOT NULL,
    due_day INTEGER NOT NULL,
    quantity INTEGER NOT NULL,
    PRIMARY KEY (transfer_id, item)
) STRICT, WITHOUT ROWID;
CREATE INDEX planning_transfer_by_item ON planning_transfer (item);

-- The cost of a site's automatic refills on its latest day with any.
CREATE TABLE planning_refill (
    node TEXT PRIMARY KEY,
    day INTEGER NOT NULL,
    value_minor INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
";

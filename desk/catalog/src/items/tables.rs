//! The tables of the item master. Variants are rows of `catalog_item`.

pub const MIGRATION: &str = "
-- A product that loses its last variant keeps its row, so that channels hear of it.
CREATE TABLE item_product (
    product_id TEXT PRIMARY KEY,
    version INTEGER NOT NULL,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,            -- shared by near-duplicates
    brand TEXT NOT NULL,
    category_id TEXT NOT NULL,
    status TEXT NOT NULL,              -- empty: it has no variants
    variants INTEGER NOT NULL,
    fields TEXT NOT NULL,              -- JSON: values by field
    changed INTEGER NOT NULL DEFAULT 0 -- number of the latest change that channels can see; 0: none
) STRICT;
CREATE INDEX item_product_by_name ON item_product (name, product_id);
CREATE INDEX item_product_by_status ON item_product (status, name, product_id);
CREATE INDEX item_product_by_category ON item_product (category_id, name, product_id);
CREATE INDEX item_product_by_brand ON item_product (brand, name, product_id);
CREATE INDEX item_product_by_key ON item_product (name_key, product_id);
CREATE INDEX item_product_by_changed ON item_product (changed);

CREATE TABLE item_count (
    status TEXT PRIMARY KEY,
    products INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- Items from earlier releases may share a code.
CREATE TABLE item_barcode (
    code TEXT NOT NULL,                -- a GTIN has 14 digits
    item TEXT NOT NULL,
    PRIMARY KEY (code, item)
) STRICT, WITHOUT ROWID;

-- Parts of published bundles.
CREATE TABLE item_part (
    bundle TEXT NOT NULL,
    part TEXT NOT NULL,
    place INTEGER NOT NULL,
    units INTEGER NOT NULL,
    PRIMARY KEY (bundle, part)
) STRICT, WITHOUT ROWID;
CREATE INDEX item_part_by_part ON item_part (part, bundle);

CREATE TABLE item_category (
    category_id TEXT PRIMARY KEY,
    parent_id TEXT NOT NULL,
    body BLOB NOT NULL                 -- stockmesh.office.v1.Category
) STRICT;

CREATE TABLE item_picture (
    picture_id TEXT PRIMARY KEY,       -- SHA-256 of the content
    media_type TEXT NOT NULL,
    content BLOB NOT NULL
) STRICT;

CREATE TABLE item_change (
    number INTEGER PRIMARY KEY,
    change_id TEXT NOT NULL UNIQUE,
    digest BLOB NOT NULL,              -- SHA-256 of the request
    state INTEGER NOT NULL,            -- stockmesh.office.v1.ProductChangeState
    due_ms INTEGER NOT NULL,
    products INTEGER NOT NULL,
    body BLOB NOT NULL                 -- stockmesh.office.v1.ProductChange
) STRICT;
CREATE INDEX item_change_by_state ON item_change (state, number);

-- One product of a change.
CREATE TABLE item_change_row (
    number INTEGER NOT NULL,
    place INTEGER NOT NULL,
    product_id TEXT NOT NULL,
    state INTEGER NOT NULL,            -- stockmesh.office.v1.ProductOutcomeState
    edit BLOB NOT NULL,                -- stockmesh.office.v1.ProductEdit; empty once it is settled
    outcome BLOB NOT NULL,             -- stockmesh.office.v1.ProductOutcome
    plan TEXT,                         -- JSON, while the coordinator may or may not have its items
    PRIMARY KEY (number, place)
) STRICT;
CREATE INDEX item_change_row_by_state ON item_change_row (number, state, place);
CREATE INDEX item_change_row_by_product ON item_change_row (product_id, number);
CREATE INDEX item_change_row_in_flight ON item_change_row (number, place) WHERE plan IS NOT NULL;

CREATE TABLE item_history (
    id INTEGER PRIMARY KEY,
    product_id TEXT NOT NULL,
    item TEXT NOT NULL,                -- empty: a field of the product
    field TEXT NOT NULL,
    old_value TEXT NOT NULL,
    new_value TEXT NOT NULL,
    is_draft INTEGER NOT NULL,
    is_publication INTEGER NOT NULL,
    requester TEXT NOT NULL,           -- kind/id; empty: made at the coordinator
    change_id TEXT NOT NULL,
    time_ms INTEGER NOT NULL
) STRICT;
CREATE INDEX item_history_by_product ON item_history (product_id, id);
CREATE INDEX item_history_by_item ON item_history (item, id) WHERE item <> '';
";

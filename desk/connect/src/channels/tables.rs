//! The tables of the channels.

pub const MIGRATION: &str = "
-- Progress of the follower. One row.
CREATE TABLE channel_cursor (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    product INTEGER NOT NULL,          -- last change of the item master
    price INTEGER NOT NULL,            -- last version of the price list
    day INTEGER NOT NULL,              -- day whose prices were passed on, since 1970-01-01; 0: none
    next_day INTEGER NOT NULL,         -- day whose prices are being passed on
    after_item TEXT NOT NULL           -- last item of that pass
) STRICT;
INSERT INTO channel_cursor (id, product, price, day, next_day, after_item)
    SELECT 1, 0, coalesce(max(history), 0), 0, 0, '' FROM price;

-- Each SKU that was ever published.
CREATE TABLE channel_item (
    item TEXT PRIMARY KEY,
    product_id TEXT NOT NULL,
    number INTEGER NOT NULL,           -- of its last change that sites can see
    is_removed INTEGER NOT NULL,
    body BLOB NOT NULL                 -- stockmesh.desk.v1.SiteItem
) STRICT;
CREATE INDEX channel_item_by_number ON channel_item (number, is_removed);
CREATE INDEX channel_item_by_product ON channel_item (product_id, item);

-- Each start of the desk marks the numbers that it gives out. After a restore, a number that is given out again has another mark.
CREATE TABLE channel_epoch (
    first_number INTEGER PRIMARY KEY,
    mark TEXT NOT NULL
) STRICT;

CREATE TABLE channel_site (
    node TEXT PRIMARY KEY,
    number INTEGER NOT NULL,           -- last change that the site has stored
    pictures_missing INTEGER NOT NULL,
    time_ms INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- Pictures of published products, which anybody may fetch.
CREATE TABLE channel_picture (
    picture_id TEXT NOT NULL,
    product_id TEXT NOT NULL,
    PRIMARY KEY (picture_id, product_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX channel_picture_by_product ON channel_picture (product_id);

-- Shops that get products.
CREATE TABLE channel_shop (
    shop TEXT PRIMARY KEY,
    terms TEXT NOT NULL,               -- the settings under which it got them
    sweep_after TEXT,                  -- last product that a pass over all has queued; null: no pass is under way
    sweep_ms INTEGER NOT NULL,         -- start of that pass
    sent_ms INTEGER NOT NULL,
    trouble TEXT NOT NULL,             -- empty: it answers
    trouble_ms INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TABLE channel_product (
    shop TEXT NOT NULL,
    product_id TEXT NOT NULL,
    state TEXT NOT NULL,               -- pending, current, unpriced or refused
    revision INTEGER NOT NULL,         -- grows each time it is queued
    due_ms INTEGER,                    -- next attempt; null: none
    refusals INTEGER NOT NULL,         -- in a row
    problem TEXT NOT NULL,
    time_ms INTEGER NOT NULL,          -- last attempt
    PRIMARY KEY (shop, product_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX channel_product_by_state ON channel_product (state, shop, product_id);
CREATE INDEX channel_product_by_due ON channel_product (shop, due_ms) WHERE due_ms IS NOT NULL;

CREATE TABLE channel_feed (
    channel TEXT NOT NULL,
    currency TEXT NOT NULL,
    link TEXT NOT NULL,
    salt TEXT NOT NULL,                -- with the desk's key, it gives the secret
    items INTEGER NOT NULL,            -- of the last complete download
    fetched_ms INTEGER NOT NULL,
    PRIMARY KEY (channel, currency)
) STRICT, WITHOUT ROWID;
";

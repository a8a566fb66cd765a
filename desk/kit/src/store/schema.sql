-- The file of one Stockmesh desk. This part belongs to the frame; each capability makes tables of its own, in its folder.
-- Personal data is encrypted: see desk/orders/src/customers/.

-- The owner of this file. One row.
CREATE TABLE meta (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    desk_id TEXT NOT NULL
) STRICT;

-- Steps of capabilities' tables that were taken.
CREATE TABLE step (
    capability TEXT NOT NULL,
    number INTEGER NOT NULL,           -- from 1
    PRIMARY KEY (capability, number)
) STRICT, WITHOUT ROWID;

-- Feeds that facts come from, and how far each took effect: the cursor.
CREATE TABLE feed (
    id INTEGER PRIMARY KEY,
    participant TEXT NOT NULL,         -- node/<id>, coordinator/<group>
    destination TEXT NOT NULL,
    epoch INTEGER NOT NULL,
    seq INTEGER NOT NULL,              -- last entry that took effect
    hash BLOB NOT NULL,                -- chain hash of the feed up to it
    until INTEGER NOT NULL DEFAULT 0,  -- last entry that is read of it; 0: all are
    UNIQUE (participant, destination, epoch)
) STRICT;

-- Facts that some capability uses, as received, in the order of arrival. Everything that follows from them can be made anew.
CREATE TABLE fact (
    id INTEGER PRIMARY KEY,
    feed INTEGER NOT NULL REFERENCES feed (id),
    seq INTEGER NOT NULL,
    body BLOB NOT NULL                 -- stockmesh.feed.v1.EntryBody
) STRICT;

-- Actions of people and systems.
CREATE TABLE action (
    number INTEGER PRIMARY KEY,
    time_ms INTEGER NOT NULL,
    by TEXT NOT NULL,                  -- kind/id
    action TEXT NOT NULL,
    subject TEXT NOT NULL              -- a reference, never a name
) STRICT;

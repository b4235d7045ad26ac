CREATE TABLE IF NOT EXISTS installation (id TEXT NOT NULL);

CREATE TABLE IF NOT EXISTS guards (
    saga_id   TEXT    NOT NULL,
    step      TEXT    NOT NULL,
    direction TEXT    NOT NULL,
    epoch     INTEGER NOT NULL,           -- the highest that the command came with
    undone    INTEGER NOT NULL DEFAULT 0, -- on a forward row: it must not be done any more
    outcome   BLOB,                       -- a DecidedOutcome; null if the undo came first
    PRIMARY KEY (saga_id, step, direction)
);

CREATE TABLE IF NOT EXISTS outbox (
    position INTEGER PRIMARY KEY AUTOINCREMENT,
    key      TEXT NOT NULL,
    headers  TEXT NOT NULL, -- JSON
    payload  TEXT NOT NULL
);

CREATE TABLE IF NOT EXISTS stock (
    sku       TEXT    PRIMARY KEY,
    available INTEGER NOT NULL CHECK (available >= 0)
);

CREATE TABLE IF NOT EXISTS reservations (
    id       TEXT    PRIMARY KEY,
    order_id TEXT    NOT NULL,
    state    TEXT    NOT NULL,
    lines    TEXT    NOT NULL, -- JSON: quantities by SKU
    version  INTEGER NOT NULL  -- of its latest event
);

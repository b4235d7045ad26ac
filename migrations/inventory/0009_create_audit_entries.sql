-- What operators did, where the action has no table of its own. Append-only.
CREATE TABLE audit_entries (
    id     bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at     timestamptz NOT NULL DEFAULT clock_timestamp(),
    actor  text        NOT NULL,
    action text        NOT NULL,
    target text        NOT NULL,
    reason text        NOT NULL,
    detail text        NOT NULL
);
CREATE INDEX audit_entries_by_time ON audit_entries (at);

GRANT SELECT, INSERT ON audit_entries TO inventory_service;

-- A read model: the events of all three services, as read from the topics. It can be deleted and built again.
CREATE TABLE order_history (
    aggregate_id uuid        NOT NULL,
    service      text        NOT NULL,
    version      bigint      NOT NULL,
    order_id     uuid,                      -- null for EventDiscarded, which does not name it
    event_id     uuid        NOT NULL,
    event_type   text        NOT NULL,
    payload      text        NOT NULL,
    occurred_at  timestamptz NOT NULL,
    received_at  timestamptz NOT NULL DEFAULT clock_timestamp(),
    is_late      boolean     NOT NULL,
    follows_gap  boolean     NOT NULL,      -- when it arrived; the gap may have been filled since
    PRIMARY KEY (aggregate_id, service, version)
);
CREATE INDEX order_history_by_order ON order_history (order_id);
CREATE INDEX order_history_by_arrival ON order_history (received_at);
CREATE INDEX order_history_gaps ON order_history (received_at) WHERE follows_gap;

-- One row: which instance reads the topics, and how far it has come. The offsets are saved with the events.
CREATE TABLE order_history_reader (
    is_only     boolean     PRIMARY KEY DEFAULT true CHECK (is_only),
    owner       text        NOT NULL DEFAULT '',
    lease_until timestamptz NOT NULL DEFAULT '-infinity',
    offsets     jsonb       NOT NULL DEFAULT '{}'   -- {"topic/partition": next offset}
);
INSERT INTO order_history_reader DEFAULT VALUES;

CREATE TABLE order_history_rebuilds (
    id     bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at     timestamptz NOT NULL DEFAULT now(),
    actor  text        NOT NULL,
    reason text        NOT NULL
);

-- For ListActivity. Rows arrive in order of time, so a block range index costs almost nothing to write.
CREATE INDEX saga_log_by_time ON saga_log USING brin (at) WITH (autosummarize = on);

GRANT SELECT, INSERT, DELETE, TRUNCATE ON order_history TO order_service;
GRANT SELECT, UPDATE ON order_history_reader TO order_service;
GRANT SELECT, INSERT ON order_history_rebuilds TO order_service;

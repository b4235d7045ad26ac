CREATE TABLE IF NOT EXISTS outbox (
    position    bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    event_id    uuid NOT NULL DEFAULT gen_random_uuid(),
    aggregate   text NOT NULL,
    version     bigint NOT NULL,
    name        text NOT NULL,
    payload     jsonb NOT NULL,
    traceparent text NOT NULL,
    attempts    integer NOT NULL DEFAULT 0,
    due_at      timestamptz NOT NULL DEFAULT now(),
    UNIQUE (aggregate, version)
);
CREATE INDEX IF NOT EXISTS outbox_due_at_position_idx
    ON outbox (due_at, position);

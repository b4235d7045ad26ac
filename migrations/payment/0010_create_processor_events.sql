-- The processor's events, from webhooks and from polling. Each is a reason to check one payment; what it
-- says of refunds and disputes is not stored.
CREATE TABLE processor_events (
    id              text PRIMARY KEY,                  -- the processor's
    event_type      text NOT NULL,
    intent_id       text NOT NULL,
    payment_id      uuid,                              -- only the events of our own refunds have it
    attempts        integer NOT NULL DEFAULT 0,
    next_attempt_at timestamptz DEFAULT now(),         -- null when it is done
    received_at     timestamptz NOT NULL DEFAULT now(),
    checked_at      timestamptz                        -- of the last check that succeeded
);

CREATE INDEX processor_events_open ON processor_events (next_attempt_at)
    WHERE next_attempt_at IS NOT NULL;
CREATE INDEX processor_events_by_time ON processor_events (received_at);

-- One row: the time of the newest event that polling has found, by the processor's clock.
CREATE TABLE processor_event_cursor (created_at timestamptz NOT NULL);
INSERT INTO processor_event_cursor VALUES ('epoch');

GRANT SELECT, INSERT, UPDATE, DELETE ON processor_events TO payment_service;
GRANT SELECT, UPDATE ON processor_event_cursor TO payment_service;

-- Oldest program: schema 14
--
-- An endpoint gets the events from its first start on, not the days that the topic still has.
CREATE TABLE webhook_endpoints (
    name  text PRIMARY KEY,
    since timestamptz NOT NULL DEFAULT now()
);

-- Events that an endpoint has not acknowledged. For one order, `id` rises in the order of the topic.
CREATE TABLE webhook_deliveries (
    id              bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    endpoint        text NOT NULL,
    order_id        uuid NOT NULL,
    event_id        uuid NOT NULL,
    event_type      text NOT NULL,
    body            text NOT NULL,
    queued_at       timestamptz NOT NULL DEFAULT now(),   -- or when an operator last had it sent again
    attempts        integer NOT NULL DEFAULT 0,
    next_attempt_at timestamptz DEFAULT now(),            -- null once it is given up
    lease_until     timestamptz NOT NULL DEFAULT '-infinity',
    error           text                                  -- of the last attempt
);

CREATE INDEX webhook_deliveries_due ON webhook_deliveries (endpoint, next_attempt_at);
CREATE INDEX webhook_deliveries_by_order ON webhook_deliveries (order_id, endpoint, id);

GRANT SELECT, INSERT ON webhook_endpoints TO order_service;
GRANT SELECT, INSERT, UPDATE, DELETE ON webhook_deliveries TO order_service;
GRANT SELECT ON SEQUENCE webhook_deliveries_id_seq TO order_service;

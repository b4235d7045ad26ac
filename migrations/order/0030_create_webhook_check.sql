-- Oldest program: schema 14
--
-- How far the outbox was compared with the webhooks' inbox, to find events that Kafka has lost. One row while there
-- are endpoints.
CREATE TABLE webhook_check (
    is_only     boolean     PRIMARY KEY DEFAULT true CHECK (is_only),
    event_types text[]      NOT NULL,   -- those that any endpoint wants
    since       timestamptz NOT NULL,   -- earlier events may have been skipped under other settings
    checked_id  bigint      NOT NULL    -- a row number of outbox_events
);

GRANT SELECT, INSERT, UPDATE, DELETE ON webhook_check TO order_service;

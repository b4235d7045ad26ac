-- Oldest program: schema 33
--
-- A restore sets versions back, so two events can have the same one. Building the index makes only the history wait.
CREATE UNIQUE INDEX IF NOT EXISTS order_history_by_event ON order_history (aggregate_id, service, version, event_id);
ALTER TABLE order_history
    DROP CONSTRAINT order_history_pkey,
    ADD CONSTRAINT order_history_by_event PRIMARY KEY USING INDEX order_history_by_event;

-- Oldest program: schema 11
--
-- A comment's lock blocks no reads or writes, but it conflicts with VACUUM. Autovacuum yields only to somebody who has
-- waited for deadlock_timeout, which is 1 s by default.
SET LOCAL lock_timeout = '5s';

COMMENT ON TABLE stock IS
    'The units of each SKU. A conditional update reserves them only if on_hand - reserved is enough.';
COMMENT ON TABLE reservations IS
    'One row for each reservation. A PENDING one has a TTL, which ends at expires_at.';
COMMENT ON TABLE reservation_lines IS
    'The SKUs and quantities of each reservation.';
COMMENT ON TABLE stock_journal IS
    'Each change of stock. A SKU''s rows add up to its stock, together with archived_journal.';
COMMENT ON TABLE command_guards IS
    'Inbox for commands, called the guard: one row for each step and direction of a saga, with its outcome.';
COMMENT ON TABLE outbox_events IS
    'Outbox: each event, inserted in the transaction of the change that it reports.';
COMMENT ON TABLE outbox_pending IS
    'Outbox: the events that Kafka has not acknowledged yet.';

-- Oldest program: schema 15
--
-- A comment's lock blocks no reads or writes, but it conflicts with VACUUM. Autovacuum yields only to somebody who has
-- waited for deadlock_timeout, which is 1 s by default.
SET LOCAL lock_timeout = '5s';

COMMENT ON TABLE payments IS
    'One row for each payment, with its status and the lease of its worker.';
COMMENT ON TABLE refunds IS
    'One row for each refund. Its idempotency key derives from this row.';
COMMENT ON TABLE gateway_attempts IS
    'A log of the calls to the card processor.';
COMMENT ON TABLE ledger_entries IS
    'Each movement of money, as two entries that sum to zero.';
COMMENT ON TABLE command_guards IS
    'Inbox for commands, called the guard: one row for each step and direction of a saga, with its outcome.';
COMMENT ON TABLE processor_events IS
    'Inbox for the card processor''s events: each is stored once, whether a webhook or polling brings it.';
COMMENT ON TABLE outbox_events IS
    'Outbox: each event, inserted in the transaction of the change that it reports.';
COMMENT ON TABLE outbox_pending IS
    'Outbox: the events that Kafka has not acknowledged yet.';

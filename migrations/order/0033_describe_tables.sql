-- Oldest program: schema 14
--
-- A comment's lock blocks no reads or writes, but it conflicts with VACUUM. Autovacuum yields only to somebody who has
-- waited for deadlock_timeout, which is 1 s by default.
SET LOCAL lock_timeout = '5s';

COMMENT ON TABLE orders IS
    'One row for each order, with its lines and its state.';
COMMENT ON TABLE products IS
    'What can be ordered, and its price.';
COMMENT ON TABLE sagas IS
    'One row for each saga: its step, its outstanding command and its timer.';
COMMENT ON TABLE idempotency_keys IS
    'The clients'' idempotency keys, each with the response that a repeated call gets.';
COMMENT ON TABLE inbox_messages IS
    'Inbox for events: the ID of each one that was handled, inserted in the transaction of its effect.';
COMMENT ON TABLE dead_letters IS
    'Inbox: the events that cannot be handled, kept for an operator.';
COMMENT ON TABLE outbox_events IS
    'Outbox: each event, inserted in the transaction of the change that it reports.';
COMMENT ON TABLE outbox_pending IS
    'Outbox: the events that Kafka has not acknowledged yet.';

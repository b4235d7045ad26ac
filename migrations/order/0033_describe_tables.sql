-- Oldest program: schema 14
--
-- A comment's lock blocks no reads or writes, but it conflicts with VACUUM. Autovacuum yields after deadlock_timeout,
-- which is 1 s by default. Other vacuums can take hours, and no start should wait that long for a comment.
SET LOCAL lock_timeout = '2s';

DO $$
DECLARE
    name text;
    description text;
BEGIN
    FOR name, description IN VALUES
        ('orders',
         'One row for each order, with its lines and its state.'),
        ('products',
         'What can be ordered, and its price.'),
        ('sagas',
         'One row for each saga: its step, its outstanding command and its timer.'),
        ('idempotency_keys',
         'The clients'' idempotency keys, each with the response that a repeated call gets.'),
        ('inbox_messages',
         'Inbox for events: the ID of each one that was handled, inserted in the transaction of its effect.'),
        ('dead_letters',
         'Inbox: the events that cannot be handled, kept for an operator.'),
        ('outbox_events',
         'Outbox: each event, inserted in the transaction of the change that it reports.'),
        ('outbox_pending',
         'Outbox: the events that Kafka has not acknowledged yet.')
    LOOP
        BEGIN
            EXECUTE format('COMMENT ON TABLE %I IS %L', name, description);
        EXCEPTION WHEN lock_not_available THEN
            RAISE WARNING 'table % is locked, and stays without a comment', name;
        END;
    END LOOP;
END $$;

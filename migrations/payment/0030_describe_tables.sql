-- Oldest program: schema 15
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
        ('payments',
         'One row for each payment, with its status and the lease of its worker.'),
        ('refunds',
         'One row for each refund. Its idempotency key derives from this row.'),
        ('gateway_attempts',
         'A log of the calls to the card processor.'),
        ('ledger_entries',
         'Each movement of money, as two entries that sum to zero.'),
        ('command_guards',
         'Inbox for commands, called the guard: one row for each step and direction of a saga, with its outcome.'),
        ('processor_events',
         'Inbox for the card processor''s events: each about a refund or a dispute is stored once.'),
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

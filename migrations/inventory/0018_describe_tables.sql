-- Oldest program: schema 11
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
        ('stock',
         'The units of each SKU. A conditional update reserves them only if on_hand - reserved is enough.'),
        ('reservations',
         'One row for each reservation. A PENDING one has a TTL, which ends at expires_at.'),
        ('reservation_lines',
         'The SKUs and quantities of each reservation.'),
        ('stock_journal',
         'Each change of stock. A SKU''s rows add up to its stock, together with archived_journal.'),
        ('command_guards',
         'Inbox for commands, called the guard: one row for each step and direction of a saga, with its outcome.'),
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

-- Oldest program: schema 15
--
-- One row: the identity of this database, which its backups keep, and whether it has been restored.
CREATE TABLE installation (
    is_only    boolean     PRIMARY KEY DEFAULT true CHECK (is_only),
    id         uuid        NOT NULL,
    created_at timestamptz NOT NULL,
    -- The OIDs of the database and of this table, which a restore changes. Null until the service has started.
    location   text
);

DO $$
DECLARE
    created  timestamptz;
    identity uuid;
BEGIN
    -- Derived from the first migration, so that a backup from before this one gets the same identity again.
    IF to_regclass('_sqlx_migrations') IS NOT NULL THEN
        SELECT min(installed_on) INTO created FROM _sqlx_migrations;
    END IF;
    identity := coalesce(left(encode(sha256(timestamptz_send(created) || 'payment'), 'hex'), 32)::uuid, gen_random_uuid());
    INSERT INTO installation (id, created_at) VALUES (identity, coalesce(created, 'epoch'));
    -- The relay adds the identity to each record as a header. This does the same for Debezium.
    EXECUTE replace(pg_get_functiondef('outbox_to_log'::regproc), '''ce_specversion''',
                    format('''ce_installation'', %L, ''ce_specversion''', identity));
END $$;

GRANT SELECT, UPDATE (location) ON installation TO payment_service;

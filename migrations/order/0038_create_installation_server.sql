-- Oldest program: schema 33
--
-- One row. A promoted standby and the snapshot of a disk keep all ids, so only the topic shows that they lack changes.
-- These are no columns of `installation`, because logical replication would overwrite its mark with each update.
CREATE TABLE installation_server (
    is_only        boolean     PRIMARY KEY DEFAULT true CHECK (is_only),
    -- pg_postmaster_start_time() of the server on which the service has last checked this database.
    started_at     timestamptz NOT NULL,
    -- When that server was first seen. Null once the comparison with the topic has ended.
    changed_at     timestamptz,
    -- An event up to this time is no sign of a loss if the outbox lacks it.
    complete_until timestamptz NOT NULL
);
INSERT INTO installation_server (started_at, complete_until) VALUES (pg_postmaster_start_time(), now());

-- Accounts for deleted events, and for those that a recovery has found to be lost. Triggers, so that it also holds if
-- an administrator or an earlier release does that.
CREATE FUNCTION installation_account() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    until timestamptz := now();
BEGIN
    IF TG_OP = 'DELETE' THEN
        SELECT max(created_at) INTO until FROM deleted;
    END IF;
    UPDATE installation_server SET complete_until = until WHERE complete_until < until;
    RETURN NULL;
END $$;
CREATE TRIGGER installation_account_delete AFTER DELETE ON outbox_events REFERENCING OLD TABLE AS deleted
    FOR EACH STATEMENT EXECUTE FUNCTION installation_account();
CREATE TRIGGER installation_account_truncate AFTER TRUNCATE ON outbox_events EXECUTE FUNCTION installation_account();
CREATE TRIGGER installation_account_mark AFTER UPDATE OF location ON installation EXECUTE FUNCTION installation_account();

GRANT SELECT, UPDATE ON installation_server TO order_service;

//! The tables of the libraries, and scripts as numbered migrations.

use sqlx::{
    SqlStr,
    migrate::{Migration, MigrationType},
};

const WAITING_COMMANDS: &str = "-- Commands whose handler has replied that they wait.
CREATE TABLE waiting_commands (
    saga_id uuid NOT NULL,
    step    text NOT NULL,
    reason  text NOT NULL,
    PRIMARY KEY (saga_id, step)
);";

const OUTSIDE_CALLS: &str = "-- Oldest program: schema 7
-- The latest attempt of a step that calls another system. Command and undo share the row, so only one of them runs.
CREATE TABLE outside_calls (
    saga_id       uuid    NOT NULL,
    step          text    NOT NULL,
    direction     text    NOT NULL,
    attempt       integer NOT NULL, -- counts both directions, from 1
    running_until timestamptz,      -- the lease; null once the attempt has ended
    error         text,             -- if it has ended without an outcome
    refusal       text,             -- with the error: the reason of a refusal that cannot be the outcome
    PRIMARY KEY (saga_id, step)
);
-- A service with a restricted role gets the rights that it has on the guards.
DO $$ DECLARE granted record; BEGIN
    FOR granted IN SELECT grantee::regrole AS role, privilege_type FROM pg_class, aclexplode(relacl)
                    WHERE oid = 'command_guards'::regclass AND grantee <> 0 LOOP
        EXECUTE format('GRANT %s ON outside_calls TO %s', granted.privilege_type, granted.role);
    END LOOP;
END $$;";

/// [`tercet_inbox::PURGE_INDEX`], with the line that lets a former program start.
const INBOX_PURGE_INDEX: &str = "-- Oldest program: schema 7
CREATE INDEX IF NOT EXISTS inbox_messages_by_time ON inbox_messages (received_at);
DROP INDEX IF EXISTS inbox_messages_received_at;";

const DELETED_GUARDS: &str = "-- Oldest program: schema 7
-- Sagas up to this id may have lost their guards to the retention. Empty until the first guard is deleted.
CREATE TABLE deleted_guards (
    only_row       boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    newest_saga_id uuid    NOT NULL
);
-- On one guard of an old saga: when its latest command arrived, to within an hour.
ALTER TABLE command_guards ADD COLUMN used_at timestamptz;
-- A service with a restricted role gets the rights that it has on the guards.
DO $$ DECLARE granted record; BEGIN
    FOR granted IN SELECT grantee::regrole AS role, privilege_type FROM pg_class, aclexplode(relacl)
                    WHERE oid = 'command_guards'::regclass AND grantee <> 0 LOOP
        EXECUTE format('GRANT %s ON deleted_guards TO %s', granted.privilege_type, granted.role);
    END LOOP;
END $$;";

/// [`tercet_inbox::DEAD_LETTER_INDEX`], with the line that lets a former program start.
const DEAD_LETTER_INDEX: &str = "-- Oldest program: schema 7
CREATE INDEX IF NOT EXISTS dead_letters_open ON dead_letters (id) INCLUDE (consumer) WHERE redriven_at IS NULL;";

/// [`tercet_outbox::debezium::RIGHTS`], with the line that lets a former program start.
const SWITCH_RIGHTS: &str = "-- Oldest program: schema 7
DO $$ DECLARE switcher text; BEGIN
    EXECUTE 'REVOKE EXECUTE ON FUNCTION outbox_apply_switch() FROM PUBLIC';
    FOR switcher IN SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END FROM pg_class, aclexplode(relacl)
                     WHERE oid = 'outbox_debezium'::regclass AND privilege_type = 'UPDATE' LOOP
        EXECUTE 'GRANT EXECUTE ON FUNCTION outbox_apply_switch() TO ' || switcher;
    END LOOP;
END $$;";

const GRANTED: &str = "-- Oldest program: schema 7
-- What a role has got from a start. No later start grants it again, so that a REVOKE lasts.
CREATE TABLE tercet_granted (
    role text NOT NULL,
    name text NOT NULL, -- of a table, a view or a sequence, with its schema
    made int  NOT NULL, -- how many statements of the scripts create it
    PRIMARY KEY (role, name, made)
);";

const DECISIONS: &str = "-- Oldest program: schema 7
-- Where a decision meets the command that waits for it.
CREATE TABLE tercet_decisions (
    saga_id    uuid NOT NULL,
    step       text NOT NULL, -- as in its guard, so an operator's retry has a row of its own
    subject_id uuid,          -- null until its command waits
    reply      jsonb,         -- null until it is decided
    created_at timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (saga_id, step)
);
CREATE INDEX ON tercet_decisions (subject_id);";

const ABANDONED: &str = "-- Oldest program: schema 7
-- Steps that their sagas have left without an outcome. They take no decision.
CREATE TABLE tercet_abandoned (
    saga_id uuid NOT NULL,
    step    text NOT NULL,
    untold  text, -- the participant, until it has confirmed this row
    PRIMARY KEY (saga_id, step)
);
CREATE INDEX ON tercet_abandoned (untold, saga_id, step) WHERE untold IS NOT NULL;";

const OLDEST_PROGRAM: &str = "-- Oldest program: schema 15
-- Changes nothing. Older programs would ignore the decisions and the abandoned steps.";

const QUEUED_CALLS: &str = "-- Oldest program: schema 15
-- Calls to another system that wait for their turn. A row is deleted when its attempt begins.
CREATE TABLE tercet_queued_calls (
    saga_id       uuid        NOT NULL,
    step          text        NOT NULL,
    direction     text        NOT NULL,
    handler       text        NOT NULL, -- participant/name
    orchestrator  text        NOT NULL, -- the service of its saga; empty if that has given no name
    turn          timestamptz NOT NULL, -- the order of the queue; no call begins before it
    request       jsonb       NOT NULL,
    begin_by      timestamptz,          -- its saga's deadline, up to the pivot
    is_asleep     boolean     NOT NULL, -- its saga no longer asks
    put_offs      integer     NOT NULL, -- how often in a row the system has answered 'not now'
    put_off_since timestamptz,
    PRIMARY KEY (saga_id, step)
);
CREATE INDEX ON tercet_queued_calls (handler, orchestrator, (put_offs > 0), turn);
-- The rate and the pauses of a system, for all replicas. Each of its handlers has a copy, because a release may add one.
CREATE TABLE tercet_paces (
    handler     text PRIMARY KEY,
    last_call   timestamptz,
    next_call   timestamptz, -- the end of a pause
    next_repeat timestamptz  -- the same for the calls that were put off
);
-- When another service had last reported all the steps that its sagas have abandoned.
CREATE TABLE tercet_orchestrators (
    participant text        NOT NULL,
    name        text        NOT NULL,
    reported_at timestamptz NOT NULL,
    PRIMARY KEY (participant, name)
);
-- The service that must report the step, also if its present release lacks the saga's kind.
ALTER TABLE tercet_abandoned ADD COLUMN orchestrator text;";

const LINEAGE: &str = "-- Oldest program: schema 15
-- Shows whether this is still the database that the service has last seen. It is empty until the first start.
CREATE TABLE tercet_lineage (
    is_only     boolean     PRIMARY KEY DEFAULT true CHECK (is_only),
    written_by  text,                 -- the row's own xmin, which a dump does not keep
    location    text        NOT NULL, -- the ids of this table and its database
    beat_at     timestamptz NOT NULL, -- rises each second while a replica runs
    gap         tstzrange,            -- the time without beats around the latest crash that seemed to lose nothing
    restored_at timestamptz           -- when the latest restore was noticed
);
-- PostgreSQL empties it after a crash, on a standby, and in a base backup or the snapshot of a disk.
CREATE UNLOGGED TABLE tercet_unbroken (is_only boolean PRIMARY KEY DEFAULT true CHECK (is_only));
CREATE VIEW tercet_lineage_state AS
SELECT (xmin::text = written_by AND location = concat(tableoid, '/', database)) IS TRUE AS is_original,
       EXISTS (TABLE tercet_unbroken) AS is_unbroken, beat_at, gap, restored_at
  FROM tercet_lineage, (SELECT oid AS database FROM pg_database WHERE datname = current_database()) AS own;
CREATE FUNCTION tercet_restored_at() RETURNS timestamptz STABLE LANGUAGE plpgsql AS $$ BEGIN
    IF EXISTS (SELECT FROM tercet_lineage_state WHERE NOT (is_original AND is_unbroken)) THEN
        RAISE cannot_connect_now USING MESSAGE = 'the service has yet to check whether this database was restored';
    END IF;
    RETURN (SELECT restored_at FROM tercet_lineage);
END $$;
-- For an operator who knows that no saga has gone on in the lost time. Returns how many it has released.
CREATE FUNCTION tercet_release_restored() RETURNS bigint LANGUAGE sql SET search_path FROM CURRENT AS $$
    WITH behind AS (SELECT id FROM sagas WHERE status = 'RUNNING'
                       AND EXISTS (SELECT FROM saga_log WHERE (saga_id, entry, detail) = (id, 'RESUMED', 'RESTORED')) ORDER BY id FOR UPDATE),
    released AS (UPDATE sagas SET stuck_reason = nullif(stuck_reason, 'MAY_BE_BEHIND'), epoch = epoch + 1, version = version + 1,
                        next_action_at = now() FROM behind WHERE sagas.id = behind.id RETURNING sagas.*),
    lines AS (INSERT INTO saga_log (saga_id, entry, step, direction, detail) SELECT id, 'RESUMED', step, direction, 'CAUGHT_UP' FROM released)
    SELECT count(*) FROM released
$$;";

const ADMIT: &str = "-- Oldest program: schema 15
-- Inserts the guard of a forward command with its outcome, and fails unless that command is new. A function keeps its plan.
CREATE FUNCTION tercet_admit(hex text) RETURNS void LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE it jsonb := convert_from(decode(hex, 'hex'), 'UTF8');
BEGIN
    INSERT INTO command_guards (saga_id, step, direction, command_id, epoch, outcome)
    SELECT (it->>0)::uuid, it->>1, 'FORWARD', it->>2, (it->>3)::bigint, it->4
     WHERE NOT EXISTS (SELECT FROM command_guards WHERE saga_id = (it->>0)::uuid AND epoch > (it->>3)::bigint);
    IF NOT FOUND THEN
        RAISE 'the saga has a higher epoch';
    END IF;
END $$;";

/// Append only: the position is the version.
pub(crate) const LIBRARIES: [&str; 19] = [
    tercet_outbox::SCHEMA,
    tercet_outbox::debezium::SCHEMA,
    tercet_inbox::INBOX_SCHEMA,
    tercet_command_guard::SCHEMA,
    tercet_saga_postgres::SCHEMA,
    tercet_saga_postgres::SLEEP_INDEX,
    WAITING_COMMANDS,
    OUTSIDE_CALLS,
    INBOX_PURGE_INDEX,
    DELETED_GUARDS,
    DEAD_LETTER_INDEX,
    SWITCH_RIGHTS,
    GRANTED,
    DECISIONS,
    ABANDONED,
    OLDEST_PROGRAM,
    QUEUED_CALLS,
    LINEAGE,
    ADMIT,
];
pub(crate) const FIRST_OWN_VERSION: i64 = 1001;

pub(crate) fn migrations(first: i64, scripts: &[&'static str]) -> Vec<Migration> {
    let migration = |(version, sql): (i64, &&'static str)| {
        let (name, kind) = (format!("migration {version}"), MigrationType::Simple);
        let is_alone = sql.starts_with("-- no-transaction");
        Migration::new(
            version,
            name.into(),
            kind,
            SqlStr::from_static(sql),
            is_alone,
        )
    };
    (first..).zip(scripts).map(migration).collect()
}

#[cfg(test)]
mod tests {
    use tercet_testbed::postgres::{TestDatabase, tables_without_replica_identity};

    #[tokio::test]
    async fn every_library_table_has_a_replica_identity() {
        let database = TestDatabase::from_sql("libraries", &super::LIBRARIES).await;
        assert_eq!(
            tables_without_replica_identity(database.pool()).await,
            [""; 0]
        );
    }

    #[test]
    fn copied_scripts_are_those_of_the_libraries() {
        let statements = |sql: &'static str| sql.lines().filter(|it| !it.starts_with("--"));
        for (copy, original) in [
            (super::INBOX_PURGE_INDEX, tercet_inbox::PURGE_INDEX),
            (super::DEAD_LETTER_INDEX, tercet_inbox::DEAD_LETTER_INDEX),
            (super::SWITCH_RIGHTS, tercet_outbox::debezium::RIGHTS),
        ] {
            assert!(statements(copy).eq(statements(original)));
        }
    }
}

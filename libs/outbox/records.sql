-- Outbox: records as they are given, versions that the outbox counts, and checks of the arguments.
-- Copy this file into a migration of your own, after the outbox's. It rewrites no row.

-- NULL for an event of outbox_records. So a relay before 0.1.11 stops there, and does not publish a wrong value.
ALTER TABLE outbox_events ALTER payload DROP NOT NULL;

CREATE TABLE outbox_records (
    id           bigint PRIMARY KEY,                     -- outbox_events.id
    value        bytea,                                  -- NULL for a tombstone
    content_type text,
    CONSTRAINT outbox_records_value_needs_a_content_type CHECK ((value IS NULL) = (content_type IS NULL))
);

-- A record goes with its event. A foreign key would make a TRUNCATE of the events fail.
CREATE FUNCTION outbox_delete_records() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    EXECUTE 'DELETE FROM ' || quote_ident(TG_TABLE_SCHEMA) || '.outbox_records'
        || CASE TG_OP WHEN 'DELETE' THEN ' WHERE id = ' || OLD.id::bigint ELSE '' END;
    RETURN NULL;
END $$;
REVOKE EXECUTE ON FUNCTION outbox_delete_records FROM PUBLIC;
CREATE TRIGGER outbox_delete_record AFTER DELETE ON outbox_events
    FOR EACH ROW WHEN (OLD.payload IS NULL) EXECUTE FUNCTION outbox_delete_records();
CREATE TRIGGER outbox_delete_records AFTER TRUNCATE ON outbox_events EXECUTE FUNCTION outbox_delete_records();

-- A row outlives its aggregate and its events, so that an id that is used again continues to count.
CREATE TABLE outbox_versions (
    aggregate_type text,
    aggregate_id   text,
    version        bigint NOT NULL,
    PRIMARY KEY (aggregate_type, aggregate_id)
);

-- Tools that generate migrations from models drop the tables that they do not know. That now fails, and names this view.
CREATE VIEW outbox_tables_must_be_excluded_from_generated_migrations AS
SELECT true AS is_unused
  FROM outbox_events, outbox_pending, outbox_decisions, outbox_partitions, outbox_relays, outbox_records, outbox_versions
 WHERE false;

-- Some drivers encode JSON text a second time, and PHP writes an empty object as [].
CREATE FUNCTION outbox_object(given jsonb, argument text) RETURNS jsonb
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    IF jsonb_typeof(given) = 'string' AND given #>> '{}' ~ '^[[:space:]]*([{[]|null$)' THEN
        given := (given #>> '{}')::jsonb;
    END IF;
    IF jsonb_typeof(given) = 'object' THEN
        RETURN given;
    ELSIF given = '[]' OR argument = 'headers' AND coalesce(given, 'null') = 'null' THEN
        RETURN '{}';
    END IF;
    RAISE USING ERRCODE = CASE WHEN given IS NULL THEN 'not_null_violation' ELSE 'invalid_parameter_value' END,
        MESSAGE = concat('the ', argument, ' of an event must be a JSON object, not ', coalesce(jsonb_typeof(given), 'NULL')),
        HINT = 'outbox_append_record publishes any value.';
END $$;

-- What both functions below do. The counter's row stays locked until the commit, so versions commit in order.
-- Its plans may be made while the outbox is empty, and must use the index even then.
CREATE FUNCTION outbox_store(
    event_id uuid, aggregate_type text, aggregate_id text, INOUT version bigint,
    topic text, event_type text, INOUT body jsonb, headers jsonb, OUT id bigint, OUT is_pending boolean
) LANGUAGE plpgsql VOLATILE SET enable_seqscan = off SET jit = off AS $$
#variable_conflict use_column
DECLARE
    written timestamptz;
BEGIN
    IF $4 IS NULL THEN
        INSERT INTO outbox_versions AS counted
        VALUES ($2, $3, 1 + coalesce((SELECT aggregate_version FROM outbox_events
                                       WHERE aggregate_type = $2 AND aggregate_id = $3
                                       ORDER BY aggregate_version DESC LIMIT 1), 0))
            ON CONFLICT (aggregate_type, aggregate_id) DO UPDATE SET version = greatest(counted.version + 1, excluded.version)
        RETURNING counted.version INTO version;
    ELSIF has_table_privilege('outbox_events', 'SELECT') THEN   -- The constraint fails anyway; this adds the hint.
        IF EXISTS (SELECT FROM outbox_events WHERE aggregate_type = $2 AND aggregate_id = $3 AND aggregate_version = $4) THEN
            RAISE unique_violation USING CONSTRAINT = 'outbox_events_aggregate_version', TABLE = 'outbox_events',
                MESSAGE = 'duplicate key value violates unique constraint "outbox_events_aggregate_version"',
                DETAIL = concat($2, ' ', $3, ' already has an event of version ', $4, '.'),
                HINT = 'Your counter went back, or this id was used before. With NULL as the version, the outbox counts.';
        END IF;
    END IF;
    written := clock_timestamp();
    body := body || jsonb_build_object('occurredAt', to_char(written AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'));
    INSERT INTO outbox_events AS e
        (event_id, aggregate_type, aggregate_id, aggregate_version, topic, event_type, payload, headers, created_at)
    VALUES ($1, $2, $3, $4, $5, $6, $7, outbox_object($8, 'headers'), written)
    RETURNING e.id INTO id;
    INSERT INTO outbox_pending (id, partition, aggregate_type, aggregate_id, aggregate_version)
    VALUES (id, outbox_partition($3), $2, $3, $4);
    is_pending := FOUND;                                 -- not if the trigger for Debezium has taken the row
END $$;

-- They have their caller's rights. Without this, stricter default privileges would break outbox_append.
GRANT EXECUTE ON FUNCTION outbox_object, outbox_store TO PUBLIC;

-- Only the body of outbox_append changes, so that it keeps what its owner has set, such as SECURITY DEFINER.
DO $$ BEGIN
    EXECUTE (SELECT replace(pg_get_functiondef(oid), prosrc, $body$
BEGIN
    RETURN QUERY SELECT it.id, it.body FROM outbox_store($1, $2, $3, $4, $5, $6, outbox_object($7, 'body'), $8) AS it;
END $body$) FROM pg_proc WHERE oid = 'outbox_append(uuid, text, text, bigint, text, text, jsonb, jsonb)'::regprocedure);
END $$;

-- Appends a record whose value is published byte for byte, and returns its version. A tombstone has NULL as both its
-- value and its content type, so that a value that is NULL by mistake deletes nothing.
CREATE FUNCTION outbox_append_record(
    event_id uuid, aggregate_type text, aggregate_id text, aggregate_version bigint,
    topic text, event_type text, value bytea, content_type text, headers jsonb
) RETURNS bigint
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    stored record;
BEGIN
    IF (value IS NULL) <> (content_type IS NULL) OR content_type = '' THEN
        RAISE invalid_parameter_value USING MESSAGE = 'a record needs a value and a content type, or neither for a tombstone';
    END IF;
    stored := outbox_store($1, $2, $3, $4, $5, $6, NULL, $9);
    IF NOT stored.is_pending THEN
        RAISE invalid_parameter_value USING MESSAGE = 'Debezium publishes this outbox, and takes only JSON objects',
            HINT = 'Use outbox_append, or switch to the relay.';
    END IF;
    INSERT INTO outbox_records (id, value, content_type) VALUES (stored.id, $7, $8);
    RETURN stored.version;
END $$;

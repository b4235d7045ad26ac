-- Outbox through Debezium: valid CloudEvents attributes for any type of event, and no header for a NULL.
-- Copy this file into a migration of your own, after debezium.sql. It can be repeated.

CREATE OR REPLACE FUNCTION outbox_uri(event_type text) RETURNS text
LANGUAGE sql IMMUTABLE STRICT AS $$
    SELECT CASE WHEN event_type ~ '^[A-Za-z0-9._-]*$' THEN event_type ELSE (
        SELECT string_agg(
                   CASE WHEN piece ~ '[A-Za-z0-9._~!$&''()*+,;=:@/-]' THEN piece
                        ELSE regexp_replace(upper(encode(convert_to(piece, 'UTF8'), 'hex')), '(..)', E'%\\1', 'g') END,
                   '' ORDER BY place)
          FROM unnest(string_to_array(event_type, NULL)) WITH ORDINALITY AS pieces (piece, place)) END
$$;
GRANT EXECUTE ON FUNCTION outbox_uri TO PUBLIC;

-- Only three expressions of the trigger change, so that it keeps what its owner has added.
DO $$ BEGIN
    EXECUTE replace(replace(replace(pg_get_functiondef('outbox_to_log'::regproc),
        'd.schema_base || it.event_type', 'd.schema_base || outbox_uri(it.event_type)'),
        ', e.event_type) AS event_type', ', nullif(e.event_type, ''''), ''untyped'') AS event_type'),
        'jsonb_object_agg(key, coalesce(value, ''null''))', 'jsonb_strip_nulls(jsonb_object_agg(key, value))');
END $$;

-- The database `venue` of that project, after three crashes of its program. Written by pg_dump.
CREATE FUNCTION public.outbox_append(event_id uuid, aggregate_type text, aggregate_id text, aggregate_version bigint, topic text, event_type text, body jsonb, headers jsonb) RETURNS TABLE(id bigint, payload jsonb)
    LANGUAGE plpgsql
    AS $_$
#variable_conflict use_column
DECLARE
    written timestamptz := clock_timestamp();
BEGIN
    INSERT INTO outbox_events AS e
        (event_id, aggregate_type, aggregate_id, aggregate_version, topic, event_type,
         payload, headers, created_at)
    VALUES ($1, $2, $3, $4, $5, $6,
            $7 || jsonb_build_object('occurredAt',
                to_char(written AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')),
            coalesce($8, '{}'), written)
    RETURNING e.id, e.payload INTO id, payload;
    INSERT INTO outbox_pending (id, partition, aggregate_type, aggregate_id, aggregate_version)
    VALUES (id, outbox_partition($3), $2, $3, $4);
    RETURN NEXT;
END $_$;
CREATE FUNCTION public.outbox_apply_switch() RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'public', 'pg_temp'
    AS $$
BEGIN
    LOCK outbox_pending IN SHARE ROW EXCLUSIVE MODE;
    IF (SELECT confirmed_id IS NULL FROM outbox_debezium) THEN
        ALTER TABLE outbox_pending DISABLE TRIGGER outbox_to_log;
    ELSE
        ALTER TABLE outbox_pending ENABLE TRIGGER outbox_to_log;
    END IF;
END $$;
CREATE FUNCTION public.outbox_ascii(json_text text) RETURNS text
    LANGUAGE sql IMMUTABLE STRICT
    AS $$
    SELECT string_agg(
               CASE WHEN code < 128 THEN piece
                    WHEN code < 65536 THEN '\u' || lpad(to_hex(code), 4, '0')
                    ELSE '\u' || to_hex(55232 + (code >> 10)) || '\u' || to_hex(56320 + (code & 1023)) END,
               '' ORDER BY place)
      FROM unnest(string_to_array(json_text, NULL)) WITH ORDINALITY AS it (piece, place), ascii(piece) AS code
$$;
CREATE FUNCTION public.outbox_partition(aggregate_id text) RETURNS smallint
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
    AS $$
    SELECT (get_byte(decode(md5(aggregate_id), 'hex'), 0) & 31)::smallint
$$;
CREATE FUNCTION public.outbox_to_log() RETURNS trigger
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
    message text;
BEGIN
    SELECT (coalesce(own.headers, '{}') || jsonb_build_object(
               'ce_specversion', '1.0', 'ce_id', it.event_id, 'ce_source', d.source, 'ce_subject', e.aggregate_id,
               'ce_time', to_char(e.created_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
               'ce_dataschema', d.schema_base || it.event_type, 'ce_type', it.event_type,
               'ce_aggregatetype', e.aggregate_type, 'ce_aggregateversion', e.aggregate_version::text,
               'content-type', 'application/json',
               'outbox_topic', e.topic, 'outbox_value', coalesce(NEW.stand_in->'payload', e.payload)::text))::text
      INTO message
      FROM outbox_debezium AS d, outbox_events AS e,
           LATERAL (SELECT coalesce(NEW.stand_in->>'event_id', e.event_id::text) AS event_id,
                           coalesce(NEW.stand_in->>'event_type', e.event_type) AS event_type) AS it,
           LATERAL (SELECT jsonb_object_agg(key, coalesce(value, 'null')) AS headers
                      FROM jsonb_each_text(CASE jsonb_typeof(e.headers) WHEN 'object' THEN e.headers END)
                     WHERE NEW.stand_in IS NULL OR key <> 'ce_outcome') AS own
     WHERE d.is_only AND d.confirmed_id IS NOT NULL AND e.id = NEW.id;
    IF message IS NULL THEN
        RETURN NEW;
    END IF;
    IF octet_length(message) > length(message) THEN
        message := outbox_ascii(message);
    END IF;
    PERFORM pg_logical_emit_message(true, 'outbox', message);
    RETURN NULL;
END $$;
CREATE TABLE public._sqlx_migrations (
    version bigint NOT NULL,
    description text NOT NULL,
    installed_on timestamp with time zone DEFAULT now() NOT NULL,
    success boolean NOT NULL,
    checksum bytea NOT NULL,
    execution_time bigint NOT NULL
);
CREATE TABLE public.command_guards (
    saga_id uuid NOT NULL,
    step text NOT NULL,
    direction text NOT NULL,
    command_id text NOT NULL,
    epoch bigint NOT NULL,
    undone boolean DEFAULT false NOT NULL,
    outcome jsonb,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    CONSTRAINT command_guards_direction CHECK ((direction = ANY (ARRAY['FORWARD'::text, 'BACKWARD'::text])))
);
CREATE TABLE public.dead_letter_log (
    seq bigint NOT NULL,
    dead_letter_id bigint NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    entry text NOT NULL,
    actor text NOT NULL,
    detail text NOT NULL,
    CONSTRAINT dead_letter_log_entry CHECK ((entry = ANY (ARRAY['REDRIVE'::text, 'DONE'::text, 'SKIPPED'::text, 'POISON'::text, 'FAILED'::text])))
);
ALTER TABLE public.dead_letter_log ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.dead_letter_log_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.dead_letters (
    id bigint NOT NULL,
    consumer text NOT NULL,
    topic text NOT NULL,
    partition integer NOT NULL,
    kafka_offset bigint NOT NULL,
    message_id text,
    key text,
    payload bytea NOT NULL,
    headers jsonb NOT NULL,
    error text NOT NULL,
    parked_at timestamp with time zone DEFAULT now() NOT NULL,
    redriven_at timestamp with time zone,
    payload_hash bytea GENERATED ALWAYS AS (sha256(payload)) STORED NOT NULL
);
ALTER TABLE public.dead_letters ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.dead_letters_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.inbox_attempts (
    consumer text NOT NULL,
    topic text NOT NULL,
    partition integer NOT NULL,
    kafka_offset bigint NOT NULL,
    attempts integer NOT NULL
);
CREATE TABLE public.inbox_messages (
    consumer text NOT NULL,
    message_id uuid NOT NULL,
    received_at timestamp with time zone DEFAULT now() NOT NULL
);
CREATE TABLE public.inbox_partitions (
    consumer text NOT NULL,
    topic text NOT NULL,
    partition integer NOT NULL
);
CREATE TABLE public.outbox_debezium (
    is_only boolean DEFAULT true NOT NULL,
    confirmed_id bigint,
    epoch bigint DEFAULT 0 NOT NULL,
    has_gap boolean DEFAULT false NOT NULL,
    source text DEFAULT ''::text NOT NULL,
    schema_base text DEFAULT ''::text NOT NULL,
    CONSTRAINT outbox_debezium_is_only_check CHECK (is_only)
);
CREATE TABLE public.outbox_decisions (
    id bigint NOT NULL,
    event_id uuid NOT NULL,
    decision text NOT NULL,
    actor text NOT NULL,
    reason text NOT NULL,
    last_error text,
    stand_in_id uuid,
    decided_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    CONSTRAINT outbox_decisions_actor CHECK ((actor <> ''::text)),
    CONSTRAINT outbox_decisions_decision CHECK ((decision = ANY (ARRAY['REQUEUED'::text, 'DISCARDED'::text]))),
    CONSTRAINT outbox_decisions_reason CHECK ((reason <> ''::text))
);
ALTER TABLE public.outbox_decisions ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.outbox_decisions_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.outbox_events (
    id bigint NOT NULL,
    event_id uuid NOT NULL,
    aggregate_type text NOT NULL,
    aggregate_id text NOT NULL,
    aggregate_version bigint NOT NULL,
    topic text NOT NULL,
    event_type text NOT NULL,
    payload jsonb NOT NULL,
    headers jsonb DEFAULT '{}'::jsonb NOT NULL,
    created_at timestamp with time zone NOT NULL,
    CONSTRAINT outbox_events_version_positive CHECK ((aggregate_version > 0))
);
ALTER TABLE public.outbox_events ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.outbox_events_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.outbox_partitions (
    partition smallint NOT NULL,
    owner text,
    lease_until timestamp with time zone DEFAULT '-infinity'::timestamp with time zone NOT NULL,
    epoch bigint DEFAULT 0 NOT NULL
);
CREATE TABLE public.outbox_pending (
    id bigint NOT NULL,
    partition smallint NOT NULL,
    aggregate_type text NOT NULL,
    aggregate_id text NOT NULL,
    aggregate_version bigint NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    next_attempt_at timestamp with time zone DEFAULT now() NOT NULL,
    held boolean DEFAULT false NOT NULL,
    quarantined_at timestamp with time zone,
    last_error text,
    stand_in jsonb
)
WITH (autovacuum_vacuum_scale_factor='0.0', autovacuum_vacuum_threshold='2000', autovacuum_analyze_scale_factor='0.0', autovacuum_analyze_threshold='5000');
CREATE TABLE public.outbox_relays (
    owner text NOT NULL,
    alive_until timestamp with time zone NOT NULL
);
CREATE TABLE public.saga_definitions (
    kind text NOT NULL,
    version integer NOT NULL,
    hash text NOT NULL,
    first_run_at timestamp with time zone DEFAULT now() NOT NULL
);
CREATE TABLE public.saga_interventions (
    seq bigint NOT NULL,
    saga_id uuid NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    actor text NOT NULL,
    action text NOT NULL,
    reason text NOT NULL,
    version bigint NOT NULL
);
ALTER TABLE public.saga_interventions ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.saga_interventions_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.saga_log (
    seq bigint NOT NULL,
    saga_id uuid NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    entry text NOT NULL,
    step text NOT NULL,
    direction text NOT NULL,
    command_id text,
    detail text NOT NULL
);
ALTER TABLE public.saga_log ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.saga_log_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.sagas (
    id uuid NOT NULL,
    kind text NOT NULL,
    subject_id uuid NOT NULL,
    definition_version integer NOT NULL,
    definition_hash text NOT NULL,
    status text NOT NULL,
    stuck_reason text,
    step text NOT NULL,
    direction text NOT NULL,
    command_id text,
    wait text NOT NULL,
    waiting_reason text,
    attempt integer NOT NULL,
    asks integer NOT NULL,
    epoch bigint NOT NULL,
    version bigint NOT NULL,
    data jsonb NOT NULL,
    learned jsonb,
    failure jsonb,
    traceparent text,
    started_at timestamp with time zone NOT NULL,
    step_since timestamp with time zone NOT NULL,
    next_action_at timestamp with time zone,
    lease_owner text,
    lease_until timestamp with time zone,
    updated_at timestamp with time zone NOT NULL,
    CONSTRAINT sagas_data_is_small CHECK ((octet_length((data)::text) <= 4096)),
    CONSTRAINT sagas_direction_is_known CHECK ((direction = ANY (ARRAY['FORWARD'::text, 'BACKWARD'::text]))),
    CONSTRAINT sagas_live_has_a_command CHECK (((status <> ALL (ARRAY['RUNNING'::text, 'COMPENSATING'::text])) OR (command_id IS NOT NULL))),
    CONSTRAINT sagas_status_is_known CHECK ((status = ANY (ARRAY['RUNNING'::text, 'COMPENSATING'::text, 'COMPLETED'::text, 'COMPENSATED'::text, 'FAILED'::text])))
)
WITH (fillfactor='70');
CREATE TABLE public.schema_compatibility (
    version bigint NOT NULL,
    oldest_program bigint NOT NULL
);
CREATE TABLE public.seats (
    name text NOT NULL,
    booking uuid,
    has_ticket boolean DEFAULT false NOT NULL
);
CREATE TABLE public.waiting_commands (
    saga_id uuid NOT NULL,
    step text NOT NULL,
    reason text NOT NULL
);
INSERT INTO public._sqlx_migrations VALUES (1, 'migration 1', '2026-12-29 21:11:09.228518+00', true, '\x13a7b664f0236c5446b95b2d4c054d96864c94b16c911ee06045b67b0a3977877c47bee33dc16bf85527b62d29c91b87', 61966829);
INSERT INTO public._sqlx_migrations VALUES (2, 'migration 2', '2026-12-29 21:11:09.297863+00', true, '\x973cb143edad7174d12f73e9e076f0d268578e5311ebea3056e068c335db70f55e6bd732cab48c7a02310d2825d7609f', 13940113);
INSERT INTO public._sqlx_migrations VALUES (3, 'migration 3', '2026-12-29 21:11:09.319836+00', true, '\xd6edfeb48dd4491cc3c5fca2f6eeaf9a946cfaaa8a16d8c96e9a0f80320b6cbfc993830c666ab44f79c3b1a1e7515be6', 47072741);
INSERT INTO public._sqlx_migrations VALUES (4, 'migration 4', '2026-12-29 21:11:09.372274+00', true, '\x5b8c234bcd93ee7f979dd1149744a1d1a23eb40da7adc6a1b605430d409d9dc0dfac8bf7503d761b4602cffd444a706a', 7051729);
INSERT INTO public._sqlx_migrations VALUES (5, 'migration 5', '2026-12-29 21:11:09.384651+00', true, '\xa5f9c455d704869effe8ea992f8b459706bd1551ea4b304ee3afe1a8084dee7e2d1ace7c1860c89e5d297d7bd1292f72', 50061625);
INSERT INTO public._sqlx_migrations VALUES (6, 'migration 6', '2026-12-29 21:11:09.441635+00', true, '\xa791bd73d76e7abb4ff705b3e2074d142e2fb61b85b3e6aabf9208a6322717c76371cd2f07884d51e54e4e33f85b99a4', 3640784);
INSERT INTO public._sqlx_migrations VALUES (7, 'migration 7', '2026-12-29 21:11:09.453381+00', true, '\xe1231b323fc1724c7a6982d7682cfba31983c44f595bc3c1e6f77db30d58ab4c6bbcf7eb031f0ace9081c7fc2bbd33f1', 7578235);
INSERT INTO public._sqlx_migrations VALUES (1001, 'migration 1001', '2026-12-29 21:11:09.467877+00', true, '\x7b0c78a5591418e9393b03f103f2c6e12114443b548bffa1de8ffc9a91a92be87128498605ee26de10d76e359aa57dd3', 15448096);
INSERT INTO public.command_guards VALUES ('01a2c3a4-8af3-77e5-9674-c0d7daba88b8', 'hold-seat', 'FORWARD', '01a2c3a4-8af3-77e5-9674-c0d7daba88b8:hold-seat:forward', 1, false, '{"headers": {"ce_sagaid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8", "ce_outcome": "final", "traceparent": "00-2339db34468e79b02eabb839d2a472a5-5fefd38512e738a4-01", "ce_commandid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8:hold-seat:forward", "ce_correlationid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8"}, "payload": {"occurredAt": "2026-12-29T21:11:10.403175Z"}, "event_id": "01a2c3a4-8b3e-7066-8102-1e534d70ce6b", "event_type": "tercet.saga.v1.StepDone"}', '2026-12-29 21:11:10.391081+00');
INSERT INTO public.command_guards VALUES ('01a2c3a4-8af3-77e5-9674-c0d7daba88b8', 'issue-ticket', 'FORWARD', '01a2c3a4-8af3-77e5-9674-c0d7daba88b8:issue-ticket:forward', 1, false, '{"headers": {"ce_sagaid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8", "ce_outcome": "final", "traceparent": "00-3e1ab3ac5d75665224b4b0cba4d47a3b-d820e5be147cafa8-01", "ce_commandid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8:issue-ticket:forward", "ce_correlationid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8"}, "payload": {"occurredAt": "2026-12-29T21:11:10.650149Z"}, "event_id": "01a2c3a4-8c39-766a-97d1-4446f06c9226", "event_type": "tercet.saga.v1.StepDone"}', '2026-12-29 21:11:10.647695+00');
INSERT INTO public.command_guards VALUES ('01a2c3a4-bc2c-7283-b692-ef5b55cc04b3', 'hold-seat', 'FORWARD', '01a2c3a4-bc2c-7283-b692-ef5b55cc04b3:hold-seat:forward', 1, false, '{"headers": {"ce_sagaid": "01a2c3a4-bc2c-7283-b692-ef5b55cc04b3", "ce_outcome": "final", "traceparent": "00-11467ebdbc0809cea96c668c85543409-b68ee71b92c0028b-01", "ce_commandid": "01a2c3a4-bc2c-7283-b692-ef5b55cc04b3:hold-seat:forward", "ce_correlationid": "01a2c3a4-bc2c-7283-b692-ef5b55cc04b3"}, "payload": {"occurredAt": "2026-12-29T21:11:22.973824Z"}, "event_id": "01a2c3a4-bc58-77d8-89af-0828d2920fee", "event_type": "tercet.saga.v1.StepDone"}', '2026-12-29 21:11:22.955218+00');
INSERT INTO public.outbox_debezium VALUES (true, NULL, 0, false, '', '');
INSERT INTO public.outbox_events OVERRIDING SYSTEM VALUE VALUES (1, '01a2c3a4-8b3e-7066-8102-1e534d70ce6b', 'command', '01a2c3a4-8af3-77e5-9674-c0d7daba88b8:hold-seat:forward', 1, 'tercet.venue.events.v1', 'tercet.saga.v1.StepDone', '{"occurredAt": "2026-12-29T21:11:10.403175Z"}', '{"ce_sagaid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8", "ce_outcome": "final", "traceparent": "00-2339db34468e79b02eabb839d2a472a5-5fefd38512e738a4-01", "ce_commandid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8:hold-seat:forward", "ce_correlationid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8"}', '2026-12-29 21:11:10.403175+00');
INSERT INTO public.outbox_events OVERRIDING SYSTEM VALUE VALUES (2, '01a2c3a4-8c39-766a-97d1-4446f06c9226', 'command', '01a2c3a4-8af3-77e5-9674-c0d7daba88b8:issue-ticket:forward', 1, 'tercet.venue.events.v1', 'tercet.saga.v1.StepDone', '{"occurredAt": "2026-12-29T21:11:10.650149Z"}', '{"ce_sagaid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8", "ce_outcome": "final", "traceparent": "00-3e1ab3ac5d75665224b4b0cba4d47a3b-d820e5be147cafa8-01", "ce_commandid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8:issue-ticket:forward", "ce_correlationid": "01a2c3a4-8af3-77e5-9674-c0d7daba88b8"}', '2026-12-29 21:11:10.650149+00');
INSERT INTO public.outbox_events OVERRIDING SYSTEM VALUE VALUES (3, '01a2c3a4-bc58-77d8-89af-0828d2920fee', 'command', '01a2c3a4-bc2c-7283-b692-ef5b55cc04b3:hold-seat:forward', 1, 'tercet.venue.events.v1', 'tercet.saga.v1.StepDone', '{"occurredAt": "2026-12-29T21:11:22.973824Z"}', '{"ce_sagaid": "01a2c3a4-bc2c-7283-b692-ef5b55cc04b3", "ce_outcome": "final", "traceparent": "00-11467ebdbc0809cea96c668c85543409-b68ee71b92c0028b-01", "ce_commandid": "01a2c3a4-bc2c-7283-b692-ef5b55cc04b3:hold-seat:forward", "ce_correlationid": "01a2c3a4-bc2c-7283-b692-ef5b55cc04b3"}', '2026-12-29 21:11:22.973824+00');
INSERT INTO public.outbox_partitions VALUES (4, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (0, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (10, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (9, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (7, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (6, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (12, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (14, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (3, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (13, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (1, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (5, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (2, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (11, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (8, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (29, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (15, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (26, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (24, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (19, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (25, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (31, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (30, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (21, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (17, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (28, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (22, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (20, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (18, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (16, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (27, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_partitions VALUES (23, 'venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:27.669785+00', 2);
INSERT INTO public.outbox_pending VALUES (3, 10, 'command', '01a2c3a4-bc2c-7283-b692-ef5b55cc04b3:hold-seat:forward', 1, 0, '2026-12-29 21:11:22.955218+00', false, NULL, NULL, NULL);
INSERT INTO public.outbox_relays VALUES ('venue-01a2c3a4-ba7b-7337-8f1b-7e9b455ba99f', '2026-12-29 21:11:22.669785+00');
INSERT INTO public.outbox_relays VALUES ('venue-01a2c3a4-bc9f-706d-ab76-2bb9a1020bc0', '2026-12-29 21:11:23.21844+00');
INSERT INTO public.outbox_relays VALUES ('venue-01a2c3a4-be7c-7283-89a8-2993b8bd5e45', '2026-12-29 21:11:23.68186+00');
INSERT INTO public.schema_compatibility VALUES (1, 1);
INSERT INTO public.schema_compatibility VALUES (2, 2);
INSERT INTO public.schema_compatibility VALUES (3, 3);
INSERT INTO public.schema_compatibility VALUES (4, 4);
INSERT INTO public.schema_compatibility VALUES (5, 5);
INSERT INTO public.schema_compatibility VALUES (6, 6);
INSERT INTO public.schema_compatibility VALUES (7, 7);
INSERT INTO public.schema_compatibility VALUES (1001, 1001);
INSERT INTO public.seats VALUES ('A3', NULL, false);
INSERT INTO public.seats VALUES ('A1', '01a2c3a4-8af0-77a8-91cb-30da2d3ccdec', true);
INSERT INTO public.seats VALUES ('A2', '01a2c3a4-bc0e-73f1-a16d-691c75f92d06', false);
SELECT pg_catalog.setval('public.dead_letter_log_seq_seq', 1, false);
SELECT pg_catalog.setval('public.dead_letters_id_seq', 1, false);
SELECT pg_catalog.setval('public.outbox_decisions_id_seq', 1, false);
SELECT pg_catalog.setval('public.outbox_events_id_seq', 3, true);
SELECT pg_catalog.setval('public.saga_interventions_seq_seq', 1, false);
SELECT pg_catalog.setval('public.saga_log_seq_seq', 1, false);
ALTER TABLE ONLY public._sqlx_migrations
    ADD CONSTRAINT _sqlx_migrations_pkey PRIMARY KEY (version);
ALTER TABLE ONLY public.command_guards
    ADD CONSTRAINT command_guards_pkey PRIMARY KEY (saga_id, step, direction);
ALTER TABLE ONLY public.dead_letter_log
    ADD CONSTRAINT dead_letter_log_pkey PRIMARY KEY (seq);
ALTER TABLE ONLY public.dead_letters
    ADD CONSTRAINT dead_letters_once UNIQUE (consumer, topic, partition, kafka_offset, payload_hash);
ALTER TABLE ONLY public.dead_letters
    ADD CONSTRAINT dead_letters_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.inbox_attempts
    ADD CONSTRAINT inbox_attempts_pkey PRIMARY KEY (consumer, topic, partition, kafka_offset);
ALTER TABLE ONLY public.inbox_messages
    ADD CONSTRAINT inbox_messages_pkey PRIMARY KEY (consumer, message_id);
ALTER TABLE ONLY public.inbox_partitions
    ADD CONSTRAINT inbox_partitions_pkey PRIMARY KEY (consumer, topic, partition);
ALTER TABLE ONLY public.outbox_debezium
    ADD CONSTRAINT outbox_debezium_pkey PRIMARY KEY (is_only);
ALTER TABLE ONLY public.outbox_decisions
    ADD CONSTRAINT outbox_decisions_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.outbox_events
    ADD CONSTRAINT outbox_events_aggregate_version UNIQUE (aggregate_type, aggregate_id, aggregate_version);
ALTER TABLE ONLY public.outbox_events
    ADD CONSTRAINT outbox_events_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.outbox_partitions
    ADD CONSTRAINT outbox_partitions_pkey PRIMARY KEY (partition);
ALTER TABLE ONLY public.outbox_pending
    ADD CONSTRAINT outbox_pending_aggregate_version UNIQUE (aggregate_type, aggregate_id, aggregate_version);
ALTER TABLE ONLY public.outbox_pending
    ADD CONSTRAINT outbox_pending_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.outbox_relays
    ADD CONSTRAINT outbox_relays_pkey PRIMARY KEY (owner);
ALTER TABLE ONLY public.saga_definitions
    ADD CONSTRAINT saga_definitions_pkey PRIMARY KEY (kind, version);
ALTER TABLE ONLY public.saga_interventions
    ADD CONSTRAINT saga_interventions_pkey PRIMARY KEY (saga_id, seq);
ALTER TABLE ONLY public.saga_log
    ADD CONSTRAINT saga_log_pkey PRIMARY KEY (saga_id, seq);
ALTER TABLE ONLY public.sagas
    ADD CONSTRAINT sagas_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.schema_compatibility
    ADD CONSTRAINT schema_compatibility_pkey PRIMARY KEY (version);
ALTER TABLE ONLY public.seats
    ADD CONSTRAINT seats_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.waiting_commands
    ADD CONSTRAINT waiting_commands_pkey PRIMARY KEY (saga_id, step);
CREATE INDEX dead_letter_log_by_letter ON public.dead_letter_log USING btree (dead_letter_id, seq);
CREATE INDEX inbox_messages_received_at ON public.inbox_messages USING brin (received_at);
CREATE INDEX outbox_pending_held ON public.outbox_pending USING btree (aggregate_type, aggregate_id, aggregate_version) WHERE held;
CREATE INDEX outbox_pending_quarantined ON public.outbox_pending USING btree (quarantined_at) WHERE (quarantined_at IS NOT NULL);
CREATE INDEX outbox_pending_ready ON public.outbox_pending USING btree (partition, id) WHERE ((NOT held) AND (quarantined_at IS NULL));
CREATE INDEX sagas_by_next_action ON public.sagas USING btree (next_action_at) WHERE (status = ANY (ARRAY['RUNNING'::text, 'COMPENSATING'::text]));
CREATE INDEX sagas_by_start ON public.sagas USING btree (started_at DESC, id DESC);
CREATE INDEX sagas_by_subject ON public.sagas USING btree (subject_id);
CREATE UNIQUE INDEX sagas_one_live_a_subject ON public.sagas USING btree (subject_id) WHERE (status = ANY (ARRAY['RUNNING'::text, 'COMPENSATING'::text]));
CREATE INDEX sagas_without_connection ON public.sagas USING btree (next_action_at) WHERE (wait = 'CANNOT_CONNECT'::text);
CREATE TRIGGER outbox_to_log BEFORE INSERT ON public.outbox_pending FOR EACH ROW EXECUTE FUNCTION public.outbox_to_log();
ALTER TABLE public.outbox_pending DISABLE TRIGGER outbox_to_log;
ALTER TABLE ONLY public.dead_letter_log
    ADD CONSTRAINT dead_letter_log_dead_letter_id_fkey FOREIGN KEY (dead_letter_id) REFERENCES public.dead_letters(id);

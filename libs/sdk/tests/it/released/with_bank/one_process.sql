-- The database of the project of commit a0c8dcce, after three crashes of its program. Written by pg_dump.
SET LOCAL check_function_bodies = false;
CREATE SCHEMA tercet_sdk;
CREATE FUNCTION tercet_sdk.outbox_append(event_id uuid, aggregate_type text, aggregate_id text, aggregate_version bigint, topic text, event_type text, body jsonb, headers jsonb) RETURNS TABLE(id bigint, payload jsonb)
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
CREATE FUNCTION tercet_sdk.outbox_apply_switch() RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'tercet_sdk', 'pg_temp'
    AS $$
BEGIN
    LOCK outbox_pending IN SHARE ROW EXCLUSIVE MODE;
    IF (SELECT confirmed_id IS NULL FROM outbox_debezium) THEN
        ALTER TABLE outbox_pending DISABLE TRIGGER outbox_to_log;
    ELSE
        ALTER TABLE outbox_pending ENABLE TRIGGER outbox_to_log;
    END IF;
END $$;
CREATE FUNCTION tercet_sdk.outbox_ascii(json_text text) RETURNS text
    LANGUAGE sql IMMUTABLE STRICT
    AS $$
    SELECT string_agg(
               CASE WHEN code < 128 THEN piece
                    WHEN code < 65536 THEN '\u' || lpad(to_hex(code), 4, '0')
                    ELSE '\u' || to_hex(55232 + (code >> 10)) || '\u' || to_hex(56320 + (code & 1023)) END,
               '' ORDER BY place)
      FROM unnest(string_to_array(json_text, NULL)) WITH ORDINALITY AS it (piece, place), ascii(piece) AS code
$$;
CREATE FUNCTION tercet_sdk.outbox_partition(aggregate_id text) RETURNS smallint
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
    AS $$
    SELECT (get_byte(decode(md5(aggregate_id), 'hex'), 0) & 31)::smallint
$$;
CREATE FUNCTION tercet_sdk.outbox_to_log() RETURNS trigger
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
CREATE TABLE public.seats (
    name text NOT NULL,
    booking uuid,
    paid_by uuid
);
CREATE TABLE tercet_sdk._compatibility (
    version bigint NOT NULL,
    oldest_program bigint NOT NULL
);
CREATE TABLE tercet_sdk._compatibility_outings (
    version bigint NOT NULL,
    oldest_program bigint NOT NULL
);
CREATE TABLE tercet_sdk._compatibility_venue (
    version bigint NOT NULL,
    oldest_program bigint NOT NULL
);
CREATE TABLE tercet_sdk._migrations (
    version bigint NOT NULL,
    description text NOT NULL,
    installed_on timestamp with time zone DEFAULT now() NOT NULL,
    success boolean NOT NULL,
    checksum bytea NOT NULL,
    execution_time bigint NOT NULL
);
CREATE TABLE tercet_sdk._migrations_outings (
    version bigint NOT NULL,
    description text NOT NULL,
    installed_on timestamp with time zone DEFAULT now() NOT NULL,
    success boolean NOT NULL,
    checksum bytea NOT NULL,
    execution_time bigint NOT NULL
);
CREATE TABLE tercet_sdk._migrations_venue (
    version bigint NOT NULL,
    description text NOT NULL,
    installed_on timestamp with time zone DEFAULT now() NOT NULL,
    success boolean NOT NULL,
    checksum bytea NOT NULL,
    execution_time bigint NOT NULL
);
CREATE TABLE tercet_sdk.command_guards (
    saga_id uuid NOT NULL,
    step text NOT NULL,
    direction text NOT NULL,
    command_id text NOT NULL,
    epoch bigint NOT NULL,
    undone boolean DEFAULT false NOT NULL,
    outcome jsonb,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    used_at timestamp with time zone,
    CONSTRAINT command_guards_direction CHECK ((direction = ANY (ARRAY['FORWARD'::text, 'BACKWARD'::text])))
);
CREATE TABLE tercet_sdk.dead_letter_log (
    seq bigint NOT NULL,
    dead_letter_id bigint NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    entry text NOT NULL,
    actor text NOT NULL,
    detail text NOT NULL,
    CONSTRAINT dead_letter_log_entry CHECK ((entry = ANY (ARRAY['REDRIVE'::text, 'DONE'::text, 'SKIPPED'::text, 'POISON'::text, 'FAILED'::text])))
);
ALTER TABLE tercet_sdk.dead_letter_log ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME tercet_sdk.dead_letter_log_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE tercet_sdk.dead_letters (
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
ALTER TABLE tercet_sdk.dead_letters ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME tercet_sdk.dead_letters_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE tercet_sdk.deleted_guards (
    only_row boolean DEFAULT true NOT NULL,
    newest_saga_id uuid NOT NULL,
    CONSTRAINT deleted_guards_only_row_check CHECK (only_row)
);
CREATE TABLE tercet_sdk.inbox_attempts (
    consumer text NOT NULL,
    topic text NOT NULL,
    partition integer NOT NULL,
    kafka_offset bigint NOT NULL,
    attempts integer NOT NULL
);
CREATE TABLE tercet_sdk.inbox_messages (
    consumer text NOT NULL,
    message_id uuid NOT NULL,
    received_at timestamp with time zone DEFAULT now() NOT NULL
);
CREATE TABLE tercet_sdk.inbox_partitions (
    consumer text NOT NULL,
    topic text NOT NULL,
    partition integer NOT NULL
);
CREATE TABLE tercet_sdk.outbox_debezium (
    is_only boolean DEFAULT true NOT NULL,
    confirmed_id bigint,
    epoch bigint DEFAULT 0 NOT NULL,
    has_gap boolean DEFAULT false NOT NULL,
    source text DEFAULT ''::text NOT NULL,
    schema_base text DEFAULT ''::text NOT NULL,
    CONSTRAINT outbox_debezium_is_only_check CHECK (is_only)
);
CREATE TABLE tercet_sdk.outbox_decisions (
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
ALTER TABLE tercet_sdk.outbox_decisions ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME tercet_sdk.outbox_decisions_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE tercet_sdk.outbox_events (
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
ALTER TABLE tercet_sdk.outbox_events ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME tercet_sdk.outbox_events_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE tercet_sdk.outbox_partitions (
    partition smallint NOT NULL,
    owner text,
    lease_until timestamp with time zone DEFAULT '-infinity'::timestamp with time zone NOT NULL,
    epoch bigint DEFAULT 0 NOT NULL
);
CREATE TABLE tercet_sdk.outbox_pending (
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
CREATE TABLE tercet_sdk.outbox_relays (
    owner text NOT NULL,
    alive_until timestamp with time zone NOT NULL
);
CREATE TABLE tercet_sdk.outside_calls (
    saga_id uuid NOT NULL,
    step text NOT NULL,
    direction text NOT NULL,
    attempt integer NOT NULL,
    running_until timestamp with time zone,
    error text,
    refusal text
);
CREATE TABLE tercet_sdk.saga_definitions (
    kind text NOT NULL,
    version integer NOT NULL,
    hash text NOT NULL,
    first_run_at timestamp with time zone DEFAULT now() NOT NULL
);
CREATE TABLE tercet_sdk.saga_interventions (
    seq bigint NOT NULL,
    saga_id uuid NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    actor text NOT NULL,
    action text NOT NULL,
    reason text NOT NULL,
    version bigint NOT NULL
);
ALTER TABLE tercet_sdk.saga_interventions ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME tercet_sdk.saga_interventions_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE tercet_sdk.saga_log (
    seq bigint NOT NULL,
    saga_id uuid NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    entry text NOT NULL,
    step text NOT NULL,
    direction text NOT NULL,
    command_id text,
    detail text NOT NULL
);
ALTER TABLE tercet_sdk.saga_log ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME tercet_sdk.saga_log_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE tercet_sdk.sagas (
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
CREATE TABLE tercet_sdk.waiting_commands (
    saga_id uuid NOT NULL,
    step text NOT NULL,
    reason text NOT NULL
);
INSERT INTO public.seats VALUES ('A1', '0c03c797-424a-5bbf-94c4-afb18ecca9c3', '01a2d592-df1f-7149-a445-2ef29b5ea460');
INSERT INTO public.seats VALUES ('A2', 'e4816b9a-0268-5ea9-9e83-34dde2b8b767', NULL);
INSERT INTO public.seats VALUES ('A3', 'a1eec2bf-4ac3-59a9-8192-e8746ea1d20c', NULL);
INSERT INTO tercet_sdk._compatibility VALUES (1, 1);
INSERT INTO tercet_sdk._compatibility VALUES (2, 2);
INSERT INTO tercet_sdk._compatibility VALUES (3, 3);
INSERT INTO tercet_sdk._compatibility VALUES (4, 4);
INSERT INTO tercet_sdk._compatibility VALUES (5, 5);
INSERT INTO tercet_sdk._compatibility VALUES (6, 6);
INSERT INTO tercet_sdk._compatibility VALUES (7, 7);
INSERT INTO tercet_sdk._compatibility VALUES (8, 7);
INSERT INTO tercet_sdk._compatibility VALUES (9, 7);
INSERT INTO tercet_sdk._compatibility VALUES (10, 7);
INSERT INTO tercet_sdk._compatibility VALUES (11, 7);
INSERT INTO tercet_sdk._compatibility_venue VALUES (1001, 1001);
INSERT INTO tercet_sdk._migrations VALUES (1, 'migration 1', '2027-01-02 08:44:59.542946+00', true, '\x13a7b664f0236c5446b95b2d4c054d96864c94b16c911ee06045b67b0a3977877c47bee33dc16bf85527b62d29c91b87', 169249947);
INSERT INTO tercet_sdk._migrations VALUES (2, 'migration 2', '2027-01-02 08:44:59.775121+00', true, '\x973cb143edad7174d12f73e9e076f0d268578e5311ebea3056e068c335db70f55e6bd732cab48c7a02310d2825d7609f', 93862817);
INSERT INTO tercet_sdk._migrations VALUES (3, 'migration 3', '2027-01-02 08:44:59.969568+00', true, '\xd6edfeb48dd4491cc3c5fca2f6eeaf9a946cfaaa8a16d8c96e9a0f80320b6cbfc993830c666ab44f79c3b1a1e7515be6', 105316714);
INSERT INTO tercet_sdk._migrations VALUES (4, 'migration 4', '2027-01-02 08:45:00.136867+00', true, '\x5b8c234bcd93ee7f979dd1149744a1d1a23eb40da7adc6a1b605430d409d9dc0dfac8bf7503d761b4602cffd444a706a', 58651546);
INSERT INTO tercet_sdk._migrations VALUES (5, 'migration 5', '2027-01-02 08:45:00.262719+00', true, '\xa5f9c455d704869effe8ea992f8b459706bd1551ea4b304ee3afe1a8084dee7e2d1ace7c1860c89e5d297d7bd1292f72', 139026461);
INSERT INTO tercet_sdk._migrations VALUES (6, 'migration 6', '2027-01-02 08:45:00.475409+00', true, '\xa791bd73d76e7abb4ff705b3e2074d142e2fb61b85b3e6aabf9208a6322717c76371cd2f07884d51e54e4e33f85b99a4', 17828324);
INSERT INTO tercet_sdk._migrations VALUES (7, 'migration 7', '2027-01-02 08:45:00.551815+00', true, '\xe1231b323fc1724c7a6982d7682cfba31983c44f595bc3c1e6f77db30d58ab4c6bbcf7eb031f0ace9081c7fc2bbd33f1', 50823699);
INSERT INTO tercet_sdk._migrations VALUES (8, 'migration 8', '2027-01-02 08:45:00.679257+00', true, '\x4ea14dc263dad5e066e6c22de3d18837043b599a63efb3c4970b23bd8f917cd2dd06672ca7b403ff131a2317becea1e5', 32747246);
INSERT INTO tercet_sdk._migrations VALUES (9, 'migration 9', '2027-01-02 08:45:00.747239+00', true, '\x48cda77fd379a7b884ec6ab876dc1e6f622ff93f99ddbb736125d2623c9734c58f9fe7a8520d8b179498d6147f3d0ea2', 10322460);
INSERT INTO tercet_sdk._migrations VALUES (10, 'migration 10', '2027-01-02 08:45:00.807868+00', true, '\x87c56e0788a2533b3fb7a920b6ea133fee1663f65d3448c63e71b3d70c8ead620e66a40a38cb300089933e141cae0f2a', 31234066);
INSERT INTO tercet_sdk._migrations VALUES (11, 'migration 11', '2027-01-02 08:45:00.878485+00', true, '\x623f5c20ba20bb23881ca7a8faea40637b4edac748bfcee10c9bf7bdef7eb00623571e9251b937c06a8499bd06d23466', 29135113);
INSERT INTO tercet_sdk._migrations_venue VALUES (1001, 'migration 1001', '2027-01-02 08:45:01.284733+00', true, '\xa3b2269bf7fe3c720801704073131480bea4db63c7b4cd3674c78354ef52b6d4cb7b1e6f25ae84ee03d0f700df7a3a66', 42961928);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2d592-dd7d-7788-9066-486a3abc0864', 'hold-seat', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:hold-seat:forward', 1, false, '{"headers": {"ce_sagaid": "01a2d592-dd7d-7788-9066-486a3abc0864", "ce_outcome": "final", "ce_commandid": "01a2d592-dd7d-7788-9066-486a3abc0864:hold-seat:forward", "ce_correlationid": "01a2d592-dd7d-7788-9066-486a3abc0864"}, "payload": {}, "event_id": "01a2d592-dec8-7630-9c1d-a23d6f18b14d", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-02 08:45:01.918492+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2d592-dd7d-7788-9066-486a3abc0864', 'pay', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:pay:forward', 1, false, '{"headers": {"ce_sagaid": "01a2d592-dd7d-7788-9066-486a3abc0864", "ce_outcome": "final", "ce_commandid": "01a2d592-dd7d-7788-9066-486a3abc0864:pay:forward", "ce_correlationid": "01a2d592-dd7d-7788-9066-486a3abc0864"}, "payload": {"result": "01a2d592-df1f-7149-a445-2ef29b5ea460"}, "event_id": "01a2d592-df5b-7253-ab0b-d850fd184cbb", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-02 08:45:02.035654+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2d592-dd7d-7788-9066-486a3abc0864', 'issue-ticket', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:issue-ticket:forward', 1, false, '{"headers": {"ce_sagaid": "01a2d592-dd7d-7788-9066-486a3abc0864", "ce_outcome": "final", "ce_commandid": "01a2d592-dd7d-7788-9066-486a3abc0864:issue-ticket:forward", "ce_correlationid": "01a2d592-dd7d-7788-9066-486a3abc0864"}, "payload": {}, "event_id": "01a2d592-dfbe-752b-b938-2f747d5d9bff", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-02 08:45:02.234554+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2d592-ea38-7249-a2b2-edcc1ccc5c02', 'hold-seat', 'FORWARD', '01a2d592-ea38-7249-a2b2-edcc1ccc5c02:hold-seat:forward', 1, false, '{"headers": {"ce_sagaid": "01a2d592-ea38-7249-a2b2-edcc1ccc5c02", "ce_outcome": "final", "ce_commandid": "01a2d592-ea38-7249-a2b2-edcc1ccc5c02:hold-seat:forward", "ce_correlationid": "01a2d592-ea38-7249-a2b2-edcc1ccc5c02"}, "payload": {}, "event_id": "01a2d592-eaa0-7466-81e8-737753203a8f", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-02 08:45:05.040761+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2d592-ea38-7249-a2b2-edcc1ccc5c02', 'pay', 'FORWARD', '01a2d592-ea38-7249-a2b2-edcc1ccc5c02:pay:forward', 1, false, '{"headers": {"ce_sagaid": "01a2d592-ea38-7249-a2b2-edcc1ccc5c02", "ce_outcome": "final", "ce_commandid": "01a2d592-ea38-7249-a2b2-edcc1ccc5c02:pay:forward", "ce_correlationid": "01a2d592-ea38-7249-a2b2-edcc1ccc5c02"}, "payload": {"result": "01a2d592-eadf-7674-a451-d0ff890f2a72"}, "event_id": "01a2d592-eb0b-7007-971a-d9804452108f", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-02 08:45:05.077913+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2d592-f028-706d-943f-b88f579f4163', 'hold-seat', 'FORWARD', '01a2d592-f028-706d-943f-b88f579f4163:hold-seat:forward', 1, false, '{"headers": {"ce_sagaid": "01a2d592-f028-706d-943f-b88f579f4163", "ce_outcome": "final", "ce_commandid": "01a2d592-f028-706d-943f-b88f579f4163:hold-seat:forward", "ce_correlationid": "01a2d592-f028-706d-943f-b88f579f4163"}, "payload": {}, "event_id": "01a2d592-f129-7136-b9f0-ffeea836531b", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-02 08:45:06.672633+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2d592-f028-706d-943f-b88f579f4163', 'pay', 'FORWARD', '01a2d592-f028-706d-943f-b88f579f4163:pay:forward', 1, false, NULL, '2027-01-02 08:45:06.740343+00', NULL);
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '0c03c797-424a-5bbf-94c4-afb18ecca9c3', '2027-01-02 08:45:01.811289+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', 'e4816b9a-0268-5ea9-9e83-34dde2b8b767', '2027-01-02 08:45:05.006599+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', 'a1eec2bf-4ac3-59a9-8192-e8746ea1d20c', '2027-01-02 08:45:06.614138+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '6a69e4bb-abfb-5e61-bb92-fcd03f9680c3', '2027-01-02 08:45:08.193283+00');
INSERT INTO tercet_sdk.outbox_debezium VALUES (true, NULL, 0, false, '', '');
INSERT INTO tercet_sdk.outbox_partitions VALUES (0, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (1, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (2, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (3, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (4, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (5, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (6, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (7, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (8, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (9, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (10, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (11, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (12, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (13, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (14, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (15, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (16, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (17, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (18, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (19, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (20, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (21, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (22, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (23, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (24, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (25, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (26, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (27, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (28, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (29, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (30, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outbox_partitions VALUES (31, NULL, '-infinity', 0);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2d592-dd7d-7788-9066-486a3abc0864', 'pay', 'FORWARD', 1, NULL, NULL, NULL);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2d592-ea38-7249-a2b2-edcc1ccc5c02', 'pay', 'FORWARD', 1, NULL, NULL, NULL);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2d592-f028-706d-943f-b88f579f4163', 'pay', 'FORWARD', 1, '2027-01-02 08:45:18.761567+00', NULL, NULL);
INSERT INTO tercet_sdk.saga_definitions VALUES ('booking', 1, 'b9c039be34d97b652d7a1969822ae3f8', '2027-01-02 08:45:01.593093+00');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (1, '01a2d592-dd7d-7788-9066-486a3abc0864', '2027-01-02 08:45:01.873355+00', 'SAGA_STARTED', 'hold-seat', 'FORWARD', NULL, 'booking started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (2, '01a2d592-dd7d-7788-9066-486a3abc0864', '2027-01-02 08:45:01.873596+00', 'STEP_STARTED', 'hold-seat', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:hold-seat:forward', 'hold-seat started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (3, '01a2d592-dd7d-7788-9066-486a3abc0864', '2027-01-02 08:45:02.021989+00', 'STEP_SUCCEEDED', 'hold-seat', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:hold-seat:forward', 'hold-seat succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (4, '01a2d592-dd7d-7788-9066-486a3abc0864', '2027-01-02 08:45:02.022089+00', 'STEP_STARTED', 'pay', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:pay:forward', 'pay started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (5, '01a2d592-dd7d-7788-9066-486a3abc0864', '2027-01-02 08:45:02.170427+00', 'STEP_RESULT', 'pay', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:pay:forward', '"01a2d592-df1f-7149-a445-2ef29b5ea460"');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (6, '01a2d592-dd7d-7788-9066-486a3abc0864', '2027-01-02 08:45:02.170441+00', 'STEP_SUCCEEDED', 'pay', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:pay:forward', 'pay succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (7, '01a2d592-dd7d-7788-9066-486a3abc0864', '2027-01-02 08:45:02.170445+00', 'STEP_STARTED', 'issue-ticket', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:issue-ticket:forward', 'issue-ticket started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (8, '01a2d592-dd7d-7788-9066-486a3abc0864', '2027-01-02 08:45:02.268758+00', 'STEP_SUCCEEDED', 'issue-ticket', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:issue-ticket:forward', 'issue-ticket succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (9, '01a2d592-dd7d-7788-9066-486a3abc0864', '2027-01-02 08:45:02.268771+00', 'COMPLETED', 'issue-ticket', 'FORWARD', '01a2d592-dd7d-7788-9066-486a3abc0864:issue-ticket:forward', 'all steps done');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (10, '01a2d592-ea38-7249-a2b2-edcc1ccc5c02', '2027-01-02 08:45:05.035243+00', 'SAGA_STARTED', 'hold-seat', 'FORWARD', NULL, 'booking started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (11, '01a2d592-ea38-7249-a2b2-edcc1ccc5c02', '2027-01-02 08:45:05.035329+00', 'STEP_STARTED', 'hold-seat', 'FORWARD', '01a2d592-ea38-7249-a2b2-edcc1ccc5c02:hold-seat:forward', 'hold-seat started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (12, '01a2d592-ea38-7249-a2b2-edcc1ccc5c02', '2027-01-02 08:45:05.055923+00', 'STEP_SUCCEEDED', 'hold-seat', 'FORWARD', '01a2d592-ea38-7249-a2b2-edcc1ccc5c02:hold-seat:forward', 'hold-seat succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (13, '01a2d592-ea38-7249-a2b2-edcc1ccc5c02', '2027-01-02 08:45:05.055937+00', 'STEP_STARTED', 'pay', 'FORWARD', '01a2d592-ea38-7249-a2b2-edcc1ccc5c02:pay:forward', 'pay started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (14, '01a2d592-ea38-7249-a2b2-edcc1ccc5c02', '2027-01-02 08:45:05.152114+00', 'STEP_RESULT', 'pay', 'FORWARD', '01a2d592-ea38-7249-a2b2-edcc1ccc5c02:pay:forward', '"01a2d592-eadf-7674-a451-d0ff890f2a72"');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (15, '01a2d592-ea38-7249-a2b2-edcc1ccc5c02', '2027-01-02 08:45:05.152203+00', 'STEP_SUCCEEDED', 'pay', 'FORWARD', '01a2d592-ea38-7249-a2b2-edcc1ccc5c02:pay:forward', 'pay succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (16, '01a2d592-ea38-7249-a2b2-edcc1ccc5c02', '2027-01-02 08:45:05.152208+00', 'STEP_STARTED', 'issue-ticket', 'FORWARD', '01a2d592-ea38-7249-a2b2-edcc1ccc5c02:issue-ticket:forward', 'issue-ticket started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (17, '01a2d592-f028-706d-943f-b88f579f4163', '2027-01-02 08:45:06.633041+00', 'SAGA_STARTED', 'hold-seat', 'FORWARD', NULL, 'booking started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (18, '01a2d592-f028-706d-943f-b88f579f4163', '2027-01-02 08:45:06.633131+00', 'STEP_STARTED', 'hold-seat', 'FORWARD', '01a2d592-f028-706d-943f-b88f579f4163:hold-seat:forward', 'hold-seat started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (19, '01a2d592-f028-706d-943f-b88f579f4163', '2027-01-02 08:45:06.727439+00', 'STEP_SUCCEEDED', 'hold-seat', 'FORWARD', '01a2d592-f028-706d-943f-b88f579f4163:hold-seat:forward', 'hold-seat succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (20, '01a2d592-f028-706d-943f-b88f579f4163', '2027-01-02 08:45:06.727526+00', 'STEP_STARTED', 'pay', 'FORWARD', '01a2d592-f028-706d-943f-b88f579f4163:pay:forward', 'pay started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (21, '01a2d592-f68f-71fb-b919-2f147999fd9d', '2027-01-02 08:45:08.24919+00', 'SAGA_STARTED', 'hold-seat', 'FORWARD', NULL, 'booking started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (22, '01a2d592-f68f-71fb-b919-2f147999fd9d', '2027-01-02 08:45:08.249288+00', 'STEP_STARTED', 'hold-seat', 'FORWARD', '01a2d592-f68f-71fb-b919-2f147999fd9d:hold-seat:forward', 'hold-seat started');
INSERT INTO tercet_sdk.sagas VALUES ('01a2d592-dd7d-7788-9066-486a3abc0864', 'booking', '0c03c797-424a-5bbf-94c4-afb18ecca9c3', 1, 'b9c039be34d97b652d7a1969822ae3f8', 'COMPLETED', NULL, 'issue-ticket', 'FORWARD', NULL, 'SENT', NULL, 0, 0, 1, 4, '{"seat": "A1", "cents": 3000}', NULL, NULL, NULL, '2027-01-02 08:45:01.811289+00', '2027-01-02 08:45:02.16126+00', NULL, NULL, NULL, '2027-01-02 08:45:02.268584+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2d592-ea38-7249-a2b2-edcc1ccc5c02', 'booking', 'e4816b9a-0268-5ea9-9e83-34dde2b8b767', 1, 'b9c039be34d97b652d7a1969822ae3f8', 'RUNNING', NULL, 'issue-ticket', 'FORWARD', '01a2d592-ea38-7249-a2b2-edcc1ccc5c02:issue-ticket:forward', 'SENT', NULL, 0, 0, 1, 3, '{"seat": "A2", "cents": 3000}', NULL, NULL, NULL, '2027-01-02 08:45:05.006599+00', '2027-01-02 08:45:05.142038+00', '2027-01-02 08:45:07.006599+00', NULL, NULL, '2027-01-02 08:45:05.15181+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2d592-f028-706d-943f-b88f579f4163', 'booking', 'a1eec2bf-4ac3-59a9-8192-e8746ea1d20c', 1, 'b9c039be34d97b652d7a1969822ae3f8', 'RUNNING', NULL, 'pay', 'FORWARD', '01a2d592-f028-706d-943f-b88f579f4163:pay:forward', 'SENT', NULL, 0, 0, 1, 2, '{"seat": "A3", "cents": 3000}', NULL, NULL, NULL, '2027-01-02 08:45:06.614138+00', '2027-01-02 08:45:06.718768+00', '2027-01-02 08:45:08.614138+00', NULL, NULL, '2027-01-02 08:45:06.727156+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2d592-f68f-71fb-b919-2f147999fd9d', 'booking', '6a69e4bb-abfb-5e61-bb92-fcd03f9680c3', 1, 'b9c039be34d97b652d7a1969822ae3f8', 'RUNNING', NULL, 'hold-seat', 'FORWARD', '01a2d592-f68f-71fb-b919-2f147999fd9d:hold-seat:forward', 'SENT', NULL, 0, 0, 1, 1, '{"seat": "A1", "cents": 3000}', NULL, NULL, NULL, '2027-01-02 08:45:08.193283+00', '2027-01-02 08:45:08.193283+00', '2027-01-02 08:45:10.193283+00', NULL, NULL, '2027-01-02 08:45:08.193283+00');
SELECT pg_catalog.setval('tercet_sdk.dead_letter_log_seq_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.dead_letters_id_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.outbox_decisions_id_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.outbox_events_id_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.saga_interventions_seq_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.saga_log_seq_seq', 22, true);
ALTER TABLE ONLY public.seats
    ADD CONSTRAINT seats_pkey PRIMARY KEY (name);
ALTER TABLE ONLY tercet_sdk._compatibility_outings
    ADD CONSTRAINT _compatibility_outings_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._compatibility
    ADD CONSTRAINT _compatibility_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._compatibility_venue
    ADD CONSTRAINT _compatibility_venue_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._migrations_outings
    ADD CONSTRAINT _migrations_outings_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._migrations
    ADD CONSTRAINT _migrations_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._migrations_venue
    ADD CONSTRAINT _migrations_venue_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk.command_guards
    ADD CONSTRAINT command_guards_pkey PRIMARY KEY (saga_id, step, direction);
ALTER TABLE ONLY tercet_sdk.dead_letter_log
    ADD CONSTRAINT dead_letter_log_pkey PRIMARY KEY (seq);
ALTER TABLE ONLY tercet_sdk.dead_letters
    ADD CONSTRAINT dead_letters_once UNIQUE (consumer, topic, partition, kafka_offset, payload_hash);
ALTER TABLE ONLY tercet_sdk.dead_letters
    ADD CONSTRAINT dead_letters_pkey PRIMARY KEY (id);
ALTER TABLE ONLY tercet_sdk.deleted_guards
    ADD CONSTRAINT deleted_guards_pkey PRIMARY KEY (only_row);
ALTER TABLE ONLY tercet_sdk.inbox_attempts
    ADD CONSTRAINT inbox_attempts_pkey PRIMARY KEY (consumer, topic, partition, kafka_offset);
ALTER TABLE ONLY tercet_sdk.inbox_messages
    ADD CONSTRAINT inbox_messages_pkey PRIMARY KEY (consumer, message_id);
ALTER TABLE ONLY tercet_sdk.inbox_partitions
    ADD CONSTRAINT inbox_partitions_pkey PRIMARY KEY (consumer, topic, partition);
ALTER TABLE ONLY tercet_sdk.outbox_debezium
    ADD CONSTRAINT outbox_debezium_pkey PRIMARY KEY (is_only);
ALTER TABLE ONLY tercet_sdk.outbox_decisions
    ADD CONSTRAINT outbox_decisions_pkey PRIMARY KEY (id);
ALTER TABLE ONLY tercet_sdk.outbox_events
    ADD CONSTRAINT outbox_events_aggregate_version UNIQUE (aggregate_type, aggregate_id, aggregate_version);
ALTER TABLE ONLY tercet_sdk.outbox_events
    ADD CONSTRAINT outbox_events_pkey PRIMARY KEY (id);
ALTER TABLE ONLY tercet_sdk.outbox_partitions
    ADD CONSTRAINT outbox_partitions_pkey PRIMARY KEY (partition);
ALTER TABLE ONLY tercet_sdk.outbox_pending
    ADD CONSTRAINT outbox_pending_aggregate_version UNIQUE (aggregate_type, aggregate_id, aggregate_version);
ALTER TABLE ONLY tercet_sdk.outbox_pending
    ADD CONSTRAINT outbox_pending_pkey PRIMARY KEY (id);
ALTER TABLE ONLY tercet_sdk.outbox_relays
    ADD CONSTRAINT outbox_relays_pkey PRIMARY KEY (owner);
ALTER TABLE ONLY tercet_sdk.outside_calls
    ADD CONSTRAINT outside_calls_pkey PRIMARY KEY (saga_id, step);
ALTER TABLE ONLY tercet_sdk.saga_definitions
    ADD CONSTRAINT saga_definitions_pkey PRIMARY KEY (kind, version);
ALTER TABLE ONLY tercet_sdk.saga_interventions
    ADD CONSTRAINT saga_interventions_pkey PRIMARY KEY (saga_id, seq);
ALTER TABLE ONLY tercet_sdk.saga_log
    ADD CONSTRAINT saga_log_pkey PRIMARY KEY (saga_id, seq);
ALTER TABLE ONLY tercet_sdk.sagas
    ADD CONSTRAINT sagas_pkey PRIMARY KEY (id);
ALTER TABLE ONLY tercet_sdk.waiting_commands
    ADD CONSTRAINT waiting_commands_pkey PRIMARY KEY (saga_id, step);
CREATE INDEX dead_letter_log_by_letter ON tercet_sdk.dead_letter_log USING btree (dead_letter_id, seq);
CREATE INDEX dead_letters_open ON tercet_sdk.dead_letters USING btree (id) INCLUDE (consumer) WHERE (redriven_at IS NULL);
CREATE INDEX inbox_messages_by_time ON tercet_sdk.inbox_messages USING btree (received_at);
CREATE INDEX outbox_pending_held ON tercet_sdk.outbox_pending USING btree (aggregate_type, aggregate_id, aggregate_version) WHERE held;
CREATE INDEX outbox_pending_quarantined ON tercet_sdk.outbox_pending USING btree (quarantined_at) WHERE (quarantined_at IS NOT NULL);
CREATE INDEX outbox_pending_ready ON tercet_sdk.outbox_pending USING btree (partition, id) WHERE ((NOT held) AND (quarantined_at IS NULL));
CREATE INDEX sagas_by_next_action ON tercet_sdk.sagas USING btree (next_action_at) WHERE (status = ANY (ARRAY['RUNNING'::text, 'COMPENSATING'::text]));
CREATE INDEX sagas_by_start ON tercet_sdk.sagas USING btree (started_at DESC, id DESC);
CREATE INDEX sagas_by_subject ON tercet_sdk.sagas USING btree (subject_id);
CREATE UNIQUE INDEX sagas_one_live_a_subject ON tercet_sdk.sagas USING btree (subject_id) WHERE (status = ANY (ARRAY['RUNNING'::text, 'COMPENSATING'::text]));
CREATE INDEX sagas_without_connection ON tercet_sdk.sagas USING btree (next_action_at) WHERE (wait = 'CANNOT_CONNECT'::text);
CREATE TRIGGER outbox_to_log BEFORE INSERT ON tercet_sdk.outbox_pending FOR EACH ROW EXECUTE FUNCTION tercet_sdk.outbox_to_log();
ALTER TABLE tercet_sdk.outbox_pending DISABLE TRIGGER outbox_to_log;
ALTER TABLE ONLY tercet_sdk.dead_letter_log
    ADD CONSTRAINT dead_letter_log_dead_letter_id_fkey FOREIGN KEY (dead_letter_id) REFERENCES tercet_sdk.dead_letters(id);

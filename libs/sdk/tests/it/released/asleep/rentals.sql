-- The database of program.rs on commit bf8ad39f, with five sleeping sagas. Written by pg_dump.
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
CREATE TABLE public.effects (
    id integer NOT NULL,
    subject_id uuid,
    what text
);
CREATE SEQUENCE public.effects_id_seq
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.effects_id_seq OWNED BY public.effects.id;
CREATE TABLE tercet_sdk._compatibility (
    version bigint NOT NULL,
    oldest_program bigint NOT NULL
);
CREATE TABLE tercet_sdk._compatibility_desk (
    version bigint NOT NULL,
    oldest_program bigint NOT NULL
);
CREATE TABLE tercet_sdk._compatibility_rentals (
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
CREATE TABLE tercet_sdk._migrations_desk (
    version bigint NOT NULL,
    description text NOT NULL,
    installed_on timestamp with time zone DEFAULT now() NOT NULL,
    success boolean NOT NULL,
    checksum bytea NOT NULL,
    execution_time bigint NOT NULL
);
CREATE TABLE tercet_sdk._migrations_rentals (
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
CREATE TABLE tercet_sdk.tercet_abandoned (
    saga_id uuid NOT NULL,
    step text NOT NULL,
    untold text
);
CREATE TABLE tercet_sdk.tercet_decisions (
    saga_id uuid NOT NULL,
    step text NOT NULL,
    subject_id uuid,
    reply jsonb,
    created_at timestamp with time zone DEFAULT now() NOT NULL
);
CREATE TABLE tercet_sdk.tercet_granted (
    role text NOT NULL,
    name text NOT NULL,
    made integer NOT NULL
);
CREATE TABLE tercet_sdk.waiting_commands (
    saga_id uuid NOT NULL,
    step text NOT NULL,
    reason text NOT NULL
);
ALTER TABLE ONLY public.effects ALTER COLUMN id SET DEFAULT nextval('public.effects_id_seq'::regclass);
INSERT INTO public.effects VALUES (1, '00000000-0000-0000-0000-000000000001', 'held');
INSERT INTO public.effects VALUES (2, '00000000-0000-0000-0000-000000000002', 'held');
INSERT INTO public.effects VALUES (3, '00000000-0000-0000-0000-000000000003', 'held');
INSERT INTO public.effects VALUES (4, '00000000-0000-0000-0000-000000000004', 'held');
INSERT INTO public.effects VALUES (5, '00000000-0000-0000-0000-000000000005', 'held');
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
INSERT INTO tercet_sdk._compatibility VALUES (12, 7);
INSERT INTO tercet_sdk._compatibility VALUES (13, 7);
INSERT INTO tercet_sdk._compatibility VALUES (14, 7);
INSERT INTO tercet_sdk._compatibility VALUES (15, 7);
INSERT INTO tercet_sdk._compatibility_desk VALUES (1001, 1001);
INSERT INTO tercet_sdk._migrations VALUES (1, 'migration 1', '2027-01-05 07:59:43.107175+00', true, '\x13a7b664f0236c5446b95b2d4c054d96864c94b16c911ee06045b67b0a3977877c47bee33dc16bf85527b62d29c91b87', 18618975);
INSERT INTO tercet_sdk._migrations VALUES (2, 'migration 2', '2027-01-05 07:59:43.129729+00', true, '\x973cb143edad7174d12f73e9e076f0d268578e5311ebea3056e068c335db70f55e6bd732cab48c7a02310d2825d7609f', 4569909);
INSERT INTO tercet_sdk._migrations VALUES (3, 'migration 3', '2027-01-05 07:59:43.136938+00', true, '\xd6edfeb48dd4491cc3c5fca2f6eeaf9a946cfaaa8a16d8c96e9a0f80320b6cbfc993830c666ab44f79c3b1a1e7515be6', 11881250);
INSERT INTO tercet_sdk._migrations VALUES (4, 'migration 4', '2027-01-05 07:59:43.151178+00', true, '\x5b8c234bcd93ee7f979dd1149744a1d1a23eb40da7adc6a1b605430d409d9dc0dfac8bf7503d761b4602cffd444a706a', 2968750);
INSERT INTO tercet_sdk._migrations VALUES (5, 'migration 5', '2027-01-05 07:59:43.157232+00', true, '\xa5f9c455d704869effe8ea992f8b459706bd1551ea4b304ee3afe1a8084dee7e2d1ace7c1860c89e5d297d7bd1292f72', 11062203);
INSERT INTO tercet_sdk._migrations VALUES (6, 'migration 6', '2027-01-05 07:59:43.171264+00', true, '\xa791bd73d76e7abb4ff705b3e2074d142e2fb61b85b3e6aabf9208a6322717c76371cd2f07884d51e54e4e33f85b99a4', 1453068);
INSERT INTO tercet_sdk._migrations VALUES (7, 'migration 7', '2027-01-05 07:59:43.175183+00', true, '\xe1231b323fc1724c7a6982d7682cfba31983c44f595bc3c1e6f77db30d58ab4c6bbcf7eb031f0ace9081c7fc2bbd33f1', 2385670);
INSERT INTO tercet_sdk._migrations VALUES (8, 'migration 8', '2027-01-05 07:59:43.180362+00', true, '\x4ea14dc263dad5e066e6c22de3d18837043b599a63efb3c4970b23bd8f917cd2dd06672ca7b403ff131a2317becea1e5', 2650555);
INSERT INTO tercet_sdk._migrations VALUES (9, 'migration 9', '2027-01-05 07:59:43.185676+00', true, '\x48cda77fd379a7b884ec6ab876dc1e6f622ff93f99ddbb736125d2623c9734c58f9fe7a8520d8b179498d6147f3d0ea2', 1636482);
INSERT INTO tercet_sdk._migrations VALUES (10, 'migration 10', '2027-01-05 07:59:43.190051+00', true, '\x87c56e0788a2533b3fb7a920b6ea133fee1663f65d3448c63e71b3d70c8ead620e66a40a38cb300089933e141cae0f2a', 2055186);
INSERT INTO tercet_sdk._migrations VALUES (11, 'migration 11', '2027-01-05 07:59:43.194509+00', true, '\x623f5c20ba20bb23881ca7a8faea40637b4edac748bfcee10c9bf7bdef7eb00623571e9251b937c06a8499bd06d23466', 1576663);
INSERT INTO tercet_sdk._migrations VALUES (12, 'migration 12', '2027-01-05 07:59:43.198646+00', true, '\x043ad6a31f5844325b8ad34ea8170ed1393d834fef7f564d932a254092aefee8e67920b81f9c6b67584cc8fead5dd221', 962616);
INSERT INTO tercet_sdk._migrations VALUES (13, 'migration 13', '2027-01-05 07:59:43.202026+00', true, '\x13619733496f3b4725717164ee205adae1c1661418a08aa13e746e461ffb36362492cb344f9df75fb5965227639c6c79', 3158323);
INSERT INTO tercet_sdk._migrations VALUES (14, 'migration 14', '2027-01-05 07:59:43.208462+00', true, '\x8edcdbbbdd426e372bd844bd87df9bd70d2c57c8c5b4516a21f46bada96792d801eabe17e803d85735673130bded69ae', 3781493);
INSERT INTO tercet_sdk._migrations VALUES (15, 'migration 15', '2027-01-05 07:59:43.215494+00', true, '\x60ff03f6769407755e54997197058102e9b613847df0d103d270d58ae20f0def99e1cf61bc1b23ac416c2e5064bcc46b', 3931837);
INSERT INTO tercet_sdk._migrations_desk VALUES (1001, 'migration 1001', '2027-01-05 07:59:43.238236+00', true, '\xb8f238351835c712e9a66538add47242f5dd7e410000b08c509007f0a7da051fe1a46e27e2f588c924357af9bc57feca', 2047466);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2e4dc-76a7-7376-bd10-958f7c931413', 'hold', 'FORWARD', '01a2e4dc-76a7-7376-bd10-958f7c931413:hold:forward', 1, false, '{"headers": {"ce_sagaid": "01a2e4dc-76a7-7376-bd10-958f7c931413", "ce_outcome": "final", "ce_commandid": "01a2e4dc-76a7-7376-bd10-958f7c931413:hold:forward", "ce_correlationid": "01a2e4dc-76a7-7376-bd10-958f7c931413"}, "payload": {}, "event_id": "01a2e4dc-76be-7665-abc4-cb3f12a9df04", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-05 07:59:43.289769+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2e4dc-76a7-7376-bd10-958f7c931413', 'review', 'FORWARD', '01a2e4dc-76a7-7376-bd10-958f7c931413:review:forward', 1, false, NULL, '2027-01-05 07:59:43.296692+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2e4dc-76f3-765e-84b3-985b8a0a45a2', 'hold', 'FORWARD', '01a2e4dc-76f3-765e-84b3-985b8a0a45a2:hold:forward', 1, false, '{"headers": {"ce_sagaid": "01a2e4dc-76f3-765e-84b3-985b8a0a45a2", "ce_outcome": "final", "ce_commandid": "01a2e4dc-76f3-765e-84b3-985b8a0a45a2:hold:forward", "ce_correlationid": "01a2e4dc-76f3-765e-84b3-985b8a0a45a2"}, "payload": {}, "event_id": "01a2e4dc-76fe-7211-9ca8-90956355f09d", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-05 07:59:43.350114+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2e4dc-76f3-765e-84b3-985b8a0a45a2', 'review', 'FORWARD', '01a2e4dc-76f3-765e-84b3-985b8a0a45a2:review:forward', 1, false, NULL, '2027-01-05 07:59:43.360103+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2e4dc-772b-7510-bf1e-a07505fdfa95', 'hold', 'FORWARD', '01a2e4dc-772b-7510-bf1e-a07505fdfa95:hold:forward', 1, false, '{"headers": {"ce_sagaid": "01a2e4dc-772b-7510-bf1e-a07505fdfa95", "ce_outcome": "final", "ce_commandid": "01a2e4dc-772b-7510-bf1e-a07505fdfa95:hold:forward", "ce_correlationid": "01a2e4dc-772b-7510-bf1e-a07505fdfa95"}, "payload": {}, "event_id": "01a2e4dc-7733-7463-9867-128dc1d260b9", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-05 07:59:43.40597+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2e4dc-7763-7421-a2d2-807f29c5b27c', 'hold', 'FORWARD', '01a2e4dc-7763-7421-a2d2-807f29c5b27c:hold:forward', 1, false, '{"headers": {"ce_sagaid": "01a2e4dc-7763-7421-a2d2-807f29c5b27c", "ce_outcome": "final", "ce_commandid": "01a2e4dc-7763-7421-a2d2-807f29c5b27c:hold:forward", "ce_correlationid": "01a2e4dc-7763-7421-a2d2-807f29c5b27c"}, "payload": {}, "event_id": "01a2e4dc-776b-7428-9890-844366a6cdbc", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-05 07:59:43.461899+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2e4dc-7763-7421-a2d2-807f29c5b27c', 'settle', 'FORWARD', '01a2e4dc-7763-7421-a2d2-807f29c5b27c:settle:forward', 1, false, NULL, '2027-01-05 07:59:43.469299+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2e4dc-779a-715b-8f2e-171a52d9f0ff', 'hold', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:hold:forward', 1, false, '{"headers": {"ce_sagaid": "01a2e4dc-779a-715b-8f2e-171a52d9f0ff", "ce_outcome": "final", "ce_commandid": "01a2e4dc-779a-715b-8f2e-171a52d9f0ff:hold:forward", "ce_correlationid": "01a2e4dc-779a-715b-8f2e-171a52d9f0ff"}, "payload": {}, "event_id": "01a2e4dc-77a0-7161-9baf-6f2d126ae06d", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-05 07:59:43.517331+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2e4dc-779a-715b-8f2e-171a52d9f0ff', 'settle', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:settle:forward', 1, false, '{"headers": {"ce_sagaid": "01a2e4dc-779a-715b-8f2e-171a52d9f0ff", "ce_outcome": "final", "ce_commandid": "01a2e4dc-779a-715b-8f2e-171a52d9f0ff:settle:forward", "ce_correlationid": "01a2e4dc-779a-715b-8f2e-171a52d9f0ff"}, "payload": {"result": "paid before"}, "event_id": "01a2e4dc-77e1-71c1-9d8f-239448f5670a", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-05 07:59:43.521665+00', NULL);
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000001', '2027-01-05 07:59:43.284457+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000002', '2027-01-05 07:59:43.347935+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000003', '2027-01-05 07:59:43.403536+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000004', '2027-01-05 07:59:43.459568+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000005', '2027-01-05 07:59:43.514815+00');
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
INSERT INTO tercet_sdk.saga_definitions VALUES ('rental', 1, 'df8dc6bc51c009d865db5cf2add6ac18', '2027-01-05 07:59:43.2651+00');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (1, '01a2e4dc-76a7-7376-bd10-958f7c931413', '2027-01-05 07:59:43.288016+00', 'SAGA_STARTED', 'hold', 'FORWARD', NULL, 'rental started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (2, '01a2e4dc-76a7-7376-bd10-958f7c931413', '2027-01-05 07:59:43.288154+00', 'STEP_STARTED', 'hold', 'FORWARD', '01a2e4dc-76a7-7376-bd10-958f7c931413:hold:forward', 'hold started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (3, '01a2e4dc-76a7-7376-bd10-958f7c931413', '2027-01-05 07:59:43.294768+00', 'STEP_SUCCEEDED', 'hold', 'FORWARD', '01a2e4dc-76a7-7376-bd10-958f7c931413:hold:forward', 'hold succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (4, '01a2e4dc-76a7-7376-bd10-958f7c931413', '2027-01-05 07:59:43.294786+00', 'STEP_STARTED', 'review', 'FORWARD', '01a2e4dc-76a7-7376-bd10-958f7c931413:review:forward', 'review started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (5, '01a2e4dc-76a7-7376-bd10-958f7c931413', '2027-01-05 07:59:43.302445+00', 'WAITING', 'review', 'FORWARD', '01a2e4dc-76a7-7376-bd10-958f7c931413:review:forward', 'PERSON');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (6, '01a2e4dc-76f3-765e-84b3-985b8a0a45a2', '2027-01-05 07:59:43.348837+00', 'SAGA_STARTED', 'hold', 'FORWARD', NULL, 'rental started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (7, '01a2e4dc-76f3-765e-84b3-985b8a0a45a2', '2027-01-05 07:59:43.348848+00', 'STEP_STARTED', 'hold', 'FORWARD', '01a2e4dc-76f3-765e-84b3-985b8a0a45a2:hold:forward', 'hold started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (8, '01a2e4dc-76f3-765e-84b3-985b8a0a45a2', '2027-01-05 07:59:43.358043+00', 'STEP_SUCCEEDED', 'hold', 'FORWARD', '01a2e4dc-76f3-765e-84b3-985b8a0a45a2:hold:forward', 'hold succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (9, '01a2e4dc-76f3-765e-84b3-985b8a0a45a2', '2027-01-05 07:59:43.358059+00', 'STEP_STARTED', 'review', 'FORWARD', '01a2e4dc-76f3-765e-84b3-985b8a0a45a2:review:forward', 'review started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (10, '01a2e4dc-76f3-765e-84b3-985b8a0a45a2', '2027-01-05 07:59:43.366221+00', 'WAITING', 'review', 'FORWARD', '01a2e4dc-76f3-765e-84b3-985b8a0a45a2:review:forward', 'PERSON');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (11, '01a2e4dc-772b-7510-bf1e-a07505fdfa95', '2027-01-05 07:59:43.404537+00', 'SAGA_STARTED', 'hold', 'FORWARD', NULL, 'rental started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (12, '01a2e4dc-772b-7510-bf1e-a07505fdfa95', '2027-01-05 07:59:43.404547+00', 'STEP_STARTED', 'hold', 'FORWARD', '01a2e4dc-772b-7510-bf1e-a07505fdfa95:hold:forward', 'hold started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (13, '01a2e4dc-772b-7510-bf1e-a07505fdfa95', '2027-01-05 07:59:43.411396+00', 'STEP_SUCCEEDED', 'hold', 'FORWARD', '01a2e4dc-772b-7510-bf1e-a07505fdfa95:hold:forward', 'hold succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (14, '01a2e4dc-772b-7510-bf1e-a07505fdfa95', '2027-01-05 07:59:43.411408+00', 'STEP_LEFT_OUT', 'review', 'FORWARD', NULL, 'review is left out: its condition does not hold');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (15, '01a2e4dc-772b-7510-bf1e-a07505fdfa95', '2027-01-05 07:59:43.41141+00', 'STEP_STARTED', 'cool-off', 'FORWARD', '01a2e4dc-772b-7510-bf1e-a07505fdfa95:cool-off:forward', 'cool-off started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (16, '01a2e4dc-772b-7510-bf1e-a07505fdfa95', '2027-01-05 07:59:43.411412+00', 'WAITING', 'cool-off', 'FORWARD', '01a2e4dc-772b-7510-bf1e-a07505fdfa95:cool-off:forward', 'DELAY');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (17, '01a2e4dc-7763-7421-a2d2-807f29c5b27c', '2027-01-05 07:59:43.460565+00', 'SAGA_STARTED', 'hold', 'FORWARD', NULL, 'rental started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (18, '01a2e4dc-7763-7421-a2d2-807f29c5b27c', '2027-01-05 07:59:43.460574+00', 'STEP_STARTED', 'hold', 'FORWARD', '01a2e4dc-7763-7421-a2d2-807f29c5b27c:hold:forward', 'hold started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (19, '01a2e4dc-7763-7421-a2d2-807f29c5b27c', '2027-01-05 07:59:43.467535+00', 'STEP_SUCCEEDED', 'hold', 'FORWARD', '01a2e4dc-7763-7421-a2d2-807f29c5b27c:hold:forward', 'hold succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (20, '01a2e4dc-7763-7421-a2d2-807f29c5b27c', '2027-01-05 07:59:43.467551+00', 'STEP_LEFT_OUT', 'review', 'FORWARD', NULL, 'review is left out: its condition does not hold');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (21, '01a2e4dc-7763-7421-a2d2-807f29c5b27c', '2027-01-05 07:59:43.467554+00', 'STEP_LEFT_OUT', 'cool-off', 'FORWARD', NULL, 'cool-off is left out: its condition does not hold');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (22, '01a2e4dc-7763-7421-a2d2-807f29c5b27c', '2027-01-05 07:59:43.467555+00', 'STEP_STARTED', 'settle', 'FORWARD', '01a2e4dc-7763-7421-a2d2-807f29c5b27c:settle:forward', 'settle started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (23, '01a2e4dc-7763-7421-a2d2-807f29c5b27c', '2027-01-05 07:59:43.471777+00', 'WAITING', 'settle', 'FORWARD', '01a2e4dc-7763-7421-a2d2-807f29c5b27c:settle:forward', 'PERSON');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (24, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.515921+00', 'SAGA_STARTED', 'hold', 'FORWARD', NULL, 'rental started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (25, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.515933+00', 'STEP_STARTED', 'hold', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:hold:forward', 'hold started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (26, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.519906+00', 'STEP_SUCCEEDED', 'hold', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:hold:forward', 'hold succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (27, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.519912+00', 'STEP_LEFT_OUT', 'review', 'FORWARD', NULL, 'review is left out: its condition does not hold');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (28, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.519915+00', 'STEP_LEFT_OUT', 'cool-off', 'FORWARD', NULL, 'cool-off is left out: its condition does not hold');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (29, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.519918+00', 'STEP_STARTED', 'settle', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:settle:forward', 'settle started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (30, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.524997+00', 'WAITING', 'settle', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:settle:forward', 'PERSON');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (31, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.585324+00', 'STEP_RESULT', 'settle', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:settle:forward', '"paid before"');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (32, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.585338+00', 'STEP_SUCCEEDED', 'settle', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:settle:forward', 'settle succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (33, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.585341+00', 'STEP_STARTED', 'first-day', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:first-day:forward', 'first-day started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (34, '01a2e4dc-779a-715b-8f2e-171a52d9f0ff', '2027-01-05 07:59:43.585344+00', 'WAITING', 'first-day', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:first-day:forward', 'DELAY');
INSERT INTO tercet_sdk.sagas VALUES ('01a2e4dc-76a7-7376-bd10-958f7c931413', 'rental', '00000000-0000-0000-0000-000000000001', 1, 'df8dc6bc51c009d865db5cf2add6ac18', 'RUNNING', NULL, 'review', 'FORWARD', '01a2e4dc-76a7-7376-bd10-958f7c931413:review:forward', 'ASLEEP', 'PERSON', 0, 0, 1, 3, '{"begins": 0, "cools_off": false, "needs_review": true}', NULL, NULL, NULL, '2027-01-05 07:59:43.284457+00', '2027-01-05 07:59:43.292356+00', '2027-01-08 07:59:43.292356+00', NULL, NULL, '2027-01-05 07:59:43.302277+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2e4dc-76f3-765e-84b3-985b8a0a45a2', 'rental', '00000000-0000-0000-0000-000000000002', 1, 'df8dc6bc51c009d865db5cf2add6ac18', 'RUNNING', NULL, 'review', 'FORWARD', '01a2e4dc-76f3-765e-84b3-985b8a0a45a2:review:forward', 'ASLEEP', 'PERSON', 0, 0, 1, 3, '{"begins": 0, "cools_off": false, "needs_review": true}', NULL, NULL, NULL, '2027-01-05 07:59:43.347935+00', '2027-01-05 07:59:43.354511+00', '2027-01-08 07:59:43.354511+00', NULL, NULL, '2027-01-05 07:59:43.366014+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2e4dc-772b-7510-bf1e-a07505fdfa95', 'rental', '00000000-0000-0000-0000-000000000003', 1, 'df8dc6bc51c009d865db5cf2add6ac18', 'RUNNING', NULL, 'cool-off', 'FORWARD', '01a2e4dc-772b-7510-bf1e-a07505fdfa95:cool-off:forward', 'ASLEEP', 'DELAY', 0, 0, 1, 2, '{"begins": 0, "cools_off": true, "needs_review": false}', NULL, NULL, NULL, '2027-01-05 07:59:43.403536+00', '2027-01-05 07:59:43.408894+00', '2027-01-06 07:59:43.408894+00', NULL, NULL, '2027-01-05 07:59:43.41126+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2e4dc-7763-7421-a2d2-807f29c5b27c', 'rental', '00000000-0000-0000-0000-000000000004', 1, 'df8dc6bc51c009d865db5cf2add6ac18', 'RUNNING', NULL, 'settle', 'FORWARD', '01a2e4dc-7763-7421-a2d2-807f29c5b27c:settle:forward', 'ASLEEP', 'PERSON', 0, 0, 1, 3, '{"begins": 0, "cools_off": false, "needs_review": false}', NULL, NULL, NULL, '2027-01-05 07:59:43.459568+00', '2027-01-05 07:59:43.464949+00', '2027-01-05 07:59:44.470923+00', NULL, NULL, '2027-01-05 07:59:43.471687+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2e4dc-779a-715b-8f2e-171a52d9f0ff', 'rental', '00000000-0000-0000-0000-000000000005', 1, 'df8dc6bc51c009d865db5cf2add6ac18', 'RUNNING', NULL, 'first-day', 'FORWARD', '01a2e4dc-779a-715b-8f2e-171a52d9f0ff:first-day:forward', 'ASLEEP', 'DELAY', 0, 0, 1, 4, '{"begins": 4102444800, "cools_off": false, "needs_review": false}', NULL, NULL, NULL, '2027-01-05 07:59:43.514815+00', '2027-01-05 07:59:43.584064+00', '2100-01-01 00:00:00+00', NULL, NULL, '2027-01-05 07:59:43.585141+00');
INSERT INTO tercet_sdk.tercet_decisions VALUES ('01a2e4dc-76a7-7376-bd10-958f7c931413', 'review', '00000000-0000-0000-0000-000000000001', NULL, '2027-01-05 07:59:43.296692+00');
INSERT INTO tercet_sdk.tercet_decisions VALUES ('01a2e4dc-76f3-765e-84b3-985b8a0a45a2', 'review', '00000000-0000-0000-0000-000000000002', NULL, '2027-01-05 07:59:43.360103+00');
INSERT INTO tercet_sdk.tercet_decisions VALUES ('01a2e4dc-7763-7421-a2d2-807f29c5b27c', 'settle', '00000000-0000-0000-0000-000000000004', NULL, '2027-01-05 07:59:43.469299+00');
INSERT INTO tercet_sdk.tercet_decisions VALUES ('01a2e4dc-772b-7510-bf1e-a07505fdfa95', 'settle', NULL, '["tercet.saga.v1.StepDone", {"result": "paid early"}]', '2027-01-05 07:59:43.572069+00');
INSERT INTO tercet_sdk.tercet_decisions VALUES ('01a2e4dc-779a-715b-8f2e-171a52d9f0ff', 'settle', '00000000-0000-0000-0000-000000000005', '["tercet.saga.v1.StepDone", {"result": "paid before"}]', '2027-01-05 07:59:43.521665+00');
INSERT INTO tercet_sdk.waiting_commands VALUES ('01a2e4dc-76a7-7376-bd10-958f7c931413', 'review', 'PERSON');
INSERT INTO tercet_sdk.waiting_commands VALUES ('01a2e4dc-76f3-765e-84b3-985b8a0a45a2', 'review', 'PERSON');
INSERT INTO tercet_sdk.waiting_commands VALUES ('01a2e4dc-7763-7421-a2d2-807f29c5b27c', 'settle', 'PERSON');
SELECT pg_catalog.setval('public.effects_id_seq', 5, true);
SELECT pg_catalog.setval('tercet_sdk.dead_letter_log_seq_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.dead_letters_id_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.outbox_decisions_id_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.outbox_events_id_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.saga_interventions_seq_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.saga_log_seq_seq', 34, true);
ALTER TABLE ONLY tercet_sdk._compatibility_desk
    ADD CONSTRAINT _compatibility_desk_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._compatibility
    ADD CONSTRAINT _compatibility_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._compatibility_rentals
    ADD CONSTRAINT _compatibility_rentals_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._migrations_desk
    ADD CONSTRAINT _migrations_desk_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._migrations
    ADD CONSTRAINT _migrations_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._migrations_rentals
    ADD CONSTRAINT _migrations_rentals_pkey PRIMARY KEY (version);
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
ALTER TABLE ONLY tercet_sdk.tercet_abandoned
    ADD CONSTRAINT tercet_abandoned_pkey PRIMARY KEY (saga_id, step);
ALTER TABLE ONLY tercet_sdk.tercet_decisions
    ADD CONSTRAINT tercet_decisions_pkey PRIMARY KEY (saga_id, step);
ALTER TABLE ONLY tercet_sdk.tercet_granted
    ADD CONSTRAINT tercet_granted_pkey PRIMARY KEY (role, name, made);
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
CREATE INDEX tercet_abandoned_untold_saga_id_step_idx ON tercet_sdk.tercet_abandoned USING btree (untold, saga_id, step) WHERE (untold IS NOT NULL);
CREATE INDEX tercet_decisions_subject_id_idx ON tercet_sdk.tercet_decisions USING btree (subject_id);
CREATE TRIGGER outbox_to_log BEFORE INSERT ON tercet_sdk.outbox_pending FOR EACH ROW EXECUTE FUNCTION tercet_sdk.outbox_to_log();
ALTER TABLE tercet_sdk.outbox_pending DISABLE TRIGGER outbox_to_log;
ALTER TABLE ONLY tercet_sdk.dead_letter_log
    ADD CONSTRAINT dead_letter_log_dead_letter_id_fkey FOREIGN KEY (dead_letter_id) REFERENCES tercet_sdk.dead_letters(id);

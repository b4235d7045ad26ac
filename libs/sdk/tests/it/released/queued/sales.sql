-- The database of program.rs on commit bbbda490, with four queued and three sleeping sagas. Written by pg_dump.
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
CREATE TABLE tercet_sdk._compatibility (
    version bigint NOT NULL,
    oldest_program bigint NOT NULL
);
CREATE TABLE tercet_sdk._compatibility_partner (
    version bigint NOT NULL,
    oldest_program bigint NOT NULL
);
CREATE TABLE tercet_sdk._compatibility_sales (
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
CREATE TABLE tercet_sdk._migrations_partner (
    version bigint NOT NULL,
    description text NOT NULL,
    installed_on timestamp with time zone DEFAULT now() NOT NULL,
    success boolean NOT NULL,
    checksum bytea NOT NULL,
    execution_time bigint NOT NULL
);
CREATE TABLE tercet_sdk._migrations_sales (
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
INSERT INTO tercet_sdk._migrations VALUES (1, 'migration 1', '2027-01-08 13:34:15.942845+00', true, '\x13a7b664f0236c5446b95b2d4c054d96864c94b16c911ee06045b67b0a3977877c47bee33dc16bf85527b62d29c91b87', 63138787);
INSERT INTO tercet_sdk._migrations VALUES (2, 'migration 2', '2027-01-08 13:34:16.012241+00', true, '\x973cb143edad7174d12f73e9e076f0d268578e5311ebea3056e068c335db70f55e6bd732cab48c7a02310d2825d7609f', 16303181);
INSERT INTO tercet_sdk._migrations VALUES (3, 'migration 3', '2027-01-08 13:34:16.036277+00', true, '\xd6edfeb48dd4491cc3c5fca2f6eeaf9a946cfaaa8a16d8c96e9a0f80320b6cbfc993830c666ab44f79c3b1a1e7515be6', 49556944);
INSERT INTO tercet_sdk._migrations VALUES (4, 'migration 4', '2027-01-08 13:34:16.092205+00', true, '\x5b8c234bcd93ee7f979dd1149744a1d1a23eb40da7adc6a1b605430d409d9dc0dfac8bf7503d761b4602cffd444a706a', 10009865);
INSERT INTO tercet_sdk._migrations VALUES (5, 'migration 5', '2027-01-08 13:34:16.108173+00', true, '\xa5f9c455d704869effe8ea992f8b459706bd1551ea4b304ee3afe1a8084dee7e2d1ace7c1860c89e5d297d7bd1292f72', 49622275);
INSERT INTO tercet_sdk._migrations VALUES (6, 'migration 6', '2027-01-08 13:34:16.164216+00', true, '\xa791bd73d76e7abb4ff705b3e2074d142e2fb61b85b3e6aabf9208a6322717c76371cd2f07884d51e54e4e33f85b99a4', 5577104);
INSERT INTO tercet_sdk._migrations VALUES (7, 'migration 7', '2027-01-08 13:34:16.174188+00', true, '\xe1231b323fc1724c7a6982d7682cfba31983c44f595bc3c1e6f77db30d58ab4c6bbcf7eb031f0ace9081c7fc2bbd33f1', 8295164);
INSERT INTO tercet_sdk._migrations VALUES (8, 'migration 8', '2027-01-08 13:34:16.188191+00', true, '\x4ea14dc263dad5e066e6c22de3d18837043b599a63efb3c4970b23bd8f917cd2dd06672ca7b403ff131a2317becea1e5', 10491697);
INSERT INTO tercet_sdk._migrations VALUES (9, 'migration 9', '2027-01-08 13:34:16.204155+00', true, '\x48cda77fd379a7b884ec6ab876dc1e6f622ff93f99ddbb736125d2623c9734c58f9fe7a8520d8b179498d6147f3d0ea2', 4915094);
INSERT INTO tercet_sdk._migrations VALUES (10, 'migration 10', '2027-01-08 13:34:16.216475+00', true, '\x87c56e0788a2533b3fb7a920b6ea133fee1663f65d3448c63e71b3d70c8ead620e66a40a38cb300089933e141cae0f2a', 4510477);
INSERT INTO tercet_sdk._migrations VALUES (11, 'migration 11', '2027-01-08 13:34:16.232212+00', true, '\x623f5c20ba20bb23881ca7a8faea40637b4edac748bfcee10c9bf7bdef7eb00623571e9251b937c06a8499bd06d23466', 1968948);
INSERT INTO tercet_sdk._migrations VALUES (12, 'migration 12', '2027-01-08 13:34:16.239825+00', true, '\x043ad6a31f5844325b8ad34ea8170ed1393d834fef7f564d932a254092aefee8e67920b81f9c6b67584cc8fead5dd221', 907068);
INSERT INTO tercet_sdk._migrations VALUES (13, 'migration 13', '2027-01-08 13:34:16.248176+00', true, '\x13619733496f3b4725717164ee205adae1c1661418a08aa13e746e461ffb36362492cb344f9df75fb5965227639c6c79', 8509796);
INSERT INTO tercet_sdk._migrations VALUES (14, 'migration 14', '2027-01-08 13:34:16.264198+00', true, '\x8edcdbbbdd426e372bd844bd87df9bd70d2c57c8c5b4516a21f46bada96792d801eabe17e803d85735673130bded69ae', 14322421);
INSERT INTO tercet_sdk._migrations VALUES (15, 'migration 15', '2027-01-08 13:34:16.284181+00', true, '\x60ff03f6769407755e54997197058102e9b613847df0d103d270d58ae20f0def99e1cf61bc1b23ac416c2e5064bcc46b', 10075539);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d56d-7452-912d-6f637b5a6f74', 'label', 'FORWARD', '01a2f581-d56d-7452-912d-6f637b5a6f74:label:forward', 1, false, '{"headers": {"ce_sagaid": "01a2f581-d56d-7452-912d-6f637b5a6f74", "ce_outcome": "final", "ce_commandid": "01a2f581-d56d-7452-912d-6f637b5a6f74:label:forward", "ce_correlationid": "01a2f581-d56d-7452-912d-6f637b5a6f74"}, "payload": {}, "event_id": "01a2f581-d5be-7146-bd39-d33a0b4fe85d", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-08 13:34:16.498378+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d5af-7494-8d0a-857383337f62', 'label', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:label:forward', 1, false, '{"headers": {"ce_sagaid": "01a2f581-d5af-7494-8d0a-857383337f62", "ce_outcome": "final", "ce_commandid": "01a2f581-d5af-7494-8d0a-857383337f62:label:forward", "ce_correlationid": "01a2f581-d5af-7494-8d0a-857383337f62"}, "payload": {}, "event_id": "01a2f581-d5e1-751a-883b-24dc7b5a3907", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-08 13:34:16.527549+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d5a1-7553-a38b-b09dc33fd4c2', 'label', 'FORWARD', '01a2f581-d5a1-7553-a38b-b09dc33fd4c2:label:forward', 1, false, '{"headers": {"ce_sagaid": "01a2f581-d5a1-7553-a38b-b09dc33fd4c2", "ce_outcome": "final", "ce_commandid": "01a2f581-d5a1-7553-a38b-b09dc33fd4c2:label:forward", "ce_correlationid": "01a2f581-d5a1-7553-a38b-b09dc33fd4c2"}, "payload": {}, "event_id": "01a2f581-d5eb-765b-843c-2eff05c5bae5", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-08 13:34:16.527549+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d5b8-73ab-a208-4ac590bf020f', 'label', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:label:forward', 1, false, '{"headers": {"ce_sagaid": "01a2f581-d5b8-73ab-a208-4ac590bf020f", "ce_outcome": "final", "ce_commandid": "01a2f581-d5b8-73ab-a208-4ac590bf020f:label:forward", "ce_correlationid": "01a2f581-d5b8-73ab-a208-4ac590bf020f"}, "payload": {}, "event_id": "01a2f581-d5eb-765b-843c-2f00fe46ba11", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-08 13:34:16.540364+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d5bc-7350-8e05-61fc287416fc', 'label', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:label:forward', 1, false, '{"headers": {"ce_sagaid": "01a2f581-d5bc-7350-8e05-61fc287416fc", "ce_outcome": "final", "ce_commandid": "01a2f581-d5bc-7350-8e05-61fc287416fc:label:forward", "ce_correlationid": "01a2f581-d5bc-7350-8e05-61fc287416fc"}, "payload": {}, "event_id": "01a2f581-d5eb-765b-843c-2f01bda159d8", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-08 13:34:16.540364+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d5af-7494-8d0a-857383337f62', 'charge', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:charge:forward', 2, false, '{"headers": {"ce_sagaid": "01a2f581-d5af-7494-8d0a-857383337f62", "ce_outcome": "final", "ce_commandid": "01a2f581-d5af-7494-8d0a-857383337f62:charge:forward", "ce_correlationid": "01a2f581-d5af-7494-8d0a-857383337f62"}, "payload": {}, "event_id": "01a2f581-d612-7418-bc44-282b035e34c7", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-08 13:34:16.583808+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d5b8-73ab-a208-4ac590bf020f', 'charge', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:charge:forward', 2, false, '{"headers": {"ce_sagaid": "01a2f581-d5b8-73ab-a208-4ac590bf020f", "ce_outcome": "final", "ce_commandid": "01a2f581-d5b8-73ab-a208-4ac590bf020f:charge:forward", "ce_correlationid": "01a2f581-d5b8-73ab-a208-4ac590bf020f"}, "payload": {}, "event_id": "01a2f581-d61b-7301-a35a-10f7c167f821", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-08 13:34:16.595992+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d5bc-7350-8e05-61fc287416fc', 'charge', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:charge:forward', 2, false, NULL, '2027-01-08 13:34:19.637108+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d5b8-73ab-a208-4ac590bf020f', 'pay-out', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:pay-out:forward', 2, false, NULL, '2027-01-08 13:34:20.644895+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d5c9-7396-a4fa-c67181d7c847', 'label', 'FORWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:label:forward', 1, true, '{"headers": {"ce_sagaid": "01a2f581-d5c9-7396-a4fa-c67181d7c847", "ce_outcome": "final", "ce_commandid": "01a2f581-d5c9-7396-a4fa-c67181d7c847:label:forward", "ce_correlationid": "01a2f581-d5c9-7396-a4fa-c67181d7c847"}, "payload": {}, "event_id": "01a2f581-d5eb-765b-843c-2f02347ee212", "event_type": "tercet.saga.v1.StepDone"}', '2027-01-08 13:34:16.540364+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-d5c9-7396-a4fa-c67181d7c847', 'label', 'BACKWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:label:backward', 1, false, NULL, '2027-01-08 13:34:20.654885+00', NULL);
INSERT INTO tercet_sdk.command_guards VALUES ('01a2f581-e5ec-750e-9390-e2837d5b84f8', 'label', 'FORWARD', '01a2f581-e5ec-750e-9390-e2837d5b84f8:label:forward', 1, false, NULL, '2027-01-08 13:34:20.657372+00', NULL);
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000001', '2027-01-08 13:34:16.463989+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000002', '2027-01-08 13:34:16.481934+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000003', '2027-01-08 13:34:16.495608+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000004', '2027-01-08 13:34:16.50515+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000005', '2027-01-08 13:34:16.510149+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000006', '2027-01-08 13:34:16.524+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-d5be-7146-bd39-d339975f536c', '2027-01-08 13:34:16.537822+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-d5e1-751a-883b-24dbd5b6f5c3', '2027-01-08 13:34:16.567816+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-d5eb-765b-843c-2efb413077b9', '2027-01-08 13:34:16.583738+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-d5eb-765b-843c-2efc8e835c0d', '2027-01-08 13:34:16.583738+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-d5eb-765b-843c-2efdc820a957', '2027-01-08 13:34:16.583738+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-d5eb-765b-843c-2efe3ffe4545', '2027-01-08 13:34:16.583738+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-d612-7418-bc44-282a3b12e06a', '2027-01-08 13:34:16.599384+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-d61b-7301-a35a-10f6b12ad606', '2027-01-08 13:34:16.612053+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('start', '00000000-0000-0000-0000-000000000007', '2027-01-08 13:34:20.65277+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-ea24-748b-91d4-abd5a8b7c530', '2027-01-08 13:34:21.733226+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-ee16-70c6-a507-2427ea382439', '2027-01-08 13:34:22.743238+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-ee1c-7151-b558-5eaa2a38189a', '2027-01-08 13:34:22.749112+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-ee1d-7517-8b48-62e44fca55ad', '2027-01-08 13:34:22.752891+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-f1fe-7303-81e9-37de811ce14c', '2027-01-08 13:34:23.742858+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-f6ec-7729-8bdb-3b4632d59ea4', '2027-01-08 13:34:25.004965+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-f6ed-73f5-9a9d-d123b6967155', '2027-01-08 13:34:25.010251+00');
INSERT INTO tercet_sdk.inbox_messages VALUES ('saga', '01a2f581-f6ef-72d1-acce-5acc9d4c8c76', '2027-01-08 13:34:25.010251+00');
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
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2f581-d56d-7452-912d-6f637b5a6f74', 'label', 'FORWARD', 1, NULL, NULL, NULL);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2f581-d5af-7494-8d0a-857383337f62', 'label', 'FORWARD', 1, NULL, NULL, NULL);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2f581-d5a1-7553-a38b-b09dc33fd4c2', 'label', 'FORWARD', 1, NULL, NULL, NULL);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2f581-d5b8-73ab-a208-4ac590bf020f', 'label', 'FORWARD', 1, NULL, NULL, NULL);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2f581-d5bc-7350-8e05-61fc287416fc', 'label', 'FORWARD', 1, NULL, NULL, NULL);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2f581-d5c9-7396-a4fa-c67181d7c847', 'label', 'FORWARD', 1, NULL, NULL, NULL);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2f581-d5af-7494-8d0a-857383337f62', 'charge', 'FORWARD', 1, NULL, NULL, NULL);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2f581-d5b8-73ab-a208-4ac590bf020f', 'charge', 'FORWARD', 1, NULL, NULL, NULL);
INSERT INTO tercet_sdk.outside_calls VALUES ('01a2f581-d5bc-7350-8e05-61fc287416fc', 'charge', 'FORWARD', 1, NULL, NULL, 'ONLY_PUT_OFF');
INSERT INTO tercet_sdk.saga_definitions VALUES ('sale', 1, '561e41461ffa38b2481856d37bede4ef', '2027-01-08 13:34:16.422912+00');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (1, '01a2f581-d56d-7452-912d-6f637b5a6f74', '2027-01-08 13:34:16.477312+00', 'SAGA_TERMS', 'label', 'FORWARD', NULL, '{"charge":{"argument":"11116e73","handler":"partner/charge"},"cool-off":{"condition":"false","limit":"24 h"},"label":{"argument":"11116e73","handler":"partner/label","undo''s argument":"11116e73","undo''s handler":"partner/undo-label"},"pay-out":{"argument":"11116e73","handler":"partner/pay-out"},"receipt":{"limit":"168 h"},"review":{"limit":"72 h"}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (2, '01a2f581-d56d-7452-912d-6f637b5a6f74', '2027-01-08 13:34:16.477572+00', 'SAGA_STARTED', 'label', 'FORWARD', NULL, 'sale started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (3, '01a2f581-d56d-7452-912d-6f637b5a6f74', '2027-01-08 13:34:16.47758+00', 'STEP_STARTED', 'label', 'FORWARD', '01a2f581-d56d-7452-912d-6f637b5a6f74:label:forward', 'label started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (4, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.486966+00', 'SAGA_TERMS', 'label', 'FORWARD', NULL, '{"charge":{"argument":"1087ebe8","handler":"partner/charge"},"cool-off":{"condition":"true","limit":"24 h"},"label":{"argument":"1087ebe8","handler":"partner/label","undo''s argument":"1087ebe8","undo''s handler":"partner/undo-label"},"pay-out":{"argument":"1087ebe8","handler":"partner/pay-out"},"receipt":{"limit":"168 h"},"review":{"limit":"72 h"}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (5, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.486983+00', 'SAGA_STARTED', 'label', 'FORWARD', NULL, 'sale started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (6, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.486986+00', 'STEP_STARTED', 'label', 'FORWARD', '01a2f581-d5a1-7553-a38b-b09dc33fd4c2:label:forward', 'label started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (7, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.499273+00', 'SAGA_TERMS', 'label', 'FORWARD', NULL, '{"charge":{"argument":"7e57d004","handler":"partner/charge"},"cool-off":{"condition":"false","limit":"24 h"},"label":{"argument":"7e57d004","handler":"partner/label","undo''s argument":"7e57d004","undo''s handler":"partner/undo-label"},"pay-out":{"argument":"7e57d004","handler":"partner/pay-out"},"receipt":{"limit":"168 h"},"review":{"limit":"72 h"}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (8, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.499289+00', 'SAGA_STARTED', 'label', 'FORWARD', NULL, 'sale started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (9, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.499293+00', 'STEP_STARTED', 'label', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:label:forward', 'label started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (10, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.507234+00', 'SAGA_TERMS', 'label', 'FORWARD', NULL, '{"charge":{"argument":"1dd80df1","handler":"partner/charge"},"cool-off":{"condition":"false","limit":"24 h"},"label":{"argument":"1dd80df1","handler":"partner/label","undo''s argument":"1dd80df1","undo''s handler":"partner/undo-label"},"pay-out":{"argument":"1dd80df1","handler":"partner/pay-out"},"receipt":{"limit":"168 h"},"review":{"limit":"72 h"}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (11, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.507252+00', 'SAGA_STARTED', 'label', 'FORWARD', NULL, 'sale started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (12, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.507255+00', 'STEP_STARTED', 'label', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:label:forward', 'label started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (13, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:16.516343+00', 'SAGA_TERMS', 'label', 'FORWARD', NULL, '{"charge":{"argument":"f797f61e","handler":"partner/charge"},"cool-off":{"condition":"false","limit":"24 h"},"label":{"argument":"f797f61e","handler":"partner/label","undo''s argument":"f797f61e","undo''s handler":"partner/undo-label"},"pay-out":{"argument":"f797f61e","handler":"partner/pay-out"},"receipt":{"limit":"168 h"},"review":{"limit":"72 h"}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (14, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:16.51641+00', 'SAGA_STARTED', 'label', 'FORWARD', NULL, 'sale started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (15, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:16.516413+00', 'STEP_STARTED', 'label', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:label:forward', 'label started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (16, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:16.527391+00', 'SAGA_TERMS', 'label', 'FORWARD', NULL, '{"charge":{"argument":"e02c9780","handler":"partner/charge"},"cool-off":{"condition":"false","limit":"24 h"},"label":{"argument":"e02c9780","handler":"partner/label","undo''s argument":"e02c9780","undo''s handler":"partner/undo-label"},"pay-out":{"argument":"e02c9780","handler":"partner/pay-out"},"receipt":{"limit":"168 h"},"review":{"limit":"72 h"}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (17, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:16.527408+00', 'SAGA_STARTED', 'label', 'FORWARD', NULL, 'sale started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (18, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:16.527411+00', 'STEP_STARTED', 'label', 'FORWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:label:forward', 'label started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (19, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.54521+00', 'STEP_DECISION', 'review', 'FORWARD', NULL, '{"step":"review","event_type":"tercet.saga.v1.StepDone","body":{}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (20, '01a2f581-d56d-7452-912d-6f637b5a6f74', '2027-01-08 13:34:16.548437+00', 'STEP_SUCCEEDED', 'label', 'FORWARD', '01a2f581-d56d-7452-912d-6f637b5a6f74:label:forward', 'label succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (21, '01a2f581-d56d-7452-912d-6f637b5a6f74', '2027-01-08 13:34:16.548457+00', 'STEP_STARTED', 'review', 'FORWARD', '01a2f581-d56d-7452-912d-6f637b5a6f74:review:forward', 'review started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (22, '01a2f581-d56d-7452-912d-6f637b5a6f74', '2027-01-08 13:34:16.548461+00', 'WAITING', 'review', 'FORWARD', '01a2f581-d56d-7452-912d-6f637b5a6f74:review:forward', 'DECISION');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (23, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.567233+00', 'STEP_DECISION', 'review', 'FORWARD', NULL, '{"step":"review","event_type":"tercet.saga.v1.StepDone","body":{}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (24, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.579129+00', 'STEP_RESULT', 'review', 'FORWARD', NULL, 'null');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (25, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.579152+00', 'STEP_SUCCEEDED', 'label', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:label:forward', 'label succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (26, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.579161+00', 'STEP_STARTED', 'review', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:review:forward', 'review started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (27, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.579164+00', 'WAITING', 'review', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:review:forward', 'DECISION');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (28, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.579166+00', 'STEP_SUCCEEDED', 'review', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:review:forward', 'review succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (29, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.579168+00', 'STEP_LEFT_OUT', 'cool-off', 'FORWARD', NULL, 'cool-off is left out: its condition does not hold');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (30, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.579171+00', 'STEP_STARTED', 'charge', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:charge:forward', 'charge started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (31, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.581959+00', 'STEP_DECISION', 'review', 'FORWARD', NULL, '{"step":"review","event_type":"tercet.saga.v1.StepDone","body":{}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (32, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.587284+00', 'STEP_RESULT', 'review', 'FORWARD', NULL, 'null');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (33, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.587305+00', 'STEP_SUCCEEDED', 'label', 'FORWARD', '01a2f581-d5a1-7553-a38b-b09dc33fd4c2:label:forward', 'label succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (34, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.58731+00', 'STEP_STARTED', 'review', 'FORWARD', '01a2f581-d5a1-7553-a38b-b09dc33fd4c2:review:forward', 'review started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (35, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.587314+00', 'WAITING', 'review', 'FORWARD', '01a2f581-d5a1-7553-a38b-b09dc33fd4c2:review:forward', 'DECISION');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (36, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.587318+00', 'STEP_SUCCEEDED', 'review', 'FORWARD', '01a2f581-d5a1-7553-a38b-b09dc33fd4c2:review:forward', 'review succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (37, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.587322+00', 'STEP_STARTED', 'cool-off', 'FORWARD', '01a2f581-d5a1-7553-a38b-b09dc33fd4c2:cool-off:forward', 'cool-off started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (38, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.587325+00', 'WAITING', 'cool-off', 'FORWARD', '01a2f581-d5a1-7553-a38b-b09dc33fd4c2:cool-off:forward', 'DELAY');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (39, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.587329+00', 'STEP_RESULT', 'review', 'FORWARD', NULL, 'null');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (40, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.587339+00', 'STEP_SUCCEEDED', 'label', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:label:forward', 'label succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (41, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.587343+00', 'STEP_STARTED', 'review', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:review:forward', 'review started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (42, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.587346+00', 'WAITING', 'review', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:review:forward', 'DECISION');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (43, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.58735+00', 'STEP_SUCCEEDED', 'review', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:review:forward', 'review succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (44, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.587354+00', 'STEP_LEFT_OUT', 'cool-off', 'FORWARD', NULL, 'cool-off is left out: its condition does not hold');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (61, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:19.631282+00', 'STEP_RESULT', 'review', 'FORWARD', NULL, 'null');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (45, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.587357+00', 'STEP_STARTED', 'charge', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:charge:forward', 'charge started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (46, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:16.587697+00', 'STEP_SUCCEEDED', 'label', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:label:forward', 'label succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (47, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:16.587701+00', 'STEP_STARTED', 'review', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:review:forward', 'review started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (48, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:16.587703+00', 'WAITING', 'review', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:review:forward', 'DECISION');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (49, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:16.587706+00', 'STEP_SUCCEEDED', 'label', 'FORWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:label:forward', 'label succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (50, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:16.587708+00', 'STEP_STARTED', 'review', 'FORWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:review:forward', 'review started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (51, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:16.58771+00', 'WAITING', 'review', 'FORWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:review:forward', 'DECISION');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (52, '01a2f581-d56d-7452-912d-6f637b5a6f74', '2027-01-08 13:34:16.595898+00', 'STEP_DECISION', 'receipt', 'FORWARD', NULL, '{"step":"receipt","event_type":"tercet.saga.v1.StepDone","body":{}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (57, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.614677+00', 'STEP_SUCCEEDED', 'charge', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:charge:forward', 'charge succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (58, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.614688+00', 'STEP_STARTED', 'receipt', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:receipt:forward', 'receipt started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (59, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:16.614691+00', 'WAITING', 'receipt', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:receipt:forward', 'DECISION');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (80, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:21.73517+00', 'WAITING', 'charge', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:charge:forward', 'CALL_QUEUED');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (84, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:22.746801+00', 'WAITING', 'pay-out', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:pay-out:forward', 'CALL_QUEUED');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (86, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:22.754585+00', 'WAITING', 'label', 'BACKWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:label:backward', 'CALL_QUEUED');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (53, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.601711+00', 'STEP_SUCCEEDED', 'charge', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:charge:forward', 'charge succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (54, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.601818+00', 'STEP_STARTED', 'receipt', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:receipt:forward', 'receipt started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (55, '01a2f581-d5af-7494-8d0a-857383337f62', '2027-01-08 13:34:16.601822+00', 'WAITING', 'receipt', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:receipt:forward', 'DECISION');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (56, '01a2f581-d5a1-7553-a38b-b09dc33fd4c2', '2027-01-08 13:34:16.612895+00', 'STEP_DECISION', 'receipt', 'FORWARD', NULL, '{"step":"receipt","event_type":"tercet.saga.v1.StepDone","body":{}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (60, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:16.624+00', 'STEP_DECISION', 'receipt', 'FORWARD', NULL, '{"step":"receipt","event_type":"tercet.saga.v1.StepDone","body":{}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (79, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:21.727902+00', 'ASKED_AGAIN', 'charge', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:charge:forward', 'command of charge sent again (1)');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (81, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:22.731669+00', 'ASKED_AGAIN', 'pay-out', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:pay-out:forward', 'command of pay-out sent again (1)');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (82, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:22.731679+00', 'ASKED_AGAIN', 'label', 'BACKWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:label:backward', 'undo of label sent again (1)');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (83, '01a2f581-e5ec-750e-9390-e2837d5b84f8', '2027-01-08 13:34:22.731682+00', 'ASKED_AGAIN', 'label', 'FORWARD', '01a2f581-e5ec-750e-9390-e2837d5b84f8:label:forward', 'command of label sent again (1)');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (85, '01a2f581-e5ec-750e-9390-e2837d5b84f8', '2027-01-08 13:34:22.751032+00', 'WAITING', 'label', 'FORWARD', '01a2f581-e5ec-750e-9390-e2837d5b84f8:label:forward', 'CALL_QUEUED');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (87, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:23.737145+00', 'ASKED_AGAIN', 'charge', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:charge:forward', 'command of charge sent again (2)');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (88, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:24.9956+00', 'ASKED_AGAIN', 'pay-out', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:pay-out:forward', 'command of pay-out sent again (2)');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (89, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:24.995611+00', 'ASKED_AGAIN', 'label', 'BACKWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:label:backward', 'undo of label sent again (2)');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (90, '01a2f581-e5ec-750e-9390-e2837d5b84f8', '2027-01-08 13:34:24.995614+00', 'ASKED_AGAIN', 'label', 'FORWARD', '01a2f581-e5ec-750e-9390-e2837d5b84f8:label:forward', 'command of label sent again (2)');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (62, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:19.631293+00', 'STEP_DECISION', 'review', 'FORWARD', NULL, '{"step":"review","event_type":"tercet.saga.v1.StepDone","body":{}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (63, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:19.631426+00', 'STEP_SUCCEEDED', 'review', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:review:forward', 'review succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (64, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:19.631429+00', 'STEP_LEFT_OUT', 'cool-off', 'FORWARD', NULL, 'cool-off is left out: its condition does not hold');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (65, '01a2f581-d5bc-7350-8e05-61fc287416fc', '2027-01-08 13:34:19.631432+00', 'STEP_STARTED', 'charge', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:charge:forward', 'charge started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (77, '01a2f581-e5ec-750e-9390-e2837d5b84f8', '2027-01-08 13:34:20.661277+00', 'STEP_DECISION', 'review', 'FORWARD', NULL, '{"step":"review","event_type":"tercet.saga.v1.StepDone","body":{}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (66, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:20.640317+00', 'STEP_RESULT', 'receipt', 'FORWARD', NULL, 'null');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (67, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:20.640478+00', 'STEP_DECISION', 'receipt', 'FORWARD', NULL, '{"step":"receipt","event_type":"tercet.saga.v1.StepDone","body":{}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (68, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:20.640482+00', 'STEP_SUCCEEDED', 'receipt', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:receipt:forward', 'receipt succeeded');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (69, '01a2f581-d5b8-73ab-a208-4ac590bf020f', '2027-01-08 13:34:20.640485+00', 'STEP_STARTED', 'pay-out', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:pay-out:forward', 'pay-out started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (78, '01a2f581-e5ec-750e-9390-e2837d5b84f8', '2027-01-08 13:34:20.673234+00', 'STEP_DECISION', 'receipt', 'FORWARD', NULL, '{"step":"receipt","event_type":"tercet.saga.v1.StepDone","body":{}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (70, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:20.649292+00', 'STEP_DECISION', 'review', 'FORWARD', NULL, '{"step":"review","event_type":"tercet.saga.v1.StepRefused","body":{"message":"","reason":"NO"}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (71, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:20.649449+00', 'STEP_REFUSED', 'review', 'FORWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:review:forward', 'review refused: NO');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (72, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:20.649455+00', 'TURNED_BACK', 'review', 'FORWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:review:forward', 'NO: ');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (73, '01a2f581-d5c9-7396-a4fa-c67181d7c847', '2027-01-08 13:34:20.64946+00', 'UNDO_STARTED', 'label', 'BACKWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:label:backward', 'undo of label started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (74, '01a2f581-e5ec-750e-9390-e2837d5b84f8', '2027-01-08 13:34:20.65405+00', 'SAGA_TERMS', 'label', 'FORWARD', NULL, '{"charge":{"argument":"94167980","handler":"partner/charge"},"cool-off":{"condition":"false","limit":"24 h"},"label":{"argument":"94167980","handler":"partner/label","undo''s argument":"94167980","undo''s handler":"partner/undo-label"},"pay-out":{"argument":"94167980","handler":"partner/pay-out"},"receipt":{"limit":"168 h"},"review":{"limit":"72 h"}}');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (75, '01a2f581-e5ec-750e-9390-e2837d5b84f8', '2027-01-08 13:34:20.654168+00', 'SAGA_STARTED', 'label', 'FORWARD', NULL, 'sale started');
INSERT INTO tercet_sdk.saga_log OVERRIDING SYSTEM VALUE VALUES (76, '01a2f581-e5ec-750e-9390-e2837d5b84f8', '2027-01-08 13:34:20.654173+00', 'STEP_STARTED', 'label', 'FORWARD', '01a2f581-e5ec-750e-9390-e2837d5b84f8:label:forward', 'label started');
INSERT INTO tercet_sdk.sagas VALUES ('01a2f581-d56d-7452-912d-6f637b5a6f74', 'sale', '00000000-0000-0000-0000-000000000001', 1, '561e41461ffa38b2481856d37bede4ef', 'RUNNING', NULL, 'review', 'FORWARD', '01a2f581-d56d-7452-912d-6f637b5a6f74:review:forward', 'ASLEEP', 'DECISION', 0, 0, 1, 2, '{"cents": 1, "cools_off": false}', NULL, NULL, NULL, '2027-01-08 13:34:16.463989+00', '2027-01-08 13:34:16.5415+00', '2027-01-11 13:34:16.5415+00', NULL, NULL, '2027-01-08 13:34:16.595641+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2f581-d5af-7494-8d0a-857383337f62', 'sale', '00000000-0000-0000-0000-000000000003', 1, '561e41461ffa38b2481856d37bede4ef', 'RUNNING', NULL, 'receipt', 'FORWARD', '01a2f581-d5af-7494-8d0a-857383337f62:receipt:forward', 'ASLEEP', 'DECISION', 0, 0, 2, 4, '{"cents": 3, "cools_off": false}', NULL, NULL, NULL, '2027-01-08 13:34:16.495608+00', '2027-01-08 13:34:16.599772+00', '2027-01-15 13:34:16.599772+00', NULL, NULL, '2027-01-08 13:34:16.601571+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2f581-d5a1-7553-a38b-b09dc33fd4c2', 'sale', '00000000-0000-0000-0000-000000000002', 1, '561e41461ffa38b2481856d37bede4ef', 'RUNNING', NULL, 'cool-off', 'FORWARD', '01a2f581-d5a1-7553-a38b-b09dc33fd4c2:cool-off:forward', 'ASLEEP', 'DELAY', 0, 0, 2, 3, '{"cents": 2, "cools_off": true}', NULL, NULL, NULL, '2027-01-08 13:34:16.481934+00', '2027-01-08 13:34:16.584458+00', '2027-01-09 13:34:16.584458+00', NULL, NULL, '2027-01-08 13:34:16.612681+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2f581-d5bc-7350-8e05-61fc287416fc', 'sale', '00000000-0000-0000-0000-000000000005', 1, '561e41461ffa38b2481856d37bede4ef', 'RUNNING', NULL, 'charge', 'FORWARD', '01a2f581-d5bc-7350-8e05-61fc287416fc:charge:forward', 'ACKED', 'CALL_QUEUED', 0, 2, 2, 7, '{"cents": 5, "cools_off": false}', NULL, NULL, NULL, '2027-01-08 13:34:16.510149+00', '2027-01-08 13:34:21.639251+00', '2027-01-08 13:34:27.743205+00', NULL, NULL, '2027-01-08 13:34:23.744213+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2f581-e5ec-750e-9390-e2837d5b84f8', 'sale', '00000000-0000-0000-0000-000000000007', 1, '561e41461ffa38b2481856d37bede4ef', 'RUNNING', NULL, 'label', 'FORWARD', '01a2f581-e5ec-750e-9390-e2837d5b84f8:label:forward', 'ACKED', 'CALL_QUEUED', 0, 2, 1, 5, '{"cents": 7, "cools_off": false}', NULL, NULL, NULL, '2027-01-08 13:34:20.65277+00', '2027-01-08 13:34:22.908719+00', '2027-01-08 13:34:29.005482+00', NULL, NULL, '2027-01-08 13:34:25.007255+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2f581-d5b8-73ab-a208-4ac590bf020f', 'sale', '00000000-0000-0000-0000-000000000004', 1, '561e41461ffa38b2481856d37bede4ef', 'RUNNING', NULL, 'pay-out', 'FORWARD', '01a2f581-d5b8-73ab-a208-4ac590bf020f:pay-out:forward', 'ACKED', 'CALL_QUEUED', 0, 2, 2, 9, '{"cents": 4, "cools_off": false}', NULL, NULL, NULL, '2027-01-08 13:34:16.50515+00', '2027-01-08 13:34:22.905141+00', '2027-01-08 13:34:29.010654+00', NULL, NULL, '2027-01-08 13:34:25.011839+00');
INSERT INTO tercet_sdk.sagas VALUES ('01a2f581-d5c9-7396-a4fa-c67181d7c847', 'sale', '00000000-0000-0000-0000-000000000006', 1, '561e41461ffa38b2481856d37bede4ef', 'COMPENSATING', NULL, 'label', 'BACKWARD', '01a2f581-d5c9-7396-a4fa-c67181d7c847:label:backward', 'ACKED', 'CALL_QUEUED', 0, 2, 1, 7, '{"cents": 6, "cools_off": false}', NULL, '{"reason": "NO", "message": ""}', NULL, '2027-01-08 13:34:16.524+00', '2027-01-08 13:34:22.904684+00', '2027-01-08 13:34:29.010664+00', NULL, NULL, '2027-01-08 13:34:25.01193+00');
SELECT pg_catalog.setval('tercet_sdk.dead_letter_log_seq_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.dead_letters_id_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.outbox_decisions_id_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.outbox_events_id_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.saga_interventions_seq_seq', 1, false);
SELECT pg_catalog.setval('tercet_sdk.saga_log_seq_seq', 90, true);
ALTER TABLE ONLY tercet_sdk._compatibility_partner
    ADD CONSTRAINT _compatibility_partner_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._compatibility
    ADD CONSTRAINT _compatibility_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._compatibility_sales
    ADD CONSTRAINT _compatibility_sales_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._migrations_partner
    ADD CONSTRAINT _migrations_partner_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._migrations
    ADD CONSTRAINT _migrations_pkey PRIMARY KEY (version);
ALTER TABLE ONLY tercet_sdk._migrations_sales
    ADD CONSTRAINT _migrations_sales_pkey PRIMARY KEY (version);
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

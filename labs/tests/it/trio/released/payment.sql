-- pg_dump of the payment program of bbbda490.
CREATE TABLE public.guards (
    saga uuid NOT NULL,
    step text NOT NULL,
    outcome jsonb,
    undone boolean DEFAULT false NOT NULL
);
CREATE TABLE public.inbox (
    consumer text NOT NULL,
    event_id uuid NOT NULL
);
CREATE TABLE public.invoices (
    number bigint NOT NULL,
    payment uuid NOT NULL
);
ALTER TABLE public.invoices ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.invoices_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.jobs (
    saga uuid NOT NULL,
    step text NOT NULL,
    job jsonb NOT NULL,
    traceparent text NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    due_at timestamp with time zone DEFAULT now() NOT NULL
);
CREATE TABLE public.outbox (
    "position" bigint NOT NULL,
    event_id uuid DEFAULT gen_random_uuid() NOT NULL,
    aggregate text NOT NULL,
    version bigint NOT NULL,
    name text NOT NULL,
    payload jsonb NOT NULL,
    traceparent text NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    due_at timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE public.outbox ALTER COLUMN "position" ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.outbox_position_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.owner (
    program text
);
CREATE TABLE public.payments (
    id uuid NOT NULL,
    intent text,
    round integer DEFAULT 0 NOT NULL,
    undone boolean DEFAULT false NOT NULL
);
CREATE TABLE public.points (
    customer text NOT NULL,
    total bigint NOT NULL
);
INSERT INTO public.owner VALUES ('payment');
SELECT pg_catalog.setval('public.invoices_number_seq', 1, false);
SELECT pg_catalog.setval('public.outbox_position_seq', 1, false);
ALTER TABLE ONLY public.guards
    ADD CONSTRAINT guards_pkey PRIMARY KEY (saga, step);
ALTER TABLE ONLY public.inbox
    ADD CONSTRAINT inbox_pkey PRIMARY KEY (consumer, event_id);
ALTER TABLE ONLY public.invoices
    ADD CONSTRAINT invoices_pkey PRIMARY KEY (number);
ALTER TABLE ONLY public.jobs
    ADD CONSTRAINT jobs_pkey PRIMARY KEY (saga, step);
ALTER TABLE ONLY public.outbox
    ADD CONSTRAINT outbox_aggregate_version_key UNIQUE (aggregate, version);
ALTER TABLE ONLY public.outbox
    ADD CONSTRAINT outbox_pkey PRIMARY KEY ("position");
ALTER TABLE ONLY public.payments
    ADD CONSTRAINT payments_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.points
    ADD CONSTRAINT points_pkey PRIMARY KEY (customer);
CREATE INDEX jobs_due_at_idx ON public.jobs USING btree (due_at);
CREATE INDEX outbox_due_at_position_idx ON public.outbox USING btree (due_at, "position");

-- pg_dump of the inventory program of bbbda490.
CREATE TABLE public.demand (
    product text NOT NULL,
    orders bigint NOT NULL
);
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
CREATE TABLE public.reservations (
    id uuid NOT NULL,
    product text NOT NULL,
    quantity bigint NOT NULL,
    state text DEFAULT 'PENDING'::text NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    CONSTRAINT reservations_quantity_check CHECK ((quantity > 0))
);
CREATE TABLE public.stock (
    product text NOT NULL,
    available bigint NOT NULL,
    ttl interval DEFAULT '00:15:00'::interval NOT NULL
);
INSERT INTO public.demand VALUES ('mug', 1);
INSERT INTO public.guards VALUES ('01a2f66a-08bd-720f-8f3f-a058c326003a', 'reserve', '"Succeeded"', false);
INSERT INTO public.inbox VALUES ('demand', '58c3c539-5181-408c-88e1-e7594c7216f2');
INSERT INTO public.owner VALUES ('inventory');
INSERT INTO public.reservations VALUES ('01a2f66a-08bd-720f-8f3f-a058c326003a', 'mug', 1, 'PENDING', '2027-01-08 18:02:53.980313+00');
INSERT INTO public.stock VALUES ('teapot', 500, '00:15:00');
INSERT INTO public.stock VALUES ('ticket', 100, '00:00:02');
INSERT INTO public.stock VALUES ('mug', 999, '00:15:00');
SELECT pg_catalog.setval('public.outbox_position_seq', 1, true);
ALTER TABLE ONLY public.demand
    ADD CONSTRAINT demand_pkey PRIMARY KEY (product);
ALTER TABLE ONLY public.guards
    ADD CONSTRAINT guards_pkey PRIMARY KEY (saga, step);
ALTER TABLE ONLY public.inbox
    ADD CONSTRAINT inbox_pkey PRIMARY KEY (consumer, event_id);
ALTER TABLE ONLY public.outbox
    ADD CONSTRAINT outbox_aggregate_version_key UNIQUE (aggregate, version);
ALTER TABLE ONLY public.outbox
    ADD CONSTRAINT outbox_pkey PRIMARY KEY ("position");
ALTER TABLE ONLY public.reservations
    ADD CONSTRAINT reservations_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.stock
    ADD CONSTRAINT stock_pkey PRIMARY KEY (product);
CREATE INDEX outbox_due_at_position_idx ON public.outbox USING btree (due_at, "position");
CREATE INDEX reservations_expires_at_idx ON public.reservations USING btree (expires_at) WHERE (state = 'PENDING'::text);

-- pg_dump of the order program of bbbda490.
CREATE TABLE public.inbox (
    consumer text NOT NULL,
    event_id uuid NOT NULL
);
CREATE TABLE public.orders (
    id uuid NOT NULL,
    details jsonb NOT NULL,
    status text DEFAULT 'Placed'::text NOT NULL,
    version bigint DEFAULT 1 NOT NULL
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
CREATE TABLE public.requests (
    scope text NOT NULL,
    key text NOT NULL,
    request jsonb NOT NULL,
    response jsonb
);
CREATE TABLE public.sagas (
    id uuid NOT NULL,
    data jsonb NOT NULL,
    traceparent text NOT NULL,
    state text NOT NULL,
    reason text,
    attempts integer DEFAULT 0 NOT NULL,
    stuck boolean DEFAULT false NOT NULL,
    since timestamp with time zone,
    due_at timestamp with time zone
);
INSERT INTO public.inbox VALUES ('saga', '73410679-93e2-4a7a-b0aa-19b8ce26a8d8');
INSERT INTO public.orders VALUES ('01a2f66a-08bd-720f-8f3f-a058c326003a', '{"cents": 1234, "product": "mug", "customer": "ada", "quantity": 1}', 'Placed', 1);
INSERT INTO public.owner VALUES ('order');
INSERT INTO public.requests VALUES ('place:ada', '1', '{"card": "pm_card_visa", "cents": 1234, "product": "mug", "customer": "ada", "quantity": 1}', '"01a2f66a-08bd-720f-8f3f-a058c326003a"');
INSERT INTO public.sagas VALUES ('01a2f66a-08bd-720f-8f3f-a058c326003a', '{"card": "pm_card_visa", "cents": 1234, "product": "mug", "customer": "ada", "quantity": 1}', '00-99fc31f009fb6b7b53d935e6aa2b25c8-b081ea88ed09230f-01', 'charge', NULL, 1, false, '2027-01-08 17:47:54.094805+00', '2027-01-08 17:47:56.159491+00');
SELECT pg_catalog.setval('public.outbox_position_seq', 1, true);
ALTER TABLE ONLY public.inbox
    ADD CONSTRAINT inbox_pkey PRIMARY KEY (consumer, event_id);
ALTER TABLE ONLY public.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.outbox
    ADD CONSTRAINT outbox_aggregate_version_key UNIQUE (aggregate, version);
ALTER TABLE ONLY public.outbox
    ADD CONSTRAINT outbox_pkey PRIMARY KEY ("position");
ALTER TABLE ONLY public.requests
    ADD CONSTRAINT requests_pkey PRIMARY KEY (scope, key);
ALTER TABLE ONLY public.sagas
    ADD CONSTRAINT sagas_pkey PRIMARY KEY (id);
CREATE INDEX outbox_due_at_position_idx ON public.outbox USING btree (due_at, "position");
CREATE INDEX sagas_due_at_idx ON public.sagas USING btree (due_at) WHERE (due_at IS NOT NULL);
CREATE INDEX sagas_id_idx ON public.sagas USING btree (id) WHERE (since IS NULL);

CREATE TABLE dead_letters (
    id        bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    place     text NOT NULL, -- its topic, partition and offset
    key       bytea,
    payload   bytea,
    error     text NOT NULL,
    stored_at timestamptz NOT NULL DEFAULT now()
);

CREATE TABLE IF NOT EXISTS payments (
    id     uuid PRIMARY KEY,
    intent text,
    round  integer NOT NULL DEFAULT 0, -- how many keys had a stored error
    undone boolean NOT NULL DEFAULT false
);

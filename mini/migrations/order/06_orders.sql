CREATE TABLE IF NOT EXISTS orders (
    id      uuid PRIMARY KEY,
    details jsonb NOT NULL,
    status  text NOT NULL DEFAULT 'Placed',
    version bigint NOT NULL DEFAULT 1
);

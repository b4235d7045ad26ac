CREATE TABLE IF NOT EXISTS stock (
    product   text PRIMARY KEY,
    available bigint NOT NULL,
    ttl       interval NOT NULL DEFAULT '15 min' -- of a PENDING reservation
);
CREATE TABLE IF NOT EXISTS reservations (
    id         uuid PRIMARY KEY,
    product    text NOT NULL,
    quantity   bigint NOT NULL CHECK (quantity > 0),
    state      text NOT NULL DEFAULT 'PENDING',
    expires_at timestamptz NOT NULL
);
CREATE INDEX IF NOT EXISTS reservations_expires_at_idx
    ON reservations (expires_at) WHERE state = 'PENDING';

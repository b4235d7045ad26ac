CREATE TABLE IF NOT EXISTS demand (
    product text PRIMARY KEY,
    orders  bigint NOT NULL
);

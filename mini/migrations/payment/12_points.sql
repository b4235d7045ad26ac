CREATE TABLE IF NOT EXISTS points (
    customer text PRIMARY KEY,
    total    bigint NOT NULL
);

CREATE TABLE IF NOT EXISTS requests (
    scope    text,
    key      text,
    request  jsonb NOT NULL,
    response jsonb,
    PRIMARY KEY (scope, key)
);

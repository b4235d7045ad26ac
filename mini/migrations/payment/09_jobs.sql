CREATE TABLE IF NOT EXISTS jobs (
    saga        uuid,
    step        text,
    job         jsonb NOT NULL,
    traceparent text NOT NULL,
    attempts    integer NOT NULL DEFAULT 0,
    due_at      timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (saga, step)
);
CREATE INDEX IF NOT EXISTS jobs_due_at_idx
    ON jobs (due_at);

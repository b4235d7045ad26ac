CREATE TABLE IF NOT EXISTS guards (
    saga    uuid,
    step    text,
    outcome jsonb, -- null if the undo came first
    undone  boolean NOT NULL DEFAULT false,
    PRIMARY KEY (saga, step)
);

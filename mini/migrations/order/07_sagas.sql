CREATE TABLE IF NOT EXISTS sagas (
    id          uuid PRIMARY KEY,
    data        jsonb NOT NULL,
    traceparent text NOT NULL,
    state       text NOT NULL,
    reason      text, -- why it has turned back
    attempts    integer NOT NULL DEFAULT 0,
    stuck       boolean NOT NULL DEFAULT false,
    since       timestamptz, -- when the state began; null before admission
    due_at      timestamptz  -- the timer; null before admission, and at the end
);
CREATE INDEX IF NOT EXISTS sagas_id_idx
    ON sagas (id) WHERE since IS NULL;
CREATE INDEX IF NOT EXISTS sagas_due_at_idx
    ON sagas (due_at) WHERE due_at IS NOT NULL;

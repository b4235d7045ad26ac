CREATE TABLE IF NOT EXISTS inbox (
    consumer text,
    event_id uuid,
    PRIMARY KEY (consumer, event_id)
);

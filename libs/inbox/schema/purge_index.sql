-- A block range index stops selecting once new rows reuse the pages of purged ones.
CREATE INDEX IF NOT EXISTS inbox_messages_by_time ON inbox_messages (received_at);
DROP INDEX IF EXISTS inbox_messages_received_at;

-- Oldest program: schema 14
--
-- Without these, some lists and periodic queries read more the older the shop is. Each blocks writes to its table while
-- it is built. For a large database, build them before with CONCURRENTLY, as the changelog says.
CREATE INDEX IF NOT EXISTS orders_open ON orders (created_at, id) WHERE state = 'CONFIRMED' AND has_open_units;
CREATE INDEX IF NOT EXISTS orders_cancelled ON orders (created_at DESC, id DESC) WHERE state = 'CANCELLED';
CREATE INDEX IF NOT EXISTS sagas_compensated ON sagas (started_at DESC, id DESC) WHERE status = 'COMPENSATED';
CREATE INDEX IF NOT EXISTS sagas_without_connection ON sagas (next_action_at) WHERE wait = 'CANNOT_CONNECT';

-- A block range index stops selecting once new rows reuse the pages of purged ones.
CREATE INDEX IF NOT EXISTS inbox_messages_by_time ON inbox_messages (received_at);
DROP INDEX IF EXISTS inbox_messages_received_at;

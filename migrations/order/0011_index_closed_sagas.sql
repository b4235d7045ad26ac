-- Sagas that an operator has closed are few among many. No other saga is ever written to this index.
CREATE INDEX sagas_failed ON sagas (started_at DESC, id DESC) WHERE status = 'FAILED';

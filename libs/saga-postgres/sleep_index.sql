-- Finds the sagas that wait for a connection, without reading those that wait for a person.
CREATE INDEX sagas_without_connection ON sagas (next_action_at) WHERE wait = 'CANNOT_CONNECT';

-- Oldest program: schema 14
--
-- The orders that wait for `tercet recover`: first those with an open saga in the backup, then those whose case it has
-- left open. No timer moves their sagas, and only operators can change them.
CREATE TABLE paused_orders (
    order_id uuid        PRIMARY KEY,
    since    timestamptz NOT NULL DEFAULT now()
);

GRANT SELECT, INSERT, UPDATE, DELETE ON paused_orders TO order_service;

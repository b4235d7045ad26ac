-- Oldest program: schema 14
--
-- All instances share an endpoint's state, and it outlasts a restart.
ALTER TABLE webhook_endpoints
    ADD COLUMN throttled_until timestamptz,                      -- it has asked for fewer requests
    ADD COLUMN is_disabled     boolean NOT NULL DEFAULT false,   -- by a 410, until an operator enables it
    ADD COLUMN is_removed      boolean NOT NULL DEFAULT false;   -- the settings no longer name it

GRANT UPDATE ON webhook_endpoints TO order_service;

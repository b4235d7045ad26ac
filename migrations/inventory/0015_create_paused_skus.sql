-- Oldest program: schema 11
--
-- The SKUs of which `tercet recover` has yet to take lost stock again. Nothing is reserved of them meanwhile.
CREATE TABLE paused_skus (
    sku text PRIMARY KEY
);

GRANT SELECT, INSERT, DELETE ON paused_skus TO inventory_service;

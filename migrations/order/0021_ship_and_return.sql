-- Oldest program: schema 14
--
-- A claim, a report, a return and a cancel all lock the order's row, so they take effect one after the other.
ALTER TABLE orders
    ADD COLUMN after_sale jsonb,                               -- {is_claimed, shipments, returns}
    ADD COLUMN has_open_units boolean NOT NULL DEFAULT true,   -- follows from it, for the warehouse's list
    -- This also stops the cancel of an older program. NOT VALID spares the scan: no row has the column yet.
    ADD CONSTRAINT orders_claimed_stay_confirmed CHECK (
        state = 'CONFIRMED' OR (after_sale->'is_claimed' = 'false' AND after_sale->'shipments' = '[]')) NOT VALID;

-- Has a row from the first claim on. The warehouse's list begins at `open_from`, which moves past the orders that are
-- done. Unlike an index, that costs an order nothing.
CREATE TABLE shipping (
    is_in_use boolean PRIMARY KEY DEFAULT true CHECK (is_in_use),
    open_from timestamptz NOT NULL
);

GRANT SELECT, INSERT, UPDATE ON shipping TO order_service;

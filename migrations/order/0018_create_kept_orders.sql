-- Oldest program: schema 14
--
-- The lost orders that an operator left out of `tercet recover`: the shop keeps their money. Append-only.
CREATE TABLE kept_orders (
    order_id   uuid PRIMARY KEY,
    payment_id uuid
);

GRANT SELECT, INSERT ON kept_orders TO order_service;

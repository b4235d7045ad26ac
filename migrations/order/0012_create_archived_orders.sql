-- What `tercet archive` leaves of an order: enough to find its file, and to tell it from a lost order.
CREATE TABLE archived_orders (
    order_id       uuid    PRIMARY KEY,
    payment_id     uuid    NOT NULL,
    reservation_id uuid    NOT NULL,
    saga_ids       uuid[]  NOT NULL,
    state          text    NOT NULL,
    file           text    NOT NULL,
    -- False until the payment and the reservation are archived too. The next run continues with these.
    is_complete    boolean NOT NULL DEFAULT false
);
CREATE INDEX archived_orders_by_payment ON archived_orders (payment_id);
CREATE INDEX archived_orders_incomplete ON archived_orders (order_id) WHERE NOT is_complete;

GRANT SELECT ON archived_orders TO order_service;

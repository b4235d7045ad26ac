-- Oldest program: schema 15
--
-- The shop is entitled to captured_minor - returned_minor. What it keeps beyond that is owed to the customer.
ALTER TABLE payments
    ADD COLUMN returned_minor  bigint NOT NULL DEFAULT 0, -- asked for by completed returns, or by an undo
    ADD COLUMN returning_minor bigint NOT NULL DEFAULT 0; -- asked for by the return whose refund is open

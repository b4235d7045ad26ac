-- Oldest program: schema 11
--
-- A return moves units from `quantity` to `returned`. So a cancellation returns only the rest, also by an older program.
-- NOT VALID spares the scans: both constraints only allow more.
ALTER TABLE reservation_lines
    ADD COLUMN returned bigint NOT NULL DEFAULT 0,
    DROP CONSTRAINT reservation_lines_quantity,
    ADD CONSTRAINT reservation_lines_quantity CHECK (quantity >= 0 AND returned >= 0 AND quantity + returned > 0) NOT VALID;

-- Each return is a movement of its own, `RETURN <its id>`, which `stock_journal_reservation_once` allows once.
ALTER TABLE stock_journal
    DROP CONSTRAINT stock_journal_movement,
    ADD CONSTRAINT stock_journal_movement CHECK (starts_with(movement, 'RETURN ') OR
        movement IN ('ADJUSTED', 'RESERVED', 'COMMITTED', 'SOLD_AFTER_EXPIRY', 'RELEASED', 'EXPIRED', 'RETURNED')) NOT VALID;

GRANT UPDATE (quantity, returned) ON reservation_lines TO inventory_service;

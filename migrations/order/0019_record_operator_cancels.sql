-- Oldest program: schema 14
--
-- The saga with which an operator last cancelled the order. Its last step takes the order's reason from this.
ALTER TABLE orders ADD COLUMN operator_cancel_saga_id uuid;

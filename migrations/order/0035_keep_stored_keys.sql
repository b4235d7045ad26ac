-- Oldest program: schema 33
--
-- Runs the trigger of migration 34 for the keys that are stored already. In a transaction of its own, this locks only
-- their rows, and new orders do not wait.
UPDATE idempotency_keys SET response = response
 WHERE order_id IS NULL AND EXISTS (SELECT FROM orders WHERE id = idempotency_order_id(response));

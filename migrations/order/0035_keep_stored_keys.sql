-- Oldest program: schema 33
--
-- Runs the trigger of migration 34 for the keys that are stored already. In a transaction of its own, so that new orders
-- do not wait. A change of an order that has a key waits until the end, because the foreign key locks its row.
UPDATE idempotency_keys SET response = response
 WHERE order_id IS NULL AND EXISTS (SELECT FROM orders WHERE id = idempotency_order_id(response));

-- Their orders are archived, and nothing else would delete them.
DELETE FROM idempotency_keys WHERE order_id IS NULL AND idempotency_order_id(response) IS NOT NULL;

-- Oldest program: schema 30
--
-- An operator's refund of a debt is dropped if the worker finds that the customer has been paid meanwhile.
ALTER TABLE refunds ADD COLUMN is_for_debt boolean NOT NULL DEFAULT false;

-- A pending refund or a lost dispute may have paid a stored debt. A check sets it right, and publishes that.
INSERT INTO processor_events (id, event_type, intent_id, payment_id)
SELECT 'check_' || gen_random_uuid(), 'tercet.check_requested', gateway_intent_id, payment_id FROM payments
 WHERE owed_minor > 0 AND (charged_back_minor > 0 OR pending_outside_minor > 0) AND gateway_intent_id IS NOT NULL;

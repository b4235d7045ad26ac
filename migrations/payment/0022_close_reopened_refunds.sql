-- Oldest program: schema 15
--
-- An earlier release could open the refund of a return again while its refusal was being saved. The return has its
-- outcome, so no worker could close that refund. If the card processor has made it, the next check records that.
WITH closed AS (
    UPDATE refunds SET status = 'REFUSED', updated_at = now()
      FROM payments JOIN command_guards ON (saga_id, step, direction) = (return_saga_id, return_step, 'FORWARD')
     WHERE refunds.status = 'OPEN' AND refunds.payment_id = payments.payment_id AND refund_id = return_saga_id
       AND outcome IS NOT NULL AND refund_saga_id IS NULL
    RETURNING refunds.payment_id
), reset AS (
    UPDATE payments SET status = 'CHARGED', next_attempt_at = NULL, told_reason = NULL, returning_minor = 0
     WHERE payment_id IN (SELECT payment_id FROM closed)
    RETURNING payment_id, gateway_intent_id
)
INSERT INTO processor_events (id, event_type, intent_id, payment_id)
SELECT 'check_' || gen_random_uuid(), 'tercet.check_requested', gateway_intent_id, payment_id FROM reset;

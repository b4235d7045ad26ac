-- Oldest program: schema 15
--
-- Apart from the new columns, so that only the changed rows are locked. Of an earlier return only its refund is known,
-- which has the origin PERSON and no operator.
UPDATE payments SET returned_minor = greatest(returned_minor, earlier.amount_minor)
  FROM (SELECT payment_id, sum(amount_minor)::bigint AS amount_minor FROM refunds
         WHERE origin = 'PERSON' AND status IN ('SUCCEEDED', 'FAILED')
           AND NOT EXISTS (SELECT FROM operator_actions WHERE operator_actions.refund_id = refunds.refund_id)
         GROUP BY payment_id) AS earlier
 WHERE payments.payment_id = earlier.payment_id AND return_saga_id IS NOT NULL;

-- A payment no longer names its undo once that has left a debt.
UPDATE payments SET returned_minor = captured_minor
 WHERE payment_id IN (SELECT payment_id FROM refunds WHERE origin <> 'PERSON' AND status = 'FAILED'
                      UNION
                      SELECT payment_id FROM disputes JOIN payments USING (payment_id)
                       WHERE refund_failure = 'DISPUTE_WON_LATE');

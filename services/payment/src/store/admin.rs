//! This service's part of the overview, the search by id and the audit log.

use tercet_admin::Queries;

pub(crate) const QUERIES: Queries = Queries {
    figures: "
        SELECT count(*) AS unknown_payments, extract(epoch FROM now() - min(created_at)) AS oldest_unknown_seconds,
               (SELECT count(*) FROM payments WHERE owed_minor > 0) AS failed_refunds,
               (SELECT count(*) FROM disputes WHERE status = 'OPEN') AS open_disputes
          FROM payments WHERE next_attempt_at IS NOT NULL AND status = 'OUTCOME_UNKNOWN'",
    // The card processor's id has no index: it is searched in the latest 100,000 payments.
    find_id: "
        SELECT 'PAYMENT', payment_id::text FROM payments WHERE payment_id = $2
         UNION ALL SELECT 'PAYMENT', payment_id::text FROM refunds WHERE refund_id = $2
         UNION ALL SELECT 'PAYMENT', payment_id::text FROM disputes WHERE id = $1
         UNION ALL SELECT 'PAYMENT', payment_id::text
                     FROM (SELECT payment_id, gateway_intent_id FROM payments
                            ORDER BY created_at DESC LIMIT 100000) AS latest
                    WHERE starts_with($1, 'pi_') AND gateway_intent_id = $1",
    audit_log: "
        SELECT recorded_at, actor, action, payment_id::text, reason, coalesce('refund ' || refund_id, '')
          FROM operator_actions",
};

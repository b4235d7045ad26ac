//! This service's part of the overview, the search by id and the audit log.

use tercet_admin::Queries;
use tercet_payment_model::MODEL;

pub(crate) const QUERIES: Queries = Queries {
    figures: "
        SELECT count(*) AS unknown_payments, extract(epoch FROM now() - min(created_at)) AS oldest_unknown_seconds,
               (SELECT count(*) FROM payments WHERE owed_minor > 0) AS failed_refunds,
               (SELECT count(*) FROM disputes WHERE status = 'OPEN') AS open_disputes
          FROM payments WHERE next_attempt_at IS NOT NULL AND status = 'OUTCOME_UNKNOWN'",
    find_id: MODEL.find_id,
    audit_log: "
        SELECT recorded_at, actor, action, payment_id::text, reason, coalesce('refund ' || refund_id || ': ' || result, '')
          FROM operator_actions
          LEFT JOIN (SELECT refund_id, CASE status WHEN 'OPEN' THEN 'still running' WHEN 'SUCCEEDED' THEN 'done'
                                                   ELSE 'failed (' || status || ')' END AS result
                       FROM refunds) AS results USING (refund_id)",
};

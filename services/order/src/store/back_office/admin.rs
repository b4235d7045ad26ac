//! This service's part of the overview, the search by id and the audit log.

use tercet_admin::Queries;
use tercet_order_model::MODEL;

/// A condition on a row of `sagas`. A customer's time at the bank says nothing about the system, so latencies leave such
/// orders out. Only a saga with a hold can have a challenge, which spares the others the lookup.
macro_rules! was_challenged {
    () => {
        "CASE WHEN kind = 'place-order-with-hold' THEN (
              SELECT count(*) > 0 FROM saga_log WHERE saga_id = sagas.id AND entry = 'WAITING' AND detail = 'CHALLENGE_OPEN')
         ELSE false END"
    };
}
pub(crate) use was_challenged;

/// Latencies are those of the latest 2,000 orders of the last five minutes, as far as they have finished.
const FIGURES: &str = concat!("
    SELECT (SELECT count(*) / 60.0 FROM orders WHERE created_at > now() - interval '1 minute') AS orders_per_second,
           (SELECT count(*) FROM dead_letters WHERE redriven_at IS NULL) AS dead_letters,
           (SELECT count(*) FROM webhook_endpoints
             WHERE (is_disabled AND NOT is_removed)
                OR EXISTS (SELECT FROM webhook_deliveries WHERE endpoint = name AND NOT is_waiting AND error IS NOT NULL))
               AS failing_webhooks,
           (SELECT count(*) FROM bulk_jobs WHERE state = 'RUNNING') AS running_bulk_jobs,
           (SELECT nullif(count(*), 0) FROM paused_orders) AS paused_orders,
           live.*, latency.*
      FROM (SELECT count(*) FILTER (WHERE stuck_reason IS NULL) AS live_sagas, count(stuck_reason) AS stuck_sagas,
                   extract(epoch FROM now() - min(started_at) FILTER (WHERE stuck_reason IS NULL AND wait <> 'ASLEEP'))
                       AS oldest_live_saga_seconds
              FROM sagas WHERE status IN ('RUNNING', 'COMPENSATING')) AS live,
           (SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY seconds) AS latency_p50_seconds,
                   percentile_disc(0.99) WITHIN GROUP (ORDER BY seconds) AS latency_p99_seconds
              FROM (SELECT status, extract(epoch FROM updated_at - started_at) AS seconds,
                           ", was_challenged!(), " AS was_challenged FROM sagas
                     WHERE started_at > now() - interval '5 minutes' AND kind LIKE 'place-%'
                     ORDER BY started_at DESC LIMIT 2000) AS latest
             WHERE status IN ('COMPLETED', 'COMPENSATED') AND NOT was_challenged) AS latency");

/// An action that starts a saga ends its detail with the id of that saga, or of its order. The result is read from there.
const AUDIT_LOG: &str = "
    SELECT at, actor, action, target, reason, detail || coalesce(': ' || result, '')
      FROM (SELECT *, CASE WHEN action IN ('RETURN_LINES', 'CANCEL_ORDER', 'REPLACE_ORDER')
                           THEN substring(detail FROM '[0-9a-f-]{36}$')::uuid END AS started
              FROM audit_entries
             WHERE ($1::timestamptz IS NULL OR at < $1) AND $3 IN ('', actor)
               AND ($2 IN ('', target) OR strpos(target || detail, $5::uuid::text) > 0)
             ORDER BY at DESC FETCH FIRST $4 ROWS WITH TIES) AS entries
      LEFT JOIN LATERAL (
            SELECT CASE WHEN status = 'RUNNING' THEN 'still running'
                        WHEN status = 'COMPLETED' AND (SELECT refund_failure IS NOT NULL FROM orders WHERE id = subject_id)
                        THEN 'done, but the customer is still owed money'
                        WHEN status = 'COMPLETED' THEN 'done'
                        ELSE format('failed (%s)', failure->>'reason') END AS result
              FROM sagas WHERE id = coalesce((SELECT saga_id FROM orders WHERE id = started), started)) AS saga ON true
     UNION ALL (SELECT at, actor, action, coalesce(subject_id, saga_id)::text, reason,
                       format('saga %s at version %s', saga_id, i.version)
                  FROM saga_interventions AS i LEFT JOIN sagas ON sagas.id = saga_id
                 WHERE ($1::timestamptz IS NULL OR at < $1) AND ($2 = '' OR $5 IN (subject_id, saga_id)) AND $3 IN ('', actor)
                 ORDER BY at DESC FETCH FIRST $4 ROWS WITH TIES)
     UNION ALL SELECT at, actor, CASE entry WHEN 'REDRIVE' THEN entry ELSE 'DISCARD_DEAD_LETTER' END, dead_letter_id::text, detail,
                      CASE entry WHEN 'REDRIVE' THEN coalesce((
                           SELECT CASE WHEN entry IN ('DONE', 'SKIPPED') THEN 'done' ELSE format('failed (%s)', left(detail, 200)) END
                             FROM dead_letter_log WHERE dead_letter_id = it.dead_letter_id AND seq > it.seq AND entry <> 'REDRIVE'
                            ORDER BY seq LIMIT 1), 'still running') ELSE '' END
                 FROM dead_letter_log AS it WHERE entry = 'REDRIVE' OR (entry = 'SKIPPED' AND detail <> '')
     UNION ALL SELECT at, actor, 'REBUILD_HISTORY', '', reason, '' FROM order_history_rebuilds";

pub(crate) const QUERIES: Queries = Queries {
    figures: FIGURES,
    find_id: MODEL.find_id,
    audit_log: AUDIT_LOG,
};

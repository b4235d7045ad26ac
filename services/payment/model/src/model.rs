//! The payment database, described for the tools.

use tercet_model::{Key, Model, archive::Rules};

use crate::{movements, processor_ids};

pub const MODEL: Model = Model {
    aggregate_type: "payment",
    key: Key::Payment,
    find_id: FIND_ID,
    tables: &[
        "payments",
        "refunds",
        "processor_refunds",
        "disputes",
        "gateway_attempts",
    ],
    locked_rows: "SELECT 'payments', payment_id::text, payments.xmax FROM payments WHERE payment_id = $1",
    trials: crate::trials::TRIALS,
    archive_rules: Some(ARCHIVE_RULES),
    logs: &[],
};

/// The id of an intent has no index: it is searched in the latest 100,000 payments.
const FIND_ID: &str = "
    SELECT 'PAYMENT', payment_id::text, kind, order_id, charge_saga_id, payment_id
      FROM (SELECT 'payment' AS kind, $2::uuid AS payment_id
             UNION ALL SELECT 'refund', payment_id FROM refunds WHERE refund_id = $2
             UNION ALL SELECT 'refund', payment_id FROM processor_refunds WHERE id = $1
             UNION ALL SELECT 'payment', payment_id FROM disputes WHERE id = $1
             UNION ALL SELECT 'payment', payment_id
                         FROM (SELECT payment_id, gateway_intent_id FROM payments
                                ORDER BY created_at DESC LIMIT 100000) AS latest
                        WHERE starts_with($1, 'pi_') AND gateway_intent_id = $1) AS named
      JOIN payments USING (payment_id)";

const ARCHIVE_RULES: Rules = Rules {
    lock: "SELECT FROM payments WHERE payment_id = ANY($1) ORDER BY payment_id FOR UPDATE",
    keep: "
        SELECT id FROM unnest($1::uuid[], $2::boolean[]) AS wanted (id, is_confirmed)
          LEFT JOIN payments ON payment_id = id
         WHERE updated_at > now() - make_interval(secs => $3) OR next_attempt_at IS NOT NULL
            OR owed_minor > 0 OR disputed_minor > 0
            OR wanted.id IN (SELECT payment_id FROM disputes WHERE status = 'OPEN')
            OR NOT is_confirmed AND refunded_minor + repaid_minor + charged_back_minor < captured_minor
            OR is_confirmed AND coalesce(captured_minor = 0, NOT $4)",
    sums: &[SUM_LEDGER, movements::ARCHIVE, processor_ids::ARCHIVE],
    tables: &[
    ("operator_actions", "payment_id = ANY($1)"),
    ("gateway_attempts", "payment_id = ANY($1)"),
    ("ledger_entries", "payment_id = ANY($1)"),
    ("disputes", "payment_id = ANY($1)"),
    ("processor_refunds", "payment_id = ANY($1)"),
    ("refunds", "payment_id = ANY($1)"),
    ("payments", "payment_id = ANY($1)"),
    ],
};

const SUM_LEDGER: &str = "
    INSERT INTO archived_ledger AS sums
    SELECT account, currency, sum(amount_minor), count(*)
      FROM ledger_entries WHERE payment_id = ANY($1) GROUP BY account, currency
        ON CONFLICT (account, currency) DO UPDATE
       SET amount_minor = sums.amount_minor + excluded.amount_minor,
           entries = sums.entries + excluded.entries";

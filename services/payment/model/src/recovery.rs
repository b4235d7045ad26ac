//! What `tercet recover` reads of payments, and how it hands a lost charge to the service's worker. The worker asks
//! the card processor, and writes the amounts, the ledger and the events. See docs/operate/recovery.md.

use sqlx::PgConnection;
use tercet_model::{detach::Rules, row};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{Balance, HoldStage, Status};

/// The type of the entry in `processor_events` by which a check is requested.
pub const REQUESTED_CHECK: &str = "tercet.check_requested";

/// The `refund_failure` of a debt from before a restore. Its repayment may be lost, so no saga refunds it.
pub const MAY_BE_REPAID: &str = "FAILED_BEFORE_RESTORE";

/// The `refund_failure` of a refund that an earlier release had counted twice. Only this lowers [`Balance::credited`].
pub const COUNTED_TWICE: &str = "REFUND_COUNTED_TWICE";

/// For [`pause_if_restored`](tercet_model::installation::Installation::pause_if_restored). An open payment may have
/// ended otherwise in the lost time, so it gets a lease that never ends by itself.
pub const PAUSE: &str = "UPDATE payments SET lease_until = 'infinity', lease_owner = NULL WHERE next_attempt_at IS NOT NULL";

/// Whether a refund's id is that of a return. order-service derives those from their keys, and all others are drawn.
pub fn is_return_id(id: Uuid) -> bool {
    id.get_version() == Some(uuid::Version::Sha1)
}

/// A new id for a saga's refund of the rest. It is a `UUIDv7` that has the version 8, so that a lost one is recognised.
pub fn new_remainder_id() -> Uuid {
    let id = uuid::Builder::from_u128(Uuid::now_v7().as_u128());
    id.with_version(uuid::Version::Custom).into_uuid()
}

/// Whether a refund's id is that of a return, or one of [`new_remainder_id`].
pub fn is_saga_refund_id(id: Uuid) -> bool {
    is_return_id(id) || id.get_version() == Some(uuid::Version::Custom)
}

row! {
    /// A payment, and the sagas that it belongs to.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct Payment {
        pub id: Uuid,
        pub order_id: Uuid,
        /// As stored; see [`state`](Self::state()).
        pub state: String,
        pub version: i64,
        pub amount_minor: i64,
        pub currency: String,
        pub captured_minor: i64,
        pub refunded_minor: i64,
        pub owed_minor: i64,
        pub disputed_minor: i64,
        pub intent_id: Option<String>,
        pub charge_saga_id: Option<Uuid>,
        /// The saga that asked for a refund of everything.
        pub refund_saga_id: Option<Uuid>,
        pub is_reopened: bool,
        pub repaid_minor: i64,
        pub charged_back_minor: i64,
        pub refund_failure: Option<String>,
        /// The card processor's ids of its refunds that have failed.
        pub failed_refunds: Vec<String>,
        /// A check that was requested is not done yet.
        pub is_being_checked: bool,
        pub charge_step: Option<String>,
        /// As stored; see [`open_hold`](Self::open_hold).
        pub hold: Option<String>,
        pub returned_minor: i64,
        pub goodwill_minor: i64,
        pub pending_minor: i64,
        /// See [`PAUSE`].
        pub is_paused: bool,
        /// Zero if no refund is open.
        pub open_refund_minor: i64,
        /// The refund that is open.
        pub open_refund_id: Option<Uuid>,
        /// How often the card processor has refused it.
        pub open_refund_refusals: i64,
        /// The refunds that operators have asked for.
        pub operator_refund_ids: Vec<Uuid>,
    }
}

impl Payment {
    /// `None` if this version does not know the stored name.
    pub fn state(&self) -> Option<Status> {
        Status::parse(&self.state).ok()
    }

    /// Whether a saga or an operator wants all of it to go back.
    pub fn is_undoing(&self) -> bool {
        self.refund_saga_id.is_some() || self.is_reopened
    }

    pub fn balance(&self) -> Balance {
        Balance {
            captured: self.captured_minor,
            returned: self.returned_minor,
            goodwill: self.goodwill_minor,
            refunded: self.refunded_minor,
            pending: self.pending_minor,
            repaid: self.repaid_minor,
            owed: self.owed_minor,
            disputed: self.disputed_minor,
            charged_back: self.charged_back_minor,
            is_undone: self.state() == Some(Status::Refunded) && self.is_undoing(),
        }
    }

    /// The stage of a hold that is neither captured nor released.
    pub fn open_hold(&self) -> Option<HoldStage> {
        let is_open = matches!(self.state()?, Status::Charging | Status::OutcomeUnknown);
        HoldStage::parse(self.hold.as_deref()?).filter(|_| is_open)
    }
}

/// The payments of these orders, or all.
pub async fn payments(
    connection: &mut PgConnection,
    order_ids: Option<&[Uuid]>,
) -> sqlx::Result<Vec<Payment>> {
    let payments = sqlx::query_as(
        "SELECT payment_id AS id, order_id, status AS state, version, amount_minor, currency, captured_minor,
                refunded_minor, owed_minor, disputed_minor, gateway_intent_id AS intent_id, charge_saga_id,
                refund_saga_id, is_doubted AS is_reopened, repaid_minor, charged_back_minor, refund_failure, charge_step, hold,
                ARRAY(SELECT id FROM processor_refunds
                       WHERE payment_id = payments.payment_id AND status = 'FAILED') AS failed_refunds,
                payment_id IN (SELECT payment_id FROM processor_events
                                WHERE next_attempt_at IS NOT NULL AND event_type = $2) IS TRUE AS is_being_checked,
                returned_minor, goodwill_minor, lease_until = 'infinity' AS is_paused,
                pending_outside_minor + (status = 'REFUNDING')::int * delayed_refund_minor AS pending_minor,
                open_refund_id, coalesce(open_refund_minor, 0) AS open_refund_minor,
                coalesce(refusals, 0) AS open_refund_refusals,
                coalesce(operator_refund_ids, '{}') AS operator_refund_ids
         FROM payments
              LEFT JOIN (SELECT payment_id, refund_id AS open_refund_id, amount_minor AS open_refund_minor,
                                (SELECT count(*) FROM gateway_attempts
                                  WHERE payment_id = refunds.payment_id AND recorded_at > refunds.created_at
                                    AND (operation, result) = ('REFUND', 'REFUSED')) AS refusals
                           FROM refunds WHERE status = 'OPEN') AS open_refunds USING (payment_id)
              LEFT JOIN (SELECT payment_id, array_agg(refund_id) AS operator_refund_ids FROM operator_actions
                          WHERE refund_id IS NOT NULL GROUP BY payment_id) AS by_operators USING (payment_id)
         WHERE $1::uuid[] IS NULL OR order_id IN (SELECT unnest($1))",
    );
    let payments = payments.bind(order_ids).bind(REQUESTED_CHECK);
    payments.fetch_all(connection).await
}

/// Marks the debt of one payment, or all debts, as [`MAY_BE_REPAID`].
pub async fn mark_debts(connection: &mut PgConnection, id: Option<Uuid>) -> sqlx::Result<()> {
    let mark = sqlx::query(
        "UPDATE payments SET refund_failure = $1
          WHERE owed_minor > 0 AND refund_failure IS DISTINCT FROM $1 AND ($2::uuid IS NULL OR payment_id = $2)",
    );
    let mark = mark.bind(MAY_BE_REPAID).bind(id);
    mark.execute(connection).await.map(drop)
}

/// The debts that are marked so: the payment's id, minor units and currency.
pub async fn debts(connection: &mut PgConnection) -> sqlx::Result<Vec<(Uuid, i64, String)>> {
    let debts = sqlx::query_as(
        "SELECT payment_id, owed_minor, currency FROM payments WHERE owed_minor > 0 AND refund_failure = $1
          ORDER BY payment_id",
    );
    debts.bind(MAY_BE_REPAID).fetch_all(connection).await
}

/// The card processor's events about a lost charge were discarded, so its refunds and disputes are read again. The
/// check waits until the payment has its capture.
async fn request_check(
    connection: &mut PgConnection,
    payment_id: Uuid,
    intent_id: &str,
) -> sqlx::Result<()> {
    let insert = sqlx::query(
        "INSERT INTO processor_events (id, event_type, intent_id, payment_id)
         VALUES ('check_' || gen_random_uuid(), $1, $2, $3)",
    );
    let insert = insert.bind(REQUESTED_CHECK).bind(intent_id);
    insert.bind(payment_id).execute(connection).await.map(drop)
}

/// Sets a payment's [`Balance::returned`] and [`Balance::goodwill`] to those of `balance`. The check that follows
/// records as a debt what the customer lacks of them. Call it in a transaction.
pub async fn restore_credit(
    connection: &mut PgConnection,
    id: Uuid,
    balance: Balance,
) -> sqlx::Result<()> {
    let raise = sqlx::query_scalar(
        "UPDATE payments SET returned_minor = greatest(returned_minor, $2), goodwill_minor = $3
          WHERE payment_id = $1 RETURNING coalesce(gateway_intent_id, '')",
    );
    let raise = raise.bind(id).bind(balance.returned).bind(balance.goodwill);
    let intent_id: String = raise.fetch_one(&mut *connection).await?;
    request_check(connection, id, &intent_id).await
}

/// Stores the outcome of a saga's refund again that has ended without moving money, unless its command has one.
/// `outcome` is as the guard keeps it. If the paused payment still has that refund before it, that is dropped: a new
/// attempt could succeed, although the order was shipped or the customer repaid. Call it in a transaction.
pub async fn restore_outcome(
    connection: &mut PgConnection,
    (saga_id, step, command_id): (Uuid, &str, &str),
    outcome: &serde_json::Value,
) -> sqlx::Result<()> {
    // A worker that has the payment stores an outcome itself.
    const DECIDE: &str = "
        INSERT INTO command_guards AS guard (saga_id, step, direction, command_id, epoch, outcome)
        VALUES ($1, $2, 'FORWARD', $3, 1, $4)
            ON CONFLICT (saga_id, step, direction) DO UPDATE SET outcome = $4
         WHERE guard.outcome IS NULL AND NOT EXISTS (
               SELECT FROM payments WHERE next_attempt_at IS NOT NULL AND lease_until <> 'infinity'
                  AND $1 IN (refund_saga_id, return_saga_id))";
    const DROP_REFUND: &str = "
        WITH dropped AS (
            UPDATE refunds SET status = 'REFUSED', updated_at = now() FROM payments
             WHERE refunds.payment_id = payments.payment_id AND refunds.status = 'OPEN' AND lease_until = 'infinity'
               AND ((refund_id = $1 AND refund_saga_id IS NULL) OR (origin = 'CANCEL' AND refund_saga_id = $1))
            RETURNING refunds.payment_id)
        UPDATE payments
           SET status = 'CHARGED', next_attempt_at = NULL, lease_until = '-infinity', told_reason = NULL,
               returning_minor = 0, refund_saga_id = NULL, refund_step = NULL, refund_command_id = NULL
         WHERE payment_id IN (SELECT payment_id FROM dropped)";
    const DROP_WAITING: &str = "
        UPDATE payments SET refund_saga_id = NULL, refund_step = NULL, refund_command_id = NULL
         WHERE next_attempt_at IS NOT NULL AND lease_until = 'infinity' AND refund_saga_id = $1";
    let decide = sqlx::query(DECIDE)
        .bind(saga_id)
        .bind(step)
        .bind(command_id);
    if decide
        .bind(outcome)
        .execute(&mut *connection)
        .await?
        .rows_affected()
        > 0
    {
        for drop in [DROP_REFUND, DROP_WAITING] {
            sqlx::query(drop)
                .bind(saga_id)
                .execute(&mut *connection)
                .await?;
        }
    }
    Ok(())
}

/// Ends the [pause](PAUSE) of all payments but those of these orders.
pub async fn resume_except(connection: &mut PgConnection, order_ids: &[Uuid]) -> sqlx::Result<()> {
    let resume = sqlx::query(
        "UPDATE payments SET lease_until = '-infinity'
          WHERE next_attempt_at IS NOT NULL AND lease_until = 'infinity' AND order_id <> ALL ($1)",
    );
    resume.bind(order_ids).execute(connection).await.map(drop)
}

/// Those of `ids` that name an archived payment.
pub async fn archived(connection: &mut PgConnection, ids: &[Uuid]) -> sqlx::Result<Vec<Uuid>> {
    sqlx::query_scalar(
        "SELECT DISTINCT payment_id FROM archived_movements WHERE payment_id = ANY($1)",
    )
    .bind(ids)
    .fetch_all(connection)
    .await
}

/// An intent that has captured a payment's money, or is a hold on it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Capture {
    pub payment_id: Uuid,
    pub intent_id: String,
    pub amount_minor: i64,
    /// ISO-4217.
    pub currency: String,
    /// When the intent was created, in Unix time.
    pub created: i64,
}

impl Capture {
    fn created_at(&self) -> OffsetDateTime {
        OffsetDateTime::from_unix_timestamp(self.created).unwrap_or(OffsetDateTime::UNIX_EPOCH)
    }
}

/// The saga's command that had charged: the saga, the step, the command's id and the payment method.
pub type Charge<'a> = (Uuid, &'a str, &'a str, &'a str);

/// Inserts a lost payment with an unknown outcome, unless it exists. It names its intent, so the worker creates no
/// second one, as a repeated charge would after its idempotency key has expired.
///
/// With its `charge`, that command is open again. Without, the payment is reopened, and so refunded.
pub async fn insert_lost_payment(
    connection: &mut PgConnection,
    order_id: Uuid,
    capture: &Capture,
    charge: Option<Charge<'_>>,
) -> sqlx::Result<()> {
    sqlx::query(
        "WITH guard AS (
             INSERT INTO command_guards (saga_id, step, direction, command_id, epoch)
             SELECT $7, $8, 'FORWARD', $9, 1 WHERE $7::uuid IS NOT NULL
             ON CONFLICT DO NOTHING RETURNING 1)
         INSERT INTO payments (payment_id, order_id, status, amount_minor, currency, gateway_intent_id, created_at,
                               charge_saga_id, charge_step, charge_command_id, payment_method, is_doubted, version,
                               next_attempt_at)
         SELECT $1, $2, 'OUTCOME_UNKNOWN', $3, $4, $5, $6, $7, $8, $9, $10, $7::uuid IS NULL, 0, now()
         WHERE $7::uuid IS NULL OR EXISTS (SELECT FROM guard)
         ON CONFLICT DO NOTHING",
    )
    .bind(capture.payment_id)
    .bind(order_id)
    .bind(capture.amount_minor)
    .bind(&capture.currency)
    .bind(&capture.intent_id)
    .bind(capture.created_at())
    .bind(charge.map(|(saga_id, ..)| saga_id))
    .bind(charge.map(|(_, step, ..)| step))
    .bind(charge.map(|(.., command_id, _)| command_id))
    .bind(charge.map(|(.., method)| method))
    .execute(&mut *connection)
    .await?;
    request_check(connection, capture.payment_id, &capture.intent_id).await
}

/// Stores the intent with a payment that was closed without a capture. If it is reopened, the worker looks for
/// intents around the payment's creation, and a tombstone may be much younger than the intent.
pub async fn set_lost_intent(connection: &mut PgConnection, capture: &Capture) -> sqlx::Result<()> {
    sqlx::query(
        "UPDATE payments SET gateway_intent_id = $2, created_at = least(created_at, $3)
         WHERE payment_id = $1 AND status IN ('DECLINED', 'VOIDED')",
    )
    .bind(capture.payment_id)
    .bind(&capture.intent_id)
    .bind(capture.created_at())
    .execute(connection)
    .await?;
    Ok(())
}

/// Makes a hold of the payment that [`insert_lost_payment`] has inserted in this transaction. The worker only reads its
/// intent. A challenge that is still open gets `seconds` from its start.
pub async fn mark_as_hold(
    connection: &mut PgConnection,
    id: Uuid,
    seconds: u32,
) -> sqlx::Result<()> {
    let mark = sqlx::query(
        "UPDATE payments SET hold = 'CHALLENGED', hold_method = payment_method, payment_method = NULL,
                challenge_until = created_at + make_interval(secs => $2)
          WHERE payment_id = $1 AND hold IS NULL AND status = 'OUTCOME_UNKNOWN'",
    );
    mark.bind(id)
        .bind(f64::from(seconds))
        .execute(connection)
        .await
        .map(drop)
}

/// Makes the worker continue an open payment now, also a [paused](PAUSE) one. Of a hold, it reads the intent.
pub async fn continue_payment(connection: &mut PgConnection, id: Uuid) -> sqlx::Result<()> {
    let due = sqlx::query(
        "UPDATE payments
            SET next_attempt_at = now(), lease_until = coalesce(nullif(lease_until, 'infinity'), '-infinity')
          WHERE payment_id = $1 AND next_attempt_at IS NOT NULL",
    );
    due.bind(id).execute(connection).await.map(drop)
}

/// Makes the worker cancel a hold whose payment is lost, or was closed without knowing it: that payment is reopened.
pub async fn release_lost_hold(
    connection: &mut PgConnection,
    order_id: Uuid,
    hold: &Capture,
) -> sqlx::Result<()> {
    let reopen = sqlx::query(
        "INSERT INTO payments (payment_id, order_id, status, amount_minor, currency, gateway_intent_id, created_at,
                               is_doubted, version, next_attempt_at)
         VALUES ($1, $2, 'OUTCOME_UNKNOWN', $3, $4, $5, $6, true, 0, now())
         ON CONFLICT (payment_id) DO UPDATE
            SET status = 'OUTCOME_UNKNOWN', is_doubted = true, next_attempt_at = now(), gateway_intent_id = $5,
                created_at = least(payments.created_at, $6)
          WHERE payments.status IN ('DECLINED', 'VOIDED')",
    );
    let reopen = reopen
        .bind(hold.payment_id)
        .bind(order_id)
        .bind(hold.amount_minor)
        .bind(&hold.currency)
        .bind(&hold.intent_id)
        .bind(hold.created_at());
    reopen.execute(connection).await.map(drop)
}

/// The card processor's earlier events are the original's.
pub const DETACH: Rules = Rules::new(
    "payments",
    &[],
    "INSERT INTO processor_event_cursor (created_at) VALUES (now())",
);

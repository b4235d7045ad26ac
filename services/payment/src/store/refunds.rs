//! Refunds and their idempotency keys. Each payment has at most one open refund.

use std::collections::HashSet;

use sqlx::{PgConnection, Row as _, postgres::PgRow};
pub(crate) use tercet_payment_model::PartialRefundState;
use tercet_payment_model::recovery::new_remainder_id;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    domain::{
        CommandRef, Currency, Money, PaymentId, Reason, RefundId,
        payment::Payment,
        refund::{Origin, Refund},
    },
    store::{StoreError, column},
};

/// A refund as its operator sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PartialRefund {
    pub id: RefundId,
    pub payment_id: PaymentId,
    pub amount: Money,
    pub state: PartialRefundState,
    pub created_at: OffsetDateTime,
    pub updated_at: OffsetDateTime,
}

/// A refund that is about to be requested.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NewRefund<'a> {
    pub id: RefundId,
    pub payment: &'a Payment,
    pub amount_minor: i64,
    pub origin: Origin,
}

impl<'a> NewRefund<'a> {
    /// Of everything that was captured and not refunded.
    pub(crate) fn of_remainder(payment: &'a Payment, origin: Origin) -> Self {
        Self {
            id: new_remainder_id().into(),
            payment,
            amount_minor: payment.saga_refund_minor(),
            origin,
        }
    }

    /// Whether an earlier refund of a saga may have spent keys. Only the charge has an event before that.
    fn may_follow_another(&self) -> bool {
        self.origin.takes_all() && self.payment.version > 1
    }
}

/// Inserts open refunds of different payments. Their keys follow those that earlier refunds of sagas have spent.
pub(crate) async fn insert_all(
    conn: &mut PgConnection,
    new: &[NewRefund<'_>],
) -> Result<(), StoreError> {
    let Some(first) = new.first() else {
        return Ok(());
    };
    sqlx::query(
        "INSERT INTO refunds (refund_id, payment_id, amount_minor, origin, status, key_number)
         SELECT id, payment, amount, reason, 'OPEN',
                CASE WHEN search THEN
                    (SELECT coalesce(max(key_number) + 1, 0) FROM refunds
                      WHERE payment_id = payment AND origin <> 'PERSON')
                ELSE 0 END
           FROM unnest($1::uuid[], $2::uuid[], $3::bigint[], $4::text[], $5::bool[])
                AS new (id, payment, amount, reason, search)",
    )
    .bind(column(new, |refund| refund.id.uuid()))
    .bind(column(new, |refund| refund.payment.id.uuid()))
    .bind(column(new, |refund| refund.amount_minor))
    .bind(column(new, |refund| match refund.origin {
        Origin::Undo => "UNDO",
        Origin::Cancel => "CANCEL",
        Origin::Operator | Origin::Return => "PERSON",
    }))
    .bind(column(new, NewRefund::may_follow_another))
    .execute(conn)
    .await
    // Exact for one refund; several are inserted one by one after an error.
    .map_err(|error| {
        StoreError::of_insert(error, "refunds_pkey", StoreError::RefundExists(first.id))
    })?;
    Ok(())
}

/// Records that an operator's refund must not exceed the debt.
pub(crate) async fn mark_for_debt(conn: &mut PgConnection, id: RefundId) -> Result<(), StoreError> {
    let mark = sqlx::query("UPDATE refunds SET is_for_debt = true WHERE refund_id = $1");
    mark.bind(id.uuid()).execute(conn).await?;
    Ok(())
}

/// Opens the refund of a return, and stores its command. One that was too large is opened again, under its next key.
pub(crate) async fn open_for_return(
    conn: &mut PgConnection,
    payment_id: PaymentId,
    amount: Money,
    command: &CommandRef,
) -> Result<(), StoreError> {
    sqlx::query(
        "WITH command AS (
             UPDATE payments SET return_saga_id = $1, return_step = $4, return_command_id = $5 WHERE payment_id = $2)
         INSERT INTO refunds (refund_id, payment_id, amount_minor, origin, status) VALUES ($1, $2, $3, 'PERSON', 'OPEN')
             ON CONFLICT (refund_id) DO UPDATE
            SET status = 'OPEN', amount_minor = $3, key_number = refunds.key_number + 1, key_since = now(),
                pending_since = NULL, updated_at = now()",
    )
    .bind(command.saga_id).bind(payment_id.uuid()).bind(amount.minor()).bind(&command.step).bind(&command.command_id)
    .execute(conn).await?;
    Ok(())
}

/// Whether the command of a return has its outcome.
pub(crate) async fn is_return_decided(
    conn: &mut PgConnection,
    command: &CommandRef,
) -> Result<bool, StoreError> {
    let decided = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM command_guards
                         WHERE saga_id = $1 AND step = $2 AND direction = 'FORWARD' AND outcome IS NOT NULL)",
    );
    let decided = decided.bind(command.saga_id).bind(&command.step);
    Ok(decided.fetch_one(conn).await?)
}

/// The open refund of the payment.
pub(crate) async fn find_open(
    conn: &mut PgConnection,
    payment_id: PaymentId,
) -> Result<Option<Refund>, StoreError> {
    let row = sqlx::query(
        "SELECT refund_id, refunds.amount_minor, currency, origin, key_number, is_for_debt,
                refund_id = return_saga_id IS TRUE AS is_return,
                key_since < now() - interval '23 hours' AS key_is_old
           FROM refunds JOIN payments USING (payment_id)
          WHERE payment_id = $1 AND refunds.status = 'OPEN'",
    )
    .bind(payment_id.uuid())
    .fetch_optional(conn)
    .await?;
    let Some(row) = row else { return Ok(None) };
    Ok(Some(Refund {
        id: row.try_get::<Uuid, _>("refund_id")?.into(),
        amount: amount(&row, "refunds")?,
        origin: match row.try_get("origin")? {
            "CANCEL" => Origin::Cancel,
            // A return's is stored so too, because an older program takes any other value for an undo.
            "PERSON" if row.try_get("is_return")? => Origin::Return,
            "PERSON" => Origin::Operator,
            _ => Origin::Undo,
        },
        is_for_debt: row.try_get("is_for_debt")?,
        key_number: row.try_get("key_number")?,
        key_is_old: row.try_get("key_is_old")?,
    }))
}

/// The refund, open or closed.
pub(crate) async fn find(
    conn: &mut PgConnection,
    id: RefundId,
) -> Result<Option<PartialRefund>, StoreError> {
    let row = sqlx::query(
        "SELECT refund_id, payment_id, refunds.amount_minor, currency, refunds.status,
                refunds.created_at, refunds.updated_at
           FROM refunds JOIN payments USING (payment_id) WHERE refund_id = $1",
    )
    .bind(id.uuid())
    .fetch_optional(conn)
    .await?;
    row.map(|row| partial(id, &row)).transpose()
}

fn partial(id: RefundId, row: &PgRow) -> Result<PartialRefund, StoreError> {
    Ok(PartialRefund {
        id,
        payment_id: row.try_get::<Uuid, _>("payment_id")?.into(),
        amount: amount(row, "refunds")?,
        state: PartialRefundState::parse(row.try_get("status")?)
            .unwrap_or(PartialRefundState::Open),
        created_at: row.try_get("created_at")?,
        updated_at: row.try_get("updated_at")?,
    })
}

/// A refund of ours that a check has found at the processor, after a restore had lost its row.
pub(crate) async fn find_checked(
    conn: &mut PgConnection,
    payment_id: PaymentId,
    id: RefundId,
) -> Result<Option<PartialRefund>, StoreError> {
    // An attempt that failed says nothing about a refund that has its own row.
    let row = sqlx::query(
        "SELECT payment_id, it.amount_minor, currency, it.status, it.created_at, it.updated_at
           FROM processor_refunds it JOIN payments USING (payment_id)
          WHERE payment_id = $1 AND refund_id = $2
            AND (it.status = 'SUCCEEDED' OR NOT EXISTS (SELECT FROM refunds WHERE refund_id = $2))
          ORDER BY it.status = 'SUCCEEDED' DESC LIMIT 1",
    );
    let row = row.bind(payment_id.uuid()).bind(id.uuid());
    let row = row.fetch_optional(conn).await?;
    row.map(|row| partial(id, &row)).transpose()
}

pub(super) fn amount(row: &PgRow, table: &'static str) -> Result<Money, StoreError> {
    let corrupt = |error: &dyn std::error::Error| StoreError::Corrupt {
        table,
        reason: error.to_string(),
    };
    let currency = Currency::parse(row.try_get("currency")?).map_err(|error| corrupt(&error))?;
    Money::new(row.try_get("amount_minor")?, currency).map_err(|error| corrupt(&error))
}

/// Closes open refunds, and returns those that were not closed before.
pub(crate) async fn close_all(
    conn: &mut PgConnection,
    refunds: &[(RefundId, PartialRefundState, Option<&str>)],
) -> Result<HashSet<RefundId>, StoreError> {
    if refunds.is_empty() {
        return Ok(HashSet::new());
    }
    // The condition on the status has no index: there may be many open refunds during an outage.
    let closed: Vec<Uuid> = sqlx::query_scalar(
        "UPDATE refunds SET status = finished.state, gateway_refund_id = finished.gateway_id, updated_at = now()
           FROM unnest($1::uuid[], $2::text[], $3::text[]) AS finished (id, state, gateway_id)
          WHERE refund_id = finished.id AND status || '' = 'OPEN'
         RETURNING refund_id",
    )
    .bind(column(refunds, |(id, ..)| id.uuid()))
    .bind(column(refunds, |(_, state, _)| state.as_str()))
    .bind(column(refunds, |(.., gateway_id)| *gateway_id))
    .fetch_all(conn)
    .await?;
    Ok(closed.into_iter().map(RefundId::from).collect())
}

/// Whether a refund still waits for the processor after its key has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Waiting {
    /// It stays pending, behind another refund.
    Continues,
    Ends,
}

/// Changes the refund to its next idempotency key. Returns `false` if the row no longer has the key of `spent`, because
/// another worker has done this before.
pub(crate) async fn use_next_key(
    conn: &mut PgConnection,
    spent: &Refund,
    waiting: Waiting,
) -> Result<bool, StoreError> {
    let changed = sqlx::query(
        "UPDATE refunds SET key_number = key_number + 1, key_since = now(), updated_at = now(),
                pending_since = CASE WHEN $3 THEN pending_since END
          WHERE refund_id = $1 AND key_number = $2 AND status = 'OPEN'",
    )
    .bind(spent.id.uuid())
    .bind(spent.key_number)
    .bind(waiting == Waiting::Continues)
    .execute(conn)
    .await?;
    Ok(changed.rows_affected() == 1)
}

/// `false`: the refund is no longer open.
pub(crate) async fn set_amount(
    conn: &mut PgConnection,
    id: RefundId,
    minor: i64,
) -> Result<bool, StoreError> {
    let update = sqlx::query(
        "UPDATE refunds SET amount_minor = $2 WHERE refund_id = $1 AND status = 'OPEN'",
    );
    let changed = update.bind(id.uuid()).bind(minor).execute(conn).await?;
    Ok(changed.rows_affected() == 1)
}

/// An open refund that waits for the processor.
#[derive(Debug, Clone)]
pub(crate) struct PendingRefund {
    pub id: RefundId,
    pub amount_minor: i64,
    pub reason: Option<String>,
    pub since: OffsetDateTime,
}

/// Saves that the open refund waits for the processor.
pub(crate) async fn mark_pending(
    conn: &mut PgConnection,
    id: RefundId,
    reason: Option<&Reason>,
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE refunds SET pending_since = coalesce(pending_since, now()), pending_reason = $2
          WHERE refund_id = $1 AND status = 'OPEN'",
    )
    .bind(id.uuid())
    .bind(reason.map(Reason::as_str))
    .execute(conn)
    .await?;
    Ok(())
}

/// The open refund of the payment, if it waits for the processor.
pub(crate) async fn find_pending(
    conn: &mut PgConnection,
    payment_id: PaymentId,
) -> Result<Option<PendingRefund>, StoreError> {
    let row: Option<(Uuid, i64, Option<String>, OffsetDateTime)> = sqlx::query_as(
        "SELECT refund_id, amount_minor, pending_reason, pending_since FROM refunds
          WHERE payment_id = $1 AND status = 'OPEN' AND pending_since IS NOT NULL",
    )
    .bind(payment_id.uuid())
    .fetch_optional(conn)
    .await?;
    Ok(row.map(|(id, amount_minor, reason, since)| PendingRefund {
        id: id.into(),
        amount_minor,
        reason,
        since,
    }))
}

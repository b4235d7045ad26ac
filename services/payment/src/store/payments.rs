//! The table `payments`: inserting, locking and reading its rows.
//!
//! The table is also the workers' queue, so no crash can separate an open payment from the work that it needs.
//! `lease.rs` decides which worker has a row, and `update.rs` has the guarded updates that change its state.

mod lease;
mod row;
mod update;

use std::collections::{BTreeMap, HashMap};

use sqlx::{PgConnection, postgres::PgRow, types::Json};
use tercet_service_kit::page_token::TimePosition;

pub(crate) use self::lease::{OLDEST_DUE, release_first_claims, resume};
use self::row::{columns, record};
pub(crate) use self::{
    lease::{Lease, Phase, claim_due, renew_lease, retry_now},
    row::Record,
    update::{Change, update, update_all, update_amounts, update_in},
};
pub(crate) use crate::domain::Work;
use crate::{
    domain::{
        CommandRef, HoldTerms, Money, OrderId, PaymentId, PaymentMethod, Status, payment::Payment,
    },
    store::{StoreError, column},
};

/// A payment that is about to be charged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NewPayment {
    pub id: PaymentId,
    pub order_id: OrderId,
    pub amount: Money,
    pub payment_method: PaymentMethod,
    pub reference: Option<String>,
    pub hold: Option<HoldTerms>,
    pub charge: CommandRef,
    pub trace_context: BTreeMap<String, String>,
}

/// Inserts payments to charge, leased to the caller. If the caller's process dies, another worker claims them
/// when the lease expires.
pub(crate) async fn insert_all(
    conn: &mut PgConnection,
    new: &[NewPayment],
    lease: &Lease,
) -> Result<HashMap<PaymentId, Record>, StoreError> {
    let Some(first) = new.first() else {
        return Ok(HashMap::new());
    };
    let sql = concat!(
        "INSERT INTO payments (payment_id, order_id, status, amount_minor, currency,
             payment_method, version, charge_saga_id, charge_step, charge_command_id,
             trace_context, next_attempt_at, attempts, lease_owner, lease_until,
             reference, return_url, hold, hold_method, challenge_until)
         SELECT id, order_id, 'CHARGING', amount, currency, CASE WHEN ttl IS NULL THEN method END, 0, saga_id, step,
                command_id, trace_context, now(), 1, $10, now() + make_interval(secs => $11),
                reference, return_url, CASE WHEN ttl IS NOT NULL THEN 'REQUESTED' END,
                CASE WHEN ttl IS NOT NULL THEN method END, now() + make_interval(secs => ttl)
           FROM unnest($1::uuid[], $2::uuid[], $3::bigint[], $4::text[], $5::text[], $6::uuid[],
                       $7::text[], $8::text[], $9::jsonb[], $12::text[], $13::text[], $14::float8[])
                AS new (id, order_id, amount, currency, method, saga_id, step, command_id, trace_context,
                        reference, return_url, ttl)
         RETURNING ",
        columns!()
    );
    let rows = sqlx::query(sql)
        .bind(column(new, |payment| payment.id.uuid()))
        .bind(column(new, |payment| payment.order_id.uuid()))
        .bind(column(new, |payment| payment.amount.minor()))
        .bind(column(new, |payment| payment.amount.currency().code()))
        .bind(column(new, |payment| payment.payment_method.as_str()))
        .bind(column(new, |payment| payment.charge.saga_id))
        .bind(column(new, |payment| payment.charge.step.as_str()))
        .bind(column(new, |payment| payment.charge.command_id.as_str()))
        .bind(column(new, |payment| Json(&payment.trace_context)))
        .bind(&lease.owner)
        .bind(lease.length.as_secs_f64())
        .bind(column(new, |payment| payment.reference.as_deref()))
        .bind(column(new, |payment| {
            payment.hold.as_ref()?.return_url.as_deref()
        }))
        .bind(column(new, |payment| {
            payment
                .hold
                .as_ref()
                .map(|hold| hold.challenge_ttl.as_secs_f64())
        }))
        .fetch_all(conn)
        .await
        // The error does not say which ID was taken. That of the first is right for one payment, and a batch that
        // fails is repeated one payment at a time.
        .map_err(|error| insert_error(error, first.id))?;
    by_id(&rows)
}

/// Inserts a VOIDED payment of version 1 for an undo that arrived before its charge.
pub(crate) async fn insert_tombstone(
    conn: &mut PgConnection,
    id: PaymentId,
    order_id: OrderId,
    amount: Money,
) -> Result<(), StoreError> {
    let sql = "INSERT INTO payments (payment_id, order_id, status, amount_minor, currency, version)
         VALUES ($1, $2, 'VOIDED', $3, $4, 1)";
    sqlx::query(sql)
        .bind(id.uuid())
        .bind(order_id.uuid())
        .bind(amount.minor())
        .bind(amount.currency().code())
        .execute(conn)
        .await
        .map_err(|error| insert_error(error, id))?;
    Ok(())
}

fn insert_error(error: sqlx::Error, id: PaymentId) -> StoreError {
    StoreError::of_insert(error, "payments_pkey", StoreError::PaymentExists(id))
}

/// The payments, locked. Before them, the guards of `charges` and of their undos are locked: in this order, to
/// avoid deadlocks.
pub(crate) async fn lock_all(
    conn: &mut PgConnection,
    ids: &[PaymentId],
    charges: &[&CommandRef],
) -> Result<HashMap<PaymentId, Record>, StoreError> {
    if ids.is_empty() {
        return Ok(HashMap::new());
    }
    // A payment that changed during the wait for a guard is read in its new version, because it is locked
    // afterwards.
    let sql = concat!(
        "WITH guards AS MATERIALIZED (
             SELECT 1
               FROM (SELECT * FROM unnest($2::uuid[], $3::text[]) AS charge (saga, name)
                      ORDER BY saga, name) AS charge,
                    LATERAL (SELECT FROM command_guards WHERE saga_id = saga AND step = name
                              ORDER BY direction DESC FOR UPDATE) AS guard
         )
         SELECT payment.*
           FROM (SELECT id FROM unnest($1::uuid[]) AS id
                  WHERE (SELECT count(*) FROM guards) >= 0 ORDER BY id) AS claim,
                LATERAL (SELECT ",
        columns!(),
        " FROM payments WHERE payment_id = claim.id FOR UPDATE) AS payment"
    );
    let rows = sqlx::query(sql)
        .bind(column(ids, |id| id.uuid()))
        .bind(column(charges, |charge| charge.saga_id))
        .bind(column(charges, |charge| charge.step.as_str()))
        .fetch_all(conn)
        .await?;
    by_id(&rows)
}

fn by_id(rows: &[PgRow]) -> Result<HashMap<PaymentId, Record>, StoreError> {
    let records = rows.iter().map(record);
    records
        .map(|record| record.map(|record| (record.payment.id, record)))
        .collect()
}

/// The payment, not locked.
pub(crate) async fn find(
    conn: &mut PgConnection,
    id: PaymentId,
) -> Result<Option<Record>, StoreError> {
    let row = sqlx::query(concat!(
        "SELECT ",
        columns!(),
        " FROM payments WHERE payment_id = $1"
    ));
    let row = row.bind(id.uuid()).fetch_optional(conn).await?;
    row.as_ref().map(record).transpose()
}

/// Which payments to list.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    pub status: Option<Status>,
    /// Only those whose customer waits for the money of a failed refund.
    pub refund_failed: bool,
}

/// At most `limit` payments after the position `after`, newest first.
pub(crate) async fn list(
    conn: &mut PgConnection,
    filter: Filter,
    after: Option<TimePosition>,
    limit: i64,
) -> Result<Vec<Payment>, StoreError> {
    let sql = concat!(
        "SELECT ",
        columns!(),
        " FROM payments
          WHERE ($1::text IS NULL OR status = $1) AND (NOT $5 OR owed_minor > 0)
            AND ($2::timestamptz IS NULL OR (created_at, payment_id) < ($2, $3))
          ORDER BY created_at DESC, payment_id DESC LIMIT $4"
    );
    let list = sqlx::query(sql)
        .bind(filter.status.map(Status::as_str))
        .bind(after.map(|position| position.at))
        .bind(after.map(|position| position.id))
        .bind(limit)
        .bind(filter.refund_failed);
    // A plan for any filter would not use the index of the failed refunds.
    let rows = tercet_statements::fetch_unprepared(conn, list).await?;
    rows.iter()
        .map(|row| record(row).map(|record| record.payment))
        .collect()
}

/// Saves an undo that must wait for the open charge or for an operator's refund. A worker's lease is not
/// changed: its owner finds the undo when it records the result of its attempt.
pub(crate) async fn save_waiting_undo(
    conn: &mut PgConnection,
    id: PaymentId,
    undo: &CommandRef,
    trace_context: &BTreeMap<String, String>,
) -> Result<(), StoreError> {
    let sql = "UPDATE payments
            SET refund_saga_id = $2, refund_step = $3, refund_command_id = $4, trace_context = $5,
                next_attempt_at = now(), updated_at = now(),
                lease_until = coalesce(nullif(lease_until, 'infinity'), '-infinity')
          WHERE payment_id = $1 AND status IN ('CHARGING', 'OUTCOME_UNKNOWN', 'REFUNDING')";
    sqlx::query(sql)
        .bind(id.uuid())
        .bind(undo.saga_id)
        .bind(&undo.step)
        .bind(&undo.command_id)
        .bind(Json(trace_context))
        .execute(conn)
        .await?;
    Ok(())
}

/// The age in seconds of the oldest charge without a known outcome, the number of payments with a failed refund,
/// that of the open disputes, and the age of the oldest pending refund.
pub(crate) async fn measure(conn: &mut PgConnection) -> Result<(f64, f64, f64, f64), StoreError> {
    Ok(sqlx::query_as(
        "SELECT coalesce(extract(epoch FROM now() - min(created_at)), 0)::float8,
                (SELECT count(*) FROM payments WHERE owed_minor > 0)::float8,
                (SELECT count(*) FROM disputes WHERE status = 'OPEN')::float8,
                (SELECT coalesce(extract(epoch FROM now() - min(pending_since)), 0) FROM refunds
                  WHERE status = 'OPEN')::float8
           FROM payments WHERE status = 'OUTCOME_UNKNOWN' AND next_attempt_at IS NOT NULL",
    )
    .fetch_one(conn)
    .await?)
}

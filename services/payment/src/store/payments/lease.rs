//! Which worker has an open payment, and when it is due.
//!
//! A row lock would keep a transaction open for as long as the card processor takes. A worker takes a lease instead:
//!
//! 1. A *claim* writes the owner and the end of the lease into a row that is due, and increments `attempts`. That
//!    number identifies the claim.
//! 2. The worker *renews* the lease during its attempt. If it crashes, the lease expires and the row can be claimed
//!    again. If it was only slow, its renewal then fails, because `attempts` has changed.
//! 3. The update that saves the result ends the lease, or extends it for the next attempt.
//!
//! A lease only avoids duplicate work. Idempotency keys and the decision on the locked row keep a payment correct
//! when two workers have it.
//!
//! After a restore, the payments that the backup has left open get a lease without an end, so no worker has them.
//! `tercet recover` ends it, and so does a saga that asks for the payment's outcome.

use std::time::Duration;

use sqlx::{PgConnection, Row as _};
use tercet_error_chain::chain;
use uuid::Uuid;

use super::row::{Record, columns, record};
use crate::{
    domain::{CommandRef, PaymentId, Status},
    store::{StoreError, column},
};

const CHALLENGE_ATTEMPTS_MAX: i32 = 12;
/// A worker that has lost its lease cannot save its backoff. So a takeover postpones the next one, by a lease for each
/// earlier attempt, up to this many. Otherwise workers that are all too slow would call the processor in turns.
const TAKEOVER_LEASES_MAX: i32 = 8;

/// The process that works on a payment, and for how long no other may.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Lease {
    pub owner: String,
    pub length: Duration,
}

/// Makes open work due now. A locked row is skipped, as a worker has it: waiting for that worker while
/// holding a command guard that it needs would be a deadlock.
pub(crate) async fn retry_now(conn: &mut PgConnection, id: PaymentId) -> Result<(), StoreError> {
    let sql = "UPDATE payments SET next_attempt_at = now()
          WHERE payment_id = (SELECT payment_id FROM payments
                               WHERE payment_id = $1 AND next_attempt_at > now()
                                 FOR UPDATE SKIP LOCKED)";
    sqlx::query(sql).bind(id.uuid()).execute(conn).await?;
    Ok(())
}

/// [`retry_now`] in the transaction of a repeated command. Most repeats only ask for the outcome, and each attempt is a
/// call to the processor. So the payment keeps its backoff, with three exceptions:
///
/// - A restore has paused it.
/// - The command has a higher epoch than before, as after an operator's retry. Only then has this transaction written
///   the command's guard, which the row's `xmin` shows.
/// - Its challenge is open: a sleeping saga asks for `CheckChallenge`. A client can call that at will, so it counts
///   only for the first attempts. Polls, webhooks and its deadline still end the challenge.
pub(crate) async fn resume(
    conn: &mut PgConnection,
    id: PaymentId,
    command: &CommandRef,
) -> Result<(), StoreError> {
    let sql = "UPDATE payments
            SET next_attempt_at = now(), lease_until = coalesce(nullif(lease_until, 'infinity'), '-infinity')
          WHERE payment_id = (
                SELECT payment_id FROM payments
                 WHERE payment_id = $1 AND (next_attempt_at > now() OR lease_until = 'infinity')
                   AND (lease_until = 'infinity'
                        OR EXISTS (SELECT FROM command_guards AS guard
                                    WHERE guard.saga_id = $2 AND guard.command_id = $3
                                      AND guard.xmin = pg_current_xact_id_if_assigned()::xid)
                        OR (hold = 'CHALLENGED' AND status = 'CHARGING' AND refund_saga_id IS NULL AND attempts < $4))
                   FOR UPDATE SKIP LOCKED)";
    sqlx::query(sql)
        .bind(id.uuid())
        .bind(command.saga_id)
        .bind(&command.command_id)
        .bind(CHALLENGE_ATTEMPTS_MAX)
        .execute(conn)
        .await?;
    Ok(())
}

/// The work that an open payment has at the processor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// To capture the money, or to prevent that.
    Charge,
    Refund,
}

impl Phase {
    pub(crate) fn of(record: &Record) -> Self {
        match record.payment.status {
            Status::Refunding => Self::Refund,
            _ => Self::Charge,
        }
    }
}

pub(crate) const OLDEST_DUE: &str =
    "SELECT concat(payment_id, ' at attempt ', attempts) FROM payments
    WHERE next_attempt_at <= now() AND lease_until <= now() ORDER BY next_attempt_at LIMIT 1";

/// Leases open payments that are due and not leased, including those of a process that died. Rows that
/// another worker is claiming are skipped. A row that cannot be read is logged, and claimed again after a minute.
/// With a `phase`, only its payments.
pub(crate) async fn claim_due(
    conn: &mut PgConnection,
    lease: &Lease,
    phase: Option<Phase>,
    limit: i64,
) -> Result<Vec<Record>, StoreError> {
    let sql = concat!(
        "WITH due AS MATERIALIZED (
             SELECT payment_id AS id FROM payments
              WHERE next_attempt_at <= now() AND lease_until <= now() AND ",
        tercet_model::is_server_checked!(),
        " AND ($4::bool IS NULL OR (status = 'REFUNDING') = $4)
              ORDER BY next_attempt_at LIMIT $1 FOR UPDATE SKIP LOCKED
         )
         UPDATE payments
            SET lease_owner = $2, lease_until = now() + make_interval(secs => $3),
                attempts = attempts + 1,
                next_attempt_at = CASE WHEN lease_owner IS NULL THEN next_attempt_at
                                       ELSE now() + make_interval(secs => $3 * least(attempts, $5)) END
           FROM due WHERE payment_id = due.id
         RETURNING ",
        columns!()
    );
    let rows = sqlx::query(sql)
        .bind(limit)
        .bind(&lease.owner)
        .bind(lease.length.as_secs_f64())
        .bind(phase.map(|phase| phase == Phase::Refund))
        .bind(TAKEOVER_LEASES_MAX)
        .fetch_all(&mut *conn)
        .await?;
    let mut records = Vec::with_capacity(rows.len());
    for row in &rows {
        match record(row) {
            Ok(record) => records.push(record),
            Err(error) => {
                let id: Uuid = row.try_get("payment_id")?;
                tracing::error!(tercet.payment.id = %id, error = chain(&error), "payment skipped");
                let postpone = "UPDATE payments SET lease_until = now() + interval '1 minute'
                                 WHERE payment_id = $1";
                sqlx::query(postpone).bind(id).execute(&mut *conn).await?;
            }
        }
    }
    Ok(records)
}

/// Gives up first claims of a phase, under which no call was made or will be. The next claim is then the
/// first, and need not ask the processor what an earlier one did.
pub(crate) async fn release_first_claims(
    conn: &mut PgConnection,
    claims: &[Record],
    lease: &Lease,
) -> Result<(), StoreError> {
    let sql = "WITH claimed AS MATERIALIZED (
             SELECT payment_id AS id FROM payments
               JOIN unnest($1::uuid[], $2::text[], $3::bigint[]) AS claim (payment_id, status, version)
                    USING (payment_id, status, version)
              WHERE attempts = 1 AND lease_owner = $4
              ORDER BY payment_id FOR UPDATE OF payments
         )
         UPDATE payments SET attempts = 0, lease_owner = NULL, lease_until = '-infinity'
           FROM claimed WHERE payment_id = claimed.id";
    sqlx::query(sql)
        .bind(column(claims, |claim| claim.payment.id.uuid()))
        .bind(column(claims, |claim| claim.payment.status.as_str()))
        .bind(column(claims, |claim| claim.payment.version))
        .bind(&lease.owner)
        .execute(conn)
        .await?;
    Ok(())
}

/// Renews the lease of this claim. `false`: another worker has the payment, or it is closed.
pub(crate) async fn renew_lease(
    conn: &mut PgConnection,
    id: PaymentId,
    attempts: i32,
    lease: &Lease,
) -> Result<bool, StoreError> {
    let sql = "UPDATE payments SET lease_until = now() + make_interval(secs => $4)
          WHERE payment_id = $1 AND lease_owner = $2 AND attempts = $3
            AND next_attempt_at IS NOT NULL";
    let renewed = sqlx::query(sql)
        .bind(id.uuid())
        .bind(&lease.owner)
        .bind(attempts)
        .bind(lease.length.as_secs_f64())
        .execute(conn)
        .await?
        .rows_affected();
    Ok(renewed == 1)
}

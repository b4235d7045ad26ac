//! The guarded updates that change a payment's state.

use std::collections::BTreeMap;

use sqlx::{PgConnection, types::Json};
use tercet_statements::Statement;

use super::{
    Lease, by_id,
    row::{Record, columns},
};
use crate::{
    domain::{CommandRef, HoldStage, Reason, Status, Work, payment::Payment},
    store::{StoreError, column},
};

/// The part of a statement that [`update_in`] adds. Each array has one element for each change.
const UPDATE: &str = concat!(
    "wanted AS (SELECT cardinality($1::uuid[]) AS changes), saved AS (
     UPDATE payments
        SET status = becomes, captured_minor = captured, refunded_minor = refunded,
            decline_reason = declined, gateway_intent_id = intent, version = event,
            told_reason = reported, refund_saga_id = undo_saga, refund_step = undo_step,
            refund_command_id = undo_command,
            next_attempt_at = CASE WHEN is_open THEN now() + make_interval(secs => wait) END,
            attempts = CASE WHEN was <> becomes AND becomes = 'REFUNDING' THEN 1
                            WHEN keeps_lease THEN attempts + 1 ELSE attempts END,
            lease_owner = CASE WHEN keeps_lease THEN $18 END,
            lease_until = CASE WHEN keeps_lease THEN now() + make_interval(secs => $19)
                               ELSE '-infinity' END,
            trace_context = coalesce(trace, trace_context), is_doubted = is_reopened,
            owed_minor = owed, gateway_charge_id = coalesce(charge, gateway_charge_id),
            hold = coalesce(stage, hold), refund_failure = failure, returned_minor = returned,
            returning_minor = share, delayed_refund_minor = delayed, goodwill_minor = goodwill,
            earlier_goodwill_minor = earlier, updated_at = now()
       FROM unnest($1::uuid[], $2::text[], $3::text[], $4::bigint[], $5::bigint[], $6::text[],
                   $7::text[], $8::bigint[], $9::text[], $10::uuid[], $11::text[], $12::text[],
                   $13::bool[], $14::float8[], $15::bool[], $16::jsonb[], $17::bool[],
                   $20::bigint[], $21::text[], $22::text[], $23::text[], $24::bigint[], $25::bigint[],
                   $26::bigint[], $27::bigint[], $28::bigint[])
            AS change (id, was, becomes, captured, refunded, declined, intent, event, reported,
                       undo_saga, undo_step, undo_command, is_open, wait, keeps_lease, trace,
                       is_reopened, owed, charge, stage, failure, returned, share, delayed, goodwill, earlier)
      WHERE payment_id = id AND status = was
     RETURNING ",
    columns!(),
    ")"
);

/// A decided change of a payment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Change<'a> {
    /// The status that the decision was based on.
    pub from: Status,
    pub after: &'a Payment,
    pub undo: Option<&'a CommandRef>,
    pub work: Work,
    /// The trace context of the command that caused the change; `None` keeps the stored one.
    pub trace_context: Option<&'a BTreeMap<String, String>>,
    /// The processor's ID of the charge; `None` keeps the stored one.
    pub charge_id: Option<&'a str>,
    /// `None` keeps the stored one.
    pub hold: Option<HoldStage>,
}

impl Change<'_> {
    fn check(&self) -> Result<(), StoreError> {
        let allowed = self.from.check_transition(self.after.status);
        allowed.map_err(|source| StoreError::InvalidTransition {
            id: self.after.id,
            source,
        })
    }

    fn outdated(&self) -> StoreError {
        StoreError::StatusChanged {
            id: self.after.id,
            from: self.from,
        }
    }
}

/// [`update_all`] for one payment.
pub(crate) async fn update(
    conn: &mut PgConnection,
    change: Change<'_>,
    lease: &Lease,
) -> Result<Record, StoreError> {
    let after = update_all(conn, &[change], lease).await?.pop();
    after.ok_or_else(|| change.outdated())
}

/// [`update_in`] with a statement of its own. Returns the payments in the same order.
pub(crate) async fn update_all(
    conn: &mut PgConnection,
    changes: &[Change<'_>],
    lease: &Lease,
) -> Result<Vec<Record>, StoreError> {
    if changes.is_empty() {
        return Ok(Vec::new());
    }
    let mut statement = Statement::new();
    update_in(&mut statement, changes, lease)?;
    let mut saved = by_id(&statement.rows_of(conn, "saved").await?)?;
    let saved = changes.iter().map(|change| {
        saved
            .remove(&change.after.id)
            .ok_or_else(|| change.outdated())
    });
    saved.collect()
}

/// Saves changes of different payments whose transitions are allowed. The condition on the status is a second
/// safeguard beside the row lock: two workers cannot both make one transition.
pub(crate) fn update_in(
    statement: &mut Statement,
    changes: &[Change<'_>],
    lease: &Lease,
) -> Result<(), StoreError> {
    if changes.is_empty() {
        return Ok(());
    }
    changes.iter().try_for_each(Change::check)?;
    let part = statement.with(UPDATE);
    part.bind(column(changes, |change| change.after.id.uuid()))
        .bind(column(changes, |change| change.from.as_str()))
        .bind(column(changes, |change| change.after.status.as_str()))
        .bind(column(changes, |change| change.after.captured_minor))
        .bind(column(changes, |change| change.after.refunded_minor))
        .bind(column(changes, |change| {
            change.after.decline_reason.as_ref().map(Reason::as_str)
        }))
        .bind(column(changes, |change| {
            change.after.gateway_intent_id.as_deref()
        }))
        .bind(column(changes, |change| change.after.version))
        .bind(column(changes, |change| {
            change.after.reported_reason.as_ref().map(Reason::as_str)
        }))
        .bind(column(changes, |change| {
            change.undo.map(|undo| undo.saga_id)
        }))
        .bind(column(changes, |change| {
            change.undo.map(|undo| undo.step.as_str())
        }))
        .bind(column(changes, |change| {
            change.undo.map(|undo| undo.command_id.as_str())
        }))
        .bind(column(changes, |change| change.after.status.is_open()))
        .bind(column(changes, |change| change.work.wait().as_secs_f64()))
        .bind(column(changes, |change| change.work == Work::Continue))
        .bind(column(changes, |change| change.trace_context.map(Json)))
        .bind(column(changes, |change| change.after.is_reopened))
        .bind(&lease.owner)
        .bind(lease.length.as_secs_f64())
        .bind(column(changes, |change| change.after.owed_minor))
        .bind(column(changes, |change| change.charge_id))
        .bind(column(changes, |change| change.hold.map(HoldStage::as_str)))
        .bind(column(changes, |change| {
            change.after.refund_failure.as_ref().map(Reason::as_str)
        }))
        .bind(column(changes, |change| change.after.returned_minor))
        .bind(column(changes, |change| change.after.returning_minor))
        .bind(column(changes, |change| change.after.delayed_refund_minor))
        .bind(column(changes, |change| change.after.goodwill_minor))
        .bind(column(changes, |change| {
            change.after.earlier_goodwill_minor
        }));
    statement.require(
        "(SELECT count(*) FROM saved) = (SELECT changes FROM wanted)",
        "a payment's status changed while its row was locked",
    );
    Ok(())
}

/// Saves a change that no worker made. The lease stays, and an open refund becomes due: what prevented it may
/// have ended.
pub(crate) async fn update_amounts(
    conn: &mut PgConnection,
    from: Status,
    after: &Payment,
) -> Result<(), StoreError> {
    let change = Change {
        from,
        after,
        undo: None,
        work: Work::Done,
        trace_context: None,
        charge_id: None,
        hold: None,
    };
    change.check()?;
    let sql = "UPDATE payments
            SET status = $3, version = $4, refunded_minor = $5, owed_minor = $6, refund_failure = $7,
                repaid_minor = $8, disputed_minor = $9, charged_back_minor = $10, is_doubted = $11,
                told_reason = $12, refund_saga_id = CASE WHEN $13 THEN refund_saga_id END,
                refund_step = CASE WHEN $13 THEN refund_step END,
                refund_command_id = CASE WHEN $13 THEN refund_command_id END,
                next_attempt_at = CASE WHEN next_attempt_at IS NOT NULL THEN now() END,
                returned_minor = $14, goodwill_minor = $15, pending_outside_minor = $16, updated_at = now()
          WHERE payment_id = $1 AND status = $2";
    let changed = sqlx::query(sql)
        .bind(after.id.uuid())
        .bind(from.as_str())
        .bind(after.status.as_str())
        .bind(after.version)
        .bind(after.refunded_minor)
        .bind(after.owed_minor)
        .bind(after.refund_failure.as_ref().map(Reason::as_str))
        .bind(after.repaid_minor)
        .bind(after.disputed_minor)
        .bind(after.charged_back_minor)
        .bind(after.is_reopened)
        .bind(after.reported_reason.as_ref().map(Reason::as_str))
        .bind(after.undo.is_some())
        .bind(after.returned_minor)
        .bind(after.goodwill_minor)
        .bind(after.pending_outside_minor)
        .execute(conn)
        .await?;
    match changed.rows_affected() {
        1 => Ok(()),
        _ => Err(change.outdated()),
    }
}

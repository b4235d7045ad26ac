//! Reads a payment from its row.

use std::{collections::BTreeMap, time::Duration};

use sqlx::{Row as _, postgres::PgRow, types::Json};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    domain::{
        CommandRef, Currency, Hold, HoldStage, Money, PaymentMethod, Reason, Snapshot, Status,
        payment::Payment, refund::Origin,
    },
    store::StoreError,
};

/// A payment with the data that its worker needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Record {
    pub payment: Payment,
    /// `None` for a tombstone.
    pub payment_method: Option<PaymentMethod>,
    /// `None` for a tombstone.
    pub charge: Option<CommandRef>,
    /// The undo that is waiting or in progress.
    pub undo: Option<CommandRef>,
    /// The trace context of the latest command.
    pub trace_context: BTreeMap<String, String>,
    /// Claims since the payment entered this phase, including this one.
    pub attempts: i32,
    /// The processor may have forgotten the idempotency key under which the intent was created.
    pub create_key_is_old: bool,
    pub reference: Option<String>,
    pub hold: Option<Hold>,
    /// The command of the latest return.
    pub returning: Option<CommandRef>,
}

impl Record {
    pub(crate) fn stage(&self) -> Option<HoldStage> {
        self.hold.as_ref().map(|hold| hold.stage)
    }

    pub(crate) fn capture(&self) -> Option<&CommandRef> {
        self.hold.as_ref()?.capture.as_ref()
    }

    pub(crate) fn snapshot(&self) -> Snapshot<'_> {
        Snapshot {
            payment: &self.payment,
            hold: self.stage(),
            attempts: self.attempts,
        }
    }
}

// The processor keeps a key for at least 24 hours. The margin of an hour is longer than any call.
macro_rules! columns {
    () => {
        "payment_id, order_id, status, amount_minor, currency, captured_minor, refunded_minor,
         coalesce(payment_method, hold_method) AS payment_method, decline_reason, gateway_intent_id, version, told_reason,
         charge_saga_id, charge_step, charge_command_id,
         refund_saga_id, refund_step, refund_command_id, is_doubted, trace_context, attempts,
         owed_minor, refund_failure, repaid_minor, disputed_minor, charged_back_minor,
         created_at, updated_at,
         created_at < now() - interval '23 hours' AS create_key_is_old,
         reference, hold, return_url, challenge_until, capture_step, capture_command_id, now() AS read_at,
         return_saga_id, return_step, return_command_id, returned_minor, returning_minor, goodwill_minor,
         earlier_goodwill_minor,
         delayed_refund_minor, pending_outside_minor"
    };
}
pub(super) use columns;

pub(super) fn record(row: &PgRow) -> Result<Record, StoreError> {
    let Json(trace_context) = row.try_get("trace_context")?;
    let payment_method: Option<String> = row.try_get("payment_method")?;
    let undo = command(row, "refund_saga_id", "refund_step", "refund_command_id")?;
    Ok(Record {
        payment: payment(row, undo.as_ref().map(CommandRef::refund_origin))?,
        payment_method: payment_method
            .map(|text| PaymentMethod::parse(&text).map_err(|error| corrupt(&error)))
            .transpose()?,
        charge: command(row, "charge_saga_id", "charge_step", "charge_command_id")?,
        undo,
        trace_context,
        attempts: row.try_get("attempts")?,
        create_key_is_old: row.try_get("create_key_is_old")?,
        reference: row.try_get("reference")?,
        hold: hold(row)?,
        returning: command(row, "return_saga_id", "return_step", "return_command_id")?,
    })
}

fn hold(row: &PgRow) -> Result<Option<Hold>, StoreError> {
    let Some(stage) = row.try_get::<Option<&str>, _>("hold")? else {
        return Ok(None);
    };
    let challenge_until: OffsetDateTime = row.try_get("challenge_until")?;
    let left = challenge_until - row.try_get::<OffsetDateTime, _>("read_at")?;
    let stage = HoldStage::parse(stage).ok_or_else(|| corrupt(&"unknown stage of a hold"))?;
    Ok(Some(Hold {
        stage,
        return_url: row.try_get("return_url")?,
        challenge_until,
        challenge_left: Duration::try_from(left).unwrap_or_default(),
        capture: match stage {
            HoldStage::Capturing => {
                command(row, "charge_saga_id", "capture_step", "capture_command_id")?
            }
            _ => None,
        },
    }))
}

fn payment(row: &PgRow, undo: Option<Origin>) -> Result<Payment, StoreError> {
    let status: String = row.try_get("status")?;
    let currency: String = row.try_get("currency")?;
    let currency = Currency::parse(&currency).map_err(|error| corrupt(&error))?;
    let amount = Money::new(row.try_get("amount_minor")?, currency);
    let reason = |column| -> Result<Option<Reason>, StoreError> {
        let text: Option<String> = row.try_get(column)?;
        Ok(text.as_deref().map(Reason::from_code))
    };
    Ok(Payment {
        id: row.try_get::<Uuid, _>("payment_id")?.into(),
        order_id: row.try_get::<Uuid, _>("order_id")?.into(),
        status: Status::parse(&status).map_err(|error| corrupt(&error))?,
        amount: amount.map_err(|error| corrupt(&error))?,
        captured_minor: row.try_get("captured_minor")?,
        refunded_minor: row.try_get("refunded_minor")?,
        returned_minor: row.try_get("returned_minor")?,
        earlier_goodwill_minor: row.try_get("earlier_goodwill_minor")?,
        returning_minor: row.try_get("returning_minor")?,
        goodwill_minor: row.try_get("goodwill_minor")?,
        // An older program does not reset it when it closes the refund.
        delayed_refund_minor: if status == Status::Refunding.as_str() {
            row.try_get("delayed_refund_minor")?
        } else {
            0
        },
        pending_outside_minor: row.try_get("pending_outside_minor")?,
        owed_minor: row.try_get("owed_minor")?,
        refund_failure: reason("refund_failure")?,
        repaid_minor: row.try_get("repaid_minor")?,
        disputed_minor: row.try_get("disputed_minor")?,
        charged_back_minor: row.try_get("charged_back_minor")?,
        decline_reason: reason("decline_reason")?,
        gateway_intent_id: row.try_get("gateway_intent_id")?,
        undo,
        is_reopened: row.try_get("is_doubted")?,
        reported_reason: reason("told_reason")?,
        version: row.try_get("version")?,
        created_at: row.try_get("created_at")?,
        updated_at: row.try_get("updated_at")?,
    })
}

fn command(
    row: &PgRow,
    saga_id: &str,
    step: &str,
    command_id: &str,
) -> Result<Option<CommandRef>, StoreError> {
    let Some(saga_id) = row.try_get::<Option<Uuid>, _>(saga_id)? else {
        return Ok(None);
    };
    Ok(Some(CommandRef {
        saga_id,
        step: row.try_get(step)?,
        command_id: row.try_get(command_id)?,
    }))
}

fn corrupt(error: &impl ToString) -> StoreError {
    StoreError::Corrupt {
        table: "payments",
        reason: error.to_string(),
    }
}

//! Undoes a charge, however far it has got.

use anyhow::{Result, ensure};
use serde::Deserialize;
use serde_json::json;
use sqlx::{PgPool, query_scalar};
use uuid::Uuid;

use super::processor::{Call, Intent, IntentStatus, Processor};
use crate::crash::crash_point;

const REFUNDS_MAX: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refund {
    /// The shop has none of the customer's money, and will get none.
    Complete,
    /// The processor has accepted a refund, which can still fail. Call again.
    Pending,
}

#[derive(Deserialize)]
struct RefundList {
    data: Vec<ListedRefund>,
}

#[derive(Deserialize)]
struct ListedRefund {
    status: RefundStatus,
    amount: i64,
}

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "snake_case")]
enum RefundStatus {
    Succeeded,
    #[serde(alias = "canceled")]
    Failed,
    #[serde(other)]
    Pending,
}

/// Checks the payment's status, and makes one attempt to leave its money with the
/// customer.
pub async fn refund(
    db: &PgPool,
    processor: &Processor,
    id: Uuid,
) -> Result<Refund> {
    // The tombstone comes first: it stops a charge that has no intent yet.
    let sql = "INSERT INTO payments (id, undone) VALUES ($1, true)
               ON CONFLICT (id) DO UPDATE SET undone = true RETURNING intent";
    let intent: Option<String> = query_scalar(sql).bind(id).fetch_one(db).await?;
    crash_point("refund.marked");

    let Some(intent) = intent else { return Ok(Refund::Complete) };
    let intent = processor.intent(&intent).await?;

    match intent.status {
        IntentStatus::Succeeded => pay_back(db, processor, id, &intent).await,
        IntentStatus::Canceled => Ok(Refund::Complete),
        // There is nothing to refund yet, but a confirm could still arrive.
        IntentStatus::Open | IntentStatus::Declined => {
            let path = format!("payment_intents/{}/cancel", intent.id);
            processor.post(db, id, Call::Cancel, &path, &json!({})).await?;
            Ok(Refund::Complete)
        }
    }
}

async fn pay_back(
    db: &PgPool,
    processor: &Processor,
    id: Uuid,
    intent: &Intent,
) -> Result<Refund> {
    // The processor forgets a key after a day, so check the refunds' status too.
    let path = format!("refunds?payment_intent={}", intent.id);
    let RefundList { data: refunds } = processor.get(&path).await?;

    let is_paid = |refund: &&ListedRefund| refund.status == RefundStatus::Succeeded;
    let cents: i64 = refunds.iter().filter(is_paid).map(|paid| paid.amount).sum();
    if cents == intent.amount_received {
        return Ok(Refund::Complete);
    }
    if refunds.iter().any(|refund| refund.status == RefundStatus::Pending) {
        return Ok(Refund::Pending);
    }

    // The key of a failed refund would only replay its acceptance.
    let earlier = refunds.len();
    ensure!(earlier < REFUNDS_MAX, "the refunds of {} need an operator", intent.id);
    let form = json!({ "payment_intent": intent.id });
    processor.post(db, id, Call::Refund { earlier }, "refunds", &form).await?;
    Ok(Refund::Pending)
}

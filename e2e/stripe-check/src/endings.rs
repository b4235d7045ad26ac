//! The endings of an order that Stripe's test cards allow. Passing a challenge is not among them: it needs a browser.

use std::time::Duration;

use anyhow::{Result, ensure};
use futures::FutureExt as _;
use serde_json::json;

use crate::{
    Claim,
    shop::{SKU, Shop},
    stripe::Answer,
};

const VISA: &str = "pm_card_visa";
const CHALLENGED: &str = "pm_card_threeDSecure2Required";
const TOTAL_MINOR: &str = "3800";
/// Stripe lists events and balance transactions a little after their calls.
const RECORDS_WITHIN: Duration = Duration::from_mins(1);

#[rustfmt::skip]
pub(crate) const ALL: &[Claim<Shop>] = &[
    ("a charge confirms the order", |it| ends(it, VISA, false, "").boxed_local()),
    ("so do a hold and its capture", |it| ends(it, VISA, true, "").boxed_local()),
    ("so does a confirmation token, with and without a hold", |it| with_tokens(it).boxed_local()),
    ("a declined card cancels it", |it| ends(it, "pm_card_visa_chargeDeclined", false, "CARD_DECLINED").boxed_local()),
    ("insufficient funds are named", |it| {
        ends(it, "pm_card_visa_chargeDeclinedInsufficientFunds", true, "INSUFFICIENT_FUNDS").boxed_local()
    }),
    ("a challenge without a customer cancels it", |it| ends(it, CHALLENGED, false, "AUTHENTICATION_REQUIRED").boxed_local()),
    ("an abandoned challenge cancels it", |it| ends(it, CHALLENGED, true, "AUTHENTICATION_EXPIRED").boxed_local()),
    ("a cancellation refunds it", |it| cancelled(it, VISA).map(|it| it.map(drop)).boxed_local()),
    ("also if the refund is pending first", |it| cancelled(it, "pm_card_pendingRefund").map(|it| it.map(drop)).boxed_local()),
    ("a return refunds its share", |it| returned(it).boxed_local()),
    ("a refund that fails later becomes a debt", |it| failed_refund(it).boxed_local()),
    ("a dispute withdraws its money", |it| disputed(it).boxed_local()),
];

#[rustfmt::skip]
pub(crate) const RECORDS: &[Claim<Shop>] = &[
    ("the audit agrees with the intents, refunds, disputes and events", |it| audit(it).boxed_local()),
    ("the reconciliation agrees with the balance transactions", |it| reconcile(it).boxed_local()),
];

async fn finished(shop: &Shop, id: &str, reason: &str) -> Result<Answer> {
    let is_final = |state: &str| ["STATE_CONFIRMED", "STATE_CANCELLED"].contains(&state);
    let order = shop.order_when(id, "/order/state", is_final).await?;
    order.has(200, &[("/order/cancelReason/reason", reason)])?;
    Ok(order)
}

/// Without a `reason`, it must be confirmed.
async fn ends(shop: &Shop, card: &str, is_present: bool, reason: &str) -> Result<()> {
    let id = shop.place(card, is_present).await?;
    finished(shop, &id, reason).await.map(drop)
}

async fn confirmed(shop: &Shop, card: &str) -> Result<String> {
    let id = shop.place(card, false).await?;
    finished(shop, &id, "").await?;
    Ok(id)
}

async fn with_tokens(shop: &Shop) -> Result<()> {
    for is_present in [true, false] {
        let token = shop.stripe.confirmation_token(VISA).await?;
        ends(shop, &token, is_present, "").await?;
    }
    Ok(())
}

async fn cancelled(shop: &Shop, card: &str) -> Result<String> {
    let id = confirmed(shop, card).await?;
    shop.post(&format!("/{id}:cancel"), &json!({})).await?;
    finished(shop, &id, "CANCELLED_BY_CUSTOMER").await?;
    Ok(id)
}

async fn returned(shop: &Shop) -> Result<()> {
    let id = confirmed(shop, VISA).await?;
    let one = json!({"lines": [{"sku": SKU, "quantity": "1"}]});
    shop.post(&format!("/{id}:return"), &one).await?;
    let has_ended = |state: &str| state != "STATE_PENDING";
    let order = shop.order_when(&id, "/order/returns/0/state", has_ended);
    order.await?.has(200, &[("/order/refundedMinor", "1900")])
}

/// The debt is then recorded as repaid, because the audit reports an open one.
async fn failed_refund(shop: &Shop) -> Result<()> {
    let id = cancelled(shop, "pm_card_refundFail").await?;
    let has_debt = |stage: &str| stage.contains("a refund failed");
    let order = shop.order_when(&id, "/order/stage", has_debt).await?;
    let payment = order.text("/order/paymentId");
    let repaid = format!("payment repaid {payment} 38.00 --actor stripe-check --reason test");
    shop.tercet(&repaid, RECORDS_WITHIN).await
}

async fn disputed(shop: &Shop) -> Result<()> {
    let id = confirmed(shop, "pm_card_createDispute").await?;
    let order = shop.order_when(&id, "/order/withdrawnMinor", |minor| {
        !["", "0"].contains(&minor)
    });
    let minor = order.await?.text("/order/withdrawnMinor");
    ensure!(
        minor == TOTAL_MINOR,
        "{minor} of {TOTAL_MINOR} are withdrawn"
    );
    Ok(())
}

async fn audit(shop: &Shop) -> Result<()> {
    let line = format!("audit --settle 0 --since {}", shop.since);
    shop.tercet(&line, RECORDS_WITHIN).await
}

async fn reconcile(shop: &Shop) -> Result<()> {
    let line = format!(
        "reconcile --fetch --dry-run --from {} --until 2999-01-01",
        shop.since
    );
    shop.tercet(&line, RECORDS_WITHIN).await
}

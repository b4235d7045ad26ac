//! The customer is present.

use tercet_testbed::eventually;

use super::{SKU, ended};
use crate::fixture::{
    FINISHES_WITHIN, System,
    checkout::{CHALLENGED, request},
};

pub(super) const STEPS: [&str; 10] = [
    "saga.outcome.",
    "payment.charge.",
    "payment.capture.",
    "payment.mark.",
    "payment.refund.",
    "gateway.hold.",
    "gateway.read_hold.",
    "gateway.capture.",
    "gateway.cancel.",
    "inventory.return.",
];

pub(super) async fn challenge(system: &System, is_passed: bool) -> Vec<String> {
    let order = system.check_out(request(CHALLENGED, &[(SKU, 1)])).await;
    system.challenge(&order).await;
    if is_passed {
        let is_polled = "SELECT FROM processor_event_cursor WHERE challenges_polled_at > (SELECT max(created_at) FROM payments)";
        eventually("the challenge is polled", FINISHES_WITHIN, async || {
            let polled = sqlx::query(is_polled).fetch_optional(&system.pools.payment);
            polled.await.ok().flatten()
        })
        .await;
        system.authenticate(&order, "succeeded").await;
    } else {
        system.abandon(&order).await;
    }
    ended(system, &order).await
}

pub(super) async fn not_captured(system: &System) -> Vec<String> {
    let order = system
        .check_out(request("pm_sim_hold_expires", &[(SKU, 1)]))
        .await;
    ended(system, &order).await
}

//! The record of the cases, in the order database.

use std::collections::BTreeMap;

use prost::Name;
use serde::Serialize;
use sqlx::{Connection as _, PgConnection};
use tercet_client::service::Service;
use tercet_contracts::events::v1::{
    OrderCancelled, OrderPaymentWithdrawn, OrderRefundFailed, OrderRefundResolved,
};
use tercet_order_model::{
    MODEL, OrderState,
    domain::EventId,
    recovery::{self, Recovered},
    shipping,
};
use tercet_outbox::NewEvent;
use tercet_payment_model::recovery::MAY_BE_REPAID;
use uuid::Uuid;

use crate::{
    facts::Facts,
    plan::{Case, with_balance},
    step::Step,
};

/// Who recovers, and why.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Operator<'a> {
    pub(crate) actor: &'a str,
    pub(crate) reason: &'a str,
}

/// Logs the actions before any is executed, so that an interruption hides none. The same transaction executes those
/// that change only this database.
pub(crate) async fn record(
    orders: &mut PgConnection,
    cases: &[Case],
    operator: Operator<'_>,
    topic: &str,
) -> anyhow::Result<()> {
    let mut tx = orders.begin().await?;
    let (mut aggregates, mut log) = (Recovered::new(), Vec::new());
    for case in cases {
        let facts = &case.facts;
        for step in case.actions() {
            let (found, action) = case.describe(step);
            log.push((facts.id, format!("{found}: {action}")));
            match step {
                Step::Keep => {
                    recovery::insert_kept(&mut tx, facts.id, facts.id_in(Service::Payment)).await?;
                }
                Step::ShowPayment => show_payment(&mut tx, facts, topic).await?,
                Step::RestoreAfterSale(after) => {
                    if let Some(order) = &facts.order
                        && recovery::lock_if_unchanged(&mut tx, order).await?
                    {
                        shipping::save(&mut tx, (order.id, order.version), &order.lines, after, 0)
                            .await?;
                    }
                }
                _ => {}
            }
            for service in Service::ALL {
                let published = facts.published.get(&service).map_or(0, |it| it.version);
                let version = match step {
                    Step::AnnounceLostOrder if service == Service::Order => {
                        let event = cancelled(facts.id, published + 1, topic)?;
                        tercet_outbox::enqueue(&mut tx, event).await?;
                        published + 1
                    }
                    Step::AnnounceLostOrder | Step::RecordLostEvents(_) => published,
                    _ => 0,
                };
                if let Some(id) = facts.id_in(service) {
                    let known = aggregates.entry((service, id)).or_default();
                    *known = version.max(*known);
                }
            }
        }
    }
    recovery::insert_recovered(&mut tx, &aggregates).await?;
    recovery::log_recovery_steps(&mut tx, operator.actor, operator.reason, log).await?;
    Ok(tx.commit().await?)
}

/// Consumers may have seen the order confirmed, and must not ship it.
fn cancelled(order_id: Uuid, version: i64, topic: &str) -> serde_json::Result<NewEvent> {
    let event = OrderCancelled {
        order_id: order_id.to_string(),
        reason: "ORDER_LOST".to_owned(),
        message: "the shop has lost the order; any payment is refunded".to_owned(),
        ..Default::default()
    };
    let mut event = new_event(order_id, version, topic, &event)?;
    event.event_id = EventId::of_fact(order_id, &event.event_type, order_id).uuid();
    Ok(event)
}

/// An event is published only if the latest one about that value says something else.
async fn show_payment(tx: &mut PgConnection, facts: &Facts, topic: &str) -> anyhow::Result<()> {
    let Some((order, payment)) = facts.order.as_ref().zip(facts.payment.as_ref()) else {
        return Ok(());
    };
    let failure = payment.refund_failure.as_deref().unwrap_or(MAY_BE_REPAID);
    let failure = (payment.owed_minor > 0).then_some(failure);
    if !recovery::lock_if_unchanged(tx, order).await?
        || !recovery::save_refund_failure(tx, order, failure, payment.version).await?
    {
        return Ok(());
    }
    let mut version = order.version;
    macro_rules! publish {
        ($name:ident { $($field:ident: $value:expr),* }) => {{
            let order_id = order.id.to_string();
            let reference = order.reference.clone().unwrap_or_default();
            #[allow(clippy::needless_update, reason = "only some events have further fields")]
            let event = $name { order_id, reference, $($field: $value,)* ..Default::default() };
            version += 1;
            tercet_outbox::enqueue(tx, new_event(order.id, version, topic, &event)?).await?;
        }};
    }
    let told = facts.lost_value(|story| story.has_refund_failure);
    match (told.unwrap_or(order.has_refund_failure), failure) {
        (false, Some(reason)) => publish!(OrderRefundFailed {
            reason: reason.to_owned()
        }),
        (true, None) => publish!(OrderRefundResolved {}),
        _ => {}
    }
    let sale = with_balance(&order.after_sale, payment);
    if order.state() == Some(OrderState::Confirmed) {
        let told = facts.lost_value(|story| story.withdrawn_minor);
        let told = told.unwrap_or(order.after_sale.unaccounted_minor());
        if told != sale.unaccounted_minor() {
            publish!(OrderPaymentWithdrawn {
                withdrawn_minor: sale.unaccounted_minor(),
                currency: order.currency.clone()
            });
        }
    }
    let row = (order.id, order.version);
    Ok(shipping::save(tx, row, &order.lines, &sale, version - order.version).await?)
}

fn new_event<E: Name + Serialize>(
    order_id: Uuid,
    version: i64,
    topic: &str,
    event: &E,
) -> serde_json::Result<NewEvent> {
    Ok(NewEvent {
        event_id: Uuid::now_v7(),
        aggregate_type: MODEL.aggregate_type.to_owned(),
        aggregate_id: order_id.to_string(),
        aggregate_version: version,
        topic: topic.to_owned(),
        event_type: E::full_name(),
        payload: serde_json::to_value(event)?,
        headers: BTreeMap::new(),
    })
}

//! Disputes: list by payment intent, and the simulator's own path that opens and closes them.

use axum::extract::{Path, Query, State};
use serde::Deserialize;
use uuid::Uuid;

use super::{
    app::{self, App},
    request::QueryParams,
    response::{ApiResponse, HandlerResult},
};
use crate::{
    model::{Dispute, DisputeStatus, Event, Intent},
    store::Tables,
};

#[derive(Debug, Clone, Copy, Deserialize)]
pub(crate) struct Change {
    pub(super) status: DisputeStatus,
    /// Of a new dispute; the whole charge by default.
    pub(super) amount: Option<i64>,
}

pub(crate) async fn list(
    State(app): State<App>,
    QueryParams(mut params): QueryParams,
) -> HandlerResult {
    let (limit, after) = (params.take_limit()?, params.take("starting_after"));
    let intent = params.require("payment_intent")?;
    params.finish()?;
    let dispute = app.store.read()?.dispute_of(&intent)?;
    let dispute = dispute.iter().filter(|_| after.is_none());
    let disputes = dispute.map(Dispute::render);
    Ok(ApiResponse::list("/v1/disputes", disputes, limit))
}

/// Opens the dispute of a payment's charge, or changes its status.
pub(crate) async fn change(
    State(app): State<App>,
    Path(payment_id): Path<String>,
    Query(change): Query<Change>,
) -> HandlerResult {
    if change.amount.is_some_and(|amount| amount < 1) {
        let message = "amount must be 1 or more.";
        return Err(ApiResponse::invalid("parameter_invalid", "amount", message));
    }
    let changed = app.store.write(move |tables| {
        let intents = tables.intents_of_payment(&payment_id)?;
        Ok(match intents.iter().find(|it| it.charge.is_some()) {
            Some(intent) => ApiResponse::ok(save(tables, intent, change)?.render()),
            None => ApiResponse::not_found("charge of payment", &payment_id),
        })
    });
    Ok(changed.await?)
}

/// Saves the change with its event.
pub(super) fn save(
    tables: &mut Tables<'_>,
    intent: &Intent,
    Change { status, amount }: Change,
) -> Result<Dispute, redb::Error> {
    let before = tables.dispute_of(&intent.id)?;
    let kind = match (&before, status) {
        (None, _) => "charge.dispute.created",
        (_, DisputeStatus::Won | DisputeStatus::Lost) => "charge.dispute.closed",
        _ => "charge.dispute.updated",
    };
    let mut dispute = before.unwrap_or_else(|| Dispute {
        id: format!("du_{}", Uuid::now_v7().simple()),
        intent: intent.id.clone(),
        amount: amount.unwrap_or(intent.amount),
        currency: intent.currency.clone(),
        status,
        created: app::now_seconds(),
        changed_at_ms: 0,
    });
    (dispute.status, dispute.changed_at_ms) = (status, app::now_ms());
    tables.put_dispute(&dispute)?;
    tables.put_event(&Event::new(kind, dispute.render(), dispute.changed_at_ms))?;
    Ok(dispute)
}

//! Disputes: list, retrieve, and the simulator's own path that opens and closes them.

use axum::extract::{Path, Query, State};
use serde::Deserialize;
use uuid::Uuid;

use super::{
    app::{self, App},
    refunds,
    request::QueryParams,
    response::{ApiResponse, HandlerResult},
};
use crate::{
    model::{Dispute, DisputeStatus, Event, Intent},
    store::Tables,
};

#[derive(Debug, Clone, Copy, Deserialize)]
pub(crate) struct Change {
    status: DisputeStatus,
    /// Of a new dispute; the whole charge by default.
    amount: Option<i64>,
    /// Of a new dispute.
    #[serde(default)]
    fee: u32,
    /// The part that comes back although the dispute is not won.
    returned: Option<i64>,
    /// Whether the processor itself refunds the disputed amount.
    #[serde(default)]
    refund: bool,
}

impl Change {
    /// A chargeback of the whole charge.
    pub(super) const OPEN: Self = Self {
        status: DisputeStatus::NeedsResponse,
        amount: None,
        fee: 0,
        returned: None,
        refund: false,
    };
}

pub(crate) async fn list(
    State(app): State<App>,
    QueryParams(mut params): QueryParams,
) -> HandlerResult {
    let (limit, after) = (params.take_limit()?, params.take("starting_after"));
    let (intent, created) = (params.take("payment_intent"), params.take_created()?);
    params.finish()?;
    let records = app.store.read()?;
    let mut disputes = match intent {
        Some(intent) => Vec::from_iter(records.dispute_of(&intent)?),
        None => records.disputes()?,
    };
    disputes.retain(|dispute| after.as_ref().is_none_or(|after| dispute.id < *after));
    disputes.retain(|dispute| created.contains(&dispute.created));
    disputes.sort_by(|a, b| b.id.cmp(&a.id));
    let disputes = disputes.iter().map(Dispute::render);
    Ok(ApiResponse::list("/v1/disputes", disputes, limit))
}

pub(crate) async fn retrieve(
    State(app): State<App>,
    Path(id): Path<String>,
    _: QueryParams,
) -> HandlerResult {
    let disputes = app.store.read()?.disputes()?;
    let dispute = disputes.iter().find(|dispute| dispute.id == id);
    let dispute = dispute.ok_or_else(|| ApiResponse::not_found("dispute", &id))?;
    Ok(ApiResponse::ok(dispute.render()))
}

/// Opens the dispute of a payment's charge, or changes it.
pub(crate) async fn change(
    State(app): State<App>,
    Path(payment_id): Path<String>,
    Query(change): Query<Change>,
) -> HandlerResult {
    for (name, amount) in [("amount", change.amount), ("returned", change.returned)] {
        if amount.is_some_and(|amount| amount < 1) {
            let message = format!("{name} must be 1 or more.");
            return Err(ApiResponse::invalid("parameter_invalid", name, &message));
        }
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
    change: Change,
) -> Result<Dispute, redb::Error> {
    use DisputeStatus::{Lost, Prevented, Won};
    let before = tables.dispute_of(&intent.id)?;
    let kind = match (&before, change.status) {
        (None, _) => "charge.dispute.created",
        (Some(before), status) if before.status == status && change.returned.is_some() => {
            "charge.dispute.funds_reinstated"
        }
        (_, Won | Lost | Prevented) => "charge.dispute.closed",
        _ => "charge.dispute.updated",
    };
    let mut dispute = before.unwrap_or_else(|| Dispute {
        id: format!("du_{}", Uuid::now_v7().simple()),
        intent: intent.id.clone(),
        charge: intent.charge_id(),
        amount: change.amount.unwrap_or(intent.amount),
        currency: intent.currency.clone(),
        status: change.status,
        created: app::now_seconds(),
        changed_at_ms: 0,
        was_withdrawn: false,
        returned: 0,
        fee: change.fee.into(),
    });
    dispute.was_withdrawn |= dispute.is_withdrawn();
    dispute.returned = change
        .returned
        .unwrap_or(dispute.returned)
        .min(dispute.amount);
    (dispute.status, dispute.changed_at_ms) = (change.status, app::now_ms());
    tables.put_dispute(&dispute)?;
    tables.put_event(&Event::new(kind, dispute.render(), dispute.changed_at_ms))?;
    if change.refund {
        refunds::refund_unasked(tables, intent, dispute.amount)?;
    }
    Ok(dispute)
}

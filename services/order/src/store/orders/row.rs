//! An order as a row of `orders`. Every statement that returns an order has these columns.

use serde::{Deserialize, Serialize};
use sqlx::{Row as _, postgres::PgRow, types::Json};
use uuid::Uuid;

use crate::{
    domain::{
        Adjustment, AfterSale, CancelReason, Currency, CustomerId, Line, Order, OrderId,
        OrderState, Original, PaymentMethod, Progress, stage,
    },
    error::{BoxError, Error},
};

/// Of the table `orders AS o`.
macro_rules! columns {
    () => {
        "o.id, o.customer_id, o.state, o.currency, o.total_minor, o.payment_method, o.lines, o.details,
         o.cancel_reason, o.saga_id, o.cancel_saga_id, o.payment_id, o.reservation_id, o.after_sale,
         o.refund_failure, o.version, o.created_at, o.updated_at,
         CASE WHEN o.details ? 'replaces_order_id' THEN
             (SELECT jsonb_build_object('state', state, 'total_minor', total_minor, 'lines', lines,
                                        'reference', details->'reference', 'after_sale', after_sale)
                FROM orders WHERE id = (o.details->>'replaces_order_id')::uuid) END AS original"
    };
}
pub(super) use columns;

/// The column `details`: what never changes and is not searched for. A new field of this kind needs no migration.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct DetailsColumn {
    /// Of the lines' products, in their order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    names: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    adjustments: Vec<Adjustment>,
    #[serde(skip_serializing_if = "String::is_empty")]
    reference: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    customer_present: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    replaces_order_id: Option<OrderId>,
}

impl From<&Order> for DetailsColumn {
    fn from(order: &Order) -> Self {
        Self {
            names: order.lines.iter().map(|line| line.name.clone()).collect(),
            adjustments: order.adjustments.clone(),
            reference: order.reference.clone(),
            customer_present: order.customer_present,
            replaces_order_id: order.replaces_order_id,
        }
    }
}

/// From a row that also has the columns of its saga.
pub(super) fn order_with_progress(row: &PgRow) -> Result<Order, Error> {
    let id = row.try_get::<Uuid, _>("id")?.into();
    let order = progress(row).and_then(|progress| parse(row, id, progress));
    order.map_err(|source| corrupt(id, source))
}

pub(super) fn order(row: &PgRow) -> Result<Order, Error> {
    let id = row.try_get::<Uuid, _>("id")?.into();
    parse(row, id, None).map_err(|source| corrupt(id, source))
}

pub(super) fn corrupt(id: OrderId, source: BoxError) -> Error {
    Error::Corrupt {
        table: "order",
        id: id.to_string(),
        source,
    }
}

fn parse(row: &PgRow, id: OrderId, progress: Option<Progress>) -> Result<Order, BoxError> {
    let text = |column| row.try_get::<&str, _>(column);
    let uuid = |column| row.try_get::<Uuid, _>(column);
    let details: Option<Json<DetailsColumn>> = row.try_get("details")?;
    let Json(details) = details.unwrap_or_default();
    let Json(mut lines) = row.try_get::<Json<Vec<Line>>, _>("lines")?;
    for (line, name) in lines.iter_mut().zip(details.names) {
        line.name = name;
    }
    let state = OrderState::parse(text("state")?)?;
    let cancel_reason: Option<Json<CancelReason>> = row.try_get("cancel_reason")?;
    let cancel_saga_id: Option<Uuid> = row.try_get("cancel_saga_id")?;
    let after_sale: Option<Json<AfterSale>> = row.try_get("after_sale")?;
    let refund_failure: Option<String> = row.try_get("refund_failure")?;
    let original: Option<Json<Box<Original>>> = row.try_get("original")?;
    Ok(Order {
        id,
        customer_id: CustomerId::parse(text("customer_id")?)?,
        currency: Currency::parse(text("currency")?)?,
        total_minor: row.try_get("total_minor")?,
        payment_method: PaymentMethod::parse(text("payment_method")?)?,
        lines,
        adjustments: details.adjustments,
        reference: details.reference,
        customer_present: details.customer_present,
        replaces_order_id: details.replaces_order_id,
        original: original.map(|Json(original)| original),
        saga_id: uuid("saga_id")?.into(),
        cancel_saga_id: cancel_saga_id.map(Into::into),
        payment_id: uuid("payment_id")?.into(),
        reservation_id: uuid("reservation_id")?.into(),
        state,
        cancel_reason: cancel_reason.map(|Json(reason)| reason),
        after_sale: after_sale.unwrap_or_default().0,
        stage: stage(state, progress.as_ref(), refund_failure.as_deref()),
        refund_failure,
        progress,
        version: row.try_get("version")?,
        created_at: row.try_get("created_at")?,
        updated_at: row.try_get("updated_at")?,
    })
}

fn progress(row: &PgRow) -> Result<Option<Progress>, BoxError> {
    let Some(step) = row.try_get::<Option<String>, _>("step")? else {
        return Ok(None);
    };
    Ok(Some(Progress {
        step,
        direction: row.try_get::<&str, _>("direction")?.parse()?,
        waiting_reason: row.try_get("waiting_reason")?,
        stuck_reason: row.try_get("stuck_reason")?,
        failure_reason: row.try_get("failure_reason")?,
        challenge_until: row.try_get("challenge_until")?,
        version: row.try_get("saga_version")?,
    }))
}

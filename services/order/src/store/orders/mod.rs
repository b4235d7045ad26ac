//! Table `orders`: the insert, and each change of an order's state. `read` has the queries.

mod read;

use std::collections::HashMap;

use sqlx::{PgConnection, Row, postgres::PgRow, types::Json};
use tercet_statements::Statement;
use time::OffsetDateTime;
use uuid::Uuid;

use super::StoreError;
use crate::layers::domain::{
    CancelReason, Details, NewOrder, Order, OrderId, OrderIds, OrderState, PaymentId, SagaId,
};
use read::{corrupt, order};
pub(crate) use read::{
    details, list_by_reference, list_in_state, list_waiting, load_with_details, lock_sale,
};

pub use read::{Progress, Revision, TrackedOrder, find_saga, list, load, load_many, lock};

pub use crate::layers::compat::orders::*;

/// The state of a payment's failed refunds, from one of its events.
#[derive(Clone, Debug)]
pub struct RefundFailure {
    pub order_id: OrderId,
    pub payment_id: PaymentId,
    pub payment_version: i64,
    /// `None`: the customer has the money.
    pub reason: Option<String>,
}

/// A change that returns the whole order.
macro_rules! returning {
    ($change:literal) => {
        concat!(
            $change,
            " RETURNING id, customer_id, state, currency, total_minor, payment_method, lines,
                        cancel_reason, saga_id, cancel_saga_id, payment_id, reservation_id, version,
                        created_at, updated_at"
        )
    };
}

/// Inserts PENDING orders with version 1. Returns them in the same order.
pub async fn insert(
    conn: &mut PgConnection,
    orders: Vec<(OrderIds, NewOrder)>,
) -> Result<Vec<Order>, StoreError> {
    let now = sqlx::query_scalar("SELECT now()").fetch_one(&mut *conn);
    let mut statement = Statement::new();
    let orders = insert_in(&mut statement, orders, &[], now.await?);
    statement.execute(conn).await?;
    Ok(orders)
}

/// [`insert`] as a part of `statement`. `now` is the database's.
pub(crate) fn insert_in(
    statement: &mut Statement,
    orders: Vec<(OrderIds, NewOrder)>,
    details: &[Details],
    now: OffsetDateTime,
) -> Vec<Order> {
    statement
        .with(
            "placed AS (
                 INSERT INTO orders (id, customer_id, currency, total_minor, payment_method, lines,
                                     saga_id, payment_id, reservation_id, details, created_at, updated_at)
                 SELECT *, $10, $10
                   FROM unnest($1::uuid[], $2::text[], $3::text[], $4::bigint[], $5::text[], $6::jsonb[],
                               $7::uuid[], $8::uuid[], $9::uuid[], $11::jsonb[])
                 RETURNING id, details->>'reference' AS reference
             ), referenced AS (
                 INSERT INTO order_references SELECT id, reference FROM placed WHERE reference IS NOT NULL
             )",
        )
        .bind(column(&orders, |(ids, _)| ids.order.uuid()))
        .bind(column(&orders, |(_, order)| order.customer_id.as_str()))
        .bind(column(&orders, |(_, order)| order.total.currency.code()))
        .bind(column(&orders, |(_, order)| order.total.minor))
        .bind(column(&orders, |(_, order)| order.payment_method.as_str()))
        .bind(column(&orders, |(_, order)| Json(&order.lines)))
        .bind(column(&orders, |(ids, _)| ids.saga.uuid()))
        .bind(column(&orders, |(ids, _)| ids.payment.uuid()))
        .bind(column(&orders, |(ids, _)| ids.reservation.uuid()))
        .bind(now).bind(column(details, Json));
    let inserted = |(ids, order): (OrderIds, NewOrder)| Order {
        id: ids.order,
        customer_id: order.customer_id,
        state: OrderState::Pending,
        currency: order.total.currency,
        total_minor: order.total.minor,
        payment_method: order.payment_method,
        lines: order.lines,
        cancel_reason: None,
        saga_id: ids.saga,
        cancel_saga_id: None,
        payment_id: ids.payment,
        reservation_id: ids.reservation,
        version: 1,
        created_at: now,
        updated_at: now,
    };
    orders.into_iter().map(inserted).collect()
}

fn column<'a, R, T>(rows: &'a [R], value: impl Fn(&'a R) -> T) -> Vec<T> {
    rows.iter().map(value).collect()
}

/// Orders in the state `from` become CANCELLED if they have a reason, and otherwise CONFIRMED. Returns them in the
/// same order. The caller has locked their sagas, and publishes the events.
pub(crate) async fn finish(
    conn: &mut PgConnection,
    from: OrderState,
    endings: &[(OrderId, Option<&CancelReason>)],
) -> Result<Vec<Order>, StoreError> {
    if endings.is_empty() {
        return Ok(Vec::new());
    }
    let state = |reason: Option<_>| reason.map_or(OrderState::Confirmed, |_| OrderState::Cancelled);
    // The LIMIT, and the state as a column, are only for the planner. It then expects one row instead of ten, and
    // looks up each order by its id also in a plan that was made while the table was small.
    let rows = sqlx::query(returning!(
        "UPDATE orders SET state = after, cancel_reason = reason, version = version + 1, updated_at = now()
           FROM (SELECT *, $4::text AS before
                   FROM unnest($1::uuid[], $2::text[], $3::jsonb[]) AS ending (wanted, after, reason)
                  ORDER BY wanted LIMIT cardinality($1)) AS ending
          WHERE id = wanted AND state = before"
    ))
    .bind(column(endings, |(id, _)| id.uuid()))
    .bind(column(endings, |(_, reason)| state(*reason).as_str()))
    .bind(column(endings, |(_, reason)| reason.map(Json)))
    .bind(from.as_str())
    .fetch_all(&mut *conn)
    .await?;
    let mut changed = HashMap::with_capacity(rows.len());
    for row in rows {
        changed.insert(row.try_get::<Uuid, _>("id")?, row);
    }
    let mut orders = Vec::with_capacity(endings.len());
    for &(id, reason) in endings {
        let row = changed.remove(&id.uuid());
        orders.push(changed_order(conn, id, row, state(reason)).await?);
    }
    Ok(orders)
}

/// PENDING becomes CONFIRMED. Returns the orders in the order of `ids`. The caller publishes the events.
pub async fn confirm(conn: &mut PgConnection, ids: &[OrderId]) -> Result<Vec<Order>, StoreError> {
    finish(conn, OrderState::Pending, &column(ids, |id| (*id, None))).await
}

/// CONFIRMED becomes CANCELLING; `saga_id` cancels it.
pub async fn begin_cancel(
    conn: &mut PgConnection,
    id: OrderId,
    saga_id: SagaId,
) -> Result<Order, StoreError> {
    let changed = sqlx::query(returning!(
        "UPDATE orders SET state = 'CANCELLING', cancel_saga_id = $2, version = version + 1,
                           updated_at = now()
          WHERE id = $1 AND state = 'CONFIRMED'"
    ))
    .bind(id.uuid())
    .bind(saga_id.uuid())
    .fetch_optional(&mut *conn)
    .await?;
    changed_order(conn, id, changed, OrderState::Cancelling).await
}

/// Records that an operator has started the order's latest cancel saga.
pub(crate) async fn mark_operator_cancel(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<(), StoreError> {
    let mark =
        sqlx::query("UPDATE orders SET operator_cancel_saga_id = cancel_saga_id WHERE id = $1");
    mark.bind(id.uuid()).execute(conn).await?;
    Ok(())
}

/// The shop's number of the order; empty if it has none.
pub(crate) async fn reference(conn: &mut PgConnection, id: OrderId) -> Result<String, StoreError> {
    let found = details(conn, &[id]).await?.remove(&id);
    Ok(found.unwrap_or_default().reference)
}

/// By who has started its latest cancel saga.
pub(crate) async fn cancel_reason(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<CancelReason, StoreError> {
    let marked = sqlx::query(
        "SELECT FROM orders WHERE id = $1 AND operator_cancel_saga_id = cancel_saga_id",
    );
    let marked = marked.bind(id.uuid()).fetch_optional(conn).await?;
    Ok(marked.map_or_else(CancelReason::by_customer, |_| CancelReason::by_operator()))
}

/// CANCELLING becomes CONFIRMED again. The version is raised with the event that has the reason.
pub async fn revert_cancel(conn: &mut PgConnection, id: OrderId) -> Result<(), StoreError> {
    let changed = sqlx::query(returning!(
        "UPDATE orders SET state = 'CONFIRMED', updated_at = now()
          WHERE id = $1 AND state = 'CANCELLING'"
    ))
    .bind(id.uuid())
    .fetch_optional(&mut *conn)
    .await?;
    changed_order(conn, id, changed, OrderState::Confirmed).await?;
    Ok(())
}

/// Raises the version for an event that changes nothing else.
pub async fn raise_version(conn: &mut PgConnection, id: OrderId) -> Result<Order, StoreError> {
    let changed = sqlx::query(returning!(
        "UPDATE orders SET version = version + 1, updated_at = now() WHERE id = $1"
    ))
    .bind(id.uuid())
    .fetch_one(conn)
    .await?;
    order(&changed).map_err(|source| corrupt(id, source))
}

/// Returns the order, unless it has this event or a later one already, or does not exist.
pub async fn set_refund_failure(
    conn: &mut PgConnection,
    failure: &RefundFailure,
) -> Result<Option<Order>, StoreError> {
    let changed = sqlx::query(returning!(
        "UPDATE orders SET refund_failure = $4, payment_version = $3, version = version + 1,
                           updated_at = now()
          WHERE id = $1 AND payment_id = $2 AND payment_version < $3"
    ))
    .bind(failure.order_id.uuid())
    .bind(failure.payment_id.uuid())
    .bind(failure.payment_version)
    .bind(&failure.reason)
    .fetch_optional(conn)
    .await?;
    let changed = changed.as_ref().map(order).transpose();
    changed.map_err(|source| corrupt(failure.order_id, source))
}

/// PENDING or CANCELLING becomes CANCELLED.
pub async fn cancel(
    conn: &mut PgConnection,
    id: OrderId,
    from: OrderState,
    reason: &CancelReason,
) -> Result<Order, StoreError> {
    let cancelled = finish(conn, from, &[(id, Some(reason))]).await?.pop();
    Ok(cancelled.ok_or(sqlx::Error::RowNotFound)?)
}

/// The changed order, or `WrongState` with the state that prevented the change.
async fn changed_order(
    conn: &mut PgConnection,
    id: OrderId,
    changed: Option<PgRow>,
    wanted: OrderState,
) -> Result<Order, StoreError> {
    if let Some(row) = changed {
        return order(&row).map_err(|source| corrupt(id, source));
    }
    let found = load(conn, id).await?;
    Err(StoreError::WrongState {
        id,
        state: found.map(|tracked| tracked.order.state),
        wanted,
    })
}

//! Table `orders`: the insert, and each change of an order's state. `read` has the queries.
//!
//! Each change names the state that it expects. If another transaction came first, no row changes, and the result is
//! [`Error::WrongState`].

mod read;
mod row;

use std::collections::HashMap;

use sqlx::{PgConnection, Row, postgres::PgRow, types::Json};
use tercet_statements::Statement;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    domain::{CancelReason, Order, OrderId, OrderState, PaymentId, SagaId},
    error::Error,
};
use row::{DetailsColumn, columns, order};

pub(crate) use read::{Filter, Waiting, find_saga, list, list_waiting, load, load_many, lock};

/// The state of a payment's failed refunds, from one of its events.
#[derive(Clone, Debug)]
pub(crate) struct RefundFailure {
    pub order_id: OrderId,
    pub payment_id: PaymentId,
    pub payment_version: i64,
    /// `None`: the customer has the money.
    pub reason: Option<String>,
}

/// A change that returns the whole order.
macro_rules! returning {
    ($change:literal) => {
        concat!($change, " RETURNING ", columns!())
    };
}

/// Adds the insert of new orders to `statement`, and gives them their times. `now` is the database's.
pub(crate) fn insert_in(statement: &mut Statement, orders: &mut [Order], now: OffsetDateTime) {
    const INSERT: &str = "placed AS (
        INSERT INTO orders (id, customer_id, currency, total_minor, payment_method, lines, details,
                            saga_id, payment_id, reservation_id, created_at, updated_at)
        SELECT *, $11, $11
          FROM unnest($1::uuid[], $2::text[], $3::text[], $4::bigint[], $5::text[], $6::jsonb[], $7::jsonb[],
                      $8::uuid[], $9::uuid[], $10::uuid[])
        RETURNING id, details->>'reference' AS reference
    ), referenced AS (
        INSERT INTO order_references SELECT id, reference FROM placed WHERE reference IS NOT NULL
    )";
    for order in &mut *orders {
        order.created_at = now;
        order.updated_at = now;
    }
    statement
        .with(INSERT)
        .bind(column(orders, |order| order.id.uuid()))
        .bind(column(orders, |order| order.customer_id.as_str()))
        .bind(column(orders, |order| order.currency.code()))
        .bind(column(orders, |order| order.total_minor))
        .bind(column(orders, |order| order.payment_method.as_str()))
        .bind(column(orders, |order| Json(&order.lines)))
        .bind(column(orders, |order| Json(DetailsColumn::from(order))))
        .bind(column(orders, |order| order.saga_id.uuid()))
        .bind(column(orders, |order| order.payment_id.uuid()))
        .bind(column(orders, |order| order.reservation_id.uuid()))
        .bind(now);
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
) -> Result<Vec<Order>, Error> {
    if endings.is_empty() {
        return Ok(Vec::new());
    }
    let state = |reason: Option<_>| reason.map_or(OrderState::Confirmed, |_| OrderState::Cancelled);
    // The LIMIT, and the state as a column, are only for the planner. It then expects one row instead of ten, and
    // looks up each order by its id also in a plan that was made while the table was small.
    let rows = sqlx::query(returning!(
        "UPDATE orders o SET state = after, cancel_reason = reason, version = version + 1, updated_at = now()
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

/// CONFIRMED becomes CANCELLING; `saga_id` cancels it.
pub(crate) async fn begin_cancel(
    conn: &mut PgConnection,
    id: OrderId,
    saga_id: SagaId,
) -> Result<Order, Error> {
    let changed = sqlx::query(returning!(
        "UPDATE orders o SET state = 'CANCELLING', cancel_saga_id = $2, version = version + 1,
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
pub(crate) async fn flag_operator_cancel(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<(), Error> {
    let flag =
        sqlx::query("UPDATE orders SET operator_cancel_saga_id = cancel_saga_id WHERE id = $1");
    flag.bind(id.uuid()).execute(conn).await?;
    Ok(())
}

/// By who has started its latest cancel saga.
pub(crate) async fn cancel_reason(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<CancelReason, Error> {
    let flagged = sqlx::query(
        "SELECT FROM orders WHERE id = $1 AND operator_cancel_saga_id = cancel_saga_id",
    );
    let flagged = flagged.bind(id.uuid()).fetch_optional(conn).await?;
    Ok(flagged.map_or_else(CancelReason::by_customer, |_| CancelReason::by_operator()))
}

/// CANCELLING becomes CONFIRMED again. The version is raised with the event that has the reason.
pub(crate) async fn revert_cancel(conn: &mut PgConnection, id: OrderId) -> Result<(), Error> {
    let changed = sqlx::query(returning!(
        "UPDATE orders o SET state = 'CONFIRMED', updated_at = now()
          WHERE id = $1 AND state = 'CANCELLING'"
    ))
    .bind(id.uuid())
    .fetch_optional(&mut *conn)
    .await?;
    changed_order(conn, id, changed, OrderState::Confirmed).await?;
    Ok(())
}

/// Raises the version for an event that changes nothing else.
pub(crate) async fn raise_version(conn: &mut PgConnection, id: OrderId) -> Result<Order, Error> {
    let changed = sqlx::query(returning!(
        "UPDATE orders o SET version = version + 1, updated_at = now() WHERE id = $1"
    ))
    .bind(id.uuid())
    .fetch_one(conn)
    .await?;
    order(&changed)
}

/// Returns the order, unless it has this event or a later one already, or does not exist.
pub(crate) async fn set_refund_failure(
    conn: &mut PgConnection,
    failure: &RefundFailure,
) -> Result<Option<Order>, Error> {
    let changed = sqlx::query(returning!(
        "UPDATE orders o SET refund_failure = $4, payment_version = $3, version = version + 1,
                           updated_at = now()
          WHERE id = $1 AND payment_id = $2 AND payment_version < $3"
    ))
    .bind(failure.order_id.uuid())
    .bind(failure.payment_id.uuid())
    .bind(failure.payment_version)
    .bind(&failure.reason)
    .fetch_optional(conn)
    .await?;
    changed.as_ref().map(order).transpose()
}

/// Saves what a locked order knows of its payment and its replacements. The version is raised with an event, if any.
pub(crate) async fn save_balance(conn: &mut PgConnection, order: &Order) -> Result<(), Error> {
    let save = sqlx::query("UPDATE orders SET after_sale = $2, updated_at = now() WHERE id = $1");
    let save = save.bind(order.id.uuid()).bind(Json(&order.after_sale));
    save.execute(conn).await?;
    Ok(())
}

/// PENDING or CANCELLING becomes CANCELLED.
pub(crate) async fn cancel(
    conn: &mut PgConnection,
    id: OrderId,
    from: OrderState,
    reason: &CancelReason,
) -> Result<Order, Error> {
    let cancelled = finish(conn, from, &[(id, Some(reason))]).await?.pop();
    Ok(cancelled.ok_or(sqlx::Error::RowNotFound)?)
}

/// The changed order, or `WrongState` with the state that prevented the change.
async fn changed_order(
    conn: &mut PgConnection,
    id: OrderId,
    changed: Option<PgRow>,
    wanted: OrderState,
) -> Result<Order, Error> {
    if let Some(row) = changed {
        return order(&row);
    }
    let found = load(conn, id).await?;
    Err(Error::WrongState {
        id,
        state: found.map(|order| order.state),
        wanted,
    })
}

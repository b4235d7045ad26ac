//! Reads orders, each with the progress of its latest saga.

use std::collections::HashMap;

use sqlx::{
    PgConnection, PgPool, Postgres, Row,
    postgres::{PgArguments, PgRow},
    query::Query,
    types::Json,
};
use tercet_order_model::{saga::place_with_hold::CHALLENGE_OPEN, shipping::LOOK_BACK_DAYS};
use tercet_saga::Direction;
use tercet_service_kit::page_token::TimePosition;
use uuid::Uuid;

use crate::layers::{
    domain::{
        CancelReason, Currency, CustomerId, Details, Order, OrderId, OrderState, PaymentMethod,
        PricedLine, SagaId, Sale,
    },
    store::{BoxError, StoreError},
};

/// An order with the progress of its latest saga.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrackedOrder {
    pub order: Order,
    pub progress: Option<Progress>,
    pub revision: Revision,
    /// Why a refund failed, while the customer waits for its money.
    pub refund_failure: Option<String>,
}

/// The current step of a saga.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    pub step: String,
    pub direction: Direction,
    /// `UPPER_SNAKE`, set while the saga is stuck.
    pub stuck_reason: Option<String>,
    /// `UPPER_SNAKE`, set once the saga compensates.
    pub failure_reason: Option<String>,
}

/// Increases with every change that a client can see.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Revision {
    order_version: i64,
    /// 0 if there is no saga.
    saga_version: i64,
    /// Here, because [`Progress`] is released and cannot have it.
    pub(crate) waits_for_customer: bool,
}

/// The start of every query that reads orders.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT o.id, o.customer_id, o.state, o.currency, o.total_minor, o.payment_method,
                    o.lines, o.cancel_reason, o.saga_id, o.cancel_saga_id, o.payment_id,
                    o.reservation_id, o.version, o.created_at, o.updated_at, s.step, s.direction,
                    s.stuck_reason, s.failure->>'reason' AS failure_reason, s.version AS saga_version,
                    o.refund_failure, o.details, o.after_sale, s.waiting_reason
               FROM orders o LEFT JOIN sagas s ON s.id = coalesce(o.cancel_saga_id, o.saga_id) ",
            $rest
        )
    };
}

/// The current order.
pub async fn load(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<Option<TrackedOrder>, StoreError> {
    Ok(load_with_details(conn, id).await?.map(|(order, _)| order))
}

pub(crate) async fn load_with_details(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<Option<(TrackedOrder, Details)>, StoreError> {
    let row = sqlx::query(select!("WHERE o.id = $1"))
        .bind(id.uuid())
        .fetch_optional(conn)
        .await?;
    row.map(|it| Ok((tracked(&it)?, details_of(&it)?)))
        .transpose()
}

/// Of those `ids` that exist.
pub(crate) async fn details(
    conn: &mut PgConnection,
    ids: &[OrderId],
) -> Result<HashMap<OrderId, Details>, StoreError> {
    let ids: Vec<Uuid> = ids.iter().map(|id| id.uuid()).collect();
    let rows = sqlx::query("SELECT id, details, after_sale FROM orders WHERE id = ANY($1)");
    let rows = rows.bind(ids).fetch_all(conn).await?;
    let entry = |row: &PgRow| Ok((row.try_get::<Uuid, _>("id")?.into(), details_of(row)?));
    rows.iter().map(entry).collect()
}

fn details_of(row: &PgRow) -> sqlx::Result<Details> {
    let details: Option<Json<Details>> = row.try_get("details")?;
    let after_sale: Option<Json<_>> = row.try_get("after_sale")?;
    Ok(Details {
        after_sale: after_sale.unwrap_or_default().0,
        ..details.unwrap_or_default().0
    })
}

/// The current order, with its row locked. To avoid deadlocks, lock its saga first.
pub async fn lock(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<Option<TrackedOrder>, StoreError> {
    let row = sqlx::query(select!("WHERE o.id = $1 FOR UPDATE OF o"))
        .bind(id.uuid())
        .fetch_optional(conn)
        .await?;
    row.as_ref().map(tracked).transpose()
}

/// [`lock`], with what has happened after the sale.
pub(crate) async fn lock_sale(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<Option<Sale>, StoreError> {
    let row = sqlx::query("SELECT id, customer_id, state, currency, total_minor, payment_method, lines, cancel_reason, saga_id,
                cancel_saga_id, payment_id, reservation_id, version, created_at, updated_at, details, after_sale
           FROM orders WHERE id = $1 FOR UPDATE");
    let Some(row) = row.bind(id.uuid()).fetch_optional(conn).await? else {
        return Ok(None);
    };
    let order = order(&row).map_err(|source| corrupt(id, source))?;
    Ok(Some(Sale {
        order,
        details: details_of(&row)?,
    }))
}

/// The confirmed orders with open units, oldest first.
pub(crate) async fn list_waiting(
    conn: &mut PgConnection,
    (is_claimed, includes_old): (bool, bool),
    after: Option<TimePosition>,
    limit: i64,
) -> Result<Vec<TrackedOrder>, StoreError> {
    let query = sqlx::query(select!(
        "WHERE (o.created_at, o.id) > (coalesce($1, CASE WHEN $5 THEN '-infinity'::timestamptz END,
                                                (SELECT open_from FROM shipping), now() - make_interval(days => $6)), $2)
           AND o.state = 'CONFIRMED' AND o.has_open_units AND coalesce(o.after_sale->'is_claimed' = 'true', false) = $4
         ORDER BY o.created_at, o.id LIMIT $3"
    ));
    let query = query
        .bind(after.map(|it| it.at))
        .bind(after.map_or(Uuid::nil(), |it| it.id))
        .bind(limit)
        .bind(is_claimed)
        .bind(includes_old)
        .bind(LOOK_BACK_DAYS);
    query.fetch_all(conn).await?.iter().map(tracked).collect()
}

/// The current state of those `ids` that exist, in one query for all watchers.
pub async fn load_many(pool: &PgPool, ids: &[OrderId]) -> Result<Vec<TrackedOrder>, StoreError> {
    let ids: Vec<Uuid> = ids.iter().map(|id| id.uuid()).collect();
    let rows = sqlx::query(select!("WHERE o.id = ANY($1)"))
        .bind(ids)
        .fetch_all(pool)
        .await?;
    rows.iter().map(tracked).collect()
}

/// At most `limit` orders after `after`, newest first. Two statements, because each uses its own index.
pub async fn list(
    conn: &mut PgConnection,
    customer_id: Option<&CustomerId>,
    after: Option<TimePosition>,
    limit: i64,
) -> Result<Vec<TrackedOrder>, StoreError> {
    let before = after.map(|position| position.at);
    let id = after.map_or(Uuid::max(), |position| position.id);
    let query = match customer_id {
        None => sqlx::query(select!(
            "WHERE (o.created_at, o.id) < (coalesce($1, 'infinity'::timestamptz), $2)
             ORDER BY o.created_at DESC, o.id DESC LIMIT $3"
        )),
        Some(_) => sqlx::query(select!(
            "WHERE (o.created_at, o.id) < (coalesce($1, 'infinity'::timestamptz), $2)
               AND o.customer_id = $4
             ORDER BY o.created_at DESC, o.id DESC LIMIT $3"
        )),
    };
    let query = query.bind(before).bind(id).bind(limit);
    let query = match customer_id {
        None => query,
        Some(customer_id) => query.bind(customer_id.as_str()),
    };
    let rows = query.fetch_all(conn).await?;
    rows.iter().map(tracked).collect()
}

/// [`list`] for one reference.
pub(crate) async fn list_by_reference(
    conn: &mut PgConnection,
    reference: &str,
    customer_id: Option<&CustomerId>,
    after: Option<TimePosition>,
    limit: i64,
) -> Result<Vec<TrackedOrder>, StoreError> {
    let query = sqlx::query(select!(
        "WHERE o.id = ANY (ARRAY(SELECT order_id FROM order_references WHERE reference = $4))
           AND (o.created_at, o.id) < (coalesce($1, 'infinity'::timestamptz), $2)
           AND ($5::text IS NULL OR o.customer_id = $5)
         ORDER BY o.created_at DESC, o.id DESC LIMIT $3"
    ));
    filtered(conn, query, (reference, customer_id), after, limit).await
}

/// [`list`] for one state. No index has the state, because each order would have to update it. An unfinished order
/// is found through its live saga instead.
pub(crate) async fn list_in_state(
    conn: &mut PgConnection,
    state: OrderState,
    customer_id: Option<&CustomerId>,
    after: Option<TimePosition>,
    limit: i64,
) -> Result<Vec<TrackedOrder>, StoreError> {
    let query = sqlx::query(match state {
        OrderState::Confirmed | OrderState::Cancelled => select!(
            "WHERE (o.created_at, o.id) < (coalesce($1, 'infinity'::timestamptz), $2)
               AND o.state = $4 AND ($5::text IS NULL OR o.customer_id = $5)
             ORDER BY o.created_at DESC, o.id DESC LIMIT $3"
        ),
        OrderState::Pending | OrderState::Cancelling => select!(
            "WHERE (o.created_at, o.id) < (coalesce($1, 'infinity'::timestamptz), $2)
               AND o.state = $4 AND ($5::text IS NULL OR o.customer_id = $5)
               AND o.id = ANY (ARRAY(SELECT subject_id FROM sagas WHERE status IN ('RUNNING', 'COMPENSATING')))
             ORDER BY o.created_at DESC, o.id DESC LIMIT $3"
        ),
    });
    filtered(conn, query, (state.as_str(), customer_id), after, limit).await
}

async fn filtered(
    conn: &mut PgConnection,
    query: Query<'_, Postgres, PgArguments>,
    (value, customer_id): (&str, Option<&CustomerId>),
    after: Option<TimePosition>,
    limit: i64,
) -> Result<Vec<TrackedOrder>, StoreError> {
    let query = query
        .bind(after.map(|position| position.at))
        .bind(after.map_or(Uuid::max(), |position| position.id))
        .bind(limit)
        .bind(value)
        .bind(customer_id.map(CustomerId::as_str));
    // Planned for its values, so that a customer's index is used.
    let rows = tercet_statements::fetch_unprepared(conn, query).await?;
    rows.iter().map(tracked).collect()
}

/// The saga that places the order, and the order's state. Locks nothing.
pub async fn find_saga(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<Option<(SagaId, OrderState)>, StoreError> {
    let found: Option<(Uuid, String)> =
        sqlx::query_as("SELECT saga_id, state FROM orders WHERE id = $1")
            .bind(id.uuid())
            .fetch_optional(conn)
            .await?;
    let Some((saga_id, state)) = found else {
        return Ok(None);
    };
    let state = OrderState::parse(&state).map_err(|error| corrupt(id, error.into()))?;
    Ok(Some((saga_id.into(), state)))
}

pub(super) fn corrupt(id: OrderId, source: BoxError) -> StoreError {
    StoreError::Corrupt {
        table: "order",
        id: id.to_string(),
        source,
    }
}

fn tracked(row: &PgRow) -> Result<TrackedOrder, StoreError> {
    let id: OrderId = row.try_get::<Uuid, _>("id")?.into();
    let corrupt = |source| corrupt(id, source);
    let order = order(row).map_err(corrupt)?;
    let progress = progress(row).map_err(corrupt)?;
    let waiting_reason: Option<&str> = row.try_get("waiting_reason")?;
    let is_stuck = progress
        .as_ref()
        .is_some_and(|it| it.stuck_reason.is_some());
    let revision = Revision {
        waits_for_customer: waiting_reason == Some(CHALLENGE_OPEN) && !is_stuck,
        order_version: order.version,
        saga_version: row
            .try_get::<Option<i64>, _>("saga_version")?
            .unwrap_or_default(),
    };
    Ok(TrackedOrder {
        order,
        progress,
        revision,
        refund_failure: row.try_get("refund_failure")?,
    })
}

pub(super) fn order(row: &PgRow) -> Result<Order, BoxError> {
    let text = |column| row.try_get::<&str, _>(column);
    let Json(lines) = row.try_get::<Json<Vec<PricedLine>>, _>("lines")?;
    let cancel_reason = row.try_get::<Option<Json<CancelReason>>, _>("cancel_reason")?;
    Ok(Order {
        id: row.try_get::<Uuid, _>("id")?.into(),
        customer_id: CustomerId::parse(text("customer_id")?)?,
        state: OrderState::parse(text("state")?)?,
        currency: Currency::parse(text("currency")?)?,
        total_minor: row.try_get("total_minor")?,
        payment_method: PaymentMethod::parse(text("payment_method")?)?,
        lines,
        cancel_reason: cancel_reason.map(|Json(reason)| reason),
        saga_id: row.try_get::<Uuid, _>("saga_id")?.into(),
        cancel_saga_id: row
            .try_get::<Option<Uuid>, _>("cancel_saga_id")?
            .map(Into::into),
        payment_id: row.try_get::<Uuid, _>("payment_id")?.into(),
        reservation_id: row.try_get::<Uuid, _>("reservation_id")?.into(),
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
        stuck_reason: row.try_get("stuck_reason")?,
        failure_reason: row.try_get("failure_reason")?,
    }))
}

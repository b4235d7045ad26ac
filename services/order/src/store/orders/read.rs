//! Reads orders, each with the progress of its latest saga. One query does that, with several conditions.

use sqlx::{PgConnection, PgPool};
use tercet_order_model::shipping::LOOK_BACK_DAYS;
use tercet_service_kit::page_token::TimePosition;
use tercet_statements::fetch_unprepared;
use time::OffsetDateTime;
use uuid::Uuid;

use super::row::{columns, corrupt, order_with_progress};
use crate::{
    domain::{CustomerId, Order, OrderId, OrderState, SagaId, customers_reference},
    error::Error,
};

macro_rules! select {
    ($($rest:expr),+) => {
        concat!(
            "SELECT ",
            columns!(),
            ", s.step, s.direction, s.waiting_reason, s.stuck_reason, s.failure->>'reason' AS failure_reason,
               s.version AS saga_version,
               CASE WHEN s.waiting_reason IS NOT NULL
                    THEN s.step_since + make_interval(secs => (s.data->>'challenge_seconds')::int) END AS challenge_until
               FROM orders o LEFT JOIN sagas s ON s.id = coalesce(o.cancel_saga_id, o.saga_id) ",
            $($rest),+
        )
    };
}

/// A page of at most `$3` orders before the position `($1, $2)`.
macro_rules! newest_first {
    ($($condition:literal),+) => {
        select!(
            "WHERE (o.created_at, o.id) < (coalesce($1, 'infinity'::timestamptz), $2) ",
            $($condition),+,
            " ORDER BY o.created_at DESC, o.id DESC LIMIT $3"
        )
    };
}

/// The same with the customer `$4`, the state `$5` and the period from `$6` to `$7`, each of which may be null.
macro_rules! filtered {
    ($condition:literal) => {
        newest_first!(
            "AND ($4::text IS NULL OR o.customer_id = $4) AND ($5::text IS NULL OR o.state = $5)
             AND ($6::timestamptz IS NULL OR o.created_at >= $6) AND ($7::timestamptz IS NULL OR o.created_at < $7) ",
            $condition
        )
    };
}

/// The orders that the text `$8` names. `$9` is that text as a customer's reference, and `$10` is [`name_in_title`].
/// Each part repeats the expression and the condition of its index. A customer may have any number of orders, so only
/// one page of them is read.
const SEARCH: &str = filtered!(
    r#"AND o.id = ANY (ARRAY(
         WITH candidates AS NOT MATERIALIZED (
             SELECT id, customer_id, created_at FROM orders
              WHERE (created_at, id) < (coalesce($1, 'infinity'::timestamptz), $2)
                AND ($4 IS NULL OR customer_id = $4) AND ($5 IS NULL OR state = $5)
                AND ($6 IS NULL OR created_at >= $6) AND ($7 IS NULL OR created_at < $7))
         (SELECT id FROM candidates WHERE customer_id = lower($8) ORDER BY created_at DESC, id DESC LIMIT $3)
         UNION ALL (SELECT id FROM candidates
                     WHERE lower(customer_id) = lower($8) AND customer_id <> lower(customer_id)
                     ORDER BY created_at DESC, id DESC LIMIT $3)
         UNION ALL SELECT id FROM orders WHERE after_sale IS NOT NULL
               AND array_remove(string_to_array(regexp_replace(
                       lower(jsonb_path_query_array(after_sale, '$.shipments[*].tracking_number')::text),
                       '\\.|[^[:alnum:]"]', '', 'g'), '"'), '')
                   @> ARRAY[regexp_replace(lower($8), '[^[:alnum:]]', '', 'g')]
         UNION ALL SELECT order_id FROM order_references WHERE lower(reference) IN (lower($8), lower($9), lower($10))
         UNION ALL SELECT id FROM orders WHERE right(id::text, 8) = lower($10) AND details->>'reference' IS NULL))"#
);

/// Which orders a list has, beside those of one customer or of all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    /// An order has one of them. Empty allows all.
    pub(crate) references: Vec<String>,
    /// The same for ids. Of `references`, `ids` and `query`, at most one is set.
    pub(crate) ids: Vec<Uuid>,
    /// As in `SearchOrdersRequest`.
    pub(crate) query: Option<String>,
    pub(crate) state: Option<OrderState>,
    /// When it was placed. The end is not included.
    pub(crate) start: Option<OffsetDateTime>,
    pub(crate) end: Option<OffsetDateTime>,
}

/// Which of the orders that wait for the warehouse.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Waiting {
    pub(crate) is_claimed: bool,
    /// Also those from before the shop's first claim.
    pub(crate) includes_old: bool,
}

pub(crate) async fn load(conn: &mut PgConnection, id: OrderId) -> Result<Option<Order>, Error> {
    let query = sqlx::query(select!("WHERE o.id = $1")).bind(id.uuid());
    let row = query.fetch_optional(conn).await?;
    row.as_ref().map(order_with_progress).transpose()
}

/// The order, with its row locked. To avoid deadlocks, lock its saga first.
pub(crate) async fn lock(conn: &mut PgConnection, id: OrderId) -> Result<Order, Error> {
    let query = sqlx::query(select!("WHERE o.id = $1 FOR UPDATE OF o")).bind(id.uuid());
    let row = query.fetch_optional(conn).await?;
    order_with_progress(&row.ok_or(Error::OrderNotFound(id))?)
}

/// Those of `ids` that exist, in one query for all watchers.
pub(crate) async fn load_many(pool: &PgPool, ids: &[OrderId]) -> Result<Vec<Order>, Error> {
    let ids: Vec<Uuid> = ids.iter().map(|id| id.uuid()).collect();
    let query = sqlx::query(select!("WHERE o.id = ANY($1)")).bind(ids);
    let rows = query.fetch_all(pool).await?;
    rows.iter().map(order_with_progress).collect()
}

/// At most `limit` orders after `after`, newest first. Each filter has its own statement, because each uses another
/// index.
pub(crate) async fn list(
    conn: &mut PgConnection,
    filter: &Filter,
    customer_id: Option<&CustomerId>,
    after: Option<TimePosition>,
    limit: i64,
) -> Result<Vec<Order>, Error> {
    const ALL: &str = newest_first!("");
    const OF_CUSTOMER: &str = newest_first!("AND o.customer_id = $4");
    const FILTERED: &str = filtered!("");
    const BY_ID: &str = filtered!("AND o.id = ANY ($8)");
    const BY_REFERENCE: &str = filtered!(
        "AND o.id = ANY (ARRAY(SELECT order_id FROM order_references WHERE reference = ANY ($8)))"
    );
    // No index has the state, because each order would have to update it. An unfinished order is found through its
    // live saga instead.
    const UNFINISHED: &str = filtered!(
        "AND o.id = ANY (ARRAY(SELECT subject_id FROM sagas WHERE status IN ('RUNNING', 'COMPENSATING')))"
    );
    let page = |sql: &'static str| {
        sqlx::query(sql)
            .bind(after.map(|position| position.at))
            .bind(after.map_or(Uuid::max(), |position| position.id))
            .bind(limit)
    };
    let customer_id = customer_id.map(CustomerId::as_str);
    let filtered = |sql| {
        page(sql)
            .bind(customer_id)
            .bind(filter.state.map(OrderState::as_str))
            .bind(filter.start)
            .bind(filter.end)
    };
    let is_unfiltered = *filter == Filter::default();
    // With a filter it is planned for its values, so that a customer's index is used.
    let rows = if is_unfiltered && customer_id.is_none() {
        page(ALL).fetch_all(conn).await?
    } else if is_unfiltered {
        page(OF_CUSTOMER).bind(customer_id).fetch_all(conn).await?
    } else if !filter.references.is_empty() {
        fetch_unprepared(conn, filtered(BY_REFERENCE).bind(&filter.references)).await?
    } else if !filter.ids.is_empty() {
        fetch_unprepared(conn, filtered(BY_ID).bind(&filter.ids)).await?
    } else if let Some(text) = filter.query.as_deref() {
        let search = filtered(SEARCH).bind(text).bind(customers_reference(text));
        fetch_unprepared(conn, search.bind(name_in_title(text))).await?
    } else if filter.state.is_some_and(|state| !state.is_finished()) {
        fetch_unprepared(conn, filtered(UNFINISHED)).await?
    } else {
        fetch_unprepared(conn, filtered(FILTERED)).await?
    };
    rows.iter().map(order_with_progress).collect()
}

/// People copy an order's whole title from the console: `Order A-1001` or `Order …82cf3622`.
fn name_in_title(text: &str) -> &str {
    let name = match text.split_once(' ') {
        Some((word, name)) if word.eq_ignore_ascii_case("order") => name,
        _ => text,
    };
    name.trim_start_matches(['…', '.', ' '])
}

/// The confirmed orders with open units, oldest first. Of a paused one, it is not known which units are open.
pub(crate) async fn list_waiting(
    conn: &mut PgConnection,
    waiting: Waiting,
    after: Option<TimePosition>,
    limit: i64,
) -> Result<Vec<Order>, Error> {
    const WAITING: &str = select!(
        "WHERE (o.created_at, o.id) > (coalesce($1, CASE WHEN $5 THEN '-infinity'::timestamptz END,
                                                (SELECT open_from FROM shipping), now() - make_interval(days => $6)), $2)
           AND o.state = 'CONFIRMED' AND o.has_open_units AND coalesce(o.after_sale->'is_claimed' = 'true', false) = $4
           AND o.id NOT IN (SELECT order_id FROM paused_orders)
         ORDER BY o.created_at, o.id LIMIT $3"
    );
    let query = sqlx::query(WAITING)
        .bind(after.map(|position| position.at))
        .bind(after.map_or(Uuid::nil(), |position| position.id))
        .bind(limit)
        .bind(waiting.is_claimed)
        .bind(waiting.includes_old)
        .bind(LOOK_BACK_DAYS);
    let rows = query.fetch_all(conn).await?;
    rows.iter().map(order_with_progress).collect()
}

/// The saga that places the order, and the order's state. Locks nothing.
pub(crate) async fn find_saga(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<Option<(SagaId, OrderState)>, Error> {
    let query = sqlx::query_as("SELECT saga_id, state FROM orders WHERE id = $1").bind(id.uuid());
    let found: Option<(Uuid, String)> = query.fetch_optional(conn).await?;
    let Some((saga_id, state)) = found else {
        return Ok(None);
    };
    let state = OrderState::parse(&state).map_err(|error| corrupt(id, error.into()))?;
    Ok(Some((saga_id.into(), state)))
}

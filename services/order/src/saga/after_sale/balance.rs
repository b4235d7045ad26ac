//! An order's payment, its returns and its replacements all change how much of its money is withdrawn.

use sqlx::PgConnection;
use tercet_outbox::{Appended, enqueue};
use uuid::Uuid;

use crate::{
    domain::{Order, OrderId, OrderState},
    error::Error,
    outbox::events,
    store::orders,
};

/// If `order` is a replacement, tells its original what it has become. A replacement is locked before its original.
pub(crate) async fn tell_original(
    conn: &mut PgConnection,
    order: &Order,
    topic: &str,
) -> Result<Option<Appended>, Error> {
    let Some(id) = order.replaces_order_id else {
        return Ok(None);
    };
    let Some(mut original) = lock(conn, id).await? else {
        return Ok(None);
    };
    let sale = &mut original.after_sale;
    let before = sale.unaccounted_minor();
    sale.replacements
        .insert(order.id.uuid(), order.as_replacement());
    orders::save_balance(conn, &original).await?;
    publish(conn, &original, before, Uuid::now_v7(), topic).await
}

/// `None` for an order that is archived or corrupt, which must not stop the work of others.
pub(in crate::saga) async fn lock(
    conn: &mut PgConnection,
    id: OrderId,
) -> Result<Option<Order>, Error> {
    match orders::lock(conn, id).await {
        Err(Error::OrderNotFound(_) | Error::Corrupt { .. }) => Ok(None),
        found => found.map(Some),
    }
}

/// Publishes the withdrawn amount of a saved order, if it was another `before`.
pub(crate) async fn publish(
    conn: &mut PgConnection,
    order: &Order,
    before: i64,
    cause: Uuid,
    topic: &str,
) -> Result<Option<Appended>, Error> {
    if order.state == OrderState::Cancelled || order.after_sale.unaccounted_minor() == before {
        return Ok(None);
    }
    let order = orders::raise_version(conn, order.id).await?;
    Ok(Some(
        enqueue(conn, events::payment_withdrawn(&order, cause, topic)?).await?,
    ))
}

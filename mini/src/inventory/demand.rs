//! Counts the orders for each product, also while it is sold out.

use anyhow::Result;
use sqlx::{PgPool, query};

use crate::{events::OrderEvent, inbox, outbox::Event};

/// Counts an `OrderPlaced`, and passes over all other events.
pub async fn handle(db: &PgPool, event: Event) -> Result<()> {
    let Some(order) = OrderEvent::Placed.read(&event)? else { return Ok(()) };

    inbox::once(db, "demand", event.id, async |tx| {
        let sql = "INSERT INTO demand (product, orders) VALUES ($1, 1)
                   ON CONFLICT (product) DO UPDATE SET orders = demand.orders + 1";
        query(sql).bind(order.product).execute(&mut **tx).await?;
        Ok(())
    })
    .await
}

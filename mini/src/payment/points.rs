//! Gives a customer ten loyalty points for each confirmed order.

use anyhow::Result;
use sqlx::{PgPool, query};

use crate::{events::OrderEvent, inbox, outbox::Event};

/// Gives the points for an `OrderConfirmed`, and passes over all other events.
pub async fn handle(db: &PgPool, event: Event) -> Result<()> {
    let Some(order) = OrderEvent::Confirmed.read(&event)? else { return Ok(()) };

    inbox::once(db, "points", event.id, async |tx| {
        let sql = "INSERT INTO points (customer, total) VALUES ($1, 10)
                   ON CONFLICT (customer) DO UPDATE SET total = points.total + 10";
        query(sql).bind(order.customer).execute(&mut **tx).await?;
        Ok(())
    })
    .await
}

//! Counts the orders for each product, also while it is sold out.

use anyhow::Result;
use serde::Deserialize;
use sqlx::{PgPool, query};

use crate::{inbox, outbox::Event};

pub const SCHEMA: &str = "
CREATE TABLE demand (product text PRIMARY KEY, orders bigint NOT NULL)";

#[derive(Deserialize)]
struct OrderPlaced {
    product: String,
}

/// Counts an `OrderPlaced`, and passes over all other events.
pub async fn handle(db: &PgPool, event: Event) -> Result<()> {
    if event.name != "OrderPlaced" {
        return Ok(());
    }
    let OrderPlaced { product } = serde_json::from_value(event.payload)?;

    inbox::once(db, "demand", event.id, async |tx| {
        let sql = "INSERT INTO demand (product, orders) VALUES ($1, 1)
                   ON CONFLICT (product) DO UPDATE SET orders = demand.orders + 1";
        query(sql).bind(product).execute(&mut **tx).await?;
        Ok(())
    })
    .await
}

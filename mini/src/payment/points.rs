//! Gives a customer ten loyalty points for each confirmed order.

use anyhow::Result;
use serde::Deserialize;
use sqlx::{PgPool, query};

use crate::{inbox, outbox::Event};

pub const SCHEMA: &str = "
CREATE TABLE points (customer text PRIMARY KEY, total bigint NOT NULL)";

/// Only the field that is needed here, so that the others are free to change.
#[derive(Deserialize)]
struct OrderConfirmed {
    customer: String,
}

/// Gives the points for an `OrderConfirmed`, and passes over all other events.
pub async fn handle(db: &PgPool, event: Event) -> Result<()> {
    if event.name != "OrderConfirmed" {
        return Ok(());
    }
    let OrderConfirmed { customer } = serde_json::from_value(event.payload)?;

    inbox::once(db, "points", event.id, async |tx| {
        let sql = "INSERT INTO points (customer, total) VALUES ($1, 10)
                   ON CONFLICT (customer) DO UPDATE SET total = points.total + 10";
        query(sql).bind(customer).execute(&mut **tx).await?;
        Ok(())
    })
    .await
}

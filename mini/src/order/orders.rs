//! The orders, with an event for each change.

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sqlx::{PgTransaction, query, query_as};
use uuid::Uuid;

use super::plan::End;
use crate::events::{OrderDetails, OrderEvent};
use crate::outbox;

const TEXT_BYTES_MAX: usize = 255;

/// Running sagas have stored this, so a field that is added later needs a default.
/// What a new order must have belongs in `check`.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Order {
    pub customer: String,
    pub product: String,
    pub quantity: i64,
    pub card: String,
    /// The total. In a request, it is the one that the caller expects, or 0.
    pub cents: i64,
}

impl Order {
    /// Rejects a new order that has a missing or invalid field.
    pub fn check(&self) -> Result<()> {
        check_text("customer", &self.customer)?;
        check_text("product", &self.product)?;
        check_text("card", &self.card)?;
        ensure!(self.quantity > 0, "quantity must be positive");
        ensure!(self.cents >= 0, "cents must not be negative");
        Ok(())
    }
}

/// Rejects a text that a consumer could not store, and would have to skip.
pub(super) fn check_text(field: &str, text: &str) -> Result<()> {
    ensure!(!text.is_empty(), "{field} is required");
    ensure!(text.len() <= TEXT_BYTES_MAX, "{field} exceeds {TEXT_BYTES_MAX} bytes");
    ensure!(!text.contains('\0'), "{field} must not contain NUL");
    Ok(())
}

/// Saves a new order, with the event `OrderPlaced`.
pub async fn insert(
    tx: &mut PgTransaction<'_>,
    id: Uuid,
    order: &Order,
) -> Result<()> {
    // Every reader of the topic gets these details, so the card is not among them.
    let details = json!(OrderDetails {
        customer: order.customer.clone(),
        product: order.product.clone(),
        quantity: order.quantity,
        cents: order.cents,
    });

    let sql = "INSERT INTO orders (id, details) VALUES ($1, $2)";
    query(sql).bind(id).bind(&details).execute(&mut **tx).await?;
    let event = OrderEvent::Placed.name();
    outbox::append(tx, &id.to_string(), 1, event, &details).await
}

/// Confirms or cancels an order, with the event that says so.
pub async fn finish(tx: &mut PgTransaction<'_>, id: Uuid, end: End) -> Result<()> {
    let (status, event) = match end {
        End::Confirmed => ("Confirmed", OrderEvent::Confirmed.name()),
        End::Cancelled => ("Cancelled", OrderEvent::Cancelled.name()),
    };

    // The row's lock makes writers take turns, so versions commit in order.
    let sql = "UPDATE orders SET status = $2, version = version + 1
                WHERE id = $1 RETURNING version, details";
    let (version, details): (i64, Value) =
        query_as(sql).bind(id).bind(status).fetch_one(&mut **tx).await?;
    outbox::append(tx, &id.to_string(), version, event, &details).await
}

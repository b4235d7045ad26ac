//! What an order costs. The shop decides that, and never the caller.

use anyhow::{Result, ensure};
use sqlx::{PgTransaction, query_scalar};
use tonic::Status;

use super::orders::Order;

/// Returns the order's total. If the order must be rejected, the error is a `Status`.
pub async fn total(tx: &mut PgTransaction<'_>, order: &Order) -> Result<i64> {
    let Order { product, quantity, cents: expected, .. } = order;
    let read = query_scalar("SELECT cents FROM prices WHERE product = $1");
    let price: Option<i64> = read.bind(product).fetch_optional(&mut **tx).await?;

    let unknown = || Status::not_found(format!("UNKNOWN_PRODUCT: {product}"));
    let too_many = || Status::invalid_argument("quantity is too large");
    let total = price.ok_or_else(unknown)?.checked_mul(*quantity);
    let total = total.ok_or_else(too_many)?;

    // The customer has agreed to the total on their screen, and to no other.
    let changed = format!("PRICE_CHANGED: the total is {total} cents");
    ensure!([0, total].contains(expected), Status::failed_precondition(changed));
    Ok(total)
}

//! An invoice cannot be taken back and is never refused, so it follows the pivot.

use anyhow::Result;
use sqlx::{PgTransaction, query};
use uuid::Uuid;

use crate::step::Outcome;

/// Issues the next invoice. The guard lets that happen once for each payment.
pub async fn issue(tx: &mut PgTransaction<'_>, payment: Uuid) -> Result<Outcome> {
    let sql = "INSERT INTO invoices (payment) VALUES ($1)";
    query(sql).bind(payment).execute(&mut **tx).await?;
    Ok(Outcome::Succeeded)
}

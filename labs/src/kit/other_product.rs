//! A product that nobody orders. With only one product, an UPDATE without its WHERE would look correct.

use anyhow::Result;

use super::Db;

/// For the table of `mini::inventory::stock`.
pub(crate) const INSERT: &str = "INSERT INTO stock VALUES ('spoon', 50)";

pub(crate) async fn is_unchanged(db: &Db) -> Result<bool> {
    let spoons = db.number("SELECT available FROM stock WHERE product = 'spoon'");
    Ok(spoons.await? == 50)
}

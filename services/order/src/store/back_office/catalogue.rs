//! Table `products` as operators see it: with retired products, and writable.

use std::collections::HashMap;

use sqlx::{PgConnection, Row, postgres::PgRow};

use crate::{
    domain::{Sku, back_office::catalogue::Entry},
    error::Error,
    store::products::{bind_columns, page, product, rows_of},
};

/// The products among `skus` that exist.
pub(crate) async fn find_entries(
    conn: &mut PgConnection,
    skus: Vec<&Sku>,
) -> Result<HashMap<Sku, Entry>, Error> {
    let rows = rows_of(conn, skus).await?;
    let entries = rows.iter().map(entry).map(|entry| {
        let entry = entry?;
        Ok((entry.product.sku.clone(), entry))
    });
    entries.collect()
}

/// At most `limit` products after `after`, also retired ones, by SKU.
pub(crate) async fn list_entries(
    conn: &mut PgConnection,
    after: Option<&Sku>,
    limit: i64,
) -> Result<Vec<Entry>, Error> {
    page(conn, after, limit, true)
        .await?
        .iter()
        .map(entry)
        .collect()
}

/// Waits for other edits, until the transaction ends. Row locks would not cover products that do not exist yet.
pub(crate) async fn lock_catalogue(conn: &mut PgConnection) -> Result<(), Error> {
    sqlx::query("SELECT pg_advisory_xact_lock(hashtext('tercet.catalogue'))")
        .execute(conn)
        .await?;
    Ok(())
}

/// Inserts or overwrites these products.
pub(crate) async fn save(conn: &mut PgConnection, entries: Vec<&Entry>) -> Result<(), Error> {
    let states: Vec<bool> = entries.iter().map(|entry| entry.is_retired).collect();
    let insert = sqlx::query(
        "INSERT INTO products (sku, name, currency, unit_price_minor, is_retired)
         SELECT * FROM unnest($1::text[], $2::text[], $3::text[], $4::bigint[], $5::boolean[])
         ON CONFLICT (sku) DO UPDATE
            SET (name, currency, unit_price_minor, is_retired)
              = (excluded.name, excluded.currency, excluded.unit_price_minor, excluded.is_retired)",
    );
    let insert = bind_columns(insert, entries.iter().map(|entry| &entry.product));
    insert.bind(states).execute(conn).await?;
    Ok(())
}

fn entry(row: &PgRow) -> Result<Entry, Error> {
    Ok(Entry {
        product: product(row)?,
        is_retired: row.try_get("is_retired")?,
    })
}

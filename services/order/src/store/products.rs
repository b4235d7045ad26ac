//! Table `products`.

use std::collections::{BTreeSet, HashMap};

use sqlx::{
    PgConnection, Postgres, Row,
    postgres::{PgArguments, PgRow},
    query::Query,
};

use crate::{
    domain::{Currency, Money, Product, Sku},
    error::Error,
};

/// The products among `skus` that can be ordered.
pub(crate) async fn find(
    conn: &mut PgConnection,
    skus: &BTreeSet<Sku>,
) -> Result<HashMap<Sku, Product>, Error> {
    let mut for_sale = HashMap::new();
    for row in rows_of(conn, skus.iter().collect()).await? {
        if !row.try_get::<bool, _>("is_retired")? {
            let product = product(&row)?;
            for_sale.insert(product.sku.clone(), product);
        }
    }
    Ok(for_sale)
}

/// The rows of those `skus` that exist, also retired ones. Without any SKU, no statement runs.
pub(crate) async fn rows_of(conn: &mut PgConnection, skus: Vec<&Sku>) -> sqlx::Result<Vec<PgRow>> {
    if skus.is_empty() {
        return Ok(Vec::new());
    }
    let skus: Vec<&str> = skus.into_iter().map(Sku::as_str).collect();
    // One index lookup for each: a plan that was made while there were few products stays good when there are
    // many.
    sqlx::query(
        "SELECT product.* FROM unnest($1::text[]) AS wanted,
                LATERAL (SELECT sku, name, currency, unit_price_minor, is_retired FROM products
                          WHERE sku = wanted OFFSET 0) AS product",
    )
    .bind(skus)
    .fetch_all(conn)
    .await
}

/// At most `limit` products after `after` that can be ordered, by SKU.
pub(crate) async fn list(
    conn: &mut PgConnection,
    after: Option<&Sku>,
    limit: i64,
) -> Result<Vec<Product>, Error> {
    page(conn, after, limit, false)
        .await?
        .iter()
        .map(product)
        .collect()
}

pub(crate) async fn page(
    conn: &mut PgConnection,
    after: Option<&Sku>,
    limit: i64,
    with_retired: bool,
) -> sqlx::Result<Vec<PgRow>> {
    sqlx::query(
        "SELECT sku, name, currency, unit_price_minor, is_retired FROM products
          WHERE sku > coalesce($1, '') AND ($3 OR NOT is_retired) ORDER BY sku LIMIT $2",
    )
    .bind(after.map(Sku::as_str))
    .bind(limit)
    .bind(with_retired)
    .fetch_all(conn)
    .await
}

/// Inserts missing products. Existing ones keep their price.
pub(crate) async fn insert_missing(
    conn: &mut PgConnection,
    products: &[Product],
) -> Result<u64, Error> {
    let insert = sqlx::query(
        "INSERT INTO products (sku, name, currency, unit_price_minor)
         SELECT * FROM unnest($1::text[], $2::text[], $3::text[], $4::bigint[])
         ON CONFLICT DO NOTHING",
    );
    let added = bind_columns(insert, products.iter()).execute(conn).await?;
    Ok(added.rows_affected())
}

/// Binds SKUs, names, currencies and prices, each as an array.
pub(crate) fn bind_columns<'q, 'p>(
    query: Query<'q, Postgres, PgArguments>,
    products: impl Iterator<Item = &'p Product>,
) -> Query<'q, Postgres, PgArguments> {
    let columns = products.map(|product| {
        let Money { minor, currency } = product.unit_price;
        (
            product.sku.as_str(),
            product.name.as_str(),
            currency.code(),
            minor,
        )
    });
    let (skus, names, currencies, prices): (Vec<_>, Vec<_>, Vec<_>, Vec<_>) = columns.collect();
    query.bind(skus).bind(names).bind(currencies).bind(prices)
}

pub(crate) fn product(row: &PgRow) -> Result<Product, Error> {
    let sku: String = row.try_get("sku")?;
    let currency: String = row.try_get("currency")?;
    let corrupt = |source| Error::Corrupt {
        table: "product",
        id: sku.clone(),
        source,
    };
    Ok(Product {
        unit_price: Money {
            minor: row.try_get("unit_price_minor")?,
            currency: Currency::parse(&currency).map_err(|error| corrupt(error.into()))?,
        },
        name: row.try_get("name")?,
        sku: Sku::parse(&sku).map_err(|error| corrupt(error.into()))?,
    })
}

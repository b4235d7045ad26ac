//! The units that a stocktake finds, and that the stock on hand does not have.

use futures::TryStreamExt as _;
use sqlx::{PgConnection, types::Json};
use tercet_order_model::{
    saga::steps::{CAPTURE_PAYMENT, COMMIT_STOCK, SELL_STOCK},
    shipping::LOOK_BACK_DAYS,
};

use crate::domain::{AfterSale, Line, Units};

/// Equal baskets are one row. A placing saga counts from the step that sells its stock.
const BASKETS: &str = "
    WITH live AS MATERIALIZED (
        SELECT subject_id AS id FROM sagas
         WHERE status IN ('RUNNING', 'COMPENSATING') AND (kind NOT LIKE 'place-%' OR step = ANY ($3))),
    since AS (SELECT coalesce((SELECT open_from FROM shipping), now() - make_interval(days => $2)) AS open_from),
    held AS (
        SELECT id, lines, after_sale, true AS is_open FROM orders
         WHERE created_at >= (SELECT open_from FROM since) AND state = 'CONFIRMED' AND has_open_units
           AND id NOT IN (SELECT id FROM live)
         UNION ALL
        SELECT id, lines, after_sale, state <> 'CONFIRMED' OR created_at >= (SELECT open_from FROM since) FROM orders
         WHERE id = ANY (ARRAY(SELECT id FROM live)))
    SELECT lines, after_sale, is_open, count(*) FROM held
     WHERE cardinality($1::text[]) = 0 OR jsonb_path_query_array(lines, '$[*].sku') ?| $1
     GROUP BY 1, 2, 3";

type Basket = (Json<Vec<Line>>, Option<Json<AfterSale>>, bool, i64);

/// Of these SKUs, or of all.
pub(crate) async fn units(conn: &mut PgConnection, skus: &[String]) -> sqlx::Result<Units> {
    let baskets = sqlx::query_as::<_, Basket>(BASKETS)
        .bind(skus)
        .bind(LOOK_BACK_DAYS);
    let mut baskets = baskets
        .bind([COMMIT_STOCK, SELL_STOCK, CAPTURE_PAYMENT])
        .fetch(conn);
    let mut all = Units::new();
    while let Some((Json(lines), sale, is_open, orders)) = baskets.try_next().await? {
        let Json(sale) = sale.unwrap_or_default();
        let ordered = lines
            .iter()
            .map(|line| (line.sku.to_string(), line.quantity));
        let open = sale.open(&ordered.filter(|_| is_open).collect());
        let returning = sale
            .returns
            .iter()
            .filter(|taken| taken.is_pending() && !taken.is_unsellable);
        for (sku, quantity) in open.iter().chain(returning.flat_map(|taken| &taken.lines)) {
            if skus.is_empty() || skus.contains(sku) {
                *all.entry(sku.clone()).or_default() += quantity * orders;
            }
        }
    }
    Ok(all)
}

//! An import, as `tercet product import` sends it.

use tercet_client::call;
use tercet_contracts::{
    catalogue::v1::{ImportProductsRequest, Product},
    inventory::v1::{CountStockRequest, StockCount},
};
use tercet_testbed::eventually;
use uuid::Uuid;

use crate::fixture::{FINISHES_WITHIN, System};

/// Each call is repeated until it is answered. Returns what was recorded, which must be there once.
pub(super) async fn import(system: &System) -> Vec<String> {
    let sku = Uuid::now_v7().to_string();
    let (actor, reason) = ("e2e".to_owned(), "a crash".to_owned());
    let count = CountStockRequest {
        counts: vec![StockCount {
            sku: sku.clone(),
            on_hand: 5,
        }],
        actor: actor.clone(),
        reason: reason.clone(),
        validate_only: false,
    };
    let import = ImportProductsRequest {
        products: vec![Product {
            sku: sku.clone(),
            name: "Cup".to_owned(),
            currency: "EUR".to_owned(),
            unit_price_minor: 500,
            retired: None,
        }],
        actor,
        reason,
        validate_only: false,
    };
    eventually("the product is imported", FINISHES_WITHIN, async || {
        let (inventory, order) = (&system.api.inventory_service, system.api.order_service());
        call!(inventory, stock_batch.count_stock, count.clone())
            .await
            .ok()?;
        call!(order, catalogue.import_products, import.clone())
            .await
            .ok()
    })
    .await;
    let mut lines = Vec::new();
    for pool in [&system.pools.inventory, &system.pools.order] {
        let details =
            sqlx::query_scalar::<_, String>("SELECT detail FROM audit_entries WHERE target = $1");
        lines.extend(details.bind(&sku).fetch_all(pool).await.unwrap());
    }
    assert_eq!(lines, ["on hand: 0 → 5", "created: Cup, 5.00 EUR"]);
    lines
}

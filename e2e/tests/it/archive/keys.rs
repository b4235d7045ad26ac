//! An idempotency key lives as long as its order.

use super::scene::{SKU, archive, grow_old};
use crate::{
    fixture::{self, Basket, Fixture},
    recover::scene::books,
};

#[test]
fn key_is_recognised_until_its_order_is_archived() {
    fixture::run(async {
        let fixture = Fixture::start("old-key", |options| options).await;
        let pool = &fixture.pools.order;
        fixture.api.offer(SKU, 5).await;
        let basket = Basket::new("pm_card_visa", &[(SKU, 1)]);
        let (order, _) = fixture.api.place_under("cart-7", &basket).await.unwrap();
        fixture.api.ended(&order.order_id).await;
        let cancel = fixture.api.cancel_under("cart-7", &order.order_id);
        cancel.await.unwrap();
        grow_old(&fixture).await;
        let age = "UPDATE idempotency_keys
            SET created_at = created_at - interval '500 days', expires_at = expires_at - interval '500 days'";
        let aged = sqlx::query(age).execute(pool).await.unwrap();
        assert_eq!(aged.rows_affected(), 2);

        let (repeat, is_replayed) = fixture.api.place_under("cart-7", &basket).await.unwrap();
        assert_eq!((&repeat.order_id, is_replayed), (&order.order_id, true));
        assert_eq!(books(&fixture).await.payments.len(), 1);

        // A key's response has the customer's id and card.
        assert_eq!(archive(&fixture, "--yes").await.unwrap()["orders"], 1);
        let keys = sqlx::query("SELECT FROM idempotency_keys").fetch_all(pool);
        assert!(keys.await.unwrap().is_empty());
        fixture.close().await;
    });
}

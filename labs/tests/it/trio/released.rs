//! The databases that the `mini/` of 0.1.12 has left, with an order that waits for its charge.

use mini::proto::PlaceOrderRequest;

use super::system::{Trio, order_of};
use crate::shop::VISA;

const DUMPS: [(&str, &str); 3] = [
    ("order", include_str!("released/order.sql")),
    ("payment", include_str!("released/payment.sql")),
    ("inventory", include_str!("released/inventory.sql")),
];
const INDEXES: &str = "(SELECT tablename, split_part(indexdef, 'USING', 2) FROM pg_indexes
                         WHERE schemaname = 'public' GROUP BY 1, 2 HAVING count(*) > 1) AS doubled";

#[tokio::test]
async fn order_of_the_last_release_finishes_at_its_own_total() {
    let trio = Trio::without_programs(&[]).await;
    for (program, dump) in DUMPS {
        trio.sql(program, dump).await;
    }
    // As if the upgrade followed immediately.
    trio.sql("order", "UPDATE sagas SET since = now()").await;
    let extend = "UPDATE reservations SET expires_at = now() + interval '15 min'";
    trio.sql("inventory", extend).await;
    trio.start_programs().await;

    let repeat = PlaceOrderRequest {
        key: "1".to_owned(),
        cents: 1234,
        ..order_of("mug", VISA)
    };
    assert!(DUMPS[0].1.contains(&trio.place(repeat).await));
    assert_eq!(trio.judge().await, [1, 0, 0]);
    assert_eq!(trio.books().await["charges"][0]["amount"], 1234);

    trio.place(order_of("teapot", VISA)).await;
    assert_eq!(trio.judge().await, [2, 0, 0]);
    for (program, _) in DUMPS {
        assert_eq!(trio.count(program, INDEXES).await, 0, "{program}");
    }
}

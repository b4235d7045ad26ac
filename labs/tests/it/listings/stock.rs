//! Reservations and the sweeper.

use crate::process::request;
use crate::shop::Order;
use crate::world::World;

#[tokio::test]
async fn last_item_goes_to_one_buyer() {
    let w = World::new().await;
    let [all, one] = [500, 1].map(|it| Order::of(it, "teapot").command("reserve"));
    let first = w.pause_at(&all, "guard.worked").await;
    assert_eq!(first.race(&one).await, [true, false]);
    assert_eq!(w.available("teapot").await, 0);
}

#[tokio::test]
async fn sweeper_gives_back_only_expired_unsold_stock() {
    let w = World::new().await;
    let stock = async || [w.available("mug").await, w.available("teapot").await];
    let (expired, sold) = (Order::of(2, "mug"), Order::of(3, "mug"));
    for order in [&expired, &sold, &Order::of(5, "teapot")] {
        assert_eq!(w.execute(order, "reserve").await, true);
    }
    w.sweep(&expired).await;
    assert_eq!(w.call(&request("sweep")).await, false);
    assert_eq!(stock().await, [997, 495]);
    assert_eq!(w.execute(&expired, "ship").await, false);
    assert_eq!(w.execute(&expired, "release").await, true);

    w.expire(&sold).await;
    let sweeper = w.pause_at(&request("sweep"), "sweep.found").await;
    assert_eq!(w.execute(&sold, "ship").await, true);
    assert_eq!(sweeper.resume().await, true);
    assert_eq!(stock().await, [997, 495]);
}

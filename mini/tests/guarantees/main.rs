//! The four guarantees that teach most. Each test runs the real programs, and
//! counts the money by the card processor's records.

mod servers;
mod shop;

use anyhow::Result;
use futures::future::try_join_all;
use mini::proto::{OrderId, OrderStatus, PlaceOrderRequest};
use shop::Shop;
use sqlx::query;

const CENTS: i64 = 2500;

fn order(key: &str, product: &str, card: &str) -> PlaceOrderRequest {
    PlaceOrderRequest {
        key: key.to_owned(),
        customer: "ada".to_owned(),
        product: product.to_owned(),
        quantity: 1,
        card: card.to_owned(),
        cents: CENTS,
        wait_seconds: 60,
    }
}

#[tokio::test]
async fn repeated_request_places_one_order_and_charges_once() -> Result<()> {
    let shop = Shop::start("repeat").await?;

    let attempts = (0..10).map(|_| shop.place(order("1", "mug", "pm_card_visa")));
    let answers = try_join_all(attempts).await?;

    assert_eq!(answers[0].status(), OrderStatus::Confirmed);
    assert!(answers.iter().all(|answer| *answer == answers[0]), "{answers:?}");
    assert_eq!(shop.charged_cents().await?, CENTS);
    assert_eq!(shop.available("mug").await?, 999);
    Ok(())
}

#[tokio::test]
async fn last_unit_goes_to_one_of_ten_buyers() -> Result<()> {
    let shop = Shop::start("last_unit").await?;
    query("UPDATE stock SET available = 1").execute(shop.pool("inventory")).await?;

    let buy = |key: u8| shop.place(order(&key.to_string(), "mug", "pm_card_visa"));
    let purchases = try_join_all((0..10).map(buy));

    // Their reservations queue at the row's lock, so they race when it is freed.
    let mut lock = shop.pool("inventory").begin().await?;
    query("SELECT FROM stock FOR UPDATE").execute(&mut *lock).await?;
    let start_race = async {
        let two_wait = "SELECT count(*) >= 2 FROM pg_stat_activity
                         WHERE datname = current_database()
                           AND wait_event_type = 'Lock'";
        shop.until("inventory", two_wait).await?;
        Ok(lock.commit().await?)
    };
    let (answers, ()) = tokio::try_join!(purchases, start_race)?;

    let (sold, refused): (Vec<_>, Vec<_>) =
        answers.iter().partition(|order| order.status() == OrderStatus::Confirmed);
    assert_eq!(sold.len(), 1);
    assert!(refused.iter().all(|order| order.reason == "SOLD_OUT"), "{refused:?}");
    assert_eq!(shop.charged_cents().await?, CENTS);
    assert_eq!(shop.available("mug").await?, 0);
    Ok(())
}

#[tokio::test]
async fn refund_that_is_sent_twice_is_paid_once() -> Result<()> {
    let shop = Shop::start("refund").await?;

    // The ticket's reservation expires during the charge, so the saga refunds it.
    let placed = shop.place(order("1", "ticket", "pm_card_slow")).await?;
    assert_eq!(placed.status(), OrderStatus::Cancelled);
    assert_eq!(placed.reason, "RESERVATION_EXPIRED");

    shop.payment()?.refund(OrderId { id: placed.id.clone() }).await?;
    shop.until("payment", "SELECT count(*) = 0 FROM jobs").await?;

    // The payment's id, which is also the order's, is the idempotency key.
    assert_eq!(shop.refunds().await?, [(placed.id, CENTS)]);
    assert_eq!(shop.charged_cents().await?, CENTS);
    assert_eq!(shop.available("ticket").await?, 100);
    Ok(())
}

#[tokio::test]
async fn crash_between_commit_and_publication_loses_no_event() -> Result<()> {
    let mut shop = Shop::start("crash").await?;
    shop.restart("order", "relay.taken").await?;

    // The order is committed, and the program dies before it sends `OrderPlaced`.
    let request = order("1", "mug", "pm_card_visa");
    assert!(shop.place(request.clone()).await.is_err());
    shop.until("order", "SELECT count(*) = 1 FROM outbox").await?;
    shop.until("inventory", "SELECT count(*) = 0 FROM demand").await?;

    // The relay takes the event again when its lease is over, after 15 seconds.
    shop.restart("order", "").await?;
    shop.until("inventory", "SELECT count(*) = 1 FROM demand").await?;

    assert_eq!(shop.place(request).await?.status(), OrderStatus::Confirmed);
    assert_eq!(shop.charged_cents().await?, CENTS);
    Ok(())
}

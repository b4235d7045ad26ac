//! Parcels and returns, and the run's own count of the stock.

use tercet_contracts::order::v1::{Order, shipment::State};

use super::customers::{Ending, Kind, PLENTY, PRODUCTS};
use crate::fixture::{PRICE_MINOR, System, after_sale::units_back};

pub(super) async fn ship_and_return(system: &System, order: Order) -> Order {
    for state in [State::Delivered, State::InTransit, State::Undeliverable] {
        system.report(&order, state).await.unwrap();
    }
    let mut broken = units_back(&order, 1);
    broken.unsellable = true;
    let (first, second, ()) = tokio::join!(
        system.take_back("a", broken),
        system.take_back("b", units_back(&order, 1)),
        system.refund_part(&order, 50)
    );
    assert_eq!(
        [first, second].map(|it| it.unwrap().refunded_minor),
        [PRICE_MINOR; 2]
    );
    // The operator's refund may already show as withdrawn.
    let stage = system.sale(&order).await.stage;
    assert!(
        stage.starts_with("confirmed; delivered; partly returned"),
        "{stage}"
    );
    order
}

pub(super) async fn drop_and_race(system: &System, order: Order) -> Order {
    system.take_back("a", units_back(&order, 1)).await.unwrap();
    let claim = async {
        system.sale(&order).await;
        system.claim(&order).await
    };
    let (claimed, cancelled) = tokio::join!(claim, system.cancel_sale(&order));
    assert_ne!(claimed.is_ok(), cancelled.is_ok());
    system.api.ended(&order.order_id).await
}

pub(super) async fn assert_stock(system: &System, endings: &[(Kind, Ending)]) {
    let confirmed = endings.iter().filter(|(_, ending)| ending == "CONFIRMED");
    let gone: i64 = confirmed
        .map(|(kind, _)| {
            if matches!(kind, Kind::Shipped | Kind::Dropped) {
                2
            } else {
                1
            }
        })
        .sum();
    let on_hand =
        sqlx::query_scalar("SELECT sum(on_hand)::bigint FROM stock WHERE sku LIKE 'MIXED-__'");
    let on_hand: i64 = on_hand.fetch_one(&system.pools.inventory).await.unwrap();
    assert_eq!(on_hand, PLENTY * i64::try_from(PRODUCTS).unwrap() - gone);
}

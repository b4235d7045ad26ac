//! Reads what the system, the card processor and the shop show of each history.

use std::collections::BTreeMap;

use tercet_contracts::{current::order::v1 as pb, message};
use tercet_testbed::eventually;

use super::{
    calls::{ask, each},
    oracle::Seen,
    play::Play,
};
use crate::{
    fixture::{Fixture, SOON},
    recover::scene::{books, run},
};

/// One for each play. It is empty if the order is not placed yet.
pub(super) async fn observe(fixture: &Fixture, plays: &[Play]) -> Vec<Seen> {
    let (books, listed, stock) = (
        &books(fixture).await,
        &listed(fixture).await,
        &stock(fixture).await,
    );
    each(plays.iter().map(|play| async move {
        if !play.is_placed() {
            return Seen::default();
        }
        let (order, (on_hand, reserved)) = (&play.order, stock[&play.sku]);
        Seen {
            order: play.read_order(fixture).await,
            payment: fixture.payment(order).await.unwrap_or_default(),
            account: books.of(order.payment_id.parse().unwrap()).clone(),
            on_hand,
            reserved,
            listed: listed.get(&order.order_id).copied().unwrap_or_default(),
            events: play.shop.events_of(&order.order_id),
        }
    }))
    .await
}

/// The audit's findings as JSON, without the debts that histories leave open.
pub(super) async fn audit(fixture: &Fixture) -> Vec<String> {
    let (_, report) = run(fixture, "audit --settle 0").await;
    let verdicts = report["verdicts"].as_array().unwrap().iter();
    let verdicts = verdicts.filter(|it| it["invariant"] != "FAILED_REFUNDS_ARE_RESOLVED");
    let findings = verdicts.flat_map(|it| it["findings"].as_array().unwrap());
    findings.map(ToString::to_string).collect()
}

/// By order: the open units in the lists of claimed and of unclaimed orders.
async fn listed(fixture: &Fixture) -> BTreeMap<String, i64> {
    let (to, mut listed) = (fixture.api.order_service(), BTreeMap::new());
    for claimed in [false, true] {
        let mut message = message!(pb::ListWaitingOrdersRequest {
            claimed,
            include_old: true,
            page_size: 200
        });
        loop {
            let call = async || {
                to.current_orders()
                    .list_waiting_orders(to.request(message.clone()))
                    .await
            };
            let page = ask(call).await.unwrap();
            for order in page.orders {
                listed.insert(order.order_id, order.lines[0].open_quantity);
            }
            if page.next_page_token.is_empty() {
                break;
            }
            message.page_token = page.next_page_token;
        }
    }
    listed
}

/// By SKU: the units on hand, and those that are reserved.
async fn stock(fixture: &Fixture) -> BTreeMap<String, (i64, i64)> {
    const SUMS: &str =
        "SELECT sku, sum(on_hand)::bigint, sum(reserved)::bigint FROM stock GROUP BY sku";
    let rows: Vec<(String, i64, i64)> = eventually("the stock is read", SOON, async || {
        sqlx::query_as(SUMS)
            .fetch_all(&fixture.pools.inventory)
            .await
            .ok()
    })
    .await;
    rows.into_iter().map(|it| (it.0, (it.1, it.2))).collect()
}

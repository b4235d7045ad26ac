//! Reads what the system, the card processor and the shop show of each history.

use std::collections::BTreeMap;

use tercet_contracts::order::v1::{self as pb, Order};
use tercet_testbed::eventually;

use super::{
    calls::{ask, each},
    oracle::Seen,
    play::Play,
    requests::SHARED,
    world::STOCK,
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
        let shared = |order: &Order| {
            let (on_hand, reserved) = stock
                .get(&order.reservation_id)
                .copied()
                .unwrap_or_default();
            (STOCK + on_hand, reserved)
        };
        let mut replacements = Vec::new();
        for order in play.orders().skip(1) {
            replacements.push(Seen {
                order: Play::read(fixture, order).await,
                stock: [(STOCK, 0), shared(order)],
                events: play.shop.events_of(&order.order_id),
                ..Seen::default()
            });
        }
        let order = &play.order;
        Seen {
            order: play.read_order(fixture).await,
            payment: fixture.payment(order).await.unwrap_or_default(),
            account: books.of(order.payment_id.parse().unwrap()).clone(),
            stock: [stock[&play.sku], shared(order)],
            listed: listed.get(&order.order_id).copied().unwrap_or_default(),
            events: play.shop.events_of(&order.order_id),
            replacements,
        }
    }))
    .await
}

/// The audit's findings, each as its invariant and its JSON, without the debts that histories leave open.
pub(super) async fn audit(fixture: &Fixture) -> Vec<String> {
    let (_, report) = run(fixture, "audit --settle 0").await;
    let verdicts = report["verdicts"].as_array().unwrap().iter();
    let verdicts = verdicts.filter(|it| it["invariant"] != "FAILED_REFUNDS_ARE_RESOLVED");
    let findings = verdicts.flat_map(|verdict| {
        let findings = verdict["findings"].as_array().unwrap().iter();
        findings.map(|it| format!("{} {it}", verdict["invariant"]))
    });
    findings.collect()
}

/// By order: the open units in the lists of claimed and of unclaimed orders.
async fn listed(fixture: &Fixture) -> BTreeMap<String, [i64; 2]> {
    let (to, mut listed) = (fixture.api.order_service(), BTreeMap::new());
    for claimed in [false, true] {
        let mut message = pb::ListWaitingOrdersRequest {
            claimed,
            include_old: true,
            page_size: 200,
            ..Default::default()
        };
        loop {
            let call = async || {
                to.order_service()
                    .list_waiting_orders(to.request(message.clone()))
                    .await
            };
            let page = ask(call).await.unwrap();
            for order in page.orders {
                let open =
                    [0, 1].map(|line| order.lines.get(line).map_or(0, |it| it.open_quantity));
                listed.insert(order.order_id, open);
            }
            if page.next_page_token.is_empty() {
                break;
            }
            message.page_token = page.next_page_token;
        }
    }
    listed
}

/// By SKU: the units on hand, and those that are reserved. By reservation: what it has changed of the shared SKU.
/// That is from the journal, which the audit compares with the stock.
async fn stock(fixture: &Fixture) -> BTreeMap<String, (i64, i64)> {
    const SUMS: &str =
        "SELECT sku, sum(on_hand)::bigint, sum(reserved)::bigint FROM stock GROUP BY sku
         UNION ALL SELECT reservation_id::text, sum(on_hand_delta)::bigint, sum(reserved_delta)::bigint
           FROM stock_journal WHERE sku = $1 AND reservation_id IS NOT NULL GROUP BY reservation_id";
    let rows: Vec<(String, i64, i64)> = eventually("the stock is read", SOON, async || {
        sqlx::query_as(SUMS)
            .bind(SHARED)
            .fetch_all(&fixture.pools.inventory)
            .await
            .ok()
    })
    .await;
    rows.into_iter().map(|it| (it.0, (it.1, it.2))).collect()
}

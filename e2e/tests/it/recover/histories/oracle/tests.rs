//! The rules, on an order of three units that has shipped two and got one back.

use serde_json::{Value, json};
use tercet_contracts::order::v1::{self as pb, order::State};
use tercet_inspect::records::{Charge, Dispute, GatewayRefund};

use super::{
    super::{
        history::{Basket, Decision},
        world::{Kind, Parcel, Return, STOCK, World},
    },
    Rule, Seen, judge,
};

fn event(kind: &str) -> Value {
    json!({ "type": format!("tercet.events.v1.{kind}"), "data": {} })
}

fn broken_after(change: fn(&mut World, &mut Seen)) -> Vec<Rule> {
    let mut world = World {
        basket: Basket {
            quantities: [3, 0],
            ..Basket::default()
        },
        was_named: true,
        parcels: vec![Parcel {
            units: 2,
            ..Parcel::default()
        }],
        returns: vec![Return {
            id: Some("return".to_owned()),
            ..Return::new(Kind::Sellable, 0, 1)
        }],
        ..World::default()
    };
    let taken = pb::OrderReturn {
        return_id: "return".to_owned(),
        state: pb::order_return::State::Completed.into(),
        ..Default::default()
    };
    let mut returned = event("OrderReturned");
    returned["data"]["orderReturn"] = json!({ "returnId": "return" });
    let mut seen = Seen {
        order: Some(pb::Order {
            state: State::Confirmed.into(),
            returns: vec![taken],
            ..Default::default()
        }),
        stock: [(STOCK - 2, 0), (STOCK, 0)],
        listed: [1, 0],
        events: vec![event("OrderPlaced"), event("OrderConfirmed"), returned],
        ..Seen::default()
    };
    seen.account.charges.push(Charge {
        id: "ch_1".to_owned(),
        amount: 3_000,
        currency: "eur".to_owned(),
        idempotency_key: None,
    });
    seen.account.refunds.push(GatewayRefund {
        id: "re_1".to_owned(),
        amount: 1_000,
        status: "succeeded".to_owned(),
        idempotency_key: None,
        refund_id: Some("return".to_owned()),
    });
    change(&mut world, &mut seen);
    judge(&world, &seen, false)
        .into_iter()
        .map(|it| it.0)
        .collect()
}

#[test]
fn matching_money_stock_list_and_events_break_no_rule() {
    assert!(broken_after(|_, _| {}).is_empty());
}

#[test]
fn return_without_a_refund_needs_a_debt() {
    assert_eq!(
        broken_after(|_, seen| seen.account.refunds.clear()),
        [Rule::CustomerIsShort]
    );
    let with_debt = broken_after(|_, seen| {
        seen.account.refunds.clear();
        seen.payment.owed_minor = 1_000;
        seen.order.as_mut().unwrap().owed_minor = 1_000;
    });
    assert!(with_debt.is_empty());
}

#[test]
fn lost_dispute_replaces_the_refund_of_a_return() {
    let broken = broken_after(|_, seen| {
        seen.account.refunds.clear();
        seen.order.as_mut().unwrap().withdrawn_minor = 2_000;
        seen.account.disputes.push(Dispute {
            amount: 3_000,
            status: "lost".to_owned(),
        });
    });
    assert!(broken.is_empty());
}

#[test]
fn goodwill_that_is_paid_twice_leaves_the_shop_short() {
    let broken = broken_after(|world, seen| {
        (world.goodwill_minor, world.transferred_minor) = (3_000, 250);
        seen.order.as_mut().unwrap().withdrawn_minor = 2_000;
        seen.account.refunds[0].amount = 3_000;
    });
    assert_eq!(broken, [Rule::ShopIsShort]);
}

#[test]
fn each_wrong_figure_breaks_its_own_rule() {
    assert_eq!(
        broken_after(|world, _| world.transferred_minor = 1),
        [Rule::ShopIsShort]
    );
    assert_eq!(
        broken_after(|_, seen| seen.stock[0].0 += 1),
        [Rule::StockIsInvented]
    );
    assert_eq!(
        broken_after(|_, seen| seen.stock[0].0 -= 1),
        [Rule::StockIsLost]
    );
    assert_eq!(
        broken_after(|_, seen| seen.listed[0] += 1),
        [Rule::ListIsWrong]
    );
    assert_eq!(
        broken_after(|_, seen| seen.events.clear()),
        [Rule::FactIsMissing]
    );
    assert_eq!(
        broken_after(|_, seen| seen.events.push(event("OrderPlaced"))),
        [Rule::FactHasTwoIds]
    );
}

#[test]
fn order_with_a_person_fails_only_by_a_wrong_movement() {
    let untouched = broken_after(|world, seen| {
        world.has_open_case = true;
        seen.account.refunds.clear();
    });
    assert!(untouched.is_empty());
    let restocked = broken_after(|world, seen| {
        world.decision = Some(Decision::RefundShipped);
        world.is_refund_wanted = true;
        (seen.order, seen.stock[0].0) = (None, STOCK);
        seen.account.refunds[0].amount = 3_000;
    });
    assert_eq!(restocked, [Rule::StockIsInvented]);
}

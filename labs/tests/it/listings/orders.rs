//! Whole orders, under each crash, repeat and card.

use std::collections::BTreeSet;

use tercet_gateway_sim::cards::{CARDS, Card, OnConfirm};

use crate::process::request;
use crate::rules::crash_points;
use crate::shop::{DECLINED, Order, UNDECIDED, VISA};
use crate::world::{Network, STOCK, World};

/// The card, whether the reservation expires before the charge, and the order's end.
type Story = (&'static str, bool, &'static str);

const STORIES: [Story; 4] = [
    (VISA, false, "Confirmed"),
    (DECLINED, false, "Cancelled"),
    (VISA, true, "Cancelled"),
    (UNDECIDED, false, "Cancelled"),
];

async fn play(w: &World, (card, expires, end): Story) -> Order {
    let (product, _) = STOCK[w.expected.borrow().len() % 2];
    let order = w.place(Order::of(2, product).with("card", card), end).await;
    w.steps(1).await;
    if w.state(&order).await == "reserve" {
        w.steps(1).await;
    }
    if expires {
        w.sweep(&order).await;
    }
    w.steps(if card == UNDECIDED { 1 } else { 6 }).await;
    w.make_overdue().await;
    w.finish_sagas().await;
    order
}

/// Repeats `run` with a kill at its first point, then at its second, and so on. Returns these points.
async fn crash_everywhere(w: &World, run: impl AsyncFn()) -> Vec<String> {
    let mut killed = Vec::new();
    loop {
        w.reached.take();
        w.crash_at.set(Some(killed.len()));
        run().await;
        w.crash_at.set(None);
        let Some(point) = w.reached.take().into_iter().nth(killed.len()) else {
            return killed;
        };
        let (order, _) = w.expected.borrow().last().cloned().unwrap();
        eprintln!("order {}: killed at {point}", order.id);
        killed.push(point);
    }
}

#[tokio::test]
async fn crash_at_any_marked_line_loses_nothing() {
    let w = World::new().await;
    let deliver = async || {
        // The points of the saga get their turn below.
        let crash_at = w.crash_at.take();
        play(&w, STORIES[0]).await;
        w.reached.take();
        w.crash_at.set(crash_at);
        w.publish().await;
        w.consume().await;
    };
    let mut killed = BTreeSet::from_iter(crash_everywhere(&w, deliver).await);
    for story in STORIES {
        killed.extend(crash_everywhere(&w, async || drop(play(&w, story).await)).await);
    }
    w.judge().await;
    // A driver has neither jobs nor replies. `trio` kills the programs there.
    let mut points = crash_points(&[""]);
    points.retain(|it| !it.starts_with("job.") && !it.starts_with("reply."));
    points.insert("guard.committed".to_owned());
    assert_eq!(killed, points);
}

#[tokio::test]
async fn repeated_and_late_commands_change_nothing() {
    let w = World::new().await;
    w.network.set(Network::Repeats);
    for story in STORIES {
        play(&w, story).await;
    }
    for command in w.sent.take().iter().rev() {
        w.call(command).await;
    }
    w.judge().await;
}

#[tokio::test]
async fn background_loops_finish_orders_of_two_products() {
    let w = World::new().await;
    let abandoned = Order::of(3, "mug");
    assert_eq!(w.execute(&abandoned, "reserve").await, true);
    w.expire(&abandoned).await;
    let mut loops = w.pause_at(&request("run"), "sweep.found").await;
    w.place(Order::of(2, "mug"), "Confirmed").await;
    w.place(Order::of(1, "teapot"), "Confirmed").await;
    for point in ["inbox.applied", "inbox.applied", "consumer.committed"] {
        loops = loops.until(point).await;
    }
    loops.kill().await;
    assert_eq!(w.points().await, 20);
    // The kill may have interrupted the sweeper.
    w.call(&request("sweep")).await;
    w.judge().await;
}

fn end_of(card: &Card, expires: bool) -> &'static str {
    use OnConfirm::{Decline, RequireAction, WaitForRelease};
    match (card.on_confirm, card.token) {
        (Decline { .. } | RequireAction | WaitForRelease, _)
        | (_, UNDECIDED | "pm_sim_confirm_refused" | "pm_sim_create_500_stored") => "Cancelled",
        _ if !expires => "Confirmed",
        (_, "pm_sim_refund_fails" | "pm_card_refundFail" | "pm_card_createDispute") => "Placed",
        _ => "Cancelled",
    }
}

/// Refunds fail immediately here. One that fails after its saga has ended is left to reconciliation.
#[tokio::test]
#[ignore = "slow: make test-all"]
async fn every_card_ends_with_the_right_money() {
    let w = World::new().await;
    for card in CARDS {
        play(&w, (card.token, false, end_of(card, false))).await;
        let order = play(&w, (card.token, true, end_of(card, true))).await;
        let remedy = match card.token {
            "pm_sim_refund_refused" => Some("release"),
            "pm_sim_refund_held" => Some("settle_refunds"),
            _ => None,
        };
        if let Some(remedy) = remedy {
            assert_eq!(w.state(&order).await, "refund", "{order:?}");
            w.post(&format!("/sim/{remedy}/{}", order.id), &[]).await;
            w.finish_sagas().await;
        }
        // A stuck saga would take the steps of the next orders.
        w.sql("UPDATE sagas SET due_at = 'infinity' WHERE state = 'refund'")
            .await;
    }
    w.judge().await;
}

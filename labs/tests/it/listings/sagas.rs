//! The orchestrator and the guard.

use crate::process::{ERROR, request};
use crate::shop::{DECLINED, Order, VISA};
use crate::world::{Network, World};

#[tokio::test]
async fn crashed_saga_continues_and_ends_with_its_order() {
    let w = World::new().await;
    let order = w.place(Order::paid_by(VISA), "Confirmed").await;
    // A port need not have the step after the pivot.
    let has_invoices = w.count("pg_tables WHERE tablename = 'invoices'").await == 1;
    let (steps, last) = if has_invoices {
        (3, "invoice")
    } else {
        (2, "ship")
    };
    w.steps(steps).await;
    for point in ["saga.taken", "saga.sent", "saga.finished"] {
        w.make_due().await;
        let due = w.select("due_at FROM sagas").await;
        w.crash(&request("saga"), point).await;
        assert_ne!(w.select("due_at FROM sagas").await, due, "no new timer");
        assert_eq!(w.state(&order).await, last, "after {point}");
        assert_eq!(w.select("status FROM orders").await, "Placed");
    }
    w.judge().await;
}

#[tokio::test]
async fn late_outcome_does_not_reopen_a_saga() {
    let w = World::new().await;
    let order = w.place(Order::paid_by(VISA), "Confirmed").await;
    let late = w.pause_at(&request("saga"), "saga.sent").await;
    w.finish_sagas().await;
    assert_eq!(late.resume().await, true);
    assert_eq!(w.state(&order).await, "Confirmed");
    w.judge().await;
}

#[tokio::test]
async fn refusal_undoes_the_earlier_steps_last_first() {
    let w = World::new().await;
    for (order, expected) in [
        (Order::of(501, "teapot"), "reserve"),
        (Order::paid_by(DECLINED), "reserve charge release"),
        (Order::paid_by(VISA), "reserve charge ship refund release"),
    ] {
        let order = w.place(order, "Cancelled").await;
        w.steps(1).await;
        if expected.contains("ship") {
            w.sweep(&order).await;
        }
        w.finish_sagas().await;
        let sent = w.sent.take();
        let mut sent: Vec<_> = sent
            .iter()
            .filter_map(|it| it["command"].as_str())
            .collect();
        sent.dedup();
        assert_eq!(sent.join(" "), expected);
    }
    w.judge().await;
}

#[tokio::test]
async fn lost_outcome_is_retried_or_undone() {
    let w = World::new().await;
    // After so many steps, all outcomes are lost: the state then, and when the saga is overdue.
    for (steps, state, overdue, end) in [
        (0, "reserve", "release", "Cancelled"),
        (1, "charge", "refund", "Cancelled"),
        (2, "ship", "ship", "Confirmed"),
    ] {
        let order = w.place(Order::paid_by(VISA), end).await;
        for _ in 0..steps {
            // A slow step takes nothing from the next one's budget.
            let slow = "UPDATE sagas SET since = now() - interval '1 h', due_at = now()";
            w.sql(&format!("{slow} WHERE id = '{}'", order.id)).await;
            w.steps(1).await;
        }
        w.network.set(Network::LosesOutcomes);
        w.steps(1).await;
        for expected in [state, overdue, overdue, overdue] {
            w.steps(1).await;
            assert_eq!(w.state(&order).await, expected);
            w.make_overdue().await;
        }
        w.network.set(Network::Reliable);
        w.finish_sagas().await;
    }
    w.judge().await;
}

#[tokio::test]
async fn guard_decides_once_and_undoes_once() {
    let w = World::new().await;
    let (taken, refused) = (Order::of(400, "teapot"), Order::of(200, "teapot"));
    w.crash(&taken.command("reserve"), "guard.worked").await;
    assert_eq!(w.count("guards").await, 0);
    assert_eq!(w.available("teapot").await, 500);
    for (order, command, outcome, left) in [
        (&taken, "reserve", true, 100),
        (&taken, "reserve", true, 100),
        (&refused, "reserve", false, 100),
        (&taken, "release", true, 500),
        (&taken, "release", true, 500),
        (&refused, "reserve", false, 500),
        (&refused, "release", true, 500),
    ] {
        assert_eq!(w.execute(order, command).await, outcome, "{command}");
        assert_eq!(w.available("teapot").await, left);
    }
    assert_eq!(w.execute(&taken, "reserve").await, ERROR);
    // By the points, because the reservation's state protects the stock too.
    let points = w.reached.take();
    assert_eq!(
        points.iter().filter(|it| *it == "guard.reversed").count(),
        1
    );
}

#[tokio::test]
async fn undo_before_or_during_its_command_takes_no_stock() {
    let w = World::new().await;
    let (late, slow) = (Order::of(2, "mug"), Order::of(3, "mug"));
    assert_eq!(w.execute(&late, "release").await, true);
    assert_eq!(w.execute(&late, "reserve").await, ERROR);
    let reserve = w.pause_at(&slow.command("reserve"), "guard.worked").await;
    let [_, released] = reserve.race(&slow.command("release")).await;
    assert_eq!(released, true);
    assert_eq!(w.available("mug").await, 1000);
}

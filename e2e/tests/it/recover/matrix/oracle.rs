//! The right end of each play, by the card processor's records and the clients' own. It does not use the audit.

use serde_json::Value;
use tercet_contracts::order::v1::{Order, order::State};
use tercet_inspect::records::ProcessorRecords;
use tercet_testbed::eventually;
use tokio::time::{Instant, sleep};

use super::history::{Play, Step, answered};
use crate::{
    fixture::{Fixture, PRICE_MINOR, SOON},
    recover::scene::books,
};

pub(super) async fn captured(fixture: &Fixture, order: &Order) {
    eventually("the charge is captured", SOON, async || {
        (books(fixture)
            .await
            .of(order.payment_id.parse().unwrap())
            .captured()
            > 0)
        .then_some(())
    })
    .await;
}

/// Only an open dispute may keep a case from ending.
pub(super) fn unexpected_cases(lines: &Value) -> Vec<String> {
    let Some(lines) = lines.as_array() else {
        return vec![lines.to_string()];
    };
    let left = lines
        .iter()
        .filter(|it| it["state"] != "DONE" && !it["found"].to_string().contains("disputed"));
    left.map(Value::to_string).collect()
}

/// What stays wrong. Events may still be on their way.
pub(super) async fn faults(fixture: &Fixture, plays: &[Play]) -> Vec<String> {
    let deadline = Instant::now() + SOON / 2;
    loop {
        let (books, mut faults) = (books(fixture).await, Vec::new());
        for play in plays {
            let found = of_play(fixture, &books, play).await.into_iter();
            faults.extend(
                found.map(|it| format!("{:?}, backup after {}: {it}", play.story, play.backup)),
            );
        }
        let placed = plays.iter().map(|it| 1 + it.later_orders.len()).sum();
        faults.extend(
            (books.payments.len() > placed).then(|| "a charge belongs to no order".to_owned()),
        );
        if faults.is_empty() || Instant::now() > deadline {
            return faults;
        }
        sleep(SOON / 100).await;
    }
}

/// A name, what was found, and what is right.
type Figure = (&'static str, i64, i64);

async fn of_play(fixture: &Fixture, books: &ProcessorRecords, play: &Play) -> Vec<String> {
    let (mut figures, mut sold) = (Vec::new(), 0);
    for order in [&play.order].into_iter().chain(&play.later_orders) {
        let now = answered(async || fixture.api.order(&order.order_id).await)
            .await
            .ok();
        sold += i64::from(is_confirmed(now.as_ref())) * play.quantity;
        if order.order_id == play.order.order_id && play.story.contains(&Step::Return) {
            // One unit is back on the shelf, and one is broken.
            sold += if is_confirmed(now.as_ref()) {
                -1
            } else if play.story.contains(&Step::Ship) {
                // The order is lost and refunded, and the customer has the other units.
                play.quantity - 1
            } else {
                1
            };
        }
        let of_order = of_order(fixture, books, play, order, now.as_ref()).await;
        figures.extend(of_order.into_iter().map(|it| (&order.order_id, it)));
    }
    let stock = sqlx::query_as(
        "SELECT sum(on_hand)::bigint, sum(reserved)::bigint FROM stock WHERE sku = $1",
    );
    let (on_hand, reserved) = stock
        .bind(&play.sku)
        .fetch_one(&fixture.pools.inventory)
        .await
        .unwrap();
    figures.push((&play.sku, ("on_hand", on_hand, play.quantity - sold)));
    figures.push((&play.sku, ("reserved", reserved, 0)));
    let wrong = figures
        .into_iter()
        .filter(|(_, (_, found, right))| found != right);
    wrong
        .map(|(id, (what, found, right))| format!("{what} of {id} is {found}, not {right}"))
        .collect()
}

fn is_confirmed(order: Option<&Order>) -> bool {
    order.is_some_and(|it| it.state() == State::Confirmed)
}

/// `now` is `None` if the order is lost.
async fn of_order(
    fixture: &Fixture,
    books: &ProcessorRecords,
    play: &Play,
    order: &Order,
    now: Option<&Order>,
) -> Vec<Figure> {
    let is_first = order.order_id == play.order.order_id;
    let (story, transferred) = if is_first {
        (play.story, play.transferred_minor)
    } else {
        (&[][..], 0)
    };
    let account = books.of(order.payment_id.parse().unwrap());
    let payment = fixture.payment(order).await;
    let owed = payment.as_ref().map_or(0, |it| it.owed_minor);
    let kept =
        account.captured() - account.refunded() - account.charged_back() - transferred - owed;
    let returned = 2 * i64::from(story.contains(&Step::Return));
    let given =
        i64::from(story.contains(&Step::RefundPart)) * play.part_minor + returned * PRICE_MINOR;
    let confirmed = i64::from(is_confirmed(now));
    let mut figures = vec![
        ("the open hold", account.has_open_hold().into(), 0),
        (
            "what the shop keeps",
            kept,
            confirmed * (order.total_minor - given),
        ),
        (
            "the second charge",
            (account.captured() > order.total_minor).into(),
            0,
        ),
    ];
    figures.extend((story.last() != Some(&Step::FailRefunds)).then_some(("the debt", owed, 0)));
    if let Some(now) = now {
        let is_undone = [
            Step::Cancel,
            Step::Decline,
            Step::NotCaptured,
            Step::Authenticate("failed"),
        ]
        .iter()
        .any(|it| story.contains(it));
        figures.extend(is_first.then_some(("the confirmation", confirmed, (!is_undone).into())));
        let line = fixture.sale(order).await.lines.remove(0);
        let shipped = i64::from(story.contains(&Step::Ship)) * play.quantity;
        figures.extend([
            ("shipped", line.shipped_quantity, shipped),
            ("returned", line.returned_quantity, returned),
        ]);
        let is_shown = now.stage.contains("a refund failed");
        figures.push(("the notice of a debt", is_shown.into(), (owed > 0).into()));
    }
    if let Some(it) = payment {
        figures.extend([
            ("captured", it.captured_minor, account.captured()),
            ("refunded", it.refunded_minor, account.refunded()),
            (
                "charged back",
                it.charged_back_minor,
                account.charged_back(),
            ),
            ("disputed", it.disputed_minor, account.disputed()),
            ("repaid", it.repaid_minor, transferred),
        ]);
    }
    figures
}

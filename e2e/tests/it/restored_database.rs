//! The order service's database is restored from a backup. The participants remember more than the
//! sagas. Nobody has marked the database, as after a failover that went unnoticed. Each saga continues to where it had
//! been, or is shown to an operator, and no payment is charged or refunded twice.

use serde_json::Value;
use tercet_contracts::order::v1::order::State;
use tercet_harness::stack::Part;
use tercet_inspect::records::ProcessorRecords;
use tercet_order_model::Service;
use tercet_testbed::eventually;

use crate::{
    fixture::{self, FINISHES_WITHIN, Fixture, IN_USE, SOON, print_line},
    recover::scene::as_owner,
};

const SKU: &str = "E2E-RESTORED";
const BACKUP: &str = "backup";
const WHY_UNREAD: &str = "they contain events from after the restored backup";

#[test]
fn restored_sagas_continue_or_get_stuck_without_double_charges() {
    fixture::run(async {
        let mut fixture = Fixture::start("restored", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        // All of them reach their charge.
        fixture.stack.kill9(Part::Payment).await.unwrap();
        let paid = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        let retried = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        let api = fixture.api.clone();
        let declined = api.place("pm_card_chargeDeclined", &[(SKU, 1)]).await;
        let cancelled = [
            fixture.api.place("pm_card_visa", &[(SKU, 1)]).await,
            fixture.api.place("pm_card_visa", &[(SKU, 1)]).await,
        ];
        all_wait_for_payment(&fixture).await;
        fixture.stack.kill9(Part::Order(0)).await.unwrap();
        fixture.copy_database("order", IN_USE, BACKUP).await;
        fixture.stack.restart_unready(Part::Order(0)).await.unwrap();

        // They finish: one of them under a higher epoch, two cancelled.
        eventually("the order service answers", SOON, async || {
            fixture.api.order(&paid.order_id).await.ok()
        })
        .await;
        for order in &cancelled {
            fixture.api.cancel(&order.order_id).await.unwrap();
        }
        operator(&fixture, &["retry", &retried.order_id]).await;
        fixture.stack.restart(Part::Payment).await.unwrap();
        fixture.all_ended(FINISHES_WITHIN).await;
        fixture.published().await;
        let before = money(&fixture).await;

        fixture.stack.kill9(Part::Order(0)).await.unwrap();
        fixture.copy_database("order", BACKUP, IN_USE).await;
        fixture.drop_copy("order", BACKUP).await;
        grow_old(&fixture).await;
        fixture.stack.restart(Part::Order(0)).await.unwrap();
        for (order, state) in [
            (&paid, State::Confirmed),
            (&retried, State::Confirmed),
            (&declined, State::Cancelled),
        ] {
            let ended = fixture.api.ended(&order.order_id).await;
            assert_eq!(ended.state(), state, "{ended:?}");
        }
        let shown = operator(&fixture, &["show", &retried.order_id]).await;
        let epoch = shown["epoch"].as_i64();
        assert!(
            epoch >= Some(2),
            "not below what its participants had seen: {epoch:?}"
        );

        // Their reservations were released after the backup, so an operator decides.
        let [turned_back, closed] = &cancelled;
        eventually("the cancelled orders are listed", SOON, async || {
            let stuck = operator(&fixture, &["list", "--stuck-reason", "RESTORED"]).await;
            (stuck.as_array()?.len() == 2).then_some(())
        })
        .await;
        operator(&fixture, &["compensate", &turned_back.order_id]).await;
        let close = format!("saga close {} --as undone --reason lost", closed.order_id);
        let (exit, text) = fixture.tercet(&close, &[("USER", "ann")]).await;
        assert!(exit == 0 && text.contains("may move twice"), "{text}");
        for order in &cancelled {
            let ended = fixture.api.ended(&order.order_id).await;
            assert_eq!(ended.state(), State::Cancelled);
        }

        assert_eq!(money(&fixture).await, before, "no money moved since");
        print_line(
            "restored: 3 orders continued automatically, 2 are stuck for an operator, no payment changed",
        );
        fixture.audit_without_topics(WHY_UNREAD).await;
        fixture.remove().await;
    });
}

async fn all_wait_for_payment(fixture: &Fixture) {
    eventually("all orders wait for their payment", SOON, async || {
        let waiting: i64 =
            sqlx::query_scalar("SELECT count(*) FROM sagas WHERE step = 'charge-payment'")
                .fetch_one(&fixture.pools.order)
                .await
                .ok()?;
        (waiting == 5).then_some(())
    })
    .await;
}

/// The backup is an hour old: all budgets of its sagas are exceeded. It has no mark.
async fn grow_old(fixture: &Fixture) {
    let unmark = "UPDATE installation SET location = NULL";
    as_owner(fixture, Service::Order, unmark).await;
    sqlx::query(
        "UPDATE sagas SET started_at = started_at - interval '1 hour',
                step_since = step_since - interval '1 hour',
                next_action_at = next_action_at - interval '1 hour'",
    )
    .execute(&fixture.pools.order)
    .await
    .unwrap();
}

/// Charges and refunds of each payment, from the processor's records.
async fn money(fixture: &Fixture) -> Vec<(String, usize, usize)> {
    let books = ProcessorRecords::fetch(&fixture.stack.url(Part::Gateway))
        .await
        .unwrap();
    assert_eq!(books.strays, [""; 0]);
    let payments = books.payments.iter();
    payments
        .map(|(payment, account)| {
            let (charges, refunds) = (account.charges.len(), account.succeeded_refunds().count());
            assert!(charges <= 1 && refunds <= charges, "{payment}: {account:?}");
            (payment.to_string(), charges, refunds)
        })
        .collect()
}

/// An operator's action, repeated until it succeeds: while payment is down, a saga may change
/// between reading and acting.
async fn operator(fixture: &Fixture, arguments: &[&str]) -> Value {
    let reads = ["show", "list"].contains(&arguments[0]);
    let why: &[&str] = if reads {
        &[]
    } else {
        &["--reason", "compared with payment and inventory"]
    };
    let arguments = [arguments, why].concat();
    eventually(arguments[0], SOON, async || {
        fixture.saga_command(Part::Order(0), &arguments).await.ok()
    })
    .await
}

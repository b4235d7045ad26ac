//! The last units are sold after the backup, and ordered again after the restore.

use tercet_contracts::order::v1::order::State;
use tercet_harness::stack::Part;
use tercet_order_model::Service::Inventory;
use tercet_testbed::eventually;

use super::scene::{
    SKU, STOCK, VISA, as_owner, back_up, buy, cancel, lines_of, money, recover, recovered, restore,
    run, start, stop_and_restore,
};
use crate::fixture::{self, Fixture, PRICE_MINOR, SOON};

/// As after the restore of a disk, which shows no sign of it.
async fn restore_without_a_trace(fixture: &mut Fixture) {
    fixture.published().await;
    stop_and_restore(fixture, &[Inventory]).await;
    as_owner(
        fixture,
        Inventory,
        "UPDATE installation SET location = NULL",
    )
    .await;
}

#[test]
#[ignore = "slow: make test-all"]
fn new_orders_wait_until_the_lost_stock_is_taken_again() {
    fixture::run(async {
        let mut fixture = start("sold-again").await;
        for is_dump in [true, false] {
            fixture.api.offer(SKU, STOCK).await;
            back_up(&fixture, &[Inventory]).await;
            let first = buy(&fixture, STOCK).await;
            if is_dump {
                restore(&mut fixture, &[Inventory]).await;
            } else {
                restore_without_a_trace(&mut fixture).await;
                let (exit, text) = fixture
                    .tercet("recover --mark inventory", &[("USER", "ann")])
                    .await;
                assert_eq!(exit, 0, "{text}");
                fixture.stack.restart(Part::Inventory).await.unwrap();
            }
            let paid = money(&fixture).await;
            let second = fixture.api.place(VISA, &[(SKU, STOCK)]).await;
            let why = format!("why {}", second.order_id);
            eventually("the order waits for the recovery", SOON, async || {
                run(&fixture, &why)
                    .await
                    .1
                    .to_string()
                    .contains("tercet recover")
                    .then_some(())
            })
            .await;
            assert_eq!(recover(&fixture, "--dry-run").await.0, 1);
            let held = fixture
                .measured(Part::Inventory, "tercet_inventory_awaits_recovery")
                .await;
            assert_eq!(held, Some(1.0));

            recovered(&fixture).await;
            assert_eq!(
                fixture.api.ended(&second.order_id).await.state(),
                State::Cancelled
            );
            assert_eq!(
                fixture.api.ended(&first.order_id).await.state(),
                State::Confirmed
            );
            assert_eq!(money(&fixture).await, paid);
        }
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn shortage_names_the_later_orders_and_stops_only_its_sku() {
    fixture::run(async {
        let mut fixture = start("oversold").await;
        back_up(&fixture, &[Inventory]).await;
        let first = buy(&fixture, STOCK - 1).await;
        restore_without_a_trace(&mut fixture).await;
        fixture.stack.restart(Part::Inventory).await.unwrap();
        let (fits, too_many) = (buy(&fixture, 1).await, buy(&fixture, STOCK - 1).await);

        let (exit, plan) = recover(&fixture, "--reason restored --yes").await;
        let found = lines_of(&plan, &first, "found")[0];
        assert!(
            exit == 1 && found.contains(&too_many.order_id) && !found.contains(&fits.order_id),
            "{plan:#}"
        );
        fixture.api.offer("E2E-OTHER", 1).await;
        let other = fixture.api.place(VISA, &[("E2E-OTHER", 1)]).await;
        assert_eq!(
            fixture.api.ended(&other.order_id).await.state(),
            State::Confirmed
        );
        cancel(&fixture, &too_many).await;
        recovered(&fixture).await;
        let (captured, refunded) = money(&fixture).await;
        assert_eq!(captured - refunded, (STOCK + 1) * PRICE_MINOR);
        fixture.close().await;
    });
}

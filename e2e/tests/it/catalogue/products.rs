//! One product at a time.

use tercet_contracts::order::v1::order::State;
use tercet_testbed::eventually;

use super::{CARD, assert_has, audit_log, run, succeeds, without_lock_timeouts};
use crate::fixture::{self, Basket, Fixture, SOON};

const CREATE: &str = "product create CUP --name Cup --price 12,50 --currency eur --reason new";

#[test]
fn orders_keep_their_price_and_outlive_their_product() {
    fixture::run(async {
        let fixture = Fixture::start("products", |options| options).await;
        let api = &fixture.api;
        for _ in 0..2 {
            assert_has(
                &succeeds(&fixture, CREATE).await,
                "CUP Cup 12.50 EUR ACTIVE",
            );
        }
        let (exit, output) = run(&fixture, &CREATE.replace("12,50", "1")).await;
        assert_eq!(exit, 4);
        assert_has(&output, "PRODUCT_EXISTS");
        api.adjust("CUP", 10).await;

        let basket = Basket::new(CARD, &[("CUP", 2)]);
        let (first, _) = api.place_under("first", &basket).await.unwrap();
        succeeds(&fixture, "product update CUP --price 15 --reason dearer").await;
        succeeds(
            &fixture,
            "product update CUP --name Beaker --reason clearer",
        )
        .await;
        let second = api.place(CARD, &[("CUP", 2)]).await;
        for _ in 0..2 {
            succeeds(&fixture, "product retire CUP --reason chipped").await;
        }
        for (order, total) in [(&first, 2_500), (&second, 3_000)] {
            let order = api.ended(&order.order_id).await;
            assert_eq!(
                (order.state(), order.total_minor),
                (State::Confirmed, total)
            );
        }

        let refused = api.place_under("third", &basket).await.unwrap_err();
        assert_has(
            refused.message(),
            "product CUP does not exist or is retired",
        );
        assert_eq!(
            api.place_under("first", &basket).await.unwrap(),
            (first.clone(), true)
        );
        assert!(!succeeds(&fixture, "product list").await.contains("Beaker"));
        assert_has(
            &succeeds(&fixture, "product list --all").await,
            "CUP Beaker 15.00 EUR RETIRED",
        );
        api.cancel(&first.order_id).await.unwrap();
        assert_eq!(api.ended(&first.order_id).await.state(), State::Cancelled);

        succeeds(&fixture, "product restore CUP --reason mended").await;
        let (third, _) = api.place_under("third", &basket).await.unwrap();
        assert_eq!(api.ended(&third.order_id).await.state(), State::Confirmed);
        let expected = [
            "CREATE_PRODUCT | new | created: Cup, 12.50 EUR",
            "UPDATE_PRODUCT | dearer | price: 12.50 EUR → 15.00 EUR",
            "UPDATE_PRODUCT | clearer | name: Cup → Beaker",
            "RETIRE_PRODUCT | chipped | retired",
            "RESTORE_PRODUCT | mended | restored",
        ];
        assert_eq!(audit_log(&fixture, "CUP").await, expected);
        fixture.close().await;
    });
}

/// Each edit saves the whole product. Both wait for its row here, so without turns both would have read the old one.
#[test]
fn concurrent_edits_of_one_product_both_take_effect() {
    const WAITING: &str = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    fixture::run(async {
        let fixture = Fixture::start("edits", without_lock_timeouts).await;
        succeeds(&fixture, CREATE).await;
        let pool = &fixture.pools.order;
        let mut lock = pool.begin().await.unwrap();
        let locking = sqlx::query("SELECT FROM products WHERE sku = 'CUP' FOR UPDATE");
        locking.execute(&mut *lock).await.unwrap();
        let release = async {
            eventually("both edits wait", SOON, async || {
                let waiting: i64 = sqlx::query_scalar(WAITING).fetch_one(pool).await.unwrap();
                (waiting >= 2).then_some(())
            })
            .await;
            lock.rollback().await.unwrap();
        };
        tokio::join!(
            succeeds(&fixture, "product update CUP --price 15 --reason dearer"),
            succeeds(
                &fixture,
                "product update CUP --name Beaker --reason clearer"
            ),
            release,
        );
        assert_has(
            &succeeds(&fixture, "product get CUP").await,
            "CUP Beaker 15.00 EUR",
        );
        fixture.close().await;
    });
}

#[test]
fn misspelt_sku_gets_a_suggestion_and_doctor_names_it() {
    fixture::run(async {
        let fixture = Fixture::start("misspelt", |options| options).await;
        let (exit, output) = run(&fixture, "stock adjust MUG-STNE 5 --reason delivery").await;
        assert!(
            exit == 3 && output.contains("did you mean MUG-STONE?"),
            "{output}"
        );
        // inventory-service's own API knows no products.
        fixture.api.adjust("MUG-STNE", 5).await;
        let output = succeeds(&fixture, "stock adjust MUG-STONE 5 --reason delivery").await;
        assert!(
            !output.contains("created") && !output.contains("no product"),
            "{output}"
        );
        assert_has(
            &run(&fixture, "product get mug-stone").await.1,
            "did you mean MUG-STONE?",
        );
        assert!(
            !run(&fixture, "product get SOFA")
                .await
                .1
                .contains("did you mean")
        );

        // In the order of a locale, `a-cup` would come first.
        succeeds(&fixture, &CREATE.replace("CUP", "a-cup")).await;
        doctor_says(
            &fixture,
            &[
                "products without stock: a-cup ",
                "stock without a product: MUG-STNE ",
            ],
        )
        .await;
        succeeds(&fixture, "stock adjust MUG-STNE -5 --reason typo").await;
        succeeds(&fixture, "product retire a-cup --reason never").await;
        doctor_says(&fixture, &["all stock has a product"]).await;
        fixture.close().await;
    });
}

/// On a busy machine a database may not answer within the command's time limit.
async fn doctor_says(fixture: &Fixture, texts: &[&str]) {
    eventually(&format!("doctor says {texts:?}"), SOON, async || {
        let (_, output) = run(fixture, "doctor --for running").await;
        texts.iter().all(|it| output.contains(it)).then_some(())
    })
    .await;
}

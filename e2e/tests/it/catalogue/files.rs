//! `tercet product import` and `export`.

use std::{cell::Cell, fmt::Write as _, fs, os::unix::fs::symlink};

use sqlx::PgPool;
use tercet_contracts::{catalogue::BATCH_MAX, order::v1::order::State};
use tercet_harness::stack::{Part, StackOptions};
use tercet_testbed::eventually;

use super::{CARD, assert_has, audit_log, file, run, succeeds, without_lock_timeouts};
use crate::{
    bad_input::Digest,
    fixture::{self, Fixture, SOON},
    layers::root,
};

async fn journal(pool: &PgPool, sku: &str) -> Vec<i64> {
    let deltas = "SELECT on_hand_delta FROM stock_journal WHERE sku = $1 AND movement = 'ADJUSTED' ORDER BY id";
    sqlx::query_scalar(deltas)
        .bind(sku)
        .fetch_all(pool)
        .await
        .unwrap()
}

#[test]
fn import_writes_only_valid_confirmed_changes() {
    fixture::run(async {
        let fixture = Fixture::start("import", without_lock_timeouts).await;
        let sample = fs::read_to_string(root().join("docs/products.csv")).unwrap();
        let good = file(&fixture, "good.csv", &sample);
        let bad = file(
            &fixture,
            "bad.csv",
            &format!("{sample}A,Tin,free,EUR,1\nB,,2,EUR,1\n"),
        );
        let before = Digest::of(&fixture.pools).await;
        for (arguments, code, expected) in [
            (
                format!("{bad} --yes"),
                1,
                "has 2 problems row 5 column price: \"free\" is not a price",
            ),
            (
                format!("{good} --dry-run"),
                0,
                "00417 4 created: Bamboo whisk, 7.90 EUR 0 → 25",
            ),
            (good.clone(), 2, "the import was not confirmed"),
        ] {
            let (exit, output) = run(&fixture, &format!("product import {arguments}")).await;
            assert_has(&output, expected);
            assert_eq!(
                (exit, Digest::of(&fixture.pools).await),
                (code, before.clone())
            );
        }

        let import = format!("product import {good} --yes");
        assert_has(
            &succeeds(&fixture, &import).await,
            "3 created, 0 changed, 0 unchanged",
        );
        let imported = Digest::of(&fixture.pools).await;
        assert_has(
            &succeeds(&fixture, &import).await,
            "0 to create, 0 to change, 3 unchanged",
        );
        assert_eq!(Digest::of(&fixture.pools).await, imported);
        let expected = [
            "COUNT_STOCK | import | on hand: 0 → 25",
            "IMPORT_PRODUCT | import | created: Bamboo whisk, 7.90 EUR",
        ];
        assert_eq!(audit_log(&fixture, "00417").await, expected);

        let resaved = file(&fixture, "resaved.csv", &sample.replace("00417", "417"));
        let output = succeeds(&fixture, &format!("product import {resaved} --dry-run")).await;
        assert_has(
            &output,
            "the new SKU 417 differs from the existing 00417 only in",
        );

        changes_after_the_preview_stay(&fixture).await;
        counts_keep_reserved_stock(&fixture).await;
        fixture.close().await;
    });
}

/// The import waits for a lock in its first batch. Meanwhile two products of its second one are changed.
async fn changes_after_the_preview_stay(fixture: &Fixture) {
    const WAITING: &str = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let path = many(fixture, BATCH_MAX + 2, 7);
    let import = format!("product import {path} --yes");
    succeeds(fixture, &import).await;
    fixture.api.adjust("P-0000", 1).await;
    fixture.api.adjust("P-0501", -4).await;
    let pool = &fixture.pools.inventory;
    let mut lock = pool.begin().await.unwrap();
    let locking = sqlx::query("SELECT FROM stock WHERE sku = 'P-0000' FOR UPDATE");
    locking.execute(&mut *lock).await.unwrap();
    let meanwhile = async {
        eventually("the import waits", SOON, async || {
            sqlx::query(WAITING).fetch_optional(pool).await.unwrap()
        })
        .await;
        fixture.api.adjust("P-0500", -2).await;
        fixture.api.adjust("P-0501", -1).await;
        succeeds(fixture, "product update P-0500 --price 9 --reason dearer").await;
        lock.rollback().await.unwrap();
    };
    let ((exit, output), ()) = tokio::join!(run(fixture, &import), meanwhile);
    assert_has(&output, "the count of P-0501 is higher than today's stock");
    assert_has(&output, "0 created, 1 changed, 501 unchanged");
    assert_has(&output, "the stock of P-0501 has changed meanwhile");
    assert_eq!((exit, journal(pool, "P-0501").await), (1, vec![7, -4, -1]));
    assert_eq!(journal(pool, "P-0500").await, [7, -2]);
    assert_has(&succeeds(fixture, "product get P-0500").await, "9.00 EUR");
}

async fn counts_keep_reserved_stock(fixture: &Fixture) {
    fixture.api.shard("TRAY-OAK", 4).await.unwrap();
    let order = fixture
        .api
        .place("pm_sim_confirm_held", &[("TRAY-OAK", 3)])
        .await;
    fixture.charging(&order).await;
    let import = async |stock: i64, options: &str| {
        let path = file(
            fixture,
            "count.csv",
            &format!("sku;name;price;stock\nTRAY-OAK;Tray;39;{stock}\n"),
        );
        succeeds(
            fixture,
            &format!("product import {path} --currency EUR --yes{options}"),
        )
        .await
    };
    let output = import(1, "").await;
    assert_has(&output, "8 → 3 (orders lack 2)");
    assert_has(
        &output,
        "the file counts less than is reserved or sold for 1 of them",
    );
    assert_has(&import(1, "").await, "0 to change");
    assert_has(&import(50, " --no-stock").await, "0 to change");
    import(20, "").await;
    assert_eq!(
        journal(&fixture.pools.inventory, "TRAY-OAK").await,
        [8, -5, 17]
    );
    assert!(fixture.api.release(&order.payment_id).await);
    assert_eq!(
        fixture.api.ended(&order.order_id).await.state(),
        State::Confirmed
    );
}

#[test]
#[ignore = "slow: make test-all"]
fn export_has_no_formula_and_imports_into_another_system() {
    const LIST: &str = "sku,name,price,currency,stock,retired
007,\"=HYPERLINK(\"\"x\"\");@a, b\",1200,JPY,3,
-A,’Tis – 茶,1.250,KWD,,yes
MAR-1,'Tis - \"nice\",8.90,EUR,1,
";
    let export = async |fixture: &Fixture| {
        let path = file(fixture, "export.csv", "");
        succeeds(fixture, &format!("product export {path}")).await;
        fs::read_to_string(path).unwrap()
    };
    let import_and_export = async |content: &str| {
        let fixture = Fixture::start("export", |options| options).await;
        let path = file(&fixture, "products.csv", content);
        succeeds(&fixture, &format!("product import {path} --yes")).await;
        let exported = export(&fixture).await;
        fixture.close().await;
        exported
    };
    fixture::run(async {
        let exported = Box::pin(import_and_export(LIST)).await;
        assert!(exported.starts_with(
            "\u{feff}sku,name,price,currency,stock,retired,stock at export,unshipped\n"
        ));
        assert_has(
            &exported,
            "\n'007,\"'=HYPERLINK(\"\"x\"\");'@a, b\",1200,JPY,3,no,3,0\n",
        );
        assert_has(&exported, "\n'-A,’Tis – 茶,1.250,KWD,,yes,0,0\n");
        assert_has(
            &exported,
            "\n'MAR-1,\"'Tis - \"\"nice\"\"\",8.90,EUR,1,no,1,0\n",
        );
        assert_eq!(Box::pin(import_and_export(&exported)).await, exported);
    });
}

#[test]
fn edited_export_brings_no_sold_stock_back() {
    fixture::run(async {
        let fixture = Fixture::start("edited-export", |options| options).await;
        let import = async |content: &str| {
            let path = file(&fixture, "edited.csv", content);
            run(
                &fixture,
                &format!("product import {path} --yes --counted for-sale"),
            )
            .await
        };
        let list = "sku,name,price,currency,stock\nA,Tin,5,EUR,5\nB,Cup,5,EUR,5\nC,Pot,5,EUR,5\nD,Mat,5,EUR,\n";
        assert_has(&import(list).await.1, "nobody can order D without stock");
        let path = file(&fixture, "export.csv", "");
        succeeds(&fixture, &format!("product export {path}")).await;
        let order = fixture.api.place(CARD, &[("A", 5), ("B", 2)]).await;
        fixture.api.ended(&order.order_id).await;

        let edited = fs::read_to_string(&path)
            .unwrap()
            .replace("Tin,5.00", "Tin,6.00");
        let edited = edited
            .replace("Cup,5.00,EUR,5", "Cup,5.00,EUR,9")
            .replace("Pot,5.00,EUR,5", "Pot,5.00,EUR,8");
        let (exit, output) = import(&edited).await;
        assert_has(&output, "the stock of B has changed meanwhile");
        let pool = &fixture.pools.inventory;
        let journals = [
            journal(pool, "A").await,
            journal(pool, "B").await,
            journal(pool, "C").await,
        ];
        assert_eq!((exit, journals), (1, [vec![5], vec![5], vec![5, 3]]));
        let again = fixture.api.place(CARD, &[("A", 1)]).await;
        assert_eq!(
            fixture.api.ended(&again.order_id).await.state(),
            State::Cancelled
        );

        assert_eq!(import("sku,stock\nA,2\n").await.0, 0);
        assert_has(&succeeds(&fixture, "product get A").await, "6.00 EUR");
        assert_eq!(journal(pool, "A").await, [5, 2]);
        let (_, output) =
            import("sku,name,price,currency,active\nTIN-1,Tin,6,EUR,1\nB,Cup,5,EUR,0\n").await;
        assert_has(
            &output,
            "A stays on sale, although the new TIN-1 has its name",
        );
        assert_has(&succeeds(&fixture, "product get B").await, "RETIRED");
        let (exit, output) = import("sku,name,price,currency,active\nB,Cup,5,EUR,0\n").await;
        assert!(exit == 0 && output.contains("1 unchanged"), "{output}");
        assert_eq!(
            run(&fixture, &format!("product export {path}.xlsx"))
                .await
                .0,
            2
        );
        fixture.close().await;
    });
}

#[test]
fn interrupted_import_is_completed_by_repeating_it() {
    const REFUSE: &str = "ALTER TABLE products ADD CONSTRAINT interrupt CHECK (sku <> 'P-0700')";
    fixture::run(async {
        // The command must also wait for a rate limit.
        let limit = |options: StackOptions| {
            options.with_variable(Part::Order(0), "GRPC_CALLS_PER_SECOND_MAX", "3")
        };
        let fixture = Fixture::start("interrupted", limit).await;
        let import = format!("product import {} --yes", many(&fixture, 3 * BATCH_MAX, 7));
        let order = &fixture.pools.order;
        sqlx::query(REFUSE).execute(order).await.unwrap();
        let (exit, output) = run(&fixture, &import).await;
        assert_eq!(exit, 1);
        assert_has(&output, "the same command imports the rest");

        let allow = sqlx::query("ALTER TABLE products DROP CONSTRAINT interrupt");
        allow.execute(order).await.unwrap();
        assert_has(
            &succeeds(&fixture, &import).await,
            "1000 created, 0 changed, 500 unchanged",
        );
        // Its stock was written before its batch of products failed.
        assert_eq!(journal(&fixture.pools.inventory, "P-0700").await, [7]);

        let (target, link) = (
            file(&fixture, "export.csv", ""),
            fixture.stack.directory().join("link.csv"),
        );
        symlink(&target, &link).unwrap();
        succeeds(&fixture, &format!("product export {}", link.display())).await;
        assert_eq!(
            fs::read_to_string(target).unwrap().matches("\nP-").count(),
            3 * BATCH_MAX
        );
        fixture.close().await;
    });
}

/// The audit compares the stock with the journal and with the reservations.
#[test]
#[ignore = "slow: make test-all"]
fn concurrent_imports_and_orders_keep_the_journal_right() {
    fixture::run(async {
        let fixture = Fixture::start("import-orders", |options| options).await;
        let import = async |stock| {
            let path = many(&fixture, BATCH_MAX + 1, stock);
            let (exit, output) = run(
                &fixture,
                &format!("product import {path} --yes --counted for-sale"),
            )
            .await;
            assert!(
                exit == 0 || output.contains("has changed meanwhile"),
                "{output}"
            );
        };
        tokio::join!(import(5_000), import(6_000));
        fixture.api.shard("P-0001", 4).await.unwrap();
        let is_done = Cell::new(false);
        let imports = async {
            for round in 1..=3 {
                tokio::join!(import(1_000 * round), import(1_500 * round));
            }
            is_done.set(true);
        };
        let customer = async || {
            while !is_done.get() {
                let order = fixture
                    .api
                    .place(CARD, &[("P-0001", 1), ("P-0500", 2)])
                    .await;
                assert_eq!(
                    fixture.api.ended(&order.order_id).await.state(),
                    State::Confirmed
                );
            }
        };
        tokio::join!(customer(), customer(), customer(), imports);
        fixture.close().await;
    });
}

/// A file of `count` products with this stock each.
fn many(fixture: &Fixture, count: usize, stock: i64) -> String {
    let mut content = "sku,name,price,currency,stock\n".to_owned();
    for number in 0..count {
        writeln!(content, "P-{number:04},Product {number},5.00,EUR,{stock}").unwrap();
    }
    file(fixture, &format!("{stock}.csv"), &content)
}

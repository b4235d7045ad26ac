//! `tercet archive` moves old rows into files, loses none, and keeps audit and reconciliation clean.

mod keys;
pub(crate) mod scene;
mod stored;

use std::collections::BTreeSet;

use futures::future::join_all;
use serde_json::json;
use tercet_contracts::admin::v1::FindIdRequest;
use tercet_contracts::{
    order::v1::{Order, order::State},
    payment::v1::ChargePaymentRequest,
    saga::v1::{CommandContext, Direction},
};
use tercet_order_model::Service;
use tercet_testbed::eventually;
use tonic::Code;

use crate::{
    fixture::{self, FINISHES_WITHIN, Fixture, SOON},
    settlement,
};
use scene::{SKU, archive, archived_rows, execute, finished, grow_old, main_table, stored_rows};

const VISA: &str = "pm_card_visa";

#[test]
#[ignore = "slow: make test-all"]
fn old_orders_move_to_files_and_audit_stays_clean() {
    fixture::run(async {
        let fixture = Fixture::start("archive", |options| options).await;
        fixture.api.offer(SKU, 9).await;
        let old = [
            finished(&fixture, VISA, 1).await,
            finished(&fixture, VISA, 2).await,
            finished(&fixture, "pm_card_chargeDeclined", 1).await,
            finished(&fixture, VISA, 99).await,
            disputed(&fixture, &["needs_response", "lost"]).await,
        ];
        fixture.refund_part(&old[0], 100).await;
        fixture.shows_withdrawn(&old[0], 100).await;
        fixture.api.cancel(&old[1].order_id).await.unwrap();
        let refunded_lately = finished(&fixture, VISA, 1).await;
        let in_dispute = disputed(&fixture, &["needs_response"]).await;
        grow_old(&fixture).await;
        fixture.refund_part(&refunded_lately, 100).await;
        fixture.shows_withdrawn(&refunded_lately, 100).await;
        // The refund has also changed the order, but it is the payment that must keep it.
        let old_again = "UPDATE orders SET updated_at = now() - interval '500 days'";
        execute(&fixture.pools.order, old_again).await;
        finished(&fixture, VISA, 1).await;
        fixture.published().await;

        let (before, movements) = (
            stored_rows(&fixture).await,
            settlement::agreed(&fixture).await,
        );
        let balances = balances(&fixture).await;
        let preview = archive(&fixture, "--dry-run").await.unwrap();
        assert_eq!(stored_rows(&fixture).await, before);
        assert!(!scene::folder(&fixture).exists());

        let summary = archive(&fixture, "--yes").await.unwrap();
        assert_eq!(
            (&summary["orders"], &summary["rows"]),
            (&json!(5), &preview["rows"])
        );
        assert_eq!(
            summary["kept_order_ids"],
            json!([refunded_lately.order_id, in_dispute.order_id])
        );
        let after = stored_rows(&fixture).await;
        assert_eq!(archived_rows(&fixture), &before - &after);
        assert_eq!(&after - &before, BTreeSet::new());
        for order in &old {
            assert_is_gone(&fixture, order, &after).await;
        }
        assert_eq!(self::balances(&fixture).await, balances);
        assert_eq!(settlement::agreed(&fixture).await, movements);
        assert_charge_is_rejected(&fixture, &old[0]).await;
        assert_eq!(archive(&fixture, "--yes").await.unwrap()["files"], 0);
        let recover = ["recover", "--since", "2000-01-01T00:00:00Z", "--dry-run"];
        let plan = scene::tercet(&fixture, &recover).await;
        assert!(plan.status.success(), "archived is not lost: {plan:?}");
        fixture.close().await;
    });
}

async fn disputed(fixture: &Fixture, states: &[&str]) -> Order {
    let order = finished(fixture, VISA, 1).await;
    for state in states {
        fixture.dispute(&order, state).await;
        eventually("the dispute is recorded", SOON, async || {
            let recorded =
                "SELECT FROM disputes WHERE payment_id = $1::uuid AND (status = 'OPEN') = $2";
            let recorded = sqlx::query(recorded)
                .bind(&order.payment_id)
                .bind(*state == "needs_response");
            recorded.fetch_one(&fixture.pools.payment).await.ok()
        })
        .await;
    }
    let last = "SELECT max(aggregate_version) FROM outbox_events
                 WHERE aggregate_id = $1 AND event_type LIKE '%.Dispute%'";
    let last = sqlx::query_scalar::<_, i64>(last).bind(&order.payment_id);
    let last = last.fetch_one(&fixture.pools.payment).await.unwrap();
    eventually("the order has the dispute's last event", SOON, async || {
        let seen = "SELECT FROM orders
                     WHERE id = $1::uuid AND (after_sale->>'withdrawn_version')::bigint >= $2";
        let seen = sqlx::query(seen).bind(&order.order_id).bind(last);
        seen.fetch_one(&fixture.pools.order).await.ok()
    })
    .await;
    order
}

async fn balances(fixture: &Fixture) -> Vec<String> {
    let balances = sqlx::query_scalar("SELECT it::text FROM ledger_accounts it ORDER BY 1");
    balances.fetch_all(&fixture.pools.payment).await.unwrap()
}

async fn assert_is_gone(fixture: &Fixture, order: &Order, rows: &BTreeSet<String>) {
    for id in [
        &order.order_id,
        &order.saga_id,
        &order.payment_id,
        &order.reservation_id,
    ] {
        assert_eq!(rows.iter().find(|row| row.contains(id)), None);
    }
    let status = fixture.api.order(&order.order_id).await.unwrap_err();
    assert_eq!(status.code(), Code::NotFound);
    assert!(status.message().ends_with("and is archived"), "{status}");
    let remote = fixture.api.order_service();
    let id = order.payment_id.clone();
    let found = remote.admin().find_id(FindIdRequest { id }).await.unwrap();
    assert_eq!(found.into_inner().id, order.order_id);
    let mut file = String::new();
    for id in [
        &order.order_id,
        &order.saga_id,
        &order.payment_id,
        &order.reservation_id,
    ] {
        let why = scene::tercet(fixture, &["why", id]).await;
        let error = String::from_utf8(why.stderr).unwrap();
        let (_, name) = error
            .split_once(&format!("grep {} ", order.order_id))
            .expect(&error);
        name.trim().clone_into(&mut file);
    }
    let text = std::fs::read_to_string(scene::folder(fixture).join(file)).unwrap();
    assert!(text.contains(&order.order_id));
}

/// As sent by an order database that was restored from a backup of that time.
async fn assert_charge_is_rejected(fixture: &Fixture, order: &Order) {
    let service = &fixture.payment_service;
    let request = service.request(ChargePaymentRequest {
        context: Some(CommandContext {
            saga_id: order.saga_id.clone(),
            command_id: format!("{}:charge-payment:forward", order.saga_id),
            step: "charge-payment".to_owned(),
            direction: Direction::Forward.into(),
            epoch: 1,
        }),
        payment_id: order.payment_id.clone(),
        order_id: order.order_id.clone(),
        amount_minor: order.total_minor,
        currency: order.currency.clone(),
        payment_method: VISA.to_owned(),
        ..Default::default()
    });
    let status = service
        .payment_service()
        .charge_payment(request)
        .await
        .unwrap_err();
    let error = format!("{status:?}");
    assert!(error.contains("PAYMENT_ID_REUSED"), "{error}");
}

#[test]
#[ignore = "slow: make test-all"]
fn interrupted_archive_keeps_audit_clean_and_continues() {
    fixture::run(async {
        let fixture = Fixture::start("archive-interrupted", |options| options).await;
        fixture.api.offer(SKU, 9).await;
        for (service, pool) in fixture.pools.iter() {
            let table = main_table(service);
            finished(&fixture, VISA, 1).await;
            grow_old(&fixture).await;
            let before = stored_rows(&fixture).await;
            let fail_at_commit = format!(
                "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''disk full''; END';
                 CREATE CONSTRAINT TRIGGER fail AFTER DELETE ON {table} INITIALLY DEFERRED
                    FOR EACH ROW EXECUTE FUNCTION fail()"
            );
            execute(pool, &fail_at_commit).await;
            let error = archive(&fixture, "--yes").await.unwrap_err();
            assert!(error.contains("disk full"), "{error}");
            fixture.audit().await;
            settlement::agreed(&fixture).await;

            execute(pool, "DROP FUNCTION fail CASCADE").await;
            assert_eq!(
                archive(&fixture, "--yes").await.unwrap()["orders"],
                1,
                "{table}"
            );
            let removed = &before - &stored_rows(&fixture).await;
            let lost = &removed - &archived_rows(&fixture);
            assert!(lost.is_empty(), "{lost:?}");
            for table in Service::ALL.map(main_table) {
                let name = format!(r#""table":"{table}""#);
                assert!(removed.iter().any(|row| row.contains(&name)), "{table}");
            }
            fixture.audit().await;
        }
        fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn order_cancelled_during_archive_is_kept_and_refunded() {
    fixture::run(async {
        let fixture = Fixture::start("archive-cancelled", |options| options).await;
        fixture.api.offer(SKU, 9).await;
        let orders = join_all((0..4).map(|_| finished(&fixture, VISA, 1))).await;
        grow_old(&fixture).await;

        // The archive has selected all four and waits for the second saga. Meanwhile the last is cancelled.
        let mut blocker = fixture.pools.order.begin().await.unwrap();
        let lock = sqlx::query(
            "SELECT FROM sagas WHERE id = (SELECT id FROM sagas ORDER BY id OFFSET 1 LIMIT 1) FOR UPDATE",
        );
        lock.execute(&mut *blocker).await.unwrap();
        let mut by_saga: Vec<&Order> = orders.iter().collect();
        by_saga.sort_by_key(|order| &order.saga_id);
        let meanwhile = async {
            eventually("the archive waits for a lock", SOON, async || {
                let waiting = "SELECT FROM pg_stat_activity WHERE datname = current_database()
                                  AND wait_event_type = 'Lock' AND usename = 'order_owner'";
                sqlx::query(waiting)
                    .fetch_one(&fixture.pools.order)
                    .await
                    .ok()
            })
            .await;
            let second = archive(&fixture, "--yes").await.unwrap_err();
            assert!(
                second.contains("another tercet archive is running"),
                "{second}"
            );
            fixture.api.cancel(&by_saga[3].order_id).await.unwrap();
            blocker.rollback().await.unwrap();
        };
        let (summary, ()) = tokio::join!(archive(&fixture, "--yes"), meanwhile);
        let summary = summary.unwrap();
        assert_eq!(summary["orders"], 3);
        assert_eq!(summary["kept_order_ids"], json!([by_saga[3].order_id]));
        fixture.all_ended(FINISHES_WITHIN).await;
        let cancelled = fixture.api.order(&by_saga[3].order_id).await.unwrap();
        assert_eq!(cancelled.state(), State::Cancelled);
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn logs_are_archived_and_every_table_is_documented() {
    fixture::run(async {
        let fixture = Fixture::start("archive-logs", |options| options).await;
        let rows = "
            CREATE TEMPORARY VIEW times AS SELECT now() - days * interval '1 day' AS at, days
              FROM generate_series(80, 1000) days;
            INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, payload, headers, error, parked_at)
            SELECT 'saga', 'events', 0, days, '', '{}', 'unreadable', at FROM times;
            INSERT INTO dead_letter_log (dead_letter_id, entry, actor, detail)
            SELECT id, 'REDRIVE', 'ann', 'fixed' FROM dead_letters;
            INSERT INTO outbox_decisions (event_id, decision, actor, reason, decided_at)
            SELECT gen_random_uuid(), 'REQUEUED', 'ann', 'fixed', at FROM times;
            INSERT INTO order_history_rebuilds (at, actor, reason) SELECT at, 'ann', 'new topics' FROM times";
        execute(&fixture.pools.order, rows).await;
        archive(&fixture, "--yes").await.unwrap();
        let (stored, archived) = (stored_rows(&fixture).await, archived_rows(&fixture));
        let count = |rows: &BTreeSet<String>, table: &str| {
            let name = format!(r#""table":"{table}""#);
            rows.iter().filter(|row| row.contains(&name)).count()
        };
        for (table, days) in [
            ("dead_letters", 90),
            ("dead_letter_log", 90),
            ("outbox_decisions", 400),
        ] {
            let counts = (count(&stored, table), count(&archived, table));
            assert_eq!(counts, (days - 80, 1001 - days), "{table}");
        }
        assert_eq!(count(&archived, "order_history_rebuilds"), 601);

        let page = include_str!("../../../../docs/operate/retention.md");
        for (_, pool) in fixture.pools.iter() {
            for table in scene::tables(pool).await {
                assert!(
                    page.contains(&format!("`{table}`")),
                    "add {table} to docs/operate/retention.md"
                );
            }
        }
        fixture.remove().await;
    });
}

//! The mark stops people too, unless they override it.

use sqlx::ConnectOptions as _;
use tercet_contracts::order::v1::{Order, order::State};
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::eventually;
use uuid::Uuid;

use super::scene::{
    SKU, STOCK, as_owner, back_up, buy, number, recovered, refunded, restore, run, start,
};
use crate::{
    console::{Console, http},
    fixture::{
        self, Fixture, SOON,
        after_sale::units_back,
        checkout::{self, CHALLENGED},
    },
};

const CHECKBOX: &str = "name=\"accept-restored\"";

async fn assert_refused(fixture: &Fixture, line: &str) {
    let (exit, text) = eventually(line, SOON, async || {
        let line = format!("{line} --reason again");
        let ended = fixture.tercet(&line, &[("USER", "ann")]).await;
        (ended.0 != 5).then_some(ended)
    })
    .await;
    let is_explained = text.contains("RECOVERY_PENDING") && text.contains("--accept-restored");
    assert!(exit == 4 && is_explained, "{line}: {text}");
}

async fn assert_override_is_logged(fixture: &Fixture, target: &str) {
    let (_, log) = run(fixture, &format!("audit-log --target {target}")).await;
    assert_eq!(log[0]["reason"], "checked (--accept-restored)", "{log}");
}

async fn override_mark(fixture: &Fixture, line: &str, target: &str) {
    let line = format!("{line} --reason checked --accept-restored");
    assert_eq!(run(fixture, &line).await.0, 0, "{line}");
    assert_override_is_logged(fixture, target).await;
}

async fn claim_in_the_console(fixture: &Fixture, order: &Order) {
    let console = Console::start(fixture, &[]).await;
    let url = format!("{}/actions/claim-order", console.url);
    let id = ("id", order.order_id.as_str());
    let preview = eventually("the banner is shown", SOON, async || {
        let page = http().get(&url).query(&[id]).send().await.ok()?;
        let page = page.text().await.ok()?;
        page.contains("The order database was restored.")
            .then_some(page)
    })
    .await;
    assert!(!preview.contains(CHECKBOX), "{preview}");
    for (accept, status) in [("", 422_u16), ("yes", 303)] {
        let form = [
            id,
            ("actor", "ann"),
            ("reason", "checked"),
            ("accept-restored", accept),
        ];
        let request = http().post(&url).header("origin", &console.url);
        let response = crate::console::confirm(request.form(&form)).await;
        assert_eq!(response.status(), status);
        let page = response.text().await.unwrap();
        assert_eq!(page.contains(CHECKBOX), accept.is_empty(), "{page}");
    }
    assert_override_is_logged(fixture, &order.order_id).await;
}

#[test]
fn staff_cannot_repeat_lost_work_without_the_override() {
    fixture::run(async {
        let mut fixture = start("mark-staff").await;
        let (order, other) = (buy(&fixture, 2).await, buy(&fixture, 1).await);
        fixture.published().await;
        back_up(&fixture, &Service::ALL).await;
        fixture
            .take_back("lost", units_back(&order, 1))
            .await
            .unwrap();
        restore(&mut fixture, &Service::ALL).await;

        let counts = fixture.stack.directory().join("counts.csv");
        std::fs::write(&counts, format!("sku,stock\n{SKU},1\n")).unwrap();
        let (id, payment) = (&order.order_id, &order.payment_id);
        for line in [
            format!("order cancel {id}"),
            format!("order claim {id}"),
            format!("order release {id}"),
            format!("order ship {id}"),
            format!("order return {id} {SKU}=1"),
            format!("order replace {id} {SKU}=1"),
            format!("order link {id} {id} --fee"),
            format!("payment refund {payment} 10.00"),
            format!("payment repaid {payment} 10.00"),
            format!("stock adjust {SKU} -1"),
            format!(
                "product import {} --yes --counted for-sale",
                counts.display()
            ),
        ] {
            assert_refused(&fixture, &line).await;
        }
        // Without a reason it is no operator's call, and a script repeats it.
        let (exit, error) = run(&fixture, &format!("order cancel {id}")).await;
        assert!(
            exit == 5 && error.to_string().contains("RECOVERY_PENDING"),
            "{error}"
        );
        let marks = async || {
            let overview = run(&fixture, "overview").await.1.to_string();
            overview.matches("is_restored").count()
        };
        assert_eq!(marks().await, 3);

        claim_in_the_console(&fixture, &other).await;
        let refund = format!("payment refund {} 1.00", other.payment_id);
        override_mark(&fixture, &refund, &other.payment_id).await;
        override_mark(&fixture, &format!("stock adjust {SKU} -1"), SKU).await;
        fixture
            .payment_when(&other, |it| it.refunded_minor == 100)
            .await;

        recovered(&fixture).await;
        assert_eq!(marks().await, 0);
        assert_eq!(refunded(&fixture, &order).await, 1_000);
        assert_eq!(refunded(&fixture, &other).await, 100);
        let (_, stock) = run(&fixture, &format!("stock get {SKU}")).await;
        assert_eq!(stock["on_hand"], STOCK - 3);
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn paused_saga_is_changed_only_with_the_override() {
    fixture::run(async {
        let mut fixture = start("mark-saga").await;
        let order = fixture
            .check_out(checkout::request(CHALLENGED, &[(SKU, 1)]))
            .await;
        fixture.challenge(&order).await;
        back_up(&fixture, &[Service::Order]).await;
        restore(&mut fixture, &[Service::Order]).await;

        let id = &order.order_id;
        let bulk = "bulk compensate --step hold-payment --yes";
        for line in [
            format!("order cancel {id}"),
            format!("saga retry {id}"),
            format!("saga compensate {id}"),
            format!("saga close {id} --as undone"),
            format!("{bulk} --id {}", Uuid::now_v7()),
        ] {
            assert_refused(&fixture, &line).await;
        }
        let (_, overview) = run(&fixture, "overview").await;
        assert!(overview.to_string().contains("paused_orders"), "{overview}");

        // As if that job had been running during the backup.
        let running = "UPDATE bulk_jobs SET state = 'RUNNING', actor = 'ann', items_per_second = 1,
                              started_at = now() - interval '1 hour', next_item_at = now()";
        as_owner(&fixture, Service::Order, running).await;
        let refused = "SELECT count(*) FROM bulk_job_items WHERE result = 'REFUSED'";
        eventually("the job leaves the saga out", SOON, async || {
            (number(&fixture, Service::Order, refused).await == 1).then_some(())
        })
        .await;

        let line = format!("{bulk} --reason checked --accept-restored");
        assert_eq!(run(&fixture, &line).await.0, 0);
        recovered(&fixture).await;
        assert_eq!(fixture.api.ended(id).await.state(), State::Cancelled);
        fixture.close().await;
    });
}

/// A lock stands in for the time that the orders of a large shop take.
#[test]
fn reading_all_orders_outlasts_the_statement_timeout() {
    fixture::run(async {
        let mut fixture = start("mark-long-read").await;
        buy(&fixture, 1).await;
        fixture.published().await;
        fixture.stack.terminate(Part::Order(0)).await.unwrap();
        assert_eq!(
            fixture
                .tercet("recover --mark order --while-running", &[("USER", "ann")])
                .await
                .0,
            0
        );
        let pool = &fixture.pools.order;
        let mut url = pool.connect_options().to_url_lossy();
        url.set_query(Some(
            "options=-c%20statement_timeout=1s%20-c%20lock_timeout=0",
        ));
        let variables = [("ORDER_DATABASE_URL", url.as_str())];
        let lock = "BEGIN; SET LOCAL idle_in_transaction_session_timeout = 0; LOCK sagas, orders";
        let lock = pool.begin_with(lock).await.unwrap();
        let release = async {
            let slow = "SELECT FROM pg_stat_activity WHERE datname = current_database()
                           AND wait_event_type = 'Lock' AND query_start < now() - interval '2 s'";
            eventually("a read outlasts the timeout", SOON, async || {
                sqlx::query(slow).fetch_optional(pool).await.unwrap()
            })
            .await;
            lock.rollback().await.unwrap();
        };
        let ((exit, output), ()) = tokio::join!(
            fixture.tercet("recover --unmark order --yes", &variables),
            release
        );
        assert_eq!(exit, 0, "{output}");
        fixture.remove().await;
    });
}

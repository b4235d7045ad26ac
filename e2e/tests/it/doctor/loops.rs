//! Breaks each background loop in turn. Health names it with its cause, and the instance stays in service.

use std::collections::BTreeSet;

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tercet_harness::stack::Part;
use tercet_order_model::Service::{self, Inventory, Order, Payment};
use tercet_testbed::{eventually, retry_transient};

use self::Fault::{Deletes, Everything, EverythingWithOrder};
use super::{database_faults::run, running::becomes};
use crate::{
    console::{Console, http},
    fixture::{self, Fixture, SOON, receiver::Receiver},
};

const SKU: &str = "E2E-LOOPS";
const CAUSE: &str = "on purpose";

/// Which statements on a table fail.
#[derive(Clone, Copy, PartialEq)]
enum Fault {
    Everything,
    /// An order gives the loops something to do.
    EverythingWithOrder,
    /// For purges. They run at the start and then rarely, so the service is restarted.
    Deletes,
}

/// A table, its fault, and the loops that this stops.
type Case = (Service, &'static str, Fault, &'static [&'static str]);

/// A case takes 20 to 90 s, so they are divided among several tests.
macro_rules! cases {
    ($($test:ident: [$($case:expr,)+])+) => {
        const CASES: &[Case] = &[$($($case,)+)+];
        $(
            #[test]
            #[ignore = "slow: make test-all"]
            fn $test() {
                fixture::run(each_is_named_until_repaired(&[$($case,)+]));
            }
        )+
    };
}

cases! {
    saga_loops_are_named_until_repaired: [
        (Order, "sagas", Everything, &["saga-timers", "saga-resume", "saga-count", "saga-wake"]),
    ]
    outbox_loops_are_named_until_repaired: [
        (Order, "outbox_partitions", Everything, &["outbox-relay"]),
        (Order, "outbox_events", Deletes, &["outbox-purge"]),
    ]
    inbox_loops_are_named_until_repaired: [
        (Order, "dead_letters", Everything, &["dead-letter-count"]),
        (Order, "inbox_messages", Deletes, &["inbox-purge"]),
    ]
    order_loops_are_named_until_repaired: [
        (Order, "shipping", Everything, &["waiting-orders"]),
    ]
    history_and_bulk_loops_are_named_until_repaired: [
        (Order, "order_history", Everything, &["history-upkeep"]),
        (Order, "order_history_reader", Everything, &["history"]),
        (Order, "bulk_jobs", Everything, &["bulk-jobs"]),
        (Order, "bulk_jobs", Deletes, &["bulk-purge"]),
    ]
    webhook_loops_are_named_until_repaired: [
        (Order, "outbox_events", Everything, &["webhook-events"]),
        (Order, "webhook_deliveries", EverythingWithOrder, &["webhook-delivery", "inbox-message"]),
        (Order, "webhook_check", Everything, &["webhook-upkeep"]),
    ]
    payment_loops_are_named_until_repaired: [
        (Payment, "processor_event_cursor", Everything, &["processor-poll", "challenge-poll"]),
        (Payment, "processor_events", Everything, &["processor-checks", "processor-purge"]),
        (Payment, "payments", Everything, &["payment-claim", "payment-measure"]),
    ]
    inventory_loops_are_named_until_repaired: [
        (Inventory, "reservations", Everything, &["sweeper"]),
        (Inventory, "paused_skus", Everything, &["restore-watch"]),
        (Inventory, "installation_stamps", Everything, &["mark-watch"]),
        (Inventory, "outbox_debezium", Everything, &["debezium-watch"]),
    ]
}

/// Work that is listed only after it has had something to do, or while it fails.
const OCCASIONAL: [&str; 7] = [
    "inbox-message",
    "payment-lease",
    "redrive",
    "saga-answer",
    "saga-outcome",
    "saga-step",
    "watchers",
];

/// Fails for a new loop without a case, and for a task that was spawned without its service's board.
#[test]
#[ignore = "slow: make test-all"]
fn registered_loops_are_those_of_the_cases() {
    fixture::run(async {
        let fixture = start().await;
        let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        let order = fixture.api.ended(&order.order_id).await;
        fixture.dispute(&order, "needs_response").await;
        // The capitals are those of RPCs.
        let is_regular =
            |name: &&str| !OCCASIONAL.contains(name) && !name.contains(char::is_uppercase);
        for service in Service::ALL {
            // The single writes of this order. And the survey, which reads only while sagas are slow.
            let without_case: &[&str] = match service {
                Order => &["webhook-result", "saga-survey"],
                Payment => &["payment-save", "processor-webhook", "processor-event"],
                Inventory => &[],
            };
            let cases = CASES.iter().filter(|case| case.0 == service);
            let expected = cases.flat_map(|case| case.3).chain(without_case).copied();
            let mut expected: BTreeSet<&str> = expected.filter(is_regular).collect();
            expected.extend([
                "outbox-relay",
                "outbox-purge",
                "debezium-watch",
                "mark-watch",
                "due-work",
            ]);
            health_becomes(&fixture, service, 200, |report| {
                let work = report["work"].as_array().into_iter().flatten();
                let names = work.filter_map(|entry| entry["name"].as_str());
                let names: BTreeSet<&str> = names.filter(is_regular).collect();
                let odd: Vec<_> = names.symmetric_difference(&expected).collect();
                ensure!(odd.is_empty(), "missing, or without a case: {odd:?}");
                Ok(())
            })
            .await;
        }
        fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn stopped_loop_shows_in_doctor_console_and_metric() {
    fixture::run(async {
        let mut fixture = start().await;
        let console = Console::start(&fixture, &[]).await;
        let case: Case = (Inventory, "reservations", Everything, &["sweeper"]);
        break_until_named(&mut fixture, case).await;

        let words = ["sweeper", CAUSE];
        becomes(&fixture, &[], |answer| {
            answer.has("PROBLEM", "inventory-service", &words)
        })
        .await;
        eventually("the console names the sweeper", SOON, async || {
            let page = http().get(&console.url).send().await.ok()?;
            let page = page.text().await.ok()?;
            words.iter().all(|word| page.contains(word)).then_some(())
        })
        .await;
        eventually("the alert's gauge is 0", SOON, async || {
            let (metric, labels) = ("tercet_readiness_check", [("check", "work")]);
            let gauge = fixture.measured_as(Part::Inventory, metric, &labels).await;
            (gauge? < 1.0).then_some(())
        })
        .await;

        repair(&fixture, case).await;
        drop(console);
        fixture.close().await;
    });
}

/// The worker skips a locked row, and each of its rounds succeeds.
#[test]
#[ignore = "slow: make test-all"]
fn due_row_that_nobody_takes_is_named() {
    fixture::run(async {
        let mut fixture = start().await;
        fixture.stack.terminate(Part::Payment).await.unwrap();
        fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        let mut lock = fixture.pools.order.begin().await.unwrap();
        let sagas = sqlx::raw_sql(
            "SET LOCAL idle_in_transaction_session_timeout = 0; SELECT FROM sagas FOR KEY SHARE",
        );
        sagas.execute(&mut *lock).await.unwrap();
        run(&fixture, Order, "UPDATE sagas SET next_action_at = now()").await;
        fixture.stack.restart(Part::Payment).await.unwrap();
        let url = format!(
            "http://{}/readyz",
            fixture.stack.admin_address(Part::of(Order))
        );
        eventually("the saga is named", SOON * 3, async || {
            let report = reqwest::get(&url).await.ok()?.text().await.ok()?;
            report
                .contains("due-work: a row of sagas is due")
                .then_some(())
        })
        .await;
        lock.rollback().await.unwrap();
        fixture.all_ended(SOON).await;
        // By now each service has checked each of its tables.
        for service in Service::ALL {
            health_becomes(&fixture, service, 200, |_| Ok(())).await;
        }
        fixture.close().await;
    });
}

async fn each_is_named_until_repaired(cases: &[Case]) {
    let mut fixture = start().await;
    // The inbox's purge deletes nothing without it.
    let old_row = "INSERT INTO inbox_messages VALUES ('webhooks', gen_random_uuid(), now() - interval '90 days')";
    let inserted = sqlx::query(old_row).execute(&fixture.pools.order).await;
    inserted.unwrap();
    for &case in cases {
        break_until_named(&mut fixture, case).await;
        repair(&fixture, case).await;
    }
    fixture.all_ended(SOON).await;
    fixture.close().await;
}

/// Without trial writes, which would take an instance with a broken table out of service.
async fn start() -> Fixture {
    let receiver = Receiver::start(|_| Some(200)).await;
    let fixture = Fixture::start("loops", |mut options| {
        for part in fixture::services() {
            options = options.with_variable(part, "TERCET_TRIAL_WRITES", "false");
        }
        receiver.add_to(options.with_variable(Part::Payment, "PAYMENT_EVENT_POLL_MS", "300"))
    })
    .await;
    fixture.api.offer(SKU, 1).await;
    fixture
}

async fn break_until_named(fixture: &mut Fixture, (service, table, fault, names): Case) {
    let command = if fault == Deletes { "DELETE" } else { "ALL" };
    // The planner calls an immutable function, so a statement fails even if it finds no row. The check of the
    // sequences, which reads `is_called`, is let through: readiness depends on it, as it does on the grants.
    let policy = format!(
        "CREATE FUNCTION broken() RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
             IF current_query() LIKE '%is_called%' THEN RETURN true; END IF;
             RAISE '{CAUSE}' USING ERRCODE = 'io_error';
         END $$;
         ALTER TABLE {table} ENABLE ROW LEVEL SECURITY;
         CREATE POLICY allowed ON {table} USING (true);
         CREATE POLICY broken ON {table} AS RESTRICTIVE FOR {command} USING (broken())"
    );
    run(fixture, service, &policy).await;
    let part = Part::of(service);
    match fault {
        Everything => {}
        EverythingWithOrder => {
            fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        }
        Deletes => {
            fixture.stack.terminate(part).await.unwrap();
            fixture.stack.restart_unready(part).await.unwrap();
        }
    }
    // One wait for each, because a busy machine can make the service unready, which restarts every count.
    for name in names {
        health_becomes(fixture, service, 503, |report| {
            let mut checks = report["checks"].as_array().into_iter().flatten();
            let work = checks.find(|check| check["name"] == "work");
            let reason = work.and_then(|check| check["reason"].as_str());
            let mut stopped = reason.unwrap_or_default().split("; ");
            let is_named =
                stopped.any(|it| it.starts_with(&format!("{name}: ")) && it.contains(CAUSE));
            ensure!(is_named, "{name} is not named, though {table} is broken");
            Ok(())
        })
        .await;
    }
}

async fn repair(fixture: &Fixture, (service, table, ..): Case) {
    let repair = format!(
        "ALTER TABLE {table} DISABLE ROW LEVEL SECURITY; DROP POLICY allowed ON {table}; DROP FUNCTION broken CASCADE"
    );
    run(fixture, service, &repair).await;
    health_becomes(fixture, service, 200, |_| Ok(())).await;
}

/// Waits until `/readyz?all` has this status and passes `check`, while `/readyz` has 200. A timeout prints the body.
async fn health_becomes(
    fixture: &Fixture,
    service: Service,
    status: u16,
    check: impl Fn(&Value) -> anyhow::Result<()>,
) {
    let address = fixture.stack.admin_address(Part::of(service));
    let judge = |statuses: [u16; 2], body: &str| -> anyhow::Result<()> {
        check(&serde_json::from_str::<Value>(body)?)?;
        ensure!(
            statuses == [200, status],
            "/readyz and /readyz?all answer {statuses:?}, not [200, {status}]"
        );
        Ok(())
    };
    let read = || async {
        let plain = reqwest::get(format!("http://{address}/readyz")).await?;
        let all = reqwest::get(format!("http://{address}/readyz?all")).await?;
        let statuses = [plain.status().as_u16(), all.status().as_u16()];
        let body = all.text().await?;
        judge(statuses, &body).with_context(|| format!("{service}: {body}"))
    };
    retry_transient(|_: &anyhow::Error| true, read)
        .await
        .unwrap();
}

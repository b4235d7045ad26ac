//! Orders are stuck after an outage of the card processor, and an operator finishes them with one tool. `make drill`
//! does it with 500 orders, and takes the time.

use std::time::{Duration, Instant};

use serde_json::json;
use tercet_harness::stack::Part;
use tercet_testbed::short_or_long;
use uuid::Uuid;

use super::{Console, browser, counts, for_an_outage, stuck_orders};
use crate::{
    fixture::{self, Fixture, print_line, program},
    layers::root,
};

#[test]
#[ignore = "needs browser: make test-all"]
fn stuck_orders_are_finished_from_the_console_alone() {
    let browser = browser();
    fixture::run(drill("drill-console", async |fixture, count| {
        let scene =
            json!({ "count": count, "actor": "ann", "reason": "the card processor is back" });
        Console::start(fixture, &[])
            .await
            .browse(&browser, "drill.js", scene)
            .await;
    }));
}

#[test]
#[ignore = "slow: make test-all"]
fn stuck_orders_are_finished_from_the_cli_alone() {
    fixture::run(drill("drill-cli", async |fixture, _| {
        let mut path = program("").into_os_string();
        path.push(":");
        path.push(std::env::var_os("PATH").unwrap());
        let mut script = tokio::process::Command::new(root().join("scripts/drill.sh"));
        script
            .envs(fixture.service_urls())
            .env("PATH", path)
            .env("USER", "ann");
        let output = script.kill_on_drop(true).output().await.unwrap();
        assert!(output.status.success(), "{output:?}");
        if short_or_long(false, true) {
            print_line(&String::from_utf8_lossy(&output.stdout));
        }
    }));
}

#[test]
#[ignore = "slow: make test-all"]
fn unconfirmed_job_is_started_later_and_survives_a_kill() {
    fixture::run(async {
        let mut fixture = Fixture::start("bulk-kill", for_an_outage).await;
        for order in stuck_orders(&mut fixture, 4).await {
            fixture.api.release(&order.payment_id).await;
        }
        let (id, as_ann) = (Uuid::now_v7(), [("USER", "ann")]);
        let interventions = "SELECT count(*) FROM saga_interventions";
        let (exit, printed) = fixture
            .tercet(
                &format!("bulk retry --stuck --reason back --id {id}"),
                &as_ann,
            )
            .await;
        assert!(
            exit == 2 && printed.contains(&format!("tercet bulk start {id}")),
            "{printed}"
        );
        counts(&fixture.pools.order, interventions, 0).await;

        let start = format!("bulk start {id} --reason back --rate 1 --no-wait");
        assert_eq!(fixture.tercet(&start, &as_ann).await.0, 0);
        fixture.stack.restart(Part::Order(0)).await.unwrap();
        let (exit, printed) = fixture
            .tercet(&format!("bulk watch {id} --settle 120"), &as_ann)
            .await;
        assert!(
            exit == 0 && printed.contains("4 ACCEPTED, now COMPENSATED"),
            "{printed}"
        );
        counts(&fixture.pools.order, interventions, 4).await;
        fixture.close().await;
    });
}

async fn drill(name: &str, operator: impl AsyncFnOnce(&Fixture, i64)) {
    let (count, is_timed) = short_or_long((8, false), (500, true));
    let mut fixture = Fixture::start(name, for_an_outage).await;
    for order in stuck_orders(&mut fixture, count).await {
        assert!(
            fixture.api.release(&order.payment_id).await,
            "the processor accepts the refund now"
        );
    }
    let began = Instant::now();
    operator(&fixture, count).await;
    let took = began.elapsed();

    let finished = "SELECT count(*) FROM orders JOIN saga_interventions USING (saga_id)
                     WHERE state = 'CANCELLED' AND actor = 'ann' AND action = 'RETRY'";
    let finished: i64 = sqlx::query_scalar(finished)
        .fetch_one(&fixture.pools.order)
        .await
        .unwrap();
    assert_eq!(finished, count);
    fixture.close().await;
    print_line(&format!(
        "{name}: {count} stuck orders found, previewed and finished in {took:.1?}; the audit is clean"
    ));
    assert!(
        !is_timed || took < Duration::from_mins(2),
        "longer than two minutes"
    );
}

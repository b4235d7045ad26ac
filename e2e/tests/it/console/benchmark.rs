//! `make bench-console`: the time of each first page, without sagas and with a million.

use std::time::{Duration, Instant};

use super::{Console, http};
use crate::fixture::{self, Fixture, print_line};

const REQUESTS: usize = 21;
const PAGES: [&str; 7] = [
    "/",
    "/sagas",
    "/sagas?stuck=on",
    "/sagas?stuck-reason=NO_ACK&step=charge-payment",
    "/sagas?status=failed",
    "/orders",
    "/audit-log",
];

/// Copies of one real saga and its order, one for every two seconds up to now. One in 49 is stuck, so each
/// stuck saga is on another page of the table; none is among the newest. Each was retried five times, and its
/// timer is not due.
const MILLION: &str = "
    INSERT INTO sagas (id, kind, subject_id, definition_version, definition_hash, status, stuck_reason, step, direction,
                       command_id, wait, attempt, asks, epoch, version, data, learned, traceparent, started_at,
                       step_since, next_action_at, updated_at)
    SELECT gen_random_uuid(), kind, gen_random_uuid(), definition_version, definition_hash,
           CASE WHEN is_stuck THEN 'COMPENSATING' ELSE status END,
           CASE WHEN is_stuck THEN (ARRAY['TIME_IS_UP', 'NO_ACK', 'CHARGE_DISPUTED'])[1 + n % 3] END,
           CASE WHEN is_stuck THEN 'charge-payment' ELSE step END, CASE WHEN is_stuck THEN 'BACKWARD' ELSE direction END,
           CASE WHEN is_stuck THEN 'undo' END, wait, attempt, asks, epoch, version, data, learned, traceparent, at, at,
           CASE WHEN is_stuck THEN now() + interval '1 day' END, at + interval '30 ms'
      FROM sagas, generate_series(1, 999999) AS n,
           LATERAL (SELECT n % 49 = 0 AND n <= 980000 AS is_stuck, now() - interval '2 s' * (1000000 - n) AS at) AS copy;
    INSERT INTO orders (id, customer_id, state, currency, total_minor, payment_method, lines, saga_id, payment_id,
                        reservation_id, created_at)
    SELECT subject_id, customer_id, CASE WHEN stuck_reason IS NULL THEN state ELSE 'PENDING' END, currency, total_minor,
           payment_method, lines, sagas.id, payment_id, reservation_id, started_at
      FROM sagas, orders WHERE subject_id <> orders.id ORDER BY started_at;
    INSERT INTO saga_interventions (saga_id, actor, action, reason, version)
    SELECT id, 'ann', 'RETRY', 'an outage', n FROM sagas, generate_series(1, 5) AS n WHERE stuck_reason IS NOT NULL;
    ANALYZE sagas, orders, saga_interventions";

#[test]
#[ignore = "a benchmark: make bench-console"]
fn first_pages_with_a_million_sagas() {
    fixture::run(async {
        let fixture = Fixture::start_alone("bench-console", |options| options).await;
        let console = Console::start(&fixture, &[]).await;
        let empty = measure(&console).await;

        let order = fixture.api.place("pm_card_visa", &[("MUG-STONE", 1)]).await;
        fixture.api.ended(&order.order_id).await;
        sqlx::raw_sql(MILLION)
            .execute(&fixture.pools.order)
            .await
            .unwrap();
        // As autovacuum would have done long ago. It must not run during the measurement.
        for sql in ["VACUUM sagas, orders", "CHECKPOINT"] {
            sqlx::raw_sql(sql)
                .execute(&fixture.pools.order)
                .await
                .unwrap();
        }
        let counts = sqlx::query_as("SELECT count(*), count(stuck_reason) FROM sagas");
        let (sagas, stuck): (i64, i64) = counts.fetch_one(&fixture.pools.order).await.unwrap();
        let full = measure(&console).await;

        print_line(&format!(
            "median and maximum of {REQUESTS} requests; the limit for a median is 300 ms"
        ));
        print_line(&format!(
            "{:<48}{:>20}   {sagas} sagas, {stuck} stuck",
            "page", "no sagas"
        ));
        for ((page, empty), full) in PAGES.iter().zip(empty).zip(&full) {
            let text = |(median, max): (Duration, Duration)| {
                format!("{:>6} ms{:>6} ms", median.as_millis(), max.as_millis())
            };
            print_line(&format!("{page:<48}{:>20}{:>20}", text(empty), text(*full)));
        }
        drop(console);
        fixture.remove().await;
        assert!(
            full.iter()
                .all(|(median, _)| *median < Duration::from_millis(300))
        );
    });
}

/// From the request to the last byte of the page.
async fn measure(console: &Console) -> Vec<(Duration, Duration)> {
    let (client, mut results) = (http(), Vec::new());
    for page in PAGES {
        let mut times = Vec::new();
        for _ in 0..REQUESTS {
            let began = Instant::now();
            let response = client
                .get(format!("{}{page}", console.url))
                .send()
                .await
                .unwrap();
            let html = response.error_for_status().unwrap().text().await.unwrap();
            times.push(began.elapsed());
            assert!(!html.contains("notice bad"), "{html}");
        }
        times.sort();
        results.push((times[REQUESTS / 2], times[REQUESTS - 1]));
    }
    results
}

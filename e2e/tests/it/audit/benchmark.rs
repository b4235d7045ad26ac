//! The audit's time and memory: `make bench-audit`.
//!
//! Ten real orders are copied with new ids: their rows, their events on the topics, and their objects in the lists of
//! a card processor that generates each page.

use std::{
    collections::HashMap,
    ops::Range,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use axum::{
    Router,
    extract::{Path, Query},
    routing::get,
};
use futures::{TryStreamExt as _, future::join_all};
use rdkafka::{
    ClientConfig,
    message::{Header, OwnedHeaders},
    producer::{BaseProducer, BaseRecord, Producer as _},
};
use serde_json::Value;
use sqlx::{AssertSqlSafe, PgPool, postgres::PgPoolCopyExt as _};
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tokio::{net::TcpListener, process::Command, task::JoinSet};

use super::SKU;
use crate::fixture::{self, Fixture, print_line};

const ORIGINALS: u32 = 10;
/// Those that the audit reads for each order.
const TABLES: [(Service, &[&str]); 3] = [
    (
        Service::Order,
        &["sagas", "saga_log", "orders", "outbox_events"],
    ),
    (
        Service::Payment,
        &[
            "payments",
            "refunds",
            "ledger_entries",
            "command_guards",
            "outbox_events",
        ],
    ),
    (
        Service::Inventory,
        &[
            "reservations",
            "reservation_lines",
            "stock_journal",
            "command_guards",
            "outbox_events",
        ],
    ),
];
/// In a copy, the number replaces the end of each UUID, and a hash of it follows each id of the card processor.
const NUMBER: &str = "@number@";
const HASH: &str = "@hash@";
const SCATTER: u32 = 2_654_435_761;

#[test]
#[ignore = "takes minutes: make bench-audit"]
#[expect(clippy::disallowed_methods, reason = "a test's own switches")]
fn time_and_memory_of_the_audit() {
    fixture::run(async {
        let program = std::env::var("TERCET_BENCH_PROGRAM").expect("run make bench-audit");
        let sizes = std::env::var("TERCET_BENCH_ORDERS").expect("run make bench-audit");
        let mut fixture = Fixture::start_alone("audit-benchmark", |options| options).await;
        place_originals(&fixture).await;
        for part in fixture::services() {
            fixture.stack.terminate(part).await.unwrap();
        }
        let mut copies = 0;
        for orders in sizes.split_whitespace() {
            let new = copies..orders.parse::<u32>().unwrap() / ORIGINALS - 1;
            copies = new.end;
            join_all(TABLES.map(|(service, tables)| copy(&fixture, service, tables, new.clone())))
                .await;
            let (gateway, _server) = serve_lists(&fixture, copies).await;
            let began = Instant::now();
            let bytes = read_tables(&fixture).await;
            print_line(&format!(
                "{orders} orders, COPY of the same tables: {:.1?}, {} MB",
                began.elapsed(),
                bytes / 1_000_000
            ));
            // GNU time. On macOS, it is in Homebrew's gnu-time.
            let is_macos = cfg!(target_os = "macos");
            let mut audit = Command::new(if is_macos { "gtime" } else { "time" });
            audit.args([
                "-f",
                &format!("{orders} orders, audit: %e s, %U s of user CPU time, %M KiB"),
            ]);
            audit.args([
                &program,
                "audit",
                "--settle",
                "0",
                "--gateway",
                &gateway,
                "--gateway-rate",
                "65535",
            ]);
            assert!(
                audit
                    .envs(fixture.operator_variables())
                    .status()
                    .await
                    .unwrap()
                    .success()
            );
        }
        fixture.remove().await;
    });
}

/// Eight are confirmed, one is refunded and one is declined.
async fn place_originals(fixture: &Fixture) {
    fixture.api.offer(SKU, 1_000_000_000).await;
    for number in 0..ORIGINALS {
        let card = if number == 0 {
            "pm_card_chargeDeclined"
        } else {
            "pm_card_visa"
        };
        let id = fixture.api.place(card, &[(SKU, 1)]).await.order_id;
        fixture.api.ended(&id).await;
        if number == 1 {
            fixture.api.cancel(&id).await.unwrap();
            fixture.api.ended(&id).await;
        }
    }
    fixture.audit().await;
}

/// SQL for the text of `value`, with placeholders in its ids.
fn template(value: &str) -> String {
    let uuids = format!(
        r"regexp_replace({value}::text, '(-[0-9a-f]{{4}}-[0-9a-f]{{4}})[0-9a-f]{{8}}', '\1{NUMBER}', 'g')"
    );
    format!(r"regexp_replace({uuids}, '\m((pi|ch|re|evt|txn)_[0-9A-Za-z]+)', '\1{HASH}', 'g')")
}

async fn copy(fixture: &Fixture, service: Service, tables: &[&str], numbers: Range<u32>) {
    let pool = &fixture.pools[service];
    let last: i64 = sqlx::query_scalar("SELECT max(id) FROM outbox_events")
        .fetch_one(pool)
        .await
        .unwrap();
    for table in tables {
        let columns = sqlx::query_as(
            "SELECT quote_ident(attname), format_type(atttypid, atttypmod) FROM pg_attribute
              WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped AND attidentity = '' AND attgenerated = ''",
        );
        let columns: Vec<(String, String)> = columns.bind(table).fetch_all(pool).await.unwrap();
        let (mut names, mut templates, mut values) = (Vec::new(), Vec::new(), Vec::new());
        for (name, kind) in columns {
            let has_ids = ["uuid", "text", "jsonb"].contains(&&*kind);
            templates.push(if has_ids {
                format!("{} AS {name}", template(&name))
            } else {
                name.clone()
            });
            let value = format!(
                "replace(replace(o.{name}, '{NUMBER}', copy.number), '{HASH}', copy.hash)::{kind}"
            );
            values.push(if has_ids { value } else { format!("o.{name}") });
            names.push(name);
        }
        let [names, templates, values] = [names, templates, values].map(|it| it.join(", "));
        let (first, last) = (numbers.start, numbers.end - 1);
        let sql = format!(
            "SET LOCAL session_replication_role = replica;
             CREATE TABLE IF NOT EXISTS original_{table} AS SELECT {templates} FROM {table} t WHERE t::text !~ 'ADJUST'
                                                             ORDER BY t;
             INSERT INTO {table} ({names}) SELECT {values}
               FROM (SELECT lpad(to_hex(n), 8, '0') AS number, lpad(to_hex(n * {SCATTER} % 4294967296), 8, '0') AS hash
                       FROM generate_series({first}::bigint, {last}) AS n OFFSET 0) AS copy,
                    LATERAL (SELECT * FROM original_{table} WHERE copy.number <> '' OFFSET 0) AS o"
        );
        sqlx::raw_sql(AssertSqlSafe(sql))
            .execute(pool)
            .await
            .unwrap();
    }
    if service == Service::Inventory {
        let sum = "UPDATE stock SET on_hand = (SELECT sum(on_hand_delta) FROM stock_journal WHERE sku = stock.sku)";
        sqlx::raw_sql(sum).execute(pool).await.unwrap();
    }
    sqlx::raw_sql("VACUUM ANALYZE").execute(pool).await.unwrap();
    publish(pool, fixture.stack.brokers(), last).await;
}

async fn publish(pool: &PgPool, brokers: &str, after: i64) {
    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", brokers)
        .set("enable.idempotence", "true");
    let producer: BaseProducer = config.set("compression.type", "lz4").create().unwrap();
    let events = sqlx::query_as::<_, (String, String, String, Vec<String>)>(
        "SELECT topic, aggregate_id, payload::text, ARRAY[event_id::text, event_type, aggregate_version::text]
           FROM outbox_events WHERE id > $1 ORDER BY id",
    );
    let mut events = events.bind(after).fetch(pool);
    while let Some((topic, key, payload, values)) = events.try_next().await.unwrap() {
        let headers = ["ce_id", "ce_type", "ce_aggregateversion"]
            .into_iter()
            .zip(&values);
        let headers = headers.fold(OwnedHeaders::new(), |all, (key, value)| {
            all.insert(Header {
                key,
                value: Some(value),
            })
        });
        let mut record = BaseRecord::to(&topic)
            .key(&key)
            .payload(&payload)
            .headers(headers);
        while let Err((_, refused)) = producer.send(record) {
            producer.flush(fixture::SOON).unwrap();
            record = refused;
        }
        producer.poll(Duration::ZERO);
    }
    producer.flush(fixture::SOON).unwrap();
}

/// Returns the URL of a card processor whose lists have the originals, and then so many copies of them.
async fn serve_lists(fixture: &Fixture, copies: u32) -> (String, JoinSet<std::io::Result<()>>) {
    let mut lists = HashMap::new();
    for name in ["events", "refunds", "disputes", "payment_intents"] {
        let url = format!("{}/v1/{name}?limit=100", fixture.stack.url(Part::Gateway));
        let page = reqwest::Client::new()
            .get(url)
            .bearer_auth("sk_test_e2e")
            .send();
        let page: Value = page.await.unwrap().json().await.unwrap();
        let texts = format!(
            "SELECT it::text, {} FROM jsonb_array_elements($1::jsonb) AS it",
            template("it")
        );
        let texts = sqlx::query_as(AssertSqlSafe(texts)).bind(page["data"].to_string());
        let texts: Vec<(String, String)> = texts.fetch_all(&fixture.pools.order).await.unwrap();
        lists.insert(name.to_owned(), texts);
    }
    let installation = "SELECT id::text FROM installation";
    let installation: String = sqlx::query_scalar(installation)
        .fetch_one(&fixture.pools.payment)
        .await
        .unwrap();
    for (_, template) in lists.values_mut().flatten() {
        *template = template.replace(&format!("{}{NUMBER}", &installation[..28]), &installation);
    }
    let (lists, next) = (Arc::new(lists), Arc::new(Mutex::new(0)));
    // The audit reads one list after the other, each from its start to its end.
    let page = move |Path(name): Path<String>, Query(query): Query<HashMap<String, String>>| async move {
        let (list, mut next) = (&lists[&name], next.lock().unwrap());
        let (first, count) = (
            query.get("starting_after").map_or(0, |_| *next),
            list.len() * (copies as usize + 1),
        );
        *next = count.min(first + 100);
        let object = |at: usize| {
            let (original, template) = &list[at % list.len()];
            let Some(number) = u32::try_from(at / list.len()).unwrap().checked_sub(1) else {
                return original.clone();
            };
            let hash = format!("{:08x}", number.wrapping_mul(SCATTER));
            template
                .replace(NUMBER, &format!("{number:08x}"))
                .replace(HASH, &hash)
        };
        let data: Vec<_> = (first..*next).map(object).collect();
        format!(
            r#"{{"data": [{}], "has_more": {}}}"#,
            data.join(","),
            *next < count
        )
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let mut server = JoinSet::new();
    server.spawn(axum::serve(listener, Router::new().route("/v1/{name}", get(page))).into_future());
    (url, server)
}

/// The baseline. Returns the number of bytes.
async fn read_tables(fixture: &Fixture) -> usize {
    let mut bytes = 0;
    for (service, tables) in TABLES {
        for table in tables {
            let rows = fixture.pools[service]
                .copy_out_raw(&format!("COPY {table} TO STDOUT"))
                .await
                .unwrap();
            bytes += rows
                .try_fold(0, async |sum, it| Ok(sum + it.len()))
                .await
                .unwrap();
        }
    }
    bytes
}

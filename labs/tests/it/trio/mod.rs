//! The three programs together, over gRPC and Kafka.

mod released;
mod system;

use std::{collections::BTreeSet, process::Stdio};

use mini::proto::{OrderStatus, PlaceOrderRequest};
use tercet_testbed::local::{LocalJaeger, LocalPostgres, PostgresOptions};
use tercet_testbed::{kafka, postgres::TestDatabase, short_or_long};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::{net::TcpStream, process::Command};
use tonic::Code;

use self::system::{PROGRAMS, Trio, addresses, get, order_of, terminate};
use crate::process::build_folder;
use crate::rules::crash_points;
use crate::shop::{DECLINED, VISA};
use crate::world::produce;

/// A teapot's reservation expires immediately, and cannot be sold even if the sweeper is late.
const EXPIRE_TEAPOTS: &str = "
    CREATE FUNCTION expire() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        IF NEW.state = 'COMMITTED' THEN RAISE 'wait for the sweeper'; END IF;
        NEW.expires_at = now();
        RETURN NEW;
    END $$;
    CREATE TRIGGER expire BEFORE INSERT OR UPDATE ON reservations
    FOR EACH ROW WHEN (NEW.product = 'teapot') EXECUTE FUNCTION expire()";

/// At each point, with an order that is confirmed, one that is declined, and one that is refunded.
async fn crash_everywhere(program: &'static str, mut points: BTreeSet<String>) {
    points.extend(crash_points(&[
        program,
        "relay.rs",
        "consumer.rs",
        "inbox.rs",
    ]));
    let trio = Trio::start(&[]).await;
    trio.sql("inventory", EXPIRE_TEAPOTS).await;

    for (point, round) in points.iter().zip(1..) {
        trio.crashes.set(0);
        trio.restart(program, point).await;
        Box::pin(trio.hurried(async {
            for (product, card) in [("mug", VISA), ("mug", DECLINED), ("teapot", VISA)] {
                trio.place(order_of(product, card)).await;
            }
            trio.until(point, async || (trio.crashes.get() == 1).then_some(()))
                .await;
            assert_eq!(trio.judge().await, [round; 3], "after {point}");
        }))
        .await;
    }
    eprintln!(
        "{program} was killed at {} points: {points:?}",
        points.len()
    );
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn order_survives_a_crash_at_each_point() {
    crash_everywhere("order", BTreeSet::new()).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn payment_survives_a_crash_at_each_point() {
    let mut points = crash_points(&["guard.rs", "step.rs"]);
    // Its only guarded step, the invoice, has no undo.
    points.remove("guard.reversed");
    crash_everywhere("payment", points).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn inventory_survives_a_crash_at_each_point() {
    crash_everywhere("inventory", crash_points(&["guard.rs", "step.rs"])).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn each_order_of_a_sale_is_confirmed_or_refused_without_a_charge() {
    let trio = Trio::start(&[]).await;
    let orders: i64 = short_or_long(150, 1000);
    let half = orders / 2;
    // The judge expects the same sum of both products.
    let available = format!("CASE product WHEN 'teapot' THEN {half} ELSE 1500 - {half} END");
    trio.sql(
        "inventory",
        &format!("UPDATE stock SET available = {available}"),
    )
    .await;

    for _ in 0..orders {
        trio.place(order_of("teapot", "pm_sim_slow")).await;
    }
    for left in (0..orders).rev().step_by(25) {
        let pending = trio
            .count("inventory", "reservations WHERE state = 'PENDING'")
            .await;
        assert!(pending < 60, "{pending} reservations are ageing");
        trio.until_count(
            "order",
            &format!("(SELECT FROM orders WHERE status = 'Placed' OFFSET {left}) AS more"),
            0,
        )
        .await;
    }
    assert_eq!(trio.judge().await, [half, half, 0]);
}

#[tokio::test]
async fn reply_for_an_unknown_step_holds_up_no_other() {
    let trio = Trio::start(&[]).await;
    let replies = r#"INSERT INTO outbox (aggregate, version, name, payload, traceparent)
        SELECT n, 1, 'Reply', '{"step": "book"}', '' FROM generate_series(1, 20) AS n"#;
    trio.sql("inventory", replies).await;
    trio.place(order_of("mug", VISA)).await;
    assert_eq!(trio.judge().await, [1, 0, 0]);
}

#[tokio::test]
async fn text_on_the_topics_holds_up_no_order() {
    let trio = Trio::start(&[]).await;
    for program in PROGRAMS {
        for partition in 0..2 {
            produce(&trio.topic(program), partition, Some("hello")).await;
        }
    }
    trio.place(order_of("mug", VISA)).await;
    assert_eq!(trio.judge().await, [1, 0, 0]);
}

#[tokio::test]
async fn cancelled_order_names_its_reason() {
    let trio = Trio::start(&[]).await;
    trio.sql("inventory", EXPIRE_TEAPOTS).await;
    trio.sql("order", "INSERT INTO prices VALUES ('without-stock', 1)")
        .await;
    let too_many = PlaceOrderRequest {
        quantity: 1001,
        ..order_of("mug", VISA)
    };
    let mut placed = Vec::new();
    for (order, reason) in [
        (order_of("mug", VISA), ""),
        (order_of("without-stock", VISA), "UNKNOWN_PRODUCT"),
        (too_many, "SOLD_OUT"),
        (order_of("mug", DECLINED), "CARD_DECLINED"),
        (order_of("teapot", VISA), "RESERVATION_EXPIRED"),
    ] {
        placed.push((trio.place(order).await, reason));
    }
    Box::pin(trio.hurried(async { assert_eq!(trio.judge().await, [1, 3, 1]) })).await;

    trio.stop("payment").await;
    placed.push((trio.place(order_of("mug", VISA)).await, "TIMED_OUT"));
    Box::pin(trio.hurried(async {
        trio.until_count("order", "sagas WHERE state = 'charge'", 1)
            .await;
        trio.sql("order", "UPDATE sagas SET since = since - interval '1 h'")
            .await;
        trio.until_count("order", "sagas WHERE state = 'refund'", 1)
            .await;
        trio.restart("payment", "").await;
        assert_eq!(trio.judge().await, [1, 4, 1]);
    }))
    .await;

    for (id, reason) in placed {
        assert_eq!(trio.progress(&id).await.reason, reason);
    }
}

#[tokio::test]
async fn rejected_order_names_its_cause_and_leaves_its_key_free() {
    let trio = Trio::start(&[]).await;
    let order = order_of("teapot", VISA);
    for (product, quantity, cents, code, cause) in [
        ("teapot", 400, 1, Code::FailedPrecondition, "1600000 cents"),
        ("teapot", 1, 4001, Code::FailedPrecondition, "4000 cents"),
        ("tepot", 1, 0, Code::NotFound, "UNKNOWN_PRODUCT: tepot"),
        ("teapot", i64::MAX, 0, Code::InvalidArgument, "quantity"),
    ] {
        let mut request = order.clone();
        (request.product, request.quantity, request.cents) = (product.to_owned(), quantity, cents);
        let status = trio.client().place_order(request).await.unwrap_err();
        assert!(
            status.code() == code && status.message().contains(cause),
            "{status}"
        );
    }
    trio.place(order).await;
    assert_eq!(trio.judge().await, [1, 0, 0]);
    assert_eq!(trio.books().await["charges"][0]["amount"], 4000);
}

#[tokio::test]
async fn program_starts_on_the_database_of_a_newer_one() {
    let trio = Trio::start(&[]).await;
    let newer = "INSERT INTO _sqlx_migrations VALUES (99, '99_newer.sql', now(), true, '', 0)";
    trio.sql("order", newer).await;
    trio.start_programs().await;
    trio.place(order_of("mug", VISA)).await;
    assert_eq!(trio.judge().await, [1, 0, 0]);
}

#[tokio::test]
async fn order_at_an_unknown_step_is_stuck() {
    let trio = Trio::start(&[]).await;
    let id = trio.place(order_of("mug", VISA)).await;
    trio.judge().await;
    trio.sql("order", "UPDATE sagas SET state = 'book'").await;
    let progress = trio.progress(&id).await;
    assert_eq!(
        (progress.status(), &*progress.step),
        (OrderStatus::Stuck, "book")
    );
}

#[tokio::test]
async fn sigterm_lets_a_charge_finish() {
    let trio = Trio::start(&[]).await;
    trio.place(order_of("mug", "pm_sim_slow")).await;
    trio.until_count("payment", "payments", 1).await;
    for program in ["payment", "order", "inventory"] {
        assert!(trio.terminate(program).await.success(), "{program}");
        assert!(!trio.is_healthy(program).await, "{program}");
    }
    assert_eq!(trio.count("payment", "jobs").await, 0);

    for program in PROGRAMS {
        trio.restart(program, "").await;
    }
    Box::pin(trio.hurried(async { assert_eq!(trio.judge().await, [1, 0, 0]) })).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn shutdown_abandons_hanging_work_and_warns_despite_a_mistyped_level() {
    let trio = Trio::start(&[("RUST_LOG", "inof")]).await;
    let hang = "
        CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN PERFORM pg_sleep(3600); RETURN NEW; END';
        CREATE TRIGGER hang BEFORE INSERT ON payments EXECUTE FUNCTION hang()";
    trio.sql("payment", hang).await;
    trio.place(order_of("mug", VISA)).await;
    let hanging = "pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'";
    trio.until_count("payment", hanging, 1).await;

    assert_eq!(trio.terminate("payment").await.code(), Some(1));
    assert!(trio.log().contains("work is still running"));
    let wake = format!("SELECT pg_terminate_backend(pid) FROM {hanging}");
    trio.sql("payment", &wake).await;
}

#[tokio::test]
async fn stuck_order_with_unreadable_data_is_refunded_under_its_id() {
    let trio = Trio::start(&[]).await;
    trio.sql(
        "inventory",
        "ALTER TABLE reservations ADD CHECK (state <> 'COMMITTED')",
    )
    .await;
    let order = order_of("mug", VISA);
    let id = trio.place(order.clone()).await;
    // The first is invalid, and the second reuses the key.
    for cents in [-1, 1] {
        let answer = trio
            .client()
            .place_order(PlaceOrderRequest {
                cents,
                ..order.clone()
            })
            .await;
        assert_eq!(answer.unwrap_err().code(), Code::InvalidArgument);
    }

    Box::pin(trio.hurried(async {
        trio.until_count("order", "sagas WHERE state = 'ship'", 1)
            .await;
        trio.sql(
            "order",
            "UPDATE sagas SET data = '7', since = since - interval '1 h'",
        )
        .await;
        trio.until_count("order", "sagas WHERE stuck", 1).await;
        let progress = trio.progress(&id).await;
        assert_eq!(
            (progress.status(), &*progress.step),
            (OrderStatus::Stuck, "ship")
        );

        trio.sql("inventory", "UPDATE reservations SET expires_at = now()")
            .await;
        assert_eq!(trio.judge().await, [0, 0, 1]);
    }))
    .await;
    assert_eq!(trio.books().await["refunds"][0]["idempotency_key"], id);
}

#[tokio::test]
async fn database_is_shared_by_copies_and_not_by_programs() {
    let database = Box::pin(TestDatabase::from_sql("listings", &[])).await;
    // A program that has its tables stops at the invalid address.
    let error_of = async |program| {
        let mut command = Command::new(build_folder().join(program));
        command
            .env("DATABASE_URL", database.url())
            .env("KAFKA_BROKERS", kafka::brokers())
            .env("INVENTORY_ADDR", "invalid");
        let output = command
            .output()
            .await
            .expect("make listings builds the programs");
        String::from_utf8(output.stderr).unwrap()
    };

    let (first, second) = tokio::join!(error_of("order"), error_of("order"));
    for error in [first, second] {
        assert!(error.contains("must be HOST:PORT"), "{error}");
    }
    let error = error_of("inventory").await;
    assert!(error.contains("the database is order's"), "{error}");
}

#[tokio::test]
#[ignore = "needs jaeger: make test-all"]
async fn jaeger_has_one_trace_of_an_order_across_grpc_and_kafka() {
    let jaeger = LocalJaeger::start().await.unwrap();
    let variables = [
        ("OTEL_EXPORTER_OTLP_ENDPOINT", jaeger.otlp_url()),
        ("RUST_LOG", "error"),
    ];
    let trio = Trio::start(&variables).await;
    let id = trio.place(order_of("mug", VISA)).await;
    trio.progress(&id).await;

    let expected = [
        "order /shop.Orders/PlaceOrder > order send",
        "order send > inventory /shop.Inventory/Reserve",
        "inventory /shop.Inventory/Reserve > inventory publish",
        "inventory publish > order consume",
        "order send > payment /shop.Payment/Charge",
        "payment /shop.Payment/Charge > payment job",
        "payment job > payment publish",
        "payment publish > order consume",
        "order send > payment /shop.Payment/Invoice",
        "order consume > order publish",
        "order publish > payment consume",
    ];
    let whole_trace = async || {
        let found = get(format!(
            "{}/api/v3/traces?query.service_name=order&query.num_traces=1\
             &query.start_time_min=2000-01-01T00:00:00Z&query.start_time_max=2200-01-01T00:00:00Z",
            jaeger.query_url()
        ))
        .await;
        let id =
            found["result"]["resourceSpans"][0]["scopeSpans"][0]["spans"][0]["traceId"].as_str()?;
        let found = get(format!("{}/api/traces/{id}", jaeger.query_url())).await;
        let trace = &found["data"][0];
        let spans = trace["spans"].as_array()?;
        let name = |span: &serde_json::Value| {
            let program = &trace["processes"][span["processID"].as_str()?]["serviceName"];
            Some(format!(
                "{} {}",
                program.as_str()?,
                span["operationName"].as_str()?
            ))
        };
        let edges = spans.iter().filter_map(|child| {
            let parent = spans
                .iter()
                .find(|it| it["spanID"] == child["references"][0]["spanID"])?;
            Some(format!("{} > {}", name(parent)?, name(child)?))
        });
        let edges: BTreeSet<_> = edges.collect();
        expected
            .iter()
            .all(|it| edges.contains(*it))
            .then_some((spans.len(), edges))
    };
    let (spans, edges) = trio.until("one trace has all edges", whole_trace).await;
    eprintln!("{spans} spans of {PROGRAMS:?}: {edges:#?}");

    let names = get(format!(
        "{}/api/v3/operations?service=order",
        jaeger.query_url()
    ));
    let names = names.await.to_string();
    assert!(
        names.contains("PlaceOrder") && !names.contains("GetOrder"),
        "{names}"
    );
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn demo_shows_three_endings_and_leaves_no_program() {
    // The names of its databases are fixed, so it cannot share a server.
    let postgres = LocalPostgres::start_with(PostgresOptions::default(), &["fsync=off"])
        .await
        .unwrap();
    let addresses = addresses();
    let mut demo = Command::new(build_folder().join("demo"))
        .envs(addresses.clone())
        .env("POSTGRES_URL", postgres.url())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("make listings builds the programs");
    // Its end would stop the demo too.
    let _input = demo.stdin.take();

    let mut lines = BufReader::new(demo.stdout.take().unwrap()).lines();
    for expected in [
        "Confirmed",
        "Cancelled CARD_DECLINED",
        "Cancelled RESERVATION_EXPIRED",
        "grpcurl",
    ] {
        let mut next_line = async || lines.next_line().await.unwrap().expect(expected);
        while !next_line().await.contains(expected) {}
    }

    assert!(terminate(&mut demo).await.success());
    for (name, address) in addresses {
        assert!(TcpStream::connect(address).await.is_err(), "{name}");
    }
}

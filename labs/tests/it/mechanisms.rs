//! What the listings promise beyond the tests for ports.

use mini::{inventory::stock, order::saga, relay};
use serde_json::{Value, json};
use sqlx::{PgPool, postgres::PgPoolOptions};
use tercet_testbed::kafka;
use uuid::Uuid;

use crate::process::{ERROR, request};
use crate::shop::{Order, VISA};
use crate::world::{Network, World, produce};

#[tokio::test]
async fn orders_of_a_sale_wait_without_stock_or_budget() {
    let w = World::new().await;
    for _ in 0..50 {
        w.call(&Order::of(1, "mug").place()).await;
    }
    let last = w.place(Order::of(1, "mug"), "Confirmed").await;
    w.network.set(Network::LosesOutcomes);
    for _ in 0..51 {
        w.call(&request("saga")).await;
        w.sql("UPDATE sagas SET due_at = due_at + interval '1 h'")
            .await;
    }
    assert_eq!(w.count("reservations").await, 50);

    // After an hour, the others have ended.
    w.make_overdue().await;
    w.sql("UPDATE sagas SET due_at = NULL").await;
    w.steps(2).await;
    w.network.set(Network::Reliable);
    w.finish_sagas().await;
    assert_eq!(w.state(&last).await, "Confirmed");
}

#[tokio::test]
async fn acknowledged_command_is_not_repeated_while_its_reply_lags() {
    let w = World::new().await;
    w.place(Order::of(501, "teapot"), "Cancelled").await;
    // The command is acknowledged, and its reply is not applied.
    w.crash(&request("saga"), "saga.finished").await;
    let waiting = "sagas WHERE state = 'reserve' AND due_at >= since + interval '1 min'";
    assert_eq!(w.count(waiting).await, 1);
    w.judge().await;
}

#[tokio::test]
async fn late_ack_does_not_delay_the_next_step() {
    let w = World::new().await;
    w.place(Order::paid_by(VISA), "Confirmed").await;
    let late = w.pause_at(&request("saga"), "saga.sent").await;
    w.steps(1).await;
    assert_eq!(late.resume().await, true);
    let due = "sagas WHERE state = 'charge' AND due_at <= now()";
    assert_eq!(w.count(due).await, 1);
}

#[tokio::test]
async fn unreadable_records_are_stored_and_skipped() {
    let w = World::new().await;
    let confirmed = |customer: Value| {
        let event = json!({
            "id": Uuid::now_v7(), "aggregate": "1", "version": 2, "name": "OrderConfirmed",
            "payload": { "customer": customer, "product": "mug", "quantity": 1, "cents": 2500 },
        });
        Some(event.to_string())
    };
    // Too long for an index, also after compression.
    let long: String = (0..500).map(|_| Uuid::now_v7().to_string()).collect();
    let unreadable = [
        Some("hello".to_owned()),
        None,
        confirmed(json!(7)),
        confirmed(json!("a\0b")),
        confirmed(json!(long)),
    ];
    w.create_topic().await;
    for payload in unreadable.iter().chain([&confirmed(json!("ada"))]) {
        produce(&w.topic, 0, payload.as_deref()).await;
    }

    w.consume().await;
    assert_eq!(w.points().await, 10);
    let log = std::fs::read_to_string(&w.log).unwrap();
    for (offset, payload) in unreadable.iter().enumerate() {
        let place = format!("{}, partition 0, offset {offset}", w.topic);
        assert!(log.contains(&place), "no {place} in {log}");
        let stored = format!(
            "jsonb_agg(convert_from(payload, 'UTF8')) FROM dead_letters WHERE place = '{place}'"
        );
        assert_eq!(w.select(&stored).await, json!([payload]));
    }
}

#[tokio::test]
async fn unreadable_record_that_cannot_be_stored_is_not_skipped() {
    let w = World::new().await;
    w.create_topic().await;
    produce(&w.topic, 0, Some("hello")).await;
    w.sql("ALTER TABLE dead_letters RENAME TO away").await;
    let consumer = w.begin(&request("consume")).await;
    assert!(consumer.try_until("consumer.committed").await.is_err());
    assert_eq!(w.lag().await, 1);

    w.sql("ALTER TABLE away RENAME TO dead_letters").await;
    w.consume().await;
    assert_eq!(w.count("dead_letters").await, 1);
}

#[tokio::test]
async fn order_costs_the_price_of_its_first_request() {
    let w = World::new().await;
    let stated = Order::of(2, "mug");
    let first = w.place(stated.clone(), "Confirmed").await;
    w.sql("UPDATE prices SET cents = 3000").await;
    assert_eq!(w.call(&stated.place()).await, first.id);
    assert_eq!(w.call(&Order::of(2, "mug").place()).await, ERROR);

    let mut unstated = Order::of(2, "mug");
    unstated.details["cents"] = 0.into();
    unstated.id = w.call(&unstated.place()).await.as_str().unwrap().to_owned();
    unstated.details["cents"] = 6000.into();
    w.expected.borrow_mut().push((unstated, "Confirmed"));
    w.judge().await;
}

#[tokio::test]
async fn relay_has_no_transaction_while_it_sends() {
    let w = World::new().await;
    w.place(Order::paid_by(VISA), "Confirmed").await;
    let _sending = w.pause_at(&request("relay"), "relay.sent").await;
    let open =
        "pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'";
    assert_eq!(w.count(open).await, 0);
}

#[tokio::test]
async fn event_names_its_order_and_not_the_card() {
    let w = World::new().await;
    let order = w.place(Order::paid_by(VISA), "Confirmed").await;
    w.judge().await;
    for record in kafka::read_all(&w.topic).await {
        let event: Value = serde_json::from_slice(&record.payload).unwrap();
        assert_eq!(event["aggregate"], order.id);
        assert!(!event.to_string().contains(VISA), "{event}");
    }
}

#[tokio::test]
async fn refusal_leaves_nothing_that_it_has_written() {
    let w = World::new().await;
    let write_in_each_reserve = "
        CREATE FUNCTION write() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN INSERT INTO points VALUES (gen_random_uuid(), 1); RETURN NULL; END';
        CREATE TRIGGER write BEFORE UPDATE ON stock EXECUTE FUNCTION write()";
    w.sql(write_in_each_reserve).await;
    assert_eq!(w.execute(&Order::of(1, "teapot"), "reserve").await, true);
    assert_eq!(w.execute(&Order::of(500, "teapot"), "reserve").await, false);
    assert_eq!(w.points().await, 1);
}

#[tokio::test]
async fn unknown_card_is_declined_unless_another_attempt_can_charge() {
    let w = World::new().await;
    let change_keys = "UPDATE payments SET round = round + 1";
    let order = Order::paid_by("pm_card_mistyped");
    assert_eq!(w.execute(&order, "charge").await, false);
    w.sql(change_keys).await;
    assert_eq!(w.execute(&order.with("card", VISA), "charge").await, ERROR);
    assert_eq!(w.payment(&order).await.cents(), (0, 0));

    let order = Order::paid_by("pm_card_mistyped");
    let rejected = w
        .pause_at(&order.command("charge"), "processor.answered")
        .await;
    w.sql(change_keys).await;
    assert_eq!(w.execute(&order.with("card", VISA), "charge").await, true);
    assert_eq!(rejected.resume().await, ERROR);
}

#[tokio::test]
async fn text_that_a_consumer_cannot_store_is_rejected() {
    let w = World::new().await;
    for field in ["customer", "product", "card"] {
        let order = Order::paid_by(VISA).with(field, &"x".repeat(256));
        assert_eq!(w.call(&order.place()).await, ERROR, "{field}");
    }
}

#[tokio::test]
async fn saga_that_lacks_a_newer_field_finishes() {
    let w = World::new().await;
    w.place(Order::paid_by(VISA), "Confirmed").await;
    w.sql("UPDATE sagas SET data = data - 'customer'").await;
    w.judge().await;
}

#[tokio::test]
async fn saga_at_an_unknown_step_holds_up_no_other() {
    let w = World::new().await;
    w.place(Order::paid_by(VISA), "Confirmed").await;
    w.sql("UPDATE sagas SET state = 'book'").await;
    let other = w.place(Order::paid_by(VISA), "Confirmed").await;
    for _ in 0..6 {
        w.call(&request("saga")).await;
    }
    assert_eq!(w.state(&other).await, "Confirmed");
    assert_eq!(w.count("sagas WHERE stuck").await, 1);

    w.sql("UPDATE sagas SET state = 'reserve' WHERE stuck")
        .await;
    w.judge().await;
}

#[tokio::test]
async fn step_after_the_pivot_backs_off_and_becomes_stuck() {
    let w = World::new().await;
    let order = w.place(Order::paid_by(VISA), "Confirmed").await;
    w.steps(3).await;
    w.network.set(Network::LosesOutcomes);
    for seconds in [2, 4, 8, 16, 32, 60, 60] {
        let before = w.select("now()").await;
        w.steps(1).await;
        let before = before.as_str().unwrap();
        let set_at = format!("due_at - interval '{seconds} s'");
        let paused = format!("sagas WHERE NOT stuck AND {set_at} BETWEEN '{before}' AND now()");
        assert_eq!(w.count(&paused).await, 1, "{seconds} s");
    }

    w.make_overdue().await;
    w.steps(1).await;
    assert_eq!(w.state(&order).await, "invoice");
    assert_eq!(w.select("stuck FROM sagas").await, true);

    w.network.set(Network::Reliable);
    w.judge().await;
    assert_eq!(w.select("stuck FROM sagas").await, false);
    assert_eq!(w.count("invoices").await, 1);
}

/// Table rows and index entries. `db` has one connection.
async fn rows_read(db: &PgPool) -> i64 {
    sqlx::raw_sql("SELECT pg_stat_force_next_flush()")
        .execute(db)
        .await
        .unwrap();
    let sql = "SELECT ((SELECT sum(seq_tup_read) FROM pg_stat_user_tables)
                     + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes))::bigint";
    sqlx::query_scalar(sql).fetch_one(db).await.unwrap()
}

#[tokio::test]
async fn polls_read_few_rows_of_large_tables() {
    let w = World::new().await;
    let fill = "
        CREATE TABLE ids AS SELECT gen_random_uuid() AS id, n FROM generate_series(1, 40000) AS n;
        INSERT INTO outbox (aggregate, version, name, payload, traceparent) SELECT id, 1, '', '{}', '' FROM ids;
        INSERT INTO reservations SELECT id, 'mug', 1, 'PENDING', now() + interval '15 min' FROM ids;
        INSERT INTO sagas (id, data, traceparent, state, since)
        SELECT id, '{}', '', 'reserve', CASE WHEN n % 2 = 0 THEN now() END FROM ids;
        DROP TABLE ids";
    w.sql(fill).await;
    let db = PgPoolOptions::new()
        .max_connections(1)
        .connect(w.database.url())
        .await
        .unwrap();

    // Without statistics, and with them.
    for _ in 0..2 {
        let before = rows_read(&db).await;
        relay::pass(&db, |_| async { Ok(()) }).await.unwrap();
        saga::pass(&db, |_| async { Ok(()) }).await.unwrap();
        stock::sweep(&db).await.unwrap();
        let read = rows_read(&db).await - before;
        eprintln!("three polls read {read} rows");
        assert!((1..100).contains(&read));
        w.sql("ANALYZE").await;
    }
}

#[test]
fn each_program_can_be_spawned() {
    fn can_be_spawned(_: impl Future + Send + 'static) {}
    can_be_spawned(mini::order::run());
    can_be_spawned(mini::payment::run());
    can_be_spawned(mini::inventory::run());
}

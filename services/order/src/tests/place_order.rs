use std::time::Duration;

use serde_json::Value;
use tercet_contracts::{
    events::v1 as events,
    order::v1::{self as pb, order::State},
    payment::v1::HoldPaymentRequest,
};
use tercet_testbed::eventually;
use tonic::Code;
use uuid::Uuid;

use super::fixture::{
    Fixture, WITHIN, a_basket, error, fields, fresh_key, is_replayed, keyed, line,
};

#[tokio::test]
async fn order_saga_event_and_key_are_saved_together() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;

    assert_eq!(order.state(), State::Pending);
    assert_eq!(order.stage, "stock is being reserved");
    assert_eq!(order.total_minor, 2 * 890 + 1_900);
    assert_eq!(order.lines[0].unit_price_minor, 890);
    assert_eq!(fixture.events(&order).await, ["OrderPlaced"]);
    let (payload, headers): (Value, Value) =
        sqlx::query_as("SELECT payload, headers FROM outbox_events")
            .fetch_one(fixture.database.pool())
            .await
            .unwrap();
    assert_eq!(payload["orderId"], *order.order_id);
    assert_eq!(payload["totalMinor"], "3680");
    assert!(payload["occurredAt"].as_str().unwrap().ends_with('Z'));
    assert_eq!(headers["ce_correlationid"], *order.saga_id);
    // Only outcomes have a command id.
    assert_eq!(headers.get("ce_commandid"), None);
    for table in [
        "SELECT count(*) FROM orders WHERE version = 1",
        "SELECT count(*) FROM sagas WHERE subject_id = (SELECT id FROM orders)",
        "SELECT count(*) FROM idempotency_keys WHERE response IS NOT NULL",
    ] {
        assert_eq!(fixture.count(table).await, 1, "{table}");
    }
}

#[tokio::test]
async fn reference_reaches_the_response_and_the_hold() {
    let fixture = Fixture::new().await;
    let mut basket = a_basket();
    (basket.reference, basket.customer_present) = ("A-1001".to_owned(), true);
    let placed = fixture.service.place_as(basket, &fresh_key()).await;
    let order = placed.unwrap().into_inner().order.unwrap();
    assert_eq!(order.reference, "A-1001");

    let reserved = events::StockReserved::default();
    fixture
        .deliver(&order, "reserve-stock:forward", &reserved)
        .await;
    let hold = fixture
        .fakes
        .wait_for(&order.saga_id, "hold-payment:forward")
        .await;
    assert_eq!(hold.request::<HoldPaymentRequest>().reference, "A-1001");
}

#[tokio::test]
async fn repeated_call_returns_the_first_response() {
    let fixture = Fixture::new().await;
    let key = fresh_key();
    let first = fixture.service.place(&key).await.unwrap();
    assert!(!is_replayed(&first));
    let first = first.into_inner();
    let id = &first.order.as_ref().unwrap().order_id;
    // Changes the order, but not the stored response.
    fixture.service.cancel(id, &fresh_key()).await.unwrap();

    for instance in [&fixture.service, &fixture.second_instance().await] {
        let again = instance.place(&key).await.unwrap();
        assert!(is_replayed(&again));
        assert_eq!(again.into_inner(), first);
    }
    assert_eq!(fixture.count("SELECT count(*) FROM orders").await, 1);
}

#[tokio::test]
async fn key_cannot_be_reused_for_another_request() {
    let fixture = Fixture::new().await;
    let key = fresh_key();
    fixture.service.place(&key).await.unwrap();
    let mut other = a_basket();
    other.lines = vec![line("MUG-STONE", 1)];
    let refused = error(fixture.service.place_as(other, &key).await);
    assert_eq!(refused.code, Code::InvalidArgument);
    assert_eq!(refused.reason, "IDEMPOTENCY_KEY_REUSED");
    assert_eq!(fixture.count("SELECT count(*) FROM orders").await, 1);
}

/// The second call's insert waits for the first, and cannot see what the first committed.
#[tokio::test]
async fn call_that_waited_for_another_instance_returns_its_order() {
    let fixture = Fixture::new().await;
    let other = fixture.second_instance().await;
    let key = fresh_key();
    // The first call claims the key and then waits for this lock.
    let mut lock = fixture.database.pool().begin().await.unwrap();
    sqlx::query("LOCK TABLE sagas IN EXCLUSIVE MODE")
        .execute(&mut *lock)
        .await
        .unwrap();
    let waiting = async |wanted: i64| {
        eventually("calls wait for a lock", WITHIN, async || {
            let query = "SELECT count(*) FROM pg_stat_activity
                          WHERE datname = current_database() AND wait_event_type = 'Lock'
                            AND query LIKE '%INSERT INTO %'";
            (fixture.count(query).await >= wanted).then_some(())
        })
        .await;
    };
    let first = fixture.service.place(&key);
    let second = async {
        waiting(1).await;
        other.place(&key).await
    };
    let release = async {
        waiting(2).await;
        lock.rollback().await.unwrap();
    };
    let (first, second, ()) = tokio::join!(first, second, release);
    let (first, second) = (first.unwrap(), second.unwrap());
    assert!(!is_replayed(&first));
    assert!(is_replayed(&second));
    assert_eq!(first.into_inner(), second.into_inner());
}

#[tokio::test]
async fn all_invalid_fields_are_reported_together() {
    let fixture = Fixture::new().await;
    let basket = pb::PlaceOrderRequest {
        customer_id: "a\0b".to_owned(),
        currency: "EURO".to_owned(),
        payment_method: String::new(),
        lines: vec![line("TEA-GREEN-100G", 0), line("NO-SUCH-THING", 1)],
        validate_only: false,
        ..Default::default()
    };
    let refused = error(fixture.service.orders.clone().place_order(basket).await);
    assert_eq!(refused.code, Code::InvalidArgument);
    assert_eq!(refused.reason, "INVALID_REQUEST");
    assert_eq!(
        fields(&refused),
        [
            "idempotency-key",
            "customer_id",
            "currency",
            "payment_method",
            "lines[0].quantity",
            "lines[1].sku",
        ]
    );
}

#[tokio::test]
async fn corrected_request_can_use_the_same_key() {
    let fixture = Fixture::new().await;
    let key = fresh_key();
    let mut basket = a_basket();
    basket.lines = vec![line("NO-SUCH-THING", 1)];
    let refused = error(fixture.service.place_as(basket, &key).await);
    assert_eq!(fields(&refused), ["lines[0].sku"]);
    assert_eq!(
        fixture.count("SELECT count(*) FROM idempotency_keys").await,
        0
    );
    fixture.service.place(&key).await.unwrap();
}

#[tokio::test]
async fn invalid_keys_are_rejected() {
    let fixture = Fixture::new().await;
    for key in ["with space", &"k".repeat(256)] {
        let refused = error(fixture.service.place(key).await);
        assert_eq!(fields(&refused), ["idempotency-key"], "{key}");
    }
}

#[tokio::test]
async fn validate_only_prices_and_saves_nothing() {
    let fixture = Fixture::new().await;
    let mut basket = a_basket();
    basket.validate_only = true;
    let mut orders = fixture.service.orders.clone();
    let order = orders.place_order(basket.clone()).await.unwrap();
    let order = order.into_inner().order.unwrap();
    assert_eq!(order.total_minor, 3_680);
    assert_eq!(order.order_id, "");
    assert_eq!(order.state(), State::Unspecified);
    // The key is not claimed either.
    let key = fresh_key();
    orders.place_order(keyed(basket, &key)).await.unwrap();
    for table in [
        "SELECT count(*) FROM orders",
        "SELECT count(*) FROM sagas",
        "SELECT count(*) FROM outbox_events",
        "SELECT count(*) FROM idempotency_keys",
    ] {
        assert_eq!(fixture.count(table).await, 0, "{table}");
    }
    assert!(!is_replayed(&fixture.service.place(&key).await.unwrap()));
}

/// Also leaves no open transaction on a pooled connection.
#[tokio::test]
async fn timed_out_calls_place_one_order_or_none() {
    let fixture = Fixture::new().await;
    for n in 0..60_u64 {
        let key = fresh_key();
        let mut request = keyed(a_basket(), &key);
        request.set_timeout(Duration::from_micros(100 + n * 150));
        let _either = fixture.service.orders.clone().place_order(request).await;
        fixture.service.place(&key).await.unwrap();
    }
    assert_eq!(fixture.count("SELECT count(*) FROM orders").await, 60);
    assert_eq!(fixture.count("SELECT count(*) FROM sagas").await, 60);
    eventually("no transaction left open", WITHIN, async || {
        let open = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()
                       AND usename = 'order_service' AND state = 'idle in transaction'";
        (fixture.count(open).await == 0).then_some(())
    })
    .await;
}

#[tokio::test]
async fn another_instance_resumes_an_order_after_a_crash() {
    let mut fixture = Fixture::new().await;
    // As after a crash right after the commit: the command must be sent again.
    let order = fixture.placed_order().await;
    fixture.service.stop().await;
    let sent = fixture.fakes.received().len();
    sqlx::query("UPDATE sagas SET next_action_at = now() WHERE id = $1")
        .bind(Uuid::parse_str(&order.saga_id).unwrap())
        .execute(fixture.database.pool())
        .await
        .unwrap();
    let pool = fixture.database.pool_as("order_service").await;
    let _other = fixture.replace_service(pool).await;
    eventually("the command is resent", WITHIN, async || {
        (fixture.fakes.received().len() > sent).then_some(())
    })
    .await;
}

#[tokio::test]
async fn amounts_that_the_processor_refuses_start_no_saga() {
    let fixture = Fixture::new().await;
    for (currency, price, field, problem) in [
        ("EUR", 49, "lines", "minimum of 0.50 EUR"),
        ("JPY", 49, "lines", "minimum of 50 JPY"),
        ("USD", 100_000_000, "lines", "maximum of 999999.99 USD"),
        ("KWD", 5_124, "lines", "5.124 KWD must end in 0"),
        ("ISK", 500, "currency", "ISK is not supported"),
    ] {
        sqlx::query("INSERT INTO products VALUES ($1, 'a product', $1, $2)")
            .bind(currency)
            .bind(price)
            .execute(fixture.database.pool())
            .await
            .unwrap();
        let mut basket = a_basket();
        (basket.currency, basket.lines) = (currency.to_owned(), vec![line(currency, 1)]);
        let error = error(fixture.service.place_as(basket, &fresh_key()).await);
        assert_eq!(fields(&error), [field]);
        assert!(
            error.violations[0].description.contains(problem),
            "{error:?}"
        );
    }
    assert_eq!(fixture.count("SELECT count(*) FROM sagas").await, 0);
}

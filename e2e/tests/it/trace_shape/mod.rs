//! One order is one trace, from the client's call through every command, outcome and call of the
//! card processor, also if the order service crashes in between.
//!
//! The test reads the traces from Jaeger and compares the whole tree.

mod demo;
mod hold;
pub(crate) mod jaeger;
mod names;
mod shape;
mod tracestate;

use std::time::Duration;

use tercet_contracts::order::v1::{Order, order::State};
use tercet_harness::stack::{Part, StackOptions, Timings};
use tercet_order_model::saga::steps::CHARGE_PAYMENT;
use tercet_testbed::{eventually, kafka, local::LocalJaeger};
use tokio::{
    process::Command,
    time::{Instant, sleep},
};

use crate::{
    confirmed_order::{self, COMMANDS},
    fixture::{self, Basket, Fixture, NEVER, SOON, long_timings, print_line, program},
};
use jaeger::Span;

const SKU: &str = "E2E-TRACE";
const POLL_EVERY: Duration = Duration::from_millis(100);

const CUSTOMERS_TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const CUSTOMERS_CALL: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

const PLACED: &str = "\
order-service server tercet.order.v1.OrderService/PlaceOrder
  order-service producer create tercet.order.events.v1
";

/// In the innermost span of the charge.
const CALLS_OF_THE_PROCESSOR: [&str; 4] = [
    "payment-service client POST /v1/payment_intents",
    "  gateway-sim server POST /v1/payment_intents",
    "payment-service client POST /v1/payment_intents/{id}/confirm",
    "  gateway-sim server POST /v1/payment_intents/{id}/confirm",
];

/// The card is declined, and the stock is released.
const CANCELLED: &str = "  \
  order-service client tercet.inventory.v1.InventoryService/ReleaseReservation
    inventory-service server tercet.inventory.v1.InventoryService/ReleaseReservation
      inventory-service internal release_reservation
        inventory-service producer create tercet.inventory.events.v1
          order-service consumer process tercet.inventory.events.v1
            order-service internal cancel_order
              order-service producer create tercet.order.events.v1
";

#[test]
#[ignore = "needs jaeger: make test-all"]
fn one_order_is_one_trace_also_after_a_crash() {
    fixture::run(async {
        let jaeger = LocalJaeger::start().await.unwrap();
        let traced = |options| traced(options, jaeger.otlp_url());
        let mut fixture = Fixture::start("trace", traced).await;
        fixture.api.offer(SKU, 10).await;

        let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        assert_eq!(
            fixture.api.ended(&order.order_id).await.state(),
            State::Confirmed
        );
        let id = address(&fixture, &jaeger, &order).await;
        let spans = becomes(&fixture, &jaeger, &id, &confirmed()).await;
        names::check(&spans);
        sends_link_to(&jaeger, &id, &spans).await;

        compensated(&fixture, &jaeger).await;
        killed_in_between(&mut fixture, &jaeger).await;
        redriven(&fixture, &jaeger, &order, &id).await;
        fixture.close().await;
    });
}

#[test]
#[ignore = "needs jaeger: make test-all"]
fn one_order_is_one_trace_through_debezium() {
    fixture::run(async {
        let jaeger = LocalJaeger::start().await.unwrap();
        let traced = |options| traced(options, jaeger.otlp_url()).with_debezium();
        let system = crate::debezium::Logical::start("cdc-trace", traced).await;
        system.api.offer(SKU, 10).await;
        let order = system.api.place("pm_card_visa", &[(SKU, 1)]).await;
        system.api.ended(&order.order_id).await;
        let id = address(&system, &jaeger, &order).await;
        becomes(&system, &jaeger, &id, &confirmed()).await;
        system.close().await;
    });
}

/// The order is confirmed while its last outcome is processed.
fn confirmed() -> String {
    let (mut tree, depth) = until_outcome_of(COMMANDS);
    let ending = [
        "order-service internal confirm_order",
        "  order-service producer create tercet.order.events.v1",
    ];
    tree.extend(ending.map(|span| line(depth + 1, span)));
    tree
}

fn cancelled() -> String {
    let charge = COMMANDS.iter().position(|it| it.step == CHARGE_PAYMENT);
    until_outcome_of(&COMMANDS[..=charge.unwrap()]).0 + CANCELLED
}

/// The tree of an order with these commands, and the depth of its last span.
fn until_outcome_of(commands: &[confirmed_order::Command]) -> (String, usize) {
    let (mut tree, mut depth) = (PLACED.to_owned(), 0);
    for command in commands {
        let (program, topic) = (
            command.service.facts().program,
            command.service.topic("tercet"),
        );
        tree += &line(1, &format!("order-service client {}", command.rpc));
        tree += &line(2, &format!("{program} server {}", command.rpc));
        depth = 3;
        for name in command.spans {
            tree += &line(depth, &format!("{program} internal {name}"));
            depth += 1;
        }
        if command.step == CHARGE_PAYMENT {
            tree.extend(CALLS_OF_THE_PROCESSOR.map(|span| line(depth, span)));
        }
        tree += &line(depth, &format!("{program} producer create {topic}"));
        depth += 1;
        tree += &line(depth, &format!("order-service consumer process {topic}"));
    }
    (tree, depth)
}

fn line(depth: usize, span: &str) -> String {
    format!("{}{span}\n", "  ".repeat(depth))
}

/// Spans are exported quickly. Timeouts are long, because each timer that fires adds spans to the
/// trace.
fn traced(options: StackOptions, collector: &str) -> StackOptions {
    let options = options.with_timings(Timings {
        no_ack_first: NEVER,
        gateway_timeout: Duration::from_mins(1),
        ..long_timings()
    });
    let parts = fixture::services().into_iter().chain([Part::Gateway]);
    parts.fold(options, |options, part| {
        options
            .with_variable(part, "OTEL_EXPORTER_OTLP_ENDPOINT", collector)
            .with_variable(part, "OTEL_BSP_SCHEDULE_DELAY", "100")
    })
}

/// The address printed by `tercet trace` leads to the order's trace.
async fn address(fixture: &Fixture, jaeger: &LocalJaeger, order: &Order) -> String {
    let mut command = Command::new(program("tercet"));
    command.args(["trace", &order.order_id]);
    command.env("TERCET_ORDER_URL", fixture.stack.url(Part::Order(0)));
    command.env("TERCET_JAEGER_URL", jaeger.query_url());
    let output = command.output().await.unwrap();
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{printed}");
    let url = String::from_utf8(output.stdout).unwrap();
    print_line(&format!("trace_shape: tercet trace: {}", url.trim()));
    let page = format!("{}/trace/", jaeger.query_url());
    url.trim().strip_prefix(&page).unwrap().to_owned()
}

/// Waits until the trace has this shape. Its spans come from several processes, each at its own time.
async fn becomes(fixture: &Fixture, jaeger: &LocalJaeger, id: &str, shape: &str) -> Vec<Span> {
    let deadline = Instant::now() + SOON;
    loop {
        let mut spans = jaeger::trace(jaeger.query_url(), id).await;
        // Which events share a batch depends on the machine. `sends_link_to` checks the batches.
        spans.retain(|span| !span.name.starts_with("send "));
        let seen = shape::draw(&spans, fixture.stack.topic_prefix());
        if seen == shape {
            return spans;
        }
        assert!(
            Instant::now() < deadline,
            "trace {id} is\n{seen}\nand not\n{shape}"
        );
        sleep(POLL_EVERY).await;
    }
}

/// Each event was sent in a batch whose span links to the event's creation, or is its child.
async fn sends_link_to(jaeger: &LocalJaeger, id: &str, spans: &[Span]) {
    for written in spans.iter().filter(|span| span.kind == "producer") {
        let name = written.name.replace("create", "send");
        let link = (id.to_owned(), written.id.clone());
        let what = format!("{name} links to where its message was written");
        let sent = eventually(&what, SOON, async || {
            let batches = jaeger::with_span(jaeger.query_url(), &written.service, &name).await;
            let mut batches = batches.into_iter().flatten();
            batches.find(|batch| {
                batch.name == name
                    && (batch.links.contains(&link) || batch.parent.as_ref() == Some(&written.id))
            })
        })
        .await;
        names::check(std::slice::from_ref(&sent));
    }
}

/// The client already has a trace, and the order continues it.
async fn compensated(fixture: &Fixture, jaeger: &LocalJaeger) {
    let basket = Basket {
        traceparent: Some(CUSTOMERS_CALL),
        ..Basket::new("pm_card_chargeDeclined", &[(SKU, 1)])
    };
    let (order, _) = fixture.api.place_under("traced", &basket).await.unwrap();
    assert_eq!(
        fixture.api.ended(&order.order_id).await.state(),
        State::Cancelled
    );
    let id = address(fixture, jaeger, &order).await;
    assert_eq!(id, CUSTOMERS_TRACE);
    let spans = becomes(fixture, jaeger, &id, &cancelled()).await;
    names::check(&spans);
    let call = spans.iter().find(|span| span.name.ends_with("/PlaceOrder"));
    assert_eq!(call.unwrap().parent.as_deref(), Some("00f067aa0ba902b7"));
}

/// A dead letter is redriven long after its trace has finished: in the operator's trace, with a
/// link to its own.
async fn redriven(fixture: &Fixture, jaeger: &LocalJaeger, order: &Order, id: &str) {
    let topic = format!("{}.payment.events.v1", fixture.stack.topic_prefix());
    let records = kafka::read_all(&topic).await;
    let of_order = |it: &kafka::Record| it.headers.get("ce_sagaid") == Some(&order.saga_id);
    let message = records.into_iter().find(of_order).unwrap();
    let letter: i64 = sqlx::query_scalar(
        "INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, payload, headers, error)
         VALUES ('e2e', $1, $2, $3, $4, $5, 'could not be read') RETURNING id",
    )
    .bind(&topic)
    .bind(message.partition)
    .bind(message.offset)
    .bind(&message.payload)
    .bind(serde_json::to_value(&message.headers).unwrap())
    .fetch_one(&fixture.pools.order)
    .await
    .unwrap();
    let mut command = Command::new(program("tercet"));
    command.args(["inbox", "redrive", &letter.to_string()]);
    command.args(["--actor", "ann", "--reason", "it can be read now"]);
    command.env("TERCET_ORDER_URL", fixture.stack.url(Part::Order(0)));
    assert!(command.status().await.unwrap().success());

    let name = format!("process {topic}");
    let wish = "tercet.inbox.v1.InboxAdminService/RedriveDeadLetter";
    let what = "the message in the trace of the wish, linked to its own";
    eventually(what, SOON, async || {
        let traces = jaeger::with_span(jaeger.query_url(), "order-service", &name).await;
        let is_linked = |span: &Span| span.links.iter().any(|(trace, _)| trace == id);
        let found = traces
            .iter()
            .any(|spans| spans.iter().any(is_linked) && spans.iter().any(|span| span.name == wish));
        found.then_some(())
    })
    .await;
}

/// The order service crashes during the charge. Its successor gets the trace context from the
/// saga's row.
async fn killed_in_between(fixture: &mut Fixture, jaeger: &LocalJaeger) {
    const LIFE: &str = "life";
    let order = fixture.api.place("pm_sim_confirm_held", &[(SKU, 1)]).await;
    let id = address(fixture, jaeger, &order).await;
    // Spans that were not exported are lost with the process.
    eventually(
        "the first process has exported its spans",
        SOON,
        async || {
            let spans = jaeger::trace(jaeger.query_url(), &id).await;
            let of_order = spans.iter().filter(|span| span.service == "order-service");
            let names: Vec<&str> = of_order.map(|span| span.name.as_str()).collect();
            let has_span = |end: &str| names.iter().any(|name| name.ends_with(end));
            let ends = ["/PlaceOrder", ".inventory.events.v1", "/ChargePayment"];
            ends.into_iter().all(has_span).then_some(())
        },
    )
    .await;
    fixture.stack.kill9(Part::Order(0)).await.unwrap();
    let attributes = Some("life=second");
    let part = Part::Order(0);
    fixture
        .stack
        .set_variable(part, "OTEL_RESOURCE_ATTRIBUTES", attributes)
        .unwrap();
    fixture.stack.restart(part).await.unwrap();
    assert!(fixture.api.release(&order.payment_id).await);
    assert_eq!(
        fixture.api.ended(&order.order_id).await.state(),
        State::Confirmed
    );

    let spans = becomes(fixture, jaeger, &id, &confirmed()).await;
    names::check(&spans);
    let lives = |name: &str| {
        let of_name = spans
            .iter()
            .filter(|span| span.name.ends_with(name) && span.kind == "client");
        let lives = of_name.map(|span| span.resource.get(LIFE).map(String::as_str));
        lives.collect::<Vec<_>>()
    };
    assert_eq!(lives("/ChargePayment"), [None]);
    assert_eq!(lives("/CommitReservation"), [Some("second")]);
}

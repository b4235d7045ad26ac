use std::time::Duration;

use anyhow::Context as _;
use futures::FutureExt as _;
use sqlx::{Connection as _, PgConnection};
use tercet_client::{
    timeline::{Moment, Who},
    view::{OrderView, short_type},
};
use tercet_inspect::records;
use tercet_model::outbox::Event;
use tercet_order_model::rows::inbox_row;
use tercet_testbed::until;

use super::{MUG, Outcome, Scenario};
use crate::{
    demo::{Check, ending::Ending, scenario_run::ScenarioRun},
    stack::Part,
};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "crash",
    title: "Killed between commit and publication, no event lost",
    story: "payment-service commits the charge together with its event, a row in its outbox, and is killed \
            before it can publish that. After the restart it finds the row. order-service records the event's \
            id in its inbox, so that the event counts once.",
    run: |run| scenario(run).boxed_local(),
};

const WITHIN: Duration = Duration::from_secs(30);

/// Makes the COMMIT of a charge wait for a lock of this session. A service publishes within a millisecond of its
/// commit, so it must be stopped while it waits for that.
const BLOCK_THE_COMMIT: &str = "
    SELECT pg_advisory_lock(1);
    CREATE FUNCTION demo_block() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS
        'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
    CREATE CONSTRAINT TRIGGER demo_block AFTER INSERT ON outbox_events INITIALLY DEFERRED
        FOR EACH ROW WHEN (NEW.event_type LIKE '%.PaymentCharged') EXECUTE FUNCTION demo_block()";
const IS_BLOCKED: &str =
    "SELECT EXISTS (SELECT FROM pg_locks WHERE pg_backend_pid() = ANY (pg_blocking_pids(pid)))";
const RELEASE_THE_COMMIT: &str = "SELECT pg_advisory_unlock(1)";
/// Only after the kill: it would wait for any open transaction of the stopped service.
const CLEAN_UP: &str = "DROP FUNCTION demo_block CASCADE";

async fn scenario(run: &ScenarioRun<'_>) -> anyhow::Result<Outcome> {
    let stack = run.clients().stack();
    let mut payments = PgConnection::connect(&stack.databases().payment.admin_url).await?;
    sqlx::raw_sql(BLOCK_THE_COMMIT)
        .execute(&mut payments)
        .await?;
    let placed = run.place(&[(MUG, 1)], "pm_card_visa").await?;
    let paused = until("payment-service commits", WITHIN, async || {
        let is_blocked: bool = sqlx::query_scalar(IS_BLOCKED)
            .fetch_one(&mut payments)
            .await?;
        if !is_blocked {
            return Ok(None);
        }
        run.clients().traces().wait_for_export().await;
        Ok(stack.pause_supervised(Part::Payment).ok())
    });
    let paused = paused.await?;
    sqlx::raw_sql(RELEASE_THE_COMMIT)
        .execute(&mut payments)
        .await?;

    let event = until("the commit", WITHIN, async || {
        outbox_row(&mut payments, &placed).await
    })
    .await?;
    // Debezium reads the database's log, and needs no running service.
    let has_relay = stack.connect_url().is_none();
    let state = if has_relay {
        pending(&event)
    } else {
        "in the log for Debezium"
    };
    let row = format!(
        "outbox row: {} {}, {state}",
        short_type(&event.event_type),
        event.id
    );
    run.record(Who::Payment, &row).await?;
    stack.kill_supervised(Part::Payment)?;
    drop(paused);
    run.record(Who::Client, "kill -9 payment-service").await?;
    sqlx::raw_sql(CLEAN_UP).execute(&mut payments).await?;

    let order = run.finished(&placed.order_id).await?;
    until("the event is published", WITHIN, async || {
        let event = outbox_row(&mut payments, &placed).await?;
        Ok(event.filter(|it| it.pending.is_none()))
    })
    .await?;
    let mut orders = PgConnection::connect(&stack.databases().order.admin_url).await?;
    let (consumer, at) = inbox_row(&mut orders, event.id)
        .await?
        .context("the inbox lacks the event")?;
    run.record_moment(Moment::new(
        at,
        Who::Order,
        format!("inbox row: {} for {consumer}", event.id),
    ));

    let outcome = Outcome::new(order, Ending::CONFIRMED);
    Ok(if has_relay {
        outcome.and(Check::equal(
            "outbox row",
            "not published at the kill, published now",
            format!("{state} at the kill, published now"),
        ))
    } else {
        outcome
    })
}

async fn outbox_row(
    payments: &mut PgConnection,
    order: &OrderView,
) -> anyhow::Result<Option<Event>> {
    let events: Vec<Event> = records::of(payments, order.payment_id.parse()?).await?;
    Ok(events.into_iter().next())
}

fn pending(event: &Event) -> &'static str {
    if event.pending.is_some() {
        "not published"
    } else {
        "published"
    }
}

//! Everything that is stored about one order: in the databases, in the card processor's records,
//! and on the topics.
//!
//! The audit's own code reads what the audit reads, too. Reading already asserts what must be true
//! of every order: its events are on the topics in version order, under the right key, with the
//! headers that consumers rely on.

mod topics;

use std::collections::BTreeMap;

use serde_json::Value;
use sqlx::{PgPool, Row as _};
use tercet_client::service::PerService;
use tercet_contracts::order::v1;
use tercet_inspect::models::model;
use tercet_inspect::{
    audit::Evidence,
    records::{Account, Order, Payment, Reservation, Saga, Stock},
};
use uuid::Uuid;

use crate::fixture::System;
use topics::Topics;

/// Lines of a saga's log about waiting: whether they exist depends on the machine's speed.
const WAITS: [&str; 6] = [
    "ASKED_AGAIN",
    "STEP_ERROR",
    "WAITING",
    "LATE_OUTCOME",
    "RESUMED",
    "EPOCH_RAISED",
];
/// Lines about the saga as a whole, shown without their step.
const OF_THE_SAGA: [&str; 5] = [
    "SAGA_STARTED",
    "CANCEL_REQUESTED",
    "TURNED_BACK",
    "COMPLETED",
    "COMPENSATED",
];

/// Everything about one order.
#[derive(Debug)]
pub(crate) struct Story {
    pub(crate) order: Order,
    /// `{reason, message, missing_lines}`.
    pub(crate) cancel_reason: Option<Value>,
    /// The latest one.
    pub(crate) saga: Saga,
    /// The logs of its sagas without the lines about waiting: `STEP_STARTED charge-payment`, …
    pub(crate) log: Vec<String>,
    pub(crate) payment: Option<Payment>,
    /// The processor's record of it.
    pub(crate) account: Account,
    pub(crate) reservation: Option<Reservation>,
    /// The stock movements of its reservation: `RESERVED TEA on_hand+0 reserved+2`, …
    pub(crate) journal: Vec<String>,
    /// Of its SKUs.
    pub(crate) stock: BTreeMap<String, Stock>,
    /// Events in version order as on the topics: `OrderPlaced`, or `StockReserved ← reserve-stock
    /// forward` for a command's final outcome. Informational events about a running command are
    /// left out.
    pub(crate) events: PerService<Vec<String>>,
}

impl Story {
    /// Reads everything once it is published.
    pub(crate) async fn of(fixture: &System, order: &v1::Order) -> Self {
        fixture.published().await;
        let evidence = Evidence::gather(&fixture.sources).await.unwrap();
        let topics = Topics::read(&fixture.sources.topics).await;

        let id: Uuid = order.order_id.parse().unwrap();
        let order = evidence.orders[&id].clone();
        let saga = evidence.saga_of(&order).unwrap().clone();
        let sagas = evidence.sagas.values().filter(|saga| saga.order_id == id);
        let topics = topics.of(id, sagas.map(|saga| saga.id).collect());
        let pools = &fixture.pools;
        Self {
            cancel_reason: cancel_reason(&pools.order, id).await,
            log: log(&pools.order, id).await,
            payment: evidence.payments.get(&order.payment_id).cloned(),
            account: evidence.books.of(order.payment_id).clone(),
            reservation: evidence.reservations.get(&order.reservation_id).cloned(),
            journal: journal(&pools.inventory, order.reservation_id).await,
            stock: order
                .lines
                .keys()
                .map(|sku| (sku.clone(), evidence.stock[sku].clone()))
                .collect(),
            events: PerService::from_fn(|service| {
                let key = model(service).key;
                let id = key.pick(order.id, order.payment_id, order.reservation_id);
                topics.events_of(service.facts().name, id)
            }),
            order,
            saga,
        }
    }

    /// The reason of its cancellation.
    pub(crate) fn reason(&self) -> &str {
        let reason = self.cancel_reason.as_ref().expect("it was not cancelled");
        reason["reason"].as_str().unwrap()
    }

    /// On-hand and reserved stock of a SKU. The journal must agree.
    pub(crate) fn stock_of(&self, sku: &str) -> (i64, i64) {
        let stock = &self.stock[sku];
        let now = (stock.on_hand, stock.reserved);
        assert_eq!(
            now,
            (stock.journal_on_hand, stock.journal_reserved),
            "{sku}"
        );
        now
    }

    /// The payment's state, captured amount and refunded amount, which must equal the processor's.
    /// given back.
    pub(crate) fn money(&self) -> (&str, i64, i64) {
        let payment = self.payment.as_ref().expect("there is no payment");
        let ours = (payment.captured_minor, payment.refunded_minor);
        let theirs = (self.account.captured(), self.account.refunded());
        assert_eq!(ours, theirs, "the processor's books");
        assert_eq!(payment.amount_minor, self.order.total_minor);
        (&payment.state, ours.0, ours.1)
    }

    /// The idempotency keys of charges and refunds; a second charge would show here.
    pub(crate) fn keys(&self) -> (Vec<&str>, Vec<&str>) {
        let charges = self.account.charges.iter();
        let refunds = self.account.refunds.iter();
        (
            charges
                .filter_map(|charge| charge.idempotency_key.as_deref())
                .collect(),
            refunds
                .filter_map(|refund| refund.idempotency_key.as_deref())
                .collect(),
        )
    }

    /// The reservation's state.
    pub(crate) fn reservation_state(&self) -> &str {
        &self
            .reservation
            .as_ref()
            .expect("there is no reservation")
            .state
    }
}

async fn cancel_reason(pool: &PgPool, order_id: Uuid) -> Option<Value> {
    sqlx::query_scalar("SELECT cancel_reason FROM orders WHERE id = $1")
        .bind(order_id)
        .fetch_one(pool)
        .await
        .unwrap()
}

async fn log(pool: &PgPool, order_id: Uuid) -> Vec<String> {
    let rows = sqlx::query(
        "SELECT entry, l.step FROM saga_log l JOIN sagas s ON s.id = saga_id
          WHERE subject_id = $1 ORDER BY seq",
    )
    .bind(order_id)
    .fetch_all(pool)
    .await
    .unwrap();
    let lines = rows.iter().map(|row| {
        let (entry, step): (String, String) = (row.get("entry"), row.get("step"));
        if OF_THE_SAGA.contains(&entry.as_str()) {
            entry
        } else {
            format!("{entry} {step}")
        }
    });
    let is_wait = |line: &String| WAITS.iter().any(|wait| line.starts_with(wait));
    lines.filter(|line| !is_wait(line)).collect()
}

/// Without the id in a return's movement, which differs from order to order.
async fn journal(pool: &PgPool, reservation_id: Uuid) -> Vec<String> {
    let rows = sqlx::query(
        "SELECT split_part(movement, ' ', 1) AS movement, sku, on_hand_delta, reserved_delta
           FROM stock_journal WHERE reservation_id = $1 ORDER BY id",
    )
    .bind(reservation_id)
    .fetch_all(pool)
    .await
    .unwrap();
    let lines = rows.iter().map(|row| {
        let (movement, sku): (String, String) = (row.get("movement"), row.get("sku"));
        let (on_hand, reserved): (i64, i64) = (row.get("on_hand_delta"), row.get("reserved_delta"));
        format!("{movement} {sku} on_hand{on_hand:+} reserved{reserved:+}")
    });
    lines.collect()
}

//! Whatever was accepted must be stored as requested, and whatever was rejected must not be stored
//! at all.

use std::collections::{BTreeMap, BTreeSet};

use prost::bytes::Bytes;
use tercet_contracts::{
    inventory::v1::{AdjustStockRequest, ReserveStockRequest, ReserveStockResponse},
    order::v1::{OrderLine, PlaceOrderRequest, PlaceOrderResponse},
    payment::v1::{ChargePaymentRequest, ChargePaymentResponse, RefundPartRequest},
    saga::v1::{CommandAck, command_ack::State},
};
use tercet_order_model::Service;
use uuid::Uuid;

use super::mutate::ids_in;
use crate::{
    bad_input::{
        table::KEY,
        wire::{Call, read},
    },
    fixture::DatabasePools,
};

/// Every row that a call can create, with its ID first, and the values requested.
const ROWS: [(Service, &str); 6] = [
    (
        Service::Order,
        "SELECT concat_ws('|', id, customer_id, currency, total_minor) FROM orders",
    ),
    (Service::Order, "SELECT key FROM idempotency_keys"),
    (
        Service::Payment,
        "SELECT concat_ws('|', payment_id, order_id, currency, amount_minor) FROM payments",
    ),
    (
        Service::Payment,
        "SELECT concat_ws('|', refund_id, payment_id, amount_minor) FROM refunds
          WHERE origin = 'PERSON'",
    ),
    (
        Service::Inventory,
        "SELECT concat_ws('|', r.id, r.order_id, string_agg(sku || '=' || quantity + returned, ' ' ORDER BY sku))
           FROM reservations r LEFT JOIN reservation_lines l ON l.reservation_id = r.id GROUP BY r.id",
    ),
    (
        Service::Inventory,
        "SELECT concat_ws('|', adjustment_id, sku, on_hand_delta, reason) FROM stock_journal
          WHERE adjustment_id IS NOT NULL",
    ),
];

/// Every participant has these rows, too.
const GUARDS: &str = "SELECT saga_id::text FROM command_guards";

/// The IDs of all accepted calls, and the rows that must exist because of them.
#[derive(Debug, Default)]
pub(super) struct Effects {
    named: BTreeSet<String>,
    due: BTreeSet<String>,
}

impl Effects {
    /// Rows from before the first call do not count.
    pub(super) async fn before(pools: &DatabasePools) -> Self {
        let rows = rows(pools).await;
        Self {
            named: rows.iter().map(|row| id_of(row).to_owned()).collect(),
            due: rows,
        }
    }

    /// Records an accepted call, or returns what is wrong with its response.
    pub(super) fn taken(&mut self, call: &Call, answer: &Bytes) -> Result<(), String> {
        for bytes in [&call.body, answer] {
            let ids = ids_in(bytes).map(|(_, id)| String::from_utf8_lossy(id).to_ascii_lowercase());
            self.named.extend(ids);
        }
        let keys = call.headers.iter().filter(|(name, _)| *name == KEY);
        let keys = keys.map(|(_, key)| String::from_utf8_lossy(key.as_bytes()).into_owned());
        self.named.extend(keys);
        let due = match call.method.rsplit('/').next() {
            Some("PlaceOrder") => placed(&read(&call.body), &read(answer))?,
            Some("ChargePayment") => {
                let it: ChargePaymentRequest = read(&call.body);
                let row = format!(
                    "{}|{}|{}|{}",
                    id(&it.payment_id),
                    id(&it.order_id),
                    it.currency,
                    it.amount_minor
                );
                is_new(read::<ChargePaymentResponse>(answer).ack).then_some(row)
            }
            Some("RefundPart") => {
                let it: RefundPartRequest = read(&call.body);
                let (refund, payment) = (id(&it.refund_id), id(&it.payment_id));
                Some(format!("{refund}|{payment}|{}", it.amount_minor))
            }
            Some("ReserveStock") => {
                let it: ReserveStockRequest = read(&call.body);
                let lines = it.lines.iter().map(|line| (&*line.sku, line.quantity));
                let row = format!(
                    "{}|{}|{}",
                    id(&it.reservation_id),
                    id(&it.order_id),
                    summed(lines)
                );
                is_new(read::<ReserveStockResponse>(answer).ack).then_some(row)
            }
            Some("AdjustStock") => {
                let it: AdjustStockRequest = read(&call.body);
                let reason = it.reason.trim();
                Some(format!(
                    "{}|{}|{}|{reason}",
                    id(&it.adjustment_id),
                    it.sku,
                    it.on_hand_delta
                ))
            }
            _ => None,
        };
        self.due.extend(due);
        Ok(())
    }

    /// Rows that nobody requested, and rows that are missing.
    pub(super) async fn compare(&self, pools: &DatabasePools) -> Vec<String> {
        let rows = rows(pools).await;
        let is_named = |row: &str| self.named.contains(id_of(row)) || self.named.contains(row);
        let strays = rows.iter().filter(|row| !is_named(row));
        let strays = strays.map(|row| format!("unexpected row {row}"));
        let missing = self
            .due
            .difference(&rows)
            .map(|row| format!("not there: {row}"));
        strays.chain(missing).collect()
    }
}

async fn rows(pools: &DatabasePools) -> BTreeSet<String> {
    let mut rows = BTreeSet::new();
    for (service, pool) in pools.iter() {
        let own = ROWS.into_iter().filter(|(owner, _)| *owner == service);
        let guards = service.is_participant().then_some(GUARDS);
        for sql in own.map(|(_, sql)| sql).chain(guards) {
            let found: Vec<String> = sqlx::query_scalar(sql).fetch_all(pool).await.unwrap();
            rows.extend(found);
        }
    }
    rows
}

/// As the database writes it: a changed request may use other letter case.
fn id(text: &str) -> String {
    Uuid::try_parse(text).unwrap().to_string()
}

fn id_of(row: &str) -> &str {
    row.split_once('|').map_or(row, |(id, _)| id)
}

/// Decided before: no new row.
fn is_new(ack: Option<CommandAck>) -> bool {
    ack.unwrap().state() == State::Accepted
}

/// The order as it must be saved; nothing if it was only validated.
fn placed(
    request: &PlaceOrderRequest,
    response: &PlaceOrderResponse,
) -> Result<Option<String>, String> {
    let order = response.order.as_ref().ok_or("no order")?;
    let pieces = |lines: &[OrderLine]| summed(lines.iter().map(|line| (&*line.sku, line.quantity)));
    let is_replacement = !request.replaces_order_id.is_empty();
    let lines = order.lines.iter();
    let prices = lines.map(|line| line.quantity * line.unit_price_minor);
    let total: i64 = if is_replacement { 0 } else { prices.sum() };
    // A replacement takes what is left empty from the order that it replaces.
    let agrees = |asked: &str, saved: &str| asked == saved || (is_replacement && asked.is_empty());
    let same = pieces(&request.lines) == pieces(&order.lines)
        && agrees(&request.customer_id, &order.customer_id)
        && agrees(&request.currency, &order.currency)
        && total == order.total_minor
        && request.validate_only == order.order_id.is_empty();
    if !same {
        return Err(format!("another order: {order:?}"));
    }
    let row = format!(
        "{}|{}|{}|{total}",
        order.order_id, order.customer_id, order.currency
    );
    Ok((!request.validate_only).then_some(row))
}

/// Lines with the same SKU are merged.
fn summed<'a>(lines: impl Iterator<Item = (&'a str, i64)>) -> String {
    let mut sums = BTreeMap::new();
    for (sku, quantity) in lines {
        *sums.entry(sku).or_insert(0) += quantity;
    }
    let lines: Vec<String> = sums
        .iter()
        .map(|(sku, sum)| format!("{sku}={sum}"))
        .collect();
    lines.join(" ")
}

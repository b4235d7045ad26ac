//! Random commands that take back the goods or the money of a real order. Other draws rarely name both of its IDs.
//!
//! The audit would report their effects, so they run after it. Instead, the stock and the card processor's refunds must
//! equal what the accepted commands have asked for.

use prost::Message;
use tercet_contracts::{
    inventory::v1::{RestockLinesRequest, ReturnStockRequest, StockLine},
    payment::v1::RefundReturnRequest,
    saga::v1::Direction::Forward,
};
use tercet_testbed::eventually;
use uuid::Uuid;

use super::{END_WITHIN, Fuzz, generate::GeneratedCall, mutate::Model};
use crate::{
    bad_input::{command::context, requests, table::Table, wire::read},
    fixture::Fixture,
    recover::scene::refunded,
};

const REFUND: &str = "tercet.payment.v1.PaymentService/RefundReturn";
const RESTOCK: &str = "tercet.inventory.v1.RestockService/RestockLines";
const RETURN: &str = "tercet.inventory.v1.InventoryService/ReturnStock";
pub(super) const METHODS: [&str; 3] = [REFUND, RESTOCK, RETURN];
const SOLD: i64 = 40;

/// Sells the whole stock of a new SKU, and applies each draw to each of the commands for that order.
pub(super) async fn sell_and_take_back(
    fixture: &Fixture,
    fuzz: &Fuzz,
    sku: &str,
    draws: &[GeneratedCall],
) {
    fixture.api.offer(sku, SOLD).await;
    let order = fixture.api.place("pm_card_visa", &[(sku, SOLD)]).await;
    let order = fixture.api.ended(&order.order_id).await;
    let sale = Sale {
        fixture,
        fuzz,
        draws,
        sku,
        order_id: &order.order_id,
        payment_id: &order.payment_id,
        reservation_id: &order.reservation_id,
    };
    // The second time, the sum of the shares exceeds an i64.
    let mut asked = 0_i64;
    for amount_minor in [1, i64::MAX] {
        let valid = RefundReturnRequest {
            context: Some(context(Uuid::now_v7(), "refund-return", Forward)),
            payment_id: order.payment_id.clone(),
            order_id: order.order_id.clone(),
            amount_minor,
            currency: order.currency.clone(),
        };
        for refund in sale.send_all(REFUND, valid).await {
            asked = asked.saturating_add(refund.amount_minor);
        }
        assert_eq!(
            refunded(fixture, &order).await,
            asked.min(order.total_minor)
        );
    }

    let valid = RestockLinesRequest {
        context: Some(context(Uuid::now_v7(), "restock-lines", Forward)),
        reservation_id: order.reservation_id.clone(),
        order_id: order.order_id.clone(),
        lines: vec![StockLine {
            sku: sku.to_owned(),
            quantity: 1,
        }],
        unsellable: false,
    };
    let restocks = sale.send_all(RESTOCK, valid).await;
    let [sellable, unsellable] = [false, true].map(|unsellable| {
        let restocks = restocks.iter().filter(|it| it.unsellable == unsellable);
        let lines = restocks.flat_map(|it| &it.lines);
        lines.map(|line| line.quantity).sum::<i64>()
    });
    assert_eq!(sale.on_hand().await, sellable, "{restocks:?}");

    let valid = ReturnStockRequest {
        context: Some(context(Uuid::now_v7(), "return-stock", Forward)),
        reservation_id: order.reservation_id.clone(),
        order_id: order.order_id.clone(),
    };
    sale.send_all(RETURN, valid).await;
    assert_eq!(sale.on_hand().await, SOLD - unsellable, "{restocks:?}");
}

struct Sale<'a> {
    fixture: &'a Fixture,
    fuzz: &'a Fuzz,
    draws: &'a [GeneratedCall],
    sku: &'a str,
    order_id: &'a str,
    payment_id: &'a str,
    reservation_id: &'a str,
}

impl Sale<'_> {
    /// Sends `valid`, then its mutations, each as the command of a new saga. Returns those that were accepted.
    async fn send_all<M: Message + Clone + Default>(
        &self,
        method: &'static str,
        valid: M,
    ) -> Vec<M> {
        let known = [
            self.order_id,
            self.payment_id,
            self.reservation_id,
            self.sku,
        ]
        .map(str::to_owned);
        let valid = Table::new(method, valid).done().valid;
        let model = Model::new(valid.clone(), requests()[method].clone(), &known);
        let mutations = self.draws.iter().map(|draw| model.call(draw, &known));
        let mut accepted = Vec::new();
        for call in [valid].into_iter().chain(mutations) {
            if self.fuzz.send(&call).await.unwrap() {
                accepted.push(read(&call.body));
                self.wait_for_refund().await;
            }
            assert!(!accepted.is_empty(), "a valid call was refused: {call:?}");
        }
        accepted
    }

    /// Behind an open refund, a command would wait for a repeat that no saga sends.
    async fn wait_for_refund(&self) {
        eventually("no refund is open", END_WITHIN, async || {
            let status = "SELECT status FROM payments WHERE payment_id = $1::uuid";
            let status = sqlx::query_scalar(status).bind(self.payment_id);
            let status: String = status.fetch_one(&self.fixture.pools.payment).await.ok()?;
            (status != "REFUNDING").then_some(())
        })
        .await;
    }

    async fn on_hand(&self) -> i64 {
        let on_hand = sqlx::query_scalar("SELECT on_hand FROM stock WHERE sku = $1").bind(self.sku);
        on_hand
            .fetch_one(&self.fixture.pools.inventory)
            .await
            .unwrap()
    }
}

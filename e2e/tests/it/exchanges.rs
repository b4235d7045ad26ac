//! Exchanges of a teapot at 34.00 and a mug at 19.00, by the commands that staff use and the audit's advice.

use serde_json::Value;
use tercet_contracts::order::v1::{self as pb, Order};
use tercet_order_model::Service;
use tercet_testbed::eventually;
use uuid::Uuid;

use crate::{
    fixture::{self, FINISHES_WITHIN, Fixture, after_sale::answer},
    recover::scene::{as_owner, back_up, recover, refunded, restore, run},
};

const EXECUTE: &str = "--reason restored --yes";
const UNKNOWN: &str = "what is due is unknown";

#[test]
fn failed_exchange_owes_what_was_paid_for_it() {
    fixture::run(async {
        let fixture = start("exchanges").await;
        for is_linked in [false, true] {
            Box::pin(one_of_two_replacements_is_cancelled(&fixture, is_linked)).await;
            Box::pin(cheaper_replacement_is_cancelled(&fixture, is_linked)).await;
        }
        Box::pin(one_return_pays_for_several_goods(&fixture)).await;
        fixture.close().await;
    });
}

async fn one_of_two_replacements_is_cancelled(fixture: &Fixture, is_linked: bool) {
    let sale = Sale::new(fixture, &["TEAPOT", "MUG"], 0).await;
    let teapot = sale
        .exchange("TEAPOT=1 --amount 0", "TEAPOT=1", is_linked)
        .await;
    let mug = sale.exchange("MUG=1 --amount 0", "MUG=1", is_linked).await;
    fixture.cancel_sale(&teapot).await.unwrap();
    if !is_linked {
        sale.assert_finding(UNKNOWN).await;
        assert_eq!(sale.link(0, &teapot.order_id).await, 0);
        assert_eq!(sale.link(1, &mug.order_id).await, 0);
    }
    sale.refund_what_is_due("34.00", 3_400).await;
    fixture.claim(&mug).await.unwrap();
}

async fn cheaper_replacement_is_cancelled(fixture: &Fixture, is_linked: bool) {
    let sale = Sale::new(fixture, &["TEAPOT"], 340).await;
    let mug = sale
        .exchange("TEAPOT=1 --amount 13.50", "MUG=1", is_linked)
        .await;
    assert_eq!(fixture.sale(&mug).await.withdrawn_minor, 0);
    fixture.cancel_sale(&mug).await.unwrap();
    if !is_linked {
        sale.assert_finding("keeps 17.10 EUR").await;
        assert_eq!(sale.link(0, "--fee").await, 0);
        fixture.audit().await;
        assert_eq!(sale.link(0, &mug.order_id).await, 0);
    }
    sale.refund_what_is_due("17.10", 3_060).await;
}

async fn one_return_pays_for_several_goods(fixture: &Fixture) {
    const BOTH: &str = "TEAPOT=1 MUG=1";
    let sale = Sale::new(fixture, &["TEAPOT", "MUG"], 530).await;
    let back = format!("{BOTH} --amount 0 --key both");
    let first = sale.exchange(&back, BOTH, true).await.order_id;
    succeed(fixture, &format!("order return {first} TEAPOT=1")).await;
    sale.assert_finding(UNKNOWN).await;
    assert_eq!(sale.link(0, &format!("{first}=17.10")).await, 2);

    let second = sale.replace("TEAPOT=1").await.order_id;
    let repeat = format!("order return {} {back} --replacement", sale.order.order_id);
    succeed(fixture, &format!("{repeat} {first}")).await;
    assert_eq!(run(fixture, &format!("{repeat} {second}")).await.0, 4);
    for wrong in [
        first.clone(),
        format!("{first} {second}"),
        format!("{second}=47.71"),
        sale.order.order_id.clone(),
    ] {
        assert_eq!(sale.link(0, &wrong).await, 4, "{wrong}");
    }

    assert_eq!(sale.link(0, &format!("{first}=17.10 --refunded")).await, 0);
    sale.assert_finding("goods for 30.60 EUR").await;

    // An earlier release drops what it does not know when it saves the order.
    let forget = format!(
        "UPDATE orders SET after_sale = after_sale #- '{{returns,0,link}}' WHERE after_sale->'replacements' ? '{first}'"
    );
    as_owner(fixture, Service::Order, &forget).await;
    sale.assert_finding(UNKNOWN).await;
    assert_eq!(recover(fixture, EXECUTE).await.0, 0);
    sale.assert_finding("goods for 30.60 EUR").await;
    as_owner(fixture, Service::Order, &forget).await;
    assert_eq!(
        sale.link(0, &format!("{first}=17.10 {second}=30.60")).await,
        0
    );
    assert_eq!(recover(fixture, EXECUTE).await.0, 0);
    fixture.audit().await;
    succeed(fixture, &format!("order return {first} MUG=1")).await;
    sale.refund_what_is_due("17.10", 1_710).await;
}

#[test]
fn recovery_fails_until_an_undone_exchange_is_settled() {
    fixture::run(async {
        let mut fixture = start("exchanges-lost").await;
        let order = Sale::new(&fixture, &["TEAPOT"], 0).await.order;
        fixture.published().await;
        back_up(&fixture, &[Service::Order]).await;
        let sale = Sale::of(&fixture, &order);
        sale.exchange("TEAPOT=1 --amount 15.00", "MUG=1", false)
            .await;
        restore(&mut fixture, &[Service::Order]).await;
        for options in [EXECUTE, "--dry-run", EXECUTE] {
            let (exit, lines) = recover(&fixture, options).await;
            assert!(
                exit == 1 && lines.to_string().contains("keeps 19.00 EUR"),
                "exit code {exit}: {lines}"
            );
        }

        // No override is needed. The link is then lost too, and comes back from its event.
        let sale = Sale::of(&fixture, &order);
        let again = sale.replace("MUG=2").await;
        fixture.published().await;
        back_up(&fixture, &[Service::Order]).await;
        assert_eq!(sale.link(0, &again.order_id).await, 0);
        restore(&mut fixture, &[Service::Order]).await;
        assert_eq!(recover(&fixture, EXECUTE).await.0, 0);
        assert_eq!(refunded(&fixture, &order).await, 1_500);
        fixture.close().await;
    });
}

#[test]
fn lost_refund_of_a_return_never_counts_as_withdrawn() {
    const WITHDRAWALS: &str = "SELECT concat(event_type, payload) FROM outbox_events WHERE payload::jsonb ? 'withdrawnMinor'";
    fixture::run(async {
        let mut fixture = start("exchanges-refund").await;
        let order = Sale::new(&fixture, &["TEAPOT", "MUG"], 0).await.order;
        fixture.published().await;
        back_up(&fixture, &Service::ALL).await;
        succeed(&fixture, &format!("order return {} MUG=1", order.order_id)).await;
        restore(&mut fixture, &Service::ALL).await;
        assert_eq!(recover(&fixture, EXECUTE).await.0, 0);
        for service in [Service::Order, Service::Payment] {
            let events =
                sqlx::query_scalar::<_, String>(WITHDRAWALS).fetch_all(&fixture.pools[service]);
            assert_eq!(events.await.unwrap(), [""; 0]);
        }
        fixture.claim(&order).await.unwrap();
        assert_eq!(refunded(&fixture, &order).await, 1_900);
        fixture.close().await;
    });
}

async fn start(name: &str) -> Fixture {
    let fixture = Fixture::start(name, |options| options).await;
    for (sku, minor) in [("TEAPOT", 3_400), ("MUG", 1_900)] {
        fixture.api.offer(sku, 100).await;
        let price = format!("UPDATE products SET unit_price_minor = {minor} WHERE sku = '{sku}'");
        as_owner(&fixture, Service::Order, &price).await;
    }
    fixture
}

async fn succeed(fixture: &Fixture, line: &str) -> Value {
    let (exit, output) = run(fixture, line).await;
    assert_eq!(exit, 0, "{line}: {output}");
    // The command waits only some seconds for a return.
    fixture.all_ended(FINISHES_WITHIN).await;
    output
}

struct Sale<'a> {
    fixture: &'a Fixture,
    order: Order,
}

impl<'a> Sale<'a> {
    fn of(fixture: &'a Fixture, order: &Order) -> Self {
        let order = order.clone();
        Self { fixture, order }
    }

    async fn new(fixture: &'a Fixture, skus: &[&str], discount_minor: i64) -> Self {
        let lines = skus.iter().map(|&sku| pb::OrderLine {
            sku: sku.into(),
            quantity: 1,
            ..Default::default()
        });
        let discount = pb::Adjustment {
            kind: pb::adjustment::Kind::Discount.into(),
            name: "10 % off".into(),
            amount_minor: -discount_minor,
            ..Default::default()
        };
        let message = pb::PlaceOrderRequest {
            customer_id: "ada".into(),
            currency: "EUR".into(),
            payment_method: "pm_card_visa".into(),
            lines: lines.collect(),
            adjustments: Vec::from_iter((discount_minor > 0).then_some(discount)),
            ..Default::default()
        };
        let (to, key) = (fixture.api.order_service(), Uuid::now_v7().to_string());
        let placed = answer(async || {
            let request = to.keyed(message.clone(), &key).unwrap();
            to.order_service().place_order(request).await
        });
        let id = placed.await.unwrap().order.unwrap().order_id;
        Self::of(fixture, &fixture.api.ended(&id).await)
    }

    async fn replace(&self, goods: &str) -> Order {
        let line = format!("order replace {} {goods}", self.order.order_id);
        let new = succeed(self.fixture, &line).await;
        self.fixture
            .api
            .ended(new["order_id"].as_str().unwrap())
            .await
    }

    /// Returns the replacement.
    async fn exchange(&self, back: &str, goods: &str, is_linked: bool) -> Order {
        let new = self.replace(goods).await;
        let mut words = vec!["order return", &self.order.order_id, back];
        if is_linked {
            words.extend(["--replacement", &new.order_id]);
        }
        succeed(self.fixture, &words.join(" ")).await;
        new
    }

    /// Returns the exit code.
    async fn link(&self, number: usize, words: &str) -> i32 {
        let sale = self.fixture.sale(&self.order).await;
        let line = format!(
            "order link {} {} {words}",
            sale.order_id, sale.returns[number].return_id
        );
        run(self.fixture, &line).await.0
    }

    async fn assert_finding(&self, text: &str) {
        self.fixture.published().await;
        let report = run(self.fixture, "audit --settle 0").await.1;
        let mut verdicts = report["verdicts"].as_array().unwrap().iter();
        let verdict = verdicts.find(|it| it["invariant"] == "EXCHANGES_ARE_WHOLE");
        let findings = verdict.unwrap()["findings"].to_string();
        assert!(findings.contains(text), "{text}: {findings}");
    }

    /// Afterwards the card processor has refunded `total_minor`, and the audit is clean.
    async fn refund_what_is_due(&self, due: &str, total_minor: i64) {
        let Self { fixture, order } = self;
        self.assert_finding(&format!("goods for {due} EUR")).await;
        succeed(
            fixture,
            &format!(
                "payment refund {} {due} --reason exchange",
                order.payment_id
            ),
        )
        .await;
        eventually("the order has the refund", FINISHES_WITHIN, async || {
            (fixture.sale(order).await.refunded_minor == total_minor).then_some(())
        })
        .await;
        assert_eq!(refunded(fixture, order).await, total_minor);
        assert_eq!(fixture.sale(order).await.withdrawn_minor, 0);
        fixture.audit().await;
    }
}

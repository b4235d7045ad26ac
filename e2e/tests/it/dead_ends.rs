//! What a shop meets after a sale: a closed card, a reversed chargeback, a lower refund, further parcels, late
//! reports and withdrawn money. Each story is written once, and runs over gRPC, HTTP, the command and the console.
//! Money is judged by the card processor's records, and stock by the story's own count.

mod interface;

use futures::future::join_all;
use tercet_contracts::order::v1::{self as pb, Order, order::State, order_return, shipment};
use tercet_order_model::Service;
use tercet_testbed::eventually;

use self::interface::{
    Choice::{AcceptWithdrawn, Amount, Delivered, Extra, Replaces, Tracking, Undeliverable, Units},
    Interface,
    Settlement::{Refund, Repayment},
    Staff,
    Verb::{Claim, Replace, Return, Ship},
};
use crate::{
    console::Console,
    fixture::{self, FINISHES_WITHIN, Fixture, after_sale::answer, receiver::Receiver},
    json,
    recover::scene::{as_owner, books, recover},
};

const VISA: &str = "pm_card_visa";
/// Each story has its own product with this stock, and buys three units at 10.00 EUR.
const STOCK: i64 = 5;
const BOUGHT: i64 = 3;
const LEFT: i64 = STOCK - BOUGHT;

#[test]
fn no_interface_has_a_dead_end_after_the_sale() {
    fixture::run(async {
        let receiver = Receiver::start(|_| Some(200)).await;
        let variables = receiver.variables("SHOP");
        let variables = variables.each_ref();
        let variables = variables.map(|(name, value)| (name.as_str(), value.as_str()));
        let (fixture, api) = json::start("dead-ends", &variables).await;
        let console = Console::start(&fixture, &[]).await;
        let stories = async |interface: Interface| {
            let staff = Staff {
                interface,
                fixture: &fixture,
                http_address: &api.address,
                console_url: &console.url,
            };
            Box::pin(return_to_a_closed_card_completes_with_a_debt(&staff)).await;
            Box::pin(reversed_chargeback_makes_a_return_a_debt(&staff)).await;
            Box::pin(return_refunds_the_stated_amount(&staff)).await;
            Box::pin(further_parcels_are_recorded(&staff)).await;
            Box::pin(replacement_takes_stock_and_no_money(&staff)).await;
            Box::pin(exchange_is_judged_as_a_whole(&staff)).await;
            Box::pin(pending_refund_is_withdrawn_until_a_return_explains_it(
                &staff,
            ))
            .await;
            Box::pin(warehouse_reports_after_carrier_and_return(&staff)).await;
            Box::pin(disputed_order_is_claimed_only_knowingly(&staff)).await;
            Box::pin(outside_refund_is_shown_in_the_list(&staff)).await;
        };
        join_all(Interface::ALL.map(stories)).await;
        fixture.all_ended(FINISHES_WITHIN).await;
        receiver.has_all(&fixture, "").await;
        Box::pin(rows_of_an_earlier_release_get_their_sums(&fixture)).await;
        drop(console);
        fixture.close().await;
    });
}

/// The migration finds the replacements, and `tercet recover` also what is refunded and owed.
async fn rows_of_an_earlier_release_get_their_sums(fixture: &Fixture) {
    const MIGRATION: &str = include_str!("../../../migrations/order/0026_record_replacements.sql");
    const READ: &str = "SELECT after_sale->>'replacements' FROM orders WHERE after_sale ? 'replacements' ORDER BY id";
    const FORGET: &str = "UPDATE orders SET after_sale = after_sale - 'replacements' - 'refunds'";
    let read = async || {
        let stored = sqlx::query_scalar::<_, String>(READ).fetch_all(&fixture.pools.order);
        let orders = all_orders(fixture).await.into_iter();
        let sums: Vec<_> = orders
            .map(|it| (it.refunded_minor, it.owed_minor))
            .collect();
        (stored.await.unwrap(), sums)
    };
    let expected = read().await;
    as_owner(fixture, Service::Order, FORGET).await;
    assert_ne!(read().await.0, expected.0);
    as_owner(fixture, Service::Order, MIGRATION).await;
    assert_eq!(read().await.0, expected.0);

    as_owner(fixture, Service::Order, FORGET).await;
    assert_ne!(read().await.1, expected.1);
    assert_eq!(recover(fixture, "--reason upgraded --yes").await.0, 0);
    assert_eq!(read().await, expected);
}

async fn all_orders(fixture: &Fixture) -> Vec<Order> {
    let remote = fixture.api.order_service();
    let page = answer(async || {
        let request = remote.request(pb::ListOrdersRequest {
            page_size: 200,
            ..Default::default()
        });
        remote.order_service().list_orders(request).await
    });
    page.await.unwrap().orders
}

async fn return_to_a_closed_card_completes_with_a_debt(staff: &Staff<'_>) {
    let order = staff.sell("CLOSED", "pm_sim_refund_fails").await;
    staff.does(Ship, &order, &[]).await;
    staff.does(Return, &order, &[Units(1)]).await;
    let taken = staff.completed_return(&order, 0).await;
    let amounts = (taken.refunded_minor, taken.owed_minor);
    assert_eq!(amounts, (0, 1_000), "{staff}");
    let shown = ("owed_minor 1000", "10.00 EUR became a debt");
    staff.reads(&order, shown).await;
    staff.counts(&order, 0, LEFT + 1).await;

    let fixture = staff.fixture;
    fixture.shows_failed_refund(&order, true).await;
    let amounts = |sale: Order| (sale.refunded_minor, sale.owed_minor);
    assert_eq!(amounts(fixture.sale(&order).await), (0, 1_000), "{staff}");
    staff.settles_debt(Repayment, &order).await;
    fixture.shows_failed_refund(&order, false).await;
    assert_eq!(amounts(fixture.sale(&order).await), (1_000, 0), "{staff}");
    staff.counts(&order, 0, LEFT + 1).await;
}

async fn reversed_chargeback_makes_a_return_a_debt(staff: &Staff<'_>) {
    let fixture = staff.fixture;
    let order = staff.sell("REVERSED", VISA).await;
    staff.does(Ship, &order, &[]).await;
    fixture.dispute(&order, "needs_response").await;
    fixture.dispute(&order, "lost").await;
    staff.does(Return, &order, &[Units(1)]).await;
    let taken = staff.completed_return(&order, 0).await;
    assert_eq!((taken.refunded_minor, taken.owed_minor), (0, 0), "{staff}");
    staff.counts(&order, 0, LEFT + 1).await;

    fixture.dispute(&order, "won").await;
    let owing = fixture.payment_when(&order, |payment| payment.owed_minor > 0);
    assert_eq!(owing.await.owed_minor, 1_000, "{staff}");
    fixture.shows_failed_refund(&order, true).await;
    let shown = ("a refund failed", "a refund failed");
    staff.reads(&order, shown).await;
    staff.settles_debt(Refund, &order).await;
    fixture.shows_failed_refund(&order, false).await;
    staff.counts(&order, 1_000, LEFT + 1).await;
}

async fn return_refunds_the_stated_amount(staff: &Staff<'_>) {
    let order = staff.sell("FEE", VISA).await;
    staff.does(Ship, &order, &[]).await;
    let above_the_share = staff
        .tries(Return, &order, &[Units(1), Amount(1_001)])
        .await;
    assert!(above_the_share.is_err(), "{staff}");
    for (number, amount) in [400, 0].into_iter().enumerate() {
        staff
            .does(Return, &order, &[Units(1), Amount(amount)])
            .await;
        let taken = staff.completed_return(&order, number).await;
        let amounts = (taken.share_minor, taken.amount_minor, taken.refunded_minor);
        assert_eq!(amounts, (1_000, amount, amount), "{staff}");
    }
    let shown = ("share_minor 1000", "4.00 EUR (the share is 10.00 EUR)");
    staff.reads(&order, shown).await;
    staff.counts(&order, 400, LEFT + 2).await;
}

async fn further_parcels_are_recorded(staff: &Staff<'_>) {
    let order = staff.sell("BOXES", VISA).await;
    for report in [
        [Tracking("BOX-A"), Units(BOUGHT)],
        [Tracking("BOX-B"), Extra],
        [Tracking("BOX-A"), Undeliverable],
        [Tracking("BOX-C"), Replaces("BOX-A")],
        [Tracking("BOX-B"), Delivered],
        [Tracking("BOX-C"), Delivered],
    ] {
        staff.does(Ship, &order, &report).await;
    }
    let sale = staff.fixture.sale(&order).await;
    let parcels = sale.shipments.iter().map(|parcel| {
        let replaced = parcel.replaces_tracking_number.as_str();
        (parcel.extra, replaced, parcel.state())
    });
    let expected = [
        (false, "", shipment::State::Undeliverable),
        (true, "", shipment::State::Delivered),
        (true, "BOX-A", shipment::State::Delivered),
    ];
    assert_eq!(parcels.collect::<Vec<_>>(), expected, "{staff}");
    assert_eq!(sale.lines[0].shipped_quantity, BOUGHT, "{staff}");
    assert!(!sale.stage.contains("undeliverable"), "{staff}: {sale:?}");
    let shown = (
        "replaces_tracking_number BOX-A",
        staff.words("BOX-C, replaces BOX-A", "BOX-C DELIVERED instead of BOX-A"),
    );
    staff.reads(&order, shown).await;
    staff.counts(&order, 0, LEFT).await;
}

async fn replacement_takes_stock_and_no_money(staff: &Staff<'_>) {
    let order = staff.sell("AGAIN", VISA).await;
    staff.does(Ship, &order, &[]).await;
    staff.does(Replace, &order, &[Units(1)]).await;
    let replacement = staff.only_replacement_of(&order).await;
    let replacement = staff.fixture.api.ended(&replacement.order_id).await;
    assert_eq!(replacement.state(), State::Confirmed, "{staff}");
    assert_eq!(replacement.total_minor, 0, "{staff}");
    assert_eq!(replacement.customer_id, order.customer_id, "{staff}");
    let field = format!("replaces_order_id {}", order.order_id);
    let text = format!("replaces {}", order.order_id);
    let title = format!("Replaces {}", &order.order_id[28..]);
    staff
        .reads(&replacement, (&field, staff.words(&text, &title)))
        .await;
    let id = replacement.order_id.as_str();
    let shown = (id, staff.words(id, &id[id.len() - 8..]));
    staff.reads_in_the_list(shown).await;
    staff.does(Ship, &replacement, &[]).await;
    staff.counts(&order, 0, LEFT - 1).await;
    let records = books(staff.fixture).await;
    let account = records.of(replacement.payment_id.parse().unwrap());
    assert_eq!(account.captured(), 0, "{staff}");
}

async fn exchange_is_judged_as_a_whole(staff: &Staff<'_>) {
    let fixture = staff.fixture;
    let order = staff.sell("EXCHANGE", VISA).await;
    staff.does(Replace, &order, &[Units(1)]).await;
    let replacement = staff.only_replacement_of(&order).await;
    fixture.api.ended(&replacement.order_id).await;
    let refusal = staff
        .tries(Return, &order, &[Units(BOUGHT)])
        .await
        .unwrap_err();
    assert!(
        refusal.contains(staff.words("ORDER_REPLACED", "pays for a replacement")),
        "{staff}: {refusal}"
    );
    staff.does(Return, &order, &[Units(1), Amount(0)]).await;
    staff.completed_return(&order, 0).await;
    assert_eq!(
        fixture.cancel_sale(&order).await.unwrap_err(),
        "ORDER_REPLACED"
    );

    fixture.dispute(&order, "needs_response").await;
    staff.withdrawn_becomes(&replacement, 3_000).await;
    assert_eq!(
        fixture.claim(&replacement).await.unwrap_err(),
        "PAYMENT_WITHDRAWN"
    );
    fixture.dispute(&order, "won").await;
    staff.withdrawn_becomes(&replacement, 0).await;
    staff.counts(&order, 0, LEFT).await;

    fixture.cancel_sale(&replacement).await.unwrap();
    let sale = fixture.sale(&order).await;
    assert!(sale.stage.contains("an exchange has failed"), "{sale:?}");
    assert_eq!(sale.replacement_order_ids, [replacement.order_id]);
    fixture.cancel_sale(&order).await.unwrap();
    staff.counts(&order, 3_000, STOCK).await;
}

async fn pending_refund_is_withdrawn_until_a_return_explains_it(staff: &Staff<'_>) {
    let fixture = staff.fixture;
    let order = staff.sell("PENDING", "pm_sim_refund_held").await;
    let while_pending = async {
        staff.withdrawn_becomes(&order, 1_000).await;
        assert!(staff.tries(Claim, &order, &[]).await.is_err(), "{staff}");
        fixture.refund_outside(&order, "1000").await;
        staff.withdrawn_becomes(&order, 2_000).await;
        let settle = format!("sim/settle_refunds/{}", order.payment_id);
        fixture.post_to_processor(&settle, &[]).await;
    };
    tokio::join!(fixture.refund_part(&order, 1_000), while_pending);
    staff.does(Return, &order, &[Units(2), Amount(0)]).await;
    staff.withdrawn_becomes(&order, 0).await;
    staff.does(Claim, &order, &[]).await;
    staff.counts(&order, 2_000, LEFT + 2).await;
}

async fn warehouse_reports_after_carrier_and_return(staff: &Staff<'_>) {
    let order = staff.sell("LATE", VISA).await;
    let parcel = Tracking("BOX-A");
    staff.does(Ship, &order, &[parcel, Delivered]).await;
    staff.does(Return, &order, &[Units(1)]).await;
    staff.completed_return(&order, 0).await;
    staff.does(Ship, &order, &[parcel, Units(BOUGHT)]).await;
    let sale = staff.fixture.sale(&order).await;
    let line = &sale.lines[0];
    assert_eq!(line.shipped_quantity, BOUGHT, "{staff}");
    assert_eq!(
        (line.returned_quantity, line.open_quantity),
        (1, 0),
        "{staff}"
    );
    let states: Vec<_> = sale.shipments.iter().map(pb::Shipment::state).collect();
    assert_eq!(states, [shipment::State::Delivered], "{staff}");
    staff.counts(&order, 1_000, LEFT + 1).await;
}

async fn disputed_order_is_claimed_only_knowingly(staff: &Staff<'_>) {
    let fixture = staff.fixture;
    let order = staff.sell("DISPUTED", VISA).await;
    fixture.dispute(&order, "needs_response").await;
    staff.withdrawn_becomes(&order, 3_000).await;
    let shown = (
        "withdrawn_minor 3000",
        staff.words("withdrawn 30.00 EUR", "30.00 EUR withdrawn"),
    );
    staff.reads(&order, shown).await;

    let refusal = staff.tries(Claim, &order, &[]).await.unwrap_err();
    assert!(
        refusal.contains(staff.words("PAYMENT_WITHDRAWN", "order is withdrawn")),
        "{staff}: {refusal}"
    );
    assert!(!fixture.sale(&order).await.claimed, "{staff}");
    staff.does(Claim, &order, &[AcceptWithdrawn]).await;
    assert!(fixture.sale(&order).await.claimed, "{staff}");

    fixture.dispute(&order, "won").await;
    staff.withdrawn_becomes(&order, 0).await;
    // At the end, the test checks that the receiver of webhooks has each event of the outbox.
    let count = "SELECT count(*) FROM outbox_events WHERE aggregate_id = $1 AND event_type LIKE '%.OrderPaymentWithdrawn'";
    let count = sqlx::query_scalar::<_, i64>(count).bind(&order.order_id);
    let count = count.fetch_one(&fixture.pools.order).await.unwrap();
    assert_eq!(count, 2, "{staff}");
    staff.counts(&order, 0, LEFT).await;
}

async fn outside_refund_is_shown_in_the_list(staff: &Staff<'_>) {
    let order = staff.sell("OUTSIDE", VISA).await;
    // The list has the orders of all interfaces, so each has its own amount.
    let cents = staff.interface as i64;
    let minor = 700 + cents;
    let amount = minor.to_string();
    staff.fixture.refund_outside(&order, &amount).await;
    staff.withdrawn_becomes(&order, minor).await;
    let field = format!("withdrawn_minor {minor}");
    let text = format!("7.{cents:02} EUR");
    staff.reads_in_the_list((&field, &text)).await;
    staff.counts(&order, minor, LEFT).await;
}

/// What the stories prepare and judge. None of it goes through the interface that is tested.
impl Staff<'_> {
    async fn sell(&self, story: &str, card: &'static str) -> Order {
        let api = &self.fixture.api;
        let sku = format!("{story}-{self}").to_uppercase();
        api.offer(&sku, STOCK).await;
        let order = api.place(card, &[(sku.as_str(), BOUGHT)]).await;
        api.ended(&order.order_id).await
    }

    /// Waits until the order's return with this index has ended.
    async fn completed_return(&self, order: &Order, index: usize) -> pb::OrderReturn {
        let what = format!("{self}: the return has ended");
        let taken = eventually(&what, FINISHES_WITHIN, async || {
            let taken = self.fixture.sale(order).await.returns.get(index).cloned();
            taken.filter(|taken| taken.state() != order_return::State::Pending)
        });
        let taken = taken.await;
        let state = taken.state();
        assert_eq!(state, order_return::State::Completed, "{self}: {taken:?}");
        taken
    }

    async fn withdrawn_becomes(&self, order: &Order, minor: i64) {
        let what = format!("{self}: {minor} is withdrawn");
        eventually(&what, FINISHES_WITHIN, async || {
            (self.fixture.sale(order).await.withdrawn_minor == minor).then_some(())
        })
        .await;
    }

    async fn only_replacement_of(&self, order: &Order) -> Order {
        let mut orders = all_orders(self.fixture).await;
        orders.retain(|listed| listed.replaces_order_id == order.order_id);
        assert_eq!(orders.len(), 1, "{self}");
        orders[0].clone()
    }

    /// Waits for this stock on hand. The card processor must then have the whole charge, and these refunds.
    async fn counts(&self, order: &Order, refunded_minor: i64, on_hand: i64) {
        let sku = &order.lines[0].sku;
        let what = format!("{sku} has {on_hand} on hand");
        eventually(&what, FINISHES_WITHIN, async || {
            let stock = "SELECT sum(on_hand)::bigint FROM stock WHERE sku = $1";
            let stock = sqlx::query_scalar::<_, i64>(stock).bind(sku);
            let stock = stock.fetch_one(&self.fixture.pools.inventory).await.ok()?;
            (stock == on_hand).then_some(())
        })
        .await;
        let records = books(self.fixture).await;
        let account = records.of(order.payment_id.parse().unwrap());
        let money = (account.captured(), account.refunded());
        assert_eq!(money, (3_000, refunded_minor), "{sku}");
    }
}

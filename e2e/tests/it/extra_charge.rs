//! The double charge of docs/learn/8-knowing.md, of a confirmed order and of a cancelled one.

use tercet_contracts::order::v1::Order;
use tercet_testbed::eventually;

use crate::{
    fixture::{self, Fixture, PRICE_MINOR, SOON},
    recover::scene::{books, run},
};

#[test]
fn extra_charge_is_named_until_it_is_refunded() {
    fixture::run(async {
        let fixture = Fixture::start("extra-charge", |options| options).await;
        fixture.api.offer("TWICE", 2).await;
        for kept_minor in [0, PRICE_MINOR] {
            let order = fixture.api.place("pm_card_visa", &[("TWICE", 1)]).await;
            fixture.api.ended(&order.order_id).await;
            if kept_minor == 0 {
                fixture.cancel_sale(&order).await.unwrap();
            }
            fixture.published().await;
            let intent = charge_again(&fixture, &order).await;
            for (left, refund) in [("10.00", "400"), ("6.00", "600")] {
                assert_named(&fixture, &order, &intent, left).await;
                let form = [("payment_intent", &*intent), ("amount", refund)];
                fixture.post_to_processor("v1/refunds", &form).await;
            }
            let why = run(&fixture, &format!("why {}", order.order_id)).await.1;
            assert!(!why.to_string().contains("the extra charge"), "{why}");
            fixture.audit().await;
            let books = books(&fixture).await;
            let account = books.of(order.payment_id.parse().unwrap());
            assert_eq!(account.captured() - account.refunded(), kept_minor);
        }
        fixture.close().await;
    });
}

async fn charge_again(fixture: &Fixture, order: &Order) -> String {
    let form = [
        ("amount", "1000"),
        ("currency", "eur"),
        ("payment_method", "pm_card_visa"),
        ("payment_method_types[]", "card"),
        ("metadata[payment_id]", &order.payment_id),
    ];
    let intent = fixture.post_to_processor("v1/payment_intents", &form).await;
    let id = intent["id"].as_str().unwrap();
    fixture
        .post_to_processor(&format!("v1/payment_intents/{id}/confirm"), &[])
        .await;
    id.to_owned()
}

async fn assert_named(fixture: &Fixture, order: &Order, intent: &str, left: &str) {
    let fact = format!("the extra charge {intent} keeps {left} EUR");
    let remedy = format!(
        "on the card processor's page, refund {intent} and no other charge, unless a refund of the rightful charge has paid it back: tercet order get shows that as withdrawn"
    );
    let why = eventually("the card processor is searched in time", SOON, async || {
        let why = run(fixture, &format!("why {}", order.order_id)).await.1;
        (!why.to_string().contains("not searched")).then_some(why)
    })
    .await;
    let sentence = why["sentence"].as_str().unwrap();
    assert!(
        sentence.contains(&fact) && !sentence.contains("no money"),
        "{sentence}"
    );
    assert_eq!(why["advice"][0], remedy);

    let (exit, report) = run(fixture, "audit --settle 0").await;
    assert_eq!(exit, 1);
    let verdicts = report["verdicts"].as_array().unwrap().iter();
    for finding in verdicts.flat_map(|it| it["findings"].as_array().unwrap()) {
        assert!(
            finding["sentence"].as_str().unwrap().contains(&fact),
            "{finding}"
        );
        assert_eq!(finding["remedy"], remedy);
    }
}

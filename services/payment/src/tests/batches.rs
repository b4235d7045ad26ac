//! Calls that arrive at the same time share a transaction, and each gets what it would get alone.

use futures::future::join_all;
use uuid::Uuid;

use super::fixture::{AMOUNT, Fixture, Instance, Saga, assert_accepted};
use crate::{
    app::{Ack, Error, OpenPayment},
    store::StoreError,
};

const CARD: &str = "pm_card_visa";

/// On one thread, all calls wait for the first transaction.
async fn charge_together(
    instance: &Instance,
    charges: impl IntoIterator<Item = OpenPayment>,
) -> Vec<Result<Ack, Error>> {
    let charges = charges.into_iter();
    join_all(charges.map(|charge| instance.app.open_payment(charge))).await
}

/// The number of transactions that wrote these payments.
async fn transactions(fixture: &Fixture, sagas: &[Saga]) -> i64 {
    let ids: Vec<Uuid> = sagas.iter().map(|saga| saga.payment).collect();
    sqlx::query_scalar(
        "SELECT count(DISTINCT xmin::text) FROM payments WHERE payment_id = ANY ($1)",
    )
    .bind(ids)
    .fetch_one(fixture.database.pool())
    .await
    .unwrap()
}

#[tokio::test]
async fn charges_in_one_batch_are_decided_separately() {
    let fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let [decided, open, undone, stale, first, last] = std::array::from_fn(|_| Saga::new());
    decided.send_charge(&instance.app, CARD).await;
    fixture.advance(&instance, decided).await;
    open.send_charge(&instance.app, CARD).await;
    undone.send_refund(&instance.app).await;
    let mut newer = stale.charge(CARD);
    newer.command.epoch = 2;
    assert_accepted(instance.app.open_payment(newer).await);

    let sagas = [first, decided, open, undone, stale, last];
    let replies = charge_together(&instance, sagas.map(|saga| saga.charge(CARD))).await;
    assert!(
        matches!(
            replies.as_slice(),
            [
                Ok(Ack::Accepted),
                Ok(Ack::Decided(_)),
                Ok(Ack::InProgress),
                Err(Error::AlreadyUndone),
                Err(Error::StaleEpoch { highest: 2 }),
                Ok(Ack::Accepted),
            ]
        ),
        "{replies:?}"
    );
    assert_eq!(transactions(&fixture, &[first, last]).await, 1);
}

#[tokio::test]
async fn charge_with_a_used_payment_id_does_not_fail_its_batch() {
    let fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let [used, first, last] = std::array::from_fn(|_| Saga::new());
    used.send_charge(&instance.app, CARD).await;
    let id = Uuid::now_v7();
    let sagas = [first, Saga { id, ..used }, last];
    let replies = charge_together(&instance, sagas.map(|saga| saga.charge(CARD))).await;
    let [
        Ok(Ack::Accepted),
        Err(Error::Store(error)),
        Ok(Ack::Accepted),
    ] = replies.as_slice()
    else {
        panic!("{replies:?}")
    };
    assert!(matches!(error, StoreError::PaymentExists(id) if id.uuid() == used.payment));
}

#[tokio::test]
async fn undos_in_one_batch_are_decided_separately() {
    let mut fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let [charged, declined, undone, waiting, unknown] = std::array::from_fn(|_| Saga::new());
    let cards = [CARD, "pm_card_chargeDeclined", CARD];
    for (saga, card) in [charged, declined, undone].into_iter().zip(cards) {
        saga.send_charge(&instance.app, card).await;
        fixture.advance(&instance, saga).await;
    }
    undone.send_refund(&instance.app).await;
    fixture.advance(&instance, undone).await;
    waiting.send_charge(&instance.app, CARD).await;

    let sagas = [charged, declined, undone, waiting, unknown];
    let undos = sagas.map(|saga| instance.app.refund_payment(saga.refund()));
    let replies = join_all(undos).await;
    assert!(
        matches!(
            replies.as_slice(),
            [
                Ok(Ack::Accepted),
                Ok(Ack::Accepted),
                Ok(Ack::Decided(_)),
                Ok(Ack::Accepted),
                Ok(Ack::Accepted),
            ]
        ),
        "{replies:?}"
    );
    let changed = [charged, declined, waiting, unknown];
    assert_eq!(transactions(&fixture, &changed).await, 1);
    fixture.assert_status(charged, "REFUNDING").await;
    fixture.assert_status(unknown, "VOIDED").await;
    let names = fixture.event_names(declined).await;
    assert_eq!(names, ["PaymentDeclined", "PaymentVoided"]);
    fixture.run(instance);
    fixture.wait_for(charged, "REFUNDED").await;
    fixture.assert_refunded_once(charged).await;
    fixture.wait_for_undo(waiting).await;
}

#[tokio::test]
async fn stale_undo_does_not_fail_its_batch() {
    let fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let [first, stale, last] = std::array::from_fn(|_| Saga::new());
    for saga in [first, stale, last] {
        let mut charge = saga.charge(CARD);
        charge.command.epoch = if saga.id == stale.id { 2 } else { 1 };
        assert_accepted(instance.app.open_payment(charge).await);
        fixture.advance(&instance, saga).await;
    }
    let undos = [first, stale, last].map(|saga| instance.app.refund_payment(saga.refund()));
    let replies = join_all(undos).await;
    let stale_epoch = matches!(
        replies.as_slice(),
        [
            Ok(Ack::Accepted),
            Err(Error::StaleEpoch { highest: 2 }),
            Ok(Ack::Accepted),
        ]
    );
    assert!(stale_epoch, "{replies:?}");
    fixture.assert_status(stale, "CHARGED").await;
}

/// The worker gets all results while there is no connection to save them.
#[tokio::test]
#[ignore = "slow: make test-all"]
async fn results_in_one_batch_are_decided_separately() {
    let mut fixture = Fixture::new().await;
    // A pool so small that batches have no connections beside it.
    let small = fixture.service_pool.options().clone().max_connections(4);
    fixture.service_pool =
        small.connect_lazy_with((*fixture.service_pool.connect_options()).clone());
    let (instance, other) = (fixture.instance("a"), fixture.instance("b"));
    let others: [Saga; 30] = std::array::from_fn(|_| Saga::new());
    let cases = [
        ("pm_card_visa", "CHARGED", vec!["PaymentCharged"]),
        (
            "pm_card_chargeDeclined",
            "DECLINED",
            vec!["PaymentDeclined"],
        ),
        ("pm_sim_500_stored", "OUTCOME_UNKNOWN", vec![]),
        (
            "pm_card_visa",
            "REFUNDED",
            vec!["PaymentCharged", "PaymentRefunded"],
        ),
        (
            "pm_card_chargeDeclined",
            "DECLINED",
            vec!["PaymentDeclined", "PaymentVoided"],
        ),
        ("pm_card_visa", "CHARGED", vec!["PaymentCharged"]),
    ];
    let sagas = cases.each_ref().map(|_| Saga::new());
    let [_, _, _, undone, undone_and_declined, taken_over] = sagas;
    for (saga, (card, ..)) in sagas.iter().zip(&cases) {
        saga.send_charge(&instance.app, card).await;
        let again = instance.app.open_payment(saga.charge(card)).await;
        assert_eq!(again.unwrap(), Ack::InProgress);
    }
    fixture.advance(&other, taken_over).await;
    charge_together(&instance, others.map(|saga| saga.charge(CARD))).await;
    undone.send_refund(&instance.app).await;
    undone_and_declined.send_refund(&instance.app).await;

    let pool = fixture.service_pool.clone();
    let connections = (0..pool.options().get_max_connections()).map(|_| pool.acquire());
    let connections = join_all(connections).await;
    fixture.run(instance);
    for saga in sagas.iter().chain(&others) {
        fixture.sim.wait_for_call("confirm", saga.payment).await;
    }
    drop(connections);

    for (saga, (_, status, events)) in sagas.iter().zip(&cases) {
        fixture.wait_for(*saga, status).await;
        assert_eq!(fixture.event_names(*saga).await, *events, "{status}");
    }
    for saga in others {
        fixture.wait_for(saga, "CHARGED").await;
        fixture.assert_charged_once(saga).await;
    }
    assert!(
        transactions(&fixture, &others).await < 30,
        "some shared one"
    );
}

/// Its row is unreadable, so its result cannot be saved.
#[tokio::test]
async fn result_that_cannot_be_saved_does_not_fail_its_batch() {
    let mut fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let sagas: [Saga; 30] = std::array::from_fn(|_| Saga::new());
    charge_together(&instance, sagas.map(|saga| saga.charge(CARD))).await;
    let bad = sagas[15];
    let no_currency = "UPDATE payments SET currency = '?' WHERE payment_id = $1";
    fixture.execute(no_currency, bad).await;
    fixture.run(instance);
    for saga in sagas.iter().filter(|saga| saga.id != bad.id) {
        fixture.wait_for(*saga, "CHARGED").await;
        fixture.assert_charged_once(*saga).await;
    }
    fixture.assert_status(bad, "CHARGING").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: make test-all"]
async fn two_hundred_concurrent_charges_are_captured_once_each() {
    let (fixture, app) = Fixture::running().await;
    let sagas: Vec<Saga> = std::iter::repeat_with(Saga::new).take(200).collect();
    join_all(sagas.iter().map(|saga| saga.send_charge(&app, CARD))).await;
    for saga in &sagas {
        fixture.wait_for(*saga, "CHARGED").await;
        fixture.assert_charged_once(*saga).await;
    }
    let ledger: Vec<(String, i64, i64)> = sqlx::query_as(
        "SELECT account, balance_minor, entries FROM ledger_accounts ORDER BY account DESC",
    )
    .fetch_all(fixture.database.pool())
    .await
    .unwrap();
    let captured = 200 * AMOUNT;
    let expected = [("PROCESSOR", captured, 200), ("ORDERS", -captured, 200)];
    assert_eq!(
        ledger,
        expected.map(|(name, sum, entries)| (name.to_owned(), sum, entries))
    );
}

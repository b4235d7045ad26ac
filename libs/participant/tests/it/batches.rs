//! With the test's single thread, all commands that are sent together form one batch.

use std::pin::pin;

use futures::future::join_all;
use tercet_participant::{Ack, AdmittedCommand, Error, Handler, Outcome, Transaction};

use crate::shipping::{Ship, Shipping, event, forward, sagas};

#[tokio::test]
async fn commands_that_arrive_together_share_a_transaction() {
    let (shipping, sagas) = (Shipping::start().await, sagas::<5>());
    for ack in join_all(sagas.map(|saga| shipping.ship(saga, 1))).await {
        assert_eq!(ack.unwrap(), Ack::Accepted);
    }
    assert_eq!(shipping.transactions().await, 1);
    for saga in sagas {
        let outcome = shipping.events(saga).await.remove(0);
        assert_eq!(outcome.headers["ce_sagaid"], saga.to_string());
    }
}

#[tokio::test]
async fn each_command_of_a_batch_gets_its_own_ack() {
    let (shipping, [repeated, undone, fresh]) = (Shipping::start().await, sagas());
    shipping.ship(repeated, 1).await.unwrap();
    shipping.recall(undone).await.unwrap();
    let acks = join_all([repeated, undone, fresh].map(|saga| shipping.ship(saga, 2))).await;
    assert!(matches!(acks[0], Ok(Ack::Decided(_))));
    assert!(matches!(acks[1], Err(Error::AlreadyUndone)));
    assert!(matches!(acks[2], Ok(Ack::Accepted)));
    assert_eq!(shipping.event_names(fresh).await, ["Shipped"]);
}

#[tokio::test]
async fn bad_command_does_not_fail_the_others_of_its_batch() {
    let (shipping, [first, bad, last]) = (Shipping::start().await, sagas());
    let commands = [(first, 1), (bad, -1), (last, 1)];
    let acks = join_all(commands.map(|(saga, parcels)| shipping.ship(saga, parcels))).await;
    assert!(matches!(
        acks[..],
        [
            Ok(Ack::Accepted),
            Err(Error::Database(_)),
            Ok(Ack::Accepted)
        ]
    ));
    assert_eq!(shipping.event_names(first).await, ["Shipped"]);
    assert_eq!(shipping.event_names(last).await, ["Shipped"]);
}

#[tokio::test]
async fn locked_row_delays_only_its_own_command() {
    let (shipping, [blocked, other]) = (Shipping::start().await, sagas());
    let blocker = shipping.block(blocked).await;
    let mut delayed = pin!(shipping.ship(blocked, 1));
    tokio::select! {
        biased;
        ack = &mut delayed => panic!("not blocked: {ack:?}"),
        ack = shipping.ship(other, 1) => assert_eq!(ack.unwrap(), Ack::Accepted),
    }
    blocker.rollback().await.unwrap();
    assert_eq!(delayed.await.unwrap(), Ack::Accepted);
}

/// Writes the shipments of a set, and then goes wrong.
enum Faulty {
    ReturnsNoOutcomes,
    NeedsFallback,
    IsFallback,
}

impl Handler for Faulty {
    type Command = i32;
    type Error = Error;
    const CRASH_POINT: &str = "shipping.faulty";

    async fn execute_all(
        &self,
        tx: &mut Transaction,
        calls: &[AdmittedCommand<'_, i32>],
    ) -> Result<Vec<Outcome>, Error> {
        Ship.execute_all(tx, calls).await?;
        let outcome =
            |it: &AdmittedCommand<'_, i32>| Outcome::Now(event(it.key.saga_id, 1, "ByFallback"));
        match self {
            Self::ReturnsNoOutcomes => Ok(Vec::new()),
            Self::NeedsFallback => Err(sqlx::Error::RowNotFound.into()),
            Self::IsFallback => Ok(calls.iter().map(outcome).collect()),
        }
    }

    fn fallback(&self, _error: &Error) -> Option<Self> {
        Some(Self::IsFallback)
    }
}

#[tokio::test]
async fn fallback_executes_the_whole_batch_in_a_new_transaction() {
    let (shipping, sagas) = (Shipping::start().await, sagas::<3>());
    let endpoint = shipping.participant.endpoint(Faulty::NeedsFallback);
    for ack in join_all(sagas.map(|saga| endpoint.submit(forward(saga), 1))).await {
        assert_eq!(ack.unwrap(), Ack::Accepted);
    }
    assert_eq!(shipping.transactions().await, 1);
    assert_eq!(shipping.event_names(sagas[0]).await, ["ByFallback"]);
}

#[tokio::test]
async fn command_that_gets_no_outcome_is_rolled_back() {
    let (shipping, [saga]) = (Shipping::start().await, sagas());
    let endpoint = shipping.participant.endpoint(Faulty::ReturnsNoOutcomes);
    let aborted = endpoint.submit(forward(saga), 1).await;
    assert!(matches!(aborted, Err(Error::Aborted)), "{aborted:?}");
    assert_eq!(shipping.ship(saga, 1).await.unwrap(), Ack::Accepted);
}

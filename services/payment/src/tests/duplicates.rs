//! Duplicate commands in every state of the payment, also after its events were purged: a decided command
//! returns its stored outcome, an open one is in progress, and no money moves twice.

use super::fixture::{Fixture, PublishedEvent, Saga};
use crate::app::{Ack, Error};

/// The reply to a duplicate.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Reply {
    Decided,
    InProgress,
    AlreadyUndone,
}
use Reply::{AlreadyUndone, Decided, InProgress};

/// The card to charge, if any, the resulting status, and the reply to a duplicate of the charge. Then the
/// status and the reply for the undo, if one is sent.
type Case = (
    Option<&'static str>,
    &'static str,
    Reply,
    Option<(&'static str, Reply)>,
);

const CASES: [Case; 7] = [
    (Some("pm_card_visa"), "CHARGED", Decided, None),
    (Some("pm_card_chargeDeclined"), "DECLINED", Decided, None),
    (
        Some("pm_sim_confirm_held"),
        "OUTCOME_UNKNOWN",
        InProgress,
        None,
    ),
    (
        Some("pm_card_visa"),
        "CHARGED",
        AlreadyUndone,
        Some(("REFUNDED", Decided)),
    ),
    (
        Some("pm_sim_refund_refused"),
        "CHARGED",
        AlreadyUndone,
        Some(("REFUNDING", InProgress)),
    ),
    (
        Some("pm_card_chargeDeclined"),
        "DECLINED",
        AlreadyUndone,
        Some(("DECLINED", Decided)),
    ),
    (None, "", AlreadyUndone, Some(("VOIDED", Decided))),
];

#[tokio::test]
async fn duplicates_get_their_reply_in_every_state_after_a_purge() {
    let (fixture, app) = Fixture::running_with_short_timeout().await;
    for (card, charged, charge_reply, undo) in CASES {
        let saga = Saga::new();
        if let Some(card) = card {
            saga.send_charge(&app, card).await;
            fixture.wait_for(saga, charged).await;
        }
        if let Some((undone, _)) = undo {
            saga.send_refund(&app).await;
            fixture.wait_for(saga, undone).await;
        }
        let events = fixture.events(saga).await;
        let before = movements(&fixture, saga).await;
        purge(&fixture, saga).await;

        let card = card.unwrap_or("pm_card_visa");
        for _ in 0..2 {
            let again = app.open_payment(saga.charge(card)).await;
            assert_reply(
                again,
                charge_reply,
                &events,
                &saga.key("forward", 1).command_id,
            );
            if let Some((_, undo_reply)) = undo {
                let again = app.refund_payment(saga.refund()).await;
                assert_reply(
                    again,
                    undo_reply,
                    &events,
                    &saga.key("backward", 1).command_id,
                );
            }
        }
        assert_eq!(movements(&fixture, saga).await, before, "{card} {undo:?}");
    }
}

fn assert_reply(
    reply: Result<Ack, Error>,
    expected: Reply,
    events: &[PublishedEvent],
    command_id: &str,
) {
    match (reply, expected) {
        (Ok(Ack::Decided(outcome)), Decided) => {
            let mut events = events.iter();
            let event = events.find(|it| it.headers["ce_commandid"] == command_id);
            assert_eq!(outcome.event_id, event.unwrap().event_id);
        }
        (Ok(Ack::InProgress), InProgress) | (Err(Error::AlreadyUndone), AlreadyUndone) => {}
        (reply, expected) => panic!("{command_id}: {reply:?}, not {expected:?}"),
    }
}

/// The charges and the successful refunds in the processor's records.
async fn movements(fixture: &Fixture, saga: Saga) -> (usize, usize) {
    let account = fixture.account(saga).await;
    let refunds = account.refunds.iter();
    let succeeded = refunds.filter(|refund| refund["status"] == "succeeded");
    (account.charges.len(), succeeded.count())
}

/// Deletes the events, as the outbox does after a week.
async fn purge(fixture: &Fixture, saga: Saga) {
    let pending = "DELETE FROM outbox_pending WHERE aggregate_id = $1::uuid::text";
    fixture.execute(pending, saga).await;
    let events = "DELETE FROM outbox_events WHERE aggregate_id = $1::uuid::text";
    fixture.execute(events, saga).await;
}

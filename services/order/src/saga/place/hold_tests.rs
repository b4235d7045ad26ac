use tercet_saga::testing::{Conversation, Dialogue, Ending};

use super::*;
use crate::layers::saga::place_order::{Reply as Common, tests::an_order};

#[test]
fn refused_capture_undoes_all_three_steps() {
    let (order, because) = (an_order(), "CAPTURE_REFUSED");
    let mut saga: Conversation<PlaceWithHold> = Dialogue::start(order.clone().into());
    saga.asks_step(RESERVE_STOCK)
        .answer(Reply::Common(Common::StockReserved { expires_at: None }));
    saga.asks_step(HOLD_PAYMENT)
        .answer(Reply::PaymentChallenged);
    saga.answer(Reply::PaymentHeld);
    saga.asks_step(SELL_STOCK)
        .answer(Reply::Common(Common::ReservationCommitted {
            after_expiry: false,
        }));
    saga.asks(Command::CapturePayment(order.payment_id));
    saga.answer(Reply::Common(Common::PaymentDeclined {
        reason: because.to_owned(),
    }));
    saga.asks(Command::ReturnStock(order.reservation_id, order.order_id));
    saga.answer(Reply::StockReturned);
    saga.undoes_step(HOLD_PAYMENT)
        .answer(Reply::Common(Common::PaymentRefunded { changed: false }));
    saga.undoes_step(RESERVE_STOCK)
        .answer(Reply::Common(Common::ReservationReleased {
            changed: false,
        }));
    saga.runs(Local::CancelOrder(crate::layers::domain::CancelReason {
        reason: because.to_owned(),
        message: "the hold on the card could not be captured".to_owned(),
        missing_lines: Vec::new(),
    }));
    saga.ends(Ending::Compensated { because });
}

#[test]
fn saga_sleeps_for_the_time_that_its_order_was_given() {
    for challenge_seconds in [30, 7200] {
        let data = Checkout {
            challenge_seconds,
            ..an_order().into()
        };
        let mut saga: Conversation<PlaceWithHold> = Dialogue::start(data);
        saga.asks_step(RESERVE_STOCK)
            .answer(Reply::Common(Common::StockReserved { expires_at: None }));
        saga.asks_step(HOLD_PAYMENT)
            .answer(Reply::PaymentChallenged);
        saga.wait(Duration::from_secs(challenge_seconds.into()))
            .sends_nothing();
        saga.wait(Duration::from_mins(1)).asks_again();
    }
}

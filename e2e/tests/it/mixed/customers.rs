//! The kinds of orders, which the customer or the processor decides.

use std::iter;

use futures::future;
use tercet_contracts::order::v1::{Order, WatchOrderRequest, order::State};
use tercet_testbed::eventually;
use tokio::time::timeout;
use uuid::Uuid;

use super::{after_sale, processor};
use crate::fixture::{
    Basket, FINISHES_WITHIN, System,
    checkout::{self, CHALLENGED},
};

/// A kind of order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Paid,
    Declined,
    /// The processor does not respond, whether it charged the card or not.
    Unanswered,
    /// The charge succeeds after the reservation has expired, and the stock is still available.
    ReservedAgain,
    /// The charge succeeds after the reservation has expired, and the stock is gone.
    SoldMeanwhile,
    /// By the customer, possibly too late.
    Cancelled,
    /// Sent three times concurrently.
    Repeated,
    /// The processor stores a 500 for the create or the confirm.
    StoredError,
    /// The same for the refund of a cancelled order.
    RefundWithStoredError,
    /// The card needs 3-D Secure.
    NeedsAuthentication,
    /// The refund of a cancelled order fails later. An operator refunds again, or repays.
    RefundFails,
    /// A dispute prevents a cancel, and is won or lost. Then the order is cancelled.
    Disputed,
    /// A part is refunded on the processor's page, and the order is cancelled.
    RefundedOutside,
    SavedCard,
    /// A saved card without its customer, or with another one.
    CardOfAnother,
    /// The refund of a cancelled order is pending until the account has funds.
    RefundPending,
    /// A dispute is lost, but a part of its amount comes back.
    DisputePartlyWon,
    /// The processor refunds the charge to prevent a dispute.
    DisputePrevented,
    /// The customer is present, as for all that follow. The hold or the capture may get no answer, or a 500.
    Held,
    HeldThenCancelled,
    CaptureRefused,
    ChallengePassed,
    ChallengeFailed,
    ChallengeAbandoned,
    /// Passed, and cancelled at the same moment.
    ChallengeCancelled,
    /// It costs nothing.
    Free,
    /// The carrier reports before the warehouse. Two of three units come back, beside an operator's refund.
    Shipped,
    /// One of three units is dropped, and then a claim and a cancel race.
    Dropped,
}

/// Out of a hundred orders.
const SHARES: [(Kind, usize); 28] = [
    (Kind::Paid, 5),
    (Kind::Shipped, 6),
    (Kind::Dropped, 4),
    (Kind::Declined, 5),
    (Kind::Held, 7),
    (Kind::HeldThenCancelled, 2),
    (Kind::CaptureRefused, 2),
    (Kind::ChallengePassed, 5),
    (Kind::ChallengeFailed, 2),
    (Kind::ChallengeAbandoned, 2),
    (Kind::ChallengeCancelled, 3),
    (Kind::Free, 1),
    (Kind::Unanswered, 10),
    (Kind::ReservedAgain, 5),
    (Kind::SoldMeanwhile, 5),
    (Kind::Cancelled, 5),
    (Kind::Repeated, 3),
    (Kind::StoredError, 4),
    (Kind::RefundWithStoredError, 2),
    (Kind::NeedsAuthentication, 3),
    (Kind::RefundFails, 3),
    (Kind::Disputed, 3),
    (Kind::RefundedOutside, 2),
    (Kind::SavedCard, 5),
    (Kind::CardOfAnother, 1),
    (Kind::RefundPending, 2),
    (Kind::DisputePartlyWon, 2),
    (Kind::DisputePrevented, 1),
];
/// Without a common divisor with a hundred, so that all kinds come up in turn.
const STEP: usize = 37;

const UNANSWERED: [&str; 3] = [
    "pm_sim_confirm_acts_then_times_out",
    "pm_sim_confirm_times_out",
    "pm_sim_confirm_acts_late",
];

const STORED_ERROR: [&str; 3] = [
    "pm_sim_create_500_stored_once",
    "pm_sim_500_stored_once",
    "pm_sim_500_stored_acts",
];
const REFUND_WITH_STORED_ERROR: [&str; 2] = [
    "pm_sim_refund_500_stored_once",
    "pm_sim_refund_500_stored_acts",
];
const SAVED: [&str; 2] = [
    "cus_ada:pm_card_visa_of_ada",
    "cus_bob:pm_sim_500_stored_once_of_bob",
];
const HELD: [&str; 5] = [
    "pm_card_visa",
    "pm_sim_confirm_acts_then_times_out",
    "pm_sim_500_stored_once",
    "pm_sim_capture_acts_then_times_out",
    "pm_sim_capture_500_stored_once",
];
const RETURNED: [&str; 3] = [
    "pm_card_visa",
    "pm_sim_refund_pending",
    "pm_sim_refund_acts_then_times_out",
];
const NOT_CAPTURED: [&str; 2] = ["pm_sim_capture_refused", "pm_sim_hold_expires"];
const OF_ANOTHER: [&str; 2] = ["pm_card_visa_of_ada", "cus_eve:pm_card_visa_of_ada"];

/// `CONFIRMED`, or why it was cancelled.
pub(super) type Ending = String;
const CONFIRMED: &str = "CONFIRMED";
const CANCELLED: &str = "CANCELLED_BY_CUSTOMER";

/// Enough products that concurrent orders rarely wait for each other.
pub(super) const PRODUCTS: usize = 50;
pub(super) const PLENTY: i64 = 1_000_000;

pub(super) struct Customers<'a>(&'a System);

impl<'a> Customers<'a> {
    pub(super) async fn come(system: &'a System) -> Self {
        for number in 0..PRODUCTS {
            system.api.offer(&product(number), PLENTY).await;
        }
        Self(system)
    }

    /// Places the order with this number and waits until it has finished.
    pub(super) async fn order(&self, number: usize) -> (Kind, Ending) {
        let kind = Kind::of(number);
        let (api, sku) = (&self.0.api, product(number));
        let lines = [(sku.as_str(), 1)];
        // Each kind has the same numbers in every hundred, so its variants take turns by hundreds too.
        let turn = number + number / 100;
        let hold = |card| self.0.check_out(checkout::request(card, &lines));
        let order = match kind {
            Kind::Held | Kind::HeldThenCancelled => hold(HELD[turn % 5]).await,
            Kind::CaptureRefused => hold(NOT_CAPTURED[turn % 2]).await,
            Kind::ChallengePassed
            | Kind::ChallengeFailed
            | Kind::ChallengeAbandoned
            | Kind::ChallengeCancelled => self.answer_bank(kind, hold(CHALLENGED).await).await,
            Kind::Free => self.0.check_out(checkout::free(&sku, 1)).await,
            Kind::Shipped | Kind::Dropped => api.place(RETURNED[turn % 3], &[(&sku, 3)]).await,
            Kind::StoredError => api.place(STORED_ERROR[turn % 3], &lines).await,
            Kind::RefundWithStoredError => {
                api.place(REFUND_WITH_STORED_ERROR[turn % 2], &lines).await
            }
            Kind::NeedsAuthentication => api.place("pm_card_authenticationRequired", &lines).await,
            Kind::RefundFails if turn.is_multiple_of(2) => {
                api.place("pm_card_refundFail", &lines).await
            }
            Kind::Paid
            | Kind::RefundFails
            | Kind::Disputed
            | Kind::RefundedOutside
            | Kind::DisputePartlyWon
            | Kind::DisputePrevented => api.place("pm_card_visa", &lines).await,
            Kind::SavedCard => api.place(SAVED[turn % 2], &lines).await,
            Kind::CardOfAnother => api.place(OF_ANOTHER[turn % 2], &lines).await,
            Kind::RefundPending => api.place("pm_sim_refund_held", &lines).await,
            Kind::Declined => api.place("pm_card_chargeDeclined", &lines).await,
            Kind::Unanswered => {
                let card = UNANSWERED[number % UNANSWERED.len()];
                api.place(card, &lines).await
            }
            Kind::ReservedAgain => self.pay_late(&sku, async || ()).await,
            Kind::SoldMeanwhile => {
                let last = format!("MIXED-LAST-{number}");
                api.offer(&last, 1).await;
                self.pay_late(&last, async || api.adjust(&last, -1).await)
                    .await
            }
            Kind::Cancelled => {
                let order = api.place("pm_card_visa", &lines).await;
                // Too late is a valid response as well.
                let _ = api.cancel(&order.order_id).await;
                order
            }
            Kind::Repeated => self.repeat(&Basket::new("pm_card_visa", &lines)).await,
        };
        let ended = self.watch(&order.order_id).await;
        let ended = self.afterwards(kind, turn.is_multiple_of(2), ended).await;
        let ending = ending(&ended);
        assert!(
            kind.may_end(&ended.payment_method, &ending),
            "{kind:?}: {ended:?}"
        );
        (kind, ending)
    }

    async fn answer_bank(&self, kind: Kind, order: Order) -> Order {
        self.0.challenge(&order).await;
        match kind {
            Kind::ChallengeAbandoned => self.0.abandon(&order).await,
            Kind::ChallengeFailed => self.0.authenticate(&order, "failed").await,
            _ => self.0.authenticate(&order, "succeeded").await,
        }
        if kind == Kind::ChallengeCancelled {
            // Too late is a valid response as well.
            let _ = self.0.api.cancel(&order.order_id).await;
        }
        order
    }

    /// Continues after the order was confirmed. Returns the order at its end.
    async fn afterwards(&self, kind: Kind, is_even_turn: bool, order: Order) -> Order {
        let system = self.0;
        match kind {
            Kind::HeldThenCancelled | Kind::RefundWithStoredError => {}
            Kind::Shipped => return after_sale::ship_and_return(system, order).await,
            Kind::Dropped => return after_sale::drop_and_race(system, order).await,
            Kind::RefundedOutside => system.refund_outside(&order, "300").await,
            Kind::Disputed => {
                system.dispute(&order, "needs_response").await;
                assert_eq!(ending(&self.cancel(&order).await), CONFIRMED);
                let end = if is_even_turn { "won" } else { "lost" };
                system.dispute(&order, end).await;
            }
            Kind::RefundFails => {
                self.cancel(&order).await;
                if is_even_turn {
                    // Every refund to this card fails.
                    system.shows_failed_refund(&order, true).await;
                    system.repay(&order).await;
                } else {
                    system.fail_refunds(&order).await;
                    system.shows_failed_refund(&order, true).await;
                    system.refund_part(&order, order.total_minor).await;
                }
                return system.shows_failed_refund(&order, false).await;
            }
            Kind::RefundPending => {
                system.api.cancel(&order.order_id).await.unwrap();
                processor::fund_pending_refund(system, &order).await;
                return self.watch(&order.order_id).await;
            }
            Kind::DisputePartlyWon => {
                system.dispute(&order, "needs_response").await;
                system.dispute(&order, "lost&returned=300").await;
                return order;
            }
            Kind::DisputePrevented => {
                system.dispute(&order, "prevented&refund=true").await;
                (system.payment_when(&order, |it| it.refunded_minor == order.total_minor)).await;
            }
            _ => return order,
        }
        self.cancel(&order).await
    }

    async fn cancel(&self, order: &Order) -> Order {
        self.0.api.cancel(&order.order_id).await.unwrap();
        self.watch(&order.order_id).await
    }

    /// The processor charges the card only after the reservation has expired and `meanwhile` has
    /// run.
    async fn pay_late(&self, sku: &str, meanwhile: impl AsyncFnOnce()) -> Order {
        let api = &self.0.api;
        let order = api.place("pm_sim_confirm_held", &[(sku, 1)]).await;
        self.0.reservation_expired(&order).await;
        meanwhile().await;
        // The processor may not have received the charge yet.
        eventually("the processor continues", FINISHES_WITHIN, async || {
            api.release(&order.payment_id).await.then_some(())
        })
        .await;
        order
    }

    /// Watches the order: thousands of polling customers would be most of the load.
    async fn watch(&self, order_id: &str) -> Order {
        let order_id = order_id.to_owned();
        let order_service = self.0.api.order_service();
        let watching = async {
            let answer = order_service
                .order_service()
                .watch_order(WatchOrderRequest { order_id })
                .await;
            let mut changes = answer.unwrap().into_inner();
            let mut last = None;
            while let Some(change) = changes.message().await.unwrap() {
                last = change.order;
            }
            last.unwrap()
        };
        let ended = timeout(FINISHES_WITHIN, watching).await;
        ended.expect("the order has not finished")
    }

    async fn repeat(&self, basket: &Basket) -> Order {
        let key = Uuid::now_v7().to_string();
        let calls = [(); 3].map(|()| self.0.api.try_place_under(&key, basket));
        let answers = future::try_join_all(calls).await.unwrap();
        let [(first, _), others @ ..] = answers.as_slice() else {
            unreachable!()
        };
        assert!(others.iter().all(|(order, _)| order == first));
        first.clone()
    }
}

impl Kind {
    fn of(number: usize) -> Self {
        let mut hundred = SHARES
            .iter()
            .flat_map(|(kind, n)| iter::repeat_n(*kind, *n));
        hundred.nth(number * STEP % 100).expect("a hundred")
    }

    fn may_end(self, card: &str, ending: &str) -> bool {
        match self {
            Self::CaptureRefused if card == "pm_sim_hold_expires" => ending == "HOLD_CANCELED",
            Self::CaptureRefused => ending == "CAPTURE_REFUSED",
            Self::ChallengeFailed => ending == "AUTHENTICATION_FAILED",
            Self::ChallengeAbandoned => ending == "AUTHENTICATION_EXPIRED",
            Self::Held
            | Self::ChallengePassed
            | Self::Free
            | Self::Shipped
            | Self::Paid
            | Self::Unanswered
            | Self::ReservedAgain
            | Self::Repeated
            | Self::StoredError
            | Self::SavedCard
            | Self::DisputePartlyWon => ending == CONFIRMED,
            Self::NeedsAuthentication => ending == "AUTHENTICATION_REQUIRED",
            Self::HeldThenCancelled
            | Self::RefundWithStoredError
            | Self::RefundFails
            | Self::Disputed
            | Self::RefundedOutside
            | Self::RefundPending
            | Self::DisputePrevented => ending == CANCELLED,
            Self::CardOfAnother => ending == "INVALID_REQUEST_ERROR",
            Self::Declined => ending == "CARD_DECLINED",
            Self::SoldMeanwhile => ending == "HOLD_EXPIRED",
            Self::ChallengeCancelled | Self::Cancelled | Self::Dropped => {
                [CONFIRMED, CANCELLED].contains(&ending)
            }
        }
    }
}

fn ending(order: &Order) -> Ending {
    match &order.cancel_reason {
        Some(why) => why.reason.clone(),
        None if order.state() == State::Confirmed => CONFIRMED.to_owned(),
        None => format!("{:?}", order.state()),
    }
}

fn product(number: usize) -> String {
    format!("MIXED-{:02}", number % PRODUCTS)
}

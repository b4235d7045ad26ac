//! What can be done about an order, and how that is said.

use tercet_client::{
    service::Service,
    view::{money, shortage},
};
use tercet_order_model::{
    domain::{AfterSale, Return},
    recovery::LiveSaga,
};
use tercet_payment_model::{Balance, recovery::Capture};
use uuid::Uuid;

const SETTLE_EXCHANGE: &str = "send the goods again with tercet order replace and tercet order link, or refund them \
                               with tercet payment refund; this does not pause the order";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Step {
    /// The order exists, and its captured or held payment does not.
    RestorePayment(Capture),
    /// Neither exists. With the amount that is left to refund, like the next.
    RefundLostPayment(Capture, i64),
    /// The payment was closed without a capture, and there was one.
    ReopenPayment(Capture, i64),
    /// The card processor has refunds, failures of refunds or disputes that the payment lacks.
    CheckPayment,
    /// The payment is paused, or the card processor's hold has gone further than it shows.
    ContinuePayment,
    /// The payment shows less than this of what the customer was granted.
    RestoreCredit(Balance),
    /// The card processor has a hold that no payment knows, and that no order wants.
    ReleaseHold(Capture),
    /// The saga is paused, or has missed an outcome. This does what its timer would, but gives nothing up.
    ContinueSaga(LiveSaga),
    /// The undo of the charge of this saga.
    Refund {
        saga_id: Uuid,
        minor: i64,
        currency: String,
    },
    Reserve,
    ReserveAndCommit,
    Commit,
    /// The undo of the reservation of this saga.
    Release {
        saga_id: Uuid,
    },
    Return,
    /// Completed returns that the stock journal lacks.
    Restock(Vec<Return>),
    /// What the order must have, by its topic.
    RestoreAfterSale(AfterSale),
    /// The order has it again, but not its saga. That gets the return's id, so no money or stock moves twice.
    RepeatReturn(Return),
    /// With the id of the lost saga, if that is known.
    Cancel(Option<Uuid>),
    Compensate,
    /// The order or its consumers have another debt or withdrawn amount than the payment, or the order has seen later
    /// versions than the payment has.
    ShowPayment,
    /// The order is lost, and its goods count as sold.
    Keep,
    /// The topics have events that these services lack.
    RecordLostEvents(Vec<Service>),
    /// The same for an order that does not exist, and whose consumers have not seen it end.
    AnnounceLostOrder,
    /// A service is working on it.
    Wait(&'static str),
    /// An operator must decide.
    Ask {
        found: String,
        next: String,
    },
    /// Too little is free for a confirmed order, so an operator must decide.
    Shortage(Shortage),
    /// A return has paid for a replacement that is undone, so an operator must act. The order itself lacks nothing.
    FailedExchange(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Shortage {
    pub(crate) sku: String,
    pub(crate) needed: i64,
    pub(crate) free: i64,
    /// The newest orders that have the missing units.
    pub(crate) later_orders: Vec<Uuid>,
}

impl Shortage {
    fn describe(&self) -> (String, String) {
        let found = format!(
            "its stock is lost: {}",
            shortage(&self.sku, self.needed, self.free)
        );
        let count = format!(
            "if more was delivered, add it with tercet stock adjust {}",
            self.sku
        );
        if self.later_orders.is_empty() {
            return (found, format!("{count}, and run this again"));
        }
        let later: Vec<_> = self.later_orders.iter().map(Uuid::to_string).collect();
        (
            format!("{found}; later orders have it: {}", later.join(", ")),
            format!(
                "cancel the later orders with tercet order cancel, or, {count}; then run this again"
            ),
        )
    }
}

impl Step {
    pub(crate) fn needs_operator(&self) -> bool {
        matches!(
            self,
            Self::Ask { .. } | Self::Shortage(_) | Self::FailedExchange(_)
        )
    }

    /// Whether the order needs stock that new orders could take.
    pub(crate) fn needs_stock(&self) -> bool {
        matches!(
            self,
            Self::Reserve | Self::ReserveAndCommit | Self::Commit | Self::Shortage(_)
        )
    }

    /// Whether `tercet recover` executes it.
    pub(crate) fn is_action(&self) -> bool {
        !matches!(self, Self::Wait(_)) && !self.needs_operator()
    }

    /// The money that it sends to the customer: minor units and their currency.
    pub(crate) fn refund(&self) -> Option<(i64, &str)> {
        match self {
            Self::RefundLostPayment(capture, minor) | Self::ReopenPayment(capture, minor) => {
                Some((*minor, &capture.currency))
            }
            Self::Refund {
                minor, currency, ..
            } => Some((*minor, currency)),
            _ => None,
        }
    }

    /// For programs.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::RestorePayment(_) => "RESTORE_PAYMENT",
            Self::RefundLostPayment(..) | Self::ReopenPayment(..) | Self::Refund { .. } => {
                "REFUND_PAYMENT"
            }
            Self::CheckPayment | Self::ContinuePayment | Self::RestoreCredit(_) => "CHECK_PAYMENT",
            Self::ContinueSaga(_) => "CONTINUE_SAGA",
            Self::ReleaseHold(_) => "RELEASE_HOLD",
            Self::Reserve | Self::ReserveAndCommit | Self::Commit => "RESTORE_RESERVATION",
            Self::Release { .. } | Self::Return | Self::Restock(_) => "FREE_STOCK",
            Self::Cancel(_) | Self::Compensate => "CANCEL_ORDER",
            Self::RecordLostEvents(_) => "RECORD_LOST_EVENTS",
            Self::AnnounceLostOrder => "ANNOUNCE_LOST_ORDER",
            Self::Wait(_) => "WAIT",
            Self::Ask { .. } | Self::Shortage(_) | Self::FailedExchange(_) => "ASK_OPERATOR",
            Self::ShowPayment | Self::RestoreAfterSale(_) => "CORRECT_ORDER",
            Self::RepeatReturn(_) => "REPEAT_RETURN",
            Self::Keep => "KEEP_ORDER",
        }
    }

    /// What was found, and what is done about it. `order` is the order's state, in words.
    pub(crate) fn describe(&self, order: &str) -> (String, String) {
        let refund = self.refund().map(|(minor, currency)| match minor {
            0 => "record the charge and its refund".to_owned(),
            minor => format!("refund {}", money(minor, currency)),
        });
        let refund = refund.as_deref().unwrap_or_default();
        let (found, action) = match self {
            Self::RestorePayment(_) => (
                "its payment is lost",
                "record the charge again; refund it if the order is cancelled",
            ),
            Self::RefundLostPayment(..) => ("it was charged, and its payment is lost", refund),
            Self::ReopenPayment(..) => ("it was charged, and its payment shows no charge", refund),
            Self::CheckPayment => (
                "its payment lacks a refund, a failure of one or a dispute",
                "record it; refund the rest if the order is cancelled or lost",
            ),
            Self::ContinuePayment => ("its payment is open", "ask the card processor, and go on"),
            Self::RestoreCredit(_) => ("its payment lacks a return or a debt", "record it again"),
            Self::ReleaseHold(_) => ("its card has a hold that is lost", "release the hold"),
            Self::ContinueSaga(_) => ("its saga is open", "send its command again"),
            Self::Refund { minor: 0, .. } => ("its payment is open", "void it; refund any capture"),
            Self::Refund { .. } => ("its payment is not refunded", refund),
            Self::Reserve => ("its reservation is lost", "reserve the stock again"),
            Self::ReserveAndCommit => ("its reservation is lost", "take the stock again"),
            Self::Commit => ("its stock is not sold", "take the stock again"),
            Self::Release { .. } => ("its stock is reserved", "release the stock"),
            Self::Return => ("its stock is sold", "return the stock"),
            Self::Restock(_) => ("the stock lacks a return", "restock it"),
            Self::RestoreAfterSale(_) => (
                "its claim, a parcel, a return or a replacement is lost",
                "record it again",
            ),
            Self::RepeatReturn(_) => ("a return that had begun is lost", "begin it again"),
            Self::Cancel(_) => ("its cancellation is lost", "cancel it again"),
            Self::Compensate => (
                "its saga had failed in the lost time",
                "compensate the saga",
            ),
            Self::RecordLostEvents(services) => {
                let names: Vec<_> = services.iter().map(|it| it.facts().name).collect();
                let found = format!("{order}; published events are lost ({})", names.join(", "));
                return (found, "put them on record".to_owned());
            }
            Self::ShowPayment => ("it has missed a change of its payment", "correct the order"),
            Self::Keep => (
                "--except or --refund-shipped names it",
                "count its goods as sold; add those that are in the shop with tercet stock adjust",
            ),
            Self::Shortage(shortage) => {
                let (found, next) = shortage.describe();
                return (format!("{order}; {found}"), next);
            }
            Self::FailedExchange(found) => (found.as_str(), SETTLE_EXCHANGE),
            Self::AnnounceLostOrder => ("it was published", "publish OrderCancelled"),
            Self::Wait(found) => (*found, "wait for it, then end what is left"),
            Self::Ask { found, next } => (found.as_str(), next.as_str()),
        };
        (format!("{order}; {found}"), action.to_owned())
    }
}

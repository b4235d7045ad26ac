//! The steps of an order's sagas, for the service and the tools: their names, who does each, and how people read it.
//!
//! What a step sends is known only to the service, in `services/order/src/saga`. A test there compares its lists of
//! steps with these.

use tercet_saga::Class::{self, Compensatable, Pivot, Retriable};

use crate::Service::{self, Inventory, Order, Payment};

pub const RESERVE_STOCK: &str = "reserve-stock";
pub const CHARGE_PAYMENT: &str = "charge-payment";
pub const COMMIT_STOCK: &str = "commit-stock";
pub const CONFIRM_ORDER: &str = "confirm-order";

pub const HOLD_PAYMENT: &str = "hold-payment";
pub const SELL_STOCK: &str = "sell-stock";
pub const CAPTURE_PAYMENT: &str = "capture-payment";

pub const MARK_CANCELLING: &str = "mark-cancelling";
pub const REFUND_PAYMENT: &str = "refund-payment";
pub const RETURN_STOCK: &str = "return-stock";
pub const MARK_CANCELLED: &str = "mark-cancelled";

pub const REFUND_RETURN: &str = "refund-return";
pub const RESTOCK_LINES: &str = "restock-lines";
pub const FINISH_RETURN: &str = "finish-return";

/// The reason for which a saga sleeps at [`HOLD_PAYMENT`].
pub const CHALLENGE_OPEN: &str = "CHALLENGE_OPEN";

const RESERVE: Row = Row::new(RESERVE_STOCK, Compensatable, Inventory)
    .reads("stock is being reserved", "its stock to be reserved")
    .undo("stock is being released", "its stock to be released");
const CONFIRM: Row =
    Row::new(CONFIRM_ORDER, Retriable, Order).reads("order is being confirmed", "its confirmation");

pub(super) const WITH_CHARGE: &[Row] = &[
    RESERVE,
    Row::new(CHARGE_PAYMENT, Compensatable, Payment)
        .reads("payment is being confirmed", "its payment")
        .undo("payment is being refunded", "its refund"),
    Row::new(COMMIT_STOCK, Pivot, Inventory)
        .reads("stock is being committed", "its stock to be committed"),
    CONFIRM,
];

pub(super) const WITH_HOLD: &[Row] = &[
    RESERVE,
    Row::new(HOLD_PAYMENT, Compensatable, Payment)
        .reads("payment is being authorized", "the hold on its card")
        .undo("hold is being released", "its hold to be released"),
    Row::new(SELL_STOCK, Compensatable, Inventory)
        .reads("stock is being committed", "its stock to be committed")
        .undo("stock is being returned", "its stock to be returned"),
    Row::new(CAPTURE_PAYMENT, Pivot, Payment)
        .reads("payment is being captured", "its hold to be captured"),
    CONFIRM,
];

pub(super) const CANCEL: &[Row] = &[
    Row::new(MARK_CANCELLING, Compensatable, Order)
        .reads("being cancelled", "its cancellation to begin")
        .undo("order is being confirmed again", "its confirmation"),
    Row::new(REFUND_PAYMENT, Pivot, Payment)
        .reads("being cancelled: payment is being refunded", "its refund"),
    Row::new(RETURN_STOCK, Retriable, Inventory).reads(
        "being cancelled: stock is being returned",
        "its stock to be returned",
    ),
    Row::new(MARK_CANCELLED, Retriable, Order)
        .reads("being cancelled", "its cancellation to finish"),
];

pub(super) const RETURN: &[Row] = &[
    Row::new(REFUND_RETURN, Pivot, Payment)
        .reads("a return is being refunded", "the refund of a return"),
    Row::new(RESTOCK_LINES, Retriable, Inventory)
        .reads("a return is being restocked", "a return to be restocked"),
    Row::new(FINISH_RETURN, Retriable, Order)
        .reads("a return is being finished", "a return to finish"),
];

/// How people read that a step, or its undo, is running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wording {
    /// The `stage` of the order: "stock is being reserved".
    pub stage: &'static str,
    /// Follows "the order waits for": "its stock to be reserved".
    pub awaited: &'static str,
}

#[derive(Clone, Copy)]
pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) class: Class,
    pub(super) service: Service,
    /// The first version of the saga that has the step.
    pub(super) since: u32,
    pub(super) forward: Wording,
    /// For a step that has an undo.
    pub(super) backward: Option<Wording>,
}

impl Row {
    const fn new(name: &'static str, class: Class, service: Service) -> Self {
        Self {
            name,
            class,
            service,
            since: 1,
            forward: Wording {
                stage: name,
                awaited: name,
            },
            backward: None,
        }
    }

    const fn reads(mut self, stage: &'static str, awaited: &'static str) -> Self {
        self.forward = Wording { stage, awaited };
        self
    }

    const fn undo(mut self, stage: &'static str, awaited: &'static str) -> Self {
        self.backward = Some(Wording { stage, awaited });
        self
    }

    /// For a step that is added later. It raises its saga's version, and running sagas finish without it.
    #[allow(dead_code, reason = "every saga is at its first version")]
    pub(super) const fn since(mut self, version: u32) -> Self {
        self.since = version;
        self
    }
}

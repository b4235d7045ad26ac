//! Payments, refunds and their rules: pure types and functions, without clock, database or network.
//!
//! The types that grow with the service stay inside this crate, and are imported from their modules: for example
//! `payment::Payment` and `event::EventKind`.

pub mod backoff;
mod call;
mod command;
pub(crate) mod event;
mod ids;
mod money;
pub(crate) mod payment;
pub(crate) mod refund;
mod text;
mod verdict;

// An order's path ends here. The other subjects have folders.
mod holds {
    pub(super) mod hold;
}
pub(crate) mod after_sale {
    pub(crate) mod entitlement;
    pub(super) mod returns;
}
pub(crate) mod disputes {
    pub(crate) mod check;
    pub(crate) mod dispute;
    pub(super) mod processor_event;
}
mod back_office {
    pub(super) mod operator_action;
}

pub use back_office::operator_action::OperatorAction;
pub(crate) use call::ProcessorCall;
pub use command::CommandRef;
pub use disputes::check::RepaymentRejected;
pub use disputes::processor_event::ProcessorEvent;
pub(crate) use holds::hold::{Capture, HOLD_CANCELED, Hold, HoldTerms};
pub use ids::{EventId, OrderId, PaymentId, RefundId};
pub use money::{Money, NotPositive};
pub use payment::{ChargeOutcome, RefundRejected};
pub use refund::{ListedRefund, NextStep, RefundList, RefundState};
pub use tercet_money::{Currency, UnknownCurrency};
pub(crate) use tercet_payment_model::{ApiOperation, HoldStage};
pub use tercet_payment_model::{DisputeState, InvalidTransition, Status, UnknownStatus};
pub use tercet_typed_id::InvalidId;
pub use text::{InvalidText, PaymentMethod, Reason, Remark};
pub(crate) use verdict::{
    AttemptResult, REFUND_FAILED, REFUND_PENDING, RefundChange, Snapshot, Work, decide,
};

#[doc(hidden)]
pub use crate::compat::domain::*;
